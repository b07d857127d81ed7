/** One worker whose requests fail or are delayed, in virtual time. The rules are those of queue-worker.ts. */
import { type Job, type JobHandler, type QueueWorker, type WorkOptions } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Link, type Linked, errorOf, track, withLink } from "../link.ts";

const COLLECTION = "_kvs.queue.mail";
/** A heartbeat is due each second, a request is repeated after 250 ms, and jobs are lost after 6 s. */
const TTL = { ttlMs: 4000 };
const OUTAGE = errorOf("CONNECTION_LOST");
const forever = (): Promise<never> => new Promise(() => {});

interface Started {
  readonly worker: QueueWorker;
  /** What the handler has received. */
  readonly jobs: Job[];
  /** What `onError` has received. */
  readonly errors: unknown[];
}

function start(link: Link, handler: JobHandler = () => {}, options?: WorkOptions): Started {
  const [jobs, errors]: [Job[], unknown[]] = [[], []];
  const worker = link.database
    .queue("mail")
    .work({ ...TTL, onError: (error) => errors.push(error), ...options }, (job) => {
      jobs.push(job);
      return handler(job);
    });
  return { worker, jobs, errors };
}

/** Adds the job "a", and returns once a worker has started it. */
async function startJob(
  { database, link, pause }: Linked,
  handler: JobHandler,
  options?: WorkOptions,
): Promise<Started> {
  await database.queue("mail").add(null, { key: "a" });
  const started = start(link, handler, options);
  await pause(10);
  return started;
}

test("a job is tried five times, with delays that double from a second and have up to a quarter added", () =>
  withLink(async (linked) => {
    const [startsMs, reports]: [number[], unknown[]] = [[], []];
    const onError: WorkOptions["onError"] = (error, job) => reports.push([error, job?.attempt]);

    await startJob(linked, () => Promise.reject(startsMs.push(linked.nowMs())), { onError });
    await linked.pause(60_000);

    const factors = startsMs.slice(1).map((ms, at) => (ms - startsMs[at]!) / (1000 * 2 ** at));
    expect(reports).toEqual([1, 2, 3, 4, 5].map((attempt) => [attempt, attempt]));
    expect(Math.min(...factors)).toBeGreaterThanOrEqual(1);
    expect(Math.max(...factors)).toBeGreaterThan(1.05);
    expect(Math.max(...factors)).toBeLessThan(1.26);
  }));

test.for([
  { backoffMs: 1000, minMs: 3_600_000 },
  { backoffMs: 0, minMs: 0 },
])("after 2,000 attempts with backoffMs $backoffMs, the delay is $minMs ms", (row) =>
  withLink(async ({ database, link, pause, nowMs }) => {
    await database.queue("mail").add(null, { key: "a" });
    await database.collection(COLLECTION).update("a", { $set: { attempt: 2000 } });
    const options = { attempts: 3000, backoffMs: row.backoffMs };

    const { worker } = start(link, () => pause(20).then(() => Promise.reject("broken")), options);
    await pause(10);
    await worker.close();

    const { runAt } = (await database.collection<{ runAt: Date }>(COLLECTION).get("a"))!;
    expect(runAt.getTime() - nowMs()).toBeGreaterThan(row.minMs - 10);
    expect(runAt.getTime() - nowMs()).toBeLessThanOrEqual(1.25 * row.minMs);
  }),
);

test("a worker runs as many jobs as its concurrency, and sends one heartbeat a second while it is full", () =>
  withLink(async ({ database, link, pause }) => {
    await database.queue("mail").addMany([1, 2, 3, 4].map((data) => ({ data })));

    const { jobs } = start(link, forever, { concurrency: 3 });
    await pause(5500);

    expect(jobs.map(({ data }) => data)).toEqual([1, 2, 3]);
    expect([link.countOf("claimJobs"), link.countOf("awaitJobs")]).toEqual([6, 0]);
  }));

test("a worker drains a backlog without waiting, and then only waits", () =>
  withLink(async ({ database, link, pause }) => {
    await database.queue("mail").addMany([1, 2, 3].map((data) => ({ data })));

    const { jobs } = start(link);
    await pause(5000);
    const early = link.requests.splice(0).filter(({ type }) => type.endsWith("Jobs"));
    await pause(30_000);

    expect(jobs).toHaveLength(3);
    expect(early.map(({ type }) => type).lastIndexOf("claimJobs")).toBe(3);
    expect(link.requests.map(({ type }) => type)).toEqual(["awaitJobs", "awaitJobs", "awaitJobs"]);
  }));

test("a worker with room keeps one wait open across its heartbeats", () =>
  withLink(async (linked) => {
    await startJob(linked, forever, { concurrency: 2 });

    await linked.pause(3500);

    expect(linked.link.countOf("awaitJobs")).toBe(1);
  }));

test.for<[string, unknown, string]>([
  ["FORBIDDEN", errorOf("FORBIDDEN"), "rejected"],
  ["UNAUTHENTICATED", errorOf("UNAUTHENTICATED"), "rejected"],
  ["CLIENT_CLOSED", errorOf("CLIENT_CLOSED"), "rejected"],
  ["TENANT_MOVED", errorOf("TENANT_MOVED"), "rejected"],
  ["a bug", new TypeError("broken"), "rejected"],
  ["a retryable UNAUTHENTICATED", errorOf("UNAUTHENTICATED", { retryable: true }), "pending"],
  ["a full disk", errorOf("DISK_FULL"), "pending"],
])("a heartbeat that fails with %s is reported, and ends the worker if it is final", (row) =>
  withLink(async (linked) => {
    const [, error, state] = row;
    const { worker, jobs, errors } = await startJob(linked, forever);
    const closed = track(worker.closed);

    linked.link.refuse("claimJobs", error, 1);
    await linked.pause(2000);

    expect([closed.state, errors]).toEqual([state, [error]]);
    expect(jobs[0]!.signal.aborted).toBe(state === "rejected");
  }),
);

test.for<[string, object, string]>([
  ["DISK_FULL", {}, "rejected"],
  ["DISK_FULL", { retryable: true }, "pending"],
  ["DISK_FULL", { outcome: "unknown" }, "pending"],
  ["CONNECTION_LOST", {}, "pending"],
  ["DEADLINE_EXCEEDED", {}, "pending"],
  ["LOGIN_CHANGED", {}, "pending"],
  ["MEMORY_LIMIT", {}, "pending"],
  ["SESSION_EXPIRED", {}, "pending"],
  ["TENANT_READ_ONLY", {}, "pending"],
  ["TXN_CLOSED", {}, "pending"],
  ["WRITE_OVERTAKEN", {}, "pending"],
])("if the first request fails with %s %j, worker.closed is %s", ([code, options, state]) =>
  withLink(async ({ link, pause }) => {
    link.refuse("claimJobs", errorOf(code, options));

    const closed = track(start(link).worker.closed);
    await pause(900);

    expect([closed.state, link.countOf("claimJobs")]).toEqual([state, state === "pending" ? 4 : 1]);
  }),
);

test.for<[string, (linked: Linked) => Promise<unknown>]>([
  ["is lost", () => Promise.reject(errorOf("CONNECTION_LOST", { outcome: "unknown" }))],
  ["only says that an earlier copy took effect", async () => undefined],
])("a job whose claim has an answer that %s is given back, and loses no attempt", ([, answer]) =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    await database.queue("mail").addMany([{ data: "a" }, { data: "b" }]);
    link.once("claimJobs", async (send) => {
      await send();
      return answer(linked);
    });

    const { jobs } = start(link);
    await pause(500);

    const counts = link.requests.flatMap((each) => (each.type === "claimJobs" ? each.count : []));
    expect(counts.slice(0, 3)).toEqual([1, 0, 1]);
    expect(jobs.map(({ attempt }) => attempt)).toEqual([1, 1]);
  }),
);

test("a worker does not start a job whose claim arrives after another worker has taken it over", () =>
  withLink(async ({ database, link, pause }) => {
    await database.queue("mail").add(null);
    link.once("claimJobs", async (send) => (await Promise.all([send(), pause(9000)]))[0]);

    const late = start(link);
    await pause(10);
    const other = start(new Link(database));
    await pause(10_000);

    expect([late.jobs, other.jobs]).toMatchObject([[], [{ attempt: 2 }]]);
  }));

test("a worker keeps its job for 1.5 times ttlMs without a heartbeat, and then loses an attempt", () =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    const { jobs } = await startJob(linked, () => pause(7000), { attempts: 1 });
    const { signal } = jobs[0]!;
    link.refuse("claimJobs", OUTAGE);

    await pause(5900);
    const wasAborted = signal.aborted;
    await pause(200);
    const { reason } = signal;
    await pause(2000);
    link.fault = undefined;
    await pause(500);

    const error = expect.stringContaining("no heartbeat for 6000 ms");
    expect([wasAborted, reason]).toMatchObject([false, { code: "LEASE_LOST", message: error }]);
    expect(await database.queue("mail").jobs("failed")).toMatchObject([{ key: "a", error }]);
  }));

test("the next heartbeat aborts the signal of a removed job, whose handler still takes up room", () =>
  withLink(async (linked) => {
    const { database, pause } = linked;
    const { jobs } = await startJob(linked, () => pause(3000));

    await database.collection(COLLECTION).deleteMany({});
    await database.queue("mail").add(null, { key: "b" });
    await pause(1100);
    const [count, { reason }] = [jobs.length, jobs[0]!.signal];
    await pause(2000);

    expect(reason.message).toContain('lost the job "a", because the job was taken over or removed');
    expect([count, jobs.length]).toEqual([1, 2]);
  }));

test("a result is repeated, with pauses, while a transaction has its job locked", () =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    await startJob(linked, () => pause(100));
    const tx = await database.begin();
    await tx.collection(COLLECTION).update("a", { $set: { note: 1 } });

    await pause(1000);
    const rounds = link.countOf("claimJobs");
    await tx.rollback();
    await pause(300);

    expect(rounds).toBe(5);
    expect(await database.collection(COLLECTION).count()).toBe(0);
  }));

test("a worker whose waits fail asks for jobs after a pause", () =>
  withLink(async ({ database, link, pause }) => {
    link.refuse("awaitJobs", OUTAGE);
    const { jobs } = start(link);
    await pause(600);

    await database.queue("mail").add(null);
    await pause(300);

    expect([jobs.length, link.countOf("awaitJobs")]).toEqual([1, 4]);
  }));

test.for([
  { outageMs: 5000, timeoutMs: undefined, closedAfterMs: 5000, left: 0 },
  { outageMs: 60_000, timeoutMs: undefined, closedAfterMs: 9000, left: 1 },
  { outageMs: 60_000, timeoutMs: 1000, closedAfterMs: 1000, left: 1 },
])(
  "in an outage of $outageMs ms, close with timeoutMs $timeoutMs tries to store a result for $closedAfterMs ms",
  ({ outageMs, timeoutMs, closedAfterMs, left }) =>
    withLink(async (linked) => {
      const { database, link, pause, nowMs } = linked;
      const { worker } = await startJob(linked, () => pause(3000));
      const startMs = nowMs();
      link.refuse("claimJobs", OUTAGE);
      void pause(outageMs).then(() => (link.fault = undefined));

      await worker.close({ timeoutMs });

      expect(nowMs() - startMs).toBeCloseTo(closedAfterMs, -3);
      expect(await database.collection(COLLECTION).count({ _kvs: "job" })).toBe(left);
    }),
);

test.for(["is closing", "has failed"])(
  "a worker that %s leaves new jobs to the others at once",
  (how) =>
    withLink(async (linked) => {
      const { database, link, pause } = linked;
      const ending = await startJob(linked, forever, { concurrency: 2 });
      const other = start(new Link(database));
      await pause(10);

      if (how === "is closing") void ending.worker.close();
      else link.refuse("claimJobs", errorOf("FORBIDDEN"));
      await pause(1100);
      await database.queue("mail").add(null);
      await pause(10);

      expect([ending.jobs.length, other.jobs.length]).toEqual([1, 1]);
    }),
);

test("closing a worker does not cut short a request that carries a result", () =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    const { worker } = await startJob(linked, () => pause(100));
    link.fault = (_request, send, { shutdown }) =>
      shutdown?.aborted === true ? Promise.reject(OUTAGE) : send();

    await worker.close();

    expect(await database.collection(COLLECTION).count()).toBe(0);
  }));

test.for([
  { attempt: 2, error: "its worker stored no heartbeat", together: 2 },
  { attempt: 3, error: "its worker stored no heartbeat", together: 1 },
  { attempt: 3, error: "broken", together: 2 },
])(
  "attempt $attempt after $error is one of $together jobs that run",
  ({ attempt, error, together }) =>
    withLink(async ({ database, link, pause }) => {
      await database.queue("mail").addMany(["a", "b"].map((key) => ({ key, data: null })));
      await database.collection(COLLECTION).update("a", { $set: { attempt: attempt - 1, error } });

      const { jobs } = start(link, forever, { concurrency: 2 });
      await pause(500);

      expect(jobs.map(({ key }) => key)).toEqual(["a", "b"].slice(0, together));
    }),
);

test("finish does not run its body for a job that was removed", () =>
  withLink(async (linked) => {
    const { jobs } = await startJob(linked, forever);
    await linked.database.collection(COLLECTION).delete("a");

    const finishing = jobs[0]!.finish(() => Promise.reject(new Error("the body has run")));

    await expect(finishing).rejects.toThrow("LEASE_LOST");
  }));

test("closing an idle worker cuts its requests short, and reports no error", () =>
  withLink(async ({ link, pause }) => {
    link.fault = (_request, _send, { shutdown }) =>
      new Promise((_, reject) => shutdown?.addEventListener("abort", () => reject(OUTAGE)));
    const { worker, errors } = start(link);
    await pause(10);

    await worker.close();
    const count = link.requests.length;
    await pause(10_000);

    expect([errors, link.requests.length]).toEqual([[], count]);
  }));

test("a worker that closes after a long job stores no silence of its own, and then sends nothing", () =>
  withLink(async (linked) => {
    const { link, pause } = linked;
    const { worker } = await startJob(linked, () => pause(1500));

    await worker.close();
    const count = link.requests.length;
    await pause(10_000);

    expect([link.countOf("modify"), link.requests.length]).toEqual([0, count]);
  }));

test("closing a handle gives its jobs back, and the handle starts no further worker", () =>
  withLink(async (linked) => {
    const { database, link } = linked;
    const { worker } = await startJob(linked, forever);
    await expect(worker.close({ timeoutMs: -1 })).rejects.toThrow('"timeoutMs"');

    await link.database.close();

    expect(await database.queue("mail").jobs("ready")).toMatchObject([{ attempt: 0 }]);
    expect(() => start(link)).toThrow("TXN_CLOSED");
  }));

test("finish can be repeated only after it has failed, and never after the handler has returned", () =>
  withLink(async (linked) => {
    const outcomes: unknown[] = [];
    const attempt = (job: Job, body: () => Promise<unknown>): Promise<unknown> =>
      job.finish(body).then(
        (result) => outcomes.push(result),
        (error: { code: string }) => outcomes.push(error.code),
      );

    const { jobs } = await startJob(linked, async (job) => {
      if (job.key === "b") return;
      await attempt(job, () => Promise.reject(errorOf("BROKEN")));
      await attempt(job, () => attempt(job, async () => "nested").then(() => "finished"));
      await attempt(job, async () => "again");
    });
    await linked.database.queue("mail").add(null, { key: "b" });
    await linked.pause(10);
    await attempt(jobs[1]!, async () => "late");

    expect(outcomes).toEqual(["BROKEN", "BAD_OPTION", "finished", "BAD_OPTION", "BAD_OPTION"]);
  }));

test("a finish that the handler does not await still decides the attempt", () =>
  withLink(async (linked) => {
    const body = (): Promise<never> => linked.pause(100).then(() => Promise.reject("broken"));

    await startJob(linked, (job) => void job.finish(body).catch(() => {}), { attempts: 1 });
    await linked.pause(200);

    expect(await linked.database.queue("mail").jobs("failed")).toMatchObject([{ error: "broken" }]);
  }));

test("a failed finish fails the attempt, even if the handler catches its error", () =>
  withLink(async (linked) => {
    const body = (): Promise<never> => Promise.reject("broken");

    await startJob(linked, (job) => job.finish(body).catch(() => "logged"), { attempts: 1 });
    await linked.pause(200);

    expect(await linked.database.queue("mail").jobs("failed")).toMatchObject([{ error: "broken" }]);
  }));

test("the signal of a finished job is not aborted when its worker is closed", () =>
  withLink(async (linked) => {
    const { worker, jobs } = await startJob(linked, (job) =>
      job.finish(async () => {}).then(forever),
    );

    await worker.close({ timeoutMs: 0 });

    expect(jobs[0]!.signal.aborted).toBe(false);
  }));

/** Leaves a worker behind that has claimed these jobs, and sends no heartbeat. */
async function abandonJobs({ database, pause }: Linked, data: readonly string[]): Promise<void> {
  const link = new Link(database);
  for (const each of data) await database.queue("mail").add(each);
  start(link, forever, { concurrency: data.length });
  await pause(2100);
  link.fault = forever;
}

test("all jobs of a silent worker are taken over together, even if one request cannot end them", () =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    await abandonJobs(linked, Array<string>(4).fill("x".repeat(800_000)));

    start(link, forever, { attempts: 1 });
    await pause(5900);
    const before = await database.queue("mail").stats();
    await pause(200);

    expect([before, await database.queue("mail").stats()]).toMatchObject([
      { running: 4 },
      { running: 0, failed: 4 },
    ]);
  }));

test("the locked job of a silent worker is taken over later, without a stream of requests", () =>
  withLink(async (linked) => {
    const { database, link, pause } = linked;
    await abandonJobs(linked, ["locked", "free"]);
    const tx = await database.begin();
    await tx.collection(COLLECTION).updateOne({ data: "locked" }, { $set: { note: 1 } });

    const { jobs } = start(link);
    await pause(6500);
    const rounds = link.countOf("claimJobs");
    await tx.rollback();
    await pause(8000);

    expect(rounds).toBeLessThan(10);
    expect(jobs.map(({ data }) => data)).toEqual(["free", "locked"]);
  }));

test("a worker reports a failed search for silent workers, and repeats the search", () =>
  withLink(async (linked) => {
    const { link, pause } = linked;
    await abandonJobs(linked, ["a"]);
    link.once("find", () => {
      throw OUTAGE;
    });

    const { jobs, errors } = start(link);
    await pause(7100);

    expect([errors, jobs]).toMatchObject([[OUTAGE], [{ data: "a", attempt: 2 }]]);
  }));

test("a closing worker does not wait for an unreachable server to store another worker's silence", () =>
  withLink(async (linked) => {
    const { link, pause } = linked;
    await abandonJobs(linked, ["a"]);
    const { worker } = start(link);
    await pause(500);
    link.fault = (_request, _send, { shutdown }) =>
      shutdown?.aborted === true ? Promise.reject(OUTAGE) : forever();

    const closing = track(worker.close());
    await pause(10);

    expect([closing.state, link.countOf("modify")]).toEqual(["resolved", 1]);
  }));
