import { type CacheEntry, FairCache } from "@kvs/env";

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
  readonly #room: FairCache;
  readonly #owner: string | undefined;
  readonly #group: CacheEntry["evictionGroup"];

  /**
   * @param room A number of bytes, or the room that it shares with the caches of other owners.
   * @param owner As `CacheEntry.owner`.
   * @param group As `CacheEntry.evictionGroup`.
   */
  constructor(
    room: number | FairCache = 32 << 20,
    owner?: string,
    group?: CacheEntry["evictionGroup"],
  ) {
    this.#room = typeof room === "number" ? new FairCache(room) : room;
    this.#owner = owner;
    this.#group = group;
  }

  /** Of all owners. */
  get bytes(): number {
    return this.#room.usedBytes;
  }

  /** Puts a page into a segment's map, which must not have that slot yet. */
  add(pages: Map<number, CachedPage>, slot: number, value: unknown, bytes: number): void {
    const page = {
      value,
      bytes: bytes + OVERHEAD_BYTES,
      isUsed: false,
      owner: this.#owner,
      evictionGroup: this.#group,
      evict: () => void pages.delete(slot),
    };
    pages.set(slot, page);
    this.#room.add(page);
  }
}
