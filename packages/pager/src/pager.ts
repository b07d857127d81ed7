import { type Environment, KvsError, assert } from "@kvs/env/internal";
import { AttemptRunner } from "./attempt-runner.ts";
import { eraseFreePages } from "./erase-free-pages.ts";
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
import { type PageForecast } from "./read-ahead.ts";
import { TailTrimmer, type TrimOptions } from "./tail-trimmer.ts";
import { type FlushOptions, type WriteBack } from "./write-back.ts";

/**
 * Caches the pages of one file. Each cached page occupies a frame of memory.
 *
 * Access to pages is synchronous. If a function needs a page or a frame that is not available, a
 * `PageMiss` stops it. `attempt` then provides what was missing, and runs the function again.
 * Between its first change to a page and its last call of `dirtied`, the function must not cause a
 * `PageMiss` or await anything.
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
  /** The map of the file's free pages, which allocates and releases them. */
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
   * Fetches a page like `fetch`, for a reader that needs only one page at a time. If the page is in
   * the operating system's cache, and this turn of the event loop has time left, it loads the page
   * synchronously. This may evict other pages.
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
   * Starts loading a page that will be needed soon, without pinning it. It starts no read if the
   * page is cached or already being read, or if no frame is available. Call it outside of attempts,
   * because it may evict another page.
   *
   * @returns A promise for the read, if one is in progress. It rejects with the errors that
   *   `attempt` would throw for that page.
   */
  preload(id: PageId): Promise<void> | undefined {
    return id < HEADER_COPIES || this.#attempts.isClosed ? undefined : this.#loader.preload(id);
  }

  /**
   * Internal to KVS. Starts reading the pages that a reader will need soon; see `ReadAhead`. Call
   * it right after an attempt has begun to wait, or has ended. It does nothing, and does not call
   * `forecast`, unless the latest miss was unexpected and had to wait for the disk.
   */
  readAhead(forecast: PageForecast): void {
    this.#deps.ahead.requestOnce(forecast);
  }

  /** Internal to KVS. Runs `body` like `attempt`, and reads ahead at its misses. */
  attemptReadingAhead<T>(body: () => T, forecast: PageForecast): Promise<T> {
    return this.#attempts.run(body, forecast);
  }

  /**
   * Points `view` at a page if it is cached, and returns whether it is. Unlike `fetch`, it throws
   * no `PageMiss` and does not count a cache hit.
   */
  peek(id: PageId, view: PageView): boolean {
    return this.#cache.fetch(id, view) !== ABSENT;
  }

  /**
   * Internal to KVS. Works like `peek`, but returns the page's frame, or `undefined` if the page is
   * not cached.
   */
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
   * Runs a read-only function, and blocks the process to load any page that is not cached.
   *
   * It never waits for a busy frame. If all frames are busy, pages pass through one spare frame,
   * one at a time. `body` must therefore resume where it stopped when it is run again, or need only
   * one page at a time.
   *
   * @throws Whatever `body` throws; {KvsError} `PAGER_CORRUPT_PAGE`, `DISK_IO`, `PAGER_CLOSED`.
   */
  attemptSync<T>(body: () => T): T {
    return this.#attempts.runSync(body);
  }

  /**
   * Runs `body` like `attempt`, but synchronously. It rethrows the `PageMiss` if it would have to
   * wait for the disk.
   */
  attemptNow<T>(body: () => T): T {
    return this.#attempts.runNow(body);
  }

  /**
   * Runs a synchronous function that reads or changes pages. After each miss, it provides the
   * missing page or frames, and runs the function again from the start. Each run takes one turn of
   * the event loop.
   *
   * The last four pages that were loaded for the function stay cached for its next run. Even in the
   * smallest cache, which has four frames, the function can therefore use four pages at once,
   * counting both those that it fetches and those that it creates. When attempts compete for
   * frames, the earliest has priority.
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
   * Assigns a zero-filled cache frame to a page, without reading the page from disk. Reserve the
   * frame with `requireFrames` first. Then call `formatPage` and `dirtied` in the same turn.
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
   * Internal to KVS. Temporarily shrinks the cache by up to `count` frames, so that recovery can
   * use their memory. Only frames that have never been used are lent, and the cache keeps at least
   * half of its frames, and no fewer than four. Each call replaces the previous count, so pass 0 to
   * end the loan. Do not call it while an attempt is running.
   *
   * @returns How many frames are lent.
   */
  lendFrames(count: number): number {
    const cache = this.#cache;
    const most = Math.min(cache.frameCount >>> 1, cache.frameCount - 4);
    cache.lentCount = Math.min(count, most, cache.untouchedCount + cache.lentCount);
    return cache.lentCount;
  }

  /** Returns the LSN of the last change to a page, or 0 if the page is not cached. */
  lsnInMemory(id: PageId): number {
    const frame = this.#cache.frameOf(id);
    return frame === ABSENT ? 0 : this.#cache.pageLsnOf(frame);
  }

  /** The LSN of the last change to the page in this frame. */
  pageLsnOf(frame: Frame): PageLsn {
    return this.#cache.pageLsnOf(frame);
  }

  /**
   * Returns how many bytes `grow(pages)` would add to the file if the disk has space. This may be
   * more than was requested.
   */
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
   * Starts extending the file with pages that bypass the log; see `FileExtension`. Call it only
   * once the header refers to a checkpoint that began after `space.load`. Until the extension is
   * closed, do not call `grow`, or allocate pages that would need the file to grow.
   */
  async extend(): Promise<FileExtension> {
    assert(!this.#isReadOnly, "a pager that only reads does not grow its file");
    await this.#file.beginExtension();
    await this.#writeBack.idle(); // a page that redo brought back behind the end may still be on its way there
    const { frameCount } = this;
    return new FileExtension({ ...this.#deps, frameCount, drop: (id) => this.drop(id) });
  }

  /**
   * Starts tracking the end of the used pages, for `trimTail`. Call it in the same turn of the
   * event loop in which a checkpoint's BEGIN record is appended to the log. It drops empty regions
   * at the end of the file, so read `space.regionCount` for the header afterwards.
   */
  markTail(): void {
    this.space.markTail();
  }

  /**
   * Truncates free pages from the end of the file, in steps, while other work may continue. Call it
   * only after the checkpoint that last called `markTail` has made its header durable, and before
   * the next `markTail`. It does nothing if `markTail` has not been called. `TailTrimmer` explains
   * why this is safe.
   *
   * @returns The number of pages removed.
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
   * Syncs the file, so that all page writes that completed before this call are durable.
   *
   * @throws {KvsError} `PAGER_WRITE_FAILED`, after which the pager writes nothing more.
   */
  async datasync(): Promise<void> {
    if (this.error !== undefined) throw this.error;
    await this.#poisoning(() => this.#file.datasync());
  }

  /**
   * Writes the header with the next sequence number, and waits until it is durable. Calls must not
   * overlap.
   *
   * @throws {KvsError} `DISK_FULL`, in which case the previous header stays in effect;
   *   `PAGER_WRITE_FAILED`.
   */
  async writeHeader(header: Omit<PageFileHeader, "sequence">): Promise<void> {
    if (this.error !== undefined) throw this.error;
    await this.#poisoning(() => this.#file.writeHeader(header));
  }

  /**
   * Scans up to `countMax` pages of the file, starting at `from`, and returns the used pages that
   * are unencrypted or encrypted with an old key. It changes nothing, because a page's image must
   * be logged before the page is rewritten.
   *
   * To rotate keys:
   *
   * 1. Load each returned page, log its image, and call `dirtied`. Then take a checkpoint.
   * 2. Repeat until a scan of the whole file finds no such pages and no pending ones.
   * 3. Complete a checkpoint that began after that scan, so that no crash can bring an old page
   *    back.
   * 4. Check in `headerKeyIds` that both header copies have been rewritten. The old keys may then
   *    be destroyed.
   *
   * @throws {KvsError} Disk errors, except `DISK_IO`, for which the page is counted as damaged.
   */
  pagesUnderOldKeys(from: PageId, countMax: number): Promise<OldKeyPages> {
    const deps = { ...this.#deps, space: this.space };
    return findOldKeyPages(deps, from, countMax);
  }

  /**
   * Internal to KVS. Durably overwrites all free pages with zeros, which removes their old contents
   * from the file. Recovery may need a page that was freed after the latest checkpoint, so call it
   * right after a checkpoint, and neither allocate nor free a page until it resolves.
   *
   * @throws {KvsError} `PAGER_WRITE_FAILED`; disk errors.
   */
  async eraseFreePages(): Promise<void> {
    assert(!this.#isReadOnly, "a pager that only reads erases no page");
    if (this.error !== undefined) throw this.error;
    await eraseFreePages(this.#file, this.space);
    await this.datasync();
  }

  /**
   * Reads up to `countMax` pages from the file, bypassing the cache, and reports the used pages
   * that would fail to load. Pages 0 and 1 are the copies of the header. It changes nothing, so the
   * cached copy of a damaged page stays in use.
   *
   * @throws {KvsError} `PAGER_CLOSED`, `PAGER_WRITE_FAILED`; disk errors, except `DISK_IO`, for
   *   which the page is counted as damaged.
   */
  scrub(from: PageId, countMax: number, control: WalkControl): Promise<WalkedPages> {
    assert(countMax >= 1, "a stretch has a page at least");
    const isSound = (id: PageId, bytes: Uint8Array): boolean => this.#loader.accepts(id, bytes);
    const deps = { ...this.#deps, space: this.space };
    return walkPages(deps, { from, to: from + countMax, isSound, control });
  }

  /**
   * Returns whether an intact page that was read from the file is the last version written, as far
   * as the pager knows. It also returns false while the page is being written, so read the page
   * again in that case.
   */
  isAsWritten(id: PageId, page: Uint8Array): boolean {
    const expected = this.#deps.written.expected(id);
    return expected === 0 || expected === readPageLsn(page);
  }

  /**
   * The ids of the keys that protect the two copies of the header. The id is 0 for a copy that has
   * no key, or is missing or damaged.
   */
  get headerKeyIds(): readonly number[] {
    return this.#file.headerKeyIds;
  }

  /**
   * Stops all writes permanently. Callers that are waiting for a write or a frame receive `error`.
   */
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
   * Returns the ids of up to 1,024 pages that were found damaged, in ascending order. Loading such
   * a page throws the same error again without reading the disk, until the page is recreated or
   * dropped. Other pages are unaffected.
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
    this.#deps.ahead.close();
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
