/**
 * A transaction over three stores, of which `a` is the home, while each subset of the parties fails at each step. With only
 * one participant beside the home, "some have answered" and "all have answered" would be the same.
 *
 * Restarts are the expensive part. So many transactions, each on a key of its own, wait at different steps for one failure.
 */
import { KvsError, isKvsError } from "@kvs/env";
import { type Database, type RequestType, resolveAcross, transactionAcross } from "@kvs/protocol";
import { type Choices, everyChoice, everyChoiceAsync } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { decisionCount, intercepted } from "../src/scenarios/across/intercepted.ts";
import { type AcrossWorld, type Gate, addOne, counts, lost, withClusters } from "./across-world.ts";

const STORES = ["a", "b", "c"];
const SERVERS = { clusters: STORES.map((name) => [name]), untilMs: 5_000_000, hasLateTimers: true };
/** Longer than a client insists on an answer, and than a home waits before it delivers a decision again. */
const AWAY_MS = 45_000;

/** The steps of a client, with the stores to which it sends each. */
const STEPS = {
  enlist: STORES,
  recordDecision: ["a"],
  prepare: ["b", "c"],
  commit: ["a"],
  applyDecision: ["b", "c"],
  forgetDecision: ["a"],
} as const;
const GATED = [...Object.keys(STEPS), "askDecision", "inDoubt", "listDecisions"] as RequestType[];

/** A moment of the protocol: these stores have executed the request of a step, and the others have not yet got it. */
interface Moment {
  readonly step: RequestType;
  readonly addressees: readonly string[];
  readonly executed: readonly string[];
}

/** All moments of a client's protocol. */
const MOMENTS: Moment[] = [];
everyChoice((choices) => {
  const [step, addressees] = choices.pick(Object.entries(STEPS));
  MOMENTS.push({ step: step as RequestType, addressees, executed: subsetOf(choices, addressees) });
});
/** Where a client that dies leaves a participant prepared. */
const LEFT_PREPARED = MOMENTS.filter(
  ({ step, executed: { length } }) =>
    step === "commit" ||
    (step === "prepare" && length === 1) ||
    (step === "applyDecision" && length === 1),
);

function subsetOf(choices: Choices, items: readonly string[]): string[] {
  return items.filter(() => choices.flag());
}

/** Stops the requests of a step at a moment, once, and lets them go on when some parties have failed. */
class Breakpoint {
  readonly #moment: Moment;
  readonly #waiting = new Set<string>();
  readonly #resumed = Promise.withResolvers<readonly string[]>();
  #failed: readonly string[] | undefined;

  constructor(moment: Moment) {
    this.#moment = moment;
  }

  readonly gate: Gate = async (to, { type }, send) => {
    const { step, addressees, executed } = this.#moment;
    if (this.#failed?.includes("client") === true) return never();
    if (this.#failed !== undefined || type !== step || !addressees.includes(to)) return send();
    const answer = executed.includes(to) ? await send() : undefined;
    this.#waiting.add(to);
    const failed = await this.#resumed.promise;
    if (failed.includes("client")) return never();
    if (!executed.includes(to)) return send();
    if (failed.includes(to)) throw lost();
    return answer;
  };

  /** Waits for the moment, and throws if it does not come. */
  async reach(world: AcrossWorld): Promise<void> {
    for (let waitedMs = 0; this.#waiting.size < this.#moment.addressees.length; waitedMs += 50) {
      if (waitedMs > 2 * AWAY_MS) throw new Error(`${JSON.stringify(this.#moment)} is not reached`);
      await world.sleep(50);
    }
  }

  resume(failed: readonly string[]): void {
    this.#failed = failed;
    this.#resumed.resolve(failed);
  }
}

function never(): Promise<never> {
  return new Promise(() => {});
}

function gated(databases: readonly Database[], gate: Gate): Database[] {
  return databases.map((database, at) =>
    GATED.reduce(
      (inner, type) =>
        intercepted(inner, type, (send, request) => gate(STORES[at]!, request, send)),
      database,
    ),
  );
}

function connectAll(world: AcrossWorld): Promise<Database[]> {
  return Promise.all(STORES.map((name) => world.connect(name)));
}

/** A transaction that waits at a moment. */
interface Stopped {
  readonly moment: Moment;
  readonly key: string;
  readonly breakpoint: Breakpoint;
  /** What its client will report: `done`, or the outcome of its error. */
  readonly report: Promise<string>;
}

/** Runs a transaction up to each moment. Each adds 1 to a new key of all stores. */
async function stopAt(
  world: AcrossWorld,
  databases: readonly Database[],
  moments: readonly Moment[],
): Promise<Stopped[]> {
  const stopped = moments.map((moment): Stopped => {
    const key = `key ${world.environment.random.nextUint32()}`;
    const breakpoint = new Breakpoint(moment);
    const confirmed = new Set<string>();
    const gate: Gate = async (to, request, send) => {
      const answer = await breakpoint.gate(to, request, send);
      if (request.type === "applyDecision" && answer === "committed") confirmed.add(to);
      return answer;
    };
    const report = transactionAcross(gated(databases, gate), async (transactions) => {
      await Promise.all(
        transactions.map(async (tx) => tx.put(key, ((await tx.get<number>(key)) ?? 0) + 1)),
      );
    }).then(
      () => (confirmed.size === 2 ? "done" : "done before all have confirmed"),
      (error: unknown) => (isKvsError(error) ? error.outcome : String(error)),
    );
    return { moment, key, breakpoint, report };
  });
  for (const { breakpoint } of stopped) await breakpoint.reach(world);
  return stopped;
}

async function killClient(
  databases: readonly Database[],
  stopped: readonly Stopped[],
): Promise<void> {
  for (const { breakpoint } of stopped) breakpoint.resume(["client"]);
  await Promise.all(databases.map((db) => db.close()));
}

/** The stores come back one after the other, so that each meets the absence of the next. */
async function restartAll(
  world: AcrossWorld,
  victims: readonly string[],
  awayMs: number,
): Promise<void> {
  for (const name of victims) {
    await world.sleep(awayMs);
    world.restart(name);
  }
}

/** Waits until no store has an open or a prepared transaction. */
async function untilFinished(world: AcrossWorld, databases: readonly Database[]): Promise<void> {
  for (const db of databases) {
    for (let waitedMs = 0; ; waitedMs += 1000) {
      const { open, locks, inDoubt } = (await db.stats()).transactions;
      if (open + locks + inDoubt === 0) break;
      if (waitedMs > 4 * AWAY_MS) throw new Error("a store does not finish its transactions");
      await world.sleep(1000);
    }
  }
}

/** How often a transaction may have taken effect, by what its client has reported. */
const EFFECTS: Readonly<Record<string, readonly number[]>> = {
  done: [1],
  applied: [1],
  none: [0],
  unknown: [0, 1],
};

/** Checks that all stores agree with each other and with the report. Without one, the home's commit alone decides. */
async function expectAgreement(
  databases: readonly Database[],
  { moment, key }: Stopped,
  report?: string,
): Promise<void> {
  const { step, executed } = moment;
  const isDecided = step === "commit" ? executed.length > 0 : /^(?:apply|forget)/.test(step);
  const found = await Promise.all(databases.map(async (db) => (await db.kv.get(key)) ?? 0));
  const allowed = report === undefined ? [Number(isDecided)] : (EFFECTS[report] ?? []);
  const expected = allowed.filter((count) => count > 0 || !isDecided).map((n) => [n, n, n]);
  expect(expected, `${report ?? "dead"} at ${step} of [${executed.join()}]`).toContainEqual(found);
}

async function expectNoDecisions(world: AcrossWorld): Promise<void> {
  await world.sleep(2 * AWAY_MS);
  expect(await Promise.all((await connectAll(world)).map(decisionCount))).toEqual([0, 0, 0]);
}

test.each([
  { how: "for a moment", awayMs: 1, reports: ["done"] },
  { how: "for long", awayMs: AWAY_MS, reports: ["applied", "done", "none", "unknown"] },
])(
  "three stores agree with each other and with a living or dead client, whichever of them lose power $how at whichever step",
  ({ awayMs, reports }) =>
    withClusters(SERVERS, async (world) => {
      const seen = new Set<string>();

      await everyChoiceAsync(async (choices) => {
        const victims = subsetOf(choices, STORES);
        const [ofLiving, ofDead] = [await connectAll(world), await connectAll(world)];
        const living = await stopAt(world, ofLiving, MOMENTS);
        const dead = await stopAt(world, ofDead, MOMENTS);
        for (const name of victims) world.crash(name);
        for (const { breakpoint } of living) breakpoint.resume(victims);
        await Promise.all([killClient(ofDead, dead), restartAll(world, victims, awayMs)]);
        for (const { report } of living) seen.add(await report);
        await Promise.all(ofLiving.map((db) => db.close()));

        const all = await connectAll(world);
        await untilFinished(world, all);
        await Promise.all([
          ...living.map(async (each) => expectAgreement(all, each, await each.report)),
          ...dead.map((each) => expectAgreement(all, each)),
        ]);
        await Promise.all(all.map((db) => db.close()));
      });

      expect([...seen].toSorted()).toEqual(reports);
      await expectNoDecisions(world);
    }),
);

test("nothing is committed, whichever participants refuse to prepare", () =>
  withClusters({ clusters: [] }, async (world) => {
    const all = await Promise.all(STORES.map((name) => world.open(name)));
    const refusal = new KvsError("FORBIDDEN", "no right", { outcome: "none" });

    for (const refusing of [["b"], ["c"], ["b", "c"]]) {
      const gate: Gate = (to, { type }, send) =>
        type === "prepare" && refusing.includes(to) ? Promise.reject(refusal) : send();
      await expect(addOne(gated(all, gate))).rejects.toThrow(refusal.message);

      expect(await counts(...all)).toEqual([0, 0, 0]);
      for (const db of all)
        expect((await db.stats()).transactions).toMatchObject({ open: 0, locks: 0, inDoubt: 0 });
    }
  }));

test.each<Moment>([
  { step: "askDecision", addressees: ["a"], executed: ["a"] },
  { step: "applyDecision", addressees: ["b", "c"], executed: ["b"] },
])(
  "three servers finish the transactions of a dead client, whichever of them lose power at their own $step",
  (moment) =>
    withClusters(SERVERS, async (world) => {
      await everyChoiceAsync(async (choices) => {
        const victims = subsetOf(choices, STORES);
        const breakpoint = new Breakpoint(moment);
        // While its questions get no answer, a participant stays prepared until the home delivers.
        world.peerGate = (to, request, send) =>
          request.type === moment.step
            ? breakpoint.gate(to, request, send)
            : Promise.reject(lost());
        const ofDead = await connectAll(world);
        const dead = await stopAt(world, ofDead, LEFT_PREPARED);
        await killClient(ofDead, dead);
        await breakpoint.reach(world);
        for (const name of victims) world.crash(name);
        world.peerGate = (_to, _request, send) => send();
        breakpoint.resume(victims);
        await restartAll(world, victims, AWAY_MS);

        const all = await connectAll(world);
        await untilFinished(world, all);
        await Promise.all(dead.map((each) => expectAgreement(all, each)));
        await world.until(async () =>
          world.sleep(5000).then(async () => (await decisionCount(all[0]!)) === 0),
        );
        await Promise.all(all.map((db) => db.close()));
      });
    }),
);

test("resolveAcross can be repeated, whichever of three embedded stores have failed at whichever of its steps", () =>
  withClusters({ ...SERVERS, clusters: [] }, async (world) => {
    const steps = ["inDoubt", "askDecision", "applyDecision", "listDecisions", "forgetDecision"];
    const openAll = (): Promise<Database[]> => Promise.all(STORES.map((name) => world.open(name)));
    let all = await openAll();

    await everyChoiceAsync(async (choices) => {
      const [step, victims] = [choices.pick(steps), subsetOf(choices, STORES)];
      const dead = await stopAt(world, all, LEFT_PREPARED);
      await killClient(all, dead);
      all = await openAll();
      let isReached = false;
      const failing: Gate = (to, { type }, send) => {
        isReached ||= type === step;
        return isReached && victims.includes(to) ? Promise.reject(lost()) : send();
      };

      await resolveAcross(gated(all, failing)).catch((error: unknown) => {
        if (!isKvsError(error, "CONNECTION_LOST")) throw error;
      });
      await world.sleep(1000); // the home removes the decisions that it was told to forget
      const { inDoubt } = await resolveAcross(all);

      expect([isReached, inDoubt, await decisionCount(all[0]!)]).toEqual([true, [], 0]);
      await Promise.all(dead.map((each) => expectAgreement(all, each)));
    });
  }));
