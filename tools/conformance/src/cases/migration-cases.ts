import assert from "node:assert/strict";
import { Double, ObjectId } from "@kvs/codec";
import {
  type Database,
  type DatabaseDefinition,
  type DatabaseExecutor,
  ExecutorDatabase,
  type Migration,
  type RequestType,
  migrate,
  migrationStatus,
} from "@kvs/protocol";
import * as z from "zod";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** No pause of a busy machine ends such a lease. */
const LONG = { ttlMs: 600_000 };
const COUNT = { $inc: { runs: 1 } };

function appOf(run: NonNullable<Migration["run"]>): DatabaseDefinition {
  const things = { schema: { required: ["runs"] }, indexes: [{ key: { runs: 1 } }] } as const;
  return { collections: { things }, migrations: [{ name: "count", run }] };
}

/**
 * Migrates to `app`, but delays its first request of one type until another caller has taken the
 * lease and migrated to `successor`.
 */
async function migrateLate(
  database: Database,
  delayed: RequestType,
  app: DatabaseDefinition,
  successor: DatabaseDefinition,
): Promise<void> {
  const { name, environment, executor: inner } = database as ExecutorDatabase;
  let takeover: Promise<unknown> | undefined;
  const executor: DatabaseExecutor = {
    begin: (options) => inner.begin(options),
    execute(request, context) {
      if (request.type !== delayed) return inner.execute(request, context);
      takeover ??= database
        .collection("_kvs.leases")
        .deleteMany({})
        .then(() => migrate(database, successor, LONG));
      return takeover.then(() => inner.execute(request, context)) as never;
    },
  };
  const { clock, random } = environment;
  const late = new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
  await migrate(late, app, LONG);
  assert.ok(takeover, `the migration must send the request ${delayed}`);
}

const LATE_WRITES: readonly [RequestType, (database: Database) => Promise<unknown>][] = [
  ["dropIndex", (db) => db.collection("things").dropIndex("email_1")],
  ["renameCollection", (db) => db.renameCollection("things", "others")],
  ["remove", (db) => db.collection("things").delete("a")],
  ["createIndex", async () => {}], // `migrate` sends it for the declared index
];

const Line = z.object({ sku: z.string() });
const Order = z.object({ n: z.int(), lines: z.array(Line) });
const RUNNING = { collections: { orders: { schema: Order } } };
const PricedOrder = Order.extend({
  currency: z.string().default("EUR"),
  lines: z.array(Line.extend({ rebate: z.bigint().default(0n) })),
});

function releaseWith(schema: object, migration: Partial<Migration> = {}): DatabaseDefinition {
  return { collections: { orders: { schema } }, migrations: [{ name: "price", ...migration }] };
}

/**
 * Migrates to `next`. Before each request of `migrate` outside of its transactions, and at the end,
 * the running release writes in every way. So these writes meet each state in which a process can die.
 *
 * @returns The error of `migrate`, if it has failed.
 */
async function migrateBesideRunning(
  database: Database,
  next: DatabaseDefinition,
): Promise<unknown> {
  const orders = database.with(RUNNING).collection("orders");
  const failures: unknown[] = [];
  const write = async (): Promise<void> => {
    const order = { n: 1, lines: [{ sku: "a" }] };
    const id = await orders.insert(order);
    await orders.update(id, { $push: { lines: { sku: "b" } } });
    await orders.update("first", order, { upsert: true });
  };
  const { name, environment, executor: inner } = database as ExecutorDatabase;
  const executor: DatabaseExecutor = {
    begin: (options) => inner.begin(options),
    execute(request, context) {
      if (!/^(?:declare|checkSchema|modify|createIndex)$/u.test(request.type))
        return inner.execute(request, context);
      const written = write().catch((error: unknown) => failures.push(error));
      return written.then(() => inner.execute(request, context)) as never;
    },
  };
  const { clock, random } = environment;
  const beside = new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
  await migrate(database, RUNNING, LONG);
  await write();
  const error = await migrate(beside, next, LONG).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  await migrate(database, RUNNING, LONG);
  await write();
  assert.deepEqual(failures, []);
  return error;
}

const FAILING_RELEASES: Readonly<Record<string, DatabaseDefinition>> = {
  "its check": releaseWith(PricedOrder.extend({ total: z.number() })),
  "a step": releaseWith(PricedOrder.extend({ total: z.number() }), {
    run: (step) => step.walk("orders", () => ({ $set: { total: 1 } })).then(() => assert.fail()),
  }),
  "a unique index": {
    ...releaseWith(PricedOrder),
    collections: { orders: { schema: PricedOrder, indexes: [{ key: "n", unique: true }] } },
  },
};

export const MIGRATION_CASES: readonly ConformanceCase[] = [
  {
    name: "a new field with a constant default needs no walk, and no write of the running release fails",
    async run(database) {
      assert.equal(await migrateBesideRunning(database, releaseWith(PricedOrder)), undefined);

      const orders = database.collection("orders");
      assert.equal((await orders.checkSchema()).invalidCount, 0);
      assert.deepEqual(await orders.distinct("currency"), ["EUR"]);
      assert.deepEqual(await orders.distinct("lines.rebate", {}, { exact: true }), [0n]);
    },
  },
  ...Object.entries(FAILING_RELEASES).map(([cause, next]): ConformanceCase => ({
    name: `no write of the running release fails beside a migration that fails at ${cause}`,
    async run(database) {
      assert.match(String(await migrateBesideRunning(database, next)), /MIGRATION_FAILED/u);

      const orders = database.collection("orders");
      assert.equal(await orders.count({ currency: { $exists: true } }), 0);
      await expectError("SCHEMA_VIOLATION", () => orders.insert({ n: "1", lines: [] }));
    },
  })),
  {
    name: "a dry run lists the changes and the invalid documents, and development needs no migration",
    async run(database) {
      await migrate(database, RUNNING, LONG);
      await database.collection("orders").insertMany([0, 1].map((n) => ({ n, lines: [] })));
      const next = releaseWith(PricedOrder.extend({ n: z.int().min(1) }));
      const edited = { collections: { orders: { schema: PricedOrder } } };

      const { pending, collections } = await migrate(database, next, { dryRun: true });
      await assert.rejects(migrate(database, edited), /MIGRATION_MISMATCH.*development: true/u);
      await migrate(database, edited, { ...LONG, development: true });

      assert.deepEqual(pending, ["price"]);
      const [{ changes, breaking, invalidCount }] = collections as [(typeof collections)[0]];
      assert.deepEqual([changes.length, breaking.length, invalidCount], [3, 1, 1]);
      assert.equal(await database.collection("orders").count({ currency: "EUR" }), 2);
      assert.deepEqual(await migrate(database, edited), { revision: 0, applied: [] });
    },
  },
  ...LATE_WRITES.map(([type, write]): ConformanceCase => ({
    name: `a migration's ${type} has no effect if it arrives after another process has taken over`,
    async run(database) {
      const things = database.collection("things");
      await things.insert({ _id: "a", runs: 1 });
      const successor = {
        collections: { things: { indexes: [{ key: "email", unique: true }] } },
        migrations: [{ name: "count" }, { name: "unique addresses" }],
      };

      await migrateLate(
        database,
        type,
        appOf((step) => step.alter(write)),
        successor,
      );

      assert.deepEqual(
        (await things.indexes()).map(({ name }) => name),
        ["_id_", "email_1"],
      );
      assert.equal(await things.count(), 1);
    },
  })),
  {
    name: "concurrent writes of a migration's step.alter keep their order, and obey db.as",
    async run(database) {
      await database.collection("notes").setRules({ write: { owner: "$$user.sub" } });
      const alter = async (db: Database): Promise<void> => {
        await Promise.all(Array.from({ length: 50 }, (_, n) => db.kv.put("last", n)));
        const notes = db.as({ sub: "ada" }).collection("notes");
        await notes.insertOne({ owner: "ada" });
        await expectError("FORBIDDEN", () => notes.insert({ owner: "bob" }));
      };

      await migrate(
        database,
        appOf((step) => step.alter(alter)),
        LONG,
      );

      assert.equal(await database.kv.get("last"), 49);
      assert.equal(await database.collection("notes").count(), 1);
    },
  },
  {
    name: "a migration runs once among several callers, over ids of every type, beside a user's collection migrations",
    async run(database) {
      const ids = [
        null,
        Number.NaN,
        -1.5,
        new Double(2),
        3n,
        2n ** 60n,
        "",
        "a",
        { a: 1n },
        Uint8Array.of(1),
        new ObjectId("0".repeat(24)),
        true,
        new Date(5),
      ];
      const things = database.collection<object, unknown>("things");
      await things.insertMany(ids.map((_id) => ({ _id })));
      await database.collection("migrations").insert({ _id: "record", name: "count" });
      const app = appOf(async (step) => {
        await step.walk("things", () => COUNT, { batchSize: 2 });
        await step.walk<{ runs: number }>("things", (thing) => ({
          ...thing,
          runs: thing.runs + 1,
        }));
      });

      const results = await Promise.all([1, 2, 3].map(() => migrate(database, app, LONG)));

      assert.deepEqual(
        results.flatMap(({ applied }) => applied),
        ["count"],
      );
      assert.equal(await things.countDocuments({ runs: 2 }, { hint: "runs_1" }), ids.length);
      assert.equal(await things.count({ _id: { $type: "long" } }), 2);
      assert.deepEqual(await database.collection("migrations").find().toArray(), [
        { _id: "record", name: "count" },
      ]);
    },
  },
  {
    name: "a failed migration shows its error, and resumes behind its last commit",
    async run(database) {
      const things = database.collection<{ runs?: number }, number>("things");
      const failingAt = (bad: number): DatabaseDefinition =>
        appOf(async (step) => {
          await step.transaction((tx) =>
            tx.collection("things").insertMany([0, 1, 2, 3, 4].map((_id) => ({ _id }))),
          );
          await step.walk<{ _id: number }>(
            "things",
            ({ _id }) => (_id === bad ? assert.fail("no price") : COUNT),
            { batchSize: 1 },
          );
        });

      await assert.rejects(migrate(database, failingAt(3), LONG), {
        code: "MIGRATION_FAILED",
        outcome: "applied",
      });
      const {
        state,
        error,
        migrations: [failed],
      } = await migrationStatus(database);
      await migrate(database, failingAt(0), LONG);

      assert.deepEqual([state, failed!.state, failed!.documentCount], ["failed", "failed", 3]);
      assert.equal(error, 'in the migration "count", at the document 3 of "things": no price');
      assert.equal(await things.count({ runs: 1 }), 5);
      assert.equal((await migrationStatus(database)).error, undefined);
    },
  },
  {
    name: "a walk of a migration loses no update of the application, and no older program puts its schema back",
    async run(database) {
      const schema = { required: ["n"] };
      const older = { collections: { things: { schema } } };
      const things = database.collection("things");
      await migrate(database, older, LONG);
      await things.insert({ _id: "a", n: 0 });
      const app = appOf((step) =>
        step.walk<{ n: number }>("things", async (thing) => {
          if (thing.n === 0) await things.update("a", { $inc: { n: 1 } });
          return { ...thing, runs: 1 };
        }),
      );

      await migrate(database, app, LONG);

      assert.deepEqual(await migrate(database, older), { revision: 1, applied: [] });
      assert.deepEqual(await database.collection("things", { schema }).get("a"), {
        _id: "a",
        n: 1,
        runs: 1,
      });
      await expectError("COLLECTION_DECLARED", () => things.setSchema(schema));
      await expectError("SCHEMA_VIOLATION", () => things.insert({ n: 1 }));
    },
  },
];
