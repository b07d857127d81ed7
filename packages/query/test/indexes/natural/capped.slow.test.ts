import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";

function withCapped(limits: object, body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.database.createCollection("things", { capped: true, size: 1e6, ...limits });
    await body(opened);
    expect(await checkIndexes(opened.store)).toEqual([]);
  });
}

async function idsOf(things: Things): Promise<unknown[]> {
  return (await things.find().toArray()).map(({ _id }) => _id);
}

const documentsOf = (...ids: number[]): { _id: number }[] => ids.map((_id) => ({ _id }));

test("size counts BSON, only inserts evict, and the newest document stays", () =>
  withCapped({ size: 100 }, async ({ things }) => {
    for (let _id = 9; _id >= 0; _id--) await things.insert({ _id, a: "xxxxxxxx" }); // 30 bytes
    expect(await idsOf(things)).toEqual([2, 1, 0]);

    await things.updateOne({ _id: 0 }, { $set: { a: "x".repeat(200) } });
    await things.delete(1);
    expect(await idsOf(things)).toEqual([2, 0]);

    await things.insert({ _id: "long", a: "x".repeat(500) });
    expect(await idsOf(things)).toEqual(["long"]);
  }));

test("an insert of more than max keeps its last documents, and a lower max holds from the next insert", () =>
  withCapped({ max: 3 }, async ({ database, things }) => {
    await things.insert({ _id: 0 });
    await things.insertMany(documentsOf(5, 4, 3, 2, 1));
    await database.changeCollection("things", { max: 2 });
    expect(await idsOf(things)).toEqual([3, 2, 1]);

    await things.insert({ _id: 6 });
    expect(await idsOf(things)).toEqual([1, 6]);
  }));

test("an eviction removes the document from all indexes, and is a delete in the change log", () =>
  withCapped({ max: 1 }, async ({ database, things }) => {
    await things.createIndex({ name: 1 }, { unique: true });
    await things.createIndex({ name: "search" });
    await database.setChangeRetention({ mode: "on" });
    const feed = things.watch();
    await feed.token();

    for (const [_id, name] of ["lamp", "desk", "lamp"].entries())
      await things.insert({ _id, name });

    expect((await things.search("desk")).hits).toEqual([]);
    const seen: string[] = [];
    for await (const { changes } of feed)
      if (seen.push(...changes.map(({ type }) => type)) >= 5) break;
    expect(seen).toEqual(["insert", "insert", "delete", "insert", "delete"]);
  }));

test("sixteen callers that insert, update and delete keep the cap, also in transactions", () =>
  withCapped({ max: 5 }, async ({ database, things }) => {
    await things.createIndex({ n: 1 });
    const work = async (caller: number): Promise<void> => {
      for (let n = 0; n < 6; n++) {
        const isolation = caller === 0 ? "read-committed" : "serializable";
        if (caller > 1) await things.insert({ n });
        else
          await database.transaction((each) => each.collection("things").insert({ n }), {
            isolation,
          });
        if (caller % 4 === 2) await things.updateOne({}, { $inc: { n: 1 } });
        if (caller % 8 === 3) await things.deleteOne({ n });
        if (caller === 4) await things.updateMany({}, { $set: { text: "x".repeat(n) } });
        expect(await things.count()).toBeLessThanOrEqual(5);
      }
    };

    await Promise.all(Array.from({ length: 16 }, (_, caller) => work(caller)));
  }));

test("overlapping inserts of one transaction each get a place", () =>
  withCapped({ max: 3 }, async ({ database, things }) => {
    await things.insert({ _id: 0 });

    await database.transaction(async (each) => {
      const log = each.collection<{ _id: number }>("things");
      await log.insert({ _id: 9 });
      await Promise.all(documentsOf(3, 2, 1).map((document) => log.insert(document)));
    });

    expect(await idsOf(things)).toEqual([3, 2, 1]);
  }));

test("a tailable cursor misses nothing that sixteen writers insert", () =>
  withCapped({}, async ({ things }) => {
    const write = async (writer: number): Promise<void> => {
      for (let n = 0; n < 10; n++) await things.insert({ _id: `${n} of ${writer}`, n });
    };
    const writing = Promise.all(Array.from({ length: 16 }, (_, writer) => write(writer)));

    const seen: unknown[] = [];
    const query = { filter: { n: { $gt: 0 } }, projection: { _id: 1 } } as const;
    for await (const document of things.find(query).tail()) if (seen.push(document) === 144) break;

    await writing;
    expect(seen).toEqual(await things.find(query).toArray());
  }));

test("a tailable cursor fails if it is overtaken or its collection is dropped, and ends with its signal", () =>
  withCapped({ max: 2 }, async ({ things }) => {
    await things.insertMany(documentsOf(1, 2, 3));
    const signal = { aborted: false };
    const [slow, quick, stopped] = [{}, {}, { signal }].map((each) => things.find().tail(each));
    for (const cursor of [slow!, quick!, stopped!])
      for (const _id of [2, 3]) expect((await cursor.next()).value).toEqual({ _id });

    signal.aborted = true;
    await things.insertMany(documentsOf(4, 5));
    for (const _id of [4, 5]) expect((await quick!.next()).value).toEqual({ _id });
    await things.insert({ _id: 6 });

    expect((await stopped!.next()).done).toBe(true);
    await expect(slow!.next()).rejects.toMatchObject({ code: "HISTORY_LOST" });
    await things.drop();
    await expect(quick!.next()).rejects.toMatchObject({ code: "COLLECTION_NOT_FOUND" });
  }));

test("bad options, and cursors that cannot tail, are refused with the cause", () =>
  withCapped({}, async ({ database, things }) => {
    const create = (options: object): Promise<unknown> => database.createCollection("d", options);
    await database.collection("plain").insert({});

    await expect(create({ capped: true })).rejects.toThrow('requires "size"');
    await expect(create({ max: 3 })).rejects.toThrow("add capped: true");
    await expect(create({ capped: true, size: "9" })).rejects.toThrow("must be an integer");
    await expect(create({ insertionOrder: 1 })).rejects.toThrow("true or false");
    await expect(database.changeCollection("plain", { max: 1 })).rejects.toThrow("not capped");
    await expect(database.collection("plain").find().tail().next()).rejects.toThrow("not capped");
    await expect(things.find().sort({ n: 1 }).tail().next()).rejects.toThrow("remove the sort");
    await expect(
      database.transaction((each) => each.collection("things").find().tail().next()),
    ).rejects.toThrow("cannot be used in a transaction");
  }));
