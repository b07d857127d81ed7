import { type DocumentValue, MemberNames, isDocument } from "@kvs/codec/internal";
import {
  FIND_QUERY,
  type FindQuery,
  checkInteger,
  notUnderRules,
  plainLimit,
  protocolError,
} from "@kvs/protocol/internal";
import { type Collation, parseCollation } from "../language/collation/collation.ts";
import { parsePath } from "../language/document-path.ts";
import { type ExpressionScope } from "../language/expression/compile-expression.ts";
import { Variables } from "../language/expression/variables.ts";
import { type UnindexedFilter, compileUnindexed } from "../language/filter/compile-filter.ts";
import {
  type FilterNode,
  type ValueTest,
  fieldsOf,
  needsExactValues,
} from "../language/filter/filter-node.ts";
import { parseFilterDeferring } from "../language/filter/parse-filter.ts";
import { costOf } from "../language/filter/sliced-filter.ts";
import { type Hint, naturalSort, parseHint } from "./hint.ts";
import type { PlannedPage } from "./plan-search.ts";
import { type Projection, parseProjection } from "../language/projection/parse-projection.ts";
import { type SortSpec, isByScore, parseSort } from "../language/sort/sort-spec.ts";
import { queryError } from "../language/query-error.ts";
import type { IndexSearch } from "../indexes/index-kind.ts";
import { kindWithOperator } from "../indexes/index-kinds.ts";
import { errorAt } from "../language/expression/operator.ts";
import { noScore } from "../language/document-meta.ts";

/** A query that is parsed, checked and compiled. */
export interface QueryPlan extends UnindexedFilter {
  /** Members that filter and sort look at. A text `_id` is in no stored document, so it is not found there. */
  readonly names: MemberNames;
  /** Which values the filter must be given. `whole`: exact ones of every member, whatever `names` says. */
  readonly decoding: "plain" | "exact" | "whole";
  readonly filter: FilterNode;
  /** About the memory of the compiled filter. */
  readonly sizeBytes: number;
  /** The operator that only an index can answer, such as `$text`. Documents must match it beside `filter`. */
  readonly indexSearch: IndexSearch | undefined;
  readonly collation: Collation | undefined;
  /** What its expressions know beside the document. The first execution fills it, so `$$NOW` is one moment. */
  readonly scope: { -readonly [Name in keyof ExpressionScope]: ExpressionScope[Name] };
  readonly variables: Variables | undefined;
  /** The plan on a collection with this collation of its own. `undefined` if the query names one. */
  readonly under: ((collation: object) => QueryPlan) | undefined;
  readonly testCost: number;
  /** The only `_id` that can match, if the filter names one. */
  readonly id: DocumentValue | undefined;
  readonly sort: SortSpec;
  readonly skip: number;
  readonly limit: number;
  readonly projection: Projection | undefined;
  readonly hint: Hint | undefined;
  /** 0 for no limit. */
  readonly maxTimeMS: number;
  readonly comment: unknown;
  /** Set by `Paging`. */
  readonly page?: PlannedPage;
  /** Set by `underRule`. */
  readonly rule?: QueryPlan;
}

/**
 * @param query Its `let` may be `Variables`, which several plans then share.
 * @param known Its filter, if that is parsed already.
 * @throws {KvsError} `QUERY_…`, `BAD_OPTION`.
 */
export function planOf(query: FindQuery, known?: Conditions): QueryPlan {
  const { filter, sort, skip, limit, projection, hint, maxTimeMS, comment, ...options } =
    FIND_QUERY.read(query);
  refuseAfter(options);
  const collation = parseCollation(options.collation);
  const variables = variablesOf(options.let, collation);
  const {
    filter: parsed,
    indexSearch,
    sizeBytes,
  } = known ?? parseConditions([filter], variables?.names);
  const natural = naturalSort(sort);
  const order = natural === undefined ? parseSort(sort ?? {}, collation, true) : [];
  const scope = { nowMs: Number.NaN };
  const isExact = needsExactValues(parsed);
  const { matches, lists, memberships } = compileUnindexed(parsed, collation, scope);
  const plan: QueryPlan = {
    matches,
    lists,
    memberships,
    names: namesOf(parsed, order),
    decoding: isExact ? (fieldsOf(parsed) === "all" ? "whole" : "exact") : "plain",
    filter: parsed,
    sizeBytes,
    indexSearch,
    collation,
    scope,
    variables,
    under:
      options.collation === undefined
        ? (own) => planOf({ ...query, collation: own } as FindQuery, plan)
        : undefined,
    testCost: costOf(parsed, lists, collation),
    id: indexSearch === undefined ? idIn(parsed, collation) : undefined,
    sort: order,
    skip: countOf("skip", skip, 0),
    limit: countOf("limit", plainLimit(limit), Number.POSITIVE_INFINITY),
    projection: isAbsent(projection)
      ? undefined
      : parseProjection(projection, {
          filter: parsed,
          collation,
          scope,
          variables: variables?.names,
        }),
    hint: natural ?? parseHint(hint),
    maxTimeMS: countOf("maxTimeMS", maxTimeMS, 0),
    comment,
  };
  checkIndexSearch(plan, [sort, projection]);
  return plan;
}

/** `QueryExecution` takes the token out of a query that it can page. No other caller may ignore it. */
function refuseAfter({ after }: FindQuery): void {
  if (after === undefined) return;
  throw protocolError(
    "BAD_OPTION",
    'live queries, tailable cursors and writes cannot be paged; remove the option "after"',
  );
}

function isAbsent(option: unknown): option is null | undefined {
  return option === undefined || option === null;
}

export type Conditions = Pick<QueryPlan, "filter" | "indexSearch" | "sizeBytes">;

/** Parses filters that all have to hold. The limits of a filter apply to each by itself. */
export function parseConditions(
  given: readonly unknown[],
  variables: readonly string[] | undefined,
): Conditions {
  let indexSearch: IndexSearch | undefined;
  const take = (operator: string, operand: DocumentValue, at: string): void => {
    const earlier = indexSearch;
    indexSearch = kindWithOperator(operator).parseOperator!(operator, operand, at);
    if (earlier !== undefined)
      throw errorAt(
        "QUERY_BAD_OPERAND",
        at,
        earlier.operator === "$text" && operator === "$text"
          ? "a query can have only one $text; combine the searches"
          : `${operator} cannot be combined with ${earlier.operator} in one query; remove one of them`,
        2,
      );
  };
  const parsed = given.map((each) => parseFilterDeferring(each ?? {}, variables, take));
  const filters = parsed.map(({ filter }) => filter);
  return {
    filter: filters.length === 1 ? filters[0]! : { type: "and", filters },
    indexSearch,
    sizeBytes: parsed.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0),
  };
}

/**
 * A plan that also has the filter of another, which it tests first. Nothing is compiled again.
 *
 * @param further It has the same collation, and no `indexSearch`, `$expr` or `$jsonSchema`.
 */
export function narrowed(plan: QueryPlan, further: QueryPlan): QueryPlan {
  const filter: FilterNode = { type: "and", filters: [further.filter, plan.filter] };
  return {
    ...plan,
    filter,
    matches: (document) => further.matches(document) && plan.matches(document),
    lists: [...further.lists, ...plan.lists],
    memberships:
      further.memberships.size === 0
        ? plan.memberships
        : new Map([...further.memberships, ...plan.memberships]),
    names: namesOf(filter, plan.sort),
    decoding: plan.decoding === "plain" ? further.decoding : plan.decoding,
    testCost: further.testCost + plan.testCost,
    sizeBytes: further.sizeBytes + plan.sizeBytes,
    id: plan.indexSearch === undefined ? (further.id ?? plan.id) : undefined,
    under: undefined,
  };
}

/** The plan of a filter that is parsed already, and is short enough not to count as memory. */
export function planOfFilter(filter: FilterNode): QueryPlan {
  return planOf({}, { filter, indexSearch: undefined, sizeBytes: 0 });
}

/**
 * A plan that finds only what `DocumentSource.rule` shows. The rule is tested first, so no expression of the caller can throw
 * on a hidden document.
 *
 * @throws {KvsError} `FORBIDDEN`.
 */
export function underRule(plan: QueryPlan, rule: QueryPlan | undefined): QueryPlan {
  if (rule === undefined || plan.rule === rule) return plan;
  if (plan.collation !== undefined) throw notUnderRules("a collation");
  if (plan.hint !== undefined) throw notUnderRules("a hint or a sort by $natural");
  return { ...narrowed(plan, rule), rule };
}

/** The members that a filter and a sort read. */
export function namesOf(filter: FilterNode, sort: SortSpec): MemberNames {
  const names = new Set(sort.map(({ path }) => path.names[0]!));
  const nested = new Set(sort.flatMap(({ path }) => path.names.slice(1)));
  addNames(filter, names, nested);
  return new MemberNames(names, nested);
}

/** @param given The sort and the projection, as they were written. */
function checkIndexSearch(
  { indexSearch, sort, hint, projection }: QueryPlan,
  given: unknown,
): void {
  if (indexSearch === undefined) {
    if (sort.some(isByScore) || projection?.hasScore === true) throw noScore();
    return;
  }
  if (hint !== undefined && indexSearch.takesHint !== true) {
    const message = `${indexSearch.operator} always uses the ${indexSearch.kind.name} index; remove the hint`;
    throw queryError("QUERY_BAD_HINT", message, { mongoCode: 2 });
  }
  indexSearch.prepareMeta(given);
}

function variablesOf(given: unknown, collation: Collation | undefined): Variables | undefined {
  return given === undefined || given instanceof Variables
    ? given
    : new Variables(given, collation);
}

/** Adds the names of the members that a filter looks at, and the names that it reads within them. */
function addNames(part: FilterNode | ValueTest, names: Set<string>, nested: Set<string>): void {
  if (part.type === "field") {
    for (const [at, name] of parsePath(part.path).names.entries())
      (at === 0 ? names : nested).add(name);
  }
  if (part.type === "expr" && part.fields !== "all")
    for (const name of part.fields) names.add(name);
  if ("test" in part) addNames(part.test, nested, nested);
  else if ("filter" in part) addNames(part.filter, names, nested);
  else if ("filters" in part) for (const filter of part.filters) addNames(filter, names, nested);
}

function idIn(filter: FilterNode, collation: Collation | undefined): DocumentValue | undefined {
  if (filter.type === "and")
    return filter.filters.map((each) => idIn(each, collation)).find((id) => id !== undefined);
  if (filter.type !== "field" || filter.path !== "_id") return undefined;
  const { test } = filter;
  if (test.type !== "compare" || test.operator !== "$eq") return undefined;
  // Under a collation several ids may equal a text, or a document with texts in it.
  const isAmbiguous =
    collation !== undefined && (typeof test.value === "string" || isDocument(test.value));
  return isAmbiguous ? undefined : test.value;
}

function countOf(name: string, value: number | undefined, absent: number): number {
  checkInteger(name, value, 0);
  return value ?? absent;
}

/** Tells a plan from what a caller gave as a query. */
export function isPlan(query: FindQuery | QueryPlan): query is QueryPlan {
  return (query as Partial<QueryPlan> | null)?.names instanceof MemberNames;
}
