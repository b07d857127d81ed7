import { type Clock } from "@kvs/env";

/** How long a node runs ballots, not counting its waits between them. */
const BALLOTS_MS = 20_000;
/**
 * How many ballots may end after `BALLOTS_MS`. The first of them may have started a catch-up that then succeeds, so one
 * more is allowed.
 */
const LATE_BALLOTS_MAX = 2;
/** How many long catch-ups may fail. The first may just have lost its source, and the second can use another. */
const FAILED_CATCH_UPS_MAX = 2;

/** Says when a node stops trying to decide a promotion. A catch-up may take any time, but it may fail only so often. */
export class BallotBudget {
  readonly #clock: Clock;
  #notedMs: number;
  #usedMs = 0;
  #lateBallots = 0;
  #failedWaits = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#notedMs = clock.monotonicMs();
  }

  get isSpent(): boolean {
    return this.#lateBallots >= LATE_BALLOTS_MAX || this.#failedWaits >= FAILED_CATCH_UPS_MAX;
  }

  /** Counts the time since the previous call as spent on a ballot that decided nothing. */
  noteBallot(): void {
    this.#usedMs += this.#lapMs();
    if (this.#usedMs > BALLOTS_MS) this.#lateBallots++;
  }

  /** Counts the time since the previous call as spent waiting for a catch-up. */
  noteWait(hasSucceeded: boolean): void {
    if (this.#lapMs() > BALLOTS_MS && !hasSucceeded) this.#failedWaits++;
  }

  /** Leaves the time since the previous call uncounted. */
  skip(): void {
    this.#lapMs();
  }

  #lapMs(): number {
    const beforeMs = this.#notedMs;
    this.#notedMs = this.#clock.monotonicMs();
    return this.#notedMs - beforeMs;
  }
}
