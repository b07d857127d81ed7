/**
 * What the core asks of its driver.
 *
 * The driver's duties, for each Ready in order:
 *
 * 1. Send `messages`. They promise nothing about this node's disk; a leader's entries are among
 *    them, so that its disk works in parallel with the network.
 * 2. If `number` is not 0: write, in this order, `hardState`; make `newBase` the base of the log; cut
 *    the log at `cutFrom` (if not 0); append `entries`; overwrite the payloads of `repairs`; write `receivedChunks` at their offsets
 *    of the snapshot being received. One sync may serve several Readys; Readys become durable in order.
 * 3. Once that is durable, and every earlier Ready is: send `afterPersist`, and call
 *    `core.persisted(number)`. A failed sync is never repeated and never reported: stop the node.
 * 4. If there is an `install`: verify the snapshot's checksum; make its state, applied index and members
 *    durable; then call `core.snapshotInstalled(true)`, or `(false)` if the snapshot is bad.
 * 5. Give `apply` to the state machine, in order, and call `core.applied(index)`. The applied index
 *    is part of the state, so that no entry is applied twice. A witness has nothing to apply.
 * 6. Answer `reads` once the state has applied their index; reject `failedReads`, to be repeated.
 * 7. For each of `wantedChunks`, read the chunk and call `core.sendSnapshotChunk`. If
 *    `isSnapshotWanted`, make a snapshot of the state, unless that is under way, and call
 *    `core.snapshotTaken`.
 *
 * And outside of any Ready:
 *
 * 8. Call `tick` at the rate of its clock, never ahead of it. After a stall of the event loop, read
 *    the sockets first and call `stalled()` instead of making up for lost ticks.
 * 9. Watch its peers' processes, and call `peerLost(node)` in every group when a connection breaks or
 *    a peer falls silent: hibernating groups rely on it.
 * 10. Call `compact` only up to an index whose effect is durable in the state machine. What it
 *    drops comes as the `newBase` of the next Ready.
 */
import { type EntryBatch } from "./entry.ts";
import { type LogIndex, type NodeId } from "./ids.ts";
import type { HardState, LogPoint } from "./log.ts";
import type { AppendResponse, Message, SnapshotMetadata } from "./message.ts";
import type { RaftState } from "./raft-state.ts";
import { traceSend } from "./raft-trace.ts";

/** A received snapshot chunk, which the driver must store durably at its offset. */
export interface ReceivedChunk {
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** A part of a snapshot that the driver must read. The core may send it as several messages. */
export interface WantedChunk {
  readonly to: NodeId;
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly length: number;
}

/**
 * A new start of the log. Entries up to `point` are dropped. Later entries are dropped too, unless
 * `keepsSuffix` is true.
 */
export interface NewBase {
  readonly point: LogPoint;
  readonly keepsSuffix: boolean;
}

/**
 * A confirmed read request. The reads whose request id is `context` may be served once the state
 * machine has applied `index`.
 */
export interface ConfirmedRead {
  readonly context: number;
  readonly index: LogIndex;
}

/**
 * The work that a `RaftCore` asks its driver to do. Handle each `Ready` in order:
 *
 * - Send `messages`.
 * - If `number` is not 0, write `hardState`, `newBase`, `cutFrom`, `entries`, `repairs` and
 *   `receivedChunks`, in this order.
 * - Once these and all earlier writes are durable, send `afterPersist` and call
 *   `core.persisted(number)`. If a sync fails, stop the node.
 * - Handle `install`, `apply`, `reads`, `failedReads`, `wantedChunks` and `isSnapshotWanted`.
 */
export interface Ready {
  /**
   * The number to pass to `core.persisted`. It is 0 if there is nothing to persist and
   * `afterPersist` is empty. Otherwise, it is greater than that of any earlier `Ready`.
   */
  readonly number: number;
  /** The messages to send immediately, without waiting for the disk. */
  readonly messages: readonly Message[];
  /** The messages to send once the writes of this and all earlier Readys are durable. */
  readonly afterPersist: readonly Message[];
  /** The hard state to write, or `undefined` if it has not changed. */
  readonly hardState: HardState | undefined;
  /** The new start of the log, or `undefined` if it has not changed. */
  readonly newBase: NewBase | undefined;
  /** The index from which to truncate the log before appending, or 0 to truncate nothing. */
  readonly cutFrom: LogIndex;
  /** The entries to append to the log. */
  readonly entries: readonly EntryBatch[];
  /** The entries whose stored payloads must be overwritten. */
  readonly repairs: readonly EntryBatch[];
  /** The chunks to write to the snapshot that is being received. */
  readonly receivedChunks: readonly ReceivedChunk[];
  /**
   * The snapshot to install. Verify its checksum, make its state, applied index and members
   * durable, and then call `core.snapshotInstalled`.
   */
  readonly install: SnapshotMetadata | undefined;
  /** The committed entries to apply to the state machine, in order. Then call `core.applied`. */
  readonly apply: readonly EntryBatch[];
  /** The reads to serve once the state machine has applied their index. */
  readonly reads: readonly ConfirmedRead[];
  /** The request ids (contexts) of the reads to reject. Their callers may retry. */
  readonly failedReads: readonly number[];
  /** The snapshot chunks to read and pass to `core.sendSnapshotChunk`. */
  readonly wantedChunks: readonly WantedChunk[];
  /**
   * Whether a snapshot is needed. If so, take one unless one is already in progress, and then call
   * `core.snapshotTaken`.
   */
  readonly isSnapshotWanted: boolean;
}

/** What the next Ready will carry. Its arrays are handed out, not copied, and replaced. */
export class NextReady {
  messages: Message[] = [];
  afterPersist: Message[] = [];
  repairs: EntryBatch[] = [];
  newBase: NewBase | undefined;
  receivedChunks: ReceivedChunk[] = [];
  install: SnapshotMetadata | undefined;
  reads: ConfirmedRead[] = [];
  failedReads: number[] = [];
  wantedChunks: WantedChunk[] = [];
  isSnapshotWanted = false;
}

/** Sends at once: for messages that promise nothing about this node's disk. */
export function sendNow(state: RaftState, message: Message): void {
  state.nextReady.messages.push(message);
  traceSend(state, message);
}

/** Sends once all that was written so far is durable. */
export function sendAfterPersist(state: RaftState, message: Message): void {
  state.nextReady.afterPersist.push(message);
  traceSend(state, message);
}

/**
 * Sends a message that promises nothing but its term: at once if the term is durable, so that
 * heartbeats are answered although the disk is slow, else after it is.
 */
export function sendWithTerm(state: RaftState, message: Message): void {
  if (message.term <= state.durableTerm) sendNow(state, message);
  else sendAfterPersist(state, message);
}

/** Acknowledges entries, once they are durable. Of several acknowledgements the last one stays. */
export function sendAcknowledgement(state: RaftState, to: NodeId, matchIndex: number): void {
  const response: AppendResponse = {
    type: "append-response",
    group: state.group,
    from: state.self,
    to,
    term: state.term,
    accepted: true,
    matchIndex,
    rejectedIndex: 0,
    hintIndex: 0,
    hintTerm: 0,
  };
  const queue = state.nextReady.afterPersist;
  const last = queue.at(-1);
  if (last?.type === "append-response" && last.accepted && isRepeat(last, response)) queue.pop();
  sendAfterPersist(state, response);
}

function isRepeat(last: AppendResponse, next: AppendResponse): boolean {
  return last.to === next.to && last.term === next.term && last.matchIndex <= next.matchIndex;
}
