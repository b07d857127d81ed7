/**
 * Which index would let a query examine or sort less. It has the fields that the filter compares for equality, then those
 * of the sort, then one with a range: the entries that match are then next to each other, and in order.
 *
 * The advice has two steps, because a list of slow queries is read long after they ran. `wantedIndexes` judges the query,
 * and `adviceAmong` leaves out the indexes that its collection has by then.
 */
import { type IndexAdvice, type PlanDescription } from "@kvs/protocol";
import { type Index } from "../indexes/index-kind.ts";
import { type FilterNode, type ValueTest } from "../language/filter/filter-node.ts";
import { type WantedIndex } from "../rows/slow-query-table.ts";
import { comparisonOf } from "./expression-bounds.ts";
import { conditionsOf } from "./field-bounds.ts";
import { type Examined } from "./plan-reader.ts";
import { type PlannedQuery } from "./plan-search.ts";
import { regexPrefix } from "../language/filter/regex-prefix.ts";

/** A query that examines fewer times what it needs gains little from a better index. */
const WASTE_FACTOR = 4;
/** The planner prefers a scan to an index that leads to more than an eighth of the documents. */
const SCAN_WASTE_FACTOR = 8;
/** Sorting fewer documents is not worth an index. */
const SORTED_MIN = 100;
const FIELDS_MAX = 8;
/** Each branch of an `$or` needs an index, and each index slows writes. */
const BRANCHES_MAX = 4;
const PATH_CHARACTERS_MAX = 200;

/**
 * One index, or one for each branch of an `$or`. The list is empty if the plan has wasted little, or no index can help.
 *
 * @param neededCount The documents that the query has returned, counted or skipped.
 */
export function wantedIndexes(
  query: Pick<PlannedQuery, "filter" | "sort" | "collation">,
  plan: PlanDescription,
  { keysExamined, documentsExamined }: Examined,
  neededCount: number,
): readonly WantedIndex[] {
  const examined = Math.max(keysExamined, documentsExamined);
  const factor = plan.type === "scan" ? SCAN_WASTE_FACTOR : WASTE_FACTOR;
  const isWasteful = examined > factor * Math.max(1, neededCount);
  if (!isWasteful && !(plan.sortsDocuments && examined >= SORTED_MIN)) return [];
  const whole = indexFor(query);
  const isFiltered = whole.equal.length > 0 || whole.range !== undefined;
  const ofBranches = isFiltered || !isWasteful ? undefined : indexesOfBranches(query);
  const wanted = ofBranches ?? [whole];
  if (!wanted.every(canBeBuilt)) return [];
  // A partial or a wildcard index may serve already, which `adviceAmong` cannot tell.
  return wanted.filter((index) => plan.sortsDocuments || !isRead(index, plan));
}

/** The keys of the indexes that a filter lacks, if no existing one begins with any of its fields. */
export function indexesForFilter(
  filter: FilterNode,
  existing: readonly Index[],
): Readonly<Record<string, 1 | -1>>[] {
  const query = { filter, sort: [], collation: undefined };
  const whole = indexFor(query);
  const wanted = canBeBuilt(whole) ? [whole] : (indexesOfBranches(query) ?? []);
  const isIndexed = ([path]: readonly [string, number]): boolean =>
    path === "_id" ||
    existing.some((index) => serves(index, { ...whole, equal: [path], range: undefined }));
  return wanted
    .map(fieldsOf)
    .filter((fields) => !fields.some(isIndexed))
    .map((fields) => Object.fromEntries(fields));
}

/** @param existing Those that are built, or being built. */
export function adviceAmong(
  wanted: readonly WantedIndex[],
  existing: readonly Index[],
): IndexAdvice {
  const missing = wanted.filter(
    (index) => fieldsOf(index)[0]![0] !== "_id" && !existing.some((each) => serves(each, index)),
  );
  const keys = new Map(missing.map(fieldsOf).map((fields) => [fields.join(), fields]));
  const [suggestedIndex, ...furtherIndexes] = Array.from(keys.values(), (fields) =>
    Object.fromEntries(fields),
  );
  if (suggestedIndex === undefined) return {};
  const { collation } = missing[0]!;
  return {
    suggestedIndex,
    ...(furtherIndexes.length > 0 && { furtherIndexes }),
    ...(collation && { suggestedCollation: collation.options }),
  };
}

function indexFor(query: Pick<PlannedQuery, "filter" | "sort" | "collation">): WantedIndex {
  const uses = conditionsOf(query.filter).flatMap((condition) => usesOf(condition, ""));
  const equal = [...new Set(uses.filter(({ isEqual }) => isEqual).map(({ path }) => path))];
  const sorted = query.sort
    .filter(({ breaksTies }) => breaksTies !== true)
    .map(({ path, direction }) => [path.text, direction] as const)
    .filter(([path]) => !equal.includes(path));
  const range = uses.find(
    ({ path }) => !equal.includes(path) && !sorted.some(([each]) => each === path),
  )?.path;
  const room = Math.max(0, FIELDS_MAX - equal.length);
  return {
    equal: equal.slice(0, FIELDS_MAX),
    sorted: sorted.slice(0, room),
    range: sorted.length < room ? range : undefined,
    collation: query.collation,
  };
}

/**
 * `undefined` unless the filter has an `$or` of which every branch can use an index. The indexes have the fields of the sort if
 * each branch has an equality to put before them, so that the branches can be merged.
 */
function indexesOfBranches(
  query: Pick<PlannedQuery, "filter" | "sort" | "collation">,
): WantedIndex[] | undefined {
  for (const condition of conditionsOf(query.filter)) {
    if (condition.type !== "or" || condition.filters.length > BRANCHES_MAX) continue;
    const wanted = condition.filters.map((filter) => indexFor({ ...query, filter, sort: [] }));
    if (!wanted.every(canBeBuilt)) continue;
    const sorted = condition.filters.map((filter) => indexFor({ ...query, filter }));
    return sorted.every((index) => index.equal.length > 0 && canBeBuilt(index)) ? sorted : wanted;
  }
  return undefined;
}

/** A field whose entries a condition narrows: to some values, or else to a range. */
interface FieldUse {
  readonly path: string;
  readonly isEqual: boolean;
}

/** @param within The path of the array, for a condition inside `$elemMatch`. */
function usesOf(condition: FilterNode, within: string): FieldUse[] {
  const comparison = comparisonOf(condition);
  if (comparison !== undefined)
    return [{ path: comparison.path, isEqual: comparison.operator === "$eq" }];
  if (condition.type === "element") return usesOfTest(condition.test, within);
  if (condition.type !== "field") return [];
  return usesOfTest(condition.test, within === "" ? condition.path : `${within}.${condition.path}`);
}

function usesOfTest(test: ValueTest, path: string): FieldUse[] {
  if (test.type === "compare") return [{ path, isEqual: test.operator === "$eq" }];
  if (test.type === "in") return test.expressions.length === 0 ? [{ path, isEqual: true }] : [];
  if (test.type === "regex") return regexPrefix(test) === "" ? [] : [{ path, isEqual: false }];
  if (test.type !== "elemMatch") return [];
  return conditionsOf(test.filter).flatMap((condition) => usesOf(condition, path));
}

function fieldsOf({ equal, sorted, range }: WantedIndex): (readonly [string, 1 | -1])[] {
  const last = range === undefined ? [] : [[range, 1] as const];
  return [...equal.map((path) => [path, 1] as const), ...sorted, ...last];
}

/** The advice is an object, and JavaScript would move a name such as `2024` to its front. */
function canBeBuilt(index: WantedIndex): boolean {
  const fields = fieldsOf(index);
  const names = Object.keys(Object.fromEntries(fields));
  return (
    fields.length > 0 &&
    fields.every(
      ([path], at) =>
        path === names[at] && path.length <= PATH_CHARACTERS_MAX && !path.includes("$"),
    )
  );
}

function isRead(index: WantedIndex, { reads }: PlanDescription): boolean {
  const fields = fieldsOf(index);
  return reads.some(
    ({ bounds }) =>
      Object.keys(bounds).length === fields.length &&
      fields.every(([path]) => (bounds[path] ?? "all") !== "all"),
  );
}

/** Whether an index begins with the wanted fields, and gives their order when it is read forwards or backwards. */
function serves({ fields, partial, collation, planner }: Index, wanted: WantedIndex): boolean {
  if (planner === undefined || partial !== undefined || collation?.id !== wanted.collation?.id)
    return false;
  const { equal, sorted, range } = wanted;
  const first = fields.slice(0, equal.length).map(({ path }) => path.text);
  const rest = fields
    .slice(equal.length)
    .map((each) => (each.order === "hashed" ? undefined : each));
  const givesOrder = (sign: number): boolean =>
    sorted.every(
      ([path, direction], at) =>
        rest[at]?.path.text === path && rest[at].order === sign * direction,
    );
  return (
    equal.every((path) => first.includes(path)) &&
    (givesOrder(1) || givesOrder(-1)) &&
    (range === undefined || rest[sorted.length]?.path.text === range)
  );
}
