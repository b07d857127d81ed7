/** The commands that describe the server and its data. */
import { BSON } from "mongodb";
import { expect, test, vi } from "vitest";
import { startWithAccounts } from "../raw-client.ts";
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
  expect(totalSize! / bytes).toBeCloseTo(1, 0);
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
