import type { CancelSignal, Connection } from "@kvs/env";
import type { NumberedWrite } from "./numbered-write.ts";
import type { ReadOptions } from "./read-options.ts";
import type { AnswerTo, Answers, DataRequest, RequestOf, RequestType } from "./requests.ts";
import type { TransactionOptions } from "./transaction.ts";

/** A method for each of some requests, by its type. */
export type RequestMethods<T extends RequestType> = {
  readonly [Type in T]: (
    request: RequestOf<Type>,
    context: RequestContext,
  ) => Answers[Type] | Promise<Answers[Type]>;
};

/** How a request is made. What is absent is not asked for. */
export interface RequestContext {
  /** Who asks. Absent for calls of the process that has the data. */
  readonly principal?: Principal | undefined;
  /** When the caller stops waiting for the answer, by `Clock.monotonicMs`. */
  readonly deadlineMs?: number | undefined;
  /** The id of the transaction that a server executes the request in. */
  readonly transaction?: string | undefined;
  /** How new the data have to be that it reads. */
  readonly consistency?: ReadConsistency | undefined;
  /** The number of a write that may be asked for again: it is executed once. */
  readonly write?: NumberedWrite | undefined;
  /** Ends a read for whose answer nobody waits any more. */
  readonly signal?: CancelSignal | undefined;
  /** Whether the caller decodes the documents that are found: what was decoded on the way is passed on then. */
  readonly decodes?: boolean;
  /**
   * Called by a write that takes several turns to begin. Nothing that the caller asks for later begins until the
   * function that this returns was called; calls after the first one do nothing.
   */
  readonly hold?: (() => () => void) | undefined;
}

/** The context of a request that needs nothing special. */
export const PLAIN: RequestContext = {};

/** Who is at the other end of a connection. Clients do not log in, so all that is known is which connection it is. */
export interface Principal {
  readonly type: "anonymous";
  /** The connection as the server's log names it. */
  readonly connection: Connection["id"];
}

export interface ReadConsistency extends ReadOptions {
  /** The data are not older than this version. */
  readonly minVersion?: number;
}

/**
 * Whatever answers requests.
 *
 * 1. A write is durable once its promise fulfils. What rejects, or is thrown, is a `KvsError` whose outcome is true,
 *    or a bug.
 * 2. A write started earlier in the same turn, or in an earlier one, takes effect before a later one.
 * 3. The bytes of an answer that is there at once are views, valid until the executor is used again; those of a
 *    promised one are the caller's.
 */
export interface Executor {
  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>>;
}

/** A database that answers requests. */
export interface DatabaseExecutor extends Executor {
  /** @throws {KvsError} as `Database.begin`. */
  begin(options: TransactionOptions): Promise<TransactionExecutor>;
}

/** Answers requests within a transaction, and about it. */
export interface TransactionExecutor extends Executor {
  readonly id: string;
  /** Whether it was neither committed nor rolled back, by its caller or for a reason of its own. */
  readonly isOpen: boolean;
  /** Whether others wait for its locks. */
  readonly isAwaited: boolean;
}

/** A long answer, some at a time, as of one moment. */
export interface Batches<T> {
  /**
   * The next items: at most `itemsMax`, maybe none yet, and none after the one whose bytes reach `bytesMax`. Not called again before
   * the promise settled, nor after `isEnd` or an error.
   */
  next(itemsMax: number, bytesMax: number): Promise<Batch<T>>;
  /**
   * Gives up what it holds, within a turn or two: then the promise settles. At any moment, also while a step is under
   * way, and more than once.
   */
  close(): Promise<void>;
  /** Whether the same may be asked for again if the node that answers goes away. Default: false. */
  readonly isRepeatable?: boolean;
}

export interface Batch<T> {
  readonly items: readonly T[];
  /** Whether there are no more. */
  readonly isEnd: boolean;
}

/** A long answer that may still be on its way, used as if it were there. */
export class OpenBatches<T> implements Batches<T> {
  #batches: Batches<T> | undefined;
  readonly #opening: Promise<Batches<T>> | undefined;
  #isClosed = false;

  constructor(batches: Batches<T> | Promise<Batches<T>>) {
    if (!(batches instanceof Promise)) {
      this.#batches = batches;
      return;
    }
    this.#opening = batches;
    batches.then(
      (opened) => {
        this.#batches = opened;
        if (this.#isClosed) void opened.close();
      },
      () => undefined, // whoever asks for a step is told
    );
  }

  get isRepeatable(): boolean {
    return this.#batches?.isRepeatable === true;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<T>> {
    const batches = this.#batches ?? (await this.#opening!);
    return batches.next(itemsMax, bytesMax);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#batches?.close();
  }
}
