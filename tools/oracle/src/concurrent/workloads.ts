/**
 * What the callers of a concurrent run do. The operations of a workload commute: in whatever order a server executes them, the
 * same documents remain, and its change stream has as many events of each type. So two servers can be compared.
 */
import assert from "node:assert/strict";
import { type Random } from "@kvs/env";
import { type ClientSession, type Db, MongoBulkWriteError, type MongoClient } from "mongodb";

export interface Caller {
  readonly client: MongoClient;
  readonly db: Db;
  /** From 0. */
  readonly number: number;
  /** Its own. An operation draws before its first call, so that a retry changes no later draw. */
  readonly random: Random;
}

export interface Workload {
  /** Where it writes in ways that a stream can replay. */
  readonly collections: readonly string[];
  /** The errors that its callers must expect, as `countErrors` names them. */
  readonly errors: readonly string[];
  prepare(db: Db, callerCount: number): Promise<unknown>;
  /** Each throws if it sees an invariant broken. */
  readonly operations: readonly ((caller: Caller) => Promise<unknown>)[];
  /** Throws if an invariant is broken once all callers have ended. */
  check?(db: Db): Promise<void>;
}

interface Counter {
  readonly _id: number;
  readonly count: number;
}

const COUNTERS = 60;
const ACCOUNTS = 8;
const BALANCE = 100;

/** Each call makes the state of one run. */
export const WORKLOADS: Readonly<Record<string, () => Workload>> = {
  counters,
  signUps,
  bank,
  queue,
  editors,
  reports,
};

/** Lists of updates and upserts in different orders, beside updates of many documents. */
function counters(): Workload {
  const update = { $inc: { count: 1 } };
  return {
    collections: ["counters", "tallies"],
    errors: [],
    prepare: async (db) => {
      await db.collection<Counter>("counters").insertMany(counted(COUNTERS));
      await db.collection("counters").createIndex({ count: 1 });
      await db.createCollection("tallies");
    },
    operations: [
      ({ db, random }) => {
        const ids = someOf(random, COUNTERS, 30);
        const list = ids.map((_id) => ({ updateOne: { filter: { _id }, update } }));
        return db.collection<Counter>("counters").bulkWrite(list, { ordered: ids[0]! % 2 === 0 });
      },
      ({ db, random }) => {
        const ids = someOf(random, 5 * COUNTERS, 30);
        const list = ids.map((_id) => ({ updateOne: { filter: { _id }, update, upsert: true } }));
        return db.collection<Counter>("tallies").bulkWrite(list);
      },
      async ({ db, random }) => {
        const below = 1 + random.below(COUNTERS);
        const filter = { _id: { $lt: below } };
        const { modifiedCount } = await db
          .collection<Counter>("counters")
          .updateMany(filter, update);
        assert.equal(modifiedCount, below, "updateMany writes each document once");
      },
      async ({ db }) => {
        const all = await db.collection("counters").find({}, { batchSize: 7 }).toArray();
        assert.equal(all.length, COUNTERS, "a cursor gives each document once");
      },
    ],
  };
}

/** Lists of inserts that collide in a unique index. */
function signUps(): Workload {
  let insertedCount = 0;
  return {
    collections: ["users"],
    errors: ["insert: 11000"],
    prepare: (db) => db.collection("users").createIndex({ email: 1 }, { unique: true }),
    operations: [
      async ({ db, random }) => {
        const users = someOf(random, 400, 20).map((_id) => ({ _id, email: `${_id}@example.com` }));
        const result = await db
          .collection<{ _id: number }>("users")
          .insertMany(users, { ordered: false })
          .catch((error: unknown) => {
            if (error instanceof MongoBulkWriteError && error.code === 11_000) return error;
            throw error;
          });
        insertedCount += result.insertedCount;
      },
    ],
    check: async (db) => {
      const count = await db.collection("users").countDocuments();
      assert.equal(insertedCount, count, "each user was inserted by one caller");
    },
  };
}

/** Transactions that read balances and write them back, and pass a message through an outbox. */
function bank(): Workload {
  let messageCount = 0;
  const move = async (db: Db, session: ClientSession, _id: number, amount: number) => {
    const accounts = db.collection<Counter>("accounts");
    const { count } = (await accounts.findOne({ _id }, { session }))!;
    await accounts.updateOne({ _id }, { $set: { count: count + amount } }, { session });
  };
  return {
    collections: ["accounts", "outbox"],
    errors: ["in a transaction: 112", "in a transaction: 251"],
    prepare: async (db) => {
      await db.collection<Counter>("accounts").insertMany(counted(ACCOUNTS, BALANCE));
      await db.createCollection("outbox");
    },
    operations: [
      ({ client, db, random }) => {
        const [from, to] = someOf(random, ACCOUNTS, 2);
        const [amount, isAborted] = [1 + random.below(9), random.below(5) === 0];
        const message = { _id: messageCount++ };
        return inTransaction(client, async (session) => {
          await move(db, session, from!, -amount);
          await move(db, session, to!, amount);
          await db.collection<{ _id: number }>("outbox").insertOne(message, { session });
          await db.collection<{ _id: number }>("outbox").deleteOne(message, { session });
          if (isAborted) await session.abortTransaction();
        });
      },
      ({ client, db }) =>
        inTransaction(client, async (session) => {
          const accounts = db.collection<Counter>("accounts").find({}, { session, batchSize: 3 });
          const sum = (await accounts.toArray()).reduce((all, { count }) => all + count, 0);
          assert.equal(sum, ACCOUNTS * BALANCE, "a transaction sees no half of a transfer");
        }),
    ],
  };
}

/** Workers take the first job of a queue. Each adds one before, so there always is one. */
function queue(): Workload {
  const taken = new Set<number>();
  let jobCount = 0;
  return {
    collections: ["jobs"],
    errors: [],
    prepare: (db) => db.collection("jobs").createIndex({ state: 1, _id: 1 }),
    operations: [
      async ({ db }) => {
        const jobs = db.collection<{ _id: number; state: string }>("jobs");
        await jobs.insertOne({ _id: jobCount++, state: "new" });
        const take = () =>
          jobs.findOneAndUpdate(
            { state: "new" },
            { $set: { state: "taken" } },
            { sort: { _id: 1 } },
          );
        let job = await take();
        while (job === null) job = await take(); // a search may miss a job that is added behind it
        assert.ok(!taken.has(job._id), "a job is taken once");
        taken.add(job._id);
        assert.equal((await jobs.deleteOne({ _id: job._id })).deletedCount, 1);
      },
    ],
  };
}

/** Transactions that nobody repeats. Each reads what all write, and writes only its caller's own document. */
function editors(): Workload {
  return {
    collections: ["posts"],
    errors: [],
    prepare: (db, callerCount) =>
      db
        .collection<Counter>("posts")
        .insertMany(counted(callerCount).map((post) => ({ ...post, author: post._id }))),
    operations: [
      async ({ client, db, number }) => {
        await using session = client.startSession();
        session.startTransaction();
        await db.collection("posts").find({}, { session }).toArray();
        await db
          .collection("posts")
          .updateOne({ author: number }, { $inc: { count: 1 } }, { session });
        await session.commitTransaction();
      },
    ],
  };
}

/** Pipelines that write, beside builds of one index and collections that are replaced and dropped. */
function reports(): Workload {
  const sum = [{ $set: { count: { $add: ["$count", "$$new.count"] } } }];
  return {
    collections: [],
    errors: [],
    prepare: async (db) => {
      await db.collection<Counter>("sales").insertMany(counted(20, 1));
      await db.collection<Counter>("totals").insertMany(counted(20));
    },
    operations: [
      ({ db }) =>
        db
          .collection("sales")
          .aggregate([{ $merge: { into: "totals", whenMatched: sum } }])
          .toArray(),
      ({ db }) => db.collection("totals").createIndex({ count: 1 }),
      async ({ db, number, random }) => {
        const [name, count] = [`report${number}`, 1 + random.below(20)];
        await db
          .collection("sales")
          .aggregate([{ $match: { _id: { $lt: count } } }, { $out: name }])
          .toArray();
        assert.equal(await db.collection(name).countDocuments(), count, "$out replaces its target");
        if (count % 3 === 0) await db.dropCollection(name);
      },
    ],
  };
}

async function inTransaction(
  client: MongoClient,
  body: (session: ClientSession) => Promise<void>,
): Promise<void> {
  await using session = client.startSession();
  await session.withTransaction(body);
}

function counted(length: number, count = 0): Counter[] {
  return Array.from({ length }, (_, _id) => ({ _id, count }));
}

/** Different numbers below a bound, in any order. */
function someOf(random: Random, bound: number, count: number): number[] {
  const drawn = new Set<number>();
  while (drawn.size < count) drawn.add(random.below(bound));
  return [...drawn];
}
