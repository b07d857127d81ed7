/**
 * Compiles a pipeline. The stages are first reordered (rewrite-stages.ts). The leading stages that a query can answer
 * then go to the planner (pipeline-query.ts), and each remaining stage is compiled by itself.
 */
import {
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { closestName, quote } from "@kvs/env/internal";
import { readExpression } from "../../language/expression/expression-compiler.ts";
import { errorAt } from "../../language/expression/operator.ts";
import { queryError } from "../../language/query-error.ts";
import { BUCKET_STAGES } from "./buckets.ts";
import { GAP_STAGES } from "./gap-stages.ts";
import { GEO_NEAR, geoNearStage } from "./geo-near.ts";
import { GROUP_STAGES, countName } from "./group.ts";
import { needOf } from "./input-needs.ts";
import { JOINING_STAGES, isSource } from "./joining-stages.ts";
import { type PipelineQuery, takeQuery } from "./pipeline-query.ts";
import { RANKED_STAGES } from "./ranked-stages.ts";
import { RELATION_STAGES } from "./relation-stages.ts";
import { rewriteStages } from "./rewrite-stages.ts";
import { FUSION_STAGES, scoreStage } from "./score-stages.ts";
import {
  type GivenStage,
  JOIN_STAGE,
  type Stage,
  StageCall,
  type Stages,
  type Stream,
  type PipelineContext,
  type PipelineSource,
} from "./stage.ts";
import { STREAM_STAGES } from "./stream-stages.ts";
import { WINDOW_STAGES } from "./windows.ts";
import { bytesOfAll } from "../../language/sort/sorted-runs.ts";

/** The most stages in a pipeline. The number is MongoDB's, but here the stages of sub-pipelines count too. */
const STAGES_MAX = 1000;
/** The deepest nesting of sub-pipelines, as in MongoDB. */
const NESTING_MAX = 20;

const STAGES: ReadonlyMap<string, Stages[string]> = new Map(
  Object.entries({
    ...STREAM_STAGES,
    ...GROUP_STAGES,
    ...BUCKET_STAGES,
    ...JOINING_STAGES,
    ...RELATION_STAGES,
    ...WINDOW_STAGES,
    ...GAP_STAGES,
    ...RANKED_STAGES,
    ...FUSION_STAGES,
    $score: scoreStage,
    [GEO_NEAR]: geoNearStage,
  }),
);

/** The stages of MongoDB that KVS refuses, each with advice on what to use instead. */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map(
  (
    [
      [
        "$changeStream",
        "use watch(); only the MongoDB gateway accepts this stage, as the first stage",
      ],
      [
        "$changeStreamSplitLargeEvent",
        "only the MongoDB gateway accepts this stage, as the last stage of a change stream",
      ],
      [
        "$listSearchIndexes",
        "use indexes(); only the MongoDB gateway accepts this stage, as the first stage",
      ],
      [
        "$collStats $indexStats $planCacheStats $queryStats $querySettings $currentOp $listSessions $listLocalSessions " +
          "$listCatalog $listClusterCatalog $listSampledQueries $shardedDataDistribution",
        "use stats(), indexes() or the server's metrics instead",
      ],
    ] as const
  ).flatMap(([names, advice]) => names.split(" ").map((name) => [name, advice] as const)),
);

/** Stages whose operands hold filters or pipelines, which have limits of their own. */
const HOLDS_QUERIES: ReadonlySet<string> = new Set([
  "$match",
  GEO_NEAR,
  ...Object.keys({ ...JOINING_STAGES, ...RELATION_STAGES, ...RANKED_STAGES, ...FUSION_STAGES }),
]);

export interface Pipeline {
  readonly stage: Stage;
  /** The query that the leading stages became, or the search of the first stage. */
  readonly query: Pick<PipelineQuery, "explaining">;
  /** The same as `query`, unless that is a search. */
  readonly leading: PipelineQuery | undefined;
  /** The stages after the query. They fill in their reports while the pipeline runs. */
  readonly calls: readonly StageCall[];
}

/**
 * Checks and compiles stages. It may yield to the event loop between two stages.
 *
 * @param source The collection to read. Without one, the pipeline reads the stream that its `stage` is called with.
 * @throws {KvsError} `QUERY_…`.
 */
export async function compilePipeline(
  given: readonly GivenStage[],
  context: PipelineContext,
  source?: PipelineSource,
): Promise<Pipeline> {
  const within = { ...context, source };
  checkPlaces(given, within);
  const left = rewriteStages(given);
  const query =
    source === undefined || isSource(left[0]) ? undefined : takeQuery(left, within, source);
  const calls: StageCall[] = [];
  const stages: Stage[] = [];
  for (const [position, { name, operand, at }] of left.entries()) {
    await within.run.wait();
    const checked = HOLDS_QUERIES.has(name) ? operand : readExpression(operand, at);
    const call = new StageCall({ name, operand: checked, at }, within, left.slice(position + 1));
    call.earlier = [...calls];
    calls.push(call);
    stages.push(await STAGES.get(name)!(call));
  }
  linkJoins(calls, query);
  if (query !== undefined) query.need = needOf(calls);
  const counted = query && calls[0] && counting(calls[0], query);
  if (counted !== undefined) stages[0] = counted;
  const stage: Stage = (input) =>
    stages.reduce(
      (stream, each, position) => withAccounting(each(stream), calls[position]!),
      query === undefined || counted !== undefined ? input : query.found(),
    );
  const search = { explaining: () => () => calls[0]?.query };
  return { stage, query: query ?? search, leading: query, calls };
}

function linkJoins(calls: readonly StageCall[], query: PipelineQuery | undefined): void {
  for (const [position, call] of calls.entries()) {
    if (call.name !== "$lookup") continue;
    call.later = calls.slice(position + 1);
    if (position === 0) call.inputQuery = query;
  }
}

/** MongoDB's error codes for an `$out` or `$merge` within each of these stages. */
const WRITER_CODES: Readonly<Record<string, number>> = {
  $facet: 40_600,
  $lookup: 51_047,
  $unionWith: 31_441,
};

function checkPlaces(given: readonly GivenStage[], within: PipelineContext): void {
  const { run, parents } = within;
  run.stageCount += given.filter(({ name }) => name !== JOIN_STAGE).length;
  if (run.stageCount > STAGES_MAX)
    throw queryError(
      "QUERY_TOO_LARGE",
      `the pipeline exceeds the limit of ${STAGES_MAX} stages; split it`,
      { mongoCode: 7_749_501 },
    );
  if (parents.length > NESTING_MAX) {
    const message = `sub-pipelines are nested more than ${NESTING_MAX} levels deep; split the pipeline`;
    throw queryError("QUERY_TOO_DEEP", message, { mongoCode: 232 });
  }
  for (const [position, stage] of given.entries()) {
    checkPlace(stage, position, parents);
    if (isSource(stage) && stage.name !== "$documents") checkSearchPlace(stage, position, within);
    if (stage.name === GEO_NEAR && (position > 0 || within.source === undefined)) {
      const problem = "$geoNear must be the first stage of a pipeline on a collection";
      throw errorAt("QUERY_BAD_OPERAND", stage.at, problem, position > 0 ? 40_603 : 40_600);
    }
  }
}

function checkSearchPlace(stage: GivenStage, position: number, within: PipelineContext): void {
  const { name, at } = stage;
  const refuse = (problem: string, mongoCode: number): never => {
    throw errorAt("QUERY_BAD_OPERAND", at, `${name} ${problem}`, mongoCode);
  };
  if (within.parents.at(-1) === "$facet") refuse("is not allowed inside $facet", 40_600);
  if (position > 0) {
    refuse(
      "must be the first stage, and cannot follow the stages of a view; move it to the start, or into $unionWith",
      Object.hasOwn(FUSION_STAGES, name) ? 10_170_100 : 40_602,
    );
  }
  if (within.source?.hint !== undefined) refuse("chooses its own indexes; remove the hint", 2);
}

function checkPlace({ name, at }: GivenStage, position: number, parents: readonly string[]): void {
  if (name === "$out" || name === "$merge")
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      `${name} must be the last stage of the outermost pipeline`,
      WRITER_CODES[parents.at(-1) ?? ""] ?? 40_601,
    );
  if (parents.includes("$facet") && (name === "$facet" || name === "$documents"))
    throw errorAt("QUERY_BAD_OPERAND", at, `${name} is not allowed inside $facet`, 40_600);
  if (name === "$documents" && position > 0)
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      "$documents must be the first stage; to add documents later, use it inside $unionWith",
      40_602,
    );
  if (!STAGES.has(name)) throw unknownStage(name, at);
}

/** @throws {KvsError} `QUERY_UNKNOWN_OPERATOR` unless MongoDB has a stage of this name. */
export function checkStageName({ name, at }: GivenStage): void {
  const isKnown = STAGES.has(name) || UNSUPPORTED.has(name) || name === "$out" || name === "$merge";
  if (!isKnown) throw unknownStage(name, at);
}

function unknownStage(name: string, at: string): Error {
  const instead = UNSUPPORTED.get(name);
  if (instead !== undefined)
    return errorAt("QUERY_UNSUPPORTED", at, `${name} is not supported: ${instead}`, 238);
  const nearest = closestName(name.slice(0, 100), [...STAGES.keys(), "$out", "$merge"]);
  const advice = nearest === undefined ? "see docs/aggregation.md" : `did you mean ${nearest}?`;
  return errorAt("QUERY_UNKNOWN_OPERATOR", at, `unknown stage ${quote(name)}; ${advice}`, 40_324);
}

/**
 * If the first stage after the query is a `$count`, or a `$group` that only counts all documents, returns a replacement
 * that lets the query do the counting. The stage must have been compiled, so that its operand is known to be valid.
 */
function counting(call: StageCall, query: PipelineQuery): Stage | undefined {
  const members =
    call.name === "$count" ? [[countName(call), { $sum: 1 }] as const] : countedBy(call);
  if (members === undefined) return undefined;
  call.report.method = "count";
  return async function* () {
    const count = await query.count();
    if (count === 0) return;
    const result = members.map(([name, given]) => [name, name === "_id" ? given : count] as const);
    yield [await call.run.encode(documentOf(result), call.at)];
  };
}

function countedBy({ name, operand }: StageCall): (readonly [string, DocumentValue])[] | undefined {
  if (name !== "$group" || !isDocument(operand)) return undefined;
  const id = memberOf(operand, "_id")!;
  const isConstant =
    id === null || typeof id === "number" || (typeof id === "string" && !id.startsWith("$"));
  const fields = entriesOf(operand).filter(([field]) => field !== "_id");
  return isConstant && fields.every(counts) ? [["_id", id], ...fields] : undefined;
}

function counts([, given]: readonly [string, DocumentValue]): boolean {
  return (
    isDocument(given) && (memberOf(given, "$sum") === 1 || memberOf(given, "$count") !== undefined)
  );
}

function withAccounting(stream: Stream, call: StageCall): Stream {
  const counted = accounted(stream, call);
  const { offerTo } = stream;
  if (offerTo === undefined) return counted;
  return { [Symbol.asyncIterator]: () => counted[Symbol.asyncIterator](), offerTo };
}

/**
 * Counts the documents that a stage yields, and reserves memory for each batch until the next stage asks for another.
 */
async function* accounted(stream: Stream, { run, report, at }: StageCall): Stream {
  // Without this pause, the last stage's first `next` would call that of every earlier stage on one stack, and a
  // thousand stages would overflow it.
  await Promise.resolve();
  const memory = run.memory.reserve(at);
  try {
    for await (const documents of stream) {
      memory.add(bytesOfAll(documents));
      report.documentsReturned += documents.length;
      yield documents;
      memory.release();
      await run.wait();
    }
  } finally {
    memory.release();
  }
}
