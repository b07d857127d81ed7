import { expect, test } from "vitest";
import { describeValue } from "../src/describe-value.ts";

test.each([
  [undefined, "undefined"],
  [null, "null"],
  [5, "5"],
  [Number.NaN, "NaN"],
  [7n, "the bigint 7n"],
  [true, "true"],
  ["5", '"5"'],
  ["x".repeat(50), `"${"x".repeat(40)}…"`],
  [() => 1, "a function"],
  [Symbol("a"), "a symbol"],
  [[1], "an array"],
  [{ a: 1 }, "an object"],
  [Object.create(null), "an object"],
  [Promise.resolve(1), "a promise"],
  [new Set(), "an instance of Set"],
  [Object.create({ constructor: { name: "" } }), "an instance of a class"],
  [Object.create({ constructor: 5 }), "an instance of a class"],
])("a value is described as messages need it: %#", (value, expected) => {
  expect(describeValue(value)).toBe(expected);
});
