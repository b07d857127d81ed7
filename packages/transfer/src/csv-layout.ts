import { TransferFailure } from "./transfer-failure.ts";
import { type FieldSyntax, readFields } from "./csv-fields.ts";
import { isNumberLike } from "./field-numbers.ts";
import type { RecordText } from "./record-text.ts";

/** In the order of preference where records have as many of each. */
const DELIMITERS = [",", ";", "\t", "|"];
/** Excel reads a first line such as `sep=;`, and shows it to nobody. */
const SEPARATOR_LINE = /^"?sep=([ -~\t])"?$/i;
/** Records that are looked at: more stand above no table. */
const RECORDS_SEEN = 30;
/** Common units, alone or per another, or anything in square brackets. */
const UNIT =
  /^(?:\[.+\]|\(?(?:[$€£¥%]|USD|EUR|GBP|CHF|°[CF]?|[kcmµhM]?(?:[gmslVAW]|Wh|Hz|Pa)|min|h|pcs)(?:\/(?:[shl]|min|kg|m[²³]?))?\)?)$/;

/** How the records of a file of CSV are written. */
export interface CsvLayout extends FieldSyntax {
  /** Line of the record that names the columns; 0 if none does. Records begin behind it. */
  readonly headerLine: number;
  readonly names: readonly string[];
  /** Whether the name of a column is enclosed in quotes. */
  readonly hasQuotedNames: boolean;
}

/** The records at the beginning of a file, cut into fields. */
interface Row {
  readonly line: number;
  readonly fields: readonly string[];
  /** How many fields it has up to the last one that is not empty. */
  readonly width: number;
}

/**
 * Finds what separates fields, and which record names the columns.
 *
 * @param headerLine The line of that record, if the caller was told; 0: none does.
 * @returns `undefined` if there is no record.
 * @throws {TransferFailure} if the names cannot be read, two columns have the same, or the first record
 *   seems to stand above those that name the columns, or the second to hold units.
 */
export function findLayout(
  records: readonly RecordText[],
  headerLine: number | undefined,
  hasQuotes: boolean,
): CsvLayout | undefined {
  const separator = SEPARATOR_LINE.exec(records[0]?.text ?? "")?.[1];
  const seen = records.slice(separator === undefined ? 0 : 1).slice(0, RECORDS_SEEN);
  const delimiter = separator ?? delimiterOf(seen, hasQuotes);
  const syntax = { delimiter, hasQuotes };
  const rows = readRows(seen, syntax);
  if (headerLine === 0) {
    const width = Math.max(0, ...rows.map(({ fields }) => fields.length));
    const names = nameAll(width);
    return { ...syntax, headerLine: separatorLine(separator), names, hasQuotedNames: false };
  }
  const header = seen.find(({ text, line }) =>
    headerLine === undefined ? !isEmptyRecord(text, syntax) : line === headerLine,
  );
  if (header === undefined && headerLine !== undefined) {
    throw new TransferFailure(`--header ${headerLine}: no record begins on that line`);
  }
  if (header === undefined) return undefined;
  if (headerLine === undefined) {
    checkFirst(rows, header.line);
    checkSecond(rows, header.line);
  }
  const names = readNames(header, syntax);
  const [, ...others] = header.text.split(delimiter);
  const skipsBlanks = others.length > 0 && others.every((name) => name.startsWith(" "));
  const hasQuotedNames = header.text.split(delimiter).some((name) => name.startsWith('"'));
  return { ...syntax, headerLine: header.line, names, skipsBlanks, hasQuotedNames };
}

/** Spreadsheets write rows of nothing but separators where cells were once used. */
export function isEmptyRecord(text: string, syntax: FieldSyntax): boolean {
  const mayBe = [syntax.delimiter, " ", '""'].some((begin) => text.startsWith(begin)); // most may not
  return mayBe && (readFields(text, syntax).fields?.every((field) => field.trim() === "") ?? false);
}

function separatorLine(separator: string | undefined): number {
  return separator === undefined ? 0 : 1;
}

function nameAll(width: number): string[] {
  return Array.from({ length: width }, (_, at) => placeName(at));
}

function placeName(at: number): string {
  return `column_${at + 1}`;
}

function readRows(records: readonly RecordText[], syntax: FieldSyntax): Row[] {
  return records.flatMap(({ text, line, problem }) => {
    const read = problem === undefined ? readFields(text, syntax).fields : undefined;
    if (read === undefined) return [];
    const fields = read.map((field) => field.trim());
    const width = fields.findLastIndex((field) => field !== "") + 1;
    return width === 0 ? [] : [{ line, fields, width }];
  });
}

/** The one with which most records have the same number of fields, then that with most in the first. */
function delimiterOf(records: readonly RecordText[], hasQuotes: boolean): string {
  const scores = DELIMITERS.map((delimiter) => {
    const counts = readRows(records, { delimiter, hasQuotes }).map(({ fields }) => fields.length);
    const usual = mostFrequent(counts.filter((count) => count > 1));
    return { alike: counts.filter((count) => count === usual).length, first: counts[0] ?? 0 };
  });
  const best = scores.reduce((most, each) =>
    each.alike > most.alike || (each.alike === most.alike && each.first > most.first) ? each : most,
  );
  return DELIMITERS[scores.indexOf(best)]!;
}

function mostFrequent(counts: readonly number[]): number | undefined {
  const times = new Map<number, number>();
  for (const count of counts) times.set(count, (times.get(count) ?? 0) + 1);
  return [...times].toSorted(([, a], [, b]) => b - a)[0]?.[0];
}

/** A title, export details or group names above the names would become names themselves. */
function checkFirst([first, ...others]: readonly Row[], line: number): void {
  const usual = mostFrequent(others.map(({ fields }) => fields.length));
  if (first === undefined || first.line !== line || usual === undefined) return;
  const tables = others.filter(({ fields }) => fields.length === usual);
  const width = Math.max(...tables.map((row) => row.width));
  const unnamed = Array.from({ length: width }, (_, at) => at).filter((at) => !first.fields[at]);
  // The first column alone may lack a name: pandas and R write their row names so.
  if (unnamed.length === 0 || (unnamed.length === 1 && unnamed[0] === 0)) return;
  const names = tables.find((row) => areNames(row.fields.slice(0, width)));
  if (names === undefined) return;
  const named = `it names only ${width - unnamed.length} of ${width} columns`;
  throw new TransferFailure(
    `line ${line} does not look like the header row: ${named}\n` +
      `  pass --header ${names.line} if line ${names.line} is the header, or --header ${line} to use line ${line} anyway`,
  );
}

/** A line of units below the names would become a document, and turn the numbers of its columns into texts. */
function checkSecond(rows: readonly Row[], headerLine: number): void {
  const [second, ...others] = rows.filter(({ line }) => line > headerLine);
  if (second === undefined || second.fields.some(isNumberLike)) return;
  const unit = second.fields.find((field, at) => {
    const below = others.flatMap(({ fields }) => fields[at] || []);
    return UNIT.test(field) && below.length > 1 && below.every(isNumberLike);
  });
  if (unit === undefined) return;
  throw new TransferFailure(
    `line ${second.line} seems to contain units: it has ${JSON.stringify(unit)} above a column of numbers\n` +
      `  delete that line, or pass --header ${headerLine} to store it as a record`,
  );
}

function areNames(fields: readonly string[]): boolean {
  const areTexts = fields.every((field) => field !== "" && !isNumberLike(field));
  return areTexts && new Set(fields).size === fields.length;
}

/** A column without a name is called by its place. */
function readNames({ text, problem }: RecordText, syntax: FieldSyntax): string[] {
  const read = problem === undefined ? readFields(text, syntax) : { fields: undefined, problem };
  if (read.fields === undefined) {
    throw new TransferFailure(`cannot read the header row: ${read.problem}`);
  }
  const names = read.fields.map((name, at) => name.trim() || placeName(at));
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return names;
  throw new TransferFailure(`two columns are named "${twice}"; rename one of them`);
}
