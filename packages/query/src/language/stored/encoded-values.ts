/**
 * Finds and reads values in an encoded document without decoding it. The first bytes of values are
 * those of msgpack.ts in `@kvs/codec`.
 *
 * A row may record the lengths of its document's first top-level objects and arrays, so that a walk
 * can jump over them (see rows/rows.ts). They lie in [lengthsAt, from), directly before the document.
 * Wherever `lengthsAt` equals `from`, there are none.
 */
import {
  SKIP_OF,
  WIDTH_OF,
  encodedValueEnd,
  hasBytesAt,
  isContainerToken,
} from "@kvs/codec/internal";

/** In place of the offset of a value that the document does not have. */
export const MISSING = -1;
const THROUGH_ARRAY = -2;

/**
 * Returns where the value at a path begins, or `MISSING`. The result is less than `MISSING` if the
 * path leads through an array.
 */
export function offsetOfPath(
  bytes: Uint8Array,
  from: number,
  names: readonly Uint8Array[],
): number {
  let at = from;
  for (let step = 0; step < names.length && at >= 0; step++) {
    const token = bytes[at]!;
    if (!isObjectToken(token)) return isArrayToken(token) ? THROUGH_ARRAY : MISSING;
    at = memberAt(bytes, at, names[step]!);
  }
  return at;
}

/** Returns where the value of a member of the object at `from` begins, or `MISSING`. */
export function memberAt(
  bytes: Uint8Array,
  from: number,
  name: Uint8Array,
  lengthsAt: number = from,
): number {
  let next = lengthsAt;
  for (let left = countAt(bytes, from), at = contentAt(bytes, from); left > 0; left--) {
    const end = nameEnd(bytes, at);
    if (isNameAt(bytes, contentAt(bytes, at), end, name)) return end;
    if (next < from && isContainerToken(bytes[end]!)) {
      at = end + recordedLength(bytes, next);
      next += LENGTH_BYTES;
    } else at = valueEnd(bytes, end);
  }
  return MISSING;
}

export const LENGTH_BYTES = 2;

/** Reads one of the lengths before a document. */
export function recordedLength(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

/** Whether the bytes in [from, to) are this name. */
export function isNameAt(bytes: Uint8Array, from: number, to: number, name: Uint8Array): boolean {
  return to - from === name.length && hasBytesAt(bytes, from, name);
}

export function isObjectToken(token: number): boolean {
  return token >>> 4 === 8 || token === 0xde || token === 0xdf;
}

export function isArrayToken(token: number): boolean {
  return token >>> 4 === 9 || token === 0xdc || token === 0xdd;
}

/** The number of members or elements of the object or array at `at`. */
export function countAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (token < 0xa0) return token & 0x0f;
  return (token & 1) === 0 ? (bytes[at + 1]! << 8) | bytes[at + 2]! : wordAt(bytes, at + 1);
}

/** Where the content of the object, array or string at `at` begins. */
export function contentAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  return token < 0xc0 ? at + 1 : at + 1 + WIDTH_OF[token]!;
}

/** The length of a whole value by its first byte, where that tells it; else 0. */
const LENGTHS = Uint8Array.from(SKIP_OF, (skip) => (skip <= 0xff ? skip : 0));

/** Where the value that begins at `at` ends. */
export function valueEnd(bytes: Uint8Array, at: number): number {
  const length = LENGTHS[bytes[at]!]!;
  return length > 0 ? at + length : encodedValueEnd(bytes, at);
}

/** As `valueEnd`, for the name of a member. Nearly all names are short strings, which need no table. */
export function nameEnd(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  return token >>> 5 === 5 ? at + token - 0x9f : encodedValueEnd(bytes, at);
}

/** Where the characters of a string begin; -1 for another value. */
export function textStart(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (token >>> 5 === 5) return at + 1;
  return token >= 0xd9 && token <= 0xdb ? at + 1 + (1 << (token - 0xd9)) : -1;
}

/** Filled before each use in the same call. */
const scratch = new DataView(new ArrayBuffer(8));

/** The number at `at`, or NaN for another value. A long beyond 2^53 is rounded. */
export function numberAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (token < 0x80 || token >= 0xe0) return (token << 24) >> 24;
  if (token < 0xca || token > 0xd3) return Number.NaN;
  if (token <= 0xcb) {
    scratch.setUint32(0, wordAt(bytes, at + 1));
    if (token === 0xca) return scratch.getFloat32(0);
    scratch.setUint32(4, wordAt(bytes, at + 5));
    return scratch.getFloat64(0);
  }
  const end = at + LENGTHS[token]!;
  let value = token < 0xd0 ? bytes[at + 1]! : (bytes[at + 1]! << 24) >> 24;
  for (let next = at + 2; next < end; next++) value = value * 0x100 + bytes[next]!;
  return value;
}

/** The unsigned big-endian integer in the four bytes at `at`. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}
