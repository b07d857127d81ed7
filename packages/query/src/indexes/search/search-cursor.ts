/**
 * One run of `$search` or `$searchMeta`.
 *
 * 1. The operator is translated into a query of terms, and the index is opened with its pending documents. For a
 *    ruled caller, the searcher tests the rule on the documents that it comes to, and sees only those that the rule shows.
 * 2. `Ranking` gives the ids of the matches in order. Counts, facets and sorts need no documents either.
 * 3. Only the documents that are returned are read, and those that a `filter` or a rule must test.
 */
import { type AnyDocument, type DocumentValue, Long, documentOf, toHex } from "@kvs/codec/internal";
import { type Soon, atOnce } from "@kvs/env";
import {
  type AnalyzedDocument,
  type Match,
  type Query,
  type Searcher,
  type Visibility,
  matches,
} from "@kvs/search/internal";
import { type DocumentMeta, asDouble, withMeta } from "../../language/document-meta.ts";
import { projectStored } from "../../language/projection/project-in-turns.ts";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { namesOf, withIndexedMembers } from "../indexed-members.ts";
import { type PackedView, openPacked } from "../packed/packed-view.ts";
import type { RankedContext, RankedCursor, RankedRule } from "../ranked-search.ts";
import { COMPLETION_DOCUMENTS_MAX, type Completion, Completions } from "./completion.ts";
import { type Facet, counterOf, requireValues } from "./facets.ts";
import { Highlighter } from "./highlights.ts";
import { HitFilter, type Searchers, clausesOf, narrowIdsOf } from "./hit-filter.ts";
import { Translation } from "./operators.ts";
import { type Place, type Tokens, openTokens } from "./order.ts";
import { Ranking } from "./ranking.ts";
import { DocumentValues, VALUE, analyze } from "./search-document.ts";
import { type SearchIndex, openSearcher } from "./search-index.ts";
import type { SearchStage } from "./search-stage.ts";

const BATCH_DOCUMENTS_MAX = 128;
const BATCH_BYTES_MAX: number = 1 << 20;
/** About what a query of terms takes for as long as a serializable transaction keeps it. */
const PREDICATE_BYTES = 4096;
/** A document with more text is not analyzed within a commit; it counts as a match. */
const PREDICATE_CHARACTERS_MAX = 32_768;

/** @throws {KvsError} `QUERY_…` if the stage does not fit the index. */
export async function openSearch(
  stage: SearchStage,
  index: SearchIndex,
  context: RankedContext,
): Promise<RankedCursor> {
  const { view, turns, filter } = context;
  const rule = filter?.rule;
  const translation = new Translation(stage.holder, index);
  checkPaths(stage, translation);
  const tokens = await openTokens(stage.options, stage.order, context);
  const packed = await openPacked(view, index, {
    turns,
    shareOwner: context.sortSpace.quota?.shareOwner,
    isHidden: rule?.isHidden,
    onEnd: context.onEnd,
    matches: (members) => wouldMatch(stage, translation, members),
    filter: filter?.rowFilter,
    sizeBytes: PREDICATE_BYTES,
  });
  const whole = await openSearcher(index, packed, turns, tokens?.statistics);
  const searcher =
    rule === undefined ? whole : whole.visibleTo(visibilityOf(rule, packed, context));
  const highlighter = await highlighterOf(stage, translation, searcher, context);
  const { narrowed, query, isFiltered } = await applyFilter(
    context,
    { searcher, whole },
    translation,
  );
  const queryOfFacet = (name: string): Query =>
    narrowed(new Translation(stage.holder, index, name));
  const search = { stage, translation, query, queryOfFacet, packed, searcher, highlighter };
  return new SearchCursor({ ...search, tokens, isFiltered }, context);
}

function visibilityOf(
  rule: RankedRule,
  packed: PackedView<AnalyzedDocument>,
  { examined }: RankedContext,
): Visibility {
  return {
    async isVisible(id) {
      examined.documentsExamined++;
      const document = await packed.documentOf(id);
      return document !== undefined && !(await rule.isHidden(document));
    },
    estimateRows: () => rule.estimateRows(),
    visibleIds: () => rule.visibleIds(),
  };
}

async function highlighterOf(
  { highlighting }: SearchStage,
  translation: Translation,
  searcher: Searcher,
  { metaNames }: RankedContext,
): Promise<Highlighter | undefined> {
  if (highlighting === undefined || !metaNames.has("searchHighlights")) return undefined;
  return new Highlighter(highlighting, translation, await searcher.termsOf(translation.query));
}

/** Lets the index test as much of the filter as it can. `narrowed` adds the filter's clauses to a query. */
async function applyFilter(
  context: RankedContext,
  searchers: Searchers,
  translation: Translation,
): Promise<
  Pick<OpenedSearch, "query" | "isFiltered"> & { narrowed: (each: Translation) => Query }
> {
  const { filter } = context;
  const isDone = filter?.rule?.isWholeFilter === true;
  const clauses = filter && !isDone ? clausesOf(filter, translation.index.mappings) : [];
  const narrowed = ({ query }: Translation): Query =>
    clauses.length === 0 ? query : { type: "boolean", must: [query], filter: clauses };
  const query = narrowed(translation);
  const ids = isDone ? undefined : await narrowIdsOf(context, searchers, query, clauses);
  if (ids !== undefined) await searchers.searcher.restrictTo(ids);
  return { narrowed, query, isFiltered: isDone || ids !== undefined };
}

/** The facets that `doesNotAffect` names. They also count documents that the search does not find. */
function widerFacetsOf({ facets = [] }: SearchStage, { unaffectedFacets }: Translation): Facet[] {
  return facets.filter(({ name }) => unaffectedFacets.has(name));
}

function checkPaths(
  { facets, order, options, returnsStoredSource }: SearchStage,
  { paths, index }: Translation,
): void {
  for (const facet of facets ?? []) requireValues(paths, facet);
  for (const { path } of order.keys)
    if (path !== undefined)
      requireValues(paths, { at: `${options.at}.sort`, path, sample: undefined });
  if (returnsStoredSource && index.mappings.storedSource === undefined)
    throw options.error(
      "returnStoredSource",
      'this option requires "storedSource" in the index definition',
    );
}

/** The predicate of a serializable search. */
function wouldMatch(stage: SearchStage, translation: Translation, members: AnyDocument): boolean {
  const { index, query, paths } = translation;
  if (widerFacetsOf(stage, translation).length > 0) return true;
  const values = new DocumentValues(index.mappings.root, members);
  if (values.characters > PREDICATE_CHARACTERS_MAX) return true;
  if (paths.hasDynamicFields && !paths.canRepeat(values.paths.size)) return true;
  return matches(widened(query), atOnce(analyze(values)));
}

/**
 * A fuzzy term stands only for its `maxExpansions` nearest terms, whereas `matches` takes all that are near enough. Under
 * `mustNot` that would rule out a document which the search finds, so there it rules out none.
 */
function widened(query: Query, isExcluded = false): Query {
  const each = (queries: readonly Query[] | undefined, isNegated = false): Query[] =>
    (queries ?? []).map((clause) => widened(clause, isExcluded !== isNegated));
  if (query.type === "fuzzy") return isExcluded ? { type: "none" } : query;
  if ("query" in query) return { ...query, query: widened(query.query, isExcluded) };
  if (query.type === "disMax") return { ...query, queries: each(query.queries) };
  if (query.type !== "boolean") return query;
  const { must, should, filter, mustNot } = query;
  return {
    ...query,
    must: each(must),
    should: each(should),
    filter: each(filter),
    mustNot: each(mustNot, true),
  };
}

interface OpenedSearch {
  readonly stage: SearchStage;
  readonly translation: Translation;
  /** That of `translation`, narrowed by the filter. */
  readonly query: Query;
  /** The same without the operators that do not affect a facet. */
  readonly queryOfFacet: (name: string) => Query;
  readonly packed: PackedView<AnalyzedDocument>;
  readonly searcher: Searcher;
  readonly highlighter: Highlighter | undefined;
  /** Present if the search takes or gives tokens. */
  readonly tokens: Tokens | undefined;
  /** Whether the searcher finds only documents that the filter keeps. */
  readonly isFiltered: boolean;
}

/** Matches that the filter keeps, with their documents. */
type Found<Item> = readonly (readonly [Item, StoredDocument])[];

class SearchCursor implements RankedCursor {
  readonly #search: OpenedSearch;
  readonly #context: RankedContext;
  readonly #filter: HitFilter | undefined;
  readonly #ranking: Ranking;
  #page: Iterator<Place, undefined> = [].values();
  /** Of `wanted`, so many are still to be given. No more documents are read until the reader asks again. */
  #missing: number;

  constructor(search: OpenedSearch, context: RankedContext) {
    const { stage, searcher, translation, query } = search;
    const { turns, filter } = context;
    const wanted = stage.completion === undefined ? context.wanted : COMPLETION_DOCUMENTS_MAX;
    this.#search = search;
    this.#context = context;
    this.#filter = filter === undefined || search.isFiltered ? undefined : new HitFilter(filter);
    this.#ranking = new Ranking(searcher, query, {
      nearness: translation.nearness,
      order: stage.order,
      after: search.tokens?.after,
      wanted,
      turns,
    });
    this.#missing = wanted;
  }

  async next(): Promise<readonly StoredDocument[] | undefined> {
    const found = await this.#nextFound();
    if (found === undefined) return undefined;
    const { stage, translation, highlighter } = this.#search;
    const { turns } = this.#context;
    const source = stage.returnsStoredSource ? translation.index.mappings.storedSource : undefined;
    const results: StoredDocument[] = [];
    for (const [place, document] of found) {
      const searchHighlights =
        highlighter &&
        (await this.#withValues(document, (each) => highlighter.highlightsOf(each, turns)));
      const result =
        source === undefined
          ? document
          : { id: undefined, data: await projectStored(source, document, turns) };
      results.push(withMeta(result, this.#metaOf(place, searchHighlights)));
    }
    return results;
  }

  async meta(): Promise<DocumentValue> {
    const { stage, searcher, query } = this.#search;
    const { completion, facets, count } = stage;
    if (completion !== undefined) return this.#complete(completion);
    if (facets !== undefined) return this.#facets(facets);
    const total =
      this.#filter === undefined
        ? await searcher.count(query, count.limit)
        : await this.#countKept(count.limit);
    return { count: { [count.type]: new Long(total) } };
  }

  explain(): Readonly<Record<string, string | number | boolean>> {
    const { query, packed, searcher, isFiltered } = this.#search;
    return {
      query: shapeOf(query),
      method: isFiltered ? "filterFirst" : this.#ranking.method,
      pendingDocuments: packed.pending.idKeys.length,
      ...searcher.work,
    };
  }

  async #nextFound(): Promise<Found<Place> | undefined> {
    const limit =
      this.#missing > 0 ? Math.min(this.#missing, BATCH_DOCUMENTS_MAX) : BATCH_DOCUMENTS_MAX;
    let found = await this.#read(this.#page, limit);
    if (found === undefined) {
      const page = await this.#ranking.next();
      this.#context.examined.keysExamined += page.length;
      this.#page = page.values();
      found = await this.#read(this.#page, limit);
      if (found === undefined) return this.#ranking.isDone ? undefined : [];
    }
    this.#missing -= found.length;
    return found;
  }

  /** Reads up to `limit` documents. @returns `undefined` if the matches have ended before the first. */
  async #read<Item extends { readonly id: Uint8Array }>(
    items: Iterator<Item, undefined>,
    limit: number,
  ): Promise<Found<Item> | undefined> {
    const { turns, examined } = this.#context;
    const found: [Item, StoredDocument][] = [];
    for (let bytes = 0; found.length < limit && bytes < BATCH_BYTES_MAX;) {
      const item = items.next().value;
      if (item === undefined) break;
      if (this.#filter?.mayKeep(item.id) === false) continue;
      const read = this.#search.packed.documentOf(item.id);
      const document = read instanceof Promise ? await read : read;
      if (document === undefined) throw this.#damaged(item.id);
      found.push([item, document]);
      bytes += document.data.length;
    }
    examined.documentsExamined += found.length;
    await turns.wait();
    if (found.length === 0) return undefined;
    if (this.#filter === undefined) return found;
    const kept = new Set(await this.#filter.keep(found.map(([, document]) => document)));
    return found.filter(([, document]) => kept.has(document));
  }

  async #countKept(limit: number): Promise<number> {
    const { searcher, query } = this.#search;
    let total = 0;
    for await (const batch of searcher.all(query)) {
      total += (await this.#kept(batch)).length;
      if (total >= limit) return limit;
    }
    return total;
  }

  /** It looks at every match, so its count is exact. */
  async #facets(facets: readonly Facet[]): Promise<DocumentValue> {
    const { stage, translation, query, queryOfFacet } = this.#search;
    const wider = widerFacetsOf(stage, translation);
    const results = new Map<string, DocumentValue>(facets.map(({ name }) => [name, null]));
    const others = facets.filter((facet) => !wider.includes(facet));
    const total = await this.#countFacets(query, others, results);
    for (const facet of wider) {
      await this.#context.turns.wait();
      await this.#countFacets(queryOfFacet(facet.name), [facet], results);
    }
    return { count: { [stage.count.type]: new Long(total) }, facet: documentOf([...results]) };
  }

  /** Puts the buckets of each facet into `results`. @returns The number of matches. */
  async #countFacets(
    query: Query,
    facets: readonly Facet[],
    results: Map<string, DocumentValue>,
  ): Promise<number> {
    const { searcher } = this.#search;
    const { turns } = this.#context;
    const counters = facets.map(counterOf);
    const values = facets.map(({ path }) => VALUE + path);
    let total = 0;
    for await (const batch of searcher.all(query, { values })) {
      const kept = await this.#kept(batch);
      total += kept.length;
      for (const [at, counter] of counters.entries())
        for (const match of kept) counter.add(match.values[at]!);
      await turns.wait();
    }
    for (const [at, { name }] of facets.entries())
      results.set(name, { buckets: await counters[at]!.buckets(turns) });
    return total;
  }

  /** The matches that the filter keeps. */
  async #kept(batch: readonly Match[]): Promise<readonly Match[]> {
    const filter = this.#filter;
    if (filter === undefined) return batch;
    const kept: Match[] = [];
    const rest = batch.values();
    while (!filter.knowsIds) {
      const found = await this.#read(rest, BATCH_DOCUMENTS_MAX);
      if (found === undefined) break;
      for (const [match] of found) kept.push(match);
    }
    for (const match of rest) if (filter.mayKeep(match.id)) kept.push(match);
    return kept;
  }

  async #complete(completion: Completion): Promise<DocumentValue> {
    const completions = new Completions(completion);
    const add = (values: DocumentValues): Promise<void> =>
      completions.add(values, this.#search.translation.searchedIn(values), this.#context.turns);
    while (this.#missing > 0) {
      const found = await this.#nextFound();
      if (found === undefined) break;
      for (const [, document] of found) await this.#withValues(document, add);
    }
    return completions.result();
  }

  #withValues<T>(document: StoredDocument, use: (values: DocumentValues) => Promise<T>): Soon<T> {
    const { index } = this.#search.translation;
    const { turns, sortSpace } = this.#context;
    return withIndexedMembers(
      document,
      namesOf([index]),
      { turns, decoding: sortSpace.decoding },
      (members) => use(new DocumentValues(index.mappings.root, members)),
    );
  }

  #metaOf(place: Place, searchHighlights: DocumentValue | undefined): DocumentMeta {
    const searchScore = place.score;
    const { stage, tokens } = this.#search;
    const givesToken = this.#context.metaNames.has("searchSequenceToken");
    return {
      searchScore,
      ...(searchHighlights !== undefined && { searchHighlights }),
      ...(givesToken && { searchSequenceToken: tokens!.tokenOf(place) }),
      ...(stage.hasScoreDetails && {
        searchScoreDetails: {
          value: asDouble(searchScore)!,
          description: shapeOf(this.#search.query),
          details: [],
        },
      }),
    };
  }

  #damaged(id: Uint8Array): Error {
    const message =
      `the search index ${showValue(this.#search.translation.index.name)} refers to a document that does not ` +
      `exist (key ${toHex(id)}); drop the index and create it again`;
    return queryError("QUERY_DAMAGED_ROW", message);
  }
}

/** A query much as Lucene prints it, but without its terms: explanations reach logs. */
function shapeOf(query: Query): string {
  if ("field" in query) return `${query.type}(${query.field})`;
  if (query.type === "eachField") return `eachField(${shapeOf(query.query)})`;
  if (query.type === "boost") return `${shapeOf(query.query)}^${query.boost}`;
  if (query.type === "constant") return `${shapeOf(query.query)}^=${query.score}`;
  if (query.type === "disMax") return `(${query.queries.map(shapeOf).join(" | ")})`;
  if (query.type !== "boolean") return query.type;
  const signs = { must: "+", filter: "#", should: "", mustNot: "-" } as const;
  const clauses = Object.entries(signs).flatMap(([name, sign]) =>
    (query[name as keyof typeof signs] ?? []).map((each) => sign + shapeOf(each)),
  );
  return `(${clauses.join(" ")})${query.minimumShouldMatch ? `~${query.minimumShouldMatch}` : ""}`;
}
