import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { AcrossRun } from "./across/across-run.ts";

export const acrossScenario: Scenario = {
  name: "across",
  description: "transactions over clusters and embedded stores, whose parties die at every step",
  faultKinds: allowedKinds({}),
  run: (seed, options) => new AcrossRun(seed, options).run(),
};
