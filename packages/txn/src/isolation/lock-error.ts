import { KvsError, type Semaphore } from "@kvs/env/internal";

/**
 * The error codes of lock waits.
 *
 * - `TXN_DEADLOCK` (retryable): this transaction was the youngest in a deadlock, and was rolled back; retry it.
 * - `TXN_LOCK_TIMEOUT` (retryable): another transaction held the lock for too long; retry this one.
 * - `TXN_TOO_MANY_WAITS` (retryable): too many transactions are waiting for locks; retry later.
 */
export type LockErrorCode = "TXN_DEADLOCK" | "TXN_LOCK_TIMEOUT" | "TXN_TOO_MANY_WAITS";

/**
 * One edge of a deadlock cycle: a transaction, the key that it waits for, and the transaction that
 * blocks it.
 */
export interface DeadlockStep {
  readonly transaction: string;
  readonly key: string;
  readonly waitsFor: string;
  /** The location in the user's code where the transaction requested the key, if it is known. */
  readonly site: string | undefined;
}

/** The circle, for the one who leaves it. */
export function deadlockError(
  victim: string,
  cycle: readonly DeadlockStep[],
): KvsError<LockErrorCode> {
  const steps = cycle.map(({ transaction, key, waitsFor, site }) => {
    const where = site === undefined ? "" : ` (requested at ${site})`;
    return `${transaction} waits for ${key}${where}, blocked by ${waitsFor}`;
  });
  const message =
    `transaction ${victim} was rolled back because it is the youngest of ${cycle.length} transactions in a deadlock: ` +
    `${steps.join("; ")}. Retry the transaction`;
  const details = { transaction: victim, cycle: cycle.map((step) => step.transaction).join(" > ") };
  return new KvsError("TXN_DEADLOCK", message, { outcome: "none", retryable: true, details });
}

export function lockTimeoutError(wait: {
  readonly transaction: string;
  readonly key: string;
  readonly holder: string;
  readonly timeoutMs: number;
}): KvsError<LockErrorCode> {
  const { transaction, key, holder, timeoutMs } = wait;
  const message =
    `transaction ${transaction} timed out after ${timeoutMs} ms waiting for a lock on ${key}, held by ${holder}; ` +
    "retry the transaction, or increase its lock timeout";
  const details = { transaction, key, holder, timeoutMs };
  return new KvsError("TXN_LOCK_TIMEOUT", message, { outcome: "none", retryable: true, details });
}

/** @param owner The one whose share of the waits the transaction uses. */
export function tooManyWaits(
  transaction: string,
  waits: Semaphore,
  owner: string | undefined,
): KvsError<LockErrorCode> {
  const { isShare, limit } = waits.reachedLimit(owner);
  const problem = isShare
    ? `${owner} has reached its limit of ${limit} transactions waiting for locks`
    : `too many transactions are waiting for locks (the limit is ${limit})`;
  const message = `${problem}; retry transaction ${transaction} later`;
  const details = { transaction, limit };
  return new KvsError("TXN_TOO_MANY_WAITS", message, { outcome: "none", retryable: true, details });
}
