import { type Turns, codeUnitAt } from "@kvs/codec/internal";
import { byteString, writePoint } from "./postings/term-key.ts";

/** The words of an entry: a number for the table's user, the group, the length of the term in bytes. The term follows. */
const GROUP = 1;
const LENGTH = 2;
const HEAD_WORDS = 3;
/** Where the first byte of a word lies in its value, which depends on the processor. */
const FIRST_BYTE_SHIFT = new Uint8Array(Int32Array.of(1).buffer)[0] === 1 ? 0 : 24;
/** After so many occupied slots a term goes to a `Map`, so that terms which were chosen to collide cost no more than others. */
const PROBES_MAX = 48;
/** Fewer entries are sorted by insertion. */
const RADIX_ENTRIES_MIN = 20;
/** So many entries are distributed between two looks at the clock. */
const ENTRIES_PER_LOOK = 32_768;

/**
 * A set of terms as UTF-8, in groups such as fields. An *entry* is the index of a term's first word in `words`.
 *
 * A `Map` of strings and `toSorted` would do the same. But they follow pointers all over the heap, and so took 0.6 of the time of
 * indexing. Here the terms lie side by side, and the frequent ones at the start, because they were met first.
 */
export class TermTable {
  /** `words[entry]` is the user's, and 0 at first. Both views are replaced when the table grows. */
  words: Int32Array = new Int32Array(256);
  bytes: Uint8Array = new Uint8Array(this.words.buffer);
  /** 0 is no entry. */
  #used = 1;
  #count = 0;
  #slots = new Int32Array(64);
  readonly #collided = new Map<string, number>();

  /** Where the term of an entry begins in `bytes`. */
  from(entry: number): number {
    return 4 * (entry + HEAD_WORDS);
  }

  to(entry: number): number {
    return 4 * (entry + HEAD_WORDS) + this.words[entry + LENGTH]!;
  }

  groupOf(entry: number): number {
    return this.words[entry + GROUP]!;
  }

  /** The entry of the term that lies in a text from `start` to `end`. It is added if it is new. */
  entryOf(group: number, text: string, start = 0, end: number = text.length): number {
    const entry = this.#reserve(group, end - start);
    const { words } = this;
    let next = entry + HEAD_WORDS;
    let bits = 0;
    let word = 0;
    // Whole words are stored: a processor stalls when it loads a word that it has just stored byte by byte.
    for (let at = start, shift = 0; at < end; at++) {
      const code = codeUnitAt(text, at);
      bits |= code;
      word |= code << (shift ^ FIRST_BYTE_SHIFT);
      if ((shift += 8) < 32) continue;
      words[next++] = word;
      word = shift = 0;
    }
    words[next] = word;
    return bits < 0x80 ? this.#enter() : this.#entryOfUnicode(group, text, start, end);
  }

  #entryOfUnicode(group: number, text: string, start: number, end: number): number {
    const entry = this.#reserve(group, 3 * (end - start));
    let to = this.from(entry);
    for (let at = start; at < end; at++) {
      const point = at + 1 < end ? text.codePointAt(at)! : text.charCodeAt(at);
      to = writePoint(point, this.bytes, to);
      if (point > 0xffff) at++;
    }
    this.words[entry + LENGTH] = to - this.from(entry);
    while (to % 4 !== 0) this.bytes[to++] = 0;
    return this.#enter();
  }

  entryOfBytes(group: number, term: Uint8Array): number {
    const from = this.from(this.#reserve(group, term.length));
    for (let at = 0; at < term.length; at++) this.bytes[from + at] = term[at]!;
    return this.#enter();
  }

  /** Begins an entry behind the last one. */
  #reserve(group: number, length: number): number {
    const entry = this.#used;
    const last = entry + HEAD_WORDS + (length >> 2);
    if (last >= this.words.length) {
      const grown = new Int32Array(2 * last);
      grown.set(this.words);
      this.words = grown;
      this.bytes = new Uint8Array(grown.buffer);
    }
    const { words } = this;
    words[entry] = words[last] = 0; // zeros fill the last word, so that terms are compared by whole words
    words[entry + GROUP] = group;
    words[entry + LENGTH] = length;
    return entry;
  }

  /** Keeps what was written behind the last entry, unless an entry equals it. */
  #enter(): number {
    const staged = this.#used;
    const entry = this.#findOrLink(staged);
    if (entry !== staged) return entry;
    this.#used = this.#after(staged);
    if (++this.#count * 2 > this.#slots.length) {
      this.#slots = new Int32Array(4 * this.#slots.length);
      this.#collided.clear();
      for (let next = 1; next < this.#used; next = this.#after(next)) this.#findOrLink(next);
    }
    return entry;
  }

  #after(entry: number): number {
    return entry + HEAD_WORDS + ((this.words[entry + LENGTH]! + 3) >> 2);
  }

  #findOrLink(entry: number): number {
    const { words } = this;
    const slots = this.#slots;
    const size = this.#after(entry) - entry;
    let hash = 0;
    for (let at = GROUP; at < size; at++) {
      hash = Math.imul(hash ^ words[entry + at]!, 0x9e37_79b1);
      hash ^= hash >>> 15;
    }
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = (hash + probe) & (slots.length - 1);
      const other = slots[slot]!;
      if (other === 0) return (slots[slot] = entry);
      let at = GROUP;
      while (at < size && words[other + at] === words[entry + at]) at++;
      if (at === size) return other;
    }
    const key = byteString(this.bytes, 4 * (entry + GROUP), this.to(entry));
    if (!this.#collided.has(key)) this.#collided.set(key, entry);
    return this.#collided.get(key)!;
  }

  /**
   * All entries by group, and within a group by their bytes: a radix sort from the first byte on.
   *
   * @param groups All groups, in the order wanted.
   */
  async sorted(groups: readonly number[], turns: Turns): Promise<Int32Array> {
    const ends = new Int32Array(groups.length);
    for (let entry = 1; entry < this.#used; entry = this.#after(entry))
      ends[this.groupOf(entry)]!++;
    /** Ranges that are still to be sorted: where each begins and ends, and how many bytes its terms are known to share. */
    const ranges: number[] = [];
    let start = 0;
    for (const group of groups) {
      const count = ends[group]!;
      ends[group] = start;
      ranges.push(start, (start += count), 0);
    }
    const sort = {
      entries: new Int32Array(this.#count),
      spare: new Int32Array(this.#count),
      ends: new Int32Array(257),
      ranges,
    };
    for (let entry = 1; entry < this.#used; entry = this.#after(entry))
      sort.entries[ends[this.groupOf(entry)]!++] = entry;
    while (!this.#sortSome(sort)) await turns.wait();
    return sort.entries;
  }

  /** @returns Whether all is sorted. */
  #sortSome(sort: RadixSort): boolean {
    const { ranges } = sort;
    for (let done = 0; ranges.length > 0 && done < ENTRIES_PER_LOOK;) {
      const depth = ranges.pop()!;
      const to = ranges.pop()!;
      const from = ranges.pop()!;
      if (to - from < RADIX_ENTRIES_MIN) this.#insertionSort(sort.entries, from, to, depth);
      else this.#distribute(sort, from, to, depth);
      done += to - from;
    }
    return ranges.length === 0;
  }

  #distribute(
    { entries, spare, ends, ranges }: RadixSort,
    from: number,
    to: number,
    depth: number,
  ): void {
    ends.fill(0);
    for (let at = from; at < to; at++) ends[this.#digit((spare[at] = entries[at]!), depth)]!++;
    for (let digit = 0, start = from; digit < ends.length; digit++) {
      const count = ends[digit]!;
      if (count > 1) ranges.push(start, start + count, depth + 1);
      ends[digit] = start;
      start += count;
    }
    for (let at = from; at < to; at++)
      entries[ends[this.#digit(spare[at]!, depth)]!++] = spare[at]!;
  }

  /** A byte of a term plus 1, or 0 behind its end. */
  #digit(entry: number, depth: number): number {
    return depth < this.words[entry + LENGTH]! ? this.bytes[this.from(entry) + depth]! + 1 : 0;
  }

  #insertionSort(entries: Int32Array, from: number, to: number, depth: number): void {
    for (let next = from + 1; next < to; next++) {
      const entry = entries[next]!;
      let at = next;
      for (; at > from && this.#isBefore(entry, entries[at - 1]!, depth); at--)
        entries[at] = entries[at - 1]!;
      entries[at] = entry;
    }
  }

  /** The terms differ, so the loop ends. */
  #isBefore(left: number, right: number, depth: number): boolean {
    for (let at = depth; ; at++) {
      const order = this.#digit(left, at) - this.#digit(right, at);
      if (order !== 0) return order < 0;
    }
  }
}

interface RadixSort {
  readonly entries: Int32Array;
  readonly spare: Int32Array;
  readonly ends: Int32Array;
  readonly ranges: number[];
}
