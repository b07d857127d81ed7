import {
  type AnswerTo,
  type Answers,
  type Batch,
  type Batches,
  type DataRequest,
  Encoded,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestMethods,
  type RequestOf,
  type RetryableWrite,
  type TransactionExecutor,
  keyBytes,
  notUnderRules,
} from "@kvs/protocol/internal";
import { type PreparedTransactions, type Transaction, type WriteCall } from "@kvs/txn";
import { type KeyRows } from "../execution/key-rows.ts";
import { type AcrossDecisions } from "./across-decisions.ts";
import { impliedCollection } from "./catalog/implied-collection.ts";
import { NewCollections } from "./catalog/new-collections.ts";
import type { Queues } from "./queues/queues.ts";
import { RowExecutor, type RowExecutorDependencies } from "./row-executor.ts";
import { type RowStore } from "../rows/row-store.ts";
import { type SpaceList } from "../indexes/space-list.ts";
import { TransactionRows } from "../rows/transaction-rows.ts";

export interface LocalTransactionDependencies {
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  /** Those of the database. */
  readonly keys: KeyRows;
  readonly answers: RowExecutorDependencies["answers"];
  readonly queues: Queues;
  readonly transaction: Transaction;
  readonly across: AcrossDecisions;
  /** @throws {KvsError} `TXN_PREPARE_UNSUPPORTED`. */
  readonly prepared: () => PreparedTransactions;
}

const OWN_REQUESTS = [
  "getForUpdate",
  "createCollection",
  "createIndex",
  "savepoint",
  "rollbackTo",
  "enlist",
  "recordDecision",
  "prepare",
  "commit",
  "rollback",
] as const;
type OwnRequests = (typeof OWN_REQUESTS)[number];

/**
 * A transaction of a database in this process: its keys and documents, over the rows' transaction.
 *
 * Calls take effect in their order, awaited or not. Only reads overlap, and a rollback goes first unless a commit or
 * prepare was called for.
 */
export class LocalTransaction
  extends RowExecutor
  implements TransactionExecutor, RequestMethods<OwnRequests>
{
  readonly #transaction: Transaction;
  readonly #rows: TransactionRows;
  #created: NewCollections | undefined;
  readonly #prepared: () => PreparedTransactions;
  readonly #across: AcrossDecisions;
  readonly #store: RowStore;
  readonly #deps: RowExecutorDependencies;
  readonly #calls = new CallQueue();
  /** Whether the transaction follows other commits only for the writes of `atCommit`. */
  #followsAtCommit = false;

  constructor(database: string, deps: LocalTransactionDependencies) {
    const rows = new TransactionRows(deps.rows, deps.transaction);
    const { spaces, answers, queues } = deps;
    const within = { database, rows, spaces, answers, queues, keys: deps.keys.within(rows) };
    super(within);
    this.#deps = within;
    this.#rows = rows;
    this.#transaction = deps.transaction;
    this.#prepared = deps.prepared;
    this.#across = deps.across;
    this.#store = deps.rows;
  }

  get id(): string {
    return this.#transaction.id;
  }

  get isOpen(): boolean {
    return this.#transaction.isOpen && !this.#transaction.isCommitDue;
  }

  get isAwaited(): boolean {
    return this.#transaction.isAwaited;
  }

  override execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { type } = request;
    if (context.claims !== undefined)
      throw notUnderRules("using a transaction that was started without claims");
    const isOrdered = context.transaction !== undefined; // a server has a queue of its own
    const goesFirst = type === "rollback" && !this.#transaction.isCommitDue;
    if (REQUEST_FORMATS[type].answer.type === "batches") {
      const batches = this.#showingDurable(super.execute(request, context) as Batches<unknown>);
      if (isOrdered) this.#transaction.span = context.span;
      return (isOrdered ? batches : this.#inOrder(batches)) as AnswerTo<R>;
    }
    if (isOrdered || goesFirst) return this.#run(request, context);
    const isRead = !isAboutTransaction(request) && REQUEST_FORMATS[type].access === "read";
    if (type === "commit" || type === "prepare") this.#transaction.isCommitDue = true;
    if (!this.#calls.isFree(isRead)) return this.#executeLater(request, context, isRead);
    return this.#executeNow(request, context, isRead);
  }

  /**
   * Lets a write of `atCommit` follow other commits, whoever has begun the transaction. Any other
   * call then waits until these are durable, because it would show their rows to the caller.
   */
  #run<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (context.isAtCommit === true) return this.#runAtCommit(request, context);
    const isEnd = request.type === "commit" || request.type === "rollback";
    const durable = isEnd ? undefined : this.#untilDurable();
    if (durable === undefined) return this.#start(request, context);
    return durable.then<AnswerTo<R>>(() => this.#start(request, context));
  }

  async #runAtCommit<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): Promise<AnswerTo<R>> {
    if (!this.#transaction.isFollowing) {
      this.#followsAtCommit = true;
      this.#transaction.startFollowing("from-lock");
    }
    try {
      return await this.#start(request, context);
    } catch (error) {
      return this.#transaction.throwWhenDurable(error);
    }
  }

  #untilDurable(): Promise<unknown> | undefined {
    return this.#followsAtCommit ? this.#transaction.stopFollowing() : undefined;
  }

  /** A cursor that is still open may take a step between the writes of `atCommit`. */
  #showingDurable<T>(batches: Batches<T>): Batches<T> {
    return {
      next: (itemsMax, bytesMax) =>
        this.#untilDurable()?.then(() => batches.next(itemsMax, bytesMax)) ??
        batches.next(itemsMax, bytesMax),
      close: () => batches.close(),
    };
  }

  /** The waits for locks and the commit that follow belong to the span of this request. */
  #start<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (request.type !== "rollback") this.#transaction.span = context.span;
    const implied = context.insertionOrder === true ? impliedCollection(request) : undefined;
    if (implied === undefined || this.#deps.spaces.knows(this.#deps.database, implied))
      return super.execute(request, context);
    const creating = this.#newCollections().createImplied(implied, context);
    return creating.then<AnswerTo<R>>(() => super.execute(request, context));
  }

  /** Only a call that has not taken effect when it returns enters the queue. */
  #executeNow<R extends DataRequest>(
    request: R,
    context: RequestContext,
    isRead: boolean,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { writeCount } = this.#rows;
    const answer = this.#run(request, context);
    const isDone = this.#rows.writeCount > writeCount || !this.#transaction.isOpen;
    if (isDone || !(answer instanceof Promise)) return answer;
    this.#calls.enter(isRead);
    return this.#leaveAfter(answer);
  }

  /** Opening a scan or cursor reads nothing yet, so each of its steps takes a place among the calls. */
  #inOrder<T>(batches: Batches<T>): Batches<T> {
    return {
      next: (itemsMax, bytesMax) => {
        const step = (): Promise<Batch<T>> => this.#leaveAfter(batches.next(itemsMax, bytesMax));
        if (!this.#calls.isFree(true)) return this.#calls.enterLater(true).then(step);
        this.#calls.enter(true);
        return step();
      },
      close: () => batches.close(),
    };
  }

  async #leaveAfter<T>(answer: Promise<T>): Promise<T> {
    const call = this.#holdOffClose();
    try {
      return await answer;
    } finally {
      if (call !== undefined) this.#rows.end(call);
      this.#calls.leave();
    }
  }

  /** Keys and values are encoded at once, for the caller may change them. Only the rows are reached later. */
  async #executeLater<R extends DataRequest>(
    request: R,
    context: RequestContext,
    isRead: boolean,
  ): Promise<AnswerTo<R>> {
    const call = this.#holdOffClose();
    const admitted = this.#calls.enterLater(isRead);
    try {
      if (isAboutTransaction(request)) {
        const key = request.type === "getForUpdate" && { key: new Encoded(keyBytes(request.key)) };
        await admitted;
        return await this.#run<R>({ ...request, ...key }, context);
      }
      if (context.span !== undefined)
        void admitted.then(() => (this.#transaction.span = context.span));
      const rows = this.#rows.after(admitted);
      const executor = new RowExecutor({ ...this.#deps, rows, keys: this.keys.within(rows) });
      return await executor.execute(request, context);
    } finally {
      await admitted;
      if (call !== undefined) this.#rows.end(call);
      this.#calls.leave();
    }
  }

  /** Closing the database waits for a commit or prepare from its call on. */
  #holdOffClose(): WriteCall | undefined {
    return this.#transaction.isCommitDue ? this.#rows.begin() : undefined;
  }

  getForUpdate({ key }: RequestOf<"getForUpdate">): Promise<Answers["getForUpdate"]> {
    return this.keys.getForUpdate(keyBytes(key), this.#rows);
  }

  createCollection(
    request: RequestOf<"createCollection">,
    context: RequestContext,
  ): Promise<Answers["createCollection"]> {
    return this.#newCollections().create(request, context);
  }

  createIndex(request: RequestOf<"createIndex">): Promise<Answers["createIndex"]> {
    return this.#newCollections().createIndex(request);
  }

  override collections(
    request: RequestOf<"collections">,
    context: RequestContext,
  ): Promise<Answers["collections"]> {
    const own = request.name === undefined ? undefined : this.#created?.describe(request.name);
    return own === undefined ? super.collections(request, context) : Promise.resolve([own]);
  }

  #newCollections(): NewCollections {
    const { database, spaces } = this.#deps;
    const [store, transaction, rows] = [this.#store, this.#transaction, this.#rows];
    this.#created ??= new NewCollections({ database, spaces, store, transaction, rows });
    rows.created = this.#created;
    return this.#created;
  }

  savepoint(): number {
    return this.#transaction.savepoint().mark;
  }

  rollbackTo({ mark }: RequestOf<"rollbackTo">): undefined {
    this.#transaction.rollbackTo({ transaction: this.id, mark });
  }

  async commit(
    _request: RequestOf<"commit">,
    { write, retryable, answerOwner, deadlineMs, callerGone: kill }: RequestContext,
  ): Promise<number> {
    if ((deadlineMs ?? kill) !== undefined) this.#transaction.requester ??= { deadlineMs, kill };
    if (retryable !== undefined) await this.#noteCommit(retryable, answerOwner);
    const { version } = await (this.#created?.commit(write) ?? this.#transaction.commit(write));
    return version;
  }

  /** One that has only read needs no row, and with one its reads could conflict. */
  async #noteCommit(retryable: RetryableWrite, owner: string | undefined): Promise<void> {
    try {
      if (this.savepoint() > 0 || this.#transaction.hasWritesDue)
        await this.#deps.answers.sessions.rowOf(retryable, owner).noteCommit(this.#rows);
    } catch (error) {
      await this.#transaction.rollback(); // as a commit that fails
      throw error;
    }
  }

  enlist(): Promise<Answers["enlist"]> {
    return this.#across.enlist(this.#transaction);
  }

  recordDecision(request: RequestOf<"recordDecision">): Promise<undefined> {
    return this.#across.record(this.#transaction, request);
  }

  async prepare(request: RequestOf<"prepare">): Promise<undefined> {
    const { globalId, coordinator } = request;
    this.#across.notePrepare(request);
    try {
      this.#created?.refusePrepare();
      // The decision cannot create a collection, because it is applied without the engine.
      const creating = this.#transaction.unlockedRows();
      if (creating.length > 0) await this.#deps.spaces.createAll(creating);
      await this.#prepared().prepare(this.#transaction, globalId, coordinator);
    } catch (error) {
      await this.#transaction.rollback(); // as a commit that fails
      throw error;
    }
  }

  async rollback(
    _request: RequestOf<"rollback">,
    { confirmsReads }: RequestContext,
  ): Promise<undefined> {
    const transaction = this.#transaction;
    await transaction.rollback();
    if (confirmsReads !== true) return;
    // After a conflict, the retry need not wait for the outcome of the commits that were read.
    const { abortReason, link } = transaction;
    if (abortReason?.retryable === true && link.readPrefix?.isDurable === false) throw abortReason;
    await transaction.stopFollowing();
  }
}

function isAboutTransaction({ type }: DataRequest): boolean {
  return (OWN_REQUESTS as readonly string[]).includes(type);
}

interface WaitingCall {
  readonly isRead: boolean;
  readonly admit: () => void;
  next?: WaitingCall;
}

/** Admits calls in their order: reads together, every other call alone. */
class CallQueue {
  #runningCount = 0;
  #isReading = false;
  #first: WaitingCall | undefined;
  #last: WaitingCall | undefined;

  /** Whether a call may `enter` now. */
  isFree(isRead: boolean): boolean {
    return this.#first === undefined && this.#fits(isRead);
  }

  enter(isRead: boolean): void {
    this.#runningCount++;
    this.#isReading = isRead;
  }

  /** Resolves when the call has entered. */
  enterLater(isRead: boolean): Promise<void> {
    return new Promise((admit) => {
      const call = { isRead, admit };
      if (this.#first === undefined) this.#first = call;
      else this.#last!.next = call;
      this.#last = call;
    });
  }

  leave(): void {
    this.#runningCount--;
    while (this.#first !== undefined && this.#fits(this.#first.isRead)) {
      const { isRead, admit, next } = this.#first;
      this.#first = next;
      this.enter(isRead);
      admit();
    }
  }

  #fits(isRead: boolean): boolean {
    return this.#runningCount === 0 || (isRead && this.#isReading);
  }
}
