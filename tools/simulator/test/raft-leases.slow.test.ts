import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { seeds } from "../../toolchain/seeds.ts";
import { type LeaderTroubleKind } from "../src/scenarios/raft/leader-trouble.ts";
import { RaftRun } from "../src/scenarios/raft/raft-run.ts";

/** What is found while leaders of three nodes read by leases, and nothing happens but one kind of trouble. */
async function violationsOf(seed: number, trouble: LeaderTroubleKind) {
  const tickMs = 10;
  const run = new RaftRun(
    seed,
    {},
    {
      founders: { incoming: [1, 2, 3] },
      hostCount: 3,
      witnessHosts: [],
      plan: NO_FAULTS,
      leaderTroubles: [trouble],
      tickMs,
      settings: {
        electionTicksMin: 10,
        electionTicksMax: 20,
        heartbeatTicks: 3,
        lease: { tickMs, driftBound: 0.1 },
      },
      isCalm: true,
      safetyMs: 10_000,
      canChangeMembers: false,
      canTransfer: false,
      canRot: false,
    },
  );
  return (await run.run()).violations;
}

test.each(["desert", "sleep"] as const)(
  "no lease outlives its leadership (%s)",
  async (trouble) => {
    for (const seed of seeds(1)) {
      expect(await violationsOf(seed, trouble)).toEqual([]);
    }
  },
  300_000,
);
