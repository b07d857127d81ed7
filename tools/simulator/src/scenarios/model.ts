import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { type ClusterOverrides } from "./cluster/cluster-knobs.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { DocumentsRun, FULL_LOG_FAULT } from "./documents/documents-run.ts";
import { FOCUSES, type FocusName } from "./model/focuses.ts";
import { runRegions } from "./regions/regions-run.ts";
import { regionsScenario } from "./regions.ts";

/** Every so many seeds is a cluster, which takes several times as long as one process. */
const SEEDS_PER_CLUSTER = 4;

const EMBEDDED_FAULTS = [
  ...allowedKinds({ canCrashAll: false }).filter((kind) => !kind.startsWith("network.")),
  FULL_LOG_FAULT,
];

/** The model on a cluster. Each node has a client in its own process, which reads that node's replica. */
export function runModelCluster(
  focus: FocusName,
  seed: number,
  options: SeedOptions,
  overrides: ClusterOverrides = {},
): Promise<SeedResult> {
  const knobs = { focus, hasIndexes: true, residents: 1, thinkMs: 40, hasHotKeys: false };
  const hasTrueDates = focus === "past";
  const roomy = {
    uncommittedMaxBytes: undefined,
    requestBytes: undefined,
    ...(focus === "past" && { diskBytes: undefined }),
  };
  return new ClusterRun(seed, options, { ...knobs, hasTrueDates, ...roomy, ...overrides }).run();
}

/** The scenario `cluster` runs the workloads of `documents` on servers. Live queries also run on read replicas in regions. */
export function isClusterSeed(focus: FocusName, seed: number): boolean {
  const rest = seed % SEEDS_PER_CLUSTER;
  return (rest === 0 && focus !== "documents") || (rest === 3 && focus === "live");
}

function run(focus: FocusName, seed: number, options: SeedOptions): Promise<SeedResult> {
  if (!isClusterSeed(focus, seed)) return new DocumentsRun(seed, options, focus).run();
  if (seed % SEEDS_PER_CLUSTER === 0) return runModelCluster(focus, seed, options);
  return runRegions(seed, options, { cluster: { focus, hasIndexes: true } });
}

/** One scenario for each focus of the model: an embedded database that crashes, and now and then a cluster. */
export const modelScenarios: readonly Scenario[] = (Object.keys(FOCUSES) as FocusName[]).map(
  (name) => ({
    name,
    description: FOCUSES[name].description,
    ...(name === "documents" && {
      unpinnedMutants: [
        "indexes.pass-prepared",
        "indexes.free-key-of-twin",
        "indexes.build-in-doubt",
      ],
    }),
    faultKinds: [
      ...new Set([
        ...EMBEDDED_FAULTS,
        ...(name === "documents" ? [] : clusterScenario.faultKinds),
        ...(name === "live" ? regionsScenario.faultKinds : []),
      ]),
    ],
    run: (seed, options) => run(name, seed, options),
  }),
);
