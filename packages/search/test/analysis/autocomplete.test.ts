import { expect, test } from "vitest";
import {
  type AutocompleteOptions,
  autocompleteAnalyzers,
} from "../../src/analysis/autocomplete.ts";
import { tokensOf } from "../../src/index.ts";
import { builtIn, slicedTokensOf, termsOf } from "./fixture.ts";

function analyzersOf(
  options: Partial<AutocompleteOptions>,
): ReturnType<typeof autocompleteAnalyzers> {
  const defaults = {
    tokenization: "edgeGram",
    minGrams: 2,
    maxGrams: 6,
    foldDiacritics: true,
  } as const;
  return autocompleteAnalyzers(builtIn("standard"), { ...defaults, ...options });
}

test("the index has the beginnings of words, which reach into the next two", () => {
  expect(termsOf(analyzersOf({}).index, "Café a Z")).toBe("ca|caf|cafe|cafe |cafe a|a|a |a z|z");
});

test.each([
  [{}, "NEW Y", true],
  [{}, "yorksHIRE terrier", true],
  [{}, "ork", false],
  [{}, "nëw", true],
  [{ foldDiacritics: false }, "nëw", false],
  [{ tokenization: "nGram" }, "w yo", true],
  [{ tokenization: "rightEdgeGram" }, "kshire", true],
  [{ tokenization: "rightEdgeGram" }, "york", false],
] as const)("with %j, whether %j finds New Yorkshire is %j", (options, typed, isFound) => {
  const { index, query } = analyzersOf(options);

  const terms = termsOf(index, "New Yorkshire").split("|");

  expect(terms.includes(query.normalize(typed))).toBe(isFound);
});

test("a query has one term for each word, cut to the longest gram", () => {
  expect(termsOf(analyzersOf({}).query, "Yorkshire Né")).toBe("yorksh|ne");
});

test("a long text gives the same tokens in slices", () => {
  const { index } = analyzersOf({});
  const text = "one two ".repeat(600);

  const { tokens, pauses } = slicedTokensOf(index, text);

  expect(pauses).toBeGreaterThan(30);
  expect(JSON.stringify(tokens) === JSON.stringify(tokensOf(index, text))).toBe(true);
});
