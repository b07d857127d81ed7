/** `explain`: KVS's plans, under the names of MongoDB's stages. A write is explained by the query that finds its documents. */
import { type DocumentValue, MemberWalk, type Turns, entriesIn } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import {
  type Aggregation,
  type Encoded,
  type Explanation,
  type IndexRead,
  type PipelineExplanation,
  type PlanDescription,
  type RequestOf,
  type StageExplanation,
  objectOf,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { explainedEntry } from "./bulk-write.ts";
import { readWhole } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { Members, collectionOf, membersOf, numberIn } from "./members.ts";
import { pipelineOf, queryOf } from "./query.ts";
import { aggregationOf, countParts, findParts, viewRequest, withPipeline } from "./reads.ts";
import { isViewError } from "./views.ts";

const VERBOSITIES = ["queryPlanner", "executionStats", "allPlansExecution"];
const READS = new Map([
  ["find", findParts],
  ["count", countParts],
  ["distinct", countParts],
]);
/** The stages that a `find` has too, by the names that they have in its plan. */
const STAGES_OF_FIND: ReadonlyMap<string, string> = new Map([
  ["$project", "PROJECTION_DEFAULT"],
  ["$unset", "PROJECTION_DEFAULT"],
  ["$skip", "SKIP"],
  ["$limit", "LIMIT"],
]);

export async function explain(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const outer = membersOf(command);
  const verbosity = outer.text("verbosity") ?? "allPlansExecution";
  if (!VERBOSITIES.includes(verbosity))
    throw mongoError(
      "BadValue",
      `"verbosity" must be one of ${VERBOSITIES.join(", ")}, but got ${quote(verbosity)}`,
    );
  const hasFigures = verbosity !== "queryPlanner";
  const members = Members.within(outer.document("explain") ?? outer.missing("explain"), "explain");
  const body = {
    names: members.names,
    value: (name: string) => members.value(name),
    stored: (name: string) => members.stored(name) ?? outer.stored(name),
    list: () => undefined,
  };
  const inner: Command = { ...command, name: members.names[0] ?? "", body };
  if (inner.name === "aggregate") return explainPipeline(inner, scope, turns, hasFigures);
  if (inner.name === "bulkWrite") return explainBulkWrite(inner, scope, turns, hasFigures);
  const [query, collection] = [explainedQuery(inner), collectionOf(inner)];
  try {
    const found = await scope.executor.execute(
      { type: "explain", collection, query },
      scope.context,
    );
    return {
      explainVersion: "1",
      ...describe(
        withOrderOfIds(found, members.value("sort")),
        `${command.database}.${collection}`,
        hasFigures,
      ),
    };
  } catch (error) {
    const partsOf = READS.get(inner.name);
    if (!isViewError(error) || partsOf === undefined) throw error;
    const given = pipelineOf(membersOf(inner), partsOf(membersOf(inner)));
    const request = await viewRequest(inner, scope, { ...given, explain: true });
    return explainRequest(inner, scope, request, { ...given, hasFigures });
  }
}

/** The statement names its database, whatever database the `explain` was sent to. */
async function explainBulkWrite(
  command: Command,
  scope: Scope,
  turns: Turns,
  hasFigures: boolean,
): Promise<Reply> {
  const members = membersOf(command);
  const bytes = soleStatement(members, "ops");
  const { kind, statement, namespace } = await explainedEntry(bytes, members, turns);
  if (kind === "insert")
    throw mongoError(
      "IllegalOperation",
      "an insert cannot be explained, because it has no query plan",
    );
  const filter = statement.document("filter") ?? statement.missing("filter");
  const limit = statement.flag("multi") === true ? 0 : 1;
  const query = queryOf(members, statement, { filter, limit });
  const { database, collection } = namespace;
  const found = await scope.within!(database, async (executor) =>
    executor.execute({ type: "explain", collection, query }, scope.context),
  );
  return { explainVersion: "1", ...describe(found, `${database}.${collection}`, hasFigures) };
}

export async function explainPipeline(
  command: Command,
  scope: Scope,
  turns: Turns,
  hasFigures = false,
): Promise<Reply> {
  const given = { ...(await aggregationOf(command, turns)), explain: true };
  return withPipeline(command, scope, given, (request) =>
    explainRequest(command, scope, request as RequestOf<"aggregate">, { ...given, hasFigures }),
  );
}

async function explainRequest(
  command: Command,
  { executor, context }: Scope,
  request: RequestOf<"aggregate">,
  { pipeline, hasFigures }: Aggregation & { readonly hasFigures: boolean },
): Promise<Reply> {
  const [found] = await readWhole(await executor.execute(request, context), command);
  const {
    query,
    stages,
    documentsReturned: returned,
    timeMs,
  } = objectOf(found!) as unknown as PipelineExplanation;
  const namespace = `${command.database}.${request.collection}`;
  // Tools look for `queryPlanner` at the top to learn whether an index is used.
  if (query !== undefined && stages.every(({ name }) => STAGES_OF_FIND.has(name))) {
    const sort = pipeline
      .map((stage) => memberOf(stage as DocumentValue, "$sort"))
      .findLast(Boolean);
    const whole = { ...withOrderOfIds(query, sort), documentsReturned: returned, timeMs };
    return { explainVersion: "1", ...describe(whole, namespace, hasFigures, stages) };
  }
  if (stages.length === 0) return { explainVersion: "1" };
  const $cursor = query && describe(query, namespace, hasFigures);
  const rest = stages.map(({ name, documentsReturned, method, hasSpilled, ...examined }) => ({
    [name]: examined.search ?? { method },
    nReturned: hasFigures ? documentsReturned : undefined,
    totalKeysExamined: hasFigures ? examined.keysExamined : undefined,
    totalDocsExamined: hasFigures ? examined.documentsExamined : undefined,
    usedDisk: hasFigures ? hasSpilled : undefined,
  }));
  return { explainVersion: "1", stages: $cursor === undefined ? rest : [{ $cursor }, ...rest] };
}

function explainedQuery(command: Command): Encoded {
  const members = membersOf(command);
  const { name } = command;
  const partsOf = READS.get(name);
  if (partsOf !== undefined) return queryOf(members, members, partsOf(members));
  if (name.toLowerCase() === "findandmodify")
    return queryOf(members, members, { filter: members.document("query"), limit: 1 });
  if (name !== "update" && name !== "delete")
    throw mongoError("CommandNotFound", `the command ${quote(name)} cannot be explained`);
  const statement = Members.within(soleStatement(members, `${name}s`), `${name}.${name}s`);
  const limit = statement.integer("limit") ?? (statement.flag("multi") === true ? 0 : 1);
  return queryOf(members, statement, { filter: statement.document("q"), limit });
}

function soleStatement(members: Members, name: string): Uint8Array {
  const list = members.array(name) ?? members.missing(name);
  const walk = new MemberWalk(list);
  if (walk.count !== 1)
    throw mongoError("InvalidLength", "an explained write must have exactly one statement");
  return list.subarray(walk.to);
}

/**
 * Documents lie in the order of their ids, so a scan serves a sort by `_id`. MongoDB reads the index `_id_` for that. Tools
 * that refuse a `COLLSCAN` would otherwise refuse the query for the ten newest documents, which reads only ten.
 */
function withOrderOfIds(explanation: Explanation, sort: DocumentValue | undefined): Explanation {
  const { plan } = explanation;
  const [first] = entriesIn(sort);
  if (plan.type !== "scan" || plan.sortsDocuments || first?.[0] !== "_id") return explanation;
  const read = { index: "_id_", bounds: { _id: "all" }, isReverse: numberIn(first[1]) === -1 };
  return { ...explanation, plan: { ...plan, type: "id", reads: [read] } };
}

/** @param later Stages of `STAGES_OF_FIND` that follow the query. */
function describe(
  explanation: Explanation,
  namespace: string,
  hasFigures: boolean,
  later: readonly StageExplanation[] = [],
): Reply {
  const { plan, rejectedPlans, isCached } = explanation;
  const wholeOf = (each: PlanDescription): Reply =>
    later.reduce(
      (inputStage, { name }) => ({ stage: STAGES_OF_FIND.get(name), inputStage }),
      stageOf(each),
    );
  const winningPlan = { isCached, ...wholeOf(plan) };
  const queryPlanner = { namespace, winningPlan, rejectedPlans: rejectedPlans.map(wholeOf) };
  const executionStats = {
    executionSuccess: true,
    nReturned: explanation.documentsReturned,
    executionTimeMillis: Math.round(explanation.timeMs),
    totalKeysExamined: explanation.keysExamined,
    totalDocsExamined: explanation.documentsExamined,
  };
  return hasFigures ? { queryPlanner, executionStats } : { queryPlanner };
}

function stageOf({ type, reads, isCovered, isMerged, sortsDocuments }: PlanDescription): Reply {
  const inputStages = reads.map(indexScan);
  let stage: Reply = { stage: "COLLSCAN" };
  if (type !== "scan") {
    const union = isMerged === true ? "SORT_MERGE" : "OR";
    const inputStage =
      type === "union" || type === "intersection"
        ? { stage: type === "union" ? union : "AND_SORTED", inputStages }
        : inputStages[0];
    stage = { stage: isCovered ? "PROJECTION_COVERED" : "FETCH", inputStage };
  }
  return sortsDocuments ? { stage: "SORT", inputStage: stage } : stage;
}

function indexScan({ index, bounds, isReverse }: IndexRead): Reply {
  const direction = isReverse ? "backward" : "forward";
  return { stage: "IXSCAN", indexName: index, direction, indexBounds: bounds };
}
