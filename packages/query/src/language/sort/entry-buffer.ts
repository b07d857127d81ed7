import { ByteWriter, type Turns } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { KeySorter } from "@kvs/txn/internal";
import {
  type PieceSize,
  type RunCursor,
  type SortedEntries,
  writeEntryHead,
} from "./sorted-runs.ts";

/** What the lists and the sort take for an entry. */
export const NUMBERS_BYTES = 16;
/** Entries that are sorted between two looks at the clock. */
const SLICE_ENTRIES = 8192;
/** The same in bytes, because keys that begin alike are compared to their ends. */
const SLICE_KEY_BYTES: number = 512 << 10;

/**
 * The entries of a sort or an index build. They are gathered and sorted in one array, without an
 * object for each:
 *
 *   │ key, value │ key, value │ key, value │ …
 *
 * Append each key and value to `writer`, and call `endEntry`. Then call `sortKeys`, and read the
 * entries. Those with equal keys stay in the order in which they were added.
 */
export class EntryBuffer {
  readonly writer: ByteWriter;
  /** An entry ends where the next key starts, so this list has one offset more than entries. */
  readonly #keyStarts = new NumberList();
  readonly #valueStarts = new NumberList();
  #longestKeyBytes = 1;
  #order: Int32Array | undefined;

  constructor(initialBytes = 4096) {
    this.writer = new ByteWriter({ initialBytes });
    this.#keyStarts.push(0);
  }

  get count(): number {
    return this.#valueStarts.length;
  }

  /** @param valueStart The offset in `writer` at which the entry's key ends. */
  endEntry(valueStart: number): void {
    const keyBytes = valueStart - this.#keyStarts.at(this.count);
    if (keyBytes > this.#longestKeyBytes) this.#longestKeyBytes = keyBytes;
    this.#valueStarts.push(valueStart);
    this.#keyStarts.push(this.writer.position);
  }

  async sortKeys(turns: Turns): Promise<void> {
    const starts = this.#keyStarts.first(this.count);
    const sorter = new KeySorter(this.writer.buffer, starts, this.#valueStarts.first(this.count));
    const slice = Math.min(SLICE_ENTRIES, SLICE_KEY_BYTES / this.#longestKeyBytes);
    do await turns.wait();
    while (!sorter.step(slice));
    this.#order = sorter.order;
  }

  /** The entries in key order, without a copy. */
  *pieces(size: PieceSize): Iterable<SortedEntries> {
    for (const cursor = this.cursor(); cursor.passed < this.count;) {
      const bounds: number[] = [];
      for (
        let bytes = 0;
        bounds.length < 3 * size.entries && bytes < size.bytes && cursor.next();
      ) {
        bounds.push(cursor.keyFrom, cursor.keyTo, cursor.valueTo);
        bytes += cursor.valueTo - cursor.keyFrom;
      }
      if (bounds.length > 0) yield { bytes: cursor.bytes, bounds };
    }
  }

  cursor(): BufferCursor {
    assert(this.#order?.length === this.count, "entries are sorted before they are read");
    return new BufferCursor(this.writer.buffer, this.#order, this.#keyStarts, this.#valueStarts);
  }
}

/** Reads the entries of an `EntryBuffer` in key order. */
export class BufferCursor implements RunCursor {
  readonly bytes: Uint8Array;
  keyFrom = 0;
  keyTo = 0;
  valueTo = 0;
  /** How many entries the cursor has moved beyond. */
  passed = -1;
  readonly #order: Int32Array;
  readonly #keyStarts: NumberList;
  readonly #valueStarts: NumberList;

  constructor(bytes: Uint8Array, order: Int32Array, keys: NumberList, values: NumberList) {
    this.bytes = bytes;
    this.#order = order;
    this.#keyStarts = keys;
    this.#valueStarts = values;
  }

  next(): boolean {
    if (++this.passed >= this.#order.length) return false;
    const entry = this.#order[this.passed]!;
    this.keyFrom = this.#keyStarts.at(entry);
    this.keyTo = this.#valueStarts.at(entry);
    this.valueTo = this.#keyStarts.at(entry + 1);
    return true;
  }

  copyEntry(writer: ByteWriter): undefined {
    writeEntryHead(writer, this.keyTo - this.keyFrom, this.valueTo - this.keyTo);
    writer.bytesOf(this.bytes, this.keyFrom, this.valueTo);
  }
}

/** A list of integers that grows, outside of the heap. */
class NumberList {
  length = 0;
  #numbers = new Int32Array(16);

  push(number: number): void {
    if (this.length === this.#numbers.length) {
      const grown = new Int32Array(2 * this.length);
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    this.#numbers[this.length++] = number;
  }

  at(place: number): number {
    return this.#numbers[place]!;
  }

  first(length: number): Int32Array {
    return this.#numbers.slice(0, length);
  }
}
