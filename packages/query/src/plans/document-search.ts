import { type DocumentValue, type Turns } from "@kvs/codec";
import { ManyFields, type Soon, andThen, isKvsError } from "@kvs/env/internal";
import { type IndexAdvice, type ObservedQuery, type PlanDescription } from "@kvs/protocol";
import {
  type AccessPath,
  type DocumentReader,
  type ExplainedPath,
  PlannedPath,
} from "./access-path.ts";
import {
  type CollectionView,
  type DocumentSource,
  NO_ID_INDEX,
  isInTransaction,
} from "./collection-view.ts";
import { type QueryPlan } from "./query-plan.ts";
import type { Catalog } from "../indexes/catalog.ts";
import { type Projection, pathsIn } from "../language/projection/parse-projection.ts";
import { showValue } from "../language/show-value.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { matchesEverything, matchesNothing, withoutConstants } from "./constant-conditions.ts";
import { BY_ID, NO_COLLECTION, summaryOf } from "./describe-plan.ts";
import { Constants, withComparisons } from "./expression-bounds.ts";
import { conditionsOf } from "./field-bounds.ts";
import { fixedPathOf } from "./fixed-path.ts";
import { noInsertionOrder } from "./hint.ts";
import { type Step, type Sink } from "./plan-reader.ts";
import { type PlannedQuery } from "./plan-search.ts";
import { type Choice, Planner } from "./planner.ts";
import { type QueryMeter } from "./query-meter.ts";
import { shapeOf } from "./query-shape.ts";
import { textOfQuery } from "./query-text.ts";
import { type Index } from "../indexes/index-kind.ts";
import { adviceAmong, wantedIndexes } from "./index-advice.ts";
import { ReadFields } from "./read-fields.ts";
import { rowTestOf } from "./row-filter.ts";
import { exampleOf } from "./query-example.ts";

/**
 * What the caller of a query reads of each document: all, what the projection leaves, nothing, the different values at a
 * path, or some paths. With `groups` or `sample` it does not need all documents either. `orderedPaths` are read in the
 * order that the document has them, so no index covers them.
 */
export type Need =
  | "whole"
  | "projected"
  | "count"
  | { readonly distinct: string }
  | Partial<
      Pick<PlannedQuery, "paths" | "groups" | "sample" | "ignoresOrder"> & {
        readonly orderedPaths: readonly string[];
      }
    >;

export interface DocumentSearchDependencies {
  readonly source: DocumentSource;
  readonly meter: QueryMeter;
  readonly turns: Turns;
  readonly sink?: Sink | undefined;
}

/** Of a comment in the log. */
const COMMENT_CHARACTERS_MAX = 200;

/** The documents that may match one query, from the best plan. Call `open`, `choose`, `next` until the end, and `close`. */
export class DocumentSearch extends ManyFields implements ObservedQuery {
  /** Whether the documents come in the order of the query. */
  isSorted = true;
  /** Set by `choose` if it is asked to explain. */
  explained: ExplainedPath | undefined;
  #query: QueryPlan;
  readonly #need: Need;
  readonly #deps: DocumentSearchDependencies;
  #view: CollectionView | undefined;
  #path: AccessPath | undefined;
  /** The indexes among which the plan was chosen. Absent until then, and for a collection with a fixed path. */
  #indexes: readonly Index[] | undefined;
  #reader: DocumentReader | undefined;
  /** Of a query that names one `_id`, until it is given out. */
  #only: StoredDocument | undefined;
  #onlyBytes = 0;
  /** Whether the query names one `_id`, and reads only that document. `open` clears it if the collection cannot be read so. */
  #isById: boolean;
  /** Set by `choose` in a transaction, unless the query reads whole documents. */
  #fields: ReadFields | undefined;
  /** Whether the query asks for insertion order by `$natural`. Paging replaces the query, so the constructor decides. */
  readonly #asksForOrder: boolean;
  /** The store's count of all documents, if the query needs nothing else. */
  #storedCount: number | undefined;
  #steps = 0;
  /** The step that ended a run, until it is given out. */
  #held: Step | undefined;

  constructor(query: QueryPlan, need: Need, deps: DocumentSearchDependencies) {
    super();
    this.#query = query;
    this.#need = need;
    this.#deps = deps;
    this.#isById = query.id !== undefined && query.hint === undefined;
    this.#asksForOrder = need !== "count" && asksForOrder(query, deps.source);
  }

  /** As `PlanReader.counted`. */
  get counted(): number {
    return this.#storedCount ?? this.#reader?.counted ?? 0;
  }

  /** As `PlanReader.heldBytes`. */
  get heldBytes(): number {
    return this.#reader?.heldBytes ?? this.#onlyBytes;
  }

  /** As `PlanReader.positionDirection`. */
  get positionDirection(): 1 | -1 | undefined {
    return this.#reader?.positionDirection;
  }

  get isScan(): boolean {
    return this.#path?.isScan === true;
  }

  /** The indexes that it reads. `undefined` for a read by `_id`, and where there is no collection. */
  get plans(): AccessPath["plans"] | undefined {
    return this.#path?.plans;
  }

  /** `undefined` for a read by `_id`, and where there is no collection. */
  get view(): CollectionView | undefined {
    return this.#view;
  }

  /** The paths at which an index has validated the shapes of all documents that it gives. */
  get validShapePaths(): string[] {
    return (this.#indexes ?? []).flatMap(({ state, partial, shapePaths = [] }) =>
      state === "ready" && partial === undefined ? shapePaths : [],
    );
  }

  get examined(): ObservedQuery["examined"] {
    return this.#deps.meter;
  }

  /** For an explained query, by what it has examined so far. */
  get advice(): IndexAdvice {
    return adviceAmong(this.#wantedIndexes(), this.#indexes ?? []);
  }

  /** Takes the moment that the query sees. */
  open(): Soon<undefined> {
    if (!this.#isById) return this.#openView();
    const { source } = this.#deps;
    const fields = isInTransaction(source) ? this.#readFields() : undefined;
    return andThen(source.byId(this.#query.id!, fields && rowTestOf(this.#query, fields)), (only) =>
      only === NO_ID_INDEX ? this.#openView() : this.#openOnly(only),
    );
  }

  async #openView(): Promise<undefined> {
    this.#isById = false;
    this.#view = await this.#deps.source.open(this.#query.rule);
  }

  #openOnly(only: StoredDocument | undefined): undefined {
    this.#only = only;
    this.#onlyBytes = this.#only?.data.length ?? 0;
    this.#deps.meter.documentsExamined += Number(this.#only !== undefined);
    // The sort finds what is wrong with the document, such as parallel arrays.
    this.isSorted = this.#query.sort.length === 0;
  }

  #readFields(): ReadFields | undefined {
    const [query, need] = [this.#query, this.#need];
    if (need === "whole") return undefined;
    if (need === "count") return ReadFields.of(query, []);
    if (need === "projected") return ReadFields.of(query, query.projection);
    return ReadFields.of(
      query,
      "distinct" in need ? [need.distinct] : (need.paths ?? need.orderedPaths),
    );
  }

  /** Replaces the query between `open` and `choose`, because the order of pages depends on the collection. */
  replaceQuery(query: QueryPlan): void {
    this.#query = query;
  }

  /** @throws {KvsError} `QUERY_BAD_HINT`. */
  choose(explains: boolean): Promise<void> | undefined {
    return this.#view === undefined ? this.#beginWithoutView(explains) : this.#choosePath(explains);
  }

  async #choosePath(explains: boolean): Promise<void> {
    let view = this.#view!;
    const { indexSearch, hint } = this.#query;
    const seeing = view.catalog();
    const catalog = seeing instanceof Promise ? await seeing : seeing;
    const { source, meter, turns } = this.#deps;
    if (this.#asksForOrder) requireNaturalOrder(catalog, source.collection);
    const query = plannedQuery(this.#query, this.#need);
    const fixed = fixedPathOf(catalog, this.#query, query, turns);
    // An explanation counts the documents that do not match, too.
    const isPlainRead = !explains && fixed === undefined;
    if (isPlainRead) view = this.#filtered(view, catalog);
    let path: AccessPath;
    if (fixed !== undefined) path = fixed;
    else if (indexSearch === undefined) {
      const planner = new Planner(view, query, turns);
      const choice = await planner.choose(hint, catalog);
      this.#fields?.dependOn(indexesOf(choice, catalog));
      path = new PlannedPath(choice, planner, hint !== undefined);
    } else path = await indexSearch.accessPath(view, query, turns, hint);
    if (fixed === undefined) this.#indexes = catalog.maintained;
    this.#adopt(path);
    if (isPlainRead && this.#takeStoredCount(view, query)) return;
    this.#openReader(path, view, query);
    if (!explains) return view.noteReads(path.plans);
    meter.stop();
    this.explained = await path.explain();
    meter.start();
  }

  #adopt(path: AccessPath): void {
    this.#path = path;
    this.#deps.source.observer?.begin(this);
    this.isSorted = path.isSorted;
  }

  #openReader(path: AccessPath, view: CollectionView, query: PlannedQuery): void {
    if (matchesNothing(query.filter)) return;
    const { source, meter, sink } = this.#deps;
    const { sortSpace, scans } = source;
    const needsSlot = scans !== undefined;
    this.#reader = path.open({ view, query, examined: meter, sortSpace, sink, needsSlot });
  }

  /**
   * Returns whether the store's counter answers the search. A hint may name a partial index, and a
   * rule hides documents, so both need the scan.
   */
  #takeStoredCount({ rows, space }: CollectionView, query: PlannedQuery): boolean {
    const { hint, indexSearch, rule } = this.#query;
    if (this.#need !== "count" || (hint ?? indexSearch ?? rule) !== undefined) return false;
    const shortcut = rows.shortcuts["stored-count"];
    if (!matchesEverything(query.filter) || !shortcut.isOn) return false;
    this.#storedCount = rows.rowCount?.(space)?.rows;
    if (this.#storedCount === undefined) return false;
    shortcut.noteTaken();
    return true;
  }

  #filtered(view: CollectionView, catalog: Catalog): CollectionView {
    this.#fields = view.rows.noteFilter && this.#readFields();
    this.#fields?.dependOn(catalog.maintained);
    return view.filteredBy(this.#query, this.#fields);
  }

  /** The query names one `_id`, or its collection does not exist. */
  #beginWithoutView(explains: boolean): undefined {
    this.#deps.source.observer?.begin(this);
    const missing = this.#isById ? undefined : this.#query.indexSearch?.missingIndex();
    if (missing !== undefined) throw missing;
    if (explains)
      this.explained = { plan: this.describePlan(), rejectedPlans: [], isCached: false };
  }

  /** Lets others have their turns between two steps. @returns `undefined` at the end. */
  next(): Step | undefined | Promise<Step | undefined> {
    const reader = this.#reader;
    if (this.#held !== undefined) return this.#takeHeld();
    if (reader !== undefined) {
      if (reader.isAtEnd) return undefined;
      const waiting = this.#steps++ > 0 ? this.#pause() : undefined;
      return waiting === undefined ? reader.next() : waiting.then(() => reader.next());
    }
    const only = this.#only;
    this.#only = undefined;
    // A filter of one field is the equality of `_id`, which the key has decided.
    return only && { documents: [only], isDecided: this.#query.filter.type === "field" };
  }

  #pause(): Promise<void> | undefined {
    const { source, turns } = this.#deps;
    const admitted = source.scans?.admit(this);
    return admitted === undefined ? turns.wait() : admitted.then(() => turns.wait());
  }

  /** Whether the next pause fails. That covers the cancellation and time limit of an enclosing pipeline too. */
  isStopped(): boolean {
    try {
      this.#deps.turns.requireRunning?.();
      return false;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return true;
    }
  }

  #takeHeld(): Step | undefined {
    const step = this.#held;
    this.#held = undefined;
    return step;
  }

  /** In place of `next`, gives this step and the others of its `run`. */
  stepsOfRun(first: Step): () => Promise<Step | undefined> {
    this.#held = first;
    return async () => {
      this.#held = await this.next();
      return this.#held?.run === first.run ? this.#takeHeld() : undefined;
    };
  }

  /** A second call does nothing. */
  close(): Promise<unknown> | undefined {
    const view = this.#view;
    this.#view = undefined;
    if (view === undefined) return undefined;
    this.#deps.source.scans?.release(this);
    // An entry that moves within its index could be counted twice, but only while the count runs.
    if (this.#need === "count" && this.#query.hint === undefined) this.#fields?.dependOn([]);
    const closing = this.#reader?.close();
    view.close();
    return closing;
  }

  logIfSlow(): void {
    const { source, meter } = this.#deps;
    source.observer?.end(this);
    if (isSlow(source, meter)) logSlowQuery(source, meter, this.slowRun);
  }

  get slowRun(): SlowRun {
    return slowRunOf(this.#query, this.describePlan(), this.#wantedIndexes());
  }

  /** A hint or an operator such as `$text` leaves the planner no choice, so another index would not be used. */
  #wantedIndexes(): ReturnType<typeof wantedIndexes> {
    const { hint, indexSearch, skip } = this.#query;
    if (this.#indexes === undefined || (hint ?? indexSearch) !== undefined) return [];
    const { meter } = this.#deps;
    // Rows that a count has taken from the pages were needed, although none is returned.
    const neededCount = Math.max(skip + meter.documentsReturned, this.counted);
    const query = plannedQuery(this.#query, this.#need);
    return wantedIndexes(query, this.describePlan(), meter, neededCount);
  }

  describePlan(): PlanDescription {
    if (this.#path !== undefined) return this.#path.describe();
    return this.#isById ? BY_ID : NO_COLLECTION;
  }
}

/** A forward hint only forces a scan. So does a backward one, except for MongoDB's drivers. */
function asksForOrder({ hint, sort }: QueryPlan, { isForDriver }: DocumentSource): boolean {
  if (hint?.type !== "natural" || sort.length > 0) return false;
  return hint.isSort === true || (hint.direction < 0 && isForDriver === true);
}

/** As in MongoDB, the natural order of a clustered collection or a time series is that of its storage. */
function requireNaturalOrder({ order, series, entry }: Catalog, collection: string): void {
  if ((order ?? series ?? entry.options?.clusteredName) === undefined)
    throw noInsertionOrder(collection);
}

/** The indexes that a choice may come to read. */
function indexesOf({ plans, intersection, fallback }: Choice, catalog: Catalog): Index[] {
  const spaces = new Set([...plans, ...(fallback?.plans ?? [])].map(({ index }) => index.space));
  if (intersection !== undefined) spaces.add(intersection.plan.index.space);
  return catalog.maintained.filter(({ space }) => spaces.has(space));
}

export function isSlow({ slowQueries }: DocumentSource, meter: QueryMeter): boolean {
  return slowQueries?.thresholdMs !== undefined && meter.timeMs >= slowQueries.thresholdMs;
}

export interface SlowRun {
  readonly plan: PlanDescription;
  readonly shape: string;
  readonly text: string;
  readonly comment: unknown;
  readonly wanted: ReturnType<typeof wantedIndexes>;
  readonly example: Uint8Array | undefined;
}

/** What `logSlowQuery` takes of a query with a filter. */
export function slowRunOf(
  query: QueryPlan,
  plan: PlanDescription,
  wanted: SlowRun["wanted"],
): SlowRun {
  const { filter, sort, comment } = query;
  const [shape, text] = [shapeOf(filter, sort), textOfQuery(query)];
  return { plan, shape, text, comment, wanted, example: exampleOf(query) };
}

/** Notes a query for which `isSlow` holds. Of the values of users, the log gets only the comment. */
export function logSlowQuery(source: DocumentSource, meter: QueryMeter, run: SlowRun): void {
  const { database, collection, clock } = source;
  const { comment, wanted, example } = run;
  const slowQueries = source.slowQueries!;
  const { keysExamined, documentsExamined, documentsReturned } = meter;
  const timeMs = Math.round(meter.timeMs);
  const figures = { keysExamined, documentsExamined, documentsReturned, timeMs };
  const query = {
    database,
    collection,
    plan: summaryOf(run.plan),
    shape: run.shape.toWellFormed(),
  };
  const latest = { text: run.text, lastAtMs: clock.wallMs() };
  slowQueries.add({ ...query, ...figures, ...latest }, { wanted, example });
  if (!slowQueries.trace.isEnabled("info")) return;
  const text =
    typeof comment === "string" || comment === undefined
      ? comment
      : showValue(comment as DocumentValue);
  const fields = { ...query, comment: text?.slice(0, COMMENT_CHARACTERS_MAX), ...figures };
  const ids = { transaction_id: source.transactionId, trace_id: source.traceId };
  slowQueries.trace.event("info", "query.plan", "a query was slow", { ...fields, ...ids });
}

export function plannedQuery(
  {
    filter: parsed,
    decoding,
    memberships,
    scope,
    sort,
    collation,
    skip,
    limit,
    projection,
    hint,
    indexSearch,
    page,
  }: QueryPlan,
  need: Need,
): PlannedQuery {
  // A filter that takes plain values has no `$expr`.
  const filter =
    decoding === "plain"
      ? withoutConstants(parsed)
      : withoutConstants(
          withComparisons(parsed, collation, scope),
          new Constants(collation, scope),
        );
  // A later page reads the last document of the page before again.
  const wanted = skip + limit + Number(page?.after !== undefined);
  if (need === "count")
    return {
      filter,
      testedFilter: parsed,
      memberships,
      scope,
      sort: [],
      collation,
      skip,
      wanted,
      paths: [],
      isDistinct: false,
      isCount: true,
    };
  const all = {
    filter,
    testedFilter: parsed,
    memberships,
    scope,
    sort,
    collation,
    skip,
    wanted,
    paths: undefined,
    isDistinct: false,
    isCount: false,
    page,
  };
  if (need === "whole") return all;
  if (need === "projected") {
    const paths = projection && pathsOf(projection);
    // A token holds the values of the sort, also those that the projection hides.
    if (page !== undefined) paths?.push(...sort.map(({ path }) => path.text));
    return { ...all, paths };
  }
  return { ...all, ...partNeeded(all, need, (hint ?? indexSearch) === undefined) };
}

/** @param isFree Whether the query leaves the choice of its index to the planner. */
function partNeeded(
  { filter, sort, skip, wanted }: PlannedQuery,
  need: Need & object,
  isFree: boolean,
): Partial<PlannedQuery> {
  const isUncut = skip === 0 && wanted === Infinity;
  const isUnsorted = isUncut && sort.length === 0;
  if ("distinct" in need) return { paths: [need.distinct], isDistinct: isUnsorted };
  const isAll = isUnsorted && isFree && conditionsOf(filter).length === 0;
  return {
    paths: need.paths,
    ignoresOrder: isUncut && need.ignoresOrder,
    groups: isUncut ? need.groups : undefined,
    sample: isAll ? need.sample : undefined,
  };
}

/** The paths of a projection that does nothing but keep some. */
function pathsOf({ type, includesId, members, computed }: Projection): string[] | undefined {
  if (type !== "include" || computed !== undefined) return undefined;
  return [...(includesId ? ["_id"] : []), ...pathsIn(members)];
}
