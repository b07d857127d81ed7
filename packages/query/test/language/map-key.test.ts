import {
  Decimal128,
  type DocumentValue,
  Double,
  ObjectId,
  compareValues,
} from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { keyOf } from "../../src/language/map-key.ts";

const SCALARS: readonly DocumentValue[] = [
  [0, -0, 1, 1n, new Double(1), Decimal128.fromString("1.0"), 0.1, Decimal128.fromString("0.1")],
  [Number.NaN, Decimal128.fromString("NaN"), 2 ** 53, 2n ** 53n, 2n ** 53n + 1n, null, true, false],
  ["", "1", "\0", "\0n1;", "true", "1:bn1;", new Date(1), new Date(0), Uint8Array.of(1)],
  [new ObjectId(new Uint8Array(12)), "0".repeat(24)],
].flat();

function withMembers(count: number, last: DocumentValue): DocumentValue {
  return new Map(Array.from({ length: count }, (_, at) => [`m${at}`, at === count - 1 ? last : 0]));
}

test("two values have the same key exactly if they compare as equal", () => {
  const values: DocumentValue[] = SCALARS.flatMap((a) => [
    a,
    [a],
    { a },
    new Map([["a", a]]),
    { a, b: 1 },
    { b: 1, a },
    { a: { a } },
    withMembers(16, a),
    withMembers(17, a),
  ]);
  const keys = values.map((value) => keyOf(value, undefined));

  const wrong = values.flatMap((left, at) => {
    const own = new Set([keys[at]]);
    const isWrong = (right: DocumentValue, other: number): boolean =>
      own.has(keys[other]) !== (compareValues(left, right) === 0);
    return values.filter(isWrong).map((right) => [left, right]);
  });

  expect(wrong).toEqual([]);
});
