/** Runs one seed of some scenarios. registry.deep.test.ts replays many seeds of each. */
import { expect, test } from "vitest";
import { scenarios } from "../src/registry.ts";
import { firstRunOf, firstSeedOf, record } from "./seed-runs.ts";

/** These are replayed to show that a seed decides the whole run. */
const REPLAYED = new Set(["cluster", "raft", "shared", "transactions"]);
/** The other tests of these scenarios use fixed knobs. */
const RUN_ONCE = new Set(["across", "backup", "regions", "standby"]);

test.each(scenarios.filter(({ name }) => REPLAYED.has(name)))(
  "the scenario $name finds no violation, and gives the same run twice",
  { timeout: 600_000 },
  async (run) => {
    const first = await firstRunOf(run);

    expect(first.violations).toEqual([]);
    expect(await record(run, firstSeedOf(run))).toEqual(first);
  },
);

test.each(scenarios.filter(({ name }) => RUN_ONCE.has(name)))(
  "the scenario $name finds no violation",
  { timeout: 600_000 },
  async (run) => {
    expect((await firstRunOf(run)).violations).toEqual([]);
  },
);
