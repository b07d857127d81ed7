import { MemoryBudget } from "@kvs/env";
import type { QueryMemory } from "../../language/query-memory.ts";

/** About the most that a step holds: a slice of documents, and what a kind makes of them. */
const STEP_BYTES: number = 48 << 20;
/** With two, one step computes while another waits for its commit. More would share the same thread. */
const STEPS_AT_ONCE = 2;
/** The part of a server's memory for requests that a step counts for at most. Most steps need far less than `STEP_BYTES`. */
const STEP_PART_MAX = 1 / 4;

/** The database of a collection by its space, if that is known. */
export type DatabaseOf = (space: number) => string | undefined;

/**
 * What the packers of one engine share, so that their memory does not grow with the number of indexes. A search that indexes many
 * pending documents for itself makes such a step too.
 *
 * 1. Databases take turns, so the indexes of one wait for at most one step of each other database.
 * 2. A step counts as memory of requests, which makes new requests wait. It does not wait for that memory itself, because the
 *    writers that hold it may be waiting for the packer.
 * 3. A server on which two steps would take more than half of that memory runs one at a time.
 */
export class StepMemory {
  /** Each step takes 1 of it. */
  readonly #places: MemoryBudget;
  readonly #requests: QueryMemory | undefined;
  readonly #databaseOf: DatabaseOf;

  /** @param requests The memory of a server's requests. */
  constructor(requests: QueryMemory | undefined, databaseOf: DatabaseOf) {
    const isSmall = (requests?.limitBytes ?? Infinity) < 2 * STEPS_AT_ONCE * STEP_BYTES;
    this.#places = new MemoryBudget(isSmall ? 1 : STEPS_AT_ONCE);
    this.#requests = requests;
    this.#databaseOf = databaseOf;
  }

  /** Runs a step for the collection of this space, once it is its turn. */
  async run<T>(space: number, step: () => Promise<T>): Promise<T> {
    if (!this.#places.tryTake(1)) await this.#places.takeInTurn(1, this.#databaseOf(space));
    const requests = this.#requests;
    const bytes = Math.min(STEP_BYTES, Math.floor((requests?.limitBytes ?? 0) * STEP_PART_MAX));
    requests?.charge(bytes);
    try {
      return await step();
    } finally {
      requests?.give(bytes);
      this.#places.give(1);
    }
  }
}
