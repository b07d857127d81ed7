import { type Scenario } from "../scenario.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { clusterScenario } from "./cluster.ts";
import { PROGRAM_FAULTS } from "./queues/program-trouble.ts";
import { QueuesRun } from "./queues/queues-run.ts";
import { REGION_FAULT } from "./regions/region-cuts.ts";
import { runRegions } from "./regions/regions-run.ts";

/** One in so many seeds runs in regions, where votes move between the members. */
const SEEDS_PER_REGIONS = 8;
/** The model and the hot keys would take most of a run's time. */
const LIGHT = {
  hasIndexes: false,
  hasHotKeys: false,
  uncommittedMaxBytes: undefined,
  thinkMs: 120,
};

/** The clusters of the scenarios `cluster` and `regions`, with programs that hold leases, run jobs and migrate. */
export const queuesScenario: Scenario = {
  name: "queues",
  description: "leases, queues and migrations on clusters, with killed and frozen programs",
  unpinnedMutants: [
    "queues.lease-without-fence",
    "queues.head-never-falls",
    "queues.walk-without-checkpoint",
  ],
  faultKinds: [...clusterScenario.faultKinds, REGION_FAULT, ...PROGRAM_FAULTS],
  run: (seed, options) =>
    seed % SEEDS_PER_REGIONS === 0
      ? runRegions(seed, options, {}, (regions) => new QueuesRun(seed, regions))
      : new ClusterRun(seed, options, LIGHT, new QueuesRun(seed)).run(),
};
