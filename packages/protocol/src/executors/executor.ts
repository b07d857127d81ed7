import type { CancelSignal, Span } from "@kvs/env";
import type { NumberedWrite } from "../data/numbered-write.ts";
import type { ReadOptions } from "../data/read-options.ts";
import type {
  AnswerTo,
  Answers,
  DataRequest,
  RequestOf,
  RequestType,
} from "../requests/requests.ts";
import type { BeginOptions } from "../data/transaction-options.ts";
import type { Claims } from "../data/document-rules.ts";
import type { RequestScope } from "./request-scope.ts";

/** A method for each of some requests, by its type. */
export type RequestMethods<T extends RequestType> = {
  readonly [Type in T]: (
    request: RequestOf<Type>,
    context: RequestContext,
  ) => Answers[Type] | Promise<Answers[Type]>;
};

/**
 * The context of a request: what its caller asks for, and the scope that the server adds. Both are
 * members of one flat object, so that a request needs no second allocation.
 */
export interface RequestContext extends CallerContext, RequestScope {}

/**
 * What a caller asks for, apart from the request itself. An absent member imposes no requirement.
 * The client and the public API name only this half of the context, which tidy checks.
 */
export interface CallerContext {
  /**
   * The request obeys the document rules for these claims. An executor that cannot ensure that must
   * refuse the request. Claims only restrict: a caller that sends its own needs ordinary rights. For
   * a caller that has only `ruled` access, the server adds the claims of its login.
   */
  readonly claims?: Claims | undefined;
  /**
   * A write outside a transaction takes effect only while this holder has the lease of this name in
   * the same database. Otherwise it fails with `LEASE_LOST`.
   */
  readonly lease?: { readonly name: string; readonly holder: string } | undefined;
  /**
   * Orders the writes and the commit of a transaction that `takesAtCommit`. The request is executed
   * only if exactly this many writes with `afterWrites` have succeeded in the transaction.
   * Otherwise the transaction is rolled back.
   */
  readonly afterWrites?: number | undefined;
  /**
   * Marks a write of `atCommit`, whose result nobody sees. It may read commits that are not durable
   * yet, but fails only once they are. On the wire, `afterWrites` implies this.
   */
  readonly isAtCommit?: boolean | undefined;
  /**
   * Makes a rollback wait until all that its transaction has read is durable, and fail if that is
   * lost or unknown. The transaction ends either way. See `BeginOptions.followsCommits`.
   */
  readonly confirmsReads?: boolean | undefined;
  /** How fresh the data of a read must be. */
  readonly consistency?: ReadConsistency | undefined;
  /**
   * A read sees the commits up to this version, and no others. With `DATE_TICK` it names a date. An
   * executor that cannot read at a past version must refuse the request.
   */
  readonly at?: number | undefined;
  /** The session and sequence number of a write, so that it is executed once if it is retried. */
  readonly write?: NumberedWrite | undefined;
  /** Cancels a read whose result is no longer awaited. */
  readonly signal?: CancelSignal | undefined;
  /**
   * Fires when the caller shuts down, and can do without the result. The client then lets the
   * request time out early, so that an unreachable server does not delay `close`.
   */
  readonly shutdown?: CancelSignal | undefined;
  /** The trace context that a remote caller has sent, in the form that `Tracer.sample` takes. */
  readonly traceparent?: string | undefined;
  /** The span of the request in this process. Absent unless the request is sampled. */
  readonly span?: Span | undefined;
  /**
   * Whether the caller decodes the results. If so, the executor passes on the documents that it has
   * already decoded.
   */
  readonly decodes?: boolean;
}

/** The context of a request that needs nothing special. */
export const PLAIN: CallerContext = {};

export interface ReadConsistency extends ReadOptions {
  /** The data are not older than this version. */
  readonly minVersion?: number;
}

/**
 * Executes requests.
 *
 * 1. A write is durable once its promise fulfils. Every failure is a `KvsError` with an accurate outcome, or a bug.
 * 2. Writes of one key take effect in call order. Only an embedded database orders other writes too.
 *    The READMEs of `@kvs/client` and `@kvs/query` have the exact guarantees.
 * 3. The bytes of a synchronous answer are views, valid until the executor is used again. The caller owns the bytes of
 *    an asynchronous answer.
 */
export interface Executor {
  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>>;
}

/** Copies the bytes of a synchronous answer, so that a promise can pass it on. */
export function ownedAnswer(request: DataRequest, answer: unknown): unknown {
  if (request.type !== "get" || answer === undefined || answer instanceof Promise) return answer;
  const entry = answer as NonNullable<AnswerTo<RequestOf<"get">>>;
  return { ...entry, value: entry.value.slice() };
}

/** A database that answers requests. */
export interface DatabaseExecutor extends Executor {
  /** @throws {KvsError} as `Database.begin`. */
  begin(options: BeginOptions): Promise<TransactionExecutor>;
}

/** Answers requests within a transaction, and about it. */
export interface TransactionExecutor extends Executor {
  readonly id: string;
  /** Whether it was neither committed nor rolled back, by its caller or for a reason of its own. */
  readonly isOpen: boolean;
  /** Whether others wait for its locks. */
  readonly isAwaited: boolean;
  /** Whether it obeys `CallerContext.afterWrites`. Default: false. */
  readonly takesAtCommit?: boolean;
  /** Whether its connection has so many unanswered writes with `afterWrites` that further ones go singly. Default: false. */
  readonly isCongested?: boolean;
  /** Whether its begin is unanswered, so that a commit may have to wait before it is sent. Default: false. */
  readonly isBeginning?: boolean;
}

/** A long answer, read in batches from one snapshot. */
export interface Batches<T> {
  /**
   * The next items: at most `itemsMax`, maybe none yet, and none after the one whose bytes reach `bytesMax`. Not called again before
   * the promise settled, nor after `isEnd` or an error.
   */
  next(itemsMax: number, bytesMax: number): Promise<Batch<T>>;
  /**
   * Releases its resources, and settles within a turn or two. May be called at any time, even during a step, and more
   * than once.
   */
  close(): Promise<void>;
  /**
   * Has a server begin the next step while the caller works on this one; resolves once it is asked. For a caller that
   * will read to the end.
   */
  readAhead?(itemsMax: number): Promise<void> | undefined;
  /** Whether the request may be restarted if its node goes away. Default: false. */
  readonly isRepeatable?: boolean;
}

export interface Batch<T> {
  readonly items: readonly T[];
  /** Whether there are no more. */
  readonly isEnd: boolean;
  /** Bytes of stored documents that a query in this process holds until the next step, whatever it gives of them. */
  readonly heldBytes?: number;
  /** A client sets it. Once it has fired, the items belong to an earlier user and must not be shown. */
  readonly loginEnd?: CancelSignal | undefined;
}

/** Wraps a promise of batches, so that callers can use them before it resolves. */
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
      () => undefined, // `next` reports the failure
    );
  }

  get isRepeatable(): boolean {
    return this.#batches?.isRepeatable === true;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<T>> {
    const batches = this.#batches ?? (await this.#opening!);
    return batches.next(itemsMax, bytesMax);
  }

  readAhead(itemsMax: number): Promise<void> | undefined {
    return this.#batches?.readAhead?.(itemsMax);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#batches?.close();
  }
}
