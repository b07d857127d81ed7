/**
 * An *orphan* is an extent or a piece of a long value whose row `PrefixRemoval` has removed. An
 * orphan list is a row that owns such orphans until `OrphanRemoval` frees them. It has the flag
 * `INFO_ORPHANS`, and this value:
 *
 *   offset  size  field       integers are little-endian
 *        0     4  freedBelow  orphans that begin before this page are freed
 *        4    8n  orphans     page (4), code (4)
 *
 *   code of an extent: its page count     code of a piece: 2^19 + its id × 2^11 + its length
 *
 * 1. The lists of one space, which is the first four bytes of a key, precede all its other rows.
 * 2. Only the last list of a space has a `freedBelow`. It holds for all lists of that space, so the
 *    last list is removed last. Until then the space gets no new list.
 * 3. A list is the newest version of its key, and no tombstone, so a vacuum leaves it alone.
 *
 * Format: docs/formats/btree-page.md.
 */
import { type ByteWriter, readU32 } from "@kvs/codec/internal";
import { type Extent, NO_PAGE, type PageId, type PageView } from "@kvs/pager/internal";
import { damagedValue } from "./btree-error.ts";
import { pieceLengthOf, viewOverflow } from "./overflow-value.ts";
import {
  INFO_ORPHANS,
  INFO_OVERFLOW,
  cellValueAt,
  cellValueLength,
  entryCount,
  entryInfo,
} from "./tree-page.ts";

/** The page and the code in one number, so that orphans sort by page, and pieces by id. */
export type Orphan = number;

export interface OrphanList {
  readonly freedBelow: number;
  readonly orphans: readonly Orphan[];
}

/** The length of the key prefix whose lists belong together. */
export const ORPHAN_SPACE_BYTES = 4;
export const ORPHAN_HEAD_BYTES = 4;
export const ORPHAN_BYTES = 8;
const PIECE_ID_UNIT: number = 2 ** 11;
const PIECE_CODE: number = 2 ** 19;
const PAGE_UNIT: number = 2 ** 20;

export function isOrphanList(leaf: PageView, slot: number): boolean {
  return (entryInfo(leaf, slot) & INFO_ORPHANS) !== 0;
}

/** @throws {KvsError} `BTREE_DAMAGED_VALUE`. */
export function readOrphanList(leaf: PageView, slot: number): OrphanList {
  const from = cellValueAt(leaf, slot);
  const length = cellValueLength(leaf, slot);
  if (length % ORPHAN_BYTES !== ORPHAN_HEAD_BYTES) throw damagedValue("an orphan list is cut off");
  const orphans: Orphan[] = [];
  for (let at = from + ORPHAN_HEAD_BYTES; at < from + length; at += ORPHAN_BYTES) {
    const page = readU32(leaf.u8, at);
    const code = readU32(leaf.u8, at + 4);
    if (page === NO_PAGE || code === 0 || code >= PAGE_UNIT)
      throw damagedValue("an orphan list has an invalid entry", { page });
    orphans.push(page * PAGE_UNIT + code);
  }
  return { freedBelow: readU32(leaf.u8, from), orphans };
}

/** The encoded orphans of a list, as a view of its leaf. */
export function orphanBytesAt(leaf: PageView, slot: number): Uint8Array {
  const from = cellValueAt(leaf, slot);
  return leaf.u8.subarray(from + ORPHAN_HEAD_BYTES, from + cellValueLength(leaf, slot));
}

/**
 * Appends the orphans that the rows of a leaf would leave.
 *
 * @returns False if a value keeps its extents in pages of their own, which this does not read.
 * @throws {KvsError} `BTREE_DAMAGED_VALUE`.
 */
export function tryWriteOrphans(writer: ByteWriter, leaf: PageView): boolean {
  for (let slot = 0; slot < entryCount(leaf); slot++) {
    if ((entryInfo(leaf, slot) & INFO_OVERFLOW) === 0) continue;
    const from = cellValueAt(leaf, slot);
    const value = viewOverflow(leaf.u8, from, from + cellValueLength(leaf, slot));
    if (value.listedRuns > 0) return false;
    for (const { first, count } of value.runs.slice(value.freedRuns)) {
      writer.u32(first);
      writer.u32(count);
    }
    if (value.tail === undefined || value.tail.page === NO_PAGE) continue;
    writer.u32(value.tail.page);
    writer.u32(PIECE_CODE + value.tail.pieceId * PIECE_ID_UNIT + pieceLengthOf(value));
  }
  return true;
}

/** The first page of an extent, or the shared page of a piece. */
export function pageOfOrphan(orphan: Orphan): PageId {
  return Math.floor(orphan / PAGE_UNIT) as PageId;
}

/** Returns `undefined` for a piece. */
export function extentOfOrphan(orphan: Orphan): Extent<PageId> | undefined {
  const count = orphan % PAGE_UNIT;
  return count < PIECE_CODE ? { first: pageOfOrphan(orphan), count } : undefined;
}

export function pieceIdOfOrphan(orphan: Orphan): number {
  return Math.floor((orphan % PIECE_CODE) / PIECE_ID_UNIT);
}

export function pieceBytesOfOrphan(orphan: Orphan): number {
  return orphan % PIECE_ID_UNIT;
}
