import { ByteWriter, ObjectId, encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { type DataRequest, Encoded, hostedExecutor } from "@kvs/protocol/internal";
import { encodeBatch } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { FIRST_SPACE, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";

const IDS = ["m", 7, new ObjectId("0".repeat(24)), "z".repeat(400), -1, "a"];
const ALL = [0, 1, 2, 3, 4, 5];

async function fill({ database, things }: Opened): Promise<void> {
  await database.createCollection("things", { insertionOrder: true });
  await things.insertMany(IDS.slice(0, 3).map((_id, n) => ({ _id, n })));
  for (const n of [3, 4, 5]) await things.insert({ _id: IDS[n], n });
}

async function orderOf(things: Things, query = {}): Promise<unknown[]> {
  return (await things.find(query).toArray()).map(({ n }) => n);
}

test("queries without a sort give documents as they were inserted", () =>
  withThings(newStorage(), async (opened) => {
    const { things } = opened;
    await fill(opened);

    expect(await orderOf(things)).toEqual(ALL);
    expect(await orderOf(things, { filter: { n: { $ne: 1 } }, skip: 1, limit: 2 })).toEqual([2, 3]);
    expect(await orderOf(things, { skip: 4 })).toEqual([4, 5]);
    expect(await orderOf(things, { sort: { $natural: -1 } })).toEqual(ALL.toReversed());
    expect(await orderOf(things, { hint: { $natural: -1 }, limit: 1 })).toEqual([5]);
    expect(await orderOf(things, { sort: { _id: 1 } })).toEqual([4, 1, 5, 0, 3, 2]);
    const group = { $group: { _id: null, all: { $push: "$n" } } };
    expect(await things.aggregate([group]).toArray()).toEqual([{ _id: null, all: ALL }]);
    expect(await things.count({ n: { $gt: 3 } })).toBe(2);
    expect((await things.find().explain()).plan).toMatchObject({ type: "scan", reads: [] });
    expect(await things.indexes()).toMatchObject([{ name: "_id_", key: { _id: 1 } }]);
  }));

test("a sort by $natural is refused if the collection does not keep insertion order", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.insertMany(IDS.map((_id, n) => ({ _id, n })));
    const refusal = { code: "QUERY_BAD_HINT", message: expect.stringContaining("insertion order") };

    for (const $natural of [1, -1] as const) {
      const sort = { $natural };
      await expect(things.find({ sort }).toArray()).rejects.toMatchObject(refusal);
      await expect(things.find({ sort }).page()).rejects.toMatchObject(refusal);
      await expect(things.findOneAndDelete({}, { sort })).rejects.toMatchObject(refusal);
    }
    expect(await orderOf(things, { hint: { $natural: -1 } })).toEqual([2, 3, 0, 5, 1, 4]);
  }));

const AS_GATEWAY = { insertionOrder: true };
const content = encodeDocument({ change: { $set: { n: 0 } } });

test.each<[string, (n: number) => DataRequest]>([
  ["an insert", (n) => ({ type: "insert", collection: "things", documents: [{ _id: n }] })],
  ["an upsert", (n) => upsertOf([{ _id: n }])],
  ["an upsert without an _id", (n) => upsertOf([{ m: n }])],
  ["a list of upserts", (n) => upsertOf([{ m: n }, { _id: n }])],
])(
  "%s of a gateway that races with a drop recreates the collection with insertion order",
  (_, requestOf) =>
    withThings(newStorage(), async ({ database, environment }) => {
      const executor = hostedExecutor(database);
      const write = async (n: number): Promise<unknown> =>
        executor.execute(requestOf(n), AS_GATEWAY);

      for (let delayMs = 0; delayMs < 8; delayMs++) {
        await write(-1);
        const dropping = sleep(environment.clock, delayMs).then(() =>
          database.collection("things").drop(),
        );
        const writers = [0, 10].map(async (first) => {
          for (let n = first; n < first + 5; n++) await write(n);
        });
        await Promise.all([dropping, ...writers]);
        await write(100);

        expect(await database.collections("things")).toMatchObject([{ options: AS_GATEWAY }]);
        await database.collection("things").drop();
      }
    }),
);

function upsertOf(filters: readonly object[]): DataRequest {
  const operations = filters.map((filter) => {
    const query = new Encoded(encodeDocument({ filter } as never));
    return { type: "update", query, content, upsert: true } as const;
  });
  return { type: "modify", collection: "things", operations, onError: "undo" };
}

test("a copy takes its places from its original, also where that has counted beyond the highest", () =>
  withThings(newStorage(), async ({ database, things }) => {
    await database.createCollection("things", { insertionOrder: true });
    const documents = [1, 0, 2, 3].map((n) => ({ _id: -n, n }));
    const sequences = [2 ** 47, 5, 2 ** 47 + 1, 2 ** 47 + 9];

    await hostedExecutor(database).execute(
      { type: "insert", collection: "things", documents, sequences },
      {},
    );
    await things.insert({ n: 4 });

    expect(await orderOf(things)).toEqual([0, 1, 2, 3, 4]);
  }));

test("updates and replacements keep their place, and a write of one document takes the oldest", () =>
  withThings(newStorage(), async (opened) => {
    const { things, store } = opened;
    await fill(opened);

    await things.updateOne({}, { $set: { isFirst: true } });
    await things.update(7, { n: 1, text: "x".repeat(100_000) });
    await things.updateMany({}, { $set: { seen: true } });
    await things.deleteOne({ n: { $gt: 1 } });
    await things.updateOne({ _id: IDS[2] }, { $set: { n: 2 } }, { upsert: true });

    expect(await orderOf(things, { filter: { isFirst: true } })).toEqual([0]);
    expect(await orderOf(things)).toEqual([0, 1, 3, 4, 5, 2]);
    expect(await checkIndexes(store)).toEqual([]);
  }));

test("transactions see their own inserts last, and those that only insert do not conflict", () =>
  withThings(newStorage(), async (opened) => {
    const { database, things, store } = opened;
    await fill(opened);
    const [first, second] = [await database.begin(), await database.begin()];

    await first.collection("things").insert({ _id: "c", n: 6 });
    await second.collection("things").insert({ _id: "b", n: 7 });
    await second.commit();
    await first.commit();
    await database.transaction(async (transaction) => {
      const own: Things = transaction.collection("things");
      await own.delete("m");
      await own.insert({ _id: "m", n: 0 });
      expect(await orderOf(own)).toEqual([1, 2, 3, 4, 5, 6, 7, 0]);
    });

    expect(await orderOf(things)).toEqual([1, 2, 3, 4, 5, 6, 7, 0]);
    expect(await checkIndexes(store)).toEqual([]);
  }));

test("the order lasts through a crash, a rename and $out", async () => {
  const storage = newStorage();
  await withThings(storage, fill);

  await withThings(storage, async ({ database, things, store }) => {
    await things.insert({ _id: -2, n: 6 });
    await database.renameCollection("things", "others");
    const others: Things = database.collection("others");
    expect(await orderOf(others)).toEqual([...ALL, 6]);

    await others.aggregate([{ $sort: { n: -1 } }, { $out: "others" }]).toArray();
    await others.insert({ _id: -3, n: 7 });
    expect(await orderOf(others)).toEqual([6, ...ALL.toReversed(), 7]);
    expect(await checkIndexes(store)).toEqual([]);
  });
});

test("documents of prepared transactions keep their position through a crash", async () => {
  const storage = newStorage();
  await withThings(storage, async (opened) => {
    await fill(opened);
    await opened.database.createCollection("others", { insertionOrder: true });
    const [early, late] = [await opened.database.begin(), await opened.database.begin()];
    await early.collection("things").insertMany([6, 7].map((n) => ({ _id: `z${n}`, n })));
    await late.collection("things").insertMany([8, 9].map((n) => ({ _id: `z${n}`, n })));
    await late.collection("others").insert({ _id: "z", n: 0 });
    await late.prepare("a");
    await early.prepare("b");
  });

  await withThings(storage, async ({ database, things, store }) => {
    const others: Things = database.collection("others");
    await things.insert({ _id: "c", n: 10 });
    await others.insert({ _id: "c", n: 1 });
    await database.commitPrepared("a");
    await database.commitPrepared("b");
    await things.insert({ _id: "b", n: 11 });

    expect(await orderOf(things)).toEqual([...ALL, 6, 7, 8, 9, 10, 11]);
    expect(await orderOf(others)).toEqual([0, 1]);
    expect(await checkIndexes(store)).toEqual([]);
  });
});

test("checkIndexes finds a document that the order lacks", () =>
  withThings(newStorage(), async (opened) => {
    const { store } = opened;
    await fill(opened);
    const [entry] = await collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)));

    const batch = new ByteWriter();
    encodeBatch(batch, [{ type: "delete", key: entry!.key }]);
    await store.propose(batch.view());

    expect(await checkIndexes(store)).toEqual([
      'the insertion order index is missing the document "m"',
    ]);
  }));
