import { readFileSync } from "node:fs";
import { type Random, createRandom, pick } from "@kvs/env/internal";
import { ANALYZERS_VERSION, analyzerOf, tokensOf } from "@kvs/search";
import { ensureFile } from "../debian.ts";
import { type RunContext } from "../suite.ts";

/** The texts to index, and the queries for them. */
export interface Texts {
  readonly count: number;
  /** Two definitions, chosen at random but the same in every run. */
  textOf(id: number): string;
  /**
   * Two words of one text each. So a word is asked for as often as it is written, and every query has a result. None is a stop
   * word, which only one side would leave out.
   */
  readonly queries: readonly (readonly [string, string])[];
}

const WORDNET = "/usr/share/wordnet";
const TEXTS = 1_000_000;
const TEXTS_QUICK = 100;
const QUERIES = 300;

/** @returns Why there are none, if WordNet is missing. A quick run makes up its definitions. */
export function openTexts(context: RunContext): Texts | string {
  const missing = context.isQuick ? undefined : ensureFile(`${WORDNET}/data.noun`, "wordnet-base");
  if (missing !== undefined) return missing;
  const definitions = context.isQuick ? madeUpDefinitions() : readDefinitions();
  const count = context.isQuick ? TEXTS_QUICK : Math.ceil(TEXTS * context.scale);
  const textOf = (id: number): string => {
    const random = createRandom(id);
    return `${pick(random, definitions)}. ${pick(random, definitions)}`;
  };
  const random = createRandom(0).split("queries");
  const queries: (readonly [string, string])[] = [];
  while (queries.length < QUERIES) {
    const words = twoWordsOf(textOf(random.below(count)), random);
    if (words !== undefined) queries.push(words);
  }
  return { count, textOf, queries };
}

function twoWordsOf(text: string, random: Random): readonly [string, string] | undefined {
  const words = text.split(" ").filter((word) => /^[a-z]{2,}$/.test(word));
  if (words.length < 2) return undefined;
  const pair = [pick(random, words), pick(random, words)] as const;
  const english = analyzerOf("lucene.english", ANALYZERS_VERSION);
  const terms = tokensOf(english, pair.join(" ")).map(({ term }) => term);
  return new Set(terms).size === 2 ? pair : undefined;
}

/** A line of a data file ends with " | " and the definition with its examples: wndb(5). */
function readDefinitions(): string[] {
  return ["noun", "verb", "adj", "adv"].flatMap((part) =>
    readFileSync(`${WORDNET}/data.${part}`, "latin1")
      .split("\n")
      .filter((line) => line.includes(" | "))
      .map((line) => line.slice(line.indexOf(" | ") + 3).trim()),
  );
}

function madeUpDefinitions(): string[] {
  const random = createRandom(1);
  const syllables = ["ba", "do", "ki", "lu", "mo", "ra"];
  const word = (): string => Array.from({ length: 3 }, () => pick(random, syllables)).join("");
  return Array.from({ length: 100 }, () => Array.from({ length: 12 }, word).join(" "));
}
