import {
  ByteReader,
  ByteWriter,
  MemberNames,
  MemberWalk,
  Token,
  concatBytes,
  crc32,
  isEncodedObject,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type Column, Containers, Dictionary, Mixed, Numbers, openColumn } from "./column.ts";
import { damaged, decoding } from "./damage.ts";
import { Input, Kind, Output, dateAt } from "./tokens.ts";
import { writeColumn } from "./write-column.ts";

/**
 * A bucket holds points, which are documents with a date in their time field, as one column of objects.
 *
 *   bucket = 01 count:varint pointBytes:varint minTime:8 maxTime:8 timeField:string column checksum:4
 *
 * 1. A point that `encodeDocument` wrote comes back with the same bytes, and the points keep their order.
 * 2. The bounds of a field hold for every point that has the field.
 * 3. Reading a field decodes no other field.
 */
const VERSION = 1;
const CHECKSUM_BYTES = 4;

/** The most points of a bucket. Nothing here pauses, and a thousand points already compress well. */
export const BUCKET_POINTS_MAX = 65_536;

/** Room for the points is made at once up to this size. Beyond it the room grows, so that a wrong size claims no memory. */
const RESERVED_BYTES_MAX = 1 << 20;

/**
 * Compresses points into a bucket. They compress best if they are of one series and sorted by time.
 *
 * @param points From 1 to `BUCKET_POINTS_MAX` objects that `checkDocument` accepted, each with a date in `timeField`.
 */
export function encodeBucket(points: readonly Uint8Array[], timeField: string): Uint8Array {
  assert(points.length >= 1 && points.length <= BUCKET_POINTS_MAX, "the points fit one bucket");
  const starts: number[] = [];
  let pointBytes = 0;
  for (const point of points) {
    assert(isEncodedObject(point), "a point is an object");
    starts.push(pointBytes);
    pointBytes += point.length;
  }
  const columns = new ByteWriter({ initialBytes: 256 + (pointBytes >> 3) });
  writeColumn(columns, new Input(concatBytes(points)), starts, 0);
  const root = openColumn(columns.view(), points.length, 0);
  const { min, max } = timeBounds(root, timeField);
  assert(min <= max, "each point has a date in its time field");

  const writer = new ByteWriter({ initialBytes: columns.position + 64 });
  writer.u8(VERSION);
  writer.varint(points.length);
  writer.varint(pointBytes);
  writer.f64(min);
  writer.f64(max);
  writer.varString(timeField);
  writer.bytes(columns.view());
  writer.u32(crc32(writer.view()));
  return writer.toBytes();
}

/** What a bucket knows of one field without decoding it. */
export type FieldSummary =
  /** No point has the field. */
  | { readonly type: "absent" }
  /** Every point has this encoded value. */
  | { readonly type: "constant"; readonly value: Uint8Array }
  /** Every point has a number, or a date, in [min, max]. Unless `isComplete`, a point may also have null or lack the field. */
  | {
      readonly type: "number" | "date";
      readonly min: number;
      readonly max: number;
      readonly isComplete: boolean;
    }
  | { readonly type: "unknown" };

/** The values of a field that every point has, with one type. The arrays belong to the bucket. */
export type FieldValues =
  | { readonly type: "long" | "date"; readonly values: Float64Array }
  /** Ints and doubles. `doubles()` has 1 for each value that is encoded as a double. */
  | { readonly type: "number"; readonly values: Float64Array; doubles(): Uint8Array };

/** Which part of a bucket is wanted. */
export interface PointSelection {
  /** The points, by their places in the bucket. By default all. */
  readonly indexes?: ArrayLike<number> | undefined;
  /** The top-level fields that are needed. Others may be left out. By default all. */
  readonly fields?: ReadonlySet<string> | undefined;
}

/**
 * Reads a bucket. The bytes must not change meanwhile.
 *
 * The constructor and all methods throw {KvsError} `SERIES_BUCKET_DAMAGED`.
 */
export class Bucket {
  readonly count: number;
  /** The bytes of all points as they were given. */
  readonly pointBytes: number;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  readonly #timeField: string;
  readonly #root: Column;

  constructor(bytes: Uint8Array) {
    const end = bytes.length - CHECKSUM_BYTES;
    if (end < 1 || crc32(bytes.subarray(0, end)) !== new ByteReader(bytes, end).u32())
      throw damaged("its checksum is wrong");
    if (bytes[0] !== VERSION) throw damaged(`it has an unknown format version (${bytes[0]})`);
    const reader = new ByteReader(bytes, 1, end);
    [this.count, this.pointBytes, this.minTimeMs, this.maxTimeMs, this.#timeField] = decoding(
      () =>
        [reader.varint(), reader.varint(), reader.f64(), reader.f64(), reader.varString()] as const,
    );
    if (this.count < 1 || this.count > BUCKET_POINTS_MAX)
      throw damaged(`it has an invalid point count of ${this.count}`);
    this.#root = decoding(() => openColumn(reader.bytes(reader.remaining), this.count, 0));
  }

  /** The milliseconds of each point. The array belongs to the bucket. */
  times(): Float64Array {
    return decoding(() => timesOf(this.#root, this.#timeField));
  }

  /** The points, encoded. They are views of one new buffer. */
  points({ indexes, fields }: PointSelection = {}): Uint8Array[] {
    return decoding(() => {
      const root = this.#root;
      const count = indexes?.length ?? this.count;
      const wanted =
        fields !== undefined && root instanceof Containers
          ? root.names().map((name) => fields.has(name))
          : undefined;
      const expectedBytes = Math.ceil((this.pointBytes / this.count) * count);
      const output = new Output(Math.min(expectedBytes, RESERVED_BYTES_MAX));
      const ends: number[] = [];
      for (let at = 0; at < count; at++) {
        const index = indexes === undefined ? at : indexes[at]!;
        assert(index >= 0 && index < this.count, "a selected point is in the bucket");
        if (root instanceof Containers) root.write(output, index, wanted);
        else root.write(output, index);
        ends.push(output.position);
      }
      return ends.map((end, at) => output.bytes.subarray(at === 0 ? 0 : ends[at - 1], end));
    });
  }

  /** @param path A field, and then fields within it. What lies in an array or a constant object is unknown. */
  summaryOf(path: readonly string[]): FieldSummary {
    return decoding(() => {
      const column = columnAt(this.#root, path);
      if (typeof column === "string") return { type: column };
      const isComplete = column.count === this.count;
      if (column instanceof Dictionary && column.entries.length === 1 && isComplete)
        return { type: "constant", value: column.entries[0]! };
      const numbers = column instanceof Mixed ? besideNulls(column) : column;
      if (!(numbers instanceof Numbers) || Number.isNaN(numbers.min)) return { type: "unknown" };
      const type = numbers.kind === Kind.DATE ? "date" : "number";
      return { type, min: numbers.min, max: numbers.max, isComplete: numbers.count === this.count };
    });
  }

  /** The values at `path`, if every point has a number there, or every point a long, or every point a date. */
  valuesOf(path: readonly string[]): FieldValues | undefined {
    return decoding(() => {
      const column = columnAt(this.#root, path);
      if (!(column instanceof Numbers) || column.count !== this.count) return undefined;
      const values = column.values();
      if (column.kind !== Kind.NUMBER)
        return { type: column.kind === Kind.DATE ? "date" : "long", values };
      return { type: "number", values, doubles: () => decoding(() => column.doubles()) };
    });
  }
}

function columnAt(root: Column, path: readonly string[]): Column | "absent" | "unknown" {
  let column = root;
  for (const name of path) {
    if (!(column instanceof Containers) || column.isArray) return "unknown";
    const found = column.names().indexOf(name);
    if (found < 0) return "absent";
    column = column.columns.at(found);
  }
  return column;
}

/** The other part of a column that has two parts, of which one has only nulls. */
function besideNulls({ columns }: Mixed): Column | undefined {
  if (columns.counts.length !== 2) return undefined;
  const parts = [columns.at(0), columns.at(1)];
  const nulls = parts.findIndex(
    (part) => part instanceof Dictionary && part.entries.every(([token]) => token === Token.NULL),
  );
  return nulls < 0 ? undefined : parts[1 - nulls];
}

function timeColumn(root: Column, timeField: string): Numbers | undefined {
  const column = columnAt(root, [timeField]);
  const isDates = column instanceof Numbers && column.kind === Kind.DATE;
  return isDates && column.count === root.count ? column : undefined;
}

function timeBounds(root: Column, timeField: string): { min: number; max: number } {
  const column = timeColumn(root, timeField);
  if (column !== undefined) return column;
  const times = timesOf(root, timeField);
  return {
    min: times.reduce((a, b) => Math.min(a, b)),
    max: times.reduce((a, b) => Math.max(a, b)),
  };
}

/** Dates beyond the year 19,000, and points that stayed whole, have no column of dates. Their points are put together. */
function timesOf(root: Column, timeField: string): Float64Array {
  const column = timeColumn(root, timeField);
  if (column !== undefined) return column.values();
  const names = new MemberNames(new Set([timeField]));
  const output = new Output(0);
  return new Float64Array(root.count).map((_, index) => {
    output.position = 0;
    root.write(output, index);
    const point = output.bytes.subarray(0, output.position);
    if (!isEncodedObject(point)) throw damaged("a point is not an object");
    const walk = new MemberWalk(point, names);
    return walk.find() === "found" ? dateAt(point, walk.from) : Number.NaN;
  });
}
