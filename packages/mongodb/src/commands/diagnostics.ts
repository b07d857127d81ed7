/** `validate`, `$indexStats`, `profile` and `system.profile`. Each is about the node that is asked. */
import { type DocumentObject, toDate } from "@kvs/codec";
import { type Aggregation, type RequestOf, type SlowQuery, aggregateRequest } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { mongoError, unsupported } from "./errors.ts";
import { specificationOf } from "./indexes.ts";
import { collectionOf, membersOf } from "./members.ts";
import { optionsOfStage, requestOver, withoutUndefined } from "./query.ts";

export const PROFILE_COLLECTION = "system.profile";

export async function validate(command: Command, { executor, context }: Scope): Promise<Reply> {
  membersOf(command).refuse("repair", "fixMultikey");
  const collection = collectionOf(command);
  const found = await executor.execute({ type: "validate", collection }, context);
  const { documentCount, damagedCount } = found;
  const indexes = [
    { name: "_id_", entryCount: documentCount, problem: undefined },
    ...found.indexes,
  ];
  const errors = indexes.flatMap(({ name, problem }) =>
    problem === undefined ? [] : [`the index ${name} ${problem}; drop it, and create it again`],
  );
  if (damagedCount > 0) errors.push(`${damagedCount} documents are damaged; restore a backup`);
  return {
    valid: errors.length === 0,
    repaired: false,
    ns: `${command.database}.${collection}`,
    warnings: [],
    errors,
    extraIndexEntries: [],
    missingIndexEntries: [],
    nInvalidDocuments: damagedCount,
    nrecords: documentCount,
    corruptRecords: [],
    nIndexes: indexes.length,
    keysPerIndex: new Map(indexes.map(({ name, entryCount }) => [name, entryCount])),
    indexDetails: new Map(
      indexes.map(({ name, problem }) => [name, { valid: problem === undefined }]),
    ),
  };
}

/** The request for a pipeline that begins with `$indexStats`. */
export async function indexStatsRequest(
  command: Command,
  { executor, context, isInTransaction }: Scope,
): Promise<RequestOf<"aggregate">> {
  if (isInTransaction)
    throw mongoError(
      "OperationNotSupportedInTransaction",
      "$indexStats cannot be used in a transaction",
    );
  if (optionsOfStage(command, "$indexStats", "Location28803").names.length > 0)
    throw mongoError("Location28803", "$indexStats takes an empty document");
  const collection = collectionOf(command);
  const { sinceMs, indexes } = await executor.execute({ type: "indexUsage", collection }, context);
  if (indexes.length === 0) return requestOver(command, []);
  const { nodeName: host } = await executor.execute({ type: "clusterStatus" }, context);
  const described = await executor.execute({ type: "indexes", collection }, context);
  const stats = described.map((index): DocumentObject => {
    const count = indexes.find(({ name }) => name === index.name)?.count ?? 0;
    const spec = withoutUndefined(specificationOf(index));
    const accesses = { ops: BigInt(count), since: toDate(Math.floor(sinceMs)) };
    const building = index.state === "building" || undefined;
    return withoutUndefined({ name: index.name, key: spec["key"], host, accesses, spec, building });
  });
  return requestOver(command, stats);
}

/** The server's setting decides what is slow, for all databases. A command that would change it is refused. */
export async function profile(command: Command, { executor, context }: Scope): Promise<Reply> {
  const members = membersOf(command);
  const level = members.integer(command.name, -1) ?? members.missing(command.name);
  const { thresholdMs } = await executor.execute({ type: "slowQueries" }, context);
  const now = { was: thresholdMs === undefined ? 0 : 1, slowms: thresholdMs ?? 100, sampleRate: 1 };
  const isSame =
    (level === -1 || level === now.was) && (members.integer("slowms") ?? now.slowms) === now.slowms;
  if (isSame) return now;
  const advice = "the server's setting --log-slow-query says which queries system.profile has";
  throw unsupported("changing the profiler's level or slowms", advice);
}

/** The request for a pipeline over `system.profile`, which has one document for each shape of the database's slow queries. */
export async function profileRequest(
  { database }: Command,
  { executor, context, isInTransaction }: Scope,
  aggregation: Aggregation,
): Promise<RequestOf<"aggregate">> {
  if (isInTransaction)
    throw mongoError(
      "OperationNotSupportedInTransaction",
      `${PROFILE_COLLECTION} cannot be read in a transaction`,
    );
  const { queries } = await executor.execute({ type: "slowQueries" }, context);
  const entries = queries.filter((query) => query.database === database).map(profileEntry);
  const { hint: _hint, pipeline, ...options } = aggregation;
  const stages = [{ $documents: { $literal: entries } }, ...pipeline];
  const request = aggregateRequest("", { ...options, pipeline: stages });
  if (request.type === "aggregate") return { ...request, isOverAnswer: true };
  throw mongoError(
    "CommandNotSupported",
    `${PROFILE_COLLECTION} cannot be written by $out or $merge`,
  );
}

/** MongoDB's figures are those of one query, so these are averages. */
function profileEntry(query: SlowQuery): DocumentObject {
  const { database, collection, count, shape, plan, suggestedIndex } = query;
  const average = (sum: number): number => Math.round(sum / count);
  return {
    op: "query",
    ns: `${database}.${collection}`,
    keysExamined: average(query.keysExamined),
    docsExamined: average(query.documentsExamined),
    nreturned: average(query.documentsReturned),
    millis: average(query.timeMs),
    planSummary: plan,
    ts: toDate(Math.floor(query.lastAtMs)),
    shape,
    count,
    maxMillis: query.timeMsMax,
    ...(suggestedIndex && { suggestedIndex }),
  };
}
