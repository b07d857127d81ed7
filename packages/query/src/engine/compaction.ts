import { type Clock, Mutex } from "@kvs/env";
import { type Batch, type Batches, type CompactionResult } from "@kvs/protocol";
import { type Store } from "@kvs/txn";

/** So long a step waits for the end of a compaction: well below the timeout of a request. */
const STEP_WAIT_MS = 1000;

/**
 * Returns a function that compacts a store. Calls run one after the other, because a compaction that began earlier may
 * have passed what the caller has deleted since.
 */
export function storeCompaction(store: Store): () => Promise<CompactionResult> {
  const calls = new Mutex();
  return () =>
    calls.run(async () => {
      const before = store.stats().fileBytes;
      await store.compact();
      const bytesFreed = Math.max(0, before - store.stats().fileBytes);
      return { bytesFreed, node: undefined, askedNodes: [] };
    });
}

/** The answer to `compact`: empty steps while it works, then its result. Closing it does not end the compaction. */
export class CompactionSteps implements Batches<CompactionResult> {
  readonly #clock: Clock;
  readonly #compact: () => Promise<CompactionResult>;
  #result: Promise<CompactionResult> | undefined;

  constructor(clock: Clock, compact: () => Promise<CompactionResult>) {
    this.#clock = clock;
    this.#compact = compact;
  }

  async next(): Promise<Batch<CompactionResult>> {
    this.#result ??= this.#compact();
    const { promise: waited, resolve } = Promise.withResolvers<undefined>();
    const timer = this.#clock.schedule(STEP_WAIT_MS, () => resolve(undefined));
    try {
      const result = await Promise.race([this.#result, waited]);
      return result === undefined ? { items: [], isEnd: false } : { items: [result], isEnd: true };
    } finally {
      timer.cancel();
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
