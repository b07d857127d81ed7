/** What the planner remembers of one query never changes the answer to the next. */
import { inspect } from "node:util";
import { type DocumentObject } from "@kvs/codec";
import { type Collection, type IndexOptions, type IndexOrder } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Things = Collection<DocumentObject>;
type Index = readonly [fields: Record<string, IndexOrder>, options?: IndexOptions];
type Read = (things: Things) => Promise<unknown>;

const IGNORING_CASE = { locale: "en", strength: 2 };
const LONG = "x".repeat(800);

/** Three documents for each value. The last three have no `a`. */
const DOCUMENTS = [1, 2, 9, "x", "X", "y", null, { n: 1 }, undefined].flatMap((a, at) =>
  [0, 1, 1].map((b, place) => ({ _id: 3 * at + place, ...(a !== undefined && { a }), b })),
);

function finding(filter: object, options: object = {}): Read {
  return async (things) => {
    const found = await things.find({ filter, ...options }).toArray();
    return found.map((document) => inspect(document, { sorted: true })).toSorted();
  };
}

/** They differ in one respect each: the value, its type, the operator, the collation, or what is wanted of the documents. */
const READS: Readonly<Record<string, Read>> = {
  "a small number": finding({ a: 1 }),
  "a large number": finding({ a: 9 }),
  "a text": finding({ a: "x" }),
  "a text in any case": finding({ a: "x" }, { collation: IGNORING_CASE }),
  "a long text": finding({ a: `${LONG}1` }),
  null: finding({ a: null }),
  "an array": finding({ a: [1, 2] }),
  "a range": finding({ a: { $gt: 1 } }),
  "a number and b": finding({ a: 9, b: 1 }),
  "null and b": finding({ a: null, b: 0 }),
  "$expr on a": finding({ $expr: { $gt: ["$a", 2] } }),
  "$expr on b": finding({ $expr: { $gt: ["$b", 0] } }),
  "a projection": finding({ a: 1 }, { projection: { a: 1, _id: 0 } }),
  "a page": finding({ a: 1 }, { sort: { b: -1, _id: -1 }, limit: 1 }),
  "a count": (things) => things.count({ a: 1 }),
  "distinct values": (things) => things.distinct("b", { a: 1 }),
  groups: (things) =>
    things
      .aggregate([
        { $match: { a: 1 } },
        { $group: { _id: "$b", one: { $first: "$$ROOT" } } },
        { $sort: { _id: 1 } },
      ])
      .toArray(),
};

test.each<[string, ...Index[]]>([
  ["a plain index", [{ a: 1 }]],
  ["a descending index", [{ a: -1 }]],
  ["a compound index", [{ a: 1, b: -1 }]],
  ["a unique index", [{ a: 1, _id: 1 }, { unique: true }]],
  ["a sparse index", [{ a: 1 }, { sparse: true }]],
  ["a partial index", [{ a: 1 }, { partialFilter: { a: { $gt: 5 } } }]],
  ["an index that is partial by another field", [{ a: 1 }, { partialFilter: { b: 1 } }]],
  ["a hashed index", [{ a: "hashed" }]],
  ["a collated index", [{ a: 1 }, { collation: IGNORING_CASE }]],
  [
    "indexes that compete",
    [{ a: 1 }, { sparse: true }],
    [{ a: -1 }, { collation: IGNORING_CASE }],
    [{ b: 1 }],
  ],
])(
  "on %s, each read gives what a scan gives after each other read, and after new kinds of keys",
  (_, ...indexes) =>
    withDatabase(newStorage(), async (database) => {
      const [things, plain] = ["things", "plain"].map((name): Things => database.collection(name));
      for (const [fields, options] of indexes) await things!.createIndex(fields, options);
      const names = Object.keys(READS);
      const expected = new Map<string, unknown>();
      const insert = async (documents: readonly DocumentObject[]): Promise<void> => {
        await Promise.all([things!.insertMany(documents), plain!.insertMany(documents)]);
        for (const name of names) expected.set(name, await READS[name]!(plain!));
      };
      const readAll = async (after: string): Promise<void> => {
        for (const name of names)
          expect(await READS[name]!(things!), `${name} after ${after}`).toEqual(expected.get(name));
      };

      await insert(DOCUMENTS);
      for (const first of names) {
        // A change of the indexes makes the planner forget.
        await things!.dropIndex(await things!.createIndex({ unused: 1 }));
        await READS[first]!(things!);
        await readAll(first);
      }
      await insert([1, 2].map((end) => ({ _id: 30 + end, a: LONG + end, b: 1 })));
      await readAll("long keys");
      if (indexes[0]![0]["a"] === "hashed") return; // it refuses arrays
      await insert([{ _id: 40, a: [1, 2], b: 0 }]);
      await readAll("an array");
    }),
);
