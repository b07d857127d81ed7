import { concatBytes } from "@kvs/codec";
import { anIterable, requireBytes } from "@kvs/env/internal";

import { type EntryBatch } from "../core/entry.ts";
import { type LogPoint } from "../core/log.ts";

/** What a state machine returns for a batch: a result for each entry, in order, or nothing. */
export type Results = readonly unknown[] | void;

/**
 * What a group replicates. All replicas are given the same entries in the same order, each once, and
 * must come to the same state: no clock, no chance, no order of an unordered collection.
 *
 * No two of these calls overlap. But a snapshot is read while entries are applied.
 *
 * `Returned` is what `apply` returns: nothing, or an array of results.
 */
export interface StateMachine<Returned extends Results = void> {
  /**
   * Takes in entries that are committed and durable here.
   *
   * @param batch Some entries; those that are not of kind `command` carry nothing for the state. Their
   *   bytes are shared: copy what you keep, and change nothing.
   * @param point The last entry of the batch. A state that survives crashes by itself stores it in the same
   *   step as the effect, and tells it in `durablePoint`.
   * @returns A result for each entry of the batch, in order, for those that were submitted here
   *   (`RaftNode.submit`): whether a condition held, say, or what was there before. Nothing: none has one. Results
   *   are not replicated, and those of a replay after a restart reach nobody.
   * @throws Whatever it throws stops the replica: it could not go on without the entry.
   */
  apply(batch: EntryBatch, point: LogPoint): Returned | Promise<Returned>;
  /**
   * A snapshot of the state as it is at this call: for replicas that lag, and for the log to be cut. It is read
   * later, chunk by chunk, while `apply` goes on, or is given up half way.
   *
   * It may show entries that were applied since, if this machine leaves out what its state has already when
   * it is given them again.
   */
  snapshot(): SnapshotStream;
  /**
   * Replaces the state by that of a snapshot, which another replica made at `point`. A state that
   * survives crashes by itself has both durable when this returns; a crash leaves the old state or the new.
   *
   * @throws {KvsError} Retryable ones, of a full disk, leave the old state; it is called again. Anything else
   *   stops the replica.
   */
  restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): void | Promise<void>;
  /**
   * The last entry whose effect survives a crash. Leave it out if the state lives in memory only: its
   * snapshots are then kept in the snapshot store.
   */
  durablePoint?(): LogPoint | undefined;
}

/**
 * The bytes of a snapshot of a state, in chunks of any length, in order. A chunk is valid until the next one is
 * asked for; nobody writes into it.
 */
export type SnapshotStream = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** A snapshot as one chunk of memory: for states that are small. */
export async function gatherSnapshot(snapshot: SnapshotStream): Promise<Uint8Array> {
  anIterable("snapshot", snapshot);
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot) {
    requireBytes("each chunk", chunk);
    chunks.push(new Uint8Array(chunk)); // `slice` of a Buffer does not copy
  }
  return concatBytes(chunks);
}
