import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { ServiceRun } from "./service/service-run.ts";

/** The nodes of `openService`, used only through their public interface. */
export const serviceScenario: Scenario = {
  name: "service",
  description: "nodes of openService join, leave and crash; linearizable, exactly-once commands",
  faultKinds: [...allowedKinds({ canBreakConnections: true }), "disk.full"],
  run: (seed, options) => new ServiceRun(seed, options).run(),
};
