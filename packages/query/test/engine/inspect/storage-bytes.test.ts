import { InstantWorld } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { DatabaseEngine } from "../../../src/index.ts";
import { engineDependenciesOf } from "../../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../../fixture.ts";
import { withThings } from "../../indexes/fixture.ts";

function withEngine(body: (engine: DatabaseEngine) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage()).run(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL, memoryBytes: 16 << 20 });
    const parts = await engineDependenciesOf(environment, store, "data");
    await body(await DatabaseEngine.open(environment, parts));
  });
}

test("keys, collections and indexes count for their own database, until they are dropped", () =>
  withEngine(async (engine) => {
    const app = engine.database("app");
    const steps = [
      () => engine.database("other").kv.put("k", 1),
      () => app.kv.put("k", "x".repeat(1000)),
      () => app.collection("c").insertOne({ text: "x".repeat(700) }),
      () => app.collection("c").createIndex({ text: 1 }),
      () => app.createCollection("d", { validator: { a: "x".repeat(1000) } }),
      () => app.dropDatabase(),
    ];

    const sizes: number[] = [];
    for (const step of steps) {
      await step();
      sizes.push(await engine.storageBytes("app"));
    }

    const grown = [1, 2, 3, 4].map((at) => sizes[at]! - sizes[at - 1]!);
    expect(grown.filter((bytes) => bytes < 700 || bytes > 1400)).toEqual([]);
    expect([sizes[0], sizes[5]]).toEqual([0, 0]);
  }));

test("long rows behind many short ones are measured", () =>
  withEngine(async (engine) => {
    const puts = Array.from({ length: 6000 }, (_, key) => {
      return { type: "put", key, value: key < 3000 ? 0 : "x".repeat(500) } as const;
    });
    await engine.database("app").kv.batch(puts);

    const bytes = await engine.storageBytes("app");

    expect(Math.abs(bytes / (3000 * 500 + 6000 * 16) - 1)).toBeLessThan(0.1);
  }));

test("an empty collection counts, an index no longer once it is dropped, and no snapshot stays open", () =>
  withThings(newStorage(), async ({ things, database, engine, store }) => {
    await database.createCollection("things");
    expect(await engine.storageBytes("default")).toBeGreaterThanOrEqual(100);
    await things.insertMany(
      Array.from({ length: 50 }, (_, n) => ({ text: String(n).repeat(100) })),
    );
    const plain = await engine.storageBytes("default");
    await things.dropIndex(await things.createIndex("text"));
    const { openSnapshots } = store.stats();

    expect((await engine.storageBytes("default")) / plain).toBeCloseTo(1, 1);
    expect(store.stats().openSnapshots).toBeLessThanOrEqual(openSnapshots);
  }));
