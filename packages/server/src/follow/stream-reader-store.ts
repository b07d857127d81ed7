import { newestFormat } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Environment,
  type KvsError,
  TurnBudget,
  assert,
  ignoreFailure,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type StoreOptions, type Timestamp } from "@kvs/txn";
import { hasOwnData } from "../replication/data-log.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { openReader } from "../replication/replica-access.ts";
import { ReplicaState } from "../replication/replica-state.ts";
import { ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { timelinesOf } from "../replication/timelines.ts";
import { type History, type Position, continues } from "../timelines/history.ts";
import { type TimelinesNote } from "../timelines/timelines-file.ts";
import {
  type CommitPage,
  type StreamedCommit,
  type SourceCopy,
  unknownFormat,
} from "./commit-source.ts";
import { CommitTail } from "./commit-tail.ts";
import { damaged } from "./stream-messages.ts";

/** How long a batch waits for a full disk, or for memory, before it is tried again. */
const RETRY_MS = 100;
const TAIL_BYTES_DEFAULT: number = 32 << 20;

export interface StreamReaderStoreDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly options: Omit<StoreOptions, "path" | "isReplicated">;
  readonly tailBytes: number | undefined;
}

export interface ApplyOptions {
  /** Commits with a later timestamp are not applied. */
  readonly untilTs: Timestamp;
  readonly signal: CancelSignal;
  /** Is called with the cause each time a batch has to wait, for example for disk space. */
  readonly onWait: (error: KvsError) => void;
}

/**
 * The data of a stream reader: its store, and the engine, accounts and tail that go with it.
 *
 * 1. The store has exactly the source's commits up to `version`, with their original timestamps. After a crash it is at
 *    some earlier commit.
 * 2. The file `history` names a timeline before the store has any commit of that timeline.
 * 3. The accounts are never older than the data.
 */
export class StreamReaderStore {
  readonly state: ReplicaState;
  readonly accounts: ReplicatedAccounts;
  engine: DatabaseEngine;
  tail: CommitTail;
  readonly #deps: StreamReaderStoreDependencies;

  private constructor(
    deps: StreamReaderStoreDependencies,
    { state, accounts, engine }: Pick<StreamReaderStore, "state" | "accounts" | "engine">,
  ) {
    this.#deps = deps;
    this.state = state;
    this.accounts = accounts;
    this.engine = engine;
    this.tail = this.#newTail();
    state.onReplaced = async () => {
      const before = this.engine;
      // Until the new engine is open, `version` reports 0. The commits in the old tail may not belong to the timelines
      // of the new store.
      this.tail = new CommitTail(0, 0);
      this.engine = await openReader({ environment: deps.environment, state });
      this.tail = this.#newTail();
      await before.close();
    };
  }

  /** @throws {KvsError} as `ReplicaState.open`. */
  static async open(deps: StreamReaderStoreDependencies): Promise<StreamReaderStore> {
    const { environment } = deps;
    const holder = { nodeId: 0, isInvited: true, isWitness: false };
    const accounts = new ReplicatedAccounts(environment, holder);
    const state = await ReplicaState.open({ ...deps, copy: accounts });
    try {
      return new StreamReaderStore(deps, {
        state,
        accounts,
        engine: await openReader({ environment, state }),
      });
    } catch (error) {
      await state.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
  }

  /** The newest commit that the engine and the tail both have; 0 while the store is empty. */
  get version(): Timestamp {
    return this.tail.lastTs;
  }

  get position(): Position {
    return { history: timelinesOf(this.state, this.accounts.clusterRows), timestamp: this.version };
  }

  /** As `TimelinesNote.isAheadOfSource`. */
  get isAheadOfSource(): boolean {
    return this.state.timelinesNote?.isAheadOfSource === true;
  }

  async noteAheadOfSource(): Promise<void> {
    if (this.isAheadOfSource) return;
    await this.state.noteTimelines({ history: this.position.history, isAheadOfSource: true });
  }

  /**
   * Records a source's timelines as the store's own (rule 2). Call it before applying that source's commits, after
   * checking that the store is an ancestor of the source.
   *
   * @param isAheadOfSource True if the source's commits are ones that the primary has lost.
   */
  async adopt(history: History, isAheadOfSource: boolean): Promise<void> {
    assert(continues(this.position, history), "a store adopts only timelines that continue it");
    const isKnown = history.at(-1)?.id === this.position.history.at(-1)?.id;
    if (!isKnown || this.isAheadOfSource !== isAheadOfSource)
      await this.state.noteTimelines(noteOf({ history, isAheadOfSource }));
  }

  /** @throws {KvsError} `CLUSTER_VERSION`, `PROTOCOL_MALFORMED`; as `ReplicatedWrites.apply`; the reason of the signal. */
  async apply(page: CommitPage, options: ApplyOptions): Promise<void> {
    const { environment } = this.#deps;
    const { store, condition } = this.state;
    if (condition.isStalled) throw condition.damage!;
    const commits = commitsOf(page, this.version, options.untilTs);
    if (page.format > store.format) {
      if (page.format > newestFormat(environment.hooks)) throw unknownFormat(page.format);
      await this.state.raiseFormat(page.format);
    } else if (this.state.isRaiseUnfinished) {
      await this.state.raiseFormat().catch(ignoreFailure); // these commits do not need it
    }
    const budget = TurnBudget.of(environment.clock);
    store.replicated.expect(commits);
    for (let at = 0; at < commits.length;) {
      if (budget.isSpent()) await budget.wait();
      throwIfCanceled(options.signal);
      const end = store.replicated.applyRun(commits, at);
      if (end === at) await this.#applyOne(commits[at++]!, options);
      for (; at < end; at++) {
        this.accounts.follow(commits[at]!.batch);
        this.tail.add(commits[at]!);
      }
    }
    store.replicated.expect([]);
  }

  /**
   * Replaces the store by a copy, atomically.
   *
   * @param accepts Gets the timestamp of the copy's newest commit, and decides whether the copy is used.
   * @returns Whether it was accepted.
   * @throws {KvsError} as `ReplicaState.replace`.
   */
  async install(copy: SourceCopy, accepts: (timestamp: Timestamp) => boolean): Promise<boolean> {
    const before = this.state.store;
    try {
      await this.state.replace(copy.chunks, {
        timelinesNote: noteOf(copy),
        accepts: (store) => accepts(store.publishedTs),
      });
    } catch (error) {
      // Remove the partial copy. A full disk may have caused the failure, and the partial copy would keep it full.
      await this.state.removeUnfinished().catch(() => undefined);
      throw error;
    }
    return this.state.store !== before;
  }

  async close(): Promise<void> {
    await this.engine.close();
    await this.state.close();
  }

  async #applyOne(commit: StreamedCommit, { signal, onWait }: ApplyOptions): Promise<void> {
    this.accounts.follow(commit.batch);
    for (;;) {
      try {
        await this.state.store.replicated.apply(commit.batch, commit.timestamp);
        return this.tail.add(commit);
      } catch (error) {
        this.state.condition.stall(error);
        if (!isKvsError(error) || !error.retryable || error.outcome !== "none") throw error;
        onWait(error);
        await sleep(this.#deps.environment.clock, RETRY_MS, signal);
      }
    }
  }

  #newTail(): CommitTail {
    const { store } = this.state;
    const { tailBytes = TAIL_BYTES_DEFAULT } = this.#deps;
    return new CommitTail(tailBytes, hasOwnData(store) ? store.publishedTs : 0);
  }
}

function noteOf({ history, isAheadOfSource }: TimelinesNote): TimelinesNote {
  return isAheadOfSource === true ? { history, isAheadOfSource } : { history };
}

/** Checks that a page continues the store and is in order, and returns its commits up to `untilTs`. */
function commitsOf(
  page: CommitPage,
  version: Timestamp,
  untilTs: Timestamp,
): readonly StreamedCommit[] {
  if (page.afterTs !== version)
    throw damaged("a page of commits does not start where the previous page ended");
  let lastTs = version;
  for (const { timestamp } of page.commits) {
    if (timestamp <= lastTs) throw damaged("commits are out of order");
    lastTs = timestamp;
  }
  return lastTs <= untilTs
    ? page.commits
    : page.commits.filter((each) => each.timestamp <= untilTs);
}
