/**
 * Numbers of MongoDB's four types, as exact values, and its rules for the type of a result: the wider of the two,
 * in the order int, long, double, decimal. An int that overflows becomes a long.
 */
import { Decimal128, Double } from "@kvs/codec";
import {
  type Rounding,
  addDecimals,
  decimalToInteger,
  divideDecimals,
  doubleToDecimal,
  integerToDecimal,
  multiplyDecimals,
  withSign,
} from "./decimal.ts";

export type NumberValue = number | bigint | Double | Decimal128;

export type NumberType = "int" | "long" | "double" | "decimal";

/** The sum; `undefined` where a long overflows. */
export function addNumbers(left: NumberValue, right: NumberValue): NumberValue | undefined {
  const type = widerType(left, right);
  if (type === "int") return intOrLong((left as number) + (right as number));
  if (type === "double") return asDouble(toDouble(left) + toDouble(right));
  if (type === "long") return checkedLong(toBigInt(left) + toBigInt(right));
  return addDecimals(toDecimal(left), toDecimal(right));
}

/** The difference; `undefined` where a long overflows. */
export function subtractNumbers(left: NumberValue, right: NumberValue): NumberValue | undefined {
  const type = widerType(left, right);
  if (type === "int") return intOrLong((left as number) - (right as number));
  if (type === "double") return asDouble(toDouble(left) - toDouble(right));
  if (type === "long") return checkedLong(toBigInt(left) - toBigInt(right));
  const subtracted = toDecimal(right);
  const { kind, isNegative } = subtracted.toParts();
  return addDecimals(
    toDecimal(left),
    kind === "nan" ? subtracted : withSign(subtracted, !isNegative),
  );
}

/** The product; `undefined` where a long overflows. */
export function multiplyNumbers(left: NumberValue, right: NumberValue): NumberValue | undefined {
  const type = widerType(left, right);
  if (type === "double") return asDouble(toDouble(left) * toDouble(right));
  if (type === "decimal") return multiplyDecimals(toDecimal(left), toDecimal(right));
  if (type === "int") {
    const product = (left as number) * (right as number);
    if ((product | 0) === product) return product | 0;
  }
  return checkedLong(toBigInt(left) * toBigInt(right));
}

export function isNumber(value: unknown): value is NumberValue {
  return (
    typeof value === "number" ||
    typeof value === "bigint" ||
    value instanceof Double ||
    value instanceof Decimal128
  );
}

export function isInt(value: unknown): value is number {
  return typeof value === "number" && (value | 0) === value && (value !== 0 || 1 / value > 0);
}

export function numberType(value: NumberValue): NumberType {
  if (typeof value === "number") return isInt(value) ? "int" : "double";
  if (typeof value === "bigint") return "long";
  return value instanceof Double ? "double" : "decimal";
}

export function widerType(left: NumberValue, right: NumberValue): NumberType {
  const [a, b] = [numberType(left), numberType(right)];
  return a === b || WIDTHS[a] > WIDTHS[b] ? a : b;
}

const WIDTHS: Readonly<Record<NumberType, number>> = { int: 0, long: 1, double: 2, decimal: 3 };

/** The nearest double. */
export function toDouble(value: NumberValue): number {
  if (typeof value === "number") return value;
  if (typeof value === "bigint") return Number(value);
  return value instanceof Double ? value.value : Number(value.toString());
}

/** The number as MongoDB's arithmetic takes it beside a decimal: of a double, 15 digits. */
export function toDecimal(value: NumberValue): Decimal128 {
  if (value instanceof Decimal128) return value;
  if (typeof value === "bigint" || isInt(value)) return integerToDecimal(BigInt(value));
  return doubleToDecimal(toDouble(value), 15);
}

/** The exact value of type double. */
export function asDouble(value: number): number | Double {
  return isInt(value) ? new Double(value) : value;
}

/** An int if the integer fits one, else a long. */
export function intOrLong(value: number | bigint): number | bigint {
  return value >= -0x8000_0000 && value <= 0x7fff_ffff ? Number(value) | 0 : BigInt(value);
}

/** The integer if it fits a long. */
export function checkedLong(value: bigint): bigint | undefined {
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** The number as a long, if it has no fraction and fits. */
export function exactLong(value: unknown): bigint | undefined {
  if (!isNumber(value)) return undefined;
  const floor = roundedLong(value, "floor");
  return floor === roundedLong(value, "ceiling") ? floor : undefined;
}

/** The number as an int, if it has no fraction and fits. */
export function exactInt(value: unknown): number | undefined {
  if (isInt(value)) return value;
  const long = exactLong(value);
  const narrowed = long === undefined ? undefined : intOrLong(long);
  return typeof narrowed === "number" ? narrowed : undefined;
}

/** The number rounded to a long; `undefined` for NaN and what does not fit. */
export function roundedLong(value: NumberValue, rounding: Rounding): bigint | undefined {
  if (typeof value === "bigint") return checkedLong(value);
  const double = value instanceof Decimal128 ? undefined : toDouble(value);
  if (double === undefined) {
    const integer = decimalToInteger(value as Decimal128, rounding);
    return integer === undefined ? undefined : checkedLong(integer);
  }
  return Number.isFinite(double) ? checkedLong(BigInt(roundDouble(double, rounding))) : undefined;
}

/** The integer next to a double. */
export function roundDouble(value: number, rounding: Rounding): number {
  if (rounding === "zero") return Math.trunc(value);
  if (rounding === "floor") return Math.floor(value);
  if (rounding === "ceiling") return Math.ceil(value);
  const away = Math.sign(value) * Math.round(Math.abs(value));
  const isOddTie = Math.abs(away - value) === 0.5 && away % 2 !== 0;
  return rounding === "even" && isOddTie ? Math.trunc(value) : away;
}

/** @param value An int or a long. */
export function toBigInt(value: NumberValue): bigint {
  return BigInt(value as number | bigint);
}

/** `$add` of two numbers: where a long overflows, a double. */
export function plus(left: NumberValue, right: NumberValue): NumberValue {
  return addNumbers(left, right) ?? asDouble(toDouble(left) + toDouble(right));
}

/** `$subtract` of two numbers: where a long overflows, a double. */
export function minus(left: NumberValue, right: NumberValue): NumberValue {
  return subtractNumbers(left, right) ?? asDouble(toDouble(left) - toDouble(right));
}

/** `$multiply` of two numbers: where a long overflows, a double. */
export function times(left: NumberValue, right: NumberValue): NumberValue {
  return multiplyNumbers(left, right) ?? asDouble(toDouble(left) * toDouble(right));
}

/** The quotient: a decimal if either number is one, else a double. */
export function quotient(left: NumberValue, right: NumberValue): NumberValue {
  if (widerType(left, right) === "decimal")
    return divideDecimals(toDecimal(left), toDecimal(right));
  return asDouble(toDouble(left) / toDouble(right));
}
