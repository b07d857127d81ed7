/** The first stages that an index answers, such as `$search` and `$vectorSearch`. indexes/ranked-search.ts has their interface. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { type Explanation, type ObservedQuery, type PlanDescription } from "@kvs/protocol/internal";
import type { Index } from "../../indexes/index-kind.ts";
import { INDEX_KINDS } from "../../indexes/index-kinds.ts";
import {
  type RankedContext,
  type RankedCursor,
  type RankedFilter,
  type RankedKind,
  type RankedRule,
  type RankedSearch,
  chooseIndex,
  isRankedKind,
} from "../../indexes/ranked-search.ts";
import { SEARCH_META } from "../../language/document-meta.ts";
import { isNullish } from "../../language/expression/evaluation.ts";
import { describe } from "../../language/expression/operator.ts";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import { EVERYTHING } from "../../language/rules/rule-filter.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { CollectionView, DocumentSource } from "../../plans/collection-view.ts";
import { NO_COLLECTION } from "../../plans/describe-plan.ts";
import { isSlow, logSlowQuery, plannedQuery } from "../../plans/document-search.ts";
import type { Examined } from "../../plans/plan-reader.ts";
import { Planner } from "../../plans/planner.ts";
import { QueryMeter } from "../../plans/query-meter.ts";
import { type QueryPlan, underRule } from "../../plans/query-plan.ts";
import { shapeOf } from "../../plans/query-shape.ts";
import { textOfStage } from "../../plans/query-text.ts";
import { rowFilterOf } from "../../plans/row-filter.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import { QueryExecution } from "../query-execution.ts";
import type { PipelineRun } from "./pipeline-run.ts";
import type { Stage, StageCall, Stages, Stream } from "./stage.ts";
import { filterOf, planWithoutIndex, wantedBy } from "./stream-stages.ts";

const KIND_OF_STAGE: ReadonlyMap<string, RankedKind> = new Map(
  INDEX_KINDS.filter(isRankedKind).flatMap((kind) => kind.stages.map((name) => [name, kind])),
);

export const RANKED_STAGES: Stages = Object.fromEntries(
  Array.from(KIND_OF_STAGE.keys(), (name) => [name, ranked]),
);

function ranked(call: StageCall): Stage {
  const { name, following, within } = call;
  const stage = new RankedStage(call);
  const setsMeta = name === "$search" && following.some(({ operand }) => readsSearchMeta(operand));
  if (setsMeta) within.scope.variables.set(SEARCH_META, null);
  return () => resultsOf(stage, setsMeta);
}

/** This is a top-level function because V8 makes a new prototype for each closure of a generator function. */
async function* resultsOf(stage: RankedStage, setsMeta: boolean): Stream {
  const { name, following, within, run, at } = stage.call;
  const isMetaOnly = name === "$searchMeta";
  const search = await stage.open(isMetaOnly ? 0 : wantedBy(following), isMetaOnly || setsMeta);
  try {
    if (setsMeta) within.scope.variables.set(SEARCH_META, await search.meta());
    if (isMetaOnly) yield [await run.encode(await search.meta(), at)];
    else yield* search.documents();
  } finally {
    await search.close();
  }
}

function readsSearchMeta(part: DocumentValue): boolean {
  if (typeof part === "string") return part.startsWith(`$$${SEARCH_META}`);
  if (Array.isArray(part)) return part.some(readsSearchMeta);
  return isDocument(part) && entriesOf(part).some(([, member]) => readsSearchMeta(member));
}

/** A checked stage, which can run many times. */
export class RankedStage {
  readonly call: StageCall;
  readonly source: DocumentSource;
  readonly filter: QueryPlan | undefined;
  /** The names in the operand, for the log of slow queries. */
  readonly names: readonly string[];
  readonly #kind: RankedKind;
  readonly #search: RankedSearch;
  readonly #indexName: string | undefined;
  readonly #hasConditions: boolean;

  /** @throws {KvsError} `QUERY_…`. */
  constructor(call: StageCall) {
    const { name, operand, at, run, within } = call;
    if (!isDocument(operand))
      throw call.malformed(`the argument must be an object, but got ${describe(operand)}`, 9);
    const members = new Map(entriesOf(operand));
    const [index, filter] = [members.get("index"), members.get("filter")];
    members.delete("index");
    members.delete("filter");
    if (!isNullish(index) && typeof index !== "string")
      throw call.malformed(`"index" must be the name of an index, but got ${describe(index)}`, 14);
    const conditions: AnyDocument = isNullish(filter) ? {} : filterOf(call, filter);
    this.call = call;
    this.source = run.source(within.source!.collection);
    const { rule } = this.source;
    this.#hasConditions = entriesOf(conditions).length > 0;
    const isFiltered = rule !== undefined || this.#hasConditions;
    this.filter = isFiltered ? underRule(planWithoutIndex(call, conditions), rule) : undefined;
    this.names = [...members.keys()];
    this.#kind = KIND_OF_STAGE.get(name)!;
    this.#search = this.#kind.parseStage(name, documentOf(members), at);
    this.#indexName = index ?? undefined;
  }

  /**
   * Begins one run, which has to be closed. The arguments are those of `RankedContext`.
   *
   * @throws {KvsError} as `chooseIndex` and `RankedSearch.open`.
   */
  async open(wanted: number, needsMeta: boolean): Promise<RankedRun> {
    const { source, filter } = this;
    const { run, within } = this.call;
    const view = await source.open(filter?.rule);
    const index = await this.#indexIn(view);
    if (!run.isExplained) view!.catalogs.reads.add(index.space);
    const started = new RankedRun(this, index);
    const { examined } = started;
    await started.open(this.#search, {
      view: view!,
      turns: run,
      sortSpace: source.sortSpace,
      onEnd: (release) => started.onEnd(release),
      examined,
      wanted,
      metaNames: within.metaNames(),
      needsMeta,
      hasNativeScores: within.hasNativeScores === true,
      tokenScope: [source.database, source.collection],
      filter:
        filter &&
        new StageFilter(filter, { run, source, view: view!, examined }, this.#hasConditions),
    });
    return started;
  }

  /** Whether its index can sort and count by these paths. @throws {KvsError} as `chooseIndex`. */
  async holdsValues(paths: readonly string[]): Promise<boolean> {
    const index = await this.#indexIn(await this.source.open(this.filter?.rule));
    return paths.every((path) => this.#kind.holdsValues?.(index, path) === true);
  }

  async #indexIn(view: CollectionView | undefined): Promise<Index> {
    return chooseIndex((await view?.catalog())?.maintained ?? [], {
      kind: this.#kind,
      search: this.#search,
      collection: this.source.collection,
      name: this.#indexName,
    });
  }
}

/** One run of a ranked stage. The list of operations, the log of slow queries and `explain` all show it as a query. */
export class RankedRun implements ObservedQuery {
  readonly examined: QueryMeter;
  readonly #stage: RankedStage;
  readonly #index: Index;
  readonly #releases: (() => void)[] = [];
  #cursor: RankedCursor | undefined;

  constructor(stage: RankedStage, index: Index) {
    this.examined = new QueryMeter(stage.source.clock);
    this.#stage = stage;
    this.#index = index;
  }

  /** Opens the search. If this throws, the run has released everything and must not be closed. */
  async open(search: RankedSearch, context: RankedContext): Promise<void> {
    this.#stage.source.observer?.begin(this);
    try {
      this.#cursor = await this.#timed(() => search.open(this.#index, context));
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  /** As `RankedContext.onEnd`. */
  onEnd(release: () => void): void {
    this.#releases.push(release);
  }

  meta(): Promise<DocumentValue> {
    return this.#timed(() => this.#cursor!.meta!());
  }

  async *documents(): Stream {
    for (;;) {
      const documents = await this.#timed(() => this.#cursor!.next());
      if (documents === undefined) return;
      this.examined.documentsReturned += documents.length;
      if (documents.length > 0) yield documents;
      await this.#stage.call.run.wait();
    }
  }

  describePlan(): PlanDescription {
    return {
      ...NO_COLLECTION,
      type: "index",
      reads: [{ index: this.#index.name, bounds: {}, isReverse: false }],
      filtersDocuments: this.#stage.filter !== undefined,
    };
  }

  async close(): Promise<void> {
    const { report, run } = this.#stage.call;
    if (run.isExplained) report.search = { index: this.#index.name, ...this.#cursor!.explain() };
    this.#end();
    await this.#cursor!.close?.();
  }

  /** Runs one step of the search with the meter on, so that the time of later stages is not counted. */
  async #timed<T>(step: () => Promise<T>): Promise<T> {
    this.examined.start();
    try {
      return await step();
    } finally {
      this.examined.stop();
    }
  }

  #end(): void {
    for (const release of this.#releases.splice(0)) release();
    const { examined: meter } = this;
    const { call, source, filter, names } = this.#stage;
    const { keysExamined, documentsExamined, documentsReturned, timeMs } = meter;
    source.observer?.end(this);
    const report = call.within.outermost;
    if (report !== undefined) {
      report.keysExamined = (report.keysExamined ?? 0) + keysExamined;
      report.documentsExamined = (report.documentsExamined ?? 0) + documentsExamined;
    }
    const plan = this.describePlan();
    const figures = { keysExamined, documentsExamined, documentsReturned, timeMs };
    call.query = { plan, rejectedPlans: [], isCached: false, ...figures } satisfies Explanation;
    if (call.isUnlisted || !isSlow(source, meter)) return;
    const conditions = filter === undefined ? "" : ` filter ${shapeOf(filter.filter, [])}`;
    const shape = `${call.name}(${names.join(", ")})${conditions}`;
    const text = textOfStage(call.name, names, filter?.filter);
    const { comment } = call.within.source!;
    logSlowQuery(source, meter, { plan, shape, text, comment, wanted: [], example: undefined });
  }
}

interface FilterDependencies {
  readonly run: PipelineRun;
  readonly source: DocumentSource;
  readonly view: CollectionView;
  readonly examined: Examined;
}

const ONLY_IDS = { paths: ["_id"] };

class StageFilter implements RankedFilter {
  readonly node: RankedFilter["node"];
  readonly collation: RankedFilter["collation"];
  readonly rowFilter: RankedFilter["rowFilter"];
  readonly rule: RankedRule | undefined;
  readonly #plan: QueryPlan;
  readonly #deps: FilterDependencies;
  readonly #tests: QueryExecution;

  constructor(plan: QueryPlan, deps: FilterDependencies, hasConditions: boolean) {
    const { view, run } = deps;
    this.node = plan.filter;
    this.collation = plan.collation;
    this.rowFilter = view.rows.noteFilter && rowFilterOf(plan, view.space);
    this.#plan = plan;
    this.#deps = deps;
    this.#tests = new QueryExecution(plan, run.noSource);
    const { rule } = deps.source;
    let ruleTests: QueryExecution | undefined;
    if (rule !== undefined && rule.filter !== EVERYTHING)
      this.rule = {
        isWholeFilter: !hasConditions,
        filterMayFail: hasExpression(plan.filter),
        isHidden: async (document) =>
          !(await (ruleTests ??= new QueryExecution(rule, run.noSource)).matches(document)),
        visibleIds: () => this.#idsOf(rule),
        estimateRows: () => this.#estimateRows(rule),
      };
  }

  matching(documents: readonly StoredDocument[]): Promise<StoredDocument[]> {
    return this.#tests.matching(documents);
  }

  async estimateRows(): Promise<number> {
    return this.rule?.filterMayFail === true ? 1 : this.#estimateRows(this.#plan);
  }

  async #estimateRows(plan: QueryPlan): Promise<number> {
    const { view, run } = this.#deps;
    if (plan.id !== undefined) return 1;
    for (const list of plan.lists) await list.indexInTurns(run);
    const planner = new Planner(view, plannedQuery(plan, ONLY_IDS), run);
    const { plans } = await planner.choose(undefined);
    return (await planner.estimate(plans)).rows;
  }

  async *documents(need: "whole" | "ids"): AsyncIterable<readonly StoredDocument[]> {
    // A plan would depend on hidden documents, and would decide whether an expression meets a document on which it fails.
    if (this.rule?.filterMayFail !== true) yield* this.#found(this.#plan, need);
    else
      for await (const visible of this.#found(this.#deps.source.rule!, "whole"))
        yield await this.matching(visible);
  }

  async *#idsOf(plan: QueryPlan): AsyncIterable<readonly Uint8Array[]> {
    for await (const documents of this.#found(plan, "ids"))
      yield documents.map((document) => idKeyOf(idOf(document))!);
  }

  async *#found(plan: QueryPlan, need: "whole" | "ids"): AsyncIterable<readonly StoredDocument[]> {
    const { source, examined } = this.#deps;
    // This query is part of the search, so it gets no entry of its own in the slow log or the list of operations.
    const unobserved = { ...source, observer: undefined, slowQueries: undefined };
    const execution = new QueryExecution(plan, unobserved);
    try {
      yield* execution.found(need === "ids" ? ONLY_IDS : "whole");
    } finally {
      examined.keysExamined += execution.meter.keysExamined;
      examined.documentsExamined += execution.meter.documentsExamined;
    }
  }
}

function hasExpression(node: FilterNode): boolean {
  if ("filters" in node) return node.filters.some(hasExpression);
  return node.type === "not" ? hasExpression(node.filter) : node.type === "expr";
}
