import { afterAll, expect, test } from "vitest";
import { startGateway } from "../world.ts";

const kinds: string[] = [];
const world = await startGateway({
  gateway: { setName: "kvs", onDifference: (kind) => void kinds.push(kind) },
});
afterAll(() => world.close());
const db = (await world.connect()).db("shop");
await db.collection("posts").insertOne({ kind: "a", title: "apple" });
await db.collection("posts").createIndex({ kind: 1, title: "text" });

const TEXT = { $text: { $search: "apple" } };
const TWO_KINDS = { kind: { $in: ["a", "b"] }, ...TEXT };
const PREFIX = "prefix of a text index";
const SEARCH_INDEXES = [{ definition: { mappings: { dynamic: true } } }];

function find(condition: object): object {
  return { find: "posts", filter: { ...condition, ...TEXT } };
}

test.each<[object, string | undefined]>([
  [{ find: "posts", sort: null }, "null in find"],
  [{ find: "posts", limit: null }, undefined],
  [
    { createIndexes: "posts", indexes: [{ key: { a: 1 }, name: "a", sparse: null }] },
    "null in createIndexes",
  ],
  [find({ kind: { $in: ["a", "b"] } }), PREFIX],
  [find({ kind: "a" }), undefined],
  [find({ kind: { $in: ["a"] } }), undefined],
  [find({ $and: [{ kind: { $eq: "a" } }] }), undefined],
  [{ count: "posts", query: TWO_KINDS }, PREFIX],
  [{ distinct: "posts", key: "kind", query: TWO_KINDS }, PREFIX],
  [{ findAndModify: "posts", query: TWO_KINDS, update: { $set: { isRead: true } } }, PREFIX],
  [{ aggregate: "posts", pipeline: [{ $match: TWO_KINDS }], cursor: {} }, PREFIX],
  [{ aggregate: "posts", pipeline: [{ $limit: 1 }], cursor: {} }, undefined],
  [{ createSearchIndexes: "posts", indexes: SEARCH_INDEXES }, undefined],
  [{ createSearchIndexes: "absent", indexes: SEARCH_INDEXES }, "search index without a collection"],
])("%j is executed, and reported as %s", async (command, kind) => {
  kinds.length = 0;

  expect(await db.command(command)).toMatchObject({ ok: 1 });

  expect(kinds).toEqual(kind === undefined ? [] : [kind]);
});
