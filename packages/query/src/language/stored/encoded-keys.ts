import { enlarged } from "../enlarged.ts";
import { MISSING, valueEnd } from "./encoded-values.ts";
import { type Slot } from "./slots.ts";

/** A longer key is rare, and is left to the caller. */
const KEY_BYTES_MAX = 256;
/** Bounds the work for keys that were chosen to collide. The hash table is at most half full. */
const PROBES_MAX = 16;
/** Stands for a missing value. No encoded value begins with this byte. */
const MISSING_TOKEN = 0xc1;
const FIRST_CAPACITY = 16;
/** Doubling the hash table cannot pause, and takes some milliseconds at this size. */
const KEYS_MAX = 1 << 19;
/** A key takes two cells of the hash table, its hash and its end. */
const ENTRY_BYTES = 16;

/**
 * Numbers the distinct combinations of encoded values in some slots, from 0 on, without decoding
 * them. Equal values may have different bytes, as `1` and `1.0` do. So this is a cache, in which a
 * caller finds what it has learned from the decoded values, and it may refuse any key.
 */
export class EncodedKeys {
  count = 0;
  readonly #slots: readonly Slot[];
  readonly #tryReserve: (bytes: number) => boolean;
  /** The keys, one after the other. The key that is being looked up follows the last. */
  #bytes = new Uint8Array(2 * KEY_BYTES_MAX);
  /** Key `n` lies in [#starts[n], #starts[n + 1]). */
  #starts = new Int32Array(FIRST_CAPACITY + 1);
  #hashes = new Int32Array(FIRST_CAPACITY);
  /** Open addressing. A cell holds a key's number plus 1, or 0 if it is free. */
  #cells = new Int32Array(2 * FIRST_CAPACITY);

  /** @param tryReserve Is asked before the cache grows by so many bytes. */
  constructor(slots: readonly Slot[], tryReserve: (bytes: number) => boolean) {
    this.#slots = slots;
    this.#tryReserve = tryReserve;
  }

  /** Returns the number of the key that the slots show, or -1 if the key is refused. */
  numberOf(): number {
    const start = this.#starts[this.count]!;
    const end = this.#append(start);
    if (end < 0) return -1;
    const bytes = this.#bytes;
    let hash = 0x811c_9dc5 | 0; // FNV-1a
    for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
    hash ^= hash >>> 15;
    const cells = this.#cells;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const number = cells[(hash + probe) & (cells.length - 1)]! - 1;
      if (number < 0) return this.#add(hash, end);
      if (this.#hashes[number] === hash && this.#isKey(number, start, end)) return number;
    }
    return -1;
  }

  /** Copies the values of the slots to `start`. Returns their end, or -1. */
  #append(start: number): number {
    const slots = this.#slots;
    const target = this.#bytes;
    let end = start;
    for (let index = 0; index < slots.length; index++) {
      const { bytes, at, isInArray } = slots[index]!;
      const length = at === MISSING ? 1 : valueEnd(bytes, at) - at;
      if (isInArray || end + length - start > KEY_BYTES_MAX) return -1;
      if (at === MISSING) target[end++] = MISSING_TOKEN;
      else for (let next = at; next < at + length; next++) target[end++] = bytes[next]!;
    }
    return end;
  }

  #isKey(number: number, start: number, end: number): boolean {
    const bytes = this.#bytes;
    let own = this.#starts[number]!;
    if (this.#starts[number + 1]! - own !== end - start) return false;
    for (let at = start; at < end; at++) if (bytes[at] !== bytes[own++]) return false;
    return true;
  }

  #add(hash: number, end: number): number {
    if (this.count === this.#hashes.length && !this.#growTable()) return -1;
    if (end + KEY_BYTES_MAX > this.#bytes.length) {
      if (!this.#tryReserve(this.#bytes.length)) return -1;
      this.#bytes = enlarged(this.#bytes, 2 * this.#bytes.length);
    }
    this.#hashes[this.count] = hash;
    this.#starts[this.count + 1] = end;
    this.#enter(this.count);
    return this.count++;
  }

  #growTable(): boolean {
    const { count } = this;
    if (count === KEYS_MAX || !this.#tryReserve(count * ENTRY_BYTES)) return false;
    this.#starts = enlarged(this.#starts, 2 * count + 1);
    this.#hashes = enlarged(this.#hashes, 2 * count);
    this.#cells = new Int32Array(4 * count);
    for (let number = 0; number < count; number++) this.#enter(number);
    return true;
  }

  /** A key that finds no free cell is forgotten, and gets a new number when it comes again. */
  #enter(number: number): void {
    const cells = this.#cells;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const cell = (this.#hashes[number]! + probe) & (cells.length - 1);
      if (cells[cell] !== 0) continue;
      cells[cell] = number + 1;
      return;
    }
  }
}
