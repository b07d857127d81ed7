import { expect, test } from "vitest";
import { WordCache } from "../../src/analysis/word-cache.ts";

test("the caches of all analyzers are bounded together, and the largest makes room", () => {
  const computed: string[] = [];
  const make = (): WordCache => new WordCache((word) => [word, void computed.push(word)]);
  const ask = (cache: WordCache, word: string): string => cache.termOf(word, 0, word.length);
  const [quiet, first, second] = [make(), make(), make()];
  ask(quiet, "quiet");

  for (let number = 0; number < 70_000; number++) ask(first, `w${number}`);
  for (let number = 0; number < 55_000; number++) ask(second, `w${number}`);
  computed.length = 0;

  expect([ask(quiet, "quiet"), ask(first, "w0")]).toEqual(["quiet", "w0"]);
  expect(computed).toEqual(["w0"]);
});
