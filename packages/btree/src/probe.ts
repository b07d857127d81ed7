import { assert } from "@kvs/env/internal";
import { HEAD_BYTES, TREE_KEY_BYTES_MAX } from "./tree-page.ts";

const TWO_32 = 0x1_0000_0000;

/** The highest possible version. It sorts before every other version of the same key. */
export const NEWEST_VERSION: number = Number.MAX_SAFE_INTEGER;

/** A special version that positions a probe after every row of its key. */
export const BEHIND_ALL_VERSIONS = -1;

/** Below this many bytes a loop beats `set`. Every search comes here, so the loop is not that of `copyBytes`, which sees many classes of arrays. */
const COPY_LOOP_BYTES = 48;

/**
 * A position in a tree's sort order, given by a key and a version. Newer versions of the key sort
 * before the position, and this version and older ones sort at or after it. Reuse one probe for
 * many searches, so that searching allocates nothing.
 *
 * The probe holds a copy of the key. Callers pass several classes of array, and the search is twice
 * as fast if it sees only one class (see Cost in row-finder.ts).
 */
export class Probe {
  /**
   * A buffer that holds the key in its first `length` bytes, followed by zero padding for
   * `headFrom`.
   */
  readonly bytes: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX + HEAD_BYTES);
  length = 0;
  /**
   * A meaningless value that keeps prefetch reads from being optimized away. See `touchAhead` in
   * search.ts.
   */
  touched = 0;
  versionHigh = 0;
  versionLow = 0;

  /**
   * Sets the probe to a key and version.
   *
   * @param bytes Holds the key in its first `length` bytes, which are copied.
   * @param version An integer in [0, 2^53), or `BEHIND_ALL_VERSIONS`.
   */
  set(bytes: Uint8Array, length: number, version: number): this {
    return this.setRange(bytes, 0, length, version);
  }

  /** Sets the probe like `set`, but takes the key from the range [from, to) of `bytes`. */
  setRange(bytes: Uint8Array, from: number, to: number, version: number): this {
    const length = to - from;
    assert(length <= TREE_KEY_BYTES_MAX, "a key of a tree has at most 1,100 bytes");
    const own = this.bytes;
    if (length > COPY_LOOP_BYTES) own.set(bytes.subarray(from, to));
    else for (let at = 0; at < length; at++) own[at] = bytes[from + at]!;
    for (let at = length; at < length + HEAD_BYTES; at++) own[at] = 0;
    this.length = length;
    this.versionHigh = Math.floor(version / TWO_32);
    this.versionLow = version >>> 0;
    return this;
  }

  /** Sets the probe to the key and version of another probe. */
  copyFrom(other: Probe): void {
    this.set(other.bytes, other.length, other.version);
  }

  get version(): number {
    return this.versionHigh * TWO_32 + this.versionLow;
  }

  /**
   * Returns the four key bytes at `offset` as a big-endian number, zero-padded past the key's end.
   *
   * @param offset At most the key's length.
   */
  headFrom(offset: number): number {
    const { bytes } = this;
    const high = (bytes[offset]! << 24) | (bytes[offset + 1]! << 16);
    return (high | (bytes[offset + 2]! << 8) | bytes[offset + 3]!) >>> 0;
  }
}
