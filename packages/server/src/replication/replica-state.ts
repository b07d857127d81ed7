import { type Environment, KvsError, assert, isKvsError, sleep } from "@kvs/env/internal";
import {
  Store,
  type StoreOptions,
  baselineFormat,
  isOnlyReading,
  removeTree,
  installCopy,
  storePaths,
} from "@kvs/txn/internal";
import { serverError } from "../base/server-error.ts";
import {
  TIMELINES_FILE,
  type TimelinesNote,
  readTimelinesFile,
  writeTimelinesFile,
} from "../timelines/timelines-file.ts";
import { encryptEvidence, keepEvidence } from "./evidence.ts";
import { type NodeFile } from "./membership/node-file.ts";
import { ReaderFormats } from "./reader-formats.ts";
import { SessionFile } from "./sessions/session-table.ts";
import { StoreCondition } from "./store-condition.ts";

/** Snapshots for other nodes are not throttled. */
const SNAPSHOT_BYTES_PER_SECOND: number = 2 ** 40;
/**
 * The pause between two attempts to open a snapshot's keys. Each attempt restores the snapshot again, and asks a key
 * service.
 */
const KEYS_RETRY_MS = 2000;
/** The pause after a snapshot has met a damaged page. Each attempt reads the store up to that page again. */
const DAMAGE_RETRY_MS = 2000;
/** The most attempts between two calls of `onDamagedSnapshot`, so that a successor that comes late waits about a minute. */
const DAMAGE_ATTEMPTS_MAX = 32;
/** Where `verifyBackup` restores a backup. A crash leaves the folder behind, perhaps with unencrypted data. */
const BACKUP_CHECK_FOLDER = "verify.partial";

export interface ReplicaStateDependencies {
  readonly environment: Environment;
  /** How to open the store, wherever it is. */
  readonly options: Omit<StoreOptions, "path" | "isReplicated">;
  /** The file `node.json`, which names the store's directory. */
  readonly file: NodeFile;
  readonly copy?: StoreCopy | undefined;
}

/** Rows of the store that a node keeps in memory, and that must never be older than what readers see. */
export interface StoreCopy {
  /**
   * Reads the rows from a store before anything is applied to it. They take effect when the returned function is
   * called.
   */
  load(store: Store): Promise<() => void>;
  /** Applies a batch to the copy. Call it before the store applies the batch. */
  follow(batch: Uint8Array): void;
}

interface ReplaceOptions {
  readonly timelinesNote?: TimelinesNote | undefined;
  /** Whether the old store is kept for inspection (evidence.ts), if there is room. */
  readonly keepsEvidence?: boolean;
  readonly accepts?: (store: Store) => boolean;
}

interface OpenedStore {
  readonly store: Store;
  readonly timelinesNote: TimelinesNote | undefined;
  readonly useCopy: (() => void) | undefined;
  /** After this call, a failure of the store no longer concerns the node. */
  readonly retire: () => void;
}

/**
 * The store of a replica, which a snapshot from another node can replace. The snapshot is restored beside the store,
 * then `node.json` is updated, and only then is the old store removed. So a crash leaves one or the other.
 */
export class ReplicaState {
  readonly condition: StoreCondition;
  readonly readers: ReaderFormats;
  /**
   * Called after the first, second, fourth, eighth and so on snapshot that failed on damage. If it
   * were called every time, two damaged voters would keep handing leadership to each other.
   */
  onDamagedSnapshot: (() => void) | undefined;
  /** Called when there is a new store, before anything is applied to it. */
  onReplaced: () => Promise<void> = () => Promise.resolve();
  /** The bytes of all copies that `replace` has read so far. */
  restoredBytes = 0;
  readonly #deps: ReplicaStateDependencies;
  #damagedSnapshotCount = 0;
  #store: Store;
  #retire: () => void;
  #timelinesNote: TimelinesNote | undefined;

  private constructor(
    deps: ReplicaStateDependencies,
    opened: OpenedStore,
    condition: StoreCondition,
  ) {
    this.condition = condition;
    this.#retire = opened.retire;
    this.#deps = deps;
    this.#store = opened.store;
    this.readers = new ReaderFormats(deps.environment, () => this.#store.format);
    this.#timelinesNote = opened.timelinesNote;
  }

  /**
   * Opens the node's store, and raises the directory to the baseline format, which the previous release reads too.
   *
   * @throws {KvsError} `SERVER_LOST_DATA`; as `Store.open` and `NodeFile.otherStates`.
   */
  static async open(deps: ReplicaStateDependencies): Promise<ReplicaState> {
    const { environment, file } = deps;
    await requireStoreOrWholeLog(environment, file);
    const condition = await StoreCondition.open(environment, file);
    // Open the store first, which takes its lock. A directory that looks left over could otherwise be a snapshot that a
    // running node is installing.
    const opened = await openStore(deps, file.statePath, condition).catch((error: unknown) => {
      throw condition.explainOpening(error);
    });
    const { store, useCopy } = opened;
    try {
      for (const name of await file.otherStates())
        await removeStore(environment, file.pathOf(name));
      await upgrade(deps, store);
      if (deps.options.encryption !== undefined) {
        await encryptEvidence(environment, file, deps.options);
        await removeTree(environment.disk, file.pathOf(BACKUP_CHECK_FOLDER));
      }
    } catch (error) {
      await store.close().catch(() => undefined);
      throw error;
    }
    useCopy?.();
    return new ReplicaState(deps, opened, condition);
  }

  /** The in-memory copy of some rows, if the node keeps one. */
  get copy(): StoreCopy | undefined {
    return this.#deps.copy;
  }

  get store(): Store {
    return this.#store;
  }

  /** The store's directory. */
  get path(): string {
    return this.#deps.file.statePath;
  }

  /** Whether a full disk, a crash or a snapshot has left `node.json` or the store's header behind. */
  get isRaiseUnfinished(): boolean {
    const { environment, file } = this.#deps;
    const store = this.#store;
    return !isOnlyReading(environment) && (store.isUpgradePending || file.format !== store.format);
  }

  /**
   * Raises the directory to at least this format, and finishes an earlier raise.
   *
   * @throws {KvsError} errors of the disk.
   */
  raiseFormat(format = 0): Promise<void> {
    return raiseFormat(this.#deps, this.#store, format);
  }

  /** The content of the store's file `history`, or `undefined` if there is no such file. */
  get timelinesNote(): TimelinesNote | undefined {
    return this.#timelinesNote;
  }

  /** Durably replaces the store's file `history`. */
  async noteTimelines(note: TimelinesNote): Promise<void> {
    await writeTimelinesFile(this.#deps.environment, this.path, note);
    this.#timelinesNote = note;
  }

  /**
   * Returns a hot copy of the store. It has every commit that is applied at the call, and may have some that are
   * applied while it is read.
   */
  snapshot(): AsyncIterable<Uint8Array> {
    return this.#notingDamage(this.#store.hotCopy({ bytesPerSecond: SNAPSHOT_BYTES_PER_SECOND }));
  }

  /** Makes damage a retryable error, because any other error of a snapshot stops the Raft node. */
  async *#notingDamage(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    try {
      yield* chunks;
    } catch (error) {
      if (!this.condition.noteDamage(error)) throw error;
      const { code } = this.condition.damage!;
      await sleep(this.#deps.environment.clock, DAMAGE_RETRY_MS);
      const count = ++this.#damagedSnapshotCount;
      if (count % DAMAGE_ATTEMPTS_MAX === 0 || Number.isInteger(Math.log2(count)))
        this.onDamagedSnapshot?.();
      const message = "this node's store is damaged, so another node must send the snapshot";
      throw new KvsError(code, message, { outcome: "none", retryable: true, cause: error });
    }
  }

  /**
   * Installs a snapshot, unless the current store is newer. That can happen because a snapshot may hold commands beyond
   * its point in the log. Say a snapshot for index 100 already holds the commands up to 120. If a new leader then sends
   * one for index 110 that holds no more than that, installing it would take the store back. In both cases the store is
   * durable when this resolves.
   *
   * @param options `timelinesNote` comes into effect together with the snapshot. `accepts` decides in place of the rule above.
   * @returns The folder in which the old store is kept, if it is.
   * @throws {KvsError} `TXN_DAMAGED_COPY`, `KEY_UNAVAILABLE`; errors of the disk. The state is as it was.
   */
  async replace(
    snapshot: AsyncIterable<Uint8Array>,
    options: ReplaceOptions = {},
  ): Promise<string | undefined> {
    const { environment, file } = this.#deps;
    const [oldStore, oldPath] = [this.#store, file.statePath];
    const { accepts = (store) => store.publishedTs >= oldStore.publishedTs } = options;
    // By default the new store keeps the old store's file `history`. A promoted cluster may have made the snapshot
    // before it committed the row with its new timeline. Without the file, this node could be the next leader, and
    // write on the old timeline.
    const { timelinesNote = this.#timelinesNote } = options;
    const name = file.nextStateName();
    await this.removeUnfinished();
    await installCopy(environment, this.#counted(snapshot), file.pathOf(name));
    if (timelinesNote) await writeTimelinesFile(environment, file.pathOf(name), timelinesNote);
    // The snapshot has its sender's history settings, which must not replace this node's.
    const { store, useCopy, retire } = await openStore(
      { ...this.#deps, options: { ...this.#deps.options, ...oldStore.historyOptions } },
      file.pathOf(name),
      this.condition,
    ).catch((error: unknown) => waitForKeys(environment, error));
    if (!accepts(store)) {
      await store.close();
      await removeStore(environment, file.pathOf(name));
      await oldStore.checkpoint();
      return undefined;
    }
    try {
      await raiseFormat(this.#deps, store, oldStore.format);
      await file.setState(name);
    } catch (error) {
      await store.close().catch(() => undefined); // the next try needs its lock
      // If this fails too, the next attempt settles the file.
      await file.settle().catch(() => undefined);
      throw error;
    }
    this.#timelinesNote = timelinesNote;
    useCopy?.();
    this.#store = store;
    this.#retire();
    this.#retire = retire;
    try {
      await this.onReplaced();
    } finally {
      await oldStore.close().catch((error: unknown) => this.#warnOfOldStore(error));
    }
    this.condition.forgetDamage();
    this.#damagedSnapshotCount = 0;
    assert(file.statePath !== oldPath, "the store that node.json names is never removed");
    const old = { path: oldPath, dataBytes: store.stats().dataBytes };
    const keeping =
      options.keepsEvidence === true ? keepEvidence(environment, file, old) : undefined;
    const evidencePath = await keeping?.catch((error: unknown) => this.#warnOfOldStore(error));
    await removeStore(environment, oldPath).catch((error: unknown) => this.#warnOfOldStore(error));
    return evidencePath;
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      this.restoredBytes += chunk.length;
      yield chunk;
    }
  }

  /** Removes what a failed `replace` has left, which could keep the disk full. @throws {KvsError} errors of the disk. */
  async removeUnfinished(): Promise<void> {
    const { environment, file } = this.#deps;
    await file.settle();
    await removeStore(environment, file.pathOf(file.nextStateName()));
  }

  /** A warning is enough: the new store is in use, and the next start removes the old one. */
  #warnOfOldStore(error: unknown): undefined {
    if (!isKvsError(error)) throw error;
    const message = "could not cleanly close or remove the replaced store";
    this.#deps.environment.trace.event("warn", "server.cluster", message, { error: error.message });
    return undefined;
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}

/**
 * Refuses to start if the store is missing and the log has been truncated. A missing store is rebuilt from the log, and
 * would then lack the older writes. The session file exists once the log may be incomplete.
 */
async function requireStoreOrWholeLog(environment: Environment, file: NodeFile): Promise<void> {
  const { pages: path } = storePaths(file.statePath);
  if ((await environment.disk.stat(path)) !== undefined) return;
  if (!(await new SessionFile(environment, file.pathOf("")).exists())) return;
  const message =
    `${path} is missing, and the log may not have all the writes needed to rebuild it. ` +
    "Put the file back, or use an empty directory and either restore a backup into it or rejoin the cluster";
  throw serverError("SERVER_LOST_DATA", message, { details: { path } });
}

/**
 * Raises `node.json` first, because every release reads it first, and then the store's header. The header may lag
 * after a crash or an older snapshot, and `node.json` after a program has opened the store directly.
 */
async function raiseFormat(
  { environment, file }: ReplicaStateDependencies,
  store: Store,
  format: number,
): Promise<void> {
  await file.raiseFormat(Math.max(format, store.format, baselineFormat(environment.hooks)));
  await store.raiseFormat(file.format);
}

/**
 * Raises the format at a start, which must succeed on a full disk too. `node.json` needs a new file, whereas the
 * header is overwritten in place. The header alone keeps older releases out, so it is raised even if `node.json` is not.
 */
async function upgrade(
  { environment, file }: ReplicaStateDependencies,
  store: Store,
): Promise<void> {
  if (isOnlyReading(environment)) return;
  const format = Math.max(file.format, store.format, baselineFormat(environment.hooks));
  try {
    await file.raiseFormat(format);
  } catch (error) {
    if (!isKvsError(error) || !error.retryable) throw error;
  }
  await store.upgrade(format);
}

async function openStore(
  { environment, options, copy }: ReplicaStateDependencies,
  path: string,
  condition: StoreCondition,
): Promise<OpenedStore> {
  let isRetired = false;
  const retire = (): void => void (isRetired = true);
  const onFailure = (error: unknown): void => {
    if (!isRetired && !condition.stall(error)) options.onFailure?.(error);
  };
  const own = { path, isReplicated: true, countsRows: true, onFailure };
  const store = await Store.open(environment, { ...options, ...own });
  try {
    const timelinesNote = await readTimelinesFile(environment, path);
    return { store, timelinesNote, retire, useCopy: await copy?.load(store) };
  } catch (error) {
    await store.close().catch(() => undefined); // the first error is the one to report
    throw error;
  }
}

/**
 * A snapshot has the data keys of its sender, so a running node needs its master keys again. An administrator can
 * unseal a service or add a key meanwhile, so each failure of a provider becomes a retryable one.
 */
async function waitForKeys({ trace, clock }: Environment, error: unknown): Promise<never> {
  if (!isKvsError(error, "KEY_UNAVAILABLE", "KEY_UNKNOWN_MASTER", "KEY_REFUSED")) throw error;
  const message = "cannot install a snapshot from another node until its master key is available";
  trace.event("error", "server.cluster", message, { error: error.message });
  await sleep(clock, KEYS_RETRY_MS);
  throw new KvsError("KEY_UNAVAILABLE", message, {
    outcome: "none",
    retryable: true,
    cause: error,
  });
}

/** Removes the files of a store, and the directory itself if nothing else is in it. */
export async function removeStore({ disk }: Environment, path: string): Promise<void> {
  if ((await disk.stat(path)) === undefined) return;
  const { lock, pages, log } = storePaths(path);
  await removeTree(disk, log);
  const own = [TIMELINES_FILE, ...[lock, pages].map((file) => file.slice(path.length + 1))];
  for (const name of await disk.list(path)) {
    // Files that are only partly written have a suffix, such as a page file that was being restored.
    const isOwn = own.some((file) => name === file || name.startsWith(`${file}.`));
    if (isOwn || name === "keys" || name === "keys.new") await disk.unlink(`${path}/${name}`);
  }
  if ((await disk.list(path)).length === 0) await disk.removeDirectory(path);
}
