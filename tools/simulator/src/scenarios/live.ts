import { type Scenario } from "../scenario.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun } from "./documents/documents-run.ts";
import { documentsScenario } from "./documents.ts";
import { LiveBoards } from "./live/live-boards.ts";
import { runRegions } from "./regions/regions-run.ts";
import { regionsScenario } from "./regions.ts";

/** Each node has a reader in its own process, beside those that connect. */
const CLUSTER_KNOBS = {
  hasLive: true,
  residents: 1,
  hasIndexes: false,
  hasHotKeys: false,
  uncommittedMaxBytes: undefined,
  thinkMs: 40,
};

/** The runs of `documents`, `cluster` (two of four seeds) and `regions`, with live queries on every node. */
export const liveScenario: Scenario = {
  name: "live",
  description: "live queries on every node beside a model, under crashes, partitions and elections",
  faultKinds: [
    ...new Set(
      [documentsScenario, clusterScenario, regionsScenario].flatMap((it) => it.faultKinds),
    ),
  ],
  run(seed, options) {
    if (seed % 4 === 1) return new DocumentsRun(seed, options, false, [new LiveBoards()]).run();
    if (seed % 4 === 3) return runRegions(seed, options, { cluster: { hasLive: true } });
    return new ClusterRun(seed, options, CLUSTER_KNOBS).run();
  },
};
