import { assert } from "@kvs/env/internal";
import { type PageId } from "./page-id.ts";
import { type Frame } from "./page-miss.ts";

/** What the table answers for a page that is not there. */
export const ABSENT = -1;

const LEAF_BITS = 8;
const LEAF_ENTRIES = 1 << LEAF_BITS;
const LEAF_MASK = LEAF_ENTRIES - 1;
const DIRECTORY_ENTRIES_FIRST = 64;
const LEAVES_FIRST = 8;
const ID_MAX = 0xffff_ffff;

/**
 * Which frame holds a page: a directory of leaves of 256 frames each. A look-up is two loads.
 *
 * Leaf 0 is empty and stands for all that hold nothing; a leaf that becomes empty is used again. So
 * there are never more leaves than resident pages, and one page with a huge id costs its directory:
 * a quarter of a byte for each page id below it.
 */
export class PageTable {
  /** Where in `#leaves` the leaf of 256 page ids begins. */
  #directory = new Int32Array(DIRECTORY_ENTRIES_FIRST);
  #leaves = new Int32Array(LEAVES_FIRST * LEAF_ENTRIES).fill(ABSENT);
  /** Pages in each leaf. */
  #counts = new Uint16Array(LEAVES_FIRST);
  /** Of them, those that are marked. */
  #marks = new Uint16Array(LEAVES_FIRST);
  readonly #freeLeaves: number[] = [];
  /** Leaves ever used, the empty one included. */
  #leafCount = 1;

  /** The frame of this page, or `ABSENT`. */
  get(id: PageId): Frame {
    const at = id >>> LEAF_BITS;
    if (at >= this.#directory.length) return ABSENT;
    return this.#leaves[this.#directory[at]! + (id & LEAF_MASK)]!;
  }

  /** Notes where a page is that was nowhere. */
  add(id: PageId, frame: Frame): void {
    assert(this.get(id) === ABSENT, "a page is in one frame");
    const at = id >>> LEAF_BITS;
    if (at >= this.#directory.length) this.#growDirectory(at);
    let from = this.#directory[at]!;
    if (from === 0) {
      from = this.#takeLeaf();
      this.#directory[at] = from;
    }
    this.#leaves[from + (id & LEAF_MASK)] = frame;
    this.#counts[from >>> LEAF_BITS]! += 1;
  }

  /** Forgets where a page was. */
  remove(id: PageId): void {
    assert(this.get(id) !== ABSENT, "only a page that is there is removed");
    const at = id >>> LEAF_BITS;
    const from = this.#directory[at]!;
    this.#leaves[from + (id & LEAF_MASK)] = ABSENT;
    const leaf = from >>> LEAF_BITS;
    this.#counts[leaf]! -= 1;
    if (this.#counts[leaf] !== 0) return;
    this.#directory[at] = 0;
    this.#freeLeaves.push(leaf);
  }

  /** Marks a page that is there and not marked, or takes the mark off one: for `findMarked`. */
  mark(id: PageId, isMarked: boolean): void {
    const leaf = this.#directory[id >>> LEAF_BITS]! >>> LEAF_BITS;
    assert(leaf !== 0, "only a page that is there is marked");
    this.#marks[leaf]! += isMarked ? 1 : -1;
  }

  /**
   * The frame of the first page from number `from` on that `accept` takes, or `ABSENT`. `accept` must
   * refuse pages that are not marked.
   *
   * Cost: about a nanosecond for each 256 page ids passed over, and 256 for each leaf with a mark.
   */
  findMarked(from: number, accept: (frame: Frame) => boolean): Frame {
    if (from > ID_MAX) return ABSENT;
    let entry = from & LEAF_MASK;
    for (let at = from >>> LEAF_BITS; at < this.#directory.length; at++) {
      const leaf = this.#directory[at]!;
      for (; entry < LEAF_ENTRIES && this.#marks[leaf >>> LEAF_BITS]! > 0; entry++) {
        const frame = this.#leaves[leaf + entry]!;
        if (frame !== ABSENT && accept(frame)) return frame;
      }
      entry = 0;
    }
    return ABSENT;
  }

  /** Bytes that the table takes. */
  get sizeBytes(): number {
    const perLeaf = this.#counts.byteLength + this.#marks.byteLength;
    return this.#directory.byteLength + this.#leaves.byteLength + perLeaf;
  }

  #growDirectory(at: number): void {
    let length = this.#directory.length;
    while (length <= at) length *= 2;
    const directory = new Int32Array(length);
    directory.set(this.#directory);
    this.#directory = directory;
  }

  #takeLeaf(): number {
    const reused = this.#freeLeaves.pop();
    if (reused !== undefined) return reused << LEAF_BITS;
    if (this.#leafCount === this.#counts.length) {
      const leaves = new Int32Array(2 * this.#leaves.length);
      leaves.set(this.#leaves);
      this.#leaves = leaves;
      const counts = new Uint16Array(2 * this.#counts.length);
      counts.set(this.#counts);
      this.#counts = counts;
      const marks = new Uint16Array(counts.length);
      marks.set(this.#marks);
      this.#marks = marks;
    }
    const from = this.#leafCount++ << LEAF_BITS;
    this.#leaves.fill(ABSENT, from, from + LEAF_ENTRIES); // only now: leaves that are never written take no memory
    return from;
  }
}
