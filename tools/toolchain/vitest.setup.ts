/** Runs before each test file. */
import { configureGlobal } from "fast-check";
import { expect } from "vitest";
import { repeats } from "./seeds.ts";

// Property tests have a fixed seed, so that every run tries the same values. The deep run has another seed and more runs.
configureGlobal({ seed: repeats(1), numRuns: repeats(100) });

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
