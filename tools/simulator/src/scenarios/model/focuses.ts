/** The scenarios that run the model. They differ in the collections and features that they draw, and in the races beside it. */
import { type Workload } from "../cluster/workload.ts";
import { ChangingIndexes } from "../documents/workloads/changing-indexes.ts";
import { ExpiringDocuments } from "../documents/workloads/expiring-documents.ts";
import { UniqueBuilds } from "../documents/workloads/unique-builds.ts";
import { RacedSeats } from "../documents/workloads/raced-seats.ts";
import { SharedPoints } from "../documents/workloads/shared-points.ts";
import { SharedTallies } from "../documents/workloads/shared-tallies.ts";
import { TailedLogs } from "../documents/workloads/tailed-logs.ts";

export interface Focus {
  /** One line for `--scenario list`. */
  readonly description: string;
  /** The kinds of collections, by name. The first collection has the first. Default: all in turn, from one that the seed picks. */
  readonly kinds?: readonly string[];
  /** The features that every collection has, if its kind allows them. */
  readonly features: readonly string[];
  /** The chance of each other feature. */
  readonly otherShare: number;
  /** Features that no collection has. */
  readonly without?: readonly string[];
  /** Whether the first collection, unless it is crowded, has a twin of the same name in a second database. */
  readonly hasTwin?: boolean;
  /** The steps of all clients in an embedded run, if they are more than usual because most are races. */
  readonly steps?: number;
  /** The states that every run must reach. */
  readonly required: readonly string[];
  /** Workloads in which clients race for the same documents, so that no exact model holds. Each has invariants of its own. */
  races?(): Workload[];
}

export type FocusName =
  | "model"
  | "documents"
  | "search"
  | "capped"
  | "series"
  | "geo"
  | "past"
  | "live";

const INDEXED = ["ordinary", "crowded", "collated", "insertion order", "capped", "validated"];

export const FOCUSES: Readonly<Record<FocusName, Focus>> = {
  model: {
    description: "every feature of collections together, beside a plain model",
    features: [],
    otherShare: 0.55,
    hasTwin: true,
    required: [
      "transaction",
      "conflict",
      "find outside transactions",
      "pipeline outside transactions",
    ],
  },
  documents: {
    description: "writes of documents, and indexes that are built and dropped",
    kinds: ["crowded", ...INDEXED],
    features: ["mixed values", "wildcard", "unique keys", "keys", "catalog"],
    otherShare: 0,
    steps: 300,
    required: ["transaction", "built index", "find in a transaction"],
    races: () => [
      new SharedTallies(),
      new RacedSeats(),
      new ExpiringDocuments(),
      new ChangingIndexes(),
      new UniqueBuilds(),
    ],
  },
  search: {
    description: "search and vector indexes that are packed, merged, built and replaced",
    kinds: ["ordinary", "crowded", ...INDEXED],
    features: ["search", "vectors"],
    otherShare: 0.2,
    required: ["$search", "vector search"].flatMap((name) => [
      `${name} outside transactions`,
      `${name} in a transaction`,
    ]),
  },
  capped: {
    description: "insertion order, evictions and tailable cursors",
    kinds: ["capped", "capped", "capped", "insertion order"],
    features: [],
    otherShare: 0.2,
    required: ["tail"],
    races: () => [new TailedLogs()],
  },
  series: {
    description: "time series that are written and packed, and their feeds",
    kinds: ["time series", "time series", "crowded time series"],
    features: ["feeds"],
    otherShare: 0.3,
    required: ["packed points", "feed", "pipeline outside transactions"],
    races: () => [new SharedPoints()],
  },
  geo: {
    description: "geospatial indexes that are built and dropped",
    kinds: INDEXED,
    features: ["geo"],
    otherShare: 0.15,
    required: ["near outside transactions", "region outside transactions", "near in a transaction"],
  },
  past: {
    description: "every read of the past, while each process keeps another window of history",
    features: ["past", "keys", "catalog"],
    otherShare: 0.3,
    hasTwin: true,
    required: ["past"],
  },
  live: {
    description: "live queries with slow readers on every node",
    kinds: INDEXED,
    features: ["live", "mixed values"],
    // The change log would double the traffic between regions, which those runs measure.
    without: ["feeds"],
    otherShare: 0.15,
    hasTwin: true,
    required: ["live", "live document entered", "live document left"],
  },
};
