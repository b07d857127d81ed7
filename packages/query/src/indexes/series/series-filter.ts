/** What the filter of a query says about a time series before any point is put together. */
import {
  type DocumentValue,
  Double,
  type Turns,
  bsonTypeOf,
  compareBytes,
  decodeExact,
  documentOf,
  encodeValueKey,
  isDate,
  typeKeyRange,
} from "@kvs/codec/internal";
import type { Bucket, FieldSummary } from "@kvs/series";
import type { Collation } from "../../language/collation/collation.ts";
import { compileUnindexed } from "../../language/filter/compile-filter.ts";
import type { ComparisonOperator, FilterNode } from "../../language/filter/filter-node.ts";
import { AT_ONCE_WORK_MAX, costOf } from "../../language/filter/sliced-filter.ts";
import { MAYBE, NO, YES } from "../../language/stored/stored-comparison.ts";
import { comparisonOf } from "../../plans/expression-bounds.ts";
import { conditionsOf } from "../../plans/field-bounds.ts";
import type { LabelCondition } from "./directory-rows.ts";
import { ARRAY_SERIES_END, type Series, isInMeta, seriesOf } from "./series-rows.ts";

/** Some points of a bucket, by their places in it, in ascending order. */
export interface Selection {
  readonly indexes: Uint16Array;
  /** Whether all of them are known to match. */
  readonly isDecided: boolean;
}

/** What is known of some points without decoding them. */
type Summaries = Pick<Bucket, "summaryOf">;

/** Each condition is tested on each bucket, within one turn. The others are left to the compiled filter. */
const CONDITIONS_MAX = 64;
/** A longer constant of a bucket is not decoded without a pause. */
export const CONSTANT_BYTES_MAX = 1024;

/**
 * Narrows a query in three steps: to a range of time and some series, which select keys; to buckets, by their bounds and
 * constants; and to points, by comparisons on single columns. No step drops a point that matches.
 */
export class SeriesFilter {
  /** No point outside [fromMs, toMs] matches. */
  readonly fromMs: number;
  readonly toMs: number;
  /** If the filter names values of `metaField`: their series. A point with an array there may match in any series. */
  readonly series: ReadonlySet<number> | undefined;
  /** Otherwise: the conditions by which the directory finds series, if there is one. */
  readonly labels: readonly LabelCondition[];
  readonly #metaField: string | undefined;
  readonly #collation: Collation | undefined;
  readonly #conditions: readonly FilterNode[];
  readonly #fields = new Map<FilterNode, FieldCondition>();

  /** Call `prepare` before `select`. */
  constructor(filter: FilterNode, collation: Collation | undefined, of: Series) {
    this.#collation = collation;
    this.#conditions = conditionsOf(filter);
    [this.fromMs, this.toMs] = timesOf(filter, of.timeField);
    const values = this.#conditions.map((node) => valuesAt(node, of.metaField)).find(Boolean);
    this.series = values && collation === undefined ? new Set(values.map(seriesOf)) : undefined;
    this.#metaField = of.metaField;
    const isLookedUp = of.hasDirectory && this.series === undefined;
    this.labels = isLookedUp ? labelConditions(this.#conditions, collation, of) : [];
  }

  async prepare(turns: Turns): Promise<void> {
    const left = this.#conditions.slice(0, CONDITIONS_MAX);
    for (let at = 0; at < left.length && at < CONDITIONS_MAX; at++) {
      const node = left[at]!;
      if (node.type === "not") left.push(node.filter);
      if ("filters" in node) left.push(...node.filters.slice(0, CONDITIONS_MAX));
      if (node.type !== "field") continue;
      const { matches, lists } = compileUnindexed(node, this.#collation);
      for (const list of lists) await list.indexInTurns(turns);
      const cost = costOf(node, lists, this.#collation);
      this.#fields.set(node, new FieldCondition(node, matches, cost));
    }
  }

  /** Whether an appended point may match, by its time and series alone. */
  admits({ timeMs, series }: { readonly timeMs: number; readonly series: number }): boolean {
    if (timeMs < this.fromMs || timeMs > this.toMs) return false;
    return this.series === undefined || series < ARRAY_SERIES_END || this.series.has(series);
  }

  /** Whether a point with this encoded meta value may match. A missing value has no bytes. */
  admitsMeta(value: Uint8Array): boolean {
    const meta: FieldSummary =
      value.length === 0 ? { type: "absent" } : { type: "constant", value };
    const known: Summaries = {
      summaryOf: ([name]) => (name === this.#metaField ? meta : { type: "unknown" }),
    };
    return this.#conditions.every((node) => this.#answer(node, known) !== NO);
  }

  /** @returns `undefined` if the bucket's bounds and constants rule out every point. Then no column was decoded. */
  select(bucket: Bucket): Selection | undefined {
    const open: FilterNode[] = [];
    for (const node of this.#conditions) {
      const answer = this.#answer(node, bucket);
      if (answer === NO) return undefined;
      if (answer === MAYBE) open.push(node);
    }
    let indexes: Uint16Array = new Uint16Array(bucket.count);
    for (let at = 0; at < indexes.length; at++) indexes[at] = at;
    let isDecided = true;
    for (const node of open) {
      const kept = this.#fields.get(node)?.narrow(bucket, indexes);
      if (kept === undefined) isDecided = false;
      else indexes = kept;
    }
    return { indexes, isDecided };
  }

  /** `YES` if every point of the bucket matches, `NO` if none does. */
  #answer(node: FilterNode, bucket: Summaries): number {
    if (node.type === "field") return this.#fields.get(node)?.answer(bucket) ?? MAYBE;
    if (node.type === "not") return YES - this.#answer(node.filter, bucket);
    if (!("filters" in node) || node.filters.length > CONDITIONS_MAX) return MAYBE;
    const answers = node.filters.map((each) => this.#answer(each, bucket));
    if (node.type === "and") return Math.min(YES, ...answers);
    return node.type === "or" ? Math.max(NO, ...answers) : YES - Math.max(NO, ...answers);
  }
}

/** The numbers or dates that pass a comparison. */
interface Range {
  readonly type: "number" | "date";
  readonly from: number;
  readonly to: number;
  readonly hasEnds: boolean;
}

/** A condition on one path. */
class FieldCondition {
  readonly #names: readonly string[];
  readonly #matches: ReturnType<typeof compileUnindexed>["matches"];
  readonly #cost: number;
  /** Present if a number or date passes the condition exactly when it lies in one of these. */
  readonly #ranges: readonly Range[] | undefined;
  /** Consecutive buckets are mostly of one series. */
  #latest: { depth: number; value: Uint8Array; answer: number } | undefined;

  constructor(
    node: FilterNode & { type: "field" },
    matches: ReturnType<typeof compileUnindexed>["matches"],
    cost: number,
  ) {
    this.#names = node.path.split(".");
    this.#matches = matches;
    this.#cost = cost;
    const ranges = comparisonsOf(node)?.map(({ operator, value }) => rangeOf(operator, value));
    const isFew = ranges !== undefined && ranges.length <= CONDITIONS_MAX;
    this.#ranges = isFew && ranges.every((range) => range !== undefined) ? ranges : undefined;
  }

  answer(bucket: Summaries): number {
    let summary: FieldSummary = { type: "unknown" };
    for (let depth = 1; depth <= this.#names.length; depth++) {
      summary = bucket.summaryOf(this.#names.slice(0, depth));
      if (summary.type === "absent") return this.#matches({}) ? YES : NO;
      if (summary.type === "constant") return this.#answerOfConstant(depth, summary.value);
    }
    if (!("min" in summary) || this.#ranges === undefined) return MAYBE;
    const { type, min, max, isComplete } = summary;
    const touched = this.#ranges.filter(
      (range) => range.type === type && overlaps(range, min, max),
    );
    if (touched.length === 0) return NO;
    const isWithin = touched.some(
      (range) => overlaps(range, min, min) && overlaps(range, max, max),
    );
    return isComplete && isWithin ? YES : MAYBE;
  }

  /** Keeps the points that match, in place. @returns `undefined` if the column cannot tell. */
  narrow(bucket: Bucket, indexes: Uint16Array): Uint16Array | undefined {
    const range = this.#ranges?.length === 1 ? this.#ranges[0] : undefined;
    const column = range && bucket.valuesOf(this.#names);
    if (range === undefined || column === undefined) return undefined;
    if ((column.type === "date") !== (range.type === "date")) return indexes.subarray(0, 0);
    const { values } = column;
    let count = 0;
    for (let at = 0; at < indexes.length; at++) {
      const value = values[indexes[at]!]!;
      if (overlaps(range, value, value)) indexes[count++] = indexes[at]!;
    }
    return indexes.subarray(0, count);
  }

  /** @param value What every point has at the first `depth` names of the path. */
  #answerOfConstant(depth: number, value: Uint8Array): number {
    if (value.length > CONSTANT_BYTES_MAX || value.length * this.#cost > AT_ONCE_WORK_MAX)
      return MAYBE;
    const latest = this.#latest;
    if (latest?.depth === depth && compareBytes(latest.value, value) === 0) return latest.answer;
    const document = this.#names
      .slice(0, depth)
      .reduceRight<DocumentValue>((inner, name) => documentOf([[name, inner]]), decodeExact(value));
    const answer = this.#matches(document as never) ? YES : NO;
    this.#latest = { depth, value: value.slice(), answer };
    return answer;
  }
}

function overlaps({ from, to, hasEnds }: Range, min: number, max: number): boolean {
  if (hasEnds) return max >= from && min <= to;
  // The infinite end of `$gt` and `$lt` belongs to the range.
  return from === Number.NEGATIVE_INFINITY ? min < to : max > from;
}

/** @returns `undefined` unless the operand is a date, or a finite number that a double holds. */
function rangeOf(operator: ComparisonOperator, operand: unknown): Range | undefined {
  const type = isDate(operand) ? "date" : "number";
  let value = operand instanceof Double ? operand.value : operand;
  if (isDate(operand)) value = operand.getTime();
  if (typeof value === "bigint" && Number.isSafeInteger(Number(value))) value = Number(value);
  if (typeof value !== "number" || !Number.isFinite(value)) return undefined;
  return {
    type,
    from: operator.startsWith("$lt") ? Number.NEGATIVE_INFINITY : value,
    to: operator.startsWith("$gt") ? Number.POSITIVE_INFINITY : value,
    hasEnds: operator !== "$gt" && operator !== "$lt",
  };
}

interface Comparison {
  readonly operator: ComparisonOperator;
  readonly value: DocumentValue | undefined;
}

/** The comparisons of a condition on one path, one of which must hold. */
function comparisonsOf(node: FilterNode): readonly Comparison[] | undefined {
  const test = node.type === "field" ? node.test : comparisonOf(node);
  if (test === undefined || ("expressions" in test && test.expressions.length > 0))
    return undefined;
  if ("values" in test) return test.values.map((value) => ({ operator: "$eq", value }));
  return "value" in test ? [test] : undefined;
}

function comparisonsAt(node: FilterNode, path?: string): readonly Comparison[] | undefined {
  const own = node.type === "field" ? node.path : comparisonOf(node)?.path;
  return own !== undefined && own === path ? comparisonsOf(node) : undefined;
}

/** The values of which a condition demands one at a path. */
function valuesAt(node: FilterNode, path?: string): (DocumentValue | undefined)[] | undefined {
  const comparisons = comparisonsAt(node, path);
  const isList = comparisons?.every(({ operator }) => operator === "$eq") === true;
  return isList && comparisons.length <= SERIES_MAX
    ? comparisons.map(({ value }) => value)
    : undefined;
}

/** Each of these costs a seek in each window. */
const SERIES_MAX = 256;

type KeyRange = LabelCondition["ranges"][number];

/** The paths whose labels one query reads, and the names in each. */
const LABEL_PATHS_MAX = 8;
const LABEL_NAMES_MAX = 16;
/** The types of operands that only a scalar of their own rank can match. Null also matches what is missing. */
const LABELED_TYPES: ReadonlySet<string> = new Set(
  "int long double decimal string date bool objectId binData".split(" "),
);

/** One condition for each path. A label stands for one scalar, so it must pass all comparisons on its path. */
function labelConditions(
  conditions: readonly FilterNode[],
  collation: Collation | undefined,
  of: Series,
): LabelCondition[] {
  const byPath = new Map<string, readonly KeyRange[]>();
  for (const node of conditions.slice(0, CONDITIONS_MAX)) {
    const path = node.type === "field" ? node.path : comparisonOf(node)?.path;
    if (path === undefined || !isInMeta(of, path) || path.split(".").length > LABEL_NAMES_MAX)
      continue;
    const ranges = keyRangesOf(node, collation);
    if (ranges === undefined) continue;
    const earlier = byPath.get(path);
    if (earlier === undefined) byPath.set(path, ranges);
    else if (ranges.length === 1) byPath.set(path, cutTo(earlier, ranges[0]!));
    else if (earlier.length === 1) byPath.set(path, cutTo(ranges, earlier[0]!));
  }
  return Array.from(byPath, ([path, ranges]) => ({ path, ranges })).slice(0, LABEL_PATHS_MAX);
}

/** The value keys of the scalars that may pass a condition, or `undefined` if other values may pass it too. */
function keyRangesOf(node: FilterNode, collation: Collation | undefined): KeyRange[] | undefined {
  const comparisons = comparisonsOf(node);
  if (comparisons === undefined || comparisons.length > SERIES_MAX) return undefined;
  const ranges: KeyRange[] = [];
  for (const { operator, value } of comparisons) {
    if (value === undefined || !LABELED_TYPES.has(bsonTypeOf(value))) return undefined;
    if (typeof value === "string" && collation !== undefined) return undefined;
    // An expression orders the values of all types.
    if (node.type !== "field" && operator !== "$eq") return undefined;
    const [key, { from, to }] = [encodeValueKey(value), typeKeyRange(value)];
    ranges.push([operator.startsWith("$lt") ? from : key, operator.startsWith("$gt") ? to : key]);
  }
  return ranges;
}

function cutTo(ranges: readonly KeyRange[], [least, greatest]: KeyRange): KeyRange[] {
  return ranges
    .map(([from, to]): KeyRange => [
      compareBytes(from, least) < 0 ? least : from,
      compareBytes(to, greatest) > 0 ? greatest : to,
    ])
    .filter(([from, to]) => compareBytes(from, to) <= 0);
}

type Times = readonly [fromMs: number, toMs: number];

/** A range that holds the time of every match. */
function timesOf(node: FilterNode, timeField: string): Times {
  const isAll = node.type === "and";
  const parts =
    node.type === "and" || node.type === "or"
      ? node.filters.map((each) => timesOf(each, timeField))
      : comparisonsAt(node, timeField)?.map(timesOfComparison);
  if (parts === undefined) return ALL_TIMES;
  let [fromMs, toMs] = isAll ? ALL_TIMES : [Infinity, -Infinity];
  for (const [from, to] of parts) {
    fromMs = isAll ? Math.max(fromMs, from) : Math.min(fromMs, from);
    toMs = isAll ? Math.min(toMs, to) : Math.max(toMs, to);
  }
  return [fromMs, toMs];
}

const ALL_TIMES: Times = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];

function timesOfComparison({ operator, value }: Comparison): Times {
  const range = rangeOf(operator, value);
  if (range?.type !== "date") return ALL_TIMES;
  return range.hasEnds ? [range.from, range.to] : [range.from + 1, range.to - 1];
}
