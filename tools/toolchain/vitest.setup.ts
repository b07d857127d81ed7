/** Runs before the tests of each package. */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { afterEach, beforeAll, expect } from "vitest";
import { processorMs } from "../tidy/src/processor-time.ts";
import { repeats } from "./seeds.ts";

const FAST_CHECK = "node_modules/fast-check/lib/fast-check.js";

// Property tests have a fixed seed, so that every run tries the same values. The deep run has another seed and more runs.
if (existsSync(FAST_CHECK)) {
  const { configureGlobal } = (await import(pathToFileURL(FAST_CHECK).href)) as {
    readonly configureGlobal: (parameters: {
      readonly seed: number;
      readonly numRuns: number;
    }) => void;
  };
  configureGlobal({ seed: repeats(1), numRuns: repeats(100) });
}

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

// A test is charged with the processor time since the test before it ended, so the first test of a file pays for its fixtures.
let chargedMs = 0;
beforeAll(() => {
  chargedMs = processorMs();
});
afterEach(({ task }) => {
  const usedMs = processorMs() - chargedMs;
  chargedMs += usedMs;
  Object.assign(task.meta, { processorMs: Math.round(usedMs) });
});

// Stripped types leave every position as it is. Without maps, modules load and errors are made faster.
process.setSourceMapsEnabled(false);
