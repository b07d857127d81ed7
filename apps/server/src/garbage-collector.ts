import { setFlagsFromString } from "node:v8";

/**
 * Has V8 make all objects in its young space. Otherwise it makes them in the old space wherever most have once outlived a
 * collection, as those of a long batch do; and each of them then keeps a whole request in memory until the next full
 * collection.
 */
const YOUNG_FLAG = "--no-allocation-site-pretenuring";
/**
 * Lets the old space grow to three times what is alive before the next full collection. Left to itself V8 takes 1.1 to 4
 * times, and for the small heap of a server so little that it collects once a second under writes.
 */
const GROWTH_FLAG = "--heap-growing-percent";
const GROWTH_PERCENT = 200;
/** If the server has less, the 20 to 35 MB that this takes matter more than the time. */
const GROWTH_FROM_BYTES = 2 * 1024 ** 3;

/**
 * Sets V8's collector for a server that may take so much memory, from the next turn on.
 *
 * V8 reads these flags at each use (pretenuring-handler.cc, compilation-dependencies.cc, heap-controller.cc). They are set
 * after the start, because V8 rejects the bytecode that Node.js and this server have saved once a flag differs.
 */
export function tuneGarbageCollector(memoryBytes: number): void {
  setImmediate(() => {
    for (const flag of collectorFlags(memoryBytes, process.execArgv)) setFlagsFromString(flag);
  });
}

/** The flags for a process that may take so much memory, and that was started with these. */
export function collectorFlags(memoryBytes: number, given: readonly string[]): string[] {
  const isGiven = given.some((flag) => flag.replaceAll("_", "-").startsWith(GROWTH_FLAG));
  if (isGiven || memoryBytes < GROWTH_FROM_BYTES) return [YOUNG_FLAG];
  return [YOUNG_FLAG, `${GROWTH_FLAG}=${GROWTH_PERCENT}`];
}
