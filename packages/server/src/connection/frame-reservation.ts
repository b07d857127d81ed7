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
 * The most request memory that a write needs, in multiples of its length: the frame, the rows, the
 * batch, the command, and the record in the Raft log. Measured with batches of 30 MB.
 */
const COPIES = 5;

/** The memory for a frame and its copies, up to the whole budget. */
export function reservedBytesFor(frameBytes: number, { limitBytes }: MemoryBudget): number {
  return Math.min(COPIES * frameBytes, limitBytes);
}

/** The size in bytes of the longest request that can be executed. */
export function longestRequestBytes({ limitBytes }: MemoryBudget): number {
  return Math.floor(limitBytes / COPIES);
}

export function requestTooLongError(requestBytes: number, memory: MemoryBudget): KvsError {
  const [{ limitBytes }, requestBytesMax] = [memory, longestRequestBytes(memory)];
  const message =
    `a request of ${requestBytes} bytes needs more than the server's request memory; ` +
    `the maximum size is ${requestBytesMax} bytes, so split the request, or raise --request-memory`;
  const details = { requestBytes, requestBytesMax, limitBytes };
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
}

/** The fraction of the memory that an owner's unread responses may hold whatever its share is. */
const ANSWERS_SHARE_MIN = 1 / 8;

/**
 * Whether the unread responses of an owner, or of its group, exceed both their share and
 * `ANSWERS_SHARE_MIN`. Long values that are being read have no owner, and can shrink all shares for
 * a few turns. Without the minimum, that would stall a client that reads its responses in time.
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
 * The request memory of a long frame, which the frame shares with its requests. The memory is
 * released when the last of these holders calls `release`.
 *
 * A slow frame keeps memory only for its own bytes, so that other callers do not wait for its
 * network: 6 MB at 200 kB/s take 30 s. Once the frame has arrived, the connection reserves the
 * missing bytes again. That reservation has no owner, because several slow frames may hold their
 * owner's whole share, and would then wait for each other.
 */
export class FrameReservation {
  readonly #memory: MemoryBudget;
  readonly #reservation: Reservation;
  readonly #frameBytes: number;
  readonly #sinceMs: number;
  /** The creator, plus one for each call of `hold`, minus one for each call of `release`. */
  #holders = 1;

  /** @param reservation Holds `reservedBytesFor(frameBytes)`, and was granted at `sinceMs`. */
  constructor(memory: MemoryBudget, reservation: Reservation, frameBytes: number, sinceMs: number) {
    this.#memory = memory;
    this.#reservation = reservation;
    this.#frameBytes = frameBytes;
    this.#sinceMs = sinceMs;
  }

  /** The bytes that a slow frame has given up, and must get back before its requests begin. */
  get missingBytes(): number {
    return reservedBytesFor(this.#frameBytes, this.#memory) - this.#reservation.bytes;
  }

  /** If the frame is slow, releases the memory that it needs only once it has arrived. */
  shrinkIfSlow(nowMs: number): void {
    const hasSpare = this.#reservation.bytes > this.#frameBytes;
    if (hasSpare && nowMs - this.#sinceMs >= SLOW_MS) this.#reservation.resize(this.#frameBytes);
  }

  /** Takes over `missing`, a reservation of `missingBytes` without an owner. */
  complete(missing: Reservation): void {
    // Grow first, or the release would admit waiters into the same memory.
    this.#reservation.add(missing.bytes);
    missing.release();
  }

  /**
   * @param reader Is at the request. Omit it if the whole frame is one request.
   * @throws {KvsError} `MEMORY_LIMIT` if the request is too long to execute.
   */
  requireFit(reader?: FrameReader): void {
    const bytesMax = longestRequestBytes(this.#memory);
    if (this.#frameBytes <= bytesMax) return; // measuring the request would scan it
    const requestBytes = reader?.wholeBytes ?? this.#frameBytes;
    if (requestBytes > bytesMax) throw requestTooLongError(requestBytes, this.#memory);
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
