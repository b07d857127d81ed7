/** How pipelines run. What they answer is compared with MongoDB in tools/oracle and tools/conformance. */
import { Decimal128, type DocumentObject, Double, ObjectId } from "@kvs/codec";
import { CancelSource, MemoryBudget, sleep } from "@kvs/env";
import {
  type AggregateRequest,
  type Aggregation,
  ExecutorCollection,
  type Executor,
  type HostedDatabase,
  aggregateRequest,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { PipelineRun } from "../../../src/execution/aggregate/pipeline-run.ts";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

const MB = 1 << 20;
/** With this text the documents have three megabytes. */
const LONG = "x".repeat(30_000);

interface Place {
  readonly database: HostedDatabase;
  readonly executor: Executor;
  readonly memory: MemoryBudget;
  readonly things: ExecutorCollection<object, number>;
  /** The same collection, for a caller whose queries have little memory. */
  readonly cramped: ExecutorCollection<object, number>;
  /** Makes each look at the clock take a millisecond. */
  readonly slowDown: () => void;
}

/** Afterwards no memory is held, and no cursor is open. */
async function withThings(body: (place: Place) => Promise<void>, text = ""): Promise<void> {
  await new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const memory = new MemoryBudget(256 * MB);
    const database = await openDatabase(Object.assign(environment, { memory }), "data", {
      memoryBytes: 8 * MB,
    });
    const executor = hostedExecutor(database);
    const limited: Executor = {
      execute: (request, context) => executor.execute(request, { ...context, memoryBytes: MB }),
    };
    const things = new ExecutorCollection<object, number>(executor, "things");
    let nowMs = environment.clock.monotonicMs();
    const slowDown = (): void =>
      void vi.spyOn(environment.clock, "monotonicMs").mockImplementation(() => nowMs++);
    await things.insertMany(
      Array.from({ length: 100 }, (_, n) => ({ _id: n, group: n % 7, text })),
    );

    await body({
      database,
      executor,
      memory,
      things,
      cramped: new ExecutorCollection(limited, "things"),
      slowDown,
    });

    await sleep(environment.clock, 1000); // the store keeps the memory of long values for some turns
    expect([memory.usedBytes, (await database.stats()).openCursors]).toEqual([0, 0]);
  });
}

test("groups that do not fit in memory give the same results, with every accumulator", () =>
  withThings(async ({ things, cramped }) => {
    const [input, sortBy] = ["$_id", { tied: 1 }];
    const $group = {
      _id: { $cond: [{ $eq: ["$group", 0] }, Number.NaN, "$group"] },
      texts: { $push: "$text" },
      sum: { $sum: { $divide: [input, 10] } },
      decimals: { $avg: Decimal128.fromString("0.1") },
      spread: { $stdDevSamp: input },
      median: { $median: { input, method: "approximate" } },
      set: { $addToSet: { $mod: [input, 3] } },
      lists: { $concatArrays: { $range: [input, 2] } },
      merged: { $mergeObjects: { $arrayToObject: [[[{ $toString: input }, 1]]] } },
      missing: { $first: "$missing" },
      last: { $lastN: { input, n: 9 } },
      least: { $minN: { input, n: 3 } },
      top: { $topN: { output: input, sortBy, n: 2 } },
      bottom: { $bottomN: { output: input, sortBy, n: 9 } },
    };
    const pipeline = [{ $group }, { $set: { texts: { $size: "$texts" } } }, { $sort: { _id: 1 } }];

    const [inMemory, onDisk] = [
      await things.aggregate(pipeline).explain(),
      await cramped.aggregate(pipeline).explain(),
    ];

    expect([inMemory.stages[0]!.hasSpilled, onDisk.stages[0]!.hasSpilled]).toEqual([
      undefined,
      true,
    ]);
    expect(await cramped.aggregate(pipeline, { exact: true }).toArray()).toStrictEqual(
      await things.aggregate(pipeline, { exact: true }).toArray(),
    );
    expect(onDisk.documentsReturned).toBe(7);
  }, LONG));

test("a group of plain fields takes documents in their pages, in the order of all others", () =>
  withThings(async ({ database, things, cramped }) => {
    // Every 900th is long, has an array on a path, or cannot be filtered by its bytes.
    const odd = [{ text: LONG }, { at: [{ x: 1 }] }, { n: Decimal128.fromString("7") }];
    await things.insertMany(
      Array.from({ length: 3000 }, (_, n) => ({
        _id: 100 + n,
        group: [n % 7, new Double(n % 7), `text ${n % 5}`, null, undefined, { n: n % 2 }][n % 6],
        at: n % 11 === 0 ? "nowhere" : { x: n / 10 },
        n,
        ...(n % 900 === 500 && odd[Math.floor(n / 900)]),
      })),
    );
    const fields = { all: { $push: "$n" }, sum: { $sum: "$at.x" }, last: { $last: "$at.x" } };
    const read = vi.spyOn(PipelineRun.prototype, "read");
    const compare = async (from: typeof things, first: object[], _id: string): Promise<number> => {
      const run = (...stages: object[]): Promise<unknown[]> =>
        from
          .aggregate([...first, ...stages, { $group: { _id, ...fields, count: { $count: {} } } }], {
            exact: true,
          })
          .toArray();
      const expected = await run({ $unset: "other" });
      read.mockClear();
      expect(new Set(await run())).toStrictEqual(new Set(expected));
      return read.mock.calls.length;
    };

    expect(await compare(things, [], "$group")).toBeLessThan(2000);
    expect(await compare(things, [{ $match: { n: { $gt: 5 } } }], "$group")).toBeLessThan(2500);
    for (const stage of [{ $skip: 9 }, { $limit: 200 }, { $sort: { n: -1 } }])
      await compare(things, [stage], "$group");
    const byNumber = [{ $group: { _id: "$n", ...fields } }, { $sort: { _id: 1 } }];
    expect((await cramped.aggregate(byNumber).explain()).stages[0]!.hasSpilled).toBe(true);
    expect(await cramped.aggregate(byNumber).toArray()).toEqual(
      await things.aggregate(byNumber).toArray(),
    );
    await database.transaction(async (transaction) => {
      const own = transaction.collection("things") as never as typeof things;
      await own.updateOne({ _id: 150 }, { $set: { group: "own" } });
      await compare(own, [], "$group");
    });
    await expect(
      things.aggregate([{ $group: { _id: null, all: { $concatArrays: "$n" } } }]).toArray(),
    ).rejects.toMatchObject({ details: { mongoCode: 14 } });
    read.mockRestore();
  }));

test("a join uses an index, a table if that fits, and else scans", () =>
  withThings(async ({ things, cramped }) => {
    const end = [{ $project: { text: 1 } }];
    const byFields = { localField: "_id", foreignField: "group", pipeline: end };
    const byVariable = {
      let: { n: "$_id" },
      pipeline: [{ $match: { $expr: { $eq: ["$$n", "$group"] } } }, ...end],
    };
    const seen: string[] = [];
    const look = async (collection: typeof things): Promise<void> => {
      for (const form of [byFields, byVariable]) {
        const pipeline = [
          { $skip: 6 },
          { $limit: 2 },
          { $lookup: { from: "things", as: "of", ...form } },
        ];
        const found = await collection.aggregate<{ of: unknown[] }>(pipeline).toArray();
        const { stages } = await collection.aggregate(pipeline).explain();
        seen.push(`${stages[0]!.method} ${found.map(({ of }) => of.length).join()}`);
      }
    };

    await look(things);
    await look(cramped);
    await things.createIndex({ group: 1 });
    await look(cramped);

    expect(seen).toEqual(
      ["hash", "hash", "scan", "scan", "index", "index"].map((method) => `${method} 14,0`),
    );
  }, LONG));

test("leading stages become the query, and a count reads no documents", () =>
  withThings(async ({ things }) => {
    await things.createIndex({ group: 1 });
    const paged = [
      { $sort: { group: -1 } },
      { $match: { group: { $lt: 3 } } },
      { $project: { group: 1 } },
      { $skip: 1 },
      { $limit: 2 },
    ];
    const counted = [
      { $match: { group: 1 } },
      { $skip: 2 },
      { $group: { _id: 1, n: { $sum: 1 } } },
    ];

    const { query, stages } = await things.aggregate(paged).explain();

    expect(query).toMatchObject({
      plan: { type: "index", sortsDocuments: false },
      documentsReturned: 2,
    });
    expect(stages).toEqual([{ name: "$project", documentsReturned: 2 }]);
    expect((await things.aggregate(counted).explain()).stages[0]!.method).toBe("count");
    expect(await things.aggregate(counted).toArray()).toEqual([{ _id: 1, n: 13 }]);
    expect(
      await things.aggregate([{ $limit: 2 }, { $skip: 2 }, { $count: "n" }]).toArray(),
    ).toEqual([]);
  }));

test("what cannot go to disk is refused at its bound", () =>
  withThings(async ({ things, cramped }) => {
    const all = {
      $lookup: {
        from: "things",
        pipeline: [1, 2, 3, 4, 5].map(() => ({ $unionWith: "things" })),
        as: "all",
      },
    };
    const sorts = Object.fromEntries(
      Array.from({ length: 40 }, (_, at) => [`f${at}`, [{ $sort: { a: 1 } }]]),
    );
    const refused = [
      [cramped, [{ $group: { _id: null, texts: { $push: "$text" } } }]],
      [cramped, [{ $setWindowFields: { output: { n: { $sum: 1 } } } }]],
      [cramped, [{ $facet: { all: [] } }]],
      [things, [all]],
      [things, [{ $project: { _id: 1 } }, { $facet: sorts }]],
      [things, [{ $limit: 1 }, ...Array.from({ length: 60 }, () => ({ $facet: { a: [] } }))]],
      [things, Array.from({ length: 1001 }, () => ({ $skip: 0 }))],
    ] as const;

    const codes = [];
    for (const [collection, pipeline] of refused)
      codes.push(
        await collection
          .aggregate(pipeline)
          .toArray()
          .catch(({ code }) => code),
      );

    expect(codes.join(" ")).toBe(
      "MEMORY_LIMIT MEMORY_LIMIT MEMORY_LIMIT QUERY_RESULT_TOO_LARGE QUERY_TOO_LARGE CODEC_TOO_DEEP QUERY_TOO_LARGE",
    );
    expect(
      await things.aggregate([{ $limit: 1 }, all, { $unwind: "$all" }, { $count: "n" }]).first(),
    ).toEqual({ n: 600 });
  }, LONG));

test("a cursor streams, and one that is left gives back what it holds", () =>
  withThings(async ({ things, memory }) => {
    const endless = Array.from({ length: 9 }, () => [
      { $set: { a: { $range: [0, 100] } } },
      { $unwind: "$a" },
    ]).flat();

    for await (const document of things.aggregate([
      { $unset: "text" },
      { $sort: { group: -1 } },
      ...endless,
    ])) {
      expect([document, memory.usedBytes > 0]).toEqual([{ _id: 6, group: 6, a: 0 }, true]);
      break;
    }
  }));

test("$bucketAuto keeps zeros together, which no granularity rounds up", () =>
  withThings(async ({ things }) => {
    const $bucketAuto = { groupBy: "$n", buckets: 5, granularity: "POWERSOF2" };
    const zeros = { $set: { n: { $max: [0, { $subtract: ["$_id", 98] }] } } };

    expect(await things.aggregate([zeros, { $bucketAuto }]).toArray()).toEqual([
      { _id: { min: 0, max: 0.5 }, count: 99 },
      { _id: { min: 0.5, max: 2 }, count: 1 },
    ]);
  }));

test("a step tells what its query holds of the documents, whatever it gives of them", () =>
  withThings(async ({ executor }) => {
    const projection = { _id: 1 };
    const pipeline = [{ $unset: "text" }];

    for (const found of [
      await executor.execute({ type: "find", collection: "things", query: { projection } }, {}),
      await executor.execute(aggregateRequest("things", { pipeline }) as AggregateRequest, {}),
    ]) {
      const { heldBytes } = await found.next(1, MB).finally(() => found.close());
      expect(heldBytes).toBeGreaterThan(LONG.length);
    }
  }, LONG));

test("a pipeline ends when it is given up or out of time, and has then written nothing", () =>
  withThings(async ({ database, executor, things, slowDown }) => {
    const pipeline = [
      { $set: { a: { $range: [0, 100] } } },
      { $unwind: "$a" },
      { $facet: { a: [{ $count: "n" }] } },
    ];
    const found = await executor.execute(
      aggregateRequest("things", { pipeline }) as AggregateRequest,
      {},
    );
    const canceled = new CancelSource();

    const step = found.next(1, MB).catch(({ code }) => code);
    await found.close();
    const writing = executor.execute(
      aggregateRequest("things", { pipeline: [...pipeline, { $out: "things" }] }),
      canceled,
    );
    canceled.cancel();

    expect(await step).toBe("CANCELED");
    await expect(writing).rejects.toMatchObject({
      code: "CANCELED",
      outcome: "none",
      retryable: true,
    });
    expect(await database.collection("things").count()).toBe(100);
    slowDown();
    await expect(things.aggregate(pipeline, { maxTimeMS: 200 }).toArray()).rejects.toMatchObject({
      code: "QUERY_TIME_LIMIT",
    });
  }));

test("a pipeline reaches only the collections that its request lists", () =>
  withThings(async ({ executor }) => {
    const join = { from: "secret", localField: "a", foreignField: "a", as: "a" };
    const graph = {
      from: "secret",
      startWith: 1,
      connectFromField: "a",
      connectToField: "a",
      as: "a",
    };
    const stages = [
      { $lookup: join },
      { $graphLookup: graph },
      { $unionWith: "secret" },
      { $unionWith: { coll: "secret" } },
    ];
    const nested = stages.map((stage) => ({
      $facet: { a: [{ $lookup: { from: "things", pipeline: [stage], as: "a" } }] },
    }));
    const codeOf = async (request: ReturnType<typeof aggregateRequest>): Promise<unknown> => {
      const answer = Promise.resolve(executor.execute(request, {}));
      return answer
        .then(async (found) => typeof found === "object" && found.next(1, MB))
        .catch(({ code }) => code);
    };
    const out = aggregateRequest("things", { pipeline: [{ $out: "secret" }] });

    for (const stage of [...stages, ...nested]) {
      const request = aggregateRequest("things", { pipeline: [stage] });
      expect([request.reads, await codeOf({ ...request, reads: [] })]).toEqual([
        ["secret"],
        "PROTOCOL_BAD_REQUEST",
      ]);
    }
    expect(await codeOf({ ...out, type: "aggregate" })).toBe("PROTOCOL_BAD_REQUEST");
    expect(await codeOf({ ...out, type: "aggregateInto", into: "things" })).toBe(
      "PROTOCOL_BAD_REQUEST",
    );
  }));

test("a pipeline without a collection begins with $documents, and can give its results ObjectIds", () =>
  withThings(async ({ database, executor }) => {
    const aggregation: Aggregation = {
      pipeline: [{ $documents: [{ a: 1 }] }, { $merge: "made" }],
      makesObjectIds: true,
    };

    await executor.execute(aggregateRequest("", aggregation), {});
    const refused = executor.execute(aggregateRequest("", { pipeline: [{ $out: "made" }] }), {});

    await expect(refused).rejects.toMatchObject({ details: { mongoCode: 73 } });
    expect(await database.collection("made").find().toArray()).toEqual([
      { _id: expect.any(ObjectId), a: 1 },
    ]);
  }));

test("a sample has different documents, and another one each time, also in a sub-pipeline", () =>
  withThings(async ({ things }) => {
    const $lookup = {
      from: "things",
      pipeline: [{ $sample: { size: 10 } }, { $project: { _id: 1 } }],
      as: "drawn",
    };

    const found = await things
      .aggregate<{ drawn: DocumentObject[] }>([{ $limit: 2 }, { $lookup }])
      .toArray();

    const [first, second] = found.map(({ drawn }) => new Set(drawn.map(({ _id }) => _id)));
    expect([first!.size, second!.size]).toEqual([10, 10]);
    expect(first).not.toEqual(second);
  }));

test("a nested $lookup without variables of its own follows those of the outer $lookup", () =>
  withThings(async ({ things }) => {
    const own = { $match: { $expr: { $eq: ["$_id", "$$id"] } } };
    const inner = { $lookup: { from: "things", pipeline: [own], as: "inner" } };
    const pipeline = [{ $limit: 1 }, inner];
    const $lookup = { from: "things", let: { id: "$_id" }, pipeline, as: "outer" };

    const found = await things.aggregate([{ $limit: 2 }, { $lookup }]).toArray();

    expect(found).toMatchObject([0, 1].map((_id) => ({ _id, outer: [{ inner: [{ _id }] }] })));
  }));

test("$densify steps through months from the day that it has reached, and makes documents only as they are read", () =>
  withThings(async ({ things }) => {
    const $documents = [{ at: new Date("2021-01-31") }, { at: new Date("2021-04-01") }];
    const monthly = { field: "at", range: { step: 1, unit: "month", bounds: "full" } };
    const endless = { field: "at", range: { step: 0.5, bounds: [2 ** 60 + 0.5, 2 ** 61 + 0.5] } };

    const found = await things
      .aggregate<{ at: Date }>([{ $documents }, { $densify: monthly }])
      .toArray();
    const first = await things
      .aggregate([{ $densify: endless }, { $skip: 100 }, { $limit: 1 }])
      .toArray();

    expect(found.map(({ at }) => at.toISOString().slice(5, 10))).toEqual([
      "01-31",
      "02-28",
      "03-28",
      "04-01",
    ]);
    expect(first).toEqual([{ at: 2 ** 60 }]);
  }));

test("$sampleRate keeps about its share of the documents", () =>
  withThings(async ({ things }) => {
    const counts = await Promise.all(
      [0, 0.5, 1].map(($sampleRate) => things.count({ $sampleRate })),
    );

    expect(counts).toEqual([0, expect.toSatisfy((count: number) => count > 20 && count < 80), 100]);
  }));

test.each([
  [{ $count: "a.b" }, 40_160],
  [{ $unwind: 1 }, 15_981],
  [{ $sort: { a: "up" } }, 15_974],
  [{ $project: { a: 0, b: "$b" } }, 31_310],
  [{ $project: { a: 1, "a.b": 1 } }, 31_249],
  [{ $set: { a: "$" } }, 16_872],
  [{ $set: { a: "$b." } }, 40_353],
  [{ $set: { a: { $map: { input: [] } } } }, 16_882],
  [{ $set: { a: { $trim: 1 } } }, 50_696],
  [{ $set: { a: { $year: [] } } }, 40_536],
  [{ $set: { a: { $setEquals: [[], "$text"] } } }, 17_044],
  [{ $set: { a: { $setEquals: [[], 1] } } }, 5_887_502],
  [{ $set: { a: { $arrayToObject: [[["a"]]] } } }, 40_397],
  [{ $set: { a: { $regexMatch: { input: "", regex: "(" } } } }, 51_111],
  [{ $group: { _id: { a: 1 } } }, 17_390],
  [{ $bucket: { groupBy: "$a", boundaries: [0, 1], output: { _id: { $sum: 1 } } } }, 15_948],
  [{ $facet: { a: [{ $out: "b" }] } }, 40_600],
  [{ $lookup: { from: "b", pipeline: null, as: "c" } }, 14],
  [{ $merge: { into: "b", on: ["_id", "_id"] } }, 31_465],
  [{ $merge: { into: "b", let: { new: 1 }, whenMatched: [] } }, 51_273],
  [{ $match: { $jsonSchema: { title: 1 } } }, 14],
  [{ $fill: { output: { a: { method: "linear" } } } }, 605_001],
  [{ $densify: { field: "text", range: { step: 1, bounds: "full" } } }, 5_733_201],
])("%j is refused with MongoDB's number", (stage, mongoCode) =>
  withThings(async ({ things }) => {
    await expect(things.aggregate([stage]).toArray()).rejects.toMatchObject({
      details: { mongoCode },
    });
  }),
);

test("a direction in a hint may be a double", () =>
  withThings(async ({ things }) => {
    const hint = { $natural: new Double(-1) } as never;

    expect(await things.aggregate([{ $limit: 1 }], { hint }).first()).toMatchObject({ _id: 99 });
  }));

test("a pipeline of as many stages as are allowed does not overflow the stack", () =>
  withThings(async ({ things }) => {
    const stages = Array.from({ length: 499 }, () => [{ $match: {} }, { $set: { a: 1 } }]).flat();

    const found = await things.aggregate([{ $limit: 1 }, ...stages, { $count: "n" }]).toArray();

    expect(found).toEqual([{ n: 1 }]);
  }));

test.each<[object, string]>([
  [{ _id: 1 }, '{"_id":100}'],
  [{ _id: 0 }, '{"b":{"c":1,"d":2},"a":3}'],
  [{ a: 1, "b.d": 1 }, '{"_id":100,"b":{"d":2},"a":3}'],
  [{ _id: 0, a: true, b: { c: 1 } }, '{"b":{"c":1},"a":3}'],
  [{ a: 1, e: "$b.c" }, '{"_id":100,"a":3,"e":1}'],
  [{ b: 0 }, '{"_id":100,"a":3}'],
])("$project %j has the members that it needs, in their order", ($project, expected) =>
  withThings(async ({ things }) => {
    await things.insert({ _id: 100, b: { c: 1, d: 2 }, a: 3 });

    const found = await things.aggregate([{ $match: { _id: 100 } }, { $project }]).first();

    expect(JSON.stringify(found)).toBe(expected);
  }),
);
