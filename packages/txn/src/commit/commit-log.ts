/** The commit log: what lies below the [commit pipeline](./commit-pipeline.ts), and the commits that it is given. */
import { type Clock, type KvsError, type Span } from "@kvs/env";
import { type Timestamp, timestampToMs } from "../timestamp.ts";
import { type WrittenKeys } from "../transactions/lock-key.ts";

/**
 * Makes batches durable, applies them to the store, and publishes them to readers. It knows nothing of locks and
 * conditions. The two variants differ in what they do first, and `appliesBeforeSync` tells them apart.
 *
 * 1. Batches are applied whole, in the order of the calls.
 * 2. The listener of each commit hears exactly one of `onPublished` and `onFailed`, perhaps within the call.
 */
export type CommitLog = LocalCommitLog | ReplicatedCommitLog;

interface AnyCommitLog {
  append(commit: Commit): void;
  /**
   * Waits until all that was appended is durable, for a reader that may have seen a write whose outcome is unknown.
   *
   * @returns `undefined` if the log lets nobody see a batch before it is durable.
   * @throws {KvsError} if nobody can tell whether it will be durable.
   */
  sync(): Promise<void> | undefined;
  /** Throws what `append` would refuse a commit of this number with, because another copy of the write came first. */
  requireNew(number: WriteNumber): void;
  /** Throws if a numbered autocommit write that has got its locks would overtake an earlier one that was refused. */
  admit?(number: WriteNumber, lockKeys: readonly string[]): void;
  /**
   * Hears that a numbered autocommit write gives up its locks without a commit, before the next write gets them.
   * An empty key stands for all keys. A write that has been proposed is ignored.
   *
   * @param isRefused Whether it has failed for the moment, so that it will be tried again.
   */
  passOver?(number: WriteNumber, lockKeys: readonly string[], isRefused: boolean): void;
  /** Milliseconds since 1970 by which values expire. */
  nowMs(): number;
}

/** The write-ahead log of an embedded store, `Store.commitLog`: apply → sync → publish. */
export interface LocalCommitLog extends AnyCommitLog {
  /** The log applies a batch before syncing it, and calls `onApplied`. The next write of its keys can then start. */
  readonly appliesBeforeSync: true;
}

/** The log of a cluster, as its leader sees it: replicate → apply → publish. */
export interface ReplicatedCommitLog extends AnyCommitLog {
  readonly appliesBeforeSync: false;
  /** True while commits wait for disk space. A commit that is appended now may be refused much later. */
  readonly waitsForSpace: boolean;
  /** Whether `appendBlind` may be called with this batch now. */
  acceptsBlind(batch: Uint8Array, number?: WriteNumber): boolean;
  /** As `append`, for a batch whose key nobody has locked. Earlier batches of that key may still be in flight. */
  appendBlind(commit: Commit): void;
}

/** One batch on its way from validation to its readers. */
export interface Commit {
  /** As `encodeBatch` made it. It stays unchanged until the commit is published, or has failed. */
  readonly batch: Uint8Array;
  /** The keys that its writer has locked for it. A blind write has none. */
  readonly keys: WrittenKeys;
  /** A replicated log commits a write that has a number at most once. */
  readonly number: WriteNumber | undefined;
  /** Only autocommit writes have one. */
  readonly dependency: CommitDependency | undefined;
  /** Gives the writes that have led to the batch, in their order, for the change log. */
  readonly history: (() => Iterable<PastWrite>) | undefined;
  readonly listener: CommitListener;
  /** The parent for the spans of the log. Absent unless the request is traced. */
  readonly span?: Span;
}

/** Hears what becomes of a commit. The first three calls are early news, and a log may leave them out. */
export interface CommitListener {
  /**
   * A local log has applied the batch, and all later batches come after it, on the disk too. What it wrote can be read
   * with `isNewest`. Only a failure that ends all writing takes it back.
   */
  onApplied(): void;
  /**
   * A replicated log has given the batch its position, and the version that it has if it takes effect. A log that calls
   * this promises to refuse every commit whose `dependency` names a refused one.
   */
  onProposed(version: Timestamp): void;
  /**
   * A replicated log has made the batch durable, and has not applied it yet. If the listener answers its caller now, the
   * log makes later reads wait for the batch, and so the first read of a transaction that begins meanwhile.
   *
   * @returns Whether the listener has answered its caller.
   */
  onCommitted(version: Timestamp): boolean;
  /** The batch is durable, and every later read sees it. */
  onPublished(version: Timestamp): void;
  /**
   * @param error A `KvsError` with the outcome "none" if the batch certainly has no effect, and "unknown" if nobody can
   *   tell. If the batch may still take effect, `details.version` says under which timestamp.
   */
  onFailed(error: unknown): void;
}

/** Lets writes of one key be pipelined in a cluster: a batch takes effect only if those that it has read do. */
export interface CommitDependency {
  /** The commits whose rows this one has read before they were decided. */
  readonly after: readonly CommitDependency[] | undefined;
  /** Set by the log when it rejects this commit. Dependent commits then fail too. */
  refusal: KvsError | undefined;
}

/** The number that a client gave to a write. `NumberedWrite` of `@kvs/protocol` describes its members. */
export interface WriteNumber {
  readonly session: number;
  readonly sequence: number;
  readonly floor: number;
  readonly isRepeated: boolean;
  readonly owner?: number;
}

/** One write of a key. A batch holds only the last one of each key. */
export interface PastWrite {
  readonly tree?: number | undefined;
  readonly key: Uint8Array;
  /** Absent for a delete. */
  readonly value?: Uint8Array | undefined;
  /** See `Transaction.annotate`. */
  readonly note?: string | undefined;
  /** The write of the same key that this one overwrites, if there is one. */
  readonly earlier?: { readonly value: Uint8Array | undefined } | undefined;
  /** True if a later write overwrites this one. */
  readonly isOverwritten?: boolean;
}

/**
 * The stage "add changes" of the pipeline, which `@kvs/query` supplies. It appends to the commit log itself, because it stores long
 * changes ahead of their commit, and sends a commit again without them if the disk is full.
 */
export interface ChangeStage {
  /** Whether changes are logged. */
  readonly isOn: boolean;
  /** Whether commits must pass the stage: it is on, or earlier commits are still in its queue. */
  readonly takesCommits: boolean;
  /** As `CommitLog.append`, with the rows of the commit's changes added to its batch. */
  append(commit: Commit): void;
  /** Waits until the commits in its queue are appended or refused. `undefined` if there are none. */
  idle(): Promise<void> | undefined;
}

/** What the caller has said about the way of one write. */
export interface Route {
  readonly number: WriteNumber | undefined;
  /** Takes the place of the change stage and the commit log. Only the deprecated interface gives one. */
  readonly log: Pick<CommitLog, "append"> | undefined;
}

/** The way of a commit that no client has asked for. */
export const NO_ROUTE: Route = { number: undefined, log: undefined };

/** The keys of a commit that locks nothing. */
export const NO_KEYS: WrittenKeys = { lockKeys: [], lockKeySet: undefined };

const NO_WRITER = { keys: NO_KEYS, number: undefined, dependency: undefined, history: undefined };

/**
 * Appends a batch, and waits until it is published.
 *
 * @param original The commit that the batch stands for. Its listener gets the early news, and not the outcome.
 * @param onApplied Called before that listener's own.
 * @throws {KvsError} as `CommitListener.onFailed` describes.
 */
export function appendAndWait(
  log: Pick<CommitLog, "append">,
  batch: Uint8Array,
  original?: Commit,
  onApplied?: () => void,
): Promise<Timestamp> {
  return new Promise((onPublished, onFailed) => {
    const listener: CommitListener = {
      onApplied: () => {
        onApplied?.();
        original?.listener.onApplied();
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
 * A log that is made of one function, which resolves when its commit is published. It takes no blind writes and ignores
 * the numbers of writes. Its time is the wall clock's, or that of the store's newest batch if that is later.
 */
export function simpleCommitLog(
  clock: Clock,
  store: { readonly publishedTs: Timestamp },
  write: (commit: Commit) => Promise<{ readonly version: Timestamp }>,
): ReplicatedCommitLog {
  const append = (commit: Commit): void => reportOutcome(write(commit), commit.listener);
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

/** Tells a listener how a promise of its commit settles. */
export function reportOutcome(
  decided: Promise<{ readonly version: Timestamp }>,
  listener: CommitListener,
): void {
  decided.then(
    ({ version }) => listener.onPublished(version),
    (error: unknown) => listener.onFailed(error),
  );
}
