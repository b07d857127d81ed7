import {
  type Clock,
  type Connection,
  ManyFields,
  type MemoryBudget,
  type Reservation,
  SEND_BUFFER_BYTES,
  TurnBudget,
} from "@kvs/env/internal";
import { FRAME_MESSAGES_MAX, FrameWriter, NO_REQUEST } from "@kvs/protocol/internal";
import { type Owner } from "../limits/owners.ts";
import { type ServerMetrics } from "../observe/server-metrics.ts";
import { type AnswerCompression } from "./answer-compression.ts";
import { isBeyondShare } from "./frame-reservation.ts";

/** Writers kept for the next turn: each may hold 1 MiB. */
const SPARE_WRITERS_MAX = 32;
/** Answers in one frame, leaving a place for the note of a version. */
const ANSWERS_MAX: number = FRAME_MESSAGES_MAX - 1;
/** The part of the memory budget beyond which the long answers of one connection are put off. */
const UNREAD_SHARE = 1 / 16;

/**
 * Sends the answers of a turn at its end at the latest, in one frame for each connection. Writers are pooled, because
 * only the connections that answer in a turn need one.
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

  /** Takes back a writer that is empty. */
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
  /** A rare branch: a frame for every answer. */
  readonly sendsSingly: boolean;
  readonly memory?: MemoryBudget | undefined;
  /** Absent on a server that compresses nothing. */
  readonly compression?: AnswerCompression | undefined;
}

/** The versions that a client receives along with its answers. */
export interface NotedVersions {
  readonly data: () => number;
  readonly members: () => number;
}

/**
 * The answers of one connection on their way out.
 *
 * 1. The outbox is blocked from the send that fills the socket's buffer until that drains, and the connection begins no
 *    request meanwhile. Answers to requests in flight queue here, because a connection breaks if it is given too much.
 * 2. Unread answers count against the memory budget, which holds back the long frames of other connections. Beyond
 *    their owner's share no connection of that owner begins a request, and long reads under way are put off.
 */
export class Outbox extends ManyFields {
  /** Set at the login. */
  owner: Owner | undefined = undefined;
  /** Set when `isBeyondShare` has held something back. The next sweep of the connection clears it, and tries again. */
  wasBeyondShare = false;
  readonly #deps: OutboxDependencies;
  #writer: FrameWriter | undefined;
  #isBlocked = false;
  /** Frames that wait for the connection to be drained. */
  #queue: readonly Uint8Array[] = [];
  #queuedBytes = 0;
  #unread: Reservation | undefined;
  #isClosed = false;
  #versions: NotedVersions | undefined;
  #toldData = 0;
  #toldMembers = 0;
  /** When the client last read anything while the outbox was blocked, and the bytes left unread then. */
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

  /** Whether the unread answers take so much of the memory budget that other clients could have to wait for them. */
  get isOverfull(): boolean {
    if (this.isBeyondShare()) return true;
    const limitBytes = this.#deps.memory?.limitBytes ?? Infinity;
    return this.#isBlocked && this.#unsentBytes > limitBytes * UNREAD_SHARE;
  }

  /** Whether the unread answers of all connections of its owner exceed their share. Nothing tells when that ends. */
  isBeyondShare(): boolean {
    const { memory } = this.#deps;
    if (memory === undefined || !isBeyondShare(memory, this.owner)) return false;
    this.wasBeyondShare = true;
    return true;
  }

  /** Tells the client with its answers how new the data and the list of members are, from now on. */
  noteVersions(versions: NotedVersions): void {
    this.#versions = versions;
  }

  /** A writer with room for one more answer, which is to be written now. */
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

  /** Takes back an answer that was begun and not ended. */
  abort(): void {
    this.#writer?.abort();
  }

  /** Sends what is there, now. */
  flush(): void {
    const { flusher, metrics } = this.#deps;
    const writer = this.#writer;
    if (writer === undefined) return;
    this.#writer = undefined;
    if (writer.count > 0) {
      if (this.#versions !== undefined) this.#note(writer, this.#versions);
      const frame = writer.take();
      this.compression?.noteFrame(frame);
      metrics.framesSent.add();
      metrics.bytesSent.add(frame.length);
      this.#sendAll([...this.#queue, frame]);
    }
    flusher.giveBack(writer);
  }

  /** Sends everything, because the connection is about to close. */
  flushAll(): void {
    this.flush();
    for (const frame of this.#queue) this.#deps.connection.send(frame);
    this.#hold([]);
  }

  /** Sends frames for as long as the connection takes them. */
  #sendAll(frames: readonly Uint8Array[]): void {
    const { connection, clock } = this.#deps;
    let sent = 0;
    while (sent < frames.length && !this.#isBlocked) {
      if (connection.send(frames[sent++]!)) continue;
      if (connection.isOpen === false) {
        // The client has gone. Nothing drains, and a paused connection with unread frames would never report its end.
        connection.close();
        continue;
      }
      this.#isBlocked = true;
      this.#stalledSinceMs = clock.monotonicMs();
    }
    if (!this.#isBlocked && this.#queue.length === 0) return; // the common case
    this.#hold(frames.slice(sent));
    this.#stalledBytes = this.#unsentBytes;
  }

  #hold(frames: readonly Uint8Array[]): void {
    this.#queue = frames;
    this.#queuedBytes = 0;
    for (const { length } of frames) this.#queuedBytes += length;
    this.account();
  }

  get #unsentBytes(): number {
    return this.#queuedBytes + this.#deps.connection.bufferedBytes;
  }

  /** Charges the unread bytes to the budget. */
  account(): void {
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
    this.#hold([]);
  }

  #note(writer: FrameWriter, versions: NotedVersions): void {
    const data = versions.data();
    const members = versions.members();
    if (data === this.#toldData && members === this.#toldMembers) return;
    const isOther = members !== this.#toldMembers;
    this.#toldData = data;
    this.#toldMembers = members;
    writer.beginResponse(isOther ? 2 : 1, NO_REQUEST);
    writer.uint(data);
    if (isOther) writer.uint(members);
    writer.end();
  }

  /** The socket's buffer has drained. */
  drained(): void {
    this.#isBlocked = false;
    this.#sendAll(this.#queue);
    this.account();
  }

  /** Whether the client has read none of its pending answers for `patienceMs`, or has gone without them. */
  isStalled(nowMs: number, patienceMs: number): boolean {
    if (!this.#isBlocked) return false;
    if (this.#deps.connection.isOpen === false) return true;
    const unsentBytes = this.#unsentBytes;
    if (unsentBytes < this.#stalledBytes) this.#stalledSinceMs = nowMs;
    this.#stalledBytes = unsentBytes;
    return nowMs - this.#stalledSinceMs >= patienceMs;
  }
}
