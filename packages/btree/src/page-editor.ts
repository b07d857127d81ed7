import { copyBytes } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  PAGE_BYTES,
  PAGE_INTERIOR,
  PAGE_LEAF,
  type PageId,
  PageView,
  formatPage,
  pageIdOf,
  pageLsn,
  setPageLsn,
} from "@kvs/pager/internal";
import {
  COUNT_OFFSET,
  ENTRY_BYTES,
  FIRST_CHILD_OFFSET,
  GARBAGE_OFFSET,
  HEAD_BYTES,
  HEAP_START_OFFSET,
  INFO_LENGTH_MASK,
  INTERIOR_REST_OFFSET,
  LEAF_REST_OFFSET,
  INFO_VERSION,
  LEVEL_OFFSET,
  NEXT_OFFSET,
  PREFIX_LENGTH_OFFSET,
  PREFIX_OFFSET,
  TREE_ID_OFFSET,
  VERSION_BYTES,
  cellAt,
  cellLength,
  contiguousFreeBytes,
  copyKey,
  entriesOffset,
  entryCount,
  entryInfo,
  entryWord,
  firstChild,
  freeBytes,
  garbageBytes,
  headOf,
  heapStart,
  pageLevel,
  prefixLength,
  restLength,
  setChildAt,
  treeIdOf,
} from "./tree-page.ts";

/** The header fields of a new tree page. */
export interface TreePageShape {
  readonly id: PageId;
  readonly level: number;
  readonly treeId: number;
  readonly next: PageId;
  /** The leftmost child. Used only in interior pages. */
  readonly firstChild: PageId;
}

/**
 * An entry to insert: its `head` and `info`, and the range of its cell in the accompanying buffer.
 */
export interface NewEntry {
  /** The first four key bytes after the page's prefix, big-endian and zero-padded. */
  readonly head: number;
  /** The key's length without the page's prefix, combined with the entry's flags. */
  readonly info: number;
  readonly from: number;
  readonly to: number;
}

/**
 * Modifies the bytes of tree pages. Every method is deterministic: the same page and arguments give
 * the same result, bit for bit. Redo depends on this.
 */
export class PageEditor {
  readonly #scratch: Uint8Array = new Uint8Array(PAGE_BYTES);
  /** While a page is compacted: by a cell's offset, which entry names it, plus 1. Else zeros. */
  readonly #entryAt: Uint16Array = new Uint16Array(PAGE_BYTES);
  /** While a page is compacted: where stretches of cells begin and end, in turns. */
  readonly #stretches: Uint16Array = new Uint16Array(PAGE_BYTES);
  readonly #key: Uint8Array = new Uint8Array(PAGE_BYTES);
  readonly #lastKey: Uint8Array = new Uint8Array(PAGE_BYTES);

  /**
   * Inserts an entry before `slot`. The page must have room: `freeBytes` must be at least the
   * cell's length plus `ENTRY_BYTES`.
   *
   * @param cell Holds the cell's bytes, laid out as in tree-page.ts; copied.
   */
  insert(page: PageView, slot: number, entry: NewEntry, cell: Uint8Array): void {
    const count = entryCount(page);
    const { from, to } = entry;
    const length = to - from;
    assert(slot <= count, "an entry goes before another or behind the last");
    assert(freeBytes(page) >= length + ENTRY_BYTES, "an entry is inserted only where it fits");
    if (contiguousFreeBytes(page) < length + ENTRY_BYTES) this.compact(page);

    const { u8, u16, u32, base } = page;
    const word = entryWord(page, slot);
    const at = word << 2;
    moveEntries(u32, at + ENTRY_BYTES, at, at + ENTRY_BYTES * (count - slot));
    const start = heapStart(page) - length;
    copyBytes(u8, base + start, cell, from, length);
    u32[word] = entry.head;
    u16[2 * word + 2] = start;
    u16[2 * word + 3] = entry.info;
    u16[(base + HEAP_START_OFFSET) >>> 1] = start;
    u16[(base + COUNT_OFFSET) >>> 1] = count + 1;
  }

  /**
   * Removes one entry and inserts another. If the new cell is no longer than the old one, it reuses
   * the old cell's space. This avoids compacting the page, which is most of the cost of an insert
   * into a full page.
   *
   * @param at `gone` is the slot to remove. `slot` is where to insert, counted without that entry.
   */
  replace(
    page: PageView,
    { gone, slot }: { readonly gone: number; readonly slot: number },
    entry: NewEntry,
    cell: Uint8Array,
  ): void {
    assert(gone < entryCount(page) && slot < entryCount(page), "both entries lie in the page");
    const length = entry.to - entry.from;
    const room = cellLength(page, gone);
    if (length > room) {
      this.remove(page, gone, 1);
      this.insert(page, slot, entry, cell);
      return;
    }
    const { u8, u16, u32, base } = page;
    const from = entryWord(page, gone) << 2;
    const to = entryWord(page, slot) << 2;
    const start = u16[(from >>> 1) + 2]!;
    if (to < from) moveEntries(u32, to + ENTRY_BYTES, to, from);
    else moveEntries(u32, from, from + ENTRY_BYTES, to + ENTRY_BYTES);
    copyBytes(u8, base + start, cell, entry.from, length);
    u32[to >>> 2] = entry.head;
    u16[(to >>> 1) + 2] = start;
    u16[(to >>> 1) + 3] = entry.info;
    u16[(base + GARBAGE_OFFSET) >>> 1]! += room - length;
  }

  /** Removes `count` entries from `slot` on. Their cells become garbage. */
  remove(page: PageView, slot: number, count: number): void {
    const before = entryCount(page);
    assert(slot + count <= before, "only entries that are there are removed");
    const { u8, u16, base } = page;
    let garbage = garbageBytes(page);
    for (let gone = slot; gone < slot + count; gone++) garbage += cellLength(page, gone);
    const at = entryWord(page, slot) << 2;
    const end = entryWord(page, before) << 2;
    u8.copyWithin(at, at + ENTRY_BYTES * count, end);
    u8.fill(0, end - ENTRY_BYTES * count, end); // no stale entry stays in the free space
    u16[(base + GARBAGE_OFFSET) >>> 1] = garbage;
    u16[(base + COUNT_OFFSET) >>> 1] = before - count;
    if (before === count) this.compact(page);
  }

  /**
   * Moves all cells to the end of the page, keeping their order, so that the free space is
   * contiguous and zeroed.
   *
   * Cost: one step per entry and per byte of garbage, and one copy per run of adjacent cells. This
   * is a third less than copying each cell.
   */
  compact(page: PageView): void {
    const { u8, u16, base } = page;
    const count = entryCount(page);
    const oldStart = heapStart(page);
    const start = oldStart + garbageBytes(page);
    if (count > 0) this.#closeGaps(page, oldStart);
    const end = entriesOffset(prefixLength(page)) + ENTRY_BYTES * count;
    u8.fill(0, base + end, base + (count > 0 ? start : PAGE_BYTES));
    u16[(base + HEAP_START_OFFSET) >>> 1] = count > 0 ? start : PAGE_BYTES;
    u16[(base + GARBAGE_OFFSET) >>> 1] = 0;
  }

  /** Tells every entry its cell's new place, then moves the cells, a stretch at a time. */
  #closeGaps(page: PageView, heapFrom: number): void {
    const { u8, u16, base } = page;
    const entryAt = this.#entryAt;
    const first = 2 * entryWord(page, 0) + 2;
    const count = entryCount(page);
    for (let entry = first + 4 * count; entry > first;) {
      entry -= 4;
      entryAt[u16[entry]!] = entry - first + 1;
    }
    const isLeaf = pageLevel(page) === 0;
    const stretches = this.#stretches;
    let shift = garbageBytes(page); // of the cells that come next, up to the next garbage
    let ends = 0;
    for (let at = heapFrom; at < PAGE_BYTES;) {
      const found = entryAt[at]!;
      if (found === 0) {
        const next = count <= FEW_ENTRIES ? this.#nextCellAfter(page, at) : at + 1;
        shift -= next - at;
        at = next;
        continue;
      }
      const entry = first + found - 1;
      const info = u16[entry + 1]!;
      const rest = restLength(info);
      entryAt[at] = 0;
      u16[entry] = at + shift;
      if (ends > 0 && stretches[ends - 1] === at) ends--;
      else stretches[ends++] = at;
      if (isLeaf) {
        const valueLength = base + at + VERSION_BYTES;
        at += LEAF_REST_OFFSET + rest + (u8[valueLength]! | (u8[valueLength + 1]! << 8));
      } else at += INTERIOR_REST_OFFSET + rest + ((info & INFO_VERSION) === 0 ? 0 : VERSION_BYTES);
      stretches[ends++] = at;
    }
    assert(shift === 0, "cells and garbage add up to the heap");
    let to = PAGE_BYTES;
    while (ends > 0) {
      const stretchEnd = stretches[--ends]!;
      const stretchStart = stretches[--ends]!;
      to -= stretchEnd - stretchStart;
      if (to !== stretchStart) u8.copyWithin(base + to, base + stretchStart, base + stretchEnd);
    }
  }

  /** While a page is compacted: the offset of the first cell after garbage at `at`, or the page's end. */
  #nextCellAfter(page: PageView, at: number): number {
    let next = PAGE_BYTES;
    for (let slot = entryCount(page) - 1; slot >= 0; slot--) {
      // Entries that already name their new place do not match `#entryAt` any more.
      const cell = page.u16[2 * entryWord(page, slot) + 2]!;
      if (cell > at && cell < next && this.#entryAt[cell] !== 0) next = cell;
    }
    return next;
  }

  /** Initializes `page` as an empty tree page whose keys will all begin with `prefix`. */
  format(page: PageView, shape: TreePageShape, prefix: Uint8Array): void {
    const lsn = pageLsn(page); // the caller moves it on, when the change is in the log
    formatPage(page, shape.id, shape.level === 0 ? PAGE_LEAF : PAGE_INTERIOR);
    const { u8, u16, u32, base } = page;
    u8[base + LEVEL_OFFSET] = shape.level;
    u16[(base + PREFIX_LENGTH_OFFSET) >>> 1] = prefix.length;
    u16[(base + HEAP_START_OFFSET) >>> 1] = PAGE_BYTES;
    u32[(base + NEXT_OFFSET) >>> 2] = shape.next;
    u32[(base + FIRST_CHILD_OFFSET) >>> 2] = shape.firstChild;
    u32[(base + TREE_ID_OFFSET) >>> 2] = shape.treeId;
    u8.set(prefix, base + PREFIX_OFFSET);
    setPageLsn(page, lsn);
  }

  /**
   * Appends the entries [from, to) of `source` to `page`. Both pages must be on the same level. The
   * keys must begin with the prefix of `page`, which may be longer or shorter than that of
   * `source`.
   */
  appendFrom(page: PageView, source: PageView, from: number, to: number): void {
    assert(pageLevel(page) === pageLevel(source), "entries stay on their level");
    const prefix = prefixLength(page);
    if (prefix === prefixLength(source)) return appendUnchanged(page, source, from, to);
    for (let slot = from; slot < to; slot++) {
      const keyBytes = copyKey(source, slot, this.#key);
      assert(keyBytes >= prefix, "every key of a page has the page's prefix");
      this.#appendEntry(page, source, slot, keyBytes - prefix);
    }
  }

  /** Returns whether `keepFirst` can be called with these arguments. */
  canKeepFirst(page: PageView, count: number, prefix: number): boolean {
    if (prefix < prefixLength(page)) return false; // fences only come nearer
    const last = copyKey(page, count - 1, this.#lastKey);
    if (Math.min(last, copyKey(page, 0, this.#key)) < prefix) return false;
    for (let at = 0; at < prefix; at++) if (this.#key[at] !== this.#lastKey[at]) return false;
    let bytes = entriesOffset(prefix);
    for (let slot = 0; slot < count; slot++) {
      const info = entryInfo(page, slot);
      const shorter = (info & INFO_LENGTH_MASK) - (prefix - prefixLength(page));
      bytes += ENTRY_BYTES + cellLength(page, slot) - restLength(info) + restLength(shorter);
    }
    return bytes <= PAGE_BYTES;
  }

  /**
   * Turns the page into the left half of a split. It keeps the first `count` entries (at least
   * one), rebuilds them with a prefix of `prefix` bytes, and links the page to its new right
   * sibling.
   */
  keepFirst(page: PageView, count: number, prefix: number, next: PageId): void {
    assert(count >= 1 && count <= entryCount(page), "entries that are there are kept");
    this.#scratch.set(page.u8.subarray(page.base, page.base + PAGE_BYTES));
    const copy = PageView.of(this.#scratch);
    const keyBytes = copyKey(copy, 0, this.#key);
    assert(prefix <= keyBytes, "the first key has the new prefix");
    const shape: TreePageShape = {
      id: pageIdOf(copy),
      level: pageLevel(copy),
      treeId: treeIdOf(copy),
      next,
      firstChild: firstChild(copy),
    };
    this.format(page, shape, this.#key.slice(0, prefix));
    this.appendFrom(page, copy, 0, count);
  }

  /**
   * Appends the separator at `slot` of `parent` to `page`, pointing to `child`. This joins the two
   * halves when interior pages merge.
   */
  appendSeparator(page: PageView, parent: PageView, slot: number, child: PageId): void {
    const keyBytes = copyKey(parent, slot, this.#key);
    this.#appendEntry(page, parent, slot, keyBytes - prefixLength(page));
    setChildAt(page, entryCount(page) - 1, child);
  }

  #appendEntry(page: PageView, source: PageView, slot: number, suffix: number): void {
    const oldInfo = entryInfo(source, slot);
    const oldRest = restLength(oldInfo);
    const info = (oldInfo & ~INFO_LENGTH_MASK) | suffix;
    const rest = restLength(info);
    const isLeaf = pageLevel(source) === 0;
    const fixed = isLeaf ? LEAF_REST_OFFSET : INTERIOR_REST_OFFSET;
    const from = cellAt(source, slot);
    const oldLength = cellLength(source, slot);
    const length = oldLength - oldRest + rest;
    const { u8, u16, u32, base } = page;
    const start = heapStart(page) - length;
    const at = base + start;
    const count = entryCount(page);
    const end = entriesOffset(prefixLength(page)) + ENTRY_BYTES * (count + 1);
    assert(start >= end, "entries are appended only where they fit");

    copyBytes(u8, at, source.u8, from, fixed);
    const restFrom = prefixLength(page) + HEAD_BYTES;
    copyBytes(u8, at + fixed, this.#key, restFrom, rest);
    const tail = oldLength - fixed - oldRest;
    copyBytes(u8, at + fixed + rest, source.u8, from + fixed + oldRest, tail);
    const word = entryWord(page, count);
    u32[word] = headOf(this.#key, prefixLength(page), suffix);
    u16[2 * word + 2] = start;
    u16[2 * word + 3] = info;
    u16[(base + HEAP_START_OFFSET) >>> 1] = start;
    u16[(base + COUNT_OFFSET) >>> 1] = count + 1;
  }
}

/**
 * As `appendFrom`, between pages with the same prefix: entries and cells stay as they are. Cells that lie side by side in
 * both pages, as those of keys that came in order do, are copied together.
 */
function appendUnchanged(page: PageView, source: PageView, from: number, to: number): void {
  const { u8, u16, u32, base } = page;
  const count = entryCount(page) + to - from;
  const entriesEnd = entriesOffset(prefixLength(page)) + ENTRY_BYTES * count;
  let word = entryWord(page, entryCount(page));
  let start = heapStart(page);
  // The cells that belong at `start` and are not copied yet.
  let waitingAt = 0;
  let waitingBytes = 0;
  for (let slot = from; slot < to; slot++, word += ENTRY_BYTES >>> 2) {
    const cell = cellAt(source, slot);
    const length = cellLength(source, slot);
    if (cell + length !== waitingAt) {
      copyBytes(u8, base + start, source.u8, waitingAt, waitingBytes);
      waitingBytes = 0;
    }
    waitingAt = cell;
    waitingBytes += length;
    start -= length;
    assert(start >= entriesEnd, "entries are appended only where they fit");
    u32[word] = source.u32[entryWord(source, slot)]!;
    u16[2 * word + 2] = start;
    u16[2 * word + 3] = entryInfo(source, slot);
  }
  copyBytes(u8, base + start, source.u8, waitingAt, waitingBytes);
  u16[(base + HEAP_START_OFFSET) >>> 1] = start;
  u16[(base + COUNT_OFFSET) >>> 1] = count;
}

/** A page with so few entries has long cells, so searching the entries for the next cell beats walking over the garbage. */
const FEW_ENTRIES = 32;

/** Up to so many words a loop is faster than `copyWithin`, which leaves compiled code. */
const MOVE_LOOP_WORDS = 32;

/** As `copyWithin` of the page's bytes, with offsets that are multiples of four. */
function moveEntries(u32: Uint32Array, at: number, from: number, to: number): void {
  const target = at >>> 2;
  const source = from >>> 2;
  const count = (to - from) >>> 2;
  if (count > MOVE_LOOP_WORDS) u32.copyWithin(target, source, source + count);
  else if (target < source) {
    for (let word = 0; word < count; word++) u32[target + word] = u32[source + word]!;
  } else for (let word = count - 1; word >= 0; word--) u32[target + word] = u32[source + word]!;
}
