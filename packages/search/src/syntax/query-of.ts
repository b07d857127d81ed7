/** Analyzes a parsed query for the fields that it searches. */
import { unreachable } from "@kvs/env/internal";
import { type Token, lastWordOf } from "../analysis/analyzer.ts";
import { tooManyClauses } from "../postings/index-error.ts";
import type { Query } from "../scoring/query.ts";
import type { Clause, GroupClause, LeafClause, RangeClause, WordClause } from "./clause.ts";
import {
  type TextField,
  allOf,
  alternativesOf,
  anyOf,
  phraseQuery,
  weighted,
  wildcardQuery,
  wordsOf,
} from "./text-queries.ts";

/** What the names in a query stand for. */
export interface QueryScope {
  /** The fields of text that a name stands for; those of `undefined` are the default. */
  fieldsOf(name: string | undefined): readonly TextField[];
  /** Replaces the query of a clause in one field, for example by an `eachField`. */
  queryIn?(field: TextField, query: Query): Query;
  /** Compiles a regular expression that must match a whole term. Without it, such a clause matches nothing. */
  regexpQuery?(field: string, pattern: string): Query;
  /** What else a clause matches, such as the numbers of a range. */
  otherQuery?(clause: LeafClause): Query | undefined;
}

export interface QueryOptions {
  /** Whether all terms of a word such as "e-mail" must match, or any of them. */
  readonly match: "all" | "any";
  /** Whether a word also matches with typos: one from four characters on, and two from eight. Default: false. */
  readonly typos?: boolean | undefined;
  /** The `matchesAll` of the fuzzy terms of Lucene's syntax. Default: false, as in Lucene. */
  readonly fuzzyMatchesAll?: boolean | undefined;
  /** The query is refused as soon as its words, counted once for each field, exceed this number. Default: no limit. */
  readonly termsMax?: number | undefined;
}

/** So many of the nearest terms are scored, each by itself. The others match too: they may be the only ones that a filter leaves. */
const TYPO_EXPANSIONS = 16;
/** So that a word as it was typed counts more than a rarer one that only looks like it. */
const TYPO_WEIGHT = 0.4;
/** So that "wi" ranks "wine" before the many texts that have "with". */
const STOP_WORD_WEIGHT = 0.1;

/**
 * The query of a clause. A word must be in one of its fields, so different words may be in different fields.
 * Stop words are sought only if it has no other words, and only in fields that store them.
 *
 * @throws {KvsError} `SEARCH_TOO_MANY_CLAUSES` beyond `termsMax`.
 */
export function queryOf(clause: Clause, scope: QueryScope, options: QueryOptions): Query {
  const build = (sought: Sought): Query | undefined =>
    new Builder(scope, options, sought).build(clause);
  return build("terms") ?? build("stopWords") ?? NONE;
}

type Sought = "terms" | "stopWords";

class Builder {
  readonly #scope: QueryScope;
  readonly #options: QueryOptions;
  readonly #sought: Sought;
  #termCount = 0;
  /** An excluded word is taken as it was typed. */
  #exclusions = 0;

  constructor(scope: QueryScope, options: QueryOptions, sought: Sought) {
    this.#scope = scope;
    this.#sought = sought;
    this.#options = options;
  }

  build(clause: Clause): Query | undefined {
    if (clause.type === "all") return clause;
    if (clause.type === "boost") return weighted(this.build(clause.clause), clause.boost);
    if (clause.type === "group") return this.#group(clause);
    const seeksStopWords = this.#sought === "stopWords" && this.#exclusions === 0;
    const queries = this.#scope.fieldsOf(clause.field).map((field) => {
      const query = seeksStopWords ? this.#stopWords(clause, field) : this.#leaf(clause, field);
      return query && (this.#scope.queryIn?.(field, query) ?? query);
    });
    const { termsMax = Infinity } = this.#options;
    this.#termCount += queries.filter((query) => query !== undefined).length;
    if (this.#termCount > termsMax) throw tooManyClauses(termsMax);
    return anyOf([...queries, this.#scope.otherQuery?.(clause)]);
  }

  #group(group: GroupClause): Query | undefined {
    const built = (clauses: readonly Clause[]): Query[] =>
      clauses.flatMap((clause) => this.build(clause) ?? []);
    const optional = new Set(group.must.filter((clause) => this.#isOptional(clause)));
    const must = built(group.must.filter((clause) => !optional.has(clause)));
    const should = built([...group.should, ...optional]);
    this.#exclusions++;
    const mustNot = built(group.mustNot);
    this.#exclusions--;
    if (mustNot.length === 0 && must.length === 0) return anyOf(should);
    if (mustNot.length === 0 && should.length === 0) return allOf(must);
    if (must.length + should.length > 0) return { type: "boolean", must, should, mustNot };
    const hasOnlyExclusions = group.must.length + group.should.length === 0;
    return hasOnlyExclusions ? { type: "boolean", must: [{ type: "all" }], mustNot } : undefined;
  }

  /** A word that one of its fields drops cannot be required: a document may have it in just that field. */
  #isOptional(clause: Clause): boolean {
    if (this.#sought === "stopWords") return false;
    if (clause.type === "group")
      return isOpenQuote(clause) && clause.must.every((each) => this.#isOptional(each));
    if (clause.type !== "word" && clause.type !== "phrase") return false;
    const fields = new Map(this.#scope.fieldsOf(clause.field).map((each) => [each.analyzer, each]));
    return [...fields.values()].some((field) => {
      if (clause.type === "phrase") return wordsOf(field.analyzer, clause.text).length === 0;
      const { finished, last } = partsOf(clause, field);
      return finished.length === 0 && (last === undefined || last.isOptional);
    });
  }

  #leaf(clause: LeafClause, field: TextField): Query | undefined {
    const { name, analyzer, weight } = field;
    switch (clause.type) {
      case "word":
        return weighted(this.#word(clause, field), weight);
      case "phrase":
        return phraseQuery(field, clause.text.toWellFormed(), clause.slop);
      case "fuzzy": {
        const { maxEdits } = clause;
        const term = analyzer.normalize(clause.text);
        const matchesAll = this.#options.fuzzyMatchesAll;
        return weighted({ type: "fuzzy", field: name, term, maxEdits, matchesAll }, weight);
      }
      case "wildcard":
        return wildcardQuery(field, clause.pattern);
      case "regexp":
        return weighted(this.#scope.regexpQuery?.(name, clause.pattern) ?? NONE, weight);
      case "range":
        return weighted(rangeQuery(field, clause), weight);
      case "exists":
        return { type: "exists", field: name };
      default:
        return unreachable(clause);
    }
  }

  /** Their field has no positions, so a phrase of stop words is found in any order. */
  #stopWords(
    clause: LeafClause,
    { analyzer, stopWords: field, weight }: TextField,
  ): Query | undefined {
    if (field === undefined || (clause.type !== "word" && clause.type !== "phrase"))
      return undefined;
    const queries: Query[] = [];
    analyzer.analyze(
      clause.text,
      () => undefined,
      (term) => {
        queries.push({ type: "term", field, term });
      },
    );
    return weighted(allOf(queries), weight);
  }

  #word(clause: WordClause, field: TextField): Query | undefined {
    const { finished, last } = partsOf(clause, field);
    const terms = (tokens: readonly Token[]): Query | undefined =>
      alternativesOf(
        field,
        tokens.map((each, at) =>
          // The stems of one word have the same typos.
          at > 0 && field.analyzer.isNative === true
            ? this.#exact(each, field)
            : this.#term(each, clause.text, field),
        ),
      );
    const needsAll = this.#options.match === "all" || this.#exclusions > 0;
    const queries =
      needsAll && field.analyzer.isNative === true
        ? runsOf(finished).map((run) => (run.length > 1 ? this.#run(field, run) : terms(run[0]!)))
        : finished.map(terms);
    const ending = last && anyOf([terms(last.tokens), this.#prefix(field, last.prefix, clause)]);
    if (!needsAll) return anyOf([...queries, ending]);
    if (last?.isOptional !== true) return allOf([...queries, ending]);
    const required = allOf(queries);
    if (required === undefined || ending === undefined) return required ?? ending;
    return { type: "boolean", must: [required], should: [ending] };
  }

  /** Pairs of characters make a word only if they follow each other. */
  #run({ name }: TextField, pairs: readonly (readonly Token[])[]): Query {
    return { type: "phrase", field: name, terms: pairs.map(([pair]) => pair!.term) };
  }

  #exact({ term }: Token, field: TextField): Query {
    return { type: "term", field: field.name, term };
  }

  #term(token: Token, text: string, field: TextField): Query | undefined {
    const exact = this.#exact(token, field);
    if (this.#options.typos !== true || this.#exclusions > 0) return exact;
    const word = field.analyzer.normalize(text.slice(token.start, token.end).toWellFormed());
    const maxEdits = typosOf(word);
    if (maxEdits === 0) return exact;
    const typos = inBothFields({ ...field, weight: TYPO_WEIGHT }, (each) => ({
      type: "fuzzy",
      field: each,
      term: word,
      maxEdits,
      maxExpansions: TYPO_EXPANSIONS,
      matchesAll: true,
    }));
    return anyOf([exact, typos]);
  }

  /** It is a range, because a range may cover any number of terms, and one letter begins many. */
  #prefix(field: TextField, gte: string, { isUnfinished }: WordClause): Query | undefined {
    if (!/[\p{L}\p{N}]/u.test(gte)) return undefined;
    const lt = `${gte}\u{10FFFF}`;
    const inField = (name: string): Query => ({ type: "range", field: name, gte, lt });
    const words = inBothFields({ ...field, weight: 1 }, inField);
    if (isUnfinished !== true) return words;
    const queries = [words];
    if (field.stopWords !== undefined)
      queries.push(weighted(inField(field.stopWords), STOP_WORD_WEIGHT));
    // The first character must be right, and does not count: far more words begin nearly alike than are nearly alike.
    const maxEdits = this.#options.typos === true ? typosOf(gte, 1) : 0;
    if (maxEdits > 0) {
      const near = (name: string): Query => ({
        type: "prefix",
        field: name,
        prefix: gte,
        maxEdits,
      });
      queries.push(inBothFields({ ...field, weight: TYPO_WEIGHT }, near));
    }
    return queries.length === 1 ? words : { type: "disMax", queries };
  }
}

const NONE: Query = { type: "none" };

/** How many typos a word may have. A number with another digit is another number. */
function typosOf(word: string, exactLength = 0): number {
  return /\d/u.test(word) ? 0 : Math.min(Math.floor((word.length - exactLength) / 4), 2);
}

/** Whether a group is a phrase and the word that a user is typing into it. */
function isOpenQuote({ must }: GroupClause): boolean {
  return must.some((clause) => clause.type === "word" && clause.isUnfinished === true);
}

/** The words that an analyzer finds in a clause such as "out-of-the-w". */
interface WordParts {
  readonly finished: readonly (readonly Token[])[];
  /** The word that is a prefix, if the clause has one. */
  readonly last?: {
    /** A stop word has none, and may still be a beginning: "the" of "theory". */
    readonly tokens: readonly Token[];
    /** Normalized. */
    readonly prefix: string;
    /** True if it is a stop word, or may become one that the index does not store, as the "i" of "log in". */
    readonly isOptional: boolean;
  };
}

function partsOf({ text, isPrefix, isUnfinished }: WordClause, field: TextField): WordParts {
  const { analyzer } = field;
  const finished = wordsOf(analyzer, text);
  if (isPrefix !== true) return { finished };
  const word = lastWordOf(analyzer, text);
  const tokens = finished.at(-1)?.[0]!.end === word?.end ? (finished.pop() ?? []) : [];
  const { start = 0, end = text.length } = tokens[0] ?? word ?? {};
  const prefix = analyzer.normalize(text.slice(start, end).toWellFormed());
  const isOptional = tokens.length === 0 || (isUnfinished === true && mayBeDropped(field, prefix));
  return { finished, last: { tokens, prefix, isOptional } };
}

function mayBeDropped({ analyzer, stopWords }: TextField, prefix: string): boolean {
  return stopWords === undefined && analyzer.beginsStopWord?.(prefix) === true;
}

/** Gathers the words that overlap, as the pairs of a run of characters do. */
function runsOf(words: WordParts["finished"]): WordParts["finished"][] {
  const runs: (readonly Token[])[][] = [];
  for (const [at, tokens] of words.entries()) {
    if (at > 0 && tokens[0]!.start < words[at - 1]![0]!.end) runs.at(-1)!.push(tokens);
    else runs.push([tokens]);
  }
  return runs;
}

/** Looks among the stems of a field and among its whole words. The patterns of Lucene's syntax do not, so that they rank as in Lucene. */
function inBothFields(field: TextField, make: (name: string) => Query): Query {
  const { name, unstemmed, weight } = field;
  if (unstemmed === undefined) return weighted(make(name), weight);
  return weighted({ type: "disMax", queries: [make(name), make(unstemmed)] }, weight);
}

function rangeQuery({ name, analyzer }: TextField, range: RangeClause): Query {
  const { from, to } = range;
  return {
    type: "range",
    field: name,
    ...(from !== undefined && { [range.includesFrom ? "gte" : "gt"]: analyzer.normalize(from) }),
    ...(to !== undefined && { [range.includesTo ? "lte" : "lt"]: analyzer.normalize(to) }),
  };
}
