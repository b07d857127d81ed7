import { type Environment, KvsError, type Timer } from "@kvs/env";
import { BUFFERED_BYTES_MAX, type Wal } from "@kvs/wal/internal";
import { type MutationGuard } from "./mutation-guard.ts";
import { type Publisher } from "./publisher.ts";

/** A replicated store syncs after this delay. After a crash, it applies later batches again. */
const REPLICATED_DELAY_MS = 500;
/** It syncs earlier if this much is buffered, well before batches must wait for buffer space. */
const REPLICATED_BYTES: number = BUFFERED_BYTES_MAX >> 2;
/** The least log of an unfinished batch to sync. With less, it would often wait for two writes. */
const SLICES_BYTES_MIN: number = 256 << 10;
/** The delay between attempts to sync while the disk is full. */
const RETRY_DELAY_MS = 100;
/** After this many retries (five seconds), waiting batches fail with an unknown outcome. */
const IN_DOUBT_RETRIES = 50;

export interface LogSyncDependencies {
  readonly environment: Environment;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly publisher: Publisher;
  /** If true, no caller waits for a sync, because the batches are durable in another log. */
  readonly isReplicated: boolean;
  /** Whether a sync may block the event loop while there is only one writer. */
  readonly mayBlock: boolean;
}

/**
 * Syncs the log once for all records that one turn has appended (group commit).
 *
 * If the disk is full when the log needs a new segment, the records wait in memory. The sync is
 * retried until there is space, and new batches are refused meanwhile. Any other failure of a sync
 * poisons the store, because the contents of the disk are then unknown.
 */
export class LogSync {
  readonly #deps: LogSyncDependencies;
  #isScheduled = false;
  /** Whether at most one batch was waiting in the previous turn that synced. */
  #hadSingleWriter = false;
  /** The largest number of batches that were waiting at once in this turn. */
  #pendingMax = 0;
  #delayTimer: Timer | undefined;
  #stall: KvsError | undefined;
  #retries = 0;
  #retryTimer: Timer | undefined;
  #isStopped = false;

  constructor(deps: LogSyncDependencies) {
    this.#deps = deps;
    deps.wal.onDurable(() => {
      this.#stall = undefined;
      this.#retries = 0;
    });
  }

  /** The error, such as `WAL_DISK_FULL`, while a sync is being retried. Otherwise `undefined`. */
  get stall(): KvsError | undefined {
    return this.#stall;
  }

  /** Schedules a sync for the end of this turn, or in a replicated store usually for later. */
  request(): void {
    const { wal, publisher, isReplicated } = this.#deps;
    if (isReplicated && wal.bufferedBytes < REPLICATED_BYTES) {
      this.#requestLater();
      return;
    }
    this.#pendingMax = Math.max(this.#pendingMax, publisher.pendingCount);
    wal.willSync(this.#mayBlock());
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.environment.clock.defer(() => {
      this.#isScheduled = false;
      this.#sync();
      wal.turnOver(this.#mayBlock());
      this.#hadSingleWriter = this.#pendingMax <= 1;
      this.#pendingMax = 0;
    });
  }

  /** Like `request`, between two slices of a batch. It does nothing if little is buffered. */
  requestBetweenSlices(): void {
    if (this.#deps.wal.bufferedBytes >= SLICES_BYTES_MIN) this.request();
  }

  /** Whether there is a single writer. One turn is no proof: its batch may be the first of many. */
  #mayBlock(): boolean {
    const { mayBlock, publisher } = this.#deps;
    // A long batch has no waiter until it is applied, so its log is written in the background.
    const isWaitedFor = publisher.pendingCount === 1;
    return mayBlock && isWaitedFor && this.#hadSingleWriter && this.#pendingMax <= 1;
  }

  /** Cancels the delayed sync and the retries. */
  stop(): void {
    this.#isStopped = true;
    this.#retryTimer?.cancel();
    this.#delayTimer?.cancel();
  }

  #requestLater(): void {
    if (this.#isStopped || this.#delayTimer !== undefined) return;
    this.#delayTimer = this.#deps.environment.clock.schedule(REPLICATED_DELAY_MS, () => {
      this.#delayTimer = undefined;
      this.#sync();
    });
  }

  #sync(): void {
    this.#deps.wal.sync().catch((error: unknown) => this.#noteFailure(error));
  }

  #noteFailure(error: unknown): void {
    const { guard, environment, publisher } = this.#deps;
    const isTemporary = error instanceof KvsError && error.retryable;
    if (!isTemporary) return guard.poison(error);
    if (this.#stall === undefined) {
      environment.hooks.probe("txn.log-stalled");
      const fields = { code: error.code };
      environment.trace.event(
        "warn",
        "txn.log",
        "writes are waiting for disk space for the write-ahead log",
        fields,
      );
    }
    this.#stall = error;
    if (this.#retries === IN_DOUBT_RETRIES) publisher.reportInDoubt(error);
    if (this.#isStopped || this.#retryTimer !== undefined) return;
    this.#retryTimer = environment.clock.schedule(RETRY_DELAY_MS, () => {
      this.#retryTimer = undefined;
      this.#retries++;
      this.#sync();
    });
    if (this.#retries >= IN_DOUBT_RETRIES) this.#retryTimer.keepProcess?.(false); // no waiter is left
  }
}
