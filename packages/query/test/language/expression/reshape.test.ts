import { type DocumentValue } from "@kvs/codec";
import { expect, test } from "vitest";
import { compileReshape } from "../../../src/language/expression/reshape.ts";

function reshape(stage: unknown, document: DocumentValue): DocumentValue {
  return compileReshape(stage, "update[0]")(document, { nowMs: 0 });
}

test("all fields of a stage see the old document, which stays as it is", () => {
  const document = { a: 1, b: { c: 2 } };

  const result = reshape({ $set: { a: "$b.c", "b.c": "$a" } }, document);

  expect(result).toEqual({ a: 2, b: { c: 1 } });
  expect(document).toEqual({ a: 1, b: { c: 2 } });
});

test("a new field comes last even if its name is an integer", () => {
  const result = reshape({ $set: { 1: true } }, { a: 1 }) as Map<string, DocumentValue>;

  expect([...result.keys()]).toEqual(["a", "1"]);
});

test("a value that is set in each element of an array counts each time", () => {
  const document = { list: Array.from({ length: 1000 }, () => ({})), text: "x".repeat(1_000_000) };

  expect(() => reshape({ $set: { "list.a": "$text" } }, document)).toThrow(
    expect.objectContaining({ code: "QUERY_EXPRESSION_LIMIT" }),
  );
});

test.each([
  [{ $sett: {} }, "did you mean $set?"],
  [{ $set: {}, $unset: "a" }, "exactly one field"],
  [{ $set: 1 }, "must be an object"],
  [{ $set: { a: undefined } }, "at update[0].$set.a: undefined is not allowed"],
  [{ $unset: [] }, "non-empty array"],
  [{ $project: {} }, "at least one field"],
])("the stage %j is refused", (stage, words) => {
  expect(() => compileReshape(stage, "update[0]")).toThrow(words);
});
