/**
 * The stored encoding to BSON, byte to byte, and the values of a reply around it.
 *
 * An integer from 2^63 on, which only KVS's own interface can store, becomes a decimal: a long would change its sign.
 */
import {
  ByteWriter,
  type DocumentValue,
  Double,
  ExtensionType,
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Timestamp,
  Token,
  type Turns,
  WIDTH_OF,
  encodeDocument,
  readLength,
  readTimestampMs,
  readUnsigned,
  tokenEnd,
} from "@kvs/codec";
import { Encoded, type FoundDocument } from "@kvs/protocol";
import type { Reply } from "../command.ts";
import { appendRange } from "./bson-converter.ts";
import { Bson, MESSAGE_MAX_BYTES, OLD_BINARY, conversionError } from "./bson-element.ts";
import { storedPath } from "./stored-path.ts";

/** A document that is in BSON already. */
export class BsonDocument {
  readonly bson: Uint8Array;

  constructor(bson: Uint8Array) {
    this.bson = bson;
  }
}

/** BSON's deprecated type as a value of a reply. No document holds it. */
export const BSON_UNDEFINED: symbol = Symbol("undefined");

/** BSON that is written between two looks at the clock: half a millisecond of the shortest values. */
export const SLICE_BYTES: number = 64 << 10;

/** The upper half of a decimal whose exponent is 0 and whose coefficient has at most 64 bits. */
const WHOLE_DECIMAL = Uint8Array.of(0, 0, 0, 0, 0, 0, 0x40, 0x30);

/** The member `ok` with the double 1. */
const OK = Uint8Array.of(Bson.DOUBLE, 0x6f, 0x6b, 0, 0, 0, 0, 0, 0, 0, 0xf0, 0x3f);
const FAILED = new Double(0);

/**
 * Appends BSON to `output`. Each method for a value returns the value's type.
 *
 * All throw {KvsError} `CODEC_UNSUPPORTED` for a name or pattern with a zero byte, and `CODEC_TOO_LARGE` beyond a message.
 */
export class BsonWriter {
  readonly output: ByteWriter;
  readonly #number = new DataView(new ArrayBuffer(8));
  #stored: Uint8Array = WHOLE_DECIMAL;
  #at = 0;

  constructor(initialBytes: number) {
    this.output = new ByteWriter({ initialBytes, maxBytes: MESSAGE_MAX_BYTES });
  }

  /** Writes a document. Members that are `undefined` are left out. */
  members(members: Iterable<readonly [string, unknown]>): number {
    const start = this.output.claim(4);
    for (const [name, value] of members) this.#member(name, value);
    return this.#finish(start, Bson.DOCUMENT);
  }

  /** As `members`, of a plain object. */
  object(members: Readonly<Record<string, unknown>>): number {
    const start = this.output.claim(4);
    for (const name in members) this.#member(name, members[name]);
    return this.#finish(start, Bson.DOCUMENT);
  }

  /** As `object`, with `ok` as a double, as MongoDB sends it. It is 1 unless the reply says otherwise. */
  reply(reply: Reply): void {
    const start = this.output.claim(4);
    for (const name in reply) {
      const value = reply[name];
      if (name !== "ok") this.#member(name, value);
      else if (value === 1 || value === undefined) this.output.bytes(OK);
      else this.#member(name, value === 0 ? FAILED : value);
    }
    if (!("ok" in reply)) this.output.bytes(OK);
    this.#finish(start, Bson.DOCUMENT);
  }

  #member(name: string, value: unknown): void {
    if (value === undefined) return;
    const { output } = this;
    const typeAt = output.claim(1);
    const end = typeAt + 1 + output.string(name);
    const { buffer } = output;
    for (let at = typeAt + 1; at < end; at++) if (buffer[at] === 0) throw zeroByte([name]);
    output.u8(0);
    this.#setType(typeAt, this.#any(value));
  }

  /** Writes a found document, with its `_id` first. */
  found(document: FoundDocument): void {
    const start = this.#beginFound(document);
    this.#elements(0, true);
    this.#finish(start, Bson.DOCUMENT);
  }

  /** As `found`, over as many turns as it takes. Nothing else is written meanwhile. */
  async foundInTurns(document: FoundDocument, turns: Turns): Promise<void> {
    const { output } = this;
    const start = this.#beginFound(document);
    const open = [{ start, isMap: true, count: this.#enter(0), index: 0 }];
    for (let pauseAt = SLICE_BYTES; open.length > 0;) {
      const inner = open.at(-1)!;
      if (inner.index === inner.count) {
        this.#finish(open.pop()!.start, Bson.DOCUMENT);
        continue;
      }
      const typeAt = output.claim(1);
      const at = this.#label(inner.isMap, inner.index++);
      const shape = SHAPE_OF[document.data[at]!];
      const isMap = shape === Shape.MAP;
      if (isMap || shape === Shape.ARRAY) {
        this.#setType(typeAt, isMap ? Bson.DOCUMENT : Bson.ARRAY);
        open.push({ start: output.claim(4), isMap, count: this.#enter(at), index: 0 });
      } else this.#setType(typeAt, this.#value(at));
      if (output.position < pauseAt) continue;
      await turns.wait();
      pauseAt = output.position + SLICE_BYTES;
    }
  }

  #beginFound({ id, data }: FoundDocument): number {
    const { output } = this;
    const start = output.claim(4);
    if (id !== undefined) {
      output.u8(Bson.STRING);
      output.string("_id\0");
      this.#string(id);
    }
    this.#stored = data;
    return start;
  }

  #any(value: unknown): number {
    if (typeof value === "string") return this.#string(value.toWellFormed()); // a message may be cut anywhere
    if (typeof value === "number" && Object.is(value, value | 0)) return this.#int(value);
    if (value instanceof BsonDocument) {
      this.output.bytes(value.bson);
      return Bson.DOCUMENT;
    }
    if (value === BSON_UNDEFINED) return Bson.UNDEFINED;
    if (Array.isArray(value)) return this.#array(value);
    if (value === 0n) return this.#words(Bson.LONG, 0, 0); // the id of a cursor that has ended
    if (value instanceof Timestamp) return this.#words(Bson.TIMESTAMP, value.i, value.t);
    if (isPlainObject(value)) return this.object(value);
    if (value instanceof Map) return this.members(value as Map<string, unknown>);
    this.#stored = value instanceof Encoded ? value.bytes : encodeDocument(value as DocumentValue);
    return this.#value(0);
  }

  #array(values: readonly unknown[]): number {
    const start = this.output.claim(4);
    for (let index = 0; index < values.length; index++) {
      const typeAt = this.output.claim(1);
      this.#index(index);
      this.#setType(typeAt, this.#any(values[index] ?? null));
    }
    return this.#finish(start, Bson.ARRAY);
  }

  #string(text: string): number {
    const start = this.output.claim(4);
    this.output.patchU32(start, this.output.string(text) + 1);
    this.output.u8(0);
    return Bson.STRING;
  }

  /** Converts the stored value at an offset, and moves behind it. */
  #value(at: number): number {
    const stored = this.#stored;
    const { output } = this;
    const token = stored[at]!;
    const shape = SHAPE_OF[token]!;
    if (shape === Shape.MAP || shape === Shape.ARRAY) {
      const start = output.claim(4);
      this.#elements(at, shape === Shape.MAP);
      return this.#finish(start, shape === Shape.MAP ? Bson.DOCUMENT : Bson.ARRAY);
    }
    const from = at + 1 + WIDTH_OF[token]!;
    const to = (this.#at = tokenEnd(stored, at));
    if (shape === Shape.SCALAR) return this.#scalar(token, at + 1);
    if (shape === Shape.BYTES) return this.#binary(0, from, to);
    if (shape === Shape.TIMESTAMP) return this.#date(at + 2, to);
    if (shape === Shape.EXTENSION) return this.#extension(stored[from]!, from + 1, to);
    output.u32(to - from + 1);
    this.#terminated(from, to);
    return Bson.STRING;
  }

  #elements(headerAt: number, isMap: boolean): void {
    const count = this.#enter(headerAt);
    for (let index = 0; index < count; index++) {
      const typeAt = this.output.claim(1);
      this.#setType(typeAt, this.#value(this.#label(isMap, index)));
    }
  }

  /** Moves to the first element of a document or an array, and gives their count. */
  #enter(headerAt: number): number {
    this.#at = tokenEnd(this.#stored, headerAt);
    return readLength(this.#stored, headerAt);
  }

  /** Writes the name or the position of the next element, and gives the offset of its value. */
  #label(isMap: boolean, index: number): number {
    const at = this.#at;
    if (!isMap) {
      this.#index(index);
      return at;
    }
    const from = at + 1 + WIDTH_OF[this.#stored[at]!]!;
    const to = from + readLength(this.#stored, at);
    this.#name(from, to);
    return to;
  }

  #scalar(token: number, from: number): number {
    if (token < Token.MAP || token >= Token.NEGATIVE) return this.#int((token << 24) >> 24);
    if (token === Token.NULL) return Bson.NULL;
    if (token <= Token.TRUE) {
      this.output.u8(token - Token.FALSE);
      return Bson.BOOLEAN;
    }
    const width = WIDTH_OF[token]!;
    if (width === 8) return this.#wideNumber(token, from);
    const unsigned = readUnsigned(this.#stored, from, width);
    const unusedBits = 32 - 8 * width;
    if (token >= Token.SIGNED_8) return this.#int((unsigned << unusedBits) >> unusedBits);
    if (token !== Token.FLOAT_32 && unsigned < 2 ** 31) return this.#int(unsigned);
    this.#number.setUint32(0, unsigned);
    this.output.f64(token === Token.FLOAT_32 ? this.#number.getFloat32(0) : unsigned);
    return Bson.DOUBLE;
  }

  #wideNumber(token: number, from: number): number {
    this.#reversed(from);
    if (token === Token.FLOAT_64) return Bson.DOUBLE;
    if (token === Token.SIGNED_64 || this.#stored[from]! < 0x80) return Bson.LONG;
    this.output.bytes(WHOLE_DECIMAL);
    return Bson.DECIMAL;
  }

  #int(value: number): number {
    this.output.u32(value >>> 0);
    return Bson.INT;
  }

  #words(type: number, low: number, high: number): number {
    this.output.u32(low);
    this.output.u32(high);
    return type;
  }

  #date(from: number, to: number): number {
    const ms = readTimestampMs(this.#stored, from, to - from);
    this.output.u32(ms >>> 0);
    this.output.u32(Math.floor(ms / 2 ** 32) >>> 0);
    return Bson.DATE;
  }

  #extension(type: number, from: number, to: number): number {
    const stored = this.#stored;
    switch (type) {
      case ExtensionType.OBJECT_ID:
      case ExtensionType.DECIMAL:
        appendRange(this.output, stored, from, to);
        return type === ExtensionType.DECIMAL ? Bson.DECIMAL : Bson.OBJECT_ID;
      case TIMESTAMP_TYPE:
        return this.#date(from, to);
      case ExtensionType.BINARY:
        return this.#binary(stored[from]!, from + 1, to);
      case ExtensionType.REGULAR_EXPRESSION: {
        const between = stored.indexOf(0, from);
        this.#name(between + 1, to);
        this.#terminated(from, between);
        return Bson.REGULAR_EXPRESSION;
      }
      case ExtensionType.TIMESTAMP:
        this.#reversed(from);
        return Bson.TIMESTAMP;
      default:
        return type === ExtensionType.MIN_KEY ? Bson.MIN_KEY : Bson.MAX_KEY;
    }
  }

  #binary(subtype: number, from: number, to: number): number {
    const { output } = this;
    output.u32(to - from + (subtype === OLD_BINARY ? 4 : 0));
    output.u8(subtype);
    if (subtype === OLD_BINARY) output.u32(to - from);
    appendRange(output, this.#stored, from, to);
    return Bson.BINARY;
  }

  /** A name or pattern: BSON ends both at their first zero byte. */
  #name(from: number, to: number): void {
    const stored = this.#stored;
    for (let at = from; at < to; at++) if (stored[at] === 0) throw zeroByte(storedPath(stored, at));
    this.#terminated(from, to);
  }

  #index(index: number): void {
    if (index < 10) this.output.u8(0x30 + index);
    else this.output.string(String(index));
    this.output.u8(0);
  }

  #terminated(from: number, to: number): void {
    appendRange(this.output, this.#stored, from, to);
    this.output.u8(0);
  }

  #reversed(from: number): void {
    this.output.u32(readUnsigned(this.#stored, from + 4, 4));
    this.output.u32(readUnsigned(this.#stored, from, 4));
  }

  /** Takes the type as an argument, because writing the value may have replaced the buffer. */
  #setType(at: number, type: number): void {
    this.output.buffer[at] = type;
  }

  #finish(start: number, type: number): number {
    this.output.u8(0);
    this.output.patchU32(start, this.output.position - start);
    return type;
  }
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

function zeroByte(path: readonly string[]): Error {
  const problem = "has a zero byte in its name or pattern, which BSON cannot hold; project it away";
  return conversionError("CODEC_UNSUPPORTED", path, problem);
}
