import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { runBackup } from "./backup/backup-run.ts";
import { TARGET_FAULTS } from "./backup/faulty-target.ts";
import { RESTORE_FAULTS } from "./backup/restorer.ts";
import { ROLLING_FAULT } from "./cluster/rolling-restart.ts";
import { FLOOD_FAULT } from "./disk-space.ts";

/** The clusters of the scenario `cluster`, backed up into a faulty target and restored from it. */
export const backupScenario: Scenario = {
  name: "backup",
  description: "clusters that back up into a faulty target, and restores to drawn moments",
  faultKinds: [
    ...allowedKinds({}),
    ROLLING_FAULT,
    FLOOD_FAULT,
    ...TARGET_FAULTS,
    ...RESTORE_FAULTS,
  ],
  run: (seed, options) => runBackup(seed, options),
};
