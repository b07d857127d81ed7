/**
 * Snapshots: a peer that needs entries which are compacted is sent the state itself (Raft paper §7).
 *
 *   leader                                   peer
 *     │── snapshot-request, no data ──────────▶│  how much have you?
 *     │◀─────────────── snapshot-response(offset)
 *     │── snapshot-request(offset, data) ─────▶│  writes the chunk,
 *     │── snapshot-request(offset', data) ────▶│  if it is the next one
 *     │◀─────────── snapshot-response(offset') │
 *     │                 …                      │  all there: installs
 *     │◀───────────────────── append-response(match = snapshot.index)
 *
 * 1. Chunks are sent in order, within a window (snapshot-window.ts). The peer drops a chunk that is
 *    not the next one, and does not respond. After a silence, the leader asks again and continues
 *    at the peer's offset. So does a new leader with the same snapshot.
 * 2. While a peer is sent a snapshot, and until it has caught up behind it, the log keeps what follows (`compactLog`).
 * 3. A snapshot replaces nothing that the peer has committed, and no entry that it has acknowledged behind it.
 * 4. A witness holds no state: it is sent members and position, and no data. It is sent no further than what all
 *    voters with data hold, so that it never drops what others may need.
 */
import { assert } from "@kvs/env/internal";

import { isWitness } from "./configuration.ts";
import { type LogIndex, NOBODY, type NodeId } from "./ids.ts";
import { leadershipOf, type Progress, type SnapshotTransfer } from "./leadership.ts";
import { type SnapshotMetadata, type SnapshotRequest, type SnapshotResponse } from "./message.ts";
import { type IncomingSnapshot, type RaftState } from "./raft-state.ts";
import { trace } from "./raft-trace.ts";
import { sendAcknowledgement, sendAfterPersist, sendNow } from "./ready.ts";
import { SnapshotWindow } from "./snapshot-window.ts";

const NO_DATA = new Uint8Array(0);

/** A snapshot that was sent whole so often and is not installed is bad. Once or twice its last chunk may be lost. */
const WHOLE_MAX = 3;
/** The most chunks in one read. One read runs at a time, so that chunks are sent in order. */
const READ_CHUNKS_MAX = 8;
/** A silent peer is given up after this many times `snapshotRetryTicks`. */
const RETRIES_MAX = 4;

/** How far a copy of the data has come. */
export interface CopyProgress {
  readonly copiedBytes: number;
  /** Absent while the size is unknown, as while the leader still writes the snapshot. */
  readonly totalBytes?: number | undefined;
  /** The index of the snapshot, if the copy is one. */
  readonly index?: LogIndex;
}

/**
 * Returns the progress of the snapshot that a node receives or installs. Only that node and the
 * leader know it. The empty snapshot of a witness does not count.
 */
export function snapshotProgress(state: Readonly<RaftState>, id: NodeId): CopyProgress | undefined {
  if (id === state.self) {
    const { installing, incoming } = state;
    if (installing !== undefined) return progressOf(installing, installing.sizeBytes);
    // The rest of a snapshot never comes if a new leader has sent entries instead.
    const isAwaited = incoming !== undefined && isNeeded(state, incoming.snapshot);
    return isAwaited ? progressOf(incoming.snapshot, incoming.receivedBytes) : undefined;
  }
  const peer = state.leading?.peers.get(id);
  if (peer?.state !== "snapshot") return undefined;
  const { transfer } = peer;
  return transfer ? progressOf(transfer.snapshot, transfer.window.ackedBytes) : { copiedBytes: 0 };
}

function progressOf(
  { index, sizeBytes }: SnapshotMetadata,
  copiedBytes: number,
): CopyProgress | undefined {
  return sizeBytes === 0 ? undefined : { index, copiedBytes, totalBytes: sizeBytes };
}

/* The leader. */

/**
 * The peer needs entries that are gone: sends it a snapshot, or asks the driver to make one. Not while it is silent:
 * a snapshot is as large as the state, and holds the log.
 */
export function beginTransfer(state: RaftState, progress: Progress): void {
  if (isSilent(progress)) {
    waitForPeer(progress);
    return;
  }
  progress.becomeSnapshot();
  const snapshot = snapshotFor(state, progress.id);
  if (snapshot === undefined) {
    state.nextReady.isSnapshotWanted = true;
    return;
  }
  progress.transfer = {
    snapshot,
    window: new SnapshotWindow(state.settings),
    isAsking: true,
    wantedBytes: 0,
    wholeCount: 0,
    silentTicks: 0,
  };
  sendOffer(state, progress, snapshot);
}

/** A snapshot that ends where the log goes on, if there is one. */
function snapshotFor(state: RaftState, to: NodeId): SnapshotMetadata | undefined {
  const { log, membership } = state;
  if (isWitness(membership.current, to)) {
    const configuration = membership.at(log.baseIndex);
    const { baseIndex: index, baseTerm: term } = log;
    return { index, term, configuration, sizeBytes: 0, checksum: 0 };
  }
  return state.snapshot !== undefined && state.snapshot.index >= log.baseIndex
    ? state.snapshot
    : undefined;
}

function sendOffer(state: RaftState, progress: Progress, snapshot: SnapshotMetadata): void {
  sendNow(state, {
    ...envelope(state, progress.id),
    snapshot,
    offset: 0,
    data: NO_DATA,
    checksum: 0,
  });
}

/** The peer said how much it has: asks the driver for the next chunks. */
export function stepSnapshotResponse(state: RaftState, response: SnapshotResponse): void {
  const progress = leadershipOf(state).peers.get(response.from);
  if (progress === undefined) {
    state.drop("unknown-member");
    return;
  }
  progress.isActive = true;
  const { transfer } = progress;
  if (transfer === undefined || transfer.snapshot.index !== response.index) {
    state.drop("unexpected");
    return;
  }
  if (response.offset > transfer.snapshot.sizeBytes) {
    state.drop("beyond-log");
    return;
  }
  transfer.silentTicks = 0;
  const { window } = transfer;
  const { sentBytes } = window;
  if (response.offset > window.ackedBytes) window.acknowledge(response.offset);
  else if (!transfer.isAsking) return; // repeated, or overtaken by a later response
  else if (response.offset === 0 && transfer.wholeCount >= WHOLE_MAX) {
    // It had all of it and has nothing: it found the snapshot bad, and would again.
    onSnapshotLost(state, response.index);
    return;
  } else window.restartAt(response.offset);
  if (transfer.isAsking || window.sentBytes !== sentBytes) transfer.wantedBytes = 0;
  transfer.isAsking = false;
  wantChunks(state, progress.id, transfer);
}

/** Asks the driver to read the chunks that fit into the window, unless it is reading already. */
function wantChunks(state: RaftState, to: NodeId, transfer: SnapshotTransfer): void {
  const { snapshot, window } = transfer;
  if (transfer.isAsking || transfer.wantedBytes > 0) return;
  const offset = window.sentBytes;
  const freeBytes =
    Math.min(window.freeChunks, READ_CHUNKS_MAX) * state.settings.snapshotChunkBytes;
  const length = Math.min(freeBytes, snapshot.sizeBytes - offset);
  if (length === 0) return;
  transfer.wantedBytes = length;
  state.nextReady.wantedChunks.push({ to, snapshot, offset, length });
}

/** A chunk of the snapshot at `index`. */
export interface SnapshotChunk {
  readonly index: LogIndex;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** Sends what the driver has read, one chunk per message. Drops it if it is no longer wanted. */
export function sendChunk(state: RaftState, to: NodeId, chunk: SnapshotChunk): void {
  const progress = state.leading?.peers.get(to);
  const transfer = progress?.transfer;
  if (transfer === undefined || transfer.snapshot.index !== chunk.index) return;
  const { snapshot, window } = transfer;
  if (transfer.wantedBytes === 0 || window.sentBytes !== chunk.offset) return;
  assert(chunk.data.length > 0, "a chunk of a snapshot has bytes");
  assert(chunk.offset + chunk.data.length <= snapshot.sizeBytes, "a chunk ends with its snapshot");
  // A read from before a retry may be longer than the window is now.
  const bytes = chunk.data.subarray(0, transfer.wantedBytes);
  const { snapshotChunkBytes } = state.settings;
  for (let at = 0; at < bytes.length; at += snapshotChunkBytes) {
    const data = bytes.subarray(at, at + snapshotChunkBytes);
    const offset = chunk.offset + at;
    const checksum = state.checksum(data);
    sendNow(state, { ...envelope(state, to), snapshot, offset, data, checksum });
  }
  window.add(bytes.length, state.detector.nowTick);
  if (window.sentBytes === snapshot.sizeBytes) transfer.wholeCount++;
  transfer.wantedBytes = 0;
  wantChunks(state, to, transfer);
}

function envelope(state: RaftState, to: NodeId) {
  const { group, self: from, term } = state;
  return { type: "snapshot-request", group, from, to, term } as const;
}

/** Resizes the window, and asks a silent peer again where it stands. */
export function tickTransfer(state: RaftState, progress: Progress): void {
  const { transfer } = progress;
  if (transfer === undefined) {
    if (isSilent(progress)) waitForPeer(progress);
    else state.nextReady.isSnapshotWanted = true;
    return;
  }
  const { window } = transfer;
  window.tick(state.detector.nowTick);
  wantChunks(state, progress.id, transfer);
  transfer.silentTicks++;
  const { snapshotRetryTicks } = state.settings;
  const silentTicksMax = RETRIES_MAX * snapshotRetryTicks;
  const retryTicks = snapshotRetryTicks + Math.min(window.roundTripTicks, silentTicksMax);
  if (transfer.silentTicks % retryTicks !== 0) return;
  if (isSilent(progress) && transfer.silentTicks > silentTicksMax) {
    waitForPeer(progress); // it is gone; the log need not wait for it
    return;
  }
  transfer.isAsking = true;
  sendOffer(state, progress, transfer.snapshot);
}

function isSilent({ isActive, wasActive }: Progress): boolean {
  return !isActive && !wasActive;
}

/** Nothing is sent to it but heartbeats: with an answer to one it is probed again. */
function waitForPeer(progress: Progress): void {
  progress.becomeProbe();
  progress.isProbeSent = true;
}

/** A snapshot of this node's state, which the driver has taken and stored. */
export interface TakenSnapshot {
  readonly index: LogIndex;
  readonly sizeBytes: number;
  readonly checksum: number;
}

/** A new snapshot exists: peers that waited for one get it. */
export function onSnapshotTaken(state: RaftState, taken: TakenSnapshot): void {
  const { log, membership, appliedIndex } = state;
  const { index } = taken;
  assert(index <= appliedIndex && index > 0, "a snapshot shows a state that was reached");
  if (index < log.baseIndex) return; // the log does not go on where it ends
  state.snapshot = { ...taken, term: log.termAt(index), configuration: membership.at(index) };
  for (const progress of state.leading?.others ?? []) {
    if (progress.state === "snapshot" && progress.transfer === undefined) {
      beginTransfer(state, progress);
    }
  }
}

/** A snapshot is of no use any more, or gone: a peer that was receiving it gets another one. */
export function onSnapshotLost(state: RaftState, index: LogIndex): void {
  if (state.snapshot?.index === index) state.snapshot = undefined;
  for (const progress of state.leading?.others ?? []) {
    if (progress.transfer?.snapshot.index === index) beginTransfer(state, progress);
  }
}

/** Whether a peer is being sent a snapshot: another one must not take its place now. */
export function isSendingSnapshot({ leading }: Readonly<RaftState>): boolean {
  return leading?.others.some(({ transfer }) => transfer !== undefined) === true;
}

/**
 * Drops entries up to `index`, or up to where they may still be needed. Returns the new base.
 *
 * A witness has no state to send instead of entries. So where there is one, every node keeps an entry until all
 * voters with data hold it.
 */
export function compactLog(state: RaftState, index: LogIndex): LogIndex {
  const { log, membership, nextReady: next } = state;
  const { witnesses } = membership.current;
  const stable = witnesses.length > 0 ? state.stableIndex : index;
  const floor = Math.min(index, stable, state.appliedIndex, log.persistedIndex);
  const base = Math.min(floor, transferFloor(state));
  if (base > log.baseIndex && state.installing === undefined) {
    membership.compact(base);
    log.compact(base);
    const configuration = membership.at(base);
    const keepsSuffix = next.newBase?.keepsSuffix ?? true;
    next.newBase = { point: { index: base, term: log.baseTerm, configuration }, keepsSuffix };
  }
  return log.baseIndex;
}

/**
 * The newest index up to which the log may be compacted without cutting off a peer that is sent a snapshot, or
 * was and follows the log again: under load it might need one snapshot after the other, for ever.
 */
function transferFloor(state: RaftState): LogIndex {
  let floor = Number.POSITIVE_INFINITY;
  for (const { transfer, isRecovering, isActive, wasActive, matchIndex } of state.leading?.others ??
    []) {
    if (transfer !== undefined) floor = Math.min(floor, transfer.snapshot.index);
    else if (isRecovering && (isActive || wasActive)) floor = Math.min(floor, matchIndex);
  }
  return floor;
}

/* The peer. */

/** A follower takes in a chunk. While the driver installs a whole snapshot, no entry is applied or appended. */
export function stepSnapshotRequest(state: RaftState, request: SnapshotRequest): void {
  assert(state.role === "follower", "only a follower takes a snapshot");
  const { snapshot } = request;
  if (state.installing !== undefined) {
    state.drop("installing");
    return;
  }
  if (!isNeeded(state, snapshot)) {
    // The leader's view is old: it learns that this node is past the snapshot.
    state.incoming = undefined;
    sendAcknowledgement(state, request.from, state.log.soundTo(state.commitIndex));
    return;
  }
  const incoming = resume(state, snapshot);
  if (!take(state, incoming, request)) return;
  if (incoming.receivedBytes === snapshot.sizeBytes) {
    state.incoming = undefined;
    state.installing = snapshot;
    state.nextReady.install = snapshot;
    return;
  }
  respond(state, request, incoming.receivedBytes);
}

/** Whether the snapshot is ahead of what this node has, or holds what it lost. */
function isNeeded(state: Readonly<RaftState>, { index }: SnapshotMetadata): boolean {
  if (index > state.commitIndex) return true;
  const [damage] = state.log.damaged;
  return damage !== undefined && index >= damage.from && index > state.handedIndex;
}

/** The snapshot under way, if it is this one; else a new one replaces it. */
function resume(state: RaftState, snapshot: SnapshotMetadata): IncomingSnapshot {
  const { incoming } = state;
  if (incoming !== undefined && isSameSnapshot(incoming.snapshot, snapshot)) return incoming;
  state.incoming = { snapshot, receivedBytes: 0 };
  return state.incoming;
}

export function isSameSnapshot(left: SnapshotMetadata, right: SnapshotMetadata): boolean {
  return (
    left.index === right.index &&
    left.term === right.term &&
    left.sizeBytes === right.sizeBytes &&
    left.checksum === right.checksum
  );
}

/** Takes the next chunk. Returns whether an answer is due. */
function take(state: RaftState, incoming: IncomingSnapshot, request: SnapshotRequest): boolean {
  const { data, offset, snapshot } = request;
  if (data.length === 0) return true; // the leader only asks
  if (offset !== incoming.receivedBytes) {
    state.drop("chunk-gap");
    return false;
  }
  if (state.checksum(data) !== request.checksum) {
    state.drop("chunk-checksum");
    return false;
  }
  state.nextReady.receivedChunks.push({ snapshot, offset, data });
  incoming.receivedBytes += data.length;
  assert(incoming.receivedBytes <= snapshot.sizeBytes, "chunks fit into their snapshot");
  return true;
}

function respond(state: RaftState, request: SnapshotRequest, offset: number): void {
  sendAfterPersist(state, {
    type: "snapshot-response",
    group: state.group,
    from: state.self,
    to: request.from,
    term: state.term,
    index: request.snapshot.index,
    offset,
  });
}

/**
 * The driver installed the snapshot: the state is the snapshot's, and durable. The log goes on behind it,
 * or begins anew there. What this node acknowledged behind the snapshot it keeps: others count on it.
 */
export function onSnapshotInstalled(state: RaftState, isGood: boolean): void {
  const { installing, log, membership } = state;
  assert(installing !== undefined, "what is installed was complete");
  state.installing = undefined;
  if (!isGood) return; // the leader will ask again, and hear that nothing is here
  const { index, term, configuration } = installing;
  const keepsSuffix = log.matches(index, term) && index <= log.persistedIndex;
  if (keepsSuffix) {
    log.compact(index);
    membership.compact(index);
  } else {
    log.reset(index, term);
    membership.reset(index, configuration);
    for (const write of state.pendingWrites) write.lastIndex = Math.min(write.lastIndex, index);
  }
  state.nextReady.newBase = { point: { index, term, configuration }, keepsSuffix };
  state.commitIndex = Math.max(state.commitIndex, index);
  state.appliedIndex = Math.max(state.appliedIndex, index);
  state.handedIndex = Math.max(state.handedIndex, index);
  state.matchedIndex = Math.max(state.matchedIndex, index);
  trace(state, "ApplyConfChange");
  if (state.leader !== NOBODY) sendAcknowledgement(state, state.leader, index);
}
