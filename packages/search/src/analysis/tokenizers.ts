/** The tokenizers beside the standard one. */
import { TERM_CHARACTERS_MAX } from "./analyzer.ts";
import {
  EXTEND,
  HANGUL,
  IDEOGRAPH,
  IS_LETTER,
  IS_MARK,
  KATAKANA,
  SPACE,
  boundaryAt,
  classOf,
  clusterEnd,
  propertiesOf,
  widthOf,
} from "./characters.ts";
import type { Tokenizer } from "./pipeline.ts";
import { pastGap, standardTokenizer, tokenEnd } from "./standard-tokenizer.ts";

/** A regular expression. Its engine must take linear time, because users write the patterns. */
export interface Pattern {
  readonly groupCount: number;
  /** For each match from left to right: the start and end of the match, then those of each group, or -1 if it took no part. */
  matches(text: string): Iterable<readonly number[]>;
}

export interface GramSizes {
  readonly min: number;
  readonly max: number;
}

/** The whole text is one token. */
export const keywordTokenizer: Tokenizer = (text, emit) => () => {
  emit(0, text.length);
  return text.length;
};

/** Runs of letters. Lucene's ends a token at a combining mark, and so loses the accents of a decomposed text. */
export const letterTokenizer: Tokenizer = runTokenizer(
  TERM_CHARACTERS_MAX,
  (point, isFirst) => (propertiesOf(point) & (isFirst ? IS_LETTER : IS_LETTER | IS_MARK)) !== 0,
);

export function whitespaceTokenizer(lengthMax: number): Tokenizer {
  return runTokenizer(lengthMax, (point) => classOf(point) !== SPACE);
}

function runTokenizer(
  lengthMax: number,
  belongs: (point: number, isFirst: boolean) => boolean,
): Tokenizer {
  return (text, emit) => (from, until) => {
    let at = from;
    while (at < until) {
      const start = at;
      const first = text.codePointAt(start)!;
      at += widthOf(first);
      if (!belongs(first, true)) continue;
      const limit = boundaryAt(text, start + lengthMax);
      while (at < limit && belongs(text.codePointAt(at)!, false))
        at += widthOf(text.codePointAt(at)!);
      emit(start, at);
    }
    return at;
  };
}

/** The runs of so many characters: all of them, or only those at the beginning of the text. */
export function gramTokenizer({ min, max }: GramSizes, isEdge: boolean): Tokenizer {
  return (text, emit) => (from, until) => {
    let start = from;
    for (; start < until; start = isEdge ? text.length : clusterEnd(text, start)) {
      for (let size = 1, end = start; size <= max && end < text.length; size++) {
        end = clusterEnd(text, end);
        if (size >= min) emit(start, end);
      }
    }
    return start;
  };
}

/** A pattern sees a longer text in pieces, since a search cannot pause and may read all the rest for each match. */
const PATTERN_CHARACTERS_MAX = 2048;

/** @param group The group whose matches are the tokens. Without one, the tokens are what lies between the matches. */
export function patternTokenizer(pattern: Pattern, group?: number): Tokenizer {
  return (text, emit) => (from) => {
    const piece = text.slice(from, pieceEnd(text, from));
    const emitIfAny = (start: number, end: number): void => {
      if (end > start) emit(from + start, from + end);
    };
    let last = 0;
    for (const match of pattern.matches(piece)) {
      if (group === undefined) emitIfAny(last, match[0]!);
      else emitIfAny(match[2 * group]!, match[2 * group + 1]!);
      last = match[1]!;
    }
    if (group === undefined) emitIfAny(last, piece.length);
    return from + piece.length;
  };
}

/** Behind a space, if there is one near the limit. */
function pieceEnd(text: string, from: number): number {
  const limit = boundaryAt(text, from + PATTERN_CHARACTERS_MAX);
  if (limit === text.length) return limit;
  for (let end = limit; end > limit - TERM_CHARACTERS_MAX; end--)
    if (classOf(text.charCodeAt(end - 1)) === SPACE) return end;
  return limit;
}

/** Every repetition is bounded, so a text without an address costs at most 64 steps for each character. */
const URL_OR_EMAIL =
  /(?:(?:https?|ftp|file):\/\/|www\.)[\w!#$%&'()*+,./:;=?@[\]~-]{0,240}[\w#/=]|\w[\w%+.-]{0,63}@[\da-z][\da-z.-]{0,170}\.[a-z]{2,18}/iy;

/** As the standard tokenizer, but an email address is one token, and so is a URL that begins with its scheme or `www.`. */
export function urlEmailTokenizer(lengthMax: number): Tokenizer {
  return (text, emit) => (from, until) => {
    let at = from;
    while (at < until) {
      URL_OR_EMAIL.lastIndex = at;
      const end = URL_OR_EMAIL.test(text)
        ? Math.min(URL_OR_EMAIL.lastIndex, at + lengthMax)
        : tokenEnd(text, at, lengthMax);
      if (end > at) emit(at, end);
      at = end > at ? end : pastGap(text, at, lengthMax);
    }
    return at;
  };
}

/**
 * As the standard tokenizer, but Chinese, Japanese and Korean give each pair of adjacent characters, as in Lucene's CJKAnalyzer.
 *
 * @param hasUnigrams Whether each character is a token too. Otherwise only a character that stands alone is one.
 */
export function bigramTokenizer(hasUnigrams: boolean): Tokenizer {
  const standard = standardTokenizer(TERM_CHARACTERS_MAX);
  return (text, emit) => {
    /** The latest character, if the next one may still pair with it. */
    let held: { start: number; end: number; isPaired: boolean } | undefined;
    const release = (): void => {
      if (held !== undefined && !held.isPaired && !hasUnigrams) emit(held.start, held.end);
      held = undefined;
    };
    const addCharacter = (start: number, end: number): void => {
      if (held?.end !== start) release();
      if (held !== undefined) emit(held.start, end, hasUnigrams);
      if (hasUnigrams) emit(start, end);
      held = { start, end, isPaired: held !== undefined };
    };
    const scan = standard(text, (start, end) => {
      if (isAllCjk(text, start, end)) {
        for (let at = start; at < end;)
          addCharacter(at, (at = Math.min(end, clusterEnd(text, at))));
      } else {
        release();
        emit(start, end);
      }
    });
    return (from, until) => {
      const next = scan(from, until);
      if (next >= text.length) release();
      return next;
    };
  };
}

function isAllCjk(text: string, start: number, end: number): boolean {
  for (let at = start; at < end; at += widthOf(text.codePointAt(at)!)) {
    const kind = classOf(text.codePointAt(at)!);
    if (kind !== IDEOGRAPH && kind !== KATAKANA && kind !== HANGUL && kind !== EXTEND) return false;
  }
  return true;
}
