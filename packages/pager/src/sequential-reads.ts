import { type PageId } from "./page-id.ts";

/** Pages read ahead at most: 128 KiB, a few microseconds if the system has them in its memory. */
const PAGES_MAX = 32;
/** The share of the cache that may be read ahead. */
const CACHE_DIVISOR = 64;
/** A walk over leaves passes over so many other pages in between: parents and bitmaps. */
const GAP_MAX = 4;

/**
 * Notices who reads pages in the order of the file, as a scan does, and says how many to read with the
 * next one: twice as many each time. One walk is followed at a time.
 */
export class SequentialReads {
  readonly #pagesMax: number;
  #expected = -GAP_MAX;
  #count = 0;

  constructor(frameCount: number) {
    this.#pagesMax = Math.min(PAGES_MAX, Math.floor(frameCount / CACHE_DIVISOR));
  }

  /** How many pages to read as well, behind the `count` from this one on that were just read. */
  pagesBehind(id: PageId, count: number = 1): number {
    const isNext = id >= this.#expected && id < this.#expected + GAP_MAX;
    this.#count = isNext ? Math.min(Math.max(1, 2 * this.#count), this.#pagesMax) : 0;
    this.#expected = id + count + this.#count;
    return this.#count;
  }
}
