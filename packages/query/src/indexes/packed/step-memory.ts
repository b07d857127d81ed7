import { type MemoryBudget, Semaphore, poolSize } from "@kvs/env/internal";

/** About the most that a step holds: a slice of documents, and what a kind makes of them. */
const STEP_BYTES: number = 48 << 20;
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
  readonly #slots: Semaphore;
  readonly #requests: MemoryBudget | undefined;
  readonly #databaseOf: DatabaseOf;

  /** @param requests The memory of a server's requests. */
  constructor(requests: MemoryBudget | undefined, databaseOf: DatabaseOf) {
    const isSmall = (requests?.limitBytes ?? Infinity) < 2 * poolSize("indexSteps") * STEP_BYTES;
    this.#slots = new Semaphore("indexSteps", isSmall ? 1 : undefined);
    this.#requests = requests;
    this.#databaseOf = databaseOf;
  }

  /** Runs a step for the collection of this space, once it is its turn. */
  async run<T>(space: number, step: () => Promise<T>): Promise<T> {
    const slot = this.#slots.tryTake() ?? (await this.#slots.takeInTurn(this.#databaseOf(space)));
    const requests = this.#requests;
    const bytes = Math.min(STEP_BYTES, Math.floor((requests?.limitBytes ?? 0) * STEP_PART_MAX));
    const held = requests?.charge(bytes);
    try {
      return await step();
    } finally {
      held?.release();
      slot.release();
    }
  }
}
