import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { RaftRun } from "./raft/raft-run.ts";
import { SEEDS_PER_STRESS, STRESS_FAULTS } from "./stress.ts";

/** Whole clusters of the Raft driver, with logs on disks, under every fault there is. */
export const raftScenario: Scenario = {
  name: "raft",
  description: "clusters of one to seven voters change, crash and recover; every invariant of Raft",
  faultKinds: [...allowedKinds({ canBreakConnections: true }), "disk.lost", ...STRESS_FAULTS],
  run: (seed, options) =>
    new RaftRun(seed, options, { hasStress: seed % SEEDS_PER_STRESS === 0 }).run(),
};
