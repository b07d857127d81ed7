import {
  ByteSlabs,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  SHORT_LIVED_SLAB_BYTES,
  toExact,
} from "@kvs/codec/internal";
import { KvsError, type TurnBudget, isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type AnswerTo,
  type Answers,
  type Batch,
  type Batches,
  type DataRequest,
  type DatabaseExecutor,
  Encoded,
  type Freshness,
  REQUEST_FORMATS,
  type RawEntry,
  type RequestContext,
  type RequestFormat,
  type RequestOf,
  type TransactionExecutor,
  type TransactionOptions,
  freshnessOf,
  givenId,
  notLeader,
  isLive,
  polledQueries,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { serverError } from "../base/server-error.ts";
import { CLUSTER_DATABASE } from "./membership/membership-store.ts";
import { type Recall, type ResultRules } from "./sessions/execute-retry.ts";
import { type Replica } from "./replica.ts";
import { toClientError } from "./replication-error.ts";

/**
 * A follower cannot know of commits that have a timestamp but are not decided yet. Unless it has a
 * later commit, it serves a read `at` a time only once that time is this far in the past.
 */
const UNDECIDED_MS = 500;

/**
 * Executes the requests to one database on a node of a cluster. A put takes these steps:
 *
 * 1. `#put` calls `ReplicaAccess.write` (replica-access.ts), which requires that this node leads,
 *    and hands a client's retry to `executeRetry` (sessions/execute-retry.ts).
 * 2. The leader's engine evaluates it: `RowExecutor.put` and `KeyRows.put` of `@kvs/query`, then
 *    `CommitPipeline.write`, or its fast path `writeBlind`, of `@kvs/txn`.
 * 3. The pipeline appends the batch to the commit log that `Leadership` gave the engine. That call
 *    leads back to this folder: continue at the header of raft-commit-log.ts.
 *
 * Invariants:
 *
 * 1. Reads are linearizable on every node: a read sees all writes that were acknowledged before it
 *    began, unless its context allows stale data.
 * 2. Only the leader executes writes and transactions. Other nodes reject them with `NOT_LEADER`.
 * 3. The result of a write that changed nothing, such as a version mismatch, is as fresh as a read.
 * 4. A numbered write is executed at most once, however often the client retries it.
 * 5. A put may be acknowledged before it is applied. Whatever reads keys without locking them first
 *    waits for such puts: reads, `begin`, and requests whose format has `seesAllKeys`.
 * 6. A withdrawn node (store-condition.ts) serves only requests about itself. A read that has
 *    waited, such as a poll for changes or a cursor's step, is checked again before it responds.
 */
export class ReplicatedExecutor implements DatabaseExecutor {
  readonly #replica: Replica;
  readonly #local: () => DatabaseExecutor;
  readonly #turns: Pick<TurnBudget, "owner">;

  /**
   * @param local Returns the database in this node's current engine, which changes with the term.
   * @param turns A get that has waited for the cluster restores `turns.owner` before it reads.
   *   Other reads do that through `onResume`.
   */
  constructor(
    replica: Replica,
    local: () => DatabaseExecutor,
    turns: Pick<TurnBudget, "owner"> = { owner: undefined },
  ) {
    this.#turns = turns;
    this.#replica = replica;
    this.#local = local;
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (this.#replica.condition.isWithdrawn && isRefusedAtOnce(request))
      return Promise.reject(this.#replica.withdrawnError());
    if (request.type === "put") return this.#put(request, context) as Promise<AnswerTo<R>>;
    if (context.at !== undefined) return this.#executeAt(request, context) as AnswerTo<R>;
    if (request.type !== "get") return this.#executeAfterAcks(request, context) as AnswerTo<R>;
    // No closure here: its variables would be allocated for each get.
    if (this.#replica.isFresh(freshnessOf(context.consistency))) {
      try {
        const found = this.#local().execute(request, context);
        return found instanceof Promise ? found.catch(this.#rethrow) : found;
      } catch (error) {
        return this.#rethrow(error);
      }
    }
    return this.#getLater(request, context) as Promise<AnswerTo<R>>;
  }

  /** Begins a transaction, whose reads see all writes that were acknowledged before this call. */
  async begin(options: TransactionOptions): Promise<TransactionExecutor> {
    const replica = this.#replica;
    requireServing(replica);
    replica.leadership.require();
    const transaction = await replica.read(undefined, () => {
      // Check again, because the confirmation also succeeds on a node that has become a follower meanwhile.
      replica.leadership.require();
      return this.#local().begin(options);
    });
    try {
      // Wait for puts that were acknowledged early while this call waited. No put is acknowledged
      // early while a transaction is open.
      if (replica.hasUnappliedAcks) await replica.confirm();
    } catch (error) {
      await transaction.execute({ type: "rollback" }, {});
      throw error;
    }
    return transaction;
  }

  /** Translates a read's error. The store may close under a read, or be replaced by a snapshot. */
  readonly #rethrow = (error: unknown): never => {
    throw this.#replica.translateError(error);
  };

  #executeAt(request: DataRequest, context: RequestContext): unknown {
    const freshness = freshnessOf(context.consistency);
    const read = async (): Promise<unknown> => {
      const at = await untilCaughtUpTo(this.#replica, context).catch(this.#rethrow);
      return this.#executeAfterAcks(request, { ...context, at });
    };
    if (REQUEST_FORMATS[request.type].answer.type !== "batches") return read();
    return new ReplicatedBatches(this.#replica, freshness, read as () => Promise<Batches<unknown>>);
  }

  #executeAfterAcks(request: DataRequest, context: RequestContext): unknown {
    if (this.#replica.hasUnappliedAcks && REQUEST_FORMATS[request.type].seesAllKeys === true) {
      return this.#replica.confirm().then(() => this.#dispatch(request, context));
    }
    return this.#dispatch(request, context);
  }

  #dispatch(request: DataRequest, context: RequestContext): unknown {
    const { scope, kind, answer, isOfNode } = REQUEST_FORMATS[request.type];
    const local = (): unknown => {
      context.onResume?.();
      return this.#local().execute(request, context);
    };
    if (isOfNode === true) {
      if (answer.type === "batches") return local();
      const result = Promise.try(local).catch(this.#rethrow);
      return request.type === "stats" ? this.#stats(result as Promise<Answers["stats"]>) : result;
    }
    if (answer.type === "batches") {
      const open = local as () => Batches<unknown>;
      return new ReplicatedBatches(this.#replica, freshnessOf(context.consistency), open);
    }
    if (scope !== "data" || kind.isWrite) return this.#write(request, context);
    const freshness = freshnessOf(context.consistency);
    const wanted = isLive(request) ? notOlderThan(request, freshness) : freshness;
    const { withdrawalCount } = this.#replica.condition;
    const read = this.#replica.readWithLease(wanted, async () => {
      const pending = local();
      const found: unknown = pending instanceof Promise ? await pending : pending;
      requireServing(this.#replica, withdrawalCount);
      return found;
    });
    if (request.type !== "databases") return read;
    return read.then((names) => (names as string[]).filter((name) => name !== CLUSTER_DATABASE));
  }

  /** A node serves `stats` even if it lags, or cannot apply what it has acknowledged. */
  async #stats(localStats: Promise<Answers["stats"]>): Promise<Answers["stats"]> {
    return { ...(await localStats), version: this.#replica.reportedVersion };
  }

  #getLater(request: RequestOf<"get">, context: RequestContext): Promise<RawEntry | undefined> {
    const { owner } = this.#turns;
    return this.#replica.get(freshnessOf(context.consistency), () => {
      requireServing(this.#replica);
      this.#turns.owner = owner;
      const found = this.#local().execute(request, context);
      return found instanceof Promise ? found.then(copyOf) : copyOf(found);
    });
  }

  /** A faster form of `#write` for puts, whose result is always their version. */
  #put(request: RequestOf<"put">, context: RequestContext): Promise<Timestamp> {
    const evaluate = (): Promise<Timestamp> =>
      this.#local().execute(request, context) as Promise<Timestamp>;
    return this.#replica.write(evaluate, PUT_RULES, context.write);
  }

  #write(request: DataRequest, context: RequestContext): Promise<unknown> {
    const evaluate = (): Promise<unknown> =>
      this.#local().execute(request, context) as Promise<unknown>;
    const readStored = (executedAt: Timestamp): unknown =>
      this.#local().execute(request, { ...context, executedAt });
    return this.#replica.write(evaluate, resultRulesOf(request, readStored), context.write);
  }
}

/** Whether a withdrawn node rejects a request at once. A cursor fails at its first step instead. */
function isRefusedAtOnce({ type }: DataRequest): boolean {
  const { isOfNode, answer } = REQUEST_FORMATS[type];
  return isOfNode !== true && answer.type !== "batches";
}

/** Throws `NOT_LEADER` if the node is withdrawn, or was since the read began (invariant 6). */
function requireServing(
  replica: Replica,
  withdrawalCount: number = replica.condition.withdrawalCount,
): void {
  const { condition } = replica;
  if (condition.isWithdrawn || condition.withdrawalCount !== withdrawalCount)
    throw replica.withdrawnError();
}

/**
 * Raises a read's minimum version to the one that the client of a live query has already seen, perhaps on a node that
 * was ahead of this one. This node then either catches up, or confirms that it has everything that the cluster has.
 * After a restore, that can be less than the client has seen.
 */
function notOlderThan(
  request: RequestOf<"live" | "liveAll">,
  freshness: Freshness | undefined,
): Freshness | undefined {
  if (freshness === undefined) return freshness;
  const seen = polledQueries(request).map(({ since }) => since?.version ?? 0);
  return { ...freshness, minVersion: Math.max(freshness.minVersion, ...seen) };
}

const copies = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

/** Copies a value, because the engine returns a view of its page, which may change while the get waits. */
function copyOf(found: RawEntry | undefined): RawEntry | undefined {
  return found && { ...found, value: copies.copy(found.value, 0, found.value.length) };
}

/** A cursor that opens at its first step, once the data on this node is fresh enough. */
class ReplicatedBatches<T> implements Batches<T> {
  readonly #replica: Replica;
  readonly #freshness: Freshness | undefined;
  readonly #open: () => Batches<T> | Promise<Batches<T>>;
  readonly #withdrawalCount: number;
  #batches: Batches<T> | undefined;
  #isClosed = false;

  constructor(
    replica: Replica,
    freshness: Freshness | undefined,
    open: () => Batches<T> | Promise<Batches<T>>,
  ) {
    this.#replica = replica;
    this.#freshness = freshness;
    this.#open = open;
    this.#withdrawalCount = replica.condition.withdrawalCount;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<T>> {
    requireServing(this.#replica, this.#withdrawalCount);
    if (this.#batches === undefined) await this.#replica.confirm(this.#freshness);
    try {
      this.#batches ??= await this.#open();
      // The cursor may have been closed while this call waited for the confirmation.
      if (this.#isClosed) await this.#batches.close();
      const batch = await this.#batches.next(itemsMax, bytesMax);
      requireServing(this.#replica, this.#withdrawalCount);
      return batch;
    } catch (error) {
      throw this.#replica.translateError(error);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#batches?.close();
  }
}

/**
 * Returns the `ResultRules` of a write, from its row in the request table.
 *
 * @param readStored Reads the stored result of the write that took effect at a version.
 */
export function resultRulesOf(
  request: DataRequest,
  readStored: Recall<unknown>,
): ResultRules<unknown> {
  const { onRepeat } = REQUEST_FORMATS[request.type];
  if (onRepeat === undefined) return UNNUMBERED_RULES;
  const { isProof, answer } = onRepeat as NonNullable<RequestFormat["onRepeat"]>;
  const recall: Recall<unknown> = (version) => {
    if (answer === "version") return version;
    if (answer === "givenIds") return (request as RequestOf<"insert">).documents.map(idOf);
    return answer === "stored" ? readStoredResult(readStored, version) : answer.always;
  };
  return { isProof: isProof as ResultRules<unknown>["isProof"], recall };
}

async function readStoredResult(readStored: Recall<unknown>, version: Timestamp): Promise<unknown> {
  try {
    return await readStored(version);
  } catch (error) {
    throw withAppliedOutcome(error);
  }
}

/**
 * Adjusts an error from reading a write's stored result. The write took effect, so a final error
 * must not have the outcome `none`. A retryable error is unchanged, because the client retries.
 */
function withAppliedOutcome(error: unknown): unknown {
  const translated = toClientError(error, undefined);
  if (!isKvsError(translated) || translated.retryable || translated.outcome !== "none")
    return error;
  const { code, details } = translated;
  const text = `the write took effect, but its result cannot be returned: ${withoutCode(translated)}`;
  return new KvsError(code, text, { outcome: "applied", details, cause: error });
}

const PUT_RULES: ResultRules<Timestamp> = { isProof: () => true, recall: (version) => version };

/**
 * The rules for a request without `onRepeat`: its result neither proves a commit nor is rebuilt.
 */
const UNNUMBERED_RULES = { isProof: () => false, recall: undefined };

const ID = new MemberNames(new Set(["_id"]));

/** Returns the id that the client gave an inserted document. @throws {KvsError} `SERVER_NO_ID`. */
function idOf(document: object | Encoded): DocumentValue {
  const walk = document instanceof Encoded ? new MemberWalk(document.bytes, ID) : undefined;
  if (walk?.find() === "found") return walk.exactValue();
  const id = walk === undefined ? givenId(document) : undefined;
  if (id !== undefined) return toExact(id);
  const message = "the documents were inserted, but their generated ids are no longer known";
  throw serverError("SERVER_NO_ID", message, { outcome: "applied" });
}

/**
 * Waits until this node has all commits up to `at`. Commits are applied in timestamp order, so a
 * node with a later commit is ready. Any other asks the leader, whatever staleness the read allows.
 *
 * @returns The version that `at` stands for.
 * @throws {KvsError} as `Past.versionOf`, `Past.untilPassed` and `Replica.confirm`.
 */
async function untilCaughtUpTo(replica: Replica, context: RequestContext): Promise<Timestamp> {
  const at = await replica.engine.past.versionOf(context);
  const { leadership } = replica;
  const { engine } = leadership;
  const untilPassed = (): Promise<void> =>
    replica.engine.past.untilPassed(at, engine === undefined ? UNDECIDED_MS : 0);
  await untilPassed().catch(async (error: unknown) => {
    if (!isKvsError(error, "MOMENT_IN_FUTURE")) throw error;
    await replica.confirm(); // the leader's clock may be ahead of this node's
    await untilPassed();
  });
  if (engine !== undefined && engine.replica.version < at) {
    try {
      await leadership.require().untilDecided();
    } catch (error) {
      // A read has no unknown outcome, even if the barrier command has one.
      throw isKvsError(error) && error.outcome !== "none" ? notLeader(undefined) : error;
    }
  }
  await replica.confirm({ maxStalenessMs: Infinity, minVersion: at });
  return at;
}
