import { type KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { parseProjection } from "../../../src/index.ts";
import { PROJECTION_FIELDS_MAX } from "../../../src/language/projection/parse-projection.ts";

function errorOf(projection: unknown): string {
  try {
    parseProjection(projection);
  } catch (error) {
    return (error as KvsError).message;
  }
  return "no error";
}

test("inclusion beside exclusion is refused, _id aside", () => {
  expect(errorOf({ a: 1, b: 0 })).toMatchInlineSnapshot(
    `"QUERY_BAD_PROJECTION: at projection.b: cannot mix inclusion and exclusion, except for _id; list only the fields to include, or only the fields to exclude"`,
  );
  expect(errorOf({ "_id.a": 0, b: 1 })).toContain("QUERY_BAD_PROJECTION");
  expect(errorOf({ _id: 0, b: 1 })).toBe("no error");
  expect(errorOf({ _id: 1, b: 0 })).toBe("no error");
});

test("a path within another is refused", () => {
  for (const projection of [
    { a: 1, "a.b": 1 },
    { "a.b": 1, a: 1 },
    { "a.b": 1, a: { b: 1 } },
    { _id: 1, "_id.a": 1 },
    { "_id.a": 1, _id: 1 },
  ]) {
    expect(errorOf(projection)).toContain("overlaps another path");
  }
  expect(errorOf({ "a.b": 1, a: { c: 1 } })).toBe("no error");
});

test("operators that cannot stand where they do are named", () => {
  expect(errorOf({ a: { $meta: "indexKey" } })).toContain("$meta must be one of textScore, ");
  expect(errorOf({ "a.b": { $elemMatch: { c: 1 } } })).toContain(
    "can only project a top-level field",
  );
  expect(errorOf({ "a.$": 0 })).toContain("can only be used to include");
  expect(errorOf({ "a.$.b": 1 })).toContain("must be at the end of a path");
  expect(errorOf({ "a.$": 1, "b.$": 1 })).toContain("only one positional $");
  expect(errorOf({ "a.$": 1, b: { $elemMatch: {} } })).toContain("$ and $elemMatch cannot be used");
  expect(errorOf({ a: 0, b: "$c" })).toContain("inclusion and exclusion");
  expect(errorOf({ a: { $slice: 1 }, "a.b": 1 })).toContain("overlaps another path");
});

test("what is no projection is refused", () => {
  for (const projection of [null, 5, "a", [1], [undefined], { a: {} }, { a: Symbol("x") }]) {
    expect(errorOf(projection)).toContain("QUERY_BAD_OPERAND");
  }
  expect(errorOf({ a: undefined })).toContain("at projection.a: undefined");
  expect(errorOf({ a: { $slice: [1, undefined] } })).toContain(
    "at projection.a.$slice[1]: undefined",
  );
  expect(errorOf({ "a..b": 1 })).toContain("QUERY_BAD_PATH");
  expect(errorOf({ a: 5n, b: 2.5 })).toBe("no error");
});

test("depth and size have limits", () => {
  let deep: unknown = 1;
  for (let level = 0; level < 5000; level++) deep = { a: deep };
  expect(errorOf(deep)).toContain("QUERY_TOO_DEEP");
  const many = (count: number): unknown =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, 1]));
  expect(errorOf(many(PROJECTION_FIELDS_MAX))).toBe("no error");
  expect(errorOf(many(PROJECTION_FIELDS_MAX + 1))).toContain("QUERY_TOO_LARGE");
});
