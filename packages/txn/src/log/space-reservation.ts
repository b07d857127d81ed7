import { type Environment, KvsError, isKvsError } from "@kvs/env";
import { PAGE_BYTES, type Pager } from "@kvs/pager";
import { type Wal } from "@kvs/wal";

/** A slice of a batch ends once it has written this much log. */
export const SLICE_LOG_BYTES: number = 1 << 20;
/** Log bytes asked for in advance beyond a batch's own: splits along its way. */
const LOG_RESERVE_BYTES: number = 64 << 10;
/** Log that a row takes at most beyond its own bytes: the image of its leaf, part of a split. */
const ROW_LOG_BYTES: number = PAGE_BYTES + 512;
/** Log that a slice takes at most: it ends with the mini-transaction that passes its bound. */
const SLICE_BYTES_MAX: number = SLICE_LOG_BYTES + (1 << 20) + 2 * LOG_RESERVE_BYTES;
/** Log that taking back a row writes. */
const UNDO_ROW_BYTES = 96;
/** Pages kept free beyond a batch's own, for splits up to the root. */
const PAGES_RESERVE = 8;
/** Pages that only deletes may take when the disk is full: room for tombstones. */
const PAGES_URGENT = 8;
/** What a leaf holds of a row beyond its key and value. */
const ROW_OVERHEAD_BYTES = 24;
/** For so long nobody else is taken to fill the disk. */
const FREE_SPACE_CACHE_MS = 200;
/** Splits of full leaves provided for: 16 MiB. A batch that needs more pages asks for them half way. */
const SPLIT_PAGES_MAX = 4096;

/** What a batch is about to take. */
export interface Demand {
  readonly batchBytes: number;
  readonly rows: number;
  /** Whether it makes room: then it may take what is kept for that. */
  readonly isUrgent: boolean;
}

export interface SpaceReservationDependencies {
  readonly environment: Environment;
  /** The store's directory. */
  readonly path: string;
  readonly isReplicated: boolean;
  /** Whether the commit stream logs each batch once more, before its first slice. */
  readonly logsBatches: boolean;
  /** The length that segments of the log grow to. */
  readonly segmentBytes: number;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly checkpointer: { readonly isUpgradePending: boolean; run(): Promise<void> };
  /** Told when the log could not get its next segment: a checkpoint may set old ones free. */
  readonly onLogFull: () => void;
  /** Told when the page file could not grow. */
  readonly onPagesFull: () => void;
}

/**
 * Asks for space, in the log and in the page file, before a batch begins and before each of its
 * slices, so that a full disk stops few of them half way. What undo needs is asked for with it.
 */
export class SpaceReservation {
  readonly #deps: SpaceReservationDependencies;
  /**
   * True on Btrfs, ZFS and bcachefs, which write to a new place and free the old one later. There even deletes and checkpoints
   * need free space, so writes are refused while some is left. `chattr +C` would avoid that on Btrfs, but it also turns off
   * the file system's checksums, which is for the user to decide.
   */
  readonly #overwritingTakesSpace: boolean;
  /** Up to this position of the log, and until then, the disk was seen to have space for overwriting. */
  #overwritableTo = 0;
  #overwritableUntilMs = 0;

  constructor(deps: SpaceReservationDependencies) {
    this.#deps = deps;
    this.#overwritingTakesSpace = deps.environment.disk.overwritingTakesSpace?.(deps.path) ?? false;
  }

  /**
   * Whether a batch that is not urgent finds space without waiting. Cost: a few comparisons.
   *
   * @param splits How many of its rows may split a leaf.
   */
  isAvailable(batchBytes: number, rows: number, splits: number = rows): boolean {
    const { pager, wal, isReplicated } = this.#deps;
    if (this.#awaitsUpgrade) return false;
    if (pager.space.freePages < pagesFor(batchBytes, splits) + PAGES_URGENT) return false;
    const logBytes = logBytesFor(batchBytes, rows) + this.#streamRecordBytes(batchBytes);
    const mustAsk = this.#overwritingTakesSpace && !isReplicated;
    if (mustAsk && !this.#isOverwritable(logBytes)) return false;
    const space = wal.ensureSpace(logBytes);
    space?.catch(() => undefined); // whoever waits asks again, and is told
    return space === undefined;
  }

  /** What the file system must have free for this batch, behind others of `pendingBytes` in all; 0 if nothing. */
  missingBytes({ batchBytes, rows, isUrgent }: Demand, pendingBytes: number): number {
    const { pager, wal } = this.#deps;
    const ownBytes = logBytesFor(batchBytes, rows) + (isUrgent ? LAST_LOG_BYTES : 0);
    const log =
      wal.missingBytes(ownBytes + 2 * pendingBytes, { urgent: isUrgent }) +
      (this.#overwritingTakesSpace ? this.#overwrittenBytes(ownBytes, isUrgent) : 0);
    if (isUrgent) return log; // it tries with the pages that there are
    const wanted = pagesFor(batchBytes + pendingBytes, rows) + PAGES_URGENT;
    const pages = wanted - pager.space.freePages;
    // A file whose free pages lie scattered grows all the same, and must not take the log's space.
    return log === 0 && pages <= 0 ? 0 : log + pager.growthBytes(Math.max(0, pages));
  }

  /** @throws {KvsError} `DISK_FULL`, `WAL_DISK_FULL` (retryable); final errors of log and pages. */
  async reserve(demand: Demand): Promise<void> {
    const { pager, isReplicated } = this.#deps;
    const { batchBytes, rows, isUrgent } = demand;
    // What comes to a replicated store is decided: whoever decided it has asked.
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
      if (!isUrgent) throw error; // otherwise it tries with what there is
    }
  }

  /**
   * Refuses a batch while what is left on the disk is kept for deletes, checkpoints, undo and opening again.
   *
   * What the batch and its pages make of the log bounds what they overwrite, for the first change of a page
   * since a checkpoint puts its image there. So the file system is asked once for a quarter of what is left.
   */
  async #requireOverwritable(demand: Demand): Promise<void> {
    const { environment, path, wal, onLogFull } = this.#deps;
    const { batchBytes, rows } = demand;
    const ownBytes = logBytesFor(batchBytes, rows) + this.#streamRecordBytes(batchBytes);
    if (this.#isOverwritable(ownBytes)) return;
    const { segmentBytes } = wal.stats();
    // Half way through a segment the log makes the next one, and asks nobody.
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

  /** Whether a put could store what the release that the header still admits would misread. See `Store.upgrade`. */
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

  /** What overwriting takes for a moment, until the system gives the old places back. */
  #overwrittenBytes(logBytes: number, isUrgent: boolean): number {
    const { pager, segmentBytes } = this.#deps;
    const dirtyBytes = pager.stats().dirtyFrames * PAGE_BYTES;
    // Btrfs keeps the zeros of a growth until its last page is overwritten, and reports that late.
    const kept = isUrgent ? 0 : 2 * keptLogBytes(segmentBytes) + pager.growthBytes(0);
    return logBytes + dirtyBytes + kept;
  }

  /** Space in the log for the next slice of a batch. @throws {KvsError} as `reserve`. */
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

/** Log kept when the disk is full, for what brings space back; less where segments are small. */
const LOG_KEPT_BYTES: number = 4 << 20;
/** What deletes and the vacuum leave of it, for checkpoints and undo. */
const LAST_LOG_BYTES: number = 64 << 10;

/** The shortest segments outside of tests. */
const SEGMENT_BYTES_USUAL: number = 64 << 10;
/** A delete asks for half of it: enough for many, until a checkpoint brings log back. */
const LOG_KEPT_BYTES_MIN: number = 256 << 10;

/** What a log with segments of this length keeps for urgent writes. */
export function keptLogBytes(segmentBytes: number): number {
  const kept = Math.min(LOG_KEPT_BYTES, segmentBytes);
  return segmentBytes < SEGMENT_BYTES_USUAL ? kept : Math.max(kept, LOG_KEPT_BYTES_MIN);
}

/** Segments up to this length are not worth shortening. */
const FIXED_SEGMENT_BYTES_MAX: number = 1 << 20;
/** A segment is as long as this share of the data at most, unless the log is busy. */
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
 * Space in the log for what must be written for space to come back: checkpoints and undo.
 *
 * @throws {KvsError} `WAL_DISK_FULL` (retryable); `WAL_SYNC_FAILED`.
 */
export function ensureLastLog(wal: Wal, bytes: number): Promise<void> | undefined {
  return wal.ensureSpace(bytes, { urgent: true });
}

/** The same for what makes room inside the store: deletes and the vacuum. */
export function ensureUrgentLog(wal: Wal, bytes: number): Promise<void> | undefined {
  return wal.ensureSpace(bytes + LAST_LOG_BYTES, { urgent: true });
}

function logBytesFor(batchBytes: number, rows: number): number {
  const whole = 2 * batchBytes + rows * ROW_LOG_BYTES + LOG_RESERVE_BYTES;
  return Math.min(whole, SLICE_BYTES_MAX) + rows * UNDO_ROW_BYTES;
}

/**
 * What a batch fills, in pages that may be half empty after splits; and each row may split a full
 * leaf first, eight of them the page above.
 */
function pagesFor(batchBytes: number, rows: number): number {
  const filled = (2 * (batchBytes + rows * ROW_OVERHEAD_BYTES)) / PAGE_BYTES;
  return Math.ceil(filled + Math.min((rows * 9) / 8, SPLIT_PAGES_MAX)) + PAGES_RESERVE;
}
