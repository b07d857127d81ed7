import { expect, test } from "vitest";
import { migrationsScenario } from "../src/scenarios/migrations.ts";
import { runOneRound } from "./one-round.ts";

test("processes that start at once migrate each document once, through a kill of the one that migrates", async () => {
  const result = await runOneRound(migrationsScenario("short"));

  expect(result).toMatchObject({ rounds: 1, violations: [] });
});
