import { contender } from "../documents/contender.ts";
import {
  openKvsEmbedded,
  openKvsServer,
  openMongodb,
  openSqliteDocuments,
} from "../documents/document-stores.ts";
import { relatedPages } from "../documents/related-pages.ts";
import * as workloads from "../documents/workloads.ts";
import { type Workload } from "../documents/workloads.ts";
import { type Measure, type Suite } from "../suite.ts";

/** These make 100,000 calls. The usual 2,500 leave much of the compiling of a write's code to the samples. */
const WARM_UPS = 40;

/** The rows that both the server and the embedded database have. Those with 64 in their name have as many callers, the others one. */
const ROWS: readonly (readonly [name: string, unit: string, Workload, warmUps?: number])[] = [
  ["get.64", "1/s", workloads.gets],
  ["equality.64", "1/s", workloads.equalities],
  ["insert.64", "1/s", workloads.inserts],
  ["insert-warmed.64", "1/s", workloads.inserts, WARM_UPS],
  ["update.64", "1/s", workloads.updates],
  ["update-warmed.64", "1/s", workloads.updates, WARM_UPS],
  ["scan", "docs/s", workloads.scans],
  ["read-all", "docs/s", workloads.readsOfAll],
  ["import", "docs/s", workloads.imports],
  ["range-sort", "1/s", workloads.rangeSorts],
  ["count", "1/s", workloads.counts],
  ["index-build", "docs/s", workloads.indexBuilds],
  ["unique-index-build", "docs/s", workloads.uniqueIndexBuilds],
];

const openStandalone = openMongodb(false);

/** The cities as a collection: a server beside MongoDB, and the embedded database beside SQLite. */
export const documentsSuite: Suite = {
  name: "documents",
  description: "collections and their indexes: a server beside MongoDB, embedded beside SQLite",
  measures: [
    ...ROWS.map(([name, unit, workload, warmUps = 1]): Measure => ({
      id: `documents.${name}`,
      unit,
      warmUps,
      ...contender(openKvsServer, workload),
      peers: [{ name: "mongodb", ...contender(openStandalone, workload) }],
    })),
    {
      id: "documents.import-indexed",
      unit: "×",
      samples: 3,
      ...contender(openKvsServer, workloads.indexedImports),
    },
    {
      id: "documents.find-10x",
      unit: "×",
      better: "less",
      ...contender(openKvsServer, workloads.tenTimes),
    },
    { id: "documents.page-with-relation", unit: "×", better: "less", ...relatedPages("server") },
    {
      id: "documents.embedded-page-with-relation",
      unit: "×",
      better: "less",
      ...relatedPages("embedded"),
    },
    ...ROWS.map(([name, unit, workload, warmUps = 1]): Measure => ({
      id: `documents.embedded-${name}`,
      unit,
      warmUps,
      ...contender(openKvsEmbedded, workload),
      peers: [{ name: "sqlite", ...contender(openSqliteDocuments, workload) }],
    })),
  ],
};
