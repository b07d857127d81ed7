import type { Database, DatabaseExecutor } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withReplicas } from "../replicas/replica-world.ts";
import { withSites } from "../standby/sites-world.ts";

const SEARCHES = [
  { $search: { text: { path: "title", query: "lamp" } } },
  { $vectorSearch: { queryVector: [1, 2], limit: 5 } },
];

/** Leaves "old" packed and deleted, and "new" pending. */
async function fill(app: Database): Promise<void> {
  const things = app.collection("things");
  await things.insert({ _id: "old", title: "a lamp", place: [1, 2] });
  await things.createIndex({ title: "search" });
  await things.createIndex({ place: "vector" }, { dimensions: 2, similarity: "cosine" });
  await things.delete("old");
  await things.insert({ _id: "new", title: "a red lamp", place: [2, 1] });
}

async function expectFound(app: Database, consistency: "local" | "linearizable"): Promise<void> {
  for (const stage of SEARCHES) {
    const found = await app.collection("things").aggregate([stage], { consistency }).toArray();
    expect(found).toMatchObject([{ _id: "new" }]);
  }
}

// Without buggify, because a packer with tiny limits would pack the two documents at once.
test("a read replica finds a write before and after the leader has packed it", () =>
  withReplicas({ names: ["n1"], knobs: { buggify: false } }, async (world) => {
    await world.start("r1");
    await world.untilListed({ r1: "n1" });
    const copy = await world.replicated("r1");

    await fill(await world.app("n1"));

    await expectFound(copy, "linearizable");
    expect(world.node("n1").pendingDocuments()).toBe(4);
    await world.until(() => world.node("n1").pendingDocuments() === 0);
    await expectFound(copy, "linearizable");
  }));

test("a standby finds what the primary has left pending, and packs it once it is promoted", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await fill(await sites.app("a1"));
    const { version } = sites.status("a1")!;
    await sites.until(() => sites.status("b1")!.version >= version);
    sites.crash("a1");
    await sites.sleep(2000);
    await expectFound(await sites.app("b1"), "local");

    await sites.promote("b1", true);
    await sites.untilPrimary("b");

    const app = await sites.app("b1");
    await sites.sleep(2000);
    const { executor } = app as unknown as { executor: DatabaseExecutor };
    const { indexes } = await executor.execute({ type: "validate", collection: "things" }, {});
    expect(indexes).toEqual(
      ["place_vector", "title_search"].map((name) => ({ name, entryCount: 1 })),
    );
    await expectFound(app, "linearizable");
  }));
