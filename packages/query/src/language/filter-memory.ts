import { KvsError, MemoryBudget, type Reservation } from "@kvs/env";
import { type OwnedQuota } from "@kvs/protocol";

/** Smaller filters are bounded by the number of requests and cursors. */
const FREE_BYTES: number = 16 << 10;
/** The part of this memory that the only large filter of an owner must leave, if it is beyond the owner's share. */
const LEFT_SHARE = 1 / 8;

/**
 * Bounds what the compiled filters of running queries and open cursors hold together: a polygon of 1.5 MB takes 60 MB. The
 * filter exists when its size is known, so it cannot wait, and one too many is refused.
 */
export class FilterMemory {
  readonly #filters: MemoryBudget;

  constructor(requests: MemoryBudget) {
    this.#filters = new MemoryBudget("filters", requests);
  }

  /**
   * Counts a filter here, in the memory of requests, and in the quota of its caller.
   *
   * @returns `undefined` if the filter is small.
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  hold(bytes: number, quota: OwnedQuota | undefined): Reservation | undefined {
    if (bytes <= FREE_BYTES) return undefined;
    const owner = quota?.shareOwner;
    quota?.require(bytes);
    if (!this.#hasRoom(bytes, owner)) throw this.#noRoom(bytes, owner);
    return this.#filters.charge(bytes, owner, quota);
  }

  /** A filter that is alone may be larger, so that a small server can run the largest, one at a time. */
  #hasRoom(bytes: number, owner: string | undefined): boolean {
    const filters = this.#filters;
    if (filters.fits(bytes, owner)) return true;
    if (owner === undefined) return filters.usedBytes === 0;
    return filters.heldBy(owner) === 0 && filters.fits(bytes + filters.limitBytes * LEFT_SHARE);
  }

  #noRoom(bytes: number, owner: string | undefined): KvsError {
    const limitBytes = this.#filters.shareOf(owner);
    const message =
      `the filter needs ${bytes} bytes of memory, ` +
      `but the filters of all open queries${owner === undefined ? "" : ` of ${owner}`} ` +
      `are limited to ${limitBytes} bytes in total; ` +
      "close cursors, use smaller shapes and lists, or give the server more memory";
    const details = { bytes, limitBytes, mongoCode: 146 };
    return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
  }
}
