import { encodeDocument } from "@kvs/codec";
import { encodeBucket } from "@kvs/series";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { pendingKey } from "../../../src/indexes/packed/pending-rows.ts";
import {
  encodeMetas,
  labelKeys,
  presenceKey,
  seriesRowKey,
} from "../../../src/indexes/series/directory-rows.ts";
import {
  type BucketKey,
  Kind,
  type Point,
  type Series,
  bucketKey,
  encodeRecords,
  looseKey,
  seriesOf,
} from "../../../src/indexes/series/series-rows.ts";
import { newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../fixture.ts";

type Row = readonly [key: Uint8Array, value: Uint8Array];

const META = { a: 1, b: 2 };
const GROUP = { window: 0, series: seriesOf(META) };
const EMPTY = new Uint8Array(0);
const MISPLACED = "has a point stored under the wrong time or series";
const UNLISTED = "has a bucket that is missing from its directory";

const pointAt = (timeMs: number, m: object = META) =>
  encodeDocument({ _id: timeMs, at: new Date(timeMs), m } as never);

/** A bucket whose key says that its points are from 5 to 9 ms. */
function bucket(of: Series, points: Uint8Array[], key: Partial<BucketKey> = {}): Row {
  const place = { ...GROUP, isFull: true, earliestMs: 5, latestMs: 9, count: 2, ...key };
  return [bucketKey(of, place, new Uint8Array(16)), encodeBucket(points, "at")];
}

function appended({ space }: Series, point: Partial<Point>): Row {
  const record = { timeMs: 5, series: GROUP.series, bytes: pointAt(5), ...point };
  const key = pendingKey(space, { timeMs: 1, count: 0, origin: 0 }, { documents: 1, bytes: 1 });
  return [key, encodeRecords([[Kind.INSERTED, record]])];
}

/** The rows of a sound time series: a bucket, its series row, its presence row and two labels. */
function soundRows(of: Series): Row[] {
  const metas = [encodeDocument(META)];
  return [
    bucket(of, [pointAt(5), pointAt(9)]),
    [seriesRowKey(of, GROUP.series), encodeMetas(metas)],
    ...[presenceKey(of, GROUP), ...labelKeys(of, GROUP.series, metas)].map((key): Row => [
      key,
      EMPTY,
    ]),
  ];
}

const replacing = (make: (of: Series) => Row) => (of: Series) => [...soundRows(of), make(of)];
const without = (at: number) => (of: Series) => soundRows(of).toSpliced(at, 1);

test.each<[string, string | undefined, (of: Series) => Row[]]>([
  ["sound rows", undefined, replacing((of) => appended(of, {}))],
  ["a point before its bucket", MISPLACED, replacing((of) => bucket(of, [pointAt(4), pointAt(9)]))],
  ["a point after its bucket", MISPLACED, replacing((of) => bucket(of, [pointAt(5), pointAt(10)]))],
  [
    "a point of the next window",
    MISPLACED,
    replacing((of) => bucket(of, [pointAt(of.windowMs)], { latestMs: of.windowMs })),
  ],
  ["a point of another series", MISPLACED, replacing((of) => bucket(of, [pointAt(5, { a: 2 })]))],
  ["unsorted names", MISPLACED, replacing((of) => bucket(of, [pointAt(5, { b: 2, a: 1 })]))],
  ["a record with another time", MISPLACED, replacing((of) => appended(of, { timeMs: 6 }))],
  ["a record with another series", MISPLACED, replacing((of) => appended(of, { series: 1 }))],
  [
    "a record with bytes after its point",
    "has a damaged row: ",
    replacing((of) => appended(of, { bytes: Uint8Array.of(...pointAt(5), 0) })),
  ],
  [
    "a damaged bucket",
    "has a damaged row: a time series bucket is damaged",
    replacing((of) => [soundRows(of)[0]![0], Uint8Array.of(1)]),
  ],
  [
    "a mark with a value",
    "has an unknown row",
    replacing((of) => [looseKey(of, GROUP), pointAt(5)]),
  ],
  ["no series row", UNLISTED, without(1)],
  ["no label for a field", UNLISTED, without(4)],
  [
    "an unlisted meta value",
    UNLISTED,
    replacing((of) => bucket(of, [pointAt(5, { a: 1n, b: 2 })])),
  ],
])("the check of a time series with %s reports %s", (_what, problem, rowsOf) =>
  withThings(newStorage(), async ({ database, store }) => {
    await database.createCollection("things", { timeseries: { timeField: "at", metaField: "m" } });
    const rows = new Map(
      rowsOf((await catalogOf(store)).series!).map((row) => [row[0].join(), row]),
    );
    await store.batch([...rows.values()].map(([key, value]) => ({ type: "put", key, value })));

    const problems = await checkIndexes(store);

    expect(problems).toEqual(
      problem === undefined ? [] : [expect.stringContaining(`the time series ${problem}`)],
    );
  }),
);
