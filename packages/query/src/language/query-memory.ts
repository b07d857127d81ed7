import { type MemoryBudget } from "@kvs/env";
import { type MemoryQuota } from "@kvs/protocol";

/** What a query uses of the budget of its process. */
export type QueryMemory = Pick<
  MemoryBudget,
  "limitBytes" | "usedBytes" | "waitingCount" | "give"
> & { tryTake(bytes: number): unknown; charge(bytes: number): unknown };

/** The same memory, of which a quota counts all that is taken and given back. */
export class CountedMemory implements QueryMemory {
  readonly #memory: QueryMemory;
  readonly #quota: MemoryQuota;

  constructor(memory: QueryMemory, quota: MemoryQuota) {
    this.#memory = memory;
    this.#quota = quota;
  }

  get limitBytes(): number {
    return this.#memory.limitBytes;
  }

  get usedBytes(): number {
    return this.#memory.usedBytes;
  }

  get waitingCount(): number {
    return this.#memory.waitingCount;
  }

  tryTake(bytes: number): boolean {
    if (!this.#quota.hasSpare(bytes) || !this.#memory.tryTake(bytes)) return false;
    this.#quota.add(bytes);
    return true;
  }

  charge(bytes: number): void {
    this.#memory.charge(bytes);
    this.#quota.add(bytes);
  }

  give(bytes: number): void {
    this.#memory.give(bytes);
    this.#quota.add(-bytes);
  }
}
