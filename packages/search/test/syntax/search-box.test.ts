import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import {
  type Analyzer,
  type Query,
  type QueryOptions,
  type SearchBoxOptions,
  parseSearchBox,
  queryOf,
} from "../../src/index.ts";
import { STANDARD, scopeOf, shown } from "./fixture.ts";

function parsed(
  text: string,
  options: SearchBoxOptions & Partial<QueryOptions> = {},
  scope = scopeOf(),
): Query {
  return queryOf(parseSearchBox(text, options), scope, { match: "all", ...options });
}

test.each([
  ["", "none"],
  ['- * "" ( ) !', "none"],
  ["Red  wine", "(+red +wine)"],
  ['"red wine" cheap', '(+"red wine"~0 +cheap)'],
  ["„red wine“ «old cask»", '(+"red wine"~0 +"old cask"~0)'],
  ['cheap "red wine', '(+cheap +"red wine"~0)'],
  ['wine -red -"old cask"', '(+wine -red -"old cask"~0)'],
  ["-red", "(+all -red)"],
  ["e-mail - post", "(+e +mail +post)"],
  ["red OR white | rosé wine", "(+(red white rosé) +wine)"],
  ["red AND wine", "(+red +wine)"],
  ["OR wine OR", "(+or +wine +or)"],
  ["Win** (dry", "(+(win win…) +dry)"],
])("%s means %s", (text, query) => {
  expect(shown(parsed(text))).toBe(query);
});

test.each<[string, SearchBoxOptions & Partial<QueryOptions>, string]>([
  ["red OR dry wine -old", { match: "any" }, "(red dry wine -old)"],
  ["red wi", { prefix: true }, "(+red +(wi wi…))"],
  ["red wi ", { prefix: true }, "(+red +wi)"],
  ["red -wi", { prefix: true }, "(+red -wi)"],
  ["red wnie 2024 -sweet", { typos: true }, "(+red +(wnie wnie~1^0.4) +2024 -sweet)"],
  ["burgundy", { typos: true }, "(burgundy burgundy~2^0.4)"],
])("%s with %j means %s", (text, options, query) => {
  expect(shown(parsed(text, options))).toBe(query);
});

test("each word may be in any field, and a word that one field drops is optional", () => {
  const dropping: Analyzer = {
    analyze: (text, sink) => (text === "the" ? 1 : STANDARD.analyze(text, sink)),
    analyzeInSlices: (text, sink) => STANDARD.analyzeInSlices(text, sink),
    normalize: (text) => text,
  };
  const scope = scopeOf(
    { name: "title", analyzer: STANDARD, weight: 3 },
    { name: "body", analyzer: dropping, unstemmed: "words" },
  );

  expect(shown(parsed("the wine", {}, scope))).toBe("(+(title:wine^3 body:wine) title:the^3)");
  expect(() => parsed("red wine", { termsMax: 3 }, scope)).toThrow("SEARCH_TOO_MANY_CLAUSES");
  expect(shown(parsed("the*", {}, scope))).toBe(
    "(title:the^3 title:the…^3 (body:the… | words:the…))",
  );
});

test("any text gives a query that has a word after it", async () => {
  const piece = fc.oneof(
    fc.constantFrom(...'wine w * " “ - OR | ( \\ \ud83d 東京 \0'.split(" "), " ", " "),
    fc.integer({ min: 0, max: 0xffff }).map((code) => String.fromCharCode(code)),
  );
  const options = fc.record({
    match: fc.constantFrom("all", "any"),
    prefix: fc.boolean(),
    typos: fc.boolean(),
  });

  await fc.assert(
    fc.property(fc.string({ unit: piece, size: "medium" }), options, (text, each) => {
      expect(JSON.stringify(parsed(`${text} last `, each))).toContain('"last"');
    }),
    { numRuns: repeats(200) },
  );
});
