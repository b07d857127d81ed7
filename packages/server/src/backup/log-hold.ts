/**
 * Keeps a node's log from the archived position on, so that the node can continue the backup if it becomes the leader.
 *
 * 1. The node reads the position from its own store, once a second. The position only moves forward, so an old one is safe.
 * 2. Before there is a position, the node keeps the entries since it last looked. A timeline begins after the commit of
 *    the first position, so that is enough.
 * 3. The hold gives way while it is longer than its limit or than the free space, and when the disk is full. The log is
 *    then truncated as if there were no backup, and the leader reports the gap when it reaches the target again.
 * 4. A leader whose target keeps up gives way only as far as the target has the log. Its last second would free little
 *    space, and cost a gap and a full backup.
 */
import { type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import { type LogIndex } from "@kvs/raft";
import { type StreamPosition } from "../follow/raft-commit-stream.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { readPosition } from "./backup-rows.ts";
import { type NodeBackupDependencies } from "./node-backup.ts";

const LOOK_MS = 1000;
/** The hold also gives way beyond so many records of the log, because each takes about 100 bytes of memory. */
const RECORDS_MAX = 1_000_000;

export class LogHold {
  readonly #deps: NodeBackupDependencies;
  readonly #limitBytes: number;
  /** The entries after this one are kept. */
  #index: LogIndex = 0;
  #freeBytes = Infinity;
  /** The value of `#index` when the hold last gave way, and when that was last logged. */
  #yieldedIndex: LogIndex | undefined;
  #loggedIndex: LogIndex | undefined;
  #timer: Timer | undefined;
  #isClosed = false;
  /** A position near the log's beginning. After a snapshot from another node, the archived position may lie before that. */
  earliest: StreamPosition | undefined;

  constructor(deps: NodeBackupDependencies, limitBytes: number) {
    this.#deps = deps;
    this.#limitBytes = limitBytes;
    void this.#look();
  }

  get heldBytes(): number {
    return this.#sizeAfter(this.#index).bytes;
  }

  /** The log may be truncated up to this entry. @param archivedIndex As in rule 4; `undefined` if that does not apply. */
  truncationLimit(archivedIndex: LogIndex | undefined): LogIndex {
    const { bytes, records } = this.#sizeAfter(this.#index);
    const fits = bytes <= Math.min(this.#limitBytes, this.#freeBytes) && records <= RECORDS_MAX;
    if (fits && !this.#deps.diskSpace.isTruncatingLogs) return this.#index;
    if (archivedIndex !== undefined) return archivedIndex;
    this.#yieldedIndex = this.#index;
    return Infinity;
  }

  /** Lets the entries up to this one go. The leader calls it for the position that it has saved, ahead of the next look. */
  advance(index: LogIndex): void {
    this.#index = Math.max(this.#index, index);
  }

  /** The length of the log behind an entry. */
  bytesAfter(index: LogIndex): number {
    return this.#sizeAfter(index).bytes;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #sizeAfter(index: LogIndex): { readonly bytes: number; readonly records: number } {
    const { log, groupLog } = this.#deps;
    const { end } = log.extent;
    const { position = end, records } = groupLog.placeAfter(index);
    return { bytes: end - position, records };
  }

  async #look(): Promise<void> {
    const { environment, path, clusterId, node, replica } = this.#deps;
    const { appliedIndex } = node;
    this.#followTruncation();
    try {
      const position = await readPosition(replica.engine.database(CLUSTER_DATABASE), clusterId);
      this.advance(position?.index ?? appliedIndex);
      this.#freeBytes = (await environment.disk.space(path)).freeBytes;
    } catch (error) {
      if (!isKvsError(error)) throw error; // the engine has changed with the leader, and the next look uses the new one
    }
    if (this.#isClosed || node.isStopped) return;
    this.#timer = scheduleUpkeep(environment.clock, LOOK_MS, () => void this.#look());
  }

  #followTruncation(): void {
    const { node, state } = this.#deps;
    const { appliedIndex } = node;
    const { baseIndex } = node.core.state.log;
    if ((this.earliest?.index ?? -1) < baseIndex && appliedIndex >= baseIndex) {
      this.earliest = { timestamp: state.store.publishedTs, index: appliedIndex };
    }
    if (this.#yieldedIndex === this.#index && baseIndex > this.#index) this.#logDrop();
  }

  #logDrop(): void {
    if (this.#loggedIndex === this.#index) return;
    this.#loggedIndex = this.#index;
    const message =
      "log entries waiting for upload to the backup target were dropped; " +
      "the backup may have a gap until the next full backup";
    const fields = { limitBytes: this.#limitBytes, freeBytes: this.#freeBytes };
    this.#deps.environment.trace.event("warn", "server.backup", message, fields);
  }
}
