import { expect, test } from "vitest";
import { translatePcre } from "../../../src/language/filter/pcre-syntax.ts";
import { CompiledRegex, fromPattern } from "../../../src/language/filter/regular-expression.ts";

test("a class has each of its sets once, since the engine builds each anew", () => {
  const { pattern } = translatePcre(`[${String.raw`\pL\d`.repeat(500)}_]`, "", false);

  expect(pattern).toBe(String.raw`[\p{L}\d_]`);
});

/** The first match that MongoDB 8.3 finds, or `undefined`. */
const ANSWERS: readonly (readonly [
  pattern: string,
  options: string,
  text: string,
  match?: string,
])[] = [
  ["^$", "m", "one\ntwo\n"],
  [String.raw`^\s*$`, "m", "one\ntwo\n"],
  [String.raw`\n^(?:a|b?)`, "m", "one\n"],
  ["^$", "m", "one\n\ntwo\n", ""],
  ["^$", "m", "", ""],
  [String.raw`a$\n`, "", "a\n", "a\n"],
  [String.raw`a\Z\n`, "", "a\n", "a\n"],
  [String.raw`(?:\n|a$){2}`, "", "a\n", "a\n"],
  [String.raw`a$|b\z`, "", "a\n", "a"],
  ["^.*?$", "s", "a\n", "a"],
  [String.raw`a\s*$`, "", "a\n", "a\n"],
  ["[[:<:]]a[[:>:]]", "", "a", "a"],
  ["a[[:<:]]", "", "a b"],
  [String.raw`^\p{Katakana}+$`, "", "コーヒー", "コーヒー"],
  [String.raw`\p{Hiragana}\p{Han}`, "i", "ー漢", "ー漢"],
  [String.raw`\p{Han}+`, "", "a中文𠮷한", "中文𠮷"],
  [String.raw`[\P{Kana}]`, "", "ーa", "a"],
  [String.raw`\p{sc=Katakana}+`, "", "コーヒー", "コ"],
  [
    String.raw`\Q\p{Extended=Han}\E`,
    "",
    String.raw`\p{Extended=Han}`,
    String.raw`\p{Extended=Han}`,
  ],
  [String.raw`[\Qa-c]\E]+`, "", "b]-a", "]-a"],
  ["a (?x) b (?-x) c", "", "a b c", "a b c"],
  ["(?x: a b ) c", "", "ab c", "ab c"],
  ["a{1, 2}", "x", "aa"],
  ["a{02}", "", "aaa", "aa"],
  [String.raw`\R{2}`, "", "a\r\nb"],
  [String.raw`\N{U+61}`, "", "a", "a"],
];

test.each(ANSWERS.map(([pattern, options, text, match]) => ({ pattern, options, text, match })))(
  "$pattern with the options $options finds MongoDB's match in $text",
  ({ pattern, options, text, match }) => {
    const regex = new CompiledRegex(fromPattern(pattern, options, "a"));
    const matcher = regex.matcher(text);

    const found = matcher.find(0) ? text.slice(matcher.start(), matcher.end()) : undefined;

    expect([regex.test(text), found]).toEqual([match !== undefined, match]);
  },
);

test.each([
  [String.raw`^\s*(GET|POST) `, "m"],
  ["^(?:a|b+)$", "m"],
  ["(^|,)a(,|$)", ""],
  [String.raw`^a\s*$|^b$`, ""],
])("%s needs no lookahead, which would make it slower", (source, options) => {
  expect(translatePcre(source, options, false).pattern).not.toMatch(/\(\?[=!]/u);
});
