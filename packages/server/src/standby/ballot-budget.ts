import { type Clock } from "@kvs/env";

/** How long a node runs ballots, not counting its waits between them. */
const BALLOTS_MS = 20_000;
/** The first ballot that ends late may have begun a catch-up that succeeds, so one more follows it. */
const LATE_BALLOTS_MAX = 2;
/** The first long catch-up that fails may have lost its source, and the next has another. */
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

  /** The time since the last call went into a ballot that has decided nothing. */
  noteBallot(): void {
    this.#usedMs += this.#lapMs();
    if (this.#usedMs > BALLOTS_MS) this.#lateBallots++;
  }

  /** The time since the last call went into a wait for a catch-up. */
  noteWait(hasSucceeded: boolean): void {
    if (this.#lapMs() > BALLOTS_MS && !hasSucceeded) this.#failedWaits++;
  }

  /** The time since the last call does not count. */
  skip(): void {
    this.#lapMs();
  }

  #lapMs(): number {
    const beforeMs = this.#notedMs;
    this.#notedMs = this.#clock.monotonicMs();
    return this.#notedMs - beforeMs;
  }
}
