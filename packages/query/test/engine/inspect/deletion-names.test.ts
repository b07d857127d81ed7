import { type Clock, sleep } from "@kvs/env/internal";
import { type HostedDatabase, aggregateRequest, hostedExecutor } from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import {
  DeletionNames,
  type NamedDeletion,
  type WatchedKeys,
} from "../../../src/engine/inspect/deletion-names.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../../fixture.ts";

test("drops, replacements and deletions are named, and other commits are not", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    const commitStream = { holdBytes: 1 << 30 };
    const { store, engine } = await openEngine(environment, {
      ...SMALL,
      path: "data",
      commitStream,
    });
    await store.commitStream!.start();
    const db = engine.database("shop");
    const names = new DeletionNames(store);
    let lastTs = store.publishedTs;
    const named = async (work: Promise<unknown>): Promise<NamedDeletion[]> => {
      await work;
      const found = await store.commitStream!.after(lastTs, Infinity);
      if (found.type !== "commits") throw new Error("the stream has a gap");
      lastTs = found.commits.at(-1)!.timestamp;
      const notes: NamedDeletion[] = [];
      for (const { batch } of found.commits) notes.push(...((await names.describe(batch)) ?? []));
      return notes;
    };
    const documents = Array.from({ length: 40 }, (_, n) => ({ n }));
    const [orders, old] = [db.collection("orders"), db.collection("old")];

    expect(await named(orders.insertMany(documents))).toEqual([]);
    expect(await named(orders.createIndex({ n: 1 }))).toEqual([]);
    expect(await named(orders.deleteMany({ n: { $lt: 3 } }))).toEqual([
      { kind: "series", name: "shop.orders", count: 3 },
    ]);
    expect(await named(orders.updateMany({}, { $inc: { n: 100 } }))).toEqual([
      { kind: "update", name: "shop.orders", count: 37 },
    ]);
    expect(await named(orders.deleteMany({ n: { $lt: 120 } }))).toEqual([
      { kind: "delete", name: "shop.orders", count: 17 },
    ]);
    expect(await named(db.renameCollection("orders", "old"))).toEqual([]);
    const replaced = [{ kind: "replace", name: "shop.old", count: 0 }];
    expect(await named(old.aggregate([{ $out: "copy" }]).toArray())).toEqual([]);
    expect(
      await named(
        db
          .collection("copy")
          .aggregate([{ $out: "old" }])
          .toArray(),
      ),
    ).toEqual(replaced);
    expect(await named(db.renameCollection("copy", "old", { dropTarget: true }))).toEqual(replaced);
    expect(await named(old.drop())).toEqual([
      { kind: "drop", name: "shop.old", count: 0, beginsIn: "shop (keys)" },
    ]);
    const collation = { locale: "en", strength: 2 } as const;
    expect(await named(db.createCollection("names", { collation }))).toEqual([]);
    expect(await named(db.collection("small").insert({}))).toEqual([]);
    expect(await named(db.collection("small").drop())).toEqual([
      { kind: "drop", name: "shop.small", count: 0, beginsIn: "shop (keys)" },
    ]);
  }));

test("a deletion keeps its name if the collection is dropped before it is described", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    const options = { ...SMALL, path: "data", commitStream: { holdBytes: 1 << 30 } };
    const { store, engine } = await openEngine(environment, options);
    await store.commitStream!.start();
    const orders = engine.database("shop").collection("orders");
    await orders.insertMany(Array.from({ length: 40 }, (_, n) => ({ n })));
    const names = new DeletionNames(store);
    await names.load();
    const lastTs = store.publishedTs;

    await orders.deleteMany({});
    await orders.drop();

    const found = await store.commitStream!.after(lastTs, Infinity);
    if (found.type !== "commits") throw new Error("the stream has a gap");
    const notes: NamedDeletion[] = [];
    for (const { batch } of found.commits) notes.push(...((await names.describe(batch)) ?? []));
    expect(notes.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
      "delete shop.orders",
      "drop shop.orders",
    ]);
  }));

interface Stream {
  readonly db: HostedDatabase;
  readonly names: DeletionNames;
  readonly clock: Clock;
  /** Describes the commits that some work makes. Earlier ones are left out. */
  readonly named: (work: () => Promise<unknown>) => Promise<string[]>;
}

function withStream(body: (stream: Stream) => Promise<void>, watched?: WatchedKeys): Promise<void> {
  return new InstantWorld(newStorage()).run(async (environment) => {
    const options = { ...SMALL, path: "data", commitStream: { holdBytes: 1 << 30 } };
    const { store, engine } = await openEngine(environment, options);
    await store.commitStream!.start();
    const names = new DeletionNames(store, watched);
    const named: Stream["named"] = async (work) => {
      const lastTs = store.publishedTs;
      await work();
      const found = await store.commitStream!.after(lastTs, Infinity);
      if (found.type !== "commits") throw new Error("the stream has a gap");
      const notes: NamedDeletion[] = [];
      for (const { batch } of found.commits) notes.push(...((await names.describe(batch)) ?? []));
      return notes.map(({ kind, name, count }) => `${kind} ${name} ${count}`);
    };
    await body({ db: engine.database("shop"), names, named, clock: environment.clock });
  });
}

test("the deletion of ten keys or points counts by itself, and that of nine as part of a series", () =>
  withStream(async ({ db, named }) => {
    const keys = Array.from({ length: 19 }, (_, key) => key);
    await db.kv.batch(keys.map((key) => ({ type: "put", key, value: 1 })));
    const points = db.collection("points");
    const deleteKeys = (some: number[]) => () =>
      db.kv.batch(some.map((key) => ({ type: "delete", key })));

    const notes = [
      await named(deleteKeys(keys.slice(0, 9))),
      await named(deleteKeys(keys.slice(9))),
      await named(() => db.createCollection("points", { timeseries: { timeField: "t" } })),
      await named(() => points.insertMany(keys.map((ms) => ({ t: new Date(ms) })))),
      await named(() => points.deleteMany({ t: { $lt: new Date(10) } })),
    ];

    expect(notes).toEqual([
      ["series shop (keys) 9"],
      ["delete shop (keys) 10"],
      [],
      [],
      ["delete shop.points 10"],
    ]);
  }));

test.each([false, true])(
  "an updateMany of ten documents is named, and smaller updates and inserts are not (change log on: %s)",
  (isLogging) =>
    withStream(async ({ db, named }) => {
      if (isLogging) await db.setChangeRetention({ mode: "on" });
      const products = db.collection("products");
      const update = (count: number) => () =>
        products.updateMany({ n: { $lt: count } }, { $inc: { price: 1 } });
      await products.insert({ _id: "gone" });
      await products.delete("gone"); // later inserts no longer have the version 1

      const notes = [
        await named(() => products.insertMany(Array.from({ length: 515 }, (_, n) => ({ n })))),
        await named(update(9)),
        await named(update(10)),
        await named(update(Infinity)),
        await named(() => products.updateMany({}, { $max: { price: 0 } })),
        await named(() =>
          db.transaction((tx) => tx.collection("products").updateMany({}, { $set: { price: 0 } })),
        ),
      ];

      const all = ["update shop.products 515"];
      expect(notes).toEqual([[], [], ["update shop.products 10"], all, [], all]);
    }),
);

test("finished jobs and expired keys are not named, but the drop of a queue's collection is", () =>
  withStream(async ({ db, named, clock }) => {
    const many = Array.from({ length: 20 }, (_, n) => n);
    await db.queue("mail").addMany(many.map((data) => ({ data })));
    const finishJobs = async (): Promise<void> => {
      const done = Promise.withResolvers<void>();
      let count = 0;
      const worker = db.queue("mail").work({ concurrency: 20 }, () => {
        if (++count === many.length) done.resolve();
      });
      await done.promise;
      await worker.close();
    };
    const expireKeys = async (): Promise<void> => {
      await db.kv.batch(many.map((key) => ({ type: "put", key, value: 1, ttlMs: 10 })));
      await sleep(clock, 5000);
    };

    expect(await named(finishJobs)).toEqual([]);
    expect(await named(expireKeys)).toEqual([]);
    expect(await named(() => db.collection("_kvs.queue.mail").drop())).toEqual([
      "drop shop._kvs.queue.mail 0",
    ]);
  }));

test("an $out in a single commit is a replacement, not a deletion", () =>
  withStream(async ({ db, named }) => {
    await db.collection("source").insert({ _id: "new" });
    await db.collection("copy").insert({ _id: "old" });
    const request = aggregateRequest("source", { pipeline: [{ $out: "copy" }] });

    const notes = await named(async () => hostedExecutor(db).execute(request, {}));

    expect(notes).toEqual(["replace shop.copy 0"]);
  }));

test("after a reload, deletions are named in a collection whose creation was left out", () =>
  withStream(async ({ db, names, named }) => {
    await names.load();
    await db.collection("orders").insertMany([{ _id: "a" }, { _id: "b" }]);
    expect(await named(() => db.collection("orders").delete("a"))).toEqual([]);

    await names.reload();

    expect(await named(() => db.collection("orders").delete("b"))).toEqual([
      "series shop.orders 1",
    ]);
  }));

test("the put of a watched key can be noted, also as the first commit that is described", () => {
  const describe: WatchedKeys["describe"] = (key, readValue) =>
    readValue() === "drop" ? { kind: "drop", name: key as string, count: 0 } : undefined;
  return withStream(
    async ({ db, named }) => {
      await db.kv.put("a", "keep");

      const notes = [
        await named(() => db.kv.put("a", "drop")),
        await named(() => db.kv.put("a", "keep")),
        await named(() => db.collection("c").insert({ _id: "a" })),
        await named(() => db.kv.delete("a")),
      ];

      expect(notes).toEqual([["drop a 0"], [], [], ["series shop (keys) 1"]]);
    },
    { database: "shop", describe },
  );
});
