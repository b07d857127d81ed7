import type { CollectionSizes } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { type Store } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { type LocalDatabase } from "../../src/engine/local-database.ts";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { newStorage } from "../fixture.ts";

/** 150 documents with an index. History keeps 150 deleted ones and old versions in their pages. */
function withThings(body: (db: LocalDatabase, store: Store) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage()).run(async (environment) => {
    const options = { path: "data", memoryBytes: 16 << 20, segmentBytes: 1 << 20 };
    const { engine, store } = await openEngine(environment, { ...options, historyMs: 3_600_000 });
    const db = engine.database("app");
    const things = db.collection("things");
    await things.createIndex({ n: 1 }, { sparse: true });
    await things.insertMany(Array.from({ length: 300 }, (_, _id) => ({ _id })));
    await things.deleteMany({ _id: { $mod: [2, 1] } });
    await things.updateMany({ _id: { $gte: 200 } }, { $set: { n: 1, text: "x".repeat(2000) } });
    await body(db, store);
  });
}

async function sizesOf(db: LocalDatabase): Promise<CollectionSizes | undefined> {
  const request = { type: "collections", name: "things", hasSizes: true } as const;
  return (await db.executor.execute(request, {}))[0]?.sizes;
}

test("the sizes of a collection need no scan, and equal those that a scan finds", () =>
  withThings(async (db, store) => {
    const scan = vi.spyOn(store, "scanBatches");
    const stored = await sizesOf(db);
    const storedScans = scan.mock.calls.length;
    vi.spyOn(store, "rowCount").mockReturnValue(undefined);
    scan.mockClear();

    expect(await sizesOf(db)).toEqual(stored);
    expect(scan.mock.calls.length - storedScans).toBe(2);
    expect(stored?.documentCount).toBe(150);
    expect(stored?.documentBytes).toBeGreaterThan(50 * 2000);
  }));

test("a count without a filter needs no scan, and obeys skip and limit", () =>
  withThings(async (db, store) => {
    const things = db.collection("things");
    const scan = vi.spyOn(store, "scanBatches");

    expect(await things.count()).toBe(150);
    expect(await things.estimatedDocumentCount()).toBe(150);
    expect(await things.countDocuments({}, { skip: 140, limit: 20 })).toBe(10);
    expect(await things.countDocuments({}, { limit: 20 })).toBe(20);
    expect(await things.aggregate([{ $count: "n" }]).toArray()).toEqual([{ n: 150 }]);
    expect(scan).not.toHaveBeenCalled();
  }));

test("a count with a filter or a hint, or in a transaction, does not take the stored count", () =>
  withThings(async (db) => {
    const things = db.collection("things");

    expect(await things.count({ n: 1 })).toBe(50);
    expect(await things.countDocuments({}, { hint: "n_1" })).toBe(50);
    await db.transaction(async (tx) => {
      await tx.collection("things").insert({ _id: -1 });
      expect(await tx.collection("things").count()).toBe(151);
    });
  }));
