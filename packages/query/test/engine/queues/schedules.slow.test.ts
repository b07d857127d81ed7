/** Schedules and the limits of single jobs, in virtual time. */
import { type Job, type Queue } from "@kvs/protocol";
import { hostedExecutor } from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { RowStore } from "../../../src/rows/row-store.ts";
import { type Linked, errorOf, withLink } from "../link.ts";

const MINUTE_MS = 60_000;
const MINUTELY = { cron: "* * * * *", data: "tick" };
const collection = "_kvs.queue.mail";
const forever = (): Promise<never> => new Promise(() => {});

interface Fixture extends Linked {
  readonly queue: Queue;
  /** The minute, counted from the start, for which a schedule has added a job. */
  readonly minuteOf: (job: { readonly key: string }) => number;
}

/** Runs a body one second after a full minute. */
function withQueue(body: (fixture: Fixture) => Promise<void>): Promise<void> {
  return withLink(async (linked) => {
    await linked.pause(MINUTE_MS - (linked.nowMs() % MINUTE_MS) + 1000);
    const startMs = linked.nowMs() - 1000;
    await body({
      ...linked,
      queue: linked.link.database.queue("mail"),
      minuteOf: ({ key }) => Math.round((Date.parse(key.split("@")[1]!) - startMs) / MINUTE_MS),
    });
  });
}

test("a schedule fires once at each time, although three workers wait and each sets it again", () =>
  withQueue(async ({ queue, pause, minuteOf }) => {
    const minutes: number[] = [];

    for (let count = 0; count < 3; count++) {
      await queue.schedule("tick", MINUTELY);
      queue.work((job) => minutes.push(minuteOf(job)));
      await pause(MINUTE_MS);
    }
    await pause(2 * MINUTE_MS);

    expect(minutes).toEqual([1, 2, 3, 4, 5]);
  }));

test("the times that were missed without a worker fire once, even if the schedule is set again", () =>
  withQueue(async ({ queue, pause, minuteOf }) => {
    const minutes: number[] = [];
    await queue.schedule("tick", MINUTELY);
    await pause(4 * MINUTE_MS);
    const { oldestMs, ...counts } = await queue.stats();

    await queue.schedule("tick", { ...MINUTELY, data: "new data" });
    queue.work((job) => job.data === "new data" && minutes.push(minuteOf(job)));
    await pause(MINUTE_MS);

    expect(minutes).toEqual([1, 5]);
    expect(counts).toEqual({ ready: 0, delayed: 0, running: 0, failed: 0 });
    expect(oldestMs).toBeGreaterThan(3 * MINUTE_MS);
  }));

test("setting an unchanged schedule writes nothing, and a new expression takes effect at once", () =>
  withQueue(async ({ queue, database, nowMs }) => {
    const version = async () => (await database.stats()).version;
    await queue.schedule("tick", { cron: "@yearly", data: { a: 1 }, attempts: 2 });
    const first = await version();

    await queue.schedule("tick", { cron: "@yearly", data: { a: 1 }, attempts: 2, timeZone: "UTC" });
    const second = await version();
    await queue.schedule("tick", MINUTELY);

    expect(second).toBe(first);
    const { runAt, ...rest } = (await queue.schedules())[0]!;
    expect(rest).toEqual({ name: "tick", timeZone: "UTC", ...MINUTELY });
    expect(runAt!.getTime() - nowMs()).toBeLessThan(MINUTE_MS);
  }));

test("a schedule follows its time zone", () =>
  withQueue(async ({ queue }) => {
    await queue.schedule("morning", { cron: "0 9 * * *", timeZone: "Toy/Fixed", data: null });

    expect((await queue.schedules())[0]!.runAt!.toISOString()).toContain("T03:15:00");
  }));

test("a schedule goes on after its jobs have failed, been purged or been cancelled", () =>
  withQueue(async ({ queue, pause, minuteOf }) => {
    const minutes: number[] = [];
    await queue.schedule("tick", { ...MINUTELY, attempts: 1 });
    queue.work({ onError: () => {} }, async (job) => {
      if (minutes.push(minuteOf(job)) === 3) await queue.cancel(job.key);
      throw new Error("broken");
    });

    await pause(2 * MINUTE_MS);
    const purged = await queue.purge({ state: "all" });
    await pause(2 * MINUTE_MS);

    expect([purged, minutes]).toEqual([2, [1, 2, 3, 4]]);
    expect((await queue.jobs("failed")).map(minuteOf)).toEqual([4]);
  }));

test("a schedule skips its times while its last job runs or waits for a retry", () =>
  withQueue(async ({ queue, pause, minuteOf }) => {
    const minutes: number[] = [];
    await queue.schedule("tick", MINUTELY);

    queue.work({ concurrency: 4, backoffMs: MINUTE_MS }, async (job) => {
      if (minutes.push(minuteOf(job)) > 1) return;
      await pause(70_000);
      throw new Error("broken");
    });
    await pause(4 * MINUTE_MS);

    expect(minutes).toEqual([1, 1, 4]);
  }));

test("a schedule's job runs once if the response to its claim is lost", () =>
  withQueue(async ({ queue, link, pause, minuteOf }) => {
    const minutes: number[] = [];
    await queue.schedule("tick", MINUTELY);
    queue.work((job) => minutes.push(minuteOf(job)));
    await pause(1000);

    link.once("claimJobs", async (send) => {
      await send();
      throw errorOf("CONNECTION_LOST", { outcome: "unknown" });
    });
    await pause(2 * MINUTE_MS);

    expect(minutes).toEqual([1, 2]);
  }));

test("a schedule that is removed while it fires adds no job, and stays removed", () =>
  withQueue(async ({ queue, pause }) => {
    await queue.schedule("tick", MINUTELY);
    await pause(MINUTE_MS);
    using write = vi.spyOn(RowStore.prototype, "write");
    write.mockImplementationOnce(async function (this: RowStore, ...given) {
      await queue.unschedule("tick");
      return this.write(...given);
    });
    const handler = vi.fn<() => void>();

    queue.work(handler);
    await pause(2 * MINUTE_MS);

    expect([handler.mock.calls, await queue.schedules()]).toEqual([[], []]);
  }));

test("a schedule that was damaged by hand stops, and holds up no job", () =>
  withQueue(async ({ queue, database, pause }) => {
    await queue.schedule("tick", MINUTELY);
    await database.collection(collection).updateMany({}, { $set: { cron: 5, lastKey: [] } });
    await queue.add("plain", { delayMs: 2 * MINUTE_MS });
    const seen: unknown[] = [];

    queue.work(({ data }) => seen.push(data));
    await pause(3 * MINUTE_MS);

    expect(seen).toEqual(["tick", "plain"]);
    expect((await queue.schedules())[0]).not.toHaveProperty("runAt");
  }));

test.for([
  { attempts: 1, outcome: "retry", state: "failed" },
  { attempts: 2, outcome: "exhausted", state: "ready" },
] as const)("a job with $attempts attempts is $state after a worker reports $outcome", (row) =>
  withQueue(async ({ queue, database }) => {
    await queue.add(null, { key: "a", attempts: row.attempts, timeoutMs: 7 });
    const fields = { type: "claimJobs", collection, worker: 1, ttlMs: 10_000 } as const;
    const executor = hostedExecutor(database);
    const { held } = (await executor.execute({ ...fields, count: 1, results: [] }, {}))!;

    const results = [{ claim: held[0]!, outcome: row.outcome }];
    await executor.execute({ ...fields, count: 0, results }, {});

    expect(await queue.get("a")).toMatchObject({ state: row.state, timeoutMs: 7 });
  }),
);

test("a job that exceeds its time limit fails, cannot finish, and frees its worker", () =>
  withQueue(async ({ queue, pause }) => {
    await queue.add(null, { key: "own", timeoutMs: 5000 });
    await queue.add(null, { key: "default", delayMs: 1 });
    const jobs: Job[] = [];

    queue.work({ attempts: 1, timeoutMs: 1000, onError: () => {} }, (job) => {
      jobs.push(job);
      return forever();
    });
    await pause(4000);
    const early = jobs.map(({ signal }) => signal.aborted);
    await pause(2100);

    expect([early, jobs.map(({ signal }) => signal.aborted)]).toEqual([[false], [true, true]]);
    await expect(jobs[0]!.finish(async () => {})).rejects.toMatchObject({ code: "LEASE_LOST" });
    expect((await queue.get("own"))!.error).toContain("time limit of 5000 ms");
    expect((await queue.get("default"))!.error).toContain("time limit of 1000 ms");
  }));

test("without onError, only a job's final failure is printed", () =>
  withQueue(async ({ queue, pause }) => {
    using printed = vi.spyOn(console, "error").mockImplementation(() => {});
    await queue.addMany(["broken", "finished", "cancelled"].map((key) => ({ key, data: null })));

    queue.work({ attempts: 2 }, async ({ key, attempt, attempts, finish }) => {
      if (attempt === attempts && key === "cancelled") await queue.cancel(key);
      if (attempt === attempts && key !== "broken") await finish(async () => {});
      throw new Error("no mailbox");
    });
    await pause(MINUTE_MS);

    expect(printed.mock.calls).toEqual([
      [expect.stringMatching(/job "broken" of the queue "mail" has failed .*no mailbox/)],
    ]);
  }));

test("a job whose worker has died in its last attempt is reported by the worker that notices", () =>
  withQueue(async ({ queue, database, pause }) => {
    await queue.add(null, { key: "a", attempts: 1 });
    const request = { type: "claimJobs", collection, worker: 1, ttlMs: 1000, count: 1 } as const;
    await hostedExecutor(database).execute({ ...request, results: [] }, {});
    const errors: unknown[] = [];

    queue.work({ onError: (error) => errors.push(String(error)) }, () => {});
    await pause(MINUTE_MS);

    expect(errors).toEqual([expect.stringMatching(/job "a" .* has failed .*no heartbeat/)]);
    expect((await queue.get("a"))!.state).toBe("failed");
  }));
