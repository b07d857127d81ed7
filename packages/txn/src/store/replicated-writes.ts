import { assert } from "@kvs/env/internal";
import { type BatchQueue } from "../apply/batch-queue.ts";
import { type StampedBatch } from "../apply/batch-run.ts";
import { type SpaceReservation, type Demand } from "../log/space-reservation.ts";
import { type CheckpointSchedule } from "../recovery/checkpoint.ts";
import { type Vacuum } from "../maintenance/vacuum.ts";
import { type Publisher } from "../log/publisher.ts";
import { type Timestamp } from "../base/timestamp.ts";

export interface ReplicatedWritesDependencies {
  readonly queue: BatchQueue;
  readonly space: SpaceReservation;
  readonly publisher: Publisher;
  readonly vacuum: Vacuum;
  readonly schedule: CheckpointSchedule;
  /** Whether the store was opened with `isReplicated`. */
  readonly isReplicated: boolean;
  /** Throws a `KvsError` if the store is closed. */
  readonly requireOpen: () => void;
}

const ONE_ROW: Demand = { batchBytes: 0, rows: 1, isUrgent: false };

/**
 * Internal to KVS.
 * Applies the batches of an external log to a replicated store, in log order, and each with the
 * timestamp that the log gave it.
 *
 * The timestamp is the batch's position in that log. After a crash, the store has exactly the
 * batches up to its `publishedTs`, and the later ones must be applied again.
 */
export class ReplicatedWrites {
  readonly #deps: ReplicatedWritesDependencies;

  constructor(deps: ReplicatedWritesDependencies) {
    this.#deps = deps;
  }

  /**
   * The timestamp of the newest batch that would survive a crash of this store. The store no longer
   * needs the external log up to this point.
   */
  get durableTs(): Timestamp {
    return this.#deps.publisher.durableTs;
  }

  /**
   * Names the batches that the caller is about to apply, in order, so that a batch that waits for
   * the disk reads the leaves of the later ones too. It changes no result.
   *
   * @param batches Is iterated only after such a wait, perhaps several times. The batches must stay
   *   unchanged until the next call, so end with an empty list.
   */
  expect(batches: Iterable<StampedBatch>): void {
    this.#deps.queue.expected = batches;
  }

  /**
   * Applies a batch. Readers see it when the call returns, or when its promise resolves if it has
   * to wait for a page, for disk space or for other work. The batch is on disk once `durableTs`
   * reaches its timestamp. Do not call this again until the previous call has finished.
   *
   * @param batch Encoded by `encodeBatch`. It must stay unchanged until the call has finished.
   * @param timestamp Must be greater than every earlier timestamp.
   * @throws {KvsError} `DISK_FULL`, `WAL_DISK_FULL` and `TXN_OVERLOADED` change nothing, so you can
   *   retry the same batch. The other errors are `TXN_POISONED`, `TXN_CLOSED` and page read errors.
   *   An error may be thrown synchronously or reject the promise.
   */
  apply(batch: Uint8Array, timestamp: Timestamp): void | Promise<void> {
    const { queue, isReplicated, requireOpen } = this.#deps;
    requireOpen();
    assert(isReplicated, "a store that takes the batches of a log was opened for that");
    const applied = queue.submit(batch, timestamp);
    if (applied instanceof Promise) return applied.then(() => this.#afterApply(batch, timestamp));
    this.#afterApply(batch, timestamp);
  }

  /**
   * Synchronously applies consecutive batches, starting at index `from`, as long as each has one
   * short row and can be applied without waiting. Each batch keeps its timestamp, and readers see
   * them all when the call returns.
   *
   * @returns The index of the first batch that was not applied. If that is `from`, pass that batch
   *   to `apply`.
   * @throws {KvsError} `TXN_POISONED`, `TXN_CLOSED`.
   */
  applyRun(batches: readonly StampedBatch[], from: number): number {
    const { queue, isReplicated, requireOpen } = this.#deps;
    requireOpen();
    assert(isReplicated, "only the batches of a log form runs");
    const end = queue.submitRun(batches, from);
    for (let at = from; at < end; at++)
      this.#afterApply(batches[at]!.batch, batches[at]!.timestamp);
    return end;
  }

  /**
   * Returns the free disk space that this store needs to apply batches that total `pendingBytes`,
   * and then `batch`. Returns 0 if its files already have room. Call it before a batch enters the
   * log, because a logged batch has to be applied. It takes well under a microsecond.
   */
  missingBytes(pendingBytes: number, batch?: Uint8Array): number {
    const { queue, space } = this.#deps;
    return space.missingBytes(batch === undefined ? ONE_ROW : queue.demandOf(batch), pendingBytes);
  }

  /**
   * Returns whether a batch contains only deletes, or drops a space. Such a batch may use the disk
   * space that is reserved so that data can still be deleted when the disk is full.
   */
  makesRoom(batch: Uint8Array): boolean {
    return this.#deps.queue.demandOf(batch).isUrgent;
  }

  #afterApply(batch: Uint8Array, timestamp: Timestamp): void {
    const { vacuum, schedule } = this.#deps;
    vacuum.note(batch, timestamp);
    schedule.noteLog();
  }
}
