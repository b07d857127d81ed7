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
 * A transaction of a connection, with a queue for its requests. Each request is executed when the
 * one before it has ended. Other transactions of the connection do not wait for this queue.
 */
export class ClientTransaction implements Executor {
  #inner: TransactionExecutor;
  /** The number of calls that are running or queued. */
  #pendingCount = 0;
  /** Resolves when the last call in the queue has ended. It never rejects. */
  #tail: Promise<void> = Promise.resolve();
  #isCommitRequested = false;
  #hasEnded = false;
  /** The number of writes with `afterWrites` that have succeeded. */
  #writtenCount = 0;
  /** Why the server rolled the transaction back. Calls fail with it instead of `TXN_ENDED`. */
  #endedBy: KvsError | undefined;
  /** The open cursors. They end with the transaction, since the client may never close them. */
  #cursors: Set<Batches<unknown>> | undefined;

  constructor(inner: TransactionExecutor) {
    this.#inner = inner;
  }

  /**
   * Creates the transaction of a BEGIN_AHEAD, whose calls wait in the queue until it has begun. A
   * rollback and the opening of a cursor bypass the queue, so a stand-in makes them wait. If the
   * transaction fails to begin, the stand-in fails all calls with that error.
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
    return this.#pendingCount === 0;
  }

  /** Whether others wait for its locks. */
  get isAwaited(): boolean {
    return this.#inner.isAwaited;
  }

  execute<R extends DataRequest>(
    request: R,
    given: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { type } = request;
    const { afterWrites } = given;
    const context = {
      ...given,
      transaction: this.id,
      hold: holdNothing,
      callerGone: undefined, // see `abandon`, which lets a commit finish
      afterWrites: undefined,
      isAtCommit: afterWrites !== undefined && type !== "commit",
    };
    if (REQUEST_FORMATS[type].answer.type === "batches") {
      return this.#openCursor(request, context) as AnswerTo<R>;
    }
    if (afterWrites !== undefined) {
      if (type === "commit") this.#isCommitRequested = true;
      return this.#enqueue(() => this.#executeAfter(afterWrites, request, context));
    }
    const isGetOrPut = type === "get" || type === "put";
    if (isGetOrPut && this.#pendingCount === 0) return this.#executeAtOnce(request, context);
    if (type !== "commit" && type !== "prepare") {
      return this.#enqueue(() => this.#inner.execute(request, context));
    }
    this.#isCommitRequested = true;
    return this.#enqueue(() => this.#end(request, context));
  }

  /**
   * Makes the next call wait for the rate limits. `waitForRate` is called once all earlier calls
   * have ended. If it rejects, the transaction is rolled back, and all further calls fail with
   * that error, because the transaction must not continue without the refused call.
   */
  pace(waitForRate: () => Promise<void> | undefined): void {
    const stop = (error: unknown): Promise<unknown> => {
      if (!isKvsError(error)) throw error;
      if (this.isOpen) this.#endedBy = error;
      this.#markEnded();
      return this.#rollBack().catch(() => undefined); // before a commit that is queued
    };
    const wait = (): Promise<unknown> | undefined =>
      this.isOpen ? waitForRate()?.catch(stop) : undefined;
    const isFirst = this.#pendingCount === 0;
    const waiting = isFirst ? wait() : undefined;
    if (!isFirst || waiting !== undefined) void this.#enqueue(isFirst ? () => waiting : wait);
  }

  /**
   * Rolls back at once, which fails the queued calls. A requested commit or prepare goes first.
   *
   * @param confirmsReads See `CallerContext.confirmsReads`. It is ignored after such a request,
   *   because a retryable error would deny that the commit may have taken effect.
   */
  rollback(confirmsReads = false): Promise<unknown> {
    if (this.#isCommitRequested) return this.#enqueue(() => this.#rollBack());
    this.#markEnded();
    return this.#rollBack(confirmsReads);
  }

  /** Rolls back on the server's initiative. Waiting calls fail with `reason`. */
  abort(reason: KvsError): Promise<unknown> {
    this.#endedBy = reason;
    return this.rollback();
  }

  /** Rolls back because the client is gone, unless a commit or prepare is already running. */
  abandon(): Promise<unknown> {
    return this.#rollBack();
  }

  async #rollBack(confirmsReads = false): Promise<void> {
    await this.#inner.execute({ type: "rollback" }, { confirmsReads });
  }

  /**
   * Implements `CallerContext.afterWrites`. It counts successes and not failures, because a write
   * may be refused before it reaches its transaction, or never be sent.
   */
  async #executeAfter<R extends DataRequest>(
    count: number,
    request: R,
    context: RequestContext,
  ): Promise<AnswerTo<R>> {
    if (count !== this.#writtenCount) {
      this.#markEnded();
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
      this.#markEnded();
    }
  }

  /** Needs an empty queue. The result is synchronous unless the call waits for a page or a lock. */
  #executeAtOnce<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const found = this.#inner.execute(request, context);
    return found instanceof Promise ? this.#enqueue(() => found) : found;
  }

  #openCursor(request: DataRequest, context: RequestContext): Batches<unknown> {
    const batches = new OpenBatches(this.#inner.execute(request, context) as Batches<unknown>);
    (this.#cursors ??= new Set()).add(batches);
    return {
      next: (itemsMax, bytesMax) =>
        this.#enqueue(() =>
          batches.next(itemsMax, bytesMax).finally(() => this.#requireNotEnded()),
        ),
      close: () => {
        this.#cursors?.delete(batches);
        return batches.close();
      },
    };
  }

  /** A closed cursor reports its end, so the client would mistake a partial result for the whole. */
  #requireNotEnded(): void {
    if (!this.#hasEnded) return;
    const message = `transaction ${this.id} has ended; start a new transaction`;
    throw new KvsError("TXN_ENDED", message, {
      outcome: "none",
      details: { transaction: this.id },
    });
  }

  #markEnded(): void {
    this.#hasEnded = true;
    if (this.#cursors === undefined) return;
    for (const cursor of this.#cursors) cursor.close().catch(() => undefined); // a running step reports its own failure
    this.#cursors = undefined;
  }

  #enqueue<T>(call: () => T | Promise<T>): Promise<T> {
    const isFirst = this.#pendingCount === 0; // it runs at once, so locks keep the arrival order
    this.#pendingCount++;
    const result = isFirst ? this.#perform(call) : this.#tail.then(() => this.#perform(call));
    const end = (): void => void this.#pendingCount--;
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

/** A transaction's `hold`. Its queue keeps the order, so the connection need not wait. */
function holdNothing(): () => void {
  return () => undefined;
}
