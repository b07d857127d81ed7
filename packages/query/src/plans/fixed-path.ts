import type { Turns } from "@kvs/codec";
import type { Catalog } from "../indexes/catalog.ts";
import { SeriesPath } from "../indexes/series/series-path.ts";
import type { AccessPath } from "./access-path.ts";
import type { PlannedQuery } from "./plan-search.ts";
import type { QueryPlan } from "./query-plan.ts";

/**
 * Chooses how a query reads a collection, by the type of that collection. A time series has one path, which leaves the planner
 * no choice. The result is `undefined` for an ordinary collection, whose path depends on its indexes.
 */
export function fixedPathOf(
  catalog: Catalog,
  plan: QueryPlan,
  query: PlannedQuery,
  turns: Turns,
): AccessPath | undefined {
  return catalog.series && new SeriesPath(catalog, plan, query, turns);
}
