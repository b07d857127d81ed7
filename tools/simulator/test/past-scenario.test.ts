import { expect, test } from "vitest";
import { pastScenario } from "../src/scenarios/past.ts";

test.each([
  ["one process", 1],
  ["a cluster", 2],
])("the past of %s stays as it was across crashes", { timeout: 600_000 }, async (_name, seed) => {
  const { violations, probes } = await pastScenario.run(seed, {});

  expect(violations).toEqual([]);
  expect([...probes.keys()]).toContain("cluster.past.read");
});
