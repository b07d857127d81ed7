/** The commands that read documents. */
import { MemberWalk, type Turns, decodeExactInTurns } from "@kvs/codec";
import {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
  Encoded,
  QUERY_LIMITS,
  QUERY_VALUES_MAX,
  aggregateRequest,
} from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { type Cursors, batchesOf, readWhole } from "./cursors.ts";
import { inNamespace, mongoError } from "./errors.ts";
import { Members, collectionOf, documentFrom, firstStage, membersOf } from "./members.ts";
import type { Operations } from "./operations.ts";
import { queryOf } from "./query.ts";
import { statsRequest } from "./statistics.ts";

/** What reads take of their gateway. */
export interface ReadParts {
  readonly cursors: Cursors;
  readonly turns: Turns;
  readonly operations: Operations;
}

export function find(command: Command, scope: Scope, cursors: Cursors): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  const request = { type: "find", collection, query: findQuery(members) } as const;
  const options = {
    namespace: `${command.database}.${collection}`,
    batchSize: members.integer("batchSize"),
    isSingleBatch: members.flag("singleBatch"),
    isLongLived: members.flag("noCursorTimeout"),
  };
  return cursors.start(command, scope, options, (context) =>
    scope.executor.execute(request, context),
  );
}

export function findQuery(members: Members): Encoded {
  members.refuse("tailable", "awaitData", "min", "max", "returnKey", "showRecordId");
  return queryOf(members, members, {
    filter: members.document("filter"),
    projection: members.filled("projection"),
    skip: members.integer("skip"),
    limit: members.integer("limit"),
  });
}

export async function count(command: Command, { executor, context }: Scope): Promise<Reply> {
  const [collection, query] = [collectionOf(command), countQuery(membersOf(command))];
  return { n: await executor.execute({ type: "count", collection, query }, context) };
}

/** Of `count`, `distinct` and `findAndModify`, which call their filter `query`. */
export function countQuery(members: Members): Encoded {
  return queryOf(members, members, {
    filter: members.document("query"),
    skip: members.integer("skip"),
    limit: Math.abs(members.integer("limit", -Number.MAX_SAFE_INTEGER) ?? 0),
  });
}

export async function distinct(command: Command, { executor, context }: Scope): Promise<Reply> {
  const members = membersOf(command);
  const field = members.text("key") ?? members.missing("key");
  const [collection, query] = [collectionOf(command), countQuery(members)];
  const batches = await executor.execute({ type: "distinct", collection, field, query }, context);
  const values = (await readWhole(batches, command)).map(({ data }) => {
    const walk = new MemberWalk(data);
    walk.find();
    return new Encoded(data.subarray(walk.from, walk.to));
  });
  return { values };
}

export async function aggregate(
  command: Command,
  scope: Scope,
  { cursors, turns, operations }: ReadParts,
): Promise<Reply> {
  const members = membersOf(command);
  if (members.document("cursor") === undefined)
    throw mongoError("FailedToParse", "aggregate needs the member cursor; write cursor: {}");
  const batchSize = batchSizeOf(members);
  const isOfStats = firstStage(command, "$collStats") !== undefined;
  const isOfOperations = firstStage(command, "$currentOp") !== undefined;
  const request = await (isOfStats
    ? statsRequest(command, scope, turns)
    : isOfOperations
      ? operations.request(command, scope)
      : pipelineRequest(command, turns));
  const collection = isOfStats ? collectionOf(command) : request.collection;
  const namespace = `${command.database}.${collection || "$cmd.aggregate"}`;
  if (request.type === "aggregate") {
    return cursors.start(command, scope, { namespace, batchSize }, (context) =>
      scope.executor.execute(request, context),
    );
  }
  if (scope.isInTransaction) {
    const message = "$out and $merge cannot be used in a transaction";
    throw mongoError("OperationNotSupportedInTransaction", message);
  }
  try {
    await scope.executor.execute(request, scope.context);
  } catch (error) {
    throw inNamespace(error, `${command.database}.${request.into}`);
  }
  return cursors.start(command, scope, { namespace }, () => batchesOf([]));
}

/** The request for the pipeline of an `aggregate`. */
export async function pipelineRequest(
  command: Command,
  turns: Turns,
  explain?: true,
): Promise<AggregateRequest | AggregateIntoRequest> {
  const members = membersOf(command);
  const given = await aggregationOf(command, turns);
  const hasCollection = typeof members.value(command.name) === "string";
  return aggregateRequest(hasCollection ? collectionOf(command) : "", {
    ...given,
    maxTimeMS: members.integer("maxTimeMS") ?? 0,
    bypassValidation: members.flag("bypassDocumentValidation") === true,
    makesObjectIds: true,
    explain: explain === true,
  });
}

/** The pipeline of an `aggregate`, with the members that it reads. */
export async function aggregationOf(command: Command, turns: Turns): Promise<Aggregation> {
  const members = membersOf(command);
  const encoded = documentFrom({
    pipeline: members.array("pipeline") ?? members.missing("pipeline"),
    let: members.filled("let"),
    collation: members.filled("collation"),
    hint: members.stored("hint"),
    comment: members.stored("comment"),
  });
  const limits = { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX };
  const given = (await decodeExactInTurns(encoded, limits, turns)) as Aggregation | undefined;
  if (given === undefined)
    throw mongoError("BadValue", `a pipeline has at most ${QUERY_VALUES_MAX} values; split it`);
  const hasCollection = typeof members.value(command.name) === "string";
  if (!hasCollection && members.integer(command.name) !== 1)
    throw mongoError("FailedToParse", "aggregate takes the name of a collection, or 1");
  return given;
}

/** The `cursor.batchSize` of a command. */
export function batchSizeOf(members: Members): number | undefined {
  const cursor = members.document("cursor");
  return cursor && Members.within(cursor, "cursor").integer("batchSize");
}
