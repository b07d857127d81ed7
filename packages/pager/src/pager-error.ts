import { type ErrorDetails, KvsError, isKvsError } from "@kvs/env";
import { PAGE_BYTES } from "./page-header.ts";

/**
 * The error codes of the pager.
 *
 * - `PAGER_CORRUPT_PAGE`: a page is corrupt on disk; restore a backup.
 * - `PAGER_NOT_AUTHENTIC`: an encrypted page has a valid checksum but fails authentication; treat it as forged.
 * - `PAGER_KEY_UNKNOWN`: a page is encrypted with a key that is missing; open the store with its keys.
 * - `PAGER_LOST_WRITE`: the disk returned an outdated page; check the disk, and restore a backup.
 * - `PAGER_NO_HEADER`: both copies of the page file's header are damaged; restore a backup.
 * - `PAGER_UNKNOWN_VERSION`: the page file was written by a newer version of KVS; upgrade to read it.
 * - `PAGER_WRITE_FAILED`: a page could not be written or synced, so writes have stopped; check the disk, and reopen the
 *   store.
 * - `PAGER_FILE_FULL`: the page file has reached the highest page number.
 * - `PAGER_CLOSED`: the pager is closed.
 */
export type PagerErrorCode =
  | "PAGER_CORRUPT_PAGE"
  | "PAGER_NOT_AUTHENTIC"
  | "PAGER_KEY_UNKNOWN"
  | "PAGER_LOST_WRITE"
  | "PAGER_NO_HEADER"
  | "PAGER_UNKNOWN_VERSION"
  | "PAGER_WRITE_FAILED"
  | "PAGER_FILE_FULL"
  | "PAGER_CLOSED";

/**
 * The reason why a page is considered corrupt.
 *
 * - `short`: the file ends before the page does.
 * - `checksum`: the page's bytes do not match its checksum.
 *
 * In the remaining cases, the checksum is valid.
 *
 * - `type`, `flags`: the field has a value that is invalid for a page at this position.
 * - `lsn`: the page's LSN is not a valid log position.
 * - `page-id`, `file-id`: the page belongs elsewhere, so a write or a read was misdirected.
 * - `log-end`: the page is newer than the end of the log, so the log has lost records.
 */
export type CorruptionReason =
  | "checksum"
  | "type"
  | "flags"
  | "lsn"
  | "page-id"
  | "file-id"
  | "short"
  | "log-end";

/** The reason why a page is invalid, with the expected value and the value found. */
export interface PageFault {
  readonly reason: CorruptionReason;
  readonly expected: number;
  readonly found: number;
}

export function corruptPage(
  path: string,
  page: number,
  offset: number,
  fault: PageFault,
): KvsError<PagerErrorCode> {
  const { reason, expected, found } = fault;
  const message = `page ${page} of ${path} is damaged (${reason}); restore a backup`;
  const details = { path, page, offset, expected, found, reason };
  return new KvsError("PAGER_CORRUPT_PAGE", message, { outcome: "none", details });
}

/** @param keyId 0 if the page is plain, and must not be. */
export function notAuthentic(path: string, page: number, keyId: number): KvsError<PagerErrorCode> {
  const what = keyId === 0 ? "is not encrypted" : `failed authentication with key ${keyId}`;
  const message = `page ${page} of ${path} ${what}; it may have been tampered with, so restore a backup`;
  const details = { path, page, offset: page * PAGE_BYTES, keyId };
  return new KvsError("PAGER_NOT_AUTHENTIC", message, { outcome: "none", details });
}

export function keyUnknown(path: string, page: number, keyId: number): KvsError<PagerErrorCode> {
  const message =
    `page ${page} of ${path} is encrypted with key ${keyId}, which is not available; ` +
    "open the store with its keys";
  const details = { path, page, keyId };
  return new KvsError("PAGER_KEY_UNKNOWN", message, { outcome: "none", details });
}

export function lostWrite(
  path: string,
  page: number,
  expected: number,
  found: number,
): KvsError<PagerErrorCode> {
  const message =
    `page ${page} of ${path} was written with LSN ${expected}, but the disk returned LSN ${found}; ` +
    "a write was lost, so check the disk and restore a backup";
  const details = { path, page, offset: page * PAGE_BYTES, expected, found };
  return new KvsError("PAGER_LOST_WRITE", message, { outcome: "none", details });
}

export function noHeader(path: string): KvsError<PagerErrorCode> {
  const message = `both copies of the header of ${path} are damaged; restore a backup`;
  return new KvsError("PAGER_NO_HEADER", message, { outcome: "none", details: { path } });
}

export function unknownVersion(
  path: string,
  found: number,
  known: number,
): KvsError<PagerErrorCode> {
  const message = `${path} has format ${found}, but this version of KVS supports up to ${known}; upgrade to read it`;
  const details = { path, found, known };
  return new KvsError("PAGER_UNKNOWN_VERSION", message, { outcome: "none", details });
}

/** The end of a pager in this process. The log still has everything. */
export function writeFailed(path: string, cause: unknown): KvsError<PagerErrorCode> {
  const message =
    `a page of ${path} could not be written, so all writes have stopped; ` +
    "stop the process, check the disk, and reopen the store to recover from the log";
  const details: ErrorDetails = isKvsError(cause) ? { path, reported: cause.code } : { path };
  return new KvsError("PAGER_WRITE_FAILED", message, { outcome: "unknown", details, cause });
}

export function fileFull(path: string, pages: number): KvsError<PagerErrorCode> {
  const message = `${path} has reached the maximum of ${pages} pages; move data to another store`;
  return new KvsError("PAGER_FILE_FULL", message, { outcome: "none", details: { path, pages } });
}

export function closed(path: string): KvsError<PagerErrorCode> {
  const message = `the pager of ${path} is closed; open it again`;
  return new KvsError("PAGER_CLOSED", message, { outcome: "none", details: { path } });
}

/** No room to grow, and nothing happened. */
export function diskFull(path: string, cause: unknown): KvsError<"DISK_FULL"> {
  const message = `${path} cannot grow, because the disk is full; free some space and retry`;
  const details = { path };
  return new KvsError("DISK_FULL", message, { outcome: "none", retryable: true, details, cause });
}
