import { crc32 } from "node:zlib";
import { type HostedDatabase } from "@kvs/protocol";
import { subsetsInTurn } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { REPLICAS_KEY, type ReplicaList } from "../../src/replicas/replica-list.ts";
import { type ReplicaWorld, withReplicas } from "./replica-world.ts";

const US = ["u1", "u2", "u3"];
const VALUE_BYTES = 10_000;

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

/** Writes values that cannot be compressed. */
async function write(world: ReplicaWorld, values = 40): Promise<void> {
  const app = await world.app(await world.leader());
  const { random } = world.environment;
  for (let count = 0; count < values; count++) {
    await app.kv.put(random.nextUint32(), random.fill(new Uint8Array(VALUE_BYTES)));
  }
}

/** How often the link from `eu` to `us` carries a round of writes until these replicas have it. */
async function crossings(
  world: ReplicaWorld,
  hosts: readonly string[],
  values = 40,
): Promise<number> {
  const sent = (): number => world.simulation.network.bytesSentBetweenRegions("eu", "us");
  const before = sent();
  await write(world, values);
  await world.caughtUp(...hosts);
  return Math.round((10 * (sent() - before)) / (values * VALUE_BYTES)) / 10;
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

/** The members. With three, another one feeds the relay while the source is down. */
const EU = ["n1", "n2", "n3"].slice(0, fixtureSize(1, 3));
/** The source is the member that feeds the relay, and the relay feeds the two others. The third fails only in the deep run. */
const PARTIES = (["source", "relay", "second", "third"] as const).slice(0, fixtureSize(3, 4));
/** The values of the first copy. */
const COPIED = 8;
const STEPS = [
  "the copy crosses the link",
  "the relay passes the copy on",
  "commits cross the link",
  "the relay passes commits on",
  "another relay takes over",
] as const;

function entriesOf(world: ReplicaWorld, member: string): ReplicaList["replicas"] {
  return (
    (world.node(member).clusterRows.get(REPLICAS_KEY) as ReplicaList | undefined)?.replicas ?? []
  );
}

/** The hosts of the parties, once the leader has given each replica a source. */
async function partiesOf(world: ReplicaWorld): Promise<Record<(typeof PARTIES)[number], string>> {
  const leader = await world.leader();
  const entries = () => entriesOf(world, leader);
  const relays = () => entries().filter(({ source }) => EU.includes(source));
  await world.until(() => entries().length === US.length && relays().length === 1);
  const { name: relay, source } = relays()[0]!;
  const [second, third] = US.filter((host) => host !== relay) as [string, string];
  return { source, relay, second, third };
}

/** Starts the replicas, and returns in the middle of a step. */
async function reach(
  world: ReplicaWorld,
  step: (typeof STEPS)[number],
): ReturnType<typeof partiesOf> {
  const { network } = world.simulation;
  // Data then take long enough for a step to have a middle.
  const slow = { bandwidthBytesPerSecond: 5 * COPIED * VALUE_BYTES };
  network.configure(slow);
  network.configureRemote(slow);
  await Promise.all(US.map((host) => world.start(host, { region: "us" })));
  const parties = await partiesOf(world);
  const { source, relay, second } = parties;
  const [from, to] = step.includes("relay passes") ? [relay, second] : [source, relay];
  if (step.includes("copy")) {
    await world.until(() => network.bytesSent(from, to) > (COPIED * VALUE_BYTES) / 4);
    expect(world.replica(to).replica.version).toBe(0);
    return parties;
  }
  await world.caughtUp(...US);
  if (step === "another relay takes over") {
    const cut = network.partition([EU, [relay]]);
    await write(world, 1);
    await world.until(() =>
      entriesOf(world, source).some((each) => each.name !== relay && EU.includes(each.source)),
    );
    cut.heal();
    return partiesOf(world);
  }
  const { version } = world.replica(to).replica;
  await write(world, 4);
  await world.until(() => world.replica(to).replica.version > version);
  expect(world.replica(to).replica.version).toBeLessThan(world.node(source).store.publishedTs);
  return parties;
}

async function contentsOf(database: HostedDatabase): Promise<string[]> {
  const entries: string[] = [];
  for await (const { key, version, value } of database.kv.scan({ consistency: "local" }))
    entries.push(`${JSON.stringify(key)} ${version} ${crc32(value as Uint8Array)}`);
  return entries;
}

test.for(
  STEPS.flatMap((step) =>
    subsetsInTurn(PARTIES, STEPS, step, repeats).map((victims) => ({ step, victims })),
  ).filter((_, at) => at % fixtureSize(2, 1) === 0),
)(
  "a region ends with all data and one relay, although $victims lose power twice while $step",
  async ({ step, victims }) => {
    const locations = Object.fromEntries(EU.map((name) => [name, { region: "eu" }]));
    await withReplicas({ names: EU, locations }, async (world) => {
      world.simulation.network.place("eu", EU);
      await write(world, COPIED);
      const parties = await reach(world, step);
      const hosts = victims.map((party) => parties[party]);
      const restart = (): Promise<unknown> =>
        Promise.all(
          hosts.map((host) =>
            EU.includes(host) ? world.restart(host) : world.start(host, { region: "us" }),
          ),
        );

      for (const host of hosts) world.crash(host);
      if (EU.some((host) => !hosts.includes(host))) {
        await write(world, 1);
        await world.caughtUp(...US.filter((host) => !hosts.includes(host)));
      }
      await restart();
      for (const host of hosts) world.crash(host);
      await restart();

      await world.until(async () => (await world.listed()).length === US.length);
      await world.caughtUp(...US);
      expect(Math.round(await crossings(world, US, 4))).toBe(1);
      const expected = await contentsOf(await world.app(await world.leader()));
      for (const host of US)
        expect(await contentsOf(await world.replicated(host)), host).toEqual(expected);
    });
  },
);
