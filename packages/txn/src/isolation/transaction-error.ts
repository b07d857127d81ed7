import { type ErrorDetails, KvsError, type MemoryBudget } from "@kvs/env";
import { txnError } from "../base/txn-error.ts";
import { keyOfLockKey, treeOfLockKey } from "./lock-key.ts";

/**
 * The error codes of transactions.
 *
 * - `TXN_CONFLICT` (retryable): another transaction changed data that this one read or wrote. This transaction had no
 *   effect, so retry it.
 * - `TXN_ENDED`: the transaction is already committed or rolled back; begin a new one.
 * - `TXN_READ_ONLY`: the transaction or the database is read-only; the message says why.
 * - `TXN_TOO_LARGE`: the writes are too large for one commit; split them. An open transaction stays open. Outside a
 *   transaction, `updateMany` and `deleteMany` can commit in parts with `{ atomic: false }`.
 * - `TXN_TIMEOUT` (retryable): the transaction was idle for too long, and was rolled back; retry it.
 * - `TXN_SNAPSHOT_TOO_OLD` (retryable): the transaction was open so long that the versions it reads were removed; retry
 *   it.
 * - `TXN_TOO_MANY` (retryable): too many transactions are open; retry later.
 * - `TXN_PREPARED_EXISTS`: this id was already used for a prepared transaction; choose another id.
 * - `TXN_TOO_MANY_PREPARED` (retryable): too many transactions are prepared; commit or roll back some.
 * - `TXN_UNKNOWN_PREPARED`: no prepared transaction has this id. It was never prepared here, or it has ended and been
 *   forgotten. Ask its coordinator for the outcome.
 * - `TXN_PREPARE_UNSUPPORTED`: this store does not support prepared transactions; commit directly.
 * - `TXN_PREPARED_DECIDED`: you tried to commit a prepared transaction that was already rolled back, or to roll back one
 *   that was already committed. The earlier decision stands.
 */
export type TransactionErrorCode =
  | "TXN_CONFLICT"
  | "TXN_ENDED"
  | "TXN_READ_ONLY"
  | "TXN_TOO_LARGE"
  | "TXN_TIMEOUT"
  | "TXN_SNAPSHOT_TOO_OLD"
  | "TXN_TOO_MANY"
  | "TXN_PREPARED_EXISTS"
  | "TXN_TOO_MANY_PREPARED"
  | "TXN_UNKNOWN_PREPARED"
  | "TXN_PREPARE_UNSUPPORTED"
  | "TXN_PREPARED_DECIDED";

const RETRYABLE: ReadonlySet<TransactionErrorCode> = new Set<TransactionErrorCode>([
  "TXN_CONFLICT",
  "TXN_TIMEOUT",
  "TXN_SNAPSHOT_TOO_OLD",
  "TXN_TOO_MANY",
  "TXN_TOO_MANY_PREPARED",
]);

/** Makes an error of a transaction that changed nothing. */
export function transactionError(
  code: TransactionErrorCode,
  message: string,
  details: ErrorDetails = {},
): KvsError<TransactionErrorCode> {
  return new KvsError(code, message, { outcome: "none", retryable: RETRYABLE.has(code), details });
}

/** Another changed this key, described for people, in between. */
export function conflictError(
  id: string,
  key: string,
  isOfRead = false,
): KvsError<TransactionErrorCode> {
  const message = `${key} was changed by another writer while transaction ${id} was open; retry the transaction`;
  const details = { transaction: id, key, ...(isOfRead && { conflictOf: "read" }) };
  return transactionError("TXN_CONFLICT", message, details);
}

/** The error of a transaction or write that has read an undecided commit, which then failed. */
export function lostPredecessorError(): KvsError<TransactionErrorCode> {
  const message =
    "the transaction has read the writes of another commit, which then failed; retry the transaction";
  return transactionError("TXN_CONFLICT", message);
}

export function tooOldToValidate(id: string): KvsError<TransactionErrorCode> {
  const message =
    `too many other writes were made while transaction ${id} was open, ` +
    "so conflicts can no longer be detected; retry the transaction";
  return transactionError("TXN_CONFLICT", message, { transaction: id });
}

/** A key for people: as text if it is printable, else as bytes. */
export function describeLockKey(lockKey: string): string {
  const key = keyOfLockKey(lockKey);
  const isText = key.every((byte) => byte >= 0x20 && byte < 0x7f);
  const text = isText
    ? JSON.stringify(String.fromCharCode(...key))
    : `0x${[...key].map((byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  return `key ${text} of tree ${treeOfLockKey(lockKey)}`;
}

/** The transaction is over, or about to be. */
export function endedError(id: string, how: string): KvsError<TransactionErrorCode> {
  return transactionError("TXN_ENDED", `transaction ${id} ${how}; start a new transaction`, {
    transaction: id,
  });
}

/** The transaction stays open, although the code is that of an ended one. */
export function unknownSavepointError(id: string): KvsError<TransactionErrorCode> {
  const message = `transaction ${id} has no such savepoint, or has already rolled back past it`;
  return transactionError("TXN_ENDED", message, { transaction: id });
}

/** It was prepared: there is nothing left to do with it here. `runTransaction` looks for `preparedAs`. */
export function preparedError(id: string, globalId: string): KvsError<TransactionErrorCode> {
  const name = JSON.stringify(globalId);
  const message = `transaction ${id} is prepared as ${name}; finish it with commitPrepared or rollbackPrepared`;
  return transactionError("TXN_ENDED", message, { transaction: id, preparedAs: globalId });
}

export function readOnlyError(id: string): KvsError<TransactionErrorCode> {
  const message =
    `transaction ${id} is read-only; ` +
    "to write, neither the transaction nor the database may have the option readOnly";
  return transactionError("TXN_READ_ONLY", message, { transaction: id });
}

/** Others hold what it needs: it may go on later, or be begun again. */
export function noMemoryError(
  id: string,
  memory: MemoryBudget,
  owner: string | undefined,
): KvsError {
  const problem =
    owner === undefined
      ? `the writes of all open transactions have reached the memory limit of ${memory.limitBytes} bytes`
      : `the open transactions of ${owner} need more memory for writes than its limit of ${memory.shareOf(owner)} bytes`;
  const message = `${problem}; retry later (transaction ${id} is still open)`;
  return txnError("TXN_OVERLOADED", message, { retryable: true, details: { transaction: id } });
}

export function tooLargeError(
  id: string,
  bytes: number,
  limit: number,
): KvsError<TransactionErrorCode> {
  const message = `transaction ${id} would write ${bytes} bytes, but the limit is ${limit}; split it`;
  return transactionError("TXN_TOO_LARGE", message, { transaction: id });
}
