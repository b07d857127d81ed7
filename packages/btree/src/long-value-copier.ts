import { copyBytes, crc32Range, readU32 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  NO_PAGE,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageMiss,
  PageView,
  pageType,
} from "@kvs/pager/internal";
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
  /** The bytes that were asked for since `begin`. */
  readBytes = 0;
  readonly #view = new PageView();
  readonly #pages: PageReader;
  #descriptor: Uint8Array = NO_BYTES;
  #extentsAt = 0;
  #end = 0;
  #length = 0;
  /** -1 if the value has no tail. */
  #inlineBytes = -1;
  /** Where the tail begins in the value. `read` sets it for `#readTail`. */
  #tailFrom = 0;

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
    this.readBytes = 0;
    this.#length = flagged & (TAIL_FLAG - 1);
    this.#inlineBytes = hasTail ? readU16(descriptor, FIXED_BYTES + 5) : -1;
    this.#extentsAt = FIXED_BYTES + (hasTail ? TAIL_HEAD_BYTES + this.#inlineBytes : 0);
    return this.#extentsAt <= to ? this.#length : 0;
  }

  get length(): number {
    return this.#length;
  }

  /** Copies the bytes [from, to) of the value to `at` in `target`, and fetches only their pages. Returns false if it is declined. */
  read(from: number, to: number, target: Uint8Array, at: number): boolean {
    // A page has bytes of other values behind those of this one.
    assert(from >= 0 && from <= to && to <= this.#length, "the range lies within the value");
    const descriptor = this.#descriptor;
    const view = this.#view;
    const shift = at - from;
    this.readBytes += to - from;
    let done = from;
    let extentFrom = 0;
    for (let extent = this.#extentsAt; extent < this.#end && done < to; extent += EXTENT_BYTES) {
      const extentTo = extentFrom + readU16(descriptor, extent + 4) * OVERFLOW_PAGE_BYTES;
      for (const end = Math.min(to, extentTo); done < end;) {
        const index = Math.floor((done - extentFrom) / OVERFLOW_PAGE_BYTES);
        const skipped = done - extentFrom - index * OVERFLOW_PAGE_BYTES;
        const runPages = Math.ceil((end - done + skipped) / OVERFLOW_PAGE_BYTES);
        if (!this.#fetch(readU32(descriptor, extent) + index, runPages)) return false;
        if (pageType(view) !== PAGE_OVERFLOW) return false;
        const count = Math.min(OVERFLOW_PAGE_BYTES - skipped, end - done);
        copyBytes(target, done + shift, view.u8, view.base + PAGE_HEADER_BYTES + skipped, count);
        done += count;
      }
      extentFrom = extentTo;
    }
    this.#tailFrom = extentFrom;
    return done === to || this.#readTail(done, to, target, done + shift);
  }

  /** Whether the copy at `at` has the value's checksum. Each page has been checked against its own when it was read. */
  isIntact(target: Uint8Array, at: number): boolean {
    return crc32Range(target, at, at + this.#length, 0) === readU32(this.#descriptor, 4);
  }

  /** As `read`, for a range behind the value's own pages. The tail begins in the descriptor, and goes on in a shared page. */
  #readTail(from: number, to: number, target: Uint8Array, at: number): boolean {
    const descriptor = this.#descriptor;
    const view = this.#view;
    const pieceFrom = this.#tailFrom + this.#inlineBytes;
    if (this.#inlineBytes < 0 || pieceFrom > this.#length) return false;
    const inlineBytes = Math.max(0, Math.min(to, pieceFrom) - from);
    const inlineAt = FIXED_BYTES + TAIL_HEAD_BYTES + from - this.#tailFrom;
    copyBytes(target, at, descriptor, inlineAt, inlineBytes);
    if (to <= pieceFrom) return true;
    if (!this.#fetch(readU32(descriptor, FIXED_BYTES), 1)) return false;
    const slot = findPiece(view, descriptor[FIXED_BYTES + 4]!);
    if (slot < 0 || cellValueLength(view, slot) !== this.#length - pieceFrom) return false;
    const pieceAt = cellValueAt(view, slot) + from + inlineBytes - pieceFrom;
    copyBytes(target, at + inlineBytes, view.u8, pieceAt, to - from - inlineBytes);
    return true;
  }

  #fetch(page: number, runPages: number): boolean {
    if (page === NO_PAGE) return false;
    try {
      this.#pages.fetch(page as PageId, this.#view, runPages);
      return true;
    } catch (error) {
      if (error instanceof PageMiss) return false;
      throw error;
    }
  }
}

const NO_BYTES = new Uint8Array(0);
