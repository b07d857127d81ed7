import { type DocumentObject } from "@kvs/codec";
import { type Environment, MemoryBudget, type TraceFields } from "@kvs/env";
import { type Collection, type FindQuery, type HostedDatabase } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { summaryOf } from "../../src/plans/describe-plan.ts";
import { newStorage, withDatabase } from "../fixture.ts";

type Things = Collection<DocumentObject>;

interface Fixture {
  readonly database: HostedDatabase;
  readonly things: Things;
  readonly memory: MemoryBudget;
  /** The fields of the latest line in the log, which has every query. */
  readonly logged: () => TraceFields;
  /** From now on each look at the clock takes a millisecond. */
  readonly slowDown: () => void;
}

/** Documents with `n` from 0 on, `group` 0 to 9, `rare` in one of 50, and `tags`. */
function withThings(
  count: number,
  body: (fixture: Fixture) => Promise<void>,
  memory = new MemoryBudget(1 << 26),
): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    let fields: TraceFields = {};
    let [extraMs, stepMs] = [0, 0];
    const monotonicMs = given.clock.monotonicMs.bind(given.clock);
    given.clock.monotonicMs = () => monotonicMs() + (extraMs += stepMs);
    const event: Environment["trace"]["event"] = (_level, component, _message, told = {}) => {
      if (component === "query.plan") fields = told;
    };
    const trace = { isEnabled: () => true, event };
    const database = await openDatabase(
      Object.assign(given, { slowQueryMs: 0, trace, sortMemory: memory }),
      "data",
    );
    const things: Things = database.collection("things");
    const documents = Array.from({ length: count }, (_, n) => ({
      _id: `d${String(n).padStart(4, "0")}`,
      n,
      group: n % 10,
      tags: [n % 7, 7 + (n % 3)],
      ...(n % 50 === 0 && { rare: `r${n}` }),
    }));
    await things.insertMany(documents);
    await body({ database, things, memory, logged: () => fields, slowDown: () => (stepMs = 1) });
  });
}

/** The plan, and how many keys and documents it looked at and returned. */
async function explained(things: Things, query: FindQuery): Promise<string> {
  const { plan, keysExamined, documentsExamined, documentsReturned } = await things
    .find(query)
    .explain();
  return `${summaryOf(plan)}: ${keysExamined} ${documentsExamined} ${documentsReturned}`;
}

const IGNORING_CASE = { locale: "en", strength: 2 };

const PLANS: readonly (readonly [FindQuery, string])[] = [
  [{ filter: { _id: "d0007" } }, "id, filter: 0 1 1"],
  [{ filter: { _id: { $in: ["d0007", "d0009", "x"] } } }, "id: 0 2 2"],
  [{ filter: { _id: { $lt: "d0050" } }, sort: { _id: -1 }, limit: 3 }, "id: 0 3 3"],
  [{ filter: { n: 7 } }, "scan, filter: 0 200 1"],
  [{ filter: { group: 3, n: { $gt: 100, $lte: 133 } } }, "index group_1_n_-1: 4 4 4"],
  [{ filter: { group: { $gt: 7 }, n: { $lt: 20 } } }, "index group_1_n_-1: 34 4 4"],
  [{ filter: { group: { $nin: [0, 1, 2, 3, 4, 5, 6, 7, 8] } } }, "index group_1_n_-1: 20 20 20"],
  [{ filter: { group: 3 }, sort: { n: -1, _id: 1 }, limit: 5 }, "index group_1_n_-1: 5 5 5"],
  [{ filter: { group: { $in: [3, 4] } }, sort: { n: -1 }, limit: 4 }, "index group_1_n_-1: 4 4 4"],
  [
    { filter: { group: { $gt: 7 } }, sort: { n: 1 }, limit: 4 },
    "index group_1_n_-1, sort: 40 40 4",
  ],
  [{ filter: { group: 3 }, sort: { n: -1 }, skip: 7, limit: 2 }, "index group_1_n_-1: 9 2 2"],
  [{ sort: { group: -1, n: 1 }, limit: 2 }, "index group_1_n_-1: 2 2 2"],
  [{ filter: { group: 3 }, projection: { n: 1 } }, "index group_1_n_-1, covered: 20 0 20"],
  [{ filter: { tags: { $in: [0, 7] } } }, "index tags_1: 96 86 86"],
  [{ filter: { tags: { $elemMatch: { $gt: 5, $lt: 7 } } } }, "index tags_1, filter: 28 28 28"],
  [{ filter: { rare: /^r1/ } }, "index rare_1, filter: 2 2 2"],
  [{ filter: { rare: { $exists: true } } }, "index caseless, filter: 4 4 4"],
  [{ filter: { rare: null } }, "scan, filter: 0 200 196"],
  [{ filter: { rare: "R50" }, collation: IGNORING_CASE }, "index caseless: 1 1 1"],
  [{ filter: { n: { $in: [195, 196] } } }, "index late, filter: 2 2 2"],
  [
    { filter: { $or: [{ rare: "r50" }, { group: 0, n: { $lt: 60 } }] } },
    "union rare_1 group_1_n_-1: 7 6 6",
  ],
];

test("each kind of query looks at no more than its plan needs", () =>
  withThings(200, async ({ things, logged }) => {
    await things.createIndex({ group: 1, n: -1 });
    await things.createIndex("tags");
    await things.createIndex("rare", { sparse: true });
    await things.createIndex("rare", { name: "caseless", sparse: true, collation: IGNORING_CASE });
    await things.createIndex(
      { n: "hashed" },
      { name: "late", partialFilter: { n: { $gte: 190 } } },
    );

    for (const [query, expected] of PLANS)
      expect([query, await explained(things, query)]).toEqual([query, expected]);
    expect(await things.count({ group: { $lt: 5 } })).toBe(100);
    expect(logged()).toMatchObject({ keysExamined: 100, documentsExamined: 0 });
    expect(await things.distinct("group")).toHaveLength(10);
    expect(logged()).toMatchObject({ keysExamined: 10, documentsExamined: 0 });
  }));

test("a hinted sparse or partial index gives only the documents that it has, as in MongoDB", () =>
  withDatabase(newStorage(), async (database) => {
    const things = database.collection<object, number>("things");
    await things.insertMany([
      { _id: 1, k: 1, a: 5 },
      { _id: 2, a: 1 },
      { _id: 3, k: null, a: 9 },
      { _id: 4, k: 2, a: 1 },
    ]);
    await things.createIndex({ k: 1 }, { name: "sparse", sparse: true });
    await things.createIndex({ k: -1 }, { name: "partial", partialFilter: { a: { $gt: 2 } } });
    const filters = [
      {},
      { k: null },
      { k: { $exists: false } },
      { k: { $gt: 0 } },
      { a: 1 },
      { _id: 2 },
    ];
    const idsBy = async (hint: string): Promise<string> => {
      const found = filters.map((filter) => things.find({ filter, hint }).toArray());
      return (await Promise.all(found)).map((all) => all.map(({ _id }) => _id).join("")).join();
    };

    expect([await idsBy("sparse"), await idsBy("partial")]).toEqual(["314,3,,14,4,", "13,3,,1,,"]);
    expect(await things.deleteOne({ _id: 2 }, { hint: "sparse" })).toEqual({ deletedCount: 0 });
  }));

test("bounds respect arrays: conditions may hold for different elements, unless $elemMatch ties them", () =>
  withThings(1, async ({ things }) => {
    await things.createIndex({ "a.x": 1, "a.y": 1 }, { sparse: true });
    await things.insert({ a: [{ x: 1, y: 10 }, { x: 9, y: 20 }, {}] });
    const found = (filter: object): Promise<string> => explained(things, { filter });

    expect(await found({ "a.x": { $gt: 5, $lt: 2 } })).toBe("index a.x_1_a.y_1, filter: 1 1 1");
    expect(await found({ "a.x": 1, "a.y": 20 })).toBe("index a.x_1_a.y_1, filter: 1 1 1");
    expect(await found({ a: { $elemMatch: { x: 1, y: 20 } } })).toBe(
      "index a.x_1_a.y_1, filter: 0 0 0",
    );
    // The element that is null has no entry.
    expect(await things.count({ "a.x": null, "a.y": { $exists: true } })).toBe(1);
  }));

test("the narrower index wins, or two, or a scan; a cached choice ends with other values or data", () =>
  withThings(3000, async ({ things }) => {
    await things.createIndex("group");
    await things.createIndex("n");
    const choice = async (group: number, n: number): Promise<unknown> => {
      const { plan, isCached } = await things.find({ filter: { group, n: { $lt: n } } }).explain();
      return [plan.reads[0]?.index, isCached];
    };

    expect(await choice(1, 20)).toEqual(["n_1", false]);
    expect(await choice(2, 25)).toEqual(["n_1", true]);
    expect(await choice(2, 2500)).toEqual(["group_1", false]);
    expect(await choice(10, 2500)).toEqual(["group_1", true]);
    await things.createIndex("other");
    expect(await choice(10, 100)).toEqual(["group_1", false]);
    await things.updateMany({ n: { $gte: 2500 } }, { $set: { group: 10 } });
    expect(await choice(10, 100)).toEqual(["n_1", false]);
    expect(await explained(things, { filter: { n: { $gte: 10 } } })).toBe(
      "scan, filter: 0 3000 2990",
    );
    const both = { filter: { group: { $in: [1, 2] }, n: { $lt: 600 } } };
    const { plan, documentsExamined, documentsReturned } = await things.find(both).explain();
    expect([plan.type, documentsReturned]).toEqual(["intersection", 120]);
    expect(documentsExamined).toBeLessThan(160);
    expect([await things.count(), await things.count({ tags: 7 })]).toEqual([3000, 1000]);
  }));

test("a query that cannot remember more ids finds the rest by a scan, unless the index sorts it", () =>
  withThings(
    2000,
    async ({ things, memory }) => {
      await things.createIndex({ group: 1, tags: 1 });
      const query = { filter: { group: { $lt: 9 } }, hint: "group_1_tags_1" };

      const ids = (await things.find(query).toArray()).map(({ _id }) => _id);
      expect([ids.length, new Set(ids).size, await things.find(query).count()]).toEqual([
        1800, 1800, 1800,
      ]);
      await expect(things.find({ ...query, sort: { group: 1 } }).toArray()).rejects.toMatchObject({
        code: "QUERY_TOO_LARGE",
      });
      expect(memory.usedBytes).toBe(0);
    },
    new MemoryBudget(150_000),
  ));

test("a serializable query conflicts with phantoms of its plan, and not with what was only estimated", () =>
  withThings(100, async ({ database, things }) => {
    await things.createIndex("group");
    await things.createIndex("n");
    const outcome = async (filter: object, inserted: DocumentObject): Promise<unknown> => {
      const transaction = await database.begin();
      await transaction.collection("things").count(filter);
      await transaction.collection("notes").insert({});
      await things.insert(inserted);
      return transaction.commit().then(
        () => "committed",
        ({ code }: { code: string }) => code,
      );
    };
    const narrow = { group: 1, n: { $gt: 10, $lt: 13 } };

    expect(await outcome(narrow, { group: 1, n: 50 })).toBe("committed");
    expect(await outcome(narrow, { group: 1, n: 12.5 })).toBe("TXN_CONFLICT");
    expect(await outcome({ n: { $gt: 10 } }, { n: 1000 })).toBe("TXN_CONFLICT");
    expect(await outcome({ unindexed: 1 }, { unindexed: 1 })).toBe("TXN_CONFLICT");
    // It matches, and has no entry within the bounds.
    expect(await outcome(narrow, { group: 1, n: [0, 99] })).toBe("TXN_CONFLICT");
  }));

test("a transaction that has read the last document does not conflict with a write of the first", () =>
  withThings(100, async ({ database, things }) => {
    const transaction = await database.begin();
    await transaction.collection("things").find({}).sort({ _id: -1 }).limit(1).toArray();
    await transaction.collection("notes").insert({});

    const [first] = await things.find({}).sort({ _id: 1 }).limit(1).toArray();
    await things.delete(first!._id);

    await expect(transaction.commit()).resolves.toBeDefined();
  }));

test("a cursor does not find again what its transaction moves ahead in the index", () =>
  withThings(100, async ({ database, things }) => {
    await things.createIndex("group");
    const seen: unknown[] = [];

    await database.transaction(async (transaction) => {
      const own: Things = transaction.collection("things");
      for await (const { _id, group } of own.find({ filter: { group: { $in: [0, 1, 2, 9] } } })) {
        seen.push(group);
        await own.updateMany({ $or: [{ _id }, { group: 2 }] }, { $set: { group: 9 } });
      }
    });

    expect(seen).toEqual([0, 1, 2, 9].flatMap((group) => Array.from({ length: 10 }, () => group)));
  }));

test("a slow query is logged without its values, and ends at its time limit", () =>
  withThings(100, async ({ database, things, logged, slowDown }) => {
    const query = { filter: { rare: "secret", n: { $gt: 4711 } }, sort: { n: 1 } } as const;
    slowDown();

    await things.find(query).comment("report").toArray();
    expect(logged()).toEqual({
      database: database.name,
      collection: "things",
      plan: "scan, filter, sort",
      shape: "$and(rare $eq, n $gt) sort n 1",
      comment: "report",
      keysExamined: 0,
      documentsExamined: 100,
      documentsReturned: 0,
      timeMs: expect.any(Number),
    });
    await expect(things.find().maxTimeMS(2).toArray()).rejects.toMatchObject({
      code: "QUERY_TIME_LIMIT",
    });
    expect((await database.stats()).openCursors).toBe(0);
  }));

test("an equality that takes the plan of the one before finds its own value, also once arrays have come", () =>
  withThings(0, async ({ things }) => {
    const long = "x".repeat(900);
    await things.createIndex({ a: 1, b: 1 });
    await things.insertMany([{ _id: 1, a: 1 }, { _id: 2, a: "two" }, { _id: 3 }]);
    const idsOf = async (a: unknown): Promise<unknown[]> => {
      await things.find({ filter: { a: -1 } }).toArray();
      const found = await things.find({ filter: { a } }).toArray();
      return found.map(({ _id }) => _id);
    };

    expect([await idsOf(1), await idsOf("two"), await idsOf(null)]).toEqual([[1], [2], [3]]);
    expect(await idsOf([1])).toEqual([]);
    await things.insert({ _id: 4, a: 4, b: [1, 2] });
    expect(await things.find({ filter: { a: 4 } }).toArray()).toHaveLength(1);
    await things.insertMany([
      { _id: 5, a: `${long}5` },
      { _id: 6, a: `${long}6` },
    ]);
    expect(await idsOf(`${long}6`)).toEqual([6]);
  }));
