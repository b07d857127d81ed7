/**
 * Sorts the names within the values of `metaField`, as MongoDB does. Some languages write a map in any order, and each order
 * would be a series of its own.
 *
 * MongoDB leaves the values in a filter as they are, so a program there does not find the value that it has written. Here they
 * are sorted too, in every filter that selects stored points. Expressions and later stages may have computed what they compare,
 * so their values stay as they are written.
 */
import { withSortedNames } from "@kvs/codec/internal";
import { compileUnindexed } from "../../language/filter/compile-filter.ts";
import type { FilterNode, ValueTest } from "../../language/filter/filter-node.ts";
import { type DocumentSource, catalogOfSource } from "../../plans/collection-view.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import { type Series, isInMeta } from "./series-rows.ts";

/** The plan for the collection of this source. It is a promise only if the filter has unsorted names, and may meet a time series. */
export function planForSource(
  plan: QueryPlan,
  source: DocumentSource,
): QueryPlan | Promise<QueryPlan> {
  if (plan.decoding === "plain" || sortedFilter(plan.filter, () => true) === plan.filter)
    return plan;
  const isSeries = source.isSeries?.() ?? false;
  return isSeries === false ? plan : planAfterLook(plan, source, isSeries);
}

async function planAfterLook(
  plan: QueryPlan,
  source: DocumentSource,
  isSeries: boolean | Promise<boolean>,
): Promise<QueryPlan> {
  const series = (await isSeries) ? (await catalogOfSource(source))?.series : undefined;
  return series === undefined ? plan : planForSeries(plan, series);
}

/** The plan whose filter has the values of `metaField` as this time series stores them. */
export function planForSeries(plan: QueryPlan, series: Series): QueryPlan {
  if (!series.hasDirectory) return plan;
  const filter = sortedFilter(plan.filter, (path) => isInMeta(series, path));
  if (filter === plan.filter) return plan;
  return { ...plan, filter, ...compileUnindexed(filter, plan.collation, plan.scope) };
}

function sortedFilter(node: FilterNode, isSorted: (path: string) => boolean): FilterNode {
  if ("filters" in node) {
    const filters = mapped(node.filters, (each) => sortedFilter(each, isSorted));
    return withMember(node, "filters", filters);
  }
  if (node.type === "not") return withMember(node, "filter", sortedFilter(node.filter, isSorted));
  if (node.type === "element" || (node.type === "field" && isSorted(node.path)))
    return withMember(node, "test", sortedTest(node.test));
  return node;
}

function sortedTest(test: ValueTest): ValueTest {
  if (test.type === "compare") return withMember(test, "value", withSortedNames(test.value));
  if (test.type === "in") return withMember(test, "values", mapped(test.values, withSortedNames));
  if (test.type !== "elemMatch") return test;
  const filter = sortedFilter(test.filter, () => true);
  return withMember(test, "filter", filter);
}

/** Copies the object only if the member changes. */
function withMember<T, Name extends keyof T>(object: T, name: Name, member: T[Name]): T {
  return Object.is(object[name], member) ? object : { ...object, [name]: member };
}

/** Copies the list only if an item changes. */
function mapped<T>(items: readonly T[], change: (item: T) => T): readonly T[] {
  const changed = items.map((item) => change(item));
  return changed.every((item, at) => Object.is(item, items[at])) ? items : changed;
}
