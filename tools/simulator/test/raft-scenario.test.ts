import { expect, test } from "vitest";
import { seeds } from "../../../vitest.config.ts";
import { raftScenario } from "../src/scenarios/raft.ts";

test.each(seeds(1))(
  "seed %i is without violations, and gives the same trace twice",
  async (seed) => {
    const first = await raftScenario.run(seed, {});
    const second = await raftScenario.run(seed, {});

    expect(first.violations).toEqual([]);
    expect(second).toEqual(first);
  },
);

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
