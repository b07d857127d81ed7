import type { Visibility } from "../postings/visibility.ts";
import type { Query } from "./query.ts";

/** Searches an index and its pending documents as of one moment. It holds nothing that must be closed. */
export interface Searcher {
  readonly documentCount: number;
  /** What this searcher has done so far. */
  readonly work: Readonly<SearchWork>;

  /**
   * The best matches: by falling score, and by rising number among equal scores. It skips blocks that cannot hold one.
   *
   * @throws {KvsError} `SEARCH_TOO_MANY_TERMS`, `SEARCH_TOO_MANY_CLAUSES`, `SEARCH_DAMAGED_INDEX`, as do the other methods.
   */
  top(query: Query, options: TopOptions): Promise<Hit[]>;

  /** As `top`, but by rising id among equal scores. That order stays when documents are written again, and costs a further pass where many tie. */
  topById(query: Query, options: TopByIdOptions): Promise<Hit[]>;

  /** From now on only the documents with these ids match, with the scores that they had. The work of a search then follows their number. */
  restrictTo(ids: readonly Uint8Array[]): Promise<void>;

  /**
   * A searcher whose matches, scores and errors depend only on the visible documents. It tests only documents that have terms
   * of its queries, and scores by the statistics of visible-statistics.ts, with the sample of its first scored query. Its
   * `documentCount` and its `work` include hidden documents.
   */
  visibleTo(visibility: Visibility): Searcher;

  /** The number of matches, or `limit` if there are more. */
  count(query: Query, limit?: number): Promise<number>;

  /** Every match by rising number, some at a time. */
  all(query: Query, options?: AllOptions): AsyncGenerator<Match[], void, undefined>;

  /** The terms of a field that begin with a prefix, the most frequent first. */
  complete(field: string, prefix: string, limit: number): Promise<TermCount[]>;

  /** The names of the fields that begin with a prefix, in order, up to `limit`. */
  fields(prefix?: string, limit?: number): Promise<string[]>;

  /** For highlights: tells whether a term of a field is one that the query looks for outside `mustNot`. */
  termsOf(query: Query): Promise<(field: string, term: string) => boolean>;
}

export interface Rank {
  /** A 32-bit float. */
  readonly score: number;
  /** Numbers rise in the order in which documents were last written. That of a pending document may change when it is packed. */
  readonly number: number;
}

export interface Hit extends Rank {
  readonly id: Uint8Array;
}

export interface Match extends Hit {
  /** For each name of `AllOptions.values`, the values of that field; none if the document lacks it. */
  readonly values: readonly (readonly Uint8Array[])[];
}

export interface TopOptions {
  readonly limit: number;
  /** Only matches that rank behind this one are given. */
  readonly after?: Rank | undefined;
}

export interface TopByIdOptions {
  readonly limit: number;
  /** Only matches that rank behind this score and id are given. No document needs to have them. */
  readonly after?: Pick<Hit, "score" | "id"> | undefined;
}

export interface AllOptions {
  /** Without it, every score is 0. */
  readonly scores?: boolean | undefined;
  /** The fields whose values are wanted. */
  readonly values?: readonly string[] | undefined;
}

export interface TermCount {
  readonly term: string;
  /** The documents that have it. */
  readonly count: number;
}

export interface SearchWork {
  /** Rows that were not in the cache. */
  rowsRead: number;
  /** Blocks of up to 128 postings. */
  blocksDecoded: number;
  documentsScored: number;
}
