import { Double } from "@kvs/codec";
import { sleep } from "@kvs/env";
import type { CreateCollectionOptions, Explanation } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { encodeEntry } from "../../../src/indexes/catalog.ts";
import {
  decodeMetas,
  isSeriesRowKey,
  presenceKey,
} from "../../../src/indexes/series/directory-rows.ts";
import { isBucketKey, seriesOf } from "../../../src/indexes/series/series-rows.ts";
import { planForSource } from "../../../src/indexes/series/sorted-meta.ts";
import { planOf } from "../../../src/plans/query-plan.ts";
import { FIRST_SPACE, rowRange } from "../../../src/rows/rows.ts";
import { SMALL, collect, newStorage, withRows } from "../../fixture.ts";
import { type Opened, type Things, catalogOf, withThings } from "../fixture.ts";
import { untilPacked } from "./fixture.ts";

type Document = Record<string, unknown>;

const HOUR_MS = 3_600_000;
const timeseries = { timeField: "at", metaField: "m" };
const hour = (n: number) => new Date(n * HOUR_MS);
const range = (count: number) => Array.from({ length: count }, (_, n) => n);
const LATEST = [{ $sort: { m: 1, at: -1 } }, { $group: { _id: "$m", n: { $first: "$n" } } }];

function withPoints(
  points: readonly Document[],
  body: (opened: Opened) => Promise<void>,
  options: CreateCollectionOptions = {},
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.database.createCollection("things", { timeseries, ...options });
    await opened.things.insertMany(points);
    await untilPacked(opened);
    await body(opened);
    expect(await checkIndexes(opened.store)).toEqual([]);
  });
}

/** Two points in each hour for each series. `n` counts them by time. */
function readings(seriesCount: number, hours: number): Document[] {
  return range(2 * hours * seriesCount).map((n) => {
    const id = n % seriesCount;
    return { at: hour(Math.floor(n / seriesCount) / 2), m: { id, site: `s${id % 2}` }, n };
  });
}

async function numbersOf(things: Things, pipeline: readonly object[]): Promise<number[]> {
  const found = await things.aggregate<{ n: number }>(pipeline).toArray();
  return found.map(({ n }) => n).toSorted((a, b) => a - b);
}

async function queryOf(things: Things, pipeline: readonly object[]): Promise<Explanation> {
  return (await things.aggregate(pipeline).explain()).query!;
}

const by = (_id: string, n: object) => ({ $group: { _id, n } });

test("an end of each series takes one bucket for each, however long the history is", () =>
  withPoints(readings(3, 20), async ({ things }) => {
    const [earliest, latest] = [range(3), [117, 118, 119]];
    const cases: [object[], number[]][] = [
      [LATEST, latest],
      [[{ $sort: { at: -1 } }, by("$m.id", { $first: "$n" })], latest],
      [[{ $sort: { "m.id": 1, at: 1 } }, by("$m.id", { $last: "$n" })], latest],
      [[by("$m", { $top: { sortBy: { at: -1 }, output: "$n" } })], latest],
      [[by("$m", { $bottom: { sortBy: { m: 1, at: 1 }, output: "$n" } })], latest],
      [[{ $sort: { at: 1 } }, by("$m", { $first: "$n" })], earliest],
      [[{ $sort: { at: -1 } }, by("$m", { $last: "$n" })], earliest],
      [
        [{ $match: { "m.site": "s0" } }, ...LATEST],
        [117, 119],
      ],
      [[{ $match: { "m.site": { $ne: "s0" } } }, ...LATEST], [118]],
      [[{ $match: { m: { id: 2, site: "s0" } } }, ...LATEST], [119]],
      [
        [{ $match: { at: { $lt: hour(5) } } }, ...LATEST],
        [27, 28, 29],
      ],
    ];

    for (const [pipeline, numbers] of cases) {
      const { buckets, keysExamined } = await queryOf(things, pipeline);
      expect([pipeline, await numbersOf(things, pipeline)]).toEqual([pipeline, numbers]);
      expect([pipeline, buckets]).toEqual([pipeline, { read: numbers.length, skipped: 0 }]);
      expect(keysExamined).toBeLessThanOrEqual(9);
    }
  }));

test("a group by the meta value takes one bucket for each end of a series that it needs", () =>
  withPoints(
    range(8).map((n) => ({ at: hour(n), m: { id: n % 2, one: n < 4 ? 1 : 1n } })),
    async ({ things }) => {
      const ends = { first: { $first: "$at" }, last: { $last: "$at" } };
      const readBy = async (...pipeline: object[]) =>
        (await queryOf(things, pipeline)).buckets!.read;

      expect(await readBy({ $group: { _id: "$m.id" } })).toBe(2);
      expect(await readBy({ $sort: { at: 1 } }, { $group: { _id: "$m.id", ...ends } })).toBe(4);
      expect(await readBy({ $group: { _id: "$at" } })).toBe(8);
    },
  ));

test("distinct meta values are found without reading the earlier buckets of a series", () =>
  withPoints(readings(1, 2), async ({ things, store }) => {
    const rows = await collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)));
    const { key, value } = rows.find((row) => isBucketKey(row.key))!;
    await store.batch([{ type: "put", key, value: Uint8Array.of(0) }]);

    expect(await things.distinct("m.site")).toEqual(["s0"]);
    await expect(things.distinct("n")).rejects.toMatchObject({ code: "SERIES_BUCKET_DAMAGED" });

    await store.batch([{ type: "put", key, value }]);
  }));

test("the latest point of a series takes one bucket also where its window has many", () =>
  withPoints(
    range(2500).map((n) => ({ _id: n, at: new Date(n), m: "a", n })),
    async ({ things }) => {
      expect(await numbersOf(things, LATEST)).toEqual([2499]);
      expect((await queryOf(things, LATEST)).buckets).toEqual({ read: 1, skipped: 2 });
    },
  ));

test("the latest points follow writes that are not packed, and a snapshot keeps its own", () =>
  withPoints(readings(3, 4), async (opened) => {
    const { database, things } = opened;
    const earlier = await database.begin({ isolation: "snapshot" });
    expect(await numbersOf(earlier.collection("things"), LATEST)).toEqual([21, 22, 23]);

    await database.transaction(async (within) => {
      const own: Things = within.collection("things");
      await own.insertMany([
        { at: hour(9), m: { id: 0, site: "s0" }, n: 100 },
        { at: hour(1), m: { id: 2, site: "s0" }, n: 101 },
        { at: hour(0), m: "new", n: 102 },
      ]);
      await own.deleteMany({ "m.id": 1, at: { $gte: hour(2) } });
      expect(await numbersOf(own, LATEST)).toEqual([10, 23, 100, 102]);
    });
    expect(await numbersOf(things, LATEST)).toEqual([10, 23, 100, 102]);
    await untilPacked(opened);

    expect(await numbersOf(things, LATEST)).toEqual([10, 23, 100, 102]);
    expect((await queryOf(things, LATEST)).buckets).toEqual({ read: 4, skipped: 0 });
    expect(await numbersOf(earlier.collection("things"), LATEST)).toEqual([21, 22, 23]);
    await earlier.rollback();
  }));

test("the past has the series and the latest points of its moment", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { engine } = await openEngine(environment, { path: "data", ...SMALL, historyMs: 60_000 });
    const database = engine.database("default");
    const things: Things = database.collection("things");
    await database.createCollection("things", { timeseries });
    await things.insertMany(readings(3, 4));
    await sleep(environment.clock, 5000);
    const { version } = await database.kv.put("moment", 1);

    await things.deleteMany({ "m.id": 1 });
    await things.insert({ at: hour(9), m: { id: 0, site: "s0" }, n: 100 });
    await sleep(environment.clock, 5000);

    const past: Things = database.at(version).collection("things");
    expect(await numbersOf(things, LATEST)).toEqual([23, 100]);
    expect(await numbersOf(past, LATEST)).toEqual([21, 22, 23]);
    expect((await queryOf(past, LATEST)).buckets).toEqual({ read: 3, skipped: 0 });
    expect(await past.count({ "m.id": 1 })).toBe(8);
  }));

/** Two texts with the same checksum. */
function twins(): [string, string] {
  const seen = new Map<number, string>();
  for (let n = 1; ; n++) {
    const text = (Math.imul(n, 0x9e37_79b1) >>> 0).toString(36) + n.toString(36);
    const other = seen.get(seriesOf(text));
    if (other !== undefined) return [other, text];
    seen.set(seriesOf(text), text);
  }
}

test("values that share a series, or are too long or too many to list, are found as in a collection", () => {
  const wide = Object.fromEntries(range(17).map((n) => [`k${10 + n}`, n]));
  const metas = [
    ...twins(),
    undefined,
    null,
    7,
    ...[1, 1n, new Double(1), 2, 2.5, "2", "x".repeat(70), `${"x".repeat(70)}y`].map((id) => ({
      id,
    })),
    { id: 2, long: "x".repeat(2000) },
    { id: 2, ...wide },
    { id: [0, 9] },
    { id: { a: 2 } },
    { id: [{ a: 2 }] },
    [{ id: 2 }],
  ];
  const points = metas.flatMap((m, at) =>
    range(2).map((n) => ({ at: hour(2 * at + n), m, n: 2 * at + n })),
  );
  const filters = [
    {},
    ...[1, 2, "2", "x".repeat(70), null, { $in: [1, 9] }, { $type: "long" }].map((id) => ({
      "m.id": id,
    })),
    ...[{ $gt: 1, $lt: 3 }, { $gt: 8, $lt: 1 }, { $lte: 1 }, { $gte: "x" }].map((id) => ({
      "m.id": id,
    })),
    { "m.id": { $gt: "x".repeat(70) } },
    { "m.id.a": 2 },
    { "m.id.1": 9 },
    { "m.k26": 16 },
    { m: { $gt: 5 } },
    { m: metas[0] },
    { $expr: { $eq: ["$m.id", 2] } },
    { $expr: { $gt: ["$m.id", 2] } },
    { n: { $mod: [2, 0] } },
  ];
  const ends = { $group: { _id: "$m", first: { $first: "$n" }, last: { $last: "$n" } } };
  const bothEnds = [
    { $sort: { at: 1 } },
    ends,
    { $project: { n: ["$first", "$last"] } },
    { $unwind: "$n" },
  ];

  return withPoints(points, async ({ things, database }) => {
    const plain: Things = database.collection("plain");
    await plain.insertMany(points);
    const answers = async (own: Things, $match: object) => ({
      $match,
      all: await numbersOf(own, [{ $match }]),
      latest: await numbersOf(own, [{ $match }, ...LATEST]),
      ends: await numbersOf(own, [{ $match }, ...bothEnds]),
      newest: await numbersOf(own, [{ $match }, { $sort: { at: -1 } }, { $limit: 3 }]),
      distinct: await own.distinct("m", $match).then(({ length }) => length),
    });

    for (const filter of filters)
      expect(await answers(things, filter)).toEqual(await answers(plain, filter));
  });
});

test.each([40, 400])(
  "a query by a field of the meta value reads the same among %d series",
  (count) =>
    withPoints(readings(count, 2), async ({ things }) => {
      const examined = async (filter: object) => {
        const found = await things.find({ filter }).explain();
        return [found.documentsReturned, found.keysExamined, found.buckets!.skipped];
      };

      expect(await examined({ "m.id": 7 })).toEqual([4, 6, 0]);
      expect(await examined({ "m.id": 7, at: { $gte: hour(1) } })).toEqual([2, 4, 0]);
      expect(await examined({ "m.id": { $in: [7, 9, -1] } })).toEqual([8, 12, 0]);
      expect(await examined({ "m.id": { $gte: 7, $lte: 9 } })).toEqual([12, 18, 0]);
      expect(await examined({ "m.site": "s1", "m.id": 7 })).toEqual([4, 23, 0]);
      expect(await examined({ "m.site": "none" })).toEqual([0, 0, 0]);
      expect((await things.find({ filter: { "m.id": 7 } }).explain()).plan).toMatchObject({
        reads: [{ bounds: { at: "all", "m.id": "1 value" } }],
      });
    }),
);

test("a collation finds the texts that labels tell apart", () =>
  withPoints(readings(4, 1), async ({ things }) => {
    const collation = { locale: "en", strength: 1 } as const;

    expect(await things.find({ filter: { "m.site": "S1" }, collation }).toArray()).toHaveLength(4);
  }));

test("a condition that leaves too many series to seek finds them all", () =>
  withPoints(
    range(1100).map((n) => ({ _id: n, at: hour(0), m: n })),
    async ({ things }) => {
      expect(await things.count({ m: { $gte: 1090 } })).toBe(10);
      expect(await things.count({ m: { $gte: 10 } })).toBe(1090);
    },
  ));

test("the directory forgets the series whose points are deleted, moved or expired", () =>
  withPoints(readings(3, 3), async (opened) => {
    const { things, database, store, environment } = opened;
    const rows = () => collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)));

    await things.deleteMany({ "m.id": 0 });
    await things.updateMany({ "m.id": 1 }, { $set: { "m.id": 2, "m.site": "s0" } });
    await untilPacked(opened);
    await sleep(environment.clock, 20_000);
    // Three buckets with their presence rows, and one series with two labels.
    expect(await rows()).toHaveLength(9);
    expect(await checkIndexes(store)).toEqual([]);

    await database.changeCollection("things", { expireAfterSeconds: 1 });
    await sleep(environment.clock, 20_000);
    expect(await rows()).toEqual([]);
  }));

const fields = (count: number) => Object.fromEntries(range(count).map((n) => [`k${10 + n}`, n]));
/** Values that compare as equal, and so share a series, but differ in their encoding. */
const equalValues = (count: number) =>
  [1, 1n, new Double(1)].flatMap((a) => [1, 1n].map((b) => ({ a, b }))).slice(0, count);

test.each<[string, { listed: number; labels: number }, unknown[]]>([
  ["a missing value", { listed: 1, labels: 0 }, [undefined]],
  ["an array and a scalar", { listed: 1, labels: 2 }, [{ a: [1, 2], b: { c: 1 } }]],
  ["16 fields", { listed: 1, labels: 16 }, [fields(16)]],
  ["17 fields", { listed: 1, labels: 1 }, [fields(17)]],
  ["1,024 bytes", { listed: 1, labels: 1 }, ["x".repeat(1021)]],
  ["1,025 bytes", { listed: 0, labels: 1 }, ["x".repeat(1022)]],
  ["four encodings", { listed: 4, labels: 2 }, equalValues(4)],
  ["six encodings", { listed: 0, labels: 1 }, equalValues(6)],
])("a series with %s has %j in the directory", (_what, expected, metas) =>
  withPoints([], async (opened) => {
    for (const m of [...metas, metas[0]]) {
      await opened.things.insert({ at: hour(0), m });
      await untilPacked(opened);
    }

    const rows = await collect(
      opened.store.scan(rowRange(FIRST_SPACE, Uint8Array.of(0, 8), undefined)),
    );
    const listed = decodeMetas(rows.find(({ key }) => isSeriesRowKey(key))!.value).length;
    // The other two are the series row and the presence row.
    expect({ listed, labels: rows.length - 2 }).toEqual(expected);
  }),
);

test("a check finds a bucket that the directory lacks", () =>
  withThings(newStorage(), async (opened) => {
    const { database, things, store } = opened;
    await database.createCollection("things", { timeseries });
    await things.insert({ at: hour(0), m: "a" });
    await untilPacked(opened);

    const key = presenceKey((await catalogOf(store)).series!, { window: 0, series: seriesOf("a") });
    await store.batch([{ type: "delete", key }]);

    expect(JSON.stringify(await checkIndexes(store))).toContain("missing from its directory");
  }));

const UNSORTED = { site: "hall", id: 1, parts: [{ b: 1, a: 2 }] };
const SORTED = { id: 1, parts: [{ a: 2, b: 1 }], site: "hall" };
const IN_BOTH_ORDERS = [UNSORTED, SORTED].map((m, n) => ({ at: hour(n), m, n: n + 1 }));
const TOTALS = [by("$m", { $sum: "$n" })];

test("names in any order are one series, which a filter finds in any order", () =>
  withPoints(IN_BOTH_ORDERS, async ({ things }) => {
    const filters = [
      { m: SORTED },
      { m: UNSORTED },
      { m: { $in: [UNSORTED, 5] } },
      { "m.parts": { b: 1, a: 2 } },
      { "m.parts": { $elemMatch: { $eq: { b: 1, a: 2 } } } },
      { $nor: [{ m: { $ne: UNSORTED } }] },
    ];

    expect(await numbersOf(things, TOTALS)).toEqual([3]);
    for (const filter of filters) {
      const counts = [await things.count(filter), await numbersOf(things, [{ $match: filter }])];
      expect([filter, counts]).toEqual([filter, [2, [1, 2]]]);
    }
  }));

test("a filter keeps its names if the time series is dropped while its plan is made", async () => {
  const plan = planOf({ filter: { m: UNSORTED } });
  const dropped = { isSeries: () => true, open: async () => undefined };

  expect(await planForSource(plan, dropped as never)).toBe(plan);
});

test("a feed finds a meta value by names in any order, also if it waits before the time series exists", () =>
  withThings(newStorage(), async ({ database, things, environment }) => {
    await using feed = things.watch({ $or: [{ m: UNSORTED }, { n: 0 }] });
    await feed.token();
    const first = feed[Symbol.asyncIterator]().next();
    await sleep(environment.clock, 10);

    await database.createCollection("things", { timeseries });
    await things.insertMany([...IN_BOTH_ORDERS, ...readings(1, 1)]);

    const changes = [1, 2, 0].map((n) => ({ type: "insert", value: { n } }));
    expect((await first).value).toMatchObject({ changes });
  }));

test("a write projects the point that it has found by names in any order", () =>
  withPoints(IN_BOTH_ORDERS, async ({ things }) => {
    const options = { sort: { at: 1 }, projection: { _id: 0, n: 1 } } as const;

    expect(await things.findOneAndDelete({ m: UNSORTED }, options)).toEqual({ n: 1 });
  }));

test("expressions and later stages compare a meta value as it is written, as MongoDB's do", () =>
  withPoints(IN_BOTH_ORDERS, async ({ things }) => {
    const found = async (m: Document) => [
      await numbersOf(things, [{ $match: { $expr: { $eq: ["$m", m] } } }]),
      await numbersOf(things, [{ $limit: 9 }, { $match: { m } }]),
    ];

    expect((await found(SORTED)).flat()).toEqual([1, 2, 1, 2]);
    expect((await found(UNSORTED)).flat()).toEqual([]);
  }));

test("updates sort the names of the meta value, and of no other field", () =>
  withPoints(IN_BOTH_ORDERS, async ({ things }) => {
    const update = { $set: { "m.a": 0, other: { z: 1, y: 2 } } };

    const same = await things.updateMany({ m: UNSORTED }, { $set: { m: UNSORTED } });
    const after = await things.findOneAndUpdate({ n: 1 }, update, { returnDocument: "after" });

    expect(same).toMatchObject({ matchedCount: 2, modifiedCount: 0 });
    expect(JSON.stringify(after!["m"])).toBe(JSON.stringify({ a: 0, ...SORTED }));
    expect(await things.count({ other: { z: 1, y: 2 } })).toBe(1);
    expect(await things.deleteMany({ m: UNSORTED })).toMatchObject({ deletedCount: 1 });
  }));

test("a time series of an earlier release keeps its rule, until it is copied into a new one", async () => {
  const storage = newStorage();
  await withThings(storage, ({ database }) => database.createCollection("things", { timeseries }));
  await withRows(storage, async (rows, store) => {
    const { key, entry } = await catalogOf(store);
    const { hasDirectory: _, ...earlier } = entry;
    await rows.write([key], () => [{ type: "put", key, value: encodeEntry(earlier) }]);
  });

  await withThings(storage, async (opened) => {
    const { database, things, store } = opened;
    await things.insertMany(IN_BOTH_ORDERS);
    await untilPacked(opened);
    await database.createCollection("things", { timeseries });

    expect(await collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)))).toHaveLength(2);
    expect(await numbersOf(things, LATEST)).toEqual([1, 2]);
    expect(await numbersOf(things, [{ $match: { m: UNSORTED } }])).toEqual([1]);
    expect(await things.count({ "m.id": 1 })).toBe(2);

    await database.createCollection("rebuilt", { timeseries });
    await things.aggregate([{ $out: "rebuilt" }]).toArray();
    await database.renameCollection("rebuilt", "things", { dropTarget: true });
    await sleep(opened.environment.clock, 5000);

    expect(await numbersOf(things, TOTALS)).toEqual([3]);
    expect((await queryOf(things, LATEST)).buckets).toEqual({ read: 1, skipped: 0 });
    expect(await checkIndexes(store)).toEqual([]);
  });
});

test("a join finds a meta value by names in any order, also after it has examined many points in vain", () =>
  withPoints(readings(2, 100), async ({ database }) => {
    const devices = database.collection("devices");
    await devices.insertMany(range(8).map((_id) => ({ _id, m: { site: "s1", id: 1 } })));
    const pipeline = [{ $match: { n: { $mod: [400, 1] } } }];
    const $lookup = { from: "things", localField: "m", foreignField: "m", pipeline, as: "found" };

    const joined = await devices.aggregate<{ found: Document[] }>([{ $lookup }]).toArray();

    expect(joined.map(({ found }) => found.length)).toEqual(range(8).map(() => 1));
  }));
