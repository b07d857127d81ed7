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
const PAUSE_MS = 100;
/** Tries after which those who wait are told that nobody knows: five seconds. */
const PATIENCE_TRIES = 50;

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
  #isDue = false;
  /** Whether never more than one batch waited in the turn before, and how many did in this one. */
  #wasAlone = false;
  #waitingMost = 0;
  #laterTimer: Timer | undefined;
  #stall: KvsError | undefined;
  #tries = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: LogSyncDependencies) {
    this.#deps = deps;
    deps.wal.onDurable(() => {
      this.#stall = undefined;
      this.#tries = 0;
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
    this.#waitingMost = Math.max(this.#waitingMost, publisher.pendingCount);
    wal.willSync(this.#mayBlock());
    if (this.#isDue) return;
    this.#isDue = true;
    this.#deps.environment.clock.defer(() => {
      this.#isDue = false;
      this.#sync();
      wal.turnOver(this.#mayBlock());
      this.#wasAlone = this.#waitingMost <= 1;
      this.#waitingMost = 0;
    });
  }

  /** As `request`, between two slices of a batch, for which nobody waits yet. */
  requestSlices(): void {
    if (this.#deps.wal.bufferedBytes >= SLICES_BYTES_MIN) this.request();
  }

  /** Whether one caller asks for one batch after the other: a single first one may be of many. */
  #mayBlock(): boolean {
    const { mayBlock, publisher } = this.#deps;
    // While a long batch is still applied nobody waits yet: the disk works beside it.
    const isWaitedFor = publisher.pendingCount === 1;
    return mayBlock && isWaitedFor && this.#wasAlone && this.#waitingMost <= 1;
  }

  /** Tries no more. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#laterTimer?.cancel();
  }

  #requestLater(): void {
    if (this.#isStopped || this.#laterTimer !== undefined) return;
    this.#laterTimer = this.#deps.environment.clock.schedule(REPLICATED_DELAY_MS, () => {
      this.#laterTimer = undefined;
      this.#sync();
    });
  }

  #sync(): void {
    this.#deps.wal.sync().catch((error: unknown) => this.#noteFailure(error));
  }

  #noteFailure(error: unknown): void {
    const { guard, environment, publisher } = this.#deps;
    const mayPass = error instanceof KvsError && error.retryable;
    if (!mayPass) return guard.poison(error);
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
    if (this.#tries === PATIENCE_TRIES) publisher.reportInDoubt(error);
    if (this.#isStopped || this.#timer !== undefined) return;
    this.#timer = environment.clock.schedule(PAUSE_MS, () => {
      this.#timer = undefined;
      this.#tries++;
      this.#sync();
    });
    if (this.#tries >= PATIENCE_TRIES) this.#timer.keepProcess?.(false); // nobody waits any more
  }
}
