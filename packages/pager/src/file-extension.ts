import { KvsError, assert, writeFullyAt } from "@kvs/env";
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
  /** Forgets a page, resident, on its way, or in quarantine. */
  drop(id: PageId): void;
}

/**
 * Makes the file longer by new pages in place of zeros. They pass neither cache nor log, so each is written once.
 *
 *   room, add, rewrite … ──▶ sync ──▶ admit each extent, and log its bits ──▶ close
 *
 * Why they need no image in the log:
 *
 * 1. Until they are admitted they lie behind `pageCount`, where nobody looks. A crash leaves a file that is longer
 *    than its pages in use, as one during any growth does.
 * 2. They are durable before they are admitted, so before any record says that they are in use.
 * 3. Redo lays nothing old over them. Once a checkpoint of this life is in force, no record behind its BEGIN names a
 *    page behind `pageCount`: see `TailTrimmer`. That is not so of free pages within the file.
 * 4. They carry the LSN of that checkpoint, so the first change of each is logged as an image, which mends a write
 *    that is torn later.
 *
 * The first pages of each region, up to its bitmap page, are left as zeros.
 *
 * Without this class, a load would write each page three times: as zeros, into the log, and in its place. Free pages within the
 * file still go through the log, because a hot copy may have passed them already. So do all pages of a store with a log
 * archive, which must hold the store's whole history.
 */
export class FileExtension {
  /** The first page behind the file as it was. */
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
   * @throws {KvsError} Of an earlier write: `DISK_FULL`, `PAGER_WRITE_FAILED`. `PAGER_FILE_FULL`.
   */
  async room(): Promise<void> {
    const { file } = this.#deps.file;
    if (this.#end >= END_MAX) throw fileFull(file.path, this.#end);
    await this.#makeRoom();
    while (bitOf(this.#end as PageId) <= FIRST_BITMAP_PAGE) await this.#addZeros();
  }

  /** The 1 to `countMax` pages that can be added now. Call `room` before. */
  nextExtent(countMax: number): Extent<PageId> {
    const first = this.#end as PageId;
    const inBuffer = this.#bufferFirst + this.#bufferPages - first;
    const count = Math.min(countMax, inBuffer, BITMAP_BITS - bitOf(first), END_MAX - first);
    assert(count >= 1 && bitOf(first) > FIRST_BITMAP_PAGE, "room was made for a page");
    return { first, count };
  }

  /** As `Pager.create`, for the next page: make it a page in the same turn. */
  add(id: PageId, view: PageView, bodyBytes: number = 0): void {
    assert(id === this.#end && this.#durableEnd === undefined, "pages are added in their order");
    this.#end++;
    this.#point(id, view);
    const { u8, base } = view;
    u8.fill(0, base, base + PAGE_HEADER_BYTES);
    u8.fill(0, base + PAGE_HEADER_BYTES + bodyBytes, base + PAGE_BYTES);
  }

  /** Replaces a page that was added by a copy of this one, which has its id. */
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
   * Makes all pages durable; none is added afterwards.
   *
   * @returns Them, in an extent for each region.
   * @throws {KvsError} As `room`.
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
   * Makes an extent that `sync` returned a part of the file, after those before it. Take it from the free space in the
   * same turn: a copy of the store passes over free pages. A second call changes nothing.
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
   * Waits for the calls under way, and cuts off what was not admitted. A failure to do so poisons the pager, and is not
   * thrown.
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
