import { expect, test } from "vitest";
import { WordCache } from "../../src/analysis/word-cache.ts";

test("the caches of all analyzers are bounded together, and the largest makes room", () => {
  const computed: string[] = [];
  const make = (): WordCache => new WordCache((word) => [word, void computed.push(word)]);
  const ask = (cache: WordCache, word: string): string | undefined =>
    cache.termOf(word, 0, word.length);
  const [quiet, first, second] = [make(), make(), make()];
  ask(quiet, "quiet");

  for (let number = 0; number < 70_000; number++) ask(first, `w${number}`);
  for (let number = 0; number < 55_000; number++) ask(second, `w${number}`);
  computed.length = 0;

  expect([ask(quiet, "quiet"), ask(first, "w0")]).toEqual(["quiet", "w0"]);
  expect(computed).toEqual(["w0"]);
});

test("a word keeps its number while it is cached, and no other word ever gets that number", () => {
  const cache = new WordCache((word) => [word]);
  const numberOf = (word: string): number => {
    cache.termOf(word, 0, word.length);
    return cache.number;
  };
  const first = numberOf("first");
  expect([numberOf("first"), numberOf("long".repeat(10))]).toEqual([first, 0]);

  const numbers = Array.from({ length: 130_000 }, (_, at) => numberOf(`w${at}`));

  expect(new Set([first, ...numbers]).size).toBe(130_001);
});
