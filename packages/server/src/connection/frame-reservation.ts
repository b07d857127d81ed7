import {
  KvsError,
  type MemoryBudget,
  type Reservation,
  SUBJECT_SHARE,
  groupOfOwner,
} from "@kvs/env/internal";
import { type FrameReader } from "@kvs/protocol";
import { type Owner } from "../limits/owners.ts";

/**
 * Request memory that a write needs at most, in multiples of its length: the frame, the rows, the batch, the command,
 * and the record of the cluster's log. Measured with batches of 30 MB.
 */
const COPIES = 5;

/** The memory for a frame and its copies, up to the whole budget. */
export function reservedBytesFor(frameBytes: number, { limitBytes }: MemoryBudget): number {
  return Math.min(COPIES * frameBytes, limitBytes);
}

/** The longest request that can be executed. */
export function longestRequest({ limitBytes }: MemoryBudget): number {
  return Math.floor(limitBytes / COPIES);
}

/** `MEMORY_LIMIT`: what is asked for takes more memory than all requests together may hold. */
export function tooLong(requestBytes: number, memory: MemoryBudget): KvsError {
  const [{ limitBytes }, requestBytesMax] = [memory, longestRequest(memory)];
  const message =
    `a request of ${requestBytes} bytes needs more than the server's request memory; ` +
    `the maximum size is ${requestBytesMax} bytes, so split the request, or raise --request-memory`;
  const details = { requestBytes, requestBytesMax, limitBytes };
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
}

/** The part of the memory that an owner's unread answers may hold however little the others leave. */
const ANSWERS_SHARE_MIN = 1 / 8;

/**
 * Whether an owner's unread answers hold back its reads. Long values on their way from their pages have no owner, and can
 * leave little for some turns, so the share alone would hold back a client that reads its answers in time.
 */
export function isBeyondShare(memory: MemoryBudget, owner: Owner | undefined): boolean {
  const leastBytes = memory.limitBytes * ANSWERS_SHARE_MIN;
  if (memory.usedBytes <= leastBytes * SUBJECT_SHARE) return false;
  const name = owner?.answersName;
  if (name === undefined) return false;
  const group = groupOfOwner(name);
  if (group === undefined) return exceedsShare(memory, name, leastBytes);
  return (
    exceedsShare(memory, name, leastBytes * SUBJECT_SHARE) ||
    exceedsShare(memory, group, leastBytes)
  );
}

function exceedsShare(memory: MemoryBudget, owner: string, leastBytes: number): boolean {
  return memory.heldBy(owner) > Math.max(memory.shareOf(owner), leastBytes);
}

/** A frame that has not arrived within this time is slow: see `FrameReservation`. */
const SLOW_MS = 1000;

/**
 * Memory that a long frame shares with its requests. It returns to the budget when the last of them releases it.
 *
 * A slow frame keeps memory for its own bytes only, so that others do not wait for its network: 6 MB at 200 kB/s take
 * 30 s. It takes the rest again once it has arrived. It waits for that rest without an owner, because several slow frames
 * may hold their owner's whole share, and would wait for each other.
 */
export class FrameReservation {
  readonly #memory: MemoryBudget;
  readonly #reservation: Reservation;
  readonly #frameBytes: number;
  readonly #sinceMs: number;
  #holders = 1;

  /** @param reservation It has `reservedBytesFor(frameBytes)`, and was granted at `sinceMs`. */
  constructor(memory: MemoryBudget, reservation: Reservation, frameBytes: number, sinceMs: number) {
    this.#memory = memory;
    this.#reservation = reservation;
    this.#frameBytes = frameBytes;
    this.#sinceMs = sinceMs;
  }

  /** What has to be taken before the frame is handled. */
  get missingBytes(): number {
    return reservedBytesFor(this.#frameBytes, this.#memory) - this.#reservation.bytes;
  }

  /** If the frame is slow, returns the memory that it does not need until it has arrived. */
  yieldIfSlow(nowMs: number): void {
    const hasSpare = this.#reservation.bytes > this.#frameBytes;
    if (hasSpare && nowMs - this.#sinceMs >= SLOW_MS) this.#reservation.resize(this.#frameBytes);
  }

  /** Takes over `missing`, a reservation of `missingBytes` without an owner. */
  complete(missing: Reservation): void {
    this.#reservation.add(missing.bytes); // first, or those who wait would be let in between
    missing.release();
  }

  /** @throws {KvsError} `MEMORY_LIMIT` if the reader's current request could not even be executed alone. */
  requireFit(reader: FrameReader): void {
    const bytesMax = this.#memory.limitBytes / COPIES;
    if (this.#frameBytes <= bytesMax) return; // measuring the request would scan it
    const { wholeBytes } = reader;
    if (wholeBytes > bytesMax) throw tooLong(wholeBytes, this.#memory);
  }

  /** The same, where the frame is one request. */
  requireWholeFit(): void {
    const isTooLong = this.#frameBytes > this.#memory.limitBytes / COPIES;
    if (isTooLong) throw tooLong(this.#frameBytes, this.#memory);
  }

  hold(): this {
    this.#holders++;
    return this;
  }

  release(): void {
    this.#holders--;
    if (this.#holders === 0) this.#reservation.release();
  }
}
