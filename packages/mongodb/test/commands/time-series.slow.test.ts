/** The expected answers and numbers are those of MongoDB 8.3. */
import { type Document, Long } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { startGateway } from "../world.ts";

const world = await startGateway({
  isReplicated: true,
});
const db = (await world.connect()).db("app");
afterAll(() => world.close());

const timeseries = { timeField: "at", metaField: "sensor" };
const listed = (name: string): Promise<Document | null> =>
  db.listCollections({ name }, { nameOnly: false }).next();
const pointsOf = (count: number): Document[] =>
  Array.from({ length: count }, (_, n) => ({ _id: n, at: new Date(n), sensor: { n: n % 2 }, n }));

test("a time series is listed with MongoDB's defaults, and collMod changes them", async () => {
  await db.command({ create: "listed", timeseries, expireAfterSeconds: Long.fromInt(60) });
  const span = { granularity: "seconds", bucketMaxSpanSeconds: 3600 };
  expect(await listed("listed")).toEqual({
    name: "listed",
    type: "timeseries",
    options: { timeseries: { ...timeseries, ...span }, expireAfterSeconds: 60 },
    info: { readOnly: false },
  });
  await db.createCollection("listed", (await listed("listed"))!["options"]);

  const change = { timeseries: { granularity: "hours" }, expireAfterSeconds: "off" };
  await db.command({ collMod: "listed", ...change });

  expect((await listed("listed"))!["options"]).toEqual({
    timeseries: { ...timeseries, granularity: "hours", bucketMaxSpanSeconds: 2_592_000 },
  });
});

test("it has an index of its series and time, and none of _id", async () => {
  const series = await db.createCollection("indexed", { timeseries });
  await series.insertMany(pointsOf(3));

  const indexes = [{ key: { n: 1 }, name: "n" }];
  const made = await db.command({ createIndexes: "indexed", indexes });

  expect(made).toMatchObject({ numIndexesBefore: 1, numIndexesAfter: 2 });
  expect((await series.indexes()).map(({ name }) => name)).toEqual(["sensor_1_at_1", "n"]);
  expect(await series.find({}, { hint: { sensor: 1, at: 1 } }).toArray()).toHaveLength(3);
  const stats = await db.command({ collStats: "indexed" });
  expect(stats).toMatchObject({
    count: 3,
    timeseries: { bucketsNs: "app.system.buckets.indexed" },
  });
  expect(Object.keys(stats["indexSizes"])).toEqual(["sensor_1_at_1", "n"]);
  await series.dropIndexes();
  expect(await series.indexes()).toEqual([]);
  expect(await db.command({ collStats: "indexed" })).toMatchObject({ nindexes: 0 });
});

test.each<[Document, number]>([
  [{ timeseries: {} }, 40_414],
  [{ timeseries: 5 }, 14],
  [{ timeseries: { timeField: 5 } }, 14],
  [{ timeseries: { ...timeseries, other: 1 } }, 40_415],
  [{ timeseries: { timeField: "at", metaField: "at" } }, 72],
  [{ timeseries: { ...timeseries, granularity: "days" } }, 2],
  [{ timeseries: { ...timeseries, bucketMaxSpanSeconds: 5 } }, 72],
  [{ expireAfterSeconds: 5 }, 72],
  [{ timeseries, expireAfterSeconds: -1 }, 72],
  [{ timeseries, expireAfterSeconds: "off" }, 14],
  [{ timeseries, capped: true, size: 5 }, 72],
  [{ timeseries, validationLevel: "off" }, 72],
  [{ timeseries, clusteredIndex: true }, 72],
])("create with %j fails with %i", async (options, code) => {
  await expect(db.command({ create: "refused", ...options })).rejects.toMatchObject({ code });
});

test("what mongodump reads as buckets, mongorestore inserts as points", async () => {
  const [from, to] = [
    await db.createCollection("from", { timeseries }),
    await db.createCollection("to", { timeseries }),
  ];
  await from.insertMany(pointsOf(2100));

  const buckets = await db.collection("system.buckets.from").find({}, { batchSize: 1 }).toArray();
  const { insertedCount } = await db.collection("system.buckets.to").insertMany(buckets);

  expect(insertedCount).toBe(4);
  expect(await to.find().sort({ n: 1 }).toArray()).toEqual(pointsOf(2100));
  const some = await db.collection("system.buckets.from").find({ "meta.n": 1 }).toArray();
  expect(some.map(({ meta }) => meta)).toEqual([{ n: 1 }, { n: 1 }]);
  expect(await listed("system.buckets.to")).toBeNull();
});

test("a bucket that cannot be read is a write error, and the others are stored", async () => {
  const series = await db.createCollection("mixed", { timeseries });
  const buckets = db.collection("system.buckets.mixed");
  const good = { data: { at: { 0: new Date(0), 1: new Date(1) }, n: { 1: 7 } } };
  const bad = { data: { at: { 0: new Date(0), 1: "noon" } } };

  const inserting = buckets.insertMany([{ data: {} }, bad, good], { ordered: false });

  await expect(inserting).rejects.toMatchObject({ writeErrors: [{ index: 0 }, { index: 1 }] });
  expect(await series.find({}, { sort: { at: 1 }, projection: { _id: 0 } }).toArray()).toEqual([
    { at: new Date(0) },
    { at: new Date(1), n: 7 },
  ]);
  await expect(buckets.findOne({ _id: 1 as never })).rejects.toMatchObject({ code: 115 });
});
