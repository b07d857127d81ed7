import { type Collation } from "../collation/collation.ts";
import { type FilterNode } from "../filter/filter-node.ts";
import { FIELDS_BYTES_MAX } from "../indexes/index-rows.ts";
import { type SortSpec } from "../sort/sort-spec.ts";
import { type IndexMarkers, NO_MARKERS } from "./choice-cache.ts";
import { type FieldBounds, FieldSearch, Implication, conditionsOf } from "./field-bounds.ts";
import {
  type IndexPlan,
  type PlannedIndex,
  isBounded,
  isIdIndex,
  productOf,
} from "./index-plan.ts";
import { ALL, type Intervals } from "./intervals.ts";
import { ValueBounds } from "./value-bounds.ts";

/** What plans are made for. */
export interface PlannedQuery {
  readonly filter: FilterNode;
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
}

/** Several lists multiply. Beyond this many ranges, the later fields are tested in the keys. */
const RANGES_MAX = 4096;
/** Ranges that are merged for a sort. Each holds a batch of entries. */
const MERGED_RANGES_MAX = 200;
/** Branches of an `$or` for which indexes are sought. */
const BRANCHES_MAX = 64;

/** Finds the plans that give a query's documents. It reads nothing: its caller adds markers, and asks again. */
export class PlanSearch {
  readonly values: ValueBounds;
  /** An index that is absent here is taken to have no markers, which allows every plan that it could have. */
  readonly markers: Map<PlannedIndex, IndexMarkers> = new Map();
  readonly #query: PlannedQuery;
  readonly #conditions: readonly FilterNode[];

  constructor(query: PlannedQuery) {
    this.#query = query;
    this.#conditions = conditionsOf(query.filter);
    this.values = new ValueBounds(query.collation);
  }

  /** The plan on one index, however much it reads; `undefined` if the index lacks documents that may match. */
  planOn(index: PlannedIndex): IndexPlan {
    return this.#plan(index, this.#conditions, true)!;
  }

  /** The plans that read a part of an index, or that it spares a sort. */
  plans(indexes: readonly PlannedIndex[]): IndexPlan[] {
    const plans: IndexPlan[] = [];
    for (const index of indexes) {
      const plan = this.#usefulPlan(index, this.#conditions);
      if (plan !== undefined) plans.push(plan);
    }
    return plans;
  }

  /** For the first `$or` each of whose branches has a plan: the plans of each branch. */
  branches(indexes: readonly PlannedIndex[]): IndexPlan[][] | undefined {
    for (const node of this.#conditions) {
      if (node.type !== "or" || node.filters.length < 2 || node.filters.length > BRANCHES_MAX)
        continue;
      if (!this.values.spend(this.#conditions.length * node.filters.length)) break;
      const others = this.#conditions.filter((other) => other !== node);
      const branches = node.filters.map((branch) => {
        const conditions = [...conditionsOf(branch), ...others];
        return indexes
          .flatMap((index) => this.#usefulPlan(index, conditions) ?? [])
          .filter(isBounded);
      });
      if (branches.every((plans) => plans.length > 0)) return branches;
    }
    return undefined;
  }

  #usefulPlan(index: PlannedIndex, conditions: readonly FilterNode[]): IndexPlan | undefined {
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
    const markers = this.markers.get(index) ?? NO_MARKERS;
    const found = new IndexBounds(index, markers, this.values);
    const hasAll = found.boundAll(conditions);
    const { bounds, rangeFields, testsKeys, isExact } = found;
    const isWhole = conditions === this.#conditions;
    const skippedField = isWhole ? this.#skippedField(found) : undefined;
    if (!isForced && mayLack(found, hasAll, skippedField)) return undefined;
    const order = this.#query.sort.length === 0 ? ANY_ORDER : this.#order(found, isWhole);
    const isSorted = order !== NO_ORDER;
    const needed = isIdIndex(index) ? undefined : this.#neededPaths(isExact && isSorted);
    return {
      index,
      bounds,
      rangeFields,
      rangeCount: productOf(bounds, rangeFields),
      testsKeys,
      isLookup: found.isLookup,
      isReverse: order.direction === -1,
      isSorted,
      mergedFields: order.mergedFields,
      isExact,
      hasRepeats: markers.hasArrays.some((is, field) => is && !isOneValue(bounds[field]!)),
      isCovered: needed?.every((path) => path === "_id" || found.keepsValuesOf(path)) === true,
      needsId: needed?.includes("_id") === true,
      skippedField,
    };
  }

  /** Whether an index may be of use although the filter leaves its first field open. */
  #mayServe({ fields, isSparse, partial }: PlannedIndex): boolean {
    const { sort, isDistinct, paths } = this.#query;
    const first = fields[0]!.path.text;
    if (isSparse || partial !== undefined || (isDistinct && paths![0] === first)) return true;
    return sort.some(({ path }) => path.text === first);
  }

  /** The fewest fields to merge, so that those behind them give the order of the sort. */
  #order(found: IndexBounds, isWhole: boolean): Order {
    if (!isWhole || found.markers.hasCutKeys) return NO_ORDER;
    const { index, bounds, rangeFields } = found;
    if (index.collation?.id !== this.#query.collation?.id) return NO_ORDER;
    for (let mergedFields = 0; mergedFields <= rangeFields; mergedFields++) {
      const streams = productOf(bounds, mergedFields);
      if (streams > MERGED_RANGES_MAX) break;
      const direction = this.#direction(found, mergedFields, streams);
      if (direction !== undefined) return { direction, mergedFields };
      if (!arePoints(bounds[mergedFields] ?? ALL)) break;
    }
    return NO_ORDER;
  }

  /** In which direction the fields from `first` on give the order of the sort, if they do. */
  #direction(found: IndexBounds, first: number, streams: number): number | undefined {
    const { index, bounds } = found;
    const { fields } = index;
    let direction = 0;
    let next = first;
    for (const wanted of this.#query.sort) {
      if (found.isConstant(wanted.path.text)) continue;
      while (next < fields.length && isOneValue(bounds[next]!)) next++;
      if (next === fields.length && index.isUnique) return streams > 1 ? undefined : direction;
      const sign = found.orderOf(next, wanted.path.text) * wanted.direction;
      if (sign === 0 || sign === -direction) return undefined;
      direction = sign;
      if (next++ === fields.length) break; // ids differ, so what follows them decides nothing
    }
    return direction;
  }

  /** @param isDecided Whether the plan leaves nothing to filter or sort. */
  #neededPaths(isDecided: boolean): readonly string[] | undefined {
    const { paths, sort, filter } = this.#query;
    if (paths === undefined || isDecided) return paths;
    const all = [...paths, ...sort.map(({ path }) => path.text)];
    return addPaths(filter, all) ? all : undefined;
  }

  #skippedField(found: IndexBounds): number | undefined {
    const { isDistinct, paths, collation } = this.#query;
    if (!isDistinct || collation !== undefined || found.testsKeys || found.index.isUnique)
      return undefined;
    if (!found.isExact) return undefined;
    const field = found.index.fields.findIndex(({ path }) => path.text === paths![0]);
    const isReached = field >= 0 && found.bounds.slice(0, field).every(arePoints);
    return isReached && found.keepsValuesOf(paths![0]!) ? field : undefined;
  }
}

/** Whether a partial or sparse index may lack a document that the query needs. */
function mayLack(found: IndexBounds, hasAll: boolean, skippedField: number | undefined): boolean {
  return !hasAll || (found.index.isSparse && !found.isPresent && skippedField === undefined);
}

interface Order {
  /** -1 for the reverse of the index; 0 if both serve. */
  readonly direction: number;
  readonly mergedFields: number;
}

const ANY_ORDER: Order = { direction: 0, mergedFields: 0 };
const NO_ORDER: Order = { ...ANY_ORDER };

/** The bounds that a filter gives to all fields of one index. */
class IndexBounds {
  readonly index: PlannedIndex;
  readonly markers: IndexMarkers;
  readonly bounds: Intervals[] = [];
  rangeFields = 0;
  testsKeys = false;
  isExact = false;
  /** Whether a document that matches has an entry within the bounds in which some field is not missing. */
  isPresent = false;
  readonly #values: ValueBounds;
  readonly #used: (FieldBounds | undefined)[] = [];
  /** The conditions that the bounds decide. */
  readonly #decided = new Set<FilterNode>();
  /** Of the longest key that the ranges begin or end with. */
  #keyBytes = 0;

  constructor(index: PlannedIndex, markers: IndexMarkers, values: ValueBounds) {
    this.index = index;
    this.markers = markers;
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

  /** Whether all documents within the bounds sort alike by this path. */
  isConstant(path: string): boolean {
    const field = this.#placeOf(path);
    return field >= 0 && this.orderOf(field, path) !== 0 && isOneValue(this.bounds[field]!);
  }

  /** 1 or -1 if entries are sorted by the path at this place of their keys; else 0. The id follows the fields. */
  orderOf(field: number, path: string): number {
    const { fields, collation } = this.index;
    if (field === fields.length) return Number(path === "_id" && collation === undefined);
    const { order, path: own } = fields[field]!;
    return own.text !== path || order === "hashed" || this.markers.hasArrays[field] === true
      ? 0
      : order;
  }

  /** Whether entries have the values at this path themselves, one for each document. */
  keepsValuesOf(path: string): boolean {
    const field = this.#placeOf(path);
    if (field < 0 || this.markers.hasCutKeys || this.index.collation !== undefined) return false;
    return this.orderOf(field, path) !== 0;
  }

  #placeOf(wanted: string): number {
    return this.index.fields.findIndex(({ path }) => path.text === wanted);
  }

  #boundNext(conditions: readonly FilterNode[]): void {
    const field = this.bounds.length;
    const { path, order } = this.index.fields[field]!;
    const hasArrays = this.markers.hasArrays[field] === true;
    const keys = {
      path: path.text,
      hasArrays,
      isHashed: order === "hashed",
      collation: this.index.collation,
    };
    const decided: FilterNode[] = [];
    const found = new FieldSearch(keys, this.#values).ofAll(conditions, decided);
    const used =
      found !== undefined && this.#goesWithEarlier(field, found) && this.#place(found.intervals);
    this.#used.push(used ? found : undefined);
    this.bounds.push(used ? found.intervals : ALL);
    this.rangeFields ||= 1;
    if (!used) return;
    this.isPresent ||= found.isPresent;
    for (const node of decided) this.#decided.add(node);
  }

  /** Two fields within one array have an entry for each element, and their conditions may hold for different ones. */
  #goesWithEarlier(field: number, { element }: FieldBounds): boolean {
    const { hasArrays } = this.markers;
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
    this.testsKeys ||= !this.markers.hasCutKeys;
    return !this.markers.hasCutKeys;
  }
}

function arePoints(intervals: Intervals): boolean {
  return intervals.every(({ isPoint }) => isPoint);
}

function isOneValue(intervals: Intervals): boolean {
  return intervals.length === 1 && intervals[0]!.isPoint;
}

/** Adds the paths that a filter reads. @returns Whether they are known, and few. */
function addPaths(node: FilterNode, paths: string[]): boolean {
  if (node.type === "field") return paths.push(node.path) <= BRANCHES_MAX;
  if (node.type === "not") return addPaths(node.filter, paths);
  return "filters" in node && node.filters.every((each) => addPaths(each, paths));
}
