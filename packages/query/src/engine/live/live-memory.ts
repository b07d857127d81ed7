import { KvsError, MemoryBudget, SUBJECT_SHARE, groupOfOwner } from "@kvs/env/internal";

/** Of a server's memory for requests. Live queries hold theirs for long, so most of it stays for others. */
const SHARE = 1 / 4;
/** Where the environment has no budget, as after `open()`. */
const LIMIT_BYTES: number = 256 << 20;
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
  readonly #budget: MemoryBudget | undefined;
  readonly #limitBytes: number;
  /** It has room for the growth beyond the limit. */
  readonly #held: MemoryBudget;

  constructor(budget: MemoryBudget | undefined, reclaim: LiveMemory["reclaim"]) {
    this.#budget = budget;
    this.#limitBytes = budget === undefined ? LIMIT_BYTES : Math.floor(budget.limitBytes * SHARE);
    this.resultBytesMax = Math.min(RESULT_BYTES_MAX, Math.floor(this.#limitBytes / 3));
    this.#held = new MemoryBudget(Math.max(1, Math.floor(this.#limitBytes * GROWTH_FACTOR)));
    this.reclaim = reclaim;
  }

  get usedBytes(): number {
    return this.#held.usedBytes;
  }

  heldBy(owner: string): number {
    return this.#held.heldBy(owner);
  }

  /** Counts bytes that are taken already for another owner. */
  move(bytes: number, from: string, to: string): void {
    this.#held.give(bytes, from);
    this.#held.charge(bytes, to);
  }

  /** @param isNew Whether the query has given no result yet. */
  hasRoom(bytes: number, isNew: boolean, owner: string | undefined): boolean {
    const held = this.#held;
    if (!isNew) return held.fits(bytes, owner);
    if (owner === undefined) return held.usedBytes + bytes <= this.#limitBytes;
    return held.heldBy(owner) + bytes <= this.#newShareOf(owner);
  }

  /** @throws {KvsError} `MEMORY_LIMIT` unless it `hasRoom`. */
  take(bytes: number, isNew: boolean, owner: string | undefined): void {
    if (!this.hasRoom(bytes, isNew, owner)) {
      const limitBytes = owner === undefined ? this.#limitBytes : this.#newShareOf(owner);
      const whose = owner === undefined ? "all live queries" : `the live queries of ${owner}`;
      const message =
        `not enough memory for this live query: the results of ${whose} are limited to ${limitBytes} bytes in ` +
        "total; keep fewer or smaller live queries open, or give the server more memory";
      throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { limitBytes } });
    }
    this.#held.charge(bytes, owner);
    this.#budget?.charge(bytes);
  }

  give(bytes: number, owner: string | undefined): void {
    this.#held.give(bytes, owner);
    this.#budget?.give(bytes);
  }

  #newShareOf(owner: string): number {
    const group = groupOfOwner(owner);
    if (group !== undefined) {
      const leftBytes = this.#newShareOf(group) - this.heldBy(group) + this.heldBy(owner);
      return Math.floor(SUBJECT_SHARE * Math.max(0, leftBytes));
    }
    const othersBytes = this.#held.usedBytes - this.#held.heldBy(owner);
    return Math.floor(NEW_SHARE * Math.max(0, this.#limitBytes - othersBytes));
  }
}
