import { KvsError, MemoryBudget, SUBJECT_SHARE, groupOfOwner } from "@kvs/env/internal";

/** Open queries may grow beyond the limit, so that new ones which fill it do not end them. */
const GROWTH_FACTOR = 1.5;
/** The part of what other owners leave of the limit that one owner's new queries may fill. */
const NEW_SHARE = 1 / 2;
/** The whole result travels in one frame, and is written into it within one turn. */
const RESULT_BYTES_MAX: number = 16 << 20;

/** What the live queries of one engine hold. It counts towards the memory for requests, if there is such a budget. */
export class LiveMemory {
  /** Has the queries of an owner, or without one all queries, give back what they can do without. */
  readonly reclaim: (owner: string | undefined) => void;
  /** For one query, which holds its former result too while it runs again. */
  readonly resultBytesMax: number;
  /** Call `requireRoom` before a reservation in it grows. */
  readonly pool: MemoryBudget;
  /** The part of the pool that new queries may fill. */
  readonly #limitBytes: number;

  constructor(budget: MemoryBudget | undefined, reclaim: LiveMemory["reclaim"]) {
    this.pool = new MemoryBudget("liveResults", budget);
    this.#limitBytes = Math.floor(this.pool.limitBytes / GROWTH_FACTOR);
    this.resultBytesMax = Math.min(RESULT_BYTES_MAX, Math.floor(this.#limitBytes / 3));
    this.reclaim = reclaim;
  }

  /** @param isNew Whether the query has given no result yet. */
  hasRoom(bytes: number, isNew: boolean, owner: string | undefined): boolean {
    const held = this.pool;
    if (!isNew) return held.fits(bytes, owner);
    if (owner === undefined) return held.usedBytes + bytes <= this.#limitBytes;
    return held.heldBy(owner) + bytes <= this.#newShareOf(owner);
  }

  /** @throws {KvsError} `MEMORY_LIMIT` unless it `hasRoom`. */
  requireRoom(bytes: number, isNew: boolean, owner: string | undefined): void {
    if (this.hasRoom(bytes, isNew, owner)) return;
    const limitBytes = owner === undefined ? this.#limitBytes : this.#newShareOf(owner);
    const whose = owner === undefined ? "all live queries" : `the live queries of ${owner}`;
    const message =
      `not enough memory for this live query: the results of ${whose} are limited to ${limitBytes} bytes in ` +
      "total; keep fewer or smaller live queries open, or give the server more memory";
    throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { limitBytes } });
  }

  #newShareOf(owner: string): number {
    const group = groupOfOwner(owner);
    if (group !== undefined) {
      const leftBytes = this.#newShareOf(group) - this.pool.heldBy(group) + this.pool.heldBy(owner);
      return Math.floor(SUBJECT_SHARE * Math.max(0, leftBytes));
    }
    const othersBytes = this.pool.usedBytes - this.pool.heldBy(owner);
    return Math.floor(NEW_SHARE * Math.max(0, this.#limitBytes - othersBytes));
  }
}
