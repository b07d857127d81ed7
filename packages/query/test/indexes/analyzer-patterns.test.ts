import { ANALYZERS_VERSION, analyzerOf, tokensOf } from "@kvs/search";
import { expect, test } from "vitest";
import { compileAnalyzerPattern } from "../../src/indexes/analyzer-patterns.ts";

function termsOf(tokenizer: object, text: string): string[] {
  const options = {
    analyzers: [{ name: "own", tokenizer }],
    compilePattern: compileAnalyzerPattern,
  };
  return tokensOf(analyzerOf("own", ANALYZERS_VERSION, options), text).map(({ term }) => term);
}

test("patterns split a text or pick its groups, also behind a surrogate pair", () => {
  expect(termsOf({ type: "regexSplit", pattern: "[-. ]+" }, "😀a-b. c")).toEqual(["😀a", "b", "c"]);
  expect(
    termsOf(
      { type: "regexCaptureGroup", pattern: "#(\\w+)|@\\w+", group: 1 },
      "😀 #one @two #three",
    ),
  ).toEqual(["one", "three"]);
});

test("a pattern that makes other engines backtrack for ever comes to an end", () => {
  expect(
    termsOf({ type: "regexCaptureGroup", pattern: "(a+)+b", group: 0 }, "a".repeat(5000)),
  ).toEqual([]);
});

test.each([
  ["(a", /the pattern is invalid: .*missing closing \)/],
  ["(\\w\\d){500}", /more than 300 instructions/],
])("the pattern %s is refused", (pattern, message) => {
  expect(() => termsOf({ type: "regexSplit", pattern }, "")).toThrow(message);
});
