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
 * Has V8 optimize a function after fewer calls. By default, a short request reaches its final cost
 * only after some 16,000 calls.
 */
const COMPILER_FLAGS = [
  ["--invocation-count-for-maglev", 100],
  ["--invocation-count-for-turbofan", 500],
] as const;

/**
 * Sets V8's collector and compilers for a server that may take so much memory, from the next turn on.
 *
 * V8 reads these flags at each use (pretenuring-handler.cc, compilation-dependencies.cc, heap-controller.cc,
 * tiering-manager.cc). They are set after the start, because V8 rejects the bytecode that
 * Node.js and this server have saved once a flag differs.
 */
export function tuneV8(memoryBytes: number): void {
  setImmediate(() => {
    const { execArgv } = process;
    const flags = [...collectorFlags(memoryBytes, execArgv), ...compilerFlags(execArgv)];
    for (const flag of flags) setFlagsFromString(flag);
  });
}

/** The flags for a process that may take so much memory, and that was started with these. */
export function collectorFlags(memoryBytes: number, given: readonly string[]): string[] {
  if (isGiven(GROWTH_FLAG, given) || memoryBytes < GROWTH_FROM_BYTES) return [YOUNG_FLAG];
  return [YOUNG_FLAG, `${GROWTH_FLAG}=${GROWTH_PERCENT}`];
}

/** The compilers' flags for a process that was started with the flags `given`. */
export function compilerFlags(given: readonly string[]): string[] {
  return COMPILER_FLAGS.filter(([name]) => !isGiven(name, given)).map((flag) => flag.join("="));
}

function isGiven(name: string, given: readonly string[]): boolean {
  return given.some((flag) => flag.replaceAll("_", "-").startsWith(name));
}
