/**
 * Makes buckets of new points, for one commit of the packer.
 *
 * Points that trickle in would either rewrite a whole bucket each, or leave many small ones. So the open buckets of a group
 * are merged like the digits of a binary counter: new points take in the buckets that are at most twice as large as what they
 * have gathered so far. A point is then rewritten about ten times at most, and a group has at most ten open buckets. Such a
 * group is marked as loose, and is merged whole once its window is over.
 */
import type { Turns } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import { encodeBucket } from "@kvs/series";
import {
  type Entry,
  INLINE_CELL_BYTES_MAX,
  type KeyInterval,
  LEAF_REST_OFFSET,
  type Mutation,
  OVERFLOW_PAGE_BYTES,
} from "@kvs/txn/internal";
import type { ReadRows } from "../packed/pending-rows.ts";
import { pointsOfBucket } from "./points.ts";
import {
  BUCKET_KEY_BYTES,
  type Group,
  type Point,
  type Series,
  bucketKey,
  groupRange,
  looseKey,
  readBucketKey,
} from "./series-rows.ts";

/** A bucket is full at either limit, or when `fitToPages` has cut it. */
export const BUCKET_POINTS = 1000;
const BUCKET_BYTES: number = 256 << 10;
/** The store keeps a value of so many bytes beside its key, and gives a longer one whole pages: docs/formats/btree-page.md. */
const INLINE_BYTES: number = INLINE_CELL_BYTES_MAX - LEAF_REST_OFFSET - BUCKET_KEY_BYTES;
/** About what a bucket takes whatever its count. */
const HEAD_BYTES = 200;
/** Points differ in size, so a bucket that is cut to fit gets so many fewer than the average allows. */
const SPARE_POINTS = 4;
/** A bucket is never made full with fewer points to save a page, because its head would weigh too much. */
const FITTED_POINTS_MIN = 256;
/** Many series that are written in step all reach a merge at once. Beyond these bytes of points, a commit leaves it to later ones. */
const MERGED_BYTES_MAX: number = 32 << 20;
/** The open buckets of one group that are looked at. */
const OPEN_MAX = 32;

export interface BucketWriterDependencies {
  readonly rows: ReadRows;
  readonly series: Series;
  readonly turns: Turns;
  readonly bucketPoints: number;
  /** Whether a write holds a row. The packer leaves such a row alone, so that it never waits for a caller's transaction. */
  readonly isLocked: (key: Uint8Array) => boolean;
  /** Gives bytes that no other bucket has in its key. */
  readonly stamp: () => Uint8Array;
}

export class BucketWriter {
  readonly mutations: Mutation[] = [];
  /** The rows that the mutations delete. The commit must find them unchanged. */
  readonly consumed: Pick<Entry, "key" | "version">[] = [];
  readonly #deps: BucketWriterDependencies;
  #mergedBytes = 0;

  constructor(deps: BucketWriterDependencies) {
    this.#deps = deps;
  }

  /** Whether the commit has merged all that it should. */
  get isSpent(): boolean {
    return this.#mergedBytes >= MERGED_BYTES_MAX;
  }

  consume({ key, version }: Entry): void {
    this.consumed.push({ key, version });
    this.mutations.push({ type: "delete", key });
  }

  /**
   * Adds the points of a group. Each group comes once.
   *
   * @param fresh If there are none, all open buckets of the group are merged.
   */
  async add(group: Group, fresh: Point[]): Promise<void> {
    const { series, bucketPoints, isLocked } = this.#deps;
    assert(
      fresh.every((point) => point.series === group.series),
      "the points of a bucket have one series",
    );
    const open = (await this.#read(groupRange(series, group, true)))
      .map((row) => ({ row, count: readBucketKey(series, row.key).count }))
      .toSorted((one, other) => one.count - other.count);
    const total = open.reduce((sum, { count }) => sum + count, fresh.length);
    const takesAll = fresh.length === 0 || total >= bucketPoints;
    let points = fresh;
    let openCount = open.length;
    for (const { row, count } of open) {
      if (this.isSpent || (!takesAll && count > 2 * points.length)) break;
      if (isLocked(row.key)) continue;
      const stored = pointsOfBucket(row.value, group.series);
      for (const { bytes } of stored) this.#mergedBytes += bytes.length;
      points = [...stored, ...points];
      this.consume(row);
      openCount--;
      await this.#deps.turns.wait();
    }
    openCount += await this.#write(group, points);
    const key = looseKey(series, group);
    // The version of a mark says when its group last had a new point.
    if (openCount > 1) this.mutations.push({ type: "put", key, value: new Uint8Array(0) });
    else if (open.length > 1 || fresh.length === 0) this.mutations.push({ type: "delete", key });
  }

  async #read(range: KeyInterval): Promise<readonly Entry[]> {
    const { rows } = this.#deps;
    const atOnce = rows.readFirst(range, OPEN_MAX);
    if (atOnce !== undefined) return atOnce;
    const found: Entry[] = [];
    for await (const batch of rows.scan({ ...range, limit: OPEN_MAX })) {
      for (let at = 0; at < batch.count; at++)
        found.push({
          key: batch.key(at).slice(),
          value: batch.value(at),
          version: batch.version(at),
        });
    }
    return found;
  }

  /** @returns How many of the new buckets are open: the last one, or none. */
  async #write({ window, series }: Group, points: Point[]): Promise<number> {
    const { series: of, bucketPoints, stamp, turns } = this.#deps;
    points.sort((one, other) => one.timeMs - other.timeMs);
    let isFull = true;
    for (let from = 0; from < points.length;) {
      const taken: Uint8Array[] = [];
      let bytes = 0;
      for (isFull = false; !isFull && from + taken.length < points.length;) {
        taken.push(points[from + taken.length]!.bytes);
        bytes += taken.at(-1)!.length;
        isFull = taken.length === bucketPoints || bytes >= BUCKET_BYTES;
      }
      const { count, value } = fitToPages(taken, of.timeField);
      assert(count > 0 && count <= taken.length, "a bucket counts only points that it holds");
      isFull ||= count < taken.length;
      const [earliestMs, latestMs] = [points[from]!.timeMs, points[from + count - 1]!.timeMs];
      const key = bucketKey(of, { window, series, isFull, earliestMs, latestMs, count }, stamp());
      this.mutations.push({ type: "put", key, value });
      from += count;
      const pause = turns.wait();
      if (pause !== undefined) await pause;
    }
    return isFull ? 0 : 1;
  }
}

/**
 * Encodes the points, or the first of them. A bucket that would spill a little into another page leaves those points to the
 * next bucket: 4,300 bytes would take two pages, and 1,400 bytes a whole one.
 */
function fitToPages(
  points: readonly Uint8Array[],
  timeField: string,
): { readonly count: number; readonly value: Uint8Array } {
  const whole = { count: points.length, value: encodeBucket(points, timeField) };
  const { length } = whole.value;
  const room = Math.max(INLINE_BYTES, length - (length % OVERFLOW_PAGE_BYTES));
  if (length <= room || length - room + HEAD_BYTES > INLINE_BYTES) return whole;
  const count =
    Math.floor((points.length * (room - HEAD_BYTES)) / (length - HEAD_BYTES)) - SPARE_POINTS;
  if (count < FITTED_POINTS_MIN) return whole;
  const value = encodeBucket(points.slice(0, count), timeField);
  return value.length <= room ? { count, value } : whole;
}
