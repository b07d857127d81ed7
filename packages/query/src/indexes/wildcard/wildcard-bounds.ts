/**
 * The bounds of the value in the entries of one path. `FieldSearch` finds them as for an ordered index. That index would also
 * have entries for missing fields and for whole objects and arrays, so conditions that need those are kept from it.
 */
import { type DocumentValue, encodeValueKey, typeKeyRange } from "@kvs/codec/internal";
import type { FilterNode, ValueTest } from "../../language/filter/filter-node.ts";
import type { FieldBounds, FieldSearch } from "../../plans/field-bounds.ts";
import {
  ALL,
  type Interval,
  type Intervals,
  intersection,
  merged,
  point,
  stringOf,
  successor,
  union,
} from "../../plans/intervals.ts";
import { SOME_ARRAY } from "./wildcard-rows.ts";

/** Longer bounds are widened to this length. With the path and short leading fields, they then fit the ordered part of a key. */
const BOUND_BYTES_MAX = 512;

/** The keys of the values for which `SOME_OBJECT` and `SOME_ARRAY` stand. */
const REPLACED: Intervals = union([keysAbove({}), keysAbove([])]);
const NESTED_ARRAY = point(stringOf(encodeValueKey(SOME_ARRAY)));

/** Tests that never hold for a missing field. */
const NEEDS_VALUE: ReadonlySet<ValueTest["type"]> = new Set([
  "regex",
  "mod",
  "bits",
  "type",
  "size",
  "elemMatch",
]);
const ANY_VALUE: FieldBounds = { intervals: ALL, isExact: false, isPresent: true };

/**
 * @param decided Gets the conditions that hold for the document of each entry within the bounds.
 * @returns `undefined` if a document without an entry at the path may match.
 */
export function boundsOfValue(
  path: string,
  conditions: readonly FilterNode[],
  search: FieldSearch,
  decided: FilterNode[],
): FieldBounds | undefined {
  const testOf = (node: FilterNode): ValueTest["type"] | undefined =>
    node.type === "field" && node.path === path ? node.test.type : undefined;
  const answerable = conditions.filter((node) => canAnswer(search.ofAll([node], [])));
  const needsValue = conditions.some((node) => NEEDS_VALUE.has(testOf(node)!));
  const exact: FilterNode[] = [];
  const bounds = search.ofAll(answerable, exact) ?? (needsValue ? ANY_VALUE : undefined);
  // A search that runs out of steps looks at fewer conditions than it did above.
  if (!canAnswer(bounds)) return undefined;
  const intervals = shortened(bounds.intervals);
  if (intervals === bounds.intervals) decided.push(...exact);
  // An entry of an ordered index may stand for a missing field, but an entry of a wildcard index never does.
  decided.push(...conditions.filter((node) => testOf(node) === "exists"));
  return { ...bounds, intervals, hasPlaceholders: intersection(intervals, REPLACED).length > 0 };
}

/** Bounds that also hold the entries of arrays within arrays, in which a position may lead to any value. */
export function withNestedArrays(bounds: FieldBounds): FieldBounds {
  const { intervals } = bounds;
  if (intervals === ALL) return bounds;
  const before = intervals.findLastIndex(({ from }) => from <= NESTED_ARRAY.from);
  return { ...bounds, intervals: merged(intervals.toSpliced(before + 1, 0, NESTED_ARRAY)) };
}

/** Whether the bounds need no entry of a missing field, and treat all values alike for which one placeholder stands. */
function canAnswer(bounds: FieldBounds | undefined): bounds is FieldBounds {
  if (bounds?.isPresent !== true) return false;
  return intersection(bounds.intervals, REPLACED).every(({ from, to }) =>
    REPLACED.some((whole) => whole.from === from && whole.to === to),
  );
}

/** @returns The same array if no bound is too long. */
function shortened(intervals: Intervals): Intervals {
  if (!intervals.some(isLong)) return intervals;
  return merged(intervals.map((interval) => (isLong(interval) ? widened(interval) : interval)));
}

function isLong({ from, to }: Interval): boolean {
  return Math.max(from.length, to.length) > BOUND_BYTES_MAX;
}

function widened({ from, to }: Interval): Interval {
  return {
    from: from.slice(0, BOUND_BYTES_MAX),
    to: to.length > BOUND_BYTES_MAX ? successor(to.slice(0, BOUND_BYTES_MAX)) : to,
    isPoint: false,
  };
}

/** The keys of the greater values of the same type. */
function keysAbove(value: DocumentValue): Interval {
  const from = successor(stringOf(encodeValueKey(value)));
  return { from, to: stringOf(typeKeyRange(value).to), isPoint: false };
}
