import { type ByteWriter } from "./byte-writer.ts";
import { malformed } from "./codec-error.ts";
import { DECIMAL_BYTES, Decimal128 } from "./decimal128.ts";
import { type DocumentValue, type ValueClass } from "./document-value.ts";
import { writeHex } from "./hex.ts";
import { Token, readUnsigned } from "./msgpack.ts";
import { decodeUtf8, invalidUtf8, isUtf8, utf8Length } from "./utf8.ts";
import {
  type Double,
  type Long,
  MaxKey,
  MinKey,
  OBJECT_ID_BYTES,
  ObjectId,
  RegularExpression,
  Timestamp,
  areStoredOptions,
  binaryOf,
  toRegExp,
} from "./value-classes.ts";

/**
 * The values that msgpack has no type for, as its extensions:
 *
 *   c7  length (1)  type  payload         up to 255 bytes of payload
 *   c9  length (4)  type  payload         more
 *
 * The other six headers of extensions are not used, though some would save a byte. So a document without the bytes c7 and c9
 * holds none of these values, and both are rare in text.
 *
 * Format: docs/formats/document.md.
 */
export const Type = {
  OBJECT_ID: 1,
  DECIMAL: 2,
  /** The subtype, which is not 0, and the bytes. */
  BINARY: 3,
  /** The options, 00, the pattern. */
  REGULAR_EXPRESSION: 4,
  /** `t` and `i`, big-endian. */
  TIMESTAMP: 5,
  MIN_KEY: 6,
  MAX_KEY: 7,
} as const;

const FIXED_BYTES: ReadonlyMap<number, number> = new Map([
  [Type.OBJECT_ID, OBJECT_ID_BYTES],
  [Type.DECIMAL, DECIMAL_BYTES],
  [Type.TIMESTAMP, 8],
  [Type.MIN_KEY, 0],
  [Type.MAX_KEY, 0],
]);

/** Each of the six options once, and the 00 behind them. */
const OPTIONS_BYTES_MAX = 7;

/** Writes a value whose subtype is not 0, or whose options and pattern can be stored. */
export function writeExtension(
  writer: ByteWriter,
  value: Exclude<ValueClass, Long | Double>,
): void {
  switch (value._bsontype) {
    case "ObjectId": {
      writeHeader(writer, Type.OBJECT_ID, OBJECT_ID_BYTES);
      const at = writer.claim(OBJECT_ID_BYTES);
      return writeHex(value.hex, writer.buffer, at);
    }
    case "Decimal128":
      writeHeader(writer, Type.DECIMAL, DECIMAL_BYTES);
      return writer.bytes(value.bytes);
    case "Binary":
      writeHeader(writer, Type.BINARY, 1 + value.bytes.length);
      writer.u8(value.subtype);
      return writer.bytes(value.bytes);
    case "BSONRegExp": {
      const payload = `${value.options}\0${value.pattern}`;
      writeHeader(writer, Type.REGULAR_EXPRESSION, utf8Length(payload));
      return void writer.string(payload);
    }
    case "Timestamp":
      writeHeader(writer, Type.TIMESTAMP, 8);
      writer.u32be(value.t);
      return writer.u32be(value.i);
    case "MinKey":
      return writeHeader(writer, Type.MIN_KEY, 0);
    case "MaxKey":
      return writeHeader(writer, Type.MAX_KEY, 0);
  }
}

function writeHeader(writer: ByteWriter, type: number, length: number): void {
  if (length < 0x100) {
    writer.u8(Token.EXTENSION_8);
    writer.u8(length);
  } else {
    writer.u8(Token.EXTENSION_32);
    writer.u32be(length);
  }
  writer.u8(type);
}

/**
 * Checks the payload in [from, to), which follows its type.
 *
 * @throws {KvsError} `CODEC_MALFORMED`, `CODEC_INVALID_UTF8`.
 */
export function checkExtension(bytes: Uint8Array, from: number, to: number): void {
  const type = bytes[from - 1]!;
  if (type === Type.BINARY) {
    if (from === to || bytes[from] === 0)
      throw malformed("a binary value is missing its subtype", from);
  } else if (type === Type.REGULAR_EXPRESSION) {
    const head = bytes.subarray(from, Math.min(to, from + OPTIONS_BYTES_MAX));
    const count = head.indexOf(0);
    if (count < 0 || !areStoredOptions(String.fromCharCode(...head.subarray(0, count)))) {
      throw malformed("a regular expression has unknown options", from);
    }
    if (!isUtf8(bytes, from, to)) throw invalidUtf8(from);
  } else if (FIXED_BYTES.get(type) !== to - from) {
    throw malformed(
      `invalid extension of type ${type} with ${to - from} bytes in a document`,
      from,
    );
  }
}

/** The value of a payload that `checkExtension` accepted. It shares nothing with the bytes. */
export function readExtension(
  bytes: Uint8Array,
  from: number,
  to: number,
  isExact: boolean,
): DocumentValue {
  switch (bytes[from - 1]!) {
    case Type.OBJECT_ID:
      return new ObjectId(copyOf(bytes, from, to));
    case Type.DECIMAL:
      return new Decimal128(copyOf(bytes, from, to));
    case Type.BINARY:
      return binaryOf(copyOf(bytes, from + 1, to), bytes[from]!);
    case Type.REGULAR_EXPRESSION: {
      const between = bytes.indexOf(0, from);
      const pattern = decodeUtf8(bytes, between + 1, to);
      const expression = new RegularExpression(pattern, decodeUtf8(bytes, from, between));
      return isExact ? expression : toRegExp(expression);
    }
    case Type.TIMESTAMP:
      return new Timestamp(readUnsigned(bytes, from, 4), readUnsigned(bytes, from + 4, 4));
    case Type.MIN_KEY:
      return new MinKey();
    case Type.MAX_KEY:
      return new MaxKey();
    default:
      throw malformed("unknown extension type in a document", from);
  }
}

/** The bytes in [from, to), in a `Uint8Array` of their own. `slice` of a `Buffer` would share them. */
export function copyOf(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const length = to - from;
  const copy = new Uint8Array(length);
  // A view for each of many short ones would cost more memory than the bytes themselves.
  if (length > 32) copy.set(bytes.subarray(from, to));
  else for (let at = 0; at < length; at++) copy[at] = bytes[from + at]!;
  return copy;
}
