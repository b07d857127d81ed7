/** What a cache holds. Its user keeps the value, and finds it without the cache. */
export interface CacheEntry {
  /** It must not change while the entry is in the cache. */
  readonly bytes: number;
  /** The database that it belongs to, if that is known. */
  readonly owner: string | undefined;
  /** Set it at a hit, and the entry is passed over once when its turn to go comes. */
  isUsed?: boolean;
  /** The entry has lost its room. It must not call the cache. */
  evict(): void;
}

/** A full cache shrinks to this part, so that it compares its owners once for many entries. */
const KEPT_PART = 15 / 16;

/**
 * Decides what stays in a cache that several owners fill. One owner alone may use all of it. When it is full, the owners that hold
 * most lose their oldest entries, so an owner that holds less than an equal part loses nothing.
 *
 * Unlike the room of a `MemoryBudget`, an entry can be taken back at any time, so nobody waits or is refused here.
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

  /** What the entries of one owner take together. */
  bytesOf(owner: string | undefined): number {
    return this.#held.get(owner)?.bytes ?? 0;
  }

  /** Adds an entry that it does not have. Any entry may be evicted within this call, also the new one. */
  add(entry: CacheEntry): void {
    let held = this.#held.get(entry.owner);
    if (held === undefined) this.#held.set(entry.owner, (held = { bytes: 0, entries: new Set() }));
    held.entries.add(entry);
    held.bytes += entry.bytes;
    this.#usedBytes += entry.bytes;
    if (this.#usedBytes > this.limitBytes) this.#shrink();
  }

  /** Takes an entry out without calling its `evict`. Does nothing if the cache does not have it. */
  remove(entry: CacheEntry): void {
    const held = this.#held.get(entry.owner);
    if (held?.entries.delete(entry) !== true) return;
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

/** The highest level to which the largest amounts can be cut so that all add up to `total`; `Infinity` if they are less already. */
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
