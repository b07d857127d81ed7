/** Atlas's commands for search indexes. The cases include the prose tests of the drivers' specification "index-management". */
import type { Collection, Document, MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";
import { type GatewayWorld, startGateway } from "../world.ts";

const DYNAMIC = { mappings: { dynamic: true } };
const TITLES = { mappings: { dynamic: false, fields: { title: { type: "string" } } } };

let world: GatewayWorld;
let client: MongoClient;
let collectionCount = 0;

beforeAll(async () => {
  world = await startGateway();
  client = await world.connect();
});
afterAll(() => world.close());

function vectors(numDimensions = 2): Document {
  return { fields: [{ type: "vector", path: "taste", numDimensions, similarity: "euclidean" }] };
}

async function recipes(): Promise<Collection> {
  const collection = client.db("kitchen").collection(`recipes${collectionCount++}`);
  await collection.insertMany([
    { title: "Apple pie", notes: "serve with cream", taste: [1, 0] },
    { title: "Onion soup", notes: "add an apple", taste: [0, 1] },
  ]);
  return collection;
}

async function titlesWith(collection: Collection, word: string): Promise<unknown[]> {
  const $search = { text: { query: word, path: { wildcard: "*" } } };
  const found = await collection.aggregate([{ $search }, { $sort: { title: 1 } }]).toArray();
  return found.map(({ title }): unknown => title);
}

function listed(collection: Collection, ...stages: Document[]): Promise<Document[]> {
  return stages.length === 0
    ? collection.listSearchIndexes().toArray()
    : collection.aggregate(stages).toArray();
}

test("a search needs no wait after the index is created, or after a write", async () => {
  const collection = await recipes();

  const names = await collection.createSearchIndexes([
    { definition: DYNAMIC },
    { name: "tastes", type: "vectorSearch", definition: vectors() },
  ]);
  await collection.insertOne({ title: "Baked apple", taste: [0.9, 0] });

  const $vectorSearch = { index: "tastes", path: "taste", queryVector: [0.8, 0], limit: 2 };
  const near = collection.aggregate([{ $vectorSearch: { ...$vectorSearch, numCandidates: 20 } }]);
  expect(names).toEqual(["default", "tastes"]);
  expect(await titlesWith(collection, "apple")).toEqual(["Apple pie", "Baked apple", "Onion soup"]);
  expect(await near.toArray()).toMatchObject([{ title: "Baked apple" }, { title: "Apple pie" }]);
});

test("the listing has what applications poll for, and is narrowed by a name, an id or a stage", async () => {
  const collection = await recipes();
  const nothing = { mappings: { dynamic: false } };
  await collection.createSearchIndexes([
    { name: "one", definition: nothing },
    { name: "equal", type: "search", definition: nothing },
    { name: "tastes", type: "vectorSearch", definition: vectors() },
  ]);

  const all = await listed(collection);

  const ready = { id: expect.stringMatching(/^[\da-f]{24}$/), status: "READY", queryable: true };
  expect(all).toEqual([
    { ...ready, name: "one", type: "search", latestDefinition: nothing },
    { ...ready, name: "equal", type: "search", latestDefinition: nothing },
    { ...ready, name: "tastes", type: "vectorSearch", latestDefinition: vectors() },
  ]);
  const [one, equal, tastes] = all;
  const command = { listSearchIndexes: collection.collectionName, name: "one" };
  expect((await client.db("kitchen").command(command))["cursor"].firstBatch).toEqual([one]);
  expect(await collection.listSearchIndexes("equal").toArray()).toEqual([equal]);
  expect(await listed(collection, { $listSearchIndexes: { id: equal!["id"] } })).toEqual([equal]);
  const $match = { type: "vectorSearch" };
  expect(await listed(collection, { $listSearchIndexes: {} }, { $match })).toEqual([tastes]);
  expect(await listed(client.db("kitchen").collection("missing"))).toEqual([]);
});

test("creating an index again does nothing, and another definition under its name is refused", async () => {
  const collection = await recipes();
  const create = (definition: Document) => collection.createSearchIndex({ definition });

  await Promise.all([create(TITLES), create(TITLES)]);
  await create({ mappings: { fields: TITLES.mappings.fields, dynamic: false } });

  await expect(create(DYNAMIC)).rejects.toMatchObject({ code: 68, codeName: "IndexAlreadyExists" });
  expect(await listed(collection)).toMatchObject([{ name: "default", latestDefinition: TITLES }]);
});

function titlesIn(analyzer: string): Document {
  const title = [{ type: "string", analyzer }, { type: "autocomplete" }];
  return { mappings: { dynamic: false, fields: { title, notes: { type: "string" } } } };
}

/** The value with the members of all its documents in the opposite order. */
function mirrored(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(mirrored);
  if (typeof value !== "object" || value === null) return value;
  const members = Object.entries(value).map(([name, member]) => [name, mirrored(member)]);
  return Object.fromEntries(members.toReversed());
}

test.for([
  { type: "vectorSearch", definition: vectors(2), other: vectors(3) },
  { type: "search", definition: titlesIn("lucene.english"), other: titlesIn("lucene.german") },
])(
  "a definition of $type is the same with its members in another order, at any depth",
  async ({ type, definition, other }) => {
    const collection = await recipes();
    const create = (given: unknown) =>
      collection.createSearchIndex({ type, definition: given as Document });

    await create(definition);
    await create(mirrored(definition));

    await expect(create(other)).rejects.toMatchObject({ codeName: "IndexAlreadyExists" });
    expect(await listed(collection)).toMatchObject([{ latestDefinition: definition }]);
  },
);

test("searches are answered throughout an update, which keeps the index's id", async () => {
  const collection = await recipes();
  await collection.createSearchIndex({ definition: DYNAMIC });
  const [before] = await listed(collection);

  const update = { isDone: false };
  const updating = collection.updateSearchIndex("default", TITLES).finally(() => {
    update.isDone = true;
  });
  do {
    expect(await titlesWith(collection, "pie")).toEqual(["Apple pie"]);
    expect(await listed(collection)).toMatchObject([{ queryable: true }]);
  } while (!update.isDone);
  await updating;

  expect(await titlesWith(collection, "apple")).toEqual(["Apple pie"]);
  expect(await listed(collection)).toEqual([{ ...before, latestDefinition: TITLES }]);
});

test("an update that fails leaves the index as it was", async () => {
  const collection = await recipes();
  await collection.createSearchIndex({ type: "vectorSearch", definition: vectors() });
  const before = await listed(collection);

  await expect(collection.updateSearchIndex("default", vectors(3))).rejects.toThrow("taste");
  await expect(collection.updateSearchIndex("default", DYNAMIC)).rejects.toThrow("vector");

  expect(await listed(collection)).toEqual(before);
});

test("an index is dropped by its name or its id", async () => {
  const collection = await recipes();
  await collection.createSearchIndexes(["a", "b"].map((name) => ({ name, definition: DYNAMIC })));
  const [, second] = await listed(collection);

  await collection.dropSearchIndex("a");
  const command = { dropSearchIndex: collection.collectionName, id: second!["id"] };
  await client.db("kitchen").command(command);

  expect(await listed(collection)).toEqual([]);
  await expect(collection.dropSearchIndex("a")).rejects.toMatchObject({ code: 27 });
  await expect(
    client.db("kitchen").collection("missing").dropSearchIndex("a"),
  ).resolves.toBeFalsy();
});

test("the commands for ordinary indexes and those for search indexes do not see each other's", async () => {
  const collection = await recipes();
  const [db, name] = [client.db("kitchen"), collection.collectionName];
  await collection.createSearchIndexes([
    { definition: DYNAMIC },
    { name: "tastes", type: "vectorSearch", definition: vectors() },
  ]);

  const made = await db.command({ createIndexes: name, indexes: [{ key: { n: 1 }, name: "n" }] });

  const names = [{ name: "_id_" }, { name: "n" }];
  expect(made).toMatchObject({ numIndexesBefore: 1, numIndexesAfter: 2 });
  expect(await collection.indexes()).toMatchObject(names);
  expect(await collection.aggregate([{ $indexStats: {} }]).toArray()).toMatchObject(names);
  expect(await db.command({ collStats: name })).toMatchObject({ nindexes: 2 });
  await expect(collection.dropSearchIndex("n")).rejects.toMatchObject({ code: 27 });
  await collection.dropIndex("default");
  expect(await db.command({ dropIndexes: name, index: "*" })).toMatchObject({ nIndexesWas: 2 });
  expect(await listed(collection)).toMatchObject([{ name: "default" }, { name: "tastes" }]);
});

test.for<[Document, number, string]>([
  [{ createSearchIndexes: "c", indexes: [{}] }, 40_414, "definition is missing"],
  [{ createSearchIndexes: "c", indexes: [{ definition: vectors() }] }, 2, "mappings missing"],
  [{ createSearchIndexes: "c", indexes: [{ type: "vector", definition: {} }] }, 2, "vectorSearch"],
  [{ createSearchIndexes: "c", indexes: [{ type: "vectorSearch", definition: {} }] }, 2, "fields"],
  [{ updateSearchIndex: "missing", name: "a", definition: DYNAMIC }, 26, "ns does not exist"],
  [{ dropSearchIndex: "c" }, 40_414, "name is missing"],
  [{ dropSearchIndex: "c", name: "a", id: "b" }, 72, "not both"],
  [{ createIndexes: "c", indexes: [{ key: { a: "search" } }] }, 67, "createSearchIndex"],
  [{ createIndexes: "c", indexes: [{ key: { a: 1 }, definition: {} }] }, 197, "definition"],
])("%j is refused with its cause", async ([command, code, words]) => {
  const message: unknown = expect.stringContaining(words);

  await expect(client.db("kitchen").command(command)).rejects.toMatchObject({ code, message });
});

test("search indexes need the rights of other indexes", async () => {
  await using own = await startWithAccounts();
  const grants = [
    { access: "read", database: "shop", collection: "c" },
    { access: "admin", database: "shop", collection: "c", operations: ["createIndex"] },
  ] as const;
  await own.change({ action: "setRole", name: "builder", grants });
  const commands = [
    { createSearchIndexes: "c", indexes: [{ definition: DYNAMIC }] },
    { aggregate: "c", pipeline: [{ $listSearchIndexes: {} }], cursor: {} },
    { updateSearchIndex: "c", name: "default", definition: TITLES },
    { dropSearchIndex: "c", name: "default" },
  ];
  const outcomesOf = async (user: string, role: string): Promise<string> => {
    await own.addUser(user, [role]);
    const caller = await RawClient.at(own, user);
    const outcomes: unknown[] = [];
    for (const command of commands)
      outcomes.push((await caller.ask({ ...command, $db: "shop" }))["codeName"] ?? "ok");
    return outcomes.join(" ");
  };

  expect(await outcomesOf("a", "builder")).toBe("ok ok Unauthorized Unauthorized");
  expect(await outcomesOf("b", "write@shop")).toBe("Unauthorized ok Unauthorized Unauthorized");
  expect(await outcomesOf("c", "readWrite@shop")).toBe("ok ok ok ok");
});

const KNN = { type: "knnVector", dimensions: 2, similarity: "euclidean" };
const VECTOR = {
  type: "vector",
  numDimensions: 2,
  similarity: "dotProduct",
  quantization: "scalar",
};

function withTaste(taste: Document, more: Document = {}): Document {
  return { mappings: { dynamic: true, fields: { taste, ...more } } };
}

async function nearestScore(collection: Collection, path = "taste"): Promise<unknown> {
  const $vectorSearch = { index: "default", path, queryVector: [3, 0], limit: 1, numCandidates: 9 };
  const $project = { score: { $meta: "vectorSearchScore" } };
  return (await collection.aggregate([{ $vectorSearch }, { $project }]).next())?.["score"];
}

test("a search index with a knnVector, as LlamaIndex creates it, is one index that serves both stages", async () => {
  const collection = await recipes();
  const definition = withTaste(KNN, { title: { type: "token" } });

  await collection.createSearchIndex({ definition });
  await collection.createSearchIndex({ definition });

  expect(await nearestScore(collection)).toBe(0.2);
  expect(await titlesWith(collection, "cream")).toEqual(["Apple pie"]);
  expect(await listed(collection)).toMatchObject([
    {
      name: "default",
      type: "search",
      status: "READY",
      queryable: true,
      latestDefinition: definition,
    },
  ]);
  const other = withTaste({ ...KNN, similarity: "cosine" }, { title: { type: "token" } });
  await expect(collection.createSearchIndex({ definition: other })).rejects.toMatchObject({
    codeName: "IndexAlreadyExists",
  });
  expect(await nearestScore(collection)).toBe(0.2);
  await collection.dropSearchIndex("default");
  expect(await listed(collection)).toEqual([]);
});

test("updates add, change, nest and remove the vectors of a search index", async () => {
  const collection = await recipes();
  await collection.insertOne({ smell: { fresh: [2, 0] } });
  await collection.createSearchIndex({ definition: DYNAMIC });
  const smell = { type: "document", fields: { fresh: [{ type: "number" }, VECTOR] } };

  for (const [definition, path, score] of [
    [withTaste(KNN), "taste", 0.2],
    [withTaste({ ...KNN, similarity: "cosine" }), "taste", 1],
    [withTaste(VECTOR, { smell }), "smell.fresh", 3.5],
  ] as const) {
    await collection.updateSearchIndex("default", definition);
    expect(await nearestScore(collection, path)).toBe(score);
    expect((await listed(collection)).map((each): unknown => each["latestDefinition"])).toEqual([
      definition,
    ]);
  }
  await collection.updateSearchIndex("default", DYNAMIC);

  await expect(nearestScore(collection)).rejects.toThrow('has no vector index "default"');
});

test.for([
  [withTaste({ ...KNN, dimensions: 3 }), "has 2 dimensions"],
  [withTaste({ type: "knnVector", numDimensions: 2 }), 'must have "dimensions" and "similarity"'],
  [withTaste(KNN, { smell: VECTOR }), "in one search index"],
  [withTaste(VECTOR, { title: { type: "strong" } }), 'unknown type "strong"'],
] as const)(
  "the refused definition %j leaves no index, and changes none",
  async ([definition, cause]) => {
    const collection = await recipes();

    await expect(collection.createSearchIndex({ definition })).rejects.toThrow(cause);
    expect(await listed(collection)).toEqual([]);
    await collection.createSearchIndex({ definition: withTaste(KNN) });
    await expect(collection.updateSearchIndex("default", definition)).rejects.toThrow(cause);

    expect(await listed(collection)).toMatchObject([{ latestDefinition: withTaste(KNN) }]);
    expect(await nearestScore(collection)).toBe(0.2);
  },
);

test("the vector part that an interrupted creation has left is listed, and the next creation takes it over", async () => {
  const collection = await recipes();
  await collection.createSearchIndex({
    name: "default:knnVector",
    type: "vectorSearch",
    definition: vectors(),
  });
  expect(await listed(collection)).toMatchObject([{ name: "default:knnVector" }]);

  await collection.createSearchIndex({ definition: withTaste({ ...KNN, similarity: "cosine" }) });

  expect(await listed(collection)).toMatchObject([{ name: "default" }]);
  expect(await nearestScore(collection)).toBe(1);
});
