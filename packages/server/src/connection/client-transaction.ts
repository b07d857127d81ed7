import { KvsError, isKvsError } from "@kvs/env";
import {
  type AnswerTo,
  type Batches,
  type DataRequest,
  type Executor,
  OpenBatches,
  REQUEST_FORMATS,
  type RequestContext,
  type TransactionExecutor,
} from "@kvs/protocol/internal";

/**
 * A transaction of a connection: its requests are executed in the order in which they are made, each
 * when the one before it has ended. Other transactions of the connection do not wait for it.
 */
export class ClientTransaction implements Executor {
  #inner: TransactionExecutor;
  #pending = 0;
  /** Settles with the last of the calls made so far. */
  #tail: Promise<void> = Promise.resolve();
  #isCommitAsked = false;
  #hasEnded = false;
  /** The writes with `afterWrites` that have succeeded. */
  #writtenCount = 0;
  /** Why the server rolled it back. */
  #endedBy: KvsError | undefined;
  /** Walks that are open. Their clients may never ask for another step, nor close them. */
  #walks: Set<Batches<unknown>> | undefined;

  constructor(inner: TransactionExecutor) {
    this.#inner = inner;
  }

  /**
   * One whose calls wait until it has begun. Only a rollback and the opening of a walk pass the queue, and so meet the
   * stand-in. If it fails to begin, all calls get that error from the stand-in.
   */
  static ahead(id: string, beginning: Promise<TransactionExecutor>): ClientTransaction {
    const execute = async (request: DataRequest, context: RequestContext): Promise<unknown> =>
      (await beginning).execute(request, context);
    const standIn = { id, isOpen: true, isAwaited: false, execute };
    const transaction = new ClientTransaction(standIn as TransactionExecutor);
    void transaction.#enqueue(async () => (transaction.#inner = await beginning));
    return transaction;
  }

  get id(): string {
    return this.#inner.id;
  }

  get isOpen(): boolean {
    return this.#inner.isOpen;
  }

  /** Whether none of its calls is running or queued. */
  get isIdle(): boolean {
    return this.#pending === 0;
  }

  /** Whether others wait for its locks. */
  get isAwaited(): boolean {
    return this.#inner.isAwaited;
  }

  execute<R extends DataRequest>(
    request: R,
    asked: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { type } = request;
    const context = { ...asked, transaction: this.id, hold: holdNothing, afterWrites: undefined };
    const { afterWrites } = asked;
    if (REQUEST_FORMATS[type].answer.type === "batches") {
      return this.#walk(request, context) as AnswerTo<R>;
    }
    if (afterWrites !== undefined) {
      if (type === "commit") this.#isCommitAsked = true;
      return this.#enqueue(() => this.#executeAfter(afterWrites, request, context));
    }
    const isOfKey = type === "get" || type === "put";
    if (isOfKey && this.#pending === 0) return this.#executeAtOnce(request, context);
    if (type !== "commit" && type !== "prepare") {
      return this.#enqueue(() => this.#inner.execute(request, context));
    }
    this.#isCommitAsked = true;
    return this.#enqueue(() => this.#end(request, context));
  }

  /**
   * Makes the next call wait for what `turn` returns, which is asked when all earlier calls have ended. If that fails,
   * the transaction is rolled back, and every further call fails with its error: none may go on without this one.
   */
  pace(turn: () => Promise<void> | undefined): void {
    const stop = (error: unknown): Promise<unknown> => {
      if (!isKvsError(error)) throw error;
      if (this.isOpen) this.#endedBy = error;
      this.#closeWalks();
      return this.#rollBack().catch(() => undefined); // before a commit that is queued
    };
    const wait = (): Promise<unknown> | undefined =>
      this.isOpen ? turn()?.catch(stop) : undefined;
    const isFirst = this.#pending === 0;
    const waiting = isFirst ? wait() : undefined;
    if (!isFirst || waiting !== undefined) void this.#enqueue(isFirst ? () => waiting : wait);
  }

  /** Rolls back at once, which fails the waiting calls. A commit or prepare that was already requested goes first. */
  rollback(): Promise<unknown> {
    if (this.#isCommitAsked) return this.#enqueue(() => this.#rollBack());
    this.#closeWalks();
    return this.#rollBack();
  }

  /** Rolls back on the server's initiative. Waiting calls fail with `reason`. */
  abort(reason: KvsError): Promise<unknown> {
    this.#endedBy = reason;
    return this.rollback();
  }

  /** The client is gone: rolls back unless a commit or prepare has begun. */
  abandon(): Promise<unknown> {
    return this.#rollBack();
  }

  async #rollBack(): Promise<void> {
    await this.#inner.execute({ type: "rollback" }, {});
  }

  /** Successes are counted, and not failures: a write may be refused before it reaches its transaction, or never be sent. */
  async #executeAfter<R extends DataRequest>(
    count: number,
    request: R,
    context: RequestContext,
  ): Promise<AnswerTo<R>> {
    if (count !== this.#writtenCount) {
      this.#closeWalks();
      await this.#rollBack();
      this.#requireNotEnded();
    }
    if (request.type === "commit") return this.#end(request, context);
    const answer = await this.#inner.execute(request, context);
    this.#writtenCount++;
    return answer;
  }

  async #end<R extends DataRequest>(request: R, context: RequestContext): Promise<AnswerTo<R>> {
    try {
      return await this.#inner.execute(request, context);
    } finally {
      this.#closeWalks();
    }
  }

  /** Answers synchronously unless the call waits for a page or a lock. No other call is queued. */
  #executeAtOnce<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const found = this.#inner.execute(request, context);
    return found instanceof Promise ? this.#enqueue(() => found) : found;
  }

  #walk(request: DataRequest, context: RequestContext): Batches<unknown> {
    const batches = new OpenBatches(this.#inner.execute(request, context) as Batches<unknown>);
    (this.#walks ??= new Set()).add(batches);
    return {
      next: (itemsMax, bytesMax) =>
        this.#enqueue(() =>
          batches.next(itemsMax, bytesMax).finally(() => this.#requireNotEnded()),
        ),
      close: () => {
        this.#walks?.delete(batches);
        return batches.close();
      },
    };
  }

  /** A closed walk says that it has no more items, and its client would take a part of the result for all of it. */
  #requireNotEnded(): void {
    if (!this.#hasEnded) return;
    const message = `transaction ${this.id} has ended; start a new transaction`;
    throw new KvsError("TXN_ENDED", message, {
      outcome: "none",
      details: { transaction: this.id },
    });
  }

  #closeWalks(): void {
    this.#hasEnded = true;
    if (this.#walks === undefined) return;
    for (const walk of this.#walks) walk.close().catch(() => undefined); // a step under way reports its own failure
    this.#walks = undefined;
  }

  #enqueue<T>(call: () => T | Promise<T>): Promise<T> {
    const isFirst = this.#pending === 0; // then locks are asked for in the order of the requests
    this.#pending++;
    const result = isFirst ? this.#perform(call) : this.#tail.then(() => this.#perform(call));
    const end = (): void => void this.#pending--;
    this.#tail = result.then(end, end);
    return result;
  }

  async #perform<T>(call: () => T | Promise<T>): Promise<T> {
    try {
      return await call();
    } catch (error) {
      throw isKvsError(error, "TXN_ENDED") ? (this.#endedBy ?? error) : error;
    }
  }
}

/** Lets a long write take several turns. The transaction's queue keeps the order, so the connection need not wait. */
function holdNothing(): () => void {
  return () => undefined;
}
