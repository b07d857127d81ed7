/** How numbers are written in files, and the values that they become. */
import { Decimal128, Double, type ReadNotes, bsonTypeOf, exactNumber } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { ColumnType } from "./source-format.ts";

export type DecimalMark = "." | ",";
export type NumberType = Extract<ColumnType, "number" | "double" | "long" | "decimal">;

/**
 * What a whole number becomes in a column of the type `number`. With "as-written", `7` is an int and
 * `7.0` a double, as in JSON.
 */
export type WholeNumbers = "int" | "double" | "as-written";

/**
 * @param whole The digits before the decimal mark, if they are not grouped.
 * @param separators What may separate the thousands, besides apostrophes and no-break spaces.
 */
function numberPattern(mark: DecimalMark, whole: string, separators: string): RegExp {
  const plain = `(?:${whole}(?:[${mark}]\\d*)?|[${mark}]\\d+)(?:[eE][+-]?\\d+)?`;
  const grouped = `[1-9]\\d{0,2}([${separators}'’\\u00A0\\u202F])\\d{3}(?:\\1\\d{3})*`;
  return new RegExp(`^[+-]?(?:${plain}|${grouped}(?:[${mark}]\\d+)?)$`);
}

/** What is taken for a number without being asked. `007` and `123 456` are as often codes. */
const NUMBERS: Readonly<Record<DecimalMark, RegExp>> = {
  ".": numberPattern(".", "(?:0|[1-9]\\d*)", ","),
  ",": numberPattern(",", "(?:0|[1-9]\\d*)", "."),
};
/** What a column reads once it is known to hold numbers. */
const READABLE_NUMBERS: Readonly<Record<DecimalMark, RegExp>> = {
  ".": numberPattern(".", "\\d+", ", "),
  ",": numberPattern(",", "\\d+", ". "),
};
/** 12E4 is a code; programs write 1.2e5 or 12E+4. */
const CODE = /^[+-]?\d+[eE]\d+$/;
/** An integer that needs no conversion and is exact. Most numbers in files are of this kind. */
export const SHORT_INTEGER: RegExp = /^(?:0|-?[1-9]\d{0,14})$/;
/** As JavaScript, Python and PostgreSQL write them. */
const NOT_FINITE = /^(?:nan|[+-]?inf(?:inity)?)$/i;
/** So many digits are kept exactly without a closer look. */
const SHORT = 15;

export function isNumberType(type: ColumnType | undefined): type is NumberType {
  return type === "number" || type === "double" || type === "long" || type === "decimal";
}

/** Whether a field is written as a number, with one of both marks. */
export function isNumberLike(field: string): boolean {
  return isNumber(field, ".") || isNumber(field, ",");
}

/** Whether a field is a number, and does not look like a code. */
export function isNumber(text: string, decimal: DecimalMark): boolean {
  const field = withAscii(text);
  return NUMBERS[decimal].test(field) && !CODE.test(field);
}

/** Whether a field can be read as a number, although it may look like a code. */
export function isReadableNumber(field: string, decimal: DecimalMark): boolean {
  return READABLE_NUMBERS[decimal].test(withAscii(field));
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

/** A readable number in JSON's spelling. */
export function plainDigits(field: string, decimal: DecimalMark): string {
  if (decimal === "." && /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/.test(field)) return field;
  return withAscii(field)
    .replaceAll(decimal === "." ? /[, '’\u00A0\u202F]/g : /[. '’\u00A0\u202F]/g, "")
    .replace(",", ".")
    .replace(/^\+?(-?)0*(?=[\d.])/, "$1")
    .replace(/(?<!\d)\./, "0.")
    .replace(/\.(?!\d)/, ".0");
}

/** Whether a number keeps all digits of a field. */
export function isExact(field: string, decimal: DecimalMark): boolean {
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
 * The value of a field in a column of numbers; `undefined` if the field is no number of that type.
 *
 * @throws {UnfitValue} if the number is out of range.
 */
export function readNumber(
  field: string,
  type: NumberType,
  { decimal, wholes }: { readonly decimal: DecimalMark; readonly wholes?: WholeNumbers },
  notes: ReadNotes,
): number | bigint | Double | Decimal128 | undefined {
  if (!isReadableNumber(field, decimal)) return readNotFinite(field, type);
  const digits = plainDigits(field, decimal);
  if (type === "decimal") return readDecimal(digits);
  if (type === "long") return readLong(digits);
  const exact = exactNumber(digits, notes);
  if (typeof exact === "bigint" && type === "number") return exact;
  const value = toDouble(exact, digits, notes);
  const isDouble =
    type === "double" || wholes === "double" || (wholes === "as-written" && /[.eE]/.test(digits));
  return isDouble && bsonTypeOf(value) === "int" ? new Double(value) : value;
}

function toDouble(exact: number | bigint, digits: string, notes: ReadNotes): number {
  const value = Number(exact);
  if (typeof exact === "bigint" && BigInt(value) !== exact)
    notes.losses.push(`${digits} is kept as ${value}`);
  // -0.00 is what is left of a rounded amount, but an export writes the negative zero as -0.
  return value === 0 && digits !== "-0" ? 0 : value;
}

function readNotFinite(field: string, type: NumberType): number | Decimal128 | undefined {
  if ((type !== "double" && type !== "decimal") || !NOT_FINITE.test(field)) return undefined;
  const value = Number(field.replace(/inf.*/i, "Infinity"));
  return type === "double" ? value : new Decimal128(String(value));
}

function readDecimal(digits: string): Decimal128 | undefined {
  try {
    return new Decimal128(digits);
  } catch (error) {
    if (isKvsError(error, "CODEC_UNSUPPORTED")) return undefined;
    throw error;
  }
}

function readLong(digits: string): bigint | undefined {
  const whole = /^(-?\d{1,20})(?:\.0+)?$/.exec(digits)?.[1];
  if (whole === undefined) return undefined;
  const value = BigInt(whole);
  return value >= -(2n ** 63n) && value < 2n ** 64n ? value : undefined;
}
