import { expect, test } from "vitest";
import { INSENSITIVE, termOf, wordsOf } from "../../../src/indexes/text/words.ts";

test("terms stay as they are stored, where later versions of Snowball differ too", () => {
  const text = "Added university—organization, emergency… paste «skis» dying news dogs' CAFÉS ΟΔΌΣ";

  const terms = [...wordsOf(text, "english")].map((word) => termOf(word!, "english", INSENSITIVE));

  expect(terms.join(" ")).toBe("ad univers organ emerg past ski die news dog cafe οδοσ");
});

test("a text without an end of a word has pauses, and counts by its beginning", () => {
  expect([...wordsOf("x".repeat(5000), "none")]).toEqual([undefined, undefined, "x".repeat(200)]);
});
