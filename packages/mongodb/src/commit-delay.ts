/**
 * Lets the writes of many connections share a commit, as PostgreSQL's `commit_delay` does. A driver sends each write on a
 * connection of its own, so they arrive one by one, and a quick disk would sync for every second or third.
 *
 * 1. A write waits only while writes arrive at least once a millisecond, so that others are likely to join it.
 * 2. It waits only if its connection was idle for four times the delay. A caller that writes in a loop never waits, and
 *    no connection loses more than a fifth of its rate.
 * 3. The waiting writes begin together: after the delay, once they are many, or with a write that does not wait.
 */
import type { Clock, Timer } from "@kvs/env";

/** The delay, unless the gateway is given another. */
export const COMMIT_DELAY_MS = 2;
/** Of rule 2. */
const IDLE_FACTOR = 4;
/** The rate of writes is taken over at least this time. */
const WINDOW_MS = 20;
const WRITES_PER_MS_MIN = 1;
/** More writes in one commit save next to nothing. */
const WAITING_MAX = 32;

export class CommitDelay {
  readonly #clock: Clock;
  readonly #delayMs: number;
  #windowStartMs: number;
  #windowWrites = 0;
  /** Whether the last window had the rate of rule 1. */
  #isBusy = false;
  #waiting: Waiting | undefined;

  /** @param delayMs With 0, no write waits. */
  constructor(clock: Clock, delayMs: number = COMMIT_DELAY_MS) {
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#windowStartMs = clock.monotonicMs();
  }

  /**
   * Resolves when a write may begin. Returns `undefined` if it may at once.
   *
   * @param idleSinceMs When its connection finished its last command.
   */
  wait(idleSinceMs: number): Promise<void> | undefined {
    if (this.#delayMs === 0) return undefined;
    const nowMs = this.#clock.monotonicMs();
    this.#count(nowMs);
    const isFull = this.#waiting?.count === WAITING_MAX - 1;
    if (!this.#isBusy || nowMs - idleSinceMs < IDLE_FACTOR * this.#delayMs || isFull) {
      this.#release();
      return undefined;
    }
    this.#waiting ??= {
      count: 0,
      over: Promise.withResolvers(),
      timer: this.#clock.schedule(this.#delayMs, () => this.#release()),
    };
    this.#waiting.count++;
    return this.#waiting.over.promise;
  }

  #count(nowMs: number): void {
    const windowMs = nowMs - this.#windowStartMs;
    if (windowMs >= WINDOW_MS) {
      this.#isBusy = this.#windowWrites >= WRITES_PER_MS_MIN * windowMs;
      this.#windowStartMs = nowMs;
      this.#windowWrites = 0;
    }
    this.#windowWrites++;
  }

  #release(): void {
    this.#waiting?.timer.cancel();
    this.#waiting?.over.resolve();
    this.#waiting = undefined;
  }
}

interface Waiting {
  count: number;
  readonly over: PromiseWithResolvers<void>;
  readonly timer: Timer;
}
