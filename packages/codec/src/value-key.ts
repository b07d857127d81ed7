import { assert } from "@kvs/env/internal";
import { ByteWriter } from "./byte-writer.ts";
import { chunksOf } from "./chunked-array.ts";
import { type AnyDocument, type DocumentValue, NESTING_MAX } from "./document-value.ts";
import { writeHex } from "./hex.ts";
import { NumberTag, writeDoubleKey, writeWideNumberKey } from "./number-key.ts";
import { KEY_ESCAPE, writeTextContent } from "./ordered-key.ts";
import {
  type Binary,
  OBJECT_ID_BYTES,
  type ObjectId,
  type RegularExpression,
  type Timestamp,
} from "./value-classes.ts";
import {
  type AnyNumber,
  Rank,
  bytesOf,
  expressionOf,
  subtypeOf,
  unwrapped,
  valueRank,
} from "./value-order.ts";
import { entriesOf } from "./value-type.ts";

/**
 * Values as bytes whose `memcmp` order is that of `compareValues`: the keys of `_id`s and of index rows.
 *
 *   key   = 08 | 10 | f0                    MinKey, null, MaxKey
 *         | 30…33 …                         a number: number-key.ts
 *         | 40 text
 *         | 50 ( tag text key )* 00         an object: of each member the first tag of its rank, its name, its value
 *         | 58 key* 00                      an array
 *         | 60 length subtype bytes         the length in one byte below ff, else ff and four bytes
 *         | 68 bytes(12)                    an ObjectId
 *         | 70 | 71                         false, true
 *         | 78 ms(8)                        a date: milliseconds since 1970, plus 2^63
 *         | 80 t(4) i(4)                    a Timestamp
 *         | 88 text text                    a regular expression: pattern, options
 *   text  = escaped* 00                     as in ordered-key.ts
 *
 * Invariants:
 * 1. Values that compare as equal have the same key, and no others.
 * 2. No key is the beginning of another. So keys may be appended to, and inverted for descending order.
 * 3. No key begins with 00 or ff.
 * 4. A text has the bytes that `encodeKey` gives it.
 *
 * Format: docs/formats/value-key.md.
 */
export const ValueTag = {
  END: 0x00,
  MIN_KEY: 0x08,
  EMPTY_ARRAY: 0x0c,
  NULL: 0x10,
  STRING: 0x40,
  OBJECT: 0x50,
  ARRAY: 0x58,
  BINARY: 0x60,
  OBJECT_ID: 0x68,
  FALSE: 0x70,
  TRUE: 0x71,
  DATE: 0x78,
  TIMESTAMP: 0x80,
  REGULAR_EXPRESSION: 0x88,
  MAX_KEY: 0xf0,
} as const;

/** The first tag of each rank. A rank has at most `RANK_TAGS`. */
const TAG_OF_RANK: readonly number[] = [
  ValueTag.MIN_KEY,
  ValueTag.NULL,
  NumberTag.NAN,
  ValueTag.STRING,
  ValueTag.OBJECT,
  ValueTag.ARRAY,
  ValueTag.BINARY,
  ValueTag.OBJECT_ID,
  ValueTag.FALSE,
  ValueTag.DATE,
  ValueTag.TIMESTAMP,
  ValueTag.REGULAR_EXPRESSION,
  ValueTag.MAX_KEY,
];
const RANK_TAGS = 4;

/** What an index holds for an empty array, which sorts after `MinKey` and before `null`. It is the key of no value. */
export const EMPTY_ARRAY_KEY: Uint8Array = Uint8Array.of(ValueTag.EMPTY_ARRAY);

/** In place of a length of one byte: four follow. */
export const LONG_BINARY = 0xff;

/**
 * Appends the key of a plain or exact value, of any length.
 *
 * @throws {KvsError} `CODEC_UNSUPPORTED` for a lone surrogate, `CODEC_TOO_LARGE` at the writer's limit. The writer then holds
 *   a part of the key.
 */
export function writeValueKey(writer: ByteWriter, value: DocumentValue): void {
  writeAt(writer, value, 0);
}

/** As `writeValueKey`, of the text whose UTF-8 is the bytes [from, to). */
export function writeUtf8Key(
  writer: ByteWriter,
  bytes: Uint8Array,
  from: number,
  to: number,
): void {
  let at = writer.claim(2 + 2 * (to - from));
  const { buffer } = writer;
  buffer[at++] = ValueTag.STRING;
  for (let next = from; next < to; next++) {
    const byte = bytes[next]!;
    if (byte <= KEY_ESCAPE) buffer[at++] = KEY_ESCAPE;
    buffer[at++] = byte <= KEY_ESCAPE ? byte + 1 : byte;
  }
  buffer[at++] = ValueTag.END;
  writer.truncate(at);
}

/** As `writeValueKey`, into bytes of its own. */
export function encodeValueKey(value: DocumentValue): Uint8Array {
  // An object may have a getter that encodes another key.
  const writer = typeof value === "object" ? new ByteWriter({ initialBytes: 64 }) : kept;
  writer.reset();
  writeAt(writer, value, 0);
  return writer.take();
}

/** Used again and again: what is encoded is taken out of it. */
const kept = new ByteWriter();

/** [from, to) holds the keys of all values that have the rank of this one, and no other key. */
export function typeKeyRange(value: DocumentValue): { from: Uint8Array; to: Uint8Array } {
  const tag = TAG_OF_RANK[valueRank(value)]!;
  return { from: Uint8Array.of(tag), to: Uint8Array.of(tag + RANK_TAGS) };
}

function writeAt(writer: ByteWriter, value: DocumentValue, depth: number): void {
  if (typeof value === "string") {
    writer.u8(ValueTag.STRING);
    return writeText(writer, value);
  }
  if (typeof value === "number") return writeDoubleKey(writer, value);
  assert(depth <= NESTING_MAX, "values of keys nest at most 1000 levels");
  const rank = valueRank(value);
  if (rank === Rank.NUMBER) {
    const number = unwrapped(value as AnyNumber);
    if (typeof number === "number") return writeDoubleKey(writer, number);
    return writeWideNumberKey(writer, number);
  }
  writer.u8(value === true ? ValueTag.TRUE : TAG_OF_RANK[rank]!);
  writeContent(writer, rank, value, depth);
}

function writeContent(writer: ByteWriter, rank: number, value: DocumentValue, depth: number): void {
  switch (rank) {
    case Rank.OBJECT:
      return writeMembers(writer, value as AnyDocument, depth);
    case Rank.ARRAY:
      return writeElements(writer, value as readonly DocumentValue[], depth);
    case Rank.BINARY:
      return writeBinary(writer, value as Uint8Array | Binary);
    case Rank.OBJECT_ID: {
      const at = writer.claim(OBJECT_ID_BYTES);
      return writeHex((value as ObjectId).hex, writer.buffer, at);
    }
    case Rank.DATE: {
      const ms = (value as Date).getTime();
      writer.u32be(Math.floor(ms / 0x1_0000_0000) + 0x8000_0000);
      return writer.u32be(ms >>> 0);
    }
    case Rank.TIMESTAMP:
      writer.u32be((value as Timestamp).t);
      return writer.u32be((value as Timestamp).i);
    case Rank.REGULAR_EXPRESSION: {
      const { pattern, options } = expressionOf(value as RegExp | RegularExpression);
      writeText(writer, pattern);
      return writeText(writer, options);
    }
    default:
  }
}

function writeMembers(writer: ByteWriter, document: AnyDocument, depth: number): void {
  for (const [name, value] of entriesOf(document)) {
    writer.u8(TAG_OF_RANK[valueRank(value)]!);
    writeText(writer, name);
    writeAt(writer, value, depth + 1);
  }
  writer.u8(ValueTag.END);
}

function writeElements(writer: ByteWriter, array: readonly DocumentValue[], depth: number): void {
  for (const chunk of chunksOf(array)) {
    for (const element of chunk) writeAt(writer, element, depth + 1);
  }
  writer.u8(ValueTag.END);
}

function writeBinary(writer: ByteWriter, binary: Uint8Array | Binary): void {
  const bytes = bytesOf(binary);
  writer.u8(Math.min(bytes.length, LONG_BINARY));
  if (bytes.length >= LONG_BINARY) writer.u32be(bytes.length);
  writer.u8(subtypeOf(binary));
  writer.bytes(bytes);
}

/** Beyond this many units the platform encodes a text faster than a loop, unless it has something to escape. */
const LOOP_UNITS_MAX = 128;

function writeText(writer: ByteWriter, text: string): void {
  if (text.length > LOOP_UNITS_MAX && !text.includes("\0") && !text.includes("\u0001")) {
    writer.string(text);
    return writer.u8(ValueTag.END);
  }
  const room = 3 * text.length + 1;
  const from = writer.claim(room);
  const end = writeTextContent(text, writer.buffer, from, from + room);
  writer.buffer[end] = ValueTag.END;
  writer.truncate(end + 1);
}
