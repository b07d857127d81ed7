import { type Environment, KvsError, assert } from "@kvs/env";
import { AttemptRunner } from "./attempt-runner.ts";
import { FileExtension } from "./file-extension.ts";
import { type PageFileHeader, HEADER_COPIES } from "./file-header.ts";
import { type FrameCache } from "./frame-cache.ts";
import { FreeSpace } from "./free-space.ts";
import { PageFile, readFileHeader } from "./page-file.ts";
import { PAGE_BYTES } from "./page-header.ts";
import { NO_PAGE, type PageId, type PageLsn } from "./page-id.ts";
import { type PageLoader } from "./page-loader.ts";
import { type Frame } from "./page-miss.ts";
import { readPageLsn } from "./page-seal.ts";
import { PageSealer } from "./page-sealer.ts";
import { ABSENT } from "./page-table.ts";
import { PageView } from "./page-view.ts";
import { type WalkControl, type WalkedPages, walkPages } from "./page-walk.ts";
import { type OldKeyPages, findOldKeyPages } from "./old-keys.ts";
import { closed, corruptPage } from "./pager-error.ts";
import { type PagerOptions, type PagerStats } from "./pager-options.ts";
import { type PagerDependencies, makeParts } from "./pager-parts.ts";
import { type FrameAllocator } from "./frame-allocator.ts";
import { TailTrimmer, type TrimOptions } from "./tail-trimmer.ts";
import { type FlushOptions, type WriteBack } from "./write-back.ts";

/**
 * Caches the pages of one file. Each cached page occupies a frame of memory.
 *
 * Access to pages is synchronous. If a function needs a page or a frame that is not available, a
 * `PageMiss` stops it. `attempt` then provides what was missing, and runs the function again.
 * Nothing may miss or await between the first change to a page and the last `dirtied`.
 *
 * The pager guarantees:
 *
 * 1. A fetched page stays in its frame until the event loop's turn ends, or until `attempt` or
 *    `attemptSync` loads another page for the function.
 * 2. No page is written to disk before the log is durable up to its pageLsn.
 * 3. Every page read from disk is verified. A damaged page is an error, and is never returned.
 * 4. Memory stays within the budget under any load.
 *
 * Written pages are durable only after `datasync`. `close` writes nothing.
 */
export class Pager {
  /** All page numbers that are free. */
  readonly space: FreeSpace;
  readonly #deps: PagerDependencies;
  readonly #path: string;
  readonly #isReadOnly: boolean;
  readonly #cache: FrameCache;
  readonly #file: PageFile;
  readonly #allocator: FrameAllocator;
  readonly #writeBack: WriteBack;
  readonly #loader: PageLoader;
  readonly #attempts: AttemptRunner;
  readonly #trimmer: TailTrimmer;
  #hits = 0;

  private constructor(deps: PagerDependencies, options: PagerOptions) {
    const { cache, file, writeBack } = deps;
    const { path } = options;
    this.#deps = deps;
    this.#path = path;
    this.#isReadOnly = options.readOnly ?? false;
    this.#cache = cache;
    this.#file = file;
    this.#allocator = deps.allocator;
    this.#writeBack = writeBack;
    this.#loader = deps.loader;
    this.#attempts = new AttemptRunner({ ...deps, path, grow: (pages) => this.grow(pages) });
    const view = new PageView();
    this.space = new FreeSpace({
      pageCount: () => file.pageCount,
      needPages: (pages) => this.#attempts.throwMiss(NO_PAGE, 0, pages),
      lookAt: (id, look) =>
        this.attempt(() => {
          this.fetch(id, view);
          look(view);
        }),
      corrupt: (id, fault) => corruptPage(path, id, id * PAGE_BYTES, fault),
      onLoaded: (end) => this.#trimmer.forgetEnd(end),
    });
    this.#trimmer = new TailTrimmer({ ...deps, space: this.space, drop: (id) => this.drop(id) });
  }

  /**
   * Opens a page file in the given environment. Unlike `openPager`, it takes no lock, and its pager
   * does not check arguments.
   *
   * @throws {KvsError} `DISK_NOT_FOUND`, `PAGER_NO_HEADER`, `PAGER_UNKNOWN_VERSION`;
   *   `PAGER_CORRUPT_PAGE` if the header has another file id; `PAGER_NOT_AUTHENTIC` if the header
   *   fails authentication with its key; `PAGER_KEY_UNKNOWN`.
   */
  static async open(environment: Environment, options: PagerOptions): Promise<Pager> {
    const { path, fileId, epoch, readOnly = false, keys, onlySealed } = options;
    const owner = { fileId, epoch };
    const sealer = new PageSealer(environment, { path, owner, keys, onlySealed });
    const file = await PageFile.open(environment, path, { readOnly, sealer });
    if (file.header.fileId === fileId)
      return new Pager(makeParts(environment, options, { file, sealer }), options);
    await file.file.close();
    const fault = { reason: "file-id", expected: fileId, found: file.header.fileId } as const;
    throw corruptPage(path, 0, 0, fault);
  }

  /**
   * Reads the header of a page file that nobody has open for writing.
   *
   * @returns `undefined` if there is no such file.
   * @throws {KvsError} `PAGER_NO_HEADER`, `PAGER_UNKNOWN_VERSION`, `DISK_IO`.
   */
  static readHeader(environment: Environment, path: string): Promise<PageFileHeader | undefined> {
    return readFileHeader(environment, path);
  }

  /** The number of frames in the cache. */
  get frameCount(): number {
    return this.#cache.frameCount;
  }

  /** The number of pages that can be written. The file itself may be longer: see `space.load`. */
  get pageCount(): number {
    return this.#file.pageCount;
  }

  /** The file header that was last read or written. */
  get header(): PageFileHeader {
    return this.#file.header;
  }

  /** The error that stopped all writes, or `undefined`. */
  get error(): KvsError | undefined {
    return this.#writeBack.error;
  }

  /**
   * Points `view` at a cached page, and marks the page as used. Call it within `attempt`, which
   * loads the page after a miss.
   *
   * @param runPages How many consecutive pages you will fetch, starting with this one. After a
   *   miss, they are read together.
   * @returns The page's frame, which is valid for `point`, `dirtied` and `pageLsnOf` in this turn.
   * @throws {PageMiss} With the page's id, if the page is not cached.
   */
  fetch(id: PageId, view: PageView, runPages: number = 1): Frame {
    const frame = this.#cache.fetch(id, view);
    if (frame === ABSENT) {
      assert(id >= HEADER_COPIES, "no page of content is in the place of a header");
      this.#attempts.throwMiss(id, 0, 0, runPages);
    }
    this.#hits++;
    return frame;
  }

  /**
   * As `fetch`, for a reader that needs one page at a time: a page that the system has in its memory is brought in at
   * once, while the turn has time left. Other pages may leave the cache for it.
   */
  fetchOrLoad(id: PageId, view: PageView, runPages: number = 1): Frame {
    const frame = this.#cache.fetch(id, view);
    if (frame !== ABSENT) {
      this.#hits++;
      return frame;
    }
    if (id >= HEADER_COPIES) this.#attempts.loadNow(id, runPages);
    return this.fetch(id, view, runPages);
  }

  /**
   * Begins to bring in a page that will be wanted soon, unless it is resident or on its way, or no frame is at hand.
   * The page is not pinned. Call it outside of attempts: another page may leave its frame.
   *
   * @returns The end of the read, if one is under way now. It rejects as an attempt on that page would.
   */
  preload(id: PageId): Promise<void> | undefined {
    return id < HEADER_COPIES || this.#attempts.isClosed ? undefined : this.#loader.preload(id);
  }

  /** As `fetch`, for a page that the caller can do without: false if it is not resident. It counts no hit. */
  peek(id: PageId, view: PageView): boolean {
    return this.#cache.fetch(id, view) !== ABSENT;
  }

  /** Internal to KVS. As `peek`, but returns the page's frame; `undefined` if the page is not resident. */
  tryFetch(id: PageId, view: PageView): Frame | undefined {
    const frame = this.#cache.fetch(id, view);
    return frame === ABSENT ? undefined : frame;
  }

  /** The id of the page in this frame; `undefined` if the frame holds none. */
  pageIn(frame: Frame): PageId | undefined {
    return this.#cache.pageIn(frame);
  }

  /** Points `view` at the page in this frame. */
  point(frame: Frame, view: PageView): void {
    this.#cache.memory.point(frame, view);
  }

  /**
   * Runs a body that only reads, blocking the process for pages that are not resident.
   *
   * It needs no frame that is busy: if all are, pages pass through one spare frame, one at a time.
   * So a body must go on from where it was when it is run again, or need one page at once at most.
   *
   * @throws What the body throws; {KvsError} `PAGER_CORRUPT_PAGE`, `DISK_IO`, `PAGER_CLOSED`.
   */
  attemptSync<T>(body: () => T): T {
    return this.#attempts.runSync(body);
  }

  /** As `attempt`, within this turn; throws the `PageMiss` if the disk has to be asked. */
  attemptNow<T>(body: () => T): T {
    return this.#attempts.runNow(body);
  }

  /**
   * Runs a synchronous function that reads or changes pages. After each miss, it provides the
   * missing page or frames, and runs the function again from the start. Each run takes one turn of
   * the event loop.
   *
   * The last four pages that were loaded for the function stay cached for its next run. With only
   * four frames, a function can need four pages and new frames in total. Earlier attempts have
   * priority.
   *
   * @returns The result of `body`.
   * @throws Whatever `body` throws. {KvsError} `PAGER_CORRUPT_PAGE` or `DISK_IO` from loading a
   *   page; `DISK_FULL`, another retryable error or `PAGER_WRITE_FAILED` from freeing a frame;
   *   `DISK_FULL` or `PAGER_FILE_FULL` from growing the file; `PAGER_CLOSED`.
   *
   * @example
   * ```ts
   * const page = new PageView();
   * await pager.attempt(() => {
   *   pager.requireFrames(0);
   *   const frame = pager.fetch(id, page);
   *   page.u8[page.base + PAGE_HEADER_BYTES] = 7;
   *   pager.dirtied(frame, lsn);
   * });
   * ```
   */
  attempt<T>(body: () => T): Promise<T> {
    return this.#attempts.run(body);
  }

  /**
   * Ensures that `create` can get `count` frames in this turn, and that not too many frames are
   * dirty. Call it before every change, even with 0, because this is where writers wait for the
   * disk. A later call in the same turn replaces the count, so pass the total.
   *
   * @throws {PageMiss} With `frames`, if the caller must wait. {KvsError} The error that stopped
   *   all writes, if there is one.
   */
  requireFrames(count: number): void {
    assert(count <= this.frameCount, "no mutation creates more pages than there are frames");
    if (this.#writeBack.error !== undefined) throw this.#writeBack.error;
    if (!this.#allocator.hasFrames(count)) this.#attempts.throwMiss(NO_PAGE, count, 0);
  }

  /**
   * Gives a page a frame full of zeros, without reading the page from disk. Reserve the frame with
   * `requireFrames` first. Then call `formatPage` and `dirtied` in the same turn.
   *
   * @param bodyBytes How many bytes after the page's header to leave uncleared, because you will
   *   fill them.
   */
  create(id: PageId, view: PageView, bodyBytes: number = 0): Frame {
    assert(!this.#isReadOnly, "a pager that only reads creates no page");
    assert(id >= HEADER_COPIES && id < this.pageCount, "the file was made long enough before");
    this.drop(id);
    const frame = this.#cache.take();
    assert(frame !== ABSENT, "frames are required before pages are created");
    this.#cache.clear(frame, bodyBytes);
    this.#cache.install(id, frame);
    this.#cache.memory.point(frame, view);
    return frame;
  }

  /** Marks the page in this frame as changed by the log record that ends at `lsn`. */
  dirtied(frame: Frame, lsn: PageLsn): void {
    assert(!this.#isReadOnly, "a pager that only reads changes no page");
    const wasClean = this.#cache.dirtied(frame, lsn);
    if (wasClean && this.#writeBack.isOverdue) this.#writeBack.schedule();
  }

  /**
   * Discards a page that has been freed, whether or not it is cached, so that it is never written.
   */
  drop(id: PageId): void {
    this.#loader.supersede(id);
    const frame = this.#cache.frameOf(id);
    if (frame === ABSENT) return;
    this.#writeBack.forget(id);
    this.#cache.drop(frame);
    if (this.#allocator.isWaitedFor) this.#writeBack.schedule();
  }

  /**
   * Internal to KVS. Leaves up to `count` frames unused that have taken no memory yet, so that recovery can use as much memory
   * itself. At least half of all frames, and four, stay in use. Each call replaces the previous one, so 0 ends the loan; make
   * it while no attempt runs.
   *
   * @returns How many frames are lent.
   */
  lendFrames(count: number): number {
    const cache = this.#cache;
    const most = Math.min(cache.frameCount >>> 1, cache.frameCount - 4);
    cache.lentCount = Math.min(count, most, cache.untouchedCount + cache.lentCount);
    return cache.lentCount;
  }

  /** The LSN of the last change to a page, if it is in memory; else 0. */
  lsnInMemory(id: PageId): number {
    const frame = this.#cache.frameOf(id);
    return frame === ABSENT ? 0 : this.#cache.pageLsnOf(frame);
  }

  /** The LSN of the last change to the page in this frame. */
  pageLsnOf(frame: Frame): PageLsn {
    return this.#cache.pageLsnOf(frame);
  }

  /** Bytes of disk that `grow` takes where there is space: more than it was asked for. */
  growthBytes(pages: number): number {
    return this.#file.growthFor(pages) * PAGE_BYTES;
  }

  /**
   * Extends the file by at least `pages` pages, durably.
   *
   * @throws {KvsError} `DISK_FULL`, in which case nothing changes and you can retry;
   *   `PAGER_FILE_FULL`, `PAGER_WRITE_FAILED`.
   */
  async grow(pages: number): Promise<void> {
    assert(!this.#isReadOnly, "a pager that only reads does not grow its file");
    if (this.error !== undefined) throw this.error;
    try {
      await this.#poisoning(() => this.#file.grow(pages));
      this.space.noteGrowth(true);
    } catch (error) {
      this.space.noteGrowth(false);
      throw error;
    }
  }

  /**
   * Begins to make the file longer by pages that need no images in the log: see `FileExtension`. Call it only when the
   * header names a checkpoint that began after `space.load`. Until the extension is closed, nobody may call `grow`, nor
   * take pages for which the file would have to grow.
   */
  async extend(): Promise<FileExtension> {
    assert(!this.#isReadOnly, "a pager that only reads does not grow its file");
    await this.#file.beginExtension();
    await this.#writeBack.idle(); // a page that redo brought back behind the end may still be on its way there
    const { frameCount } = this;
    return new FileExtension({ ...this.#deps, frameCount, drop: (id) => this.drop(id) });
  }

  /**
   * Begins to watch the file's end for `trimTail`. Call it in the turn in which the BEGIN of a
   * checkpoint goes to the log, and then ask `space.regionCount` for the header: regions that hold
   * nothing end here.
   */
  markTail(): void {
    this.space.markTail();
  }

  /**
   * Cuts free pages off the file's end, in steps. Call it only when the header of the checkpoint of
   * the last `markTail` is durable, before the next `markTail`. See `TailTrimmer` for why this is
   * safe. Others may work on meanwhile. Without a mark it does nothing.
   *
   * @returns How many pages the file lost.
   * @throws {KvsError} `PAGER_WRITE_FAILED`.
   */
  async trimTail(options: TrimOptions = {}): Promise<number> {
    assert(!this.#isReadOnly, "a pager that only reads cuts nothing off");
    if (this.error !== undefined) throw this.error;
    return this.#poisoning(() => this.#trimmer.trim(options));
  }

  /**
   * Writes every dirty page whose oldest unwritten change ends at or before `lsn`. It may also
   * write pages that were changed later. Call `datasync` afterwards to make them durable.
   *
   * @throws {KvsError} `DISK_FULL` or another retryable error; `PAGER_WRITE_FAILED`.
   *
   * @example
   * ```ts
   * await pager.flushBefore(lsn);
   * await pager.datasync();
   * ```
   */
  flushBefore(lsn: PageLsn, options: FlushOptions = {}): Promise<void> {
    return this.#writeBack.flushBefore(lsn, options, () => this.datasync());
  }

  /**
   * Makes all page writes durable that completed before this call.
   *
   * @throws {KvsError} `PAGER_WRITE_FAILED`, after which the pager writes nothing more.
   */
  async datasync(): Promise<void> {
    if (this.error !== undefined) throw this.error;
    await this.#poisoning(() => this.#file.datasync());
  }

  /**
   * Writes the header with the next sequence number and waits until it is durable. One call at a
   * time.
   *
   * @throws {KvsError} `DISK_FULL`: the header before still holds. `PAGER_WRITE_FAILED`.
   */
  async writeHeader(header: Omit<PageFileHeader, "sequence">): Promise<void> {
    if (this.error !== undefined) throw this.error;
    await this.#poisoning(() => this.#file.writeHeader(header));
  }

  /**
   * Looks at up to `countMax` pages of the file from `from` on, and names those in use that are not
   * under the current key: plain, or sealed with another. It changes nothing, for a page that is
   * written anew needs its image in the log first. So touch each one: load it, log its image, call
   * `dirtied`; then make a checkpoint, and look again. When a pass over the whole file finds nothing,
   * and nothing pending, no page that is in use is under another key; when a checkpoint that began
   * after that pass is complete, no crash brings one back, and two headers were written since:
   * `headerKeyIds` tells. Then old keys may be destroyed.
   *
   * @throws {KvsError} Of the disk, but `DISK_IO`: such a page is counted as damaged.
   */
  pagesUnderOldKeys(from: PageId, countMax: number): Promise<OldKeyPages> {
    const deps = { ...this.#deps, space: this.space };
    return findOldKeyPages(deps, from, countMax);
  }

  /**
   * Reads up to `countMax` pages from the file, whether or not the cache has them, and names those in use that a load would
   * refuse. Pages 0 and 1 are the copies of the header. It changes nothing: a damaged page that is cached goes on serving.
   *
   * @throws {KvsError} `PAGER_CLOSED`, `PAGER_WRITE_FAILED`; of the disk, but `DISK_IO`: such a page is damaged.
   */
  scrub(from: PageId, countMax: number, control: WalkControl): Promise<WalkedPages> {
    assert(countMax >= 1, "a stretch has a page at least");
    const isSound = (id: PageId, bytes: Uint8Array): boolean => this.#loader.accepts(id, bytes);
    const deps = { ...this.#deps, space: this.space };
    return walkPages(deps, { from, to: from + countMax, isSound, control });
  }

  /**
   * Whether an intact page that somebody read from the file is what was written there last, as far as
   * is known. False also while a write of it is under way: read it again then.
   */
  isAsWritten(id: PageId, page: Uint8Array): boolean {
    const expected = this.#deps.written.expected(id);
    return expected === 0 || expected === readPageLsn(page);
  }

  /** The keys that the two copies of the header are under; 0 for a plain, missing or damaged one. */
  get headerKeyIds(): readonly number[] {
    return this.#file.headerKeyIds;
  }

  /** Stops all writing for good. Whoever waits for a write, or for a frame, gets the error. */
  poison(error: KvsError): void {
    this.#writeBack.poison(error);
  }

  /** Returns the cache's counters, such as hits, misses and dirty frames. */
  stats(): PagerStats {
    return {
      hits: this.#hits,
      misses: this.#attempts.misses,
      reads: this.#loader.reads,
      writes: this.#writeBack.writes,
      pagesWritten: this.#writeBack.pagesWritten,
      evictions: this.#cache.evictions,
      dirtyFrames: this.#cache.dirtyCount,
      freeFrames: this.#cache.freeCount,
      damagedPages: this.#loader.quarantine.foundCount,
      quarantinedPages: this.#loader.quarantine.size,
    };
  }

  /**
   * The pages that were found damaged, by number, 1,024 at most: each answers with the same error,
   * unread, until it is created anew or dropped. All others are as good as before.
   */
  quarantined(): readonly PageId[] {
    return this.#loader.quarantine.pages;
  }

  /**
   * Waits for running reads and writes, and closes the file. It does not write dirty pages, so call
   * `flushBefore` and `datasync` first.
   */
  async close(): Promise<void> {
    if (this.#attempts.isClosed) return;
    this.#attempts.close();
    const error = closed(this.#path);
    this.#writeBack.poison(error);
    this.#allocator.close(error);
    await this.#loader.idle();
    await this.#writeBack.idle();
    await this.#file.file.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #poisoning<T>(body: () => Promise<T>): Promise<T> {
    try {
      return await body();
    } catch (error) {
      if (error instanceof KvsError && error.code === "PAGER_WRITE_FAILED") this.poison(error);
      throw error;
    }
  }
}
