import { type Environment, KvsError, type Timer } from "@kvs/env";
import { BUFFERED_BYTES_MAX, type Wal } from "@kvs/wal/internal";
import { type MutationGuard } from "./mutation-guard.ts";
import { type Publisher } from "./publisher.ts";

/** What a replicated store applied is on its disk after so long: a start applies the rest again. */
const REPLICATED_DELAY_MS = 500;
/** Or after so much: well before batches have to wait for room in memory. */
const REPLICATED_BYTES: number = BUFFERED_BYTES_MAX >> 2;
/** Log of an unfinished batch that is worth a write. For less, the batch would mostly wait for two writes at its end. */
const SLICES_BYTES_MIN: number = 256 << 10;
/** Pause before a log that found the disk full is asked to go on. */
const RETRY_DELAY_MS = 100;
/** Tries after which those who wait are told that nobody knows: five seconds. */
const IN_DOUBT_RETRIES = 50;

export interface LogSyncDependencies {
  readonly environment: Environment;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  readonly publisher: Publisher;
  /** Nobody waits for the log, for what is in it is durable elsewhere. */
  readonly isReplicated: boolean;
  /** Whether the event loop may stand still for a batch whose caller is the only one. */
  readonly mayBlock: boolean;
}

/**
 * Has what was appended made durable: once for all that one turn appended.
 *
 * A disk that is full when the log needs its next segment is not the end. What was appended waits in
 * memory, is tried again until there is space, and new batches are refused meanwhile. Any other
 * failure of a sync is final: nobody knows what the disk holds.
 */
export class LogSync {
  readonly #deps: LogSyncDependencies;
  #isScheduled = false;
  /** Whether never more than one batch waited in the turn before, and how many did in this one. */
  #hadSingleWriter = false;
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

  /** Why the log cannot take more at the moment, if so (`WAL_DISK_FULL`). */
  get stall(): KvsError | undefined {
    return this.#stall;
  }

  /** Has everything made durable that was appended, and what this turn still appends. */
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

  /** As `request`, between two slices of a batch, for which nobody waits yet. */
  requestBetweenSlices(): void {
    if (this.#deps.wal.bufferedBytes >= SLICES_BYTES_MIN) this.request();
  }

  /** Whether one caller asks for one batch after the other: a single first one may be of many. */
  #mayBlock(): boolean {
    const { mayBlock, publisher } = this.#deps;
    // While a long batch is still applied nobody waits yet: the disk works beside it.
    const isWaitedFor = publisher.pendingCount === 1;
    return mayBlock && isWaitedFor && this.#hadSingleWriter && this.#pendingMax <= 1;
  }

  /** Tries no more. */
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
    if (this.#retries >= IN_DOUBT_RETRIES) this.#retryTimer.keepProcess?.(false); // nobody waits any more
  }
}
