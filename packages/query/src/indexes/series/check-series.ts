/** What the rows of a time series hold, and whether they keep the rules of series-rows.ts. */
import { type Turns, checkDocument } from "@kvs/codec";
import { isKvsError, withoutCode } from "@kvs/env/internal";
import { Bucket, PointFields } from "@kvs/series/internal";
import { rowRange } from "../../rows/rows.ts";
import { type ReadRows, isPendingKey } from "../packed/pending-rows.ts";
import {
  decodeMetas,
  isSeriesRowKey,
  labelKeys,
  presenceKey,
  seriesRowKey,
} from "./directory-rows.ts";
import { withMeta } from "./directory-writer.ts";
import { PointPlacer, pointsOfRow } from "./points.ts";
import {
  type Point,
  Records,
  type Series,
  groupOfKey,
  isBucketKey,
  readBucketKey,
  windowOf,
} from "./series-rows.ts";

/** The points in any row of a time series. Nothing is decoded. */
export function pointCountOf(key: Uint8Array, value: Uint8Array): number {
  return isBucketKey(key) ? new Bucket(value).count : pointsOfRow(key, value).length;
}

export interface SeriesCheck {
  readonly pointCount: number;
  readonly damagedRowCount: number;
  /** Of the first of those rows. It continues "a time series …". */
  readonly problem: string | undefined;
}

/** Decodes every point, and compares its time and series with what its row and the directory say. */
export async function checkSeries(
  rows: ReadRows,
  series: Series,
  turns: Turns,
): Promise<SeriesCheck> {
  let [pointCount, damagedRowCount] = [0, 0];
  let problem: string | undefined;
  for await (const batch of rows.scan(rowRange(series.space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const found = await checkRow(rows, series, batch.key(at), batch.value(at));
      if (typeof found === "number") pointCount += found;
      else {
        damagedRowCount++;
        problem ??= found;
      }
      await turns.wait();
    }
  }
  return { pointCount, damagedRowCount, problem };
}

/** @returns The number of its points, or its problem. */
async function checkRow(
  rows: ReadRows,
  series: Series,
  key: Uint8Array,
  value: Uint8Array,
): Promise<number | string> {
  // The directory is checked with the buckets that it lists.
  if (!isBucketKey(key) && !isPendingKey(key))
    return value.length === 0 || isSeriesRowKey(key) ? 0 : "has an unknown row";
  try {
    const bucket = isBucketKey(key) ? readBucketKey(series, key) : undefined;
    const points = pointsOfRow(key, value);
    const { earliestMs, latestMs } = bucket ?? new Records(value);
    const placer = new PointPlacer(series);
    const isInPlace = ({ bytes, timeMs, series: id }: Point): boolean => {
      checkDocument(bytes);
      const own = placer.place(bytes);
      if (own.bytes !== bytes) return false;
      if (bucket !== undefined && windowOf(series, timeMs) !== bucket.window) return false;
      return (
        own.series === id && own.timeMs === timeMs && timeMs >= earliestMs && timeMs <= latestMs
      );
    };
    if (!points.every(isInPlace)) return "has a point stored under the wrong time or series";
    const isFound = await isListed(rows, series, key, points);
    return isFound ? points.length : "has a bucket that is missing from its directory";
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return `has a damaged row: ${withoutCode(error)}`;
  }
}

/** False if the directory should lead to the points of a row and does not, by rules 1 and 2 of directory-rows.ts. */
async function isListed(
  rows: ReadRows,
  of: Series,
  key: Uint8Array,
  points: readonly Point[],
): Promise<boolean> {
  if (!of.hasDirectory || !isBucketKey(key)) return true;
  const group = groupOfKey(key);
  const row = await rows.read(seriesRowKey(of, group.series));
  if (row === undefined) return false;
  const [metas, fields] = [decodeMetas(row.value), new PointFields(of.timeField, of.metaField)];
  for (const { bytes } of points) {
    fields.read(bytes);
    if (withMeta(metas, bytes, fields) !== metas) return false;
  }
  for (const needed of [presenceKey(of, group), ...labelKeys(of, group.series, metas)])
    if ((await rows.read(needed)) === undefined) return false;
  return true;
}
