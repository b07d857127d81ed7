import { ByteWriter, encodeUtf8 } from "@kvs/codec/internal";
import { createNodeEnvironment } from "@kvs/node";
import { findStoppedNode } from "@kvs/server/internal";
import { Store, encodeBatch } from "@kvs/txn/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { Fleet, type NodeName, PATIENCE_MS, WITNESS } from "../src/cluster/fleet.ts";
import { compareReplicas } from "../src/cluster/kept-data.ts";
import { Sandbox } from "../src/sandbox.ts";

/** A new cluster, with something to do each time a node has stopped. */
async function foundWith(afterStop: (fleet: Fleet, name: NodeName) => Promise<void>) {
  const sandbox = Sandbox.create();
  onTestFinished(() => sandbox.clean());
  const fleet = await Fleet.found(sandbox, { mutants: [], hasLeases: false });
  onTestFinished(() => fleet.close());
  const stop = fleet.stop.bind(fleet);
  vi.spyOn(fleet, "stop").mockImplementation(async (name) => {
    await stop(name);
    await afterStop(fleet, name as NodeName); // this fleet has no read replica
  });
  return fleet;
}

test(
  "a write that is committed after the first node has stopped is no difference",
  { tags: "deep" },
  async () => {
    let stops = 0;
    const cluster = await foundWith(async (fleet) => {
      if (++stops > 1) return;
      await using database = await fleet.connect(fleet.worldOf(WITNESS), "late", PATIENCE_MS);
      await database.kv.put("late", true);
    });

    expect(await compareReplicas(cluster)).toEqual([]);
    expect(cluster.violations).toEqual([]);
  },
);

test(
  "stores that end at the same write and hold different rows are found",
  { tags: "deep" },
  async () => {
    const cluster = await foundWith(async (fleet, name) => {
      const environment = createNodeEnvironment();
      const stopped = await findStoppedNode(environment, fleet.folderOf(name));
      await using store = await Store.open(environment, stopped.store);
      const batch = new ByteWriter();
      encodeBatch(batch, [{ type: "put", key: encodeUtf8("name"), value: encodeUtf8(name) }]);
      await store.replicated.apply(batch.view(), 2 ** 52);
    });

    expect(await compareReplicas(cluster)).toEqual([
      expect.stringContaining("n1 and n2 differ in"),
      expect.stringContaining("n1 and n3 differ in"),
    ]);
  },
);
