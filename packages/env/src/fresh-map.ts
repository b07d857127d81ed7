/** Entries deleted after which a new map takes over; more if more are there, for they are copied. */
const DELETIONS_PER_MAP = 1024;

/**
 * A map for entries that come and go all the time, such as requests under way.
 *
 * A `Map` whose entries change replaces its table every so often, and each old table refers to the next
 * one, for iterators. Once one of them has grown old, V8 takes all that follow, and every entry that was
 * ever in them, for reachable until its next full collection: transactions that were over long ago were
 * copied again and again, a third of all processor time. A new map begins a new chain.
 *
 * A loop that adds entries while it iterates may see some that were deleted meanwhile, and not see the
 * new ones.
 *
 * Code that runs for each request must avoid three other ways in which a dead object of the old space keeps young ones alive.
 * V8 puts the getters of an object literal into the old space, so use a class. It does the same with a function literal that
 * is assigned to a property, so assign a variable. And a node that leaves a linked list must have its links cleared.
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

  /** @returns Whether it was there. */
  delete(key: K): boolean {
    const isFound = this.#map.delete(key);
    if (isFound) this.#deletions++;
    return isFound;
  }

  /** In the order in which they were added. */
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
