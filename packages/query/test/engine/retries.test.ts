import { type Clock, sleep } from "@kvs/env";
import { type DatabaseExecutor, type HostedDatabase, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

/** Repeats a write every few milliseconds. The result stops that, and gives the longest time that one write took. */
function keepWriting(clock: Clock, write: () => Promise<unknown>): () => Promise<number> {
  const state = { isOver: false, longestMs: 0 };
  const writing = (async () => {
    while (!state.isOver) {
      const startMs = clock.monotonicMs();
      await write();
      state.longestMs = Math.max(state.longestMs, clock.monotonicMs() - startMs);
      await sleep(clock, 5);
    }
  })();
  return async () => {
    state.isOver = true;
    await writing;
    return state.longestMs;
  };
}

interface Work {
  readonly read: (tx: Transaction) => Promise<unknown>;
  readonly disturb: (db: HostedDatabase, count: number) => Promise<unknown>;
}

const WORKS: Readonly<Record<string, Work>> = {
  "a key": { read: (tx) => tx.get("hot"), disturb: (db, count) => db.kv.put("hot", count) },
  "a range of keys": {
    read: async (tx) => {
      for await (const _ of tx.scan({ prefix: ["log"] }));
    },
    disturb: (db, count) => db.kv.put(["log", count], count),
  },
  "a filter without an index": {
    read: (tx) => tx.collection("orders").count({ isOpen: true }),
    disturb: (db) => db.collection<object>("orders").insert({ isOpen: true }),
  },
  "a filter with an index": {
    read: (tx) => tx.collection("orders").count({ shop: 1 }),
    disturb: (db) => db.collection<object>("orders").insert({ shop: 1 }),
  },
};

test.each(Object.entries(WORKS))(
  "a slow transaction commits at its third attempt beside a writer of what it reads: %s",
  (_what, { read, disturb }) =>
    withDatabase(newStorage(), async (db, { environment: { clock } }) => {
      await db.collection("orders").createIndex("shop");
      let [count, attempts] = [0, 0];
      const stop = keepWriting(clock, () => disturb(db, ++count));

      await db.transaction(async (tx) => {
        attempts++;
        await read(tx);
        await sleep(clock, 30);
        await tx.put("result", attempts);
      });

      expect(await stop()).toBeLessThan(50);
      expect(attempts).toBe(3);
    }),
);

test("if the writer moves on to other keys that it reads, the fourth attempt reserves them all", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    let [count, attempts] = [0, 0];
    const stop = keepWriting(clock, () => db.kv.put(++count % 200, count));

    await db.transaction(async (tx) => {
      attempts++;
      for (let key = 0; key < 200; key++) await tx.get(key);
      await sleep(clock, 30);
      await tx.put("result", attempts);
    });

    await stop();
    expect(attempts).toBe(4);
  }));

test("sixteen slow transactions on one key all commit soon, and a writer beside them gets its turns", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    const counters = db.collection<{ _id: string; value: number; views: number }>("counters");
    await counters.insert({ _id: "c", value: 0, views: 0 });
    const stop = keepWriting(clock, () => counters.updateOne({ _id: "c" }, { $inc: { views: 1 } }));
    const add = async (tx: Transaction): Promise<void> => {
      const inside = tx.collection<{ value: number }>("counters");
      const { value } = (await inside.get("c"))!;
      await sleep(clock, 30);
      await inside.updateOne({ _id: "c" }, { $set: { value: value + 1 } });
    };

    await Promise.all(Array.from({ length: 16 }, () => db.transaction(add, { attempts: 3 })));

    expect(await stop()).toBeLessThan(50);
    expect(await counters.get("c")).toMatchObject({ value: 16 });
  }));

/** Runs a transaction that reads the key "hot". Its first two attempts meet a conflict, and later ones run `reserved`. */
function afterTwoConflicts(
  db: HostedDatabase,
  reserved: (tx: Transaction) => Promise<unknown>,
): Promise<unknown> {
  let attempts = 0;
  return db.transaction(async (tx) => {
    await tx.get("hot");
    await tx.put("result", ++attempts);
    return attempts <= 2 ? db.kv.put("hot", attempts) : reserved(tx);
  });
}

test("a reservation expires while its client stalls, and the write that then passes is a conflict", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    let waitedMs: number | undefined;

    await afterTwoConflicts(db, async () => {
      if (waitedMs !== undefined) return;
      const startMs = clock.monotonicMs();
      await db.kv.put("hot", "late");
      waitedMs = clock.monotonicMs() - startMs;
    });

    expect(waitedMs).toBeGreaterThanOrEqual(400);
    expect(waitedMs).toBeLessThan(600);
    expect(await db.kv.get("result")).toBe(4);
    expect((await db.stats()).transactions).toMatchObject({ open: 0, locks: 0, waits: 0 });
  }));

test("what a prepared retry has read stays guarded beyond the end of its reservation", () =>
  withDatabase(newStorage(), async (db) => {
    await afterTwoConflicts(db, (tx) => tx.prepare("p"));

    await expect(db.kv.put("hot", "late")).rejects.toMatchObject({ code: "TXN_LOCK_TIMEOUT" });
    await db.commitPrepared("p");
    await db.kv.put("hot", "late");
    expect((await db.stats()).transactions).toMatchObject({ open: 0, locks: 0, waits: 0 });
  }));

test("a retry keeps its age, so a transaction that began after its first attempt loses a deadlock", () =>
  withDatabase(newStorage(), async (db) => {
    await db.kv.put("hot", 0);
    let later: Transaction | undefined;
    let lost: Promise<unknown> | undefined;

    const body = async (tx: Transaction): Promise<void> => {
      await tx.get("hot");
      await tx.put("a", "retry");
      if (later === undefined) {
        later = await db.begin();
        await later.put("b", "later");
        await db.kv.put("hot", 1);
        return;
      }
      lost = later.put("a", "later").catch((error: unknown) => error);
      await tx.put("b", "retry");
    };
    await db.transaction(body, { attempts: 2 });

    expect(await lost).toMatchObject({ code: "TXN_DEADLOCK" });
  }));

test("a body that waits for its own lock outside of its transaction is told so, and not run again", () =>
  withDatabase(newStorage(), async (db) => {
    let attempts = 0;

    const run = db.transaction(async (tx) => {
      attempts++;
      await tx.put("z", 1);
      await db.kv.put("z", 2);
    });

    await expect(run).rejects.toMatchObject({ code: "TXN_LOCK_TIMEOUT", retryable: false });
    await expect(run).rejects.toThrow(/key "z".*use tx instead of the database/u);
    expect([attempts, await db.kv.get("z")]).toEqual([1, undefined]);
  }));

test("a write outside of the transaction that the body does not await follows the commit", () =>
  withDatabase(newStorage(), async (db) => {
    const { outside } = await db.transaction(async (tx) => {
      await tx.put("z", 1);
      return { outside: db.kv.put("z", 2) };
    });

    await outside;
    expect(await db.kv.get("z")).toBe(2);
  }));

test("a transaction fails instead of waiting while 64 others of its connection pool wait", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    const { executor } = db as HostedDatabase & { executor: DatabaseExecutor };
    const lockIn = async (connectionPool: string) => {
      const tx = await executor.begin({ connectionPool } as never);
      await tx.execute({ type: "getForUpdate", key: "hot" }, {});
      await tx.execute({ type: "rollback" }, {});
    };
    const holder = await db.begin();
    await holder.put("hot", 0);
    const calls = Promise.allSettled([...Array<string>(65).fill("a"), "b"].map(lockIn));
    await sleep(clock, 10);

    await holder.commit();

    const failed = (await calls).flatMap((each, at) => (each.status === "rejected" ? [at] : []));
    expect(failed).toEqual([64]);
    expect((await calls)[64]).toMatchObject({ reason: { code: "TXN_LOCK_TIMEOUT" } });
    await Promise.all([lockIn("a"), lockIn("a")]);
  }));
