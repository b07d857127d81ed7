/**
 * Every kind of fault that the simulated environment knows must occur in a real scenario. A drawn
 * plan has only some kinds, so these runs have a plan with all of them.
 */
import { type DiskFaultKind, type FaultPlan, NO_FAULTS, allowedKinds } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type Scenario } from "../src/scenario.ts";
import { ClusterRun } from "../src/scenarios/cluster/cluster-run.ts";
import { clusterScenario } from "../src/scenarios/cluster.ts";
import { RaftRun } from "../src/scenarios/raft/raft-run.ts";
import { raftScenario } from "../src/scenarios/raft.ts";
import { StorageRun } from "../src/scenarios/storage/storage-run.ts";
import { storageScenario } from "../src/scenarios/storage.ts";
import { type SeededRun, runListedSeeds } from "./seed-runs.ts";

/**
 * Where each fault of a disk must occur; the compiler reports a kind that is missing. No scenario
 * injects the kinds marked `sim`, so the tests in packages/sim/test/disk check that they occur.
 */
const DISK_KINDS: Readonly<Record<DiskFaultKind, "storage" | "sim">> = {
  "disk.bad-sector": "sim",
  "disk.bit-flip": "storage",
  "disk.crash-garbage-after-end": "storage",
  "disk.crash-keep-all": "storage",
  "disk.crash-prefix": "storage",
  "disk.crash-size-without-data": "storage",
  "disk.crash-subset": "storage",
  "disk.crash-torn": "storage",
  "disk.crash-worst-case": "storage",
  "disk.eio-name": "storage",
  "disk.eio-read": "storage",
  "disk.eio-write": "storage",
  "disk.full": "storage",
  "disk.lost-write": "sim",
  "disk.misdirected-write": "sim",
  "disk.overwritten": "storage",
  "disk.removed-file": "sim",
  "disk.short-read": "storage",
  "disk.short-write": "storage",
  "disk.stall": "storage",
  "disk.swapped-pages": "storage",
  "disk.sync-failed": "storage",
  "disk.too-many-files": "storage",
  "disk.torn-page": "storage",
  "disk.torn-sector": "storage",
  "disk.truncated-file": "storage",
  "disk.zeroed-sector": "storage",
};

/** Effects that no plan names, because they follow from other faults. */
const CONSEQUENCES = ["clock.correction", "clock.late-timer", "network.give-up"];

const CLUSTER_KINDS = allowedKinds({});
const STORAGE_KINDS = CLUSTER_KINDS.filter((kind) => storageScenario.faultKinds.includes(kind));
/** These break the contract of a connection, which only the messages of Raft must survive. */
const RAFT_KINDS = allowedKinds({ canBreakConnections: true }).filter(
  (kind) => !CLUSTER_KINDS.includes(kind),
);

/** A plan in which each of `kinds` occurs about every `intervalMs`. */
function planOf(
  kinds: readonly string[],
  intervalMs: number,
  calls: FaultPlan["disk"]["calls"] = {},
): FaultPlan {
  const intervalsOf = (section: string): Record<string, number> =>
    Object.fromEntries(
      kinds.filter((kind) => kind.startsWith(`${section}.`)).map((kind) => [kind, intervalMs]),
    );
  return {
    network: { link: {}, intervals: intervalsOf("network") },
    disk: { calls, intervals: intervalsOf("disk") },
    clock: { ...NO_FAULTS.clock, intervals: intervalsOf("clock") },
    process: { intervals: intervalsOf("process") },
  };
}

/** Each of `kinds` must occur, and no fault that neither the scenario nor this file names. */
async function expectFaults(
  scenario: Scenario,
  run: SeededRun["run"],
  kinds: readonly string[],
): Promise<void> {
  const known = new Set([...scenario.faultKinds, ...Object.keys(DISK_KINDS), ...CONSEQUENCES]);
  const occurred = new Set<string>();
  const observed: SeededRun["run"] = async (seed, options) => {
    const result = await run(seed, options);
    for (const kind of result.faults.keys()) occurred.add(kind);
    return result;
  };

  await runListedSeeds({ name: `${scenario.name}, every fault`, run: observed }, kinds);

  expect([...occurred].filter((kind) => !known.has(kind))).toEqual([]);
}

test("a store survives every fault of processes, clocks and disks", async () => {
  const plan = planOf(STORAGE_KINDS, 3000, {
    latencyMeanMicros: 5000,
    stall: 0.002,
    stallMaxMicros: 100_000,
    shortRead: 0.05,
    shortWrite: 0.05,
    readError: 0.005,
    writeError: 0.02,
    nameError: 0.005,
    full: 0.002,
    tooManyFiles: 0.01,
    syncFailed: 0.01,
  });
  const overrides = { plan, knobs: { work: 100, mutationsMax: 4 }, hasSideRuns: false };
  const ofDisk = Object.entries(DISK_KINDS).filter(([, place]) => place === "storage");

  await expectFaults(
    storageScenario,
    (seed, options) => new StorageRun(seed, options, overrides).run(),
    [...STORAGE_KINDS, ...ofDisk.map(([kind]) => kind)],
  );
});

test("a cluster survives every fault that keeps the contract of a connection", async () => {
  const plan = planOf(CLUSTER_KINDS, 2500);
  const light = { thinkMs: 200, clientsPerHost: 1, hasIndexes: false, hasHotKeys: false };
  const overrides = { ...light, plan, nodes: ["n1", "n2", "n3"], safetyMs: 10_000 };

  await expectFaults(
    clusterScenario,
    (seed, options) => new ClusterRun(seed, options, overrides).run(),
    [...CLUSTER_KINDS, ...CONSEQUENCES],
  );
});

test("Raft survives messages that are dropped, duplicated, reordered and corrupted", async () => {
  const overrides = { plan: planOf(RAFT_KINDS, 500), thinkMs: 200, canLoseDisks: false };

  await expectFaults(
    raftScenario,
    (seed, options) => new RaftRun(seed, options, overrides).run(),
    RAFT_KINDS,
  );
});
