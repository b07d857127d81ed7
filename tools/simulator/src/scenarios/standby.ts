import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { TARGET_FAULTS } from "./backup/faulty-target.ts";
import { REGION_FAULT } from "./regions/region-cuts.ts";
import { SITE_FAULTS } from "./standby/sites.ts";
import { StandbyRun } from "./standby/standby-run.ts";

/** A primary and a standby of real servers, which exchange their roles under every fault. */
export const standbyScenario: Scenario = {
  name: "standby",
  description: "a primary and its standby, with planned and forced promotions at any moment",
  faultKinds: [
    ...allowedKinds({}).filter((kind) => kind !== "process.suspend"),
    REGION_FAULT,
    ...SITE_FAULTS,
    ...TARGET_FAULTS,
  ],
  run: (seed, options) => new StandbyRun(seed, options).run(),
};
