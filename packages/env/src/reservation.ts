import { assert } from "./assert.ts";

/** The operations of a `MemoryBudget` that only its reservations may use. */
export interface Ledger {
  /** Whether `bytes` more fit, and no waiter is ahead of this owner. */
  hasRoom(bytes: number, owner: string | undefined): boolean;
  /** Adds to the owner's usage unconditionally. A negative number subtracts. */
  add(bytes: number, owner: string | undefined): void;
}

/** A second limit in which a reservation counts, such as the query memory of a tenant. */
export interface ReservationQuota {
  hasSpare(bytes: number): boolean;
  add(bytes: number): void;
}

/**
 * An amount that one task holds of a pool. It counts in the pool, in the pool's parent and in the
 * task's quota until it is released. After that, no method has an effect.
 */
export class Reservation {
  readonly owner: string | undefined;
  /** Undefined once the reservation is released. */
  #ledger: Ledger | undefined;
  readonly #quota: ReservationQuota | undefined;
  #bytes: number;

  /** @param bytes The amount that the ledger and the quota already count for this reservation. */
  constructor(ledger: Ledger, bytes: number, owner: string | undefined, quota?: ReservationQuota) {
    this.owner = owner;
    this.#ledger = ledger;
    this.#quota = quota;
    this.#bytes = bytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Grows by `bytes` if the pool and the quota have room, and nobody is waiting ahead. Returns
   * whether it has grown. A holder must not wait, so there is no waiting form of this method.
   */
  tryAdd(bytes: number): boolean {
    if (this.#quota?.hasSpare(bytes) === false) return false;
    if (this.#ledger?.hasRoom(bytes, this.owner) !== true) return false;
    this.add(bytes);
    return true;
  }

  /** Grows by `bytes`, even beyond the limits. A negative number shrinks the reservation. */
  add(bytes: number): void {
    const ledger = this.#ledger;
    if (ledger === undefined || bytes === 0) return;
    this.#bytes += bytes;
    assert(Number.isSafeInteger(this.#bytes) && this.#bytes >= 0, "a size is a whole number");
    ledger.add(bytes, this.owner);
    this.#quota?.add(bytes);
  }

  /** Grows or shrinks to `bytes`, even beyond the limits. */
  resize(bytes: number): void {
    this.add(bytes - this.#bytes);
  }

  release(): void {
    this.resize(0);
    this.#ledger = undefined;
  }
}
