import { Long, MongoNetworkError, MongoServerError, ObjectId } from "mongodb";
import { expect, test } from "vitest";
import { expectError } from "../src/expect-error.ts";
import { Mismatch, type Place, match } from "../src/match.ts";
import { compare } from "../src/results.ts";

const ROOT: Place = { path: "result", isRoot: true, entity: (name) => ({ id: name }) };
const [ONE, TWO] = ["1", "2"].map((digit) => digit.repeat(24));

test.each<[unknown, unknown, unknown]>([
  [{ a: 1 }, { a: 1, b: 2 }, { b: 2 }],
  [{ a: { b: 1 } }, { a: new Map([["b", 1]]) }, { a: { b: 1, c: 2 } }],
  [{ a: [{ b: 1 }] }, { a: [{ b: 1 }] }, { a: [{ b: 1, c: 2 }] }],
  [[{ a: 1 }], [{ a: 1, b: 2 }], [{ a: 1 }, { a: 1 }]],
  [{ a: Long.fromInt(1) }, { a: 1 }, { a: "1" }],
  [{ a: null }, { a: null }, {}],
  [{}, {}, []],
  [new ObjectId(ONE), new ObjectId(ONE), new ObjectId(TWO)],
  [{ a: { $$exists: false } }, {}, { a: null }],
  [{ a: { $$exists: true } }, { a: null }, {}],
  [{ $$type: ["int", "long"] }, 3, 3.5],
  [{ a: { $$unsetOrMatches: 1 } }, {}, { a: 2 }],
  [{ $$sessionLsid: "s" }, { id: "s.lsid" }, { id: "t.lsid" }],
  [{ $$matchesHexBytes: "0A" }, Buffer.of(10), Buffer.of(11)],
])("%j matches %j, and not %j", (expected, matching, other) => {
  expect(() => match(expected, matching, ROOT)).not.toThrow();
  expect(() => match(expected, other, ROOT)).toThrow(Mismatch);
});

test.each([
  { isClientError: false },
  { errorCode: 112 },
  { errorContains: "CONFLICT" },
  { errorLabelsContain: ["TransientTransactionError"] },
  { errorLabelsOmit: ["ResetPool"] },
])("%j tells one error from another", (expected) => {
  const errorLabels = ["TransientTransactionError"];
  const conflict = new MongoServerError({ code: 112, errmsg: "a conflict", errorLabels });
  const other = new MongoNetworkError("closed");
  other.addErrorLabel("ResetPool");

  expect(() => expectError(expected, conflict, ROOT)).not.toThrow();
  expect(() => expectError(expected, other, ROOT)).toThrow(Mismatch);
});

test("a test that is skipped or not run counts as not passed", () => {
  const reference = { "a/1": "passed", "a/2": "passed", "a/3": "passed", "a/4": "failed: x" };

  const { text, isEnough } = compare(reference, { "a/1": "passed", "a/2": "skipped: y" });

  expect(text).toContain("| all | 4 | 3 | 1 |");
  expect(isEnough).toBe(false);
});
