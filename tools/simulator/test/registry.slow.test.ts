/** Replays one seed of each scenario. registry.deep.test.ts replays many, and those of every focus. */
import { expect, test } from "vitest";
import { scenarios } from "../src/registry.ts";
import { FOCUSES } from "../src/scenarios/model/focuses.ts";
import { firstRunOf, firstSeedOf, record } from "./seed-runs.ts";
import { SHORT_STORAGE } from "./storage-runs.ts";

/** The scenario `model` has the features of its other focuses, which model.slow.test.ts runs once. */
const RUNS = scenarios
  .filter(({ name }) => name === "model" || !Object.hasOwn(FOCUSES, name))
  .map((scenario) => (scenario.name === "storage" ? SHORT_STORAGE : scenario));

test.each(RUNS)(
  "the scenario $name finds no violation, and gives the same run twice",
  { timeout: 600_000 },
  async (run) => {
    const first = await firstRunOf(run);

    expect(first.violations).toEqual([]);
    expect(await record(run, firstSeedOf(run))).toEqual(first);
  },
);
