import { concatBytes } from "@kvs/codec/internal";
import { anIterable, requireBytes } from "@kvs/env/internal";

import { type EntryBatch } from "../core/entry.ts";
import { type LogPoint } from "../core/log.ts";

/** What a state machine returns for a batch: a result for each entry, in order, or nothing. */
export type Results = readonly unknown[] | void;

/**
 * The state that a group replicates. All replicas get the same entries in the same order, each
 * once, and must reach the same state. The machine must therefore not depend on the time, on random
 * numbers, or on the order of an unordered collection.
 *
 * Calls to these methods never overlap, but a snapshot's chunks are read while entries are applied.
 *
 * `Returned` is the result type of `apply`: nothing, or an array of results.
 */
export interface StateMachine<Returned extends Results = void> {
  /**
   * Applies entries that are committed and durable on this node.
   *
   * @param batch The entries. Only those of kind `command` concern the state. Their bytes are
   *   shared, so copy what you keep, and do not change them.
   * @param point The last entry of the batch. A state machine that stores its state on disk must
   *   store this point atomically with the batch's changes, and return it from `durablePoint`.
   * @returns Nothing, or one result for each entry in order, such as whether a condition held.
   *   `RaftNode.submit` resolves with the results of entries that were submitted on this node.
   *   Results are not replicated, and those from a replay after a restart are discarded.
   * @throws Any exception stops the replica, because it cannot skip an entry.
   */
  apply(batch: EntryBatch, point: LogPoint): Returned | Promise<Returned>;
  /**
   * Internal to KVS. Names the committed entries that the next calls of `apply` will bring, so that
   * the machine can read their data ahead. It is called with an empty list once they are applied.
   */
  expectEntries?(batches: readonly EntryBatch[]): void;
  /**
   * Returns a snapshot of the state as it is at this call, for lagging replicas and for truncating
   * the log. Its chunks are read later while `apply` continues, and reading may stop halfway.
   *
   * The snapshot may include entries that were applied after the call, provided that the machine
   * skips those entries when they are applied again after a restore.
   */
  snapshot(): SnapshotStream;
  /**
   * Replaces the state with a snapshot that was made at `point`. A state machine that stores its
   * state on disk must make both the state and `point` durable before it returns, and a crash must
   * leave either the old state or the new one.
   *
   * @throws {KvsError} A retryable error, such as for a full disk, must leave the old state, and
   *   `restore` is then called again. Any other error stops the replica.
   */
  restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): void | Promise<void>;
  /**
   * Returns the last entry whose effect survives a crash. Omit this method if the state is only in
   * memory. Its snapshots are then kept in the snapshot store.
   */
  durablePoint?(): LogPoint | undefined;
}

/**
 * The bytes of a snapshot, as a sequence of chunks of any length. A chunk is valid only until the
 * next one is requested, and must not be modified.
 */
export type SnapshotStream = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Joins a snapshot's chunks into one buffer. Use it only for a small state. */
export async function gatherSnapshot(snapshot: SnapshotStream): Promise<Uint8Array> {
  anIterable("snapshot", snapshot);
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot) {
    requireBytes("each chunk", chunk);
    chunks.push(new Uint8Array(chunk)); // `slice` of a Buffer does not copy
  }
  return concatBytes(chunks);
}
