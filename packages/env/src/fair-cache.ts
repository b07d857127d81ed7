/** An entry of a `FairCache`. The caller stores the value and looks it up without the cache. */
export interface CacheEntry {
  /** The entry's size. It must not change while the entry is in the cache. */
  readonly bytes: number;
  /** The database that the entry belongs to, if known. */
  readonly owner: string | undefined;
  /** The entries that become useless together with this one. */
  readonly evictionGroup?: CacheGroup | undefined;
  /**
   * Whether the entry was used recently. Set it on a cache hit, and eviction skips the entry once.
   */
  isUsed?: boolean;
  /** Called when the entry is evicted. It must not call the cache. */
  evict(): void;
}

/** Is told when one of its entries enters or leaves a cache, so that it can evict them all at once. */
export interface CacheGroup {
  add(entry: CacheEntry, cache: FairCache): void;
  delete(entry: CacheEntry): void;
}

/** A full cache shrinks to this part, so that it compares its owners once for many entries. */
const KEPT_PART = 15 / 16;

/**
 * The eviction policy for a cache that several owners share. A single owner may use the whole
 * cache. When the cache is full, the owners that hold the most lose their oldest entries, so an
 * owner that holds less than an equal share loses nothing.
 *
 * Unlike a reservation in a `MemoryBudget`, an entry can be evicted at any time, so callers never
 * wait and are never refused.
 */
export class FairCache {
  readonly limitBytes: number;
  /** The entries of each owner, the oldest first. No set is empty. */
  readonly #held = new Map<string | undefined, { bytes: number; entries: Set<CacheEntry> }>();
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Returns the total size of one owner's entries. */
  bytesOf(owner: string | undefined): number {
    return this.#held.get(owner)?.bytes ?? 0;
  }

  /**
   * Adds an entry, which must not be in the cache yet. The call may evict any entry, including the
   * new one.
   */
  add(entry: CacheEntry): void {
    let held = this.#held.get(entry.owner);
    if (held === undefined) this.#held.set(entry.owner, (held = { bytes: 0, entries: new Set() }));
    held.entries.add(entry);
    entry.evictionGroup?.add(entry, this);
    held.bytes += entry.bytes;
    this.#usedBytes += entry.bytes;
    if (this.#usedBytes > this.limitBytes) this.#shrink();
  }

  /**
   * Removes an entry without calling its `evict`. Does nothing if the entry is not in the cache.
   */
  remove(entry: CacheEntry): void {
    const held = this.#held.get(entry.owner);
    if (held?.entries.delete(entry) !== true) return;
    entry.evictionGroup?.delete(entry);
    held.bytes -= entry.bytes;
    this.#usedBytes -= entry.bytes;
    if (held.entries.size === 0) this.#held.delete(entry.owner);
  }

  /** Evicts all entries. */
  clear(): void {
    for (const { entries } of this.#held.values()) for (const entry of entries) this.#evict(entry);
  }

  #evict(entry: CacheEntry): void {
    this.remove(entry);
    entry.evict();
  }

  #shrink(): void {
    const amounts = Array.from(this.#held.values(), ({ bytes }) => bytes);
    const levelBytes = fairLevel(amounts, this.limitBytes * KEPT_PART);
    for (const held of this.#held.values()) {
      for (const entry of held.entries) {
        if (held.bytes <= levelBytes) break;
        if (entry.isUsed === true) {
          entry.isUsed = false;
          held.entries.delete(entry);
          held.entries.add(entry); // this loop meets it again
        } else this.#evict(entry);
      }
    }
  }
}

/**
 * Returns the limit at which each amount must be capped so that the capped amounts add up to
 * `total`. Returns `Infinity` if their sum does not exceed `total` without a cap.
 */
export function fairLevel(amounts: Iterable<number>, total: number): number {
  const rising = Float64Array.from(amounts).toSorted();
  let left = total;
  for (const [at, amount] of rising.entries()) {
    const level = left / (rising.length - at);
    if (amount > level) return level;
    left -= amount;
  }
  return Infinity;
}
