/** Seeing and killing operations, on simulated nodes. */
import { type KvsError, sleep } from "@kvs/env";
import { type OperationDescription } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ConnectedDatabase, connectWith } from "../../src/connect-with.ts";
import { type AccessWorld, ROOT, THREE, withAccess } from "./access-world.ts";

const KILLED = { code: "OPERATION_KILLED", outcome: "none", retryable: false };

interface Item {
  readonly _id?: string;
  readonly n: number;
}

function failureOf(call: Promise<unknown>): Promise<KvsError | undefined> {
  return call.then(
    () => undefined,
    (error: unknown) => error as KvsError,
  );
}

async function listed(
  world: AccessWorld,
  wanted: (operation: OperationDescription) => boolean,
  viewer: ConnectedDatabase = world.root,
): Promise<OperationDescription> {
  for (;;) {
    const found = (await viewer.operations().list()).operations.find(wanted);
    if (found !== undefined) return found;
    await sleep(world.environment.clock, 1);
  }
}

function isWaiting({ waitsFor }: OperationDescription): boolean {
  return waitsFor !== undefined;
}

/** A unique build locks the second document before it reports the duplicate. */
const TWINS: Item[] = items(2).map((item) => ({ ...item, n: 0 }));

function items(count: number): Item[] {
  return Array.from({ length: count }, (_, n) => ({ _id: String(n).padStart(5, "0"), n }));
}

const WRITES: Readonly<Record<string, (db: ConnectedDatabase) => Promise<unknown>>> = {
  put: (db) => db.kv.put("k", 2),
  delete: (db) => db.kv.delete("k"),
  batch: (db) => db.kv.batch([{ type: "put", key: "k", value: 2 }]),
  "update by id": (db) => db.collection<Item>("c").update("00001", { n: 7 }),
  updateOne: (db) => db.collection<Item>("c").updateOne({ _id: "00001" }, { $set: { n: 7 } }),
  updateMany: (db) => db.collection<Item>("c").updateMany({}, { $set: { n: 7 } }),
  "a put in a transaction": (db) => db.transaction((tx) => tx.put("k", 2)),
  "an optimistic commit": (db) => db.transaction((tx) => tx.put("k", 2), { mode: "optimistic" }),
};

test.each(Object.keys(WRITES))(
  "%s that waits names the holder, and is killed without an effect",
  (name) =>
    withAccess({}, async (world) => {
      const { root } = world;
      const ann = await world.user("ann", "write@app");
      await root.kv.put("k", 0);
      await root.collection<Item>("c").insertMany(items(3));
      const holder = await root.begin();
      await holder.getForUpdate("k");
      await holder.collection<Item>("c").update("00001", { n: 5 });
      const failure = failureOf(WRITES[name]!(ann));

      const waiter = await listed(world, isWaiting);
      const held = await listed(world, ({ transaction }) => transaction === holder.id);
      const beforeMs = world.environment.clock.monotonicMs();
      await ann.operations().kill(waiter.id);

      expect(waiter).toMatchObject({ account: "ann", protocol: "kvs", database: "app" });
      expect(waiter.waitsFor).toMatchObject({ holder: holder.id, operation: held.id });
      expect(await failure).toMatchObject(KILLED);
      expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(1000); // virtual, and below a lock's timeout
      await holder.rollback();
      expect(await root.kv.get("k")).toBe(0);
      expect(await root.collection<Item>("c").find().toArray()).toEqual(items(3));
      expect((await root.operations().list()).operations).toEqual([]);
    }),
);

test("killing an idle transaction frees its locks, and its commit says why it fails", () =>
  withAccess({}, async (world) => {
    const ann = await world.user("ann", "write@app");
    const forgotten = await ann.begin();
    await forgotten.put("k", 1);
    const written = world.root.kv.put("k", 2);

    await world.root.operations().kill((await listed(world, isWaiting)).waitsFor!.operation!);
    await written;

    const failure = await failureOf(forgotten.commit());
    expect(failure).toMatchObject(KILLED);
    expect(failure!.message).toContain('killed by "root", and its transaction was rolled back');
    expect(await world.root.kv.get("k")).toBe(2);
  }));

test("a write in parts that is killed reports what it has committed", () =>
  withAccess({}, async (world) => {
    const c = world.root.collection<Item>("c");
    await c.insertMany(items(1100));
    const holder = await world.root.begin();
    await holder.collection<Item>("c").delete("01099");
    const failure = failureOf(c.updateMany({}, { $set: { n: -1 } }, { atomic: false }));

    await world.root.operations().kill((await listed(world, isWaiting)).id);

    expect(await failure).toMatchObject({
      ...KILLED,
      outcome: "applied",
      details: { written: 1000 },
    });
    expect(await c.count({ n: -1 })).toBe(1000);
  }));

test("an idle cursor that is killed gives its snapshot back, and does not pass for complete", () =>
  withAccess({}, async (world) => {
    const { root } = world;
    const c = root.collection<Item>("c");
    await c.insertMany(items(3000));
    const cursor = c.find({ filter: { n: { $gte: 0 } } })[Symbol.asyncIterator]();
    await cursor.next();
    const idle = await listed(world, ({ isActive }) => !isActive);

    await root.operations().kill(idle.id);

    expect(idle).toMatchObject({ type: "cursor", name: "find", shape: "{filter: {n: {$gte: ?}}}" });
    expect((await root.stats()).openCursors).toBe(0);
    const rest = async (): Promise<void> => {
      while ((await cursor.next()).done !== true);
    };
    expect(await failureOf(rest())).toMatchObject(KILLED);
  }));

test("an index build keeps its id while it is awaited, and a kill drops the index", () =>
  withAccess({}, async (world) => {
    const c = world.root.collection<Item>("c");
    await c.insertMany(TWINS);
    const holder = await world.root.begin();
    await holder.collection<Item>("c").delete("00001");
    const failure = failureOf(c.createIndex({ n: 1 }, { unique: true }));
    const { id } = await listed(world, ({ type }) => type === "indexBuild");
    await sleep(world.environment.clock, 2500);

    expect(await world.root.operations().kill(id)).toBe(true);

    expect(await failure).toMatchObject(KILLED);
    expect((await c.indexes()).map(({ name }) => name)).toEqual(["_id_"]);
  }));

test("an account that waits for another's index build kills only its own wait", () =>
  withAccess({}, async (world) => {
    await world.users.setRole("indexer", [
      { access: "read" },
      { access: "admin", operations: ["createIndex"] },
    ]);
    const bob = await world.user("bob", "indexer");
    const c = world.root.collection<Item>("c");
    await c.insertMany(TWINS);
    const holder = await world.root.begin();
    await holder.collection<Item>("c").delete("00001");
    const built = c.createIndex({ n: 1 }, { unique: true });
    await listed(world, ({ type }) => type === "indexBuild");
    const failure = failureOf(bob.collection<Item>("c").createIndex({ n: 1 }, { unique: true }));
    await sleep(world.environment.clock, 1500);

    const { operations } = await bob.operations().list();
    expect(operations).toMatchObject([{ type: "indexBuild", account: "bob" }]);
    await bob.operations().kill(operations[0]!.id);

    expect(await failure).toMatchObject({ ...KILLED, outcome: "applied" });
    await c.delete("00000");
    await holder.rollback();
    expect(await built).toBe("n_1");
  }));

test("the right to find in one collection shows no key and no value of another", () =>
  withAccess({}, async (world) => {
    await world.users.setRole("some", [{ access: "read", database: "app", collection: "open" }]);
    const viewer = await world.user("mo", "monitor", "some");
    const reader = await world.user("rita", "monitor", "read@app");
    const [open, closed] = ["open", "closed"].map((name) => world.root.collection<Item>(name));
    await open!.insertMany(items(3000));
    await closed!.insert({ _id: "secret-id", n: 1 });
    const [holder, waiter] = [await world.root.begin(), await world.root.begin()];
    await holder.collection<Item>("closed").delete("secret-id");
    const union = { $unionWith: { coll: "closed", pipeline: [{ $match: { n: "secret-value" } }] } };
    await open!.aggregate([union])[Symbol.asyncIterator]().next();
    const inTransaction = waiter.collection<Item>("open").find({ filter: { n: { $ne: 4711 } } });
    await inTransaction[Symbol.asyncIterator]().next();
    const deleted = waiter.collection<Item>("closed").delete("secret-id");
    await listed(world, isWaiting);

    const [seen, all] = [await viewer.operations().list(), await reader.operations().list()];

    expect(JSON.stringify(seen)).toContain("{$ne: 4711}");
    expect(JSON.stringify(seen)).not.toContain("secret-id");
    expect(JSON.stringify(seen)).not.toContain("secret-value");
    expect(JSON.stringify(all)).toContain("secret-id");
    expect(JSON.stringify(all)).toContain("secret-value");
    await holder.rollback();
    await deleted;
  }));

test("an account sees and kills its own operations; a monitor sees shapes, and no value", () =>
  withAccess({}, async (world) => {
    const ann = await world.user("ann", "write@app");
    const bob = await world.user("bob", "write@app");
    const monitor = await world.user("mo", "monitor");
    await ann.collection<Item>("c").insert({ _id: "secret-id", n: 4711 });
    const holder = await ann.begin();
    await holder.collection<Item>("c").delete("secret-id");
    const failure = failureOf(
      ann.collection<Item>("c").updateMany({ n: 4711 }, { $inc: { n: 4712 } }),
    );

    const own = await listed(world, isWaiting, ann);
    const watched = await listed(world, isWaiting, monitor);

    expect(own.query).toBe("{filter: {n: 4711}, update: {$inc: {n: 4712}}}");
    expect(own.waitsFor!.key).toContain("secret-id");
    expect(watched.shape).toBe("{filter: {n: ?}, update: {$inc: {n: ?}}}");
    expect([watched.query, watched.waitsFor!.key]).toEqual([undefined, undefined]);
    expect((await bob.operations().list()).operations).toEqual([]);
    expect((await bob.operations().connections()).connections).toMatchObject([{ account: "bob" }]);
    expect((await monitor.operations().connections()).connections).toContainEqual(
      expect.objectContaining({ account: "ann", database: "app", operationCount: 2 }),
    );
    for (const other of [bob, monitor])
      expect(await failureOf(other.operations().kill(own.id))).toMatchObject({ code: "FORBIDDEN" });
    await holder.rollback();
    expect(await failure).toBeUndefined();
    expect(await ann.operations().kill(own.id)).toBe(false);
  }));

test("a direct connection keeps to the node that its URL names, also a follower", () =>
  withAccess({ nodes: THREE }, async (world) => {
    for (const name of THREE) {
      const options = { ...ROOT, allowPlainCredentials: true, directConnection: true };
      const db = await connectWith(world.environment, `kvs://${name}/app`, options);

      expect((await db.operations().list()).node).toBe(name);
      await db.kv.get("k");
      await sleep(world.environment.clock, 2000);
      expect((await db.operations().top()).node).toBe(name);
    }
  }));

test("top counts the requests to each collection by their kind", () =>
  withAccess({}, async ({ root }) => {
    const c = root.collection<Item>("c");
    await c.insertMany(items(2));
    await c.updateOne({ n: 0 }, { $set: { n: 5 } });
    await c.find().toArray();
    await c.get("00001");

    const { collections } = await root.operations().top();

    expect(collections).toMatchObject([
      { collection: "c", inserts: { count: 1 }, updates: { count: 1 }, queries: { count: 2 } },
    ]);
  }));
