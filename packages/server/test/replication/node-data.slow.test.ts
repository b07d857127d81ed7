import { ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { createRandom, type Environment, isKvsError } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { Simulation, type TraceLine } from "@kvs/sim";
import { encodeBatch } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { type ClusterNode } from "../../src/replication/cluster-options.ts";
import { NodeFile } from "../../src/replication/membership/node-file.ts";
import { ReplicaState } from "../../src/replication/replica-state.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";
import { join, roleOf } from "./growth.ts";

test("a node that lacks more than the log still has is sent a snapshot, and goes on from there", async () => {
  await withNodes({ raft: { snapshotEntries: 60, keptEntries: 20 } }, async (world) => {
    const { app, leader, crash, restart, node, until, sleep } = world;
    const first = await leader();
    const away = ["n1", "n2", "n3"].find((name) => name !== first)!;
    const database = await app(first);
    await database.kv.put("before", 1);
    crash(away);
    for (let at = 0; at < 400; at++) await database.kv.put(`key ${at % 90}`, at);
    await sleep(1500); // the store's own log is on the disk: the cluster's may be cut
    for (let at = 0; at < 200; at++) await database.kv.put(`late ${at % 90}`, at);
    await restart(away);
    await until(() => node(away).raft.appliedIndex >= node(first).raft.appliedIndex);

    expect(node(away).statePath).toBe("data/state-1");
    const there = await app(away);
    expect(await there.kv.get("before")).toBe(1);
    for (let at = 310; at < 400; at++) expect(await there.kv.get(`key ${at % 90}`)).toBe(at);
    await database.kv.put("after", 1);
    expect(await there.kv.get("after")).toBe(1);

    crash(away);
    await restart(away);
    await until(() => node(away).raft.leader !== undefined);
    expect(await (await app(away)).kv.get("after")).toBe(1);
    expect(node(away).statePath).toBe("data/state-1");
  });
});

test("whenever a node dies, amid snapshots too, it comes back with what was answered", async () => {
  for (const seed of seeds(1)) {
    const options = { seed, raft: { snapshotEntries: 40, keptEntries: 5 } };
    await withNodes(options, async (world) => {
      const { app, leader, crash, restart, node, until, sleep } = world;
      const random = createRandom(seed);
      const expected = new Map<string, number>();
      for (let round = 0; round < fixtureSize(6, 12); round++) {
        const first = await leader();
        const away = ["n1", "n2", "n3"][random.below(3)]!;
        const before = random.below(40);
        for (let at = 0; at < 60; at++) {
          if (at === before && away !== first) crash(away);
          const key = `key ${random.below(30)}`;
          await put(world, key, round * 1000 + at);
          expected.set(key, round * 1000 + at);
        }
        if (away === first) crash(away);
        await sleep(random.below(700));
        await restart(away);
        await sleep(random.below(200));
      }
      await leader();
      for (const name of ["n1", "n2", "n3"]) {
        await until(() => node(name).raft.leader !== undefined);
        const database = await app(name);
        for (const [key, value] of expected) expect(await database.kv.get(key)).toBe(value);
      }
    });
  }
});

test("a snapshot takes the place of a state that is older; a newer one stays, and is durable", async () => {
  await onHost(async (environment) => {
    const open = async (path: string): Promise<ReplicaState> => {
      const file = await NodeFile.open(environment, path);
      const options = { memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
      return await ReplicaState.open({ environment, options, file });
    };
    const key = encodeUtf8("key");
    const apply = async ({ store }: ReplicaState, timestamp: number): Promise<void> => {
      const writer = new ByteWriter();
      encodeBatch(writer, [{ type: "put", key, value: encodeUtf8(String(timestamp)) }]);
      await store.replicated.apply(writer.toBytes(), timestamp);
    };
    const valueOf = async ({ store }: ReplicaState): Promise<string> =>
      decodeUtf8((await store.get(key))!);
    const [one, two] = [await open("one"), await open("two")];
    await apply(one, 5000);
    await apply(two, 7000);

    await two.replace(one.snapshot());
    expect(await valueOf(two)).toBe("7000");
    expect(two.store.replicated.durableTs).toBe(7000);
    expect(two.path).toBe("two");

    // It shows what is applied while it is read, too, and then takes the place of what is older.
    await one.replace(two.snapshot());
    expect(await valueOf(one)).toBe("7000");
    expect(one.path).toBe("one/state-1");
    await one.close();
    await two.close();
  });
});

test("data of another node, or of another cluster, are refused, and left as they are", async () => {
  await onHost(async (environment) => {
    const store = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
    const own = { nodeName: "n1", nodes: ["n1", "n2", "n3"].map(nodeAt) };
    await (await ReplicatedNode.open(environment, { cluster: own, store })).close();
    for (const cluster of [
      { ...own, nodeName: "n2" },
      { nodeName: "n1", nodes: ["n1", "n2", "n4"].map(nodeAt) },
    ]) {
      const opening = ReplicatedNode.open(environment, { cluster, store });
      await expect(opening).rejects.toMatchObject({ code: "SERVER_OTHER_NODE" });
    }
    const unlisted = { nodeName: "server", nodes: [nodeAt("server")] };
    const known = await ReplicatedNode.open(environment, { cluster: unlisted, store });
    expect(known.name).toBe("n1");
    await known.close();
    const reordered = { nodeName: "n1", nodes: ["n3", "n1", "n2"].map(nodeAt) };
    await (await ReplicatedNode.open(environment, { cluster: reordered, store })).close();
  });
});

test("a file of the node that is damaged, or of a newer program, is refused", async () => {
  await onHost(async (environment) => {
    const store = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
    const cluster = { nodeName: "n1", nodes: [nodeAt("n1")] };
    await (await ReplicatedNode.open(environment, { cluster, store })).close();
    for (const text of ["", "00000000 {}", "newer"]) {
      const file = await environment.disk.open("data/node.json");
      await file.truncate(0);
      if (text !== "") await file.writeAt(encodeUtf8(text), 0);
      await file.close();
      const opening = ReplicatedNode.open(environment, { cluster, store });
      await expect(opening).rejects.toMatchObject({ code: "SERVER_DAMAGED_NODE" });
    }
  });
});

test("the error about a file of the node names the member that is wrong", async () => {
  await onHost(async (environment) => {
    const directory = "data";
    const file = await NodeFile.open(environment, directory);
    const member = { id: 1, name: "n1", address: "n1:5000" };
    const identity = { clusterId: 7, nodeId: "1" as unknown as number, isWitness: false };
    await file.found(identity, [member], false);

    await expect(NodeFile.open(environment, directory)).rejects.toMatchObject({
      code: "SERVER_DAMAGED_NODE",
      message: expect.stringContaining('data/node.json is damaged at "identity.nodeId", so it is'),
    });
  });
});

test("a single server's data are a cluster of one from now on, and no beginning of a larger one", async () => {
  await onHost(async (environment) => {
    const store = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
    const before = await openEngine(environment, store);
    await before.engine.database("app").kv.put("a", 1);
    await before.close();
    const nodes = ["n1", "n2", "n3"].map(nodeAt);
    const joining = ReplicatedNode.open(environment, { cluster: { nodeName: "n1", nodes }, store });
    await expect(joining).rejects.toMatchObject({ code: "SERVER_HAS_DATA" });

    const alone = { nodeName: "n1", nodes: [nodeAt("n1")] };
    const node = await ReplicatedNode.open(environment, { cluster: alone, store });
    const database = await node.open("app");
    expect(await database.kv.get("a")).toBe(1);
    await database.kv.put("a", 2);
    expect(await database.kv.get("a")).toBe(2);
    await node.close();
  });
});

/** Puts at whoever leads, however often that changes. */
async function put({ app, leader }: ClusterWorld, key: string, value: number): Promise<void> {
  for (;;) {
    try {
      await (await app(await leader())).kv.put(key, value);
      return;
    } catch (error) {
      if (!isKvsError(error) || error.outcome === "applied") throw error;
    }
  }
}

function nodeAt(name: string): ClusterNode {
  return { name, host: name, port: 5000 };
}

async function onHost(body: (environment: Environment) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  let isDone = false;
  simulation.addHost("n1", {
    main: async (environment) => {
      await body(environment);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 60_000 });
  expect(isDone).toBe(true);
}

test("a node whose log began behind a store's own data refuses to start without that store", async () => {
  await onHost(async (environment) => {
    const store = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
    const before = await openEngine(environment, store);
    await before.engine.database("app").kv.put("a", 1);
    await before.close();
    const cluster = { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] };
    await (await ReplicatedNode.open(environment, { cluster, store })).close();
    const { disk } = environment;
    await disk.unlink("data/pages.kvs");
    for (const name of await disk.list("data/log")) await disk.unlink(`data/log/${name}`);

    await expect(ReplicatedNode.open(environment, { cluster, store })).rejects.toMatchObject({
      code: "SERVER_LOST_DATA",
    });
  });
});

test("the sender and the receiver of a snapshot report its start, progress, restart and end", async () => {
  const logs: Record<string, string[]> = { n1: [], n2: [] };
  const onTrace = ({ host, message }: TraceLine): void => {
    if (message.includes("copy of the data")) logs[host]!.push(message);
  };
  const raft = { snapshotEntries: 20, keptEntries: 2 };
  await withNodes({ names: ["n1"], spares: ["n2"], raft, onTrace }, async (world) => {
    const { simulation, environment, node, until } = world;
    const app = await world.app(await world.leader());
    for (let at = 0; at < 60; at++)
      await app.kv.put(`key ${at}`, environment.random.fill(new Uint8Array(110_000)));
    simulation.network.configure({ bandwidthBytesPerSecond: 500_000 });
    const sent = () => node("n1").status().members[1]?.copy;

    await join(world, "n2");
    await until(() => (sent()?.copiedBytes ?? 0) > 2 << 20);
    const received = node("n2").status().copy!;
    expect(received.totalBytes).toBe(sent()!.totalBytes);
    expect(received.copiedBytes).toBeGreaterThanOrEqual(sent()!.copiedBytes);
    world.kill("n2");
    await world.restart("n2");
    await until(() => roleOf(world, "n1", "n2") === "voter");

    expect([sent(), node("n2").status().copy]).toEqual([undefined, undefined]);
  });

  const stepsOf = (verb: string, ...steps: string[]): string[] =>
    steps.map((step) => `${step} ${verb} a copy of the data`);
  expect(logs).toEqual({
    n1: stepsOf("sending", "started", "restarted", "still", "finished"),
    n2: stepsOf("receiving", "started", "started", "still", "finished"),
  });
});
