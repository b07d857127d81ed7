import { describe, expect, test } from "vitest";
import { seeds } from "../../toolchain/seeds.ts";
import { scenarios } from "../src/registry.ts";
import { firstRunOf, firstSeedOf, record } from "./seed-runs.ts";

describe.each(scenarios)("the scenario $name", { timeout: 600_000 }, (scenario) => {
  const firstSeed = firstSeedOf(scenario);

  test.each(seeds(1).map((number) => firstSeed + number - 1))(
    "finds no violation with seed %i, and gives the same run twice",
    async (seed) => {
      const first = await (seed === firstSeed ? firstRunOf(scenario) : record(scenario, seed));

      expect(first.violations).toEqual([]);
      expect(await record(scenario, seed)).toEqual(first);
    },
  );
});
