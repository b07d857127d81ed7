import type { Clock, LastId, Random } from "@kvs/env";

const HEX = "0123456789abcdef";
const HYPHEN = 0x2d;
const UUID_BYTES = 16;
/** Ids whose random bytes are drawn at once. The system call costs more than the rest of the work. */
const POOL_IDS = 64;
const COUNTER_MAX = 0xfff;
/** A counter begins at random in the lower half of its range, so a millisecond has room for at least 2,048 ids. */
const COUNTER_START_MASK = 0x7ff;

/**
 * Makes ids that are unique everywhere, and rise in the order in which they are made.
 *
 *   milliseconds (48 bits)   version (4)   counter (12)   variant (2)   random (62)
 *
 * 1. Each id is greater than the one before it, of all sources that share a `LastId`. While the clock stands behind the
 *    newest id, the counter goes on. When the counter is used up, the time moves a millisecond ahead.
 * 2. The last 62 bits are drawn anew for each id, so an id does not give away its neighbors.
 *
 * Source: RFC 9562, §5.7, UUID version 7; §6.2, method 1, a counter of fixed length.
 */
export class UuidSource {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #last: LastId;
  readonly #pool = new Uint8Array(POOL_IDS * UUID_BYTES);
  /** The characters of the latest id. */
  readonly #codes: number[] = [];
  #used = POOL_IDS;

  constructor(clock: Clock, random: Random, last: LastId = { timeMs: 0, counter: 0 }) {
    this.#clock = clock;
    this.#random = random;
    this.#last = last;
  }

  next(): string {
    if (this.#used === POOL_IDS) {
      this.#random.fill(this.#pool);
      this.#used = 0;
    }
    const from = this.#used++ * UUID_BYTES;
    const bytes = this.#pool.subarray(from, from + UUID_BYTES);
    const last = this.#last;
    const nowMs = Math.floor(this.#clock.wallMs());
    if (nowMs > last.timeMs || last.counter === COUNTER_MAX) {
      last.timeMs = Math.max(nowMs, last.timeMs + 1);
      last.counter = ((bytes[6]! << 8) | bytes[7]!) & COUNTER_START_MASK;
    } else last.counter++;
    writeTime(bytes, last.timeMs);
    bytes[6] = 0x70 | (last.counter >>> 8);
    bytes[7] = last.counter;
    bytes[8] = 0x80 | (bytes[8]! & 0x3f);
    return format(bytes, this.#codes);
  }
}

function writeTime(bytes: Uint8Array, ms: number): void {
  bytes[0] = ms / 2 ** 40;
  bytes[1] = ms / 2 ** 32;
  bytes[2] = ms / 2 ** 24;
  bytes[3] = ms / 2 ** 16;
  bytes[4] = ms / 2 ** 8;
  bytes[5] = ms;
}

/** Makes the text in one piece. Added up from its digits, it would be a chain of strings that its first reader has to join. */
function format(bytes: Uint8Array, codes: number[]): string {
  for (let at = 0, to = 0; at < UUID_BYTES; at++) {
    if (at === 4 || at === 6 || at === 8 || at === 10) codes[to++] = HYPHEN;
    codes[to++] = HEX.charCodeAt(bytes[at]! >>> 4);
    codes[to++] = HEX.charCodeAt(bytes[at]! & 15);
  }
  return String.fromCharCode(...codes);
}
