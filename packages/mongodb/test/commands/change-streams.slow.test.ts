/** Through the official driver. The expected events and codes are those of MongoDB 8.3, unless a test says otherwise. */
import { type ChangeStream, type Document, type MongoClient, Timestamp } from "mongodb";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { NODES, withCluster } from "../sessions/cluster.ts";
import { type GatewayWorld, startGateway } from "../world.ts";
import { BEFORE, UPDATES } from "./recorded-updates.ts";

let world: GatewayWorld;
let client: MongoClient;
let databases = 0;
beforeAll(async () => {
  world = await startGateway();
  client = await world.connect();
});
afterAll(() => world.close());

async function newThings() {
  const db = client.db(`streams${databases++}`);
  return { db, things: await db.createCollection<Document & { _id: number }>("things") };
}

async function opened<S extends ChangeStream<never, Document>>(stream: S | object): Promise<S> {
  onTestFinished(() => (stream as S).close());
  expect(await (stream as S).tryNext()).toBeNull();
  return stream as S;
}

async function take(stream: { next(): Promise<Document> }, count: number): Promise<Document[]> {
  const events: Document[] = [];
  while (events.length < count) events.push(await stream.next());
  return events;
}

const SOON = { maxAwaitTimeMS: 1 };
const typesOf = (events: Document[]): string[] => events.map((event) => event["operationType"]);
const brief = ({ operationType, documentKey, updateDescription }: Document): unknown[] => [
  operationType,
  documentKey._id,
  ...(updateDescription ? [updateDescription.updatedFields] : []),
];
const bare = ({
  _id,
  clusterTime: _time,
  wallTime: _wall,
  collectionUUID: _uuid,
  ...event
}: Document): Document => event;

test("writes become events", async () => {
  const { db, things } = await newThings();
  const stream = await opened(things.watch([], SOON));

  await things.insertOne({ _id: 1, a: 1 });
  await things.updateOne({ _id: 1 }, { $set: { a: 1 } });
  await things.updateOne({ _id: 1 }, { $set: { a: 2 } });
  await things.replaceOne({ _id: 1 }, { a: 3 });
  await things.deleteOne({ _id: 1 });
  await things.updateOne({ _id: 1 }, { $set: { a: 4 } }, { upsert: true });

  const common = { ns: { db: db.databaseName, coll: "things" }, documentKey: { _id: 1 } };
  const updateDescription = { updatedFields: { a: 2 }, removedFields: [], truncatedArrays: [] };
  expect((await take(stream, 5)).map(bare)).toEqual([
    { operationType: "insert", ...common, fullDocument: { _id: 1, a: 1 } },
    { operationType: "update", ...common, updateDescription },
    { operationType: "replace", ...common, fullDocument: { _id: 1, a: 3 } },
    { operationType: "delete", ...common },
    { operationType: "insert", ...common, fullDocument: { _id: 1, a: 4 } },
  ]);
});

test("each update is described as MongoDB has described it, in the same order", async () => {
  const { things } = await newThings();
  await things.insertMany(UPDATES.map((_, _id) => ({ _id, ...BEFORE })));
  const stream = await opened(things.watch([], SOON));

  for (const [_id, [update, , { filter, ...options } = {}]] of UPDATES.entries())
    await things.updateOne({ _id, ...filter }, update, options);

  const events = await take(stream, UPDATES.length);
  const lineOf = (update: unknown, answer: unknown): string => JSON.stringify([update, answer]);
  const seen = events.map(({ operationType, updateDescription: description }, at) =>
    lineOf(UPDATES[at]![0], description ? Object.values(description) : operationType),
  );
  expect(seen).toEqual(
    UPDATES.map(([update, answer]) =>
      lineOf(update, answer === "replace" ? answer : [answer[0], answer[1] ?? [], answer[2] ?? []]),
    ),
  );
});

test("a list of writes gives an event for each, in its order", async () => {
  const { things } = await newThings();
  const stream = await opened(things.watch([], SOON));

  await things.insertMany([3, 1, 2].map((_id) => ({ _id })));
  await things.bulkWrite([
    { updateOne: { filter: { _id: 2 }, update: { $set: { a: { b: 1 } } } } },
    { replaceOne: { filter: { _id: 1 }, replacement: { c: 1 } } },
    { updateOne: { filter: { _id: 2 }, update: { $set: { a: { b: 2 } } } } },
    { updateOne: { filter: { _id: 1 }, update: { $inc: { c: 1 } } } },
  ]);

  const events = await take(stream, 7);
  expect(events.map(brief)).toEqual([
    ["insert", 3],
    ["insert", 1],
    ["insert", 2],
    ["update", 2, { a: { b: 1 } }],
    ["replace", 1],
    ["update", 2, { a: { b: 2 } }],
    ["update", 1, { c: 2 }],
  ]);
  expect(events.filter((event) => "lsid" in event)).toEqual([]);
});

test("each step of a transaction is an event with its documents, and a stream resumes after each", async () => {
  const [{ db, things }, elsewhere] = [await newThings(), await newThings()];
  const outbox = db.collection<Document & { _id: number }>("outbox");
  await things.insertOne({ _id: 1, n: 0 });
  const options = { ...SOON, fullDocument: "required", fullDocumentBeforeChange: "whenAvailable" };
  const stream = await opened(client.watch([], options));
  const feed = (await world.databases.open(db.databaseName)).watch();
  await feed.token();

  await using session = client.startSession();
  await session.withTransaction(async () => {
    await things.updateOne({ _id: 1 }, { $inc: { n: 1 } }, { session });
    await outbox.insertOne({ _id: 7, n: 7 }, { session });
    await elsewhere.things.insertOne({ _id: 8, n: 8 }, { session });
    await things.updateOne({ _id: 1 }, { $inc: { n: 1 } }, { session });
    await outbox.deleteOne({ _id: 7 }, { session });
    await things.deleteOne({ _id: 1 }, { session });
    await things.insertOne({ _id: 1, n: 9 }, { session });
  });

  const events = await take(stream, 7);
  const images = (event: Document): unknown[] =>
    ["fullDocumentBeforeChange", "fullDocument"].map((name) => event[name]?.n);
  expect(events.map((event) => [...brief(event), images(event)])).toEqual([
    ["update", 1, { n: 1 }, [0, 1]],
    ["insert", 7, [undefined, 7]],
    ["insert", 8, [undefined, 8]],
    ["update", 1, { n: 2 }, [1, 2]],
    ["delete", 7, [7, undefined]],
    ["delete", 1, [2, undefined]],
    ["insert", 1, [undefined, 9]],
  ]);
  const { txnNumber } = events[0]!;
  expect(txnNumber).toBeGreaterThan(0);
  expect(events).toMatchObject(events.map(() => ({ lsid: session.id, txnNumber })));
  for (const [at, event] of events.slice(0, -1).entries()) {
    await using resumed = client.watch([], { ...options, resumeAfter: event["_id"] });
    expect(await take(resumed, 6 - at)).toEqual(events.slice(at + 1));
  }
  const { value: commit } = await feed[Symbol.asyncIterator]().next();
  expect(commit.changes).toMatchObject([{ type: "replace", previous: { n: 0 }, value: { n: 9 } }]);
});

test("an update has the document as it is now, as it was left, or as it was before", async () => {
  const { db, things } = await newThings();
  await db.command({ collMod: "things", changeStreamPreAndPostImages: { enabled: true } });
  await things.insertMany([1, 2].map((_id) => ({ _id, n: 0 })));
  const images = { fullDocument: "required", fullDocumentBeforeChange: "required" };
  const now = await opened(things.watch([], { ...SOON, fullDocument: "updateLookup" }));
  const then = await opened(things.watch([], { ...SOON, ...images }));

  await things.updateMany({}, { $set: { n: 1 } });
  await things.updateOne({ _id: 1 }, { $set: { n: 2 } });
  await things.deleteOne({ _id: 2 });

  expect(await take(now, 2)).toMatchObject([{ fullDocument: { n: 2 } }, { fullDocument: null }]);
  expect(await then.next()).toMatchObject({
    fullDocument: { n: 1 },
    fullDocumentBeforeChange: { n: 0 },
  });
});

test("a stream goes on after an event within a commit, after an empty batch, and at a time", async () => {
  const { things } = await newThings();
  const stream = await opened(things.watch([], { ...SOON, batchSize: 1 }));
  const before = stream.resumeToken;
  await things.insertMany([1, 2, 3].map((_id) => ({ _id })));
  for (const _id of [4, 5, 6]) await things.insertOne({ _id });
  const events = await take(stream, 6);

  const firstOf = async (options: object): Promise<number> => {
    const resumed = things.watch([], options);
    return (await take(resumed, 1).finally(() => resumed.close()))[0]!["documentKey"]._id;
  };

  expect(await firstOf({ resumeAfter: before })).toBe(1);
  expect(await firstOf({ resumeAfter: events[0]!["_id"] })).toBe(2);
  expect(await firstOf({ startAfter: events[2]!["_id"] })).toBe(4);
  expect(await firstOf({ startAtOperationTime: events[4]!["clusterTime"] })).toBe(5);
});

test("a drop or a rename invalidates a collection's stream, and only startAfter gets past that", async () => {
  const { db, things } = await newThings();
  const stream = await opened(things.watch([], SOON));
  await things.rename("others");
  await things.insertOne({ _id: 1 });
  await things.drop();

  const [renamed, invalidated] = await take(stream, 2);

  expect(renamed).toMatchObject({
    operationType: "rename",
    to: { db: db.databaseName, coll: "others" },
  });
  expect(typesOf(await take(things.watch([], { resumeAfter: renamed!["_id"] }), 1))).toEqual([
    "invalidate",
  ]);
  await expect(things.watch([], { resumeAfter: invalidated!["_id"] }).next()).rejects.toMatchObject(
    { code: 260 },
  );
  const later = await take(things.watch([], { startAfter: invalidated!["_id"] }), 3);
  expect(typesOf(later)).toEqual(["insert", "drop", "invalidate"]);
});

test("a database's stream ends with the database, and that of the cluster goes on", async () => {
  const { db, things } = await newThings();
  const other = await newThings();
  const [ofDatabase, ofCluster] = [
    await opened(db.watch([], SOON)),
    await opened(client.watch([], SOON)),
  ];

  await other.things.insertOne({ _id: 1 });
  await things.insertOne({ _id: 1 });
  await db.dropDatabase();
  await other.things.deleteOne({});

  expect(typesOf(await take(ofDatabase, 4))).toEqual([
    "insert",
    "drop",
    "dropDatabase",
    "invalidate",
  ]);
  expect(typesOf(await take(ofCluster, 5))).toEqual([
    "insert",
    "insert",
    "drop",
    "dropDatabase",
    "delete",
  ]);
});

test("events pass the stages that follow, and the token advances past those that are dropped", async () => {
  const { things } = await newThings();
  const pipeline = [
    { $match: { "fullDocument.n": { $gt: 1 } } },
    { $addFields: { twice: { $multiply: ["$fullDocument.n", 2] } } },
    { $replaceRoot: { newRoot: { _id: "$_id", twice: "$twice", gone: 1 } } },
    { $unset: "gone" },
  ];
  const stream = await opened(things.watch(pipeline, SOON));
  const before = stream.resumeToken;

  await things.insertOne({ _id: 1, n: 1 });
  expect(await stream.tryNext()).toBeNull();
  expect(stream.resumeToken).not.toEqual(before);
  await things.insertOne({ _id: 2, n: 2 });

  expect(bare(await stream.next())).toEqual({ twice: 4 });
});

test.for<[pipeline: Document[], options: object, error: object]>([
  [[{ $group: { _id: 1 } }], {}, { code: 20 }],
  [[], { fullDocument: "all" }, { code: 2 }],
  [[{ $unsupported: 1 }], {}, { code: 40_324 }],
  [[{ $project: { _id: 0 } }], {}, { code: 280, errorLabels: ["NonResumableChangeStreamError"] }],
])("%j with %j is refused", async ([pipeline, options, error]) => {
  const { things } = await newThings();
  const stream = things.watch(pipeline, { ...SOON, ...options });

  const read = async (): Promise<unknown> => {
    await stream.tryNext();
    await things.insertOne({ _id: 1 });
    return stream.next();
  };

  await expect(read()).rejects.toMatchObject(error);
});

test("unlike in MongoDB, a time before the first watch is history that was lost", async () => {
  const { things } = await newThings();

  const stream = things.watch([], { startAtOperationTime: new Timestamp({ t: 1, i: 1 }) });

  await expect(stream.next()).rejects.toMatchObject({ code: 286 });
});

test("a server that closes does not wait for its streams", async () => {
  await using own = await startGateway({ server: { limits: { closeGraceMs: 3_600_000 } } });
  const db = (await own.connect()).db("app");
  const { cursor } = await db.command({
    aggregate: "c",
    pipeline: [{ $changeStream: {} }],
    cursor: {},
  });
  const asked = { getMore: cursor.id, collection: "c", maxTimeMS: 3_600_000 };
  const waiting = db.command(asked).catch((error: unknown) => error);
  await db.collection("other").insertOne({});

  await own.server.close();

  expect(await waiting).toBeInstanceOf(Error);
});

test("a secondary waits for the next commit, and a node that is cut off lets the driver resume", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const secondary = NODES.find((name) => name !== primary)!;
    const open = async (node: string, options: object): Promise<Document> =>
      (await cluster.ask(node, {
        aggregate: "c",
        pipeline: [{ $changeStream: options }],
        cursor: {},
        $readPreference: { mode: "nearest" },
      }))!["cursor"];
    const { id } = await open(secondary, {
      resumeAfter: (await open(primary, {}))["postBatchResumeToken"],
    });
    const getMore = { getMore: id, collection: "c", maxTimeMS: 30_000 };

    const waiting = cluster.ask(secondary, getMore);
    await cluster.sleep(5000);
    await cluster.ask(primary, { insert: "c", documents: [{ _id: 1 }] });
    expect(typesOf((await waiting)!["cursor"].nextBatch)).toEqual(["insert"]);
    cluster.simulation.network.partition([[secondary], NODES.filter((name) => name !== secondary)]);

    expect(await cluster.ask(secondary, getMore)).toMatchObject({
      errorLabels: ["ResumableChangeStreamError"],
    });
  }));
