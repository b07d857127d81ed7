/**
 * An exclusive lock on a name, kept by the kernel and therefore never stale.
 *
 * Node has no call that locks a file. It has SQLite, and SQLite locks byte ranges (`fcntl`, or
 * `LockFileEx` on Windows) for its own transactions: `BEGIN IMMEDIATE` on an empty database locks
 * the byte 0x40000001, and with the journal in memory it writes nothing. So the lock's file stays empty, and
 *
 * 1. one attempt is one system call: of any number of contenders exactly one succeeds;
 * 2. the kernel gives the lock up when its owner ends, however that happens, before anyone who waits
 *    for that process learns of its end;
 * 3. it belongs to the inode, not to a process id: neither a reused id nor two containers whose ids
 *    mean different things on a shared volume can deceive it.
 *
 * A process id written into a file, the usual way, has none of the three: its owner cannot be told
 * from a later process without start times and boot ids, across containers not at all, and taking
 * over is a race. An abstract socket has 1 and 2, but ends at the network namespace.
 *
 * That is not enough where locks are POSIX's: these go as soon as their process closes any other descriptor
 * of the file, and a program that copies the folder of its open store does just that. So a second lock
 * belongs to a descriptor, and goes with that one only:
 *
 *     system    lock of a descriptor                              it keeps out
 *     Linux     F_OFD_SETLK on the byte 0x40000000, set by perl   everybody: each SQLite begins with that byte
 *               where there is no perl: flock(2), set by flock    programs that set such a lock themselves
 *     macOS     open(2) with O_EXLOCK, in place of SQLite's       everybody: there flock(2) and fcntl(2) are one
 *     Windows   SQLite's own is one                               everybody
 *
 * A program that is started for it inherits the descriptor, locks, and ends; the lock stays. Where none can
 * be started, and for those whom flock does not keep out, the loss is noticed: see `isHeld`.
 *
 * Processes that only read share a lock of a descriptor, which needs no right to write: see `shareLock`.
 *
 * Network file systems without locks refuse (`DISK_IO`); NFS needs its lock service.
 *
 * Source: https://www.sqlite.org/lockingv3.html; fcntl(2), "Advisory record locking" and "Open file
 * description locks"; flock(2); docs/decisions/0047-a-lock-that-copies-leave-alone.md.
 */
import { type DiskErrorCode, type FileLock, KvsError } from "@kvs/env";
import { spawn } from "node:child_process";
import {
  type BigIntStats,
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  statSync,
  utimesSync,
} from "node:fs";
import { readFile, stat, statfs } from "node:fs/promises";
import { dirname, toNamespacedPath } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { type DiskFault, diskError, errnoOf, fromSystemError } from "./disk-error.ts";
import { canonicalPath } from "./folder-links.ts";
import { isError } from "../is-error.ts";
import { mountOf, readSystemFile } from "../mounts.ts";
import { clearInterval, performance, setInterval } from "../real-timers.ts";
import { IS_WINDOWS, whileHeld } from "./windows-files.ts";

/** The byte that SQLite locks for a writer; `/proc/locks` shows it as the start of the range. */
const RESERVED_BYTE = 0x4000_0001;

/** Result codes of SQLite: https://www.sqlite.org/rescode.html. */
const SQLITE_BUSY = 5;
const SQLITE_CANTOPEN = 14;
const DISK_CODES: ReadonlyMap<number | undefined, DiskErrorCode> = new Map([
  [3, "DISK_DENIED"], // PERM
  [8, "DISK_READ_ONLY"], // READONLY
  [13, "DISK_FULL"], // FULL
  [23, "DISK_DENIED"], // AUTH
]);

/** For so long a lock that was looked at is taken to be held: no other process opens a store in less. */
const LOOK_MS = 10;
/** Where copying the file loses the lock, an idle owner looks this often, and takes it back. */
const WATCH_MS = 100;
/** A process that takes the lock back waits so long for a contender that is about to be refused. */
const RETAKE_MS = 200;
/** A helper takes some 3 ms. One that hangs is given up: then there is one lock only. */
const HELPER_MS = 5000;

/** Whom the lock of the descriptor keeps out. */
type Reach = "everybody" | "some" | "nobody";

/** A lock that is held by this process. */
export interface HeldLock extends FileLock {
  /** Whom copying the file cannot let in any more. */
  readonly reach: Reach;
  /**
   * Whether the lock is still there: its file was not removed or replaced, and nobody else had it. `true` once
   * it was released. Cost: some microseconds, every 10 ms at most.
   */
  isHeld(): boolean;
  /** `DISK_LOCK_LOST` for a call that is refused once the lock is not held. It says so if the whole folder is gone. */
  lostError(fault: DiskFault): KvsError<DiskErrorCode>;
}

/**
 * Locks the file at `path`, or fails at once.
 *
 * @param path As the system knows it: absolute, or relative to the current directory.
 * @throws {KvsError} `DISK_LOCKED`, `DISK_NOT_FOUND`, `DISK_DENIED`, `DISK_READ_ONLY`, `DISK_FULL`,
 *   `DISK_IO`.
 */
export async function lockFile(path: string): Promise<HeldLock> {
  const whole = process.platform === "darwin" ? lockWhileOpening(path) : undefined;
  if (whole !== undefined) return new OpenLock({ path, descriptor: whole, reach: "everybody" });
  const database = await lockBytes(path);
  if (process.platform !== "linux") return new OpenLock({ path, database, reach: "everybody" });
  let descriptor: number | undefined;
  try {
    // Only here: to close it without the lock of SQLite would be to give up that of another owner in this process.
    descriptor = openSync(path, constants.O_RDWR);
    const reach = await lockDescriptor(descriptor, await isLocal(path));
    if (reach !== undefined) return new OpenLock({ path, database, descriptor, reach });
  } catch (error) {
    release({ database, descriptor });
    throw fromSystemError(error, { operation: "lock", path });
  }
  release({ database, descriptor });
  throw lockedError(path, undefined);
}

/** Takes SQLite's lock for writers. */
async function lockBytes(path: string): Promise<DatabaseSync> {
  // Loaded late: programs that lock nothing need no SQLite.
  const sqlite = process.getBuiltinModule("node:sqlite");
  if (sqlite === undefined) throw noSqliteError(path);
  let database: DatabaseSync | undefined;
  try {
    // Windows ends other paths at 260 characters. Node.js does the same for its own calls.
    database = new sqlite.DatabaseSync(toNamespacedPath(path));
    // A journal on the disk would need room there.
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE");
    return database;
  } catch (error) {
    database?.close();
    throw await lockError(error, path);
  }
}

/** open(2) on macOS: "atomically obtain an exclusive lock"; Node has no name for it. */
const O_EXLOCK = 0x20;

/** @returns `undefined` if the file system has no such locks, or the file is something else. */
function lockWhileOpening(path: string): number | undefined {
  const flags = constants.O_RDWR | constants.O_CREAT | constants.O_NONBLOCK | O_EXLOCK;
  try {
    const descriptor = openSync(path, flags, 0o600);
    if (statSync(path).size === 0) return descriptor;
    closeSync(descriptor);
  } catch (error) {
    if (errnoOf(error) === "EAGAIN") throw lockedError(path, undefined);
  }
  return undefined;
}

/**
 * Sets both locks on the descriptor 3, flock(2) only if told so. Ends with 0 if it has them, 1 if another
 * has one, and 2 if the system does not know F_OFD_SETLK (37). The structure is that of fcntl(2).
 * It waits up to 2 s for the byte: a contender's SQLite holds that for a moment before it is refused.
 */
const PERL = `open(F, "+<&=3") or exit 3;
if ($ARGV[0]) { flock(F, 6) or exit 1 }
$lock = pack("s!s!x![l!]l!l!ix![l!]", 1, 0, 0x40000000, 1, 0);
until (fcntl(F, 37, $lock)) {
  exit 2 unless $! == 11 || $! == 13;
  exit 1 if ++$tries > 200;
  select(undef, undef, undef, 0.01);
}`;

/** @returns `undefined` if another process has such a lock. */
async function lockDescriptor(descriptor: number, local: boolean): Promise<Reach | undefined> {
  const byPerl = await helped(descriptor, "perl", ["-e", PERL, local ? "1" : ""]);
  if (byPerl === 0) return "everybody";
  if (byPerl === 1) return undefined;
  // Over a network flock(2) becomes a lock of all bytes, and would meet the one that SQLite has.
  if (!local) return "nobody";
  const byFlock = await helped(descriptor, "flock", ["-x", "-n", "3"]);
  if (byFlock === 1) return undefined;
  return byFlock === 0 ? "some" : "nobody";
}

/**
 * Takes the lock at `path` together with other readers, or fails at once. It changes nothing, and needs no right to write.
 *
 * SQLite's lock for readers would not do, because it lets a writer begin. So this is a lock of a descriptor. Windows has none,
 * nor has a Linux without perl and flock: there readers keep nobody out, and must watch their files for changes.
 *
 * @throws {KvsError} `DISK_LOCKED` if a writer has the lock; `DISK_NOT_FOUND`, `DISK_DENIED`.
 */
export async function shareLock(path: string): Promise<FileLock> {
  if (IS_WINDOWS) {
    await requireUnopened(path);
    return { release: () => Promise.resolve() };
  }
  // Asked first, because closing the file would give up the lock of SQLite that another thread of this process has.
  const owners = await ownersOf(path);
  if (owners.includes(process.pid)) throw lockedError(path, process.pid);
  let descriptor = openShared(path);
  const giveUp = async (): Promise<void> => {
    release({ descriptor });
    descriptor = undefined;
  };
  if (descriptor === undefined || process.platform !== "linux") return { release: giveUp };
  let exitCode = await helped(descriptor, "perl", ["-e", PERL_SHARED]);
  // Without perl the table decides, because flock(2) does not meet the lock of SQLite.
  if (exitCode !== 0 && exitCode !== 1)
    exitCode = owners.length > 0 ? 1 : await helped(descriptor, "flock", ["-s", "-n", "3"]);
  if (exitCode !== 1) return { release: giveUp };
  await giveUp();
  throw lockedError(path, owners[0]);
}

/** libuv's flag for an open that shares the file with nobody. */
const UV_FS_O_EXLOCK = 0x1000_0000;
/** Another reader or a virus scanner has the empty file open for a moment, and a writer for longer than these pauses. */
const UNOPENED_PAUSES_MS: readonly number[] = [1, 5, 20, 50, 100, 200, 400];

/** On Windows only a writer keeps the lock's file open, and an open without sharing fails meanwhile. */
async function requireUnopened(path: string): Promise<void> {
  const tryAlone = async (): Promise<void> =>
    closeSync(openSync(path, constants.O_RDONLY | UV_FS_O_EXLOCK));
  try {
    await whileHeld(tryAlone, undefined, UNOPENED_PAUSES_MS);
  } catch (error) {
    if (errnoOf(error) === "EBUSY") throw lockedError(path, undefined);
    throw fromSystemError(error, { operation: "lock", path });
  }
}

/** open(2) on macOS: "atomically obtain a shared lock". */
const O_SHLOCK = 0x10;

/** @returns `undefined` if macOS has no locks on this file system. */
function openShared(path: string): number | undefined {
  const locking = process.platform === "darwin" ? constants.O_NONBLOCK | O_SHLOCK : 0;
  try {
    return openSync(path, constants.O_RDONLY | locking);
  } catch (error) {
    if (errnoOf(error) === "EAGAIN") throw lockedError(path, undefined);
    if (errnoOf(error) === "ENOTSUP") return undefined;
    throw fromSystemError(error, { operation: "lock", path });
  }
}

/** Sets a lock for reading on the two bytes that writers lock, that of the descriptor and SQLite's. It ends as `PERL` does. */
const PERL_SHARED = `open(F, "<&=3") or exit 3;
$lock = pack("s!s!x![l!]l!l!ix![l!]", 0, 0, 0x40000000, 2, 0);
fcntl(F, 37, $lock) or exit($! == 11 || $! == 13 ? 1 : 2);`;

/** Runs a program with the descriptor as its number 3. @returns Its exit code; `undefined` if it cannot run. */
function helped(
  descriptor: number,
  program: string,
  options: readonly string[],
): Promise<number | undefined> {
  return new Promise((resolve) => {
    try {
      const child = spawn(program, options, {
        stdio: ["ignore", "ignore", "ignore", descriptor],
        // The system's own, whatever the user's path and settings make of the name.
        env: { PATH: "/usr/bin:/bin:/run/current-system/sw/bin" },
        cwd: "/",
        timeout: HELPER_MS,
        killSignal: "SIGKILL",
      });
      child.on("error", () => resolve(undefined));
      child.on("exit", (code) => resolve(code ?? undefined));
    } catch {
      resolve(undefined); // `node --permission` lets no program start
    }
  });
}

/** File systems of this machine, by the numbers of statfs(2): ext, XFS, Btrfs, F2FS, ZFS, tmpfs, overlay. */
const LOCAL: ReadonlySet<number> = new Set([
  0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010, 0x2fc1_2fc1, 0x0102_1994, 0x794c_7630,
]);

async function isLocal(path: string): Promise<boolean> {
  const { type } = await statfs(path);
  return LOCAL.has(type >>> 0);
}

interface LockDependencies {
  readonly path: string;
  readonly reach: Reach;
  readonly database?: DatabaseSync | undefined;
  readonly descriptor?: number | undefined;
}

/** Holds the lock as long as its transaction and its descriptor are open. */
class OpenLock implements HeldLock {
  readonly reach: Reach;
  readonly #path: string;
  #deps: LockDependencies | undefined;
  /** The file that is locked. A `number` would round the 64-bit inodes of some file systems. */
  readonly #file: Pick<BigIntStats, "dev" | "ino">;
  readonly #watch: NodeJS.Timeout | undefined;
  /** What owners leave behind: see `traceOf`. */
  #trace: string | undefined;
  #tableNames: readonly string[] | undefined;
  #isLost = false;
  #lookedMs = performance.now();

  constructor(deps: LockDependencies) {
    this.reach = deps.reach;
    this.#path = deps.path;
    this.#deps = deps;
    this.#file = statSync(deps.path, { bigint: true });
    leaveTime(deps.path);
    // Not where the system does not tell: then only a file that is gone or replaced is noticed.
    if (deps.reach === "everybody" || !this.#hasBytes()) return;
    this.#trace = traceOf(deps.path);
    this.#watch = setInterval(() => this.isHeld(), WATCH_MS).unref();
  }

  isHeld(): boolean {
    const nowMs = performance.now();
    if (this.#isLost || this.#deps === undefined) return !this.#isLost;
    if (nowMs - this.#lookedMs < LOOK_MS) return true;
    this.#lookedMs = nowMs;
    try {
      this.#isLost = !this.#isThere() || !this.#hasBytesStill();
    } catch {
      // Not known: a network file system may be away for a while.
    }
    if (this.#isLost) clearInterval(this.#watch);
    return !this.#isLost;
  }

  lostError(fault: DiskFault): KvsError<DiskErrorCode> {
    const folder = dirname(this.#path);
    if (existsSync(folder)) return diskError("DISK_LOCK_LOST", fault);
    const advice =
      `the folder "${folder}" was removed or moved while it was open: ` +
      "close the store, then open the folder at its new location, or restore a backup";
    return diskError("DISK_LOCK_LOST", { ...fault, advice });
  }

  release(): Promise<void> {
    const deps = this.#deps;
    this.#deps = undefined;
    clearInterval(this.#watch);
    if (deps !== undefined) release(deps);
    return Promise.resolve();
  }

  /** Whether the path still leads to the locked file. Each volume numbers its own inodes. */
  #isThere(): boolean {
    const found = statSync(this.#path, { bigint: true, throwIfNoEntry: false });
    return found?.ino === this.#file.ino && found.dev === this.#file.dev;
  }

  /** Whether SQLite's lock is there, or could be taken back before anybody else had it. */
  #hasBytesStill(): boolean {
    if (this.#trace === undefined) return true;
    const trace = traceOf(this.#path);
    if (!this.#hasBytes()) {
      if (trace !== this.#trace || !this.#retake()) return false;
      leaveTime(this.#path);
    }
    this.#trace = traceOf(this.#path);
    return true;
  }

  #hasBytes(): boolean {
    try {
      this.#tableNames ??= tableNamesOf(this.#path);
      return ownersIn(readFileSync("/proc/locks", "latin1"), this.#tableNames).includes(
        process.pid,
      );
    } catch {
      return false;
    }
  }

  #retake(): boolean {
    try {
      this.#deps?.database?.exec(`PRAGMA busy_timeout = ${RETAKE_MS}; ROLLBACK; BEGIN IMMEDIATE`);
      return true;
    } catch {
      return false;
    }
  }
}

/**
 * What tells that somebody else had the lock, also once it is free again: owners of today leave the file a time
 * of their own, and those of 30e44e9 a journal that comes and goes beside it, which changes the folder's time.
 */
function traceOf(path: string): string {
  return `${statSync(path).mtimeMs} ${statSync(dirname(path)).mtimeMs}`;
}

function leaveTime(path: string): void {
  const now = new Date();
  try {
    utimesSync(path, now, now);
  } catch {
    // A full disk may have no room for it, and the file another owner: then one who comes and goes is not noticed.
  }
}

function release({
  database,
  descriptor,
}: Pick<LockDependencies, "database" | "descriptor">): void {
  try {
    if (database?.isTransaction === true) database.exec("ROLLBACK");
    database?.close();
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** @param owner The owner's process id, where known. */
export function lockedError(path: string, owner: number | undefined): KvsError<"DISK_LOCKED"> {
  const who = owner === undefined ? "another process" : `process ${owner}`;
  return new KvsError(
    "DISK_LOCKED",
    `"${path}" is locked by ${who}; stop it, or use another directory`,
    { outcome: "none", details: owner === undefined ? { path } : { path, owner } },
  );
}

/** Bun 1.3 lacks the module, and so does Node.js with `--no-experimental-sqlite`. */
function noSqliteError(path: string): KvsError<"DISK_IO"> {
  const message =
    `this runtime has no node:sqlite, which KVS needs to lock "${path}"; ` +
    "use Node.js 26, Bun 1.5 or Deno 2.8, or a newer version";
  return new KvsError("DISK_IO", message, { outcome: "none", details: { path } });
}

async function lockError(error: unknown, path: string): Promise<KvsError> {
  const code = sqliteCode(error);
  if (code === SQLITE_BUSY) return lockedError(path, (await ownersOf(path))[0]);
  if (code === SQLITE_CANTOPEN) return cannotOpen(error, path);
  return diskError(DISK_CODES.get(code) ?? "DISK_IO", { operation: "lock", path }, error);
}

/** SQLite does not say why; the directory does. */
async function cannotOpen(error: unknown, path: string): Promise<KvsError> {
  const fault = { operation: "lock", path };
  try {
    await stat(dirname(path));
  } catch (missing) {
    return fromSystemError(missing, fault);
  }
  return diskError("DISK_DENIED", fault, error);
}

/** The primary result code of an error of node:sqlite. */
function sqliteCode(error: unknown): number | undefined {
  if (!isError(error)) return undefined;
  // Deno gives only SQLite's text.
  if (!("errcode" in error))
    return error.message === "database is locked" ? SQLITE_BUSY : undefined;
  return typeof error.errcode === "number" ? error.errcode & 0xff : undefined;
}

/** The processes that hold the lock, where the kernel tells (Linux) and their ids mean something here. */
async function ownersOf(path: string): Promise<number[]> {
  try {
    return ownersIn(await readFile("/proc/locks", "utf8"), tableNamesOf(path));
  } catch {
    return []; // no such table here, or the file went away
  }
}

/**
 * What `/proc/locks` may call a file: `major:minor:inode`. The table has the device of the file system, for which stat(2) gives
 * another on Btrfs and on overlays. The table of mounts has the right one, but lacks the mount around a chroot.
 */
export function tableNamesOf(path: string): string[] {
  const { dev, ino } = statSync(path, { bigint: true });
  const ofFile = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xf_ff00n)]; // makedev(3)
  const ofMount = mountOf(readSystemFile, canonicalPath(path))?.device.split(":").map(BigInt);
  return [ofFile, ofMount ?? ofFile].map((device) =>
    [...device.map((number) => number.toString(16).padStart(2, "0")), ino].join(":"),
  );
}

/**
 * Finds the owners of SQLite's write lock on a file in the text of `/proc/locks`. There may be several, because a file and its
 * snapshots on Btrfs have one name there.
 *
 *     1: POSIX  ADVISORY  WRITE 7404 fe:00:2146466 1073741825 1073741825
 */
export function ownersIn(table: string, names: readonly string[]): number[] {
  return table.split("\n").flatMap((line) => {
    const [, kind, , access, process, name = "", from] = line.trim().split(/\s+/);
    const isOurs = kind === "POSIX" && access === "WRITE" && names.includes(name);
    return isOurs && Number(from) === RESERVED_BYTE && Number(process) > 0 ? [Number(process)] : [];
  });
}
