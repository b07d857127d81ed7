/** Live queries of random shapes are compared with fresh ones, while random writes change their collection. */
import { type DocumentObject, Double } from "@kvs/codec";
import { type Random, createRandom, pick, sleep } from "@kvs/env";
import { type FindQuery, type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";
import { Reader } from "./reader.ts";

const SEEDS = Array.from({ length: 4 * Number(process.env["TEST_SEEDS"] ?? 1) }, (_, at) => at + 1);
const ID_COUNT = 70;
const CASELESS = { locale: "en", strength: 2 };
const INDEXES = [
  { a: 1 },
  { b: -1, s: 1 },
  { a: 1, b: 1 },
  { tags: 1, b: 1 },
  { "o.x": 1 },
] as const;

function idOf(random: Random): string | number {
  const number = random.below(ID_COUNT);
  return number % 3 === 0 ? number : `d${number}`;
}

function fieldsOf(random: Random): DocumentObject {
  const fields = {
    a: pick(random, [0, 1, 2, new Double(1), 2n, "1", null]),
    b: random.below(6),
    s: pick(random, ["x", "X", "y", "Y", "z"]),
    tags: pick(random, [["p"], ["p", "q"], ["q", "r"], [], "p"]),
    o: pick(random, [{ x: 1 }, { x: 2 }, [{ x: 1 }, { x: 3 }], 5]),
    pad: random.chance(0.01) ? "w".repeat(40_000) : random.below(3),
  };
  return Object.fromEntries(Object.entries(fields).filter(() => random.chance(0.9)));
}

function filterOf(random: Random): object {
  const b = random.below(6);
  return pick<object>(random, [
    {},
    {},
    { a: 1 },
    { a: null },
    { a: { $in: [0, 2] } },
    { a: 2, b: { $gte: b } },
    { b: { $lt: b } },
    { b, s: "x" },
    { s: { $in: ["x", "Y"] } },
    { s: /^[xy]/ },
    { tags: "p" },
    { tags: { $gt: "p" } },
    { "o.x": 1 },
    { "tags.0": "q" },
    { _id: idOf(random) },
    { _id: { $gt: "d3" } },
    { $or: [{ a: 0 }, { b }] },
    { $expr: { $gt: ["$b", "$pad"] } },
  ]);
}

/** A hint keeps the plan, and with it the order of ties, from changing with the estimates. */
function queryOf(random: Random, indexes: readonly object[]): FindQuery {
  const sort = pick<object | undefined>(random, [
    undefined,
    { b: 1 },
    { b: -1 },
    { s: 1 },
    { a: -1, b: -1 },
    { b: 1, s: -1 },
    { tags: 1 },
  ]);
  const hint = pick<object | undefined>(random, [undefined, { $natural: -1 }, ...indexes]);
  const hasOnePlan = hint !== undefined || indexes.length === 0;
  return {
    filter: filterOf(random),
    sort: hasOnePlan ? sort : { ...sort, _id: pick(random, [1, -1]) },
    hint,
    skip: pick(random, [undefined, undefined, 2]),
    limit: pick(random, [undefined, 1, 3, 8]),
    projection: pick(random, [undefined, { b: 1 }, { _id: 0, s: 1 }, { pad: 0 }, { t: "$b" }]),
    collation: pick(random, [undefined, undefined, CASELESS]),
  } as FindQuery;
}

/** Each is one commit at most. */
async function write(database: HostedDatabase, random: Random): Promise<unknown> {
  const _id = idOf(random);
  const c = database.documents("c");
  const kind = random.below(20);
  if (kind < 8) return c.replaceOne({ _id }, fieldsOf(random), { upsert: true });
  if (kind < 12) return c.updateOne({ _id }, { $set: { b: random.below(6) } });
  if (kind < 14) return c.updateOne({ _id }, { $inc: { hidden: 1 } });
  if (kind < 16) return c.deleteOne({ _id });
  if (kind < 17) return c.deleteMany({ b: { $lte: random.below(4) } });
  const documents = Array.from({ length: 25 }, () => [idOf(random), fieldsOf(random)] as const);
  return database.transaction(async (transaction) => {
    for (const [id, fields] of documents)
      await transaction
        .collection<DocumentObject, unknown>("c")
        .replaceOne({ _id: id }, fields, { upsert: true });
  });
}

test.for(SEEDS)(
  "each result equals a fresh query at its version, seed %i",
  { timeout: 300_000 },
  async (seed) => {
    const random = createRandom(seed);
    await withDatabase(newStorage(seed), async (database, { environment }) => {
      const c = database.documents("c");
      await database.createCollection("c", {
        insertionOrder: seed % 2 === 0,
        ...(seed % 4 === 3 && { collation: CASELESS }),
      });
      const indexes = INDEXES.filter(() => seed % 4 !== 1 && random.chance(0.6));
      for (const index of indexes) await c.createIndex(index);
      const queries = Array.from({ length: 12 }, () => queryOf(random, indexes));
      const readers = queries.map((query) => new Reader(database, query));
      const fresh: { version: number; results: unknown[][] }[] = [];
      const readFresh = async (): Promise<void> => {
        const results = [];
        for (const query of queries) results.push(await c.find(query).toArray());
        fresh.push({ version: (await database.stats()).version, results });
      };
      await readFresh();

      const writer = { isDone: false };
      const reading = readers.map(async (reader, at) => {
        await sleep(environment.clock, at % 3 === 0 ? 0 : random.below(2000));
        while (!writer.isDone) await reader.poll(500);
        await reader.catchUp();
      });
      for (let round = 0; round < 40; round++) {
        await write(database, random);
        await readFresh();
        await sleep(environment.clock, pick(random, [0, 0, 100]));
      }
      writer.isDone = true;
      await Promise.all(reading);

      for (const [at, reader] of readers.entries()) {
        const query = queries[at];
        for (const { version, documents } of reader.seen) {
          const { results } = fresh.findLast((each) => each.version <= version)!;
          expect({ query, documents }).toEqual({ query, documents: results[at] });
        }
        const versions = reader.seen.map(({ version }) => version);
        expect(versions).toEqual(versions.toSorted((left, right) => left - right));
        expect(reader.documents).toEqual(fresh.at(-1)!.results[at]);
      }
    });
  },
);
