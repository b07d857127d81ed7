/**
 * Heartbeats: the leader lives, and asks whether it still leads.
 *
 * They go out in numbered rounds. That a quorum answered round n means: when round n was sent, nobody else led. Reads
 * and leases rest on this (reads.ts), and so does the leader's check of its quorum (election.ts). Heartbeats also
 * carry the commit index, and find out what was lost on the way.
 *
 * Source: Ongaro & Ousterhout (2014), §5.2.
 */
import { assert } from "@kvs/env/internal";

import { commitTo, noteStable } from "./append.ts";
import { leadershipOf, type Progress } from "./leadership.ts";
import { type HeartbeatRequest, type HeartbeatResponse } from "./message.ts";
import { logDiffers } from "./raft-error.ts";
import { type RaftState } from "./raft-state.ts";
import { sendNow, sendWithTerm } from "./ready.ts";

/** Sends one round of heartbeats; its answers confirm what was asked before it. */
export function broadcastHeartbeat(state: RaftState): void {
  const leading = leadershipOf(state);
  leading.heartbeatElapsed = 0;
  sendRound(state, leading.others);
}

/**
 * Sends a round for reads. Learners are left out: their answers confirm nothing. A quorum is enough, so those who were
 * the first to answer in this tick are asked alone for the rest of it. If one of them fails, reads wait for the next round
 * to all: a tick later, or a heartbeat if the members change meanwhile.
 */
export function askVoters(state: RaftState): void {
  const leading = leadershipOf(state);
  const { learners, otherVoters, promptVoters } = leading;
  if (learners.length === 0 && promptVoters === undefined) broadcastHeartbeat(state);
  else sendRound(state, promptVoters ?? otherVoters);
  leading.fullRound ??= leading.round;
}

function sendRound(state: RaftState, peers: readonly Progress[]): void {
  const leading = leadershipOf(state);
  leading.round++;
  leading.own.ackedRound = leading.round;
  leading.own.promisedRound = leading.round;
  if (state.settings.lease !== undefined) {
    leading.roundTimes.push({ round: leading.round, sentMs: state.nowMs });
  }
  const { current: format } = state.formats;
  for (const progress of peers) {
    const commitIndex = Math.min(state.commitIndex, progress.matchIndex);
    sendNow(state, {
      type: "heartbeat-request",
      group: state.group,
      from: state.self,
      to: progress.id,
      term: state.term,
      round: leading.round,
      commitIndex,
      stableIndex: state.stableIndex,
      ...(format > 1 && { format }),
    });
    progress.sentCommit = Math.max(progress.sentCommit, commitIndex);
    progress.matchAtHeartbeat = progress.matchIndex;
  }
}

/** A follower hears that its leader lives, and how far it may apply. */
export function stepHeartbeatRequest(state: RaftState, request: HeartbeatRequest): void {
  assert(state.role === "follower", "only a follower has a leader");
  noteStable(state, request.stableIndex);
  if (state.installing === undefined) {
    // The leader names no index that this replica has not acknowledged.
    if (request.commitIndex > state.log.lastIndex) {
      throw logDiffers(
        request.commitIndex,
        "this replica is missing entries that it had acknowledged",
      );
    }
    commitTo(state, request.commitIndex);
  }
  state.leaderFormat = request.format ?? 1;
  const { lease, electionTicksMin } = state.settings;
  const { newest: newestFormat, current: format } = state.formats;
  sendWithTerm(state, {
    type: "heartbeat-response",
    group: state.group,
    from: state.self,
    to: request.from,
    term: state.term,
    round: request.round,
    patienceTicks: lease === undefined ? 0 : electionTicksMin,
    ...(newestFormat > 1 && { newestFormat, format }),
    ...(state.isWithdrawn && { newestFormat, format, isWithdrawn: true }),
    ...(state.roomBytes < Infinity && { newestFormat, format, roomBytes: state.roomBytes }),
  });
}

/** A follower still follows. */
export function stepHeartbeatResponse(state: RaftState, response: HeartbeatResponse): void {
  const leading = leadershipOf(state);
  const progress = leading.peers.get(response.from);
  if (progress === undefined) {
    state.drop("unknown-member");
    return;
  }
  if (response.round > leading.round) {
    state.drop("beyond-log");
    return;
  }
  progress.isActive = true;
  progress.newestFormat = response.newestFormat ?? 1;
  progress.format = response.format ?? 1;
  progress.isWithdrawn = response.isWithdrawn === true;
  progress.roomBytes = response.roomBytes ?? Infinity;
  progress.ackedRound = Math.max(progress.ackedRound, response.round);
  if (response.patienceTicks >= state.settings.electionTicksMin) {
    progress.promisedRound = Math.max(progress.promisedRound, response.round);
  }
  const isBehind = progress.state !== "snapshot" && progress.matchIndex < state.log.lastIndex;
  if (isBehind && progress.matchIndex === progress.matchAtHeartbeat) {
    // Nothing was acknowledged meanwhile: it may be lost, with nothing behind it to be rejected.
    progress.isProbeSent = false;
    progress.isAppendDue = true;
    leading.isBroadcastDue = true;
  }
}
