/** Runs before each test file. */
import { configureGlobal } from "fast-check";
import { afterAll, beforeEach, expect } from "vitest";
import { hasProc, readProcessStat } from "./process-stat.ts";
import { FIRST_SEED, repeats } from "./seeds.ts";

// Property tests have a fixed seed, so that every run tries the same values. The deep run has a new seed and more runs.
configureGlobal({ seed: FIRST_SEED ?? repeats(1), numRuns: repeats(100) });

// `toEqual` walks through arrays of bytes element by element, several times. It is left to say where they differ.
expect.addEqualityTesters([
  (one: unknown, other: unknown) =>
    one instanceof Uint8Array &&
    other instanceof Uint8Array &&
    one.constructor === other.constructor &&
    Buffer.compare(one, other) === 0
      ? true
      : undefined,
]);

// Stripped types leave every position as it is. Without maps, modules load and errors are made faster.
process.setSourceMapsEnabled(false);

// The tag's own option `skip` would not do, because `test.skipIf(false)` overrides it.
beforeEach(({ task, skip }) => skip(task.tags?.includes("deep") === true && repeats(1) === 1));

// For the report of tools/tidy. These hooks are registered first, so they run after the test's own cleanup.
const fileStartMs = usedCpuMs();
// oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern for the fixtures
afterAll(({}, file) => {
  Object.assign(file.meta, { cpuMs: usedCpuMs() - fileStartMs });
});
beforeEach(({ task, onTestFinished }) => {
  const startMs = usedCpuMs();
  onTestFinished(() => {
    Object.assign(task.meta, { cpuMs: usedCpuMs() - startMs });
  });
});

/** The CPU time of this process so far. On Linux, it includes the child processes that have ended. */
function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  const childrenMs = hasProc ? readProcessStat(process.pid).endedChildrenMs : 0;
  return Math.round((user + system) / 1000) + childrenMs;
}
