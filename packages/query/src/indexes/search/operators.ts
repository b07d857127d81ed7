/** Translates the operators of `$search` into a query of terms. To add one, give it a function and a line in `OPERATORS`. */
import { type DocumentValue, isDate, isDocument } from "@kvs/codec/internal";
import { isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type Fuzziness,
  type Query,
  type QueryScope,
  type Token,
  anyOf,
  parseLuceneSyntax,
  parseSearchBox,
  phraseQuery,
  queryOf,
  tokensOf,
  weighted,
  wildcardQuery,
  wordsQuery,
} from "@kvs/search/internal";
import { toDouble } from "../../language/expression/arithmetic.ts";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import { AUTOCOMPLETE, type Mapping } from "./mappings.ts";
import type { Options } from "./options.ts";
import { compileRegexp } from "./regexp-query.ts";
import { DocumentValues, VALUE } from "./search-document.ts";
import type { SearchIndex } from "./search-index.ts";
import { type PathField, SearchPaths, isString } from "./search-paths.ts";
import {
  type Bounds,
  equalsQuery,
  fieldTypeOf,
  holds,
  rangeQuery,
  typedValuesQuery,
} from "./value-queries.ts";

/** What `near` adds to the score of a document: `weight × pivot / (pivot + distance)`. */
export interface Nearness {
  readonly field: string;
  readonly type: string;
  readonly origin: number;
  readonly pivot: number;
  readonly weight: number;
}

/** The factor by which a clause's score enters the whole; `undefined` if that depends on which other clauses match. */
interface Share {
  readonly factor: number | undefined;
  /** Whether every match of the whole query matches this clause. */
  readonly isRequired: boolean;
}

interface Operator {
  /** Beside `score`. */
  readonly options: string;
  translate(options: Options, translation: Translation, share: Share): Query | undefined;
}

const OPERATORS: Readonly<Record<string, Operator>> = {
  autocomplete: { options: "query path fuzzy tokenOrder", translate: autocomplete },
  compound: {
    options: "must should filter mustNot minimumShouldMatch doesNotAffect",
    translate: compound,
  },
  equals: { options: "path value doesNotAffect", translate: equals },
  exists: { options: "path", translate: exists },
  in: { options: "path value doesNotAffect", translate: oneOf },
  moreLikeThis: { options: "like", translate: moreLikeThis },
  near: { options: "path origin pivot", translate: near },
  phrase: { options: "query path slop", translate: phrase },
  queryString: { options: "query defaultPath defaultOperator", translate: queryString },
  range: { options: "path gt gte lt lte doesNotAffect", translate: range },
  regex: { options: "query path allowAnalyzedField", translate: regex },
  searchBox: { options: "query path matchCriteria fuzzy prefix", translate: searchBox },
  text: { options: "query path fuzzy matchCriteria", translate: text },
  wildcard: { options: "query path allowAnalyzedField", translate: wildcard },
};

export const OPERATOR_NAMES: readonly string[] = Object.keys(OPERATORS);
export const UNSUPPORTED_OPERATORS: readonly string[] =
  "embeddedDocument geoShape geoWithin hasAncestor hasRoot knnBeta search span term vectorSearch".split(
    " ",
  );

const NONE: Query = { type: "none" };
/** Stands for an operator that `doesNotAffect` leaves out. A compound drops such a clause, and alone it matches every document. */
const LEFT_OUT: Query = { type: "all" };
/** Scores are 32-bit floats, which end at about 1e38. */
const FACTOR_MAX = 1e9;
const WEIGHT_MAX = 1e30;
/** The inverted index takes so many clauses. A search box stops early, instead of building a far larger query in one turn. */
const TERMS_MAX = 1024;
/** What a text counts as beside its characters. */
const TEXT_WORK = 32;
/** A search box is parsed in one turn. */
const BOX_CHARACTERS_MAX = 16_384;
/** `moreLikeThis` scores so many terms, the most frequent of its documents. The others only match. */
const LIKE_TERMS_MAX = 100;
/** Each may take milliseconds to compile. */
const REGEXPS_MAX = 32;

/** One operator with all those within it, for one index. */
export class Translation {
  readonly query: Query;
  readonly index: SearchIndex;
  readonly paths: SearchPaths;
  readonly nearness: Nearness[] = [];
  /** The names in `doesNotAffect`. Each of these facets counts the matches of a translation of its own. */
  readonly unaffectedFacets: Set<string> = new Set();
  readonly #facet: string | undefined;
  /** The fields of text that it searches: the named ones by their names, and the dynamic ones. */
  readonly #searched = new Map<string, PathField>();
  readonly #dynamicFields = new Set<PathField>();
  readonly #regexps = new Map<string, (field: string) => Query>();

  /**
   * @param holder Has one operator, and perhaps other options. Without it, every document matches.
   * @param facet Leaves out the operators that do not affect the facet of this name.
   * @throws {KvsError} `QUERY_…`.
   */
  constructor(holder: Options | undefined, index: SearchIndex, facet?: string) {
    this.index = index;
    this.#facet = facet;
    this.paths = new SearchPaths(index);
    const share = { factor: 1, isRequired: true };
    this.query = holder === undefined ? { type: "all" } : this.translate(holder, share);
  }

  translate(holder: Options, share: Share): Query {
    const name = operatorOf(holder);
    const operator = OPERATORS[name]!;
    const options = holder.object(name)!;
    options.only([...operator.options.split(" "), "score"], ["synonyms"]);
    const unaffected = options.texts("doesNotAffect") ?? [];
    this.paths.charge(unaffected.length);
    if (unaffected.some((each) => each === this.#facet)) return LEFT_OUT;
    for (const each of unaffected) this.unaffectedFacets.add(each);
    const score = scoreOf(options, name === "compound");
    const [boost, constant] = [factorOf(score, "boost") ?? 1, factorOf(score, "constant")];
    const factor =
      constant === undefined ? share.factor && Math.min(share.factor * boost, WEIGHT_MAX) : 0;
    const query = operator.translate(options, this, { ...share, factor }) ?? NONE;
    if (query === LEFT_OUT) return query;
    if (constant === undefined) return weighted(query, boost);
    return { type: "constant", query, score: constant };
  }

  /** Any of the queries for each text of `query` in each field of `path`. */
  eachText(
    options: Options,
    fields: readonly PathField[],
    make: (field: PathField, text: string) => Query | undefined,
  ): Query | undefined {
    const texts = options.texts("query") ?? options.missing("query");
    return anyOf(
      texts.flatMap((each) =>
        this.use(fields, each.length).map((field) => {
          const query = make(field, each);
          return query && this.paths.queryIn(field, query);
        }),
      ),
    );
  }

  /** Notes that a text of this length is searched for in these fields. */
  use(fields: readonly PathField[], characters: number): readonly PathField[] {
    this.paths.charge(fields.length * (characters + TEXT_WORK));
    for (const field of fields) {
      if (field.covers === undefined) this.#searched.set(field.name, field);
      else this.#dynamicFields.add(field);
    }
    return fields;
  }

  /** The fields of text that it searches, among those that a document has. */
  searchedIn(document: DocumentValues): PathField[] {
    const fields = new Map(this.#searched);
    const paths = this.#dynamicFields.size === 0 ? [] : [...document.paths.keys()].toSorted();
    for (const path of paths) {
      const dynamic = this.#dynamicFields.values().find(({ covers }) => covers!(path));
      const field = dynamic && this.paths.field(path, dynamic.mapping);
      if (field !== undefined) fields.set(field.name, field);
    }
    return [...fields.values()].filter(({ path }) => document.paths.has(path));
  }

  regexp(options: Options, field: string, pattern: string): Query {
    let make = this.#regexps.get(pattern);
    if (make === undefined) {
      if (this.#regexps.size === REGEXPS_MAX)
        throw options.error(
          "query",
          `a search can have at most ${REGEXPS_MAX} regular expressions`,
        );
      this.#regexps.set(pattern, (make = compileRegexp(pattern, `${options.at}.query`)));
    }
    return make(field);
  }

  stringFields(options: Options): PathField[] {
    if (options.value("path") === undefined) options.missing("path");
    return this.paths.stringFields(options, "path");
  }

  /** Any of the queries for each path of `path`, which must hold the types of `values`. */
  eachPath(
    options: Options,
    values: readonly DocumentValue[],
    make: (path: string, mapping: Mapping) => Query,
  ): Query | undefined {
    const queries = (options.texts("path") ?? options.missing("path")).map((path) => {
      this.paths.charge(values.length + TEXT_WORK);
      const mapping = this.paths.mappingAt(path);
      const other = values.find((value) => !holds(mapping, value));
      if (mapping !== undefined && other === undefined) return make(path, mapping);
      throw this.paths.unindexed(`${options.at}.path`, path, fieldTypeOf(other ?? null));
    });
    return queries.length === 1 ? queries[0] : { type: "disMax", queries };
  }
}

/** The name of the only operator among some options. */
export function operatorOf(holder: Options): string {
  const [name, other] = holder.names.filter((each) => Object.hasOwn(OPERATORS, each));
  if (name === undefined)
    throw holder.error(undefined, `an operator is required: ${OPERATOR_NAMES.join(", ")}`);
  if (other === undefined) return name;
  throw holder.error(
    undefined,
    `only one operator is allowed, but got "${name}" and "${other}"; combine them with "compound"`,
  );
}

function scoreOf(options: Options, isCompound: boolean): Options | undefined {
  const kinds = ["boost", "constant", ...(isCompound ? ["dismax"] : [])];
  const score = options.object("score")?.only(kinds, ["function", "embedded"]);
  if (score === undefined || score.names.length === 1) return score;
  throw score.error(undefined, `specify exactly one of ${kinds.join(", ")}`);
}

function factorOf(score: Options | undefined, name: string): number | undefined {
  const options = score?.object(name)?.only(["value"], ["path", "undefined"]);
  return options && (options.number("value", 0, FACTOR_MAX) ?? options.missing("value"));
}

function compound(options: Options, translation: Translation, share: Share): Query {
  const dismax = scoreOf(options, true)?.object("dismax")?.only(["tieBreakerScore"]);
  const clauses = (name: string, factor: number | undefined): Query[] =>
    options
      .objects(name)
      .map((holder) =>
        translation.translate(holder.only(OPERATOR_NAMES, UNSUPPORTED_OPERATORS), {
          factor,
          isRequired: share.isRequired && name === "must",
        }),
      )
      .filter((clause) => clause !== LEFT_OUT);
  const isSummed = share.isRequired && dismax === undefined;
  const factor = isSummed || share.factor === 0 ? share.factor : undefined;
  const [must, should] = [clauses("must", factor), clauses("should", factor)];
  const [filter, mustNot] = [clauses("filter", 0), clauses("mustNot", 0)];
  const minimum = options.integer("minimumShouldMatch", 0, options.objects("should").length);
  checkClauses(options, dismax);
  if (must.length + should.length + filter.length === 0) {
    if (mustNot.length === 0) return LEFT_OUT;
    filter.push({ type: "all" });
  }
  const minimumShouldMatch = minimum && Math.min(minimum, should.length);
  if (dismax !== undefined) return bestOf(dismax, should, minimumShouldMatch);
  return { type: "boolean", must, should, filter, mustNot, minimumShouldMatch };
}

function checkClauses(options: Options, dismax: Options | undefined): void {
  const given = ["must", "should", "filter", "mustNot"].filter(
    (name) => options.objects(name).length > 0,
  );
  if (given.length === 0)
    throw options.error(
      undefined,
      'at least one clause is required in "must", "should", "filter" or "mustNot"',
    );
  if (dismax !== undefined && given.join() !== "should")
    throw dismax.error(undefined, 'a compound with "dismax" can have only "should" clauses');
}

/** In Atlas the clauses of a `dismax` count as one, so no document matches two. */
function bestOf(dismax: Options, queries: readonly Query[], minimumShouldMatch = 0): Query {
  const tieBreaker = dismax.number("tieBreakerScore", 0, 1) ?? 1;
  return minimumShouldMatch > 1 ? NONE : { type: "disMax", queries, tieBreaker };
}

function text(options: Options, translation: Translation): Query | undefined {
  const match = options.choice("matchCriteria", ["any", "all"]) ?? "any";
  const fuzzy = fuzzinessOf(options);
  return translation.eachText(options, translation.stringFields(options), (field, words) =>
    wordsQuery(field, words, { match, fuzzy }),
  );
}

function fuzzinessOf(options: Options): Fuzziness | undefined {
  const fuzzy = options.object("fuzzy")?.only(["maxEdits", "prefixLength", "maxExpansions"]);
  if (fuzzy === undefined) return undefined;
  const maxEdits = fuzzy.integer("maxEdits", 1, 2) ?? 2;
  const prefixLength = fuzzy.integer("prefixLength", 0);
  const maxExpansions = fuzzy.integer("maxExpansions", 1, 1000);
  // Atlas stops at the 50 nearest terms by default, and so misses documents.
  return { maxEdits, prefixLength, maxExpansions, matchesAll: maxExpansions === undefined };
}

function phrase(options: Options, translation: Translation): Query | undefined {
  const slop = options.integer("slop", 0) ?? 0;
  return translation.eachText(options, translation.stringFields(options), (field, words) =>
    phraseQuery(field, words, slop),
  );
}

function autocomplete(options: Options, translation: Translation): Query | undefined {
  const { paths } = translation;
  const path = options.text("path") ?? options.missing("path");
  const texts = paths.mappingAt(path)?.texts ?? [];
  const [mapping, whole] = [
    texts.find((each) => each.prefix === AUTOCOMPLETE),
    texts.find(isString),
  ];
  if (mapping === undefined) throw paths.unindexed(`${options.at}.path`, path, "autocomplete");
  const isSequential = options.choice("tokenOrder", ["any", "sequential"]) === "sequential";
  const words = { match: "any", fuzzy: fuzzinessOf(options) } as const;
  return translation.eachText(options, [paths.field(path, mapping)], (field, typed) => {
    const tokens = tokensOf(field.analyzer, typed);
    const inOrder = tokens.length > 1 ? sequence(field, typed, words.fuzzy) : undefined;
    const any = isSequential && tokens.length > 1 ? undefined : wordsQuery(field, typed, words);
    const query = anyOf([any, inOrder]);
    // As in Atlas, whole words count more if the path is also a `string`.
    const exact = whole && wordsQuery(paths.field(path, whole), typed, { match: "any" });
    return query && exact ? { type: "boolean", must: [query], should: [exact] } : query;
  });
}

/** The field has runs of a few words as single terms. Only there can the last word be shorter than `minGrams`, or have typos. */
function sequence(field: PathField, typed: string, fuzzy: Fuzziness | undefined): Query {
  const tokens = tokensOf(field.analyzer, typed);
  const run = tokens.map(({ start, end }) => typed.slice(start, end));
  const term = field.analyzer.normalize(run.join(" "));
  const queries = [phraseQuery(field, typed, 0)!];
  if (fuzzy !== undefined)
    queries.push(weighted({ type: "fuzzy", field: field.name, term, ...fuzzy }, field.weight));
  else if (term.length >= run.join(" ").length)
    queries.push(weighted({ type: "term", field: field.name, term }, field.weight));
  const begun = withBegunWord(field, tokens, run);
  return { type: "disMax", queries: begun === undefined ? queries : [...queries, begun] };
}

/**
 * The phrase of a sequence whose last word is shorter than `minGrams`, if it is. No term is the "t" of "lord of t", but one is
 * "of t". So the phrase ends with the shortest run that is long enough, or else without that word.
 */
function withBegunWord(
  { name, analyzer, mapping, weight }: PathField,
  tokens: readonly Token[],
  words: readonly string[],
): Query | undefined {
  const isShort = (term: string): boolean => Array.from(term).length < mapping.minGrams!;
  if (!isShort(tokens.at(-1)!.term)) return undefined;
  const runOf = (count: number): string => analyzer.normalize(words.slice(-count).join(" "));
  const count = [2, 3].find((each) => each <= words.length && !isShort(runOf(each)));
  const kept = tokens.slice(0, count === undefined ? -1 : tokens.length - count + 1);
  const terms = kept.map(({ term }) => term);
  if (count !== undefined) terms[terms.length - 1] = runOf(count);
  const positions = kept.map(({ position }) => position - tokens[0]!.position);
  return weighted({ type: "phrase", field: name, terms, positions }, weight);
}

function wildcard(options: Options, translation: Translation): Query | undefined {
  return translation.eachText(options, patternFields(options, translation), wildcardQuery);
}

function regex(options: Options, translation: Translation): Query | undefined {
  return translation.eachText(options, patternFields(options, translation), (field, pattern) =>
    weighted(translation.regexp(options, field.name, pattern), field.weight),
  );
}

/** A pattern is compared with terms. In an analyzed field these are single words, which surprises whoever expects the whole text. */
function patternFields(options: Options, translation: Translation): PathField[] {
  const fields = translation.stringFields(options);
  if (options.flag("allowAnalyzedField") === true) return fields;
  // A wildcard that finds named fields may be meant for only those.
  const named = fields.filter(({ covers }) => covers === undefined);
  const analyzed = (named.length > 0 ? named : fields).find(
    ({ mapping }) =>
      mapping.analyzer.isNative === true || /^lucene\.(?!keyword$)/u.test(mapping.analyzerName),
  );
  if (analyzed === undefined) return fields;
  const path = analyzed.covers === undefined ? analyzed.path : `${analyzed.path}*`;
  throw options.error(
    "path",
    `${showValue(path)} is analyzed, so the pattern would be compared with single words; ` +
      "set allowAnalyzedField: true, or index it with lucene.keyword",
  );
}

function queryString(options: Options, translation: Translation): Query {
  const { paths } = translation;
  const typed = options.text("query") ?? options.missing("query");
  const match = options.choice("defaultOperator", ["or", "and"]) === "and" ? "all" : "any";
  const defaults = paths.stringFields(options, "defaultPath");
  const fieldsOf = (name: string | undefined): PathField[] => {
    if (name === undefined) return defaults;
    if (name.includes("*")) return paths.wildcardFields(name);
    const mapping = paths.mappingAt(name);
    if (mapping === undefined) throw paths.unindexed(`${options.at}.query`, name);
    return mapping.texts.filter(isString).map((each) => paths.field(name, each));
  };
  const scope: QueryScope = {
    fieldsOf: (name) => translation.use(fieldsOf(name), 0),
    queryIn: (field: PathField, query) => paths.queryIn(field, query),
    regexpQuery: (field, pattern) => translation.regexp(options, field, pattern),
    otherQuery: (clause) => {
      const path = clause.field ?? "*";
      if (path.includes("*")) return undefined;
      const mapping = paths.mappingAt(path)!;
      const query = typedValuesQuery(path, mapping, clause);
      if (query !== undefined || mapping.texts.some(isString)) return query;
      // Without a query the clause would count as a stop word, and `year:abc` would be no condition at all.
      if (["word", "phrase", "range"].includes(clause.type)) return NONE;
      throw paths.unindexed(`${options.at}.query`, path, "string");
    },
  };
  translation.use(defaults, typed.length);
  try {
    const clause = parseLuceneSyntax(typed, { match });
    return queryOf(clause, scope, { match, fuzzyMatchesAll: true });
  } catch (error) {
    if (!isKvsError(error) || error.code !== "SEARCH_BAD_SYNTAX") throw error;
    const message = `at ${options.at}.query, ${withoutCode(error)}`;
    throw queryError("QUERY_BAD_OPERAND", message, { ...error.details, mongoCode: 8 });
  }
}

/** No text is a syntax error. */
function searchBox(options: Options, translation: Translation): Query {
  const typed = options.text("query") ?? options.missing("query");
  const match = options.choice("matchCriteria", ["all", "any"]) ?? "all";
  if (typed.length > BOX_CHARACTERS_MAX) {
    const message = `the text of a search must have at most ${BOX_CHARACTERS_MAX} characters, but has ${typed.length}`;
    throw queryError("QUERY_TOO_LARGE", message, { mongoCode: 8 });
  }
  const { paths } = translation;
  const fields = translation.use(paths.stringFields(options, "path"), typed.length);
  const clause = parseSearchBox(typed, { match, prefix: options.flag("prefix") });
  const typos = options.flag("fuzzy");
  const scope: QueryScope = {
    fieldsOf: () => fields,
    queryIn: (field: PathField, query) => paths.queryIn(field, query),
  };
  return queryOf(clause, scope, { match, typos, termsMax: TERMS_MAX });
}

function moreLikeThis(options: Options, translation: Translation): Query | undefined {
  const { paths, index } = translation;
  const counts = new Map<string, { field: PathField; term: string; count: number }>();
  for (const like of options.list("like") ?? options.missing("like")) {
    if (!isDocument(like)) throw options.wrong("like", "a document or a list of documents");
    const found = new DocumentValues(index.mappings.root, like).paths.values();
    for (const { path, mapping, texts } of found) {
      const string = mapping.texts.find(isString);
      if (string === undefined || path === "_id") continue;
      const words = texts.join("\n");
      const field = translation.use([paths.field(path, string)], words.length)[0]!;
      for (const { term } of tokensOf(field.analyzer, words)) {
        const key = `${field.name}\0${term}`;
        counts.set(key, { field, term, count: (counts.get(key)?.count ?? 0) + 1 });
      }
    }
  }
  const frequent = [...counts.values()].toSorted((left, right) => right.count - left.count);
  const scored = frequent
    .slice(0, LIKE_TERMS_MAX)
    .map(({ field, term }) => weighted({ type: "term", field: field.name, term }, field.weight));
  const others = Map.groupBy(frequent.slice(LIKE_TERMS_MAX), ({ field }) => field.name);
  const unscored = Array.from(others, ([field, group]) =>
    weighted({ type: "terms", field, terms: group.map(({ term }) => term) }, 0),
  );
  return anyOf([...scored, ...unscored]);
}

function equals(options: Options, translation: Translation): Query | undefined {
  const value = options.value("value");
  if (value === undefined) options.missing("value");
  return anyValue(options, translation, [value]);
}

function oneOf(options: Options, translation: Translation): Query | undefined {
  return anyValue(options, translation, options.list("value") ?? options.missing("value"));
}

function anyValue(
  options: Options,
  translation: Translation,
  values: readonly DocumentValue[],
): Query | undefined {
  if (values.some((value) => value !== null && fieldTypeOf(value) === undefined))
    throw options.wrong("value", "a string, number, date, boolean, ObjectId, UUID or null");
  return translation.eachPath(options, values, (path, mapping) =>
    equalsQuery(path, mapping, values),
  );
}

function range(options: Options, translation: Translation): Query | undefined {
  const names = ["gt", "gte", "lt", "lte"].filter((name) => options.value(name) !== undefined);
  const values = names.map((name) => options.value(name)!);
  const [type, ...others] = values.map(fieldTypeOf);
  if (new Set(names.map((name) => name[0])).size !== names.length || names.length === 0)
    throw options.error(
      undefined,
      "specify a lower bound (gt or gte), an upper bound (lt or lte), or one of each",
    );
  if (
    !["number", "date", "token", "objectId", "uuid"].includes(type!) ||
    others.some((each) => each !== type)
  )
    throw options.error(
      undefined,
      "the bounds must have the same type, and must be numbers, dates, strings, ObjectIds or UUIDs",
    );
  const bounds: Bounds = Object.fromEntries(names.map((name, at) => [name, values[at]!]));
  return translation.eachPath(options, values, (path, mapping) =>
    rangeQuery(path, mapping, bounds, values[0]!),
  );
}

function near(options: Options, translation: Translation, { factor }: Share): Query | undefined {
  const origin = options.value("origin") ?? options.missing("origin");
  if (isDocument(origin)) throw options.unsupported("origin", '"near" with a GeoJSON point');
  const type = fieldTypeOf(origin) ?? "";
  if (!["number", "date"].includes(type) || !Number.isFinite(magnitudeOf(origin)))
    throw options.wrong("origin", "a number or a date");
  const pivot = options.number("pivot", 0, Number.MAX_SAFE_INTEGER) ?? options.missing("pivot");
  if (pivot === 0) throw options.wrong("pivot", "a number above 0");
  if (factor === undefined)
    throw options.unsupported(
      "origin",
      '"near" in a compound that is inside "should" or uses "dismax"',
    );
  return translation.eachPath(options, [origin], (path, mapping) => {
    const field = VALUE + path;
    if (factor > 0)
      translation.nearness.push({
        field,
        type,
        origin: magnitudeOf(origin),
        pivot,
        weight: factor,
      });
    return { type: "constant", query: rangeQuery(path, mapping, {}, origin), score: 0 };
  });
}

/** Of a number, or of a date in milliseconds. */
export function magnitudeOf(value: DocumentValue): number {
  return isDate(value) ? value.getTime() : toDouble(value as number);
}

function exists(options: Options, { paths }: Translation): Query {
  const path = options.text("path") ?? options.missing("path");
  const mapping = paths.mappingAt(path);
  if (mapping === undefined) throw paths.unindexed(`${options.at}.path`, path);
  const should = paths.existsQueries(path, mapping);
  return { type: "constant", query: { type: "boolean", should }, score: 1 };
}
