import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";
import { type Things, all, alsoInTransaction } from "./write-cases.ts";

async function namesOf(things: Things): Promise<string[]> {
  return (await things.indexes()).map(({ name }) => name);
}

export const INDEX_CASES: readonly ConformanceCase[] = [
  {
    name: "indexes are created once, listed, and dropped",
    async run(database) {
      const things: Things = database.collection("things");
      const options = { name: "recent", unique: true, partialFilter: { age: { $gt: 17 } } };
      assert.deepEqual(await namesOf(things), ["_id_"]);

      assert.equal(await things.createIndex({ country: 1, "size.m": -1 }), "country_1_size.m_-1");
      assert.equal(await things.createIndex("email", options), "recent");
      assert.equal(await things.createIndex([["email", 1]], options), "recent");
      assert.equal(await things.createIndex({ _id: 1 }), "_id_");

      assert.deepEqual(await things.indexes(), [
        { name: "_id_", key: { _id: 1 }, state: "ready" },
        { name: "country_1_size.m_-1", key: { country: 1, "size.m": -1 }, state: "ready" },
        { ...options, key: { email: 1 }, state: "ready" },
      ]);
      await expectError("INDEX_CONFLICT", () => things.createIndex("other", { name: "recent" }));
      await expectError("INDEX_CONFLICT", () =>
        things.createIndex("email", { ...options, name: "twin" }),
      );
      for (const fields of [{}, { a: 2 }, { "$**.a": 1 }, { a: "3d" }]) {
        await expectError("INDEX_BAD_DEFINITION", () => things.createIndex(fields as never));
      }
      await expectError("QUERY_BAD_OPERAND", () =>
        things.createIndex("a", { partialFilter: { b: undefined } }),
      );
      await expectError("BAD_OPTION", () => things.createIndex("a", { uniqe: true } as object));
      await expectError("BAD_OPTION", () => things.dropIndex("_id_"));
      await expectError("BAD_OPTION", () =>
        database.transaction((tx) => tx.collection("things").createIndex("a")),
      );
      assert.deepEqual(
        [await things.dropIndex("recent"), await things.dropIndex("recent")],
        [true, false],
      );
      assert.equal(await things.drop(), true);
      assert.deepEqual(await namesOf(things), ["_id_"]);
    },
  },
  ...alsoInTransaction(
    "a unique index refuses a second document with a key, and names the first",
    async (things) => {
      await things.insertMany([
        { _id: 1, email: "a" },
        { _id: 2, email: ["b", "c", "b"] },
        { _id: 3 },
      ]);

      const error = await expectError("DUPLICATE_KEY", () => things.insert({ email: "a" }));
      assert.match(
        error.message,
        /the document 1 already has the key \{email: "a"\} in the unique index "email_1"/,
      );
      await expectError("DUPLICATE_KEY", () => things.insert({ email: null }));
      await expectError("DUPLICATE_KEY", () => things.insertMany([{ email: "x" }, { email: "x" }]));
      await expectError("DUPLICATE_KEY", () => things.update(1, { email: "c" }));
      await expectError("DUPLICATE_KEY", () => things.updateMany({}, { $set: { email: "y" } }));
      await things.updateOne({ _id: 2 }, { $pull: { email: "c" } });
      await things.update(1, { email: "c" });
      await things.delete(3);
      await things.insertMany([{ _id: 4, email: "a" }, { _id: 5 }]);
      assert.deepEqual(await all(things), [
        { _id: 1, email: "c" },
        { _id: 2, email: ["b", "b"] },
        { _id: 4, email: "a" },
        { _id: 5 },
      ]);
    },
    (things) => things.createIndex("email", { unique: true }),
  ),
  ...alsoInTransaction(
    "sparse, partial and collated indexes are unique among what they hold",
    async (things) => {
      await things.insertMany([
        { name: "Ada" },
        { name: "Adam" },
        { code: 1 },
        { code: 1, isLive: true },
      ]);

      await expectError("DUPLICATE_KEY", () => things.insert({ name: "ADA" }));
      await expectError("DUPLICATE_KEY", () =>
        things.updateMany({ code: 1 }, { $set: { isLive: true } }),
      );
      assert.equal(await things.count(), 4);
    },
    async (things) => {
      await things.createIndex("name", {
        unique: true,
        sparse: true,
        collation: { locale: "en", strength: 2 },
      });
      await things.createIndex("code", { unique: true, partialFilter: { isLive: true } });
    },
  ),
  {
    name: "of eight callers that race for each unique key, one gets it",
    async run(database) {
      const things: Things = database.collection("things");
      await things.createIndex("key", { unique: true });
      const take = (key: number, caller: number): Promise<unknown> =>
        caller % 2 === 0
          ? things.insert({ key })
          : database.transaction((tx) => tx.collection("things").insert({ key }));

      const results = await Promise.allSettled(
        Array.from({ length: 80 }, (_, at) => take(at >> 3, at + (at >> 3))),
      );

      const codes = results.map((result) =>
        result.status === "rejected" ? (result.reason as { code: string }).code : "taken",
      );
      assert.deepEqual(new Set(codes), new Set(["taken", "DUPLICATE_KEY"]));
      assert.deepEqual([await things.count(), (await things.distinct("key")).length], [10, 10]);
    },
  },
  {
    name: "a build that meets a document that does not fit fails, and leaves no index",
    async run(database) {
      const things: Things = database.collection("things");
      await things.insertMany([
        { _id: 1, a: 1, b: [1], c: [2] },
        { _id: 2, a: 1 },
      ]);

      assert.match(
        (await expectError("DUPLICATE_KEY", () => things.createIndex("a", { unique: true })))
          .message,
        /document 1 already has the key \{a: 1\}/,
      );
      await expectError("INDEX_BAD_DOCUMENT", () => things.createIndex({ b: 1, c: 1 }));
      await expectError("INDEX_BAD_DOCUMENT", () => things.createIndex({ b: "hashed" }));

      assert.deepEqual(await namesOf(things), ["_id_"]);
      await things.delete(1);
      assert.equal(await things.createIndex("a", { unique: true }), "a_1");
    },
  },
  {
    name: "a transaction that wrote before an index was created conflicts, at every level",
    async run(database) {
      const things: Things = database.collection("things");
      for (const isolation of ["read-committed", "snapshot", "serializable"] as const) {
        const tx = await database.begin(isolation);
        await tx.collection("things").insert({ [isolation]: 1 });
        await things.createIndex(isolation);
        await expectError("TXN_CONFLICT", () => tx.commit());
      }
    },
  },
  {
    name: "a wildcard index finds values at any path that it has, and follows the writes",
    async run(database) {
      const things: Things = database.collection("things");
      const options = { wildcardProjection: { body: 0 } };
      const found = async (filter: object): Promise<unknown[]> =>
        (await things.find({ filter, hint: "$**_1" }).toArray()).map(({ _id }) => _id);
      await things.insert({ _id: 1, attrs: { color: "red", sizes: [1, 2] }, body: "a" });

      assert.equal(await things.createIndex({ "$**": 1 }, options), "$**_1");
      await things.insert({ _id: 2, attrs: { color: "blue" } });
      await things.updateOne({ _id: 1 }, { $pull: { "attrs.sizes": 1 } });

      assert.deepEqual((await things.indexes())[1], {
        name: "$**_1",
        key: { "$**": 1 },
        ...options,
        state: "ready",
      });
      assert.deepEqual(await found({ "attrs.color": { $gt: "a" } }), [2, 1]);
      assert.deepEqual(await found({ "attrs.sizes": { $exists: true } }), [1]);
      assert.deepEqual(await found({ "attrs.sizes": 1 }), []);
      await expectError("QUERY_BAD_HINT", () => found({ body: "a" }));
      await expectError("QUERY_BAD_HINT", () => found({ "attrs.sizes": null }));
    },
  },
  {
    name: "documents expire by an index of dates, and others stay",
    async run(database) {
      const things: Things = database.collection("things");
      const [past, future] = [new Date(Date.now() - 3_600_000), new Date(Date.now() + 3_600_000)];
      await things.insertMany(
        [past, [future, past], future, "2001-01-01", 5].map((at, _id) => ({ _id, at })),
      );

      await things.createIndex({ at: -1 }, { expireAfterSeconds: 60 });

      while ((await things.count()) > 3) await setTimeout(10);
      assert.deepEqual(await things.distinct("_id"), [2, 3, 4]);
    },
  },
];
