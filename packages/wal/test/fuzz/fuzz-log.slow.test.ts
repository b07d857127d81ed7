import { expect, test } from "vitest";

import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { fuzzLog } from "./fuzz-log.ts";

const INPUTS = 12_500;
const SEEDS = seeds(1);
/** Some seconds, on a machine that is not busy. */
const TIMEOUT_MS = 300_000;
const READ: readonly string[] = ["whole", "shorter", "forged", "torn", "clean"];

test.each(SEEDS)(
  "whatever is done to a log's bytes, reading it gives a typed error or the right records (seed %i)",
  async (seed) => {
    const outcomes = await fuzzLog({ inputs: INPUTS, seed });
    for (const outcome of [...READ, "WAL_DAMAGED", "WAL_NOT_AUTHENTIC", "WAL_KEY_UNKNOWN"]) {
      expect(outcomes.get(outcome)).toBeGreaterThanOrEqual(2);
    }
  },
  TIMEOUT_MS,
);
