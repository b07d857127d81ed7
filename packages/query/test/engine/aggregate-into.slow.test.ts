import { CancelSource, sleep } from "@kvs/env";
import {
  type AggregateIntoRequest,
  type RequestContext,
  aggregateRequest,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { FIRST_SPACE, rowRange, spaceOfRow } from "../../src/rows/rows.ts";
import { type LocalDatabase } from "../../src/index.ts";
import { collect, newStorage } from "../fixture.ts";
import { type Opened, type Things, withThings } from "../indexes/fixture.ts";

/** Long enough for several parts. */
const SOURCE = Array.from({ length: 30 }, (_, _id) => ({ _id, n: _id, pad: "x".repeat(100_000) }));
const OUT = { $out: "copy" };

/** Runs a pipeline on `things`, as the gateway asks for it. */
async function inParts(
  { database }: Opened,
  pipeline: readonly object[],
  context: RequestContext = {},
): Promise<boolean> {
  const request = aggregateRequest("things", { pipeline }) as AggregateIntoRequest;
  const { executor } = database as LocalDatabase;
  return executor.execute({ ...request, atomicity: "document" }, context);
}

/** Fills the source, and gives a target with one document and a unique index. */
async function prepare({ things, database }: Opened): Promise<Things> {
  const copy: Things = database.collection("copy");
  await things.insertMany(SOURCE);
  await copy.createIndex("n", { unique: true });
  await copy.insert({ _id: "old", n: -1 });
  return copy;
}

async function spaceCount({ store }: Opened): Promise<number> {
  const rows = await collect(store.scan({ gte: rowRange(FIRST_SPACE, undefined, undefined).gte }));
  return new Set(rows.map(({ key }) => spaceOfRow(key))).size;
}

/** Waits until only the source, the target and its index have rows. */
async function untilFreed(opened: Opened): Promise<void> {
  while ((await spaceCount(opened)) > 3) await sleep(opened.environment.clock, 10);
}

async function untilFilling(opened: Opened): Promise<void> {
  while ((await spaceCount(opened)) === 3) await sleep(opened.environment.clock, 1);
}

test("an $out of more than one commit holds replaces its target", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insert({ _id: 0, pad: new Uint8Array(1 << 20) });
    const many = [{ $set: { n: { $range: [0, 62] } } }, { $unwind: "$n" }, { $unset: "_id" }];

    await things.aggregate([...many, OUT]).toArray();

    expect(await database.collection("copy").count()).toBe(62);
  }));

test("an $out in parts takes effect at one moment, keeps the indexes, and frees the old rows", () =>
  withThings(newStorage(), async (opened) => {
    const copy = await prepare(opened);
    const indexes = await copy.indexes();
    const state = { isDone: false };
    const counts = new Set<number>();

    const written = inParts(opened, [OUT]).finally(() => (state.isDone = true));
    for (; !state.isDone; await sleep(opened.environment.clock, 1)) counts.add(await copy.count());
    await written;

    expect([...counts.add(await copy.count())]).toEqual([1, 30]);
    expect(await copy.indexes()).toEqual(indexes);
    expect(await copy.find({ filter: { n: 7 }, hint: "n_1" }).count()).toBe(1);
    await expect(copy.insert({ n: 7 })).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
    expect(await opened.database.collections()).toMatchObject([
      { name: "copy" },
      { name: "things" },
    ]);
    await untilFreed(opened);
  }));

test("an $out in parts obeys and keeps the validator and the collation of its target", () =>
  withThings(newStorage(), async (opened) => {
    const { things, database } = opened;
    const options = { validator: { n: { $gte: 0 } }, collation: { locale: "en", strength: 2 } };
    await database.createCollection("copy", options);
    const copy: Things = database.collection("copy");
    await things.insertMany([{ _id: "a", n: 1 }, { _id: "A", n: 2 }, { _id: "b" }]);
    const outOf = (filter: object): Promise<boolean> => inParts(opened, [{ $match: filter }, OUT]);

    await expect(outOf({ _id: "b" })).rejects.toMatchObject({ code: "SCHEMA_VIOLATION" });
    await expect(outOf({ n: { $gt: 0 } })).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
    await outOf({ n: 1 });

    expect(await copy.count({ _id: "A" })).toBe(1);
    await expect(copy.insert({})).rejects.toMatchObject({ code: "SCHEMA_VIOLATION" });
  }));

test.each(["DUPLICATE_KEY", "CANCELED"])("an $out that ends in %s leaves nothing behind", (code) =>
  withThings(newStorage(), async (opened) => {
    const copy = await prepare(opened);
    const source = new CancelSource();
    const pipeline = [{ $set: { n: { $mod: ["$n", 29] } } }, OUT];

    const failed = inParts(opened, pipeline, { signal: source.signal }).catch((error) => error);
    await untilFilling(opened);
    if (code === "CANCELED") source.cancel();

    expect(await failed).toMatchObject({ code, outcome: "none" });
    expect(await copy.find().toArray()).toEqual([{ _id: "old", n: -1 }]);
    await untilFreed(opened);
  }),
);

test("what an $out has filled when its process dies is freed by the next", async () => {
  const storage = newStorage();
  await withThings(storage, async (opened) => {
    await prepare(opened);
    void inParts(opened, [OUT]);
    await untilFilling(opened);
  });

  await withThings(storage, async (opened) => {
    expect(await spaceCount(opened)).toBeGreaterThan(3);
    await untilFreed(opened);
    expect(await opened.database.collection("copy").count()).toBe(1);
  });
});

test("an index that is made during an $out holds its results", () =>
  withThings(newStorage(), async (opened) => {
    const copy = await prepare(opened);

    const written = inParts(opened, [{ $set: { m: "$n" } }, OUT]);
    await untilFilling(opened);
    await Promise.all([copy.createIndex("m"), written]);

    expect(await copy.find({ filter: { m: { $gte: 0 } }, hint: "m_1" }).count()).toBe(30);
  }));

test("of sixteen pipelines that replace one collection, all succeed and one remains", () =>
  withThings(newStorage(), async (opened) => {
    const copy = await prepare(opened);

    await Promise.all(
      Array.from({ length: 16 }, (_, by) =>
        inParts(opened, [{ $limit: 3 }, { $project: { n: 1, by: { $literal: by } } }, OUT]),
      ),
    );

    expect([await copy.count(), await copy.distinct("by")]).toEqual([3, [expect.any(Number)]]);
    await untilFreed(opened);
  }));

test.each(["copy", "absent"])("readers of %s see an $out in parts as one rename", (name) =>
  withThings(newStorage(), async (opened) => {
    await prepare(opened);
    const target: Things = opened.database.collection(name);
    await using feed = target.watch();
    const first = feed[Symbol.asyncIterator]().next();
    await sleep(opened.environment.clock, 100);

    await inParts(opened, [{ $limit: 2 }, { $out: name }]);

    const collection = expect.stringMatching(/^tmp\.agg_out\./);
    expect((await first).value?.changes).toEqual([{ type: "rename", collection, to: name }]);
  }),
);

test("a $merge in parts writes each result once, also into its own source", () =>
  withThings(newStorage(), async (opened) => {
    await prepare(opened);

    await inParts(opened, [{ $set: { n: { $add: ["$n", 100] } } }, { $merge: "things" }]);

    expect(await opened.things.count({ n: { $gte: 100, $lt: 130 } })).toBe(30);
  }));

test("short pipelines that merge into their source lose no update of each other", () =>
  withThings(newStorage(), async (opened) => {
    await opened.things.insert({ _id: 1, n: 0 });
    const raise = [{ $set: { n: { $add: ["$n", 1] } } }, { $merge: "things" }];

    await Promise.all(Array.from({ length: 16 }, () => inParts(opened, raise)));

    expect(await opened.things.get(1)).toEqual({ _id: 1, n: 16 });
  }));

test("a $merge that fails in a later part says what it has written", () =>
  withThings(newStorage(), async (opened) => {
    const copy = await prepare(opened);
    await copy.insert({ _id: "twin", n: 29 });

    const error = await inParts(opened, [{ $merge: "copy" }]).catch((thrown) => thrown);

    expect(error).toMatchObject({ code: "DUPLICATE_KEY", outcome: "applied" });
    expect(await copy.count()).toBe(2 + error.details.written);
  }));

test("a pipeline that reads its target commits though the writers of its source never pause", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insertMany([{ _id: 1, n: 0 }, { _id: 2 }, { _id: 3 }]);
    const state = { isDone: false };
    const writers = [1, 2, 3].map(async (_id) => {
      while (!state.isDone) await things.updateOne({ _id }, { $inc: { n: 1 } });
    });
    const $lookup = { from: "copy", localField: "_id", foreignField: "_id", as: "before" };

    const merged = things.aggregate([{ $lookup }, { $merge: "copy" }]).toArray();
    await Promise.all([merged.finally(() => (state.isDone = true)), ...writers]);

    expect(await database.collection("copy").count()).toBe(3);
  }));
