import type { CancelSignal, KvsError } from "@kvs/env";
import type { Principal } from "../base/principal.ts";
import type { PlanDescription } from "../data/explanation.ts";
import type { RetryableWrite } from "../data/numbered-write.ts";
import type { ShareOwned } from "../data/transaction-options.ts";

/**
 * What a server, its gateways and its guards add to the context of a request: the caller's
 * identity, limits, signals and observers. No member can be sent over the wire, so a remote caller
 * cannot set one, and a remote executor ignores all of them.
 */
export interface RequestScope {
  /** The caller, as its login has identified it. Absent for embedded calls. */
  readonly principal?: Principal | undefined;
  /** Exempts a request from its transaction's claims, because the caller's roles allow it. */
  readonly skipsRules?: boolean | undefined;
  /** The id of the transaction in which the server executes the request. */
  readonly transaction?: string | undefined;
  /** A watch hides the commits up to this version from its pipeline, except a database's drop. */
  readonly afterVersion?: number | undefined;
  /** Throws if the caller may not read at this version. It gets `at` after a date was converted. */
  readonly admitMoment?: ((version: number) => void) | undefined;
  /** Whether a collection that the request creates gets insertion order. Gateways set it. */
  readonly insertionOrder?: boolean | undefined;
  /**
   * A gateway's counterpart of `CallerContext.write`, for a `modify` outside a transaction or a
   * `commit`. With it, a database also accepts `commit`. The result is the version of that
   * transaction, or 0 if the transaction was not committed and now never will be.
   */
  readonly retryable?: RetryableWrite | undefined;
  /** The version at which a retried write took effect. The write only returns its first result. */
  readonly executedAt?: number | undefined;
  /** The id of the tenant that pays for the result, if the store keeps it for a retry. */
  readonly answerOwner?: string | undefined;

  /** The timeout, by `Clock.monotonicMs`. A write that has proposed nothing stops then. */
  readonly deadlineMs?: number | undefined;
  /** The memory limit of one query. Beyond it, a sort spills to a file, and other work fails. */
  readonly memoryBytes?: number | undefined;
  /** The memory that the query shares with its caller's other queries. */
  readonly memoryQuota?: MemoryQuota | undefined;
  /** Checked between the commits of a write in parts, or of an index build. */
  readonly storageQuota?: StorageQuota | undefined;
  /** The most that a write with `claims` may store outside a transaction. */
  readonly writeBytesMax?: number | undefined;
  /** Charges the commit of a write or a transaction with `claims` to its caller. */
  readonly chargeCommit?: CommitCharge | undefined;
  /** The time limit of one run of a live query, which applies even if no poll waits for the run. */
  readonly liveRunMsMax?: number | undefined;
  /** Makes the request's scan wait while its owner runs many other scans. */
  readonly scans?: ScanAdmission | undefined;
  /**
   * Fires when the request is killed. Unlike `signal`, it also ends a write that is not proposed
   * yet, and drops an index whose build is awaited. The request fails with the signal's reason: a
   * `KvsError` with the outcome `none` that is not retryable.
   */
  readonly kill?: CancelSignal | undefined;
  /**
   * Fires when the caller's connection closes. The server then kills a write that its deadline could
   * stop, with the signal's reason, whose outcome is `none`. Unlike `kill`, it spares a catalog change,
   * and a write that has begun to commit in parts. Many requests may share the signal.
   */
  readonly callerGone?: CancelSignal | undefined;

  /** Takes the results of a `find` before they are copied. Other requests ignore it. */
  readonly results?: ResultSink | undefined;
  /** Observes the row that a request about one key or one document finds. */
  readonly witness?: RowWitness | undefined;
  /**
   * Called by a change of an account, a role, a tenant, a schema or rules, while no other change can
   * intervene. It gets the stored definition as reads describe it, or `undefined` if there is none,
   * and throws to refuse the change.
   */
  readonly checkDefinition?: ((stored: unknown) => void) | undefined;
  /** Observes the queries that the request runs, for a profiler. */
  readonly queries?: QueryObserver | undefined;
  /**
   * Called with the version of each commit that a write of documents, collections or indexes makes
   * outside a transaction. That includes a commit by an earlier attempt of a `retryable` write.
   */
  readonly onCommit?: ((version: number) => void) | undefined;
  /** Called before each commit of a write in parts, so that no deadline stops it half way. */
  readonly onPart?: (() => void) | undefined;
  /** Called when a read resumes after waiting for the cluster, to restore the turn's owner. */
  readonly onResume?: (() => void) | undefined;
  /**
   * Called by a write that takes several turns to begin. The caller's later requests wait until the
   * returned function is called. Further calls of that function do nothing.
   */
  readonly hold?: (() => () => void) | undefined;
}

/**
 * Calls `commit`, which writes so many bytes, once the caller's write budget allows it.
 *
 * @throws {KvsError} `QUOTA_EXCEEDED`, or the reason of the request's `kill`, without calling `commit`.
 */
type CommitCharge = <T>(bytes: number, commit: () => Promise<T>) => Promise<T>;

/**
 * Encodes results straight into a gateway's response. It is called only during a step of the
 * cursor. The documents that it takes come before the `items` of that step, and count towards the
 * step's limits. If the step fails, they must not be sent.
 */
export interface ResultSink {
  /**
   * Appends the document in [from, to), which may lie in the page cache. Returns false to decline,
   * and the document then comes as an item.
   *
   * @param id As `FoundDocument.id`.
   */
  take(bytes: Uint8Array, from: number, to: number, id: string | undefined): boolean;
}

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
export type MemoryLimits = Pick<RequestScope, "memoryBytes" | "memoryQuota">;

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
