import { assert } from "@kvs/env/internal";
import { ArrayChunker, PLAIN_ELEMENTS_MAX } from "./chunked-array.ts";
import { toDate } from "./date-value.ts";
import {
  SLICE_VALUES,
  type Turns,
  checkDocument,
  hasValuesAtMostInTurns,
} from "./document-scan.ts";
import {
  type AnyDocument,
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
} from "./document-value.ts";
import { copyOf, readExtension } from "./extension.ts";
import { readFloat32, readFloat64 } from "./float64.ts";
import { ListedObject } from "./listed-object.ts";
import { readName } from "./member-name.ts";
import {
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Token,
  WIDTH_OF,
  readLength,
  readUnsigned,
} from "./msgpack.ts";
import { readTimestampMs } from "./timestamp.ts";
import { decodeUtf8 } from "./utf8.ts";
import { Double } from "./value-classes.ts";
import { DocumentBuilder, defineMember, isInt, setMember } from "./value-type.ts";

/**
 * Decodes one document. All of the bytes are checked first ({@link checkDocument}); only then is
 * anything made of them.
 *
 * Integers of 64 bits come back as numbers if they are safe integers, else as `bigint`. Members are
 * own properties of plain objects, `__proto__` too. Bytes are copies: the input may be reused.
 *
 * @param bytes The document and nothing else; not shared with another thread.
 * @throws {KvsError} as `checkDocument`.
 *
 * Cost: about 0.85 µs for a document of 90 bytes, 0.35 of them for the check. What is allocated is at
 * most 128 bytes for each byte of input; the worst found is an array of empty bytes, with 104.
 */
export function decodeDocument(bytes: Uint8Array, limits?: DocumentLimits): DocumentValue {
  checkDocument(bytes, limits);
  const decoder = new CheckedDecoder(bytes);
  const value = decoder.value();
  assert(decoder.position === bytes.length, "decoding ends where the check ended");
  return value;
}

/** As `decodeDocument`, to an exact value: it keeps the widths of numbers and the order of names. See `DocumentValue`. */
export function decodeExact(bytes: Uint8Array, limits?: DocumentLimits): DocumentValue {
  checkDocument(bytes, limits);
  return decodeExactAt(bytes, 0);
}

/** The exact value that begins at an offset of bytes that `checkDocument` accepted. */
export function decodeExactAt(bytes: Uint8Array, offset: number): DocumentValue {
  return new CheckedDecoder(bytes, offset, true).value();
}

type CountedLimits = DocumentLimits & { readonly valuesMax: number };

/**
 * As `decodeExact`, over as many turns as it takes. The bytes stay unchanged meanwhile.
 *
 * @returns `undefined` if it has more than `valuesMax` values; none of them is decoded then.
 */
export async function decodeExactInTurns(
  bytes: Uint8Array,
  limits: CountedLimits,
  turns: Turns,
): Promise<DocumentValue | undefined> {
  if (!(await hasValuesAtMostInTurns(bytes, limits, turns))) return undefined;
  return new SlicedDecoder(bytes, 0).inTurns(turns);
}

/**
 * As `decodeExact`, of an object, whose members go into one that has others. Copying them there
 * would take as long again.
 *
 * @param first Its names are no array indexes.
 * @returns `first`, or a `Map` that begins with its members if a plain object would change the order.
 */
export function decodeExactInto(
  bytes: Uint8Array,
  first: Record<string, DocumentValue>,
): AnyDocument {
  checkDocument(bytes);
  assert(SHAPE_OF[bytes[0]!] === Shape.MAP, "members are those of an object");
  return new CheckedDecoder(bytes, 0, true).exactObject(new DocumentBuilder(first));
}

/** Decodes bytes that `checkDocument` accepted; it checks nothing itself. */
export class CheckedDecoder {
  readonly #bytes: Uint8Array;
  readonly #isExact: boolean;
  #position = 0;

  constructor(bytes: Uint8Array, position = 0, isExact = false) {
    this.#bytes = bytes;
    this.#isExact = isExact;
    this.#position = position;
  }

  get position(): number {
    return this.#position;
  }

  /** The value that begins at an offset. */
  valueAt(offset: number): DocumentValue {
    this.#position = offset;
    return this.value();
  }

  /** Recursion is as deep as the limit on depth allows. */
  value(): DocumentValue {
    const at = this.#position;
    const token = this.#bytes[at]!;
    if (token < Token.MAP) {
      this.#position = at + 1;
      return token;
    }
    switch (SHAPE_OF[token]!) {
      case Shape.STRING:
        return this.#text();
      case Shape.MAP:
        return this.#isExact ? this.exactObject(new DocumentBuilder()) : this.#object();
      case Shape.ARRAY:
        return this.#array();
      case Shape.BYTES:
        return this.#binary();
      case Shape.TIMESTAMP:
        return this.#date(token);
      case Shape.EXTENSION:
        return this.#extension();
      default:
        return this.#scalar(token);
    }
  }

  #object(): DocumentObject {
    const object: Record<string, DocumentValue> = {};
    const count = this.length();
    for (let member = 0; member < count; member++) {
      const name = this.name();
      const value = this.value();
      if (name === "__proto__") defineMember(object, name, value);
      else object[name] = value;
    }
    return object;
  }

  /** Decodes the object at the position, and keeps the order of its names. */
  exactObject(builder: DocumentBuilder): AnyDocument {
    for (let left = this.length(); left > 0; left--) builder.add(this.name(), this.value());
    return builder.document;
  }

  #array(): DocumentValue {
    const count = this.length();
    const array: DocumentValue[] = [];
    for (let position = 0; position < count; position++) array.push(this.value());
    return array;
  }

  /** Reads the name at the position. */
  name(): string {
    const length = this.length();
    const from = this.#position;
    this.#position = from + length;
    return readName(this.#bytes, from, from + length);
  }

  #text(): string {
    const length = this.length();
    const from = this.#position;
    this.#position = from + length;
    return decodeUtf8(this.#bytes, from, from + length);
  }

  #binary(): Uint8Array {
    const length = this.length();
    const from = this.#position;
    this.#position = from + length;
    return copyOf(this.#bytes, from, from + length);
  }

  #date(token: number): Date {
    const width = WIDTH_OF[token]!;
    const from = this.#position + 2;
    this.#position = from + width;
    return toDate(readTimestampMs(this.#bytes, from, width));
  }

  #extension(): DocumentValue {
    const length = this.length();
    const from = this.#position + 1;
    this.#position = from + length;
    return this.#bytes[from - 1] === TIMESTAMP_TYPE
      ? toDate(readTimestampMs(this.#bytes, from, length))
      : readExtension(this.#bytes, from, from + length, this.#isExact);
  }

  #double(value: number): number | Double {
    return this.#isExact && isInt(value) ? new Double(value) : value;
  }

  #scalar(token: number): DocumentValue {
    const from = this.#position + 1;
    this.#position = from + WIDTH_OF[token]!;
    if (token >= Token.NEGATIVE) return token - 0x100;
    if (token === Token.FLOAT_64) return this.#double(readFloat64(this.#bytes, from));
    if (token >= Token.UNSIGNED_8) return this.#integer(token, from);
    if (token === Token.FLOAT_32) return this.#double(readFloat32(this.#bytes, from));
    return token === Token.NULL ? null : token === Token.TRUE;
  }

  #integer(token: number, from: number): number | bigint {
    const width = WIDTH_OF[token]!;
    if (width === 8) return this.#integer64(token === Token.SIGNED_64, from);
    const value = readUnsigned(this.#bytes, from, width);
    if (token < Token.SIGNED_8) return value;
    const unused = 32 - 8 * width;
    return (value << unused) >> unused; // copies the sign into the bits that are not there
  }

  #integer64(isSigned: boolean, from: number): number | bigint {
    const unsignedHigh = readUnsigned(this.#bytes, from, 4);
    const high = isSigned ? unsignedHigh | 0 : unsignedHigh;
    const low = readUnsigned(this.#bytes, from + 4, 4);
    const value = high * 0x1_0000_0000 + low;
    return Number.isSafeInteger(value) && !this.#isExact
      ? value
      : (BigInt(high) << 32n) + BigInt(low);
  }

  /** Reads the length or count at the position and moves to what it counts. */
  length(): number {
    const at = this.#position;
    this.#position = at + 1 + WIDTH_OF[this.#bytes[at]!]!;
    return readLength(this.#bytes, at);
  }
}

/** V8 lists the names of an object of this size in about 0.2 ms. */
const PLAIN_MEMBERS_MAX = 2048;

/** Text that is not ASCII takes about 2 ms for so many bytes. */
const TEXT_SLICE_BYTES: number = 512 << 10;

/** A long text that is being decoded. Its rest is in [from, to). */
interface UnfinishedText {
  readonly name: string;
  text: string;
  from: number;
  readonly to: number;
}

/** An array or object that is being decoded. */
interface Unfinished {
  readonly value: DocumentValue[] | DocumentBuilder | ObjectLister | ArrayChunker;
  readonly isArray: boolean;
  /** Elements or members still to come. */
  left: number;
  /** Its own name in the object around it. */
  readonly name: string;
  readonly offset: number;
}

/** Decodes a checked value to an exact one in slices, so that the caller can pause between them. */
export class SlicedDecoder {
  readonly #bytes: Uint8Array;
  #decoder: CheckedDecoder;
  readonly #readNames: ReadonlySet<string> | undefined;
  /** The innermost last. */
  readonly #open: Unfinished[] = [];
  #text: UnfinishedText | undefined;
  #result: DocumentValue | undefined;

  /**
   * @param offset Where the value begins.
   * @param readNames If given, an object with many members becomes a `ListedObject` with only these as properties,
   *   and a very long array is held in chunks.
   */
  constructor(bytes: Uint8Array, offset: number, readNames?: ReadonlySet<string>) {
    this.#bytes = bytes;
    this.#decoder = new CheckedDecoder(bytes, offset, true);
    this.#readNames = readNames;
  }

  /** Decodes the value, and pauses between slices when the turn has lasted long. */
  async inTurns(turns: Turns): Promise<DocumentValue> {
    while (!this.#run(SLICE_VALUES)) await turns.wait();
    assert(this.#result !== undefined, "the value is decoded to its end");
    return this.#result;
  }

  /** Decodes at most so many values; returns whether that was all. */
  #run(valuesMax: number): boolean {
    for (let left = valuesMax; this.#result === undefined; left--) {
      if (left <= 0) return false;
      if (this.#text !== undefined) return this.#goOnWith(this.#text);
      const around = this.#open.at(-1);
      if (around === undefined) this.#next("");
      else if (around.left === 0) this.#close();
      else this.#next(around.isArray ? "" : this.#decoder.name());
    }
    return true;
  }

  #next(name: string): void {
    const offset = this.#decoder.position;
    const shape = SHAPE_OF[this.#bytes[offset]!]!;
    if (shape === Shape.MAP || shape === Shape.ARRAY) {
      const count = this.#decoder.length();
      const isArray = shape === Shape.ARRAY;
      const value = isArray ? this.#newArray(count) : this.#newObject(count);
      this.#open.push({ value, isArray, left: count, name, offset });
    } else if (shape === Shape.STRING && readLength(this.#bytes, offset) > TEXT_SLICE_BYTES) {
      const length = this.#decoder.length();
      const from = this.#decoder.position;
      this.#text = { name, text: "", from, to: from + length };
    } else {
      this.#add(name, this.#decoder.value());
    }
  }

  /** Decodes one slice of it; returns whether that was all of the value. */
  #goOnWith(open: UnfinishedText): boolean {
    let to = Math.min(open.from + TEXT_SLICE_BYTES, open.to);
    while (to < open.to && (this.#bytes[to]! & 0xc0) === 0x80) to++; // to the end of a character
    open.text += decodeUtf8(this.#bytes, open.from, to);
    open.from = to;
    if (to < open.to) return false;
    this.#text = undefined;
    this.#decoder = new CheckedDecoder(this.#bytes, to, true);
    this.#add(open.name, open.text);
    return this.#result !== undefined;
  }

  #newArray(count: number): Unfinished["value"] {
    return this.#readNames === undefined || count <= PLAIN_ELEMENTS_MAX ? [] : new ArrayChunker();
  }

  #newObject(count: number): Unfinished["value"] {
    const names = this.#readNames;
    if (names !== undefined && count > PLAIN_MEMBERS_MAX) return new ObjectLister(names);
    return new DocumentBuilder();
  }

  #close(): void {
    const { name, value, offset } = this.#open.pop()!;
    if (value instanceof ObjectLister || value instanceof ArrayChunker) {
      this.#add(name, value.finish(this.#bytes.subarray(offset, this.#decoder.position)));
    } else {
      this.#add(name, value instanceof DocumentBuilder ? value.document : value);
    }
  }

  #add(name: string, value: DocumentValue): void {
    const around = this.#open.at(-1);
    if (around === undefined) {
      this.#result = value;
      return;
    }
    around.left--;
    if (Array.isArray(around.value)) around.value.push(value);
    else if (around.value instanceof ArrayChunker) around.value.add(value);
    else around.value.add(name, value);
  }
}

/** Collects the members of a `ListedObject`. */
class ObjectLister {
  readonly #readNames: ReadonlySet<string>;
  readonly #names: string[] = [];
  readonly #values: DocumentValue[] = [];
  readonly #readPositions: number[] = [];

  constructor(readNames: ReadonlySet<string>) {
    this.#readNames = readNames;
  }

  add(name: string, value: DocumentValue): void {
    if (this.#readNames.has(name)) this.#readPositions.push(this.#names.length);
    this.#names.push(name);
    this.#values.push(value);
  }

  finish(encoded: Uint8Array): ListedObject {
    const object = new ListedObject({ names: this.#names, values: this.#values, encoded });
    for (const at of this.#readPositions) setMember(object, this.#names[at]!, this.#values[at]!);
    return object;
  }
}
