/** The interface between the [commit pipeline](../commit/commit-pipeline.ts) and a log. */
import { type CancelSignal, type Clock, type KvsError, type Span } from "@kvs/env";
import { type Timestamp, timestampToMs } from "../base/timestamp.ts";

/**
 * Makes batches durable, applies them to the store, and makes them visible to readers. It does not
 * deal with locks or conditions. The two variants differ in the order of these steps, and
 * `appliesBeforeSync` tells them apart.
 *
 * 1. Batches are applied atomically, in the order of the calls.
 * 2. Each commit's listener receives exactly one call of `onPublished` or `onFailed`, possibly
 *    before `append` returns.
 */
export type CommitLog = LocalCommitLog | ReplicatedCommitLog;

interface AnyCommitLog {
  append(commit: Commit): void;
  /**
   * Waits until every appended batch is durable. Call it when a reader may have seen a write whose
   * outcome is unknown.
   *
   * @returns `undefined` if this log never exposes a batch before it is durable.
   * @throws {KvsError} If it is unknown whether the batches will become durable.
   */
  sync(): Promise<void> | undefined;
  /**
   * Throws if this write is a duplicate, because a write with the same client-assigned sequence
   * number arrived earlier. `append` would reject the commit with the same error.
   */
  requireNew(number: WriteNumber): void;
  /**
   * Keeps a client's autocommit writes in the order of their sequence numbers. Call it once the
   * write holds its locks. It throws if the write would overtake an earlier write that was refused.
   */
  admit?(number: WriteNumber, lockKeys: readonly string[]): void;
  /**
   * Notifies the log that an autocommit write with a client-assigned sequence number is about to
   * release its locks without committing. Call it before the next write acquires them. An empty key
   * in `lockKeys` stands for all keys. The call is ignored if the write is already in the log.
   *
   * @param isRefused Whether the failure is temporary, so that the write will be retried.
   */
  passOver?(number: WriteNumber, lockKeys: readonly string[], isRefused: boolean): void;
  /** Returns the time that is used to expire values, in milliseconds since 1970. */
  nowMs(): number;
  /** Returns the time in the version that a commit would get now. Default: `nowMs`. */
  versionMs?(): number;
}

/**
 * The write-ahead log of an embedded store (`Store.commitLog`). It applies a batch, syncs it to
 * disk, and then makes it visible to readers.
 */
export interface LocalCommitLog extends AnyCommitLog {
  /**
   * Always true: this log applies a batch and calls `onApplied` before it syncs the batch. The next
   * write of the same keys can start at that point.
   */
  readonly appliesBeforeSync: true;
}

/**
 * The commit log on the leader of a cluster. It replicates a batch, applies it to the store, and
 * then makes it visible to readers.
 */
export interface ReplicatedCommitLog extends AnyCommitLog {
  readonly appliesBeforeSync: false;
  /**
   * Whether commits are waiting for free disk space. While this is true, a newly appended commit
   * may wait for a long time and then be rejected.
   */
  readonly waitsForSpace: boolean;
  /** Returns whether this batch may be appended now with `appendBlind`, without locking its key. */
  acceptsBlind(batch: Uint8Array, number?: WriteNumber): boolean;
  /**
   * Appends a commit like `append`, but for a blind write: a put that reads nothing and does not
   * lock its key. Earlier batches with that key may still be in flight.
   */
  appendBlind(commit: Commit): void;
}

/** A validated batch that is to be logged, applied to the store and made visible to readers. */
export interface Commit {
  /**
   * The batch, encoded by `encodeBatch`. It must stay unchanged until the commit has succeeded or
   * failed.
   */
  readonly batch: Uint8Array;
  /**
   * The keys that the writer has locked for this commit. Empty for a write that takes no locks,
   * such as one passed to `appendBlind`.
   */
  readonly keys: WrittenKeys;
  /**
   * The sequence number that the client assigned to this write, so that retries can be recognized.
   * A replicated log commits a write that has such a number at most once.
   */
  readonly number: WriteNumber | undefined;
  /**
   * Links this commit to the earlier commits whose writes it read while they were still in
   * progress. It takes effect only if they do.
   */
  readonly dependency: CommitDependency | undefined;
  /** Returns the individual writes that produced the batch, in order, for the change log. */
  readonly history: (() => Iterable<PastWrite>) | undefined;
  readonly listener: CommitListener;
  /** The request that commits. A log that delays the commit may fail it when the request ends. */
  readonly requester?: CommitRequester | undefined;
  /**
   * The parent of the tracing spans that the commit log creates. Absent unless the request is
   * traced.
   */
  readonly span?: Span;
}

/** The parts of a `Requester` that end its waits. Deadlines are times on the monotonic clock. */
export interface CommitRequester {
  /**
   * Cancels the request. Once it fires, waits fail with its reason, which is a `KvsError` whose
   * `outcome` is `"none"`. If its `deadlineMs` is set, the signal will fire at that time.
   */
  readonly kill?: (CancelSignal & { readonly deadlineMs?: number | undefined }) | undefined;
  /** When a request without `kill` times out. */
  readonly deadlineMs?: number | undefined;
}

/**
 * Internal to KVS.
 * Returns when a request will be stopped, or `Infinity` if it will not. A request that must not stop
 * half way, such as a write in parts, has a `kill` whose `deadlineMs` is `undefined`.
 */
export function deadlineOf(requester: CommitRequester | undefined): number {
  const kill = requester?.kill;
  return (kill !== undefined && "deadlineMs" in kill ? kill : requester)?.deadlineMs ?? Infinity;
}

/**
 * The rows that one batch writes, as lock keys. A lock key is a row's tree and key, encoded as a
 * string.
 */
export interface WrittenKeys {
  readonly lockKeys: readonly string[];
  /**
   * The same keys as `lockKeys`, as a set. Present only for a large batch, with more than
   * `SEPARATE_LOCKS_MAX` keys.
   */
  readonly lockKeySet: LockKeySet | undefined;
}

/** The lock keys of a large write, which are locked and released as a whole. */
export interface LockKeySet {
  readonly size: number;
  has(lockKey: string): boolean;
  keys(): Iterable<string>;
}

/**
 * Receives the progress and the outcome of a commit. `onApplied`, `onProposed` and `onCommitted`
 * are early notifications, which a log may skip.
 */
export interface CommitListener {
  /**
   * Called when a local log has applied the batch. All later batches are ordered after it, on disk
   * too, and reads with the option `isNewest` see its writes. Only a failure that stops all writes
   * can still undo the batch.
   *
   * @param version The batch's version. Without it, transactions wait until the batch is durable.
   */
  onApplied(version?: Timestamp): void;
  /**
   * Called when a replicated log has assigned the batch a position in the log. `version` is the
   * version that the batch will have if it takes effect. A log that calls this method must refuse
   * every commit whose `dependency` names a refused commit.
   */
  onProposed(version: Timestamp): void;
  /**
   * Called when a replicated log has made the batch durable, but has not applied it yet. If the
   * listener responds to its caller now, the log makes later reads wait for the batch. That
   * includes the first read of a transaction that begins in the meantime.
   *
   * @returns Whether the listener has responded to its caller.
   */
  onCommitted(version: Timestamp): boolean;
  /** Called when the batch is durable and visible to every later read. */
  onPublished(version: Timestamp): void;
  /**
   * Called when the commit has failed.
   *
   * @param error A `KvsError` whose `outcome` is `"none"` if the batch certainly has no effect, and
   *   `"unknown"` otherwise. If the batch may still take effect, `details.version` is the timestamp
   *   that it would have.
   */
  onFailed(error: unknown): void;
}

/**
 * Allows a cluster to pipeline writes of the same key. A batch takes effect only if the batches
 * whose rows it has read take effect too.
 */
export interface CommitDependency {
  /** The commits whose writes this commit read before they had succeeded or failed. */
  readonly after: readonly CommitDependency[] | undefined;
  /** Set by the log when it rejects this commit. Dependent commits then fail too. */
  refusal: KvsError | undefined;
}

/**
 * The sequence number that a client assigned to a write, so that retries can be recognized. Its
 * members are the same as those of `NumberedWrite` in `@kvs/protocol`.
 */
export interface WriteNumber {
  readonly session: number;
  readonly sequence: number;
  readonly floor: number;
  readonly isRepeated: boolean;
  readonly owner?: number;
}

/**
 * A single write of a key, as the change log sees it. The batch itself holds only the last write of
 * each key.
 */
export interface PastWrite {
  readonly tree?: number | undefined;
  readonly key: Uint8Array;
  /** The value that was written. Absent for a delete. */
  readonly value?: Uint8Array | undefined;
  /** The note that `Transaction.annotate` attached to this write. */
  readonly note?: string | undefined;
  /**
   * The earlier write of the same key in this commit, which this write overwrites, if there is one.
   */
  readonly earlier?: { readonly value: Uint8Array | undefined } | undefined;
  /** Whether a later write in the same commit overwrites this write. */
  readonly isOverwritten?: boolean;
}

/**
 * The step of a commit that adds change log records to its batch. `@kvs/query` implements it.
 *
 * This step appends the batch to the commit log itself, for two reasons. It writes large change log
 * records ahead of their commit. And if the disk is full, it retries a commit that only deletes
 * rows, this time without the change log records.
 */
export interface ChangeStage {
  /** Whether the change log is enabled. */
  readonly isOn: boolean;
  /**
   * Whether commits must go through this stage, because change logging is enabled or earlier
   * commits are still in the stage's queue.
   */
  readonly takesCommits: boolean;
  /**
   * Adds the commit's change log records to its batch, and then appends it like `CommitLog.append`.
   */
  append(commit: Commit): void;
  /**
   * Waits until every commit in this stage's queue has been appended to the commit log or has
   * failed. Returns `undefined` if the queue is empty.
   */
  idle(): Promise<void> | undefined;
}

/** The keys of a commit that locks nothing. */
export const NO_KEYS: WrittenKeys = { lockKeys: [], lockKeySet: undefined };

const NO_WRITER = { keys: NO_KEYS, number: undefined, dependency: undefined, history: undefined };

/**
 * Appends a batch to a commit log, and waits until it is durable and visible to readers.
 *
 * @param original The commit that the batch was derived from. Its listener receives progress calls
 *   such as `onApplied`, but not `onPublished` or `onFailed`.
 * @param onApplied Called before the `onApplied` of the original's listener.
 * @throws {KvsError} The errors that `CommitListener.onFailed` describes.
 */
export function appendAndWait(
  log: Pick<CommitLog, "append">,
  batch: Uint8Array,
  original?: Commit,
  onApplied?: () => void,
): Promise<Timestamp> {
  return new Promise((onPublished, onFailed) => {
    const listener: CommitListener = {
      onApplied: (version) => {
        onApplied?.();
        original?.listener.onApplied(version);
      },
      onProposed: (version) => original?.listener.onProposed(version),
      onCommitted: () => false,
      onPublished,
      onFailed,
    };
    log.append({ ...(original ?? NO_WRITER), batch, listener });
  });
}

/**
 * Builds a commit log from a `write` function, which must resolve when its commit is durable and
 * visible to readers. The log does not support `appendBlind`, and ignores client-assigned sequence
 * numbers. Its `nowMs` is the later of the wall clock and the time of the store's newest batch.
 */
export function simpleCommitLog(
  clock: Clock,
  store: { readonly publishedTs: Timestamp },
  write: (commit: Commit) => Promise<{ readonly version: Timestamp }>,
): ReplicatedCommitLog {
  const append = (commit: Commit): void => {
    write(commit).then(
      ({ version }) => commit.listener.onPublished(version),
      (error: unknown) => commit.listener.onFailed(error),
    );
  };
  return {
    appliesBeforeSync: false,
    waitsForSpace: false,
    append,
    acceptsBlind: () => false,
    appendBlind: append,
    sync: () => undefined,
    requireNew: () => undefined,
    nowMs: () => Math.max(clock.wallMs(), timestampToMs(store.publishedTs)),
  };
}
