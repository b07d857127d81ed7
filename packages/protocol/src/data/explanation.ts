/** How a query was answered: docs/plans.md. */
export interface Explanation extends IndexAdvice {
  readonly plan: PlanDescription;
  /** The other ways that the query had. */
  readonly rejectedPlans: readonly PlanDescription[];
  /** Whether the choice was that of an earlier query of the same shape. */
  readonly isCached: boolean;
  /** Entries of indexes. */
  readonly keysExamined: number;
  readonly documentsExamined: number;
  readonly documentsReturned: number;
  /** Of a time series: the buckets that were read, and those in the range of keys that their bounds ruled out. */
  readonly buckets?: { readonly read: number; readonly skipped: number } | undefined;
  /** In the database, without the network. */
  readonly timeMs: number;
}

/** The index with which a query would have examined or sorted less. Empty if its collection has it, or no index can help. */
export interface IndexAdvice {
  /** Its fields, as `createIndex` takes them. */
  readonly suggestedIndex?: Readonly<Record<string, 1 | -1>> | undefined;
  /** Those that the other branches of an `$or` need as well. */
  readonly furtherIndexes?: readonly Readonly<Record<string, 1 | -1>>[] | undefined;
  /** The option `collation` that these indexes need. */
  readonly suggestedCollation?: Readonly<Record<string, unknown>> | undefined;
}

/** How a pipeline was answered: docs/aggregation.md. */
export interface PipelineExplanation {
  /** The query that the leading stages became, or the search of the first stage. Absent after `$documents` and fusions. */
  readonly query?: Explanation;
  /** The stages after it. */
  readonly stages: readonly StageExplanation[];
  readonly documentsReturned: number;
  /** In the database, without the network. */
  readonly timeMs: number;
}

export interface StageExplanation {
  /** Such as `$group`. */
  readonly name: string;
  readonly documentsReturned: number;
  /** Of a join, `index`, `hash` or `scan`; of a `$group` or `$count` that the query answered, `count`. */
  readonly method?: "index" | "hash" | "scan" | "count";
  /** Of a stage that reads another collection: what all queries within it have examined. */
  readonly keysExamined?: number;
  readonly documentsExamined?: number;
  /** Of a search: the name of its index, and how that has answered. */
  readonly search?: { readonly index: string } & Readonly<
    Record<string, string | number | boolean>
  >;
  /** Whether its groups did not fit in memory, and were sorted. */
  readonly hasSpilled?: true;
}

export interface PlanDescription {
  /**
   * `scan` reads every document, `id` some by their `_id`, `index` one index, `union` one for each branch of an `$or`,
   * `intersection` two that both have to have a document.
   */
  readonly type: "scan" | "id" | "index" | "union" | "intersection";
  /** Empty for a scan. */
  readonly reads: readonly IndexRead[];
  /** Whether the entries of the index have all that the query needs. */
  readonly isCovered: boolean;
  /** Whether the filter is tested on what is read, because the bounds do not decide it. */
  readonly filtersDocuments: boolean;
  /** Whether documents are sorted after they are read. */
  readonly sortsDocuments: boolean;
  /** Set for a union whose indexes each give the order of the sort, and are read side by side. */
  readonly isMerged?: boolean | undefined;
  /** Entries or documents within the bounds, whatever the limit. */
  readonly estimatedRows: number;
}

export interface IndexRead {
  /** Its name. */
  readonly index: string;
  /** By field: `all`, or a count such as `1 value` and `2 ranges`. */
  readonly bounds: Readonly<Record<string, string>>;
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
