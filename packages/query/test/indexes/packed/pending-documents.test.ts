import { MemoryBudget } from "@kvs/env";
import { InstantWorld } from "@kvs/sim";
import { expect, test } from "vitest";
import { newPackingMemory } from "../../../src/engine/index-packer.ts";
import { openEngine } from "../../../src/engine/open-database.ts";
import { newStorage } from "../../fixture.ts";
import { type Things } from "../fixture.ts";
import { search, tagged } from "./fixture.ts";
import { useTagKind } from "./tag-kind.ts";

useTagKind();

test("a search derives from its transaction's writes at most half of a server's memory for requests", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const memory = new MemoryBudget(150 << 20);
    const { engine } = await openEngine(Object.assign(given, { memory }), { path: "data" });
    const database = engine.database("default");
    await database.collection("things").createIndex({ tag: 1 });
    const things: Things = (await database.begin()).collection("things");

    await things.insertMany(tagged(1, "large"));
    expect(await search(things, "large")).toEqual([0]);
    await things.insertMany(tagged(1, "large", 1));

    await expect(search(things, "large")).rejects.toThrow(`take more than ${75 << 20} bytes`);
    expect(memory.usedBytes).toBe(0);
  }));

test("the packers of a small server make one step at a time", () => {
  const [small, large] = [newPackingMemory(150 << 20), newPackingMemory(1 << 30)];

  expect([small.limitBytes >> 20, large.limitBytes >> 20]).toEqual([48, 96]);
});
