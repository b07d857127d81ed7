import { copyBytes, copyWords, wordsOf } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { PAGE_BYTES, type PageView } from "@kvs/pager";
import { type Descent } from "./descent.ts";
import { type Fence } from "./fence.ts";
import {
  COUNT_OFFSET,
  ENTRY_BYTES,
  HEAD_BYTES,
  HEAP_START_OFFSET,
  INFO_LENGTH_MASK,
  LEAF_REST_OFFSET,
  TREE_KEY_BYTES_MAX,
  VERSION_BYTES,
  cellAt,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryCount,
  entryInfo,
  entryWord,
  headOf,
  prefixLength,
} from "./tree-page.ts";
import { hasSameKey } from "./vacuum.ts";

/**
 * An iterator over the rows for a `BulkInsert`, which are stored consecutively in one buffer. Each
 * value must be short enough to be stored in its leaf.
 */
export interface SortedRows {
  readonly bytes: Uint8Array;
  /**
   * The offset of the current key in `bytes`. The key is at [keyFrom, keyTo), and its value follows
   * at [valueFrom, valueTo).
   */
  readonly keyFrom: number;
  readonly keyTo: number;
  readonly valueFrom: number;
  readonly valueTo: number;
  /**
   * Moves to the next row, and returns whether there is one. The first call moves to the first row.
   */
  next(): boolean;
}

const NEW_ROWS_MAX = 2048;
/** With the rows of a leaf, of 17 bytes at least, and two fences. */
export const STAGE_ROWS: number = NEW_ROWS_MAX + 256;

/**
 * The memory of a stage:
 *
 *   │ the cells of the leaf that is filled │ a copy of the old leaf │ version │ new rows │ old keys and fences │
 */
const OLD_LEAF_AT: number = PAGE_BYTES;
const VERSION_AT: number = 2 * PAGE_BYTES;
const NEW_ROWS_AT: number = VERSION_AT + 8;
const OLD_KEYS_AT: number = NEW_ROWS_AT + (64 << 10);
const STAGE_BYTES: number = OLD_KEYS_AT + (32 << 10);

/**
 * The rows that a `BulkInsert` merges, each with its whole key. They are numbered: first the new rows, then the rows of the
 * leaf, then its two fences. Hot, as search.ts.
 *
 * All bytes lie in one array, so that old and new rows are compared and copied alike.
 */
export class RowStage {
  newCount = 0;
  /** The numbers of the fences. An infinite fence has the empty key, which shares no prefix with any other. */
  lowFence = 0;
  highFence = 0;
  readonly #bytes = new Uint8Array(STAGE_BYTES);
  readonly #words = wordsOf(this.#bytes);
  readonly #keyAt = new Int32Array(STAGE_ROWS);
  /** As in an entry of a page without prefix: the length of the key, and flags. */
  readonly #info = new Uint16Array(STAGE_ROWS);
  readonly #valueAt = new Int32Array(STAGE_ROWS);
  readonly #valueBytes = new Uint16Array(STAGE_ROWS);
  readonly #versionAt = new Int32Array(STAGE_ROWS);

  /**
   * Takes the current row and those behind it, while they ascend and belong to the leaf that the descent has reached.
   *
   * @returns The bytes that they would take in that leaf, which are at most `roomBytes`.
   */
  takeNew(rows: SortedRows, version: number, { view, high }: Descent, roomBytes: number): number {
    const prefix = prefixLength(view);
    const source = rows.bytes;
    const sourceWords = wordsOf(source);
    const start = rows.keyFrom;
    const shift = NEW_ROWS_AT - start;
    let end = start;
    let lastFrom = 0;
    let lastTo = 0;
    let bytes = 0;
    let count = 0;
    do {
      const { keyFrom, keyTo, valueFrom, valueTo } = rows;
      if (valueTo + shift > OLD_KEYS_AT || !isBelow(source, keyFrom, keyTo, high)) break;
      if (count > 0 && compareRanges(sourceWords, lastFrom, lastTo, keyFrom, keyTo) >= 0) break;
      this.#keyAt[count] = keyFrom + shift;
      this.#info[count] = keyTo - keyFrom;
      this.#valueAt[count] = valueFrom + shift;
      this.#valueBytes[count] = valueTo - valueFrom;
      this.#versionAt[count] = VERSION_AT;
      const more = bytes + this.rowBytes(count, prefix);
      if (more > roomBytes) break;
      bytes = more;
      lastFrom = keyFrom;
      lastTo = keyTo;
      end = valueTo;
    } while (++count < NEW_ROWS_MAX && rows.next());
    this.newCount = count;
    copyBytes(this.#bytes, NEW_ROWS_AT, source, start, end - start);
    this.#words.setUint32(VERSION_AT, Math.floor(version / 0x1_0000_0000) << 8);
    this.#words.setUint32(VERSION_AT + 3, version >>> 0);
    return bytes;
  }

  /** Takes the rows and fences of that leaf. False if a key has several versions, or the whole keys are too long. */
  takeOld({ view, low, high }: Descent): boolean {
    const prefix = prefixLength(view);
    const shift = OLD_LEAF_AT - view.base;
    let at = OLD_KEYS_AT;
    let row = this.newCount;
    for (let slot = 0; slot < entryCount(view); slot++, row++) {
      if (at + 3 * TREE_KEY_BYTES_MAX > STAGE_BYTES) return false;
      if (slot > 0 && hasSameKey(view, slot - 1, slot)) return false;
      this.#keyAt[row] = at;
      this.#info[row] = entryInfo(view, slot) + prefix;
      this.#valueAt[row] = cellValueAt(view, slot) + shift;
      this.#valueBytes[row] = cellValueLength(view, slot);
      this.#versionAt[row] = cellAt(view, slot) + shift;
      at += copyKey(view, slot, this.#bytes, at);
    }
    copyBytes(this.#bytes, OLD_LEAF_AT, view.u8, view.base, PAGE_BYTES);
    this.#takeFence((this.lowFence = row), at, low);
    this.#takeFence((this.highFence = row + 1), at + low.length, high);
    return true;
  }

  #takeFence(row: number, at: number, { bytes, length }: Fence): void {
    this.#keyAt[row] = at;
    this.#info[row] = length;
    copyBytes(this.#bytes, at, bytes, 0, length);
  }

  keyBytes(row: number): number {
    return this.#info[row]! & INFO_LENGTH_MASK;
  }

  /** A view of the first bytes of a key. */
  keyStart(row: number, length: number): Uint8Array {
    return this.#bytes.subarray(this.#keyAt[row], this.#keyAt[row]! + length);
  }

  /** What the entry and the cell of a row take in a leaf with this prefix. */
  rowBytes(row: number, prefix: number): number {
    const rest = this.keyBytes(row) - prefix - HEAD_BYTES;
    return ENTRY_BYTES + LEAF_REST_OFFSET + (rest > 0 ? rest : 0) + this.#valueBytes[row]!;
  }

  /** The sign of the left key minus the right one. */
  compare(left: number, right: number): number {
    const from = this.#keyAt[left]!;
    const other = this.#keyAt[right]!;
    const to = from + this.keyBytes(left);
    return compareRanges(this.#words, from, to, other, other + this.keyBytes(right));
  }

  /** The length of what two keys begin with. */
  common(left: number, right: number): number {
    const bytes = this.#bytes;
    const from = this.#keyAt[left]!;
    const other = this.#keyAt[right]!;
    const most = Math.min(this.keyBytes(left), this.keyBytes(right));
    let length = 0;
    while (length < most && bytes[from + length] === bytes[other + length]) length++;
    return length;
  }

  /** Writes these rows into an empty leaf. They have its prefix, and they fit. */
  fill(page: PageView, rows: Uint16Array): void {
    const { u8, u16, u32, base } = page;
    const words = this.#words;
    const prefix = prefixLength(page);
    let word = entryWord(page, 0);
    let cell = PAGE_BYTES;
    for (let slot = 0; slot < rows.length; slot++, word += 2) {
      const row = rows[slot]!;
      const key = this.#keyAt[row]! + prefix;
      const suffix = this.keyBytes(row) - prefix;
      const rest = suffix > HEAD_BYTES ? suffix - HEAD_BYTES : 0;
      const valueBytes = this.#valueBytes[row]!;
      cell -= LEAF_REST_OFFSET + rest + valueBytes;
      copyWords(words, cell, words, this.#versionAt[row]!, VERSION_BYTES);
      words.setUint16(cell + VERSION_BYTES, valueBytes, true);
      copyWords(words, cell + LEAF_REST_OFFSET, words, key + HEAD_BYTES, rest);
      copyWords(words, cell + LEAF_REST_OFFSET + rest, words, this.#valueAt[row]!, valueBytes);
      u32[word] = rest > 0 ? words.getUint32(key) : headOf(this.#bytes, key, suffix);
      u32[word + 1] = cell | ((this.#info[row]! - prefix) << 16);
    }
    assert(word << 2 <= base + cell, "the rows of a leaf fit it");
    u8.set(this.#bytes.subarray(cell, PAGE_BYTES), base + cell);
    u16[(base + HEAP_START_OFFSET) >>> 1] = cell;
    u16[(base + COUNT_OFFSET) >>> 1] = rows.length;
  }
}

// oxlint-disable-next-line eslint/max-params -- views of the two ranges would cost more than the comparison
function compareRanges(
  words: DataView,
  from: number,
  to: number,
  otherFrom: number,
  otherTo: number,
): number {
  const common = Math.min(to - from, otherTo - otherFrom);
  let at = 0;
  while (
    at + 4 <= common &&
    words.getInt32(from + at, true) === words.getInt32(otherFrom + at, true)
  )
    at += 4;
  for (; at < common; at++) {
    const difference = words.getUint8(from + at) - words.getUint8(otherFrom + at);
    if (difference !== 0) return difference;
  }
  return to - from - (otherTo - otherFrom);
}

/** Whether the key in [from, to) is less than the key of the fence. */
function isBelow(bytes: Uint8Array, from: number, to: number, fence: Fence): boolean {
  if (!fence.isFinite) return true;
  const common = Math.min(to - from, fence.length);
  for (let at = 0; at < common; at++) {
    const difference = bytes[from + at]! - fence.bytes[at]!;
    if (difference !== 0) return difference < 0;
  }
  return to - from < fence.length;
}
