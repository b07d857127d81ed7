import type { PlanDescription } from "../data/explanation.ts";
import type { CancelSignal, KvsError, Span } from "@kvs/env";
import type { NumberedWrite, RetryableWrite } from "../data/numbered-write.ts";
import type { Principal } from "../base/principal.ts";
import type { ReadOptions } from "../data/read-options.ts";
import type {
  AnswerTo,
  Answers,
  DataRequest,
  RequestOf,
  RequestType,
} from "../requests/requests.ts";
import type { BeginOptions, ShareOwned } from "../data/transaction-options.ts";
import type { Claims } from "../data/document-rules.ts";

/** A method for each of some requests, by its type. */
export type RequestMethods<T extends RequestType> = {
  readonly [Type in T]: (
    request: RequestOf<Type>,
    context: RequestContext,
  ) => Answers[Type] | Promise<Answers[Type]>;
};

/** The context of a request. An absent member imposes no requirement. */
export interface RequestContext {
  /** The caller. Absent for embedded calls. */
  readonly principal?: Principal | undefined;
  /** The request obeys the rules of documents for these claims. An executor that cannot ensure that must refuse it. */
  readonly claims?: Claims | undefined;
  /** Exempts a request from the claims of its transaction, because its caller's ordinary rights allow it. It has no form on the wire. */
  readonly skipsRules?: boolean | undefined;
  /**
   * A write outside a transaction takes effect only while this holder has the lease of this name in
   * the same database. Otherwise it fails with `LEASE_LOST`.
   */
  readonly lease?: { readonly name: string; readonly holder: string } | undefined;
  /** When the request times out, by `Clock.monotonicMs`. A server then stops a write that has proposed nothing. */
  readonly deadlineMs?: number | undefined;
  /** The id of the transaction that a server executes the request in. */
  readonly transaction?: string | undefined;
  /**
   * Of a write or a commit in a transaction that `takesAtCommit`. It is executed only if exactly so many writes with this
   * member have succeeded. Otherwise the transaction is rolled back.
   */
  readonly afterWrites?: number | undefined;
  /** How fresh the data of a read must be. */
  readonly consistency?: ReadConsistency | undefined;
  /** A read sees the commits up to this version, and no others. An executor that cannot do that must refuse the request. */
  readonly at?: number | undefined;
  /** A watch skips the commits up to this version before its pipeline sees them, but for a drop of its database. It has no form on the wire. */
  readonly afterVersion?: number | undefined;
  /** The number of a write that may be retried, so that it is executed once. */
  readonly write?: NumberedWrite | undefined;
  /**
   * The same for a `modify` outside a transaction, or a `commit`, that a gateway asks for. With it a database, too,
   * answers `commit`: with the version of that transaction, or with 0 if it was not committed and now never will be.
   */
  readonly retryable?: RetryableWrite | undefined;
  /** Of a repeated write that took effect under this version: it is answered as it was then, and not executed. */
  readonly executedAt?: number | undefined;
  /** The most memory that a query may take. A sort goes on in a file; what cannot is refused. */
  readonly memoryBytes?: number | undefined;
  /** The most that a write with `claims` may store outside a transaction. It has no form on the wire. */
  readonly writeBytesMax?: number | undefined;
  /** Charges the commit of a write or a transaction with `claims` to its caller. It has no form on the wire. */
  readonly chargeCommit?: CommitCharge | undefined;
  /** The longest time that one run of a live query may take, even if no poll waits for it. It has no form on the wire. */
  readonly liveRunMsMax?: number | undefined;
  /** The memory that the query shares with others of its caller. It has no form on the wire. */
  readonly memoryQuota?: MemoryQuota | undefined;
  /** What a write in parts or the build of an index asks between its commits. It has no form on the wire. */
  readonly storageQuota?: StorageQuota | undefined;
  /** The id of the tenant that pays for the answer, if the store keeps it for a repetition. It has no form on the wire. */
  readonly answerOwner?: string | undefined;
  /** Cancels a read whose answer is no longer awaited. */
  readonly signal?: CancelSignal | undefined;
  /**
   * Fires when the caller shuts down, and can do without the answer. A client then lets the request
   * time out early, so that an unreachable server does not delay `close`. It has no form on the wire.
   */
  readonly shutdown?: CancelSignal | undefined;
  /**
   * Set when somebody stops the request. Unlike `signal`, it also ends a write that is not proposed yet, and drops an index
   * whose build is awaited. The request fails with its reason: a `KvsError` with the outcome `none` that is not retryable.
   */
  readonly kill?: CancelSignal | undefined;
  /** Whether a collection that the request creates gets insertion order. Gateways set it; it has no form on the wire. */
  readonly insertionOrder?: boolean | undefined;
  /** Sees the row of a request about one key or one document. It has no form on the wire, so a remote executor never calls it. */
  readonly witness?: RowWitness | undefined;
  /**
   * Is told the version of each commit that a write of documents, collections or indexes makes outside a transaction, also of a
   * commit that an earlier copy of a `retryable` write has made. It has no form on the wire.
   */
  readonly onCommit?: ((version: number) => void) | undefined;
  /** Is told of the queries that the request runs, for a profiler. It has no form on the wire. */
  readonly queries?: QueryObserver | undefined;
  /** Makes the request's scan wait while its owner runs many others. It has no form on the wire. */
  readonly scans?: ScanAdmission | undefined;
  /** Called before a write of several commits begins one, so that its deadline does not stop it half way. */
  readonly onPart?: (() => void) | undefined;
  /** Called when a read begins that has waited for the cluster, so that its caller can name the owner of the turn again. */
  readonly onResume?: (() => void) | undefined;
  /** What a remote caller says about its trace, as `Tracer.sample` takes it. */
  readonly traceparent?: string | undefined;
  /** The span of the request. Absent unless the request is sampled. */
  readonly span?: Span | undefined;
  /** Whether the caller decodes the results. If so, the executor passes on documents that it has already decoded. */
  readonly decodes?: boolean;
  /**
   * Called by a write that takes several turns to begin. The caller's later requests wait until the returned function
   * is called; further calls of it do nothing.
   */
  readonly hold?: (() => () => void) | undefined;
}

/**
 * Calls `commit`, which writes so many bytes, once the caller's write budget allows it.
 *
 * @throws {KvsError} `QUOTA_EXCEEDED`, or the reason of the request's `kill`, without calling `commit`.
 */
type CommitCharge = <T>(bytes: number, commit: () => Promise<T>) => Promise<T>;

/** Lets a gateway make entity tags, and check a condition atomically with its write. */
export interface RowWitness {
  /**
   * Called with what a request finds. A write holds the lock of the row then, and calls it again if it is evaluated again.
   *
   * @param key Differs for each key and document of a store.
   * @returns What a write demands in place of the `ifVersion` of its request.
   * @throws {KvsError} to refuse the write.
   */
  found(key: Uint8Array, row: WitnessedRow | undefined): number | undefined;
  /** Called with the `_version` that a new document gets, each time that its write is evaluated. */
  inserted?(version: number): void;
  /** Called when the write of a document is committed, unless it is a part of the caller's transaction. */
  committed(version: number): void;
}

export interface WitnessedRow {
  /** As `ifVersion` names it. */
  readonly version: number;
  /** The version of the commit that has written the row; 0 if the caller's transaction has. */
  readonly commit: number;
}

/** Bounds what some queries hold together. Nobody waits for room, since a query that asks holds some already. */
export interface MemoryQuota extends ShareOwned {
  /** Whether so many more bytes fit, with a part left over for the queries that cannot go on in a file. */
  hasSpare(bytes: number): boolean;
  /** @throws {KvsError} `MEMORY_LIMIT` unless so many more bytes fit. */
  require(bytes: number): void;
  /** Counts bytes whether they fit or not. A negative number gives them back. */
  add(bytes: number): void;
  /** Makes the quota's subject the `TurnBudget.owner` of the running work. Absent for other owners. */
  readonly takeTurn?: (() => void) | undefined;
}

export interface OwnedQuota extends MemoryQuota {
  /** Whether the bound is only the owner's share, and no quota that an administrator has set. */
  readonly isShareOnly?: boolean;
  /** The temporary files of the owner's sorts. */
  readonly files?: FileQuota;
}

interface FileQuota {
  /** Each sort adds what it writes, and subtracts that when it ends. */
  usedBytes: number;
  /** `Infinity` unless the owner has a quota of storage. */
  readonly limitBytes: number;
}

/** Counts what one cursor holds between its steps, in the memory of its server and in the share of its owner. */
export interface CursorCharge {
  /** The cursor holds so many bytes of documents from now on. They count whether they fit or not. */
  hold(documentBytes: number): void;
  /** `MEMORY_LIMIT` while the latest `hold` has its owner beyond the share. The caller then ends this cursor, or an older one. */
  refusal(): KvsError | undefined;
  /** Gives all back. Later calls of the charge have no effect. */
  release(): void;
}

/** Bounds what one request stores in several commits. */
export interface StorageQuota {
  /**
   * Call it before each commit, and while no lock is held: it may measure the caller's data.
   *
   * @throws {KvsError} `QUOTA_EXCEEDED`; `NOT_LEADER`.
   */
  requireRoom(): Promise<void>;
}

/** The members of a context that bound the memory of a query. */
export type MemoryLimits = Pick<RequestContext, "memoryBytes" | "memoryQuota">;

interface ScanAdmission {
  /** Called between the steps of a query. Returns a promise if the query must wait. */
  admit(query: AdmittedQuery): Promise<void> | undefined;
  /** Called when a query has finished reading. */
  release(query: AdmittedQuery): void;
}

interface AdmittedQuery extends Pick<ObservedQuery, "examined"> {
  /** Whether the query was canceled or has timed out, and will fail when it resumes. */
  isStopped(): boolean;
}

export interface QueryObserver {
  /** A query has chosen its plan. */
  begin(query: ObservedQuery): void;
  /** It is also called for a query that has failed before it had a plan. */
  end(query: ObservedQuery): void;
}

export interface ObservedQuery {
  /** Its figures so far. */
  readonly examined: { readonly keysExamined: number; readonly documentsExamined: number };
  describePlan(): PlanDescription;
}

/** The context of a request that needs nothing special. */
export const PLAIN: RequestContext = {};

export interface ReadConsistency extends ReadOptions {
  /** The data are not older than this version. */
  readonly minVersion?: number;
}

/**
 * Executes requests.
 *
 * 1. A write is durable once its promise fulfils. Every failure is a `KvsError` with an accurate outcome, or a bug.
 * 2. A write started earlier in the same turn, or in an earlier one, takes effect before a later one.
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
  /** Whether it obeys `RequestContext.afterWrites`. Default: false. */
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
