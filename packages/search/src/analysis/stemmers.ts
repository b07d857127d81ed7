/**
 * The stemmers. Their results are stored in indexes, so the versions of their packages are pinned for good: a newer Snowball
 * stems some words differently.
 *
 * `@orama/stemmers` is the output of Snowball's own compiler, and agrees with all of Snowball's test data of 2021 in the
 * fourteen languages that are taken from it. `snowball-stemmers` is older, five times as slow and ten times as large.
 * `multilingual-stemmer` has Snowball 3, whose German and Dutch differ from those of MongoDB and Lucene.
 */
import { stem as porter2 } from "porter2";
import { stemmer as porter } from "stemmer";
import { once } from "./once.ts";
import { SNOWBALL } from "./snowball.ts";
import { WordCache } from "./word-cache.ts";

/** The languages that have a stemmer and stop words. They are those of MongoDB's text indexes. */
export type Language = "english" | keyof typeof SNOWBALL;

/** `english` is Snowball's English stemmer, and `porter` its predecessor, which Lucene's English analyzer uses. */
export type StemmerName = Language | "porter";

/** Takes a word in lower case. */
export type Stemmer = (word: string) => string;

export const LANGUAGES: readonly Language[] = (
  ["english", ...Object.keys(SNOWBALL)] as Language[]
).toSorted();

/** Loads a stemmer, without a cache. */
export function loadStemmer(name: StemmerName): Stemmer {
  if (name === "english") return porter2;
  return name === "porter" ? porter : (SNOWBALL[name]() as { stemmer: Stemmer }).stemmer;
}

const CACHES: ReadonlyMap<StemmerName, () => WordCache> = new Map(
  [...LANGUAGES, "porter" as const].map((name) => [
    name,
    once(() => {
      const stem = loadStemmer(name);
      return new WordCache((word) => [stem(word)]);
    }),
  ]),
);

/** The stem of a word in lower case. The stemmer is loaded at its first use, and frequent words come from a bounded cache. */
export function stemOf(word: string, name: StemmerName): string {
  // This stemmer is about as fast as the cache.
  if (name === "english") return porter2(word);
  return CACHES.get(name)!().termOf(word, 0, word.length) ?? "";
}
