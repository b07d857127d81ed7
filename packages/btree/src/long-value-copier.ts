import { copyBytes, crc32Range, readU32 } from "@kvs/codec";
import {
  NO_PAGE,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageMiss,
  PageView,
  pageType,
} from "@kvs/pager";
import {
  EXTENT_BYTES,
  FIXED_BYTES,
  OVERFLOW_PAGE_BYTES,
  PACKED_FLAG,
  TAIL_FLAG,
  TAIL_HEAD_BYTES,
  readU16,
} from "./overflow-value.ts";
import { type PageReader } from "./page-writer.ts";
import { findPiece } from "./shared-pages.ts";
import { cellValueAt, cellValueLength } from "./tree-page.ts";

/**
 * Copies long values from their pages into memory of the caller, synchronously and without creating a reader for each.
 *
 * It declines a value that is compressed, has a list of extents, has a page that must be waited for, or looks damaged.
 * `OverflowReader` reads those, and reports the damage.
 */
export class LongValueCopier {
  /** The page that `viewFirstPage` found. */
  readonly view: PageView = new PageView();
  readonly #pages: PageReader;
  #descriptor: Uint8Array = NO_BYTES;
  #extentsAt = 0;
  #end = 0;
  #length = 0;
  /** -1 if the value has no tail. */
  #inlineBytes = -1;

  constructor(pages: PageReader) {
    this.#pages = pages;
  }

  /**
   * Begins with the value whose descriptor is in [0, to). The descriptor must not lie in a page, which a load may replace.
   *
   * @returns The length of the value; 0 if it is declined.
   */
  begin(descriptor: Uint8Array, to: number): number {
    if (to < FIXED_BYTES + EXTENT_BYTES) return 0;
    const flagged = readU32(descriptor, 0);
    // The word at offset 8 holds `freedRuns` and `listedRuns`.
    if (flagged >= PACKED_FLAG || readU32(descriptor, 8) !== 0) return 0;
    const hasTail = flagged >= TAIL_FLAG;
    this.#descriptor = descriptor;
    this.#end = to;
    this.#length = flagged & (TAIL_FLAG - 1);
    this.#inlineBytes = hasTail ? readU16(descriptor, FIXED_BYTES + 5) : -1;
    this.#extentsAt = FIXED_BYTES + (hasTail ? TAIL_HEAD_BYTES + this.#inlineBytes : 0);
    return this.#extentsAt <= to ? this.#length : 0;
  }

  /** Points `view` at the page whose body is the start of the value. Returns false if the value does not fill that page. */
  viewFirstPage(): boolean {
    if (this.#length <= OVERFLOW_PAGE_BYTES || this.#extentsAt === this.#end) return false;
    const first = readU32(this.#descriptor, this.#extentsAt);
    return this.#fetch(first, 1) && pageType(this.view) === PAGE_OVERFLOW;
  }

  /** Copies the value to `at` in `target`. Returns false if it is declined. */
  copyTo(target: Uint8Array, at: number): boolean {
    const descriptor = this.#descriptor;
    const { view } = this;
    const end = at + this.#length;
    let done = at;
    for (let extent = this.#extentsAt; extent < this.#end; extent += EXTENT_BYTES) {
      let page = readU32(descriptor, extent);
      for (let left = readU16(descriptor, extent + 4); left > 0; left--) {
        if (!this.#fetch(page++, left) || pageType(view) !== PAGE_OVERFLOW) return false;
        const count = Math.min(OVERFLOW_PAGE_BYTES, end - done);
        copyBytes(target, done, view.u8, view.base + PAGE_HEADER_BYTES, count);
        done += count;
      }
    }
    return this.#inlineBytes < 0 ? done === end : this.#copyTail(target, done, end);
  }

  /** Whether the copy at `at` has the value's checksum. Each page has been checked against its own when it was read. */
  isIntact(target: Uint8Array, at: number): boolean {
    return crc32Range(target, at, at + this.#length, 0) === readU32(this.#descriptor, 4);
  }

  #copyTail(target: Uint8Array, from: number, to: number): boolean {
    const descriptor = this.#descriptor;
    const { view } = this;
    const pieceBytes = to - from - this.#inlineBytes;
    if (pieceBytes < 0) return false;
    copyBytes(target, from, descriptor, FIXED_BYTES + TAIL_HEAD_BYTES, this.#inlineBytes);
    if (pieceBytes === 0) return true;
    if (!this.#fetch(readU32(descriptor, FIXED_BYTES), 1)) return false;
    const slot = findPiece(view, descriptor[FIXED_BYTES + 4]!);
    if (slot < 0 || cellValueLength(view, slot) !== pieceBytes) return false;
    copyBytes(target, to - pieceBytes, view.u8, cellValueAt(view, slot), pieceBytes);
    return true;
  }

  #fetch(page: number, runPages: number): boolean {
    if (page === NO_PAGE) return false;
    try {
      this.#pages.fetch(page as PageId, this.view, runPages);
      return true;
    } catch (error) {
      if (error instanceof PageMiss) return false;
      throw error;
    }
  }
}

const NO_BYTES = new Uint8Array(0);
