import { type Scenario } from "../scenario.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun } from "./documents/documents-run.ts";
import { documentsScenario } from "./documents.ts";
import { MirroredPoints } from "./series/mirrored-points.ts";

/** Every so many seeds is a cluster, which takes several times as long as one process. */
const SEEDS_PER_CLUSTER = 4;
const CLUSTER_KNOBS = {
  hasSeries: true,
  hasIndexes: false,
  hasHotKeys: false,
  thinkMs: 40,
  uncommittedMaxBytes: undefined,
  requestBytes: undefined,
};

/** The runs of `documents` and `cluster`, with time series that are packed a few points at a time. */
export const seriesScenario: Scenario = {
  name: "series",
  description: "time series beside ordinary collections, under crashes, full disks and elections",
  faultKinds: [...new Set([...documentsScenario.faultKinds, ...clusterScenario.faultKinds])],
  run: (seed, options) =>
    seed % SEEDS_PER_CLUSTER === 0
      ? new ClusterRun(seed, options, CLUSTER_KNOBS).run()
      : new DocumentsRun(seed, options, false, [new MirroredPoints()]).run(),
};
