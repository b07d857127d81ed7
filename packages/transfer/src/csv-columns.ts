import { type ReadNotes, UnfitValue, exactNumber, parseIsoDate } from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import { TransferFailure } from "./transfer-failure.ts";
import {
  DATE_EXAMPLES,
  type DateType,
  dateOfSerial,
  dateOfUnix,
  dateTypesOf,
  isUnixType,
  readDate,
  unixTypeOf,
  type UnixType,
} from "./field-dates.ts";
import { hasBrackets, isListOrObject, readJsonField } from "./field-lists.ts";
import { isTextFormula } from "./csv-fields.ts";
import type { ColumnType } from "./source-format.ts";
import { typeOption } from "./shell-word.ts";

export type DecimalMark = "." | ",";
const MARKS: readonly DecimalMark[] = [".", ","];

/** A column of a file of CSV: all its fields have one type. */
export interface Column {
  readonly name: string;
  readonly type: ColumnType;
  /** Of its numbers. */
  readonly decimal: DecimalMark;
  /** What the caller may not expect of it, and the option that changes it. */
  readonly hints: readonly string[];
}

interface Sighting {
  readonly line: number;
  readonly field: string;
}

/** What the caller says about columns. */
export interface ColumnWishes {
  /** By name; `*` is every other column. */
  readonly types: ReadonlyMap<string, ColumnType>;
  /** What members are called in place of their columns. */
  readonly renames: ReadonlyMap<string, string>;
  readonly decimal: DecimalMark | undefined;
  /** Whether to remove the escapes that an export adds for spreadsheets. Default: if the file is an export. */
  readonly unescapes?: boolean | undefined;
}

// A number without leading zeros, or one whose thousands are kept apart. An ordinary space is none of the marks:
// "123 456" is as often a code.
const GROUPED = (marks: string): string =>
  `[1-9]\\d{0,2}([${marks}'’\\u00A0\\u202F])\\d{3}(?:\\1\\d{3})*`;
const NUMBERS: Readonly<Record<DecimalMark, RegExp>> = {
  ".": new RegExp(
    `^-?(?:(?:0|[1-9]\\d*)(?:\\.\\d+)?(?:[eE][+-]?\\d+)?|${GROUPED(",")}(?:\\.\\d+)?)$`,
  ),
  ",": new RegExp(`^-?(?:(?:0|[1-9]\\d*)(?:,\\d+)?(?:[eE][+-]?\\d+)?|${GROUPED(".")}(?:,\\d+)?)$`),
};
/** 12E4 is a code; programs write 1.2e5 or 12E+4. */
const CODE = /^-?\d+[eE]\d+$/;
/** A thousand to some, little more than one to others. */
const AMBIGUOUS = /^-?[1-9]\d{0,2}[.,]\d{3}$/;
/** What people write beside a number. A column of such fields is text, and the caller wants to know. */
const UNIT = /^[$€£¥]\s?|\s?[$€£¥%]$/;
/** Where a date is expected, so that numbers may be the days by which spreadsheets count. */
const DATE_NAME =
  /date|day|born|birth|shipped|delivered|created|updated|modified|expires|expiry|joined|hired|registered|ordered|published|started|ended|closed|deadline|since|until|datum|fecha|(?:^|[ _-])(?:at|on|due|start|end|when|time|timestamp|datetime)$/i;
const DATE_NAME_IN_CAMEL_CASE = /[a-z](?:At|On|Time)$/;
/** What else a time since 1970 is called. */
const UNIX_NAME = /epoch|unix|time|(?:^|[ ._-])(?:t|ts)(?:$|[ _-])/i;
/** Days from 1927 to 2173, and perhaps a time. */
const SERIAL = /^[1-9]\d{4}(?:[.,]\d+)?$/;
const BOOLEAN = /^(?:true|false)$/i;
/** What the last row of a report says that adds up the others. */
const TOTAL =
  /^(?:(?:grand |sub-?)?totals?|sum|sums|summe|gesamt|gesamtsumme|insgesamt|totale|somme|suma|итого|всего|合计|合計)\s*:?$/i;
/** The share by which rounding may have changed a sum. */
const SUM_TOLERANCE = 1e-4;
/** So many digits are kept exactly without a closer look. */
const SHORT = 15;

/** An e-mail address, a URL or a UUID. */
const VALUE = /^\S+@[^\s.@]+\.\S+$|^[a-z]+:\/\/|^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Whether names of columns look like names. */
export function hasNames(columns: readonly Column[]): boolean {
  return !columns.some(
    ({ name }) => isNumberLike(name) || VALUE.test(name) || dateTypesOf(name).length > 0,
  );
}

/** Whether a field is written as a number, with one of both marks. */
export function isNumberLike(field: string): boolean {
  return isNumber(field, ".") || isNumber(field, ",");
}

function isNumber(text: string, decimal: DecimalMark): boolean {
  const field = withAscii(text);
  return NUMBERS[decimal].test(field) && !CODE.test(field);
}

/** What phones and keyboards of East Asia, and typesetters, write for digits and signs. */
const WIDE = /[\uFF0B-\uFF0E\uFF10-\uFF19\u2212]/g;
/** A field that begins below all of these is taken to have none: a closer look at each would double the time. */
const WIDE_FIRST = 0x2212;

function withAscii(field: string): string {
  if (!(field.charCodeAt(0) >= WIDE_FIRST)) return field;
  return field.replaceAll(WIDE, (character) =>
    character === "\u2212" ? "-" : String.fromCharCode(character.charCodeAt(0) - 0xfee0),
  );
}

/** A field in JSON's spelling. */
function plainDigits(field: string, decimal: DecimalMark): string {
  const digits = withAscii(field).replaceAll(
    decimal === "." ? /[,'’\u00A0\u202F]/g : /[.'’\u00A0\u202F]/g,
    "",
  );
  return decimal === "." ? digits : digits.replace(",", ".");
}

/** Whether a number keeps all digits of a field. */
function isExact(field: string, decimal: DecimalMark): boolean {
  if (field.length <= SHORT && !/[eE]/.test(field)) return true;
  const notes: ReadNotes = { losses: [] };
  try {
    const value = exactNumber(plainDigits(field, decimal), notes);
    return typeof value === "number" && notes.losses.length === 0;
  } catch {
    return false;
  }
}

/**
 * The value of a field.
 *
 * @throws {UnfitValue} if it is none of its column's type.
 */
export function valueOf(
  field: string,
  { name, type, decimal }: Omit<Column, "hints">,
  notes: ReadNotes,
): unknown {
  if (type === "text") return field;
  if (type in DATE_EXAMPLES) return dateOf(field, type as DateType, decimal, notes);
  if (type === "boolean" && BOOLEAN.test(field)) return field.toLowerCase() === "true";
  if (type === "number" && isNumber(field, decimal)) {
    const value = exactNumber(plainDigits(field, decimal), notes);
    return value === 0 ? 0 : value; // -0.00 is what is left of a rounded amount
  }
  const json = type === "json" ? readJsonField(field, notes) : undefined;
  if (json !== undefined) return json;
  const expected = type === "json" ? "valid JSON" : `a ${type}`;
  const advice = `${typeOption(name, "text")} keeps it as a string`;
  throw new UnfitValue(
    `${JSON.stringify(field.slice(0, 200))} in column ${name} is not ${expected}; ${advice}`,
  );
}

function dateOf(field: string, type: DateType, decimal: DecimalMark, notes: ReadNotes): Date {
  const date = attemptDate(field, type, decimal, notes);
  if (date !== undefined) return date;
  throw new UnfitValue(
    `${JSON.stringify(field)} is not a valid date like ${DATE_EXAMPLES[type]}${adviceOnDate(field, type)}`,
  );
}

function adviceOnDate(field: string, type: DateType): string {
  const unix = unixTypeOf(field);
  if (unix !== undefined && unix !== type) return `; use the type ${unix} for this Unix timestamp`;
  if (type !== "date") return "";
  return SERIAL.test(field)
    ? "; use the type excel for spreadsheet serial dates"
    : "; use the type dmy or mdy if the day or month comes first";
}

function attemptDate(
  field: string,
  type: DateType,
  decimal: DecimalMark,
  notes: ReadNotes,
): Date | undefined {
  if (type === "excel" || isUnixType(type)) {
    if (!isNumber(field, decimal)) return undefined;
    const digits = plainDigits(field, decimal);
    return type === "excel" ? dateOfSerial(Number(digits)) : dateOfUnix(digits, type, notes);
  }
  try {
    return (
      readDate(field, type, notes) ?? (type === "date" ? parseIsoDate(field, notes) : undefined)
    );
  } catch (error) {
    if (error instanceof UnfitValue) return undefined;
    throw error;
  }
}

/** Finds the types of columns from all their fields, with memory for one field a column. */
export class ColumnSurvey {
  readonly #columns: readonly ColumnNotes[];
  readonly #wishes: ColumnWishes;
  #last: { readonly fields: readonly string[]; readonly line: number } | undefined;

  /** @throws {TransferFailure} if the caller named a column that is not there. */
  constructor(names: readonly string[], wishes: ColumnWishes) {
    const named = [...wishes.types.keys(), ...wishes.renames.keys()];
    const unknown = named.find((name) => name !== "*" && !names.includes(name));
    if (unknown !== undefined) {
      const closest = closestName(unknown, names);
      const hint =
        closest === undefined ? `the columns are ${names.join(", ")}` : `did you mean ${closest}?`;
      throw new TransferFailure(`there is no column ${unknown}; ${hint}`);
    }
    this.#wishes = wishes;
    this.#columns = names.map((name) => new ColumnNotes(name));
  }

  /** Notes the fields of a record. */
  note(fields: readonly string[], line: number): void {
    this.#last = { fields, line };
    for (const [at, column] of this.#columns.entries()) {
      const text = fields[at] ?? "";
      const field = text.trim();
      if (field === "") continue;
      column.note(field, line);
      if (this.#wishes.unescapes !== true && isTextFormula(field)) column.noteFormula(field, line);
      if (field !== text) column.noteBlank(text, line);
    }
  }

  /**
   * The columns with their types: numbers if every field is one that is kept exactly.
   *
   * @param isWhole Whether the last record was seen.
   * @throws {TransferFailure} if numbers may be read in two ways.
   */
  columns(delimiter: string, isWhole: boolean): Column[] {
    const marks = new Set(this.#columns.flatMap(({ onlyMark }) => onlyMark ?? []));
    const usual = marks.size === 1 ? [...marks][0] : undefined;
    const total = isWhole ? this.#total() : undefined;
    return this.#columns.map((column, at) => {
      const { name } = column;
      const wished = this.#wishedType(name);
      const type = wished ?? column.type(this.#wishes.decimal);
      const hints = total?.at === at ? [total.hint] : [];
      if (wished === undefined) hints.push(...column.unixHints());
      if (!hasDecimals(type)) {
        const others = column.hints(wished === undefined, total?.line);
        return { name, type, decimal: ".", hints: [...hints, ...others] };
      }
      if (wished === undefined) hints.push(...column.serialHints());
      const decimal = this.#wishes.decimal ?? column.onlyMark ?? usual;
      return { name, type, decimal: decimal ?? column.guessMark(delimiter), hints };
    });
  }

  /** Call it after the last record. @throws {TransferFailure} if that is called a total, and has the sum of a column. */
  refuseTotal(): void {
    const line = this.#total()?.line;
    if (line === undefined) return;
    const summed = this.#columns.find((column) => column.hasSumIn(line));
    if (summed === undefined) return;
    throw new TransferFailure(
      `line ${line} contains the sum of the column ${summed.name}, so it looks like a totals row\n` +
        `  pass --footer ${line} to skip it, or --footer ${line + 1} to store it`,
    );
  }

  /** An `_id` is a text. */
  #wishedType(name: string): ColumnType | undefined {
    if ((this.#wishes.renames.get(name) ?? name) === "_id") return "text";
    return this.#wishes.types.get(name) ?? this.#wishes.types.get("*");
  }

  /** The last record, if it adds up the others. */
  #total(): { readonly at: number; readonly line: number; readonly hint: string } | undefined {
    const { fields, line } = this.#last ?? { fields: [], line: 0 };
    const at = fields.findIndex((field) => TOTAL.test(field.trim()));
    if (at === -1) return undefined;
    const label = JSON.stringify(fields[at]!.trim());
    const hint = `line ${line} was imported, but looks like a totals row: ${label}; --footer ${line} skips it`;
    return { at, line, hint };
  }
}

function hasDecimals(type: ColumnType): boolean {
  return type === "number" || type === "excel" || isUnixType(type);
}

/** What a column's values look like, by the types that fit all of them. */
const LOOKS_LIKE: Readonly<Record<string, string>> = {
  boolean: "booleans",
  json: "JSON arrays or objects",
  date: "dates",
  dmy: "dates with the day first",
  mdy: "dates with the month first",
  "dmy,mdy": "dates with the day or month first",
  number: "numbers",
};

/** What the fields of a column, or the texts of a member, have in common. */
export class ColumnNotes {
  readonly name: string;
  /** The marks with which all fields so far are numbers. */
  readonly #marks = new Set<DecimalMark>(MARKS);
  #hasNumbers = false;
  /** The latest number, its line, and the sum of those before it. */
  #latest = 0;
  #latestLine = 0;
  #sum = 0;
  #exception: Sighting | undefined;
  #ambiguous: Sighting | undefined;
  #blank: Sighting | undefined;
  #first: Sighting | undefined;
  /** Other types that all fields so far fit. They are no guess: only the caller knows whether a text is meant. */
  #otherTypes: readonly ColumnType[] = [];
  /** Whether all fields so far may be days as spreadsheets count them. */
  #areSerials: boolean;
  /** The first field, while all may be times since 1970 in one unit. `null` once they may not. */
  #unix: (Sighting & { readonly type: UnixType }) | undefined | null;
  #formula: Sighting | undefined;

  constructor(name: string) {
    this.name = name;
    this.#areSerials = DATE_NAME.test(name) || DATE_NAME_IN_CAMEL_CASE.test(name);
    if (!this.#areSerials && !UNIX_NAME.test(name)) this.#unix = null;
  }

  noteBlank(field: string, line: number): void {
    this.#blank ??= { line, field };
  }

  noteFormula(field: string, line: number): void {
    this.#formula ??= { line, field };
  }

  note(field: string, line: number): void {
    this.#noteTypes(field, line);
    this.noteUnix(field, line);
    if (this.#exception !== undefined && this.#hasNumbers) return; // no more to learn
    const marks = MARKS.filter((mark) => isNumber(field, mark) && isExact(field, mark));
    for (const mark of MARKS) if (!marks.includes(mark)) this.#marks.delete(mark);
    this.#hasNumbers ||= marks.length > 0 || isNumberLike(field.replace(UNIT, ""));
    if (this.#marks.size === 0) this.#exception ??= { line, field };
    if (AMBIGUOUS.test(field)) this.#ambiguous ??= { line, field };
    if (marks[0] !== undefined) this.#add(Number(plainDigits(field, marks[0])), line);
  }

  /** Of JSON, it also gets the numbers. */
  noteUnix(field: string, line: number): void {
    if (this.#unix === null) return;
    const type = unixTypeOf(field);
    if (type === undefined || type !== (this.#unix?.type ?? type)) this.#unix = null;
    else this.#unix ??= { line, field, type };
  }

  #add(number: number, line: number): void {
    this.#sum += this.#latest;
    this.#latest = number;
    this.#latestLine = line;
  }

  /** Whether its latest number is in this line, and is the sum of the others. Zeros prove nothing. */
  hasSumIn(line: number): boolean {
    return (
      line === this.#latestLine &&
      Math.abs(this.#sum - this.#latest) < Math.abs(this.#sum) * SUM_TOLERANCE
    );
  }

  #noteTypes(field: string, line: number): void {
    this.#areSerials &&= SERIAL.test(field);
    if (this.#first !== undefined && this.#otherTypes.length === 0) return;
    // To parse every list would double the time of an import of vectors.
    const isJson = this.#first === undefined ? isListOrObject(field) : hasBrackets(field);
    const others: readonly ColumnType[] = BOOLEAN.test(field) ? ["boolean"] : dateTypesOf(field);
    const types: readonly ColumnType[] = isJson ? ["json"] : others;
    this.#otherTypes =
      this.#first === undefined ? types : this.#otherTypes.filter((type) => types.includes(type));
    this.#first ??= { line, field };
  }

  /** The mark with which all fields are numbers, if they are not with the other. */
  get onlyMark(): DecimalMark | undefined {
    return this.#marks.size === 1 ? [...this.#marks][0] : undefined;
  }

  type(decimal: DecimalMark | undefined): ColumnType {
    const fits = decimal === undefined ? this.#marks.size > 0 : this.#marks.has(decimal);
    return fits && this.#hasNumbers ? "number" : "text";
  }

  /**
   * What the caller of a column of text may want to know.
   *
   * @param isGuess Whether nobody said that it is text.
   * @param totalLine Line of a record that adds up the others.
   */
  hints(isGuess: boolean, totalLine: number | undefined): string[] {
    const hints: string[] = [];
    if (this.#blank !== undefined) {
      const place = `around its values, as in line ${this.#blank.line}`;
      hints.push(`${this.name} has whitespace ${place}; --trim removes it`);
    }
    if (this.#formula !== undefined) {
      const { line, field } = this.#formula;
      hints.push(
        `${this.name} has a formula in line ${line}, ${JSON.stringify(field.slice(0, 40))}; --unescape stores only the text inside it`,
      );
    }
    if (isGuess && this.#exception !== undefined) {
      hints.push(...this.#whyText(this.#exception, totalLine));
    }
    return hints;
  }

  #whyText({ field, line }: Sighting, totalLine: number | undefined): string[] {
    const { name } = this;
    if (this.#otherTypes.length > 0)
      return [this.#conversionHint({ field, line }, this.#otherTypes)];
    const what = `${name} is stored as text because line ${line} has ${JSON.stringify(field.slice(0, 40))}`;
    // Codes such as 01234 are text for everybody.
    if (!this.#hasNumbers || /^\d+$/.test(field)) return [];
    if (line === totalLine) return [`${what}; without that line, it would be stored as numbers`];
    return /\d/.test(field)
      ? [`${what}; ${typeOption(name, "number")} rejects such records`]
      : [`${what}; --null TEXT treats that text as a missing value`];
  }

  /**
   * That the texts of a file which knows types hold something else.
   *
   * @param isCode Whether numbers among them are meant as texts.
   */
  textHints(isCode: boolean): string[] {
    if (this.#first === undefined) return [];
    if (this.#otherTypes.length > 0) return this.#whyText(this.#first, undefined);
    if (isCode || this.type(undefined) !== "number") return [];
    return [this.#conversionHint(this.#first, ["number"])];
  }

  /** Returns the hint for a column of strings that could all be read as one of `types`. */
  #conversionHint({ field, line }: Sighting, types: readonly ColumnType[]): string {
    const example = `${JSON.stringify(field.slice(0, 40))} in line ${line}`;
    return (
      `the values of ${this.name} look like ${LOOKS_LIKE[types.join()]} (${example}), but are stored as strings; ` +
      `to convert them, use ${typeOption(this.name, ...types)}`
    );
  }

  /** That a column of numbers may be one of dates. */
  serialHints(): string[] {
    if (!this.#areSerials || this.#first === undefined) return [];
    const { field, line } = this.#first;
    const day = dateOfSerial(Number(field.replace(",", ".")))!
      .toISOString()
      .slice(0, 10);
    return [
      `${this.name} has numbers such as ${field} in line ${line}, which spreadsheets show as ${day}; to store them as dates, use ${typeOption(this.name, "excel")}`,
    ];
  }

  /** That its numbers may be times since 1970. */
  unixHints(): string[] {
    if (this.#unix === undefined || this.#unix === null) return [];
    const { field, line, type } = this.#unix;
    const time = dateOfUnix(field.replace(",", "."), type, { losses: [] })!.toISOString();
    return [
      `${this.name} has numbers such as ${field} in line ${line}, ` +
        `which as a Unix timestamp is ${time}; to store them as dates, use ${typeOption(this.name, type)}`,
    ];
  }

  /** The mark where no column tells which one it is. */
  guessMark(delimiter: string): DecimalMark {
    if (this.#ambiguous === undefined) return ".";
    const { line, field } = this.#ambiguous;
    // Programs write points. Spreadsheets separate fields by semicolons where the comma is the decimal mark.
    if (field.includes(".") && delimiter !== ";") return ".";
    const [whole, part] = field.split(/[.,]/);
    throw new TransferFailure(
      `line ${line}: ${field} in column ${this.name} could mean ${whole}${part} or ${whole}.${part}\n` +
        `  specify the decimal separator with --decimal . or --decimal , or pass ${typeOption(this.name, "text")}`,
    );
  }
}
