import { createRandom } from "@kvs/env";
import type { Collection, MongoBulkWriteError, MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type GatewayWorld, startGateway } from "../world.ts";

interface Thing {
  _id?: number;
  sku?: number;
  n?: number;
  text?: string;
  numbers?: number[];
}
type Things = Collection<Thing>;

const CALLERS = 16;
const IDS = Array.from({ length: 24 }, (_, at) => at);
const RAISE = { $inc: { n: 1 } };

let world: GatewayWorld;
let client: MongoClient;
let count = 0;

beforeAll(async () => {
  world = await startGateway({ isReplicated: true });
  client = await world.connect();
});
afterAll(() => world.close());

async function newThings(documents: readonly Thing[] = []): Promise<Things> {
  const things = client.db(`db${++count}`).collection<Thing>("things");
  await things.createIndex({ sku: 1 }, { unique: true, sparse: true });
  if (documents.length > 0) await things.insertMany([...documents]);
  return things;
}

function shuffled(seed: number): number[] {
  const random = createRandom(seed);
  const ranks = IDS.map(() => random.nextUint32());
  return IDS.toSorted((left, right) => ranks[left]! - ranks[right]!);
}

function atOnce<T>(call: (caller: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: CALLERS }, (_, caller) => call(caller)));
}

function upsertAll(things: Things, field: string, caller: number): Promise<unknown> {
  const list = shuffled(caller).map((id) => ({
    updateOne: { filter: { [field]: id }, update: RAISE, upsert: true },
  }));
  return things.bulkWrite(list, { ordered: caller % 2 === 0 });
}

test.each(["_id", "sku", "unindexed"])(
  "racing lists of upserts by %s make each document once",
  async (field) => {
    const things = await newThings();

    await atOnce((caller) => upsertAll(things, field, caller));

    expect([await things.countDocuments(), await things.distinct("n")]).toEqual([24, [CALLERS]]);
  },
);

test("racing lists of inserts fail only for duplicates, and store each document once", async () => {
  const things = await newThings();

  const inserted = await atOnce((caller) =>
    things
      .insertMany(
        shuffled(caller).map((sku) => ({ sku })),
        { ordered: false },
      )
      .catch((error: MongoBulkWriteError) => {
        expect(error.code).toBe(11_000);
        return error.result;
      }),
  );

  expect(inserted.reduce((sum, { insertedCount }) => sum + insertedCount, 0)).toBe(24);
  expect(await things.countDocuments()).toBe(24);
});

test("writes of every kind meet no conflict beside transactions and an index build", async () => {
  const things = await newThings(IDS.map((_id) => ({ _id, sku: _id, n: 0 })));
  const namespace = things.namespace;
  const merge = { into: "things", whenMatched: [{ $set: { n: { $add: ["$n", 1] } } }] };
  const source = client.db(things.dbName).collection<Thing>("source");
  await source.insertMany(IDS.map((_id) => ({ _id, sku: (_id * 7) % 24 })));
  const raiseAll: readonly ((caller: number) => Promise<unknown>)[] = [
    (caller) => upsertAll(things, "sku", caller),
    () => things.updateMany({ sku: { $gte: 0 } }, RAISE),
    () => source.aggregate([{ $sort: { sku: 1 } }, { $merge: merge }]).toArray(),
    (caller) =>
      client.bulkWrite<Record<string, Thing>>(
        shuffled(caller).map((_id) => ({
          namespace,
          name: "updateOne",
          filter: { _id },
          update: RAISE,
        })),
      ),
  ];
  const inTransaction = (caller: number): Promise<void> =>
    client.withSession((session) =>
      session.withTransaction(async () => {
        for (const _id of shuffled(caller).slice(0, 2))
          await things.updateOne({ _id }, { $inc: { other: 1 } }, { session });
      }),
    );

  await Promise.all([
    atOnce((caller) => raiseAll[caller % raiseAll.length]!(caller)),
    atOnce(inTransaction),
    atOnce(() => things.findOneAndUpdate({}, { $inc: { turns: 1 } }, { sort: { turns: 1 } })),
    things.createIndex({ n: 1 }),
  ]);

  expect(await things.distinct("n")).toEqual([CALLERS]);
  expect(await things.countDocuments({ turns: 1 })).toBe(CALLERS);
});

test("racing calls of deleteMany remove each document once", async () => {
  const things = await newThings(IDS.map((_id) => ({ _id, sku: 23 - _id })));

  const results = await atOnce((caller) =>
    things.deleteMany(caller % 2 === 0 ? {} : { sku: { $gte: 0 } }),
  );

  expect(results.reduce((sum, { deletedCount }) => sum + deletedCount, 0)).toBe(24);
});

test("an updateMany that waits for a transaction lets others write the rest of its documents", async () => {
  const things = await newThings(IDS.map((_id) => ({ _id, n: 0 })));
  await using session = client.startSession();
  session.startTransaction();
  await things.updateOne({ _id: 23 }, { $set: { text: "held" } }, { session });

  const updated = things.updateMany({}, RAISE);
  await expect.poll(() => things.countDocuments({ n: 1 }), { timeout: 60_000 }).toBe(23);
  await things.updateOne({ _id: 22 }, RAISE);
  await session.commitTransaction();

  expect((await updated).modifiedCount).toBe(24);
  expect(await things.findOne({ _id: 23 })).toEqual({ _id: 23, n: 1, text: "held" });
});

test("an updateMany that fails in a later commit keeps the earlier ones, and its list goes on", async () => {
  const things = await newThings(Array.from({ length: 1200 }, (_, _id) => ({ _id, n: 0 })));
  await things.updateOne({ _id: 1199 }, { $set: { n: "text" as never } });
  const list = [
    { updateMany: { filter: {}, update: RAISE } },
    { insertOne: { document: { _id: -1 } } },
  ];

  await expect(things.bulkWrite(list, { ordered: false })).rejects.toMatchObject({
    writeErrors: [{ index: 0, code: 14 }],
    result: { insertedCount: 1 },
  });

  expect(await things.countDocuments({ n: 1 })).toBe(1000);
});
