import { readFileSync } from "node:fs";
import {
  Decimal128,
  type DocumentValue,
  Double,
  decodeExact,
  encodeDocument,
  toExact,
} from "@kvs/codec/internal";
import { createRandom } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { describe, expect, test } from "vitest";
import { parseCollation } from "../../../src/language/collation/collation.ts";
import {
  type ExpressionScope,
  compileExpression,
} from "../../../src/language/expression/compile-expression.ts";
import { EXPRESSION_VALUES_MAX } from "../../../src/language/expression/expression-compiler.ts";
import {
  OPERATORS,
  UNSUPPORTED_OPERATORS,
} from "../../../src/language/expression/operator-table.ts";

function evaluate(
  expression: unknown,
  document: unknown = {},
  scope: Partial<ExpressionScope> = {},
) {
  return compileExpression(expression, "$expr").evaluate(toExact(document), { nowMs: 0, ...scope });
}

function failure(code: string, words: string): unknown {
  return expect.objectContaining({ code, message: expect.stringContaining(words) });
}

function repeated(times: number, initialValue: unknown, body: unknown): unknown {
  return { $reduce: { input: { $range: [0, times] }, initialValue, in: body } };
}

describe("compiling", () => {
  const cycle: Record<string, unknown> = {};
  cycle["$not"] = cycle;

  test.each([
    [{ $multipy: [1, 2] }, "QUERY_UNKNOWN_OPERATOR", "did you mean $multiply?"],
    [{ $function: { body: "" } }, "QUERY_UNSUPPORTED", "does not run JavaScript"],
    ["$$USER_ROLES", "QUERY_UNSUPPORTED", "$$USER_ROLES"],
    [{ $map: { input: [], in: "$$thsi" } }, "QUERY_BAD_OPERAND", "did you mean $$this?"],
    [[{ $let: { vars: { a: 1 }, in: 1 } }, "$$a"], "QUERY_BAD_OPERAND", 'undefined variable "a"'],
    [{ $let: { vars: { ROOT: 1 }, in: 1 } }, "QUERY_BAD_OPERAND", "invalid variable name"],
    [{ $trim: { imput: "a" } }, "QUERY_BAD_OPERAND", "did you mean input?"],
    [{ $trim: {} }, "QUERY_BAD_OPERAND", '"input" is missing'],
    [
      { $divide: [1] },
      "QUERY_BAD_OPERAND",
      "at $expr.$divide: wrong number of arguments: expected 2, but got 1",
    ],
    [{ $rand: 1 }, "QUERY_BAD_OPERAND", "takes no arguments"],
    [{ $abs: 1, $not: 1 }, "QUERY_BAD_OPERAND", "must be the only field"],
    [{ $eq: ["$a", undefined] }, "QUERY_BAD_OPERAND", "at $expr.$eq[1]: undefined is not allowed"],
    [
      { $literal: new Map([["a", undefined]]) },
      "QUERY_BAD_OPERAND",
      "$literal.a: undefined is not allowed",
    ],
    [{ $not: () => true }, "QUERY_BAD_OPERAND", "function"],
    ["$a..b", "QUERY_BAD_PATH", "empty field name"],
    ["$a.$b", "QUERY_BAD_PATH", "$getField"],
    [{ "a.b": 1 }, "QUERY_BAD_PATH", "must not contain a dot"],
    [{ $regexMatch: { input: "$a", regex: "(a)\\1" } }, "QUERY_BAD_REGEX", "back-reference"],
    [cycle, "QUERY_TOO_DEEP", "circular reference"],
    [Array.from({ length: EXPRESSION_VALUES_MAX }, () => 1), "QUERY_TOO_LARGE", "split it"],
  ])("mistake %# is refused before a document is read", (expression, code, words) => {
    expect(() => compileExpression(expression, "$expr")).toThrow(failure(code, words));
  });

  test.each([
    [{ $add: ["$a.b", "$$ROOT.c", "$$CURRENT.d"] }, new Set(["a", "c", "d"])],
    [{ $map: { input: "$a", in: ["$$this.b", { $literal: "$c" }] } }, new Set(["a"])],
    [{ $let: { vars: { CURRENT: "$a" }, in: "$b" } }, new Set(["a"])],
    [["$$ROOT", "$a"], "all"],
    [{ $getField: "a.b" }, "all"],
  ])("%j names the members that it reads", (expression, fields) => {
    expect(compileExpression(expression, "$expr").fields).toEqual(fields);
  });

  test("a later change of the expression has no effect", () => {
    const list = [1];
    const compiled = compileExpression({ $literal: list }, "$expr");

    list.push(2);

    expect(compiled.evaluate({}, { nowMs: 0 })).toEqual([1]);
  });
});

describe("evaluating", () => {
  test("time, chance and variables come from the scope", () => {
    const expression = ["$$NOW", { $currentDate: {} }, { $rand: {} }, { $expr: "$$limit.a" }];
    const scope = { nowMs: 5, random: createRandom(1), variables: new Map([["limit", { a: 7 }]]) };

    const value = compileExpression(expression, "$expr", { variables: ["limit"] }).evaluate(
      {},
      scope,
    );

    expect(value).toEqual([new Date(5), new Date(5), createRandom(1).nextFloat(), 7]);
  });

  test("without the rules of time zones, offsets work and names are refused", () => {
    const hourIn = (timezone: string) => evaluate({ $hour: { date: "$$NOW", timezone } });

    expect(hourIn("-03:30")).toBe(20);
    expect(() => hourIn("Europe/Berlin")).toThrow(failure("QUERY_UNSUPPORTED", "use an offset"));
  });

  test("a failure names its place, the type that it met, and MongoDB's number", () => {
    expect(() => evaluate({ $gt: [{ $size: "$a" }, 1] }, { a: "x" })).toThrow(
      expect.objectContaining({
        code: "QUERY_EXPRESSION_FAILED",
        message: expect.stringContaining(
          "at $expr.$gt[0].$size: $size requires an array, but got a value of type string",
        ),
        details: { mongoCode: 17_124 },
      }),
    );
  });

  test("a branch that is not taken raises no error", () => {
    expect(evaluate({ $cond: [true, 1, { $divide: [1, 0] }] })).toBe(1);
  });

  test("a collation decides comparisons and sets, also within arrays", () => {
    const expression = [
      { $eq: [["a"], ["A"]] },
      { $in: ["B", ["b"]] },
      {
        $setUnion: [
          ["b", "A"],
          ["a", "B"],
        ],
      },
    ];
    const collation = parseCollation({ locale: "en", strength: 2 });

    const value = compileExpression(expression, "$expr", { collation }).evaluate({}, { nowMs: 0 });

    expect(value).toEqual([true, true, ["A", "b"]]);
  });

  test("names that objects inherit or reorder are names like others", () => {
    const pairs = [
      ["b", 1],
      ["2", 2],
      ["__proto__", 3],
    ] as const;

    const object = evaluate({ $arrayToObject: [pairs] }) as Map<string, DocumentValue>;

    expect([...object]).toEqual(pairs);
    expect(evaluate({ $type: "$constructor" })).toBe("missing");
  });

  test("a plain document works as an exact one does", () => {
    const compiled = compileExpression({ $regexMatch: { input: "$a", regex: "$b" } }, "$expr");

    expect(compiled.evaluate({ a: "Ab", b: /^a/i }, { nowMs: 0 })).toBe(true);
  });

  test("$regexMatch uses the pattern and options of each document, not those of the previous one", () => {
    const $regexMatch = { input: "Ab", regex: "$regex", options: "$options" };
    const compiled = compileExpression({ $regexMatch }, "$expr");
    const documents = [
      { regex: "a", options: "i" },
      { regex: "a", options: "" },
      { regex: "b", options: "" },
    ];

    const results = documents.map((each) => compiled.evaluate(each, { nowMs: 0 }));

    expect(results).toEqual([true, false, true]);
  });

  test("numbers keep MongoDB's types and digits", () => {
    const price = Decimal128.fromString("1.50");

    expect(evaluate({ $add: [2_147_483_647, 1] })).toBe(2_147_483_648n);
    expect(evaluate({ $divide: [4, 2] })).toEqual(new Double(2));
    expect(evaluate({ $add: [price, price] })).toEqual(Decimal128.fromString("3.00"));
  });

  test("new ids differ, and $$CLUSTER_TIME is the time of the request", () => {
    const scope = { nowMs: 5002, random: createNodeEnvironment().random };
    const ids = [{ $createUUID: {} }, { $createObjectId: {} }].map(($toString) => ({ $toString }));

    const [seconds, ...texts] = evaluate(
      [{ $tsSecond: "$$CLUSTER_TIME" }, ...ids, ...ids],
      {},
      scope,
    ) as string[];

    expect(seconds).toBe(5n);
    expect(texts.slice(0, 2).join()).toMatch(/^.{14}4.{4}[89ab].{16},00000005.{16}$/);
    expect(new Set(texts).size).toBe(4);
  });

  test("a part of more than 250 characters is found behind others that begin like it", () => {
    const part = `${"a".repeat(300)}b`;

    expect(evaluate({ $indexOfCP: [`${"a".repeat(400)}b`, part] })).toBe(100);
  });
});

describe("limits", () => {
  const doubled = repeated(60, 1, ["$$value", "$$value"]);
  const nested = repeated(5000, 1, ["$$value"]);
  const text = "ab".repeat(50_000);

  test.each([
    ["a long range", { $size: { $range: [0, 2_000_000_000] } }],
    ["loops within loops", repeated(2000, 0, repeated(2000, 0, 1))],
    ["a text that doubles", { $type: repeated(60, "x", { $concat: ["$$value", "$$value"] }) }],
    [
      "an array that doubles",
      { $size: repeated(60, [1], { $concatArrays: ["$$value", "$$value"] }) },
    ],
    [
      "a replacement that squares a text",
      { $replaceAll: { input: text, find: "a", replacement: text } },
    ],
    ["a result with shared parts", doubled],
    ["a comparison of shared parts", { $eq: [doubled, doubled] }],
    ["the text of shared parts", { $toString: doubled }],
    ["a deep result", nested],
    ["a comparison of deep values", { $eq: [nested, nested] }],
    ["searches that may each read to the end", { $regexFindAll: { input: text, regex: "a|b" } }],
    [
      "a pattern that is slow to compile",
      { $regexMatch: { input: "a", regex: "[B-\u{1E942}]".repeat(600), options: "i" } },
    ],
    ["a hash of a long text", { $hash: { input: text.repeat(30), algorithm: "md5" } }],
    ["the key of shared parts", { $toHashedIndexKey: doubled }],
    ["the Extended JSON of shared parts", { $serializeEJSON: { input: doubled } }],
    ["a long text of JSON", { $toArray: `[${"1,".repeat(200_000)}1]` }],
    ["many series of decimals", repeated(1000, 0, { $exp: Decimal128.fromString("1E-20") })],
  ])("%s ends at the limit", (_, expression) => {
    expect(() => evaluate(expression)).toThrow(
      failure("QUERY_EXPRESSION_LIMIT", "for one document"),
    );
  });

  test("each evaluation has a limit of its own, which holds a loop over 200,000 elements", () => {
    const compiled = compileExpression(repeated(200_000, 0, { $add: ["$$value", 1] }), "$expr");

    const sums = [1, 2, 3].map(() => compiled.evaluate({}, { nowMs: 0 }));

    expect(sums).toEqual([200_000, 200_000, 200_000]);
  });

  test("an array that is decoded in chunks can be measured and indexed", () => {
    const document = decodeExact(
      encodeDocument({ a: Array.from({ length: 1_100_000 }, (_, at) => at % 100) }),
    );
    const compiled = compileExpression(
      [{ $size: "$a" }, { $last: "$a" }, { $slice: ["$a", -2] }],
      "$expr",
    );

    expect(compiled.evaluate(document, { nowMs: 0 })).toEqual([1_100_000, 99, [98, 99]]);
  });
});

test("the manual names every operator, and lists those that are refused", () => {
  const manual = readFileSync(
    new URL("../../../../../docs/expressions.md", import.meta.url),
    "utf8",
  );
  const [offered, differences] = manual.split("## Differences from MongoDB") as [string, string];

  expect([...OPERATORS.keys()].filter((name) => !offered.includes(`\`${name}\``))).toEqual([]);
  expect(
    [...UNSUPPORTED_OPERATORS.keys()].filter((name) => !differences.includes(`\`${name}\``)),
  ).toEqual([]);
});

test.each([
  ["2021-11-07T01:30:00", "America/New_York", "2021-11-07T06:30:00Z"],
  ["2021-03-14T02:30:00", "America/New_York", "2021-03-14T07:30:00Z"],
  ["2021-10-31T02:30:00", "Europe/Berlin", "2021-10-31T01:30:00Z"],
  ["2021-03-28T02:30:00", "Europe/Berlin", "2021-03-28T01:30:00Z"],
  ["2021-04-04T02:30:00", "Australia/Sydney", "2021-04-03T16:30:00Z"],
])(
  "%s in %s, which clocks show twice or never, is read as MongoDB 8.3 does",
  (dateString, timezone, moment) => {
    const { timeZones } = createNodeEnvironment();

    const date = evaluate({ $dateFromString: { dateString, timezone } }, {}, { timeZones });

    expect(date).toEqual(new Date(moment));
  },
);
