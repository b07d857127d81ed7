import {
  type DocumentValue,
  RegularExpression,
  checkDocument,
  decodeExact,
  encodeDocument,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import * as bson from "bson";
import { expect, test } from "vitest";
import { Found, FoundBatch, foundSoon } from "../../src/wire/bson.ts";
import { bsonOf, flipped, generatedDocuments, hexOf, patched } from "./generated.ts";
import { storedFromBson } from "./stored-from-bson.ts";

const storedOf = (value: unknown): Uint8Array => encodeDocument(value as DocumentValue);
const foundOf = (value: unknown): Uint8Array => new Found({ data: storedOf(value) }).bson;

function refusal(code: string, path: string): unknown {
  return expect.objectContaining({ code, outcome: "none", details: { path } });
}

const long = {
  text: "x".repeat(65_536),
  bytes: new Uint8Array(65_535),
  list: Array.from({ length: 65_536 }, (_, index) => index),
};

test("both directions give the bytes of encodeDocument and of the package bson", () => {
  for (const document of [...generatedDocuments(1, 300), long]) {
    const sent = bsonOf(document);

    const stored = storedFromBson(sent);

    expect(hexOf(stored)).toBe(hexOf(storedOf(document)));
    expect(hexOf(new Found({ data: stored }).bson)).toBe(hexOf(sent));
  }
});

test("a long document gives the same bytes over several turns", async () => {
  const document = { id: "a", data: storedOf({ all: [...generatedDocuments(2, 50)], ...long }) };
  let waitCount = 0;

  const found = await foundSoon(document, { wait: () => void waitCount++ });

  expect(hexOf(found.bson)).toBe(hexOf(new Found(document).bson));
  expect(waitCount).toBeGreaterThan(10);
});

test("conversions that pause do not disturb each other or short ones", async () => {
  const turns = { wait: () => Promise.resolve() };
  const documents = [{ first: 1, ...long }, { short: true }, { ...long, last: 2 }];

  const found = await Promise.all(
    documents.map(async (document) => foundSoon({ data: storedOf(document) }, turns)),
  );

  expect(found.map((each) => hexOf(each.bson))).toEqual(
    documents.map((each) => hexOf(bsonOf(each))),
  );
});

test("names and strings of every length around the thresholds of copying are converted", () => {
  for (const length of [...Array.from({ length: 300 }).keys(), 1020, 1021, 1025]) {
    const document = { ["n".repeat(length)]: "é".repeat(length >> 1) + "x".repeat(length & 1) };

    expect(hexOf(foundOf(document))).toBe(hexOf(bsonOf(document)));
  }
});

test("a batch leaves out the document that exceeds its limit, unless that is the first", async () => {
  const documents = [{ n: 1 }, { n: 2 }, long].map((each) => ({ data: storedOf(each) }));
  const fill = async (bytesMax: number): Promise<unknown> => {
    const batch = new FoundBatch(bytesMax);
    await batch.add(documents, 0, 3, { wait: () => undefined });
    expect(Buffer.concat(batch.pieces)).toHaveLength(batch.byteLength);
    return [batch.length, batch.isFull];
  };

  const outcomes = [await fill(1), await fill(29), await fill(30), await fill(Infinity)];

  expect(outcomes).toEqual([
    [1, true],
    [1, true],
    [2, true],
    [3, false],
  ]);
});

test("a found document gets its _id first", () => {
  const found = new Found({ id: "é", data: storedOf({ 1: 2 }) });

  expect(found.bson).toEqual(
    bsonOf(
      new Map<string, unknown>([
        ["_id", "é"],
        ["1", 2],
      ]),
    ),
  );
});

test("numbers in the forms that only other encoders write keep their value and type", () => {
  const data = Buffer.from("83a161ca3fc00000a162d100ffa163cf0000000000000005", "hex");

  expect(new Found({ data }).bson).toEqual(bsonOf({ a: 1.5, b: 255, c: 5n }));
});

test("an integer beyond a long becomes a decimal", () => {
  const { n } = bson.deserialize(foundOf({ n: 2n ** 64n - 1n }));

  expect(n).toEqual(bson.Decimal128.fromString("18446744073709551615"));
});

test("a zero byte in a name or pattern is refused on the way out", () => {
  expect(() => foundOf({ a: [{}, { "b\0": 1 }] })).toThrow(refusal("CODEC_UNSUPPORTED", "a.1.b\0"));
  expect(() => foundOf({ a: new RegularExpression("\0") })).toThrow(
    refusal("CODEC_UNSUPPORTED", "a"),
  );
});

test("a zero byte is found at each position of a name of any length", () => {
  for (let length = 1; length <= 34; length++) {
    for (let at = 0; at < length; at++) {
      const name = `${"\u0001".repeat(at)}\0`.padEnd(length, "\u0001");

      expect(() => foundOf({ [name]: 1 })).toThrow(refusal("CODEC_UNSUPPORTED", name));
    }
  }
});

test("options are sorted, and the names within an array mean nothing", () => {
  const sent = bsonOf({ a: [new bson.BSONRegExp("p", "imx")] });

  const stored = storedFromBson(patched(patched(sent, "imx", "xmi"), "0\0p", "z\0p"));

  expect(decodeExact(stored)).toEqual({ a: [new RegularExpression("p", "imx")] });
});

const within = (value: unknown): Uint8Array => bsonOf({ z: {}, a: [[], { b: value, c: 1 }] });
const pointer = patched(within(`x${"\0".repeat(12)}`), "\x02b\0\x0e", "\x0cb\0\x02");

test.each([
  ["code", within(new bson.Code("f()")), "CODEC_UNSUPPORTED"],
  ["code with a scope", within(new bson.Code("f()", { x: 1 })), "CODEC_UNSUPPORTED"],
  ["a symbol", within(new bson.BSONSymbol("s")), "CODEC_UNSUPPORTED"],
  ["a DBPointer", pointer, "CODEC_UNSUPPORTED"],
  ["undefined", patched(within(null), "\nb", "\x06b"), "CODEC_UNSUPPORTED"],
  ["an unknown option", patched(within(/p/i), "p\0i", "p\0g"), "CODEC_UNSUPPORTED"],
  ["a late date", patched(within(8_640_000_000_000_001n), "\x12b", "\tb"), "CODEC_OUT_OF_RANGE"],
  ["an early date", patched(within(-(2n ** 63n)), "\x12b", "\tb"), "CODEC_OUT_OF_RANGE"],
  ["a name twice", patched(within(1), "c\0", "b\0"), "CODEC_DUPLICATE_NAME"],
  ["a text that is not UTF-8", patched(within("text"), "x", "\xff"), "CODEC_INVALID_UTF8"],
  ["a pattern that is not UTF-8", patched(within(/p/), "p", "\xff"), "CODEC_INVALID_UTF8"],
  ["a text without its end", patched(within("text"), "xt\0", "xtt"), "CODEC_MALFORMED"],
  ["a boolean that is 2", patched(within(true), "b\0\x01", "b\0\x02"), "CODEC_MALFORMED"],
  ["an unknown type", patched(within(null), "\nb", "\x14b"), "CODEC_MALFORMED"],
])("%s is refused with its path", (_name, sent, code) => {
  expect(() => storedFromBson(sent)).toThrow(refusal(code, "a.1.b"));
});

test("a document may nest 100 levels", () => {
  const nested = (levels: number): object => (levels === 1 ? {} : { a: nested(levels - 1) });

  expect(storedFromBson(bsonOf(nested(100)))).toEqual(storedOf(nested(100)));
  expect(() => storedFromBson(bsonOf(nested(101)))).toThrow(/CODEC_TOO_DEEP/);
});

test("a document of more than 16 MiB is refused", () => {
  const sent = bsonOf({ a: new Uint8Array(16 << 20) });

  expect(() => storedFromBson(sent)).toThrow(refusal("CODEC_TOO_LARGE", ""));
});

const sample = bsonOf({
  s: "é",
  d: { l: [1n, 0.5, true, null], t: new Date(1), r: /p/i },
  b: [new bson.Binary(Uint8Array.of(1), 2), Uint8Array.of(2)],
  o: new bson.ObjectId("60a000000000000000000001"),
});

test("input that is cut short is refused, also if its length says so", () => {
  for (let length = 0; length < sample.length; length++) {
    const cut = sample.slice(0, length);
    expect(() => storedFromBson(cut)).toThrow(/CODEC_MALFORMED/);
    if (length < 8 || cut.at(-1) !== 0) continue;
    expect(() => storedFromBson(cut.with(0, length))).toThrow(/CODEC_MALFORMED/);
  }
});

test("with a flipped bit, input is refused or means what it means to the package bson", () => {
  const exact = { promoteValues: false, bsonRegExp: true };
  let refusedCount = 0;

  for (const sent of flipped(sample)) {
    let stored: Uint8Array;
    try {
      stored = storedFromBson(sent);
    } catch (error) {
      expect(isKvsError(error)).toBe(true);
      refusedCount++;
      continue;
    }
    checkDocument(stored);
    const back = new Found({ data: stored }).bson;
    expect(bsonOf(bson.deserialize(back, exact))).toEqual(bsonOf(bson.deserialize(sent, exact)));
  }

  expect(refusedCount).toBeGreaterThan(sample.length);
  expect(refusedCount).toBeLessThan(sample.length * 7);
});
