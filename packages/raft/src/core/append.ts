/**
 * Replication: how an entry gets from a leader's log into all others, and when it is committed.
 *
 *   leader                                   follower
 *     │ appendOwn                                │
 *     │── append-request(prev, entries) ────────▶│ matches at prev: keeps what is equal, appends the rest
 *     │── append-request(…) ────────────────────▶│   (several at a time, within a window)
 *     │◀──────── append-response(match), durable │
 *     │ a quorum has it: commits, applies        │
 *     │── the next message, with commit index ──▶│ commits, applies
 *
 * 1. Two logs that have the same term at one index are equal up to it.
 * 2. A leader only appends. A follower cuts off what differs from the leader's log, never what is committed.
 * 3. A node counts towards a quorum only for entries that it has synced, and so does the leader.
 *    Followers alone can commit an entry.
 *
 * Sources: Ongaro & Ousterhout (2014), §5.3, §5.4.2; pipelining: Ongaro's dissertation §10.2.
 */
import { assert } from "@kvs/env/internal";

import {
  type Configuration,
  encodeConfiguration,
  onConfigurationAppended,
  onConfigurationTruncated,
} from "./configuration.ts";
import {
  bytesOf,
  countOf,
  type EntryBatch,
  type EntryKind,
  lastIndexOf,
  packPayloads,
  type Payloads,
  sliceBatch,
  weightOf,
} from "./entry.ts";
import { type LogIndex, type NodeId } from "./ids.ts";
import { LEARNER_RATION, leadershipOf, matchOf, type Progress } from "./leadership.ts";
import { UNKNOWN_TERM } from "./log.ts";
import { type AppendRequest, type AppendResponse } from "./message.ts";
import { logDiffers } from "./raft-error.ts";
import { type RaftState } from "./raft-state.ts";
import { trace } from "./raft-trace.ts";
import { sendAcknowledgement, sendNow, sendWithTerm } from "./ready.ts";
import { beginTransfer } from "./snapshot.ts";

/** A longer message is sent in pieces, and never as a probe. By default only a single long entry makes one. */
export const LONG_MESSAGE_BYTES: number = 2 << 20;

const NO_BYTES = new Uint8Array(0);

const ONE_EMPTY = new Uint32Array(2);

/** Appends entries of the leader's own term, to be sent with the next Ready (Raft paper §5.3). */
export function appendOwn(state: RaftState, kind: EntryKind, payloads: Payloads): EntryBatch {
  const leading = leadershipOf(state);
  const firstIndex: LogIndex = state.log.lastIndex + 1;
  const { data, offsets } = payloads;
  const batch: EntryBatch = { kind, term: state.term, firstIndex, data, offsets };
  state.log.append(batch);
  leading.uncommitted.add(state.log.lastIndex, bytesOf(batch));
  for (const voter of leading.otherVoters) voter.roomBytes -= bytesOf(batch);
  leading.own.nextIndex = state.log.lastIndex + 1;
  leading.isBroadcastDue = true;
  if (state.observer !== undefined && kind !== "configuration") {
    for (let at = 0; at < countOf(batch); at++) trace(state, "Replicate");
  }
  return batch;
}

/** Appends a configuration, which is in force at once (Raft paper §6). Returns the index of its entry. */
export function appendConfiguration(state: RaftState, configuration: Configuration): LogIndex {
  const payloads = packPayloads([encodeConfiguration(configuration)]);
  const batch = appendOwn(state, "configuration", payloads);
  onConfigurationAppended(state, batch);
  return batch.firstIndex;
}

/**
 * Appends the entry that will commit all before it. The first leader of a group writes the founders
 * into the log: nodes that join later learn from it who the members are.
 */
export function appendTermStart(state: RaftState): void {
  const { current, currentIndex } = state.membership;
  if (currentIndex === 0) appendConfiguration(state, current);
  else appendOwn(state, "empty", { data: NO_BYTES, offsets: ONE_EMPTY });
}

/* The leader sends, once per Ready: entries that were gathered in a turn leave together. */

/** Sends to every peer what it lacks and has room for. */
export function broadcastAppends(state: RaftState): void {
  const leading = leadershipOf(state);
  leading.isBroadcastDue = false;
  for (const progress of leading.otherVoters) sendAppends(state, progress);
  serveLearners(state);
}

/** Serves learners in turn while the tick's ration lasts. The others get more entries at once, some ticks later. */
function serveLearners(state: RaftState): void {
  const leading = leadershipOf(state);
  const { learners } = leading;
  const { messages } = state.nextReady;
  for (let left = learners.length; left > 0 && leading.learnerRation > 0; left--) {
    const sentCount = messages.length;
    sendAppends(state, learners[leading.learnerTurn++ % learners.length]!);
    if (messages.length > sentCount) leading.learnerRation--;
  }
}

/** A new tick: learners that had to wait are served. */
export function renewLearnerRation(state: RaftState): void {
  const leading = leadershipOf(state);
  if (leading.learnerRation === 0) leading.isBroadcastDue = true;
  leading.learnerRation = LEARNER_RATION;
}

/** A read on a peer waits for the entries up to `index`: it does not wait for a ration, too. */
export function serveReader(state: RaftState, peer: NodeId, index: LogIndex): void {
  const leading = leadershipOf(state);
  if (leading.learnerRation > 0) return;
  const progress = leading.peers.get(peer);
  if (progress !== undefined && progress.sentCommit < index) sendAppends(state, progress);
}

/** Fills the window of one peer. */
function sendAppends(state: RaftState, progress: Progress): void {
  while (canSend(progress)) {
    const isNews = progress.nextIndex <= state.log.lastIndex;
    const isCommitNews = !isNews && isCommitNewsDue(state, progress);
    if (!isNews && !isCommitNews && !progress.isAppendDue && progress.state !== "probe") return;
    if (!sendAppend(state, progress)) return;
  }
  // A full window lets an empty append through, which tells a peer that lost what is in it.
  if (progress.state === "replicate" && progress.inflight.isFull && progress.isAppendDue) {
    progress.isAppendDue = false;
    if (state.log.termAt(progress.nextIndex - 1) === UNKNOWN_TERM) beginTransfer(state, progress);
    else push(state, progress, []);
  }
}

/**
 * Whether a peer gets a message for nothing but the commit index. Under load these would be half of all messages, and the
 * next entries carry the same news a moment later. So with `followerLagEntries` a peer gets one in each tick, and any that
 * a read or a change of members waits for.
 */
function isCommitNewsDue(state: RaftState, progress: Progress): boolean {
  if (progress.state !== "replicate" || progress.sentCommit >= state.commitIndex) return false;
  const leading = leadershipOf(state);
  const awaited = Math.max(leading.awaitedCommit, state.membership.currentIndex);
  const mayWait = (state.settings.followerLagEntries ?? 0) > 0 && progress.sentCommit >= awaited;
  if (mayWait && progress.newsTick === state.ticks) {
    leading.heldNewsTick ??= state.ticks;
    return false;
  }
  progress.newsTick = state.ticks;
  return true;
}

/** Once per Ready, before reads are confirmed: news that was held back leaves after a tick, or for a follower's read. */
export function releaseCommitNews(state: RaftState): void {
  const leading = leadershipOf(state);
  const isAwaited = leading.openRemoteReads.length > 0;
  if (isAwaited) leading.awaitedCommit = state.commitIndex;
  if (leading.heldNewsTick === undefined) return;
  if (leading.heldNewsTick === state.ticks && !isAwaited) return;
  leading.heldNewsTick = undefined;
  leading.isBroadcastDue = true;
}

function canSend(progress: Progress): boolean {
  if (progress.state === "probe") return !progress.isProbeSent && !progress.isLoading;
  return progress.state === "replicate" && !progress.inflight.isFull && !progress.isLoading;
}

/** Sends one message. Returns whether another one may follow. */
function sendAppend(state: RaftState, progress: Progress): boolean {
  const { log, settings } = state;
  if (log.termAt(progress.nextIndex - 1) === UNKNOWN_TERM) {
    beginTransfer(state, progress);
    return false;
  }
  let entries: readonly EntryBatch[] | undefined = [];
  if (progress.nextIndex <= log.lastIndex) {
    entries = log.read(progress.nextIndex, log.lastIndex, settings.messageMaxBytes);
  }
  if (entries === undefined) {
    progress.isLoading = true;
    return false;
  }
  progress.isAppendDue = false;
  const bytes = weightOf(entries);
  if (progress.state === "probe") {
    // A probe is repeated with each heartbeat until it is durable at the peer: long entries follow an empty one.
    push(state, progress, bytes > LONG_MESSAGE_BYTES ? [] : entries);
    progress.isProbeSent = true;
    return false;
  }
  push(state, progress, entries);
  const last = entries.at(-1);
  if (last === undefined) return false;
  progress.inflight.add(lastIndexOf(last), bytes);
  progress.nextIndex = lastIndexOf(last) + 1;
  return true;
}

function push(state: RaftState, progress: Progress, entries: readonly EntryBatch[]): void {
  const prevIndex = progress.nextIndex - 1;
  sendNow(state, {
    type: "append-request",
    group: state.group,
    from: state.self,
    to: progress.id,
    term: state.term,
    prevIndex,
    prevTerm: state.log.termAt(prevIndex),
    entries,
    commitIndex: state.commitIndex,
    stableIndex: state.stableIndex,
  });
  if (progress.state === "replicate") progress.sentCommit = state.commitIndex;
}

/*
 * A follower takes entries in.
 *
 * Messages overtake each other. To cut the log behind the entries of a message, because the leader's log seems to end
 * there, would take back what was acknowledged:
 *
 *   sent first    after 2: 3           arrives last
 *   sent next     after 2: 3 4 5       is here, durable and acknowledged: 4 and 5 may be committed
 *
 * So what matches stays, however short the message is. Only a difference cuts the log.
 */

/** A message of the leader. The term was compared already. */
export function stepAppendRequest(state: RaftState, request: AppendRequest): void {
  assert(state.role === "follower", "only a follower takes entries");
  if (state.installing !== undefined) {
    state.drop("installing");
    return;
  }
  noteStable(state, request.stableIndex);
  if (request.prevIndex < state.commitIndex) {
    appendBehindCommit(state, request);
    return;
  }
  if (!state.log.matches(request.prevIndex, request.prevTerm)) {
    reject(state, request);
    return;
  }
  accept(state, request);
}

/** The request begins before entries that are committed, and equal by leader completeness. */
function appendBehindCommit(state: RaftState, request: AppendRequest): void {
  const isNewHere = lastOf(request) > state.commitIndex;
  if (isNewHere) {
    accept(state, request);
    return;
  }
  for (const batch of request.entries) checkCommitted(state, state.log.firstDifference(batch));
  acknowledge(state, request.from, state.commitIndex);
}

function accept(state: RaftState, request: AppendRequest): void {
  for (const batch of request.entries) appendDifference(state, batch);
  const lastMatched = lastOf(request);
  commitTo(state, Math.min(request.commitIndex, lastMatched));
  acknowledge(state, request.from, lastMatched);
}

/** Skips what matches, cuts what differs, and appends the rest. */
function appendDifference(state: RaftState, batch: EntryBatch): void {
  const { log } = state;
  const from = log.firstDifference(batch);
  if (from === undefined) return;
  checkCommitted(state, from);
  if (from <= log.lastIndex) truncateLog(state, from);
  const added = sliceBatch(batch, from, lastIndexOf(batch) + 1);
  log.append(added);
  if (added.kind === "configuration") onConfigurationAppended(state, added);
}

/**
 * Cuts off the entries from `index` on, with all that was believed because of them: what is durable,
 * what matches, and the configurations among them.
 */
export function truncateLog(state: RaftState, index: LogIndex): void {
  assert(index > state.commitIndex, "a committed entry is never cut off");
  assert(state.role !== "leader", "a leader only appends");
  state.log.truncate(index);
  for (const write of state.pendingWrites) write.lastIndex = Math.min(write.lastIndex, index - 1);
  state.matchedIndex = Math.min(state.matchedIndex, index - 1);
  onConfigurationTruncated(state, index);
}

/** A leader that holds another committed entry was elected by nodes that had forgotten this one. */
function checkCommitted(state: RaftState, difference: LogIndex | undefined): void {
  if (difference === undefined || difference > Math.min(state.commitIndex, state.log.lastIndex))
    return;
  throw logDiffers(difference, "this replica and the leader have different committed entries");
}

/** Notes how far the log is the leader's, and says so as far as it is durable and sound. */
function acknowledge(state: RaftState, leader: number, matched: LogIndex): void {
  assert(matched <= state.log.lastIndex, "only entries of the log are acknowledged");
  if (matched > state.matchedIndex) state.matchedIndex = matched;
  sendAcknowledgement(state, leader, state.log.soundTo(matched));
}

/** All voters with data hold the entries up to here, says the leader. */
export function noteStable(state: RaftState, stableIndex: LogIndex): void {
  if (stableIndex > state.stableIndex) state.stableIndex = stableIndex;
}

/** The last entry of a request, or the one that it follows. */
function lastOf(request: AppendRequest): LogIndex {
  const last = request.entries.at(-1);
  return last === undefined ? request.prevIndex : lastIndexOf(last);
}

/*
 * Rejections: where do two logs part?
 *
 * To try one entry earlier after each rejection costs a round trip for each entry that differs, and after a long
 * partition there are thousands. Both sides know more: terms only grow along a log.
 *
 *   index       1 2 3 4 5 6 7 8 9
 *   leader      1 3 3 3 5 5 5 5 5      sends what follows 9, which has term 5
 *   follower    1 1 1 1 2 2            has no 9. Its last entry of a term up to 5 is 6, of term 2: the hint
 *   leader                             up to 6 only its entry 1 has a term up to 2. It sends what follows 1
 *
 * The other way round, the follower skips the terms that this leader has never heard of:
 *
 *   leader      1 2 2 2 2              sends what follows 5, which has term 2
 *   follower    1 3 3 3 3 3            nothing of term 3 can be in that log up to 5: the hint is 1
 *
 * So each round trip skips a whole term.
 */

/** Says where to look next: the last entry with a term not above the one that did not match. */
function reject(state: RaftState, request: AppendRequest): void {
  const { log } = state;
  const start = Math.min(request.prevIndex, log.lastIndex);
  const hintIndex = log.lastIndexAtOrBelow(start, request.prevTerm);
  sendWithTerm(state, {
    type: "append-response",
    group: state.group,
    from: state.self,
    to: request.from,
    term: state.term,
    accepted: false,
    matchIndex: 0,
    rejectedIndex: request.prevIndex,
    hintIndex,
    hintTerm: log.termAt(hintIndex),
  });
}

function onRejected(state: RaftState, progress: Progress, response: AppendResponse): void {
  const { hintIndex, hintTerm } = response;
  // The follower's hint has a term of its own there; this log's last entry not above it is next.
  const next = state.log.lastIndexAtOrBelow(hintIndex, hintTerm);
  if (progress.reject(response.rejectedIndex, Math.min(next, hintIndex))) {
    progress.isAppendDue = true;
    leadershipOf(state).isBroadcastDue = true;
  }
}

/** A follower says how far its log is this leader's. Late and repeated answers change nothing. */
export function stepAppendResponse(state: RaftState, response: AppendResponse): void {
  const leading = leadershipOf(state);
  const progress = leading.peers.get(response.from);
  if (progress === undefined) {
    state.drop("unknown-member");
    return;
  }
  const claimed = response.accepted ? response.matchIndex : response.rejectedIndex;
  if (claimed > state.log.lastIndex) {
    state.drop("beyond-log");
    return;
  }
  progress.isActive = true;
  if (response.accepted) onAccepted(state, progress, response);
  else onRejected(state, progress, response);
}

function onAccepted(state: RaftState, progress: Progress, response: AppendResponse): void {
  const leading = leadershipOf(state);
  const { matchIndex } = response;
  const isNews = progress.acknowledge(matchIndex);
  if (progress.state === "replicate") {
    progress.inflight.acknowledge(matchIndex);
  } else if (progress.state === "probe") {
    if (isNews || matchIndex === progress.matchIndex) progress.becomeReplicate();
  } else if (isInstalled(progress)) {
    progress.becomeReplicate();
    progress.isRecovering = true;
  }
  // All that there is was sent to it: it keeps up.
  if (progress.nextIndex > state.log.lastIndex) progress.isRecovering = false;
  // The window has room again, or the peer does not know what is committed.
  const isBehind =
    progress.nextIndex <= state.log.lastIndex || progress.sentCommit < state.commitIndex;
  if (isBehind) leading.isBroadcastDue = true;
  if (!isNews) return;
  maybeCommit(state);
  if (leading.hasWitnesses) updateStableIndex(state);
}

/** Whether the peer has come to hold what the snapshot under way was for. */
function isInstalled({ transfer, matchIndex }: Progress): boolean {
  return transfer !== undefined && matchIndex >= transfer.snapshot.index;
}

/*
 * When an entry is committed.
 *
 * That a majority holds an entry is not enough if it is of an earlier term (figure 8 of the paper):
 *
 *   n1  1 2 4     leads in term 4, and has just sent the entry of term 2 to n3
 *   n2  1 2
 *   n3  1 2       three of five hold it
 *   n4  1
 *   n5  1 3       its last term is later: n2, n3 and n4 would still elect it, and it would replace that entry
 *
 * So a leader counts only entries of its own term. Once 4 is on a majority, n5 cannot be elected any more, and all
 * that comes before 4 is committed with it.
 */

/** Leader: commits what a quorum has come to hold. */
export function maybeCommit(state: RaftState): void {
  const leading = leadershipOf(state);
  const index = leading.voters.committed(matchOf);
  if (index <= state.commitIndex || index > state.log.lastIndex) return;
  if (state.log.termAt(index) !== state.term) return;
  commitTo(state, index);
  leading.uncommitted.release(index);
  leading.isBroadcastDue = true;
  leading.isCommitNews = true;
}

/** Notes that the entries up to `index` are committed; earlier news changes nothing. */
export function commitTo(state: RaftState, index: LogIndex): void {
  if (index <= state.commitIndex) return;
  assert(index <= state.log.lastIndex, "only entries of the log are committed");
  const isChange =
    state.membership.currentIndex > state.commitIndex && state.membership.currentIndex <= index;
  state.commitIndex = index;
  trace(state, "Commit");
  if (isChange) trace(state, "ApplyConfChange");
}

/** Leader: the last entry that every voter with data holds durably. */
export function updateStableIndex(state: RaftState): void {
  const { dataVoters } = leadershipOf(state);
  let stable = state.commitIndex;
  for (const progress of dataVoters) stable = Math.min(stable, matchOf(progress));
  if (stable > state.stableIndex) state.stableIndex = stable;
}
