import { expect, test } from "vitest";
import { startGateway } from "../world.ts";

/** 50 documents with this list have more values than one expression may. */
const NUMBERS = Array.from({ length: 500 }, () => 1);
const NAMES = Array.from({ length: 50 }, (_, at) => `c${at + 10}`);

test("lists that the gateway makes are filtered in their order, however many values they have", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  await db.setProfilingLevel("all");
  for (const name of NAMES) await db.createCollection(name, { validator: { n: { $in: NUMBERS } } });

  const profile = await db.collection("system.profile").find({ op: "command" }).toArray();
  const listed = await db.listCollections({ name: { $ne: "c10" } }).toArray();

  expect(profile.map(({ command }) => command.create)).toEqual(NAMES);
  expect(listed.map(({ name }) => name)).toEqual(NAMES.slice(1));
});
