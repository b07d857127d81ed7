/**
 * Reads the commit stream from the Raft log. The stream has the batches that `StoreMachine` has applied. It leaves out
 * the commands that have no batch, and those that the machine refuses because of their term.
 *
 * Timestamps are not consecutive, and a truncated log does not say what it has lost. Say a reader asks for the commits
 * after 100, and the log begins with commit 130. There may or may not have been a commit 120. So a read counts as
 * complete only if it begins at a `StreamPosition` that is still in the log, or if it meets a commit at or before the
 * requested timestamp.
 */
import {
  COMPRESSED_BYTES_MIN,
  type Environment,
  TurnBudget,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import { type EntryBatch, type LogIndex, type RaftNode, countOf } from "@kvs/raft/internal";
import { type WalGroupLog } from "@kvs/raft/wal";
import { type Store, type Timestamp } from "@kvs/txn";
import { decodeCommand } from "../replication/command.ts";
import type { CommitsAfter, StreamedCommit } from "./commit-source.ts";

/** This many entries are decoded in about a millisecond, whatever their length, because the batches are not copied. */
const READ_ENTRIES = 2048;
const READ_BYTES: number = 4 << 20;
/**
 * The most positions that are remembered. A few suffice, because a caller asks again from the start or the end of its
 * last read.
 */
const POSITIONS_MAX = 8;
/** Errors of a log that no longer has the entries, or not in a form that can be trusted. */
const LOSSES = ["WAL_TRUNCATED", "WAL_DAMAGED", "WAL_NOT_AUTHENTIC", "RAFT_LOG_DAMAGED"] as const;

/**
 * A place in the Raft log from which the commit stream can be read. `timestamp` is that of a commit, and every later
 * commit is in an entry after `index`. A position is valid on every node, because a committed entry has the same index
 * on all of them.
 */
export interface StreamPosition {
  readonly timestamp: Timestamp;
  readonly index: LogIndex;
}

interface StreamDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly groupLog: WalGroupLog;
}

export class RaftCommitStream {
  readonly #deps: StreamDependencies;
  readonly #store: Store;
  /** The known positions, with the most recently used one last. */
  #positions: StreamPosition[] = [];

  constructor(deps: StreamDependencies, store: Store) {
    this.#deps = deps;
    this.#store = store;
    this.remember(this.newest);
  }

  /** The position of the newest commit that readers see. */
  get newest(): StreamPosition {
    return { timestamp: this.#store.publishedTs, index: this.#deps.node.appliedIndex };
  }

  remember(position: StreamPosition): void {
    const others = this.#positions.filter((each) => each !== position);
    this.#positions = [...others.slice(1 - POSITIONS_MAX), position];
  }

  /** The latest known position that is still in the log, and from which all commits after `timestamp` can be read. */
  positionOf(timestamp: Timestamp): StreamPosition | undefined {
    const { baseIndex } = this.#deps.node.core.state.log;
    let best: StreamPosition | undefined;
    for (const each of [...this.#positions, this.newest]) {
      if (each.timestamp <= timestamp && each.index >= (best?.index ?? baseIndex)) best = each;
    }
    if (best !== undefined) this.remember(best);
    return best;
  }

  /** As `BackupSource.after`. @throws {KvsError} of the disk. */
  async after(timestamp: Timestamp, bytes: number): Promise<CommitsAfter> {
    const { environment, node } = this.#deps;
    const newestTs = this.#store.publishedTs;
    if (timestamp > newestTs) return { type: "diverged" };
    const start = this.positionOf(timestamp);
    // `appliedIndex` lags behind the store while a run of entries is being applied.
    const { commitIndex } = node.core;
    const walk = new Walk(timestamp, newestTs, bytes, start);
    let index = start?.index ?? node.core.state.log.baseIndex;
    while (!walk.isOver && index < commitIndex) {
      const batches = await this.#read(index + 1, Math.min(commitIndex, index + READ_ENTRIES));
      if (batches.length === 0) return { type: "gone" };
      for (const batch of batches) {
        walk.take(batch);
        index += countOf(batch);
      }
      // Yield to the event loop. Otherwise this read would starve other work that waits to resume.
      await TurnBudget.of(environment.clock).begin();
    }
    const { commits, from, to } = walk;
    if (from === undefined || !walk.isOver) return { type: "gone" };
    if (from.timestamp !== timestamp) return { type: "diverged" };
    this.remember(from);
    if (to !== undefined) this.remember(to);
    return { type: "commits", commits };
  }

  /** Some entries from `from` on; none if that entry is truncated or damaged. */
  async #read(from: LogIndex, to: LogIndex): Promise<readonly EntryBatch[]> {
    const { node, groupLog } = this.#deps;
    const { log } = node.core.state;
    if (from <= log.baseIndex) return [];
    // Use Raft's core only for cached entries. If its own read from the disk failed, it would stop the replica.
    if (from >= log.firstCachedIndex) return log.read(from, to, READ_BYTES)!;
    try {
      return await groupLog.fetch(from, Math.min(to, log.firstCachedIndex - 1), READ_BYTES);
    } catch (error) {
      if (!isKvsError(error, ...LOSSES)) throw error;
      return [];
    }
  }
}

/** Goes through entries in their order, and collects the commits between two timestamps. */
class Walk {
  readonly commits: StreamedCommit[] = [];
  /** `from` is the newest commit at or before `afterTs`, and `to` is the last commit that was collected. */
  from: StreamPosition | undefined;
  to: StreamPosition | undefined;
  isOver: boolean;
  readonly #afterTs: Timestamp;
  readonly #newestTs: Timestamp;
  #leftBytes: number;

  constructor(
    afterTs: Timestamp,
    newestTs: Timestamp,
    bytes: number,
    start: StreamPosition | undefined,
  ) {
    this.#afterTs = afterTs;
    this.#newestTs = newestTs;
    this.#leftBytes = bytes;
    this.from = start;
    this.isOver = start?.timestamp === newestTs;
  }

  take(entries: EntryBatch): void {
    if (entries.kind !== "command") return;
    const { data, offsets, firstIndex } = entries;
    for (let at = 0; at < countOf(entries) && !this.isOver; at++) {
      const { term, timestamp, sequence, batch } = decodeCommand(
        data,
        offsets[at],
        offsets[at + 1],
      );
      if (term !== entries.term || batch.length === 0) continue;
      const position = { timestamp, index: firstIndex + at };
      if (timestamp > this.#afterTs) this.#collect(position, batch, isLongWrite(sequence, batch));
      else if (timestamp >= (this.from?.timestamp ?? 0)) this.from = position;
      this.isOver = timestamp >= this.#newestTs || (this.to !== undefined && this.#leftBytes <= 0);
    }
  }

  #collect(position: StreamPosition, batch: Uint8Array, isCompressible: boolean): void {
    const { timestamp } = position;
    assert(timestamp > (this.to?.timestamp ?? 0), "the timestamps of a stream only grow");
    this.commits.push({ timestamp, batch, isCompressible });
    this.to = position;
    this.#leftBytes -= batch.length;
  }
}

/** A command without a number may mix the keys of many callers, and is never compressed. */
function isLongWrite(sequence: number, batch: Uint8Array): boolean {
  return sequence !== 0 && batch.length >= COMPRESSED_BYTES_MIN;
}
