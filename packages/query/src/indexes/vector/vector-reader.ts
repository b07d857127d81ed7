/**
 * Reads the vector of one field from the bytes of a document. Every write, the packer and the exact ranking of a search
 * come here, so an array of numbers is never decoded into values.
 */
import {
  type DocumentValue,
  ExtensionType,
  SHAPE_OF,
  Shape,
  Token,
  WIDTH_OF,
  decodeExactAt,
  encodeUtf8,
  readLength,
  tokenEnd,
} from "@kvs/codec/internal";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { VECTOR_SUBTYPE, VectorType } from "../../language/expression/vectors.ts";
import { showValue } from "../../language/show-value.ts";
import { memberAt } from "../../language/stored/encoded-values.ts";
import type { VectorField } from "./vector-definition.ts";

/** The square of a longer vector, and so its distances, would not fit a float of 32 bits. */
const NORM_MAX = 1e18;
/** A longer value is not decoded for a message. */
const SHOWN_BYTES_MAX = 1024;

/** Why a value is no vector of the field. It continues a sentence that begins with the field's name. */
export type VectorProblem = string;

export class VectorReader {
  /** What the latest successful read has found. The next read overwrites it. */
  readonly vector: Float32Array;
  readonly #vectorBytes: Uint8Array;
  readonly #field: VectorField;
  readonly #names: readonly Uint8Array[];

  constructor(field: VectorField) {
    this.vector = new Float32Array(field.dimensions);
    this.#vectorBytes = new Uint8Array(this.vector.buffer);
    this.#field = field;
    this.#names = field.path.names.map((name) => encodeUtf8(name));
  }

  /** @returns Whether the document has a vector; false if the field is missing or null. */
  readField(document: Uint8Array): boolean | VectorProblem {
    const found = this.readValidated(document);
    return found === true ? this.#checkNumbers() : found;
  }

  /** As `readField`, but it does not look at the numbers: a write or the build has done that. */
  readValidated(document: Uint8Array): boolean | VectorProblem {
    let at = 0;
    for (const name of this.#names) {
      const shape = SHAPE_OF[document[at]!];
      if (shape === Shape.ARRAY)
        return "is inside an array; store each vector in a separate document";
      at = shape === Shape.MAP ? memberAt(document, at, name) : -1;
      if (at < 0) return false;
    }
    return document[at] !== Token.NULL && this.#read(document, at);
  }

  readValue(encoded: Uint8Array): true | VectorProblem {
    const found = this.#read(encoded, 0);
    return found === true ? this.#checkNumbers() : found;
  }

  #read(bytes: Uint8Array, at: number): true | VectorProblem {
    const payloadAt = at + 2 + WIDTH_OF[bytes[at]!]!;
    const shape = SHAPE_OF[bytes[at]!];
    if (shape === Shape.ARRAY) return this.#readArray(bytes, at);
    const isBinary = shape === Shape.EXTENSION && bytes[payloadAt - 1] === ExtensionType.BINARY;
    if (isBinary && bytes[payloadAt] === VECTOR_SUBTYPE)
      return this.#readBinary(bytes.subarray(payloadAt + 1, tokenEnd(bytes, at)));
    return `must be an array of numbers or a BSON vector, but got ${describe(bytes, at)}`;
  }

  #readArray(bytes: Uint8Array, from: number): true | VectorProblem {
    const { vector } = this;
    const count = readLength(bytes, from);
    if (count !== vector.length) return this.#wrongLength(count);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = tokenEnd(bytes, from);
    for (let index = 0; index < count; index++) {
      const token = bytes[at]!;
      if (token < Token.MAP) {
        vector[index] = token;
        at += 1;
      } else if (token === Token.FLOAT_64) {
        vector[index] = view.getFloat64(at + 1);
        at += 9;
      } else if (token === Token.UNSIGNED_8) {
        vector[index] = bytes[at + 1]!;
        at += 2;
      } else if (token >= Token.NEGATIVE) {
        vector[index] = token - 0x100;
        at += 1;
      } else if (token === Token.SIGNED_8) {
        vector[index] = view.getInt8(at + 1);
        at += 2;
      } else {
        const value = shortValueAt(bytes, at);
        if (!isNumber(value))
          return `must contain only numbers, but has ${describe(bytes, at)} at position ${index}`;
        vector[index] = toDouble(value);
        at = tokenEnd(bytes, at);
      }
    }
    return true;
  }

  /** @param bytes Of a binary vector, as language/expression/vectors.ts describes them. */
  #readBinary(bytes: Uint8Array): true | VectorProblem {
    const { vector } = this;
    const count = elementCountOf(bytes);
    if (count === undefined)
      return "is a BSON vector with an invalid header; its type must be float32, int8 or packed bits";
    if (count !== vector.length) return this.#wrongLength(count);
    // BSON's floats are little-endian, like those of every machine on which the kernels run.
    if (bytes[0] === VectorType.FLOAT32) this.#vectorBytes.set(bytes.subarray(2));
    else if (bytes[0] === VectorType.INT8)
      vector.set(new Int8Array(bytes.buffer, bytes.byteOffset + 2, count));
    else for (let at = 0; at < count; at++) vector[at] = (bytes[2 + (at >> 3)]! >> (~at & 7)) & 1;
    return true;
  }

  #checkNumbers(): true | VectorProblem {
    const { vector } = this;
    let squares = 0;
    for (let at = 0; at < vector.length; at++) squares += vector[at]! * vector[at]!;
    if (squares === 0 && this.#field.similarity === "cosine")
      return "is all zeros, which is not allowed with cosine similarity";
    if (squares <= NORM_MAX ** 2) return true;
    const at = vector.findIndex((number) => !Number.isFinite(number));
    if (at < 0) return "has a Euclidean length above 1e18; scale its numbers down";
    return Number.isNaN(vector[at])
      ? `has NaN at position ${at}`
      : `has an infinite value, or a number too large for a 32-bit float, at position ${at}`;
  }

  #wrongLength(count: number): VectorProblem {
    return `has ${count} dimensions, but the index has ${this.vector.length}`;
  }
}

/** Of a binary vector; `undefined` if its header is invalid. */
function elementCountOf(bytes: Uint8Array): number | undefined {
  const [type, unusedBits, size] = [bytes[0], bytes[1] ?? 8, bytes.length - 2];
  if (type === VectorType.BIT && unusedBits <= Math.min(7, 8 * size)) return 8 * size - unusedBits;
  if (unusedBits !== 0) return undefined;
  if (type === VectorType.INT8) return size;
  return type === VectorType.FLOAT32 && size % 4 === 0 ? size / 4 : undefined;
}

/** `undefined` for an array, an object or a long value. */
function shortValueAt(bytes: Uint8Array, at: number): DocumentValue | undefined {
  const shape = SHAPE_OF[bytes[at]!];
  const isShort =
    shape !== Shape.ARRAY && shape !== Shape.MAP && tokenEnd(bytes, at) - at <= SHOWN_BYTES_MAX;
  return isShort ? decodeExactAt(bytes, at) : undefined;
}

function describe(bytes: Uint8Array, at: number): string {
  const value = shortValueAt(bytes, at);
  if (value !== undefined) return showValue(value);
  const shape = SHAPE_OF[bytes[at]!];
  if (shape === Shape.ARRAY) return "an array";
  if (shape === Shape.MAP) return "an object";
  return shape === Shape.STRING ? "a string" : "binary data";
}
