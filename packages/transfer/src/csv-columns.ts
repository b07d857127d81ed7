import { ManyFields, closestName } from "@kvs/env/internal";
import { TransferFailure } from "./transfer-failure.ts";
import {
  SERIAL,
  dateOfSerial,
  dateOfUnix,
  dateTypesOf,
  isUnixType,
  isWrittenType,
  unixTypeOf,
  type UnixType,
  type WrittenType,
} from "./field-dates.ts";
import { hasBrackets, isListOrObject } from "./field-lists.ts";
import {
  type DecimalMark,
  SHORT_INTEGER,
  isExact,
  isNumber,
  isNumberLike,
  isNumberType,
  isReadableNumber,
  plainDigits,
} from "./field-numbers.ts";
import { type FieldReading, readBoolean, readObjectId } from "./field-values.ts";
import { type Typing, alignLists, typingOf } from "./column-typing.ts";
import { isTextFormula } from "./csv-fields.ts";
import { hasZone } from "./local-times.ts";
import { type Path, pathsOf } from "./nested-members.ts";
import type { ColumnType } from "./source-format.ts";
import { typeOption } from "./shell-word.ts";

const MARKS: readonly DecimalMark[] = [".", ","];

/** A column of a file of CSV. */
export interface Column extends FieldReading {
  /** Its name after renaming. */
  readonly field: string;
  /** Where its values go in a document. */
  readonly path: Path;
  /** Whether the caller has chosen its type. */
  readonly isChosen: boolean;
  /** Present if its fields may differ in type: each gets the first of these that fits, or stays a string. */
  readonly guesses?: readonly ColumnType[] | undefined;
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
  /** The zone of dates and times that name none, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined;
  /**
   * Returns the types that a field has in the collection, which a column of CSV takes if it can.
   *
   * @param isExport Whether the file has a column `_id`.
   */
  readonly storedTypes?: (field: string, isExport: boolean) => readonly ColumnType[];
}

/** A thousand to some, little more than one to others. */
const AMBIGUOUS = /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/;
/** What people write beside a number. A column of such fields is text, and the caller wants to know. */
const UNIT = /^[$€£¥]\s?|\s?[$€£¥%]$/;
/** Where a date is expected, so that numbers may be the days by which spreadsheets count. */
const DATE_NAME =
  /date|day|born|birth|shipped|delivered|created|updated|modified|expires|expiry|joined|hired|registered|ordered|published|started|ended|closed|deadline|since|until|datum|fecha|(?:^|[ _-])(?:at|on|due|start|end|when|time|timestamp|datetime)$/i;
const DATE_NAME_IN_CAMEL_CASE = /[a-z](?:At|On|Time)$/;
/** What else a time since 1970 is called. */
const UNIX_NAME = /epoch|unix|time|(?:^|[ ._-])(?:t|ts)(?:$|[ _-])/i;
/** What gets a hint. `T`, `F` and `no` are as often codes. */
const BOOLEAN = /^(?:[Tt]rue|TRUE|[Ff]alse|FALSE|t|f)$/;
/** How an export writes the values that it reads back without being told. */
const EXPORTED: ReadonlyMap<ColumnType, (field: string) => boolean> = new Map([
  ["objectId", (field: string) => readObjectId(field) !== undefined],
  ["boolean", (field: string) => /^(?:true|false)$/i.test(field)],
  ["date", (field: string) => /^\d{4}-\d\d-\d\d[T ]/.test(field) && hasZone(field)],
  ["json", hasBrackets],
]);
/** What the last row of a report says that adds up the others. */
const TOTAL =
  /^(?:(?:grand |sub-?)?totals?|sum|sums|summe|gesamt|gesamtsumme|insgesamt|totale|somme|suma|итого|всего|合计|合計)\s*:?$/i;
/** The share by which rounding may have changed a sum. */
const SUM_TOLERANCE = 1e-4;

/** An e-mail address, a URL or a UUID. */
const VALUE = /^\S+@[^\s.@]+\.\S+$|^[a-z]+:\/\/|^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Whether names of columns look like names. */
export function hasNames(columns: readonly Column[]): boolean {
  return !columns.some(
    ({ name }) => isNumberLike(name) || VALUE.test(name) || dateTypesOf(name).length > 0,
  );
}

/** Finds the types of columns from all their fields, with memory for one field a column. */
export class ColumnSurvey {
  readonly #columns: readonly ColumnNotes[];
  readonly #wishes: ColumnWishes;
  readonly #paths: readonly Path[];
  /** A file with a column `_id` is taken for an export, even if somebody has edited it. */
  readonly #isExport: boolean;
  #last: { readonly fields: readonly string[]; readonly line: number } | undefined;

  /** @throws {TransferFailure} if the caller named a column that is not there. */
  constructor(names: readonly string[], wishes: ColumnWishes) {
    const fields = names.map((name) => wishes.renames.get(name) ?? name);
    const unknown =
      [...wishes.renames.keys()].find((name) => !names.includes(name)) ??
      [...wishes.types.keys()].find((name) => !["*", ...names, ...fields].includes(name));
    if (unknown !== undefined) {
      const closest = closestName(unknown, names);
      const hint =
        closest === undefined ? `the columns are ${names.join(", ")}` : `did you mean ${closest}?`;
      throw new TransferFailure(`there is no column ${unknown}; ${hint}`);
    }
    this.#wishes = wishes;
    this.#paths = pathsOf(fields);
    this.#isExport = names.includes("_id") && !wishes.renames.has("_id");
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
   * The columns with the types that column-typing.ts gives them.
   *
   * @param isWhole Whether the last record was seen.
   * @throws {TransferFailure} if numbers may be read in two ways.
   */
  columns(delimiter: string, isWhole: boolean): Column[] {
    const marks = new Set(this.#columns.flatMap(({ shownMark }) => shownMark ?? []));
    // An export writes points, whatever its strings look like.
    const isAsExported = this.#isExport && delimiter === ",";
    const usual = marks.size === 1 && !isAsExported ? [...marks][0] : undefined;
    const total = isWhole ? this.#total() : undefined;
    const typings = alignLists(
      this.#columns.map((column, at) =>
        typingOf(column, this.#paths[at]!, this.#wishes, this.#isExport),
      ),
      this.#paths,
      this.#columns,
    );
    return this.#columns.map((column, at) => {
      const { name } = column;
      const { timeZone, renames } = this.#wishes;
      const { source, type, guesses } = typings[at]!;
      const field = renames.get(name) ?? name;
      const isChosen = source === "chosen";
      const own = this.#hintsOn(column, typings[at]!, total?.line);
      const hints = total?.at === at ? [total.hint, ...own] : own;
      const read = {
        name,
        field,
        path: this.#paths[at]!,
        timeZone,
        isChosen,
        hints,
        type,
        guesses,
      };
      const decimal = this.#wishes.decimal ?? column.onlyMark ?? usual;
      return { ...read, ...numberSyntaxOf(column, typings[at]!, decimal, delimiter) };
    });
  }

  #hintsOn(column: ColumnNotes, { type, source }: Typing, totalLine: number | undefined): string[] {
    const isGuess = source === "file" || source === "collection";
    const unix = isGuess ? column.unixHints() : [];
    if (hasDecimals(type)) return isGuess ? [...unix, ...column.serialHints()] : [];
    if (!isGuess || type !== "text") return column.hints(false, totalLine);
    const numbers = column.numberHints(this.#wishes.decimal, source === "collection");
    const hints = [...unix, ...column.hints(true, totalLine)];
    // An import does not change the type of stored ids.
    const isId = this.#wishes.renames.get(column.name) === "_id";
    return [...hints, ...numbers.map((hint) => (isId ? `${hint} with an empty collection` : hint))];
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

/** @param mark The decimal mark, if the caller or the file has told it. */
function numberSyntaxOf(
  column: ColumnNotes,
  { type, guesses = [type], wholes }: Typing,
  mark: DecimalMark | undefined,
  delimiter: string,
): Pick<Column, "decimal" | "wholes"> {
  if (!guesses.some(hasDecimals)) return { decimal: mark ?? "." };
  const decimal = mark ?? column.guessMark(delimiter);
  return { decimal, wholes: wholes ?? (column.hasFractions(decimal) ? "double" : "int") };
}

function hasDecimals(type: ColumnType): boolean {
  return isNumberType(type) || type === "excel" || isUnixType(type);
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
export class ColumnNotes extends ManyFields {
  readonly name: string;
  /** The marks with which all numbers so far can be read. */
  readonly #marks = new Set<DecimalMark>(MARKS);
  #hasNumbers = false;
  /** Whether a number so far has a fraction, and whether one is negative. */
  #hasFractions = false;
  #hasNegatives = false;
  /** Whether a number shows the decimal mark. `1.` does not, since it may be an ordinal. */
  #showsMark = false;
  /** Whether a field so far is no number, apart from having too many digits. */
  #hasText = false;
  /** The first integer with a plus sign, which may be a phone number. */
  #plus: Sighting | undefined;
  #areBooleans = true;
  /** The types whose exported values look like all fields so far. */
  #exportedTypes: readonly ColumnType[] = [...EXPORTED.keys()];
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
    super();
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
    if (SHORT_INTEGER.test(field)) {
      this.#hasNumbers = true;
      this.#add(Number(field), line);
      return;
    }
    const marks = MARKS.filter((mark) => isReadableNumber(field, mark));
    const [mark] = marks;
    if (mark === undefined) {
      this.#hasNumbers ||= isNumberLike(field.replace(UNIT, ""));
      this.#hasText = true;
      this.#exception ??= { line, field };
      return;
    }
    this.#noteNumber({ field, line }, mark, marks.length === 1);
  }

  /** @param isOnlyMark Whether the field is no number with the other mark. */
  #noteNumber(sighting: Sighting, mark: DecimalMark, isOnlyMark: boolean): void {
    const { field, line } = sighting;
    if (isOnlyMark) this.#marks.delete(mark === "." ? "," : ".");
    if (isOnlyMark && !field.endsWith(mark)) this.#showsMark = true;
    if (field.startsWith("+")) this.#plus ??= sighting;
    this.#noteFit(sighting, mark);
    const digits = plainDigits(field, mark);
    // Which mark an ambiguous number has is known only at the end.
    if (AMBIGUOUS.test(field)) this.#ambiguous ??= sighting;
    else if (/[.eE]/.test(digits)) this.#hasFractions = true;
    this.#add(Number(digits), line);
  }

  /** Notes whether a readable number allows its column to be taken for numbers. */
  #noteFit(sighting: Sighting, mark: DecimalMark): void {
    const isPlain = isNumber(sighting.field, mark);
    this.#hasNumbers ||= isPlain;
    this.#hasText ||= !isPlain || this.#marks.size === 0;
    if (this.#hasText || !isExact(sighting.field, mark)) this.#exception ??= sighting;
  }

  /** Of JSON, it also gets the numbers. */
  noteUnix(field: string, line: number): void {
    if (this.#unix === null) return;
    const type = unixTypeOf(field);
    if (type === undefined || type !== (this.#unix?.type ?? type)) this.#unix = null;
    else this.#unix ??= { line, field, type };
  }

  #add(number: number, line: number): void {
    this.#hasNegatives ||= number < 0;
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
    this.#areBooleans &&= readBoolean(field) !== undefined;
    if (this.#exportedTypes.length > 0)
      this.#exportedTypes = this.#exportedTypes.filter((type) => EXPORTED.get(type)!(field));
    if (this.#first !== undefined && this.#otherTypes.length === 0) return;
    // To parse every list would double the time of an import of vectors.
    const isJson = this.#first === undefined ? isListOrObject(field) : hasBrackets(field);
    const dateTypes = this.#first && this.#otherTypes.filter(isWrittenType);
    const others: readonly ColumnType[] = BOOLEAN.test(field)
      ? ["boolean"]
      : dateTypesOf(field, dateTypes);
    const types: readonly ColumnType[] = isJson ? ["json"] : others;
    this.#otherTypes =
      this.#first === undefined ? types : this.#otherTypes.filter((type) => types.includes(type));
    this.#first ??= { line, field };
  }

  /** The mark with which all fields are numbers, if they are not with the other. */
  get onlyMark(): DecimalMark | undefined {
    return this.#marks.size === 1 ? [...this.#marks][0] : undefined;
  }

  /** The mark that a column of numbers shows, and that the file's other columns probably have too. */
  get shownMark(): DecimalMark | undefined {
    return this.#showsMark && this.#exception === undefined ? this.onlyMark : undefined;
  }

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  /** Whether a number has a fraction or an exponent. */
  hasFractions(decimal: DecimalMark): boolean {
    return this.#hasFractions || this.#ambiguous?.field.includes(decimal) === true;
  }

  /** The type with which all fields are dates, if there is just one. */
  get dateType(): WrittenType | undefined {
    const [type, other] = this.#otherTypes.filter(isWrittenType);
    return other === undefined ? type : undefined;
  }

  type(decimal: DecimalMark | undefined): ColumnType {
    const isQuantity = this.#hasFractions || this.#hasNegatives || this.#ambiguous !== undefined;
    const mayBePhones = this.#plus !== undefined && !isQuantity;
    return this.#areNumbers(decimal) && this.#exception === undefined && !mayBePhones
      ? "number"
      : "text";
  }

  #areNumbers(decimal: DecimalMark | undefined): boolean {
    return (
      this.#hasNumbers && !this.#hasText && (decimal === undefined || this.#marks.has(decimal))
    );
  }

  /** The type of a column of an export. Ids are numbers only if they are integers: `1.1` and `1.10` are two ids. */
  exportedType(decimal: DecimalMark | undefined, isId: boolean): ColumnType {
    if (this.isEmpty) return "text";
    const written = this.#exportedTypes.find(
      (type) => type === "objectId" || type === "boolean" || this.#otherTypes.includes(type),
    );
    if (written !== undefined) return written;
    const hasMarks = this.#marks.size < MARKS.length || this.#ambiguous !== undefined;
    return isId && (hasMarks || this.#hasFractions) ? "text" : this.type(decimal);
  }

  /** The type with which all fields become values of a stored type; `undefined` if some do not. */
  readAs(stored: ColumnType, decimal: DecimalMark | undefined): ColumnType | undefined {
    if (stored === "date") return this.dateType;
    if (stored === "boolean") return this.#areBooleans ? stored : undefined;
    if (!isNumberType(stored))
      return this.exportedType(decimal, false) === stored ? stored : undefined;
    return this.#areNumbers(decimal) ? this.#readAsNumber(stored, decimal) : undefined;
  }

  #readAsNumber(stored: ColumnType, decimal: DecimalMark | undefined): ColumnType | undefined {
    if (stored === "decimal") return stored;
    if (stored === "long" && !this.hasFractions(decimal ?? this.onlyMark ?? ".")) return stored;
    if (this.#exception !== undefined) return undefined;
    return stored === "long" ? "number" : stored;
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

  /**
   * That a column of numbers is stored as text.
   *
   * @param isAsStored Whether that is because the collection has strings there.
   */
  numberHints(decimal: DecimalMark | undefined, isAsStored: boolean): string[] {
    // Phone numbers are longer.
    const isSigned = this.#plus !== undefined && this.#plus.field.length < 5 && !this.#hasText;
    if (this.type(decimal) !== "number" && !isSigned) return [];
    const option = typeOption(this.name, "number");
    if (isAsStored)
      return [
        `${this.name} is stored as text, as in the existing documents; for numbers, use ${option}`,
      ];
    return [this.#conversionHint(this.#plus ?? this.#first!, ["number"])];
  }

  #whyText({ field, line }: Sighting, totalLine: number | undefined): string[] {
    const { name } = this;
    if (this.#otherTypes.length > 0)
      return [this.#conversionHint({ field, line }, this.#otherTypes)];
    const what = `${name} is stored as text because line ${line} has ${JSON.stringify(field.slice(0, 40))}`;
    // Codes such as 01234 are text for everybody.
    if (!this.#hasNumbers || /^\d+$/.test(field)) return [];
    if (line === totalLine) return [`${what}; without that line, it would be stored as numbers`];
    const asNumber = typeOption(name, "number");
    if (this.#areNumbers(undefined))
      return [
        `${what}; ${asNumber} rounds it, and ${typeOption(name, "decimal")} keeps its digits`,
      ];
    if (this.#marks.size > 0 && MARKS.some((mark) => isReadableNumber(field, mark)))
      return [`${what}; ${asNumber} reads it as a number`];
    return /\d/.test(field)
      ? [`${what}; ${asNumber} rejects such records`]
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
