import {
  Descent,
  NEWEST_VERSION,
  PAGE_MOVE_FRAMES,
  PageMove,
  Probe,
  type ReplacedRowListener,
  ReplacedRows,
  TailMove,
  TreeFill,
  UpcomingPages,
  ValueMove,
  type ValuePages,
} from "@kvs/btree/internal";
import { FORMAT_24 } from "@kvs/codec/internal";
import { type Environment, Mutex, scheduleUpkeep, yieldTurn } from "@kvs/env/internal";
import {
  NO_PAGE,
  PAGE_BYTES,
  type PageForecast,
  type PageId,
  type Pager,
} from "@kvs/pager/internal";
import { type Wal } from "@kvs/wal";
import { type MiniTransaction, attemptMini, repeatUntilDone } from "../log/mini-transaction.ts";
import { type BatchQueue } from "../apply/batch-queue.ts";
import { ensureUrgentLog } from "../log/space-reservation.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { padLongSegment } from "../log/log-padding.ts";
import { type Forest, type TreeHandle, rootLevelOf } from "../trees/forest.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { MAIN_TREE } from "../base/batch-format.ts";
import { type DropReclaimer } from "./drop-reclaimer.ts";
import { LOG_BYTES_PER_TURN, makeLogForTurn } from "./turn-log.ts";

/** Leaves looked at in one turn. Each may log two images of itself, its parent and a bitmap page. */
const LEAVES_PER_TURN: number = LOG_BYTES_PER_TURN / (24 << 10);
/** The vacuum of a leaf is interrupted once it has written this much log. Its last step may double that. */
const PRUNE_LOG_BYTES: number = LOG_BYTES_PER_TURN / LEAVES_PER_TURN / 2;

/** Whether a page is finished, or has to be visited again. */
type Visit = "done" | "again";
/** Fewer frames than this are left to the batches. */
const FRAMES_MIN: number = 8 * PAGE_MOVE_FRAMES;
/** Long values move below the pages in use and this share more, so that few of them have to be cut into pieces. */
const VALUE_SLACK_SHARE = 1 / 16;
/** A slow job moves no pages in a file of which this share is in use. */
const DENSE_SHARE = 3 / 4;
/** Slow work pauses after so long, for as long as it has worked. */
const SLOW_WORK_MS = 5;

export interface CompactorDependencies {
  readonly environment: Environment;
  readonly forest: Forest;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly queue: BatchQueue;
  readonly checkpointer: Checkpointer;
  readonly drops: DropReclaimer;
  readonly horizon: () => Timestamp;
}

/** The result of `Store.compact`. */
export interface CompactionReport {
  /** The number of pages in use before the compaction. */
  readonly pagesBefore: number;
  readonly pagesAfter: number;
  /** The number of pages that were moved towards the start of the file. */
  readonly pagesMoved: number;
  /** The number of bytes by which the page file shrank. */
  readonly bytesReturned: number;
}

/**
 * Makes a store small: removes what no reader can need, fills leaves that are half empty, moves pages
 * from the end of the file into holes, and gives the end back to the file system. All of it in small
 * steps among the batches: nobody waits for more than one turn. From format 24 on it also fills shared
 * pages, and converts the long values that were written before that format.
 *
 * One job runs at a time. The slow ones are `SpaceReclaimer`'s: they take half of the time at most, keep no process alive,
 * and end early when `run` is called.
 */
export class Compactor {
  readonly #deps: CompactorDependencies;
  readonly #jobs = new Mutex();
  #isStopped = false;
  /** Whether the job under way is a slow one, and when it last paused. */
  #isSlow = false;
  #pausedMs = 0;
  #endPause: (() => void) | undefined;
  #running: Promise<CompactionReport> | undefined;
  /** The data format at the time when that compaction was requested. */
  #runningFormat = 0;

  constructor(deps: CompactorDependencies) {
    this.#deps = deps;
  }

  /** Pages of the file that are in use. */
  get usedPages(): number {
    const { pager } = this.#deps;
    return pager.pageCount - pager.space.freePages;
  }

  /**
   * Compacts the whole store. A second call while one is under way is the same, unless the format has been raised since:
   * then it gets a compaction of its own, which converts what the first one has passed.
   */
  run(): Promise<CompactionReport> {
    const { format } = this.#deps.checkpointer;
    if (this.#running === undefined || format > this.#runningFormat) {
      const running: Promise<CompactionReport> = this.#jobs
        .run(() => this.#run())
        .finally(() => {
          if (this.#running === running) this.#running = undefined;
        });
      this.#running = running;
      this.#runningFormat = format;
    }
    this.#endPause?.();
    return this.#running;
  }

  /**
   * Removes what no reader can need from all leaves. Returns false if it ended early.
   *
   * @param onReplaced Hears of the old versions of each leaf before that, also of those that then go.
   */
  async vacuumSlowly(onReplaced?: ReplacedRowListener): Promise<boolean> {
    let isWhole = false;
    await this.#runSlowly(async () => {
      const { forest } = this.#deps;
      for (const tree of forest.all()) {
        const hasDrops = tree.state.treeId === MAIN_TREE && forest.dropped.count > 0;
        const droppedAt = hasDrops ? forest.dropped.timestampOf.bind(forest.dropped) : undefined;
        await this.#prune(tree, onReplaced && new ReplacedRows(onReplaced, droppedAt));
      }
      isWhole = !this.#mustEnd;
    });
    return isWhole;
  }

  /** Gives the free pages back to the file system. */
  shortenPagesSlowly(): Promise<void> {
    const { pager, checkpointer } = this.#deps;
    return this.#runSlowly(async () => {
      // Otherwise most free pages lie at the end, and the checkpoint alone gives them back.
      if (this.usedPages < pager.space.usedEnd * DENSE_SHARE) await this.#rearrange();
      if (!this.#mustEnd) await checkpointer.run();
    });
  }

  /** Makes the log as short as suits the data. */
  shortenLogSlowly(): Promise<void> {
    return this.#runSlowly(() => this.#shortenLog());
  }

  /** Begins no more steps, and waits for the one under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#endPause?.();
    await this.#jobs.run(() => Promise.resolve());
  }

  /** The first checkpoint drops the log of the compaction; what it leaves to be reused goes, too. */
  async shortenFiles(): Promise<void> {
    const { checkpointer, queue, wal } = this.#deps;
    await checkpointer.run();
    await queue.exclusive(() => wal.dropSpares()); // no batch counts on room that it has asked for
  }

  get #mustEnd(): boolean {
    return this.#isStopped || (this.#isSlow && this.#running !== undefined);
  }

  #runSlowly(job: () => Promise<void>): Promise<void> {
    return this.#jobs.run(async () => {
      this.#isSlow = true;
      this.#pausedMs = this.#deps.environment.clock.monotonicMs();
      try {
        if (!this.#mustEnd) await job();
      } finally {
        this.#isSlow = false;
      }
    });
  }

  async #run(): Promise<CompactionReport> {
    const { pager } = this.#deps;
    const pageCount = pager.pageCount;
    const pagesBefore = this.usedPages;
    await this.#deps.drops.run();
    const pagesMoved = await this.#rearrange();
    if (!this.#mustEnd) await this.#shortenLog();
    const bytesReturned = Math.max(0, pageCount - pager.pageCount) * PAGE_BYTES;
    return { pagesBefore, pagesAfter: this.usedPages, pagesMoved, bytesReturned };
  }

  /** Brings all that is in use to the start of the file. Returns how many pages moved. */
  async #rearrange(): Promise<number> {
    const { forest, pager, checkpointer } = this.#deps;
    const mayMove = pager.frameCount >= FRAMES_MIN;
    const sharesPages = checkpointer.format >= FORMAT_24;
    for (const tree of forest.all()) {
      await this.#prune(tree);
      // Converted values may split their leaves, so those are filled afterwards.
      if (mayMove && sharesPages) await this.#moveTails(tree, (move) => move.pack());
      await this.#fill(tree);
    }
    if (!mayMove) return 0;
    let moved = 0;
    // Values go first: they need the long gaps, while the page of a tree fits into any.
    for (const tree of forest.all()) moved += await this.#moveValues(tree);
    for (const tree of forest.all()) {
      if (sharesPages) await this.#moveTails(tree, (move) => move.moveBelow(this.usedPages));
      moved += await this.#moveDown(tree);
    }
    return moved;
  }

  /**
   * Shortens both files. A log whose segments are longer than suits the data is padded to the end of its segment, and a
   * second checkpoint drops that one. The first has freed the space that the short segments need on a full disk.
   */
  async #shortenLog(): Promise<void> {
    const { environment, wal } = this.#deps;
    await this.shortenFiles();
    const dataBytes = this.usedPages * PAGE_BYTES;
    const isPadded = await padLongSegment(environment, wal, dataBytes, () => this.#mustEnd);
    if (isPadded && !this.#mustEnd) await this.shortenFiles();
  }

  /** Removes from every leaf what nobody can need: else full leaves would be full of that. */
  #prune(tree: TreeHandle, replaced?: ReplacedRows): Promise<void> {
    const { wal, horizon } = this.#deps;
    const prune = async (probe: Probe): Promise<Visit> => {
      // Each row may have a piece in another shared page, which is logged as an image. So a leaf may need more log than a
      // turn has, and on a full disk only the checkpoint between two turns makes more.
      const endLsn = wal.endLsn + PRUNE_LOG_BYTES;
      tree.writer.begin(probe);
      while (!(await attemptMini(this.#deps, () => tree.writer.vacuum(horizon()))))
        if (wal.endLsn >= endLsn) return "again";
      return "done";
    };
    return this.#eachPage(tree, 0, prune, replaced);
  }

  /** Fills every leaf from the next. */
  async #fill(tree: TreeHandle): Promise<void> {
    const fill = new TreeFill(tree.state, this.#deps.pager, this.#deps.mini);
    fill.begin(new Probe().set(NO_KEY, 0, NEWEST_VERSION));
    await this.#inTurns(this.#forecastFrom(tree, fill.place), async () => {
      let isLast = false;
      await this.#repeat(() => {
        isLast = fill.step();
        return true;
      });
      return isLast;
    });
  }

  /** Moves long values away from the end of the file. Returns how many pages moved. */
  async #moveValues(tree: TreeHandle): Promise<number> {
    const { pager, mini } = this.#deps;
    const move = new ValueMove(tree.state, pager, mini);
    await this.#inTurns(this.#forecastFrom(tree, move.place), async () => {
      const end = Math.ceil(this.usedPages * (1 + VALUE_SLACK_SHARE));
      return end >= pager.pageCount || attemptMini(this.#deps, () => move.step(end));
    });
    return move.pageCount;
  }

  /** Walks over the long values of a tree. `step` returns whether the tree is done. */
  #moveTails(tree: TreeHandle, step: (move: TailMove) => boolean): Promise<void> {
    const move = new TailMove(tree.state, this.#deps.pager, this.#deps.mini);
    const forecast = this.#forecastFrom(tree, move.place, "tails");
    return this.#inTurns(forecast, () => attemptMini(this.#deps, () => step(move)));
  }

  /** Moves pages that lie behind as many places as pages are in use. The upper levels go first. */
  async #moveDown(tree: TreeHandle): Promise<number> {
    const { pager, mini } = this.#deps;
    const move = new PageMove(tree.state, pager, mini);
    let moved = 0;
    for (let level = (await rootLevelOf(tree.state, pager)) - 1; level >= 0; level--) {
      await this.#eachPage(tree, level, async (probe, page) => {
        if (page >= this.usedPages && (await this.#move(move, probe, level))) moved++;
        return "done";
      });
    }
    return moved;
  }

  /** Visits the pages of a level from left to right, each with a position that belongs there. */
  async #eachPage(
    tree: TreeHandle,
    level: number,
    visit: (probe: Probe, page: PageId) => Promise<Visit>,
    replaced?: ReplacedRows,
  ): Promise<void> {
    const { pager } = this.#deps;
    const descent = new Descent(tree.state, pager);
    const probe = new Probe().set(NO_KEY, 0, NEWEST_VERSION);
    let previous: Visit = "done";
    await this.#inTurns(level === 0 ? this.#forecastFrom(tree, probe) : undefined, async () => {
      if (level > 0 && (await rootLevelOf(tree.state, pager)) <= level) return true; // it has become lower
      descent.probe.copyFrom(probe);
      descent.restart();
      const page = await pager.attempt(() => {
        descent.reachWithFences(level);
        if (previous === "done") replaced?.visit(descent.view, descent.probe);
        return descent.pageAt(level);
      });
      previous = await visit(probe, page);
      if (previous === "again") return false;
      const { high } = descent;
      if (high.isFinite) probe.set(high.bytes, high.length, high.version);
      return !high.isFinite;
    });
  }

  async #move(move: PageMove, probe: Probe, level: number): Promise<boolean> {
    let hasMoved = false;
    move.begin(probe, level);
    await this.#repeat(() => {
      hasMoved = move.run() !== NO_PAGE;
      return true;
    });
    this.#deps.mini.startAttempt(); // a place that was too high is given back
    return hasMoved;
  }

  /** Lists the leaves from `place` on, wherever a walk has moved that probe by then. */
  #forecastFrom(tree: TreeHandle, place: Probe, values: ValuePages = "none"): PageForecast {
    return (pagesMax) => {
      const upcoming = new UpcomingPages(this.#deps.pager, pagesMax);
      upcoming.addRange(tree.state, { low: place, high: undefined, values });
      return upcoming.pages;
    };
  }

  /** Repeats `step` until it returns true, a few at a time among the batches. */
  async #inTurns(forecast: PageForecast | undefined, step: () => Promise<boolean>): Promise<void> {
    const { queue, wal, pager } = this.#deps;
    for (let isDone = false; !isDone && !this.#mustEnd;) {
      await makeLogForTurn(this.#deps);
      isDone = await queue.exclusive(async () => {
        await wal.room();
        await ensureUrgentLog(wal, LOG_BYTES_PER_TURN);
        for (let leaves = 0; leaves < LEAVES_PER_TURN; leaves++) {
          if (await step()) return true;
          if (forecast !== undefined) pager.readAhead(forecast);
        }
        return false;
      });
      await this.#pause();
    }
  }

  async #pause(): Promise<void> {
    const { clock } = this.#deps.environment;
    const workedMs = clock.monotonicMs() - this.#pausedMs;
    if (!this.#isSlow || this.#mustEnd || workedMs < SLOW_WORK_MS) return yieldTurn(clock);
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = scheduleUpkeep(clock, workedMs, resolve);
    this.#endPause = resolve;
    await promise;
    timer.cancel();
    this.#pausedMs = clock.monotonicMs();
  }

  #repeat(step: () => boolean): Promise<void> {
    return repeatUntilDone(this.#deps, step);
  }
}

const NO_KEY = new Uint8Array(0);
