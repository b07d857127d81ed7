import { isKvsError } from "./kvs-error.ts";

/**
 * The file system interface that the database uses. The real and the simulated disk both pass the
 * conformance suite in `@kvs/sim`.
 *
 * What survives a crash (a power failure or a kernel panic):
 *
 * 1. A file's bytes are durable once `datasync` or `writeDurableAt` has resolved for them, and so
 *    is the file length needed to reach them. An unsynced write may survive completely, partly (any
 *    set of 512-byte sectors), as zeros or garbage in the written range, or not at all. Unsynced
 *    writes may be reordered, even across files.
 * 2. A directory entry (changed by `open` with `create`, `rename`, `unlink` or `makeDirectory`) is
 *    durable once `syncDirectory` has resolved for its directory. Until then, any subset of the
 *    pending changes may survive. A file can be found after a crash only if the entries of its
 *    parent directories are durable too. Renaming over an existing file is atomic: either the old
 *    file or the new file survives.
 * 3. If only the process dies, no completed operation is lost.
 *
 * What an error means:
 *
 * 4. After a failed sync, the contents of the disk are unknown, and another sync could wrongly
 *    report success. The `File` is then unusable: every call except `close` fails with
 *    `DISK_SYNC_FAILED`.
 * 5. After a failed or short write, the written range may hold any mixture of old and new bytes.
 * 6. Errors are `KvsError`s with a {@link DiskErrorCode}. `details.path` names the file.
 *
 * A buffer passed to a call belongs to the disk until the call's promise settles, and the disk may
 * read or fill it at any time until then. Calls on one file may overlap and take effect in any
 * order, unless the caller awaits each one.
 *
 * Paths use "/", and are either absolute or relative to the environment's root. On Windows, paths
 * such as `C:\data` are accepted too. Avoid names that differ only in case, because Windows and
 * macOS ignore case.
 */
export interface Disk {
  /**
   * Opens a file.
   *
   * @throws {KvsError} `DISK_NOT_FOUND`; `DISK_EXISTS` with `create: "exclusive"`; `DISK_DENIED`;
   *   `DISK_TOO_MANY_FILES`; `DISK_FULL`; `DISK_IO`.
   */
  open(path: string, options?: OpenOptions): Promise<File>;
  /**
   * Renames a file, replacing any existing file at `to`. The rename is durable after
   * `syncDirectory` of both directories.
   *
   * @throws {KvsError} `DISK_DENIED` on Windows if the file to replace is open, or if either file
   *   is locked.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Removes a file's directory entry. Handles that are still open can continue to read the file.
   *
   * @throws {KvsError} `DISK_DENIED`, possibly, on Windows if the file is open or locked.
   */
  unlink(path: string): Promise<void>;
  /** Lists the names in a directory, without their path, sorted by UTF-16 code unit. */
  list(directory: string): Promise<string[]>;
  /** Creates a directory and any missing parents. Succeeds if the directory already exists. */
  makeDirectory(path: string): Promise<void>;
  /** Removes an empty directory. */
  removeDirectory(path: string): Promise<void>;
  /** Returns the type and size of a file or directory, or `undefined` if it does not exist. */
  stat(path: string): Promise<FileStat | undefined>;
  /**
   * Flushes a directory's entries to stable storage. As with `datasync`, never retry after a
   * failure.
   */
  syncDirectory(path: string): Promise<void>;
  /**
   * Acquires an exclusive lock, which is held until it is released or this process exits. If the
   * previous owner has died, the lock is taken over immediately, even if that owner's process id
   * has been reused.
   *
   * The owner may read and copy the lock file like any other file. The lock is lost if the lock
   * file is removed or replaced. Another process may then be using the files below the lock's
   * directory, so those that were opened under the lock fail with `DISK_LOCK_LOST` from the next
   * call on, except for `close`.
   *
   * @param path The lock file. It is created if it is missing, and left in place on release.
   * @throws {KvsError} `DISK_LOCKED`. `details.owner` is the owner's process id, if known.
   */
  lock(path: string): Promise<FileLock>;
  /** Returns the free and total bytes of the file system at this path, as far as they are known. */
  space(path: string): Promise<DiskSpace>;
  /**
   * Returns whether overwriting existing bytes of a file below this path needs free space. This is
   * true of copy-on-write file systems, which write the new bytes elsewhere and free the old ones
   * later. If the method is absent, overwriting needs no space.
   */
  overwritingTakesSpace?(path: string): boolean;
  /**
   * The number of reads that may be under way before anybody waits for them, without delaying
   * writes and syncs. If it is absent, reads do not compete with those for threads.
   */
  readonly backgroundReadsMax?: number | undefined;
  /**
   * Returns a read-only view of this disk, so that several processes can read the same files at
   * once. If the method is absent, the processes must take turns by using `lock`.
   */
  forReading?(): DiskReader;
}

/**
 * A read-only view of a disk, which changes nothing, not even a file's timestamps. For a reader
 * returned by `Disk.forReading`:
 *
 * 1. Readers hold a shared lock, whose file must exist. The shared lock and the exclusive lock
 *    exclude each other, where the operating system supports that.
 * 2. A read fails with `DISK_LOCK_LOST` if the file has changed since this reader first opened it.
 */
export type DiskReader = Pick<Disk, "open" | "list" | "stat" | "lock">;

export interface OpenOptions {
  /**
   * Whether to create the file. With `false` (the default) it must exist, with `true` it is created
   * if it is missing, and with `"exclusive"` it must not exist.
   */
  readonly create?: boolean | "exclusive";
  /** Whether to reject writes. Default: false. */
  readonly readOnly?: boolean;
}

export interface FileStat {
  readonly type: "file" | "directory";
  readonly sizeBytes: number;
}

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface FileLock {
  /** Releases the lock. A second call does nothing. */
  release(): Promise<void>;
}

/** An open file. Positions and lengths are in bytes, and a position is an integer in [0, 2^53). */
export interface File {
  readonly path: string;
  /** Returns the file's current length, including writes that are not yet synced. */
  size(): Promise<number>;
  /**
   * Reads from `position` into `target`.
   *
   * @returns The number of bytes read, from 1 to `target.length`, or 0 at or past the end of the
   *   file. To avoid short reads, use {@link readFullyAt}.
   * @throws {KvsError} `DISK_IO`.
   */
  readAt(target: Uint8Array, position: number): Promise<number>;
  /**
   * Reads like `readAt`, but blocks the event loop. Use it for a cache miss in synchronous code.
   */
  readAtSync(target: Uint8Array, position: number): number;
  /**
   * Reads synchronously if the bytes are likely to be in the operating system's cache. That takes a
   * few microseconds, whereas `readAt` takes tens. A call that turns out to be slow still
   * completes, but later calls return `undefined` for a while, so that the event loop is rarely
   * blocked.
   *
   * @returns The same as `readAt`, or `undefined` if nothing was read and you must call `readAt`.
   * @throws {KvsError} The same errors as `readAt`.
   */
  tryReadAt(target: Uint8Array, position: number): number | undefined;
  /**
   * Writes `source` at `position`, and extends the file if necessary. A gap reads as zeros.
   *
   * @returns The number of bytes written, at least 1. To avoid short writes, use
   *   {@link writeFullyAt}.
   * @throws {KvsError} `DISK_FULL`, `DISK_IO`, `DISK_READ_ONLY`.
   */
  writeAt(source: Uint8Array, position: number): Promise<number>;
  /**
   * Writes synchronously if the operating system is likely to accept the bytes into its cache
   * immediately; see {@link tryReadAt}. The bytes are no more durable than after `writeAt`.
   *
   * @returns The same as `writeAt`, or `undefined` if nothing was written and you must call
   *   `writeAt`.
   * @throws {KvsError} The same errors as `writeAt`.
   */
  tryWriteAt(source: Uint8Array, position: number): number | undefined;
  /**
   * Writes all of `source` at `position`, using the environment's fastest durable write. When the
   * promise resolves, these bytes are durable, as after `writeAt` and `datasync`, but other pending
   * writes may not be. Only one such call per file may be in progress.
   *
   * @param mayBlock Whether the call may block the event loop, if that is faster and the disk is
   *   known to be fast. Use it in a process that has nothing else to do. Default: false.
   * @throws {KvsError} `DISK_FULL`: nothing is durable, and the file stays usable.
   *   After `DISK_SYNC_FAILED`, see rule 4 of {@link Disk}.
   */
  writeDurableAt(source: Uint8Array, position: number, mayBlock?: boolean): Promise<void>;
  /**
   * Flushes the file's length, and every write that completed before this call, to stable storage.
   *
   * @throws {KvsError} `DISK_SYNC_FAILED`; never retry.
   */
  datasync(): Promise<void>;
  /** Shortens the file to `sizeBytes`, or extends it with zeros. Durable after `datasync`. */
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Preallocates the range from `from` to `to` by writing zeros and making them durable. A later
   * write to that range changes no metadata, so syncing it only overwrites data.
   *
   * @throws {KvsError} `DISK_FULL`: the file's length is then anywhere between its old length and
   *   `to`.
   */
  allocate(from: number, to: number): Promise<void>;
  /**
   * Waits for calls in progress, then closes the file without syncing. A second call does nothing.
   */
  close(): Promise<void>;
}

/**
 * Error codes of disk operations.
 *
 * - `DISK_NOT_FOUND`: no file or directory has this name.
 * - `DISK_EXISTS`: a file with this name already exists.
 * - `DISK_DENIED`: permission was denied; check the file's owner and mode.
 * - `DISK_FULL` (retryable): the disk or quota is full; free some space.
 * - `DISK_IO`: the device failed, and data may be damaged; check the kernel's log.
 * - `DISK_SYNC_FAILED`: written data may not be durable; close the file and reopen it.
 * - `DISK_READ_ONLY`: the file is open for reading only.
 * - `DISK_TOO_MANY_FILES` (retryable): too many files are open; raise `ulimit -n`.
 * - `DISK_LOCKED`: another process or thread has the folder open. Stop it, open the folder with `shared` in every process,
 *   or use a server.
 * - `DISK_LOCK_LOST`: KVS has stopped using the folder, because the folder or one of its files was removed or replaced, or
 *   its lock was taken over. With `readOnly`, it can also mean that another process changed the data. Close the
 *   database, find out what else uses the folder, and open it again.
 * - `DISK_LOCK_UNRELIABLE`: file locks do not keep other processes out of this mount. Use a local disk or a named volume,
 *   or set `KVS_SINGLE_PROCESS=1` if only one process uses the folder at a time.
 * - `DISK_NOT_EMPTY`: the directory to remove still contains files.
 * - `DISK_CLOSED`: the file or disk is closed.
 */
export type DiskErrorCode =
  | "DISK_NOT_FOUND"
  | "DISK_EXISTS"
  | "DISK_DENIED"
  | "DISK_FULL"
  | "DISK_IO"
  | "DISK_SYNC_FAILED"
  | "DISK_READ_ONLY"
  | "DISK_TOO_MANY_FILES"
  | "DISK_LOCKED"
  | "DISK_LOCK_LOST"
  | "DISK_LOCK_UNRELIABLE"
  | "DISK_NOT_EMPTY"
  | "DISK_CLOSED";

/**
 * Reads until `target` is full or the file ends.
 *
 * @returns Bytes read; fewer than `target.length` only at the end of the file.
 */
export async function readFullyAt(
  file: File,
  target: Uint8Array,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < target.length) {
    const count = await file.readAt(done === 0 ? target : target.subarray(done), position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** Reads like {@link readFullyAt}, but blocks the event loop. */
export function readFullyAtSync(file: File, target: Uint8Array, position: number): number {
  let done = 0;
  while (done < target.length) {
    const count = file.readAtSync(done === 0 ? target : target.subarray(done), position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** Writes all of `source`, and continues after short writes. */
export async function writeFullyAt(
  file: File,
  source: Uint8Array,
  position: number,
): Promise<void> {
  let done = 0;
  while (done < source.length) {
    done += await file.writeAt(done === 0 ? source : source.subarray(done), position + done);
  }
}

/** How an absolute path of Windows begins: `C:\`, `\\server\share\`, or `\\?\C:\`. */
const WINDOWS_ROOT = /^(?:[a-z]:[\\/]|\\\\(?:\?\\UNC\\)?[^\\/]+[\\/][^\\/]+[\\/]?)/i;

/**
 * Returns the directory that contains `path`: "." for a bare name, and "/" for a name at the root.
 * After a Windows drive or share, a backslash is a separator too. The drive or share itself counts
 * as a bare name, so repeated calls always end at "." or "/".
 */
export function parentOf(path: string): string {
  const root = WINDOWS_ROOT.exec(path)?.[0];
  if (root !== undefined) {
    const names = path.slice(root.length);
    return names === "" ? "." : root + names.replace(/[\\/]*[^\\/]*[\\/]*$/, "");
  }
  let end = path.length;
  while (end > 1 && path.endsWith("/", end)) end--;
  const slash = path.lastIndexOf("/", end - 1);
  if (slash < 0) return ".";
  return slash === 0 ? "/" : path.slice(0, slash);
}

/**
 * Makes the entries of a directory and of all its ancestors durable. Any of them may have just been
 * created, by this process or by a process that died.
 */
export async function syncParents(disk: Disk, directory: string): Promise<void> {
  let path = directory;
  do {
    path = parentOf(path);
    try {
      await disk.syncDirectory(path);
    } catch (error) {
      // This process has not made a directory that it may not read.
      if (!isKvsError(error, "DISK_DENIED")) throw error;
    }
  } while (path !== "." && path !== "/");
}
