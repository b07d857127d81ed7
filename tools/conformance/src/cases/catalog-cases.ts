import assert from "node:assert/strict";
import { type Collection, type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const ANY_CASE = { locale: "en", strength: 2 } as const;

async function namesIn(database: Database): Promise<string[]> {
  return (await database.collections()).map(({ name }) => name);
}

function idsIn(collection: Collection<object>, filter: object = {}): Promise<unknown[]> {
  return collection.distinct("_id", filter, { collation: { locale: "simple" } });
}

export const CATALOG_CASES: readonly ConformanceCase[] = [
  {
    name: "a collection exists from its creation or first write until it is dropped",
    async run(database) {
      const options = { validator: { n: { $gt: 0 } }, validationLevel: "moderate" } as const;
      assert.equal(await database.createCollection("my größe/1"), true);
      assert.equal(await database.createCollection("my größe/1"), false);
      assert.equal(await database.createCollection("ruled", options), true);
      assert.equal(await database.createCollection("ruled", options), false);
      await expectError("COLLECTION_EXISTS", () => database.createCollection("ruled"));
      await expectError("QUERY_UNKNOWN_OPERATOR", () =>
        database.createCollection("wrong", { validator: { $nope: 1 } }),
      );
      await database.transaction((tx) => tx.collection("only read").count());
      const [ruled] = await database.collections("ruled");
      assert.deepEqual(ruled, { name: "ruled", id: ruled!.id, options });
      assert.deepEqual(await namesIn(database), ["my größe/1", "ruled"]);

      assert.equal(await database.collection("ruled").drop(), true);
      assert.deepEqual(await database.collections("ruled"), []);
      await database.collection("ruled").insert({ _id: "a", n: 0 });
      await database.collection("ruled").delete("a");

      const [again] = await database.collections("ruled");
      assert.deepEqual(again!.options, {});
      assert.notEqual(again!.id, ruled.id);
    },
  },
  {
    name: "a rename takes documents, indexes and options along, and replaces a target only if asked",
    async run(database) {
      const [a, b] = [database.collection("a"), database.collection("b")];
      await database.createCollection("a", { collation: ANY_CASE });
      await a.createIndex("mail", { unique: true });
      await a.insert({ _id: "ada", mail: "Ada@" });
      await b.insertMany(Array.from({ length: 300 }, (_, n) => ({ n })));
      const [before] = await database.collections("a");
      const cursor = b.find()[Symbol.asyncIterator]();
      await cursor.next();

      await expectError("COLLECTION_NOT_FOUND", () => database.renameCollection("none", "c"));
      await expectError("COLLECTION_EXISTS", () => database.renameCollection("a", "b"));
      await expectError("BAD_OPTION", () => database.renameCollection("a", "a"));
      await database.renameCollection("a", "b", { dropTarget: true });

      assert.deepEqual(await database.collections(), [{ ...before, name: "b" }]);
      assert.deepEqual([await a.get("ada"), await a.count(), await b.count()], [undefined, 0, 1]);
      assert.equal(await b.count({ mail: "ADA@" }), 1);
      await expectError("DUPLICATE_KEY", () => b.insert({ mail: "ada@" }));
      await a.insertMany([{ mail: "x" }, { mail: "x" }]);
      let left = 0;
      while ((await cursor.next()).done !== true) left++;
      assert.equal(left, 299);
    },
  },
  {
    name: "a rename ends the transactions that used a name, and one that only reads keeps the old names",
    async run(database) {
      await database.collection("a").insert({ _id: "1" });
      const [writer, reader, late] = [
        await database.begin("read-committed"),
        await database.begin({ readOnly: true }),
        await database.begin("snapshot"),
      ];
      await writer.collection("a").insert({ _id: "2" });
      await reader.get("fixes the moment");
      await late.get("fixes the moment");

      await database.renameCollection("a", "b");

      await expectError("TXN_CONFLICT", () => writer.commit());
      await expectError("TXN_CONFLICT", () => late.collection("a").count());
      assert.deepEqual(await idsIn(reader.collection("a")), ["1"]);
      assert.deepEqual(await idsIn(reader.collection("b")), []);
      assert.deepEqual(await idsIn(database.collection("b")), ["1"]);
      for (const each of [reader, late]) await each.rollback();
    },
  },
  {
    name: "a database that is dropped loses its keys and collections, and is not listed",
    async run(database) {
      assert.equal(await database.dropDatabase(), false);
      await database.kv.put("k", 1);
      await database.collection("a").insert({ n: 1 });
      await database.collection("b").createIndex("n", { unique: true });
      assert.ok((await database.databases()).includes(database.name));

      assert.equal(await database.dropDatabase(), true);

      assert.ok(
        !(await database.databases()).some((name) => [database.name, "_cluster"].includes(name)),
      );
      assert.deepEqual([await namesIn(database), await database.kv.get("k")], [[], undefined]);
      assert.equal(await database.collection("a").count(), 0);
      await database.collection("b").insertMany([{ n: 1 }, { n: 1 }]);
    },
  },
  {
    name: "a collection's collation holds for queries, writes, pipelines, ids and indexes that name none",
    async run(database) {
      const cities = database.collection("cities");
      await database.createCollection("cities", { collation: ANY_CASE });
      await cities.insertMany([
        { _id: "B", name: "Rome" },
        { _id: "a", name: "rome" },
      ]);
      const simple = { collation: { locale: "simple" } };
      const grouped = [{ $match: { name: "ROME" } }, { $sortByCount: "$name" }, { $unset: "_id" }];

      await expectError("DUPLICATE_KEY", () => cities.insert({ _id: "b" }));
      assert.deepEqual(await cities.findOne({}, { sort: { _id: 1 } }), { _id: "a", name: "rome" });
      assert.equal((await cities.updateOne({ _id: "b" }, { $set: { n: 1 } })).modifiedCount, 1);
      const options = { projection: { n: 1 }, returnDocument: "after" } as const;
      const updated = await cities.findOneAndUpdate({ _id: "b" }, { $inc: { n: 1 } }, options);
      assert.deepEqual(updated, { _id: "B", n: 2 });
      assert.deepEqual(await cities.aggregate(grouped).toArray(), [{ count: 2 }]);
      assert.deepEqual(await cities.aggregate(grouped, simple).toArray(), []);
      assert.equal((await cities.deleteMany({ name: "ROME" }, simple)).deletedCount, 0);
      await cities.createIndex("name");
      await cities.createIndex("n", simple);
      const collations = (await cities.indexes()).map(({ collation }) => collation);
      assert.deepEqual(collations, [ANY_CASE, ANY_CASE, undefined]);
      assert.equal(await cities.find({ filter: { _id: "A" }, hint: "_id_" }).count(), 1);
      assert.equal(
        (await cities.bulkWrite([{ deleteMany: { filter: { name: "ROME" } } }])).deletedCount,
        2,
      );
    },
  },
  {
    name: "a validator holds at its level until it is changed, unless a write bypasses it",
    async run(database) {
      const things = database.collection("things");
      const validator = { $jsonSchema: { required: ["n"] }, $expr: { $divide: [1, "$n"] } };
      const bypass = { bypassValidation: true };
      await expectError("COLLECTION_NOT_FOUND", () => database.changeCollection("things", {}));
      await database.createCollection("things", { validator });
      await things.insert({ _id: "good", n: 1 });

      const missing = await expectError("SCHEMA_VIOLATION", () => things.insert({}));
      await expectError("SCHEMA_VIOLATION", () => things.update("good", { $set: { n: 0 } }));
      await things.insertMany([{ _id: "bad" }], bypass);
      await things.updateMany({ _id: { $ne: "good" } }, { $set: { m: 1 } }, bypass);
      await expectError("SCHEMA_VIOLATION", () => things.update("bad", { $set: { m: 2 } }));
      assert.equal(
        await database.changeCollection("things", { validationLevel: "moderate" }),
        true,
      );
      assert.equal(
        await database.changeCollection("things", { validationLevel: "moderate" }),
        false,
      );
      await things.update("bad", { $set: { m: 2 } });
      await expectError("SCHEMA_VIOLATION", () => things.insert({}));
      await database.changeCollection("things", { validator: {} });
      await things.insert({});

      assert.match(missing.message, /n is missing/);
      assert.deepEqual((await database.collections())[0]!.options, { validationLevel: "moderate" });
    },
  },
  {
    name: "the time after which an index expires documents can be changed",
    async run(database) {
      const change = (index: object) => database.changeCollection("log", { index });
      await database.collection("log").createIndex("at", { expireAfterSeconds: 60 });

      assert.equal(await change({ keyPattern: { at: 1 }, expireAfterSeconds: 120 }), true);
      assert.equal(await change({ name: "at_1", expireAfterSeconds: 120 }), false);
      await expectError("BAD_OPTION", () => change({ name: "none", expireAfterSeconds: 1 }));
      assert.equal(await change({ name: "at_1", hidden: true }), true);
      await expectError("BAD_OPTION", () => change({ name: "at_1", hidden: true, unique: true }));
      await expectError("INDEX_BAD_DEFINITION", () =>
        change({ name: "at_1", expireAfterSeconds: -1 }),
      );

      assert.equal((await database.collection("log").indexes())[1]!.expireAfterSeconds, 120);
    },
  },
  {
    name: "variables of let reach filters, projections and the pipelines of updates",
    async run(database) {
      const things = database.collection("things");
      await things.insertMany([
        { _id: "a", n: 4 },
        { _id: "b", n: 8 },
      ]);
      const given = { let: { four: 4, least: { $add: ["$$four", 1] }, luck: { $rand: {} } } };
      const [filter, projection] = [{ $expr: { $gt: ["$n", "$$least"] } }, { least: "$$least" }];

      const found = await things.find({ filter, projection, ...given }).toArray();
      await things.updateMany({}, [{ $set: { luck: "$$luck" } }], given);
      const updated = await things.findOneAndUpdate({ _id: "a" }, [{ $set: { n: "$$least" } }], {
        ...given,
        projection: { n: 1, four: "$$four" },
        returnDocument: "after",
      });

      assert.deepEqual(found, [{ _id: "b", least: 5 }]);
      assert.equal((await things.distinct("luck")).length, 1);
      assert.deepEqual(updated, { _id: "a", n: 5, four: 4 });
      assert.equal((await things.deleteMany(filter, given)).deletedCount, 1);
      for (const wrong of [{ a: "$n" }, { Upper: 1 }, { a: undefined }, [1]])
        await expectError("QUERY_BAD_OPERAND", () => things.findOne({}, { let: wrong }));
    },
  },
];
