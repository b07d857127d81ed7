import { type Collection, type Document, MongoClient, type MongoClientOptions } from "mongodb";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { MongoMemoryReplSet, MongoMemoryServer } from "../src/index.ts";

/** Each server that is no fork loads the sources anew, so the tests share one. It stays empty. */
let empty: MongoMemoryServer;
beforeAll(async () => {
  const args = ["--setParameter", "enableTestCommands=1"];
  empty = await MongoMemoryServer.create({ binary: { version: "8.0.0" }, instance: { args } });
});
afterAll(() => empty.stop());

async function connect(uri: string, options?: MongoClientOptions): Promise<MongoClient> {
  const client = new MongoClient(uri, options);
  onTestFinished(() => client.close());
  return client.connect();
}

async function peopleAt(server: { getUri(db: string): string }): Promise<Collection> {
  return (await connect(server.getUri("shop"))).db().collection("people");
}

const namesOf = (people: Collection): Promise<unknown[]> => people.distinct("name");

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-memory-server-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

test("a server that was never started has no URI, and nothing to stop", async () => {
  const server = new MongoMemoryServer();

  expect([server.state, server.instanceInfo]).toEqual(["new", undefined]);
  expect(() => server.getUri()).toThrow(/MEMORY_SERVER_STATE/);
  expect(await server.stop()).toBe(false);
});

test("a running server tells where it is, and is not started twice", async () => {
  const { port } = await empty.ensureInstance();

  expect(empty.getUri()).toBe(`mongodb://127.0.0.1:${port}/`);
  expect(empty.getUri("shop", "localhost")).toBe(`mongodb://localhost:${port}/shop`);
  await expect(empty.start()).rejects.toThrow(/MEMORY_SERVER_STATE/);
});

test("data in memory outlive a stop, and not a cleanup", async () => {
  const server = await empty.fork();
  const states: string[] = [];
  server.on("stateChange", (state) => states.push(state));
  await (await peopleAt(server)).insertOne({ name: "Ada" });

  await server.stop({ doCleanup: false });
  await Promise.all([server.ensureInstance(), server.ensureInstance()]);
  const names = await namesOf(await peopleAt(server));
  await Promise.all([server.stop(), server.stop()]);

  expect(names).toEqual(["Ada"]);
  expect(states).toEqual(["stopped", "starting", "running", "stopped", "new"]);
  expect(server.instanceInfo).toBe(undefined);
});

test("a fork has the data and indexes of its moment, and reset brings them back", async () => {
  await using prepared = await empty.fork();
  const original = await peopleAt(prepared);
  await original.createIndex({ name: 1 }, { unique: true });
  await original.insertOne({ name: "Ada" });

  await using fork = await prepared.fork();
  const copy = await peopleAt(fork);
  await original.insertOne({ name: "Grace" });
  await copy.insertOne({ name: "Alan" });
  const forked = [await namesOf(original), await namesOf(copy)];
  await copy.drop();
  await Promise.all([fork.reset(), prepared.reset()]);

  expect(forked).toEqual([
    ["Ada", "Grace"],
    ["Ada", "Alan"],
  ]);
  expect([await namesOf(original), await namesOf(copy)]).toEqual([[], ["Ada"]]);
  await expect(copy.insertOne({ name: "Ada" })).rejects.toMatchObject({ code: 11_000 });
});

test("a fork has change streams, and after a reset they have lost their history", async () => {
  await using fork = await empty.fork();
  const people = await peopleAt(fork);
  const insertWatched = async (name: string) => {
    const stream = people.watch([], { maxAwaitTimeMS: 1 });
    await stream.tryNext();
    await people.insertOne({ name });
    expect(await stream.next()).toMatchObject({ fullDocument: { name } });
    return stream;
  };
  const before = await insertWatched("Ada");

  await fork.reset();

  await expect(before.next()).rejects.toMatchObject({ codeName: "ChangeStreamHistoryLost" });
  await (await insertWatched("Grace")).close();
});

test("the flag enableTestCommands turns on fail points", async () => {
  await using fork = await empty.fork();
  const people = await peopleAt(fork);
  const data = { failCommands: ["distinct"], errorCode: 2 };

  await people.db.admin().command({ configureFailPoint: "failCommand", mode: { times: 1 }, data });

  await expect(namesOf(people)).rejects.toMatchObject({ code: 2 });
});

test("reset ends the transactions and cursors that are open", async () => {
  await using server = await empty.fork();
  const client = await connect(server.getUri("shop"));
  const people = client.db().collection("people");
  await people.insertMany(Array.from({ length: 3000 }, (_, name) => ({ name })));
  const cursor = people.find({}, { batchSize: 2 });
  await cursor.next();
  await using session = client.startSession();
  session.startTransaction();
  await people.insertOne({ name: "Ada" }, { session });

  await server.reset();

  await expect(session.commitTransaction()).rejects.toMatchObject({ name: "MongoServerError" });
  await expect(cursor.toArray()).rejects.toMatchObject({ name: "MongoServerError" });
  expect(await namesOf(people)).toEqual([]);
});

test("transactions have MongoDB's isolation: a change of what one has only read is no conflict", async () => {
  await using server = await empty.fork();
  const client = await connect(server.getUri("shop"));
  const people = await client.db().createCollection("people"); // two callers that create it would conflict
  await using session = client.startSession();
  session.startTransaction();
  await people.countDocuments({}, { session });
  await people.insertOne({ name: "Ada" }, { session });

  await people.insertOne({ name: "Grace" });
  await session.commitTransaction();

  expect(await namesOf(people)).toEqual(["Ada", "Grace"]);
});

/** Has the server make every kind of value, in and outside a transaction. */
async function madeValues(people: Collection): Promise<Document[]> {
  const drawn = { number: { $rand: {} }, at: "$$NOW" };
  await people.insertMany([{ name: "Ada" }, { name: "Alan" }], { forceServerObjectId: true });
  await people.updateOne({ name: "Grace" }, { $currentDate: { seen: true } }, { upsert: true });
  await people.db.client.withSession((session) =>
    session.withTransaction(() => people.updateMany({}, [{ $set: drawn }], { session })),
  );
  await people.aggregate([{ $unset: "_id" }, { $merge: "people" }]).toArray();
  const sampled = await people.aggregate([{ $sample: { size: 4 } }, { $set: drawn }]).toArray();
  return [...(await people.find({}, { projection: { drawn, seen: 1 } }).toArray()), ...sampled];
}

test(
  "a seed gives the same ids, times and numbers in a thread, in a process, and after a reset",
  { tags: "deep" },
  async () => {
    await using set = await MongoMemoryReplSet.create({ seed: 7, ownProcess: true });
    await using server = await MongoMemoryServer.create({ seed: 7 });
    const people = await peopleAt(server);
    await people.countDocuments(); // a read that draws nothing changes nothing

    const first = await madeValues(await peopleAt(set));
    const second = await madeValues(people);
    await server.reset();
    const third = await madeValues(people);
    await using fork = await set.fork();
    const copy = await peopleAt(fork);
    const continued = await madeValues(copy);
    await fork.reset();

    expect([second, third]).toEqual([first, first]);
    expect(await madeValues(copy)).toEqual(continued);
    expect(first.find(({ seen }) => seen)!["seen"]).toEqual(new Date("2025-01-01T00:00:00.001Z"));
    expect(await copy.distinct("at")).toEqual([new Date("2025-01-01T00:00:00.004Z")]);
  },
);

test("a set with a folder and users keeps both, and avoids a port that is taken", async () => {
  const dbPath = await temporaryFolder();
  const extraUsers = [{ createUser: "ada", pwd: "x", database: "shop", roles: ["read"] }];
  const set = new MongoMemoryReplSet({
    replSet: { count: 3, name: "rs0", auth: { enable: true, extraUsers } },
    instanceOpts: [{ dbPath, port: empty.instanceInfo!.port }],
  });
  onTestFinished(async () => void (await set.stop()));
  const peopleAs = async (username: string, password: string): Promise<Collection> =>
    (await connect(set.getUri("shop"), { auth: { username, password } })).db().collection("people");

  await Promise.all([set.start(), set.waitUntilRunning()]);
  const asRoot = await peopleAs("mongodb-memory-server-root", "rootuser");
  await asRoot.db.client.withSession((session) =>
    session.withTransaction(() => asRoot.insertOne({ name: "Ada" }, { session })),
  );
  await asRoot.db.client.close();
  await set.stop({ doCleanup: false });
  await set.start();
  const asAda = await peopleAs("ada", "x");

  expect(set.getUri()).toMatch(/^mongodb:\/\/(?:127\.0\.0\.1:\d+,?){3}\/\?replicaSet=rs0$/);
  expect(await namesOf(asAda)).toEqual(["Ada"]);
  await expect(asAda.insertOne({})).rejects.toMatchObject({ code: 13 });
  await expect(namesOf(await peopleAt(set))).rejects.toMatchObject({ code: 13 });
  await expect(set.servers[0]!.fork()).rejects.toThrow(/neither dbPath nor auth/);
  await set.stop({ doCleanup: true, force: true });
  expect([set.state, set.servers, existsSync(dbPath)]).toEqual(["stopped", [], false]);
});

test("what cannot be served is refused by name", async () => {
  const dbPath = await temporaryFolder();
  await writeFile(join(dbPath, "WiredTiger"), "");
  const extraUsers = [{ createUser: "ada", pwd: "x", roles: "hostManager" }];

  for (const [options, named] of [
    [{ instance: { args: ["--quiet", "--tlsMode"] } }, "--tlsMode"],
    [{ instance: { dbPath } }, "MongoDB data files"],
    [{ seed: 0.5 }, '"seed" must be'],
    [{ seed: 1, instance: { dbPath: join(dbPath, "new") } }, "ids that are already stored"],
    [{ auth: { enable: true, extraUsers } }, "hostManager"],
  ] satisfies [object, string][]) {
    await expect(MongoMemoryServer.create(options)).rejects.toThrow(named);
  }
});
