import { expect, test } from "vitest";
import { hasTurn } from "../../../vitest.config.ts";
import { runDatabaseLives } from "../src/scenarios/storage/database-lives.ts";

test("a database keeps its promises through crashes and jumps of its clock", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    if (hasTurn(seed, 4)) expect(await runDatabaseLives(seed)).toEqual([]);
  }
});
