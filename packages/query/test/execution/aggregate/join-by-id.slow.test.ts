/** Relations by `_id`, with and without the shortcut `equality-join`. */
import { Decimal128, Double, ObjectId } from "@kvs/codec";
import { type Database, defineDatabase } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { PipelineQuery } from "../../../src/execution/aggregate/pipeline-query.ts";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

const app = defineDatabase({
  collections: {
    customers: {},
    orders: {
      relations: {
        customer: { one: "customers", localField: "key" },
        nested: { one: "customers", localField: "nested.key" },
        twin: { one: "customers", localField: "_id" },
      },
    },
  },
});
const OBJECT_ID = new ObjectId("0123456789abcdef01234567");
const IDS = ["a", "é", "long", 1, 2n ** 60n, OBJECT_ID, new Date(5), { b: 1 }, true];
const KEYS = [
  ...IDS,
  undefined,
  null,
  "A",
  "x".repeat(5000),
  new Double(1),
  1n,
  Decimal128.fromString("1.0"),
  /a/,
  [],
  ["none", "a"],
];

function withDatabase<T>(isOn: boolean, body: (db: Database) => Promise<T>): Promise<T> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const shortcutsOff = isOn ? [] : (["equality-join"] as const);
    return body(await openDatabase(Object.assign(environment, { shortcutsOff }), "data", {}));
  });
}

test("a relation by _id gives the results of the general join, for keys of every type", async () => {
  const read = async (db: Database): Promise<unknown[]> => {
    const text = (_id: unknown): string => "x".repeat(_id === "long" ? 40_000 : 3);
    await db.collection("customers").insertMany(IDS.map((_id, n) => ({ _id, n, text: text(_id) })));
    const documents = KEYS.flatMap((key) => [{ key, nested: { key } }, { nested: [{ key }] }]);
    await db
      .collection("orders")
      .insertMany(documents.map((each, n) => ({ ...each, n, _id: n || "a" })));
    const orders = db.with(app).collection("orders");
    const given = { customer: true, nested: { projection: { text: 0 } }, twin: true } as const;
    // A query for each document keeps one odd key from sending all later ones to the general join.
    const each = documents.map((_, n) => orders.findOne({ n }, { with: given, exact: true }));
    return [await Promise.all(each), await orders.find({ sort: "n", with: given }).toArray()];
  };

  expect(await withDatabase(true, read)).toEqual(await withDatabase(false, read));
});

test.for([
  [true, 0],
  [false, 20],
] as const)(
  "with the shortcut on: %s, a relation by _id runs %i queries",
  async ([isOn, count]) => {
    await withDatabase(isOn, async (db) => {
      await db.collection("customers").insert({ _id: "a" });
      await db.collection("orders").insertMany(Array.from({ length: 20 }, () => ({ key: "a" })));
      const found = vi.spyOn(PipelineQuery.prototype, "found");
      onTestFinished(() => found.mockRestore());

      const orders = await db
        .with(app)
        .collection("orders")
        .find({ with: { customer: true } })
        .toArray();

      expect(orders.map(({ customer }) => customer?._id).join("")).toBe("a".repeat(20));
      expect(found).toHaveBeenCalledTimes(count);
    });
  },
);

test("a related document that makes the result too deep fails the query", async () => {
  await withDatabase(true, async (db) => {
    const deep = Array.from({ length: 98 }).reduce<object>((inner) => ({ inner }), {});
    await db.collection("customers").insert({ _id: "a", ...deep });
    await db.collection("orders").insert({ key: "a" });

    const reading = db
      .with(app)
      .collection("orders")
      .findOne({}, { with: { customer: true } });

    await expect(reading).rejects.toThrow("CODEC_TOO_DEEP");
  });
});
