/**
 * A store's list of timelines, its `History`, says which data descend from which. Cluster ids cannot do that: clusters
 * with the same node names get the same id, and a restored copy has all rows of its original.
 *
 *   timeline A   ●──●──●──●──●──●     the old primary; its last two commits have diverged
 *                         │ fork
 *   timeline B            └──●──●     begun by a promotion, a restore or `recover-cluster`
 *
 * 1. Only one cluster writes a timeline. So two stores on the same timeline have the same commits, up to the timestamp
 *    of the store that is behind.
 * 2. The commits after a timeline's `forkTs` belong to it, up to the `forkTs` of the next one.
 *
 * The idea is that of PostgreSQL's timeline history files. Format: docs/formats/history.md.
 */
import { type Random, assert } from "@kvs/env/internal";
import { type Timestamp } from "@kvs/txn";

export type Timeline = {
  /** 32 random hexadecimal digits. */
  readonly id: string;
  /** The timestamp of the last commit of the timeline before this one, or 0 for the first timeline. */
  readonly forkTs: Timestamp;
  /**
   * Set by a promotion: the timelines on other branches whose primary must give way to this one. Set when a fence is
   * lifted: the previous timeline of the same cluster.
   */
  readonly replaces?: readonly string[] | undefined;
};

/**
 * The timelines of a store, oldest first. A cluster has none until it needs one, as for its first stream reader or
 * backup.
 */
export type History = readonly Timeline[];

/** Identifies the contents of a store: two stores at the same position hold the same commits. */
export interface Position {
  /**
   * The store's timelines. The last ones may begin at or after `timestamp`, so that the store has no commit of them
   * yet.
   */
  readonly history: History;
  /** The timestamp of the store's newest commit, or 0 if the store is empty. */
  readonly timestamp: Timestamp;
}

/**
 * Returns the timestamp up to which two lists of timelines have the same commits. That is `Infinity` if the lists are
 * equal, and `undefined` if they are unrelated.
 */
export function forkOf(one: History, other: History): Timestamp | undefined {
  const shared = sharedCount(one, other);
  if (shared === 0) return undefined;
  return Math.min(one[shared]?.forkTs ?? Infinity, other[shared]?.forkTs ?? Infinity);
}

/** Whether every commit of a store belongs to these timelines. An empty store is an ancestor of all data. */
export function isAncestor(position: Position, history: History): boolean {
  return position.timestamp <= (forkOf(position.history, history) ?? 0);
}

/**
 * Whether a source with these timelines continues a store. Two empty lists pass too: a backup of an embedded database
 * may have no timelines, and its target then proves the ancestry by the chain of its segments.
 */
export function continues(position: Position, history: History): boolean {
  return isAncestor(position, history) || (position.history.length === 0 && history.length === 0);
}

/** Whether a store can become another one by applying commits. */
export function leadsTo(position: Position, goal: Position): boolean {
  return position.timestamp <= goal.timestamp && isAncestor(position, goal.history);
}

/** Whether an administrator's permission to drop diverged commits applies to a source with these timelines. */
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

/** Whether the cluster with the timelines `later` has taken the place of the one with `earlier`. */
export function supersedes(later: History, earlier: History): boolean {
  if (sharedCount(later, earlier) === 0) return false;
  if (startsWith(later, earlier)) return later.length > earlier.length;
  return later.some(({ replaces }) => replaces?.includes(earlier.at(-1)!.id));
}

/** Returns the timelines that began before the store's newest commit. Some of them may be empty. */
export function reachedIn({ history, timestamp }: Position): History {
  return history.filter(({ forkTs }) => forkTs < timestamp);
}

/**
 * Returns the timelines of a cluster that begins to write on top of a store. Timelines that the store has not reached
 * are left out.
 *
 * @param id From `drawTimelineId`. All nodes of one promotion use the same.
 */
export function beginTimeline(position: Position, id: string): History {
  const reached = reachedIn(position);
  return [...reached, { id, forkTs: reached.length === 0 ? 0 : position.timestamp }];
}

/**
 * Like `beginTimeline`, for a cluster that lifts its fence. The new timeline names the previous one in `replaces`, which
 * distinguishes it from the timeline of a restored copy.
 */
export function resume(position: Position, id: string): History {
  const history = beginTimeline(position, id);
  const previous = history.at(-2)?.id;
  if (previous === undefined || previous !== position.history.at(-1)?.id) return history;
  return [...history.slice(0, -1), { ...history.at(-1)!, replaces: [previous] }];
}

/**
 * Like `beginTimeline`, for a promoted standby. The old primary fences itself only when it sees timelines that
 * supersede its own. So the timelines that the store has not reached stay in the list, as empty ones.
 *
 * For example, the primary begins timeline B at commit 90, and the standby has heard of B but applied only commit 80.
 * The standby is promoted with timeline C. The list [A, C] would look like a rival branch to a primary on [A, B].
 * The list [A, B, C], in which both B and C fork at 80, shows the primary that it has been replaced.
 *
 * @param rivals Timelines on which the primary may be. Those on another branch than the store cannot be part of the
 *   list, so the new timeline names them in `replaces`.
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
