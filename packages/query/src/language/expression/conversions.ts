/** Values of one type as values of another. Each function gives `undefined` where there is no such value. */
import {
  Binary,
  DATE_MAX_MS,
  Decimal128,
  type DocumentValue,
  ObjectId,
  type RegularExpression,
  Timestamp,
  bsonTypeOf,
  entriesOf,
  isDate,
  isDocument,
  toDate,
  toExact,
} from "@kvs/codec/internal";
import {
  asDouble,
  checkedLong,
  isInt,
  isNumber,
  numberType,
  roundedLong,
  toDecimal,
  toDouble,
} from "./arithmetic.ts";
import { bytesToText } from "./binary-text.ts";
import { UTC } from "./calendar.ts";
import { ISO_FORMAT, formatDate, parseDate } from "./date-text.ts";
import {
  decimalInfinity,
  decimalNaN,
  decimalOf,
  doubleToDecimal,
  isZero,
  quantize,
} from "./decimal.ts";
import { isArray } from "./evaluation.ts";

/** Characters of a text that is read as a number: `BigInt` takes more than linear time. */
const NUMBER_TEXT_MAX = 1000;

export function longOf(value: DocumentValue, base = 10): bigint | undefined {
  if (typeof value === "boolean") return BigInt(value);
  if (isDate(value)) return BigInt(value.getTime());
  if (isNumber(value)) return roundedLong(value, "zero");
  return typeof value === "string" && value.length <= NUMBER_TEXT_MAX
    ? parseLong(value, base)
    : undefined;
}

function parseLong(text: string, base: number): bigint | undefined {
  const [, sign, digits = ""] = /^([+-]?)([\da-f]+)$/i.exec(text) ?? [];
  let magnitude = 0n;
  for (const digit of digits) {
    const worth = Number.parseInt(digit, base);
    if (Number.isNaN(worth)) return undefined;
    magnitude = magnitude * BigInt(base) + BigInt(worth);
  }
  return sign === undefined ? undefined : checkedLong(sign === "-" ? -magnitude : magnitude);
}

export function doubleOf(value: DocumentValue): DocumentValue | undefined {
  if (typeof value === "boolean" || isDate(value)) return asDouble(Number(value));
  if (isNumber(value) && !(value instanceof Decimal128)) return asDouble(toDouble(value));
  const decimal = decimalFrom(value);
  if (decimal === undefined) return undefined;
  const parts = decimal.toParts();
  const double =
    typeof value === "string" && parts.kind === "finite" ? Number(value) : toDouble(decimal);
  const isLost =
    parts.kind === "finite" && !isZero(parts) && (double === 0 || !Number.isFinite(double));
  return isLost ? undefined : asDouble(double);
}

export function decimalFrom(value: DocumentValue): Decimal128 | undefined {
  if (typeof value === "boolean" || isDate(value)) return toDecimal(BigInt(Number(value)));
  if (isNumber(value)) return toDecimal(value);
  return typeof value === "string" && value.length <= NUMBER_TEXT_MAX
    ? parseDecimal(value)
    : undefined;
}

function parseDecimal(text: string): Decimal128 | undefined {
  const isNegative = text.startsWith("-");
  if (/^[+-]?nan$/i.test(text)) return decimalNaN();
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return decimalInfinity(isNegative);
  const match = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,9}))?$/i.exec(text);
  if (match === null) return undefined;
  const [, whole, fraction = "", exponent = 0] = match;
  const coefficient = BigInt(whole + fraction);
  const decimal = decimalOf(isNegative, coefficient, Number(exponent) - fraction.length);
  const parts = decimal.toParts();
  return parts.kind === "finite" && isZero(parts) === (coefficient === 0n) ? decimal : undefined;
}

export function dateOf(value: DocumentValue): Date | undefined {
  if (isDate(value)) return value;
  if (value instanceof ObjectId) return value.getTimestamp();
  if (value instanceof Timestamp) return toDate(value.t * 1000);
  const isMs = isNumber(value) && !isInt(value);
  const ms =
    typeof value === "string"
      ? parseDate(value, undefined, UTC)
      : Number(isMs ? longOf(value) : NaN);
  return ms !== undefined && Math.abs(ms) <= DATE_MAX_MS ? toDate(ms) : undefined;
}

/**
 * Arrays and objects become JSON; they must have been weighed.
 *
 * @param doubleDigits Write doubles as C's `%g` does. Default: with as many digits as tell them apart.
 */
export function textOf(
  value: DocumentValue,
  { doubleDigits }: { doubleDigits?: number } = {},
): string | undefined {
  if (isArray(value) || isDocument(value)) return jsonOf(value);
  if (isDate(value)) return formatDate(value.getTime(), ISO_FORMAT, 0);
  if (isNumber(value) && numberType(value) === "double")
    return doubleText(toDouble(value), doubleDigits);
  if (value instanceof Timestamp) return `Timestamp(${value.t}, ${value.i})`;
  const binary = binaryFrom(value);
  return binary === undefined ? plainText(value) : bytesToText(binary, "auto");
}

function plainText(value: DocumentValue): string {
  const type = bsonTypeOf(value);
  if (type === "minKey" || type === "maxKey") return `M${type.slice(1)}`;
  return String(
    type === "regex" ? (toExact(value) as RegularExpression) : (value as string | ObjectId),
  );
}

export function objectIdFrom(value: DocumentValue): ObjectId | undefined {
  if (value instanceof ObjectId) return value;
  return typeof value === "string" && /^[\da-f]{24}$/i.test(value)
    ? new ObjectId(value)
    : undefined;
}

export function binaryFrom(value: DocumentValue | undefined): Binary | undefined {
  if (value instanceof Uint8Array) return new Binary(value);
  return value instanceof Binary ? value : undefined;
}

function doubleText(value: number, digits: number | undefined): string {
  if (!Number.isFinite(value))
    return digits === undefined ? String(value) : String(value).toLowerCase().replace("inity", "");
  if (value === 0) return Object.is(value, -0) ? "-0" : "0";
  const [mantissa, power] = exponential(value, digits).split("e") as [string, string];
  if (Number(power) >= -4 && Number(power) < (digits ?? 16))
    return String(Number(`${mantissa}e${power}`));
  return `${mantissa}e${power[0]}${power.slice(1).padStart(2, "0")}`;
}

function exponential(value: number, digits: number | undefined): string {
  if (digits === undefined) return value.toExponential();
  // `toExponential` rounds a tie up, C to the even digit.
  const power = Number(value.toExponential().split("e")[1]);
  const rounded = toDouble(quantize(doubleToDecimal(value, 34), power + 1 - digits, "even")!);
  return rounded.toExponential(digits - 1).replace(/\.?0*e/, "e");
}

function jsonOf(value: DocumentValue): string | undefined {
  if (isArray(value)) return joined("[", value.map(jsonOf), "]");
  if (isDocument(value)) {
    const members = entriesOf(value).map(([name, member]) =>
      joined(`${JSON.stringify(name)}:`, [jsonOf(member)], ""),
    );
    return joined("{", members, "}");
  }
  const text = textOf(value);
  const isBare =
    value === null || typeof value === "boolean" || (isNumber(value) && /\d/.test(text!));
  return isBare || text === undefined ? text : JSON.stringify(text);
}

function joined(
  before: string,
  parts: readonly (string | undefined)[],
  after: string,
): string | undefined {
  return parts.includes(undefined) ? undefined : before + parts.join(",") + after;
}
