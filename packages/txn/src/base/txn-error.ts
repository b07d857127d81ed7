import {
  type ErrorDetails,
  KvsError,
  type Outcome,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";

/**
 * The error codes of the store.
 *
 * - `TXN_POISONED`: the store refuses writes after an earlier failure; close and reopen it to recover.
 * - `TXN_CLOSED`: the store is closed.
 * - `TXN_KEY_TOO_LARGE`: a key is longer than the limit; nothing was written.
 * - `TXN_VALUE_TOO_LARGE`: a value is longer than the limit; nothing was written.
 * - `TXN_BATCH_TOO_LARGE`: the batch exceeds the limit, and nothing was written; split it.
 * - `TXN_OVERLOADED` (retryable): too many writes are waiting, or open transactions have used up their memory; retry
 *   later. Nothing was written, and an open transaction stays open.
 * - `TXN_DAMAGED_BATCH`: the bytes are not a valid batch.
 * - `TXN_UNKNOWN_TREE`: there is no tree with this number.
 * - `TXN_TREE_NOT_EMPTY`: a bulk load needs an empty tree; write batches instead.
 * - `TXN_SNAPSHOT_CLOSED`: the snapshot was closed; open another one.
 * - `TXN_DAMAGED_LOG`: a log record is invalid; restore a backup.
 * - `TXN_DAMAGED_CATALOG`: the list of trees is invalid; restore a backup.
 * - `TXN_DAMAGED_PREPARED`: the record of a prepared transaction is invalid; restore a backup.
 * - `TXN_NO_STORE`: this directory holds no KVS data; check the path.
 * - `TXN_DAMAGED_STORE`: files of the store are missing or too short; restore a backup.
 * - `TXN_DAMAGED_KEYS`: the file that holds the store's encryption keys is damaged, was altered, or belongs to another
 *   store; restore a backup.
 * - `TXN_KEYS_REQUIRED`: the store is encrypted; open it with a provider of its master key.
 * - `TXN_NOT_ENCRYPTED`: the store is not encrypted; open it with a key provider first.
 * - `TXN_TOO_MANY_KEYS` (retryable): earlier key rotations are not complete; retry later.
 * - `TXN_UNKNOWN_VERSION`: the file was written by a newer version of KVS; upgrade to read it.
 * - `TXN_DAMAGED_COPY`: the file is damaged, incomplete or not a backup; use another.
 * - `TXN_COPY_OUTDATED` (retryable): the data format changed during the backup; retry the backup.
 * - `TXN_STORE_EXISTS`: the directory already has a store; restore into an empty one.
 * - `TXN_DAMAGED_TEMPORARY`: a query's temporary file is corrupt; check the disk, and retry the query.
 * - `TXN_RESTORE_INCOMPLETE`: a restore into this directory was interrupted; run the restore again.
 */
export type TxnErrorCode =
  | "TXN_POISONED"
  | "TXN_CLOSED"
  | "TXN_KEY_TOO_LARGE"
  | "TXN_VALUE_TOO_LARGE"
  | "TXN_BATCH_TOO_LARGE"
  | "TXN_OVERLOADED"
  | "TXN_DAMAGED_BATCH"
  | "TXN_UNKNOWN_TREE"
  | "TXN_TREE_NOT_EMPTY"
  | "TXN_SNAPSHOT_CLOSED"
  | "TXN_DAMAGED_LOG"
  | "TXN_DAMAGED_CATALOG"
  | "TXN_DAMAGED_PREPARED"
  | "TXN_NO_STORE"
  | "TXN_DAMAGED_STORE"
  | "TXN_DAMAGED_KEYS"
  | "TXN_KEYS_REQUIRED"
  | "TXN_NOT_ENCRYPTED"
  | "TXN_TOO_MANY_KEYS"
  | "TXN_UNKNOWN_VERSION"
  | "TXN_DAMAGED_COPY"
  | "TXN_COPY_OUTDATED"
  | "TXN_STORE_EXISTS"
  | "TXN_DAMAGED_TEMPORARY"
  | "TXN_RESTORE_INCOMPLETE";

export interface TxnErrorOptions {
  readonly outcome?: Outcome;
  readonly retryable?: boolean;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}

/** Makes an error of this package; its outcome is "none" unless given. */
export function txnError(
  code: TxnErrorCode,
  message: string,
  options: TxnErrorOptions = {},
): KvsError<TxnErrorCode> {
  return new KvsError(code, message, { outcome: "none", ...options });
}

/** The error for a caller whose batch may still take effect, and then under this version. */
export function inDoubtUntil(error: KvsError, version: number): KvsError {
  const { code, outcome, retryable } = error;
  const details = { ...error.details, version };
  return new KvsError(code, withoutCode(error), { outcome, retryable, details, cause: error });
}

/** What every call gets after `close`. */
export function closedError(): KvsError<TxnErrorCode> {
  return txnError("TXN_CLOSED", "the store is closed; open it again");
}

/** What a store with `readOnly` answers to a write. Transactions have the same code. */
export function readOnlyStore(path: string): KvsError {
  const message = `"${path}" was opened with readOnly; open it without that option to write`;
  return new KvsError("TXN_READ_ONLY", message, { outcome: "none", details: { path } });
}

/** The header that a copy began with does not fit what came after it. */
export function outdatedCopy(): KvsError<TxnErrorCode> {
  const message = "the store's data format was upgraded during the backup; retry the backup";
  return txnError("TXN_COPY_OUTDATED", message, { retryable: true });
}

/** What a plain store answers to questions about keys. */
export function notEncrypted(): KvsError<TxnErrorCode> {
  const message = "the store is not encrypted; open it with a key provider first";
  return txnError("TXN_NOT_ENCRYPTED", message);
}

/** The error, of any layer, for a caller whose request certainly has no effect. */
export function withoutEffect(error: unknown): unknown {
  if (!isKvsError(error) || error.outcome === "none") return error;
  const { code, retryable } = error;
  const { version: _version, ...details } = error.details; // under which another's batch may take effect
  return new KvsError(code, withoutCode(error), {
    outcome: "none",
    retryable,
    details,
    cause: error,
  });
}

/**
 * Returns whether an error means that a read hit a damaged or unreadable part of the store's file.
 */
export function isStoreDamage(error: unknown): boolean {
  return error instanceof KvsError && DAMAGE_CODES.has(error.code);
}

const DAMAGE_CODES: ReadonlySet<string> = new Set([
  "PAGER_CORRUPT_PAGE",
  "PAGER_NOT_AUTHENTIC",
  "PAGER_KEY_UNKNOWN",
  "PAGER_LOST_WRITE",
  "PAGER_NO_HEADER",
  "BTREE_DAMAGED_OP",
  "BTREE_DAMAGED_PAGE",
  "BTREE_DAMAGED_VALUE",
  "TXN_DAMAGED_CATALOG",
  "TXN_DAMAGED_LOG",
  "TXN_DAMAGED_STORE",
  "DISK_IO",
]);
