import {
  DISK_ADVICE,
  type DiskErrorCode,
  KvsError,
  type Outcome,
  RETRYABLE_DISK_CODES,
} from "@kvs/env/internal";
import { isError } from "../is-error.ts";

/** What the system's error names mean here; any other is `DISK_IO`. */
const CODES: ReadonlyMap<string, DiskErrorCode> = new Map([
  ["ENOENT", "DISK_NOT_FOUND"],
  ["ENOTDIR", "DISK_NOT_FOUND"],
  ["EEXIST", "DISK_EXISTS"],
  ["EACCES", "DISK_DENIED"],
  ["EPERM", "DISK_DENIED"],
  ["EISDIR", "DISK_DENIED"],
  ["ETXTBSY", "DISK_DENIED"],
  ["ENOSPC", "DISK_FULL"],
  ["EDQUOT", "DISK_FULL"],
  ["EFBIG", "DISK_FULL"],
  ["EROFS", "DISK_READ_ONLY"],
  ["EMFILE", "DISK_TOO_MANY_FILES"],
  ["ENFILE", "DISK_TOO_MANY_FILES"],
  ["ENOTEMPTY", "DISK_NOT_EMPTY"],
]);

/** Windows reports a file in use as EBUSY or as EPERM, which is also its word for missing permissions. */
const HELD_ADVICE =
  "another program has it open, or permissions are missing: close that program, or exclude the folder from virus scans and file syncing";

/** Where an error came from. */
export interface DiskFault {
  /** What was tried, as a verb: `open`, `write`. */
  readonly operation: string;
  readonly path: string;
  /** What is known of the effect. Default: "none". */
  readonly outcome?: Outcome;
  /** In place of the advice of the error's code. */
  readonly advice?: string;
}

/** Makes the error of one code, with the advice that belongs to it. */
export function diskError(
  code: DiskErrorCode,
  fault: DiskFault,
  cause?: unknown,
): KvsError<DiskErrorCode> {
  const errno = errnoOf(cause);
  const system = errno === undefined ? "" : ` (${errno})`;
  const message = `cannot ${fault.operation} "${fault.path}"${system}; ${fault.advice ?? DISK_ADVICE[code]}`;
  return new KvsError(code, message, {
    outcome: fault.outcome ?? "none",
    retryable: RETRYABLE_DISK_CODES.includes(code),
    details: {
      path: fault.path,
      operation: fault.operation,
      ...(errno !== undefined && { errno }),
    },
    ...(cause !== undefined && { cause }),
  });
}

/** Turns what node:fs reports into an error of the disk; one that already is stays as it is. */
export function fromSystemError(error: unknown, fault: DiskFault): KvsError<DiskErrorCode> {
  if (error instanceof KvsError) return error as KvsError<DiskErrorCode>;
  const errno = errnoOf(error);
  if (process.platform === "win32" && (errno === "EBUSY" || errno === "EPERM")) {
    return diskError("DISK_DENIED", { ...fault, advice: HELD_ADVICE }, error);
  }
  const code = errno === undefined ? undefined : CODES.get(errno);
  return diskError(code ?? "DISK_IO", fault, error);
}

/** The name of a system's error: `ENOSPC`; `undefined` for all other errors. */
export function errnoOf(error: unknown): string | undefined {
  if (!isError(error) || error instanceof KvsError || !("code" in error)) {
    return undefined;
  }
  return typeof error.code === "string" ? error.code : undefined;
}
