import { Decimal128, type DocumentValue, Double } from "@kvs/codec/internal";
import { type Answer, type Call } from "@kvs/oracle-tool";
import { expect, test } from "vitest";
import { describeDifference } from "../src/scenarios/shortcuts/compare-steps.ts";

const FIND: Call = { method: "find" };
const UNSORTED: Call = { method: "aggregate", operand: [{ $group: { _id: "$a" } }] };
const SORTED: Call = { method: "aggregate", operand: [{ $sort: { a: 1 } }] };
const INDEX: Call = { method: "createIndex", operand: { a: 1 } };

const A = { a: 1 };
const B = { a: 2 };
const found = (...value: DocumentValue[]): Answer => ({ value });
const refused = (code: number, message: string): Answer => ({ errors: [{ code, message }] });

function compare(call: Call, shortcut: string, one: Answer, other: Answer): string | undefined {
  return describeDifference(
    { call, hint: undefined, answer: one, taken: [shortcut] },
    { call, hint: undefined, answer: other, taken: [] },
  );
}

type Case = readonly [change: string, shortcut: string, call: Call, one: Answer, other: Answer];

const ALLOWED: readonly Case[] = [
  ["the order of groups", "unordered-scan", UNSORTED, found(A, B), found(B, A)],
  ["a last digit", "unordered-scan", SORTED, found({ a: 0.1 + 0.2 }), found({ a: 0.3 })],
  ["an int to a double", "unordered-scan", SORTED, found(A), found({ a: new Double(1) })],
  [
    "a long to a decimal",
    "unordered-scan",
    SORTED,
    found({ a: 1n }),
    found({ a: Decimal128.fromString("1.0") }),
  ],
  ["the order of results", "equality-join", UNSORTED, found(A, B), found(B, A)],
  ["the order of matches", "equality-join", SORTED, found({ j: [A, B] }), found({ j: [B, A] })],
  ["the named duplicate", "entry-run", INDEX, refused(11_000, "1"), refused(11_000, "2")],
];

test.each(ALLOWED)("a change of %s is allowed with %s, and with no other shortcut", (...given) => {
  const [, shortcut, call, one, other] = given;

  expect(compare(call, shortcut, one, other)).toBeUndefined();
  expect(compare(call, "filter-first", one, other)).toContain("the engines differ");
});

test.each<Case>([
  ["the order of a find", "unordered-scan", FIND, found(A, B), found(B, A)],
  ["a sorted order", "unordered-scan", SORTED, found(A, B), found(B, A)],
  ["a sorted order", "equality-join", SORTED, found(A, B), found(B, A)],
  [
    "an earlier digit",
    "unordered-scan",
    SORTED,
    found({ a: 0.3 }),
    found({ a: 0.300_000_000_001 }),
  ],
  ["an array's order", "unordered-scan", SORTED, found({ j: [A, B] }), found({ j: [B, A] })],
  ["a number's type", "equality-join", SORTED, found(A), found({ a: 1n })],
  ["the number of matches", "equality-join", SORTED, found({ j: [A, A] }), found({ j: [A] })],
  ["an error's code", "entry-run", INDEX, refused(11_000, "1"), refused(2, "1")],
  ["the stored documents", "write-by-id", { method: "deleteOne" }, { after: [A] }, { after: [B] }],
])("a change of %s is a difference, even with %s", (...given) => {
  const [, shortcut, call, one, other] = given;

  expect(compare(call, shortcut, one, other)).toContain("the engines differ");
});

test("an error that is no KvsError is reported, even if both engines throw it", () => {
  const answer = { value: "a bug: TypeError" };

  expect(compare(FIND, "leaf-count", answer, answer)).toBe("find() met a bug: TypeError");
});
