import { assert } from "@kvs/env/internal";
import { BITMAP_BITS, type Extent } from "./bitmap.ts";

const WORD_BITS = 32;
const WORDS: number = BITMAP_BITS / WORD_BITS;
const ALL_USED = 0xffff_ffff;
/** Shared by all regions that are full, which most of a file's are; never changed. */
const FULL = new Uint32Array(WORDS).fill(ALL_USED);

/** The bits of one bitmap page, in memory: 4 KB for 126 MiB of pages that are not all used. */
export class RegionBits {
  #words: Uint32Array;
  #freeCount = BITMAP_BITS;
  /** No extent of free bits is longer. */
  #longest = BITMAP_BITS;

  /** All free. */
  constructor(words: Uint32Array = new Uint32Array(WORDS)) {
    this.#words = words;
  }

  /** Copies the bits of a bitmap page's body; those from `length` on stand for no page. */
  static of(body: Uint32Array, length: number): RegionBits {
    assert(body.length === WORDS, "a body has a bit for each page of the region");
    let used = 0;
    for (let word = 0; word < WORDS; word++) used += countBits(body[word]!);
    const bits = new RegionBits(used === BITMAP_BITS ? FULL : body.slice());
    bits.#freeCount = BITMAP_BITS - used;
    for (let bit = length; bit < BITMAP_BITS; bit++) {
      if (!bits.isUsed(bit)) bits.mark({ first: bit, count: 1 }, true);
    }
    bits.#longest = bits.#freeCount;
    return bits;
  }

  get freeCount(): number {
    return this.#freeCount;
  }

  /** Whether it may hold a free extent of this many bits: false is certain. */
  mayHold(count: number): boolean {
    return count <= this.#longest;
  }

  isUsed(bit: number): boolean {
    return ((this.#words[bit >>> 5]! >>> (bit & 31)) & 1) === 1;
  }

  /** One past the last used bit below `end`; 0 if there is none. */
  usedEnd(end: number): number {
    let bit = end;
    while (bit > 0 && !this.isUsed(bit - 1)) {
      const isWhole = (bit & (WORD_BITS - 1)) === 0 && this.#words[(bit >>> 5) - 1] === 0;
      bit -= isWhole ? WORD_BITS : 1;
    }
    return bit;
  }

  /** Marks free bits used, or used bits free: doing it twice means that two own the same page. */
  mark(extent: Extent, isUsed: boolean): void {
    assert(
      extent.count >= 1 && extent.first + extent.count <= BITMAP_BITS,
      "an extent lies in one region",
    );
    if (this.#words === FULL) this.#words = FULL.slice();
    for (let bit = extent.first; bit < extent.first + extent.count; bit++) {
      const mask = 1 << (bit & 31);
      const word = this.#words[bit >>> 5]!;
      assert(
        ((word & mask) !== 0) !== isUsed,
        "a page is taken while free and released while used",
      );
      this.#words[bit >>> 5] = word ^ mask;
    }
    this.#freeCount += isUsed ? -extent.count : extent.count;
    if (!isUsed) this.#longest = this.#freeCount;
  }

  /**
   * Finds free bits below `end`: the first extent of `wanted`, cut to that; else the longest one.
   *
   * Cost: a look at 1,008 words at most.
   */
  find(wanted: number, end: number): Extent {
    let best: Extent = { first: 0, count: 0 };
    let first = 0;
    for (let bit = 0; bit < end;) {
      const step = this.#stretch(bit, end);
      if (step < 0) {
        bit = this.#behindUsedWords(bit - step);
        first = bit;
        continue;
      }
      bit += step;
      const count = bit - first;
      if (count >= wanted) return { first, count: wanted };
      if (count > best.count) best = { first, count };
    }
    if (end >= BITMAP_BITS) this.#longest = best.count;
    return best;
  }

  /** Passes the whole words from `bit` on that have no free bit. */
  #behindUsedWords(bit: number): number {
    if ((bit & (WORD_BITS - 1)) !== 0) return bit;
    const words = this.#words;
    let word = bit >>> 5;
    while (word < WORDS && words[word] === ALL_USED) word++;
    return word * WORD_BITS;
  }

  /** Bits from here that are all free, or if negative, all used: at least one, up to a word's. */
  #stretch(bit: number, end: number): number {
    const rest = this.#words[bit >>> 5]! >> (bit & 31);
    const isUsed = (rest & 1) === 1;
    const others = isUsed ? ~rest : rest;
    const alike = others === 0 ? WORD_BITS : 31 - Math.clz32(others & -others);
    const count = Math.min(alike, WORD_BITS - (bit & 31), end - bit);
    return isUsed ? -count : count;
  }
}

function countBits(word: number): number {
  let bits = word - ((word >>> 1) & 0x5555_5555);
  bits = (bits & 0x3333_3333) + ((bits >>> 2) & 0x3333_3333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
