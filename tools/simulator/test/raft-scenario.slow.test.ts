import { expect, test } from "vitest";
import { raftScenario } from "../src/scenarios/raft.ts";
import { firstRunOf, firstSeedOf, record } from "./seed-runs.ts";

test("a seed makes a voter fetch a deposed leader's entry from a witness, without a violation", async () => {
  const { probes, violations } = await firstRunOf(raftScenario);

  expect(probes.get("raft.outdated-witness-fetched")).toBe(1);
  expect(violations).toEqual([]);
});

test("a healed node may depose the leader when it replaces entries with those of a witness", async () => {
  const { probes, violations } = await raftScenario.run(70_366, {});

  expect(violations).toEqual([]);
  expect(probes.get("raft.deposed-by-witness-entries")).toBe(1);
});

test("two seeds give different runs", async () => {
  const first = await firstRunOf(raftScenario);

  const second = await record(raftScenario, firstSeedOf(raftScenario) + 1);

  expect(second.hash).not.toBe(first.hash);
});

test("the trace is one that others can judge", async () => {
  const { trace, history } = await firstRunOf(raftScenario);
  const names = new Set(trace.map((line) => (JSON.parse(line) as { name: string }).name));

  expect([...names]).toEqual(
    expect.arrayContaining(["InitState", "BecomeLeader", "Replicate", "Commit", "Ready"]),
  );
  expect(history!.length).toBeGreaterThan(10);
});
