import { type KvsError } from "@kvs/env";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { compileFilter, parseFilter } from "../../../src/index.ts";
import {
  CompiledRegex,
  REGEX_PATTERN_MAX,
  REGEX_WORK_MAX,
  fromPattern,
} from "../../../src/language/filter/regular-expression.ts";

function isFound(pattern: string | RegExp, text: string, options?: string): boolean {
  const operand =
    options === undefined ? { $regex: pattern } : { $regex: pattern, $options: options };
  return compileFilter(parseFilter({ a: operand }))({ a: text });
}

function problem(pattern: string | RegExp): string {
  try {
    parseFilter({ a: { $regex: pattern } });
  } catch (error) {
    expect((error as KvsError).code).toBe("QUERY_BAD_REGEX");
    return (error as KvsError).message;
  }
  return "no error";
}

test("patterns that ruin engines which backtrack take linear time", () => {
  const long = `${"a".repeat(50_000)}!`;
  for (const pattern of ["^(a+)+$", "^(a|aa)+$", "(.*a){20}$", "^(([a-z])+.)+[A-Z]([a-z])+$"]) {
    expect(isFound(pattern, long)).toBe(false);
  }
  expect(isFound(/^(a+)+$/, long)).toBe(false);
  expect(compileFilter(parseFilter({ a: { $in: [/^(a+)+$/] } }))({ a: long })).toBe(false);
});

test("a text that is too long for the size of its expression is an error, not a missing match", () => {
  const table = [
    ["^a", 3],
    ["^(?:[ab]?){400}c", 801],
  ] as const;
  for (const [pattern, instructionsMin] of table) {
    const charactersMax = Math.floor(REGEX_WORK_MAX / instructionsMin);
    const isMatch = compileFilter(parseFilter({ b: 1, a: { $regex: pattern } }));
    const text = "x".repeat(charactersMax);
    let error: KvsError | undefined;
    try {
      isMatch({ a: text, b: 1 });
    } catch (thrown) {
      error = thrown as KvsError;
    }
    expect(error).toMatchObject({ code: "QUERY_TEXT_TOO_LONG", outcome: "none", retryable: false });
    const limit = error!.details["charactersMax"] as number;
    expect(isMatch({ a: text.slice(0, limit), b: 1 })).toBe(false);
    expect(isMatch({ a: text, b: 2 })).toBe(false);
  }
});

test("what linear time does not allow is named", () => {
  expect(problem("(a)\\1")).toMatchInlineSnapshot(
    `"QUERY_BAD_REGEX: at filter.a.$regex: invalid regular expression: a back-reference is not supported; compare the matched parts in your application"`,
  );
  expect(problem(/(?<x>a)\k<x>/)).toContain("a back-reference is not supported");
  expect(problem("(?P<x>a)(?P=x)")).toContain("a back-reference is not supported");
  expect(problem("(?>a)")).toContain("an atomic or possessive group is not supported");
  expect(problem("a++")).toContain("an atomic or possessive group is not supported");
  expect(problem("(a(?R)?b)")).toContain("recursion is not supported");
  expect(problem("(?(1)a|b)")).toContain("a conditional is not supported");
  expect(problem("\\p{Script=Elvish}")).toContain("the property Elvish is unknown");
});

test("what is no regular expression is refused", () => {
  expect(problem("(a")).toMatchInlineSnapshot(
    `"QUERY_BAD_REGEX: at filter.a.$regex: invalid regular expression: missing closing ); see docs/query-language.md for the syntax"`,
  );
  expect(problem("[z-a]")).toContain("invalid character class range");
  expect(problem("[(?=](")).toContain("missing closing )");
  expect(problem("\\(?=\\1x(")).toContain("a back-reference");
  expect(problem("a{1001}")).toContain("invalid repeat count");
  expect(problem("\\ud800")).toContain("invalid escape");
  expect(problem("\ud800")).toContain("lone surrogate");
  expect(problem(/[\p{L}--[a-z]]/v)).toContain("flag v");
});

test("patterns have limits of length and of what they compile to", () => {
  expect(problem(`[${"x".repeat(REGEX_PATTERN_MAX - 2)}]`)).toBe("no error");
  expect(problem("x".repeat(REGEX_PATTERN_MAX + 1))).toContain("at most 4096");
  expect(problem(new RegExp("x".repeat(REGEX_PATTERN_MAX + 1)))).toContain("at most 4096");
  expect(problem("x".repeat(1001))).toContain("instructions, but at most 1000");
  expect(problem("((a{100}){100}){100}")).toContain("invalid repeat count");
  expect(problem("(".repeat(2000))).toContain("QUERY_BAD_REGEX");
});

test("regular expressions may have the syntax of JavaScript", () => {
  expect(isFound(/^\u0041\x42\/$/, "AB/")).toBe(true);
  expect(isFound(/a.c/s, "a\nc")).toBe(true);
  expect(isFound(/a.c/, "a\nc")).toBe(false);
  expect(isFound(/^b/m, "a\nb")).toBe(true);
  expect(isFound(/STRASSE/i, "strasse")).toBe(true);
  expect(isFound(/^(?<year>\d{4})-\d\d$/u, "2026-11")).toBe(true);
  expect(isFound(/^.$/u, "😀")).toBe(true);
  expect(isFound(/^[\ud83d\ude00]$/u, "😀")).toBe(true);
  expect(isFound(/^\ud83d\ude00$/, "😀")).toBe(true);
  expect(isFound(new RegExp(String.raw`\A\y[^]\z`), "y\n")).toBe(true);
  const sticky = /x/gy;
  sticky.lastIndex = 5;
  expect(isFound(sticky, "axa")).toBe(true);
});

test("options are i, m, s, x and u", () => {
  expect(isFound("^B c", "a\nb c", "im")).toBe(true);
  expect(isFound("a.b", "a\nb", "s")).toBe(true);
  expect(isFound("a b # c", "ab", "x")).toBe(true);
  expect(isFound("ä", "Ä", "iu")).toBe(true);
});

test("the option x leaves classes, escapes and quotations alone", () => {
  for (const [pattern, text] of [
    ["a b\t\n c $ # rest", "abc"],
    ["a#x\nb", "ab"],
    ["[ #] \\  \\# b", "  #b"],
    ["[] #]x y", " xy"],
    ["[^] ] y", "ay"],
    ["[[:space:]#] y [\\] ] z", "#y z"],
    ["\\Qa b # c\\E d", "a b # cd"],
  ] as const) {
    expect([isFound(`^${pattern}`, text, "x"), isFound(`^${pattern}`, text)]).toEqual([
      true,
      false,
    ]);
  }
  expect(problem("(?x)a \\")).toContain("trailing backslash");
  expect(problem("(?x)[ a")).toContain("missing closing ]");
});

test("simple patterns find what JavaScript's own engine finds", async () => {
  const atom = fc.constantFrom("a", "b", ".", "[ab]", "[^a]", "\\w", "\\d", "\\b", "(?:ab)", "\\.");
  const piece = fc
    .tuple(atom, fc.constantFrom("", "*", "+", "?", "{2}", "{0,1}", "*?"))
    .filter(([text, repeat]) => text !== "\\b" || repeat === "")
    .map((parts) => parts.join(""));
  const pattern = fc
    .tuple(
      fc.constantFrom("", "^"),
      fc.array(piece, { minLength: 1, maxLength: 4 }),
      fc.constantFrom("", "$", "|b"),
    )
    .map(([start, pieces, end]) => `${start}${pieces.join("")}${end}`);
  const text = fc.array(fc.constantFrom("a", "b", "1", " ", "\n", "é"), { maxLength: 6 });
  await fc.assert(
    fc.property(pattern, text, (source, characters) => {
      // PCRE's $ also holds before a line feed at the end.
      const subject = characters.join("").replace(/\n$/u, "\n.");
      expect(isFound(source, subject)).toBe(new RegExp(source).test(subject));
      expect(isFound(new RegExp(source), subject)).toBe(new RegExp(source).test(subject));
    }),
    { numRuns: repeats(200) },
  );
});

test("a search in turns agrees with the library's own", async () => {
  const atoms =
    String.raw`a b ab K é 😀 . \n ^ $ \A \z \b \B | a* b+? (ab|ba) (^|a) [^a] \w{2} (b$)? [^\s\S]`.split(
      " ",
    );
  const patterns = fc.string({ unit: fc.constantFrom(...atoms), maxLength: 5 });
  const texts = fc.array(fc.string({ unit: fc.constantFrom("a", "b", "k", "É", "😀", "\n", " ") }));
  await fc.assert(
    fc.property(patterns, fc.subarray(["i", "m", "s"]), texts, async (pattern, flags, tried) => {
      const regex = new CompiledRegex({ type: "regex", pattern, options: flags.join("") });
      for (const text of tried) {
        expect(await regex.testInTurns(text, { wait: () => undefined })).toBe(regex.test(text));
      }
    }),
    { numRuns: repeats(500) },
  );
});

test("a search in turns keeps its place when the cache of states overflows", async () => {
  const regex = new CompiledRegex({ type: "regex", pattern: "^x[ab]*a[ab]{900}[cd]", options: "" });
  const noise = Array.from({ length: 200 }, (_, at) => `${"a".repeat(at % 29)}b`).join("");
  const turns = { wait: () => undefined };

  expect(await regex.testInTurns(`x${noise}a${"b".repeat(900)}c`, turns)).toBe(true);
  expect(await regex.testInTurns("a".repeat(10_000), turns)).toBe(false);
});

/** Pattern, options, texts in which MongoDB 8.3 finds it, and texts in which it does not. */
const AS_PCRE: readonly (readonly [string, string, readonly string[], readonly string[]])[] = [
  ["a$", "", ["a", "a\n"], ["a\n\n", "a\nb"]],
  ["a\\Z", "", ["a", "a\n"], ["a\nb"]],
  ["a\\z|b$", "", ["a", "b\n"], ["a\n"]],
  ["^\\s", "", ["\v"], ["\u00A0"]],
  ["[^\\Sa]", "", ["\v"], ["a"]],
  ["\\v", "", ["\n", "\u0085"], [" "]],
  ["^\\h\\R\\N", "", ["\u00A0\r\na"], ["\n\na"]],
  ["\\w", "i", ["K"], ["\u017F", "\u212A"]],
  ["(?i)[\\wé]", "", ["É"], ["\u017F"]],
  ["[^\\da-k]", "i", ["L"], ["B", "1"]],
  ["\\p{Lu}", "i", ["A"], ["a"]],
  ["[[:upper:]]", "i", ["a"], ["\u017F"]],
  ["\\p{Script=Han}", "", ["漢"], ["a"]],
  ["(?x) a (?#b) \\o{142}\\cJ", "", ["ab\n"], ["a b\n"]],
];

test.each(AS_PCRE)("/%s/%s means what it does in MongoDB", (pattern, options, found, notFound) => {
  expect([...found, ...notFound].filter((text) => isFound(pattern, text, options))).toEqual(found);
});

test("a match before the last line feed does not include it", () => {
  const matcher = new CompiledRegex(fromPattern("(b)$", "", "regex")).matcher("b\nb\n");

  expect([matcher.find(0), matcher.start(), matcher.end(), matcher.group(1)]).toEqual([
    true,
    2,
    3,
    "b",
  ]);
  expect(matcher.find(3)).toBe(false);
});

test("a pattern that would take seconds to compile is refused before that", () => {
  expect(problem(`(?i)${"[B-\u{1E942}]".repeat(600)}`)).toContain(
    "more than 16 case-insensitive ranges",
  );
  expect(isFound("[\u3040-\u30FF\u4E00-\u9FFF]a", "\u4E01A", "i")).toBe(true);
});
