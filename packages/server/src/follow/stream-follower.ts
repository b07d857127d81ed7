import {
  type CancelSignal,
  CancelSource,
  type Environment,
  type KvsError,
  Mutex,
  assert,
  throwIfCanceled,
  untilTrue,
} from "@kvs/env/internal";
import { type LeaderHint, protocolError } from "@kvs/protocol/internal";
import { type DatabaseEngine, removeStandaloneNote } from "@kvs/query/engine/internal";
import { type Store, type StoreOptions, type Timestamp, dateOfVersion } from "@kvs/txn/internal";
import { serverError } from "../base/server-error.ts";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { NodeFile } from "../replication/membership/node-file.ts";
import { permitsRepair } from "../replication/repair-permit.ts";
import { type ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { type StoreCondition } from "../replication/store-condition.ts";
import { type History, type Position, continues } from "../timelines/history.ts";
import { type CommitSource } from "./commit-source.ts";
import { type StreamOrigin } from "./commit-stream-server.ts";
import { type RepairedNode } from "./node-integrity.ts";
import { StreamReaderStore } from "./stream-reader-store.ts";
import { type CopyProgress, type Progress, type StreamReaderState, Puller } from "./puller.ts";
import { SourceWatch } from "./source-watch.ts";

/**
 * A reader that has applied every commit it knows of reports no lag while its last confirmation is younger than this.
 */
const CURRENT_MS = 2500;

export interface StreamFollowerOptions {
  /** The stream reader's store; `path` is its data directory. */
  readonly store: Omit<StoreOptions, "isReplicated" | "onFailure">;
  /** The directory's `node.json`, if the caller has it open. */
  readonly file?: NodeFile | undefined;
  /** The sources, in the order of preference. The stream reader closes them. */
  readonly sources: readonly CommitSource[];
  /** If true, nothing is applied until `resume` is called. Default: false. */
  readonly isPaused?: boolean | undefined;
  /** How many bytes of the newest commits are kept in memory for other stream readers. Default: 32 MiB. */
  readonly tailBytes?: number | undefined;
  /** Is called when the reader has stopped for good, because of a failed disk or a bug. The process should then end. */
  readonly onFailure?: ((error: unknown) => void) | undefined;
}

export interface FollowerStatus {
  readonly state: StreamReaderState;
  /** The name of the source in use, or of the one that `error` is from. */
  readonly source: string | undefined;
  /** Of the newest commit here; 0 while there are no data. */
  readonly version: Timestamp;
  /** The timestamp of the newest commit that a source has reported. */
  readonly sourceVersion: Timestamp;
  /** How old the data may be: 0 while the stream reader is current, `undefined` while it has none. */
  readonly lagMs: number | undefined;
  /** Whether the source can tell that the stream reader is current. A backup target cannot. */
  readonly canConfirm: boolean;
  /** In the state `diverged`, the last commit that the source has too, or 0 if none is known. */
  readonly forkTs: Timestamp | undefined;
  readonly error: KvsError | undefined;
}

/**
 * A stream reader: a copy of a cluster's data that applies the cluster's commits in order. It runs no Raft and writes
 * nothing of its own, so its versions and change tokens are those of the primary. `Puller` explains how it chooses
 * among its sources, and `FollowerNode` serves it to clients.
 *
 * @example
 * ```ts
 * const sources = ["db1:5000", "db2:5000"].map((address) => new NodeSource(environment, { address }));
 * const follower = await StreamFollower.open(environment, { store: { path: "data" }, sources });
 * await follower.untilApplied(version);
 * ```
 */
export class StreamFollower {
  readonly file: NodeFile;
  readonly watch: SourceWatch;
  /** Another node of the standby that serves reads. While this node is withdrawn, it sends its clients there. */
  standIn: LeaderHint | undefined;
  readonly #environment: Environment;
  readonly #data: StreamReaderStore;
  readonly #puller: Puller;
  readonly #onFailure: StreamFollowerOptions["onFailure"];
  readonly #listeners = new Set<() => void>();
  /** Lets only one `pause`, `resume`, `reach` or `close` run at a time. */
  readonly #control = new Mutex();
  #sources: readonly CommitSource[];
  #run: { readonly stop: CancelSource; readonly ended: Promise<void> } | undefined;
  /** Cancels the repair that is under way. */
  #repair: CancelSource | undefined;
  #closing: Promise<void> | undefined;

  private constructor(
    environment: Environment,
    data: StreamReaderStore,
    options: StreamFollowerOptions & { readonly file: NodeFile },
  ) {
    this.file = options.file;
    this.#environment = environment;
    this.#data = data;
    this.#sources = options.sources;
    this.#onFailure = options.onFailure;
    this.#puller = new Puller({ environment, data, changed: () => this.#tell() });
    this.watch = new SourceWatch({
      environment,
      data,
      puller: this.#puller,
      sources: () => this.#sources,
      untilApplied: (timestamp, timeoutMs) => this.waitForVersion(timestamp, { timeoutMs }),
    });
    if (options.isPaused !== true) void this.#start(() => this.#sources, Infinity);
  }

  /** Opens or creates the data, and begins to follow. It does not wait for a source. @throws {KvsError} as `Store.open`. */
  static async open(
    environment: Environment,
    options: StreamFollowerOptions,
  ): Promise<StreamFollower> {
    const { path, ...storeOptions } = options.store;
    const { tailBytes, onFailure } = options;
    const file = options.file ?? (await NodeFile.open(environment, path));
    const ownOptions = { ...storeOptions, ...(onFailure && { onFailure }) };
    const data = await StreamReaderStore.open({
      environment,
      file,
      options: ownOptions,
      tailBytes,
    });
    try {
      await removeStandaloneNote(environment, path);
    } catch (error) {
      await data.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
    return new StreamFollower(environment, data, { ...options, file });
  }

  get store(): Store {
    return this.#data.state.store;
  }

  /** The store's directory: the data directory, or one below it. */
  get statePath(): string {
    return this.#data.state.path;
  }

  /** The read-only engine on the store. Installing a copy replaces it. */
  get engine(): DatabaseEngine {
    return this.#data.engine;
  }

  get condition(): StoreCondition {
    return this.#data.state.condition;
  }

  get accounts(): ReplicatedAccounts {
    return this.#data.accounts;
  }

  get clusterRows(): ClusterRows {
    return this.#data.accounts.clusterRows;
  }

  /** Of the newest commit here; 0 while there are no data. */
  get version(): Timestamp {
    return this.#data.version;
  }

  get history(): History {
    return this.position.history;
  }

  get position(): Position {
    return this.#data.position;
  }

  /** As `TimelinesNote.isAheadOfSource`. */
  get isAheadOfSource(): boolean {
    return this.#data.isAheadOfSource;
  }

  /** Present while the state is `copying`. */
  get copyProgress(): CopyProgress | undefined {
    return this.#puller.copyProgress;
  }

  /** The last time of the wall clock at which the data are known to have been current. */
  get currentAtMs(): number {
    return Math.max(this.watch.confirmed?.wallMs ?? 0, this.#newestCommitMs);
  }

  /**
   * An upper bound on how far the data are behind the primary. It is the time since the reader asked the last question
   * that a source confirmed. A backup target confirms nothing, so a reader of a target counts from the timestamp of its
   * newest commit, which comes from the primary's clock.
   */
  get stalenessMs(): number {
    const { clock } = this.#environment;
    const { confirmed } = this.watch;
    if (confirmed !== undefined) {
      // The monotonic clock stops while the machine sleeps, and the wall clock may be set back.
      const { monotonicMs, wallMs } = confirmed;
      return Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs);
    }
    const sources = this.#sources;
    const followsTarget =
      sources.length > 0 && sources.every((source) => source.confirm === undefined);
    return followsTarget ? clock.wallMs() - this.#newestCommitMs : Infinity;
  }

  get #newestCommitMs(): number {
    return dateOfVersion(this.#data.engine.leads.known, this.version);
  }

  status(): FollowerStatus {
    const { sourceTs } = this.#puller;
    const { state, source, forkTs, error } = this.#progress;
    const { version } = this;
    const isConfirmed = this.watch.confirmed !== undefined && this.stalenessMs < CURRENT_MS;
    const isCurrent = state === "following" && version >= sourceTs && isConfirmed;
    const lagMs = isCurrent ? 0 : Math.max(0, this.#environment.clock.wallMs() - this.currentAtMs);
    return {
      state,
      source: source?.name,
      version,
      sourceVersion: sourceTs,
      lagMs: version === 0 ? undefined : Math.round(lagMs),
      canConfirm: source?.confirm !== undefined,
      forkTs,
      error,
    };
  }

  /** Calls `listener` after each page, copy and change of state, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Replaces the sources. If a new source has the name of a present one, the present one is kept, with its connection.
   */
  setSources(sources: readonly CommitSource[]): void {
    const before = this.#sources;
    this.#sources = sources.map(
      (source) => before.find(({ name }) => name === source.name) ?? source,
    );
    const dropped = before.filter((source) => !this.#sources.includes(source));
    const isSame = dropped.length === 0 && before.length === sources.length;
    const { state, source } = this.#puller.progress;
    const isInUse = state === "following" || state === "copying";
    if (isInUse ? dropped.includes(source!) : !isSame) this.#puller.restart();
    for (const each of dropped) void each.close();
  }

  /**
   * Stops applying commits, and makes the store durable at its position. Other readers can still pull from it.
   *
   * @throws {KvsError} errors of the disk.
   */
  pause(): Promise<Position> {
    this.#repair?.cancel(pausedForPromotion());
    this.#run?.stop.cancel();
    return this.#control.run(async () => {
      await this.#stop();
      await this.store.checkpoint();
      return this.position;
    });
  }

  resume(): Promise<void> {
    return this.#control.run(async () => {
      if (this.#run?.stop.signal.aborted === false) return;
      await this.#stop();
      if (this.#closing === undefined) void this.#start(() => this.#sources, Infinity);
    });
  }

  /**
   * Applies the commits up to exactly this one, from these sources, and pauses there durably. It tries until it is canceled,
   * or `pause` is called. The caller closes the sources.
   *
   * @param goal A timestamp, or a position that some source has already reached. With a position, the reader ignores
   *   the sources that have not reached it.
   * @throws {KvsError} `CANCELED`, or the reason of the signal; errors of the disk.
   */
  reach(
    goal: Timestamp | Position,
    sources: readonly CommitSource[],
    signal?: CancelSignal,
  ): Promise<Position> {
    return this.#control.run(async () => {
      await this.#stop();
      throwIfCanceled(signal);
      if (this.#closing !== undefined) throw closed();
      const ended = this.#start(() => sources, goal);
      const { stop } = this.#run!;
      const cancel = (): void => stop.cancel(signal?.reason);
      signal?.addEventListener("abort", cancel);
      await ended;
      signal?.removeEventListener("abort", cancel);
      cancel();
      if (!this.#puller.hasReached(goal)) throw stop.signal.reason;
      await this.store.checkpoint();
      return this.position;
    });
  }

  /** Waits until the store has this commit, or a later one. @throws {KvsError} `SHUTTING_DOWN`; the reason of the signal. */
  async untilApplied(timestamp: Timestamp, signal?: CancelSignal): Promise<void> {
    if (!(await this.waitForVersion(timestamp, { signal }))) throw closed();
  }

  /** As `untilApplied`. @returns False if the time has passed, or the stream reader has closed. */
  async waitForVersion(
    timestamp: Timestamp,
    limits: { readonly timeoutMs?: number; readonly signal?: CancelSignal | undefined },
  ): Promise<boolean> {
    await untilTrue(() => this.version >= timestamp || this.#closing !== undefined, {
      ...limits,
      clock: this.#environment.clock,
      subscribe: (listener) => this.onChange(listener),
    });
    return this.version >= timestamp;
  }

  /** As `Puller.divergedTimeline`. */
  get divergedTimeline(): string | undefined {
    return this.#puller.divergedTimeline;
  }

  /**
   * Lets the next copy replace data that are not an ancestor of the source's. The permission is kept only in memory.
   *
   * @param timeline The permission applies only to a source whose timelines include this one. Default: any source.
   */
  discardDiverged(timeline?: string): void {
    this.#puller.mayDiscard = true;
    this.#puller.discardsFor = timeline;
    if (this.#puller.progress.state !== "copying") this.#puller.restart();
  }

  /** Returns this reader as the origin of a commit stream for other readers. */
  origin(admits: StreamOrigin["admits"]): StreamOrigin {
    const [data, puller, watch] = [this.#data, this.#puller, this.watch];
    return {
      state: data.state,
      get history() {
        return data.position.history;
      },
      get newestTs() {
        return data.version;
      },
      get isAdvancing() {
        const { state, error } = puller.progress;
        return state === "copying" || (state === "following" && !watch.isCutOff && !error);
      },
      get isAheadOfSource() {
        return data.isAheadOfSource;
      },
      prepare: () => Promise.resolve(),
      confirm: (isWatched) => {
        if (isWatched) watch.noteWatch(true);
        return watch.confirm();
      },
      onCommit: (listener) => this.onChange(listener),
      openReader: () => async (timestamp, bytes) => data.tail.after(timestamp, bytes),
      admits,
      admitsRepair: (name, secret) =>
        this.file.isReadReplica && permitsRepair(this.#environment, this.clusterRows, name, secret),
    };
  }

  /** Returns this reader as the subject of repairs. */
  repaired(): RepairedNode {
    return {
      state: this.#data.state,
      usualSources: () => this.#sources,
      // Only an administrator may give up commits that the primary has lost.
      isRelated: (copy) =>
        !this.isAheadOfSource &&
        copy.isAheadOfSource !== true &&
        continues(this.position, copy.history),
      noteFor: ({ history }) => ({ history }),
      whilePaused: (body, stop) => this.#whilePaused(body, stop),
    };
  }

  /** A second call waits for the first. */
  close(): Promise<void> {
    this.#run?.stop.cancel();
    this.#closing ??= this.#control.run(async () => {
      this.watch.close();
      await this.#stop();
      await Promise.all(this.#sources.map((source) => source.close()));
      await this.#data.close();
    });
    this.#tell();
    return this.#closing;
  }

  /** A promotion relies on the position at which it has paused the reader, so it goes before a repair. */
  async #whilePaused<T>(body: () => Promise<T>, stop: CancelSource): Promise<T> {
    if (this.#control.isHeld || this.#run?.stop.signal.aborted !== false)
      throw pausedForPromotion();
    this.#repair = stop;
    return this.#control.run(async () => {
      try {
        await this.#stop();
        return await body();
      } finally {
        this.#repair = undefined;
        if (this.#closing === undefined) void this.#start(() => this.#sources, Infinity);
      }
    });
  }

  /** The loop also stands still during a repair, and on a poisoned store. Neither is the pause of a promotion. */
  get #progress(): Progress {
    if (this.#repair !== undefined) return { state: "copying" };
    const { isStalled, damage } = this.condition;
    const { progress } = this.#puller;
    return isStalled && progress.state === "paused"
      ? { state: "connecting", error: damage }
      : progress;
  }

  #start(sources: () => readonly CommitSource[], goal: Timestamp | Position): Promise<void> {
    assert(this.#run === undefined, "one loop applies commits");
    const stop = new CancelSource();
    const ended = this.#puller.run(sources, goal, stop.signal).catch((error: unknown) => {
      if (this.#onFailure === undefined) throw error;
      this.#onFailure(error);
    });
    this.#run = { stop, ended };
    return ended;
  }

  async #stop(): Promise<void> {
    this.#run?.stop.cancel();
    await this.#run?.ended;
    this.#run = undefined;
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }
}

function pausedForPromotion(): KvsError {
  return serverError(
    "REPAIR_FAILED",
    "this node is paused for a promotion; repair it after the promotion ends",
  );
}

function closed(): Error {
  return protocolError(
    "SHUTTING_DOWN",
    "this standby node or read replica is shutting down; use another node",
  );
}
