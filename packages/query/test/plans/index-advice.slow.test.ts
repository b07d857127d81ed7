import { type DocumentObject, decodeExact } from "@kvs/codec";
import {
  type Collection,
  type FindQuery,
  type HostedDatabase,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { exampleOf } from "../../src/plans/query-example.ts";
import { planOf } from "../../src/plans/query-plan.ts";
import { newStorage } from "../fixture.ts";

type Things = Collection<DocumentObject>;

function withThings(
  body: (things: Things, database: HostedDatabase) => Promise<void>,
): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const database = await openDatabase(Object.assign(given, { slowQueryMs: 0 }), "data");
    const things: Things = database.collection("things");
    await things.insertMany(
      Array.from({ length: 400 }, (_, n) => ({
        _id: n,
        n,
        group: n % 20,
        half: n % 2,
        name: `name${n}`,
        items: [{ sku: n, size: n % 3 }],
      })),
    );
    await body(things, database);
    await database.close();
  });
}

const CASELESS = { locale: "en", strength: 2 };

const ADVISED: readonly [FindQuery, ...keys: string[]][] = [
  [{ filter: { n: { $gt: 5 }, group: 3 }, sort: { name: -1 } }, "group 1, name -1, n 1"],
  [{ filter: { group: { $in: [1, 2] }, n: { $lt: 50 } } }, "group 1, n 1"],
  [{ sort: { name: 1, n: -1 }, limit: 5 }, "name 1, n -1"],
  [{ filter: { name: /^name12/ } }, "name 1"],
  [{ filter: { items: { $elemMatch: { sku: 7 } } } }, "items.sku 1"],
  [{ filter: { $expr: { $eq: ["$n", 7] } } }, "n 1"],
  [{ filter: { $or: [{ n: 7 }, { name: "name9" }] } }, "n 1", "name 1"],
  [
    { filter: { $or: [{ group: 3 }, { name: "name9" }] }, sort: { n: -1 }, limit: 2 },
    "group 1, n -1",
    "name 1, n -1",
  ],
  [{ filter: { name: "NAME7" }, collation: CASELESS }, "name 1"],
];

test("the planner takes each suggested index, and then none is suggested", () =>
  withThings(async (things) => {
    for (const [query, ...wanted] of ADVISED) {
      const before = await things.find(query).explain();
      const keys = [before.suggestedIndex ?? {}, ...(before.furtherIndexes ?? [])];
      const texts = keys.map((key) =>
        Object.entries(key)
          .map((field) => field.join(" "))
          .join(", "),
      );
      expect([query, texts]).toEqual([query, wanted]);
      const options = before.suggestedCollation && {
        collation: before.suggestedCollation as never,
      };
      const names: string[] = [];
      for (const key of keys) names.push(await things.createIndex(key, options));

      const after = await things.find(query).explain();

      expect([query, after.plan.reads.map(({ index }) => index)]).toEqual([query, names]);
      expect([query, after.suggestedIndex, after.plan.sortsDocuments]).toEqual([
        query,
        undefined,
        false,
      ]);
      expect(after.documentsExamined).toBe(before.documentsReturned);
      for (const name of names) await things.dropIndex(name);
    }
  }));

test("no index is suggested where none would help, or where it exists", () =>
  withThings(async (things) => {
    await things.createIndex({ group: -1, half: 1, name: 1 });
    const queries: FindQuery[] = [
      {},
      { filter: { half: 1 } },
      { filter: { n: { $gte: 0 } }, skip: 390 },
      { filter: { name: /7$/ } },
      { filter: { n: { $mod: [100, 1] } } },
      { filter: { $or: [{ n: 7 }, { name: /99/ }] } },
      { filter: { n: 7 }, hint: { $natural: 1 } },
      { filter: { _id: { $gt: 0 }, name: /99/ } },
      { filter: { half: 1, group: 3, n: { $mod: [400, 3] } } },
    ];

    for (const query of queries)
      expect([query, (await things.find(query).explain()).suggestedIndex]).toEqual([
        query,
        undefined,
      ]);
  }));

test("pipelines, updates and deletes are advised, until their index is there", () =>
  withThings(async (things, database) => {
    const advice = async (): Promise<object> => {
      const { queries } = await hostedExecutor(database).execute({ type: "slowQueries" }, {});
      return Object.fromEntries(
        queries.map((each) => [each.shape, [each.count, each.suggestedIndex]]),
      );
    };
    await things.aggregate([{ $match: { group: 1 } }, { $sort: { n: -1 } }]).toArray();
    for (const n of [1, 2]) await things.updateMany({ n }, { $set: { seen: true } });
    await things.deleteMany({ name: "name3" });

    const before = await advice();
    await things.createIndex({ n: -1, half: 1 });

    expect(before).toEqual({
      "group $eq sort n -1": [1, { group: 1, n: -1 }],
      "n $eq": [2, { n: 1 }],
      "name $eq": [1, { name: 1 }],
    });
    expect(await advice()).toEqual({ ...before, "n $eq": [2, undefined] });
  }));

test("the example of a query finds the same documents, and a long one is not kept", () =>
  withThings(async (things) => {
    const filters: object[] = [
      { n: { $gt: 5, $lte: 30, $ne: 7, $nin: [8, 9] }, half: 1 },
      { name: { $in: ["name1", /^name39/] }, absent: { $exists: false } },
      { name: { $regex: "^NAME1$", $options: "i" } },
      { $nor: [{ n: { $mod: [3, 1] } }, { n: { $bitsAnySet: 6 } }], n: { $type: "number" } },
      { items: { $size: 1, $elemMatch: { sku: { $not: { $gt: 3, $lt: 390 } }, size: 0 } } },
      { items: { $elemMatch: { $ne: 1, $eq: { sku: 4, size: 1 } } } },
      { $or: [{ $expr: { $lt: ["$n", 2] } }, { "items.sku": { $all: [9] } }] },
    ];
    for (const query of [
      ...filters.map((filter) => ({ filter })),
      ...ADVISED.map(([each]) => each),
    ]) {
      const found = await things.find(query).toArray();

      const example = decodeExact(exampleOf(planOf(query))!) as FindQuery;

      expect(found).not.toEqual([]);
      expect([query, await things.find(example).toArray()]).toEqual([query, found]);
    }
    expect(exampleOf(planOf({ filter: { name: "x".repeat(5000) } }))).toBeUndefined();
  }));

test("a slow query with relations is listed once and without values, with the advice for its filter", () =>
  withThings(async (_, database) => {
    const relations = { same: { many: "things", localField: "n", foreignField: "n" } } as const;
    const things = database.with({ collections: { things: { relations } } }).collection("things");

    await things.find({ filter: { group: 1 }, with: { same: { limit: 77 } } }).toArray();

    const { queries } = await hostedExecutor(database).execute({ type: "slowQueries" }, {});
    expect(queries.filter(({ text }) => text.includes("group: ?"))).toMatchObject([
      {
        text:
          '[{$_findWithRelations: {filter: {group: ?}, pipeline: [{$lookup: {from: "things", ' +
          'localField: "n", foreignField: "n", as: "same", pipeline: [{$limit: ?}]}}]}}]',
        count: 1,
        suggestedIndex: { group: 1 },
      },
    ]);
  }));

test("a slow pipeline is listed once and without values, with the advice for its query", () =>
  withThings(async (things, database) => {
    const pipeline = [{ $match: { $expr: { $eq: ["$n", "$$own"] }, name: { $ne: "$secret" } } }];
    const $lookup = { from: "things", let: { own: "$half" }, pipeline, as: "of" };
    const $group = { _id: "$of.name", n: { $sum: 77 } };

    await things.aggregate([{ $match: { group: 1 } }, { $lookup }, { $group }]).toArray();

    const { queries } = await hostedExecutor(database).execute({ type: "slowQueries" }, {});
    expect(queries.filter(({ text }) => text.includes("group: ?"))).toMatchObject([
      {
        text:
          '[{$match: {group: ?}}, {$lookup: {from: "things", let: {own: "$half"}, pipeline: ' +
          '[{$match: {$expr: {$eq: ["$n", "$$own"]}, name: {$ne: ?}}}], as: "of"}}, ' +
          '{$group: {_id: "$of.name", n: {$sum: ?}}}]',
        count: 1,
        documentsExamined: 1200,
        documentsReturned: 1,
        suggestedIndex: { group: 1 },
      },
    ]);
  }));
