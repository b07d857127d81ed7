import { type DiskErrorCode } from "./disk.ts";

/** What each disk error tells its reader: what happened, and what to do. */
export const DISK_ADVICE: Readonly<Record<DiskErrorCode, string>> = {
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

/** The disk errors after which the same call may succeed. */
export const RETRYABLE_DISK_CODES: readonly DiskErrorCode[] = ["DISK_FULL", "DISK_TOO_MANY_FILES"];
