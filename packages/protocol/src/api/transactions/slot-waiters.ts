import type { Clock } from "@kvs/env";

/** Each waiter lengthens the pause of the next by this much, so all of them together retry about 20 times a second. */
const PAUSE_MS_PER_WAITER = 50;

/**
 * The calls of `Database.transaction` that were refused because too many transactions are open. If thousands of them
 * retried independently, their refusals would take the CPU time that the open transactions need to finish.
 */
export class SlotWaiters {
  /** The oldest first. */
  readonly #wakers = new Set<() => void>();

  /** Waits for `wakeOldest`, or for a pause of at most `maxMs`: other callers free slots without notice. */
  wait(clock: Clock, pauseMs: number, maxMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#wakers.delete(wake);
        resolve();
      };
      const delayMs = pauseMs + this.#wakers.size * PAUSE_MS_PER_WAITER;
      const timer = clock.schedule(Math.min(delayMs, maxMs), wake);
      this.#wakers.add(wake);
    });
  }

  /** Call it when a transaction has ended. */
  wakeOldest(): void {
    if (this.#wakers.size > 0) this.#wakers.values().next().value!();
  }
}
