import { type ByteWriter } from "./byte-writer.ts";
import { malformed } from "./codec-error.ts";
import { type DecimalParts, Decimal128, compareMagnitudes, exactPartsOf } from "./decimal128.ts";

/**
 * Numbers of all four types as bytes in the order of their exact values.
 *
 *   number     = 30                         NaN
 *              | 31 magnitude               negative: every byte of the magnitude is inverted
 *              | 32                         zero
 *              | 33 magnitude               positive
 *   magnitude  = group{1,9} [ exponent(2) pair+ ]
 *
 * The groups hold the 63 bits of the greatest double that is not above the magnitude, seven in each, without those at the end
 * that are zero. The lowest bit of a group says that more follows. So 1 takes three bytes, and 1,000 four.
 *
 * A long or decimal that lies between two doubles has all nine groups, and then its own digits: the power of ten of the first
 * plus 8192, and the digits in pairs without zeros at the end, again with a lowest bit that says that more follows.
 *
 * Invariants:
 * 1. Equal values have equal bytes, whatever their types.
 * 2. No key is the beginning of another, so inverting a magnitude reverses the order.
 */
export const NumberTag = { NAN: 0x30, NEGATIVE: 0x31, ZERO: 0x32, POSITIVE: 0x33 } as const;

const GROUPS = 9;
const EXPONENT_BIAS = 8192;

/** Filled before each use in the same call. */
const scratch = new DataView(new ArrayBuffer(8));

export function writeDoubleKey(writer: ByteWriter, value: number): void {
  if (value > 0) writeGroups(writer, value, 0, false);
  else if (value < 0) writeGroups(writer, -value, 0xff, false);
  else writer.u8(value === 0 ? NumberTag.ZERO : NumberTag.NAN);
}

export function writeWideNumberKey(writer: ByteWriter, value: bigint | Decimal128): void {
  if (typeof value === "bigint" && BigInt(Number(value)) === value) {
    return writeDoubleKey(writer, Number(value));
  }
  const parts = exactPartsOf(value);
  const sign = parts.isNegative ? -1 : 1;
  if (parts.kind !== "finite")
    return writeDoubleKey(writer, parts.kind === "nan" ? NaN : sign * Infinity);
  const nearest = Math.min(Number(`${parts.coefficient}e${parts.exponent}`), Number.MAX_VALUE);
  const order = compareMagnitudes(exactPartsOf(nearest), parts);
  if (order === 0) return writeDoubleKey(writer, sign * nearest);
  const mask = parts.isNegative ? 0xff : 0;
  writeGroups(writer, order < 0 ? nearest : doubleBelow(nearest), mask, true);
  writeDigits(writer, parts, mask);
}

function doubleBelow(positive: number): number {
  scratch.setFloat64(0, positive);
  scratch.setBigUint64(0, scratch.getBigUint64(0) - 1n);
  return scratch.getFloat64(0);
}

/** Writes the tag and the groups. */
function writeGroups(
  writer: ByteWriter,
  magnitude: number,
  mask: number,
  hasDigits: boolean,
): void {
  scratch.setFloat64(0, magnitude);
  // The bits that are still to be written, from the top of `high` on.
  let low = scratch.getInt32(4);
  let high = (scratch.getInt32(0) << 1) | (low >>> 31);
  low <<= 1;
  let at = writer.claim(1 + GROUPS);
  const bytes = writer.buffer;
  bytes[at++] = mask === 0 ? NumberTag.POSITIVE : NumberTag.NEGATIVE;
  for (let left = GROUPS, more = 1; left > 0 && more === 1; left--) {
    const group = high >>> 25;
    high = (high << 7) | (low >>> 25);
    low <<= 7;
    more = hasDigits || (high | low) !== 0 ? 1 : 0;
    bytes[at++] = ((group << 1) | more) ^ mask;
  }
  writer.truncate(at);
}

function writeDigits(
  writer: ByteWriter,
  { coefficient, exponent }: DecimalParts,
  mask: number,
): void {
  const all = String(coefficient);
  const digits = all.replace(/0+$/u, "");
  writer.u16be((exponent + all.length - 1 + EXPONENT_BIAS) ^ (mask * 0x101));
  for (let at = 0; at < digits.length; at += 2) {
    const pair = Number(digits.slice(at, at + 2).padEnd(2, "0"));
    writer.u8(((pair << 1) | Number(at + 2 < digits.length)) ^ mask);
  }
}

/**
 * The offset behind the key of a number, which lies beyond the bytes if they are cut short.
 *
 * @param mask ff if the key is inverted, else 0.
 */
export function numberKeyEnd(bytes: Uint8Array, offset: number, mask: number): number {
  const tag = bytes[offset]! ^ mask;
  if (tag === NumberTag.NAN || tag === NumberTag.ZERO) return offset + 1;
  const magnitudeMask = tag === NumberTag.NEGATIVE ? mask ^ 0xff : mask;
  for (let at = offset + 1; at < bytes.length; at++) {
    if (((bytes[at]! ^ magnitudeMask) & 1) === 0) return at + 1;
    if (at === offset + GROUPS) at += 2;
  }
  return bytes.length + 1;
}

/** The double whose key is in [from, to). @throws {KvsError} `CODEC_MALFORMED` if the number is no double. */
export function readDoubleKey(bytes: Uint8Array, from: number, to: number, mask: number): number {
  const tag = bytes[from]! ^ mask;
  if (to === from + 1) return tag === NumberTag.ZERO ? 0 : NaN;
  if (to > from + 1 + GROUPS) throw malformed("a number in a key is not a valid double", from);
  const magnitudeMask = tag === NumberTag.NEGATIVE ? mask ^ 0xff : mask;
  let high = 0;
  let low = 0;
  for (let at = from + 1; at <= from + GROUPS; at++) {
    high = (high << 7) | (low >>> 25);
    low = (low << 7) | (at < to ? (bytes[at]! ^ magnitudeMask) >>> 1 : 0);
  }
  scratch.setInt32(0, high);
  scratch.setInt32(4, low);
  return tag === NumberTag.NEGATIVE ? -scratch.getFloat64(0) : scratch.getFloat64(0);
}

/** A number that equals the one whose key is in [from, to): a double if it is one below 2^53, else a long if it can be. */
export function readNumberKey(
  bytes: Uint8Array,
  from: number,
  to: number,
): number | bigint | Decimal128 {
  const digitsFrom = from + 1 + GROUPS + 2;
  if (to < digitsFrom) {
    const value = readDoubleKey(bytes, from, to, 0);
    const isWide = Number.isInteger(value) && !Number.isSafeInteger(value);
    return isWide && isLong(BigInt(value)) ? BigInt(value) : value;
  }
  const [mask, sign] = bytes[from] === NumberTag.NEGATIVE ? [0xff, "-"] : [0, ""];
  const [high, low, ...pairs] = bytes.subarray(digitsFrom - 2, to).map((byte) => byte ^ mask);
  const digits = pairs
    .map((pair) => String(pair >>> 1).padStart(2, "0"))
    .join("")
    .replace(/0$/u, "");
  const exponent = high! * 0x100 + low! - EXPONENT_BIAS + 1 - digits.length;
  const whole = exponent < 0 ? undefined : BigInt(sign + digits) * 10n ** BigInt(exponent);
  return whole !== undefined && isLong(whole)
    ? whole
    : new Decimal128(`${sign}${digits}E${exponent}`);
}

function isLong(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}
