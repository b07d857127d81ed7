import { expect, test } from "vitest";
import { ANALYZERS_VERSION, analyzerOf, tokensOf } from "../src/index.ts";

test("a token has a term, a position and offsets", () => {
  expect(tokensOf(analyzerOf("lucene.standard", ANALYZERS_VERSION), "A dog's")).toEqual([
    { term: "a", position: 0, start: 0, end: 1 },
    { term: "dog's", position: 1, start: 2, end: 7 },
  ]);
});
