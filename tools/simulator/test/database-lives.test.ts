import { expect, test } from "vitest";
import { runDatabaseLives } from "../src/scenarios/storage/database-lives.ts";

test("a database keeps its promises through crashes and jumps of its clock", async () => {
  for (let seed = 1; seed <= 12; seed++) expect(await runDatabaseLives(seed)).toEqual([]);
});
