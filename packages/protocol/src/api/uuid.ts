import type { Clock, Random } from "@kvs/env";

const HEX = "0123456789abcdef";
const HYPHEN = 0x2d;
const UUID_BYTES = 16;
/** Ids whose random bytes are drawn at once. The system call costs more than the rest of the work. */
const POOL_IDS = 64;

/**
 * Makes ids that are unique everywhere and grow with time: 48 bits of milliseconds, 74 random ones.
 *
 * Source: RFC 9562, §5.7, UUID version 7.
 */
export class UuidSource {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #pool = new Uint8Array(POOL_IDS * UUID_BYTES);
  /** The characters of the latest id. */
  readonly #codes: number[] = [];
  #used = POOL_IDS;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  next(): string {
    if (this.#used === POOL_IDS) {
      this.#random.fill(this.#pool);
      this.#used = 0;
    }
    const from = this.#used++ * UUID_BYTES;
    const bytes = this.#pool.subarray(from, from + UUID_BYTES);
    writeTime(bytes, this.#clock.wallMs());
    bytes[6] = 0x70 | (bytes[6]! & 0x0f);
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
