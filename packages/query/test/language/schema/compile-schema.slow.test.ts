import {
  Decimal128,
  Double,
  type DocumentValue,
  MinKey,
  ObjectId,
  decodeExactListedInTurns,
  encodeDocument,
  toExact,
} from "@kvs/codec/internal";
import { describe, expect, test } from "vitest";
import { SCHEMA_MAX_BYTES, compileSchema } from "../../../src/language/schema/compile-schema.ts";
import { SUBSCHEMAS_MAX } from "../../../src/language/schema/schema-reader.ts";

const decimal = (text: string): Decimal128 => Decimal128.fromString(text);
const STANDARD = { $schema: "https://json-schema.org/draft/2020-12/schema" };

type Row = [schema: object, valid: unknown[], invalid: unknown[]];

function expectVerdicts(...[schema, valid, invalid]: Row): void {
  const check = compileSchema(schema, "schema");
  expect(valid.filter((value) => check(toExact(value)) !== undefined)).toEqual([]);
  expect(invalid.filter((value) => check(toExact(value)) === undefined)).toEqual([]);
}

function codeOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    return (error as { code: string }).code;
  }
  return "no error";
}

// oxfmt-ignore
test.each<Row>([
  [{ bsonType: "int" }, [1], [1n, new Double(1), 1.5, "1", [1]]],
  [{ bsonType: ["long", "objectId"] }, [1n, new ObjectId("0".repeat(24))], [1, null]],
  [{ bsonType: "number" }, [1, 1n, 1.5, NaN, decimal("1")], [new Date(1), new MinKey()]],
  [{ type: ["boolean", "null"] }, [true, null], [0, {}]],
  [{ type: "object" }, [{}], [[], new Date(1), null]],
  [{ minimum: 0 }, [0, -0, 1n, Infinity, "a"], [-1, NaN, decimal("NaN")]],
  [{ maximum: 0 }, [0, decimal("-1")], [0.1, NaN]],
  [{ maximum: 2 ** 53, exclusiveMaximum: true }, [2n ** 53n - 1n], [2n ** 53n]],
  [{ multipleOf: 0.1 }, [0.3, 0.1 + 0.2, 1, decimal("0.3"), 1e300, "a"], [0.35, NaN, Infinity]],
  [{ multipleOf: 3 }, [6, decimal("6.0"), 9_007_199_254_740_993n], [7, 1e22]],
  [{ minLength: 2, maxLength: 2 }, ["ab", "😀😀", "a😀", 1], ["😀", "abc", "😀😀😀"]],
  [{ pattern: "b+\\z" }, ["abb", 1], ["ba"]],
  [{ enum: ["a", "b"] }, ["a"], ["c", ["a"], null]],
  [{ enum: [1, null, [{ a: 1, b: 2 }]] }, [decimal("1.0"), null, [{ b: 2n, a: 1 }]], [[1], [null], [{ a: 2, b: 1 }], {}]],
  [{ uniqueItems: true }, [[1, "1", [1], [1, 2], [2, 1], [], {}]], [[1, decimal("1.0")], [NaN, NaN], [{ a: 1, b: 2 }, { b: 2, a: 1 }]]],
  [{ minItems: 1, maxItems: 2 }, [[1], [1, 2], ""], [[], [1, 2, 3]]],
  [{ items: [{ type: "string" }], additionalItems: false }, [[], ["a"]], [[1], ["a", "b"]]],
  [{ items: { type: "string" } }, [["a"], 1], [["a", 1]]],
  [{ required: ["a", "b.c"] }, [{ a: null, b: { c: 1 } }, []], [{ b: { c: 1 } }, { a: 1, b: {} }]],
  [{ required: ["toString"] }, [{ toString: 1 }], [{}]],
  [{ minProperties: 1, maxProperties: 1 }, [{ a: 1 }], [{}, { a: 1, b: 1 }]],
  [{ properties: { a: {} }, patternProperties: { "^\\d": { type: "number" } }, additionalProperties: false },
    [{ a: 1 }, new Map<string, unknown>([["a", ""], ["1", 1]])], [{ b: 1 }, { 1: "" }, { _id: 1 }]],
  [{ dependencies: { a: ["b"], c: { required: ["d"] } } }, [{}, { a: 1, b: 1 }, { c: 1, d: 1 }], [{ a: 1 }, { c: 1 }]],
  [{ allOf: [{ minimum: 1 }, { maximum: 2 }] }, [1], [0, 3]],
  [{ anyOf: [{ maximum: 1 }, { maximum: 2 }] }, [1, 2], [3]],
  [{ oneOf: [{ maximum: 1 }, { maximum: 2 }] }, [2], [1, 3]],
  [{ not: { type: "null" } }, [1], [null]],
])("MongoDB's keywords: %o", expectVerdicts);

// oxfmt-ignore
test.each<Row>([
  [{ type: "integer" }, [1, 1n, 2 ** 40, new Double(1), decimal("1.0")], [1.5, Infinity, decimal("1.1"), "1"]],
  [{ exclusiveMinimum: 0, maximum: 1 }, [1], [0, 2]],
  [{ minimum: new Date(5) }, [new Date(5), 1], [new Date(4)]],
  [{ const: null }, [null], [0, {}]],
  [{ prefixItems: [{ type: "string" }], items: { type: "number" } }, [["a", 1]], [[1], ["a", "b"]]],
  [{ contains: { const: 1 }, maxContains: 1 }, [[2, 1]], [[2], [1, 1]]],
  [{ propertyNames: { maxLength: 1 } }, [{ a: 1 }], [{ ab: 1 }]],
  [{ properties: { a: false, b: true } }, [{ b: 1 }], [{ a: null }]],
  [{ dependentRequired: { a: ["b"] }, dependentSchemas: { b: { maxProperties: 2 } } }, [{ a: 1, b: 1 }], [{ a: 1 }, { a: 1, b: 1, c: 1 }]],
  // oxlint-disable-next-line unicorn/no-thenable -- a keyword of JSON Schema
  [{ if: { type: "string" }, then: { minLength: 1 }, else: { const: 1 } }, ["a", 1], ["", 2]],
  [{ type: "array", items: { $ref: "#" } }, [[[[]]]], [[[[1]]]]],
  [{ $defs: { "a/b": { type: "string" } }, $ref: "#/$defs/a~1b", minLength: 1 }, ["a"], [1, ""]],
  [{ format: "date-time" }, ["2020-01-31T12:00:00.5+01:00"], ["2020-13-01T12:00:00Z"]],
  [{ ...STANDARD, pattern: "(?i)^\\u00e4$" }, ["Ä"], ["a"]],
  [{ pattern: "^(?=a)b|(?<!x)c(?=d)" }, ["cd"], ["b", "xcd", "c"]],
  [{ pattern: "^(?=.*[)\\d])(?!a(b|c))\\w{3}$" }, ["ad1"], ["add", "ab1", "ad12"]],
  [{ title: "", description: "", default: 1, readOnly: true }, [2], []],
])("keywords of later drafts: %o", expectVerdicts);

// oxfmt-ignore
test.each<object>([
  [], { minimun: 1 }, { unevaluatedProperties: false }, { encrypt: {} }, { format: "colour" },
  { additionalItems: false }, { else: {} }, { if: {} }, { minContains: 1 }, { exclusiveMinimum: true }, { not: { $id: "a" } },
  { type: "bool" }, { bsonType: "boolean" }, { type: [] }, { type: "string", bsonType: "string" },
  { required: [] }, { required: ["a", "a"] }, { enum: [] }, { enum: [1, 1n] }, { allOf: [] }, { not: 1 },
  { minLength: -1 }, { minItems: 1.5 }, { multipleOf: 0 }, { multipleOf: NaN }, { minimum: "a" }, { title: 1 }, { const: () => 1 },
  { $ref: "other.json" }, { $ref: "#" }, { $defs: { a: { anyOf: [{ not: { $ref: "#/$defs/a" } }] } } },
].map((schema) => [schema]))("what is wrong or would be ignored is refused: %o", (schema) => {
  expect(codeOf(() => compileSchema(schema, "schema"))).toBe("QUERY_BAD_OPERAND");
});

test.each(["(a)\\1", "("])("the pattern %s is refused", (pattern) => {
  expect(codeOf(() => compileSchema({ ...STANDARD, pattern }, "schema"))).toBe("QUERY_BAD_REGEX");
});

describe("a violation", () => {
  const shape = (kind: string, size: string): object => ({
    type: "object",
    properties: { [size]: { type: "number" }, kind: { const: kind } },
    required: [size],
  });
  const items = { oneOf: [{ type: "null" }, shape("circle", "radius"), shape("square", "side")] };
  const check = compileSchema({ properties: { shapes: { items } } }, "schema");

  test("names path, rule and value, within the alternative that was meant", () => {
    expect(check({ shapes: [null, { kind: "square", side: "long" }] })).toEqual({
      path: "shapes.1.side",
      rule: "type",
      value: "long",
      message: 'shapes.1.side is "long", and must be of type number (type)',
      schemaPath: "schema.properties.shapes.items.oneOf.2.properties.side.type",
    });
    expect(check({ shapes: [{ kind: "circle" }] })?.message).toBe(
      "shapes.0.radius is missing, and must be present (required)",
    );
  });

  test("names the union if no alternative was meant", () => {
    expect(check({ shapes: [{ kind: "star" }] })).toMatchObject({
      path: "shapes.0",
      rule: "oneOf",
    });
  });
});

test("the option allowsId allows the _id of the document, and no other", () => {
  const check = compileSchema(
    { properties: { a: { $ref: "#" } }, additionalProperties: false },
    "schema",
    { allowsId: true },
  );

  expect(check({ _id: 1, a: {} })).toBeUndefined();
  expect(check({ _id: 1, a: { _id: 1 } })).toMatchObject({
    path: "a._id",
    rule: "additionalProperties",
  });
});

describe("bounds", () => {
  test("a schema has a bounded size, number of subschemas and size of patterns", () => {
    const patterns = Array.from({ length: 12 }, (_, at) => ({ pattern: `a{${900 + at}}` }));
    for (const schema of [
      { title: "a".repeat(SCHEMA_MAX_BYTES) },
      { allOf: Array.from({ length: SUBSCHEMAS_MAX }, () => true) },
      { allOf: patterns },
    ]) {
      expect(codeOf(() => compileSchema(schema, "schema"))).toBe("QUERY_TOO_LARGE");
    }
  });

  test.each([
    ["take exponential time", 40, 2],
    ["overflow the stack", 1000, 1],
  ])("references that would %s end at a limit", (_what, length, fanOut) => {
    const next = (at: number): object => ({
      allOf: Array.from({ length: fanOut }, () => ({ $ref: `#/$defs/${at + 1}` })),
    });
    const $defs = Object.fromEntries(
      Array.from({ length }, (_, at) => [at, at === length - 1 ? {} : next(at)]),
    );
    const check = compileSchema({ $defs, $ref: "#/$defs/0" }, "schema");

    expect(codeOf(() => check({}))).toBe("QUERY_SCHEMA_LIMIT");
  });

  test("a recursive union checks the deepest document", () => {
    const value = {
      anyOf: [{ type: "null" }, { type: "object", additionalProperties: { $ref: "#" } }],
    };
    let document: DocumentValue = 1;
    for (let depth = 0; depth < 100; depth++) document = { a: document };

    expect(compileSchema(value, "schema")(document)?.path).toHaveLength(199);
  });

  const numbers = Array.from({ length: 20_000 }, (_, at) => at);
  test.each<[string, object, unknown, string]>([
    ["elements", { items: { minimum: 0 } }, [...numbers, -1], "20000"],
    ["unique elements", { uniqueItems: true }, [...numbers, 7], "20000"],
    [
      "members",
      { additionalProperties: { maximum: 19_998 } },
      Object.fromEntries(numbers.map((at) => [`n${at}`, at])),
      "n19999",
    ],
    ["a text with a pattern", { pattern: "^(a+)+$" }, `${"a".repeat(400_000)}!`, ""],
    ["the characters of a text", { maxLength: 400_000 }, "😀".repeat(399_999) + "a", "none"],
  ])("the check of many %s pauses", async (_what, schema, value, path) => {
    const document = await decodeExactListedInTurns(encodeDocument(value as DocumentValue), {
      wait: () => undefined,
    });
    let pauses = 0;
    const wait = (): Promise<void> => Promise.resolve(void pauses++);

    const found = await compileSchema(schema, "schema").inTurns(document, { wait });

    expect(found?.path ?? "none").toBe(path);
    expect(pauses).toBeGreaterThan(4);
  });
});
