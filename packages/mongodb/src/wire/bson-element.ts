/**
 * The frame of BSON. Integers are little-endian.
 *
 *   document   length (4, counts itself)  element …  00
 *   element    type (1)  name  00  value
 *
 * An array is a document whose names are its positions.
 *
 * Source: bsonspec.org, version 1.1.
 */
import { type CodecErrorCode, decodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { KvsError, quote } from "@kvs/env/internal";

export const Bson = {
  DOUBLE: 0x01,
  STRING: 0x02,
  DOCUMENT: 0x03,
  ARRAY: 0x04,
  BINARY: 0x05,
  UNDEFINED: 0x06,
  OBJECT_ID: 0x07,
  BOOLEAN: 0x08,
  DATE: 0x09,
  NULL: 0x0a,
  REGULAR_EXPRESSION: 0x0b,
  DB_POINTER: 0x0c,
  CODE: 0x0d,
  SYMBOL: 0x0e,
  CODE_WITH_SCOPE: 0x0f,
  INT: 0x10,
  TIMESTAMP: 0x11,
  LONG: 0x12,
  DECIMAL: 0x13,
  MAX_KEY: 0x7f,
  MIN_KEY: 0xff,
} as const;

/** The subtype of binary data that state their length a second time. */
export const OLD_BINARY = 2;

/** The longest message, as MongoDB's `maxMessageSizeBytes`. Drivers cut their batches to it. */
export const MESSAGE_MAX_BYTES = 48_000_000;

/** The bytes that a value of each type has beside those that its length counts; -1 for other types. */
const FIXED_BYTES = new Int8Array(256).fill(-1);
/** The least length that a value of each type may state; -1 if it states none. */
const LEAST_LENGTH = new Int8Array(256).fill(-1);

for (const [fixedBytes, leastLength, ...types] of [
  [0, -1, Bson.UNDEFINED, Bson.NULL, Bson.MAX_KEY, Bson.MIN_KEY],
  [1, -1, Bson.BOOLEAN],
  [4, -1, Bson.INT],
  [8, -1, Bson.DOUBLE, Bson.DATE, Bson.TIMESTAMP, Bson.LONG],
  [12, -1, Bson.OBJECT_ID],
  [16, -1, Bson.DECIMAL],
  [0, 5, Bson.DOCUMENT, Bson.ARRAY, Bson.CODE_WITH_SCOPE],
  [4, 1, Bson.STRING, Bson.CODE, Bson.SYMBOL],
  [5, 0, Bson.BINARY],
  [16, 1, Bson.DB_POINTER],
] as const) {
  for (const type of types) {
    FIXED_BYTES[type] = fixedBytes;
    LEAST_LENGTH[type] = leastLength;
  }
}

/** The offset behind the value of this type at `from`; -1 if the type is unknown, or the value does not end by `limit`. */
export function valueEnd(bson: Uint8Array, type: number, from: number, limit: number): number {
  if (type === Bson.REGULAR_EXPRESSION) {
    const optionsFrom = textEnd(bson, from, limit);
    return optionsFrom < 0 ? -1 : textEnd(bson, optionsFrom, limit);
  }
  let end = from + FIXED_BYTES[type]!;
  if (end < from) return -1;
  const leastLength = LEAST_LENGTH[type]!;
  if (leastLength >= 0) {
    const length = readInt32(bson, from);
    if (length < leastLength) return -1;
    end += length;
    if (end > limit || (leastLength > 0 && type <= Bson.ARRAY && bson[end - 1] !== 0)) return -1;
  }
  return end > limit ? -1 : end;
}

/** The offset behind the 00 that ends a name or pattern; -1 if there is none before `limit`. */
export function textEnd(bson: Uint8Array, from: number, limit: number): number {
  const shortEnd = Math.min(limit, from + 64); // a loop is quicker than a call for the usual name
  for (let at = from; at < shortEnd; at++) if (bson[at] === 0) return at + 1;
  const at = bson.indexOf(0, shortEnd);
  return at < 0 || at >= limit ? -1 : at + 1;
}

/** Bytes beyond the end count as 0: the caller compares the result with what is left. */
export function readInt32(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/** A name as a step of a path in a message. */
export function stepOf(bytes: Uint8Array, from: number, to: number): string {
  return isUtf8(bytes, from, to) ? decodeUtf8(bytes, from, to) : "?";
}

/** The error for a value that cannot be converted. `details.path` has its names, joined by dots. */
export function conversionError(
  code: CodecErrorCode,
  path: readonly string[],
  problem: string,
): KvsError<CodecErrorCode> {
  const joined = path.join(".").slice(0, PATH_LENGTH_MAX).toWellFormed();
  const place = path.length === 0 ? "the document" : quote(joined);
  return new KvsError(code, `${place} ${problem}`, { outcome: "none", details: { path: joined } });
}

/** A name may have megabytes, and an answer repeats the path. */
const PATH_LENGTH_MAX = 1000;
