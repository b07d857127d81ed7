/** Commands with repeated names or distant dates, and the results that MongoDB 8.3 gave for them. */
import type { Db, Document } from "mongodb";

/** A document in which a name may occur twice, as in Go's `bson.D`. */
export function pairs(...entries: (readonly [string, unknown])[]): Document {
  const map = new Map(entries.map(([, value], at) => [String(at), value]));
  // The driver serializes a Map through this method.
  return Object.assign(map, { entries: () => entries.values() });
}

/** JavaScript has no such date, but the driver serializes what `getTime` returns. */
function distantDate(ms: number): Date {
  return Object.assign(new Date(0), { getTime: () => ms });
}

export const AFTER_ALL: Date = distantDate(2 ** 63);
const BEFORE_ALL = distantDate(-(2 ** 63));

export const DOCUMENTS: readonly Document[] = [
  { _id: 1, a: 1, s: "ab", list: [1, 5], items: [{ x: 1 }, { x: 5 }], at: new Date(-8.64e15) },
  { _id: 2, a: 2, s: "Ac", list: [3], items: [{ x: 3 }], at: new Date(0) },
  { _id: 3, a: 3, s: "b", at: new Date(8.64e15) },
  { _id: 4, a: 4, at: "text" },
];

const A_IS_2 = pairs(["a", { $gt: 1 }], ["a", { $lt: 3 }]);
const X_IS_3 = pairs(["x", { $gt: 1 }], ["x", { $lt: 5 }]);
const NEITHER_1_NOR_5 = pairs(["$ne", 1], ["$ne", 5]);

type Case = readonly [name: string, run: (db: Db) => Promise<unknown>, expected: unknown];

function ids(filter: Document): Case[1] {
  return async (db) => (await db.collection("c").find(filter).toArray()).map(({ _id }) => _id);
}

function piped(...stages: Document[]): Case[1] {
  return (db) => db.collection("c").aggregate(stages).toArray();
}

/** Updates the first document, and returns one of its fields. */
function updated(field: string, u: Document, more: Document = {}): Case[1] {
  return async (db) => {
    await db.command({ update: "c", updates: [{ q: { _id: 1 }, u, ...more }] });
    return (await db.collection("c").findOne())![field];
  };
}

function countOf(command: Document): Case[1] {
  return async (db) => (await db.command(command))["n"];
}

const LONG_LIST = { $nin: Array.from({ length: 20_000 }, (_, at) => at + 3) };
const COUNT = { $count: "n" };

export const CASES: readonly Case[] = [
  ["a field twice", ids(A_IS_2), [2]],
  ["an operator twice", ids({ a: pairs(["$ne", 1], ["$gt", 0], ["$ne", 2]) }), [3, 4]],
  ["$or twice", ids(pairs(["$or", [{ a: 1 }, { a: 2 }]], ["$or", [{ a: 2 }, { a: 3 }]])), [2]],
  ["a repetition beside $and", ids(pairs(["$and", [{}]], ["a", 1], ["a", 2])), []],
  ["a repetition in $nor", ids({ $nor: [A_IS_2] }), [1, 3, 4]],
  ["a repetition in $not", ids({ a: { $not: pairs(["$gt", 1], ["$gt", 2]) } }), [1, 2]],
  ["operators in $elemMatch", ids({ list: { $elemMatch: NEITHER_1_NOR_5 } }), [2]],
  ["fields in $elemMatch", ids({ items: { $elemMatch: X_IS_3 } }), [2]],
  ["$elemMatch in $all", ids({ items: { $all: [{ $elemMatch: X_IS_3 }] } }), [2]],
  ["$regex twice", ids({ s: pairs(["$regex", "^a"], ["$regex", "b$"]) }), [1, 3]],
  ["$expr twice", ids(pairs(["$expr", { $gt: ["$a", 1] }], ["$expr", { $lt: ["$a", 3] }])), [2]],
  ["a long filter", ids(pairs(["a", LONG_LIST], ["a", { $gt: 1 }])), [2]],
  ["count", countOf({ count: "c", query: A_IS_2 }), 1],
  ["delete", countOf({ delete: "c", deletes: [{ q: A_IS_2, limit: 0 }] }), 1],
  ["$match", piped({ $match: A_IS_2 }, COUNT), [{ n: 1 }]],
  [
    "$unionWith",
    piped({ $unionWith: { coll: "c", pipeline: [{ $match: A_IS_2 }] } }, COUNT),
    [{ n: 5 }],
  ],
  [
    "$facet",
    piped({ $facet: pairs(["f", [COUNT]], ["f", [{ $match: A_IS_2 }, COUNT]]) }),
    [{ f: [{ n: 1 }] }],
  ],
  [
    "$group",
    piped({ $group: pairs(["_id", 0], ["n", { $sum: 1 }], ["n", { $sum: 2 }]) }),
    [{ _id: 0, n: 8 }],
  ],
  [
    "$set twice",
    updated("b", pairs(["$set", { "b.x": 1 }], ["$set", { "b.y": 2 }])),
    { x: 1, y: 2 },
  ],
  ["one path twice", updated("a", pairs(["$set", { a: 8 }], ["$set", { a: 9 }])), 1],
  ["operators in $pull", updated("list", { $pull: { list: pairs(["$ne", 1], ["$ne", 3]) } }), [1]],
  [
    "fields in $pull",
    updated("items", { $pull: { items: pairs(["x", { $gt: 0 }], ["x", { $lt: 5 }]) } }),
    [{ x: 5 }],
  ],
  [
    "arrayFilters",
    updated(
      "list",
      { $set: { "list.$[x]": 0 } },
      { arrayFilters: [pairs(["x", { $gt: 0 }], ["x", { $lt: 5 }])] },
    ),
    [0, 5],
  ],
  [
    "an upsert",
    (db) =>
      db
        .collection("c")
        .findOneAndUpdate(
          pairs(["k", 7], ["a", { $gt: 8 }], ["a", { $lt: 9 }]),
          { $set: { z: 1 } },
          { upsert: true, returnDocument: "after", projection: { _id: 0 } },
        ),
    { k: 7, z: 1 },
  ],
  [
    "a projection",
    (db) => db.collection("c").findOne({ a: 2 }, { projection: { items: { $elemMatch: X_IS_3 } } }),
    { _id: 2, items: [{ x: 3 }] },
  ],
  [
    "explain",
    async (db) => (await db.collection("c").find(A_IS_2).explain())["executionStats"].nReturned,
    1,
  ],
  ["$lt after all dates", ids({ at: { $lt: AFTER_ALL } }), [1, 2, 3]],
  ["$gte after all dates", ids({ at: { $gte: AFTER_ALL } }), []],
  ["$gt before all dates", ids({ at: { $gt: BEFORE_ALL } }), [1, 2, 3]],
  ["$lte before all dates", ids({ at: { $lte: BEFORE_ALL } }), []],
  ["a distant date beside a near one", ids({ at: { $lte: new Date(0), $lt: AFTER_ALL } }), [1, 2]],
  ["a distant date in $not", ids({ at: { $not: { $lt: AFTER_ALL } } }), [4]],
  ["a distant date in $expr", ids({ $expr: { $lt: ["$at", AFTER_ALL] } }), [1, 2, 3, 4]],
];
