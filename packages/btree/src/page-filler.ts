import { copyBytes, readU32 } from "@kvs/codec/internal";
import { ManyFields, assert } from "@kvs/env/internal";
import { PAGE_BYTES, type PageId, type PageView } from "@kvs/pager";
import { type TreePageShape, PageEditor } from "./page-editor.ts";
import {
  BODY_BYTES,
  COUNT_OFFSET,
  ENTRY_BYTES,
  HEAD_BYTES,
  HEAP_START_OFFSET,
  INTERIOR_REST_OFFSET,
  LEAF_REST_OFFSET,
  TREE_KEY_BYTES_MAX,
  VERSION_BYTES,
  entriesOffset,
  headOf,
} from "./tree-page.ts";

/**
 * Left free in each page: room for two rows of some hundred bytes. An update keeps the version before it
 * for a while; without room the first one would split the page.
 */
const SLACK_BYTES: number = BODY_BYTES >>> 4;
/** More entries than a page holds: the smallest takes 12 bytes. */
const ENTRIES_MAX = 512;
/** A page's entries with their whole keys, and one entry too many. */
const STORE_BYTES: number = 8 * PAGE_BYTES;
/** For entries, cells and prefix, which is padded by up to three bytes. */
const ROOM_BYTES: number = BODY_BYTES - SLACK_BYTES - 3;

/**
 * Fills the pages of one level from entries that come in order, each nearly full.
 *
 * A page's prefix is what its two fences have in common, and the upper fence follows from the entry
 * that comes next. With entries in order that prefix only gets shorter, and the page only fuller: so
 * the page ends before the first entry with which it would not fit any more.
 *
 * Hot: each row of a load passes `fitsBefore` and `add`. Cells are written as they will stand in the page
 * if its prefix is as long as that of the page before. It mostly is, or makes no difference, as all keys
 * end within their heads; then a page takes one copy. Else its cells are put together anew.
 */
export class PageFiller extends ManyFields {
  readonly #level: number;
  readonly #treeId: number;
  readonly #fixedBytes: number;
  readonly #editor = new PageEditor();
  /** The cells, in the order in which they will lie in the page: the first entry's at the end. */
  readonly #cells: Uint8Array = new Uint8Array(STORE_BYTES);
  readonly #cellAt: Uint32Array = new Uint32Array(ENTRIES_MAX);
  /** The whole keys, one behind the other. */
  readonly #keys: Uint8Array = new Uint8Array(STORE_BYTES);
  readonly #keyAt: Uint32Array = new Uint32Array(ENTRIES_MAX);
  readonly #keyBytes: Uint16Array = new Uint16Array(ENTRIES_MAX);
  readonly #flags: Uint16Array = new Uint16Array(ENTRIES_MAX);
  readonly #lastTail: Uint8Array = new Uint8Array(PAGE_BYTES);
  #count = 0;
  #cellsFrom = STORE_BYTES;
  #keysEnd = 0;
  /** Cells leave out so many bytes of their keys: the prefix expected, and the head. */
  #leftOut = HEAD_BYTES;
  /** Entries and cells together, if the page had no prefix and heads saved nothing. */
  #bytesMost = 0;
  #keyBytesMost = 0;
  #low: Uint8Array = NOTHING;
  #hasLow = false;
  #firstChild = 0;

  constructor(level: number, treeId: number) {
    super();
    this.#level = level;
    this.#treeId = treeId;
    this.#fixedBytes = level === 0 ? LEAF_REST_OFFSET : INTERIOR_REST_OFFSET;
  }

  get count(): number {
    return this.#count;
  }

  /** The fence below the page under way: what its parent has for it; `undefined` for the first. */
  get low(): Uint8Array | undefined {
    return this.#hasLow ? this.#low : undefined;
  }

  /** Begins a page. `low` is kept. */
  begin(low: Uint8Array | undefined, firstChild: number): void {
    assert(this.#count === 0, "the page before was finished");
    this.#hasLow = low !== undefined;
    this.#low = low ?? NOTHING;
    this.#firstChild = firstChild;
  }

  /** Whether the page can end before this key, which is behind all of it. */
  fitsBefore(key: Uint8Array, keyBytes: number): boolean {
    if (this.#bytesMost <= ROOM_BYTES - this.#low.length) return true; // whatever the prefix is
    const prefix = this.#commonWithLow(key, keyBytes);
    const bytes = ENTRY_BYTES * this.#count + STORE_BYTES - this.#cellsFrom;
    const isNoLonger = prefix + HEAD_BYTES >= this.#leftOut; // than the cells at hand
    if (isNoLonger && bytes <= PAGE_BYTES - SLACK_BYTES - entriesOffset(prefix)) return true;
    return this.#fits(prefix);
  }

  /** Whether the page can be the last of its level. */
  fitsAsLast(): boolean {
    return this.#fits(0);
  }

  /** Takes an entry; there must have been a `fitsBefore` with its key. */
  add(entry: FillerEntry): void {
    const { key, keyBytes, tail, tailFrom, tailTo } = entry;
    const fixed = this.#fixedBytes;
    const leftOut = this.#leftOut;
    const rest = keyBytes > leftOut ? keyBytes - leftOut : 0;
    const tailBytes = tailTo - tailFrom;
    const index = this.#count++;
    assert(index < ENTRIES_MAX && keyBytes <= TREE_KEY_BYTES_MAX, "an entry fits a page");
    const at = this.#cellsFrom - fixed - rest - tailBytes;
    this.#writeFixed(at, entry);
    copyBytes(this.#cells, at + fixed, key, leftOut, rest);
    copyBytes(this.#cells, at + fixed + rest, tail, tailFrom, tailBytes);
    copyBytes(this.#keys, this.#keysEnd, key, 0, keyBytes);
    this.#cellAt[index] = at;
    this.#keyAt[index] = this.#keysEnd;
    this.#keyBytes[index] = keyBytes;
    this.#flags[index] = entry.flags;
    this.#cellsFrom = at;
    this.#keysEnd += keyBytes;
    this.#bytesMost += ENTRY_BYTES + fixed + keyBytes + tailBytes;
    if (keyBytes > this.#keyBytesMost) this.#keyBytesMost = keyBytes;
  }

  /**
   * Writes the page under way with all its entries, with no number and no right sibling yet.
   *
   * @param next The first key behind the page; `undefined` if there is none.
   */
  finish(target: PageView, next: Uint8Array | undefined): void {
    const prefix = next === undefined ? 0 : this.#commonWithLow(next, next.length);
    assert(this.#fits(prefix), "a page ends where it fits");
    const shape: TreePageShape = {
      id: 0 as PageId,
      level: this.#level,
      treeId: this.#treeId,
      next: 0 as PageId,
      firstChild: this.#firstChild as PageId,
    };
    this.#editor.format(target, shape, this.#low.slice(0, prefix));
    const leftOut = prefix + HEAD_BYTES;
    const isSame = leftOut === this.#leftOut;
    if (isSame || this.#keyBytesMost <= Math.min(leftOut, this.#leftOut)) this.#copyCells(target);
    else this.#rebuildCells(target, leftOut);
    this.#writeEntries(target, prefix);
    this.#leftOut = leftOut;
    this.#count = 0;
    this.#cellsFrom = STORE_BYTES;
    this.#keysEnd = 0;
    this.#bytesMost = 0;
    this.#keyBytesMost = 0;
  }

  /** Takes the last entry away again, for it belongs to a page of its own. Its tail is valid until the next call. */
  takeLast(entry: FillerEntry): void {
    const index = --this.#count;
    assert(index >= 0, "a page that is emptied has entries");
    const at = this.#cellAt[index]!;
    const end = this.#endOfCell(index);
    const keyBytes = this.#keyBytes[index]!;
    const keyAt = this.#keyAt[index]!;
    entry.flags = this.#flags[index]!;
    entry.key = this.#keys.slice(keyAt, keyAt + keyBytes);
    entry.keyBytes = keyBytes;
    const tailAt = at + this.#fixedBytes + this.#restOf(index);
    copyBytes(this.#lastTail, 0, this.#cells, tailAt, end - tailAt);
    entry.tail = this.#lastTail;
    entry.tailFrom = 0;
    entry.tailTo = end - tailAt;
    if (this.#level > 0) entry.child = readU32(this.#cells, at);
    this.#cellsFrom = end;
    this.#keysEnd = keyAt;
    this.#bytesMost -= ENTRY_BYTES + this.#fixedBytes + keyBytes + entry.tailTo;
  }

  /** Whether this key stands behind the last one; there must be one. */
  isBehindLast(key: Uint8Array, keyBytes: number): boolean {
    const common = this.commonWithLast(key, keyBytes);
    const index = this.#count - 1;
    const lastBytes = this.#keyBytes[index]!;
    if (common === lastBytes || common === keyBytes) return keyBytes > lastBytes;
    return key[common]! > this.#keys[this.#keyAt[index]! + common]!;
  }

  /** Length of what the last key and this one begin with. */
  commonWithLast(key: Uint8Array, keyBytes: number): number {
    const index = this.#count - 1;
    const keys = this.#keys;
    const from = this.#keyAt[index]!;
    const lastBytes = this.#keyBytes[index]!;
    const most = lastBytes < keyBytes ? lastBytes : keyBytes;
    let common = 0;
    while (common < most && keys[from + common] === key[common]) common++;
    return common;
  }

  #commonWithLow(key: Uint8Array, keyBytes: number): number {
    const low = this.#low;
    const most = Math.min(low.length, keyBytes);
    let common = 0;
    while (common < most && low[common] === key[common]) common++;
    return common;
  }

  #fits(prefix: number): boolean {
    const room = PAGE_BYTES - SLACK_BYTES - entriesOffset(prefix);
    return this.#bytesMost <= room || this.#bytesWith(prefix) <= room;
  }

  #bytesWith(prefix: number): number {
    const saved = prefix + HEAD_BYTES;
    const keyBytes = this.#keyBytes;
    let bytes = this.#bytesMost;
    for (let index = 0; index < this.#count; index++) {
      const length = keyBytes[index]!;
      bytes -= length < saved ? length : saved;
    }
    return bytes;
  }

  #writeFixed(at: number, entry: FillerEntry): void {
    const cells = this.#cells;
    if (this.#level > 0) {
      cells[at] = entry.child;
      cells[at + 1] = entry.child >>> 8;
      cells[at + 2] = entry.child >>> 16;
      cells[at + 3] = entry.child >>> 24;
      return;
    }
    const { versionHigh, versionLow } = entry;
    cells[at] = versionHigh >>> 16;
    cells[at + 1] = versionHigh >>> 8;
    cells[at + 2] = versionHigh;
    cells[at + 3] = versionLow >>> 24;
    cells[at + 4] = versionLow >>> 16;
    cells[at + 5] = versionLow >>> 8;
    cells[at + 6] = versionLow;
    const bytes = entry.tailTo - entry.tailFrom;
    cells[at + VERSION_BYTES] = bytes;
    cells[at + VERSION_BYTES + 1] = bytes >>> 8;
  }

  #endOfCell(index: number): number {
    return index === 0 ? STORE_BYTES : this.#cellAt[index - 1]!;
  }

  /** Key bytes that a cell holds here. */
  #restOf(index: number): number {
    return Math.max(0, this.#keyBytes[index]! - this.#leftOut);
  }

  /** Copies all cells at once, and says where each begins in the page. */
  #copyCells({ u8, u16, base }: PageView): void {
    const shift = PAGE_BYTES - STORE_BYTES;
    u8.set(this.#cells.subarray(this.#cellsFrom), base + shift + this.#cellsFrom);
    for (let index = 0; index < this.#count; index++) this.#cellAt[index]! += shift;
    u16[(base + HEAP_START_OFFSET) >>> 1] = shift + this.#cellsFrom;
  }

  /** As `#copyCells`, with cells that leave out `leftOut` bytes of their keys. */
  #rebuildCells({ u8, u16, base }: PageView, leftOut: number): void {
    const fixed = this.#fixedBytes;
    let end = STORE_BYTES;
    let to = PAGE_BYTES;
    for (let index = 0; index < this.#count; index++) {
      const at = this.#cellAt[index]!;
      const tailAt = at + fixed + this.#restOf(index);
      const rest = Math.max(0, this.#keyBytes[index]! - leftOut);
      to -= fixed + rest + end - tailAt;
      copyBytes(u8, base + to, this.#cells, at, fixed);
      copyBytes(u8, base + to + fixed, this.#keys, this.#keyAt[index]! + leftOut, rest);
      copyBytes(u8, base + to + fixed + rest, this.#cells, tailAt, end - tailAt);
      this.#cellAt[index] = to;
      end = at;
    }
    u16[(base + HEAP_START_OFFSET) >>> 1] = to;
  }

  #writeEntries({ u16, u32, base }: PageView, prefix: number): void {
    const keys = this.#keys;
    let word = (base + entriesOffset(prefix)) >>> 2;
    for (let index = 0; index < this.#count; index++) {
      const suffix = this.#keyBytes[index]! - prefix;
      u32[word] = headOf(keys, this.#keyAt[index]! + prefix, suffix);
      u32[word + 1] = this.#cellAt[index]! | ((suffix | this.#flags[index]!) << 16);
      word += 2;
    }
    u16[(base + COUNT_OFFSET) >>> 1] = this.#count;
  }
}

/** An entry on its way into a page. Of version and child only that of its level counts. */
export interface FillerEntry {
  /** Key bytes: the first `keyBytes`. */
  key: Uint8Array;
  keyBytes: number;
  /** As in the page's info: 0, `INFO_TOMBSTONE` or `INFO_OVERFLOW`. */
  flags: number;
  versionHigh: number;
  versionLow: number;
  child: number;
  /** What stands behind the key: a leaf's value. */
  tail: Uint8Array;
  tailFrom: number;
  tailTo: number;
}

export function newFillerEntry(): FillerEntry {
  return {
    key: NOTHING,
    keyBytes: 0,
    flags: 0,
    versionHigh: 0,
    versionLow: 0,
    child: 0,
    tail: NOTHING,
    tailFrom: 0,
    tailTo: 0,
  };
}

const NOTHING = new Uint8Array(0);
