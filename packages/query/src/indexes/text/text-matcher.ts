import { type AnyDocument } from "@kvs/codec";
import { type Sliced } from "@kvs/env";
import type { Language } from "./languages.ts";
import { type TextCondition } from "./parse-text.ts";
import { type TextFields, type WeightedText } from "./text-fields.ts";
import {
  INSENSITIVE,
  SLICE_CHARACTERS,
  type Sensitivity,
  folded,
  isStopWord,
  termOf,
  wordsOf,
} from "./words.ts";

/** A phrase of the search, folded as texts are. Turkish has its own lower case. */
interface Phrase {
  readonly isNegated: boolean;
  readonly plain: string;
  readonly turkish: string;
}

/** What the texts of one document have shown so far. */
interface Findings {
  readonly scores: Map<string, number>;
  readonly phrases: Set<Phrase>;
  hasWord: boolean;
  isExcluded: boolean;
}

/** Tests documents against one `$text`, and scores them. */
export class TextMatcher {
  /** Those under which the index has every document that matches. */
  readonly terms: ReadonlySet<string>;
  /** Whether every document under these terms matches. */
  readonly isDecidedByTerms: boolean;
  readonly #fields: TextFields;
  readonly #sensitivity: Sensitivity;
  readonly #isSensitive: boolean;
  readonly #wanted: ReadonlySet<string>;
  readonly #negated: ReadonlySet<string>;
  readonly #phrases: readonly Phrase[];
  readonly #wantedPhraseCount: number;
  readonly #phraseLengthMax: number;

  constructor(condition: TextCondition, fields: TextFields) {
    const { words, sensitivity, language = fields.language } = condition;
    const phrasesOf = (phrases: readonly string[], isNegated: boolean): Phrase[] =>
      Array.from(new Set(phrases), (phrase) => ({
        isNegated,
        plain: folded(phrase, "none", sensitivity),
        turkish: folded(phrase, "turkish", sensitivity),
      }));
    this.#fields = fields;
    this.#sensitivity = sensitivity;
    this.#isSensitive = sensitivity.toCase || sensitivity.toDiacritics;
    this.terms = termsOf(words, language, INSENSITIVE);
    this.#wanted = this.#isSensitive ? termsOf(words, language, sensitivity) : this.terms;
    this.#negated = termsOf(condition.negatedWords, language, sensitivity);
    const wanted = phrasesOf(condition.phrases, false);
    this.#wantedPhraseCount = wanted.length;
    this.#phrases = [...wanted, ...phrasesOf(condition.negatedPhrases, true)];
    this.#phraseLengthMax = Math.max(1, ...this.#phrases.map(({ plain }) => plain.length));
    this.isDecidedByTerms = !this.#isSensitive && this.#negated.size + this.#phrases.length === 0;
  }

  /** `undefined` if the document does not match. */
  *score(document: AnyDocument): Sliced<number | undefined> {
    const found: Findings = {
      scores: new Map(),
      phrases: new Set(),
      hasWord: !this.#isSensitive,
      isExcluded: false,
    };
    for (const each of this.#fields.textsOf(document)) {
      yield;
      if (each === undefined) continue;
      yield* this.#readWords(each, found);
      yield* this.#readPhrases(each, found);
      if (found.isExcluded) return undefined;
    }
    if (found.scores.size === 0 || !found.hasWord || found.phrases.size < this.#wantedPhraseCount)
      return undefined;
    const terms = [...found.scores.keys()].toSorted();
    return terms.reduce((sum, term) => sum + found.scores.get(term)!, 0);
  }

  *#readWords(each: WeightedText, found: Findings): Sliced<void> {
    const { text, language } = each;
    const counts = new Map<string, number>();
    let total = 0;
    for (const word of wordsOf(text, language)) {
      if (word === undefined) {
        yield;
        continue;
      }
      const term = termOf(word, language, INSENSITIVE);
      const exact = this.#isSensitive ? termOf(word, language, this.#sensitivity) : term;
      found.hasWord ||= this.#wanted.has(exact);
      found.isExcluded ||= this.#negated.has(exact);
      if (term === "" || isStopWord(word, language)) continue;
      total++;
      if (this.terms.has(term)) counts.set(term, (counts.get(term) ?? 0) + 1);
    }
    addScores(found.scores, each, counts, total);
  }

  /** A phrase may begin and end within words. Each slice is folded once, for all phrases. */
  *#readPhrases({ text, language }: WeightedText, found: Findings): Sliced<void> {
    const isOpen = (): boolean => !found.isExcluded && found.phrases.size < this.#phrases.length;
    let window = "";
    for (let at = 0; (at === 0 || at < text.length) && isOpen(); at += SLICE_CHARACTERS) {
      const kept = window.slice(-this.#phraseLengthMax);
      window = kept + folded(text.slice(at, at + SLICE_CHARACTERS), language, this.#sensitivity);
      for (const phrase of this.#phrases) {
        const sought = language === "turkish" ? phrase.turkish : phrase.plain;
        if (window.includes(sought, kept.length - sought.length)) {
          found.isExcluded ||= phrase.isNegated;
          found.phrases.add(phrase);
        }
        yield;
      }
    }
  }
}

/**
 * Adds MongoDB's score of one text, for each term that it has `count` times among its `total` terms:
 *
 *   weight × (1 + 1/2 + … + 1/2^(count − 1)) × (1/2 + count / total / 2), and a tenth more if the text is the term itself
 */
export function addScores(
  scores: Map<string, number>,
  { text, weight }: WeightedText,
  counts: ReadonlyMap<string, number>,
  total: number,
): void {
  for (const [term, count] of counts) {
    const isWhole = text.length === term.length && lowerAscii(text) === term;
    const score =
      weight * (2 - 2 ** (1 - count)) * ((0.5 * count) / total + 0.5) * (isWhole ? 1.1 : 1);
    scores.set(term, (scores.get(term) ?? 0) + score);
  }
}

function termsOf(words: string, language: Language, sensitivity: Sensitivity): Set<string> {
  const terms = new Set<string>();
  for (const word of wordsOf(words, language)) {
    if (word !== undefined && !isStopWord(word, language))
      terms.add(termOf(word, language, sensitivity));
  }
  terms.delete("");
  return terms;
}

function lowerAscii(text: string): string {
  return text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}
