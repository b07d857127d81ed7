import { type Db, type Document } from "mongodb";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { PASSWORD, startWithAccounts } from "../raw-client.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const NEVER_MS = 1_000_000;

let world: Awaited<ReturnType<typeof startWithAccounts>>;

beforeAll(async () => {
  world = await startWithAccounts();
});

afterAll(() => world.close());

async function open(database: string, username = "root"): Promise<Db> {
  const auth = { username, password: PASSWORD };
  return (await world.connect({ auth, appName: "report" })).db(database);
}

function profileOf(db: Db): Promise<Document[]> {
  return db
    .collection("system.profile")
    .find({ ns: `${db.databaseName}.p` })
    .toArray();
}

test("level 2 records each command of its database, with its figures", async () => {
  const db = await open("all");
  const p = db.collection("p");
  await p.insertOne({ a: 0 });
  await db.setProfilingLevel("all");

  await p.insertMany([{ a: 1 }, { a: 2 }]);
  await p.find({ a: { $gt: 0 } }, { batchSize: 1, sort: { a: 1 } }).toArray();
  await p.updateMany({ a: 1 }, { $set: { b: 1 } });
  await p.createIndex({ a: 1 });
  await p.aggregate([{ $match: { a: 2 } }]).toArray();
  await p.deleteOne({ a: 2 });
  await p.findOne({ $x: 1 }).catch(() => undefined);
  await db.client.db("other").collection("p").findOne();
  await db.setProfilingLevel("off");
  await p.findOne();

  const entries = await profileOf(db);
  expect(entries.filter(({ op }) => op !== "getmore")).toMatchObject([
    { op: "insert", ninserted: 2, user: "root@admin", appName: "report", ts: expect.any(Date) },
    {
      op: "query",
      command: { find: "p", filter: { a: { $gt: 0 } } },
      docsExamined: 3,
      nreturned: 1,
      hasSortStage: true,
      planSummary: "COLLSCAN",
    },
    { op: "update", nMatched: 1, nModified: 1, docsExamined: 3 },
    { op: "command", command: { createIndexes: "p" } },
    { op: "command", keysExamined: 1, nreturned: 1, planSummary: "IXSCAN a_1" },
    { op: "remove", ndeleted: 1 },
    { op: "query", ok: 0, errCode: 2, errName: "BadValue" },
  ]);
  expect(entries[2]).toMatchObject({ op: "getmore", nreturned: 1 });
  expect(await db.collection("system.profile").findOne({}, { sort: { $natural: -1 } })).toEqual(
    entries.at(-1),
  );
  expect(await db.command({ count: "system.profile" })).toMatchObject({ n: entries.length });
  expect(await profileOf(db.client.db("other"))).toEqual([]);
});

test("level 1 records a sample of the slow commands, and each change answers with what was", async () => {
  const db = await open("slow");
  const countAfter = async (settings: Document): Promise<number> => {
    await db.command({ profile: 1, ...settings });
    await db.collection("p").findOne();
    return (await profileOf(db)).length;
  };

  expect(await countAfter({ slowms: NEVER_MS })).toBe(0);
  expect(await countAfter({ slowms: -1, sampleRate: 0 })).toBe(0);
  expect(await countAfter({ sampleRate: 1 })).toBe(1);

  expect(await db.command({ profile: -1, slowms: 7 })).toMatchObject({
    was: 1,
    slowms: 0,
    sampleRate: 1,
  });
  expect(await db.client.db("other").command({ profile: 3 })).toMatchObject({ was: 0, slowms: 7 });
  await expect(db.command({ drop: "system.profile" })).rejects.toMatchObject({ code: 20 });
  await db.setProfilingLevel("off");
  await db.dropCollection("system.profile");
  expect(await profileOf(db)).toEqual([]);
});

test("at level 1 a filter decides in place of slowms and sampleRate, until it is unset", async () => {
  const db = await open("filtered");
  const filter = { op: "query", "command.filter.a": { $gt: 1 }, $sampleRate: 1 };
  const recordedWith = async (settings: Document): Promise<unknown[]> => {
    await db.command(settings);
    for (const a of [1, 2]) await db.collection("p").findOne({ a });
    await db.setProfilingLevel("off");
    const entries = await profileOf(db);
    await db.dropCollection("system.profile");
    return entries.map(({ command }) => command.filter.a);
  };
  const failing = { $expr: { $divide: [1, "$op"] } };

  expect(await recordedWith({ profile: -1, filter })).toEqual([]);
  expect(await recordedWith({ profile: 1, slowms: NEVER_MS, sampleRate: 0 })).toEqual([2]);
  expect(await recordedWith({ profile: 2 })).toEqual([1, 2]);
  expect(await db.command({ profile: -1 })).toMatchObject({ filter, note: expect.any(String) });
  expect(await db.client.db("other").command({ profile: -1 })).not.toHaveProperty("filter");
  expect(await recordedWith({ profile: 1, filter: failing, slowms: 0, sampleRate: 1 })).toEqual([]);
  expect(await recordedWith({ profile: 1, filter: "unset" })).toEqual([1, 2]);
});

test("a filter neither shows values to an account that may not read them, nor tests them for it", async () => {
  const grants = [{ access: "admin", operations: ["setSlowQueryThreshold"] }] as const;
  await world.change({ action: "setRole", name: "tuner", grants });
  await world.addUser("tuner", ["monitor", "tuner"]);
  await world.addUser("watcher", ["monitor", "admin@guessed"]);
  const [tuner, watcher] = [await open("guessed", "tuner"), await open("guessed", "watcher")];
  const settings = { profile: 1, filter: { "command.filter.a": "secret" } };
  await (await open("guessed")).command(settings);
  await watcher.collection("p").findOne({ a: "secret" });

  const before = await tuner.command(settings);
  await watcher.collection("p").findOne({ a: "secret" });

  expect(before).not.toHaveProperty("filter");
  expect(await profileOf(tuner)).toHaveLength(1);
  for (const filter of [{}, "unset"])
    await expect(watcher.command({ profile: -1, filter })).rejects.toMatchObject({ code: 13 });
});

test("the oldest documents make room, and dropping the database ends its level", async () => {
  const db = await open("full");
  await db.setProfilingLevel("all");
  const text = "x".repeat(1000);
  const long = { filter: { text }, projection: { [text]: 1 }, let: { text } };

  for (let n = 0; n < 400; n++) await db.command({ find: "p", ...long, comment: n });

  const comments = (await profileOf(db)).map(({ command }) => command.comment);
  expect([comments[0] > 0, comments.at(-1)]).toEqual([true, 399]);
  await db.dropDatabase();
  expect(await db.profilingLevel()).toBe("off");
});

test("a monitor changes nothing, and sees values only where it may read", async () => {
  await world.addUser("monitor", ["monitor"]);
  await world.addUser("both", ["monitor", "read@private"]);
  const db = await open("private");
  await db.setProfilingLevel("all");
  await db
    .collection("p")
    .findOne({ a: "secret", $secret: 1 })
    .catch(() => undefined);
  const monitor = await open("private", "monitor");

  const [hidden, shown] = [
    await profileOf(monitor),
    await profileOf(await open("private", "both")),
  ];

  expect(hidden).toMatchObject([{ command: { find: "p" } }]);
  expect(JSON.stringify(hidden)).not.toContain("secret");
  expect(shown).toMatchObject([{ command: { filter: { a: "secret" } } }]);
  expect(await monitor.profilingLevel()).toBe("all");
  await expect(monitor.setProfilingLevel("off")).rejects.toMatchObject({ code: 13 });
  await expect(monitor.dropCollection("system.profile")).rejects.toMatchObject({ code: 13 });
});

test("the id of a file and the values for other databases are not shown to those who may not read them", async () => {
  await world.addUser("ofAdmin", ["monitor", "read@admin"]);
  const [admin, files] = [await open("admin"), await open("files")];
  for (const db of [admin, files]) await db.setProfilingLevel("all");

  await files.command({ filemd5: "secret" });
  const write = {
    bulkWrite: 1,
    ops: [{ delete: 0, filter: { $expr: { $eq: ["$a", "$$a"] } } }],
    nsInfo: [{ ns: "files.p" }],
    let: { a: "secret" },
  };
  await admin.command(write);
  await admin.command({ explain: write });
  const failing = { ...write, ops: [{ delete: 0, filter: { $secret: 1 } }] };
  await expect(admin.command({ explain: failing })).rejects.toThrow("secret");

  const shown = await Promise.all(
    ["files", "admin"].map(async (name) =>
      (await open(name, "ofAdmin")).collection("system.profile").find().toArray(),
    ),
  );
  await admin.setProfilingLevel("off");
  expect(JSON.stringify(shown)).toMatch(/filemd5.*bulkWrite.*explain.*explain/);
  expect(JSON.stringify(shown)).not.toContain("secret");
});

test("mistakes are refused with MongoDB's numbers", async () => {
  const db = await open("mistakes");
  const refusals: [Document, number][] = [
    [{ profile: "a" }, 14],
    [{ profile: 0, slowms: "a" }, 14],
    [{ profile: 2, sampleRate: 2 }, 2],
    [{ profile: 2, other: 1 }, 40_415],
    [{ profile: 2, filter: { $x: 1 } }, 2],
    [{ profile: 2, filter: "none" }, 2],
  ];

  for (const [command, code] of refusals)
    await expect(db.command(command)).rejects.toMatchObject({ code });
  expect(await db.profilingLevel()).toBe("off");
});
