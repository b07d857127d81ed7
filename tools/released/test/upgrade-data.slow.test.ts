import { join } from "node:path";
import { GEOJSON_FIRST } from "@kvs/codec";
import { fileKeyProvider } from "@kvs/node";
import { checkIndexes, openEngine } from "@kvs/query/engine";
import { ReplicatedNode, Server } from "@kvs/server";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ALONE, startNode } from "../src/make-data.ts";
import { PATIENCE } from "../src/make-later-data.ts";
import {
  type GuardedManifest,
  LONG_VALUES,
  MISPLACED_POINT,
  type OldGeoManifest,
  PLAIN_SECRET,
} from "../src/make-upgrade-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { environmentAt } from "./environment-at.ts";
import { temporaryFixture } from "./temporary-fixture.ts";

describe.each(RELEASES.filter(({ format }) => format >= 24))("in the data of $name", ({ name }) => {
  test("values in shared pages are unchanged, and can be replaced", async () => {
    const { database, store } = await openGuarded(name);

    for (const [key, value] of LONG_VALUES) {
      expect(await database.kv.get(key)).toBe(value);
      await database.kv.put(key, `${value}!`);
    }

    expect(await store.check()).toEqual([]);
  });

  test("rules for single operations are enforced", async () => {
    const { database } = await openGuarded(name);
    const posts = database.as({ sub: "ada" }).collection("posts");

    await posts.insert({ _id: "first", owner: "ada" });

    await expect(posts.insert({ owner: "bob" })).rejects.toThrow("FORBIDDEN");
    await expect(posts.delete("first")).rejects.toThrow("FORBIDDEN");
  });

  test("a store that got its key later has the values from before and after", async () => {
    const { path } = temporaryFixture(`${name}/half-encrypted`);
    const provider = fileKeyProvider(join(path, "../master.keys"));

    const running = await startNode({ name: "node-1", path, nodes: ALONE, provider });
    const { kv } = await running.node.open("default");
    const values = [await kv.get("before"), await kv.get("after")];
    await running.close();

    expect(values).toEqual([PLAIN_SECRET, true]);
  });

  test("a cluster below format 19 keeps its geospatial index and its documents", async () => {
    const { path, readManifest } = temporaryFixture(`${name}/old-geo`);
    const { nodes, format } = readManifest() as OldGeoManifest;
    const ports = new Map<number, number>();
    const environment = environmentAt({ createdMs: Date.now() }, ports);

    const running = await Promise.all(
      nodes.map(async ({ name: nodeName, port }) => {
        const store = { path: join(path, nodeName) };
        const node = await ReplicatedNode.open(environment, {
          cluster: { nodeName, nodes },
          store,
        });
        const parts = { databases: node, clusterControl: node, peers: node, nodeId: nodeName };
        const server = await Server.start(environment, { ...parts, port: 0 });
        onTestFinished(() => server.close().then(() => node.close()));
        ports.set(port, server.port);
        return node;
      }),
    );

    expect(format).toBeLessThan(GEOJSON_FIRST.format);
    for (const node of running) {
      const places = (await node.open("default")).collection("places");
      const near = [{ $geoNear: { near: [10, 10], spherical: true } }];
      expect(
        await vi.waitFor(() => places.aggregate(near).toArray(), PATIENCE.timeoutMs),
      ).toMatchObject([{ _id: "plain" }, { _id: "misplaced", at: MISPLACED_POINT }]);
      expect(await checkIndexes(node.store)).toEqual([]);
    }
  });
});

async function openGuarded(release: string) {
  const { path, readManifest } = temporaryFixture(`${release}/guarded`);
  const manifest = readManifest() as GuardedManifest;
  const opened = await openEngine(environmentAt(manifest), { path });
  onTestFinished(() => opened.close());
  return { database: opened.engine.database("default"), store: opened.store, manifest };
}
