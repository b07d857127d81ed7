import { ByteWriter, FIRST_FORMAT, FORMAT_25 } from "@kvs/codec/internal";
import {
  Backoff,
  type Environment,
  Mutex,
  type Timer,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { PAGE_BYTES, type PageFileHeader, type PageId, type Pager, toPageLsn } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { ensureLastLog, keptLogBytes, preferredSegmentBytes } from "../log/space-reservation.ts";
import {
  RECORD_BEGIN_CHECKPOINT,
  RECORD_END_CHECKPOINT,
  writeBeginCheckpoint,
} from "../log/engine-record.ts";
import { CheckpointDistance } from "./checkpoint-distance.ts";
import { type LogHolds } from "../log/log-holds.ts";
import { type Forest } from "../trees/forest.ts";
import { type History } from "../trees/history.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Publisher } from "../log/publisher.ts";
import { withoutEffect } from "../base/txn-error.ts";

/** Log that a checkpoint writes. */
const LOG_BYTES = 1024;
/** Longer row counts must not use the reserve of a full log, because deletes need that. */
const URGENT_COUNTS_BYTES_MAX: number = 8 << 10;
/** Pages from one sync to the next: 8 MiB. A write of the log may wait for as long as the disk takes for them. */
const SYNC_PAGES = 2048;
/** Spare segments of the log: each is an open file, and is searched after a crash. */
const SPARES_MAX = 12;
/** Every log keeps so many, because it prepares segments before it needs them. */
const SPARES_AHEAD = 2;
/** More are kept only as far as so many times their size is free: else pages may need the space. */
const SPARES_FREE_FACTOR = 4;

export interface CheckpointerDependencies {
  readonly environment: Environment;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly mini: MiniTransaction;
  readonly publisher: Publisher;
  readonly forest: Forest;
  /** Who still reads the log. */
  readonly holds: LogHolds;
  readonly history?: History;
  readonly options: {
    readonly path: string;
    readonly memoryBytes: number;
    readonly checkpointLogBytes: number;
    readonly isCheckpointDistanceFixed: boolean;
    readonly segmentBytes: number;
  };
  /** What the page file's header says now; replaced by each checkpoint. */
  header: PageFileHeader;
}

/**
 * Bounds what recovery has to read. Writers go on meanwhile.
 *
 * 1. BEGIN goes to the log, with the batches that are not decided, and the row counts. From here on,
 *    the first change of each page is logged as an image.
 * 2. Every page that was changed before is written and synced, in slices. One that is freed meanwhile
 *    is not written, so the record that frees it is made durable in its place.
 * 3. Both copies of the header say where redo begins: at BEGIN. One may be damaged later.
 * 4. END goes to the log, and the log before BEGIN, or before the first record of the oldest batch
 *    named in it, is dropped.
 * 5. Pages at the file's end that were free at BEGIN, and still are, go back to the file system.
 *
 * A crash in between leaves the previous checkpoint in force: its header, its log, and, for pages
 * torn in step 2, the images since it.
 *
 * Source: Mohan et al., "ARIES" (1992), §5.4, fuzzy checkpoints.
 */
export class Checkpointer {
  readonly #deps: CheckpointerDependencies;
  readonly #mutex = new Mutex();
  readonly #writer = new ByteWriter();
  readonly #distance: CheckpointDistance;
  #beginLsn: number;
  /** `MiniTransaction.imageCount` at `#beginLsn`. */
  #beginImageCount = 0;
  #neededFrom = 0;
  #count = 0;
  /** The next header has it at least. */
  #nextFormat = 0;
  /** The format that the store's writers assume. See `Store.upgrade`. */
  #requiredFormat = 0;
  /** Called when `neededFrom` has moved, before the log is cut: whoever retains it may let go. */
  beforeTruncation: (() => void) | undefined;

  constructor(deps: CheckpointerDependencies) {
    this.#deps = deps;
    this.#distance = new CheckpointDistance(deps.environment, deps.options);
    this.#beginLsn = Math.max(deps.header.checkpointLsn, deps.wal.stats().headPosition);
    deps.mini.counts.mayLog = this.format >= FORMAT_25;
  }

  /** Checkpoints completed since the store was opened. */
  get count(): number {
    return this.#count;
  }

  /** Bytes of log since the latest complete checkpoint began: what recovery would read. */
  get logBytes(): number {
    return this.#deps.wal.endLsn - this.#beginLsn;
  }

  /** How far that is beyond the point at which a checkpoint is due. Negative before that point. */
  get overdueBytes(): number {
    const imageCount = this.#deps.mini.imageCount - this.#beginImageCount;
    return this.logBytes - this.#distance.bytesFor(imageCount);
  }

  /** Whether a checkpoint is due. */
  get isLogLong(): boolean {
    return this.overdueBytes > 0;
  }

  /** Whether a checkpoint now would set segments of the log free: none that a copy or an archive needs. */
  get hasLogToDrop(): boolean {
    const { wal } = this.#deps;
    const to = Math.min(wal.endLsn - 1, wal.heldFrom);
    return to >= wal.segmentEndOf(wal.headPosition);
  }

  /** Recovery reads no log before this position. Known from the first checkpoint after the open on. */
  get neededFrom(): number {
    return this.#neededFrom;
  }

  /** Names the catalog in the headers from the next checkpoint on: the store is complete then. */
  setCatalogRoot(catalogRoot: PageId): void {
    this.#deps.header = { ...this.#deps.header, catalogRoot };
  }

  /** The format of the data, as the headers durably say. */
  get format(): number {
    return this.#deps.header.format ?? FIRST_FORMAT;
  }

  /** Notes a newer format of the data, durably, in both copies of the header. @throws {KvsError} as `run`. */
  async raiseFormat(format: number): Promise<void> {
    this.#nextFormat = Math.max(format, this.#nextFormat);
    if (format > this.format) await this.run();
  }

  /** As `Store.isUpgradePending`. */
  get isUpgradePending(): boolean {
    return this.format < this.#requiredFormat;
  }

  /** As `Store.upgrade`. Every later checkpoint retries a raise that has failed. */
  async upgrade(format: number): Promise<void> {
    this.#requiredFormat = format;
    try {
      await this.raiseFormat(format);
    } catch (error) {
      if (!isKvsError(error) || !error.retryable) throw error;
      const message =
        "could not raise the data format: reads and deletes work, but other writes need free disk space";
      this.#deps.environment.trace.event("warn", "txn.store", message, { code: error.code });
    }
  }

  /**
   * Makes one checkpoint; a second call waits for the first, then makes its own.
   *
   * @throws {KvsError} `TXN_POISONED`; `DISK_FULL`, `WAL_DISK_FULL` (retryable): the one before
   *   stays in force.
   */
  run(isClean = false): Promise<void> {
    return this.#mutex.run(() => this.#run(isClean));
  }

  /**
   * Runs `body` while no checkpoint is under way: the files' header is that of the latest one. If there
   * was none in this life of the store, or `isDue` says so, one is made before.
   */
  runBetween<T>(isDue: () => boolean, body: () => Promise<T>): Promise<T> {
    return this.#mutex.run(async () => {
      if (this.#count === 0 || isDue()) await this.#run(false);
      return body();
    });
  }

  async #run(isClean: boolean): Promise<void> {
    try {
      await this.#make(isClean);
    } catch (error) {
      if (isKvsError(error) && error.retryable) throw withoutEffect(error);
      const isFinal = isKvsError(error, "PAGER_WRITE_FAILED", "WAL_SYNC_FAILED");
      if (isFinal) this.#deps.guard.poison(error); // so that writers are told why
      throw error;
    }
  }

  async #make(isClean: boolean): Promise<void> {
    const { environment, pager, wal, guard, mini, publisher, forest } = this.#deps;
    guard.requireSound();
    const { logBytes } = this;
    const storesCounts = await this.#reserveLog();
    const { beginLsn, beginStart, keepFrom, regionCount } = this.#begin(storesCounts);
    const { imageCount } = mini;
    const { publishedTs } = publisher; // the log that would tell of it goes, and `durableTs` may lag behind it
    const history = this.#deps.history?.toHeader(); // of the same moment, so its base is a commit that survives
    await wal.sync(beginLsn);
    await pager.flushBefore(toPageLsn(beginLsn), { syncPages: SYNC_PAGES });
    await wal.sync(mini.freedLsn);
    await pager.datasync();
    guard.requireSound();
    environment.hooks.probe("txn.checkpoint-flushed");
    const header: PageFileHeader = {
      ...this.#deps.header,
      format: Math.max(this.format, this.#nextFormat),
      checkpointLsn: toPageLsn(beginLsn),
      redoLsn: toPageLsn(beginStart),
      regionCount,
      publishedTimestamp: Math.max(publishedTs, publisher.durableTs),
      nextTreeId: forest.nextTreeId,
      isClean,
      history,
    };
    await pager.writeHeader(header);
    await pager.writeHeader(header); // both copies, for the log that the one before needs goes now
    this.#deps.header = header;
    mini.counts.mayLog = this.format >= FORMAT_25;
    if (history !== undefined) this.#deps.history!.noteDurable(history);
    this.#beginLsn = beginLsn;
    this.#beginImageCount = imageCount;
    this.#neededFrom = keepFrom;
    this.#writer.reset();
    this.#writer.u64(beginLsn);
    wal.append(RECORD_END_CHECKPOINT, this.#writer.view());
    const { holds, options } = this.#deps;
    const isBusy = logBytes > options.checkpointLogBytes && !isClean;
    const spares = isBusy ? await this.#sparesFor(logBytes) : undefined;
    await this.#distance.limit(this.#dataBytes, () => this.#freeBytes());
    if (wal.stats().segmentBytes < options.segmentBytes) await this.#preferSegments();
    this.beforeTruncation?.();
    await wal.truncateBefore(keepFrom, spares);
    this.#count++;
    // Whoever reads an older part of the log may come to pages that were in use then.
    if (!holds.isHeld) await pager.trimTail();
  }

  /**
   * The segments that a busy log fills until its next checkpoint. With fewer spare ones it would remove files only to
   * make them again, and a new one is written twice: first with zeros. `undefined`: as few as usual.
   */
  async #sparesFor(logBytes: number): Promise<number | undefined> {
    const { segmentBytes } = this.#deps.wal.stats();
    const affordable = Math.floor((await this.#freeBytes()) / SPARES_FREE_FACTOR / segmentBytes);
    const wanted = Math.ceil((logBytes + keptLogBytes(segmentBytes)) / segmentBytes) + SPARES_AHEAD;
    const count = Math.min(wanted, affordable, SPARES_MAX);
    return count > SPARES_AHEAD ? count : undefined;
  }

  get #dataBytes(): number {
    const { pager } = this.#deps;
    return (pager.pageCount - pager.space.freePages) * PAGE_BYTES;
  }

  /** Lets the log's segments grow with the data, unless the disk is so full that the log has to reuse those that it has. */
  async #preferSegments(): Promise<void> {
    const { wal } = this.#deps;
    const affordableBytes = (await this.#freeBytes()) / SPARES_FREE_FACTOR;
    wal.preferSegments(Math.min(preferredSegmentBytes(this.#dataBytes), affordableBytes));
  }

  /** 0 if it is not known. */
  async #freeBytes(): Promise<number> {
    const { environment, options } = this.#deps;
    try {
      return (await environment.disk.space(options.path)).freeBytes;
    } catch (error) {
      if (isKvsError(error)) return 0;
      throw error;
    }
  }

  /**
   * Reserves the checkpoint's log space, and returns whether the row counts fit too. A full disk
   * needs the checkpoint more than the counts, which can be rebuilt.
   */
  async #reserveLog(): Promise<boolean> {
    const { wal, mini } = this.#deps;
    mini.counts.prune();
    const countsBytes = mini.counts.storedBytesMax;
    try {
      await wal.ensureSpace(LOG_BYTES + countsBytes, {
        urgent: countsBytes <= URGENT_COUNTS_BYTES_MAX,
      });
      return true;
    } catch (error) {
      if (!isKvsError(error, "WAL_DISK_FULL") || !mini.counts.isKnown) throw error;
    }
    await ensureLastLog(wal, LOG_BYTES);
    return false;
  }

  #begin(storesCounts: boolean): {
    beginLsn: number;
    beginStart: number;
    keepFrom: number;
    regionCount: number;
  } {
    const { wal, mini, pager } = this.#deps;
    const active = mini.active();
    const firstStart = active?.firstStart;
    this.#writer.reset();
    writeBeginCheckpoint(this.#writer, active === undefined ? [] : [active]);
    if (storesCounts) mini.counts.writeAll(this.#writer);
    const beginLsn = wal.append(RECORD_BEGIN_CHECKPOINT, this.#writer.view());
    const beginStart = wal.lastStart;
    mini.checkpointLsn = beginLsn;
    pager.markTail();
    return {
      beginLsn,
      beginStart,
      keepFrom: Math.min(beginStart, firstStart ?? beginStart),
      regionCount: pager.space.regionCount, // of a later one the header may be durable, the log not
    };
  }
}

/** Log that a checkpoint itself writes: with no more than that there is nothing to do. */
const IDLE_LOG_BYTES = 256;
/** Writers are slowed down once a checkpoint is overdue by this many times `logBytes`, */
const SLOW_FROM = 0.5;
/** a little more with each byte, until at this many times */
const SLOWEST_AT = 2;
/** each batch waits this long. */
const DELAY_MS_MAX = 50;
/** The pause after a failed checkpoint. */
const RETRY = { firstMs: 1000, maxMs: 60_000 };

export interface CheckpointScheduleDependencies {
  readonly environment: Environment;
  readonly checkpointer: Checkpointer;
  /** The shortest distance between two checkpoints that the log starts. */
  readonly logBytes: number;
  /** Time after which one begins, if anything was written. */
  readonly intervalMs: number;
}

/**
 * Decides when checkpoints begin by themselves: after so much time, and after so much log. One at a
 * time. After a failure, batches begin none for a while. They must not leave it to the timer, because
 * the log would grow until then, and slow every writer down.
 */
export class CheckpointSchedule {
  readonly #deps: CheckpointScheduleDependencies;
  #timer: Timer | undefined;
  #isRunning = false;
  readonly #backoff = new Backoff(RETRY);
  #retryAtMs = -Infinity;
  #isStopped = false;

  constructor(deps: CheckpointScheduleDependencies) {
    this.#deps = deps;
  }

  /** Begins to count the time, or begins again. */
  start(): void {
    const { environment, checkpointer, intervalMs } = this.#deps;
    this.#timer?.cancel();
    this.#timer = scheduleUpkeep(environment.clock, intervalMs, () => {
      if (checkpointer.logBytes > IDLE_LOG_BYTES) this.#begin();
      if (!this.#isStopped) this.start();
    });
  }

  /** Looks whether the log has become long enough. */
  noteLog(): void {
    const { environment, checkpointer } = this.#deps;
    if (!checkpointer.isLogLong || this.#isRunning || this.#isStopped) return;
    if (environment.clock.monotonicMs() < this.#retryAtMs) return;
    this.#begin();
    this.start(); // or the timer would soon make another one, and all images would be logged again
  }

  /**
   * How long a batch should wait before it begins: 0 while checkpoints keep up with the log. It grows
   * gently, so that writers come down to the disk's pace without ever standing still.
   */
  get delayMs(): number {
    const times = this.#deps.checkpointer.overdueBytes / this.#deps.logBytes;
    if (times <= SLOW_FROM) return 0;
    return DELAY_MS_MAX * Math.min(1, (times - SLOW_FROM) / (SLOWEST_AT - SLOW_FROM));
  }

  /** The log could not get its next segment: a checkpoint sets old ones free, if there are any. */
  noteFullLog(): void {
    if (this.#deps.checkpointer.hasLogToDrop) this.#begin();
  }

  /** The store was recovered: a checkpoint, while it is in use already, makes the next recovery short. */
  noteRecovered(): void {
    this.#begin();
  }

  /** Begins no more checkpoints. One under way goes on. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #begin(): void {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    const { environment, checkpointer } = this.#deps;
    checkpointer
      .run()
      .then(() => {
        this.#backoff.reset();
        this.#retryAtMs = -Infinity;
      })
      .catch((error: unknown) => {
        this.#retryAtMs = environment.clock.monotonicMs() + this.#backoff.next();
        const fields = { error: String(error) };
        environment.trace.event("error", "txn.checkpoint", "a checkpoint failed", fields);
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }
}
