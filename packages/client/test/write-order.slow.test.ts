import { describe, expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type ConnectedDatabase } from "../src/connect-with.ts";
import {
  NODES,
  type ReplicasOptions,
  type ReplicatedWorld,
  withReplicas,
} from "./replicated-world.ts";

/** A burst lasts longer than an election, so that its calls meet every phase of a disturbance. */
const WRITES = 60;
const GAP_MS = 10;
const STALL_MS = 500;
/** Some writes are always on their way. */
const KNOBS = { buggify: false, link: { delayMinMs: 5, delayMeanMs: 0 } };

type Disturbance = (world: ReplicatedWorld) => Promise<unknown>;

/** Begins a write of each number, and awaits none before the last. */
async function burst<T>(world: ReplicatedWorld, write: (n: number) => Promise<T>): Promise<T[]> {
  const writes: Promise<T>[] = [];
  for (let n = 0; n < WRITES; n++) {
    writes.push(write(n));
    await world.sleep(GAP_MS);
  }
  return Promise.all(writes);
}

/** Puts of one key get ascending versions, and each update of one document finds the one before. */
async function expectOrder(db: ConnectedDatabase, world: ReplicatedWorld): Promise<void> {
  const counters = db.collection<{ _id?: string; n: number }>("counters");

  const answers = await burst(world, (n) =>
    Promise.all([db.kv.put("key", n), counters.findOneAndUpdate({ _id: "a" }, { $set: { n } })]),
  );

  const versions = answers.map(([{ version }]) => version);
  expect(versions).toEqual(versions.toSorted((left, right) => left - right));
  expect(answers.map(([, before]) => before?.n)).toEqual(answers.map((_, n) => n - 1));
  expect(await db.kv.get("key")).toBe(WRITES - 1);
}

function withClient(
  options: ReplicasOptions,
  body: (db: ConnectedDatabase, world: ReplicatedWorld) => Promise<unknown>,
): Promise<void> {
  return withReplicas({ ...options, knobs: KNOBS }, async (world) => {
    await world.leader();
    await using db = await world.connect({ timeoutMs: 60_000 });
    await db.collection("counters").insert({ _id: "a", n: -1 });
    await body(db, world);
  });
}

const DISTURBANCES: Readonly<Record<string, Disturbance>> = {
  "the leader stalls": async ({ simulation, leader }) =>
    simulation.host(await leader()).pause(STALL_MS),
  "both followers stall": async ({ simulation, leader }) => {
    const name = await leader();
    for (const each of NODES) if (each !== name) simulation.host(each).pause(STALL_MS);
  },
  "all nodes stall": async ({ simulation }) => {
    for (const name of NODES) simulation.host(name).pause(STALL_MS);
  },
  "the leader is cut off from the other nodes": async ({ simulation: { network }, leader }) => {
    const name = await leader();
    const others = NODES.filter((each) => each !== name);
    network.healAfter(network.partition([[name], others]), STALL_MS);
  },
  "the leader is killed": async ({ kill, leader }) => kill(await leader()),
  "the leader stops": async ({ stop, leader }) => stop(await leader()),
  "leadership is handed over": async ({ node, leader }) => node(await leader()).handOver(),
  "connections break": async ({ simulation, leader, sleep }) => {
    for (let round = 0; round < 8; round++) {
      simulation.network.resetConnections("client", await leader());
      await sleep(70 + round);
    }
  },
};

describe.each(seeds(1))(
  "writes that are not awaited take effect in the order of their calls, seed %i",
  (seed) => {
    test.each(Object.entries(DISTURBANCES))("if %s", (_, disturb) =>
      withClient({ seed }, (db, world) =>
        Promise.all([
          world.sleep(3 * GAP_MS + 2).then(() => disturb(world)),
          expectOrder(db, world),
        ]),
      ),
    );

    test("if the server refuses some of them as overloaded", () =>
      withClient({ seed, server: { limits: { requestsMax: 2 } } }, expectOrder));

    test("if it also limits their rate", () => {
      const server = { limits: { requestsMax: 2 }, addressLimits: { requestsPerSecond: 30 } };
      return withClient({ seed, server }, expectOrder);
    });

    test("if their session has expired", () =>
      withClient({ seed }, async (db, world) => {
        // Sessions expire by the time in the cluster's log.
        for (const name of NODES) world.simulation.host(name).clock.jump(2 * 3_600_000);

        await expectOrder(db, world);
      }));
  },
);
