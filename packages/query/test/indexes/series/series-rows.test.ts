/** The bytes of docs/formats/time-series.md. */
import { crc32, encodeDocument, encodeUtf8, encodeValueKey, toHex } from "@kvs/codec/internal";
import { encodeBucket } from "@kvs/series";
import { expect, test } from "vitest";
import {
  labelKeys,
  presenceKey,
  seriesRowKey,
} from "../../../src/indexes/series/directory-rows.ts";
import { deletedCountOf } from "../../../src/indexes/series/points.ts";
import {
  Kind,
  bucketKey,
  encodeRecords,
  looseKey,
  readBucketKey,
  seriesOf,
  withoutRecords,
} from "../../../src/indexes/series/series-rows.ts";

const SERIES = { space: 16, timeField: "at", metaField: "m", windowMs: 1000, hasDirectory: true };
const GROUP = { window: -1, series: 0x0102_0304 };
const hex = (text: string) => text.replaceAll(" ", "");
const pointAt = (timeMs: number, bytes: Uint8Array = Uint8Array.of(0x80)) => ({
  timeMs,
  series: 7,
  bytes,
});

test("the keys of buckets, marks and the directory have their layout", () => {
  const bucket = { ...GROUP, isFull: true, earliestMs: -999, latestMs: -1, count: 1000 };
  const long = "x".repeat(70);
  const path = crc32(encodeUtf8("m.a")).toString(16).padStart(8, "0");

  const keys = [
    bucketKey(SERIES, bucket, Uint8Array.of(0xee)),
    looseKey(SERIES, GROUP),
    seriesRowKey(SERIES, GROUP.series),
    presenceKey(SERIES, GROUP),
    ...labelKeys(SERIES, GROUP.series, [encodeDocument({ a: long })]),
  ];

  expect(keys.map((key) => toHex(key))).toEqual(
    [
      "00000010 0006 7fffffffffff 01020304 01 0000000001 00000003e7 03e8 ee",
      "00000010 0007 7fffffffffff 01020304",
      "00000010 0008 01020304",
      "00000010 0009 01020304 7fffffffffff",
      `00000010 000a ${path} ${toHex(encodeValueKey(long).subarray(0, 64))} 01020304`,
    ].map(hex),
  );
  expect(readBucketKey(SERIES, keys[0]!)).toEqual(bucket);
});

test("a series is the checksum of its value, and only arrays have one below 2^24", () => {
  const checksumOf = (value: number | number[] | null) => crc32(encodeValueKey(value));
  const low = Array.from({ length: 2000 }, (_, n) => n).find((n) => checksumOf(n) < 2 ** 24)!;

  expect([undefined, low, [1]].map((value) => seriesOf(value))).toEqual([
    checksumOf(null),
    checksumOf(low) + 2 ** 24,
    checksumOf([1]) % 2 ** 24,
  ]);
});

test("an appended row has the times of its live points, and marks those that a later commit takes", () => {
  const value = encodeRecords([
    [Kind.PREVIOUS, pointAt(4)],
    [Kind.REPLACED, pointAt(2)],
  ]);
  const [two, four] = ["0000000000000040", "0000000000001040"];
  const rowOf = (form: string, kind: string) =>
    hex(`${form} ${two} ${two} 03 ${four} 07000000 01 80 ${kind} ${two} 07000000 01 80`);

  const taken = [0, 9].map((version) => withoutRecords({ value, version }, [32]));

  expect([value, ...taken].map((row) => toHex(row))).toEqual([
    rowOf("04", "02"),
    rowOf("04", "82"),
    rowOf("05", "82"),
  ]);
});

test("the deleted points of a row include all those of an expired bucket", () => {
  const points = [1, 2, 3].map((ms) => encodeDocument({ at: new Date(ms) }));
  const expired = pointAt(1, encodeBucket(points, "at"));

  const counts = [
    encodeRecords([
      [Kind.DELETED, pointAt(1)],
      [Kind.EXPIRED, expired],
    ]),
    encodeRecords([
      [Kind.PREVIOUS, pointAt(1)],
      [Kind.UPDATED, pointAt(1)],
    ]),
  ].map((row) => deletedCountOf(row));

  expect(counts).toEqual([4, 0]);
});
