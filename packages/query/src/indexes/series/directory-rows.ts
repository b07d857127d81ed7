/**
 * The directory of a time series: which series it has, in which windows, and with which values in their `metaField`. Buckets
 * lie by window, so without the directory a query could find a series only by looking at the buckets of all others.
 *
 *   series    key    00 08 series (4)
 *             value  for each meta value, a length (varint) and its encoding, which is empty for a missing one
 *   presence  key    00 09 series (4) window (6)
 *   label     key    00 0a path (4) value (up to 64) series (4)
 *
 * 1. The commit that writes a bucket also writes its presence row, and lists the meta values of its points in their series row.
 *    A series row without any value stands for values that are too long or too many to list.
 * 2. A series has exactly the labels that `labelKeys` derives from its series row.
 * 3. Only the packer writes these rows, one commit after the other. It removes them when it packs the record of a removal,
 *    so they may tell of points that are gone. Appended points are not in the directory.
 *
 * Format: docs/formats/time-series.md.
 */
import {
  ByteReader,
  ByteWriter,
  type DocumentValue,
  concatBytes,
  crc32,
  decodeExact,
  encodeUtf8,
  encodeValueKey,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import type { KeyInterval } from "@kvs/txn";
import { SPACE_BYTES, rowKey } from "../../rows/rows.ts";
import { readNumber, writeNumber } from "../packed/pending-rows.ts";
import { type Group, type Series, WINDOW_BIAS } from "./series-rows.ts";

const SERIES = 8;
const PRESENCE = 9;
const LABEL = 10;
const SERIES_BYTES = 4;
const WINDOW_BYTES = 6;
/** A longer value key is cut, so that several values share a label. */
const LABEL_VALUE_BYTES = 64;
/** The labels of one meta value. One with more gets a single label, which every lookup reads. */
const LABELS_MAX = 16;
/** The label of a path that holds an array, or values that are not listed. Any condition on that path or within it may hold. */
const ANYTHING = encodeValueKey([]);
const BEHIND_ALL_SERIES = new Uint8Array(SERIES_BYTES + 1).fill(0xff);

/** The encoded meta values of a series row. Mind rule 1. */
export type Metas = readonly Uint8Array[];

export function isSeriesRowKey(key: Uint8Array): boolean {
  return key[SPACE_BYTES + 1] === SERIES;
}

export function seriesRowKey(of: Series, series: number): Uint8Array {
  return keyOf(of, SERIES, bytesOf(series, SERIES_BYTES));
}

/** The series rows from one series to another, both included. */
export function seriesRowRange(of: Series, first = 0, last: number = 2 ** 32 - 1): KeyInterval {
  return { gte: seriesRowKey(of, first), lt: Uint8Array.of(...seriesRowKey(of, last), 0) };
}

/** @param key That of a series row or a label. */
export function seriesOfKey(key: Uint8Array): number {
  return readNumber(key, key.length - SERIES_BYTES, key.length);
}

export function encodeMetas(metas: Metas): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  for (const meta of metas) writer.varBytes(meta);
  return writer.toBytes();
}

/** @returns Views of the value. @throws {KvsError} `CODEC_…` if the row is cut short. */
export function decodeMetas(value: Uint8Array): Metas {
  const metas: Uint8Array[] = [];
  for (const reader = new ByteReader(value); reader.remaining > 0;)
    metas.push(reader.bytes(reader.varint()));
  return metas;
}

export function presenceKey(of: Series, { series, window }: Group): Uint8Array {
  const place = [bytesOf(series, SERIES_BYTES), bytesOf(window + WINDOW_BIAS, WINDOW_BYTES)];
  return keyOf(of, PRESENCE, ...place);
}

/** The presence rows of a series from one window to another, both included. */
export function presenceRange(
  of: Series,
  series: number,
  first: number,
  last: number,
): KeyInterval {
  return {
    gte: presenceKey(of, { series, window: first }),
    lt: presenceKey(of, { series, window: last + 1 }),
  };
}

export function windowOfPresence(key: Uint8Array): number {
  return readNumber(key, key.length - WINDOW_BYTES, key.length) - WINDOW_BIAS;
}

/** Rule 2: one label for each scalar and each array that a path through objects reaches. The same key may come twice. */
export function labelKeys(of: Series, series: number, metas: Metas): Uint8Array[] {
  const root = of.metaField!;
  const unlisted = [[root, ANYTHING] as const];
  const labels = metas.flatMap((meta) => {
    const own = meta.length === 0 ? [] : labelsIn(root, decodeExact(meta));
    return own.length > LABELS_MAX ? unlisted : own;
  });
  return (metas.length === 0 ? unlisted : labels).map(([path, value]) =>
    labelKey(of, path, value, bytesOf(series, SERIES_BYTES)),
  );
}

function labelsIn(path: string, value: DocumentValue): (readonly [string, Uint8Array])[] {
  if (!isDocument(value)) return [[path, Array.isArray(value) ? ANYTHING : encodeValueKey(value)]];
  return entriesOf(value).flatMap(([name, member]) => labelsIn(`${path}.${name}`, member));
}

/** A demand that the value at a path within `metaField` is a scalar in one of some ranges. */
export interface LabelCondition {
  readonly path: string;
  /** Of value keys. Both ends are included. */
  readonly ranges: readonly (readonly [from: Uint8Array, to: Uint8Array])[];
}

/** These hold a label of each series that may meet the condition. */
export function labelRanges(of: Series, { path, ranges }: LabelCondition): KeyInterval[] {
  const rangeOf = (at: string, from: Uint8Array, to: Uint8Array): KeyInterval => ({
    gte: labelKey(of, at, from, new Uint8Array(0)),
    lt: labelKey(of, at, to, BEHIND_ALL_SERIES),
  });
  const names = path.split(".");
  return [
    ...names.map((_, at) => rangeOf(names.slice(0, at + 1).join("."), ANYTHING, ANYTHING)),
    ...ranges.map(([from, to]) => rangeOf(path, from, to)),
  ];
}

function labelKey(of: Series, path: string, value: Uint8Array, end: Uint8Array): Uint8Array {
  const checksum = bytesOf(crc32(encodeUtf8(path)), 4);
  return keyOf(of, LABEL, checksum, value.subarray(0, LABEL_VALUE_BYTES), end);
}

function keyOf({ space }: Series, tag: number, ...parts: Uint8Array[]): Uint8Array {
  return rowKey(space, concatBytes([Uint8Array.of(0, tag), ...parts]));
}

function bytesOf(number: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  writeNumber(bytes, 0, length, number);
  return bytes;
}
