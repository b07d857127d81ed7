import { EJSON } from "bson";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import {
  Binary,
  Decimal128,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  encodeDocument,
} from "../../src/index.ts";
import { UnfitValue } from "../../src/json/exact-text.ts";
import { documentOf } from "../../src/value-type.ts";
import { fromJson } from "../../src/json/read-json.ts";
import { toExact } from "../../src/exact-value.ts";
import { toEscapedJson, toJson } from "../../src/json/write-json.ts";

/** Equal bytes mean equal types, widths and order of names. */
function bytesOf(value: unknown): string {
  return Buffer.from(encodeDocument(value as DocumentValue)).toString("hex");
}

const scalar = fc.oneof(
  fc.constantFrom(null, true, -0, 2 ** 31, 2 ** 53, new MinKey(), new MaxKey()),
  fc.constantFrom(
    new Decimal128("-1.50E+30"),
    new Timestamp(2 ** 32 - 1, 1),
    new RegularExpression('a"/', "ix"),
  ),
  fc.string({ unit: "binary" }),
  fc.double(),
  fc.integer().chain((n) => fc.constantFrom(n, new Double(n), BigInt(n))),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.date({ noInvalidDate: true }),
  fc
    .uint8Array({ minLength: 16, maxLength: 16 })
    .chain((bytes) =>
      fc.constantFrom(
        bytes,
        new UUID(bytes),
        new Binary(bytes, 0x80),
        new ObjectId(bytes.slice(4)),
      ),
    ),
);

function documents(...names: string[]): fc.Arbitrary<DocumentValue> {
  const value = fc.oneof(scalar, fc.array(scalar, { maxLength: 2 }));
  return fc.array(fc.tuple(fc.constantFrom(...names), value), { maxLength: 3 }).map(documentOf);
}

test("every value comes back from the canonical form with the same bytes", async () => {
  const property = fc.property(
    documents("a", "1", "0", "__proto__", "$literal", "$bigint"),
    (document) => {
      expect(bytesOf(fromJson(toJson(document, "canonical"), undefined, "strict"))).toBe(
        bytesOf(document),
      );
    },
  );
  await fc.assert(property, { numRuns: repeats(200) });
});

test("an object that looks like a type wrapper comes back from the escaped form, at any depth", async () => {
  const names = fc.array(fc.constantFrom("a", "$literal", "$oid", "$date", "$bigint"), {
    maxLength: 4,
  });
  const property = fc.property(scalar, names, (leaf, path) => {
    const value = path.reduce<DocumentValue>((inner, name) => ({ [name]: inner }), leaf);

    const text = toEscapedJson(value, "canonical");

    expect(bytesOf(fromJson(text, undefined, "escaped"))).toBe(bytesOf(value));
  });
  await fc.assert(property, { numRuns: repeats(200) });
});

test("bson reads the canonical form that is written here, and what it writes is read here", async () => {
  const property = fc.property(documents("a", "b"), (document) => {
    const read: unknown = EJSON.parse(toJson(document, "canonical"), { relaxed: false });

    expect(bytesOf(read)).toBe(bytesOf(document));
    expect(bytesOf(fromJson(EJSON.stringify(read, { relaxed: false })))).toBe(bytesOf(document));
  });
  await fc.assert(property, { numRuns: repeats(200) });
});

test("the relaxed form loses nothing but the width of a long that fits an int", async () => {
  const property = fc.property(scalar, (value) => {
    const isSmall = typeof value === "bigint" && BigInt.asIntN(32, value) === value;

    expect(bytesOf(fromJson(toJson(value, "relaxed")))).toBe(
      bytesOf(isSmall ? Number(value) : value),
    );
  });
  await fc.assert(property, { numRuns: repeats(200) });
});

test("the own spelling loses nothing but that a whole number beyond 32 bits was a double", async () => {
  const property = fc.property(scalar, (value) => {
    const isWide = Number.isSafeInteger(value) && ((value as number) | 0) !== value;

    expect(bytesOf(fromJson(toJson(value)))).toBe(
      bytesOf(isWide ? BigInt(value as number) : value),
    );
  });
  await fc.assert(property, { numRuns: repeats(200) });
});

test.each([
  '{"$oid":"x"}',
  '{"$numberInt":"2147483648"}',
  '{"$numberLong":"9223372036854775808"}',
  '{"$numberDouble":"1e400"}',
  '{"$numberDecimal":"1E+7000"}',
  '{"$binary":{"base64":"*","subType":"00"}}',
  '{"$regularExpression":{"pattern":"a","options":"g"}}',
  '{"$timestamp":{"t":-1,"i":0}}',
  '{"$minKey":0}',
])("%s stays an object, with a note", (text) => {
  const notes = { losses: [] };

  expect(fromJson(text, notes)).toEqual(JSON.parse(text));
  expect(notes.losses).toEqual([expect.stringContaining("it is treated as a plain object")]);
});

test("a date that no Date holds is refused", () => {
  expect(() => fromJson('{"$date":{"$numberLong":"9223372036854775807"}}')).toThrow(UnfitValue);
});

test("code, deprecated types and conditions pass through as objects", () => {
  const text = '[{"$code":"x"},{"$symbol":"s"},{"$undefined":true},{"$regex":"a","$options":"i"}]';

  expect(toJson(toExact(fromJson(text)), "canonical")).toBe(text);
});

test("what Extended JSON cannot express is noted", () => {
  const notes = { losses: [] };

  expect(toJson([2n ** 63n, { $oid: "x" }], "relaxed", notes)).toBe(
    '[{"$numberDecimal":"9223372036854775808"},{"$oid":"x"}]',
  );
  expect(notes.losses).toHaveLength(2);
});
