import { createRandom } from "@kvs/env";
import type { CollectionSizes } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type LocalDatabase } from "../../src/engine/local-database.ts";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { newStorage } from "../fixture.ts";

/** History keeps deleted documents and old versions in their pages. */
function withHistory(body: (db: LocalDatabase) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage()).run(async (environment) => {
    const options = { path: "data", memoryBytes: 64 << 20, segmentBytes: 1 << 20 };
    const { engine } = await openEngine(environment, { ...options, historyMs: 3_600_000 });
    await body(engine.database("app"));
  });
}

async function sizesOf(
  db: LocalDatabase,
  sizes: "counted" | "estimated",
): Promise<CollectionSizes[]> {
  const listed = await db.executor.execute({ type: "collections", sizes }, {});
  return listed.map((each) => each.sizes!);
}

function errorOf(found: number, right: number): number {
  return Math.abs(found / right - 1);
}

test("estimated counts are within a tenth, and the same each time", () =>
  withHistory(async (db) => {
    const random = createRandom(1);
    const make = (): object => ({
      _id: String(random.nextUint32()),
      text: "x".repeat(1000 + random.below(400)),
    });
    for (const name of ["a", "b", "c"])
      await db.collection(name).insertMany(Array.from({ length: 3000 }, make));

    const sizes = await sizesOf(db, "estimated");

    expect(sizes.filter(({ documentCount }) => errorOf(documentCount, 3000) > 0.1)).toEqual([]);
    expect(await sizesOf(db, "estimated")).toEqual(sizes);
  }));

test("deleted documents and old versions do not count, and sizes do not follow the first documents", () =>
  withHistory(async (db) => {
    const things = db.collection("things");
    await things.insertMany(Array.from({ length: 6000 }, (_, _id) => ({ _id, text: "" })));
    await things.deleteMany({ _id: { $mod: [2, 1] } });
    await things.updateMany({ _id: { $gte: 2000 } }, { $set: { text: "x".repeat(500) } });

    const [[estimated], [counted]] = [await sizesOf(db, "estimated"), await sizesOf(db, "counted")];

    const bytes = 2000 * 500 + 3000 * 20;
    expect(errorOf(estimated!.documentCount, 3000)).toBeLessThan(0.15);
    expect(errorOf(estimated!.documentBytes, bytes)).toBeLessThan(0.2);
    expect(counted!.documentCount).toBe(3000);
    expect(errorOf(counted!.documentBytes, bytes)).toBeLessThan(0.05);
  }));

test("counting the documents does not count the entries of their indexes", () =>
  withHistory(async (db) => {
    const things = db.collection("things");
    await things.createIndex({ n: 1 });
    await things.insertMany(Array.from({ length: 3000 }, (_, n) => ({ _id: n, n })));

    const [[estimated], [counted]] = [await sizesOf(db, "estimated"), await sizesOf(db, "counted")];

    expect(counted!.documentCount).toBe(3000);
    expect(counted!.indexBytes.get("n_1")).toBeGreaterThan(3000);
    expect(counted!.indexBytes.get("n_1")).toBe(estimated!.indexBytes.get("n_1"));
  }));

test("long documents are still estimated once no more of them may be read", () =>
  withHistory(async (db) => {
    const [things, text] = [db.collection("things"), "x".repeat(1 << 20)];
    for (let _id = 0; _id < 26; _id++) await things.insert({ _id, text });
    await things.deleteMany({ _id: { $gte: 22 } });

    const [sizes] = await sizesOf(db, "estimated");

    expect(sizes!.documentCount).toBe(22);
  }));
