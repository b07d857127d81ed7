import { decodeUtf8 } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];
const HOUR_MS = 3_600_000;

/** Each node's `error_seconds` in `/health`, or 0 if it has none. */
function errorsOf({ environment }: ClusterWorld): Promise<number[]> {
  return Promise.all(
    NAMES.map(async (name) => {
      const { body } = await environment.network.request(`http://${name}:5000/health`);
      return JSON.parse(decodeUtf8(body!)).clock?.error_seconds ?? 0;
    }),
  );
}

/** Stores a session that has ended, and one with half an hour left. */
async function storeSessions(world: ClusterWorld, leader: string): Promise<void> {
  const sessions = (await world.app(leader)).collection("sessions");
  await sessions.createIndex({ until: 1 }, { expireAfterSeconds: 0 });
  const nowMs = world.environment.clock.wallMs();
  await sessions.insertMany([
    { _id: "short", until: new Date(nowMs + 5000) },
    { _id: "long", until: new Date(nowMs + HOUR_MS / 2) },
  ]);
}

async function sessionsAt(world: ClusterWorld, name: string): Promise<unknown[]> {
  return (await world.app(name)).collection("sessions").distinct("_id");
}

test("a leader whose clock jumps ahead expires documents by the other members' time", () =>
  withNodes({}, async (world) => {
    const leader = await world.leader();
    await storeSessions(world, leader);

    world.simulation.host(leader).clock.jump(HOUR_MS);
    await world.sleep(8000);

    expect(await sessionsAt(world, leader)).toEqual(["long"]);
    expect(await errorsOf(world)).toEqual(NAMES.map((name) => (name === leader ? 3600 : 0)));
  }));

test("a node with a fast clock that becomes the leader expires nothing early", () =>
  withNodes({}, async (world) => {
    const first = await world.leader();
    await storeSessions(world, first);
    const fast = NAMES.find((name) => name !== first)!;
    world.simulation.host(fast).clock.jump(HOUR_MS);
    world.kill(fast);
    await world.restart(fast);

    await world.until(async () => {
      if (world.node(fast).raft.role === "leader") return true;
      const leader = await world.leader();
      if (leader !== fast) {
        world.kill(leader);
        await world.leader(leader);
        await world.restart(leader);
      }
      return false;
    });
    await world.sleep(8000);

    expect(await sessionsAt(world, fast)).toEqual(["long"]);
  }));

test("a follower with a slow clock reports that until it is corrected, and delays no expiry", () =>
  withNodes({}, async (world) => {
    const leader = await world.leader();
    const slow = NAMES.find((name) => name !== leader)!;
    await storeSessions(world, leader);

    world.simulation.host(slow).clock.jump(-HOUR_MS);
    await world.sleep(8000);

    expect(await sessionsAt(world, leader)).toEqual(["long"]);
    expect(await errorsOf(world)).toEqual(NAMES.map((name) => (name === slow ? -3600 : 0)));
    world.simulation.host(slow).clock.jump(HOUR_MS);
    await world.sleep(3000);
    expect(await errorsOf(world)).toEqual([0, 0, 0]);
  }));

test("with a lead, every node reads the past by true dates, also under the next leader", () =>
  withNodes({ store: { historyMs: 24 * HOUR_MS } }, async (world) => {
    const { app, environment, simulation, sleep } = world;
    const first = await world.leader();
    simulation.host(first).clock.jump(HOUR_MS);
    await (await app(first)).kv.put("step", "early");
    simulation.host(first).clock.jump(-HOUR_MS);
    const dates = new Map<string, Date>();
    const step = async (leader: string): Promise<void> => {
      await sleep(100);
      await (await app(leader)).kv.put("step", leader);
      dates.set(leader, new Date(environment.clock.wallMs()));
      await sleep(100);
    };

    await step(first);
    world.kill(first);
    await step(await world.leader(first));
    await world.restart(first);
    await sleep(1000);

    for (const name of NAMES)
      for (const [value, date] of dates)
        expect(await (await app(name)).at(date).kv.get("step")).toBe(value);
  }));

test("a follower reads at a version that it has yet to get from a leader with a fast clock", () =>
  withNodes({ store: { historyMs: 24 * HOUR_MS } }, async (world) => {
    const leader = await world.leader();
    const cut = NAMES.find((name) => name !== leader)!;
    const follower = await world.app(cut);
    const { network } = world.simulation;
    network.partition([[cut], NAMES.filter((name) => name !== cut)]);
    world.simulation.host(leader).clock.jump(HOUR_MS);
    const { version } = await (await world.app(leader)).kv.put("step", 1);

    world.simulation.after(20, () => network.heal());

    expect(await follower.at(version).kv.get("step")).toBe(1);
    await expect(follower.at(version + 4096 * HOUR_MS).kv.get("step")).rejects.toMatchObject({
      code: "MOMENT_IN_FUTURE",
    });
  }));
