/**
 * BSON to the stored encoding (docs/formats/document.md), byte to byte.
 *
 * 1. The result has the bytes that `encodeDocument` gives for the same value.
 * 2. It has passed `checkDocument`, which finds invalid UTF-8 and duplicate names. This file checks BSON's own lengths.
 * 3. BSON states lengths where the stored encoding states counts. A count is written when its document ends, and the
 *    contents move if it needs more than one byte.
 */
import {
  type ByteWriter,
  type CodecErrorCode,
  DATE_MAX_MS,
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  ExtensionType,
  RegularExpression,
  TIMESTAMP_TYPE,
  Token,
  type Turns,
  checkDocument,
  checkDocumentInTurns,
  encodeDocumentInto,
  isUtf8,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import {
  Bson,
  OLD_BINARY,
  conversionError,
  readInt32,
  stepOf,
  textEnd,
  valueEnd,
} from "./bson-element.ts";
import { SHARED_BYTES_MAX, sharedWriter } from "./shared-writer.ts";
import { storedPath } from "./stored-path.ts";

/** A value within BSON whose extent `valueEnd` has confirmed. */
export interface BsonValue {
  readonly type: number;
  readonly from: number;
  readonly to: number;
  /** For errors: the member of the command that it is or belongs to, and its position there. */
  readonly member?: string;
  readonly index?: number;
}

/** Values converted between two looks at the clock. A message that uses the shared writer has fewer, and never pauses. */
const SLICE_VALUES = 4096;
/** MongoDB allows 16 KiB beside a largest document, for the statement around it. */
const VALUE_MAX_BYTES = DOCUMENT_MAX_BYTES + (16 << 10);
const DOCUMENT_LIMITS = { maxBytes: DOCUMENT_MAX_BYTES, depthMax: DOCUMENT_DEPTH_MAX };
/**
 * A statement may contain a document of the greatest size and depth, as in
 * `{u: {$set: {…}}}`. The database checks the documents that it stores.
 */
const STATEMENT_LIMITS = { maxBytes: VALUE_MAX_BYTES, depthMax: DOCUMENT_DEPTH_MAX + 2 };
const STATEMENT_MEMBERS: ReadonlySet<string | undefined> = new Set(["updates", "ops", "update"]);

const REFUSED_TYPES: ReadonlyMap<number, string> = new Map([
  [Bson.UNDEFINED, "undefined; use null instead"],
  [Bson.DB_POINTER, "a DBPointer; use a document with $ref and $id instead"],
  [Bson.CODE, "JavaScript code; store it as a string"],
  [Bson.CODE_WITH_SCOPE, "JavaScript code; store it as a string"],
  [Bson.SYMBOL, "a symbol; store it as a string"],
]);

/** What the findings of `checkDocument` mean for converted bytes. */
const PROBLEMS: ReadonlyMap<string, string> = new Map([
  ["CODEC_INVALID_UTF8", "is not valid UTF-8; store such data as binary"],
  ["CODEC_DUPLICATE_NAME", "occurs twice in its document; field names must be unique"],
]);

/** Filled before each use in the same call. */
const number = new DataView(new ArrayBuffer(8));

/** A document or array that is not finished. */
interface Open {
  readonly isArray: boolean;
  /** The offset of its last byte in the BSON, and of its first in the output. */
  readonly last: number;
  readonly headerAt: number;
  count: number;
  /** Of the element that is being converted. */
  nameAt: number;
}

/** Converts values of one message, one after the other. The results share memory, and stay valid. */
export class BsonConverter {
  readonly #bson: Uint8Array;
  /** The writer of a long message. The values of a short one go to the shared writer. */
  readonly #ownWriter: ByteWriter | undefined;
  #writer: ByteWriter;
  #root: BsonValue | undefined;
  #limits = DOCUMENT_LIMITS;
  #open: Open[] = [];
  #at = 0;

  constructor(bson: Uint8Array) {
    this.#bson = bson;
    this.#writer = sharedWriter.withRoom(bson.length + 1);
    this.#ownWriter = bson.length < SHARED_BYTES_MAX ? undefined : this.#writer;
  }

  /**
   * @throws {KvsError} with `details.path`: `CODEC_MALFORMED`, `CODEC_INVALID_UTF8`, `CODEC_DUPLICATE_NAME`,
   *   `CODEC_UNSUPPORTED`, `CODEC_OUT_OF_RANGE`, `CODEC_TOO_DEEP`, `CODEC_TOO_LARGE`.
   */
  convert(value: BsonValue): Uint8Array {
    const start = this.#begin(value);
    this.#run(Number.POSITIVE_INFINITY);
    const stored = this.#writer.view(start);
    try {
      checkDocument(stored, this.#limits);
    } catch (error) {
      throw this.#located(error, stored);
    }
    return stored;
  }

  /** As `convert`, over as many turns as it takes. Nothing else is converted meanwhile. */
  async convertInTurns(value: BsonValue, turns: Turns): Promise<Uint8Array> {
    const start = this.#begin(value);
    while (!this.#run(SLICE_VALUES)) await turns.wait();
    const stored = this.#writer.view(start);
    try {
      await checkDocumentInTurns(stored, turns, this.#limits);
    } catch (error) {
      throw this.#located(error, stored);
    }
    return stored;
  }

  #begin(value: BsonValue): number {
    this.#root = value;
    this.#limits = STATEMENT_MEMBERS.has(value.member) ? STATEMENT_LIMITS : DOCUMENT_LIMITS;
    if (this.#open.length > 0) this.#open = [];
    if (value.to - value.from > VALUE_MAX_BYTES) throw this.#tooLarge();
    this.#writer = this.#ownWriter ?? sharedWriter.withRoom(value.to - value.from + 1);
    const start = this.#writer.position;
    this.#value(value.type, value.from, value.to);
    return start;
  }

  /** @returns Whether the value is finished. */
  #run(valuesMax: number): boolean {
    const bson = this.#bson;
    const open = this.#open;
    for (let left = valuesMax; open.length > 0; left--) {
      if (left === 0) return false;
      const inner = open[open.length - 1]!;
      const at = this.#at;
      if (at === inner.last) {
        this.#close(inner);
        continue;
      }
      inner.count++;
      inner.nameAt = at + 1;
      const from = textEnd(bson, at + 1, inner.last);
      const to = from < 0 ? -1 : valueEnd(bson, bson[at]!, from, inner.last);
      if (to < 0) throw this.#malformed();
      if (!inner.isArray) this.#text(at + 1, from - 1);
      this.#value(bson[at]!, from, to);
    }
    return true;
  }

  #value(type: number, from: number, to: number): void {
    this.#at = to;
    switch (type) {
      case Bson.STRING:
        return this.#text(from + 4, to - 1);
      case Bson.INT:
        return this.#integer(readInt32(this.#bson, from));
      case Bson.DOUBLE:
        return this.#double(from);
      case Bson.DOCUMENT:
      case Bson.ARRAY:
        return this.#enter(type === Bson.ARRAY, from, to);
      case Bson.OBJECT_ID:
        return this.#extension(ExtensionType.OBJECT_ID, from, to);
      case Bson.DATE:
        return this.#date(from);
      case Bson.NULL:
        return this.#writer.u8(Token.NULL);
      case Bson.BOOLEAN:
        if (this.#bson[from]! > 1) throw this.#malformed();
        return this.#writer.u8(Token.FALSE + this.#bson[from]!);
      default:
        return this.#rareValue(type, from, to);
    }
  }

  #rareValue(type: number, from: number, to: number): void {
    switch (type) {
      case Bson.LONG:
        this.#writer.u8(Token.SIGNED_64);
        return this.#reversed(from);
      case Bson.BINARY:
        return this.#binary(from, to);
      case Bson.REGULAR_EXPRESSION:
        return this.#expression(from, to);
      case Bson.TIMESTAMP:
        this.#extensionHeader(ExtensionType.TIMESTAMP, 8);
        return this.#reversed(from);
      case Bson.DECIMAL:
        return this.#extension(ExtensionType.DECIMAL, from, to);
      case Bson.MIN_KEY:
        return this.#extensionHeader(ExtensionType.MIN_KEY, 0);
      case Bson.MAX_KEY:
        return this.#extensionHeader(ExtensionType.MAX_KEY, 0);
      default:
        throw this.#error(
          "CODEC_UNSUPPORTED",
          `has a type that KVS does not store: ${REFUSED_TYPES.get(type)}`,
        );
    }
  }

  #enter(isArray: boolean, from: number, to: number): void {
    if (this.#open.length >= this.#limits.depthMax) {
      const problem = `is nested more than ${DOCUMENT_DEPTH_MAX} levels deep; flatten it`;
      throw this.#error("CODEC_TOO_DEEP", problem);
    }
    const headerAt = this.#writer.claim(1);
    this.#open.push({ isArray, last: to - 1, headerAt, count: 0, nameAt: 0 });
    this.#at = from + 4;
  }

  #close({ isArray, headerAt, count }: Open): void {
    this.#open.pop();
    this.#at++;
    const writer = this.#writer;
    if (count < 16) {
      writer.buffer[headerAt] = (isArray ? Token.ARRAY : Token.MAP) | count;
      return;
    }
    const width = count < 0x1_0000 ? 2 : 4;
    const end = writer.claim(width);
    const { buffer } = writer;
    buffer.copyWithin(headerAt + 1 + width, headerAt + 1, end);
    buffer[headerAt] = (isArray ? Token.ARRAY_16 : Token.MAP_16) + (width >> 2);
    for (let byte = 0; byte < width; byte++) buffer[headerAt + width - byte] = count >>> (8 * byte);
  }

  #text(from: number, to: number): void {
    if (to - from < 32) this.#writer.u8(Token.STRING | (to - from));
    else this.#sized(Token.STRING_8, to - from);
    this.#copy(from, to);
  }

  #integer(value: number): void {
    if (value >= 0x80) this.#sized(Token.UNSIGNED_8, value);
    else if (value >= -0x20) this.#writer.u8(value & 0xff);
    else encodeDocumentInto(value, this.#writer);
  }

  /** A whole number beyond an int and below 2^32 has a shorter form, and every NaN has the same bytes. */
  #double(from: number): void {
    number.setInt32(0, readInt32(this.#bson, from), true);
    number.setInt32(4, readInt32(this.#bson, from + 4), true);
    const value = number.getFloat64(0, true);
    if (Number.isNaN(value) || (value >= 2 ** 31 && value >>> 0 === value)) {
      return encodeDocumentInto(value, this.#writer);
    }
    this.#writer.u8(Token.FLOAT_64);
    this.#reversed(from);
  }

  #date(from: number): void {
    const ms = readInt32(this.#bson, from + 4) * 2 ** 32 + (readInt32(this.#bson, from) >>> 0);
    if (Math.abs(ms) > DATE_MAX_MS) {
      const problem = "is a date more than 100,000,000 days from 1970; store it as a long";
      throw this.#error("CODEC_OUT_OF_RANGE", problem);
    }
    const writer = this.#writer;
    const seconds = Math.floor(ms / 1000);
    const high = Math.floor(seconds / 2 ** 32);
    const nanoseconds = (ms - seconds * 1000) * 1_000_000;
    if (high < 0 || high >= 4) {
      this.#extensionHeader(TIMESTAMP_TYPE, 12);
      writer.u32be(nanoseconds);
      writer.u32be(high >>> 0);
    } else {
      const first = nanoseconds * 4 + high;
      writer.u8(first === 0 ? Token.EXTENSION_FIXED_4 : Token.EXTENSION_FIXED_8);
      writer.u8(TIMESTAMP_TYPE);
      if (first !== 0) writer.u32be(first);
    }
    writer.u32be(seconds >>> 0);
  }

  #binary(from: number, to: number): void {
    const subtype = this.#bson[from + 4]!;
    const dataFrom = from + (subtype === OLD_BINARY ? 9 : 5);
    const length = to - dataFrom;
    if (subtype === OLD_BINARY && (length < 0 || readInt32(this.#bson, from + 5) !== length)) {
      throw this.#malformed();
    }
    if (subtype === 0) this.#sized(Token.BYTES_8, length);
    else {
      this.#extensionHeader(ExtensionType.BINARY, 1 + length);
      this.#writer.u8(subtype);
    }
    this.#copy(dataFrom, to);
  }

  /** Options may come in any order, and are stored sorted. */
  #expression(from: number, to: number): void {
    const optionsFrom = textEnd(this.#bson, from, to);
    const letters = stepOf(this.#bson, optionsFrom, to - 1);
    if (!/^[ilmsux]{0,64}$/u.test(letters)) {
      throw this.#error(
        "CODEC_UNSUPPORTED",
        "has an unknown regular expression flag; use only i, l, m, s, u and x",
      );
    }
    if (!isUtf8(this.#bson, from, optionsFrom)) {
      throw this.#error("CODEC_INVALID_UTF8", "has a pattern that is not valid UTF-8");
    }
    const { options } = new RegularExpression("", letters);
    this.#extensionHeader(ExtensionType.REGULAR_EXPRESSION, options.length + optionsFrom - from);
    this.#writer.string(`${options}\0`);
    this.#copy(from, optionsFrom - 1);
  }

  #extension(type: number, from: number, to: number): void {
    this.#extensionHeader(type, to - from);
    this.#copy(from, to);
  }

  #extensionHeader(type: number, length: number): void {
    const writer = this.#writer;
    writer.u8(length < 0x100 ? Token.EXTENSION_8 : Token.EXTENSION_32);
    if (length < 0x100) writer.u8(length);
    else writer.u32be(length);
    writer.u8(type);
  }

  /** A number of 1, 2 or 4 bytes, behind the first, second or third of the tokens that begin with `token8`. */
  #sized(token8: number, value: number): void {
    const step = value < 0x100 ? 0 : value < 0x1_0000 ? 1 : 2;
    const width = 1 << step;
    const at = this.#writer.claim(1 + width);
    const { buffer } = this.#writer;
    buffer[at] = token8 + step;
    for (let byte = 0; byte < width; byte++) buffer[at + width - byte] = value >>> (8 * byte);
  }

  #reversed(from: number): void {
    const at = this.#writer.claim(8);
    const { buffer } = this.#writer;
    for (let byte = 0; byte < 8; byte++) buffer[at + byte] = this.#bson[from + 7 - byte]!;
  }

  #copy(from: number, to: number): void {
    this.#writer.bytesOf(this.#bson, from, to);
  }

  #malformed(): Error {
    return this.#error("CODEC_MALFORMED", "is not valid BSON: its type or length is wrong");
  }

  #tooLarge(): Error {
    const problem = `exceeds the size limit of ${DOCUMENT_MAX_BYTES} bytes; split it into several documents`;
    return this.#error("CODEC_TOO_LARGE", problem);
  }

  /** Gives a finding of `checkDocument` its path. */
  #located(error: unknown, stored: Uint8Array): unknown {
    if (isKvsError(error, "CODEC_TOO_LARGE")) return this.#tooLarge();
    if (!isKvsError(error, ...PROBLEMS.keys())) return error;
    const path = storedPath(stored, Number(error.details["offset"]) - 1);
    return this.#error(error.code as CodecErrorCode, PROBLEMS.get(error.code)!, path);
  }

  #error(code: CodecErrorCode, problem: string, inner = this.#path()): Error {
    const { member, index } = this.#root!;
    const outer = [member, index].filter((step) => step !== undefined).map(String);
    return conversionError(code, [...outer, ...inner], problem);
  }

  #path(): string[] {
    return this.#open.map(({ isArray, count, nameAt, last }) => {
      const end = textEnd(this.#bson, nameAt, last);
      if (isArray) return String(count - 1);
      return end < 0 ? "?" : stepOf(this.#bson, nameAt, end - 1);
    });
  }
}
