/** The values of a reply as BSON. */
import { ByteWriter, type DocumentValue, Double, Timestamp, encodeDocument } from "@kvs/codec";
import { type BufferPool } from "@kvs/env/internal";
import { Encoded } from "@kvs/protocol";
import type { Reply } from "../command.ts";
import { Bson, MESSAGE_MAX_BYTES } from "./bson-element.ts";
import { StoredConverter, writeIndex, zeroByte } from "./stored-converter.ts";

/** A document that is in BSON already. */
export class BsonDocument {
  readonly bson: Uint8Array;

  constructor(bson: Uint8Array) {
    this.bson = bson;
  }
}

/** An array whose elements are in BSON already. */
export abstract class BsonArray {
  /** The elements with their types and names. No piece is empty. */
  abstract readonly pieces: readonly Uint8Array[];
  /** The length of all pieces. */
  abstract readonly byteLength: number;
}

/** BSON's deprecated type as a value of a reply. No document holds it. */
export const BSON_UNDEFINED: symbol = Symbol("undefined");

/** From this length on, sending the pieces of an array one by one costs less than copying them. */
const UNCOPIED_BYTES_MIN: number = 64 << 10;
/** The type, the digits of the index, and their zero. */
const ELEMENT_HEAD_BYTES_MAX = 12;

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
  /** Appends to `output` too. */
  readonly stored: StoredConverter;
  /** The long array of a reply, and the offset in `output` at which its pieces belong. */
  #uncopied: { readonly array: BsonArray; readonly at: number } | undefined;

  constructor(initialBytes: number, pool?: BufferPool) {
    this.output = new ByteWriter({ initialBytes, maxBytes: MESSAGE_MAX_BYTES, pool });
    this.stored = new StoredConverter(this.output);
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

  /**
   * As `object`, with `ok` as a double, as MongoDB sends it. It is 1 unless the reply says otherwise.
   *
   * @returns A long `BsonArray` of the reply, if it has one. The output lacks its pieces, which
   *   belong at the offset `at`.
   */
  reply(reply: Reply): { readonly array: BsonArray; readonly at: number } | undefined {
    try {
      this.#replyMembers(reply);
      return this.#uncopied;
    } finally {
      this.#uncopied = undefined;
    }
  }

  /** Writes the type and the name of an array's element, and returns the offset of the type. */
  element(type: number, index: number): number {
    const { output } = this;
    const typeAt = output.claim(ELEMENT_HEAD_BYTES_MAX);
    const { buffer } = output;
    const end = writeIndex(buffer, typeAt + 1, index);
    buffer[typeAt] = type;
    buffer[end] = 0;
    output.truncate(end + 1);
    return typeAt;
  }

  #replyMembers(reply: Reply): void {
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

  #any(value: unknown): number {
    if (typeof value === "string") return this.#string(value.toWellFormed()); // a message may be cut anywhere
    if (typeof value === "number" && Object.is(value, value | 0)) return this.#int(value);
    if (value instanceof BsonDocument) {
      this.output.bytes(value.bson);
      return Bson.DOCUMENT;
    }
    if (value instanceof BsonArray) return this.#pieces(value);
    if (value === BSON_UNDEFINED) return Bson.UNDEFINED;
    if (Array.isArray(value)) return this.#array(value);
    if (isPlainObject(value)) return this.object(value);
    return this.#instance(value);
  }

  #instance(value: unknown): number {
    if (value === 0n) return this.#words(Bson.LONG, 0, 0); // the id of a cursor that has ended
    if (value instanceof Timestamp) return this.#words(Bson.TIMESTAMP, value.i, value.t);
    if (value instanceof Map) return this.members(value as Map<string, unknown>);
    return this.stored.convert(
      value instanceof Encoded ? value.bytes : encodeDocument(value as DocumentValue),
    );
  }

  #pieces(array: BsonArray): number {
    const { output } = this;
    const start = output.claim(4);
    // An array that might exceed the limit of a message is copied, because the output checks that limit.
    const isLong =
      array.byteLength >= UNCOPIED_BYTES_MIN && array.byteLength <= MESSAGE_MAX_BYTES / 2;
    if (isLong && this.#uncopied === undefined) this.#uncopied = { array, at: output.position };
    else for (const piece of array.pieces) output.bytes(piece);
    return this.#finish(start, Bson.ARRAY);
  }

  #array(values: readonly unknown[]): number {
    const start = this.output.claim(4);
    for (let index = 0; index < values.length; index++) {
      this.#setType(this.element(Bson.NULL, index), this.#any(values[index] ?? null));
    }
    return this.#finish(start, Bson.ARRAY);
  }

  #string(text: string): number {
    const start = this.output.claim(4);
    this.output.patchU32(start, this.output.string(text) + 1);
    this.output.u8(0);
    return Bson.STRING;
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

  /** Takes the type as an argument, because writing the value may have replaced the buffer. */
  #setType(at: number, type: number): void {
    this.output.buffer[at] = type;
  }

  #finish(start: number, type: number): number {
    this.output.u8(0);
    const uncopied = this.#uncopied;
    const uncopiedBytes = uncopied && uncopied.at > start ? uncopied.array.byteLength : 0;
    this.output.patchU32(start, this.output.position - start + uncopiedBytes);
    return type;
  }
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
