/** Each time that the manual names, with the default settings: what it promises lasts until then, and ends then. */
import { isKvsError, sleep } from "@kvs/env";
import { type ChangeFeed, type Database } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { SMALL, newStorage } from "../fixture.ts";

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

interface Time {
  readonly pass: (ms: number) => Promise<void>;
  readonly wallMs: () => number;
  /** The code of the error with which a call ends, and after how many whole seconds. */
  readonly failureOf: (call: Promise<unknown>) => Promise<[code: string, seconds: number]>;
}

function withTime(body: (database: Database, time: Time) => Promise<void>): Promise<void> {
  const world = new InstantWorld(newStorage(), { limitMs: 10 * DAY_MS });
  return world.run(async (environment) => {
    const { clock } = environment;
    await using database = await openDatabase(environment, "data", SMALL);
    await body(database, {
      pass: (ms) => sleep(clock, ms),
      wallMs: () => clock.wallMs(),
      async failureOf(call) {
        const startMs = clock.monotonicMs();
        const code = await outcomeOf(call);
        return [code, Math.round((clock.monotonicMs() - startMs) / SECOND_MS)];
      },
    });
  });
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => (isKvsError(error) ? error.code : String(error)),
  );
}

test("a transaction may be idle for 60 s after each call, and then loses its locks", () =>
  withTime(async (database, { pass }) => {
    const transaction = await database.begin();
    const outcomes: string[] = [];

    for (const idleMs of [59 * SECOND_MS, 59 * SECOND_MS, 62 * SECOND_MS]) {
      await pass(idleMs);
      outcomes.push(await outcomeOf(transaction.put("key", idleMs)));
    }

    expect(outcomes).toEqual(["ok", "ok", "TXN_TIMEOUT"]);
    expect(await outcomeOf(database.kv.put("key", 1))).toBe("ok");
  }));

test("a transaction that stays busy may read for 10 minutes", () =>
  withTime(async (database, { pass }) => {
    await database.kv.put("key", "old");
    const transaction = await database.begin("snapshot");
    await transaction.get("key");
    await database.kv.put("key", "new");

    for (let step = 0; step < 12; step++) {
      await pass(49.9 * SECOND_MS);
      expect(await transaction.get("key")).toBe("old");
    }
    await pass(3 * SECOND_MS);

    expect(await outcomeOf(transaction.get("key"))).toBe("TXN_SNAPSHOT_TOO_OLD");
  }));

const WAITERS: Readonly<Record<string, (database: Database) => Promise<unknown>>> = {
  "a put": ({ kv }) => kv.put("key", 2),
  "an update": (database) => database.collection("things").update("a", { n: 2 }),
  "a transaction": async (database) => (await database.begin()).put("key", 2),
  createIndex: (database) => database.collection("things").createIndex({ n: 1 }),
  "a rename": (database) => database.renameCollection("things", "others"),
};

test.each(Object.entries(WAITERS))("%s waits 5 s for a prepared transaction", (_, wait) =>
  withTime(async (database, { failureOf }) => {
    await database.collection("things").insert({ _id: "a", n: 0 });
    const holder = await database.begin();
    await holder.put("key", 1);
    await holder.collection("things").update("a", { n: 1 });
    await holder.prepare("holder");

    expect(await failureOf(wait(database))).toEqual(["TXN_LOCK_TIMEOUT", 5]);
  }),
);

test("a prepared transaction outlasts every timeout, and its decision is known for a week", () =>
  withTime(async (database, { pass }) => {
    const decide = async (id: string, waitMs: number): Promise<void> => {
      const transaction = await database.begin();
      await transaction.put(id, 1);
      await transaction.prepare(id);
      await pass(waitMs);
      await database.commitPrepared(id);
    };
    // Old decisions are looked at once in so many new ones.
    const askAfterOthers = async (round: string): Promise<string> => {
      for (let at = 0; at < 70; at++) await decide(`${round} ${at}`, 0);
      await pass(SECOND_MS);
      return outcomeOf(database.commitPrepared("first"));
    };
    await decide("first", 2 * HOUR_MS);

    await pass(7 * DAY_MS - MINUTE_MS);
    const before = await askAfterOthers("before");
    await pass(2 * MINUTE_MS);

    expect([before, await askAfterOthers("after")]).toEqual(["ok", "TXN_UNKNOWN_PREPARED"]);
  }));

test("`transaction` begins again for 30 s", () =>
  withTime(async (database, { failureOf }) => {
    const conflicting = database.transaction(async (transaction) => {
      const count = (await transaction.get<number>("key")) ?? 0;
      await database.kv.put("key", count + 1);
      await transaction.put("key", 0);
    });

    const [code, seconds] = await failureOf(conflicting);

    expect(code).toBe("TXN_CONFLICT");
    expect([29, 30, 31]).toContain(seconds); // the last pause is drawn
  }));

test("a value and a document are there until they expire, and gone two seconds later", () =>
  withTime(async (database, { pass, wallMs }) => {
    const things = database.collection("things");
    await things.createIndex({ at: 1 }, { expireAfterSeconds: 600 });
    await things.insert({ at: new Date(wallMs()) });
    await database.kv.put("key", 1, { ttlMs: 10 * MINUTE_MS });
    const look = async (): Promise<unknown> => [await database.kv.get("key"), await things.count()];

    await pass(10 * MINUTE_MS - 100);
    const before = await look();
    await pass(2 * SECOND_MS);

    expect([before, await look()]).toEqual([
      [1, 1],
      [undefined, 0],
    ]);
  }));

async function firstOf(feed: ChangeFeed<object>): Promise<void> {
  for await (const { changes } of feed) if (changes.length > 0) return;
}

test("the change log keeps a change for a day, and removes it within two", () =>
  withTime(async (database, { pass }) => {
    await database.setChangeRetention({ mode: "on" });
    const from = await database.watch().token();
    await database.kv.put("key", 1);
    const outcomes: string[] = [];

    for (const ms of [DAY_MS - MINUTE_MS, DAY_MS]) {
      await pass(ms);
      outcomes.push(await outcomeOf(firstOf(database.watch({ from }))));
    }

    expect(outcomes).toEqual(["ok", "HISTORY_LOST"]);
  }));

test("the change log stays on for two days without a reader", () =>
  withTime(async (database, { pass }) => {
    const feed = database.watch();
    await feed.token();
    await feed.close();

    await pass(2 * DAY_MS - 5 * MINUTE_MS);
    const before = await database.changeRetention();
    await pass(10 * MINUTE_MS);

    expect([before.isOn, (await database.changeRetention()).isOn]).toEqual([true, false]);
  }));
