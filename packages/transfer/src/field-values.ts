/** Converts between the text of a field and the value of a document. */
import {
  type DocumentValue,
  ObjectId,
  type ReadNotes,
  UnfitValue,
  bsonTypeOf,
  isDate,
  parseIsoDate,
  toJson,
} from "@kvs/codec/internal";
import {
  DATE_EXAMPLES,
  type DateType,
  SERIAL,
  dateOfSerial,
  dateOfUnix,
  isUnixType,
  readDate,
  unixTypeOf,
} from "./field-dates.ts";
import { hasBrackets, readJsonField } from "./field-lists.ts";
import {
  type DecimalMark,
  type WholeNumbers,
  isNumber,
  isNumberType,
  isReadableNumber,
  plainDigits,
  readNumber,
} from "./field-numbers.ts";
import { fromLocalTime, hasZone } from "./local-times.ts";
import { typeOption } from "./shell-word.ts";
import type { ColumnType } from "./source-format.ts";

/** How the fields of a column, or the strings of a field in JSON, are read. */
export interface FieldReading {
  readonly name: string;
  readonly type: ColumnType;
  readonly decimal: DecimalMark;
  readonly wholes?: WholeNumbers;
  /** The zone of times that name none. Default: UTC. */
  readonly timeZone?: string | undefined;
}

/** The spellings of databases, of forms, and of spreadsheets in the most common languages. */
const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ..."true t yes y on 1 wahr vrai verdadero".split(" ").map((word) => [word, true] as const),
  ..."false f no n off 0 falsch faux falso".split(" ").map((word) => [word, false] as const),
]);
/** The digits alone, as mongoexport and mongosh wrap them, or as an export for spreadsheets does. */
const OBJECT_ID = /^(?:ObjectId\(["']?|=")?([\da-f]{24})["']?\)?$/i;

/**
 * The value of a field.
 *
 * @throws {UnfitValue} if it is none of its column's type.
 */
export function valueOf(field: string, reading: FieldReading, notes: ReadNotes): DocumentValue {
  const { name, type } = reading;
  const value = readField(field, type, reading, notes);
  if (value !== undefined) return value;
  const shown = JSON.stringify(field.slice(0, 200));
  if (type in DATE_EXAMPLES) {
    const example = DATE_EXAMPLES[type as DateType];
    throw new UnfitValue(
      `${shown} is not a valid date like ${example}${adviceOnDate(field, type)}`,
    );
  }
  const advice = `${typeOption(name, "text")} keeps it as a string`;
  throw new UnfitValue(`${shown} in column ${name} is not ${describeType(type)}; ${advice}`);
}

export function describeType(type: ColumnType): string {
  if (type === "json") return "valid JSON";
  if (type === "objectId") return "an ObjectId";
  return type in DATE_EXAMPLES ? "a date" : `a ${type}`;
}

/**
 * The value of a field in the first of some types that it plainly has; `undefined` if it has none.
 * Nobody has asked for these types, so a code such as `007` is no number here.
 */
export function guessValue(
  field: string,
  types: readonly ColumnType[],
  reading: FieldReading,
  notes: ReadNotes,
): DocumentValue | undefined {
  const { decimal } = reading;
  for (const type of types) {
    if (type === "json" && !hasBrackets(field)) continue;
    if (isNumberType(type) && !isNumber(field, decimal) && isReadableNumber(field, decimal))
      continue;
    try {
      const value = readField(field, type, reading, notes);
      if (value !== undefined) return value;
    } catch (error) {
      if (!(error instanceof UnfitValue)) throw error;
    }
  }
  return undefined;
}

/** The text that an export writes for a value, before it is escaped or quoted. */
export function fieldOf(value: DocumentValue): string {
  if (value === null) return "";
  if (typeof value === "string") return value;
  if (isDate(value)) return value.toISOString();
  const json = toJson(value);
  // Numbers and ids are written without the wrapper that tells their type in JSON.
  return /^\{"\$(?:oid|bigint|number\w*)":"([^"]*)"\}$/.exec(json)?.[1] ?? json;
}

/** The type of column that reads a value back from `fieldOf`. An int has the type `number`. */
export function columnTypeOf(value: DocumentValue): ColumnType {
  const type = bsonTypeOf(value);
  if (type === "string") return "text";
  if (type === "int") return "number";
  if (type === "bool") return "boolean";
  const isSame = type === "double" || type === "long" || type === "decimal";
  return isSame || type === "date" || type === "objectId" ? type : "json";
}

export function readBoolean(field: string): boolean | undefined {
  return BOOLEANS.get(field.toLowerCase());
}

export function readObjectId(field: string): ObjectId | undefined {
  const hex = OBJECT_ID.exec(field)?.[1];
  return hex === undefined ? undefined : new ObjectId(hex);
}

function readField(
  field: string,
  type: ColumnType,
  reading: FieldReading,
  notes: ReadNotes,
): DocumentValue | undefined {
  if (type === "text") return field;
  if (isNumberType(type)) return readNumber(field, type, reading, notes);
  if (type === "boolean") return readBoolean(field);
  if (type === "objectId") return readObjectId(field);
  if (type === "json") return readJsonField(field, notes);
  const date = attemptDate(field, type, reading.decimal, notes);
  const { timeZone } = reading;
  if (date === undefined || timeZone === undefined) return date;
  return isUnixType(type) || hasZone(field) ? date : fromLocalTime(date, timeZone, notes);
}

function adviceOnDate(field: string, type: ColumnType): string {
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
    const date = readDate(field, type, notes);
    if (date !== undefined || type !== "date") return date;
    return parseIsoDate(field.replace(/^(\d{4})(\d\d)(\d\d)$/, "$1-$2-$3"), notes);
  } catch (error) {
    if (error instanceof UnfitValue) return undefined;
    throw error;
  }
}
