/**
 * A history says which data descend from which. Cluster ids cannot: equal node names give equal ids, and a restored copy
 * has the rows of its original.
 *
 *   timeline A   ●──●──●──●──●──●     the old primary; its last two commits have diverged
 *                         │ fork
 *   timeline B            └──●──●     begun by a promotion, a restore or `recover-cluster`
 *
 * 1. One cluster writes a timeline, so two stores on the same timeline agree up to the older one's timestamp.
 * 2. The commits after a timeline's `forkTs` belong to it, up to the `forkTs` of the next one.
 *
 * The idea is that of PostgreSQL's timeline history files. Format: docs/formats/history.md.
 */
import { type Random, assert } from "@kvs/env";
import { type Timestamp } from "@kvs/txn";

export type Timeline = {
  /** 32 random hexadecimal digits. */
  readonly id: string;
  /** The last commit that it shares with the timeline before it; 0 for the first. */
  readonly forkTs: Timestamp;
  /** Set by a promotion: the timelines on other branches whose primary must give way to this one. */
  readonly replaces?: readonly string[] | undefined;
};

/** The oldest timeline comes first. It is empty until a cluster is first followed or backed up. */
export type History = readonly Timeline[];

/** Names the contents of a store. */
export interface Position {
  /** It may end with timelines that the store has not reached yet. */
  readonly history: History;
  /** Of the newest commit; 0 for a store that has none. */
  readonly timestamp: Timestamp;
}

/** The timestamp up to which two histories have the same commits: `Infinity` if they are equal, `undefined` if they are unrelated. */
export function forkOf(one: History, other: History): Timestamp | undefined {
  const shared = sharedCount(one, other);
  if (shared === 0) return undefined;
  return Math.min(one[shared]?.forkTs ?? Infinity, other[shared]?.forkTs ?? Infinity);
}

/** Whether every commit of a store belongs to this history. An empty store is an ancestor of all. */
export function isAncestor(position: Position, history: History): boolean {
  return position.timestamp <= (forkOf(position.history, history) ?? 0);
}

/** A backup of an embedded database has no history. Its target proves the ancestry by the chain of its segments. */
export function continues(position: Position, history: History): boolean {
  return isAncestor(position, history) || (position.history.length === 0 && history.length === 0);
}

/** Whether a store can become another one by applying commits. */
export function leadsTo(position: Position, goal: Position): boolean {
  return position.timestamp <= goal.timestamp && isAncestor(position, goal.history);
}

/** Whether an administrator's permission to drop diverged commits holds for a source with this history. */
export function mayDiscardFor(
  permission: { readonly mayDiscard: boolean; readonly discardsFor?: string | undefined },
  history: History,
): boolean {
  const { mayDiscard, discardsFor } = permission;
  return mayDiscard && (discardsFor === undefined || history.some(({ id }) => id === discardsFor));
}

/** Whether `history` begins with all timelines of `prefix`. */
export function startsWith(history: History, prefix: History): boolean {
  return sharedCount(history, prefix) === prefix.length;
}

/** Whether the cluster with the history `later` has taken the place of the one with `earlier`. */
export function supersedes(later: History, earlier: History): boolean {
  if (sharedCount(later, earlier) === 0) return false;
  if (startsWith(later, earlier)) return later.length > earlier.length;
  return later.some(({ replaces }) => replaces?.includes(earlier.at(-1)!.id));
}

/** The timelines of which a store has a commit, and the empty ones before them. */
export function reachedIn({ history, timestamp }: Position): History {
  return history.filter(({ forkTs }) => forkTs < timestamp);
}

/**
 * The history of a cluster that begins to write on top of a store. Timelines of which the store has no commit are left out.
 *
 * @param id From `drawTimelineId`. All nodes of one promotion use the same.
 */
export function beginTimeline(position: Position, id: string): History {
  const reached = reachedIn(position);
  return [...reached, { id, forkTs: reached.length === 0 ? 0 : position.timestamp }];
}

/**
 * As `beginTimeline`, for a cluster that takes the place of the one with this history. That cluster gives way only to a history
 * that `supersedes` its own. So the timelines of which the store has no commit stay in the list, as empty ones.
 *
 * @param rivals Timelines on which the primary may be. The list cannot hold those from which the store has diverged, so the new
 *   timeline names them.
 */
export function supersede(
  { history, timestamp }: Position,
  id: string,
  rivals: readonly string[],
): History {
  const ended = history.map((each) => ({ ...each, forkTs: Math.min(each.forkTs, timestamp) }));
  const replaces = [...new Set(rivals)].filter((rival) => ended.every((each) => each.id !== rival));
  const forkTs = ended.length === 0 ? 0 : timestamp;
  const later = [...ended, { id, forkTs, ...(replaces.length > 0 && { replaces }) }];
  assert(startsWith(later, history), "a promotion only extends the timelines");
  return later;
}

export function drawTimelineId(random: Random): string {
  const words = Array.from({ length: 4 }, () => random.nextUint32());
  return words.map((word) => word.toString(16).padStart(8, "0")).join("");
}

function sharedCount(one: History, other: History): number {
  const first = one.findIndex(({ id }, at) => other[at]?.id !== id);
  return first === -1 ? one.length : first;
}
