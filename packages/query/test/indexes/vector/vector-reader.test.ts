import { Binary, Decimal128, Double, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import { VectorReader } from "../../../src/indexes/vector/vector-reader.ts";
import { parsePath } from "../../../src/language/document-path.ts";

function read(document: object): number[] | string | false {
  const field = { number: 0, path: parsePath("a.v"), dimensions: 3, similarity: "cosine" } as const;
  const reader = new VectorReader(field);
  const found = reader.readField(encodeDocument(document as never));
  return found === true ? [...reader.vector] : found;
}

function binary(...bytes: number[]): Binary {
  return new Binary(Uint8Array.from(bytes), 9);
}

function floats(...numbers: number[]): Binary {
  return binary(0x27, 0, ...new Uint8Array(Float32Array.from(numbers).buffer));
}

test.each<[unknown, number[]]>([
  [
    [1, 200, 0.5],
    [1, 200, 0.5],
  ],
  [
    [-1, -100, -1000],
    [-1, -100, -1000],
  ],
  [
    [70_000, 2n ** 40n, new Decimal128("1.5")],
    [70_000, 2 ** 40, 1.5],
  ],
  [
    [new Double(2), 0.1, 1e-60],
    [2, Math.fround(0.1), 0],
  ],
  [floats(0.25, -3, 7), [0.25, -3, 7]],
  [binary(0x03, 0, 1, 0xff, 0x80), [1, -1, -128]],
  [binary(0x10, 5, 0b1010_0000), [1, 0, 1]],
])("a vector is read from every form of numbers: %#", (v, numbers) => {
  expect(read({ aa: [1, { v: 2 }], a: { w: "x", vv: 1, v } })).toEqual(numbers);
});

test.each([{}, { a: null }, { a: 5 }, { a: {} }, { a: { v: null } }, { v: [1, 2, 3] }])(
  "%j has no vector",
  (document) => {
    expect(read(document)).toBe(false);
  },
);

test.each<[unknown, string]>([
  [[1, 2], "has 2 dimensions, but the index has 3"],
  [[], "has 0 dimensions"],
  [floats(1, 2, 3, 4), "has 4 dimensions"],
  [binary(0x03, 0, 1), "has 1 dimensions"],
  [binary(0x10, 0, 1), "has 8 dimensions"],
  [[1, NaN, 3], "has NaN at position 1"],
  [floats(1, 2, NaN), "has NaN at position 2"],
  [[-Infinity, 1, 1], "has an infinite value"],
  [[1, 1, 1e39], "too large for a 32-bit float, at position 2"],
  [[1, 1e30, 1], "has a Euclidean length above 1e18"],
  [[0, -0, 1e-60], "is all zeros"],
  [[1, "2", 3], 'must contain only numbers, but has "2" at position 1'],
  [[1, 2, null], "has null at position 2"],
  [[[1], 2, 3], "has an array at position 0"],
  ["[1,2,3]", 'a BSON vector, but got "[1,2,3]"'],
  [{ 0: 1, 1: 2, 2: 3 }, "but got an object"],
  [new Uint8Array(12), "but got 12 bytes"],
  [binary(), "invalid header"],
  [binary(0x27, 0, 1, 2, 3), "invalid header"],
  [binary(0x10, 9, 1, 2), "invalid header"],
])("a value that is no vector of the field is named with its cause: %#", (v, problem) => {
  expect(read({ a: { v } })).toContain(problem);
});

test("a vector within an array of objects is a problem, and is not passed over in silence", () => {
  expect(read({ a: [{ v: [1, 2, 3] }] })).toContain("is inside an array");
});
