import { type Collection } from "@kvs/protocol";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { openDatabase } from "../src/index.ts";

const READ_MS = 2;
const COUNT = 1000;
const OPTIONS = { memoryBytes: 16 << 20, segmentBytes: 1 << 20 };

interface Order {
  _id: string;
  n: number;
  code: string;
  notes: string;
}

/** Orders in the order of `n` are scattered over the collection, and over the index of `code`. */
function orders(from: number, count: number): Order[] {
  return Array.from({ length: count }, (_, at) => {
    const n = from + at;
    const code = `${(n * 4099) % 10_007}`.padEnd(400, "c");
    return { _id: `${(n * 7919) % 10_007}`, n, code, notes: "x".repeat(2000) };
  });
}

/**
 * Fills a collection, opens it again on a slow disk, and runs `body`. Returns the reads of the page
 * file, and the average number of them that were under way.
 */
async function measure(
  body: (collection: Collection<Order>) => Promise<unknown>,
): Promise<{ reads: number; depth: number }> {
  const simulation = new Simulation({ seed: 1, knobs: { buggify: false } });
  let reads = 0;
  let result = { reads: 0, depth: 0 };
  const host = simulation.addHost("host", {
    onDiskCall: ({ operation, path }) => {
      if (operation === "readAt" && path.endsWith("pages.kvs")) reads++;
      return undefined;
    },
  });
  host.start(async (environment) => {
    const first = await openDatabase(environment, "data", OPTIONS);
    await first.collection("orders").createIndex({ n: 1 });
    await first.collection("orders").createIndex({ code: 1 }, { unique: true });
    for (let from = 0; from < COUNT; from += 50)
      await first.collection<Order>("orders").insertMany(orders(from, 50));
    await first.close();
    const database = await openDatabase(environment, "data", OPTIONS);
    const collection = database.collection<Order>("orders");
    await collection.findOne({ n: -1 });
    host.configureDisk({ latencyMinMicros: READ_MS * 1000 });
    reads = 0;
    const startMs = environment.clock.monotonicMs();
    await body(collection);
    result = { reads, depth: (reads * READ_MS) / (environment.clock.monotonicMs() - startMs) };
    await database.close();
  });
  await simulation.run({ untilMs: 600_000 });
  return result;
}

const SOME = orders(0, 300);

test.each([
  { name: "a range of an index", filter: { n: { $lt: 300 } }, hint: { n: 1 } },
  { name: "$in of ids", filter: { _id: { $in: SOME.map(({ _id }) => _id) } }, hint: { _id: 1 } },
  {
    name: "$in of keys",
    filter: { code: { $in: SOME.map(({ code }) => code) } },
    hint: { code: 1 },
  },
] as const)("a query by $name reads its documents together", async ({ filter, hint }) => {
  const { depth } = await measure(async (collection) => {
    expect(await collection.find({ filter, hint }).toArray()).toHaveLength(300);
  });

  expect(depth).toBeGreaterThan(4);
});

test("a query with a small limit reads few pages", async () => {
  const { reads } = await measure((collection) =>
    collection.find({ filter: { n: { $gte: 500 } }, limit: 2, sort: { n: 1 } }).toArray(),
  );

  expect(reads).toBeGreaterThan(0);
  expect(reads).toBeLessThanOrEqual(10);
});

test("insertMany reads the pages of its ids and unique keys together", async () => {
  const { depth } = await measure((collection) => collection.insertMany(orders(COUNT, 200)));

  expect(depth).toBeGreaterThan(4);
});

test("a list of updates by id reads its documents together", async () => {
  const updates = SOME.map(({ _id }) => ({
    updateOne: { filter: { _id }, update: { $set: { notes: "" } } },
  }));

  const { depth } = await measure((collection) => collection.bulkWrite(updates));

  expect(depth).toBeGreaterThan(4);
});
