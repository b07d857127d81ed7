import { sleep } from "@kvs/env";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { ClusterNotes } from "../src/scenarios/cluster/cluster-notes.ts";
import { RunDriver } from "../src/scenarios/cluster/run-driver.ts";

const LIMIT_MS = 1000;

test.for([
  [[900], true],
  [[1100], false],
  [[900, 900, 900], true],
  [[900, 1100, 100], false],
] as const)(
  "parts that take %j simulated ms are within a limit of 1000 ms: %s",
  async ([parts, isInTime]) => {
    const simulation = new Simulation({ seed: 1 });
    const driver = new RunDriver(simulation, new ClusterNotes(simulation), []);

    const isDone = await driver.perform(async ({ clock }, endPart) => {
      for (const ms of parts) {
        await sleep(clock, ms);
        endPart();
      }
    }, LIMIT_MS);

    expect(isDone).toBe(isInTime);
  },
);
