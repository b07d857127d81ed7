import { expect, test } from "vitest";
import { type SeedResult } from "../src/scenario.ts";
import { raftScenario } from "../src/scenarios/raft.ts";

async function runSeeds(seeds: number): Promise<SeedResult[]> {
  const results: SeedResult[] = [];
  for (let seed = 1; seed <= seeds; seed++) results.push(await raftScenario.run(seed, {}));
  return results;
}

test("three seeds are without violations, and each gives the same trace twice", async () => {
  const first = await runSeeds(3);
  const second = await runSeeds(3);

  expect(first.flatMap(({ violations }) => violations)).toEqual([]);
  expect(second).toEqual(first);
});

test("a seed makes a voter fetch a deposed leader's entry from a witness, without a violation", async () => {
  const { probes, violations } = await raftScenario.run(10, {});

  expect(probes.get("raft.outdated-witness-fetched")).toBe(1);
  expect(violations).toEqual([]);
});

test("the trace is one that others can judge", async () => {
  const { trace, history } = await raftScenario.run(3, { wantsTrace: true, wantsHistory: true });
  const names = new Set(trace!.map((line) => (JSON.parse(line) as { name: string }).name));

  expect([...names]).toEqual(
    expect.arrayContaining(["InitState", "BecomeLeader", "Replicate", "Commit", "Ready"]),
  );
  expect(history!.length).toBeGreaterThan(10);
});
