import { type Environment, createRandom, isKvsError } from "@kvs/env";
import { everyChoiceAsync } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { type PeerAnswer, type PeerRequest } from "../../src/calls/site-messages.ts";
import { Acceptor, type AcceptorDependencies } from "../../src/standby/acceptor.ts";
import {
  type BallotResult,
  type Intent,
  belongsTo,
  blockedFork,
  decidedAmong,
  isMajorityAtFork,
  runBallot,
} from "../../src/standby/promotion.ts";
import { type History } from "../../src/timelines/history.ts";
import {
  FIRST_EPOCH,
  type Promotion,
  type SiteRecord,
  type StandbyRecord,
  asStandby,
} from "../../src/timelines/site-record.ts";

const FIRST = { id: "first", forkTs: 0 };
const FORCED = { type: "promote", fenceTs: undefined, isForced: true } as const;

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
  const from = (forkTs: number): History => [FIRST, { id: `at ${forkTs}`, forkTs }];

  const result = await ballotOf(3, [node(1, 10), on(from(100), 120), on(from(50), 500)]);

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

const SECOND = { id: "second", forkTs: 60 };
const RIVAL = { id: "rival", forkTs: 40 };

function on(
  history: History,
  timestamp: number,
  more: Partial<PeerAnswer> = {},
  record = {},
): PeerAnswer {
  return { ...node(timestamp, timestamp, record), position: { history, timestamp }, ...more };
}

const withdrawn = (timestamp: number) => on([FIRST], timestamp, { isWithdrawn: true });

describe("a new promotion", () => {
  const DISCARDS = { mayDiscard: true, discardsFor: RIVAL.id };

  test.each<[string, PeerAnswer[], number]>([
    ["a sound node, not at a withdrawn one", [withdrawn(90), node(2, 50)], 50],
    ["a later timeline, not at a later commit", [node(1, 90), on([FIRST, SECOND], 70)], 70],
    ["a later commit, if the later timeline is empty", [node(1, 90), on([FIRST, SECOND], 60)], 90],
    [
      "the branch for which a node may discard its own",
      [on([FIRST, SECOND], 90, {}, DISCARDS), on([FIRST, RIVAL], 70)],
      70,
    ],
    [
      "a later commit of that branch",
      [on([FIRST, RIVAL], 90, {}, DISCARDS), on([FIRST, RIVAL], 70)],
      90,
    ],
  ])("forks at %s", async (_where, up, forkTs) => {
    expect(await ballotOf(2, up)).toMatchObject({ promotion: { forkTs } });
  });

  test("forks at the fence rather than at a newer commit of another branch", async () => {
    const up = [on([FIRST, RIVAL], 90), on([FIRST, SECOND], 70)];

    const result = await ballotOf(2, up, { type: "promote", fenceTs: 70, isForced: false });

    expect(result).toMatchObject({ promotion: { forkTs: 70, isPlanned: true } });
  });

  test.each<[string, PeerAnswer[], string[], string[]?]>([
    [
      "a timeline that only a lagging node knows",
      [node(1, 50), on([FIRST, SECOND], 30)],
      ["first", "second"],
    ],
    [
      "the primary's timelines at the last switch",
      [on([FIRST], 50, {}, { primaryHistory: [FIRST, SECOND] }), node(2, 50)],
      ["first", "second"],
    ],
    [
      "a timeline that left before the fork",
      [node(1, 50), on([FIRST, RIVAL], 30)],
      ["first"],
      ["rival"],
    ],
    [
      "another continuation",
      [on([FIRST, SECOND], 50), on([FIRST, { id: "x", forkTs: 55 }, RIVAL], 30)],
      ["first", "second"],
      ["rival"],
    ],
    [
      "a timeline from which a node has diverged",
      [node(1, 50), on([FIRST], 30, { divergedTimeline: "x" })],
      ["first"],
      ["x"],
    ],
  ])("continues or replaces %s", async (_what, up, ids, replaces) => {
    const { promotion } = (await ballotOf(2, up)) as { promotion: Promotion };

    expect(promotion.history.slice(0, -1).map(({ id }) => id)).toEqual(ids);
    expect(promotion.history.at(-1)).toEqual({
      id: expect.stringMatching(/^[\da-f]{32}$/),
      forkTs: 50,
      replaces,
    });
  });

  test.each([
    [50, true],
    [30, undefined],
  ])(
    "is ahead of the primary only if the node at its fork is: at %i",
    async (timestamp, isAhead) => {
      const up = [node(1, 50), on([FIRST], timestamp, { isAheadOfSource: true })];

      const { promotion } = (await ballotOf(2, up)) as { promotion: Promotion };

      expect(promotion.isAheadOfSource).toBe(isAhead);
    },
  );

  test.each<[PeerAnswer[], number | undefined, string]>([
    [[withdrawn(50), withdrawn(60)], undefined, "every running node of the standby is quarantined"],
    [[node(1, 0), node(2, 0)], undefined, "the standby has no data yet"],
    [[node(1, 50), withdrawn(60)], 60, "no healthy node has its last commits yet"],
  ])("is refused even with --force, and the nodes resume: case %#", async (up, fenceTs, text) => {
    const asked: string[] = [];
    const ask = async ({ type }: PeerRequest) => (asked.push(type), up);
    const environment = { random: createRandom(1) } as Environment;

    const ballot = runBallot(
      environment,
      { count: 2, epoch: 0, ballot: 9, ask },
      { ...FORCED, fenceTs },
    );

    await expect(ballot).rejects.toThrow(text);
    expect(asked).toEqual(["promise", "cancel"]);
  });

  test.each<[PeerAnswer[], boolean]>([
    [[node(1, 60), withdrawn(60)], true],
    [[node(1, 50), node(2, 50)], false],
  ])(
    "with --force and a fence at 60 is planned only at that fence: case %#",
    async (up, isPlanned) => {
      expect(await ballotOf(2, up, { ...FORCED, fenceTs: 60 })).toMatchObject({
        promotion: { isPlanned },
      });
    },
  );

  test.each<[PeerAnswer[], string[], string[]]>([
    [[node(1, 50), node(2, 50), node(3, 40)], [], ["accept n1,n2,n3", "promoted"]],
    [[node(1, 50), node(2, 40), node(3, 40)], ["n3"], ["trial n2,n3", "accept n1,n2", "promoted"]],
    [
      [node(1, 50), node(2, 40), node(3, 40)],
      ["n2", "n3"],
      ["trial n2,n3", "undecided"],
    ],
    [[node(1, 50, accepted(1, 50)), node(2, 40)], [], ["accept n1,n2", "promoted"]],
  ])("is tried out first if no majority is at its fork: case %#", async (up, declining, steps) => {
    const found: string[] = [];
    const ask = async (request: PeerRequest, only: readonly { name: string }[] = up) => {
      const names = only.map(({ name }) => name);
      if (request.type !== "accept") return up;
      found.push(`${request.isTrial === true ? "trial" : "accept"} ${names.join()}`);
      return up.filter(({ name }) => names.includes(name) && !declining.includes(name));
    };
    const environment = { random: createRandom(1) } as Environment;

    const { type } = await runBallot(environment, { count: 3, epoch: 0, ballot: 9, ask }, FORCED);

    expect([...found, type]).toEqual(steps);
  });
});

test.each<[PeerAnswer[], isAtFork: boolean, blockedTs?: number]>([
  [[node(1, 50), node(2, 50), node(3, 40)], true],
  [[node(1, 50), node(2, 40), on([], 50, { position: undefined })], false],
  [[withdrawn(50), withdrawn(50)], true],
  [[on([FIRST, SECOND], 70), node(2, 70), node(3, 70)], false, 70],
  [[on([FIRST, SECOND], 70), node(2, 70), node(3, 60)], false],
  [[on([FIRST, SECOND], 70), node(2, 70), node(3, 70, { mayDiscard: true })], false],
  [[node(1, 50, accepted(1, 50)), node(2, 60)], false, 50],
  [[node(1, 50), on([], 50, { position: undefined })], false],
])(
  "three nodes are at their fork, can reach it, or are blocked: case %#",
  (up, isAtFork, blockedTs) => {
    expect([isMajorityAtFork(up, 3), blockedFork(up, 3)?.timestamp]).toEqual([isAtFork, blockedTs]);
  },
);

test.each<[History, number, isNodeAhead: boolean, isForkAhead: boolean, belongs: boolean]>([
  [[FIRST], 50, false, false, true],
  [[FIRST], 51, false, false, false],
  [[FIRST], 40, true, false, false],
  [[FIRST], 40, true, true, true],
  [[FIRST], 50, true, false, true],
  [[FIRST, { id: "at 50", forkTs: 50 }, SECOND], 70, false, false, true],
])(
  "a store belongs to a promotion at 50 only without commits of its own: case %#",
  (history, timestamp, ...flags) => {
    const [isNodeAhead, isAheadOfSource, belongs] = flags;
    const promotion = { ...accepted(1, 50).accepted!.promotion, isAheadOfSource };

    expect(belongsTo(promotion, { history, timestamp }, isNodeAhead)).toBe(belongs);
  },
);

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
