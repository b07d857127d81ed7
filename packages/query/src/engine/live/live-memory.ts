import { KvsError, type MemoryBudget } from "@kvs/env";

/** Of a server's memory for requests. Live queries hold theirs for long, so most of it stays for others. */
const SHARE = 1 / 4;
/** Where the environment has no budget, as after `open()`. */
const LIMIT_BYTES: number = 256 << 20;
/** Open queries may grow beyond the limit, so that new ones which fill it do not end them. */
const GROWTH_FACTOR = 1.5;
/** The whole result travels in one frame, and is written into it within one turn. */
const RESULT_BYTES_MAX: number = 16 << 20;

/** What the live queries of one engine hold. It counts towards the memory for requests, if there is such a budget. */
export class LiveMemory {
  /** Has the queries give back what they can do without. */
  readonly reclaim: () => void;
  /** For one query, which holds its former result too while it runs again. */
  readonly resultBytesMax: number;
  readonly #budget: MemoryBudget | undefined;
  readonly #limitBytes: number;
  #usedBytes = 0;

  constructor(budget: MemoryBudget | undefined, reclaim: () => void) {
    this.#budget = budget;
    this.#limitBytes = budget === undefined ? LIMIT_BYTES : Math.floor(budget.limitBytes * SHARE);
    this.resultBytesMax = Math.min(RESULT_BYTES_MAX, Math.floor(this.#limitBytes / 3));
    this.reclaim = reclaim;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** @param isNew Whether the query has given no result yet. */
  hasRoom(bytes: number, isNew: boolean): boolean {
    return this.#usedBytes + bytes <= this.#limitBytes * (isNew ? 1 : GROWTH_FACTOR);
  }

  /** @throws {KvsError} `MEMORY_LIMIT` unless it `hasRoom`. */
  take(bytes: number, isNew: boolean): void {
    if (!this.hasRoom(bytes, isNew)) {
      const limitBytes = this.#limitBytes;
      const message =
        `the results of all live queries together may hold ${limitBytes} bytes of memory, and have no room for this one; ` +
        "keep fewer or smaller live queries open, or give the server more memory";
      throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { limitBytes } });
    }
    this.#usedBytes += bytes;
    this.#budget?.charge(bytes);
  }

  give(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#budget?.give(bytes);
  }
}
