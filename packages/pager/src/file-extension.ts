import { KvsError, assert, writeFullyAt } from "@kvs/env/internal";
import { BITMAP_BITS, type Extent, FIRST_BITMAP_PAGE, bitOf } from "./bitmap.ts";
import { type PageFile } from "./page-file.ts";
import { PAGE_BYTES, PAGE_HEADER_BYTES, pageIdOf, setPageLsn } from "./page-header.ts";
import { FILE_PAGES_MAX, type PageId, type PageLsn } from "./page-id.ts";
import { type PageSealer } from "./page-sealer.ts";
import { PageView } from "./page-view.ts";
import { diskFull, fileFull, writeFailed } from "./pager-error.ts";
import { type WriteBack } from "./write-back.ts";
import { type WrittenLsns } from "./written-lsns.ts";

/** Pages sealed in one turn and written in one call: 512 KiB. */
const BUFFER_PAGES_MAX = 128;
/** Writes under way at most; each has a buffer. */
const WRITES_MAX = 4;
/** After 2 MiB the disk is told to take what was written, so that the last sync finds little to do. */
const SYNC_PAGES = 512;
/** Free pages left at the end, as after any growth: a delete needs some when the disk is full. */
const SPARE_PAGES = 16;
const END_MAX: number = FILE_PAGES_MAX - SPARE_PAGES;

export interface FileExtensionDependencies {
  readonly file: PageFile;
  readonly sealer: PageSealer;
  readonly writeBack: WriteBack;
  readonly written: WrittenLsns;
  readonly frameCount: number;
  /** Discards a page, whether it is cached, being read or quarantined. */
  drop(id: PageId): void;
}

/**
 * Extends the file directly with new pages instead of zeros. The pages bypass the cache and the
 * log, so each is written only once.
 *
 *   room, add, rewrite … ──▶ sync ──▶ admit each extent, and log its bits ──▶ close
 *
 * The pages need no images in the log, for these reasons:
 *
 * 1. Until they are admitted, they lie beyond `pageCount`, where nothing reads them. A crash leaves
 *    a file that is longer than its used pages, like a crash during any other growth.
 * 2. They are durable before they are admitted, and so before any record marks them as used.
 * 3. Redo never overwrites them with old data. Once a checkpoint of the current epoch is in effect,
 *    no record after its BEGIN refers to a page beyond `pageCount`; see `TailTrimmer`. This does
 *    not hold for free pages within the file.
 * 4. They carry the LSN of that checkpoint, so the first change to each is logged as a full image,
 *    which repairs a later torn write.
 *
 * The first pages of each region, up to its bitmap page, are left as zeros.
 *
 * Without this class, a load would write each page three times: as zeros, into the log, and in its place. Free pages within the
 * file still go through the log, because a hot copy may have passed them already. So do all pages of a store with a log
 * archive, which must hold the store's whole history.
 */
export class FileExtension {
  /** The id of the first page after the file's original end. */
  readonly first: PageId;
  readonly #deps: FileExtensionDependencies;
  readonly #lsn: PageLsn;
  readonly #bufferPages: number;
  readonly #spare: PageView[] = [];
  /** None of them rejects: see `#noting`. */
  readonly #writes = new Set<Promise<void>>();
  #syncing: Promise<void> | undefined;
  /** Set once a write has found the disk full. */
  #full: KvsError | undefined;
  /** Holds the pages from `#bufferFirst` to `#end`. */
  #buffer: PageView;
  #bufferFirst: number;
  #end: number;
  #unsyncedPages = 0;
  /** One past the last page with content, once all are durable. */
  #durableEnd: number | undefined;

  constructor(deps: FileExtensionDependencies) {
    const { file, frameCount } = deps;
    this.#deps = deps;
    this.first = file.pageCount as PageId;
    this.#lsn = file.header.checkpointLsn;
    this.#bufferPages = Math.min(BUFFER_PAGES_MAX, frameCount);
    this.#buffer = this.#takeBuffer();
    this.#bufferFirst = this.first;
    this.#end = this.first;
  }

  /**
   * Waits until a page can be added.
   *
   * @throws {KvsError} `DISK_FULL` or `PAGER_WRITE_FAILED` from an earlier write;
   *   `PAGER_FILE_FULL`.
   */
  async room(): Promise<void> {
    const { file } = this.#deps.file;
    if (this.#end >= END_MAX) throw fileFull(file.path, this.#end);
    await this.#makeRoom();
    while (bitOf(this.#end as PageId) <= FIRST_BITMAP_PAGE) await this.#addZeros();
  }

  /** Returns the extent of 1 to `countMax` pages that can be added now. Call `room` first. */
  nextExtent(countMax: number): Extent<PageId> {
    const first = this.#end as PageId;
    const inBuffer = this.#bufferFirst + this.#bufferPages - first;
    const count = Math.min(countMax, inBuffer, BITMAP_BITS - bitOf(first), END_MAX - first);
    assert(count >= 1 && bitOf(first) > FIRST_BITMAP_PAGE, "room was made for a page");
    return { first, count };
  }

  /**
   * Adds the next page and points `view` at it, like `Pager.create`. Format the page in the same
   * turn of the event loop.
   */
  add(id: PageId, view: PageView, bodyBytes: number = 0): void {
    assert(id === this.#end && this.#durableEnd === undefined, "pages are added in their order");
    this.#end++;
    this.#point(id, view);
    const { u8, base } = view;
    u8.fill(0, base, base + PAGE_HEADER_BYTES);
    u8.fill(0, base + PAGE_HEADER_BYTES + bodyBytes, base + PAGE_BYTES);
  }

  /** Replaces a previously added page with a copy of `page`, which must have the same id. */
  rewrite(page: PageView): void {
    const id = pageIdOf(page);
    const isAdded = id >= this.first && id < this.#end;
    assert(isAdded && this.#durableEnd === undefined, "only a page that is not final is replaced");
    const copy = PageView.of(page.u8.slice(page.base, page.base + PAGE_BYTES));
    if (id >= this.#bufferFirst) {
      this.#buffer.u8.set(copy.u8, (id - this.#bufferFirst) * PAGE_BYTES);
      return;
    }
    this.#seal(copy);
    // Writes that overlap in time take effect in any order.
    this.#track(Promise.all(this.#writes).then(() => this.#write(copy.u8, id)));
  }

  /**
   * Makes all added pages durable. No page may be added afterwards.
   *
   * @returns The added pages, as one extent per region.
   * @throws {KvsError} The errors of `room`.
   */
  async sync(): Promise<Extent<PageId>[]> {
    const end = this.#end;
    await this.#makeRoom();
    for (let page = 0; page < SPARE_PAGES; page++) await this.#addZeros();
    this.#flush();
    await Promise.all(this.#writes);
    this.#requireSound();
    await Promise.all([this.#syncing, this.#noting(this.#deps.file.datasync())]);
    this.#requireSound();
    this.#durableEnd = end;
    return extentsBetween(this.first, end);
  }

  /**
   * Makes an extent from `sync` part of the file. Admit the extents in order, and take each from
   * the free space in the same turn of the event loop, because a copy of the store skips free
   * pages. Admitting an extent again has no effect.
   */
  admit({ first, count }: Extent<PageId>): void {
    const { file, written } = this.#deps;
    const end = first + count;
    assert(end <= (this.#durableEnd ?? 0), "pages are durable before they are admitted");
    if (end <= file.pageCount) return;
    for (let id = first; id < end; id++) {
      this.#deps.drop(id); // reading ahead may have brought in an earlier state of it
      written.note(id, this.#lsn);
    }
    file.admit(end === this.#durableEnd ? this.#end : end);
  }

  /**
   * Waits for pending writes and syncs, and truncates the pages that were not admitted. If that
   * fails, the pager stops all writes, but this call does not throw.
   */
  async close(): Promise<void> {
    await Promise.all(this.#writes);
    await this.#syncing;
    await this.#noting(this.#deps.file.endExtension(this.#end));
  }

  async #makeRoom(): Promise<void> {
    if (this.#end - this.#bufferFirst === this.#bufferPages) this.#flush();
    while (this.#writes.size >= WRITES_MAX) await Promise.race(this.#writes);
    this.#requireSound();
  }

  async #addZeros(): Promise<void> {
    this.add(this.#end as PageId, new PageView());
    await this.#makeRoom();
  }

  /** Seals the pages of the buffer, and begins to write them. */
  #flush(): void {
    const buffer = this.#buffer;
    const first = this.#bufferFirst;
    if (first === this.#end) return;
    const page = new PageView();
    for (let id = first; id < this.#end; id++) {
      this.#point(id, page);
      if (pageIdOf(page) === id) this.#seal(page); // else it is one of zeros
    }
    const bytes = buffer.u8.subarray(0, (this.#end - first) * PAGE_BYTES);
    this.#track(this.#write(bytes, first).then(() => void this.#spare.push(buffer)));
    this.#buffer = this.#takeBuffer();
    this.#bufferFirst = this.#end;
  }

  #seal(page: PageView): void {
    setPageLsn(page, this.#lsn);
    this.#deps.sealer.seal(page.u8.subarray(page.base, page.base + PAGE_BYTES));
  }

  async #write(bytes: Uint8Array, first: number): Promise<void> {
    const { file } = this.#deps;
    this.#requireSound();
    await writeFullyAt(file.file, bytes, first * PAGE_BYTES);
    this.#unsyncedPages += bytes.length / PAGE_BYTES;
    if (this.#unsyncedPages < SYNC_PAGES || this.#syncing !== undefined) return;
    this.#unsyncedPages = 0;
    this.#syncing = this.#noting(file.datasync()).finally(() => {
      this.#syncing = undefined;
    });
  }

  #track(write: Promise<void>): void {
    const tracked = this.#noting(write).finally(() => this.#writes.delete(tracked));
    this.#writes.add(tracked);
  }

  /** Keeps a failure for the next call. A full disk passes; anything else is final. */
  async #noting(call: Promise<void>): Promise<void> {
    const { file, writeBack } = this.#deps;
    try {
      await call;
    } catch (error) {
      if (!(error instanceof KvsError)) throw error;
      const { path } = file.file;
      if (error.code === "DISK_FULL") this.#full ??= diskFull(path, error);
      else writeBack.poison(error.code === "PAGER_WRITE_FAILED" ? error : writeFailed(path, error));
    }
  }

  #requireSound(): void {
    const error = this.#deps.writeBack.error ?? this.#full;
    if (error !== undefined) throw error;
  }

  #point(id: number, view: PageView): void {
    const { u8, u16, u32 } = this.#buffer;
    const page = id - this.#bufferFirst;
    assert(page < this.#bufferPages, "a page lies in the buffer");
    view.u8 = u8;
    view.u16 = u16;
    view.u32 = u32;
    view.base = page * PAGE_BYTES;
  }

  #takeBuffer(): PageView {
    return this.#spare.pop() ?? PageView.of(new Uint8Array(this.#bufferPages * PAGE_BYTES));
  }
}

/** The pages in [from, to) that lie behind the bitmap page of their region. */
function extentsBetween(from: number, to: number): Extent<PageId>[] {
  const extents: Extent<PageId>[] = [];
  for (let start = from - (from % BITMAP_BITS); start < to; start += BITMAP_BITS) {
    const first = Math.max(from, start + FIRST_BITMAP_PAGE + 1) as PageId;
    const count = Math.min(to, start + BITMAP_BITS) - first;
    if (count > 0) extents.push({ first, count });
  }
  return extents;
}
