import { requireOneOf } from "@kvs/env/internal";

/**
 * The isolation level of a transaction.
 *
 * - `read-committed`: each statement sees the data that was committed before it. Writes of the same
 *   key wait for each other.
 * - `snapshot`: the whole transaction reads one snapshot, and cannot write a key that another
 *   transaction has written since.
 * - `serializable`: transactions behave as if they had run one at a time, in an order that is
 *   consistent with real time.
 */
export type Isolation = "read-committed" | "snapshot" | "serializable";

/**
 * When a transaction locks the keys that it writes: at each write (`pessimistic`), or at the commit
 * (`optimistic`).
 */
export type TransactionMode = "pessimistic" | "optimistic";

export interface TransactionOptions {
  /** The isolation level. Default: `serializable`. */
  readonly isolation?: Isolation;
  /**
   * When a write locks its key: at once (`pessimistic`), or only at the commit (`optimistic`).
   * Default: `pessimistic`.
   */
  readonly mode?: TransactionMode;
  /** Makes the transaction read-only, so that it never waits or conflicts. Default: false. */
  readonly readOnly?: boolean;
  /**
   * Rolls the transaction back after it has been idle for this many milliseconds. Default: 60,000.
   */
  readonly timeoutMs?: number;
  /**
   * How many milliseconds a write waits for a lock. Default: 5000, which is less than a client's
   * timeout.
   */
  readonly lockTimeoutMs?: number;
  /**
   * Names a pool of connections, of which each waiting call of the transaction holds one. If 64
   * transactions of the pool are waiting, this one fails instead, and can be retried. So the
   * transactions that they wait for still get a connection. Default: none.
   */
  readonly connectionPool?: string | undefined;
  /**
   * Tells the query layer not to lock a row for a write that changes nothing, so that such a write
   * cannot conflict. It is meant for `snapshot` isolation, and applies after the transaction's
   * first read. Default: false.
   */
  readonly locksOnlyChanges?: boolean;
  /**
   * The id of the failed transaction that this one retries, and whose priority it inherits. An
   * unknown id is ignored.
   */
  readonly retryOf?: string | undefined;
  /**
   * A unique id to use instead of one that the store generates. Other callers cannot join such a
   * transaction with the `joins` option of `begin`.
   */
  readonly id?: string | undefined;
  /**
   * The name of the transaction's database. A retry inherits this transaction's priority only if it
   * gives the same name. Without a name, no retry inherits it.
   */
  readonly database?: string | undefined;
  /**
   * The tenant or account that this transaction is charged to. The transaction counts against that
   * owner's limits on open transactions and on write memory. See `MemoryBudget`.
   */
  readonly shareOwner?: string | undefined;
  /** Lowers the limit on the total size of this transaction's writes, in bytes. */
  readonly writeBytesMax?: number | undefined;
}

const TIMEOUT_MS_DEFAULT = 60_000;
export const LOCK_TIMEOUT_MS_DEFAULT = 5000;
const ISOLATIONS: readonly Isolation[] = ["read-committed", "snapshot", "serializable"];
const MODES: readonly TransactionMode[] = ["pessimistic", "optimistic"];

export type ResolvedTransactionOptions = Required<Omit<TransactionOptions, "retryOf" | "id">> &
  Pick<TransactionOptions, "id">;

export function resolveTransactionOptions(
  options: TransactionOptions | Isolation = {},
): ResolvedTransactionOptions {
  const given: TransactionOptions = typeof options === "string" ? { isolation: options } : options;
  const { isolation = "serializable", mode = "pessimistic", readOnly = false } = given;
  const { timeoutMs = TIMEOUT_MS_DEFAULT, lockTimeoutMs = LOCK_TIMEOUT_MS_DEFAULT } = given;
  const { locksOnlyChanges = false, connectionPool, database, shareOwner, writeBytesMax } = given;
  requireOneOf("isolation", isolation, ISOLATIONS);
  requireOneOf("mode", mode, MODES);
  return {
    id: given.id,
    isolation,
    mode,
    readOnly,
    timeoutMs,
    lockTimeoutMs,
    connectionPool,
    locksOnlyChanges,
    database,
    shareOwner,
    writeBytesMax,
  };
}
