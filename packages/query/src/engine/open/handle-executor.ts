import { CancelSource, type KvsError } from "@kvs/env";
import {
  type AnswerTo,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  PassedTransaction,
  type RequestContext,
  type TransactionExecutor,
  handleClosed,
  isLive,
  isWatch,
} from "@kvs/protocol/internal";

/** Transactions that have ended are forgotten once the list has this many, or twice as many as were open the last time. */
const TRANSACTIONS_MIN = 16;

/**
 * The requests of one `open` of a store that others may have open too. It can be closed while the store goes on:
 *
 * 1. After `refuse`, requests fail with its reason or `TXN_CLOSED`, and feeds end.
 * 2. `drain` rolls back its transactions, and waits for its requests. Those of other handles are left alone.
 */
export class HandleExecutor implements DatabaseExecutor {
  readonly #inner: DatabaseExecutor;
  readonly #closing = new CancelSource();
  #isClosed = false;
  #reason: KvsError | undefined;
  #transactions: TransactionExecutor[] = [];
  #transactionsMax = TRANSACTIONS_MIN;
  #underWay = 0;
  #onIdle: (() => void) | undefined;

  constructor(inner: DatabaseExecutor) {
    this.#inner = inner;
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (this.#isClosed) throw this.#reason ?? handleClosed();
    if (isWatch(request) || isLive(request) || request.type === "verify")
      return this.#watch(request, context);
    return this.#counted(this.#inner.execute(request, context));
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    if (this.#isClosed) throw this.#reason ?? handleClosed();
    const transaction = await this.#inner.begin(options);
    if (this.#isClosed) {
      await transaction.execute({ type: "rollback" }, {});
      throw this.#reason ?? handleClosed();
    }
    if (this.#transactions.length >= this.#transactionsMax) {
      this.#transactions = this.#transactions.filter(({ isOpen }) => isOpen);
      this.#transactionsMax = Math.max(TRANSACTIONS_MIN, 2 * this.#transactions.length);
    }
    this.#transactions.push(transaction);
    return new PassedTransaction(transaction, (request, context) => {
      const answer = transaction.execute(request, context);
      // A rollback ends all other calls.
      return request.type === "commit" || request.type === "prepare"
        ? this.#counted(answer)
        : answer;
    });
  }

  refuse(reason?: KvsError): void {
    this.#reason ??= reason;
    this.#isClosed = true;
    this.#closing.cancel();
  }

  /** Call it after `refuse`. A commit that was asked for goes on. */
  async drain(): Promise<void> {
    const open = this.#transactions.splice(0).filter(({ isOpen }) => isOpen);
    await Promise.allSettled(open.map(async (each) => each.execute({ type: "rollback" }, {})));
    if (this.#underWay > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  /** The caller gets the derived promise: V8 finds the awaiting functions only along promises that have one reaction. */
  #counted<A>(answer: A | Promise<A>): A | Promise<A> {
    if (!(answer instanceof Promise)) return answer;
    this.#underWay++;
    return answer.then(this.#fulfilled, this.#rejected);
  }

  readonly #fulfilled = <A>(answer: A): A => {
    if (--this.#underWay === 0) this.#onIdle?.();
    return answer;
  };

  readonly #rejected = (error: unknown): never => {
    throw this.#fulfilled(error);
  };

  /** A feed's request waits for the next commit, which the closed handle must not deliver. A poll of `verify` waits, too. */
  async #watch<R extends DataRequest>(request: R, context: RequestContext): Promise<AnswerTo<R>> {
    const asking = new CancelSource();
    const cancel = (): void => asking.cancel();
    const signals = [this.#closing.signal, context.signal];
    for (const signal of signals) signal?.addEventListener("abort", cancel);
    try {
      const answer = await this.#inner.execute(request, { ...context, signal: asking.signal });
      if (!this.#isClosed) return answer;
    } catch (error) {
      if (!this.#isClosed) throw error;
    } finally {
      for (const signal of signals) signal?.removeEventListener("abort", cancel);
    }
    throw this.#reason ?? handleClosed();
  }
}
