import { sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, withNodes } from "../cluster-world.ts";
import { Writer, join, roleOf } from "../growth.ts";
import { type LocatedOptions, withLocations } from "../located-world.ts";

const NAMES = ["n1", "n2", "n3"];
const ROUND_TRIP_MS = 160;

/** Three nodes that have only been told their regions, 80 ms apart from their start on. */
function withRegions(
  options: Partial<LocatedOptions>,
  body: (world: ClusterWorld) => Promise<void>,
): Promise<void> {
  return withLocations({ places: ["eu", "us", "ap"], ...options }, (world) => {
    for (const name of NAMES) world.simulation.network.place(name, [name]);
    return body(world);
  });
}

function nowMs({ environment }: ClusterWorld): number {
  return environment.clock.monotonicMs();
}

test.each([
  ["a round trip of 80 ms", { delayMinMs: 40, delayMeanMs: 10 }],
  ["80 ms each way, with jitter and lost packets", { delayMeanMs: 20, lossProbability: 0.01 }],
])("with %s, one election is enough, and one more replaces a lost leader", async (_, link) => {
  for (const seed of seeds(1)) {
    await withRegions({ seed }, async (world) => {
      const { simulation, node, leader } = world;
      simulation.network.configureRemote(link);
      const first = await leader();
      const { term } = node(first).status();
      const writer = new Writer(world);
      await writer.write(30);
      await world.sleep(15_000);
      expect(NAMES.map((name) => node(name).status().term)).toEqual([term, term, term]);

      const fault = simulation.network.cutRegion(first);
      const second = await leader(first);
      await writer.write(5);
      const { term: secondTerm } = node(second).status();
      fault.heal();
      await world.until(() => node(first).status().leaderName === second);

      expect(node(second).status().term).toBe(secondTerm);
      await writer.check(await world.app(second));
    });
  }
});

test("links that stall for less than the election timeout cause no election", async () => {
  await withRegions({}, async ({ simulation: { network }, node, leader, sleep: pause }) => {
    // A simulated connection opens in one round trip, a real one with TLS in three.
    network.configureRemote({ delayMinMs: 240 });
    const first = await leader();
    const { term } = node(first).status();

    for (let stall = 0; stall < 5; stall++) {
      await pause(2000);
      const fault = network.cutRegion(first);
      await pause(700);
      fault.heal();
    }
    await pause(3000);

    expect(node(first).status()).toMatchObject({ term, role: "leader" });
  });
});

test("a write takes one round trip, however many others are on the way", async () => {
  await withRegions({}, async (world) => {
    const app = await world.app(await world.leader());
    await app.kv.put("first", 0); // it creates the database
    await world.sleep(1000);
    const trips: Promise<number>[] = [];

    for (let at = 0; at < 400; at++) {
      const startMs = nowMs(world);
      trips.push(app.kv.put(`key ${at}`, at).then(() => (nowMs(world) - startMs) / ROUND_TRIP_MS));
      await sleep(world.environment.clock, 1);
    }

    expect(Math.max(...(await Promise.all(trips)))).toBeLessThan(1.3);
  });
});

test("a node in another region joins, and gets megabytes of its snapshot in each round trip", async () => {
  const locations = { n1: { region: "eu" }, n2: { region: "us" } };
  const raft = { snapshotEntries: 20, keptEntries: 2 };
  await withNodes(
    { names: ["n1"], spares: ["n2"], locations, raft, knobs: { windowBytes: 4 << 20 } },
    async (world) => {
      const { simulation, environment, until } = world;
      const { network } = simulation;
      for (const name of ["n1", "n2"]) network.place(name, [name]);
      const app = await world.app(await world.leader());
      for (let at = 0; at < 80; at++)
        await app.kv.put(`key ${at}`, environment.random.fill(new Uint8Array(110_000)));

      await join(world, "n2");
      await until(() => network.bytesSent("n1", "n2") > 2 << 20); // the window has opened
      const startMs = nowMs(world);
      await until(() => network.bytesSent("n1", "n2") > 8 << 20);

      expect((nowMs(world) - startMs) / ROUND_TRIP_MS).toBeLessThan(3);
      await until(() => roleOf(world, "n1", "n2") === "voter");
      expect(await (await world.app("n2")).kv.get("key 0")).toEqual(await app.kv.get("key 0"));
    },
  );
});

test("nodes with a long election timeout elect a leader, though a connection takes over a second to open", async () => {
  const timing = { electionTicksMin: 400, electionTicksMax: 800 };
  await withNodes({ timing }, async ({ simulation, leader, crash, restart }) => {
    const first = await leader();
    const [one, other] = NAMES.filter((name) => name !== first);

    simulation.network.configure({ delayMinMs: 600 });
    crash(first);
    crash(one!);
    await restart(one!);

    expect([one, other]).toContain(await leader(first));
  });
});
