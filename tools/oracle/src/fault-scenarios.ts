/** Calls to which KVS once gave wrong answers. Every run begins with them, and the golden file has them. */
import { Binary, type DocumentValue, Double, ObjectId, RegularExpression } from "@kvs/codec";
import { CAPPED_SCENARIOS } from "./capped-scenarios.ts";
import { GEO_SCENARIOS } from "./geo-scenarios.ts";
import { RANKING_SCENARIO } from "./ranking-scenarios.ts";
import { type Call, type Options, type Scenario } from "./scenario.ts";
import { TEXT_SCENARIOS } from "./text-scenarios.ts";

const find = (filter: DocumentValue, options: Options = {}): Call => ({
  method: "find",
  filter,
  options,
});
const withA = (values: readonly DocumentValue[]): DocumentValue[] =>
  values.map((a, _id) => ({ _id, a }));
const matching = (pattern: string, options = ""): Call =>
  find({ a: new RegularExpression(pattern, options) }, { projection: { _id: 1 } });

const OWNER = new ObjectId("5f5e10000000000000000001");
const EXPORTED: readonly DocumentValue[] = [
  5,
  5n,
  2n ** 53n + 1n,
  new Double(5),
  Uint8Array.of(1, 2),
  new Binary(Uint8Array.of(1, 2), 128),
  new Date("1969-12-31T23:59:59.999Z"),
  new Date("1815-12-10"),
  OWNER,
  OWNER.hex,
];

export const FAULT_SCENARIOS: readonly Scenario[] = [
  // What an export of MongoDB holds keeps its type: old dates compare as dates, and references find their `_id`.
  {
    documents: [...withA(EXPORTED), { _id: OWNER }],
    calls: [
      find({}, { sort: { a: 1, _id: 1 } }),
      ...EXPORTED.map((a) => find({ a })),
      ...["int", "long", "double", "binData", "date", "objectId", "object"].map(($type) =>
        find({ a: { $type } }),
      ),
      find({ a: { $lt: new Date(0) } }),
      find({ _id: OWNER }),
      find({ _id: OWNER.hex }),
    ],
  },
  // A limit of 0 is none, and a sort may name a position.
  {
    documents: withA([
      [],
      [[]],
      [[], 1],
      [2, 1],
      [1, 2],
      [null],
      [[3, 0]],
      [[1], [2]],
      7,
      { 0: 1 },
      { 0: [] },
    ]),
    calls: [
      find({}, { limit: 0 }),
      find({}, { limit: 0, skip: 2, sort: { _id: -1 } }),
      ...[1, -1].flatMap((order) => [
        find({}, { sort: { "a.0": order, _id: 1 } }),
        find({ _id: { $lt: 6 } }, { sort: { "a.0": order, "a.1": 1, _id: 1 } }),
        find({}, { sort: { "a.0": order, "a.1": 1, _id: 1 } }),
      ]),
    ],
  },
  // Classes of characters are those of PCRE.
  {
    documents: withA([
      " ",
      "\t",
      "\n",
      "\v",
      "\f",
      "\r",
      "\u0085",
      "\u00A0",
      "\u2028",
      "k",
      "K",
      "\u212A",
      "\u017F",
      "é",
      "É",
      "ǅ",
      "漢",
      "_",
      "7",
    ]),
    calls: [
      ...[
        "\\s",
        "\\S",
        "[\\s]",
        "[^\\s]",
        "\\v",
        "[\\v]",
        "\\V",
        "\\h",
        "\\p{Script=Han}",
        "\\p{Han}",
      ].map((pattern) => matching(pattern)),
      ...["\\w", "\\W", "[\\w]", "\\p{Lu}", "\\p{Ll}", "\\P{Lu}", "k"].flatMap((pattern) => [
        matching(pattern),
        matching(pattern, "i"),
      ]),
    ],
  },
  // One long text does not fail a query.
  {
    documents: withA(["needle", `${"hay ".repeat(250_000)}needle`, "hay"]),
    calls: [matching("needle"), matching("ne+dle$", "i"), matching("^hay")],
  },
  // An array in `$in` may equal the whole of a field.
  {
    documents: withA([[], [5], [1, 2], 1]),
    calls: [find({ a: { $in: [5, []] } }), find({ a: { $nin: [7, [1, 2]] } })],
  },
  // The deletes of a list are not among its matches.
  {
    documents: withA([1, 2]),
    calls: [
      {
        method: "bulkWrite",
        operations: [
          { method: "deleteOne", filter: { a: 1 } },
          { method: "updateOne", filter: {}, operand: { $inc: { a: 1 } } },
        ],
      },
    ],
  },
  // Documents in an array lack the name "0", and that is no key of an index on its first element.
  {
    documents: withA([[{ b: 1 }, { b: 2 }], [{ b: 2 }]]),
    calls: [
      { method: "createIndex", operand: { "a.0.b": 1 }, options: { unique: true } },
      find({ "a.0.b": null }),
      find({ "a.0.b": 2 }),
    ],
  },
  // `$elemMatch` gives a position within the element that its path names.
  {
    documents: withA([[[1, 2], [2]]]),
    calls: [
      {
        method: "updateOne",
        filter: { "a.0": { $elemMatch: { $gt: 1 } } },
        operand: { $set: { "a.0.$": 0 } },
      },
    ],
  },
  // Errors have MongoDB's numbers.
  {
    documents: [{ _id: 1, a: [], b: 1, d: [1] }],
    calls: [
      { method: "updateOne", filter: {}, operand: { $rename: { b: "a.b" } } },
      { method: "updateOne", filter: {}, operand: { $rename: { "a.b": "c" } } },
      { method: "updateOne", filter: {}, operand: { $rename: { b: "d.0.a" } } },
      ...[0.5, -1, "1"].map(($bitsAnySet) => find({ a: { $bitsAnySet } })),
      ...[
        { a: 1, "a.b": 1 },
        { "a.b": 1, a: 1 },
        { "a.b": 1, a: 0 },
      ].map((projection) => find({}, { projection })),
      find({ a: { $type: {} } }),
      find({ a: { $type: [] } }),
    ],
  },
  // The head of a queue is the first document that is left.
  {
    documents: withA(Array.from({ length: 300 }, () => 1)),
    calls: [
      { method: "deleteMany", filter: { _id: { $lt: 297 } } },
      find({}, { sort: { _id: 1 }, limit: 1 }),
      { method: "findOneAndDelete", filter: {} },
      find({}, { sort: { _id: 1 }, limit: 1 }),
    ],
  },
  ...TEXT_SCENARIOS,
  RANKING_SCENARIO,
  ...GEO_SCENARIOS,
  ...CAPPED_SCENARIOS,
];
