/**
 * Reads the commits after a fork from the directory of a stopped node or an embedded database, and changes nothing in it.
 *
 *   fork              the log begins          the store's newest commit       the log ends
 *    ├── rows of the store ──┼─────────── commits from the log ──┼─────────────────┤
 *
 * 1. The log has every change, and may be ahead of the store. It is known to reach back to the fork if it holds a commit that is
 *    not later, if it was never truncated, or if the store has not passed the fork.
 * 2. For the time before the log, only rows that were last written then can be found. Deletions and overwritten values cannot.
 * 3. A node saves its commit index lazily, so entries behind it may have been acknowledged. They are exported, and marked.
 */
import { type DocumentValue } from "@kvs/codec";
import { CopyOnWriteDisk, type Environment, TurnBudget } from "@kvs/env/internal";
import {
  ChangeDescriber,
  type DescribedChange,
  KeyFollower,
  engineDependenciesOf,
} from "@kvs/query/engine/internal";
import { type LogIndex, countOf } from "@kvs/raft/internal";
import { type WalGroupLog, WalLogStore } from "@kvs/raft/wal";
import { type StampedBatch, Store, type StoreOptions, type Timestamp } from "@kvs/txn";
import { serverError } from "../base/server-error.ts";
import { decodeCommand } from "../replication/command.ts";
import { DATA_GROUP, logKeys } from "../replication/data-log.ts";
import { FENCE_KEY, fenceIn } from "../replication/fence.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { NodeFile } from "../replication/membership/node-file.ts";
import { timelinesOf } from "../replication/timelines.ts";
import { type History, forkOf } from "../timelines/history.ts";
import { readTimelinesFile } from "../timelines/timelines-file.ts";
import { type PreparedStep, PreparedSteps } from "./prepared-steps.ts";

const MEMORY_BYTES: number = 64 << 20;
const READ_BYTES: number = 1 << 20;

export type StoppedCommitsOptions = Pick<StoreOptions, "path" | "encryption">;

/** A change of data or of an account, or a step of a prepared transaction. An account has its name and rights, and never its secrets. */
export type DivergedChange = (DescribedChange | DivergedAccount | PreparedStep) & {
  readonly version: Timestamp;
  /** Set if this node does not know whether a majority had the commit. */
  readonly unconfirmed?: true;
};

export interface DivergedAccount {
  readonly op: "put" | "delete";
  readonly user?: string;
  /** The id of an API key, which is no secret, and its name. */
  readonly apiKey?: string;
  readonly name?: unknown;
  readonly role?: string;
  readonly roles?: unknown;
  readonly isDisabled?: unknown;
  readonly grants?: unknown;
}

export interface DivergedChanges {
  /** Present if the log does not reach back to the fork. The changes up to this version are only the rows that remain of them. */
  readonly rowsUpTo: Timestamp | undefined;
  /** Those rows in the order of their keys, and then the commits in their order. Read them once. */
  readonly changes: AsyncIterable<DivergedChange>;
}

/** Where a node's log ends. Among a majority of the voters, the highest term and then index has every acknowledged write. */
export interface LogEnd {
  readonly nodeName: string;
  readonly voters: number;
  readonly lastTerm: number;
  readonly lastIndex: LogIndex;
  /** Whether entries are damaged. The log then counts as beginning behind them. */
  readonly isDamaged: boolean;
}

interface LoggedCommit extends StampedBatch {
  readonly isConfirmed: boolean;
}

/**
 * @example
 * ```ts
 * await using stopped = await StoppedCommits.open(environment, { path: "kvs-data" });
 * const { changes } = await stopped.after(stopped.forkWith(historyOfNewPrimary)!);
 * for await (const change of changes) console.log(change);
 * ```
 */
export class StoppedCommits implements AsyncDisposable {
  readonly #turns: TurnBudget;
  readonly #store: Store;
  #preparedTree = 0;
  #log: WalLogStore | undefined;
  #groupLog: WalGroupLog | undefined;
  /** The text keys of the cluster's database, as of the end of the log. */
  readonly #rows = new Map<string, DocumentValue | undefined>();
  history: History = [];
  /** `undefined` for an embedded database or a stream reader, which have no Raft log. */
  logEnd: LogEnd | undefined;

  private constructor({ clock }: Environment, store: Store) {
    this.#turns = TurnBudget.of(clock);
    this.#store = store;
  }

  /** @throws {KvsError} `DISK_LOCKED` if a server runs there; `SERVER_OTHER_NODE` for a witness; as `Store.open` and `WalLogStore.open`. */
  static async open(real: Environment, options: StoppedCommitsOptions): Promise<StoppedCommits> {
    const environment = { ...real, disk: new CopyOnWriteDisk(real.disk) };
    const file = await NodeFile.find(environment, options.path);
    if (file?.identity?.isWitness === true) {
      const message = `${options.path} belongs to a witness, which holds no data; use another node`;
      throw serverError("SERVER_OTHER_NODE", message);
    }
    const path = file?.statePath ?? options.path;
    const store = await Store.open(environment, {
      ...options,
      ...(file === undefined ? { commitStream: { holdBytes: Infinity } } : { isReplicated: true }),
      path,
      memoryBytes: MEMORY_BYTES,
    });
    const stopped = new StoppedCommits(environment, store);
    try {
      if (file !== undefined) await stopped.#openLog(environment, file, options);
      stopped.#preparedTree = (await engineDependenciesOf(environment, store, path)).preparedTree!;
      await stopped.#readRows();
      const timelinesNote = await readTimelinesFile(environment, path);
      stopped.history = timelinesOf({ timelinesNote }, stopped.#rows);
    } catch (error) {
      await stopped.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
    return stopped;
  }

  /** The fork that the cluster noted when it found that another site had been promoted. */
  get notedForkTs(): Timestamp | undefined {
    return fenceIn(this.#rows.get(FENCE_KEY), this.history)?.forkTs;
  }

  /**
   * Returns the last commit that these data share with other timelines: `Infinity` if both are on the same timeline,
   * and `undefined` if they are unrelated.
   */
  forkWith(history: History): Timestamp | undefined {
    return forkOf(this.history, history);
  }

  /** @throws {KvsError} of the disk and the store; so do the steps of the changes. */
  async after(forkTs: Timestamp): Promise<DivergedChanges> {
    const { publishedTs } = this.#store;
    let describer = await ChangeDescriber.load(this.#store);
    const prepared = new PreparedSteps(this.#store, this.#preparedTree);
    await prepared.previewStore();
    let [firstTs, lastTs] = [Infinity, 0];
    for await (const { timestamp, batch } of this.#commits(forkTs)) {
      [firstTs, lastTs] = [Math.min(firstTs, timestamp), timestamp];
      describer.preview(batch);
      if (timestamp > forkTs) prepared.preview(timestamp, batch);
    }
    // A snapshot may have brought commits that the log has yet to get. The store's names are then ahead of all that it has.
    const isLogUsable = lastTs >= publishedTs;
    if (!isLogUsable) describer = await ChangeDescriber.load(this.#store);
    const reachesBack = firstTs <= forkTs || this.#firstIndex <= 1;
    const isComplete = publishedTs <= forkTs || (isLogUsable && reachesBack);
    const rowsUpTo = isComplete
      ? undefined
      : Math.min(publishedTs, isLogUsable ? firstTs - 1 : Infinity);
    const commits = isLogUsable ? this.#commits(forkTs) : [];
    return { rowsUpTo, changes: this.#changes({ describer, prepared }, commits, forkTs, rowsUpTo) };
  }

  async close(): Promise<void> {
    await Promise.all([this.#log?.close(), this.#store.close()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #openLog(
    environment: Environment,
    file: NodeFile,
    options: StoppedCommitsOptions,
  ): Promise<void> {
    if ((await environment.disk.stat(file.logPath)) === undefined) return;
    const keys = await logKeys(environment, file, options);
    this.#log = await WalLogStore.open(environment, { path: file.logPath, ...keys });
    this.#groupLog = await this.#log.group(DATA_GROUP);
    const { base, runs, lastIndex, configurations, damaged } = this.#groupLog.image();
    const { incoming, outgoing } = (configurations.at(-1) ?? base).configuration;
    this.logEnd = {
      nodeName: file.members.find(({ id }) => id === file.identity?.nodeId)?.name ?? "this node",
      voters: new Set([...incoming, ...outgoing]).size,
      lastTerm: runs.at(-1)?.term ?? base.term,
      lastIndex,
      isDamaged: damaged.length > 0,
    };
  }

  async #readRows(): Promise<void> {
    const follower = new KeyFollower(CLUSTER_DATABASE);
    const { publishedTs } = this.#store;
    for await (const [key, value] of follower.read(this.#store, this.#turns)) {
      if (typeof key === "string") this.#rows.set(key, value);
    }
    for await (const { timestamp, batch } of this.#commits(publishedTs)) {
      for (const [key, value] of (timestamp > publishedTs && follower.changesIn(batch)) || [])
        if (typeof key === "string") this.#rows.set(key, value);
    }
  }

  async *#changes(
    { describer, prepared }: { describer: ChangeDescriber; prepared: PreparedSteps },
    commits: AsyncIterable<LoggedCommit> | readonly LoggedCommit[],
    forkTs: Timestamp,
    rowsUpTo: Timestamp | undefined,
  ): AsyncGenerator<DivergedChange, void, undefined> {
    if (rowsUpTo !== undefined) {
      for await (const [version, change] of describer.rowsBetween(forkTs, rowsUpTo, this.#turns)) {
        const shown = withoutSecrets(change);
        if (shown !== undefined) yield { version, ...shown };
      }
      for await (const [version, step] of prepared.rowsBetween(forkTs, rowsUpTo, describer))
        yield { version, ...step };
    }
    for await (const { timestamp: version, batch, isConfirmed } of commits) {
      if (version <= forkTs) {
        describer.skip(batch);
        continue;
      }
      const mark = isConfirmed ? {} : ({ unconfirmed: true } as const);
      for (const step of prepared.describe(version, batch, describer))
        yield { version, ...step, ...mark };
      for (const change of describer.describe(batch)) {
        const shown = withoutSecrets(change);
        if (shown !== undefined) yield { version, ...shown, ...mark };
      }
    }
  }

  /** The first entry that can be read, as can all behind it. An embedded database's stream begins at the fork or not at all. */
  get #firstIndex(): LogIndex {
    const image = this.#groupLog?.image();
    return image === undefined ? 0 : (image.damaged.at(-1)?.to ?? image.base.index) + 1;
  }

  /** An unbroken series of commits. It may begin before or after `afterTs`. */
  #commits(afterTs: Timestamp): AsyncIterable<LoggedCommit> {
    return this.#groupLog === undefined ? this.#streamed(afterTs) : this.#logged(this.#groupLog);
  }

  async *#streamed(afterTs: Timestamp): AsyncGenerator<LoggedCommit, void, undefined> {
    for (let lastTs = afterTs; lastTs < this.#store.publishedTs;) {
      const found = await this.#store.commitStream?.after(lastTs, READ_BYTES);
      if (found?.type !== "commits") return;
      for (const commit of found.commits) yield { ...commit, isConfirmed: true };
      lastTs = found.commits.at(-1)!.timestamp;
    }
  }

  async *#logged(groupLog: WalGroupLog): AsyncGenerator<LoggedCommit, void, undefined> {
    const { publishedTs } = this.#store;
    const { lastIndex, hardState } = groupLog.image();
    const commitIndex = this.logEnd!.voters === 1 ? lastIndex : hardState.commitIndex;
    for (let index = this.#firstIndex; index <= lastIndex;) {
      const batches = await groupLog.fetch(index, lastIndex, READ_BYTES);
      if (batches.length === 0) throw unreadableEntry(index);
      for (const entries of batches) {
        const { kind, data, offsets } = entries;
        for (let at = 0; at < countOf(entries); at++, index++) {
          const command =
            kind === "command" ? decodeCommand(data, offsets[at], offsets[at + 1]) : undefined;
          if (command?.term !== entries.term || command.batch.length === 0) continue;
          const { timestamp, batch } = command;
          yield { timestamp, batch, isConfirmed: index <= commitIndex || timestamp <= publishedTs };
        }
      }
      await this.#turns.wait();
    }
  }
}

/** Of the cluster's own database only accounts are shown, and of those only the members that are named here. */
function withoutSecrets(change: DescribedChange): DescribedChange | DivergedAccount | undefined {
  if (change.database !== CLUSTER_DATABASE) return change;
  const op = change.op === "put" ? "put" : "delete";
  const [table, id] = Array.isArray(change.key) ? (change.key as [string, string]) : [];
  const { name, roles, isDisabled } = (change.value ?? {}) as Record<string, unknown>;
  if (id === undefined) return undefined;
  if (table === "users") return { op, user: id, roles, isDisabled };
  if (table === "keys") return { op, apiKey: id, name, roles };
  return table === "roles" ? { op, role: id, grants: change.value } : undefined;
}

function unreadableEntry(index: LogIndex): Error {
  const message = `entry ${index} of the cluster's log cannot be read; export from another node`;
  return serverError("SERVER_DAMAGED_NODE", message, { details: { index } });
}
