import { expect, test } from "vitest";
import { textOf } from "../src/operations/request-text.ts";

test("the comment of a query comes last, unless it would be cut off there", () => {
  const queryOf = (text: string) =>
    textOf("find", "c", { filter: { text }, comment: "report" }).query;

  expect(queryOf("a")).toBe('{filter: {text: "a"}, comment: "report"}');
  expect(queryOf("a".repeat(600))).toMatch(/^\{comment: "report", filter: \{text: "a+…$/);
});
