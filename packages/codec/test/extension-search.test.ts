import * as fc from "fast-check";
import { Unpackr } from "msgpackr";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import {
  Binary,
  type DocumentValue,
  Double,
  MinKey,
  bsonTypeOf,
  checkDocument,
  decodeDocument,
  encodeDocument,
  entriesOf,
  isDocument,
  usesNewTypes,
  usesNewTypesInTurns,
} from "../src/index.ts";
import { exact } from "./arbitrary.ts";
import { errorOf, fromHex } from "./hostile.ts";

const NEW = new Set(["objectId", "decimal", "timestamp", "regex", "minKey", "maxKey"]);

function holdsNewType(value: DocumentValue): boolean {
  if (Array.isArray(value)) return value.some(holdsNewType);
  if (isDocument(value)) return entriesOf(value).some(([, member]) => holdsNewType(member));
  return value instanceof Binary || NEW.has(bsonTypeOf(value));
}

test("a document uses new types exactly if it holds a value of one", () => {
  fc.assert(
    fc.property(exact, (value) => {
      expect(usesNewTypes(encodeDocument(value))).toBe(holdsNewType(value));
    }),
    { numRuns: repeats(200) },
  );
});

test.each<[DocumentValue, boolean]>([
  [0, false],
  [fromHex("c7 00 06"), false],
  [new Date(-1), false],
  [new MinKey(), true],
  [new Binary(new Uint8Array(300), 1), true],
])("%s behind thousands of values is new: %s", async (last, isNew) => {
  const bytes = encodeDocument([Array.from({ length: 3000 }, () => 0), last]);

  expect(usesNewTypes(bytes)).toBe(isNew);
  expect(await usesNewTypesInTurns(bytes, { wait: () => undefined })).toBe(isNew);
});

test("widths and the order of names need no new type: any reader of msgpack has them", () => {
  const bytes = encodeDocument(
    new Map<string, DocumentValue>([
      ["b", 5n],
      ["1", new Double(5)],
    ]),
  );

  expect(usesNewTypes(bytes)).toBe(false);
  expect(new Unpackr({ mapsAsObjects: true, int64AsType: "number" }).unpack(bytes)).toEqual({
    b: 5,
    1: 5,
  });
});

test.each([
  ["an unknown type", "c7 00 08", "CODEC_MALFORMED"],
  ["a short ObjectId", "c7 01 01 00", "CODEC_MALFORMED"],
  ["a MinKey with a payload", "c7 01 06 00", "CODEC_MALFORMED"],
  ["binary data without a subtype", "c7 00 03", "CODEC_MALFORMED"],
  ["binary data of subtype 0", "c7 01 03 00", "CODEC_MALFORMED"],
  ["a regular expression without its 00", "c7 01 04 69", "CODEC_MALFORMED"],
  ["options out of order", "c7 03 04 6d 69 00", "CODEC_MALFORMED"],
  ["a pattern that is no UTF-8", "c7 02 04 00 ff", "CODEC_INVALID_UTF8"],
  ["a date with the long header", `c9 00 00 00 0c ff${" 00".repeat(12)}`, "CODEC_MALFORMED"],
  ["a length beyond the input", "c9 ff ff ff ff 03 01", "CODEC_TRUNCATED"],
])("%s is refused", (_what, hex, code) => {
  expect(errorOf(() => checkDocument(fromHex(hex)))).toBe(code);
});

test("new types that are cut short or have a bit flipped are decoded, or refused by the check", () => {
  fc.assert(
    fc.property(exact, fc.nat(), (value, seed) => {
      const bytes = encodeDocument(value);
      expect(errorOf(() => checkDocument(bytes.subarray(0, seed % bytes.length)))).toBe(
        "CODEC_TRUNCATED",
      );
      bytes[seed % bytes.length]! ^= 1 << (seed % 8);

      expect(errorOf(() => decodeDocument(bytes))).toBe(errorOf(() => checkDocument(bytes)));
    }),
    { numRuns: repeats(200) },
  );
});
