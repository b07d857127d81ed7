/**
 * A union reads one plan for each branch of an `$or`, whose bounds come from that branch and the conditions around the `$or`.
 * If each plan gives the order of the query's sort, the plans are read side by side and merged, so a limit ends them all.
 * Otherwise they are read one after the other.
 */
import { ByteWriter } from "@kvs/codec";
import { type Entry } from "@kvs/txn";
import { idKeyOfEntry } from "../indexes/index-rows.ts";
import { invertFrom } from "../language/stored/scalar-key.ts";
import { type SortSpec } from "../language/sort/sort-spec.ts";
import { keyOfRow } from "../rows/rows.ts";
import { type RowView } from "../rows/row-access.ts";
import {
  type IndexPlan,
  MERGED_RANGES_MAX,
  type Plans,
  isIdIndex,
  productOf,
} from "./index-plan.ts";
import { type Intervals, complement, intersection } from "./intervals.ts";
import {
  MergingReader,
  type RowReader,
  type Rows,
  fieldOutside,
  fieldsEnd,
  readerOf,
} from "./range-reader.ts";

/** For each branch of an `$or`, the plans of which any one finds its documents. */
export type Branches = readonly (readonly IndexPlan[])[];

/** Each branch may walk the same keys, and about ten keys cost as much as one document. */
const OUTDOING_BRANCHES_MAX = 8;
/** Longer bounds of a field are not compared, because that cannot pause. */
const COMPARED_INTERVALS_MAX = 256;

/** Whether the plans are those of a union that gives the order of a sort. */
export function isMerged(plans: Plans): boolean {
  return plans.length > 1 && plans[0]!.sortPlaces !== undefined;
}

/** Whether the plans, one of each branch, can be merged. */
export function canMerge(plans: Plans): boolean {
  const streams = plans.reduce((sum, plan) => sum + productOf(plan.bounds, plan.mergedFields), 0);
  return streams <= MERGED_RANGES_MAX && plans.every(({ sortPlaces }) => sortPlaces !== undefined);
}

/** The plan of a branch for a union that is not merged. */
export function unmerged(plan: IndexPlan): IndexPlan {
  if (plan.sortPlaces === undefined) return plan;
  return { ...plan, isSorted: false, isReverse: false, mergedFields: 0, sortPlaces: undefined };
}

/**
 * Whether a union on the index of a plan is better than that plan, where estimates cannot tell.
 *
 * The plan of a whole `$or` bounds each field by what any branch allows. For `{due: {$lt: now}, lock: null}` or
 * `{lock: {$lt: then}}` it therefore fetches every document with `{due: null, lock: null}`, which no branch matches. Estimates
 * see neither what a test of keys leaves out, nor how far a plan reads before it reaches its limit.
 */
export function outdoes(
  branches: Branches,
  whole: IndexPlan,
  { sort, wanted }: { readonly sort: SortSpec; readonly wanted: number },
): boolean {
  if (whole.isExact || branches.length > OUTDOING_BRANCHES_MAX) return false;
  if (!whole.testsKeys && wanted === Infinity) return false;
  if (whole.bounds.some(({ length }) => length > COMPARED_INTERVALS_MAX)) return false;
  const plans = branches.flatMap(
    (own) => own.find(({ index }) => index.id === whole.index.id) ?? [],
  );
  if (plans.length < branches.length) return false;
  if (whole.isSorted && sort.length > 0 && !canMerge(plans)) return false;
  const narrowed = plans.map((plan) => narrowedFields(plan, whole));
  // Branches that narrow only one field have together the bounds of the whole.
  return narrowed.every(({ length }) => length > 0) && new Set(narrowed.flat()).size > 1;
}

/** The fields in which the bounds of a branch are narrower than those of the whole filter; none if it is wider in any. */
function narrowedFields({ bounds }: IndexPlan, whole: IndexPlan): number[] {
  const isNoWider = bounds.every(
    (own, field) => own.length <= COMPARED_INTERVALS_MAX && isPartOf(own, whole.bounds[field]!),
  );
  if (!isNoWider) return [];
  return [...bounds.keys()].filter((field) => !isPartOf(whole.bounds[field]!, bounds[field]!));
}

function isPartOf(part: Intervals, all: Intervals): boolean {
  return intersection(part, complement(all)).length === 0;
}

/** An entry of a merged union, with the plan that has read it. */
export interface BranchEntry extends Entry {
  readonly plan?: IndexPlan;
}

/**
 * Gives the entries of all plans as `BranchEntry`, in the order of the sort. A document comes once for each plan that has it.
 *
 * Between equal sort keys the id decides, in the direction of the first plan. That is the order of all ties if each plan
 * reads its ties in that order.
 */
export function mergedReaderOf(
  rows: RowView,
  plans: Plans,
  sort: SortSpec,
  firstRows: number,
): RowReader {
  const options = { firstRows: Math.ceil(firstRows / plans.length) };
  const readers = plans.map((plan): RowReader => {
    const reader = readerOf(rows, plan, options);
    const withPlan = (entries: Rows): BranchEntry[] | undefined =>
      entries?.map(({ key, value, version }) => ({ key, value, version, plan }));
    return { next: async () => withPlan(await reader.next()), close: () => reader.close() };
  });
  const idDirection = plans[0]!.isReverse ? -1 : 1;
  const keyOf = (entry: BranchEntry): Uint8Array => mergeKeyOf(entry, sort, idDirection);
  return new MergingReader(readers, { keyOf, isReverse: false }, firstRows);
}

/**
 * The keys of the sort's fields and of the id, each inverted if it descends in the result.
 *
 * An entry that fails the test of keys takes part, or a branch without matches would be read to its end before the first result.
 * But a branch has the order of the sort only within its bounds. So the key of such an entry ends before the field that fails,
 * and is then no greater than that of any match behind it.
 */
function mergeKeyOf(entry: BranchEntry, sort: SortSpec, idDirection: number): Uint8Array {
  const [{ key }, plan] = [entry, entry.plan!];
  const { fields } = plan.index;
  const failing = plan.testsKeys ? fieldOutside(key, plan) : -1;
  mergeKey.reset();
  for (const [at, place] of plan.sortPlaces!.entries()) {
    if (failing >= 0 && place >= failing) break;
    const { direction } = sort[at]!;
    const start = mergeKey.position;
    if (place === fields.length) mergeKey.bytes(idKeyOf(entry));
    else mergeKey.bytesOf(key, fieldsEnd(key, plan, place), fieldsEnd(key, plan, place + 1));
    if ((fields[place]?.order ?? 1) !== direction) invertFrom(mergeKey, start);
  }
  if (failing < 0) {
    const start = mergeKey.position;
    mergeKey.bytes(idKeyOf(entry));
    if (idDirection === -1) invertFrom(mergeKey, start);
  }
  return mergeKey.buffer.slice(0, mergeKey.position);
}

/** Each merge key is copied out of this writer within its call. */
const mergeKey = new ByteWriter();

function idKeyOf(entry: BranchEntry): Uint8Array {
  return isIdIndex(entry.plan!.index) ? keyOfRow(entry.key) : idKeyOfEntry(entry);
}
