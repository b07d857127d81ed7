import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { ByteWriter, type DocumentValue, Double, encodeDocument } from "../../src/index.ts";
import { decodeExact, decodeExactInto } from "../../src/document-decode.ts";
import { fromHex } from "../../src/hex.ts";
import { StoredJsonWriter } from "../../src/json/stored-json.ts";
import { type ExtendedJson, toEscapedJson } from "../../src/json/write-json.ts";
import { exact, exactScalar } from "../arbitrary.ts";

const FORMS = ["relaxed", "canonical"] as const;
const DAY_MS = 86_400_000;

/** Converts a value that lies between other bytes, into a writer that has to grow. */
function convert(
  stored: Uint8Array,
  form: ExtendedJson,
  id?: DocumentValue,
  initialBytes = 1,
): string {
  const page = new Uint8Array(stored.length + 16).fill(0x22);
  page.set(stored, 7);
  const output = new ByteWriter({ initialBytes });
  new StoredJsonWriter(output, form).write(page, 7, 7 + stored.length, id);
  return new TextDecoder("utf-8", { fatal: true }).decode(output.view());
}

function expectLikeToJson(stored: Uint8Array, initialBytes?: number): void {
  for (const form of FORMS)
    expect(convert(stored, form, undefined, initialBytes)).toBe(
      toEscapedJson(decodeExact(stored), form),
    );
}

const oddText = fc.string({
  unit: fc.constantFrom(...Array.from('"\\\n\0\u001f !#[]/a\u007fé\u2028\u0822\u{10ffff}')),
  maxLength: 300,
  size: "max",
});
const price = fc.tuple(fc.integer(), fc.integer({ min: 0, max: 9 })).map(([n, e]) => n / 10 ** e);
const nested = fc
  .tuple(exact, fc.array(fc.boolean(), { maxLength: 90, size: "max" }))
  .map(([leaf, levels]) =>
    levels.reduce<DocumentValue>((inner, isArray) => (isArray ? [inner] : { a: inner }), leaf),
  );
const value = fc.oneof(
  exact,
  nested,
  fc.array(fc.oneof(oddText, price, exact), { maxLength: 20 }),
  fc.dictionary(oddText, price, { maxKeys: 20 }),
  fc.array(fc.dictionary(fc.constantFrom("$oid", "$literal", "$a", ""), exact, { maxKeys: 2 })),
);

test("StoredJsonWriter writes any value exactly as toEscapedJson does", async () => {
  const property = fc.property(value, fc.integer({ min: 1, max: 400 }), (each, initialBytes) =>
    expectLikeToJson(encodeDocument(each), initialBytes),
  );

  await fc.assert(property, { numRuns: repeats(150) });
});

test("StoredJsonWriter writes a separate id as the first member", async () => {
  const members = fc.dictionary(fc.constantFrom("a", "0", "$oid", ""), exact);
  const property = fc.property(members, fc.oneof(exactScalar, oddText), (each, id) => {
    const stored = encodeDocument(each);
    const whole = decodeExactInto(stored, { _id: id });
    for (const form of FORMS) expect(convert(stored, form, id)).toBe(toEscapedJson(whole, form));
  });

  await fc.assert(property, { numRuns: repeats(50) });
});

test("StoredJsonWriter writes the dates around leap days and new years as toEscapedJson does", () => {
  const years = [1969, 1970, 1972, 1999, 2000, 2024, 2100, 2106, 2400, 2514, 9999];
  const dates = years.flatMap((year) =>
    Array.from({ length: 367 }, (_, day) => new Date(Date.UTC(year) + day * (DAY_MS + 233_017))),
  );

  expectLikeToJson(encodeDocument(dates));
});

test("StoredJsonWriter writes limits of numbers, long strings and longer forms as toEscapedJson does", () => {
  const limits = [7, 8, 15, 16, 30, 31, 32, 53].flatMap((bits) => [2 ** bits, 2 ** bits - 1]);
  const numbers = [...limits, 0, 0.01, 0.1, 0.001, 2 ** 30 / 100, 1e21, -Number.MAX_VALUE];
  const doubles = numbers.flatMap((number) => [number, -number, new Double(number)]);
  const strings = ["\0".repeat(70_000), `${"x".repeat(70_000)}"`];

  expectLikeToJson(encodeDocument([doubles, strings]));
  expectLikeToJson(
    fromHex("dc0005ca3fc00000ce00000001d2ffffffffde0001d90161c0c70cff" + "00".repeat(12))!,
  );
});

test("StoredJsonWriter rejects a value that is cut short, and reads nothing behind it", () => {
  const stored = encodeDocument({
    name: "text",
    list: [1.5, 300, new Date(5)],
    empty: {},
    ref: { $oid: "a" },
  });

  for (let length = 0; length < stored.length; length++)
    expect(() => convert(stored.subarray(0, length), "relaxed")).toThrow(/CODEC_MALFORMED/);
});
