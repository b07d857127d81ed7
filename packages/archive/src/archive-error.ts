import { KvsError, type KvsErrorOptions } from "@kvs/env";

/**
 * Codes of continuous backups.
 *
 * - `ARCHIVE_TARGET_IN_USE`: the target holds the backups of another database, or of this one's original; choose another
 *   target, or take over the timeline that the message names.
 * - `ARCHIVE_GAP`: commits did not reach the target, or were removed from it, so the time until the next full backup cannot be
 *   restored; that backup is taken at once, and the message names the cause.
 * - `ARCHIVE_INCOMPLETE`: the database has closed before its newest commits could be restored from the target; keep its folder,
 *   remove the cause that the message names, and open it again with the same target.
 * - `ARCHIVE_TOO_SLOW` (retryable): the target takes a full backup or the last commits too slowly; use a faster one.
 * - `ARCHIVE_DAMAGED`: an object in the target is missing or damaged; restore a moment of the window that the message names.
 * - `ARCHIVE_OUTSIDE_WINDOW`: the backups do not cover this moment; choose one of the window that the message names.
 * - `ARCHIVE_KEY_MISMATCH`: the backups are encrypted and no key was given, or the other way round.
 * - `ARCHIVE_UNKNOWN_VERSION`: a newer program wrote the backups; use that program.
 * - `ARCHIVE_PROOF_FAILED`: a restored store differs from its source; take a new full backup, check the source's store, and report it.
 * - `ARCHIVE_FAILED` (retryable): a key provider, target or source of your own has thrown an error; the message has it.
 * - `ARCHIVE_STOPPED`: the backup was stopped before it had done what was asked.
 */
export type ArchiveErrorCode =
  | "ARCHIVE_TARGET_IN_USE"
  | "ARCHIVE_GAP"
  | "ARCHIVE_INCOMPLETE"
  | "ARCHIVE_TOO_SLOW"
  | "ARCHIVE_DAMAGED"
  | "ARCHIVE_OUTSIDE_WINDOW"
  | "ARCHIVE_KEY_MISMATCH"
  | "ARCHIVE_UNKNOWN_VERSION"
  | "ARCHIVE_PROOF_FAILED"
  | "ARCHIVE_FAILED"
  | "ARCHIVE_STOPPED";

export function archiveError(
  code: ArchiveErrorCode,
  message: string,
  options: Partial<KvsErrorOptions> = {},
): KvsError<ArchiveErrorCode> {
  return new KvsError(code, message, { outcome: "none", ...options });
}

/** @param what Continues the sentence "the object NAME …". */
export function damagedObject(name: string, what: string): KvsError<ArchiveErrorCode> {
  return archiveError("ARCHIVE_DAMAGED", `the object ${name} ${what}`, {
    details: { object: name },
  });
}
