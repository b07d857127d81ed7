import { type ReadNotes, UnfitValue } from "@kvs/codec/internal";
import { type Column, ColumnSurvey, type ColumnWishes } from "./csv-columns.ts";
import { EscapeSurvey, ambiguityOf } from "./csv-escapes.ts";
import {
  type Fields,
  UNCLOSED_QUOTE,
  hasEscapingApostrophe,
  readFields,
  unescaped,
} from "./csv-fields.ts";
import { type CsvLayout, findLayout, isEmptyRecord } from "./csv-layout.ts";
import { NO_QUOTES_ADVICE, QuoteSurvey, hasPlainDelimiter, joinedLinesOf } from "./csv-quotes.ts";
import { CsvRecordReader } from "./csv-record.ts";
import type { SourceRecord } from "./source-record.ts";
import { splitCsv } from "./split-csv.ts";
import { type RecordText, peek } from "./record-text.ts";
import { TransferFailure } from "./transfer-failure.ts";

/** Of a stream that is read once, so much is looked at before the types of its columns are settled. */
const LOOK_AHEAD_BYTES: number = 16 << 20;
/** Where the names of the columns and their separator are looked for. */
const HEAD_BYTES: number = 1 << 20;

export interface CsvWishes extends ColumnWishes {
  /** Line of the record that names the columns; 0: none does. */
  readonly headerLine: number | undefined;
  /** Line from which on there are no more records, but totals or notes. */
  readonly footerLine: number | undefined;
  /** Whether blanks around a field are no part of it. */
  readonly trims: boolean;
  /** What a field says that has no value, beside an empty one. */
  readonly nullText: string | readonly string[] | undefined;
  /** Whether quotes may enclose a field. Default: unless a file with tabs or `|` shows that they do not. */
  readonly quotes?: boolean | undefined;
}

/** What a file of CSV holds. */
export interface CsvTable
  extends CsvLayout, Pick<CsvWishes, "footerLine" | "trims" | "unescapes" | "quotes" | "decimal"> {
  readonly nullTexts: readonly string[];
  readonly columns: readonly Column[];
  /** What the caller may not expect of the file as a whole. */
  readonly hints: readonly string[];
}

/**
 * Reads CSV as spreadsheets write it. The types of columns are settled by the beginning of the stream: later
 * fields that do not fit are problems of their records.
 *
 * @param onTable Gets what was found before the first record.
 * @throws {TransferFailure} as `surveyCsv`.
 */
export async function* readCsvStream(
  chunks: AsyncIterable<Uint8Array>,
  wishes: CsvWishes,
  onTable: (table: CsvTable) => void,
): AsyncGenerator<SourceRecord> {
  const begun = await peek(chunks, LOOK_AHEAD_BYTES);
  const table = await surveyCsv(() => oneChunk(begun.head), wishes, begun.isWhole);
  if (table === undefined) return;
  onTable(table);
  yield* readCsv(begun.chunks, table);
}

/** The records of CSV that was looked at: empty fields are left out. */
export async function* readCsv(
  chunks: AsyncIterable<Uint8Array>,
  table: CsvTable,
): AsyncGenerator<SourceRecord> {
  const reader = new CsvRecordReader(table.columns, table.unescapes === true, table.decimal);
  let number = 0;
  for await (const { text, line, problem } of recordsOf(chunks, table)) {
    const parsed =
      problem === undefined ? readRecord(text, table, reader) : { document: undefined, problem };
    yield { number: ++number, line, size: text.length, ...parsed };
  }
}

/**
 * Looks at a file of CSV, or at its beginning: what separates fields, the names of the columns, their types. A
 * column is one of numbers if each of its fields is one that can be kept exactly.
 *
 * A file is read twice, first for this survey, because a column's type is known only after its last field. Typed one by one,
 * `8000` would be a number and `01234` a text, and filters would miss half of the column. A pipe may never end, so its first
 * 16 MiB settle the types, and a later field that does not fit makes its record a bad one.
 *
 * @param open Reads the file from its beginning. It is called again if the quotes turn out to be part of the values.
 * @returns `undefined` if there is nothing in it.
 * @throws {TransferFailure} if the names cannot be read, or numbers, quotes or apostrophes may be read in two ways.
 */
export async function surveyCsv(
  open: () => AsyncIterable<Uint8Array>,
  wishes: CsvWishes,
  isWhole: boolean,
): Promise<CsvTable | undefined> {
  const begun = await peek(open(), HEAD_BYTES);
  const layout = await layoutOf(begun.head, begun.isWhole && isWhole, wishes);
  if (layout === undefined) return undefined;
  const { footerLine, trims, decimal, nullText } = wishes;
  const nullTexts = [nullText].flat().filter((text) => text !== undefined);
  const escapes = new EscapeSurvey(begun.head, wishes.unescapes);
  escapes.note(layout.names, layout.headerLine);
  const { unescapes } = escapes;
  const names = unescapes === true ? layout.names.map(unescaped) : layout.names;
  const found = { ...layout, names, footerLine, trims, nullTexts, unescapes, decimal };
  const survey = new ColumnSurvey(names, { ...wishes, unescapes });
  const quotes = wishes.quotes === undefined ? new QuoteSurvey(layout) : undefined;
  const last = await noteRecords(begun.chunks, found, { escapes, survey, quotes }, isWhole);
  const bareLine = quotes?.firstBareLine();
  if (bareLine !== undefined) {
    const table = await surveyCsv(open, { ...wishes, quotes: false }, isWhole);
    const hint = `the file does not quote its fields, so quotes such as those in line ${bareLine} are kept; --quotes removes them`;
    return { ...table!, hints: [hint] };
  }
  if (isWhole) {
    refuseUnclosed(last);
    if (footerLine === undefined) survey.refuseTotal();
  }
  return {
    ...found,
    unescapes: escapes.unescapes,
    // The rest of a pipe has not been checked.
    quotes: isWhole ? layout.hasQuotes : wishes.quotes,
    hints: [],
    columns: survey.columns(layout.delimiter, isWhole),
  };
}

/** Shows each record to the surveys, and returns the last one. */
async function noteRecords(
  chunks: AsyncIterable<Uint8Array>,
  table: Omit<CsvTable, "columns" | "hints">,
  {
    escapes,
    survey,
    quotes,
  }: { escapes: EscapeSurvey; survey: ColumnSurvey; quotes: QuoteSurvey | undefined },
  isWhole: boolean,
): Promise<RecordText | undefined> {
  const note = (record: RecordText): void => {
    const fields = record.problem === undefined ? fieldsOf(record.text, table).fields : undefined;
    const isGood = fields !== undefined && isComplete(fields, table.names);
    quotes?.note(record, isGood ? fields : undefined);
    if (!isGood) return;
    escapes.note(fields, record.line);
    survey.note(fields, record.line);
  };
  let last: RecordText | undefined;
  for await (const record of recordsOf(chunks, table)) {
    if (last !== undefined) note(last);
    last = record;
  }
  if (last === undefined) return undefined;
  if (isWhole) note(last);
  else quotes?.noteCut(last);
  return last;
}

/** A quote that is never closed would make one bad record of all later lines. */
function refuseUnclosed(last: RecordText | undefined): void {
  if (last?.problem !== UNCLOSED_QUOTE || !/[\r\n]/.test(last.text.trimEnd())) return;
  throw new TransferFailure(
    `line ${last.line} opens a quote that is never closed\n  correct that line; or, ${NO_QUOTES_ADVICE}`,
  );
}

async function layoutOf(
  head: Uint8Array,
  isWhole: boolean,
  { headerLine, quotes = true }: CsvWishes,
): Promise<CsvLayout | undefined> {
  const records: RecordText[] = [];
  for await (const record of splitCsv(oneChunk(head), isDelimiter, quotes)) records.push(record);
  return findLayout(
    isWhole || records.length === 1 ? records : records.slice(0, -1),
    headerLine,
    quotes,
  );
}

function isDelimiter(byte: number): boolean {
  return ",;\t|".includes(String.fromCodePoint(byte));
}

/** The records below the names, without those that are empty. */
async function* recordsOf(
  chunks: AsyncIterable<Uint8Array>,
  table: Omit<CsvTable, "columns" | "hints">,
): AsyncGenerator<RecordText> {
  const { delimiter, hasQuotes, headerLine, footerLine = Infinity } = table;
  const byte = delimiter.charCodeAt(0);
  for await (const record of splitCsv(chunks, (each) => each === byte, hasQuotes)) {
    if (record.line >= footerLine) return;
    const isEmpty = record.problem === undefined && isEmptyRecord(record.text, table);
    if (record.line > headerLine && !isEmpty) yield record;
  }
}

function fieldsOf(text: string, table: Omit<CsvTable, "columns" | "hints">): Fields {
  const { trims, nullTexts } = table;
  const read = readFields(text, table);
  if (read.fields === undefined || (!trims && nullTexts.length === 0)) return read;
  const fields = read.fields.map((field) => {
    const trimmed = field.trim();
    if (nullTexts.includes(trimmed)) return "";
    return trims ? trimmed : field;
  });
  return { ...read, fields };
}

/** Empty fields at the end may be missing, or more than there are names. */
function isComplete(fields: readonly string[], names: readonly string[]): boolean {
  if (fields.length === names.length) return true;
  return (
    fields.slice(names.length).every((field) => field.trim() === "") && fields.length > names.length
  );
}

function readRecord(
  text: string,
  table: CsvTable,
  reader: CsvRecordReader,
): Pick<SourceRecord, "document" | "problem" | "losses" | "untyped"> {
  const { names } = table;
  const { fields, problem } = fieldsOf(text, table);
  if (fields === undefined) return { document: undefined, problem };
  if (!isComplete(fields, names)) {
    const counted = fields.length === 1 ? "1 field" : `${fields.length} fields`;
    return {
      document: undefined,
      problem: `the record has ${counted}, but should have ${names.length}`,
    };
  }
  // The survey of a pipe has seen only its beginning.
  const ambiguous = table.unescapes === undefined ? fields.find(hasEscapingApostrophe) : undefined;
  if (ambiguous !== undefined) return { document: undefined, problem: ambiguityOf(ambiguous) };
  const joined =
    table.quotes === undefined && hasPlainDelimiter(table) ? joinedLinesOf(text, table) : undefined;
  if (joined !== undefined) return { document: undefined, problem: joined };
  const notes: ReadNotes = { losses: [] };
  try {
    const document = reader.document(fields, notes);
    return { document, problem: undefined, losses: notes.losses, untyped: reader.untyped(fields) };
  } catch (error) {
    if (!(error instanceof UnfitValue)) throw error;
    return { document: undefined, problem: error.message };
  }
}

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  await Promise.resolve();
  yield bytes;
}
