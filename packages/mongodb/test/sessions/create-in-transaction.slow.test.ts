import { type ClientSession, type Db, type Document, type MongoClient, UUID } from "mongodb";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";
import { type GatewayWorld, startGateway } from "../world.ts";

const UNIQUE_NAME = { name: "name_1", key: { name: 1 }, unique: true };
const indexOn = (collection: string, index: Document = UNIQUE_NAME): Document => ({
  createIndexes: collection,
  indexes: [index],
});
const insertInto = (collection: string, ...documents: Document[]): Document => ({
  insert: collection,
  documents,
});

async function namesIn(db: Db): Promise<string[]> {
  return (await db.listCollections().toArray()).map(({ name }) => name);
}

describe.each([
  { isReplicated: false, isolation: "snapshot" },
  { isReplicated: true, isolation: "serializable" },
] as const)("under $isolation, replicated: $isReplicated", ({ isReplicated, isolation }) => {
  let world: GatewayWorld;
  let client: MongoClient;
  let count = 0;
  beforeAll(async () => {
    world = await startGateway({ isReplicated, gateway: { setName: "kvs", isolation } });
    client = await world.connect();
  });
  afterAll(() => world.close());

  const newDatabase = (): Db => client.db(`db${++count}`);

  /** Runs commands in a new transaction, which stays open. */
  async function begin(db: Db, ...commands: Document[]): Promise<ClientSession> {
    const session = client.startSession();
    session.startTransaction();
    for (const command of commands) await db.command(command, { session });
    return session;
  }

  test("a collection, its index and its documents appear with the commit, at the first attempt", async () => {
    const db = newDatabase();
    const roles = db.collection("roles");
    const session = await begin(db, { find: "others" }, { find: "roles" }, { create: "roles" });
    await db.command(indexOn("roles"), { session });
    await roles.insertMany([{ name: "admin" }, { name: "guest" }], { session });
    const inside = await roles.countDocuments({ name: "admin" }, { session, hint: "name_1" });
    const before = [await namesIn(db), await roles.countDocuments()];

    await session.commitTransaction();

    expect([inside, before, await namesIn(db)]).toEqual([1, [[], 0], ["roles"]]);
    expect(await roles.countDocuments({}, { hint: "name_1" })).toBe(2);
    await expect(roles.insertOne({ name: "admin" })).rejects.toMatchObject({ code: 11_000 });
  });

  test("after an abort there is no collection, and a later one has none of its rules", async () => {
    const db = newDatabase();
    const create = { create: "roles", validator: { name: { $type: "string" } } };
    const session = await begin(db, create, indexOn("roles"), insertInto("roles", { name: "a" }));

    await session.abortTransaction();

    expect(await namesIn(db)).toEqual([]);
    await db.collection("roles").insertMany([{ name: 1 }, { name: 1 }]);
    expect(await db.collection("roles").indexes()).toHaveLength(1);
  });

  test("its validator, collation and unique index hold within the transaction and after it", async () => {
    const db = newDatabase();
    const roles = db.collection("roles");
    const validator = { name: { $type: "string" } };
    const create = { create: "roles", validator, collation: { locale: "en", strength: 2 } };
    const commands = [create, indexOn("roles"), insertInto("roles", { name: "Admin" })];
    const refusals = [
      [1, 121],
      ["ADMIN", 11_000],
    ] as const;

    for (const [name, code] of refusals) {
      const session = await begin(db, ...commands);
      await expect(roles.insertOne({ name }, { session })).rejects.toMatchObject({ code });
      await session.abortTransaction();
    }
    const session = await begin(db, ...commands);
    const updated = await roles.updateOne({ name: "admin" }, { $set: { level: 1 } }, { session });
    const found = await roles.findOne({ name: "aDmin" }, { session });
    await session.commitTransaction();

    expect([updated.modifiedCount, found?.["level"]]).toEqual([1, 1]);
    expect(await roles.countDocuments({ name: "admin" })).toBe(1);
    for (const [name, code] of refusals)
      await expect(roles.insertOne({ name })).rejects.toMatchObject({ code });
  });

  test("what MongoDB refuses within a transaction is refused with its number", async () => {
    const db = newDatabase();
    await db.command(indexOn("old"));
    const other = { name: "level_1", key: { level: 1 } };
    const outcomes = [];

    for (const commands of [
      [{ create: "old" }],
      [{ create: "new" }, { create: "new" }],
      [{ create: "view", viewOn: "old" }],
      [indexOn("old", other)],
      [{ create: "new" }, insertInto("new", {}), indexOn("new")],
      [
        indexOn("old"),
        indexOn("new"),
        indexOn("new", other),
        insertInto("new", {}),
        indexOn("new"),
      ],
    ]) {
      const ended = begin(db, ...commands).then((session) => session.abortTransaction());
      outcomes.push(await ended.then(() => 0).catch(({ code }: { code: number }) => code));
    }

    expect(outcomes).toEqual([48, 48, 263, 263, 263, 0]);
    expect(await namesIn(db)).toEqual(["old"]);
  });

  test("the commit conflicts if another has made the collection, whose documents lack the index", async () => {
    const db = newDatabase();
    const session = await begin(db, indexOn("roles"), insertInto("roles", { name: "a" }));
    await db.collection("roles").insertMany([{ name: "b" }, { name: "b" }]);

    await expect(session.commitTransaction()).rejects.toMatchObject({
      code: 112,
      errorLabels: ["TransientTransactionError"],
    });

    expect(await db.collection("roles").distinct("name")).toEqual(["b"]);
    expect(await db.collection("roles").indexes()).toHaveLength(1);
  });

  test("writers that race with the commit leave every document in the index, or the index absent", async () => {
    const db = newDatabase();
    for (let round = 0; round < 8; round++) {
      const roles = db.collection(`roles${round}`);
      const name = roles.collectionName;
      const session = await begin(db, indexOn(name), insertInto(name, { name: -1 }));
      const insert = (at: number): Promise<unknown> => roles.insertOne({ name: at });
      const early = Array.from({ length: round % 2 }, () => insert(100));

      const committed = session
        .commitTransaction()
        .then(() => true)
        .catch(() => false);
      await Promise.all([...early, ...[1, 2, 3].map(insert)]);

      const hint = (await committed) ? "name_1" : "_id_";
      expect(await roles.indexExists("name_1")).toBe(await committed);
      expect(await roles.countDocuments({}, { hint })).toBe(
        3 + early.length + Number(await committed),
      );
    }
  });

  test("a change stream tells the documents of a collection that their transaction has created", async () => {
    const db = newDatabase();
    await using stream = db.watch([], { maxAwaitTimeMS: 10 });
    await stream.tryNext();

    const session = await begin(db, { create: "roles" }, insertInto("roles", { _id: 1 }));
    await session.commitTransaction();

    expect(await stream.next()).toMatchObject({
      operationType: "insert",
      ns: { db: db.databaseName, coll: "roles" },
      documentKey: { _id: 1 },
    });
  });

  test("a commit that only creates a collection in its second database is remembered by its session", async () => {
    const [first, second] = [newDatabase(), newDatabase()];
    const raw = await RawClient.at(world);
    const lsid = { id: new UUID() };
    const numbers = { lsid, txnNumber: 1n, autocommit: false };
    await raw.ask({ find: "a", ...numbers, startTransaction: true, $db: first.databaseName });
    await raw.ask({ create: "b", ...numbers, $db: second.databaseName });

    const committed = await raw.ask({ commitTransaction: 1, ...numbers });
    await raw.ask({ endSessions: [lsid] }); // the gateway forgets it, as a new leader has
    const repeated = await raw.ask({ commitTransaction: 1, ...numbers });

    expect([committed["ok"], repeated["ok"], await namesIn(second)]).toEqual([1, 1, ["b"]]);
  });
});

test("a transaction cannot commit after losing any one of the rights with which it has written", async () => {
  await using world = await startWithAccounts();
  const grant = (access: string, collection: string, ...operations: string[]): Document[] => [
    { access, database: "shop", collection, operations },
  ];
  const roles = {
    insert: grant("write", "c", "insert"),
    modify: grant("write", "c", "modify"),
    find: grant("read", "c", "find"),
    options: grant("admin", "c", "createWithOptions"),
    index: grant("admin", "c", "createIndex"),
    bypass: grant("admin", "d", "changeCollection"),
  };
  const base = [
    { access: "read", database: "shop", operations: ["stats", "indexes"] },
    ...grant("write", "d", "modify"),
  ];
  for (const [name, grants] of Object.entries({ ...roles, base }))
    await world.change({ action: "setRole", name, grants } as never);
  await world.addUser("ada", ["base", ...Object.keys(roles)]);
  const ada = await RawClient.at(world, "ada");
  const commands = [
    { create: "c", validator: { n: 1 } },
    indexOn("c"),
    { update: "c", updates: [{ q: {}, u: { $set: { n: 1 } }, upsert: true }] },
    { ...insertInto("d", {}), bypassDocumentValidation: true },
    insertInto("d", {}),
  ];
  const outcomes: Record<string, unknown> = {};

  for (const lost of [...Object.keys(roles), undefined]) {
    const numbers = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
    for (const [at, command] of commands.entries()) {
      const start = at === 0 && { startTransaction: true };
      expect(await ada.ask({ ...command, ...numbers, ...start, $db: "shop" })).toMatchObject({
        ok: 1,
      });
    }
    if (lost !== undefined)
      await world.change({ action: "changeUser", name: "ada", revoke: [lost] });
    outcomes[lost ?? "none"] = (await ada.ask({ commitTransaction: 1, ...numbers }))["codeName"];
    if (lost !== undefined)
      await world.change({ action: "changeUser", name: "ada", grant: [lost] });
  }

  const refused = Object.keys(roles).map((name) => [name, "Unauthorized"]);
  expect(outcomes).toEqual({ ...Object.fromEntries(refused), none: undefined });
});
