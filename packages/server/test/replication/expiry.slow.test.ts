import { decodeUtf8 } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];
const HOUR_MS = 3_600_000;

/** Puts a value with a time to live, and looks at it on every node before and after its time. */
async function expectTimely({ app, sleep }: ClusterWorld, leader: string): Promise<void> {
  const read = (names: readonly string[]): Promise<unknown[]> =>
    Promise.all(names.map(async (name) => (await app(name)).kv.get("session")));
  await (await app(leader)).kv.put("session", "token", { ttlMs: 3000 });
  await sleep(2500);
  expect(await read(NAMES)).toEqual(["token", "token", "token"]);
  await sleep(600);
  expect(await read(NAMES)).toEqual([undefined, undefined, undefined]);
}

test("a time to live lasts as long as it says after the leader's clock was ahead, under the next one, too", async () => {
  await withNodes({}, async (world) => {
    const { app, leader, simulation, kill, restart } = world;
    const first = await leader();
    simulation.host(first).clock.jump(HOUR_MS);
    await (await app(first)).kv.put("boot", true);
    simulation.host(first).clock.jump(-HOUR_MS);
    await expectTimely(world, first);

    kill(first);
    const second = await leader(first);
    await restart(first);
    await expectTimely(world, second);
  });
});

test("a node whose clock jumps shows and hides values as its leader does", async () => {
  await withNodes({}, async (world) => {
    const first = await world.leader();
    await expectTimely(world, first);
    for (const name of NAMES) {
      if (name !== first) world.simulation.host(name).clock.jump(name < first ? HOUR_MS : -HOUR_MS);
    }
    await expectTimely(world, first);
  });
});

test("a node that starts with a wrong clock shows and hides values as its leader does", async () => {
  await withNodes({}, async (world) => {
    const { simulation, kill, restart, leader } = world;
    const first = await leader();
    await expectTimely(world, first);
    for (const [at, name] of NAMES.filter((each) => each !== first).entries()) {
      simulation.host(name).clock.jump(at === 0 ? HOUR_MS : -HOUR_MS);
      kill(name);
      await restart(name);
    }
    await expectTimely(world, await leader());
  });
});

test("a lead of the commit time is reported by every node", async () => {
  await withNodes({}, async (world) => {
    const leader = await world.leader();
    const get = async (name: string, path: string): Promise<string> =>
      decodeUtf8((await world.environment.network.request(`http://${name}:5000${path}`)).body!);
    expect(JSON.parse(await get(leader, "/health")).checks.clock).toBeUndefined();

    world.simulation.host(leader).clock.jump(HOUR_MS);
    await (await world.app(leader)).kv.put("a", 1);
    world.simulation.host(leader).clock.jump(-HOUR_MS);
    await world.sleep(1000);

    for (const name of ["n1", "n2", "n3"]) {
      expect(JSON.parse(await get(name, "/health"))).toMatchObject({
        status: "degraded",
        checks: { clock: "warn" },
        clock: { lead_seconds: 3600 },
      });
      expect(await get(name, "/metrics")).toMatch(/^kvs_clock_lead_seconds 3600$/m);
    }
  });
});
