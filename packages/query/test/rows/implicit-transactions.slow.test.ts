import { createRandom, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { type Things, withThings } from "../indexes/fixture.ts";
import { newStorage } from "../fixture.ts";

const CALLERS = 16;
const IDS = Array.from({ length: 20 }, (_, at) => at);

function shuffled(seed: number): number[] {
  const random = createRandom(seed);
  const ranks = IDS.map(() => random.nextUint32());
  return IDS.toSorted((left, right) => ranks[left]! - ranks[right]!);
}

function atOnce(call: (caller: number) => Promise<unknown>): Promise<unknown> {
  return Promise.all(Array.from({ length: CALLERS }, (_, caller) => call(caller)));
}

const RAISE = { $inc: { n: 1 } };

test.each(["_id", "sku"])("lists of upserts by %s in any order all commit", (field) =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex("sku", { unique: true, sparse: true });

    await atOnce((caller) =>
      things.bulkWrite(
        shuffled(caller).map((id) => ({
          updateOne: { filter: { [field]: id }, update: RAISE, upsert: true },
        })),
      ),
    );

    expect([await things.count(), await things.count({ n: CALLERS })]).toEqual([20, 20]);
  }),
);

test.each<[string, (things: Things) => Promise<unknown>]>([
  ["updateMany", (things) => things.updateMany({ n: { $gte: 0 } }, RAISE)],
  [
    "a list",
    (things) =>
      things.bulkWrite(IDS.map((sku) => ({ updateOne: { filter: { sku }, update: RAISE } }))),
  ],
])("%s commits beside transactions that write its documents in other orders", (_name, write) =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insertMany(IDS.map((_id) => ({ _id, sku: _id, n: 0 })));
    const state = { isDone: false };
    const others = [1, 2, 3, 4].map(async (seed) => {
      for (let round = 0; !state.isDone; round++) {
        await database.transaction(async (transaction) => {
          for (const _id of shuffled(seed + 10 * round).slice(0, 3))
            await transaction.collection("things").updateOne({ _id }, { $inc: { m: 1 } });
        });
      }
    });

    await atOnce(() => write(things)).finally(() => (state.isDone = true));
    await Promise.all(others);

    expect(await things.count({ n: CALLERS })).toBe(20);
  }),
);

test("a request that waits for an idle transaction keeps other writers out only for a moment", () =>
  withThings(newStorage(), async ({ things, database, environment: { clock } }) => {
    await things.insertMany(IDS.map((_id) => ({ _id, n: 0 })));
    const state = { isDone: false, longestMs: 0 };
    const idle = await database.begin();
    await idle.collection("things").updateOne({ _id: 19 }, { $set: { m: 1 } });
    const other = (async () => {
      while (!state.isDone) {
        const beganMs = clock.monotonicMs();
        await things.insert({ n: -1 });
        state.longestMs = Math.max(state.longestMs, clock.monotonicMs() - beganMs);
        await sleep(clock, 20);
      }
    })();
    const list = [
      { updateMany: { filter: { n: -1 }, update: { $set: { seen: true } } } },
      { updateOne: { filter: { _id: 19 }, update: RAISE } },
    ];

    const written = Promise.all([things.bulkWrite(list), things.bulkWrite(list)]);
    await sleep(clock, 3000);
    await idle.commit();
    await written.finally(() => (state.isDone = true));
    await other;

    expect(state.longestMs).toBeLessThan(1500);
    expect(await things.get(19)).toMatchObject({ n: 2, m: 1 });
  }));

test("a request that has read what a prepared transaction writes ends with a lock timeout", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insert({ _id: 1, n: 0 });
    const prepared = await database.begin();
    await prepared.collection("things").insert({ n: 0 });
    await prepared.prepare("undecided");

    await expect(things.updateMany({ n: 0 }, RAISE)).rejects.toMatchObject({
      code: "TXN_LOCK_TIMEOUT",
    });

    await database.commitPrepared("undecided");
    expect((await things.updateMany({ n: 0 }, RAISE)).modifiedCount).toBe(2);
  }));
