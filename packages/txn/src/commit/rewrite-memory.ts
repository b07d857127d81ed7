import { type Clock, MemoryBudget, type Reservation } from "@kvs/env";
import { MAIN_TREE } from "../base/batch-format.ts";
import {
  LONG_BYTES,
  NOTHING_TO_RELEASE,
  type ReaderMemory,
  ValueMemory,
} from "../trees/value-memory.ts";
import { lockKeyOf } from "../isolation/lock-key.ts";
import { type LockTable } from "../isolation/lock-table.ts";
import { AutocommitWrite } from "./autocommit-write.ts";

/** The long value that a write has memory for. */
interface Held {
  readonly lockKey: string;
  readonly valueBytes: number;
  readonly inPool: Reservation;
  readonly inRequests: Reservation;
}

/**
 * Memory for autocommit writes that read a long value. A request of some bytes changes a document of 15 MB, and holds
 * four copies of it until the write is decided.
 *
 * 1. A write takes the memory before it reads the value, and keeps it until it ends.
 * 2. It holds locks, so it does not wait for the memory of requests, which may wait for these. It waits for
 *    other such writes, in turns by owner. While none of these is submitted, they may wait for it: then it goes on as
 *    `ValueMemory` says.
 * 3. It holds memory for one value, and none while it waits: for one of more than twice the length it gives that
 *    back first. Its other long values count as those of any reader under locks.
 * 4. A write that is submitted never waits. Later ones may hold the memory, and be queued behind it in the commit pipeline.
 */
export class RewriteMemory {
  readonly #locks: LockTable;
  readonly #share: ValueMemory;
  readonly #all: ValueMemory;
  readonly #held = new Map<AutocommitWrite, Held>();

  constructor(memory: MemoryBudget, clock: Clock, locks: LockTable) {
    this.#locks = locks;
    const share = new MemoryBudget("rewrites", memory);
    this.#share = new ValueMemory(share, clock, () => [...this.#held.keys()].some(isSubmitted));
    this.#all = new ValueMemory(memory, clock);
  }

  /** As `ReadOptions.memoryFor`, for the write that has locked this key of the main tree. */
  memoryFor(key: Uint8Array, valueBytes: number): ReaderMemory | undefined {
    if (valueBytes <= LONG_BYTES) return undefined;
    const lockKey = lockKeyOf(MAIN_TREE, key);
    const write = this.#locks.holderOf(lockKey);
    if (!(write instanceof AutocommitWrite) || isSubmitted(write)) return undefined;
    const held = this.#held.get(write);
    if (held?.lockKey === lockKey) return TAKEN;
    if (held !== undefined && valueBytes <= 2 * held.valueBytes) return undefined;
    this.release(write);
    const hold = (inPool: Reservation): (() => void) => {
      // While a read waited, its write may have ended, or got memory by another read.
      if (write.isDecided || this.#held.has(write)) this.#share.releaseLater(inPool);
      else {
        const inRequests = this.#all.charge(valueBytes);
        this.#held.set(write, { lockKey, valueBytes, inPool, inRequests });
      }
      return NOTHING_TO_RELEASE; // rule 1
    };
    return {
      tryTake: () => {
        const inPool = this.#share.tryTake(valueBytes);
        return inPool && hold(inPool);
      },
      take: async (_, owner) => hold(await this.#share.take(valueBytes, owner)),
    };
  }

  /** Gives back what a write holds. Call it when the write has ended, however it did. */
  release(write: AutocommitWrite): void {
    const held = this.#held.get(write);
    if (held === undefined) return;
    this.#held.delete(write);
    // Request memory first, so that requests that wait are not passed by the next write.
    this.#all.releaseLater(held.inRequests, held.inPool);
  }
}

function isSubmitted(write: AutocommitWrite): boolean {
  return write.link.batch !== undefined;
}

/** For a value that is read again, as after a page was missing. */
const TAKEN: ReaderMemory = {
  tryTake: () => NOTHING_TO_RELEASE,
  take: () => Promise.resolve(NOTHING_TO_RELEASE),
};
