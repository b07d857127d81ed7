import { PAGE_BYTES, type PageView } from "@kvs/pager";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  LEAF_REST_OFFSET,
  VERSION_BYTES,
  entryWord,
  restLength,
  versionHigh,
  versionLow,
} from "./tree-page.ts";
import { hasSameKey } from "./vacuum.ts";

/** The words of a line in the processor's cache. */
const LINE_WORDS = 16;

/**
 * Internal to KVS. Applies a predicate to the values in a leaf that are visible at one version,
 * without copying them.
 */
export class ValueFilter {
  /** The number of values that the predicate has rejected. */
  droppedCount = 0;
  /** The total size of the tested values in bytes. The caller resets it. */
  testedBytes = 0;
  /** A meaningless value that keeps the compiler from removing the reads in `#prefetch`. */
  prefetched = 0;
  /** The slot of the value that the predicate is testing, or -1 if it does not lie in a leaf. */
  slot = -1;
  readonly #high: number;
  readonly #low: number;
  readonly #keeps: (bytes: Uint8Array, from: number, to: number) => boolean;

  /**
   * Creates a filter for the values that are visible at `version`.
   *
   * @param keeps The predicate, which receives each value as the range [from, to) of `bytes`.
   */
  constructor(version: number, keeps: (bytes: Uint8Array, from: number, to: number) => boolean) {
    this.#high = Math.floor(version / 0x1_0000_0000);
    this.#low = version >>> 0;
    this.#keeps = keeps;
  }

  /**
   * Returns the first slot in [from, to) whose value either passes the predicate or is a long
   * value, stored outside the leaf. Returns `to` if there is no such slot. The caller must test
   * long values itself. The method assumes that the key at slot `from` has no visible row in an
   * earlier slot.
   */
  firstKept(page: PageView, from: number, to: number): number {
    const { u8, u16, u32, base } = page;
    const high = this.#high;
    if (from === 0) this.#prefetch(page);
    let wasVisible = false;
    for (let slot = from, word = entryWord(page, from); slot < to; slot++, word += 2) {
      const cell = base + u16[2 * word + 2]!;
      const info = u16[2 * word + 3]!;
      const own = versionHigh(u8, cell);
      const isHidden =
        wasVisible && u32[word] === u32[word - 2] && hasSameKey(page, slot - 1, slot);
      wasVisible = own < high || (own === high && versionLow(u8, cell) <= this.#low);
      if (!wasVisible || isHidden || (info & INFO_TOMBSTONE) !== 0) continue;
      if ((info & INFO_OVERFLOW) !== 0) return slot;
      const length = u8[cell + VERSION_BYTES]! | (u8[cell + VERSION_BYTES + 1]! << 8);
      const valueAt = cell + LEAF_REST_OFFSET + restLength(info);
      if (this.keeps(u8, valueAt, length, slot)) return slot;
    }
    return to;
  }

  /** Returns whether one value passes the predicate, and updates the counters. */
  keeps(bytes: Uint8Array, from: number, length: number, slot = -1): boolean {
    this.slot = slot;
    this.testedBytes += length;
    if (this.#keeps(bytes, from, from + length)) return true;
    this.droppedCount++;
    return false;
  }

  /** Cells lie in any order, so the processor would wait for the memory of each. Here it waits for many at once. */
  #prefetch({ u32, base }: PageView): void {
    let sum = 0;
    const end = (base + PAGE_BYTES) >>> 2;
    for (let word = base >>> 2; word < end; word += LINE_WORDS) sum ^= u32[word]!;
    this.prefetched = sum & 1;
  }
}
