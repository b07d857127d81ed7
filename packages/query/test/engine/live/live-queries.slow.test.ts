import { Double } from "@kvs/codec";
import { type Environment, MemoryBudget, sleep, subjectOwner } from "@kvs/env/internal";
import { type FindQuery, type HostedDatabase, type RequestContext } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type DatabaseEngine } from "../../../src/engine/database-engine.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { ROOMY_CACHE, newStorage } from "../../fixture.ts";
import { Reader } from "./reader.ts";

interface World {
  readonly database: HostedDatabase;
  readonly c: ReturnType<HostedDatabase["documents"]>;
  readonly engine: DatabaseEngine;
  readonly environment: Environment;
  /** A reader that has its first result. */
  readonly follow: (query: FindQuery, collection?: string) => Promise<Reader>;
}

/** The collection `c` exists, and is empty. */
function withWorld(body: (world: World) => Promise<void>, memory?: MemoryBudget): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const environment = memory === undefined ? given : Object.assign(given, { memory });
    const { engine } = await openEngine(environment, { path: "data", ...ROOMY_CACHE });
    const database = engine.database("app");
    await database.createCollection("c");
    const follow = async (query: FindQuery, collection?: string): Promise<Reader> => {
      const reader = new Reader(database, query, collection);
      await reader.poll();
      return reader;
    };
    await body({ database, c: database.documents("c"), engine, environment, follow });
  });
}

function numbered(count: number, more: object = {}): { _id: number; n: number }[] {
  return Array.from({ length: count }, (_, n) => ({ _id: n, n, ...more }));
}

test("each commit that changes the result is one step, also within one sync", () =>
  withWorld(async ({ c, engine, environment, follow }) => {
    const reader = await follow({ filter: { n: { $gt: 0 } }, sort: { n: -1 }, limit: 2 });

    await Promise.all(numbered(4).map((document) => c.insertOne(document)));
    await c.insertOne({ _id: "behind the limit", n: 1 });
    await c.deleteMany({ n: { $gte: 2 } });
    await sleep(environment.clock, 1);
    const { steps, isWhole } = await reader.poll();

    expect([isWhole, steps.length, engine.liveFigures().reruns]).toEqual([false, 4, 0]);
    expect(reader.ids).toEqual([1, "behind the limit"]);
  }));

test("a poll waits until a commit changes what the reader sees", () =>
  withWorld(async ({ c, follow }) => {
    await c.insertOne({ _id: 1, team: "a", n: 1 });
    const reader = await follow({ filter: { team: "a" }, projection: { n: 1 } });

    const polled = reader.poll(5000);
    await c.insertOne({ _id: 2, team: "b" });
    await c.updateOne({ _id: 1 }, { $set: { hidden: true } });
    await c.updateOne({ _id: 1 }, { $inc: { n: 1 } });

    expect((await polled).steps).toHaveLength(1);
    expect(reader.documents).toEqual([{ _id: 1, n: 2 }]);
  }));

test("readers of equal queries share one result, which goes when nobody polls", () =>
  withWorld(async ({ c, engine, environment, follow }) => {
    await c.insertMany(numbered(3));
    const reader = await follow({ sort: { n: 1 } });
    await follow({ sort: { n: 1 } });
    const shared = engine.liveFigures();

    await sleep(environment.clock, 25_000);

    expect(shared.queries).toBe(1);
    expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
    expect((await reader.poll()).isWhole).toBe(true);
  }));

test("equal queries on collections of the same name in two databases have their own results", () =>
  withWorld(async ({ c, engine, follow }) => {
    const other = engine.database("other");
    await c.insertOne({ _id: "app" });
    await other.documents("c").insertOne({ _id: "other" });
    const first = await follow({});
    const second = new Reader(other, {});

    await second.poll();

    expect([first.ids, second.ids]).toEqual([["app"], ["other"]]);
  }));

test.each<[string, RequestContext]>([
  ["memory limit", { memoryBytes: 1 << 20 }],
  ["time limit", { liveRunMsMax: 1000 }],
  ["memory quota", { memoryQuota: { hasSpare: () => true, require: () => {}, add: () => {} } }],
])("a reader with a %s does not share the query of a reader without one", (_, context) =>
  withWorld(async ({ database, engine, follow }) => {
    await follow({});

    await new Reader(database, {}).poll(0, context);
    await new Reader(database, {}).poll(0, context);

    expect(engine.liveFigures().queries).toBe(2);
  }),
);

test("a reader that is far behind, or has the token of another query, gets the whole result", () =>
  withWorld(async ({ c, follow }) => {
    const [slow, stranger] = [await follow({}), await follow({})];
    stranger.since = { ...stranger.since!, token: (await follow({ limit: 1 })).since!.token };
    const ofStranger = await stranger.poll();

    for (let n = 0; n < 20; n++)
      await c.replaceOne({ _id: 1 }, { n, pad: "x".repeat(20_000) }, { upsert: true });

    expect(ofStranger.isWhole).toBe(true);
    expect(await slow.poll()).toMatchObject({ isWhole: true, steps: { length: 1 } });
    expect(slow.documents).toMatchObject([{ n: 19 }]);
  }));

test("a query whose spare documents have left runs again", () =>
  withWorld(async ({ c, engine, follow }) => {
    await c.insertMany(numbered(50));
    const reader = await follow({ sort: { n: 1 }, limit: 2 });

    await c.deleteMany({ n: { $lt: 10 } });
    await reader.catchUp();
    const afterFew = [reader.ids, engine.liveFigures().reruns];
    await c.deleteMany({ n: { $lt: 40 } });
    await reader.catchUp();

    expect(afterFew).toEqual([[10, 11], 0]);
    expect([reader.ids, engine.liveFigures().reruns]).toEqual([[40, 41], 1]);
  }));

test("a query follows its name through creation, rename, $out and drop", () =>
  withWorld(async ({ database, c, follow }) => {
    const readers = [await follow({}), await follow({}, "d")];
    const idsAfter = async (done: Promise<unknown>): Promise<unknown[]> => {
      await done;
      for (const reader of readers) await reader.catchUp();
      return readers.map(({ ids }) => ids);
    };
    const d = database.documents("d");

    expect(await idsAfter(c.insertOne({ _id: 1 }))).toEqual([[1], []]);
    expect(await idsAfter(database.renameCollection("c", "d"))).toEqual([[], [1]]);
    expect(await idsAfter(d.insertOne({ _id: 2 }))).toEqual([[], [1, 2]]);
    expect(await idsAfter(c.insertOne({ _id: 3 }))).toEqual([[3], [1, 2]]);
    expect(await idsAfter(c.aggregate([{ $out: "d" }]).toArray())).toEqual([[3], [3]]);
    expect(await idsAfter(c.drop())).toEqual([[], [3]]);
    expect(await idsAfter(c.insertOne({ _id: 4 }))).toEqual([[4], [3]]);
    expect(await idsAfter(database.dropDatabase())).toEqual([[], []]);
  }));

test("a prepared transaction shows when it commits", () =>
  withWorld(async ({ database, follow }) => {
    const reader = await follow({});
    const transaction = await database.begin();
    await transaction.documents("c").insertOne({ _id: 1 });
    await transaction.prepare("t");
    await reader.catchUp();
    const whilePrepared = reader.ids;

    await database.commitPrepared("t");
    await reader.catchUp();

    expect([whilePrepared, reader.ids]).toEqual([[], [1]]);
  }));

test("a capped collection keeps its order, and loses what it evicts", () =>
  withWorld(async ({ database, follow }) => {
    await database.createCollection("log", { capped: true, size: 1 << 20, max: 2 });
    const reader = await follow({}, "log");

    for (const _id of ["c", "b", "a"]) await database.documents("log").insertOne({ _id });
    await reader.catchUp();

    expect(reader.ids).toEqual(["b", "a"]);
  }));

test("a text search runs again at a bounded rate, and only for writes that pass its filter", () =>
  withWorld(async ({ c, engine, follow }) => {
    await c.createIndex({ title: "text" });
    const query = { filter: { $text: { $search: "owl" }, isOpen: true } };
    const reader = await follow(query);

    await c.insertOne({ title: "an owl", isOpen: false });
    await reader.catchUp();
    const forOthers = engine.liveFigures().reruns;
    for (const document of numbered(20, { title: "owls", isOpen: true }))
      await c.insertOne(document);
    await reader.catchUp();

    expect(forOthers).toBe(0);
    expect(engine.liveFigures().reruns).toBeLessThan(10);
    expect(reader.documents).toEqual(await c.find(query).toArray());
    expect(reader.ids).toHaveLength(20);
  }));

test("a commit that is too large to be queued is made up for by a run", () =>
  withWorld(async ({ c, engine, follow }) => {
    const reader = await follow({ sort: { n: -1 }, limit: 1, projection: { n: 1 } });

    await c.insertMany(numbered(3, { pad: "x".repeat(3 << 20) }));
    await reader.catchUp();

    expect([reader.ids, engine.liveFigures().reruns]).toEqual([[2], 1]);
  }));

test("a document for which the query fails gives the error of a fresh query", () =>
  withWorld(async ({ c, engine, follow }) => {
    const reader = await follow({ filter: { $expr: { $gt: [{ $divide: [1, "$n"] }, 0] } } });

    const polled = reader.poll(5000).catch((error: unknown) => error);
    await c.insertOne({ n: 0 });

    expect(await polled).toMatchObject({ code: "QUERY_EXPRESSION_FAILED" });
    expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
  }));

test("a document whose projection fails ends the query only when it becomes visible", () =>
  withWorld(async ({ c, follow }) => {
    await c.insertOne({ _id: 1, n: 1 });
    const reader = await follow({
      sort: { n: -1 },
      limit: 1,
      projection: { r: { $divide: [1, "$n"] } },
    });

    await c.insertOne({ _id: 0, n: 0 });
    await reader.catchUp();
    await c.deleteOne({ _id: 1 });

    expect(reader.ids).toEqual([1]);
    await expect(reader.catchUp()).rejects.toMatchObject({ code: "QUERY_EXPRESSION_FAILED" });
  }));

test("the hint of a sparse index keeps out the documents that it lacks", () =>
  withWorld(async ({ c, follow }) => {
    await c.createIndex({ a: 1 }, { sparse: true });
    const reader = await follow({ hint: { a: 1 }, sort: { _id: 1 } });

    await c.insertMany([{ _id: 1, a: 1 }, { _id: 2 }]);
    await reader.catchUp();

    expect(reader.ids).toEqual([1]);
  }));

test("a date in the sort does not count as its whole document", () =>
  withWorld(async ({ c, engine, follow }) => {
    await c.insertMany(numbered(5, { at: new Date(0), pad: "x".repeat(100_000) }));

    await follow({ sort: { at: -1 }, projection: { n: 1 } });

    expect(engine.liveFigures().memoryBytes).toBeLessThan(20_000);
  }));

test("an open query may grow while new ones are refused", () =>
  withWorld(
    async ({ c, follow }) => {
      const pad = "x".repeat(100_000);
      await c.insertMany(numbered(10, { pad }));
      const reader = await follow({ filter: { n: -1 } });
      for (const n of [9, 8, 7]) await follow({ filter: { n: { $gte: 0, $lte: n } } });

      for (let count = 0; count < 5; count++) await c.insertOne({ n: -1, pad });
      await reader.catchUp();

      expect(reader.ids).toHaveLength(5);
      await expect(follow({ limit: 1 })).rejects.toMatchObject({ code: "MEMORY_LIMIT" });
    },
    new MemoryBudget(12 << 20),
  ));

test("a subject that exceeds its share loses its own steps, and not those of another", () =>
  withWorld(
    async ({ database, c, environment }) => {
      await c.insertMany(numbered(9, { pad: "x".repeat(100_000) }));
      const [ada, bob] = ["ada", "bob"].map((name, at) => {
        const shareOwner = subjectOwner(name, "app");
        const memoryQuota = { shareOwner, hasSpare: () => true, require() {}, add() {} };
        const poll = (reader: Reader) => reader.poll(0, { memoryQuota });
        return { poll, reader: new Reader(database, { filter: { n: -1 }, limit: 5 + at }) };
      });
      for (const { poll, reader } of [ada!, bob!]) await poll(reader);
      await c.insertOne({ n: -1 });
      await sleep(environment.clock, 1);

      await expect(bob!.poll(new Reader(database, {}))).rejects.toThrow("MEMORY_LIMIT");

      const answers = [await ada!.poll(ada!.reader), await bob!.poll(bob!.reader)];
      expect(answers.map(({ isWhole }) => isWhole)).toEqual([false, true]);
    },
    new MemoryBudget(12 << 20),
  ));

test("a slow reader gets the remaining steps of an answer as one result", () =>
  withWorld(async ({ database, c, environment }) => {
    const results = database.collection("c").find().live();
    await results.next();
    for (const document of numbered(30)) await c.insertOne(document);
    await sleep(environment.clock, 1);

    const sizes = [];
    for await (const { documents } of results) {
      if (sizes.push(documents.length) > 30 || documents.length === 30) break;
      await sleep(environment.clock, 100);
    }

    expect(sizes).toEqual([1, 2, 3, 30]);
  }));

test.for<[FindQuery, string]>([
  [{ filter: { $or: [{ a: 1 }, { $expr: { $lt: ["$at", "$$NOW"] } }] } }, "cannot use $$NOW"],
  [{ filter: { $sampleRate: 0.5 } }, "cannot use $rand"],
  [{ projection: { r: { $rand: {} } } }, "cannot use $rand"],
  [{ filter: { $expr: "$$t" }, let: { t: "$$NOW" } }, "cannot use $$NOW"],
  [{ filter: { $nor: [{ $expr: "$$CLUSTER_TIME" }] } }, "cannot use $$CLUSTER_TIME"],
  [{ projection: { r: { $concatArrays: [[1], ["$$NOW.a"]] } } }, "cannot use $$NOW"],
  [{ filter: { a: "x".repeat(300_000) } }, "use shorter arrays"],
  [{ filter: { a: { $nope: 1 } } }, "$nope"],
])("query %# is refused", ([query, message]) =>
  withWorld(async ({ engine, follow }) => {
    await expect(follow(query)).rejects.toThrow(message);
    expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
  }),
);

test("a time series is refused, also to a reader that has followed its name before", () =>
  withWorld(async ({ database, c, follow }) => {
    await c.insertOne({ _id: 1 });
    const reader = await follow({ filter: { sensor: "a" } });

    await c.drop();
    await database.createCollection("c", { timeseries: { timeField: "at" } });
    await c.insertOne({ at: new Date(0), sensor: "a" });

    await expect(reader.catchUp()).rejects.toThrow('not supported on the time series "c"');
  }));

test("results count towards the memory budget, within limits for one and for all", () => {
  const memory = new MemoryBudget(12 << 20);
  return withWorld(async ({ c, engine, environment, follow }) => {
    await c.insertMany(numbered(12, { pad: "x".repeat(100_000) }));
    await expect(follow({})).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    for (const n of [9, 8, 7]) await follow({ filter: { n: { $lte: n } } });
    const heldBytes = memory.usedBytes;
    await expect(follow({ limit: 9 })).rejects.toMatchObject({ code: "MEMORY_LIMIT" });

    await sleep(environment.clock, 2000);
    const reader = await follow({ limit: 9 });
    const { queries } = engine.liveFigures();
    await engine.close();
    await sleep(environment.clock, 100); // the store counts the long values that it has read for some turns

    expect(heldBytes).toBeGreaterThan(2_700_000);
    expect([reader.ids.length, queries, memory.usedBytes]).toEqual([9, 1, 0]);
  }, memory);
});

test("a reader that waits when the engine closes gets an empty answer, and then the reason", () =>
  withWorld(async ({ engine, follow }) => {
    const reader = await follow({});

    const polled = reader.poll(5000);
    await engine.close();

    expect((await polled).steps).toEqual([]);
    await expect(reader.poll()).rejects.toMatchObject({ code: "TXN_CLOSED" });
  }));

const LONG = "x".repeat(800);

test.each([
  ["_id", {}, (n: number) => ({ _id: `${LONG}${n}`, a: 1, b: 1 })],
  ["field", {}, (n: number) => ({ _id: n, a: 1, b: `${LONG}${n}` })],
  ["field that the filter fixes", { a: LONG }, (n: number) => ({ _id: n, a: LONG, b: n })],
])("ties keep the order of an index that cuts a long %s", (_, filter, documentOf) =>
  withWorld(async ({ c, follow }) => {
    await c.createIndex({ a: 1, b: 1 });
    const query = { filter, hint: "a_1_b_1" };
    const reader = await follow(query);

    for (let n = 0; n < 8; n++) await c.insertOne(documentOf(n));
    await reader.catchUp();

    expect(reader.documents).toEqual((await follow({ ...query, limit: 8 })).documents);
  }),
);

test.for<FindQuery>([
  { filter: { a: "$$NOW" } },
  { filter: { $expr: { $eq: ["$a", { $literal: "$$NOW" }] } } },
  { filter: { $expr: { $ne: ["$a", "not $$NOW"] } } },
])("a query that only mentions $$NOW is accepted (%#)", (query) =>
  withWorld(async ({ c, follow }) => {
    await c.insertOne({ _id: 1, a: "$$NOW" });

    expect((await follow(query)).ids).toEqual([1]);
  }),
);

const ENGLISH = { locale: "en", strength: 1 };

// oxfmt-ignore
test.for<[string, object | undefined, FindQuery, boolean, object?]>([
  ["no index", undefined, { sort: { a: -1 } }, true],
  ["descending ids", undefined, { sort: { _id: -1 } }, true],
  ["an index that gives the order", { a: 1, b: -1 }, { sort: { a: 1 } }, true],
  ["an index that is read backwards", { a: 1, b: -1 }, { sort: { a: -1 } }, true],
  ["an index on other fields", { b: -1 }, { filter: { b: { $gte: 0 } }, sort: { a: 1 } }, true],
  ["an index with a fixed field", { a: 1, b: 1 }, { filter: { a: 1 }, sort: { b: -1 } }, true],
  ["merged ranges of an index", { a: 1, b: 1 }, { filter: { a: { $in: [0, 1] } }, sort: { b: -1 } }, true],
  ["merged branches", { a: 1, b: 1 }, { filter: { $or: [{ a: 0 }, { a: 1, b: { $gt: 0 } }] }, sort: { b: -1 } }, true],
  ["an index of a nested field", { "c.d": 1 }, { hint: { "c.d": 1 } }, true],
  ["an index with a collation", { text: 1 }, { hint: { text: 1 } }, true, { collation: ENGLISH }],
  ["a hashed index and a sort by _id", { a: "hashed" }, { hint: { a: "hashed" }, sort: { _id: 1 } }, true],
  ["a hashed index", { a: "hashed" }, { hint: { a: "hashed" } }, false],
  ["an index of arrays", { list: 1 }, { hint: { list: 1 } }, false],
  ["a partial index", { a: 1 }, { hint: { a: 1 } }, false, { partialFilterExpression: { b: 1 } }],
])("a query with %s keeps the order of a fresh query", ([, key, query, placesAll, options]) =>
  withWorld(async ({ c, engine, follow }) => {
    const documents = [7, 2, 9, 4, 11, 0, 5, 10, 3, 8, 1, 6].map((_id, at) => ({
      _id,
      a: at % 2,
      b: at % 3,
      c: { d: at % 4 },
      list: [at % 5, at % 3],
      text: "aBAb"[at % 4]!,
    }));
    if (key !== undefined) await c.createIndex(key as never, options);
    await c.insertMany(documents.slice(0, 6));
    const reader = await follow(query);

    for (const document of documents.slice(6)) await c.insertOne(document);
    await c.updateOne({ _id: 2 }, { $set: { b: 2 } });
    await reader.catchUp();

    expect(reader.documents).toEqual(await c.find(query).toArray());
    expect(engine.liveFigures().reruns === 0).toBe(placesAll);
  }),
);

test.for<[FindQuery, string[]]>([
  [{}, ["b", "d", "a", "c"]],
  [{ sort: { $natural: -1 } }, ["c", "a", "d", "b"]],
])("%j places documents by their order of insertion without another run", ([query, ids]) =>
  withWorld(async ({ database, engine, follow }) => {
    await database.createCollection("log", { insertionOrder: true });
    const log = database.documents("log");
    await log.insertMany(["b", "d", "a"].map((_id) => ({ _id })));
    const reader = await follow(query, "log");

    await log.insertOne({ _id: "c" });
    await log.updateOne({ _id: "d" }, { $set: { n: 1 } });
    await reader.catchUp();

    expect([reader.ids, engine.liveFigures().reruns]).toEqual([ids, 0]);
  }),
);

test("a query has the collation of its collection", () =>
  withWorld(async ({ database, follow }) => {
    await database.createCollection("names", { collation: ENGLISH });
    const names = database.documents("names");
    await names.insertOne({ _id: 1, team: "RED", name: "B" });
    const reader = await follow({ filter: { team: "red" }, sort: { name: 1 } }, "names");

    await names.insertOne({ _id: 2, team: "Red", name: "a" });
    await reader.catchUp();

    expect(reader.ids).toEqual([2, 1]);
  }));

test("a query fails when the index of its hint is dropped, and ignores the indexes of other collections", () =>
  withWorld(async ({ database, c, engine, follow }) => {
    await c.createIndex({ a: 1 });
    const reader = await follow({ hint: "a_1" });
    await database.documents("d").createIndex({ a: 1 });
    await reader.catchUp();
    const { reruns } = engine.liveFigures();

    const polled = reader.poll(5000).catch((error: unknown) => String(error));
    await c.dropIndex("a_1");

    expect([reruns, await polled]).toEqual([0, expect.stringContaining("QUERY_BAD_HINT")]);
  }));

test.for([
  { limit: 1, spare: 16 },
  { limit: 20, spare: 20 },
  { limit: 300, spare: 256 },
])("a query with the limit $limit holds $spare spare documents", ({ limit, spare }) =>
  withWorld(async ({ c, engine, follow }) => {
    await c.insertMany(numbered(limit + spare + 5));
    const reader = await follow({ skip: 2, limit });
    const reruns: number[] = [];

    for (const count of [spare, spare + 1]) {
      await c.deleteMany({ n: { $lt: count } });
      await reader.catchUp();
      reruns.push(engine.liveFigures().reruns);
    }

    expect([reruns, reader.ids[0], reader.ids.length]).toEqual([[0, 1], spare + 3, limit]);
  }),
);

test("a step has only the edits of its commit, also for a document that moves behind the limit", () =>
  withWorld(async ({ c, follow }) => {
    await c.insertMany(numbered(30));
    const reader = await follow({ sort: { n: 1 }, limit: 5 });

    await c.updateOne({ _id: 1 }, { $set: { n: 100 } });
    await c.updateOne({ _id: 4 }, { $set: { n: -1 } });
    const steps = [...(await reader.poll(10)).steps, ...(await reader.poll(10)).steps];

    expect(steps.map(({ edits }) => edits.length)).toEqual([2, 2]);
    expect(reader.ids).toEqual([4, 0, 2, 3, 5]);
  }));

test.for<[string, number, unknown]>([
  ["null", 0, null],
  ["a Double", 0, new Double(1)],
  ["an object", 1, { a: 1 }],
])("%s as a sort key counts as %i documents", ([, count, at]) =>
  withWorld(async ({ c, engine, follow }) => {
    await c.insertOne({ at, pad: "x".repeat(100_000) } as never);

    await follow({ sort: { at: -1 }, projection: { n: 1 } });

    expect(Math.round(engine.liveFigures().memoryBytes / 100_000)).toBe(count);
  }),
);

test("a collection is followed again after its last query has gone, beside one that has stayed", () =>
  withWorld(async ({ database, c, engine, follow }) => {
    await database.createCollection("d");
    const staying = await follow({}, "d");
    await follow({});
    for (let count = 0; count < 3; count++) await staying.poll(10_000);
    const { queries } = engine.liveFigures();
    const renewed = await follow({});

    await c.insertOne({ _id: 1 });
    await database.documents("d").insertOne({ _id: 2 });
    for (const reader of [renewed, staying]) await reader.catchUp();

    expect([queries, renewed.ids, staying.ids]).toEqual([1, [1], [2]]);
  }));
