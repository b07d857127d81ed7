import { expect, test } from "vitest";
import { tenantsScenario } from "../src/scenarios/tenants.ts";
import { runOneRound } from "./one-round.ts";

test("a quiet tenant is served beside one that meets its shares, and the server stays within its memory", async () => {
  const { rounds, violations, counts } = await runOneRound(tenantsScenario("least"));

  expect({ rounds, violations }).toEqual({ rounds: 1, violations: [] });
  expect(counts["calls of the quiet tenant"]).toBeGreaterThan(100);
  expect(counts["TXN_OVERLOADED"]).toBeGreaterThan(0);
});
