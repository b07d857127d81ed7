import { expect, test } from "vitest";
import { liveScenario } from "../src/scenarios/live.ts";

test("live queries on the nodes of a cluster equal a model", { timeout: 600_000 }, async () => {
  const { violations, probes } = await liveScenario.run(2, {});

  expect(violations).toEqual([]);
  expect([...probes.keys()]).toEqual(
    expect.arrayContaining(["cluster.live.entered", "cluster.live.left"]),
  );
});
