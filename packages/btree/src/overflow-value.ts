import { type ByteWriter, readU32 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  NO_PAGE,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  type PageId,
  type PageView,
  type Extent,
  bitmapPageOf,
} from "@kvs/pager/internal";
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
import { HALF_PIECE_BYTES, type PiecePlace, type ValueTail, pieceBytesOf } from "./value-tail.ts";

/**
 * The descriptor of a value that is too long for a leaf. The value is stored in the bodies of
 * overflow pages, in one or more extents, and the leaf's cell holds this descriptor:
 *
 *   offset  size  field        integers are little-endian
 *        0     4  length       stored bytes; bit 31: the value is compressed; bit 30: it has a tail
 *        4     4  checksum     CRC-32 of the stored bytes, which detects pages of another value
 *        8     2  freedRuns    the number of the value's extents that are already freed
 *       10     2  listedRuns   0 if `runs` are the value's extents; else the extents in the list
 *       12     4  plainLength  uncompressed length; present only if the value is compressed
 *        …   7+m  tail         only if bit 30: shared page (4), piece id (1), m (2), m inline bytes
 *        …    6n  runs         first page (4), count (2); in the value's order
 *
 * In a fragmented file, a value may have more extents than fit in a cell. They are then listed in
 * separate overflow pages, and the descriptor holds the extents of that list. The list is a CRC-32
 * of its remainder (4 bytes), followed by the extents (6 bytes each).
 *
 * `freedRuns` is 0 while the row is readable. An obsolete row whose pages span several bitmap pages
 * is removed in steps: it is first marked as both tombstone and overflow, and `freedRuns` then
 * counts the freed extents (row-removal.ts).
 *
 * The overflow pages hold no part of the descriptor, so they can be located and freed without being
 * read. The last page is padded with zeros. A value with a tail (value-tail.ts) has only full
 * pages, or none.
 *
 * Format: docs/formats/btree-page.md.
 */
export interface OverflowValue {
  /** The number of stored bytes, in the overflow pages and the tail together. */
  readonly length: number;
  /** The value's uncompressed length, or 0 if the value is not compressed. */
  readonly plainLength: number;
  readonly checksum: number;
  /**
   * The extents (ranges of pages) that hold the value. If `listedRuns` is not 0, the list of those
   * extents is stored in separate pages, and this field locates those pages instead.
   */
  readonly runs: readonly Extent<PageId>[];
  readonly listedRuns: number;
  readonly freedRuns: number;
  /**
   * Where the value's remaining bytes, after its last full page, are stored. Absent if they have
   * their own overflow page.
   */
  readonly tail?: ValueTail | undefined;
}

/** The number of value bytes that fit in one overflow page. */
export const OVERFLOW_PAGE_BYTES: number = PAGE_BYTES - PAGE_HEADER_BYTES;
/** Bytes of an extent in a descriptor or list. */
export const EXTENT_BYTES = 6;
/** Bytes before the extents of a list: its checksum. */
export const LIST_HEAD_BYTES = 4;
/** Pages of the longest extent that can be named. */
export const EXTENT_PAGES_MAX = 0xffff;
/**
 * The maximum size of a value, 64 MiB. Even with one page per extent, such a value has fewer than
 * 2^16 extents.
 */
export const TREE_VALUE_BYTES_MAX: number = 64 << 20;

/** Bytes that every descriptor begins with. */
export const FIXED_BYTES = 12;
/** Bytes before the extents, if the value is compressed. */
const FIXED_PACKED_BYTES = 16;
export const PACKED_FLAG = 0x8000_0000;
export const TAIL_FLAG = 0x4000_0000;
/** Bytes of a tail's fields, before its inline bytes. */
export const TAIL_HEAD_BYTES = 7;
/** Values with so many full pages have no tail: the unused part of their last page is at most an eighth of them. */
const UNTAILED_PAGES_MIN = 8;
const KEY_IN_CELL_MAX = TREE_KEY_BYTES_MAX - HEAD_BYTES;
/** Extents that fit a cell beside the longest key. */
export const DIRECT_EXTENTS_MAX: number = Math.floor(
  (LEAF_CELL_BYTES_MAX - LEAF_REST_OFFSET - KEY_IN_CELL_MAX - FIXED_PACKED_BYTES) / EXTENT_BYTES,
);

/**
 * Returns whether a value is too long to be stored in its leaf, given the key and value lengths.
 */
export function isLongValue(keyBytes: number, valueBytes: number): boolean {
  return LEAF_REST_OFFSET + keyBytes + valueBytes > INLINE_CELL_BYTES_MAX;
}

/**
 * Decides whether a long value gets a tail, on data of format 24 or later.
 *
 * @param length The stored bytes of the value.
 * @returns The length of the tail's piece, which may be 0; `undefined` for no tail.
 */
export function planPiece(keyBytes: number, length: number): number | undefined {
  const fullPages = Math.floor(length / OVERFLOW_PAGE_BYTES);
  const tailBytes = length % OVERFLOW_PAGE_BYTES;
  if (tailBytes === 0 || fullPages >= UNTAILED_PAGES_MIN) return undefined;
  // Each page may be an extent of its own, now or after a move.
  const descriptorBytes = FIXED_PACKED_BYTES + TAIL_HEAD_BYTES + fullPages * EXTENT_BYTES;
  const cellRoom = LEAF_CELL_BYTES_MAX - LEAF_REST_OFFSET - keyBytes - descriptorBytes;
  return pieceBytesOf(tailBytes, cellRoom);
}

/** The length of the value's piece in a shared page; 0 if it has none. */
export function pieceLengthOf({ length, tail }: OverflowValue): number {
  return tail === undefined ? 0 : (length % OVERFLOW_PAGE_BYTES) - tail.inline.length;
}

/** The value's bytes in overflow pages. */
export function bytesInPages({ length, tail }: OverflowValue): number {
  return tail === undefined ? length : length - (length % OVERFLOW_PAGE_BYTES);
}

/** Returns the number of overflow pages needed for `length` bytes. */
export function overflowPages(length: number): number {
  return Math.ceil(length / OVERFLOW_PAGE_BYTES);
}

/** Bytes of the list of this many extents. */
export function listBytes(extents: number): number {
  return LIST_HEAD_BYTES + extents * EXTENT_BYTES;
}

/**
 * Decodes the descriptor of a long value from the range [from, to) of `bytes`.
 *
 * @returns A descriptor that shares no memory with `bytes`.
 * @throws {KvsError} `BTREE_DAMAGED_VALUE` if the bytes are not a valid descriptor.
 */
export function readOverflow(bytes: Uint8Array, from: number, to: number): OverflowValue {
  const value = viewOverflow(bytes, from, to);
  const { tail } = value;
  if (tail === undefined) return value;
  return { ...value, tail: { ...tail, inline: new Uint8Array(tail.inline) } };
}

/** Returns the uncompressed length of the value whose descriptor begins at `from`. */
export function plainLengthAt(bytes: Uint8Array, from: number): number {
  const flagged = readU32(bytes, from);
  return flagged >= PACKED_FLAG ? readU32(bytes, from + FIXED_BYTES) : flagged % TAIL_FLAG;
}

/** As `readOverflow`, but the inline bytes of a tail are a view of `bytes`. */
export function viewOverflow(bytes: Uint8Array, from: number, to: number): OverflowValue {
  if (to - from < FIXED_BYTES + EXTENT_BYTES) throw damagedValue("its descriptor is invalid");
  const flagged = readU32(bytes, from);
  const isPacked = flagged >= PACKED_FLAG;
  const fixedEnd = from + (isPacked ? FIXED_PACKED_BYTES : FIXED_BYTES);
  const tail = (flagged & TAIL_FLAG) === 0 ? undefined : readTail(bytes, fixedEnd, to);
  const extentsAt = tail === undefined ? fixedEnd : fixedEnd + TAIL_HEAD_BYTES + tail.inline.length;
  if ((to - extentsAt) % EXTENT_BYTES !== 0) throw damagedValue("its descriptor is invalid");
  const value: OverflowValue = {
    length: flagged % TAIL_FLAG,
    plainLength: isPacked ? readU32(bytes, from + FIXED_BYTES) : 0,
    checksum: readU32(bytes, from + 4),
    freedRuns: readU16(bytes, from + 8),
    listedRuns: readU16(bytes, from + 10),
    runs: readExtents(bytes, extentsAt, (to - extentsAt) / EXTENT_BYTES),
    tail,
  };
  checkOverflow(value, isPacked);
  if (tail !== undefined) checkTail(value, tail);
  return value;
}

function readTail(bytes: Uint8Array, from: number, to: number): ValueTail {
  const inlineAt = from + TAIL_HEAD_BYTES;
  const inlineBytes = inlineAt > to ? 0 : readU16(bytes, from + 5);
  if (inlineAt + inlineBytes > to) throw damagedValue("the tail of its descriptor is truncated");
  const inline = bytes.subarray(inlineAt, inlineAt + inlineBytes);
  return { page: readU32(bytes, from) as PageId, pieceId: bytes[from + 4]!, inline };
}

function checkTail(value: OverflowValue, { page }: ValueTail): void {
  const pieceBytes = pieceLengthOf(value);
  const isPossible = page === NO_PAGE ? pieceBytes === 0 : pieceBytes > 0;
  if (!isPossible || pieceBytes > HALF_PIECE_BYTES || value.listedRuns + value.freedRuns > 0) {
    throw damagedValue("its descriptor has an invalid tail", { length: value.length });
  }
}

/** Writes the place of its piece into the descriptor at `from`, which has a tail. */
export function setPiecePlace(
  bytes: Uint8Array,
  from: number,
  { page, pieceId }: PiecePlace,
): void {
  const flagged = readU32(bytes, from);
  assert((flagged & TAIL_FLAG) !== 0, "a value with a piece has a tail");
  const at = from + (flagged >= PACKED_FLAG ? FIXED_PACKED_BYTES : FIXED_BYTES);
  bytes[at] = page;
  bytes[at + 1] = page >>> 8;
  bytes[at + 2] = page >>> 16;
  bytes[at + 3] = page >>> 24;
  bytes[at + 4] = pieceId;
}

export function readU16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

function checkOverflow(value: OverflowValue, isPacked: boolean): void {
  const { length, listedRuns } = value;
  const pages = overflowPages(listedRuns === 0 ? bytesInPages(value) : listBytes(listedRuns));
  if (length === 0 || length > TREE_VALUE_BYTES_MAX || countPages(value.runs) !== pages) {
    throw damagedValue("its descriptor has an invalid length or page count", { length, pages });
  }
  const valueExtents = listedRuns === 0 ? value.runs.length : listedRuns;
  if (isPacked && value.plainLength === 0)
    throw damagedValue("its descriptor has an uncompressed length of 0");
  if (value.freedRuns > valueExtents)
    throw damagedValue("its descriptor marks more extents as freed than the value has");
}

/** Encodes the descriptor of a long value into `writer`. */
export function writeOverflow(writer: ByteWriter, value: OverflowValue): void {
  assert(value.runs.length <= DIRECT_EXTENTS_MAX, "a descriptor fits its cell");
  const isPacked = value.plainLength > 0;
  const { tail } = value;
  writer.u32((isPacked ? PACKED_FLAG : 0) + (tail === undefined ? 0 : TAIL_FLAG) + value.length);
  writer.u32(value.checksum);
  writer.u16(value.freedRuns);
  writer.u16(value.listedRuns);
  if (isPacked) writer.u32(value.plainLength);
  if (tail !== undefined) {
    writer.u32(tail.page);
    writer.u8(tail.pieceId);
    writer.u16(tail.inline.length);
    writer.bytes(tail.inline);
  }
  writeExtents(writer, value.runs);
}

/**
 * Reads so many extents.
 *
 * @throws {KvsError} `BTREE_DAMAGED_VALUE` if one is empty or names page 0.
 */
export function readExtents(bytes: Uint8Array, from: number, count: number): Extent<PageId>[] {
  const extents: Extent<PageId>[] = [];
  for (let at = from; at < from + count * EXTENT_BYTES; at += EXTENT_BYTES) {
    const extent = { first: readU32(bytes, at) as PageId, count: readU16(bytes, at + 4) };
    if (extent.first === 0 || extent.count === 0)
      throw damagedValue("one of its extents has no pages");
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
