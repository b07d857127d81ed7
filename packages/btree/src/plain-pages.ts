import { ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import {
  BITMAP_BITS,
  type Frame,
  PAGE_BITMAP,
  type PageId,
  type PageLsn,
  PageView,
  type Pager,
  type Extent,
  bitOf,
  bitmapPageOf,
  formatPage,
  reservedBits,
  setBits,
} from "@kvs/pager/internal";
import { PageOps } from "./page-op.ts";
import { type PageWriter } from "./page-writer.ts";

/** The largest extent of new pages in one mini-transaction: 1 MiB, about a millisecond of work. */
const EXTENT_PAGES_MAX = 256;

/** The LSN of every change: there is no log, so all are the same age. */
export const PLAIN_LSN: PageLsn = 1 as PageLsn;

/**
 * A `PageWriter` that changes pages without a log. Changes are durable once the pager has written
 * and synced them. A crash before that leaves a mix of old and new pages.
 */
export class PlainPages implements PageWriter {
  readonly ops: ByteWriter = new ByteWriter({ initialBytes: 8192 });
  readonly runPagesMax: number;
  /** If set to an array, receives every extent that is allocated from then on. */
  taken: Extent<PageId>[] | undefined = undefined;
  readonly #pager: Pager;
  readonly #pageOps = new PageOps();
  readonly #view = new PageView();
  readonly #picked: Extent<PageId>[] = [];
  readonly #freed: Extent<PageId>[] = [];
  readonly #changed = new Set<Frame>();
  #newFrames = 0;
  #isMutating = false;

  constructor(pager: Pager) {
    this.#pager = pager;
    const half = Math.floor(pager.frameCount / 2);
    this.runPagesMax = Math.min(EXTENT_PAGES_MAX, Math.max(1, half - 1));
  }

  /**
   * Runs one step of an operation, and retries it after each page miss. All code that gathers or
   * changes pages must run through this method.
   *
   * @throws The errors of `Pager.attempt`, in which case nothing has changed.
   */
  async run<Result>(step: () => Result): Promise<Result> {
    try {
      return await this.#pager.attempt(() => {
        this.#startAttempt();
        return step();
      });
    } finally {
      if (!this.#isMutating) this.#startAttempt();
    }
  }

  need(id: PageId, view: PageView): Frame {
    this.#pager.requireFrames(this.#newFrames); // where writers wait while too much is unwritten
    return this.#pager.fetch(id, view);
  }

  allocate(): PageId {
    return this.allocateRun(1).first;
  }

  allocateRun(countMax: number): Extent<PageId> {
    const { space } = this.#pager;
    const extent = space.take(countMax);
    this.#picked.push(extent);
    this.#newFrames += extent.count;
    if (space.needsBitmapPage(extent)) this.#newFrames++;
    else this.#pager.fetch(bitmapPageOf(extent.first), this.#view);
    this.#pager.requireFrames(this.#newFrames);
    return extent;
  }

  needBits(extent: Extent<PageId>): void {
    this.#pager.fetch(bitmapPageOf(extent.first), this.#view);
  }

  begin(): void {
    assert(!this.#isMutating, "the mini-transaction before has ended");
    this.#isMutating = true;
    for (const extent of this.#picked) this.#use(extent);
    this.taken?.push(...this.#picked);
    this.#picked.length = 0;
  }

  apply(frame: Frame): void {
    assert(this.#isMutating, "ops are applied in a mutation");
    this.#pager.point(frame, this.#view);
    this.#pageOps.apply(this.#view, this.ops.buffer, 0);
    this.ops.reset();
    this.#changed.add(frame);
  }

  create(id: PageId, view: PageView, bodyBytes: number = 0): Frame {
    assert(this.#isMutating, "pages are made in a mutation");
    const frame = this.#pager.create(id, view, bodyBytes);
    this.#changed.add(frame);
    return frame;
  }

  image(frame: Frame): void {
    this.#changed.add(frame);
  }

  free(extent: Extent<PageId>): void {
    this.#changeBits(extent, false);
    this.#freed.push(extent);
  }

  end(): void {
    assert(this.#isMutating, "only what has begun ends");
    for (const frame of this.#changed) this.#pager.dirtied(frame, PLAIN_LSN);
    this.#changed.clear();
    for (const extent of this.#freed) {
      for (let page = 0; page < extent.count; page++)
        this.#pager.drop((extent.first + page) as PageId);
      this.#pager.space.release(extent);
    }
    this.#freed.length = 0;
    this.#newFrames = 0;
    this.#isMutating = false;
  }

  /** Gives back what an attempt picked that did not come to `begin`. */
  #startAttempt(): void {
    assert(!this.#isMutating, "an attempt begins before anything changes");
    for (const extent of this.#picked) this.#pager.space.release(extent);
    this.#picked.length = 0;
    this.#newFrames = 0;
    this.ops.reset();
  }

  /** Marks picked pages as used; the first of a region makes its bitmap page. */
  #use(extent: Extent<PageId>): void {
    const { space } = this.#pager;
    if (space.needsBitmapPage(extent)) {
      const id = bitmapPageOf(extent.first);
      this.create(id, this.#view);
      formatPage(this.#view, id, PAGE_BITMAP);
      setBits(this.#view, reservedBits(id), true);
      space.beginRegion(Math.floor(id / BITMAP_BITS));
    }
    this.#changeBits(extent, true);
  }

  #changeBits(extent: Extent<PageId>, isUsed: boolean): void {
    const frame = this.#pager.fetch(bitmapPageOf(extent.first), this.#view);
    setBits(this.#view, { first: bitOf(extent.first), count: extent.count }, isUsed);
    this.#changed.add(frame);
  }
}
