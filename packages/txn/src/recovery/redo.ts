import { PageOps } from "@kvs/btree";
import { type Environment, ManyFields, assert, yieldTurn } from "@kvs/env/internal";
import {
  BITMAP_BITS,
  type Frame,
  type PageId,
  type PageLsn,
  PageMiss,
  PageView,
  type Pager,
  bitmapPageOf,
  toPageLsn,
} from "@kvs/pager/internal";
import { type RecordSpan } from "@kvs/wal";
import { txnError } from "../base/txn-error.ts";
import { NO_ENTRY, RedoIndex } from "./redo-index.ts";
import { RedoWindow } from "./redo-window.ts";

/** Pages of a window: what `RedoIndex` can put in order. */
const WINDOW_PAGES_MAX: number = 2 ** 20;
/** Reads that are under way at the same time. */
const READS_MAX = 32;
/** Consecutive pages that one read brings: 256 KiB. */
const RUN_PAGES_MAX = 64;
/** What comes from memory together. */
const CACHE_LINE_BYTES = 64;
/** Records whose pages are brought from memory together. */
const TOUCHED_RECORDS = 32;
/** Pages of a window that are changed before they are written and others get their turn: a few milliseconds. */
const SLICE_PAGES_MAX = 256;

/** Consecutive records of the log. */
export interface RedoBatch {
  readonly records: readonly RecordSpan[];
  /** For each record, where its ops begin in its bytes. They reach to the record's end. */
  readonly opsFrom: Uint32Array;
}

/**
 * Repeats history: brings every page to the state that the log describes.
 *
 *     op ──▶ its page is in the cache, or it is an image and the cache has room ──▶ applied at once
 *        └─▶ otherwise ──▶ window ──(full)──▶ applied page by page, in the order of the file
 *
 * So each page is read and written at most once a window, and the disk reads and writes in one direction. A page is changed
 * by what the log says of that page alone, so the order between pages does not matter.
 *
 * 1. An op is applied if and only if the page's LSN is below its record's: then the page does not have it yet.
 * 2. An image needs nothing of the page, so a page that a crash tore is never read before its image is laid over it.
 * 3. Outside of `apply`, no page in the cache has ops in the window.
 * 4. A page gets all ops of a record in one turn, so no page is written with only some of them.
 * 5. Images take less than half of the cache. Beyond that the pager would write pages that are about to change again.
 *
 * Source: Mohan et al., "ARIES" (1992), §10.2: repeating history.
 */
export class Redo extends ManyFields {
  readonly #environment: Environment;
  readonly #pager: Pager;
  readonly #endLsn: number;
  readonly #ops = new PageOps();
  readonly #view = new PageView();
  readonly #index = new RedoIndex();
  readonly #window: RedoWindow;
  readonly #slicePages: number;
  /** How many more pages images may create in the cache: rule 5. */
  #framesLeft: number;
  /** The frames that the record under way has changed. They get its LSN when all its ops are applied. */
  readonly #changed: Frame[] = [];
  /** The op that is being added. */
  readonly #place = { from: 0, to: 0, lsn: 0 };
  /** Where the pages lie that `#touchPages` has found. */
  readonly #touching = { memories: [] as Uint8Array[], bases: new Int32Array(TOUCHED_RECORDS) };
  /** Of no meaning: kept, so that nobody takes the reads of `#touch` for useless. */
  touched = 0;
  #appliedCount = 0;
  #skippedCount = 0;
  #pageCount = 0;
  #regionCount = 0;

  /** @param endLsn Where the log ends. Call `release` when it is applied, or has failed. */
  constructor(environment: Environment, pager: Pager, endLsn: number) {
    super();
    this.#environment = environment;
    this.#pager = pager;
    this.#endLsn = endLsn;
    this.#window = new RedoWindow(environment, pager);
    const isSmall = environment.hooks.buggify("txn.small-redo-window");
    this.#slicePages = Math.ceil(Math.min(SLICE_PAGES_MAX, pager.frameCount / 8));
    this.#framesLeft = isSmall ? 1 : (pager.frameCount >>> 1) - this.#slicePages;
  }

  /** Ops applied, ops that pages had already, and pages brought up to date, once each window. */
  get counts(): { readonly applied: number; readonly skipped: number; readonly pages: number } {
    return { applied: this.#appliedCount, skipped: this.#skippedCount, pages: this.#pageCount };
  }

  /** Regions of the file that the log knows to have begun. */
  get regionCount(): number {
    return this.#regionCount;
  }

  /**
   * Applies the ops of the records from `first` on, or copies them into the window, until the window is full.
   *
   * @returns The index of the first record that was not added: call `apply`, and go on there.
   * @throws {KvsError} `BTREE_DAMAGED_OP`; `TXN_DAMAGED_STORE` if the page file is too short.
   */
  add(batch: RedoBatch, first: number): number {
    const { records, opsFrom } = batch;
    for (let at = first; at < records.length; at++) {
      if ((at - first) % TOUCHED_RECORDS === 0) this.#touchPages(batch, at);
      const record = records[at]!;
      if (!this.#hasRoomFor(record)) return at;
      this.#addRecord(record, opsFrom[at]!);
    }
    return records.length;
  }

  /**
   * Brings the pages of the window up to date, and empties it.
   *
   * @throws {KvsError} `PAGER_CORRUPT_PAGE` if a page is damaged that no image in the log restores;
   *   `BTREE_DAMAGED_OP`; `TXN_DAMAGED_STORE` if the page file is too short; errors of the disk.
   */
  async apply(): Promise<void> {
    const pager = this.#pager;
    const pages = this.#index.pagesInOrder();
    this.#framesLeft = 0; // the window's pages take the rest of the cache
    for (let at = 0; at < pages.length; at += this.#slicePages) {
      const slice = pages.subarray(at, at + this.#slicePages);
      if (at > 0) await yieldTurn(this.#environment.clock);
      await this.#applySlice(slice);
      if (pager.stats().freeFrames < this.#slicePages) await this.#evict(slice);
    }
    this.#pageCount += pages.length;
    this.#index.clear();
    this.#window.fill = 0;
  }

  /** Frees the window, and returns the memory that it has borrowed. */
  release(): void {
    this.#window.release();
  }

  /** An empty window takes any record. */
  #hasRoomFor({ from, to, lsn }: RecordSpan): boolean {
    const { fill, bytes } = this.#window;
    if (fill === 0) return true;
    const index = this.#index;
    const hasRoom = fill + index.entryBytes + to - from <= bytes.length;
    return hasRoom && index.pageCount < WINDOW_PAGES_MAX && index.canTell(lsn);
  }

  /**
   * Reads the beginning of the cached pages that the next records change. In this short loop the processor waits for several
   * pages at once, whereas applying the records would wait for one after the other.
   */
  #touchPages({ records, opsFrom }: RedoBatch, first: number): void {
    const view = this.#view;
    const { memories, bases } = this.#touching;
    const end = Math.min(records.length, first + TOUCHED_RECORDS);
    let count = 0;
    for (let at = first; at < end; at++) {
      const { bytes, to } = records[at]!;
      if (opsFrom[at] === to || !this.#pager.peek(PageOps.pageOf(bytes, opsFrom[at]!), view))
        continue;
      memories[count] = view.u8;
      bases[count++] = view.base;
    }
    for (let at = 0; at < count; at++) this.#touch(memories[at]!, bases[at]!);
  }

  #addRecord(record: RecordSpan, opsFrom: number): void {
    const { bytes, to, lsn } = record;
    const pager = this.#pager;
    const changed = this.#changed;
    let changedCount = 0;
    for (let at = opsFrom, end = 0; at < to; at = end) {
      end = PageOps.endOf(bytes, at, to);
      const frame = this.#cachedFrame(PageOps.pageOf(bytes, at), PageOps.isImage(bytes, at));
      if (frame === undefined) this.#defer(record, at, end);
      else if (pager.pageLsnOf(frame) >= lsn) this.#skippedCount++;
      else {
        this.#ops.apply(this.#view, bytes, at);
        changed[changedCount++] = frame;
      }
    }
    for (let at = 0; at < changedCount; at++) pager.dirtied(changed[at]!, lsn as PageLsn);
    this.#appliedCount += changedCount;
  }

  /** Points the view at the page if it is in the cache, or at a new frame for an image. `undefined`: the op has to wait. */
  #cachedFrame(id: PageId, isImage: boolean): Frame | undefined {
    if (isImage) this.#noteRegion(id);
    const frame = this.#pager.tryFetch(id, this.#view);
    if (frame !== undefined) return frame;
    if (!isImage || this.#framesLeft === 0 || this.#index.has(id)) return undefined;
    this.#framesLeft--;
    this.#pageCount++;
    return this.#create(id);
  }

  /** Copies the op at [from, to) of the record's bytes into the window. */
  #defer(record: RecordSpan, from: number, to: number): void {
    const { bytes } = record;
    const window = this.#window;
    if (window.fill === 0) window.open(record.to - from, this.#endLsn - record.start);
    const place = this.#place;
    place.lsn = record.lsn;
    place.from = window.fill;
    place.to = window.fill + to - from;
    assert(place.to <= window.bytes.length, "a full window is applied first");
    window.append(bytes, from, to);
    this.#index.add(PageOps.pageOf(bytes, from), PageOps.isImage(bytes, from), place);
  }

  /** Applies runs of consecutive pages. Several runs are under way for the sake of their reads; each holds one page. */
  async #applySlice(pages: Uint32Array): Promise<void> {
    let next = 0;
    let failure: { readonly error: unknown } | undefined;
    const work = async (): Promise<void> => {
      while (next < pages.length) {
        const first = next;
        const end = (next = this.#endOfRun(pages, first));
        const lastId = this.#index.idOf(pages[end - 1]!);
        for (let at = first; at < end; at++) {
          const page = pages[at]!;
          if (this.#tryApply(page, lastId)) continue;
          await this.#pager.attempt(() => this.#applyPage(page, lastId));
        }
      }
    };
    const fail = (error: unknown): void => {
      failure ??= { error };
      next = pages.length;
    };
    const workers = Math.min(READS_MAX, pages.length);
    await Promise.all(Array.from({ length: workers }, () => work().catch(fail)));
    if (failure !== undefined) throw failure.error;
  }

  /** Writes the pages and frees their frames for the next slice. Dirty pages further on stay, so that they join its writes. */
  async #evict(slice: Uint32Array): Promise<void> {
    const lastPage = this.#index.idOf(slice.at(-1)!);
    await this.#pager.flushBefore(toPageLsn(this.#endLsn), { lastPage });
    for (const page of slice) this.#pager.drop(this.#index.idOf(page));
  }

  /** Where the pages end that one read brings with the first. A read passes over single pages that it does not need. */
  #endOfRun(pages: Uint32Array, first: number): number {
    const index = this.#index;
    const firstId = index.idOf(pages[first]!);
    let end = first + 1;
    if (index.startsWithImage(pages[first]!)) return end;
    for (; end < pages.length && !index.startsWithImage(pages[end]!); end++) {
      const id = index.idOf(pages[end]!);
      if (id - firstId >= RUN_PAGES_MAX || id - index.idOf(pages[end - 1]!) > 2) break;
    }
    return end;
  }

  /** Applies what is said of a page if it is at hand; false if something has to be waited for. */
  #tryApply(page: number, lastId: PageId): boolean {
    try {
      this.#applyPage(page, lastId);
      return true;
    } catch (error) {
      if (error instanceof PageMiss) return false;
      throw error;
    }
  }

  /** Applies all that the window says of one page, in one turn. If the page must be read, so are those up to `lastId`. */
  #applyPage(page: number, lastId: PageId): void {
    const index = this.#index;
    const frame = this.#frameFor(page, lastId);
    const startLsn = this.#pager.pageLsnOf(frame);
    let lsn = startLsn as number;
    for (let entry = index.firstEntry(page); entry !== NO_ENTRY;) {
      const next = index.nextEntry(entry);
      if (next !== NO_ENTRY) this.#touch(this.#window.bytes, index.fromOf(next));
      const entryLsn = index.lsnOf(entry);
      if (entryLsn <= startLsn) this.#skippedCount++;
      else {
        this.#applyEntry(index.fromOf(entry), index.toOf(entry));
        lsn = entryLsn;
      }
      entry = next;
    }
    if (lsn > startLsn) this.#pager.dirtied(frame, toPageLsn(lsn));
  }

  /** Applies the ops of one record to the page that the view shows. */
  #applyEntry(from: number, to: number): void {
    const { bytes } = this.#window;
    for (let at = from; at < to; at = PageOps.endOf(bytes, at)) {
      this.#ops.apply(this.#view, bytes, at);
      this.#appliedCount++;
    }
  }

  /** Has the processor bring the beginning of a page or an entry into its cache, while it does something else. */
  #touch(bytes: Uint8Array, at: number): void {
    this.touched = bytes[at]! ^ bytes[at + CACHE_LINE_BYTES]! ^ bytes[at + 2 * CACHE_LINE_BYTES]!;
  }

  /** Points the view at the page, or at a new frame for it if its first op is an image. */
  #frameFor(page: number, lastId: PageId): Frame {
    const pager = this.#pager;
    const id = this.#index.idOf(page);
    if (this.#index.startsWithImage(page) && !pager.peek(id, this.#view)) return this.#create(id);
    const frame = pager.fetchOrLoad(id, this.#view, lastId - id + 1);
    pager.requireFrames(0);
    return frame;
  }

  #create(id: PageId): Frame {
    const pager = this.#pager;
    if (id >= pager.pageCount) throw tooShort(id, pager.pageCount);
    pager.requireFrames(1);
    return pager.create(id, this.#view);
  }

  /** A bitmap page made since the checkpoint: its region of the file is in use. */
  #noteRegion(id: PageId): void {
    if (bitmapPageOf(id) !== id) return;
    this.#regionCount = Math.max(this.#regionCount, Math.floor(id / BITMAP_BITS) + 1);
  }
}

/** The file grows durably before its new pages come into the log. */
function tooShort(page: PageId, pageCount: number): Error {
  const message =
    `the log refers to page ${page}, but the page file has only ${pageCount} pages; ` +
    "restore the store from a backup";
  return txnError("TXN_DAMAGED_STORE", message, { details: { page, pageCount } });
}
