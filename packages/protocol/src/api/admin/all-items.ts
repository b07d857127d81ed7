import type { Batches } from "../../executors/executor.ts";
import { CURSOR_BATCH_BYTES, CURSOR_BATCH_DEFAULT } from "../../base/limits.ts";

/** Reads a list of administration to its end. */
export async function allItems<T>(batches: Batches<T>): Promise<T[]> {
  const all: T[] = [];
  for (let isEnd = false; !isEnd;) {
    const batch = await batches.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
    all.push(...batch.items);
    isEnd = batch.isEnd;
  }
  return all;
}
