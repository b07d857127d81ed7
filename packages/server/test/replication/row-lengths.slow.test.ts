/** Rows that record the lengths of their containers, in clusters, standbys and backups. */
import { restoreBackup } from "@kvs/archive/core";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { type Database } from "@kvs/protocol";
import { openEngine } from "@kvs/query/engine/internal";
import { type Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { withBackups } from "../backup/backup-world.ts";
import { withSites } from "../standby/sites-world.ts";

const NAMES = ["n1", "n2", "n3"];
const MARK = "a line of an order, in an array";
const WITH_LENGTHS = 4;

function orderOf(n: number): { _id: string; lines: string[]; owner: string; n: number } {
  return { _id: `order ${1000 + n}`, lines: [MARK], owner: `user ${n % 2}`, n };
}

/** The first bytes of the orders' rows, in their order. */
async function formsIn(store: Store): Promise<number[]> {
  const forms: number[] = [];
  for await (const { value } of store.scan({ gte: Uint8Array.of(0, 0, 0, 16) }))
    if (Buffer.from(value).includes(MARK)) forms.push(value[0]!);
  return forms;
}

async function expectOrders(database: Database, count: number): Promise<void> {
  const filter = { n: { $gte: 0 } };
  expect(await database.collection("orders").find({ filter }).toArray()).toEqual(
    Array.from({ length: count }, (_, n) => orderOf(n)),
  );
}

test("rows with lengths are read from a snapshot and from a restored backup", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ objects }, async (backups, world) => {
    await world.sleep(3000);
    await backups.untilArchived();
    const leader = await world.leader();
    const lagging = NAMES.find((name) => name !== leader)!;
    const { statePath } = world.node(lagging);
    const app = await world.app(leader);
    const orders = app.collection("orders");
    await orders.insert(orderOf(0));
    world.crash(lagging);
    for (let n = 1; n < 60; n++) await orders.insert(orderOf(n));
    await backups.write(100, { bytes: 2000, pauseMs: 50 });
    await backups.untilArchived();
    await world.restart(lagging);
    await world.until(() => world.node(lagging).statePath !== statePath);
    await expectOrders(await world.app(lagging), 60);
    expect(new Set(await formsIn(world.node(lagging).store))).toEqual(new Set([WITH_LENGTHS]));

    const { environment } = world;
    const target = new MemoryObjectStore(environment, objects);
    await restoreBackup(environment, { target, path: "restored" });
    const restored = await openEngine(environment, { path: "restored" });
    await expectOrders(restored.engine.database("app"), 60);
    await restored.close();
  });
});

test("a standby applies rows with lengths, and reads them", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await (await sites.app("a1")).collection("orders").insertMany([orderOf(0), orderOf(1)]);

    await sites.untilFollowing("b", "a");

    await expectOrders(await sites.app("b1"), 2);
    expect(await formsIn(sites.node("b1")!.store)).toEqual([WITH_LENGTHS, WITH_LENGTHS]);
  }));
