import { isKvsError } from "@kvs/env";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { parseLuceneSyntax, queryOf } from "../../src/index.ts";
import { scopeOf, shown } from "./fixture.ts";

function parsed(text: string, match: "all" | "any" = "any"): string {
  return shown(queryOf(parseLuceneSyntax(text, { match }), scopeOf(), { match }));
}

test.each([
  ["", "none"],
  ["Red wine", "(red wine)"],
  ["a AND b", "(+a +b)"],
  ["a && b || c", "(+a +b c)"],
  ["a OR b AND c", "(+b +c a)"],
  ["+a b -c !d NOT e", "(+a b -c -d -e)"],
  ["a AND NOT b", "(+a -b)"],
  ["NOT b", "(+all -b)"],
  ["a AND (b OR c)", "(+a +(b c))"],
  ["ANDES ORE NOTE and", "(andes ore note and)"],
  ["e-mail", "(e mail)"],
  ["title:a b", "(title:a b)"],
  ["title : (a body:b)", "(title:a body:b)"],
  [String.raw`a\:b:c\u0041`, "a:b:ca"],
  ['"Red wine"~2^3', '"red wine"~2^3'],
  [String.raw`"a \" b"`, '"a b"~0'],
  ["Wi* w?n*e *ne", "(wi… w?n*e *ne)"],
  [String.raw`a\*b*`, String.raw`a\*b*`],
  ["Wine~ wine~1 wine~9 wines~0.7", "(wine~2 wine~1 wine~2 wines~1)"],
  ["t:[A TO c} t:{a TO *]", "(t:gte a lt c t:gt a)"],
  [String.raw`/w[io]n\/e/`, String.raw`/w[io]n\/e/`],
  ["(a b)^0.5 c^2", "(a^0.5 b^0.5 c^2)"],
  ["*:* title:*", "(all title:exists)"],
])("%s means %s", (text, query) => {
  expect(parsed(text)).toBe(query);
});

test.each([
  ["a b", "(+a +b)"],
  ["a OR b c", "(+c a b)"],
  ["a OR b AND c", "(+b +c a)"],
])("where all clauses must match, %s means %s", (text, query) => {
  expect(parsed(text, "all")).toBe(query);
});

test.each([
  ["a (b c", 3, 'this "(" is never closed'],
  ["a b)", 4, 'unmatched ")"'],
  ['a "b', 3, 'this " is never closed'],
  ["1/2", 2, "this / is never closed"],
  ["AND a", 1, "AND must be preceded by a term"],
  ["a AND", 6, "ends where a term is expected"],
  ["a AND OR b", 7, 'expected a term, but found "OR"'],
  ["title:", 7, "ends where a term is expected"],
  ["a:b:c", 4, 'expected a term, but found ":"'],
  ["a^x", 3, '"^" must be followed by a number'],
  ["[a b]", 4, "a range must have the form"],
  ["x [a TO b", 3, "this range is never closed"],
  ["a\\", 2, "expected a term"],
  ["(".repeat(100), 33, "nested more than 32 levels"],
])("%s is refused at character %i", (text, position, words) => {
  expect(() => parsed(text)).toThrow(words);
  expect(() => parsed(text)).toThrow(
    expect.objectContaining({ code: "SEARCH_BAD_SYNTAX", details: { position } }),
  );
});

test("any text is parsed, or refused at a position within it", async () => {
  const piece = fc.constantFrom(
    ...String.raw`a b* ? ( ) " / \ [ } TO : ^ ~ 2 + - AND OR NOT`.split(" "),
    " ",
  );
  const isHandled = (text: string): boolean => {
    try {
      return parsed(text) !== "";
    } catch (error) {
      return isKvsError(error) && (error.details["position"] as number) <= text.length + 1;
    }
  };

  await fc.assert(fc.property(fc.string({ unit: piece }), isHandled), { numRuns: repeats(500) });
});
