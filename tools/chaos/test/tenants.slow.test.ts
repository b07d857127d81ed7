import { expect, test } from "vitest";
import { tenantsScenario } from "../src/scenarios/tenants.ts";
import { runRounds } from "./one-round.ts";

test("a quiet tenant is served beside one that meets its shares, and the server stays within its memory, with and without a network thread", async () => {
  const { rounds, violations, counts } = await runRounds(tenantsScenario("least"), 2);

  expect({ rounds, violations }).toEqual({ rounds: 2, violations: [] });
  expect(counts["calls of the quiet tenant"]).toBeGreaterThan(100);
  expect(counts["TXN_OVERLOADED"]).toBeGreaterThan(0);
});
