import { type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const MIB = 1 << 20;
const NAMES = ["n1", "n2", "n3"];
/** Segments of 64 KiB, 1 MiB and 2 MiB. */
const STORE = { segmentBytes: 2 * MIB };
const VALUE = new Uint8Array(MIB / 4).fill(7);

async function fill(database: HostedDatabase, mebibytes: number): Promise<void> {
  for (let at = 0; at < 4 * mebibytes; at++) await database.kv.put(["big", at], VALUE);
}

async function empty(database: HostedDatabase, mebibytes: number): Promise<void> {
  for (let at = 0; at < 4 * mebibytes; at++) await database.kv.delete(["big", at]);
}

async function bytesOf({ app }: ClusterWorld, name: string): Promise<number> {
  return (await (await app(name)).stats()).diskBytes;
}

test("a server with two documents takes less than a megabyte", async () => {
  await withNodes({ names: ["n1"], store: { segmentBytes: 64 * MIB } }, async (world) => {
    const database = await world.app(await world.leader());

    await database.collection<object>("things").insertMany([{ a: 1 }, { a: 2 }]);

    expect(await bytesOf(world, "n1")).toBeLessThan(800_000);
  });
});

test("compact shortens the leader's files at once, and those of the others soon after", async () => {
  await withNodes({ store: STORE }, async (world) => {
    const leader = await world.leader();
    const database = await world.app(leader);
    await fill(database, 1);
    await database.kv.put("kept", 1);
    await empty(database, 1);
    const before = await bytesOf(world, leader);

    const { bytesFreed, node, askedNodes } = await database.compact();

    expect([node, askedNodes]).toEqual([leader, NAMES.filter((name) => name !== leader)]);
    expect(await bytesOf(world, leader)).toBeLessThan(MIB);
    expect(bytesFreed).toBeGreaterThan(before - MIB - 4096);
    await world.sleep(3000);
    for (const name of NAMES) expect(await bytesOf(world, name)).toBeLessThan(MIB);
    for (const name of NAMES) world.crash(name);
    await Promise.all(NAMES.map((name) => world.restart(name)));
    expect(await (await world.app(await world.leader())).kv.get("kept")).toBe(1);
  });
});

test("a follower that is told to compact says that it has asked nobody", async () => {
  await withNodes({}, async (world) => {
    const leader = await world.leader();
    const follower = NAMES.find((name) => name !== leader)!;

    const result = await (await world.app(follower)).compact();

    expect(result).toMatchObject({ node: follower, askedNodes: [] });
  });
});

test("space comes back by itself on every node, and one that was away catches up from the log", async () => {
  await withNodes({ store: STORE }, async (world) => {
    const leader = await world.leader();
    const away = NAMES.find((name) => name !== leader)!;
    const database = await world.app(leader);
    await fill(database, 3);
    world.kill(away);
    await empty(database, 3);
    await world.sleep(10_000);

    await world.restart(away);
    await world.sleep(30_000);

    for (const name of NAMES) expect(await bytesOf(world, name)).toBeLessThan(5 * MIB);
    expect(world.node(away).statePath).toBe("data");
    expect(await (await world.app(away)).kv.get(["big", 0])).toBeUndefined();
  });
});

test("a busy log of few long entries is cut by its bytes", async () => {
  await withNodes({ names: ["n1"], logBytesMax: 2 * MIB }, async (world) => {
    const database = await world.app(await world.leader());

    for (let second = 0; second < 24; second++) {
      await database.kv.put("big", VALUE);
      await world.sleep(1000);
    }

    const { lastIndex, baseIndex } = world.node("n1").raft.core.state.log;
    expect(lastIndex - baseIndex).toBeGreaterThanOrEqual(2);
    expect(lastIndex - baseIndex).toBeLessThan(14);
  });
});
