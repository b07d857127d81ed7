import {
  Binary,
  Decimal128,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  documentOf,
  toExact,
  toJson,
} from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { draftOf, readDraft } from "../../src/values/cell-draft.ts";
import { changesOf, merge } from "../../src/values/changes.ts";
import { FILTER_OPERATORS, fieldsOf, suggestionsAt } from "../../src/values/completions.ts";
import { preview, printLine, printValue } from "../../src/values/print-value.ts";
import { BadValue, readObject, readValue } from "../../src/values/read-value.ts";
import { linesOf } from "../../src/values/tree-lines.ts";

const canonical = (value: unknown): string => toJson(value, "canonical");

const anyText = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.string(),
  fc.constantFrom("__proto__", "7", "“", "\u202E"),
);
const anyValue = fc
  .letrec<{ value: DocumentValue }>((tie) => ({
    value: fc.oneof(
      { depthSize: "small" },
      anyText,
      fc.integer(),
      fc.double(),
      fc.integer().map((each) => new Double(each)),
      fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
      fc.date({ noInvalidDate: true }),
      fc.uint8Array(),
      fc
        .string({ unit: fc.constantFrom(..."a/\\[]*\n ^".split("")) })
        .map((each) => new RegularExpression(each, "i")),
      fc.constantFrom(
        null,
        true,
        new MinKey(),
        new MaxKey(),
        new Timestamp(2 ** 32 - 1, 2),
        new Decimal128("1.50"),
        new ObjectId("ab".repeat(12)),
        new UUID(new Uint8Array(16)),
        new Binary(new Uint8Array(3), 0x80),
      ),
      fc.array(tie("value")),
      fc.array(fc.tuple(anyText, tie("value"))).map(documentOf),
    ),
  }))
  .value.map((value) => toExact(value));

test("what is printed is read back with its types and its order", async () => {
  await fc.assert(
    fc.property(anyValue, (value) => {
      expect(canonical(readValue(printValue(value)))).toBe(canonical(value));
      expect(canonical(readValue(printLine(value)))).toBe(canonical(value));
    }),
    { numRuns: repeats(200) },
  );
});

test.each([
  ["", "{}"],
  ["name: 'Ada', born: {$lt: 1900},", '{"name":"Ada","born":{"$lt":1900}}'],
  ["{“name”: “Ada”, città: ‘Roma’}", '{"name":"Ada","città":"Roma"}'],
  [
    "{address.city: /^ro[/]/i} // a comment",
    '{"address.city":{"$regularExpression":{"pattern":"^ro[/]","options":"i"}}}',
  ],
  [
    "{a: .5, b: 5., c: +1_000, d: −2, e: 7n};",
    '{"a":0.5,"b":5.0,"c":1000,"d":-2,"e":{"$numberLong":"7"}}',
  ],
  [
    '{at: new Date("2026-01-31"), n: {"$numberLong": "1"}}',
    '{"at":{"$date":"2026-01-31T00:00:00.000Z"},"n":{"$numberLong":"1"}}',
  ],
  [
    "{p: NumberDecimal(0.10000000000000000001)}",
    '{"p":{"$numberDecimal":"0.10000000000000000001"}}',
  ],
  ["{t: Timestamp({t: 1, i: 2})}", '{"t":{"$timestamp":{"t":1,"i":2}}}'],
])("the filter %s is understood", (typed, json) => {
  expect(toJson(readObject(typed))).toBe(json);
});

test.each([
  ["{name: Ada}", 'Unknown name Ada (column 8). Put strings in quotes: "Ada".'],
  ["{a: True}", "Did you mean true?"],
  ['{_id: ObjectID("a")}', "Did you mean ObjectId?"],
  ['{_id: ObjectId("a")}', 'ObjectId("a") is not valid (column 7)'],
  ["age > 30", "{age: {$gt: 30}}"],
  ["{\n  a: 1\n  b: 2\n}", 'Expected "," or "}" but found "b" (line 3, column 3).'],
  ["{a: 1", "found the end"],
  ['{a: "x}', "no closing quote (column 5)"],
  ["{a: 1, a: 2}", "twice (column 8)"],
  ["{day: 2026-01-31}", 'ISODate("2026-01-31")'],
  ["{zip: 01234}", "Put strings in quotes"],
  ['{day: ISODate("2026-02-30")}', "is not a valid date"],
  [String.raw`{path: "C:\data"}`, String.raw`Unknown escape sequence \d`],
  ["{a: 0.12345678901234567890123}", "would be stored as"],
  ['ISODate("2026-01-31")', "Expected"],
  [`a: ${"[".repeat(10_000)}`, "nested deeper"],
])("mistake %# is named with its place", (typed, message) => {
  expect(() => readObject(typed)).toThrow(message);
});

test("any text is read or refused, and nothing else is thrown", async () => {
  const pieces = [
    ..."{}[](),:'\"\\/ .-1n".split(""),
    "a",
    "Long",
    "BinData",
    "ISODate",
    "Timestamp",
    "RegExp",
    "UUID",
    "new ",
    "$date",
    "1e999",
  ];
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...pieces)), (typed) => {
      try {
        readValue(typed.join(""));
      } catch (error) {
        expect(error).toBeInstanceOf(BadValue);
      }
    }),
    { numRuns: repeats(500) },
  );
});

test("a preview is the beginning of the line", async () => {
  await fc.assert(
    fc.property(anyValue, (value) => {
      const line = printLine(value);
      if (line.length <= 40) expect(preview(value, 40)).toBe(line);
      else expect(preview(value, 40)).toHaveLength(41);
    }),
  );
});

test("a difference has changed types, added and removed fields, elements, and the order", () => {
  const before = readValue("{a: 5, b: {c: 1}, tags: [1, 2, 3], x: 1, y: 2}");
  const after = readValue("{a: 5.0, b: {d: 1}, tags: [1, 3], y: 2, x: 1}");

  const changes = changesOf(before, after).map((each) =>
    [each.path.join("."), toJson(each.before), toJson(each.after)].join(" "),
  );

  expect(changes).toEqual([
    "a 5 5.0",
    "b.c 1 null",
    "b.d null 1",
    "tags.1 2 null",
    ' ["a","b","tags","x","y"] ["a","b","tags","y","x"]',
  ]);
});

test("a merge keeps the changes of both writers, and mine where they collide", () => {
  const base = readValue("{a: 1, b: {c: 1, d: 1}, e: 1, f: 1}");
  const mine = readValue("{a: 2, b: {c: null, d: 1}, f: 2, g: 1}");
  const theirs = readValue("{a: 1, b: {c: 1, d: 3}, e: 1, f: 3, h: 1}");

  const { value, conflicts } = merge(base, mine, theirs);

  expect(printLine(value)).toBe("{ a: 2, b: { c: null, d: 3 }, f: 2, h: 1, g: 1 }");
  expect(conflicts).toEqual(["f"]);
});

test.each([
  ["{ad", "address.city", '"address.city": '],
  ['{age: 1, "ad', "address.city", "address.city"],
  ["{$or: [{it", "items.price", '"items.price": '],
  ["{age: {$g", "$gte", "$gte: "],
  ["{age: IS", "ISODate", "ISODate("],
  ['{total: "$a', "$age", "$age"],
  ['{name: "ad', "age", undefined],
  ["{age: {$in: [1, a", "age", undefined],
])("after %s, the suggestion %s is %s", (before, label, apply) => {
  const fields = fieldsOf([readValue("{age: 1, address: {city: 'Rome'}, items: [{price: 1}]}")]);

  const { typed, suggestions } = suggestionsAt(before, { fields, operators: FILTER_OPERATORS });

  expect(before.slice(-typed)).toMatch(/^[$\w]{1,2}$/);
  expect(suggestions.find((each) => each.label === label)?.apply).toBe(apply);
});

test("any value passes through the editor of a cell unchanged", async () => {
  await fc.assert(
    fc.property(anyValue, (value) => {
      const { type, text } = draftOf(value);
      const ofTextArea = text.replaceAll(/\r\n?/g, "\n");
      expect(canonical(readDraft({ type, text: ofTextArea }))).toBe(canonical(value));
    }),
    { numRuns: repeats(300), examples: [["a\r\nb"], [-0], [Number.NaN], [-Infinity]] },
  );
});

test.each([
  ['"5"', " 6", '" 6"'],
  ["5", " 6 ", "6"],
  ["5.5", "6", "6.0"],
  ["Long(5)", "9007199254740993", 'Long("9007199254740993")'],
  ['Decimal128("1")', "2.50", 'Decimal128("2.50")'],
  ["ISODate(0)", "2026-01-31 12:00", 'ISODate("2026-01-31T12:00:00.000Z")'],
  ["true", "FALSE", "false"],
  ["null", "[1.0]", "[1.0]"],
])("in a cell with %s, the text %s means %s", (old, text, meant) => {
  expect(printLine(readDraft({ ...draftOf(readValue(old)), text }))).toBe(meant);
});

test.each([
  ["int", "1.5"],
  ["int", "2147483648"],
  ["int", ""],
  ["long", "9223372036854775808"],
  ["double", "1,5"],
  ["double", ""],
  ["date", "01/02/2026"],
  ["date", "2026-02-30"],
  ["objectId", ""],
  ["bool", "no"],
] as const)("a cell of the type %s refuses '%s'", (type, text) => {
  expect(() => readDraft({ type, text })).toThrow(`A value of type ${type} must be`);
});

test("a vector takes one line in a preview, a tree, the editor and a difference", () => {
  const list = Array.from({ length: 384 }, (_, at) => at / 7);
  const bits = new Binary(Uint8Array.of(0x10, 3, 255, 248), 9);
  const document = { list, bits, pair: [1, 2] };

  expect(preview(document, 80)).toBe("{ list: [384 numbers], bits: [13 numbers], pair: [1, 2] }");
  expect(linesOf(document, new Map(), 1).map(({ name }) => name)).toEqual([
    "list",
    "bits",
    "pair",
    0,
    1,
  ]);
  expect(printValue(document).split("\n")).toHaveLength(5);
  expect(canonical(readValue(printValue(document)))).toBe(canonical(document));
  expect(changesOf(list, list.toReversed())).toMatchObject([{ path: [] }]);
  expect(changesOf(list, list.with(200, 0))).toMatchObject([{ path: ["200"] }]);
});

test.for<DocumentValue>([
  { ref: { $oid: "60a000000000000000000001" }, days: [{ $date: "1st of May" }] },
  { $literal: new Date(5) },
  { $literal: { a: 1 } },
  { $literal: { $literal: 5 } },
  { $literal: { $numberInt: "5" } },
])("readValue reads the printed %j as the same plain object", (value) => {
  expect(readValue(printValue(value))).toEqual(value);
});
