import { encodeCatalogOptions, hostedExecutor } from "@kvs/protocol/internal";
import type { BSON, Db, MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startWithAccounts } from "../raw-client.ts";
import { type GatewayWorld, startGateway } from "../world.ts";
import { rootAndClerk } from "./clerk.ts";

let world: GatewayWorld;
let client: MongoClient;
/** For tests that change nothing. */
let db: Db;
beforeAll(async () => {
  world = await startGateway();
  client = await world.connect();
  db = await withViews(client.db("shop"));
});
afterAll(() => world.close());

/** `adults` is a view on `people`, and `names` one on `adults`. */
async function withViews(empty: Db): Promise<Db> {
  const documents = [
    { _id: 1, name: "Ada", age: 36, tags: ["a", "b"], friend: 3 },
    { _id: 2, name: "ada", age: 7, tags: ["c"], friend: 1 },
    { _id: 3, name: "Bob", age: 41, tags: "a", friend: 2 },
  ];
  await empty.command({ insert: "people", documents });
  const pipeline = [{ $match: { age: { $gte: 18 } } }];
  await empty.createCollection("adults", { viewOn: "people", pipeline });
  await empty.createCollection("names", {
    viewOn: "adults",
    pipeline: [{ $project: { name: 1 } }],
  });
  return empty;
}

function run(on: Db, name: string, ...stages: BSON.Document[]): Promise<BSON.Document[]> {
  return on.collection(name).aggregate(stages).toArray();
}

test("every command that reads sees a view, also in a transaction", async () => {
  const [adults, names] = [db.collection("adults"), db.collection("names")];
  await using session = client.startSession();
  session.startTransaction();

  const found = await names.find({}, { sort: { name: -1 }, batchSize: 1, session }).toArray();
  await session.commitTransaction();

  expect(found).toEqual([
    { _id: 3, name: "Bob" },
    { _id: 1, name: "Ada" },
  ]);
  expect(await db.command({ count: "adults", query: { tags: "a" }, skip: 1 })).toMatchObject({
    n: 1,
  });
  expect(await adults.distinct("tags")).toEqual(["a", "b"]);
  expect(await run(db, "people", { $unionWith: "names" }, { $count: "n" })).toEqual([{ n: 5 }]);
  expect(JSON.stringify(await names.find().explain())).toContain("shop.people");
  expect(await db.stats()).toMatchObject({ collections: 1, views: 2, objects: 3 });
  expect(await db.listCollections({ name: "names" }).next()).toMatchObject({
    type: "view",
    options: { viewOn: "adults" },
  });
});

test("joins see only what a view shows", async () => {
  const join = { localField: "friend", foreignField: "_id", as: "known" };
  const graph = {
    startWith: "$friend",
    connectFromField: "friend",
    connectToField: "_id",
    as: "known",
  };
  const last = { $project: { _id: 0, known: "$known.name" } };

  const joined = await run(db, "people", { $lookup: { from: "names", ...join } }, last);
  const reached = await run(db, "people", { $graphLookup: { from: "adults", ...graph } }, last);

  expect(joined).toEqual([{ known: ["Bob"] }, { known: ["Ada"] }, { known: [] }]);
  expect(reached.map(({ known }) => known.length)).toEqual([1, 2, 0]);
  const byHidden = { from: "names", localField: "age", foreignField: "age", as: "known" };
  expect(await run(db, "people", { $lookup: byHidden }, last)).toEqual(
    joined.map(() => ({ known: [] })),
  );
});

test.each<[BSON.Document, number]>([
  [{ insert: "adults", documents: [{}] }, 166],
  [{ delete: "adults", deletes: [{ q: {}, limit: 0 }] }, 166],
  [{ findAndModify: "adults", query: { _id: 1 }, remove: true }, 166],
  [{ createIndexes: "adults", indexes: [{ key: { age: 1 } }] }, 166],
  [{ aggregate: "people", pipeline: [{ $out: "adults" }], cursor: {} }, 166],
  [{ aggregate: "adults", pipeline: [{ $changeStream: {} }], cursor: {} }, 166],
  [{ renameCollection: "shop.adults", to: "shop.other" }, 166],
  [{ renameCollection: "shop.people", to: "shop.adults", dropTarget: true }, 48],
  [{ find: "adults", collation: { locale: "en" } }, 167],
  [{ create: "people", viewOn: "other" }, 48],
  [{ create: "other", viewOn: "people", pipeline: [{ $out: "x" }] }, 167],
  [{ create: "other", viewOn: "people", pipeline: [{ $nope: 1 }] }, 40_324],
  [{ collMod: "adults", viewOn: "names" }, 5],
  [{ collMod: "people", viewOn: "other" }, 72],
])("%j is refused with %i", async (command, code) => {
  const on = "renameCollection" in command ? client.db("admin") : db;

  await expect(on.command(command)).rejects.toMatchObject({ code });

  expect(await db.collection("names").countDocuments()).toBe(2);
  expect(await db.collections()).toHaveLength(3);
});

test("a view has its own collation, is changed, and leaves its name to a collection", async () => {
  const own = await withViews(client.db("own"));
  const collation = { locale: "en", strength: 2 };
  const loose = await own.createCollection("loose", { viewOn: "people", collation });

  await own.command({ collMod: "adults", pipeline: [{ $limit: 1 }] });
  const changed = await own.collection("names").countDocuments();
  await own.collection("adults").drop();
  await own.command({ insert: "adults", documents: [{ _id: 9, name: "Cy", age: 1 }] });

  expect([changed, await loose.countDocuments({ name: "ADA" })]).toEqual([1, 2]);
  expect(await run(own, "names")).toEqual([{ _id: 9, name: "Cy" }]);
});

test("views that multiply each other end at a bound", async () => {
  const own = client.db("many");
  const wide = { $match: { text: "x".repeat(100_000) } };
  await own.createCollection("wide", { viewOn: "none", pipeline: [wide] });

  const reading = run(own, "wide", ...Array.from({ length: 9 }, () => ({ $unionWith: "wide" })));

  await expect(reading).rejects.toMatchObject({ codeName: "ViewPipelineMaxSizeExceeded" });
});

test("a view gives no access to a collection that the roles leave out", async () => {
  await using guarded = await startWithAccounts();
  const [root, ann] = await rootAndClerk(guarded, "admin", "adults");
  await withViews(root.db("shop"));

  await expect(ann.db("shop").collection("adults").findOne()).rejects.toMatchObject({ code: 13 });
  expect(await root.db("shop").collection("adults").countDocuments()).toBe(2);
});

test("reading a view never writes, even if KVS's own protocol has stored its definition", async () => {
  const own = await withViews(client.db("unchecked"));
  const options = encodeCatalogOptions({ viewOn: "none", pipeline: [{ $out: "people" }] });
  const executor = hostedExecutor(await world.databases.open("unchecked"));
  await executor.execute({ type: "createCollection", collection: "odd", options }, {});

  const answer = await run(own, "odd").catch((error: unknown) => error);

  expect(await own.collection("people").countDocuments()).toBe(3);
  expect(answer).toMatchObject({ codeName: "OptionNotSupportedOnView" });
});
