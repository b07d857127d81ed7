import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes, isAllZero } from "../src/compare-bytes.ts";
import { bytes, sign } from "./arbitrary.ts";

test("bytes compare as Buffer.compare says", async () => {
  await fc.assert(
    fc.property(bytes, bytes, (left, right) => {
      expect(sign(compareBytes(left, right))).toBe(Buffer.compare(left, right));
    }),
  );
});

test("bytes are all zero unless one of them is not, wherever it is", () => {
  for (const length of [0, 1, 2, 67]) {
    const zeros = new Uint8Array(length + 2).fill(9).subarray(1, -1).fill(0);

    expect(isAllZero(zeros)).toBe(true);
    for (const at of zeros.keys()) expect(isAllZero(zeros.with(at, 1))).toBe(false);
  }
  expect(isAllZero(Uint8Array.of(7, 7))).toBe(false);
});
