import { allowedKinds } from "@kvs/sim/internal";
import {
  CRASH_IMAGES,
  CRASH_POINTS,
  CRASH_POINTS_IN_RECOVERY,
  type Scenario,
} from "../scenario.ts";
import { FLOOD_FAULT } from "./disk-space.ts";
import { SLOW_READS_FAULT } from "./slow-reads.ts";
import { StorageRun } from "./storage/storage-run.ts";

/**
 * The storage engine under test: one store that is written, read, crashed, recovered and damaged, and
 * compared with a model at every step; and a small database on another one, whose clock jumps.
 */
export const storageScenario: Scenario = {
  name: "storage",
  description: "one store with a model beside it, under crashes, disk faults and damage",
  unpinnedMutants: ["wal.ignore-epoch"],
  faultKinds: [
    ...allowedKinds({ canCrashAll: false }).filter((kind) => !kind.startsWith("network.")),
    CRASH_POINTS,
    CRASH_POINTS_IN_RECOVERY,
    CRASH_IMAGES,
    FLOOD_FAULT,
    SLOW_READS_FAULT,
  ],
  run: (seed, options) => new StorageRun(seed, options).run(),
};
