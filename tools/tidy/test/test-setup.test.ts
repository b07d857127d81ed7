import { integer, readConfigureGlobal, sample } from "fast-check";
import { expect, test } from "vitest";
import { FIRST_SEED, repeats } from "../../toolchain/seeds.ts";

test("property tests draw the same values in every run with the same first seed", () => {
  const seed = FIRST_SEED ?? repeats(1);

  expect(readConfigureGlobal()).toMatchObject({ seed, numRuns: repeats(100) });
  expect(sample(integer())).toEqual(sample(integer()));
});

// run-tier.slow.test.ts runs this file with these variables set.
test.for(["KVS_URL", "HTTPS_PROXY", "npm_lifecycle_event"])("tests do not inherit %s", (name) => {
  expect(process.env[name]).toBeUndefined();
});
