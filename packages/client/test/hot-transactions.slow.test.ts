import { KvsError } from "@kvs/env";
import { type Job as QueueJob, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../src/connect-with.ts";
import { NODES, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

/** A commit takes at least this long, while the client is next to every node. */
const ROUND_MS = 40;
const KNOBS = { buggify: false, link: { delayMinMs: ROUND_MS / 2, delayMeanMs: 0 } };
const NEAR = { delayMinMs: 0.1, delayMeanMs: 0 };
const COUNT = 48;
const NUMBERS = Array.from({ length: COUNT }, (_, at) => at + 1);
const ADD = { $inc: { n: 1 } };

interface Total {
  _id?: string;
  n: number;
}

interface Job {
  _id?: number;
  state: string;
  at: number;
}

interface World extends ReplicatedWorld {
  readonly db: ConnectedDatabase;
  /** Runs the calls at once. Returns their results, and how many rounds of replication they took. */
  readonly race: <T>(call: (n: number) => Promise<T>) => Promise<{ results: T[]; rounds: number }>;
  /** Cuts the leader off from the other nodes, so that all it proposes is lost. Heals that later. */
  readonly isolateLeader: () => Promise<void>;
}

function withFarNodes(body: (world: World) => Promise<void>): Promise<void> {
  return withReplicas({ knobs: KNOBS }, async (world) => {
    const { network } = world.simulation;
    const { clock } = world.environment;
    for (const name of NODES) {
      network.override("client", name, NEAR);
      network.override(name, "client", NEAR);
    }
    await world.leader();
    await using db = await world.connect({ timeoutMs: 20_000 });
    await db.collection<Total>("totals").insert({ _id: "all", n: 0 });
    await db.collection("orders").insert({});
    await db.kv.put("total", 0);
    await body({
      ...world,
      db,
      race: async (call) => {
        const startMs = clock.monotonicMs();
        const results = await Promise.all(NUMBERS.map(call));
        return { results, rounds: (clock.monotonicMs() - startMs) / ROUND_MS };
      },
      isolateLeader: async () => {
        const leader = await world.leader();
        network.partition([[leader], NODES.filter((name) => name !== leader)]);
        void world.sleep(3000).then(() => world.simulation.heal([...NODES, "client"]));
      },
    });
  });
}

function checkOut(tx: Transaction): void {
  tx.atCommit.collection("orders").insert({});
  tx.atCommit.collection("totals").update("all", ADD);
}

async function totalOf(db: ConnectedDatabase): Promise<number> {
  return (await db.collection<Total>("totals").get("all"))!.n;
}

function sorted(numbers: readonly (number | undefined)[]): (number | undefined)[] {
  return numbers.toSorted((a, b) => a! - b!);
}

test.each<[string, (db: ConnectedDatabase) => Promise<unknown>]>([
  ["atCommit in a callback", (db) => db.transaction(async (tx) => checkOut(tx))],
  [
    "atCommit after begin",
    async (db) => {
      const tx = await db.begin();
      checkOut(tx);
      await tx.commit();
    },
  ],
  [
    "bulkWrite",
    (db) =>
      db
        .collection("totals")
        .bulkWrite([
          { insertOne: { document: {} } },
          { updateOne: { filter: { _id: "all" }, update: ADD } },
        ]),
  ],
  ["updateMany", (db) => db.collection("totals").updateMany({ n: { $gte: 0 } }, ADD)],
])("commits of one document share their rounds of replication: %s", (_, add) =>
  withFarNodes(async ({ db, race }) => {
    const { rounds } = await race(() => add(db));

    expect(await totalOf(db)).toBe(COUNT);
    expect(rounds).toBeLessThan(6);
  }),
);

test.each([
  ["getForUpdate", 6],
  ["get", 16],
] as const)("callbacks that read with %s see each other's undecided commits", (read, roundsMax) =>
  withFarNodes(async ({ db, race }) => {
    const { results, rounds } = await race(() =>
      db.transaction(async (tx) => {
        const next = (await tx[read]<number>("total"))! + 1;
        await tx.put("total", next);
        return next;
      }),
    );

    expect(sorted(results)).toEqual(NUMBERS);
    expect(rounds).toBeLessThan(roundsMax);
  }),
);

test.each([true, false])("sorted claims take the next job at once; with an index: %s", (hasIndex) =>
  withFarNodes(async ({ db, race }) => {
    const jobs = db.collection<Job, number>("jobs");
    if (hasIndex) await jobs.createIndex({ state: 1, at: 1 });
    await jobs.insertMany(NUMBERS.slice(8).map((at) => ({ _id: -at, state: "new", at })));

    const { results, rounds } = await race(() =>
      jobs.findOneAndUpdate({ state: "new" }, { $set: { state: "taken" } }, { sort: { at: 1 } }),
    );

    expect(sorted(results.flatMap((job) => job?.at ?? []))).toEqual(NUMBERS.slice(8));
    expect(rounds).toBeLessThan(6);
  }),
);

test("the change log has the previous value of each transaction in a chain", () =>
  withFarNodes(async ({ db, race }) => {
    const totals = db.collection<Total>("totals");
    const feed = totals.watch(undefined, { from: await totals.watch().token() });

    const { rounds } = await race(() => db.transaction(async (tx) => checkOut(tx)));

    const steps: number[][] = [];
    for await (const { changes } of feed) {
      for (const change of changes)
        if (change.type === "update") steps.push([change.previous.n, change.value.n]);
      if (steps.length === COUNT) break;
    }
    expect(steps).toEqual(NUMBERS.map((n) => [n - 1, n]));
    expect(rounds).toBeLessThan(6);
  }));

test("a callback's pipeline gets the documents of an undecided commit in their order", () =>
  withFarNodes(async ({ db, sleep }) => {
    await db.collection<{ _id: number }>("numbers").insertMany([2, 4, 6].map((_id) => ({ _id })));
    const writer = await db.begin();
    await writer.put("total", 1);
    await writer.collection<{ _id: number }>("numbers").insertMany([{ _id: 1 }, { _id: 5 }]);
    let isDurable = false;

    const found = await db.transaction(async (tx) => {
      await tx.savepoint();
      void writer.commit().then(() => (isDurable = true));
      await sleep(5);
      await tx.getForUpdate("total");
      const pipeline = [{ $group: { _id: null, ids: { $push: "$_id" } } }];
      return { groups: await tx.collection("numbers").aggregate(pipeline).toArray(), isDurable };
    });

    expect(found).toEqual({ groups: [{ _id: null, ids: [1, 2, 4, 5, 6] }], isDurable: false });
  }));

/**
 * Commits `total: "lost"` and `n: -1` on a leader that is cut off, while `reader` is open.
 * The reader must call `untilProposed` before it reads.
 */
async function readDuringLostCommit<T>(
  { db, isolateLeader, sleep }: World,
  reader: (untilProposed: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const writer = await db.begin();
  await writer.put("total", "lost");
  await writer.collection("totals").update("all", { $set: { n: -1 } });
  const proposed = Promise.withResolvers<void>();
  const reading = reader(() => proposed.promise);
  reading.catch(() => undefined);
  await sleep(4 * ROUND_MS); // the reader's begin is confirmed
  await isolateLeader();
  const committing = writer.commit();
  void sleep(5).then(proposed.resolve);
  await expect(committing).rejects.toMatchObject({ outcome: "none" });
  return reading;
}

test.each(["returns", "throws", "rolls back and throws", "writes", "prepares"] as const)(
  "a callback that has read a commit that a failover takes back, and then %s, runs again",
  (ending) =>
    withFarNodes(async (world) => {
      const seen: unknown[] = [];

      const outcome = await readDuringLostCommit(world, (untilProposed) =>
        world.db
          .transaction(async (tx) => {
            await untilProposed();
            const total = await tx.getForUpdate<number | string>("total");
            seen.push(total);
            if (ending === "rolls back and throws") await tx.rollback();
            if (ending.endsWith("throws")) throw new Error(`${total}`);
            if (ending !== "returns") await tx.put("copy", total);
            if (ending === "prepares") await tx.prepare("id");
            return `${total}`;
          })
          .catch((error: Error) => error.message),
      );

      expect(seen).toEqual(["lost", 0]);
      expect(outcome).toBe("0");
    }),
);

test("a worker keeps its job if a failover takes back the job's removal", () =>
  withFarNodes(async ({ db, isolateLeader, sleep }) => {
    const queue = db.queue("mail");
    await queue.add("hello");
    const started = Promise.withResolvers<QueueJob<unknown>>();
    const ended = Promise.withResolvers<void>();
    await using _worker = queue.work((job) => (started.resolve(job), ended.promise));
    const job = await started.promise;
    const remover = await db.begin();
    await remover.collection("_kvs.queue.mail").delete(job.key);

    const finished = job.finish(async () => "finished").finally(ended.resolve);
    await sleep(4 * ROUND_MS); // it waits for the remover's lock
    await isolateLeader();
    remover.commit().catch(() => undefined);

    expect(await finished).toBe("finished");
  }));

test("a holder keeps its lease if a failover takes back the takeover that its retry has read", () =>
  withFarNodes(async ({ db, isolateLeader, sleep }) => {
    await using lease = await db.lease("cron", { ttlMs: 60_000 });
    const taker = await db.begin();
    await taker.collection("_kvs.leases").update("holder/cron", { $set: { holder: "other" } });
    let runCount = 0;

    await lease.transaction(async () => {
      if (++runCount > 1) return;
      // The retry's begin takes one round. The takeover is proposed just before that ends.
      void sleep(ROUND_MS - 2).then(() => taker.commit().catch(() => undefined));
      void sleep(ROUND_MS + 8).then(isolateLeader);
      throw new KvsError("TXN_CONFLICT", "again", { outcome: "none", retryable: true });
    });

    expect(lease.signal.aborted).toBe(false);
  }));

test("a callback whose leader dies after an undecided read runs again in place of throwing", () =>
  withFarNodes(async ({ db, leader, isolateLeader, kill, sleep }) => {
    const writer = await db.begin();
    await writer.put("total", "lost");
    const dying = await leader();
    const seen: unknown[] = [];

    const failed = db.transaction(async (tx) => {
      if (seen.length === 0) {
        await tx.savepoint();
        await isolateLeader();
        writer.commit().catch(() => undefined);
        await sleep(5);
      }
      if (seen.push(await tx.getForUpdate("total")) === 1) kill(dying);
      throw new Error(String(seen.at(-1)));
    });

    await expect(failed).rejects.toThrow(/^0$/);
    expect(seen).toEqual(["lost", 0]);
  }));

test("a callback's error is thrown after one run if what the callback has read becomes durable", () =>
  withFarNodes(async ({ db, sleep }) => {
    const seen: unknown[] = [];

    const failed = db.transaction(async (tx) => {
      await tx.savepoint();
      void db.kv.put("total", 1);
      await sleep(5);
      seen.push(await tx.getForUpdate("total"));
      throw new Error("mine");
    });

    await expect(failed).rejects.toThrow("mine");
    expect(seen).toEqual([1]);
  }));

test("a callback that has committed by itself does not run again for its error", () =>
  withFarNodes(async ({ db }) => {
    const failed = db.transaction(async (tx) => {
      await tx.collection("totals").update("all", ADD);
      await tx.commit();
      throw new Error("mine");
    });

    await expect(failed).rejects.toThrow("mine");
    expect(await totalOf(db)).toBe(1);
  }));

test.each<[string, (db: ConnectedDatabase, wait: () => Promise<void>) => Promise<unknown>]>([
  [
    "a transaction from begin",
    async (db, wait) => {
      await using tx = await db.begin();
      await wait();
      return await tx.getForUpdate("total");
    },
  ],
  [
    "a read-only callback",
    (db, wait) => db.transaction((tx) => wait().then(() => tx.get("total")), { readOnly: true }),
  ],
  [
    "the error of a write of atCommit",
    async (db, wait) => {
      const { version } = (await db.kv.getEntry("total"))!;
      const tx = await db.begin();
      await wait();
      tx.atCommit.put("total", 1, { ifVersion: version });
      return tx.commit();
    },
  ],
  [
    "a sorted claim without a match",
    async (db, wait) => {
      await wait();
      const totals = db.collection<Total>("totals");
      return (await totals.findOneAndUpdate({ n: 0 }, ADD, { sort: { n: 1 } }))?.n;
    },
  ],
])("a commit that a failover takes back does not show in %s", (_, read) =>
  withFarNodes(async (world) => {
    const outcome = await readDuringLostCommit(world, (wait) =>
      read(world.db, wait).catch((error: { retryable: boolean }) => (error.retryable ? 0 : error)),
    );

    expect(outcome).toBe(0);
  }),
);
