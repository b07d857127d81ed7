import {
  type Clock,
  type Connection,
  ManyFields,
  type MemoryBudget,
  type Reservation,
  SEND_BUFFER_BYTES,
  TurnBudget,
  assert,
} from "@kvs/env/internal";
import { FRAME_MESSAGES_MAX, FrameWriter, NO_REQUEST } from "@kvs/protocol/internal";
import { type Owner } from "../limits/owners.ts";
import { type ServerMetrics } from "../observe/server-metrics.ts";
import { type AnswerCompression } from "./answer-compression.ts";
import { isBeyondShare } from "./frame-reservation.ts";

/** The most writers that are kept for reuse. Each may hold a buffer of 1 MiB. */
const SPARE_WRITERS_MAX = 32;
/** The most responses in one frame. One message is left for the version note. */
const ANSWERS_MAX: number = FRAME_MESSAGES_MAX - 1;
/** Above this fraction of the request memory in unsent bytes, a connection's long reads wait. */
const UNREAD_FRACTION = 1 / 16;

/**
 * Sends the responses of a turn by the end of that turn, normally in one frame per connection.
 * Writers are pooled, because only the connections that respond in a turn need one.
 */
export class AnswerFlusher {
  readonly #turns: TurnBudget;
  readonly #spare: FrameWriter[] = [];
  #waiting: Outbox[] = [];

  constructor(clock: Clock) {
    this.#turns = TurnBudget.of(clock);
  }

  /** Sends what `outbox` holds at the end of this turn. */
  flushSoon(outbox: Outbox): void {
    this.#waiting.push(outbox);
    if (this.#waiting.length === 1) this.#turns.defer(() => this.#flush());
  }

  takeWriter(): FrameWriter {
    return this.#spare.pop() ?? new FrameWriter();
  }

  /** Returns an empty writer to the pool. */
  giveBack(writer: FrameWriter): void {
    if (this.#spare.length < SPARE_WRITERS_MAX) this.#spare.push(writer);
  }

  #flush(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const outbox of waiting) outbox.flush();
  }
}

export interface OutboxDependencies {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly flusher: AnswerFlusher;
  readonly metrics: ServerMetrics;
  /** Sends each response in its own frame. Only test hooks set it. */
  readonly sendsSingly: boolean;
  readonly memory?: MemoryBudget | undefined;
  /** Absent on a server that compresses nothing. */
  readonly compression?: AnswerCompression | undefined;
}

/** Reads the versions of the data and of the member list, which a version note tells the client. */
export interface NotedVersions {
  readonly data: () => number;
  readonly members: () => number;
}

/**
 * Collects the responses of one connection into frames, and sends them.
 *
 * 1. The outbox is *blocked* from the send that fills the socket's buffer until the buffer drains.
 *    The connection begins no request meanwhile. Responses to requests in flight queue here,
 *    because a connection breaks if its send buffer grows too large.
 * 2. Unsent responses count as request memory, so they delay the long frames of other connections.
 *    While they exceed their owner's share, no connection of that owner begins a request, and long
 *    reads in flight are postponed.
 */
export class Outbox extends ManyFields {
  /** The tenant or account of the connection. Undefined before the login, or if it has none. */
  owner: Owner | undefined = undefined;
  /** Set when `isBeyondShare` returns true. The connection's next sweep clears it, and retries. */
  wasBeyondShare = false;
  readonly #deps: OutboxDependencies;
  /** The frame that is being filled. While there is one, a flush is scheduled. */
  #writer: FrameWriter | undefined;
  #isBlocked = false;
  /** The frames that wait for the socket's buffer to drain. Empty unless the outbox is blocked. */
  #queue: readonly Uint8Array[] = [];
  #queuedBytes = 0;
  /** The request memory of the unsent bytes, as of the last update. Undefined if there are none. */
  #unread: Reservation | undefined;
  #isClosed = false;
  #versions: NotedVersions | undefined;
  /** The versions in the last note that was written. */
  #notedDataVersion = 0;
  #notedMembersVersion = 0;
  /** When the outbox became blocked or the client last read since then, and the unsent bytes seen last. */
  #stalledSinceMs = 0;
  #stalledBytes = 0;

  constructor(deps: OutboxDependencies) {
    super();
    this.#deps = deps;
  }

  get compression(): AnswerCompression | undefined {
    return this.#deps.compression;
  }

  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Whether unread responses take so much request memory that other clients might have to wait. */
  get isOverfull(): boolean {
    if (this.isBeyondShare()) return true;
    const limitBytes = this.#deps.memory?.limitBytes ?? Infinity;
    return this.#isBlocked && this.#unsentBytes > limitBytes * UNREAD_FRACTION;
  }

  /**
   * Whether the unread responses of all the owner's connections exceed their share. No event
   * signals when that ends, so a true result sets `wasBeyondShare`.
   */
  isBeyondShare(): boolean {
    const { memory } = this.#deps;
    if (memory === undefined || !isBeyondShare(memory, this.owner)) return false;
    this.wasBeyondShare = true;
    return true;
  }

  /** From now on, ends a frame with a version note whenever one of these versions has changed. */
  noteVersions(versions: NotedVersions): void {
    this.#versions = versions;
  }

  /** Returns a writer with room for one more response. Write that response before any `await`. */
  writer(): FrameWriter {
    const held = this.#writer;
    const isFull = held !== undefined && held.count >= ANSWERS_MAX;
    if (isFull || (held !== undefined && held.sizeBytes >= SEND_BUFFER_BYTES)) this.flush();
    if (held !== undefined && this.#deps.sendsSingly) this.flush();
    if (this.#writer !== undefined) return this.#writer;
    this.#writer = this.#deps.flusher.takeWriter();
    this.#deps.flusher.flushSoon(this);
    return this.#writer;
  }

  /** Discards a response that was begun but not ended. */
  abort(): void {
    this.#writer?.abort();
  }

  /** Ends the current frame, and sends it. The frame is queued if the outbox is blocked. */
  flush(): void {
    const { flusher, metrics } = this.#deps;
    const writer = this.#writer;
    if (writer === undefined) return;
    this.#writer = undefined;
    if (writer.count > 0) {
      if (this.#versions !== undefined) this.#writeVersionNote(writer, this.#versions);
      const frame = writer.take();
      this.compression?.noteFrame(frame);
      metrics.framesSent.add();
      metrics.bytesSent.add(frame.length);
      this.#sendAll([...this.#queue, frame]);
    }
    flusher.giveBack(writer);
  }

  /** Sends all frames even if the outbox is blocked, because the connection is about to close. */
  flushAll(): void {
    this.flush();
    for (const frame of this.#queue) this.#deps.connection.send(frame);
    this.#setQueue([]);
  }

  /** Sends frames until the socket's buffer is full, and queues the rest. */
  #sendAll(frames: readonly Uint8Array[]): void {
    const { connection, clock } = this.#deps;
    let sent = 0;
    while (sent < frames.length && !this.#isBlocked) {
      if (connection.send(frames[sent++]!)) continue;
      if (connection.isOpen === false) {
        // The client has gone, so the buffer will not drain. Close the connection, because a paused
        // connection with unread frames would never report its end.
        connection.close();
        continue;
      }
      this.#isBlocked = true;
      this.#stalledSinceMs = clock.monotonicMs();
    }
    if (!this.#isBlocked && this.#queue.length === 0) return; // the common case
    this.#setQueue(frames.slice(sent));
    this.#stalledBytes = this.#unsentBytes;
  }

  #setQueue(frames: readonly Uint8Array[]): void {
    assert(frames.length === 0 || this.#isBlocked, "frames queue only in a blocked outbox");
    this.#queue = frames;
    this.#queuedBytes = 0;
    for (const { length } of frames) this.#queuedBytes += length;
    this.updateReservation();
  }

  get #unsentBytes(): number {
    return this.#queuedBytes + this.#deps.connection.bufferedBytes;
  }

  /** Resizes the reservation of request memory to the bytes that are unsent now. */
  updateReservation(): void {
    const { memory } = this.#deps;
    if (memory === undefined) return;
    const bytes = this.#isClosed ? 0 : this.#unsentBytes;
    if (bytes > 0) this.#unread ??= memory.charge(0, this.owner?.answersName);
    this.#unread?.resize(bytes);
    if (bytes === 0) this.#unread = undefined;
  }

  /** Drops everything, because the connection is closed. */
  close(): void {
    this.#isClosed = true;
    this.#setQueue([]);
  }

  #writeVersionNote(writer: FrameWriter, versions: NotedVersions): void {
    const data = versions.data();
    const members = versions.members();
    if (data === this.#notedDataVersion && members === this.#notedMembersVersion) return;
    const hasNewMembers = members !== this.#notedMembersVersion;
    this.#notedDataVersion = data;
    this.#notedMembersVersion = members;
    writer.beginResponse(hasNewMembers ? 2 : 1, NO_REQUEST);
    writer.uint(data);
    if (hasNewMembers) writer.uint(members);
    writer.end();
  }

  /** Call it when the socket's buffer has drained. */
  drained(): void {
    this.#isBlocked = false;
    this.#sendAll(this.#queue);
    this.updateReservation();
  }

  /** Whether the outbox is blocked, and the client has gone or has read nothing for `patienceMs`. */
  isStalled(nowMs: number, patienceMs: number): boolean {
    if (!this.#isBlocked) return false;
    if (this.#deps.connection.isOpen === false) return true;
    const unsentBytes = this.#unsentBytes;
    if (unsentBytes < this.#stalledBytes) this.#stalledSinceMs = nowMs;
    this.#stalledBytes = unsentBytes;
    return nowMs - this.#stalledSinceMs >= patienceMs;
  }
}
