import { malformed, truncated } from "./codec-error.ts";
import { toDate } from "./date-value.ts";
import { type DocumentValue } from "./document-value.ts";
import { readUnsigned } from "./msgpack.ts";
import { NumberTag, numberKeyEnd, readDoubleKey, readNumberKey } from "./number-key.ts";
import { decodeKey } from "./ordered-key-decode.ts";
import { type BsonType } from "./typed-value.ts";
import {
  MaxKey,
  MinKey,
  OBJECT_ID_BYTES,
  ObjectId,
  RegularExpression,
  Timestamp,
  binaryOf,
} from "./value-classes.ts";
import { LONG_BINARY, ValueTag } from "./value-key.ts";
import { bsonTypeOf } from "./value-type.ts";

const UNREADABLE: ReadonlySet<BsonType> = new Set([
  "double",
  "long",
  "decimal",
  "object",
  "array",
  "regex",
]);

/**
 * Whether `readValueKey` gives this exact value back from its key. A key does not tell the type of a number, so every number is
 * read as a `number`. Objects, arrays and regular expressions are not read at all.
 */
export function isReadableKey(value: DocumentValue): boolean {
  if (typeof value === "number") return !Object.is(value, -0);
  return typeof value === "string" || !UNREADABLE.has(bsonTypeOf(value));
}

/**
 * Reads the key of a value for which `isReadableKey` holds.
 *
 * @param isInverted Whether every byte of the key is inverted.
 * @throws {KvsError} `CODEC_TRUNCATED`, `CODEC_MALFORMED`, `CODEC_INVALID_UTF8`.
 */
export function readValueKey(
  bytes: Uint8Array,
  at: number,
  isInverted: boolean,
): { value: DocumentValue; end: number } {
  const end = valueKeyEnd(bytes, at, isInverted);
  const mask = isInverted ? 0xff : 0;
  const tag = bytes[at]! ^ mask;
  if (isNumberTag(tag)) return { value: readDoubleKey(bytes, at, end, mask), end };
  if (tag === ValueTag.STRING && !isInverted) return { value: decodeKey(bytes, at, end), end };
  const key = new Uint8Array(end - at);
  for (let position = 0; position < key.length; position++)
    key[position] = bytes[at + position]! ^ mask;
  const value = valueOf(key);
  if (value === undefined) throw malformed(`cannot decode a key with the tag ${tag}`, at);
  return { value, end };
}

/**
 * A value that equals the one with this key. A number may come back with another type, and an object comes back as a `Map`.
 * Use it where the key is all that is left, as of a deleted document; `readValueKey` is faster.
 *
 * @throws {KvsError} as `readValueKey`.
 */
export function decodeValueKey(bytes: Uint8Array, at = 0): DocumentValue {
  const end = valueKeyEnd(bytes, at, false);
  const tag = bytes[at]!;
  const textAt = (from: number): string =>
    decodeKey(
      Uint8Array.of(ValueTag.STRING, ...bytes.subarray(from, textEnd(bytes, from, 0))),
    ) as string;
  if (isNumberTag(tag)) return readNumberKey(bytes, at, end);
  if (tag === ValueTag.REGULAR_EXPRESSION)
    return new RegularExpression(textAt(at + 1), textAt(textEnd(bytes, at + 1, 0)));
  if (tag !== ValueTag.OBJECT && tag !== ValueTag.ARRAY)
    return readValueKey(bytes, at, false).value;
  const members: [name: string, value: DocumentValue][] = [];
  for (let next = at + 1; next < end - 1;) {
    const valueAt = tag === ValueTag.ARRAY ? next : textEnd(bytes, next + 1, 0);
    members.push([tag === ValueTag.ARRAY ? "" : textAt(next + 1), decodeValueKey(bytes, valueAt)]);
    next = valueKeyEnd(bytes, valueAt, false);
  }
  return tag === ValueTag.ARRAY ? members.map(([, value]) => value) : new Map(members);
}

function valueOf(key: Uint8Array): DocumentValue | undefined {
  switch (key[0]!) {
    case ValueTag.STRING:
      return decodeKey(key);
    case ValueTag.NULL:
      return null;
    case ValueTag.FALSE:
    case ValueTag.TRUE:
      return key[0] === ValueTag.TRUE;
    case ValueTag.DATE:
      return toDate(
        (readUnsigned(key, 1, 4) - 0x8000_0000) * 0x1_0000_0000 + readUnsigned(key, 5, 4),
      );
    case ValueTag.OBJECT_ID:
      return new ObjectId(key.slice(1));
    case ValueTag.BINARY:
      return binaryOfKey(key);
    case ValueTag.TIMESTAMP:
      return new Timestamp(readUnsigned(key, 1, 4), readUnsigned(key, 5, 4));
    case ValueTag.MIN_KEY:
      return new MinKey();
    case ValueTag.MAX_KEY:
      return new MaxKey();
    default:
      return undefined;
  }
}

function binaryOfKey(key: Uint8Array): DocumentValue {
  const subtypeAt = key[1] === LONG_BINARY ? 6 : 2;
  return binaryOf(key.slice(subtypeAt + 1), key[subtypeAt]!);
}

/** The length of a key by its tag, where that tells it; else 0. */
const FIXED_BYTES = new Uint8Array(256);
for (const tag of ["MIN_KEY", "EMPTY_ARRAY", "NULL", "FALSE", "TRUE", "MAX_KEY"] as const) {
  FIXED_BYTES[ValueTag[tag]] = 1;
}
FIXED_BYTES[ValueTag.OBJECT_ID] = 1 + OBJECT_ID_BYTES;
FIXED_BYTES[ValueTag.DATE] = 9;
FIXED_BYTES[ValueTag.TIMESTAMP] = 9;

/**
 * The offset behind the key that begins at `at`: that of any value, or `EMPTY_ARRAY_KEY`.
 *
 * @param isInverted Whether every byte of the key is inverted.
 * @throws {KvsError} `CODEC_TRUNCATED`, `CODEC_MALFORMED`.
 */
export function valueKeyEnd(bytes: Uint8Array, at: number, isInverted: boolean): number {
  const mask = isInverted ? 0xff : 0;
  const tag = byteAt(bytes, at, mask);
  const isNested = tag === ValueTag.OBJECT || tag === ValueTag.ARRAY;
  const end = isNested ? nestedEnd(bytes, at, mask) : scalarEnd(bytes, at, mask);
  if (end > bytes.length) throw truncated(at, end - at, bytes.length);
  return end;
}

/** It walks without recursion, since damaged bytes may nest to any depth. */
function nestedEnd(bytes: Uint8Array, offset: number, mask: number): number {
  const open = [bytes[offset]! ^ mask];
  let at = offset + 1;
  while (open.length > 0) {
    if (byteAt(bytes, at, mask) === ValueTag.END) {
      open.pop();
      at++;
      continue;
    }
    if (open.at(-1) === ValueTag.OBJECT) at = textEnd(bytes, at + 1, mask);
    const tag = byteAt(bytes, at, mask);
    const isNested = tag === ValueTag.OBJECT || tag === ValueTag.ARRAY;
    if (isNested) open.push(tag);
    at = isNested ? at + 1 : scalarEnd(bytes, at, mask);
  }
  return at;
}

function scalarEnd(bytes: Uint8Array, at: number, mask: number): number {
  const tag = bytes[at]! ^ mask;
  if (tag === ValueTag.STRING) return textEnd(bytes, at + 1, mask);
  if (isNumberTag(tag)) return numberKeyEnd(bytes, at, mask);
  if (FIXED_BYTES[tag] !== 0) return at + FIXED_BYTES[tag]!;
  if (tag === ValueTag.REGULAR_EXPRESSION)
    return textEnd(bytes, textEnd(bytes, at + 1, mask), mask);
  if (tag !== ValueTag.BINARY) throw malformed(`unknown tag ${tag} in a key`, at);
  let length = byteAt(bytes, at + 1, mask);
  if (length < LONG_BINARY) return at + 3 + length;
  length = 0;
  for (let next = at + 2; next < at + 6; next++)
    length = length * 0x100 + byteAt(bytes, next, mask);
  return at + 7 + length;
}

function textEnd(bytes: Uint8Array, from: number, mask: number): number {
  for (let at = from; at < bytes.length; at++) {
    if (bytes[at] === mask) return at + 1;
  }
  throw truncated(bytes.length, 1, bytes.length);
}

function byteAt(bytes: Uint8Array, at: number, mask: number): number {
  if (at >= bytes.length) throw truncated(at, 1, bytes.length);
  return bytes[at]! ^ mask;
}

function isNumberTag(tag: number): boolean {
  return tag >= NumberTag.NAN && tag <= NumberTag.POSITIVE;
}
