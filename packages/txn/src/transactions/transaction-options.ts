import { requireOneOf } from "@kvs/env/internal";

/**
 * What a transaction sees of others.
 *
 * - `read-committed`: each statement sees what was committed before it. Writes wait for each other.
 * - `snapshot`: all of it sees one moment; a key that another wrote since cannot be written.
 * - `serializable`: as if the transactions had run one after the other, in an order that agrees with
 *   real time.
 */
export type Isolation = "read-committed" | "snapshot" | "serializable";

/** When writes are locked: as they are made, or at commit. */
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
  /** Rolls the transaction back after this many milliseconds without a call. Default: 60,000. */
  readonly timeoutMs?: number;
  /** How long a write waits for a lock. Default: 5000, which is less than a client's timeout. */
  readonly lockTimeoutMs?: number;
  /**
   * For those who evaluate its writes, at `snapshot`: once it has read, a write that changes nothing takes no lock, and so
   * meets no conflict. Default: false.
   */
  readonly locksOnlyChanges?: boolean;
  /** The id of the failed attempt that it repeats, whose priority it inherits. An unknown id is ignored. */
  readonly retryOf?: string | undefined;
  /** An id that no other transaction has, in place of one of the store's own. Such a transaction cannot be joined. */
  readonly id?: string | undefined;
  /** Who may repeat it: a retry with the same name here. Without one, no retry inherits from it. */
  readonly database?: string | undefined;
  /** The owner, as `MemoryBudget` takes it, whose shares of the open transactions and of their memory it uses. */
  readonly shareOwner?: string | undefined;
  /** Lowers the limit on the bytes of its writes. */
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
  const { locksOnlyChanges = false, database, shareOwner, writeBytesMax } = given;
  requireOneOf("isolation", isolation, ISOLATIONS);
  requireOneOf("mode", mode, MODES);
  return {
    id: given.id,
    isolation,
    mode,
    readOnly,
    timeoutMs,
    lockTimeoutMs,
    locksOnlyChanges,
    database,
    shareOwner,
    writeBytesMax,
  };
}
