import { KvsError, createRandom, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type Store } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { RowStore } from "../../../src/rows/row-store.ts";
import { FIRST_SPACE, SPACE_CATALOG, rowRange } from "../../../src/rows/rows.ts";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { type Opened, withThings } from "../../indexes/fixture.ts";
import { collect, newStorage } from "../../fixture.ts";

function fill(database: Database, name: string, count: number): Promise<unknown> {
  const documents = Array.from({ length: count }, (_, n) => ({ _id: `${name}${n}`, n }));
  return database.collection(name).insertMany(documents);
}

/** Such as "a: 3 documents, 2 indexes". */
async function contentOf(database: Database): Promise<string> {
  const parts = [];
  for (const { name } of await database.collections()) {
    const collection = database.collection(name);
    const [count, { length }] = [await collection.count(), await collection.indexes()];
    parts.push(`${name}: ${count} documents, ${length} indexes`);
  }
  return parts.join("; ");
}

/** Rows of documents and indexes, once at most so many catalogs are left. */
async function rowsWhenFreed({ store, environment }: Opened, catalogs: number): Promise<number> {
  while ((await rowsIn(store, SPACE_CATALOG, SPACE_CATALOG)) > catalogs)
    await sleep(environment.clock, 1);
  return rowsIn(store, FIRST_SPACE, 1000);
}

async function rowsIn(store: Store, first: number, last: number): Promise<number> {
  const [{ gte }, { lt }] = [
    rowRange(first, undefined, undefined),
    rowRange(last, undefined, undefined),
  ];
  return (await collect(store.scan({ gte, lt }))).length;
}

test.each([
  [
    "a rename",
    (database: Database) => database.renameCollection("a", "b", { dropTarget: true }),
    { content: "b: 20 documents, 2 indexes", catalogs: 1, rows: 41 },
  ],
  [
    "dropDatabase",
    (database: Database) => database.dropDatabase(),
    { content: "", catalogs: 0, rows: 0 },
  ],
])(
  "a power cut leaves all of %s or nothing, and the rows are freed afterwards",
  async (_, act, after) => {
    const [storage, random] = [newStorage(), createRandom(3)];
    const images: { readonly image: typeof storage; readonly isAcknowledged: boolean }[] = [];
    const before = await withThings(storage, async (opened) => {
      const { database, environment } = opened;
      await Promise.all([fill(database, "a", 20), fill(database, "b", 1100)]);
      await database.collection("a").createIndex("n");
      const content = await contentOf(database);
      let [isAcknowledged, isFreed] = [false, false];
      void act(database)
        .then(() => ((isAcknowledged = true), rowsWhenFreed(opened, after.catalogs)))
        .then(() => (isFreed = true));
      for (let isLast = false; !isLast; await sleep(environment.clock, 1.5)) {
        isLast = isFreed;
        images.push({ image: storage.sampleCrashImage(random), isAcknowledged });
      }
      return content;
    });

    const seen = new Set<string>();
    for (const { image, isAcknowledged } of images) {
      await withThings(image, async (opened) => {
        const content = await contentOf(opened.database);
        seen.add(content);
        if (content === before && !isAcknowledged) await act(opened.database);
        expect(await contentOf(opened.database)).toBe(after.content);
        expect(await rowsWhenFreed(opened, after.catalogs)).toBe(after.rows);
        expect(await checkIndexes(opened.store)).toEqual([]);
      });
    }

    expect([...seen]).toEqual([before, after.content]);
  },
);

test("writes under way land under the name that they gave, before a rename or after it", () =>
  withThings(newStorage(), async (opened) => {
    const { database, environment } = opened;
    const a = database.collection("a");
    const writes = [
      (_id: string) => a.insert({ _id }),
      (_id: string) => a.update(_id, {}, { upsert: true }),
      (_id: string) => a.updateOne({ _id }, { $set: { n: 1 } }, { upsert: true }),
      (_id: string) => a.updateMany({ n: _id }, { $setOnInsert: { _id } }, { upsert: true }),
    ];
    const run = { isOver: false, written: 0 };
    const writers = writes.map(async (write) => {
      while (!run.isOver) await write(`id ${run.written++}`);
    });
    const counts: number[] = [];

    const failed = Promise.all(writers).catch(() => (run.isOver = true));
    for (let round = 0; round < 12; round++) {
      await a.createIndex("n");
      await sleep(environment.clock, round);
      await database.renameCollection("a", `b${round}`);
      counts.push(await database.collection(`b${round}`).count());
    }
    run.isOver = true;
    await Promise.all([...writers, failed]);

    const later = await Promise.all(counts.map((_, at) => database.collection(`b${at}`).count()));
    expect(later).toEqual(counts);
    expect(counts.reduce((sum, count) => sum + count, await a.count())).toBe(run.written);
    expect(await checkIndexes(opened.store)).toEqual([]);
  }));

test("a write that has waited for a lock during a rename lands under the name that it gave", () =>
  withThings(newStorage(), async ({ database, environment }) => {
    const a = database.collection("a");
    await a.insert({ _id: "old" });
    const holder = await database.begin();
    await holder.collection("a").insert({ _id: "late" });
    const waiting = a.insert({ _id: "late" });
    await sleep(environment.clock, 10);

    await database.renameCollection("a", "b");
    await holder.rollback();
    await waiting;

    expect(await a.find().toArray()).toEqual([{ _id: "late" }]);
    expect(await database.collection("b").find().toArray()).toEqual([{ _id: "old" }]);
  }));

test("an insert that is still reading from disk during a rename lands under the name that it gave", () =>
  withThings(newStorage(), async ({ database }) => {
    await fill(database, "first", 10_000);
    await database.renameCollection("first", "a");
    const scattered = Array.from({ length: 200 }, (_, n) => ({ _id: `first${50 * n} late` }));
    const inserting = database.collection("a").insertMany(scattered);

    await database.renameCollection("a", "b");
    await inserting;

    expect(await database.collection("a").count()).toBe(200);
    expect(await database.collection("b").count()).toBe(10_000);
  }));

test("a reader of the target sees all of the old collection or all of the new one", () =>
  withThings(newStorage(), async ({ database, environment }) => {
    await Promise.all([fill(database, "a", 5), fill(database, "b", 2500)]);
    const seen = new Set<number>();
    const run = { isOver: false };
    const reading = (async () => {
      for (; !run.isOver; await sleep(environment.clock, 0.5))
        seen.add(await database.collection("b").count());
    })();

    await database.renameCollection("a", "b", { dropTarget: true });
    await sleep(environment.clock, 20);
    run.isOver = true;
    await reading;

    expect([...seen]).toEqual([2500, 5]);
  }));

test("a rename waits for a prepared transaction that writes the collection", () =>
  withThings(newStorage(), async ({ database, things, environment }) => {
    const tx = await database.begin();
    await tx.collection("things").insert({ _id: "prepared" });
    await tx.prepare("g");

    await expect(database.renameCollection("things", "b")).rejects.toThrow("TXN_LOCK_TIMEOUT");
    const renamed = database.renameCollection("things", "b");
    await sleep(environment.clock, 100);
    await database.commitPrepared("g");
    await renamed;

    expect([await things.count(), await database.collection("b").count()]).toEqual([0, 1]);
  }));

test("a large drop hides the collection at once, and frees its rows later", () =>
  withThings(newStorage(), async (opened) => {
    const { database, things, store, environment } = opened;
    await fill(database, "things", 15_000);
    const { dataBytes } = store.stats();

    expect(await things.drop()).toBe(true);

    expect(store.stats().dataBytes).toBe(dataBytes);
    expect(await contentOf(database)).toBe("");
    expect(await rowsWhenFreed(opened, 0)).toBe(0);
    await sleep(environment.clock, 1000);
    expect(store.stats().dataBytes).toBeLessThan(dataBytes / 10);
  }));

test.each(["createCollection", "changeCollection"] as const)(
  "%s stores a validator with a geospatial operator",
  (method) =>
    withThings(newStorage(), async ({ database }) => {
      const validator = { $or: [{ at: { $not: { $geoWithin: { $center: [[0, 0], 1] } } } }] };
      await database.createCollection("changeCollection", { validator: { n: 1 } });

      await database[method](method, { validator });

      await expect(database.collection(method).insert({ at: [0, 0] })).rejects.toThrow(
        "SCHEMA_VIOLATION",
      );
    }),
);

test("a rename, creation or change that does not fit the collection is refused", () =>
  withThings(newStorage(), async ({ database }) => {
    await Promise.all([fill(database, "a", 1), fill(database, "b", 1)]);
    const index = { name: "n_1", expireAfterSeconds: 1 };

    await expect(database.renameCollection("a", "b")).rejects.toThrow("COLLECTION_EXISTS");
    await expect(database.createCollection("a", { validator: { n: 1 } })).rejects.toThrow(
      "COLLECTION_EXISTS",
    );
    await expect(database.changeCollection("a", { index })).rejects.toThrow(
      "no matching index was found",
    );
  }));

test("a drop that times out removes nothing, and dropDatabase says that it has removed keys", () =>
  withThings(newStorage(), async ({ database, things }) => {
    await things.insert({ _id: "a" });
    const tx = await database.begin();
    await tx.collection("things").insert({ _id: "prepared" });
    await tx.prepare("g");

    const failed = { code: "TXN_LOCK_TIMEOUT", outcome: "applied" };
    await expect(things.drop()).rejects.toMatchObject({ ...failed, outcome: "none" });
    expect(await things.count()).toBe(1);
    await database.kv.put("k", 1);
    await expect(database.dropDatabase()).rejects.toMatchObject(failed);
  }));

test.each(["DISK_FULL", "WAL_DISK_FULL"])("dropDatabase that %s stops says so too", (code) =>
  withThings(newStorage(), async ({ database }) => {
    await database.kv.batch(
      Array.from({ length: 3000 }, (_, n) => ({ type: "put", key: `k${n}`, value: n })),
    );
    const write = Reflect.get(RowStore.prototype, "write");
    const full = new KvsError(code, "no space", { outcome: "none", retryable: true });
    using _filling = vi
      .spyOn(RowStore.prototype, "write")
      .mockImplementationOnce(write)
      .mockRejectedValue(full);

    await expect(database.dropDatabase()).rejects.toMatchObject({ code, outcome: "applied" });
    expect(await database.kv.get("k0")).toBeUndefined();
    expect(await database.kv.get("k999")).toBe(999);
  }),
);

test("a read-only transaction keeps the collation of its collection: first, and after a drop", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ database, things }) => {
    await database.createCollection("things", { collation: { locale: "en", strength: 2 } });
    await things.insert({ name: "Rome" });
  });

  await withThings(storage, async ({ database, things }) => {
    const earlier = (await database.begin({ readOnly: true })).collection("things");
    const found = await earlier.aggregate([{ $match: { name: "ROME" } }]).toArray();
    await things.drop();

    expect([found.length, await earlier.count({ name: "ROME" })]).toEqual([1, 1]);
  });
});

test("a rename waits for a prepared transaction that has read a document, also after a restart", async () => {
  const storage = newStorage();
  const rename = (database: Database): Promise<void> => database.renameCollection("a", "b");
  await withThings(storage, async ({ database }) => {
    await fill(database, "a", 1);
    const tx = await database.begin();
    await tx.collection("copies").insert({ ...(await tx.collection("a").get("a0")) });
    await tx.prepare("g");

    await expect(rename(database)).rejects.toThrow("TXN_LOCK_TIMEOUT");
  });

  await withThings(storage, async ({ database }) => {
    await expect(rename(database)).rejects.toThrow("TXN_LOCK_TIMEOUT");
    await database.commitPrepared("g");
    await rename(database);
  });
});
