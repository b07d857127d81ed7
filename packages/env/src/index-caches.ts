/** What the caches of indexes take together where memory is not short. */
export const INDEX_CACHES_BYTES: number = 160 << 20;

/** The memory of the caches that indexes keep beside the page cache. All engines of a process, and its reads of the past, share it. */
export class IndexCaches {
  readonly limitBytes: number;
  readonly #caches = new Map<string, unknown>();
  #userCount = 0;

  constructor(limitBytes: number = INDEX_CACHES_BYTES) {
    this.limitBytes = limitBytes;
  }

  /** The cache of a kind. The first call makes it, with the bytes that it may take. */
  of<T>(kind: keyof typeof PARTS, make: (bytes: number) => T): T {
    if (!this.#caches.has(kind))
      this.#caches.set(kind, make(Math.floor((this.limitBytes * PARTS[kind]) / 10)));
    return this.#caches.get(kind) as T;
  }

  /** A number that keeps the keys of one user apart from those of all others, which may read another store. */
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
