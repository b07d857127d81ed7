import { type MemberNames, copyBytes } from "@kvs/codec/internal";
import { type Reservation, assert, isKvsError } from "@kvs/env/internal";
import { type RowBytes } from "@kvs/txn/internal";
import { EntryBuffer, NUMBERS_BYTES } from "../language/sort/entry-buffer.ts";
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
/** Entries between two looks at the clock, while they are computed. */
const SLICE_ENTRIES = 256;

/**
 * The index entries of many consecutive documents, for a build.
 *
 * Call `add` for each document, then sort and read `entries`, and call `release` in any case.
 */
export class EntryRun {
  /**
   * The row key of a document that does not fit the index or the memory. That document ends the
   * run, which may have some of its entries.
   */
  unfit: Uint8Array | undefined;
  readonly entries: EntryBuffer = new EntryBuffer();
  readonly #rows: RowAccess;
  readonly #index: Index;
  readonly #names: MemberNames | "all";
  readonly #keys = new IndexKeys();
  readonly #flags: FoundFlags = { arrays: 0, isCut: false };
  readonly #bytes = this.entries.writer;
  readonly #held: Reservation;
  /** How many more documents the run may take. */
  #documentsLeft: number;

  constructor(rows: RowAccess, index: Index, documentsMax: number) {
    this.#documentsLeft = Math.min(documentsMax, ENTRIES_MAX);
    this.#rows = rows;
    this.#index = index;
    this.#names = namesOf([index]);
    this.#held = chargeQuery(rows.sortSpace, STEP_BYTES);
  }

  /** Whether another document may be added. It takes memory for the run as that grows. */
  hasRoom(): boolean {
    const isFull = this.#documentsLeft === 0 || this.entries.count >= ENTRIES_MAX;
    return !isFull && this.unfit === undefined && this.#hasMemory();
  }

  #hasMemory(): boolean {
    const { memory } = this.#rows.sortSpace;
    // The arrays double when they grow.
    const wantedBytes = 2 * (this.#bytes.position + NUMBERS_BYTES * this.entries.count);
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
    const start = bytes.position;
    this.#documentsLeft--;
    const shortcut = this.#rows.shortcuts["encoded-fields"];
    const value = shortcut.isOn ? tryWriteEntry(bytes, this.#index, row, this.#flags) : undefined;
    if (value === undefined)
      return this.#addDecoded(
        row.key.subarray(row.keyFrom, row.keyTo),
        row.value.subarray(row.valueFrom, row.valueTo),
      );
    shortcut.noteTaken();
    this.#endEntry(start, value);
    return undefined;
  }

  async #addDecoded(key: Uint8Array, row: Uint8Array): Promise<void> {
    const { budget: turns, sortSpace } = this.#rows;
    const index = this.#index;
    const means = { turns, decoding: sortSpace.decoding };
    let isWhole = false;
    try {
      isWhole = await withIndexedMembers(storedDocument(key, row), this.#names, means, (members) =>
        this.#addAll(this.#keys.entries(index, members, keyOfRow(key), this.#flags)),
      );
    } catch (error) {
      if (!isKvsError(error, "INDEX_BAD_DOCUMENT", "MEMORY_LIMIT")) throw error;
    }
    if (!isWhole) this.unfit = key.slice();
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
    this.entries.endEntry(at);
  }

  /** The keys of the flags that the entries need. */
  flagKeys(): readonly Uint8Array[] {
    return flagKeys(this.#index, this.#flags);
  }

  release(): void {
    this.#held.release();
  }
}
