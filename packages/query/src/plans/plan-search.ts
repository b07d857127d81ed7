import { type FilterToTest } from "../language/stored/stored-filter.ts";
import { type Turns } from "@kvs/codec";
import { type Collation } from "../language/collation/collation.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import type { IndexPlanner } from "../indexes/index-kind.ts";
import { FIELDS_BYTES_MAX } from "../indexes/index-rows.ts";
import { type SortKey } from "../language/sort/sort-key.ts";
import { type SortField, type SortSpec } from "../language/sort/sort-spec.ts";
import { type IndexFlags, NO_FLAGS } from "./choice-cache.ts";
import { type FieldBounds, FieldSearch, Implication, conditionsOf } from "./field-bounds.ts";
import {
  type IndexPlan,
  MERGED_RANGES_MAX,
  type PageStart,
  type PlannedIndex,
  isBounded,
  isIdIndex,
  productOf,
} from "./index-plan.ts";
import { ALL, type Intervals, isOneValue } from "./intervals.ts";
import { pageStartOf, valueKeysOf } from "./page-start.ts";
import { type Sample } from "./sampling-reader.ts";
import type { Branches } from "./union-plans.ts";
import { ValueBounds } from "./value-bounds.ts";

/** What plans are made for. */
export interface PlannedQuery extends Pick<FilterToTest, "memberships" | "scope"> {
  readonly filter: FilterNode;
  /** The filter with its constant conditions, as documents are tested. It may read paths that `filter` has lost. */
  readonly testedFilter?: FilterNode;
  readonly sort: SortSpec;
  readonly collation: Collation | undefined;
  readonly skip: number;
  /** How many documents are enough, with those that are skipped. */
  readonly wanted: number;
  /** The paths that the caller reads of each document; `undefined`: all of it. */
  readonly paths: readonly string[] | undefined;
  /** Whether the caller only wants the different values at its one path. */
  readonly isDistinct: boolean;
  readonly isCount: boolean;
  /** Whether the caller takes all matches, and its result does not depend on their order. */
  readonly ignoresOrder?: boolean | undefined;
  readonly groups?: Groups | undefined;
  /** Set only for a query of all documents in any order, without a hint. */
  readonly sample?: Sample | undefined;
  readonly page?: PlannedPage | undefined;
}

/** Where the page before has ended. A first page has neither member. */
export interface PlannedPage {
  /** The sort key of its last document. Plans may still give that document, and earlier ones. */
  readonly after?: SortKey | undefined;
  /** For a scan in insertion order. */
  readonly scanStart?: PageStart;
}

/** A caller that groups all documents by the value at a path, and reads at most the first and the last of each group. */
export interface Groups {
  readonly path: string;
  /** What decides the first and the last, if that is not the sort of the query. */
  readonly order?: SortSpec;
  /** False if any one document of a group will do. */
  readonly wantsFirst: boolean;
  readonly wantsLast: boolean;
}

/** Several lists multiply. Beyond this many ranges, the later fields are tested in the keys. */
const RANGES_MAX = 4096;
/** Of the `$or`s that stand side by side in a filter, so many get a union. Each costs an estimate for every branch. */
const UNIONS_MAX = 4;
/** Branches of an `$or` for which indexes are sought within one turn. */
const BRANCHES_AT_ONCE_MAX = 64;
/** What each branch of a longer `$or` may take, in the steps of `ValueBounds`. A filter has at most 5,000 branches. */
const BRANCH_STEPS_MAX = 2048;
/** Paths of a filter that an index may cover. */
const COVERED_PATHS_MAX = 64;
/** Stands for the path of the uncollated id that ends each entry. No field has this path. */
const ENTRY_ID = "";

/** Finds the plans that give a query's documents. It reads nothing: its caller adds flags, and asks again. */
export class PlanSearch {
  readonly values: ValueBounds;
  /** An index that is absent here is taken to have no flags, which allows every plan that it could have. */
  readonly flags: Map<PlannedIndex["id"], IndexFlags> = new Map();
  readonly #query: PlannedQuery;
  readonly #conditions: readonly FilterNode[];
  readonly #afterKeys: readonly string[] | undefined;

  constructor(query: PlannedQuery) {
    this.#query = query;
    this.#conditions = conditionsOf(query.filter);
    this.#afterKeys = query.page?.after && valueKeysOf(query.page.after);
    this.values = new ValueBounds(query.collation);
  }

  /** The plan on one index, for a hint: however much it reads, and even if the index lacks documents that may match. */
  planOn(index: PlannedIndex): IndexPlan {
    return this.#plan(index, this.#conditions, true)!;
  }

  /** The plan on one index, however much it reads, unless the index may lack documents that match. */
  completePlanOn(index: PlannedIndex): IndexPlan | undefined {
    return this.#plan(index, this.#conditions);
  }

  /** The plans that read a part of an index, or that it spares a sort. */
  plans(indexes: readonly IndexPlanner[]): IndexPlan[] {
    const plans: IndexPlan[] = [];
    for (const index of indexes) index.addPlans(this, this.#conditions, plans);
    return plans;
  }

  /** The branches of each short `$or` all of whose branches have a plan. */
  unions(indexes: readonly IndexPlanner[]): Branches[] {
    const unions: Branches[] = [];
    for (const node of this.#conditions) {
      const branches = isShortOr(node) && this.#branchesOf(indexes, node, this.#conditions);
      if (branches && unions.push(branches) === UNIONS_MAX) break;
    }
    return unions;
  }

  /** @param conditions Those that all have to hold, the `$or` among them. */
  #branchesOf(
    indexes: readonly IndexPlanner[],
    or: OrNode,
    conditions: readonly FilterNode[],
  ): Branches | undefined {
    if (!this.values.spend(conditions.length * or.filters.length)) return undefined;
    const branches = or.filters.flatMap((branch) => {
      const own = withBranch(conditions, or, branch);
      const plans = this.#plansOfBranch(indexes, own);
      const inner = conditionsOf(branch).find(isShortOr);
      const isSplit = inner === branch ? !plans.some(({ isExact }) => isExact) : plans.length === 0;
      return (isSplit && inner && this.#branchesOf(indexes, inner, own)) || [plans];
    });
    return branches.every((plans) => plans.length > 0) ? branches : undefined;
  }

  get hasLongOr(): boolean {
    return this.#conditions.some(isLongOr);
  }

  /** The branches of the first long `$or`, if each has a plan. */
  async branchesInTurns(
    indexes: readonly IndexPlanner[],
    turns: Turns,
  ): Promise<Branches | undefined> {
    const node = this.#conditions.find(isLongOr) as OrNode;
    if (this.#conditions.length > BRANCHES_AT_ONCE_MAX) return undefined;
    const branches: IndexPlan[][] = [];
    for (const branch of node.filters) {
      this.values.allow(BRANCH_STEPS_MAX);
      branches.push(this.#plansOfBranch(indexes, withBranch(this.#conditions, node, branch)));
      if (branches.at(-1)!.length === 0 && !this.values.lacksLists) return undefined;
      await turns.wait();
    }
    return branches;
  }

  #plansOfBranch(indexes: readonly IndexPlanner[], conditions: readonly FilterNode[]): IndexPlan[] {
    const plans: IndexPlan[] = [];
    for (const index of indexes) index.addPlans(this, conditions, plans);
    return plans.filter(isBounded);
  }

  /** The plan on an index for these conditions, if it reads only a part of the index, or spares a sort. */
  usefulPlan(index: PlannedIndex, conditions: readonly FilterNode[]): IndexPlan | undefined {
    const first = index.fields[0]!.path.text;
    const isNamed = conditions.some((node) => node.type !== "field" || first.startsWith(node.path));
    const plan = isNamed || this.#mayServe(index) ? this.#plan(index, conditions) : undefined;
    if (plan === undefined || isBounded(plan) || plan.skippedField !== undefined) return plan;
    return plan.isSorted && this.#query.sort.length > 0 ? plan : undefined;
  }

  #plan(
    index: PlannedIndex,
    conditions: readonly FilterNode[],
    isForced?: boolean,
  ): IndexPlan | undefined {
    const flags = this.flags.get(index.id) ?? NO_FLAGS;
    const found = new IndexBounds(index, flags, this.values);
    const hasAll = found.boundAll(conditions);
    const { bounds, rangeFields, testsKeys, isExact } = found;
    const isWhole = conditions === this.#conditions;
    const distinctField = isWhole ? this.#distinctField(found) : undefined;
    if (!isForced && mayLack(found, hasAll, distinctField)) return undefined;
    const order = this.#orderFor(found, isWhole);
    const { isSorted, groupedField, tiedFields } = order;
    const hasUnorderedRuns = this.#hasUnorderedRuns(order, flags);
    const needed = this.#neededPaths(index, isExact && isSorted && !hasUnorderedRuns, order);
    return this.#withStart(found, {
      index,
      bounds,
      rangeFields,
      rangeCount: productOf(bounds, rangeFields),
      testsKeys,
      isLookup: found.isLookup,
      isReverse: order.direction === -1,
      isSorted,
      hasUnorderedRuns,
      tiedFields,
      mergedFields: order.mergedFields,
      sortPlaces: order.sortPlaces,
      isExact,
      hasRepeats: flags.hasArrays.some((is, field) => is && !isOneValue(bounds[field]!)),
      isCovered: needed?.every((path) => path === "_id" || found.keepsValuesOf(path)) === true,
      needsId: needed?.includes("_id") === true,
      skippedField: distinctField ?? groupedField,
    });
  }

  #hasUnorderedRuns({ isSorted, tiedFields }: Order, { hasCutKeys }: IndexFlags): boolean {
    return tiedFields !== undefined || (isSorted && hasCutKeys && this.#query.sort.length > 0);
  }

  #withStart(found: IndexBounds, plan: IndexPlan): IndexPlan {
    const keys = this.#afterKeys;
    if (keys === undefined || !plan.isSorted) return plan;
    const sought = this.#query.sort.map((field, at) => ({
      direction: field.direction,
      key: keys[at]!,
      constant: found.constantOf(field),
    }));
    return { ...plan, start: pageStartOf(plan, sought) };
  }

  /** Whether an index may be of use although the filter leaves its first field open. */
  #mayServe({ fields, isSparse, partial }: PlannedIndex): boolean {
    const { sort, isDistinct, paths, groups } = this.#query;
    const first = fields[0]!.path.text;
    if (groups?.path === first) return true;
    if (isSparse || partial !== undefined || (isDistinct && paths![0] === first)) return true;
    return sort.some(({ path }) => path.text === first);
  }

  /** @param isWhole Whether the bounds are those of the whole filter, and not of a branch. */
  #orderFor(found: IndexBounds, isWhole: boolean): Order {
    const { sort, collation } = this.#query;
    const isOpen = sort.length === 0;
    if (found.index.collation?.id !== collation?.id && sort[0]?.breaksTies !== true)
      return isOpen ? ANY_ORDER : NO_ORDER;
    if (!isWhole) return isOpen ? ANY_ORDER : this.#orderOfBranch(found);
    const order = isOpen ? ANY_ORDER : this.#orderOfWhole(found);
    const groupedField = this.#groupedField(found);
    return groupedField === undefined ? order : this.#orderOfGroups(found, groupedField, order);
  }

  /** An index that serves a query also serves its pages: if need be, the query sorts each run of ties by their ids. */
  #orderOfWhole(found: IndexBounds): Order {
    const { sort } = this.#query;
    const order = this.#order(found, sort);
    if (order.isSorted || sort.at(-1)!.breaksTies !== true || found.flags.hasCutKeys) return order;
    const given = sort.slice(0, -1);
    const last = given.findLast((field) => found.constantOf(field) === undefined);
    const loose = this.#order(found, given);
    if (last === undefined || !loose.isSorted) return order;
    return { ...loose, tiedFields: found.sortPlaceOf(last) + 1 };
  }

  /** Branches are merged by their entries, which therefore must hold each field of the sort, uncut. */
  #orderOfBranch(found: IndexBounds): Order {
    const sortPlaces = this.#query.sort.map((field) => found.sortPlaceOf(field));
    if (found.flags.hasCutKeys || sortPlaces.includes(-1)) return NO_ORDER;
    const order = this.#order(found, this.#query.sort);
    return order.isSorted ? { ...order, sortPlaces } : order;
  }

  /** @param order What the index gives without seeking. */
  #orderOfGroups(found: IndexBounds, groupedField: number, order: Order): Order {
    const { sort, groups } = this.#query;
    const isGiven = order.isSorted && productOf(found.bounds, order.mergedFields) <= 1;
    if (isGiven && groups!.order === undefined) return { ...order, groupedField };
    // It is enough that the index orders the documents within each group. The few that are read are sorted afterwards.
    const fixed = new Set(
      found.index.fields.slice(0, groupedField + 1).map(({ path }) => path.text),
    );
    const within = (groups!.order ?? sort).filter(({ path }) => !fixed.has(path.text));
    const direction = this.#direction(found, within, groupedField + 1, 1);
    if (direction === undefined) return order;
    return { isSorted: sort.length === 0, direction, mergedFields: 0, groupedField };
  }

  /** The fewest fields to merge, so that those behind them give the order of the sort. */
  #order(found: IndexBounds, sort: SortSpec): Order {
    const { bounds, rangeFields, flags } = found;
    for (let mergedFields = 0; mergedFields <= rangeFields; mergedFields++) {
      const streams = productOf(bounds, mergedFields);
      // Long keys are cut at another place of their later fields in each stream.
      if (streams > (flags.hasCutKeys ? 1 : MERGED_RANGES_MAX)) break;
      const direction = this.#direction(found, sort, mergedFields, streams);
      if (direction !== undefined) return { isSorted: true, direction, mergedFields };
      if (!arePoints(bounds[mergedFields] ?? ALL)) break;
    }
    return NO_ORDER;
  }

  /** In which direction the fields from `first` on give the order of a sort, if they do. */
  #direction(
    found: IndexBounds,
    sort: SortSpec,
    first: number,
    streams: number,
  ): number | undefined {
    const { index, bounds } = found;
    const { fields } = index;
    let direction = 0;
    let next = first;
    for (const wanted of sort) {
      if (found.constantOf(wanted) !== undefined) continue;
      while (next < fields.length && isOneValue(bounds[next]!)) next++;
      if (next === fields.length && index.isUnique) return streams > 1 ? undefined : direction;
      const sign = found.orderOf(next, found.pathOf(wanted)) * wanted.direction;
      if (sign === 0 || sign === -direction) return undefined;
      direction = sign;
      if (next++ === fields.length) break; // ids differ, so what follows them decides nothing
    }
    return direction;
  }

  /** @param isDecided Whether the plan leaves nothing to filter or sort. */
  #neededPaths(
    index: PlannedIndex,
    isDecided: boolean,
    { sortPlaces }: Order,
  ): readonly string[] | undefined {
    if (isIdIndex(index)) return undefined;
    const { paths, sort, filter, testedFilter = filter } = this.#query;
    // A merged branch shares its steps with the others, so its documents are tested if theirs are.
    if (paths === undefined || (isDecided && sortPlaces === undefined)) return paths;
    const all = [...paths, ...sort.map(({ path }) => path.text)];
    return addPaths(testedFilter, all) ? all : undefined;
  }

  /** The field whose values are the groups of the query, if a seek can lead from one to the next. */
  #groupedField(found: IndexBounds): number | undefined {
    const { groups, sort } = this.#query;
    const { index, flags } = found;
    if (groups === undefined || !found.isExact || flags.hasArrays.includes(true)) return undefined;
    const field = found.reachedPlaceOf(groups.path);
    if (field === undefined || (groups.wantsLast && flags.hasCutKeys)) return undefined;
    if (field === index.fields.length - 1) return index.isUnique ? undefined : field;
    // Without a sort, the first document is that of the least id, and a later field would put another first.
    return groups.wantsFirst && (groups.order ?? sort).length === 0 ? undefined : field;
  }

  #distinctField(found: IndexBounds): number | undefined {
    const { isDistinct, paths, collation } = this.#query;
    if (!isDistinct || collation !== undefined || found.testsKeys || found.index.isUnique)
      return undefined;
    if (!found.isExact) return undefined;
    return found.keepsValuesOf(paths![0]!) ? found.reachedPlaceOf(paths![0]!) : undefined;
  }
}

type OrNode = FilterNode & { readonly type: "or" };

function isShortOr(node: FilterNode): node is OrNode {
  return node.type === "or" && node.filters.length > 1 && !isLongOr(node);
}

/** The conditions with those of one branch in place of their `$or`. */
function withBranch(
  conditions: readonly FilterNode[],
  or: OrNode,
  branch: FilterNode,
): FilterNode[] {
  return [...conditionsOf(branch), ...conditions.filter((node) => node !== or)];
}

function isLongOr(node: FilterNode): boolean {
  return node.type === "or" && node.filters.length > BRANCHES_AT_ONCE_MAX;
}

/** Whether a partial or sparse index may lack a document that the query needs. */
function mayLack(found: IndexBounds, hasAll: boolean, distinctField: number | undefined): boolean {
  return !hasAll || (found.index.isSparse && !found.isPresent && distinctField === undefined);
}

interface Order {
  readonly isSorted: boolean;
  /** -1 for the reverse of the index; 0 if both serve. */
  readonly direction: number;
  readonly mergedFields: number;
  /** Set if the first and the last entry of each value of this field are those of a group. */
  readonly groupedField?: number;
  readonly tiedFields?: number;
  readonly sortPlaces?: IndexPlan["sortPlaces"];
}

const ANY_ORDER: Order = { isSorted: true, direction: 0, mergedFields: 0 };
const NO_ORDER: Order = { ...ANY_ORDER, isSorted: false };

/** The bounds that a filter gives to all fields of one index. */
class IndexBounds {
  readonly index: PlannedIndex;
  readonly flags: IndexFlags;
  readonly bounds: Intervals[] = [];
  rangeFields = 0;
  testsKeys = false;
  isExact = false;
  /** Whether a document that matches has an entry within the bounds in which some field is not missing. */
  isPresent = false;
  readonly #values: ValueBounds;
  readonly #used: (FieldBounds | undefined)[] = [];
  /** By field: whether its entries may hold something other than the one value that a document has there. */
  readonly #isUnordered: boolean[] = [];
  /** The conditions that the bounds decide. */
  readonly #decided = new Set<FilterNode>();
  /** Of the longest key that the ranges begin or end with. */
  #keyBytes = 0;

  constructor(index: PlannedIndex, flags: IndexFlags, values: ValueBounds) {
    this.index = index;
    this.flags = flags;
    this.#values = values;
  }

  /** @returns Whether the filter of a partial index lets all documents in that match. */
  boundAll(conditions: readonly FilterNode[]): boolean {
    const { fields, partial, collation } = this.index;
    while (this.bounds.length < fields.length) this.#boundNext(conditions);
    let open = conditions.filter((node) => !this.#decided.has(node));
    if (partial !== undefined) {
      const implication = new Implication(this.#values, collation);
      if (!implication.holds({ type: "and", filters: conditions }, partial.filter)) return false;
      const given = conditionsOf(partial.filter);
      open = open.filter((node) => !given.some((each) => implication.isSame(node, each)));
    }
    this.isExact = open.length === 0;
    return true;
  }

  get isLookup(): boolean {
    const { isUnique, fields } = this.index;
    return isUnique && this.rangeFields === fields.length && arePoints(this.bounds.at(-1)!);
  }

  /** The path that `orderOf` takes for a field of the sort. A collated field `_id` of the index cannot break ties. */
  pathOf({ path, breaksTies }: SortField): string {
    return breaksTies === true && this.index.collation !== undefined ? ENTRY_ID : path.text;
  }

  /** The key of their one value, if all documents within the bounds sort alike by this field. */
  constantOf(sorted: SortField): string | undefined {
    const path = this.pathOf(sorted);
    const field = this.#placeOf(path);
    const isConstant =
      field >= 0 && this.orderOf(field, path) !== 0 && isOneValue(this.bounds[field]!);
    return isConstant ? this.bounds[field]![0]!.from : undefined;
  }

  /** 1 or -1 if entries are sorted by the path at this place of their keys; else 0. The id follows the fields. */
  orderOf(field: number, path: string): number {
    const { fields, collation } = this.index;
    if (field === fields.length)
      return Number(path === (collation === undefined ? "_id" : ENTRY_ID));
    const { order, path: own } = fields[field]!;
    return own.text !== path || order === "hashed" || this.#isUnordered[field]! ? 0 : order;
  }

  /** The place in an entry that sorts as this field does, or -1. */
  sortPlaceOf(sorted: SortField): number {
    const path = this.pathOf(sorted);
    const field = this.#placeOf(path);
    const place = field < 0 ? this.index.fields.length : field;
    return this.orderOf(place, path) === 0 ? -1 : place;
  }

  /** Whether entries have the values at this path themselves, one for each document. An entry that was cut says that it has not. */
  keepsValuesOf(path: string): boolean {
    const field = this.#placeOf(path);
    if (field < 0 || this.index.collation !== undefined) return false;
    return this.orderOf(field, path) !== 0;
  }

  /** The field of a path, if the fields before it have single values, and its entries are sorted by it. */
  reachedPlaceOf(path: string): number | undefined {
    const field = this.#placeOf(path);
    const isReached = field >= 0 && this.bounds.slice(0, field).every(arePoints);
    return isReached && this.orderOf(field, path) !== 0 ? field : undefined;
  }

  #placeOf(wanted: string): number {
    return this.index.fields.findIndex(({ path }) => path.text === wanted);
  }

  #boundNext(conditions: readonly FilterNode[]): void {
    const field = this.bounds.length;
    const { path, order, findBounds } = this.index.fields[field]!;
    const hasArrays = this.flags.hasArrays[field] === true;
    const keys = {
      path: path.text,
      hasArrays,
      isHashed: order === "hashed",
      collation: this.index.collation,
    };
    const decided: FilterNode[] = [];
    const search = new FieldSearch(keys, this.#values);
    const found =
      findBounds === undefined
        ? search.ofAll(conditions, decided)
        : findBounds(search, conditions, decided);
    const used =
      found !== undefined && this.#goesWithEarlier(field, found) && this.#place(found.intervals);
    this.#isUnordered.push(hasArrays || found?.hasPlaceholders === true);
    this.#used.push(used ? found : undefined);
    this.bounds.push(used ? found.intervals : ALL);
    this.rangeFields ||= 1;
    if (!used) return;
    this.isPresent ||= found.isPresent;
    for (const node of decided) this.#decided.add(node);
  }

  /** Two fields within one array have an entry for each element, and their conditions may hold for different ones. */
  #goesWithEarlier(field: number, { element }: FieldBounds): boolean {
    const { hasArrays } = this.flags;
    if (hasArrays[field] !== true) return true;
    const { fields } = this.index;
    return this.#used.every((earlier, at) => {
      if (earlier === undefined || hasArrays[at] !== true) return true;
      if (fields[at]!.path.names[0] !== fields[field]!.path.names[0]) return true;
      return (
        element !== undefined &&
        earlier.element?.test === element.test &&
        earlier.element.name !== element.name
      );
    });
  }

  /** Makes the bounds of the next field a part of the ranges, or else a test of keys. @returns Whether either is possible. */
  #place(intervals: Intervals): boolean {
    const { bounds } = this;
    const field = bounds.length;
    if (intervals === ALL) return true;
    let longest = 0;
    for (const { from, to } of intervals) longest = Math.max(longest, from.length, to.length);
    const before = productOf(bounds, field);
    const isFew = before === 1 || intervals.length === 1 || before * intervals.length <= RANGES_MAX;
    const follows = this.rangeFields === field && (field === 0 || arePoints(bounds[field - 1]!));
    if (follows && isFew && this.#keyBytes + longest <= FIELDS_BYTES_MAX) {
      this.#keyBytes += longest;
      this.rangeFields++;
      return true;
    }
    this.testsKeys ||= !this.flags.hasCutKeys;
    return !this.flags.hasCutKeys;
  }
}

function arePoints(intervals: Intervals): boolean {
  return intervals.every(({ isPoint }) => isPoint);
}

/** Adds the paths that a filter reads. @returns Whether they are known, and few. */
function addPaths(node: FilterNode, paths: string[]): boolean {
  if (node.type === "field") return paths.push(node.path) <= COVERED_PATHS_MAX;
  if (node.type === "not") return addPaths(node.filter, paths);
  return "filters" in node && node.filters.every((each) => addPaths(each, paths));
}
