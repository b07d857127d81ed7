/** How a transaction reads a time series without being in conflict with the packer. */
import { isKvsError } from "@kvs/env";
import type { RowFilter } from "@kvs/txn";
import type { CollectionView } from "../../plans/collection-view.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import { rowFilterOf } from "../../plans/row-filter.ts";
import { type ReadRows, pendingRange } from "../packed/pending-rows.ts";
import { changesOfRow, rowOfPoint } from "./points.ts";
import type { Series } from "./series-rows.ts";

/**
 * The rows for a query. A serializable transaction is then in conflict with a write of a point that the query's filter
 * matches, as the point was or as it becomes. By rule 4 of series-rows.ts, the rows appended since its snapshot have all these.
 *
 * @param plan `undefined` if the answer depends on every point.
 */
export function seriesView(
  { rows, catalogs }: CollectionView,
  { space }: Series,
  plan: QueryPlan | undefined,
): ReadRows {
  if (rows.readByPredicate === undefined) return rows;
  const filter = plan && rowFilterOf(plan, space);
  return rows.readByPredicate({
    range: pendingRange(space),
    deletedValue: (key) => catalogs.recentlyPacked.get(key),
    sizeBytes: filter?.sizeBytes ?? 0,
    matches: (key, value) => filter === undefined || changesMatch(filter, key, value),
  });
}

function changesMatch(filter: RowFilter, key: Uint8Array, value: Uint8Array): boolean {
  const matches = (point: Uint8Array | undefined): boolean =>
    point !== undefined && filter.matches(key, rowOfPoint(point));
  try {
    for (const { before, after } of changesOfRow(value))
      if (matches(before) || matches(after)) return true;
    return false;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return true;
  }
}
