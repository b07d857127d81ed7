import { type DiskErrorCode, KvsError, type Outcome } from "@kvs/env";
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

const ADVICE: Readonly<Record<DiskErrorCode, string>> = {
  DISK_NOT_FOUND: "no such file or directory: check the path",
  DISK_EXISTS: "the path already exists: choose another, or remove the existing file or directory",
  DISK_DENIED: "access was denied: check the file's owner, permissions and type",
  DISK_FULL: "no space is left, or a quota or size limit is reached: free space, then try again",
  DISK_IO: "the device or file system failed: check the kernel log",
  DISK_SYNC_FAILED:
    "recent writes may not have reached the disk: close and reopen the store to recover from the log",
  DISK_READ_ONLY: "the file or its file system is read-only: open or mount it for writing",
  DISK_TOO_MANY_FILES: "too many files are open: raise the limit (ulimit -n)",
  DISK_LOCKED: "another process is using it: stop that process first",
  DISK_LOCK_LOST:
    "the lock file was removed or replaced, or another process took the lock: " +
    "close the store, check for such a process, and reopen the store",
  DISK_LOCK_UNRELIABLE: "file locks do not keep other processes out: use a local disk",
  DISK_NOT_EMPTY: "the directory is not empty: remove its contents first",
  DISK_CLOSED: "the file has already been closed: open it again",
};

/** Windows reports a file in use as EBUSY or as EPERM, which is also its word for missing permissions. */
const HELD_ADVICE =
  "another program has it open, or permissions are missing: close that program, or exclude the folder from virus scans and file syncing";

const RETRYABLE: readonly DiskErrorCode[] = ["DISK_FULL", "DISK_TOO_MANY_FILES"];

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
  const message = `cannot ${fault.operation} "${fault.path}"${system}; ${fault.advice ?? ADVICE[code]}`;
  return new KvsError(code, message, {
    outcome: fault.outcome ?? "none",
    retryable: RETRYABLE.includes(code),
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
