import { type Environment } from "@kvs/env";
import { restoreCopy } from "@kvs/txn";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

/** Makes a cluster of one of the copy that a node gives, and looks at it. */
async function restored(
  { environment, app }: ClusterWorld,
  from: string,
  look: (node: ReplicatedNode) => Promise<void>,
): Promise<void> {
  const copy = (await app(from)).backup().copy();
  await restoreCopy(environment, copy, "restored");
  const node = await openAlone(environment);
  try {
    await look(node);
  } finally {
    await node.close();
  }
}

function openAlone(environment: Environment): Promise<ReplicatedNode> {
  const nodes = [{ name: "alone", host: "alone", port: 5000 }];
  return ReplicatedNode.open(environment, {
    cluster: { nodeName: "alone", nodes },
    store: { path: "restored", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
  });
}

test("a copy of any node of a running cluster has all that was answered, and a prefix of what came later", async () => {
  for (const seed of seeds(1)) {
    await withNodes({ seed }, async (world) => {
      const first = await world.leader();
      const database = await world.app(first);
      let written = 0;
      const write = async (): Promise<void> => {
        written++;
        const value = "x".repeat(written % 700);
        const key = ["n", written];
        await database.kv.batch([
          { type: "put", key, value },
          { type: "put", key: "last", value: written },
        ]);
      };
      for (let count = 0; count < 100; count++) await write();
      const before = written;
      const copying = { isOver: false };
      const writing = (async () => {
        for (let count = 0; count < 400 && !copying.isOver; count++) await write();
      })();

      await restored(world, ["n1", "n2", "n3"][seed % 3]!, async (node) => {
        copying.isOver = true;
        const there = await node.open("app");
        const last = (await there.kv.get<number>("last"))!;
        expect(last).toBeGreaterThanOrEqual(before);
        const keys: unknown[] = [];
        for await (const { key } of there.kv.scan({ prefix: ["n"] })) keys.push(key);
        expect(keys).toEqual(Array.from({ length: last }, (_, at) => ["n", at + 1]));
      });
      await writing;
    });
  }
});

test("what is restored is a cluster of its own, which knows nobody of the old one", async () => {
  await withNodes({}, async (world) => {
    const first = await world.leader();
    await (await world.app(first)).kv.put("key", 1);
    await world.until(() =>
      world
        .node(first)
        .status()
        .members.every(({ hasJoined }) => hasJoined),
    );

    await restored(world, first, async (node) => {
      const { sleep } = world;
      await sleep(3000); // so long the old list would have been looked at and followed
      expect(node.status().members).toMatchObject([{ name: "alone", isLeader: true }]);
      expect(node.status().nextId).toBeGreaterThan(3);
      await (await node.open("app")).kv.put("key", 2);
    });
    expect(await (await world.app(first)).kv.get("key")).toBe(1);
  });
});
