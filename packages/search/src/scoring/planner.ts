import { assert, unreachable } from "@kvs/env/internal";
import { indexError, tooManyClauses } from "../postings/index-error.ts";
import type { SegmentView } from "../postings/index-state.ts";
import type { Loader } from "../postings/loader.ts";
import { PostingsCursor } from "../postings/postings-cursor.ts";
import { encodeText, fieldKey, termKeys } from "../postings/term-key.ts";
import { Bm25, type FieldScores } from "./bm25.ts";
import type { Dictionary, Ordinals, SimilarTerm, TermEntries } from "./dictionary.ts";
import { FieldExpansion } from "./field-expansion.ts";
import type { FixedStatistics } from "./fixed-statistics.ts";
import { clausesOf, minimumOf } from "./matches.ts";
import { PhraseCounter, PhraseScorer } from "./phrase.ts";
import type {
  BooleanQuery,
  FuzzyQuery,
  LeafQuery,
  PhraseQuery,
  Query,
  TermSetQuery,
} from "./query.ts";
import {
  AllScorer,
  AnyScorer,
  ConstantScorer,
  type Matcher,
  type Scorer,
  TermScorer,
} from "./scorers.ts";

/** The most leaves of a query. Each term of a phrase counts as one, and `eachField` as one field. */
const CLAUSES_MAX = 1024;
const DEPTH_MAX = 256;
/** The most terms that the fuzzy clauses of a query may stand for together, since each is scored by itself. */
const FUZZY_TERMS_MAX = 16_384;
/** Of the highest score of its least similar scored term, the part that a fuzzy clause gives for the terms beyond those. */
const UNSCORED_TERMS_SHARE = 0.1;
/** Greater boosts count as this one, so that no sum of scores overflows a 32-bit float. */
const BOOST_MAX = 1e30;
const UNSCORED = new Bm25(0, new Float32Array(256));

/** Makes the scorer of a query for the segment with this index, or `undefined` if nothing can match there. It reads no row. */
export type Plan = (segment: number) => Scorer | undefined;

export interface PlannerSources {
  readonly loader: Loader;
  readonly views: readonly SegmentView[];
  readonly dictionary: Dictionary;
  readonly fixed: FixedStatistics | undefined;
  scoresOf(field: string): Promise<FieldScores>;
}

/**
 * Looks up the terms of queries and their statistics. A clause that stands for many terms is expanded once, however often it is
 * planned: a search may ask for hits, then for more hits, and then for a count.
 *
 * A `boost` is the factor of all scores of a clause. If it is 0, nothing is read that only scores need.
 */
export class Planner {
  readonly #sources: PlannerSources;
  readonly #expanded = new WeakMap<TermSetQuery | FuzzyQuery, readonly Ordinals[]>();
  readonly #similar = new WeakMap<FuzzyQuery, readonly SimilarTerm[]>();
  readonly #fields: FieldExpansion;
  #fuzzyTerms = 0;

  constructor(sources: PlannerSources) {
    this.#sources = sources;
    this.#fields = new FieldExpansion(sources.dictionary, sources.loader.turns, (leaf) =>
      this.#occurs(leaf),
    );
  }

  async plan(query: Query, isScored: boolean): Promise<Plan> {
    const expanded = await this.expandFields(query);
    this.#fuzzyTerms = 0;
    return this.#plan(expanded, isScored ? 1 : 0);
  }

  /** The same query without `eachField`. */
  expandFields(query: Query): Promise<Query> {
    checkSize(query);
    return this.#fields.expand(query);
  }

  async #occurs(leaf: LeafQuery): Promise<boolean> {
    const { dictionary } = this.#sources;
    const { field } = leaf;
    if (leaf.type === "exists") return dictionary.isLive(await dictionary.find(fieldKey(field)));
    if (leaf.type === "fuzzy") return (await this.similar(leaf)).length > 0;
    if (leaf.type !== "term" && leaf.type !== "phrase")
      return dictionary.hasLive(await this.#ordinalsOf(leaf));
    for (const term of leaf.type === "term" ? [leaf.term] : leaf.terms)
      if (await dictionary.isLive(await this.#entriesOf(field, term))) return true;
    return false;
  }

  async similar(query: FuzzyQuery): Promise<readonly SimilarTerm[]> {
    const { dictionary, fixed } = this.#sources;
    const find = (each: FuzzyQuery): Promise<SimilarTerm[]> => dictionary.similar(each);
    const terms = this.#similar.get(query) ?? (await (fixed?.termsOf(query, find) ?? find(query)));
    this.#similar.set(query, terms);
    return terms;
  }

  async #plan(query: Query, boost: number): Promise<Plan> {
    if ("field" in query) return this.#leaf(query, boost);
    assert(query.type !== "eachField", "fields are expanded before a query is planned");
    switch (query.type) {
      case "all":
        return (at) =>
          new ConstantScorer(
            { cost: this.#sources.views[at]!.info.size, seek: (target) => target },
            boost,
          );
      case "none":
        return () => undefined;
      case "boolean":
        return this.#boolean(query, boost);
      case "disMax":
        return anyOf(await this.#planEach(query.queries, boost), 1, query.tieBreaker ?? 0);
      case "boost":
        return this.#plan(query.query, boosted(boost, query.boost));
      case "constant": {
        const plan = await this.#plan(query.query, 0);
        return (at) => constant(plan(at), boosted(boost, query.score));
      }
      default:
        return unreachable(query, "query");
    }
  }

  async #planEach(queries: readonly Query[] | undefined, boost: number): Promise<Plan[]> {
    const plans: Plan[] = [];
    for (const query of queries ?? []) plans.push(await this.#plan(query, boost));
    return plans;
  }

  async #boolean(query: BooleanQuery, boost: number): Promise<Plan> {
    const minimum = minimumOf(query);
    const required = [
      ...(await this.#planEach(query.must, boost)),
      ...(await this.#planEach(query.filter, 0)),
    ];
    const needsShould = minimum > 0 || boost > 0;
    const clauses = minimum > 1 ? query.should : query.should?.flatMap(alternativesOf);
    const should = anyOf(
      needsShould ? await this.#planEach(clauses, boost) : [],
      Math.max(1, minimum),
      1,
    );
    const mustNot = anyOf(await this.#planEach(query.mustNot, 0), 1, 1);
    if (minimum > 0) required.push(should);
    return (at) => {
      const scorers = scorersOf(required, at);
      if (scorers.length < required.length) return undefined;
      const optional = minimum > 0 ? undefined : should(at);
      const excluded = mustNot(at);
      if (scorers.length === 1 && optional === undefined && excluded === undefined)
        return scorers[0];
      return new AllScorer(scorers, optional, excluded);
    };
  }

  async #leaf(query: LeafQuery, boost: number): Promise<Plan> {
    const { dictionary } = this.#sources;
    if (query.type === "term") return this.#term(query.field, query.term, boost);
    if (query.type === "phrase") return this.#phrase(query, boost);
    if (query.type === "fuzzy") return this.#fuzzy(query, boost);
    if (query.type === "exists") {
      const entries = await dictionary.find(fieldKey(query.field));
      return (at) => constant(this.#postings(entries, at), boost);
    }
    return constantPlan(await this.#ordinalsOf(query), boost);
  }

  /** @param clause The one that stands for these terms, under which their documents are kept. */
  async #ordinalsOf(
    terms: TermSetQuery,
    clause: TermSetQuery | FuzzyQuery = terms,
  ): Promise<readonly Ordinals[]> {
    const found = this.#expanded.get(clause) ?? (await this.#sources.dictionary.expand(terms));
    this.#expanded.set(clause, found);
    return found;
  }

  #entriesOf(field: string, term: string): Promise<TermEntries> {
    return this.#sources.dictionary.find(termKeys(field) + encodeText(term));
  }

  async #term(field: string, term: string, boost: number): Promise<Plan> {
    const entries = await this.#entriesOf(field, term);
    return this.#scored(entries, await this.#bm25(field, [term], [entries], boost));
  }

  async #phrase(query: PhraseQuery, boost: number): Promise<Plan> {
    const { field, terms } = query;
    if (terms.length === 0) return () => undefined;
    if (terms.length === 1) return this.#term(field, terms[0]!, boost);
    const found: TermEntries[] = [];
    for (const term of terms) found.push(await this.#entriesOf(field, term));
    const bm25 = await this.#bm25(field, terms, found, boost);
    const counter = new PhraseCounter(query);
    return (at) => {
      if (found.some((entries) => entries[at] === undefined)) return undefined;
      return new PhraseScorer(
        found.map((entries) => this.#postings(entries, at)!),
        counter,
        bm25,
        { loader: this.#sources.loader, view: this.#sources.views[at]! },
      );
    };
  }

  async #fuzzy(query: FuzzyQuery, boost: number): Promise<Plan> {
    const similar = await this.similar(query);
    const terms = similar.filter(({ isScored }) => isScored);
    if ((this.#fuzzyTerms += terms.length) > FUZZY_TERMS_MAX) {
      const message =
        `the fuzzy terms of the search match more than ${FUZZY_TERMS_MAX} indexed terms in total; ` +
        "lower maxExpansions, or search for fewer words or in fewer fields";
      throw indexError("SEARCH_TOO_MANY_TERMS", message, { limit: FUZZY_TERMS_MAX });
    }
    const bm25Of = boost === 0 ? () => UNSCORED : await this.#fuzzyScores(query, terms);
    const plans = terms.map(({ entries, similarity }) =>
      this.#scored(entries, bm25Of(boost * Math.max(0, similarity))),
    );
    const rest = similar.slice(terms.length).map(({ term }) => term);
    if (rest.length > 0) {
      const least = this.#sources.fixed?.leastSimilarityOf(query) ?? terms.at(-1)?.similarity ?? 0;
      const share = UNSCORED_TERMS_SHARE * Math.max(0, least);
      const { weight } = bm25Of(boost * share);
      const set: TermSetQuery = { type: "terms", field: query.field, terms: rest };
      plans.push(constantPlan(await this.#ordinalsOf(set, query), weight));
    }
    return anyOf(plans, 1, 1);
  }

  /** A misspelling is rarer than the word, and would score more by its own frequency. So all terms take the highest one. */
  async #fuzzyScores(
    query: FuzzyQuery,
    terms: readonly SimilarTerm[],
  ): Promise<(boost: number) => Bm25> {
    const scores = await this.#sources.scoresOf(query.field);
    const present = scores.idf(terms.reduce((most, { count }) => Math.max(most, count), 0));
    const idf = this.#sources.fixed?.rarityOf(query.field, query, present) ?? present;
    return (boost) => scores.score(boost, idf);
  }

  /** @param found The entries of each of the terms. */
  async #bm25(
    field: string,
    terms: readonly string[],
    found: readonly TermEntries[],
    boost: number,
  ): Promise<Bm25> {
    const { dictionary, fixed } = this.#sources;
    // A term of hidden documents must leave no entry in `fixed`, whose length shows in a token.
    if (boost === 0 || !(await dictionary.isLive(found[0]!))) return UNSCORED;
    const scores = await this.#sources.scoresOf(field);
    let idf = 0;
    for (const [at, term] of terms.entries()) {
      const present = scores.idf(await dictionary.count(found[at]!));
      idf += fixed?.rarityOf(field, term, present) ?? present;
    }
    return scores.score(boost, idf);
  }

  #scored(entries: TermEntries, bm25: Bm25): Plan {
    return (at) => {
      const postings = this.#postings(entries, at);
      return bm25.weight === 0 ? constant(postings, 0) : postings && new TermScorer(postings, bm25);
    };
  }

  #postings(entries: TermEntries, at: number): PostingsCursor | undefined {
    const { loader, views } = this.#sources;
    const entry = entries[at];
    return entry && new PostingsCursor(loader, views[at]!.segment).open(entry);
  }
}

function boosted(boost: number, factor: number): number {
  assert(factor >= 0, "a boost or a constant score is at least 0");
  return Math.min(boost * Math.min(factor, BOOST_MAX), BOOST_MAX);
}

function constant(matcher: Matcher | undefined, score: number): Scorer | undefined {
  return matcher && new ConstantScorer(matcher, score);
}

function constantPlan(found: readonly Ordinals[], score: number): Plan {
  return (at) => constant(found[at]!.matcher(), score);
}

function anyOf(plans: readonly Plan[], minimum: number, share: number): Plan {
  return (at) => {
    const scorers = scorersOf(plans, at);
    if (scorers.length < minimum) return undefined;
    return scorers.length === 1 ? scorers[0] : new AnyScorer(scorers, minimum, share);
  };
}

function scorersOf(plans: readonly Plan[], at: number): Scorer[] {
  const scorers: Scorer[] = [];
  for (const plan of plans) {
    const scorer = plan(at);
    if (scorer !== undefined) scorers.push(scorer);
  }
  return scorers;
}

/** The clauses whose sum a query is. In one flat list, more of them can be found not to be essential. */
function alternativesOf(query: Query): readonly Query[] {
  if (query.type === "boost") {
    return alternativesOf(query.query).map((clause) => ({ ...query, query: clause }));
  }
  if (query.type !== "boolean") return [query];
  const { should = [] } = query;
  const isSum = minimumOf(query) === 1 && clausesOf(query).length === should.length;
  return isSum ? should.flatMap(alternativesOf) : [query];
}

function checkSize(root: Query): void {
  let leaves = 0;
  const visit = (query: Query, depth: number): void => {
    const clauses = clausesOf(query);
    if (clauses.length === 0) leaves += query.type === "phrase" ? query.terms.length : 1;
    if (leaves > CLAUSES_MAX) throw tooManyClauses(CLAUSES_MAX);
    if (depth > DEPTH_MAX) {
      const message = `the clauses of the search are nested more than ${DEPTH_MAX} levels deep; reduce the nesting`;
      throw indexError("SEARCH_TOO_MANY_CLAUSES", message, { limit: DEPTH_MAX });
    }
    for (const clause of clauses) visit(clause, depth + 1);
  };
  visit(root, 0);
}
