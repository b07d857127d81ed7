/** The batches of entries that scans return, and the memory in which they are gathered. */
import { type OverflowValue, TREE_KEY_BYTES_MAX } from "@kvs/btree/internal";
import { assert } from "@kvs/env/internal";
import { type Timestamp } from "../base/timestamp.ts";

const NO_BYTES = new Uint8Array(0);

/** Entries and bytes of one batch at most: about a millisecond of work. */
export const BATCH_ENTRIES_MAX = 512;
const BATCH_BYTES_SOFT: number = 1 << 20;

/** A key, value and version returned by a scan. The bytes are copies that belong to the caller. */
export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly version: Timestamp;
}

/** Whether entries are enough for a batch. */
export function isBatchFull(count: number, bytes: number): boolean {
  return count >= BATCH_ENTRIES_MAX || bytes >= BATCH_BYTES_SOFT;
}

/**
 * Consecutive entries of a scan, stored in one buffer that belongs to the reader, with no object
 * per entry. `key` and `value` return typed-array views of that buffer, so keeping such a view
 * keeps the whole buffer in memory. Use `slice` to copy what you keep.
 */
export class EntryBatch {
  readonly count: number;
  readonly #bytes: Uint8Array;
  /** Of each entry where key and value end; an entry begins where the one before ends. */
  readonly #ends: Uint32Array;
  readonly #versions: Float64Array;
  readonly #long: ReadonlyMap<number, Uint8Array>;

  constructor(parts: EntryBatchParts) {
    this.count = parts.versions.length;
    this.#bytes = parts.bytes;
    this.#ends = parts.ends;
    this.#versions = parts.versions;
    this.#long = parts.long;
  }

  /**
   * Returns an entry's key as a typed-array view of the batch's buffer, without copying it.
   *
   * @param index From 0 to `count` − 1.
   */
  key(index: number): Uint8Array {
    return this.#bytes.subarray(this.#startOf(index), this.#ends[2 * index]);
  }

  value(index: number): Uint8Array {
    const long = this.#long.size === 0 ? undefined : this.#long.get(index);
    return long ?? this.#bytes.subarray(this.#ends[2 * index], this.#ends[2 * index + 1]);
  }

  /**
   * Sets `row` to the location of an entry's key and value in the batch's buffer, and returns
   * `row`. Unlike `key` and `value`, it allocates no typed-array views, which cost more than
   * scanning a short entry.
   */
  point(index: number, row: RowBytes): RowBytes {
    const long = this.#long.size === 0 ? undefined : this.#long.get(index);
    row.key = this.#bytes;
    row.keyFrom = this.#startOf(index);
    row.keyTo = this.#ends[2 * index]!;
    row.value = long ?? this.#bytes;
    row.valueFrom = long === undefined ? row.keyTo : 0;
    row.valueTo = long?.length ?? this.#ends[2 * index + 1]!;
    return row;
  }

  /** Returns the timestamp of the commit that wrote an entry's value. */
  version(index: number): Timestamp {
    return this.#versions[index]!;
  }

  #startOf(index: number): number {
    assert(index >= 0 && index < this.count, "an entry of a batch has a number below its count");
    return index === 0 ? 0 : this.#ends[2 * index - 1]!;
  }
}

/**
 * Internal to KVS.
 * The location of a row's bytes. The key is the range [keyFrom, keyTo) of `key`, and the value is
 * the range [valueFrom, valueTo) of `value`.
 */
export class RowBytes {
  key: Uint8Array = NO_BYTES;
  keyFrom = 0;
  keyTo = 0;
  value: Uint8Array = NO_BYTES;
  valueFrom = 0;
  valueTo = 0;

  /** The combined length of the key and the value, in bytes. */
  get length(): number {
    return this.keyTo - this.keyFrom + this.valueTo - this.valueFrom;
  }

  /** Points this row at the whole of `key` and the whole of `value`. */
  set(key: Uint8Array, value: Uint8Array): this {
    this.key = key;
    this.keyFrom = 0;
    this.keyTo = key.length;
    this.value = value;
    this.valueFrom = 0;
    this.valueTo = value.length;
    return this;
  }
}

export interface EntryBatchParts {
  readonly bytes: Uint8Array;
  readonly ends: Uint32Array;
  readonly versions: Float64Array;
  readonly long: ReadonlyMap<number, Uint8Array>;
}

/** A batch with copies of these entries. */
export function batchOf(entries: readonly Entry[]): EntryBatch {
  const long = new Map<number, Uint8Array>();
  const ends = new Uint32Array(2 * entries.length);
  let end = 0;
  for (const [index, { key, value }] of entries.entries()) {
    const isLong = value.length > INLINE_BYTES_MAX;
    if (isLong) long.set(index, value.slice());
    end += key.length;
    ends[2 * index] = end;
    end += isLong ? 0 : value.length;
    ends[2 * index + 1] = end;
  }
  const bytes = new Uint8Array(end);
  for (const [index, { key, value }] of entries.entries()) {
    bytes.set(key, ends[2 * index]! - key.length);
    if (!long.has(index)) bytes.set(value, ends[2 * index]);
  }
  return new EntryBatch({ bytes, ends, versions: Float64Array.from(entries, versionOf), long });
}

const versionOf = ({ version }: Entry): Timestamp => version;

/** A longer value has memory of its own: a short one that is kept does not keep it in memory. */
const INLINE_BYTES_MAX = 4096;

/** Where a long value of a batch is to be read from. */
export interface LongEntry {
  readonly index: number;
  readonly overflow: OverflowValue;
}

/** Gathers entries, one behind the other, and makes batches of them. Serves one scan at a time. */
export class EntryGatherer {
  readonly #long: LongEntry[] = [];
  #bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  #ends: Uint32Array = new Uint32Array(2 * FIRST_ENTRIES);
  #versions: Float64Array = new Float64Array(FIRST_ENTRIES);
  #end = 0;
  #longBytes = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return isBatchFull(this.#count, this.#end + this.#longBytes);
  }

  get long(): readonly LongEntry[] {
    return this.#long;
  }

  /** Makes room for an entry of so many bytes, with the longest key. Returns where its key goes. */
  reserve(valueBytes: number): number {
    const needed = this.#end + TREE_KEY_BYTES_MAX + valueBytes;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, this.#end));
      this.#bytes = grown;
    }
    return this.#end;
  }

  /** Where `reserve` made room. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Takes the entry whose key and value were written behind `reserve`d room. */
  push(keyBytes: number, valueBytes: number, version: Timestamp): void {
    const index = this.#count++;
    if (index === this.#versions.length) this.#growNumbers();
    const keyEnd = this.#end + keyBytes;
    this.#ends[2 * index] = keyEnd;
    this.#ends[2 * index + 1] = keyEnd + valueBytes;
    this.#versions[index] = version;
    this.#end = keyEnd + valueBytes;
  }

  /** The key of an entry, valid until `clear`. */
  keyAt(index: number): Uint8Array {
    return this.#bytes.subarray(this.#ends[2 * index - 1] ?? 0, this.#ends[2 * index]);
  }

  versionAt(index: number): Timestamp {
    return this.#versions[index]!;
  }

  /** Says that the entry pushed last has its value in pages of its own. */
  noteLong(overflow: OverflowValue): void {
    this.#long.push({ index: this.#count - 1, overflow });
    this.#longBytes += overflow.length;
  }

  #growNumbers(): void {
    const ends = new Uint32Array(2 * this.#ends.length);
    const versions = new Float64Array(2 * this.#versions.length);
    ends.set(this.#ends);
    versions.set(this.#versions);
    this.#ends = ends;
    this.#versions = versions;
  }

  /** The entries so far as a batch, a copy unless it is lent; begins the next. */
  take(long: ReadonlyMap<number, Uint8Array>, isLent: boolean): EntryBatch {
    const cut = isLent ? "subarray" : "slice";
    const batch = new EntryBatch({
      bytes: this.#bytes[cut](0, this.#end),
      ends: this.#ends[cut](0, 2 * this.#count),
      versions: this.#versions[cut](0, this.#count),
      long,
    });
    this.clear();
    return batch;
  }

  /** Forgets the entries so far. */
  clear(): void {
    this.#long.length = 0;
    this.#end = 0;
    this.#longBytes = 0;
    this.#count = 0;
  }
}

/**
 * Gatherers of scans that ended, for those that begin: a short scan needs three times the memory of its
 * entries to gather them, outside of V8's heap, where garbage is collected late.
 */
export class GathererPool {
  readonly #spare: EntryGatherer[] = [];

  take(): EntryGatherer {
    return this.#spare.pop() ?? new EntryGatherer();
  }

  /** Nobody uses it any more. */
  giveBack(gatherer: EntryGatherer): void {
    gatherer.clear();
    const isSmall = gatherer.bytes.length <= SPARE_BYTES_MAX;
    if (isSmall && this.#spare.length < SPARE_MAX) this.#spare.push(gatherer);
  }
}

/** 2 MiB in all. Each has room for a hundred documents of 1 kB. */
const SPARE_MAX = 16;
const SPARE_BYTES_MAX: number = 128 << 10;

/** Small at first: most scans are short. */
const FIRST_BYTES: number = 4 << 10;
const FIRST_ENTRIES = 16;
