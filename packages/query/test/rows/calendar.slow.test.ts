/** Dates and lengths of time while the system clock is wrong, and after it was corrected. */
import { sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { type SimStorage } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const YEAR_MS = 365 * 24 * HOUR_MS;
/** A worker's request waits for so long before it asks again, and notices the correction. */
const POLL_MS = 10_000;

interface World {
  readonly db: HostedDatabase;
  readonly pause: (ms: number) => Promise<void>;
  /** The true time. */
  readonly nowMs: () => number;
  /** Makes the system clock differ from the true time by so much. */
  readonly setClock: (aheadMs: number) => void;
}

function withClock(body: (world: World) => Promise<void>, storage = newStorage()): Promise<void> {
  return withDatabase(storage, async (db, { environment: { clock } }) => {
    const nowMs = clock.wallMs.bind(clock);
    let aheadMs = 0;
    using _wall = vi.spyOn(clock, "wallMs").mockImplementation(() => nowMs() + aheadMs);
    await body({ db, nowMs, pause: (ms) => sleep(clock, ms), setClock: (ms) => (aheadMs = ms) });
  });
}

/** A store that has taken one write while its clock was 90 minutes ahead. */
async function storageWithLead(): Promise<SimStorage> {
  const storage = newStorage();
  await withClock(async ({ db, setClock }) => {
    setClock(1.5 * HOUR_MS);
    await db.kv.put("visits", 1);
  }, storage);
  return storage;
}

test("with a lead, documents and points do not expire before their dates, and ttlMs lasts its length", async () =>
  withClock(
    async ({ db, pause, nowMs }) => {
      const timeseries = { timeField: "at" };
      await db.createCollection("points", { timeseries, expireAfterSeconds: 120 });
      await db.collection("sessions").createIndex({ at: 1 }, { expireAfterSeconds: 120 });
      for (const name of ["sessions", "points"])
        await db.collection(name).insert({ at: new Date(nowMs()) });
      await db.kv.put("code", 1, { ttlMs: 2 * MINUTE_MS });
      const counts = async (): Promise<unknown[]> => [
        await db.collection("sessions").count(),
        await db.collection("points").count(),
        (await db.kv.get("code")) ?? 0,
      ];

      await pause(1.5 * MINUTE_MS);
      expect(await counts()).toEqual([1, 1, 1]);
      await pause(2 * MINUTE_MS);
      // A point stays until its whole window of an hour has expired.
      expect(await counts()).toEqual([0, 1, 0]);
    },
    await storageWithLead(),
  ));

test("with a lead, $currentDate and $$NOW are the true time, and versions still grow", async () =>
  withClock(
    async ({ db, nowMs }) => {
      const notes = db.collection<{ at: Date; now: Date }>("notes");
      const before = (await db.kv.getEntry("visits"))!.version;

      await notes.updateOne({}, { $currentDate: { at: true } }, { upsert: true });
      const [found] = await notes
        .aggregate<{ at: Date; now: Date }>([{ $set: { now: "$$NOW" } }])
        .toArray();

      for (const date of [found!.at, found!.now])
        expect(Math.abs(date.getTime() - nowMs())).toBeLessThan(1000);
      expect(await notes.count({ $expr: { $gt: [new Date(nowMs() + 1000), "$$NOW"] } })).toBe(1);
      expect((await db.kv.put("visits", 2)).version).toBeGreaterThan(before);
    },
    await storageWithLead(),
  ));

test("with a lead, a job runs at its runAt, and after its delayMs", async () =>
  withClock(
    async ({ db, pause, nowMs }) => {
      const queue = db.queue<string>("mail");
      const startMs = nowMs();
      const minutes: Record<string, number> = {};
      await queue.add("dated", { runAt: new Date(startMs + 5 * MINUTE_MS) });
      await queue.add("delayed", { delayMs: 3 * MINUTE_MS });

      queue.work(({ data }) => (minutes[data] = Math.round((nowMs() - startMs) / MINUTE_MS)));
      await pause(6 * MINUTE_MS);

      expect(minutes).toEqual({ dated: 5, delayed: 3 });
    },
    await storageWithLead(),
  ));

test.for([HOUR_MS, YEAR_MS])(
  "jobs that were added while the clock was %i ms ahead keep their delays and their dates",
  (aheadMs) =>
    withClock(async ({ db, pause, nowMs, setClock }) => {
      const queue = db.queue<string>("mail");
      const startMs = nowMs();
      const minutes: Record<string, number> = {};
      setClock(aheadMs);
      await queue.add("immediate");
      await queue.add("delayed", { delayMs: 3 * MINUTE_MS });
      await queue.add("dated", { key: "dated", runAt: new Date(startMs + aheadMs + MINUTE_MS) });

      setClock(0);
      queue.work(({ data }) => (minutes[data] = Math.round((nowMs() - startMs) / MINUTE_MS)));
      await pause(5 * MINUTE_MS);

      expect(minutes).toEqual({ immediate: 0, delayed: 3 });
      expect((await queue.get("dated"))!.runAt).toEqual(new Date(startMs + aheadMs + MINUTE_MS));
    }),
);

test("the pause before a retry keeps its length if the clock is set back during it", () =>
  withClock(async ({ db, pause, nowMs, setClock }) => {
    const queue = db.queue("mail");
    const startsMs: number[] = [];
    await queue.add({});
    queue.work({ backoffMs: MINUTE_MS }, () => {
      if (startsMs.push(nowMs()) === 1) throw new Error("not yet");
    });
    await pause(1000);

    setClock(-HOUR_MS);
    await pause(2 * MINUTE_MS);

    // The backoff adds up to a quarter at random.
    expect(startsMs[1]! - startsMs[0]!).toBeGreaterThanOrEqual(MINUTE_MS - 100);
    expect(startsMs[1]! - startsMs[0]!).toBeLessThanOrEqual(1.25 * MINUTE_MS + 100);
  }));

test.for([2 * MINUTE_MS, HOUR_MS, YEAR_MS])(
  "a schedule goes on after the clock was %i ms ahead for a moment, and fires no time twice",
  (aheadMs) =>
    withClock(async ({ db, pause, nowMs, setClock }) => {
      const queue = db.queue("ticks");
      const timesMs: number[] = [];
      await queue.schedule("tick", { cron: "*/10 * * * * *", data: null });
      queue.work(({ key }) => timesMs.push(Date.parse(key.split("@")[1]!)));
      await pause(MINUTE_MS);

      setClock(aheadMs);
      await pause(30_000);
      setClock(0);
      await pause(POLL_MS + 10_000);

      expect(nowMs() - timesMs.at(-1)!).toBeGreaterThanOrEqual(0);
      expect(nowMs() - timesMs.at(-1)!).toBeLessThanOrEqual(10_000);
      await pause(3 * MINUTE_MS);
      expect(new Set(timesMs).size).toBe(timesMs.length);
      expect(nowMs() - timesMs.at(-1)!).toBeLessThanOrEqual(10_000);
    }),
);

test("a delay and a schedule keep their times after the clock was behind for a moment", () =>
  withClock(async ({ db, pause, nowMs, setClock }) => {
    const queue = db.queue<string>("mail");
    const startMs = nowMs();
    const due = new Date(startMs + 7.5 * MINUTE_MS);
    const schedule = { cron: `${due.getUTCMinutes()} * * * *`, data: "scheduled" };
    const runs: [data: string, minute: number][] = [];
    await queue.add("delayed", { delayMs: 5 * MINUTE_MS });
    await queue.schedule("hourly", schedule);

    setClock(-YEAR_MS);
    await queue.schedule("hourly", schedule);
    queue.work(({ data }) => runs.push([data, Math.round((nowMs() - startMs) / MINUTE_MS)]));
    await pause(MINUTE_MS);
    setClock(0);
    await pause(8 * MINUTE_MS);

    expect(runs).toEqual([
      ["delayed", 5],
      ["scheduled", Math.round((due.setUTCSeconds(0, 0) - startMs) / MINUTE_MS)],
    ]);
  }));

test("a schedule whose time a wrong clock has stored is corrected after a restart", async () => {
  const storage = newStorage();
  await withClock(async ({ db, setClock }) => {
    setClock(YEAR_MS);
    await db.queue("ticks").schedule("tick", { cron: "* * * * *", data: null });
  }, storage);

  await withClock(async ({ db, pause }) => {
    let count = 0;
    db.queue("ticks").work(() => count++);
    await pause(3 * MINUTE_MS + 1000);

    expect(count).toBe(3);
  }, storage);
});

test("a schedule of release 0.3.0 does not fire its last times again", () =>
  withClock(async ({ db, pause, nowMs }) => {
    const queue = db.queue("ticks");
    const last = new Date(Math.ceil(nowMs() / MINUTE_MS + 2) * MINUTE_MS);
    const runAt = new Date(last.getTime() + MINUTE_MS);
    const keys: string[] = [];
    await queue.schedule("tick", { cron: "* * * * *", data: null });
    const early = { $set: { lastKey: `tick@${last.toISOString()}`, runAt } };
    await db.collection("_kvs.queue.ticks").updateMany({}, early);

    queue.work(({ key }) => keys.push(key));
    await pause(runAt.getTime() + 1000 - nowMs());

    expect(keys).toEqual([`tick@${runAt.toISOString()}`]);
  }));
