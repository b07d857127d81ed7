/** The total size of the index caches when memory is plentiful. */
export const INDEX_CACHES_BYTES: number = 160 << 20;

/**
 * The memory for the caches that indexes use in addition to the page cache. All engines of a
 * process share it, including those that read past versions.
 */
export class IndexCaches {
  readonly limitBytes: number;
  readonly #caches = new Map<string, unknown>();
  #userCount = 0;

  constructor(limitBytes: number = INDEX_CACHES_BYTES) {
    this.limitBytes = limitBytes;
  }

  /**
   * Returns the cache of this kind. The first call creates it by calling `make` with its size
   * limit.
   */
  of<T>(kind: keyof typeof PARTS, make: (bytes: number) => T): T {
    if (!this.#caches.has(kind))
      this.#caches.set(kind, make(Math.floor((this.limitBytes * PARTS[kind]) / 10)));
    return this.#caches.get(kind) as T;
  }

  /**
   * Returns a unique number, which separates one caller's cache keys from those of other callers,
   * who may be reading a different store.
   */
  newUser(): number {
    return ++this.#userCount;
  }
}

/** In tenths. */
const PARTS = {
  vectors: 4,
  /** Large stored shapes share this room. */
  searchPages: 2,
  pendingDocuments: 2,
  packedPoints: 1,
  plans: 1,
} as const;
