import { type ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env";
import {
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  type PageId,
  type PageView,
  type Extent,
  bitmapPageOf,
} from "@kvs/pager";
import { damagedValue } from "./btree-error.ts";
import {
  HEAD_BYTES,
  INLINE_CELL_BYTES_MAX,
  LEAF_CELL_BYTES_MAX,
  LEAF_REST_OFFSET,
  TREE_KEY_BYTES_MAX,
  cellValueAt,
  cellValueLength,
} from "./tree-page.ts";

/**
 * A value that is too long for a leaf lies in overflow pages: extents of pages whose bodies, one after
 * the other, are the value. The leaf's cell holds their descriptor:
 *
 *   offset  size  field        integers are little-endian
 *        0     4  length       bytes in the pages; bit 31: they are the value compressed
 *        4     4  checksum     CRC-32 of these bytes: pages of two values cannot be mixed up
 *        8     2  freedRuns    how many of the value's extents are given back already
 *       10     2  listedRuns   0: the extents here are the value's; else how many extents the list names
 *       12     4  plainLength  of the value, if it is compressed; else the extents begin here
 *        …    6n  runs         first page (4), count (2); in the value's order
 *
 * In a fragmented file a value may have more extents than a cell can name. They are listed then in
 * overflow pages of their own, and the descriptor names the extents of that list: a CRC-32 of the rest
 * (4), then the extents, six bytes each.
 *
 * `freedRuns` is 0 while the row can be read. A row that nobody can need is removed in steps if its
 * pages lie under several bitmap pages; it is marked first (tombstone and overflow), and counts the
 * extents that are gone (row-removal.ts).
 *
 * The pages hold nothing of the descriptor, so that they can be found, read and freed without being
 * read first. The last page is padded with zeros.
 *
 * Format: docs/formats/btree-page.md.
 */
export interface OverflowValue {
  /** Bytes in the pages. */
  readonly length: number;
  /** Of the value, if its pages hold it compressed; else 0. */
  readonly plainLength: number;
  readonly checksum: number;
  /** Extents of the value, or of the list of them. */
  readonly runs: readonly Extent<PageId>[];
  readonly listedRuns: number;
  readonly freedRuns: number;
}

/** Bytes of a value in one overflow page. */
export const OVERFLOW_PAGE_BYTES: number = PAGE_BYTES - PAGE_HEADER_BYTES;
/** Bytes of an extent in a descriptor or list. */
const EXTENT_BYTES = 6;
/** Bytes before the extents of a list: its checksum. */
export const LIST_HEAD_BYTES = 4;
/** Pages of the longest extent that can be named. */
export const EXTENT_PAGES_MAX = 0xffff;
/** The longest value of a tree, 64 MiB: even page by page, its extents are fewer than 2^16. */
export const TREE_VALUE_BYTES_MAX: number = 64 << 20;

const FIXED_BYTES = 12;
/** Bytes before the extents, if the value is compressed. */
const FIXED_PACKED_BYTES = 16;
const PACKED_FLAG = 0x8000_0000;
const KEY_IN_CELL_MAX = TREE_KEY_BYTES_MAX - HEAD_BYTES;
/** Extents that fit a cell beside the longest key. */
export const DIRECT_EXTENTS_MAX: number = Math.floor(
  (LEAF_CELL_BYTES_MAX - LEAF_REST_OFFSET - KEY_IN_CELL_MAX - FIXED_PACKED_BYTES) / EXTENT_BYTES,
);

/** Whether a value of this length, under a key of that length, gets pages of its own. */
export function isLongValue(keyBytes: number, valueBytes: number): boolean {
  return LEAF_REST_OFFSET + keyBytes + valueBytes > INLINE_CELL_BYTES_MAX;
}

/** Pages that this many bytes take. */
export function overflowPages(length: number): number {
  return Math.ceil(length / OVERFLOW_PAGE_BYTES);
}

/** Bytes of the list of this many extents. */
export function listBytes(extents: number): number {
  return LIST_HEAD_BYTES + extents * EXTENT_BYTES;
}

/**
 * Reads a descriptor.
 *
 * @throws {KvsError} `BTREE_DAMAGED_VALUE` if it is none.
 */
export function readOverflow(bytes: Uint8Array, from: number, to: number): OverflowValue {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const isPacked = to - from > FIXED_BYTES && view.getUint32(from, true) >= PACKED_FLAG;
  const fixedBytes = isPacked ? FIXED_PACKED_BYTES : FIXED_BYTES;
  const extentBytes = to - from - fixedBytes;
  if (extentBytes < EXTENT_BYTES || extentBytes % EXTENT_BYTES !== 0)
    throw damagedValue("a bad descriptor");
  const value: OverflowValue = {
    length: view.getUint32(from, true) % PACKED_FLAG,
    plainLength: isPacked ? view.getUint32(from + FIXED_BYTES, true) : 0,
    checksum: view.getUint32(from + 4, true),
    freedRuns: view.getUint16(from + 8, true),
    listedRuns: view.getUint16(from + 10, true),
    runs: readExtents(bytes, from + fixedBytes, extentBytes / EXTENT_BYTES),
  };
  checkOverflow(value, isPacked);
  return value;
}

function checkOverflow(value: OverflowValue, isPacked: boolean): void {
  const { length, listedRuns } = value;
  const pages = overflowPages(listedRuns === 0 ? length : listBytes(listedRuns));
  if (length === 0 || length > TREE_VALUE_BYTES_MAX || countPages(value.runs) !== pages) {
    throw damagedValue("a descriptor with the wrong pages", { length, pages });
  }
  const valueExtents = listedRuns === 0 ? value.runs.length : listedRuns;
  if (isPacked && value.plainLength === 0) throw damagedValue("a descriptor of no value");
  if (value.freedRuns > valueExtents) throw damagedValue("a descriptor that freed too much");
}

/** Writes a descriptor. */
export function writeOverflow(writer: ByteWriter, value: OverflowValue): void {
  assert(value.runs.length <= DIRECT_EXTENTS_MAX, "a descriptor fits its cell");
  const isPacked = value.plainLength > 0;
  writer.u32(isPacked ? PACKED_FLAG + value.length : value.length);
  writer.u32(value.checksum);
  writer.u16(value.freedRuns);
  writer.u16(value.listedRuns);
  if (isPacked) writer.u32(value.plainLength);
  writeExtents(writer, value.runs);
}

/**
 * Reads so many extents.
 *
 * @throws {KvsError} `BTREE_DAMAGED_VALUE` if one is empty or names page 0.
 */
export function readExtents(bytes: Uint8Array, from: number, count: number): Extent<PageId>[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const extents: Extent<PageId>[] = [];
  for (let at = from; at < from + count * EXTENT_BYTES; at += EXTENT_BYTES) {
    const extent = {
      first: view.getUint32(at, true) as PageId,
      count: view.getUint16(at + 4, true),
    };
    if (extent.first === 0 || extent.count === 0) throw damagedValue("an empty run of pages");
    extents.push(extent);
  }
  return extents;
}

/** Writes extents, six bytes each. */
export function writeExtents(writer: ByteWriter, extents: readonly Extent<PageId>[]): void {
  for (const extent of extents) {
    writer.u32(extent.first);
    writer.u16(extent.count);
  }
}

/** Pages in these extents. */
export function countPages(extents: readonly Extent<PageId>[]): number {
  let pages = 0;
  for (const extent of extents) pages += extent.count;
  return pages;
}

/** Whether two extents are one: neighbours, short enough, and under one bitmap page. */
export function canJoin(first: Extent<PageId>, second: Extent<PageId>): boolean {
  const isNext = first.first + first.count === second.first;
  const isShort = first.count + second.count <= EXTENT_PAGES_MAX;
  return isNext && isShort && bitmapPageOf(first.first) === bitmapPageOf(second.first);
}

/** The descriptor in a leaf's row. @throws {KvsError} as `readOverflow`. */
export function overflowAt(page: PageView, slot: number): OverflowValue {
  const from = cellValueAt(page, slot);
  return readOverflow(page.u8, from, from + cellValueLength(page, slot));
}
