import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { type Queue, type QueueStats } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** No pause of a busy machine takes the jobs of such a worker. */
const PATIENT = { ttlMs: 600_000 };
const HOUR_MS = 3_600_000;

type Counted = Pick<Queue, "stats">;

/** The counts that are not 0. */
async function countsOf(queue: Counted): Promise<Partial<QueueStats>> {
  const { oldestMs: _oldestMs, ...counts } = await queue.stats();
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
}

/** Waits until no job is ready or running, and only so many are delayed. */
async function untilRest(queue: Counted, delayedCount = 0): Promise<void> {
  for (;;) {
    const { ready, running, delayed } = await queue.stats();
    if (ready + running === 0 && delayed === delayedCount) return;
    await sleep(5);
  }
}

export const QUEUE_CASES: readonly ConformanceCase[] = [
  {
    name: "a queue runs the jobs of committed transactions in their order, and no others",
    async run(database) {
      const queue = database.queue<unknown>("mail");
      const data = [{ at: new Date(5), bytes: Uint8Array.of(1) }, "text", null, 4];
      const dropped = await database.begin();
      await dropped.queue("mail").add("rolled back");
      await dropped.rollback();
      await database.transaction(async (tx) => {
        await Promise.all(data.map((each) => tx.queue("mail").add(each)));
        const savepoint = await tx.savepoint();
        await tx.queue("mail").add("undone");
        await tx.rollbackTo(savepoint);
      });
      assert.deepEqual(await countsOf(queue), { ready: 4 });

      const seen: unknown[] = [];
      const worker = queue.work(PATIENT, (job) => seen.push(job.data));
      await untilRest(queue);
      await worker.close();

      assert.deepEqual(seen, data);
      assert.deepEqual(await database.queues(), ["mail"]);
      assert.equal(await database.collection("_kvs.queue.mail").count(), 0);
    },
  },
  {
    name: "workers share a queue, and what each job writes in its finish happens once",
    async run(database) {
      const queue = database.queue<number>("numbers");
      let runCount = 0;
      const workers = [1, 2, 3].map(() =>
        queue.work({ ...PATIENT, concurrency: 4 }, async (job) => {
          runCount++;
          await job.finish((tx) => tx.collection("results").insert({ n: job.data }));
        }),
      );

      await queue.addMany(Array.from({ length: 60 }, (_, data) => ({ data })));
      await untilRest(queue);
      await Promise.all(workers.map((worker) => worker.close()));

      const results = database.collection("results");
      const counts = [runCount, await results.count(), (await results.distinct("n")).length];
      assert.deepEqual(counts, [60, 60, 60]);
    },
  },
  {
    name: "a key is unique in its queue until its job is finished, and a delay holds a job back",
    async run(database) {
      const queue = database.queue<number>("daily");
      const added = [
        await queue.add(1, { key: "k", delayMs: 20 }),
        await queue.add(2, { key: "k" }),
      ];
      await queue.addMany([3, 4].map((data) => ({ data, key: "late", delayMs: 2 * HOUR_MS })));
      const { promise: finished, resolve } = Promise.withResolvers<boolean>();

      const worker = queue.work(PATIENT, async ({ key, data, finish }) => {
        resolve(await finish((tx) => tx.queue("daily").add(data + 10, { key, delayMs: HOUR_MS })));
      });
      added.push(await finished);
      await worker.close();

      assert.deepEqual(added, [true, false, true]);
      const delayed = await queue.jobs("delayed");
      assert.deepEqual(
        delayed.map(({ key, data }) => `${key} ${data}`),
        ["k 11", "late 3"],
      );
      assert.equal(await queue.retry({ key: "late" }), 1);
      assert.deepEqual(await countsOf(queue), { ready: 1, delayed: 1 });
      assert.deepEqual([await queue.purge(), await queue.purge({ state: "ready" })], [0, 1]);
      assert.equal(await queue.purge({ state: "all" }), 1);
    },
  },
  {
    name: "a job that always throws stays in its queue with its error, until it is retried or purged",
    async run(database) {
      const queue = database.queue<string>("mail");
      const attempts: number[] = [];
      const worker = queue.work(
        { ...PATIENT, attempts: 3, backoffMs: 1, onError() {} },
        async (job) => {
          attempts.push(job.attempt);
          await job.finish(async (tx) => {
            await tx.put("sent", true);
            throw new Error(`no mailbox ${job.data}`);
          });
        },
      );

      await queue.add("ada", { key: "a" });
      await untilRest(queue);
      const [failed] = await queue.jobs("failed");
      assert.equal(await queue.retry(), 1);
      await untilRest(queue);
      await worker.close();

      assert.deepEqual([failed?.key, failed?.data, failed?.attempt], ["a", "ada", 3]);
      assert.match(failed!.error!, /no mailbox ada/);
      assert.deepEqual(attempts, [1, 2, 3, 1, 2, 3]);
      assert.equal(await database.kv.get("sent"), undefined);
      assert.deepEqual([await countsOf(queue), await queue.purge()], [{ failed: 1 }, 1]);
    },
  },
  {
    name: "a queue's worker that is closed ends its jobs first, or gives them back after a timeout",
    async run(database) {
      const queue = database.queue<number>("slow");
      await queue.addMany([{ data: 1 }, { data: 2 }]);
      const [first, second, gate] = [1, 2, 3].map(() =>
        Promise.withResolvers<AbortSignal | void>(),
      );

      const patient = queue.work(PATIENT, async () => {
        first!.resolve();
        await gate!.promise;
      });
      await first!.promise;
      const closing = patient.close();
      assert.deepEqual(await countsOf(queue), { ready: 1, running: 1 });
      assert.equal((await queue.jobs("running"))[0]?.data, 1);
      gate!.resolve();
      await closing;
      const hasty = queue.work(PATIENT, ({ signal }) => new Promise(() => second!.resolve(signal)));
      const signal = await second!.promise;
      await hasty.close({ timeoutMs: 1 });

      assert.equal(signal?.reason.code, "LEASE_LOST");
      const left = await queue.jobs("ready");
      assert.deepEqual(
        left.map(({ data, attempt }) => [data, attempt]),
        [[2, 0]],
      );
    },
  },
  {
    name: "a queue passes over a job that a transaction has locked, and finds one that commits late",
    async run(database) {
      const queue = database.queue<string>("mail");
      await queue.add("locked", { key: "a" });
      const slow = await database.begin();
      await slow.queue("mail").addMany([{ data: "again", key: "a" }, { data: "late" }]);
      await queue.add("free");
      const seen: string[] = [];

      const worker = queue.work(PATIENT, async ({ data }) => {
        if (seen.push(data) === 1) await slow.commit();
      });
      await untilRest(queue);
      await worker.close();

      assert.deepEqual([seen[0], seen.toSorted()], ["free", ["free", "late", "locked"]]);
    },
  },
  {
    name: "a queue's delay may be negative or have a fraction",
    async run(database) {
      const queue = database.queue<number>("computed");

      await queue.add(1, { delayMs: -1500 });
      await queue.addMany([{ data: 2, delayMs: HOUR_MS + 0.5 }]);

      assert.deepEqual(await countsOf(queue), { ready: 1, delayed: 1 });
    },
  },
  {
    name: "a queue's job has a start time and its own attempts, and is found by its key",
    async run(database) {
      const queue = database.queue<string>("mail");
      const runAt = new Date("2999-01-01");
      const unknown = await queue.get("late");
      await queue.add("late", { key: "late", runAt, timeoutMs: HOUR_MS });
      await queue.addMany([{ data: "past", key: "past", runAt: new Date(-1), attempts: 2 }]);
      const states = [(await queue.get("past"))?.state];

      const options = { ...PATIENT, attempts: 1, backoffMs: 0, onError() {} };
      const worker = queue.work(options, async ({ key }) => {
        states.push((await queue.get(key))?.state);
        throw new Error("broken");
      });
      await untilRest(queue, 1);
      await worker.close();

      states.push((await queue.get("past"))?.state);
      assert.deepEqual([unknown, states], [undefined, ["ready", "running", "running", "failed"]]);
      const { addedAt: _addedAt, ...late } = (await queue.get("late"))!;
      const expected = { key: "late", state: "delayed", data: "late", attempt: 0, runAt };
      assert.deepEqual(late, { ...expected, timeoutMs: HOUR_MS });
    },
  },
  {
    name: "a queue's job is cancelled only if the transaction commits, and cannot finish afterwards",
    async run(database) {
      const queue = database.queue<null>("expiry");
      const results = [await queue.cancel("a"), await database.queues()];
      await queue.add(null, { key: "a" });
      const dropped = await database.begin();
      results.push(await dropped.queue("expiry").cancel("a"));
      await dropped.rollback();
      const { promise: finished, resolve } = Promise.withResolvers<unknown>();

      const worker = queue.work(PATIENT, async ({ finish }) => {
        results.push(await database.transaction((tx) => tx.queue("expiry").cancel("a")));
        await finish((tx) => tx.put("expired", true)).then(resolve, ({ code }) => resolve(code));
      });
      assert.equal(await finished, "LEASE_LOST");
      await worker.close();

      assert.deepEqual([...results, await queue.cancel("a")], [false, [], true, true, false]);
      assert.deepEqual([await countsOf(queue), await database.kv.get("expired")], [{}, undefined]);
    },
  },
  {
    name: "a queue's schedules add jobs, and can be listed and removed",
    async run(database) {
      const queue = database.queue<string>("reports");
      const leap = { cron: "0 0 29 2 *", timeZone: "UTC", data: "leap", attempts: 9 };
      await queue.schedule("tick", { cron: "* * * * * *", data: "tick", attempts: 3 });
      await queue.schedule("leap", leap);
      const listed = await queue.schedules();
      const { promise: started, resolve } = Promise.withResolvers<string>();
      assert.deepEqual([await countsOf(queue), await queue.purge({ state: "all" })], [{}, 0]);

      const worker = queue.work(PATIENT, (job) =>
        resolve(`${job.key} ${job.data} ${job.attempts}`),
      );
      assert.equal(await started, `tick@${listed[1]!.runAt!.toISOString()} tick 3`);
      await worker.close();

      assert.deepEqual(listed[0], { name: "leap", ...leap, runAt: listed[0]!.runAt });
      assert.match(listed[0].runAt!.toISOString(), /-02-29T00:00:00/);
      assert.deepEqual(
        [await queue.unschedule("tick"), await queue.unschedule("tick")],
        [true, false],
      );
      assert.deepEqual(await queue.schedules(), [listed[0]]);
    },
  },
  {
    name: "queues refuse wrong schedules, times and limits",
    async run(database) {
      const queue = database.queue<unknown>("mail");
      const daily = { cron: "@daily", data: null };
      const schedules = [
        ...["", "daily", "0 0 31 2 *", undefined].map((cron) => ({ ...daily, cron })),
        ...["", "Mars/Olympus", "BST", 1].map((timeZone) => ({ ...daily, timeZone })),
        { cron: "@daily" },
        { ...daily, timezone: "UTC" },
        "@daily",
      ];
      const jobs = [
        ...["2030-01-01", 5, null, new Date(Number.NaN)].map((runAt) => ({ runAt })),
        { runAt: new Date(0), delayMs: 1 },
        { attempts: 0 },
        { timeoutMs: 2 ** 31 },
      ];

      for (const each of schedules)
        await expectError("BAD_OPTION", () => queue.schedule("a", each as never));
      for (const each of jobs) await expectError("BAD_OPTION", () => queue.add(1, each as never));
      await expectError("BAD_OPTION", () => queue.schedule("", daily));
      for (const call of ["get", "cancel", "unschedule"] as const)
        for (const key of [undefined, { $ne: null }])
          await expectError("BAD_OPTION", () => queue[call](key as never));

      assert.deepEqual(await database.queues(), []);
    },
  },
  {
    name: "a queue stores the cause of a job's error",
    async run(database) {
      const queue = database.queue<null>("hooks");
      await queue.add(null);

      const worker = queue.work({ ...PATIENT, attempts: 1, onError() {} }, () => {
        throw new TypeError("fetch failed", { cause: new Error("certificate has expired") });
      });
      await untilRest(queue);
      await worker.close();

      const [failed] = await queue.jobs("failed");
      assert.match(failed!.error!, /^TypeError: fetch failed\ncaused by: Error: certificate has/);
    },
  },
  {
    name: "a queue's job does not see the async context that another job has entered",
    async run(database) {
      const queue = database.queue<string>("tenants");
      await queue.addMany(["a", "b", "c", "d"].map((data) => ({ data })));
      const tenant = new AsyncLocalStorage<string>();
      const seen: unknown[] = [];

      const worker = tenant.run("worker", () =>
        queue.work({ ...PATIENT, concurrency: 2 }, ({ data }) => {
          seen.push(tenant.getStore());
          tenant.enterWith(data);
        }),
      );
      await untilRest(queue);
      await worker.close();

      assert.deepEqual(seen, ["worker", "worker", "worker", "worker"]);
    },
  },
  {
    name: "queues refuse wrong arguments, and leave a user's collection alone",
    async run(database) {
      const queue = database.queue<unknown>("mine");
      const own = { _id: "a", runAt: new Date(0), failedAt: new Date(0) };
      const users = database.collection("_kvs.queue.mine");
      assert.deepEqual([await countsOf(queue), await database.queues()], [{}, []]);
      await users.insert(own);

      await expectError("BAD_OPTION", () => database.queue("$x"));
      await expectError("BAD_OPTION", () => queue.add(1, { delayMs: Number.NaN }));
      await expectError("BAD_OPTION", () => queue.add(1, { key: "" }));
      await expectError("BAD_OPTION", () => queue.add("x".repeat(1 << 20)));
      await expectError("BAD_OPTION", () => queue.work({ concurrency: 0 }, () => {}));
      await expectError("BAD_OPTION", () => queue.purge({ key: undefined as never }));
      await expectError("BAD_OPTION", () => queue.purge({ state: undefined as never }));
      await expectError("BATCH_TOO_LARGE", () =>
        queue.addMany(Array.from({ length: 1001 }, () => ({ data: 1 }))),
      );
      await expectError("COLLECTION_EXISTS", () => queue.add(1));
      await expectError("COLLECTION_EXISTS", () => queue.work(() => {}).closed);

      assert.deepEqual([await queue.retry(), await queue.purge({ state: "all" })], [0, 0]);
      assert.deepEqual([await users.find().toArray(), (await users.indexes()).length], [[own], 1]);
    },
  },
];
