import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { seeds } from "../../toolchain/seeds.ts";
import { RaftRun } from "../src/scenarios/raft/raft-run.ts";

/** A hibernating group of five, whose followers lose the connections between each other, but not their leader. */
async function isLeaderKept(seed: number): Promise<boolean> {
  const run = new RaftRun(
    seed,
    {},
    {
      founders: { incoming: [1, 2, 3, 4, 5] },
      hostCount: 5,
      witnessHosts: [],
      plan: NO_FAULTS,
      tickMs: 10,
      settings: {
        electionTicksMin: 10,
        electionTicksMax: 20,
        heartbeatTicks: 3,
        quietAfterTicks: 10,
      },
      isCalm: true,
      canChangeMembers: false,
      canTransfer: false,
    },
  );
  await run.warmUp();
  run.fleet.isBusy = false;
  const areQuiet = (): boolean => {
    const members = [...run.judge.members.values()];
    return members.length === 5 && members.every(({ node }) => node.isHibernating);
  };
  expect(await run.audit.untilHolds(areQuiet, 5000)).toBe(true);
  const before = run.audit.leader()!;
  const followers = [1, 2, 3, 4, 5].filter((id) => id !== before.id);
  for (const one of followers) {
    // The leader is farther away than they are from each other.
    run.simulation.network.override(`n${one}`, `n${before.id}`, { delayMinMs: 20 });
    for (const other of followers) run.simulation.network.resetConnections(`n${one}`, `n${other}`);
  }
  await run.audit.forTicks(200);
  expect(run.judge.violations).toEqual([]);
  const after = run.audit.leader();
  return after?.id === before.id && after.term === before.term;
}

test("followers of a hibernating leader that lose each other do not depose it", async () => {
  for (const seed of seeds(2)) {
    expect(await isLeaderKept(seed)).toBe(true);
  }
});
