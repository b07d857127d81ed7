/** The query that the leading stages of a pipeline become. In a join it runs once for each outer document. */
import { type AnyDocument, type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { ManyFields } from "@kvs/env";
import { type Explanation, type SortDirection } from "@kvs/protocol";
import { planForSource } from "../../indexes/series/sorted-meta.ts";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { type Offer, QueryExecution } from "../query-execution.ts";
import {
  type Conditions,
  type QueryPlan,
  narrowed,
  parseConditions,
} from "../../plans/query-plan.ts";
import { rowRange } from "../../rows/rows.ts";
import { isArray } from "../../language/expression/evaluation.ts";
import { type Need } from "../../plans/document-search.ts";
import { comparisonOf, withComparisons } from "../../plans/expression-bounds.ts";
import { conditionsOf } from "../../plans/field-bounds.ts";
import { sortKeyOf } from "../../language/sort/sort-key.ts";
import { META_READERS } from "../../language/document-meta.ts";
import { type SortField } from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { GEO_NEAR, geoNearConditions, refuseNear } from "./geo-near.ts";
import { type JoinKey, JoinTable } from "./join-table.ts";
import {
  type GivenStage,
  JOIN_STAGE,
  StageCall,
  type Stream,
  type PipelineContext,
  type PipelineSource,
  mapped,
  planWithin,
} from "./stage.ts";
import { type Sorting, countOf, cutting, filterOf, filtering, sorted } from "./stream-stages.ts";

/** An indexed query that examines at most this many documents without returning them is as good as a `JoinTable`. */
const WASTED_DOCUMENTS_MAX = 64;
/** The most paths that a `JoinTable` indexes. Each path takes memory for every document. */
const TABLE_PATHS_MAX = 4;

/**
 * Takes the leading stages out of the list: filters and one sort in any order, then skips and limits. A `$geoNear` takes
 * the place of the filters and the sort, and stays in the list to write its fields.
 */
export function takeQuery(
  stages: GivenStage[],
  within: PipelineContext,
  { collection, ...options }: PipelineSource,
): PipelineQuery {
  const near = stages[0]?.name === GEO_NEAR ? stages.shift() : undefined;
  const { conditions, sort, joinPath, filters }: Selection =
    near === undefined
      ? takeSelection(stages, within)
      : { conditions: geoNearConditions(new StageCall(near, within)), sort: [], filters: [] };
  const { skip, limit } = takeCut(stages, within);
  if (near !== undefined) stages.unshift(near);
  const plan = within.run.holding({
    ...planWithin(within, { ...options, sort, skip }, conditions),
    limit,
  });
  plan.indexSearch?.prepareMeta(readersOfMeta(stages, within));
  const query = new PipelineQuery(within, within.run.source(collection), plan, joinPath);
  query.filters = filters;
  return query;
}

interface Selection {
  readonly filters: readonly AnyDocument[];
  readonly conditions: Conditions;
  readonly sort: ReturnType<typeof pairOf>[];
  readonly joinPath?: string | undefined;
}

function takeSelection(stages: GivenStage[], within: PipelineContext): Selection {
  const isNext = (name: string): boolean => stages[0]?.name === name;
  const take = (): StageCall => new StageCall(stages.shift()!, within);
  const at = stages[0]?.at ?? "";
  const filters: AnyDocument[] = [];
  let sort: Selection["sort"] = [];
  let joinPath: string | undefined;
  for (;;) {
    if (isNext("$match")) filters.push(filterOf(take()));
    else if (isNext(JOIN_STAGE) && joinPath === undefined) joinPath = joinPathOf(take());
    else if (isNext("$sort") && sort.length === 0) sort = pairsOf(take());
    else break;
  }
  const conditions = parseConditions(filters, [...within.scope.variables.keys()]);
  refuseNear(conditions.indexSearch, at);
  return { filters, conditions, sort, joinPath };
}

function takeCut(stages: GivenStage[], within: PipelineContext): Pick<QueryPlan, "skip" | "limit"> {
  let [skip, end] = [0, Number.MAX_SAFE_INTEGER];
  while (stages[0]?.name === "$skip" || stages[0]?.name === "$limit") {
    const call = new StageCall(stages.shift()!, within);
    const position = Math.min(end, skip + countOf(call));
    if (call.name === "$skip") skip = position;
    else end = position;
  }
  return { skip, limit: end === Number.MAX_SAFE_INTEGER ? Infinity : end - skip };
}

/** A fusion reads the scores of its inputs, as a `$meta` in a later stage would. */
function readersOfMeta(stages: readonly GivenStage[], { parents }: PipelineContext): unknown {
  const isFused = parents.at(-1) === "$rankFusion" || parents.at(-1) === "$scoreFusion";
  return isFused ? { $meta: "score" } : stages.map(({ operand }) => operand);
}

function pairsOf(call: StageCall): ReturnType<typeof pairOf>[] {
  return call.order(call.operand).map(pairOf);
}

function pairOf(field: SortField): readonly [string, SortDirection] {
  const { score, path, direction } = field;
  if (score === undefined) return [path.text, direction];
  // The only score that a query can sort by is that of `$text`. For any other, calling its reader without a document
  // throws the fitting error.
  if (score !== "score" && score !== "textScore") META_READERS[score](undefined);
  return ["score", { $meta: "textScore" }];
}

/** The path that `JOIN_STAGE` tests. */
export function joinPathOf(call: StageCall): string {
  if (call.within.join?.values === undefined)
    throw call.malformed(
      'this internal stage is only allowed in a $lookup with "foreignField"; remove it',
      40_324,
    );
  return call.outputPath(call.operand, "foreignField").join(".");
}

/**
 * Returns a filter that matches any of the values at a path. Regular expressions and objects get an `$eq` each, because
 * `$in` would treat the former as patterns, and an object with a `$` name as an operator.
 */
export function joinFilter({ path, values }: JoinKey): AnyDocument {
  const isSpecial = (value: DocumentValue): boolean =>
    values.length === 1 || bsonTypeOf(value) === "regex" || bsonTypeOf(value) === "object";
  const tests: DocumentValue[] = values.filter(isSpecial).map(($eq) => ({ $eq }));
  if (tests.length < values.length || values.length === 0)
    tests.push({ $in: values.filter((value) => !isSpecial(value)) });
  const filters = tests.map((test) => new Map([[path, test]]));
  return filters.length === 1 ? filters[0]! : { $or: filters };
}

/**
 * Reads the documents of a pipeline's collection. The planner gets all conditions, the sort and the limit, with the values
 * that a join has for its current document.
 *
 * A join runs this query once for each outer document. If no index serves it, every run would scan the collection. So
 * each run counts the documents that it examined but did not return. Once that waste reaches the size of the
 * collection, the collection is read into a `JoinTable`, if there is memory for it. Later runs take their candidates
 * from the table, unless the table offers more of them than the latest wasteful run examined.
 */
export class PipelineQuery extends ManyFields {
  /** What the next stage reads of each document. */
  need: Need = "whole";
  /** The operands of the `$match` stages that it has replaced. */
  filters: readonly AnyDocument[] = [];
  /** How many documents all runs have examined. */
  examinedCount = 0;
  source: DocumentSource;
  readonly plan: QueryPlan;
  /** The `foreignField` of the join: the path at which a document must have one of the join's current values. */
  readonly joinPath: string | undefined;
  readonly #within: PipelineContext;
  /** Set by `narrowTo`. */
  #onlyKey: JoinKey | undefined;
  #explains = false;
  #latest: QueryExecution | undefined;
  #table: JoinTable | "no room" | undefined;
  /**
   * How many documents all runs have examined but not returned. It is infinite once a run has scanned the whole
   * collection.
   */
  #wasted = 0;
  /** How many documents the latest wasteful run examined. */
  #examined = 0;
  #collectionRows: number | undefined;
  #isSeries: boolean | undefined;

  constructor(within: PipelineContext, source: DocumentSource, plan: QueryPlan, joinPath?: string) {
    super();
    this.#within = within;
    this.source = source;
    this.plan = plan;
    this.joinPath = joinPath;
  }

  /** The latest run that was a query. */
  get latest(): QueryExecution | undefined {
    return this.#latest;
  }

  /** Keeps its runs out of the list of slow queries. */
  leaveUnlisted(): void {
    this.source = { ...this.source, slowQueries: undefined };
  }

  /** Adds a condition to the later runs of a query that is not part of a join. */
  narrowTo(key: JoinKey): void {
    this.#onlyKey = key;
  }

  /** Turns on the recording for `explain`. Call it before the query runs, and call the returned function afterwards. */
  explaining(): () => Explanation | undefined {
    this.#explains = true;
    return () => this.#latest?.explanation;
  }

  /** One run, which begins when the stream is read. */
  found(): Stream {
    let offer: Offer | undefined;
    return {
      [Symbol.asyncIterator]: () => this.#found(offer),
      offerTo: (offered) => void (offer = offered),
    };
  }

  /** One run that only counts. */
  async count(): Promise<number> {
    const fromTable = await this.#fromTable();
    let count = 0;
    if (fromTable !== undefined) {
      for await (const documents of fromTable) count += documents.length;
      return count;
    }
    const execution = this.#execute();
    return execution.count().finally(() => this.#note(execution));
  }

  async *#found(offer: Offer | undefined): AsyncGenerator<readonly StoredDocument[]> {
    const fromTable = this.#wasted > 0 ? await this.#fromTable() : undefined;
    if (fromTable !== undefined) {
      yield* fromTable;
      return;
    }
    const execution = this.#execute();
    if (offer !== undefined) execution.offerTo(offer);
    try {
      yield* execution.found(this.need);
    } finally {
      this.#note(execution);
    }
  }

  #currentPlan(): QueryPlan {
    const key = this.#joinKey() ?? this.#onlyKey;
    if (key === undefined) return this.plan;
    return narrowed(this.plan, planWithin(this.#within, { filter: joinFilter(key) }));
  }

  #joinKey(): JoinKey | undefined {
    const path = this.joinPath;
    return path === undefined ? undefined : { path, values: this.#within.join!.values! };
  }

  #execute(): QueryExecution {
    const execution = new QueryExecution(this.#currentPlan(), this.source);
    if (this.#explains) execution.prepareExplanation();
    return (this.#latest = this.#within.run.counting(execution, this.#within.parents.length > 0));
  }

  #note(execution: QueryExecution): void {
    const { join } = this.#within;
    const { keysExamined, documentsExamined, documentsReturned } = execution.meter;
    this.#report(keysExamined, documentsExamined);
    if (join === undefined) return;
    const { isScan } = execution;
    join.call.report.method = isScan ? "scan" : "index";
    const wasted = documentsExamined - documentsReturned - this.plan.skip;
    if (!isScan && wasted <= WASTED_DOCUMENTS_MAX) return;
    this.#examined = documentsExamined;
    this.#wasted += isScan && documentsReturned < this.plan.limit ? Infinity : Math.max(0, wasted);
  }

  #report(keys: number, documents: number): void {
    const { outermost: report } = this.#within;
    this.examinedCount += documents;
    if (report === undefined) return;
    report.keysExamined = (report.keysExamined ?? 0) + keys;
    report.documentsExamined = (report.documentsExamined ?? 0) + documents;
  }

  /** The results of this run, if the table gives them with less work than a query. */
  async #fromTable(): Promise<Stream | undefined> {
    if (this.#wasted === 0 || this.#table === "no room" || this.plan.indexSearch !== undefined)
      return undefined;
    const keys = this.#keys();
    if (keys.length === 0 || (await this.#hasUnsortedMeta())) return undefined;
    if (this.#table === undefined && this.#wasted >= (await this.collectionRows()))
      this.#table = await this.#newTable(keys);
    if (!(this.#table instanceof JoinTable)) return undefined;
    const candidates = await this.#table.candidates(keys, this.#examined);
    if (candidates === undefined) return undefined;
    this.#within.join!.call.report.method = "hash";
    // If there is only one key, the table has already tested the join's values, and the plan need not test them again.
    return this.#resultsAmong(candidates, keys.length === 1 ? this.plan : this.#currentPlan());
  }

  /**
   * True if this run compares the meta field of a time series with an object whose names are not sorted. The series
   * stores those names sorted, and a query sorts its operand to match. The table does not, so it would miss the
   * documents.
   */
  async #hasUnsortedMeta(): Promise<boolean> {
    this.#isSeries ??= (await this.source.isSeries?.()) === true;
    if (!this.#isSeries) return false;
    const plan = this.#currentPlan();
    return (await planForSource(plan, this.source)) !== plan;
  }

  #resultsAmong(candidates: readonly StoredDocument[], plan: QueryPlan): Stream {
    const { run } = this.#within;
    const all = mapped([candidates], run, (document) => document);
    const matches = conditionsOf(plan.filter).length === 0 ? all : filtering(run, plan)(all);
    const { sort, skip, limit, names } = plan;
    const keyOf = (document: StoredDocument): ReturnType<Sorting["keyOf"]> =>
      run.read(document, names, (members) => sortKeyOf(members, sort));
    const inOrder =
      sort.length === 0 ? matches : sorted(matches, run, { sort, keyOf, limit: skip + limit });
    return cutting(skip, limit)(inOrder);
  }

  /**
   * Returns the equality conditions of this run, which the table can look up. Equalities in `$expr` count too: the
   * filter `$eq` finds every document that the expression `$eq` finds, unless the value is an array.
   */
  #keys(): JoinKey[] {
    const { filter, collation, scope } = this.plan;
    const keys = conditionsOf(withComparisons(filter, collation, scope)).flatMap((node) => {
      const found = comparisonOf(node);
      if (found?.operator !== "$eq" && found?.operator !== "$in") return [];
      const values = found.operator === "$in" ? found.values : [found.value ?? null];
      return values.some(isArray) ? [] : [{ path: found.path, values }];
    });
    const key = this.#joinKey();
    return key === undefined ? keys : [key, ...keys];
  }

  /** The number of documents in the collection, or an estimate if the store has no count. */
  async collectionRows(): Promise<number> {
    if (this.#collectionRows !== undefined) return this.#collectionRows;
    const view = await this.source.open(this.source.rule); // it reads no document
    const rows =
      view?.rows.rowCount?.(view.space)?.rows ??
      (await view?.rows.estimate(rowRange(view.space, undefined, undefined)));
    return (this.#collectionRows = rows ?? 0);
  }

  async #newTable(keys: readonly JoinKey[]): Promise<JoinTable | "no room"> {
    const within = this.#within;
    const table = new JoinTable(within, keys.map(({ path }) => path).slice(0, TABLE_PATHS_MAX));
    const all = new QueryExecution(planWithin(within, {}), this.source);
    const hasRoom = await table.fill(all.found(), within.join!.call.at);
    this.#report(0, all.meter.documentsExamined);
    return hasRoom ? table : "no room";
  }
}
