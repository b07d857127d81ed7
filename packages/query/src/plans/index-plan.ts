import { type KeyInterval } from "@kvs/txn";
import { SPACE_BYTES } from "../rows/rows.ts";
import { parsePath } from "../language/document-path.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import type { IndexField, IndexLayout } from "../indexes/index-kind.ts";
import { cutKeyFlag, multikeyFlag } from "../indexes/index-rows.ts";
import { ORDER_FIELDS } from "../indexes/natural/order-index.ts";
import type { FieldBounds, FieldSearch } from "./field-bounds.ts";
import { ALL, type Intervals, mirrored } from "./intervals.ts";

/**
 * Entries in the order of some fields, as the planner sees them: an ordered index, or the documents themselves as the index
 * `_id_`. A kind may also describe one part of an index in this way. A part that lacks documents must be `isSparse`.
 */
export interface PlannedIndex extends Pick<
  IndexLayout,
  "name" | "space" | "isUnique" | "isSparse" | "partial" | "collation"
> {
  /** Flags and choices are remembered under it. It is the space of a whole index, and a text for a part. */
  readonly id: number | string;
  readonly fields: readonly PlannedField[];
  readonly flagRows: readonly FlagRow[];
}

export interface PlannedField extends IndexField {
  /**
   * Takes the place of `search.ofAll`, for a field whose bounds the kind sets itself, or whose entries can answer only some
   * of the conditions.
   */
  readonly findBounds?: (
    search: FieldSearch,
    conditions: readonly FilterNode[],
    decided: FilterNode[],
  ) => FieldBounds | undefined;
}

/** A row whose existence says that a field has met an array. Without a field, it says that a key was cut. */
export interface FlagRow {
  readonly key: Uint8Array;
  readonly field: number | undefined;
}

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
  /** Whether entries with long keys, or those of `tiedFields`, may break that order among each other: see `Step.run`. */
  readonly hasUnorderedRuns: boolean;
  /** Set if so many fields give the order of a paged query, but its ties do not come in the order of their ids. */
  readonly tiedFields?: number | undefined;
  /** Where a later page begins. It holds only while the plan `isSorted`. */
  readonly start?: PageStart | undefined;
  /** For that order, the points of so many fields are read side by side, and merged. */
  readonly mergedFields: number;
  /**
   * Set for a branch of an `$or` that can be merged with others: for each field of the sort, its place among the fields of
   * the index. The place behind the last field is that of the id.
   */
  readonly sortPlaces?: readonly number[] | undefined;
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
  /** Whether each document comes with its `position`: see `positionScanOf`. */
  readonly readsPositions?: boolean;
}

/** What the keys of the first entries of a page begin with, behind the merged fields. Bytes are strings, as in intervals.ts. */
export interface PageStart {
  readonly fields: string;
  readonly id?: string;
  /** True if the page begins beyond those entries instead. */
  readonly isExcluded?: boolean;
}

/** The documents that any of the plans finds, each once. Most queries have one plan. */
export type Plans = readonly IndexPlan[];

/** Ranges that are merged for a sort. Each holds a batch of entries. */
export const MERGED_RANGES_MAX = 200;

const ID_INDEX_NAME = "_id_";
const ID_FIELDS: readonly IndexField[] = [{ path: parsePath("_id"), order: 1 }];
const NO_FLAG_ROWS: readonly FlagRow[] = [];

/** All entries of an index, with the flags of index-rows.ts. */
export function plannedIndex(index: IndexLayout): PlannedIndex {
  const { name, space, fields, isUnique, isSparse, partial, collation } = index;
  const flagRows = [
    ...fields.map((_, field) => ({ key: multikeyFlag(index, field), field })),
    { key: cutKeyFlag(index), field: undefined },
  ];
  return { id: space, name, space, fields, isUnique, isSparse, partial, collation, flagRows };
}

/** The documents of a collection, as an index. */
export function idIndex(space: number): PlannedIndex {
  return {
    id: space,
    name: ID_INDEX_NAME,
    space,
    fields: ID_FIELDS,
    isUnique: true,
    isSparse: false,
    partial: undefined,
    collation: undefined,
    flagRows: NO_FLAG_ROWS,
  };
}

/** The entries in this space, which lead to all documents in the order of their insertion. */
export function orderIndex(space: number): PlannedIndex {
  return { ...idIndex(space), fields: ORDER_FIELDS };
}

/** The plan that reads every document and decides nothing. */
export function scanOf(index: PlannedIndex): IndexPlan {
  return {
    index,
    bounds: [ALL],
    rangeFields: 1,
    rangeCount: 1,
    testsKeys: false,
    isLookup: false,
    isReverse: false,
    isSorted: false,
    hasUnorderedRuns: false,
    mergedFields: 0,
    isExact: false,
    hasRepeats: false,
    isCovered: false,
    needsId: false,
    skippedField: undefined,
  };
}

/**
 * Returns a scan that finds the documents of a scan in insertion order, but by `_id`, which needs
 * no lookup for each document. The caller restores the order from their positions. Documents that
 * share a position come in the same order in both scans.
 *
 * @param space The space of the collection.
 */
export function positionScanOf({ isExact, isReverse }: IndexPlan, space: number): IndexPlan {
  return { ...scanOf(idIndex(space)), isExact, isReverse, readsPositions: true };
}

/** Whether a plan reads all documents in insertion order, or in its reverse. */
export function isOrderScan({ index }: IndexPlan): boolean {
  return index.fields === ORDER_FIELDS;
}

export function isIdIndex({ fields }: PlannedIndex): boolean {
  return fields === ID_FIELDS;
}

/** Whether a plan reads less than all documents. */
export function isBounded({ bounds, index }: IndexPlan): boolean {
  return bounds[0] !== ALL || index.isSparse || index.partial !== undefined;
}

/** Whether a plan reads all documents in the order of their ids or of their insertion, or in its reverse. */
export function isScan(plan: IndexPlan): boolean {
  return (isIdIndex(plan.index) && !isBounded(plan)) || isOrderScan(plan);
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

export function rowKeyOf(space: number, key: string): Uint8Array {
  const row = new Uint8Array(SPACE_BYTES + key.length);
  for (let at = 0; at < SPACE_BYTES; at++) row[at] = space >>> (24 - 8 * at);
  for (let at = 0; at < key.length; at++) row[SPACE_BYTES + at] = key.charCodeAt(at);
  return row;
}
