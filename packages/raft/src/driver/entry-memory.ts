/**
 * Memory that the entries of all groups of a process take, and what is done when it is enough:
 *
 * 1. what could be read back from the log is dropped (`trim` of each core), from half of the bound on;
 * 2. if that does not help, proposals are refused (`RAFT_OVERLOADED`);
 * 3. while the disk is behind by that much, entries of leaders elsewhere are not taken in: to Raft they
 *    are lost on the way, and are sent again.
 *
 * 3 looks at nothing but this process's own disk. If it looked at all that is held, two processes could
 * wait for each other: each full of entries that only the other one can help to commit.
 */
import { KvsError } from "@kvs/env";

/** How much may be added between two attempts to drop something, in parts of the bound. */
const TRIM_PARTS = 8;

export class EntryMemory {
  readonly #maxBytes: number;
  #heldBytes = 0;
  #queuedBytes = 0;
  #unsyncedBytes = 0;
  #trimAtBytes = 0;

  /** @param maxBytes Infinity: nothing is bounded. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Entries that cores hold, and proposals that wait for the end of a turn. */
  get bytes(): number {
    return this.#heldBytes + this.#queuedBytes;
  }

  get isFull(): boolean {
    return this.bytes >= this.#maxBytes || this.isDiskBehind;
  }

  /** Whether so much is written and not durable that nothing more should be taken in. */
  get isDiskBehind(): boolean {
    return this.#unsyncedBytes >= this.#maxBytes;
  }

  /** Whether what can be read back should go. */
  get isTight(): boolean {
    return this.bytes >= this.#maxBytes / 2;
  }

  /** Whether dropping what can be read back may help, and was not tried a moment ago. */
  get isTrimDue(): boolean {
    return this.isTight && this.bytes >= this.#trimAtBytes;
  }

  trimmed(): void {
    this.#trimAtBytes = this.bytes + this.#maxBytes / TRIM_PARTS;
  }

  /** A core holds `after` bytes, and no longer `before`. */
  held(before: number, after: number): void {
    this.#heldBytes += after - before;
  }

  queued(bytes: number): void {
    this.#queuedBytes += bytes;
  }

  unqueued(bytes: number): void {
    this.#queuedBytes -= bytes;
  }

  written(bytes: number): void {
    this.#unsyncedBytes += bytes;
  }

  synced(bytes: number): void {
    this.#unsyncedBytes -= bytes;
  }

  /** The refusal of a proposal while memory is full. Nothing was appended. */
  refusal(): KvsError {
    const max = this.#maxBytes;
    const message =
      `the log entries of all groups use too much memory (${this.bytes} bytes, and the limit is ${max}); ` +
      "retry after some have been applied";
    const details = { bytes: this.bytes, max };
    return new KvsError("RAFT_OVERLOADED", message, { outcome: "none", retryable: true, details });
  }
}
