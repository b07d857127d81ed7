import { MemoryBudget } from "@kvs/env";
import type { Db, MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type GatewayWorld, memoryEnvironment, startGateway } from "../world.ts";

/** A transaction may hold a third of it: less than the documents have. */
const MEMORY_BYTES = 18 << 20;
const IDS = Array.from({ length: 70 }, (_, at) => at);
const PAD = "x".repeat(100_000);

let world: GatewayWorld;
let client: MongoClient;
let db: Db;

beforeAll(async () => {
  const environment = { ...memoryEnvironment(), memory: new MemoryBudget(MEMORY_BYTES) };
  world = await startGateway({ environment });
  client = await world.connect();
  db = client.db("large");
  for (let from = 0; from < IDS.length; from += 10) {
    const documents = IDS.slice(from, from + 10).map((n) => ({ n, pad: PAD }));
    await db.collection("pages").insertMany(documents);
  }
  await db.collection("pages").createIndex({ n: 1 });
});
afterAll(() => world.close());

test("a retryable list of short updates of long documents is cut by their size", async () => {
  const list = IDS.map((n) => ({ updateOne: { filter: { n }, update: { $inc: { seen: 1 } } } }));

  expect((await db.collection("pages").bulkWrite(list)).modifiedCount).toBe(IDS.length);

  expect(await db.collection("pages").distinct("seen")).toEqual([1]);
});

test.each(["$out", "$merge"])("%s writes more than a transaction may hold", async (stage) => {
  const name = stage.slice(1);

  await db
    .collection("pages")
    .aggregate([{ [stage]: name }])
    .toArray();

  expect(await db.collection(name).countDocuments()).toBe(IDS.length);
});

test("a transaction that writes too much is told what a user of a driver can do", async () => {
  const written = client.withSession((session) =>
    session.withTransaction(() =>
      db.collection("pages").updateMany({}, { $set: { isChecked: true } }, { session }),
    ),
  );

  await expect(written).rejects.toMatchObject({
    code: 257,
    message: expect.stringMatching(
      /split it .* outside a transaction, where their size is unlimited unless the limits\.ruled settings apply$/,
    ),
  });
});
