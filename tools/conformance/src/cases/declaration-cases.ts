import assert from "node:assert/strict";
import { type Database, type Migration, migrate } from "@kvs/protocol";
import * as z from "zod";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const OPTIONS = {
  schema: { required: ["email"] },
  indexes: [{ key: { email: 1 }, unique: true }],
} as const;

type Write = (database: Database, user: object) => Promise<unknown>;

/** Each stores a user without the collection handle that has declared the options. */
const WRITES: Readonly<Record<string, Write>> = {
  "another collection handle": (database, user) => database.collection("users").insert({ ...user }),
  "a transaction": (database, user) =>
    database.transaction((tx) => tx.collection<object>("users").insert(user)),
  "a transaction that reads first and is not retried": async (database, user) => {
    await using tx = await database.begin();
    await tx.get("key");
    await tx.collection<object>("users").insert(user);
    await tx.commit();
  },
  atCommit: (database, user) =>
    database.transaction(async (tx) => tx.atCommit.collection("users").insert(user)),
  "an upsert": (database, user) =>
    database
      .collection("users")
      .updateOne({ absent: { $gt: 0 } }, { $set: user }, { upsert: true }),
  $merge: (database, user) =>
    database
      .collection("source")
      .aggregate([{ $replaceWith: user }, { $merge: "users" }])
      .toArray(),
  "a handle of db.as": (database, user) =>
    database.as({ sub: "ada" }).collection<object>("users").insert(user),
};

async function expectEnforced(write: (user: object) => Promise<unknown>): Promise<void> {
  await write({ email: "ada@example.com" });
  await expectError("DUPLICATE_KEY", () => write({ email: "ada@example.com" }));
  await expectError("SCHEMA_VIOLATION", () => write({ name: "Bob" }));
}

const Account = z.object({
  cents: z.bigint(),
  count: z.number(),
  name: z.string(),
  entries: z.array(z.object({ amount: z.bigint().nullable() })),
});
const ACCOUNT = { _id: "a", cents: 500n, count: 3, name: "Ada", entries: [{ amount: 1n }] };

async function first<T>(items: AsyncIterable<T>): Promise<T> {
  for await (const item of items) return item;
  throw new Error("the loop has ended");
}

/** What a program declares on a database handle holds for all its calls. */
export const DECLARATION_CASES: readonly ConformanceCase[] = [
  ...Object.entries(WRITES).map(([name, write]): ConformanceCase => ({
    name: `a declared schema and unique index hold for a first write through ${name}`,
    async run(database) {
      await database.collection("source").insert({});
      await database.collection("users").setRules({ read: {}, write: {} });
      const users = database.collection("users", OPTIONS);

      await expectEnforced((user) => write(database, user));

      assert.equal(await users.count(), 1);
    },
  })),
  {
    name: "the options of tx.collection are stored before its first write, and replace no schema",
    async run(database) {
      const write = (name: string, user: object): Promise<unknown> =>
        database.transaction((tx) => tx.collection<object>(name, OPTIONS).insert(user));
      const schema = { required: ["name"] };
      await database.collection("named").setSchema(schema);

      await expectEnforced((user) => write("users", user));
      await write("named", { name: "Ada" });

      assert.deepEqual((await database.collection("named").schema())?.schema, schema);
    },
  },
  {
    name: "the calls of a transaction that waits for a setup keep their order and their arguments",
    async run(database) {
      database.collection("users", OPTIONS);
      const value = { n: 1 };

      await database.transaction(async (tx) => {
        const users = tx.collection("users");
        const calls = [users.insert({ email: "a" }), tx.put("key", value), users.count()];
        value.n = 2;
        assert.equal((await Promise.all(calls))[2], 1);
      });

      assert.deepEqual(await database.kv.get("key"), { n: 1 });
    },
  },
  {
    name: "a read never changes a schema, and the handle's first write does",
    async run(database) {
      const plain = database.collection("users");
      await plain.setSchema(OPTIONS.schema);
      const loose = database.collection("users", { schema: { type: "object" } });

      await loose.count();
      await database.transaction((tx) => tx.collection("users").count());
      await (await database.begin()).rollback();
      assert.deepEqual((await plain.schema())?.schema, OPTIONS.schema);

      await loose.insert({});
      assert.deepEqual((await plain.schema())?.schema, { type: "object" });
    },
  },
  {
    name: "declared options hold again after a drop, a rename and dropDatabase",
    async run(database) {
      const users = database.collection("users", OPTIONS);
      const removals = [
        () => database.collection("users").drop(),
        () => database.renameCollection("users", "old"),
        () => database.dropDatabase(),
      ];

      for (const remove of removals) {
        await users.insert({ email: "bob@example.com" });
        await remove();
        await expectEnforced((user) => users.insert({ ...user }));
      }
    },
  },
  {
    name: "a typed handle stores its schema and indexes before its first write if migrate has not",
    async run(database) {
      const users = { ...OPTIONS, collation: { locale: "en", strength: 2 } } as const;
      const db = database.with({ collections: { users } });
      assert.equal(await db.collection("users").count(), 0);
      assert.deepEqual(await database.collections(), []);

      await expectEnforced((user) =>
        db.transaction((tx) => tx.collection("users").insert({ ...user })),
      );

      assert.equal(await db.collection("users").count({ email: "ADA@example.com" }), 1);
    },
  },
  {
    name: "a typed handle refuses to write until migrate has reached its definition, and does not hinder migrate",
    async run(database) {
      const before = { collections: { users: {} } };
      await migrate(database, before);
      const user = { email: "bob@example.com" };
      await database.collection("users").insertMany([
        { _id: "a", ...user },
        { _id: "b", ...user },
      ]);
      const run: Migration["run"] = (step) =>
        step.transaction((tx) =>
          tx.collection("users").updateOne({ _id: "b" }, { $set: { email: "b" } }),
        );
      const app = { collections: { users: OPTIONS }, migrations: [{ name: "unique", run }] };
      const users = database.with(app).collection("users");

      await expectError("MIGRATION_MISMATCH", () => users.insert(user));
      await migrate(database, app);

      await expectEnforced((each) => users.insert({ ...each }));
      await database.with(before).collection("users").insert({ email: "old@example.com" });
    },
  },
  {
    name: "a typed handle's writes depend on its own definition, and the plain handle's on any",
    async run(database) {
      const current = { collections: { users: {}, source: {} } };
      const next = { ...current, migrations: [{ name: "next" }] };
      const indexed = { collections: { ...current.collections, users: OPTIONS } };
      await migrate(database, current);
      await database.collection("source").insert({});
      await database.collection("users").setRules({ read: {}, write: {} });
      const [early, db, ...late] = [next, current, indexed, next].map(
        (app) => database.with(app) as unknown as Database,
      );
      const inLease: Write = async (handle, user) => {
        await using lease = await handle.lease("writer");
        await lease.transaction((tx) => tx.collection<object>("users").insert(user));
      };
      const asUser: Write = (handle, user) =>
        handle.as({ sub: "ada" }).transaction((tx) => tx.collection<object>("users").insert(user));

      for (const write of [...Object.values(WRITES), inLease, asUser]) {
        await write(database, { email: "a" });
        await write(db!, { email: "a" });
        for (const other of [early!, ...late])
          await expectError("MIGRATION_MISMATCH", () => write(other, { email: "a" }));
      }
    },
  },
  {
    name: "without migrate, each typed handle writes under its own schema",
    async run(database) {
      const usersWith = (field: string) =>
        database
          .with({ collections: { users: { schema: { required: [field] } } } })
          .collection("users");
      const [named, mailed] = [usersWith("name"), usersWith("email")];

      for (const value of ["a", "b"]) {
        await named.insert({ name: value });
        await mailed.insert({ email: value });
        await expectError("SCHEMA_VIOLATION", () => named.insert({ email: value }));
      }
    },
  },
  {
    name: "every read returns a declared long as a bigint, which can be written back",
    async run(database) {
      const accounts = database.collection("accounts", {
        schema: Account,
        indexes: [{ key: { name: "search" } }],
      });
      await accounts.insert(ACCOUNT);
      const inTransaction = (name: string): Promise<unknown> =>
        database.transaction((tx) => tx.collection(name).get("a"));

      const found = [
        await accounts.get("a"),
        { _id: "a", ...(await accounts.getDocument("a"))!.data },
        await accounts.findOne(),
        await first(accounts.find()),
        (await accounts.find().page()).documents[0],
        await accounts.aggregate([{ $match: {} }, { $limit: 1 }]).first(),
        await accounts.findOneAndUpdate({}, { $set: { count: 3 } }),
        (await accounts.search("ada")).hits[0]!.document,
        (await first(accounts.find().live())).documents[0],
        (await first(database.live({ all: accounts.find() }))).all.documents[0],
        await inTransaction("accounts"),
      ];

      assert.deepEqual(
        found,
        found.map(() => ACCOUNT),
      );
      assert.deepEqual(await accounts.distinct("entries.amount"), [1n]);
      assert.deepEqual(await accounts.distinct("count"), [3]);
      assert.equal(await accounts.update("a", { ...(await accounts.get("a"))!, count: 4 }), true);
    },
  },
  {
    name: "reads follow the longs of a schema that the database handle sets or drops explicitly",
    async run(database) {
      const accounts = database.collection("accounts");
      await accounts.insert(ACCOUNT);

      await accounts.setSchema(Account);
      assert.deepEqual(await accounts.get("a"), ACCOUNT);

      await accounts.dropSchema();
      assert.deepEqual(await accounts.distinct("cents"), [500]);
    },
  },
  {
    name: "a typed handle returns declared longs as bigints in change feeds, under rules and in jobs",
    async run(database) {
      const app = {
        collections: { accounts: { schema: Account, rules: { read: {} } } },
        queues: { bills: { schema: Account } },
      };
      await migrate(database, app);
      const db = database.with(app);
      const { _id, ...bill } = ACCOUNT;
      const feed = db.watch();
      await feed.token();
      await db.collection("accounts").insert(ACCOUNT);
      await db.queue("bills").add(bill);

      const snapshot = await first(db.collection("accounts").watch({}, { snapshot: true }));
      const inserted = [{ type: "insert", collection: "accounts", id: _id, value: ACCOUNT }];
      assert.deepEqual([(await first(feed)).changes, snapshot.changes], [inserted, inserted]);
      assert.deepEqual(await db.as({}).collection("accounts").get("a"), ACCOUNT);
      assert.deepEqual((await db.queue("bills").jobs("ready"))[0]!.data, bill);
      const { promise: data, resolve } = Promise.withResolvers();
      await using _worker = db.queue("bills").work(async (job) => resolve(job.data));
      assert.deepEqual(await data, bill);
    },
  },
  {
    name: "a read of the past and a tail return declared longs as bigints",
    needs: "history",
    async run(database) {
      await database.createCollection("log", { capped: true, size: 4096 });
      const schema = z.object({ id: z.bigint(), after: z.bigint() });
      const log = database.collection("log", { schema });
      const entry = { _id: "a", id: 1n, after: 2n };
      await log.insert(entry);
      const { version } = await database.kv.put("mark", true);
      await log.insert({ ...entry, _id: "b" });

      const tail = log.find().tail();

      assert.deepEqual(await database.at(version).collection("log").find().toArray(), [entry]);
      assert.deepEqual((await tail.next()).value, entry);
      await tail.return();
    },
  },
];
