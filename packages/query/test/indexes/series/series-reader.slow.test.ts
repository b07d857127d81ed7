import { Double, ObjectId, toHex, encodeDocument } from "@kvs/codec/internal";
import { createRandom } from "@kvs/env";
import { type Executor, ExecutorCollection, hostedExecutor } from "@kvs/protocol/internal";
import { describe, expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { untilPacked } from "./fixture.ts";

type Document = Record<string, unknown>;

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const ID = new ObjectId("0123456789abcdef01234567");
const [SORTED, UNSORTED] = [
  { n: 1, site: "x" },
  { site: "x", n: 1 },
];
const SENSORS = ["a", "A", 7, SORTED, ["a", 7], ID, null, undefined];
const minute = (n: number) => new Date(n * MINUTE_MS);

/** Three hours around 1970. The type of `v` depends on the sensor, so that buckets have every kind of column. */
function variedPoints(): Document[] {
  const random = createRandom(5);
  const pick = <T>(values: readonly T[]) => values[random.below(values.length)];
  return Array.from({ length: 200 }, (_, n) => {
    const sensor = n % SENSORS.length;
    const whole = random.below(21);
    const v = [
      whole,
      whole / 4,
      BigInt(whole),
      new Double(whole),
      pick([whole, null, undefined]),
      pick([whole, "text", [whole, 30], Number.NaN]),
      minute(whole),
      3,
    ][sensor];
    const at = minute(random.below(180) - 60);
    return { _id: n, at, sensor: SENSORS[sensor], v, inner: { w: n % 50 }, n };
  });
}

const FILTERS: Document[] = [
  {},
  { _id: 17 },
  { at: { $gte: minute(-10), $lt: minute(60) } },
  { at: { $gt: minute(0), $lte: minute(61) }, sensor: "a" },
  { at: { $in: [minute(5), minute(100)] } },
  { at: { $gt: minute(9), $lt: minute(2) } },
  { at: { $gt: 5 } },
  { $or: [{ at: { $lt: minute(-50) } }, { at: minute(70), sensor: 7 }] },
  { $or: [{ at: { $lt: minute(-50) } }, { v: 3 }] },
  { $expr: { $and: [{ $gte: ["$at", minute(100)] }, { $eq: ["$sensor", "a"] }] } },
  { $expr: { $gt: ["$at", 5] } },
  ...[7n, null, ID, ["a", 7], SORTED, /^a/i].map((sensor) => ({ sensor })),
  { sensor: { $in: ["A", 7, "none"] } },
  { sensor: { $ne: "a" }, "inner.w": { $lt: 9 } },
  { "sensor.site": "x" },
  { sensor: { $exists: false } },
  ...[3, null, { $gt: 15 }, { $lte: 2.5 }, { $gte: minute(18) }, { $in: [1, 30] }].map((v) => ({
    v,
  })),
  { v: { $not: { $gte: 0 } } },
  { v: { $type: "long" } },
  { $nor: [{ v: { $lt: 19 } }, { absent: 1 }] },
];

const truncated = (unit: string, timezone = "UTC", binSize = 1) => ({
  $dateTrunc: { date: "$at", unit, timezone, binSize },
});
const WINDOW = { $dateTrunc: { date: "$at", unit: "minute", binSize: 20 } };
const TOTALS = {
  count: { $sum: 1 },
  sum: { $sum: "$v" },
  mean: { $avg: "$inner.w" },
  least: { $min: "$inner.w" },
  latest: { $max: "$at" },
  none: { $max: "$absent" },
};
const PIPELINES: Document[][] = [
  [{ $group: { _id: WINDOW, ...TOTALS } }],
  [{ $group: { _id: { site: "$sensor.site", window: WINDOW }, ...TOTALS } }],
  [{ $group: { _id: [truncated("month"), truncated("minute", "+05:45", 7)], ...TOTALS } }],
  [{ $group: { _id: truncated("day", "+00:20"), ...TOTALS } }],
  [{ $group: { _id: { $minute: "$at" }, ...TOTALS } }],
  [{ $group: { _id: "$sensor", low: { $min: "$v" }, high: { $max: "$v" } } }],
  [{ $sort: { at: -1, n: 1 } }, { $group: { _id: "$sensor", n: { $first: "$n" } } }],
  [{ $group: { _id: "$sensor", n: { $bottom: { sortBy: { at: 1, n: -1 }, output: "$n" } } } }],
];

/** Runs a body on a time series in buckets of eight points, and on a plain collection with the same documents. */
function withBoth(
  appendedCount: number,
  body: (series: Things, plain: Things, opened: Opened) => Promise<void>,
): Promise<void> {
  const run = async (opened: Opened): Promise<void> => {
    // The time series has to sort these names by itself.
    const points = variedPoints();
    for (const point of points) if (point["sensor"] === SORTED) point["sensor"] = UNSORTED;
    await create(opened, points.slice(appendedCount));
    const plain: Things = opened.database.collection("plain");
    await plain.insertMany(variedPoints());
    // Nothing packs the rows of an open transaction.
    await opened.database.transaction(async (transaction) => {
      const series: Things = transaction.collection("things");
      await series.insertMany(points.slice(0, appendedCount));
      await body(appendedCount > 0 ? series : opened.things, plain, opened);
    });
  };
  return withThings(newStorage(), run, 1, true);
}

async function create(opened: Opened, points: readonly Document[]): Promise<void> {
  const { database, things } = opened;
  await database.createCollection("things", {
    timeseries: { timeField: "at", metaField: "sensor" },
  });
  await things.insertMany(points);
  await untilPacked(opened);
}

/** Texts that differ if types or the order of fields do. */
async function exactly(cursor: { toArray(): Promise<unknown[]> }): Promise<string[]> {
  return (await cursor.toArray()).map((each) => toHex(encodeDocument(each as never)));
}

describe.each([0, 60])(
  "with %d appended points, a time series answers as a collection",
  (count) => {
    test("to find, count and distinct", () =>
      withBoth(count, async (series, plain) => {
        const answers = async (things: Things, filter: Document) => ({
          filter,
          all: (await exactly(things.find({ filter }, { exact: true }))).toSorted(),
          count: await things.count(filter),
          some: (await things.find({ filter, skip: 3, limit: 9 }).toArray()).length,
          sensors: await things.distinct("sensor", filter),
          byValue: await things
            .find({ filter, sort: { "inner.w": -1, n: 1 }, limit: 5, projection: { v: 1 } })
            .toArray(),
        });

        for (const filter of FILTERS)
          expect(await answers(series, filter)).toEqual(await answers(plain, filter));
      }));

    test("to a sort by time", () =>
      withBoth(count, async (series, plain) => {
        const queries = [
          { sort: { at: -1, n: 1 }, limit: 7 },
          { sort: { at: 1, n: -1 }, skip: 4, limit: 70, projection: { n: 1 } },
          { sort: { at: -1 }, limit: 3, projection: { _id: 0, at: 1 } },
          { sort: { at: 1 }, projection: { _id: 0, at: 1 } },
        ] as const;
        const answers = async (things: Things, filter: Document) => [
          filter,
          await Promise.all(queries.map((query) => things.find({ filter, ...query }).toArray())),
        ];

        for (const filter of FILTERS.filter((_, at) => at % 2 === 0 || at === 3))
          expect(await answers(series, filter)).toEqual(await answers(plain, filter));
      }));

    test("to groups", () =>
      withBoth(count, async (series, plain) => {
        const answer = async (things: Things, pipeline: Document[]) =>
          (await exactly(things.aggregate(pipeline, { exact: true }))).toSorted();

        for (const $match of [{}, FILTERS[3], { v: { $gt: 9 } }]) {
          for (const pipeline of PIPELINES.map((stages) => [{ $match }, ...stages]))
            expect([pipeline, await answer(series, pipeline)]).toEqual([
              pipeline,
              await answer(plain, pipeline),
            ]);
        }
      }));
  },
);

test("joins, samples, collations and reads by _id find the points", () =>
  withBoth(0, async (series, plain) => {
    const joined = (from: string, field: string) =>
      plain
        .aggregate([
          { $match: { n: { $lt: 9 } } },
          { $lookup: { from, localField: field, foreignField: field, as: "found" } },
          { $project: { found: { $sortArray: { input: "$found.n", sortBy: 1 } } } },
        ])
        .toArray();
    const collation = { locale: "en", strength: 1 } as const;

    for (const field of ["_id", "sensor", "at"])
      expect(await joined("things", field)).toEqual(await joined("plain", field));
    expect(await series.aggregate([{ $sample: { size: 4 } }]).toArray()).toHaveLength(4);
    expect(await series.find({ filter: { sensor: "a" }, collation }).toArray()).toHaveLength(75);
    expect(await series.findOne({ _id: 5 })).toMatchObject({ n: 5 });
    expect(await series.findOne({ _id: ID })).toBeUndefined();
  }));

test("a query reads only the buckets that its times, series, bounds and limit leave", () =>
  withThings(newStorage(), async (opened) => {
    // Ten hours of three sensors: one bucket for each sensor and hour.
    const points = Array.from({ length: 1800 }, (_, n) => ({
      at: minute(Math.floor(n / 3)),
      sensor: { id: n % 3 },
      v: n,
    }));
    await create(opened, points);
    const bucketsOf = async (query: Parameters<Things["find"]>[0]) =>
      (await opened.things.find(query).explain()).buckets;
    const at = { $gte: new Date(4 * HOUR_MS), $lt: new Date(5 * HOUR_MS) };

    expect(await bucketsOf({})).toEqual({ read: 30, skipped: 0 });
    expect(await bucketsOf({ filter: { at } })).toEqual({ read: 3, skipped: 0 });
    expect(await bucketsOf({ filter: { sensor: { id: 1 } } })).toEqual({ read: 10, skipped: 0 });
    expect(await bucketsOf({ filter: { at, "sensor.id": 1 } })).toEqual({ read: 1, skipped: 0 });
    expect(await bucketsOf({ filter: { at, "sensor.id": { $ne: 1 } } })).toEqual({
      read: 2,
      skipped: 1,
    });
    expect(await bucketsOf({ filter: { v: { $gt: 1700 } } })).toEqual({ read: 3, skipped: 27 });
    expect(await bucketsOf({ sort: { at: -1 }, limit: 1 })).toEqual({ read: 1, skipped: 2 });
  }));

const firstBy = (sort: object) => [
  { $sort: sort },
  { $group: { _id: "$sensor", v: { $first: "$v" } } },
];

test("the plan of a query names its bounds, its direction and whether it sorts", () =>
  withThings(newStorage(), async (opened) => {
    await create(opened, [{ at: minute(1), sensor: 1 }]);
    const index = (bounds: object, isReverse = false) => ({
      type: "index",
      reads: [{ index: "buckets", bounds: { at: "all", ...bounds }, isReverse }],
    });
    const scan = { type: "scan", reads: [] };
    const matching = (filter: object) => [{ $match: filter }];
    const cases: [object[], object, boolean?][] = [
      [matching({ v: 1 }), scan],
      [[{ $sort: { at: -1 } }], scan],
      [[{ $sort: { v: 1 } }], scan, true],
      [matching({ at: { $gt: minute(0) } }), index({ at: "1 range" })],
      [matching({ $expr: { $lt: ["$at", minute(9)] } }), index({ at: "1 range" })],
      [matching({ sensor: 1 }), index({ sensor: "1 value" })],
      [[...matching({ sensor: 1 }), { $sort: { at: -1 } }], index({ sensor: "1 value" }, true)],
      [matching({ sensor: { $in: [1, 2] } }), index({ sensor: "2 values" })],
      [matching({ sensor: { $gt: 0 } }), index({ sensor: "1 range" })],
      [matching({ $expr: { $eq: ["$sensor.id", 1] } }), index({ "sensor.id": "1 value" })],
      [firstBy({ at: -1 }), index({}), true],
      [firstBy({ v: 1, at: -1 }), scan, true],
    ];

    for (const [pipeline, plan, sortsDocuments = false] of cases) {
      const { query } = await opened.things.aggregate(pipeline).explain();
      const { type, reads, sortsDocuments: sorts } = query!.plan;
      expect([pipeline, { type, reads }, sorts]).toEqual([pipeline, plan, sortsDocuments]);
    }
  }));

test("a query examines only the points that its times, series and limit leave", () =>
  withThings(newStorage(), async (opened) => {
    // In each of three hours, two sensors have a bucket with the minutes 10, 20 and 30.
    const points = [10, 20, 30, 70, 80, 90, 130, 140, 150].flatMap((n) =>
      ["a", "b"].map((sensor) => ({ at: minute(n), sensor, n })),
    );
    await create(opened, points);
    const things: Things = (await opened.database.begin()).collection("things");
    await things.insertMany([200, 210, 220].map((n) => ({ at: minute(n), sensor: "c", n })));
    const between = (from: number, to: number) => ({ $gte: minute(from), $lte: minute(to) });
    const cases: [object, read: number, skipped: number, points: number, keys: number][] = [
      [{}, 6, 0, 21, 6],
      [{ filter: { at: between(30, 70) } }, 4, 0, 12, 4],
      [{ filter: { at: between(31, 69) } }, 0, 4, 0, 4],
      [{ filter: { at: between(20, 20) } }, 2, 0, 6, 2],
      [{ filter: { at: between(20, 19) } }, 0, 0, 0, 0],
      [{ filter: { at: between(190, 200) } }, 0, 0, 1, 0],
      [{ filter: { at: between(220, 230) } }, 0, 0, 1, 0],
      [{ filter: { sensor: "a" } }, 3, 0, 9, 3],
      [{ filter: { sensor: "a" }, sort: { at: 1 }, limit: 3 }, 1, 0, 3, 2],
      [{ sort: { at: 1 }, limit: 1 }, 1, 1, 6, 6],
      [{ sort: { at: 1, sensor: 1 }, limit: 1 }, 2, 0, 9, 6],
      [{ sort: { at: -1 }, limit: 3 }, 0, 0, 3, 6],
      [{ sort: { at: -1 }, limit: 4 }, 1, 1, 6, 6],
    ];

    for (const [query, ...counts] of cases) {
      const { buckets, documentsExamined, keysExamined } = await things.find(query).explain();
      const found = [buckets!.read, buckets!.skipped, documentsExamined, keysExamined];
      expect([query, found]).toEqual([query, counts]);
    }
  }));

test.each([
  [1, [10, 11, 12]],
  [-1, [19, 18, 17]],
] as const)(
  "a sort by time %i with a limit finds the best of points that only tests admit",
  (at, best) =>
    withThings(newStorage(), async (opened) => {
      const pointOf = (n: number) => ({ at: minute(n), sensor: n % 3, word: `w${n}`, n });
      await create(opened, [12, 13, 14, 15, 16, 17, 19].map(pointOf));
      const things: Things = (await opened.database.begin()).collection("things");
      await things.insertMany([14, 15, 16, 11, 18, 10].map(pointOf));
      const filter = { word: { $ne: "none" } };

      const found = await things.find({ filter, sort: { at }, limit: 3 }).toArray();

      expect(found.map(({ n }) => n)).toEqual(best);
    }),
);

test("a hint for the reverse natural order gives the latest points first", () =>
  withThings(newStorage(), async (opened) => {
    const pointOf = (n: number) => ({ at: minute(n), n });
    await create(opened, [1, 2, 61, 62].map(pointOf));
    const things: Things = (await opened.database.begin()).collection("things");
    await things.insertMany([121, 122].map(pointOf));
    const numbersOf = async ($natural: 1 | -1) =>
      (await things.find({ hint: { $natural } }).toArray()).map(({ n }) => n);

    expect(await numbersOf(1)).toEqual([1, 2, 61, 62, 121, 122]);
    expect(await numbersOf(-1)).toEqual([122, 121, 62, 61, 2, 1]);
  }));

test("groups that outgrow their memory in the middle of a bucket lose no point", () =>
  withThings(newStorage(), async (opened) => {
    await create(
      opened,
      Array.from({ length: 4000 }, (_, n) => ({ at: new Date(n * 500), v: n })),
    );
    const pipeline = [{ $group: { _id: truncated("second"), all: { $push: "$v" } } }];
    const executor = hostedExecutor(opened.database);
    const limited: Executor = {
      execute: (request, context) =>
        executor.execute(request, { ...context, memoryBytes: 1 << 20 }),
    };
    const cramped = new ExecutorCollection(limited, "things");

    const groups = await cramped.aggregate<{ all: number[] }>(pipeline).toArray();

    const { stages } = await cramped.aggregate(pipeline).explain();
    expect(stages).toMatchObject([{ hasSpilled: true }]);
    expect(groups.flatMap(({ all }) => all)).toEqual(Array.from({ length: 4000 }, (_, n) => n));
  }));

test("the points of one series come in the order of their times", () =>
  withThings(
    newStorage(),
    async (opened) => {
      const points = Array.from({ length: 70 }, (_, n) => ({ at: minute(n), n }));
      await create(opened, points);

      const found = await opened.things.find().toArray();

      expect(found.map(({ n }) => n)).toEqual(points.map(({ n }) => n));
    },
    1,
    true,
  ));

test("a hint must name an index, and an operator that needs one is refused", () =>
  withThings(newStorage(), async (opened) => {
    const { things } = opened;
    await create(opened, [{ at: minute(1), place: [1, 2] }]);
    await things.createIndex({ at: 1 });

    expect(await things.find({ hint: { at: 1 } }).toArray()).toHaveLength(1);
    await expect(things.find({ hint: "other" }).toArray()).rejects.toMatchObject({
      code: "QUERY_BAD_HINT",
    });
    for (const [filter, mongoCode] of [
      [{ place: { $near: [0, 0] } }, 291],
      [{ $text: { $search: "word" } }, 27],
    ] as const)
      await expect(things.count(filter)).rejects.toMatchObject({
        message: expect.stringContaining("is not supported on a time series"),
        details: { mongoCode },
      });
  }));
