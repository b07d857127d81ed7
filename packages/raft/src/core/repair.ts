/**
 * Entries from another node than the leader, for two needs:
 *
 * - Payloads that this node lost. It knows index and term of each, so that any node's copy
 *   serves: two entries with the same index and term are the same entry (Raft paper §5.3, log matching).
 * - Entries that only a witness has. It never campaigns, and refuses its vote to a shorter log; so a
 *   refused candidate takes over the witness's longer log and campaigns again. That log is better by
 *   Raft paper §5.4.1, hence holds every entry that this node helped to commit. The fetched entries count
 *   for no leader's quorum until that leader has compared them itself.
 */
import { truncateLog } from "./append.ts";
import { isVoter, isWitness, membersOf, onConfigurationAppended } from "./configuration.ts";
import { becomeFollower, fetchFromWitness, isBetterLog, sendFetch } from "./election.ts";
import { type EntryBatch, lastIndexOf, sliceBatch } from "./entry.ts";
import { type LogIndex, NOBODY, type NodeId } from "./ids.ts";
import { type FetchRequest, type FetchResponse } from "./message.ts";
import { type RaftState } from "./raft-state.ts";
import { sendWithTerm } from "./ready.ts";
import { beginTransfer } from "./snapshot.ts";

/**
 * Each tick: asks again, at the rate of heartbeats, for what has not come: it was lost, or had to be loaded
 * first. Lost payloads are asked of the leader, or else of each voter in turn.
 */
export function tickFetch(state: RaftState): void {
  const [damage] = state.log.damaged;
  if (damage === undefined && state.fetchFrom === NOBODY) return;
  state.fetchTicks++;
  if (state.fetchTicks % state.settings.heartbeatTicks !== 0) return;
  if (damage === undefined) {
    if (mayFollowWitness(state, state.fetchFrom)) fetchFromWitness(state, state.fetchFrom);
    else state.fetchFrom = NOBODY;
    return;
  }
  const to = state.leader === NOBODY ? nextPeer(state) : state.leader;
  if (to !== NOBODY && to !== state.self) sendFetch(state, to, damage.from - 1);
}

function nextPeer(state: RaftState): NodeId {
  const { current } = state.membership;
  const peers = membersOf(current).filter((id) => id !== state.self && isVoter(current, id));
  if (peers.length === 0) return NOBODY;
  return peers[state.fetchTicks % peers.length]!;
}

/** Answers with entries, or with where the logs may still agree. */
export function stepFetchRequest(state: RaftState, request: FetchRequest): void {
  const { log } = state;
  const { prevIndex, prevTerm } = request;
  let entries: readonly EntryBatch[] = [];
  let hintIndex: LogIndex = 0;
  if (log.matches(prevIndex, prevTerm)) {
    if (prevIndex < log.lastIndex) {
      const read = log.read(prevIndex + 1, log.persistedIndex, state.settings.messageMaxBytes);
      if (read === undefined) {
        state.fetchWaiting = request; // of several the last one; the others ask again
        return;
      }
      entries = read;
    }
  } else if (prevIndex < log.baseIndex) {
    helpBySnapshot(state, request.from);
  } else {
    hintIndex = log.lastIndexAtOrBelow(Math.min(prevIndex, log.lastIndex), prevTerm);
  }
  const { group, self: from, term } = state;
  const { lastIndex, lastTerm } = log;
  const reply = { type: "fetch-response", group, from, to: request.from, term } as const;
  sendWithTerm(state, { ...reply, prevIndex, prevTerm, entries, lastIndex, lastTerm, hintIndex });
}

/** What was lost is compacted here: only a snapshot brings it back, and only a leader sends it. */
function helpBySnapshot(state: RaftState, to: NodeId): void {
  const progress = state.leading?.peers.get(to);
  if (progress === undefined || progress.state === "snapshot") return;
  beginTransfer(state, progress);
}

/** The store has loaded what it was asked for: peers that wait for it are answered, or sent it. */
export function onEntriesLoaded(state: RaftState): void {
  const request = state.fetchWaiting;
  state.fetchWaiting = undefined;
  if (request !== undefined) stepFetchRequest(state, request);
  const { leading } = state;
  if (leading === undefined) return;
  for (const progress of leading.others) progress.isLoading = false;
  leading.isBroadcastDue = true;
}

export function stepFetchResponse(state: RaftState, response: FetchResponse): void {
  if (state.log.damaged.length > 0) {
    repair(state, response);
    return;
  }
  if (!mayFollowWitness(state, response.from)) {
    state.drop("unexpected");
    return;
  }
  followWitness(state, response);
}

/** Hands the lost payloads out to be written; they count as repaired once they are durable. */
function repair(state: RaftState, response: FetchResponse): void {
  const { log } = state;
  for (const batch of response.entries) {
    for (const { from, to } of log.damaged) {
      const first = Math.max(from, batch.firstIndex);
      const last = Math.min(to, lastIndexOf(batch));
      if (first > last) continue;
      if (log.firstDifference(sliceBatch(batch, first, last + 1)) !== undefined) {
        state.drop("unexpected"); // another entry than the one that was lost
        return;
      }
      state.nextReady.repairs.push(sliceBatch(batch, first, last + 1));
    }
  }
}

/** Whether fetched entries may extend the log: nobody leads, and the witness was asked. */
function mayFollowWitness(state: RaftState, from: NodeId): boolean {
  return (
    state.role !== "leader" &&
    state.leader === NOBODY &&
    state.fetchFrom === from &&
    state.installing === undefined &&
    isWitness(state.membership.current, from)
  );
}

function followWitness(state: RaftState, response: FetchResponse): void {
  const { log } = state;
  const { prevIndex, prevTerm, lastIndex } = response;
  if (!isBetterLog(response, log)) {
    state.fetchFrom = NOBODY;
    state.drop("unexpected");
    return;
  }
  if (response.entries.length === 0) {
    const isStep = response.hintIndex < prevIndex && response.hintIndex >= log.baseIndex;
    if (isStep) sendFetch(state, response.from, response.hintIndex);
    return;
  }
  if (!log.matches(prevIndex, prevTerm)) {
    state.drop("unexpected"); // the log changed since it asked
    return;
  }
  if (!prepareFor(state, response)) {
    state.fetchFrom = NOBODY;
    state.drop("unexpected");
    return;
  }
  const before = log.lastIndex;
  for (const batch of response.entries) extend(state, batch);
  const last = lastIndexOf(response.entries.at(-1)!);
  if (last === lastIndex) state.fetchFrom = NOBODY; // this node has all of it
  else if (log.lastIndex !== before) sendFetch(state, response.from, last);
}

/**
 * Enters the term in which the fetched entries may be taken. Returns false if they contradict a committed one.
 *
 * A witness's log can be better than this node's, and still be a deposed leader's:
 *
 *   leader of term 3   1 1 3    has committed all of it, with other voters
 *   this node          1 1      was cut off while it caught up, and has acknowledged index 2
 *   witness            1 2
 *
 * That leader never compares index 2 again, and its next heartbeat commits whatever stands there. So a node that cuts
 * its log leaves the term, unless the witness's log is that of the term's leader.
 */
function prepareFor(state: RaftState, response: FetchResponse): boolean {
  const { log } = state;
  const differences = response.entries.map((batch) => log.firstDifference(batch));
  const from = differences.find((index) => index !== undefined) ?? Infinity;
  if (from <= state.commitIndex) return false;
  const mayCutAcknowledged = from <= log.lastIndex && response.lastTerm < state.term;
  // The entries may also be of a term that this node has not heard of (Raft paper §5.1).
  const term = Math.max(response.term, mayCutAcknowledged ? state.term + 1 : state.term);
  if (term > state.term) becomeFollower(state, term, NOBODY);
  return true;
}

function extend(state: RaftState, batch: EntryBatch): void {
  const { log } = state;
  const from = log.firstDifference(batch);
  if (from === undefined) return;
  if (from <= log.lastIndex) truncateLog(state, from);
  const added = sliceBatch(batch, from, lastIndexOf(batch) + 1);
  log.append(added);
  if (added.kind === "configuration") onConfigurationAppended(state, added);
}
