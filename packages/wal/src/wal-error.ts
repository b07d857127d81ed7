import { KvsError, type ErrorDetails, isKvsError, withoutCode } from "@kvs/env/internal";

/**
 * The error codes of the write-ahead log.
 *
 * - `WAL_BUSY` (retryable): the call conflicts with an unfinished `truncateAfter`, or with another call of the same
 *   reader; await that call first.
 * - `WAL_CLOSED`: the log is closed.
 * - `WAL_DAMAGED`: durable parts of the log are corrupt or missing, and were left unchanged; restore a backup, or
 *   replace the node.
 * - `WAL_DISCARDED`: `truncateAfter` has removed a record that the call was waiting for, or that
 *   the reader had already read past.
 * - `WAL_DISK_FULL` (retryable): there is no space for the next segment, so `write` fails and appended records stay in
 *   memory; free some space and try again.
 * - `WAL_KEY_UNKNOWN`: a record's encryption key is missing or destroyed; open the log with its keys.
 * - `WAL_NOT_AUTHENTIC`: an encrypted record has a valid checksum but fails authentication; it was tampered with, or
 *   the key is wrong.
 * - `WAL_POSITIONS_USED_UP`: the log has reached position 2^53; start a new log.
 * - `WAL_RECORD_TOO_LARGE`: a record is longer than `maxRecordBytes`.
 * - `WAL_SYNC_FAILED`: the log could not be synced, and refuses writes; stop the process, check the disk, and restart.
 * - `WAL_TRUNCATED`: the requested records were removed by `truncateBefore`.
 * - `WAL_UNSUPPORTED`: the log was written by a newer version of KVS; upgrade to read it.
 */
export type WalErrorCode =
  | "WAL_BUSY"
  | "WAL_CLOSED"
  | "WAL_RECORD_TOO_LARGE"
  | "WAL_DISK_FULL"
  | "WAL_SYNC_FAILED"
  | "WAL_DAMAGED"
  | "WAL_TRUNCATED"
  | "WAL_DISCARDED"
  | "WAL_KEY_UNKNOWN"
  | "WAL_NOT_AUTHENTIC"
  | "WAL_POSITIONS_USED_UP"
  | "WAL_UNSUPPORTED";

/** The log was closed before the call. */
export function closed(): KvsError<WalErrorCode> {
  const message = "the log is closed; open it again";
  return new KvsError("WAL_CLOSED", message, { outcome: "none" });
}

/** @param call The unfinished call that is in the way. */
export function busy(call: string): KvsError<WalErrorCode> {
  const message = `an earlier call to ${call} has not finished; await it first`;
  return new KvsError("WAL_BUSY", message, { outcome: "none", retryable: true });
}

export function recordTooLarge(length: number, max: number): KvsError<WalErrorCode> {
  const message = `a record of ${length} bytes exceeds the limit of ${max}; split it`;
  const details = { bytes: length, maxRecordBytes: max };
  return new KvsError("WAL_RECORD_TOO_LARGE", message, { outcome: "none", details });
}

/**
 * No room, or no file descriptor, for the next segment. The records stay buffered and go with the next `sync`: until they
 * are cut off, they may yet become durable.
 */
export function diskFull(cause: unknown, outcome: "none" | "unknown"): KvsError<WalErrorCode> {
  const advice = outcome === "none" ? "retry" : "sync again, or truncate the unsynced records";
  const message = `not enough disk space for the next log segment; free some space and ${advice}`;
  return new KvsError("WAL_DISK_FULL", message, { outcome, retryable: true, cause });
}

/** The end of a log in this process. What was not durable before may be, or may not. */
export function syncFailed(cause: unknown, outcome: "none" | "unknown"): KvsError<WalErrorCode> {
  const advice = isKvsError(cause, "DISK_LOCK_LOST")
    ? withoutCode(cause)
    : "stop the process, check the disk, and open the log again";
  const message = `the log could not be synced to disk and no longer accepts writes; ${advice}`;
  const details = isKvsError(cause) ? { ...cause.details, reported: cause.code } : {};
  return new KvsError("WAL_SYNC_FAILED", message, { outcome, cause, details });
}

/** Bytes that were durable are not what was written. Never repaired in silence. */
export function damaged(what: string, details: ErrorDetails): KvsError<WalErrorCode> {
  const message = `${what}; do not delete the log, but restore it from a backup or a replica`;
  return new KvsError("WAL_DAMAGED", message, { outcome: "none", details });
}

/** Which sealed fragment an error is about. */
export interface SealedPlace {
  readonly path: string;
  readonly offset: number;
  readonly position: number;
  readonly keyId: number;
}

/** A record can be read only with a key that nobody gave. */
export function keyUnknown(place: SealedPlace): KvsError<WalErrorCode> {
  const message =
    `the record in ${place.path} at offset ${place.offset} is encrypted with key ${place.keyId}, ` +
    "which is not available; open the log with the keys that it was written with";
  return new KvsError("WAL_KEY_UNKNOWN", message, { outcome: "none", details: { ...place } });
}

/** The key for new records is not among the keys. */
export function currentKeyUnknown(keyId: number): KvsError<WalErrorCode> {
  const message = `the current encryption key ${keyId} is not available; nothing was appended`;
  return new KvsError("WAL_KEY_UNKNOWN", message, { outcome: "none", details: { keyId } });
}

/** A sealed record with a sound checksum is not what was sealed in its place. */
export function notAuthentic(place: SealedPlace): KvsError<WalErrorCode> {
  const message =
    `the record in ${place.path} at offset ${place.offset} failed authentication with key ${place.keyId}; ` +
    "open the log with the keys that it was written with; if these are the right keys, the record " +
    "was tampered with, so restore the log from a backup or a replica";
  return new KvsError("WAL_NOT_AUTHENTIC", message, { outcome: "none", details: { ...place } });
}

/** A write is refused because the newest record cannot be decrypted, as `cause` explains. */
export function wrongKeys(cause: KvsError): KvsError {
  const message = `nothing was appended, because the newest record cannot be decrypted: ${withoutCode(cause)}`;
  return new KvsError(cause.code, message, { outcome: "none", details: cause.details, cause });
}

/** The records asked for were dropped by `truncateBefore`. */
export function truncated(position: number, head: number): KvsError<WalErrorCode> {
  const message = `position ${position} is no longer in the log, which was truncated and now begins at ${head}`;
  return new KvsError("WAL_TRUNCATED", message, { outcome: "none", details: { position, head } });
}

/** The record waited for was cut off by `truncateAfter`, or never written before `close`. */
export function discarded(lsn: number, position: number): KvsError<WalErrorCode> {
  const message = `the record at ${lsn} was discarded, because the log was truncated after ${position}`;
  return new KvsError("WAL_DISCARDED", message, { outcome: "none", details: { lsn, position } });
}

export function positionsUsedUp(position: number): KvsError<WalErrorCode> {
  const message =
    "the log has reached its maximum position, 2^53; start a new log from a checkpoint";
  const options = { outcome: "none", details: { position } } as const;
  return new KvsError("WAL_POSITIONS_USED_UP", message, options);
}

export function unsupported(path: string, version: number): KvsError<WalErrorCode> {
  const message = `${path} has the unsupported format ${version}; upgrade KVS to read it`;
  return new KvsError("WAL_UNSUPPORTED", message, { outcome: "none", details: { path, version } });
}

/** Failures that end when space, or a file descriptor, is free again; nothing was made durable. */
export function isNoSpace(error: unknown): boolean {
  return isKvsError(error, "DISK_FULL", "DISK_TOO_MANY_FILES");
}
