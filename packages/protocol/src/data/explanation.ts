/** How a query was executed. See docs/plans.md. */
export interface Explanation extends IndexAdvice {
  /** The plan that was used. */
  readonly plan: PlanDescription;
  /** The alternative plans that were considered. */
  readonly rejectedPlans: readonly PlanDescription[];
  /** Whether the plan was reused from an earlier query of the same shape. */
  readonly isCached: boolean;
  /** The number of index entries that were read. */
  readonly keysExamined: number;
  /** The number of documents that were read. */
  readonly documentsExamined: number;
  /** The number of documents in the result. */
  readonly documentsReturned: number;
  /**
   * How many buckets of a time series were read, and how many in the key range were skipped because
   * their minimum and maximum values could not match the filter.
   */
  readonly buckets?: { readonly read: number; readonly skipped: number } | undefined;
  /** The time spent in the database, excluding the network. */
  readonly timeMs: number;
}

/**
 * A suggested index, which would have let a query examine or sort fewer documents. The advice is
 * empty if the collection already has that index, or if no index can help.
 */
export interface IndexAdvice {
  /** The fields of the suggested index, as `createIndex` takes them. */
  readonly suggestedIndex?: Readonly<Record<string, 1 | -1>> | undefined;
  /** The indexes that the other branches of an `$or` also need. */
  readonly furtherIndexes?: readonly Readonly<Record<string, 1 | -1>>[] | undefined;
  /** The option `collation` that these indexes need. */
  readonly suggestedCollation?: Readonly<Record<string, unknown>> | undefined;
}

/** How a pipeline was executed. See docs/aggregation.md. */
export interface PipelineExplanation {
  /**
   * The query that the leading stages were turned into, or the search of the first stage. Absent if
   * the pipeline begins with `$documents` or a fusion stage.
   */
  readonly query?: Explanation;
  /** The stages that ran after `query`. */
  readonly stages: readonly StageExplanation[];
  /** The number of documents in the result. */
  readonly documentsReturned: number;
  /** The time spent in the database, excluding the network. */
  readonly timeMs: number;
}

/** How one stage of a pipeline was executed. */
export interface StageExplanation {
  /** The name of the stage, such as `$group`. */
  readonly name: string;
  /** The number of documents that the stage produced. */
  readonly documentsReturned: number;
  /**
   * How the stage was executed. A join uses `index`, `hash` or `scan`. `count` means that the query
   * itself computed the result of a `$group` or `$count`.
   */
  readonly method?: "index" | "hash" | "scan" | "count";
  /** The number of index entries read by all queries in a stage that reads another collection. */
  readonly keysExamined?: number;
  /** The number of documents read by all queries in a stage that reads another collection. */
  readonly documentsExamined?: number;
  /** The index that a search stage used, with details of how it was searched. */
  readonly search?: { readonly index: string } & Readonly<
    Record<string, string | number | boolean>
  >;
  /** Set if the stage's groups did not fit in memory, and were sorted instead. */
  readonly hasSpilled?: true;
}

/** A plan for finding the documents of a query. */
export interface PlanDescription {
  /**
   * How the plan finds documents. `scan` reads every document, `id` looks documents up by `_id`,
   * `index` reads one index, `union` reads one index for each branch of an `$or`, and
   * `intersection` keeps the documents that two indexes both find.
   */
  readonly type: "scan" | "id" | "index" | "union" | "intersection";
  /** The indexes that the plan reads. The list is empty for a scan. */
  readonly reads: readonly IndexRead[];
  /** Whether the index entries hold every field that the query needs. */
  readonly isCovered: boolean;
  /**
   * Whether the filter is tested on each document read, because the index bounds alone cannot
   * determine whether a document matches.
   */
  readonly filtersDocuments: boolean;
  /** Whether documents are sorted after they are read. */
  readonly sortsDocuments: boolean;
  /**
   * Set for a union whose indexes each provide the sort order, so that their results are merged.
   */
  readonly isMerged?: boolean | undefined;
  /** The estimated number of index entries or documents within the bounds, ignoring the limit. */
  readonly estimatedRows: number;
}

/** How a plan reads one index. */
export interface IndexRead {
  /** The name of the index. */
  readonly index: string;
  /** The bounds on each field: `all`, or a count such as `1 value` or `2 ranges`. */
  readonly bounds: Readonly<Record<string, string>>;
  /** Whether the index is read backwards. */
  readonly isReverse: boolean;
}

/** The bounds of a read for people, such as `city: 1 value, age: 2 ranges`. */
export function describeBounds({ bounds }: IndexRead): string {
  return listOf(bounds);
}

/** The index of a search and how it has answered, for people: `default (method: exact)`. */
export function describeSearch({
  index,
  ...facts
}: NonNullable<StageExplanation["search"]>): string {
  const list = listOf(facts);
  return list === "" ? index : `${index} (${list})`;
}

function listOf(members: Readonly<Record<string, string | number | boolean>>): string {
  return Object.entries(members)
    .map(([name, value]) => `${name}: ${value}`)
    .join(", ");
}
