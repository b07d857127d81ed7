import { assert } from "@kvs/env/internal";
import { codecError, truncated } from "./codec-error.ts";

/**
 * Unsigned integers in as few bytes as they need: seven bits a byte, the lowest first, the top bit
 * set on all bytes but the last (LEB128). 0 to 127 take one byte, 2^53 - 1 takes eight.
 *
 * One value has one form: a longer one is refused, so `varintLength(value)` also tells how many
 * bytes were read.
 */
export const VARINT_MAX_BYTES = 8;
/** Four bytes hold the values below this. Longer ones, such as timestamps, are worked on as two integers of the processor. */
const FOUR_BYTES_END = 0x1000_0000;

/**
 * Writes `value` at `offset`.
 *
 * @param value An integer in [0, 2^53).
 * @param target Has room: `VARINT_MAX_BYTES` are always enough.
 * @returns The offset after it.
 */
export function writeVarint(target: Uint8Array, offset: number, value: number): number {
  assert(Number.isSafeInteger(value) && value >= 0, "a varint is an integer in [0, 2^53)");
  let rest = value;
  let at = offset;
  if (rest > 0x7fff_ffff) {
    const low = rest & 0xfff_ffff; // exact up to 2^53; `%` of such a number is a call
    for (let shift = 0; shift < 28; shift += 7) target[at++] = 0x80 | (low >> shift);
    rest = (rest - low) / FOUR_BYTES_END;
  }
  for (rest |= 0; rest > 0x7f; rest >>= 7) target[at++] = 0x80 | rest;
  target[at++] = rest;
  assert(at <= target.length, "the target has room for the varint");
  return at;
}

/** How many bytes `writeVarint` needs for `value`, an integer in [0, 2^53). */
export function varintLength(value: number): number {
  assert(Number.isSafeInteger(value) && value >= 0, "a varint is an integer in [0, 2^53)");
  if (value < 0x80) return 1;
  const bits = value < FOUR_BYTES_END ? bitsOf(value) : 28 + bitsOf(value / FOUR_BYTES_END);
  return ((bits + 6) / 7) | 0;
}

/** Of a number below 2^32, without its fraction. */
function bitsOf(value: number): number {
  return 32 - Math.clz32(value);
}

/**
 * Reads the varint at `offset` and before `end`; it is followed by `offset + varintLength(value)`.
 *
 * @throws {KvsError} `CODEC_TRUNCATED` if it does not end before `end`; `CODEC_MALFORMED` if it is
 *   longer than need be; `CODEC_OUT_OF_RANGE` if it exceeds 2^53 - 1.
 */
export function readVarint(
  source: Uint8Array,
  offset: number,
  end: number = source.length,
): number {
  assert(offset >= 0 && end <= source.length, "the range lies within the bytes");
  if (offset < end && source[offset]! < 0x80) return source[offset]!;
  let low = 0;
  let high = 0;
  for (let at = offset, shift = 0; at < end; at++, shift += 7) {
    const byte = source[at]!;
    if (shift < 28) low |= (byte & 0x7f) << shift;
    else high |= (byte & 0x7f) << (shift - 28);
    if (high >= 1 << (53 - 28) || at - offset >= VARINT_MAX_BYTES) throw tooLarge(offset);
    if (byte < 0x80) {
      if (byte === 0) throw overlong(offset);
      return high === 0 ? low : high * FOUR_BYTES_END + low;
    }
  }
  throw truncated(offset, end - offset + 1, end);
}

function overlong(offset: number): Error {
  const message = `the varint at offset ${offset} has an overlong encoding`;
  return codecError("CODEC_MALFORMED", message, { offset });
}

function tooLarge(offset: number): Error {
  const message = `the varint at offset ${offset} exceeds 2^53 - 1`;
  return codecError("CODEC_OUT_OF_RANGE", message, { offset });
}
