/** The work of a query follows its result, and not its collection. Each test counts the keys and documents examined. */
import { type DocumentObject } from "@kvs/codec";
import { type Collection, type FindQuery, type HostedDatabase } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { QueryMeter } from "../../src/plans/query-meter.ts";
import { newStorage, withDatabase } from "../fixture.ts";

type Things = Collection<DocumentObject>;

const COUNT = 1000;
const IGNORING_CASE = { locale: "en", strength: 2 };

/** Readings of ten sensors. `at` counts them, and `name` is a text for each. */
function withReadings(
  body: (readings: Things, database: HostedDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase(newStorage(), async (database) => {
    const readings: Things = database.collection("readings");
    await readings.createIndex({ sensor: 1, at: -1 });
    await readings.createIndex({ name: 1 });
    await readings.insertMany(
      Array.from({ length: COUNT }, (_, at) => ({
        _id: at,
        site: 1,
        sensor: at % 10,
        at,
        name: `n${at}`,
      })),
    );
    await body(readings, database);
  });
}

async function ofQuery(things: Things, query: FindQuery): Promise<string> {
  const { keysExamined, documentsExamined, documentsReturned } = await things.find(query).explain();
  return `${keysExamined} keys, ${documentsExamined} documents, ${documentsReturned} results`;
}

/** What the query of a pipeline and its joins examine together. */
async function ofPipeline(things: Things, pipeline: object[], options = {}): Promise<string> {
  const { query, stages, documentsReturned } = await things.aggregate(pipeline, options).explain();
  const sum = (name: "keysExamined" | "documentsExamined"): number =>
    stages.reduce((total, stage) => total + (stage[name] ?? 0), query?.[name] ?? 0);
  return `${sum("keysExamined")} keys, ${sum("documentsExamined")} documents, ${documentsReturned} results`;
}

test("a filter and a page reach the index behind projections, joins and unions", () =>
  withReadings(async (readings) => {
    const $lookup = { from: "readings", localField: "sensor", foreignField: "_id", as: "of" };
    const page = [{ $sort: { name: -1 } }, { $limit: 5 }];

    expect([
      await ofPipeline(readings, [{ $project: { label: "$name" } }, { $match: { label: "n7" } }]),
      await ofPipeline(readings, [{ $unionWith: "readings" }, { $match: { name: "n7" } }]),
      await ofPipeline(readings, [{ $match: { sensor: 7 } }, { $project: { _id: 0, at: 1 } }]),
      await ofPipeline(readings, [{ $lookup }, ...page]),
      await ofPipeline(readings, [{ $lookup }, { $unwind: "$of" }, ...page]),
    ]).toEqual([
      "1 keys, 1 documents, 1 results",
      "2 keys, 2 documents, 2 results",
      "100 keys, 0 documents, 100 results",
      "5 keys, 10 documents, 5 results",
      "16 keys, 27 documents, 5 results",
    ]);
  }));

test("a comparison of a field with a constant in $expr gives bounds", () =>
  withReadings(async (readings) => {
    const expressions = [
      { $eq: [{ $concat: ["n", "$$digit"] }, "$name"] },
      { $and: [{ $eq: ["$sensor", 3] }, { $lt: [950, "$at"] }] },
      { $or: [{ $eq: ["$name", "n1"] }, { $in: ["$_id", [2, 3]] }] },
      { $eq: ["$_id", { $floor: { $rand: {} } }] },
    ];

    const seen = [];
    for (const $expr of expressions)
      seen.push(await ofQuery(readings, { filter: { $expr }, let: { digit: "7" } }));

    expect(seen).toEqual([
      "1 keys, 1 documents, 1 results",
      "5 keys, 5 documents, 5 results",
      "1 keys, 3 documents, 3 results",
      "0 keys, 1000 documents, 1 results",
    ]);
  }));

test("bounds from $expr respect other types, arrays and missing fields", () =>
  withDatabase(newStorage(), async (database) => {
    const things: Things = database.collection("things");
    await things.createIndex({ a: 1 });
    await things.insertMany([
      { _id: 0 },
      { _id: 1, a: null },
      { _id: 2, a: 5 },
      { _id: 3, a: "x" },
    ]);
    const ids = async ($expr: object): Promise<unknown[]> =>
      (await things.find({ filter: { $expr }, sort: { _id: 1 }, hint: "a_1" }).toArray()).map(
        ({ _id }) => _id,
      );

    expect(await ids({ $gt: ["$a", 4] })).toEqual([2, 3]);
    expect(await ids({ $lt: ["$a", null] })).toEqual([0]);
    expect(await ids({ $eq: ["$a", null] })).toEqual([1]);
    await things.insert({ _id: 4, a: [1, 5] });
    expect(await ids({ $gt: ["$a", 7] })).toEqual([3, 4]);
    expect(await ids({ $eq: ["$a", 5] })).toEqual([2]);
    expect(await ids({ $eq: ["$a", [1, 5]] })).toEqual([4]);
  }));

test("updates and deletes find their documents by the bounds of $expr", () =>
  withReadings(async (readings) => {
    const stopped = vi.spyOn(QueryMeter.prototype, "stop");
    const filter = { $expr: { $eq: ["$name", "$$name"] } };

    const updated = await readings.updateMany(
      filter,
      { $set: { site: 2 } },
      { let: { name: "n7" } },
    );
    const deleted = await readings.deleteMany(filter, { let: { name: "n8" } });

    const examined = (stopped.mock.contexts as QueryMeter[]).map(
      (meter) => meter.documentsExamined,
    );
    expect([updated.modifiedCount, deleted.deletedCount, Math.max(...examined)]).toEqual([1, 1, 1]);
    stopped.mockRestore();
  }));

test("the conditions, the sort and the limit of a join reach the planner, under any collation", () =>
  withReadings(async (readings) => {
    const joined = (join: object, options = {}): Promise<string> =>
      ofPipeline(
        readings,
        [{ $limit: 10 }, { $lookup: { from: "readings", as: "of", ...join } }],
        options,
      );
    const $and = ["site", "sensor", "at"].map((name) => ({ $eq: [`$${name}`, `$$outer.${name}`] }));
    const bySensor = { localField: "sensor", foreignField: "sensor" };
    const latest = [{ $sort: { at: -1 } }, { $limit: 1 }];

    expect([
      await joined({
        let: { outer: "$$ROOT" },
        pipeline: [{ $unset: "name" }, { $match: { $expr: { $and } } }],
      }),
      await joined({ ...bySensor, pipeline: latest }),
      await joined(
        { ...bySensor, pipeline: [{ $match: { at: { $lt: 10 } } }] },
        { collation: IGNORING_CASE },
      ),
      await joined({ ...bySensor, pipeline: [{ $count: "n" }] }),
    ]).toEqual([
      "10 keys, 20 documents, 10 results",
      "10 keys, 20 documents, 10 results",
      "10 keys, 20 documents, 10 results",
      "1000 keys, 10 documents, 10 results",
    ]);
  }));

test("a join that no index serves reads its collection twice, however many documents ask", () =>
  withReadings(async (readings) => {
    const joined = (join: object, options = {}): Promise<string> =>
      ofPipeline(
        readings,
        [{ $limit: 50 }, { $lookup: { from: "readings", as: "of", ...join } }],
        options,
      );
    const $and = [{ $eq: ["$site", "$$site"] }, { $eq: ["$at", "$$at"] }];

    expect([
      await joined({ localField: "name", foreignField: "name" }, { collation: IGNORING_CASE }),
      await joined({
        let: { site: "$site", at: "$at" },
        pipeline: [{ $match: { $expr: { $and } } }],
      }),
    ]).toEqual(["0 keys, 2050 documents, 50 results", "0 keys, 2050 documents, 50 results"]);
  }));

test("each branch of a long $or seeks", () =>
  withReadings(async (readings) => {
    const $or = Array.from({ length: 100 }, (_, at) =>
      at % 2 === 0 ? { sensor: at % 10, at } : { name: `n${at}` },
    );

    expect(await ofQuery(readings, { filter: { $or } })).toBe(
      "100 keys, 100 documents, 100 results",
    );
  }));

test("a long $or does not take the plan of an earlier one that begins alike", () =>
  withReadings(async (readings) => {
    const $or = Array.from({ length: 70 }, (_, at) => ({ sensor: 3, at: 3 + 10 * at, site: 1 }));
    await readings.find({ filter: { $or }, sort: { at: -1 }, limit: 1 }).toArray();

    expect(
      (await readings.find({ filter: { $or }, sort: { name: 1 }, limit: 1 }).explain()).isCached,
    ).toBe(false);
  }));

test("a group of first and last values seeks from one group to the next", () =>
  withReadings(async (readings) => {
    const [first, last] = [{ first: { $first: "$name" } }, { last: { $last: "$name" } }];
    const grouped = (stages: object[], fields: object): Promise<string> =>
      ofPipeline(readings, [...stages, { $group: { _id: "$sensor", ...fields } }]);

    expect([
      await grouped([{ $sort: { sensor: 1, at: -1 } }], first),
      await grouped([{ $sort: { sensor: -1, at: 1 } }], { ...first, ...last }),
      await grouped([{ $sort: { at: 1 } }], last),
      await grouped([{ $match: { sensor: { $lt: 2 } } }, { $sort: { at: -1 } }], {
        at: { $first: "$at" },
      }),
      await grouped([], {}),
      await grouped([], { first: { $top: { sortBy: { at: 1 }, output: "$name" } } }),
      await grouped([{ $sort: { sensor: 1, at: -1 } }], { ...first, n: { $sum: 1 } }),
    ]).toEqual([
      "20 keys, 10 documents, 10 results",
      "30 keys, 20 documents, 10 results",
      "30 keys, 20 documents, 10 results",
      "4 keys, 0 documents, 2 results",
      "20 keys, 0 documents, 10 results",
      "20 keys, 10 documents, 10 results",
      "1000 keys, 1000 documents, 10 results",
    ]);
  }));

test.each([
  ["before the first of a group", { sensor: 3, at: 5000 }, true],
  ["behind the last of a group", { sensor: 3, at: -1 }, true],
  ["as a new group", { sensor: 3.5, at: 500 }, true],
  ["within a group", { sensor: 3, at: 500 }, false],
])(
  "a transaction that has sought groups and a document that appears %s",
  (_, document, conflicts) =>
    withReadings(async (readings, database) => {
      const transaction = await database.begin({ isolation: "serializable" });
      const $group = { _id: "$sensor", first: { $first: "$at" }, last: { $last: "$at" } };
      await transaction
        .collection("readings")
        .aggregate([{ $sort: { sensor: 1, at: -1 } }, { $group }])
        .toArray();
      await transaction.collection("reports").insert({});

      await readings.insert({ _id: "new", ...document });

      const outcome = await transaction.commit().then(
        () => "committed",
        ({ code }) => code,
      );
      expect(outcome).toBe(conflicts ? "TXN_CONFLICT" : "committed");
    }),
);

test("an index with long keys gives the order, and only those that were cut alike are sorted", () =>
  withReadings(async (readings) => {
    const names = Array.from({ length: 20 }, (_, at) => `n1${"x".repeat(800)}${at + 10}`);
    await readings.insertMany(names.map((name) => ({ name })));
    const filter = { name: { $gt: "n198" } };
    const page = async (query: FindQuery): Promise<unknown[]> =>
      (await readings.find(query).toArray()).map(({ name }) => name);

    expect(await page({ filter, sort: { name: 1 }, limit: 22 })).toEqual(["n199", ...names, "n2"]);
    expect(await page({ filter, sort: { name: 1 }, skip: 5, limit: 2 })).toEqual(names.slice(4, 6));
    expect(await page({ filter: { name: { $lt: "n2" } }, sort: { name: -1 }, limit: 2 })).toEqual([
      names[19],
      names[18],
    ]);
    expect(await ofQuery(readings, { sort: { name: 1 }, limit: 10 })).toBe(
      "10 keys, 10 documents, 10 results",
    );
    await readings.deleteMany({ name: { $in: names } });
    expect(
      await ofQuery(readings, {
        filter,
        sort: { name: 1 },
        limit: 10,
        projection: { name: 1, _id: 0 },
      }),
    ).toBe("10 keys, 0 documents, 10 results");
  }));

test("a plan in the order of the sort that finds too few matches gives way to one that sorts", () =>
  withReadings(async (readings) => {
    await readings.createIndex({ at: 1 });
    const filter = { name: { $regex: "^n1" }, _id: { $mod: [99, 1] } };
    const query = { filter, sort: { at: 1 }, limit: 4 } as const;

    const { plan, documentsExamined } = await readings.find(query).explain();

    expect([plan.reads[0]!.index, documentsExamined]).toEqual([
      "at_1",
      expect.toSatisfy((count: number) => count < 500),
    ]);
    expect((await readings.find(query).toArray()).map(({ _id }) => _id)).toEqual([1, 100, 199]);
  }));

test.each([20, 100])(
  "the first of the %i latest documents takes at most twice as many",
  (waiting) =>
    withReadings(async (readings) => {
      await readings.createIndex({ site: 1, name: 1 });
      await readings.updateMany({ at: { $gte: COUNT - waiting } }, { $set: { site: 2 } });
      const query = { filter: { site: 2 }, sort: { _id: 1 }, limit: 1 } as const;

      const found = await readings.find(query).toArray();
      const { documentsExamined } = await readings.find(query).explain();

      expect(found).toMatchObject([{ _id: COUNT - waiting }]);
      expect(documentsExamined).toBeLessThanOrEqual(2 * waiting);
    }),
);

test("a query for one document does not take the cached plan of a whole page", () =>
  withReadings(async (readings) => {
    await readings.createIndex({ at: 1 });
    const query = { filter: { sensor: { $lt: 1 } }, sort: { at: 1 } } as const;
    await readings.find({ ...query, limit: 100 }).toArray();

    expect(await ofQuery(readings, { ...query, limit: 1 })).toBe("1 keys, 1 documents, 1 results");
  }));
