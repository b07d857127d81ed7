/** Deadlines, the admission of scans, and full connections. All times are virtual. */
import { MemoryBudget } from "@kvs/env";
import { type Database, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withReplicas } from "./replicated-world.ts";
import { type World, failureOf, withServer } from "./world.ts";

const CALM = { knobs: { buggify: false } };
const NARROW = { ...CALM, server: { limits: { connectionRequestsMax: 8 } } };
const ON_DISK = { ...CALM, isOnDisk: true };
const NO_EFFECT = { code: "DEADLINE_EXCEEDED", outcome: "none" };
const INCREMENT = { $inc: { n: 1 } };
const DOCUMENTS = 12_000;

const withCluster: typeof withReplicas = (options, body) =>
  withReplicas(options, async (world) => {
    await world.leader();
    await body(world);
  });

/** Begins a transaction that holds the locks of the key `k` and of the document `d`. */
async function lockBoth(db: Database): Promise<Transaction> {
  await db.kv.put("k", "initial");
  await db.collection("c").insert({ _id: "d", n: 0 });
  const tx = await db.begin();
  await tx.kv.put("k", "locked");
  await tx.collection("c").update("d", INCREMENT);
  return tx;
}

function times<T>(count: number, call: (index: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => call(index)));
}

function expectAscending(results: readonly { readonly version: number }[]): void {
  const versions = results.map(({ version }) => version);
  expect(versions).toEqual(versions.toSorted((a, b) => a - b));
}

/** Fills a collection beyond the cache, so that its scans take virtual time. */
async function fill({ connect }: World): Promise<Database> {
  const db = await connect({ timeoutMs: 500_000 });
  const pad = "x".repeat(300);
  const documents = Array.from({ length: DOCUMENTS }, (_, at) => ({ at, n: 0, pad }));
  await db.collection("c").insertMany(documents);
  return db;
}

async function timeOf(
  { environment: { clock } }: World,
  call: () => Promise<unknown>,
): Promise<number> {
  const beganMs = clock.monotonicMs();
  await call();
  return clock.monotonicMs() - beganMs;
}

test.each([400, 3000])(
  "writes that wait for a lock or for room fail without effect within a timeout of %d ms",
  (timeoutMs) =>
    withCluster(NARROW, async ({ connect, sleep }) => {
      const db = await connect();
      const tx = await lockBoth(db);
      const hasty = await connect({ timeoutMs });
      await hasty.kv.put("other", 1);
      const writes = [
        () => hasty.kv.put("k", "late"),
        () => hasty.kv.delete("k"),
        () => hasty.collection("c").update("d", INCREMENT),
        () => hasty.collection("c").updateMany({}, INCREMENT),
      ];

      const errors = await times(20, (index) => failureOf(writes[index % writes.length]!()));
      await tx.commit();
      await sleep(1000);

      for (const error of errors) expect(error).toMatchObject(NO_EFFECT);
      expect(await db.kv.get("k")).toBe("locked");
      expect(await db.collection("c").get("d")).toMatchObject({ n: 1 });
    }),
);

test("the writes at the end of a long queue stop before those at its head", () =>
  withServer(ON_DISK, async (world) => {
    const db = await world.connect({ timeoutMs: 4000 });
    await lockBoth(db);

    const timesMs = await times(600, () => timeOf(world, () => failureOf(db.kv.put("k", 1))));

    expect(timesMs[0]! - timesMs.at(-1)!).toBeGreaterThan(300);
  }));

test("a burst that moves fast enough to finish in time does not stop early", () =>
  withServer(
    { ...CALM, server: { limits: { connectionRequestsMax: 1100 } }, memory: { commitMs: 400 } },
    async ({ connect }) => {
      const db = await connect({ timeoutMs: 2000 });

      await times(4400, (index) => db.kv.put(`k${index}`, index));

      expect(await db.kv.get("k4399")).toBe(4399);
    },
  ));

test("an expired write whose refusal is lost does not commit after a later write of its key", () =>
  withCluster(NARROW, async ({ connect, sleep, simulation, leader }) => {
    await lockBoth(await connect());
    const db = await connect({ timeoutMs: 5000 });
    await db.kv.put("other", "initial");
    const name = await leader();
    // These fill the connection. The reset releases their lock, so their retries succeed.
    const waiters = times(8, () => db.kv.put("k", "late"));
    const expired = db.kv.put("other", "earlier").catch(() => undefined);
    await sleep(4450);
    const later = db.kv.put("other", "later");

    simulation.network.override(name, "client", { delayMinMs: 200 });
    await sleep(150);
    simulation.network.override(name, "client", { delayMinMs: 0 });
    simulation.network.resetConnections("client", name);
    await Promise.all([waiters, expired, later]);

    expect(await db.kv.get("other")).toBe("later");
  }));

test("updates that still scan or wait for a slot at their deadline stop without effect", () =>
  withServer(ON_DISK, async (world) => {
    const db = await fill(world);
    const update = (on: Database) => on.collection("c").updateOne({ at: DOCUMENTS - 1 }, INCREMENT);
    const scanMs = await timeOf(world, () => update(db));
    const hasty = await world.connect({ timeoutMs: Math.ceil(scanMs * 3) });

    const results = await Promise.allSettled(Array.from({ length: 40 }, () => update(hasty)));
    await world.sleep(20 * scanMs);

    const errors = results.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
    expect(errors.length).toBeGreaterThan(0);
    for (const error of errors) expect(error).toMatchObject(NO_EFFECT);
    expect(await db.collection("c").findOne({ at: DOCUMENTS - 1 })).toMatchObject({
      n: 1 + results.length - errors.length,
    });
  }));

test("an updateMany that has no time left for its commit fails without effect, and gives advice", () =>
  withServer(ON_DISK, async (world) => {
    const db = await fill(world);
    const tx = await db.begin();
    await tx.collection("c").updateOne({ at: 0 }, INCREMENT);
    const hasty = await world.connect({ timeoutMs: 9000 });

    const failure = failureOf(hasty.collection("c").updateMany({}, INCREMENT));
    await world.sleep(4900); // computing takes no virtual time, so the lock slows the write down
    await tx.rollback();

    const message = expect.stringMatching(/too many documents.*timeoutMs.*atomic: false/);
    expect(await failure).toMatchObject({ ...NO_EFFECT, message });
    expect(await db.collection("c").countDocuments({ n: 0 })).toBe(DOCUMENTS);
  }));

test("of many concurrent scans of any kind, the first finish long before the last", () =>
  withServer(ON_DISK, async (world) => {
    const documents = (await fill(world)).collection("c");
    const filter = { at: -1 };
    for (const scan of [
      () => documents.countDocuments(filter),
      () => documents.findOne(filter),
      () => documents.aggregate([{ $match: filter }]).toArray(),
      () => documents.updateOne(filter, INCREMENT),
    ]) {
      const timesMs = await times(16, () => timeOf(world, scan));

      expect(Math.min(...timesMs)).toBeLessThan(Math.max(...timesMs) / 2);
    }
  }));

test.each([
  ["requests", "commit", { connectionRequestsMax: 8 }],
  ["requests", "rollback", { connectionRequestsMax: 8 }],
  ["bytes", "commit", { connectionBytesMax: 200 }],
] as const)(
  "at a connection's limit of %s, a transaction can read, write and %s",
  (_limit, end, limits) =>
    withCluster({ server: { limits } }, async ({ connect, sleep }) => {
      const db = await connect({ timeoutMs: 4000 });
      const tx = await lockBoth(db);
      const puts = times(40, (index) => db.kv.put("k", index));
      await sleep(100);

      await times(30, () => tx.collection("c").update("d", INCREMENT));
      expect(await tx.collection("c").find().toArray()).toMatchObject([{ n: 31 }]);
      await tx[end]();

      expectAscending(await puts);
      expect(await db.collection("c").get("d")).toMatchObject({ n: end === "commit" ? 31 : 0 });
    }),
);

test("lease renewals and status requests get through a full connection", () =>
  withCluster(NARROW, async ({ connect, sleep }) => {
    const tx = await lockBoth(await connect());
    const db = await connect({ timeoutMs: 4500 });
    const lease = await db.lease("a", { ttlMs: 500 });
    const puts = times(40, (index) => db.kv.put("k", index));

    await sleep(3000);
    await db.cluster().getClusterStatus();
    await tx.commit();

    expect(lease.signal.aborted).toBe(false);
    expectAscending(await puts);
  }));

test("transactions that begin among the writes of a full connection commit all their writes", () =>
  withCluster({ server: NARROW.server }, async ({ connect }) => {
    const db = await connect();
    await db.kv.put("k", 0);

    await times(30, async (index) => {
      const puts = times(5, () => db.kv.put("k", index));
      await db.transaction((tx) => times(3, () => tx.collection("c").insert({ index })));
      await puts;
    });

    expect(await db.collection("c").countDocuments()).toBe(90);
  }));

test.each([
  ["the inbox holds", 1 << 30, 1 << 20],
  ["the request memory holds", 16 << 20, 64 << 20],
])(
  "a commit gets past more bytes than %s, and the refused writes keep their order",
  (_what, memoryBytes, connectionBytesMax) => {
    const budgets: MemoryBudget[] = [];
    return withCluster(
      {
        ...CALM,
        server: { limits: { connectionBytesMax } },
        nodeOf: (_name, environment) => {
          budgets.push(new MemoryBudget(memoryBytes));
          return { environment: { ...environment, memory: budgets.at(-1)! } };
        },
      },
      async ({ connect, sleep }) => {
        const db = await connect({ timeoutMs: 60_000 });
        const tx = await lockBoth(db);
        const value = new Uint8Array(100_000);
        const puts = times(240, () => db.kv.put("k", value));
        await sleep(400);

        // The puts' lock timeout would make room after 5 s.
        expect(await Promise.race([tx.commit(), sleep(2000)])).toBeDefined();

        expectAscending(await puts);
        await sleep(1000);
        expect(budgets.map(({ usedBytes }) => usedBytes)).toEqual([0, 0, 0]);
      },
    );
  },
);
