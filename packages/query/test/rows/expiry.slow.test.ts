import { type Clock, type Environment, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { Store, simpleCommitLog } from "@kvs/txn/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { DatabaseEngine } from "../../src/index.ts";
import { type OpenedStore, openEngine } from "../../src/engine/open/open-database.ts";
import { SPACE_EXPIRY, SPACE_LIST, rowRange } from "../../src/rows/rows.ts";
import { SMALL, collect, newStorage, withDatabase } from "../fixture.ts";
import { withThings } from "../indexes/fixture.ts";

async function keysOf(database: HostedDatabase): Promise<unknown[]> {
  return (await collect(database.kv.scan())).map(({ key }) => key);
}

test("a value is there before its time is over, and absent soon after", async () => {
  await withDatabase(newStorage(), async ({ kv }, { environment: { clock } }) => {
    await kv.put("key", 1, { ttlMs: 5000 });
    await sleep(clock, 4900);
    expect(await kv.get("key")).toBe(1);
    await sleep(clock, 200);
    expect(await kv.get("key")).toBeUndefined();
    expect(await collect(kv.scan())).toEqual([]);
    await kv.put("key", 2, { ifVersion: 0 });
    await sleep(clock, 100_000);
    expect(await kv.get("key")).toBe(2);
  });
});

test("a value is absent from the millisecond on in which its time is over, removed or not", async () => {
  await withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    const { kv } = db;
    await kv.put("first", 1); // makes the space
    const putMs = clock.wallMs();
    await kv.put("key", 1, { ttlMs: 5000 });
    await using tx = await db.begin();
    expect(await tx.getForUpdate("key")).toBe(1); // its removal has to wait for the lock

    await sleep(clock, putMs + 4999 - clock.wallMs());
    expect([clock.wallMs() - putMs, await kv.get("key")]).toEqual([4999, 1]);
    await sleep(clock, 1);
    expect([clock.wallMs() - putMs, await kv.get("key")]).toEqual([5000, undefined]);
  });
});

test("a value that was replaced before it was due stays", async () => {
  await withDatabase(newStorage(), async ({ kv }, { environment: { clock } }) => {
    await kv.put("for ever", 1, { ttlMs: 1000 });
    await kv.put("for longer", 1, { ttlMs: 1000 });
    await kv.put("deleted", 1, { ttlMs: 1000 });
    await kv.put("for ever", 2);
    await kv.put("for longer", 2, { ttlMs: 10_000 });
    await kv.delete("deleted");
    await sleep(clock, 5000);
    expect(await kv.get("for ever")).toBe(2);
    expect(await kv.get("for longer")).toBe(2);
    await sleep(clock, 6000);
    expect(await kv.get("for ever")).toBe(2);
    expect(await kv.get("for longer")).toBeUndefined();
  });
});

test("many values go, each in its time, in more than one batch", async () => {
  await withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    const { kv } = database;
    await kv.batch(
      Array.from({ length: 1800 }, (_, key) => ({
        type: "put",
        key,
        value: key,
        ttlMs: key % 3 === 0 ? 10_000 : 1000,
      })),
    );
    await sleep(clock, 2000);
    const left = await keysOf(database);
    expect(left).toEqual(Array.from({ length: 600 }, (_, at) => at * 3));
    await sleep(clock, 10_000);
    expect(await keysOf(database)).toEqual([]);
  });
});

/** Rows of the store that are about values: the values, and the notes of when they expire. */
async function countRows({ store }: OpenedStore): Promise<number> {
  const spaces = await collect(store.scan(rowRange(SPACE_LIST, undefined, undefined)));
  return (await collect(store.scan())).length - spaces.length;
}

test("a value written while others are being removed is removed in its own time", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const { kv } = opened.engine.database("default");
    // Each removal meets puts at every moment of it.
    for (let round = 0; round < 200; round++) {
      await kv.put(["first", round], 1, { ttlMs: 10 });
      await sleep(clock, 9.9 + round / 1000);
      for (let turn = 0; turn < round % 20; turn++) await sleep(clock, 0);
      await kv.put(["second", round], 1, { ttlMs: 15 });
      await sleep(clock, 40);
      await sleep(clock, 40);
      expect(await countRows(opened), `round ${round}`).toBe(0);
    }
    await opened.close();
  });
});

test("more values than one batch removes are removed one batch after the other, also after a restart", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const first = await open();
    const puts = Array.from({ length: 1800 }, (_, key) => ({
      type: "put" as const,
      key,
      value: key,
      ttlMs: key % 3 === 0 ? 10_000 : 1000,
    }));
    await first.engine.database("default").kv.batch(puts);
    await sleep(clock, 0);
    await first.close();
    await sleep(clock, 3000);

    const second = await open();
    await sleep(clock, 1000);
    expect(await countRows(second)).toBe(2 * 600);
    await sleep(clock, 10_000);
    expect(await countRows(second)).toBe(0);
    await second.close();
  });
});

test("the note of a replaced or deleted value is removed, and nothing with it", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const { kv } = opened.engine.database("default");
    await kv.put("replaced", 1, { ttlMs: 100 });
    await kv.put("deleted", 1, { ttlMs: 200 });
    await kv.put("replaced", 2);
    await kv.delete("deleted");

    await sleep(clock, 300);

    expect([await kv.get("replaced"), await countRows(opened)]).toEqual([2, 1]);
    await opened.close();
  });
});

test("a value that is due later does not put off the removal of an earlier one", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const { kv } = opened.engine.database("default");
    await kv.put("early", 1, { ttlMs: 100 });
    await kv.put("late", 1, { ttlMs: 10_000 });

    await sleep(clock, 200);

    expect(await countRows(opened)).toBe(2);
    await opened.close();
  });
});

test("the store is searched when a value is due, and neither before nor after", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const { kv } = opened.engine.database("default");
    await kv.batch([
      { type: "put", key: "goes", value: 1, ttlMs: 1000 },
      { type: "put", key: "stays", value: 1 },
    ]);
    const scan = vi.spyOn(opened.store, "scanBatches");

    await sleep(clock, 900);
    expect(scan).not.toHaveBeenCalled();
    await sleep(clock, 200_000);

    expect(scan).toHaveBeenCalledOnce();
    await opened.close();
  });
});

test.each([
  ["is not due yet", 0],
  ["waits for a lock", 150],
])("a closed engine leaves its store alone if a removal %s", async (_, closeMs) => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const database = opened.engine.database("default");
    await database.kv.put("key", 1, { ttlMs: 100 });
    await database.kv.put("later", 1, { ttlMs: 200 });
    await (await database.begin()).getForUpdate("key");
    await sleep(clock, closeMs);
    const scan = vi.spyOn(opened.store, "scanBatches");

    await opened.engine.close();
    await sleep(clock, 2000);

    expect(scan).not.toHaveBeenCalled();
    await opened.close();
  });
});

test("no second removal begins while one waits for a lock", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const opened = await open();
    const database = opened.engine.database("default");
    await database.kv.put("locked", 1, { ttlMs: 100 });
    const transaction = await database.begin();
    await transaction.getForUpdate("locked");
    const scan = vi.spyOn(opened.store, "scanBatches");
    await sleep(clock, 150);

    await database.kv.put("other", 1, { ttlMs: 10 });
    await sleep(clock, 50);
    expect(scan).toHaveBeenCalledOnce();
    await transaction.commit();
    await sleep(clock, 50);

    expect(await countRows(opened)).toBe(0);
    await opened.close();
  });
});

test("values go after a restart, also those that were due meanwhile", async () => {
  const storage = newStorage();
  await withDatabase(storage, async (database, { environment: { clock } }) => {
    await database.kv.put("stays", 1);
    await database.kv.put("goes", 1, { ttlMs: 50 });
    await database.kv.put("goes later", 1, { ttlMs: 5000 });
    await sleep(clock, 0);
    await database.close();
  });
  await withDatabase(storage, async (database, { environment: { clock } }) => {
    await sleep(clock, 1000);
    expect(await keysOf(database)).toEqual(["goes later", "stays"]);
    await sleep(clock, 6000);
    expect(await keysOf(database)).toEqual(["stays"]);
  });
});

test("a removal that fails is tried again, and leaves no note behind", async () => {
  const storage = newStorage();
  const world = new InstantWorld(storage, { answers: "in-turn" });
  await world.run(async (environment: Environment) => {
    const { clock } = environment;
    const store = await Store.open(environment, { path: "data", ...SMALL });
    let failuresLeft = 0;
    let proposals = 0;
    const log = simpleCommitLog(clock, store, async ({ batch }) => {
      proposals++;
      if (failuresLeft-- > 0) throw new Error("not now");
      return store.propose(batch);
    });
    const engine = await DatabaseEngine.open(environment, {
      rows: store,
      log,
      checkpoint: () => store.checkpoint(),
      copy: () => store.hotCopy(),
      stats: () => store.stats(),
      diskBytes: async () => 0,
    });
    const database = engine.database("default");
    await database.kv.put("key", 1, { ttlMs: 100 });
    failuresLeft = 3;
    proposals = 0;
    await sleep(clock, 500);
    expect(proposals).toBe(1);
    expect(await database.kv.get("key")).toBeUndefined(); // as on a full disk
    await sleep(clock, 60_000);
    expect(proposals).toBe(4);
    expect(await database.kv.get("key")).toBeUndefined();
    expect(await collect(store.scan(rowRange(SPACE_EXPIRY, undefined, undefined)))).toEqual([]);
    await engine.close();
    await store.close();
  });
  storage.processDied(world.environment.disk);
});

test("a scan that has begun keeps what expires meanwhile", async () => {
  await withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    await database.kv.batch(
      Array.from({ length: 2000 }, (_, key) => ({ type: "put", key, value: 1, ttlMs: 1000 })),
    );
    let seen = 0;
    for await (const _ of database.kv.scan()) if (seen++ === 0) await sleep(clock, 5000);
    expect(seen).toBe(2000);
    expect(await keysOf(database)).toEqual([]);
  });
});

/** What a body may do to the clocks of its machine. */
interface Clocks {
  /** How far the wall clock is from the truth. */
  aheadMs: number;
  /** Time that passed while the event loop stood still. */
  blockedMs: number;
}

/** Runs a body on a machine whose clocks are not those of the world. */
async function withClocks(
  body: (open: () => Promise<OpenedStore>, clocks: Clocks, clock: Clock) => Promise<void>,
): Promise<void> {
  const storage = newStorage();
  const world = new InstantWorld(storage, { answers: "in-turn" });
  const clocks: Clocks = { aheadMs: 0, blockedMs: 0 };
  await world.run(async (honest) => {
    const clock: Clock = {
      monotonicMs: () => honest.clock.monotonicMs() + clocks.blockedMs,
      wallMs: () => honest.clock.wallMs() + clocks.blockedMs + clocks.aheadMs,
      schedule: (delayMs, action) => honest.clock.schedule(delayMs, action),
      defer: (action) => honest.clock.defer(action),
    };
    const environment = Object.create(honest, { clock: { value: clock } }) as Environment;
    await body(() => openEngine(environment, { path: "data", ...SMALL }), clocks, clock);
  });
  storage.processDied(world.environment.disk);
}

const HOUR_MS = 3_600_000;

test("what expired while the database was closed is absent at the first read", async () => {
  await withClocks(async (open, _clocks, clock) => {
    const first = await open();
    await first.engine.database("default").kv.put("key", 1, { ttlMs: 500 });
    await first.close();
    await sleep(clock, 3000);

    const second = await open();
    expect(await second.engine.database("default").kv.get("key")).toBeUndefined();
    await second.close();
  });
});

test("what expired during a long turn is absent at the first read, in every way to read", async () => {
  await withClocks(async (open, clocks) => {
    const opened = await open();
    const database = opened.engine.database("default");
    await database.kv.put("key", 1, { ttlMs: 500 });
    clocks.blockedMs += 501;
    expect(await database.kv.get("key")).toBeUndefined();
    expect(await collect(database.kv.scan())).toEqual([]);
    expect(await database.transaction((tx) => tx.get("key"))).toBeUndefined();
    expect(await database.kv.delete("key")).toBe(false);
    await database.kv.put("key", 2, { ifVersion: 0 });
    await opened.close();
  });
});

test("a transaction sees what was there when it began to read, each read of read-committed what is", async () => {
  await withClocks(async (open, clocks) => {
    const opened = await open();
    const database = opened.engine.database("default");
    await database.kv.put("key", 1, { ttlMs: 500 });
    const seen: unknown[] = [];
    for (const isolation of ["serializable", "snapshot", "read-committed"] as const) {
      await database.kv.put("key", 1, { ttlMs: 500 });
      const transaction = await database.begin({ isolation, readOnly: true });
      seen.push(await transaction.get("other"));
      clocks.blockedMs += 501;
      seen.push(await transaction.get("key"), (await collect(transaction.scan())).length);
      await transaction.commit();
    }
    expect(seen).toEqual([undefined, 1, 1, undefined, 1, 1, undefined, undefined, 0]);
    await opened.close();
  });
});

test("a clock that goes back by an hour neither shortens nor lengthens a time to live", async () => {
  await withClocks(async (open, clocks, clock) => {
    const opened = await open();
    const { kv } = opened.engine.database("default");
    await kv.put("before", 1, { ttlMs: 15_000 });
    clocks.aheadMs = -HOUR_MS;
    await kv.put("after", 1, { ttlMs: 10_000 });
    await sleep(clock, 9000);
    expect([await kv.get("before"), await kv.get("after")]).toEqual([1, 1]);
    await sleep(clock, 1002);
    expect([await kv.get("before"), await kv.get("after")]).toEqual([1, undefined]);
    await sleep(clock, 5002);
    expect(await collect(kv.scan())).toEqual([]);
    await opened.close();
  });
});

test("after a restart with a clock that was corrected, a time to live lasts as long as it says", async () => {
  await withClocks(async (open, clocks, clock) => {
    clocks.aheadMs = HOUR_MS;
    const first = await open();
    await first.engine.database("default").kv.put("boot", 1);
    await first.close();
    clocks.aheadMs = 0;

    const second = await open();
    const { kv } = second.engine.database("default");
    await kv.put("session", 1, { ttlMs: 1000 });
    await sleep(clock, 990);
    expect(await kv.get("session")).toBe(1);
    await sleep(clock, 12);
    expect(await kv.get("session")).toBeUndefined();
    await second.close();
  });
});

test("keys that are written again and again with a long time to live leave few rows, and still expire", () =>
  withThings(newStorage(), async ({ database: { kv }, store, environment: { clock } }) => {
    const ttlMs = 2 * 3_600_000;
    const puts = Array.from(
      { length: 100 },
      (_, key) => ({ type: "put", key, value: 1, ttlMs }) as const,
    );

    for (let round = 0; round < 41; round++) await kv.batch(puts);
    await sleep(clock, 5000);

    expect(await collect(store.scan(rowRange(SPACE_EXPIRY, undefined, undefined)))).toHaveLength(
      100,
    );
    await sleep(clock, ttlMs);
    expect(
      await collect(store.scan({ gte: rowRange(SPACE_EXPIRY, undefined, undefined).gte })),
    ).toEqual([]);
  }));
