/**
 * Elections: who leads, from when, and until when.
 *
 *                 times out             a quorum would vote
 *   ┌──────────┐ ───────────▶ ┌───────────────┐ ───────────▶ ┌───────────┐   a quorum   ┌────────┐
 *   │ follower │              │ pre-candidate │              │ candidate │ ───────────▶ │ leader │
 *   └──────────┘ ◀─────────── └───────────────┘              └───────────┘   voted      └────────┘
 *        ▲      refused, or a leader is heard                      │                         │
 *        └─────────────────────────────────────────────────────────┴─────────────────────────┘
 *            a newer term, a leader of this term, no quorum heard, a slow disk, or removed
 *
 * 1. A node votes once in a term, also across a crash. So a term has one leader at most.
 * 2. A node refuses its vote to a log that is worse than its own. A quorum holds what is committed, and so does
 *    whoever that quorum elects.
 * 3. All else here is about elections that come soon, and that end: nothing else rests on a clock but leases.
 *    failure-detector.ts decides how long a node waits.
 *
 * Sources: Ongaro & Ousterhout (2014), §5.1, §5.2, §5.4.1, figure 4; Ongaro's dissertation, §3.10 (transfer), §4.2.3
 * (a heard leader is protected), §6.2 (check of the quorum), §9.6 (pre-vote).
 */
import { assert } from "@kvs/env/internal";

import { appendTermStart } from "./append.ts";
import { isVoter, isWitness } from "./configuration.ts";
import { type LogIndex, NOBODY, type NodeId, type Term } from "./ids.ts";
import {
  ackedRoundOf,
  hasCommittedOwnTerm,
  Leadership,
  leadershipOf,
  type Progress,
} from "./leadership.ts";
import { type TimeoutNow, type VoteRequest, type VoteResponse } from "./message.ts";
import { voteResult } from "./quorum.ts";
import { invalidTransfer, notLeader } from "./raft-error.ts";
import { type RaftState, type ResignationCause } from "./raft-state.ts";
import { trace } from "./raft-trace.ts";
import { abortReads, forgoLease } from "./reads.ts";
import { sendAfterPersist, sendNow, sendWithTerm } from "./ready.ts";

/** A withdrawn node waits this many of its election timeouts, so that any other node that can win does so first. */
const WITHDRAWN_TIMEOUTS = 4;

/*
 * Campaigns.
 *
 * By the paper a follower that hears no leader raises its term and asks for votes. A node that is cut off does so
 * again and again, and the first message that it sends when it is back deposes a leader that works well:
 *
 *   n1, n2   n1 leads in term 2 ─────────────────────────────────┬──▶ n1 steps down: its term is older
 *   n3       cut off ── term 3 ── 4 ── 5 ── … ── 9 ── is back ───┘
 *
 * So a node first asks who would vote for it, and keeps its term. It raises the term once a quorum would.
 */

/** The election timeout passed: asks for votes, or waits another time if it may not. */
export function onElectionTimeout(state: RaftState): void {
  // Its vote is still on the way to the disk, so the election has not begun: a new term would only start that again.
  if (state.voteNumber !== 0 && state.leader === NOBODY) return;
  noteElectionCause(state);
  if (!canCampaign(state)) {
    // It may not lead, but nor does it protect a leader that it no longer hears.
    becomeFollower(state, state.term, NOBODY);
    restartElectionTimer(state);
    return;
  }
  if (state.isWithdrawn && state.electionElapsed < withdrawnTicks(state)) return;
  // A vote for oneself is a vote, too: it may be promised to the leader whose silence was waited out.
  if (state.ticks < state.voteBarrierTick && !state.isSoleVoter) return;
  if (state.settings.preVote) preCampaign(state);
  else campaign(state, false);
}

/** Not a multiple of `electionTimeout`: each stall extends that, so the wait might never end. */
function withdrawnTicks(state: RaftState): number {
  const { isSoleVoter, drawnTicks, detector, voteTicks } = state;
  return WITHDRAWN_TIMEOUTS * (isSoleVoter ? 1 : drawnTicks + detector.raisedTicks + voteTicks);
}

/** Keeps the first cause through failed pre-votes. */
function noteElectionCause(state: RaftState): void {
  const { leader, detector } = state;
  if (detector.isElectionOpen) state.electionCause = { type: "election-failed" };
  else if (leader === NOBODY) state.electionCause ??= { type: "no-leader" };
  else state.electionCause ??= { type: "leader-silent", leader, silentTicks: detector.silentTicks };
}

/** Whether the node may try to lead: a voter with data, sound, and with a disk that answers. */
function canCampaign(state: RaftState): boolean {
  return (
    state.role !== "leader" &&
    state.membership.isVoterSince(state.commitIndex, state.self) &&
    !state.isWitness &&
    isEligible(state) &&
    state.installing === undefined &&
    !state.isDiskHung
  );
}

/**
 * Whether the node may vote and campaign at all. Not while entries are damaged: it cannot give what
 * its log claims.
 */
export function isEligible(state: RaftState): boolean {
  return state.log.damaged.length === 0;
}

/** Asks who would vote, without raising the term. */
function preCampaign(state: RaftState): void {
  becomePreCandidate(state);
  requestVotes(state, { isPreVote: true, isTransfer: false });
  onVote(state);
}

/** Raises the term and asks for votes. The requests leave once the own vote is durable. */
function campaign(state: RaftState, isTransfer: boolean): void {
  becomeCandidate(state);
  requestVotes(state, { isPreVote: false, isTransfer });
}

function requestVotes(
  state: RaftState,
  kind: { readonly isPreVote: boolean; readonly isTransfer: boolean },
): void {
  const { incoming, outgoing } = state.membership.current;
  const voters = new Set([...incoming, ...outgoing]);
  for (const to of voters) {
    if (to === state.self) continue;
    const request: VoteRequest = {
      type: "vote-request",
      group: state.group,
      from: state.self,
      to,
      term: kind.isPreVote ? state.term + 1 : state.term,
      isPreVote: kind.isPreVote,
      isTransfer: kind.isTransfer,
      lastIndex: state.log.lastIndex,
      lastTerm: state.log.lastTerm,
    };
    if (kind.isPreVote) sendNow(state, request);
    else sendAfterPersist(state, request);
  }
}

/*
 * Votes.
 *
 * A vote that a crash takes back is two votes, and elects two leaders of one term, each by two of three nodes:
 *
 *   n1, n2   each votes for itself in term 5
 *   n3       votes for n1 in term 5 ── crash ── remembers no vote ── votes for n2 in term 5
 *
 * So the answer leaves when the vote is durable, and a candidate counts its own vote no sooner.
 */

/** Answers whether this node would vote for the sender, and then lets it go first. */
export function stepPreVoteRequest(state: RaftState, request: VoteRequest): void {
  // A promise would leave together with the vote that is being synced, and depose the leader that this vote elects.
  if (state.voteNumber !== 0) return;
  const isFree = request.term > state.term && !isLeaderProtected(state, request) && mayVote(state);
  const granted = isFree && isUpToDate(state, request);
  sendWithTerm(state, respond(state, request, granted));
  if (granted) giveWay(state, request);
  else if (
    isFree &&
    !state.detector.isElectionOpen &&
    isVoter(state.membership.current, request.from)
  ) {
    // Only its log keeps the sender from winning. A timeout that has grown on this node alone must not delay the failover.
    useConfiguredTimeout(state);
  }
}

/**
 * Two nodes that campaign in the same moment each vote for themselves, and nobody is elected until one of them
 * has waited for another timeout. So a node that promised its vote holds back:
 *
 * - a follower that has not asked yet, for as long as an election takes
 * - of two that have asked each other, the one with the worse log, or, if the logs are equal, the higher id. It
 *   hears the other's question before the other's promise, since one connection keeps their order.
 *
 * Only once until there is a leader or a new term: a node that asks again and again, and can never win, must not
 * keep the one from campaigning that can.
 *
 * Refusing the pre-vote of a worse candidate would also break ties. But a node that has the best log and reaches no quorum
 * would then block the only node that can win.
 */
function giveWay(state: RaftState, request: VoteRequest): void {
  const { role, log } = state;
  if (state.hasGivenWay || role === "leader" || role === "candidate") return;
  if (role === "pre-candidate") {
    const isEqual = request.lastTerm === log.lastTerm && request.lastIndex === log.lastIndex;
    if (isEqual && state.self < request.from) return;
    becomeFollower(state, state.term, NOBODY);
    state.electionTimeout = 0;
  }
  state.hasGivenWay = true;
  postponeCampaign(state, state.voteTicks);
}

/** Whether the request is void because this node hears a leader. Asked before terms are compared. */
export function isLeaderProtected(state: RaftState, request: VoteRequest): boolean {
  if (!state.settings.checkQuorum) return false;
  // A node that campaigns does not lead any more. A lease, though, was promised for a time.
  if (request.from === state.leader && state.settings.lease === undefined) return false;
  return state.hearsLeader && !request.isTransfer;
}

/** Gives this term's vote, or refuses it. The term of the request is this node's term already. */
export function stepVoteRequest(state: RaftState, request: VoteRequest): void {
  const isPromised = state.ticks < state.voteBarrierTick && !request.isTransfer;
  const granted =
    !isPromised && canVoteFor(state, request) && mayVote(state) && isUpToDate(state, request);
  const response = respond(state, request, granted);
  if (!granted) {
    sendWithTerm(state, response);
    return;
  }
  castVote(state, request.from);
  restartElectionTimer(state);
  // The vote must survive a crash, or this node could vote twice in one term.
  sendAfterPersist(state, response);
}

/** One vote per term, first come, first served; to repeat it is harmless. */
function canVoteFor(state: RaftState, request: VoteRequest): boolean {
  if (state.votedFor === request.from) return true;
  return state.votedFor === NOBODY && state.leader === NOBODY;
}

/** A node that was never told of its group cannot know what it voted for in an earlier life. */
function mayVote(state: RaftState): boolean {
  return isEligible(state) && state.membership.current.incoming.length > 0;
}

/** Raft paper §5.4.1: the later last term wins; within one term, the longer log. */
function isUpToDate(state: RaftState, request: VoteRequest): boolean {
  const { lastTerm, lastIndex } = state.log;
  if (request.lastTerm !== lastTerm) return request.lastTerm > lastTerm;
  return request.lastIndex >= lastIndex;
}

/** Notes what this term's vote is; both become durable with the next Ready. */
function castVote(state: RaftState, candidate: NodeId): void {
  assert(state.votedFor === NOBODY || state.votedFor === candidate, "a node votes once in a term");
  if (state.votedFor === candidate) return;
  state.votedFor = candidate;
  state.voteNumber = Infinity;
  state.isHardStateDirty = true;
}

function respond(state: RaftState, request: VoteRequest, granted: boolean): VoteResponse {
  return {
    type: "vote-response",
    group: state.group,
    from: state.self,
    to: request.from,
    // The promise of a vote is about the term asked for; a refusal tells this node's own.
    term: granted ? request.term : state.term,
    isPreVote: request.isPreVote,
    granted,
    lastIndex: state.log.lastIndex,
    lastTerm: state.log.lastTerm,
  };
}

/** Counts an answer, in the election that it is about and in no other: the same term, and a promise is no vote. */
export function stepVoteResponse(state: RaftState, response: VoteResponse): void {
  if (!isOpen(state, response)) {
    if (response.granted && !response.isPreVote) {
      state.detector.receivedLateVote(state.ticks - state.votedTick);
    }
    state.drop("unexpected");
    return;
  }
  if (!isVoter(state.membership.current, response.from)) {
    state.drop("unknown-member");
    return;
  }
  recordVote(state, response.from, response.granted);
  if (!response.granted) learnFromRefusal(state, response);
  onVote(state);
}

/** Whether the answer is about the election under way. */
function isOpen(state: RaftState, response: VoteResponse): boolean {
  if (state.role === "candidate") {
    return !response.isPreVote && response.term === state.term;
  }
  if (state.role !== "pre-candidate" || !response.isPreVote) return false;
  return response.granted ? response.term === state.term + 1 : response.term === state.term;
}

/** Notes an answer. The first one of a node stays: a repeated answer is the same answer. */
function recordVote(state: RaftState, from: NodeId, granted: boolean): void {
  const { election } = state;
  assert(election !== undefined, "votes are counted in an election");
  if (!election.votes.has(from)) election.votes.set(from, granted);
}

/**
 * This term's vote is durable, so its request or response leaves now, and the wait for the election's result begins. A vote
 * for oneself counts from now on.
 */
export function onVotePersisted(state: RaftState): void {
  state.voteNumber = 0;
  if (state.leader !== NOBODY) return;
  state.votedTick = state.ticks;
  state.detector.voted();
  const { drawnTicks, detector, settings } = state;
  // The extra time is spread like the timeout, or slow candidates would split the votes again.
  const extraTicks = Math.round((state.voteTicks * drawnTicks) / settings.electionTicksMin);
  state.electionTimeout = drawnTicks + detector.raisedTicks + extraTicks;
  state.electionElapsed = 0;
  state.hasWaitBegun = true;
  if (state.role !== "candidate") return;
  recordVote(state, state.self, true);
  onVote(state);
}

/** Acts on the answers so far. */
function onVote(state: RaftState): void {
  const { election, membership } = state;
  assert(election !== undefined, "there is an election");
  const result = voteResult(membership.current, election.votes);
  if (result === "pending") return;
  if (result === "lost") {
    // Waits for a better one; the term stays, and so does the vote.
    becomeFollower(state, state.term, NOBODY);
    useConfiguredTimeout(state);
    return;
  }
  if (state.role === "pre-candidate") {
    campaign(state, false);
    return;
  }
  becomeLeader(state);
}

/**
 * A witness with a better log refuses, and never campaigns itself: without its entries, nobody
 * might ever be elected.
 *
 * Of several witnesses, the one with the best log is asked. Another may have a deposed leader's log, which this node
 * cannot take; if the latest refusal counted, that witness could displace the useful one in every election.
 */
export function learnFromRefusal(state: RaftState, response: VoteResponse): void {
  if (!isWitness(state.membership.current, response.from)) return;
  const { election, log } = state;
  assert(election !== undefined, "votes are refused in an election");
  if (!isBetterLog(response, log)) return;
  if (election.bestRefusal !== undefined && !isBetterLog(response, election.bestRefusal)) return;
  election.bestRefusal = response;
  fetchFromWitness(state, response.from);
}

/** Whether one log is strictly better than another, by the order of `isUpToDate`. */
export function isBetterLog(one: LogEnd, other: LogEnd): boolean {
  if (one.lastTerm !== other.lastTerm) return one.lastTerm > other.lastTerm;
  return one.lastIndex > other.lastIndex;
}

type LogEnd = Pick<VoteResponse, "lastTerm" | "lastIndex">;

/** Asks a witness for what follows this node's last entry. */
export function fetchFromWitness(state: RaftState, from: NodeId): void {
  state.fetchFrom = from;
  sendFetch(state, from, state.log.lastIndex);
}

/** Asks for what follows an entry of this node's log. */
export function sendFetch(state: RaftState, to: NodeId, prevIndex: LogIndex): void {
  const { group, self: from, term } = state;
  const prevTerm = state.log.termAt(prevIndex);
  sendWithTerm(state, { type: "fetch-request", group, from, to, term, prevIndex, prevTerm });
}

/*
 * How a leader leaves office.
 *
 * A leader that no quorum answers commits nothing, and may still keep all others from electing one that could:
 *
 *   n1 ── heartbeats ──▶ n2, n3    they hear a leader, and do not campaign
 *   n1 ◀────── ✗ ─────── n2, n3    n1 hears no answer, and does not know whether they are there
 *
 * So it steps down when it has heard no quorum for an election timeout, and names a successor: that message may get
 * through, and then nobody waits out another timeout. A transfer does the same on purpose, without a gap: the leader
 * takes no proposals until the target has all entries, then tells it to campaign at once.
 */

/** Leader, each tick: once per election timeout, looks whom it has heard since the last time, and steps down if that is no quorum. */
export function tickCheckQuorum(state: RaftState): void {
  const { detector } = state;
  const leading = leadershipOf(state);
  const quorumRound = leading.voters.committed(ackedRoundOf);
  if (quorumRound > leading.quorumRound || leading.asksToHibernate)
    detector.heardLeader(state.self, state.term);
  leading.quorumRound = quorumRound;
  // The first responses may take as long as the votes did.
  const graceTicks = hasCommittedOwnTerm(state) ? 0 : detector.backoffTicks;
  state.electionElapsed++;
  if (state.electionElapsed < detector.timeoutTicks + graceTicks) return;
  state.electionElapsed = 0;
  leading.own.isActive = true;
  leading.hasStalled = false;
  const isHeard = isQuorumActive(state);
  if (isHeard && yieldToFullDisks(state)) return;
  for (const progress of leading.others) {
    progress.wasActive = progress.isActive;
    progress.isActive = false;
  }
  if (isHeard || !state.settings.checkQuorum) return;
  // It may still be heard by them: then nobody has to wait out its silence.
  handOver(state, "no-quorum");
}

/**
 * Resigns if full disks keep a new leader from committing its first entry, and so from serving reads.
 * Its log then has entries that no majority can store. A leader with a shorter log discards them if
 * they are uncommitted. If this node wins again it stays, since each election uses up disk space.
 */
function yieldToFullDisks(state: RaftState): boolean {
  if (hasCommittedOwnTerm(state)) state.hasYieldedToFullDisks = false;
  if (hasCommittedOwnTerm(state) || state.hasYieldedToFullDisks) return false;
  const { voters, ownTermStart } = leadershipOf(state);
  const canStore = ({ isActive, roomBytes, matchIndex }: Progress): number =>
    Number(matchIndex >= ownTermStart || (isActive && roomBytes === Infinity));
  if (voters.committed(canStore) === 1) return false;
  state.hasYieldedToFullDisks = true;
  handOver(state, "full-disks");
  state.electionTimeout *= WITHDRAWN_TIMEOUTS; // the others campaign first
  return true;
}

/** Whether a quorum was heard since the last check. */
function isQuorumActive(state: RaftState): boolean {
  const { voters } = leadershipOf(state);
  return voters.committed(activityOf) === 1;
}

function activityOf(progress: Progress): number {
  return progress.isActive ? 1 : 0;
}

/**
 * Steps down, and asks the voter that is known to have most entries to take over at once. A leader that hears
 * nobody does not know who has the last ones: whoever is asked and lacks some does nothing (`stepTimeoutNow`).
 */
export function handOver(state: RaftState, cause: ResignationCause): void {
  const successor = bestSuccessor(state);
  if (successor !== undefined) sendTimeoutNow(state, successor.id);
  stepDown(state);
  state.electionCause = { type: cause };
}

/** Of the other nodes that can lead, the one that is known to have most entries. */
export function bestSuccessor(state: RaftState): Progress | undefined {
  let best: Progress | undefined;
  for (const voter of leadershipOf(state).otherVoters) {
    if (voter.isWithdrawn || isWitness(state.membership.current, voter.id)) continue;
    if (best === undefined || voter.matchIndex > best.matchIndex) best = voter;
  }
  return best;
}

/** Begins to pass leadership to a voter with data. */
export function beginLeadershipTransfer(state: RaftState, to: NodeId): void {
  const { leading } = state;
  if (leading === undefined) throw notLeader(state.leader);
  const { current } = state.membership;
  if (to === state.self) throw invalidTransfer(to, "it is already the leader");
  if (!current.incoming.includes(to)) throw invalidTransfer(to, "it is not a voter");
  if (isWitness(current, to)) throw invalidTransfer(to, "it is a witness, which holds no data");
  if (leading.peers.get(to)?.isWithdrawn === true)
    throw invalidTransfer(to, "it is out of service until its data is repaired");
  leading.transfer = { to, isSent: false, ticks: 0 };
  continueTransfer(state);
}

/** Tells the target to campaign, once it has caught up. */
export function continueTransfer(state: RaftState): void {
  const { transfer, peers } = leadershipOf(state);
  if (transfer === undefined || transfer.isSent) return;
  if (peers.get(transfer.to)?.matchIndex !== state.log.lastIndex) return;
  transfer.isSent = true;
  sendTimeoutNow(state, transfer.to);
}

/** Gives up a transfer that has not succeeded; proposals are taken again. */
export function tickLeadershipTransfer(state: RaftState): void {
  const leading = leadershipOf(state);
  if (leading.transfer === undefined) return;
  leading.transfer.ticks++;
  if (leading.transfer.ticks < state.exchangeTicks) return;
  leading.transfer = undefined;
}

function sendTimeoutNow(state: RaftState, to: NodeId): void {
  const { lastIndex, lastTerm } = state.log;
  const { group, self: from, term } = state;
  forgoLease(state);
  sendNow(state, { type: "timeout-now", group, from, to, term, lastIndex, lastTerm });
}

/**
 * The leader of this term asks this node to take over. It campaigns at once, without a pre-vote, and the others do not
 * protect the leader that asked for it. If entries are missing here it does nothing: it could not be elected, and would
 * only end the term.
 */
export function stepTimeoutNow(state: RaftState, request: TimeoutNow): void {
  const { log } = state;
  const isComplete = log.lastIndex >= request.lastIndex && log.lastTerm >= request.lastTerm;
  state.electionCause = { type: "handed-over", leader: request.from };
  state.detector.leaderLeft();
  if (!canCampaign(state) || !isComplete || state.isWithdrawn) {
    useConfiguredTimeout(state);
    state.drop("unsuitable-transfer");
    return;
  }
  campaign(state, true);
}

/*
 * Withdrawn nodes.
 *
 * A node whose state is wrong still has a sound log, so it votes and acknowledges entries. It should not lead. But if it
 * never campaigned, the group could be left without a leader:
 *
 *   n1   leads, commits entry 9 together with n2, and dies
 *   n2   is withdrawn, and refuses its vote to n3, which lacks entry 9
 *
 * So it campaigns late, and leads only until another voter has its entries.
 */

/** A leader that withdraws ends its term at once, so nothing that was computed from its state is appended afterwards. */
export function setWithdrawn(state: RaftState, isWithdrawn: boolean): void {
  state.isWithdrawn = isWithdrawn;
  if (isWithdrawn && state.role === "leader") handOver(state, "withdrawn");
}

/** Withdrawn leader, each tick: passes leadership to a voter that answers and has all entries. */
export function tickWithdrawnLeader(state: RaftState): void {
  const { transfer, others } = leadershipOf(state);
  if (transfer !== undefined) return;
  const { current } = state.membership;
  const successor = others.find(({ id, isActive, isWithdrawn, matchIndex }) => {
    const canLead = current.incoming.includes(id) && !isWitness(current, id) && !isWithdrawn;
    return canLead && isActive && matchIndex === state.log.lastIndex;
  });
  if (successor !== undefined) beginLeadershipTransfer(state, successor.id);
}

/* The transitions between roles. */

/** Follows `leader` in `term`; `NOBODY` if the leader of that term is not known. */
export function becomeFollower(state: RaftState, term: Term, leader: NodeId): void {
  assert(term >= state.term, "the term never goes back");
  const isNewTerm = term !== state.term;
  if (isNewTerm || leader !== state.leader) leaveLeader(state);
  if (isNewTerm) enterTerm(state, term, NOBODY);
  const wasFollower = state.role === "follower";
  // Only a leader that is heard, or a vote that is given, makes a follower wait (Raft paper §5.2): if each
  // hopeless candidate did, the one that can win might never campaign.
  if (state.role === "leader") restartElectionTimer(state);
  state.role = "follower";
  state.leading = undefined;
  state.leader = leader;
  state.election = undefined;
  state.isHibernating = false;
  if (isNewTerm || !wasFollower) {
    state.matchedIndex = 0;
    trace(state, "BecomeFollower");
  }
}

/** What a leader that steps down of itself does: nobody leads this term any more, as far as it knows. */
function stepDown(state: RaftState): void {
  assert(state.role === "leader", "only a leader steps down");
  becomeFollower(state, state.term, NOBODY);
}

/** Asks whether an election could be won; promises nothing, and keeps term and vote. */
function becomePreCandidate(state: RaftState): void {
  assert(state.role !== "leader", "a leader does not campaign");
  state.role = "pre-candidate";
  beginElection(state);
  recordVote(state, state.self, true);
}

/** Enters a new term with a vote for oneself, which counts once it is durable. */
function becomeCandidate(state: RaftState): void {
  assert(state.role !== "leader", "a leader does not campaign");
  enterTerm(state, state.term + 1, state.self);
  state.role = "candidate";
  beginElection(state);
  trace(state, "BecomeCandidate");
}

/** Leads, and appends the entry that will commit all before it (Raft paper §5.4.2, §8). */
function becomeLeader(state: RaftState): void {
  assert(state.role === "candidate", "only a candidate is elected");
  state.role = "leader";
  state.leader = state.self;
  state.detector.heardLeader(state.self, state.term);
  state.electionCause = undefined;
  state.election = undefined;
  restartElectionTimer(state);
  const leading = new Leadership(state);
  state.leading = leading;
  trace(state, "BecomeLeader");
  appendTermStart(state);
  assert(leading.ownTermStart === state.log.lastIndex, "a term begins with one entry of its own");
}

function beginElection(state: RaftState): void {
  if (state.leader !== NOBODY) leaveLeader(state);
  state.leader = NOBODY;
  state.leading = undefined;
  state.isHibernating = false;
  state.election = { votes: new Map(), bestRefusal: undefined };
  restartElectionTimer(state);
}

function leaveLeader(state: RaftState): void {
  abortReads(state);
  state.detector.lostLeader();
}

function enterTerm(state: RaftState, term: Term, votedFor: NodeId): void {
  state.term = term;
  state.votedFor = votedFor;
  state.voteNumber = votedFor === NOBODY ? 0 : Infinity;
  state.isHardStateDirty = true;
  state.hasGivenWay = false;
}

/** Starts waiting anew, for a newly drawn time. */
export function restartElectionTimer(state: RaftState): void {
  state.electionElapsed = 0;
  state.hasWaitBegun = true;
  state.drawElectionTimeout();
}

/**
 * The process stood still for so many ticks, and has read what had come. What its leader sent last may still be on
 * the way, so the leader gets the time of two heartbeats to be heard. To wait anew for a whole timeout would be
 * safe as well, but on a busy machine, where event loops stand still again and again, nobody would ever campaign.
 */
export function waitAfterStall(state: RaftState, count: number): void {
  const { leading } = state;
  if (leading !== undefined) {
    // Only once for each check of the quorum: a leader that hears nobody must step down in the end.
    if (!leading.hasStalled) restartElectionTimer(state);
    leading.hasStalled = true;
    return;
  }
  if (!state.hasWaitBegun) state.electionElapsed += count;
  postponeCampaign(state);
}

/** Does not campaign before a leader had the time to send two heartbeats, or a candidate to be elected. */
function postponeCampaign(state: RaftState, extraTicks = 0): void {
  const earliest = state.electionElapsed + 2 * state.settings.heartbeatTicks + extraTicks;
  if (state.electionTimeout < earliest) state.electionTimeout = earliest;
}

/** Ends this wait as if no delays had been observed, because more than silence shows that it is in vain. */
export function useConfiguredTimeout(state: RaftState): void {
  if (state.hasGivenWay) return;
  const soon = state.electionElapsed + 2 * state.settings.heartbeatTicks;
  state.electionTimeout = Math.min(state.electionTimeout, Math.max(state.drawnTicks, soon));
}
