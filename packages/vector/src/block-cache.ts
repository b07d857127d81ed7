import { type CacheEntry, FairCache } from "@kvs/env";

/**
 * Keeps byte strings under keys in a fixed piece of memory.
 *
 * A `FairCache` decides which blocks stay. The memory is a ring: a new block goes behind the newest one, and a block in its way
 * that stays is moved there first. So the ring cannot fragment, and a hit costs no bookkeeping. The price is that even a
 * much-used block is evicted when it is the oldest of an owner that has to make room.
 */
export class BlockCache {
  readonly #ring: Uint8Array;
  readonly #room: FairCache;
  readonly #blocks = new Map<string, Entry>();
  /** What was written in the previous round and is not overwritten yet, the oldest last. */
  #older: Entry[] = [];
  /** What was written in this round, the oldest first. */
  #newer: Entry[] = [];
  #end = 0;

  /** @internal */
  constructor(ring: Uint8Array) {
    this.#ring = ring;
    this.#room = new FairCache(ring.length);
  }

  get limitBytes(): number {
    return this.#ring.length;
  }

  /** The block under that key. It is valid until the next `set` or `reserve`, so do not hold it across an `await`. */
  get(key: string): Uint8Array | undefined {
    return this.#blocks.get(key)?.copy;
  }

  /**
   * Copies a block from outside the cache into it, in place of any other under that key.
   *
   * @param owner As `CacheEntry.owner`.
   * @returns The copy, valid until the next `set`; or the block itself, if its owner has no room for it.
   */
  set(key: string, block: Uint8Array, owner?: string): Uint8Array {
    const copy = this.reserve(key, block.length, owner);
    copy?.set(block);
    return copy ?? block;
  }

  /**
   * As `set`, for a caller that puts a block together in place. It must write every byte before it calls the cache again.
   *
   * @returns `undefined` if the owner has no room.
   */
  reserve(key: string, length: number, owner?: string): Uint8Array | undefined {
    const earlier = this.#blocks.get(key);
    if (earlier !== undefined) this.#room.remove(earlier);
    this.#blocks.delete(key);
    const bytes = Math.max(length, ROOM_BYTES_MIN);
    if (bytes > this.#ring.length) return undefined;
    const evict = (): void => void this.#blocks.delete(key);
    const entry: Entry = {
      key,
      bytes,
      owner,
      evict,
      start: 0,
      copy: this.#ring.subarray(0, length),
    };
    this.#blocks.set(key, entry);
    this.#room.add(entry);
    if (!this.#blocks.has(key)) return undefined;
    this.#freeAtEnd(bytes);
    this.#append(entry);
    return entry.copy;
  }

  /** All blocks that stay fit the ring together with the new one, so this ends within the next round. */
  #freeAtEnd(bytes: number): void {
    while (this.#end + bytes > (this.#older.at(-1)?.start ?? this.#ring.length)) {
      const next = this.#older.pop();
      if (next === undefined) {
        this.#older = this.#newer.toReversed();
        this.#newer = [];
        this.#end = 0;
      } else if (this.#blocks.get(next.key) === next) this.#pass(next);
    }
  }

  /** Moves or evicts a block that is in the way. */
  #pass(entry: Entry): void {
    if (this.#room.bytesOf(entry.owner) > MOVED_PART_MAX * this.#ring.length) {
      this.#room.remove(entry);
      entry.evict();
    } else {
      this.#ring.copyWithin(this.#end, entry.start, entry.start + entry.copy.length);
      this.#append(entry);
    }
  }

  /** Notes that the block of an entry now lies at the end. */
  #append(entry: Entry): void {
    entry.start = this.#end;
    entry.copy = this.#ring.subarray(entry.start, entry.start + entry.copy.length);
    this.#end += entry.bytes;
    this.#newer.push(entry);
  }
}

interface Entry extends CacheEntry {
  readonly key: string;
  start: number;
  copy: Uint8Array;
}

/**
 * An owner that fills more of the ring than this loses a block that is in the way. Collecting the few gaps of a full ring would
 * move many blocks for each new one.
 */
const MOVED_PART_MAX = 3 / 4;
/** An entry takes some 300 bytes of the heap. With this much room for each, the size of the ring bounds the heap too. */
const ROOM_BYTES_MIN = 1024;
