/** What suites that were written for `mongod` expect of their server. */
import { type Db, MongoClient, type MongoClientOptions } from "mongodb";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { MongoMemoryReplSet } from "../src/index.ts";

const PATIENCE = { timeout: 120_000, interval: 50 };

/** Each test takes a fork, which starts in a moment. */
let origin: MongoMemoryReplSet;
beforeAll(async () => {
  const args = ["--setParameter", "ttlMonitorEnabled=false", "--setParameter=unknown=1"];
  origin = await MongoMemoryReplSet.create({ replSet: { count: 3, args } });
});
afterAll(() => origin.stop());

async function fork(): Promise<MongoMemoryReplSet> {
  const set = await origin.fork();
  onTestFinished(async () => void (await set.stop()));
  return set;
}

async function connect(uri: string, options?: MongoClientOptions): Promise<Db> {
  const client = new MongoClient(uri, options);
  onTestFinished(() => client.close());
  return (await client.connect()).db("shop");
}

test("a set of three has secondaries, which read and do not write, and meets w: 3", async () => {
  const set = await fork();
  const db = await connect(set.getUri());
  const secondary = await connect(set.servers[1]!.getUri(), { directConnection: true });
  const reports = db.collection("reports");

  await reports.insertOne({ n: 1 }, { writeConcern: { w: 3 } });

  expect(await reports.findOne({}, { readPreference: "secondary" })).toMatchObject({ n: 1 });
  await expect(secondary.collection("reports").insertOne({})).rejects.toMatchObject({
    code: 10_107,
  });
  await expect(reports.insertOne({}, { writeConcern: { w: 4 } })).rejects.toMatchObject({
    code: 100,
  });
  const { members } = await db.admin().replSetGetStatus();
  expect(members).toMatchObject(
    ["PRIMARY", "SECONDARY", "SECONDARY"].map((stateStr, _id) => ({ _id, stateStr })),
  );
  await set.reset();
  expect(await secondary.collection("reports").countDocuments()).toBe(0);
});

test("a client that prefers secondaries can watch, read its own writes, and use $out", async () => {
  const db = await connect((await fork()).getUri(), { readPreference: "secondary" });
  const reports = db.collection("reports");
  await using stream = reports.watch([], { maxAwaitTimeMS: 10 });
  await using session = db.client.startSession();
  await stream.tryNext();

  await reports.insertOne({ n: 1 }, { session });
  await reports.aggregate([{ $out: "copy" }]).toArray();

  expect(await reports.findOne({}, { session })).toMatchObject({ n: 1 });
  expect(await stream.next()).toMatchObject({ fullDocument: { n: 1 } });
  expect(await db.collection("copy").countDocuments()).toBe(1);
});

test("another member takes over from a primary that stops, as long as a majority runs", async () => {
  const set = await fork();
  const [first, second, third] = set.servers;
  const reports = (await connect(set.getUri())).collection("reports");
  const last = await connect(third!.getUri(), { directConnection: true });
  const primary = async (): Promise<unknown> => (await last.command({ hello: 1 }))["primary"];
  await reports.insertOne({ n: 1 });

  await first!.stop({ doCleanup: false });
  await reports.insertOne({ n: 2 });
  const successor = await primary();
  await second!.stop({ doCleanup: false });
  const none = await primary();
  await first!.start();

  expect([successor, none]).toEqual([`127.0.0.1:${second!.instanceInfo!.port}`, undefined]);
  expect(await reports.distinct("n")).toEqual([1, 2]);
});

test("documents expire only once ttlMonitorEnabled is set", async () => {
  const db = await connect((await fork()).getUri());
  const control = await connect((await fork()).getUri());
  const enable = (each: Db): Promise<unknown> =>
    each.admin().command({ setParameter: 1, ttlMonitorEnabled: true });
  const untilExpired = (each: Db): Promise<unknown> =>
    vi.waitUntil(async () => (await each.collection("tokens").countDocuments()) === 0, PATIENCE);
  const add = async (each: Db): Promise<void> => {
    await each.collection("tokens").insertOne({ at: new Date(0) });
    await each.collection("tokens").createIndex({ at: 1 }, { expireAfterSeconds: 60 });
  };
  await add(db);
  await enable(control);

  // The second round on the other server ends after this one has had its turn to look.
  for (let round = 0; round < 2; round++) await add(control).then(() => untilExpired(control));

  expect(await db.collection("tokens").countDocuments()).toBe(1);
  expect(await enable(db)).toMatchObject({ was: false });
  await untilExpired(db);
});

test("setParameter checks its values, and changes the lifetime of transactions", async () => {
  const db = await connect((await fork()).getUri());
  const set = (parameters: object): Promise<unknown> =>
    db
      .admin()
      .command({ setParameter: 1, ...parameters })
      .then(
        ({ was }) => was as unknown,
        ({ codeName }) => codeName as unknown,
      );
  const get = { getParameter: 1, cursorTimeoutMillis: 1, transactionLifetimeLimitSeconds: 1 };

  const answers = [
    await set({ maxTransactionLockRequestTimeoutMillis: 3000 }),
    await set({ cursorTimeoutMillis: 5, notablescan: true }),
    await set({ cursorTimeoutMillis: 5, ttlMonitorSleepSecs: "x" }),
    await set({ transactionLifetimeLimitSeconds: 1 }),
  ];

  expect(answers).toEqual([5, "InvalidOptions", "BadValue", 60]);
  expect(await db.admin().command(get)).toMatchObject({
    cursorTimeoutMillis: 600_000,
    transactionLifetimeLimitSeconds: 1,
  });
  await using session = db.client.startSession();
  session.startTransaction();
  const read = (): Promise<unknown> => db.collection("c").findOne({}, { session }).catch(String);
  expect(await vi.waitUntil(read, PATIENCE)).toContain("more than 1 s");
});

test("what MongoDB would refuse is done, and reported once", async () => {
  const warnings = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warnings.mockRestore());
  const set = await fork();
  const db = await connect(set.getUri());
  const search = (condition: object): Promise<number> =>
    db.collection("posts").countDocuments({ ...condition, $text: { $search: "apple" } });
  /** The answer to a call comes behind the warnings that were sent before it. */
  const reported = async (): Promise<unknown[]> => {
    await (await set.fork()).stop();
    return warnings.mock.calls.map(([message]) => message);
  };
  await db.collection("posts").insertOne({ kind: "a", title: "apple" });
  await db.collection("posts").createIndex({ kind: 1, title: "text" }, { sparse: false });
  for (const kind of ["a", { $eq: "a" }, { $in: ["a"] }]) await search({ $and: [{ kind }] });
  await db.command({ find: "posts", limit: null });
  const definition = { mappings: { dynamic: true } };
  await db.collection("posts").createSearchIndex({ definition });
  const before = await reported();

  for (const name of ["a", "b"]) {
    await db.command({
      createIndexes: "posts",
      indexes: [{ key: { [name]: 1 }, name, sparse: null }],
    });
    expect(await search({ kind: { $in: ["a", name] } })).toBe(1);
    await db.collection(name).createSearchIndex({ definition });
  }

  expect([before, await reported()]).toEqual([
    [],
    [
      expect.stringContaining("sparse: null"),
      expect.stringContaining('equality condition on "kind"'),
      expect.stringContaining('search index on the nonexistent collection "a"'),
    ],
  ]);
});
