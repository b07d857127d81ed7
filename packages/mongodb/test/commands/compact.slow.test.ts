import { expect, test, vi } from "vitest";
import { RawClient, startWithAccounts, until } from "../raw-client.ts";
import { startGateway } from "../world.ts";

test("compact answers with the bytes that it has freed, and keeps the other documents", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  const logs = db.collection<{ _id: number; body: string }>("logs");
  await logs.insertMany(
    Array.from({ length: 40 }, (_, _id) => ({ _id, body: "x".repeat(50_000) })),
  );
  await logs.deleteMany({ _id: { $lt: 38 } });

  const { bytesFreed } = await db.command({ compact: "logs", force: true });

  expect(bytesFreed).toBeGreaterThan(1_500_000);
  expect((await logs.find().toArray()).map(({ body }) => body.length)).toEqual([50_000, 50_000]);
});

test("compact refuses a collection that is not there, and a view", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  await db.createCollection("logs");
  await db.createCollection("recent", { viewOn: "logs", pipeline: [] });

  await expect(db.command({ compact: "other" })).rejects.toMatchObject({ code: 26 });
  await expect(db.command({ compact: "recent" })).rejects.toMatchObject({ code: 166 });
  await expect(db.command({ compact: "other", dryRun: true })).rejects.toMatchObject({ code: 26 });
});

test("a dry run gives the bytes of the free pages to those who may compact, and compacts nothing", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ann", ["admin@shop", "monitor"]);
  const [root, ann] = [await RawClient.at(world, "root"), await RawClient.at(world, "ann")];
  const { store } = world.node!;
  const compactions = vi.spyOn(store, "compact");
  const dryRun = { compact: "logs", dryRun: true, $db: "shop" };
  const documents = Array.from({ length: 20 }, () => ({ body: "x".repeat(50_000) }));
  await root.ask({ insert: "logs", documents, $db: "shop" });
  const before = (await root.ask(dryRun))["estimatedBytesFreed"];
  const { dataBytes } = store.stats();
  await root.ask({ delete: "logs", deletes: [{ q: {}, limit: 0 }], $db: "shop" });
  await until(() => store.stats().dataBytes < dataBytes - 900_000);

  const { estimatedBytesFreed } = await root.ask(dryRun);

  expect(estimatedBytesFreed - before).toBeGreaterThan(900_000);
  expect(await ann.ask(dryRun)).toMatchObject({ code: 13 });
  expect(compactions).not.toHaveBeenCalled();
  await root.ask({ ...dryRun, dryRun: false });
  expect(compactions).toHaveBeenCalledOnce();
});
