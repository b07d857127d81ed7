import { expect, test } from "vitest";
import { seriesScenario } from "../src/scenarios/series.ts";

test.each([
  ["one process that crashes", 1],
  ["a cluster", 8],
])("a time series equals an ordinary collection and its own feed, in %s", async (_, seed) => {
  expect((await seriesScenario.run(seed, {})).violations).toEqual([]);
});
