import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { NODES, withReplicas } from "./replicated-world.ts";

test("reads from any node see the client's own writes, and never go back", async () => {
  await withReplicas({}, async (world) => {
    const first = await world.leader();
    const db = await world.connect({ consistency: "local" });
    const documents = db.collection<{ at: number }>("c");
    const behind = NODES.find((name) => name !== first)!;
    for (let at = 1; at <= 60; at++) {
      if (at === 20) {
        world.simulation.network.partition([[behind], NODES.filter((name) => name !== behind)]);
      }
      if (at === 40) world.simulation.heal();
      await db.kv.put("a", at);
      const id = await documents.insert({ at });

      expect(await db.kv.get("a")).toBe(at);
      expect(await documents.get(id)).toEqual({ _id: id, at });
      expect(await documents.count()).toBe(at);
    }
    await db.close();
  });
});

test("one node alone answers reads that allow old data, and no others", async () => {
  await withReplicas({}, async (world) => {
    const first = await world.leader();
    const db = await world.connect({ timeoutMs: 3000 });
    await db.kv.put("a", 1);
    await db.kv.batch(["b", "c", "d"].map((key) => ({ type: "put", key, value: 1 }) as const));
    expect(await db.kv.get("a", { consistency: "local" })).toBe(1);
    await world.sleep(1500); // all nodes have it
    const last = NODES.find((name) => name !== first)!;
    for (const name of NODES) if (name !== last) world.kill(name);

    expect(await db.kv.get("a", { consistency: "local" })).toBe(1);
    const keys: unknown[] = [];
    for await (const { key } of db.kv.scan({ consistency: "local" })) keys.push(key);
    expect(keys).toEqual(["a", "b", "c", "d"]);
    const failure = db.kv.get("a").catch((error: unknown) => isKvsError(error) && error.outcome);
    expect(await failure).toBe("none");
    await expect(db.kv.get("a", { maxStalenessMs: -1 })).rejects.toThrow("BAD_OPTION");
    await db.close();
  });
});

test("linearizable reads are answered by all nodes if the client wants it", async () => {
  await withReplicas({}, async (world) => {
    await world.leader();
    const [writer, reader] = [await world.connect(), await world.connect({ spreadReads: true })];
    for (let at = 0; at < 50; at++) {
      await writer.kv.put("a", at);
      expect(await reader.kv.get("a")).toBe(at);
    }
    await writer.close();
    await reader.close();
  });
});

test("every node follows a name to its new collection", async () => {
  await withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const nodes = await Promise.all(NODES.map((name) => world.node(name).open(db.name)));
    const seen = (name: string): Promise<unknown[]> =>
      Promise.all(
        nodes.map(
          async (node) =>
            (await node.collection(name).get("id"))?._id ?? node.collection(name).count(),
        ),
      );
    await db.collection("a").insert({ _id: "id" });
    await db.collection("b").insertMany([{}, {}]);
    expect([await seen("a"), await seen("b")].join()).toBe("id,id,id,2,2,2");

    await db.renameCollection("a", "b", { dropTarget: true });
    expect([await seen("a"), await seen("b")].join()).toBe("0,0,0,id,id,id");
    await db.collection("b").drop();
    await db.collection("b").insert({});

    expect(await seen("b")).toEqual([1, 1, 1]);
    await db.close();
  });
});
