/**
 * KVS's own analyzers. Lucene's keep differences that nobody types into a search box, and find no word within a run of Thai.
 *
 *   word ─▶ plainForm ─▶ lower case ─▶ strip ─▶ no apostrophes ─┬─▶ no accents ─▶ stem ───────────────▶ term
 *                                                               └───────────────▶ stem ─▶ no accents ─▶ variant
 *
 * A stemmer needs the accents: "revolução" and "revoluções" have one stem, but "revolucao" has another. So a word has two terms
 * where the two ways differ. All its spellings share the first, and all its inflections the second.
 *
 * Indexes store these terms, so they never change. Like all analyzers, these know only the characters of Unicode 15.1.
 */
import { type Analyzer, TERM_CHARACTERS_MAX, WORD_CHARACTERS } from "./analyzer.ts";
import {
  EXTEND,
  HANGUL,
  IDEOGRAPH,
  KATAKANA,
  SOUTHEAST_ASIAN,
  classOf,
  clusterEnd,
} from "./characters.ts";
import { plainForm, withoutAccents } from "./folding.ts";
import { type LanguageRules, NO_LANGUAGE, rulesOf } from "./language-rules.ts";
import { once } from "./once.ts";
import { type Tokenizer, analyzerFrom, cut } from "./pipeline.ts";
import { standardTokenizer } from "./standard-tokenizer.ts";
import { LANGUAGES } from "./stemmers.ts";
import { beginsOneOf } from "./stop-words.ts";
import { WordCache } from "./word-cache.ts";

/** The standard tokenizer gives each character of Han and Hiragana by itself, and finds words in Katakana and Hangul. */
const USUAL = pairTokenizer([SOUTHEAST_ASIAN]);

const cjk = once((): Analyzer => {
  const tokenizer = pairTokenizer([SOUTHEAST_ASIAN, IDEOGRAPH, KATAKANA, HANGUL]);
  return { ...nativeAnalyzer(tokenizer, NO_LANGUAGE), cost: WORD_CHARACTERS };
});

/** By their names. Each is made at its first use. */
export const KVS_ANALYZERS: readonly (readonly [string, () => Analyzer])[] = [
  ["kvs.standard", once(() => nativeAnalyzer(USUAL, NO_LANGUAGE))],
  ...LANGUAGES.map(
    (name) => [`kvs.${name}`, once(() => nativeAnalyzer(USUAL, rulesOf(name)))] as const,
  ),
  ...["cjk", "chinese", "japanese", "korean"].map((name) => [`kvs.${name}`, cjk] as const),
];

function nativeAnalyzer(tokenizer: Tokenizer, rules: LanguageRules): Analyzer {
  const { lower, strip, stem, ownLetters } = rules;
  const fold = (word: string): string => rules.fold(withoutAccents(word, ownLetters));
  const stopWords = new Set(Array.from(rules.stopWords, fold));
  const words = new WordCache((word) => {
    const lowered = lower(plainForm(word));
    const whole = cut(fold(withoutApostrophes(lowered)));
    const accented = withoutApostrophes(strip(lowered));
    const folded = fold(accented);
    const term = folded === "" || stopWords.has(folded) ? "" : cut(fold(stem(folded)));
    const variant = term === "" || accented === folded ? term : cut(fold(stem(accented)));
    return [
      term,
      term.startsWith(whole) ? undefined : whole,
      variant === term || variant === "" ? undefined : variant,
    ];
  });
  const normalize = (text: string): string => fold(withoutApostrophes(lower(plainForm(text))));
  return {
    ...analyzerFrom({ tokenizer, normalize, words }),
    beginsStopWord: beginsOneOf(stopWords),
    isNative: true,
  };
}

/** Many people leave them out: "obrien", "dont". After a Hebrew letter, an apostrophe makes another letter of it. */
function withoutApostrophes(word: string): string {
  return word.replaceAll(/(?<![\u05d0-\u05ea])'/g, "");
}

/** People type these for an apostrophe, and Unicode's rules would end a word at them. */
const MISTYPED_APOSTROPHES = /[`´′]/g;
/** No script below Thai is written in pairs. */
const FIRST_PAIRED = 0xe_00;
/** A text without mistyped apostrophes and paired scripts has the tokens of the standard tokenizer. */
const UNUSUAL = new RegExp(
  `${MISTYPED_APOSTROPHES.source}|[${String.fromCharCode(FIRST_PAIRED)}-\uffff]`,
);
/** Some texts in Thai and Khmer have it between their words, and nobody types it. */
const ZERO_WIDTH_SPACE = 0x20_0b;

/**
 * As the standard tokenizer, but each character of these classes is a token, with its marks. The pair that a character begins
 * is its alternative. So any part of a run is found without a dictionary: one character by itself, and more by their pairs.
 */
function pairTokenizer(classes: readonly number[]): Tokenizer {
  const standard = standardTokenizer(TERM_CHARACTERS_MAX);
  const isPaired = (point: number): boolean =>
    point >= FIRST_PAIRED && classes.includes(classOf(point));
  return (text, emit) => {
    if (!UNUSUAL.test(text)) return standard(text, emit);
    let [lastStart, lastEnd] = [-1, -1];
    const addCharacter = (start: number): number => {
      const end = characterEnd(text, start);
      const next = text.charCodeAt(lastEnd) === ZERO_WIDTH_SPACE ? lastEnd + 1 : lastEnd;
      if (start === next) emit(lastStart, end, true);
      emit(start, end);
      lastStart = start;
      return (lastEnd = end);
    };
    return standard(text.replaceAll(MISTYPED_APOSTROPHES, "'"), (start, end) => {
      if (end <= lastEnd) return; // the cut of a long run has fallen into the last character
      let rest = Math.max(start, lastEnd);
      for (let at = rest; at < end;) {
        if (!isPaired(text.codePointAt(at)!)) at++;
        else {
          if (at > rest) emit(rest, at);
          rest = at = addCharacter(at);
        }
      }
      if (end > rest) emit(rest, end);
    });
  };
}

/** With its marks, and with a joiner or a variation selector after them. */
function characterEnd(text: string, start: number): number {
  const end = clusterEnd(text, start);
  const hasMore = end < text.length && classOf(text.codePointAt(end)!) === EXTEND;
  return hasMore ? clusterEnd(text, end) : end;
}
