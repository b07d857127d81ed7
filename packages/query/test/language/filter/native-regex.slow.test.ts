import { type Random, createRandom, pick } from "@kvs/env/internal";
import { RE2JS } from "re2js";
import { expect, test } from "vitest";
import { type Program } from "../../../src/language/filter/lookaround.ts";
import { NativeRegex, SLICE_STEPS } from "../../../src/language/filter/native-regex.ts";

function engines(pattern: string): { linear: RE2JS; native: NativeRegex | undefined } {
  const linear = RE2JS.compile(pattern);
  return { linear, native: NativeRegex.of((linear.re2() as { prog: Program }).prog) };
}

const LETTERS = Array.from("abkKsS_1 -éÉσςΣİıßẞ\u212A\u017F😀𐐀𐐨");
const CHARACTERS = [...LETTERS, "\n", "\r", "\u2028"];
const ATOMS = [
  ...LETTERS,
  ...String.raw`. \n \w \W \d \s [^a] [a-k] [^😀] [σ😀] [^\x00-\x{10ffff}] ^ $ \A \z \b \B`.split(
    " ",
  ),
];

function drawPattern(random: Random, depth = 0): string {
  const parts = Array.from({ length: random.below(4) }, () => {
    const opening = pick(random, ["(", "(?:", "(?i:", "(?-i:", "(?m:", "(?s:"]);
    const atom =
      depth < 2 && random.chance(0.25)
        ? `${opening}${drawPattern(random, depth + 1)}|${drawPattern(random, depth + 1)})`
        : pick(random, ATOMS);
    return random.chance(0.25) ? atom + pick(random, ["*", "+", "?", "*?", "{2}", "{1,2}"]) : atom;
  });
  return parts.join("");
}

test("generated patterns match the strings that the linear engine matches", () => {
  const random = createRandom(1);
  const differences: string[][] = [];
  const counts = { matches: 0, others: 0 };

  for (let round = 0; round < 2000; round++) {
    const pattern = pick(random, ["", "(?i)", "(?m)", "(?ims)"]) + drawPattern(random);
    const { linear, native } = engines(pattern);
    if (native === undefined) continue;
    const alphabet = [...CHARACTERS, ...Array.from(pattern + pattern)];
    for (let each = 0; each < 30; each++) {
      const text = Array.from({ length: random.below(6) }, () => pick(random, alphabet)).join("");
      const isMatch = linear.test(text);
      counts[isMatch ? "matches" : "others"]++;
      if (native.test(text) !== isMatch) differences.push([pattern, text]);
    }
  }

  expect(differences).toEqual([]);
  expect(Math.min(counts.matches, counts.others)).toBeGreaterThan(10_000);
});

test("each ASCII character matches in exactly the cases that the linear engine knows", () => {
  const candidates = Array.from({ length: 0x180 }, (_, point) => String.fromCodePoint(point));
  candidates.push("\u212A");

  for (let point = 0; point < 0x80; point++) {
    const { linear, native } = engines(`(?i)\\x{${point.toString(16)}}`);

    expect(candidates.filter((text) => native!.test(text))).toEqual(
      candidates.filter((text) => linear.test(text)),
    );
  }
});

test.each([
  "(?i)word",
  ".*word.*",
  String.raw`\d+ items?`,
  "^(red|green) car$",
  String.raw`\b\d{5}\b`,
  "a{127}",
  "[acegikmoqs]{25}",
])("JavaScript's engine takes %s", (pattern) => {
  expect(engines(pattern).native).toBeDefined();
});

test.each([
  "a.*b",
  "x(a+)+b",
  "^(a|aa)*$",
  "a?a?a?a?a?a?a?a?aaaaaaaab",
  "a{128}",
  "[acegikmoqs]{26}",
  String.raw`\p{L}`,
  String.raw`\B`,
])("the linear engine keeps %s", (pattern) => {
  expect(engines(pattern).native).toBeUndefined();
});

test.each(["ab😀c", "^a", "(?m)^a", "c$", String.raw`\bab`, String.raw`c\b`, "[^😀xabc]"])(
  "a search in turns for %s answers alike wherever a slice ends",
  async (pattern) => {
    const { native } = engines(pattern);
    const sliceLength = Math.floor(SLICE_STEPS / native!.steps);
    let waitCount = 0;
    const turns = { wait: () => void waitCount++ };

    for (let shift = -8; shift <= 2 * native!.steps + 4; shift++) {
      for (const rest of ["ab😀c", "ab😀cx", "\nab😀c x"]) {
        const text = "x".repeat(sliceLength + shift) + rest;

        expect(await native!.testInTurns(text, turns)).toBe(native!.test(text));
      }
    }
    expect(waitCount).toBeGreaterThan(0);
  },
);
