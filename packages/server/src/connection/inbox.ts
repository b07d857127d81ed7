/**
 * The frames of one connection whose requests have not all begun.
 *
 * The server reads ahead, for two reasons. A deadline counts from the arrival of its frame, so time
 * spent in the socket would make the server miss it. And the requests that fill a connection may
 * wait for a lock which only a later commit on that connection releases.
 *
 * 1. Requests begin in the order of their arrival, unless the connection is full.
 * 2. On a full connection, an urgent request (urgent-lane.ts) overtakes the waiting requests, but
 *    never an earlier request of its own lane.
 * 3. Each request begins once: a request that has overtaken is skipped when its frame is read.
 */
import { type MemoryBudget, type Reservation, assert } from "@kvs/env/internal";
import { FrameReader } from "@kvs/protocol";
import { type Exchange, type ReceivedFrame } from "./exchange.ts";
import { type Lane, urgentLaneOf } from "./urgent-lane.ts";

/** The read-ahead limit of a connection. It fits a client's 65,536 pending requests, if short. */
const READ_AHEAD_BYTES: number = 16 << 20;
/** No connection reads ahead while more than this fraction of the request memory is in use. */
const USED_FRACTION_MAX = 1 / 4;
/** The estimated memory of the objects for a queued frame, and for an urgent request. */
const FRAME_OVERHEAD_BYTES = 512;
const URGENT_OVERHEAD_BYTES = 128;
/** The msgpack header of an array with one element. */
const ONE_MESSAGE = 0x91;

interface QueuedFrame extends ReceivedFrame {
  readonly bytes: Uint8Array;
  overtaken: Set<number> | undefined;
  /** The frame's bytes and overhead, which count towards `READ_AHEAD_BYTES`. */
  heldBytes: number;
  /** Request memory for read-ahead. Nothing is added while the frame is the oldest, or is long. */
  charged: Reservation | undefined;
  /** The lanes of the frame's urgent requests. Undefined until the frame is searched for them. */
  lanes: Lane[] | undefined;
}

interface UrgentRequest {
  readonly frame: QueuedFrame;
  /** The value of `FrameReader.remaining` while the request is read. */
  readonly remaining: number;
  /** The request is the range [from, to) of the frame's bytes. */
  readonly from: number;
  readonly to: number;
  readonly code: number;
}

export class Inbox {
  readonly #memory: MemoryBudget | undefined;
  /** The queued frames, oldest first. */
  readonly #frames: QueuedFrame[] = [];
  /** The urgent requests that were found in the frames. No lane is empty. */
  readonly #lanes = new Map<Lane, UrgentRequest[]>();
  /** The lanes whose first request may have become able to begin. */
  readonly #changedLanes = new Set<Lane>();
  /** The urgent request that is beginning, copied into its own frame. That can take several turns. */
  #overtaking: ReceivedFrame | undefined;
  /** The sum of `heldBytes` over `#frames`. */
  #heldBytes = 0;

  constructor(memory: MemoryBudget | undefined) {
    this.#memory = memory;
  }

  get isEmpty(): boolean {
    return this.#frames.length === 0 && this.#overtaking === undefined;
  }

  /** Whether the connection may read another frame. */
  get hasRoom(): boolean {
    if (this.isEmpty) return true;
    const { usedBytes = 0, limitBytes = Infinity } = this.#memory ?? {};
    return this.#heldBytes < READ_AHEAD_BYTES && usedBytes < limitBytes * USED_FRACTION_MAX;
  }

  get hasLongFrame(): boolean {
    return this.#frames.some(({ reservation }) => reservation !== undefined);
  }

  /** Whether the oldest frame has unread messages. */
  get hasUnread(): boolean {
    return (this.#frames[0]?.reader.remaining ?? 0) > 0;
  }

  /** Queues a frame, and holds its reservation until the frame is handled. */
  add(bytes: Uint8Array, { reader, arrivedMs, reservation }: ReceivedFrame): void {
    const frame: QueuedFrame = {
      bytes,
      reader,
      arrivedMs,
      reservation: reservation?.hold(),
      overtaken: undefined,
      heldBytes: 0,
      charged: undefined,
      lanes: undefined,
    };
    this.#frames.push(frame);
    this.#addHeldBytes(frame, bytes.length + FRAME_OVERHEAD_BYTES);
  }

  /**
   * Begins as many requests as the exchange and this turn allow.
   *
   * @returns Whether to call it again in the next turn.
   * @throws {KvsError} as `Exchange.handle`.
   */
  feed(exchange: Exchange): boolean {
    while (!this.isEmpty) {
      const frame = this.#nextFrame(exchange);
      if (isMemoryMissing(frame)) return false;
      if (!exchange.canBegin(frame))
        return !exchange.isBlocked && this.#frames.at(-1)!.lanes === undefined;
      if (!exchange.handle(frame)) return !exchange.isBlocked;
      if (frame === this.#overtaking) this.#endOvertaking();
      else if (frame === this.#frames[0]) this.#remove(0);
      if (!this.isEmpty && exchange.isTurnSpent()) return true;
    }
    return false;
  }

  /** Makes the next `feed` check the first request of every lane again. */
  recheck(): void {
    for (const lane of this.#lanes.keys()) this.#changedLanes.add(lane);
  }

  clear(): void {
    this.#endOvertaking();
    this.#lanes.clear();
    while (this.#frames.length > 0) this.#remove(this.#frames.length - 1);
  }

  #addHeldBytes(frame: QueuedFrame, bytes: number): void {
    frame.heldBytes += bytes;
    this.#heldBytes += bytes;
    if (frame.reservation !== undefined || frame === this.#frames[0]) return;
    frame.charged ??= this.#memory?.charge(0);
    frame.charged?.add(bytes);
  }

  #remove(index: number): void {
    const frame = index === 0 ? this.#frames.shift()! : this.#frames.splice(index, 1)[0]!;
    this.#heldBytes -= frame.heldBytes;
    frame.charged?.release();
    frame.reservation?.release();
    for (const lane of frame.lanes ?? []) this.#firstOf(lane);
  }

  #endOvertaking(): void {
    this.#overtaking?.reservation?.release();
    this.#overtaking = undefined;
  }

  #nextFrame(exchange: Exchange): ReceivedFrame {
    if (exchange.isFull && !exchange.isBlocked) this.#overtaking ??= this.#takeUrgent(exchange);
    return this.#overtaking ?? this.#frames[0]!;
  }

  #takeUrgent(exchange: Exchange): ReceivedFrame | undefined {
    const frames = this.#frames;
    for (
      let at = frames.findLastIndex(({ lanes }) => lanes !== undefined) + 1;
      at < frames.length;
      at++
    ) {
      this.#findUrgent(frames[at]!);
      if (exchange.isTurnSpent()) break;
    }
    for (const lane of this.#changedLanes) {
      const first = this.#firstOf(lane);
      if (
        first !== undefined &&
        !isMemoryMissing(first.frame) &&
        exchange.mayOvertake(lane, first.code)
      )
        return this.#extract(first);
      this.#changedLanes.delete(lane);
    }
    return undefined;
  }

  /** Drops the lane's requests that have begun, and returns the first remaining request. */
  #firstOf(lane: Lane): UrgentRequest | undefined {
    const requests = this.#lanes.get(lane) ?? [];
    while (requests.length > 0 && hasBegun(requests[0]!)) requests.shift();
    if (requests.length > 0) return requests[0];
    this.#lanes.delete(lane);
    this.#changedLanes.delete(lane);
    return undefined;
  }

  /** Adds the urgent requests of a frame to their lanes. */
  #findUrgent(frame: QueuedFrame): void {
    const reader = new FrameReader(frame.bytes);
    frame.lanes = [];
    // Before the first message, `messageBytes` is the length of the frame's header.
    for (let to = reader.messageBytes; reader.next();) {
      const from = to;
      to += reader.wholeBytes;
      const lane = urgentLaneOf(reader);
      if (lane === undefined) continue;
      const requests = this.#lanes.get(lane) ?? [];
      requests.push({ frame, remaining: reader.remaining, from, to, code: reader.code });
      this.#lanes.set(lane, requests);
      this.#changedLanes.add(lane);
      frame.lanes.push(lane);
      this.#addHeldBytes(frame, URGENT_OVERHEAD_BYTES);
    }
  }

  /** Copies a request into a frame of its own. */
  #extract({ frame, remaining, from, to }: UrgentRequest): ReceivedFrame {
    const bytes = new Uint8Array(1 + to - from);
    bytes[0] = ONE_MESSAGE;
    bytes.set(frame.bytes.subarray(from, to), 1);
    const reservation = frame.reservation?.hold();
    frame.overtaken ??= new Set();
    assert(!frame.overtaken.has(remaining), "a request begins once");
    frame.overtaken.add(remaining);
    // Frames of only urgent requests would otherwise use up the read-ahead.
    if (frame !== this.#frames[0] && frame.overtaken.size === frame.reader.remaining)
      this.#remove(this.#frames.lastIndexOf(frame));
    return {
      reader: new FrameReader(bytes),
      arrivedMs: frame.arrivedMs,
      reservation,
      isUrgent: true,
    };
  }
}

/** Whether the frame arrived slowly, and still waits for the rest of its memory. */
function isMemoryMissing({ reservation }: ReceivedFrame): boolean {
  return reservation !== undefined && reservation.missingBytes > 0;
}

function hasBegun({ frame, remaining }: UrgentRequest): boolean {
  return frame.reader.remaining <= remaining || frame.overtaken?.has(remaining) === true;
}
