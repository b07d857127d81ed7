import { type FindQuery, type IndexFields, type IndexOptions } from "@kvs/protocol";
import { expect, test } from "vitest";
import { summaryOf } from "../../../src/plans/describe-plan.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";

const ALL = { "$**": 1 } as const;

/** 100 documents with `n` from 0 on, `t` 0 to 9, and in one of 25 the object `rare`. */
function withIndex(
  fields: IndexFields,
  body: (opened: Opened) => Promise<void>,
  options: IndexOptions = {},
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    const documents = Array.from({ length: 100 }, (_, n) => ({
      _id: `d${n}`,
      t: n % 10,
      a: { n, name: `name ${n}`, items: [{ k: n }, { k: n + 100 }] },
      ...(n % 25 === 0 && { rare: { n } }),
    }));
    await opened.things.insertMany(documents);
    await opened.things.createIndex(fields, { name: "w", ...options });
    await body(opened);
  });
}

/** The plan, and how many documents it examined and returned. They are those that a scan returns. */
async function explained(things: Things, query: FindQuery): Promise<string> {
  const { plan, documentsExamined, documentsReturned } = await things.find(query).explain();
  const texts = async (asked: FindQuery): Promise<string[]> => {
    const found = (await things.find(asked).toArray()).map((each) => JSON.stringify(each));
    return query.sort === undefined ? found.toSorted() : found;
  };
  expect(await texts(query)).toEqual(await texts({ ...query, hint: { $natural: 1 } }));
  return `${summaryOf(plan)}: ${documentsExamined} ${documentsReturned}`;
}

async function expectPlans(
  things: Things,
  cases: readonly (readonly [filter: object, plan: string, rest?: FindQuery])[],
): Promise<void> {
  for (const [filter, plan, rest] of cases)
    expect.soft(await explained(things, { filter, ...rest }), JSON.stringify(filter)).toBe(plan);
}

test("conditions on any path read only the documents that can match", () =>
  withIndex(ALL, ({ things }) =>
    expectPlans(things, [
      [{ "a.n": 5 }, "index w: 1 1"],
      [{ "a.n": { $gt: 5, $lte: 8 } }, "index w: 3 3"],
      [{ "a.items.k": { $in: [1, 101, 2] } }, "index w: 2 2"],
      [{ "a.name": /^name 7/u }, "index w, filter: 11 11"],
      [{ rare: { $exists: true } }, "index w: 4 4"],
      [{ rare: { $ne: null } }, "index w: 4 4"],
      [{ rare: { $type: "object" } }, "index w: 4 4"],
      [{ rare: {} }, "index w: 0 0"],
      [{ "rare.n": { $mod: [50, 0] } }, "index w, filter: 4 2"],
      [{ "a.items": { $elemMatch: { k: 7 } } }, "index w, filter: 1 1"],
      [{ "a.items.1.k": 107 }, "index w, filter: 1 1"],
      [{ $expr: { $eq: ["$a.n", 5] } }, "index w, filter: 1 1"],
      [{ $or: [{ "a.n": 1 }, { "rare.n": 25 }] }, "union w: 2 2"],
      [{ "a.n": { $gte: 0 } }, "index w: 2 2", { sort: { "a.n": -1 }, limit: 2 }],
      [{ "a.n": { $lt: 2 } }, "index w, covered: 0 2", { projection: { "a.n": 1 } }],
    ]),
  ));

test("what the index cannot find is scanned, and refused under a hint", () =>
  withIndex(ALL, async ({ things }) => {
    for (const filter of [
      {},
      { rare: null },
      { rare: { $exists: false } },
      { "rare.n": { $ne: 25 } },
      { "rare.n": { $in: [null, 25] } },
      { rare: { n: 25 } },
      { "a.items": [{ k: 1 }, { k: 101 }] },
      { $or: [{ t: 1 }, { rare: null }] },
    ]) {
      expect(await explained(things, { filter })).toMatch(/^scan/u);
      await expect(things.find({ filter, hint: ALL }).toArray()).rejects.toMatchObject({
        code: "QUERY_BAD_HINT",
        details: { mongoCode: 291 },
      });
    }
  }));

test("the cheapest path wins, also against an ordered index, and explain lists the others", () =>
  withIndex({ "a.$**": 1 }, async ({ things }) => {
    await things.createIndex("t");
    await expectPlans(things, [
      [{ "a.n": { $gte: 0 }, "a.name": "name 3" }, "index w, filter: 1 1"],
      [{ "a.n": { $gte: 0 }, t: 3 }, "index t_1, filter: 10 10"],
      [{ "a.n": 3, t: 3 }, "index w, filter: 1 1"],
      [{ $or: [{ "a.n": 1 }, { t: 2 }] }, "union w t_1: 11 11"],
      [{ "rare.n": 25 }, "scan, filter: 100 1"],
    ]);

    const filter = { "a.name": { $gt: "" }, "a.n": 3 };
    const { plan, rejectedPlans } = await things.find({ filter }).explain();

    expect(plan.reads[0]!.bounds).toEqual({ $_path: "1 value", "a.n": "1 value" });
    expect(rejectedPlans[0]!.reads[0]!.bounds).toEqual({ $_path: "1 value", "a.name": "1 range" });
  }));

test("a compound index serves its leading field with a path, and alone", () =>
  withIndex({ t: 1, "rare.$**": -1 }, async ({ things }) => {
    await expectPlans(things, [
      [{ t: 5, "rare.n": 25 }, "index w: 1 1"],
      [{ t: { $gte: 5 }, "rare.n": { $gt: 0 } }, "index w: 2 2"],
      [{ t: 5, "rare.n": { $gt: 0 } }, "index w: 2 2", { sort: { "rare.n": 1 } }],
      [{ t: 5 }, "index w: 10 10"],
      [{ t: 5, "rare.n": null }, "index w, filter: 10 8"],
      [{ "rare.n": 25 }, "scan, filter: 100 1"],
    ]);

    // Keys that are cut cannot be tested, so all entries of the range are read.
    await things.insert({ t: 9, rare: { n: "x".repeat(1000) } });
    await expectPlans(things, [[{ t: { $gte: 5 } }, "index w: 51 51"]]);
    expect(await things.count({ t: { $gte: 5 }, rare: { $exists: true } })).toBe(3);
  }));

test("an array makes only its own path and the paths below it multikey", () =>
  withIndex(ALL, async ({ things }) => {
    await things.insert({ rare: [{ n: 1 }, { n: 99 }] });

    await expectPlans(things, [
      [{ "rare.n": { $gt: 80, $lt: 10 } }, "index w, filter: 1 1"],
      [{ "a.n": { $gt: 80, $lt: 10 } }, "index w: 0 0"],
    ]);
  }));

test("a position finds elements, members with that name, and what lies in nested arrays", () =>
  withIndex(ALL, async ({ things }) => {
    await things.insertMany([{ p: { 0: { q: 1 } } }, { p: { q: 1 } }]);
    await expectPlans(things, [[{ "p.0.q": 1 }, "index w: 1 1"]]);

    await things.insertMany([{ p: [{ q: 1 }] }, { p: [[{ q: 1 }]] }, { p: [0, { q: 1 }] }]);
    await expectPlans(things, [[{ "p.0.q": 1 }, "index w, filter: 5 3"]]);
  }));

test("objects at a path are sorted and told apart by their members", () =>
  withIndex(ALL, async ({ things }) => {
    const filter = { rare: { $type: "object" } };
    await things.insert({ _id: "e", rare: { n: -1 } });

    await expectPlans(things, [[filter, "index w, sort: 5 5", { sort: { rare: 1 } }]]);
    expect(await things.distinct("rare", filter)).toHaveLength(5);
  }));

test("long paths and long values are found without reading their neighbours", () =>
  withIndex(ALL, async ({ things }) => {
    const [name, text] = ["é".repeat(1000), "x".repeat(2000)];
    await things.insertMany([
      { [name]: { a: 1, b: 2, [name]: 3 } },
      ...[`${text}1`, `${text}2`, `y${text}`].map((long) => ({ long })),
    ]);

    await expectPlans(things, [
      [{ [`${name}.a`]: 1 }, "index w: 1 1"],
      [{ [`${name}.a`]: 2 }, "index w: 0 0"],
      [{ [name]: { $elemMatch: { [name]: 3 } } }, "index w, filter: 1 0"],
      [{ long: `${text}1` }, "index w, filter: 2 1"],
      [{ long: { $gt: "x" } }, "index w: 3 3", { sort: { long: -1 } }],
    ]);
  }));

test("a partial index with a collation serves the queries that agree with both", () => {
  const collation = { locale: "en", strength: 2 };
  return withIndex(
    ALL,
    async ({ things }) => {
      await things.insert({ t: 1, A: { name: "name 1" } });

      await expectPlans(things, [
        [{ t: 1, "a.name": "NAME 1" }, "index w: 1 1", { collation }],
        [{ t: 1, "a.name": "NAME 1" }, "index w, filter: 11 0"],
        [{ "a.n": 1 }, "scan, filter: 101 1"],
      ]);
    },
    { collation, partialFilter: { t: 1 } },
  );
});

test("a join reads through the index", () =>
  withIndex(ALL, async ({ database }) => {
    const orders = database.collection("orders");
    await orders.insertMany([{ k: 3 }, { k: 104 }]);
    const $lookup = { from: "things", localField: "k", foreignField: "a.items.k", as: "found" };

    expect(await orders.aggregate([{ $lookup }, { $sort: { k: 1 } }]).toArray()).toMatchObject([
      { found: [{ _id: "d3" }] },
      { found: [{ _id: "d4" }] },
    ]);
    expect(await orders.aggregate([{ $lookup }]).explain()).toMatchObject({
      stages: [{ method: "index", documentsExamined: 2 }],
    });
  }));

test("a serializable query conflicts with its phantoms, and not with other writes", () =>
  withIndex(ALL, async ({ database, things }) => {
    const outcome = async (filter: object, inserted: Record<string, unknown>): Promise<string> => {
      const transaction = await database.begin();
      await transaction.collection("things").count(filter);
      await transaction.collection("notes").insert({});
      await things.insert(inserted);
      return transaction.commit().then(
        () => "committed",
        ({ code }: { code: string }) => code,
      );
    };
    const narrow = { t: { $gt: 10, $lt: 13 } };

    expect(await outcome(narrow, { t: 50, other: [12] })).toBe("committed");
    expect(await outcome(narrow, { t: 12 })).toBe("TXN_CONFLICT");
    expect(await outcome({ fresh: { $exists: true } }, { fresh: { a: 1 } })).toBe("TXN_CONFLICT");
    // It matches, and has no entry within the bounds.
    expect(await outcome(narrow, { t: [0, 99] })).toBe("TXN_CONFLICT");
  }));
