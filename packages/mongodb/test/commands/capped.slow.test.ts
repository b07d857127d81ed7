import { type Document, Long } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { RawClient } from "../raw-client.ts";
import { startGateway } from "../world.ts";

const world = await startGateway({ isReplicated: true });
const client = await world.connect();
const db = client.db("app");
afterAll(() => world.close());

const IDS = ["m", "z", "a"];
const named = (name: string) => db.collection<{ _id: string | number; n?: number }>(name);
const idsOf = async (name: string, options = {}): Promise<unknown[]> =>
  (await named(name).find({}, options).toArray()).map(({ _id }) => _id);
const optionsOf = async (name: string): Promise<Document | undefined> =>
  (await db.listCollections({ name }, { nameOnly: false }).next())?.options;

test.each<[string, (name: string) => Promise<unknown>]>([
  ["create", (name) => db.createCollection(name)],
  ["an insert", async () => undefined],
  ["an index", (name) => named(name).createIndex({ n: 1 })],
  [
    "an upsert",
    (name) => named(name).updateOne({ _id: "m" }, { $set: { n: 1 } }, { upsert: true }),
  ],
  [
    "a pipeline",
    (name) => db.aggregate([{ $documents: [{ _id: "m" }] }, { $out: name }]).toArray(),
  ],
  [
    "a transaction",
    (name) =>
      client.withSession(async (session) => {
        session.startTransaction();
        await named(name).findOne({}, { session });
        await named(name).insertOne({ _id: "m" }, { session });
        await client.db("other").collection("new").insertOne({}, { session });
        await client.db("other").collection("new").insertOne({}, { session });
        await session.commitTransaction();
      }),
  ],
])(
  "a collection that %s creates has insertion order, and lists no option",
  async (name, create) => {
    await create(name);
    await named(name).deleteMany({});

    for (const _id of IDS) await named(name).insertOne({ _id });

    expect(await idsOf(name)).toEqual(IDS);
    expect(await idsOf(name, { sort: { $natural: -1 } })).toEqual(IDS.toReversed());
    expect(await optionsOf(name)).toEqual({});
    await db.createCollection(name);
  },
);

test("a collection without insertion order refuses $natural as a sort or a backward hint", async () => {
  await using plain = await startGateway({ gateway: { insertionOrder: false } });
  const messages = (await plain.connect()).db("app").collection<{ _id: string }>("messages");
  await messages.insertMany(IDS.map((_id) => ({ _id })));
  const backward = { $natural: -1 } as const;
  const refusal = { code: 2, message: expect.stringContaining("must keep insertion order") };

  await expect(messages.findOne({}, { sort: { $natural: 1 } })).rejects.toMatchObject(refusal);
  await expect(messages.findOne({}, { sort: backward })).rejects.toMatchObject(refusal);
  await expect(messages.findOne({}, { hint: backward })).rejects.toMatchObject(refusal);
  await expect(messages.deleteOne({}, { hint: backward })).rejects.toMatchObject(refusal);
  await expect(messages.aggregate([], { hint: backward }).next()).rejects.toMatchObject(refusal);
  expect(await messages.findOne({}, { hint: { $natural: 1 } })).toEqual({ _id: "a" });
});

test("the natural order of a clustered collection is that of its ids", async () => {
  await db.createCollection("by-id", { clusteredIndex: { key: { _id: 1 }, unique: true } });

  await named("by-id").insertMany(IDS.map((_id) => ({ _id })));

  expect(await idsOf("by-id", { sort: { $natural: -1 } })).toEqual(["z", "m", "a"]);
});

test("an index that races with drops recreates its collection with insertion order", async () => {
  for (let round = 0; round < 10; round++) {
    await named("raced").insertOne({ _id: 0 });

    await Promise.allSettled([named("raced").createIndex({ n: 1 }), named("raced").drop()]);
    await named("raced").deleteMany({});
    await named("raced").insertMany(IDS.map((_id) => ({ _id })));

    expect(await idsOf("raced")).toEqual(IDS);
    await named("raced").drop();
  }
});

test("a transaction creates a collection in its second database", async () => {
  await named("first").insertOne({ _id: 1 });
  const second = client.db("second").collection<{ _id: string }>("new");

  await client.withSession(async (session) => {
    session.startTransaction();
    await named("first").insertOne({ _id: 2 }, { session });
    await second.insertMany(
      IDS.map((_id) => ({ _id })),
      { session },
    );
    await session.commitTransaction();
  });

  expect(await second.find().toArray()).toEqual(IDS.map((_id) => ({ _id })));
});

test("a capped collection tells its limits, and collMod changes them", async () => {
  await db.createCollection("log", { capped: true, size: 1000.7, max: 0 });
  expect(await optionsOf("log")).toEqual({ capped: true, size: 1000, max: 2 ** 31 - 1 });

  await db.command({ collMod: "log", cappedSize: 500, cappedMax: 2 });
  await named("log").insertMany(IDS.map((_id) => ({ _id })));

  const stats = await db.command({ collStats: "log" });
  expect(stats).toMatchObject({ capped: true, max: 2, maxSize: 500, count: 2, nindexes: 1 });
  expect(await idsOf("log")).toEqual(["z", "a"]);
  expect(await db.command({ validate: "log" })).toMatchObject({ valid: true });
});

test("cloneCollectionAsCapped keeps the newest documents and the validator", async () => {
  const validator = { n: null };
  await db.createCollection("source", { validator });
  await named("source").insertMany([3, 1, 2].map((_id) => ({ _id })));
  const clone = (cloneCollectionAsCapped: string): Promise<unknown> =>
    db.command({ cloneCollectionAsCapped, toCollection: "clone", size: 30 });

  await clone("source");

  expect(await idsOf("clone")).toEqual([1, 2]);
  expect(await optionsOf("clone")).toEqual({ capped: true, size: 30, validator });
  await expect(clone("source")).rejects.toMatchObject({ codeName: "NamespaceExists" });
  await expect(clone("absent")).rejects.toMatchObject({ codeName: "NamespaceNotFound" });
});

const VALIDATION = {
  validator: { n: null },
  validationLevel: "moderate",
  validationAction: "warn",
};

// MongoDB 8.3 gives these answers too, except that its copy of a clustered collection is clustered.
test.each<[string, Document, Document, number[]]>([
  ["no options", {}, {}, [1, 2, 4, 5, 6]],
  ["a size", { capped: true, size: 4096 }, {}, [1, 2, 4, 5, 6]],
  ["a max", { capped: true, size: 4096, max: 3 }, { max: 3 }, [4, 5, 6]],
  ["a validator", VALIDATION, VALIDATION, [1, 2, 4, 5, 6]],
  [
    "a collation",
    { collation: { locale: "en", strength: 2 } },
    { collation: expect.objectContaining({ locale: "en", strength: 2 }) },
    [1, 2, 4, 5, 6],
  ],
  ["a clustered index", { clusteredIndex: { key: { _id: 1 }, unique: true } }, {}, [2, 3, 4, 5, 6]],
])(
  "the capped copy of a collection with %s has its own size, and the other options of its source",
  async (name, options, kept, ids) => {
    const toCollection = `copy of ${name}`;
    await db.createCollection(name, options);
    await named(name).insertMany([3, 1, 2].map((_id) => ({ _id })));
    await named(name).createIndex({ n: 1 });
    const before = [await optionsOf(name), await idsOf(name)];

    await db.command({ cloneCollectionAsCapped: name, toCollection, size: 70 });
    await named(toCollection).insertMany([4, 5, 6].map((_id) => ({ _id })));

    expect(await optionsOf(toCollection)).toEqual({ capped: true, size: 70, ...kept });
    expect(await idsOf(toCollection)).toEqual(ids);
    expect(await named(toCollection).indexes()).toMatchObject([{ name: "_id_" }]);
    expect([await optionsOf(name), await idsOf(name)]).toEqual(before);
  },
);

/** The options of a tailable `find`. With `isFiltered`, it asks for the documents with odd ids. */
const TAILS = [0, 1, 3].flatMap((skip) =>
  [0, 1, 3].flatMap((limit) =>
    [2, 100].flatMap((batchSize) =>
      [false, true].map((isFiltered) => ({ skip, limit, batchSize, isFiltered })),
    ),
  ),
);

test.for([[12], [0, 12], [1, 1, 2, 8]].map((arrivals) => ({ arrivals })))(
  "tailable cursors give what skip and limit select from documents that arrive as $arrivals",
  async ({ arrivals }) => {
    const name = `tailed ${arrivals.join()}`;
    await db.createCollection(name, { capped: true, size: 4096 });
    const raw = await RawClient.at(world);
    const tails = TAILS.map((options) => ({
      options,
      id: undefined as unknown,
      seen: [] as number[],
    }));
    const readOn = async (tail: (typeof tails)[number]): Promise<void> => {
      const { isFiltered, ...options } = tail.options;
      const { batchSize } = options;
      const filter = isFiltered ? { _id: { $mod: [2, 1] } } : {};
      for (let isDry = false; !isDry && tail.id !== 0;) {
        const command =
          tail.id === undefined
            ? { find: name, filter, tailable: true, ...options }
            : { getMore: Long.fromValue(tail.id as number), collection: name, batchSize };
        const { cursor } = await raw.ask({ ...command, $db: "app" });
        const batch = (cursor.firstBatch ?? cursor.nextBatch) as { _id: number }[];
        expect(batch.length).toBeLessThanOrEqual(batchSize);
        tail.seen.push(...batch.map(({ _id }) => _id));
        tail.id = cursor.id;
        isDry = batch.length === 0;
      }
    };
    const inserted: number[] = [];

    for (const count of arrivals) {
      const ids = Array.from({ length: count }, (_, at) => 100 - inserted.length - at);
      if (count > 0) await named(name).insertMany(ids.map((_id) => ({ _id })));
      inserted.push(...ids);

      for (const tail of tails) {
        await readOn(tail);

        const { skip, limit, isFiltered } = tail.options;
        const matching = inserted.filter((id) => !isFiltered || id % 2 === 1);
        const expected = matching.slice(skip, limit === 0 ? undefined : skip + limit);
        const isEnded = limit > 0 && expected.length === limit;
        expect([tail.seen, tail.id === 0], JSON.stringify(tail.options)).toEqual([
          expected,
          isEnded,
        ]);
      }
    }
  },
);

test("a tailable cursor waits for later documents, and fails when it is overtaken", async () => {
  await db.createCollection("queue", { capped: true, size: 1000, max: 2 });
  const queue = named("queue");
  await queue.insertMany([{ _id: 2 }, { _id: 1 }]);
  const waiting = queue.find({}, { tailable: true, awaitData: true, maxAwaitTimeMS: 600_000 });
  const polling = queue.find({}, { tailable: true, skip: 1 });
  expect([await waiting.next(), await waiting.next()]).toEqual([{ _id: 2 }, { _id: 1 }]);
  expect([await polling.tryNext(), await polling.tryNext()]).toEqual([{ _id: 1 }, null]);

  const next = waiting.next();
  await queue.insertOne({ _id: 0 });
  expect(await next).toEqual({ _id: 0 });
  await queue.insertMany([{ _id: 3 }, { _id: 4 }]);

  await expect(polling.tryNext()).rejects.toMatchObject({ codeName: "CappedPositionLost" });
  await queue.drop();
  await expect(waiting.next()).rejects.toMatchObject({ codeName: "QueryPlanKilled" });
  expect(await queue.find({}, { tailable: true }).toArray()).toEqual([]);
});
