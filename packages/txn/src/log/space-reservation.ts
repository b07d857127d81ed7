import { type Environment, KvsError, isKvsError } from "@kvs/env";
import { PAGE_BYTES, type Pager } from "@kvs/pager";
import { type Wal } from "@kvs/wal";

/** A slice of a batch ends once it has written this much log. */
export const SLICE_LOG_BYTES: number = 1 << 20;
/** The log bytes that are reserved in addition to a batch's own, for page splits. */
const LOG_RESERVE_BYTES: number = 64 << 10;
/** The most log that a row needs besides its own bytes: its leaf's image, and part of a split. */
const ROW_LOG_BYTES: number = PAGE_BYTES + 512;
/** The most log that a slice writes. Its last mini-transaction may exceed `SLICE_LOG_BYTES`. */
const SLICE_BYTES_MAX: number = SLICE_LOG_BYTES + (1 << 20) + 2 * LOG_RESERVE_BYTES;
/** The log bytes that the undo of one row writes. */
const UNDO_ROW_BYTES = 96;
/** Pages kept free beyond a batch's own, for splits up to the root. */
const PAGES_RESERVE = 8;
/** Pages that only deletes may take when the disk is full: room for tombstones. */
const PAGES_URGENT = 8;
/** The bytes that a row takes in a leaf besides its key and value. */
const ROW_OVERHEAD_BYTES = 24;
/** How long a measurement of free space is trusted, although other programs may fill the disk. */
const FREE_SPACE_CACHE_MS = 200;
/** The most pages (16 MiB) to reserve for splits. A batch that needs more gets them as it runs. */
const SPLIT_PAGES_MAX = 4096;

/** The size of a batch, from which its need for disk space is estimated. */
export interface Demand {
  readonly batchBytes: number;
  readonly rows: number;
  /** Whether the batch only deletes, or drops a space, and so may use the reserve for a full disk. */
  readonly isUrgent: boolean;
}

export interface SpaceReservationDependencies {
  readonly environment: Environment;
  /** The store's directory. */
  readonly path: string;
  readonly isReplicated: boolean;
  /** Whether the commit stream logs each batch once more, before its first slice. */
  readonly logsBatches: boolean;
  /** The maximum length of a log segment. */
  readonly segmentBytes: number;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly checkpointer: { readonly isUpgradePending: boolean; run(): Promise<void> };
  /** Called when the log cannot get a new segment. A checkpoint may free old ones. */
  readonly onLogFull: () => void;
  /** Called when the page file cannot grow. */
  readonly onPagesFull: () => void;
}

/**
 * Reserves space in the log and the page file before a batch begins, and in the log before each
 * further slice, so that a full disk rarely stops a batch halfway. It includes the space for undo.
 */
export class SpaceReservation {
  readonly #deps: SpaceReservationDependencies;
  /**
   * True on Btrfs, ZFS and bcachefs, which write to a new place and free the old one later. There
   * even deletes and checkpoints need free space, so writes are refused while some is left. `chattr
   * +C` would avoid that on Btrfs, but also turns off checksums, so the user must decide.
   */
  readonly #overwritingTakesSpace: boolean;
  /** The last measurement of free space covers writes up to this LSN, and until this time. */
  #overwritableTo = 0;
  #overwritableUntilMs = 0;

  constructor(deps: SpaceReservationDependencies) {
    this.#deps = deps;
    this.#overwritingTakesSpace = deps.environment.disk.overwritingTakesSpace?.(deps.path) ?? false;
  }

  /**
   * Returns whether a non-urgent batch has space without waiting. Costs a few comparisons.
   *
   * @param splits The number of its rows that may split a leaf.
   */
  isAvailable(batchBytes: number, rows: number, splits: number = rows): boolean {
    const { pager, wal, isReplicated } = this.#deps;
    if (this.#awaitsUpgrade) return false;
    if (pager.space.freePages < pagesFor(batchBytes, splits) + PAGES_URGENT) return false;
    const logBytes = logBytesFor(batchBytes, rows) + this.#streamRecordBytes(batchBytes);
    const mustAsk = this.#overwritingTakesSpace && !isReplicated;
    if (mustAsk && !this.#isOverwritable(logBytes)) return false;
    const space = wal.ensureSpace(logBytes);
    space?.catch(() => undefined); // `reserve` asks again, and reports the error
    return space === undefined;
  }

  /** Returns the free disk space that a batch needs after `pendingBytes` of other batches. */
  missingBytes({ batchBytes, rows, isUrgent }: Demand, pendingBytes: number): number {
    const { pager, wal } = this.#deps;
    const ownBytes = logBytesFor(batchBytes, rows) + (isUrgent ? LAST_LOG_BYTES : 0);
    const log =
      wal.missingBytes(ownBytes + 2 * pendingBytes, { urgent: isUrgent }) +
      (this.#overwritingTakesSpace ? this.#overwrittenBytes(ownBytes, isUrgent) : 0);
    if (isUrgent) return log; // deletes try to manage with the free pages
    const wanted = pagesFor(batchBytes + pendingBytes, rows) + PAGES_URGENT;
    const pages = wanted - pager.space.freePages;
    // A page file with scattered free pages still grows, and must not take the log's space.
    return log === 0 && pages <= 0 ? 0 : log + pager.growthBytes(Math.max(0, pages));
  }

  /** @throws {KvsError} `DISK_FULL`, `WAL_DISK_FULL` (retryable); final errors of log and pages. */
  async reserve(demand: Demand): Promise<void> {
    const { pager, isReplicated } = this.#deps;
    const { batchBytes, rows, isUrgent } = demand;
    // A replicated batch is committed already, and the leader checked the space before that.
    if (this.#overwritingTakesSpace && !isReplicated) await this.#requireOverwritable(demand);
    await this.reserveSlice(demand, this.#streamRecordBytes(batchBytes));
    const wanted = pagesFor(batchBytes, rows) + (isUrgent ? 0 : PAGES_URGENT);
    const missing = wanted - pager.space.freePages;
    if (missing <= 0) return;
    try {
      await pager.grow(missing);
    } catch (error) {
      if (!isKvsError(error, "DISK_FULL")) throw error;
      this.#deps.onPagesFull();
      if (!isUrgent) throw error; // deletes try to manage with the free pages
    }
  }

  /**
   * Refuses a batch if the remaining disk space is needed for deletes, checkpoints, undo and
   * reopening. The log's growth bounds the overwritten bytes, because a page's first change after a
   * checkpoint logs its image. So one measurement covers a quarter of the remaining space.
   */
  async #requireOverwritable(demand: Demand): Promise<void> {
    const { environment, path, wal, onLogFull } = this.#deps;
    const { batchBytes, rows } = demand;
    const ownBytes = logBytesFor(batchBytes, rows) + this.#streamRecordBytes(batchBytes);
    if (this.#isOverwritable(ownBytes)) return;
    const { segmentBytes } = wal.stats();
    // Halfway through a segment, the log creates the next one without checking for space.
    const ahead = demand.isUrgent ? 0 : wal.missingBytes(segmentBytes, { urgent: true });
    const { freeBytes } = await environment.disk.space(path);
    const leftBytes = freeBytes - this.missingBytes(demand, 0) - ahead;
    if (leftBytes < 0) {
      onLogFull();
      throw noSpaceToOverwriteError(path);
    }
    if (demand.isUrgent) return;
    this.#overwritableTo = wal.endLsn + ownBytes + Math.min(leftBytes, segmentBytes) / 4;
    this.#overwritableUntilMs = environment.clock.monotonicMs() + FREE_SPACE_CACHE_MS;
  }

  /** Whether puts must wait until the header names the new data format. See `Store.upgrade`. */
  get #awaitsUpgrade(): boolean {
    return this.#deps.checkpointer.isUpgradePending && !this.#deps.isReplicated;
  }

  #streamRecordBytes(batchBytes: number): number {
    return this.#deps.logsBatches ? batchBytes : 0;
  }

  #isOverwritable(logBytes: number): boolean {
    const { environment, wal } = this.#deps;
    if (wal.endLsn + logBytes > this.#overwritableTo) return false;
    return environment.clock.monotonicMs() < this.#overwritableUntilMs;
  }

  /** Returns the space that overwriting takes until the file system frees the old blocks. */
  #overwrittenBytes(logBytes: number, isUrgent: boolean): number {
    const { pager, segmentBytes } = this.#deps;
    const dirtyBytes = pager.stats().dirtyFrames * PAGE_BYTES;
    // Btrfs keeps a file extension's zeros until its last page is overwritten, and reports that
    // late.
    const kept = isUrgent ? 0 : 2 * keptLogBytes(segmentBytes) + pager.growthBytes(0);
    return logBytes + dirtyBytes + kept;
  }

  /** Reserves log space for a batch's next slice. @throws {KvsError} The errors of `reserve`. */
  async reserveSlice({ batchBytes, rows, isUrgent }: Demand, furtherBytes = 0): Promise<void> {
    const { wal, checkpointer, onLogFull } = this.#deps;
    try {
      if (!isUrgent && this.#awaitsUpgrade) await checkpointer.run();
      await wal.room();
      const wanted = logBytesFor(batchBytes, rows) + furtherBytes;
      await (isUrgent ? ensureUrgentLog(wal, wanted) : wal.ensureSpace(wanted));
    } catch (error) {
      if (isKvsError(error, "WAL_DISK_FULL")) onLogFull();
      throw error;
    }
  }
}

function noSpaceToOverwriteError(path: string): KvsError {
  const message =
    `the disk with "${path}" is nearly full, and its file system needs free space even to overwrite data: ` +
    "writes are rejected, but reads still work; free some disk space, or delete data that you do not need";
  return new KvsError("DISK_FULL", message, {
    outcome: "none",
    retryable: true,
    details: { path },
  });
}

/** The log reserve for writes that free space on a full disk. Small segments have less. */
const LOG_KEPT_BYTES: number = 4 << 20;
/** The part of that reserve that only checkpoints and undo may use. */
const LAST_LOG_BYTES: number = 64 << 10;

/** The shortest segments outside of tests. */
const SEGMENT_BYTES_USUAL: number = 64 << 10;
/** The smallest reserve. A delete needs half, so many fit before a checkpoint must free log. */
const LOG_KEPT_BYTES_MIN: number = 256 << 10;

/** Returns the reserve for urgent writes of a log with segments of this length. */
export function keptLogBytes(segmentBytes: number): number {
  const kept = Math.min(LOG_KEPT_BYTES, segmentBytes);
  return segmentBytes < SEGMENT_BYTES_USUAL ? kept : Math.max(kept, LOG_KEPT_BYTES_MIN);
}

/** Segments up to this length are not worth shortening. */
const FIXED_SEGMENT_BYTES_MAX: number = 1 << 20;
/** A segment is at most this fraction of the data's size, unless the log is busy. */
const SEGMENT_SHARE = 1 / 4;

/**
 * Internal to KVS.
 * Returns the initial segment size of a log whose segments may grow to `segmentBytes`.
 */
export function smallestSegmentBytes(segmentBytes: number): number {
  return segmentBytes > FIXED_SEGMENT_BYTES_MAX ? SEGMENT_BYTES_USUAL : segmentBytes;
}

/**
 * Internal to KVS.
 * Returns the segment size to pass to `Wal.preferSegments` for a store with this much data. With
 * larger segments, the store also keeps more disk space in reserve for when the disk is full.
 */
export function preferredSegmentBytes(dataBytes: number): number {
  return dataBytes * SEGMENT_SHARE;
}

/**
 * Reserves log space for a checkpoint or undo, which may use the whole reserve.
 *
 * @throws {KvsError} `WAL_DISK_FULL` (retryable); `WAL_SYNC_FAILED`.
 */
export function ensureLastLog(wal: Wal, bytes: number): Promise<void> | undefined {
  return wal.ensureSpace(bytes, { urgent: true });
}

/** Like `ensureLastLog`, for deletes and the vacuum, which must leave `LAST_LOG_BYTES`. */
export function ensureUrgentLog(wal: Wal, bytes: number): Promise<void> | undefined {
  return wal.ensureSpace(bytes + LAST_LOG_BYTES, { urgent: true });
}

function logBytesFor(batchBytes: number, rows: number): number {
  const whole = 2 * batchBytes + rows * ROW_LOG_BYTES + LOG_RESERVE_BYTES;
  return Math.min(whole, SLICE_BYTES_MAX) + rows * UNDO_ROW_BYTES;
}

/**
 * Estimates the pages that a batch needs. Its rows fill pages that may be half empty after splits.
 * Each row may also split a full leaf, and every eighth such split may split the parent.
 */
function pagesFor(batchBytes: number, rows: number): number {
  const filled = (2 * (batchBytes + rows * ROW_OVERHEAD_BYTES)) / PAGE_BYTES;
  return Math.ceil(filled + Math.min((rows * 9) / 8, SPLIT_PAGES_MAX)) + PAGES_RESERVE;
}
