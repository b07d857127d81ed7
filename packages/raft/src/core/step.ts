/**
 * What reaches a node: messages, ticks, and the loss of a peer.
 *
 * A message is checked, its term is compared, and it goes to the file that handles it. Rules for terms (Raft
 * paper §5.1), with the exceptions that keep a node which was cut off from disturbing the others (Ongaro's
 * dissertation §4.2.3, §9.6):
 *
 *   message's term   what happens
 *   above            become follower in it; but not for a pre-vote or its promise, nor for a
 *                    candidate while a leader is heard
 *   equal            the handler of the message
 *   below            answer with the own term where that helps the sender; else drop
 */
import { renewLearnerRation, stepAppendRequest, stepAppendResponse } from "./append.ts";
import {
  becomeFollower,
  handOver,
  isLeaderProtected,
  learnFromRefusal,
  onElectionTimeout,
  stepPreVoteRequest,
  stepTimeoutNow,
  stepVoteRequest,
  stepVoteResponse,
  tickCheckQuorum,
  tickLeadershipTransfer,
  tickWithdrawnLeader,
  useConfiguredTimeout,
  waitAfterStall,
} from "./election.ts";
import { broadcastHeartbeat, stepHeartbeatRequest, stepHeartbeatResponse } from "./heartbeat.ts";
import {
  broadcastHibernate,
  isWaking,
  stepHibernateRequest,
  stepHibernateResponse,
  tickHibernation,
  wake,
} from "./hibernate.ts";
import { NOBODY, type NodeId } from "./ids.ts";
import { leadershipOf } from "./leadership.ts";
import { tickLearners } from "./membership.ts";
import {
  type AppendRequest,
  type HeartbeatRequest,
  type HibernateRequest,
  type Message,
  type SnapshotRequest,
} from "./message.ts";
import { type RaftState } from "./raft-state.ts";
import { traceReceive } from "./raft-trace.ts";
import {
  onHeartbeatsAnswered,
  revokeLease,
  stepReadRequest,
  stepReadResponse,
  tickForwardedReads,
  tickPendingReads,
} from "./reads.ts";
import { sendWithTerm } from "./ready.ts";
import { stepFetchRequest, stepFetchResponse, tickFetch } from "./repair.ts";
import { tickSlowDisk } from "./slow-disk.ts";
import { stepSnapshotRequest, stepSnapshotResponse, tickTransfer } from "./snapshot.ts";
import { findMessageProblem } from "./validate.ts";

/** What only the leader of its term sends. */
type LeaderMessage = AppendRequest | HeartbeatRequest | SnapshotRequest | HibernateRequest;

export function step(state: RaftState, message: Message): void {
  const problem = findMessageProblem(state, message);
  if (problem !== undefined) {
    state.drop(problem);
    return;
  }
  traceReceive(state, message);
  state.detector.received(message, state.term);
  const isTermless = message.type === "fetch-request" || message.type === "fetch-response";
  if (!isTermless && !compareTerms(state, message)) return;
  if (isWaking(message) && (state.isHibernating || state.leading?.asksToHibernate === true)) {
    wake(state, message.from);
  }
  HANDLERS[message.type](state, message as never);
}

/** Applies the rules for terms. Returns whether the message is handled further. */
function compareTerms(state: RaftState, message: Message): boolean {
  if (message.term > state.term) return raiseTerm(state, message);
  if (message.term === state.term) return true;
  answerStale(state, message);
  return false;
}

/** A newer term. Returns whether the message is handled further. */
function raiseTerm(state: RaftState, message: Message): boolean {
  if (message.type === "vote-request") {
    if (message.isPreVote) return true; // it asks about a term that may never come
    if (isLeaderProtected(state, message)) {
      if (state.isHibernating) wake(state, message.from); // perhaps the leader is gone, and nobody has told
      state.drop("leader-alive");
      return false;
    }
  }
  if (message.type === "vote-response" && message.isPreVote && message.granted) return true;
  becomeFollower(state, message.term, NOBODY);
  return true;
}

/** An older term. A sender that still leads in it, or asks for a pre-vote, is told the present one. */
function answerStale(state: RaftState, message: Message): void {
  if (message.type === "vote-request" && message.isPreVote) {
    stepPreVoteRequest(state, message);
    return;
  }
  // A pre-vote raises no term, so a witness that missed an election keeps refusing in its older one.
  if (message.type === "vote-response" && !message.granted && state.role === "pre-candidate") {
    learnFromRefusal(state, message);
  }
  state.drop("stale-term");
  if (!isFromLeader(message)) return;
  // Figure 2. Without it, a node whose term ran ahead, and cannot win or never campaigns, would ignore its
  // leader for ever.
  sendWithTerm(state, {
    type: "append-response",
    group: state.group,
    from: state.self,
    to: message.from,
    term: state.term,
    accepted: false,
    matchIndex: 0,
    rejectedIndex: 0,
    hintIndex: 0,
    hintTerm: 0,
  });
}

type Handler<T extends Message["type"]> = (
  state: RaftState,
  message: Extract<Message, { readonly type: T }>,
) => void;

const HANDLERS: { readonly [T in Message["type"]]: Handler<T> } = {
  "vote-request": (state, m) =>
    m.isPreVote ? stepPreVoteRequest(state, m) : stepVoteRequest(state, m),
  "vote-response": stepVoteResponse,
  "append-request": fromLeader(stepAppendRequest),
  "append-response": forLeader(stepAppendResponse),
  "heartbeat-request": fromLeader(stepHeartbeatRequest),
  "heartbeat-response": forLeader((state, m) => {
    stepHeartbeatResponse(state, m);
    onHeartbeatsAnswered(state);
  }),
  "hibernate-request": fromLeader(stepHibernateRequest),
  "hibernate-response": forLeader(stepHibernateResponse),
  "snapshot-request": fromLeader(stepSnapshotRequest),
  "snapshot-response": forLeader(stepSnapshotResponse),
  "timeout-now": (state, m) =>
    m.from === state.leader ? stepTimeoutNow(state, m) : state.drop("unexpected"),
  "read-request": forLeader(stepReadRequest),
  "read-response": stepReadResponse,
  "fetch-request": stepFetchRequest,
  "fetch-response": stepFetchResponse,
};

/** A message of the leader: whoever takes it in follows the sender. */
function fromLeader<M extends LeaderMessage>(
  handler: (state: RaftState, message: M) => void,
): (state: RaftState, message: M) => void {
  return (state, message) => {
    if (followLeader(state, message)) handler(state, message);
  };
}

/** A message that only a leader understands. */
function forLeader<M extends Message>(
  handler: (state: RaftState, message: M) => void,
): (state: RaftState, message: M) => void {
  return (state, message) => {
    if (state.leading === undefined) state.drop("not-leader");
    else handler(state, message);
  };
}

/** Takes the sender as leader of this term. Returns false if another one is known. */
function followLeader(state: RaftState, message: LeaderMessage): boolean {
  if (state.role === "leader" || (state.leader !== NOBODY && state.leader !== message.from)) {
    state.drop("second-leader");
    return false;
  }
  if (state.role !== "follower" || state.leader !== message.from) {
    becomeFollower(state, message.term, message.from);
  }
  state.hearLeader();
  return true;
}

function isFromLeader(message: Message): message is LeaderMessage {
  const { type } = message;
  return (
    type === "append-request" ||
    type === "heartbeat-request" ||
    type === "snapshot-request" ||
    type === "hibernate-request"
  );
}

/**
 * Lets `count` ticks pass that no earlier call has told of.
 *
 *     last call                        a heartbeat is heard       this call
 *     ────┼──────── the process stands still ──────┼──────────────────┼────▶
 *         └─────────────────────── count ticks ───────────────────────┘
 *
 * A process that stood still first reads what waits, and then makes up for its ticks. They are older than a
 * wait or a promise that began in between: counted towards it, they would end it that much too early, and a
 * leader might still read by its lease. So of one call at most one tick counts towards a wait, and none
 * towards a promise.
 *
 * @param nowMs The driver's monotonic clock, for leases; it never goes back.
 */
export function onTick(state: RaftState, nowMs: number, count: number): void {
  if (state.settings.lease !== undefined && nowMs > state.nowMs) state.nowMs = nowMs;
  for (let left = count; left > 0; left--) {
    tickOnce(state, !state.hasWaitBegun || left === 1);
  }
  state.hasWaitBegun = false;
  if (state.voteBarrierTick === Infinity) {
    state.voteBarrierTick = state.ticks + state.settings.electionTicksMin;
  }
}

/** One tick: timeouts of elections and heartbeats (Raft paper §5.2), and what else waits. */
function tickOnce(state: RaftState, isWaiting: boolean): void {
  state.ticks++;
  if (state.isHibernating) return;
  state.detector.tick(state.role === "leader");
  tickFetch(state);
  if (state.role === "leader") {
    tickLeader(state);
    return;
  }
  tickForwardedReads(state);
  if (isWaiting) state.electionElapsed++;
  if (state.electionElapsed >= state.electionTimeout) onElectionTimeout(state);
}

function tickLeader(state: RaftState): void {
  if (tickSlowDisk(state)) {
    handOver(state, "slow-disk");
    return;
  }
  tickCheckQuorum(state);
  if (state.role !== "leader") return;
  const leading = leadershipOf(state);
  tickLeadershipTransfer(state);
  if (state.isWithdrawn) tickWithdrawnLeader(state);
  tickLearners(state);
  for (const progress of leading.others) {
    if (progress.state === "snapshot") tickTransfer(state, progress);
  }
  tickHibernation(state);
  tickHeartbeat(state, 1);
  tickPendingReads(state);
}

function tickHeartbeat(state: RaftState, count: number): void {
  const leading = leadershipOf(state);
  renewLearnerRation(state);
  leading.heartbeatElapsed += count;
  if (leading.heartbeatElapsed < state.settings.heartbeatTicks) return;
  if (leading.asksToHibernate) broadcastHibernate(state);
  else broadcastHeartbeat(state);
}

/** The connection to a peer broke, or its process fell silent. */
export function onPeerLost(state: RaftState, peer: NodeId): void {
  wake(state, peer);
  if (peer === state.votedFor && state.leader === NOBODY) useConfiguredTimeout(state);
  if (peer !== state.leader || state.leading !== undefined) return;
  if (state.detector.silentTicks < state.settings.electionTicksMin) {
    state.detector.leaderLeft();
    state.electionCause ??= { type: "connection-lost", leader: peer };
  }
  useConfiguredTimeout(state);
  // Its silence is certain: nobody needs to wait it out. A lease, though, was promised.
  if (state.settings.lease !== undefined) return;
  state.electionElapsed = Math.max(state.electionElapsed, state.settings.electionTicksMin);
}

/** The event loop stood still for `count` ticks. Nobody knows who else leads since: no lease counts. */
export function onStall(state: RaftState, count: number): void {
  if (!state.isHibernating) state.detector.stalled(count);
  waitAfterStall(state, count);
  // On a busy machine one stall follows another, with too few ticks between them for a heartbeat.
  if (state.role === "leader" && !state.isHibernating) tickHeartbeat(state, count);
  revokeLease(state);
}
