import { assert, describeValue } from "@kvs/env/internal";
import { ByteSlabs } from "./byte-slabs.ts";
import { ByteWriter } from "./byte-writer.ts";
import { asChunked } from "./chunked-array.ts";
import { adviceAgainst, fromBson, fromOtherContext } from "./class-instance.ts";
import { codeUnitAt } from "./code-unit.ts";
import { codecError } from "./codec-error.ts";
import { type ContainerLengths } from "./container-lengths.ts";
import { isDate } from "./date-value.ts";
import {
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  type DocumentLimits,
  type DocumentValue,
  type EncodeOptions,
  NESTING_MAX,
  type ValueClass,
} from "./document-value.ts";
import { writeExtension } from "./extension.ts";
import { writeFloat64 } from "./float64.ts";
import { ListedObject } from "./listed-object.ts";
import { TIMESTAMP_TYPE, Token, isContainerToken } from "./msgpack.ts";
import { TypedValue } from "./typed-value.ts";
import { utf8Length } from "./utf8.ts";
import {
  type Binary,
  type RegularExpression,
  areStoredOptions,
  fromRegExp,
} from "./value-classes.ts";
import { isInt } from "./value-type.ts";

/**
 * Encodes a document into bytes of its own, whose `buffer` may be wider. Equal documents with members in the same order have
 * equal bytes: every value takes the shortest form of its type, and nothing is remembered between calls.
 *
 * Beside `DocumentValue` it takes the classes of the package `bson`, other instances as documents of their own enumerable
 * properties, and `undefined` in an array as `null`.
 *
 * @throws {KvsError} `CODEC_UNSUPPORTED` for any other value, and for an instance whose state would be lost, naming its
 *   path; `CODEC_TOO_DEEP`, also for a cycle; `CODEC_TOO_LARGE`. Never is more than three times the
 *   limit allocated.
 */
export function encodeDocument(value: DocumentValue, limits: DocumentLimits = {}): Uint8Array {
  const writer = isEncoding ? new ByteWriter() : kept;
  const wasEncoding = isEncoding;
  isEncoding = true;
  try {
    encodeDocumentInto(value, writer, limits);
    return results.copy(writer.buffer, 0, writer.position);
  } finally {
    writer.reset(); // lets go of the room for a long document
    isEncoding = wasEncoding;
  }
}

/** Used again and again: what is encoded is copied out of it. */
const kept = new ByteWriter({ initialBytes: 4096 });
/** Whether `kept` is in use: a value may have a getter that encodes another. */
let isEncoding = false;
const results = new ByteSlabs();

/**
 * Encodes a document at the end of what `writer` holds, without a copy.
 *
 * @throws {KvsError} as `encodeDocument`; the writer then holds what it held before.
 */
export function encodeDocumentInto(
  value: DocumentValue,
  writer: ByteWriter,
  options: EncodeOptions = {},
): void {
  const { depthMax = DOCUMENT_DEPTH_MAX, maxBytes = DOCUMENT_MAX_BYTES, added } = options;
  assert(depthMax >= 0 && depthMax <= NESTING_MAX, "the depth limit lies in [0, 1000]");
  const before = writer.position;
  try {
    new DocumentEncoder(writer, { depthMax, maxBytes, added }).value(value, 0);
  } catch (error) {
    writer.truncate(before);
    throw error;
  }
}

/**
 * As `encodeDocumentInto` for a plain object, with one member left out. It spares a copy of the object without
 * that member.
 *
 * @param lengths Receives the lengths of the top-level containers, if the result is true.
 * @returns False, with nothing written, if the object cannot be encoded: `encodeDocumentInto` then says why, and names
 *   the path.
 */
export function tryEncodeWithout(
  object: Readonly<Record<string, DocumentValue | undefined>>,
  without: string,
  writer: ByteWriter,
  lengths?: ContainerLengths,
): boolean {
  const limits = { depthMax: DOCUMENT_DEPTH_MAX, maxBytes: DOCUMENT_MAX_BYTES, added: undefined };
  const encoder = new DocumentEncoder(writer, limits);
  const before = writer.claim(1);
  let count = 0;
  let valueAt = before;
  try {
    // V8 reads the members of this loop by their position, and knows the answer of `hasOwnProperty`.
    for (const name in object) {
      if (name === without || !Object.prototype.hasOwnProperty.call(object, name)) continue;
      const value = object[name];
      if (value === undefined) continue;
      // The previous value is measured only now, when it is known not to be the last.
      if (count++ > 0 && isContainerToken(writer.buffer[valueAt]!))
        lengths?.add(writer.position - valueAt);
      if (!tryWriteShortAscii(writer, name)) encoder.value(name, 1);
      valueAt = writer.position;
      encoder.value(value, 1);
    }
  } catch {
    count = Infinity;
  }
  if (count >= 0x1_0000 || writer.position + 2 - before > DOCUMENT_MAX_BYTES) {
    writer.truncate(before);
    return false;
  }
  fillObjectHeader(writer, before, count);
  return true;
}

/** Writes the header of the writer's last object, for which one byte was claimed at `at`. */
function fillObjectHeader(writer: ByteWriter, at: number, count: number): void {
  if (count < 16) writer.buffer[at] = Token.MAP | count;
  else {
    const end = writer.claim(2);
    writer.buffer.copyWithin(at + 3, at + 1, end).set([Token.MAP_16, count >>> 8, count], at);
  }
}

/** Writes a text of up to 31 ASCII characters, as most names and ids are. Of any other, nothing is written. */
export function tryWriteShortAscii(writer: ByteWriter, text: string): boolean {
  const { length } = text;
  if (length >= 32) return false;
  const at = writer.claim(1 + length);
  const { buffer } = writer;
  let seen = 0;
  buffer[at] = Token.STRING | length;
  for (let unit = 0; unit < length; unit++) seen |= buffer[at + 1 + unit] = codeUnitAt(text, unit);
  if (seen >= 0x80) writer.truncate(at);
  return seen < 0x80;
}

interface EncoderDependencies {
  readonly depthMax: number;
  readonly maxBytes: number;
  readonly added: EncodeOptions["added"];
}

class DocumentEncoder {
  readonly #writer: ByteWriter;
  readonly #depthMax: number;
  readonly #maxBytes: number;
  readonly #end: number;
  readonly #added: EncodeOptions["added"];
  /** Names and positions that lead to the value being encoded. */
  readonly #path: (string | number)[] = [];

  constructor(writer: ByteWriter, { depthMax, maxBytes, added }: EncoderDependencies) {
    this.#writer = writer;
    this.#added = added;
    this.#depthMax = depthMax;
    this.#maxBytes = maxBytes;
    this.#end = writer.position + maxBytes;
  }

  /** @param depth Arrays and objects around the value. */
  value(value: DocumentValue | undefined, depth: number): void {
    if (typeof value === "string") this.#text(value, depth);
    else if (typeof value === "number") this.#number(value);
    else if (value === null) this.#writer.u8(Token.NULL);
    else if (typeof value === "boolean") this.#writer.u8(value ? Token.TRUE : Token.FALSE);
    else if (typeof value === "object") this.#compound(value, depth);
    else if (typeof value === "bigint") this.#bigint(value, depth);
    else if (value === undefined) throw this.#unsupported("undefined", depth, "use null instead");
    else throw this.#unsupported(describeValue(value), depth);
    if (this.#writer.position > this.#end) throw this.#tooLarge();
  }

  #compound(value: object, depth: number): void {
    if (Array.isArray(value)) this.#array(value, depth);
    else if (value instanceof Uint8Array) this.#bytes(value);
    else if (isDate(value)) this.#date(value, depth);
    else if (isPlainObject(value)) this.#object(value as Record<string, DocumentValue>, depth);
    else this.#instance(value, depth);
  }

  #instance(value: object, depth: number): void {
    if (value instanceof TypedValue) return this.#typed(value as ValueClass, depth);
    if (value instanceof Map) return this.#map(value, depth);
    if (value instanceof RegExp) return this.#expression(fromRegExp(value), depth);
    if (value instanceof ListedObject) {
      const { names, values, encoded } = ListedObject.listsOf(value)!;
      if (encoded !== undefined) return this.#writer.bytes(encoded);
      return this.#map(new Map(names.map((name, at) => [name, values[at]])), depth);
    }
    const converted = fromBson(value) ?? fromOtherContext(value);
    if (converted !== undefined) return this.value(converted, depth);
    const advice = adviceAgainst(value);
    if (advice !== undefined) throw this.#unsupported(describeValue(value), depth, advice);
    this.#object(value as Record<string, DocumentValue>, depth);
  }

  #typed(value: ValueClass, depth: number): void {
    if (value._bsontype === "Long") this.#bigint(value.value, depth);
    else if (value._bsontype === "Double") this.#markedDouble(value.value);
    else if (value._bsontype === "Binary") this.#binary(value);
    else if (value._bsontype === "BSONRegExp") this.#expression(value, depth);
    else writeExtension(this.#writer, value);
  }

  /** A double that no reader takes for an int has the bytes of its number, so that one value has one encoding. */
  #markedDouble(value: number): void {
    if (isInt(value)) this.#double(value);
    else this.#number(value);
  }

  #binary(binary: Binary): void {
    if (binary.bytes.length > this.#end - this.#writer.position) throw this.#tooLarge();
    if (binary.subtype === 0) this.#bytes(binary.bytes);
    else writeExtension(this.#writer, binary);
  }

  #expression(expression: RegularExpression, depth: number): void {
    const { pattern, options } = expression;
    if (!areStoredOptions(options)) {
      const what = `a regular expression with the options ${describeValue(options)}`;
      throw this.#unsupported(what, depth, "only the options i, l, m, s, u and x are supported");
    }
    if (!pattern.isWellFormed()) throw this.#unsupported("a string with a lone surrogate", depth);
    if (utf8Length(pattern) > this.#end - this.#writer.position) throw this.#tooLarge();
    writeExtension(this.#writer, expression);
  }

  #map(map: ReadonlyMap<unknown, unknown>, depth: number): void {
    if (depth >= this.#depthMax) throw this.#tooDeep(depth);
    const added = depth === 0 ? this.#added : undefined;
    const members = [...map].filter(
      ([name, value]) => value !== undefined && (added === undefined || name !== added.name),
    );
    if (added !== undefined) members.push([added.name, added.value]);
    this.#header(Token.MAP, Token.MAP_16, members.length);
    for (const [name, value] of members) {
      if (typeof name !== "string") {
        const what = `a Map with the key ${describeValue(name)}`;
        throw this.#unsupported(
          what,
          depth,
          "use strings as keys, or store its entries as an array",
        );
      }
      this.#path[depth] = name;
      this.#text(name, depth + 1);
      this.value(value as DocumentValue, depth + 1);
    }
  }

  #array(array: readonly DocumentValue[], depth: number): void {
    if (depth >= this.#depthMax) throw this.#tooDeep(depth);
    if (array.length > this.#end - this.#writer.position) throw this.#tooLarge();
    const chunked = asChunked(array);
    if (chunked !== undefined) {
      this.#writer.bytes(chunked.encoded);
      return;
    }
    this.#header(Token.ARRAY, Token.ARRAY_16, array.length);
    for (let position = 0; position < array.length; position++) {
      this.#path[depth] = position;
      this.value(array[position] ?? null, depth + 1);
    }
  }

  #object(object: Readonly<Record<string, DocumentValue | undefined>>, depth: number): void {
    if (depth >= this.#depthMax) throw this.#tooDeep(depth);
    const writer = this.#writer;
    const names = Object.keys(object);
    const added = depth === 0 ? this.#added : undefined;
    const count = added === undefined ? names.length : names.length + 1;
    const before = writer.position;
    this.#header(Token.MAP, Token.MAP_16, count);
    let absent = 0;
    for (const name of names) {
      const value = object[name];
      if (value === undefined || name === added?.name) {
        absent++;
      } else {
        this.#path[depth] = name;
        this.#text(name, depth + 1);
        this.value(value, depth + 1);
      }
    }
    if (added !== undefined) {
      this.#text(added.name, depth + 1);
      this.value(added.value, depth + 1);
    }
    if (absent > 0) this.#shrinkHeader(before, count, count - absent);
  }

  /** Rewrites a header that counted absent members; a shorter one takes its contents along. */
  #shrinkHeader(before: number, counted: number, present: number): void {
    const writer = this.#writer;
    const contentFrom = before + headerBytes(counted);
    const end = writer.position;
    writer.truncate(before);
    this.#header(Token.MAP, Token.MAP_16, present);
    const contentTo = writer.claim(end - contentFrom);
    writer.buffer.copyWithin(contentTo, contentFrom, end);
  }

  #header(shortToken: number, token16: number, count: number): void {
    const writer = this.#writer;
    if (count < 16) {
      writer.u8(shortToken | count);
    } else if (count < 0x1_0000) {
      writer.u8(token16);
      writer.u16be(count);
    } else {
      writer.u8(token16 + 1);
      writer.u32be(count);
    }
  }

  #text(text: string, depth: number): void {
    const writer = this.#writer;
    if (tryWriteShortAscii(writer, text)) return;
    if (!text.isWellFormed()) throw this.#unsupported("a string with a lone surrogate", depth);
    const before = writer.position;
    if (text.length < 32) {
      writer.claim(1);
      const length = writer.string(text);
      if (length < 32) {
        writer.buffer[before] = Token.STRING | length;
        return;
      }
      writer.truncate(before);
    }
    const length = utf8Length(text);
    if (length > this.#end - before) throw this.#tooLarge();
    this.#lengthHeader(Token.STRING_8, length);
    writer.string(text);
  }

  #bytes(bytes: Uint8Array): void {
    if (bytes.length > this.#end - this.#writer.position) throw this.#tooLarge();
    this.#lengthHeader(Token.BYTES_8, bytes.length);
    this.#writer.bytes(bytes);
  }

  #lengthHeader(token8: number, length: number): void {
    const writer = this.#writer;
    if (length < 0x100) {
      writer.u8(token8);
      writer.u8(length);
    } else if (length < 0x1_0000) {
      writer.u8(token8 + 1);
      writer.u16be(length);
    } else {
      writer.u8(token8 + 2);
      writer.u32be(length);
    }
  }

  #number(value: number): void {
    if (Object.is(value, -0)) this.#double(value);
    else if ((value | 0) === value) this.#signed(value);
    else if (value >>> 0 === value) this.#unsigned(value);
    else this.#double(value);
  }

  #signed(value: number): void {
    const writer = this.#writer;
    if (value >= 0) {
      this.#unsigned(value);
    } else if (value >= -0x20) {
      writer.u8(value & 0xff);
    } else if (value >= -0x80) {
      writer.u8(Token.SIGNED_8);
      writer.u8(value & 0xff);
    } else if (value >= -0x8000) {
      writer.u8(Token.SIGNED_16);
      writer.u16be(value & 0xffff);
    } else {
      writer.u8(Token.SIGNED_32);
      writer.u32be(value >>> 0);
    }
  }

  #unsigned(value: number): void {
    const writer = this.#writer;
    if (value < 0x80) {
      writer.u8(value);
    } else if (value < 0x100) {
      writer.u8(Token.UNSIGNED_8);
      writer.u8(value);
    } else if (value < 0x1_0000) {
      writer.u8(Token.UNSIGNED_16);
      writer.u16be(value);
    } else {
      writer.u8(Token.UNSIGNED_32);
      writer.u32be(value);
    }
  }

  #double(value: number): void {
    const at = this.#writer.claim(9);
    const buffer = this.#writer.buffer;
    buffer[at] = Token.FLOAT_64;
    writeFloat64(buffer, at + 1, value);
  }

  #bigint(value: bigint, depth: number): void {
    if (BigInt.asIntN(64, value) === value) {
      this.#integer64(Token.SIGNED_64, value);
    } else if (BigInt.asUintN(64, value) === value) {
      this.#integer64(Token.UNSIGNED_64, value);
    } else {
      throw this.#unsupported("an integer of more than 64 bits", depth);
    }
  }

  #integer64(token: number, value: bigint): void {
    this.#writer.u8(token);
    this.#writer.u32be(Number((value >> 32n) & 0xffff_ffffn));
    this.#writer.u32be(Number(value & 0xffff_ffffn));
  }

  /** The shortest of the three widths of a timestamp. */
  #date(date: Date, depth: number): void {
    const ms = date.getTime();
    if (Number.isNaN(ms)) throw this.#unsupported("an invalid date", depth);
    const writer = this.#writer;
    const seconds = Math.floor(ms / 1000);
    const high = Math.floor(seconds / 0x1_0000_0000);
    const nanoseconds = (ms - seconds * 1000) * 1_000_000;
    if (high === 0 && nanoseconds === 0) {
      writer.u8(Token.EXTENSION_FIXED_4);
      writer.u8(TIMESTAMP_TYPE);
    } else if (high >= 0 && high < 4) {
      writer.u8(Token.EXTENSION_FIXED_8);
      writer.u8(TIMESTAMP_TYPE);
      writer.u32be(nanoseconds * 4 + high);
    } else {
      writer.u8(Token.EXTENSION_8);
      writer.u8(12);
      writer.u8(TIMESTAMP_TYPE);
      writer.u32be(nanoseconds);
      writer.u32be(high >>> 0);
    }
    writer.u32be(seconds - high * 0x1_0000_0000);
  }

  #unsupported(
    what: string,
    depth: number,
    advice = "convert it to JSON values, bytes or a date first",
  ): Error {
    const path = this.#path.slice(0, depth).map((step) => `[${JSON.stringify(step)}]`);
    return codecError(
      "CODEC_UNSUPPORTED",
      `a document cannot hold ${what}, at document${path.join("")}; ${advice}`,
    );
  }

  #tooDeep(depth: number): Error {
    return codecError(
      "CODEC_TOO_DEEP",
      `the document is nested more than ${this.#depthMax} levels deep, or contains a circular reference`,
      { depthMax: this.#depthMax, depth },
    );
  }

  #tooLarge(): Error {
    return codecError(
      "CODEC_TOO_LARGE",
      `the encoded document would exceed the limit of ${this.#maxBytes} bytes; split it into smaller documents`,
      { maxBytes: this.#maxBytes },
    );
  }
}

/** How many bytes `#header` writes. */
function headerBytes(count: number): number {
  return count < 16 ? 1 : count < 0x1_0000 ? 3 : 5;
}

/** An object literal, or one without prototype; of another realm too. */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  return (
    Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype as object, "isPrototypeOf")
  );
}
