import { type Turns, compareBytes } from "@kvs/codec";
import type { PlanDescription } from "@kvs/protocol";
import type { SortField } from "../../language/sort/sort-spec.ts";
import type { AccessPath, ExplainedPath } from "../../plans/access-path.ts";
import { NO_COLLECTION } from "../../plans/describe-plan.ts";
import { type Hint, hintedIndex } from "../../plans/hint.ts";
import type { Plans } from "../../plans/index-plan.ts";
import type { PlanReaderDependencies } from "../../plans/plan-reader.ts";
import type { Groups, PlannedQuery } from "../../plans/plan-search.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import type { Catalog } from "../catalog.ts";
import { SeriesFilter } from "./series-filter.ts";
import { seriesError } from "./series-options.ts";
import { type End, type ReadOrder, SeriesReader } from "./series-reader.ts";
import { type Series, isInMeta } from "./series-rows.ts";
import { seriesView } from "./series-view.ts";

/** Groups that tell `$last` alone from `$first` and `$last`. An index finds both ends at once, but a time series does not. */
export interface GroupEnds extends Groups {
  readonly readsFirst: boolean;
}

/** The one way to read a time series. Its directory does the work of its indexes, so a hint is only checked. */
export class SeriesPath implements AccessPath {
  readonly plans: Plans = [];
  /** How many buckets had columns decoded or counted, and how many of the others were looked at. */
  readonly buckets: { read: number; skipped: number } = { read: 0, skipped: 0 };
  readonly isSorted: boolean;
  readonly #series: Series;
  readonly #plan: QueryPlan;
  readonly #filter: SeriesFilter;
  readonly #order: ReadOrder;
  readonly #turns: Turns;

  /** @throws {KvsError} `QUERY_BAD_HINT`; `BAD_OPTION` for an operator that needs an index. */
  constructor(catalog: Catalog, plan: QueryPlan, query: PlannedQuery, turns: Turns) {
    const { hint, indexSearch } = plan;
    if (indexSearch !== undefined) {
      const message =
        `${indexSearch.operator} is not supported on a time series, which stores no index entries; ` +
        "use another operator or another collection";
      throw seriesError(message, indexSearch.operator === "$text" ? 27 : 291);
    }
    if (hint !== undefined && hint.type !== "natural") {
      const named = catalog.indexes.map(({ definition }) => definition);
      hintedIndex(hint, named);
    }
    this.#series = catalog.series!;
    this.#plan = plan;
    this.#turns = turns;
    this.#filter = new SeriesFilter(query.filter, query.collation, this.#series);
    this.#order = orderOf(query, hint, this.#series);
    this.isSorted = query.sort.length === 0 || this.#order.isByTime;
  }

  get isScan(): boolean {
    const { fromMs, toMs, series, labels } = this.#filter;
    if (labels.length > 0 || this.#order.ends !== undefined) return false;
    return series === undefined && fromMs === -Infinity && toMs === Infinity;
  }

  open(deps: PlanReaderDependencies): SeriesReader {
    return new SeriesReader({
      ...deps,
      rows: seriesView(deps.view, this.#series, this.#plan),
      series: this.#series,
      filter: this.#filter,
      order: this.#order,
      turns: this.#turns,
      buckets: this.buckets,
    });
  }

  describe(): PlanDescription {
    const { timeField, metaField } = this.#series;
    const { fromMs, toMs, series, labels } = this.#filter;
    const bounds = [[timeField, fromMs === -Infinity && toMs === Infinity ? "all" : "1 range"]];
    if (series !== undefined) bounds.push([metaField!, counted(series.size, "value")]);
    for (const { path, ranges } of labels) {
      const isList = ranges.every(([from, to]) => compareBytes(from, to) === 0);
      bounds.push([path, counted(ranges.length, isList ? "value" : "range")]);
    }
    const { isReverse } = this.#order;
    const read = { index: "buckets", bounds: Object.fromEntries(bounds), isReverse };
    return {
      ...NO_COLLECTION,
      ...(!this.isScan && { type: "index", reads: [read] }),
      sortsDocuments: !this.isSorted,
    };
  }

  async explain(): Promise<ExplainedPath> {
    return { plan: this.describe(), rejectedPlans: [], isCached: false, buckets: this.buckets };
  }
}

function orderOf(query: PlannedQuery, hint: Hint | undefined, of: Series): ReadOrder {
  const natural = hint?.type === "natural" ? hint.direction : undefined;
  const ends = of.hasDirectory && natural === undefined ? endsOf(query, of) : undefined;
  if (ends !== undefined) return { isByTime: false, isReverse: false, ends };
  const byTime = directionInTime(query.sort[0], of);
  return { isByTime: byTime !== undefined, isReverse: (byTime ?? natural) === -1, ends };
}

/** `undefined` unless this field of a sort is the time. */
function directionInTime(field: SortField | undefined, { timeField }: Series): number | undefined {
  return field?.path.text === timeField && field.score === undefined ? field.direction : undefined;
}

/**
 * The ends of each series that are enough for the caller, if it groups by the meta value or a part of it. All points of a
 * series then fall into one group and agree in the meta fields of the order, so the time decides among them.
 */
function endsOf(query: PlannedQuery, of: Series): readonly End[] | undefined {
  if (query.isDistinct) return isInMeta(of, query.paths![0]!) ? ["latest"] : undefined;
  const groups: (Groups & Partial<GroupEnds>) | undefined = query.groups;
  if (groups === undefined || !isInMeta(of, groups.path)) return undefined;
  const { order = query.sort, wantsFirst, wantsLast, readsFirst = wantsFirst } = groups;
  if (!wantsFirst) return ["latest"];
  const deciding = order.find(({ path }) => !isInMeta(of, path.text));
  const direction = directionInTime(deciding, of);
  if (direction === undefined) return undefined;
  if (readsFirst && wantsLast) return ["earliest", "latest"];
  return readsFirst === (direction === 1) ? ["earliest"] : ["latest"];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
