import { deepStrictEqual } from "node:assert/strict";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import {
  type AnyDocument,
  Binary,
  type DocumentValue,
  Double,
  Long,
  MemberNames,
  RegularExpression,
  decodeDocument,
  decodeExact,
  encodeDocument,
} from "../src/index.ts";
import {
  MemberWalk,
  decodeExactListedInTurns,
  decodeExactMembers,
  decodeExactMembersInTurns,
} from "../src/document-members.ts";
import { bsonTypeOf, documentOf, entriesOf, isDocument, memberOf } from "../src/value-type.ts";
import { decodeExactInTurns, decodeExactInto } from "../src/document-decode.ts";
import { encodedValueEnd } from "../src/value-skipper.ts";
import { toExact, toPlain } from "../src/exact-value.ts";
import { exact } from "./arbitrary.ts";
import { ASCENDING } from "./ascending.ts";
import { toHex } from "./hostile.ts";

const turns = { wait: (): undefined => undefined };

/** Deep equality does not see the order of names; the bytes do. */
function expectSame(actual: DocumentValue | undefined, expected: DocumentValue): void {
  deepStrictEqual(actual, expected);
  expect(toHex(encodeDocument(actual))).toBe(toHex(encodeDocument(expected)));
}

test("every exact value comes back as it was, by every way of decoding it", async () => {
  const names = new MemberNames(new Set(["b"]));

  await fc.assert(
    fc.property(exact, exact, async (other, value) => {
      const bytes = encodeDocument(value);
      const around = encodeDocument({ a: other, b: value });
      const walk = new MemberWalk(around, names);
      walk.find();

      expectSame(decodeExact(bytes), value);
      expectSame(toExact(value), value);
      expectSame(await decodeExactInTurns(bytes, { valuesMax: 1000 }, turns), value);
      expectSame(await decodeExactListedInTurns(bytes, turns), value);
      expectSame(decodeExactMembers(around, names), { b: value });
      expectSame(await decodeExactMembersInTurns(around, names, turns), { b: value });
      expectSame(walk.exactValue(), value);
      expect(encodedValueEnd(around, 3)).toBe(walk.memberFrom);
    }),
    { numRuns: repeats(200) },
  );
});

test("toPlain gives what plain decoding gives", async () => {
  await fc.assert(
    fc.property(exact, (value) => {
      deepStrictEqual(toPlain(value), decodeDocument(encodeDocument(value)));
    }),
    { numRuns: repeats(200) },
  );
});

test.each<[given: DocumentValue, type: string, exact: DocumentValue, plain: DocumentValue]>([
  [1, "int", 1, 1],
  [-0, "double", -0, -0],
  [2 ** 31, "double", 2 ** 31, 2 ** 31],
  [new Double(1), "double", new Double(1), 1],
  [new Double(1.5), "double", 1.5, 1.5],
  [new Long(1), "long", 1n, 1],
  [2n ** 60n, "long", 2n ** 60n, 2n ** 60n],
  [new Binary(Uint8Array.of(1)), "binData", Uint8Array.of(1), Uint8Array.of(1)],
  [/a/gi, "regex", new RegularExpression("a", "i"), /a/i],
  ...[new RegularExpression("a", "x"), new RegularExpression("a++")].map(
    (value): [DocumentValue, string, DocumentValue, DocumentValue] => [
      value,
      "regex",
      value,
      value,
    ],
  ),
  [new Map([["a", 1]]), "object", { a: 1 }, { a: 1 }],
])("%s is stored as %s", (given, type, asExact, asPlain) => {
  expect([bsonTypeOf(given), bsonTypeOf(asExact)]).toEqual([type, type]);
  deepStrictEqual(toExact(given), asExact);
  deepStrictEqual(decodeDocument(encodeDocument(given)), asPlain);
  deepStrictEqual(toPlain(given), asPlain);
});

test.each([
  [["1", "2", "b", "a"], false],
  [["b", "01", "-1", "4294967295"], false],
  [["b", "1"], true],
  [["2", "1"], true],
  [["__proto__", "4294967294"], true],
])("the names %j keep their order; it takes a Map: %s", (names, isMap) => {
  const made = documentOf(names.map((name) => [name, name]));

  for (const document of [made, toExact(made) as AnyDocument]) {
    expect(document instanceof Map).toBe(isMap);
    expect(entriesOf(document).map(([name]) => name)).toEqual(names);
    expect(names.map((name) => memberOf(document, name))).toEqual(names);
    expect(memberOf(document, "toString")).toBeUndefined();
  }
});

test("members that are put first stay first", () => {
  const document = decodeExactInto(encodeDocument({ 7: 1n }), { _id: "a" });

  expect(entriesOf(document)).toEqual([
    ["_id", "a"],
    ["7", 1n],
  ]);
});

test("an object with thousands of members is listed in its order, and read like any other", async () => {
  const entries = Array.from({ length: 3000 }, (_, at): [string, bigint] => [`${3000 - at}`, 1n]);

  const listed = (await decodeExactListedInTurns(
    encodeDocument(new Map(entries)),
    turns,
  )) as AnyDocument;

  expect(isDocument(listed)).toBe(true);
  expect(entriesOf(listed)).toEqual(entries);
  expect([memberOf(listed, "7"), memberOf(listed, "x")]).toEqual([1n, undefined]);
});

test("only objects and Maps are documents", () => {
  expect(ASCENDING.filter(isDocument)).toEqual(
    ASCENDING.filter((value) => value instanceof Map || value?.constructor === Object),
  );
});
