import { deepStrictEqual } from "node:assert/strict"; // not misled by a member named constructor
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeDocument } from "../src/document-decode.ts";
import { encodeDocument } from "../src/document-encode.ts";
import { type DocumentValue } from "../src/document-value.ts";
import { SeriesDecoder } from "../src/series-decoder.ts";
import { document } from "./arbitrary.ts";
import { errorOf, feedDamaged, fromHex } from "./hostile.ts";

function decoderAfter(...earlier: readonly DocumentValue[]): SeriesDecoder {
  const decoder = new SeriesDecoder();
  for (const each of earlier) decoder.decode(encodeDocument(each));
  return decoder;
}

test("each document of a series is what decodeDocument makes of it", async () => {
  const name = fc.constantFrom("a", "b", "", "7", "é", "__proto__", "n".repeat(32));
  const members = fc.array(fc.tuple(name, fc.oneof(fc.integer(), fc.string(), document)));
  const series = fc.array(fc.oneof(members.map(Object.fromEntries), document));

  await fc.assert(
    fc.property(series, (documents) => {
      const decoder = new SeriesDecoder();
      for (const bytes of documents.map((each) => encodeDocument(each as DocumentValue))) {
        deepStrictEqual(decoder.decode(bytes), decodeDocument(bytes));
        deepStrictEqual(decoder.decode(bytes), decodeDocument(bytes));
      }
    }),
  );
});

test("a damaged document with known names gives the value or error of decodeDocument", () => {
  const known = { a: 1.5, b: "zoë", c: "x".repeat(40), ab: 2n ** 60n, cb: null };

  feedDamaged({
    valid: encodeDocument(known),
    decode: (bytes) => {
      const error = errorOf(() => decodeDocument(bytes));
      expect(errorOf(() => decoderAfter(known).decode(bytes))).toBe(error);
      return expect(decodeDocument(bytes)).toEqual(decoderAfter(known).decode(bytes));
    },
  });
});

test("names of different documents do not add up to one that has a name twice", () => {
  const decoder = decoderAfter({ a: 1, b: 2 }, { b: 1 });

  expect(errorOf(() => decoder.decode(fromHex("82 a1 62 01 a1 62 02")))).toBe(
    "CODEC_DUPLICATE_NAME",
  );
});

test("a byte that equals the code of a known name's letter is still no UTF-8", () => {
  const decoder = decoderAfter({ é: 1 });

  expect(errorOf(() => decoder.decode(fromHex("81 a1 e9 01")))).toBe("CODEC_INVALID_UTF8");
});

test("the limits hold for a document with known names", () => {
  const decoder = new SeriesDecoder({ maxBytes: 8, depthMax: 1 });
  const decode = (a: DocumentValue): unknown => decoder.decode(encodeDocument({ a }));

  expect(decode(1)).toEqual({ a: 1 });
  expect(errorOf(() => decode("too long"))).toBe("CODEC_TOO_LARGE");
  expect(errorOf(() => decode([]))).toBe("CODEC_TOO_DEEP");
});

test("members go behind those of the object that is given", () => {
  const decoded = decoderAfter({ a: 1 }).decode(encodeDocument({ a: 2, b: [] }), { _id: "x" });

  expect(JSON.stringify(decoded)).toBe('{"_id":"x","a":2,"b":[]}');
});
