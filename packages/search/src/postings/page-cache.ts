/** What the objects around a cached page take. */
const OVERHEAD_BYTES = 256;

export interface CachedPage {
  readonly value: unknown;
  readonly bytes: number;
  /** Set by whoever reads the page. */
  isUsed: boolean;
}

/**
 * Bounds the memory of the pages that segments keep. Any number of indexes may share one cache.
 *
 * A segment looks its pages up in a map of its own, and the cache only takes them out again. A page that was used since the
 * last look gets a second chance, so one pass of a merge does not push out what queries need.
 */
export class PageCache {
  readonly #capacityBytes: number;
  /** The oldest first, from `#first` on. */
  #queue: Resident[] = [];
  #first = 0;
  #bytes = 0;

  constructor(capacityBytes: number = 32 << 20) {
    this.#capacityBytes = capacityBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Puts a page into a segment's map, which must not have that slot yet. */
  add(pages: Map<number, CachedPage>, slot: number, value: unknown, bytes: number): void {
    const page = { value, bytes: bytes + OVERHEAD_BYTES, isUsed: false, pages, slot };
    pages.set(slot, page);
    this.#queue.push(page);
    this.#bytes += page.bytes;
    while (this.#bytes > this.#capacityBytes) this.#evictOrSpare();
    if (this.#first > this.#queue.length / 2) {
      this.#queue = this.#queue.slice(this.#first);
      this.#first = 0;
    }
  }

  #evictOrSpare(): void {
    const page = this.#queue[this.#first++]!;
    if (page.isUsed) {
      page.isUsed = false;
      this.#queue.push(page);
    } else {
      page.pages.delete(page.slot);
      page.value = undefined; // the queue keeps the entry for a while
      this.#bytes -= page.bytes;
    }
  }
}

interface Resident extends CachedPage {
  value: unknown;
  readonly pages: Map<number, CachedPage>;
  readonly slot: number;
}
