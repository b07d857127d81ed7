import {
  ByteReader,
  ExtensionType,
  Token,
  WIDTH_OF,
  decodeUtf8,
  readUnsigned,
} from "@kvs/codec/internal";
import { damaged } from "./damage.ts";
import { readDoubles } from "./doubles.ts";
import { readChoices, readIntegers, readSigned } from "./integers.ts";
import { Kind, ObjectIdAt, type Output, isWhole } from "./tokens.ts";
import { UUID_PARTS, UuidWriter } from "./uuid-text.ts";
import { LEVELS_MAX, NAMES_MAX } from "./write-column.ts";

/** The values of one field. Opening a column reads only its head; the values are decoded when the first one is asked for. */
export type Column = Dictionary | Numbers | ObjectIds | Uuids | Containers | Mixed;

/**
 * Opens what `writeColumn` wrote.
 *
 * @param depth How many columns enclose this one.
 */
export function openColumn(bytes: Uint8Array, count: number, depth: number): Column {
  // Each level has a container, and perhaps a mixed column around it.
  if (depth > 2 * LEVELS_MAX + 1) throw damaged("its columns are nested too deeply");
  const reader = new ByteReader(bytes);
  const kind = reader.u8();
  switch (kind) {
    case Kind.DICTIONARY:
      return new Dictionary(reader, count);
    case Kind.NUMBER:
    case Kind.LONG:
    case Kind.DATE:
      return new Numbers(reader, count, kind);
    case Kind.OBJECT_ID:
      return new ObjectIds(reader, count);
    case Kind.UUID_TEXT:
      return new Uuids(reader, count);
    case Kind.OBJECT:
    case Kind.ARRAY:
      return new Containers(reader, count, kind === Kind.ARRAY, depth);
    case Kind.MIXED:
      return new Mixed(reader, count, depth);
    default:
      throw damaged(`a column has an unknown kind (${kind})`);
  }
}

/** Columns within a column, each opened on first use. */
class InnerColumns {
  readonly counts: number[] = [];
  readonly #bytes: Uint8Array[] = [];
  readonly #opened: (Column | undefined)[] = [];
  readonly #depth: number;

  /** @param outer The count of values of the enclosing column, and its depth. */
  constructor(reader: ByteReader, columnCount: number, outer: { count: number; depth: number }) {
    this.#depth = outer.depth + 1;
    for (let column = 0; column < columnCount; column++) {
      this.counts.push(readCount(reader, outer.count));
      this.#bytes.push(reader.varBytes());
      this.#opened.push(undefined);
    }
  }

  at(column: number): Column {
    this.#opened[column] ??= openColumn(this.#bytes[column]!, this.counts[column]!, this.#depth);
    return this.#opened[column];
  }

  /** Checks that the enclosing column takes from each column as many values as it has. */
  checkTaken(taken: readonly number[]): void {
    if (this.counts.some((count, column) => count !== taken[column]))
      throw damaged("a column has the wrong number of values");
  }
}

function readCount(reader: ByteReader, max: number): number {
  const count = reader.varint();
  if (count < 1 || count > max)
    throw damaged(`a stored count is ${count}, but must be from 1 to ${max}`);
  return count;
}

export class Dictionary {
  readonly count: number;
  /** The distinct values, encoded. */
  readonly entries: Uint8Array[] = [];
  readonly #reader: ByteReader;
  #choices: Float64Array | undefined;

  constructor(reader: ByteReader, count: number) {
    this.count = count;
    this.#reader = reader;
    for (let left = readCount(reader, count); left > 0; left--)
      this.entries.push(reader.varBytes());
  }

  entryOf(index: number): number {
    if (this.entries.length === 1) return 0;
    this.#choices ??= readChoices(this.#reader, this.count, this.entries.length);
    return this.#choices[index]!;
  }

  write(output: Output, index: number): void {
    const entry = this.entries[this.entryOf(index)]!;
    output.copy(entry, 0, entry.length);
  }
}

/** Ints and doubles, or longs, or dates. */
export class Numbers {
  readonly count: number;
  readonly kind: number;
  /** Both are NaN if a value is. */
  readonly min: number;
  readonly max: number;
  readonly #reader: ByteReader;
  #values: Float64Array | undefined;
  #doubles: Uint8Array | undefined;

  constructor(reader: ByteReader, count: number, kind: number) {
    this.count = count;
    this.kind = kind;
    this.min = kind === Kind.NUMBER ? reader.f64() : readSigned(reader);
    this.max = kind === Kind.NUMBER ? reader.f64() : this.min + reader.varint();
    this.#reader = reader;
  }

  values(): Float64Array {
    const read = this.kind === Kind.NUMBER ? readDoubles : readIntegers;
    return (this.#values ??= read(this.#reader, this.count));
  }

  /** For each value of a column of ints and doubles, 1 if it is encoded as a double. */
  doubles(): Uint8Array {
    if (this.#doubles !== undefined) return this.#doubles;
    const values = this.values();
    const doubles = new Uint8Array(this.count);
    let wholeCount = 0;
    for (let at = 0; at < this.count; at++) {
      if (isWhole(values[at]!)) wholeCount++;
      else doubles[at] = 1;
    }
    const marks = readChoices(this.#reader, wholeCount, 2);
    for (let at = 0, mark = 0; mark < wholeCount; at++) {
      if (doubles[at] === 0) doubles[at] = marks[mark++]!;
    }
    return (this.#doubles = doubles);
  }

  write(output: Output, index: number): void {
    const value = (this.#values ?? this.values())[index]!;
    if (this.kind === Kind.DATE) output.date(value);
    else if (this.kind === Kind.LONG) output.long(value);
    else if (this.doubles()[index] === 1) output.double(value);
    else output.integer(value);
  }
}

const PROCESS_BYTES = ObjectIdAt.COUNTER - ObjectIdAt.PROCESS;
/** A process, and its first counter. */
const FIRST_ID_BYTES = ObjectIdAt.END - ObjectIdAt.PROCESS;
const OBJECT_ID_HEADER = (Token.EXTENSION_8 << 16) | (12 << 8) | ExtensionType.OBJECT_ID;

interface IdParts {
  readonly firsts: Uint8Array;
  readonly seconds: Float64Array;
  readonly processes: Float64Array;
  readonly counters: Int32Array;
}

class ObjectIds {
  readonly count: number;
  readonly #reader: ByteReader;
  #parts: IdParts | undefined;

  constructor(reader: ByteReader, count: number) {
    this.count = count;
    this.#reader = reader;
  }

  write(output: Output, index: number): void {
    const { firsts, seconds, processes, counters } = (this.#parts ??= this.#read());
    const from = processes[index]! * FIRST_ID_BYTES;
    output.unsigned(OBJECT_ID_HEADER, 3);
    output.unsigned(seconds[index]!, 4);
    output.copy(firsts, from, from + PROCESS_BYTES);
    output.unsigned(counters[index]!, 3);
  }

  #read(): IdParts {
    const reader = this.#reader;
    const processCount = readCount(reader, this.count);
    const firsts = reader.bytes(processCount * FIRST_ID_BYTES);
    const seconds = readIntegers(reader, this.count);
    const processes = readChoices(reader, this.count, processCount);
    const steps = readIntegers(reader, this.count - processCount);
    const counters = new Int32Array(this.count);
    const last = new Int32Array(processCount).fill(-1);
    for (let at = 0, step = 0; at < this.count; at++) {
      const process = processes[at]!;
      last[process] =
        last[process]! < 0
          ? readUnsigned(firsts, process * FIRST_ID_BYTES + PROCESS_BYTES, 3)
          : (last[process]! + steps[step++]!) & 0xff_ffff;
      counters[at] = last[process];
    }
    return { firsts, seconds, processes, counters };
  }
}

class Uuids {
  readonly count: number;
  readonly #reader: ByteReader;
  readonly #writer = new UuidWriter();
  #parts: readonly Float64Array[] | undefined;

  constructor(reader: ByteReader, count: number) {
    this.count = count;
    this.#reader = reader;
  }

  write(output: Output, index: number): void {
    this.#parts ??= UUID_PARTS.map(() => readIntegers(this.#reader, this.count));
    const bytes = this.#writer.encode(this.#parts, index);
    output.copy(bytes, 0, bytes.length);
  }
}

/** Which columns each object or array has, and which of their values. */
interface Layouts {
  readonly layouts: readonly (readonly number[])[];
  /** Absent if there is one layout. Value `n` then has value `n` of each column. */
  readonly varied?: {
    readonly choices: Float64Array;
    /** For each value, where its members begin in `indexes`. */
    readonly offsets: Int32Array;
    /** For each member of each value, its index in its column. */
    readonly indexes: Int32Array;
  };
}

/** Objects with a column for each name, or arrays with one for each position. */
export class Containers {
  readonly count: number;
  readonly isArray: boolean;
  readonly columns: InnerColumns;
  readonly #encodedNames: Uint8Array[] = [];
  readonly #layoutBytes: Uint8Array;
  #names: readonly string[] | undefined;
  #layouts: Layouts | undefined;

  constructor(reader: ByteReader, count: number, isArray: boolean, depth: number) {
    this.count = count;
    this.isArray = isArray;
    this.#layoutBytes = reader.varBytes();
    const columnCount = reader.varint();
    if (columnCount > NAMES_MAX) throw damaged(`an object has too many columns (${columnCount})`);
    for (let left = isArray ? 0 : columnCount; left > 0; left--) {
      const name = reader.varBytes();
      if (name.length <= (WIDTH_OF[name[0]!] ?? 0)) throw damaged("a field name is truncated");
      this.#encodedNames.push(name);
    }
    this.columns = new InnerColumns(reader, columnCount, { count, depth });
  }

  /** The name of each column. */
  names(): readonly string[] {
    return (this.#names ??= this.#encodedNames.map((name) =>
      decodeUtf8(name, 1 + WIDTH_OF[name[0]!]!, name.length),
    ));
  }

  /** @param wanted For each column, whether it is written. By default all are. */
  write(output: Output, index: number, wanted?: readonly boolean[]): void {
    const { layouts, varied } = (this.#layouts ??= this.#readLayouts());
    const layout = layouts[varied === undefined ? 0 : varied.choices[index]!]!;
    let count = layout.length;
    if (wanted !== undefined) for (const column of layout) if (!wanted[column]) count--;
    output.header(this.isArray, count);
    for (let member = 0; member < layout.length; member++) {
      const column = layout[member]!;
      if (wanted !== undefined && !wanted[column]) continue;
      const name = this.#encodedNames[column];
      if (name !== undefined) output.copy(name, 0, name.length);
      const inner = varied === undefined ? index : varied.indexes[varied.offsets[index]! + member]!;
      this.columns.at(column).write(output, inner);
    }
  }

  #readLayouts(): Layouts {
    const reader = new ByteReader(this.#layoutBytes);
    const { counts } = this.columns;
    const layouts = Array.from({ length: readCount(reader, this.count) }, () => {
      const layout: number[] = [];
      for (let left = reader.varint(); left > 0; left--) layout.push(reader.varint());
      if (layout.some((column) => column >= counts.length)) throw damaged("a column is missing");
      return layout;
    });
    const taken = counts.map(() => 0);
    if (layouts.length === 1) {
      for (const column of layouts[0]!) taken[column]! += this.count;
      this.columns.checkTaken(taken);
      return { layouts };
    }
    const choices = readChoices(reader, this.count, layouts.length);
    const offsets = new Int32Array(this.count);
    const indexes = new Int32Array(counts.reduce((sum, count) => sum + count, 0));
    for (let at = 0, next = 0; at < this.count && next <= indexes.length; at++) {
      offsets[at] = next;
      for (const column of layouts[choices[at]!]!) indexes[next++] = taken[column]!++;
    }
    this.columns.checkTaken(taken);
    return { layouts, varied: { choices, offsets, indexes } };
  }
}

const KIND_COUNT = Object.keys(Kind).length;

/** Values of several kinds, with a column for each kind. */
export class Mixed {
  readonly count: number;
  readonly columns: InnerColumns;
  readonly #reader: ByteReader;
  #places: { readonly choices: Float64Array; readonly indexes: Int32Array } | undefined;

  constructor(reader: ByteReader, count: number, depth: number) {
    this.count = count;
    this.columns = new InnerColumns(reader, readCount(reader, KIND_COUNT), { count, depth });
    this.#reader = reader;
  }

  write(output: Output, index: number): void {
    if (this.#places === undefined) {
      const taken = this.columns.counts.map(() => 0);
      const choices = readChoices(this.#reader, this.count, taken.length);
      const indexes = Int32Array.from(choices, (column) => taken[column]!++);
      this.columns.checkTaken(taken);
      this.#places = { choices, indexes };
    }
    this.columns.at(this.#places.choices[index]!).write(output, this.#places.indexes[index]!);
  }
}
