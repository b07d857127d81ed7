/**
 * A target in a folder. Each object is a file, and each "/" in its name a subfolder.
 *
 * 1. An object is written and synced in `.uploads`, and then gets its name by a hard link. Unlike a rename, a link fails if
 *    the name is taken, also over NFS.
 * 2. A name is durable when all folders above it are synced. The loser of a race syncs them too, because it will rely on
 *    the winner's object, and the winner may have died before its own sync. Only a folder in which this store has just
 *    published needs no sync above it: each call costs a turn of the event loop, which a busy database makes long.
 * 3. Once this store has written, or after `assumeUsed`, the folder is never made again. If its volume is unmounted, requests
 *    fail, and do not continue the backup on the disk below the mount point. A folder that was only emptied is used again: it
 *    still has `.uploads`, or is the very same folder into which this store has written.
 * 4. At most two calls of the file system are under way. Each call on a hung mount blocks one of Node's four threads for
 *    files, and the database needs the others for its own writes.
 * 5. Links on the way to the folder are followed once, before any other call, so that the target outlives them.
 */
import { randomUUID } from "node:crypto";
import * as fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { followLinks, IS_WINDOWS } from "@kvs/node/internal";
import { type ListedObject, isObjectName } from "../src/object-store.ts";
import { type Failure, type Service, refusal, wordOf } from "./service.ts";

const UPLOADS = ".uploads";
/** An upload that has not changed for this long was left by a process that died. */
const ABANDONED_MS = 60 * 60 * 1000;
/** Backups hold all the data, so they get the modes of the database's own files. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;
const CHUNK_BYTES = 1024 * 1024;
const PAGE_NAMES = 100;
/** Those of the log, its deletions and the parts of a full backup, and a spare one. */
const KNOWN_FOLDERS_MAX = 4;
/** Entries of a folder that are read, and looked at, in one turn of the event loop. */
const READ_ENTRIES = 4096;
/** If one of these calls is refused, the object has not got its name. */
const BEFORE_THE_NAME: ReadonlySet<string | undefined> = new Set(["mkdir", "write", "link"]);
/** How a file system says that it syncs no folders, and that it has no hard links. EISDIR is ERROR_INVALID_FUNCTION in libuv. */
const NO_SYNC: readonly (string | undefined)[] = IS_WINDOWS
  ? ["EINVAL", "EISDIR", "ENOTSUP", "EPERM"]
  : ["EINVAL"];
const NO_LINKS: readonly string[] = ["EPERM", "ENOTSUP", "ENOSYS", "EXDEV", "EISDIR"];

export class FolderService implements Service {
  readonly mayOverwrite: boolean = false;
  readonly isLocal: boolean = true;
  #root: string;
  /** Long writes have a queue of their own, so that log segments do not wait behind the parts of a full backup. */
  readonly #longWrites = new CallQueue();
  readonly #calls = new CallQueue();
  /** The device and the inode of the folder, once it is ready for uploads. */
  #identity: string | undefined;
  #isUsed = false;
  /** The folders of the latest uploads. Their names are durable, and they stay while those objects do. */
  #durableFolders: string[] = [];

  constructor(root: string) {
    this.#root = root;
    void this.#calls.run(async () => (this.#root = await followLinks(root)));
  }

  get #uploads(): string {
    return join(this.#root, UPLOADS);
  }

  async put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    if (this.#identity === undefined) await this.#calls.run(() => this.#prepare(), signal);
    const upload = join(this.#uploads, randomUUID());
    await (bytes.length > CHUNK_BYTES ? this.#longWrites : this.#calls).run(async () => {
      try {
        await writeDurably(upload, bytes, signal);
        await this.#publish(upload, name);
      } catch (error) {
        if (codeOf(error) === "ENOENT") await this.#checkPresent();
        throw error;
      } finally {
        await fs.unlink(upload).catch(() => {});
      }
    }, signal);
  }

  async *get(name: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const file = await this.#calls.run(async () => {
      const opened = await this.#unlessAbsent(fs.open(join(this.#root, name)));
      if (opened === undefined) throw new FolderFailure(refusal("TARGET_OBJECT_MISSING"));
      return opened;
    }, signal);
    try {
      const { size } = await this.#calls.run(() => file.stat(), signal);
      for (let offset = 0; offset < size;) {
        const chunk = new Uint8Array(Math.min(CHUNK_BYTES, size - offset));
        const { bytesRead } = await this.#calls.run(
          () => file.read(chunk, 0, chunk.length, null),
          signal,
        );
        if (bytesRead === 0) return;
        offset += bytesRead;
        yield chunk.subarray(0, bytesRead);
      }
    } finally {
      await this.#calls.run(() => file.close());
    }
  }

  pages(
    prefix: string,
    after: string,
    signal: AbortSignal,
  ): AsyncGenerator<ListedObject[], void, undefined> {
    return this.#walk("", { prefix, after, signal });
  }

  remove(name: string, signal: AbortSignal): Promise<void> {
    return this.#calls.run(async () => {
      this.#durableFolders = [];
      await this.#unlessAbsent(fs.unlink(join(this.#root, name)));
      // Retention deletes in an order that a power cut must not change.
      await this.#unlessAbsent(syncFolder(dirname(join(this.#root, name))));
      try {
        for (const folder of this.#foldersOf(name).toReversed()) await fs.rmdir(folder);
      } catch {
        // The folder still has other objects.
      }
    }, signal);
  }

  explain(error: NodeJS.ErrnoException): Failure {
    if (error instanceof FolderFailure) return error.failure;
    const reason = wordOf(error.code);
    const known = (code: Failure["code"], what: string, advice: string): Failure => ({
      code,
      what: `${what} (${reason}); ${advice}`,
      outcome:
        code !== "TARGET_UNREACHABLE" && BEFORE_THE_NAME.has(error.syscall) ? "none" : "unknown",
    });
    if (reason === "ENOSPC" || reason === "EDQUOT")
      return known("TARGET_FULL", "is full", "free some space");
    if (error.syscall === "link" && NO_LINKS.includes(reason)) {
      return known(
        "TARGET_UNSUPPORTED",
        "does not support hard links",
        "use another file system, or S3 or Azure",
      );
    }
    if (["EACCES", "EPERM", "EROFS"].includes(reason)) {
      return known("TARGET_DENIED", "denied access", "check the folder's owner, mode and mount");
    }
    if (reason === "ENOTDIR") return known("TARGET_INVALID", "is not a folder", "specify a folder");
    return known("TARGET_UNREACHABLE", "has failed", "check the path and its file system");
  }

  assumeUsed(): void {
    this.#isUsed = true;
  }

  close(): void {}

  async #prepare(): Promise<void> {
    if (this.#identity !== undefined) return;
    await this.#checkPresent();
    await makeFolders(this.#uploads);
    for (const name of await fs.readdir(this.#uploads)) {
      const upload = join(this.#uploads, name);
      const stats = await this.#unlessAbsent(fs.stat(upload));
      if (stats === undefined || Date.now() - stats.mtimeMs < ABANDONED_MS) continue;
      await this.#unlessAbsent(fs.unlink(upload));
    }
    this.#identity = await identityOf(this.#root);
  }

  async #publish(upload: string, name: string): Promise<void> {
    const folders = this.#foldersOf(name);
    const parent = folders.at(-1) ?? this.#root;
    if (this.#durableFolders.includes(parent)) {
      // After any failure, the way below finds the cause.
      const isLinked = await fs.link(upload, join(this.#root, name)).then(
        () => true,
        () => false,
      );
      if (isLinked) return syncFolder(parent);
    }
    let isTaken = false;
    // `remove` may take an empty folder away between two of these calls.
    for (let attempt = 1; ; attempt++) {
      try {
        for (const folder of folders) await makeFolder(folder);
        await fs.link(upload, join(this.#root, name));
        break;
      } catch (error) {
        if (codeOf(error) === "ENOENT" && attempt < 5) continue;
        if (codeOf(error) !== "EEXIST") throw error;
        // NFS repeats a call whose answer was lost, and then reports the link that the first one made.
        isTaken = (await fs.stat(upload)).nlink === 1;
        break;
      }
    }
    for (const folder of [this.#root, ...folders]) await syncFolder(folder);
    this.#durableFolders = [...this.#durableFolders.slice(1 - KNOWN_FOLDERS_MAX), parent];
    if (isTaken) throw new FolderFailure(refusal("TARGET_OBJECT_EXISTS"));
  }

  /** @param folder Empty, or ends with "/". */
  async *#walk(folder: string, listing: Listing): AsyncGenerator<ListedObject[], void, undefined> {
    const names = await this.#calls.run(() => this.#namesIn(folder, listing), listing.signal);
    const files: string[] = [];
    for (const name of names) {
      const isFolder = name.endsWith("/");
      if (!isFolder) files.push(name);
      if (isFolder || files.length === PAGE_NAMES)
        yield await this.#measure(files.splice(0), listing);
      if (isFolder) yield* this.#walk(name, listing);
    }
    yield await this.#measure(files, listing);
  }

  /** The files and subfolders that the listing needs, in order. The name of a subfolder ends with "/". */
  async #namesIn(folder: string, listing: Listing): Promise<string[]> {
    const path = join(this.#root, folder);
    const entries = await this.#unlessAbsent(fs.opendir(path, { bufferSize: READ_ENTRIES }));
    const names: string[] = [];
    for await (const entry of entries ?? []) {
      if (!isObjectName(entry.name)) continue;
      const name = folder + entry.name;
      const kind = entry.isSymbolicLink()
        ? await this.#unlessAbsent(fs.stat(join(path, entry.name)))
        : entry;
      if (kind === undefined) continue;
      if (kind.isFile() && name.startsWith(listing.prefix) && name > listing.after)
        names.push(name);
      if (kind.isDirectory() && mayHoldListed(`${name}/`, listing)) names.push(`${name}/`);
    }
    // The mount point of an unmounted volume is an empty folder.
    if (folder === "") await this.#checkPresent();
    return sortedInTurns(names);
  }

  #measure(names: readonly string[], { signal }: Listing): Promise<ListedObject[]> {
    return this.#calls.run(async () => {
      const objects: ListedObject[] = [];
      for (const name of names) {
        const stats = await this.#unlessAbsent(fs.stat(join(this.#root, name)));
        if (stats !== undefined) objects.push({ name, bytes: stats.size });
      }
      return objects;
    }, signal);
  }

  /** The subfolders above an object, from the outermost. */
  #foldersOf(name: string): string[] {
    const parts = name.split("/").slice(0, -1);
    return parts.map((_, depth) => join(this.#root, ...parts.slice(0, depth + 1)));
  }

  /** The result of a call, or `undefined` if its file does not exist while the target does. */
  async #unlessAbsent<T>(call: Promise<T>): Promise<T | undefined> {
    try {
      return await call;
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error;
      await this.#checkPresent();
      return undefined;
    }
  }

  async #checkPresent(): Promise<void> {
    if (this.#identity === undefined && !this.#isUsed) return;
    try {
      await fs.access(this.#uploads);
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error;
      this.#durableFolders = [];
      if (this.#identity === undefined) {
        // A target that was copied may lack its hidden files.
        if ((await fs.readdir(this.#root).catch(() => [])).some(isObjectName)) return;
      } else if ((await identityOf(this.#root).catch(() => undefined)) === this.#identity)
        return makeFolder(this.#uploads);
      const what =
        "has disappeared; the backup will resume when it is mounted again; " +
        `if it is permanently lost, create the folder ${this.#uploads} to start new backups there`;
      throw new FolderFailure({ code: "TARGET_NOT_FOUND", what, outcome: "unknown" });
    }
  }
}

interface Listing {
  readonly prefix: string;
  readonly after: string;
  readonly signal: AbortSignal;
}

function mayHoldListed(folder: string, { prefix, after }: Listing): boolean {
  const hasPrefix = folder.startsWith(prefix) || prefix.startsWith(folder);
  return hasPrefix && (folder > after || after.startsWith(folder));
}

/** Runs one call at a time. Unlike with a `Mutex`, a caller that gives up leaves, so a hung call cannot make the queue grow. */
class CallQueue {
  readonly #waiting = new Set<() => void>();
  #isBusy = false;

  async run<T>(call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    if (this.#isBusy) await this.#waitForTurn(signal);
    this.#isBusy = true;
    try {
      return await call();
    } finally {
      const [next] = this.#waiting;
      this.#isBusy = next !== undefined;
      next?.();
    }
  }

  #waitForTurn(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        signal?.removeEventListener("abort", wake);
        if (signal?.aborted === true) reject(signal.reason);
        else resolve();
      };
      this.#waiting.add(wake);
      signal?.addEventListener("abort", wake);
    });
  }
}

/** A failure whose meaning is already known where it is thrown. */
class FolderFailure extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.code);
    this.failure = failure;
  }
}

/** `writeFile` would write half a MiB in each turn of the event loop. */
async function writeDurably(path: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
  const file = await fs.open(path, "wx", FILE_MODE);
  try {
    for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
    await file.sync();
  } finally {
    await file.close();
  }
  signal.throwIfAborted();
}

/** Sorts in short turns: a week's log has 800,000 names, which take more than a second. */
async function sortedInTurns(names: string[]): Promise<string[]> {
  if (names.length <= READ_ENTRIES) return names.toSorted();
  const left = await sortedInTurns(names.slice(0, names.length >> 1));
  const right = await sortedInTurns(names.slice(names.length >> 1));
  for (let [at, one, other] = [0, 0, 0]; at < names.length; at++) {
    if (at % (8 * READ_ENTRIES) === 0) await setImmediate();
    const isLeft = other === right.length || (one < left.length && left[one]! < right[other]!);
    names[at] = isLeft ? left[one++]! : right[other++]!;
  }
  return names;
}

/** Makes a folder and the missing ones above it, durably. Node's recursive `mkdir` syncs nothing, and never ends below /proc. */
async function makeFolders(path: string): Promise<void> {
  const parent = dirname(path);
  try {
    await makeFolder(path);
  } catch (error) {
    if (codeOf(error) !== "ENOENT" || parent === path) throw error;
    await makeFolders(parent);
    await makeFolder(path);
  }
  await syncFolder(parent);
}

async function identityOf(path: string): Promise<string> {
  const { dev, ino } = await fs.stat(path, { bigint: true });
  return `${dev} ${ino}`;
}

async function makeFolder(path: string): Promise<void> {
  try {
    await fs.mkdir(path, FOLDER_MODE);
  } catch (error) {
    if (codeOf(error) !== "EEXIST") throw error;
  }
}

async function syncFolder(path: string): Promise<void> {
  let folder: fs.FileHandle | undefined;
  try {
    // Windows flushes only what is open for writing.
    folder = await fs.open(path, IS_WINDOWS ? "r+" : "r");
    await folder.sync();
  } catch (error) {
    // Network file systems such as SMB have no sync for folders: their server makes each change of a name itself.
    if (!NO_SYNC.includes(codeOf(error))) throw error;
  } finally {
    await folder?.close();
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
