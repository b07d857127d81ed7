/**
 * Linearizable reads without an entry in the log: they see all that was committed before they were asked for.
 *
 * That this node leads is no reason to read its state. Another one may have been elected meanwhile, and have committed
 * writes that this one has not heard of:
 *
 *   n1   leads ──── cut off ─────────────── read x ──▶ the old value
 *   n2              elected ── writes x, acknowledged ┘
 *
 * Either the leader asks a quorum (`readIndex`, which followers can use, too), or it has a promise of a quorum that
 * nobody else is elected for a while (leases, off by default).
 *
 * Sources: Ongaro's dissertation, §6.4, §6.4.1.
 */
import { assert } from "@kvs/env/internal";

import { serveReader } from "./append.ts";
import { askVoters } from "./heartbeat.ts";
import { type LogIndex, NOBODY, type Term } from "./ids.ts";
import {
  ackedRoundOf,
  hasCommittedOwnTerm,
  leadershipOf,
  type PendingRead,
  promisedRoundOf,
} from "./leadership.ts";
import { type ReadRequest, type ReadResponse } from "./message.ts";
import { notLeader, tooManyReads } from "./raft-error.ts";
import { type RaftState } from "./raft-state.ts";
import { sendNow, sendWithTerm } from "./ready.ts";

/*
 * ReadIndex.
 *
 * 1. A leader knows what is committed only once an entry of its own term is: a new one may have entries that the leader
 *    before it had committed, and not know it. Reads wait for that.
 * 2. The read's index is the commit index at that time or later.
 * 3. A quorum answers a round of heartbeats that was sent after the read arrived. An answer to an earlier round says
 *    nothing: somebody may have been elected since. Rounds grow within a term and are pinned to it, so that no late
 *    answer confirms a later read (etcd issue 20418).
 * 4. The state applies up to the index, and answers.
 *
 * All reads of a turn share one context and one round. A follower asks its leader, with a context of
 * its own for each attempt, also across restarts.
 */

/**
 * Reads that wait for confirmation at a time, each of them a whole turn of some node. More are refused,
 * or, if they come from followers, dropped and time out there.
 */
const READS_MAX = 10_000;

/** Opens a read, or joins the one of this turn. Returns its context. */
export function openRead(state: RaftState): number {
  if (state.leader === NOBODY) throw notLeader(NOBODY);
  if (state.openReadContext === 0) {
    const waiting = state.leading?.pendingReads.length ?? state.forwardedReads.length;
    if (waiting >= READS_MAX) throw tooManyReads(waiting);
    // Begins anywhere: an answer to an earlier life of this node must not fit.
    if (state.lastReadContext === 0) state.lastReadContext = state.random.nextUint32() * 2 ** 20;
    state.lastReadContext++;
    state.openReadContext = state.lastReadContext;
  }
  return state.openReadContext;
}

/** Once per Ready: sends what confirms the reads of this turn. */
export function flushReads(state: RaftState): void {
  if (state.leading === undefined) {
    forwardReads(state);
    return;
  }
  const { leading } = state;
  if (state.openReadContext === 0 && leading.openRemoteReads.length === 0) return;
  if (!hasCommittedOwnTerm(state)) return;
  const round = leading.round + 1;
  const index = state.commitIndex;
  if (state.openReadContext !== 0) {
    leading.pendingReads.push({ from: state.self, context: state.openReadContext, index, round });
    state.openReadContext = 0;
  }
  for (const { from, context } of leading.openRemoteReads) {
    leading.pendingReads.push({ from, context, index, round });
  }
  leading.openRemoteReads.length = 0;
  askVoters(state);
  assert(leading.round >= round, "the round that confirms a read is sent");
  confirmReads(state); // a group of one needs no answer
}

function forwardReads(state: RaftState): void {
  const context = state.openReadContext;
  if (context === 0) return;
  assert(state.leader !== NOBODY, "reads without a leader were refused or aborted");
  state.openReadContext = 0;
  state.forwardedReads.push({ context, ticks: 0 });
  const { group, self: from, leader: to, term } = state;
  sendWithTerm(state, { type: "read-request", group, from, to, term, context });
}

/** A follower asks. The leader takes it together with its own reads. */
export function stepReadRequest(state: RaftState, request: ReadRequest): void {
  const leading = leadershipOf(state);
  if (leading.openRemoteReads.length + leading.pendingReads.length >= READS_MAX) {
    state.drop("unexpected");
    return;
  }
  leading.openRemoteReads.push({ from: request.from, context: request.context });
}

/** Leader: a round of heartbeats may have been answered by a quorum now. */
export function onHeartbeatsAnswered(state: RaftState): void {
  renewLease(state);
  confirmReads(state);
}

/** Releases the reads whose round a quorum has answered. */
function confirmReads(state: RaftState): void {
  const leading = leadershipOf(state);
  const { pendingReads } = leading;
  if (pendingReads.length === 0) return;
  const answered = leading.voters.committed(ackedRoundOf);
  let count = 0;
  while (count < pendingReads.length && pendingReads[count]!.round <= answered) {
    release(state, pendingReads[count]!);
    count++;
  }
  pendingReads.splice(0, count);
  const { fullRound = Infinity, otherVoters } = leading;
  if (answered < fullRound) return;
  leading.promptVoters ??= otherVoters.filter(({ ackedRound }) => ackedRound >= fullRound);
}

/** Leader, each tick: reads that still wait for the prompt voters are confirmed by whoever answers. */
export function tickPendingReads(state: RaftState): void {
  const leading = leadershipOf(state);
  const areFewAsked = leading.promptVoters !== undefined;
  leading.forgetPromptVoters();
  if (areFewAsked && leading.pendingReads.length > 0) askVoters(state);
}

function release(state: RaftState, read: PendingRead): void {
  if (read.from === state.self) {
    state.nextReady.reads.push({ context: read.context, index: read.index });
    return;
  }
  const { group, self: from, term } = state;
  const { from: to, context, index } = read;
  serveReader(state, to, index);
  sendNow(state, { type: "read-response", group, from, to, term, context, index });
}

/** The leader answers one of this follower's attempts. */
export function stepReadResponse(state: RaftState, response: ReadResponse): void {
  const position = state.forwardedReads.findIndex(({ context }) => context === response.context);
  if (position === -1 || response.from !== state.leader) {
    state.drop("unexpected");
    return;
  }
  const { context } = state.forwardedReads[position]!;
  state.forwardedReads.splice(position, 1);
  state.nextReady.reads.push({ context, index: response.index });
}

/** Gives up what the leader has not answered within an election timeout. */
export function tickForwardedReads(state: RaftState): void {
  const { forwardedReads } = state;
  for (const read of forwardedReads) read.ticks++;
  while (forwardedReads.length > 0) {
    const oldest = forwardedReads[0]!;
    if (oldest.ticks < state.exchangeTicks) return;
    forwardedReads.shift();
    state.nextReady.failedReads.push(oldest.context);
  }
}

/** The term or the leader changed: nobody answers these any more. */
export function abortReads(state: RaftState): void {
  const { failedReads } = state.nextReady;
  if (state.openReadContext !== 0) failedReads.push(state.openReadContext);
  state.openReadContext = 0;
  for (const { context } of state.forwardedReads) failedReads.push(context);
  state.forwardedReads.length = 0;
  for (const read of state.leading?.pendingReads ?? []) {
    if (read.from === state.self) failedReads.push(read.context);
  }
}

/*
 * Leases: reads that cost no message, and trust clocks.
 *
 * A follower that heard a heartbeat votes for nobody else for `electionTicksMin` ticks, and says so in its answer. Where
 * a quorum has promised, nobody can be elected for that long, less one tick of rounding and the drift between clocks:
 *
 *   leader      sends round n ═══════ lease ═══════╗
 *   followers      └─ hear it ═══ no other vote ═══╪════╗ the earliest election
 *
 * The lease begins when the round was sent, not when it was answered: followers count from when they heard it, which
 * is somewhere in between. A process can stand still at any place, even between the look at the lease and the read.
 * So the driver looks again after the read (`confirmsLeaseRead`), and after a stall only rounds sent since count.
 */

/**
 * Permission to read under the leader's lease, once the state machine has applied `index`. Check it
 * with `RaftCore.confirmsLeaseRead` after the read.
 */
export interface LeaseRead {
  readonly term: Term;
  readonly index: LogIndex;
}

/** Permission to read now, or `undefined`: use ReadIndex then. */
export function openLeaseRead(state: RaftState, nowMs: number): LeaseRead | undefined {
  if (!isLeaseHeld(state, nowMs) || !hasCommittedOwnTerm(state)) return undefined;
  return { term: state.term, index: state.commitIndex };
}

/** Whether the read that was just made was linearizable. */
export function confirmsLeaseRead(state: RaftState, read: LeaseRead, nowMs: number): boolean {
  return read.term === state.term && isLeaseHeld(state, nowMs);
}

function isLeaseHeld(state: RaftState, nowMs: number): boolean {
  const { lease, electionTicksMin } = state.settings;
  const { leading } = state;
  if (lease === undefined || leading === undefined) return false;
  const lengthMs = (electionTicksMin - 1) * lease.tickMs * (1 - lease.driftBound);
  return nowMs >= leading.leaseStartMs && nowMs < leading.leaseStartMs + lengthMs;
}

/** Leader: a round may have been answered by a quorum; renews the lease from when it was sent. */
function renewLease(state: RaftState): void {
  if (state.settings.lease === undefined) return;
  const leading = leadershipOf(state);
  const answered = leading.voters.committed(promisedRoundOf);
  const { roundTimes } = leading;
  let count = 0;
  while (count < roundTimes.length && roundTimes[count]!.round <= answered) {
    const { round, sentMs } = roundTimes[count]!;
    if (round > leading.leaseFloorRound) leading.leaseStartMs = sentMs;
    count++;
  }
  roundTimes.splice(0, count);
}

/** Takes the lease back until a round that is sent from now on is answered. */
export function revokeLease(state: RaftState): void {
  if (state.leading === undefined) return;
  state.leading.leaseStartMs = Number.NEGATIVE_INFINITY;
  const { leaseFloorRound, round } = state.leading;
  state.leading.leaseFloorRound = Math.max(leaseFloorRound, round);
}

/**
 * Gives up leases for the rest of the term: another node was told to campaign without waiting, and
 * the message may arrive at any time.
 */
export function forgoLease(state: RaftState): void {
  revokeLease(state);
  leadershipOf(state).leaseFloorRound = Number.POSITIVE_INFINITY;
}
