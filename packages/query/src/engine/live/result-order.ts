/**
 * The order of a live result. A query sorts stably, so documents with equal sort keys come in the order in which its plan
 * reads them: by the remaining fields of the index, and then by `_id` or by insertion, forwards or backwards. A live query
 * takes that order from the plan of its latest run, so that it places a new document where a fresh query would.
 */
import { type AnyDocument, ByteWriter } from "@kvs/codec";
import { follow } from "../../indexes/index-keys.ts";
import { FIELDS_BYTES_MAX, ID_BYTES_MAX, writeFieldKey } from "../../indexes/index-rows.ts";
import { ORDER_FIELDS } from "../../indexes/natural/order-index.ts";
import { isArray } from "../../language/filter/value-kind.ts";
import { type SortKey, compareSortKeys } from "../../language/sort/sort-key.ts";
import { type SortField, type SortSpec } from "../../language/sort/sort-spec.ts";
import { type IndexPlan, type Plans, isIdIndex } from "../../plans/index-plan.ts";
import { type QueryPlan } from "../../plans/query-plan.ts";
import { isMerged } from "../../plans/union-plans.ts";

export interface ResultOrder {
  readonly sort: SortSpec;
  /** The fields of the index that decide between equal sort keys. */
  readonly ties: SortSpec;
  /** Whether the order of insertion decides next. Otherwise the `_id` does. */
  readonly isByInsertion: boolean;
  readonly isReverse: boolean;
  /** Present if the entries of an index give the order of ties. */
  readonly entriesOf?: IndexPlan;
}

/** What decides where a document stands. */
export interface Place {
  readonly sortKey: SortKey;
  readonly tieKey: SortKey;
  /** Its number in the order of insertion; 0 where that does not count. */
  readonly sequence: number;
  /** The key of its `_id`, one character for each byte. */
  readonly key: string;
}

/**
 * @param plans Those that the query has run with.
 * @returns `undefined` if the place of a document does not follow from the document alone.
 */
export function orderOf(
  { sort, indexSearch, hint }: QueryPlan,
  plans: Plans | undefined,
): ResultOrder | undefined {
  if (indexSearch !== undefined) return undefined;
  const byId = { sort, ties: [], isByInsertion: false, isReverse: false };
  if (plans === undefined) return byId;
  // A hint limits the result to the documents that its index has.
  if (
    hint !== undefined &&
    plans.some(({ index }) => index.isSparse || index.partial !== undefined)
  )
    return undefined;
  const hasNoTies = sort.some(({ path, collation }) => path.text === "_id" && !collation);
  if (hasNoTies) return byId;
  const plan = plans[0]!;
  const { isReverse } = plan;
  if (plans.length > 1)
    return mergesTiesById(plans, sort) ? { ...byId, isReverse, entriesOf: plan } : undefined;
  const isByInsertion = plan.index.fields === ORDER_FIELDS;
  if (isByInsertion || isIdIndex(plan.index)) return { ...byId, isByInsertion, isReverse };
  const ties = tieFieldsOf(plan, sort);
  return ties && { ...byId, ties, isReverse, entriesOf: plan };
}

function mergesTiesById(plans: Plans, sort: SortSpec): boolean {
  const readsTiesById = (plan: IndexPlan): boolean =>
    plan.isReverse === plans[0]!.isReverse && tieFieldsOf(plan, sort)?.length === 0;
  return isMerged(plans) && plans.every(readsTiesById);
}

function tieFieldsOf(plan: IndexPlan, sort: SortSpec): SortSpec | undefined {
  const ties: SortField[] = [];
  for (const [at, field] of plan.index.fields.entries()) {
    const { path, order } = field;
    if (isEqualAmongTies(plan, at, sort)) continue;
    if (order === "hashed" || field.findBounds !== undefined || path.text.includes("$"))
      return undefined;
    const collation = field.ignoresCollation === true ? undefined : plan.index.collation;
    const direction = (order === 1) === plan.isReverse ? -1 : 1;
    ties.push({ path, direction, ...(collation && { collation }) });
  }
  return ties;
}

/** Whether a field of the index does not tell documents with equal sort keys apart. */
function isEqualAmongTies(plan: IndexPlan, field: number, sort: SortSpec): boolean {
  if (isFixed(plan, field)) return true;
  const { text } = plan.index.fields[field]!.path;
  return plan.isSorted && sort.some(({ path }) => path.text === text);
}

/** Whether a field of the index has one value within each range that the plan reads and merges. */
function isFixed(plan: IndexPlan, field: number): boolean {
  const bounds = plan.bounds[field]!;
  return field < plan.mergedFields || (bounds.length === 1 && bounds[0]!.isPoint);
}

/** An index cuts a long `_id`, and orders such entries by a digest. @param key As `Place.key`. */
export function hasCutId(key: string, { entriesOf }: ResultOrder): boolean {
  return entriesOf !== undefined && key.length > ID_BYTES_MAX;
}

/**
 * Whether the fields of a document may not tell its place among ties. An index cuts long fields as it cuts a long `_id`. An
 * array has an entry for each element, and which of them a plan meets first depends on its bounds.
 *
 * @param document It needs only the members that the order reads.
 */
export function hasUnorderedTies(document: AnyDocument, { ties, entriesOf }: ResultOrder): boolean {
  if (entriesOf === undefined || ties.length === 0) return false;
  const { index, bounds } = entriesOf;
  const writer = new ByteWriter({ initialBytes: 64 });
  let fixedBytes = 0;
  for (const [at, { path }] of index.fields.entries()) {
    const { value } = follow(document, path.names, 0);
    if (isFixed(entriesOf, at))
      fixedBytes += Math.max(0, ...bounds[at]!.map(({ from }) => from.length));
    else if (isArray(value)) return true;
    else writeFieldKey(writer, index, at, value);
  }
  return fixedBytes + writer.position > FIELDS_BYTES_MAX;
}

/** Negative if `left` comes first. Only two places of one document can be equal. */
export function comparePlaces(left: Place, right: Place, order: ResultOrder): number {
  const byFields =
    compareSortKeys(left.sortKey, right.sortKey, order.sort) ||
    compareSortKeys(left.tieKey, right.tieKey, order.ties);
  if (byFields !== 0) return byFields;
  const byRow = left.sequence - right.sequence || compareKeys(left.key, right.key);
  return order.isReverse ? -byRow : byRow;
}

function compareKeys(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
