/** Generated pipelines give the same results whether or not they are rewritten, and whether or not indexes serve them. */
import { inspect } from "node:util";
import { type DocumentObject, encodeDocument } from "@kvs/codec";
import { type Random, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { type Collection, type HostedDatabase, type IndexOrder } from "@kvs/protocol";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../../../tools/toolchain/seeds.ts";
import { rewriteStages } from "../../../src/execution/aggregate/rewrite-stages.ts";
import { givenStages } from "../../../src/execution/aggregate/stage.ts";
import { newStorage, withDatabase } from "../../fixture.ts";
import { Generated } from "../../plans/generated.ts";

/** It changes no document, and nothing moves past it. */
const BARRIER = { $redact: "$$KEEP" };
const PATHS = ["a", "b", "c", "a", "b", "a.x", "a.y", "a.x.y", "a.0", "_id"];
const IGNORING_CASE = { locale: "en", strength: 2 };

type Things = Collection<DocumentObject>;
type Fields = readonly (readonly [string, IndexOrder])[];

function rewritten(pipeline: readonly object[]): object[] {
  const stages = rewriteStages(givenStages(pipeline as never, "pipeline"));
  return stages.map(({ name, operand }) => ({ [name]: operand }));
}

const LOOKUP = { $lookup: { from: "b", localField: "b", foreignField: "_id", as: "of" } };
const [SORT, SKIP, LIMIT] = [{ $sort: { a: 1 } }, { $skip: 2 }, { $limit: 3 }];
const KEEPING = { $unwind: { path: "$of", preserveNullAndEmptyArrays: true } };
const GROUP = { $group: { _id: { k: "$a" }, n: { $sum: 1 } } };
const FAILING = { $expr: { $divide: [1, "$a"] } };

test.each<[string, object[], object[]]>([
  [
    "each condition moves as far as its paths allow",
    [{ $set: { b: 1 } }, LOOKUP, { $match: { a: 1, b: 2, "of.c": 3 } }],
    [
      { $match: { a: 1 } },
      { $set: { b: 1 } },
      { $match: { b: 2 } },
      LOOKUP,
      { $match: { "of.c": 3 } },
    ],
  ],
  [
    "filters and sorts follow a renamed field",
    [
      { $project: { id: "$_id" } },
      { $match: { $expr: { $gt: ["$id", 1] } } },
      { $sort: { "id.n": -1 } },
      LIMIT,
    ],
    [
      { $match: { $expr: { $gt: ["$_id", 1] } } },
      { $sort: { "_id.n": -1 } },
      LIMIT,
      { $project: { id: "$_id" } },
    ],
  ],
  [
    "a filter passes the exclusion of a neighbouring path",
    [{ $unset: "a.secret" }, { $match: { "a.name": 1, "a.secret": 2 } }],
    [{ $match: { "a.name": 1 } }, { $unset: "a.secret" }, { $match: { "a.secret": 2 } }],
  ],
  [
    "a condition that can fail or is random stays",
    [LOOKUP, { $match: { b: 1, ...FAILING, $sampleRate: 0.5 } }],
    [{ $match: { b: 1 } }, LOOKUP, { $match: { ...FAILING, $sampleRate: 0.5 } }],
  ],
  ["no filter passes a cut", [SKIP, { $match: { a: 1 } }], [SKIP, { $match: { a: 1 } }]],
  [
    "a filter enters a union",
    [{ $unionWith: "b" }, { $match: { a: 1 } }],
    [{ $match: { a: 1 } }, { $unionWith: { coll: "b", pipeline: [{ $match: { a: 1 } }] } }],
  ],
  [
    "a comparison of the key of a group passes it",
    [
      GROUP,
      { $match: { "_id.k": { $in: [1, null], $gte: 0 }, n: 2 } },
      { $match: { "_id.k": { $type: "int" } } },
    ],
    [
      { $match: { a: { $in: [1, null], $gte: 0 } } },
      GROUP,
      { $match: { n: 2 } },
      { $match: { "_id.k": { $type: "int" } } },
    ],
  ],
  [
    "a condition on the unwound results of a join enters it",
    [LOOKUP, { $unwind: "$of" }, { $match: { "of.c": 3, a: 1 } }],
    [
      { $match: { a: 1 } },
      { $lookup: { ...LOOKUP.$lookup, pipeline: [{ $match: { c: 3 } }] } },
      { $unwind: "$of" },
    ],
  ],
  ["a page passes a join", [LOOKUP, SORT, SKIP, LIMIT], [SORT, SKIP, LIMIT, LOOKUP]],
  ["a sort without a limit stays", [{ $unset: "b" }, SORT], [{ $unset: "b" }, SORT]],
  [
    "an $unwind that drops nothing lets a sort and a second limit pass",
    [LOOKUP, KEEPING, SORT, SKIP, LIMIT],
    [SORT, { $limit: 5 }, LOOKUP, KEEPING, SKIP, LIMIT],
  ],
  [
    "any other $unwind lets only the sort pass",
    [LOOKUP, { $unwind: "$of" }, SORT, LIMIT],
    [SORT, LOOKUP, { $unwind: "$of" }, LIMIT],
  ],
])("%s", (_, pipeline, expected) => {
  expect(rewritten(pipeline)).toEqual(expected);
});

/** The collections `things`, which has indexes, and `plain`, which has the same documents and none. */
class Twins {
  readonly indexes: Fields[] = [];
  readonly random: Random;
  readonly generated: Generated;
  readonly things: Things;
  readonly plain: Things;
  readonly #seed: number;

  constructor(database: HostedDatabase, seed: number) {
    this.#seed = seed;
    this.random = createRandom(seed);
    this.generated = new Generated(this.random);
    this.things = database.collection("things");
    this.plain = database.collection("plain");
  }

  async fill(count: number): Promise<void> {
    const documents = Array.from({ length: count }, (_, at) => this.generated.document(at));
    await Promise.all([this.things.insertMany(documents), this.plain.insertMany(documents)]);
    while (this.indexes.length < 4) {
      const { fields, options } = this.generated.index();
      if (await this.things.createIndex(fields, options).catch(() => false))
        this.indexes.push(fields);
    }
  }

  /** A stage that a rule of rewriting concerns. */
  stage(): object {
    const { random } = this;
    const [path, other] = [pick(random, PATHS), pick(random, PATHS.slice(0, 5))];
    const match = (): object => ({ $match: this.generated.filter([path, other]) });
    const unwind = { path: `$${path}`, preserveNullAndEmptyArrays: random.chance(0.5) };
    return pick(random, [
      match(),
      match(),
      match(),
      { $sort: { [path]: pick(random, [1, -1]) } },
      { $skip: random.below(5) },
      { $set: { [path]: pick(random, [1, `$${pick(random, PATHS)}`, "$$REMOVE"]) } },
      { $set: { [other]: `$${path}` } },
      { $unset: path },
      { $project: { [path]: pick(random, [0, 1, 1, `$${other}`]) } },
      { $project: { a: { x: 1 }, b: pick(random, [1, "$a", "$c"]), _id: random.below(2) } },
      { $unwind: random.chance(0.2) ? { ...unwind, includeArrayIndex: other } : unwind },
      { $lookup: { from: "plain", localField: other, foreignField: "_id", as: path } },
      { $unionWith: { coll: "plain", pipeline: [{ $skip: 20 }] } },
    ]);
  }

  /** The fields of an index or a part of them, forwards or backwards, and then `_id`: an order without ties. */
  sortStage(fields: Fields): { $sort: object } {
    const sign = pick(this.random, [1, -1]);
    const some = fields
      .slice(this.random.below(2))
      .map(([path, order]) => [path, order === -1 ? -sign : sign]);
    return { $sort: { ...Object.fromEntries(some), _id: sign } };
  }

  /** Fails unless the pipeline gives what the reference gives. Where the reference fails, any outcome passes. */
  async compare(
    from: Things,
    pipeline: object[],
    reference: object[],
    isOrdered = true,
  ): Promise<void> {
    const options = {
      exact: true,
      ...(this.random.chance(0.15) && { collation: IGNORING_CASE }),
    } as const;
    const run = async (collection: Things, stages: object[]): Promise<string[]> => {
      const found = await collection.aggregate(stages, options).toArray();
      const encoded = found.map((each) => Buffer.from(encodeDocument(each)).toString("hex"));
      return isOrdered ? encoded : encoded.toSorted();
    };
    const expected = await run(this.plain, reference).catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
    });
    if (expected === undefined) return;
    const facts = inspect(
      { seed: this.#seed, pipeline, options, indexes: this.indexes },
      { depth: 20, maxStringLength: 12 },
    );
    expect(await run(from, pipeline).catch(String), facts).toEqual(expected);
  }
}

function asWritten(pipeline: readonly object[]): object[] {
  return pipeline.flatMap((stage) => [BARRIER, stage]);
}

async function forEachSeed(
  documents: number,
  body: (twins: Twins) => Promise<void>,
): Promise<void> {
  for (const seed of seeds(fixtureSize(1, 3))) {
    await withDatabase(newStorage(), async (database) => {
      const twins = new Twins(database, seed);
      await twins.fill(documents);
      await body(twins);
    });
  }
}

test(
  "a rewritten pipeline gives what it gives as it was written, in the same order",
  () =>
    forEachSeed(25, async (twins) => {
      for (let round = 0; round < 25; round++) {
        const pipeline = Array.from({ length: 1 + twins.random.below(3) }, () => twins.stage());
        const path = pick(twins.random, PATHS);
        const page = [{ $sort: { [path]: -1 } }, { $skip: 1 }, { $limit: 4 }].filter(() =>
          twins.random.chance(0.8),
        );
        pipeline.push(...(round % 3 === 0 ? page : [{ $match: twins.generated.filter([path]) }]));
        await twins.compare(twins.plain, pipeline, asWritten(pipeline));
      }
    }),
  0,
);

test(
  "a filter behind a group or an unwound join keeps what it keeps where it was written",
  () =>
    forEachSeed(25, async (twins) => {
      const { random, generated } = twins;
      for (let round = 0; round < 10; round++) {
        const [field, paths] = [
          pick(random, ["$a", "$b", "$a.x"]),
          round % 2 === 0 ? ["_id", "_id.k"] : ["of.a", "of.a.x", "of"],
        ];
        const $group = {
          _id: pick(random, [field, { k: field }, { k: field, l: "$c" }]),
          all: { $push: "$_id" },
        };
        const $lookup = { from: "plain", localField: "c", foreignField: "c", as: "of" };
        const $unwind = { path: "$of", preserveNullAndEmptyArrays: random.chance(0.2) };
        const pipeline = [
          ...(round % 2 === 0 ? [{ $group }] : [{ $limit: 6 }, { $lookup }, { $unwind }]),
          { $match: generated.filter(paths) },
        ];
        await twins.compare(twins.plain, pipeline, asWritten(pipeline));
      }
    }),
  0,
);

test(
  "a filter with $expr, a long $or and a sort find through indexes what a scan finds",
  () =>
    forEachSeed(40, async (twins) => {
      for (let round = 0; round < 30; round++) {
        const fields = pick(twins.random, twins.indexes);
        const paths = fields.map(([path]) => path);
        const branch = (at: number): object => ({
          [paths[0]!]: at % 9,
          [paths.at(-1)!]: at % 8,
          c: { $ne: at },
        });
        const $match =
          round % 20 === 0
            ? { $or: Array.from({ length: 70 }, (_, at) => branch(at)) }
            : twins.generated.filter(paths);
        const page = [
          twins.sortStage(fields),
          { $skip: twins.random.below(8) },
          { $limit: 1 + twins.random.below(20) },
        ];
        const pipeline =
          round % 2 === 0 ? [{ $match }] : [...(round % 4 === 1 ? [{ $match }] : []), ...page];
        await twins.compare(twins.things, pipeline, asWritten(pipeline), round % 2 === 1);
      }
    }),
  0,
);

test(
  "a join finds through indexes and tables what it finds by a scan for each document",
  () =>
    forEachSeed(25, async (twins) => {
      for (let round = 0; round < 4; round++) {
        const { random } = twins;
        const fields = pick(random, twins.indexes);
        const paths = fields.map(([path]) => path);
        const filter = { $match: twins.generated.filter(paths, ["$$v", "$$v", "$$w"]) };
        const equality = { $match: { $expr: { $eq: [`$${paths[0]}`, "$$v"] } } };
        const byFields = round % 2 === 0 && {
          localField: pick(random, PATHS),
          foreignField: paths[0],
        };
        const stages = [
          ...(random.chance(0.4) ? [{ $set: { [pick(random, ["a", "b"])]: "$c" } }] : []),
          ...(random.chance(0.5) ? [filter] : []),
          ...(byFields ? [] : [equality]),
          twins.sortStage(fields),
          pick(random, [{ $limit: 2 }, { $skip: 1 }, { $count: "n" }]),
        ];
        const join = { ...byFields, let: { v: `$${pick(random, PATHS)}`, w: "$b" }, as: "found" };
        const scanning = asWritten([...(byFields ? [{ $_join: paths[0] }] : []), ...stages]);
        const reference = [{ $lookup: { ...join, from: "plain", pipeline: scanning } }];
        for (const from of ["things", "plain"])
          await twins.compare(
            twins.plain,
            [{ $lookup: { ...join, from, pipeline: stages } }],
            reference,
          );
      }
    }),
  0,
);

test(
  "the first and the last of each group are the same whether or not an index seeks them",
  () =>
    forEachSeed(120, async (twins) => {
      for (let round = 0; round < 10; round++) {
        const { random } = twins;
        const fields = pick(random, twins.indexes);
        const paths = fields.map(([path]) => path);
        const $match = pick(random, [
          {},
          {},
          { [pick(random, paths)]: pick(random, [1, { $gte: 1 }, { $in: [null, 0, "a"] }]) },
        ]);
        const [first, last] = [{ first: { $first: "$$ROOT" } }, { last: { $last: "$_id" } }];
        const path = `$${pick(random, [paths[0], ...paths])}`;
        const $group = {
          _id: pick(random, [path, { path }]),
          ...pick(random, [first, last, { ...first, ...last }]),
        };
        const { $sort: sortBy } = twins.sortStage(fields);
        const ends = {
          _id: path,
          end: { [pick(random, ["$top", "$bottom"])]: { sortBy, output: "$_id" } },
        };
        const [sorted, unsorted] = [
          [{ $match }, { $sort: sortBy }, { $group }],
          [{ $match }, { $group: ends }, { $unset: "_id" }],
        ];
        await twins.compare(twins.things, sorted, asWritten(sorted));
        await twins.compare(twins.things, unsorted, asWritten(unsorted), false);
      }
    }),
  0,
);
