import { KvsError, sleep } from "@kvs/env";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { BackgroundTask } from "../../src/rows/background-task.ts";

test("a step that fails is followed by a pause, also if it has woken its own task", async () => {
  const simulation = new Simulation({ seed: 1 });
  const beganMs: number[] = [];
  simulation.addHost("host", {
    main: async ({ clock }) => {
      const task: BackgroundTask = new BackgroundTask(clock, async () => {
        if (beganMs.push(clock.monotonicMs()) === 3) return undefined;
        await Promise.resolve();
        task.wake(); // as a change of the catalog does whose outcome is not known
        throw new KvsError("DISK_FULL", "the disk is full", { outcome: "none", retryable: true });
      });
      task.wake();
      await sleep(clock, 5000);
      await task.stop();
    },
  });

  await simulation.run({ untilMs: 6000 });

  expect(beganMs.map((ms) => Math.round((ms - beganMs[0]!) / 1000))).toEqual([0, 1, 2]);
});
