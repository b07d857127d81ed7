import {
  type Clock,
  type Environment,
  type File,
  KvsError,
  assert,
  parentOf,
  readFullyAt,
  sleep,
  writeFullyAt,
  yieldTurn,
} from "@kvs/env/internal";
import { PAGE_BYTES, type PageId, type Pager, findPageFault } from "@kvs/pager/internal";
import { type Wal, clearSegmentMark } from "@kvs/wal/internal";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type LogHolds } from "../log/log-holds.ts";
import {
  FRAME_BEGIN,
  FRAME_END,
  FRAME_HEADER_BYTES,
  FRAME_KEYS,
  FRAME_LOG,
  FRAME_PAGES,
  FrameSealer,
  encodeBegin,
  encodeEnd,
} from "./hot-copy-format.ts";
import { type KeyRing } from "../keys/key-ring.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type PageRewriter } from "../keys/key-ring-rotation.ts";
import { outdatedCopy } from "../base/txn-error.ts";

/** Pages read at once: 1 MiB, half a millisecond to check. Every chunk costs some turns of the event loop. */
const READ_PAGES = 256;
const READ_BYTES: number = READ_PAGES * PAGE_BYTES;
/** Reads at a time, one of them ahead of the consumer: others need the few threads that read, too. */
const READS_MAX = 2;
/** Log since the latest checkpoint that is copied along, as a share of the pages. */
const LOG_SHARE_MAX = 0.25;
const BYTES_PER_SECOND_DEFAULT: number = 112 << 20;
/** A page that is not whole on the disk, and not in memory, is read so often before it counts as damaged. */
const TRIES_MAX = 4;
/** Pages 0 and 1 are the header, which changes with every checkpoint: it is read by itself. */
const HEADER_PAGES = 2;

export interface HotCopyOptions {
  /**
   * Limits the copy's speed, to leave disk and CPU time for other work. Default: 112 MiB per
   * second.
   */
  readonly bytesPerSecond?: number;
}

export interface HotCopyDependencies {
  readonly environment: Environment;
  /** The path of the page file. */
  readonly pagesPath: string;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly checkpointer: Checkpointer;
  readonly holds: LogHolds;
  readonly rewriter: PageRewriter;
  readonly keys: KeyRing | undefined;
  /** Throws a `KvsError` if the store is closed. */
  readonly requireOpen: () => void;
}

/**
 * A stream of bytes that is a consistent copy of a running store. Reads and writes continue while
 * the copy is made.
 *
 * 1. The copy starts from the latest checkpoint. Since then, the first change of each page has been
 *    logged as a full page image. A new checkpoint is taken only if the log has grown a lot,
 *    because it slows writers down: every page image must be logged again.
 * 2. The log is retained: no checkpoint truncates it until the copy ends.
 * 3. The pages are copied as they are on disk, each at some moment after the checkpoint. A torn
 *    page is being written, so its image is in the log. A page that the disk has lost is logged as
 *    an image.
 * 4. The log is copied, from the start of redo to the end that was durable when the last page was
 *    read. If the page file has grown by then, its new pages are copied first.
 *
 * A restored store recovers as if it had crashed at that end of the log. It has every batch that
 * was acknowledged before the copy was requested, and a prefix of the batches written during the
 * copy.
 *
 * The copy uses three buffers of 1 MiB, whatever the store's size. The log grows while it runs.
 *
 * With a checkpoint before every copy, writers kept only 57% of their throughput. Without the
 * checkpoint, a copy is up to a quarter larger.
 *
 * Format: docs/formats/hot-copy.md. Source: Mohan & Narang, "An Efficient and Flexible Method for
 * Archiving a Data Base" (1993): fuzzy image copies.
 */
export class HotCopy implements AsyncIterable<Uint8Array> {
  readonly #deps: HotCopyDependencies;
  readonly #pace: Pace;
  readonly #sealer = new FrameSealer();
  #hasBegun = false;
  #copiedPages = 0;
  #copiedBytes = 0;
  /** Pages changed after this LSN have an image in the log that is copied. */
  #beginLsn = 0;
  /** The longest that the page file has been: it may shrink, and the log name pages behind its end. */
  #pageCount = 0;
  /** The first page that was not looked at. */
  #nextPage = HEADER_PAGES;

  constructor(deps: HotCopyDependencies, options: HotCopyOptions = {}) {
    const { clock } = deps.environment;
    this.#deps = deps;
    this.#pace = new Pace(clock, options.bytesPerSecond ?? BYTES_PER_SECOND_DEFAULT);
  }

  /** The number of bytes that the copy has yielded so far. */
  get copiedBytes(): number {
    return this.#copiedBytes;
  }

  /**
   * Yields the bytes of the copy, and can be iterated only once. Each chunk is valid until you
   * request the next. Leave the loop to cancel the copy.
   *
   * @throws {KvsError} `TXN_COPY_OUTDATED` if the data format was upgraded during the copy; you can
   *   then start a new copy. `PAGER_CORRUPT_PAGE` if the store itself is damaged. The other errors
   *   are `TXN_POISONED`, `TXN_CLOSED` and disk errors. After an error, the bytes read so far are
   *   not a valid copy.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    assert(!this.#hasBegun, "a copy is read once");
    this.#hasBegun = true;
    for await (const chunk of this.#chunks()) {
      this.#deps.requireOpen();
      this.#copiedBytes += chunk.length;
      yield chunk;
      await this.#pace.wait(chunk.length);
    }
  }

  async *#chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    const { checkpointer, pager, guard, keys, requireOpen } = this.#deps;
    requireOpen();
    guard.requireSound();
    const start = await this.#startWithOneLength();
    const { format } = checkpointer;
    try {
      yield this.#sealer.frame(FRAME_BEGIN, start.begin);
      yield this.#sealPages(start.header, 0, HEADER_PAGES);
      let logEnd: number;
      do {
        yield* this.#readPages();
        logEnd = await this.#makeLogDurable();
      } while (this.#nextPage < pager.pageCount); // a load extends the file by pages that the log does not hold
      if (checkpointer.format > format) throw outdatedCopy(); // than the header that it begins with says
      // Of this moment: a later ring might say that pages are sealed which this log does not seal.
      const ring = keys?.encode();
      const pageCount = this.#notePageCount(); // grown before its new pages come into the log
      yield* this.#readLog(start.logStart, logEnd);
      if (ring !== undefined) yield this.#sealer.frame(FRAME_KEYS, ring);
      const end = { pageCount, copiedPages: this.#copiedPages, logEnd };
      yield this.#sealer.frame(FRAME_END, encodeEnd(end));
    } finally {
      start.release();
    }
  }

  get #isLogLong(): boolean {
    const { checkpointer, pager } = this.#deps;
    return checkpointer.logBytes > pager.pageCount * PAGE_BYTES * LOG_SHARE_MAX;
  }

  /**
   * A copy names one length for all its segments. So the log keeps its length meanwhile, and the copy begins with a
   * checkpoint that needs no segment of another length. A long batch that began in such a segment has to end first.
   */
  async #startWithOneLength(): Promise<CopyStart> {
    const { environment, wal, checkpointer, requireOpen } = this.#deps;
    const releaseLength = await wal.holdSegmentLength();
    const needsOthers = (): boolean => checkpointer.neededFrom < wal.sameLengthFrom;
    try {
      for (;;) {
        const start = await checkpointer.runBetween(
          () => this.#isLogLong || needsOthers(),
          async () => (needsOthers() ? undefined : this.#start(releaseLength)),
        );
        if (start !== undefined) return start;
        await sleep(environment.clock, BATCH_PAUSE_MS);
        requireOpen();
      }
    } catch (error) {
      releaseLength();
      throw error;
    }
  }

  /** Begins between two checkpoints: the header on the disk is that of the one before. */
  async #start(releaseLength: () => void): Promise<CopyStart> {
    const { environment, wal, pager, holds, pagesPath, requireOpen } = this.#deps;
    requireOpen();
    const logStart = wal.sameLengthFrom;
    const { segmentBytes } = wal.stats();
    const { storeId, fileId, checkpointLsn } = pager.header;
    this.#beginLsn = checkpointLsn;
    const createdMs = Math.max(0, environment.clock.wallMs());
    const releaseLog = holds.hold(logStart);
    const release = (): void => {
      releaseLog();
      releaseLength();
    };
    try {
      const header = new Uint8Array(FRAME_HEADER_BYTES + HEADER_PAGES * PAGE_BYTES);
      const file = await environment.disk.open(pagesPath, { readOnly: true });
      try {
        await readFullyAt(file, header.subarray(FRAME_HEADER_BYTES), 0);
      } finally {
        await file.close();
      }
      const begin = encodeBegin({ storeId, fileId, segmentBytes, logStart, createdMs });
      return { begin, header, logStart, release };
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Every page in use, in extents; the next ones are read while the consumer has these. */
  async *#readPages(): AsyncGenerator<Uint8Array, void, undefined> {
    const { environment, pagesPath } = this.#deps;
    const file = await environment.disk.open(pagesPath, { readOnly: true });
    const buffers: Uint8Array[] = [];
    for (let count = 0; count <= READS_MAX; count++) {
      buffers.push(new Uint8Array(FRAME_HEADER_BYTES + READ_BYTES));
    }
    const reading: Reading[] = [];
    try {
      for (;;) {
        const pageCount = this.#notePageCount();
        while (reading.length < READS_MAX && this.#nextPage < pageCount) {
          const next = this.#nextPage;
          const count = Math.min(READ_PAGES, pageCount - next);
          if (!this.#isAllFree(next, count)) {
            reading.push(beginRead(file, buffers.pop()!, next, count));
          }
          this.#nextPage += count;
        }
        const read = reading.shift();
        if (read === undefined) return;
        yield* this.#pagesOf(file, { ...read, bytes: await read.done });
        buffers.push(read.buffer);
        await yieldTurn(environment.clock);
      }
    } finally {
      await Promise.allSettled(reading.map(({ done }) => done));
      await file.close();
    }
  }

  #notePageCount(): number {
    this.#pageCount = Math.max(this.#pageCount, this.#deps.pager.pageCount);
    return this.#pageCount;
  }

  #isAllFree(first: number, count: number): boolean {
    const { space } = this.#deps.pager;
    for (let page = first; page < first + count; page++) {
      if (!space.isFree(page as PageId)) return false;
    }
    return true;
  }

  /** The pages of one read that belong into the copy, as frames that lie in its buffer. */
  async *#pagesOf(file: File, read: ReadPages): AsyncGenerator<Uint8Array, void, undefined> {
    const { buffer, first, count } = read;
    let extentFrom: number | undefined;
    for (let page = 0; page <= count; page++) {
      const isWanted =
        page < count && (this.#isWhole(read, page) ?? (await this.#retry(file, read, page)));
      if (isWanted) extentFrom ??= page;
      if (isWanted || extentFrom === undefined) continue;
      // Before an extent there is room for a header: of the buffer, or a page that is left out.
      const from = extentFrom * PAGE_BYTES;
      const frame = buffer.subarray(from, FRAME_HEADER_BYTES + page * PAGE_BYTES);
      yield this.#sealPages(frame, first + extentFrom, page - extentFrom);
      extentFrom = undefined;
    }
  }

  /**
   * Whether a page is to be in the copy, and its place in the buffer holds it whole.
   *
   * @returns `undefined` if the page should be there, and is not.
   */
  #isWhole(read: ReadPages, page: number): boolean | undefined {
    const { pager } = this.#deps;
    const { fileId } = pager.header;
    const id = (read.first + page) as PageId;
    if (pager.space.isFree(id)) return false;
    const bytes = placeOf(read, page);
    const isIntact = findPageFault(bytes, { id, fileId }) === undefined;
    if (isIntact && pager.isAsWritten(id, bytes)) return true;
    return pager.lsnInMemory(id) > this.#beginLsn ? false : undefined;
  }

  /** Reads a page once more, and again; then memory and log have to help. */
  async #retry(file: File, read: ReadPages, page: number): Promise<boolean> {
    const { environment, rewriter, requireOpen } = this.#deps;
    const id = (read.first + page) as PageId;
    for (let tries = 2; tries <= TRIES_MAX; tries++) {
      await yieldTurn(environment.clock);
      const start = page * PAGE_BYTES;
      const place = placeOf({ ...read, bytes: start + PAGE_BYTES }, page);
      const count = await readFullyAt(file, place, id * PAGE_BYTES);
      const isWhole = this.#isWhole({ ...read, bytes: start + count }, page);
      if (isWhole !== undefined) return isWhole;
    }
    environment.hooks.probe("txn.copy-logged-page");
    requireOpen(); // nothing is logged behind the last checkpoint
    await rewriter.rewrite([id]); // damaged on the disk, and not in memory: this tells
    return false;
  }

  #sealPages(frame: Uint8Array, first: number, count: number): Uint8Array {
    this.#sealer.seal(frame, FRAME_PAGES, first);
    this.#copiedPages += count;
    return frame;
  }

  async #makeLogDurable(): Promise<number> {
    const { wal, guard, requireOpen } = this.#deps;
    requireOpen();
    guard.requireSound();
    await wal.sync();
    guard.requireSound();
    return wal.durableLsn;
  }

  async *#readLog(from: number, end: number): AsyncGenerator<Uint8Array, void, undefined> {
    const { environment, wal } = this.#deps;
    const { segmentBytes } = wal.stats();
    const buffer = new Uint8Array(FRAME_HEADER_BYTES + READ_BYTES);
    for (let base = from; base < end; base += segmentBytes) {
      const file = await environment.disk.open(wal.pathOf(base), { readOnly: true });
      try {
        const bytes = Math.min(segmentBytes, end - base);
        for (let at = 0; at < bytes; at += READ_BYTES) {
          const frame = buffer.subarray(0, FRAME_HEADER_BYTES + Math.min(READ_BYTES, bytes - at));
          await readFullyAt(file, frame.subarray(FRAME_HEADER_BYTES), at);
          const isLastHeader = at === 0 && base + segmentBytes >= end;
          if (isLastHeader) clearSegmentMark(frame.subarray(FRAME_HEADER_BYTES));
          this.#sealer.seal(frame, FRAME_LOG, base + at);
          yield frame;
          await yieldTurn(environment.clock);
        }
      } finally {
        await file.close();
      }
    }
  }
}

/** Pages that are being read, behind room for a frame's header. */
interface Reading {
  readonly buffer: Uint8Array;
  readonly first: number;
  readonly count: number;
  /** Resolves with the bytes read. */
  readonly done: Promise<number>;
}

/** Pages that were read. */
interface ReadPages extends Omit<Reading, "done"> {
  readonly bytes: number;
}

/** What was read of a page: fewer bytes if the file ended. */
function placeOf({ buffer, bytes }: ReadPages, page: number): Uint8Array {
  const from = page * PAGE_BYTES;
  const to = Math.max(from, Math.min(from + PAGE_BYTES, bytes));
  return buffer.subarray(FRAME_HEADER_BYTES + from, FRAME_HEADER_BYTES + to);
}

function beginRead(file: File, buffer: Uint8Array, first: number, count: number): Reading {
  const target = buffer.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + count * PAGE_BYTES);
  const done = readFullyAt(file, target, first * PAGE_BYTES);
  done.catch(() => undefined); // whoever comes to it is told
  return { buffer, first, count, done };
}

/** A stream that was held up may make up for so much time, not more. */
const CATCH_UP_MS = 200;

/** Holds a stream to a rate. */
export class Pace {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #dueMs: number;

  constructor(clock: Clock, bytesPerSecond: number) {
    assert(bytesPerSecond > 0, "a copy makes progress");
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#dueMs = clock.monotonicMs();
  }

  async wait(bytes: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs - CATCH_UP_MS) + bytes / this.#bytesPerMs;
    const delayMs = this.#dueMs - nowMs;
    if (delayMs >= 1) await sleep(this.#clock, delayMs);
  }
}

/** So much is written before the disk is made to take it: at the end little is left to wait for. */
const SYNC_BYTES: number = 64 << 20;

/**
 * Writes a copy to a file, durably. The file appears at its path only once it is complete.
 *
 * @returns The size of the file in bytes.
 * @throws {KvsError} `DISK_EXISTS` if the file already exists; the errors of the copy; disk errors.
 */
export async function writeCopy(
  environment: Environment,
  copy: AsyncIterable<Uint8Array>,
  path: string,
): Promise<number> {
  const { disk } = environment;
  if ((await disk.stat(path)) !== undefined) {
    const message = `${path} already exists; choose another name for the backup, or remove the file first`;
    throw new KvsError("DISK_EXISTS", message, { outcome: "none", details: { path } });
  }
  const partPath = `${path}.part`;
  const file = await disk.open(partPath, { create: true });
  let length = 0;
  let syncedTo = 0;
  let syncing: Promise<void> = Promise.resolve();
  try {
    await file.truncate(0);
    for await (const chunk of copy) {
      await writeFullyAt(file, chunk, length);
      length += chunk.length;
      if (length - syncedTo < SYNC_BYTES) continue;
      await syncing;
      syncedTo = length;
      syncing = file.datasync();
      syncing.catch(() => undefined); // whoever waits for it is told
    }
    await syncing;
    await file.datasync();
  } catch (error) {
    await disk.unlink(partPath).catch(() => undefined); // why the copy failed says more
    throw error;
  } finally {
    await file.close();
  }
  await disk.rename(partPath, path);
  await disk.syncDirectory(parentOf(path));
  return length;
}

/** The pause before a copy looks again whether a long batch has ended. */
const BATCH_PAUSE_MS = 250;

interface CopyStart {
  readonly begin: Uint8Array;
  readonly header: Uint8Array;
  readonly logStart: number;
  readonly release: () => void;
}
