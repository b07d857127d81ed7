import {
  ANALYZERS_VERSION,
  type Query,
  type QueryScope,
  type TextField,
  analyzerOf,
} from "../../src/index.ts";

export const STANDARD = analyzerOf("lucene.standard", ANALYZERS_VERSION);

/** Every name is a field, and these are the default. */
export function scopeOf(...defaults: TextField[]): QueryScope {
  const usual = defaults.length > 0 ? defaults : [{ name: "", analyzer: STANDARD }];
  return {
    fieldsOf: (name) => (name === undefined ? usual : [{ name, analyzer: STANDARD }]),
    regexpQuery: (field, pattern) => ({ type: "term", field, term: `/${pattern}/` }),
  };
}

/** A query much as Lucene prints it. */
export function shown(query: Query): string {
  if ("field" in query) return `${query.field}${query.field === "" ? "" : ":"}${shownLeaf(query)}`;
  if (query.type === "boost") return `${shown(query.query)}^${query.boost}`;
  if (query.type === "disMax") return `(${query.queries.map(shown).join(" | ")})`;
  if (query.type !== "boolean") return query.type;
  const { must = [], should = [], mustNot = [] } = query;
  const clauses = [
    ...must.map((each) => `+${shown(each)}`),
    ...should.map(shown),
    ...mustNot.map((each) => `-${shown(each)}`),
  ];
  return `(${clauses.join(" ")})`;
}

function shownLeaf(query: Extract<Query, { field: string }>): string {
  if (query.type === "term") return query.term;
  if (query.type === "phrase") return `"${query.terms.join(" ")}"~${query.slop}`;
  if (query.type === "fuzzy") return `${query.term}~${query.maxEdits}`;
  if (query.type === "prefix") return `${query.prefix}…`;
  if (query.type === "wildcard") return query.pattern;
  if (query.type !== "range") return query.type;
  if (query.lt === `${query.gte}\u{10FFFF}`) return `${query.gte}…`;
  const { type: _type, field: _field, ...ends } = query;
  return Object.entries(ends).flat().join(" ");
}
