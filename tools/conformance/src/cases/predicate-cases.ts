import assert from "node:assert/strict";
import { type Random, createRandom, isKvsError } from "@kvs/env";
import { type Collection, type Database, type Transaction } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";

/** `shelf` has an index, and `color` has none. */
interface Item {
  readonly _id: number;
  readonly shelf: number;
  readonly color: number;
  readonly stock: number;
}

type Items = Pick<
  Collection<Item>,
  "find" | "count" | "aggregate" | "updateMany" | "deleteMany" | "updateOne"
>;

/** Ways to ask for the items of a filter, all of which a change of such an item must invalidate. */
const QUERIES: Readonly<Record<string, (items: Items, filter: object) => Promise<unknown>>> = {
  find: (items, filter) => items.find({ filter }).toArray(),
  count: (items, filter) => items.count(filter),
  update: (items, filter) => items.updateMany(filter, { $inc: { stock: 1 } }),
  delete: (items, filter) => items.deleteMany(filter),
  pipeline: (items, filter) =>
    items
      .aggregate([{ $match: filter }, { $group: { _id: 0, all: { $sum: "$stock" } } }])
      .toArray(),
};

/** What a serializable transaction's filters conflict with. */
export const PREDICATE_CASES: readonly ConformanceCase[] = [
  {
    name: "a serializable query conflicts only with writes of documents that its filter matches",
    async run(database) {
      const items = await itemsIn(database, 20);
      for (const filter of [{ color: 7 }, { shelf: 1, color: 7 }]) {
        for (const [name, query] of Object.entries(QUERIES)) {
          const outcomeAfter = (color: number): Promise<string> =>
            outcomeOf(database, async (tx) => {
              await query(tx.collection<Item>("items"), filter);
              await items.insert({ _id: 100, shelf: 1, color: 0, stock: 0 });
              await items.updateMany({ shelf: 1 }, { $inc: { stock: 1 } });
              await items.updateOne({ _id: 100 }, { $set: { color } });
            }).finally(() => items.deleteMany({ _id: 100 }));
          const outcomes = [await outcomeAfter(8), await outcomeAfter(7)];
          assert.deepEqual(outcomes, ["committed", "TXN_CONFLICT"], name);
        }
      }
    },
  },
  {
    name: "a write conflicts with a filter that is random, throws for it, or would take long on it",
    async run(database) {
      const items = (await itemsIn(database, 3)) as unknown as Collection<object>;
      const outcomeAfter = (filter: object, fields: object): Promise<string> =>
        outcomeOf(database, async (tx) => {
          await tx.collection("items").count(filter);
          await items.insert({ _id: 100, ...fields });
        }).finally(() => items.deleteMany({ _id: 100 }));
      const inverse = { $expr: { $gt: [{ $divide: [1, "$stock"] }, 5] } };
      assert.equal(await outcomeAfter(inverse, { stock: 1 }), "committed");
      assert.equal(await outcomeAfter(inverse, { stock: 0 }), "TXN_CONFLICT");
      assert.equal(
        await outcomeAfter({ $expr: { $lt: [{ $rand: {} }, 1e-9] } }, {}),
        "TXN_CONFLICT",
      );
      assert.equal(await outcomeAfter({ color: 7 }, { text: "x".repeat(40_000) }), "TXN_CONFLICT");
    },
  },
  {
    name: "a join is validated with the values of each document that it has joined",
    async run(database) {
      const items = await itemsIn(database, 3);
      await database.collection<object>("wishes").insertMany([{ color: 7 }, { color: 8 }]);
      const pipeline = [{ $match: { $expr: { $eq: [{ $abs: "$color" }, "$$wanted"] } } }];
      const join = { from: "items", let: { wanted: "$color" }, pipeline, as: "found" };
      for (const color of [7, 8]) {
        const outcome = await outcomeOf(database, async (tx) => {
          await tx
            .collection("wishes")
            .aggregate([{ $lookup: join }])
            .toArray();
          await items.insert({ _id: 100 + color, shelf: 0, color, stock: 0 });
        });
        assert.equal(outcome, "TXN_CONFLICT");
      }
    },
  },
  {
    name: "concurrent transactions with random filters see what they would see one after the other",
    async run(database) {
      const items = await itemsIn(database, ITEM_COUNT);
      let model: Item[] = await items.find({ sort: { _id: 1 } }).toArray();
      const history: Committed[] = [];
      const callers = [1, 2, 3, 4, 5, 6].map(async (seed) => {
        const random = createRandom(seed);
        for (let round = 0; round < 30; round++) await runRandom(database, random, history);
      });
      await Promise.all(callers);
      // A transaction that wrote nothing has the version that it read, so it follows the writer of that version.
      history.sort((a, b) => a.version - b.version || Number(b.hasWritten) - Number(a.hasWritten));
      for (const { steps } of history) {
        for (const { step, answer } of steps) {
          const [expected, next] = step.inModel(model);
          assert.deepEqual(answer, expected, step.text);
          model = next;
        }
      }
      assert.deepEqual(await items.find({ sort: { _id: 1 } }).toArray(), model);
      assert.ok(history.length > 30, `only ${history.length} transactions were committed`);
    },
  },
];

async function itemsIn(database: Database, count: number): Promise<Collection<Item>> {
  const items = database.collection<Item>("items");
  await items.createIndex("shelf");
  await items.insertMany(
    Array.from({ length: count }, (_, _id) => ({ _id, shelf: _id % 5, color: _id % 6, stock: 1 })),
  );
  return items;
}

/** Runs a body in a transaction that also writes a key, and tells how its commit ends. */
export async function outcomeOf(
  database: Database,
  body: (tx: Transaction) => Promise<void>,
): Promise<string> {
  await using tx = await database.begin();
  await body(tx);
  await tx.put("own", 1);
  return await tx.commit().then(
    () => "committed",
    ({ code }: { code: string }) => code,
  );
}

const ITEM_COUNT = 24;

/** One call of a transaction, and the same on a list of items that is sorted by `_id`. */
interface Step {
  readonly text: string;
  readonly isWrite: boolean;
  /** A write answers with the number of documents that it has changed. */
  run(items: Items): Promise<unknown>;
  inModel(items: Item[]): readonly [answer: unknown, items: Item[]];
}

interface Committed {
  readonly version: number;
  readonly hasWritten: boolean;
  readonly steps: readonly { readonly step: Step; readonly answer: unknown }[];
}

async function runRandom(database: Database, random: Random, history: Committed[]): Promise<void> {
  const reads = Array.from({ length: random.below(3) }, () => drawRead(random));
  const drawn = [...reads, drawWrite(random), ...(random.chance(0.3) ? [drawRead(random)] : [])];
  await using tx = await database.begin({
    mode: random.chance(0.3) ? "optimistic" : "pessimistic",
  });
  try {
    const steps = [];
    for (const step of drawn)
      steps.push({ step, answer: await step.run(tx.collection<Item>("items")) });
    const hasWritten = steps.some(({ step, answer }) => step.isWrite && answer !== 0);
    history.push({ version: (await tx.commit()).version, hasWritten, steps });
  } catch (error) {
    if (!isKvsError(error) || !error.retryable || error.outcome !== "none") throw error;
  }
}

function drawFilter(random: Random): readonly [filter: object, test: (item: Item) => boolean] {
  const [shelf, color] = [random.below(5), random.below(6)];
  const filters: ReturnType<typeof drawFilter>[] = [
    [{ color }, (item) => item.color === color],
    [{ shelf, color }, (item) => item.shelf === shelf && item.color === color],
    [{ shelf: { $gte: shelf }, color }, (item) => item.shelf >= shelf && item.color === color],
    [{ shelf }, (item) => item.shelf === shelf],
    [
      { $expr: { $eq: [{ $add: ["$shelf", "$color"] }, color] } },
      (item) => item.shelf + item.color === color,
    ],
  ];
  return filters[random.below(filters.length)]!;
}

function drawRead(random: Random): Step {
  const [filter, test] = drawFilter(random);
  const limit = [1, 100][random.below(2)]!;
  const total = [{ $match: filter }, { $group: { _id: 0, all: { $sum: "$stock" } } }];
  const reads: Pick<Step, "run" | "inModel">[] = [
    {
      run: (items) => items.find({ filter, sort: { _id: 1 }, limit }).toArray(),
      inModel: (items) => [items.filter(test).slice(0, limit), items],
    },
    { run: (items) => items.count(filter), inModel: (items) => [items.filter(test).length, items] },
    {
      run: async (items) => (await items.aggregate(total).toArray())[0]?.["all"] ?? 0,
      inModel: (items) => [items.filter(test).reduce((sum, { stock }) => sum + stock, 0), items],
    },
  ];
  const at = random.below(reads.length);
  return { ...reads[at]!, text: `read ${at} of ${JSON.stringify(filter)}`, isWrite: false };
}

function drawWrite(random: Random): Step {
  const [filter, test] = drawFilter(random);
  const _id = random.below(ITEM_COUNT);
  const place = { shelf: random.below(5), color: random.below(6) };
  const $set = random.chance(0.5) ? { color: place.color } : { shelf: place.shelf };
  const change = { $set, $inc: { stock: 1 } };
  const changed = (item: Item): Item => ({ ...item, ...$set, stock: item.stock + 1 });
  const upsert: Pick<Step, "run" | "inModel"> = {
    run: async (items) => {
      const $setOnInsert = "color" in $set ? { shelf: place.shelf } : { color: place.color };
      await items.updateOne({ _id }, { ...change, $setOnInsert }, { upsert: true });
      return 1;
    },
    inModel: (items) => {
      const old = items.find((item) => item._id === _id) ?? { _id, ...place, stock: 0 };
      const others = items.filter((item) => item !== old);
      return [1, [...others, changed(old)].toSorted((a, b) => a._id - b._id)];
    },
  };
  const update: typeof upsert = {
    run: async (items) => (await items.updateMany(filter, change)).modifiedCount,
    inModel: (items) => [
      items.filter(test).length,
      items.map((item) => (test(item) ? changed(item) : item)),
    ],
  };
  const remove: typeof upsert = {
    run: async (items) => (await items.deleteMany(filter)).deletedCount,
    inModel: (items) => [items.filter(test).length, items.filter((item) => !test(item))],
  };
  const at = random.below(10);
  const write = [update, update, remove][at] ?? upsert;
  return { ...write, text: `write ${at} of ${JSON.stringify([filter, _id, $set])}`, isWrite: true };
}
