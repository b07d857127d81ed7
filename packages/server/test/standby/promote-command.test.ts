/** The parts that decide how long a promotion waits and tries. All times are simulated. */
import { CancelSource, type Environment, KvsError, createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { type PeerState } from "../../src/calls/site-messages.ts";
import { BallotBudget } from "../../src/standby/ballot-budget.ts";
import { Laggards } from "../../src/standby/laggards.ts";
import { PromoteCommand } from "../../src/standby/promote-command.ts";
import { Repeating } from "../../src/standby/site-role.ts";
import { FIRST_EPOCH } from "../../src/timelines/site-record.ts";

const FAILURE = new KvsError("PROMOTION_REFUSED", "no", { outcome: "none" });

function simulated(body: (environment: Environment) => Promise<void>): Promise<void> {
  return new InstantWorld(new SimStorage({ random: createRandom(1) })).run(async (environment) => {
    await sleep(environment.clock, 100_000); // so that a time is not mistaken for a duration
    await body(environment);
  });
}

describe("a command", () => {
  test.each([
    { isForced: false, queuedMs: 10_001, mayLose: "nothing" },
    { isForced: true, queuedMs: 9999, mayLose: "everything" },
    { isForced: true, queuedMs: 10_001, mayLose: "what came before it" },
  ])("forced: $isForced, that was queued for $queuedMs ms, may lose $mayLose", (given) =>
    simulated(async ({ clock }) => {
      const limits = {
        nothing: -Infinity,
        everything: Infinity,
        "what came before it": clock.wallMs(),
      };
      const command = new PromoteCommand(clock, given.isForced);
      expect([command.hasWaited, command.needsCaller]).toEqual([false, false]);

      await sleep(clock, given.queuedMs);
      command.noteTurn();

      expect(command.mayLoseUpToMs).toBe(limits[given.mayLose as keyof typeof limits]);
    }),
  );

  test("that waits answers only the callers who have left, and ends ten seconds after the last", () =>
    simulated(async ({ clock }) => {
      const command = new PromoteCommand(clock, true);
      const answers: string[] = [];
      const call = (): CancelSource => {
        const request = new CancelSource();
        command.addCaller(request.signal).catch((error: unknown) => answers.push(String(error)));
        return request;
      };
      const waitFor = async (ms: number): Promise<unknown[]> => {
        command.noteWait();
        await sleep(clock, ms);
        command.noteWait();
        return [answers.length, command.needsCaller];
      };
      const [first, second] = [call(), call()];

      first.cancel();
      expect(await waitFor(20_000)).toEqual([1, false]);
      second.cancel();
      expect(await waitFor(9999)).toEqual([2, true]);
      call().cancel();
      expect(await waitFor(9999)).toEqual([3, true]);

      await expect(waitFor(2)).rejects.toThrow(
        /interrupted while nodes were catching up. Run the command again$/,
      );
      expect(answers[0]).toMatch(/timed out before the promotion finished. Run the command again$/);
    }));

  test.each([
    { error: FAILURE, hasWaited: true, returnMs: 3050, delayMs: 3100 },
    { error: FAILURE, hasWaited: true, returnMs: 60_000, delayMs: 10_000 },
    { error: FAILURE, hasWaited: false, returnMs: 3050, delayMs: 0 },
    { error: new TypeError("a bug"), hasWaited: true, returnMs: 3050, delayMs: 0 },
  ])(
    "without a caller holds $error back for $delayMs ms",
    ({ error, hasWaited, returnMs, delayMs }) =>
      simulated(async ({ clock }) => {
        const [command, request] = [new PromoteCommand(clock, true), new CancelSource()];
        let isDismissed = false;
        command.addCaller(request.signal).catch(() => (isDismissed = true));
        if (hasWaited) command.noteWait();
        request.cancel();
        clock.schedule(returnMs, () => void command.addCaller(undefined));
        const beganMs = clock.monotonicMs();

        await expect(command.fail(error, new CancelSource().signal)).rejects.toBe(error);

        expect(Math.round(clock.monotonicMs() - beganMs)).toBe(delayMs);
        expect(isDismissed).toBe(delayMs > 0);
      }),
  );
});

type Step = readonly ["ballot" | "failed wait" | "wait" | "skip", seconds: number];

test.each<[Step[]]>([
  [
    [
      ["ballot", 9],
      ["ballot", 9],
      ["ballot", 9],
      ["ballot", 0],
    ],
  ],
  [
    [
      ["skip", 60],
      ["wait", 60],
      ["ballot", 19],
      ["ballot", 2],
      ["ballot", 0],
    ],
  ],
  [
    [
      ["failed wait", 19],
      ["wait", 60],
      ["failed wait", 21],
      ["failed wait", 19],
      ["failed wait", 21],
    ],
  ],
])("the ballots end with the second late ballot or the second long wait in vain: %j", (steps) =>
  simulated(async ({ clock }) => {
    const budget = new BallotBudget(clock);

    for (const [kind, seconds] of steps) {
      expect(budget.isSpent).toBe(false);
      await sleep(clock, 1000 * seconds);
      if (kind === "ballot") budget.noteBallot();
      else if (kind === "skip") budget.skip();
      else budget.noteWait(kind === "wait");
    }

    expect(budget.isSpent).toBe(true);
  }),
);

describe("the nodes for which a promotion waits", () => {
  const node = (name: string, timestamp: number, more: Partial<PeerState> = {}): PeerState => ({
    name,
    role: { clusterId: 1, nodeId: 1, members: [], site: FIRST_EPOCH },
    position: { history: [], timestamp },
    ...more,
  });
  const lagging = (name: string, more: Partial<PeerState> = {}) =>
    node(name, 1, { catchUpTs: 9, ...more });

  test.each<[PeerState[], string | undefined]>([
    [[node("a", 9), node("b", 1)], undefined],
    [[node("a", 9), lagging("c"), lagging("b")], "b, c"],
    [[node("a", 9), node("b", 9), lagging("c")], undefined],
    [[node("a", 9), node("b", 8), lagging("c")], "c"],
    [[node("a", 9), node("b", 9, { position: undefined }), lagging("c")], "c"],
    [[node("a", 9), node("b", 9, { catchUpTs: 9 }), lagging("c")], "b, c"],
    [[lagging("b", { copy: { copiedBytes: 1_250_001 } })], "b (1.2 MB)"],
    [
      [lagging("b", { copy: { copiedBytes: 0, totalBytes: 900 << 20 } })],
      "b (0 B of about 900 MB)",
    ],
  ])("are those that catch up, until a majority is at the fork: case %#", (up, names) =>
    simulated(async ({ clock }) => {
      const laggards = new Laggards(clock, 3);

      laggards.note(up);

      expect(laggards.describe()).toBe(
        names && `the promotion is waiting for ${names} to catch up`,
      );
    }),
  );

  test("include a silent node for ten seconds, and no node that has given up", () =>
    simulated(async ({ clock }) => {
      const laggards = new Laggards(clock, 3);
      laggards.note([lagging("b"), lagging("c")]);

      await sleep(clock, 9999);
      laggards.note([node("b", 1)]);
      expect(laggards.describe()).toContain("for c to");
      await sleep(clock, 2);
      laggards.note([]);

      expect(laggards.areAwaited).toBe(false);
    }));
});

test("a repeated step runs alone, can be hurried, outlasts a failure, and ends with its loop", () =>
  simulated(async (environment) => {
    const { clock } = environment;
    const beganMs = clock.monotonicMs();
    const elapsedMs = (): number => Math.round(clock.monotonicMs() - beganMs);
    const starts: number[] = [];
    const loop = new Repeating(environment, async () => {
      starts.push(elapsedMs());
      await sleep(clock, 100);
      if (starts.length === 3) throw FAILURE;
      return 400;
    });

    for (const ms of [50, 700]) clock.schedule(ms, () => loop.hurry());
    await sleep(clock, 1850);
    await loop.close();
    const closedMs = elapsedMs();
    loop.hurry();
    await sleep(clock, 5000);

    expect([starts, closedMs]).toEqual([[0, 500, 700, 1800], 1900]);
  }));
