/** Compares the results of a `find` that has a `ResultSink` with those of one that has none. */
import { type Random, createRandom, pick } from "@kvs/env/internal";
import {
  type Executor,
  type FindQuery,
  type FoundDocument,
  type ResultSink,
  hostedExecutor,
  objectOf,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize, repeats, seeds } from "../../../../tools/toolchain/seeds.ts";
import { openDatabase } from "../../src/index.ts";
import { newStorage } from "../fixture.ts";

const COUNT = 2500;
const FILTERS = [
  {},
  { kind: 3 },
  { n: { $gte: 100 } },
  { n: { $lt: 900 }, kind: { $ne: 1 } },
  { _id: { $gte: "id 1" } },
  { _id: { $in: [1, 2, 3, "id 4", "id 5", "id 6"] } },
  { $or: [{ n: { $lt: 300 } }, { tags: 2 }] },
  { tags: { $gte: 1 } },
  { $expr: { $gt: [{ $strLenCP: { $toString: "$_id" } }, 3] } },
];
const PROJECTIONS = [
  undefined,
  { text: 0 },
  { n: 1, tags: { $slice: 1 } },
  { _id: 0, kind: 1 },
  { twice: { $add: ["$n", "$n"] } },
];

/** Ids are numbers or strings. Some documents are longer than a page, or too long for a sink. */
function thingsOf(random: Random): object[] {
  return Array.from({ length: COUNT }, (_, n) => {
    const id = (n * 7919) % COUNT;
    const length = random.chance(0.01) ? pick(random, [5000, 20_000, 70_000, 140_000]) : 20;
    const tags = [random.below(5), random.below(5)];
    const _id = random.chance(0.5) ? id : `id ${id}`;
    return { _id, n, kind: random.below(10), tags, text: "x".repeat(length) };
  });
}

function withThings(
  insertionOrder: boolean,
  body: (executor: Executor) => Promise<void>,
): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const database = await openDatabase(environment, "data");
    await database.createCollection("things", { insertionOrder });
    const things = database.collection<object, unknown>("things");
    await things.insertMany(thingsOf(createRandom(1)));
    await things.createIndex({ n: 1 });
    await things.createIndex({ tags: 1 });
    await body(hostedExecutor(database));
    await database.close();
  });
}

interface Reading {
  readonly documents: string[];
  /** The documents that the sink was given as a part of a longer array, such as the page cache. */
  inPlaceCount: number;
}

/** Reads all results in steps of random sizes. Without `declines` it has no sink. */
async function read(
  executor: Executor,
  query: FindQuery,
  random: Random,
  declines?: number,
): Promise<Reading> {
  const reading: Reading = { documents: [], inPlaceCount: 0 };
  const add = (found: FoundDocument): number =>
    reading.documents.push(JSON.stringify(objectOf(found)).replace(/x+/, (run) => `${run.length}`));
  const sink: ResultSink = {
    take(bytes, from, to, id) {
      if (random.chance(declines!)) return false;
      if (from > 0) reading.inPlaceCount++;
      return add({ id, data: bytes.slice(from, to) }) > 0;
    },
  };
  const results = declines === undefined ? undefined : sink;
  const batches = await executor.execute(
    { type: "find", collection: "things", query },
    { results },
  );
  for (let isEnd = false; !isEnd;) {
    const itemsMax = pick(random, [1, 7, 500, 500]);
    const before = reading.documents.length;
    const batch = await batches.next(itemsMax, pick(random, [2000, 1 << 20, 1 << 20]));
    for (const item of batch.items) add(item);
    expect(reading.documents.length - before).toBeLessThanOrEqual(itemsMax);
    isEnd = batch.isEnd;
  }
  return reading;
}

test.for([false, true])(
  "a find gives the same results in the same order with any sink (insertionOrder: %s)",
  (insertionOrder) =>
    withThings(insertionOrder, async (executor) => {
      for (const seed of seeds(1)) {
        const random = createRandom(seed);
        for (let round = 0; round < repeats(fixtureSize(18, 60)); round++) {
          const query = {
            filter: FILTERS[round % FILTERS.length],
            projection: pick(random, PROJECTIONS),
            ...pick(random, [{}, {}, {}, { sort: { n: -1 } }, { skip: 5 }]),
            limit: pick(random, [0, 0, 1, 2, 30, 700]),
          } as FindQuery;

          const plain = await read(executor, query, random);
          const sunk = await read(executor, query, random, pick(random, [0, 0, 0.01, 0.5]));

          expect(sunk.documents, `seed ${seed}: ${JSON.stringify(query)}`).toEqual(plain.documents);
        }
      }
    }),
);

test.for([false, true])(
  "a sink gets most results of a large find in place (insertionOrder: %s)",
  (insertionOrder) =>
    withThings(insertionOrder, async (executor) => {
      const { inPlaceCount } = await read(executor, {}, createRandom(1), 0);

      expect(inPlaceCount).toBeGreaterThan(COUNT / 2);
    }),
);
