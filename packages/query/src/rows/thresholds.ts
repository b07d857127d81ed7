import { type TestHooks, poolSize } from "@kvs/env/internal";

/** Sizes at which the engine goes another way to the same answer. Simulations lower them, so that few documents cross them. */
const USUAL = {
  /** The documents of a write by a filter that are evaluated together. */
  chunkDocuments: 256,
  /** The appended points that one step of a reader of a time series gives. */
  stepPoints: 1024,
  /** The open buckets of a group that wait for its full ones. */
  openBuckets: 32,
  /** What the lists that any vector search reads cost, in documents. A filter with fewer matches ranks those instead. */
  vectorListsDocuments: 100,
  /** A search by words with fewer matches reads those, and does not ask whether its filter is narrow. */
  searchMatchDocuments: 64,
  /** What the cells that any search by distance reads cost, in documents. A filter with fewer matches measures those instead. */
  nearCellsDocuments: 100,
  /** A live query with a limit holds as many documents again, and at least so many. */
  liveSpareDocuments: 16,
  /** The steps that a live query keeps: some thousand of short documents. A reader that is further behind gets the whole result. */
  liveHistoryBytes: 262_144,
  /** The rows that wait for live queries, and for each query that runs. Beyond it, queries run again. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- for isolatedDeclarations
  liveWaitingBytes: poolSize("liveCommits") as number,
  /** The recent changes that are kept for feeds. A feed that is further behind reads the change log. */
  feedKeptBytes: 8_388_608,
  /** How far the stored ceiling of a collection's document versions rises at once. Each rise takes a commit. */
  versionStep: 1_000_000,
} as const;

export type Thresholds = Readonly<Record<keyof typeof USUAL, number>>;

export function thresholdsOf(hooks?: TestHooks): Thresholds {
  const entries = Object.entries(USUAL).map(([name, usual]) => [
    name,
    hooks?.threshold?.(`query.${name}`, usual) ?? usual,
  ]);
  return Object.fromEntries(entries) as Thresholds;
}
