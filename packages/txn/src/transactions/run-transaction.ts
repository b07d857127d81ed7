import { type Environment, backoffDelayMs, isKvsError, sleep } from "@kvs/env/internal";
import { type TransactionOptions } from "../isolation/transaction-options.ts";
import { DEADLINE_MS_DEFAULT } from "./retries.ts";
import { type Transaction } from "./transaction.ts";
import { type Transactions } from "./transactions.ts";

/** The options of `store.transaction`. */
export interface RetryOptions extends Pick<
  TransactionOptions,
  "isolation" | "mode" | "readOnly" | "timeoutMs" | "lockTimeoutMs"
> {
  /** The maximum number of attempts. Default: no limit. */
  readonly attempts?: number | undefined;
  /** No further attempt begins after this many milliseconds. Default: 30,000. */
  readonly deadlineMs?: number | undefined;
}

/** The pause before a retry is a random fraction of this delay. */
const RETRY = { firstMs: 2, maxMs: 500 };

/** Implements `OpenedStore.transaction`. A retry inherits priority, as retries.ts describes. */
export async function runTransaction<R>(
  { clock, random }: Environment,
  transactions: Transactions,
  body: (transaction: Transaction) => R,
  { attempts, deadlineMs = DEADLINE_MS_DEFAULT, ...options }: RetryOptions,
): Promise<Awaited<R>> {
  const endMs = clock.monotonicMs() + deadlineMs;
  let transaction: Transaction | undefined;
  for (let attempt = 1; ; attempt++) {
    try {
      // Only a transaction that names a database passes its priority on.
      transaction = transactions.begin({ ...options, database: "", retryOf: transaction?.id });
      await transactions.reserve(transaction, { timeLeftMs: endMs - clock.monotonicMs() });
      const result = await body(transaction);
      await transaction.commit();
      return result;
    } catch (error) {
      await transaction?.[Symbol.asyncDispose]();
      const restMs = endMs - clock.monotonicMs();
      const mayRetry = isKvsError(error) && error.retryable && error.outcome === "none";
      if (!mayRetry || attempt === attempts || restMs <= 0) throw error;
      await sleep(clock, Math.min(backoffDelayMs(RETRY, attempt) * random.nextFloat(), restMs));
    }
  }
}
