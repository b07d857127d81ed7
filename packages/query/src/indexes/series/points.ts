/** Points on their way into and out of the rows of a time series. */
import {
  concatBytes,
  decodeExactAt,
  encodeDocument,
  hasBytesAt,
  withSortedNames,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { Bucket, PointFields } from "@kvs/series/internal";
import { isPendingKey } from "../packed/pending-rows.ts";
import { seriesError } from "./series-options.ts";
import {
  Kind,
  type Point,
  Records,
  type Series,
  groupOfKey,
  isBucketKey,
  seriesOf,
} from "./series-rows.ts";

/** An update appends a point as it was and as it becomes, and both must fit one value of the store. */
const POINT_BYTES_MAX: number = 4 << 20;
/** A request with more series than this has few points of each. */
const KNOWN_SERIES_MAX = 4096;

/** One encoded meta value. */
interface KnownMeta {
  readonly meta: Uint8Array;
  /** What is stored in its place, if that differs. */
  readonly sorted: Uint8Array | undefined;
  readonly series: number;
}

/** Finds the time and the series of the encoded points of one write. Their bytes must not change meanwhile. */
export class PointPlacer {
  readonly #timeField: string;
  readonly #sortsMeta: boolean;
  readonly #fields: PointFields;
  /** The meta values that it has met, by a hash of their bytes. Finding a series anew takes twice as long as the rest of `place`. */
  readonly #known = new Map<number, KnownMeta>();

  constructor({ timeField, metaField, hasDirectory }: Series) {
    this.#sortsMeta = hasDirectory;
    this.#timeField = timeField;
    this.#fields = new PointFields(timeField, metaField);
  }

  /**
   * @param bytes An object that `checkDocument` accepted.
   * @returns The point as it is stored. It has these same bytes, unless names in its meta value had to be sorted.
   * @throws {KvsError} `BAD_OPTION` if it is no point.
   */
  place(bytes: Uint8Array): Point {
    if (bytes.length > POINT_BYTES_MAX) {
      const message =
        `a time series point can have at most ${POINT_BYTES_MAX} bytes, but got ${bytes.length}; ` +
        "store it in another collection";
      throw seriesError(message, 10_334);
    }
    this.#fields.read(bytes);
    const { timeMs, metaFrom, metaTo } = this.#fields;
    if (Number.isNaN(timeMs))
      throw seriesError(
        `each point of this time series must have a date in the field ${quote(this.#timeField)}`,
        2,
      );
    const { series, sorted } = this.#metaAt(bytes, metaFrom, metaTo);
    if (sorted === undefined) return { timeMs, series, bytes };
    const parts = [bytes.subarray(0, metaFrom), sorted, bytes.subarray(metaTo)];
    return { timeMs, series, bytes: concatBytes(parts) };
  }

  /** The meta value in [from, to), which is empty if the point has none. */
  #metaAt(bytes: Uint8Array, from: number, to: number): KnownMeta {
    let hash = 0;
    for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
    const known = this.#known.get(hash >> 2);
    if (known?.meta.length === to - from && hasBytesAt(bytes, from, known.meta)) return known;
    const given = from === to ? null : decodeExactAt(bytes, from);
    const stored = this.#sortsMeta ? withSortedNames(given) : given;
    const sorted = Object.is(stored, given) ? undefined : encodeDocument(stored);
    const found = { meta: bytes.subarray(from, to), sorted, series: seriesOf(stored) };
    if (this.#known.size < KNOWN_SERIES_MAX) this.#known.set(hash >> 2, found);
    return found;
  }
}

/** The points of a bucket of this series, by time. */
export function pointsOfBucket(value: Uint8Array, series: number): Point[] {
  const bucket = new Bucket(value);
  const times = bucket.times();
  return bucket.points().map((bytes, at) => ({ timeMs: times[at]!, series, bytes }));
}

/** The points that any row of a time series holds. */
export function pointsOfRow(key: Uint8Array, value: Uint8Array): Point[] {
  if (isBucketKey(key)) return pointsOfBucket(value, groupOfKey(key).series);
  if (!isPendingKey(key)) return [];
  const points: Point[] = [];
  for (const records = new Records(value); records.next();)
    if (records.isLive) points.push(records.point);
  return points;
}

/** What a write did to one point. */
export interface PointChange {
  readonly type: "insert" | "update" | "replace" | "delete";
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

const LIVE_TYPES = ["insert", "update", "replace"] as const;

/** What the write did that appended this row, whatever has become of its points since. */
export function* changesOfRow(value: Uint8Array): Generator<PointChange, void, undefined> {
  let previous: Uint8Array | undefined;
  for (const records = new Records(value); records.next();) {
    const { kind, bytes } = records;
    if (kind <= Kind.REPLACED) yield { type: LIVE_TYPES[kind]!, before: previous, after: bytes };
    else if (kind !== Kind.PREVIOUS) {
      for (const before of kind === Kind.EXPIRED ? new Bucket(bytes).points() : [bytes])
        yield { type: "delete", before, after: undefined };
    }
    previous = kind === Kind.PREVIOUS ? bytes : undefined;
  }
}

/** How many points the write deleted that appended this row. A write that deletes does nothing else. */
export function deletedCountOf(value: Uint8Array): number {
  let count = 0;
  for (const records = new Records(value); records.next() && records.kind >= Kind.DELETED;)
    count += records.kind === Kind.EXPIRED ? new Bucket(records.bytes).count : 1;
  return count;
}

/** A point in the form of a document's row, as `storedDocument` reads it. */
export function rowOfPoint(bytes: Uint8Array): Uint8Array {
  const row = new Uint8Array(2 + bytes.length);
  row.fill(1, 0, 2); // it has its `_id`, and version 1
  row.set(bytes, 2);
  return row;
}
