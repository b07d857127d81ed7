import { Double, ObjectId, toHex, encodeDocument } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { type Executor, ExecutorCollection, hostedExecutor } from "@kvs/protocol";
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
    await expect(things.count({ place: { $near: [0, 0] } })).rejects.toThrow("time series");
  }));
