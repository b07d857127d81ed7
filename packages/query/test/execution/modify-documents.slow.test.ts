import { ObjectId, encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { type ModifyRequest, type NumberedWrite } from "@kvs/protocol";
import { expect, test } from "vitest";
import { SPACE_ANSWERS, rowRange } from "../../src/rows/rows.ts";
import { type LocalDatabase } from "../../src/index.ts";
import { type Opened, type Things, withThings } from "../indexes/fixture.ts";
import { codeIs, collect, newStorage } from "../fixture.ts";

test("updateMany commits on a collection whose other writers never pause", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.insertMany(Array.from({ length: 600 }, (_, _id) => ({ _id, n: 0 })));
    const state = { isDone: false, count: 0 };
    const writers = [
      () => things.insert({ n: 0 }),
      () => things.updateOne({ _id: 599 }, { $inc: { other: 1 } }),
    ].map(async (write) => {
      for (; !state.isDone; state.count++) await write();
    });

    const { modifiedCount } = await things.updateMany({}, { $inc: { n: 1 } });
    state.isDone = true;
    await Promise.all(writers);

    expect(state.count).toBeGreaterThan(0);
    expect(await things.count({ n: 1 })).toBe(modifiedCount);
    expect(await things.count({ n: 1, _id: { $lt: 600 } })).toBe(600);
  }));

test("changes that exceed one commit are refused whole, and pass in several", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.insertMany(Array.from({ length: 64 }, (_, _id) => ({ _id })));
    const change = { $set: { long: new Uint8Array(1 << 20) } };

    await expect(things.updateMany({}, change)).rejects.toThrow(/^TXN_TOO_LARGE: .*atomic: false/);
    expect(await things.count({ long: { $exists: true } })).toBe(0);
    expect((await things.updateMany({}, change, { atomic: false })).modifiedCount).toBe(64);
  }));

test("closing waits for an updateMany that has begun", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things, engine }) => {
    await things.insertMany(Array.from({ length: 600 }, (_, _id) => ({ _id })));
    const updated = things.updateMany({}, { $set: { n: 1 } });
    await engine.close();
    expect((await updated).modifiedCount).toBe(600);
  });

  await withThings(storage, async ({ things }) => expect(await things.count({ n: 1 })).toBe(600));
});

test.each<[string, (things: Things) => Promise<unknown>]>([
  ["updateOne by a filter", (things) => things.updateOne({ n: 0 }, { $set: { n: 1 } })],
  ["bulkWrite", (things) => things.bulkWrite([{ insertOne: { document: { n: 1 } } }])],
])("closing waits for %s that has begun", (_name, write) =>
  withThings(newStorage(), async ({ things, engine, store }) => {
    await things.insert({ n: 0 });
    const before = store.publishedTs;

    const written = write(things);
    await engine.close();

    expect(store.publishedTs).toBeGreaterThan(before);
    await written;
  }),
);

test("an update in several commits meets each document once, though the collation takes their ids for equal", () =>
  withThings(newStorage(), async ({ things }) => {
    const ids = ["B", ...Array.from({ length: 999 }, (_, at) => `a${at}`), "b"];
    await things.insertMany(ids.map((_id) => ({ _id, n: 0 })));
    const options = { atomic: false, collation: { locale: "en", strength: 2 } } as const;

    const { modifiedCount } = await things.updateMany({}, { $inc: { n: 1 } }, options);

    expect([modifiedCount, await things.count({ n: 1 })]).toEqual([1001, 1001]);
  }));

test("an update of many that moves documents within its index meets each once", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex("n");
    await things.insertMany(Array.from({ length: 600 }, (_, _id) => ({ _id, n: _id % 2 })));

    await things.updateMany({ n: { $in: [0, 1, 2] } }, { $inc: { n: 1 } });

    expect([await things.count({ n: 1 }), await things.count({ n: 2 })]).toEqual([300, 300]);
  }));

/** Increments all documents, or returns the first, as a server would ask for it. */
function numbered({ database }: Opened, sequence: number, executedAt?: number, returns?: "after") {
  const content = encodeDocument({ change: { $inc: { n: 1 } } });
  const operations = [
    { type: "update", query: { filter: {} }, content, isMany: returns === undefined },
  ] as const;
  const request: ModifyRequest = {
    type: "modify",
    collection: "things",
    operations,
    onError: "undo",
    returns,
  };
  const write: NumberedWrite = {
    session: 2 ** 50,
    sequence,
    floor: sequence,
    isRepeated: executedAt !== undefined,
  };
  return (database as LocalDatabase).executor.execute(request, { write, executedAt });
}

function storedAnswers({ store }: Opened): Promise<unknown[]> {
  return collect(store.scan(rowRange(SPACE_ANSWERS, undefined, undefined)));
}

test("the answer of a numbered write is given again after a restart, however long it is", async () => {
  const storage = newStorage();
  const { answer, version } = await withThings(storage, async (opened) => {
    await opened.things.insert({ _id: 1, n: 0, long: new Uint8Array(9 << 20) });
    return {
      answer: await numbered(opened, 1, undefined, "after"),
      version: opened.store.publishedTs,
    };
  });

  await withThings(storage, async (opened) => {
    const again = await numbered(opened, 1, version, "after");
    expect(Buffer.compare(again.document!, answer.document!)).toBe(0);
    expect(await opened.things.count({ n: 1 })).toBe(1);
  });
});

test("an answer is removed once the client has it, or after an hour; the usual one is never stored", () =>
  withThings(newStorage(), async (opened) => {
    const { things, store, environment } = opened;
    await things.insert({ _id: 1 });
    await numbered(opened, 1);
    expect(await storedAnswers(opened)).toEqual([]);
    expect(await numbered(opened, 1, store.publishedTs)).toMatchObject({ matched: 1, modified: 1 });
    await things.insert({ _id: 2 });

    for (const sequence of [2, 3, 4]) await numbered(opened, sequence);
    const version = store.publishedTs;
    await sleep(environment.clock, 10_000);

    expect(await storedAnswers(opened)).toHaveLength(1);
    expect(await numbered(opened, 4, version)).toMatchObject({ matched: 2, modified: 2 });
    await sleep(environment.clock, 4_300_000);
    expect(await storedAnswers(opened)).toEqual([]);
    await expect(numbered(opened, 4, version)).rejects.toMatchObject({
      ...(codeIs("SESSION_EXPIRED") as object),
      outcome: "applied",
    });
  }));

test.each<unknown>(["text", 7, 0.5, new ObjectId("0123456789abcdef01234567")])(
  "a write of the id %s alone keeps that id, first and unchanged",
  (_id) =>
    withThings(newStorage(), async ({ database }) => {
      const things = database.collection<object, unknown>("things");
      const only = { _id } as never;

      await things.updateOne(only, { $inc: { n: 1 } }, { upsert: true });
      await things.updateOne(only, { $inc: { n: 1 }, $set: { A: 0 } });
      for (const change of [
        { $rename: { n: "_id" } },
        { $rename: { _id: "m" } },
        { $unset: { _id: 1 } },
      ]) {
        await expect(things.updateOne(only, change as never)).rejects.toThrow("_id");
      }

      const found = await things.find().toArray();
      expect(found.map((each) => Object.entries(each))).toEqual([
        Object.entries({ _id, n: 2, A: 0 }),
      ]);
    }),
);
