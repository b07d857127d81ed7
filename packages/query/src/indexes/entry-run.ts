import {
  ByteWriter,
  type MemberNames,
  type Turns,
  compareBytes,
  copyBytes,
} from "@kvs/codec/internal";
import { ManyFields, type Reservation, assert, isKvsError } from "@kvs/env/internal";
import { KeySorter, type RowBytes, encodePuts } from "@kvs/txn/internal";
import { chargeQuery } from "../language/sort/external-sorter.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { keyOfRow, storedDocument } from "../rows/rows.ts";
import { flagKeys } from "./index-changes.ts";
import { type FoundFlags, IndexKeys, type KeyedEntry, PAUSE, tryWriteEntry } from "./index-keys.ts";
import type { Index } from "./index-kind.ts";
import { isEntryKey } from "./index-rows.ts";
import { namesOf, withIndexedMembers } from "./indexed-members.ts";

/** Entries of a run. The first step of their sort passes over all of them: some 5 ms, or up to 50 if they share long prefixes. */
const ENTRIES_MAX: number = 1 << 18;
/** The memory of a run, at most. */
const BYTES_MAX: number = 32 << 20;
/** A run ends early once more than this part of the memory of all requests is in use. */
const USED_SHARE_MAX = 1 / 2;
/** Memory is taken in steps. The first is taken when there is no room, too. */
const STEP_BYTES: number = 1 << 20;
/** What the lists and the sort take for an entry or a document. */
const NUMBERS_BYTES = 16;
/** Entries between two looks at the clock: while they are computed, and while they are sorted. */
const SLICE_ENTRIES = 256;
const SORT_SLICE_ENTRIES = 8192;
/** The keys and values of one batch, at most. */
const BATCH_BYTES: number = 1 << 20;

/** What is known of a document of a run. */
const CURRENT = 0;
const CHANGED = 1;
const LEFT_OUT = 2;

/**
 * The entries of many consecutive documents in an index that is not unique, for a build. They are gathered, sorted, and
 * then taken as batches, whose rows fill leaf after leaf. All lie in one array, without an object for each:
 *
 *   │ row key of document 0 │ key, value │ key, value │ row key of document 1 │ key, value │ …
 *
 * Call `add` for each document in the order of their keys, then `sortEntries`, then `writeBatch` until `isWritten`, and `release`
 * in any case. The batches lack entries of the documents that `leftOut` lists.
 */
export class EntryRun extends ManyFields {
  readonly #rows: RowAccess;
  readonly #index: Index;
  readonly #names: MemberNames | "all";
  readonly #keys = new IndexKeys();
  readonly #flags: FoundFlags = { arrays: 0, isCut: false };
  readonly #bytes = new ByteWriter({ initialBytes: 4096 });
  /** Of each document: where its row key starts and ends. */
  readonly #rowStarts = new NumberList();
  readonly #rowEnds = new NumberList();
  /** Of each entry: where its key starts, where its value starts and ends, and the number of its document. */
  readonly #keyStarts = new NumberList();
  readonly #valueStarts = new NumberList();
  readonly #valueEnds = new NumberList();
  readonly #documents = new NumberList();
  /** By the number of the document. */
  #states = new Uint8Array(0);
  readonly #leftOut: number[] = [];
  #sorter: KeySorter | undefined;
  /** True while every document has one entry and is unchanged. */
  #isAllPlain = true;
  #writtenCount = 0;
  readonly #held: Reservation;

  constructor(rows: RowAccess, index: Index) {
    super();
    assert(!index.isUnique, "a unique index is built only under locks");
    this.#rows = rows;
    this.#index = index;
    this.#names = namesOf([index]);
    this.#held = chargeQuery(rows.sortSpace, STEP_BYTES);
  }

  get documentCount(): number {
    return this.#rowStarts.length;
  }

  /** Whether another document may be added. It takes memory for the run as that grows. */
  hasRoom(): boolean {
    const count = Math.max(this.#keyStarts.length, this.documentCount);
    return count < ENTRIES_MAX && this.#leftOut.length === 0 && this.#hasMemory();
  }

  #hasMemory(): boolean {
    const { memory } = this.#rows.sortSpace;
    const count = this.#keyStarts.length + this.documentCount;
    // The arrays double when they grow.
    const wantedBytes = 2 * (this.#bytes.position + NUMBERS_BYTES * count);
    while (wantedBytes > this.#held.bytes) {
      if (this.#held.bytes >= BYTES_MAX) return false;
      if (memory.usedBytes > memory.limitBytes * USED_SHARE_MAX) return false;
      if (!this.#held.tryAdd(STEP_BYTES)) return false;
    }
    return true;
  }

  /** Adds the document of a row. Returns no promise where its entry can be written from its bytes. */
  add(row: RowBytes): Promise<void> | undefined {
    const bytes = this.#bytes;
    const { key, keyFrom, keyTo } = row;
    const at = bytes.claim(keyTo - keyFrom);
    copyBytes(bytes.buffer, at, key, keyFrom, keyTo - keyFrom);
    const start = bytes.position;
    this.#rowStarts.push(at);
    this.#rowEnds.push(start);
    const shortcut = this.#rows.shortcuts["encoded-fields"];
    const value = shortcut.isOn ? tryWriteEntry(bytes, this.#index, row, this.#flags) : undefined;
    if (value === undefined)
      return this.#addDecoded(
        key.subarray(keyFrom, keyTo),
        row.value.subarray(row.valueFrom, row.valueTo),
      );
    shortcut.noteTaken();
    this.#endEntry(start, value);
    return undefined;
  }

  /** A document that does not fit the index, or the memory, is left out and ends the run. */
  async #addDecoded(key: Uint8Array, row: Uint8Array): Promise<void> {
    const { budget: turns, sortSpace } = this.#rows;
    const index = this.#index;
    this.#isAllPlain = false;
    const means = { turns, decoding: sortSpace.decoding };
    let isWhole = false;
    try {
      isWhole = await withIndexedMembers(storedDocument(key, row), this.#names, means, (members) =>
        this.#addAll(this.#keys.entries(index, members, keyOfRow(key), this.#flags)),
      );
    } catch (error) {
      if (!isKvsError(error, "INDEX_BAD_DOCUMENT", "MEMORY_LIMIT")) throw error;
    }
    if (!isWhole) this.#leftOut.push(this.documentCount - 1);
  }

  async #addAll(entries: Iterable<KeyedEntry>): Promise<boolean> {
    let count = 0;
    for (const entry of entries) {
      if (entry === PAUSE || ++count % SLICE_ENTRIES === 0) {
        if (!this.#hasMemory()) return false;
        await this.#rows.budget.wait();
      }
      if (entry === PAUSE) continue;
      const start = this.#bytes.position;
      this.#bytes.bytes(entry.key);
      this.#endEntry(start, entry.value);
    }
    return true;
  }

  #endEntry(keyStart: number, value: Uint8Array): void {
    const bytes = this.#bytes;
    assert(isEntryKey(this.#index, bytes.buffer, keyStart), "a run holds only its index's entries");
    const at = bytes.claim(value.length);
    copyBytes(bytes.buffer, at, value, 0, value.length);
    this.#keyStarts.push(keyStart);
    this.#valueStarts.push(at);
    this.#valueEnds.push(bytes.position);
    this.#documents.push(this.documentCount - 1);
  }

  /** The keys of the flags that the entries need. */
  flagKeys(): readonly Uint8Array[] {
    return flagKeys(this.#index, this.#flags);
  }

  /** A copy of the row key of a document. */
  rowKeyOf(document: number): Uint8Array {
    return this.#rowKeyView(document).slice();
  }

  #rowKeyView(document: number): Uint8Array {
    return this.#bytes.view(this.#rowStarts.at(document), this.#rowEnds.at(document));
  }

  async sortEntries(turns: Turns): Promise<void> {
    this.#states = new Uint8Array(this.documentCount);
    for (const document of this.#leftOut) this.#states[document] = LEFT_OUT;
    const [starts, ends] = [this.#keyStarts.view(), this.#valueStarts.view()];
    const sorter = new KeySorter(this.#bytes.buffer, starts, ends);
    do await turns.wait();
    while (!sorter.step(SORT_SLICE_ENTRIES));
    this.#sorter = sorter;
  }

  /** Keeps the entries of the document with this row key out of all later batches, if it is in the run. */
  noteChanged(key: Uint8Array): void {
    for (let low = 0, high = this.documentCount; low < high;) {
      const middle = (low + high) >>> 1;
      const difference = compareBytes(this.#rowKeyView(middle), key);
      if (difference < 0) low = middle + 1;
      else if (difference > 0) high = middle;
      else {
        this.#isAllPlain = false;
        if (this.#states[middle] === CURRENT) this.#states[middle] = CHANGED;
        return;
      }
    }
  }

  get isWritten(): boolean {
    return this.#writtenCount === this.#keyStarts.length;
  }

  /** Encodes a batch of the next entries, of which it looks at so many at most. */
  writeBatch(writer: ByteWriter, entriesMax: number): void {
    const { order } = this.#sorter!;
    const end = Math.min(order.length, this.#writtenCount + entriesMax);
    const bounds: number[] = [];
    for (let bytes = 0; this.#writtenCount < end && bytes < BATCH_BYTES;) {
      const entry = order[this.#writtenCount++]!;
      if (!this.#isAllPlain && !this.#isWanted(entry, order[this.#writtenCount])) continue;
      const start = this.#keyStarts.at(entry);
      const valueEnd = this.#valueEnds.at(entry);
      bounds.push(start, this.#valueStarts.at(entry), valueEnd);
      bytes += valueEnd - start;
    }
    encodePuts(writer, this.#bytes.buffer, bounds);
  }

  /** Whether an entry goes into its batch. Notes that its document is left out, if that has changed. */
  #isWanted(entry: number, next: number | undefined): boolean {
    const document = this.#documents.at(entry);
    if (this.#states[document] === CHANGED) {
      this.#states[document] = LEFT_OUT;
      this.#leftOut.push(document);
    }
    if (this.#states[document] === LEFT_OUT) return false;
    // A document may give the same entry twice. The later one counts.
    if (next === undefined || this.#documents.at(next) !== document) return true;
    return this.#sorter!.compare(entry, next) !== 0;
  }

  /** The numbers of the documents that the batches so far lack entries of. */
  get leftOut(): readonly number[] {
    return this.#leftOut;
  }

  release(): void {
    this.#held.release();
  }
}

/** A list of integers that grows, outside of the heap. */
class NumberList {
  length = 0;
  #numbers = new Int32Array(256);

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

  view(): Int32Array {
    return this.#numbers.subarray(0, this.length);
  }
}
