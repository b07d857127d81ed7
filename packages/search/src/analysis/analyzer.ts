import { type Sliced } from "@kvs/env";
/** Turns a text into the terms that an index stores and that a query looks up. It keeps no state between texts. */
export interface Analyzer {
  /**
   * Calls `sink` for each token, and allocates nothing for it but the term.
   *
   * @param stopSink Is called for each stop word of a built-in analyzer, with the normalized word as its term.
   * @returns The number of positions that the text takes, including those of stop words.
   */
  analyze(text: string, sink: TokenSink, stopSink?: TokenSink): number;
  /** Does the same as `analyze`, but yields after every few thousand characters, where the caller may pause. */
  analyzeInSlices(text: string, sink: TokenSink, stopSink?: TokenSink): Sliced<number>;
  /** Folds case and characters as in a term, but neither splits nor stems: for prefixes, wildcards, fuzzy terms and ranges. */
  normalize(text: string): string;
  /** Whether a normalized text may still become a stop word, while a user types it. Default: false. */
  readonly beginsStopWord?: (prefix: string) => boolean;
  /**
   * True for KVS's own analyzers, such as `kvs.standard`. Their tokens at one position are a character and the pair that it
   * begins, or two stems of one word, of which all spellings share the first. Default: false.
   */
  readonly isNative?: boolean;
  /** About how many times more terms a text gives than it has words, so that a caller can bound their memory. Default: 1. */
  readonly cost?: number;
}

/**
 * Receives the tokens of a text.
 *
 * @param term Well-formed, not empty, and at most `TERM_CHARACTERS_MAX` long. It may be a slice that keeps the whole text in memory.
 * @param position Counts from 0 and never falls. A stop word leaves a gap. Tokens at the same position are alternatives.
 * @param start Where the token begins in the text, in UTF-16 code units.
 * @param end Where it ends, exclusive.
 * @param unstemmed The normalized word, if the built-in analyzer of a language has made a term of it that does not begin with it.
 * @param number Lets an index find the term without looking it up. Within a process, terms with the
 *   same number are equal, but equal terms may have different numbers. 0 means that it has none.
 *   A sink that changes the term must not pass the number on.
 */
// oxlint-disable-next-line eslint/max-params -- an object would be made for each token
export type TokenSink = (
  term: string,
  position: number,
  start: number,
  end: number,
  unstemmed?: string,
  number?: number,
) => void;

/** The number of a token's `unstemmed` word, given that of its term. */
export function unstemmedNumberOf(termNumber: number): number {
  return termNumber === 0 ? 0 : termNumber + 1;
}

/** The arguments of a `TokenSink`. */
export interface Token {
  readonly term: string;
  readonly position: number;
  readonly start: number;
  readonly end: number;
}

/** In UTF-16 code units, as in Lucene's tokenizers. A term therefore has at most 765 bytes of UTF-8, and fits into a key. */
export const TERM_CHARACTERS_MAX = 255;

/** The characters of a usual word, with its space. */
export const WORD_CHARACTERS = 6;

/** The tokens of a short text, such as a query. */
export function tokensOf(analyzer: Analyzer, text: string): Token[] {
  const tokens: Token[] = [];
  analyzer.analyze(text, (term, position, start, end) => {
    tokens.push({ term, position, start, end });
  });
  return tokens;
}

/** The last word of a short text, even if it is a stop word. Of several tokens that begin there, it is the first. */
export function lastWordOf(analyzer: Analyzer, text: string): Token | undefined {
  let last: Token | undefined;
  const note: TokenSink = (term, position, start, end) => {
    if (position !== last?.position) last = { term, position, start, end };
  };
  analyzer.analyze(text, note, note);
  return last;
}
