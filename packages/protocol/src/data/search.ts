/** What `collection.search` and `collection.complete` take and give: docs/search.md and docs/vectors.md. */
import type { FindQuery } from "./query-spelling.ts";

/**
 * A search by words, by a vector, or by both. With both, the two rankings are merged by reciprocal
 * rank fusion.
 */
export interface SearchQuery extends SearchOptions {
  /**
   * The words that a user has typed. A blank string is ignored, so that only the vector and the
   * filter apply.
   */
  readonly text?: string;
}

export interface SearchOptions extends Pick<
  FindQuery,
  "projection" | "collation" | "maxTimeMS" | "comment"
> {
  /**
   * An embedding to search for. The documents closest to it count as matches, and the option
   * `nearest` sets how many.
   */
  readonly vector?: readonly number[] | Float32Array;
  /**
   * Restricts the matches with a filter on any fields, as in `find`. It applies before `limit`, and
   * also to `total` and `facets`.
   */
  readonly filter?: object;
  /**
   * The maximum number of hits, from 0 to 10,000. A limit of 0 returns only counts. Default: 10.
   */
  readonly limit?: number;
  /** Skips this many hits. Default: 0. */
  readonly skip?: number;
  /** Sorts all matches by fields. The score breaks ties. Default: the best score first. */
  readonly sort?: FindQuery["sort"];
  /** Counts all matches. Default: false, because the best hits are found without visiting every match. */
  readonly total?: boolean;
  /** Counts all matches by the values of these fields: `["genre"]`, or `{ year: { boundaries: [1900, 2000, 2100] } }`. */
  readonly facets?: readonly string[] | Readonly<Record<string, FacetOptions>>;
  /**
   * Adds the matching passages to each hit: from all searched fields, or only from the named ones.
   * Default: false.
   */
  readonly highlight?: boolean | string | readonly string[];
  /** The fields to search. Default: all text fields of the index, with their weights. */
  readonly fields?: string | readonly string[];
  /**
   * The query syntax. `simple` supports `"phrases"`, `-excluded` words, `OR` and `prefixes*`, and
   * accepts any string without an error. `lucene` is Lucene's query syntax. Default: `simple`.
   */
  readonly syntax?: "simple" | "lucene";
  /**
   * Whether a document must contain all the words, or any of them. Default: `all`, but `any` with a
   * vector or in Lucene's syntax.
   */
  readonly match?: "all" | "any";
  /** Also finds words with one or two typos. Only for the simple syntax. Default: false. */
  readonly fuzzy?: boolean;
  /**
   * Treats the last word as a prefix, to search while the user types. Only for the simple syntax.
   * Default: false.
   */
  readonly prefix?: boolean;
  /**
   * The name of the search index, or of the vector index in a search without `text`. Default: the
   * index named `default`, or the only one.
   */
  readonly index?: string;
  /** The name of the vector index. Default: chosen as for `index`. */
  readonly vectorIndex?: string;
  /** The field that holds the vectors. Default: the index's only vector field. */
  readonly vectorField?: string;
  /**
   * How many nearest documents count as matches, and how many hits of each ranking are merged. A
   * vector-only search sorts or counts only these documents. Default: 100. The value is raised to
   * `limit` if that is greater, but `skip` does not affect it.
   */
  readonly nearest?: number;
  /** Compares the vector with every document, so the result is not approximate. Default: false. */
  readonly exhaustive?: boolean;
  /** How much each ranking counts when you search by both text and vector. Default: 1 each. */
  readonly weights?: { readonly text?: number; readonly vector?: number };
}

/**
 * Options for a facet, which counts matches by a field's most frequent values, or by ranges of
 * numbers or dates.
 */
export interface FacetOptions {
  /** The maximum number of values to return, up to 1,000. Default: 10. */
  readonly limit?: number;
  /**
   * Counts by ranges with these boundaries, in ascending order. Each range includes its lower
   * boundary, which is its `value`, and excludes the next one.
   */
  readonly boundaries?: readonly number[] | readonly Date[];
}

/**
 * The result of a search. Its hits, total and facets all come from one snapshot.
 *
 * @typeParam Values The type of each facet's values.
 * @typeParam Total The value of the option `total`.
 */
export interface SearchResult<
  D,
  Values = Record<string, unknown>,
  Total extends boolean = boolean,
> {
  /** The matching documents with their scores. Without `sort`, the best match is first. */
  readonly hits: SearchHit<D>[];
  /** The number of all matches, if the option `total` asks for it. */
  readonly total: Total extends true ? number : undefined;
  /**
   * The counts for each field in the option `facets`. Values are listed most frequent first, and
   * ranges in ascending order.
   */
  readonly facets: { readonly [Path in keyof Values]: FacetBucket<Values[Path]>[] };
}

export interface SearchHit<D> {
  readonly document: D;
  /**
   * How well the document matches. Higher is better. A text search gives a BM25 score, a vector
   * search a score from 0 to 1, and a combined search the sum of the reciprocal ranks.
   */
  readonly score: number;
  /**
   * The matching passages. The list is empty without the option `highlight`, and for a hit that
   * only the vector matched.
   */
  readonly highlights: SearchHighlight[];
}

/**
 * A passage from a field, split into the matched words and the text between them. It is plain text,
 * not HTML.
 */
export interface SearchHighlight {
  readonly path: string;
  readonly score: number;
  readonly texts: { readonly value: string; readonly type: "hit" | "text" }[];
}

export interface FacetBucket<V = unknown> {
  readonly value: V;
  /** The number of matches that have this value, or a value in this range. */
  readonly count: number;
}

export interface CompleteOptions extends Pick<
  SearchOptions,
  "filter" | "fields" | "index" | "collation" | "maxTimeMS" | "comment"
> {
  /** The maximum number of completions, up to 100. Default: 10. */
  readonly limit?: number;
  /**
   * Returns whole field values, such as titles, instead of the typed text with its last word
   * completed. Default: false.
   */
  readonly whole?: boolean;
}

export interface Completion {
  readonly text: string;
  /** How many of the best matches contain this completion. */
  readonly count: number;
}

/** The search options `facets` and `total`, typed so that `SearchResult` can reflect them. */
export type Counting<Facet extends string, Total extends boolean> = {
  /** Counts all matches by the values of these fields. */
  readonly facets?: readonly Facet[] | { readonly [Path in Facet]: FacetOptions };
  /** Counts all matches. Default: false. */
  readonly total?: Total;
};

/**
 * The type of each facet's values, or `unknown` if the facet is not a top-level field of `T`. Each
 * element of an array counts as a value.
 */
export type FacetValues<T, Facet extends string> = {
  [Path in Facet]: Path extends keyof T ? NonNullable<ElementOrValue<T[Path]>> : unknown;
};

type ElementOrValue<V> = V extends readonly (infer Element)[] ? Element : V;
