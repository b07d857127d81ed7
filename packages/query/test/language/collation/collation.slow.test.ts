import { compareStrings, digestOf, encodeUtf8 } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import {
  COLLATED_CHARACTERS_MAX,
  collate,
  parseCollation,
} from "../../../src/language/collation/collation.ts";
import { LOCALES } from "../../../src/language/collation/locales.ts";

/** Options, and texts with the relations between them. */
const ORDERS: readonly (readonly [object, string])[] = [
  [{ locale: "en" }, "_ < - < $ < 1 < 10 < 9 < a < A < á < Á < ab < b < z < α < я < 한 < 中"],
  [{ locale: "en", strength: 1 }, "cafe = CAFÉ < strasse = Straße < и < й = и\u0323\u0306"],
  [{ locale: "en", strength: 2 }, "cafe = CAFE < café = cafe\u0301 = CAFÉ < fi = ﬁ"],
  [
    { locale: "en", numericOrdering: true },
    "a2 = a02 < a٣ < a9 < a9b < a10 < a100000000000000000000 < ab",
  ],
  [{ locale: "en", caseFirst: "upper" }, "A < a < B < b"],
  [{ locale: "en", strength: 1, caseLevel: true }, "a = á < A = Á < b"],
  [{ locale: "en", alternate: "shifted" }, "ab = a-b = a\tb < ac"],
  [{ locale: "en", alternate: "shifted", maxVariable: "space" }, "a-b < ab = a\tb"],
  [{ locale: "en", alternate: "shifted", strength: 4 }, "a-b < ab < a-c"],
  [{ locale: "en", strength: 5 }, "a < a\u0001 < A"],
  [{ locale: "fr" }, "cote < coté < côte < côté"],
  [{ locale: "fr_CA" }, "cote < côte < coté < côté"],
  [{ locale: "es", strength: 1 }, "nz < ña = ÑA < o"],
  [{ locale: "sv" }, "y < ü < z < å < ä < ö"],
  [{ locale: "da" }, "A < a < z < æ < ø < œ < å < aa"],
  [{ locale: "cs" }, "cz < č < h < ch < Ch < i"],
  [{ locale: "tr", strength: 2 }, "h < ı = I < i = İ"],
  [{ locale: "ru" }, "9 < а < я < a < α"],
];

test.each(ORDERS)("%j orders as %s", (options, chain) => {
  const collation = parseCollation(options)!;
  const texts = chain.split(/ [<=] /u);

  const found = texts.map((text, at) => {
    if (at === 0) return text;
    const order = compareStrings(collation.key(texts[at - 1]!), collation.key(text));
    return ` ${"<=>"[Math.sign(order) + 1]} ${text}`;
  });

  expect(found.join("")).toBe(chain);
});

test("keys never change, since indexes store them", () => {
  const points = Array.from({ length: 0x2_0000 }, (_, point) => point).filter(
    (point) => point >> 11 !== 0x1b,
  );
  const everything = points
    .map((point) => String.fromCodePoint(point))
    .join("")
    .match(/.{1,1000}/gsu)!;
  const english = parseCollation({
    locale: "en",
    alternate: "shifted",
    strength: 5,
    numericOrdering: true,
  })!;
  const tailored = [...LOCALES].map(([locale, { rules = "" }]) =>
    parseCollation({ locale })!.key(`${rules} aΑя`),
  );

  const keys = [...everything.map((text) => english.key(text)), ...tailored].join("");

  expect(keys.isWellFormed()).toBe(true);
  expect(Buffer.from(digestOf(encodeUtf8(keys))).toString("hex")).toMatchInlineSnapshot(
    `"654d1cf42bf00af71a5cc413d8273650"`,
  );
});

test("the end of a long text compares by code point", () => {
  const key = (text: string): string => parseCollation({ locale: "en", strength: 1 })!.key(text);
  const head = "a".repeat(COLLATED_CHARACTERS_MAX - 1);

  expect(key(`${head}bc`)).toBe(key(`${head}Bc`));
  expect(key(`${head}bc`)).not.toBe(key(`${head}bC`));
  expect(key(`${head}😀`).isWellFormed()).toBe(true);
});

test("options that say the same give one id, and can be parsed again", () => {
  const short = parseCollation({ locale: "en", strength: 2 })!;
  const long = parseCollation({
    strength: 2n,
    locale: "de",
    caseLevel: false,
    normalization: true,
  })!;

  expect([long.id, long.options]).toEqual([short.id, { locale: "de", strength: 2 }]);
  expect(parseCollation(short.options)!.id).toBe(short.id);
  expect(parseCollation({ locale: "sv", strength: 2 })!.id).not.toBe(short.id);
  expect([undefined, {}, { locale: "simple" }].map(parseCollation)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("a locale without rules, and options that are wrong, are refused", () => {
  expect(() => parseCollation({ locale: "ja" })).toThrow(
    /^QUERY_UNSUPPORTED.*locale "ja" is not supported/u,
  );
  expect(() => parseCollation({ locale: "en", strenght: 1 })).toThrow("did you mean strength?");
  expect(() => parseCollation({ locale: "en", strength: undefined })).toThrow(
    "at collation.strength",
  );
  for (const options of [
    "en",
    { strength: 1 },
    { locale: 1 },
    { locale: "en", strength: 1, backwards: true },
    { locale: "en", strength: 2, caseFirst: "upper" },
  ]) {
    expect(() => parseCollation(options)).toThrow("QUERY_BAD_OPERAND");
  }
});

test("collating a value replaces its texts and keeps its names", () => {
  const collation = parseCollation({ locale: "en", strength: 1 })!;

  expect(collate({ A: ["É", 1] }, collation)).toEqual({ A: [collation.key("e"), 1] });
});
