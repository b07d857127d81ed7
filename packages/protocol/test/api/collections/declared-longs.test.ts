import { expect, test } from "vitest";
import * as z from "zod";
import { longsOf } from "../../../src/api/collections/declared-longs.ts";

const Tree = z.object({
  n: z.bigint(),
  get children() {
    return z.array(Tree);
  },
});
const Payment = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("share"), amount: z.number() }),
  z.object({ kind: z.literal("cash"), amount: z.bigint() }),
]);

test.for<[string, z.ZodType, unknown, unknown]>([
  ["a nullable long", z.bigint().nullable(), 1, 1n],
  ["a long or a string", z.union([z.string(), z.bigint()]), 1, 1n],
  ["a long or a number", z.union([z.bigint(), z.number()]), 1, 1],
  ["a fraction that violates the schema", z.bigint(), 1.5, 1.5],
  ["a tuple", z.tuple([z.number(), z.bigint()]), [1, 2], [1, 2n]],
  ["a record", z.record(z.string(), z.bigint()), { a: 1 }, { a: 1n }],
  ["a nullable array", z.array(z.bigint()).nullable(), [1], [1n]],
  ["a recursive type", Tree, { n: 1, children: [{ n: 2 }] }, { n: 1n, children: [{ n: 2n }] }],
  [
    "a discriminated union",
    z.array(Payment),
    [
      { kind: "share", amount: 1 },
      { kind: "cash", amount: 2 },
    ],
    [
      { kind: "share", amount: 1 },
      { kind: "cash", amount: 2n },
    ],
  ],
  ["any JSON beside a long", z.tuple([z.json(), z.bigint()]), [{ a: [1] }, 2], [{ a: [1] }, 2n]],
])("longsOf converts only the declared longs in %s", ([, schema, stored, wanted]) => {
  expect(longsOf(z.object({ field: schema }))!({ field: stored })).toEqual({ field: wanted });
});

test("longsOf follows the patterns and type lists of a JSON Schema", () => {
  const patternProperties = {
    "^c": { bsonType: ["long", "null"] },
    "^n": { bsonType: ["long", "int"] },
  };

  expect(longsOf({ patternProperties })!({ cents: 1, n: 2, x: 3 })).toEqual({
    cents: 1n,
    n: 2,
    x: 3,
  });
});

test("longsOf returns nothing for a schema without longs, or one that cannot be converted", () => {
  expect(longsOf(z.object({ long: z.number() }))).toBeUndefined();
  expect(longsOf(z.object({ set: z.set(z.string()) }))).toBeUndefined();
});
