import { expect, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { tenantsScenario } from "../src/scenarios/tenants.ts";
import { runRounds } from "./one-round.ts";

/** The second round has a network thread. */
const ROUNDS = fixtureSize(1, 2);

test(
  "a quiet tenant is served beside one that meets its shares, and the server stays within its memory",
  { tags: "deep" },
  async () => {
    const { rounds, violations, counts } = await runRounds(tenantsScenario("least"), ROUNDS);

    expect({ rounds, violations }).toEqual({ rounds: ROUNDS, violations: [] });
    expect(counts["calls of the quiet tenant"]).toBeGreaterThan(100);
    expect(counts["TXN_OVERLOADED"]).toBeGreaterThan(0);
  },
);
