import { NO_QUOTES_ADVICE } from "./csv-quotes.ts";

export const UNCLOSED_QUOTE: string = `a quote is not closed; ${NO_QUOTES_ADVICE}`;

/** How the fields of a record are written. */
export interface FieldSyntax {
  readonly delimiter: string;
  /** Whether quotes may enclose a field. If not, they are ordinary characters. */
  readonly hasQuotes: boolean;
  /** Whether blanks behind a delimiter are no part of the field: `name, age`. Those around quotes never are. */
  readonly skipsBlanks?: boolean;
}

/** The fields of one record, or why it has none. */
export interface Fields {
  readonly fields: readonly string[] | undefined;
  readonly problem: string | undefined;
}

/** The fields of one record of CSV (RFC 4180). A quote inside a field that does not begin with one is text. */
export function readFields(text: string, syntax: FieldSyntax): Fields {
  const { delimiter, hasQuotes, skipsBlanks } = syntax;
  const fields: string[] = [];
  for (let at = 0; at <= text.length; at++) {
    const from = behindBlanks(text, at, delimiter);
    const isQuoted = hasQuotes && text[from] === '"';
    const close = isQuoted ? closingQuote(text, from) : -1;
    if (isQuoted && close === -1) return { fields: undefined, problem: UNCLOSED_QUOTE };
    const end = isQuoted
      ? behindBlanks(text, close + 1, delimiter)
      : endOfPlain(text, at, delimiter);
    if (end < text.length && text[end] !== delimiter) {
      const problem = `field ${fields.length + 1} has text after its closing quote; ${NO_QUOTES_ADVICE}`;
      return { fields: undefined, problem };
    }
    const begin = skipsBlanks === true && at > 0 ? from : at;
    fields.push(
      isQuoted ? text.slice(from + 1, close).replaceAll('""', '"') : text.slice(begin, end),
    );
    at = end;
  }
  return { fields, problem: undefined };
}

function endOfPlain(text: string, at: number, delimiter: string): number {
  const end = text.indexOf(delimiter, at);
  return end === -1 ? text.length : end;
}

function isBlank(text: string, at: number): boolean {
  return text[at] === " " || text[at] === "\t";
}

function behindBlanks(text: string, from: number, delimiter: string): number {
  let at = from;
  while (isBlank(text, at) && text[at] !== delimiter) at++;
  return at;
}

/** The closing quote of the field whose opening one is at `from`; -1 if there is none. */
function closingQuote(text: string, from: number): number {
  let quote = text.indexOf('"', from + 1);
  while (quote !== -1 && text[quote + 1] === '"') quote = text.indexOf('"', quote + 2);
  return quote;
}

/**
 * What makes a spreadsheet take a text for a formula (OWASP, "CSV Injection"): also in the full-width forms of East Asian
 * keyboards, and behind spaces, which some programs trim. Apostrophes before it count, so that `unescaped` is exact.
 */
const FORMULA = /^'*(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;

/** Whether a text needs an apostrophe in front to stay a text in a spreadsheet. */
export function needsApostrophe(text: string): boolean {
  return FORMULA.test(text);
}

/**
 * What may stand in `="…"`, the formula by which a spreadsheet keeps a text as it is. Excel allows 255 characters there. It has no quote
 * and nothing at which a program that expects another separator would split it, so no part of it can become a formula of its own.
 */
const FITS_FORMULA = /^[^"=@;|\p{Cc}]{1,255}$/u;
/** Spreadsheets read numbers, dates and times in many forms and languages, but none with more words than `Mon 1 Jan 2026 2 PM`. */
const WORDS_MAX = 3;
/** What they change without a digit: truth values, errors such as #N/A, and an apostrophe, which they take for their own. */
const OTHER_VALUE = /^\s*(?:true|false|wahr|falsch|vrai|faux|verdadero|falso)\s*$|^[#']/i;

/** `="00123"` for a text that a spreadsheet may take for another value; `undefined` if there is no need, or no safe way. */
export function textFormulaOf(text: string): string | undefined {
  if (!FITS_FORMULA.test(text) || /,\s*[+\-＝＋－＠]/.test(text)) return undefined;
  const mayBeNumber = /\p{Nd}/u.test(text) && (text.match(/\p{L}+/gu)?.length ?? 0) <= WORDS_MAX;
  return mayBeNumber || OTHER_VALUE.test(text) || needsApostrophe(text) ? `="${text}"` : undefined;
}

export function isTextFormula(field: string): boolean {
  return field.startsWith('="') && /^="[^"]*"$/.test(field);
}

/** The text that a field was before an export put an apostrophe in front, or made a formula of it. */
export function unescaped(field: string): string {
  if (isTextFormula(field)) return field.slice(2, -1);
  return hasEscapingApostrophe(field) ? field.slice(1) : field;
}

/** Whether a field begins with an apostrophe that an export may have added. */
export function hasEscapingApostrophe(field: string): boolean {
  return field.startsWith("'") && FORMULA.test(field);
}
