import { setTimeout as sleep } from "node:timers/promises";
import { keyValueLoad } from "../measures/key-value-load.ts";
import { restore } from "../measures/restore.ts";
import { standbyLag } from "../measures/standby-lag.ts";
import { type BackedUpKvs, openBackedUpKvs, openKvs } from "../servers/key-values.ts";
import { percentileOf } from "../statistics.ts";
import { type Measure, type Suite } from "../suite.ts";

/** Writes are uploaded up to a second later. A sample takes several, so that it pays for nearly all of its own uploads. */
const PUTS = { operation: "put", callers: 64, operations: 200_000 } as const;
const LOOK_MS = 20;

/** What a continuous backup costs a server, and how far it is behind. */
export const disasterSuite: Suite = {
  name: "disaster",
  description: "a continuous backup into a folder: writes, lag and restore; the lag of a standby",
  measures: [
    keyValueLoad({
      ...PUTS,
      id: "disaster.put.64",
      unit: "1/s",
      samples: 9,
      open: openBackedUpKvs,
      peers: { plain: openKvs },
    }),
    lag(),
    standbyLag(PUTS),
    restore(),
  ],
};

/**
 * Asks the server again and again how long its oldest write has waited for the target. Under a steady load, these ages are
 * distributed as the waits of all writes are.
 */
function lag(): Measure {
  let subject: BackedUpKvs;
  return {
    id: "disaster.lag-p99-ms",
    unit: "ms",
    better: "less",
    prepare: async (context) => {
      subject = await context.subjects.open(openBackedUpKvs, context);
      return { type: "ready", dispose: () => context.subjects.release(subject) };
    },
    run: async (context) => {
      const load = { isOver: false };
      const writing = subject
        .run({ ...PUTS, operations: context.operations(PUTS.operations) })
        .finally(() => (load.isOver = true));
      const agesMs: number[] = [];
      do {
        await sleep(LOOK_MS);
        agesMs.push(1000 * (await subject.backup()).lag_seconds);
      } while (!load.isOver || agesMs.at(-1)! > 0);
      await writing;
      return { value: percentileOf(agesMs, 99) };
    },
  };
}
