/** The dates of versions while the system clock is wrong, and after it was corrected. */
import { decodeDocument, encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { Encoded, type HostedDatabase, hostedExecutor } from "@kvs/protocol/internal";
import { InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { openDatabase } from "../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../fixture.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

interface World {
  /** Closes the database if it is open, and opens it again. */
  readonly open: (options?: { history?: number; readOnly?: true }) => Promise<HostedDatabase>;
  readonly pause: (ms: number) => Promise<void>;
  /** The true time. */
  readonly now: () => Date;
  /** Makes the system clock differ from the true time by so much. */
  readonly setClock: (aheadMs: number) => void;
}

function withClock(body: (world: World) => Promise<void>, storage: SimStorage = newStorage()) {
  return new InstantWorld(storage, { limitMs: 100 * HOUR_MS }).run(async (environment) => {
    const { clock } = environment;
    const nowMs = clock.wallMs.bind(clock);
    let aheadMs = 0;
    let db: HostedDatabase | undefined;
    using _wall = vi.spyOn(clock, "wallMs").mockImplementation(() => nowMs() + aheadMs);
    await body({
      async open(options = { history: 24 * HOUR_MS }) {
        await db?.close();
        return (db = await openDatabase(environment, "data", { ...SMALL, ...options }));
      },
      pause: (ms) => sleep(clock, ms),
      now: () => new Date(nowMs()),
      setClock: (ms) => (aheadMs = ms),
    });
    await db?.close();
  });
}

/** Leaves a lead of an hour without a table, as release 0.3.0 does. */
async function leaveLead({ open, setClock }: World): Promise<void> {
  setClock(HOUR_MS);
  const db = await open();
  await db.kv.put("step", "early");
  await db.close();
  setClock(0);
}

/** Writes a key and a document, and returns the true time. */
async function step({ now, pause }: World, db: HostedDatabase, name: string): Promise<Date> {
  await pause(10);
  await db.collection("steps").insert({ _id: name });
  await db.kv.put("step", name);
  const date = now();
  await pause(10);
  return date;
}

/** How far a document's `_timestamp` is from a date. */
async function errorMsOf(db: HostedDatabase, name: string, date: Date): Promise<number> {
  const { _timestamp } = (await db.collection("steps").getDocument(name))!;
  return Math.abs(Date.parse(_timestamp) - date.getTime());
}

test("with a lead, _timestamp, db.at and the history's start have true dates, also after restarts", () =>
  withClock(async (world) => {
    await leaveLead(world);
    const dates = new Map<string, Date>();
    let db = await world.open();
    for (const name of ["a", "b", "c"]) {
      dates.set(name, await step(world, db, name));
      await world.pause(5 * MINUTE_MS); // the lead shrinks by 30 ms
      dates.set(`${name}2`, await step(world, db, `${name}2`));
      await db.close();
      await world.pause(MINUTE_MS);
      db = await world.open();
    }

    for (const [name, date] of dates) {
      expect(await errorMsOf(db, name, date)).toBeLessThan(5);
      expect(await db.at(date).kv.get("step")).toBe(name);
      const pipeline = [{ $documents: [{}] }, { $project: { now: "$$NOW" } }];
      const [found] = await db.at(date).collection("steps").aggregate(pipeline).toArray();
      expect(Math.abs(Number(found!["now"]) - date.getTime())).toBeLessThan(5);
    }
    expect(await db.at(world.now()).kv.get("step")).toBe("c2");
    const soon = new Date(world.now().getTime() + MINUTE_MS);
    await expect(db.at(soon).kv.get("step")).rejects.toMatchObject({
      code: "MOMENT_IN_FUTURE",
      message: expect.stringContaining(soon.toISOString().slice(0, 16)),
    });

    db = await world.open({ history: MINUTE_MS / 6 });
    await world.pause(MINUTE_MS);
    const { oldestMs } = (await db.stats()).history!;
    expect(Math.abs(world.now().getTime() - oldestMs - MINUTE_MS / 6)).toBeLessThan(10);
  }));

test("with a lead, the version before a commit is not taken for a date", () =>
  withClock(async (world) => {
    await leaveLead(world);
    const db = await world.open();
    await step(world, db, "a");

    const { version } = await db.kv.put("step", "b");

    expect(await db.at(version - 1).kv.get("step")).toBe("a");
  }));

test("with a lead, expiresAtMs is a true date, and keepTtl keeps the expiry", () =>
  withClock(async (world) => {
    await leaveLead(world);
    const db = await world.open();
    const dueMs = world.now().getTime() + MINUTE_MS;

    await db.kv.put("code", 1, { ttlMs: MINUTE_MS });
    await db.kv.put("code", 2, { keepTtl: true });

    const entries = [
      await db.kv.getEntry("code"),
      ...(await db.kv.getEntries(["code"])),
      await db.transaction((tx) => tx.kv.getEntry("code")),
      await db.at(world.now()).kv.getEntry("code"),
    ];
    for (const entry of entries) expect(Math.abs(entry!.expiresAtMs! - dueMs)).toBeLessThan(5);
  }));

test("with a lead, the wallTime of a change stream's event is a true date", () =>
  withClock(async (world) => {
    await leaveLead(world);
    const db = await world.open();
    await db.setChangeRetention({ mode: "on" });
    const stream = { fullDocument: "default", fullDocumentBeforeChange: "off", startsAfter: false };
    const selection = new Encoded(encodeDocument({ stream, pipeline: [] }));
    const watch = (from?: string) =>
      hostedExecutor(db).execute(
        {
          type: "watch",
          collection: "steps",
          withKeys: false,
          waitMs: 0,
          itemsMax: 9,
          selection,
          from,
        },
        {},
      );
    const { token } = await watch();

    const date = await step(world, db, "a");

    const event = decodeDocument((await watch(token)).changes.at(-1)!.value!) as { wallTime: Date };
    expect(Math.abs(event.wallTime.getTime() - date.getTime())).toBeLessThan(5);
  }));

test("a read-only database with a lead reads the present at today's date", () =>
  withClock(async (world) => {
    await leaveLead(world);

    const db = await world.open({ readOnly: true });

    await world.pause(100);
    expect(await db.at(world.now()).kv.get("step")).toBe("early");
  }));

test.each([HOUR_MS, -HOUR_MS, 10_000 * HOUR_MS, -10_000 * HOUR_MS])(
  "after the clock was off by %i ms and was corrected, the commits of that time have true dates",
  (aheadMs) =>
    withClock(async (world) => {
      let db = await world.open();
      const dates = new Map([["before", await step(world, db, "before")]]);
      world.setClock(aheadMs);
      dates.set("during", await step(world, db, "during"));
      await world.pause(5 * MINUTE_MS);
      world.setClock(0);
      dates.set("after", await step(world, db, "after"));

      db = await world.open();

      for (const [name, date] of dates) {
        // The commit time may have run 0.01 % slow for a part of the five minutes.
        expect(await errorMsOf(db, name, date)).toBeLessThan(35);
        expect(await db.at(date).kv.get("step")).toBe(name);
      }
    }),
);

test("after a sleep that the commit time has ignored, _timestamp follows the system clock", () =>
  withClock(async (world) => {
    const db = await world.open({});
    const before = await step(world, db, "before");

    world.setClock(8 * HOUR_MS);
    const after = new Date((await step(world, db, "after")).getTime() + 8 * HOUR_MS);

    expect(await errorMsOf(db, "before", before)).toBeLessThan(5);
    expect(await errorMsOf(db, "after", after)).toBeLessThan(5);
  }));

test("db.at refuses a date that a slow clock has shown again during one start", () =>
  withClock(async (world) => {
    const date = await step(world, await world.open(), "right");
    await world.pause(MINUTE_MS);
    await (await world.open()).kv.put("step", "later");
    world.setClock(-2 * MINUTE_MS);
    let db = await world.open();
    await world.pause(5 * MINUTE_MS);
    await db.close();
    world.setClock(0);

    db = await world.open();

    const read = db.at(date).kv.get("step");
    await expect(read).rejects.toMatchObject({ code: "MOMENT_AMBIGUOUS" });
    const first = Number(/version (\d+)/.exec(await read.catch((error) => error.message))![1]);
    expect(await db.at(first).kv.get("step")).toBe("right");
  }));
