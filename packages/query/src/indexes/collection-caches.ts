import type { CacheEntry, CacheGroup, FairCache } from "@kvs/env/internal";

/** By the space of the collection. No inner map is empty. */
type Entries = Map<number, Map<CacheEntry, FairCache>>;

/**
 * Tracks the entries that each collection has in the index caches. Those caches outlive collections, engines and past versions,
 * and would otherwise keep their entries until they are full.
 */
export class CollectionCaches {
  readonly #entries: Entries = new Map();

  /** Those of the collections that have entries. */
  get spaces(): Iterable<number> {
    return this.#entries.keys();
  }

  groupOf(space: number): CacheGroup {
    return new CollectionGroup(this.#entries, space);
  }

  /** Evicts the entries of one collection. A query that is still running may add new ones. */
  evict(space: number): void {
    for (const [entry, cache] of this.#entries.get(space) ?? []) {
      cache.remove(entry);
      entry.evict();
    }
  }

  evictAll(): void {
    for (const space of this.spaces) this.evict(space);
  }
}

class CollectionGroup implements CacheGroup {
  readonly #entries: Entries;
  readonly #space: number;

  constructor(entries: Entries, space: number) {
    this.#entries = entries;
    this.#space = space;
  }

  add(entry: CacheEntry, cache: FairCache): void {
    const entries = this.#entries.get(this.#space) ?? new Map<CacheEntry, FairCache>();
    this.#entries.set(this.#space, entries.set(entry, cache));
  }

  delete(entry: CacheEntry): void {
    const entries = this.#entries.get(this.#space)!;
    entries.delete(entry);
    if (entries.size === 0) this.#entries.delete(this.#space);
  }
}
