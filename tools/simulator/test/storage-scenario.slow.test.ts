import { expect, test } from "vitest";
import { CRASH_IMAGES, CRASH_POINTS, CRASH_POINTS_IN_RECOVERY } from "../src/scenario.ts";
import { storageScenario } from "../src/scenarios/storage.ts";
import { runListedSeeds } from "./seed-runs.ts";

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

test(
  "a store lives through random workloads, crashes, faults and damage",
  { timeout: 600_000 },
  async () => {
    const counts = await runListedSeeds(storageScenario, STATES);

    const share = counts.get(CRASH_POINTS_IN_RECOVERY)! / counts.get(CRASH_POINTS)!;
    expect(share).toBeGreaterThan(1 / 3);
  },
);
