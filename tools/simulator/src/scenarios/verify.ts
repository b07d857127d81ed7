import { type Scenario } from "../scenario.ts";
import { VERIFY_FAULTS, VerifyRun } from "./verify/verify-run.ts";

export const verifyScenario: Scenario = {
  name: "verify",
  description: "verifications beside expiry, compaction, history, index builds and upgrades",
  faultKinds: VERIFY_FAULTS,
  run: (seed, options) => new VerifyRun(seed, options).run(),
};
