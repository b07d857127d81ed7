/**
 * A query over terms. Nothing in it is analyzed any more: its terms are compared with those of the documents as they are.
 *
 * Scores are Lucene's. `term`, `phrase` and `fuzzy` score by BM25, and every other leaf scores 1.
 */
export type Query =
  | LeafQuery
  | EachFieldQuery
  | { readonly type: "all" }
  | { readonly type: "none" }
  | BooleanQuery
  /** Matches if one of the queries does. The score is the best score, plus `tieBreaker` (0 to 1, default 0) times the others. */
  | { readonly type: "disMax"; readonly queries: readonly Query[]; readonly tieBreaker?: number }
  /** Multiplies the score by `boost`, which is at least 0. */
  | { readonly type: "boost"; readonly query: Query; readonly boost: number }
  /** Replaces the score by `score`, which is at least 0. */
  | { readonly type: "constant"; readonly query: Query; readonly score: number };

/** A query for the terms of one field. */
export type LeafQuery =
  | { readonly type: "term"; readonly field: string; readonly term: string }
  | PhraseQuery
  | FuzzyQuery
  | TermSetQuery
  /** The documents that have the field, even without terms. */
  | { readonly type: "exists"; readonly field: string };

/** Matches if `query` does for any field whose name begins with `prefix`. The score is the sum over those fields. */
export interface EachFieldQuery {
  readonly type: "eachField";
  readonly prefix: string;
  /**
   * For each field, the rest of its name is appended to the `field` of every leaf. The query must match only documents that one
   * of its leaves matches, and must not contain another `eachField`.
   */
  readonly query: Query;
  /** The factor of the scores of the field whose name has this rest. `undefined` leaves the field out. */
  readonly weightOf: (suffix: string) => number | undefined;
}

export interface PhraseQuery {
  readonly type: "phrase";
  readonly field: string;
  readonly terms: readonly string[];
  /** Of each term, in ascending order. Default: 0, 1, 2, … A gap stands for a stop word. */
  readonly positions?: readonly number[] | undefined;
  /** How many moves may bring the terms into place; swapping two neighbours takes two. Default: 0. */
  readonly slop?: number | undefined;
}

/** Edits count code points. The matching terms score as if each were as frequent as the most frequent of them. */
export interface FuzzyQuery {
  readonly type: "fuzzy";
  readonly field: string;
  readonly term: string;
  /** 0, 1 or 2. */
  readonly maxEdits: number;
  /** So many characters at the start must be equal. Default: 0. */
  readonly prefixLength?: number | undefined;
  /** Only so many terms are searched for, the most similar ones. Default: 50. */
  readonly maxExpansions?: number | undefined;
  /**
   * Whether the terms beyond `maxExpansions` match too, with one low score for all of them. Whether a document matches then
   * does not depend on the words of other documents. Default: false.
   */
  readonly matchesAll?: boolean | undefined;
  /** Whether swapping two neighbours is one edit. Default: true. */
  readonly transpositions?: boolean | undefined;
}

/** Matches the documents that have any term of a set. Terms are ordered by their code points. */
export type TermSetQuery =
  | { readonly type: "terms"; readonly field: string; readonly terms: readonly string[] }
  /**
   * With `maxEdits`, a term's beginning may differ from `prefix` by so many edits, after the first character. Such a query may
   * cover any number of terms.
   */
  | {
      readonly type: "prefix";
      readonly field: string;
      readonly prefix: string;
      readonly maxEdits?: number | undefined;
    }
  /** `*` stands for any characters, `?` for one, and `\` makes the next character an ordinary one. */
  | { readonly type: "wildcard"; readonly field: string; readonly pattern: string }
  /** `test` is asked about each term that begins with `prefix`. */
  | {
      readonly type: "regexp";
      readonly field: string;
      readonly test: (term: string) => boolean;
      readonly prefix?: string | undefined;
    }
  /** A range may cover any number of terms. */
  | {
      readonly type: "range";
      readonly field: string;
      readonly gt?: string | undefined;
      readonly gte?: string | undefined;
      readonly lt?: string | undefined;
      readonly lte?: string | undefined;
    };

/** The score is the sum over `must` and `should`. A query that has only `mustNot`, or nothing, matches no document. */
export interface BooleanQuery {
  readonly type: "boolean";
  readonly must?: readonly Query[] | undefined;
  readonly should?: readonly Query[] | undefined;
  readonly filter?: readonly Query[] | undefined;
  readonly mustNot?: readonly Query[] | undefined;
  /** Default: 0. Without `must` and `filter`, it is at least 1. */
  readonly minimumShouldMatch?: number | undefined;
}
