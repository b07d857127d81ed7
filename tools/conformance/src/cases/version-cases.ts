import assert from "node:assert/strict";
import { type Collection, type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Seat {
  readonly _id?: string;
  readonly holder: string;
}

const ADA = { _id: "12A", holder: "ada" };
const BOB = { _id: "12A", holder: "bob" };

type Replace = (database: Database, seats: Collection<Seat>) => Promise<unknown>;

/** Each removes Ada's booking, and stores Bob's under the same `_id`. */
const REPLACEMENTS: Readonly<Record<string, Replace>> = {
  "delete and insert": (_, seats) => seats.delete("12A").then(() => seats.insert(BOB)),
  "deleteMany and an upsert": async (_, seats) => {
    await seats.deleteMany({ holder: "ada" });
    await seats.updateOne({ _id: "12A" }, { $set: { holder: "bob" } }, { upsert: true });
  },
  "a transaction that deletes and inserts": (database) =>
    database.transaction(async (tx) => {
      await tx.collection<Seat>("seats").delete("12A");
      await tx.collection<Seat>("seats").update("12A", BOB, { upsert: true });
    }),
  "a drop": (_, seats) => seats.drop().then(() => seats.insert(BOB)),
  "a drop and createCollection": async (database, seats) => {
    await seats.drop();
    await database.createCollection("seats", { insertionOrder: true });
    await seats.insert(BOB);
  },
  dropDatabase: (database, seats) => database.dropDatabase().then(() => seats.insert(BOB)),
  "a rename to another name": (database, seats) =>
    database.renameCollection("seats", "old").then(() => seats.insert(BOB)),
  "a rename over the collection": async (database) => {
    await database.collection<Seat>("new").insert(BOB);
    await database.renameCollection("new", "seats", { dropTarget: true });
  },
  $out: async (database) => {
    await database.collection<Seat>("new").insert(BOB);
    await database
      .collection<Seat>("new")
      .aggregate([{ $out: "seats" }])
      .toArray();
  },
};

async function versionOf(seats: Pick<Collection<Seat>, "getDocument">): Promise<number> {
  return (await seats.getDocument("12A"))!._version;
}

/** Checks that Ada's version 1 matches in no write, and that Bob's version does. */
async function expectOnlyNewVersion(database: Database): Promise<void> {
  const seats = database.collection<Seat>("seats");
  const version = await versionOf(seats);
  const stale = { ifVersion: 1 };
  assert.ok(version > 1, `the new document has version ${version}`);
  const error = await expectError("VERSION_MISMATCH", () => seats.update("12A", ADA, stale));
  assert.equal(error.details["found"], version);
  await expectError("VERSION_MISMATCH", () => seats.delete("12A", stale));
  await expectError("VERSION_MISMATCH", () => seats.deleteOne({ holder: "bob" }, stale));
  await seats.update("12A", BOB, { ifVersion: version });
  await seats.updateOne({ holder: "bob" }, { $set: { holder: "cy" } }, { ifVersion: version + 1 });
  for (const readOnly of [false, true]) {
    const read = database.transaction((tx) => versionOf(tx.collection<Seat>("seats")), {
      readOnly,
    });
    assert.equal(await read, version + 2);
  }
}

/** A `_version` never matches a later document with the same `_id`. */
export const VERSION_CASES: readonly ConformanceCase[] = [
  ...Object.entries(REPLACEMENTS).map(([name, replace]): ConformanceCase => ({
    name: `a version does not match the next document with its _id after ${name}`,
    async run(database) {
      const seats = database.collection<Seat>("seats");
      await seats.insert(ADA);
      assert.equal(await versionOf(seats), 1);

      await replace(database, seats);

      await expectOnlyNewVersion(database);
    },
  })),
  {
    name: "a version does not match the next document with its _id after a capped collection's eviction",
    async run(database) {
      await database.createCollection("seats", { capped: true, size: 4096, max: 1 });
      const seats = database.collection<Seat>("seats");

      for (const seat of [ADA, { _id: "12B", holder: "cy" }, BOB]) await seats.insert(seat);

      await expectOnlyNewVersion(database);
    },
  },
];
