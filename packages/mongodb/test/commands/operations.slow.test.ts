/** The commands by which an operator finds and stops work, and looks at indexes. */
import { type Db, type Document } from "mongodb";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type GatewayWorld, memoryEnvironment, startGateway } from "../world.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const WAIT = { timeout: 60_000, interval: 10 };
/** Each takes minutes over the collection `many`. */
const SLOW = {
  $expr: {
    $lt: [{ $sum: { $map: { input: { $range: [0, { $add: ["$n", 50_000] }] }, in: 1 } } }, 0],
  },
};
const JOIN = [
  { $lookup: { from: "many", let: { n: "$n" }, pipeline: [{ $match: SLOW }], as: "x" } },
];
const RUNAWAYS: Readonly<Record<string, Document>> = {
  "a scan": { find: "many", filter: SLOW },
  "a sort": { find: "many", filter: SLOW, sort: { n: -1 } },
  "a count": { count: "many", query: SLOW },
  "a distinct": { distinct: "many", key: "n", query: SLOW },
  "a join": { aggregate: "many", pipeline: JOIN, cursor: {} },
  "a $merge": { aggregate: "many", pipeline: [...JOIN, { $merge: "out" }], cursor: {} },
  "an updateMany": { update: "many", updates: [{ q: SLOW, u: { $set: { a: 1 } }, multi: true }] },
  "a findAndModify": { findAndModify: "many", query: SLOW, sort: { n: 1 }, remove: true },
};

let world: GatewayWorld;
let db: Db;
let admin: Db;

beforeAll(async () => {
  world = await startGateway({ environment: memoryEnvironment(), isReplicated: true });
  db = (await world.connect({ appName: "report" })).db("shop");
  admin = (await world.connect()).db("admin");
  await db.collection("many").insertMany(Array.from({ length: 5000 }, (_, n) => ({ n })));
});

afterAll(() => world.close());

async function running(filter: Document): Promise<Document[]> {
  return (await admin.command({ currentOp: 1, ...filter }))["inprog"];
}

function untilRunning(filter: Document): Promise<Document> {
  return vi.waitFor(async () => {
    const [found] = await running(filter);
    expect(found).toBeDefined();
    return found!;
  }, WAIT);
}

test.each(Object.keys(RUNAWAYS))("killOp interrupts %s", async (name) => {
  const failure = db.command(RUNAWAYS[name]!).catch((error: unknown) => error);
  const entry = await untilRunning({ ns: "shop.many" });

  await admin.command({ killOp: 1, op: entry["opid"] });

  expect(entry).toMatchObject({ appName: "report", active: true, command: { $db: "shop" } });
  expect(entry["client"]).toMatch(/^127\.0\.0\.1:\d+$/);
  expect(await failure).toMatchObject({ code: 11_601, errorLabels: [] });
  expect(await running({ ns: "shop.many" })).toEqual([]);
});

test("a query stops when its client has gone", async () => {
  const client = await world.connect({ socketTimeoutMS: 2000, retryReads: false });
  const failure = client
    .db("shop")
    .command(RUNAWAYS["a count"]!)
    .catch((error: unknown) => error);

  await failure;

  await vi.waitFor(async () => expect(await running({ ns: "shop.many" })).toEqual([]), WAIT);
});

test("a write that waits names the idle session that holds its lock, and goes on when that is killed", async () => {
  const c = db.collection<{ _id: number; n?: number }>("locked");
  await c.insertOne({ _id: 1, n: 0 });
  await using session = db.client.startSession();
  session.startTransaction();
  await c.updateOne({ _id: 1 }, { $inc: { n: 10 } }, { session });
  const killed = c.updateOne({ _id: 1 }, { $inc: { n: 100 } }).catch((error: unknown) => error);
  await admin.command({ killOp: 1, op: (await untilRunning({ waitingForLock: true }))["opid"] });
  expect(await killed).toMatchObject({ code: 11_601 });
  const written = c.updateOne({ _id: 1 }, { $inc: { n: 1 } });
  const { opid } = (await untilRunning({ waitingForLock: true }))["waitingFor"];

  expect(await running({ opid })).toMatchObject([{ type: "idleSession", active: false }]);
  await admin.command({ killOp: 1, op: opid });
  await written;

  await expect(session.commitTransaction()).rejects.toMatchObject({ code: 11_601 });
  expect(await c.findOne()).toEqual({ _id: 1, n: 1 });
});

test("idle cursors and connections are listed on request", async () => {
  await using cursor = db.collection("many").find().batchSize(2);
  await cursor.next();
  const stages = [{ $currentOp: { idleCursors: true } }, { $match: { ns: "shop.many" } }];

  expect(await admin.aggregate(stages).toArray()).toMatchObject([{ type: "idleCursor" }]);
  expect(await running({ ns: "shop.many" })).toEqual([]);
  expect(await running({ $all: true, appName: "report", active: false })).not.toEqual([]);
});

test("top, validate and $indexStats describe a collection", async () => {
  const c = db.collection("people");
  await c.insertMany(Array.from({ length: 20 }, (_, n) => ({ n, tags: [n, -1], city: n % 10 })));
  await c.createIndex({ tags: 1 });
  await c.find({ tags: 3 }).toArray();
  for (const city of [1, 2]) await c.find({ n: { $gt: 0 }, city }).toArray();

  const { totals } = await admin.command({ top: 1 });
  const stats = await c.aggregate([{ $indexStats: {} }]).toArray();

  expect(totals["shop.people"]).toMatchObject({ queries: { count: 3 }, insert: { count: 1 } });
  expect(await db.command({ validate: "people" })).toMatchObject({
    valid: true,
    nrecords: 20,
    keysPerIndex: { _id_: 20, tags_1: 40 },
  });
  expect(stats).toMatchObject([
    { name: "_id_", accesses: { ops: 0 } },
    { name: "tags_1", key: { tags: 1 }, accesses: { ops: 1 } },
  ]);
});

test("mistakes are refused with MongoDB's numbers", async () => {
  const refusals: [Db, Document, number][] = [
    [admin, { killOp: 1 }, 4],
    [admin, { killOp: 1, op: "x" }, 14],
    [db, { killOp: 1, op: 1 }, 13],
    [db, { top: 1 }, 13],
    [db, { validate: "absent" }, 26],
    [db, { aggregate: "many", pipeline: [{ $indexStats: { a: 1 } }], cursor: {} }, 28_803],
  ];

  for (const [where, command, code] of refusals)
    await expect(where.command(command)).rejects.toMatchObject({ code });
});
