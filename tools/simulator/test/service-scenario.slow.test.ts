import { test } from "vitest";
import { serviceScenario } from "../src/scenarios/service.ts";
import { runListedSeeds } from "./seed-runs.ts";

test("the scenario service reaches each outcome of a command and each change of members, without a violation", async () => {
  await runListedSeeds(serviceScenario, [
    "service.submit-RAFT_TIMEOUT",
    "service.submit-RAFT_UNDECIDED",
    "service.submit-RAFT_RESULT_LOST",
    "service.restored",
    "service.snapshot",
    "service.transfer",
    "service.leave",
    "service.remove",
    "service.learned-of-removal",
    "disk.full",
  ]);
}, 600_000);
