import { type CancelSignal } from "./cancel-signal.ts";
import { MemoryBudget, type QueueName } from "./memory-budget.ts";
import { type SlotPoolName } from "./pools.ts";
import { type Reservation } from "./reservation.ts";

/** One unit of a `Semaphore`. A second release does nothing. */
export type Slot = Pick<Reservation, "release">;

/** A pool of slots, such as open transactions. It has the shares and turns of a `MemoryBudget`. */
export class Semaphore {
  readonly limit: number;
  readonly #budget: MemoryBudget;

  /** @param limit Replaces the size in the pool's row. */
  constructor(pool: SlotPoolName, limit?: number) {
    this.#budget = new MemoryBudget(pool, limit);
    this.limit = this.#budget.limitBytes;
  }

  get usedCount(): number {
    return this.#budget.usedBytes;
  }

  heldBy(owner: string): number {
    return this.#budget.heldBy(owner);
  }

  shareOf(owner: string | undefined): number {
    return this.#budget.shareOf(owner);
  }

  /** Whether one more slot would stay within the limit and the owner's share. */
  hasRoom(owner?: string): boolean {
    return this.#budget.fits(1, owner);
  }

  /**
   * Returns the limit that caused a refusal. This is the owner's share if the pool still has room,
   * and otherwise the pool's limit.
   */
  reachedLimit(owner: string | undefined): { readonly isShare: boolean; readonly limit: number } {
    const isShare = owner !== undefined && this.hasRoom();
    return { isShare, limit: isShare ? this.shareOf(owner) : this.limit };
  }

  tryTake(owner?: string): Slot | undefined {
    return this.#budget.tryTake(1, owner);
  }

  take(signal?: CancelSignal, owner?: string): Promise<Slot> {
    return this.#budget.take(1, signal, owner);
  }

  takeInTurn(queue: QueueName): Promise<Slot> {
    return this.#budget.takeInTurn(1, queue);
  }

  /** Takes a slot even if that exceeds the limit. */
  charge(owner?: string): Slot {
    return this.#budget.charge(1, owner);
  }
}
