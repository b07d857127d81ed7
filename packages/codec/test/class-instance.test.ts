import * as bson from "bson";
import { deepStrictEqual } from "node:assert/strict";
import { expect, test } from "vitest";
import {
  Binary,
  ByteWriter,
  Decimal128,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  decodeDocument,
} from "../src/index.ts";
import { encodeDocumentInto } from "../src/document-encode.ts";
import { toExact } from "../src/exact-value.ts";

const HEX = "60a000000000000000abcdef";
const UUID_TEXT = "0123e567-e89b-12d3-a456-426614174000";

class Point {
  readonly x = 1;
  readonly y = undefined;
  length(): number {
    return this.x;
  }
}

class Priced {
  readonly currency = "EUR";
  readonly #cents = 500;
  get cents(): number {
    return this.#cents;
  }
}

class Serialized {
  readonly currency = "EUR";
  readonly #cents = 500;
  toJSON(): object {
    return { currency: this.currency, cents: this.#cents };
  }
}

class Secret {
  readonly #value = 1;
  get value(): number {
    return this.#value;
  }
}

function growing(): bson.Binary {
  const binary = new bson.Binary();
  binary.put(7);
  return binary;
}

test.each<[unknown, unknown]>([
  [new bson.ObjectId(HEX), new ObjectId(HEX)],
  [new bson.Int32(5), 5],
  [new bson.Double(5), new Double(5)],
  [bson.Long.fromBigInt(-(2n ** 63n)), -(2n ** 63n)],
  [bson.Long.fromString("18446744073709551615", true), 2n ** 64n - 1n],
  [new bson.Decimal128("1.50"), new Decimal128("1.50")],
  [growing(), Uint8Array.of(7)],
  [new bson.Binary(Uint8Array.of(1), 0x80), new Binary(Uint8Array.of(1), 0x80)],
  [new bson.UUID(UUID_TEXT), new UUID(UUID_TEXT)],
  [new bson.Timestamp({ t: 2 ** 32 - 1, i: 2 }), new Timestamp(2 ** 32 - 1, 2)],
  [new bson.MinKey(), new MinKey()],
  [new bson.MaxKey(), new MaxKey()],
  [new bson.BSONRegExp("a b", "xi"), new RegularExpression("a b", "ix")],
  [new bson.DBRef("people", new bson.ObjectId(HEX)), { $ref: "people", $id: new ObjectId(HEX) }],
])("%o of the package bson is stored as its value", (given, stored) => {
  deepStrictEqual(toExact(given), stored);
});

test("a plain object with a member _bsontype is data", () => {
  expect(toExact({ _bsontype: "MinKey" })).toEqual({ _bsontype: "MinKey" });
});

test("instances and Maps are stored as documents, and undefined in an array as null", () => {
  const given = [
    new Point(),
    new Map([
      ["a", 1],
      ["b", undefined],
    ]),
    undefined,
    Array.from({ length: 1 }),
  ];

  deepStrictEqual(toExact(given), [{ x: 1 }, { a: 1 }, null, [null]]);
});

test("a member is added to a Map in place of its own", () => {
  const writer = new ByteWriter();

  encodeDocumentInto(
    new Map([
      ["_id", "a"],
      ["b", "b"],
    ]),
    writer,
    { added: { name: "_id", value: "c" } },
  );

  expect(decodeDocument(writer.view())).toEqual({ b: "b", _id: "c" });
});

test.each<[string, unknown, string]>([
  ["a Set", new Set([1]), "to an array"],
  ["a promise", Promise.resolve(), "await it"],
  ["a typed array", new Float32Array(1), "to a Uint8Array"],
  ["an ArrayBuffer", new ArrayBuffer(1), "to a Uint8Array"],
  ["an error", Object.assign(new Error("a"), { code: 1 }), "name and message"],
  ["a URL", new URL("kvs://localhost"), "convert it to a string"],
  ["a boxed text", Object("a"), "an array or a string"],
  ["a boxed number", Object(1), "convert it"],
  ["a WeakMap", new WeakMap(), "convert it"],
  ["private state", new Secret(), "copy the data into a plain object"],
  ["a getter beside a public field", new Priced(), "has a getter"],
  ["a getter of a base class", new (class extends Priced {})(), "has a getter"],
  ["toJSON beside a public field", new Serialized(), "call its toJSON"],
  ["inherited data", Object.assign(Object.create({ a: 1 }) as object, { b: 2 }), "copy the data"],
  ["code", new bson.Code("1"), "so convert it to a string"],
  ["a Map with other keys", new Map([[1, 1]]), "use strings as keys"],
  ["the flag v", new RegExp("a", "v"), "only the options i, l, m, s, u and x"],
  ["half a surrogate pair in a pattern", new RegularExpression("\ud800"), "convert it"],
])("%s is refused with advice", (_what, value, advice) => {
  expect(() => toExact({ a: value })).toThrow(
    new RegExp(String.raw`at document\["a"\]; .*${advice}`),
  );
});
