/** What is stored for a tenant, as docs/operating/tenants.md lists it. apps/kvsctl/test/tenants.slow.test.ts has what needs a gateway. */
import { type Collection } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { type AccessWorld, THREE, codeOf, withAccess } from "./access-world.ts";

const QUOTA_BYTES: number = 1 << 20;
const TEXT = "x".repeat(100_000);

async function tenant(world: AccessWorld, storageBytes = QUOTA_BYTES): Promise<ConnectedDatabase> {
  await world.root.tenants().create("acme", { password: "acme", quotas: { storageBytes } });
  return logIn(world);
}

function logIn(world: AccessWorld): Promise<ConnectedDatabase> {
  return world.connect({ user: "acme", password: "acme" }, "acme");
}

async function stored(world: AccessWorld): Promise<number> {
  return (await world.root.tenants().get("acme")).storageBytes;
}

/** Texts of distinct words, of about 1000 bytes each. */
function articles(count: number): { text: string; at: Date }[] {
  const word = (at: number): string => at.toString(36).padStart(9, "w");
  return Array.from({ length: count }, (_, n) => ({
    text: Array.from({ length: 100 }, (__, at) => word(100 * n + at)).join(" "),
    at: new Date(n),
  }));
}

type Store = (
  db: ConnectedDatabase,
  items: Collection<Record<string, unknown>>,
) => Promise<unknown>;

/** Each stores at least 5 KB beside the 10 KB of `items`. */
const KINDS: readonly (readonly [string, Store])[] = [
  ["keys", (db) => db.kv.put("k", TEXT)],
  [
    "documents, as the chunks of GridFS",
    (db) => db.collection("fs.chunks").insertOne({ data: new Uint8Array(60_000) }),
  ],
  ["entries of indexes", (_, items) => items.createIndex({ text: "text" })],
  ["packed indexes", (_, items) => items.createIndex({ text: "search" })],
  [
    "schemas and options",
    (db) => db.createCollection("c", { validator: { a: TEXT.slice(40_000) } }),
  ],
  [
    "points of a time series",
    async (db) => {
      await db.createCollection("series", { timeseries: { timeField: "at" } });
      await db.collection("series").insertMany(articles(10));
    },
  ],
];

test.each(KINDS)("the storage of a tenant counts its %s", (_, store) =>
  withAccess({}, async (world) => {
    const db = await tenant(world, 10 * QUOTA_BYTES);
    await db.collection("items").insertMany(articles(10));
    const before = await stored(world);

    await store(db, db.collection("items"));

    expect((await stored(world)) - before).toBeGreaterThan(5000);
  }),
);

test("stored answers count until their client has acknowledged them, also for the next leader", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const db = await tenant(world);
    const visit = (client: ConnectedDatabase): Promise<unknown> =>
      client.collection("carts").findOneAndUpdate({}, { $inc: { visits: 1 } });
    await db.collection("carts").insertOne({ text: TEXT });

    for (let left = 20; left > 0; left--) await visit(db);
    expect(Math.round((await stored(world)) / TEXT.length)).toBe(2);

    for (let left = 3; left > 0; left--) await visit(await logIn(world));
    await world.restart(await world.leader());
    expect(Math.round((await stored(world)) / TEXT.length)).toBe(5);

    await world.root.tenants().drop("acme");
    await tenant(world);
    expect(await stored(world)).toBe(0);
  }));

test("the files of a tenant's sorts take at most four times its quota, or 16 MiB", () =>
  withAccess({}, async (world) => {
    const db = await tenant(world);
    await world.root.tenants().setQuotas("acme", { queryMemoryBytes: 4 << 20 });
    await db.collection("seed").insertOne({ text: TEXT });
    const sort = (count: number): Promise<string> => {
      const stages = [
        { $set: { n: { $range: [0, count] } } },
        { $unwind: "$n" },
        { $sort: { n: -1 } },
        { $match: { $expr: { $eq: ["$n", { $strLenBytes: "$text" }] } } },
      ];
      return codeOf(db.collection("seed").aggregate(stages).toArray());
    };

    expect([await sort(200), await sort(60)]).toEqual(["QUERY_SORT_TOO_LARGE", "ok"]);
  }));

test("an update of many documents that its client cuts is stopped soon after the quota", () =>
  withAccess({}, async (world) => {
    const items = (await tenant(world)).collection("items");
    await items.insertMany(
      Array.from({ length: 100 }, (_, _id) => ({ _id, text: "x".repeat(50) })) as never,
    );
    const grow = [{ $set: { text: { $concat: Array.from({ length: 20 }, () => "$text") } } }];
    await items.updateMany({}, grow);
    await world.sleep(6000);

    await items.updateMany({}, grow);
    await world.sleep(600);

    expect(await codeOf(items.updateMany({}, grow))).toBe("QUOTA_EXCEEDED");
  }));

test.each([
  ["an ordinary index", { words: 1 }, {}],
  ["a unique index", { words: 1 }, { unique: true }],
  ["a search index", { text: "search" }, {}],
] as const)("the build of %s fails at the quota, and leaves nothing", (_, key, options) =>
  withAccess({}, async (world) => {
    const items = (await tenant(world, 100 * QUOTA_BYTES)).collection("items");
    const word = (n: number): string => n.toString(36).padStart(9, "0");
    const documents = Array.from({ length: 9000 }, (__, n) => ({
      words: [word(2 * n), word(2 * n + 1)],
      text: word(n),
    }));
    await items.insertMany(documents);
    const before = await stored(world);
    await world.root.tenants().setQuotas("acme", { storageBytes: Math.round(1.1 * before) });

    expect(await codeOf(items.createIndex(key as never, options))).toBe("QUOTA_EXCEEDED");

    expect((await items.indexes()).filter(({ state }) => state === "ready")).toHaveLength(1);
    await world.sleep(2000);
    expect(await codeOf(items.insertOne({}))).toBe("ok");
  }),
);

test("the writes of atCommit obey the storage quota", () =>
  withAccess({}, async (world) => {
    const db = await tenant(world);
    const write = (from: number): Promise<void> =>
      db.transaction(async (tx) => {
        for (let key = from; key < from + 12; key++) tx.atCommit.put(key, TEXT);
      });
    await write(0);
    await world.sleep(6000);

    await expect(write(12)).rejects.toMatchObject({
      code: "QUOTA_EXCEEDED",
      details: { atCommit: 0 },
    });

    expect(await db.kv.scan({ keysOnly: true }).toArray()).toHaveLength(12);
  }));
