import assert from "node:assert/strict";
import { type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const ORDERS = [
  { _id: 1, who: "ann", sum: 40 },
  { _id: 2, who: "bob", sum: 15 },
  { _id: 3, who: "ann", sum: 2 },
];
const TOTALS = [{ $group: { _id: "$who", sum: { $sum: "$sum" } } }, { $sort: { _id: 1 } }];
const NAMES = [
  { $lookup: { from: "people", localField: "who", foreignField: "_id", as: "person" } },
  { $unwind: "$person" },
  { $project: { name: "$person.name" } },
];

async function shop(database: Database): Promise<void> {
  await database.collection("orders").insertMany(ORDERS);
  await database.collection("people").insert({ _id: "ann", name: "Ann" });
}

export const AGGREGATE_CASES: readonly ConformanceCase[] = [
  {
    name: "a pipeline groups, joins, takes variables and a collation, and explains itself",
    async run(database) {
      await shop(database);
      const orders = database.collection("orders");
      await orders.createIndex({ who: 1 });
      const options = { let: { who: "ANN" }, collation: { locale: "en", strength: 2 } };
      const counting = [{ $match: { $expr: { $eq: ["$who", "$$who"] } } }, { $count: "n" }];

      const { query, stages } = await orders
        .aggregate([{ $match: { who: "ann" } }, ...NAMES])
        .explain();

      assert.deepEqual(await orders.aggregate(TOTALS).toArray(), [
        { _id: "ann", sum: 42 },
        { _id: "bob", sum: 15 },
      ]);
      assert.deepEqual(await orders.aggregate(NAMES).first(), { _id: 1, name: "Ann" });
      assert.deepEqual(await orders.aggregate(counting, options).toArray(), [{ n: 2 }]);
      const long = [{ $project: { n: { $toLong: 5 } } }];
      assert.deepEqual(await orders.aggregate(long, { exact: true }).first(), { _id: 1, n: 5n });
      assert.equal(query?.plan.reads[0]?.index, "who_1");
      assert.deepEqual(stages[0], {
        name: "$lookup",
        documentsReturned: 2,
        method: "index",
        keysExamined: 0,
        documentsExamined: 2,
      });
    },
  },
  {
    name: "a pipeline that is wrong, or names another database, is refused",
    async run(database) {
      const orders = database.collection("orders");
      const run = (pipeline: object[], options?: object) => () =>
        orders.aggregate(pipeline, options).toArray();
      const elsewhere = { db: "another", coll: "orders" };

      const misspelt = await expectError("QUERY_UNKNOWN_OPERATOR", run([{ $grup: {} }]));

      assert.match(misspelt.message, /did you mean \$group\?/);
      assert.equal(misspelt.details["mongoCode"], 40_324);
      await expectError("QUERY_BAD_OPERAND", run([{ $match: { who: undefined } }]));
      await expectError("QUERY_UNSUPPORTED", run([{ $changeStream: {} }]));
      await expectError("QUERY_UNSUPPORTED", run([{ $unionWith: elsewhere }]));
      await expectError("QUERY_UNSUPPORTED", run([{ $out: elsewhere }]));
      await expectError("QUERY_BAD_OPERAND", run([{ $limit: 0 }, { $out: "copy" }]));
      await expectError("BAD_OPTION", run([], { colation: {} }));
      assert.deepEqual((await database.stats()).collections, []);
    },
  },
  {
    name: "all collections of a pipeline are of the moment of its first step",
    async run(database) {
      const [orders, people] = [database.collection("orders"), database.collection("people")];
      await orders.insertMany(Array.from({ length: 1200 }, () => ({ who: "ann" })));
      await people.insert({ _id: "ann", name: "Ann" });
      const names: unknown[] = [];

      for await (const { name } of orders.aggregate([...NAMES, { $unionWith: "late" }])) {
        if (names.push(name) > 1) continue;
        await people.update("ann", { name: "Anne" });
        await database.collection("late").insert({ name: "late" });
      }

      assert.deepEqual([names.length, ...new Set(names)], [1200, "Ann"]);
    },
  },
  {
    name: "in a transaction a pipeline sees its writes, conflicts by what it has joined, and writes nothing",
    async run(database) {
      await shop(database);
      const tx = await database.begin();
      const orders = tx.collection("orders");
      await orders.insert({ _id: 4, who: "ann", sum: 1 });

      const joined = await orders.aggregate(NAMES).toArray();
      await expectError("BAD_OPTION", () => orders.aggregate([{ $out: "copy" }]).toArray());
      await database.collection("people").update("ann", { name: "Anne" });

      assert.equal(joined.length, 3);
      await expectError("TXN_CONFLICT", () => tx.commit());
    },
  },
  {
    name: "$out replaces the documents and keeps the indexes, or changes nothing",
    async run(database) {
      await shop(database);
      const [orders, totals] = [database.collection("orders"), database.collection("totals")];
      await totals.insert({ _id: "old", sum: 42 });
      await totals.createIndex({ sum: 1 }, { unique: true });
      await totals.setSchema({ required: ["sum"] });
      const out = (...stages: object[]) =>
        orders.aggregate([...stages, { $out: "totals" }]).toArray();

      assert.deepEqual(await out(...TOTALS), []);
      await expectError("DUPLICATE_KEY", () => out({ $set: { sum: 1 } }));
      await expectError("SCHEMA_VIOLATION", () => out({ $match: { _id: 1 } }, { $unset: "sum" }));
      await expectError("QUERY_EXPRESSION_FAILED", () =>
        out({ $set: { x: { $divide: [1, { $subtract: ["$sum", 2] }] } } }),
      );
      await orders.aggregate([{ $out: "totals" }]).explain();

      assert.deepEqual(await totals.find({ sort: { sum: 1 }, hint: "sum_1" }).toArray(), [
        { _id: "bob", sum: 15 },
        { _id: "ann", sum: 42 },
      ]);
    },
  },
  {
    name: "$merge matches by a unique index, and does not read what it writes",
    async run(database) {
      await shop(database);
      const [orders, totals] = [database.collection("orders"), database.collection("totals")];
      const whenMatched = [{ $set: { sum: { $add: ["$sum", "$$new.sum"] } } }];
      const merge = () =>
        orders
          .aggregate([{ $unset: "_id" }, { $merge: { into: "totals", on: "who", whenMatched } }])
          .toArray();
      await expectError("QUERY_BAD_OPERAND", merge);
      await totals.createIndex({ who: 1 }, { unique: true });

      await merge();
      await orders
        .aggregate([{ $set: { _id: { $add: ["$_id", 10] } } }, { $merge: "orders" }])
        .toArray();

      assert.deepEqual(await totals.find({ sort: { who: 1 }, projection: { _id: 0 } }).toArray(), [
        { who: "ann", sum: 42 },
        { who: "bob", sum: 15 },
      ]);
      assert.deepEqual(await orders.distinct("_id"), [1, 2, 3, 11, 12, 13]);
    },
  },
];
