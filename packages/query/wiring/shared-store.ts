/**
 * All opens of a folder in one thread share its store. A dev server evaluates the module that calls `open` again after each edit,
 * and a bundler may put a copy of this package into each route. So the table of open folders belongs to `globalThis`.
 *
 * 1. The opens and closes of one folder run one after the other.
 * 2. Each open gets a handle of its own. The close of the last handle closes the store.
 * 3. The copy of the package that has opened the store makes all its handles. Copies see only the types `OpenFolder` and
 *    `JoinableStore` of each other, which must therefore stay as they are.
 */
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { type Environment, KvsError, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import { canonicalPath, withoutLinks } from "@kvs/node/internal";
import { DEFAULT_DATABASE, badArgument } from "@kvs/protocol/internal";
import { dataKeysOf, storePaths } from "@kvs/txn/internal";
import { type EmbeddedDatabase } from "../src/engine/open/backup-options.ts";
import {
  type FolderOpener,
  type FolderRequest,
  type FolderStore,
} from "../src/engine/open/folder-store.ts";
import { HandleExecutor } from "../src/engine/open/handle-executor.ts";
import {
  type BackupPlan,
  type OpenOptions,
  historyMsOf,
  shortcutsOffOf,
} from "../src/engine/open/open-database.ts";
import { identifyFile } from "./folder-path.ts";
import { openHandle } from "./open-handle.ts";

/** The build of `kvsdb` writes its name and version here. */
declare const BUNDLED_PACKAGE: string | undefined;
const PACKAGE = typeof BUNDLED_PACKAGE === "string" ? BUNDLED_PACKAGE : "@kvs/query";

const OPEN_FOLDERS = Symbol.for("kvsdb.openFolders");

interface OpenFolder {
  /** Settles when the newest open or close has ended. */
  queue: Promise<unknown>;
  store?: JoinableStore | undefined;
}

interface JoinableStore {
  /** The name and version of the package that has opened it. */
  readonly owner: string;
  /** False once the folder was removed or replaced, as tests do without closing. */
  isInFolder(): boolean;
  join(options: OpenOptions): Promise<EmbeddedDatabase>;
}

/**
 * Opens a database of the store in a folder, and the store unless this thread has it open.
 *
 * @param options Checked by `readOpenOptions`.
 * @param first Applies only if this call opens the store.
 */
export function openInThread(
  environment: Environment,
  path: string,
  options: OpenOptions,
  first: { readonly defaults: OpenOptions; readonly opener: FolderOpener },
): Promise<EmbeddedDatabase> {
  const key = canonicalPath(path);
  return inTurn(key, async (folder) => {
    if (folder.store?.isInFolder() !== true) {
      const store = new SharedStore(environment, { key, path }, { ...first.defaults, ...options });
      const database = await store.open(first.opener);
      folder.store = store;
      return database;
    }
    if (folder.store.owner === PACKAGE) return folder.store.join(options);
    const message =
      `${quote(path)} is already open in this process with ${folder.store.owner}, but this call uses ${PACKAGE}; ` +
      "restart the process after an upgrade, and install one version only (npm ls kvsdb)";
    throw new KvsError("DISK_LOCKED", message, { outcome: "none", details: { path } });
  });
}

/** Runs an open or a close of a folder after the earlier ones. */
async function inTurn<R>(key: string, body: (folder: OpenFolder) => Promise<R>): Promise<R> {
  const global = globalThis as { [OPEN_FOLDERS]?: Map<string, OpenFolder> };
  const folders = (global[OPEN_FOLDERS] ??= new Map<string, OpenFolder>());
  const folder = folders.get(key) ?? { queue: Promise.resolve() };
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const earlier = folder.queue;
  folder.queue = ended;
  folders.set(key, folder);
  await earlier;
  try {
    return await body(folder);
  } finally {
    if (folder.queue === ended && folder.store === undefined) folders.delete(key);
    end();
  }
}

interface Place {
  /** The canonical path. */
  readonly key: string;
  /** As the first caller wrote it, unless that led through a link. */
  readonly path: string;
}

class SharedStore implements JoinableStore {
  readonly owner = PACKAGE;
  readonly #environment: Environment;
  readonly #place: Place;
  readonly #options: OpenOptions;
  /** Each open handle with its listener for a failure. */
  readonly #handles = new Map<HandleExecutor, OpenOptions["onFailure"]>();
  #opened: FolderStore | undefined;
  #heldFile: string | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(environment: Environment, place: Place, options: OpenOptions) {
    this.#environment = environment;
    this.#place = place;
    this.#options = options;
  }

  /** Opens the store, and gives its first handle. */
  async open(opener: FolderOpener): Promise<EmbeddedDatabase> {
    const {
      database: _database,
      shared: _shared,
      backupTo: url,
      backup: _backup,
      ...options
    } = this.#options;
    const { key, path } = this.#place;
    const backup = url ? await this.#planBackup(url) : undefined;
    const onFailure = (error: unknown): void => {
      this.#failure = { error };
      this.#stopIfMisplaced();
      const listeners = this.#opened === undefined ? [options.onFailure] : this.#handles.values();
      for (const listener of new Set(listeners)) listener?.(error);
    };
    try {
      const store = {
        ...options,
        historyMs: historyMsOf(options),
        ...(url === false && { commitStream: false as const }),
        path,
        ...(options.readOnly === true && { temporaryPath: withoutLinks(tmpdir()) }),
        onFailure,
      };
      this.#opened = await opener(this.#environment, {
        store,
        backup,
        identify: () => identifyFile(key),
      });
    } catch (error) {
      throw withAdvice(error, path, this.#options);
    }
    this.#heldFile = this.#identifyHeldFile();
    return this.#handle(this.#options).catch(async (error: unknown) => {
      await this.#opened!.close().catch(() => undefined); // why it cannot be opened says more
      throw error;
    });
  }

  /** A wrong setting fails now, and links are followed now, also in a process that starts the backup only when it takes a shared folder over. */
  async #planBackup(url: string): Promise<FolderRequest["backup"]> {
    const { planBackup } = await import("./start-backup.ts");
    const plan = (): BackupPlan =>
      planBackup(this.#environment, this.#place.key, url, this.#options);
    const unused = [plan()];
    return { url, plan: () => unused.pop() ?? plan() };
  }

  isInFolder(): boolean {
    return this.#identifyHeldFile() === this.#heldFile;
  }

  async join(options: OpenOptions): Promise<EmbeddedDatabase> {
    this.#checkSettings(options);
    await this.#checkKeys(options);
    if (this.#failure !== undefined) options.onFailure?.(this.#failure.error);
    return this.#handle(options);
  }

  /** The store holds this file open, so no other file gets its number. A folder that is only read may lack the lock's file. */
  #identifyHeldFile(): string | undefined {
    const { lock, pages } = storePaths(this.#place.key);
    try {
      return identifyFile(this.#options.readOnly === true ? pages : lock);
    } catch {
      return undefined;
    }
  }

  /** A setting that is left out takes the store as it is. One that is given must not be ignored. */
  #checkSettings(options: OpenOptions): void {
    const inForce = settingsOf({
      mayBlock: true,
      shared: false,
      compression: {},
      shortcutsOff: [],
      ...this.#options,
    });
    for (const [name, value] of Object.entries(settingsOf(options))) {
      if (value !== undefined && value !== inForce[name]) throw this.#otherSetting(name);
    }
  }

  /** A wrong key fails as it would if the store were closed. */
  async #checkKeys({ encryption }: OpenOptions): Promise<void> {
    const { path } = this.#place;
    const first = this.#options.encryption;
    if (encryption?.provider === first?.provider) return;
    if (first === undefined) throw this.#otherSetting("encryption");
    if (encryption === undefined) {
      const message = `the store in ${quote(path)} is encrypted; pass its master key provider to every open() call`;
      throw new KvsError("TXN_KEYS_REQUIRED", message, { outcome: "none", details: { path } });
    }
    await dataKeysOf(this.#environment, path, encryption.provider);
  }

  #otherSetting(name: string): KvsError {
    const message =
      `${quote(this.#place.path)} is already open in this process with a different value for ${name}; ` +
      "pass the same options to every open() call, or restart the process to change them";
    return badArgument(name, message);
  }

  async #handle({
    database = DEFAULT_DATABASE,
    onFailure,
  }: OpenOptions): Promise<EmbeddedDatabase> {
    const executor = new HandleExecutor(await this.#opened!.executor(database));
    this.#handles.set(executor, onFailure);
    this.#stopIfMisplaced();
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> => (closing ??= this.#close(executor));
    const { backup } = this.#opened!;
    const handle = openHandle(this.#environment, database, executor, close);
    if (backup === undefined) return handle;
    const continuousBackup = {
      status: () => backup.status(),
      flush: () => backup.flush(),
      take: () => backup.take(),
    };
    return Object.assign(handle, { continuousBackup });
  }

  /** Refuses reads too, once the backup has shown that this store was created in the place of another. */
  #stopIfMisplaced(): void {
    const error = this.#failure?.error;
    if (!isKvsError(error, "ARCHIVE_TARGET_IN_USE")) return;
    for (const handle of this.#handles.keys()) handle.refuse(error);
  }

  async #close(handle: HandleExecutor): Promise<void> {
    handle.refuse();
    // Its requests may wait for the locks of another handle, whose close must not have to wait for this one.
    if (this.#handles.size > 1 || this.#options.shared === true) await handle.drain();
    await inTurn(this.#place.key, async (folder) => {
      try {
        // Another handle may have joined meanwhile.
        if (this.#handles.size > 1) return await handle.drain();
        if (folder.store === this) folder.store = undefined;
        await this.#opened!.close();
      } finally {
        this.#handles.delete(handle);
      }
    });
  }
}

/** The options that belong to the store for as long as it is open, as values that `===` compares. */
function settingsOf(options: OpenOptions): Readonly<Record<string, unknown>> {
  const { memoryBytes, segmentBytes, checkpointLogBytes, checkpointIntervalMs } = options;
  const { mayBlock, archive, isReplicated, compression, backupTo, backup = {} } = options;
  return {
    shared: options.shared,
    readOnly: options.readOnly === true, // a writer that leaves it out must not get a reader's store
    memoryBytes,
    segmentBytes,
    checkpointLogBytes,
    checkpointIntervalMs,
    history: historyMsOf(options),
    historyBytes: options.historyBytes,
    shortcutsOff: shortcutsOffOf(options)?.join(),
    mayBlock,
    archive,
    isReplicated,
    backupTo,
    ...backup,
    // A module that is evaluated again makes new functions and providers, so those of the first open stay.
    onError: undefined,
    keyProvider: backup.keyProvider && true,
    compression: compression && `${compression.values === true} ${compression.log === true}`,
  };
}

/** Why a folder cannot be opened, with the ways out that an application has. */
function withAdvice(error: unknown, path: string, { shared, readOnly }: OpenOptions): unknown {
  if (isKvsError(error, "DISK_LOCKED"))
    return shared === true ? error : lockedError(path, error, readOnly === true);
  if (!isKvsError(error, "DISK_READ_ONLY", "DISK_DENIED")) return error;
  if (readOnly === true || !existsSync(storePaths(path).pages)) return error;
  const { code, outcome, details } = error;
  const message = `${withoutCode(error)}. To read the database without writing, open it with {readOnly: true}`;
  return new KvsError(code, message, { outcome, details, cause: error });
}

function lockedError(path: string, { details }: KvsError, isReader: boolean): KvsError {
  const { owner } = details;
  const who =
    owner === process.pid
      ? "another part of this process (a thread, a test file, kvsdb/level, or an older version of the package)"
      : owner === undefined
        ? "another process or thread"
        : `process ${owner}`;
  if (isReader) {
    const message =
      `${quote(path)} is open for writing in ${who}; close it there, or read a copy. ` +
      "To read and write at the same time, open the folder with {shared: true} in every process. " +
      "If the writer is a server, use connect()";
    return new KvsError("DISK_LOCKED", message, { outcome: "none", details });
  }
  const advice =
    process.env["NEXT_PHASE"] === "phase-production-build"
      ? "Next.js builds in several processes: open the folder with {shared: true}, or set experimental: {cpus: 1} in next.config.js"
      : 'To share the data, open the folder with {shared: true} in every process, or start kvs-server on the folder and use connect(). Tests that run in parallel can each open ":memory:"';
  const how = owner === undefined ? ", even if it is only reading" : ""; // the system names no owner of a reader's lock
  const message = `${quote(path)} is locked by ${who}; close it there${how}. ${advice}`;
  return new KvsError("DISK_LOCKED", message, { outcome: "none", details });
}
