import { type Clock, TurnBudget, assert, isKvsError, sleep, yieldTurn } from "@kvs/env/internal";
import { type PageId, PageMiss, type Pager } from "@kvs/pager/internal";
import { BUFFERED_BYTES_MAX, type Wal } from "@kvs/wal/internal";
import { type ApplicationState, type BatchApplication } from "./batch-application.ts";
import {
  BATCH_BYTES_MAX,
  BatchReader,
  CATALOG_TREE,
  MUTATION_DELETE,
} from "../base/batch-format.ts";
import { type BatchForecast } from "./batch-forecast.ts";
import { type BatchRun, type StampedBatch, endOfRun } from "./batch-run.ts";
import { type SpaceReservation, type Demand } from "../log/space-reservation.ts";
import { type LiveUndo } from "../recovery/undo.ts";
import { type LogSync } from "../log/log-sync.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Published, type Publisher } from "../log/publisher.ts";
import { CountingClock, type Timestamp, type TimestampSource } from "../base/timestamp.ts";
import { txnError, withoutEffect } from "../base/txn-error.ts";

type ApplyListener = { onApplied(version: Timestamp): void };

/** A batch or other work that waits for the queue. */
type Waiter = { readonly batch: Uint8Array | undefined; readonly resume: () => void };

/** The memory limit for batches that wait in the queue: two of the maximum size. */
export const WAITING_BYTES_MAX: number = 2 * BATCH_BYTES_MAX;
/** The memory that a waiting batch takes besides its bytes. */
export const WAITING_BATCH_BYTES = 512;

export interface BatchQueueDependencies {
  readonly clock: Clock;
  readonly time: TimestampSource;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly publisher: Publisher;
  readonly application: BatchApplication;
  readonly run: BatchRun;
  readonly space: SpaceReservation;
  readonly logSync: LogSync;
  readonly liveUndo: LiveUndo;
  readonly forecast: BatchForecast;
  /** Returns how long to delay a batch so that a checkpoint can catch up. Usually 0. */
  readonly delayMs: () => number;
}

/**
 * Applies batches one at a time, in the order of `submit`, and has them synced together.
 *
 * A batch whose pages are cached is applied within `submit`, unless this turn's budget is spent. A
 * batch that must wait *holds* the queue: it delays later batches, but not readers or the log. A
 * batch that fails halfway is undone before the next one begins. Other work that must not see a
 * half-applied batch holds the queue through `exclusive`.
 */
export class BatchQueue {
  /** See `ReplicatedWrites.expect`. */
  expected: Iterable<StampedBatch> = [];
  readonly #deps: BatchQueueDependencies;
  readonly #waiting: Waiter[] = [];
  readonly #reader = new BatchReader();
  readonly #budget: TurnBudget;
  /** Whether the queue is held. `#waiting` is empty unless it is. */
  #isBusy = false;
  #waitingBytes = 0;
  /** The batch that is being applied. */
  #batch: Uint8Array | undefined;

  constructor(deps: BatchQueueDependencies) {
    this.#deps = deps;
    this.#budget = TurnBudget.of(deps.clock);
    deps.wal.onDurable((lsn) => deps.publisher.advance(lsn));
    deps.guard.onPoisoned(() => deps.publisher.fail(deps.guard.error("unknown")));
  }

  /**
   * Applies an encoded batch, and returns its timestamp once it is published. A replicated store
   * returns it synchronously if the batch does not have to wait.
   *
   * @param batch Must stay unchanged until it is published or has failed.
   * @param timestamp Must be greater than all earlier ones. Default: the current time.
   * @throws {KvsError} `TXN_POISONED` (outcome none if the batch was refused, unknown if the store
   *   failed while it was in progress); `TXN_OVERLOADED`, `DISK_FULL`, `WAL_DISK_FULL` (retryable;
   *   outcome none, or unknown if it is applied and the log stays full); page read errors (outcome
   *   none).
   */
  submit(batch: Uint8Array, timestamp?: Timestamp, listener?: ApplyListener): Published {
    const rows = this.#reader.reset(batch).remaining;
    this.#reader.release();
    const mustWait = this.#isBusy || this.#mustWait(batch.length, rows);
    return mustWait
      ? this.#submitLater(batch, timestamp, listener)
      : this.#submitNow(batch, timestamp, listener, false);
  }

  /** See `ReplicatedWrites.applyRun`. */
  submitRun(batches: readonly StampedBatch[], from: number): number {
    const to = endOfRun(batches, from);
    if (to - from < 2 || this.#isBusy) return from;
    let bytes = 0;
    for (let at = from; at < to; at++) bytes += batches[at]!.batch.length;
    if (this.#mustWait(bytes, to - from, 1)) return from;
    const end = this.#deps.run.apply(batches, from, to);
    if (end === from) return from;
    const { timestamp } = batches[end - 1]!;
    this.#deps.time.witness(timestamp);
    void this.#publish(timestamp, undefined);
    return end;
  }

  demandOf(batch: Uint8Array): Demand {
    return demandOf(batch, this.#reader);
  }

  /** Runs `body` while no batch is being applied. */
  async exclusive<T>(body: () => Promise<T>): Promise<T> {
    await this.#acquire();
    try {
      return await body();
    } finally {
      this.#release();
    }
  }

  /** Waits until every batch that was submitted is applied. */
  async drain(): Promise<void> {
    await this.#acquire();
    this.#release();
  }

  /**
   * Waits for space in the log and the page file. The caller must hold the queue.
   *
   * @throws {KvsError} `TXN_POISONED`; `DISK_FULL`, `WAL_DISK_FULL` (retryable, outcome none).
   */
  async reserveSpace(demand: Demand): Promise<void> {
    const { guard, space, logSync } = this.#deps;
    assert(this.#isBusy, "only the holder of the queue reserves space");
    guard.requireSound();
    try {
      if (logSync.stall !== undefined) throw logSync.stall;
      await space.reserve(demand);
    } catch (error) {
      throw withoutEffect(error);
    }
    guard.requireSound();
  }

  /** Whether a batch of this size cannot be applied at once. */
  #mustWait(batchBytes: number, rows: number, splits: number = rows): boolean {
    const { wal, guard, space, logSync, delayMs } = this.#deps;
    if (guard.isPoisoned || this.#budget.isSpent()) return true;
    if (wal.bufferedBytes >= BUFFERED_BYTES_MAX || logSync.stall !== undefined) return true;
    return delayMs() > 0 || !space.isAvailable(batchBytes, rows, splits);
  }

  readonly #run = (): ApplicationState => this.#deps.application.run();

  /** @param holdsQueue Whether the batch has waited for the queue, and so must release it. */
  #submitNow(
    batch: Uint8Array,
    given: Timestamp | undefined,
    listener: ApplyListener | undefined,
    holdsQueue: boolean,
  ): Published {
    const { application, pager } = this.#deps;
    const timestamp = this.#timestamp(given);
    this.#batch = batch;
    application.begin(batch, timestamp);
    try {
      if (pager.attemptNow(this.#run) === "done") {
        const isPublished = this.#publish(timestamp, listener);
        if (!holdsQueue) return isPublished;
        this.#release();
        // Without the extra promise that `#finish` also has, earlier batches would resolve later.
        return Promise.resolve(isPublished).then((published) => published);
      }
    } catch (error) {
      if (!(error instanceof PageMiss)) {
        this.#isBusy = true;
        return this.#fail(error);
      }
    }
    this.#isBusy = true;
    return this.#finish(timestamp, demandOf(batch, this.#reader), listener);
  }

  async #submitLater(
    batch: Uint8Array,
    given?: Timestamp,
    listener?: ApplyListener,
  ): Promise<Timestamp> {
    const { application, clock, delayMs } = this.#deps;
    const demand = demandOf(batch, this.#reader);
    if (this.#isBusy) {
      const held = batch.length + WAITING_BATCH_BYTES;
      if (this.#waitingBytes + held > WAITING_BYTES_MAX) throw overloadedError();
      this.#waitingBytes += held;
      await this.#untilReleased(batch);
      this.#waitingBytes -= held;
      if (!this.#mustWait(batch.length, demand.rows))
        return this.#submitNow(batch, given, listener, true);
    }
    this.#isBusy = true;
    try {
      await this.#budget.begin(this); // not behind the evaluations of thousands of later writes
      const delay = delayMs();
      if (delay > 0) await sleep(clock, delay);
      await this.reserveSpace(demand);
    } catch (error) {
      this.#release();
      throw error;
    }
    const timestamp = this.#timestamp(given);
    this.#batch = batch;
    application.begin(batch, timestamp);
    return this.#finish(timestamp, demand, listener);
  }

  #timestamp(given: Timestamp | undefined): Timestamp {
    const { time, publisher } = this.#deps;
    if (given === undefined) {
      assert(!(time instanceof CountingClock), "a replicated store takes the batches of its log");
      return time.next();
    }
    // Not `time.last`: a batch that was undone on a full disk is retried with the same timestamp.
    assert(given > publisher.publishedTs, "timestamps of a replicated log only grow");
    time.witness(given);
    return given;
  }

  /** Applies the rest of the current batch, and releases the queue. */
  async #finish(
    timestamp: Timestamp,
    demand: Demand,
    listener: ApplyListener | undefined,
  ): Promise<Timestamp> {
    let applied: { readonly isPublished: Published };
    try {
      applied = await this.#applyRest(timestamp, demand, listener);
    } catch (error) {
      return this.#fail(error);
    }
    this.#release();
    return applied.isPublished;
  }

  /** Returns the promise in an object, because the next batch may begin before it settles. */
  async #applyRest(
    timestamp: Timestamp,
    demand: Demand,
    listener: ApplyListener | undefined,
  ): Promise<{ readonly isPublished: Published }> {
    const { application, clock, space, logSync } = this.#deps;
    for (;;) {
      // The last slice and `#publish` share a turn, so no failure or sync comes between them.
      const applied = await this.#attempt(timestamp, () => {
        if (application.run() === "slice-over") return undefined;
        return { isPublished: this.#publish(timestamp, listener) };
      });
      if (applied !== undefined) return applied;
      logSync.requestBetweenSlices();
      await yieldTurn(clock);
      await space.reserveSlice(demand);
    }
  }

  /** Retries once on a full disk. The retry uses short free extents instead of a long one. */
  async #attempt<T>(timestamp: Timestamp, body: () => T): Promise<T> {
    const { pager, application, forecast } = this.#deps;
    const listPages = (pagesMax: number): readonly PageId[] =>
      forecast.list(pagesMax, application.position, this.#batchesAfter(timestamp));
    try {
      return await pager.attemptReadingAhead(body, listPages);
    } catch (error) {
      if (!isKvsError(error, "DISK_FULL")) throw error;
      return pager.attempt(body);
    }
  }

  /** The batches that will be applied after the current one, which has this timestamp. */
  *#batchesAfter(current: Timestamp): Iterable<Uint8Array> {
    for (const { batch } of this.#waiting) if (batch !== undefined) yield batch;
    for (const { batch, timestamp } of this.expected)
      if (timestamp > current && batch.length > 0) yield batch;
  }

  #publish(timestamp: Timestamp, listener: ApplyListener | undefined): Published {
    const { publisher, wal, guard } = this.#deps;
    assert(!guard.isMutating, "a batch is in the log before it is published");
    const isPublished = publisher.add(timestamp, wal.endLsn, this.#batch);
    this.#batch = undefined;
    this.#deps.logSync.request();
    listener?.onApplied(timestamp);
    return isPublished;
  }

  /** Undoes the current batch, and releases the queue. */
  async #fail(error: unknown): Promise<never> {
    const { application, guard, liveUndo } = this.#deps;
    const outcome = application.hasCommitted ? "unknown" : "none";
    this.#batch = undefined;
    try {
      const left = application.abandon(error);
      if (left !== undefined) await liveUndo.run(left);
    } finally {
      this.#release();
    }
    throw guard.isPoisoned ? guard.error(outcome) : withoutEffect(error);
  }

  async #acquire(): Promise<void> {
    if (this.#isBusy) await this.#untilReleased();
    this.#isBusy = true;
  }

  #untilReleased(batch?: Uint8Array): Promise<void> {
    return new Promise((resume) => {
      this.#waiting.push({ batch, resume });
    });
  }

  #release(): void {
    assert(this.#isBusy, "only a turn that was taken ends");
    const next = this.#waiting.shift();
    if (next === undefined) this.#isBusy = false;
    else next.resume(); // the queue stays busy, so a new batch cannot overtake
  }
}

export function overloadedError(): Error {
  const message = "too many batches are waiting to be written; retry later";
  return txnError("TXN_OVERLOADED", message, { retryable: true });
}

/** Measures a batch. It is urgent if it only deletes. */
function demandOf(batch: Uint8Array, reader: BatchReader): Demand {
  reader.reset(batch);
  const rows = reader.remaining;
  let onlyDeletes = rows > 0;
  while (onlyDeletes && reader.next()) onlyDeletes = reader.type === MUTATION_DELETE;
  // A batch that drops a space has its markers first, so the rest of a long batch is not read.
  const isUrgent = onlyDeletes || (rows > 0 && reader.tree === CATALOG_TREE);
  reader.release();
  return { batchBytes: batch.length, rows, isUrgent };
}
