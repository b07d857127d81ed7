import { Decimal128, type DocumentValue, Double, documentOf } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { differenceOf } from "../src/difference.ts";
import { type Answer, type Options } from "../src/scenario.ts";

function between(ours: Answer, theirs: Answer, options: Options = {}): string | undefined {
  return differenceOf({ call: { method: "find", options }, before: [], indexes: [], ours, theirs });
}

const failing = (code?: number, index = 0): Answer => ({ errors: [{ code, message: "", index }] });

test("widths, digits, signs and the order of names tell results apart", () => {
  const values: DocumentValue[] = [
    1,
    1n,
    new Double(1),
    Decimal128.fromString("1"),
    Decimal128.fromString("1.0"),
    "1",
    0,
    -0,
    new Double(0),
    { 1: 1, a: 1 },
    documentOf([
      ["a", 1],
      ["1", 1],
    ]),
  ];

  for (const ours of values) {
    for (const theirs of values) {
      expect(between({ value: ours }, { value: theirs })).toBe(
        Object.is(ours, theirs) ? undefined : "result",
      );
    }
  }
});

test("errors differ by side, place and number, and documents count also after an error", () => {
  expect(between(failing(2), { value: 1 })).toBe("only KVS fails");
  expect(between({ value: 1 }, failing(2))).toBe("only MongoDB fails");
  expect(between(failing(2, 1), failing(2))).toBe("result");
  expect(between(failing(9), failing(2))).toBe("error code");
  expect(between(failing(), failing(2))).toBeUndefined();
  expect(between({ ...failing(2), after: [1] }, { ...failing(2), after: [] })).toBe("documents");
});

test("tied documents may come in any order, but each once and at a place of its group", () => {
  const theirs = { value: ["b", "c", "d"], ties: [["a"], ["b", "c"], ["d", "e"]] };
  const found = (letters: string): string | undefined =>
    between({ value: letters.split("") }, theirs, { skip: 1, limit: 3 });

  expect(["bcd", "cbd", "cbe"].map(found)).toEqual([undefined, undefined, undefined]);
  expect(["bbd", "bdc", "abc", "bc", "bcde"].map(found)).toEqual(Array(5).fill("result"));
});
