import { type Scenario } from "../scenario.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun } from "./documents/documents-run.ts";
import { createIndexedWorkloads } from "./documents/workloads/indexed-workloads.ts";
import { createPlaceWorkloads } from "./documents/workloads/moving-places.ts";
import { documentsScenario } from "./documents.ts";

/** Every so many seeds is a cluster, which takes several times as long as one process. */
const SEEDS_PER_CLUSTER = 4;

/** The runs of `documents` and `cluster`, with geospatial indexes beside the others. */
export const geoScenario: Scenario = {
  name: "geo",
  description: "geospatial indexes beside a scan, under crashes, full disks and elections",
  faultKinds: [...new Set([...documentsScenario.faultKinds, ...clusterScenario.faultKinds])],
  run: (seed, options) =>
    seed % SEEDS_PER_CLUSTER === 0
      ? new ClusterRun(seed, options, { hasIndexes: true, hasPlaces: true }).run()
      : new DocumentsRun(seed, options, false, [
          ...createIndexedWorkloads(),
          ...createPlaceWorkloads(),
        ]).run(),
};
