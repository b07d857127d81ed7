/**
 * The commits of a store that is not replicated, in order, for a reader that copies them elsewhere.
 *
 * The log's other records describe pages. So while the stream is on, each encoded batch is logged
 * too, before its first page change and under the same sync:
 *
 *   BATCH   timestamp (8) previous (8) batch     `previous` is the latest commit, of any kind
 *
 * 1. A crash cannot leave a commit without its record. A crash or a failed batch can leave a record
 *    without its commit.
 * 2. A record's batch has committed if the next record names it as `previous`, or if it is the
 *    store's newest commit.
 * 3. Bulk loads, new trees, and commits made while the stream was off have no record. The next
 *    record then names a timestamp that no record has, and the stream reports a gap (`gone`).
 * 4. A *hold* keeps the log from the first unreleased record, or after an open from the log's head.
 *    The hold is dropped when it outgrows its limit or half of the free space, or when the disk is
 *    full. No write waits for the reader.
 * 5. A store that is opened without its reader goes on recording (stream-settings.ts). If it drops
 *    the hold, the stream has a gap anyway, so recording ends until a reader starts it again.
 */
import { BASELINE_FORMAT, ByteReader, ByteSlabs, ByteWriter } from "@kvs/codec/internal";
import { type Environment, TurnBudget, assert, isKvsError } from "@kvs/env/internal";
import { type Wal, type WalRecord, type WalRetention } from "@kvs/wal";
import { type StampedBatch } from "./batch-run.ts";
import type { Checkpointer } from "../recovery/checkpoint.ts";
import { RECORD_BATCH } from "../log/engine-record.ts";
import { type Publisher } from "../log/publisher.ts";
import { type StreamSettings, forgetStream, rememberStream } from "./stream-settings.ts";
import { type Timestamp } from "../base/timestamp.ts";

const HEAD_BYTES = 16;
/** A longer batch is lent to the log, which copies it over several turns. */
const COPIED_BYTES_MAX: number = 256 << 10;
/** Free space is checked when the held log has grown by an eighth, and by at least this much. */
const CHECK_BYTES_MIN: number = 256 << 10;
/** The size of a log read. Each read costs a turn, in which writers can add a MiB or two. */
const READ_BYTES = { min: 64 << 10, max: 4 << 20 } as const;
/** The errors that mean that the log has lost the records, or that they cannot be trusted. */
const LOSSES = ["WAL_TRUNCATED", "WAL_DAMAGED", "WAL_KEY_UNKNOWN", "WAL_NOT_AUTHENTIC"] as const;

export interface CommitStreamOptions {
  /**
   * The maximum number of log bytes to retain for commits that the stream's reader has not yet
   * released with `release`.
   */
  readonly holdBytes: number;
}

export type StreamedCommits =
  /** The batches belong to the caller. */
  | { readonly type: "commits"; readonly commits: readonly StampedBatch[] }
  /** The commit that follows the timestamp is not in the stream. */
  | { readonly type: "gone" }
  /** The store never had a commit with this timestamp. */
  | { readonly type: "diverged" };

export interface CommitStreamDependencies extends StreamSettings {
  readonly environment: Environment;
  readonly path: string;
  readonly wal: Wal;
  readonly publisher: Publisher;
  readonly checkpointer: Checkpointer;
  /** Throws a `KvsError` if the store is closed. */
  readonly requireOpen: () => void;
}

/** The records of all commits after `timestamp` lie at or after `position` in the log. */
interface Mark {
  readonly timestamp: Timestamp;
  readonly position: number;
}

/**
 * Retains a store's commits in its log, so that a reader such as a continuous backup can fetch them
 * in order.
 *
 * @example
 * ```ts
 * const store = await Store.open(environment, { path, commitStream: { holdBytes: 1 << 30 } });
 * await store.commitStream!.start();
 * const found = await store.commitStream!.after(lastKeptTs, 4 << 20);
 * ```
 */
export class CommitStream {
  readonly holdBytes: number;
  readonly #deps: CommitStreamDependencies;
  readonly #record = new ByteWriter();
  #isStarted: boolean;
  #removingSettings: Promise<void> | undefined;
  /** Keeps unreleased records in the log. `undefined` once all are released or dropped. */
  #hold: WalRetention | undefined;
  #newestTs: Timestamp;
  /** Where the latest successful read began and ended, so that the next read can start there. */
  #marks: readonly Mark[] = [];
  /** The length of the held log at which the free space is checked next. */
  #nextCheckBytes: number = CHECK_BYTES_MIN;

  constructor(deps: CommitStreamDependencies) {
    this.holdBytes = deps.holdBytes;
    this.#deps = deps;
    this.#isStarted = !deps.hasReader;
    this.#newestTs = deps.publisher.publishedTs;
    this.#hold = deps.wal.retain(HOLD_NAME);
    deps.checkpointer.beforeTruncation = () => this.#limitHold();
  }

  /**
   * Starts recording every batch. Call it before the first write, or that write leaves a gap in the
   * stream. A store of an older data format is raised to the baseline first.
   *
   * @throws {KvsError} The errors of `Store.raiseFormat`.
   */
  async start(): Promise<void> {
    const { environment, path, checkpointer, requireOpen } = this.#deps;
    requireOpen();
    await checkpointer.raiseFormat(BASELINE_FORMAT);
    await this.#removingSettings;
    await rememberStream(environment, path, this.holdBytes);
    this.#isStarted = true;
  }

  /** Waits until the stream has finished changing files. Only the store calls this. */
  async idle(): Promise<void> {
    await this.#removingSettings;
  }

  /**
   * Returns the commits after this timestamp that are already visible to readers. It stops at a gap
   * in the stream, or once the commits total about `bytes`.
   *
   * @throws {KvsError} `TXN_CLOSED`; disk errors.
   */
  async after(timestamp: Timestamp, bytes: number): Promise<StreamedCommits> {
    const { publisher, requireOpen } = this.#deps;
    requireOpen();
    const { publishedTs } = publisher;
    if (timestamp === publishedTs) return { type: "commits", commits: [] };
    if (timestamp > publishedTs) return { type: "diverged" };
    if (this.#hold === undefined) return { type: "gone" };
    const walk = new ChainWalk(timestamp, publishedTs, bytes);
    await this.#read(this.#positionAfter(timestamp, this.#hold), walk);
    if (walk.commits.length === 0) return { type: walk.hasDiverged ? "diverged" : "gone" };
    this.#marks = walk.marks;
    return { type: "commits", commits: walk.commits };
  }

  async #read(from: number, walk: ChainWalk): Promise<void> {
    const { environment, wal } = this.#deps;
    const chunkBytes = Math.min(READ_BYTES.max, Math.max(READ_BYTES.min, wal.durableLsn - from));
    try {
      for await (const records of wal.scan(
        from > wal.headPosition ? from : undefined,
        chunkBytes,
      )) {
        for (const record of records) if (record.kind === RECORD_BATCH) walk.take(record);
        if (walk.isOver) break;
        await TurnBudget.of(environment.clock).begin(); // the writers would starve resumed work
      }
      walk.end();
    } catch (error) {
      if (!isKvsError(error, ...LOSSES)) throw error;
    }
  }

  /** Allows the next checkpoint to drop the commits up to this timestamp. */
  release(timestamp: Timestamp): void {
    if (this.#hold === undefined) return;
    if (timestamp >= this.#newestTs) this.#releaseHold();
    else this.#hold.position = this.#positionAfter(timestamp, this.#hold);
    this.#nextCheckBytes = CHECK_BYTES_MIN;
  }

  /** Logs a batch that is about to be applied. Only the store calls this. */
  record(batch: Uint8Array, timestamp: Timestamp): void {
    if (this.#isStarted) this.#limitHold(); // which may end the recording
    if (!this.#isStarted) return;
    const { wal, publisher } = this.#deps;
    assert(timestamp > publisher.appliedTs, "a batch is recorded before it commits");
    const record = this.#record;
    record.reset();
    record.u64(timestamp);
    record.u64(publisher.appliedTs);
    if (batch.length > COPIED_BYTES_MAX) wal.appendLent(RECORD_BATCH, record.view(), batch);
    else {
      record.bytes(batch);
      wal.append(RECORD_BATCH, record.buffer, record.position);
    }
    this.#newestTs = timestamp;
    this.#hold ??= wal.retain(HOLD_NAME, wal.lastStart);
  }

  /** Enforces rule 4. Checkpoints call it too, since maintenance fills the log without commits. */
  #limitHold(): void {
    const heldBytes = this.#heldBytes;
    if (heldBytes > this.holdBytes && this.#keepsOldLog) this.#dropCommits("limit");
    else if (heldBytes > this.#nextCheckBytes) {
      this.#nextCheckBytes = heldBytes + Math.max(CHECK_BYTES_MIN, heldBytes / 8);
      void this.#checkFreeSpace();
    }
  }

  /**
   * Tells the stream that the log or the page file could not grow. Only the store calls this.
   *
   * @returns Whether the stream has released log records that a checkpoint can now remove.
   */
  noteFullDisk(): boolean {
    if (!this.#keepsOldLog) return false;
    this.#dropCommits("full disk");
    return true;
  }

  get #heldBytes(): number {
    return this.#hold === undefined ? 0 : this.#deps.wal.endLsn - this.#hold.position;
  }

  /** Whether the hold keeps a segment that recovery no longer needs, and so costs disk space. */
  get #keepsOldLog(): boolean {
    const { wal, checkpointer } = this.#deps;
    return (
      this.#hold !== undefined && wal.segmentEndOf(this.#hold.position) <= checkpointer.neededFrom
    );
  }

  async #checkFreeSpace(): Promise<void> {
    const { environment, path } = this.#deps;
    try {
      const { freeBytes } = await environment.disk.space(path);
      if (this.#heldBytes > freeBytes / 2 && this.#keepsOldLog)
        this.#dropCommits("little free space");
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise the limit in bytes still holds
    }
  }

  #dropCommits(reason: string): void {
    const fields = { reason, heldBytes: this.#heldBytes };
    this.#deps.environment.trace.event(
      "warn",
      "txn.stream",
      "dropping commits that have not yet been read from the commit stream",
      fields,
    );
    this.#releaseHold();
    const { environment, path, hasReader } = this.#deps;
    if (hasReader) return;
    this.#isStarted = false;
    this.#removingSettings = forgetStream(environment, path);
  }

  #releaseHold(): void {
    this.#hold?.release();
    this.#hold = undefined;
    this.#nextCheckBytes = CHECK_BYTES_MIN;
  }

  #positionAfter(timestamp: Timestamp, hold: WalRetention): number {
    const mark = this.#marks.findLast((each) => each.timestamp <= timestamp);
    return Math.max(hold.position, mark?.position ?? 0);
  }
}

const HOLD_NAME = "commit stream";

/** A BATCH record whose batch may or may not have committed. */
interface Candidate {
  readonly timestamp: Timestamp;
  readonly previousTs: Timestamp;
  readonly start: number;
  readonly end: number;
  /** A copy of the batch, if it directly follows the commits that were found so far. */
  readonly batch: Uint8Array | undefined;
}

/** Follows BATCH records by rules 2 and 3, and collects the commits after a timestamp. */
class ChainWalk {
  readonly commits: StampedBatch[] = [];
  readonly marks: Mark[] = [];
  hasDiverged = false;
  isOver = false;
  readonly #publishedTs: Timestamp;
  readonly #reader = new ByteReader(new Uint8Array(0));
  readonly #copies = new ByteSlabs();
  #lastTs: Timestamp;
  #leftBytes: number;
  #candidate: Candidate | undefined;

  constructor(afterTs: Timestamp, publishedTs: Timestamp, bytes: number) {
    this.#lastTs = afterTs;
    this.#publishedTs = publishedTs;
    this.#leftBytes = bytes;
  }

  take({ payload, start, lsn: end }: WalRecord): void {
    if (this.isOver) return;
    this.#reader.reset(payload);
    const timestamp = this.#reader.u64();
    const previousTs = this.#reader.u64();
    if (this.#candidate?.timestamp === previousTs) this.#commit(this.#candidate);
    this.isOver ||= previousTs > this.#lastTs;
    const isNext = !this.isOver && previousTs === this.#lastTs;
    const batch = isNext ? this.#copies.copy(payload, HEAD_BYTES, payload.length) : undefined;
    this.#candidate = { timestamp, previousTs, start, end, batch };
  }

  /** Call it after the last record that is read. */
  end(): void {
    if (!this.isOver && this.#candidate?.timestamp === this.#publishedTs)
      this.#commit(this.#candidate);
  }

  #commit({ timestamp, previousTs, start, end, batch }: Candidate): void {
    if (batch === undefined) {
      this.hasDiverged = timestamp > this.#lastTs;
      return;
    }
    this.marks[0] ??= { timestamp: previousTs, position: start };
    this.marks[1] = { timestamp, position: end };
    this.commits.push({ timestamp, batch });
    this.#lastTs = timestamp;
    this.#leftBytes -= batch.length;
    this.isOver = this.#leftBytes <= 0 || timestamp === this.#publishedTs;
  }
}
