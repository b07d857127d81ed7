import { AssertionFailure } from "@kvs/env/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { decodeDocument } from "../src/document-decode.ts";
import { encodeDocument } from "../src/document-encode.ts";
import { type DocumentValue } from "../src/document-value.ts";
import { compareKeys } from "../src/key.ts";
import { compareValues } from "../src/value-order.ts";
import { ASCENDING } from "./ascending.ts";
import { document, exact, keyNumber, sign, text } from "./arbitrary.ts";

test("values are ordered as MongoDB orders them", () => {
  for (const [leftRank, left] of ASCENDING.entries()) {
    for (const [rightRank, right] of ASCENDING.entries()) {
      const order = sign(compareValues(left, right));
      expect(order, `${leftRank} and ${rightRank}`).toBe(sign(leftRank - rightRank));
    }
  }
});

test("undefined equals null, -0 equals 0, and a bigint equals its number", () => {
  expect(compareValues(undefined, null)).toBe(0);
  expect(compareValues(-0, 0)).toBe(0);
  expect(compareValues(2n ** 60n, 2 ** 60)).toBe(0);
  expect(compareValues(2n ** 60n + 1n, 2 ** 60)).toBeGreaterThan(0);
  expect(compareValues(NaN, -(2n ** 63n))).toBeLessThan(0);
});

test("an absent member does not count", () => {
  expect(compareValues({ a: undefined, b: 1 }, { b: 1 })).toBe(0);
  expect(compareValues({ b: 1 }, { b: 1, c: undefined })).toBe(0);
});

test("the order is total: reflexive, antisymmetric, transitive", async () => {
  await fc.assert(
    fc.property(exact, exact, exact, (a, b, c) => {
      expect(compareValues(a, a)).toBe(0);
      expect(sign(compareValues(a, b))).toBe(-sign(compareValues(b, a)) + 0);
      const [first, second, third] = [a, b, c].toSorted(compareValues);
      expect(compareValues(first, second)).toBeLessThanOrEqual(0);
      expect(compareValues(second, third)).toBeLessThanOrEqual(0);
      expect(compareValues(first, third)).toBeLessThanOrEqual(0);
    }),
    { numRuns: repeats(250) },
  );
});

test("encoding a value does not move it in the order", async () => {
  await fc.assert(
    fc.property(document, (value) => {
      expect(compareValues(value, decodeDocument(encodeDocument(value)))).toBe(0);
    }),
  );
});

test("among null, numbers and texts it is the order of keys", async () => {
  const shared = fc.oneof(fc.constant(null), keyNumber, text);

  await fc.assert(
    fc.property(shared, shared, (left, right) => {
      expect(sign(compareValues(left, right))).toBe(sign(compareKeys(left, right)));
    }),
    { numRuns: repeats(250) },
  );
});

test("values nested without end are a bug of the caller", () => {
  const cycle: DocumentValue[] = [];
  cycle.push(cycle);

  expect(() => compareValues(cycle, [...cycle])).toThrow(AssertionFailure);
});
