import { readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";
import { Decimal128, Double, Timestamp, encodeDocument } from "@kvs/codec";
import { describe, expect, test } from "vitest";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { compileEncodedReplacement } from "../../../src/language/update/compile-update.ts";
import {
  NOW_MS,
  type Options,
  compile,
  contextOf,
  expectBytes,
  failure,
  stored,
} from "./fixture.ts";

const decimal = (text: string): Decimal128 => Decimal128.fromString(text);
const ordered = (...entries: [string, unknown][]): Map<string, unknown> => new Map(entries);
const CASELESS = { collation: { locale: "en", strength: 2 } };

/** A name, a document, an update, and the result; `undefined` if it counts as no modification. */
type Change = readonly [string, object, unknown, object | undefined, Options?];

const CHANGES: readonly Change[] = [
  [
    "new members follow the old, ordered by name, numbers by value",
    { z: 1 },
    { $set: { b: 1, 10: 1 }, $inc: { a: 1, 9: 1 } },
    ordered(["z", 1], ["9", 1], ["10", 1], ["a", 1], ["b", 1]),
  ],
  [
    "a missing path becomes objects, also before a number",
    {},
    { $set: { "a.0.b": 1 } },
    { a: { 0: { b: 1 } } },
  ],
  [
    "an array is padded once for several positions",
    { a: [1] },
    { $set: { "a.10": 3, "a.2.b": 2 }, $unset: { "a.20": 1 } },
    { a: [1, null, { b: 2 }, ...Array(7).fill(null), 3] },
  ],
  ["a position may have leading zeros", { a: [1, 2] }, { $set: { "a.01": 5 } }, { a: [1, 5] }],
  [
    "$set of the same value is no modification",
    { a: { b: [1] } },
    { $set: { a: { b: [1] }, _id: 1 } },
    undefined,
  ],
  [
    "$set of an equal number of another type is a modification",
    { a: 1 },
    { $set: { a: 1n } },
    { a: 1n },
  ],
  ["an empty operator is no modification", { a: 1 }, { $set: {} }, undefined],
  [
    "undefined within a stored value is absent, or null in an array",
    {},
    { $set: { a: { b: undefined, c: [undefined] } } },
    { a: { c: [null] } },
  ],
  [
    "__proto__ is a name like others",
    {},
    { $set: { "__proto__.x": 1, "constructor.y": 2 } },
    ordered(["__proto__", { x: 1 }], ["constructor", { y: 2 }]),
  ],
  [
    "operators may be given as Maps and instances",
    {},
    ordered([
      "$set",
      new (class {
        a = 1;
      })(),
    ]),
    { a: 1 },
  ],
  [
    "$unset passes over what is not there",
    { a: 1, b: [] },
    { $unset: { "a.b": 1, "b.c": 1, "c.d": 1 } },
    undefined,
  ],
  [
    "$unset of a null element is a modification",
    { a: [null] },
    { $unset: { "a.0": 1 } },
    { a: [null] },
  ],
  [
    "$inc widens an integer that overflows",
    { a: 2 ** 31 - 1, b: 1n },
    { $inc: { a: 1, b: 1 } },
    { a: 2n ** 31n, b: 2n },
  ],
  ["$inc keeps a double a double", { a: 0.5 }, { $inc: { a: 0.5 } }, { a: new Double(1) }],
  [
    "arithmetic that keeps type and value is no modification",
    { a: 1, b: new Double(0), c: decimal("1.0") },
    { $inc: { a: 0, c: decimal("0.00") }, $mul: { b: -1 } },
    undefined,
  ],
  ["arithmetic on NaN is a modification", { a: NaN }, { $inc: { a: 1 } }, { a: NaN }],
  [
    "$mul of a missing field gives a zero of its type",
    {},
    { $mul: { a: 3n, b: -2.5, c: decimal("1.50") } },
    { a: 0n, b: -0, c: decimal("0.00") },
  ],
  [
    "$min and $max keep an equal value of another type",
    { a: 1, b: 1 },
    { $min: { a: 1n }, $max: { b: 1n } },
    undefined,
  ],
  [
    "$bit has 64 bits if either side has",
    { a: -1, b: 1n },
    { $bit: { a: { and: 6n }, b: { xor: 3 }, c: { or: 2 } } },
    { a: 6n, b: 2n, c: 2 },
  ],
  [
    "$currentDate writes a timestamp",
    {},
    { $currentDate: { a: { $type: "timestamp" } } },
    { a: new Timestamp(1_700_000_000, 124) },
  ],
  [
    "$rename replaces its target in place",
    { a: 1, b: 2, c: 3 },
    { $rename: { c: "a" } },
    { a: 3, b: 2 },
  ],
  [
    "$rename of a missing field creates no path",
    { a: 1 },
    { $rename: { b: "c.d", e: "a.f" } },
    undefined,
  ],
  [
    "$setOnInsert does not look at a document that exists",
    { a: 1 },
    { $setOnInsert: { "a.b": 1, c: 1 } },
    undefined,
  ],
  [
    "$push inserts, sorts and slices in this order",
    { a: [5, 1] },
    { $push: { a: { $slice: -3, $sort: 1, $each: [1n, 7], $position: 0 } } },
    { a: [1, 5, 7] },
  ],
  [
    "$slice cuts through old and new elements",
    { a: [1, 2, 3] },
    { $push: { a: { $each: [8, 9], $position: 1, $slice: -3 } } },
    { a: [9, 2, 3] },
  ],
  [
    "$push of nothing is no modification",
    { a: [1] },
    { $push: { a: { $each: [], $slice: 1 } } },
    undefined,
  ],
  ["$push of nothing creates the array", {}, { $push: { a: { $each: [] } } }, { a: [] }],
  [
    "a $sort that moves nothing is a modification",
    { a: [1] },
    { $push: { a: { $each: [], $sort: 1 } } },
    { a: [1] },
  ],
  [
    "$sort takes arrays whole, and other elements as null",
    { a: [{ b: [0] }, { b: 2 }, 5, {}] },
    { $push: { a: { $each: [], $sort: { b: 1 } } } },
    { a: [5, {}, { b: 2 }, { b: [0] }] },
  ],
  [
    "$addToSet compares numbers by value, objects by order",
    { a: [1, { x: 1, y: 2 }] },
    { $addToSet: { a: { $each: [1n, { y: 2, x: 1 }, 2n, 2] } } },
    { a: [1, { x: 1, y: 2 }, { y: 2, x: 1 }, 2n] },
  ],
  [
    "$addToSet of a present value is no modification",
    { a: [1, 1] },
    { $addToSet: { a: 1 } },
    undefined,
  ],
  [
    "removing from nothing is no modification",
    { a: [], b: [1] },
    { $pop: { a: 1, c: 1 }, $pull: { b: 2, "d.e": 1 } },
    undefined,
  ],
  [
    "$pull of a value does not look into arrays, operators do",
    { a: [1, [1]], b: [1, [1]] },
    { $pull: { a: 1, b: { $eq: 1 } } },
    { a: [[1]], b: [] },
  ],
  [
    "$pull of an empty filter removes the objects",
    { a: [1, { b: 1 }, [{}]] },
    { $pull: { a: {} } },
    { a: [1, [{}]] },
  ],
  [
    "$pull searches by an expression, $pullAll equals it",
    { a: ["x", "y"], b: ["x", /x/] },
    { $pull: { a: /x/ }, $pullAll: { b: [/x/] } },
    { a: ["y"], b: ["x"] },
  ],
  [
    "a collation decides what is equal",
    { a: ["A"], b: ["A", "b"], c: ["A"], d: "a" },
    { $addToSet: { a: "a" }, $pullAll: { b: ["a"] }, $pull: { c: { $eq: "a" } }, $max: { d: "B" } },
    { a: ["A"], b: ["b"], c: [], d: "B" },
    CASELESS,
  ],
  [
    "$ and a position share one element",
    { a: [{ n: 1 }] },
    { $set: { "a.$.c": 1, "a.0.b": 1 } },
    { a: [{ n: 1, b: 1, c: 1 }] },
    { filter: { "a.n": 1 } },
  ],
  [
    "array filters nest, and share one element",
    {
      a: [
        { n: 1, b: [1, 5] },
        { n: 2, b: [5] },
      ],
    },
    { $inc: { "a.$[x].b.$[y]": 1, "a.$[].n": 1 } },
    {
      a: [
        { n: 2, b: [1, 6] },
        { n: 3, b: [5] },
      ],
    },
    { arrayFilters: [{ "x.n": 1 }, { $or: [{ y: 5 }] }] },
  ],
  [
    "a pipeline keeps the members that it does not name in place",
    { a: 1n, b: 2, c: 3, d: 4, e: 5 },
    [{ $set: { c: "$e", f: "$$ROOT.b" } }],
    { a: 1n, b: 2, c: 5, d: 4, e: 5, f: 2 },
  ],
  [
    "a pipeline sees all members in $$ROOT",
    { a: 1, b: 2 },
    [{ $replaceWith: { old: "$$ROOT" } }],
    { old: { _id: 1, a: 1, b: 2 } },
  ],
  [
    "a pipeline sees a member whose name it computes",
    { ab: 1, c: 2 },
    [{ $set: { d: { $getField: { $concat: ["a", "b"] } } } }],
    { ab: 1, c: 2, d: 1 },
  ],
  [
    "a new root may have the name of a dropped member",
    { a: 1, b: { a: 2 } },
    [{ $replaceWith: "$b" }],
    { a: 2 },
  ],
  [
    "a pipeline that gives the same document is no modification",
    { a: 1 },
    [{ $set: { a: 1 } }],
    undefined,
  ],
];

test.for(CHANGES)("%s", async ([, document, update, result, options]) => {
  const before = stored(document);

  const after = await compile(update, options).apply(before, contextOf());

  if (result === undefined) expect(after).toBeUndefined();
  else expectBytes(after, stored(result));
  expectBytes(before, stored(document));
});

/** An update, the code of its error, MongoDB's, and a part of the message. */
type Refusal = readonly [unknown, string, number | undefined, string, Options?];

const MALFORMED: readonly Refusal[] = [
  [{}, "QUERY_BAD_OPERAND", 9, "or an array of stages, but got an empty object"],
  [{ $sett: { a: 1 } }, "QUERY_UNKNOWN_OPERATOR", 9, "did you mean $set?"],
  [{ $set: {}, a: 1 }, "QUERY_UNKNOWN_OPERATOR", 9, "replaceOne"],
  [
    { $set: undefined },
    "QUERY_BAD_OPERAND",
    9,
    "at update.$set: $set must be an object, as in {$set: {field: …}}, but got undefined",
  ],
  [
    { $set: { "a.b": undefined } },
    "QUERY_BAD_OPERAND",
    2,
    "at update.$set.a.b: the value must not be undefined",
  ],
  [
    { $set: { a: () => 1 } },
    "QUERY_BAD_OPERAND",
    2,
    "at update.$set.a: a document cannot hold a function",
  ],
  [
    { $push: { a: { $each: [], $slice: undefined } } },
    "QUERY_BAD_OPERAND",
    2,
    "at update.$push.a.$slice: the value must not be undefined",
  ],
  [{ $pull: { a: { id: undefined } } }, "QUERY_BAD_OPERAND", 2, "at update.$pull.a.id: undefined"],
  [
    { $pullAll: { a: [1, { b: undefined }] } },
    "QUERY_BAD_OPERAND",
    2,
    "at update.$pullAll.a[1].b: undefined",
  ],
  [
    { $set: { "a.$[x]": 1 } },
    "QUERY_BAD_OPERAND",
    2,
    "at arrayFilters[0].x.id: undefined",
    { arrayFilters: [{ "x.id": undefined }] },
  ],
  [{ $pull: { a: { $gt: 1, $lts: 2 } } }, "QUERY_UNKNOWN_OPERATOR", 2, "at update.$pull.a.$lts:"],
  [{ $pull: { a: { $expr: true } } }, "QUERY_UNSUPPORTED", 224, "$expr"],
  [{ $set: { "a..b": 1 } }, "QUERY_BAD_PATH", 56, '"a..b" in $set'],
  [{ $set: { $inc: { a: 1 } } }, "QUERY_BAD_PATH", 52, '$set cannot write "$inc"'],
  [{ $set: { "$[].a": 1 } }, "QUERY_BAD_PATH", 2, "cannot begin"],
  [{ $set: { "a.$.b.$": 1 } }, "QUERY_BAD_PATH", 2, "one positional $"],
  [{ $set: { "a.$[x]": 1 } }, "QUERY_BAD_PATH", 2, 'no array filter found for the identifier "x"'],
  [{ $set: { a: 1 } }, "QUERY_BAD_OPERAND", 9, "is not used", { arrayFilters: [{ x: 1 }] }],
  [
    { $set: { "a.$[x]": 1 } },
    "QUERY_BAD_OPERAND",
    9,
    "more than one array filter",
    { arrayFilters: [{ x: 1 }, { x: 2 }] },
  ],
  [
    { $set: { "a.$[x]": 1 } },
    "QUERY_BAD_OPERAND",
    9,
    "the same identifier",
    { arrayFilters: [{ x: 1, y: 2 }] },
  ],
  [
    { $set: { "a.$[X]": 1 } },
    "QUERY_BAD_OPERAND",
    2,
    "lowercase letter",
    { arrayFilters: [{ X: 1 }] },
  ],
  [
    [{ $set: { a: 1 } }],
    "QUERY_BAD_OPERAND",
    9,
    "array filters cannot be used",
    { arrayFilters: [{ x: 1 }] },
  ],
  [
    { $set: { "a.b": 1 }, $setOnInsert: { a: 1 } },
    "UPDATE_PATH_CONFLICT",
    40,
    '$set of "a.b" and $setOnInsert of "a"',
  ],
  [{ $set: { "a.$[]": 1, "a.0": 1 } }, "UPDATE_PATH_CONFLICT", 40, '"a.$[]" and $set of "a.0"'],
  [{ $rename: { a: "b", b: "c" } }, "UPDATE_PATH_CONFLICT", 40, '"b"'],
  [{ $rename: { a: "a.b" } }, "QUERY_BAD_OPERAND", 2, "overlap"],
  [{ $rename: { "a.$[]": "b" } }, "QUERY_BAD_OPERAND", 2, "arrays"],
  [{ $rename: { a: "b\0" } }, "QUERY_BAD_OPERAND", 9_867_600, "U+0000"],
  [{ $rename: { a: 1 } }, "QUERY_BAD_OPERAND", 2, "but got a number"],
  [
    { $inc: { a: "1" } },
    "QUERY_BAD_OPERAND",
    14,
    "at update.$inc.a: $inc requires a number, but got a string",
  ],
  [{ $bit: { a: { or: 1.5 } } }, "QUERY_BAD_OPERAND", 2, "but got a double"],
  [{ $bit: { a: { not: 1 } } }, "QUERY_BAD_OPERAND", 2, 'unknown $bit operation "not"'],
  [{ $currentDate: { a: 1 } }, "QUERY_BAD_OPERAND", 2, "requires true"],
  [{ $currentDate: { a: "now" } }, "QUERY_BAD_OPERAND", 2, "but got a string"],
  [{ $pop: { a: 2 } }, "QUERY_BAD_OPERAND", 9, "1 (remove the last element) or -1"],
  [{ $push: { a: { $each: 1 } } }, "QUERY_BAD_OPERAND", 2, "$each must be an array"],
  [
    { $push: { a: { $each: [], $slice: 0.5 } } },
    "QUERY_BAD_OPERAND",
    2,
    "$slice must be an integer",
  ],
  [{ $push: { a: { $each: [], $sort: {} } } }, "QUERY_BAD_OPERAND", 2, "$sort must have"],
  [{ $push: { a: { $each: [], b: 1 } } }, "QUERY_BAD_OPERAND", 2, "unknown $push modifier"],
  [
    { $addToSet: { a: { $each: [], $slice: 1 } } },
    "QUERY_BAD_OPERAND",
    2,
    "no modifier other than $each",
  ],
  [{ $pullAll: { a: 1 } }, "QUERY_BAD_OPERAND", 2, "requires an array"],
];

test.for(MALFORMED)(
  "%j is refused before a document is seen",
  async ([update, code, mongoCode, words, options]) => {
    const error = await failure(() => compile(update, options));

    expect([error.code, error.details["mongoCode"]]).toEqual([code, mongoCode]);
    expect(error.message).toContain(words);
  },
);

const DOCUMENT = { n: 1, big: 2n ** 62n, text: "x", none: null, list: [{ a: 1 }, { a: "x" }] };

const UNFIT: readonly Refusal[] = [
  [
    { $inc: { "list.$[].a": 1 } },
    "UPDATE_WRONG_TYPE",
    14,
    '$inc requires a number at "list.1.a", but the document has a string',
  ],
  [{ $mul: { big: 2 } }, "UPDATE_OVERFLOW", 2, '$mul at "big"'],
  [{ $bit: { list: { or: 1 } } }, "UPDATE_WRONG_TYPE", 2, "has an array"],
  [
    { $push: { none: 1 } },
    "UPDATE_WRONG_TYPE",
    2,
    '$push requires an array at "none", but the document has null',
  ],
  [{ $pop: { n: 1 } }, "UPDATE_WRONG_TYPE", 14, "has an integer"],
  [
    { $set: { "none.a": 1 } },
    "UPDATE_WRONG_TYPE",
    28,
    '$set cannot reach "none.a": the document has null at "none"',
  ],
  [{ $pull: { "list.a": 1 } }, "UPDATE_WRONG_TYPE", 28, "with an index"],
  [{ $unset: { "other.$[]": 1 } }, "UPDATE_WRONG_TYPE", 2, 'has nothing at "other"'],
  [{ $set: { "text.$[]": 1 } }, "UPDATE_WRONG_TYPE", 2, 'has a string at "text"'],
  [{ $rename: { "list.0.a": "b" } }, "UPDATE_WRONG_TYPE", 2, 'an array at "list"'],
  [{ $rename: { n: "list.5" } }, "UPDATE_WRONG_TYPE", 2, 'an array at "list"'],
  [
    { $set: { "list.$.a": 1 } },
    "UPDATE_NO_POSITION",
    2,
    'elements of "list"',
    { filter: { n: 1 } },
  ],
  [
    { $set: { "list.$.a": 1, "list.0.a": 2 } },
    "UPDATE_PATH_CONFLICT",
    40,
    "list.$.a",
    { filter: { "list.a": 1 } },
  ],
  [
    { $set: { "list.$[].a": 1, "list.$[x]": 2 } },
    "UPDATE_PATH_CONFLICT",
    40,
    "list.$[x]",
    { arrayFilters: [{ "x.a": 1 }] },
  ],
  [{ $set: { _id: 1n } }, "UPDATE_CHANGES_ID", 66, "_id"],
  [{ $unset: { _id: 1 } }, "UPDATE_CHANGES_ID", 66, "_id"],
  [{ $rename: { _id: "a" } }, "UPDATE_CHANGES_ID", 66, "_id"],
  [[{ $set: { _id: 2 } }], "UPDATE_CHANGES_ID", 66, "_id"],
];

test.for(UNFIT)(
  "%o fails on a document that it does not fit",
  async ([update, code, mongoCode, words, options]) => {
    const compiled = compile(update, options);

    const error = await failure(() => compiled.apply(stored(DOCUMENT), contextOf()));

    expect([error.code, error.details["mongoCode"]]).toEqual([code, mongoCode]);
    expect(error.message).toContain(words);
  },
);

test("a compiled update shares nothing with its operands, nor one result with another", async () => {
  const value = { b: [1] };
  const update = compile({ $set: { a: value }, $pull: { c: value } });
  value.b[0] = 2;

  const first = await update.apply(stored({ c: [{ b: [1] }] }), contextOf());
  const second = await update.apply(stored({ d: 1 }), contextOf());

  expectBytes(first, stored({ c: [], a: { b: [1] } }));
  expectBytes(second, stored({ d: 1, a: { b: [1] } }));
});

describe("a replacement", () => {
  const replacing = (document: unknown, filter: unknown = {}) =>
    compileEncodedReplacement(encodeDocument(document as never), { filter: parseFilter(filter) });

  test("gets the old _id in front, and is no modification only with the same bytes", async () => {
    const old = stored({ a: 1 });

    expectBytes(await replacing({ 5: 1 }).apply(old, contextOf()), stored({ 5: 1 }));
    expectBytes(
      await replacing({ a: 1, _id: 1, b: 2 }).apply(old, contextOf()),
      stored({ a: 1, b: 2 }),
    );
    expectBytes(await replacing({ a: 1 }).apply(old, contextOf()), old);
    expect(await replacing({ _id: 1, a: 1 }).apply(old, contextOf())).toBeUndefined();
  });

  test("cannot have another _id", async () => {
    expect((await failure(() => replacing({ _id: 2 }).apply(stored({}), contextOf()))).code).toBe(
      "UPDATE_CHANGES_ID",
    );
  });

  test("takes only a whole _id from the filter of an upsert", async () => {
    expectBytes(
      await replacing({ b: 1 }, { a: 1, _id: 5 }).upsert(contextOf()),
      stored({ _id: 5, b: 1 }),
    );
    expect((await failure(() => replacing({}, { "_id.a": 1 }).upsert(contextOf()))).code).toBe(
      "QUERY_BAD_PATH",
    );
  });
});

describe("an upsert", () => {
  test("starts from the equalities that every match satisfies", async () => {
    const filter = {
      a: { $all: [1n] },
      b: { $in: [2, 2] },
      $or: [{ c: 3 }, { c: 3 }],
      $and: [{ "d.e": null }, { $or: [{ x: 1 }, { x: 2 }] }],
      f: { $in: [1, 2] },
      g: /x/,
      h: { $ne: 1 },
      i: { $gte: 1 },
    };

    const made = await compile({ $setOnInsert: { A: 1 } }, { filter }).upsert(contextOf());

    expectBytes(made, encodeDocument({ a: 1n, b: 2, c: 3, d: { e: null }, A: 1 }));
  });

  test("runs a pipeline on them", async () => {
    const made = await compile([{ $set: { b: "$A" } }], { filter: { A: 2, _id: 1 } }).upsert(
      contextOf(),
    );

    expectBytes(made, stored({ A: 2, b: 2 }));
  });

  test.each([
    [{ a: 1, "a.b": 1 }, { $set: {} }, "UPDATE_PATH_CONFLICT"],
    [{ _id: 1 }, { $set: { _id: 2 } }, "UPDATE_CHANGES_ID"],
    [{ a: [1] }, { $set: { "a.$": 2 } }, "UPDATE_NO_POSITION"],
    [{ $expr: { $eq: ["$a", 1] } }, { $set: {} }, "QUERY_UNSUPPORTED"],
  ])("by %j and %j fails with %s", async (filter, update, code) => {
    expect((await failure(() => compile(update, { filter }).upsert(contextOf()))).code).toBe(code);
  });
});

describe("the examples of docs/updates.md hold", () => {
  const page = readFileSync(new URL("../../../../../docs/updates.md", import.meta.url), "utf8");
  const cellsOf = (line: string): string[] =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim());
  const rows = Array.from(page.matchAll(/^(\|.* update \|.*)\n.*\n((?:\|.*\n)+)/gm)).flatMap(
    ([, head, body]) =>
      body!
        .trim()
        .split("\n")
        .map((line) => new Map(cellsOf(line).map((cell, at) => [cellsOf(head!)[at]!, cell]))),
  );
  const read = (cell = ""): object | undefined =>
    cell === ""
      ? undefined
      : runInThisContext(`(${cell.slice(1, -1).replace("new Date()", `new Date(${NOW_MS})`)})`);

  test("all four tables of updates and that of upserts are read", () => {
    expect(rows.length).toBe(31);
  });

  test.each(rows.map((row) => [row.get("update"), row] as const))("%s", async (_, row) => {
    const update = compile(
      read(row.get("update")),
      read(row.get("with")) ?? { filter: read(row.get("filter")) },
    );
    const before = row.has("document") ? stored(read(row.get("document"))!) : undefined;

    const after = await (before === undefined
      ? update.upsert(contextOf())
      : update.apply(before, contextOf()));

    expectBytes(after ?? before, stored(read(row.get("result") ?? row.get("inserts"))!));
  });
});
