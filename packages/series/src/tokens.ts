import {
  ByteWriter,
  ExtensionType,
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Token,
  WIDTH_OF,
  readTimestampMs,
  readUnsigned,
} from "@kvs/codec/internal";
import { INTEGER_MAX } from "./integers.ts";
import { isUuidAt } from "./uuid-text.ts";

/** How a column is stored, which is its first byte. All but `MIXED` also sort single values. */
export const Kind = {
  /** Values of any type, each distinct one stored once. */
  DICTIONARY: 0,
  /** Ints and doubles. */
  NUMBER: 1,
  LONG: 2,
  DATE: 3,
  OBJECT_ID: 4,
  OBJECT: 5,
  ARRAY: 6,
  MIXED: 7,
  UUID_TEXT: 8,
} as const;

/** An ObjectId is `c7 0c 01`, and then its seconds, its process and its counter. */
export const ObjectIdAt = { SECONDS: 3, PROCESS: 7, COUNTER: 12, END: 15 } as const;

const WORD = 2 ** 32;

/** Encoded values in one buffer, from which numbers are read in place. */
export class Input {
  readonly bytes: Uint8Array;
  readonly #view: DataView;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** The kind of column that suits the value at `at`. */
  kindAt(at: number): number {
    const bytes = this.bytes;
    const token = bytes[at]!;
    const shape = SHAPE_OF[token];
    if (shape === Shape.SCALAR) return this.#kindOfScalar(token, at);
    if (shape === Shape.MAP) return Kind.OBJECT;
    if (shape === Shape.ARRAY) return Kind.ARRAY;
    if (shape === Shape.TIMESTAMP) return Kind.DATE;
    if (token !== Token.EXTENSION_8) return isUuidAt(bytes, at) ? Kind.UUID_TEXT : Kind.DICTIONARY;
    if (bytes[at + 2] === ExtensionType.OBJECT_ID) return Kind.OBJECT_ID;
    return Math.abs(dateAt(bytes, at)) <= INTEGER_MAX ? Kind.DATE : Kind.DICTIONARY;
  }

  #kindOfScalar(token: number, at: number): number {
    if (token === Token.SIGNED_64)
      return Math.abs(this.numberAt(at)) <= INTEGER_MAX ? Kind.LONG : Kind.DICTIONARY;
    if (token === Token.UNSIGNED_64) return Kind.DICTIONARY;
    return token >= Token.NULL && token <= Token.FLOAT_32 ? Kind.DICTIONARY : Kind.NUMBER;
  }

  /** The value at `at`, which is of the kind `NUMBER` or `LONG`. */
  numberAt(at: number): number {
    const view = this.#view;
    const token = this.bytes[at]!;
    switch (token) {
      case Token.FLOAT_64:
        return view.getFloat64(at + 1);
      case Token.SIGNED_8:
        return view.getInt8(at + 1);
      case Token.SIGNED_16:
        return view.getInt16(at + 1);
      case Token.SIGNED_32:
        return view.getInt32(at + 1);
      case Token.SIGNED_64:
        return view.getInt32(at + 1) * WORD + view.getUint32(at + 5);
      default:
        if (WIDTH_OF[token] === 0) return view.getInt8(at);
        return readUnsigned(this.bytes, at + 1, WIDTH_OF[token]!);
    }
  }
}

/** The milliseconds of the date at `at`, or NaN if the value there is no date. */
export function dateAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (SHAPE_OF[token] === Shape.TIMESTAMP) return readTimestampMs(bytes, at + 2, WIDTH_OF[token]!);
  if (token !== Token.EXTENSION_8 || bytes[at + 2] !== TIMESTAMP_TYPE) return Number.NaN;
  return readTimestampMs(bytes, at + 3, 12);
}

/** Whether the codec writes this number as an integer, unless it is marked as a double. */
export function isWhole(value: number): boolean {
  return ((value | 0) === value || value >>> 0 === value) && !Object.is(value, -0);
}

/** More bytes than any method of `Output` writes, but for `copy`. */
const TOKEN_BYTES_MAX = 16;
/** Up to here a loop copies faster than a view and `set`. */
const SHORT_COPY_BYTES = 64;

/** Writes values in the forms of `encodeDocument`, without making objects of them first. */
export class Output {
  position = 0;
  readonly #writer: ByteWriter;
  #bytes: Uint8Array;
  #view: DataView;

  constructor(expectedBytes: number) {
    this.#writer = new ByteWriter({ initialBytes: expectedBytes + TOKEN_BYTES_MAX });
    this.#bytes = this.#writer.buffer;
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** The storage. A later write may replace it. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  copy(source: Uint8Array, from: number, to: number): void {
    const bytes = this.#room(to - from);
    if (to - from > SHORT_COPY_BYTES) bytes.set(source.subarray(from, to), this.position);
    else for (let at = from, next = this.position; at < to; at++) bytes[next++] = source[at]!;
    this.position += to - from;
  }

  /** The low `width` bytes of `value`, which has at most 32 bits, big-endian. */
  unsigned(value: number, width: number): void {
    const bytes = this.#room(width);
    for (let shift = 8 * width - 8; shift >= 0; shift -= 8)
      bytes[this.position++] = value >>> shift;
  }

  header(isArray: boolean, count: number): void {
    if (count < 16) this.unsigned((isArray ? Token.ARRAY : Token.MAP) | count, 1);
    else this.#token(isArray ? Token.ARRAY_16 : Token.MAP_16, count, 2);
  }

  integer(value: number): void {
    if (value >= -0x20 && value < 0x80) this.unsigned(value, 1);
    else if (value >= 0x1_0000) this.#token(Token.UNSIGNED_32, value, 4);
    else if (value >= 0x100) this.#token(Token.UNSIGNED_16, value, 2);
    else if (value >= 0) this.#token(Token.UNSIGNED_8, value, 1);
    else if (value >= -0x80) this.#token(Token.SIGNED_8, value, 1);
    else if (value >= -0x8000) this.#token(Token.SIGNED_16, value, 2);
    else this.#token(Token.SIGNED_32, value, 4);
  }

  double(value: number): void {
    if (Number.isNaN(value)) {
      this.#token(Token.FLOAT_64, 0x7ff8_0000, 4);
      this.unsigned(0, 4);
      return;
    }
    this.#room(9)[this.position] = Token.FLOAT_64;
    this.#view.setFloat64(this.position + 1, value);
    this.position += 9;
  }

  long(value: number): void {
    this.#token(Token.SIGNED_64, Math.floor(value / WORD), 4);
    this.unsigned(value, 4);
  }

  date(ms: number): void {
    const seconds = Math.floor(ms / 1000);
    const high = Math.floor(seconds / WORD);
    const nanoseconds = (ms - seconds * 1000) * 1_000_000;
    if (high === 0 && nanoseconds === 0) {
      this.#token(Token.EXTENSION_FIXED_4, TIMESTAMP_TYPE, 1);
    } else if (high >= 0 && high < 4) {
      this.#token(Token.EXTENSION_FIXED_8, TIMESTAMP_TYPE, 1);
      this.unsigned(nanoseconds * 4 + high, 4);
    } else {
      this.#token(Token.EXTENSION_8, (12 << 8) | TIMESTAMP_TYPE, 2);
      this.unsigned(nanoseconds, 4);
      this.unsigned(high, 4);
    }
    this.unsigned(seconds, 4);
  }

  #token(token: number, value: number, width: number): void {
    this.#room(1)[this.position++] = token;
    this.unsigned(value, width);
  }

  #room(count: number): Uint8Array {
    if (this.position + count <= this.#bytes.length) return this.#bytes;
    this.#writer.truncate(0);
    this.#writer.claim(this.position);
    this.#writer.reserve(count);
    this.#bytes = this.#writer.buffer;
    this.#view = new DataView(this.#bytes.buffer);
    return this.#bytes;
  }
}
