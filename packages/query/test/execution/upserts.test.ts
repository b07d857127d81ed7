import { type Database } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Loose = Record<string, unknown>;
const UPSERT = { upsert: true } as const;
const ANY_ID = expect.any(String) as unknown;

/** The filter, the update, and the document that is inserted. */
const CASES: readonly (readonly [filter: Loose, update: Loose, inserted: Loose])[] = [
  [{ a: 1, "b.c": { $eq: 2 } }, { $inc: { a: 1 } }, { a: 2, b: { c: 2 } }],
  [{ _id: 7, a: { $gt: 0 } }, { $inc: { a: 1 } }, { _id: 7, a: 1 }],
  [{ a: { b: 1 }, c: [1] }, { $push: { c: 2 } }, { a: { b: 1 }, c: [1, 2] }],
  [{ a: 1, b: 2 }, { $unset: { a: "" } }, { b: 2 }],
  [{ a: 1 }, { $setOnInsert: { _id: 8, a: 2 }, $set: { b: 3 } }, { _id: 8, a: 2, b: 3 }],
  [{ $and: [{ a: 1 }, { $and: [{ b: 2 }] }] }, { $set: { z: 1 } }, { a: 1, b: 2, z: 1 }],
  [{ $or: [{ a: 1, b: 2 }] }, { $set: { z: 1 } }, { a: 1, b: 2, z: 1 }],
  [{ $or: [{ a: 1 }, { b: 1 }] }, { $set: { z: 1 } }, { z: 1 }],
  [{ $or: [{ a: 1 }, { a: 2 }] }, { $set: { z: 1 } }, { z: 1 }],
  [{ $nor: [{ a: 1 }], b: { $not: { $eq: 2 } } }, { $set: { z: 1 } }, { z: 1 }],
  [
    { a: { $in: [1] }, b: { $in: [1, 2] }, c: { $in: [1, /x/] } },
    { $set: { z: 1 } },
    { a: 1, z: 1 },
  ],
  [{ a: { $elemMatch: { b: 1 } }, c: { $nin: [1] } }, { $set: { z: 1 } }, { z: 1 }],
];

type Upsert = (database: Database, filter: Loose, update: Loose) => Promise<unknown>;

const CALLS: Readonly<Record<string, Upsert>> = {
  updateOne: (db, filter, update) => db.collection("c").updateOne(filter, update, UPSERT),
  updateMany: (db, filter, update) => db.collection("c").updateMany(filter, update, UPSERT),
  findOneAndUpdate: (db, filter, update) =>
    db.collection("c").findOneAndUpdate(filter, update, UPSERT),
  bulkWrite: (db, filter, update) =>
    db.collection("c").bulkWrite([{ updateOne: { filter, update, ...UPSERT } }]),
  "a transaction": (db, filter, update) =>
    db.transaction((tx) => tx.collection("c").updateOne(filter, update, UPSERT)),
};

describe.each(Object.entries(CALLS))("an upsert by %s", (_, upsert) => {
  test("inserts the equalities of its filter, changed by its update", () =>
    withDatabase(newStorage(), async (database) => {
      const collection = database.collection("c");
      for (const [filter, update, inserted] of CASES) {
        await upsert(database, filter, update);

        expect(await collection.find().toArray(), JSON.stringify(filter)).toEqual([
          { _id: ANY_ID, ...inserted },
        ]);
        await collection.deleteMany({});
      }
    }));

  test("inserts once, and applies $setOnInsert only then", () =>
    withDatabase(newStorage(), async (database) => {
      for (const round of [1, 2]) {
        await upsert(database, { a: 1 }, { $setOnInsert: { first: round }, $set: { last: round } });
      }

      expect(await database.collection("c").find().toArray()).toEqual([
        { _id: ANY_ID, a: 1, first: 1, last: 2 },
      ]);
    }));

  test("inserts nothing if the document breaks a unique index or the schema, or its _id is taken", () =>
    withDatabase(newStorage(), async (database) => {
      const collection = database.collection("c");
      await collection.createIndex({ u: 1 }, { unique: true });
      await collection.setSchema({ required: ["u"] });
      await collection.insert({ _id: "taken", u: 1 });

      await expect(upsert(database, { a: 1 }, { $set: { u: 1 } })).rejects.toThrow("DUPLICATE_KEY");
      await expect(upsert(database, { a: 1 }, { $set: { b: 1 } })).rejects.toThrow("SCHEMA");
      await expect(upsert(database, { _id: "taken", a: 1 }, { $set: { u: 2 } })).rejects.toThrow(
        "DUPLICATE_ID",
      );

      expect(await collection.find().toArray()).toEqual([{ _id: "taken", u: 1 }]);
    }));
});

test("an upsert tells the _id that it inserted, and a replacement takes only that from the filter", () =>
  withDatabase(newStorage(), async (database) => {
    const collection = database.collection("c");
    const replace = () =>
      collection.replaceOne({ _id: "k", a: { $ne: 1 }, b: 1 }, { b: 1, c: 2 }, UPSERT);

    await collection.replaceOne({ _id: "j", a: 1 }, { c: 1 }, UPSERT);

    expect(await replace()).toMatchObject({ matchedCount: 0, upsertedCount: 1, upsertedId: "k" });
    expect(await replace()).toMatchObject({ matchedCount: 1, upsertedCount: 0 });
    expect(await collection.find().toArray()).toEqual([
      { _id: "j", c: 1 },
      { _id: "k", b: 1, c: 2 },
    ]);
  }));
