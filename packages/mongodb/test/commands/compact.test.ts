import { expect, test } from "vitest";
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

test("compact refuses a collection that is not there, a view, and a dry run", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  await db.createCollection("logs");
  await db.createCollection("recent", { viewOn: "logs", pipeline: [] });

  await expect(db.command({ compact: "other" })).rejects.toMatchObject({ code: 26 });
  await expect(db.command({ compact: "recent" })).rejects.toMatchObject({ code: 166 });
  await expect(db.command({ compact: "logs", dryRun: true })).rejects.toThrow(/dryRun/);
});
