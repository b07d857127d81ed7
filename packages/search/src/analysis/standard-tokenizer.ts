/**
 * Finds words by the rules of UAX #29, "Unicode Text Segmentation", with the choices of Lucene's StandardTokenizer:
 *
 * - A token has a letter, a digit or an emoji. `can't`, `3.14`, `example.com` and `snake_case` are one token each.
 * - Each character of Han and Hiragana is a token. A run of Thai, Lao, Khmer or Myanmar is one token.
 * - A word that is longer than the limit is cut there, and its rest begins the next token.
 */
import { codeUnitAt } from "@kvs/codec/internal";
import {
  CONNECTOR,
  DIGIT,
  EMOJI,
  EXTEND,
  FLAG_HALF,
  HANGUL,
  HEBREW,
  IDEOGRAPH,
  KATAKANA,
  LETTER,
  MID_BOTH,
  MID_DIGIT,
  MID_LETTER,
  SOUTHEAST_ASIAN,
  boundaryAt,
  classOf,
  widthOf,
} from "./characters.ts";
import type { Tokenizer } from "./pipeline.ts";

const QUOTE = 0x22;
const APOSTROPHE = 0x27;
const JOINER = 0x20_0d;
const KEYCAP = /[#*]\ufe0f?\u20e3/y;

/** What the fast path knows of an ASCII character. The default, 0, asks for the full rules. */
const ALPHANUMERIC = 1;
const SEPARATOR = 2;
/** It begins no token, and belongs to a word only if that goes on behind it. */
const PUNCTUATION = 3;
const ASCII = Uint8Array.from({ length: 128 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (/[\dA-Za-z]/.test(character)) return ALPHANUMERIC;
  if (`'.:,;`.includes(character)) return PUNCTUATION;
  return "_#*".includes(character) ? 0 : SEPARATOR;
});

export function standardTokenizer(lengthMax: number): Tokenizer {
  return (text, emit) => (from, until) => {
    let at = from;
    while (at < until) {
      const kind = asciiKindAt(text, at);
      if (kind >= SEPARATOR) {
        at++;
        continue;
      }
      let end = kind === ALPHANUMERIC ? plainWordEnd(text, at, lengthMax) : at;
      if (end === at) end = tokenEnd(text, at, lengthMax);
      if (end > at) emit(at, end);
      at = end > at ? end : pastGap(text, at, lengthMax);
    }
    return at;
  };
}

/** The fast path: ASCII letters and digits before a separator, or before punctuation that joins nothing. Gives `start` for any other word. */
function plainWordEnd(text: string, start: number, lengthMax: number): number {
  const limit = Math.min(text.length, start + lengthMax);
  for (let at = start + 1; at < limit; at++) {
    const kind = asciiKindAt(text, at);
    if (kind === ALPHANUMERIC) continue;
    if (kind !== PUNCTUATION) return kind === SEPARATOR ? at : start;
    return at + 1 === limit || asciiKindAt(text, at + 1) >= SEPARATOR ? at : start;
  }
  return limit;
}

function asciiKindAt(text: string, at: number): number {
  const code = codeUnitAt(text, at);
  return code < 128 ? ASCII[code]! : 0;
}

/** Where the token that begins at `start` ends, or `start` if none begins there. */
export function tokenEnd(text: string, start: number, lengthMax: number): number {
  const point = text.codePointAt(start)!;
  const next = start + widthOf(point);
  const limit = Math.max(next, boundaryAt(text, start + lengthMax));
  const kind = classOf(point);
  if (kind >= LETTER && kind <= CONNECTOR) return wordEnd(text, start, limit);
  if (kind === IDEOGRAPH) return pastExtensions(text, next, limit);
  if (kind === SOUTHEAST_ASIAN) return runEnd(text, start, limit);
  if (kind === EMOJI) return emojiEnd(text, start, limit);
  if (kind === FLAG_HALF) {
    const second = pastExtensions(text, next, limit);
    return classAt(text, second, limit) === FLAG_HALF
      ? pastExtensions(text, second + 2, limit)
      : start;
  }
  if (point !== 0x23 && point !== 0x2a) return start;
  KEYCAP.lastIndex = start;
  return KEYCAP.test(text) ? KEYCAP.lastIndex : start;
}

/** Where to go on if no token begins at `start`. A line of underscores would be read again from each of them. */
export function pastGap(text: string, start: number, lengthMax: number): number {
  const limit = boundaryAt(text, start + lengthMax);
  let at = start;
  while (classAt(text, at, limit) === CONNECTOR) at = pastExtensions(text, at + 1, limit);
  return at > start ? at : start + widthOf(text.codePointAt(start)!);
}

/** Rules WB5 to WB13b. */
function wordEnd(text: string, start: number, limit: number): number {
  let end = start;
  let last = CONNECTOR;
  let hasContent = false;
  while (end < limit) {
    const point = text.codePointAt(end)!;
    const kind = classOf(point);
    const next = pastExtensions(text, end + widthOf(point), limit);
    if (kind >= LETTER && kind <= CONNECTOR) {
      const isJoined = last === CONNECTOR || kind === CONNECTOR;
      if (!isJoined && (kind === KATAKANA) !== (last === KATAKANA)) break;
      hasContent ||= kind !== CONNECTOR;
      last = kind;
    } else if (!isBridge(last, point, classAt(text, next, limit))) {
      if (last === HEBREW && point === APOSTROPHE) end = next;
      break;
    }
    end = next;
  }
  return hasContent ? end : start;
}

/** Whether a punctuation mark between characters of these classes belongs to their word. */
function isBridge(before: number, point: number, after: number): boolean {
  if (point === QUOTE) return before === HEBREW && after === HEBREW;
  const kind = classOf(point);
  if (before === DIGIT) return after === DIGIT && (kind === MID_DIGIT || kind === MID_BOTH);
  return isLetter(before) && isLetter(after) && (kind === MID_LETTER || kind === MID_BOTH);
}

function isLetter(kind: number): boolean {
  return kind === LETTER || kind === HANGUL || kind === HEBREW;
}

function runEnd(text: string, start: number, limit: number): number {
  let end = start;
  while (classAt(text, end, limit) === SOUTHEAST_ASIAN)
    end = pastExtensions(text, end + widthOf(text.codePointAt(end)!), limit);
  return end;
}

/** Rule WB3c: a zero-width joiner makes one picture of two. */
function emojiEnd(text: string, start: number, limit: number): number {
  let end = start;
  do end = pastExtensions(text, end + widthOf(text.codePointAt(end)!), limit);
  while (text.charCodeAt(end - 1) === JOINER && classAt(text, end, limit) === EMOJI);
  return end;
}

/** Rule WB4. */
function pastExtensions(text: string, from: number, limit: number): number {
  let at = from;
  while (classAt(text, at, limit) === EXTEND) at += widthOf(text.codePointAt(at)!);
  return at;
}

function classAt(text: string, at: number, limit: number): number {
  return at < limit ? classOf(text.codePointAt(at)!) : 0;
}
