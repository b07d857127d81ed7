import { type Environment, KvsError, durationMsOf, parseShortcuts, quote } from "@kvs/env/internal";
import {
  DEFAULT_DATABASE,
  type HostedDatabase,
  KnownOptions,
  badArgument,
  checkDatabaseName,
  checkFlag,
  checkInteger,
  checkListener,
  describeGiven,
} from "@kvs/protocol/internal";
import {
  type CompressionOptions,
  HISTORY_MS_MAX,
  type LocalCommitLog,
  NO_INITIAL_FORMAT,
  Store,
  type StoreOptions,
  simpleCommitLog,
  storePaths,
} from "@kvs/txn/internal";
import {
  type OpenBackupOptions,
  type RunningBackup,
  checkBackupOptions,
} from "./backup-options.ts";
import { FolderVerifier } from "../inspect/folder-verifier.ts";
import { storeCompaction } from "../background/compaction.ts";
import { DatabaseEngine, type EngineDependencies } from "../database-engine.ts";
import { raiseVersionsAfterRollback } from "./rollback.ts";
import { isServerFolder, isStandalone, noteProgramFork, takeOverFolder } from "./server-folder.ts";
import { FolderTimeline } from "../store-timeline.ts";

/** The name of the tree for prepared transactions. */
const PREPARED_TREE = "prepared-transactions";

/** Options for opening a database in this process. */
export interface OpenOptions
  extends
    Omit<StoreOptions, "path" | "commitStream" | "historyMs" | "temporaryPath" | "countsRows">,
    OpenBackupOptions {
  /** The name of the database within the folder. Default: `default`. */
  readonly database?: string;
  /**
   * Lets several processes and threads have the folder open at once. All of them must set it.
   * Default: false.
   */
  readonly shared?: boolean | undefined;
  /**
   * How far into the past `db.at` can read, in milliseconds or as a duration such as `"1h"`. The
   * maximum is one year, and 0 discards all history. Default: the folder's stored window, which is
   * 0 at first.
   */
  readonly history?: number | string | undefined;
  /**
   * The optimizations to turn off when you diagnose a problem. Pass names from docs/shortcuts.md,
   * or `["all"]`. Default: none.
   */
  readonly shortcutsOff?: readonly string[] | undefined;
}

const OPEN_OPTIONS: KnownOptions<OpenOptions> = new KnownOptions(
  "open",
  {
    database: { ifUndefined: 'omit it to open the database "default"' },
    shared: true,
    readOnly: true,
    history: true,
    historyBytes: true,
    shortcutsOff: true,
    memoryBytes: true,
    segmentBytes: true,
    checkpointLogBytes: true,
    checkpointIntervalMs: true,
    encryption: true,
    backupTo: true,
    backup: true,
    archive: true,
    compression: true,
    isReplicated: true,
    mayBlock: true,
    startPosition: true,
    startTimestamp: true,
    onProgress: true,
    onFailure: true,
  },
  (name) => (name === "initialFormat" ? NO_INITIAL_FORMAT : undefined),
);

const COMPRESSION: KnownOptions<CompressionOptions> = new KnownOptions("compression", {
  values: true,
  log: true,
});

/** What the store asserts: the length of a segment of the log, and four pages in the cache. */
const SEGMENT_UNIT_BYTES = 512;
const SEGMENT_BYTES_MAX: number = 1 << 30;
const MEMORY_BYTES_MIN: number = 16 << 10;

/**
 * Checks how a database is to be opened, before a folder is made for it.
 *
 * @returns The options that were given: `undefined` counts as not given.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function readOpenOptions(options?: OpenOptions): OpenOptions {
  const members = Object.entries(OPEN_OPTIONS.read(options));
  const read: OpenOptions = Object.fromEntries(members.filter(([, value]) => value !== undefined));
  const { segmentBytes = SEGMENT_UNIT_BYTES, encryption } = read;
  checkFlag("shared", read.shared ?? false);
  checkReadOnly(read);
  checkInteger("memoryBytes", read.memoryBytes, MEMORY_BYTES_MIN);
  checkInteger("segmentBytes", segmentBytes, SEGMENT_UNIT_BYTES, SEGMENT_BYTES_MAX);
  if (segmentBytes % SEGMENT_UNIT_BYTES !== 0) {
    const message = `"segmentBytes" must be a multiple of ${SEGMENT_UNIT_BYTES}, but got ${segmentBytes}`;
    throw badArgument("segmentBytes", message);
  }
  checkAmount("checkpointLogBytes", read.checkpointLogBytes);
  checkAmount("checkpointIntervalMs", read.checkpointIntervalMs);
  historyMsOf(read);
  if (read.historyBytes !== Infinity && read.historyBytes !== "auto")
    checkInteger("historyBytes", read.historyBytes, 1);
  shortcutsOffOf(read);
  checkListener("onProgress", read.onProgress);
  checkListener("onFailure", read.onFailure);
  COMPRESSION.read(read.compression);
  checkBackupOptions(read);
  if (read.backupTo && read.isReplicated === true) {
    throw badArgument("backupTo", "backupTo cannot be combined with isReplicated");
  }
  if (encryption !== undefined && typeof encryption?.provider?.wrap !== "function") {
    // What was given may be a password, and has no place in a message.
    const example = '{provider: fileKeyProvider("master.keys")}';
    throw badArgument(
      "encryption",
      `"encryption" must have a master key provider, such as ${example}`,
    );
  }
  return read;
}

function checkReadOnly(options: OpenOptions): void {
  checkFlag("readOnly", options.readOnly ?? false);
  if (options.readOnly !== true) return;
  if (options.shared === true)
    throw badArgument(
      "shared",
      '"shared" cannot be combined with "readOnly"; any number of processes can open a folder with "readOnly" alone',
    );
  for (const name of ["backupTo", "archive", "isReplicated"] as const) {
    if (options[name] !== undefined && options[name] !== false)
      throw badArgument(name, `${name} cannot be combined with readOnly`);
  }
}

/**
 * The page cache of a database in somebody's program, where the machine or container has so much memory: an eighth up to
 * 128 MiB, and a 32nd up to 1 GiB. A server takes far more. Here the memory is the program's, which may open several
 * databases and run once for each core; and a page that the cache lacks mostly comes from that of the system.
 */
export function chooseCacheBytes(limitBytes: number): number {
  const ofSmall = Math.min(limitBytes / 8, 128 << 20);
  return Math.floor(Math.max(ofSmall, Math.min(limitBytes / 32, 1 << 30)));
}

/** The window that these options ask for; `undefined` keeps the stored one. @throws {KvsError} `BAD_OPTION`. */
export function historyMsOf({ history }: OpenOptions): number | undefined {
  if (history === undefined) return undefined;
  if (history === "0") return 0;
  const ms = typeof history === "string" ? durationMsOf(history) : history;
  if (Number.isInteger(ms) && ms! >= 0 && ms! <= HISTORY_MS_MAX) return ms!;
  const expected =
    '"history" must be a duration of at most a year, such as "30m" or "7d", or a whole number of milliseconds';
  throw badArgument("history", `${expected}, but got ${describeGiven(history)}`);
}

/** The shortcuts that these options turn off; `undefined` if they do not say. @throws {KvsError} `BAD_OPTION`. */
export function shortcutsOffOf({ shortcutsOff: names }: OpenOptions): Environment["shortcutsOff"] {
  if (names === undefined) return undefined;
  if (Array.isArray(names) && names.every((name) => typeof name === "string"))
    return parseShortcuts(names);
  const expected = '"shortcutsOff" must be an array of names, such as ["all"]';
  throw badArgument("shortcutsOff", `${expected}, but got ${describeGiven(names)}`);
}

/** Some number that may be infinite: no end, or never. */
function checkAmount(name: string, value: number | undefined): void {
  if (value === undefined || (typeof value === "number" && value >= 0)) return;
  throw badArgument(
    name,
    `"${name}" must be a non-negative number, but got ${describeGiven(value)}`,
  );
}

/**
 * Checks that it may be a folder. Whoever passes the address of a server would otherwise get an empty database in
 * a folder of that name; and a variable that is not set is the most frequent reason for no name at all.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkFolder(path: unknown): asserts path is string {
  if (typeof path !== "string" || path === "") {
    const isUnset = path === undefined || path === null || path === "";
    const advice = isUnset
      ? "if it comes from a variable, check that the variable is set"
      : undefined;
    const expected = 'the path for open() must be a folder, such as "./data", or ":memory:"';
    throw badArgument("path", `${expected}, but got ${describeGiven(path, advice)}`);
  }
  const scheme = /^([a-z][a-z0-9+.-]+):\/\//i.exec(path)?.[1]?.toLowerCase();
  if (scheme === undefined) return;
  if (scheme === "kvs") {
    const message = "open() requires a folder, but got a kvs:// URL; use connect() for a server";
    throw badArgument("path", message);
  }
  const advice = scheme === "file" ? "; use open(fileURLToPath(url))" : "";
  throw badArgument("path", `open() requires a folder, but got a ${scheme}:// URL${advice}`);
}

/** A store and the databases in it, opened together. */
export interface OpenedStore {
  readonly store: Store;
  readonly engine: DatabaseEngine;
  readonly backup?: RunningBackup | undefined;
  /**
   * @param backupMs The time for the backup's last uploads, as for `RunningBackup.close`.
   * @throws {KvsError} `ARCHIVE_INCOMPLETE`, after the store has closed, if the backup lacks commits.
   */
  close(backupMs?: number): Promise<void>;
}

type LogWrapper = (log: LocalCommitLog) => LocalCommitLog;

/** A continuous backup whose settings are checked. */
export interface BackupPlan {
  readonly holdBytes: number;
  /** @throws {KvsError} `ARCHIVE_TARGET_IN_USE` if the store would be new, and the target has backups. */
  check(): Promise<void>;
  /** @param stop Called with the same error if `check` got no answer, and the backup finds out later. */
  start(store: Store, stop: (error: KvsError) => void): Promise<RunningBackup>;
}

/**
 * Opens a store and serves its databases. A store that is opened for writing gets the newest data format.
 *
 * It takes over the folder of a server that was always alone and has stopped cleanly: see server-folder.ts. With `readOnly`,
 * it reads such a folder as it is. Any other server's store may lack acknowledged writes, and is refused. A tool that accepts
 * this passes `isReplicated`, and can only read.
 *
 * @param wrapLog Makes the engine's commit log of the store's.
 * @throws {KvsError} as `Store.open` and `BackupPlan.check`; `BAD_OPTION` for such a server's folder.
 */
export async function openEngine(
  environment: Environment,
  options: StoreOptions,
  plan?: BackupPlan,
  wrapLog?: LogWrapper,
): Promise<OpenedStore> {
  const { path } = options;
  const { disk } = environment;
  const isOfServer = await isServerFolder(environment, path);
  if (isOfServer && (await disk.stat(storePaths(path).pages)) === undefined) {
    const advice = "start the server, and use connect() instead of open()";
    throw badArgument("path", `${quote(path)} belongs to a server; ${advice}`);
  }
  if (plan !== undefined) await plan.check();
  const streaming = plan && { commitStream: { holdBytes: plan.holdBytes } };
  const store = await Store.open(environment, { ...options, ...streaming, countsRows: true });
  let backup: RunningBackup | undefined;
  const stop = (error: KvsError): void => options.onFailure?.(error);
  const startBackup =
    plan && (async (): Promise<void> => void (backup = await plan.start(store, stop)));
  const verifier = new FolderVerifier(environment, { store, path, backup: () => backup });
  const opening = openOn(environment, store, options, { startBackup, wrapLog, verifier });
  const engine = await opening.catch(async (error: unknown) => {
    await backup?.close().catch(() => undefined);
    await store.close().catch(() => undefined); // why it cannot be opened says more
    throw error;
  });
  return {
    store,
    engine,
    backup,
    async close(backupMs) {
      await Promise.all([verifier.close(), engine.close()]);
      try {
        await backup?.close(backupMs);
      } finally {
        await store.close();
      }
    },
  };
}

/**
 * Opens one database of a store of its own; closing it closes the store.
 *
 * @throws {KvsError} as `Store.open`; `BAD_DATABASE_NAME`; `BAD_OPTION`, also for what is no folder.
 */
export async function openDatabase(
  environment: Environment,
  path: string,
  options?: OpenOptions,
): Promise<HostedDatabase> {
  checkFolder(path);
  const { database = DEFAULT_DATABASE, shared, ...storeOptions } = readOpenOptions(options);
  if (shared === true)
    throw badArgument("shared", '"shared" requires a folder, and cannot be used with ":memory:"');
  checkDatabaseName(database);
  if (storeOptions.backupTo) {
    throw badArgument(
      "backupTo",
      '"backupTo" requires a database opened in a folder, and cannot be used with ":memory:"',
    );
  }
  const shortcutsOff = shortcutsOffOf(storeOptions);
  const world = shortcutsOff === undefined ? environment : { ...environment, shortcutsOff };
  const opened = await openEngine(world, {
    ...storeOptions,
    historyMs: historyMsOf(storeOptions),
    path,
  });
  return opened.engine.database(database, () => opened.close());
}

async function openOn(
  environment: Environment,
  store: Store,
  { path, isReplicated }: StoreOptions,
  {
    startBackup,
    wrapLog,
    verifier,
  }: {
    readonly startBackup: (() => Promise<void>) | undefined;
    readonly wrapLog: LogWrapper | undefined;
    readonly verifier: FolderVerifier;
  },
): Promise<DatabaseEngine> {
  if (store.isReadOnly) return openToRead(environment, store, path, verifier);
  // A node's store may lie below its folder. Only the cluster's log writes there, not even the expiry of keys.
  if (isReplicated !== true && (await takeOverFolder(environment, path))) {
    await store.upgrade();
    await noteProgramFork(environment, store, path);
    const deps = { ...(await engineDependenciesOf(environment, store, path)), verifier };
    await startBackup?.(); // after the new tree, which would be a gap, and before the engine's first write
    await raiseVersionsAfterRollback(environment, { ...deps, path });
    return DatabaseEngine.open(
      environment,
      wrapLog ? { ...deps, log: wrapLog(store.commitLog) } : deps,
    );
  }
  if (isReplicated !== true) throw incompleteStoreError(path);
  const refuse = (): Promise<never> => {
    const message =
      `the data in ${quote(path)} is read-only, because it belongs to a node of a cluster; ` +
      "write through connect(), or restore a backup into a new folder with kvsctl backup restore";
    return Promise.reject(new KvsError("TXN_READ_ONLY", message, { outcome: "none" }));
  };
  const parts = storePartsOf(environment, store, path);
  return DatabaseEngine.open(environment, {
    ...parts,
    verifier,
    log: simpleCommitLog(environment.clock, store, refuse),
    isReadOnly: true,
  });
}

/** The store refuses the writes. A server's files stay, so its store must have all that the server has acknowledged. */
async function openToRead(
  environment: Environment,
  store: Store,
  path: string,
  verifier: FolderVerifier,
): Promise<DatabaseEngine> {
  if ((await isServerFolder(environment, path)) && !(await isStandalone(environment, path)))
    throw incompleteStoreError(path);
  const preparedTree = store.trees().get(PREPARED_TREE);
  return DatabaseEngine.open(environment, {
    ...storePartsOf(environment, store, path),
    ...(preparedTree !== undefined && { preparedTree }),
    verifier,
    log: store.commitLog,
    isReadOnly: true,
  });
}

function incompleteStoreError(path: string): KvsError {
  const message =
    `the data in ${quote(path)} belongs to a server that was killed or was part of a cluster, and may be ` +
    "missing the latest writes. If the server always ran as a single node, start kvs-server in this folder, " +
    "and stop it with Ctrl-C or SIGTERM, or read the folder with kvsctl --data-dir. " +
    "Otherwise use connect(), or restore a backup into a new folder with kvsctl backup restore";
  return badArgument("path", message);
}

/**
 * What an engine needs of a store, which is its own commit log. Makes the tree for prepared
 * transactions if there is none.
 *
 * @param path The store's directory.
 */
export async function engineDependenciesOf(
  environment: Environment,
  store: Store,
  path: string,
): Promise<EngineDependencies> {
  return {
    ...storePartsOf(environment, store, path),
    log: store.commitLog,
    preparedTree: await store.openTree(PREPARED_TREE),
    timeline: new FolderTimeline(environment, path),
  };
}

/** The part of it that changes nothing. */
function storePartsOf(
  environment: Environment,
  store: Store,
  path: string,
): Omit<EngineDependencies, "log"> {
  return {
    rows: store,
    temporaryFile: () => store.temporaryFile(),
    checkpoint: () => store.checkpoint(),
    compact: storeCompaction(store),
    copy: () => store.hotCopy(),
    stats: () => store.stats(),
    diskBytes: () => diskBytes(environment, path),
  };
}

/** Bytes of all files below a directory. */
async function diskBytes(environment: Environment, path: string): Promise<number> {
  const { disk } = environment;
  let bytes = 0;
  for (const name of await disk.list(path)) {
    const below = `${path}/${name}`;
    const stat = await disk.stat(below);
    if (stat?.type === "directory") bytes += await diskBytes(environment, below);
    else bytes += stat?.sizeBytes ?? 0;
  }
  return bytes;
}
