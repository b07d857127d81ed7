/** Entries deleted after which a new map takes over; more if more are there, for they are copied. */
const DELETIONS_PER_MAP = 1024;

/**
 * A map for entries that are constantly added and removed, such as requests in progress.
 *
 * A `Map` whose entries change replaces its hash table from time to time, and each old table refers
 * to the next one, for the sake of iterators. Once one table is promoted to the old generation, V8
 * treats all later tables, and every entry that was ever in them, as reachable until its next full
 * collection. With a plain `Map`, the garbage collector spent a third of all CPU time copying
 * finished transactions. Switching to a new `Map` breaks that chain.
 *
 * A loop that adds entries while it iterates may see entries that have been deleted in the
 * meantime, and may miss the new entries.
 *
 * Code that runs for each request must avoid three other ways in which a dead object in the old
 * generation keeps young objects alive. V8 allocates the getters of an object literal in the old
 * generation, so use a class. It does the same with a function literal that is assigned to a
 * property, so assign a variable. And a node that is removed from a linked list must have its links
 * cleared.
 */
export class FreshMap<K, V> {
  #map = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    if (this.#deletions >= DELETIONS_PER_MAP && this.#deletions >= this.#map.size) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    this.#map.set(key, value);
  }

  /** Removes an entry, and returns whether it existed. */
  delete(key: K): boolean {
    const isFound = this.#map.delete(key);
    if (isFound) this.#deletions++;
    return isFound;
  }

  /** Returns the keys in insertion order. */
  keys(): IterableIterator<K> {
    return this.#map.keys();
  }

  values(): IterableIterator<V> {
    return this.#map.values();
  }

  [Symbol.iterator](): IterableIterator<[K, V]> {
    return this.#map.entries();
  }
}
