import { FreshMap, type KvsError, assert } from "@kvs/env/internal";
import { type Timestamp } from "../base/timestamp.ts";
import { inDoubtUntil } from "../base/txn-error.ts";

/** The timestamp of a batch that is published, or the promise of it. */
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

/** Who waits for a batch. */
interface Waiter {
  readonly resolve: (timestamp: Timestamp) => void;
  readonly reject: (error: unknown) => void;
}

/** Log of a replicated store whose batches are noted as one. */
const ENTRY_LOG_BYTES: number = 64 << 10;

const NO_WAITER: Waiter = { resolve: () => undefined, reject: () => undefined };

/**
 * Makes committed batches visible, in order, when their commit records are durable.
 *
 * `publishedTs` is the newest timestamp whose batch, and every one before it, is applied and
 * durable: what readers read at. It only grows. Of a replicated store it is the newest applied one;
 * `durableTs` lags behind it, up to which the store itself has everything on its disk.
 */
export class Publisher {
  #publishedTs: Timestamp;
  #durableTs: Timestamp;
  readonly #timestamps: Timestamp[] = [];
  readonly #lsns: number[] = [];
  readonly #waiters: Waiter[] = [];
  readonly #isReplicated: boolean;
  #head = 0;
  /** Each is called when `publishedTs` has grown. */
  readonly listeners: Set<() => void> = new Set();
  /** Each is called for every batch that is published, in order. */
  readonly batchListeners: Set<BatchListener> = new Set();
  /** The bytes of the batches that are not published yet. They are kept only while somebody listens. */
  #batches = new FreshMap<Timestamp, Uint8Array>();
  /** Of a replicated store: up to here batches share an entry. */
  #entryEndLsn = 0;

  constructor(publishedTs: Timestamp, { isReplicated = false } = {}) {
    this.#publishedTs = publishedTs;
    this.#durableTs = publishedTs;
    this.#isReplicated = isReplicated;
  }

  get publishedTs(): Timestamp {
    return this.#publishedTs;
  }

  /** The newest batch that a crash leaves in this store, with every one before it. */
  get durableTs(): Timestamp {
    return this.#durableTs;
  }

  /** The newest batch that has committed, durable or not. */
  get appliedTs(): Timestamp {
    return this.pendingCount > 0 ? this.#timestamps.at(-1)! : this.#publishedTs;
  }

  /** Batches that are applied and not yet durable. */
  get pendingCount(): number {
    return this.#lsns.length - this.#head;
  }

  /**
   * Notes an applied batch whose last record ends at `lsn`.
   *
   * @returns Its timestamp, once it is published: at once in a replicated store.
   */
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

  /** Makes a batch of a run visible. `add` follows in the same synchronous call, for the last of the run. */
  makeVisible(timestamp: Timestamp, batch: Uint8Array | undefined): void {
    this.#publishedTs = timestamp;
    if (this.batchListeners.size > 0)
      for (const listener of this.batchListeners) listener(batch, timestamp);
  }

  /** Publishes every batch whose records end at or before `lsn`. */
  advance(lsn: number): void {
    let head = this.#head;
    while (head < this.#lsns.length && this.#lsns[head]! <= lsn) head++;
    if (head === this.#head) return;
    this.#durableTs = this.#timestamps[head - 1]!;
    const hasListeners = this.batchListeners.size + this.#batches.size > 0;
    if (hasListeners && !this.#isReplicated) this.#notifyBatchListeners(head);
    // All become visible before any is answered.
    if (this.#durableTs > this.#publishedTs) this.#publish(this.#durableTs);
    for (let at = this.#head; at < head; at++) this.#waiters[at]!.resolve(this.#timestamps[at]!);
    this.#head = head;
    this.#dropOldEntries();
  }

  /** Tells those who wait that nobody knows yet. Their batches are published when they are durable. */
  reportInDoubt(error: KvsError): void {
    this.#batches = new FreshMap(); // their callers may use the memory again
    for (let at = this.#head; at < this.#waiters.length; at++) {
      this.#waiters[at]!.reject(inDoubtUntil(error, this.#timestamps[at]!));
      this.#waiters[at] = NO_WAITER;
    }
  }

  /** Rejects every batch that is not published: nobody can tell whether it will be. */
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

  /** Nobody waits: it is enough to know after every so many bytes what is durable. */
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
