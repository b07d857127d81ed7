/**
 * One open file, by the callbacks of node:fs: a promise and a closure an operation.
 *
 *   open ──(sync fails)──▶ poisoned ──close──▶ closed
 *     └───────────────close──────────────────────▲
 *
 * 1. A poisoned file answers `DISK_SYNC_FAILED` to every call but `close`: after a failed sync the
 *    kernel marks lost pages as clean, and the next sync would succeed and lie. On macOS libuv
 *    itself follows a failed F_FULLFSYNC with a weaker sync, so a failure may not arrive here.
 * 2. Durable writes go through a second descriptor of the same inode, opened with O_DSYNC at the
 *    first of them: one trip through the thread pool instead of two
 *    (docs/decisions/0010-durable-writes.md). Where there is no such descriptor (systems without
 *    /proc, and macOS, whose O_DSYNC does not reach the platter) it is a write and a sync.
 * 3. Syncs of a descriptor run one at a time; calls that come meanwhile share the next one. The
 *    kernel reports a lost page once for each descriptor: of two syncs at once only one would fail,
 *    and the other could be answered first, with a lie.
 * 4. The descriptors are closed when the last call under way has ended.
 * 5. Once the lock is lost under which it was opened, it answers `DISK_LOCK_LOST` to every call but `close`.
 * 6. With `firstSeen`, a read answers `DISK_LOCK_LOST` once the file has changed. The system sets the time of a file before it
 *    changes the bytes, so a look after the read is enough.
 * 7. Once another program has removed a file that was opened under a lock, syncs and durable writes
 *    answer `DISK_LOCK_LOST`. Reads go on, so that the data can still be copied out.
 *
 * Source: Rebello et al., "Can Applications Recover from fsync Failures?" (USENIX ATC 2020).
 */
import {
  type DiskErrorCode,
  type File,
  type KvsError,
  ManyFields,
  type Outcome,
  type Trace,
  assert,
} from "@kvs/env/internal";
import {
  type Stats,
  close as closeFd,
  constants,
  fdatasync,
  fstat,
  fstatSync,
  ftruncate,
  open as openFd,
  read,
  readSync,
  write,
  writeSync,
} from "node:fs";
import { type DiskFault, diskError, errnoOf, fromSystemError } from "./disk-error.ts";
import { type HeldLock } from "./file-lock.ts";
import { QuickCalls } from "./quick-calls.ts";
import { performance } from "../real-timers.ts";
import { type RemovalWatch } from "./removal-watch.ts";
import { type WriteTimes } from "./write-times.ts";
import { type ZeroTarget, fillWithZeros } from "./zero-fill.ts";

/** Durable writes check rule 7 at most this often, so that a commit stays one system call. */
const REMOVAL_CHECK_MS = 100;

/** How to open a file. */
export interface NodeFileOptions {
  /** Where the system finds it. */
  readonly place: string;
  /** What its user calls it: for errors and traces. */
  readonly path: string;
  /** As for open(2). */
  readonly flags: number;
  readonly mode: number;
  readonly readOnly: boolean;
  readonly trace: Trace;
  /** Of the disk that the file is on. */
  readonly writeTimes: WriteTimes;
  /** Under which it was opened. */
  readonly lock: Pick<HeldLock, "isHeld" | "lostError"> | undefined;
  /** For a file that must keep a name: rule 7. */
  readonly removals?: RemovalWatch | undefined;
  /** For a file that must not change: how its reader first found each place. This one is added if it is new. */
  readonly firstSeen?: Map<string, Stats> | undefined;
}

/**
 * Opens a file.
 *
 * @throws What node:fs reports; `KvsError` `DISK_DENIED` for a directory.
 */
export async function openNodeFile(options: NodeFileOptions): Promise<File> {
  const { place, path, flags, mode } = options;
  const fd = await settle<number>((done) => openFd(place, flags, mode, done));
  const stats = await settle<Stats>((done) => fstat(fd, done));
  if (options.firstSeen?.has(place) === false) options.firstSeen.set(place, stats);
  if (!stats.isDirectory()) {
    options.removals?.add(fd, stats);
    return new NodeFile(fd, options);
  }
  await closed(fd);
  throw diskError("DISK_DENIED", { operation: "open", path });
}

/** A file of the host. */
class NodeFile extends ManyFields implements File {
  readonly path: string;
  readonly #fd: number;
  readonly #readOnly: boolean;
  readonly #trace: Trace;
  readonly #writeTimes: WriteTimes;
  readonly #lock: Pick<HeldLock, "isHeld" | "lostError"> | undefined;
  readonly #firstSeen: Stats | undefined;
  readonly #removals: RemovalWatch | undefined;
  /** When the file was last seen to have a name. */
  #namedMs = -Infinity;
  /** The O_DSYNC descriptor; `undefined` before it is needed, -1 where there is none. */
  #durableFd: number | undefined;
  readonly #reads = new QuickCalls();
  readonly #writes = new QuickCalls();
  #isWritingDurably = false;
  readonly #syncs = new SharedSyncs(() => this.#runSync());
  #poison: KvsError<DiskErrorCode> | undefined;
  #callCount = 0;
  #whenIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(fd: number, options: NodeFileOptions) {
    super();
    this.path = options.path;
    this.#fd = fd;
    this.#readOnly = options.readOnly;
    this.#trace = options.trace;
    this.#writeTimes = options.writeTimes;
    this.#lock = options.lock;
    this.#firstSeen = options.firstSeen?.get(options.place);
    this.#removals = options.removals;
  }

  size(): Promise<number> {
    return this.#call("stat", async () => {
      const stats = await settle<Stats>((done) => fstat(this.#fd, done));
      return stats.size;
    });
  }

  readAt(target: Uint8Array, position: number): Promise<number> {
    assert(isPosition(position), "a position is an integer in [0, 2^53)");
    return this.#call("read", () => {
      const reading = settle<number>((done) =>
        read(this.#fd, target, 0, target.length, position, done),
      );
      return this.#firstSeen === undefined
        ? reading
        : reading.then((count) => this.#ifUnchanged(count));
    });
  }

  readAtSync(target: Uint8Array, position: number): number {
    assert(isPosition(position), "a position is an integer in [0, 2^53)");
    this.#check("read");
    try {
      return this.#ifUnchanged(readSync(this.#fd, target, 0, target.length, position));
    } catch (error) {
      throw fromSystemError(error, this.#fault("read"));
    }
  }

  tryReadAt(target: Uint8Array, position: number): number | undefined {
    this.#check("read");
    const startMs = performance.now();
    if (!this.#reads.mayBegin(startMs)) return undefined;
    const count = this.readAtSync(target, position);
    this.#reads.note(startMs, performance.now(), count);
    return count;
  }

  tryWriteAt(source: Uint8Array, position: number): number | undefined {
    assert(isPosition(position), "a position is an integer in [0, 2^53)");
    this.#check("write");
    this.#checkWritable("write");
    const startMs = performance.now();
    if (source.length === 0 || !this.#writes.mayBegin(startMs)) return undefined;
    let count: number;
    try {
      count = writeSync(this.#fd, source, 0, source.length, position);
    } catch (error) {
      throw fromSystemError(error, this.#fault("write", "unknown"));
    }
    this.#writes.note(startMs, performance.now());
    return this.#notEmpty(count);
  }

  writeAt(source: Uint8Array, position: number): Promise<number> {
    assert(isPosition(position), "a position is an integer in [0, 2^53)");
    return this.#call("write", () => {
      this.#checkWritable("write");
      return this.#write(this.#fd, source, position);
    });
  }

  writeDurableAt(source: Uint8Array, position: number, mayBlock = false): Promise<void> {
    assert(isPosition(position), "a position is an integer in [0, 2^53)");
    assert(!this.#isWritingDurably, "one durable write at a time for a file");
    return this.#call("write", async () => {
      this.#checkWritable("write");
      this.#isWritingDurably = true;
      try {
        await this.#writeDurably(source, position, mayBlock);
      } finally {
        this.#isWritingDurably = false;
      }
    });
  }

  datasync(): Promise<void> {
    return this.#call("sync", () => {
      this.#checkNamed("sync");
      return this.#syncs.sync();
    });
  }

  truncate(sizeBytes: number): Promise<void> {
    assert(isPosition(sizeBytes), "a length is an integer in [0, 2^53)");
    return this.#call("truncate", () => {
      this.#checkWritable("truncate");
      return settle<void>((done) => ftruncate(this.#fd, sizeBytes, done));
    });
  }

  allocate(from: number, to: number): Promise<void> {
    assert(isPosition(from) && isPosition(to), "a position is an integer in [0, 2^53)");
    assert(from <= to, "what is allocated begins before it ends");
    const target: ZeroTarget = {
      write: (zeros, position) => this.#write(this.#fd, zeros, position),
      sync: () => this.#syncs.sync(),
      loggedBytes: () => this.#writeTimes.writtenBytes,
    };
    return this.#call("allocate", () => {
      this.#checkWritable("allocate");
      return fillWithZeros(target, from, to);
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (this.#callCount > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    assert(this.#callCount === 0, "no call is under way when the descriptors are closed");
    this.#removals?.delete(this.#fd);
    try {
      if (this.#durableFd !== undefined && this.#durableFd !== NO_FD) await closed(this.#durableFd);
      await closed(this.#fd);
    } catch (error) {
      throw fromSystemError(error, this.#fault("close", "unknown"));
    }
  }

  /** Runs one operation: refuses it on a closed or poisoned file, names its errors, counts it. */
  async #call<T>(operation: string, body: () => Promise<T>): Promise<T> {
    this.#check(operation);
    this.#callCount++;
    try {
      return await body();
    } catch (error) {
      if (errnoOf(error) === undefined) throw error; // one of ours, or a bug
      const outcome = operation === "read" || operation === "stat" ? "none" : "unknown";
      throw fromSystemError(error, this.#fault(operation, outcome));
    } finally {
      this.#callCount--;
      if (this.#callCount === 0) this.#whenIdle?.();
    }
  }

  #check(operation: string): void {
    if (this.#closing !== undefined) throw diskError("DISK_CLOSED", this.#fault(operation));
    if (this.#poison !== undefined) {
      throw diskError("DISK_SYNC_FAILED", this.#fault(operation), this.#poison);
    }
    if (this.#lock?.isHeld() === false) throw this.#lock.lostError(this.#fault(operation));
  }

  /** Rule 6. Returns the count of the read that it checks. */
  #ifUnchanged(count: number): number {
    const first = this.#firstSeen;
    if (first === undefined) return count;
    const { ino, size, mtimeMs } = fstatSync(this.#fd);
    if (ino === first.ino && size === first.size && mtimeMs === first.mtimeMs) return count;
    const advice =
      "another process has changed it since it was opened with readOnly: close the store, and open it again";
    throw diskError("DISK_LOCK_LOST", { ...this.#fault("read"), advice });
  }

  /** Rule 7. */
  #checkNamed(operation: string): void {
    const isRemoved = this.#removals?.isRemoved(this.#fd) === true;
    this.#namedMs = isRemoved ? -Infinity : performance.now();
    if (!isRemoved) return;
    const advice =
      "another program removed or replaced the file while it was open: " +
      "export the data before you close the store, or restore a backup";
    throw diskError("DISK_LOCK_LOST", { ...this.#fault(operation), advice });
  }

  #checkWritable(operation: string): void {
    if (this.#readOnly) throw diskError("DISK_READ_ONLY", this.#fault(operation));
  }

  /** One write; it may be short, but never empty. */
  async #write(fd: number, source: Uint8Array, position: number): Promise<number> {
    if (source.length === 0) return 0;
    const count = await settle<number>((done) =>
      write(fd, source, 0, source.length, position, done),
    );
    return this.#notEmpty(count);
  }

  #notEmpty(count: number): number {
    if (count === 0) throw diskError("DISK_IO", this.#fault("write", "unknown"));
    return count;
  }

  async #writeDurably(source: Uint8Array, position: number, mayBlock: boolean): Promise<void> {
    this.#durableFd ??= await reopenForDurableWrites(this.#fd);
    const fd = this.#durableFd === NO_FD ? this.#fd : this.#durableFd;
    const times = this.#writeTimes;
    const blocks = mayBlock && fd !== this.#fd && times.mayBlock(source.length);
    const startMs = performance.now();
    if (startMs - this.#namedMs >= REMOVAL_CHECK_MS) this.#checkNamed("write");
    try {
      let done = 0;
      while (done < source.length) {
        const rest = done === 0 ? source : source.subarray(done);
        const at = position + done;
        if (blocks) done += this.#notEmpty(writeSync(fd, rest, 0, rest.length, at));
        else done += await this.#write(fd, rest, at);
      }
      times.note(performance.now() - startMs, source.length);
    } catch (error) {
      const known = fromSystemError(error, this.#fault("write"));
      // A full disk fails before anything is sent to it. Had it failed the sync all the same, then
      // the other descriptor, which counts lost pages for itself, would still fail `datasync`.
      throw known.code === "DISK_FULL" ? known : this.#poisonBy("write durably", error);
    }
    if (fd === this.#fd) await this.#syncs.sync();
    this.#checkPoison("write");
  }

  async #runSync(): Promise<void> {
    this.#checkPoison("sync"); // by the sync before
    try {
      await settle<void>((done) => fdatasync(this.#fd, done));
    } catch (error) {
      throw this.#poisonBy("sync", error);
    }
    this.#checkPoison("sync"); // by a durable write meanwhile
  }

  #checkPoison(operation: string): void {
    if (this.#poison === undefined) return;
    throw diskError("DISK_SYNC_FAILED", this.#fault(operation, "unknown"), this.#poison);
  }

  #poisonBy(operation: string, cause: unknown): KvsError<DiskErrorCode> {
    this.#poison ??= diskError("DISK_SYNC_FAILED", this.#fault(operation, "unknown"), cause);
    this.#trace.event("error", "node.file", "failed to sync a file, which can no longer be used", {
      path: this.path,
      operation,
      errno: errnoOf(cause),
    });
    return this.#poison;
  }

  #fault(operation: string, outcome: Outcome = "none"): DiskFault {
    return { operation, path: this.path, outcome };
  }
}

/** Runs one sync at a time, and one for all who ask while another runs: what they wrote may have come too late for that. */
export class SharedSyncs {
  readonly #run: () => Promise<void>;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(run: () => Promise<void>) {
    this.#run = run;
  }

  /** Joins the next sync that begins from now on; begins one if none is under way. */
  sync(): Promise<void> {
    if (this.#running === undefined && this.#next === undefined) return this.#start();
    this.#next ??= this.#startNext();
    return this.#next;
  }

  async #startNext(): Promise<void> {
    await this.#running?.catch(() => undefined); // told to those who wait for that one
    this.#next = undefined; // from now on a caller's writes may come too late for this one
    await this.#start();
  }

  #start(): Promise<void> {
    assert(this.#running === undefined, "syncs of one descriptor do not overlap");
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }
}

/** What stands for the missing second descriptor. */
const NO_FD = -1;

/**
 * Opens the inode of `fd` once more, with O_DSYNC. By way of /proc, so that it is the same file
 * even if its name was changed or removed since.
 */
async function reopenForDurableWrites(fd: number): Promise<number> {
  if (process.platform !== "linux") return NO_FD;
  try {
    return await settle<number>((done) =>
      openFd(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_DSYNC, done),
    );
  } catch {
    return NO_FD; // no /proc here, or no descriptor is left: the slower way is as safe
  }
}

function closed(fd: number): Promise<void> {
  return settle<void>((done) => closeFd(fd, done));
}

/** A promise for one call with a callback. */
function settle<T>(
  call: (done: (error: NodeJS.ErrnoException | null, value?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => {
      if (error) reject(error);
      else resolve(value as T);
    });
  });
}

function isPosition(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
