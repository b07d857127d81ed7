import { type Clock, type Random, assert } from "@kvs/env/internal";
import {
  type AnswerTo,
  type Answers,
  type DataRequest,
  type Batch,
  type Batches,
  type DatabaseExecutor,
  type DatabaseStats,
  ExecutorDatabase,
  type PreparedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestMethods,
  type RequestOf,
  type TransactionExecutor,
  type BeginOptions,
  type WatchRequest,
  checkGlobalId,
  protocolError,
  isLive,
  requireUnderRules,
} from "@kvs/protocol/internal";
import { type Transactions } from "@kvs/txn";
import { type AcrossDecisions } from "./across-decisions.ts";
import { AggregateInto } from "./aggregate-into.ts";
import { type LogRetention } from "./changes/log-retention.ts";
import { type Watchers } from "./changes/watchers.ts";
import { type IndexService } from "./catalog/index-service.ts";
import { setSchema } from "./catalog/schema-requests.ts";
import { describeIndexUsage, listSlowQueries } from "./inspect/query-statistics.ts";
import { validateCollection } from "./inspect/check-indexes.ts";
import { impliedCollection } from "./catalog/implied-collection.ts";
import { CollectionService } from "./catalog/collection-service.ts";
import { type LeaseFence } from "./lease-fence.ts";
import { LongWorkSteps } from "./long-work-steps.ts";
import type { EngineDependencies } from "./database-engine.ts";
import { Dump } from "./inspect/dump.ts";
import { whileMoved } from "../indexes/named-writes.ts";
import { type Expiry } from "../rows/expiry.ts";
import { KeyRows } from "../execution/key-rows.ts";
import { type LiveQueries } from "./live/live-queries.ts";
import { LocalTransaction } from "./local-transaction.ts";
import { type Past } from "./past.ts";
import type { Queues } from "./queues/queues.ts";
import { RowExecutor } from "./row-executor.ts";
import { type RowStore } from "../rows/row-store.ts";
import { type SpaceList } from "../indexes/space-list.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import type { RowAccess } from "../rows/row-access.ts";
import { TransactionRows } from "../rows/transaction-rows.ts";
import { type RuledContext, RuledExecutor } from "./rules/ruled-executor.ts";
import { ruledOptions, ruledTransaction } from "./rules/ruled-transaction.ts";
import { setRules } from "./rules/rules-requests.ts";
import { WriteLines } from "./rules/write-lines.ts";

export interface LocalDatabaseDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly transactions: Transactions;
  readonly engine: Omit<EngineDependencies, "log">;
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  readonly expiry: Expiry;
  readonly answers: StoredAnswers;
  readonly across: AcrossDecisions;
  readonly indexes: IndexService;
  readonly keeper: LogRetention;
  readonly watchers: Watchers;
  readonly live: LiveQueries;
  readonly queues: Queues;
  readonly past: Past;
  readonly fence: LeaseFence;
  /** What `close` does besides. */
  readonly closed: () => Promise<void>;
}

/** A database in this process. */
export class LocalDatabase extends ExecutorDatabase {
  constructor(name: string, deps: LocalDatabaseDependencies) {
    const { clock, random, closed } = deps;
    super(name, { clock, random, executor: new LocalExecutor(name, deps), close: closed });
  }
}

type OwnRequests =
  | "createIndex"
  | "replaceIndex"
  | "awaitIndex"
  | "dropIndex"
  | "setSchema"
  | "setRules"
  | "declare"
  | "createCollection"
  | "changeCollection"
  | "renameCollection"
  | "dropDatabase"
  | "claimJobs"
  | "awaitJobs"
  | "startChanges"
  | "changeRetention"
  | "setChangeRetention"
  | "commit"
  | "inDoubt"
  | "decidePrepared"
  | "askDecision"
  | "applyDecision"
  | "forgetDecision"
  | "listDecisions"
  | "stats"
  | "slowQueries"
  | "setSlowQueryThreshold"
  | "slowQueryExample"
  | "indexUsage"
  | "validate"
  | "checkpoint"
  | "compact"
  | "raiseFormat"
  | "verify"
  | "dump"
  | "copy";

/** Answers requests from the rows of a store in this process. */
class LocalExecutor extends RowExecutor implements DatabaseExecutor, RequestMethods<OwnRequests> {
  readonly #name: string;
  readonly #deps: LocalDatabaseDependencies;
  readonly #collections: CollectionService;
  #writeLines: WriteLines | undefined;

  constructor(name: string, deps: LocalDatabaseDependencies) {
    const { rows, spaces, expiry, answers, queues } = deps;
    const keys = new KeyRows(name, rows, spaces, expiry);
    super({ database: name, rows, spaces, keys, answers, queues, snapshot: () => rows.snapshot() });
    this.#name = name;
    this.#deps = deps;
    this.#collections = new CollectionService(name, rows, spaces, deps.indexes);
  }

  override execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    // A retry of a write that took effect only fetches its response, which needs no lease.
    if (context.lease !== undefined && context.executedAt === undefined)
      return this.#underLease(request, context) as Promise<AnswerTo<R>>;
    if (context.claims !== undefined)
      return this.#underRules(request, context as RuledContext) as AnswerTo<R>;
    if (context.at !== undefined)
      return this.#deps.past.execute(this.#name, request, context) as AnswerTo<R>;
    const implied = context.insertionOrder === true ? impliedCollection(request) : undefined;
    if (implied === undefined) return super.execute(request, context);
    // A drop may come between the creation and the write: see `unlessDropped`.
    return whileMoved(async (): Promise<AnswerTo<R>> => {
      const creating = this.#collections.createImplied(implied, context);
      if (creating !== undefined) await creating;
      return super.execute(request, context);
    });
  }

  /** The write starts after a wait, when it is too late to `hold` the caller's later requests. */
  #underLease(
    request: DataRequest,
    { lease, hold: _hold, ...context }: RequestContext,
  ): Promise<unknown> {
    const write = (): unknown => this.execute(request, context);
    return this.#deps.fence.run(this.#name, lease!, context.memoryQuota?.shareOwner, write);
  }

  #underRules(request: DataRequest, context: RuledContext): unknown {
    requireUnderRules(request);
    const [{ rows, past }, { type }] = [this.#deps, request];
    if (context.at !== undefined) return this.#ruled(rows).readPast(past, request, context);
    // A poll resolves the rules for each step. The others only tell what became of the caller's own write.
    const isRepeated =
      type === "modify" && context.write !== undefined && context.executedAt !== undefined;
    if (type === "watch" || isLive(request) || type === "commit" || isRepeated)
      return super.execute(request, context);
    if (!REQUEST_FORMATS[type].kind.isWrite) return this.#ruled(rows).read(request, context);
    this.#writeLines ??= new WriteLines(rows);
    return this.#writeLines.run(context, () => this.#ruled(rows).write(request, context));
  }

  #ruled(rows: RowAccess): RuledExecutor {
    const { spaces, answers } = this.#deps;
    return new RuledExecutor({ database: this.#name, rows, spaces, answers, keys: this.keys });
  }

  async begin(given: BeginOptions): Promise<TransactionExecutor> {
    const { claims } = given;
    const options = claims === undefined ? given : ruledOptions(given);
    const { rows, spaces, answers, transactions } = this.#deps;
    // A transaction that may write would make the collections that it reads and does not find.
    const forced = this.#deps.engine.rows.isReadOnly === true && { readOnly: true };
    const transaction = transactions.begin({ ...options, ...forced, database: this.#name });
    // The callbacks that maintain a cluster's own records also read outside their transactions.
    const isInternal = this.#name === this.#deps.engine.unloggedDatabase;
    if (options.followsCommits === true && !isInternal)
      transaction.startFollowing(options.retryOf === undefined ? "from-lock" : "from-start");
    const reserving =
      options.joins === undefined ? transactions.reserve(transaction, options) : undefined;
    if (reserving !== undefined) await reserving;
    const local = new LocalTransaction(this.#name, {
      answers,
      rows,
      spaces,
      keys: this.keys,
      queues: this.#deps.queues,
      transaction,
      across: this.#deps.across,
      prepared: () => transactions.prepared,
    });
    if (claims === undefined) return local;
    const ruled = this.#ruled(new TransactionRows(rows, transaction));
    return ruledTransaction({ transaction, local, ruled, claims });
  }

  createIndex(
    request: RequestOf<"createIndex">,
    context: RequestContext,
  ): Promise<Answers["createIndex"]> {
    return this.#deps.indexes.create(this.#name, request, context);
  }

  replaceIndex(
    request: RequestOf<"replaceIndex">,
    context: RequestContext,
  ): Promise<Answers["replaceIndex"]> {
    return this.#deps.indexes.create(this.#name, request, context);
  }

  awaitIndex(request: RequestOf<"awaitIndex">, context: RequestContext): Promise<boolean> {
    return this.#deps.indexes.await(this.#name, request, context);
  }

  dropIndex(request: RequestOf<"dropIndex">, context: RequestContext): Promise<boolean> {
    return this.#deps.indexes.drop(this.#name, request, context);
  }

  setSchema(request: RequestOf<"setSchema">, context: RequestContext): Promise<boolean> {
    return setSchema({ database: this.#name, spaces: this.#deps.spaces }, request, context);
  }

  setRules(request: RequestOf<"setRules">, context: RequestContext): Promise<boolean> {
    return setRules(this.documents.resolver, request, context);
  }

  /** See `RequestContext.retryable`. */
  async commit(
    _request: RequestOf<"commit">,
    { retryable, answerOwner }: RequestContext,
  ): Promise<number> {
    if (retryable === undefined)
      throw protocolError("PROTOCOL_BAD_REQUEST", "cannot commit without a transaction");
    return this.#deps.answers.sessions.rowOf(retryable, answerOwner).settleCommit();
  }

  createCollection(
    request: RequestOf<"createCollection">,
    context: RequestContext,
  ): Promise<Answers["createCollection"]> {
    return this.#collections.create(request, context);
  }

  changeCollection(
    request: RequestOf<"changeCollection">,
    context: RequestContext,
  ): Promise<boolean> {
    return this.#collections.change(request, context);
  }

  declare(request: RequestOf<"declare">, context: RequestContext): Promise<boolean> {
    return this.#collections.declare(request, context);
  }

  renameCollection(
    request: RequestOf<"renameCollection">,
    context: RequestContext,
  ): Promise<boolean> {
    return this.#collections.rename(request, context);
  }

  override aggregateInto(
    request: RequestOf<"aggregateInto">,
    context: RequestContext,
  ): Promise<boolean> {
    const { answers } = this.#deps;
    const deps = { documents: this.documents, answers, collections: this.#collections };
    return new AggregateInto(deps, request, context).run();
  }

  override drop({ collection }: RequestOf<"drop">, context: RequestContext): Promise<boolean> {
    return this.#collections.drop([collection], context);
  }

  dropDatabase(_request: RequestOf<"dropDatabase">, context: RequestContext): Promise<boolean> {
    return this.#collections.dropDatabase(context);
  }

  override watch(request: WatchRequest, context: RequestContext): Promise<Answers["watch"]> {
    this.#deps.keeper.noteUse();
    return this.#deps.watchers.watch(this.#name, request, context);
  }

  override live(request: RequestOf<"live">, context: RequestContext): Promise<Answers["live"]> {
    return this.#deps.live.poll(this.#name, request, context);
  }

  override liveAll(
    request: RequestOf<"liveAll">,
    context: RequestContext,
  ): Promise<Answers["liveAll"]> {
    return this.#deps.live.pollAll(this.#name, request, context);
  }

  claimJobs(
    request: RequestOf<"claimJobs">,
    context: RequestContext,
  ): Promise<Answers["claimJobs"]> {
    return this.#deps.queues.claim(this.documents, request, context);
  }

  awaitJobs(
    request: RequestOf<"awaitJobs">,
    context: RequestContext,
  ): Promise<Answers["awaitJobs"]> {
    return this.#deps.queues.await(this.documents, request, context);
  }

  async startChanges(): Promise<undefined> {
    await this.#deps.keeper.turnOn();
  }

  changeRetention(): Promise<Answers["changeRetention"]> {
    return this.#deps.keeper.status();
  }

  setChangeRetention(
    { retention }: RequestOf<"setChangeRetention">,
    { write }: RequestContext,
  ): Promise<boolean> {
    return this.#deps.keeper.set(retention, write);
  }

  async inDoubt(): Promise<readonly PreparedTransaction[]> {
    return this.#deps.transactions.prepared.inDoubt();
  }

  async decidePrepared({ globalId, isCommit }: RequestOf<"decidePrepared">): Promise<number> {
    checkGlobalId(globalId);
    const { prepared } = this.#deps.transactions;
    if (!isCommit) {
      await prepared.requireKnown(globalId); // whoever mistypes an id learns of it
      await prepared.rollback(globalId);
      return 0;
    }
    const decided = await prepared.commit(globalId);
    assert(decided.outcome === "committed", "what cannot be committed is an error");
    return decided.version;
  }

  askDecision(request: RequestOf<"askDecision">): Promise<Answers["askDecision"]> {
    return this.#deps.across.ask(request);
  }

  applyDecision(request: RequestOf<"applyDecision">): Promise<Answers["applyDecision"]> {
    return this.#deps.across.apply(request);
  }

  forgetDecision(request: RequestOf<"forgetDecision">): Promise<undefined> {
    return this.#deps.across.forget(request);
  }

  listDecisions({ after }: RequestOf<"listDecisions">): Promise<Answers["listDecisions"]> {
    return this.#deps.across.list(after);
  }

  async checkpoint(): Promise<undefined> {
    await this.#deps.engine.checkpoint();
  }

  /** Clients of release 0.3.0 send this before they compact with `convert`. It has no effect. */
  raiseFormat(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  compact(): Answers["compact"] {
    const { clock, engine, indexes } = this.#deps;
    return new LongWorkSteps(clock, async () => {
      await indexes.untilDropsEnd();
      return engine.compact?.() ?? { bytesFreed: 0, node: undefined, askedNodes: [] };
    });
  }

  async verify(request: RequestOf<"verify">): Promise<Answers["verify"]> {
    const { verifier } = this.#deps.engine;
    if (verifier !== undefined) return verifier.verify(request);
    throw protocolError(
      "BAD_OPTION",
      "this engine cannot verify its store; open the folder with open() or openEngine()",
    );
  }

  copy(): Answers["copy"] {
    const { clock, engine } = this.#deps;
    return new CopiedChunks(clock, engine.copy());
  }

  dump(request: RequestOf<"dump">, context: RequestContext): Answers["dump"] {
    const { past, rows } = this.#deps;
    const nowMs = (): number => rows.readMs();
    return past.ofPresent(this.#name, (moment) => new Dump(moment, nowMs, request, context));
  }

  slowQueries(): Promise<Answers["slowQueries"]> {
    return listSlowQueries(this.#deps);
  }

  setSlowQueryThreshold({ thresholdMs }: RequestOf<"setSlowQueryThreshold">): undefined {
    const table = this.#deps.rows.slowQueries;
    if (table !== undefined) table.thresholdMs = thresholdMs;
  }

  slowQueryExample({
    collection,
    shape,
  }: RequestOf<"slowQueryExample">): Answers["slowQueryExample"] {
    const found = this.#deps.rows.slowQueries?.find({ database: this.#name, collection, shape });
    return found?.example && { id: undefined, data: found.example };
  }

  indexUsage({ collection }: RequestOf<"indexUsage">): Promise<Answers["indexUsage"]> {
    return describeIndexUsage(this.#deps, { database: this.#name, collection });
  }

  validate(
    { collection }: RequestOf<"validate">,
    { signal }: RequestContext,
  ): Promise<Answers["validate"]> {
    return validateCollection(this.documents.source(collection), this.#deps.spaces, signal);
  }

  async stats(): Promise<DatabaseStats> {
    const { engine, rows, spaces, transactions } = this.#deps;
    const { memoryBytes, logBytes, history: kept } = engine.stats();
    const { isShortened = false, bytes, maxBytes } = kept ?? {};
    const { status } = this.#deps.past;
    const history = status && {
      ...status,
      isShortened,
      ...(bytes !== undefined && { bytes }),
      ...(maxBytes !== undefined && { maxBytes }),
    };
    return {
      name: this.#name,
      collections: await spaces.collections(this.#name),
      version: rows.publishedTs,
      diskBytes: await engine.diskBytes(),
      memoryBytes,
      logBytes,
      openCursors: rows.openWalks,
      transactions: transactions.stats(),
      ...(history && { history }),
    };
  }
}

/** A copy may begin with a checkpoint of minutes: so long a step waits for a chunk before it says that there is none yet. */
const CHUNK_WAIT_MS = 1000;

/** The chunks of a copy of the store, one a step. */
export class CopiedChunks implements Batches<Uint8Array> {
  readonly #clock: Clock;
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** The next chunk, once it was asked for. */
  #next: Promise<IteratorResult<Uint8Array>> | undefined;

  constructor(clock: Clock, chunks: AsyncIterable<Uint8Array>) {
    this.#clock = clock;
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async next(): Promise<Batch<Uint8Array>> {
    this.#next ??= this.#chunks.next();
    const { promise: waited, resolve } = Promise.withResolvers<undefined>();
    const timer = this.#clock.schedule(CHUNK_WAIT_MS, () => resolve(undefined));
    try {
      const next = await Promise.race([this.#next, waited]);
      if (next === undefined) return { items: [], isEnd: false };
      this.#next = undefined;
      if (next.done === true) return { items: [], isEnd: true };
      return { items: [next.value.slice()], isEnd: false }; // else the next chunk would replace it
    } finally {
      timer.cancel();
    }
  }

  async close(): Promise<void> {
    this.#next?.catch(() => undefined); // nobody asks for it any more
    await this.#chunks.return?.();
  }
}
