/** The fields of one record, or why it has none. */
export interface Fields {
  readonly fields: readonly string[] | undefined;
  readonly problem: string | undefined;
}

/**
 * The fields of one record of CSV (RFC 4180). A quote inside a field that does not begin with one is text.
 *
 * @param skipsBlanks Whether blanks behind a delimiter are no part of the field. Those around quotes never are.
 */
export function readFields(text: string, delimiter: string, skipsBlanks = false): Fields {
  const fields: string[] = [];
  for (let at = 0; at <= text.length; at++) {
    const from = behindBlanks(text, at, delimiter);
    const isQuoted = text[from] === '"';
    const close = isQuoted ? closingQuote(text, from) : -1;
    if (isQuoted && close === -1) return { fields: undefined, problem: "a quote is not closed" };
    const end = isQuoted
      ? behindBlanks(text, close + 1, delimiter)
      : endOfPlain(text, at, delimiter);
    if (end < text.length && text[end] !== delimiter) {
      const problem = `field ${fields.length + 1} goes on behind its closing quote`;
      return { fields: undefined, problem };
    }
    const begin = skipsBlanks && at > 0 ? from : at;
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
 * keyboards, and behind spaces, which some programs trim. Apostrophes before it count, so that `withoutApostrophe` is exact.
 */
const FORMULA = /^'*(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;

/** Whether a text needs an apostrophe in front to stay a text in a spreadsheet. */
export function needsApostrophe(text: string): boolean {
  return FORMULA.test(text);
}

/** The text that a field was before an export put an apostrophe in front. */
export function withoutApostrophe(field: string): string {
  return field.startsWith("'") && FORMULA.test(field) ? field.slice(1) : field;
}
