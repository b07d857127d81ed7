import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { type ClusterOverrides } from "./cluster/cluster-knobs.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun } from "./documents/documents-run.ts";
import { documentsScenario } from "./documents.ts";

/** Every so many seeds is a cluster, which takes several times as long as one process. */
const SEEDS_PER_CLUSTER = 4;

/** The runs of `documents` and `cluster`, with search and vector indexes whose limits are tiny. */
export const searchScenario: Scenario = {
  name: "search",
  description:
    "search and vector indexes that are packed and built, under crashes, full disks and elections",
  faultKinds: [...new Set([...documentsScenario.faultKinds, ...clusterScenario.faultKinds])],
  run: (seed, options) =>
    seed % SEEDS_PER_CLUSTER === 0
      ? runSearchCluster(seed, options)
      : new DocumentsRun(seed, options, true).run(),
};

/** Each node has a client in its own process, which searches that node's replica. */
export function runSearchCluster(
  seed: number,
  options: SeedOptions,
  overrides: ClusterOverrides = {},
): Promise<SeedResult> {
  const knobs = { hasSearch: true, hasIndexes: false, residents: 1, thinkMs: 40 };
  const plain = { hasHotKeys: false, uncommittedMaxBytes: undefined, requestBytes: undefined };
  return new ClusterRun(seed, options, { ...knobs, ...plain, ...overrides }).run();
}
