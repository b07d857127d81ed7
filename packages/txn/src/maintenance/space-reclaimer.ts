/**
 * Gives disk space back by itself. It looks at the store every two seconds, and has the compactor do three things:
 *
 *   what                       when
 *   vacuum all leaves          `Vacuum` has lost track of many deletes, and they have ended
 *   shorten the page file      a third of it is free, and no more is being freed
 *   shorten the log            its files take more than half as much as the data or 128 MiB, and little is written
 *
 * It also sweeps all leaves for what has left the window of history, and to count what is in it: see history.ts and
 * history-limit.ts.
 *
 * Each must have been worthwhile for a while (`ShrinkDelay`). A steady workload meets none of these conditions, so it pays
 * only for the looks, each of which compares a few counters.
 */
import {
  Backoff,
  type Clock,
  type Environment,
  type Timer,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { PAGE_BYTES, type Pager } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type LogHolds } from "../log/log-holds.ts";
import { type History } from "../trees/history.ts";
import { type HistoryLimit } from "./history-limit.ts";
import { type Compactor } from "./compactor.ts";
import { type DropReclaimer } from "./drop-reclaimer.ts";
import { type Vacuum } from "./vacuum.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Timestamp } from "../base/timestamp.ts";

/**
 * Internal to KVS.
 * The interval between checks for disk space that can be reclaimed, in milliseconds.
 */
export const RECLAIM_LOOK_MS = 2000;
/** A full vacuum visits at most so many pages for each delete that `Vacuum` has forgotten, */
const PAGES_PER_DELETE = 64;
/** and is not begun for fewer deletes than this. */
const DELETES_MIN = 1024;
/** The page file is shortened if this share of it is free, */
const FREE_SHARE = 1 / 3;
/** and at least 2 MiB. */
const FREE_PAGES_MIN = 512;
/** Pages count as being freed while those in use fall by this share from one look to the next. */
const FALLING_SHARE = 1 / 50;
/** A log's files are left alone up to this length, */
const LOG_BYTES_MIN: number = 4 << 20;
/** and up to this share of the data, */
const LOG_SHARE = 1 / 2;
/** but not beyond the two longest segments, which is the most that a shortened log keeps. */
const LOG_BYTES_MAX: number = 128 << 20;
/** A log is quiet if it would take so many looks, some eight minutes, to fill its files, */
const QUIET_LOOKS = 256;
/** or if it gets less than this between two looks. */
const QUIET_BYTES: number = 64 << 10;

export interface SpaceReclaimerDependencies {
  readonly environment: Environment;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly vacuum: Vacuum;
  readonly compactor: Compactor;
  readonly drops: DropReclaimer;
  readonly history: History;
  readonly historyLimit: HistoryLimit;
  readonly checkpointer: Checkpointer;
  readonly holds: LogHolds;
  readonly horizon: () => Timestamp;
}

export class SpaceReclaimer {
  readonly #deps: SpaceReclaimerDependencies;
  readonly #vacuumDelay: ShrinkDelay;
  readonly #pagesDelay: ShrinkDelay;
  readonly #log: IdleLog;
  /** As of the look before. */
  #forgottenDeletes = 0;
  #usedPages = 0;
  /** Forgotten deletes that a full vacuum has dealt with. */
  #vacuumedDeletes = 0;
  /** Free pages that the latest compaction could not give back. */
  #stuckPages = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: SpaceReclaimerDependencies) {
    const { clock } = deps.environment;
    this.#deps = deps;
    this.#vacuumDelay = new ShrinkDelay(clock);
    this.#pagesDelay = new ShrinkDelay(clock);
    this.#log = new IdleLog(clock);
  }

  start(): void {
    if (this.#isStopped) return;
    const { clock } = this.#deps.environment;
    this.#timer = scheduleUpkeep(clock, RECLAIM_LOOK_MS, () => void this.#look());
  }

  /** Begins nothing more. What is under way ends with the compactor. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #look(): Promise<void> {
    const { environment, guard } = this.#deps;
    if (guard.isPoisoned) return;
    try {
      const { history } = this.#deps;
      if (history.isOn || history.hasSweeps) await this.#sweepHistory();
      await this.#reclaim();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const fields = { error: String(error) };
      environment.trace.event("warn", "txn.compactor", "could not reclaim disk space", fields);
    }
    this.start();
  }

  async #sweepHistory(): Promise<void> {
    const { history, historyLimit, vacuum, compactor, checkpointer, holds, horizon } = this.#deps;
    const { drops } = this.#deps;
    // A delete is a short mutation, whatever it frees.
    const writtenBytes = vacuum.notedBytes + vacuum.forgottenDeletes * PAGE_BYTES;
    const dataBytes = compactor.usedPages * PAGE_BYTES;
    history.planSweep(writtenBytes, dataBytes);
    const hasGarbage = history.hasSweeps || vacuum.hasNotes || drops.hasWork;
    if (hasGarbage && history.isFloorLate) await checkpointer.run();
    // A drop may add much history, but leaves nothing to a sweep.
    const addedBytes = writtenBytes + (await drops.estimateDroppedRows()) * PAGE_BYTES;
    const isCountDue = history.isOn && (await historyLimit.isCountDue(addedBytes, dataBytes));
    if (!holds.isHeld) history.useDurableBase();
    const sweptTs = horizon();
    if (!isCountDue && !history.isSweepDue(sweptTs)) return;
    const isWhole = await (history.isOn
      ? historyLimit.count(addedBytes, (listener) => compactor.vacuumSlowly(listener))
      : compactor.vacuumSlowly());
    if (isWhole) history.noteSwept(sweptTs);
  }

  async #reclaim(): Promise<void> {
    const { pager, wal, compactor, drops } = this.#deps;
    const needsVacuum = this.#vacuumDelay.isOver(this.#hasDeadRows());
    const isFalling =
      drops.isFreeing || compactor.usedPages < this.#usedPages * (1 - FALLING_SHARE);
    const needsMoves = this.#pagesDelay.isOver(this.#hasFreePages() && !isFalling);
    const needsShorterLog = this.#log.isDue({
      endLsn: wal.endLsn,
      fileBytes: wal.stats().fileBytes,
      dataBytes: compactor.usedPages * PAGE_BYTES,
    });
    this.#usedPages = compactor.usedPages;
    if (needsVacuum) {
      this.#vacuumedDeletes = this.#forgottenDeletes;
      await compactor.vacuumSlowly();
    }
    const shortensPages = needsMoves || (needsVacuum && this.#hasFreePages());
    if (shortensPages) {
      const usedBefore = compactor.usedPages;
      await compactor.shortenPagesSlowly();
      // Deletes may have gone on behind the compaction. What they have freed is worth another one.
      const freedMeanwhile = Math.max(0, usedBefore - compactor.usedPages);
      this.#stuckPages = Math.max(0, pager.space.freePages - freedMeanwhile);
    }
    if (!needsShorterLog) return;
    await compactor.shortenLogSlowly();
    this.#log.noteShortened(wal.stats().fileBytes);
  }

  #hasDeadRows(): boolean {
    const { vacuum, compactor, horizon } = this.#deps;
    const { forgottenDeletes, forgottenTs } = vacuum;
    const hasEnded = forgottenDeletes === this.#forgottenDeletes;
    this.#forgottenDeletes = forgottenDeletes;
    const wanted = Math.max(DELETES_MIN, compactor.usedPages / PAGES_PER_DELETE);
    return (
      hasEnded && forgottenDeletes - this.#vacuumedDeletes >= wanted && forgottenTs <= horizon()
    );
  }

  #hasFreePages(): boolean {
    const { space, pageCount } = this.#deps.pager;
    this.#stuckPages = Math.min(this.#stuckPages, space.freePages);
    const gain = space.freePages - this.#stuckPages;
    return gain >= Math.max(FREE_PAGES_MIN, (pageCount - this.#stuckPages) * FREE_SHARE);
  }
}

/** The size and end position of a log, as measured by the periodic check for unused disk space. */
export interface LogUse {
  readonly endLsn: number;
  /** The total size of the log's files, in bytes. */
  readonly fileBytes: number;
  /** The total size of the store's pages that are in use, in bytes. */
  readonly dataBytes: number;
}

/** Whether the files of a log at rest take more space than suits the data. */
export function isLogTooLong(fileBytes: number, dataBytes: number): boolean {
  return fileBytes > Math.max(LOG_BYTES_MIN, Math.min(dataBytes * LOG_SHARE, LOG_BYTES_MAX));
}

/**
 * Internal to KVS.
 * Decides when to shrink a log: it must be large enough, and must have been idle for long enough.
 */
export class IdleLog {
  readonly #delay: ShrinkDelay;
  #endLsn = 0;
  /** What the latest shortening left, and the data that it was fitted to. */
  #left = { fileBytes: 0, dataBytes: 0 };
  #dataBytes = 0;

  constructor(clock: Clock) {
    this.#delay = new ShrinkDelay(clock);
  }

  /** Returns whether the log should be shrunk now. Call it once per periodic check. */
  isDue({ endLsn, fileBytes, dataBytes }: LogUse): boolean {
    const isQuiet = endLsn - this.#endLsn < Math.max(QUIET_BYTES, fileBytes / QUIET_LOOKS);
    this.#endLsn = endLsn;
    this.#dataBytes = dataBytes;
    const isLong = isLogTooLong(fileBytes, dataBytes);
    // Segments of a fixed length, or a follower that lags, may keep a log long. Trying again would gain nothing.
    const hasChanged = fileBytes > 2 * this.#left.fileBytes || 2 * dataBytes < this.#left.dataBytes;
    return this.#delay.isOver(isQuiet && isLong && hasChanged);
  }

  noteShortened(fileBytes: number): void {
    this.#left = { fileBytes, dataBytes: this.#dataBytes };
  }
}

/** The first delay is three looks. */
const DELAY = { firstMs: 4000, maxMs: 10 * 60_000 };
/** Without a shrink for so long, the delay is the first one again. */
const MEMORY_MS: number = 60 * 60_000;

/**
 * How long a file must have been worth shrinking before it is shrunk. The delay doubles each time, so a workload that
 * fills and empties its store in cycles soon keeps its space, and does not pay for growing again.
 */
class ShrinkDelay {
  readonly #clock: Clock;
  readonly #backoff = new Backoff(DELAY);
  #worthwhileMs: number | undefined;
  #shrunkMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it once for each look. If it returns true, the caller shrinks. */
  isOver(isWorthwhile: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#shrunkMs > MEMORY_MS) this.#backoff.reset();
    this.#worthwhileMs = isWorthwhile ? (this.#worthwhileMs ?? nowMs) : undefined;
    if (this.#worthwhileMs === undefined || nowMs - this.#worthwhileMs < this.#backoff.delayMs)
      return false;
    this.#worthwhileMs = undefined;
    this.#shrunkMs = nowMs;
    this.#backoff.next();
    return true;
  }
}
