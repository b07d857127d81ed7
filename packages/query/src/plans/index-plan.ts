import { type KeyInterval } from "@kvs/txn";
import { SPACE_BYTES } from "../rows/rows.ts";
import { parsePath } from "../language/document-path.ts";
import { type Index, type IndexField } from "../indexes/index-definition.ts";
import { ALL, type Intervals, mirrored } from "./intervals.ts";

/** What the planner reads of an index. The documents themselves are the index `_id_`. */
export type PlannedIndex = Pick<
  Index,
  "name" | "space" | "fields" | "isUnique" | "isSparse" | "partial" | "collation"
>;

/** One way to read one index. */
export interface IndexPlan {
  readonly index: PlannedIndex;
  /** By field; `ALL` where the filter says nothing. */
  readonly bounds: readonly Intervals[];
  /** The ranges that are read are the product of the bounds of so many fields. All but the last have only points. */
  readonly rangeFields: number;
  readonly rangeCount: number;
  /** Whether later fields have bounds, which are tested in each key. */
  readonly testsKeys: boolean;
  /** Whether each range is one whole key. */
  readonly isLookup: boolean;
  readonly isReverse: boolean;
  /** Whether documents come in the order of the query's sort, if it has one. */
  readonly isSorted: boolean;
  /** Whether entries with long keys may break that order among each other: see `Step.run`. */
  readonly hasUnorderedRuns: boolean;
  /** For that order, the points of so many fields are read side by side, and merged. */
  readonly mergedFields: number;
  /** Whether the document of each entry within the bounds matches. */
  readonly isExact: boolean;
  /** Whether a document may have several entries within the bounds. */
  readonly hasRepeats: boolean;
  /** Whether the query needs nothing but fields of the index. */
  readonly isCovered: boolean;
  /** Whether such a query needs the `_id`, too. */
  readonly needsId: boolean;
  /** For `distinct` and for groups: the first entry, or that and the last, is enough for each value of this field. */
  readonly skippedField: number | undefined;
}

/** The documents that any of the plans finds, each once. Most queries have one plan. */
export type Plans = readonly IndexPlan[];

const ID_INDEX_NAME = "_id_";
const ID_FIELDS: readonly IndexField[] = [{ path: parsePath("_id"), order: 1 }];

/** The documents of a collection, as an index. */
export function idIndex(space: number): PlannedIndex {
  const [name, fields] = [ID_INDEX_NAME, ID_FIELDS];
  return {
    name,
    space,
    fields,
    isUnique: true,
    isSparse: false,
    partial: undefined,
    collation: undefined,
  };
}

export function isIdIndex({ fields }: PlannedIndex): boolean {
  return fields === ID_FIELDS;
}

/** Whether a plan reads less than all documents. */
export function isBounded({ bounds, index }: IndexPlan): boolean {
  return bounds[0] !== ALL || index.isSparse || index.partial !== undefined;
}

/** Whether a plan reads all documents in the order of their ids, or its reverse. */
export function isScan(plan: IndexPlan): boolean {
  return isIdIndex(plan.index) && !isBounded(plan);
}

/** How many ranges the first `fields` of some bounds give. */
export function productOf(bounds: readonly Intervals[], fields: number): number {
  let product = 1;
  for (let field = 0; field < fields; field++) product *= bounds[field]!.length;
  return product;
}

/** The row keys of a plan's range. Ranges are numbered in the order in which the plan reads them. */
export function rangeAt(plan: IndexPlan, number: number): KeyInterval {
  const { index, bounds, rangeFields } = plan;
  let [from, to] = ["", ""];
  for (let field = rangeFields - 1, left = number; field >= 0; field--) {
    const intervals = bounds[field]!;
    const descends = index.fields[field]!.order === -1;
    const place = left % intervals.length;
    left = (left - place) / intervals.length;
    const ascending =
      intervals[descends === plan.isReverse ? place : intervals.length - 1 - place]!;
    const interval = descends ? mirrored(ascending) : ascending;
    from = interval.from + from;
    to = field === rangeFields - 1 ? interval.to : interval.from + to;
  }
  return { gte: rowKeyOf(index.space, from), lt: rowKeyOf(index.space, to) };
}

function rowKeyOf(space: number, key: string): Uint8Array {
  const row = new Uint8Array(SPACE_BYTES + key.length);
  for (let at = 0; at < SPACE_BYTES; at++) row[at] = space >>> (24 - 8 * at);
  for (let at = 0; at < key.length; at++) row[SPACE_BYTES + at] = key.charCodeAt(at);
  return row;
}
