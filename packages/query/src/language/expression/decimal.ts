/**
 * Exact arithmetic of decimal128: 34 digits, ties to even, and the exponent that the standard prefers, so that
 * 1.50 + 1.50 is 3.00. Libraries of decimals drop such zeros, which is why these few operations are written here.
 *
 * Source: IEEE 754-2008, §5; Cowlishaw, "General Decimal Arithmetic".
 */
import { Decimal128, type DecimalParts } from "@kvs/codec";

/** Where a value between two results goes. */
export type Rounding = "even" | "zero" | "ceiling" | "floor" | "away";

export const DECIMAL_DIGITS = 34;
const EXPONENT_MIN = -6176;

export function addDecimals(left: Decimal128, right: Decimal128): Decimal128 {
  const [a, b] = [left.toParts(), right.toParts()];
  if (a.kind === "nan" || b.kind === "nan") return a.kind === "nan" ? left : right;
  if (a.kind === "infinite") {
    return b.kind === "infinite" && a.isNegative !== b.isNegative ? decimalNaN() : left;
  }
  if (b.kind === "infinite") return right;
  return a.exponent >= b.exponent ? addFinite(a, b) : addFinite(b, a);
}

/** Past this gap of exponents the lower term only decides the rounding; aligning it could take 12,000 digits. */
const GAP_MAX = 2 * DECIMAL_DIGITS + 4;

function addFinite(high: DecimalParts, low: DecimalParts): Decimal128 {
  let [lowCoefficient, gap] = [low.coefficient, high.exponent - low.exponent];
  if (high.coefficient === 0n) gap = 0;
  const isFar = gap > GAP_MAX;
  if (isFar) [lowCoefficient, gap] = [lowCoefficient === 0n ? 0n : 1n, GAP_MAX];
  const sum =
    signed(high.isNegative, high.coefficient * tenTo(gap)) + signed(low.isNegative, lowCoefficient);
  const isNegative = sum === 0n ? high.isNegative && low.isNegative : sum < 0n;
  return decimalOf(isNegative, sum < 0n ? -sum : sum, isFar ? high.exponent - gap : low.exponent);
}

export function multiplyDecimals(left: Decimal128, right: Decimal128): Decimal128 {
  const [a, b] = [left.toParts(), right.toParts()];
  const isNegative = a.isNegative !== b.isNegative;
  if (a.kind === "nan" || b.kind === "nan") return decimalNaN();
  if (a.kind === "infinite" || b.kind === "infinite") {
    return isZero(a) || isZero(b) ? decimalNaN() : decimalInfinity(isNegative);
  }
  return decimalOf(isNegative, a.coefficient * b.coefficient, a.exponent + b.exponent);
}

export function divideDecimals(left: Decimal128, right: Decimal128): Decimal128 {
  const [a, b] = [left.toParts(), right.toParts()];
  const isNegative = a.isNegative !== b.isNegative;
  if (a.kind === "nan" || b.kind === "nan") return decimalNaN();
  if (a.kind === "infinite")
    return b.kind === "finite" ? decimalInfinity(isNegative) : decimalNaN();
  if (b.kind === "infinite") return decimalOf(isNegative, 0n, EXPONENT_MIN);
  if (isZero(b)) return isZero(a) ? decimalNaN() : decimalInfinity(isNegative);
  const shift = 2 * DECIMAL_DIGITS + 2;
  const scaled = a.coefficient * tenTo(shift);
  const isExact = scaled % b.coefficient === 0n;
  return settle(isNegative, scaled / b.coefficient, {
    preferred: a.exponent - b.exponent,
    shift,
    isExact,
  });
}

export function decimalSquareRoot(value: Decimal128): Decimal128 {
  const { kind, isNegative, coefficient, exponent } = value.toParts();
  if (kind !== "finite") return value;
  const shift = DECIMAL_DIGITS + 2;
  const preferred = Math.floor(exponent / 2);
  const square = coefficient * tenTo(2 * shift + exponent - 2 * preferred);
  // Newton's method, from above.
  let root = square === 0n ? 0n : tenTo(Math.ceil(digitsOf(square) / 2));
  while (root * root > square) root = (root + square / root) / 2n;
  return settle(isNegative, root, { preferred, shift, isExact: root * root === square });
}

/** Rounds a result that was computed with `shift` more digits than the preferred exponent gives. */
function settle(
  isNegative: boolean,
  coefficient: bigint,
  { preferred, shift, isExact }: { preferred: number; shift: number; isExact: boolean },
): Decimal128 {
  // A last digit of 1 stands for the remainder, which breaks ties.
  if (!isExact) return decimalOf(isNegative, coefficient * 10n + 1n, preferred - shift - 1);
  const zeros = coefficient === 0n ? shift : Math.min(shift, trailingZeros(coefficient));
  return decimalOf(isNegative, coefficient / tenTo(zeros), preferred - shift + zeros);
}

/** The remainder of a division that is cut towards zero; it has the sign of `left`. */
export function decimalRemainder(left: Decimal128, right: Decimal128): Decimal128 {
  const [a, b] = [left.toParts(), right.toParts()];
  if (a.kind !== "finite" || b.kind === "nan" || isZero(b)) return decimalNaN();
  if (b.kind === "infinite" || b.exponent - a.exponent > DECIMAL_DIGITS) return left;
  const exponent = Math.min(a.exponent, b.exponent);
  const divisor = b.coefficient * tenTo(b.exponent - exponent);
  let remainder = a.coefficient % divisor;
  // Square and multiply: the power of ten itself could have 12,000 digits.
  for (let power = a.exponent - exponent, base = 10n; power > 0; power >>= 1) {
    if (power % 2 === 1) remainder = (remainder * base) % divisor;
    base = (base * base) % divisor;
  }
  return decimalOf(a.isNegative, remainder, exponent);
}

/** The value with the given exponent; `undefined` if that takes more than 34 digits. NaN and infinities stay. */
export function quantize(
  value: Decimal128,
  exponent: number,
  rounding: Rounding,
): Decimal128 | undefined {
  const parts = value.toParts();
  if (parts.kind !== "finite") return value;
  const added = parts.exponent - exponent;
  if (isZero(parts)) return decimalOf(parts.isNegative, 0n, exponent);
  if (digitsOf(parts.coefficient) + added > DECIMAL_DIGITS) return undefined;
  const coefficient =
    added >= 0 ? parts.coefficient * tenTo(added) : dropDigits(parts, -added, rounding);
  return decimalOf(parts.isNegative, coefficient, exponent);
}

/** The nearest integer by `rounding`; `undefined` for NaN, infinities and more than 34 digits. */
export function decimalToInteger(value: Decimal128, rounding: Rounding): bigint | undefined {
  const parts = quantize(value, 0, rounding)?.toParts();
  return parts?.kind === "finite" ? signed(parts.isNegative, parts.coefficient) : undefined;
}

/** The same finite value with as many zeros at its end as fit. */
export function withAllDigits(value: Decimal128): Decimal128 {
  const { isNegative, coefficient, exponent } = value.toParts();
  return decimalOf(isNegative, coefficient * tenTo(DECIMAL_DIGITS), exponent - DECIMAL_DIGITS);
}

export function withSign(value: Decimal128, isNegative: boolean): Decimal128 {
  return Decimal128.fromParts({ ...value.toParts(), isNegative });
}

export function integerToDecimal(value: bigint): Decimal128 {
  return decimalOf(value < 0n, value < 0n ? -value : value, 0);
}

/**
 * A double as a decimal. MongoDB's arithmetic takes 15 digits, always all of them, so that 0.1 is 0.100000000000000;
 * its sums and roundings take up to 34.
 */
export function doubleToDecimal(value: number, digits: 15 | 34): Decimal128 {
  if (Number.isNaN(value)) return decimalNaN();
  const isNegative = value < 0 || Object.is(value, -0);
  if (!Number.isFinite(value)) return decimalInfinity(isNegative);
  if (value === 0) return decimalOf(isNegative, 0n, 0);
  const exact = decimalOf(isNegative, ...digitsOfDouble(Math.abs(value)));
  if (digits === DECIMAL_DIGITS) return exact;
  const { coefficient, exponent } = exact.toParts();
  const wanted = exponent + digitsOf(coefficient) - digits;
  const rounded = quantize(exact, wanted, "even")!;
  const hasCarried = digitsOf(rounded.toParts().coefficient) > digits;
  return hasCarried ? quantize(exact, wanted + 1, "even")! : rounded;
}

function digitsOfDouble(magnitude: number): [coefficient: bigint, exponent: number] {
  if (magnitude < 1e-15 || magnitude > 1e35) {
    // It has more than 34 digits, and up to 767. The first 50 decide how it is rounded.
    const decimals = 49;
    const [digits, power] = magnitude.toExponential(decimals).replace(".", "").split("e");
    return [BigInt(digits!), Number(power) - decimals];
  }
  let [scaled, halvings] = [magnitude, 0];
  for (; !Number.isInteger(scaled); halvings++) scaled *= 2;
  return [BigInt(scaled) * 5n ** BigInt(halvings), 0 - halvings];
}

/** The decimal nearest to ±coefficient × 10^exponent: an infinity or a zero beyond the range. */
export function decimalOf(isNegative: boolean, coefficient: bigint, exponent: number): Decimal128 {
  return Decimal128.fromParts({ kind: "finite", isNegative, coefficient, exponent });
}

function dropDigits(
  { isNegative, coefficient }: DecimalParts,
  count: number,
  rounding: Rounding,
): bigint {
  const unit = tenTo(Math.min(count, digitsOf(coefficient) + 1));
  const [kept, twiceRest] = [coefficient / unit, (coefficient % unit) * 2n];
  if (twiceRest === 0n || rounding === "zero") return kept;
  if (rounding === "ceiling" || rounding === "floor") {
    return isNegative === (rounding === "floor") ? kept + 1n : kept;
  }
  const isTieUp = rounding === "away" || kept % 2n === 1n;
  return twiceRest > unit || (twiceRest === unit && isTieUp) ? kept + 1n : kept;
}

export function decimalNaN(): Decimal128 {
  return Decimal128.fromParts({ kind: "nan", isNegative: false, coefficient: 0n, exponent: 0 });
}

export function decimalInfinity(isNegative: boolean): Decimal128 {
  return Decimal128.fromParts({ kind: "infinite", isNegative, coefficient: 0n, exponent: 0 });
}

export function isZero({ kind, coefficient }: DecimalParts): boolean {
  return kind === "finite" && coefficient === 0n;
}

function signed(isNegative: boolean, magnitude: bigint): bigint {
  return isNegative ? -magnitude : magnitude;
}

function tenTo(power: number): bigint {
  return 10n ** BigInt(power);
}

function digitsOf(coefficient: bigint): number {
  return coefficient.toString().length;
}

function trailingZeros(coefficient: bigint): number {
  const digits = coefficient.toString();
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  return digits.length - end;
}
