import { type Clock, MemoryBudget } from "@kvs/env";
import { MAIN_TREE } from "../batch-format.ts";
import { type ReaderMemory, ValueMemory } from "../store-reads.ts";
import { keyName } from "./key-name.ts";
import { type LockTable } from "./lock-table.ts";
import { SingleWrite } from "./single-writes.ts";

/** Of the memory of all requests. */
const SHARE = 1 / 2;

/** The long value that a write has memory for. */
interface Held {
  readonly name: string;
  readonly valueBytes: number;
}

/**
 * Memory for single writes that read a long value. A request of some bytes changes a document of 15 MB, and holds
 * four copies of it until the write is decided.
 *
 * 1. A write takes the memory before it reads the value, and keeps it until it ends.
 * 2. It holds locks, so it does not wait for the memory of requests, which may wait for these. It waits for
 *    other such writes. While none of these is submitted, they may wait for it: then it goes on as `ValueMemory` says.
 * 3. It waits once. Its further long values count as those of any reader under locks.
 */
export class RewriteMemory {
  readonly #locks: LockTable;
  readonly #share: ValueMemory;
  readonly #all: ValueMemory;
  readonly #held = new Map<SingleWrite, Held>();

  constructor(memory: MemoryBudget, clock: Clock, locks: LockTable) {
    this.#locks = locks;
    const share = new MemoryBudget(Math.ceil(memory.limitBytes * SHARE));
    this.#share = new ValueMemory(share, clock, () => [...this.#held.keys()].some(isSubmitted));
    this.#all = new ValueMemory(memory, clock);
  }

  /** As `ReadOptions.memoryFor`, for the write that has locked this key of the main tree. */
  memoryFor(key: Uint8Array): ReaderMemory | undefined {
    const name = keyName(MAIN_TREE, key);
    const write = this.#locks.holderOf(name);
    if (!(write instanceof SingleWrite) || isSubmitted(write)) return undefined;
    const held = this.#held.get(write);
    if (held !== undefined) return held.name === name ? TAKEN : undefined;
    return {
      tryTake: (valueBytes) => {
        const isTaken = this.#share.tryTake(valueBytes);
        if (isTaken) this.#hold(write, { name, valueBytes });
        return isTaken;
      },
      take: async (valueBytes) => {
        await this.#share.take(valueBytes);
        this.#hold(write, { name, valueBytes });
      },
      give: () => undefined, // rule 1
    };
  }

  /** The write has ended, however it did. */
  end(write: SingleWrite): void {
    const held = this.#held.size === 0 ? undefined : this.#held.get(write);
    if (held === undefined) return;
    this.#held.delete(write);
    this.#share.give(held.valueBytes);
    this.#all.give(held.valueBytes);
  }

  #hold(write: SingleWrite, held: Held): void {
    // While a read waited, its write may have ended, or got memory by another read.
    if (write.isDecided || this.#held.has(write)) return this.#share.give(held.valueBytes);
    this.#held.set(write, held);
    this.#all.charge(held.valueBytes);
  }
}

function isSubmitted(write: SingleWrite): boolean {
  return write.batch !== undefined;
}

/** For a value that is read again, as after a page was missing. */
const TAKEN: ReaderMemory = {
  tryTake: () => true,
  take: () => Promise.resolve(),
  give: () => undefined,
};
