import { assert } from "./assert.ts";
import { poolSize } from "./pools.ts";

/** Buffers have the powers of two from 4 KiB to 2 MiB as their lengths. */
const SHORTEST_BITS = 12;
const LONGEST_BITS = 21;

/**
 * Keeps the buffers of responses that have been sent, for later responses. New buffers would cause
 * a full garbage collection for every few large results.
 *
 * 1. A buffer holds the bytes of an earlier response, perhaps to another caller. Send only the
 *    bytes that you have written.
 * 2. Give a buffer back only when nothing reads it any more. When in doubt, such as after a
 *    failure, do not: the pool does not track the buffers in use, and they are collected.
 * 3. The idle buffers are bounded by the row `replyBuffers`. Buffers in use are charged to the
 *    request memory by their users.
 */
export class BufferPool {
  readonly #idleBytesMax: number;
  /** By the binary logarithm of their length. */
  readonly #idle: Uint8Array[][] = Array.from({ length: LONGEST_BITS + 1 }, () => []);
  #idleBytes = 0;

  /** @param requestBytes The request memory, if the process has one. */
  constructor(requestBytes?: number) {
    this.#idleBytesMax = poolSize("replyBuffers", requestBytes);
  }

  get idleBytes(): number {
    return this.#idleBytes;
  }

  /** Returns a buffer of at least this length, with any content. */
  take(bytes: number): Uint8Array {
    if (bytes > 1 << LONGEST_BITS) return new Uint8Array(bytes);
    const bits = bitsFor(bytes);
    const buffer = this.#idle[bits]!.pop();
    this.#idleBytes -= buffer?.length ?? 0;
    return buffer ?? new Uint8Array(1 << bits);
  }

  /** Takes back a buffer from `take`, or drops it if the pool is full. */
  giveBack(buffer: Uint8Array): void {
    const { length } = buffer;
    if (length > 1 << LONGEST_BITS || this.#idleBytes + length > this.#idleBytesMax) return;
    const bits = bitsFor(length);
    const idle = this.#idle[bits]!;
    assert(length === 1 << bits, "a buffer that is given back has come from the pool");
    assert(!idle.includes(buffer), "a buffer is given back once");
    idle.push(buffer);
    this.#idleBytes += length;
  }
}

function bitsFor(bytes: number): number {
  return Math.max(SHORTEST_BITS, 32 - Math.clz32(bytes - 1));
}
