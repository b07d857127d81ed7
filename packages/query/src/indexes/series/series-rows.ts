/**
 * The rows of a time series. All lie in the space of its collection, under keys that begin with 00, as no `_id` does.
 *
 *   write ──records──▶ appended row ──packer──▶ open buckets ──packer──▶ full buckets ──retention──▶ gone
 *
 *   appended  key    00 05 …, as a pending row of packed/pending-rows.ts
 *             value  04, or 05 once a later commit has rewritten it; earliest and latest time of its points (8 each), records
 *   record           kind (1) time (8) series (4) length (varint) point
 *   bucket    key    00 06 window (6) series (4) full (1) earliest (5) latest (5) count (2) stamp (16), big-endian
 *             value  as `@kvs/series` encodes it
 *   loose     key    00 07 window (6) series (4): these have several open buckets
 *
 * 1. Each point is in exactly one bucket or live record. It is a whole encoded document, with its `_id`.
 * 2. Time is cut into windows of one length, which never changes. The points of a bucket have one window and one series.
 * 3. A series is a checksum of the value of `metaField`. Two values may share one, so readers still test each point.
 * 4. Every write appends a row whose records say what it did, with the points that it removed. The change log and the
 *    validation of transactions read only these new rows, so they never mistake packing for a change.
 * 5. An update or delete also takes its points out of their rows, which keep their keys. So the times and the count in a
 *    key are bounds, and may be wider than what is left.
 * 6. A time series with `hasDirectory` also has the rows of directory-rows.ts, and sorted names in its meta values.
 *
 * Format: docs/formats/time-series.md.
 */
import {
  ByteReader,
  ByteWriter,
  DATE_MAX_MS,
  type DocumentValue,
  crc32,
  encodeValueKey,
} from "@kvs/codec/internal";
import type { KeyInterval, VersionedValue } from "@kvs/txn";
import { SPACE_BYTES, rowRange } from "../../rows/rows.ts";
import { isPendingKey, readNumber, writeNumber } from "../packed/pending-rows.ts";

/** What a catalog knows of its time series. */
export interface Series {
  readonly space: number;
  readonly timeField: string;
  readonly metaField: string | undefined;
  /** Rule 2. */
  readonly windowMs: number;
  /** Rule 6. It never changes. */
  readonly hasDirectory: boolean;
}

/** Whether a path is that of `metaField`, or leads into it. */
export function isInMeta({ metaField }: Series, path: string): boolean {
  return path.split(".", 1)[0] === metaField;
}

/** The points of one series in one window. */
export interface Group {
  readonly window: number;
  readonly series: number;
}

const BUCKET = 6;
const LOOSE = 7;
const WINDOW_AT = SPACE_BYTES + 2;
const SERIES_AT = WINDOW_AT + 6;
const FULL_AT = SERIES_AT + 4;
const EARLIEST_AT = FULL_AT + 1;
const LATEST_AT = EARLIEST_AT + 5;
const COUNT_AT = LATEST_AT + 5;
const STAMP_AT = COUNT_AT + 2;
/** The length of the key of a bucket, which ends with a stamp of 16 bytes. */
export const BUCKET_KEY_BYTES: number = STAMP_AT + 16;
/** Added to a window in a key, so that those before 1970 sort first. A window has at least a second. */
export const WINDOW_BIAS: number = 2 ** 47;
/** No document's row begins with it. */
const FORM_APPENDED = 4;
const FORM_REWRITTEN = 5;
const HEAD_BYTES = 17;

/** Whether a key in the space of a collection is that of a time series. */
export function isSeriesKey(key: Uint8Array): boolean {
  return key[SPACE_BYTES] === 0;
}

export function isBucketKey(key: Uint8Array): boolean {
  return key[SPACE_BYTES + 1] === BUCKET;
}

/** Arrays have the series below this one. A query for a value reads them all, because it also matches their elements. */
export const ARRAY_SERIES_END: number = 2 ** 24;

/** Rule 3. Values that compare as equal without a collation have the same series, and a missing one has that of null. */
export function seriesOf(meta: DocumentValue | undefined): number {
  const checksum = crc32(encodeValueKey(meta ?? null));
  if (Array.isArray(meta)) return checksum % ARRAY_SERIES_END;
  return checksum < ARRAY_SERIES_END ? checksum + ARRAY_SERIES_END : checksum;
}

/** @param timeMs May be infinite. */
export function windowOf({ windowMs }: Series, timeMs: number): number {
  return Math.floor(Math.max(-DATE_MAX_MS, Math.min(timeMs, DATE_MAX_MS)) / windowMs);
}

/** The buckets of all series from one window to another, both included. They are ordered by window, then by series. */
export function bucketRange(series: Series, first: number, last: number): KeyInterval {
  return { gte: keyAt(series, BUCKET, first, 0), lt: keyAt(series, BUCKET, last + 1, 0) };
}

/** The buckets of one series in one window: the open ones, then the full ones, each by their earliest time. */
export function groupRange(of: Series, { window, series }: Group, onlyOpen = false): KeyInterval {
  const gte = keyAt(of, BUCKET, window, series);
  return { gte, lt: Uint8Array.of(...gte, onlyOpen ? 1 : 2) };
}

/** The buckets of one series in one window as two ranges: the open ones, and the full ones. */
export function openAndFullRanges(of: Series, group: Group): KeyInterval[] {
  const open = groupRange(of, group, true);
  return [open, { ...groupRange(of, group), gte: open.lt }];
}

/** The buckets of one window whose `metaField` is an array. */
export function arrayRange(of: Series, window: number): KeyInterval {
  return { gte: keyAt(of, BUCKET, window, 0), lt: keyAt(of, BUCKET, window, ARRAY_SERIES_END) };
}

export function looseKey(of: Series, { window, series }: Group): Uint8Array {
  return keyAt(of, LOOSE, window, series);
}

/** The marks of all loose groups, by window. */
export function looseRange({ space }: Series): KeyInterval {
  return rowRange(space, Uint8Array.of(0, LOOSE), Uint8Array.of(0, LOOSE + 1));
}

function keyAt({ space }: Series, tag: number, window: number, series: number): Uint8Array {
  const key = new Uint8Array(FULL_AT);
  writeNumber(key, 0, SPACE_BYTES, space);
  key[SPACE_BYTES + 1] = tag;
  writeNumber(key, WINDOW_AT, SERIES_AT, window + WINDOW_BIAS);
  writeNumber(key, SERIES_AT, FULL_AT, series);
  return key;
}

/** What the key of a bucket says. Mind rule 5. */
export interface BucketKey extends Group {
  /** The packer merges only open buckets. */
  readonly isFull: boolean;
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly count: number;
}

/** @param stamp No other bucket has it. */
export function bucketKey(of: Series, bucket: BucketKey, stamp: Uint8Array): Uint8Array {
  const key = new Uint8Array(STAMP_AT + stamp.length);
  const startMs = bucket.window * of.windowMs;
  key.set(keyAt(of, BUCKET, bucket.window, bucket.series));
  key[FULL_AT] = Number(bucket.isFull);
  writeNumber(key, EARLIEST_AT, LATEST_AT, bucket.earliestMs - startMs);
  writeNumber(key, LATEST_AT, COUNT_AT, bucket.latestMs - startMs);
  writeNumber(key, COUNT_AT, STAMP_AT, bucket.count);
  key.set(stamp, STAMP_AT);
  return key;
}

export function readBucketKey({ windowMs }: Series, key: Uint8Array): BucketKey {
  const { window, series } = groupOfKey(key);
  return {
    window,
    series,
    isFull: key[FULL_AT] === 1,
    earliestMs: window * windowMs + readNumber(key, EARLIEST_AT, LATEST_AT),
    latestMs: window * windowMs + readNumber(key, LATEST_AT, COUNT_AT),
    count: readNumber(key, COUNT_AT, STAMP_AT),
  };
}

/** @param key That of a bucket, or a mark of `looseKey`. */
export function groupOfKey(key: Uint8Array): Group {
  const window = readNumber(key, WINDOW_AT, SERIES_AT) - WINDOW_BIAS;
  return { window, series: readNumber(key, SERIES_AT, FULL_AT) };
}

/** What a record says of its point. The first three are live: their point is in the collection, unless `GONE` is added. */
export const Kind = {
  INSERTED: 0,
  UPDATED: 1,
  REPLACED: 2,
  /** The point as it was before the next record. */
  PREVIOUS: 3,
  DELETED: 4,
  /** In place of a point it has a bucket, all of whose points were deleted. */
  EXPIRED: 5,
} as const;
/** Added to the kind of a record whose point a later write has taken. */
const GONE = 0x80;

/** A point with what places it. */
export interface Point {
  readonly timeMs: number;
  readonly series: number;
  readonly bytes: Uint8Array;
}

/**
 * Walks over the records of an appended row, without decoding or copying any.
 *
 * @example
 * ```ts
 * for (const records = new Records(value); records.next(); ) if (records.isLive) use(records.bytes);
 * ```
 */
export class Records {
  /** The bounds of the times of its live points. The first exceeds the second if it never had any. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /** Of the current record. */
  kind = 0;
  isLive = false;
  timeMs = 0;
  series = 0;
  /** Where the current record begins, and where its point begins and ends. */
  at = 0;
  from = 0;
  to: number = HEAD_BYTES;
  readonly #value: Uint8Array;
  readonly #reader: ByteReader;

  /** @throws {KvsError} `CODEC_…`, as `next` does, if the row is cut short. */
  constructor(value: Uint8Array) {
    this.#value = value;
    this.#reader = new ByteReader(value, 1);
    this.earliestMs = this.#reader.f64();
    this.latestMs = this.#reader.f64();
  }

  /** A view of the current point. */
  get bytes(): Uint8Array {
    return this.#value.subarray(this.from, this.to);
  }

  get point(): Point {
    return { timeMs: this.timeMs, series: this.series, bytes: this.bytes };
  }

  /** @returns Whether there is another record. */
  next(): boolean {
    const reader = this.#reader;
    if (reader.remaining === 0) return false;
    this.at = reader.position;
    const kind = reader.u8();
    this.kind = kind & ~GONE;
    this.isLive = kind <= Kind.REPLACED;
    this.timeMs = reader.f64();
    this.series = reader.u32();
    const length = reader.varint();
    this.from = reader.position;
    reader.skip(length);
    this.to = reader.position;
    return true;
  }
}

/** The value of an appended row. */
export function encodeRecords(records: readonly (readonly [number, Point])[]): Uint8Array {
  let [earliestMs, latestMs, initialBytes] = [Infinity, -Infinity, HEAD_BYTES];
  for (const [kind, { timeMs, bytes }] of records) {
    initialBytes += 18 + bytes.length;
    if (kind > Kind.REPLACED) continue;
    earliestMs = Math.min(earliestMs, timeMs);
    latestMs = Math.max(latestMs, timeMs);
  }
  const writer = new ByteWriter({ initialBytes });
  writer.u8(FORM_APPENDED);
  writer.f64(earliestMs);
  writer.f64(latestMs);
  for (const [kind, { timeMs, series, bytes }] of records) {
    writer.u8(kind);
    writer.f64(timeMs);
    writer.u32(series);
    writer.varBytes(bytes);
  }
  return writer.view();
}

/** Whether the commit that puts this row appends it. Rule 4 speaks of these. */
export function isNewlyAppended(key: Uint8Array, value: Uint8Array): boolean {
  return isPendingKey(key) && value[0] === FORM_APPENDED;
}

/** A copy of an appended row in which the records at these places are no longer live. */
export function withoutRecords(
  { value, version }: VersionedValue,
  places: Iterable<number>,
): Uint8Array {
  const copy = Uint8Array.from(value);
  if (version !== 0) copy[0] = FORM_REWRITTEN; // a transaction's own row has no version yet
  for (const at of places) copy[at]! |= GONE;
  return copy;
}
