/** The filters of a request, which tell a long lookup what to look for: execution/rule-bindings.ts. */
import {
  type DocumentObject,
  type DocumentValue,
  type Turns,
  decodeExactInTurns,
  isDocument,
} from "@kvs/codec/internal";
import {
  type AggregateRequest,
  type DataRequest,
  Encoded,
  FIND_STAGE,
  type FindQuery,
  QUERY_LIMITS,
  QUERY_VALUES_MAX,
  aggregateRequest,
  decodeQuerySoon,
  readQueryDocument,
} from "@kvs/protocol/internal";
import type { RuledQuery } from "../../execution/rule-bindings.ts";
import { memberAt } from "../../language/document-path.ts";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import { isArray } from "../../language/filter/value-kind.ts";
import { EVERYTHING } from "../../language/rules/rule-filter.ts";
import { type QueryPlan, planOf } from "../../plans/query-plan.ts";

/**
 * One filter for each query that a request runs on a collection. Inserts and requests by `_id`
 * run none.
 *
 * @throws {KvsError} as the request itself, if it is malformed.
 */
export async function requestFilters(
  request: DataRequest,
  collection: string,
  turns: Turns,
): Promise<RuledQuery[]> {
  if ("query" in request) return [{ filter: (await queryPlan(request.query, turns)).filter }];
  if (request.type === "aggregate")
    return [{ filter: await pipelineFilter(request, collection, turns) }];
  if (request.type === "search")
    return [{ filter: parsed(memberAt(await decoded(request.search, turns), "filter")).filter }];
  if (request.type !== "modify") return [];
  const queries = [];
  let followsWrite = false;
  for (const { type, query = {} } of request.operations) {
    if (type !== "insert") {
      // A write to a single `_id` tests the document when it runs.
      const { filter, id } = await queryPlan(query, turns);
      queries.push({ filter, hasUnstableIds: followsWrite && id === undefined });
    }
    followsWrite ||= type !== "delete";
    await turns.wait();
  }
  return queries;
}

export async function queryPlan(given: FindQuery | Encoded, turns: Turns): Promise<QueryPlan> {
  const query = given instanceof Encoded ? await decodeQuerySoon(given.bytes, turns) : given;
  return parsed(query.filter, query.let);
}

/** The filter of a pipeline's first stage. It does not restrict a collection that is joined. */
async function pipelineFilter(
  request: AggregateRequest,
  collection: string,
  turns: Turns,
): Promise<FilterNode> {
  const aggregation = await decoded(request.pipeline, turns);
  const pipeline = memberAt(aggregation, "pipeline");
  if (collection !== request.collection || !isArray(pipeline)) return EVERYTHING;
  // `request.reads` leaves out a join with the pipeline's own collection.
  const { reads } = aggregateRequest("", { pipeline: pipeline as object[] });
  if (reads.includes(collection)) return EVERYTHING;
  const [first] = pipeline;
  const find = memberAt(first, FIND_STAGE);
  if (isDocument(find))
    return (await queryPlan(readQueryDocument(find as DocumentObject), turns)).filter;
  const filter =
    memberAt(first, "$match") ??
    memberAt(memberAt(first, "$geoNear"), "query") ??
    memberAt(memberAt(first, "$vectorSearch"), "filter");
  return parsed(filter, memberAt(aggregation, "let")).filter;
}

function parsed(filter: unknown, variables?: unknown): QueryPlan {
  return planOf({ filter, let: variables } as FindQuery);
}

function decoded({ bytes }: Encoded, turns: Turns): Promise<DocumentValue | undefined> {
  return decodeExactInTurns(bytes, { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX }, turns);
}
