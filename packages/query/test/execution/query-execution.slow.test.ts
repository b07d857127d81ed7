import { type DocumentObject, encodeDocument } from "@kvs/codec";
import { CancelSource, type Environment, MemoryBudget, TurnBudget } from "@kvs/env";
import {
  type Answers,
  Encoded,
  type HostedDatabase,
  objectOf,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { RE2JS } from "re2js";
import { expect, onTestFinished, test, vi } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { SMALL, newStorage, withDatabase } from "../fixture.ts";

const COUNT = 800;

async function fill(database: HostedDatabase): Promise<void> {
  const text = "x".repeat(300);
  const documents = Array.from({ length: COUNT }, (_, n) => ({ _id: `d${n}`, n: n % 100, text }));
  await database.collection("things").insertMany(documents);
}

async function all(found: Answers["find"]): Promise<DocumentObject[]> {
  const documents: DocumentObject[] = [];
  for (;;) {
    const step = await found.next(70, 1 << 20);
    documents.push(...step.items.map(objectOf));
    if (step.isEnd) return documents;
  }
}

test("what is found encoded is what a cursor gives, whatever the query", async () => {
  await withDatabase(newStorage(), async (database) => {
    await fill(database);
    const long = Object.fromEntries(Array.from({ length: 4000 }, (_, at) => [`m${at}`, { at }]));
    await database.collection("things").insert({ _id: "long", n: 7, ...long });

    for (const query of [
      { filter: { n: 7 }, limit: 40 },
      { filter: { n: { $lt: 3 } }, sort: { n: -1 as const }, skip: 5 },
      { filter: { "m5.at": 5 } },
      { filter: { m5: { at: 5 } }, projection: { "m7.at": 1, m8: 1 } as const },
      { filter: { _id: "long" }, projection: { "m7.at": 0, m8: 0, _id: 0 } as const },
    ]) {
      const expected = await database.collection("things").find(query).toArray();
      const [reads, asked] = [hostedExecutor(database), { collection: "things", query }];
      expect(await all(await reads.execute({ type: "find", ...asked }, {}))).toEqual(expected);
      expect(await reads.execute({ type: "count", ...asked }, {})).toBe(expected.length);
      expect(expected.length).toBeGreaterThan(0);
    }
  });
});

test("a query that is given up ends, also within a transaction, and lets its walk go", async () => {
  await withDatabase(newStorage(), async (database) => {
    await fill(database);
    const executor = hostedExecutor(database);
    const canceled = expect.objectContaining({ code: "CANCELED", outcome: "none" });
    for (const reads of [executor, await executor.begin({})]) {
      for (const query of [{ filter: { n: -1 } }, { sort: { n: 1 as const } }]) {
        const asked = { collection: "things", query };
        const walked = await reads.execute({ type: "find", ...asked }, {});
        const step = walked.next(10, 1 << 20);
        void walked.close();
        await expect(step).rejects.toEqual(canceled);
        expect(await walked.next(10, 1 << 20)).toEqual({ items: [], isEnd: true });
        const source = new CancelSource();
        const count = async (): Promise<number> =>
          reads.execute({ type: "count", ...asked }, { signal: source.signal });
        const underWay = count();
        source.cancel();
        await expect(underWay).rejects.toEqual(canceled);
        await expect(count()).rejects.toEqual(canceled); // given up while it waited for its turn
      }
    }
    for (let turns = 0; (await database.stats()).openCursors > 0; turns++) {
      expect(turns).toBeLessThan(100);
    }
  });
});

test("a query that is still encoded is answered, or refused, as any other", async () => {
  await withDatabase(newStorage(), async (database) => {
    await database.collection("things").insertMany([{ n: 1 }, { n: 2 }, { n: 3 }]);
    const reads = hostedExecutor(database);
    const query = { filter: { n: { $in: [1, 3] } }, sort: { n: -1 }, projection: { _id: 0 } };
    const asked = { collection: "things", query: new Encoded(encodeDocument(query)) };
    const wrong = { ...asked, query: new Encoded(encodeDocument({ filter: { n: { $in: 1 } } })) };

    expect(await all(await reads.execute({ type: "find", ...asked }, {}))).toEqual([
      { n: 3 },
      { n: 1 },
    ]);
    expect(await reads.execute({ type: "count", ...asked }, {})).toBe(2);
    await expect(reads.execute({ type: "count", ...wrong }, {})).rejects.toMatchObject({
      code: "QUERY_BAD_OPERAND",
    });
  });
});

const EXPRESSIONS = Array.from({ length: 50 }, (_, at) => new RegExp(`^t${at}$`));

test.each([
  ["$in", { name: { $in: EXPRESSIONS } }],
  ["$or", { $or: EXPRESSIONS.map((name) => ({ name })) }],
  ["$regex", { $or: EXPRESSIONS.map(({ source }) => ({ name: { $regex: source } })) }],
])("many regular expressions are compiled a few at a time: %s", (_, filter) =>
  withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    await things.insertMany([
      { name: "t0" },
      { name: ["x", "t49"] },
      { name: "t50" },
      { name: null },
      {},
    ]);
    onTestFinished(() => void vi.restoreAllMocks());
    const compile = vi.spyOn(RE2JS, "compile");
    const slices: number[] = [];
    vi.spyOn(TurnBudget.prototype, "wait").mockImplementation(() => {
      slices.push(compile.mock.calls.length);
      compile.mockClear();
      return undefined;
    });

    expect(await things.count(filter)).toBe(2);

    expect(Math.max(...slices, compile.mock.calls.length)).toBeLessThan(10);
  }),
);

test("the last of many regular expressions is checked though no document is tested", () =>
  withDatabase(newStorage(), async (database) => {
    const filter = { name: { $in: [...EXPRESSIONS, /(a)\1/] } };

    for (const query of [{ filter }, { filter, limit: 0 }, { filter: { ...filter, _id: "a" } }]) {
      await expect(database.collection("things").find(query).toArray()).rejects.toThrow(
        "QUERY_BAD_REGEX: at filter.name.$in[50]",
      );
    }
  }));

test.each([
  ["many texts", 1, { name: /x/ }],
  ["$elemMatch", 1, { name: { $elemMatch: { $regex: "x" } } }],
  ["many expressions", 200, { name: { $in: [...EXPRESSIONS, ...EXPRESSIONS] } }],
  ["many documents", 200, { name: /x/ }],
])("regular expressions are tried on a few texts at a time: %s", (_, count, filter) =>
  withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    const name = Array.from({ length: 200 / count }, () => "a".repeat(100));
    await things.insertMany(Array.from({ length: count }, () => ({ name })));
    onTestFinished(() => void vi.restoreAllMocks());
    const tried = vi.spyOn(RE2JS.prototype, "test");
    let most = 0;
    vi.spyOn(TurnBudget.prototype, "wait").mockImplementation(() => {
      most = Math.max(most, tried.mock.calls.length);
      tried.mockClear();
      return undefined;
    });

    expect(await things.count(filter)).toBe(0);

    expect(Math.max(most, tried.mock.calls.length)).toBeLessThan(10);
  }),
);

test("objects with thousands of members are tested and sorted without listing their names", () =>
  withDatabase(newStorage(), async (_, { environment }) => {
    // So little memory that the sort goes to disk.
    const memory = { value: new MemoryBudget(4 << 20) };
    const database = await openDatabase(
      Object.create(environment, { memory }) as Environment,
      "bounded",
      SMALL,
    );
    const things = database.collection("things");
    const wide = Object.fromEntries(Array.from({ length: 5000 }, (_each, at) => [`k${at}`, at]));
    await things.insertMany([3, 1, 4, 1, 5, 2].map((n) => ({ n, a: [{ ...wide, z: { n } }] })));
    const filters = [
      { "a.z.n": 1 },
      { a: { $elemMatch: { k7: 7, "z.n": 4 } } },
      { a: { $gt: { k0: 0 } } },
      { "a.constructor": null },
    ];
    onTestFinished(() => void vi.restoreAllMocks());
    const keys = vi.spyOn(Object, "keys");

    const counts = await Promise.all(filters.map((filter) => things.count(filter)));
    const sorted = await things.find({ sort: { a: -1 }, projection: { n: 1 } }).toArray();

    expect(keys.mock.calls.filter(([object]) => "k0" in object && "k1" in object).length).toBe(0);
    expect(counts).toEqual([2, 1, 6, 6]);
    expect(sorted).toMatchObject([5, 4, 3, 2, 1, 1].map((n) => ({ n })));
    expect(await things.count({ a: { ...wide, z: { n: 1 } } })).toBe(2);
    expect(await things.distinct("a", { n: 1 })).toEqual([{ ...wide, z: { n: 1 } }]);
  }));

test("the names of an operand are not listed for each document", () =>
  withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    await things.insertMany(Array.from({ length: 50 }, () => ({ a: { b: 1 } })));
    onTestFinished(() => void vi.restoreAllMocks());
    const keys = vi.spyOn(Object, "keys");

    await things.count({ $or: [{ a: { operand: 1 } }, { a: { $in: [{ operand: 2 }] } }] });

    expect(keys.mock.calls.filter(([object]) => "operand" in object).length).toBeLessThan(20);
  }));
