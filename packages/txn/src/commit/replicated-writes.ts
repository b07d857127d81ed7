import { assert } from "@kvs/env";
import { type BatchQueue } from "./batch-queue.ts";
import { type StampedBatch } from "./batch-run.ts";
import { type SpaceReservation, type Demand } from "./space-reservation.ts";
import { type CheckpointSchedule } from "../recovery/checkpoint.ts";
import { type Vacuum } from "../maintenance/vacuum.ts";
import { type Publisher } from "./publisher.ts";
import { type Timestamp } from "../timestamp.ts";

export interface ReplicatedWritesDependencies {
  readonly queue: BatchQueue;
  readonly space: SpaceReservation;
  readonly publisher: Publisher;
  readonly vacuum: Vacuum;
  readonly schedule: CheckpointSchedule;
  /** Whether the store was opened with `isReplicated`. */
  readonly isReplicated: boolean;
  /** @throws {KvsError} once the store is closed. */
  readonly requireOpen: () => void;
}

const ONE_ROW: Demand = { batchBytes: 0, rows: 1, isUrgent: false };

/**
 * Internal to KVS.
 * How a replicated store changes: by the batches of a log that others keep, in its order, each with
 * the timestamp that stands there.
 *
 * The timestamp is the place in that log: after a crash the store has exactly the batches up to its
 * `publishedTs`, and those behind it are to be applied again.
 */
export class ReplicatedWrites {
  readonly #deps: ReplicatedWritesDependencies;

  constructor(deps: ReplicatedWritesDependencies) {
    this.#deps = deps;
  }

  /** The newest batch that a crash leaves in this store: up to it the log is needed no more. */
  get durableTs(): Timestamp {
    return this.#deps.publisher.durableTs;
  }

  /**
   * Applies a batch. Readers see it when this returns, or resolves if it has to wait: for a page, for room,
   * for others' turn. It is on the disk by `durableTs`.
   *
   * @param batch As `encodeBatch` made it; must stay unchanged until then.
   * @param timestamp Greater than every one before. Call it again only after the one before resolved.
   * @throws {KvsError} `DISK_FULL`, `WAL_DISK_FULL`, `TXN_OVERLOADED` (retryable): nothing happened, and
   *   the same batch may be given again; `TXN_POISONED`, `TXN_CLOSED`, errors of reading pages. Some
   *   reject, some are thrown at once.
   */
  apply(batch: Uint8Array, timestamp: Timestamp): void | Promise<void> {
    const { queue, isReplicated, requireOpen } = this.#deps;
    requireOpen();
    assert(isReplicated, "a store that takes the batches of a log was opened for that");
    const applied = queue.submit(batch, timestamp);
    if (applied instanceof Promise) return applied.then(() => this.#applied(batch, timestamp));
    this.#applied(batch, timestamp);
  }

  /**
   * Applies some of the batches from `from` on together, within this call: those of one short row each, for which nothing
   * has to be waited for. Each keeps its timestamp, and readers see them when this returns.
   *
   * @returns The first that is not applied. If that is `from`, give it to `apply`.
   * @throws {KvsError} `TXN_POISONED`, `TXN_CLOSED`.
   */
  applyRun(batches: readonly StampedBatch[], from: number): number {
    const { queue, isReplicated, requireOpen } = this.#deps;
    requireOpen();
    assert(isReplicated, "only the batches of a log form runs");
    const end = queue.submitRun(batches, from);
    for (let at = from; at < end; at++) this.#applied(batches[at]!.batch, batches[at]!.timestamp);
    return end;
  }

  /**
   * What the file system must have free so that this store can apply batches of `pendingBytes` in all, and then `batch`;
   * 0 if its files have room for them. Ask before a batch enters the log: once it is there, it has to be applied.
   * Cost: well below a microsecond.
   */
  missingBytes(pendingBytes: number, batch?: Uint8Array): number {
    const { queue, space } = this.#deps;
    return space.missingBytes(batch === undefined ? ONE_ROW : queue.demandOf(batch), pendingBytes);
  }

  /** Whether a batch only deletes: it may use what is kept for making room. */
  makesRoom(batch: Uint8Array): boolean {
    return this.#deps.queue.demandOf(batch).isUrgent;
  }

  #applied(batch: Uint8Array, timestamp: Timestamp): void {
    const { vacuum, schedule } = this.#deps;
    vacuum.note(batch, timestamp);
    schedule.noteLog();
  }
}
