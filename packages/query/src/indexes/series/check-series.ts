/** What the rows of a time series hold, and whether they keep the rules of series-rows.ts. */
import { type Turns, checkDocument } from "@kvs/codec";
import { isKvsError, withoutCode } from "@kvs/env";
import { Bucket } from "@kvs/series";
import { rowRange } from "../../rows/rows.ts";
import { type ReadRows, isPendingKey } from "../packed/pending-rows.ts";
import { PointPlacer, pointsOfRow } from "./points.ts";
import {
  type Point,
  Records,
  type Series,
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

/** Decodes every point, and compares its time and series with what its row says. */
export async function checkSeries(
  rows: ReadRows,
  series: Series,
  turns: Turns,
): Promise<SeriesCheck> {
  let [pointCount, damagedRowCount] = [0, 0];
  let problem: string | undefined;
  for await (const batch of rows.scan(rowRange(series.space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const found = checkRow(series, batch.key(at), batch.value(at));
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
function checkRow(series: Series, key: Uint8Array, value: Uint8Array): number | string {
  if (!isBucketKey(key) && !isPendingKey(key)) return value.length === 0 ? 0 : "has an unknown row";
  try {
    const bucket = isBucketKey(key) ? readBucketKey(series, key) : undefined;
    const points = pointsOfRow(key, value);
    const { earliestMs, latestMs } = bucket ?? new Records(value);
    const placer = new PointPlacer(series);
    const isInPlace = ({ bytes, timeMs, series: id }: Point): boolean => {
      checkDocument(bytes);
      const own = placer.place(bytes);
      if (bucket !== undefined && windowOf(series, timeMs) !== bucket.window) return false;
      return (
        own.series === id && own.timeMs === timeMs && timeMs >= earliestMs && timeMs <= latestMs
      );
    };
    return points.every(isInPlace) ? points.length : "has a point under another time or series";
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return `has a damaged row: ${withoutCode(error)}`;
  }
}
