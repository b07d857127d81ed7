import { type Environment, KvsError, createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { PAGE_BYTES, Store, storePaths } from "@kvs/txn/internal";
import { expect, test, vi } from "vitest";
import { Job } from "../../src/verify/job.ts";
import { type Action, type Outcome, type Task } from "../../src/verify/verify-messages.ts";

const FIRST_PAGES = { type: "pages", from: 0, count: 70 } as const;

interface Site {
  readonly environment: Environment;
  readonly storage: SimStorage;
  readonly store: Store;
  /** How long each read of the disk takes. */
  readonly disk: { readMs: number };
  readonly jobOf: (bytesPerSecond: number) => Job;
  /** The outcome of a task, and the virtual time that it took. */
  readonly read: (job: Job, task: Exclude<Task, Action>) => Promise<Outcome & { tookMs: number }>;
}

/** A store of somewhat more than 128 pages. */
function withStore(body: (site: Site) => Promise<void>): Promise<void> {
  const [storage, disk] = [new SimStorage({ random: createRandom(1) }), { readMs: 0 }];
  const world = new InstantWorld(storage, {
    disk: {
      onCall: ({ operation }) =>
        operation === "readAt" && disk.readMs > 0
          ? { type: "delay", micros: 1000 * disk.readMs }
          : undefined,
    },
  });
  return world.run(async (environment) => {
    const { clock } = environment;
    const store = await Store.open(environment, { path: "data", segmentBytes: 1 << 20 });
    const value = new Uint8Array(130 * PAGE_BYTES).fill(1);
    await store.batch([{ type: "put", key: Uint8Array.of(200), value }]);
    for (let count = 0; count < 2; count++) await store.checkpoint();
    await sleep(clock, 60_000);
    const jobOf = (bytesPerSecond: number): Job =>
      new Job(environment, { id: "step", task: FIRST_PAGES, copies: [], bytesPerSecond });
    const read: Site["read"] = async (job, task) => {
      const startMs = clock.monotonicMs();
      const outcome = await job.read(task, store, store.snapshot());
      expect(store.stats().openSnapshots).toBe(0);
      return { ...outcome, tookMs: Math.round(clock.monotonicMs() - startMs) };
    };
    await body({ environment, storage, store, disk, jobOf, read });
  });
}

test("a step reads only its own pages, and lists at most 100 damaged ones", () =>
  withStore(async ({ storage, jobOf, read }) => {
    const damaged = Array.from({ length: 110 }, (_, at) => 10 + at);
    for (const page of damaged)
      storage.flipBit(storePaths("data").pages, 8 * (page * PAGE_BYTES + 99));
    const job = jobOf(0);

    const first = await read(job, { type: "pages", from: 5, count: 70 });
    const all = await read(jobOf(0), { type: "pages", from: 0, count: 1000 });

    expect(first).toMatchObject({ readCount: 70, damagedCount: 65, isEnd: false });
    expect(job.doneBytes).toBe(70 * PAGE_BYTES);
    expect(all).toMatchObject({ damaged: damaged.slice(0, 100), damagedCount: 110, isEnd: true });
  }));

test.each([
  ["at full speed", 0, 0],
  ["at 100 pages a second", 100 * PAGE_BYTES, 700],
  ["so fast that no rest is worth a timer", 4000 * PAGE_BYTES, 0],
  ["so fast that only its two rests together are worth a timer", 3500 * PAGE_BYTES, 20],
  ["so slowly that each rest is cut to two seconds", 1, 4000],
])("a job that reads 70 pages %s takes its time", (_, bytesPerSecond, tookMs) =>
  withStore(async ({ jobOf, read }) => {
    expect(await read(jobOf(bytesPerSecond), FIRST_PAGES)).toMatchObject({ tookMs });
  }),
);

test("a throttled job works for 3 % of the time, however high its rate is", () =>
  withStore(async ({ disk, jobOf, read }) => {
    disk.readMs = 3;

    const hurried = await read(jobOf(0), FIRST_PAGES);
    const throttled = await read(jobOf(2 ** 40), FIRST_PAGES);

    expect(hurried.tookMs / throttled.tookMs).toBeCloseTo(0.03, 3);
  }));

test("a job that is stopped has missed its step, whether or not it has begun", () =>
  withStore(async ({ environment, jobOf, read }) => {
    const [early, resting] = [jobOf(0), jobOf(1)];
    const reason = new KvsError("SHUTTING_DOWN", "the step has ended", { outcome: "none" });
    early.stop.cancel(reason);
    environment.clock.schedule(100, () => resting.stop.cancel(reason));

    const outcomes = [
      await read(resting, FIRST_PAGES),
      await read(early, { type: "indexes", from: 0, bytesMax: 1 }),
    ];

    expect(outcomes).toMatchObject([{ type: "missed", tookMs: 100 }, { type: "missed" }]);
  }));

test("only a vote describes its row", () =>
  withStore(async ({ jobOf, read }) => {
    const parts = await read(jobOf(0), { type: "rows", partBytes: 1, partsMax: 1 });
    const vote = await read(jobOf(0), { type: "rows", partBytes: 0, partsMax: 1 });

    expect(parts).toMatchObject({ parts: [{ rowCount: 1 }], place: undefined });
    expect(vote).toMatchObject({ parts: [{ rowCount: 1 }], place: { space: "internal" } });
  }));

test("a bug in a job is thrown, and does not count as a missed step", () =>
  withStore(async ({ store, jobOf, read }) => {
    vi.spyOn(store, "scrub").mockRejectedValue(new TypeError("a bug"));

    await expect(read(jobOf(0), FIRST_PAGES)).rejects.toThrow("a bug");
  }));
