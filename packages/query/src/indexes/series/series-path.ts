import type { Turns } from "@kvs/codec";
import type { PlanDescription } from "@kvs/protocol";
import type { AccessPath, ExplainedPath } from "../../plans/access-path.ts";
import { NO_COLLECTION } from "../../plans/describe-plan.ts";
import { hintedIndex } from "../../plans/hint.ts";
import type { Plans } from "../../plans/index-plan.ts";
import type { PlanReaderDependencies } from "../../plans/plan-reader.ts";
import type { PlannedQuery } from "../../plans/plan-search.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import type { Catalog } from "../catalog.ts";
import { SeriesFilter } from "./series-filter.ts";
import { seriesError } from "./series-options.ts";
import { type ReadOrder, SeriesReader } from "./series-reader.ts";
import type { Series } from "./series-rows.ts";
import { seriesView } from "./series-view.ts";

/** The one way to read a time series. Its indexes have no rows, so a hint is only checked. */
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
      const message = `${indexSearch.operator} needs the rows of an index, which a time series lacks; use another operator, or another collection`;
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
    const first = query.sort[0];
    const isByTime = first?.path.text === this.#series.timeField && first.score === undefined;
    const direction = isByTime ? first.direction : hint?.type === "natural" && hint.direction;
    this.#order = { isByTime, isReverse: direction === -1 };
    this.isSorted = first === undefined || isByTime;
  }

  get isScan(): boolean {
    const { fromMs, toMs, series } = this.#filter;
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
    const { fromMs, toMs, series } = this.#filter;
    const bounds = [[timeField, fromMs === -Infinity && toMs === Infinity ? "all" : "1 range"]];
    if (series !== undefined)
      bounds.push([metaField!, `${series.size} value${series.size === 1 ? "" : "s"}`]);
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
