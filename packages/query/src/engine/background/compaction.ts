import { Mutex } from "@kvs/env";
import { type CompactionResult } from "@kvs/protocol";
import { type Store } from "@kvs/txn";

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
