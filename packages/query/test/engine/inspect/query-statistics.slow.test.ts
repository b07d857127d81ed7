import { hostedExecutor } from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../../indexes/fixture.ts";

test("an index has a growing progress while it is built, and a size afterwards", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const database = await openDatabase(environment, "data");
    const things = database.collection("things");
    await things.insertMany(Array.from({ length: 7000 }, (_, n) => ({ n })));
    const usage = async () => {
      const request = { type: "indexUsage", collection: "things" } as const;
      await new Promise<void>((resolve) => environment.clock.defer(resolve));
      return (await hostedExecutor(database).execute(request, {})).indexes[1];
    };

    const built = things.createIndex({ n: 1 });
    const shares: number[] = [];
    let index = await usage();
    for (; index === undefined || index.progress !== undefined; index = await usage())
      shares.push(Math.floor(10 * (index?.progress ?? 0)) / 10); // the estimate wavers
    await built;

    expect(shares).toEqual(shares.toSorted((a, b) => a - b));
    expect(shares.filter((share) => share > 0 && share < 1)).not.toEqual([]);
    expect(index.bytes).toBeGreaterThan(7000);
    await database.close();
  }));

test("each index has its own count of queries, and a missing collection has no indexes", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await things.createIndex("n");
    await things.insertMany([{ n: 1 }, { n: 2 }]);
    for (const n of [1, 2]) await things.count({ n: { $gte: n } });
    const { openSnapshots } = store.stats();
    const usageOf = async (collection: string) =>
      (await hostedExecutor(database).execute({ type: "indexUsage", collection }, {})).indexes;

    expect(await usageOf("things")).toStrictEqual([
      { name: "_id_", count: 0, bytes: expect.any(Number) },
      { name: "n_1", count: 2, bytes: expect.any(Number) },
    ]);
    expect(await usageOf("absent")).toEqual([]);
    expect(store.stats().openSnapshots).toBe(openSnapshots);
  }));

test("a dropped collection gets no suggestion and has no indexes, also in the first format", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    const executor = hostedExecutor(database);
    await executor.execute({ type: "setSlowQueryThreshold", thresholdMs: 0 }, {});
    await things.insertMany(Array.from({ length: 400 }, (_, n) => ({ n })));
    await things.count({ n: 1 });
    const { openSnapshots } = store.stats();

    const before = await executor.execute({ type: "slowQueries" }, {});
    expect(store.stats().openSnapshots).toBe(openSnapshots);
    await things.drop();
    const after = await executor.execute({ type: "slowQueries" }, {});

    expect(before).toMatchObject({ thresholdMs: 0, queries: [{ suggestedIndex: { n: 1 } }] });
    expect(after.queries.map(({ suggestedIndex }) => suggestedIndex)).toEqual([undefined]);
    const usage = await executor.execute({ type: "indexUsage", collection: "things" }, {});
    expect(usage.indexes).toEqual([]);
  }));
