import { type ReadNotes, UnfitValue } from "@kvs/codec/internal";
import { type Column, ColumnSurvey, type ColumnWishes, valueOf } from "./csv-columns.ts";
import { EscapeSurvey, ambiguityOf } from "./csv-escapes.ts";
import { type Fields, hasEscapingApostrophe, readFields, unescaped } from "./csv-fields.ts";
import { type CsvLayout, findLayout, isEmptyRecord } from "./csv-layout.ts";
import type { SourceRecord } from "./source-record.ts";
import { splitCsv } from "./split-csv.ts";
import { type RecordText, peek } from "./record-text.ts";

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
  readonly nullText: string | undefined;
}

/** What a file of CSV holds. */
export interface CsvTable
  extends CsvLayout, Pick<CsvWishes, "footerLine" | "trims" | "nullText" | "unescapes"> {
  readonly columns: readonly Column[];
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
  const table = await surveyCsv(oneChunk(begun.head), wishes, begun.isWhole);
  if (table === undefined) return;
  onTable(table);
  yield* readCsv(begun.chunks, table);
}

/** The records of CSV that was looked at: an `_id` stays text, and empty fields are left out. */
export async function* readCsv(
  chunks: AsyncIterable<Uint8Array>,
  table: CsvTable,
): AsyncGenerator<SourceRecord> {
  let number = 0;
  for await (const { text, line, problem } of recordsOf(chunks, table)) {
    const parsed =
      problem === undefined ? readRecord(text, table) : { document: undefined, problem };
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
 * @returns `undefined` if there is nothing in it.
 * @throws {TransferFailure} if the names cannot be read, or numbers or apostrophes may be read in two ways.
 */
export async function surveyCsv(
  chunks: AsyncIterable<Uint8Array>,
  wishes: CsvWishes,
  isWhole = true,
): Promise<CsvTable | undefined> {
  const begun = await peek(chunks, HEAD_BYTES);
  const layout = await layoutOf(begun.head, begun.isWhole && isWhole, wishes.headerLine);
  if (layout === undefined) return undefined;
  const { footerLine, trims, nullText } = wishes;
  const escapes = new EscapeSurvey(begun.head, wishes.unescapes);
  escapes.note(layout.names, layout.headerLine);
  const { unescapes } = escapes;
  const names = unescapes === true ? layout.names.map(unescaped) : layout.names;
  const found = { ...layout, names, footerLine, trims, nullText, unescapes };
  const survey = new ColumnSurvey(names, { ...wishes, unescapes });
  const note = (record: RecordText): void => {
    const fields = record.problem === undefined ? fieldsOf(record.text, found).fields : undefined;
    if (fields === undefined || !isComplete(fields, names)) return;
    escapes.note(fields, record.line);
    survey.note(fields, record.line);
  };
  let last: RecordText | undefined;
  for await (const record of recordsOf(begun.chunks, found)) {
    if (last !== undefined) note(last);
    last = record;
  }
  if (last !== undefined && isWhole) note(last); // else it may be cut off
  if (isWhole && footerLine === undefined) survey.refuseTotal();
  return {
    ...found,
    unescapes: escapes.unescapes,
    columns: survey.columns(layout.delimiter, isWhole),
  };
}

async function layoutOf(
  head: Uint8Array,
  isWhole: boolean,
  headerLine: number | undefined,
): Promise<CsvLayout | undefined> {
  const records: RecordText[] = [];
  for await (const record of splitCsv(oneChunk(head), isDelimiter)) records.push(record);
  return findLayout(isWhole || records.length === 1 ? records : records.slice(0, -1), headerLine);
}

function isDelimiter(byte: number): boolean {
  return ",;\t|".includes(String.fromCodePoint(byte));
}

/** The records below the names, without those that are empty. */
async function* recordsOf(
  chunks: AsyncIterable<Uint8Array>,
  { delimiter, headerLine, footerLine = Infinity }: Omit<CsvTable, "columns">,
): AsyncGenerator<RecordText> {
  const byte = delimiter.charCodeAt(0);
  for await (const record of splitCsv(chunks, (each) => each === byte)) {
    if (record.line >= footerLine) return;
    const isEmpty = record.problem === undefined && isEmptyRecord(record.text, delimiter);
    if (record.line > headerLine && !isEmpty) yield record;
  }
}

function fieldsOf(text: string, table: Omit<CsvTable, "columns">): Fields {
  const { delimiter, skipsBlanks, trims, nullText } = table;
  const read = readFields(text, delimiter, skipsBlanks);
  if (read.fields === undefined || (!trims && nullText === undefined)) return read;
  const fields = read.fields.map((field) => {
    const trimmed = field.trim();
    if (trimmed === nullText) return "";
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
): Pick<SourceRecord, "document" | "problem" | "losses"> {
  const { names, columns } = table;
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
  const notes: ReadNotes = { losses: [] };
  try {
    const members = columns.flatMap((column, at): [string, unknown][] => {
      // The survey has seen the escape, so the text "-5" does not come back as a number.
      const given = table.unescapes === true ? unescaped(fields[at]!) : fields[at]!;
      const field = column.type === "text" ? given : given.trim();
      return field === "" ? [] : [[column.name, valueOf(field, column, notes)]];
    });
    return { document: Object.fromEntries(members), problem: undefined, losses: notes.losses };
  } catch (error) {
    if (!(error instanceof UnfitValue)) throw error;
    return { document: undefined, problem: error.message };
  }
}

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  await Promise.resolve();
  yield bytes;
}
