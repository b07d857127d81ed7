import { type Database, type DatabaseDefinition, type QueueWorker, migrate } from "@kvs/protocol";
import { expect } from "vitest";

const APP: DatabaseDefinition = {
  collections: { orders: { schema: { required: ["n"] } } },
  migrations: [
    {
      name: "first",
      run: (step) => step.transaction((tx) => tx.collection("orders").insert({ n: 1 })),
    },
  ],
};
/** A copy waits 1.5 times as long for the original's worker and holder. A busy machine may end those early, which no check minds. */
const TTL = { ttlMs: 1000 };
const PATIENCE = { timeout: 120_000 };

export interface RunningApplication {
  /** It waits for the jobs of an empty queue. */
  readonly idleWorker: QueueWorker;
  /** Checks that the application can be started in a copy of its database, and finds all its work there. */
  expectToGoOnIn(copy: Database): Promise<void>;
}

/** Gives a database a migration, a held lease, and a job in each state. */
export async function startApplication(db: Database): Promise<RunningApplication> {
  const mail = db.queue<string>("mail");
  await migrate(db, APP);
  await mail.add("failed");
  const failing = mail.work({ attempts: 1 }, () => Promise.reject(new Error("no address")));
  await expect.poll(() => mail.jobs("failed"), PATIENCE).toHaveLength(1);
  await failing.close();
  await mail.add("running");
  const started = Promise.withResolvers<void>();
  mail.work(
    { ...TTL, attempts: 1000, onError: () => {} },
    () => new Promise(() => started.resolve()),
  );
  await started.promise;
  await mail.addMany([{ data: "ready" }, { data: "delayed", key: "later", delayMs: 3_600_000 }]);
  const { token } = await db.lease("billing", TTL);
  const resting = await restingJobs(db);
  return {
    idleWorker: db.queue("empty").work({ onError: () => {} }, () => {}),
    async expectToGoOnIn(copy) {
      const results = copy.collection("results");
      const next = copy
        .queue("mail")
        .work({ attempts: 1000 }, ({ data, finish }) =>
          finish((tx) => tx.collection("results").insert({ data })),
        );
      await using lease = await copy.lease("billing");
      await expect.poll(() => results.count(), PATIENCE).toBe(2);
      await next.close();

      expect(lease.token).toBeGreaterThan(token);
      expect(await results.distinct("data")).toEqual(["ready", "running"]);
      expect(await copy.queue("mail").stats()).toMatchObject({
        ready: 0,
        delayed: 1,
        running: 0,
        failed: 1,
      });
      expect(await restingJobs(copy)).toEqual(resting);
      expect(await copy.queue("mail").add("again", { key: "later" })).toBe(false);
      expect(await migrate(copy, APP)).toEqual({ revision: 1, applied: [] });
      expect(await copy.collection("orders").count()).toBe(1);
      await expect(copy.collection("orders").dropSchema()).rejects.toThrow("COLLECTION_DECLARED");
    },
  };
}

function restingJobs(db: Database): Promise<unknown> {
  return Promise.all([db.queue("mail").jobs("delayed"), db.queue("mail").jobs("failed")]);
}
