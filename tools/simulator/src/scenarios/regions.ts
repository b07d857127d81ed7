import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { ROLLING_FAULT } from "./cluster/rolling-restart.ts";
import { FLOOD_FAULT } from "./disk-space.ts";
import { REGION_FAULT } from "./regions/region-cuts.ts";
import { runRegions } from "./regions/regions-run.ts";

/** The clusters of the scenario `cluster`, spread over three regions, with read replicas. */
export const regionsScenario: Scenario = {
  name: "regions",
  description: "voters, learners and read replicas in three regions that are cut off",
  faultKinds: [
    ...allowedKinds({}).filter((kind) => kind !== "process.suspend"),
    ROLLING_FAULT,
    FLOOD_FAULT,
    REGION_FAULT,
  ],
  run: (seed, options) => runRegions(seed, options),
};
