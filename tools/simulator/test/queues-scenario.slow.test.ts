import { test } from "vitest";
import { PROGRAM_FAULTS } from "../src/scenarios/queues/program-trouble.ts";
import { queuesScenario } from "../src/scenarios/queues.ts";
import { runListedSeeds } from "./seed-runs.ts";

const STATES = [
  "lease-lost",
  "job-lost",
  "job-delayed",
  "job-key-refused",
  "job-committed-failed",
  "job-unknown-finished",
  "job-unknown-absent",
  "walk-resumed",
  "fenced-write",
  "job-committed-finished",
].map((state) => `cluster.${state}`);

test(
  "leases, jobs and migrations keep their promises while their processes are killed and frozen",
  { timeout: 600_000 },
  async () => {
    await runListedSeeds(queuesScenario, [...STATES, ...PROGRAM_FAULTS, "clock.jump"]);
  },
);
