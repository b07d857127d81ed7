/** Finds the series and the windows that one query needs, in the rows of directory-rows.ts. */
import { type Turns, compareValues, decodeExact } from "@kvs/codec/internal";
import type { KeyInterval } from "@kvs/txn";
import type { Examined } from "../../plans/plan-reader.ts";
import type { ReadRows } from "../packed/pending-rows.ts";
import {
  type LabelCondition,
  type Metas,
  decodeMetas,
  labelRanges,
  presenceRange,
  seriesOfKey,
  seriesRowRange,
  windowOfPresence,
} from "./directory-rows.ts";
import type { SeriesFilter } from "./series-filter.ts";
import { ARRAY_SERIES_END, type Group, type Series, windowOf } from "./series-rows.ts";

export interface DirectoryReaderDependencies {
  readonly rows: ReadRows;
  readonly series: Series;
  /** It must be prepared. */
  readonly filter: SeriesFilter;
  readonly examined: Examined;
  readonly turns: Turns;
}

/** A series whose points may match. */
export interface ListedSeries {
  readonly series: number;
  /** Whether the meta values of all its points compare as equal. Another value may share its checksum. */
  readonly isOneValue: boolean;
}

/**
 * The conditions take turns with these numbers of labels, so that a wide one costs little beside a narrow one. A query that
 * has more series than the last number would gain little by seeking each of them in each window.
 */
const LABEL_COUNTS = [16, 128, 1024];
/** The series rows that are read, and held, at a time. */
const SERIES_AT_ONCE = 64;

export class DirectoryReader {
  readonly #deps: DirectoryReaderDependencies;

  constructor(deps: DirectoryReaderDependencies) {
    this.#deps = deps;
  }

  /** The series that may match, in ascending order. `undefined` unless a condition of the filter leaves few. */
  async labeled(): Promise<number[] | undefined> {
    const ranges = await this.#labeledRanges();
    if (ranges === undefined) return undefined;
    const found: number[] = [];
    for await (const { series } of this.#admitted(ranges)) found.push(series);
    return found;
  }

  /** All series that may match, however many they are. */
  async *all(): AsyncGenerator<ListedSeries, void, undefined> {
    const { series: of, filter } = this.#deps;
    if (filter.series === undefined) {
      yield* this.#admitted((await this.#labeledRanges()) ?? [seriesRowRange(of)]);
      return;
    }
    const named = [...filter.series].filter((series) => series >= ARRAY_SERIES_END);
    yield* this.#admitted([
      seriesRowRange(of, 0, ARRAY_SERIES_END - 1),
      ...named.map((series) => seriesRowRange(of, series, series)),
    ]);
  }

  /** The groups of these series in the filter's range of time, by window. It looks for a group only when that is asked for. */
  async *groups(series: readonly number[], isReverse: boolean): AsyncGenerator<Group, void> {
    const { series: of, filter } = this.#deps;
    let [first, last] = [windowOf(of, filter.fromMs), windowOf(of, filter.toMs)];
    const next = new Map<number, number>();
    for (let due = isReverse ? series.toReversed() : series; ;) {
      for (const each of due) {
        const window = await this.#firstWindow(presenceRange(of, each, first, last), isReverse);
        if (window === undefined) next.delete(each);
        else next.set(each, window);
      }
      if (next.size === 0) return;
      const window = (isReverse ? Math.max : Math.min)(...next.values());
      due = [...next.keys()].filter((each) => next.get(each) === window);
      for (const each of due) yield { window, series: each };
      if (window === (isReverse ? first : last)) return;
      if (isReverse) last = window - 1;
      else first = window + 1;
    }
  }

  async #firstWindow(range: KeyInterval, reverse: boolean): Promise<number | undefined> {
    const { rows, examined, turns } = this.#deps;
    await turns.wait();
    for await (const batch of rows.scan({ ...range, reverse, limit: 1 })) {
      if (batch.count === 0) continue;
      examined.keysExamined++;
      return windowOfPresence(batch.key(0));
    }
    return undefined;
  }

  /** The series rows that the narrowest condition leaves. */
  async #labeledRanges(): Promise<KeyInterval[] | undefined> {
    const { series: of, filter } = this.#deps;
    for (const countMax of LABEL_COUNTS) {
      for (const condition of filter.labels) {
        const found = await this.#lookUp(condition, countMax);
        if (found !== undefined) return found.map((series) => seriesRowRange(of, series, series));
      }
    }
    return undefined;
  }

  /** @returns `undefined` if the condition has more labels. */
  async #lookUp(condition: LabelCondition, countMax: number): Promise<number[] | undefined> {
    const { rows, series, examined, turns } = this.#deps;
    const found: number[] = [];
    for (const range of labelRanges(series, condition)) {
      await turns.wait();
      for await (const batch of rows.scan({ ...range, limit: countMax + 1 - found.length })) {
        examined.keysExamined += batch.count;
        for (let at = 0; at < batch.count; at++) found.push(seriesOfKey(batch.key(at)));
      }
      if (found.length > countMax) return undefined;
    }
    return [...new Set(found)].toSorted((a, b) => a - b);
  }

  async *#admitted(ranges: readonly KeyInterval[]): AsyncGenerator<ListedSeries, void, undefined> {
    const { rows, filter, examined, turns } = this.#deps;
    for (const range of ranges) {
      await turns.wait();
      for await (const batch of rows.scan({ ...range, firstBatch: SERIES_AT_ONCE })) {
        examined.keysExamined += batch.count;
        for (let at = 0; at < batch.count; at++) {
          const metas = decodeMetas(batch.value(at));
          if (metas.length === 0 || metas.some((meta) => filter.admitsMeta(meta)))
            yield { series: seriesOfKey(batch.key(at)), isOneValue: isOneValue(metas) };
          await turns.wait();
        }
      }
    }
  }
}

/** A missing value is not the same as null here, because `distinct` tells them apart. */
function isOneValue(metas: Metas): boolean {
  if (metas.length <= 1) return metas.length === 1;
  if (metas.some(({ length }) => length === 0)) return false;
  const [first, ...others] = metas.map((meta) => decodeExact(meta));
  return others.every((other) => compareValues(first, other) === 0);
}
