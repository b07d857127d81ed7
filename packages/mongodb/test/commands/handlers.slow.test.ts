import { KvsError } from "@kvs/env";
import { type Executor, hostedExecutor, notLeader } from "@kvs/protocol/internal";
import { BSON, type Db, type MongoClient, ObjectId } from "mongodb";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Command } from "../../src/command.ts";
import { Handlers } from "../../src/commands/handlers.ts";
import { MessageBody } from "../../src/wire/message-body.ts";
import { PASSWORD, startWithAccounts } from "../raw-client.ts";
import { type GatewayWorld, startGateway } from "../world.ts";

let world: GatewayWorld;
let client: MongoClient;
let count = 0;
beforeAll(async () => {
  world = await startGateway();
  client = await world.connect();
});
afterAll(() => world.close());

/** A new database whose collection `c` has documents with the ids from 0 on. */
async function filled(length = 3): Promise<Db> {
  const db = client.db(`db${++count}`);
  await db.command({
    insert: "c",
    documents: Array.from({ length }, (_, _id) => ({ _id, n: _id })),
  });
  return db;
}

async function idsOf(db: Db, filter = {}): Promise<unknown[]> {
  return db.collection("c").distinct("_id", filter);
}

test.each<[BSON.Document, string, string]>([
  [{ find: "c", tailable: true }, "BadValue", "not capped"],
  [{ find: "c", min: { n: 1 }, hint: { n: 1 } }, "CommandNotSupported", "min"],
  [{ find: "c", min: { n: 1 }, hint: "_id_" }, "Location51174", "fields"],
  [
    { create: "d", clusteredIndex: { key: { n: 1 }, unique: true } },
    "InvalidIndexSpecificationOption",
    "_id",
  ],
  [
    {
      aggregate: "c",
      pipeline: [{ $out: "d" }],
      cursor: {},
      readConcern: { level: "linearizable" },
    },
    "InvalidOptions",
    "$out",
  ],
  [{ find: "c", limt: 1 }, "IDLUnknownField", "limt"],
  [{ find: "c", filter: 5 }, "TypeMismatch", "find.filter"],
  [{ find: 5 }, "InvalidNamespace", "collection name"],
  [{ create: "d", capped: true }, "InvalidOptions", 'requires "size"'],
  [{ create: "d", encryptedFields: { fields: [] } }, "CommandNotSupported", "encryptedFields"],
  [{ create: "d", size: 9 }, "InvalidOptions", "capped"],
  [{ create: "d", idIndex: { key: { n: 1 } } }, "BadValue", "idIndex"],
  [{ create: "d", storageEngine: 1 }, "TypeMismatch", "storageEngine"],
  [{ count: "c", hint: 1 }, "FailedToParse", "hint"],
  [{ dropDatabase: "c" }, "TypeMismatch", "dropDatabase"],
  [{ aggregate: "c", pipeline: [{ $no: 1 }], cursor: {} }, "Location40324", "Unrecognized"],
  [{ create: "c", capped: true, size: 9 }, "NamespaceExists", "already exists"],
  [{ create: "c", validator: { n: 1 } }, "NamespaceExists", "already exists"],
  [
    { createIndexes: "c", indexes: [{ key: { n: "geoHaystack" } }] },
    "CommandNotSupported",
    "geoHaystack",
  ],
  [{ collMod: "c", index: { name: "_id_", hidden: true } }, "BadValue", "_id"],
  [
    { createIndexes: "c", indexes: [{ key: { n: 1 }, uniq: 1 }] },
    "InvalidIndexSpecificationOption",
    "uniq",
  ],
  [{ aggregate: "c", pipeline: [] }, "FailedToParse", "cursor"],
  [{ insert: "c", documents: [] }, "InvalidLength", "documents"],
  [{ insert: "c", documents: [{}, 5] }, "TypeMismatch", "documents"],
  [{ delete: "c", deletes: [{ q: null, limit: 0 }] }, "IDLFailedToParse", "deletes.q"],
  [{ delete: "c", deletes: [{ q: {}, limit: 2 }] }, "FailedToParse", "limit"],
  [{ update: "c", updates: [{ q: {}, u: { n: 1 }, multi: true }] }, "FailedToParse", "multi"],
  [{ findAndModify: "c", query: {} }, "FailedToParse", "remove"],
  [{ dropIndexes: "d", index: "*" }, "NamespaceNotFound", "ns not found"],
  [{ collMod: "d" }, "NamespaceNotFound", "d"],
  [{ listDatabases: 1 }, "Unauthorized", "admin"],
])("%j is refused, and changes nothing", async (command, codeName, word) => {
  const db = await filled();

  await expect(db.command(command)).rejects.toMatchObject({
    codeName,
    message: expect.stringContaining(word),
  });

  expect(await idsOf(db)).toEqual([0, 1, 2]);
  expect(await db.collections()).toHaveLength(1);
});

test("inserts and upserts without an _id get an ObjectId of the present second", async () => {
  const db = await filled(1);

  await db.command({ insert: "c", documents: [{ n: 1 }] });
  const { upsertedId } = await db
    .collection("c")
    .updateOne({ n: 2 }, { $set: { m: 1 } }, { upsert: true });
  await db.collection("c").findOneAndReplace({ n: 3 }, { n: 3 }, { upsert: true });

  const made = (await idsOf(db, { n: { $gt: 0 } })) as ObjectId[];
  expect(made).toEqual([expect.any(ObjectId), upsertedId, expect.any(ObjectId)]);
  expect(Math.abs(made[0]!.getTimestamp().getTime() - Date.now())).toBeLessThan(3_600_000);
});

test.each([
  [true, { n: 1500, writeErrors: [{ index: 1500, code: 11_000 }] }],
  [false, { n: 2000, writeErrors: [{ index: 1500, code: 11_000 }] }],
])("each part of a long retryable list takes effect once, ordered: %s", async (ordered, answer) => {
  const db = await filled(1);
  const session = client.startSession();
  // The session is never ended, so the driver does not use it again with a lower number.
  const documents = Array.from({ length: 2001 }, (_, at) => (at === 1500 ? { _id: 0 } : {}));
  const insert = { insert: "c", documents, ordered, txnNumber: BSON.Long.fromInt(1000) };

  const answers = [await db.command(insert, { session }), await db.command(insert, { session })];

  expect(answers).toMatchObject([answer, answer]);
  expect(await db.collection("c").countDocuments()).toBe(answer.n + 1);
});

test("a duplicate key is told with its collection, index and exact value by each command", async () => {
  const db = await filled();
  const c = db.collection<{ _id: number; n: unknown }>("c");
  await c.createIndex({ n: -1 }, { unique: true });
  await c.updateOne({ _id: 0 }, { $set: { n: new Date(5) } });
  const told = {
    code: 11_000,
    message: expect.stringContaining(
      `E11000 duplicate key error collection: ${db.databaseName}.c index: n_-1 dup key: { n: `,
    ),
    keyPattern: { n: -1 },
    keyValue: { n: new Date(5) },
  };

  await expect(c.insertOne({ _id: 9, n: new Date(5) })).rejects.toMatchObject(told);
  await expect(c.findOneAndUpdate({ _id: 1 }, { $set: { n: new Date(5) } })).rejects.toMatchObject(
    told,
  );
  await expect(c.createIndex({ x: 1 }, { unique: true })).rejects.toMatchObject({
    keyValue: { x: null },
  });
});

test("indexes are counted, changed, and dropped by name, by fields or all", async () => {
  const db = await filled();
  const indexes = [
    { key: { a: 2.5 }, expireAfterSeconds: 60 },
    { key: { b: 1 }, name: "b" },
    { key: { d: 1 }, collation: { locale: "en" } },
  ];

  const made = await db.command({ createIndexes: "c", indexes });
  const changed = await db.command({
    collMod: "c",
    index: { keyPattern: { a: 1 }, expireAfterSeconds: 9 },
  });
  const listed = await db.collection("c").indexes({ batchSize: 1 });
  const before = [];
  for (const index of [{ a: 1 }, ["b"], "*", "absent"])
    before.push((await db.command({ dropIndexes: "c", index }))["nIndexesWas"]);

  expect(made).toMatchObject({
    numIndexesBefore: 1,
    numIndexesAfter: 4,
    createdCollectionAutomatically: false,
  });
  expect(changed).toMatchObject({ expireAfterSeconds_old: 60, expireAfterSeconds_new: 9 });
  expect(listed).toMatchObject([
    { name: "_id_" },
    { expireAfterSeconds: 9 },
    { name: "b" },
    { collation: { strength: 3 } },
  ]);
  expect(before).toEqual([4, 3, 2, 1]);
});

test("a hidden index keeps keys unique, and serves no query until it is shown", async () => {
  const db = await filled();
  const c = db.collection("c");
  await c.createIndex({ n: 1 }, { unique: true, hidden: true });
  const stage = async (): Promise<unknown> =>
    (await c.find({ n: 1 }).explain())["queryPlanner"].winningPlan.stage;

  const [listed, hidden] = [await c.indexes(), await stage()];
  await expect(c.insertOne({ n: 1 })).rejects.toMatchObject({ code: 11_000 });
  await expect(c.findOne({}, { hint: "n_1" })).rejects.toMatchObject({ code: 2 });
  const shown = await db.command({ collMod: "c", index: { name: "n_1", hidden: false } });

  expect([listed[1], shown]).toMatchObject([{ hidden: true }, { hidden_old: true }]);
  expect([hidden, await stage()]).toEqual(["COLLSCAN", "FETCH"]);
  expect(await db.command({ drop: "c" })).toMatchObject({ nIndexesWas: 2 });
});

test("min and max bound the ids across their types, and read only a range of one type", async () => {
  const db = await filled(50);
  await db.command({ insert: "c", documents: [{ _id: "a" }, { _id: "b" }] });
  const find = (bounds: object, filter = {}) =>
    db.collection("c").find(filter, { hint: { _id: 1 }, projection: { n: 0 }, ...bounds });

  const across = await find({ min: { _id: 47 }, max: { _id: "b" } }, { n: { $ne: 48 } }).toArray();
  const within = await find({ min: { _id: 0 }, max: { _id: 2 } }).explain("executionStats");

  expect(across).toEqual([{ _id: 47 }, { _id: 49 }, { _id: "a" }]);
  expect(await find({ max: { _id: 1 } }).toArray()).toEqual([{ _id: 0 }]);
  expect(within["executionStats"]).toMatchObject({ nReturned: 2, totalDocsExamined: 2 });
});

test("a clustered index is listed under its name, and cannot be dropped", async () => {
  const db = await filled();
  const clusteredIndex = { key: { _id: 1 }, unique: true, name: "by id" };

  const made = await db.createCollection("d", { clusteredIndex });

  expect(await made.options()).toEqual({ clusteredIndex: { ...clusteredIndex, v: 2 } });
  expect(await made.indexes()).toEqual([{ ...clusteredIndex, v: 2, clustered: true }]);
  await expect(made.dropIndex("by id")).rejects.toMatchObject({ codeName: "InvalidOptions" });
});

test("errInfo names the document and the rule that it breaks, and stays short", async () => {
  const db = await filled();
  const properties = { "a.b": { description: "short", items: { maxLength: 1 } } };
  const validator = { $jsonSchema: { required: ["n"], properties }, n: { $gt: 0 } };
  const c = await db.createCollection<BSON.Document & { _id: number }>("v", { validator });
  const detailsOf = async (document: object): Promise<unknown> => {
    const { errInfo } = await c.insertOne({ _id: 7, ...document }).catch((error) => error);
    expect(errInfo.failingDocumentId).toBe(7);
    return errInfo.details.clausesNotSatisfied[0].details;
  };
  const ofItem = (more: object): object => {
    const broken = { operatorName: "maxLength", specifiedAs: { maxLength: 1 }, ...more };
    const details = [{ itemIndex: 1, details: [{ ...broken, reason: expect.any(String) }] }];
    const propertiesNotSatisfied = [{ propertyName: "a.b", description: "short", details }];
    return { schemaRulesNotSatisfied: [{ propertiesNotSatisfied }] };
  };

  const long = await detailsOf({ n: 1, a: { b: ["", "x".repeat(9000)] } });

  expect(await detailsOf({})).toMatchObject({
    schemaRulesNotSatisfied: [{ missingProperties: ["n"] }],
  });
  expect(await detailsOf({ n: 0 })).toEqual({
    operatorName: "$gt",
    specifiedAs: { n: { $gt: 0 } },
    reason: "comparison failed",
    consideredValue: 0,
  });
  expect(await detailsOf({ n: 1, a: { b: ["", "xx"] } })).toMatchObject(
    ofItem({ consideredValue: "xx" }),
  );
  expect(long).toMatchObject(ofItem({}));
  expect(JSON.stringify(long)).not.toContain("xx");
});

test("collections and databases are listed by a filter, renamed, counted and dropped", async () => {
  const db = await filled();
  const filter = { name: { $in: [db.databaseName] } };
  await db.createCollection("other");

  await db.renameCollection("c", "cats");

  expect(await db.listCollections({ name: /^c/ }, { nameOnly: true }).toArray()).toEqual([
    { name: "cats", type: "collection" },
  ]);
  expect(await db.stats()).toMatchObject({ collections: 2, objects: 3, indexes: 2 });
  const stages = [{ $collStats: { count: {} } }, { $unset: "ns" }];
  expect(await db.collection("cats").aggregate(stages).toArray()).toEqual([{ count: 3 }]);
  expect((await db.admin().listDatabases({ filter })).databases).toHaveLength(1);
  await db.dropDatabase();
  expect((await db.admin().listDatabases({ filter })).databases).toEqual([]);
});

test("explain names the index, counts what was read, and writes nothing", async () => {
  const db = await filled(50);
  await db.collection("c").createIndex({ n: 1 });
  const plan = {
    queryPlanner: { winningPlan: { inputStage: { stage: "IXSCAN", indexName: "n_1" } } },
  };

  const found = await db.collection("c").find({ n: 7 }).explain("executionStats");
  const deleted = await db.command({
    explain: { delete: "c", deletes: [{ q: { n: 7 }, limit: 0 }] },
  });
  const grouped = await db
    .collection("c")
    .aggregate([{ $match: { n: 7 } }, { $group: { _id: "$x" } }])
    .explain();

  expect(found).toMatchObject({ ...plan, executionStats: { nReturned: 1, totalKeysExamined: 1 } });
  expect([deleted, grouped]).toMatchObject([
    plan,
    { stages: [{ $cursor: plan }, { nReturned: 1 }] },
  ]);
  expect(await idsOf(db)).toHaveLength(50);
});

test("a cursor is read on any connection, in natural order either way, and ends with its transaction", async () => {
  const db = await filled(5);
  const other = (await world.connect()).db(db.databaseName);
  const open = async (): Promise<unknown> =>
    (await db.admin().serverStatus())["metrics"].cursor.open.total;
  const session = client.startSession();

  const { cursor } = await db.command({ find: "c", sort: { $natural: -1 }, batchSize: 3 });
  const rest = await other.command({ getMore: cursor.id, collection: "c" });
  session.startTransaction();
  await db.command({ find: "c", batchSize: 1 }, { session });
  const within = await open();
  await session.commitTransaction();

  expect(rest["cursor"]).toMatchObject({ id: 0, nextBatch: [{ n: 1 }, { n: 0 }] });
  expect([within, await open()]).toEqual([1, 0]);
});

test("the admin of one database renames and lists there, and sees no other", async () => {
  await using guarded = await startWithAccounts();
  await guarded.addUser("ada", ["admin@shop"]);
  const [root, ada] = await Promise.all(
    ["root", "ada"].map((username) => guarded.connect({ auth: { username, password: PASSWORD } })),
  );
  for (const name of ["bank", "shop"]) await root!.db(name).createCollection("old");

  await ada!.db("shop").renameCollection("old", "new");

  await expect(ada!.db("bank").renameCollection("old", "new")).rejects.toMatchObject({ code: 13 });
  expect(await ada!.db("shop").listCollections({ name: /^n/ }).toArray()).toHaveLength(1);
  expect((await ada!.db().admin().listDatabases()).databases).toMatchObject([{ name: "shop" }]);
});

test("the server describes itself as the shell asks", async () => {
  const admin = client.db("admin");

  const { version } = await admin.command({ buildinfo: 1 });
  const parameters = await admin.command({ getParameter: 1, featureCompatibilityVersion: 1 });

  expect(version).toMatch(new RegExp(`^${parameters["featureCompatibilityVersion"].version}\\.`));
  expect(await admin.command({ getLog: "startupWarnings" })).toMatchObject({ log: [] });
});

describe("writes beyond the memory of one commit", () => {
  /** Runs a command with little memory. @param failsAt The request `modify` that finds no leader. */
  async function run(db: Db, members: BSON.Document, failsAt = Infinity): Promise<unknown> {
    const hosted = await world.databases.open(db.databaseName);
    const inner = hostedExecutor(hosted);
    let writes = 0;
    const execute: Executor["execute"] = async (request, context): Promise<never> => {
      if (request.type === "modify" && ++writes === failsAt) throw notLeader(undefined);
      if (request.type === "modify" && request.operations.length > 2)
        throw new KvsError("TXN_TOO_LARGE", "", { outcome: "none" });
      return inner.execute(request, context) as never;
    };
    const bytes = BSON.serialize(members);
    const body = new MessageBody(bytes);
    body.addDocument(0, bytes.length);
    const command = {
      name: body.names[0],
      database: db.databaseName,
      caller: {},
      body,
    } as unknown as Command;
    const scope = {
      executor: { execute },
      context: { memoryBytes: 8000 },
      isInTransaction: false,
      keep: () => () => undefined,
    };
    return new Handlers(world.environment).find(command.name)!.handler(command, scope);
  }
  const raiseAll = { update: "c", updates: [{ q: {}, u: { $inc: { n: 100 } }, multi: true }] };

  test("updateMany changes each document once, in several commits", async () => {
    const db = await filled(100);

    expect(await run(db, raiseAll)).toMatchObject({ n: 100, nModified: 100 });

    expect(await idsOf(db, { n: { $gte: 100, $lt: 200 } })).toHaveLength(100);
  });

  test("a failure after the first commit does not pass for one without an effect", async () => {
    const db = await filled();
    const documents = Array.from({ length: 8 }, (_, at) => ({ _id: 100 + at }));

    await expect(run(db, { insert: "c", documents }, 4)).rejects.toMatchObject({
      code: "NOT_LEADER",
      outcome: "applied",
    });

    expect(await idsOf(db, { _id: { $gte: 100 } })).toEqual([100, 101]);
  });

  test.each([
    [true, { n: 3, writeErrors: [{ index: 3, code: 11_000 }] }],
    [false, { n: 6, writeErrors: [{ index: 3 }, { index: 6 }] }],
  ])("a list keeps the places of its errors, ordered: %s", async (ordered, answer) => {
    const documents = [3, 4, 5, 0, 6, 7, 1, 8].map((_id) => ({ _id }));

    expect(await run(await filled(), { insert: "c", documents, ordered })).toMatchObject(answer);
  });
});

test("findOne by _id finds what the general way finds, also under a collation and through a view", async () => {
  const db = client.db(`db${++count}`);
  const ids = ["ada", "", "x".repeat(40), "x".repeat(300), new ObjectId(), 7, null, { limit: 1 }];
  const things = await db.createCollection<{ _id: never }>("c", {
    collation: { locale: "en", strength: 2 },
  });
  await db.command({ insert: "c", documents: ids.map((_id, n) => ({ _id, n })) });
  const view = await db.createCollection<{ _id: never }>("v", {
    viewOn: "c",
    pipeline: [],
    collation: { locale: "en", strength: 2 },
  });

  for (const _id of [...ids, "ADA", "absent", new ObjectId()] as never[]) {
    const [general = null] = await things.find({ _id }).toArray();
    expect([await things.findOne({ _id }), await view.findOne({ _id })]).toEqual([
      general,
      general,
    ]);
  }
  expect(await things.findOne({ _id: "ADA" as never })).toEqual({ _id: "ada", n: 0 });
  expect(await things.findOne({ _id: "ada" as never, n: 1 })).toBe(null);
});

test("dropDatabase ends the cursors of its database, which would keep it in use", async () => {
  const [dropped, other] = [await filled(), await filled()];
  const cursors = [dropped, other].map((db) => db.collection("c").find({}, { batchSize: 1 }));
  for (const cursor of cursors) await cursor.next();

  await dropped.dropDatabase();

  await expect(cursors[0]!.next()).rejects.toMatchObject({ code: 175 });
  expect(await cursors[1]!.toArray()).toHaveLength(2);
});

test("an upsert that inserts may write a top-level field that begins with $", async () => {
  const things = (await filled(1)).collection<{ _id: number }>("c");
  const upsert = (_id: number, operator: string): Promise<unknown> =>
    things.updateOne({ _id }, { [operator]: { $a: 1 } }, { upsert: true });

  await upsert(1, "$set");
  await upsert(0, "$setOnInsert");

  await expect(upsert(0, "$set")).rejects.toMatchObject({ code: 52 });
  expect(await things.find().toArray()).toEqual([
    { _id: 0, n: 0 },
    { _id: 1, $a: 1 },
  ]);
});
