/**
 * How a primary and its standby exchange their roles. A *site* is the nodes of one of them.
 *
 *                 fence, or a fork is seen              the other site is promoted
 *      primary ─────────────────────────────▶ fenced ──────────────────────────────▶ standby ◀── empty directory
 *       ▲   ▲                                 │   │  and has every commit              ▲  │
 *       │   └───────── promoted back ─────────┘   └──▶ diverged ───── discard ─────────┘  │
 *       └─────────────────────────────────── promotion ───────────────────────────────────┘
 *
 * A primary, fenced or not, is a Raft cluster. The nodes of a standby are stream readers and run no Raft, so they
 * decide their promotion by single-decree Paxos (Lamport, "Paxos Made Simple"). The node that gets the command drives
 * it:
 *
 *   catch up with the primary
 *   fence ──▶ primary       commits the fence and answers with its timestamp (fence.ts)
 *   apply the fence
 *   promise ──▶ each node   pauses, saves the ballot, and reports its position
 *   trial ──▶ laggards      only if no majority is at the newest of those positions: each reaches it and makes it durable,
 *                           or, if that takes long, declines and goes on catching up (catch-up.ts) for the next ballot
 *   accept ──▶ each node    does the same, and saves the promotion
 *   a majority has accepted: each node saves its next role, and reopens as a member of the new cluster
 *
 * 1. The fence is the last commit of its timeline, and names one standby. A planned promotion forks exactly there, so it
 *    loses nothing.
 * 2. A standby decides at most one promotion in each epoch, however many commands run at once or break off. A node that
 *    has accepted a promotion keeps its store at the fork until it knows that this promotion was not decided.
 * 3. So a majority of the new cluster has equal stores, and the cluster's log begins after their data. Every other node
 *    begins with an empty log. It votes, cannot be elected, and gets a snapshot.
 * 4. A node joins only if its store belongs to the new cluster's timelines, and only with the data directory that the
 *    promotion names. A node that has lost its disk may have voted before, as founding.ts explains.
 * 5. Without `--force`, a fenced cluster takes writes again only after a majority of the standby has canceled the fence,
 *    which is a decision of the same Paxos. So a planned switch never leaves two primaries.
 * 6. Only the leader of a fenced cluster decides by itself that its site becomes a standby, because only it has applied
 *    every commit. The other nodes learn that from their peers.
 * 7. Commits that the other site lacks are dropped only on the administrator's word. The fence itself does not count.
 * 8. A new role is saved in `node.json` before anything closes, so a crash at any step is the same as the reopening.
 * 9. A promise stops a node's catch-up, so that the node stays at the position that it reports. Frequent ballots would
 *    thus keep a long copy from ever finishing. So while a promotion waits for a catch-up (laggards.ts), no node starts
 *    a ballot for it or treats it as abandoned.
 * 10. During a long catch-up the primary may return, or the administrator may interrupt the command. Say node A
 *     accepted a forced promotion at commit 80 while B began an hour's copy. The primary returns and takes more writes.
 *     A later ballot may be bound by A's acceptance, and would drop those writes. So no node accepts before a majority
 *     is at the fork, which is what the trial finds out. After such a wait, a command goes on only if a caller is still
 *     there (promote-command.ts), and a forced command asks the primary again.
 * 11. A withdrawn node votes, but gives nobody its data. So the fork is the position of another node. It drives no
 *     command, because only the driving node is sure to have the fence.
 *
 * A forced promotion skips the fence if the primary does not answer. That primary takes writes until it sees the fork.
 */
import { type Environment, type KvsError } from "@kvs/env";
import { type Founder, type PromotionResult } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";
import { serverError } from "../base/server-error.ts";
import { type PeerAnswer, type PeerRequest, type PeerState } from "../calls/site-messages.ts";
import { drawClusterId } from "../replication/membership/identify.ts";
import {
  type History,
  type Position,
  drawTimelineId,
  isAncestor,
  leadsTo,
  mayDiscardFor,
  reachedIn,
  startsWith,
  supersede,
  supersedes,
} from "../timelines/history.ts";
import { type Promotion, type StandbyRecord } from "../timelines/site-record.ts";

export const ALL_WITHDRAWN: string =
  "every running node of the standby is quarantined or damaged; " +
  "start or repair another node. To promote quarantined data anyway, stop the node, " +
  'delete the file "quarantine" from its data directory, and start it again';

/** What a ballot is to decide, unless an earlier ballot may have decided a promotion. */
export type Intent =
  | PromoteIntent
  /**
   * Decides that the standby is not promoted, and that no fence up to `fenceTs` can serve a planned promotion later.
   */
  | { readonly type: "cancel"; readonly fenceTs: Timestamp };

export interface PromoteIntent {
  readonly type: "promote";
  /** Absent if the primary could not be fenced. */
  readonly fenceTs: Timestamp | undefined;
  readonly isForced: boolean;
}

export type BallotResult =
  | { readonly type: "promoted"; readonly promotion: Promotion }
  | { readonly type: "canceled" }
  /** Another ballot came between, or too few nodes answered or reached the fork. */
  | { readonly type: "undecided"; readonly granted: readonly string[] };

/** The nodes of a standby, as the one that drives a ballot sees them. */
export interface Electorate {
  /** All nodes, also those that are down. */
  readonly count: number;
  readonly epoch: number;
  /** The number of this ballot. It is higher than every number that a node is known to have promised. */
  readonly ballot: number;
  /** Asks the nodes that are up, or only these of them. This node's answer comes first. */
  ask(request: PeerRequest, only?: readonly PeerState[]): Promise<readonly PeerAnswer[]>;
}

/**
 * Runs one ballot. Two nodes may choose the same ballot number. That is safe, because each node promises a number only
 * once, so at most one of the two gets a majority.
 *
 * @throws {KvsError} `PROMOTION_REFUSED` if the stores do not allow what is intended.
 */
export async function runBallot(
  environment: Environment,
  nodes: Electorate,
  intent: Intent,
): Promise<BallotResult> {
  const { count, epoch, ballot } = nodes;
  const granting: Electorate["ask"] = async (request, only) =>
    (await nodes.ask(request, only)).filter(({ isGranted }) => isGranted);
  const promises = await granting({ type: "promise", epoch, ballot });
  if (!isMajority(promises.length, count)) return undecided(promises);

  const earlier = possiblyDecided(promises, count);
  if (earlier === undefined && intent.type === "cancel") {
    const grants = await granting({ type: "cancel", epoch, ballot, fenceTs: intent.fenceTs });
    return isMajority(grants.length, count) ? { type: "canceled" } : undecided(grants);
  }
  const promotion = earlier ?? propose(environment, promises, intent as PromoteIntent);
  if (typeof promotion === "string") {
    // The promises have paused the nodes, so let them resume.
    await granting({ type: "cancel", epoch, ballot, fenceTs: 0 });
    throw refused(promotion);
  }
  const accept = { type: "accept", epoch, ballot, promotion } as const;
  const ready = promises.filter(({ position }) => isAt(position!, forkIn(promotion)));
  const needsTrial = earlier === undefined && !isMajority(ready.length, count);
  if (needsTrial) {
    const laggards = promises.filter((each) => !ready.includes(each));
    ready.push(...(await granting({ ...accept, isTrial: true }, laggards)));
    if (!isMajority(ready.length, count)) return undecided(ready);
  }
  const grants = await granting(accept, needsTrial ? ready : undefined);
  return isMajority(grants.length, count) ? { type: "promoted", promotion } : undecided(grants);
}

export function isMajority(some: number, count: number): boolean {
  return 2 * some > count;
}

/** The promotion that a majority has accepted under one ballot. */
export function decidedAmong(
  records: readonly StandbyRecord[],
  count: number,
): Promotion | undefined {
  const accepted = records.flatMap((record) => record.accepted ?? []);
  return accepted.find(({ ballot }) =>
    isMajority(accepted.filter((each) => each.ballot === ballot).length, count),
  )?.promotion;
}

export function resultOf({ history, forkTs, isPlanned }: Promotion): PromotionResult {
  return { timeline: history.at(-1)!.id, forkVersion: forkTs, isPlanned };
}

export function refused(message: string): KvsError {
  return serverError("PROMOTION_REFUSED", message);
}

/** @param isFenced Whether the command has fenced the primary, or may have. */
export function unfinished(why: string, isFenced = true): KvsError {
  const callOff =
    ", or cancel the switchover by running kvsctl standby promote on the fenced cluster";
  const message = `${why}. Run the command again${isFenced ? callOff : ""}`;
  return serverError("PROMOTION_UNFINISHED", message, { outcome: "unknown" });
}

/** The position at which a promotion begins its timeline. */
export function forkIn({ history, forkTs }: Promotion): Position {
  return { history, timestamp: forkTs };
}

export function isAt(position: Position, fork: Position): boolean {
  return position.timestamp === fork.timestamp && leadsTo(position, fork);
}

/**
 * Whether a node's store can become part of the promoted cluster (rule 4). A rollback of the primary's files begins no
 * timeline, so the timelines alone cannot show that a store has commits that the rollback removed.
 *
 * @param isAheadOfSource True if the store has such commits.
 */
export function belongsTo(
  promotion: Promotion,
  position: Position,
  isAheadOfSource: boolean,
): boolean {
  const { history, forkTs } = promotion;
  if (isAheadOfSource && promotion.isAheadOfSource !== true && position.timestamp !== forkTs)
    return false;
  return isAncestor(position, history) || startsWith(position.history, history);
}

/** Whether a ballot among these nodes would need no catch-up. */
export function isMajorityAtFork(states: readonly PeerState[], count: number): boolean {
  const up = states.filter(({ position }) => position !== undefined);
  const fork = forkAmong(up, count);
  return isMajority(up.filter(({ position }) => isAt(position!, fork)).length, count);
}

/** Whether a node can get to a fork: by commits, or by a copy that may replace its diverged ones. */
export function canReach(position: Position, record: StandbyRecord, fork: Position): boolean {
  return leadsTo(position, fork) || mayDiscardFor(record, fork.history);
}

/**
 * Returns the fork that a ballot among these nodes would choose, if no majority can reach it without discarding
 * commits. Returns `undefined` if nothing blocks the ballot in that way.
 */
export function blockedFork(states: readonly PeerState[], count: number): Position | undefined {
  // A node that has yet to reopen as a standby tells no position.
  const up = states.filter(({ position }) => position !== undefined);
  if (!isMajority(up.length, count)) return undefined;
  const fork = forkAmong(up, count);
  return isMajority(up.length - divergedFrom(fork, up).length, count) ? undefined : fork;
}

/** The nodes that cannot reach a fork without discarding commits. */
export function divergedFrom(fork: Position, nodes: readonly PeerState[]): PeerState[] {
  return nodes.filter(
    ({ position, role }) => position && !canReach(position, role.site.standby!, fork),
  );
}

function forkAmong(up: readonly PeerState[], count: number): Position {
  const earlier = possiblyDecided(up, count);
  return earlier === undefined ? chooseFork(up, undefined) : forkIn(earlier);
}

function undecided(answers: readonly PeerAnswer[]): BallotResult {
  return { type: "undecided", granted: answers.map(({ name }) => name) };
}

/**
 * Returns the accepted promotion with the highest ballot, among those that a majority may have accepted. A node that
 * did not answer counts as one that may have.
 *
 * Plain Paxos would adopt any accepted promotion. That could block the standby for good. Say only node A accepts a fork
 * at commit 50, and the command dies. B and C resume, and apply commits up to 90, so they can never return to 50. If
 * all three answer a later ballot, A's promotion cannot have been decided, and is ignored. If C is silent, A and C may
 * have been a majority, so the promotion is adopted.
 */
export function possiblyDecided(
  promises: readonly PeerState[],
  count: number,
): Promotion | undefined {
  const accepted = promises.flatMap(({ role }) => role.site.standby!.accepted ?? []);
  const silent = count - promises.length;
  const mayBeDecided = ({ promotion: { clusterId } }: (typeof accepted)[number]): boolean => {
    const holders = accepted.filter((each) => each.promotion.clusterId === clusterId);
    return isMajority(holders.length + silent, count);
  };
  return accepted.toSorted((a, b) => b.ballot - a.ballot).find(mayBeDecided)?.promotion;
}

/** Returns a new promotion that forks at the newest position, or a message that says why there can be none. */
function propose(
  environment: Environment,
  promises: readonly PeerAnswer[],
  intent: PromoteIntent,
): Promotion | string {
  const { fenceTs, isForced } = intent;
  if (promises.every(({ isWithdrawn }) => isWithdrawn)) return ALL_WITHDRAWN;
  const newest = chooseFork(promises, fenceTs);
  if (newest.timestamp === 0)
    return "the standby has no data yet; wait for its initial copy to finish";
  if (newest.timestamp < (fenceTs ?? 0) && promises.some(({ isWithdrawn }) => isWithdrawn))
    return (
      "the primary is fenced, but no healthy node has its last commits yet; " +
      "run the command again on a node that is neither quarantined nor damaged"
    );
  const isCanceled = promises.some(({ role }) => role.site.standby!.canceledTs >= newest.timestamp);
  const isPlanned = newest.timestamp === fenceTs && !isCanceled;
  if (!isPlanned && !isForced) {
    return "the primary has canceled this switchover; let kvsctl standby promote finish on the primary, and try again";
  }
  const known = promises.flatMap(({ position, role }) => [
    position!.history,
    role.site.standby!.primaryHistory ?? [],
  ]);
  const isAheadOfSource = promises.some(
    (each) => each.isAheadOfSource && isAt(each.position!, newest),
  );
  const rivals = [
    ...known.map((each) => each.at(-1)?.id),
    ...promises.map(({ divergedTimeline }) => divergedTimeline),
  ];
  return {
    clusterId: drawClusterId(environment),
    history: supersede(
      { ...newest, history: longestTimelines(newest, known) },
      drawTimelineId(environment.random),
      rivals.filter((id) => id !== undefined),
    ),
    forkTs: newest.timestamp,
    isPlanned,
    ...(isAheadOfSource && { isAheadOfSource }),
    members: promises[0]!.role.members,
    founders: foundersAmong(promises),
  };
}

/**
 * Chooses the newest position as the fork, even if most nodes have diverged from it, because only the administrator may
 * give up its commits (rule 7). If some node is at the fence, only positions at or after the fence are considered.
 */
function chooseFork(nodes: readonly PeerState[], fenceTs: Timestamp | undefined): Position {
  const sound = nodes.filter(({ isWithdrawn }) => isWithdrawn !== true);
  const sorted = (sound.length > 0 ? sound : nodes).toSorted(
    (a, b) => b.position!.timestamp - a.position!.timestamp,
  );
  const fence = sorted.find(({ position }) => position!.timestamp === fenceTs)?.position;
  const candidates = sorted.filter(
    ({ position }) => fence === undefined || leadsTo(fence, position!),
  );
  const newest = candidates.find((each) => !candidates.some((other) => givesWay(each, other)));
  return (newest ?? sorted[0]!).position!;
}

/**
 * Whether a node's position loses against another's, whatever their timestamps. A later timeline beats a later commit.
 * This matters when an old primary has become a standby: its nodes replace their diverged stores one by one, and a
 * store that is not yet replaced may have the highest timestamp.
 */
function givesWay({ position, role }: PeerState, other: PeerState): boolean {
  const [own, later] = [reachedIn(position!), reachedIn(other.position!)];
  const record = role.site.standby!;
  return supersedes(later, own) || (mayDiscardFor(record, later) && !mayDiscardFor(record, own));
}

/**
 * Returns the longest known list of timelines that continues the fork. The primary may have begun timelines after the
 * fork, of which only some nodes have heard.
 */
function longestTimelines(fork: Position, known: readonly History[]): History {
  const later = known.filter((each) => startsWith(each, fork.history) && isAncestor(fork, each));
  return [fork.history, ...later].toSorted((a, b) => b.length - a.length)[0]!;
}

/** The disks of the nodes that have answered, and the last known ones of the others. */
function foundersAmong(promises: readonly PeerAnswer[]): Founder[] {
  const known = promises.toReversed().flatMap(({ role }) => role.site.standby!.disks);
  const present = promises.map(({ role, diskId }) => ({ id: role.nodeId, diskId: diskId! }));
  const byId = new Map([...known, ...present].map((founder) => [founder.id, founder]));
  return [...byId.values()].toSorted((a, b) => a.id - b.id);
}
