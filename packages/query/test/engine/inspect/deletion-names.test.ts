import { InstantWorld } from "@kvs/sim";
import { expect, test } from "vitest";
import { DeletionNames, type NamedDeletion, openEngine } from "../../../src/index.ts";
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
    expect(await named(orders.updateMany({}, { $inc: { n: 100 } }))).toEqual([]);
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
