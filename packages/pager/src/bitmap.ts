import { assert } from "@kvs/env/internal";
import { PAGE_BYTES, PAGE_HEADER_BYTES } from "./page-header.ts";
import { type PageId } from "./page-id.ts";
import { type PageView } from "./page-view.ts";

/**
 * The id of the first bitmap page. Bitmap pages have one bit per page, which is 1 if the page is in
 * use. Bitmap page k has the id `FIRST_BITMAP_PAGE + k * BITMAP_BITS`, and covers the pages from
 * `k * BITMAP_BITS` on, including itself. Its bit i is bit `i % 8` of byte `i / 8` of its body.
 *
 * Format: docs/formats/page.md.
 */
export const FIRST_BITMAP_PAGE = 2;
/** The number of pages that one bitmap page tracks (126 MiB of the file). */
export const BITMAP_BITS: number = (PAGE_BYTES - PAGE_HEADER_BYTES) * 8;

/**
 * A range of `count` consecutive pages starting at `first`, or a range of bits in one bitmap page.
 */
export interface Extent<First extends number = number> {
  readonly first: First;
  readonly count: number;
}

/** The bitmap page that covers `id`. */
export function bitmapPageOf(id: PageId): PageId {
  return (FIRST_BITMAP_PAGE + Math.floor(id / BITMAP_BITS) * BITMAP_BITS) as PageId;
}

/** Returns the index of the bit for page `id` within its bitmap page. */
export function bitOf(id: PageId): number {
  return id % BITMAP_BITS;
}

/** Whether the bit is set. */
export function hasBit(bitmap: PageView, bit: number): boolean {
  const byte = bitmap.u8[bitmap.base + PAGE_HEADER_BYTES + (bit >>> 3)]!;
  return ((byte >>> (bit & 7)) & 1) === 1;
}

/** Sets or clears the bits of an extent. */
export function setBits(bitmap: PageView, extent: Extent, isUsed: boolean): void {
  assert(extent.first + extent.count <= BITMAP_BITS, "an extent of bits lies in one bitmap page");
  const body = bitmap.base + PAGE_HEADER_BYTES;
  for (let bit = extent.first; bit < extent.first + extent.count; bit++) {
    const mask = 1 << (bit & 7);
    if (isUsed) bitmap.u8[body + (bit >>> 3)]! |= mask;
    else bitmap.u8[body + (bit >>> 3)]! &= ~mask;
  }
}

/**
 * Returns the bits that are always set in a bitmap page: its own bit and, in the first bitmap page,
 * those of the file's headers.
 */
export function reservedBits(bitmap: PageId): Extent {
  return bitmap === FIRST_BITMAP_PAGE ? { first: 0, count: 3 } : { first: bitOf(bitmap), count: 1 };
}
