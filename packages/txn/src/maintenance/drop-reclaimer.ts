import { PrefixRemoval, UpcomingPages } from "@kvs/btree/internal";
import {
  Backoff,
  type Environment,
  Mutex,
  type Timer,
  isKvsError,
  scheduleUpkeep,
  yieldTurn,
} from "@kvs/env/internal";
import { PageMiss, type Pager } from "@kvs/pager/internal";
import { type Wal } from "@kvs/wal";
import { type BatchQueue } from "../apply/batch-queue.ts";
import { CATALOG_TREE, MAIN_TREE } from "../base/batch-format.ts";
import { markerKey, spaceEnd, spacePrefix } from "../base/space-drop.ts";
import { type MiniTransaction, attemptMini } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { ensureUrgentLog } from "../log/space-reservation.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type Forest } from "../trees/forest.ts";
import { type StoreReads } from "../trees/store-reads.ts";
import { LOG_BYTES_PER_TURN, makeLogForTurn } from "./turn-log.ts";

/** The most steps in one turn among the batches: a millisecond or two. */
const STEPS_PER_TURN = 128;
/** The most log that one step writes: the images of its four pages, and its operations. */
const LOG_BYTES_PER_STEP: number = 24 << 10;
/** The orphans in memory take about 10 bytes each: at most 8 % of the cache's size, and 40 MB. */
const ORPHANS_PER_FRAME = 32;
const ORPHANS_MAX: number = 1 << 22;
/** The pause before freeing. It doubles while readers need the rows, or while freeing fails. */
const PAUSE = { firstMs: 20, maxMs: 1000 };
const FAILURE_PAUSE_MS_MAX = 60_000;

export interface DropReclaimerDependencies {
  readonly environment: Environment;
  readonly forest: Forest;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly queue: BatchQueue;
  readonly checkpointer: Checkpointer;
  readonly reads: StoreReads;
}

/**
 * Frees the pages of dropped spaces in turns among the batches, by rules 3 to 5 of
 * dropped-spaces.ts. It allocates no page, and uses the log's reserve, so it works on a full disk.
 */
export class DropReclaimer {
  readonly #deps: DropReclaimerDependencies;
  readonly #runs = new Mutex();
  readonly #backoff = new Backoff(PAUSE);
  /** The dropped spaces that are not freed yet, and that `#droppedRows` does not include. */
  readonly #unestimated = new Set<number>();
  #droppedRows = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: DropReclaimerDependencies) {
    this.#deps = deps;
  }

  get hasWork(): boolean {
    return this.#deps.forest.dropped.count > 0;
  }

  get isFreeing(): boolean {
    return this.#runs.isHeld;
  }

  start(): void {
    this.#deps.forest.dropped.onAdded = (space) => {
      this.#unestimated.add(space);
      this.#backoff.reset();
      this.#schedule(PAUSE.firstMs);
    };
    this.#schedule(PAUSE.firstMs);
  }

  /**
   * Frees every dropped space that no reader needs now.
   *
   * @throws {KvsError} The first error of reading or writing. The other spaces are still freed.
   */
  run(): Promise<void> {
    const { forest, reads } = this.#deps;
    return this.#runs.run(async () => {
      let failure: Error | undefined;
      for (const space of forest.dropped.droppedBy(reads.horizon)) {
        try {
          await this.#free(space);
        } catch (error) {
          if (!isKvsError(error)) throw error;
          failure ??= error;
        }
      }
      if (failure !== undefined) throw failure;
    });
  }

  /** Returns about how many rows the drops have left to history since the store was opened. */
  async estimateDroppedRows(): Promise<number> {
    for (const space of this.#unestimated) {
      this.#unestimated.delete(space);
      const range = { gte: spacePrefix(space), lt: spaceEnd(space) ?? spacePrefix(space) };
      this.#droppedRows += await this.#deps.reads.estimateRows(range, {});
    }
    return this.#droppedRows;
  }

  /** Begins no more turns, and waits for the one under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#runs.run(() => Promise.resolve());
  }

  #schedule(delayMs: number): void {
    const { environment } = this.#deps;
    if (this.#isStopped || !this.hasWork) return;
    this.#timer ??= scheduleUpkeep(environment.clock, delayMs, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { environment, guard } = this.#deps;
    this.#timer = undefined;
    if (this.isFreeing) return this.#schedule(this.#backoff.next());
    if (guard.isPoisoned) return;
    let pauseMsMax = PAUSE.maxMs;
    try {
      await this.run();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (!error.retryable) pauseMsMax = FAILURE_PAUSE_MS_MAX;
      const message = "could not free the pages of a dropped collection or index";
      environment.trace.event("warn", "txn.drop", message, { error: String(error) });
    }
    this.#schedule(this.#backoff.next(pauseMsMax));
  }

  async #free(space: number): Promise<void> {
    const { environment, forest } = this.#deps;
    if (!(await this.#remove(MAIN_TREE, spacePrefix(space)))) return;
    // The space is forgotten first, so a drop that is repeated meanwhile is noted again.
    forest.dropped.remove(space);
    this.#unestimated.delete(space);
    await this.#remove(CATALOG_TREE, markerKey(space));
    environment.hooks.probe("txn.dropped-space-freed");
  }

  /** Removes the rows with a prefix. Returns false if the store closes before all are gone. */
  async #remove(tree: number, prefix: Uint8Array): Promise<boolean> {
    const { environment, forest, pager, mini, queue } = this.#deps;
    const orphansMax = Math.min(ORPHANS_PER_FRAME * pager.frameCount, ORPHANS_MAX);
    const removal = new PrefixRemoval(forest.tree(tree).state, pager, mini, { prefix, orphansMax });
    while (!this.#isStopped) {
      await makeLogForTurn(this.#deps);
      if (await queue.exclusive(() => this.#takeTurn(removal))) return true;
      await yieldTurn(environment.clock);
    }
    return false;
  }

  /** A turn ends after its first wait for the disk, so that batches wait for one step's reads. */
  async #takeTurn(removal: PrefixRemoval): Promise<boolean> {
    const { pager, wal, mini, guard } = this.#deps;
    await wal.room();
    await ensureUrgentLog(wal, LOG_BYTES_PER_TURN);
    const endLsn = wal.endLsn + LOG_BYTES_PER_TURN - LOG_BYTES_PER_STEP;
    const step = (): boolean => removal.step();
    const guardedStep = (): boolean => guard.run(step);
    mini.startAttempt(); // releases the pages that an earlier attempt has picked
    for (let steps = 0; steps < STEPS_PER_TURN || !removal.mayPause; steps++) {
      if (wal.endLsn > endLsn) {
        if (removal.mayPause) break;
        await ensureUrgentLog(wal, LOG_BYTES_PER_STEP);
      }
      try {
        if (pager.attemptNow(guardedStep)) return true;
      } catch (error) {
        if (!(error instanceof PageMiss)) throw error;
        if (await attemptMini(this.#deps, step)) return true;
        pager.readAhead((pagesMax) => {
          const upcoming = new UpcomingPages(pager, pagesMax);
          removal.forecast(upcoming);
          return upcoming.pages;
        });
        steps = STEPS_PER_TURN;
      }
    }
    return false;
  }
}
