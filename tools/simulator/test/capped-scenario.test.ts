import { expect, test } from "vitest";
import { cappedScenario } from "../src/scenarios/capped.ts";

test.each([
  ["one process that crashes", 1],
  ["a cluster", 4],
])("tailable cursors miss nothing, and inserts keep their order, in %s", async (_, seed) => {
  expect((await cappedScenario.run(seed, {})).violations).toEqual([]);
});
