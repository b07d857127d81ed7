import { type Environment, FreshMap, KvsError, TurnBudget, readFullyAt } from "@kvs/env";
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
import { ReadAhead } from "./read-ahead.ts";
import { ReadAround } from "./read-around.ts";
import { type Attempt, type FrameAllocator } from "./frame-allocator.ts";
import { type WriteBack } from "./write-back.ts";
import { type WrittenLsns } from "./written-lsns.ts";

/** A page that does not pass is read so often. */
const READS_MAX = 2;

/** A read under way, and the attempts that wait for it. */
interface Loading {
  readonly frame: Frame;
  readonly attempts: Attempt[];
  done: Promise<void>;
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
 */
export class PageLoader {
  reads = 0;
  readonly quarantine: Quarantine = new Quarantine();
  readonly #deps: PageLoaderDependencies;
  readonly #loading = new FreshMap<PageId, Loading>();
  /** How long quick reads may hold up a turn. */
  readonly #budget: TurnBudget;
  readonly #around: ReadAround;
  readonly #ahead: ReadAhead;

  constructor(environment: Environment, deps: PageLoaderDependencies) {
    this.#deps = deps;
    this.#budget = TurnBudget.of(environment.clock);
    this.#around = new ReadAround(environment, deps.file.file, deps.cache.frameCount);
    this.#ahead = new ReadAhead(deps.cache.frameCount);
  }

  /**
   * Brings in a page and pins it for the attempt. It may be gone again when this resolves, if an
   * older attempt needed the frame: run the body again and see.
   *
   * @throws {KvsError} `PAGER_CORRUPT_PAGE`, `PAGER_NOT_AUTHENTIC`, `PAGER_KEY_UNKNOWN`,
   *   `PAGER_LOST_WRITE`, `DISK_IO`, or what {@link FrameAllocator.take} throws.
   */
  async load(attempt: Attempt, id: PageId): Promise<void> {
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
    if (this.#tryRead(id, frame)) {
      allocator.pin(attempt, frame);
      return;
    }
    await this.#beginRead(id, frame, [attempt]);
  }

  /** See `Pager.preload`. */
  preload(id: PageId): Promise<void> | undefined {
    if (this.#deps.cache.frameOf(id) !== ABSENT || this.quarantine.has(id)) return undefined;
    const frame = this.#takeFrameFor(id);
    if (frame === ABSENT || this.#tryRead(id, frame)) return undefined;
    return this.#beginRead(id, frame, []);
  }

  /**
   * Brings in a page within this turn, if the system has it in its memory and a frame is at hand.
   *
   * @returns Whether the page is resident now. If not, {@link load} tells why.
   */
  loadNow(id: PageId): boolean {
    const frame = this.#takeFrameFor(id);
    if (frame === ABSENT) return false;
    const isRead = this.#tryRead(id, frame);
    if (!isRead) this.#deps.cache.giveBack(frame);
    return isRead;
  }

  /**
   * Brings in a page while everything else stands still.
   *
   * @throws {KvsError} As {@link load}.
   */
  loadSync(id: PageId): void {
    const { cache } = this.#deps;
    this.quarantine.requireSound(id);
    cache.clearSpare();
    if (cache.freeCount === 0) cache.evict(false);
    let frame = cache.take();
    if (frame === ABSENT) frame = cache.spare;
    try {
      this.#readSync(id, cache.memory.bytes(frame));
    } catch (error) {
      cache.giveBack(frame);
      this.quarantine.note(id, error);
      throw error;
    }
    this.reads++;
    this.supersede(id);
    cache.install(id, frame);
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

  #beginRead(id: PageId, frame: Frame, attempts: Attempt[]): Promise<void> {
    const loading: Loading = { frame, attempts, done: Promise.resolve() };
    this.#loading.set(id, loading);
    loading.done = this.#read(id, loading);
    return loading.done;
  }

  async #read(id: PageId, loading: Loading): Promise<void> {
    const { cache, allocator } = this.#deps;
    const { frame } = loading;
    try {
      await this.#readPage(id, cache.memory.bytes(frame));
      this.reads++;
      if (this.#loading.get(id) === loading) this.#finish(id, loading);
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

  async #readPage(id: PageId, target: Uint8Array): Promise<void> {
    const { file } = this.#deps.file;
    this.#around.readLater(id);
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
  #tryRead(id: PageId, frame: Frame): boolean {
    const { cache, writeBack } = this.#deps;
    if (this.quarantine.has(id) || writeBack.isWriting(id) || this.#budget.isSpent()) return false;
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
    this.#readAhead(id);
    return true;
  }

  /**
   * Brings in the pages behind one that was just read, if somebody reads them in their order. What is wrong
   * with one of them is reported when it is asked for.
   */
  #readAhead(id: PageId): void {
    const count = this.#ahead.pagesBehind(id);
    if (count === 0 || this.#deps.allocator.isWaitedFor) return;
    const memory = this.#ahead.memoryFor(count);
    try {
      const bytes = this.#deps.file.file.tryReadAt(memory, (id + 1) * PAGE_BYTES) ?? 0;
      for (let at = 0; at + PAGE_BYTES <= bytes; at += PAGE_BYTES) {
        const next = (id + 1 + at / PAGE_BYTES) as PageId;
        if (!this.#takeIn(next, memory.subarray(at, at + PAGE_BYTES))) return;
      }
    } catch (error) {
      if (!(error instanceof KvsError)) throw error;
    }
  }

  /** Makes a page resident that was read within this turn, unless it is or will be. Returns whether there is room. */
  #takeIn(id: PageId, page: Uint8Array): boolean {
    const { cache, writeBack } = this.#deps;
    if (cache.frameOf(id) !== ABSENT || this.#loading.has(id)) return true;
    if (this.quarantine.has(id) || writeBack.isWriting(id)) return true;
    this.#verify(id, page);
    if (cache.freeCount === 0 && !cache.evict(true)) return false;
    const frame = cache.take();
    cache.memory.bytes(frame).set(page);
    this.reads++;
    cache.install(id, frame);
    return true;
  }

  #finish(id: PageId, loading: Loading): void {
    this.#loading.delete(id);
    this.#deps.cache.install(id, loading.frame);
    for (const attempt of loading.attempts) this.#deps.allocator.pin(attempt, loading.frame);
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
