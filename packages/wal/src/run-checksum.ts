/**
 * Verifies the checksums of consecutive fragments with one pass of CRC-32.
 *
 *     in the log   │ c1 │ data 1 │ c2 │ data 2 │ c3 │ data 3 │
 *     in the copy       │ data 1 │ ~c1 │ data 2 │ ~c2 │ data 3 │ ~c3 │      the first word of each data is XORed with ~seed
 *
 * A CRC register that starts at zero is zero again behind each sound fragment of the copy. Behind a damaged fragment it is not, and
 * sound fragments never bring it back to zero. So one damaged fragment is found exactly when its own checksum would find it, and
 * several are missed with the usual chance of 2^-32.
 *
 * The gain: a fragment of 170 bytes takes a quarter of the time, because long inputs are folded with vector instructions.
 */
import { crc32, wordsOf } from "@kvs/codec/internal";
import {
  CHECKSUM_BYTES,
  FRAGMENT_HEADER_BYTES,
  storedChecksum,
  storedLength,
} from "./record-format.ts";

/** The copy stays in the processor's first cache. */
export const RUN_BYTES_MAX: number = 24 << 10;
/** The value of `crc32`, and its seed, for a register of zero. */
const ZERO_REGISTER = 0xffff_ffff;

export class RunChecksum {
  readonly #seed: number;
  #copy: Uint8Array = new Uint8Array(0);
  #words: DataView = wordsOf(this.#copy);

  /** @param seed What the checksum of each fragment begins with. */
  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Where the longest run of fragments ends that begins at `from`, and ends at or before `limit`. It trusts their lengths. */
  static endOf(view: DataView, from: number, limit: number): number {
    const last = Math.min(limit, from + RUN_BYTES_MAX);
    let end = from;
    while (end + FRAGMENT_HEADER_BYTES <= last) {
      const next = end + FRAGMENT_HEADER_BYTES + storedLength(view, end);
      if (next > last) break;
      end = next;
    }
    return end;
  }

  /** Whether all fragments of a run have the right checksum. @param to What `endOf` has returned. */
  isSound(bytes: Uint8Array, view: DataView, from: number, to: number): boolean {
    const length = to - from;
    if (this.#copy.length < length) {
      this.#copy = new Uint8Array(Math.min(2 * length, RUN_BYTES_MAX));
      this.#words = wordsOf(this.#copy);
    }
    const words = this.#words;
    this.#copy.set(bytes.subarray(from + CHECKSUM_BYTES, to));
    for (let at = 0; at < length;) {
      const next = at + FRAGMENT_HEADER_BYTES + storedLength(view, from + at);
      words.setInt32(at, words.getInt32(at, true) ^ ~this.#seed, true);
      words.setInt32(next - CHECKSUM_BYTES, ~storedChecksum(view, from + at), true);
      at = next;
    }
    return crc32(this.#copy.subarray(0, length), ZERO_REGISTER) === ZERO_REGISTER;
  }
}
