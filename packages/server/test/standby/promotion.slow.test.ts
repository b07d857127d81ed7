import { type Environment, createRandom, isKvsError } from "@kvs/env";
import { everyChoiceAsync } from "@kvs/sim";
import { expect, test } from "vitest";
import { type PeerAnswer, type PeerRequest } from "../../src/calls/site-messages.ts";
import { Acceptor, type AcceptorDependencies } from "../../src/standby/acceptor.ts";
import {
  type BallotResult,
  type Intent,
  decidedAmong,
  runBallot,
} from "../../src/standby/promotion.ts";
import {
  FIRST_EPOCH,
  type Promotion,
  type SiteRecord,
  type StandbyRecord,
  asStandby,
} from "../../src/timelines/site-record.ts";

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

test("of two timelines that both continue the first, the one with the newest commit counts", async () => {
  const on = (nodeId: number, forkTs: number, timestamp: number): PeerAnswer => ({
    ...node(nodeId, timestamp),
    position: { history: [FIRST, { id: `at ${forkTs}`, forkTs }], timestamp },
  });

  const result = await ballotOf(3, [node(1, 10), on(2, 100, 120), on(3, 50, 500)]);

  expect(result).toMatchObject({ promotion: { forkTs: 500 } });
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

/** A node at the fence, of which only what it has saved outlasts a request. */
class Voter {
  site: SiteRecord = asStandby(FIRST_EPOCH, {});
  readonly #id: number;

  constructor(id: number) {
    this.#id = id;
  }

  async setSite(site: SiteRecord): Promise<void> {
    this.site = site;
  }

  async answer(request: PeerRequest): Promise<PeerAnswer> {
    const { position } = node(this.#id, 50);
    const clock = { monotonicMs: () => 0, schedule: () => ({ cancel: () => {} }) };
    const follower = { position, pause: () => {}, resume: () => {}, reach: async () => position };
    const deps = { environment: { clock }, file: this, follower, sources: () => [] };
    const acceptor = new Acceptor(deps as unknown as AcceptorDependencies);
    const isGranted = "ballot" in request && (await acceptor.vote(request));
    return { ...node(this.#id, 50, this.site.standby), isGranted };
  }
}

test("three nodes decide a switch once, whichever of them miss whichever step of two ballots", async () => {
  const environment = { random: createRandom(1) } as Environment;
  const intents: Intent[] = [
    { type: "promote", fenceTs: 50, isForced: false },
    { type: "cancel", fenceTs: 50 },
  ];
  const seen = new Set<string>();

  await everyChoiceAsync(async (choices) => {
    const voters = [1, 2, 3].map((id) => new Voter(id));
    const decisions = new Set<number | string>();
    const results: string[] = [];
    for (const ballot of [1, 2, 3]) {
      const ask = async (request: PeerRequest): Promise<PeerAnswer[]> => {
        // The last ballot is the recovery, which all nodes hear.
        const up = voters.filter(() => ballot === 3 || choices.flag());
        const answers = await Promise.all(up.map((voter) => voter.answer(request)));
        // A node that finds a majority of acceptances acts on it, also if the driver dies before it hears of them.
        const decided = decidedAmong(
          voters.map(({ site }) => site.standby!),
          3,
        );
        if (decided !== undefined) decisions.add(decided.clusterId);
        return answers;
      };
      const intent = ballot === 3 ? intents[0]! : choices.pick(intents);
      const result = await runBallot(
        environment,
        { count: 3, epoch: 0, ballot, ask },
        intent,
      ).catch((error: unknown) => {
        if (!isKvsError(error, "PROMOTION_REFUSED")) throw error;
        return { type: "refused" } as const;
      });
      if (result.type === "promoted") decisions.add(result.promotion.clusterId);
      else if (result.type === "canceled" || ballot === 3) decisions.add("called off");
      results.push(result.type);
    }

    expect(decisions.size, results.join()).toBe(1);
    seen.add(results.slice(1).join());
  });

  expect([...seen].toSorted()).toEqual([
    "canceled,refused",
    "promoted,promoted",
    "refused,refused",
    "undecided,promoted",
    "undecided,refused",
  ]);
});
