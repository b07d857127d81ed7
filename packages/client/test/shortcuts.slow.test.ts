/** Gives the same seeded requests to an engine with all shortcuts and to one with none. A cluster gets them encoded. */
import { Double, ObjectId } from "@kvs/codec";
import {
  type Random,
  type ShortcutName,
  createRandom,
  isKvsError,
  pick,
  shortcutNames,
} from "@kvs/env/internal";
import { type Database } from "@kvs/protocol";
import { openDatabase } from "@kvs/query/engine";
import { expect, test } from "vitest";
import { repeats, seeds } from "../../../tools/toolchain/seeds.ts";
import { withReplicas } from "./replicated-world.ts";

const VALUES = [0, 1, 1.5, new Double(1), 2n, "", "a", "a\0", null, true, new Date(5), { x: 1 }];
const IDS = [
  ...Array.from({ length: 30 }, (_, n) => n),
  "a",
  "b",
  new ObjectId(new Uint8Array(12)),
];
const EXACT = { exact: true };
const ROUNDS = repeats(60);

/** Only a cluster has these. */
const NOT_TAKEN = { plain: ["blind-put", "batch-run"], encoded: [] };

function requestsOf(db: Database, random: Random): (() => Promise<unknown>)[] {
  const things = db.collection<object, unknown>("things");
  const value = (): unknown => (random.chance(0.1) ? [pick(random, VALUES)] : pick(random, VALUES));
  const byId = (): object => ({ _id: pick(random, IDS) });
  const byN = (): object => ({ n: random.below(40) });
  const filter = (): object => ({
    [pick(random, ["a", "b"])]: { [pick(random, ["$eq", "$ne", "$gt"])]: value() },
  });
  const change = (): object =>
    pick(random, [
      { $set: { a: value() } },
      { $inc: { b: 1 } },
      { $push: { lines: value() } },
      { $set: { b: value() }, $inc: { c: 0.5 } },
    ]);
  const some = (): object[] => {
    const first = random.below(300);
    return Array.from({ length: 12 }, (_, at) => ({
      _id: first + at,
      n: first + at,
      lines: [value(), "x".repeat(random.below(40))],
      a: value(),
      b: value(),
    }));
  };
  return [
    () => things.insertMany(some()),
    () => things.bulkWrite(some().map((document) => ({ insertOne: { document } }))),
    () => things.updateOne(byId(), change(), { upsert: true }),
    () => things.updateOne(byN(), change()),
    () => things.updateMany(filter(), change()),
    () => things.deleteOne(pick(random, [byId, byN])()),
    () => things.find({ filter: byN() }, EXACT).toArray(),
    () => things.find({ filter: filter(), sort: { _id: 1 } }, EXACT).toArray(),
    () => things.count(),
    () => things.countDocuments({}, { hint: "_id_" }),
    () => things.aggregate([{ $group: { _id: "$b", all: { $push: "$a" } } }], EXACT).toArray(),
    () => {
      const $lookup = { from: "things", localField: "b", foreignField: "_id", as: "of" };
      return things
        .aggregate([{ $sort: { _id: 1 } }, { $limit: 20 }, { $lookup }], EXACT)
        .toArray();
    },
    () =>
      Promise.all(
        [1, 2, 3].map(() => things.updateOne({ _id: "hot" }, { $inc: { c: 1 } }, { upsert: true })),
      ),
    // Calls that are not awaited take effect in their order.
    () =>
      Promise.all([
        things.insertMany([{ _id: "passing", c: 1 }], { ordered: true }),
        things.updateOne({ _id: "passing" }, { $inc: { c: 1 } }),
        things.findOneAndDelete({ _id: "passing" }),
      ]),
    () => Promise.all(IDS.map((_, n) => db.kv.put(`key ${n}`, value()))).then(() => "written"),
    () =>
      db.transaction(async (tx) => {
        await tx.put(`key ${random.below(40)}`, value());
      }),
  ];
}

async function play(
  db: Database,
  random: Random,
  sleep: (ms: number) => Promise<void>,
): Promise<unknown[]> {
  const things = db.collection<object, unknown>("things");
  const points = db.collection("points");
  await db.createCollection("points", { timeseries: { timeField: "at" } });
  await points.insertMany(
    Array.from({ length: 600 }, (_, _id) => ({
      _id,
      at: new Date(_id),
      n: random.below(9),
    })) as object[],
  );
  await things.insertMany(
    Array.from({ length: 300 }, (_, n) => ({
      _id: -1 - n,
      n: -1 - n,
      a: pick(random, VALUES),
      text: "x".repeat(200),
    })),
  );
  await things.insertMany(IDS.map((_id, n) => ({ _id, n })));
  await things.createIndex({ n: 1 });
  await things.createIndex({ a: -1, n: 1 });
  const requests = requestsOf(db, random);
  const outcomes: unknown[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    // Each kind comes three times, so that it also meets what the first has left in caches.
    const request =
      round < 3 * requests.length ? requests[round % requests.length]! : pick(random, requests);
    outcomes.push(await request().catch(refusalOf));
  }
  await sleep(3000); // of virtual time, in which the points are packed
  outcomes.push(
    await points.aggregate([{ $group: { _id: null, sum: { $sum: "$n" } } }], EXACT).toArray(),
  );
  outcomes.push(await scanInInsertionOrder(db, random));
  for (const hint of ["_id_", "n_1", "a_-1_n_1"])
    outcomes.push(await things.find({ hint }, EXACT).toArray());
  return [...outcomes, (await db.kv.scan().toArray()).map(({ key, value }) => [key, value])];
}

async function scanInInsertionOrder(db: Database, random: Random): Promise<unknown[]> {
  const messages = db.collection<object, unknown>("messages");
  await db.createCollection("messages", { insertionOrder: true });
  await messages.insertMany(
    Array.from({ length: 400 }, (_, n) => ({ _id: (n * 7) % 400, n, room: random.below(9) })),
  );
  const counts = [{ $group: { _id: "$room", count: { $sum: 1 } } }, { $sort: { _id: 1 } }];
  return [
    await messages.find({ filter: { room: 1 } }).toArray(),
    await messages.find({ sort: { room: 1 }, limit: 60 }).toArray(),
    await messages.aggregate(counts).toArray(),
  ];
}

function refusalOf(error: unknown): string {
  if (!isKvsError(error)) throw error;
  return error.message;
}

async function run(
  form: keyof typeof NOT_TAKEN,
  seed: number,
  shortcutsOff: readonly ShortcutName[],
): Promise<{ outcomes: unknown[]; taken: string[] }> {
  const played = { outcomes: [] as unknown[], taken: [] as string[] };
  await withReplicas({ seed, knobs: { buggify: false, shortcutsOff } }, async (world) => {
    const counts = (): Record<string, number> => world.simulation.hooks.probes();
    await world.leader();
    await world.sleep(1000);
    const before = shortcutsOff.length === 0 ? counts() : {};
    const db = await (form === "plain" ? openDatabase(world.environment, "data") : world.connect());
    played.outcomes = await play(db, createRandom(seed), world.sleep);
    played.taken = shortcutNames().filter(
      (name) => counts()[`shortcut.${name}`] !== before[`shortcut.${name}`],
    );
    await db.close();
  });
  return played;
}

test.each(seeds(1).flatMap((seed) => [["plain", seed] as const, ["encoded", seed] as const]))(
  "%s requests have the same answers, errors and documents without shortcuts, seed %i",
  async (form, seed) => {
    const on = await run(form, seed, []);
    const off = await run(form, seed, shortcutNames());

    expect(on.outcomes).toStrictEqual(off.outcomes);
    expect(shortcutNames().filter((name) => !on.taken.includes(name))).toEqual(NOT_TAKEN[form]);
    expect(off.taken).toEqual([]);
  },
);
