/**
 * The properties of characters, as of Unicode 15.1. Those of the language (`\p{L}`, `toLowerCase`) grow with each Node.js, and
 * two nodes of a cluster would then make different terms of one text.
 *
 *   bit     7              6        5          4 … 0
 *           IS_FOLDED_AWAY IS_MARK  IS_LETTER  class, mostly the Word_Break property of UAX #29
 */
import { once } from "./once.ts";
import { PROPERTY_RUNS } from "./unicode-data.ts";

// The classes from LETTER to CONNECTOR make up words. Class 0 is for all other characters.
export const LETTER = 1;
export const HANGUL = 2;
export const HEBREW = 3;
export const DIGIT = 4;
export const KATAKANA = 5;
/** The underscore and its like. */
export const CONNECTOR = 6;
/** Han and Hiragana. */
export const IDEOGRAPH = 7;
/** Thai, Lao, Khmer and other scripts without spaces between words. */
export const SOUTHEAST_ASIAN = 8;
export const EMOJI = 9;
export const FLAG_HALF = 10;
/** Marks and format characters, which belong to the character before them. */
export const EXTEND = 11;
export const MID_LETTER = 12;
export const MID_DIGIT = 13;
export const MID_BOTH = 14;
export const SPACE = 15;
export const UNASSIGNED = 16;

const CLASS_BITS = 0x1f;
export const IS_LETTER = 0x20;
export const IS_MARK = 0x40;
/** A diacritic mark, or a character that is not displayed. */
export const IS_FOLDED_AWAY = 0x80;

/** The table holds the planes up to that of the last ideographs. */
const TABLE_POINTS = 0x4_0000;

/** The properties of the code points below `TABLE_POINTS`. */
const propertyTable = once(() => {
  const table = new Uint8Array(TABLE_POINTS);
  let from = 0;
  for (const [length, value] of pairsOf(PROPERTY_RUNS)) table.fill(value, from, (from += length));
  return table;
});

export function propertiesOf(point: number): number {
  if (point < TABLE_POINTS) return propertyTable()[point]!;
  const isTag = point === 0xe_0001 || (point >= 0xe_0020 && point <= 0xe_007f);
  const isSelector = point >= 0xe_0100 && point <= 0xe_01ef;
  return isTag || isSelector ? EXTEND | IS_FOLDED_AWAY : UNASSIGNED;
}

export function classOf(point: number): number {
  return propertiesOf(point) & CLASS_BITS;
}

/** In UTF-16 code units. */
export function widthOf(point: number): number {
  return point > 0xff_ff ? 2 : 1;
}

/** `at`, or the place before it if `at` lies within a surrogate pair. */
export function boundaryAt(text: string, at: number): number {
  if (at >= text.length) return text.length;
  return at > 0 && text.codePointAt(at - 1)! > 0xff_ff ? at - 1 : at;
}

/** A character with more marks than this counts as several, so that no loop over them is long. */
const CLUSTER_UNITS_MAX = 32;

/** Where the character at `at` ends, with all that composes with it: its marks, and the vowel and end of a Hangul syllable. */
export function clusterEnd(text: string, at: number): number {
  let end = at + widthOf(text.codePointAt(at)!);
  while (end < text.length && end - at < CLUSTER_UNITS_MAX) {
    const point = text.codePointAt(end)!;
    const isJamo = point >= 0x11_60 && point <= 0x11_ff;
    const isHalfWidthMark = point === 0xff_9e || point === 0xff_9f;
    if (!isJamo && !isHalfWidthMark && (propertiesOf(point) & IS_MARK) === 0) break;
    end += widthOf(point);
  }
  return end;
}

/** Reads a constant of unicode-data.ts. */
export function* pairsOf(data: string): Iterable<readonly [number, number]> {
  const numbers = data.trim().split(/\s/);
  for (let at = 0; at < numbers.length; at += 2)
    yield [Number.parseInt(numbers[at]!, 36), Number.parseInt(numbers[at + 1]!, 36)];
}
