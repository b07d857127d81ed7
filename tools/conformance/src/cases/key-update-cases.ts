import assert from "node:assert/strict";
import { type ChangeFeed, type Commit, type KeyValue } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";
import { wait } from "../walks.ts";

/** No pause of a busy machine lasts so long. */
const LONG_MS = 600_000;

async function next<C>(feed: ChangeFeed<C>): Promise<Commit<C>> {
  for await (const commit of feed) return commit;
  throw new Error("the feed has ended");
}

async function expiryOf(kv: KeyValue, key: string): Promise<number | undefined> {
  return (await kv.getEntry(key))!.expiresAtMs;
}

async function untilExpired(kv: KeyValue, key: string): Promise<void> {
  while ((await kv.get(key)) !== undefined) await wait(10);
}

export const KEY_UPDATE_CASES: readonly ConformanceCase[] = [
  {
    name: "concurrent increments of a key each return a different sum",
    async run({ kv }) {
      const sums = await Promise.all(Array.from({ length: 50 }, () => kv.increment("hits")));

      assert.deepEqual(
        sums.toSorted((a, b) => a - b),
        Array.from({ length: 50 }, (_, at) => at + 1),
      );
      assert.equal(await kv.increment("hits", -(2 ** 40)), 50 - 2 ** 40);
      assert.equal(await kv.get("hits"), 50 - 2 ** 40);
    },
  },
  {
    name: "increment refuses anything but safe integers, and leaves the value unchanged",
    async run({ kv }) {
      for (const value of ["7", 1.5, null, { n: 1 }, 2 ** 53, "x".repeat(100)]) {
        await kv.put("other", value);
        await expectError("UPDATE_WRONG_TYPE", () => kv.increment("other"));
        assert.deepEqual(await kv.get("other"), value);
      }
      for (const sign of [1, -1]) {
        await kv.put("edge", sign * (Number.MAX_SAFE_INTEGER - 1));
        assert.equal(await kv.increment("edge", sign), sign * Number.MAX_SAFE_INTEGER);
        await expectError("UPDATE_OVERFLOW", () => kv.increment("edge", sign));
      }
      for (const amount of [0.5, Number.NaN, 2 ** 53, "1", 1n, null, { ttlMs: 5 }])
        await expectError("BAD_OPTION", () => kv.increment("new", amount as number));
      await expectError("BAD_OPTION", () => kv.increment("new", 1, { ttlMs: 0 }));
      assert.equal(await kv.get("new"), undefined);
    },
  },
  {
    name: "increment sets an expiry only when it creates the key, also after the key has expired",
    async run({ kv }) {
      await kv.increment("window", 1, { ttlMs: LONG_MS });
      const expiry = await expiryOf(kv, "window");
      await kv.put("total", 1);
      await kv.increment("short", 5, { ttlMs: 20 });
      await untilExpired(kv, "short");

      assert.equal(await kv.increment("window", 1, { ttlMs: 2 * LONG_MS }), 2);
      assert.equal(await kv.increment("window"), 3);
      assert.equal(await kv.increment("total", 1, { ttlMs: 1 }), 2);
      assert.equal(await kv.increment("short"), 1);

      assert.ok(expiry !== undefined && Math.abs(expiry - LONG_MS - Date.now()) < LONG_MS / 2);
      assert.equal(await expiryOf(kv, "window"), expiry);
      assert.equal(await expiryOf(kv, "total"), undefined);
      assert.equal(await expiryOf(kv, "short"), undefined);
    },
  },
  {
    name: "an expiry can be kept, extended, shortened and removed",
    async run({ kv }) {
      assert.equal(await kv.expire("session", LONG_MS), false);
      const created = await kv.put("session", "a", { ttlMs: LONG_MS, keepTtl: true });
      const first = (await expiryOf(kv, "session"))!;

      await kv.put("session", "b", { keepTtl: true, ttlMs: 1, ifVersion: created.version });
      assert.equal(await expiryOf(kv, "session"), first);
      await expectError("VERSION_MISMATCH", () =>
        kv.expire("session", 1, { ifVersion: created.version }),
      );
      assert.equal(await kv.expire("session", 3 * LONG_MS), true);
      assert.ok((await expiryOf(kv, "session"))! > first + LONG_MS);
      await expectError("BAD_OPTION", () => kv.expire("session", undefined as never));
      assert.equal(await kv.expire("session", null), true);
      assert.equal(await expiryOf(kv, "session"), undefined);
      assert.equal(await kv.get("session"), "b");

      await kv.expire("session", 20);
      await untilExpired(kv, "session");
      assert.equal(await kv.expire("session", LONG_MS), false);
    },
  },
  {
    name: "getMany and getEntries return keys in the given order, however large the values are",
    async run({ kv }) {
      assert.deepEqual(await kv.getMany(["a", "b"]), [undefined, undefined]);
      const long = "x".repeat(700_000);
      await kv.put("long", long);
      const { version } = await kv.put(["n", 1], null);
      await kv.put("expiring", 1, { ttlMs: LONG_MS });

      const values = await kv.getMany(["long", "none", "long", ["n", 1], "long"]);
      const entries = await kv.getEntries([["n", 1], "none", "expiring"]);

      assert.deepEqual(values, [long, undefined, long, null, long]);
      assert.deepEqual(entries, [
        { value: null, version },
        undefined,
        await kv.getEntry("expiring"),
      ]);
      assert.deepEqual(await kv.getMany([]), []);
      await expectError("BAD_OPTION", () => kv.getMany("long" as never));
      await expectError("BATCH_TOO_LARGE", () =>
        kv.getMany(Array.from({ length: 10_001 }, () => 1)),
      );
      const error = await expectError("CODEC_UNSUPPORTED", () => kv.getMany([1n as never]));
      assert.match(error.message, /but got the bigint 1n/);
    },
  },
  {
    name: "getMany reads one snapshot while batches change its keys",
    async run({ kv }) {
      const pad = "x".repeat(400_000);
      const write = (round: number): Promise<unknown> =>
        kv.batch(["a", "b"].map((key) => ({ type: "put", key, value: { round } })));
      await kv.put("pad", pad);
      await write(0);

      const writing = (async () => {
        for (let round = 1; round <= 10; round++) await write(round);
      })();
      for (let reads = 0; reads < 5; reads++) {
        const values = await kv.getMany(["a", "pad", "pad", "pad", "pad", "b"]);
        assert.deepEqual(values[0], values.at(-1));
      }
      await writing;
    },
  },
  {
    name: "a batch writes nothing unless all its conditions and checks hold",
    async run({ kv }) {
      const { version } = await kv.put("config", 1);
      const register = (id: number, configVersion: number): Promise<{ version: number }> =>
        kv.batch([
          { type: "put", key: ["user", id], value: "ada" },
          { type: "put", key: ["email", "ada"], value: id, ifVersion: 0 },
          { type: "check", key: "config", ifVersion: configVersion },
        ]);

      const stale = await expectError("VERSION_MISMATCH", () => register(0, version + 1));
      const results = await Promise.allSettled([1, 2, 3].map((id) => register(id, version)));

      assert.deepEqual(stale.details, { expected: version + 1, found: version, index: 2 });
      assert.equal(results.filter(({ status }) => status === "fulfilled").length, 1);
      assert.equal((await kv.scan({ prefix: ["user"] }).toArray()).length, 1);
      assert.deepEqual(await kv.getEntry("config"), { value: 1, version });
      assert.deepEqual(await kv.batch([{ type: "check", key: "none", ifVersion: 0 }]), {
        version: 0,
      });
      await expectError("VERSION_MISMATCH", () =>
        kv.batch([{ type: "delete", key: "config", ifVersion: 0 }]),
      );
      await expectError("BAD_OPTION", () => kv.batch([{ type: "check", key: "config" } as never]));
      await expectError("BAD_OPTION", () =>
        kv.batch([{ type: "delete", key: "config", ifVersion: undefined } as never]),
      );
      await kv.batch([{ type: "delete", key: "config", ifVersion: version }]);
      assert.equal(await kv.get("config"), undefined);
    },
  },
  {
    name: "increments, expiries and checks take effect with their transaction",
    async run(database) {
      const { kv } = database;
      const key = ["n", 1];

      await database.transaction(async (tx) => {
        assert.equal(await tx.increment("a", 2), 2);
        assert.equal(await tx.expire("a", LONG_MS), true);
        assert.equal(await tx.kv.increment("a"), 3);
        assert.deepEqual(await tx.getMany(["a", "b"]), [3, undefined]);
        await expectError("BAD_OPTION", () => tx.kv.watch().token());
        const changing = [...key];
        tx.atCommit.increment(changing, 5);
        tx.atCommit.expire(changing, LONG_MS);
        changing[1] = 2;
      });
      await expectError("VERSION_MISMATCH", () =>
        database.transaction(async (tx) => {
          tx.atCommit.increment("a");
          tx.atCommit.batch([{ type: "check", key, ifVersion: 0 }]);
        }),
      );
      await Promise.all(
        [1, 2, 3, 4].map(() => database.transaction(async (tx) => tx.atCommit.increment(key))),
      );

      const entries = await kv.getEntries(["a", key]);
      assert.deepEqual(
        entries.map((entry) => entry?.value),
        [3, 9],
      );
      assert.ok(entries.every((entry) => entry?.expiresAtMs !== undefined));
    },
  },
  {
    name: "kv.watch of a prefix starts with a snapshot, and delivers only the changes of its keys",
    async run(database) {
      const { kv } = database;
      const first = await kv.put(["flag", "a"], 1);
      await kv.put(["other"], 1);
      const feed = kv.watch({ prefix: ["flag"], snapshot: true });
      const snapshot = await next(feed);

      await kv.put(["flags"], 1);
      await database.collection("flag").insert({});
      const second = await kv.batch([
        { type: "put", key: ["flag", "b"], value: 2 },
        { type: "delete", key: ["other"] },
      ]);
      await kv.delete(["flag", "a"]);

      const put = [{ type: "put", key: ["flag", "b"], value: 2, ...second }];
      const deleted = [{ type: "delete", key: ["flag", "a"] }];
      assert.deepEqual(snapshot.changes, [{ type: "put", key: ["flag", "a"], value: 1, ...first }]);
      assert.deepEqual((await next(feed)).changes, put);
      assert.deepEqual((await next(feed)).changes, deleted);
      const after = async (from: string | number): Promise<unknown> =>
        (await next(kv.watch({ prefix: ["flag"], from }))).changes;
      assert.deepEqual(await after(snapshot.token), put);
      assert.deepEqual(await after(snapshot.version), put);
      assert.deepEqual(await after(second.version), deleted);
      for (const from of [1, Number.MAX_SAFE_INTEGER - 1])
        await expectError("HISTORY_LOST", () => after(from));
      for (const options of [
        { key: "a", prefix: "a" },
        { key: undefined },
        { from: -1 },
        ["flag"],
        { from: 1, snapshot: true },
      ])
        await expectError("BAD_OPTION", () => kv.watch(options as never));
    },
  },
  {
    name: "kv.watch of a key misses no state after the version that was read, even if the log was off",
    async run({ kv }) {
      const { version } = await kv.batch(
        ["same", "changed", "deleted"].map((key) => ({ type: "put", key, value: 1 })),
      );
      const changed = await kv.put("changed", 2);
      const created = await kv.put("created", 2);
      await kv.delete("deleted");
      const same = kv.watch({ key: "same", from: version });
      const missing = kv.watch({ key: "missing", from: 0 });
      await Promise.all([same.token(), missing.token()]);

      await kv.put("same too", 3);
      const later = await kv.batch(
        ["same", "missing"].map((key) => ({ type: "put", key, value: 3 })),
      );

      const feeds = [
        same,
        missing,
        kv.watch({ key: "changed", from: version }),
        kv.watch({ key: "created", from: 0 }),
        kv.watch({ key: "deleted", from: version }),
      ];
      assert.deepEqual(await Promise.all(feeds.map(async (feed) => (await next(feed)).changes)), [
        [{ type: "put", key: "same", value: 3, ...later }],
        [{ type: "put", key: "missing", value: 3, ...later }],
        [{ type: "put", key: "changed", value: 2, ...changed }],
        [{ type: "put", key: "created", value: 2, ...created }],
        [{ type: "delete", key: "deleted" }],
      ]);
    },
  },
  {
    name: "kv.watch delivers the expiry of an incremented key as a delete",
    async run({ kv }) {
      const feed = kv.watch({ key: "window" });
      await feed.token();

      await kv.increment("window", 1, { ttlMs: 30 });

      assert.equal((await next(feed)).changes[0]?.type, "put");
      assert.deepEqual((await next(feed)).changes, [{ type: "delete", key: "window" }]);
    },
  },
];
