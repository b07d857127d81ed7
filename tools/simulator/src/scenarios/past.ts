import { type Environment } from "@kvs/env";
import { type Scenario } from "../scenario.ts";
import { type ClusterExtension } from "./cluster/cluster-extension.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun } from "./documents/documents-run.ts";
import { createIndexedWorkloads } from "./documents/workloads/indexed-workloads.ts";
import { PastReads } from "./documents/workloads/past-reads.ts";
import { documentsScenario } from "./documents.ts";

/** Every so many seeds is a cluster, which takes several times as long as one process. */
const SEEDS_PER_CLUSTER = 2;
const WINDOWS_MS = [0, 100, 1000, 600_000, 600_000, 600_000];

/** The runs of `documents` and `cluster`, in which each process keeps a window of history of its own, or none. */
export const pastScenario: Scenario = {
  name: "past",
  description: "reads of the past beside what was read then, under crashes and elections",
  faultKinds: [...new Set([...documentsScenario.faultKinds, ...clusterScenario.faultKinds])],
  run: (seed, options) =>
    seed % SEEDS_PER_CLUSTER === 0
      ? // History would fill a tight disk for good.
        new ClusterRun(seed, options, { diskBytes: undefined }, pastExtension()).run()
      : new DocumentsRun(seed, options, false, [...createIndexedWorkloads(), new PastReads()]).run(
          drawWindowMs,
        ),
};

function pastExtension(): ClusterExtension {
  return {
    workloads: [new PastReads()],
    begin: () => undefined,
    nodeOptions: (_name, environment, usual) => ({
      ...usual,
      store: { ...usual.store, historyMs: drawWindowMs(environment) },
    }),
    startTroubles: () => [],
    audit: () => Promise.resolve(),
  };
}

function drawWindowMs({ random }: Environment): number {
  return WINDOWS_MS[random.below(WINDOWS_MS.length)]!;
}
