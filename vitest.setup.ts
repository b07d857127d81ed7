/** Gives the property tests of a package the seed of the commit, so that a failure comes again. `TEST_TURN=all` draws new ones. */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";

const FAST_CHECK = "node_modules/fast-check/lib/fast-check.js";
const seed = Number(process.env["TEST_TURN"]);

if (Number.isInteger(seed) && existsSync(FAST_CHECK)) {
  const { configureGlobal } = (await import(pathToFileURL(FAST_CHECK).href)) as {
    readonly configureGlobal: (parameters: { readonly seed: number }) => void;
  };
  configureGlobal({ seed });
}

// Stripped types leave every position as it is. Without maps, modules load and errors are made faster.
process.setSourceMapsEnabled(false);
