import { ByteWriter, encodeUtf8, toHex } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Environment,
  TurnBudget,
  hashesOf,
  throwIfCanceled,
} from "@kvs/env/internal";
import { type Leads, type StampedBatch, type Store, type Timestamp } from "@kvs/txn/internal";
import { archiveError } from "./archive-error.ts";
import { type DeletionNote, type TimelineRecord } from "./layout.ts";

/**
 * The database that a `BackupWriter` backs up: an embedded store, or the leader of a cluster.
 *
 * 1. The commit stream has every durable batch once, in the order of the timestamps. A change that is not in the stream,
 *    such as a bulk load, makes `after` answer `gone` for all earlier timestamps.
 * 2. The source keeps the stream from the released timestamp on, up to a limit in bytes. Beyond that limit it drops the
 *    stream and answers `gone`. It never makes a write wait.
 * 3. Any call may fail. The writer reports the error and tries again later.
 *
 * @example
 * ```ts
 * const source: BackupSource = {
 *   ...storeContents(environment, () => store, { path, holdBytes }),
 *   identity: clusterId,
 *   after: (timestamp, bytes) => readRaftLog(timestamp, bytes),
 *   release: (timestamp) => noteArchived(timestamp),
 *   readState: () => readRow(),
 *   updateState: (change) => updateRow(change),
 * };
 * ```
 */
export interface BackupSource extends SourceContents {
  /**
   * The same for all writers that may continue each other's work, and different in a copy as far as that can be told: the
   * id of a cluster, or the path of an embedded store. A state that was saved under another identity is ignored.
   */
  readonly identity: string;
  /**
   * The commits that follow the one with this timestamp.
   *
   * @param timestamp A value that `lastTs` or a commit has had here, or in another database that claims the same target.
   * @param bytes Stop once the batches have about this length. Give at least one, if there is any.
   */
  after(timestamp: Timestamp, bytes: number): Promise<CommitsAfter>;
  /** The commits up to this one are not needed any more. It is called for each log segment, so save it lazily. */
  release(timestamp: Timestamp): void;
  /** What `updateState` has saved, on this node or on an earlier leader. */
  readState(): Promise<string | undefined>;
  /**
   * Replaces the writers' state, a text of less than 1 KB, atomically and durably. It proves that the target belongs to this
   * database. A writer calls this before its first upload, and once more after it has begun the database's first timeline.
   */
  updateState(change: (state: string | undefined) => string): Promise<void>;
  /** Says, as JSON, from which other databases this one descends. Each full backup records it for those who tail the target. */
  history?(): Promise<unknown>;
  /** Returns the table that gives the versions their dates, if the source has one. */
  leads?(): Leads | Promise<Leads>;
  /** Whether this database has replaced the one that began a timeline, as a promoted standby has. It then takes the target over. */
  isSuccessorOf?(owner: Pick<TimelineRecord, "history" | "lineageId">): boolean;
  /** Whether the database refuses all writes for now, also `updateState`. Its remaining commits are uploaded anyway. */
  isFrozen?(): boolean;
  /** Names the drops and deletions in a batch, for `listDeletions`. It is called for every batch, so be quick. */
  describe?(batch: Uint8Array): Promise<readonly DeletionNote[]> | undefined;
  /** A timeline begins, so `describe` will not get the commits so far. Read anew whatever it would have learned from them. */
  skipToNewest?(): Promise<void>;
}

export type CommitsAfter =
  /** The batches belong to the caller. */
  | { readonly type: "commits"; readonly commits: readonly SourceCommit[] }
  /** Some commits after the timestamp are not in the stream. */
  | { readonly type: "gone" }
  /** The stream covers that time and has no commit with this timestamp: it is from another timeline. */
  | { readonly type: "diverged" };

export interface SourceCommit extends StampedBatch {
  /** True if the source wrote it for `release` or `updateState`. It causes no upload, or an idle database would never rest. */
  readonly isBookkeeping?: boolean;
}

/** The part of a source that `storeContents` makes from a `Store`. */
export interface SourceContents {
  /** The timestamp of the newest commit that readers see. `after` reaches it. */
  lastTs(): Timestamp;
  /** The data format that the commits so far may need. */
  format(): number;
  isEncrypted(): boolean;
  /** A count that grows with the log. A writer with a long interval between uploads uses it to notice a burst of writes. */
  loggedBytes?(): number;
  /** Calls `listener` whenever `lastTs` grows, until the returned function is called. */
  onCommit(listener: () => void): () => void;
  /** A hot copy with at least the commits up to `lastTs` before it, and at most those up to `lastTs` after it. */
  copy(): AsyncIterable<Uint8Array>;
  /** `hashContents` of the store. */
  hash(signal: CancelSignal | undefined): Promise<ContentHash>;
}

export interface ContentHash {
  readonly version: Timestamp;
  /** 64 hexadecimal digits. */
  readonly hash: string;
}

/** The most log that a source keeps for a target that is behind, unless its owner chooses. */
export const HOLD_BYTES_DEFAULT: number = 1 << 30;

export interface StoreContentsOptions {
  /** The store's directory. */
  readonly path: string;
  /** A hot copy keeps the store's log. It is given up when that log outgrows both this and the data, or the free space. */
  readonly holdBytes: number;
}

/**
 * The copies and hashes of a store, as a part of a `BackupSource`.
 *
 * @param current Gives the store. A node that replaces its store must start a new writer, because `onCommit` stays with the old one.
 */
export function storeContents(
  environment: Environment,
  current: () => Store,
  options: StoreContentsOptions,
): SourceContents {
  return {
    lastTs: () => current().publishedTs,
    format: () => current().format,
    isEncrypted: () => current().keys().length > 0,
    loggedBytes: () => current().stats().wal.endLsn,
    onCommit: (listener) => current().onPublished(listener),
    copy: () => boundedCopy(environment, current(), options),
    hash: (signal) => hashContents(environment, current(), signal),
  };
}

async function* boundedCopy(
  { disk }: Environment,
  store: Store,
  { path, holdBytes }: StoreContentsOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { dataBytes, wal } = store.stats();
  const { freeBytes } = await disk.space(path);
  const limitBytes = Math.min(Math.max(holdBytes, dataBytes), freeBytes / 2);
  for await (const chunk of store.hotCopy()) {
    if (store.stats().wal.endLsn - wal.endLsn > limitBytes) {
      const message =
        "the full backup was aborted because the write-ahead log retained for it grew too large; " +
        "use a faster backup target, free some disk space, or raise holdBytes (backup.hold_size on a server)";
      throw archiveError("ARCHIVE_TOO_SLOW", message, { retryable: true });
    }
    yield chunk;
  }
}

/** Rows are hashed in runs of about this length: a call for each row would take ten times as long. */
const HASHED_RUN_BYTES: number = 256 << 10;

/**
 * Hashes what a store holds now: the tree, key, value and version of every row. Stores with equal contents have equal
 * hashes, however their pages lie and whatever old versions they keep.
 *
 * Cost: reads the whole store at a snapshot, in short turns.
 */
export async function hashContents(
  environment: Environment,
  store: Store,
  signal?: CancelSignal,
): Promise<ContentHash> {
  const hashes = hashesOf(environment);
  const turns = TurnBudget.of(environment.clock);
  const run = new ByteWriter();
  let hash = hashes.sha256(encodeUtf8("KVS contents 1"));
  const snapshot = store.snapshot();
  try {
    for (const tree of [...store.trees().values()].toSorted((one, other) => one - other)) {
      for await (const rows of store.scanBatches({ tree, snapshot })) {
        throwIfCanceled(signal);
        for (let at = 0; at < rows.count; at++) {
          run.varint(tree);
          run.varBytes(rows.key(at));
          run.varBytes(rows.value(at));
          run.u64(rows.version(at));
          if (run.position < HASHED_RUN_BYTES) continue;
          hash = hashes.sha256(hash, run.view());
          run.reset();
        }
        await turns.wait();
      }
    }
  } finally {
    snapshot.close();
  }
  return { version: snapshot.timestamp, hash: toHex(hashes.sha256(hash, run.view())) };
}
