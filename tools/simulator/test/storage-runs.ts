import { expect } from "vitest";
import { CRASH_IMAGES, CRASH_POINTS, CRASH_POINTS_IN_RECOVERY } from "../src/scenario.ts";
import { StorageRun } from "../src/scenarios/storage/storage-run.ts";
import { type SeededRun, runListedSeeds } from "./seed-runs.ts";

const STATES = [
  CRASH_POINTS,
  CRASH_IMAGES,
  "answers checked",
  "shortcut.row-lengths",
  "stores ten times their cache",
  "txn.batch-undone",
  "txn.checkpoint-flushed",
  "txn.load-extended",
  "wal.torn-tail",
];

/** The scenario `storage` with a sixth of its work and of its recoveries. */
export const SHORT_STORAGE: SeededRun = {
  name: "storage, short",
  run: (seed, options) =>
    new StorageRun(seed, options, {
      knobs: { work: 100, mutationsMax: 12 },
      recoveriesMax: 30,
    }).run(),
};

/** The listed seeds must reach the rare states of a store, and crash many of its recoveries. */
export async function expectStorageStates(run: SeededRun): Promise<void> {
  const counts = await runListedSeeds(run, [...STATES, CRASH_POINTS_IN_RECOVERY]);

  const share = counts.get(CRASH_POINTS_IN_RECOVERY)! / counts.get(CRASH_POINTS)!;
  expect(share).toBeGreaterThan(1 / 3);
}
