import { assert } from "@kvs/env/internal";
import { BITMAP_BITS, FIRST_BITMAP_PAGE, type Extent, bitOf, hasBit } from "./bitmap.ts";
import { HEADER_COPIES } from "./file-header.ts";
import { PAGE_HEADER_BYTES, PAGE_BYTES, PAGE_BITMAP, pageType } from "./page-header.ts";
import { FILE_PAGES_MAX, type PageId } from "./page-id.ts";
import { type PageView } from "./page-view.ts";
import { type PageFault } from "./pager-error.ts";
import { RegionBits } from "./region-bits.ts";

/** An extent of this many pages is worth taking although more were asked for: 32 KiB in a row. */
const EXTENT_PAGES_MIN = 8;
/** Regions looked into for a long extent before a shorter one has to do. */
const SEARCH_REGIONS_MAX = 64;
/** If a larger share of the file is free, any extent is taken rather than letting it grow. */
const FREE_SHARE_MAX = 0.25;

export interface FreeSpaceDependencies {
  /** Returns the file's current length in pages. */
  pageCount(): number;
  /**
   * Throws a `PageMiss` that asks the pager to grow the file by `pages` pages. If the file cannot
   * grow, it throws an error instead.
   */
  needPages(pages: number): never;
  /** Loads a bitmap page, and passes it to `look`. The view is valid only during that call. */
  lookAt(id: PageId, look: (view: PageView) => void): Promise<void>;
  corrupt(id: PageId, fault: PageFault): Error;
  /**
   * Called after all bitmap pages have been read. All pages with an id of `end` or higher are free.
   */
  onLoaded?(end: number): void;
}

/**
 * The in-memory map of free pages. It reflects the bitmap pages, and also pages that were taken or
 * released but whose bits have not changed yet. The caller changes those bits through logged
 * operations. Only `load` accesses the disk.
 *
 * A *region* is the range of pages that one bitmap page covers. It begins when that bitmap page is
 * created. Regions begin one at a time, in order.
 *
 * 1. A page is not allocated again until it has been released.
 * 2. Pages 0 and 1 and the bitmap pages are never allocated.
 */
export class FreeSpace {
  readonly #deps: FreeSpaceDependencies;
  /** The regions that have begun, and the next. */
  readonly #regions: RegionBits[] = [];
  #regionCount = 0;
  /** No region before this one has a free page. */
  #lowest = 0;
  /** Pages in use: headers, bitmaps, and what was taken. */
  #used = HEADER_COPIES;
  #isDiskFull = false;
  /** One past the last page that was in use at any time since `markTail`; `undefined` before it. */
  #tail: number | undefined;

  constructor(deps: FreeSpaceDependencies) {
    this.#deps = deps;
    this.#addRegion();
  }

  /** The number of regions, each of which has one bitmap page. */
  get regionCount(): number {
    return this.#regionCount;
  }

  /** The number of unused pages in the file. */
  get freePages(): number {
    return Math.max(0, this.#deps.pageCount() - this.#used);
  }

  /**
   * Reads the bitmap pages through the cache. Call it once, after redo and before taking any page.
   * Disk space after the last used page is allocated again before use, because the previous process
   * may have crashed while the file was growing.
   *
   * @throws {KvsError} `PAGER_CORRUPT_PAGE` if a bitmap page is damaged or has the wrong type.
   */
  async load(regionCount: number): Promise<void> {
    assert(this.#regionCount <= regionCount, "free space is loaded once, before it is used");
    this.#regions.pop(); // the one being begun, which is another one afterwards
    try {
      for (let region = this.#regionCount; region < regionCount; region++) {
        await this.#deps.lookAt(bitmapPage(region), (view) => this.#loadRegion(region, view));
      }
    } finally {
      this.#addRegion();
    }
    this.#deps.onLoaded?.(this.usedEnd);
  }

  /**
   * Allocates 1 to `countMax` consecutive free pages. It prefers an extent of the full length, and
   * low page ids. The pages stay allocated until `release`, even if the attempt fails.
   *
   * @throws {PageMiss} If the file has to grow first. {KvsError} `PAGER_FILE_FULL`.
   */
  take(countMax: number): Extent<PageId> {
    assert(Number.isInteger(countMax) && countMax >= 1, "an extent has a page at least");
    const wanted = Math.min(countMax, BITMAP_BITS);
    const inside = this.#find(wanted, this.#deps.pageCount());
    if (inside.count >= wanted || this.#isGoodEnough(inside)) return this.#give(inside);
    const anywhere = this.#find(wanted, FILE_PAGES_MAX);
    if (anywhere.count > inside.count) this.#needFile(anywhere);
    if (inside.count === 0) this.#deps.needPages(1); // all page ids are taken
    return this.#give(inside);
  }

  /**
   * Returns the first extent of `count` free pages before page `end`. If there is none, it returns
   * the longest shorter extent found, which may be empty.
   */
  findBelow(count: number, end: number): Extent {
    return this.#find(Math.min(count, BITMAP_BITS), Math.min(end, this.#deps.pageCount()));
  }

  /**
   * Allocates exactly these pages, like `take`. They must be free, inside the file, and in one
   * region.
   */
  takeAt(extent: Extent<PageId>): Extent<PageId> {
    assert(regionOf(extent.first) <= this.#regionCount, "regions begin in their order");
    assert(extent.first + extent.count <= this.#deps.pageCount(), "taken pages lie in the file");
    return this.#give(extent);
  }

  /** Frees pages that were allocated with `take`, or that are in use and no longer needed. */
  release(extent: Extent<PageId>): void {
    const region = regionOf(extent.first);
    assert(region <= this.#regionCount, "only pages of a known region are released");
    this.#regions[region]!.mark({ first: extent.first % BITMAP_BITS, count: extent.count }, false);
    this.#used -= extent.count;
    this.#lowest = Math.min(this.#lowest, region);
    this.#isDiskFull = false;
  }

  /** Returns whether the page is free: not in use, and not allocated by `take`. */
  isFree(id: PageId): boolean {
    const region = regionOf(id);
    const bits = this.#regions[region];
    // The bitmap page of the region that is yet to begin is reserved, and not there.
    const isToCome = region === this.#regionCount && id === bitmapPage(region);
    return bits === undefined || isToCome || !bits.isUsed(bitOf(id));
  }

  /**
   * Returns whether the extent's bitmap page does not exist yet. If so, the caller must create it,
   * log it, and call `beginRegion`.
   */
  needsBitmapPage(extent: Extent): boolean {
    return regionOf(extent.first) >= this.#regionCount;
  }

  /** Records that the bitmap page of `region` has been created. */
  beginRegion(region: number): void {
    assert(region === this.#regionCount, "regions begin in their order");
    this.#regionCount++;
    this.#used++;
    this.#noteUse(bitmapPage(region) + 1);
    this.#addRegion();
  }

  /** The id just past the last page that is in use, counting headers and bitmap pages. */
  get usedEnd(): number {
    for (let region = this.#regionCount; region >= 0; region--) {
      // Of the region that is yet to begin, the bitmap page is not there.
      if (region === this.#regionCount && this.#isEmpty(region)) continue;
      const end = this.#regions[region]!.usedEnd(regionLength(region));
      if (end > 0) return region * BITMAP_BITS + end;
    }
    return HEADER_COPIES;
  }

  /**
   * The id just past the last page that has been in use at any time since `markTail`. `undefined`
   * until `markTail` is called.
   */
  get tail(): number | undefined {
    return this.#tail;
  }

  /**
   * Starts tracking the end of the used pages: all pages from {@link tail} on have been free since
   * this call. It also drops empty regions at the end of the file, which lowers `regionCount`.
   */
  markTail(): void {
    while (this.#regionCount > 1 && this.#isEmpty(this.#regionCount)) {
      if (!this.#isEmpty(this.#regionCount - 1)) break;
      this.#regions.pop(); // the ended one is the next to begin
      this.#regionCount--;
      this.#used--;
    }
    this.#lowest = Math.min(this.#lowest, this.#regionCount);
    this.#tail = this.usedEnd;
  }

  /**
   * Internal to KVS. Records whether the last attempt to grow the file succeeded. After a failure,
   * `take` uses only the free pages that the file already has.
   */
  noteGrowth(hasGrown: boolean): void {
    this.#isDiskFull = !hasGrown;
  }

  #loadRegion(region: number, page: PageView): void {
    const id = bitmapPage(region);
    const type = pageType(page);
    const isSane = type === PAGE_BITMAP && hasBit(page, FIRST_BITMAP_PAGE);
    if (!isSane) {
      throw this.#deps.corrupt(id, { reason: "type", expected: PAGE_BITMAP, found: type });
    }
    const from = (page.base + PAGE_HEADER_BYTES) >>> 2;
    const body = page.u32.subarray(from, (page.base + PAGE_BYTES) >>> 2);
    const length = regionLength(region);
    const bits = RegionBits.of(body, length);
    this.#regions.push(bits);
    this.#regionCount++;
    this.#used += length - bits.freeCount - (region === 0 ? HEADER_COPIES : 0);
  }

  #isGoodEnough(extent: Extent): boolean {
    if (extent.count === 0) return false;
    if (extent.count >= EXTENT_PAGES_MIN || this.#isDiskFull) return true;
    return this.freePages > this.#deps.pageCount() * FREE_SHARE_MAX;
  }

  /** The first free extent of `wanted` pages below page `end`, or the longest found. */
  #find(wanted: number, end: number): Extent {
    let best: Extent = { first: 0, count: 0 };
    let looked = 0;
    for (let region = this.#lowest; region <= this.#regionCount; region++) {
      const bits = this.#regions[region]!;
      const from = region * BITMAP_BITS;
      if (from >= end || looked >= SEARCH_REGIONS_MAX) break;
      if (bits.freeCount === 0) {
        if (region === this.#lowest && region < this.#regionCount) this.#lowest++;
        continue;
      }
      looked++;
      if (!bits.mayHold(best.count + 1)) continue;
      const extent = bits.find(wanted, Math.min(BITMAP_BITS, end - from));
      if (extent.count > best.count) best = { first: from + extent.first, count: extent.count };
      if (best.count === wanted) break;
    }
    return best;
  }

  #needFile(extent: Extent): void {
    const region = regionOf(extent.first);
    const isNew = region >= this.#regionCount;
    const end = Math.max(extent.first + extent.count, isNew ? bitmapPage(region) + 1 : 0);
    const missing = end - this.#deps.pageCount();
    assert(missing > 0, "an extent that lies in the file was found in the file");
    this.#deps.needPages(missing);
  }

  #give(extent: Extent): Extent<PageId> {
    const region = regionOf(extent.first);
    if (region >= this.#regionCount && bitmapPage(region) >= this.#deps.pageCount()) {
      this.#needFile(extent);
    }
    const bits = { first: extent.first % BITMAP_BITS, count: extent.count };
    this.#regions[region]!.mark(bits, true);
    this.#used += extent.count;
    this.#noteUse(extent.first + extent.count);
    return extent as Extent<PageId>;
  }

  #noteUse(end: number): void {
    if (this.#tail !== undefined) this.#tail = Math.max(this.#tail, end);
  }

  /** Whether nothing in the region is in use but its bitmap page, and the file's headers. */
  #isEmpty(region: number): boolean {
    const length = regionLength(region);
    const own = region === 0 ? HEADER_COPIES + 1 : 1;
    return this.#regions[region]!.freeCount === Math.max(0, length - own);
  }

  /** Adds the next region, with nothing in use but its own bitmap page, and the file's headers. */
  #addRegion(): void {
    const region = this.#regions.length;
    const bits = new RegionBits();
    const length = regionLength(region);
    if (region === 0) bits.mark({ first: 0, count: HEADER_COPIES }, true);
    if (length > FIRST_BITMAP_PAGE) bits.mark({ first: FIRST_BITMAP_PAGE, count: 1 }, true);
    if (length < BITMAP_BITS) bits.mark({ first: length, count: BITMAP_BITS - length }, true);
    this.#regions.push(bits);
  }
}

function bitmapPage(region: number): PageId {
  return (FIRST_BITMAP_PAGE + region * BITMAP_BITS) as PageId;
}

/** Pages that a region covers: all that its page has bits for, but in the very last one. */
function regionLength(region: number): number {
  return Math.max(0, Math.min(BITMAP_BITS, FILE_PAGES_MAX - region * BITMAP_BITS));
}

/** The region that a page lies in. */
function regionOf(id: number): number {
  return Math.floor(id / BITMAP_BITS);
}
