import { assert } from "@kvs/env/internal";
import { txnError } from "../base/txn-error.ts";
import { type Timestamp } from "../base/timestamp.ts";

/**
 * A consistent, read-only state of the store at one timestamp. The store retains the versions that
 * an open snapshot sees, so close it when you are done.
 */
export class Snapshot {
  readonly timestamp: Timestamp;
  readonly #registry: SnapshotRegistry;
  #isOpen = true;

  constructor(registry: SnapshotRegistry, timestamp: Timestamp) {
    this.#registry = registry;
    this.timestamp = timestamp;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Opens another snapshot of the same moment, which must be closed separately. */
  share(): Snapshot {
    this.requireOpen();
    return this.#registry.share(this.timestamp);
  }

  /**
   * Internal to KVS.
   * Opens a snapshot at a timestamp that is not published yet. It sees batches up to that timestamp
   * as they are applied, so its reader must get their rows elsewhere until then.
   */
  ahead(timestamp: Timestamp): Snapshot {
    assert(this.#isOpen && timestamp > this.timestamp, "the store still has the row versions");
    return this.#registry.openAt(timestamp);
  }

  /**
   * Returns whether both snapshots come from the same store instance. A store that was closed and
   * reopened is a different instance.
   */
  hasSameStore(other: Snapshot): boolean {
    return this.#registry === other.#registry;
  }

  /**
   * Closes the snapshot, so that the store can remove the old row versions that it kept for it. A
   * second call does nothing.
   */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#registry.release(this.timestamp);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Checks that the snapshot is still open.
   *
   * @throws {KvsError} `TXN_SNAPSHOT_CLOSED`.
   */
  requireOpen(): void {
    if (this.#isOpen) return;
    throw txnError("TXN_SNAPSHOT_CLOSED", "the snapshot is closed; open a new one");
  }
}

/** Tracks the open snapshots, so that the versions they see are not pruned. */
export class SnapshotRegistry {
  /** Timestamps in ascending order. */
  readonly #timestamps: Timestamp[] = [];
  readonly #counts: number[] = [];
  #openCount = 0;

  get openCount(): number {
    return this.#openCount;
  }

  /** The timestamp of the oldest open snapshot, or `undefined` if none is open. */
  get oldest(): Timestamp | undefined {
    return this.#timestamps[0];
  }

  /** Returns whether an open snapshot has a timestamp in [from, below). */
  hasBetween(from: Timestamp, below: Timestamp): boolean {
    const at = this.#firstFrom(from);
    return at < this.#timestamps.length && this.#timestamps[at]! < below;
  }

  /** Where the first timestamp at or above `from` is, or would be. */
  #firstFrom(from: Timestamp): number {
    let low = 0;
    for (let high = this.#timestamps.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#timestamps[middle]! < from) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Opens a snapshot at the store's published timestamp, which is usually the newest. */
  open(timestamp: Timestamp): Snapshot {
    const newest = this.#timestamps.at(-1);
    if (newest !== undefined && newest > timestamp) return this.openAt(timestamp);
    if (newest === timestamp) this.#counts[this.#counts.length - 1]!++;
    else {
      this.#timestamps.push(timestamp);
      this.#counts.push(1);
    }
    this.#openCount++;
    return new Snapshot(this, timestamp);
  }

  /**
   * Opens a snapshot at any timestamp. The caller must make sure that the store still has the row
   * versions of that time.
   */
  openAt(timestamp: Timestamp): Snapshot {
    const at = this.#firstFrom(timestamp);
    if (this.#timestamps[at] !== timestamp) {
      this.#timestamps.splice(at, 0, timestamp);
      this.#counts.splice(at, 0, 0);
    }
    return this.share(timestamp);
  }

  /**
   * Opens another snapshot at a timestamp that is already registered. Only {@link Snapshot.share}
   * and `openAt` call this.
   */
  share(timestamp: Timestamp): Snapshot {
    const at = this.#timestamps.indexOf(timestamp);
    assert(at >= 0, "an open snapshot is registered");
    this.#counts[at]!++;
    this.#openCount++;
    return new Snapshot(this, timestamp);
  }

  /** Unregisters one snapshot at this timestamp. Only {@link Snapshot.close} calls this. */
  release(timestamp: Timestamp): void {
    const at = this.#timestamps.indexOf(timestamp);
    assert(at >= 0, "an open snapshot is registered");
    this.#openCount--;
    const count = this.#counts[at]! - 1;
    this.#counts[at] = count;
    if (count > 0) return;
    this.#timestamps.splice(at, 1);
    this.#counts.splice(at, 1);
  }
}
