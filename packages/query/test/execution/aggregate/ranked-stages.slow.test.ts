/** How searches run within pipelines. What they find is tested with their kinds, in tools/conformance and in tools/oracle. */
import { MemoryBudget, sleep } from "@kvs/env";
import {
  type Collection,
  type Executor,
  type HostedDatabase,
  type ObservedQuery,
  hostedExecutor,
  searchRequest,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { ROOMY_CACHE, newStorage } from "../../fixture.ts";

const $search = { searchBox: { query: "whale" } };
const $vectorSearch = { queryVector: [0], limit: 5 };

interface Place {
  readonly database: HostedDatabase;
  readonly executor: Executor;
  readonly things: Collection<object, number>;
  /** Makes each look at the clock take a millisecond. */
  readonly slowDown: () => void;
}

/** Every query counts as slow. Afterwards no memory is held, and no cursor is open. */
async function withThings(body: (place: Place) => Promise<void>): Promise<void> {
  await new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const memory = new MemoryBudget(256 << 20);
    const given = Object.assign(environment, { memory, slowQueryMs: 0 });
    const database = await openDatabase(given, "data", ROOMY_CACHE);
    const things = database.collection<object, number>("things");
    await things.insertMany(
      Array.from({ length: 300 }, (_, n) => ({ _id: n, text: "whale", v: [n], n, odd: n % 2 })),
    );
    await things.createIndex({ text: "search", odd: 1 }, { name: "words" });
    await things.createIndex(
      { v: "vector" },
      { name: "v", dimensions: 1, similarity: "euclidean" },
    );
    let nowMs = environment.clock.monotonicMs();
    const slowDown = (): void =>
      void vi.spyOn(environment.clock, "monotonicMs").mockImplementation(() => nowMs++);

    await body({ database, executor: hostedExecutor(database), things, slowDown });

    await sleep(environment.clock, 1000);
    expect([memory.usedBytes, (await database.stats()).openCursors]).toEqual([0, 0]);
  });
}

test("a search reads only the documents that a later limit takes, and explains itself", () =>
  withThings(async ({ things }) => {
    const page = [{ $set: { score: { $meta: "searchScore" } } }, { $skip: 2 }, { $limit: 3 }];
    const pipelines = { words: [{ $search }, { $limit: 4 }], meaning: [{ $vectorSearch }] };

    const paged = await things.aggregate([{ $search }, ...page]).explain();
    const fused = await things.aggregate([{ $rankFusion: { input: { pipelines } } }]).explain();

    expect(paged.query).toMatchObject({
      plan: { reads: [{ index: "words" }] },
      documentsExamined: 5,
    });
    expect(paged.stages[0]).toMatchObject({ name: "$search", search: { index: "words" } });
    expect(fused.stages[0]!.documentsExamined).toBeGreaterThanOrEqual(9);
    expect(fused.stages[0]!.documentsExamined).toBeLessThan(50);
    const late = [{ $search }, { $match: { n: { $gt: 297 } } }, { $limit: 5 }, { $count: "n" }];
    expect(await things.aggregate(late).first()).toEqual({ n: 2 });
  }));

test("a search counts as a read of its index, and its line among the slow queries has no values", () =>
  withThings(async ({ executor, things }) => {
    await things.aggregate([{ $search }]).explain();
    await things.search("whale", { filter: { n: { $lt: 77 } } });

    const { indexes } = await executor.execute({ type: "indexUsage", collection: "things" }, {});
    const { queries } = await executor.execute({ type: "slowQueries" }, {});

    expect(indexes.map(({ name, count }) => `${name} ${count}`)).toContain("words 1");
    expect(queries.map(({ shape, plan }) => `${shape}: ${plan}`).toSorted()).toEqual([
      "$search(searchBox) filter n $lt: index words, filter",
      "$search(searchBox): index words",
    ]);
    expect(queries.map(({ text }) => text)).toContain(
      "{$search: {searchBox: ?, filter: {n: {$lt: ?}}}}",
    );
  }));

test("a pipeline with stages after its search is listed once among the slow queries", () =>
  withThings(async ({ executor, things }) => {
    await things.aggregate([{ $search }, { $count: "n" }]).toArray();

    const { queries } = await executor.execute({ type: "slowQueries" }, {});

    expect(queries.map(({ text, plan }) => `${text}: ${plan}`)).toEqual([
      "[{$search: {searchBox: ?}}, {$count: ?}]: index words",
    ]);
  }));

test("a sort or a facet reads no further documents if the index has the values of its field", () =>
  withThings(async ({ executor }) => {
    const examinedBy = async (options: object): Promise<number> => {
      let count = 0;
      const end = ({ examined }: ObservedQuery): void => void (count += examined.documentsExamined);
      const request = searchRequest("things", { text: "whale", limit: 3, ...options });
      const found = await executor.execute(request, { queries: { begin: () => undefined, end } });
      await found.next(100, 1 << 20);
      return count;
    };

    expect(await examinedBy({ sort: { odd: -1 }, facets: ["odd"], total: true })).toBe(3);
    expect(await examinedBy({ sort: { n: -1 } })).toBe(300);
    expect(await examinedBy({ facets: ["n"] })).toBe(303);
  }));

test("hits, total and facets are of the moment at which the search began", () =>
  withThings(async ({ executor, things }) => {
    const options = { text: "whale", vector: [0], limit: 300, total: true };
    const found = await executor.execute(searchRequest("things", options), {});

    const summary = await found.next(1, 1);
    await things.deleteMany({});
    const hits = await found.next(1000, 1 << 20);

    expect([summary.items.length, hits.items.length, hits.isEnd]).toEqual([1, 300, true]);
  }));

test("a search ends when it is closed, and at its time limit", () =>
  withThings(async ({ executor, things, slowDown }) => {
    const options = { text: "whale", vector: [0], facets: ["n"] };
    const found = await executor.execute(searchRequest("things", options), {});

    const step = found.next(1, 1).catch(({ code }) => code);
    await found.close();
    slowDown();

    expect(await step).toBe("CANCELED");
    await expect(things.search({ ...options, maxTimeMS: 100 })).rejects.toMatchObject({
      code: "QUERY_TIME_LIMIT",
    });
  }));

test("a search that is not the first stage, or takes a hint, is refused with MongoDB's number", () =>
  withThings(async ({ things }) => {
    const codeOf = (pipeline: object[], options?: object): Promise<unknown> =>
      things
        .aggregate(pipeline, options)
        .toArray()
        .catch(({ details }) => details.mongoCode);

    expect([
      await codeOf([{ $limit: 1 }, { $search }]),
      await codeOf([{ $search }, { $vectorSearch }]),
      await codeOf([{ $facet: { all: [{ $searchMeta: $search }] } }]),
      await codeOf([{ $search }], { hint: "_id_" }),
      await codeOf([{ $vectorSearch }, { $replaceWith: "$$SEARCH_META" }]),
      await codeOf([{ $search: { ...$search, index: "v" } }]),
    ]).toEqual([40_602, 40_602, 40_600, 2, 6_347_902, 27]);
  }));

test("a search is refused while its only index is being built, and not while another is", () =>
  withThings(async ({ database, executor, things }) => {
    const outcomeOnceListed = async (name: string): Promise<unknown> => {
      const built = things.createIndex({ text: "search" }, { name });
      for (;;) {
        await using tx = await database.begin({ readOnly: true });
        const own = tx.collection("things");
        const state = (await own.indexes()).find((index) => index.name === name)?.state;
        if (state === undefined) await executor.execute({ type: "checkpoint" }, {});
        else {
          const found = own.search("whale").then(
            ({ hits }) => hits.length,
            ({ code }) => code,
          );
          return [state, await found, await built];
        }
      }
    };

    expect(await outcomeOnceListed("second")).toEqual(["building", 10, "second"]);
    for (const name of ["words", "second"]) await things.dropIndex(name);
    expect(await outcomeOnceListed("only")).toEqual(["building", "INDEX_NOT_READY", "only"]);
  }));

test("$scoreFusion weights scores after it has normalized them", () =>
  withThings(async ({ things }) => {
    const pipelines = {
      up: [{ $score: { score: "$n" } }],
      down: [{ $score: { score: { $multiply: ["$n", -1] } } }],
    };
    const input = { pipelines, normalization: "minMaxScaler" };
    const best = [{ $limit: 1 }, { $project: { score: { $meta: "score" } } }];

    const found = things.aggregate([
      { $scoreFusion: { input, combination: { weights: { up: 3 } } } },
      ...best,
    ]);

    expect(await found.toArray()).toEqual([{ _id: 299, score: 1.5 }]);
  }));
