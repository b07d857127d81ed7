import { expect, test } from "vitest";
import { sharedScenario } from "../src/scenarios/shared-folder.ts";

test("processes that share a folder write once across kills", { timeout: 600_000 }, async () => {
  const { violations, operations, faults } = await sharedScenario.run(1, {});

  expect(violations).toEqual([]);
  expect(operations).toBeGreaterThan(100);
  expect(faults.get("process.kill")).toBeGreaterThan(2);
});
