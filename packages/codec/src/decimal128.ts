import { assert, describeValue } from "@kvs/env/internal";
import { codecError } from "./codec-error.ts";
import { TypedValue } from "./typed-value.ts";

/**
 * The parts of an IEEE 754-2008 decimal with a binary coefficient, as BSON stores it. Its 128 bits
 * have one of these layouts, starting at the most significant bit:
 *
 *   sign (1)  exponent + 6176 (14)  coefficient (113)   unless the two bits after the sign are 11
 *   sign (1)  11110 …                                   infinity
 *   sign (1)  11111 …                                   NaN
 *   sign (1)  11  exponent + 6176 (14)  …               a coefficient of 2^113 or more
 *
 * A coefficient of more than 34 digits counts as 0. Trailing zeros are kept: 1.0 and 1.00 are
 * equal, but print differently.
 */
export interface DecimalParts {
  readonly kind: "finite" | "nan" | "infinite";
  readonly isNegative: boolean;
  /**
   * The digits of the number: a finite value is ± coefficient × 10^exponent. The coefficient and
   * the exponent are 0 for NaN and infinity.
   */
  readonly coefficient: bigint;
  readonly exponent: number;
}

export const DECIMAL_BYTES = 16;
const DIGITS_MAX = 34;
const COEFFICIENT_END = 10n ** 34n;
const EXPONENT_MIN = -6176;
const EXPONENT_MAX = 6111;

/** A decimal number of up to 34 digits, for amounts that a double would round. */
export class Decimal128 extends TypedValue {
  /** The 16 bytes of the number, in little-endian order as in BSON. */
  readonly bytes: Uint8Array;

  /**
   * Creates a decimal from a string such as `"19.99"`, or from 16 bytes, which are not copied.
   *
   * @throws {KvsError} `CODEC_UNSUPPORTED`.
   */
  constructor(value: string | Uint8Array) {
    super();
    if (typeof value === "string") this.bytes = parse(value);
    else if (value instanceof Uint8Array && value.length === DECIMAL_BYTES) this.bytes = value;
    else throw refused(value, 'pass a string such as "19.99"');
  }

  /**
   * Parses digits with an optional sign, point and exponent, or `NaN` or `Infinity`.
   *
   * @throws {KvsError} `CODEC_UNSUPPORTED` for any other string, and for a number that would have
   *   to be rounded.
   */
  static fromString(text: string): Decimal128 {
    return new Decimal128(text);
  }

  /**
   * Returns the decimal nearest to `parts`, rounding ties to an even coefficient. A number that is
   * too large becomes an infinity.
   */
  static fromParts(parts: DecimalParts): Decimal128 {
    assert(parts.coefficient >= 0n, "the sign of a decimal is not in its coefficient");
    assert(Number.isInteger(parts.exponent), "the exponent of a decimal is an integer");
    return new Decimal128(pack(parts.kind === "finite" ? fit(parts) : parts));
  }

  get _bsontype(): "Decimal128" {
    return "Decimal128";
  }

  toParts(): DecimalParts {
    const view = new DataView(this.bytes.buffer, this.bytes.byteOffset, DECIMAL_BYTES);
    const top = view.getUint32(12, true);
    const isNegative = top >>> 31 === 1;
    const combination = (top >>> 26) & 0x1f;
    if (combination >= 0x1e) return special(combination === 0x1e ? "infinite" : "nan", isNegative);
    const isOversized = combination >= 0x18;
    const exponent = ((top >>> (isOversized ? 15 : 17)) & 0x3fff) + EXPONENT_MIN;
    const high = BigInt.asUintN(49, view.getBigUint64(8, true));
    const stored = (high << 64n) | view.getBigUint64(0, true);
    const coefficient = isOversized || stored >= COEFFICIENT_END ? 0n : stored;
    return { kind: "finite", isNegative, coefficient, exponent };
  }

  /** Formats the number as MongoDB does. `fromString` parses the result into the same parts. */
  override toString(): string {
    const { kind, isNegative, coefficient, exponent } = this.toParts();
    if (kind === "nan") return "NaN";
    const magnitude = kind === "infinite" ? "Infinity" : format(String(coefficient), exponent);
    return isNegative ? `-${magnitude}` : magnitude;
  }

  toJSON(): string {
    return this.toString();
  }

  /** What `console.log` shows in place of the bytes. */
  static {
    Object.defineProperty(this.prototype, Symbol.for("nodejs.util.inspect.custom"), {
      value(this: Decimal128): string {
        return `Decimal128("${this.toString()}")`;
      },
    });
  }
}

function format(digits: string, exponent: number): string {
  const leading = exponent + digits.length - 1;
  if (exponent > 0 || leading < -6) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : "";
    return `${digits[0]!}${fraction}E${leading < 0 ? "" : "+"}${leading}`;
  }
  if (exponent === 0) return digits;
  const padded = digits.padStart(1 - exponent, "0");
  return `${padded.slice(0, exponent)}.${padded.slice(exponent)}`;
}

/** Room for the smallest and the largest decimal without an exponent. */
const TEXT_UNITS_MAX = 7000;

function parse(text: string): Uint8Array {
  if (text.length > TEXT_UNITS_MAX) throw refused(text, "write it with an exponent");
  const isNegative = text.startsWith("-");
  if (/^[-+]?nan$/iu.test(text)) return pack(special("nan", false));
  if (/^[-+]?inf(?:inity)?$/iu.test(text)) return pack(special("infinite", isNegative));
  const match = /^[-+]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([-+]?\d+))?$/iu.exec(text);
  if (match === null) throw refused(text, 'pass a numeric string such as "19.99" or "1.5E+10"');
  const [, whole = "", fraction = "", power = "0"] = match;
  const exponent = Math.max(-1e9, Math.min(Number(power), 1e9)) - fraction.length;
  const coefficient = BigInt(whole + fraction);
  const given: DecimalParts = { kind: "finite", isNegative, coefficient, exponent };
  const fitted = fit(given);
  if (fitted.kind === "finite" && compareMagnitudes(given, fitted) === 0) return pack(fitted);
  throw refused(
    text,
    "it must have at most 34 digits, and a magnitude from 1E-6176 to below 1E+6145",
  );
}

/** Brings the coefficient and the exponent of a finite number into their ranges. */
function fit(parts: DecimalParts): DecimalParts {
  let { coefficient, exponent } = parts;
  if (coefficient === 0n) {
    return { ...parts, exponent: Math.max(EXPONENT_MIN, Math.min(exponent, EXPONENT_MAX)) };
  }
  const digits = String(coefficient).length;
  const dropped = Math.max(digits - DIGITS_MAX, EXPONENT_MIN - exponent);
  if (dropped > 0) {
    coefficient = dropped > digits ? 0n : divideToEven(coefficient, 10n ** BigInt(dropped));
    exponent += dropped;
    if (coefficient === COEFFICIENT_END)
      [coefficient, exponent] = [coefficient / 10n, exponent + 1];
  }
  const excess = exponent - EXPONENT_MAX;
  if (excess <= 0) return { ...parts, coefficient, exponent };
  if (digits + excess > DIGITS_MAX) return special("infinite", parts.isNegative);
  return { ...parts, coefficient: coefficient * 10n ** BigInt(excess), exponent: EXPONENT_MAX };
}

function divideToEven(dividend: bigint, divisor: bigint): bigint {
  const quotient = dividend / divisor;
  const twiceRest = (dividend % divisor) * 2n;
  const isUp = twiceRest > divisor || (twiceRest === divisor && quotient % 2n === 1n);
  return isUp ? quotient + 1n : quotient;
}

function pack({ kind, isNegative, coefficient, exponent }: DecimalParts): Uint8Array {
  const bytes = new Uint8Array(DECIMAL_BYTES);
  if (kind === "finite") {
    const view = new DataView(bytes.buffer);
    view.setBigUint64(0, BigInt.asUintN(64, coefficient), true);
    view.setBigUint64(8, (BigInt(exponent - EXPONENT_MIN) << 49n) | (coefficient >> 64n), true);
  } else {
    bytes[15] = kind === "nan" ? 0x7c : 0x78;
  }
  if (isNegative) bytes[15]! |= 0x80;
  return bytes;
}

function special(kind: "nan" | "infinite", isNegative: boolean): DecimalParts {
  return { kind, isNegative, coefficient: 0n, exponent: 0 };
}

/** Orders two finite numbers by their absolute values. Their coefficients may have any length. */
export function compareMagnitudes(left: DecimalParts, right: DecimalParts): number {
  if (left.coefficient === 0n || right.coefficient === 0n) {
    return Number(left.coefficient > 0n) - Number(right.coefficient > 0n);
  }
  const shift = left.exponent - right.exponent;
  // Exponents far apart decide alone, before a power of ten with thousands of digits is made.
  const leading = shift + String(left.coefficient).length - String(right.coefficient).length;
  if (leading !== 0) return leading;
  const scaledLeft = left.coefficient * 10n ** BigInt(Math.max(shift, 0));
  const scaledRight = right.coefficient * 10n ** BigInt(Math.max(-shift, 0));
  return Number(scaledLeft > scaledRight) - Number(scaledLeft < scaledRight);
}

/** A number of any type as decimal parts, without rounding: a double may take 767 digits. */
export function exactPartsOf(value: number | bigint | Decimal128): DecimalParts {
  if (value instanceof Decimal128) return value.toParts();
  const isNegative = value < 0;
  if (typeof value === "bigint") {
    return { kind: "finite", isNegative, coefficient: isNegative ? -value : value, exponent: 0 };
  }
  if (!Number.isFinite(value)) return special(Number.isNaN(value) ? "nan" : "infinite", isNegative);
  // Doubling is exact, and n / 2^k = n × 5^k / 10^k.
  let scaled = Math.abs(value);
  let doublings = 0;
  for (; !Number.isInteger(scaled); doublings++) scaled *= 2;
  const coefficient = BigInt(scaled) * 5n ** BigInt(doublings);
  return { kind: "finite", isNegative, coefficient, exponent: 0 - doublings };
}

function refused(given: unknown, advice: string): Error {
  const message = `a Decimal128 cannot hold ${describeValue(given)}; ${advice}`;
  return codecError("CODEC_UNSUPPORTED", message);
}
