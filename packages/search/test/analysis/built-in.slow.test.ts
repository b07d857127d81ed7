import { hash } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { BUILT_IN } from "../../src/analysis/built-in.ts";
import { asciiFolded, fullyFolded, lowerCase } from "../../src/analysis/folding.ts";
import { ANALYZERS_VERSION, analyzerOf, tokensOf } from "../../src/index.ts";
import { LANGUAGES } from "../../src/analysis/stemmers.ts";
import { TERM_CHARACTERS_MAX } from "../../src/analysis/analyzer.ts";
import { stopWordsOf } from "../../src/analysis/stop-words.ts";
import { builtIn, slicedTokensOf, termsOf } from "./fixture.ts";

/** Indexes store these terms. If one must change, the analyzers need a new version beside this one. */
test.each([
  [
    "standard",
    "The dog's e-mail: a@b.com, 3.14 or 1,000; x_y U.S.A. __ İΣ",
    "the|dog's|e|mail|a|b.com|3.14|or|1,000|x_y|u.s.a|iσ",
  ],
  [
    "standard",
    '東京タワーへ 한국어 ภาษาไทย צה"ל 👍🏽👩‍💻 🇩🇪 #️⃣',
    '東|京|タワー|へ|한국어|ภาษาไทย|צה"ל|👍🏽|👩‍💻|🇩🇪|#️⃣',
  ],
  ["simple", "R2-D2's Café", "r|d|s|café"],
  ["whitespace", "R2-D2's\tCafé\u00a0Noir ", "R2-D2's|Café\u00a0Noir"],
  ["keyword", " New York ", " New York "],
  ["danish", "og børnene læser bøgerne", "børn|læs|bøg"],
  ["dutch", "de mogelijkheden van fietsen en een fiets", "mogelijk|fiets|fiets"],
  ["english", "The organization’s ponies are generously running", "organ|poni|gener|run"],
  ["finnish", "ja taloissa kirjoja", "talo|kirj"],
  ["french", "L'éléphant et qu’il chantait des chansons", "eleph|chant|chanson"],
  ["german", "die Häuser der Straße von Müller, Mueller und Bauer", "haus|strass|mull|mull|bau"],
  ["hungarian", "a kertből és könyvek", "kert|könyv"],
  ["italian", "i bambini nell'albergo della città", "bambin|alberg|citt"],
  ["norwegian", "og bilene ved husene", "bil|hus"],
  ["portuguese", "as meninas das revoluções", "menin|revolu"],
  ["romanian", "această orașele oraşele", "oraş|oraş"],
  ["russian", "ещё зелёные книги", "зелен|книг"],
  ["spanish", "los niños cantaban canciones", "niñ|cant|cancion"],
  ["swedish", "och flickorna i husen", "flick|hus"],
  ["turkish", "ve IŞIKLAR İstanbul'daki kitapları", "ışık|istanbul|kitap"],
  ["cjk", "東京都の ｶﾞｲﾄﾞ ＡＢＣ the 猫 서울시", "東京|京都|都の|ガイ|イド|abc|猫|서울|울시"],
  ["kuromoji", "東京都 x", "東|東京|京|京都|都|x"],
])("lucene.%s makes the terms of version 1 from %s", (name, text, terms) => {
  expect(termsOf(builtIn(name), text)).toBe(terms);
  expect(termsOf(builtIn(name), text.normalize("NFD"))).toBe(terms);
});

test("the stop words, and the classes and mappings of all characters, are those of version 1", () => {
  const points = Array.from({ length: 0x2_00_00 }, (_, point) => point).filter(
    (point) => point < 0x34_00 || point > 0xd7_ff || (point >= 0xa0_00 && point < 0xac_40),
  );
  const text = points.map((point) => String.fromCodePoint(point)).join(" ");
  const all = [
    ...LANGUAGES.map((language) => [...stopWordsOf(language)].join()),
    ...["standard", "simple"].map((name) => termsOf(builtIn(name), text)),
    ...[lowerCase, asciiFolded, fullyFolded].map((fold) => fold(text)),
  ];

  expect(hash("sha256", all.join("\n")).slice(0, 16)).toBe("37c84b652ffccbab");
});

test("a character that is newer than Unicode 15.1 is neither a letter nor mapped", () => {
  expect(termsOf(builtIn("standard"), "a\u{a7cb}b")).toBe("a|b");
  expect(termsOf(builtIn("whitespace"), "\u{105d2}\u0307")).toBe("\u{105d2}\u0307");
  expect(fullyFolded("\u{a7cb}\u{1ccd6}")).toBe("\u{a7cb}\u{1ccd6}");
});

test("a stop word leaves a gap, and offsets point into the text", () => {
  const tokens: unknown[] = [];

  const positions = builtIn("english").analyze(
    "Tales of 😀 cities and",
    (...token) => void tokens.push(token.slice(0, 5)),
  );

  expect(tokens).toEqual([
    ["tale", 0, 0, 5, "tales"],
    ["😀", 2, 9, 11, undefined],
    ["citi", 3, 12, 18, "cities"],
  ]);
  expect(positions).toBe(5);
});

test("a character and the pair that it begins share a position", () => {
  expect(
    tokensOf(builtIn("smartcn"), "小猫").map(({ term, position }) => `${term}${position}`),
  ).toEqual(["小0", "小猫0", "猫1"]);
});

test("a prefix is folded as a term is, and is not stemmed", () => {
  expect(builtIn("german").normalize("HÄUSER*")).toBe("hauser*");
  expect(builtIn("standard").normalize("CAFE\u0301")).toBe("café");
  expect(builtIn("keyword").normalize("New Y")).toBe("New Y");
});

test("a huge word is cut, and never within a surrogate pair", () => {
  const lengthsOf = (name: string, text: string): number[] =>
    tokensOf(builtIn(name), text).map(({ term }) => term.length);

  expect(lengthsOf("standard", "x".repeat(600))).toEqual([255, 255, 90]);
  expect(lengthsOf("standard", "𐐨".repeat(200))).toEqual([254, 146]);
  expect(lengthsOf("keyword", "𐐨".repeat(5000))).toEqual([254]);
});

test("words that share a place in the cache keep their own terms", () => {
  const words = Array.from({ length: 50_000 }, (_, at) => `W${at.toString(36)}`);
  const text = words.join(" ");

  expect(termsOf(builtIn("standard"), `${text} ${text}`)).toBe(
    [...words, ...words].join("|").toLowerCase(),
  );
});

const PIECES = [
  ...Array.from("aZé1 _.,'\"-#אİ日のカｶﾞ한ไ्่😀🏽🇩𠮷\u0301\u200d\u20e3\u0958"),
  "\ud800",
  "the",
  "x".repeat(250),
];

test("any text gives valid tokens in order, and the same ones in slices", async () => {
  const texts = fc.array(fc.constantFrom(...PIECES), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(fc.constantFrom(...BUILT_IN.keys()), texts, fc.nat(12), (name, pieces, before) => {
      const analyzer = analyzerOf(name, ANALYZERS_VERSION);
      const text = " ".repeat(4096 - before) + pieces.join("");

      const tokens = tokensOf(analyzer, text);

      expect(slicedTokensOf(analyzer, text).tokens).toEqual(tokens);
      for (const [at, { term, position, start, end }] of tokens.entries()) {
        expect(term.isWellFormed() && term.length > 0 && term.length <= TERM_CHARACTERS_MAX).toBe(
          true,
        );
        expect(
          start < end && end <= text.length && position >= (tokens[at - 1]?.position ?? 0),
        ).toBe(true);
      }
    }),
    { numRuns: repeats(200) },
  );
});

test.each(["word ", "x", " ", "東", "\u0301"])("a long text of %j has pauses", (piece) => {
  const text = piece.repeat(20_000 / piece.length);

  for (const name of ["standard", "simple", "cjk"])
    expect(slicedTokensOf(builtIn(name), text).pauses).toBe(4);
});

test("an unknown name or version is refused", () => {
  expect(() => builtIn("klingon")).toThrow(
    /SEARCH_BAD_ANALYZER: unknown analyzer "lucene.klingon".*lucene.german/,
  );
  expect(() => analyzerOf("lucene.standard", 2)).toThrow(
    /version 2 is not supported; .* version 1/,
  );
});
