/**
 * Keeps byte strings under keys in a fixed piece of memory.
 *
 * The memory is a ring: a new block goes behind the newest one and evicts the oldest ones that are in its way. A ring cannot
 * fragment, and a hit costs no bookkeeping. The price is that even a much-used block is evicted once in each round.
 */
export class BlockCache {
  readonly #ring: Uint8Array;
  readonly #blocks = new Map<string, Uint8Array>();
  /** What was written in the previous round and is still there, the oldest last. */
  #older: Entry[] = [];
  /** What was written in this round, the oldest first. */
  #newer: Entry[] = [];
  #end = 0;

  /** @internal */
  constructor(ring: Uint8Array) {
    this.#ring = ring;
  }

  /** The block under that key. It is valid until the next `set`, so do not hold it across an `await`. */
  get(key: string): Uint8Array | undefined {
    return this.#blocks.get(key);
  }

  /**
   * Copies a block into the cache, in place of any other under that key.
   *
   * @returns The copy, valid until the next `set`; or the block itself, if it is larger than the cache.
   */
  set(key: string, block: Uint8Array): Uint8Array {
    this.#blocks.delete(key);
    const roomBytes = Math.max(block.length, ROOM_BYTES_MIN);
    if (roomBytes > this.#ring.length) return block;
    if (this.#end + roomBytes > this.#ring.length) {
      this.#evictBefore(this.#ring.length);
      this.#older = this.#newer.toReversed();
      this.#newer = [];
      this.#end = 0;
    }
    const start = this.#end;
    this.#end += roomBytes;
    this.#evictBefore(this.#end);
    const copy = this.#ring.subarray(start, start + block.length);
    copy.set(block);
    this.#newer.push({ key, start, copy });
    this.#blocks.set(key, copy);
    return copy;
  }

  #evictBefore(end: number): void {
    while (this.#older.length > 0 && this.#older.at(-1)!.start < end) {
      const { key, copy } = this.#older.pop()!;
      if (this.#blocks.get(key) === copy) this.#blocks.delete(key);
    }
  }
}

interface Entry {
  readonly key: string;
  readonly start: number;
  readonly copy: Uint8Array;
}

/** An entry takes some 250 bytes of the heap. With this much room for each, the size of the ring bounds the heap too. */
const ROOM_BYTES_MIN = 1024;
