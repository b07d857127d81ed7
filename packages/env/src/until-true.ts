import { type CancelSignal, throwIfCanceled } from "./cancel-signal.ts";
import { type Clock } from "./clock.ts";

export interface UntilOptions {
  readonly clock: Clock;
  /** Calls its listener whenever the condition may have changed, until the returned function is called. */
  readonly subscribe: (listener: () => void) => () => void;
  /** How long to wait. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: CancelSignal | undefined;
}

/**
 * Waits until a condition is true.
 *
 * @returns `false` if the wait timed out.
 * @throws The reason of `signal`, if it is cancelled.
 */
export async function untilTrue(holds: () => boolean, options: UntilOptions): Promise<boolean> {
  const { clock, subscribe, timeoutMs, signal } = options;
  throwIfCanceled(signal);
  if (holds()) return true;
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const giveUp = (): void => resolve(false);
  const timer = timeoutMs === undefined ? undefined : clock.schedule(timeoutMs, giveUp);
  const unsubscribe = subscribe(() => {
    if (holds()) resolve(true);
  });
  signal?.addEventListener("abort", giveUp);
  const hasHeld = await promise;
  timer?.cancel();
  unsubscribe();
  signal?.removeEventListener("abort", giveUp);
  throwIfCanceled(signal);
  return hasHeld;
}
