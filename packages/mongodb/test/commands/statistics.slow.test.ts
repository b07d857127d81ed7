/** The commands that describe the server and its data. */
import { BSON } from "mongodb";
import { expect, test, vi } from "vitest";
import { RawClient, message, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";
import { rootAndClerk } from "./clerk.ts";

test("sizes are exact for a small collection, and extrapolated for a large one", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  const small = [{ _id: "a", text: "x".repeat(1_100_000) }, { _id: "b" }];
  const large = Array.from({ length: 1500 }, (_, _id) => ({ _id, n: 1 }));
  await db.command({ insert: "small", documents: small });
  await db.command({ insert: "large", documents: large });
  const bytesOf = (all: object[]): number =>
    all.reduce((sum, each) => sum + BSON.calculateObjectSize(each), 0);
  const bytes = bytesOf([...small, ...large]);

  const stages = [{ $collStats: { storageStats: { scale: 100 } } }];
  const scaled = await db.collection("large").aggregate(stages).next();
  const { databases, totalSize } = await db.admin().listDatabases();

  expect(await db.command({ collStats: "small" })).toMatchObject({
    size: bytesOf(small),
    count: 2,
  });
  expect(scaled).toMatchObject({ storageStats: { size: 315, avgObjSize: 21, count: 1500 } });
  expect(await db.stats({ scale: 2 })).toMatchObject({ dataSize: bytes / 2, objects: 1502 });
  expect(databases).toEqual([{ name: "shop", sizeOnDisk: totalSize, empty: false }]);
  expect(totalSize! / (await db.stats())["totalSize"]).toBeCloseTo(1, 1);
});

test("the sizes of storage and indexes follow what is stored, and add up", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  const people = db.collection<{ _id: number; name: string }>("people");
  const add = (from: number, length: number): Promise<unknown> =>
    people.insertMany(
      Array.from({ length }, (_, at) => ({ _id: from + at, name: "n".repeat(200) })),
    );
  await people.createIndexes([{ key: { name: 1 } }, { key: { absent: 1 }, sparse: true }]);
  await db.createCollection("all", { viewOn: "people", pipeline: [] });

  await add(0, 100);
  const small = await db.command({ collStats: "people" });
  await add(100, 2900);
  const large = await db.command({ collStats: "people" });

  expect(Object.keys(small["indexSizes"])).toEqual(["_id_", "name_1", "absent_1"]);
  const { _id_, name_1, absent_1 } = small["indexSizes"];
  for (const bytes of [small["storageSize"], name_1]) expect(bytes / 100 / 215).toBeCloseTo(1, 1);
  // The size of `_id_` includes the hidden index of the insertion order.
  expect([_id_ > 2000, _id_ < 4000, absent_1]).toEqual([true, true, 0]);
  expect(small).toMatchObject({
    totalIndexSize: _id_ + name_1,
    totalSize: small["storageSize"] + _id_ + name_1,
  });
  expect(large["count"]).toBe(3000);
  expect(large["storageSize"] / small["storageSize"] / 30).toBeCloseTo(1, 1);
  expect(large["indexSizes"].name_1 / name_1 / 30).toBeCloseTo(1, 0);
  expect(await db.stats()).toMatchObject({
    collections: 1,
    views: 1,
    indexes: 3,
    storageSize: large["storageSize"],
    indexSize: large["totalIndexSize"],
    totalSize: large["totalSize"],
  });
  await expect(db.command({ collStats: "all" })).rejects.toMatchObject({ code: 166 });
});

test("serverStatus counts operations as MongoDB does, and connections, bytes and memory", async () => {
  await using world = await startGateway();
  const client = await RawClient.at(world);
  await RawClient.at(world);
  const ops = [
    { insert: 0, document: {} },
    { delete: 0, filter: { n: 1 } },
  ];
  const commands = [
    { insert: "c", documents: [{}, {}, {}] },
    { update: "c", updates: [1, 2].map((n) => ({ q: {}, u: { $set: { n } } })) },
    { delete: "c", deletes: [{ q: { n: 7 }, limit: 1 }] },
    { bulkWrite: 1, ops, nsInfo: [{ ns: "shop.c" }] },
    { find: "c" },
    { aggregate: "c", pipeline: [], cursor: {} },
    { getMore: 1n, collection: "c" },
    { serverStatus: 1 },
  ].map((command) => message(command));
  const before = await client.ask({ serverStatus: 1 });

  const { bytesRead } = client.socket;
  const answers = [];
  for (const command of commands) answers.push(await client.ask(command));

  const after = answers.at(-1)!;
  const rise = (section: string): object =>
    Object.fromEntries(
      Object.keys(after[section]).map((name) => [
        name,
        after[section][name] - before[section][name],
      ]),
    );
  const counted = { insert: 4, query: 2, update: 2, delete: 2, getmore: 1, command: 5 };
  expect(rise("opcounters")).toEqual(counted);
  expect(rise("network")).toMatchObject({
    bytesIn: Buffer.concat(commands).length,
    numRequests: 8,
  });
  expect(after["network"].bytesOut).toBeGreaterThan(bytesRead);
  expect(after["network"].bytesOut).toBeLessThan(2 * client.socket.bytesRead);
  expect(after["connections"]).toEqual({ current: 2, available: 9998, totalCreated: 2, active: 1 });
  expect(after["mem"].resident / (process.memoryUsage.rss() / 2 ** 20)).toBeCloseTo(1, 0);
  expect(after["repl"]).toMatchObject({ setName: "kvs", isWritablePrimary: true });
});

test("an account learns no size of what it may not read, and sees only its own commands", async () => {
  await using world = await startWithAccounts();
  const [root, ann] = await rootAndClerk(world, "write", "c");
  const c = root.db("shop").collection<{ _id: number }>("c");
  await c.insertOne({ _id: 1 });
  const session = root.startSession();
  session.startTransaction();
  await c.deleteOne({ _id: 1 }, { session });
  const waiting = c.findOneAndDelete({ _id: 1 });
  const running = { op: "command", ns: "shop.c", command: { query: { _id: 1 } } };

  await vi.waitFor(async () => {
    const { inprog } = await root.db("admin").command({ currentOp: 1, ns: /^shop/ });
    expect(inprog).toMatchObject([running]);
  }, 60_000);
  const stages = [{ $currentOp: { allUsers: true } }, { $match: { ns: "shop.c" } }];
  const staged = await root.db("admin").aggregate(stages).toArray();
  const own = await ann.db("admin").command({ currentOp: 1, $ownOps: true });
  await session.endSession();
  await waiting;

  expect([staged, own["inprog"]]).toMatchObject([[running], []]);
  expect(await root.db("admin").command({ currentOp: 1 })).toMatchObject({ inprog: [] });
  await expect(ann.db("admin").command({ currentOp: 1 })).rejects.toMatchObject({ code: 13 });
  const { databases } = await ann.db().admin().listDatabases();
  expect(databases).toEqual([{ name: "shop", empty: false }]);
});

test("a replica set lists its members and its commands; a router has no members", async () => {
  await using world = await startGateway();
  await using router = await startGateway({ gateway: {} });
  const admin = (await world.connect()).db("admin");
  const name = `127.0.0.1:${world.gateway.port}`;

  const status = await admin.command({ replSetGetStatus: 1 });
  const { config } = await admin.command({ replSetGetConfig: 1 });
  const names = Object.keys((await admin.command({ listCommands: 1 }))["commands"]);

  const primary = { name, health: 1, stateStr: "PRIMARY", self: true };
  expect(status).toMatchObject({ set: "kvs", myState: 1, members: [primary] });
  expect(config).toMatchObject({ _id: "kvs", members: [{ host: name, votes: 1 }] });
  expect(names).toEqual(expect.arrayContaining(["findAndModify", "hello", "endSessions"]));
  expect(names).not.toContain("findandmodify");
  const asking = (await router.connect()).db().admin().replSetGetStatus();
  await expect(asking).rejects.toMatchObject({ code: 59, info: "mongos" });
});
