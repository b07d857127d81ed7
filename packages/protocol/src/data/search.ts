/** What `collection.search` and `collection.complete` take and give: docs/search.md and docs/vectors.md. */
import type { FindQuery } from "./query-spelling.ts";

/** A search by words, by a vector, or by both. With both, the two rankings are joined by reciprocal rank fusion. */
export interface SearchQuery extends SearchOptions {
  /** What a user has typed. A blank text is no condition, so the search gives what its vector or its filter finds. */
  readonly text?: string;
}

export interface SearchOptions extends Pick<
  FindQuery,
  "projection" | "collation" | "maxTimeMS" | "comment"
> {
  /** An embedding. The search matches the `nearest` documents to it. */
  readonly vector?: readonly number[] | Float32Array;
  /** A filter as `find` takes it, on any fields. It never costs results, and `total` and `facets` respect it. */
  readonly filter?: object;
  /** How many hits to give, from 0 to 10,000. Default: 10. */
  readonly limit?: number;
  /** How many hits to leave out before them. Default: 0. */
  readonly skip?: number;
  /** Orders the matches by fields, and those with equal fields by their scores. Default: the best score first. */
  readonly sort?: FindQuery["sort"];
  /** Counts all matches. Default: false, because the best hits are found without visiting every match. */
  readonly total?: boolean;
  /** Counts all matches by the values of these fields: `["genre"]`, or `{ year: { boundaries: [1900, 2000, 2100] } }`. */
  readonly facets?: readonly string[] | Readonly<Record<string, FacetOptions>>;
  /** Gives each hit the passages in which the words stand: those of all searched fields, or of the named ones. Default: false. */
  readonly highlight?: boolean | string | readonly string[];
  /** The fields in which the words are sought. Default: all text fields of the index, with their weights. */
  readonly fields?: string | readonly string[];
  /**
   * `simple` knows `"phrases"`, `-excluded` words, `OR` and `prefixes*`, and takes any text without an error. `lucene` is
   * Lucene's query syntax. Default: `simple`.
   */
  readonly syntax?: "simple" | "lucene";
  /** Whether a document needs all words, or any of them. Default: `all`; `any` with a vector or in Lucene's syntax. */
  readonly match?: "all" | "any";
  /** Also finds words with one or two typing errors. Only the simple syntax takes it. Default: false. */
  readonly fuzzy?: boolean;
  /** Takes the last word as a prefix, for a search while the user types. Only the simple syntax takes it. Default: false. */
  readonly prefix?: boolean;
  /** The search index, or the vector index of a search without `text`. Default: the one named `default`, or the only one. */
  readonly index?: string;
  /** The vector index. Default: as for `index`. */
  readonly vectorIndex?: string;
  /** The field that holds the vectors. Default: the only one of the index. */
  readonly vectorField?: string;
  /**
   * How many documents match the vector, and how many of each ranking are joined. Default: 100. It grows to `limit`, but not with
   * `skip`. A search by a vector alone that sorts or counts has no further hits.
   */
  readonly nearest?: number;
  /** Compares the vector with every document, so the result is not approximate. Default: false. */
  readonly exhaustive?: boolean;
  /** How much each ranking counts in a search by both. Default: 1 each. */
  readonly weights?: { readonly text?: number; readonly vector?: number };
}

/** The most frequent values of a field, or ranges of its numbers or dates. */
export interface FacetOptions {
  /** How many values to give, at most 1,000. Default: 10. */
  readonly limit?: number;
  /** In ascending order. Each range includes its lower boundary, which is its `value`, and excludes the next one. */
  readonly boundaries?: readonly number[] | readonly Date[];
}

/**
 * Hits, total and facets are of one snapshot.
 *
 * @typeParam Values For each facet, the type of its values.
 * @typeParam Total The option `total`.
 */
export interface SearchResult<
  D,
  Values = Record<string, unknown>,
  Total extends boolean = boolean,
> {
  readonly hits: SearchHit<D>[];
  /** The number of all matches, if the option `total` asks for it. */
  readonly total: Total extends true ? number : undefined;
  /** For each field of the option `facets`: the most frequent value first, or the ranges in their order. */
  readonly facets: { readonly [Path in keyof Values]: FacetBucket<Values[Path]>[] };
}

export interface SearchHit<D> {
  readonly document: D;
  /** Higher is better. It is BM25 for words, from 0 to 1 for a vector, and the sum of reciprocal ranks for both. */
  readonly score: number;
  /** Empty without the option `highlight`, and for a hit that only the vector has found. */
  readonly highlights: SearchHighlight[];
}

/** A passage of a field, cut into the words that were found and the text between them. It is plain text, not HTML. */
export interface SearchHighlight {
  readonly path: string;
  readonly score: number;
  readonly texts: { readonly value: string; readonly type: "hit" | "text" }[];
}

export interface FacetBucket<V = unknown> {
  readonly value: V;
  /** The matches that have this value, or a value in this range. */
  readonly count: number;
}

export interface CompleteOptions extends Pick<
  SearchOptions,
  "filter" | "fields" | "index" | "collation" | "maxTimeMS" | "comment"
> {
  /** How many completions to give, at most 100. Default: 10. */
  readonly limit?: number;
  /** Gives whole texts of the fields, such as titles, in place of the typed text with its last word completed. Default: false. */
  readonly whole?: boolean;
}

export interface Completion {
  readonly text: string;
  /** How many of the best matches have it. */
  readonly count: number;
}

/** The options of a search with the names of its facets and its `total` as types, for `SearchResult`. */
export type Counting<Facet extends string, Total extends boolean> = {
  readonly facets?: readonly Facet[] | { readonly [Path in Facet]: FacetOptions };
  readonly total?: Total;
};

/** The types of the values of facets, as far as they name members of a document. Each element of an array is a value. */
export type FacetValues<T, Facet extends string> = {
  [Path in Facet]: Path extends keyof T ? NonNullable<ElementOrValue<T[Path]>> : unknown;
};

type ElementOrValue<V> = V extends readonly (infer Element)[] ? Element : V;
