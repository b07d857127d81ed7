import { sleep } from "@kvs/env";
import { Transactions } from "@kvs/txn";
import { expect, onTestFinished, test, vi } from "vitest";
import { checkIndexes } from "../../src/engine/inspect/check-indexes.ts";
import { newStorage } from "../fixture.ts";
import { type Opened, type Things, withThings } from "../indexes/fixture.ts";

const timeseries = { timeField: "at" };
const at = new Date(1000);

/** Runs `body` on a time series with one point, after a restart: its name is not cached. */
async function withUncachedSeries(body: (opened: Opened) => Promise<void>): Promise<void> {
  const storage = newStorage();
  await withThings(storage, async ({ database, things }) => {
    await database.createCollection("things", { timeseries });
    await things.insert({ _id: 1, at });
  });
  await withThings(storage, body);
}

const WRITES: [string, (things: Things) => Promise<unknown>][] = [
  ["an insert", (things) => things.insert({ _id: "b", at })],
  ["an upsert", (things) => things.updateOne({ _id: "b" }, { $set: { at } }, { upsert: true })],
];

/** Begins a write of the document `b`, whose lock a transaction holds. */
async function behindLock(
  { database, things, environment }: Opened,
  write: (things: Things) => Promise<unknown>,
) {
  await things.insert({ _id: "a" });
  const holder = await database.begin({ mode: "pessimistic" });
  await holder.collection<{ _id: string }>("things").insert({ _id: "b" });
  const writing = write(things);
  await sleep(environment.clock, 10);
  return { holder, writing };
}

test.each(WRITES)("%s that waits for a lock creates its dropped collection again", (_name, write) =>
  withThings(newStorage(), async (opened) => {
    const { things, store } = opened;
    const { holder, writing } = await behindLock(opened, write);

    await things.drop();
    await holder.rollback();
    await writing;

    expect(await things.find().toArray()).toEqual([{ _id: "b", at }]);
    expect(await checkIndexes(store)).toEqual([]);
  }),
);

// A drop keeps the space only of a collection whose ids are texts, and only then does the type of a space change.
test.each(WRITES)(
  "%s that waits while its collection becomes a time series appends a point",
  (_name, write) =>
    withThings(newStorage(), async (opened) => {
      const { database, things, store } = opened;
      // A drop ends the waits for locks. This wait stands for one that it cannot end, as for a page.
      const ending = vi.spyOn(Transactions.prototype, "failWaitsIn").mockReturnValue();
      onTestFinished(() => ending.mockRestore());
      const { holder, writing } = await behindLock(opened, write);

      await things.drop();
      await database.createCollection("things", { timeseries });
      expect(await things.count()).toBe(0);
      await holder.rollback();
      await writing;

      expect(await things.find().toArray()).toEqual([{ _id: "b", at }]);
      expect(await checkIndexes(store)).toEqual([]);
    }),
);

const SCORED = { pipelines: { one: [{ $score: { score: 1 } }] }, normalization: "none" };

test.each([
  { $rankFusion: { input: { pipelines: { one: [{ $sort: { at: 1 } }] } } } },
  { $scoreFusion: { input: SCORED, combination: { method: "expression", expression: "$$one" } } },
])("%j is refused on a time series", (stage) =>
  withUncachedSeries(async ({ things }) => {
    const fused = things.aggregate([stage]).toArray();

    await expect(fused).rejects.toThrow(/is a time series/u);
  }),
);

test("an insert with equal ids does not create its collection", () =>
  withThings(newStorage(), async ({ database, things }) => {
    const inserting = things.insertMany([{ _id: 1 }, { _id: 1 }]);

    await expect(inserting).rejects.toMatchObject({ code: "DUPLICATE_ID" });
    expect((await database.stats()).collections).toEqual([]);
  }));

test("the first insert into a time series stores its documents as they were at the call", () =>
  withUncachedSeries(async ({ things }) => {
    const documents = [
      { _id: "a", at, n: 1 },
      { _id: "a", at, n: 2 },
      { _id: [2], at, n: 3 },
    ];
    const expected = structuredClone(documents);

    const inserting = things.insertMany(documents);
    for (const document of documents) document.n = 0;
    await inserting;

    const found = things.find({ filter: { n: { $gt: 0 } }, sort: { n: 1 } });
    expect(await found.toArray()).toEqual(expected);
  }));

test("a read-only transaction that is the first to use a time series finds a point by its _id", () =>
  withUncachedSeries(async ({ database }) => {
    const transaction = await database.begin({ readOnly: true });
    const things: Things = transaction.collection("things");

    expect(await things.findOne({ _id: 1 })).toEqual({ _id: 1, at });
    await expect(things.get(1)).rejects.toThrow(/time series/u);
    await transaction.rollback();
  }));
