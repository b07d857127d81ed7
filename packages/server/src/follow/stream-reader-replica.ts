import { KvsError, type TurnBudget, isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type DatabaseExecutor,
  type DataRequest,
  type Freshness,
  type LeaderHint,
  type LocalReplica,
  type RawEntry,
  type RequestContext,
  freshnessOf,
  notLeader,
  protocolError,
  isWatch,
  requireUnderRules,
} from "@kvs/protocol/internal";
import { type DatabaseEngine, versionOfToken } from "@kvs/query/engine/internal";
import { type Timestamp } from "@kvs/txn";
import { type Get } from "../replication/get-rounds.ts";
import { type Replica } from "../replication/replica.ts";
import { ReplicatedExecutor } from "../replication/replicated-executor.ts";
import { toClientError } from "../replication/replication-error.ts";
import { type StoreCondition } from "../replication/store-condition.ts";
import { CATCH_UP_MS } from "./source-watch.ts";
import { type StreamFollower } from "./stream-follower.ts";

export interface StreamReaderReplicaOptions {
  /** Gives the leader that a refused write is redirected to. Default: refusals name no node. */
  readonly leader?: (() => LeaderHint | undefined) | undefined;
}

/** Gives databases access to a stream reader's data. Writes and transactions get `NOT_LEADER`. */
export class StreamReaderReplica implements Replica, LocalReplica {
  readonly hasUnappliedAcks = false;
  readonly leadership: Replica["leadership"];
  readonly condition: StoreCondition;
  readonly #follower: StreamFollower;
  readonly #leader: () => LeaderHint | undefined;

  constructor(follower: StreamFollower, { leader }: StreamReaderReplicaOptions) {
    this.#follower = follower;
    this.condition = follower.condition;
    this.#leader = leader ?? (() => undefined);
    this.leadership = {
      engine: undefined,
      require: () => {
        throw this.#refusal();
      },
    };
  }

  get engine(): DatabaseEngine {
    return this.#follower.engine;
  }

  get version(): Timestamp {
    return this.#follower.version;
  }

  /**
   * This is the store's timestamp, not `version`, because reads can see a batch a moment before `version` includes it.
   */
  get reportedVersion(): Timestamp {
    return this.hasCaughtUp ? this.#follower.store.publishedTs : 0;
  }

  get hasCaughtUp(): boolean {
    return this.version > 0;
  }

  get currentAtMs(): number {
    return this.#follower.currentAtMs;
  }

  get history(): LocalReplica["history"] {
    return this.engine.replica.history;
  }

  get slowQueryMs(): number | undefined {
    return this.engine.replica.slowQueryMs;
  }

  knowsCollection(database: string, collection: string): boolean {
    return this.engine.replica.knowsCollection(database, collection);
  }

  async expectWatch(): Promise<void> {}

  async noteWatch(): Promise<void> {
    this.#follower.watch.noteWatch(true);
  }

  isFresh(freshness?: Freshness): boolean {
    if (freshness === undefined || this.version < Math.max(1, freshness.minVersion)) return false;
    const { maxStalenessMs } = freshness;
    return maxStalenessMs === Infinity || this.#follower.stalenessMs <= maxStalenessMs;
  }

  async confirm(freshness?: Freshness): Promise<void> {
    if (this.isFresh(freshness)) return;
    const follower = this.#follower;
    const ways = [follower.watch.confirm()];
    const wantedTs = Math.max(1, freshness?.minVersion ?? 0);
    // Also wait for the stream itself. It delivers a version after a one-way trip, where a confirmation takes a round
    // trip, and it works with a source that cannot confirm.
    if (freshness !== undefined && this.version < wantedTs) {
      const applied = follower.waitForVersion(wantedTs, { timeoutMs: CATCH_UP_MS });
      ways.push(applied.then(() => (this.isFresh(freshness) ? undefined : ways[0])));
    }
    try {
      await Promise.any(ways);
    } catch (error) {
      throw this.#withHint((error as AggregateError).errors[0]);
    }
  }

  async read<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T> {
    await this.confirm(freshness);
    try {
      return await body();
    } catch (error) {
      throw this.translateError(error);
    }
  }

  readWithLease<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T> {
    return this.read(freshness, body);
  }

  get(freshness: Freshness | undefined, get: Get): Promise<RawEntry | undefined> {
    return this.read(freshness, get);
  }

  write<T>(): Promise<T> {
    return Promise.reject(this.#refusal());
  }

  translateError(error: unknown): unknown {
    this.condition.noteDamage(error);
    return toClientError(error, this.#leader());
  }

  withdrawnError(): Error {
    return this.condition.refusal(this.#leader() ?? this.#follower.standIn);
  }

  /**
   * Makes the executor for the requests to one database.
   *
   * Only the primary can turn the change log on and keep it on. So when a client watches changes here, the next request
   * for a confirmation tells the primary, unless the client is ruled.
   */
  executorOf(local: () => DatabaseExecutor, turns?: TurnBudget): DatabaseExecutor {
    const { watch } = this.#follower;
    const inner = new ReplicatedExecutor(this, local, turns);
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      const { type } = request;
      if (isWatch(request)) {
        if (context.claims === undefined) watch.noteWatch(false);
        return inner.execute(request, this.#reaching(request.from, context));
      }
      if (type !== "startChanges") return inner.execute(request, context);
      if (context.claims !== undefined) requireUnderRules(request);
      watch.noteWatch(true);
      return watch.confirm().catch((error: unknown) => Promise.reject(this.#withHint(error)));
    };
    return {
      execute: execute as DatabaseExecutor["execute"],
      begin: (options) => inner.begin(options),
    };
  }

  /**
   * Makes a local `watch` wait until this node has reached its resume token. A token from the primary may be ahead of
   * the data here, and would then be refused as a token of other data.
   */
  #reaching(token: string | undefined, context: RequestContext): RequestContext {
    const freshness = freshnessOf(context.consistency);
    if (token === undefined || freshness?.maxStalenessMs !== Infinity) return context;
    const minVersion = Math.max(freshness.minVersion, versionOfToken(token));
    return { ...context, consistency: { consistency: "local", minVersion } };
  }

  #refusal(): KvsError {
    const leader = this.#leader();
    if (leader !== undefined) return notLeader(leader);
    const message =
      "this node replicates from a primary and is read-only; send writes to the primary";
    return protocolError("NOT_LEADER", message);
  }

  #withHint(error: unknown): unknown {
    if (!isKvsError(error, "NOT_LEADER")) return error;
    return new KvsError(error.code, withoutCode(error), this.#refusal());
  }
}
