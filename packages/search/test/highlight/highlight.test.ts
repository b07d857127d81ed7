import { expect, test } from "vitest";
import { type HighlightRequest, highlight, highlightInSlices } from "../../src/index.ts";
import { builtIn } from "../analysis/fixture.ts";

function requestOf(
  texts: string[],
  terms: string[],
  more: Partial<HighlightRequest> = {},
): HighlightRequest {
  return {
    path: "body",
    texts,
    analyzer: builtIn("english"),
    isHit: (term) => terms.includes(term),
    ...more,
  };
}

/** Hits stand in brackets. */
function passagesOf(...request: Parameters<typeof requestOf>): string[] {
  return highlight(requestOf(...request)).map(({ texts }) =>
    texts.map(({ value, type }) => (type === "hit" ? `[${value}]` : value)).join(""),
  );
}

test("a passage is a sentence with hits, as plain text and with the score of Lucene", () => {
  expect(highlight(requestOf(["No fruit. Apples & <b>pears</b>"], ["appl", "pear"]))).toEqual([
    {
      path: "body",
      score: expect.closeTo(2.846_150_4, 6) as number,
      texts: [
        { value: "Apples", type: "hit" },
        { value: " & <b>", type: "text" },
        { value: "pears", type: "hit" },
        { value: "</b>", type: "text" },
      ],
    },
  ]);
});

test("sentences end at punctuation and empty lines, but not within numbers or after abbreviations", () => {
  expect(
    passagesOf(['A cat, e.g. this one, weighs 3.5 kg. "Cats?" No\n\ncat\nhere'], ["cat"]),
  ).toEqual(["A [cat], e.g. this one, weighs 3.5 kg. ", '"[Cats]?" ', "[cat]\nhere"]);
});

test("the best passages of all values are kept, in the order of the text", () => {
  const texts = ["A cat. Another cat sat there for a long while.", "No pet.", "A cat and a dog."];

  expect(passagesOf(texts, ["cat", "dog"], { maxNumPassages: 2 })).toEqual([
    "A [cat]. ",
    "A [cat] and a [dog].",
  ]);
});

test("hits that overlap are one, and a hit may span sentences", () => {
  expect(passagesOf(["あ東京都へ。次"], ["東京", "京都"], { analyzer: builtIn("cjk") })).toEqual([
    "あ[東京都]へ。",
  ]);
  expect(passagesOf(["Dr. No"], ["Dr. No"], { analyzer: builtIn("keyword") })).toEqual([
    "[Dr. No]",
  ]);
});

test("only so many characters are examined, and no surrogate pair is split", () => {
  expect(passagesOf(["cat 😀😀 cat", "cat"], ["cat"], { maxCharsToExamine: 7 })).toEqual([
    "[cat] 😀",
  ]);
  expect(passagesOf(["cat", "a cat", "cat"], ["cat"], { maxCharsToExamine: 9 })).toEqual([
    "[cat]",
    "a [cat]",
  ]);
});

test("a field without a hit has no passage, and a long one has pauses", () => {
  const request = requestOf(["word ".repeat(4000)], ["cat"]);

  expect(highlight(request)).toEqual([]);
  expect([...highlightInSlices(request)].length).toBeGreaterThan(3);
});
