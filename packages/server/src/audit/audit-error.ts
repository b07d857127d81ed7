import { KvsError, type KvsErrorOptions } from "@kvs/env";

/**
 * Codes of the audit log.
 *
 * - `AUDIT_BAD_KEY`: the file with the audit log's keys is missing or malformed, or lacks a key that the log names; the message says which.
 * - `AUDIT_NO_POSITION`: the audit log does not have the record to continue from: its file was removed, or the log was cut or replaced. Run `kvsctl audit verify`, then begin at the first record that is there.
 * - `AUDIT_UNAVAILABLE` (retryable): the audit log cannot be written, and the server is set to execute nothing without it; free or repair its disk.
 * - `AUDIT_UNREADABLE`: there is no audit log in the folder, or a file was converted to another encoding; the message says what to do.
 */
export type AuditErrorCode =
  | "AUDIT_BAD_KEY"
  | "AUDIT_NO_POSITION"
  | "AUDIT_UNAVAILABLE"
  | "AUDIT_UNREADABLE";

/** Makes the error; the caller throws it. Nothing happened, unless an outcome is given. */
export function auditError(
  code: AuditErrorCode,
  message: string,
  options: Partial<KvsErrorOptions> = {},
): KvsError<AuditErrorCode> {
  const retryable = code === "AUDIT_UNAVAILABLE";
  return new KvsError(code, message, { outcome: "none", retryable, ...options });
}
