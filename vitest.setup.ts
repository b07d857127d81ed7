/** Runs before the tests of each package. */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { expect } from "vitest";

const FAST_CHECK = "node_modules/fast-check/lib/fast-check.js";
const seed = Number(process.env["TEST_TURN"]);

// Property tests get the seed of the commit, so that a failure comes again. `TEST_TURN=all` draws new ones.
if (Number.isInteger(seed) && existsSync(FAST_CHECK)) {
  const { configureGlobal } = (await import(pathToFileURL(FAST_CHECK).href)) as {
    readonly configureGlobal: (parameters: { readonly seed: number }) => void;
  };
  configureGlobal({ seed });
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

// Stripped types leave every position as it is. Without maps, modules load and errors are made faster.
process.setSourceMapsEnabled(false);
