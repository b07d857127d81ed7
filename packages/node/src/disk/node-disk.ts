import {
  type Disk,
  type DiskErrorCode,
  type DiskReader,
  type DiskSpace,
  type File,
  type FileLock,
  type FileStat,
  type KvsError,
  type OpenOptions,
  type Outcome,
  type Trace,
  isKvsError,
} from "@kvs/env";
import { constants, existsSync, type Stats, type StatsFs, statfsSync } from "node:fs";
import * as fs from "node:fs/promises";
import { basename, dirname, resolve, sep } from "node:path";
import { diskError, errnoOf, fromSystemError } from "./disk-error.ts";
import { type HeldLock, lockFile, lockedError, shareLock } from "./file-lock.ts";
import { requireReliableLocks } from "./lock-doubt.ts";
import { openNodeFile } from "./node-file.ts";
import { RemovalWatch } from "./removal-watch.ts";
import { IS_WINDOWS, problemOfName, removeFile, renameFile, whileHeld } from "./windows-files.ts";
import { WriteTimes } from "./write-times.ts";

/** A database's files are its user's own; to share them, change the mode afterwards. */
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
/** File systems that never overwrite in place, by the numbers of statfs(2): Btrfs, ZFS, bcachefs. */
const COPYING_ON_WRITE: ReadonlySet<number> = new Set([0x9123_683e, 0x2fc1_2fc1, 0xca45_1a4e]);
/** FlushFileBuffers needs a handle with the right to write. libuv opens directories too, by FILE_FLAG_BACKUP_SEMANTICS. */
const DIRECTORY_FLAGS: number = IS_WINDOWS
  ? constants.O_RDWR
  : constants.O_RDONLY | constants.O_DIRECTORY;
/** How a file system of Windows says that it flushes no directories. EISDIR is libuv's name for ERROR_INVALID_FUNCTION. */
const NO_FLUSH: ReadonlySet<string | undefined> = new Set(["EPERM", "EISDIR", "EINVAL", "ENOTSUP"]);
/** The way up from `//server/share` passes `//server`, which is no directory. */
const SERVER = /^\/\/[^/]+$/;

/**
 * The host's file system, below a root for relative paths.
 *
 * It needs a local file system. On macOS a sync empties the drive's cache, because libuv uses F_FULLFSYNC for `fsync` and
 * `fdatasync` alike. On Windows `syncDirectory` may answer `DISK_DENIED`, so a `FlushingDisk` goes around this one.
 */
export class NodeDisk implements Disk {
  readonly backgroundReadsMax: number = backgroundReadsOf(process.env["UV_THREADPOOL_SIZE"]);
  readonly #root: string;
  readonly #trace: Trace;
  readonly #writeTimes = new WriteTimes();
  readonly #removals = new RemovalWatch();
  /**
   * Locks that are held or being taken, by resolved path. The locks themselves are kept, so that one
   * whose user forgot it is not collected, and thereby given up.
   */
  readonly #locks = new Map<string, HeldLock | undefined>();
  /** Directories whose sync failed: never synced again. Bounded by what such an engine does next. */
  readonly #poisoned = new Map<string, KvsError<DiskErrorCode>>();

  constructor(root: string, trace: Trace) {
    this.#root = resolve(root);
    this.#trace = trace;
  }

  open(path: string, options: OpenOptions = {}): Promise<File> {
    return this.#open(path, options, undefined);
  }

  forReading(): DiskReader {
    const firstSeen = new Map<string, Stats>();
    return {
      open: (path) => this.#open(path, { readOnly: true }, firstSeen),
      list: (directory) => this.list(directory),
      stat: (path) => this.stat(path),
      lock: (path) => shareLock(this.#resolve(path)),
    };
  }

  async #open(
    path: string,
    options: OpenOptions,
    firstSeen: Map<string, Stats> | undefined,
  ): Promise<File> {
    const place = this.#resolve(path);
    if (this.#locks.has(place)) {
      // Where a descriptor has no lock of its own, closing another would give it up: see file-lock.ts.
      throw lockedError(path, process.pid);
    }
    const readOnly = options.readOnly ?? false;
    let flags = readOnly ? constants.O_RDONLY : constants.O_RDWR;
    if (options.create !== undefined && options.create !== false) flags |= constants.O_CREAT;
    if (options.create === "exclusive") flags |= constants.O_EXCL;
    const lock = this.#lockOver(place);
    const removals = lock === undefined || readOnly ? undefined : this.#removals;
    const own = { trace: this.#trace, writeTimes: this.#writeTimes, lock, removals };
    if ((flags & constants.O_CREAT) !== 0) checkNewNames("open", path, place);
    return this.#run("open", path, "none", () =>
      whileHeld(() =>
        openNodeFile({ place, path, flags, mode: FILE_MODE, readOnly, firstSeen, ...own }),
      ),
    );
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run("rename", from, "unknown", async () => {
      checkNewNames("rename to", to, this.#resolve(to));
      await this.#removals.expectRemoval(this.#resolve(to));
      return renameFile(this.#resolve(from), this.#resolve(to));
    });
  }

  unlink(path: string): Promise<void> {
    return this.#run("unlink", path, "unknown", async () => {
      await this.#removals.expectRemoval(this.#resolve(path));
      return removeFile(this.#resolve(path));
    });
  }

  list(directory: string): Promise<string[]> {
    return this.#run("list", directory, "none", async () => {
      const names = await fs.readdir(this.#resolve(directory));
      return names.toSorted(byCodeUnit);
    });
  }

  makeDirectory(path: string): Promise<void> {
    return this.#run("make directory", path, "unknown", () => {
      checkNewNames("make directory", path, this.#resolve(path));
      return makeAll(this.#resolve(path));
    });
  }

  removeDirectory(path: string): Promise<void> {
    return this.#run("remove directory", path, "unknown", () =>
      whileHeld(() => fs.rmdir(this.#resolve(path))),
    );
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#run("stat", path, "none", async () => {
      try {
        const stats = await fs.stat(this.#resolve(path));
        return { type: stats.isDirectory() ? "directory" : "file", sizeBytes: stats.size };
      } catch (error) {
        const errno = errnoOf(error);
        if (errno === "ENOENT" || errno === "ENOTDIR") return undefined;
        throw error;
      }
    });
  }

  async syncDirectory(path: string): Promise<void> {
    const place = this.#resolve(path);
    const poison = this.#poisoned.get(place);
    const fault = { operation: "sync directory", path };
    if (poison !== undefined) throw diskError("DISK_SYNC_FAILED", fault, poison);
    if (IS_WINDOWS && SERVER.test(path)) return;
    let handle: fs.FileHandle;
    try {
      handle = await this.#run("open directory", path, "none", () =>
        fs.open(place, DIRECTORY_FLAGS),
      );
    } catch (error) {
      if (isKvsError(error, "DISK_DENIED") && !(await mayChangeNames(place))) return;
      throw error;
    }
    try {
      await handle.sync();
    } catch (error) {
      if (IS_WINDOWS && NO_FLUSH.has(errnoOf(error))) throw diskError("DISK_DENIED", fault, error);
      if (errnoOf(error) === "EINVAL" && !(await mayChangeNames(place))) return;
      const failed = diskError("DISK_SYNC_FAILED", { ...fault, outcome: "unknown" }, error);
      this.#poisoned.set(place, failed);
      this.#trace.event("error", "node.disk", "failed to sync a directory", { path });
      throw failed;
    } finally {
      await handle.close();
    }
  }

  async lock(path: string): Promise<FileLock> {
    const place = this.#resolve(path);
    if (this.#locks.has(place)) throw lockedError(path, process.pid);
    this.#locks.set(place, undefined);
    try {
      await requireReliableLocks(dirname(place));
      const held = await lockFile(place);
      this.#locks.set(place, held);
      const { reach } = held;
      if (reach !== "everybody") {
        const message =
          "the folder's lock may be lost if this process copies the lock file: install perl to prevent this";
        this.#trace.event("info", "node.disk", message, { path, keepsOut: reach });
      }
      return { release: () => this.#release(place, held) };
    } catch (error) {
      this.#locks.delete(place);
      throw error;
    }
  }

  async #release(place: string, held: HeldLock): Promise<void> {
    if (this.#locks.get(place) !== held) return; // released before; another may hold it by now
    await held.release();
    this.#locks.delete(place);
  }

  space(path: string): Promise<DiskSpace> {
    return this.#run("stat", path, "none", async () => {
      return spaceOf(await fs.statfs(this.#resolve(path)));
    });
  }

  overwritingTakesSpace(path: string): boolean {
    try {
      return COPYING_ON_WRITE.has(statfsSync(this.#resolve(path)).type >>> 0);
    } catch {
      return false; // opening a file there reports why
    }
  }

  #resolve(path: string): string {
    return resolve(this.#root, path);
  }

  /** The innermost lock that lies in a directory above `place`. */
  #lockOver(place: string): HeldLock | undefined {
    let found: HeldLock | undefined;
    let length = 0;
    for (const [path, lock] of this.#locks) {
      const folder = dirname(path);
      const isOver = place.startsWith(folder.endsWith(sep) ? folder : folder + sep);
      if (!isOver || folder.length < length) continue;
      found = lock;
      length = folder.length;
    }
    return found;
  }

  /** Runs one operation and names its errors. */
  async #run<T>(
    operation: string,
    path: string,
    outcome: Outcome,
    body: () => Promise<T>,
  ): Promise<T> {
    const lock = this.#lockOver(this.#resolve(path));
    if (lock?.isHeld() === false) throw lock.lostError({ operation, path });
    try {
      return await body();
    } catch (error) {
      if (errnoOf(error) === undefined) throw error; // one of ours, or a bug
      const refused = fromSystemError(error, { operation, path, outcome: "none" });
      // Only a fault of the device leaves in doubt what became of a change of names.
      throw refused.code === "DISK_IO"
        ? fromSystemError(error, { operation, path, outcome })
        : refused;
    }
  }
}

/**
 * Whether this process may make names in a directory; if not, there are none of its own to be made durable. Some
 * directories cannot be opened by their lodgers (mode 711), others answer EINVAL to fsync(2), as those of squashfs do.
 */
async function mayChangeNames(place: string): Promise<boolean> {
  try {
    await fs.access(place, constants.W_OK); // EROFS, whoever asks
    return true;
  } catch {
    return false;
  }
}

/** @throws {KvsError} `DISK_DENIED` if creating `place` would give Windows a name that its programs cannot use. */
function checkNewNames(operation: string, path: string, place: string): void {
  if (!IS_WINDOWS) return;
  for (let each = place; dirname(each) !== each; each = dirname(each)) {
    const problem = problemOfName(basename(each));
    if (problem === undefined || existsSync(each)) continue;
    throw diskError("DISK_DENIED", { operation, path, advice: `${problem}: choose another name` });
  }
}

/**
 * Makes a directory and those above it. Node's own recursive mode never ends where the system
 * answers ENOENT for a directory whose parent exists, as /proc does.
 */
async function makeAll(place: string): Promise<void> {
  try {
    await makeOne(place);
  } catch (error) {
    const parent = dirname(place);
    if (errnoOf(error) !== "ENOENT" || parent === place) throw error;
    await makeAll(parent);
    await makeOne(place);
  }
}

async function makeOne(place: string): Promise<void> {
  try {
    await fs.mkdir(place, { mode: DIRECTORY_MODE });
  } catch (error) {
    // For the root of a drive, Windows answers EPERM and macOS EISDIR.
    const mayExist = errnoOf(error) === "EEXIST" || dirname(place) === place;
    if (!mayExist || !(await fs.stat(place)).isDirectory()) throw error;
  }
}

function byCodeUnit(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/**
 * Blocks count in `frsize`, see statvfs(3). `bsize` is the best length of a write, which on virtiofs is 256 times as much.
 * Older releases of Node.js report only `bsize`.
 */
export function spaceOf(
  stats: Pick<StatsFs, "bavail" | "blocks" | "bsize"> & { readonly frsize?: number },
): DiskSpace {
  const { bavail, blocks, bsize, frsize = 0 } = stats;
  const blockBytes = frsize > 0 ? frsize : bsize;
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes };
}

/** The size of libuv's thread pool, unless `UV_THREADPOOL_SIZE` sets it, and its upper limit. */
const POOL_THREADS_DEFAULT = 4;
const POOL_THREADS_MAX = 1024;

/**
 * Each read holds a thread of libuv's pool. A quarter of the threads stay free, and at least two:
 * one for the read that a caller waits for, and one for the log's sync.
 */
function backgroundReadsOf(poolSize: string | undefined): number {
  const given = poolSize === undefined ? POOL_THREADS_DEFAULT : Number.parseInt(poolSize, 10) || 1;
  const threads = Math.min(given, POOL_THREADS_MAX);
  return Math.max(1, threads - Math.max(2, Math.ceil(threads / 4)));
}
