import { type Clock, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";

/** The pause after a step has failed. */
const RETRY_MS = 1000;

/** Work in the background, one step at a time. Its pauses keep no process alive. */
export class BackgroundTask {
  readonly #clock: Clock;
  readonly #step: () => Promise<number | undefined>;
  readonly #onStopped: (() => Promise<void>) | undefined;
  #timer: Timer | undefined;
  #dueMs = Infinity;
  #running: Promise<void> | undefined;
  #isStopped = false;
  #failedMs = -Infinity;
  /** Why the latest step failed, if it did. */
  failure: unknown;

  /**
   * @param step Returns the milliseconds until the next step; `undefined`: none before `wake`. If it fails, it is repeated.
   * @param onStopped Frees what the work holds between two steps.
   */
  constructor(
    clock: Clock,
    step: () => Promise<number | undefined>,
    onStopped?: () => Promise<void>,
  ) {
    this.#onStopped = onStopped;
    this.#clock = clock;
    this.#step = step;
  }

  /** False once the failed step is due for a retry, which may be succeeding although `failure` is still set. */
  get hasJustFailed(): boolean {
    return this.failure !== undefined && this.#clock.monotonicMs() <= this.#failedMs + RETRY_MS;
  }

  /** Has a step begin within so many milliseconds, or after the one that is under way and the pause that follows its failure. */
  wake(delayMs = 0): void {
    const dueMs = this.#clock.monotonicMs() + delayMs;
    if (this.#isStopped || dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    if (this.#running === undefined) this.#schedule();
  }

  /** Waits for the step that is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#running;
    await this.#onStopped?.();
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#isStopped || this.#dueMs === Infinity) return;
    const delayMs = this.#dueMs - this.#clock.monotonicMs();
    if (delayMs <= 0) this.#run();
    else this.#timer = scheduleUpkeep(this.#clock, delayMs, () => this.#run());
  }

  #run(): void {
    this.#dueMs = Infinity;
    this.#running = this.#tryStep().then((delayMs) => {
      if (delayMs !== undefined) this.wake(delayMs);
      this.#running = undefined;
      this.#schedule();
    });
  }

  async #tryStep(): Promise<number | undefined> {
    try {
      const delayMs = await this.#step();
      this.failure = undefined;
      return delayMs;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.failure = error;
      this.#failedMs = this.#clock.monotonicMs();
      this.#dueMs = Infinity; // the step may have woken its own task, and would fail again at once
      return RETRY_MS;
    }
  }
}
