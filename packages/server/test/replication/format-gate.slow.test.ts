import { newestFormat } from "@kvs/codec";
import { KvsError, noTestHooks } from "@kvs/env";
import { type SimHost } from "@kvs/sim";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";
import { grow, join, roleOf } from "./growth.ts";

/** A feature that only tests know. */
const FEATURE = { name: "tested things", format: newestFormat(noTestHooks) + 1 };
const RAISED = [FEATURE.format, FEATURE.format, FEATURE.format];

test("a feature stays off while a member does not know it, and the error names that one", async () => {
  const newer = new Set(["n1", "n2"]);
  await withNodes({ newer }, async (world) => {
    const { node, leader, kill, restart } = world;

    await expect(node(await leader()).enable(FEATURE)).rejects.toMatchObject({
      code: "CLUSTER_VERSION",
      outcome: "none",
      details: { nodes: "n3" },
    });
    expect(formatsOf(world)).toEqual([1, 1, 1]); // the way back is open

    newer.add("n3");
    kill("n3");
    await restart("n3");
    await node(await leader()).enable(FEATURE);

    expect(formatsOf(world)).toEqual(RAISED);
    expect(["n1", "n2", "n3"].map((name) => node(name).store.format)).toEqual(RAISED);
  });
});

test("features that wait together are turned on at once, as far as all members know them", async () => {
  await withNodes({ newer: new Set(["n1", "n2"]) }, async (world) => {
    const node = world.node(await world.leader());

    const first = node.enable({ name: "early things", format: 3 });
    const others = Promise.allSettled([
      node.enable(FEATURE),
      node.enable({ name: "later things", format: 5 }),
    ]);
    await first;

    expect(formatsOf(world)).toEqual([5, 5, 5]);
    expect(await others).toMatchObject([
      { reason: { code: "CLUSTER_VERSION" } },
      { status: "fulfilled" },
    ]);
  });
});

test("a follower that cannot raise its format still learns of new members", async () => {
  await withNodes({ spares: ["n4"] }, async (world) => {
    const leader = await world.leader();
    const follower = leader === "n1" ? "n2" : "n1";
    const full = new KvsError("DISK_FULL", "the disk is full", { outcome: "none" });
    world.node(follower).store.raiseFormat = () => Promise.reject(full);
    const enabling = world.node(leader).enable({ name: "early things", format: 3 });
    await expect(enabling).rejects.toMatchObject({ details: { nodes: follower } });

    await join(world, "n4");

    await world.until(() => roleOf(world, follower, "n4") !== undefined);
  });
});

test("a feature that is on stays on, and an older program opens no node's data any more", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  const failures: string[] = [];
  const onHostFailure = (host: SimHost, error: unknown): "kill" => {
    failures.push(`${host.name}: ${String(error)}`);
    return "kill";
  };
  await withNodes({ newer, onHostFailure }, async (world) => {
    const { node, leader, crash, restart, simulation, until } = world;
    await node(await leader()).enable(FEATURE);

    for (const name of newer) crash(name);
    await Promise.all([...newer].map((name) => restart(name)));
    const first = await leader();
    await node(first).enable(FEATURE);
    const other = [...newer].find((name) => name !== first)!;
    newer.delete(other);
    crash(other);
    simulation.host(other).restart();
    await until(() => failures.length > 0);

    expect(failures[0]).toContain(`${other}: KvsError: SERVER_DAMAGED_NODE`);
  });
});

test("whatever a crash breaks off, a feature is on only where every node's data say so", async () => {
  for (const seed of seeds(7)) {
    const newer = new Set(["n1", "n2", "n3"]);
    await withNodes({ newer, seed }, async (world) => {
      const { node, leader, crash, restart, sleep } = world;
      const first = await leader();
      const broken = node(first)
        .enable(FEATURE)
        .catch((error: unknown) => error);
      await sleep(seed * 10);
      const victim = seed % 2 === 0 ? first : [...newer].find((name) => name !== first)!;
      crash(victim);
      await restart(victim);
      if (victim !== first) await broken;

      await node(await leader()).enable(FEATURE);

      expect(formatsOf(world)).toEqual(RAISED);
    });
  }
});

test("who joins later must know the format, a witness too", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  const membership = { replicationFactor: 2 };
  await withNodes(
    { names: ["n1"], spares: ["n2", "n3", "n4"], newer, membership },
    async (world) => {
      const { node } = world;
      await grow(world, "n2");
      await node("n1").enable(FEATURE);
      await join(world, "n3");
      await world.until(() => roleOf(world, "n1", "n3") === "witness");

      expect(formatsOf(world)).toEqual(RAISED);
      await expect(join(world, "n4")).rejects.toMatchObject({ code: "CLUSTER_VERSION" });
    },
  );
});

test("a new cluster takes its program's format, so that a feature's first use needs only a majority", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  await withNodes({ newer, foundsWithNewestFormat: true }, async (world) => {
    const first = await world.leader();
    await world.sleep(1000);

    world.kill(first);

    await world.node(await world.leader(first)).enable(FEATURE);
  });
});

test("a server keeps its first format while it is alone, and takes the newest when others have joined", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  const options = { names: ["n1"], spares: ["n2", "n3"], newer, foundsWithNewestFormat: true };
  await withNodes(options, async (world) => {
    await world.sleep(5000);
    expect(world.node("n1").store.format).toBe(1);

    await grow(world, "n2");
    await grow(world, "n3");
    world.kill("n3");

    await world.node("n1").enable(FEATURE);
  });
});

test.each([
  ["that this program founded takes", true, 25],
  ["of an earlier release does not take", false, 1],
])("a single server %s the newest format with its first long value", async (_, isNew, format) => {
  await withNodes({ names: ["n1"], foundsWithNewestFormat: isNew }, async (world) => {
    const database = await world.app(await world.leader());

    await database.kv.put("long", "x".repeat(1400));
    await world.sleep(5000);

    expect(world.node("n1").store.format).toBe(format);
  });
});

test("a compaction of a new single server converts the values that it has just written", async () => {
  await withNodes({ names: ["n1"], foundsWithNewestFormat: true }, async (world) => {
    const database = await world.app(await world.leader());
    const documents = Array.from({ length: 90 }, () => ({ body: "x".repeat(1400) }));
    await database.collection("posts").insertMany(documents);

    await database.compact();

    expect(world.node("n1").store.stats().dataBytes).toBeLessThan(55 * 4096);
  });
});

test("compact with convert raises the format of every node, and each converts its values", async () => {
  await withNodes({}, async (world) => {
    const leader = await world.leader();
    const names = ["n1", "n2", "n3"];
    const database = await world.app(leader);
    for (let key = 0; key < 90; key++) await database.kv.put(`${key}`, "x".repeat(1400));
    await database.compact();
    const stores = names.map((name) => world.node(name).store);
    expect(stores.map((store) => store.format)).toEqual([1, 1, 1]);
    expect(world.node(leader).store.stats().dataBytes).toBeGreaterThan(90 * 4096);

    await database.compact({ convert: true });
    await world.sleep(10_000);

    expect(stores.map((store) => store.format)).toEqual([24, 24, 24]);
    for (const store of stores) expect(store.stats().dataBytes).toBeLessThan(50 * 4096);
    expect(await database.kv.get("7")).toBe("x".repeat(1400));
  });
});

test("a cluster that began with a node of an earlier release keeps its way back after that node's upgrade", async () => {
  const newer = new Set(["n1"]);
  const options = { names: ["n1"], spares: ["n2"], newer, foundsWithNewestFormat: true };
  await withNodes(options, async (world) => {
    await grow(world, "n2");

    newer.add("n2");
    world.kill("n2");
    await world.restart("n2");
    await world.sleep(5000);

    expect(["n1", "n2"].map((name) => world.node(name).store.format)).toEqual([1, 1]);
  });
});

test("requests that wait for a silent member fail together, and work once it is back", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  await withNodes({ newer }, async (world) => {
    const { node, environment } = world;
    const first = await world.leader();
    const other = [...newer].find((name) => name !== first)!;
    world.kill(other);
    const startMs = environment.clock.monotonicMs();

    const refusals = [1, 2, 3].map(() =>
      expect(node(first).enable(FEATURE)).rejects.toMatchObject({ details: { nodes: other } }),
    );
    await Promise.all(refusals);

    expect(Math.round((environment.clock.monotonicMs() - startMs) / 1000)).toBe(10); // simulated
    await world.restart(other);
    await world.sleep(1000);
    await node(await world.leader()).enable(FEATURE);
  });
});

/** What the data of the nodes may have, as each durably says. */
function formatsOf({ node }: ClusterWorld): number[] {
  return ["n1", "n2", "n3"].map((name) => node(name).raft.core.state.formats.current);
}
