/**
 * Reads the points of a time series for one query, from its buckets and its appended rows at one snapshot.
 *
 *   keys ──▶ bounds of the bucket ──▶ single columns ──▶ count, or sink, or the needed fields as documents ──▶ filter
 *
 * 1. Only the windows of the query's range of time are read, and in them only the series that it names, or that the
 *    directory finds for it.
 * 2. Without a sort by time, the buckets come first, and then the appended points in the order of their arrival.
 * 3. With such a sort, each window is one run, which the query sorts. The appended points are read first, and wait for their
 *    windows. The backlog of the packer bounds them.
 * 4. If that sort has a limit, `Cutoff` keeps out the buckets and points that are too late in the order.
 * 5. If the caller needs only an end of each series, the series are read one by one from that end, each with its own `Cutoff`.
 *    The appended points follow, and the query sorts all of them.
 */
import type { Turns } from "@kvs/codec";
import { Bucket } from "@kvs/series";
import type { EntryBatch, KeyInterval } from "@kvs/txn";
import { fieldsOf } from "../../language/filter/filter-node.ts";
import { bytesOfAll } from "../../language/sort/sorted-runs.ts";
import type { DocumentReader } from "../../plans/access-path.ts";
import { MAYBE, NO, YES } from "../../language/stored/stored-comparison.ts";
import { type StoredTest, storedTestFor } from "../../language/stored/stored-filter.ts";
import { conditionsOf } from "../../plans/field-bounds.ts";
import type { PlanReaderDependencies, Step } from "../../plans/plan-reader.ts";
import type { PlannedQuery } from "../../plans/plan-search.ts";
import { type ReadRows, pendingRange } from "../packed/pending-rows.ts";
import { DirectoryReader } from "./directory-reader.ts";
import type { Selection, SeriesFilter } from "./series-filter.ts";
import {
  ARRAY_SERIES_END,
  type BucketKey,
  type Group,
  type Point,
  Records,
  type Series,
  arrayRange,
  bucketRange,
  groupOfKey,
  groupRange,
  openAndFullRanges,
  readBucketKey,
  windowOf,
} from "./series-rows.ts";
import type { Thresholds } from "../../rows/thresholds.ts";

export interface ReadOrder {
  /** Whether the query's sort begins with the time. */
  readonly isByTime: boolean;
  readonly isReverse: boolean;
  /** Rule 5. The other two are false then. */
  readonly ends: readonly End[] | undefined;
}

export type End = "earliest" | "latest";

export interface SeriesReaderDependencies extends PlanReaderDependencies {
  readonly rows: ReadRows;
  readonly series: Series;
  readonly filter: SeriesFilter;
  readonly order: ReadOrder;
  readonly turns: Turns;
  readonly buckets: { read: number; skipped: number };
}

/** Rows of the first batch of a scan. A query with a limit mostly needs no more. */
const FIRST_ROWS = 8;

type Steps = AsyncGenerator<Step, void, undefined>;

interface BucketRow {
  readonly key: BucketKey;
  readonly value: Uint8Array;
}

export class SeriesReader implements DocumentReader {
  counted = 0;
  isAtEnd = false;
  readonly isScanning = true;
  readonly #deps: SeriesReaderDependencies;
  readonly #thresholds: Thresholds;
  readonly #steps: Steps;
  readonly #test: StoredTest | undefined;
  /** The top-level fields that the query reads; `undefined` for all. */
  readonly #fields: ReadonlySet<string> | undefined;
  #cutoff: Cutoff | undefined;
  /** The window that is being read, and what marks its steps in a sort by time. */
  #window: { readonly number: number; readonly run: Uint8Array | undefined } | undefined;
  /** Appended points that wait for their windows. The last entry has the next window. */
  #waiting: [window: number, points: Point[]][] = [];
  readonly #held = { rows: 0, waiting: 0, step: 0 };

  constructor(deps: SeriesReaderDependencies) {
    const { query, order } = deps;
    this.#deps = deps;
    this.#thresholds = deps.view.rows.thresholds;
    this.#steps = this.#read();
    this.#test =
      conditionsOf(query.filter).length === 0
        ? () => YES
        : storedTestFor(query, deps.view.rows.shortcuts, deps.sortSpace.budget);
    this.#fields = neededFields(query);
    const isLimited = order.isByTime && query.wanted <= CUTOFF_POINTS_MAX;
    // The sort is stable, so only a second field can make a match at the cutoff win.
    if (isLimited) this.#cutoff = new Cutoff(query.wanted, order.isReverse, query.sort.length > 1);
  }

  get heldBytes(): number {
    return this.#held.rows + this.#held.waiting + this.#held.step;
  }

  async next(): Promise<Step | undefined> {
    const next = await this.#steps.next();
    this.isAtEnd = next.done === true;
    this.#held.step = next.done === true ? 0 : bytesOfAll(next.value.documents);
    return next.done === true ? undefined : next.value;
  }

  close(): Promise<unknown> {
    return this.#steps.return();
  }

  async *#read(): Steps {
    const { filter, order, turns } = this.#deps;
    if (filter.fromMs > filter.toMs) return;
    await filter.prepare(turns);
    if (order.isByTime || order.isReverse) {
      await this.#gatherAppended();
      yield* this.#readBuckets();
      yield* this.#enter(order.isReverse ? -Infinity : Infinity);
    } else {
      yield* order.ends === undefined ? this.#readBuckets() : this.#readEnds(order.ends);
      for await (const points of this.#appended()) yield this.#stepOfPoints(points);
    }
  }

  async *#readBuckets(): Steps {
    for await (const rows of this.#bucketRows(this.#ranges(), this.#deps.order.isReverse)) {
      for (const row of rows) {
        if (row.key.window !== this.#window?.number) yield* this.#enter(row.key.window);
        if (this.#isBeyondCutoff(row.key.window)) return;
        const step = this.#stepOfBucket(row);
        if (step !== undefined) yield step;
      }
      yield this.#stepOf([], true); // lets the query pause, however much was skipped
    }
  }

  /** Rule 5. A point that is both ends of its series comes twice, which changes neither end of its group. */
  async *#readEnds(ends: readonly End[]): Steps {
    const directory = new DirectoryReader(this.#deps);
    for await (const { series, isOneValue } of directory.all()) {
      // Where values share a series, the end of one says nothing about the others, so all their buckets are read.
      for (const end of isOneValue ? ends : [undefined]) {
        const isReverse = end === "latest";
        this.#cutoff = end && new Cutoff(1, isReverse, true);
        for await (const group of directory.groups([series], isReverse)) {
          yield* this.#readGroup(group, isReverse);
          if (this.#isBeyondCutoff(group.window + (isReverse ? -1 : 1))) break;
        }
      }
    }
    this.#cutoff = undefined;
  }

  /** Begins with the buckets that are likely to have the end, so that the cutoff keeps out the others. */
  async *#readGroup(group: Group, isReverse: boolean): Steps {
    const { series } = this.#deps;
    const ranges = isReverse ? openAndFullRanges(series, group) : [groupRange(series, group)];
    for await (const rows of this.#bucketRows(ranges, isReverse)) {
      for (const row of rows) {
        const step = this.#stepOfBucket(row);
        if (step !== undefined) yield step;
      }
      await this.#deps.turns.wait();
    }
  }

  /** Gives the appended points of the windows up to this one, and then makes it the current window. */
  async *#enter(window: number): Steps {
    const { isByTime, isReverse } = this.#deps.order;
    const begin = (number: number): void => {
      if (number !== this.#window?.number)
        this.#window = { number, run: isByTime ? new Uint8Array(0) : undefined };
    };
    while (this.#waiting.length > 0) {
      const [number, points] = this.#waiting.at(-1)!;
      if (isReverse ? number < window : number > window) break;
      if (this.#isBeyondCutoff(number)) break;
      this.#waiting.pop();
      begin(number);
      if (isReverse) points.reverse();
      for (let from = 0; from < points.length; from += this.#thresholds.stepPoints)
        yield this.#stepOfPoints(points.slice(from, from + this.#thresholds.stepPoints));
    }
    begin(window);
  }

  #isBeyondCutoff(window: number): boolean {
    const { windowMs } = this.#deps.series;
    return this.#cutoff?.excludes(window * windowMs, (window + 1) * windowMs - 1) === true;
  }

  #stepOf(points: readonly Uint8Array[], isDecided: boolean): Step {
    const documents = points.map((data) => ({ id: undefined, data }));
    return { documents, isDecided, run: this.#window?.run };
  }

  /** The buckets in some ranges of keys, some at a time. */
  async *#bucketRows(
    ranges: AsyncIterable<KeyInterval> | Iterable<KeyInterval>,
    reverse: boolean,
  ): AsyncGenerator<readonly BucketRow[], void, undefined> {
    const { rows, series, examined } = this.#deps;
    for await (const range of ranges) {
      // Open buckets come first in the keys, but mostly have the latest points of their group.
      const open: BucketRow[] = [];
      for await (const batch of rows.scan({ ...range, reverse, firstBatch: FIRST_ROWS })) {
        const found: BucketRow[] = [];
        this.#hold(batch);
        examined.keysExamined += batch.count;
        for (let at = 0; at < batch.count; at++) {
          const row = { key: readBucketKey(series, batch.key(at)), value: batch.value(at) };
          if (open.length > 0 && !isSameGroup(open[0]!.key, row.key)) found.push(...open.splice(0));
          const isLater = !reverse && !row.key.isFull && open.length < this.#thresholds.openBuckets;
          (isLater ? open : found).push(row);
        }
        yield found;
      }
      if (open.length > 0) yield open;
    }
  }

  /** For named series it seeks from window to window, so that neither other series nor empty windows cost anything. */
  async *#ranges(): AsyncGenerator<KeyInterval, void, undefined> {
    const { series, filter, order } = this.#deps;
    let [first, last] = [windowOf(series, filter.fromMs), windowOf(series, filter.toMs)];
    if (filter.series === undefined) {
      const directory = new DirectoryReader(this.#deps);
      const found = await directory.labeled();
      if (found === undefined) yield bucketRange(series, first, last);
      else
        for await (const group of directory.groups(found, order.isReverse))
          yield groupRange(series, group);
      return;
    }
    const named = [...filter.series].filter((number) => number >= ARRAY_SERIES_END);
    while (first <= last) {
      const window = first === last ? first : await this.#nextWindow(first, last);
      if (window === undefined) return;
      yield arrayRange(series, window);
      for (const number of named) yield groupRange(series, { window, series: number });
      if (order.isReverse) last = window - 1;
      else first = window + 1;
    }
  }

  async #nextWindow(first: number, last: number): Promise<number | undefined> {
    const { rows, series, order, turns } = this.#deps;
    await turns.wait();
    const range = { ...bucketRange(series, first, last), reverse: order.isReverse, limit: 1 };
    for await (const batch of rows.scan(range))
      if (batch.count > 0) return groupOfKey(batch.key(0)).window;
    return undefined;
  }

  #hold(batch: EntryBatch): void {
    this.#held.rows = 0;
    for (let at = 0; at < batch.count; at++) this.#held.rows += batch.value(at).length;
  }

  /** @returns `undefined` if the bucket is skipped. */
  #stepOfBucket({ key, value }: BucketRow): Step | undefined {
    const { filter, buckets, examined } = this.#deps;
    const { earliestMs, latestMs } = key;
    const isWanted =
      latestMs >= filter.fromMs &&
      earliestMs <= filter.toMs &&
      this.#cutoff?.excludes(earliestMs, latestMs) !== true;
    const bucket = isWanted ? new Bucket(value) : undefined;
    const selection = bucket && filter.select(bucket);
    if (bucket === undefined || selection === undefined) return void buckets.skipped++;
    buckets.read++;
    examined.documentsExamined += bucket.count;
    const indexes = selection.isDecided ? this.#leftOf(bucket, selection) : selection.indexes;
    if (indexes.length === 0) return this.#stepOf([], true);
    if (selection.isDecided)
      return this.#stepOf(bucket.points({ indexes, fields: this.#fields }), true);
    const times = bucket.times();
    const points = bucket.points({ indexes, fields: this.#fields });
    return this.#stepOfPoints(points.map((bytes, at) => ({ bytes, timeMs: times[indexes[at]!]! })));
  }

  /** The matches of a bucket that must be put together. The others are counted, taken by the sink, or not needed. */
  #leftOf(bucket: Bucket, { indexes }: Selection): Uint16Array {
    const { query, order, sink } = this.#deps;
    if (query.isCount) {
      this.counted += indexes.length;
      return indexes.subarray(0, 0);
    }
    if (this.#cutoff !== undefined) return this.#cutoff.admit(bucket.times(), indexes);
    if (query.isDistinct && isConstant(bucket, query.paths![0]!)) return indexes.subarray(0, 1);
    const ends = this.#endsOfGroup(bucket, indexes);
    if (ends !== undefined) return ends;
    if (query.sort.length > 0) return indexes;
    if (order.isReverse) indexes.reverse();
    const taken = sink?.takeColumns?.(bucket, indexes) ?? 0;
    return indexes.subarray(taken, Math.min(query.wanted, indexes.length));
  }

  /** The earliest and the latest matches, if the bucket belongs to one group of a caller that needs no more of it. */
  #endsOfGroup(bucket: Bucket, indexes: Uint16Array): Uint16Array | undefined {
    const { query, series } = this.#deps;
    if (query.groups === undefined || !isConstant(bucket, query.groups.path)) return undefined;
    const order = query.groups.order ?? query.sort;
    const deciding = order.find(({ path }) => !isConstant(bucket, path.text));
    if (deciding?.path.text !== series.timeField) return undefined;
    const times = bucket.times();
    let [earliest, latest] = [Infinity, -Infinity];
    for (const index of indexes) {
      earliest = Math.min(earliest, times[index]!);
      latest = Math.max(latest, times[index]!);
    }
    return indexes.filter((index) => times[index] === earliest || times[index] === latest);
  }

  /** Tests points by their bytes. The query tests those again that this leaves open. */
  #stepOfPoints(points: readonly Omit<Point, "series">[]): Step {
    const { query, sink } = this.#deps;
    const kept: Uint8Array[] = [];
    let isDecided = true;
    for (const { bytes, timeMs } of points) {
      const answer = this.#answerFor(bytes, timeMs);
      if (answer === NO) continue;
      if (answer === MAYBE) {
        isDecided = false;
        kept.push(bytes);
      } else if (query.isCount) {
        this.counted++;
      } else {
        this.#cutoff?.note(timeMs);
        if (kept.length > 0 || sink?.take?.(bytes, 0, bytes.length) !== true) kept.push(bytes);
      }
    }
    return this.#stepOf(kept, isDecided);
  }

  #answerFor(point: Uint8Array, timeMs: number): number {
    if (this.#cutoff?.excludes(timeMs, timeMs) === true) return NO;
    return this.#test?.(point, 0, point.length) ?? MAYBE;
  }

  /** The appended points in the range of time and the named series, some at a time. */
  async *#appended(): AsyncGenerator<readonly Point[], void, undefined> {
    const { rows, series, filter, examined } = this.#deps;
    let points: Point[] = [];
    for await (const batch of rows.scan(pendingRange(series.space))) {
      this.#hold(batch);
      for (let at = 0; at < batch.count; at++) {
        const records = new Records(batch.value(at));
        if (records.latestMs < filter.fromMs || records.earliestMs > filter.toMs) continue;
        while (records.next()) {
          if (!records.isLive || !filter.admits(records)) continue;
          examined.documentsExamined++;
          if (points.push(records.point) < this.#thresholds.stepPoints) continue;
          yield points;
          points = [];
        }
      }
      yield points;
      points = [];
    }
  }

  async #gatherAppended(): Promise<void> {
    const { series, order, turns } = this.#deps;
    const byWindow = new Map<number, Point[]>();
    for await (const points of this.#appended()) {
      for (const point of points) {
        const window = windowOf(series, point.timeMs);
        const others = byWindow.get(window);
        if (others === undefined) byWindow.set(window, [point]);
        else others.push(point);
        this.#held.waiting += point.bytes.length;
      }
      await turns.wait();
    }
    this.#waiting = [...byWindow].toSorted(([a], [b]) => (order.isReverse ? a - b : b - a));
  }
}

function isSameGroup(one: BucketKey, other: BucketKey): boolean {
  return one.window === other.window && one.series === other.series;
}

/** Whether all points of a bucket are known to have the same at a path. */
function isConstant(bucket: Bucket, path: string): boolean {
  const { type } = bucket.summaryOf(path.split(".", 1));
  return type === "constant" || type === "absent";
}

function neededFields({ paths, sort, filter }: PlannedQuery): ReadonlySet<string> | undefined {
  const tested = fieldsOf(filter);
  if (paths === undefined || tested === "all") return undefined;
  const read = [...paths, ...sort.map(({ path }) => path.text)];
  return new Set([...tested, ...read.map((path) => path.split(".", 1)[0]!)]);
}

/** A sort with a greater limit has no cutoff, because the times are sorted within one turn. */
const CUTOFF_POINTS_MAX = 16_384;

/** The time by which a sort by time has enough matches. What lies behind it in the order cannot be among the results. */
class Cutoff {
  readonly #wanted: number;
  /** Times are multiplied by this, so that the least come first. */
  readonly #sign: number;
  /** Whether a match at the cutoff may still win. */
  readonly #keepsTies: boolean;
  #best: number[] = [];
  #last = Infinity;

  constructor(wanted: number, isReverse: boolean, keepsTies: boolean) {
    this.#wanted = wanted;
    this.#sign = isReverse ? -1 : 1;
    this.#keepsTies = keepsTies;
  }

  /** Whether no further point in this range of time is needed. */
  excludes(fromMs: number, toMs: number): boolean {
    const first = this.#sign === 1 ? fromMs : -toMs;
    return this.#keepsTies ? first > this.#last : first >= this.#last;
  }

  /** Takes note of a match that the sort gets. */
  note(timeMs: number): void {
    const count = this.#best.push(this.#sign * timeMs);
    if (count === this.#wanted || count === 2 * this.#wanted) this.#trim();
  }

  /** Takes note of the matches of a bucket, and returns those that are still needed. */
  admit(times: Float64Array, indexes: Uint16Array): Uint16Array {
    const kept = indexes.filter((index) => !this.excludes(times[index]!, times[index]!));
    for (const index of kept) this.#best.push(this.#sign * times[index]!);
    if (kept.length > 0 && this.#best.length >= this.#wanted) this.#trim();
    return kept.filter((index) => this.#sign * times[index]! <= this.#last);
  }

  #trim(): void {
    this.#best = Array.from(Float64Array.from(this.#best).toSorted().subarray(0, this.#wanted));
    this.#last = this.#best.at(-1)!;
  }
}
