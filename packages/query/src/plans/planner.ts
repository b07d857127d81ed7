import type { Catalog } from "../indexes/catalog.ts";
import { type Turns } from "@kvs/codec";
import { type Entry } from "@kvs/txn";
import type { SortField } from "../language/sort/sort-spec.ts";
import type { RowView } from "../rows/row-access.ts";
import type { CollectionView } from "./collection-view.ts";
import type { IndexPlanner } from "../indexes/index-kind.ts";
import { OrderedPlanner } from "../indexes/ordered/ordered-planner.ts";
import { type ChoiceCache, type IndexFlags, NO_FLAGS } from "./choice-cache.ts";
import { type Equality, equalityOf } from "./equality-plans.ts";
import { type Hint, hintedIndex, unservedHint } from "./hint.ts";
import {
  type FlagRow,
  type IndexPlan,
  type PlannedIndex,
  type Plans,
  idIndex,
  isBounded,
  isIdIndex,
  isScan,
  orderIndex,
  rangeAt,
  scanOf,
} from "./index-plan.ts";
import { ALL } from "./intervals.ts";
import { PlanSearch, type PlannedQuery } from "./plan-search.ts";
import { shapeOf } from "./query-shape.ts";
import { readerOf } from "./range-reader.ts";
import { type Branches, canMerge, outdoes, unmerged } from "./union-plans.ts";

/** What a query will read. */
export interface Choice {
  readonly plans: Plans;
  readonly intersection?: Intersection | undefined;
  readonly isCached: boolean;
  /** All entries within the bounds, if they were read on the way. */
  readonly entries?: readonly Entry[];
  readonly fallback?: Fallback | undefined;
}

/** Plans that take over from a plan in the order of the sort, once that has examined so many documents. */
export interface Fallback {
  readonly plans: Plans;
  readonly afterDocuments: number;
}

/** A way to answer a query, and how many rows lie within its bounds. */
export interface Estimate {
  readonly plans: Plans;
  readonly rows: number;
  /** Of a union: the rows of each plan. */
  readonly rowsByPlan?: readonly number[];
  readonly intersection?: Intersection | undefined;
}

/** A second index, which is intersected with that of the plan. */
export interface Intersection {
  readonly plan: IndexPlan;
  readonly rows: number;
  /** Of all documents. The conditions are taken to be independent. */
  readonly share: number;
}

/** Microseconds, as measured on documents of 130 bytes in the cache. Only their ratios matter. */
const Cost = {
  SEEK: 1,
  KEY: 0.1,
  INTERSECTED: 0.2,
  COVERED: 0.6,
  FETCH: 1.2,
  SCANNED: 0.15,
  SORTED: 2.5,
} as const;
/** The share of documents that a condition is taken to let through where no index tells. */
const GUESSED_SHARE = 0.25;
/**
 * Up to this cost an index is preferred to a scan, which would make a serializable transaction conflict with every write.
 * And only such a choice is cached: a dearer query hardly notices the estimates.
 */
const CHEAP_COST = 2000;
/** A cheaper plan gains too little from a second index to pay for the estimates. */
const INTERSECTED_COST_MIN = 500;
/** A plan that reads only what it returns, and at most this much, is taken without an estimate. */
const FEW_ROWS = 1024;
/** Wanted rows times ranges, up to which the cost of a merged union stays below `CHEAP_COST` for any estimate. */
const FEW_MERGED_ROWS = 256;
/** Ranges of a plan that are estimated; the others are taken to be alike. */
const SAMPLED_RANGES = 8;
const SHORT_ROWS = 8;
const ID_KEY: IndexPlanner["key"] = [["_id", 1]];

/**
 * Chooses how one query reads its collection.
 *
 * 1. Plans are made from the catalog and the flags as of the query's moment. A transaction has read those.
 * 2. Among several, the one with the least estimated cost wins. Estimates come from the newest tree, and are no reads.
 *    Only a plan that would lose to a scan may be tried, and the scan would read all of its documents anyway.
 * 3. The winner is cached for the shape of the query. Each use estimates that one plan with its own values, and chooses
 *    again if it has grown: so changed data and a frequent value both end a cached choice before it costs time.
 */
export class Planner {
  readonly #view: CollectionView;
  readonly #query: PlannedQuery;
  readonly #turns: Turns;
  readonly #search: PlanSearch;
  readonly #id: PlannedIndex;
  /** What a scan reads. */
  #scanned: PlannedIndex;
  #cache!: ChoiceCache;
  /** Those that the query may use: the documents themselves first, unless a hint names another. */
  #indexes: readonly IndexPlanner[] = [];
  /** Whether there is one beside that of `_id`. */
  #hasIndexes = false;
  #plans: readonly IndexPlan[] = [];
  #unions: readonly Branches[] = [];

  constructor(view: CollectionView, query: PlannedQuery, turns: Turns) {
    this.#view = view;
    this.#query = query;
    this.#turns = turns;
    this.#search = new PlanSearch(query);
    this.#id = idIndex(view.space);
    this.#scanned = this.#id;
  }

  /** @throws {KvsError} `QUERY_BAD_HINT`. */
  async choose(
    hint: Hint | undefined,
    seeing: Catalog | Promise<Catalog> = this.#view.catalog(),
  ): Promise<Choice> {
    const catalog = seeing instanceof Promise ? await seeing : seeing;
    this.#cache = catalog.choices;
    if (catalog.order !== undefined && this.#needsInsertionOrder())
      this.#scanned = orderIndex(catalog.order.space);
    this.#indexes = [new OrderedPlanner(ID_KEY, this.#id), ...catalog.planners];
    this.#hasIndexes = catalog.planners.length > 0;
    if (hint !== undefined) return { plans: await this.#hinted(hint), isCached: false };
    const searching = this.#findLikeLast();
    if (searching !== undefined) await searching;
    if (this.#unions.length === 0 && this.#search.hasLongOr) await this.#findManyBranches();
    const plans = this.#plans;
    const evident = this.#evident();
    if (evident !== undefined) return { plans: [evident], isCached: false };
    return plans.length > 1 || this.#unions.length > 0 ? this.#among() : this.#orScan(plans[0]!);
  }

  /** Whether a scan must find the documents in insertion order, because the result could show it. */
  #needsInsertionOrder(): boolean {
    const { isCount, isDistinct, sample, ignoresOrder, sort } = this.#query;
    if (isCount || isDistinct || sample !== undefined) return false;
    const shortcut = this.#view.rows.shortcuts["unordered-scan"];
    if (!shortcut.isOn || !(ignoresOrder === true || sort.some(isTieless))) return true;
    shortcut.noteTaken();
    return false;
  }

  /** Finds the plans. An equality takes that of the one before, with its own value. */
  #findLikeLast(): Promise<void> | undefined {
    const equality = equalityOf(this.#query);
    const shortcut = this.#view.rows.shortcuts["equality-plan"];
    const known =
      equality && shortcut.isOn
        ? this.#cache.equalities.planFor(equality, this.#search.values)
        : undefined;
    if (known === undefined) return this.#findAnew(this.#find(), equality);
    shortcut.noteTaken();
    this.#plans = [known];
    const marking = this.#learn(this.#plans);
    return marking && this.#findAnew(marking, equality);
  }

  #findAnew(
    learning: Promise<unknown> | undefined,
    equality?: Equality,
  ): Promise<void> | undefined {
    if (learning !== undefined) return learning.then(() => this.#findAnew(this.#find(), equality));
    if (equality === undefined) return undefined;
    const [plan, other] = this.#plans;
    const isAlone = plan !== undefined && other === undefined;
    if (isAlone && this.#search.flags.get(plan.index.id) === NO_FLAGS)
      this.#cache.equalities.note(equality, plan);
    else this.#cache.equalities.delete(equality);
    return undefined;
  }

  async #findManyBranches(): Promise<void> {
    if (this.#plans.some((plan) => isOneKey(plan) || (plan.isExact && isBounded(plan)))) return;
    for (;;) {
      const branches = await this.#search.branchesInTurns(this.#indexes, this.#turns);
      this.#unions = branches === undefined ? [] : [branches];
      const learning = this.#learn(this.#unions.flat(2));
      if (learning === undefined) return;
      await learning;
    }
  }

  /** The only plan, unless a scan is better. Reading a short range costs as little as estimating it. */
  #orScan(plan: IndexPlan): Choice | Promise<Choice> {
    const isPlain =
      plan.rangeCount === 1 &&
      plan.isSorted &&
      !isIdIndex(plan.index) &&
      this.#query.wanted > SHORT_ROWS;
    const first = isPlain ? this.#view.rows.readFirst(rangeAt(plan, 0), SHORT_ROWS) : undefined;
    if (first === undefined || first.length === SHORT_ROWS)
      return this.#best().then(({ plans }) => ({ plans, isCached: false }));
    return { plans: [plan], isCached: false, entries: plan.isReverse ? first.toReversed() : first };
  }

  /** All ways that `choose` had, the scan among them. */
  async alternatives(): Promise<Estimate[]> {
    const all = await this.#estimates();
    return all.some(readsDocuments) ? all : [...all, await this.#scan()];
  }

  async estimate(plans: Plans): Promise<Estimate> {
    let rows = 0;
    for (const plan of plans) rows += await this.#rowsOf(plan);
    return { plans, rows };
  }

  /** Finds the plans. @returns What to wait for before asking again, if they rest on something that was not known. */
  #find(): Promise<unknown> | undefined {
    const plans = this.#search.plans(this.#indexes);
    const isOpen = this.#hasIndexes && !plans.some((plan) => plan.isExact && isBounded(plan));
    const unions = isOpen ? this.#search.unions(this.#indexes) : [];
    this.#plans = plans;
    this.#unions = unions;
    if (unions.length === 0) return this.#learn(plans);
    this.#plans = plans.filter((plan) => !unions.some((each) => outdoes(each, plan, this.#query)));
    return this.#learn(plans.concat(unions.flat(2)));
  }

  #learn(plans: Plans): Promise<unknown> | undefined {
    const { flags, values } = this.#search;
    const reading: Promise<unknown>[] = [];
    for (const { index } of plans) {
      if (isIdIndex(index) || flags.has(index.id)) continue;
      const read = this.#readFlags(index);
      if (read !== undefined) reading.push(read);
    }
    if (reading.length === 0 && !values.lacksLists) return undefined;
    return Promise.all(reading).then(() => values.prepareLists(this.#turns));
  }

  /** @returns `undefined` if the index has none. */
  #readFlags(index: PlannedIndex): Promise<unknown> | undefined {
    const { flags } = this.#search;
    const reading = readFlags(this.#view.rows, this.#cache, index);
    flags.set(index.id, reading instanceof Promise ? NO_FLAGS : reading); // so that other plans on it do not read them, too
    if (reading === NO_FLAGS) return undefined;
    return Promise.resolve(reading).then((found) => flags.set(index.id, found));
  }

  async #hinted(hint: Hint): Promise<Plans> {
    if (hint.type === "natural") return [this.#natural(hint.direction)];
    const index = hintedIndex(hint, this.#indexes);
    if (index.whole === undefined) return this.#cheapestOn(index);
    for (;;) {
      const plans = [this.#search.planOn(index.whole)];
      const learning = this.#learn(plans);
      if (learning === undefined) return plans;
      await learning;
    }
  }

  /** For a hint of an index that cannot be read as a whole. */
  async #cheapestOn(index: IndexPlanner): Promise<Plans> {
    this.#indexes = [index];
    await this.#findAnew(this.#find());
    if (this.#unions.length === 0 && this.#search.hasLongOr) await this.#findManyBranches();
    const all = await this.#estimates();
    if (all.length === 0) throw unservedHint(index);
    return least(all, (estimate) => this.#cost(estimate, Math.max(1, estimate.rows))).plans;
  }

  #natural(direction: number): IndexPlan {
    const { filter, sort } = this.#query;
    const isExact = filter.type === "and" && filter.filters.length === 0;
    return {
      ...scanOf(this.#scanned),
      isExact,
      isSorted: sort.length === 0,
      isReverse: direction < 0,
      start: this.#query.page?.scanStart,
    };
  }

  /** The plan that needs no estimate: the scan if there is no other, or one that reads little whatever the data are. */
  #evident(): IndexPlan | undefined {
    const plans = this.#plans;
    if (plans.length === 0 && this.#unions.length === 0) return this.#natural(1);
    if (!this.#hasIndexes) return plans[0];
    const only = plans.find(isOneKey);
    if (only !== undefined) return only;
    const tight = plans.filter((plan) => this.#isTight(plan) && plan.tiedFields === undefined);
    return tight.find(({ isCovered }) => isCovered) ?? tight[0];
  }

  /**
   * The only union, if it gives the order of the sort and few documents are wanted, as when a scheduler asks for its next job.
   * Estimates would choose it whatever they are: sorting reads the same ranges to their ends, and a scan costs more.
   */
  #evidentUnion(): Plans | undefined {
    const [branches, other] = this.#unions;
    if (branches === undefined || other !== undefined || this.#plans.length > 0) return undefined;
    const plans = branches.flat();
    const ranges = plans.reduce((sum, { rangeCount }) => sum + rangeCount, 0);
    const isFew = this.#query.wanted * ranges <= FEW_MERGED_ROWS;
    return isFew && plans.length === branches.length && canMerge(plans) ? plans : undefined;
  }

  #isTight({ skippedField, isExact, isSorted, testsKeys, rangeCount }: IndexPlan): boolean {
    if (skippedField !== undefined) return !testsKeys;
    return isExact && isSorted && !testsKeys && this.#query.wanted * rangeCount <= FEW_ROWS;
  }

  #among(): Choice | Promise<Choice> {
    const union = this.#evidentUnion();
    return union === undefined ? this.#cachedOrBest() : { plans: union, isCached: false };
  }

  async #cachedOrBest(): Promise<Choice> {
    const choices = this.#cache;
    const { filter, sort, wanted, paths } = this.#query;
    // A plan in the order of the sort may be the best for one document, and not for twenty.
    const size = Math.ceil(Math.log2(wanted) / 2);
    const shape = `${size} ${paths?.length ?? ""} ${shapeOf(filter, sort)}`;
    // The shape of a long `$or` is cut before its sort, and its union is never cached.
    const cached = this.#search.hasLongOr ? undefined : choices.get(shape);
    const plan = cached && this.#plans.find(({ index }) => index.id === cached.index);
    if (cached !== undefined && plan !== undefined) {
      const rows = await this.#rowsOf(plan);
      if (rows <= 2 * cached.rows + SHORT_ROWS) return { plans: [plan], isCached: true };
    }
    const { plans, rows, intersection, fallback } = await this.#best();
    const isKept =
      plans.length === 1 &&
      !intersection &&
      !fallback &&
      this.#worstCost(plans[0]!, rows) <= CHEAP_COST;
    const { catalogs, space } = this.#view;
    if (isKept) choices.set(shape, plans[0]!.index.id, rows, catalogs.sharedFor(space));
    else choices.delete(shape);
    return { plans, intersection, fallback, isCached: false };
  }

  async #best(): Promise<Estimate & Pick<Choice, "fallback">> {
    const all = await this.#estimates();
    const isKnown = all.some(({ plans }) =>
      plans.every(({ isExact, testsKeys }) => isExact && !testsKeys),
    );
    const matches = Math.max(
      1,
      Math.min(...all.map(({ rows }) => rows)) * (isKnown ? 1 : GUESSED_SHARE),
    );
    const costOf = (estimate: Estimate): number => this.#cost(estimate, matches);
    const best = await this.#cheapest(all, costOf);
    return { ...best, fallback: this.#fallbackOf(best, all, matches) };
  }

  /**
   * A guess takes the matches to lie evenly, but those of a queue or an outbox lie behind all that is finished. So it may examine
   * only as many documents as the best plan that sorts, or twice what it expects if that plan is dear.
   */
  #fallbackOf(best: Estimate, all: readonly Estimate[], matches: number): Fallback | undefined {
    const others = all.filter(({ plans }) =>
      plans.every(({ isSorted, isCovered }) => !isSorted && !isCovered),
    );
    if (!this.#isGuess(best.plans) || others.length === 0) return undefined;
    const other = least(others, (estimate) => this.#cost(estimate, matches));
    const cost = this.#cost(other, matches);
    const isScanned = best.plans.every(({ index }) => isIdIndex(index));
    const asCostly = cost / (isScanned ? Cost.SCANNED : Cost.KEY + Cost.FETCH);
    const expected = best.rows * Math.min(1, this.#query.wanted / matches);
    const allowed = cost <= CHEAP_COST ? other.rows : Math.max(other.rows, 2 * expected);
    return { plans: other.plans, afterDocuments: Math.min(asCostly, allowed) };
  }

  /** How soon plans in the order of the sort reach the limit is a guess, unless their bounds decide the filter. */
  #isGuess(plans: Plans): boolean {
    const { sort, wanted } = this.#query;
    if (!plans[0]!.isSorted || sort.length === 0 || wanted === Infinity) return false;
    // A covered document may lack the `_id` by which a second plan would know it again.
    return plans.some(({ isExact }) => !isExact) && !plans.some(({ isCovered }) => isCovered);
  }

  /** Of the plans, their intersections and the scan. */
  async #cheapest(
    all: readonly Estimate[],
    costOf: (estimate: Estimate) => number,
  ): Promise<Estimate> {
    const best = least(all, costOf);
    const partners =
      costOf(best) > INTERSECTED_COST_MIN ? all.filter((other) => canIntersect(best, other)) : [];
    const mayScan = costOf(best) > CHEAP_COST && !all.some(readsDocuments);
    if (partners.length === 0 && !mayScan) return best;
    const scan = await this.#scan();
    const intersected = partners.map(({ plans, rows }) => ({
      ...best,
      intersection: { plan: plans[0]!, rows, share: Math.min(1, rows / Math.max(1, scan.rows)) },
    }));
    const cheapest = least([best, ...intersected, ...(mayScan ? [scan] : [])], costOf);
    return cheapest === scan && (await this.#endsSoon(best.plans)) ? best : cheapest;
  }

  /** Whether plans that test keys seek past nearly all rows of their ranges. An estimate counts those rows, so it has to be tried. */
  async #endsSoon(plans: Plans): Promise<boolean> {
    if (!plans.some(({ testsKeys }) => testsKeys)) return false;
    let left = FEW_ROWS;
    for (const plan of plans) {
      const reader = readerOf(this.#view.rows, plan, { firstRows: SHORT_ROWS });
      try {
        for (let rows = await reader.next(); rows !== undefined; rows = await reader.next()) {
          left -= 1 + rows.length;
          if (left < 0) return false;
          await this.#turns.wait();
        }
      } finally {
        await reader.close();
      }
    }
    return true;
  }

  async #estimates(): Promise<Estimate[]> {
    const all: Estimate[] = [];
    for (const plan of this.#plans) all.push(await this.estimate([plan]));
    for (const branches of this.#unions) all.push(...(await this.#estimateUnion(branches)));
    return all;
  }

  /** The union of the cheapest plan of each branch, and the merged one of the cheapest plans that give the order. */
  async #estimateUnion(branches: Branches): Promise<Estimate[]> {
    const costOf = ({ plans, rows }: Estimate): number => readingCost(plans[0]!, rows);
    const cheapest: Estimate[] = [];
    const inOrder: Estimate[] = [];
    for (const plans of branches) {
      const own: Estimate[] = [];
      for (const plan of plans) own.push(await this.estimate([plan]));
      const sorted = own.filter((each) => canMerge(each.plans));
      cheapest.push(least(own, costOf));
      inOrder.push(least(sorted.length > 0 ? sorted : own, costOf));
      await this.#turns.wait();
    }
    const [union, merged] = [unionOf(cheapest), unionOf(inOrder)];
    const inTurn = { ...union, plans: union.plans.map(unmerged) };
    return canMerge(merged.plans) ? [inTurn, merged] : [inTurn];
  }

  #scan(): Promise<Estimate> {
    return this.estimate([this.#natural(1)]);
  }

  /** @param matches How many documents the filter is taken to match. */
  #cost({ plans, rows, rowsByPlan, intersection }: Estimate, matches: number): number {
    const { wanted, sort } = this.#query;
    const filling =
      intersection === undefined
        ? 0
        : intersection.plan.rangeCount * Cost.SEEK + intersection.rows * Cost.INTERSECTED;
    const reading = plans.reduce(
      (sum, plan, at) => sum + readingCost(plan, rowsByPlan?.[at] ?? rows, intersection?.share),
      0,
    );
    if (plans[0]!.skippedField !== undefined) return reading;
    if (!plans[0]!.isSorted) return filling + reading + matches * Cost.SORTED;
    // What matches may lie at the end, so a limit does not speak for a scan.
    const endsEarly = sort.length > 0 || !isScan(plans[0]!);
    const ties = plans[0]!.tiedFields === undefined ? 0 : Math.min(wanted, matches) * Cost.KEY;
    return filling + ties + (endsEarly ? reading * Math.min(1, wanted / matches) : reading);
  }

  #worstCost(plan: IndexPlan, rows: number): number {
    return readingCost(plan, rows) + (plan.isSorted ? 0 : rows * Cost.SORTED);
  }

  #rowsOf(plan: IndexPlan): number | Promise<number> {
    if (plan.isLookup || plan.rangeCount === 0) return plan.rangeCount;
    return plan.rangeCount === 1
      ? this.#view.rows.estimate(rangeAt(plan, 0))
      : this.#sampledRows(plan);
  }

  async #sampledRows(plan: IndexPlan): Promise<number> {
    const samples = Math.min(plan.rangeCount, SAMPLED_RANGES);
    let rows = 0;
    for (let sample = 0; sample < samples; sample++) {
      rows += await this.#view.rows.estimate(
        rangeAt(plan, Math.floor((sample * plan.rangeCount) / samples)),
      );
    }
    await this.#turns.wait();
    return Math.round((rows * plan.rangeCount) / samples);
  }
}

/** The flags of an index as of a view. It is `NO_FLAGS` itself only if the index has none, and nothing had to be waited for. */
export function readFlags(
  rows: RowView,
  cache: ChoiceCache,
  { id, flagRows }: PlannedIndex,
): IndexFlags | Promise<IndexFlags> {
  const { timestamp } = rows;
  const known = cache.flagsAt(id, timestamp);
  if (known !== undefined) return known;
  const note = (flags: IndexFlags): IndexFlags => {
    if (timestamp !== undefined) cache.noteFlags(id, timestamp, flags);
    return flags;
  };
  const found = flagRows.map(({ key }) => rows.read(key));
  if (found.every((row) => row === undefined)) return note(NO_FLAGS);
  return Promise.all(found.map(async (row) => (await row) !== undefined)).then((exists) =>
    note(flagsOf(flagRows.filter((_, at) => exists[at]))),
  );
}

/** @param rows Those that exist. */
export function flagsOf(rows: readonly FlagRow[]): IndexFlags {
  const hasArrays: boolean[] = [];
  for (const { field } of rows) if (field !== undefined) hasArrays[field] = true;
  return { hasArrays, hasCutKeys: rows.some(({ field }) => field === undefined) };
}

function unionOf(parts: readonly Estimate[]): Estimate {
  const rowsByPlan = parts.map(({ rows }) => rows);
  const rows = rowsByPlan.reduce((sum, each) => sum + each, 0);
  return { plans: parts.flatMap(({ plans }) => plans), rows, rowsByPlan };
}

/** Whether a plan reads at most one entry. */
function isOneKey({ rangeCount, isLookup }: IndexPlan): boolean {
  return rangeCount === 0 || (isLookup && rangeCount === 1);
}

function readsDocuments({ plans }: Estimate): boolean {
  return plans.length === 1 && (isIdIndex(plans[0]!.index) || isScan(plans[0]!));
}

/** Whether no two documents tie in this field of a sort. Under a collation, even ids can. */
function isTieless({ path, collation }: SortField): boolean {
  return path.text === "_id" && collation === undefined;
}

/** Whether the second plan bounds a field that the first does not, which has to read documents to know. */
function canIntersect(first: Estimate, second: Estimate): boolean {
  const [main, other] = [first.plans[0]!, second.plans[0]!];
  if (first.plans.length + second.plans.length > 2 || main.isExact || main.isCovered) return false;
  if (isIdIndex(main.index) || isIdIndex(other.index) || other.bounds[0] === ALL) return false;
  const { text } = other.index.fields[0]!.path;
  return !main.index.fields.some(({ path }, at) => path.text === text && main.bounds[at] !== ALL);
}

/** @param share Of the entries that pass a intersection. */
function readingCost(plan: IndexPlan, rows: number, share = 1): number {
  const seeks = plan.rangeCount * Cost.SEEK;
  if (isIdIndex(plan.index)) return seeks + rows * Cost.SCANNED;
  if (plan.skippedField !== undefined) return seeks + rows * Cost.KEY;
  const covered = plan.isExact ? 0 : Cost.COVERED;
  const documents = plan.testsKeys ? share * GUESSED_SHARE : share;
  return seeks + rows * (Cost.KEY + documents * (plan.isCovered ? covered : Cost.FETCH));
}

/** Of equal costs, the index with fewer fields wins, and then the name decides: never the order of creation. */
function least(estimates: readonly Estimate[], costOf: (estimate: Estimate) => number): Estimate {
  return estimates.reduce((best, next) => {
    const [a, b] = [best.plans[0]!, next.plans[0]!];
    const order =
      costOf(next) - costOf(best) ||
      Number(a.isExact) - Number(b.isExact) ||
      b.index.fields.length - a.index.fields.length;
    return order < 0 || (order === 0 && b.index.name < a.index.name) ? next : best;
  });
}
