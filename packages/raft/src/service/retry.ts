import {
  type CancelSignal,
  CancelSource,
  type Clock,
  eitherSignal,
  isKvsError,
  type KvsError,
  orCanceled,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";

import { type CallLimits } from "./options.ts";

/** Short beside an election, and long enough that waiting calls cost little. */
const PAUSE_MS = 20;

export interface RetryOptions extends CallLimits {
  /** Ends the call when the service stops. */
  readonly stopped?: CancelSignal | undefined;
  /** Makes the error for the timeout, from the last failure. */
  readonly expired: (last: KvsError | undefined) => unknown;
}

/**
 * Repeats `attempt` while it fails with a retryable error. An attempt that is under way at the timeout is left to end by itself.
 *
 * @throws The error of `expired`, the reason of a signal, or the first error that is not retryable.
 */
export async function retry<T>(
  clock: Clock,
  { timeoutMs, signal, stopped, expired }: RetryOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  const timeout = new CancelSource();
  const ended = eitherSignal(eitherSignal(timeout.signal, stopped), signal);
  let last: KvsError | undefined;
  const timer =
    timeoutMs === Infinity
      ? undefined
      : clock.schedule(timeoutMs, () => timeout.cancel(expired(last)));
  try {
    for (;;) {
      throwIfCanceled(ended);
      try {
        return await orCanceled(attempt(), ended);
      } catch (error) {
        throwIfCanceled(ended);
        if (!isKvsError(error) || !error.retryable) throw error;
        last = error;
      }
      await sleep(clock, PAUSE_MS, ended);
    }
  } finally {
    timer?.cancel();
  }
}
