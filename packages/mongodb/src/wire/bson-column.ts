/**
 * Reads a BSONColumn, the binary subtype 7 in which MongoDB compresses one field of a bucket of a time series.
 *
 *   column        run …  00
 *   run           literal | deltas | interleaved
 *   literal       type (1)  00  value           a BSON element with an empty name
 *   deltas        control (1)  word (8) …       the control's low half is the count of words less 1, its high half a scale
 *   interleaved   F0, F1 or F2  reference  (literal | deltas) …  00
 *
 * A word is Simple-8b: its low four bits say into how many slots the rest is cut. A slot of only ones is a missing value.
 * Any other slot is the zigzag difference from the value before, or for dates, timestamps and ObjectIds the change of that
 * difference.
 *
 * An interleaved run holds documents (F2: arrays) of one structure. Its reference has all their fields, and is not a value
 * itself. Each scalar of the reference begins a sequence of its own, and the runs of these sequences lie in the order in
 * which a reader needs them. Under F0 an array counts as a scalar.
 *
 * Source: src/mongo/bson/column in MongoDB's repository, whose README describes the format.
 */
import { DOCUMENT_DEPTH_MAX, concatBytes, wordsOf } from "@kvs/codec/internal";
import { Bson, conversionError, readInt32, textEnd, valueEnd } from "./bson-element.ts";

/** A value of BSON without a name. */
export interface ColumnValue {
  readonly type: number;
  readonly bytes: Uint8Array;
}

/** Is told of the bytes that decoding takes, and throws when they are too many. Nine bytes of a column can hold 1,920 values. */
export type Charge = (bytes: number) => void;

/** What the state of one sequence is charged with. */
const SEQUENCE_BYTES = 512;
const Interleaved = { WITHOUT_ARRAYS: 0xf0, DOCUMENTS: 0xf1, ARRAYS: 0xf2 } as const;
/** By the high half of a control byte, less 9: what doubles are multiplied by. Under 8 their bits count as an integer. */
const SCALES = [1, 10, 100, 10_000, 100_000_000];
const UNSCALED = 8;

/** The values in their order; `undefined` where a point lacks the field. @throws {KvsError} `CODEC_MALFORMED` */
export function* columnValues(
  bytes: Uint8Array,
  charge: Charge,
): Generator<ColumnValue | undefined, void, undefined> {
  const input: Input = { bytes, at: 0, charge };
  let sequence = new Sequence(input, undefined);
  for (;;) {
    const control = bytes[input.at];
    if (sequence.hasSlots) yield sequence.next();
    else if (control === 0) break;
    else if (control! >= Interleaved.WITHOUT_ARRAYS && control! <= Interleaved.ARRAYS)
      sequence = new Sequence(input, yield* interleavedValues(input));
    else yield sequence.next();
  }
  if (input.at + 1 !== bytes.length) throw malformed();
}

interface Input {
  readonly bytes: Uint8Array;
  /** Of the next control byte. */
  at: number;
  readonly charge: Charge;
}

/** A document or an array of a reference. The names keep their final 00. */
interface Structure {
  readonly type: number;
  readonly fields: readonly (readonly [name: Uint8Array, part: Structure | Sequence])[];
}

/** Returns the last value, which the next run may repeat. */
function* interleavedValues(
  input: Input,
): Generator<ColumnValue | undefined, ColumnValue | undefined, undefined> {
  const control = input.bytes[input.at++]!;
  const reference = takeValue(input, control === Interleaved.ARRAYS ? Bson.ARRAY : Bson.DOCUMENT);
  const sequences: Sequence[] = [];
  const partOf = ({ type, bytes }: ColumnValue, depth: number): Structure | Sequence => {
    if (type !== Bson.DOCUMENT && (type !== Bson.ARRAY || control === Interleaved.WITHOUT_ARRAYS))
      return sequences[sequences.push(new Sequence(input, { type, bytes })) - 1]!;
    if (depth > DOCUMENT_DEPTH_MAX) throw malformed();
    input.charge(SEQUENCE_BYTES);
    const fields = Array.from(
      elementsOf(bytes),
      ([name, value]) => [name, partOf(value, depth + 1)] as const,
    );
    return { type, fields };
  };
  const root = partOf(reference, 0);
  if (sequences.length === 0) throw malformed();
  let last: ColumnValue | undefined;
  while (sequences[0]!.hasSlots || input.bytes[input.at] !== 0) yield (last = nextOf(root, input));
  if (sequences.some(({ hasSlots }) => hasSlots)) throw malformed();
  input.at++;
  return last;
}

function* elementsOf(document: Uint8Array): Generator<[name: Uint8Array, value: ColumnValue]> {
  const last = document.length - 1;
  for (let at = 4; at < last;) {
    const type = document[at]!;
    const from = textEnd(document, at + 1, last);
    const to = from < 0 ? -1 : valueEnd(document, type, from, last);
    if (to < 0) throw malformed();
    yield [document.subarray(at + 1, from), { type, bytes: document.subarray(from, to) }];
    at = to;
  }
}

/** A document whose fields are all missing is missing itself, unless it is empty in the reference. */
function nextOf(part: Structure | Sequence, input: Input): ColumnValue | undefined {
  if (part instanceof Sequence) return part.next();
  const pieces: Uint8Array[] = [new Uint8Array(4)];
  for (const [name, inner] of part.fields) {
    const value = nextOf(inner, input);
    input.charge(name.length + (value?.bytes.length ?? 0));
    if (value !== undefined) pieces.push(Uint8Array.of(value.type), name, value.bytes);
  }
  if (pieces.length === 1 && part.fields.length > 0) return undefined;
  const bytes = concatBytes([...pieces, Uint8Array.of(0)]);
  wordsOf(bytes).setInt32(0, bytes.length, true);
  return { type: part.type, bytes };
}

/** The values of one scalar field, each of which follows from the one before. */
class Sequence {
  readonly #input: Input;
  #last: ColumnValue | undefined;
  /** `#last` as the integer to which differences are added; unknown until the first of them. */
  #integer: bigint | undefined;
  /** The latest difference, where slots hold its changes. */
  #step = 0n;
  #scale = UNSCALED;
  /** The words of the current run that are not read yet, and the slots of the current word, last first. */
  #words: Uint8Array = new Uint8Array();
  #slots: (bigint | undefined)[] = [];
  /** The latest slot, which a word of the selector 15 repeats. */
  #slot: bigint | undefined = 0n;

  constructor(input: Input, last: ColumnValue | undefined) {
    input.charge(SEQUENCE_BYTES);
    this.#input = input;
    this.#last = last;
  }

  /** Whether the next value is in a run that has begun. */
  get hasSlots(): boolean {
    return this.#slots.length > 0 || this.#words.length > 0;
  }

  next(): ColumnValue | undefined {
    if (!this.hasSlots && this.#beginRun() === "literal") return this.#last;
    if (this.#slots.length === 0) {
      this.#slots = slotsOf(wordsOf(this.#words).getBigUint64(0, true), this.#slot).toReversed();
      this.#words = this.#words.subarray(8);
    }
    const slot = (this.#slot = this.#slots.pop());
    const last = this.#last;
    if (slot === undefined || last === undefined) return undefined;
    const difference = (slot >> 1n) ^ -(slot & 1n);
    this.#step = BY_CHANGE.has(last.type) ? this.#step + difference : difference;
    if (this.#step === 0n) return last;
    this.#integer = (this.#integer ?? integerOf(last, this.#scale)) + this.#step;
    return (this.#last = { type: last.type, bytes: bytesOf(this.#integer, last, this.#scale) });
  }

  #beginRun(): "literal" | "deltas" {
    const input = this.#input;
    const control = input.bytes[input.at++] ?? 0;
    this.#integer = undefined;
    if (control < 0x20 || control === Bson.MIN_KEY || control === Bson.MAX_KEY) {
      if (input.bytes[input.at++] !== 0) throw malformed();
      [this.#last, this.#step, this.#slot] = [takeValue(input, control), 0n, 0n];
      return "literal";
    }
    this.#scale = control >> 4;
    const isScaled = this.#last?.type === Bson.DOUBLE && factorOf(this.#scale) !== undefined;
    const end = input.at + 8 * ((control & 0x0f) + 1);
    if ((this.#scale !== UNSCALED && !isScaled) || end >= input.bytes.length) throw malformed();
    this.#words = input.bytes.subarray(input.at, end);
    input.at = end;
    return "deltas";
  }
}

/** The types whose slots hold the change of a difference. */
const BY_CHANGE: ReadonlySet<number> = new Set([Bson.DATE, Bson.TIMESTAMP, Bson.OBJECT_ID]);
/** The types whose bytes are their integer. */
const AS_INTEGER: ReadonlySet<number> = new Set([
  Bson.BOOLEAN,
  Bson.INT,
  Bson.LONG,
  Bson.DATE,
  Bson.TIMESTAMP,
  Bson.DECIMAL,
]);
/** The bytes of an ObjectId's counter and time that make its integer, the lowest first. The other five never change in a run. */
const OBJECT_ID_ORDER = [11, 3, 10, 2, 9, 1, 0];
/** Longer texts and binary data can only be repeated. */
const INTEGER_BYTES_MAX = 16;

function integerOf({ type, bytes }: ColumnValue, scale: number): bigint {
  if (type === Bson.OBJECT_ID) return littleEndian(OBJECT_ID_ORDER.map((at) => bytes[at]!));
  if (type === Bson.BINARY) return littleEndian(bytes.subarray(5));
  if (type === Bson.STRING) {
    // MongoDB counts a text that has no integer as 0.
    const hasInteger = readInt32(bytes, 0) - 1 <= INTEGER_BYTES_MAX && bytes[4] !== 0;
    return hasInteger ? littleEndian(bytes.subarray(4, -1).toReversed()) : 0n;
  }
  if (scale === UNSCALED) return littleEndian(bytes);
  const scaled = wordsOf(bytes).getFloat64(0, true) * factorOf(scale)!;
  if (!Number.isFinite(scaled)) throw malformed();
  return BigInt(Math.sign(scaled) * Math.round(Math.abs(scaled)));
}

/** The value of an integer, with the type and the other bytes of the value before it. */
function bytesOf(integer: bigint, last: ColumnValue, scale: number): Uint8Array {
  const bytes = new Uint8Array(last.bytes);
  switch (last.type) {
    case Bson.OBJECT_ID:
      for (const [at, byte] of lowBytes(integer, 7).entries()) bytes[OBJECT_ID_ORDER[at]!] = byte;
      return bytes;
    case Bson.BINARY:
      bytes.set(lowBytes(integer, bytes.length - 5), 5);
      return bytes;
    case Bson.STRING: {
      const padded = lowBytes(integer, INTEGER_BYTES_MAX);
      const text = padded.subarray(0, padded.findLastIndex((byte) => byte !== 0) + 1).toReversed();
      return Uint8Array.of(text.length + 1, 0, 0, 0, ...text, 0);
    }
    case Bson.DOUBLE:
      if (scale === UNSCALED) return lowBytes(integer, 8);
      wordsOf(bytes).setFloat64(0, Number(integer) / factorOf(scale)!, true);
      return bytes;
    default:
      if (!AS_INTEGER.has(last.type)) throw malformed();
      return lowBytes(integer, bytes.length);
  }
}

/** The bits of a slot, by the selector of its word. */
const SLOT_BITS = [0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 15, 20, 30, 60];
/**
 * The selectors 7 and 8 have a second one in the next four bits, which gives the bits of a slot unless it is 0. The low bits
 * of such a slot count zeros that follow its value: single ones under 7, and groups of four under 8.
 */
const SHIFTED_SLOT_BITS: Readonly<Record<number, readonly number[]>> = {
  7: [7, 6, 7, 8, 9, 11, 14, 18, 28, 56],
  8: [8, 8, 9, 11, 14, 18, 28, 56, 9, 11, 14, 18, 28, 56],
};
const REPEAT_SELECTOR = 15;
const REPEAT_SLOTS = 120;

function slotsOf(word: bigint, before: bigint | undefined): (bigint | undefined)[] {
  const [selector, second] = [Number(word & 15n), Number((word >> 4n) & 15n)];
  if (selector === REPEAT_SELECTOR)
    return Array.from({ length: (second + 1) * REPEAT_SLOTS }, () => before);
  const shifted = SHIFTED_SLOT_BITS[selector];
  const bits = shifted === undefined ? SLOT_BITS[selector] : shifted[second];
  if (bits === undefined || bits === 0) throw malformed();
  const countBits = shifted === undefined ? 0 : countBitsOf(selector, second);
  const [ones, zerosPerCount] = [(1n << BigInt(bits)) - 1n, selector === 8 ? 4n : 1n];
  const slots: (bigint | undefined)[] = [];
  for (let from = shifted === undefined ? 4 : 8; from + bits <= 64; from += bits) {
    const slot = (word >> BigInt(from)) & ones;
    const zeros = BigInt.asUintN(countBits, slot) * zerosPerCount;
    slots.push(slot === ones ? undefined : (slot >> BigInt(countBits)) << zeros);
  }
  return slots;
}

function countBitsOf(selector: number, second: number): number {
  if (second === 0) return 0;
  return selector === 8 && second >= 8 ? 5 : 4;
}

function takeValue(input: Input, type: number): ColumnValue {
  const end = valueEnd(input.bytes, type, input.at, input.bytes.length);
  if (end < 0) throw malformed();
  const bytes = input.bytes.subarray(input.at, end);
  input.at = end;
  return { type, bytes };
}

function factorOf(scale: number): number | undefined {
  return SCALES[scale - UNSCALED - 1];
}

function littleEndian(bytes: Uint8Array | readonly number[]): bigint {
  if (bytes.length > INTEGER_BYTES_MAX) throw malformed();
  let integer = 0n;
  for (let at = bytes.length - 1; at >= 0; at--) integer = (integer << 8n) | BigInt(bytes[at]!);
  return integer;
}

/** In two's complement, so sums wrap around as MongoDB's do. */
function lowBytes(integer: bigint, count: number): Uint8Array {
  const bytes = new Uint8Array(count);
  for (let [at, rest] = [0, integer]; at < count; at++, rest >>= 8n)
    bytes[at] = Number(rest & 255n);
  return bytes;
}

function malformed(): Error {
  return conversionError("CODEC_MALFORMED", [], "has an invalid compressed column");
}
