/** The shortcut `equality-join`, compared with the join that runs a sub-pipeline for each document. */
import { Decimal128, Double, ObjectId, RegularExpression } from "@kvs/codec";
import { MemoryBudget, type Random, createRandom, pick } from "@kvs/env/internal";
import {
  type Database,
  type Executor,
  ExecutorCollection,
  type StageExplanation,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { PipelineQuery } from "../../../src/execution/aggregate/pipeline-query.ts";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

const MB = 1 << 20;

interface Shop {
  readonly db: Database;
  readonly orders: ExecutorCollection<object, number>;
  readonly customers: ExecutorCollection<object, number>;
  /** The orders, for a caller whose queries have little memory. */
  readonly cramped: ExecutorCollection<object, number>;
}

async function withShop<T>(isOn: boolean, body: (shop: Shop) => Promise<T>): Promise<T> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const memory = new MemoryBudget(256 * MB);
    const shortcutsOff = isOn ? [] : (["equality-join"] as const);
    const db = await openDatabase(Object.assign(environment, { memory, shortcutsOff }), "data", {
      memoryBytes: 32 * MB,
    });
    const executor = hostedExecutor(db);
    const limited: Executor = {
      execute: (request, context) => executor.execute(request, { ...context, memoryBytes: 3 * MB }),
    };
    const result = await body({
      db,
      orders: new ExecutorCollection(executor, "orders"),
      customers: new ExecutorCollection(executor, "customers"),
      cramped: new ExecutorCollection(limited, "orders"),
    });
    expect(memory.usedBytes).toBe(0);
    return result;
  });
}

function times<T>(length: number, make: (n: number) => T): T[] {
  return Array.from({ length }, (_, n) => make(n));
}

const ODD_KEYS = [
  undefined,
  null,
  new Double(1),
  2n,
  Decimal128.fromString("3.0"),
  Number.NaN,
  "a",
  "A",
  "\0",
  new RegularExpression("a", ""),
  new Date(1),
  new ObjectId("0".repeat(24)),
  { x: 1 },
  [],
  [[1]],
  [null, 1],
];

function drawKey(random: Random, hasArrays: boolean): unknown {
  if (hasArrays && random.chance(0.25)) return times(1 + random.below(3), () => random.below(40));
  const key = random.chance(0.2) ? pick(random, ODD_KEYS) : random.below(40);
  return Array.isArray(key) && !hasArrays ? 0 : key;
}

function drawDocuments(random: Random, count: number): object[] {
  const hasArrays = random.chance(0.6);
  const hasStringIds = random.chance(0.3);
  return times(count, (n) => ({
    // The insertion order differs from that of the ids.
    _id: hasStringIds ? `d${(n * 37) % count}` : (n * 37) % count,
    key: drawKey(random, hasArrays),
    n,
    group: n % 3,
    items: times(random.below(3), (at) => ({ key: drawKey(random, hasArrays), at })),
  }));
}

const REST_OF_SUB_PIPELINE = [
  [],
  [],
  [{ $match: { group: { $ne: 1 } } }],
  [{ $limit: 1 }],
  [{ $sort: { n: -1 } }, { $skip: 1 }, { $limit: 2 }],
  [{ $project: { _id: 0, n: 1, group: { $add: ["$group", "$$constant"] } } }],
  [{ $set: { group: "$n" } }, { $sort: { group: -1 } }, { $limit: 3 }],
  [{ $unwind: "$items" }, { $match: { "items.at": 1 } }],
  [{ $group: { _id: "$group", n: { $sum: "$n" }, group: { $max: "$n" } } }, { $sort: { _id: 1 } }],
  [{ $count: "n" }],
  [{ $set: { n: { $divide: [1, { $subtract: ["$n", 50] }] } } }],
  [{ $match: { $expr: { $divide: [1, { $subtract: ["$n", 50] }] } } }],
  [{ $lookup: { from: "customers", localField: "n", foreignField: "_id", as: "items" } }],
];

const AFTER_JOIN = [
  [],
  [{ $unwind: "$j" }],
  [{ $unwind: "$j" }, { $group: { _id: "$j.group", all: { $push: ["$n", "$j.n"] } } }],
  [{ $group: { _id: "$key", all: { $push: "$j.n" }, n: { $sum: { $size: "$j" } } } }],
  [{ $unwind: "$j" }, { $match: { "j.n": { $lt: 4 } } }, { $sort: { n: 1 } }],
  [{ $unwind: { path: "$j", preserveNullAndEmptyArrays: true } }, { $count: "n" }],
  [{ $project: { count: { $size: "$j" }, "j.n": 1, "j._id": 1 } }],
  [{ $set: { sum: { $sum: "$j.n" } } }, { $unset: "j" }],
  [{ $set: { j: { $first: "$j" } } }, { $group: { _id: null, all: { $push: "$j.n" } } }],
  [{ $match: { j: { $size: 0 } } }],
  [{ $match: { j: { $ne: [] } } }, { $project: { n: 1 } }],
  [{ $match: { "j.0": { $exists: true } } }, { $project: { n: 1 } }],
  [{ $match: { "j.1.group": 1 } }, { $project: { n: 1 } }],
  [{ $sort: { "j.n": -1, n: 1 } }, { $limit: 5 }],
  [
    { $unwind: "$j" },
    { $lookup: { from: "orders", localField: "j.n", foreignField: "n", as: "j.k" } },
    { $group: { _id: "$group", all: { $push: "$j.k.group" } } },
  ],
];

function drawPipeline(random: Random): object[] {
  const localField = pick(random, ["key", "key", "items.key", "_id"]);
  const foreignField = pick(random, ["key", "key", "items.key", "_id"]);
  const rest = pick<readonly object[]>(random, REST_OF_SUB_PIPELINE);
  const equality = { $eq: [`$${foreignField}`, "$$key"] };
  const byVariable = (...$and: object[]): object => ({
    let: { key: `$${localField}`, group: "$group" },
    pipeline: [{ $match: { $expr: { $and } } }, ...rest],
  });
  const form = pick(random, [
    { localField, foreignField, pipeline: rest },
    { localField, foreignField, pipeline: rest },
    byVariable(equality),
    byVariable(
      equality,
      pick(random, [{ $eq: ["$$group", "$group"] }, { $gt: ["$n", "$$group"] }]),
    ),
  ]);
  return [
    ...(random.chance(0.3) ? [{ $unwind: "$items" }] : []),
    { $lookup: { from: "customers", as: "j", ...form } },
    ...pick<readonly object[]>(random, AFTER_JOIN),
  ];
}

test.each(times(fixtureSize(4, 8), (n) => n + 1))(
  "a join gives the same results with the shortcut, seed %i",
  async (seed) => {
    const play = (isOn: boolean): Promise<{ pipeline: object[]; found: unknown }[]> =>
      withShop(isOn, async ({ db, orders, customers }) => {
        const random = createRandom(seed);
        await db.createCollection("customers", { insertionOrder: seed % 4 < 2 });
        // The plan for the first order decides in which order a key's matches come.
        await orders.insert({ _id: -1, key: 1, n: -1, group: 0, items: [{ key: 1, at: 0 }] });
        await orders.insertMany(drawDocuments(random, 40));
        await customers.insertMany(drawDocuments(random, 90));
        if (seed % 2 === 0) await customers.createIndex("key");
        const outcomes = [];
        for (const pipeline of times(fixtureSize(20, 40), () => drawPipeline(random))) {
          const collation = random.chance(0.1) && { collation: { locale: "en", strength: 2 } };
          const options = { let: { constant: 5 }, exact: true, ...collation };
          const found = orders.aggregate(pipeline, options).toArray();
          outcomes.push({ pipeline, found: await found.catch(({ code }) => code) });
        }
        return outcomes;
      });

    const [on, off] = [await play(true), await play(false)];

    for (const [at, { pipeline, found }] of on.entries())
      expect(found, JSON.stringify(pipeline)).toStrictEqual(off[at]!.found);
  },
);

const WITH_CUSTOMER = {
  $lookup: { from: "customers", localField: "customer", foreignField: "number", as: "of" },
};
const BY_COUNTRY = [WITH_CUSTOMER, { $unwind: "$of" }, { $sortByCount: "$of.country" }];

/** Fills a shop with 2,000 customers, of whom the first `buyers` have placed 3,000 orders. */
async function fill({ orders, customers }: Shop, buyers: number, text = ""): Promise<void> {
  await customers.insertMany(times(2000, (n) => ({ _id: n, number: n, country: n % 2, text })));
  await orders.insertMany(times(3000, (n) => ({ _id: n, customer: (n * 7) % buyers })));
  await customers.createIndex("number");
}

async function joinOf(from: Shop["orders"], pipeline: object[]): Promise<StageExplanation> {
  const { stages } = await from.aggregate(pipeline).explain();
  return stages.find(({ name }) => name === "$lookup")!;
}

test("a join probes each of a few keys once, and reads the collection for many keys", async () => {
  const explained = (buyers: number): Promise<StageExplanation> =>
    withShop(true, async (shop) => {
      await fill(shop, buyers);
      return joinOf(shop.orders, BY_COUNTRY);
    });

  const [few, many] = [await explained(20), await explained(2000)];

  // The first order runs the sub-pipeline, whose result is not kept.
  expect(few).toMatchObject({ method: "index", documentsExamined: 21, documentsReturned: 3000 });
  expect(many).toMatchObject({ method: "hash", documentsReturned: 3000 });
  expect(many.keysExamined).toBeLessThan(600);
});

test("a join of a whole collection reads the other one once its probes show that they will cost more", () =>
  withShop(true, async ({ orders, customers }) => {
    await customers.insertMany(times(2000, (n) => ({ _id: n, number: n })));
    await orders.insertMany(times(20_000, (n) => ({ _id: n, customer: n % 2000 })));
    await orders.createIndex("customer");
    const $lookup = { from: "orders", localField: "number", foreignField: "customer", as: "all" };

    const join = await joinOf(customers, [{ $lookup }, { $count: "n" }]);

    expect(join.method).toBe("hash");
    expect(join.keysExamined).toBeLessThan(1500);
  }));

test("a join with a limit probes many keys at once if no index serves its sort", () =>
  withShop(true, async (shop) => {
    await fill(shop, 40);
    const pipeline = [{ $sort: { country: 1 } }, { $limit: 1 }];
    using found = vi.spyOn(PipelineQuery.prototype, "found");

    await shop.orders.aggregate([{ $lookup: { ...WITH_CUSTOMER.$lookup, pipeline } }]).toArray();

    expect(found.mock.calls.length).toBeLessThan(10);
  }));

test("a join that runs its sub-pipeline for each key does not read a repeated key again", () =>
  withShop(true, async (shop) => {
    await fill(shop, 10);
    const $lookup = { ...WITH_CUSTOMER.$lookup, pipeline: [{ $limit: 1 }] };

    const join = await joinOf(shop.orders, [{ $lookup }]);

    // The result for the first order is not cached, so one of the 10 keys is read twice.
    expect(join).toMatchObject({ documentsExamined: 11, documentsReturned: 3000 });
  }));

test("a join's table holds only the paths that are read, and probes go on if it has no room", () =>
  withShop(true, async (shop) => {
    await fill(shop, 2000, "x".repeat(1000));
    const lengths = { $group: { _id: null, sum: { $sum: { $strLenBytes: "$of.text" } } } };
    const ofTexts = [WITH_CUSTOMER, { $unwind: "$of" }, lengths];

    expect((await joinOf(shop.cramped, BY_COUNTRY)).method).toBe("hash");
    expect((await joinOf(shop.cramped, ofTexts)).method).not.toBe("hash");
    expect(await shop.cramped.aggregate(ofTexts).toArray()).toEqual([{ _id: null, sum: 3e6 }]);
  }));

test("a join gives up its table when a later stage needs the memory", () =>
  withShop(true, async (shop) => {
    await fill(shop, 2000);
    const all = { $group: { _id: null, all: { $push: { $concat: ["x".repeat(220), "y"] } } } };
    const pipeline = [WITH_CUSTOMER, all, { $project: { _id: 0, n: { $size: "$all" } } }];

    expect(await shop.cramped.aggregate(pipeline).toArray()).toEqual([{ n: 3000 }]);
  }));

test("a key with more matches than a table holds for one key keeps all of them", () =>
  withShop(true, async (shop) => {
    await fill(shop, 2, "x".repeat(1000));
    const $lookup = { ...WITH_CUSTOMER.$lookup, foreignField: "country" };
    const pipeline = [{ $limit: 4 }, { $lookup }, { $unwind: "$of" }, { $replaceWith: "$of" }];

    expect(await shop.orders.aggregate(pipeline).toArray()).toHaveLength(4000);
    await shop.customers.createIndex("country");
    expect(await shop.orders.aggregate(pipeline).toArray()).toHaveLength(4000);
  }));

test("a serializable join through an index conflicts only with writes of its keys", () =>
  withShop(true, async (shop) => {
    await fill(shop, 500);
    const outcome = async (number: number): Promise<string> => {
      const transaction = await shop.db.begin();
      await transaction.collection("orders").aggregate(BY_COUNTRY).toArray();
      await transaction.collection("orders").insert({ customer: 0 });
      await shop.customers.insert({ _id: 5000 + number, number });
      return transaction.commit().then(
        () => "committed",
        ({ code }) => code,
      );
    };

    expect([await outcome(499), await outcome(500)]).toEqual(["TXN_CONFLICT", "committed"]);
  }));

test("a selective filter on the joined side runs first, and its keys reach the outer index", () =>
  withShop(true, async (shop) => {
    await fill(shop, 2000);
    await shop.orders.createIndex("customer");
    await shop.orders.insert({ _id: 3000, customer: [] });
    await shop.customers.insert({ _id: 2000 });
    const ofCustomer = (_id: number): object[] => [
      WITH_CUSTOMER,
      { $unwind: "$of" },
      { $match: { "of._id": _id } },
      { $project: { _id: 1 } },
      { $sort: { _id: -1 } },
    ];
    const found = (_id: number): Promise<unknown[]> =>
      shop.orders.aggregate(ofCustomer(_id)).toArray();

    const { query } = await shop.orders.aggregate(ofCustomer(7)).explain();

    expect(query).toMatchObject({ documentsExamined: 2 });
    // An empty array joins the customer without a number, but the filter `null` would not find it.
    expect([await found(7), await found(2000), await found(-1)]).toEqual([
      [{ _id: 2001 }, { _id: 1 }],
      [{ _id: 3000 }],
      [],
    ]);
  }));
