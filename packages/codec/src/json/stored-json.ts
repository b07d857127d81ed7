/**
 * The stored encoding (docs/formats/document.md) to Extended JSON in UTF-8, byte to byte.
 *
 * 1. The output equals `toEscapedJson` of `decodeExact`. Rare types are written by those two functions.
 * 2. The input has passed `checkDocument`. If it has been damaged since, the conversion still ends,
 *    and fails unless the value fills its range exactly.
 * 3. Before each value, the output has room for `VALUE_BYTES_MAX`. Strings reserve their own room.
 */
import { type ByteWriter } from "../byte-writer.ts";
import { malformed } from "../codec-error.ts";
import { wordsOf } from "../copy-bytes.ts";
import { decodeExactAt } from "../document-decode.ts";
import { type DocumentValue } from "../document-value.ts";
import { Type } from "../extension.ts";
import {
  SHAPE_OF,
  Shape,
  Token,
  WIDTH_OF,
  readLength,
  readUnsigned,
  tokenEnd,
} from "../msgpack.ts";
import { readTimestampMs } from "../timestamp.ts";
import { encodeUtf8 } from "../utf8.ts";
import { encodedValueEnd } from "../value-skipper.ts";
import { type ExtendedJson, YEAR_10000_MS, doubleText, toEscapedJson } from "./write-json.ts";

/** Appends stored values to a writer as JSON. It keeps no state between two calls. */
export class StoredJsonWriter {
  readonly #output: ByteWriter;
  readonly #form: ExtendedJson;
  readonly #isRelaxed: boolean;
  #target: Uint8Array = NO_BYTES;
  #targetWords = NO_WORDS;
  #source: Uint8Array = NO_BYTES;
  #sourceWords = NO_WORDS;
  /** The offset of the next byte to read, and that of the input's end. */
  #at = 0;
  #end = 0;

  constructor(output: ByteWriter, form: ExtendedJson) {
    this.#output = output;
    this.#form = form;
    this.#isRelaxed = form === "relaxed";
  }

  /**
   * Appends the value in [from, to).
   *
   * @param id Becomes the first member of a document, `_id`.
   * @throws {KvsError} `CODEC_MALFORMED` by rule 2; `CODEC_TOO_LARGE` beyond the output's limit.
   */
  write(bytes: Uint8Array, from: number, to: number, id?: DocumentValue): void {
    const output = this.#output;
    if (this.#source !== bytes) this.#sourceWords = wordsOf(bytes);
    this.#source = bytes;
    this.#at = from;
    this.#end = to;
    if (id !== undefined) output.string(`{"_id":${toEscapedJson(id, this.#form)}`);
    const start = this.#reserve(output.position, to - from);
    const end = id === undefined ? this.#value(start) : this.#members(start, COMMA);
    if (this.#at !== to) throw this.#damaged();
    output.claim(end - output.position);
  }

  #damaged(): Error {
    return malformed("a stored value is damaged: it does not end with its row", this.#at);
  }

  /** Makes room for `bytes` and one more value behind the offset `to`, and returns `to`. */
  #reserve(to: number, bytes: number): number {
    const output = this.#output;
    output.claim(to - output.position);
    output.reserve(bytes + VALUE_BYTES_MAX);
    if (this.#target !== output.buffer) this.#targetWords = wordsOf(output.buffer);
    this.#target = output.buffer;
    return to;
  }

  /** Like all methods below, it writes at the offset `to`, and returns the offset behind. */
  #value(to: number): number {
    const at = this.#at;
    if (!(at < this.#end)) throw this.#damaged();
    if (to + VALUE_BYTES_MAX > this.#target.length) this.#reserve(to, 0);
    const token = this.#source[at]!;
    const shape = SHAPE_OF[token]!;
    if (shape === Shape.STRING) return this.#string(to);
    if (shape === Shape.MAP) return this.#object(to, at);
    if (shape === Shape.ARRAY) return this.#elements(to);
    this.#at = shape === Shape.SCALAR ? at + 1 + WIDTH_OF[token]! : tokenEnd(this.#source, at);
    if (!(this.#at <= this.#end)) throw this.#damaged();
    return shape === Shape.SCALAR ? this.#scalar(to, at, token) : this.#extension(to, at, shape);
  }

  /** An object whose only name begins with `$` may need an escape, so `toEscapedJson` writes it. */
  #object(to: number, at: number): number {
    const source = this.#source;
    if (readLength(source, at) !== 1) return this.#members(to, OPEN_OBJECT);
    const nameAt = at + 1 + WIDTH_OF[source[at]!]!;
    if (source[nameAt + 1 + WIDTH_OF[source[nameAt]!]!] !== DOLLAR)
      return this.#members(to, OPEN_OBJECT);
    this.#at = encodedValueEnd(source, at);
    if (!(this.#at <= this.#end)) throw this.#damaged();
    return this.#decoded(to, at);
  }

  /** @param opening What precedes the first member: a brace, or the comma behind an `_id`. */
  #members(to: number, opening: number): number {
    const count = this.#count();
    let next = to;
    if (count === 0 && opening === OPEN_OBJECT) this.#target[next++] = OPEN_OBJECT;
    for (let member = 0; member < count; member++) {
      this.#target[next] = member === 0 ? opening : COMMA;
      next = this.#string(next + 1);
      this.#target[next] = COLON;
      next = this.#value(next + 1);
    }
    return this.#close(next, CLOSE_OBJECT);
  }

  #elements(to: number): number {
    const count = this.#count();
    let next = to;
    if (count === 0) this.#target[next++] = OPEN_ARRAY;
    for (let element = 0; element < count; element++) {
      this.#target[next] = element === 0 ? OPEN_ARRAY : COMMA;
      next = this.#value(next + 1);
    }
    return this.#close(next, CLOSE_ARRAY);
  }

  /** Reads the header of a container or string. */
  #count(): number {
    const at = this.#at;
    this.#at = at + 1 + WIDTH_OF[this.#source[at]!]!;
    return readLength(this.#source, at);
  }

  /** Many containers may end at once, so each makes room for what follows it. */
  #close(to: number, bracket: number): number {
    if (to + 2 > this.#target.length) this.#reserve(to, 0);
    this.#target[to] = bracket;
    return to + 1;
  }

  /** Copies four bytes at a time, up to the first word that needs an escape. */
  #string(to: number): number {
    const source = this.#source;
    const token = source[this.#at]!;
    const length = token < Token.NULL ? (this.#at++, token & 0x1f) : this.#count();
    const from = this.#at;
    const end = from + length;
    if (!(end <= this.#end)) throw this.#damaged();
    if (to + length + VALUE_BYTES_MAX > this.#target.length) this.#reserve(to, length);
    this.#at = end;
    const target = this.#target;
    const sourceWords = this.#sourceWords;
    const targetWords = this.#targetWords;
    const shift = to + 1 - from;
    let at = from;
    target[to] = QUOTE;
    for (; at + 4 <= end; at += 4) {
      const word = sourceWords.getInt32(at, true);
      if (needsEscape(word)) return this.#escaped(at + shift, at);
      targetWords.setInt32(at + shift, word, true);
    }
    for (; at < end; at++) {
      const byte = source[at]!;
      if (ESCAPE_LENGTHS[byte] !== 0) return this.#escaped(at + shift, at);
      target[at + shift] = byte;
    }
    target[end + shift] = QUOTE;
    return end + shift + 1;
  }

  /** Writes the rest of the current string, from the offset `from` on. */
  #escaped(to: number, from: number): number {
    const source = this.#source;
    const end = this.#at;
    let next = to;
    for (let at = from; at < end; at++) {
      const byte = source[at]!;
      if (ESCAPE_LENGTHS[byte] === 0) this.#target[next++] = byte;
      else {
        if (next + end - at + VALUE_BYTES_MAX > this.#target.length) this.#reserve(next, end - at);
        next = this.#bytes(next, ESCAPES[byte]!);
      }
    }
    this.#target[next] = QUOTE;
    return next + 1;
  }

  #scalar(to: number, at: number, token: number): number {
    if (token < Token.MAP || token >= Token.NEGATIVE) return this.#int(to, (token << 24) >> 24);
    if (token === Token.FLOAT_64) return this.#double(to, at, this.#sourceWords.getFloat64(at + 1));
    if (token <= Token.TRUE) return this.#bytes(to, LITERALS[token - Token.NULL]!);
    const width = WIDTH_OF[token]!;
    if (width === 8 || token === Token.FLOAT_32) return this.#decoded(to, at);
    const unsigned = readUnsigned(this.#source, at + 1, width);
    const unusedBits = 32 - 8 * width;
    if (token >= Token.SIGNED_8) return this.#int(to, (unsigned << unusedBits) >> unusedBits);
    return unsigned < 2 ** 31 ? this.#int(to, unsigned | 0) : this.#double(to, at, unsigned);
  }

  #int(to: number, value: number): number {
    let next = this.#isRelaxed ? to : this.#bytes(to, BEFORE_INT);
    if (value < 0) this.#target[next++] = MINUS;
    next = this.#digits(next, Math.abs(value));
    return this.#isRelaxed ? next : this.#bytes(next, AFTER_WRAPPED);
  }

  #double(to: number, at: number, value: number): number {
    if (!Number.isFinite(value)) return this.#decoded(to, at);
    let next = this.#isRelaxed ? to : this.#bytes(to, BEFORE_DOUBLE);
    // A decimal of at most 15 digits that reads back as the double is its shortest form.
    const cents = Math.round(value * 100);
    if (cents > 0 && cents < 2 ** 30 && cents / 100 === value) {
      const fraction = (cents | 0) % 100;
      next = this.#digits(next, (cents / 100) | 0);
      next = this.#pair(next, POINT, fraction) - (fraction % 10 === 0 ? 1 : 0);
    } else next = this.#ascii(next, doubleText(value));
    return this.#isRelaxed ? next : this.#bytes(next, AFTER_WRAPPED);
  }

  #extension(to: number, at: number, shape: number): number {
    const source = this.#source;
    if (shape === Shape.TIMESTAMP && this.#isRelaxed) {
      const ms = readTimestampMs(source, at + 2, this.#at - at - 2);
      if (ms < YEAR_10000_MS) return this.#date(to, ms);
    }
    if (source[at] !== Token.EXTENSION_8 || source[at + 2] !== Type.OBJECT_ID)
      return this.#decoded(to, at);
    const target = this.#target;
    let next = this.#bytes(to, BEFORE_OBJECT_ID);
    for (let byte = at + 3; byte < at + 15; byte++) {
      target[next++] = HEX_DIGITS[source[byte]! >> 4]!;
      target[next++] = HEX_DIGITS[source[byte]! & 15]!;
    }
    return this.#bytes(next, AFTER_WRAPPED);
  }

  /** Writes a date from 1970 to 9999 like `toISOString`, which takes ten times as long. */
  #date(to: number, ms: number): number {
    const days = Math.floor(ms / DAY_MS) | 0;
    const time = (ms - days * DAY_MS) | 0;
    // Years begin on 1 March here, so that a leap day is the last day of its year.
    const shifted = days + DAYS_FROM_MARCH_OF_YEAR_0;
    const century = ((4 * shifted + 3) / DAYS_IN_400_YEARS) | 0;
    const dayOfCentury = shifted - ((century * DAYS_IN_400_YEARS) >> 2);
    const yearOfCentury = ((4 * dayOfCentury + 3) / DAYS_IN_4_YEARS) | 0;
    const dayOfYear = dayOfCentury - ((yearOfCentury * DAYS_IN_4_YEARS) >> 2);
    const month = ((5 * dayOfYear + 2) / 153) | 0;
    const year = 100 * century + yearOfCentury + (month >= 10 ? 1 : 0);
    let next = this.#digits(this.#bytes(to, BEFORE_DATE), year);
    next = this.#pair(next, MINUS, ((month + 2) % 12) + 1);
    next = this.#pair(next, MINUS, dayOfYear - (((153 * month + 2) / 5) | 0) + 1);
    next = this.#pair(next, LETTER_T, (time / 3_600_000) | 0);
    next = this.#pair(next, COLON, ((time / 60_000) | 0) % 60);
    next = this.#pair(next, COLON, ((time / 1000) | 0) % 60);
    next = this.#pair(next, POINT, ((time / 10) | 0) % 100);
    return this.#bytes(this.#digits(next, time % 10), AFTER_DATE);
  }

  #decoded(to: number, at: number): number {
    const output = this.#output;
    output.claim(to - output.position);
    output.string(toEscapedJson(decodeExactAt(this.#source, at), this.#form));
    return this.#reserve(output.position, 0);
  }

  /** Writes an integer from 0 to 2^31. */
  #digits(to: number, value: number): number {
    const target = this.#target;
    let end = to + 1;
    for (let bound = 10; value >= bound; bound *= 10) end++;
    for (let at = end, rest = value >>> 0; at > to; rest = (rest / 10) >>> 0)
      target[--at] = ZERO + (rest % 10);
    return end;
  }

  /** Writes a separator and two digits. */
  #pair(to: number, separator: number, value: number): number {
    const target = this.#target;
    target[to] = separator;
    target[to + 1] = ZERO + ((value / 10) | 0);
    target[to + 2] = ZERO + (value % 10);
    return to + 3;
  }

  #bytes(to: number, bytes: Uint8Array): number {
    const target = this.#target;
    for (let at = 0; at < bytes.length; at++) target[to + at] = bytes[at]!;
    return to + bytes.length;
  }

  #ascii(to: number, text: string): number {
    const target = this.#target;
    for (let at = 0; at < text.length; at++) target[to + at] = text.charCodeAt(at);
    return to + text.length;
  }
}

/** More than a wrapped double, which is the longest value that is written without a check. */
const VALUE_BYTES_MAX = 64;
const NO_BYTES = new Uint8Array(0);
const NO_WORDS = wordsOf(NO_BYTES);

const DAY_MS = 86_400_000;
const DAYS_FROM_MARCH_OF_YEAR_0 = 719_468;
const DAYS_IN_400_YEARS = 146_097;
const DAYS_IN_4_YEARS = 1461;

const QUOTE = 0x22;
const DOLLAR = 0x24;
const COMMA = 0x2c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const LETTER_T = 0x54;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** By their tokens, from `Token.NULL` on. */
const LITERALS = ["null", "null", "false", "true"].map(encodeUtf8);
const HEX_DIGITS = encodeUtf8("0123456789abcdef");
const BEFORE_INT = encodeUtf8('{"$numberInt":"');
const BEFORE_DOUBLE = encodeUtf8('{"$numberDouble":"');
const BEFORE_OBJECT_ID = encodeUtf8('{"$oid":"');
const BEFORE_DATE = encodeUtf8('{"$date":"');
const AFTER_DATE = encodeUtf8('Z"}');
const AFTER_WRAPPED = encodeUtf8('"}');

/** How each ASCII character is written within a string. */
const ESCAPES = Array.from({ length: 0x80 }, (_, code) =>
  encodeUtf8(JSON.stringify(String.fromCharCode(code)).slice(1, -1)),
);
/** By how many bytes each byte of a string grows. */
const ESCAPE_LENGTHS = Uint8Array.from({ length: 256 }, (_, at) => (ESCAPES[at]?.length ?? 1) - 1);

/** Returns whether one of four bytes is a control character, a quote or a backslash. */
function needsEscape(word: number): boolean {
  const controls = (word - 0x2020_2020) | 0;
  const quotes = ((word ^ 0x2222_2222) - 0x0101_0101) | 0;
  const backslashes = ((word ^ 0x5c5c_5c5c) - 0x0101_0101) | 0;
  return ((controls | quotes | backslashes) & ~word & 0x8080_8080) !== 0;
}
