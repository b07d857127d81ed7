import { KvsError, type MemoryBudget, type Reservation } from "@kvs/env";
import { type MemoryQuota } from "@kvs/protocol";
import { type SortSpace, chargeQuery } from "../../language/sort/external-sorter.ts";

/**
 * A pipeline may hold this much even when the shared budget is used up. It is enough for the batches between a few
 * stages.
 */
const FLOOR_BYTES: number = 2 << 20;
/** The limit in a process that has set none. Node.js allows a heap of 2 GB or more. */
const UNLIMITED_BYTES: number = 1 << 30;
/**
 * Data that can spill to disk may fill only this share of the budget, as in sorts. The rest is kept for data that
 * cannot.
 */
const SHARE_OF_ALL = 0.75;

/**
 * Accounts for the memory of one pipeline, except that of its sorts.
 *
 * A pipeline never waits for memory. It holds some already, so two pipelines that waited could deadlock. When `tryAdd`
 * fails, the stage spills to disk or does without. When `add` fails, the pipeline ends with `MEMORY_LIMIT`.
 */
export class PipelineMemory {
  readonly #budget: MemoryBudget;
  readonly #quota: MemoryQuota | undefined;
  readonly #maxBytes: number;
  readonly #isShared: boolean;
  readonly #held: Reservation;
  /** Each empties a cache, and closes its memory. */
  readonly #evictions = new Set<() => void>();

  constructor(space: SortSpace) {
    const { memory, decoding, quota } = space;
    this.#held = chargeQuery(space, 0);
    this.#quota = quota;
    this.#budget = memory;
    this.#maxBytes = decoding?.maxBytes ?? UNLIMITED_BYTES;
    this.#isShared = decoding !== undefined;
  }

  /** @param at The place of the stage, for messages. */
  reserve(at: string): StageMemory {
    let bytes = 0;
    const tryAdd = (change: number, isNeeded: boolean): boolean => {
      const more = Math.max(change, -bytes); // sizes are estimates, so a stage may release too much
      if (more > 0 && isNeeded) this.#evictFor(more);
      if (more > 0 && !this.#hasRoom(more, isNeeded)) return false;
      if (more > 0 && isNeeded) this.#quota?.require(more);
      bytes += more;
      this.#held.add(more);
      return true;
    };
    return {
      tryAdd: (more) => tryAdd(more, false),
      add: (more) => {
        if (!tryAdd(more, true)) throw this.#noRoom(at, more);
      },
      release: () => void tryAdd(-bytes, true),
    };
  }

  /** @param evict Is called if a stage would fail for lack of memory. It must close the result. */
  reserveCache(at: string, evict: () => void): CacheMemory {
    const memory = this.reserve(at);
    this.#evictions.add(evict);
    const cache = {
      isClosed: false,
      tryAdd: (bytes: number) => !cache.isClosed && memory.tryAdd(bytes),
      close: () => {
        cache.isClosed = true;
        this.#evictions.delete(evict);
        memory.release();
      },
    };
    return cache;
  }

  /** Gives everything back. The stages' calls have no effect afterwards. */
  close(): void {
    this.#held.release();
  }

  #evictFor(bytes: number): void {
    if (this.#evictions.size === 0) return;
    for (const evict of this.#evictions) {
      if (this.#hasRoom(bytes, true) && this.#quota?.hasSpare(bytes) !== false) return;
      evict();
    }
  }

  #hasRoom(bytes: number, isNeeded: boolean): boolean {
    const { usedBytes, limitBytes } = this.#budget;
    const held = this.#held.bytes + bytes;
    if (!isNeeded && this.#quota?.hasSpare(bytes) === false) return false;
    if (held <= (isNeeded ? FLOOR_BYTES : FLOOR_BYTES / 2)) return true;
    if (isNeeded)
      return held <= this.#maxBytes && (!this.#isShared || usedBytes + bytes <= limitBytes);
    return (
      held <= Math.min(this.#maxBytes, limitBytes) / 2 &&
      usedBytes + bytes <= limitBytes * SHARE_OF_ALL
    );
  }

  #noRoom(at: string, bytes: number): KvsError {
    const limitBytes = this.#maxBytes;
    const isOwn = this.#held.bytes + bytes > limitBytes;
    const problem = isOwn
      ? `the pipeline exceeds its memory limit of ${limitBytes} bytes; collect fewer or smaller values`
      : "other requests are using the memory that the pipeline needs; try again later";
    const details = { limitBytes, mongoCode: 146 };
    return new KvsError("MEMORY_LIMIT", `at ${at}: ${problem}`, { outcome: "none", details });
  }
}

/** The memory of something that a stage can do without. Once closed, it has no room. */
export interface CacheMemory extends Pick<StageMemory, "tryAdd"> {
  readonly isClosed: boolean;
  close(): void;
}

/** The memory of one stage. Amounts are integers; a negative one gives memory back. */
export interface StageMemory {
  /**
   * Reserves memory that the stage can do without, for example by spilling to disk. Returns false if there is no room.
   */
  tryAdd(bytes: number): boolean;
  /** @throws {KvsError} `MEMORY_LIMIT`. */
  add(bytes: number): void;
  /** Releases all memory of the stage. The stage may reserve more afterwards. */
  release(): void;
}
