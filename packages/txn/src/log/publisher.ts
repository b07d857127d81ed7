import { FreshMap, type KvsError, assert } from "@kvs/env/internal";
import { type Timestamp } from "../base/timestamp.ts";
import { inDoubtUntil } from "../base/txn-error.ts";

/** A batch's timestamp, or a promise of it that resolves when the batch is published. */
export type Published = Timestamp | Promise<Timestamp>;

/**
 * Called when a batch becomes visible to readers. The listener must not use the store or throw, and
 * must copy any bytes that it keeps.
 *
 * @param batch `undefined` if the bytes are unknown: for a bulk load, a new tree, a batch whose
 *   outcome was unknown for a time, or a batch that was applied before there was a listener. Such a
 *   batch may have changed any row.
 */
export type BatchListener = (batch: Uint8Array | undefined, timestamp: Timestamp) => void;

interface Waiter {
  readonly resolve: (timestamp: Timestamp) => void;
  readonly reject: (error: unknown) => void;
}

/** In a replicated store, the batches within this many bytes of log share one entry. */
const ENTRY_LOG_BYTES: number = 64 << 10;

const NO_WAITER: Waiter = { resolve: () => undefined, reject: () => undefined };

/**
 * Makes applied batches visible to readers, in the order of their timestamps.
 *
 * An embedded store publishes a batch once its log records are durable. A replicated store
 * publishes it at once, because the batch is already durable in the cluster's log.
 *
 * Invariant: `durableTs <= publishedTs`, and neither goes back.
 */
export class Publisher {
  #publishedTs: Timestamp;
  #durableTs: Timestamp;
  /** Three parallel arrays, with an entry for each applied batch. An LSN is a batch's end. */
  readonly #timestamps: Timestamp[] = [];
  readonly #lsns: number[] = [];
  readonly #waiters: Waiter[] = [];
  readonly #isReplicated: boolean;
  /** The index of the oldest entry that is not durable yet. */
  #head = 0;
  /** Called when `publishedTs` has grown. */
  readonly listeners: Set<() => void> = new Set();
  /** Called for every published batch, in order. */
  readonly batchListeners: Set<BatchListener> = new Set();
  /** The bytes of unpublished batches. Filled only while there are `batchListeners`. */
  #batches = new FreshMap<Timestamp, Uint8Array>();
  /** In a replicated store, batches that end before this LSN join the newest entry. */
  #entryEndLsn = 0;

  constructor(publishedTs: Timestamp, { isReplicated = false }: { isReplicated?: boolean } = {}) {
    this.#publishedTs = publishedTs;
    this.#durableTs = publishedTs;
    this.#isReplicated = isReplicated;
  }

  /** The timestamp at which readers read. Every batch up to it is applied. */
  get publishedTs(): Timestamp {
    return this.#publishedTs;
  }

  /** Every batch up to this timestamp is on this store's own disk. */
  get durableTs(): Timestamp {
    return this.#durableTs;
  }

  /** The timestamp of the newest applied batch, whether it is durable or not. */
  get appliedTs(): Timestamp {
    return this.pendingCount > 0 ? this.#timestamps.at(-1)! : this.#publishedTs;
  }

  /** The number of entries that are applied but not yet durable. */
  get pendingCount(): number {
    return this.#lsns.length - this.#head;
  }

  /** Registers an applied batch whose last log record ends at `lsn`. */
  add(timestamp: Timestamp, lsn: number, batch?: Uint8Array): Published {
    if (this.#isReplicated) {
      this.#addWithoutWaiter(timestamp, lsn);
      if (timestamp > this.#publishedTs) this.makeVisible(timestamp, batch);
      this.#publish(timestamp);
      return timestamp;
    }
    assert(timestamp > this.appliedTs, "batches are applied in the order of their timestamps");
    if (this.batchListeners.size > 0 && batch !== undefined) this.#batches.set(timestamp, batch);
    return new Promise((resolve, reject) => {
      this.#timestamps.push(timestamp);
      this.#lsns.push(lsn);
      this.#waiters.push({ resolve, reject });
    });
  }

  /** Publishes a batch of a `BatchRun`. `add` must follow synchronously for its last batch. */
  makeVisible(timestamp: Timestamp, batch: Uint8Array | undefined): void {
    this.#publishedTs = timestamp;
    if (this.batchListeners.size > 0)
      for (const listener of this.batchListeners) listener(batch, timestamp);
  }

  /** Reports that the log is durable up to `lsn`, and publishes the batches that end by then. */
  advance(lsn: number): void {
    let head = this.#head;
    while (head < this.#lsns.length && this.#lsns[head]! <= lsn) head++;
    if (head === this.#head) return;
    this.#durableTs = this.#timestamps[head - 1]!;
    const hasListeners = this.batchListeners.size + this.#batches.size > 0;
    if (hasListeners && !this.#isReplicated) this.#notifyBatchListeners(head);
    // All batches become visible before any waiter is resolved.
    if (this.#durableTs > this.#publishedTs) this.#publish(this.#durableTs);
    for (let at = this.#head; at < head; at++) this.#waiters[at]!.resolve(this.#timestamps[at]!);
    this.#head = head;
    this.#dropOldEntries();
  }

  /** Fails the waiters with an unknown outcome. Their batches are still published once durable. */
  reportInDoubt(error: KvsError): void {
    this.#batches = new FreshMap(); // the callers may now reuse these bytes
    for (let at = this.#head; at < this.#waiters.length; at++) {
      this.#waiters[at]!.reject(inDoubtUntil(error, this.#timestamps[at]!));
      this.#waiters[at] = NO_WAITER;
    }
  }

  /** Rejects all waiters and drops their entries, because the store has failed or closed. */
  fail(error: unknown): void {
    this.#batches = new FreshMap();
    for (let at = this.#head; at < this.#waiters.length; at++) this.#waiters[at]!.reject(error);
    this.#head = this.#waiters.length;
    this.#dropOldEntries();
  }

  #publish(timestamp: Timestamp): void {
    assert(timestamp >= this.#publishedTs, "the published timestamp never goes back");
    this.#publishedTs = timestamp;
    if (this.listeners.size > 0) for (const listener of this.listeners) listener();
  }

  #notifyBatchListeners(end: number): void {
    for (let at = this.#head; at < end; at++) {
      const timestamp = this.#timestamps[at]!;
      const batch = this.#batches.get(timestamp);
      this.#batches.delete(timestamp);
      for (const listener of this.batchListeners) listener(batch, timestamp);
    }
  }

  /** Tracks a replicated batch. It has no waiter, so `durableTs` may advance in coarse steps. */
  #addWithoutWaiter(timestamp: Timestamp, lsn: number): void {
    const last = this.#lsns.length - 1;
    if (last >= this.#head && lsn < this.#entryEndLsn) {
      this.#timestamps[last] = timestamp;
      this.#lsns[last] = lsn;
      return;
    }
    this.#entryEndLsn = lsn + ENTRY_LOG_BYTES;
    this.#timestamps.push(timestamp);
    this.#lsns.push(lsn);
    this.#waiters.push(NO_WAITER);
  }

  #dropOldEntries(): void {
    if (this.#head < this.#lsns.length && this.#head < 4096) return;
    this.#timestamps.splice(0, this.#head);
    this.#lsns.splice(0, this.#head);
    this.#waiters.splice(0, this.#head);
    this.#head = 0;
  }
}
