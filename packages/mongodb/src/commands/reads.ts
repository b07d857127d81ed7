/** The commands that read documents. */
import { MemberWalk, type Turns, decodeExactInTurns, encodeDocument } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
  Encoded,
  type FoundDocument,
  QUERY_LIMITS,
  QUERY_VALUES_MAX,
  type RequestOf,
  aggregateRequest,
  objectOf,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { type Cursors, batchesOf, readWhole } from "./cursors.ts";
import { indexStatsRequest } from "./diagnostics.ts";
import { PROFILE_COLLECTION, type Profiler } from "./profiler.ts";
import { NO_OPLOG, inNamespace, mongoError, unsupported } from "./errors.ts";
import {
  Members,
  batchSizeOf,
  collectionOf,
  documentFrom,
  firstStage,
  membersOf,
  numberIn,
} from "./members.ts";
import { currentOpRequest } from "./operations.ts";
import { type QueryParts, pipelineOf, queryOf, requestOver, withinBounds } from "./query.ts";
import { listingOfStage } from "./search-indexes.ts";
import { statsRequest } from "./statistics.ts";
import { findTailable } from "./tailable.ts";
import { isViewError, withoutViews } from "./views.ts";

type PipelineRequest = AggregateRequest | AggregateIntoRequest;

/** What reads take of their gateway. */
export interface ReadDependencies {
  readonly profiler: Profiler;
  readonly cursors: Cursors;
  readonly turns: Turns;
}

export function find(
  command: Command,
  scope: Scope,
  cursors: Cursors,
  profiler: Profiler,
): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  const options = {
    namespace: `${command.database}.${collection}`,
    batchSize: members.integer("batchSize"),
    isSingleBatch: members.flag("singleBatch"),
    isLongLived: members.flag("noCursorTimeout"),
  };
  if (options.namespace === "local.oplog.rs") throw unsupported("reading local.oplog.rs", NO_OPLOG);
  const parts = findParts(members);
  if (members.flag("tailable") === true)
    return findTailable(command, scope, cursors, { options, parts });
  const start = (request: RequestOf<"find" | "aggregate">): Promise<Reply> =>
    cursors.start(command, scope, { ...options, takesResults: true }, (context) =>
      scope.executor.execute(request, context),
    );
  if (collection === PROFILE_COLLECTION)
    return profiler.request(command, scope, pipelineOf(members, parts)).then(start);
  const request = { type: "find", collection, query: queryOf(members, members, parts) } as const;
  const isOne = parts.limit === 1 && options.batchSize !== 0 && !scope.isInTransaction;
  const answer = isOne ? cursors.findOne(command, scope, options, request) : start(request);
  return answer.catch(async (error: unknown) => {
    if (!isViewError(error)) throw error;
    return start(await viewRequest(command, scope, pipelineOf(members, parts)));
  });
}

export function findParts(members: Members): QueryParts {
  members.refuse("returnKey", "showRecordId");
  if (members.flag("awaitData") === true && members.flag("tailable") !== true)
    throw mongoError("FailedToParse", "awaitData requires a tailable cursor; add tailable: true");
  members.boolean("allowDiskUse");
  return {
    filter: withinBounds(members, members.document("filter")),
    projection: members.filled("projection"),
    skip: members.integer("skip"),
    limit: members.integer("limit"),
  };
}

export async function count(command: Command, scope: Scope, profiler: Profiler): Promise<Reply> {
  const { executor, context } = scope;
  const members = membersOf(command);
  const [collection, parts] = [collectionOf(command), countParts(members)];
  const query = queryOf(members, members, parts);
  const countBy = async (request: RequestOf<"aggregate">): Promise<Reply> => {
    const [found] = await readWhole(await executor.execute(request, context), command);
    return { n: found === undefined ? 0 : objectOf(found)["n"] };
  };
  const pipeline = (): Aggregation => pipelineOf(members, parts, [{ $count: "n" }]);
  if (collection === PROFILE_COLLECTION)
    return countBy(await profiler.request(command, scope, pipeline()));
  try {
    return { n: await executor.execute({ type: "count", collection, query }, context) };
  } catch (error) {
    if (!isViewError(error)) throw error;
    return countBy(await viewRequest(command, scope, pipeline()));
  }
}

/** Of `count` and `distinct`, which call their filter `query`. */
export function countParts(members: Members): QueryParts {
  return {
    filter: members.document("query"),
    skip: members.integer("skip"),
    limit: Math.abs(members.integer("limit", -Number.MAX_SAFE_INTEGER) ?? 0),
  };
}

export async function distinct(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  const field = members.text("key") ?? members.missing("key");
  const [collection, parts] = [collectionOf(command), countParts(members)];
  const read = async (request: RequestOf<"distinct" | "aggregate">): Promise<FoundDocument[]> =>
    readWhole(await scope.executor.execute(request, scope.context), command);
  const query = queryOf(members, members, parts);
  const found = await read({ type: "distinct", collection, field, query }).catch(
    async (error: unknown) => {
      if (!isViewError(error)) throw error;
      return read(
        await viewRequest(command, scope, pipelineOf(members, parts, distinctStages(field))),
      );
    },
  );
  const values = found.map(({ data }) => {
    const walk = new MemberWalk(data);
    walk.find();
    return new Encoded(data.subarray(walk.from, walk.to));
  });
  return { values };
}

/** An array at any step of the path gives its elements. */
function distinctStages(field: string): object[] {
  const names = field.split(".");
  const unwinds = names.map((_, at) => ({
    $unwind: { path: `$${names.slice(0, at + 1).join(".")}`, preserveNullAndEmptyArrays: true },
  }));
  return [
    ...unwinds,
    { $match: { $expr: { $ne: [{ $type: `$${field}` }, "missing"] } } },
    { $group: { _id: `$${field}` } },
    { $sort: { _id: 1 } },
    { $project: { _id: 0, value: "$_id" } },
  ];
}

/** The request for a pipeline that only reads, on the view that a command names. */
export async function viewRequest(
  command: Command,
  scope: Scope,
  aggregation: Aggregation,
): Promise<AggregateRequest> {
  const [collection, expanded] = await withoutViews(scope, collectionOf(command), aggregation);
  return aggregateRequest(collection, expanded) as AggregateRequest;
}

export async function aggregate(
  command: Command,
  scope: Scope,
  { cursors, turns, profiler }: ReadDependencies,
): Promise<Reply> {
  const members = membersOf(command);
  if (members.document("cursor") === undefined)
    throw mongoError("FailedToParse", 'aggregate requires the "cursor" option; add cursor: {}');
  const batchSize = batchSizeOf(members);
  members.boolean("allowDiskUse");
  const named = members.value(command.name);
  const namespace = `${command.database}.${typeof named === "string" ? named : "$cmd.aggregate"}`;
  const run = async (request: PipelineRequest): Promise<Reply> => {
    if (request.type === "aggregate") {
      return cursors.start(command, scope, { namespace, batchSize }, (context) =>
        scope.executor.execute(request, context),
      );
    }
    await writeResults(command, scope, request);
    return cursors.start(command, scope, { namespace }, () => batchesOf([]));
  };
  if (firstStage(command, "$collStats")) return run(await statsRequest(command, scope, turns));
  if (firstStage(command, "$currentOp")) return run(await currentOpRequest(command, scope));
  if (firstStage(command, "$indexStats")) return run(await indexStatsRequest(command, scope));
  if (firstStage(command, "$listSearchIndexes")) {
    const listed = await listingOfStage(command, scope);
    // Further stages need the right to read the whole database, which drivers' own calls must not.
    if (new MemberWalk(members.array("pipeline")!).count > 1)
      return run(requestOver(command, listed));
    const items = listed.map((index) => ({ data: encodeDocument(index) }));
    return cursors.start(command, scope, { namespace, batchSize }, () => batchesOf(items));
  }
  const aggregation = await aggregationOf(command, turns);
  if (named === PROFILE_COLLECTION) return run(await profiler.request(command, scope, aggregation));
  return withPipeline(command, scope, aggregation, run);
}

async function writeResults(
  command: Command,
  { executor, context, isInTransaction }: Scope,
  request: AggregateIntoRequest,
): Promise<void> {
  if (isInTransaction) {
    const message = "$out and $merge cannot be used in a transaction";
    throw mongoError("OperationNotSupportedInTransaction", message);
  }
  const concern = membersOf(command).document("readConcern");
  if (concern && Members.within(concern, "readConcern").text("level") === "linearizable")
    throw mongoError(
      "InvalidOptions",
      '$out and $merge cannot be used with the read concern "linearizable"',
    );
  try {
    try {
      await executor.execute({ ...request, atomicity: "document" }, context);
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER") || error.outcome !== "none") throw error;
      await command.caller.forward(command.database, request, error, context);
    }
  } catch (error) {
    throw inNamespace(error, `${command.database}.${request.into}`);
  }
}

/** Runs the request for the pipeline of an `aggregate`; if that has met a view, once more without views. */
export async function withPipeline(
  command: Command,
  scope: Scope,
  given: Aggregation,
  run: (request: PipelineRequest) => Promise<Reply>,
): Promise<Reply> {
  const members = membersOf(command);
  const collection = typeof members.value(command.name) === "string" ? collectionOf(command) : "";
  const aggregation = {
    ...given,
    maxTimeMS: members.integer("maxTimeMS") ?? 0,
    bypassValidation: members.flag("bypassDocumentValidation") === true,
    makesObjectIds: true,
  };
  try {
    return await run(aggregateRequest(collection, aggregation));
  } catch (error) {
    if (!isViewError(error)) throw error;
    return run(aggregateRequest(...(await withoutViews(scope, collection, aggregation))));
  }
}

/** The pipeline of an `aggregate`, with the members that it reads. */
export async function aggregationOf(command: Command, turns: Turns): Promise<Aggregation> {
  const members = membersOf(command);
  const encoded = documentFrom({
    pipeline: members.array("pipeline") ?? members.missing("pipeline"),
    let: members.filled("let"),
    collation: members.filled("collation"),
    hint: members.hint(),
    comment: members.stored("comment"),
  });
  const limits = { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX };
  const given = (await decodeExactInTurns(encoded, limits, turns)) as Aggregation | undefined;
  if (given === undefined)
    throw mongoError(
      "BadValue",
      `the pipeline exceeds the limit of ${QUERY_VALUES_MAX} values; split it`,
    );
  const named = members.value(command.name) ?? null;
  if (typeof named === "string" || numberIn(named) === 1) return given;
  const codeName = numberIn(named) === undefined ? "InvalidNamespace" : "BadValue";
  throw mongoError(codeName, 'the value of "aggregate" must be a collection name or 1');
}
