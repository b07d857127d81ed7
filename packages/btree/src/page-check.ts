import { compareBytes } from "@kvs/codec";
import {
  NO_PAGE,
  PAGE_BYTES,
  PAGE_INTERIOR,
  PAGE_LEAF,
  type PageView,
  pageType,
} from "@kvs/pager/internal";
import { isOrphanList, readOrphanList } from "./orphan-list.ts";
import { readOverflow } from "./overflow-value.ts";
import {
  ENTRY_BYTES,
  HEAD_BYTES,
  INFO_LENGTH_MASK,
  INFO_ORPHANS,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  INFO_VERSION,
  INTERIOR_REST_OFFSET,
  LEAF_REST_OFFSET,
  LEVEL_MAX,
  LEVEL_OFFSET,
  TREE_KEY_BYTES_MAX,
  cellLength,
  cellValueAt,
  cellValueLength,
  copyKey,
  entriesOffset,
  entryCount,
  entryInfo,
  entryWord,
  firstChild,
  garbageBytes,
  heapStart,
  keyLength,
  leafVersion,
  pageLevel,
  prefixLength,
  restLength,
  separatorVersion,
} from "./tree-page.ts";

/** The bits of an entry's info that mean something, by kind of page. */
const LEAF_INFO = INFO_LENGTH_MASK | INFO_TOMBSTONE | INFO_OVERFLOW | INFO_ORPHANS;
const INTERIOR_INFO = INFO_LENGTH_MASK | INFO_VERSION;

/**
 * Checks one tree page in isolation. It is safe to call on arbitrary bytes, and takes about 20 µs
 * for a full page.
 *
 * @returns A message for each problem, or an empty array if the page is valid. If the layout is
 *   broken, only the first problem is reported, because the rest of the page cannot be read.
 */
export function checkPage(page: PageView): string[] {
  const fault = layoutFault(page);
  if (fault !== undefined) return [fault];
  return [...overlapFaults(page), ...orderFaults(page), ...valueFaults(page)];
}

/**
 * The first rule that a tree page breaks, of those that keep every access inside the page: offsets,
 * lengths and sums. `undefined` if there is none.
 */
export function layoutFault(page: PageView): string | undefined {
  const fault = headFault(page);
  if (fault !== undefined) return fault;
  let cells = 0;
  for (let slot = 0; slot < entryCount(page); slot++) {
    const found = entryFault(page, slot);
    if (found !== undefined) return `entry ${slot}: ${found}`;
    cells += cellLength(page, slot);
  }
  if (cells + garbageBytes(page) !== PAGE_BYTES - heapStart(page)) {
    return `cells (${cells} bytes) and garbage (${garbageBytes(page)} bytes) do not add up to the page's heap size`;
  }
  return undefined;
}

function headFault(page: PageView): string | undefined {
  const type = pageType(page);
  const level = pageLevel(page);
  if (type !== PAGE_LEAF && type !== PAGE_INTERIOR) return `type ${type} is not a tree page type`;
  if ((type === PAGE_LEAF) !== (level === 0))
    return `level ${level} is invalid for page type ${type}`;
  if (level > LEVEL_MAX) return `level ${level} is too high`;
  if ((level === 0) !== (firstChild(page) === NO_PAGE))
    return "a leaf page has a child, or an interior page has none";
  const at = page.base + LEVEL_OFFSET;
  const reserved = page.u8[at + 1]! | page.u8[at + 10]! | page.u8[at + 11]!;
  return reserved === 0 ? gapFault(page) : "a reserved byte is not zero";
}

function gapFault(page: PageView): string | undefined {
  const prefix = prefixLength(page);
  if (prefix > TREE_KEY_BYTES_MAX) return `the key prefix is too long (${prefix} bytes)`;
  const end = entriesOffset(prefix) + ENTRY_BYTES * entryCount(page);
  const heap = heapStart(page);
  if (heap > PAGE_BYTES || end > heap)
    return `invalid page layout: entries end at offset ${end}, and cells begin at ${heap}`;
  for (let free = page.base + end; free < page.base + heap; free++) {
    if (page.u8[free] !== 0) return `the unused byte at offset ${free - page.base} is not zero`;
  }
  return undefined;
}

function entryFault(page: PageView, slot: number): string | undefined {
  const isLeaf = pageLevel(page) === 0;
  const word = entryWord(page, slot);
  const info = entryInfo(page, slot);
  const fault = infoFault(info, page.u32[word]!, isLeaf);
  if (fault !== undefined) return fault;
  const key = prefixLength(page) + (info & INFO_LENGTH_MASK);
  if (key > TREE_KEY_BYTES_MAX) return `its key is too long (${key} bytes)`;
  const cell = page.u16[2 * word + 2]!;
  const fixed = (isLeaf ? LEAF_REST_OFFSET : INTERIOR_REST_OFFSET) + restLength(info);
  if (cell < heapStart(page) || cell + fixed > PAGE_BYTES)
    return `its cell has the invalid offset ${cell}`;
  if (cell + cellLength(page, slot) > PAGE_BYTES)
    return "its cell extends past the end of the page";
  return undefined;
}

/** What is wrong with an entry's info and head, by themselves. */
export function infoFault(info: number, head: number, isLeaf: boolean): string | undefined {
  if ((info & ~(isLeaf ? LEAF_INFO : INTERIOR_INFO)) !== 0) return `unknown flags in ${info}`;
  if ((info & INFO_ORPHANS) !== 0 && (info & (INFO_TOMBSTONE | INFO_OVERFLOW)) !== 0)
    return "it is an orphan list, but also a tombstone or a long value";
  const length = info & INFO_LENGTH_MASK;
  if (length >= HEAD_BYTES) return undefined;
  const padding = length === 0 ? head : (head << (8 * length)) >>> 0;
  return padding === 0 ? undefined : "the padding after its key is not zero";
}

function overlapFaults(page: PageView): string[] {
  const cells = Array.from({ length: entryCount(page) }, (_, slot) => {
    const from = page.u16[2 * entryWord(page, slot) + 2]!;
    return { slot, from, to: from + cellLength(page, slot) };
  }).toSorted((a, b) => a.from - b.from);
  const second = cells.find((cell, at) => at > 0 && cell.from < cells[at - 1]!.to);
  return second === undefined ? [] : [`entry ${second.slot}: its cell overlaps another cell`];
}

function orderFaults(page: PageView): string[] {
  const faults: string[] = [];
  let before: Position | undefined;
  for (const [slot, position] of positionsOf(page).entries()) {
    if (before !== undefined && comparePositions(before, position) >= 0) {
      faults.push(`entry ${slot} does not sort after the previous entry`);
    }
    before = position;
  }
  return faults;
}

/** Where the entries of a page stand. */
export function positionsOf(page: PageView): Position[] {
  return Array.from({ length: entryCount(page) }, (_, slot) => positionAt(page, slot));
}

/** Where an entry stands; its key is a copy. */
export function positionAt(page: PageView, slot: number): Position {
  const key = new Uint8Array(keyLength(page, slot));
  copyKey(page, slot, key);
  const isLeaf = pageLevel(page) === 0;
  return { key, version: isLeaf ? leafVersion(page, slot) : separatorVersion(page, slot) };
}

/** A key and version, or a separator with the newest version if it has none. */
export interface Position {
  readonly key: Uint8Array;
  readonly version: number;
}

/** The order of rows: by key, shorter first, then the newer version first. */
export function comparePositions(a: Position, b: Position): number {
  return compareBytes(a.key, b.key) || b.version - a.version;
}

function valueFaults(page: PageView): string[] {
  const faults: string[] = [];
  if (pageLevel(page) > 0) return faults;
  for (let slot = 0; slot < entryCount(page); slot++) {
    const info = entryInfo(page, slot);
    const from = cellValueAt(page, slot);
    const length = cellValueLength(page, slot);
    if ((info & (INFO_OVERFLOW | INFO_TOMBSTONE)) === INFO_TOMBSTONE && length > 0)
      faults.push(`entry ${slot}: it is a tombstone, but has a value`);
    try {
      if (isOrphanList(page, slot)) readOrphanList(page, slot);
      if ((info & INFO_OVERFLOW) === 0) continue;
      const value = readOverflow(page.u8, from, from + length);
      if (value.freedRuns > 0 && (info & INFO_TOMBSTONE) === 0) {
        faults.push(`entry ${slot}: its value is partly freed, but not marked as deleted`);
      }
    } catch (error) {
      faults.push(`entry ${slot}: ${String(error)}`);
    }
  }
  return faults;
}
