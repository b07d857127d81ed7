import { IndexCaches } from "@kvs/env";
import { expect, test } from "vitest";
import { ChoiceCache } from "../../src/plans/choice-cache.ts";

test("the choices of all collections are bounded together, and the database with most loses its own", () => {
  const caches = new IndexCaches(100_000);
  const collectionOf = (owner: string): ChoiceCache => {
    const choices = new ChoiceCache();
    choices.set("shape", 17, 1, { caches, owner, user: 1 });
    return choices;
  };

  const quiet = collectionOf("quiet");
  const loud = Array.from({ length: 100 }, () => collectionOf("loud"));

  expect(quiet.get("shape")?.index).toBe(17);
  expect(loud.filter((choices) => choices.get("shape")).length).toBeLessThan(24);
  expect(loud.at(-1)!.get("shape")?.index).toBe(17);
});
