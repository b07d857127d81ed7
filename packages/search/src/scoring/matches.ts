import { unreachable } from "@kvs/env/internal";
import type { AnalyzedDocument, AnalyzedField } from "../postings/analyzed-document.ts";
import { PhraseCounter } from "./phrase.ts";
import type { BooleanQuery, EachFieldQuery, LeafQuery, PhraseQuery, Query } from "./query.ts";
import { termTestOf } from "./term-sets.ts";

/** `matches` cannot pause, so it gives up a phrase after so many slices of its count: about 0.1 s. */
const PHRASE_SLICES_MAX = 2048;

/**
 * Whether a search would find a document, without an index. A fuzzy query has no `maxExpansions` here, because that depends on the
 * other documents. So a search may miss a document that this accepts, and under `mustNot` find one that this refuses.
 *
 * @param ifUnknown The answer if it depends on a phrase that takes too long to count.
 */
export function matches(query: Query, document: AnalyzedDocument, ifUnknown = true): boolean {
  if ("field" in query) {
    const field = document.fields.find(({ name }) => name === query.field);
    return field !== undefined && (matchesField(query, field) ?? ifUnknown);
  }
  switch (query.type) {
    case "all":
      return true;
    case "none":
      return false;
    case "boolean":
      return matchesBoolean(query, document, ifUnknown);
    case "eachField":
      return matchesAnyField(query, document, ifUnknown);
    case "disMax":
      return query.queries.some((clause) => matches(clause, document, ifUnknown));
    case "boost":
    case "constant":
      return matches(query.query, document, ifUnknown);
    default:
      return unreachable(query, "query");
  }
}

function matchesAnyField(
  { prefix, query, weightOf }: EachFieldQuery,
  document: AnalyzedDocument,
  ifUnknown: boolean,
): boolean {
  return document.fields
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name }) => name.slice(prefix.length))
    .some(
      (suffix) =>
        weightOf(suffix) !== undefined && matches(inField(query, suffix), document, ifUnknown),
    );
}

function matchesField(query: LeafQuery, field: AnalyzedField): boolean | undefined {
  if (query.type === "exists") return true;
  if (query.type === "term") return field.terms.includes(query.term);
  if (query.type === "phrase") return matchesPhrase(query, field);
  return field.terms.some(termTestOf(query));
}

function matchesPhrase(
  query: PhraseQuery,
  { terms, positions }: AnalyzedField,
): boolean | undefined {
  if (query.terms.length < 2) return terms.includes(query.terms[0]!);
  if (positions === undefined) return false;
  const found = new Map(query.terms.map((term) => [term, [] as number[]]));
  for (const [at, term] of terms.entries()) found.get(term)?.push(positions[at]!);
  const lists = query.terms.map((term) => found.get(term)!);
  if (lists.some((list) => list.length === 0)) return false;
  const counter = new PhraseCounter(query);
  for (const [at, place] of counter.places.entries())
    if (!place.isRepetition) for (const position of lists[at]!) place.add(position);
  counter.begin();
  for (let slices = 0; slices < PHRASE_SLICES_MAX; slices++) {
    const frequency = counter.countSlice();
    if (frequency !== undefined) return frequency > 0;
  }
  return undefined;
}

function matchesBoolean(
  query: BooleanQuery,
  document: AnalyzedDocument,
  ifUnknown: boolean,
): boolean {
  const { must = [], filter = [], should = [], mustNot = [] } = query;
  const test = (clause: Query): boolean => matches(clause, document, ifUnknown);
  const minimum = minimumOf(query);
  if (!must.every(test) || !filter.every(test)) return false;
  if (mustNot.some((clause) => matches(clause, document, !ifUnknown))) return false;
  return minimum === 0 || should.filter(test).length >= minimum;
}

/** How many clauses of `should` must match. */
export function minimumOf({
  must = [],
  filter = [],
  minimumShouldMatch = 0,
}: BooleanQuery): number {
  return Math.max(minimumShouldMatch, must.length + filter.length === 0 ? 1 : 0);
}

/** The clauses of a query that combines others. */
export function clausesOf(query: Query): readonly Query[] {
  if (query.type === "boolean") {
    return [query.must, query.should, query.filter, query.mustNot].flatMap(
      (clauses) => clauses ?? [],
    );
  }
  if (query.type === "disMax") return query.queries;
  return "query" in query ? [query.query] : [];
}

/** A copy of a query in which each clause is replaced. A query without clauses stays the same object. */
export function withClauses(query: Query, replace: (clause: Query) => Query): Query {
  if (query.type === "boolean") {
    const [must, should, filter, mustNot] = [
      query.must,
      query.should,
      query.filter,
      query.mustNot,
    ].map((clauses) => clauses?.map(replace));
    return { ...query, must, should, filter, mustNot };
  }
  if (query.type === "disMax") return { ...query, queries: query.queries.map(replace) };
  return "query" in query ? { ...query, query: replace(query.query) } : query;
}

/** The copy of `EachFieldQuery.query` for one field. */
export function inField(query: Query, suffix: string): Query {
  if ("field" in query) return { ...query, field: query.field + suffix };
  return withClauses(query, (clause) => inField(clause, suffix));
}
