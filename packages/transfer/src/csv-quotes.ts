/**
 * Decides whether the quotes of a file enclose fields, or are part of the values. Many programs write
 * tab-separated files without quoting, and there a title that begins with a quote would take in the
 * lines up to the next one.
 */
import { TransferFailure } from "./transfer-failure.ts";
import type { CsvLayout } from "./csv-layout.ts";
import type { RecordText } from "./record-text.ts";

/** An address of two lines with a comma in the second looks like two records, so it takes more. */
const LINES_TO_SUSPECT = 3;

export const NO_QUOTES_ADVICE = "if quotes are ordinary characters in this file, pass --no-quotes";

/** Files with tabs or `|` often have no quoting, and their values rarely contain the delimiter. */
export function hasPlainDelimiter({ delimiter }: CsvLayout): boolean {
  return delimiter === "\t" || delimiter === "|";
}

/** Why a record of several lines cannot be imported unless the user says what its quotes mean. */
export function joinedLinesOf(text: string, layout: CsvLayout): string | undefined {
  const { delimiter, names } = layout;
  if (names.length < 2 || !/[\r\n]/.test(text)) return undefined;
  const lines = text.split(/[\r\n]+/).filter((line) => line !== "");
  const linesMin = hasPlainDelimiter(layout) ? 2 : LINES_TO_SUSPECT;
  if (lines.length < linesMin) return undefined;
  if (lines.some((line) => line.split(delimiter).length !== names.length)) return undefined;
  return (
    `a quote joins ${lines.length} lines that each look like a record; ` +
    "pass --no-quotes to read each line as a record, or --quotes to read them as one"
  );
}

/** Collects the evidence for and against quoting, from records that were split as if the file had it. */
export class QuoteSurvey {
  readonly #layout: CsvLayout;
  readonly #isPlain: boolean;
  /** Whether some field is written as only a program that quotes would write it. */
  #hasQuoting: boolean;
  /** The first line with a field that begins with a quote. Without one, both readings are the same. */
  #openingLine: number | undefined;
  /** Whether some field is written as no program that quotes would write it. */
  #hasStrayQuote = false;
  /** The columns with a field that has quotes without need, and those with a field that has none. */
  readonly #quotedColumns = new Set<number>();
  readonly #bareColumns = new Set<number>();
  #joined: string | undefined;

  constructor(layout: CsvLayout) {
    this.#layout = layout;
    this.#isPlain = hasPlainDelimiter(layout);
    this.#hasQuoting = layout.hasQuotedNames;
  }

  /** @param fields `undefined` if the record cannot be read with quoting. */
  note({ text, line }: RecordText, fields: readonly string[] | undefined): void {
    if (this.#hasQuoting && !this.#isPlain) return;
    if (text.includes('"')) this.#noteQuotes(text, line, fields);
    else if (this.#isPlain && fields !== undefined)
      for (const [at, field] of fields.entries()) if (field !== "") this.#bareColumns.add(at);
  }

  #noteQuotes(text: string, line: number, fields: readonly string[] | undefined): void {
    const joined = joinedLinesOf(text, this.#layout);
    if (joined !== undefined) this.#joined ??= `line ${line}: ${joined}`;
    const written = text.split(/[\r\n]/, 1)[0]!.split(this.#layout.delimiter);
    const isOneLine = !/[\r\n]/.test(text);
    if (written.some((field) => field.startsWith('"'))) this.#openingLine ??= line;
    if (joined !== undefined || fields === undefined)
      this.#hasStrayQuote ||= written.length === this.#layout.names.length;
    else if (!isOneLine || written.length !== fields.length) this.#hasQuoting = true;
    else for (const [at, field] of written.entries()) this.#noteField(field, at);
  }

  /** Notes the whole lines of the last record of a file's beginning, which may be cut off. */
  noteCut(record: RecordText): void {
    const text = record.text.slice(0, record.text.lastIndexOf("\n") + 1);
    if (joinedLinesOf(text, this.#layout) !== undefined) this.note({ ...record, text }, undefined);
  }

  #noteField(field: string, at: number): void {
    if (field === "") return;
    if (!field.trimStart().startsWith('"')) {
      this.#bareColumns.add(at);
      this.#hasStrayQuote ||= field.includes('"');
    } else if (field.includes('""')) this.#hasQuoting = true;
    // Spreadsheets and our exports also quote other delimiters, and spaces at either end.
    else if (!/[,;|\t]|^"\s|\s"$/.test(field)) this.#quotedColumns.add(at);
  }

  /**
   * The first line with a quote that is part of a value; `undefined` if quotes enclose fields.
   *
   * @throws {TransferFailure} if lines would be joined, and the file does not show whether that is meant.
   */
  firstBareLine(): number | undefined {
    const isUneven = [...this.#quotedColumns].some((at) => this.#bareColumns.has(at));
    if (this.#isPlain && !this.#hasQuoting && (this.#hasStrayQuote || isUneven))
      return this.#openingLine;
    if (this.#joined !== undefined && (this.#isPlain || !this.#hasQuoting))
      throw new TransferFailure(this.#joined);
    return undefined;
  }
}
