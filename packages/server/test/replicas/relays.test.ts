import { expect, test } from "vitest";
import { type ReplicaWorld, withReplicas } from "./replica-world.ts";

const US = ["u1", "u2", "u3"];
const WRITTEN_BYTES = 400_000;

/** One member in `eu`, and three replicas in `us`. */
async function withRegions(body: (world: ReplicaWorld) => Promise<void>): Promise<void> {
  await withReplicas({ names: ["n1"], locations: { n1: { region: "eu" } } }, async (world) => {
    world.simulation.network.place("eu", ["n1"]);
    await write(world);
    await Promise.all(US.map((host) => world.start(host, { region: "us" })));
    await world.until(async () => (await world.listed()).length === US.length);
    await body(world);
  });
}

/** Writes `WRITTEN_BYTES` that cannot be compressed. */
async function write(world: ReplicaWorld): Promise<void> {
  const app = await world.app(await world.leader());
  const { random } = world.environment;
  for (let count = 0; count < 40; count++) {
    await app.kv.put(random.nextUint32(), random.fill(new Uint8Array(WRITTEN_BYTES / 40)));
  }
}

/** How often the link from `eu` to `us` carries a round of writes until these replicas have it. */
async function crossings(world: ReplicaWorld, hosts: readonly string[]): Promise<number> {
  const sent = (): number => world.simulation.network.bytesSentBetweenRegions("eu", "us");
  const before = sent();
  await write(world);
  await world.caughtUp(...hosts);
  return Math.round((10 * (sent() - before)) / WRITTEN_BYTES) / 10;
}

async function relayOf(world: ReplicaWorld): Promise<[string, string[]]> {
  const relay = (await world.listed()).find(({ source }) => source === "n1")!.name;
  return [relay, US.filter((host) => host !== relay)];
}

test("the link to a region carries one copy and each write once, however many replicas are there", () =>
  withRegions(async (world) => {
    const { network } = world.simulation;
    const [, others] = await relayOf(world);

    expect(await crossings(world, US)).toBe(1);
    for (const host of others) expect(network.bytesSent("n1", host)).toBeLessThan(20_000);
  }));

test.each<[string, (world: ReplicaWorld, relay: string) => unknown]>([
  ["dies", (world, relay) => world.simulation.host(relay).kill()],
  ["shuts down", (world, relay) => world.stop(relay)],
  ["is cut off", (world, relay) => world.simulation.network.partition([["n1"], [relay]])],
  [
    "has a slow link",
    (world, relay) =>
      world.simulation.network.override("n1", relay, { bandwidthBytesPerSecond: 5000 }),
  ],
])("when the relay %s, another takes over without a copy", (_, fail) =>
  withRegions(async (world) => {
    const [relay, others] = await relayOf(world);

    await fail(world, relay);
    await write(world);
    await world.caughtUp(...others);

    expect(others.map((host) => world.copies(host))).toEqual([1, 1]);
    expect(await crossings(world, others)).toBe(1);
  }),
);

test("a relay that was cut off returns behind the new one, and feeds nobody", () =>
  withRegions(async (world) => {
    const [relay, others] = await relayOf(world);
    const cut = world.simulation.network.partition([["n1"], [relay]]);
    await write(world);
    await world.caughtUp(...others);

    cut.heal();
    await world.until(async () => (await world.listed()).length === US.length);

    expect((await relayOf(world))[0]).not.toBe(relay);
    expect(await crossings(world, US)).toBe(1);
    expect(world.copies(relay)).toBe(1);
    const request = {
      type: "followHead",
      node: undefined,
      isConfirmed: false,
      isWatched: false,
    } as const;
    const node = { type: "node", method: "certificate", name: others[0]! } as const;
    await expect(
      world.replica(relay).feed.head(request, { ...node, connection: 0, address: "" }),
    ).rejects.toThrow("FORBIDDEN");
  }));

test("replicas take the stream from a member of their region, and from a relay while it is down", () => {
  const locations = { n1: { region: "eu" }, n2: { region: "eu" }, n3: { region: "us" } };
  return withReplicas({ locations }, async (world) => {
    for (const host of ["u1", "u2"]) await world.start(host, { location: { region: "us" } });
    await world.untilListed({ u1: "n3", u2: "n3" });

    world.kill("n3");
    await world.untilListed({ u1: await world.leader("n3"), u2: "u1" });
    await write(world);
    await world.caughtUp("u1", "u2");
    await world.restart("n3");

    await world.untilListed({ u1: "n3", u2: "n3" });
    await write(world);
    await world.caughtUp("u1", "u2");
    expect([world.copies("u1"), world.copies("u2")]).toEqual([1, 1]);
  });
});
