import {
  type ByteWriter,
  Token,
  WIDTH_OF,
  encodedValueEnd,
  readLength,
  readUnsigned,
  tokenEnd,
  varintLength,
  writeVarint,
} from "@kvs/codec/internal";
import { DistinctBytes } from "./distinct-bytes.ts";
import { writeDoubles } from "./doubles.ts";
import { writeIntegers, writeSigned } from "./integers.ts";
import { type Input, Kind, ObjectIdAt, dateAt, isWhole } from "./tokens.ts";
import { UUID_PARTS, readUuidPart } from "./uuid-text.ts";

/** Objects with more distinct names than this stay whole, since each name costs a column. */
export const NAMES_MAX = 1000;
/** Longer arrays stay whole, since each position costs a column. */
const ELEMENTS_MAX = 32;
/** Objects and arrays below this many levels stay whole. */
export const LEVELS_MAX = 8;
/** The counter of an ObjectId wraps around here. */
const COUNTER_END = 2 ** 24;

/**
 * Appends one column, in the form that docs/formats/series-bucket.md gives. The members of objects and the elements of arrays
 * become columns in their turn.
 *
 * @param starts Where each value begins in `input`. There is at least one.
 * @param level How many objects and arrays enclose the values.
 */
export function writeColumn(
  writer: ByteWriter,
  input: Input,
  starts: readonly number[],
  level: number,
): void {
  const kind = input.kindAt(starts[0]!);
  for (let at = 1; at < starts.length; at++) {
    if (input.kindAt(starts[at]!) !== kind) return writeMixed(writer, input, starts, level);
  }
  // A repeated value is mostly the name of the series. Stored whole, it is compared without being put together.
  if (level > 0 && kind !== Kind.DATE && isConstant(input.bytes, starts))
    return writeDictionary(writer, input.bytes, starts.slice(0, 1));
  writeOfKind(writer, input, starts, { kind, level });
}

function writeOfKind(
  writer: ByteWriter,
  input: Input,
  starts: readonly number[],
  { kind, level }: { readonly kind: number; readonly level: number },
): void {
  const parts = partsOf(input.bytes, starts, kind, level);
  if (parts !== undefined) {
    writer.u8(kind);
    writeLayouts(writer, parts);
    for (const part of parts.columns) writeInner(writer, input, part, level + 1);
  } else if (kind === Kind.NUMBER) {
    writeNumbers(writer, input, starts);
  } else if (kind === Kind.LONG || kind === Kind.DATE) {
    writeWholeNumbers(writer, input, starts, kind);
  } else if (kind === Kind.OBJECT_ID) {
    writeObjectIds(writer, input.bytes, starts);
  } else if (kind === Kind.UUID_TEXT && !repeatsFirst(input.bytes, starts)) {
    writeUuids(writer, input.bytes, starts);
  } else {
    writeDictionary(writer, input.bytes, starts);
  }
}

/** Appends a column behind its count and its length, by which a reader passes over it. */
function writeInner(writer: ByteWriter, input: Input, starts: number[], level: number): void {
  writer.varint(starts.length);
  const from = writer.position;
  writeColumn(writer, input, starts, level);
  const length = writer.position - from;
  writer.claim(varintLength(length));
  writer.buffer.copyWithin(from + varintLength(length), from, from + length);
  writeVarint(writer.buffer, from, length);
}

function writeMixed(
  writer: ByteWriter,
  input: Input,
  starts: readonly number[],
  level: number,
): void {
  const kinds: number[] = [];
  const parts: number[][] = [];
  const choices = new Float64Array(starts.length);
  for (let at = 0; at < starts.length; at++) {
    const kind = input.kindAt(starts[at]!);
    let part = kinds.indexOf(kind);
    if (part < 0) part = kinds.push(kind) - 1;
    (parts[part] ??= []).push(starts[at]!);
    choices[at] = part;
  }
  writer.u8(Kind.MIXED);
  writer.u8(parts.length);
  for (const part of parts) writeInner(writer, input, part, level);
  writeIntegers(writer, choices);
}

/** @returns `undefined` if the values stay whole. */
function partsOf(
  bytes: Uint8Array,
  starts: readonly number[],
  kind: number,
  level: number,
): Parts | undefined {
  if ((kind !== Kind.OBJECT && kind !== Kind.ARRAY) || level >= LEVELS_MAX) return undefined;
  const parts = new Parts(bytes, starts.length, kind === Kind.ARRAY);
  return starts.every((start, at) => parts.add(start, at)) && parts.hasShortestNames
    ? parts
    : undefined;
}

function isConstant(bytes: Uint8Array, starts: readonly number[]): boolean {
  const first = starts[0]!;
  const length = encodedValueEnd(bytes, first) - first;
  // No encoded value is the beginning of another, so the ends of the others need not be found.
  for (const start of starts) {
    for (let at = 0; at < length; at++) if (bytes[start + at] !== bytes[first + at]) return false;
  }
  return true;
}

/** Objects or arrays that were taken apart. */
class Parts {
  /** For each name or position, where its values begin. */
  readonly columns: number[][] = [];
  /** The encoded names of the columns. Arrays have none. */
  readonly names: DistinctBytes;
  /** The distinct lists of columns that a value has. */
  readonly layouts: number[][] = [];
  /** The layout of each value. */
  readonly choices: Float64Array;
  readonly #bytes: Uint8Array;
  readonly #isArray: boolean;
  readonly #layoutNumbers = new Map<string, number>();
  /** The columns of the current value. Those that are not yet overwritten are the previous value's. */
  readonly #layout: number[] = [];

  constructor(bytes: Uint8Array, count: number, isArray: boolean) {
    this.#bytes = bytes;
    this.#isArray = isArray;
    this.names = new DistinctBytes(bytes);
    this.choices = new Float64Array(count);
  }

  /** A name that has a longer header than it needs would get a second column. */
  get hasShortestNames(): boolean {
    return this.names.froms.every((from) => {
      const length = readLength(this.#bytes, from);
      return WIDTH_OF[this.#bytes[from]!] === Number(length >= 32) + Number(length >= 256);
    });
  }

  /** Takes the next value apart. @returns False if the values need too many columns. */
  add(start: number, index: number): boolean {
    const bytes = this.#bytes;
    const layout = this.#layout;
    const count = readLength(bytes, start);
    if (count > (this.#isArray ? ELEMENTS_MAX : NAMES_MAX)) return false;
    let isAsBefore = index > 0 && count === layout.length;
    let at = start + 1 + WIDTH_OF[bytes[start]!]!;
    for (let member = 0; member < count; member++) {
      const from = this.#isArray ? at : tokenEnd(bytes, at);
      const column = this.#isArray ? member : this.names.numberOf(at, from, layout[member] ?? 0);
      isAsBefore &&= layout[member] === column;
      layout[member] = column;
      (this.columns[column] ??= []).push(from);
      at = encodedValueEnd(bytes, from);
    }
    this.choices[index] = isAsBefore ? this.choices[index - 1]! : this.#numberOfLayout(count);
    return this.columns.length <= NAMES_MAX;
  }

  #numberOfLayout(count: number): number {
    this.#layout.length = count;
    const key = this.#layout.join();
    if (!this.#layoutNumbers.has(key))
      this.#layoutNumbers.set(key, this.layouts.push([...this.#layout]) - 1);
    return this.#layoutNumbers.get(key)!;
  }
}

function writeLayouts(writer: ByteWriter, { columns, names, layouts, choices }: Parts): void {
  const from = writer.position;
  writer.varint(layouts.length);
  for (const layout of layouts) {
    writer.varint(layout.length);
    for (const column of layout) writer.varint(column);
  }
  if (layouts.length > 1) writeIntegers(writer, choices);
  const written = writer.view(from).slice();
  writer.truncate(from);
  writer.varBytes(written);
  writer.varint(columns.length);
  for (let name = 0; name < names.count; name++) writer.varBytes(names.bytesOf(name));
}

function writeNumbers(writer: ByteWriter, input: Input, starts: readonly number[]): void {
  const values = new Float64Array(starts.length);
  const marks = new Float64Array(starts.length);
  let wholeCount = 0;
  let min = Infinity;
  let max = -Infinity;
  for (let at = 0; at < starts.length; at++) {
    const value = input.numberAt(starts[at]!);
    values[at] = value;
    min = Math.min(min, value);
    max = Math.max(max, value);
    if (isWhole(value)) marks[wholeCount++] = input.bytes[starts[at]!] === Token.FLOAT_64 ? 1 : 0;
  }
  writer.u8(Kind.NUMBER);
  writer.f64(min);
  writer.f64(max);
  writeDoubles(writer, values);
  writeIntegers(writer, marks.subarray(0, wholeCount));
}

function writeWholeNumbers(
  writer: ByteWriter,
  input: Input,
  starts: readonly number[],
  kind: number,
): void {
  const values = new Float64Array(starts.length);
  let min = Infinity;
  let max = -Infinity;
  for (let at = 0; at < starts.length; at++) {
    const start = starts[at]!;
    const value = kind === Kind.DATE ? dateAt(input.bytes, start) : input.numberAt(start);
    values[at] = value;
    min = Math.min(min, value);
    max = Math.max(max, value);
  }
  writer.u8(kind);
  writeSigned(writer, min);
  writer.varint(max - min);
  writeIntegers(writer, values);
}

/** Each process that makes ObjectIds counts on its own, so a counter is stored as the step from the last one of its process. */
function writeObjectIds(writer: ByteWriter, bytes: Uint8Array, starts: readonly number[]): void {
  const { SECONDS, PROCESS, COUNTER } = ObjectIdAt;
  const processes = new DistinctBytes(bytes);
  const counters: number[] = [];
  const seconds = new Float64Array(starts.length);
  const choices = new Float64Array(starts.length);
  const steps = new Float64Array(starts.length);
  let stepCount = 0;
  for (let at = 0, process = 0; at < starts.length; at++) {
    const start = starts[at]!;
    const counter = readUnsigned(bytes, start + COUNTER, 3);
    process = processes.numberOf(start + PROCESS, start + COUNTER, process);
    seconds[at] = readUnsigned(bytes, start + SECONDS, 4);
    choices[at] = process;
    if (process < counters.length)
      steps[stepCount++] = (counter - counters[process]! + COUNTER_END) % COUNTER_END;
    counters[process] = counter;
  }
  writer.u8(Kind.OBJECT_ID);
  writer.varint(processes.count);
  for (const from of processes.froms)
    writer.bytes(bytes.subarray(from, from - PROCESS + ObjectIdAt.END));
  writeIntegers(writer, seconds);
  writeIntegers(writer, choices);
  writeIntegers(writer, steps.subarray(0, stepCount));
}

/** UUIDs that name things repeat, and a dictionary suits them better. The first few tell which case it is. */
function repeatsFirst(bytes: Uint8Array, starts: readonly number[]): boolean {
  const first = starts.slice(0, 32);
  const distinct = new DistinctBytes(bytes);
  for (const start of first) distinct.numberOf(start, tokenEnd(bytes, start), 0);
  return 2 * distinct.count <= first.length;
}

function writeUuids(writer: ByteWriter, bytes: Uint8Array, starts: readonly number[]): void {
  const values = new Float64Array(starts.length);
  writer.u8(Kind.UUID_TEXT);
  for (const [from, to] of UUID_PARTS) {
    for (let at = 0; at < starts.length; at++)
      values[at] = readUuidPart(bytes, starts[at]! + from, starts[at]! + to);
    writeIntegers(writer, values);
  }
}

function writeDictionary(writer: ByteWriter, bytes: Uint8Array, starts: readonly number[]): void {
  const entries = new DistinctBytes(bytes);
  const choices = new Float64Array(starts.length);
  for (let at = 0, entry = 0; at < starts.length; at++) {
    entry = entries.numberOf(starts[at]!, encodedValueEnd(bytes, starts[at]!), entry);
    choices[at] = entry;
  }
  writer.u8(Kind.DICTIONARY);
  writer.varint(entries.count);
  for (let entry = 0; entry < entries.count; entry++) writer.varBytes(entries.bytesOf(entry));
  if (entries.count > 1) writeIntegers(writer, choices);
}
