import { expect, test } from "vitest";
import { seeds } from "../../toolchain/seeds.ts";
import { runDatabaseLives } from "../src/scenarios/storage/database-lives.ts";

test("a database keeps its promises through crashes and jumps of its clock", async () => {
  for (const seed of seeds(3)) {
    const { violations, rowsWithLengths } = await runDatabaseLives(seed);

    expect(violations).toEqual([]);
    expect(rowsWithLengths).toBeGreaterThan(0);
  }
});
