import { KvsError, type KvsErrorOptions } from "@kvs/env";

/**
 * Codes of continuous backups.
 *
 * - `ARCHIVE_TARGET_IN_USE`: the backup target belongs to another database, possibly the one from
 *   which this one was copied or restored. Choose another target. If the other database no longer
 *   exists, you can instead take over the timeline that the message names. A new, empty
 *   database does not start with such a target: mount the data's disk, or restore the backup.
 * - `ARCHIVE_GAP`: commits are missing from the backup target, so you cannot restore to a time between them and the next
 *   full backup. KVS starts that backup immediately. The message names the cause.
 * - `ARCHIVE_INCOMPLETE`: the database closed before its newest commits were backed up. Keep its folder, fix the cause that
 *   the message names, and open it again with the same backup target.
 * - `ARCHIVE_TOO_SLOW` (retryable): uploading a full backup or the newest commits took too long; use a faster backup
 *   target.
 * - `ARCHIVE_DAMAGED`: an object in the backup target is missing or damaged. If the message names a time range that is
 *   still intact, restore to a time in that range.
 * - `ARCHIVE_OUTSIDE_WINDOW`: the backups do not cover the requested time; choose a time in the range that the message
 *   names.
 * - `ARCHIVE_KEY_MISMATCH`: the backups are encrypted and you gave no key, or you gave a key and they are not encrypted.
 *   Supply their master key, or leave the key out.
 * - `ARCHIVE_UNKNOWN_VERSION`: the backups were written by a newer version of KVS; upgrade to read them.
 * - `ARCHIVE_PROOF_FAILED`: a restored store differs from the original. Take a new full backup, check the original for
 *   damage, and report the error as a bug.
 * - `ARCHIVE_FAILED` (retryable): your own key provider, backup target or source threw an error, which the message quotes.
 * - `ARCHIVE_STOPPED`: the continuous backup was stopped before your call finished.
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
  return archiveError("ARCHIVE_DAMAGED", `the backup object ${name} ${what}`, {
    details: { object: name },
  });
}
