import { type CancelSignal, throwIfCanceled } from "./cancel-signal.ts";

/** A handle for an action that was scheduled with `Clock.schedule`. */
export interface Timer {
  /** Prevents the action from running. Does nothing if it has already run. */
  cancel(): void;
  /**
   * Sets whether this timer keeps the process alive, like `ref` and `unref` in Node.js. Initially
   * it does. Absent where processes do not exit by themselves, as in simulations.
   */
  keepProcess?(isNeeded: boolean): void;
}

/**
 * The clocks and timers of one host. The monotonic clock and the wall clock are unrelated, so never
 * subtract one from the other.
 *
 * The conformance suite in `@kvs/sim` checks this contract in both environments:
 * 1. `monotonicMs` never decreases, and stays constant only within one turn of the event loop.
 * 2. `wallMs` is the host's system time, which may jump in either direction at any moment.
 * 3. A scheduled action never runs before its delay has passed on the monotonic clock, and never
 *    inside the call that scheduled it. It may run arbitrarily late, for example after a pause or a
 *    long turn.
 * 4. Timers run in the order of their due times. Timers with equal due times run in the order in
 *    which they were scheduled.
 */
export interface Clock {
  /**
   * Returns the fractional milliseconds since an arbitrary moment before this process started. Use
   * it only to measure durations.
   */
  monotonicMs(): number;
  /**
   * Returns the whole milliseconds since 1970-01-01 UTC. Use it for display and timestamps, not to
   * measure durations.
   */
  wallMs(): number;
  /**
   * Runs `action` once, `delayMs` or more from now.
   *
   * @param delayMs 0 to 2^31 - 1, fractions allowed.
   */
  schedule(delayMs: number, action: () => void): Timer;
  /**
   * Runs `action` at the end of this turn of the event loop: after the handlers of all input that
   * has already arrived, and before any timer that is not yet due. Use it to batch the work of one
   * turn.
   */
  defer(action: () => void): void;
}

/**
 * Waits `delayMs` on the clock.
 *
 * @throws The signal's reason, as soon as it is cancelled.
 */
export function sleep(clock: Clock, delayMs: number, signal?: CancelSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    throwIfCanceled(signal);
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.schedule(delayMs, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    signal?.addEventListener("abort", onAbort);
  });
}

/**
 * Returns the result of `work`, or `undefined` if it takes longer than `timeoutMs`. A timeout does
 * not cancel the work. The wait keeps the process alive.
 */
export async function within<T>(
  clock: Clock,
  timeoutMs: number,
  work: Promise<T>,
): Promise<T | undefined> {
  const { promise: late, resolve } = Promise.withResolvers<undefined>();
  const timer = clock.schedule(Math.max(0, timeoutMs), () => resolve(undefined));
  try {
    return await Promise.race([work, late]);
  } finally {
    timer.cancel();
  }
}

/**
 * Schedules background work, such as a checkpoint, without keeping the process alive. Otherwise it
 * works like `clock.schedule`. A program that has nothing else to do exits, even if it never closed
 * what it opened.
 *
 * Use it for every timer that no call waits for. Unlike `allowExitOnIdle` in `pg`, this behavior is
 * not an option, because a user who forgets `close` would not know about the option either.
 */
export function scheduleUpkeep(clock: Clock, delayMs: number, action: () => void): Timer {
  const timer = clock.schedule(delayMs, action);
  timer.keepProcess?.(false);
  return timer;
}

/** Lets all other work that is ready run first. Use it to split long work into slices. */
export function yieldTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.defer(resolve);
  });
}
