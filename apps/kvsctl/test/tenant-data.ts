/** A database with every kind of data, writers that change all of it, and a way to compare two databases. */
import { decodeExact, decodeKey, encodeDocument, toHex } from "@kvs/codec/internal";
import {
  type Database,
  type HostedDatabase,
  encodeCatalogOptions,
  hostedExecutor,
  migrate,
} from "@kvs/protocol/internal";

const HOUR_MS = 3_600_000;
const SEATS = ["a", "b", "c"];
const RULES = {
  let: { banned: { from: "texts", match: { user: "$$user.sub" }, field: "n" } },
  read: { n: { $nin: "$$banned", $ne: 5n } },
};

type Any = Record<string, unknown>;

export async function fillDatabase(db: Database): Promise<void> {
  const at = (name: string) => db.collection<Any, unknown>(name);
  await db.kv.batch(
    Array.from({ length: 1200 }, (_, n) => ({ type: "put", key: ["n", n], value: { n } })),
  );
  await db.kv.put("expiring", 1, { ttlMs: HOUR_MS });
  await at("orders").insertMany(Array.from({ length: 1200 }, (_, n) => ({ _id: n, n })));
  // A Map keeps a numeric name in its place, and the document breaks the rules that follow.
  await at("orders").insert(
    new Map<string, unknown>([
      ["_id", { a: 1n }],
      ["b", 1],
      ["2", 2],
    ]) as never,
  );
  await at("orders").createIndex(
    [
      ["n", 1],
      ["2", -1],
    ],
    { unique: true, name: "mixed" },
  );
  await at("orders").createIndex({ paid: 1 }, { expireAfterSeconds: 86_400, hidden: true });
  await db.changeCollection("orders", { validator: { n: { $type: "number" } } });
  await at("orders").setSchema({ required: ["n"] });
  await at("orders").setRules(RULES);
  await db.createCollection("names", { collation: { locale: "en", strength: 2 } });
  await at("names").insert({ _id: "Ann", text: "red fox", place: [1, 2], vector: [1, 0] });
  await at("names").createIndex({ text: 1 }, { collation: { locale: "simple" } });
  await at("names").createIndex({ place: "2dsphere" });
  await at("texts").insert({ text: "red fox", vector: [1, 0] });
  await at("texts").createIndex({ text: "text" });
  await at("texts").createIndex({ text: "search" }, { language: "english" });
  await at("texts").createIndex({ vector: "vector" }, { dimensions: 2 });
  await at("texts").createIndex({ "$**": 1 });
  await db.createCollection("empty");
  await db.createCollection("messages", { insertionOrder: true });
  await at("messages").insertMany(["m", "z", "a"].map((_id) => ({ _id })));
  await db.createCollection("log", { capped: true, size: 100_000, max: 20 });
  const timeseries = { timeField: "at", metaField: "sensor", granularity: "minutes" } as const;
  await db.createCollection("points", { timeseries, expireAfterSeconds: 86_400 });
  await at("points").insertMany([1, 1].map((_id) => ({ _id, at: new Date(), sensor: "twin" })));
  await at("points").createIndex({ sensor: 1 });
  await at("seats").insertMany(SEATS.map((_id, seat) => ({ _id, seat })));
  await at("seats").createIndex({ seat: 1 }, { unique: true });
  const seats = { schema: { required: ["seat"] }, validator: { seat: { $gte: 0 } }, rules: RULES };
  await migrate(db, { collections: { seats }, migrations: [{ name: "seats" }] });
  const options = encodeCatalogOptions({ viewOn: "orders", pipeline: [{ $match: { n: 1 } }] });
  const view = { type: "createCollection", collection: "view", options } as const;
  await hostedExecutor(db as HostedDatabase).execute(view, {});
}

/** Each is the write number `n` of a writer. Only one writer may use `messages`, whose order would otherwise be open. */
export const WRITES: readonly ((db: Database, n: number) => Promise<unknown>)[] = [
  (db, n) => db.kv.put(["short", n % 7], n, n % 2 === 0 ? { ttlMs: HOUR_MS } : {}),
  (db, n) => db.kv.delete(["n", n]),
  (db, n) => db.collection("orders").updateOne({ n: n % 9 }, { $inc: { count: 1 } }),
  (db, n) => db.collection("orders").deleteOne({ n: 100 + n }),
  (db, n) => db.collection("log").insertMany([{ n }, { n }]),
  async (db, n) => {
    const [messages, _id] = [db.collection("messages"), String(n % 5)];
    if (!(await messages.delete(_id))) await messages.insert({ _id });
    await messages.updateOne({ _id: "m" }, { $set: { n } });
  },
  (db, n) => db.collection("points").insert({ at: new Date(), sensor: n % 3, n }),
  (db, n) =>
    n % 2 === 0
      ? db.collection("points").updateOne({ sensor: 0 }, { $inc: { n: 1 } })
      : db.collection("points").deleteOne({ sensor: 1 }),
  (db, n) =>
    db.transaction(async (transaction) => {
      const seats = transaction.collection("seats");
      await seats.updateMany({}, { $inc: { seat: 10 } });
      for (const [at, _id] of SEATS.entries())
        await seats.updateOne({ _id }, { $set: { seat: (at + n) % SEATS.length } });
    }),
];

/** All that a reader can tell of a database, but for versions and ids of collections. */
export async function contentsOf(db: Database): Promise<Record<string, unknown>> {
  const contents: Record<string, unknown> = { keys: await keysOf(db) };
  for (const { name, options, declared, rules } of await db.collections()) {
    const collection = db.collection(name);
    const found = options.viewOn ? [] : await collection.find({}, { exact: true }).toArray();
    const documents = found.map((each) => toHex(encodeDocument(each as never)));
    contents[name] = {
      options,
      declared,
      rules,
      documents: options.timeseries ? documents.toSorted() : documents,
      indexes: options.viewOn ? [] : await collection.indexes(),
      schema: options.viewOn ?? (await collection.schema()),
    };
  }
  return contents;
}

/** Each key with its value, and the hours until it expires. */
async function keysOf(db: Database): Promise<unknown[]> {
  const executor = hostedExecutor(db as HostedDatabase);
  const steps = await executor.execute({ type: "dump", part: "keys" }, {});
  const keys: unknown[] = [];
  for (let isEnd = false; !isEnd;) {
    const step = await steps.next(1000, 1 << 20);
    for (const { key, value, number } of step.items)
      if (key)
        keys.push([decodeKey(key), decodeExact(value!), number && Math.ceil(number / HOUR_MS)]);
    isEnd = step.isEnd;
  }
  return keys;
}
