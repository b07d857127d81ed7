import type { Transaction } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import { collect } from "../../fixture.ts";
import type { Opened, Things } from "../fixture.ts";
import { ids, withIndex } from "../search/fixture.ts";

const GREEN = { text: { query: "green", path: "color" } };

/**
 * Leaves a transaction with a cursor that has yet to begin its search, and takes back the write that this cursor saw.
 *
 * @returns What reads the cursor to its end.
 */
async function outlive(tx: Transaction): Promise<() => Promise<unknown>> {
  const own: Things = tx.collection("things");
  const savepoint = await tx.savepoint();
  await own.update(1, { color: "blue" });
  const cursor = tx
    .collection("long")
    .aggregate([{ $unionWith: { coll: "things", pipeline: [{ $search: GREEN }] } }]);
  const results = cursor[Symbol.asyncIterator]();
  await results.next();
  await tx.rollbackTo(savepoint);
  return () => collect({ [Symbol.asyncIterator]: () => results });
}

function withTransaction(body: (opened: Opened, tx: Transaction) => Promise<void>): Promise<void> {
  return withIndex([{ color: "search" }], [], async (opened) => {
    const { database, things } = opened;
    const padding = "x".repeat(100_000);
    await database.collection("long").insertMany(Array.from({ length: 30 }, () => ({ padding })));
    await things.insertMany([1, 2].map((_id) => ({ _id, color: "red" })));
    await body(opened, await database.begin());
  });
}

describe("the search of a cursor that has outlived a rollback to a savepoint", () => {
  test("does not hide a later write from the transaction's next search", () =>
    withTransaction(async (_opened, tx) => {
      const own: Things = tx.collection("things");
      const readRest = await outlive(tx);

      await readRest();
      await own.update(1, { color: "green" });

      expect(await ids(own, GREEN)).toEqual([1]);
    }));

  test("does not show the transaction's words to others", () =>
    withTransaction(async (opened, tx) => {
      const readRest = await outlive(tx);

      await tx.collection("things").updateMany({}, { $set: { color: "green" } });
      await readRest();

      expect(await ids(opened.things, GREEN)).toEqual([]);
    }));
});
