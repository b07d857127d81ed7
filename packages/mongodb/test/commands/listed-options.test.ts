/** The options that change nothing here. The listings are those of MongoDB 8.3. */
import type { Db } from "mongodb";
import { expect, test } from "vitest";
import { startGateway } from "../world.ts";

const IMAGES = { changeStreamPreAndPostImages: { enabled: true } };
const ENGINE = { storageEngine: { wiredTiger: { configString: "block_compressor=zstd" } } };
const ALL = { ...IMAGES, ...ENGINE, indexOptionDefaults: { storageEngine: { wiredTiger: {} } } };

async function optionsOf(db: Db, name: string): Promise<unknown> {
  return (await db.listCollections({ name }, { nameOnly: false }).next())!.options;
}

test("create lists them, also in a transaction, and they outlast other changes", async () => {
  await using world = await startGateway();
  const client = await world.connect();
  const db = client.db("shop");

  await db.command({ create: "a", ...ALL });
  await client.withSession((session) =>
    session.withTransaction(() => db.command({ create: "b", ...ALL }, { session })),
  );
  await db.command({ collMod: "a", validationLevel: "off" });
  await db
    .collection("b")
    .aggregate([{ $out: "a" }])
    .toArray();
  await db.renameCollection("a", "c");

  expect(await optionsOf(db, "b")).toEqual(ALL);
  expect(await optionsOf(db, "c")).toEqual({ ...ALL, validationLevel: "off" });
});

test("collMod turns the images on and off, but a view and a time series never list them", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  await db.createCollection("c");
  await db.createCollection("view", { viewOn: "c", pipeline: [] });
  await db.createCollection("points", { timeseries: { timeField: "at" } });

  for (const collMod of ["c", "view", "points"]) await db.command({ collMod, ...IMAGES });
  const whileOn = await optionsOf(db, "c");
  await db.command({ collMod: "c", changeStreamPreAndPostImages: { enabled: false } });

  expect([whileOn, await optionsOf(db, "c")]).toEqual([IMAGES, {}]);
  for (const name of ["view", "points"])
    expect(await optionsOf(db, name)).not.toMatchObject(IMAGES);
});

test("unlike in MongoDB, a create that differs only in them succeeds, as it did while they were forgotten", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  await db.command({ create: "without" });
  await db.command({ create: "with", ...ALL });

  const answers = [
    await db.command({ create: "without", ...ALL }),
    await db.command({ create: "with" }),
  ];

  expect(answers).toMatchObject([{ ok: 1 }, { ok: 1 }]);
});
