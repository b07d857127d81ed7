import assert from "node:assert/strict";
import { Decimal128, Double, MaxKey, ObjectId } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { BulkWriteError, type Collection } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

export type Things = Collection<Record<string, unknown>, unknown>;

const UNCHANGED = { matchedCount: 0, modifiedCount: 0, upsertedCount: 0, upsertedId: undefined };

/** A case of one collection, once by itself and once within a transaction. */
export function alsoInTransaction(
  name: string,
  run: (things: Things) => Promise<void>,
  prepare?: (things: Things) => Promise<unknown>,
): ConformanceCase[] {
  return [
    {
      name,
      async run(database) {
        await prepare?.(database.collection("things"));
        await run(database.collection("things"));
      },
    },
    {
      name: `in a transaction: ${name}`,
      async run(database) {
        await prepare?.(database.collection("things"));
        const seen = await database.transaction(async (tx) => {
          await run(tx.collection("things"));
          return tx.collection("things").find().toArray();
        });
        assert.deepEqual(await database.collection("things").find().toArray(), seen);
      },
    },
  ];
}

export function all(things: Things): Promise<unknown[]> {
  return things.find({ sort: { _id: 1 } }).toArray();
}

async function failure(call: Promise<unknown>): Promise<BulkWriteError<unknown>> {
  const error = await call.then(undefined, (thrown: unknown) => thrown);
  assert.ok(error instanceof BulkWriteError);
  return error;
}

export const WRITE_CASES: readonly ConformanceCase[] = [
  ...alsoInTransaction(
    "an _id may be any value but a list, and documents are in the order of their ids",
    async (things) => {
      const ids = [
        null,
        -1.5,
        7,
        2n ** 60n,
        "",
        "a",
        "x".repeat(600),
        { a: 1 },
        Uint8Array.of(1),
        new ObjectId("65f1c2d3e4a5b6c7d8e9f0a1"),
        false,
        new Date(0),
        new MaxKey(),
      ];
      const reversed = ids.toReversed();
      assert.deepEqual(await things.insertMany(reversed.map((_id) => ({ n: 1, _id }))), reversed);

      assert.deepEqual(
        await things.find().toArray(),
        ids.map((_id) => ({ _id, n: 1 })),
      );
      for (const _id of ids) assert.deepEqual(await things.findOne({ _id }), { _id, n: 1 });
      await expectError("DUPLICATE_ID", () => things.insert({ _id: Decimal128.fromString("7.0") }));
      await expectError("DUPLICATE_ID", () => things.insertMany([{ _id: 8 }, { _id: 8n }]));
      assert.equal(await things.update(7n, { n: 2 }), true);
      assert.deepEqual(await things.get(7n, { exact: true }), { _id: 7, n: 2 });
      assert.deepEqual((await things.getDocument(7))?.data, { n: 2 });
      assert.equal(await things.delete(new Date(0)), true);
      assert.equal(await things.get("7"), undefined);
      for (const _id of [[1], /a/, { $gt: 1 }, "x".repeat(2000)])
        await expectError("QUERY_BAD_ID", () => things.insert({ _id }));
      for (const id of [undefined, null, "", { a: 1 }])
        await expectError("QUERY_BAD_ID", () => things.get(id));
    },
  ),
  ...alsoInTransaction(
    "an update keeps the widths and the order of what it does not touch",
    async (things) => {
      const ordered = new Map<string, unknown>([
        ["b", 1],
        ["2", 2],
        ["1", 3],
      ]);
      await things.insert({ _id: "a", long: 5n, double: new Double(5), ordered, n: 1 });

      await things.updateOne({ _id: "a" }, { $inc: { n: 1, long: 1 } });

      const found = await things.get("a", { exact: true });
      assert.deepEqual(found, { _id: "a", long: 6n, double: new Double(5), ordered, n: 2 });
      assert.deepEqual([...found.ordered.keys()], ["b", "2", "1"]);
    },
  ),
  ...alsoInTransaction(
    "updateOne, replaceOne and deleteOne write one document, and count it",
    async (things) => {
      await things.insertMany([1, 2, 3].map((_id) => ({ _id, n: _id % 2 })));

      assert.deepEqual(
        await things.updateOne({ n: 1 }, { $set: { n: 5 } }, { sort: { _id: -1 } }),
        { ...UNCHANGED, matchedCount: 1, modifiedCount: 1 },
      );
      assert.deepEqual(await things.updateOne({ n: 0 }, { $set: { n: 0 } }), {
        ...UNCHANGED,
        matchedCount: 1,
      });
      assert.deepEqual(await things.updateOne({ _id: 2, n: 9 }, { $set: { n: 0 } }), UNCHANGED);
      assert.equal((await things.replaceOne({ n: 1 }, { m: 1 })).modifiedCount, 1);
      assert.deepEqual(await all(things), [
        { _id: 1, m: 1 },
        { _id: 2, n: 0 },
        { _id: 3, n: 5 },
      ]);
      assert.equal((await things.getDocument(2))?._version, 1);
      await expectError("VERSION_MISMATCH", () =>
        things.updateOne({ n: 5 }, { $inc: { n: 1 } }, { ifVersion: 1 }),
      );
      await expectError("UPDATE_CHANGES_ID", () => things.replaceOne({ n: 5 }, { _id: 4 }));
      assert.equal(await things.update(3, { $inc: { n: 1 } }, { ifVersion: 2 }), true);
      assert.deepEqual(await things.deleteOne({ n: { $gte: 0 } }), { deletedCount: 1 });
      assert.deepEqual(await things.deleteOne({ n: 77 }), { deletedCount: 0 });
      assert.equal(await things.countDocuments(), 2);
    },
  ),
  ...alsoInTransaction(
    "an upsert makes a document from the filter and the update",
    async (things) => {
      const change = { $inc: { visits: 1 }, $setOnInsert: { first: true } };

      const made = await things.updateOne({ page: "home" }, change, { upsert: true });
      const again = await things.updateOne({ page: "home" }, change, { upsert: true });
      const byId = await things.updateMany({ _id: 5 }, change, { upsert: true });

      assert.equal(typeof made.upsertedId, "string");
      assert.deepEqual(again, { ...UNCHANGED, matchedCount: 1, modifiedCount: 1 });
      assert.deepEqual(byId, { ...UNCHANGED, upsertedCount: 1, upsertedId: 5 });
      assert.deepEqual(await all(things), [
        { _id: 5, first: true, visits: 1 },
        { _id: made.upsertedId, page: "home", first: true, visits: 2 },
      ]);
      await expectError("DUPLICATE_ID", () =>
        things.updateOne({ _id: 5, visits: 9 }, change, { upsert: true }),
      );
    },
  ),
  ...alsoInTransaction(
    "the methods findOneAnd… return the document before or after, projected",
    async (things) => {
      await things.insertMany([
        { _id: "a", n: 2, list: [1, 2] },
        { _id: "b", n: 1 },
      ]);
      const after = { returnDocument: "after" } as const;

      assert.deepEqual(await things.findOneAndUpdate({}, { $inc: { n: 10 } }, { sort: { n: 1 } }), {
        _id: "b",
        n: 1,
      });
      assert.deepEqual(
        await things.findOneAndUpdate(
          { list: 2 },
          { $set: { "list.$": 3 } },
          { ...after, projection: { list: 1, _id: 0 } },
        ),
        { list: [1, 3] },
      );
      assert.equal(
        await things.findOneAndUpdate({ _id: "c" }, { $set: { n: 0 } }, { upsert: true }),
        undefined,
      );
      assert.deepEqual(
        await things.findOneAndReplace({ n: 50 }, { _id: 4, n: 4 }, { ...after, upsert: true }),
        { _id: 4, n: 4 },
      );
      assert.deepEqual(await things.findOneAndDelete({ n: { $gt: 0 } }, { sort: { n: -1 } }), {
        _id: "b",
        n: 11,
      });
      assert.equal(await things.findOneAndDelete({ n: 11 }), undefined);
      assert.equal(await things.estimatedDocumentCount(), 3);
    },
  ),
  ...alsoInTransaction("updateMany writes all documents or none", async (things) => {
    await things.insertMany(
      Array.from({ length: 600 }, (_, _id) => ({ _id, n: _id === 599 ? "text" : 0 })),
    );

    await expectError("UPDATE_WRONG_TYPE", () => things.updateMany({}, { $inc: { n: 1 } }));
    assert.equal(await things.countDocuments({ n: 0 }), 599);
    assert.deepEqual(await things.updateMany({ _id: { $lt: 400 } }, { $max: { n: 1 } }), {
      ...UNCHANGED,
      matchedCount: 400,
      modifiedCount: 400,
    });
    assert.deepEqual(await things.deleteMany({ n: 1 }), { deletedCount: 400 });
    assert.equal(await things.countDocuments({}, { skip: 50, limit: 500 }), 150);
  }),
  ...alsoInTransaction(
    "undefined in a filter or a condition is refused, and nothing is written",
    async (things) => {
      await things.insert({ _id: 1, list: [{ a: 1 }] });
      const absent = undefined as unknown as object;
      const calls: Record<string, () => unknown> = {
        filter: () => things.deleteMany(absent),
        "filter.owner": () => things.deleteMany({ owner: undefined }),
        "filter.$or[0].a": () => things.updateMany({ $or: [{ a: undefined }] }, { $set: { b: 1 } }),
        "filter._id": () => things.findOne({ _id: undefined }),
        "update.$set.b": () => things.updateOne({}, { $set: { b: undefined } }),
        "update.$pull.list.a": () => things.updateOne({}, { $pull: { list: { a: undefined } } }),
        "arrayFilters[0].e.a": () =>
          things.updateOne(
            {},
            { $unset: { "list.$[e]": 1 } },
            { arrayFilters: [{ "e.a": undefined }] },
          ),
        "filter.a": () => things.bulkWrite([{ deleteMany: { filter: { a: undefined } } }]),
      };

      for (const [path, call] of Object.entries(calls)) {
        assert.ok(
          (await expectError("QUERY_BAD_OPERAND", call)).message.includes(`at ${path}:`),
          path,
        );
      }
      await expectError("QUERY_BAD_OPERAND", () => things.findOne(absent));
      await expectError("QUERY_UNSUPPORTED", () => things.replaceOne({}, { $set: { a: 1 } }));
      await expectError("BAD_OPTION", () =>
        things.updateOne({}, { $set: { a: 1 } }, { upsrt: true } as object),
      );
      assert.deepEqual(await all(things), [{ _id: 1, list: [{ a: 1 }] }]);
    },
  ),
  ...alsoInTransaction(
    "a list of writes keeps what succeeds: up to the first failure, or all",
    async (things) => {
      const ordered = await failure(
        things.bulkWrite([
          { insertOne: { document: { _id: 1, n: 1 } } },
          { updateOne: { filter: { _id: 2 }, update: { $set: { n: "two" } }, upsert: true } },
          { updateMany: { filter: {}, update: { $inc: { n: 1 } } } },
          { deleteMany: { filter: {} } },
        ]),
      );
      const unordered = await failure(
        things.insertMany([{ _id: 1 }, { _id: 3 }, { _id: 3 }], { ordered: false }),
      );

      assert.equal(ordered.outcome, "applied");
      assert.deepEqual(
        ordered.writeErrors.map(({ index, code }) => [index, code]),
        [[2, "UPDATE_WRONG_TYPE"]],
      );
      assert.deepEqual(
        [ordered.result.insertedIds, ordered.result.upsertedIds, ordered.result.modifiedCount],
        [{ 0: 1 }, { 1: 2 }, 0],
      );
      assert.deepEqual(
        unordered.writeErrors.map(({ index }) => index),
        [0, 2],
      );
      assert.deepEqual(await all(things), [{ _id: 1, n: 1 }, { _id: 2, n: "two" }, { _id: 3 }]);
      const result = await things.bulkWrite([
        { replaceOne: { filter: { _id: 3 }, replacement: { n: 3 } } },
        { deleteOne: { filter: { n: 3 } } },
      ]);
      assert.deepEqual([result.modifiedCount, result.deletedCount], [1, 1]);
    },
  ),
  {
    name: "a malformed update is refused where no document matches, and makes no collection",
    async run(database) {
      const things: Things = database.collection("things");
      await expectError("QUERY_UNKNOWN_OPERATOR", () => things.updateOne({}, { $st: { a: 1 } }));
      assert.deepEqual(await things.updateMany({}, { $set: { a: 1 } }), UNCHANGED);
      assert.deepEqual((await database.stats()).collections, []);
    },
  },
  {
    name: "updates of one _id take effect in the order of their calls, awaited or not",
    needsOrder: true,
    async run(database) {
      const things: Things = database.collection("things");
      const numbers = Array.from({ length: 40 }, (_, at) => at);
      await Promise.all([
        things.insert({ _id: "a", list: [] }),
        ...numbers.map((at) => things.updateOne({ _id: "a" }, { $push: { list: at } })),
      ]);
      assert.deepEqual(await things.get("a"), { _id: "a", list: numbers });
    },
  },
  {
    name: "concurrent upserts by one filter make one document, without a unique index",
    async run(database) {
      const things: Things = database.collection("things");
      const upsert = (): Promise<unknown> =>
        things.updateOne({ page: "home" }, { $inc: { n: 1 } }, { upsert: true });
      await Promise.all(Array.from({ length: 16 }, upsert));
      assert.deepEqual(await things.find({ projection: { _id: 0 } }).toArray(), [
        { page: "home", n: 16 },
      ]);
    },
  },
  {
    name: "concurrent workers take each job of a queue once",
    async run(database) {
      const things: Things = database.collection("things");
      const ids = await things.insertMany(
        Array.from({ length: 24 }, (_, _id) => ({ _id, state: "new" })),
      );
      const take = async (_: unknown, at: number): Promise<unknown> => {
        const options = at % 2 === 0 ? { sort: { _id: 1 } as const } : {};
        return (
          await things.findOneAndUpdate({ state: "new" }, { $set: { state: "taken" } }, options)
        )?._id;
      };
      assert.deepEqual(new Set(await Promise.all(ids.map(take))), new Set(ids));
    },
  },
  {
    name: "with atomic: false, many documents are written in several commits, each document once",
    async run(database) {
      const things: Things = database.collection("things");
      await things.insertMany(
        Array.from({ length: 1200 }, (_, _id) => ({ _id, n: _id === 1100 ? "text" : 0 })),
      );

      const failed = await things
        .updateMany({}, { $inc: { n: 1 } }, { atomic: false })
        .then(undefined, (error: unknown) => error);

      assert.ok(isKvsError(failed, "UPDATE_WRONG_TYPE"));
      assert.deepEqual([failed.outcome, failed.details["written"]], ["applied", 1000]);
      assert.deepEqual(await things.deleteMany({ n: { $in: [0, 1] } }, { atomic: false }), {
        deletedCount: 1199,
      });
      assert.equal(
        (
          await things.updateMany(
            { _id: "new" },
            { $set: { n: 1 } },
            { atomic: false, upsert: true },
          )
        ).upsertedId,
        "new",
      );
    },
  },
];
