import { ObjectId, isDate } from "@kvs/codec/internal";
import { enlarged } from "../enlarged.ts";
import { type Value } from "../expression/evaluation.ts";
import { MISSING, valueEnd } from "./encoded-values.ts";
import { type Slot } from "./slots.ts";

/** A longer key is rare, and is left to the caller. */
const KEY_BYTES_MAX = 256;
/** Bounds the work for keys that were chosen to collide. The hash table is at most half full. */
const PROBES_MAX = 16;
const FIRST_CAPACITY = 16;
/** Doubling the hash table cannot pause, and takes some milliseconds at this size. */
const KEYS_MAX = 1 << 19;
/** A key takes two cells of the hash table, its hash and its end. */
const ENTRY_BYTES = 16;

/** Begins a decoded value, and is followed by its `Kind`. No encoded value begins with this byte. */
const DECODED_TOKEN = 0xc1;
const Kind = { MISSING: 0, NULL: 1, FALSE: 2, TRUE: 3, NUMBER: 4, DATE: 5, ID: 6, STRING: 7 };
/** Filled before each use in the same call. */
const double = new Float64Array(1);
const doubleBytes = new Uint8Array(double.buffer);

/**
 * Numbers distinct keys from 0 on, by their bytes. A key is a list of values, which may be encoded
 * or decoded: call `begin`, append each value, and call `end`.
 *
 * Equal values may have different bytes, as `1` and `1.0` do. So this is a cache, in which a caller
 * finds what it has learned from comparing values, and it may refuse any key.
 */
export class EncodedKeys {
  count = 0;
  readonly #tryReserve: (bytes: number) => boolean;
  /** The keys, one after the other. The key that is being looked up follows the last. */
  #bytes = new Uint8Array(2 * KEY_BYTES_MAX);
  /** The end of that key, and its room for more bytes. A refused key has negative room. */
  #end = 0;
  #room = 0;
  /** Key `n` lies in [#starts[n], #starts[n + 1]). */
  #starts = new Int32Array(FIRST_CAPACITY + 1);
  #hashes = new Int32Array(FIRST_CAPACITY);
  /** Open addressing. A cell holds a key's number plus 1, or 0 if it is free. */
  #cells = new Int32Array(2 * FIRST_CAPACITY);

  /** @param tryReserve Is asked before the cache grows by so many bytes. */
  constructor(tryReserve: (bytes: number) => boolean) {
    this.#tryReserve = tryReserve;
  }

  /** Returns the number of a key that is one slot's value, or -1 if the key is refused. */
  numberOf({ bytes, at, isInArray }: Slot): number {
    if (isInArray) return -1;
    this.begin();
    this.appendEncoded(bytes, at);
    return this.end();
  }

  begin(): void {
    this.#end = this.#starts[this.count]!;
    this.#room = KEY_BYTES_MAX;
  }

  /** Appends the encoded value at `at`, which may be `MISSING`. */
  appendEncoded(bytes: Uint8Array, at: number): void {
    if (at === MISSING) this.#appendKind(Kind.MISSING);
    else this.#appendBytes(bytes, at, valueEnd(bytes, at));
  }

  /** Appends a decoded value. An object, an array or a rare type makes the key a refused one. */
  appendDecoded(value: Value): void {
    if (typeof value === "string") this.#appendString(value);
    else if (typeof value === "number") this.#appendNumber(Kind.NUMBER, value);
    else if (typeof value === "boolean") this.#appendKind(value ? Kind.TRUE : Kind.FALSE);
    else if (value === undefined) this.#appendKind(Kind.MISSING);
    else if (value === null) this.#appendKind(Kind.NULL);
    else if (isDate(value)) this.#appendNumber(Kind.DATE, value.getTime());
    else if (value instanceof ObjectId) {
      const { bytes } = value;
      this.#appendKind(Kind.ID);
      this.#appendBytes(bytes, 0, bytes.length);
    } else this.#room = -1;
  }

  /** Returns the number of the key, or -1 if the key is refused. */
  end(): number {
    if (this.#room < 0) return -1;
    const bytes = this.#bytes;
    const start = this.#starts[this.count]!;
    const end = this.#end;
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

  #appendKind(kind: number): void {
    if ((this.#room -= 2) < 0) return;
    this.#bytes[this.#end++] = DECODED_TOKEN;
    this.#bytes[this.#end++] = kind;
  }

  #appendBytes(bytes: Uint8Array, from: number, to: number): void {
    if ((this.#room -= to - from) < 0) return;
    const target = this.#bytes;
    let end = this.#end;
    for (let at = from; at < to; at++) target[end++] = bytes[at]!;
    this.#end = end;
  }

  #appendNumber(kind: number, value: number): void {
    double[0] = value;
    this.#appendKind(kind);
    this.#appendBytes(doubleBytes, 0, doubleBytes.length);
  }

  /** Writes the length in one byte, and each code unit in two. */
  #appendString(text: string): void {
    this.#appendKind(Kind.STRING);
    if ((this.#room -= 1 + 2 * text.length) < 0) return;
    const target = this.#bytes;
    let end = this.#end;
    target[end++] = text.length;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      target[end++] = unit;
      target[end++] = unit >>> 8;
    }
    this.#end = end;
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
