import { type Clock, type KvsError, type Timer, isKvsError } from "@kvs/env";
import {
  type AnswerTo,
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  PassedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type TransactionExecutor,
} from "@kvs/protocol/internal";

interface SharedExecutorDependencies {
  /** The database in the engine, once this process is the owner. */
  readonly local: () => DatabaseExecutor | undefined;
  /** Absent if it was the owner from the start. */
  readonly remote: DatabaseExecutor | undefined;
  /** Why no more calls are answered. */
  readonly end: () => KvsError | undefined;
  readonly calls: OwnCalls;
}

/**
 * Passes a process's requests to the owner of the folder: to its own engine if it is the owner, and else to its client.
 * After a takeover, writes stay with the client until no earlier one is left there, which keeps them in order.
 */
export class SharedExecutor implements DatabaseExecutor {
  readonly #deps: SharedExecutorDependencies;
  #local: DatabaseExecutor | undefined;
  #remoteWrites = 0;

  constructor(deps: SharedExecutorDependencies) {
    this.#deps = deps;
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const local = this.#findLocal();
    const { isWrite } = REQUEST_FORMATS[request.type].kind;
    if (local !== undefined && (this.#remoteWrites === 0 || !isWrite))
      return this.#executeHere(local, request, context) as AnswerTo<R>;
    const answer = this.#deps.remote!.execute(request, context);
    if (!isWrite) return answer;
    this.#remoteWrites++;
    return Promise.resolve(answer).finally(() => this.#remoteWrites--);
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    const local = this.#findLocal();
    if (local === undefined) return this.#deps.remote!.begin(options);
    const transaction = await this.#hold(local.begin(options));
    const execute = (request: DataRequest, context: RequestContext): unknown =>
      this.#executeHere(transaction, request, context);
    return new PassedTransaction(transaction, execute as Executor["execute"]);
  }

  #findLocal(): DatabaseExecutor | undefined {
    const end = this.#deps.end();
    if (end !== undefined) throw end;
    return (this.#local ??= this.#deps.local());
  }

  #executeHere(target: Executor, request: DataRequest, context: RequestContext): unknown {
    const answer: unknown = target.execute(request, context);
    if (REQUEST_FORMATS[request.type].answer.type !== "batches")
      return answer instanceof Promise ? this.#hold(answer) : answer;
    const batches = new OpenBatches(answer as Batches<unknown>);
    return {
      next: (itemsMax, bytesMax) => this.#hold(batches.next(itemsMax, bytesMax)),
      close: () => batches.close(),
    } satisfies Batches<unknown>;
  }

  #hold<T>(answer: Promise<T>): Promise<T> {
    return this.#deps.calls.hold(answer, this.#explain);
  }

  /** A feed would take `TXN_CLOSED` for its proper end, although the store was closed because it had failed. */
  readonly #explain = (error: unknown): unknown =>
    isKvsError(error, "TXN_CLOSED") ? (this.#deps.end() ?? error) : error;
}

/** Keeps the process alive while its program waits for something. */
export class OwnCalls {
  readonly #clock: Clock;
  #count = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param explain Replaces the error. */
  hold<T>(work: Promise<T>, explain?: (error: unknown) => unknown): Promise<T> {
    if (this.#count++ === 0) (this.#timer ??= this.#schedule()).keepProcess?.(true);
    return work.then(this.#release, (error: unknown) => {
      throw this.#release(explain?.(error) ?? error);
    });
  }

  /** Drops the timer, unless work is under way. */
  close(): void {
    if (this.#count > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #release = <T>(result: T): T => {
    if (--this.#count === 0) this.#timer?.keepProcess?.(false);
    return result;
  };

  /** One timer serves all calls: a new one for each would cost more than a write in memory. */
  #schedule(): Timer {
    return this.#clock.schedule(2 ** 31 - 1, () => {
      this.#timer = this.#count > 0 ? this.#schedule() : undefined;
    });
  }
}
