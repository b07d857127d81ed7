import { type DocumentValue, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import { CompiledRules } from "../../../src/language/rules/compiled-rules.ts";

const LOOKUP = { from: "members", match: {}, field: "team" };
const CURRENT = { end: { $gt: "$$NOW" } };

function compile(rules: DocumentValue): CompiledRules {
  return new CompiledRules(encodeDocument(rules));
}

function withLookups(count: number): DocumentValue {
  return { let: Object.fromEntries(Array.from({ length: count }, (_, at) => [`é_${at}`, LOOKUP])) };
}

function ofBytes(length: number): DocumentValue {
  const overhead = encodeDocument({ read: { a: "x".repeat(1000) } }).length - 1000;
  return { read: { a: "x".repeat(length - overhead) } };
}

test("rules can have 8 lookups and 16 KiB", () => {
  expect(() => [withLookups(8), ofBytes(16_384)].map(compile)).not.toThrow();
});

test.each<[string, DocumentValue]>([
  ["at most 8 lookups", withLookups(9)],
  ["the limit is 16384", ofBytes(16_385)],
  ['"past" must be true or false', { past: "yes" }],
  ["an array of paths", { fixed: ["owner", 1] }],
  ['"let" must be an object', { let: [] }],
  ['"let.a" must be an object', { let: { a: "members" } }],
  ["invalid lookup name", { let: { user: LOOKUP } }],
  ["invalid lookup name", { let: { "a.b": LOOKUP } }],
  ["invalid lookup name", { let: { _a: LOOKUP } }],
  ['must have "from"', { let: { a: { ...LOOKUP, from: 1 } } }],
  ['must have "from"', { let: { a: { ...LOOKUP, field: 1 } } }],
  ["QUERY_BAD_NAME", { let: { a: { ...LOOKUP, from: "" } } }],
  ["unknown variable", { let: { a: LOOKUP, b: { ...LOOKUP, match: { x: { $in: "$$a" } } } } }],
])("invalid rules are refused: %s (%#)", (message, rules) => {
  expect(() => compile(rules)).toThrow(message);
});

test("a read needs only the lookups of the read rule, and no request needs an unused one", () => {
  const { lookups } = compile({
    let: { a: LOOKUP, b: LOOKUP, unused: LOOKUP },
    read: { x: { $in: "$$a" }, y: 1 },
    delete: { x: { $in: "$$b" } },
  });

  expect(lookups).toMatchObject({
    read: [{ name: "$$a" }],
    write: [{ name: "$$a" }, { name: "$$b" }],
  });
});

test("each member of a rule or of its $and is a clause, which is listed once", () => {
  const { clauses } = compile({ write: { a: 1, $and: [{ b: 2, c: 3 }, { $or: [{ d: 4 }] }] } });

  expect(clauses.map(({ text }) => text).join(" ")).toBe(
    '{"a":1} {"b":2} {"c":3} {"$or":[{"d":4}]}',
  );
});

test.each<[DocumentValue, boolean]>([
  [{ owner: "$$user.sub" }, false],
  [{ owner: "$$user.sub", ...CURRENT }, true],
  [{ $or: [{ owner: "$$user.sub" }, CURRENT] }, true],
  [{ x: { $in: "$$all" } }, false],
  [{ x: { $in: ["$$all", "$$current"] } }, true],
  [false, false],
])("that the read rule %j depends on the time is %s", (read, expected) => {
  const lookups = { all: LOOKUP, current: { ...LOOKUP, match: CURRENT } };
  const write = { ...CURRENT, x: { $in: "$$current" } };

  expect(compile({ let: lookups, read, write }).readsTime).toBe(expected);
});
