/**
 * Changing the members of a group.
 *
 * A configuration is in force as soon as it is in the log, committed or not. To go from one set of voters to another
 * in one step would for a moment allow two majorities that share no node:
 *
 *   n1 n2       still know the voters n1 n2 n3: two of three elect a leader, or commit
 *   n3 n4 n5    know the voters n1 … n5 already: three of five do the same, at the same time
 *
 * So a change goes through a joint configuration, under which every decision needs a majority of both sets. It ends
 * by itself: the leader under which it is committed, the same or a later one, appends its end (`afterCommit`).
 *
 * It begins only once an entry of the leader's own term is committed. Otherwise a change that nobody has heard of may
 * come back and win against one that is committed. This was found in 2015, in the rules for changes by one voter:
 *
 *   voters n1 n2 n3 n4
 *   term 1   n1 appends "and n5", which reaches n5 alone: these two know five voters
 *   term 2   n2 appends "without n1", and commits it by n2 and n3, two of the three that are left
 *   term 3   n1 is elected by n1, n4 and n5, three of its five, and overwrites what was committed
 *
 * With the rule n2 first commits an entry of term 2 by three of the four: n4 has it then, and refuses n1 its vote.
 *
 * Sources: Ongaro & Ousterhout (2014), §6; Ongaro's dissertation, chapter 4.
 */
import { requireArray, requireInteger, requireObject } from "@kvs/env/internal";
import { appendConfiguration, broadcastAppends } from "./append.ts";
import {
  changeConfiguration,
  type Configuration,
  isJoint,
  isVoter,
  isWitness,
  type MembershipOperation,
} from "./configuration.ts";
import { handOver } from "./election.ts";
import { type LogIndex, type NodeId } from "./ids.ts";
import { hasCommittedOwnTerm, leadershipOf } from "./leadership.ts";
import { majorityOf } from "./quorum.ts";
import {
  changePending,
  learnerBehind,
  notLeader,
  transferring,
  votersSilent,
} from "./raft-error.ts";
import { type RaftState } from "./raft-state.ts";

export interface MembershipChangeOptions {
  /**
   * Allows adding voters that have not caught up, as long as they are a minority. They cannot help
   * to form a quorum until they catch up. Default: false.
   */
  readonly allowLagging?: boolean;
}

/** Proposes a change. Returns the index of its entry; voters change once that is committed. */
export function proposeChange(
  state: RaftState,
  operations: readonly MembershipOperation[],
  options: MembershipChangeOptions,
): LogIndex {
  requireArray("operations", operations);
  for (const operation of operations) {
    requireObject("each operation", operation);
    requireInteger("node", operation.node, 1);
  }
  requireObject("options", options);
  const { leading, membership } = state;
  if (leading === undefined) throw notLeader(state.leader);
  if (leading.transfer !== undefined) throw transferring(leading.transfer.to);
  const pending = findPending(state);
  if (pending !== undefined) throw changePending(pending);
  const next = changeConfiguration(membership.current, operations);
  refuseLagging(state, next, options.allowLagging === true);
  return appendConfiguration(state, next);
}

/** Why members cannot change now, if they cannot. */
function findPending(state: RaftState): string | undefined {
  const { membership } = state;
  const { current, currentIndex } = membership;
  if (isJoint(current)) return "another change of voters is in progress";
  if (currentIndex > state.commitIndex) {
    return "the previous membership change is not committed yet";
  }
  if (!hasCommittedOwnTerm(state)) {
    return "the new leader has not yet committed an entry in its term";
  }
  return undefined;
}

/**
 * New voters hold nearly all entries already, or the group could lose its quorum. A majority of the
 * voters to be answers and has entries in any case: with fewer the change could never be committed, nor anybody
 * be elected if this leader failed now, for a node that was told of nothing yet gives no vote.
 */
function refuseLagging(state: RaftState, next: Configuration, allowLagging: boolean): void {
  const { current } = state.membership;
  const lagging = next.incoming.filter((id) => !isVoter(current, id) && !isCaughtUp(state, id));
  const silent = next.incoming.filter((id) => isVoter(current, id) && !isHeard(state, id));
  const spare = next.incoming.length - majorityOf(next.incoming.length);
  const hasMajority = lagging.length + silent.length <= spare;
  const refused = lagging.find((id) => !allowLagging && !isWitness(next, id));
  const id = hasMajority ? refused : lagging[0];
  if (id !== undefined) {
    throw learnerBehind(id, leadershipOf(state).peers.get(id)?.matchIndex ?? 0);
  }
  if (!hasMajority) throw votersSilent(silent[0]!);
}

/** Whether a voter answers, and has entries: a new one counts as active before it was ever heard. */
function isHeard(state: RaftState, id: NodeId): boolean {
  if (id === state.self) return true;
  const progress = leadershipOf(state).peers.get(id);
  if (progress === undefined || progress.matchIndex === 0) return false;
  return progress.isActive || progress.wasActive;
}

function isCaughtUp(state: RaftState, id: NodeId): boolean {
  return leadershipOf(state).peers.get(id)?.isCaughtUp === true;
}

/** Once per Ready in which the commit index grew. */
export function afterCommit(state: RaftState): void {
  const { membership, commitIndex } = state;
  if (membership.currentIndex > commitIndex || !hasCommittedOwnTerm(state)) return;
  if (isJoint(membership.current)) {
    proposeLeaveJoint(state);
    return;
  }
  if (isVoter(membership.current, state.self)) return;
  // It led without counting itself. The others hear of the commit before it leaves.
  broadcastAppends(state);
  handOver(state, "removed");
}

/** Proposes the end of a joint configuration that is committed. */
function proposeLeaveJoint(state: RaftState): void {
  appendConfiguration(state, changeConfiguration(state.membership.current, []));
}

/** Measures how learners catch up, and makes voters of those that the policy names. */
export function tickLearners(state: RaftState): void {
  const leading = leadershipOf(state);
  const { learners } = state.membership.current;
  for (const id of learners) {
    const progress = leading.peers.get(id)!;
    progress.roundTicks++;
    if (progress.roundEnd === 0) progress.roundEnd = state.log.lastIndex; // the first round
    // A learner that died ends no round any more.
    if (progress.roundTicks > state.exchangeTicks) progress.isCaughtUp = false;
    if (progress.matchIndex < progress.roundEnd) continue;
    // Ongaro's dissertation §4.2.1: a round brings what was there when it began; a short one is close.
    progress.isCaughtUp =
      progress.state === "replicate" &&
      progress.isActive &&
      progress.roundTicks <= state.exchangeTicks;
    progress.roundEnd = state.log.lastIndex;
    progress.roundTicks = 0;
    if (progress.isCaughtUp) promote(state, id);
  }
}

function promote(state: RaftState, id: NodeId): void {
  const { current } = state.membership;
  if (findPending(state) !== undefined || leadershipOf(state).transfer !== undefined) return;
  if (isVoter(current, id) || !state.shouldPromote(id)) return;
  appendConfiguration(state, changeConfiguration(current, [{ type: "add-voter", node: id }]));
}
