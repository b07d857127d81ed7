import { NO_FAULTS, parseHistory, validateHistory } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../toolchain/seeds.ts";
import { type ClusterOverrides } from "../src/scenarios/cluster/cluster-knobs.ts";
import { ClusterRun } from "../src/scenarios/cluster/cluster-run.ts";
import { MISSING_DISK_FAULT } from "../src/scenarios/cluster/missing-disk.ts";
import { ROLLING_FAULT } from "../src/scenarios/cluster/rolling-restart.ts";
import { clusterScenario } from "../src/scenarios/cluster.ts";
import { type SeededRun, firstRunOf, runListedSeeds } from "./seed-runs.ts";

const TIMEOUT_MS = 600_000;

function directed(name: string, overrides: ClusterOverrides): SeededRun {
  return {
    name: `cluster, ${name}`,
    run: (seed, options) => new ClusterRun(seed, options, overrides).run(),
  };
}

test("history and trace are ones that others can judge", { timeout: TIMEOUT_MS }, async () => {
  const { trace, history } = await firstRunOf(clusterScenario);
  const names = new Set(trace.map((line) => (JSON.parse(line) as { name?: string }).name));

  expect([...names]).toEqual(expect.arrayContaining(["BecomeLeader", "Replicate", "Commit"]));
  validateHistory(parseHistory(history!.join("\n")));
  expect(history!.length).toBeGreaterThan(100);
});

test("a rolling restart leaves no client in doubt", { timeout: TIMEOUT_MS }, async () => {
  const calm = { plan: NO_FAULTS, cutsMs: undefined, diskBytes: undefined, canTransfer: false };
  const nodes = ["n1", "n2", "n3"];
  const overrides = { ...calm, nodes, canRoll: true, safetyMs: 4000, timeoutMs: 2000 };

  const { violations, probes, faults } = await new ClusterRun(1, {}, overrides).run();

  expect(violations).toEqual([]);
  expect(faults.get(ROLLING_FAULT)).toBeGreaterThan(5);
  expect(probes.get("cluster.left-in-doubt")).toBeUndefined();
});

test(
  "a node that comes back without its disk, before all others, costs no answered write",
  { timeout: TIMEOUT_MS },
  async () => {
    const calm = { plan: NO_FAULTS, cutsMs: undefined, diskBytes: undefined, canTransfer: false };
    const nodes = ["n1", "n2", "n3"];
    const overrides = { ...calm, nodes, canRoll: false, losesMounts: true, safetyMs: 8000 };
    for (const seed of [23, 26, 27].slice(0, repeats(1))) {
      const { violations, faults } = await new ClusterRun(seed, {}, overrides).run();
      expect(violations).toEqual([]);
      expect(faults.get(MISSING_DISK_FAULT)).toBeGreaterThan(0);
    }
  },
);

test(
  "transactions that follow each other show nothing that a failover takes back",
  { timeout: TIMEOUT_MS },
  async () => {
    const calm = { plan: NO_FAULTS, cutsMs: undefined, diskBytes: undefined, canRoll: false };
    const plain = { hasIndexes: false, requestBytes: undefined, losesMounts: false };
    const busy = { hasHotTransactions: true, thinkMs: 20, timeoutMs: 10_000, safetyMs: 5000 };
    const overrides = { ...calm, ...plain, ...busy, nodes: ["n1", "n2", "n3"] };

    await runListedSeeds(directed("broken chain", overrides), ["txn.chain-broken"]);
  },
);

test(
  "a write that a follower forwards over HTTP has the outcome that the follower reports",
  { timeout: TIMEOUT_MS },
  async () => {
    const calm = { plan: NO_FAULTS, cutsMs: undefined, diskBytes: undefined, canRoll: false };
    const plain = { hasIndexes: false, requestBytes: undefined, losesMounts: false };
    const busy = { hasHttpWrites: true, thinkMs: 100, safetyMs: 3000 };
    const overrides = { ...calm, ...plain, ...busy, nodes: ["n1", "n2", "n3"] };

    await runListedSeeds(directed("HTTP", overrides), ["cluster.http-unknown"]);
  },
);

test(
  "transactions that read fields by projections are serializable",
  { timeout: TIMEOUT_MS },
  async () => {
    const calm = { plan: NO_FAULTS, cutsMs: undefined, diskBytes: undefined, canRoll: false };
    const overrides = {
      ...calm,
      hasFieldLists: true,
      hasIndexes: false,
      thinkMs: 5,
      safetyMs: fixtureSize(500, 2000),
    };

    // In the longer run of this seed, a transaction reads a field while a write of it is proposed.
    const { violations, probes } = await new ClusterRun(8, {}, overrides).run();

    expect(violations).toEqual([]);
    expect(probes.get("cluster.field-appended")).toBeGreaterThan(fixtureSize(12, 50));
  },
);
