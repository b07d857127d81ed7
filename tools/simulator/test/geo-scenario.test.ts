import { expect, test } from "vitest";
import { geoScenario } from "../src/scenarios/geo.ts";

test("geospatial indexes give what scans give across crashes", { timeout: 600_000 }, async () => {
  const { violations, probes } = await geoScenario.run(1, {});

  expect(violations).toEqual([]);
  expect([...probes.keys()]).toContain("cluster.found-by.$nearSphere");
});
