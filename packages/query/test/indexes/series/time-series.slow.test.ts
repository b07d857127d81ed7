import { ObjectId, encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import type { CreateCollectionOptions } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { pointCountOf } from "../../../src/indexes/series/check-series.ts";
import { isBucketKey } from "../../../src/indexes/series/series-rows.ts";
import { FIRST_SPACE, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { untilPacked } from "./fixture.ts";

const timeseries = { timeField: "at", metaField: "sensor" };
const HOUR_MS = 3_600_000;

function withSeries(
  body: (opened: Opened) => Promise<void>,
  options: CreateCollectionOptions = {},
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.database.createCollection("things", { timeseries, ...options });
    await body(opened);
    expect(await checkIndexes(opened.store)).toEqual([]);
  });
}

function point(n: number, sensor: unknown = "a"): Record<string, unknown> {
  return { _id: n, at: new Date(1000 * n), sensor, n };
}

function points(count: number, from = 0): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, at) => point(from + at));
}

/** The point with a text that brings its encoding to this length, which exceeds 64 KiB. */
function padded(given: Record<string, unknown>, bytes: number): Record<string, unknown> {
  const others = encodeDocument({ ...given, text: "" }).length + 4;
  return { ...given, text: "x".repeat(bytes - others) };
}

async function numbersOf(things: Things): Promise<unknown[]> {
  return (await things.find({ sort: { n: 1 } }).toArray()).map(({ n }) => n);
}

/** The number of points in each bucket, and the number of other rows. */
async function rowsOf({ store }: Opened): Promise<{ buckets: number[]; others: number }> {
  const rows = await collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)));
  const buckets = rows.filter(({ key }) => isBucketKey(key));
  return {
    buckets: buckets.map(({ key, value }) => pointCountOf(key, value)).toSorted((a, b) => b - a),
    others: rows.length - buckets.length,
  };
}

describe.each(["appended", "packed"])("points that are %s", (state) => {
  const settle = async (opened: Opened): Promise<void> => {
    if (state === "packed") await untilPacked(opened);
  };

  test("keep their types and order of fields, and may share an _id", () =>
    withSeries(async (opened) => {
      const _id = new ObjectId("0123456789abcdef01234567");
      const given = [
        { _id, z: 1n, at: new Date(-5), sensor: { a: [2], b: 1 } },
        { _id, at: new Date(7), y: null },
      ];
      await opened.things.insertMany(given);
      const id = await opened.things.insert({ at: new Date(8) });
      await settle(opened);

      const found = await opened.things.find({ sort: { at: 1 } }, { exact: true }).toArray();
      expect(found).toEqual([...given, { _id: id, at: new Date(8) }]);
      expect(Object.keys(found[0]!)).toEqual(["_id", "z", "at", "sensor"]);
      expect(await opened.things.deleteMany({ _id })).toMatchObject({ deletedCount: 2 });
    }));

  test("have their _id first, wherever it was given, and each its own series", () =>
    withSeries(async (opened) => {
      const given = Array.from({ length: 2000 }, (_, n) => {
        const { _id, at, sensor } = point(n, { id: n % 7 });
        const text = "x".repeat(n % 100);
        return n % 2 === 0 ? { at, sensor, text, _id } : { at, _id, sensor, text };
      });
      await opened.things.insertMany(given);
      await settle(opened);

      const filter = { sensor: { id: 3 } };
      const found = await opened.things.find({ filter, sort: { at: 1 } }).toArray();
      expect(found).toEqual(given.filter((_, n) => n % 7 === 3));
      expect(new Set(found.map((each) => Object.keys(each).join()))).toEqual(
        new Set(["_id,at,sensor,text"]),
      );
    }));

  test("take any update and delete", () =>
    withSeries(async (opened) => {
      const { things } = opened;
      await things.insertMany([...points(6), point(5)]);
      await settle(opened);

      await things.updateMany({ n: { $gte: 4 } }, { $inc: { n: 1 } });
      await things.updateOne({ n: 6 }, { $set: { at: new Date(9 * HOUR_MS), sensor: "b", n: 9 } });
      await things.replaceOne({ _id: 0 }, { at: new Date(0), n: -1 });
      await things.deleteOne({ n: 1 });
      const options = { sort: { at: -1 }, returnDocument: "after", projection: { n: 1 } } as const;
      const last = await things.findOneAndUpdate({ sensor: "a" }, { $inc: { n: 1 } }, options);
      await things.updateOne({ n: 20 }, { $set: { at: new Date(1) } }, { upsert: true });
      await settle(opened);

      expect(last).toEqual({ _id: 5, n: 7 });
      expect(await numbersOf(things)).toEqual([-1, 2, 3, 5, 7, 9, 20]);
      expect(await things.count({ sensor: "b" })).toBe(1);
      await expect(things.updateMany({}, { $unset: { at: 1 } })).rejects.toThrow(
        /must have a date/u,
      );
      expect(await things.deleteMany({}, { atomic: false })).toMatchObject({ deletedCount: 7 });
      await untilPacked(opened);
      expect((await rowsOf(opened)).buckets).toEqual([]);
    }));

  test("are each updated once in parts, although they share their ids", () =>
    withSeries(async ({ database }) => {
      const things = database.collection("things");
      await things.insertMany(
        Array.from({ length: 1100 }, (_, n) => ({ ...point(n), _id: n % 7, n: 0 })),
      );

      const { modifiedCount } = await things.updateMany({}, { $inc: { n: 1 } }, { atomic: false });

      expect([modifiedCount, await things.distinct("n")]).toEqual([1100, [1]]);
    }));

  test("show each write in the change log, and no packing", () =>
    withSeries(async (opened) => {
      const { database, things } = opened;
      const feed = things.watch();
      await feed.token();

      await things.insertMany(points(2));
      await settle(opened);
      await database.transaction(async (within) => {
        const own: Things = within.collection("things");
        await own.insert(point(2));
        await own.updateMany({ n: { $gte: 1 } }, { $set: { n: 7 } });
      });
      await settle(opened);
      await things.replaceOne({ n: 0 }, { at: new Date(0), n: 8 });
      await things.deleteOne({ n: 8 });

      const told: string[] = [];
      for await (const { changes } of feed) {
        told.push(...changes.map((each) => `${each.type} ${"id" in each ? String(each.id) : ""}`));
        if (changes[0]!.type === "delete") break;
      }
      expect(told.join()).toBe("insert 0,insert 1,insert 2,update 1,update 2,replace 0,delete 0");
    }));
});

test("points that trickle in end in full buckets, and late ones join them", () =>
  withSeries(async (opened) => {
    for (let from = 2070; from >= 0; from -= 90) {
      await opened.things.insertMany(points(90, from));
      await untilPacked(opened);
    }
    await opened.things.insert(point(1, "b"));
    await sleep(opened.environment.clock, 20_000);

    // Each of the two series has three rows in the directory.
    expect(await rowsOf(opened)).toEqual({ buckets: [1000, 1000, 160, 1], others: 6 });
    expect(await opened.things.count()).toBe(2161);
  }));

test("new points take in the open buckets that are at most twice as large as what they gathered", () =>
  withSeries(async (opened) => {
    // The window is not over, so no sweep merges the buckets.
    const at = new Date(opened.environment.clock.wallMs() + 5 * HOUR_MS);
    // The series has three rows in the directory, and a mark while it has several open buckets.
    const steps: [added: number, buckets: number[], others: number][] = [
      [9, [9], 3],
      [4, [9, 4], 4],
      [1, [9, 4, 1], 4],
      [1, [15], 3],
      [900, [915], 3],
      [84, [915, 84], 4],
      [1, [1000], 3],
      [1, [1000, 1], 3],
    ];

    for (const [added, buckets, others] of steps) {
      await opened.things.insertMany(points(added).map(() => ({ ...point(0), at })));
      await untilPacked(opened);
      expect(await rowsOf(opened)).toEqual({ buckets, others });
    }
  }));

test("a bucket is full at 256 KiB of points", () =>
  withSeries(async (opened) => {
    await opened.things.insertMany(points(5).map((each) => padded(each, 128 << 10)));
    await untilPacked(opened);

    expect((await rowsOf(opened)).buckets).toEqual([2, 2, 1]);
  }));

test("a point may have 4 MiB and no more", () =>
  withSeries(async ({ things }) => {
    await things.insert(padded(point(0), 4 << 20));

    await expect(things.insert(padded(point(1), (4 << 20) + 1))).rejects.toMatchObject({
      message: expect.stringContaining("can have at most 4194304 bytes, but got 4194305"),
      details: { mongoCode: 10_334 },
    });
  }));

test("a bucket that would spill a little into a second page leaves those points to the next", () =>
  withSeries(async (opened) => {
    // The ids that KVS makes take about 9 bytes each.
    await opened.things.insertMany(points(500).map(({ at }) => ({ at })));
    await sleep(opened.environment.clock, 20_000);

    const all = await collect(opened.store.scan(rowRange(FIRST_SPACE, undefined, undefined)));
    const rows = all.filter(({ key }) => isBucketKey(key));
    const [open, full] = rows.map(({ value }) => value.length);
    expect(rows).toHaveLength(2);
    expect(open).toBeLessThan(940);
    expect(full).toBeGreaterThan(3900);
    expect(full).toBeLessThanOrEqual(4032);
    expect(await opened.things.count()).toBe(500);
  }));

test("a bucket is cut if the points that it leaves fit into a leaf of the store", () =>
  withSeries(async (opened) => {
    await opened.things.insertMany(points(630).map(({ at }) => ({ at })));
    await sleep(opened.environment.clock, 20_000);

    const all = await collect(opened.store.scan(rowRange(FIRST_SPACE, undefined, undefined)));
    const [open, full] = all.filter(({ key }) => isBucketKey(key));
    expect(full?.value.length).toBeLessThanOrEqual(4032);
    expect(open!.value.length).toBeGreaterThan(940);
    expect(open!.value.length).toBeLessThanOrEqual(1274);
  }));

test("a serializable read is in conflict with a matching write, packed or not, and with no packing", () =>
  withSeries(async (opened) => {
    const { database, things } = opened;
    const outcomeBeside = async (meanwhile: () => Promise<unknown>): Promise<unknown> => {
      const transaction = await database.begin({ isolation: "serializable", mode: "optimistic" });
      await transaction.collection("things").count({ sensor: "a" });
      await transaction.kv.put("count", 1);
      await meanwhile();
      return transaction.commit().then(
        () => "committed",
        ({ code }: { code: string }) => code,
      );
    };
    const insertAndPack = (sensor: string) => (): Promise<void> =>
      things.insert(point(4, sensor)).then(() => untilPacked(opened));
    await things.insertMany(points(3));

    expect(await outcomeBeside(() => untilPacked(opened))).toBe("committed");
    expect(await outcomeBeside(() => things.insert(point(3, "b")))).toBe("committed");
    expect(await outcomeBeside(() => things.deleteOne({ n: 1 }))).toBe("TXN_CONFLICT");
    expect(await outcomeBeside(insertAndPack("b"))).toBe("committed");
    expect(await outcomeBeside(insertAndPack("a"))).toBe("TXN_CONFLICT");
  }));

test("a transaction that holds an appended row keeps neither the packer nor its own delete from working", () =>
  withSeries(async (opened) => {
    const { database, things, environment } = opened;
    await things.insertMany(points(2));
    const transaction = await database.begin({ mode: "pessimistic" });
    await transaction.collection("things").deleteOne({ n: 0 });
    await things.insert(point(2, "b"));

    while ((await rowsOf(opened)).buckets.length === 0) await sleep(environment.clock, 500);
    await transaction.commit();
    await untilPacked(opened);

    expect(await numbersOf(things)).toEqual([1, 2]);
  }));

test("the packer does not wait for a bucket that a transaction holds", () =>
  withSeries(async (opened) => {
    const { database, things, environment } = opened;
    await things.insertMany(points(2));
    await untilPacked(opened);
    const transaction = await database.begin({ mode: "pessimistic" });
    await transaction.collection("things").deleteOne({ n: 0 });

    await things.insertMany(points(3, 2));
    await sleep(environment.clock, 3000);

    expect((await rowsOf(opened)).buckets).toEqual([3, 2]);
    await transaction.commit();
    expect(await numbersOf(things)).toEqual([1, 2, 3, 4]);
  }));

test("retention deletes the windows that have expired, from when it is set until it is off", () =>
  withSeries(async (opened) => {
    const { database, things, environment } = opened;
    const old = (hours: number): object => ({
      at: new Date(environment.clock.wallMs() - hours * HOUR_MS),
      n: hours,
    });
    await things.insertMany([old(0), old(5), old(9)] as never);
    await untilPacked(opened);
    const feed = things.watch();
    await feed.token();

    await database.changeCollection("things", { expireAfterSeconds: 7 * 3600 });
    for await (const { changes } of feed) {
      expect(changes).toMatchObject([{ type: "delete", previous: { n: 9 } }]);
      break;
    }
    await database.changeCollection("things", { expireAfterSeconds: "off" });
    await things.insert(old(10) as never);
    await sleep(environment.clock, 10_000);

    expect(await numbersOf(things)).toEqual([0, 5, 10]);
  }));

test("the first inserts after a restart are appended too, and what was left is packed", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ database, things }) => {
    await database.createCollection("things", { timeseries });
    await things.insert(point(0));
  });
  await withThings(storage, ({ things }) => things.insert(point(0)));

  await withThings(storage, async (opened) => {
    await opened.things.insertMany([point(0), point(0)]);
    await untilPacked(opened);

    expect(await numbersOf(opened.things)).toEqual([0, 0, 0, 0]);
  });
});

test("a time series stays one through a rename and $out, and a drop frees its name", () =>
  withSeries(async ({ database, things }) => {
    await things.insertMany(points(3));
    await database.renameCollection("things", "moved");
    const moved: Things = database.collection("moved");
    await things.insertMany(points(2, 5));

    await things.aggregate([{ $out: "moved" }]).toArray();
    await moved.insert(point(5));
    expect(await numbersOf(moved)).toEqual([5, 5, 6]);
    await expect(things.aggregate([{ $merge: "moved" }]).toArray()).rejects.toThrow(/time series/u);

    await moved.drop();
    await moved.insert({ _id: 1 });
    expect(await moved.get(1)).toEqual({ _id: 1 });
  }));

test("an ordinary index is recorded, and what a time series cannot keep is refused", () =>
  withSeries(async ({ database, things }) => {
    await things.insertMany(points(2));
    await things.createIndex({ sensor: 1, at: -1 });
    expect((await things.indexes()).at(-1)).toMatchObject({ state: "ready" });
    expect(await things.count({ sensor: "a" })).toBe(2);

    const refused = [
      () => things.insertMany([point(2), { at: "today" }]),
      () => things.createIndex({ n: 1 }, { unique: true }),
      () => things.createIndex({ at: 1 }, { expireAfterSeconds: 1 }),
      () => things.createIndex({ n: "text" }),
      () => things.createIndex({ n: "search" }),
      () => things.get(1),
      () => things.delete(1),
      () => things.setSchema({ type: "object" }),
      () => database.changeCollection("things", { validator: { n: 1 } }),
      () => database.createCollection("other", { timeseries, capped: true, size: 10 }),
      () => database.createCollection("other", { timeseries: { timeField: "a.b" } }),
      () => database.createCollection("other", { expireAfterSeconds: 1 }),
    ];
    for (const call of refused)
      await expect(call(), String(call)).rejects.toMatchObject({ code: "BAD_OPTION" });
    expect(await numbersOf(things)).toEqual([0, 1]);
  }));
