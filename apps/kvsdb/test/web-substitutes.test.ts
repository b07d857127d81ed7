import {
  Decimal128,
  type DocumentValue,
  ObjectId,
  encodeValueKey,
  toExact,
  toHex,
} from "@kvs/codec";
import { expect, test } from "vitest";
import * as zod from "zod/mini";
import { encodeValueKey as plainValueKey } from "../src/web/plain-versions.ts";
import * as subset from "../src/web/zod-subset.ts";

function schemasOf(z: typeof zod): Record<string, zod.ZodMiniType> {
  const count = z.int().check(z.nonnegative());
  return {
    count,
    number: z.number(),
    boolean: z.boolean(),
    text: z.string().check(z.maxLength(1)),
    choice: z.enum(["a", "b"]),
    custom: z.custom((value) => typeof value === "string"),
    list: z.array(count),
    record: z.record(z.string(), z.nullish(z.string())),
    object: z.object({ a: z.optional(z.string()), b: z.array(z.object({ n: count })) }),
    ifKnown: z.object({ a: z.optional(z.catch(z.optional(z.literal(true)), undefined)) }),
    changed: z.optional(z.pipe(z.unknown(), z.transform(String))),
  };
}

const INPUTS = [
  [undefined, null, true, 0, -1, 1.5, Number.NaN, 1n, "", "a", "abc"],
  [[], [1, 2], [1, -2], {}, { a: true }, { a: null }, { a: "x", b: [], later: 1 }],
  [{ b: [{ n: 1, later: 1 }] }, { b: [{ n: 1 }, {}] }, { b: [{ n: "1" }] }],
].flat();

/** What `MessageSchema` takes from a result. */
function outcome(schema: zod.ZodMiniType, input: unknown): unknown {
  const result = schema.safeParse(input, {
    error: (issue) =>
      ["code", "input", "expected", "values", "minimum", "maximum"]
        .map((name) => String(issue[name]))
        .join(" "),
  });
  if (result.success) return { data: result.data };
  const { path, message } = result.error.issues[0]!;
  return { path, message };
}

test("the subset of zod takes, changes and refuses what zod does", () => {
  const own = schemasOf(subset as unknown as typeof zod);

  for (const [name, schema] of Object.entries(schemasOf(zod))) {
    const expected = INPUTS.map((input) => outcome(schema, input));
    expect(
      INPUTS.map((input) => outcome(own[name]!, input)),
      name,
    ).toStrictEqual(expected);
  }
});

test("the plain keys of values are equal exactly where the ordered ones are", () => {
  const decimals = [
    "0",
    "-0.00",
    "1.00",
    "0.1",
    "0.50",
    "1E+3",
    "-10",
    "NaN",
    "-Infinity",
    "1152921504606846976",
  ];
  const numbers = [
    0,
    -0,
    1,
    10,
    -10,
    0.1,
    0.5,
    1000,
    2 ** 60,
    1e300,
    5e-324,
    Number.NaN,
    -Infinity,
    Infinity,
  ];
  const others = [
    1n,
    2n ** 60n,
    2n ** 60n + 1n,
    "1",
    null,
    new Date(1),
    ["number", "1", 0],
    [],
    {},
  ];
  const scalars = [
    ...numbers,
    ...decimals.map((text) => new Decimal128(text)),
    ...others,
    new ObjectId("ab".repeat(12)),
  ];
  const values = scalars.flatMap((each) => [each, { a: each }, [["a", each]]]);
  const firstEqual = (keyOf: (value: DocumentValue) => Uint8Array): number[] => {
    const keys = values.map((value) => toHex(keyOf(toExact(value))));
    return keys.map((key) => keys.indexOf(key));
  };

  expect(firstEqual(plainValueKey)).toEqual(firstEqual(encodeValueKey));
});
