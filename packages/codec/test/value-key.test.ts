import { deepStrictEqual } from "node:assert/strict";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import {
  ByteWriter,
  Decimal128,
  type DocumentValue,
  Double,
  Long,
  MinKey,
  compareBytes,
  encodeKey,
  encodeValueKey,
} from "../src/index.ts";
import { EMPTY_ARRAY_KEY, typeKeyRange, writeUtf8Key } from "../src/value-key.ts";
import { compareValues, valueRank } from "../src/value-order.ts";
import { concatBytes } from "../src/concat-bytes.ts";
import {
  decodeValueKey,
  isReadableKey,
  readValueKey,
  valueKeyEnd,
} from "../src/value-key-decode.ts";
import { exact, exactScalar, sign, text } from "./arbitrary.ts";
import { ASCENDING } from "./ascending.ts";
import { errorOf, fromHex, toHex } from "./hostile.ts";

function inverted(key: Uint8Array): Uint8Array {
  return key.map((byte) => ~byte);
}

function expectOrderOfValues(left: DocumentValue, right: DocumentValue): void {
  const [leftKey, rightKey] = [encodeValueKey(left), encodeValueKey(right)];
  const order = sign(compareValues(left, right));

  expect(sign(compareBytes(leftKey, rightKey))).toBe(order);
  // This fails if one key is the beginning of the other.
  expect(sign(compareBytes(inverted(rightKey), inverted(leftKey)))).toBe(order);
}

test("the keys of the listed values ascend", () => {
  const keys = ASCENDING.map((value) => encodeValueKey(value));

  const wrong = keys.flatMap((key, at) =>
    at > 0 && compareBytes(keys[at - 1]!, key) >= 0 ? [at] : [],
  );

  expect(wrong).toEqual([]);
});

test("keys have the order of their values, and inverted keys the opposite", async () => {
  const few = fc.oneof(fc.constantFrom(...ASCENDING), exactScalar);
  const similar = fc
    .tuple(exact, few, few)
    .map(([same, a, b]) => [{ k: [same, a] }, { k: [same, b] }] as const);

  await fc.assert(
    fc.property(fc.oneof(fc.tuple(exact, exact), similar), ([left, right]) =>
      expectOrderOfValues(left, right),
    ),
    { numRuns: repeats(200) },
  );
});

test("numbers of different types that lie close together have keys in their order", async () => {
  const around = (value: number): DocumentValue[] => [
    value,
    ...[15, 17, 25, 34].flatMap((digits) =>
      Math.abs(value) > 0 ? [new Decimal128(value.toPrecision(digits))] : [],
    ),
    ...(Number.isInteger(value) ? [-1n, 0n, 1n].map((step) => BigInt(value) + step) : []),
  ];
  const center = fc.oneof(
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.bigInt(-(2n ** 63n), 2n ** 63n).map(Number),
  );

  await fc.assert(
    fc.property(center, (value) => {
      const values = around(value).toSorted(compareValues);
      for (let at = 1; at < values.length; at++) expectOrderOfValues(values[at - 1]!, values[at]!);
    }),
    { numRuns: repeats(200) },
  );
});

test.each<DocumentValue[]>([
  [1, 1n, new Long(1), new Double(1), new Decimal128("1.000")],
  [0, -0, 0n, new Decimal128("-0E+100")],
  [NaN, new Decimal128("NaN")],
  [-Infinity, new Decimal128("-Infinity")],
  [2n ** 60n + 1n, new Decimal128("1152921504606846977.00")],
  [new Decimal128("0.10"), new Decimal128("0.1")],
  [{ a: 1, b: undefined }, new Map([["a", 1n]])],
])("values equal to %s have one key", (first, ...others) => {
  for (const other of others) {
    expect(compareValues(first, other)).toBe(0);
    expect(toHex(encodeValueKey(other))).toBe(toHex(encodeValueKey(first)));
  }
});

test("a text has the bytes of encodeKey, however long it is", async () => {
  await fc.assert(
    fc.property(text, fc.constantFrom(1, 40), (part, times) => {
      const value = part.repeat(times);
      deepStrictEqual(encodeValueKey(value), encodeKey(value, 1 << 20));
    }),
  );
  expect(errorOf(() => encodeValueKey("\ud800"))).toBe("CODEC_UNSUPPORTED");
  expect(errorOf(() => encodeValueKey(`${"x".repeat(200)}\ud800`))).toBe("CODEC_UNSUPPORTED");
});

test("the range of a type holds the keys of its rank and no others", () => {
  for (const value of ASCENDING) {
    const { from, to } = typeKeyRange(value);
    const isWithin = (key: Uint8Array): boolean =>
      compareBytes(from, key) <= 0 && compareBytes(key, to) < 0;

    expect(ASCENDING.map((other) => isWithin(encodeValueKey(other)))).toEqual(
      ASCENDING.map((other) => valueRank(other) === valueRank(value)),
    );
    expect(isWithin(EMPTY_ARRAY_KEY)).toBe(false);
    expect(from[0]! > 0 && to[0]! < 0xff).toBe(true);
  }
});

test("the key for an empty array lies between those of MinKey and null", () => {
  expect(compareBytes(encodeValueKey(new MinKey()), EMPTY_ARRAY_KEY)).toBeLessThan(0);
  expect(compareBytes(EMPTY_ARRAY_KEY, encodeValueKey(null))).toBeLessThan(0);
  expect(valueKeyEnd(EMPTY_ARRAY_KEY, 0, false)).toBe(1);
});

test("the end of every key is found among other bytes, and a readable key gives its value back", async () => {
  await fc.assert(
    fc.property(
      exact,
      fc.boolean(),
      fc.uint8Array({ maxLength: 3 }),
      (value, isInverted, other) => {
        const key = isInverted ? inverted(encodeValueKey(value)) : encodeValueKey(value);
        const row = concatBytes([other, key, other]);
        const end = other.length + key.length;

        expect(valueKeyEnd(row, other.length, isInverted)).toBe(end);
        expect(errorOf(() => valueKeyEnd(row.subarray(0, end - 1), other.length, isInverted))).toBe(
          "CODEC_TRUNCATED",
        );
        if (isReadableKey(value))
          deepStrictEqual(readValueKey(row, other.length, isInverted), { value, end });
      },
    ),
    { numRuns: repeats(200) },
  );
});

test("a key is readable unless it hides the type of a number or holds other values", () => {
  const hidden = [-0, 1n, new Double(1), new Decimal128("1"), [], {}, /a/];

  expect(["a", 1, 1.5, NaN, true, null, new Date(0)].every(isReadableKey)).toBe(true);
  expect(hidden.some(isReadableKey)).toBe(false);
});

test("bytes that are no key, or no readable one, are refused", () => {
  expect(errorOf(() => valueKeyEnd(fromHex("20"), 0, false))).toBe("CODEC_MALFORMED");
  expect(errorOf(() => valueKeyEnd(new Uint8Array(100_000).fill(0x58), 0, false))).toBe(
    "CODEC_TRUNCATED",
  );
  for (const value of [[1], new Decimal128("0.1")]) {
    expect(errorOf(() => readValueKey(encodeValueKey(value), 0, false))).toBe("CODEC_MALFORMED");
  }
});

test("every key gives back a value that equals its own", async () => {
  const expectEqual = (value: DocumentValue): void => {
    expect(compareValues(decodeValueKey(encodeValueKey(value)), value)).toBe(0);
  };

  for (const value of ASCENDING.flat()) expectEqual(value);
  await fc.assert(fc.property(exact, expectEqual));
  expect(decodeValueKey(encodeValueKey([2n ** 60n, -(2n ** 60n) - 10n]))).toEqual([
    2n ** 60n,
    -(2n ** 60n) - 10n,
  ]);
});

test("the key of a text can be written from its UTF-8", async () => {
  await fc.assert(
    fc.property(fc.oneof(text, fc.constant("\0a\u0001\u0002")), (value) => {
      const bytes = Uint8Array.of(0, ...new TextEncoder().encode(value), 0);
      const writer = new ByteWriter({ initialBytes: 1 });

      writeUtf8Key(writer, bytes, 1, bytes.length - 1);

      expect(writer.toBytes()).toEqual(encodeValueKey(value));
    }),
  );
});
