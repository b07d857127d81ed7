/** Checks the options of `collection.search`, and translates them to stages of pipelines. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  toPlain,
} from "@kvs/codec/internal";
import {
  type CompleteOptions,
  type FacetOptions,
  KnownOptions,
  type SearchQuery,
  badArgument,
  checkFlag,
  checkInteger,
  describeGiven,
  sortPairs,
} from "@kvs/protocol/internal";
import type { GivenStage } from "../aggregate/stage.ts";

/** Options as they were sent: exact values of any type. */
export type Given<Options> = { readonly [Name in keyof Options]?: DocumentValue };

/**
 * The position that error messages give for every stage. The user wrote no pipeline, so search.ts removes it from them.
 */
export const PLACE = "search";

/** The most hits on one page. It is bounded because a client gathers them all in one array. */
const LIMIT_MAX = 10_000;
const NEAREST_DEFAULT = 100;
const NEAREST_MAX = 10_000;
/** The most results of `$vectorSearch`. */
const RANKED_MAX = 100_000;

const SHARED = {
  filter: true,
  limit: true,
  fields: true,
  index: true,
  collation: true,
  maxTimeMS: true,
  comment: true,
} as const;

const SEARCH_OPTIONS = new KnownOptions<Given<SearchQuery>>(
  "search",
  {
    text: true,
    vector: true,
    ...SHARED,
    skip: true,
    sort: true,
    projection: true,
    total: true,
    facets: true,
    highlight: true,
    syntax: true,
    match: true,
    fuzzy: true,
    prefix: true,
    vectorIndex: true,
    vectorField: true,
    nearest: true,
    exhaustive: true,
    weights: true,
  },
  (name) => (/^(?:q|query|words)$/u.test(name) ? 'pass the search words as "text"' : undefined),
);
const COMPLETE_OPTIONS = new KnownOptions<Given<CompleteOptions>>("complete", {
  ...SHARED,
  whole: true,
});
const FACET_OPTIONS = new KnownOptions<Given<FacetOptions>>("a facet", {
  limit: true,
  boundaries: true,
});
const WEIGHTS = new KnownOptions<Given<{ text: 0; vector: 0 }>>("weights", {
  text: true,
  vector: true,
});

/**
 * One part of the ranking of all hits. Its documents rank after those of the earlier parts. It may repeat documents of
 * those parts, and the reader skips them.
 */
export interface RankingPart {
  readonly stages: readonly GivenStage[];
  /** If fewer hits than this are known after the part, the matches are exhausted, and later parts need not run. */
  readonly size: number;
}

/** One search. Its constructor throws `BAD_OPTION`; the stages check the rest when they are compiled. */
export class SearchPlan {
  /** `undefined` for a blank text. */
  readonly text: string | undefined;
  readonly hasVector: boolean;
  readonly skip: number;
  readonly limit: number;
  /**
   * How many nearest documents count as matches of the vector. It does not depend on `skip`, so all pages have the same
   * matches.
   */
  readonly nearest: number;
  readonly sort: readonly (readonly [path: string, direction: DocumentValue])[];
  readonly wantsTotal: boolean;
  readonly wantsHighlights: boolean;
  /** The facets in the form that `$search` takes, each with its path. */
  readonly facets: readonly (readonly [path: string, facet: AnyDocument])[];
  readonly #given: Given<SearchQuery>;

  constructor(options: Given<SearchQuery>) {
    const given = SEARCH_OPTIONS.read(options);
    const { text, vector, highlight = false } = given;
    if (text === undefined && vector === undefined)
      throw badArgument("text", 'search requires text, a vector or both, such as search("words")');
    checkOptions(given);
    this.#given = given;
    this.text = textOf("text", text)?.trim() === "" ? undefined : (text as string | undefined);
    this.hasVector = vector !== undefined;
    this.skip = integerOf("skip", given.skip, 0) ?? 0;
    this.limit = integerOf("limit", given.limit, 0, LIMIT_MAX) ?? 10;
    const nearest = integerOf("nearest", given.nearest, 1, NEAREST_MAX) ?? NEAREST_DEFAULT;
    this.nearest = Math.max(nearest, this.limit);
    if (this.hasVector) checkInteger("skip plus limit", this.skip + this.limit, 0, RANKED_MAX);
    this.sort = sortPairs(given.sort ?? {});
    this.wantsTotal = given.total === true;
    this.wantsHighlights = highlight !== false;
    this.facets = facetsOf(given.facets ?? []);
  }

  /** The stage that finds what the filter matches, for a search with neither words nor a vector. */
  filterStage(): GivenStage {
    return stageOf("$match", this.#given.filter ?? {});
  }

  /**
   * @param more Further members of the operand of `$search`. If it has `facet`, the search operator is nested within
   *   that.
   */
  textStage(more: { readonly [name: string]: DocumentValue | undefined } = {}): GivenStage {
    const { index, filter, highlight } = this.#given;
    const { facet, ...others } = more;
    const operator = this.#operator();
    return stageOf("$search", {
      index,
      filter,
      ...(facet === undefined ? operator : { facet: { operator, facets: facet } }),
      highlight: this.wantsHighlights ? present({ path: pathsOf(highlight) }) : undefined,
      ...others,
    });
  }

  vectorStage(limit: number): GivenStage {
    const { text, index, vectorIndex, vectorField, vector, filter, exhaustive } = this.#given;
    return stageOf("$vectorSearch", {
      index: vectorIndex ?? (text === undefined ? index : undefined),
      filter,
      path: vectorField,
      queryVector: vector,
      limit,
      exact: exhaustive,
    });
  }

  /**
   * The stage that fuses the rankings by words and by vector. A sort applies to all matches, so with a sort the ranking
   * by words is not cut off at `nearest`.
   */
  fusionStage(): GivenStage {
    const cut = this.sort.length > 0 ? [] : [stageOf("$limit", this.nearest)];
    const [text, vector] = [[this.textStage(), ...cut], [this.vectorStage(this.nearest)]].map(
      (stages) => stages.map(({ name, operand }) => ({ [name]: operand })),
    );
    return stageOf("$rankFusion", {
      input: { pipelines: { text, vector } },
      combination: { weights: this.#given.weights ?? {} },
    });
  }

  /**
   * Returns the parts that rank the first `end` hits of a search that has a vector and no sort. `end` decides only
   * where the ranking is cut off, never its order. If a later page fused longer rankings, it would get another order,
   * and would repeat or lose hits of the page before it.
   *
   * With words, the fused hits come first, and the remaining matches of the words follow. With a vector alone, the
   * search is repeated for twice as many documents each time. One large search would not do: it is approximate, so it
   * may find nearer documents that the smaller search of an earlier page missed.
   */
  rankingParts(end: number): RankingPart[] {
    const cut = stageOf("$limit", end);
    if (this.text !== undefined) {
      return [
        { stages: [this.fusionStage(), cut], size: this.nearest },
        { stages: [this.textStage(), cut, stageOf("$score", { score: 0 })], size: end },
      ];
    }
    const { nearest, exhaustive } = this.#given;
    const sizes = [exhaustive === true ? end : nearest === undefined ? this.limit : this.nearest];
    while (sizes.at(-1)! < end) sizes.push(Math.min(2 * sizes.at(-1)!, RANKED_MAX));
    return sizes.map((size) => ({ stages: [this.vectorStage(size), cut], size }));
  }

  #operator(): Readonly<Record<string, DocumentValue>> {
    const { fields, syntax, match, fuzzy, prefix } = this.#given;
    const query = this.text;
    if (syntax === "lucene") {
      const defaultOperator = match === "all" ? "and" : "or";
      return { queryString: present({ query, defaultPath: fields, defaultOperator }) };
    }
    // Next to a vector the words are often a whole question, and few documents have them all.
    const matchCriteria = match ?? (this.hasVector ? "any" : "all");
    return { searchBox: present({ query, path: fields, matchCriteria, fuzzy, prefix }) };
  }
}

/** The stage that completes a text. @throws {KvsError} `BAD_OPTION`. */
export function completionStage(typed: DocumentValue, options: Given<CompleteOptions>): GivenStage {
  const given = COMPLETE_OPTIONS.read(options);
  const { index, filter, fields, whole } = given;
  checkOptions(given);
  checkFlag("whole", whole);
  const limit = integerOf("limit", given.limit, 1, 100);
  const complete = present({ query: textOf("text", typed), path: fields, limit, whole });
  return stageOf("$searchMeta", { index, filter, complete });
}

export function stageOf(
  name: string,
  operand: DocumentValue | { readonly [name: string]: DocumentValue | undefined },
): GivenStage {
  return { name, operand: isDocument(operand) ? present(operand) : operand, at: PLACE };
}

/** Returns a document of those members that are not `undefined`. */
function present(members: object): AnyDocument {
  return documentOf(entriesOf(members as AnyDocument));
}

/**
 * Checks the options that the plan only passes on. The stages would refuse bad values too, but their messages would use
 * the names of Atlas Search, which the user did not write.
 */
function checkOptions(given: Given<SearchQuery>): void {
  for (const name of ["total", "fuzzy", "prefix", "exhaustive"] as const)
    checkFlag(name, given[name]);
  for (const name of ["index", "vectorIndex", "vectorField"] as const) textOf(name, given[name]);
  checkChoice("syntax", given.syntax, ["simple", "lucene"]);
  checkChoice("match", given.match, ["all", "any"]);
  checkPaths("fields", given.fields);
  checkPaths("highlight", pathsOf(given.highlight));
  if (given.filter !== undefined && "$text" in membersOf("filter", given.filter))
    throw badArgument(
      "filter",
      'the filter of a search cannot contain $text; pass the search words as "text"',
    );
  if (given.weights !== undefined) WEIGHTS.read(membersOf("weights", given.weights));
  if (given.syntax === "lucene" && (given.fuzzy === true || given.prefix === true))
    throw badArgument(
      "syntax",
      '"fuzzy" and "prefix" cannot be used with Lucene syntax; write word~ or word* instead',
    );
}

function facetsOf(given: DocumentValue): SearchPlan["facets"] {
  const isList = Array.isArray(given);
  if (isList && given.length > 0) checkPaths("facets", given);
  if (!isList && !isDocument(given))
    throw wrong("facets", 'an array of fields such as ["genre"]', given);
  const listed = isList
    ? Array.from(new Set(given as string[]), (path) => [path, {}] as const)
    : entriesOf(given);
  return listed.map(([path, options]) => {
    const { limit, boundaries } = FACET_OPTIONS.read(membersOf(`the facet ${path}`, options));
    if (limit !== undefined && boundaries !== undefined)
      throw badArgument("facets", 'a facet can have "limit" or "boundaries", but not both');
    const numBuckets = integerOf("the limit of a facet", limit, 1, 1000);
    return [path, present({ path, numBuckets, boundaries })];
  });
}

function pathsOf(highlight: DocumentValue | undefined): DocumentValue | undefined {
  return typeof highlight === "boolean" ? undefined : highlight;
}

function checkPaths(name: string, given: DocumentValue | undefined): void {
  const paths = Array.isArray(given) ? given : [given ?? ""];
  if (given === null || paths.length === 0 || !paths.every((path) => typeof path === "string"))
    throw wrong(name, "a field name or an array of field names", given);
}

function checkChoice(name: string, given: DocumentValue | undefined, choices: string[]): void {
  if (given !== undefined && !choices.includes(given as string))
    throw wrong(name, choices.map((each) => `"${each}"`).join(" or "), given);
}

function textOf(name: string, given: DocumentValue | undefined): string | undefined {
  if (given === undefined || typeof given === "string") return given;
  throw wrong(name, "a text", given);
}

function integerOf(
  name: string,
  given: DocumentValue | undefined,
  min: number,
  max?: number,
): number | undefined {
  const value = given === undefined ? given : (toPlain(given) as number);
  checkInteger(name, value, min, max);
  return value;
}

function membersOf(name: string, given: DocumentValue): Record<string, DocumentValue> {
  if (isDocument(given)) return Object.fromEntries(entriesOf(given));
  throw wrong(name, "an object", given);
}

function wrong(name: string, wanted: string, given: unknown): Error {
  return badArgument(name, `${name} must be ${wanted}, but got ${describeGiven(given)}`);
}
