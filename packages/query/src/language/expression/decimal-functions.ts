/**
 * Powers, logarithms and trigonometry of decimals, by decimal.js, rounded to 34 digits. The library sums series whose
 * length grows with the argument, so arguments whose result is known beforehand never reach it.
 */
import { type Decimal128 } from "@kvs/codec";
import { Decimal } from "decimal.js";
import { DECIMAL_DIGITS, decimalInfinity, decimalNaN, decimalOf, isZero } from "./decimal.ts";

export type DecimalFunction =
  | "exp"
  | "ln"
  | "log10"
  | "sin"
  | "cos"
  | "tan"
  | "asin"
  | "acos"
  | "atan"
  | "sinh"
  | "cosh"
  | "tanh"
  | "asinh"
  | "acosh"
  | "atanh";

/** What one of these functions costs, in steps of an evaluation: it takes up to some milliseconds. */
export const DECIMAL_FUNCTION_STEPS = 40_000;

/** Guard digits, for formulas that subtract numbers which are nearly equal. */
const Wide = Decimal.clone({ precision: 2 * DECIMAL_DIGITS + 6 });
const Narrow = Decimal.clone({ precision: DECIMAL_DIGITS + 6 });

/** The library has 1025 digits of π to reduce an angle with. */
const ANGLE_EXPONENT_MAX = 100;
/** e to the power of more than this is beyond the range of decimals, either way. */
const EXP_ARGUMENT_MAX = 15_000;
/** Below this exponent x² changes none of 34 digits. */
const TINY_EXPONENT = -20;

const ODD_NEAR_ZERO = new Set(["sin", "tan", "asin", "atan", "sinh", "tanh", "asinh", "atanh"]);

/** @returns `undefined` for an angle of more than 100 digits before the point. */
export function decimalFunction(name: DecimalFunction, value: Decimal128): Decimal128 | undefined {
  const x = new Narrow(value.toString());
  if (x.isNaN()) return decimalNaN();
  if (ODD_NEAR_ZERO.has(name) && x.isZero()) return value;
  if (ODD_NEAR_ZERO.has(name) && x.e < TINY_EXPONENT) return narrowed(x);
  const isPeriodic = name === "sin" || name === "cos" || name === "tan";
  if (isPeriodic && x.e > ANGLE_EXPONENT_MAX) return undefined;
  return narrowed(FUNCTIONS[name](x), name === "log10");
}

const FUNCTIONS: Readonly<Record<DecimalFunction, (x: Decimal) => Decimal>> = {
  exp,
  ln: (x) => x.ln(),
  log10: (x) => x.log(10),
  sin: (x) => reduced(x).sin(),
  cos: (x) => (x.e < TINY_EXPONENT ? new Narrow(1) : reduced(x).cos()),
  tan: (x) => reduced(x).sin().div(reduced(x).cos()),
  asin: (x) => x.asin(),
  acos: (x) => (x.e < 2 * TINY_EXPONENT ? Narrow.acos(0) : x.acos()),
  atan: (x) => (x.e > -2 * TINY_EXPONENT ? Narrow.acos(0).times(x.s) : x.atan()),
  sinh: (x) =>
    exp(new Wide(x))
      .minus(exp(new Wide(x).neg()))
      .div(2),
  cosh: (x) => exp(x).plus(exp(x.neg())).div(2),
  tanh: (x) => new Wide(1).minus(new Wide(2).div(exp(new Wide(x).times(2)).plus(1))),
  asinh: (x) => new Wide(x).pow(2).plus(1).sqrt().plus(x.abs()).ln().times(x.s),
  acosh: (x) => new Wide(x).pow(2).minus(1).sqrt().plus(x).ln(),
  atanh: (x) => new Wide(1).plus(x).div(new Wide(1).minus(x)).ln().div(2),
};

function exp(x: Decimal): Decimal {
  if (x.abs().gt(EXP_ARGUMENT_MAX)) return new Wide(x.isNegative() ? 0 : Infinity);
  return x.e < 4 * TINY_EXPONENT ? new Wide(1) : x.exp();
}

/** The library's own reduction loses as many digits as the angle has before the point. */
function reduced(angle: Decimal): Decimal {
  if (angle.e < 1) return new Wide(angle);
  const Exact = Decimal.clone({ precision: Wide.precision + angle.e });
  return new Wide(new Exact(angle).mod(Exact.acos(-1).times(2))).toSignificantDigits();
}

export function decimalAtan2(y: Decimal128, x: Decimal128): Decimal128 {
  const [rise, run] = [new Narrow(y.toString()), new Narrow(x.toString())];
  const ratio = rise.div(run);
  if (!ratio.isFinite() || ratio.isZero()) return narrowed(Narrow.atan2(rise, run));
  const angle = ratio.e < TINY_EXPONENT ? ratio : FUNCTIONS.atan(ratio);
  return narrowed(run.isNegative() ? angle.plus(Narrow.acos(-1).times(rise.s)) : angle);
}

export function decimalPower(base: Decimal128, exponent: Decimal128): Decimal128 {
  const [x, y] = [new Narrow(base.toString()), new Narrow(exponent.toString())];
  if (isZero(exponent.toParts()) || x.eq(1)) return decimalOf(false, 1n, 0);
  if (x.isNaN() || y.isNaN()) return decimalNaN();
  if (isImaginary(x, y)) return decimalNaN();
  const isOdd = y.isInteger() && y.e < DECIMAL_DIGITS && !y.mod(2).isZero();
  const magnitude = x.abs().eq(1) ? x.abs() : exp(new Wide(x).abs().ln().times(y));
  return narrowed(x.isNegative() && isOdd ? magnitude.neg() : magnitude);
}

function isImaginary(base: Decimal, exponent: Decimal): boolean {
  return base.lt(0) && base.isFinite() && exponent.isFinite() && !exponent.isInteger();
}

/** Inexact results have all 34 digits; 0 and ±1 are exact. */
function narrowed(value: Decimal, areIntegersExact = false): Decimal128 {
  if (value.isNaN()) return decimalNaN();
  if (!value.isFinite()) return decimalInfinity(value.isNegative());
  if (value.isInteger() && (areIntegersExact || value.abs().lte(1))) {
    return decimalOf(value.isNegative(), BigInt(value.abs().toFixed()), 0);
  }
  const decimals = DECIMAL_DIGITS + 5;
  const [digits, exponent] = value.abs().toExponential(decimals).replace(".", "").split("e");
  return decimalOf(value.isNegative(), BigInt(digits!), Number(exponent) - decimals);
}
