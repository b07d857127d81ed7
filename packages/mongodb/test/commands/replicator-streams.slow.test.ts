/** What replicators such as PowerSync and Debezium need of a stream. The expected events and codes are those of MongoDB 8.3. */
import { type ChangeStream, type Document, Timestamp } from "mongodb";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { startGateway } from "../world.ts";

const world = await startGateway({ isReplicated: true });
afterAll(() => world.close());
const client = await world.connect();

const SOON = { maxAwaitTimeMS: 1 };
const EXPANDED = { ...SOON, showExpandedEvents: true };
const SPLIT = { $changeStreamSplitLargeEvent: {} };
const ID_INDEX = { v: 2, key: { _id: 1 }, name: "_id_" };

type Stream = ChangeStream<Document, Document>;
type Thing = Document & { _id: number };

async function opened(given: object): Promise<Stream> {
  const stream = given as Stream;
  onTestFinished(() => stream.close());
  expect(await stream.tryNext()).toBeNull();
  return stream;
}

/** The events that have arrived, without their tokens and times. */
async function arrived(stream: Stream): Promise<Document[]> {
  const events: Document[] = [];
  for (let event = await stream.tryNext(); event !== null; event = await stream.tryNext()) {
    const { _id, clusterTime: _time, wallTime: _wall, ns, ...rest } = event;
    events.push({ coll: ns.coll, ...rest });
  }
  return events;
}

function timeIn(token: unknown): Timestamp {
  const bytes = Buffer.from((token as { _data: string })._data, "hex");
  expect(bytes[0]).toBe(130);
  return new Timestamp({ t: bytes.readUInt32BE(1), i: bytes.readUInt32BE(5) });
}

test("the tokens of events and of empty batches begin with their time, and sort as the stream goes", async () => {
  const things = client.db("tokens").collection<Thing>("things");
  const stream = await opened(things.watch([], SOON));
  const tokens = [stream.resumeToken];

  await things.insertMany([{ _id: 1 }, { _id: 2 }]);
  const events = [await stream.next(), await stream.next()];
  await client.db("tokens").collection("others").insertOne({});
  await stream.tryNext();

  for (const event of events) expect(timeIn(event["_id"])).toEqual(event["clusterTime"]);
  expect(timeIn(stream.resumeToken).greaterThan(events[1]!["clusterTime"])).toBe(true);
  tokens.push(...events.map((event) => event["_id"]), stream.resumeToken);
  const texts = tokens.map((token) => (token as Document)["_data"] as string);
  expect([...new Set(texts)].toSorted()).toEqual(texts);
});

test("a token of the earlier form, which feeds still have, resumes a stream", async () => {
  const things = client.db("earlier").collection<Thing>("things");
  const _data = await (await world.databases.open("earlier")).watch().token();
  await things.insertOne({ _id: 1 });

  await using stream = things.watch([], { resumeAfter: { _data } });
  const event = await stream.next();

  expect(_data).toMatch(/^010000[\da-f]{38}$/u);
  expect(event).toMatchObject({ documentKey: { _id: 1 }, clusterTime: timeIn(event._id) });
});

test("only a stream with showExpandedEvents tells of new collections, indexes and options", async () => {
  const db = client.db("expanded");
  const [stream, plain] = [await opened(db.watch([], EXPANDED)), await opened(db.watch([], SOON))];
  const feed = (await world.databases.open("expanded")).watch();
  await feed.token();
  const index = { v: 2, key: { n: 1 }, name: "n_1", expireAfterSeconds: 5 };
  const validator = { n: { $ne: 0 } };

  await db.createCollection("a", { validator });
  await db.command({ collMod: "a", validator: {} });
  await db.collection<Thing>("b").insertOne({ _id: 1 });
  await db.collection("b").createIndex({ n: 1 }, { expireAfterSeconds: 5 });
  await db.collection("b").createSearchIndex({ definition: { mappings: { dynamic: true } } });
  await db.command({ collMod: "b", index: { name: "n_1", hidden: true } });
  await db.collection("b").dropIndex("n_1");
  await db.createCollection("v", { viewOn: "b", pipeline: [] });
  await db.renameCollection("b", "c");
  await db.collection("a").drop();
  await db.createCollection("a");

  const event = (operationType: string, coll: string, operationDescription: object, more = {}) => ({
    operationType,
    coll,
    operationDescription,
    ...more,
  });
  const created = (coll: string, options = {}) =>
    event("create", coll, { ...options, idIndex: ID_INDEX }, { nsType: "collection" });
  const to = { db: "expanded", coll: "c" };
  expect(await arrived(stream)).toEqual([
    created("a", { validator }),
    event(
      "modify",
      "a",
      { validator: {} },
      { stateBeforeChange: { collectionOptions: { validator } } },
    ),
    created("b"),
    { operationType: "insert", coll: "b", documentKey: { _id: 1 }, fullDocument: { _id: 1 } },
    event("createIndexes", "b", { indexes: [index] }),
    event(
      "modify",
      "b",
      { index: { name: "n_1", hidden: true } },
      { stateBeforeChange: { collectionOptions: {}, indexOptions: { hidden: false } } },
    ),
    event("dropIndexes", "b", { indexes: [{ ...index, hidden: true }] }),
    event("create", "v", { viewOn: "b", pipeline: [] }, { nsType: "view" }),
    event("rename", "b", { to }, { to }),
    { operationType: "drop", coll: "a" },
    created("a"),
  ]);
  expect((await arrived(plain)).map((each) => each["operationType"])).toEqual([
    "insert",
    "rename",
    "drop",
  ]);
  const { value: commit } = await feed[Symbol.asyncIterator]().next();
  expect(commit.changes).toMatchObject([{ type: "insert" }]);
});

test("a collection that a transaction creates precedes its documents, and one that it only reads is not told", async () => {
  const db = client.db("within");
  const stream = await opened(db.watch([], EXPANDED));

  await using session = client.startSession();
  await session.withTransaction(async () => {
    await db.collection("absent").findOne({}, { session });
    await db.collection("a").createIndex({ n: 1 }, {}, { session });
    await db.collection("a").insertOne({ n: 1 }, { session });
  });

  const types = ["create", "createIndexes", "insert"];
  expect(await arrived(stream)).toMatchObject(
    types.map((operationType) => ({ operationType, coll: "a" })),
  );
});

test("options that the log has no room for are left out, and do not turn it off", async () => {
  await using own = await startGateway();
  await (await own.databases.open("small")).setChangeRetention({ maxBytes: 64 << 10 });
  const db = (await own.connect()).db("small");
  const stream = await opened(db.watch([], EXPANDED));

  await db.createCollection("a", { validator: { n: { $ne: "x".repeat(100_000) } } });

  expect(await arrived(stream)).toEqual([{ operationType: "create", coll: "a" }]);
});

test("an expanded update spells out the paths that could be misread", async () => {
  const things = client.db("paths").collection<Thing>("things");
  await things.insertOne({ _id: 1, 0: 1, a: [{ 0: 1 }], x: { "p.q": 1, pad: "x".repeat(400) } });
  const stream = await opened(things.watch([], EXPANDED));

  await things.updateOne({}, { $set: { "a.0.0": 2, 0: 2 } });
  await things.updateOne({}, [
    { $set: { x: { $setField: { field: "p.q", input: "$x", value: 2 } } } },
  ]);
  await things.updateOne({}, { $set: { "a.0": 3 } });

  expect(
    (await arrived(stream)).map((event) => event["updateDescription"].disambiguatedPaths),
  ).toEqual([{ "a.0.0": ["a", 0, "0"] }, { "x.p.q": ["x", "p.q"] }, {}]);
});

test("an event beyond 16 MB comes in fragments, and a stream resumes after each", async () => {
  const things = client.db("large").collection<Thing>("things");
  await things.insertOne({ _id: 1, text: "a".repeat(8_400_000) });
  const options = { ...SOON, fullDocument: "required", fullDocumentBeforeChange: "required" };
  const pipeline = [{ $match: { operationType: { $ne: "drop" } } }, SPLIT];
  const stream = await opened(things.watch(pipeline, options));
  await things.replaceOne({ _id: 1 }, { text: "b".repeat(8_400_100) });
  await things.insertOne({ _id: 2 });

  const [first, second, small] = [await stream.next(), await stream.next(), await stream.next()];
  const after = async (
    { _id }: Document,
    stages = pipeline,
    given: object = options,
  ): Promise<unknown> => {
    await using resumed = things.watch(stages, { ...given, resumeAfter: _id });
    return (await resumed.next())._id;
  };

  expect(first).toMatchObject({ splitEvent: { fragment: 1, of: 2 }, operationType: "replace" });
  expect(first["fullDocumentBeforeChange"].text).toHaveLength(8_400_000);
  expect(Object.keys(second)).toEqual(["_id", "splitEvent", "fullDocument"]);
  expect(second["fullDocument"].text).toHaveLength(8_400_100);
  expect(small).not.toHaveProperty("splitEvent");
  expect(first["_id"]._data < second["_id"]._data).toBe(true);
  expect([await after(first), await after(second)]).toEqual([second["_id"], small["_id"]]);
  await expect(after(first, [])).rejects.toMatchObject({ code: 280 });
  await expect(after(first, pipeline, SOON)).rejects.toMatchObject({ code: 280 });
});

test.for<[pipeline: Document[], code: number]>([
  [[{ $changeStreamSplitLargeEvent: { a: 1 } }], 7_182_800],
  [[SPLIT, { $match: {} }], 7_182_802],
  [[SPLIT, SPLIT], 7_182_802],
])("%j is refused", ([pipeline, code]) =>
  expect(client.db("refused").watch(pipeline).tryNext()).rejects.toMatchObject({ code }),
);
