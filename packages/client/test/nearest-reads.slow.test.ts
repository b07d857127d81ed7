import { expect, test } from "vitest";
import { type SitesWorld, withSites } from "./sites-world.ts";
import { NODES, withReplicas } from "./replicated-world.ts";

const LOCAL = { consistency: "local" } as const;

/** Three members in `eu`, and replicas in `us` beside the client. */
function regions(usCount: number, isLabelled = true): Parameters<typeof withSites>[0] {
  const label = (region: string, zone: string): object => (isLabelled ? { region, zone } : {});
  return [
    {
      members: ["e1", "e2", "e3"].map((name) => ({ name, place: "eu", ...label("eu", "a") })),
      replicas: Array.from({ length: usCount }, (_, at) => ({
        name: `u${at}`,
        place: "us",
        ...label("us", at < 2 ? "a" : "b"),
      })),
    },
  ];
}

/** Reads for three seconds so that the client can choose, and then tells which nodes answer. */
async function readers(world: SitesWorld, read: () => Promise<unknown>): Promise<string[]> {
  for (let count = 0; count < 30; count++) await Promise.all([read(), world.sleep(100)]);
  world.reads.clear();
  for (let count = 0; count < 40; count++) await read();
  return [...world.reads].toSorted();
}

test.each([
  ["?region=us&zone=a", ["u0", "u1"]],
  ["?region=us&zone=c", ["u0", "u1", "u2"]],
  ["?region=eu", ["e1", "e2", "e3"]],
  ["?region=asia", ["u0", "u1", "u2"]],
  ["", ["u0", "u1", "u2"]],
])("with the URL kvs://e1/app%s, reads go to %j", (query, expected) =>
  withSites(regions(3), async (world) => {
    await using db = await world.connect(`kvs://e1/app${query}`, LOCAL);

    expect(await readers(world, () => db.kv.get("a"))).toEqual(expected);
  }),
);

test("nodes that name no region are chosen by their round trips", () =>
  withSites(regions(2, false), async (world) => {
    await using db = await world.connect("kvs://e1/app", LOCAL);

    expect(await readers(world, () => db.kv.get("a"))).toEqual(["u0", "u1"]);
  }));

test("reads go further away while the near nodes are down, and come back with them", () =>
  withSites(regions(3), async (world) => {
    await using db = await world.connect("kvs://e1/app", { ...LOCAL, region: "us", zone: "a" });
    const read = (): Promise<unknown> => db.kv.get("a");
    await readers(world, read);

    const { network } = world.simulation;
    network.partition([["client"], ["u0", "u1"]]);
    expect(await readers(world, read)).toEqual(["u2"]);
    network.partition([["client"], ["u2"]]);
    expect(await readers(world, read)).toEqual(["e1", "e2", "e3"]);
    network.heal();
    expect(await readers(world, read)).toEqual(["u0", "u1"]);
  }));

test("reads move to an added replica and leave a removed one, before the periodic refresh of the members", () =>
  withSites(regions(3), async (world) => {
    world.listReplicas(["u0", "u1"]);
    await using db = await world.connect("kvs://e1/app?region=us", LOCAL);
    const read = (): Promise<unknown> => db.kv.get("a");
    expect(await readers(world, read)).toEqual(["u0", "u1"]);

    world.listReplicas(["u1", "u2"]);

    expect(await readers(world, read)).toEqual(["u1", "u2"]);
  }));

test("clients of a hundred replicas connect to a few each, and to different ones", () =>
  withSites(regions(100), async (world) => {
    const all = new Set<string>();
    for (const query of ["?region=us", "?region=us", ""]) {
      await using db = await world.connect(`kvs://e1/app${query}`, LOCAL);

      const used = await readers(world, () => db.kv.get("a"));

      expect(used.filter((name) => name.startsWith("u"))).toHaveLength(8);
      expect(world.connectionCount()).toBeLessThanOrEqual(11);
      for (const name of used) all.add(name);
    }
    expect(all.size).toBeGreaterThan(16);
  }));

test("a client that only reads leaves a node that lags", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const behind = NODES.find((name) => name !== leader)!;
    const { network } = world.simulation;
    network.place(
      "far",
      NODES.filter((name) => name !== behind),
    );
    network.place("near", ["client"]);
    await using writer = await world.connect();
    await using reader = await world.connect(LOCAL);
    await writer.kv.put("a", 1);
    const seen = async (): Promise<unknown> => {
      for (let count = 0; count < 50; count++) {
        await Promise.all([reader.kv.get("a"), world.sleep(100)]);
      }
      return reader.kv.get("a");
    };
    expect(await seen()).toBe(1);

    network.partition([[behind], NODES.filter((name) => name !== behind)]);
    await writer.kv.put("a", 2);

    expect(await seen()).toBe(2);
  }));

test("answers that are late only by their distance make the client ask no other node", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const { network } = world.simulation;
    network.place("home", NODES);
    network.place("away", ["client"]);
    network.configureRemote({ delayMinMs: 170 });
    await using db = await world.connect();
    await db.kv.put("a", 0);
    await world.sleep(3000);
    const others = NODES.filter((name) => name !== leader);
    const sent = (): number[] => others.map((name) => network.bytesSent("client", name));
    const before = sent();

    for (let count = 1; count <= 20; count++) await db.kv.put("a", count);

    expect(sent()).toEqual(before);
  }));
