/** Replays one seed of most scenarios. registry.deep.test.ts replays many seeds of each. */
import { expect, test } from "vitest";
import { scenarios } from "../src/registry.ts";
import { FOCUSES } from "../src/scenarios/model/focuses.ts";
import { firstRunOf, firstSeedOf, record } from "./seed-runs.ts";

/** The tests of these scenarios run their listed seeds once, and only the deep tier replays them. */
const EXPENSIVE = new Set(["storage", "queues", ...Object.keys(FOCUSES)]);
const RUNS = scenarios.filter(({ name }) => !EXPENSIVE.has(name));

test.each(RUNS)(
  "the scenario $name finds no violation, and gives the same run twice",
  { timeout: 600_000 },
  async (run) => {
    const first = await firstRunOf(run);

    expect(first.violations).toEqual([]);
    expect(await record(run, firstSeedOf(run))).toEqual(first);
  },
);
