import { type Environment, FreshMap, KvsError, TurnBudget, readFullyAt } from "@kvs/env/internal";
import { HEADER_COPIES } from "./file-header.ts";
import { type FrameCache } from "./frame-cache.ts";
import { type PageFile } from "./page-file.ts";
import { PAGE_BYTES } from "./page-header.ts";
import { NO_PAGE, type PageId } from "./page-id.ts";
import { type Frame } from "./page-miss.ts";
import { findPageFault, readPageEpoch, readPageLsn } from "./page-seal.ts";
import { type PageSealer } from "./page-sealer.ts";
import { corruptPage, lostWrite } from "./pager-error.ts";
import { Quarantine, isDamage } from "./quarantine.ts";
import { ABSENT } from "./page-table.ts";
import { SequentialReads } from "./sequential-reads.ts";
import { ReadAround } from "./read-around.ts";
import { RunReader } from "./run-reader.ts";
import { type Attempt, type FrameAllocator } from "./frame-allocator.ts";
import { type WriteBack } from "./write-back.ts";
import { type WrittenLsns } from "./written-lsns.ts";

/** A page that does not pass is read so often. */
const READS_MAX = 2;

/** A read under way, and the attempts that wait for it. */
interface Loading {
  readonly attempts: Attempt[];
  done: Promise<unknown>;
  /** Whether `ReadAhead` began the read. */
  readonly isAhead: boolean;
}

export interface PageLoaderDependencies {
  readonly path: string;
  readonly fileId: number;
  readonly cache: FrameCache;
  readonly file: PageFile;
  readonly allocator: FrameAllocator;
  readonly writeBack: WriteBack;
  readonly sealer: PageSealer;
  readonly written: WrittenLsns;
  /** This life of the store, and how far its log was durable when the file was opened. */
  readonly epoch: number;
  readonly logEndLsn: number;
}

/**
 * Brings pages from the disk into frames, and verifies each.
 *
 * A page becomes resident only when it is complete and verified. Attempts that want a page which is
 * being read share the read. If the page comes into being in another way meanwhile, by a blocking
 * read or because it was created, what the read brings is old: it is thrown away.
 *
 * A page that does not pass is read once more, for a bit may have changed on its way; then it is in
 * quarantine.
 *
 * A miss may name a run of pages, which one call reads. Each of them is shared, verified and thrown away by itself. Only the first
 * waits for a frame: the others take frames that are at hand when they arrive, or are left out. A page of a run that does not
 * pass is left out too, and is read alone when it is asked for.
 */
export class PageLoader {
  reads = 0;
  /** Whether the latest try to read within the turn failed, as it does if the disk must be asked. */
  isDiskSlow = false;
  readonly quarantine: Quarantine = new Quarantine();
  readonly #deps: PageLoaderDependencies;
  readonly #loading = new FreshMap<PageId, Loading>();
  /** How long quick reads may hold up a turn. */
  readonly #budget: TurnBudget;
  readonly #around: ReadAround;
  readonly #sequential: SequentialReads;
  readonly #runs: RunReader;

  constructor(environment: Environment, deps: PageLoaderDependencies) {
    this.#deps = deps;
    this.#budget = TurnBudget.of(environment.clock);
    this.#around = new ReadAround(environment, deps.file.file, deps.cache.frameCount);
    this.#runs = new RunReader(deps.file.file, deps.cache.frameCount);
    this.#sequential = new SequentialReads(deps.cache.frameCount);
  }

  /**
   * Brings in a page and pins it for the attempt. It may be gone again when this resolves, if an
   * older attempt needed the frame: run the body again and see.
   *
   * @throws {KvsError} `PAGER_CORRUPT_PAGE`, `PAGER_NOT_AUTHENTIC`, `PAGER_KEY_UNKNOWN`,
   *   `PAGER_LOST_WRITE`, `DISK_IO`, or what {@link FrameAllocator.take} throws.
   */
  async load(attempt: Attempt, id: PageId, runPages: number): Promise<void> {
    const { allocator } = this.#deps;
    for (;;) {
      if (this.#pinIfResident(attempt, id)) return;
      this.quarantine.requireSound(id);
      const shared = this.#loading.get(id);
      if (shared !== undefined) {
        shared.attempts.push(attempt);
        allocator.returnSetAside(attempt);
        allocator.serve();
        await shared.done;
        return;
      }
      if (attempt.setAside.length > 0) break;
      // While this waits, the page may come into a frame, or another attempt begin to read it.
      const wait = allocator.take(attempt, 1, false);
      if (wait !== undefined) await wait;
    }
    const frame = attempt.setAside.pop()!;
    if (this.#tryRead(id, frame, runPages)) {
      allocator.pin(attempt, frame);
      return;
    }
    await this.#beginRead(id, frame, [attempt], this.#runFrom(id, runPages));
  }

  /** See `Pager.preload`. */
  preload(id: PageId): Promise<void> | undefined {
    if (this.#deps.cache.frameOf(id) !== ABSENT || this.quarantine.has(id)) return undefined;
    const frame = this.#takeFrameFor(id);
    if (frame === ABSENT || this.#tryRead(id, frame, 1)) return undefined;
    return this.#beginRead(id, frame, [], 1);
  }

  /**
   * Reads consecutive pages that are lacking, for `ReadAhead`. It reports no failure: a page that
   * does not arrive is read again by the attempt that needs it.
   */
  readAhead(first: PageId, count: number): Promise<void> {
    const { cache, allocator } = this.#deps;
    const loadings: Loading[] = [];
    const done = this.#runs.read(first, count, (run) => {
      for (const [at, loading] of loadings.entries()) {
        const id = (first + at) as PageId;
        if (this.#loading.get(id) !== loading) continue;
        this.#loading.delete(id);
        if (!this.#takeIn(id, run, at, true)) continue;
        for (const attempt of loading.attempts) allocator.pin(attempt, cache.frameOf(id));
      }
      allocator.serve();
    });
    for (let at = 0; at < count; at++) {
      loadings.push({ attempts: [], done, isAhead: true });
      this.#loading.set((first + at) as PageId, loadings[at]!);
    }
    return done;
  }

  isReadingAhead(id: PageId): boolean {
    return this.#loading.get(id)?.isAhead === true;
  }

  /** Whether the file is where this page has to come from, and nobody is reading it. */
  isLacking(id: PageId): boolean {
    const { cache, writeBack } = this.#deps;
    if (cache.frameOf(id) !== ABSENT || this.#loading.has(id)) return false;
    return !this.quarantine.has(id) && !writeBack.isWriting(id);
  }

  /** The most pages that a read of this page may cover now. */
  runPagesMax(id: PageId): number {
    return Math.max(1, this.#runs.allowed(id, Infinity));
  }

  /**
   * Brings in a page within this turn, if the system has it in its memory and a frame is at hand.
   *
   * @returns Whether the page is resident now. If not, {@link load} tells why.
   */
  loadNow(id: PageId, runPages: number): boolean {
    const frame = this.#takeFrameFor(id);
    if (frame === ABSENT) return false;
    const isRead = this.#tryRead(id, frame, runPages);
    if (!isRead) this.#deps.cache.giveBack(frame);
    return isRead;
  }

  /**
   * Brings in a page while everything else stands still.
   *
   * @throws {KvsError} As {@link load}.
   */
  loadSync(id: PageId, runPages: number): void {
    const { cache } = this.#deps;
    this.quarantine.requireSound(id);
    cache.clearSpare();
    if (cache.freeCount === 0) cache.evict(false);
    let frame = cache.take();
    if (frame === ABSENT) frame = cache.spare;
    const count = frame === cache.spare ? 1 : this.#runFrom(id, runPages);
    const run = count > 1 ? this.#runs.readNow(id, count, true) : undefined;
    try {
      if (run === undefined || !this.#fill(id, frame, run))
        this.#readSync(id, cache.memory.bytes(frame));
    } catch (error) {
      cache.giveBack(frame);
      this.quarantine.note(id, error);
      throw error;
    }
    this.reads++;
    this.supersede(id);
    cache.install(id, frame);
    if (run !== undefined) this.#takeRun(id, run);
  }

  /** The page is about to become resident, or void, without its read: what that brings is old. */
  supersede(id: PageId): void {
    this.#loading.delete(id);
    this.quarantine.lift(id);
  }

  /** Whether bytes from the disk would be accepted as this page, or as this copy of the header. It may change them. */
  accepts(id: PageId, page: Uint8Array): boolean {
    const { fileId, sealer } = this.#deps;
    try {
      if (id >= HEADER_COPIES) this.#verify(id, page);
      else if (findPageFault(page, { id, fileId }) === undefined) sealer.requireAuthentic(page, id);
      else return false;
      return true;
    } catch (error) {
      if (error instanceof KvsError) return false;
      throw error;
    }
  }

  /** Waits until no read is under way. */
  async idle(): Promise<void> {
    await Promise.allSettled([...this.#loading.values()].map(({ done }) => done));
  }

  #pinIfResident(attempt: Attempt, id: PageId): boolean {
    const frame = this.#deps.cache.frameOf(id);
    if (frame === ABSENT) return false;
    this.#deps.allocator.pin(attempt, frame);
    return true;
  }

  /** A frame that is at hand, and that no attempt waits for; `ABSENT` also if the page is being read. */
  #takeFrameFor(id: PageId): Frame {
    const { cache, allocator } = this.#deps;
    if (id === NO_PAGE || allocator.isWaitedFor || this.#loading.has(id)) return ABSENT;
    cache.endPeriod();
    return cache.freeCount > 0 || cache.evict(false) ? cache.take() : ABSENT;
  }

  /** How many pages to read for a miss. The run may pass over pages that are not lacking, but does not end with one. */
  #runFrom(id: PageId, wanted: number): number {
    if (wanted === 1 || this.#deps.allocator.isWaitedFor || this.#deps.writeBack.isWriting(id))
      return 1;
    let count = Math.min(wanted, this.runPagesMax(id));
    while (count > 1 && !this.isLacking((id + count - 1) as PageId)) count--;
    return count;
  }

  #beginRead(id: PageId, frame: Frame, attempts: Attempt[], count: number): Promise<void> {
    const loading: Loading = { attempts, done: Promise.resolve(), isAhead: false };
    this.#loading.set(id, loading);
    return (loading.done = this.#read(id, frame, loading, count));
  }

  async #read(id: PageId, frame: Frame, loading: Loading, count: number): Promise<void> {
    const { cache, allocator } = this.#deps;
    try {
      this.#around.readLater(id);
      const isRead = count > 1 && (await this.#readRun(id, frame, count));
      if (!isRead) await this.#readPage(id, cache.memory.bytes(frame));
      this.reads++;
      if (this.#loading.get(id) === loading) this.#finish(id, frame, loading);
      else cache.giveBack(frame);
    } catch (error) {
      if (!(error instanceof KvsError)) throw error; // a bug is for nobody to pass over
      cache.giveBack(frame);
      if (this.#loading.get(id) !== loading) return; // what it was to bring is there, or void
      this.#loading.delete(id);
      this.quarantine.note(id, error);
      throw error;
    } finally {
      allocator.serve();
    }
  }

  /**
   * Reads a run, and makes the pages behind the first resident. These share one `Loading`, and nobody gets a pin on them.
   *
   * @returns Whether the first page is in the frame.
   */
  #readRun(first: PageId, frame: Frame, count: number): Promise<boolean> {
    const done = this.#runs.read(first, count, (run) => {
      this.#deps.cache.endPeriod();
      let isTaking = true;
      for (let at = 1; at < count; at++) {
        const id = (first + at) as PageId;
        if (this.#loading.get(id) !== loading) continue;
        this.#loading.delete(id);
        isTaking &&= this.#takeIn(id, run, at);
      }
      return this.#fill(first, frame, run);
    });
    const loading: Loading = { attempts: [], done, isAhead: false };
    for (let id = first; id < first + count; id++)
      if (this.isLacking(id)) this.#loading.set(id, loading);
    return done;
  }

  async #readPage(id: PageId, target: Uint8Array): Promise<void> {
    const { file } = this.#deps.file;
    for (let reads = 1; ; reads++) {
      if (this.#takeCopy(id, target)) return;
      const count = await readFullyAt(file, target, id * PAGE_BYTES);
      if (this.#isSound(id, target.subarray(0, count), reads)) return;
    }
  }

  #readSync(id: PageId, target: Uint8Array): void {
    for (let reads = 1; ; reads++) {
      if (this.#takeCopy(id, target)) return;
      const count = this.#around.readSync(id, target);
      if (this.#isSound(id, target.subarray(0, count), reads)) return;
    }
  }

  /**
   * Reads a page into a taken frame, if that is a matter of microseconds. Whatever is wrong with it is
   * for the slow way to find, and to tell.
   */
  #tryRead(id: PageId, frame: Frame, runPages: number): boolean {
    const { writeBack } = this.#deps;
    if (this.quarantine.has(id) || writeBack.isWriting(id) || this.#budget.isSpent()) return false;
    const count = this.#runFrom(id, runPages);
    const isRead =
      count > 1
        ? this.#tryReadRun(id, frame, count, runPages)
        : this.#tryReadPage(id, frame, runPages);
    this.isDiskSlow = !isRead;
    return isRead;
  }

  #tryReadPage(id: PageId, frame: Frame, runPages: number): boolean {
    const { cache } = this.#deps;
    const target = cache.memory.bytes(frame);
    try {
      if (this.#around.tryRead(id, target) !== PAGE_BYTES) return false;
      this.#verify(id, target);
    } catch (error) {
      if (error instanceof KvsError) return false;
      throw error;
    }
    this.reads++;
    cache.install(id, frame);
    if (runPages === 1) this.#continueSequence(id, 1);
    return true;
  }

  #tryReadRun(first: PageId, frame: Frame, count: number, wanted: number): boolean {
    const run = this.#runs.readNow(first, count, false);
    if (!this.#fill(first, frame, run)) return false;
    this.reads++;
    this.#deps.cache.install(first, frame);
    this.#takeRun(first, run);
    if (count === wanted) this.#continueSequence(first, count);
    return true;
  }

  /**
   * Brings in the pages behind those that were just read, if somebody reads them in their order. What is wrong
   * with one of them is reported when it is asked for.
   */
  #continueSequence(first: PageId, readCount: number): void {
    const next = (first + readCount) as PageId;
    const count = this.#runs.allowed(next, this.#sequential.pagesBehind(first, readCount));
    if (count <= 0 || this.#deps.allocator.isWaitedFor) return;
    this.#takeRun(next, this.#runs.readNow(next, count, false));
  }

  /** Makes the lacking pages of a run resident, which was read within this turn. */
  #takeRun(first: PageId, run: Uint8Array): void {
    for (let at = 0; at * PAGE_BYTES < run.length; at++) {
      const id = (first + at) as PageId;
      if (this.isLacking(id) && !this.#takeIn(id, run, at)) return;
    }
  }

  /**
   * Makes the page at this position of a run resident, if there is room and it passes. Returns whether it did: behind a page that
   * does not pass, the file mostly has unused pages, each of which would cost an error.
   */
  #takeIn(id: PageId, run: Uint8Array, at: number, isAhead: boolean = false): boolean {
    const { cache } = this.#deps;
    if (cache.freeCount === 0 && !cache.evict(true)) return false;
    const frame = cache.take();
    if (!this.#fill(id, frame, run, at)) {
      cache.giveBack(frame);
      return false;
    }
    this.reads++;
    cache.install(id, frame, isAhead);
    return true;
  }

  /** Copies the page at this position of a run into a taken frame. Returns false if it does not pass. */
  #fill(id: PageId, frame: Frame, run: Uint8Array, at: number = 0): boolean {
    const page = run.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES);
    if (page.length < PAGE_BYTES || !this.accepts(id, page)) return false;
    this.#deps.cache.memory.set(frame, page);
    return true;
  }

  #finish(id: PageId, frame: Frame, loading: Loading): void {
    this.#loading.delete(id);
    this.#deps.cache.install(id, frame);
    for (const attempt of loading.attempts) this.#deps.allocator.pin(attempt, frame);
  }

  /** Of a page that was dropped while it was being written, that copy is the page. */
  #takeCopy(id: PageId, target: Uint8Array): boolean {
    const { writeBack, sealer } = this.#deps;
    if (!writeBack.isWriting(id)) return false;
    writeBack.copyUnderWay(id, target);
    sealer.open(target, id);
    return true;
  }

  /**
   * Verifies and opens what was read. Returns false if it is to be read once more.
   *
   * @throws {KvsError} If there is no more hope.
   */
  #isSound(id: PageId, page: Uint8Array, reads: number): boolean {
    try {
      this.#verify(id, page);
      return true;
    } catch (error) {
      if (reads < READS_MAX && isDamage(error)) return false;
      throw error;
    }
  }

  #verify(id: PageId, page: Uint8Array): void {
    const { path, fileId, sealer, written } = this.#deps;
    const fault = findPageFault(page, { id, fileId });
    if (fault !== undefined) throw corruptPage(path, id, id * PAGE_BYTES, fault);
    const found = readPageLsn(page);
    this.#requireLogged(id, page, found);
    const expected = written.expected(id);
    if (expected !== 0 && found !== expected) throw lostWrite(path, id, expected, found);
    sealer.open(page, id);
  }

  /**
   * By the WAL rule the log of a page was durable before the page was written. Where the log ends
   * before it, the log has lost its end, by damage or because it is an older copy: what the page
   * holds was never decided, as far as anybody can tell now.
   */
  #requireLogged(id: PageId, page: Uint8Array, lsn: number): void {
    const { path, epoch, logEndLsn } = this.#deps;
    const isOlder = readPageEpoch(page) < epoch;
    if (!isOlder || lsn <= logEndLsn) return;
    const fault = { reason: "log-end", expected: logEndLsn, found: lsn } as const;
    throw corruptPage(path, id, id * PAGE_BYTES, fault);
  }
}
