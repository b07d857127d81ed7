import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { decodeValue, encodeValue } from "../../src/service/values.ts";

const copyOf = (value: unknown): unknown => decodeValue(encodeValue("value", value));

test("generated values come back as they were", async () => {
  const kinds = { withBigInt: true, withDate: true, withMap: true, withSet: true };
  await fc.assert(
    fc.property(fc.anything(kinds), (value) => {
      expect(copyOf(value)).toEqual(value);
    }),
    { seed: 1, numRuns: 100 },
  );
});

test.for<[string, unknown]>([
  ["negative zero", -0],
  ["half of a surrogate pair", { ["😀".slice(0, 1)]: "😀".slice(1) }],
  ["a byte order mark", "\uFEFFa"],
  ["an own __proto__", JSON.parse('{"__proto__":{"a":1}}')],
  ["a Buffer", Buffer.from("ab")],
  ["a Uint8Array", Uint8Array.of(1)],
  ["undefined members", { a: undefined, b: [undefined] }],
])("%s comes back as it was", ([, value]) => {
  expect(copyOf(value)).toStrictEqual(value);
});

test("values of another realm are accepted, as under Jest", () => {
  const value: unknown = runInNewContext("[{ a: new Map([[1, new Set([2])]]) }, new Date(3)]");

  expect(copyOf(value)).toEqual([{ a: new Map([[1, new Set([2])]]) }, new Date(3)]);
});

test("what would not come back is refused by name", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const instances = [
    new (class Point {
      x = 1;
    })(),
    new (class Cache extends Map {})(),
    /a/u,
    new Float64Array(1),
  ];

  for (const wrong of [() => 1, Symbol("s"), Promise.resolve(), circular, ...instances])
    expect(() => encodeValue("command", { wrong })).toThrow(
      "BAD_ARGUMENT: command must be made of",
    );
});

test("decoded bytes share no memory with their encoding", () => {
  const bytes = encodeValue("value", [Uint8Array.of(1), Buffer.of(2)]);
  const value = decodeValue(bytes);

  bytes.fill(0);

  expect(value).toEqual([Uint8Array.of(1), Buffer.of(2)]);
});
