/**
 * Reads the commit stream from the cluster's log: the batches that `StoreMachine` has applied, without the commands that are
 * empty or that it refuses for their term.
 *
 * Timestamps have gaps, and a truncated log does not say what it has lost. So a read counts as complete only if it begins at
 * a `StreamPosition` that is still in the log, or if it meets a commit that is not later than the timestamp it was given.
 */
import { COMPRESSED_BYTES_MIN, type Environment, TurnBudget, assert, isKvsError } from "@kvs/env";
import { type EntryBatch, type LogIndex, type RaftNode, countOf } from "@kvs/raft";
import { type WalGroupLog } from "@kvs/raft/wal";
import { type Store, type Timestamp } from "@kvs/txn";
import { decodeCommand } from "../replication/command.ts";
import type { CommitsAfter, FedCommit } from "./commit-source.ts";

/** So many entries are decoded in about a millisecond, whatever their length: the batches are not copied. */
const READ_ENTRIES = 2048;
const READ_BYTES: number = 4 << 20;
/** Positions that are remembered. A writer asks again for the beginning or the end of its last read. */
const POSITIONS_MAX = 8;
/** Errors of a log that no longer has the entries, or not in a form that can be trusted. */
const LOSSES = ["WAL_TRUNCATED", "WAL_DAMAGED", "WAL_NOT_AUTHENTIC", "RAFT_LOG_DAMAGED"] as const;

/**
 * A place in the cluster's log from which the commit stream can be read: `timestamp` is that of a commit, and every later
 * commit is in an entry after `index`. Committed entries have the same index on all nodes, so it holds on each of them.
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
  /** The one that was used last comes last. */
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
      await TurnBudget.of(environment.clock).begin(); // the writers would starve resumed work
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
    // The core's own read from the disk would stop the replica if it failed.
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
  readonly commits: FedCommit[] = [];
  /** The newest commit that is not later than the first timestamp, and the last one that was collected. */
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
