/** Keeps the rows of directory-rows.ts true, for one commit of the packer. */
import { type Turns, hasBytesAt } from "@kvs/codec/internal";
import { PointFields } from "@kvs/series/internal";
import type { KeyInterval, Mutation } from "@kvs/txn";
import { type ReadRows, nameOfKey } from "../packed/pending-rows.ts";
import {
  type Metas,
  decodeMetas,
  encodeMetas,
  labelKeys,
  presenceKey,
  presenceRange,
  seriesRowKey,
} from "./directory-rows.ts";
import { CONSTANT_BYTES_MAX } from "./series-filter.ts";
import { Kind, Records, type Series, groupRange, windowOf } from "./series-rows.ts";

/** The meta values that one series row lists. There are several if they differ in types of numbers, or share a checksum. */
const METAS_MAX = 4;
const EMPTY = new Uint8Array(0);

/** What one commit does to one series. */
interface Change {
  /** `undefined` if the series has no row. */
  readonly stored: Metas | undefined;
  metas: Metas | undefined;
  /** The windows that get points, and those that have lost some. */
  readonly filled: Set<number>;
  readonly thinned: Set<number>;
}

export class DirectoryWriter {
  readonly #rows: ReadRows;
  readonly #series: Series;
  readonly #turns: Turns;
  readonly #fields: PointFields;
  readonly #changes = new Map<number, Change>();
  readonly #changing = new Set<number>();

  /** @param rows The snapshot from which the commit is made. */
  constructor(rows: ReadRows, series: Series, turns: Turns) {
    this.#rows = rows;
    this.#series = series;
    this.#turns = turns;
    this.#fields = new PointFields(series.timeField, series.metaField);
  }

  /** The series that may gain or lose their labels so far. */
  get changingCount(): number {
    return this.#changing.size;
  }

  /** Takes note of an appended row that the commit packs. */
  async add(value: Uint8Array): Promise<void> {
    const fields = this.#fields;
    for (const records = new Records(value); records.next();) {
      const { series, isLive, kind, timeMs } = records;
      if (!isLive && kind <= Kind.REPLACED) continue; // the point has left before it reached a bucket
      const change = this.#changes.get(series) ?? (await this.#load(series));
      (isLive ? change.filled : change.thinned).add(windowOf(this.#series, timeMs));
      if (isLive) {
        fields.read(value, records.from);
        change.metas = withMeta(change.metas, value, fields);
      }
      if (!isLive || change.metas !== change.stored) this.#changing.add(series);
    }
  }

  /** What the commit must write beside its buckets. */
  async mutations(): Promise<Mutation[]> {
    const mutations: Mutation[] = [];
    for (const [series, change] of this.#changes) {
      const isGone = await this.#writePresence(series, change, mutations);
      const metas = isGone ? undefined : change.metas;
      if (metas !== change.stored) this.#writeSeries(series, change.stored, metas, mutations);
    }
    return mutations;
  }

  async #load(series: number): Promise<Change> {
    const row = await this.#rows.read(seriesRowKey(this.#series, series));
    const stored = row && decodeMetas(row.value);
    const change: Change = { stored, metas: stored, filled: new Set(), thinned: new Set() };
    this.#changes.set(series, change);
    return change;
  }

  /**
   * Only the packer adds buckets, so a group that is empty in the snapshot is still empty at the commit. A write that empties
   * a group meanwhile appends a record, which a later commit of the packer sees.
   *
   * @returns Whether no window has the series any more.
   */
  async #writePresence(series: number, change: Change, into: Mutation[]): Promise<boolean> {
    const of = this.#series;
    let emptiedCount = 0;
    for (const window of new Set([...change.filled, ...change.thinned])) {
      const key = presenceKey(of, { series, window });
      const isPresent = (await this.#rows.read(key)) !== undefined;
      if (change.filled.has(window)) {
        if (!isPresent) into.push({ type: "put", key, value: EMPTY });
      } else if (isPresent && !(await this.#hasMore(groupRange(of, { window, series }), 0))) {
        into.push({ type: "delete", key });
        emptiedCount++;
      }
      await this.#turns.wait();
    }
    if (change.filled.size > 0 || emptiedCount === 0) return false;
    const all = presenceRange(of, series, windowOf(of, -Infinity), windowOf(of, Infinity));
    return !(await this.#hasMore(all, emptiedCount));
  }

  /** Whether a range has more than so many rows. */
  async #hasMore(range: KeyInterval, count: number): Promise<boolean> {
    let found = 0;
    for await (const batch of this.#rows.scan({ ...range, limit: count + 1 })) found += batch.count;
    return found > count;
  }

  #writeSeries(
    series: number,
    before: Metas | undefined,
    after: Metas | undefined,
    into: Mutation[],
  ): void {
    const labelsOf = (metas: Metas | undefined): Map<string, Uint8Array> =>
      new Map(metas && labelKeys(this.#series, series, metas).map((key) => [nameOfKey(key), key]));
    const [had, has] = [labelsOf(before), labelsOf(after)];
    for (const [name, key] of had) if (!has.has(name)) into.push({ type: "delete", key });
    for (const [name, key] of has)
      if (!had.has(name)) into.push({ type: "put", key, value: EMPTY });
    const key = seriesRowKey(this.#series, series);
    into.push(after ? { type: "put", key, value: encodeMetas(after) } : { type: "delete", key });
  }
}

/** @returns The same list if it stands for the meta value that `fields` has found in `bytes`. */
export function withMeta(
  metas: Metas | undefined,
  bytes: Uint8Array,
  { metaFrom, metaTo }: PointFields,
): Metas {
  const length = metaTo - metaFrom;
  if (metas?.length === 0) return metas;
  if (metas?.some((meta) => meta.length === length && hasBytesAt(bytes, metaFrom, meta)) === true)
    return metas;
  if (length > CONSTANT_BYTES_MAX || metas?.length === METAS_MAX) return [];
  return [...(metas ?? []), bytes.subarray(metaFrom, metaTo)];
}
