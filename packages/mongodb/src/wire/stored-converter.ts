/**
 * The stored encoding (docs/formats/document.md) to BSON, byte to byte.
 *
 * 1. The input has passed `checkDocument`, so its lengths are not checked again.
 * 2. Before each element, the output has room for all unread input and `ELEMENT_GROWTH_BYTES` more.
 *    So no single write checks for room.
 * 3. A conversion can pause between any two elements, because the open containers are on an
 *    explicit stack.
 *
 * An integer from 2^63 on, which only KVS's own interface can store, becomes a decimal: a long
 * would change its sign.
 *
 * `#convertElements` is one long loop with its state in local variables. It is about five times as
 * fast as a method and a checked write for each part of an element.
 */
import {
  type ByteWriter,
  ExtensionType,
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Token,
  WIDTH_OF,
  copyWords,
  readLength,
  readTimestampMs,
  readUnsigned,
  tokenEnd,
  wordsOf,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { Bson, OLD_BINARY, conversionError } from "./bson-element.ts";
import { storedPath } from "./stored-path.ts";

/** More than an element grows by, which is a type, an index of 8 digits, its zero, and 8 bytes of the value. */
const ELEMENT_GROWTH_BYTES = 32;
/** Shorter input is copied into a buffer that has a `DataView` already, which is faster than making one. */
const COPIED_INPUT_BYTES = 2048;
/** Up to this length, a loop copies faster than `set` with its view. */
const WORD_COPY_BYTES = 160;
/** A `ByteWriter` gives up a longer buffer when it is reset. */
const KEPT_TARGET_BYTES: number = 1 << 20;
/** The `index` of an open container that is a document. */
const IN_DOCUMENT = -1;
/** The upper word of a decimal whose exponent is 0 and whose coefficient has at most 64 bits. */
const WHOLE_DECIMAL = 0x3040_0000;

/** The type of a string and the name `_id`, as a little-endian word. */
const BEFORE_ID = 0x6469_5f02;

/** Filled before each use in the same call. */
const copiedInput = new Uint8Array(COPIED_INPUT_BYTES);
const copiedWords = wordsOf(copiedInput);

/**
 * Appends stored values to `output` as BSON, one after the other.
 *
 * Its methods throw {KvsError} `CODEC_UNSUPPORTED` for a name or pattern with a zero byte, and
 * `CODEC_TOO_LARGE` beyond the limit of the output.
 */
export class StoredConverter {
  readonly #output: ByteWriter;
  #target: Uint8Array = copiedInput;
  #targetWords = copiedWords;
  #stored: Uint8Array = copiedInput;
  #storedWords = copiedWords;
  /** The array around the latest input that was only a part of one, such as the page cache. */
  #around: Uint8Array = copiedInput;
  #aroundWords = copiedWords;
  /** The range of the input in `#stored`. */
  #from = 0;
  #end = 0;
  /** The offsets of the next byte to read and to write. */
  #at = 0;
  #to = 0;
  /** Three numbers for each open container: where its BSON starts, its elements left, and its next index. */
  readonly #open: number[] = [];
  #depth = 0;

  constructor(output: ByteWriter) {
    this.#output = output;
  }

  /** Converts a whole value, and returns its BSON type. */
  convert(stored: Uint8Array): number {
    const type = this.begin(stored);
    this.run(Number.POSITIVE_INFINITY);
    return type;
  }

  /**
   * Begins a value, and returns its BSON type. Nothing else may write to the output until `run` has
   * returned true.
   *
   * @param id Becomes the first member of a document, `_id`.
   * @param from The value lies in [from, end).
   */
  begin(stored: Uint8Array, id?: string, from = 0, end: number = stored.length): number {
    const output = this.#output;
    const shape = SHAPE_OF[stored[from]!];
    this.#stored = stored;
    this.#from = from;
    this.#end = end;
    this.#at = from;
    this.#depth = 0;
    if (shape !== Shape.MAP && shape !== Shape.ARRAY) {
      this.#prepare();
      const type = this.#scalar(from, output.position);
      output.claim(this.#to - output.position);
      return type;
    }
    const open = this.#open;
    open[0] = output.claim(4);
    open[1] = readLength(stored, from);
    open[2] = shape === Shape.MAP ? IN_DOCUMENT : 0;
    this.#depth = 3;
    this.#at = from + 1 + WIDTH_OF[stored[from]!]!;
    if (id !== undefined) {
      output.u32(BEFORE_ID);
      output.u8(0);
      output.patchU32(output.claim(4), output.string(id) + 1);
      output.u8(0);
    }
    return shape === Shape.MAP ? Bson.DOCUMENT : Bson.ARRAY;
  }

  /** Converts until it has written about `bytesMax` bytes. Returns whether the value is finished. */
  run(bytesMax: number): boolean {
    const output = this.#output;
    const pauseAt = Math.min(output.position + bytesMax, 2 ** 30 - 1);
    while (this.#depth > 0) {
      if (output.position >= pauseAt) return false;
      this.#prepare();
      this.#convertElements(pauseAt);
      assert(this.#to <= this.#target.length, "BSON stays within its reserved space");
      output.claim(this.#to - output.position);
    }
    // An idle converter must keep no long input or output alive.
    this.#stored = copiedInput;
    this.#storedWords = copiedWords;
    if (this.#target.length > KEPT_TARGET_BYTES) {
      this.#target = copiedInput;
      this.#targetWords = copiedWords;
    }
    return true;
  }

  /** Reserves the room of rule 2, and makes the views that the conversion reads and writes through. */
  #prepare(): void {
    const output = this.#output;
    const stored = this.#stored;
    output.reserve(this.#end - this.#at + ELEMENT_GROWTH_BYTES);
    if (this.#target !== output.buffer) {
      this.#target = output.buffer;
      this.#targetWords = wordsOf(output.buffer);
    }
    if (this.#end - this.#from < stored.length) {
      if (this.#around !== stored) this.#aroundWords = wordsOf(stored);
      this.#around = stored;
      this.#storedWords = this.#aroundWords;
      return;
    }
    const isCopied = stored.length <= COPIED_INPUT_BYTES;
    if (isCopied) copiedInput.set(stored);
    this.#storedWords = isCopied ? copiedWords : wordsOf(stored);
  }

  /** Converts until the value ends, the output reaches `pauseAt`, or rule 2 needs more room. */
  // oxlint-disable-next-line eslint/complexity, eslint/max-lines-per-function -- see the file's header
  #convertElements(pauseAt: number): void {
    const stored = this.#stored;
    const source = this.#storedWords;
    const target = this.#target;
    const words = this.#targetWords;
    const open = this.#open;
    const growthMax = target.length - this.#end - ELEMENT_GROWTH_BYTES;
    let at = this.#at;
    let to = this.#output.position;
    let depth = this.#depth;
    let left = open[depth - 2]!;
    let index = open[depth - 1]!;
    while (to < pauseAt && to - at <= growthMax) {
      if (left === 0) {
        depth -= 3;
        target[to++] = 0;
        words.setInt32(open[depth]!, to - open[depth]!, true);
        if (depth === 0) break;
        left = open[depth - 2]!;
        index = open[depth - 1]!;
        continue;
      }
      left--;

      const typeAt = to;
      if (index !== IN_DOCUMENT) {
        to = writeIndex(target, to + 1, index++);
      } else if (stored[at]! >= 0xa3 && stored[at]! <= 0xbf) {
        // A name of 3 to 31 bytes is copied with its token, which the type then overwrites.
        const last = (stored[at]! & 0x1f) - 3;
        let word = source.getInt32(at + last, true);
        let zeros = (word - 0x0101_0101) & ~word;
        words.setInt32(to + last, word, true);
        for (let byte = 0; byte < last; byte += 4) {
          word = source.getInt32(at + byte, true);
          zeros |= (word - 0x0101_0101) & ~word;
          words.setInt32(to + byte, word, true);
        }
        if ((zeros & 0x8080_8080) !== 0) throw this.#zeroByteAt(at + 1);
        at += last + 4;
        to += last + 4;
      } else {
        const from = at + 1 + WIDTH_OF[stored[at]!]!;
        at = from + readLength(stored, at);
        to = this.#copyName(from, at, to + 1);
      }
      target[to++] = 0;

      const token = stored[at]!;
      if (token < 0x80) {
        target[typeAt] = Bson.INT;
        words.setInt32(to, token, true);
        at++;
        to += 4;
      } else if (token >= 0xa0 && (token < 0xc0 || token === 0xd9)) {
        const length = token === 0xd9 ? stored[++at]! : token & 0x1f;
        target[typeAt] = Bson.STRING;
        words.setInt32(to, length + 1, true);
        copyWords(words, to + 4, source, at + 1, length);
        at += length + 1;
        to += length + 4;
        target[to++] = 0;
      } else if (token === 0xcb) {
        target[typeAt] = Bson.DOUBLE;
        words.setInt32(to, source.getInt32(at + 5), true);
        words.setInt32(to + 4, source.getInt32(at + 1), true);
        at += 9;
        to += 8;
      } else if (token === 0xcc || token === 0xcd) {
        target[typeAt] = Bson.INT;
        words.setInt32(to, token === 0xcc ? stored[at + 1]! : source.getUint16(at + 1), true);
        at += token === 0xcc ? 2 : 3;
        to += 4;
      } else if (token < 0xa0 || (token >= 0xdc && token <= 0xdf)) {
        const isDocument = SHAPE_OF[token] === Shape.MAP;
        target[typeAt] = isDocument ? Bson.DOCUMENT : Bson.ARRAY;
        open[depth - 2] = left;
        open[depth - 1] = index;
        open[depth] = to;
        open[depth + 1] = left = token < 0xa0 ? token & 0x0f : readLength(stored, at);
        open[depth + 2] = index = isDocument ? IN_DOCUMENT : 0;
        depth += 3;
        at += 1 + WIDTH_OF[token]!;
        to += 4;
      } else {
        target[typeAt] = this.#scalar(at, to);
        at = this.#at;
        to = this.#to;
      }
    }
    if (depth > 0) {
      open[depth - 2] = left;
      open[depth - 1] = index;
    }
    this.#at = at;
    this.#to = to;
    this.#depth = depth;
  }

  /** Converts any value but a container, sets both offsets behind it, and returns its type. */
  #scalar(at: number, to: number): number {
    const stored = this.#stored;
    const token = stored[at]!;
    const shape = SHAPE_OF[token]!;
    const from = at + 1 + WIDTH_OF[token]!;
    this.#to = to;
    if (shape === Shape.SCALAR) {
      this.#at = from;
      return this.#fixedWidth(token, at + 1);
    }
    const end = (this.#at = tokenEnd(stored, at));
    if (shape === Shape.TIMESTAMP) return this.#date(at + 2, end);
    if (shape === Shape.EXTENSION) return this.#extension(stored[from]!, from + 1, end);
    if (shape === Shape.BYTES) return this.#binary(0, from, end);
    this.#word(end - from + 1);
    this.#copy(from, end);
    this.#target[this.#to++] = 0;
    return Bson.STRING;
  }

  #fixedWidth(token: number, from: number): number {
    if (token < Token.MAP || token >= Token.NEGATIVE) return this.#word((token << 24) >> 24);
    if (token === Token.NULL) return Bson.NULL;
    if (token <= Token.TRUE) {
      this.#target[this.#to++] = token - Token.FALSE;
      return Bson.BOOLEAN;
    }
    const width = WIDTH_OF[token]!;
    if (width === 8) return this.#wideNumber(token, from);
    const unsigned = readUnsigned(this.#stored, from, width);
    const unusedBits = 32 - 8 * width;
    if (token >= Token.SIGNED_8) return this.#word((unsigned << unusedBits) >> unusedBits);
    if (token !== Token.FLOAT_32 && unsigned < 2 ** 31) return this.#word(unsigned);
    const value = token === Token.FLOAT_32 ? this.#storedWords.getFloat32(from) : unsigned;
    // Every NaN gets the same bytes.
    if (Number.isNaN(value)) this.#words(0, 0x7ff8_0000);
    else this.#targetWords.setFloat64((this.#to += 8) - 8, value, true);
    return Bson.DOUBLE;
  }

  #wideNumber(token: number, from: number): number {
    this.#reversed(from);
    if (token === Token.FLOAT_64) return Bson.DOUBLE;
    if (token === Token.SIGNED_64 || this.#stored[from]! < 0x80) return Bson.LONG;
    this.#words(0, WHOLE_DECIMAL);
    return Bson.DECIMAL;
  }

  #date(from: number, end: number): number {
    const ms = readTimestampMs(this.#stored, from, end - from);
    this.#words(ms | 0, Math.floor(ms / 2 ** 32));
    return Bson.DATE;
  }

  #extension(type: number, from: number, end: number): number {
    switch (type) {
      case ExtensionType.OBJECT_ID:
      case ExtensionType.DECIMAL:
        this.#copy(from, end);
        return type === ExtensionType.DECIMAL ? Bson.DECIMAL : Bson.OBJECT_ID;
      case TIMESTAMP_TYPE:
        return this.#date(from, end);
      case ExtensionType.BINARY:
        return this.#binary(this.#stored[from]!, from + 1, end);
      case ExtensionType.REGULAR_EXPRESSION: {
        const between = this.#stored.indexOf(0, from);
        this.#to = this.#copyName(between + 1, end, this.#to);
        this.#target[this.#to++] = 0;
        this.#copy(from, between + 1);
        return Bson.REGULAR_EXPRESSION;
      }
      case ExtensionType.TIMESTAMP:
        this.#reversed(from);
        return Bson.TIMESTAMP;
      default:
        return type === ExtensionType.MIN_KEY ? Bson.MIN_KEY : Bson.MAX_KEY;
    }
  }

  #binary(subtype: number, from: number, end: number): number {
    this.#word(end - from + (subtype === OLD_BINARY ? 4 : 0));
    this.#target[this.#to++] = subtype;
    if (subtype === OLD_BINARY) this.#word(end - from);
    this.#copy(from, end);
    return Bson.BINARY;
  }

  /** Copies a name or pattern, and returns the offset behind it. BSON would end either at a zero byte. */
  #copyName(from: number, end: number, to: number): number {
    const stored = this.#stored;
    const target = this.#target;
    for (let at = from; at < end; at++) {
      if (stored[at] === 0) throw this.#zeroByteAt(at);
      target[to + at - from] = stored[at]!;
    }
    return to + end - from;
  }

  #zeroByteAt(at: number): Error {
    return zeroByte(storedPath(this.#stored.subarray(this.#from, this.#end), at - this.#from));
  }

  #copy(from: number, end: number): void {
    const length = end - from;
    if (length > WORD_COPY_BYTES) this.#target.set(this.#stored.subarray(from, end), this.#to);
    else copyWords(this.#targetWords, this.#to, this.#storedWords, from, length);
    this.#to += length;
  }

  #reversed(from: number): void {
    this.#words(this.#storedWords.getInt32(from + 4), this.#storedWords.getInt32(from));
  }

  #words(low: number, high: number): void {
    this.#word(low);
    this.#word(high);
  }

  /** Writes four bytes, and returns the type that they have as a value. */
  #word(value: number): number {
    this.#targetWords.setInt32(this.#to, value, true);
    this.#to += 4;
    return Bson.INT;
  }
}

/** Writes the name of an array's element without its zero, and returns the offset behind it. */
export function writeIndex(target: Uint8Array, to: number, index: number): number {
  if (index < 10) {
    target[to] = 0x30 + index;
    return to + 1;
  }
  let end = to + 2;
  for (let bound = 100; index >= bound; bound *= 10) end++;
  for (let at = end, rest = index; at > to; rest = (rest / 10) | 0) {
    target[--at] = 0x30 + (rest % 10);
  }
  return end;
}

export function zeroByte(path: readonly string[]): Error {
  const problem =
    "has a null byte in its name or pattern, which BSON cannot represent; exclude it with a projection";
  return conversionError("CODEC_UNSUPPORTED", path, problem);
}
