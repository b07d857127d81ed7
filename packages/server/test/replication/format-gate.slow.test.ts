import { newestFormat } from "@kvs/codec/internal";
import { KvsError, noTestHooks } from "@kvs/env/internal";
import { type DiskCall, type DiskVerdict, type SimHost } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { fixedSeeds } from "../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";
import { grow, join, roleOf } from "./growth.ts";

/** A format that only tests know. */
const FORMAT = newestFormat(noTestHooks) + 1;
const NAMES = ["n1", "n2", "n3"];
const RAISED = [FORMAT, FORMAT, FORMAT];

test("a format stays off while a member does not know it, and the error names that one", async () => {
  const newer = new Set(["n1", "n2"]);
  await withNodes({ newer }, async (world) => {
    const { node, leader, kill, restart } = world;
    await world.sleep(3000);

    await expect(node(await leader()).raiseFormat(FORMAT)).rejects.toMatchObject({
      code: "CLUSTER_VERSION",
      outcome: "none",
      details: { nodes: "n3" },
    });
    expect(formatsOf(world)).toEqual([25, 25, 25]);

    newer.add("n3");
    kill("n3");
    await restart("n3");
    await node(await leader()).raiseFormat(FORMAT);

    expect(formatsOf(world)).toEqual(RAISED);
    expect(["n1", "n2", "n3"].map((name) => node(name).store.format)).toEqual(RAISED);
  });
});

test("a follower that cannot raise its format still learns of new members, and raises it later", async () => {
  const newer = new Set(["n1", "n2", "n4"]);
  await withNodes({ spares: ["n4"], newer }, async (world) => {
    await world.sleep(2000);
    const leader = await world.leader();
    const follower = leader === "n1" ? "n2" : "n1";
    const full = new KvsError("DISK_FULL", "the disk is full", { outcome: "none" });
    const raising = vi.spyOn(world.node(follower).store, "raiseFormat").mockRejectedValue(full);
    await upgrade(world, newer, "n3");
    await world.until(() => raising.mock.calls.length > 1);

    await join(world, "n4");
    await world.until(() => roleOf(world, follower, "n4") !== undefined);

    expect(loggedFormat(world, follower)).toBe(25);
    raising.mockRestore();
    await world.until(() => loggedFormat(world, follower) === FORMAT);
  });
});

test("a format that is on stays on, and an older program opens no node's data any more", async () => {
  const newer = new Set(["n1", "n2", "n3"]);
  const failures: string[] = [];
  const onHostFailure = (host: SimHost, error: unknown): "kill" => {
    failures.push(`${host.name}: ${String(error)}`);
    return "kill";
  };
  await withNodes({ newer, onHostFailure }, async (world) => {
    const { node, leader, crash, restart, simulation, until } = world;
    await node(await leader()).raiseFormat(FORMAT);

    for (const name of newer) crash(name);
    await Promise.all([...newer].map((name) => restart(name)));
    const first = await leader();
    await node(first).raiseFormat(FORMAT);
    const other = [...newer].find((name) => name !== first)!;
    newer.delete(other);
    crash(other);
    simulation.host(other).restart();
    await until(() => failures.length > 0);

    expect(failures[0]).toContain(`${other}: KvsError: SERVER_DAMAGED_NODE`);
  });
});

test("whatever a crash breaks off, a format is on only where every node's data say so", async () => {
  for (const seed of fixedSeeds(7)) {
    const newer = new Set(["n1", "n2", "n3"]);
    await withNodes({ newer, seed }, async (world) => {
      const { node, leader, crash, restart, sleep } = world;
      const first = await leader();
      const broken = node(first)
        .raiseFormat(FORMAT)
        .catch((error: unknown) => error);
      await sleep(seed * 10);
      const victim = seed % 2 === 0 ? first : [...newer].find((name) => name !== first)!;
      crash(victim);
      await restart(victim);
      if (victim !== first) await broken;

      await node(await leader()).raiseFormat(FORMAT);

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
      await node("n1").raiseFormat(FORMAT);
      await join(world, "n3");
      await world.until(() => roleOf(world, "n1", "n3") === "witness");

      expect(formatsOf(world)).toEqual(RAISED);
      await expect(join(world, "n4")).rejects.toMatchObject({ code: "CLUSTER_VERSION" });
    },
  );
});

test("a new cluster takes the newest format by itself, and then needs only a majority for it", async () => {
  await withNodes({ newer: new Set(NAMES) }, async (world) => {
    const first = await world.leader();
    await world.until(() => NAMES.every((name) => loggedFormat(world, name) === FORMAT));

    world.kill(first);

    await world.node(await world.leader(first)).raiseFormat(FORMAT);
  });
});

test("a cluster stays on the baseline until its last member is upgraded, and then takes the new format", async () => {
  const newer = new Set<string>();
  await withNodes({ newer }, async (world) => {
    for (const name of NAMES) {
      await world.sleep(5000);
      expect(formatsOf(world)).toEqual([25, 25, 25]);
      expect(loggedFormat(world, name)).toBe(25);
      await upgrade(world, newer, name);
    }

    await world.until(() => NAMES.every((name) => loggedFormat(world, name) === FORMAT));

    expect(NAMES.map((name) => world.node(name).store.format)).toEqual(RAISED);
  });
});

test("a member that is down holds the new format back, because it may return with the previous release", async () => {
  const newer = new Set(["n1", "n2"]);
  await withNodes({ newer }, async (world) => {
    await world.sleep(2000);
    const down = (await world.leader()) === "n1" ? "n2" : "n1";
    world.kill(down);
    await upgrade(world, newer, "n3");
    await world.sleep(30_000);

    newer.delete(down);
    await world.restart(down);
    await world.sleep(5000);

    expect(formatsOf(world)).toEqual([25, 25, 25]);
  });
});

test("members that are upgraded together from format 1 have the baseline at once, and convert their values", async () => {
  const older = new Map(NAMES.map((name) => [name, 24]));
  await withNodes({ older }, async (world) => {
    const before = await world.app(await world.leader());
    for (let key = 0; key < 90; key++) await before.kv.put(`${key}`, "x".repeat(1400));
    await world.sleep(1000);
    for (const name of NAMES) expect(dataPages(world, name)).toBeGreaterThan(90);
    for (const name of NAMES) world.crash(name);
    older.clear();

    await world.restart("n1");
    expect(world.node("n1").store.format).toBe(25);
    await Promise.all([world.restart("n2"), world.restart("n3")]);
    await world.sleep(5000);
    const database = await world.app(await world.leader());
    await database.compact();
    await world.sleep(10_000);

    expect(formatsOf(world)).toEqual([25, 25, 25]);
    for (const name of NAMES) expect(dataPages(world, name)).toBeLessThan(50);
    expect(await database.kv.get("7")).toBe("x".repeat(1400));
  });
});

test("a follower whose full disk keeps it in format 1 takes no entries until it is raised", async () => {
  const older = new Map(NAMES.map((name) => [name, 24]));
  let isFull = false;
  const onDiskCall = (host: string, { operation, path }: DiskCall): DiskVerdict | undefined =>
    isFull && host === "n3" && operation.startsWith("write") && /pages\.kvs|node\.json/.test(path)
      ? { type: "error", code: "DISK_FULL" }
      : undefined;
  await withNodes({ older, onDiskCall }, async (world) => {
    await (await world.app(await world.leader())).kv.put("old", 1);
    await world.sleep(1000);
    for (const name of NAMES) world.kill(name);
    older.clear();
    await Promise.all([world.restart("n1"), world.restart("n2")]);
    const leader = await world.leader();
    isFull = true;
    await world.restart("n3");
    const { store, raft } = world.node("n3");
    const { lastIndex } = raft.core;

    await (await world.app(leader)).kv.put("new", 1);
    await world.sleep(5000);

    expect([store.format, raft.core.lastIndex]).toEqual([1, lastIndex]);
    isFull = false;
    await world.until(() => loggedFormat(world, "n3") === 25);
    expect(await (await world.app("n3")).kv.get("new")).toBe(1);
  });
});

test("a single server has the newest format from its start, and refuses a node of the previous release", async () => {
  await withNodes({ names: ["n1"], spares: ["n2"], newer: new Set(["n1"]) }, async (world) => {
    await world.leader();
    expect(world.node("n1").store.format).toBe(FORMAT);

    await expect(join(world, "n2")).rejects.toThrow(/CLUSTER_VERSION.*n2 .* too old.*upgrade it/);
  });
});

test("a node refuses to join a cluster that is still below the baseline", async () => {
  const older = new Map([["n1", 1]]);
  await withNodes({ names: ["n1"], spares: ["n2"], older }, async (world) => {
    await world.leader();

    await expect(join(world, "n2")).rejects.toThrow(
      /CLUSTER_VERSION: the cluster must have data format 25 .* but has format 24/,
    );
  });
});

test("the automatic raise waits for a backup that is running on the leader", async () => {
  const newer = new Set(["n1", "n2"]);
  await withNodes({ newer }, async (world) => {
    if ((await world.leader()) === "n3") await world.node("n3").transferLeadership("n1");
    const { store } = world.node(await world.leader("n3"));
    const copy = store.hotCopy()[Symbol.asyncIterator]();
    await copy.next();

    await upgrade(world, newer, "n3");
    await world.sleep(5000);
    while ((await copy.next()).done !== true);

    await world.until(() => store.format === FORMAT);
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
      expect(node(first).raiseFormat(FORMAT)).rejects.toMatchObject({ details: { nodes: other } }),
    );
    await Promise.all(refusals);

    expect(Math.round((environment.clock.monotonicMs() - startMs) / 1000)).toBe(10); // simulated
    await world.restart(other);
    await world.sleep(1000);
    await node(await world.leader()).raiseFormat(FORMAT);
  });
});

async function upgrade(world: ClusterWorld, newer: Set<string>, name: string): Promise<void> {
  newer.add(name);
  world.kill(name);
  await world.restart(name);
}

function loggedFormat({ node }: ClusterWorld, name: string): unknown {
  return node(name).clusterRows.get("format");
}

function dataPages({ node }: ClusterWorld, name: string): number {
  return node(name).store.stats().dataBytes / 4096;
}

/** What the data of the nodes may have, as each durably says. */
function formatsOf({ node }: ClusterWorld): number[] {
  return ["n1", "n2", "n3"].map((name) => node(name).raft.core.state.formats.current);
}
