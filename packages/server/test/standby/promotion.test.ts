import { type Environment, createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import {
  type BallotResult,
  type Intent,
  decidedAmong,
  runBallot,
} from "../../src/standby/promotion.ts";
import { type PeerAnswer } from "../../src/standby/site-peers.ts";
import {
  FIRST_EPOCH,
  type Promotion,
  type StandbyRecord,
  asStandby,
} from "../../src/standby/site-record.ts";

const FIRST = { id: "first", forkTs: 0 };
const FORCED: Intent = { type: "promote", fenceTs: undefined, isForced: true };

function accepted(ballot: number, forkTs: number): Pick<StandbyRecord, "accepted"> {
  const history = [FIRST, { id: `at ${forkTs}`, forkTs }];
  const promotion: Promotion = {
    clusterId: forkTs,
    history,
    forkTs,
    isPlanned: false,
    members: [],
    founders: [],
  };
  return { accepted: { ballot, promotion } };
}

function node(nodeId: number, timestamp: number, record: Partial<StandbyRecord> = {}): PeerAnswer {
  return {
    name: `n${nodeId}`,
    diskId: `disk ${nodeId}`,
    role: { clusterId: 1, nodeId, members: [], site: asStandby(FIRST_EPOCH, record) },
    position: { history: [FIRST], timestamp },
    isGranted: true,
  };
}

/** Runs a ballot among `count` nodes, of which these are up and grant everything. */
function ballotOf(
  count: number,
  up: readonly PeerAnswer[],
  intent: Intent = FORCED,
): Promise<BallotResult> {
  const environment = { random: createRandom(1) } as Environment;
  return runBallot(
    environment,
    { count, epoch: 0, ballot: 9, ask: () => Promise.resolve(up) },
    intent,
  );
}

test("a promotion forks at the newest position, and names the last known disk of a node that is down", async () => {
  const disks = [
    { id: 2, diskId: "lost" },
    { id: 3, diskId: "disk 3" },
  ];

  const result = await ballotOf(3, [node(1, 50, { disks }), node(2, 70)]);

  const founders = [1, 2, 3].map((id) => ({ id, diskId: `disk ${id}` }));
  expect(result).toMatchObject({ promotion: { forkTs: 70, isPlanned: false, founders } });
});

test("half of the nodes decide nothing", async () => {
  expect(await ballotOf(4, [node(1, 50), node(2, 50)])).toEqual({
    type: "undecided",
    granted: ["n1", "n2"],
  });
});

test("a promotion that a silent node may share is completed, also by a ballot that was to cancel", async () => {
  const up = [node(1, 40), node(2, 50, accepted(1, 50))];

  for (const intent of [FORCED, { type: "cancel", fenceTs: 50 } as const]) {
    expect(await ballotOf(3, up, intent)).toMatchObject({ promotion: { clusterId: 50 } });
  }
});

test("of two promotions that may be decided, the later ballot's counts", async () => {
  const up = [node(1, 60, accepted(1, 60)), node(2, 50, accepted(2, 50)), node(3, 40)];

  expect(await ballotOf(5, up)).toMatchObject({ promotion: { clusterId: 50 } });
});

test("a promotion that no majority can hold does not bind nodes that have passed its fork", async () => {
  const up = [node(1, 50, accepted(1, 50)), node(2, 90), node(3, 80)];

  expect(await ballotOf(3, up)).toMatchObject({ promotion: { forkTs: 90 } });
  expect(await ballotOf(3, up, { type: "cancel", fenceTs: 0 })).toEqual({ type: "canceled" });
});

test("without --force, a promotion forks at the fence or not at all", async () => {
  const planned: Intent = { type: "promote", fenceTs: 50, isForced: false };

  expect(await ballotOf(1, [node(1, 50)], planned)).toMatchObject({
    promotion: { isPlanned: true },
  });
  await expect(ballotOf(1, [node(1, 51)], planned)).rejects.toMatchObject({
    code: "PROMOTION_REFUSED",
  });
});

test("a promotion is decided only if a majority has accepted it under one ballot", () => {
  const recordsOf = (...ballots: number[]): StandbyRecord[] =>
    ballots.map((ballot) => asStandby(FIRST_EPOCH, accepted(ballot, 50)).standby!);

  expect(decidedAmong(recordsOf(1, 2), 3)).toBeUndefined();
  expect(decidedAmong(recordsOf(2, 2), 3)?.forkTs).toBe(50);
});
