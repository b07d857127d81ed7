/** Compares queries that evaluate stored bytes with the same queries on decoded documents. */
import { Decimal128, Double, ObjectId } from "@kvs/codec";
import { type Random, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { ExecutorCollection, hostedExecutor } from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { fixtureSize, repeats, seeds } from "../../../../../tools/toolchain/seeds.ts";
import { GroupTable } from "../../../src/execution/aggregate/group.ts";
import { PipelineRun } from "../../../src/execution/aggregate/pipeline-run.ts";
import { openDatabase } from "../../../src/index.ts";
import { ExternalSorter } from "../../../src/language/sort/external-sorter.ts";
import { PathReader } from "../../../src/language/stored/path-reader.ts";
import { DocumentSlots } from "../../../src/language/stored/slots.ts";
import { newStorage } from "../../fixture.ts";

type Things = ExecutorCollection<object, unknown>;

const EXACT = { exact: true };
/** Some are equal although their bytes differ. */
const SCALARS: readonly unknown[] = [
  [undefined, null, 0, -0, 1, 1n, 2, new Double(1), Decimal128.fromString("1.0"), 0.5, Number.NaN],
  ["", "\0", "a", "A", "ab", "\u0161", 5, true, new Date(5), new ObjectId(new Uint8Array(12))],
].flat();
const PATHS = ["a", "b", "a.x", "a.y", "b.x", "a.x.y", "a.0", "a.0.x", "_id", "constructor", "7"];

function drawValue(random: Random, depth: number): unknown {
  if (depth === 0 || random.chance(0.4)) return pick(random, SCALARS);
  const inner = (): unknown => drawValue(random, depth - 1);
  if (random.chance(0.5)) return Array.from({ length: random.below(4) }, () => inner() ?? null);
  const names = random.chance(0.2) ? ["y", "0", "x"] : ["x", "y"];
  return new Map(
    names.map((name) => [name, inner()] as const).filter(([, each]) => each !== undefined),
  );
}

function drawDocuments(random: Random): object[] {
  return Array.from({ length: 150 }, (_, n) => ({
    _id: random.chance(0.05) ? `id ${n}` : n,
    a: drawValue(random, 3),
    padding: "x".repeat(random.chance(0.06) ? pick(random, [1500, 4000, 9000, 40_000]) : 100),
    b: drawValue(random, 2),
    ...(random.chance(0.1) && { constructor: 1, 7: drawValue(random, 1) }),
  }));
}

function drawFilter(random: Random): object {
  const path = (): string => pick(random, PATHS);
  const value = (): unknown => drawValue(random, 1) ?? null;
  return pick<() => object>(random, [
    () => ({ [path()]: { [pick(random, ["$eq", "$ne", "$gt", "$lte"])]: value() } }),
    () => ({ [path()]: { $exists: random.chance(0.5) } }),
    () => ({ [path()]: { $elemMatch: { x: { $gte: 1 } } } }),
    () => ({ [path()]: { $not: /^a/i } }),
    () => ({ $expr: { $gte: [`$${path()}`, `$${path()}`] } }),
    () => ({ $or: [drawFilter(random), drawFilter(random)] }),
  ])();
}

function sizeIfArray(field: string): object {
  return { $cond: [{ $isArray: field }, { $size: field }, -1] };
}

function drawPipeline(random: Random): object[] {
  const path = (): string => pick(random, PATHS);
  const field = (): string => `$${path()}`;
  const expression = (): unknown =>
    pick<unknown>(random, [
      field(),
      { p: field(), q: field() },
      { p: { $ifNull: [field(), field()] }, q: { $ifNull: [field(), "$$REMOVE"] } },
      { p: field() },
      { $type: field() },
      [field()],
      sizeIfArray(field()),
    ]);
  const passing = (): object =>
    pick<object>(random, [
      unwind(),
      { $match: drawFilter(random) },
      { $set: { [pick(random, ["a", "b.x", "a.y"])]: { $ifNull: [expression(), "$$REMOVE"] } } },
      { $project: { [path()]: 1, [pick(random, ["c", "b.y"])]: { $type: field() } } },
      { $unset: path() },
      { $replaceWith: { a: field(), b: field() } },
    ]);
  const inputs = {
    sum: { $sum: field() },
    all: { $push: expression() },
    last: { $last: field() },
    set: { $addToSet: field() },
  };
  const unwind = (): object => ({
    $unwind: { path: field(), preserveNullAndEmptyArrays: random.chance(0.5) },
  });
  const ending = pick<object[]>(random, [
    [{ $group: { _id: expression(), ...inputs } }],
    [{ $group: { _id: null, ratio: { $max: { $divide: [1, field()] } } } }],
    [{ $count: "n" }],
    [{ $project: { _id: pick(random, [0, 1]), [pick(random, ["a", "a.x", "7"])]: 1, c: field() } }],
    [{ $replaceWith: { ratio: { $divide: [1, field()] } } }, unwind(), { $limit: 2 }],
    [{ $sortByCount: field() }],
    [{ $set: { 7: field(), [pick(random, ["_id", "c", "a.x"])]: expression(), b: field() } }],
    [{ $sort: { [path()]: pick(random, [1, -1]) } }, { $limit: 1 + random.below(5) }],
    [{ $match: drawFilter(random) }],
  ]);
  const before = random.chance(0.3) ? unwind : passing;
  return [...Array.from({ length: random.below(4) }, before), ...ending];
}

function drawRequest(random: Random): (things: Things) => Promise<unknown> {
  const filter = random.chance(0.5) ? {} : drawFilter(random);
  const path = pick(random, PATHS);
  const sort = { [path]: pick(random, [1, -1] as const), [pick(random, ["b", "_id"])]: 1 as const };
  const collation = random.chance(0.2) ? { collation: { locale: "en", strength: 2 } } : {};
  const query = { filter, sort, skip: random.below(3), limit: 4, ...collation };
  const pipeline = drawPipeline(random);
  return pick<(things: Things) => Promise<unknown>>(random, [
    (things) => things.find(query, EXACT).toArray(),
    (things) => things.distinct(path, filter),
    ...Array.from(
      { length: 4 },
      () => (things: Things) => things.aggregate(pipeline, { ...EXACT, ...collation }).toArray(),
    ),
  ]);
}

function withThings<T>(
  documents: readonly object[],
  isDecoded: boolean,
  body: (things: Things) => Promise<T>,
): Promise<T> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const shortcutsOff = isDecoded ? (["short-document"] as const) : [];
    const database = await openDatabase({ ...environment, shortcutsOff }, "data", {
      memoryBytes: 8 << 20,
    });
    const things: Things = new ExecutorCollection(hostedExecutor(database), "things");
    await things.insertMany(documents);
    return body(things);
  });
}

test.each(seeds(1))(
  "sorts, distinct and pipelines give the same answers on stored bytes as on decoded documents, seed %i",
  async (seed) => {
    const random = createRandom(seed);
    const documents = drawDocuments(random);
    const requests = Array.from({ length: repeats(fixtureSize(60, 200)) }, () =>
      drawRequest(random),
    );
    const answersOf = async (things: Things): Promise<unknown[]> => {
      const answers = [];
      for (const request of requests)
        answers.push(
          await request(things).catch((error) => (isKvsError(error) ? error.code : error)),
        );
      return answers;
    };

    const found = await withThings(documents, false, answersOf);
    const expected = await withThings(documents, true, answersOf);

    for (const [at, answer] of found.entries())
      expect(answer, `request ${at}`).toStrictEqual(expected[at]);
    const resultCount = expected.filter(
      (answer) => Array.isArray(answer) && answer.length > 0,
    ).length;
    expect(resultCount).toBeGreaterThan(requests.length / 2);
  },
);

const ORDERS = Array.from({ length: 1000 }, (_, n) => ({
  _id: n,
  total: (n * 389) % 1000,
  items: [1, 2].map((count) => ({ sku: `sku ${n % 3}`, count })),
}));

test("a $group behind $unwind, $set and $match reads no document outside its page, and explain counts them all", () =>
  withThings(ORDERS, false, async (things) => {
    const pipeline = [
      { $unwind: "$items" },
      { $set: { double: { $multiply: ["$items.count", 2] } } },
      { $match: { double: 4 } },
      { $group: { _id: "$items.sku", sum: { $sum: "$double" } } },
    ];
    using read = vi.spyOn(PipelineRun.prototype, "read");

    const groups = await things.aggregate(pipeline).toArray();
    const { stages } = await things.aggregate(pipeline).explain();

    expect(read).not.toHaveBeenCalled();
    expect(groups).toMatchObject([{ sum: 1336 }, { sum: 1332 }, { sum: 1332 }]);
    expect(stages.map((stage) => stage.documentsReturned)).toEqual([2000, 2000, 1000, 3]);
  }));

test("a final $project takes most documents in their pages, keeps their order, and counts each once", () =>
  withThings(ORDERS, false, async (things) => {
    const pipeline = [{ $unwind: "$items" }, { $project: { count: "$items.count" } }];
    using read = vi.spyOn(PipelineRun.prototype, "read");

    const found = await things.aggregate(pipeline).toArray();
    const readCount = read.mock.calls.length;
    const { stages } = await things.aggregate(pipeline).explain();

    expect(found).toEqual(ORDERS.flatMap(({ _id }) => [1, 2].map((count) => ({ _id, count }))));
    expect(readCount).toBeLessThan(found.length / 2);
    expect(stages.map((stage) => stage.documentsReturned)).toEqual([2000, 2000]);
  }));

test("a $project returns the results before a document that makes it fail", () =>
  withThings(ORDERS, false, async (things) => {
    const list = [{ $divide: [1, { $subtract: ["$_id", 5] }] }];
    const first = (count: number): Promise<unknown[]> =>
      things.aggregate([{ $project: { list } }, { $unwind: "$list" }, { $limit: count }]).toArray();

    expect(await first(5)).toHaveLength(5);
    await expect(first(6)).rejects.toThrow("zero");
  }));

test.each([undefined, { locale: "en", strength: 2 }])(
  "a $group behind $unwind decodes no document, and each distinct key once, under the collation %j",
  (collation) =>
    withThings(ORDERS, false, async (things) => {
      const pipeline = [
        { $unwind: "$items" },
        { $group: { _id: "$items.sku", sum: { $sum: { $multiply: ["$items.count", 2] } } } },
      ];
      using read = vi.spyOn(PathReader.prototype, "read");
      using groupOf = vi.spyOn(GroupTable.prototype, "groupOf");

      const groups = await things.aggregate(pipeline, collation && { collation }).toArray();

      expect(groups).toMatchObject([{ sum: 2004 }, { sum: 1998 }, { sum: 1998 }]);
      expect(read).not.toHaveBeenCalled();
      expect(groupOf).toHaveBeenCalledTimes(3);
    }),
);

test("a $group by computed values builds each _id once, also on decoded documents", () =>
  withThings(ORDERS, false, async (things) => {
    const _id = { odd: { $mod: ["$total", 2] }, text: { $toString: { $mod: ["$_id", 3] } } };
    using groupOf = vi.spyOn(GroupTable.prototype, "groupOf");

    const onSlots = await things.aggregate([{ $group: { _id } }]).toArray();
    const decoded = await things.aggregate([{ $set: { total: 1 } }, { $group: { _id } }]).toArray();

    expect([onSlots.length, decoded.length]).toEqual([6, 3]);
    expect(groupOf).toHaveBeenCalledTimes(6 + 3);
  }));

test("distinct decodes few of the documents whose values it has seen", () =>
  withThings(ORDERS, false, async (things) => {
    using read = vi.spyOn(PathReader.prototype, "read");

    expect(await things.distinct("items.sku")).toEqual(["sku 0", "sku 1", "sku 2"]);
    expect(read.mock.calls.length).toBeLessThan(ORDERS.length / 5);
  }));

test("$group finds the groups of many keys, long keys, and keys that differ only in where a field is missing", () => {
  const keys = Array.from({ length: 1500 }, (_, n) => "k".repeat(n % 300) + n);
  const documents = [...keys, ...keys].flatMap((key) => [{ a: key }, { b: key }]);
  return withThings(documents, false, async (things) => {
    const pipeline = [
      { $group: { _id: { a: "$a", b: "$b" }, size: { $sum: 1 } } },
      { $group: { _id: "$size", groups: { $sum: 1 } } },
    ];

    expect(await things.aggregate(pipeline).toArray()).toEqual([{ _id: 2, groups: 3000 }]);
  });
});

test.each(seeds(1))("$min and $max give the first value of $minN and $maxN, seed %i", (seed) => {
  const random = createRandom(seed);
  const values = [...SCALARS, Infinity, -Infinity, -3, 7.5, 2n ** 60n, new Date(-4), new Date(9)];
  const documents = Array.from({ length: 900 }, (_, n) => ({
    _id: n,
    group: n % 300,
    value: pick(random, values),
  }));
  return withThings(documents, false, async (things) => {
    const one = { input: "$value", n: 1 };
    const options = { ...EXACT, collation: { locale: "en", strength: 2 } };
    const grouped = (min: object, max: object, ...after: object[]): Promise<unknown> =>
      things.aggregate([{ $group: { _id: "$group", min, max } }, ...after], options).toArray();
    const [min, max] = ["$min", "$max"].map((list) => ({ $ifNull: [{ $first: list }, null] }));

    expect(await grouped({ $min: "$value" }, { $max: "$value" })).toStrictEqual(
      await grouped({ $minN: one }, { $maxN: one }, { $set: { min, max } }),
    );
  });
});

test("a sort with a limit is given few of the documents that come too late, also with string ids", () =>
  withThings(
    ORDERS.map(({ _id, total }) => ({ _id: `order ${_id}`, total })),
    false,
    async (things) => {
      using add = vi.spyOn(ExternalSorter.prototype, "add");

      const found = await things.find({ sort: { total: -1, _id: 1 }, limit: 2 }).toArray();

      expect(found).toMatchObject([{ total: 999 }, { total: 998 }]);
      expect(add.mock.calls.length).toBeLessThan(ORDERS.length / 5);
    },
  ));

test("a sort with a limit drops documents without decoding them", () =>
  withThings(ORDERS, false, async (things) => {
    using read = vi.spyOn(PathReader.prototype, "read");

    const found = await things.find({ sort: { total: -1 }, limit: 2 }).toArray();

    expect(found).toMatchObject([{ total: 999 }, { total: 998 }]);
    expect(read.mock.calls.length).toBe(0);
  }));

test("$sampleRate and $rand draw once for each document", () =>
  withThings(ORDERS, false, async (things) => {
    const half = { $lt: [{ $rand: {} }, 0.5] };
    const pipeline = [{ $set: { isKept: half } }, { $match: { isKept: true } }];

    const counts = [
      (await things.find({ filter: { $expr: half } }).toArray()).length,
      (await things.aggregate(pipeline).toArray()).length,
    ];

    for (const count of counts) expect(Math.abs(count - 500)).toBeLessThan(80);
  }));

test("a long document gives the same answers wherever its pages end, and only the members that are read are copied", () => {
  const documents = Array.from({ length: 120 }, (_, n) => ({
    _id: n,
    first: n % 2,
    before: "x".repeat(3940 + n),
    list: [{ n }, { n: "y".repeat(20) }],
    after: "x".repeat(n % 20 === 0 ? 200_000 : 5000),
    [`name ${"that is long ".repeat(n % 40)}`]: Array.from({ length: 9 * n }, (__, at) => [
      at * 999,
      "z",
    ]),
    last: n % 4,
  }));
  return withThings(documents, false, async (things) => {
    const sums = [{ $unwind: "$list" }, { $group: { _id: null, sum: { $sum: "$list.n" } } }];
    using fill = vi.spyOn(DocumentSlots.prototype, "fill");

    expect(await things.count({ $expr: { $eq: ["$first", "$last"] } })).toBe(60);
    expect(fill.mock.calls.filter(([, from, to]) => to - from < 20)).toHaveLength(120);
    expect(await things.count({ before: { $gte: "x".repeat(4000) } })).toBe(60);
    expect(await things.count({ "list.n": "y".repeat(20) })).toBe(120);
    expect(await things.count({ missing: null })).toBe(120);
    expect(await things.aggregate(sums).toArray()).toEqual([{ _id: null, sum: 60 * 119 }]);
  });
});
