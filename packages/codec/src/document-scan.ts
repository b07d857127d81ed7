import { type Turns, assert } from "@kvs/env/internal";
import { codecError, malformed, truncated } from "./codec-error.ts";
import { type ContainerLengths } from "./container-lengths.ts";
import {
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  type DocumentLimits,
  NESTING_MAX,
} from "./document-value.ts";
import { checkExtension } from "./extension.ts";
import { SHAPE_OF, Shape, TIMESTAMP_TYPE, WIDTH_OF, isLongDateAt, readLength } from "./msgpack.ts";
import { readTimestampMs } from "./timestamp.ts";
import { decodeUtf8, invalidUtf8, isUtf8 } from "./utf8.ts";

/**
 * Checks that bytes are exactly one document within the limits, before anything is made of it:
 * every length against the bytes that are left, nesting, texts, dates, names, and that nothing
 * follows. What passes, `decodeDocument` decodes without an error.
 *
 * It walks without recursion, so depth costs no stack.
 *
 * @throws {KvsError} `CODEC_TOO_LARGE`, `CODEC_TOO_DEEP`, `CODEC_TRUNCATED`, `CODEC_MALFORMED`,
 *   `CODEC_INVALID_UTF8`, `CODEC_DUPLICATE_NAME`, `CODEC_OUT_OF_RANGE`.
 *
 * Cost: about 2 ns a byte, and 200 ns for each name of an object with many; memory only for
 * the names of the objects that are open, at most 64 bytes for each byte of input.
 */
export function checkDocument(bytes: Uint8Array, limits?: DocumentLimits): void {
  new DocumentCheck(bytes, limits).run();
}

/** As `checkDocument`, and measures the document's top-level containers in the same walk. */
export function checkMeasuring(bytes: Uint8Array, lengths: ContainerLengths | undefined): void {
  new DocumentCheck(bytes, undefined, lengths).run();
}

/**
 * `checkDocument` over as many turns as it takes: 16 MiB may hold as many values, and these take a second.
 * The bytes stay unchanged meanwhile.
 */
export async function checkDocumentInTurns(
  bytes: Uint8Array,
  turns: Turns,
  limits?: DocumentLimits,
): Promise<void> {
  const check = new DocumentCheck(bytes, limits);
  while (!check.run(SLICE_VALUES)) await turns.wait();
}

export type { Turns };

/** Values looked at between two looks at the clock. Each name in a new `NameTable` may cost two page faults: 7 ms in all. */
export const SLICE_VALUES = 1024;

/**
 * Whether a document has at most so many values: those of lists and members count each, and so do lists and
 * objects. It looks at no more than that, so a larger one costs no more.
 *
 * @throws {KvsError} as `checkDocument`, as far as it looks.
 */
export function hasValuesAtMost(
  bytes: Uint8Array,
  valuesMax: number,
  limits?: DocumentLimits,
): boolean {
  return new DocumentCheck(bytes, limits).run(valuesMax);
}

/** As `hasValuesAtMost`, over as many turns as it takes. */
export async function hasValuesAtMostInTurns(
  bytes: Uint8Array,
  limits: DocumentLimits & { readonly valuesMax: number },
  turns: Turns,
): Promise<boolean> {
  const check = new DocumentCheck(bytes, limits);
  for (let left = limits.valuesMax; left > 0; left -= SLICE_VALUES) {
    if (check.run(Math.min(left, SLICE_VALUES))) return true;
    await turns.wait();
  }
  return false;
}

/** `checkDocument` in pieces. */
class DocumentCheck {
  readonly #scan: DocumentScan;

  /** @throws {KvsError} `CODEC_TOO_LARGE`. */
  constructor(bytes: Uint8Array, limits: DocumentLimits = {}, lengths?: ContainerLengths) {
    const { depthMax = DOCUMENT_DEPTH_MAX, maxBytes = DOCUMENT_MAX_BYTES } = limits;
    assert(depthMax >= 0 && depthMax <= NESTING_MAX, "the depth limit lies in [0, 1000]");
    if (bytes.length > maxBytes) {
      const message = `the document has ${bytes.length} bytes, which exceeds the limit of ${maxBytes} bytes`;
      throw codecError("CODEC_TOO_LARGE", message, { sizeBytes: bytes.length, maxBytes });
    }
    this.#scan = new DocumentScan(bytes, depthMax, lengths);
  }

  /**
   * Checks the next values.
   *
   * @returns Whether the document has passed; until then call it again.
   * @throws {KvsError} as `checkDocument`.
   */
  run(valuesMax: number = Number.POSITIVE_INFINITY): boolean {
    return this.#scan.run(valuesMax);
  }
}

/** Of objects with more members than this the names are found in a table. */
const FEW_NAMES = 16;

class DocumentScan {
  readonly #bytes: Uint8Array;
  readonly #depthMax: number;
  #position = 0;

  // The innermost open container. The root counts as an array of one.
  #left = 1;
  #isObject = false;
  #namesFrom = 0;
  #namesTo = 0;
  /** The containers around it: `left`, `isObject`, `namesFrom` of each, the outermost first. */
  readonly #outer: number[] = [];
  /** Names of the open objects with few, up to `#namesTo`: hash, offset, end of each, innermost last. */
  readonly #names: number[] = [];
  /** Of the innermost open container, if it is an object with many names. */
  #table: NameTable | undefined;
  readonly #outerTables: (NameTable | undefined)[] = [];
  /** As in `checkMeasuring`, and where the open top-level container begins. */
  readonly #lengths: ContainerLengths | undefined;
  #containerAt = 0;

  constructor(bytes: Uint8Array, depthMax: number, lengths: ContainerLengths | undefined) {
    this.#lengths = lengths;
    this.#bytes = bytes;
    this.#depthMax = depthMax;
  }

  /** Ends: each round consumes a byte or closes a container. */
  run(valuesMax: number): boolean {
    let valuesLeft = valuesMax;
    while (this.#left > 0 || this.#outer.length > 0) {
      if (this.#left === 0) {
        this.#close();
        continue;
      }
      if (valuesLeft-- <= 0) return false;
      this.#left--;
      if (this.#isObject) this.#name();
      this.#value();
    }
    if (this.#position === this.#bytes.length) return true;
    throw malformed("bytes are left over after the document", this.#position);
  }

  #value(): void {
    const at = this.#position;
    if (at >= this.#bytes.length) throw truncated(at, 1, this.#bytes.length);
    const token = this.#bytes[at]!;
    const shape = SHAPE_OF[token]!;
    if (shape === Shape.SCALAR) {
      this.#skip(1 + WIDTH_OF[token]!);
    } else if (shape === Shape.STRING) {
      const from = this.#skipContent();
      if (!isUtf8(this.#bytes, from, this.#position)) throw invalidUtf8(from);
    } else if (shape === Shape.ARRAY || shape === Shape.MAP) {
      this.#open(shape === Shape.MAP);
    } else if (shape === Shape.BYTES) {
      this.#skipContent();
    } else if (shape === Shape.TIMESTAMP) {
      this.#timestamp(token);
    } else if (shape === Shape.EXTENSION) {
      this.#extension(token);
    } else {
      throw malformed(`unknown type 0x${token.toString(16)} in a document`, at);
    }
  }

  /** A count is believed only if the shortest contents it can mean fit into the input. */
  #open(isObject: boolean): void {
    const at = this.#position;
    const depth = this.#outer.length / 3;
    if (depth >= this.#depthMax) throw this.#tooDeep();
    if (depth === 1) this.#containerAt = at;
    this.#skip(1 + WIDTH_OF[this.#bytes[at]!]!);
    const count = readLength(this.#bytes, at);
    const leastBytes = isObject ? count * 2 : count;
    if (leastBytes > this.#bytes.length - this.#position) {
      throw truncated(this.#position, leastBytes, this.#bytes.length);
    }
    this.#outer.push(this.#left, this.#isObject ? 1 : 0, this.#namesFrom);
    this.#outerTables.push(this.#table);
    this.#left = count;
    this.#isObject = isObject;
    this.#namesFrom = this.#namesTo;
    this.#table = isObject && count > FEW_NAMES ? this.#newTable(count) : undefined;
  }

  /** Objects within each other that each count on the rest of the input would take memory many times. */
  #newTable(count: number): NameTable {
    let leastBytes = 2 * count;
    for (let at = 0; at < this.#outer.length; at += 3) {
      leastBytes += this.#outer[at]! * (1 + this.#outer[at + 1]!);
    }
    if (leastBytes > this.#bytes.length - this.#position) {
      throw truncated(this.#position, leastBytes, this.#bytes.length);
    }
    return new NameTable(this.#bytes, count);
  }

  #close(): void {
    this.#table = this.#outerTables.pop();
    this.#namesTo = this.#namesFrom;
    this.#namesFrom = this.#outer.pop()!;
    this.#isObject = this.#outer.pop() === 1;
    this.#left = this.#outer.pop()!;
    if (this.#outer.length === 3 && this.#left > 0)
      this.#lengths?.add(this.#position - this.#containerAt);
  }

  #name(): void {
    const at = this.#position;
    if (at >= this.#bytes.length) throw truncated(at, 1, this.#bytes.length);
    if (SHAPE_OF[this.#bytes[at]!] !== Shape.STRING) {
      throw malformed("a field name is not a string", at);
    }
    const from = this.#skipContent();
    const to = this.#position;
    let hash = to - from;
    let seen = 0;
    for (let byte = from; byte < to; byte++) {
      hash = Math.imul(hash ^ this.#bytes[byte]!, 0x0100_0193); // FNV-1a
      seen |= this.#bytes[byte]!;
    }
    if (seen >= 0x80 && !isUtf8(this.#bytes, from, to)) throw invalidUtf8(from);
    if (this.#table === undefined) this.#addToFew(hash, from, to);
    else if (!this.#table.add(hash, at)) throw duplicateName(from);
  }

  /** Compares a new name with those before it in its object. */
  #addToFew(hash: number, from: number, to: number): void {
    const names = this.#names;
    for (let at = this.#namesFrom; at < this.#namesTo; at += 3) {
      if (names[at] !== hash || names[at + 2]! - names[at + 1]! !== to - from) continue;
      if (isSameContent(this.#bytes, names[at + 1]!, from, to - from)) throw duplicateName(from);
    }
    names[this.#namesTo++] = hash;
    names[this.#namesTo++] = from;
    names[this.#namesTo++] = to;
  }

  #timestamp(token: number): void {
    const at = this.#position;
    const width = WIDTH_OF[token]!;
    this.#skip(2 + width);
    if (this.#bytes[at + 1] !== TIMESTAMP_TYPE)
      throw malformed("unexpected extension type where a date was expected", at);
    readTimestampMs(this.#bytes, at + 2, width);
  }

  #extension(token: number): void {
    const at = this.#position;
    this.#skip(2 + WIDTH_OF[token]!);
    const from = this.#position;
    const length = readLength(this.#bytes, at);
    this.#skip(length);
    if (isLongDateAt(this.#bytes, at) && length === 12) readTimestampMs(this.#bytes, from, length);
    else checkExtension(this.#bytes, from, from + length);
  }

  /** Moves past a text or bytes and returns where their content begins. */
  #skipContent(): number {
    const at = this.#position;
    this.#skip(1 + WIDTH_OF[this.#bytes[at]!]!);
    const from = this.#position;
    this.#skip(readLength(this.#bytes, at));
    return from;
  }

  #skip(count: number): void {
    const after = this.#position + count;
    if (after > this.#bytes.length) throw truncated(this.#position, count, this.#bytes.length);
    this.#position = after;
  }

  #tooDeep(): Error {
    return codecError(
      "CODEC_TOO_DEEP",
      `the document is nested more than ${this.#depthMax} levels deep`,
      { depthMax: this.#depthMax, offset: this.#position },
    );
  }
}

function duplicateName(offset: number): Error {
  const message = `duplicate field name in an object at offset ${offset}`;
  return codecError("CODEC_DUPLICATE_NAME", message, { offset });
}

/** Places that are looked at for one name: more are taken only where somebody chose names that collide. */
const PROBES_MAX = 16;

/**
 * The names of one object with many. Each takes the same time, however many there are: sorting them, or
 * making texts of them, took seconds for a million.
 *
 * Whoever writes a document can choose names with one hash. Those that find no place near theirs go into a
 * set of texts, whose hashes nobody foresees. A place is never given up, so an equal name goes there, too.
 */
class NameTable {
  readonly #bytes: Uint8Array;
  /** Hash and offset of a name, two places for each that may come; offset 0, which no name has: free. */
  readonly #places: Int32Array;
  readonly #size: number;
  readonly #crowded = new Set<string>();

  /** @param count Of the names that will come at most. */
  constructor(bytes: Uint8Array, count: number) {
    this.#bytes = bytes;
    this.#size = count * 2;
    this.#places = new Int32Array(this.#size * 2);
  }

  /** Adds the name at an offset; false if it is there already. */
  add(hash: number, offset: number): boolean {
    const places = this.#places;
    const mixed = Math.imul(hash ^ (hash >>> 15), 0x9e37_79b1) >>> 0;
    let place = Math.floor((mixed / 0x1_0000_0000) * this.#size);
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const known = places[place * 2 + 1]!;
      if (known === 0) {
        places[place * 2] = hash;
        places[place * 2 + 1] = offset;
        return true;
      }
      if (places[place * 2] === hash && this.#isSame(known, offset)) return false;
      if (++place === this.#size) place = 0;
    }
    const before = this.#crowded.size;
    const from = contentOf(this.#bytes, offset);
    const name = decodeUtf8(this.#bytes, from, from + readLength(this.#bytes, offset));
    return this.#crowded.add(name).size > before;
  }

  #isSame(offset: number, other: number): boolean {
    const length = readLength(this.#bytes, offset);
    if (length !== readLength(this.#bytes, other)) return false;
    const from = contentOf(this.#bytes, offset);
    return isSameContent(this.#bytes, from, contentOf(this.#bytes, other), length);
  }
}

/** Where the content of a text begins. */
function contentOf(bytes: Uint8Array, offset: number): number {
  return offset + 1 + WIDTH_OF[bytes[offset]!]!;
}

function isSameContent(bytes: Uint8Array, from: number, other: number, length: number): boolean {
  for (let at = 0; at < length; at++) {
    if (bytes[from + at] !== bytes[other + at]) return false;
  }
  return true;
}
