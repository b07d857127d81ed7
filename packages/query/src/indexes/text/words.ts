/**
 * How a text becomes the terms of a text index. Terms are stored, so any change here, or in the stemmer, changes the
 * format: docs/formats/index-rows.md. For that reason the classes of characters are written out: Unicode's grow with Node.js.
 *
 * Source: MongoDB manual, "Text Index Properties".
 */
import { type Language, isListedStopWord, stemmed } from "./languages.ts";

/** Whether a search tells letters apart by their case, and by their accents. An index does neither. */
export interface Sensitivity {
  readonly toCase: boolean;
  readonly toDiacritics: boolean;
}

export const INSENSITIVE: Sensitivity = { toCase: false, toDiacritics: false };

/** Characters between two places at which work on a text can pause. */
export const SLICE_CHARACTERS = 2048;
/** A longer word counts by its beginning, so its term fits into a key. */
const WORD_CHARACTERS_MAX = 200;
const APOSTROPHE = 0x27;

/** The words of a text, in order; and `undefined` after each slice, where the caller may pause. */
export function* wordsOf(text: string, language: Language): Iterable<string | undefined> {
  let from = 0;
  for (let at = 0; at <= text.length; at++) {
    if (at % SLICE_CHARACTERS === SLICE_CHARACTERS - 1) yield undefined;
    if (at < text.length && !isDelimiter(text.charCodeAt(at), language)) continue;
    if (at > from) yield text.slice(from, Math.min(at, from + WORD_CHARACTERS_MAX));
    from = at + 1;
  }
}

export function isStopWord(word: string, language: Language): boolean {
  return language !== "none" && isListedStopWord(lowered(word, language), language);
}

/** Accents go last, as in MongoDB: the stemmer sees them. */
export function termOf(word: string, language: Language, sensitivity: Sensitivity): string {
  const cased = sensitivity.toCase ? word : lowered(word, language);
  const stem = language === "none" ? cased : stemmed(cased, language);
  return (sensitivity.toDiacritics ? stem : withoutDiacritics(stem)).toWellFormed();
}

/** A text as phrases are compared with it. In Turkish, MongoDB ignores the case of a phrase whatever the search says. */
export function folded(
  text: string,
  language: Language,
  { toCase, toDiacritics }: Sensitivity,
): string {
  const cased = toCase && language !== "turkish" ? text : lowered(text, language);
  return toDiacritics ? cased : withoutDiacritics(cased);
}

function lowered(text: string, language: Language): string {
  const dotted = language === "turkish" ? text.replaceAll("I", "ı").replaceAll("İ", "i") : text;
  const lower = dotted.toLowerCase();
  return lower.includes("ς") ? lower.replaceAll("ς", "σ") : lower;
}

function withoutDiacritics(text: string): string {
  return MAY_HAVE_DIACRITICS.test(text)
    ? text.normalize("NFD").replaceAll(DIACRITICS, "").normalize("NFC")
    : text;
}

function isDelimiter(code: number, language: Language): boolean {
  if (code >= ASCII_DELIMITERS.length) return DELIMITER.test(String.fromCharCode(code));
  return code === APOSTROPHE ? language !== "english" : ASCII_DELIMITERS[code]!;
}

/** Unicode's Dash, Pattern_Syntax, Quotation_Mark, Terminal_Punctuation and White_Space below U+10000. */
const DELIMITER =
  /[\t-\r\u0020-\u002f\u003a-\u0040\u005b-\u005e\u0060\u007b-\u007e\u0085\u00a0-\u00a7\u00a9\u00ab\u00ac\u00ae\u00b0\u00b1\u00b6\u00bb\u00bf\u00d7\u00f7\u037e\u0387\u0589\u058a\u05be\u05c3\u060c\u061b\u061d-\u061f\u06d4\u0700-\u070a\u070c\u07f8\u07f9\u0830-\u0835\u0837-\u083e\u085e\u0964\u0965\u0e5a\u0e5b\u0f08\u0f0d-\u0f12\u104a\u104b\u1361-\u1368\u1400\u166e\u1680\u16eb-\u16ed\u1735\u1736\u17d4-\u17d6\u17da\u1802-\u1806\u1808\u1809\u1944\u1945\u1aa8-\u1aab\u1b4e\u1b4f\u1b5a\u1b5b\u1b5d-\u1b5f\u1b7d-\u1b7f\u1c3b-\u1c3f\u1c7e\u1c7f\u2000-\u200a\u2010-\u2029\u202f-\u203e\u2041-\u2053\u2055-\u205f\u207b\u208b\u2190-\u245f\u2500-\u2775\u2794-\u2bff\u2cf9-\u2cfb\u2e00-\u2e7f\u3000-\u3003\u3008-\u3020\u3030\u30a0\u30fb\ua4fe\ua4ff\ua60d-\ua60f\ua6f3-\ua6f7\ua876\ua877\ua8ce\ua8cf\ua92f\ua9c7-\ua9c9\uaa5d-\uaa5f\uaadf\uaaf0\uaaf1\uabeb\ufd3e\ufd3f\ufe12\ufe15\ufe16\ufe31\ufe32\ufe41-\ufe46\ufe50-\ufe52\ufe54-\ufe58\ufe63\uff01\uff02\uff07\uff0c-\uff0e\uff1a\uff1b\uff1f\uff61-\uff64]/;
const ASCII_DELIMITERS: readonly boolean[] = Array.from({ length: 128 }, (_, code) =>
  DELIMITER.test(String.fromCharCode(code)),
);

/** Unicode's Diacritic, of the Latin, Greek, Cyrillic, Hebrew, Arabic and Japanese scripts. */
const DIACRITICS =
  // oxlint-disable-next-line eslint/no-misleading-character-class -- each mark stands for itself
  /[\^`\u00a8\u00af\u00b4\u00b7\u00b8\u02b0-\u034e\u0350-\u0357\u035d-\u0362\u0374\u0375\u037a\u0384\u0385\u0483-\u0487\u0591-\u05a1\u05a3-\u05bd\u05bf\u05c1\u05c2\u05c4\u064b-\u0652\u0657\u0658\u3099-\u309c\u30fc]/g;
const MAY_HAVE_DIACRITICS = /[\^`\u0080-\uffff]/;
