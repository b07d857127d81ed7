import {
  type Environment,
  CancelSource,
  MemoryBudget,
  createRandom,
  sleep,
  yieldTurn,
} from "@kvs/env/internal";
import { type ChangeFeed, type Commit, type Database } from "@kvs/protocol";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { type Store } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { SPACE_CHANGES, rowRange } from "../../../src/rows/rows.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { SMALL, collect, newStorage, withDatabase } from "../../fixture.ts";

type Thing = { _id: string; n?: number; text?: string; at?: Date };
const OPTIONS = { path: "data", ...SMALL, memoryBytes: 8 << 20 };

/** Runs a body with a store open, for up to a virtual day. The process is killed when it is done. */
async function withStore(
  body: (database: Database, store: Store, environment: Environment) => Promise<void>,
  storage = newStorage(),
): Promise<void> {
  const world = new InstantWorld(storage, { answers: "in-turn", limitMs: 86_400_000 });
  await world.run(async (environment) => {
    const opened = await openEngine(environment, OPTIONS);
    await body(
      opened.engine.database("default", () => opened.close()),
      opened.store,
      environment,
    );
  });
  storage.processDied(world.environment.disk);
}

async function take<C>(feed: ChangeFeed<C>, count: number): Promise<Commit<C>[]> {
  const commits: Commit<C>[] = [];
  for await (const commit of feed) if (commits.push(commit) === count) break;
  return commits;
}

/** Each commit as one text, such as "insert a, delete b". */
async function told(feed: ChangeFeed<object>, count: number): Promise<string[]> {
  const brief = ({ type, id, key, collection, to }: Record<string, unknown>): string =>
    [type, id ?? key ?? collection, to].join(" ").trim();
  return (await take(feed, count)).map(({ changes }) => (changes as []).map(brief).join(", "));
}

async function started<C>(feed: ChangeFeed<C>): Promise<ChangeFeed<C>> {
  await feed.token();
  return feed;
}

async function logRows(store: Store): Promise<number> {
  return (await collect(store.scan(rowRange(SPACE_CHANGES, undefined, undefined)))).length;
}

test("a store that nobody watches has no log", () =>
  withStore(async (database, store) => {
    await database.collection("things").update("a", { n: 1 }, { upsert: true });
    await database.collection("things").update("a", { n: 2 });
    await database.dropDatabase();

    expect(await database.changeRetention()).toMatchObject({ mode: "auto", isOn: false });
    expect(await logRows(store)).toBe(0);
  }));

test("each change has its values before and after, and the version of its commit", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    await things.createIndex({ n: 1 });
    const feed = await started(things.watch());

    await things.insert({ _id: "a", n: 1 });
    await database.collection("others").insert({});
    await things.updateOne({ _id: "a" }, { $inc: { n: 1 } });
    await things.replaceOne({ _id: "a" }, { _id: "a", n: 3 });
    await things.delete("a");
    const commits = await take(feed, 4);

    const [common, one, two, three] = [
      { collection: "things", id: "a" },
      ...[1, 2, 3].map((n) => ({ _id: "a", n })),
    ];
    expect(commits.map(({ changes }) => changes)).toEqual([
      [{ type: "insert", ...common, value: one }],
      [{ type: "update", ...common, value: two, previous: one }],
      [{ type: "replace", ...common, value: three, previous: two }],
      [{ type: "delete", ...common, previous: three }],
    ]);
    expect(commits[3]!.version).toBe((await database.stats()).version);
  }));

test("a feed reports update by id with a whole document as a replacement", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    await things.insert({ _id: "a", n: 1 });
    const feed = await started(things.watch());

    await things.update("a", { _id: "a", n: 2 });

    expect(await take(feed, 1)).toMatchObject([
      { changes: [{ type: "replace", id: "a", value: { n: 2 }, previous: { n: 1 } }] },
    ]);
  }));

test("a transaction is one commit, in the place of its commit, also if it began before the log", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    await things.insert({ _id: "old" });
    const [early, prepared, undone] = [
      await database.begin(),
      await database.begin(),
      await database.begin(),
    ];
    await early.collection("things").insertMany([{ _id: "a" }, { _id: "b" }, { _id: "gone" }]);
    await early.collection("things").delete("gone");
    await prepared.collection("things").delete("old");
    await prepared.prepare("g");
    await undone.collection("things").insert({ _id: "never" });

    const feed = await started(things.watch());
    await things.insert({ _id: "first" });
    await undone.rollback();
    await early.commit();
    await database.commitPrepared("g");

    expect(await told(feed, 3)).toEqual(["insert first", "insert a, insert b", "delete old"]);
  }));

test("writes that are under way when the log is turned on are told, or were before the token", () =>
  withStore(async (database) => {
    let left = 3000;
    const writer = async (name: string): Promise<number[]> => {
      const versions: number[] = [];
      for (let n = 0; left-- > 0; n++) versions.push((await database.kv.put(name, n)).version);
      return versions;
    };
    const writing = Promise.all(["a", "b", "c"].map(writer));

    const feed = await started(database.watch());
    const { version } = await database.stats();
    left = 30;
    const later = (await writing).flat().filter((each) => each > version);
    await database.kv.put("end", 0);
    const seen: number[] = [];
    for await (const commit of feed) {
      if ((commit.changes[0] as { key: string }).key === "end") break;
      if (commit.version > version) seen.push(commit.version);
    }

    expect(later.length).toBeGreaterThan(10);
    expect(seen).toEqual(later.toSorted((a, b) => a - b));
  }));

test("expiry, $out, renames and drops are told, and the removal of dropped rows is not", () =>
  withStore(async (database, _store, { clock }) => {
    const things = database.collection<Thing>("things");
    await things.createIndex({ at: 1 }, { expireAfterSeconds: 1 });
    await database.collection("copy").insertMany([{ _id: "b" }, { _id: "z" }]);
    const feed = await started(database.watch());

    await database.kv.put("k", 1, { ttlMs: 10 });
    await things.insertMany([{ _id: "a", at: new Date(clock.wallMs()) }, { _id: "b" }]);
    await sleep(clock, 5000);
    await things.aggregate([{ $out: "copy" }]).toArray();
    await database.renameCollection("things", "copy", { dropTarget: true });
    await database.collection("copy").insert({ _id: "c" });
    await things.insert({ _id: "d" });
    await things.drop();
    await sleep(clock, 5000);
    await database.dropDatabase();

    expect(await told(feed, 10)).toEqual([
      "put k",
      "insert a, insert b",
      "delete k",
      "delete a",
      "delete z, replace b",
      "rename things copy",
      "insert c",
      "insert d",
      "drop things",
      "drop copy, dropDatabase",
    ]);
  }));

test("with a filter and a snapshot, the feed gives the documents that match", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    await things.insertMany([1, 5, 7].map((n) => ({ _id: `t${n}`, n })));
    const feed = await started(things.watch({ n: { $gt: 2 } }, { snapshot: true }));

    const first = told(feed, 1);
    await things.delete("t7"); // while it reads the documents
    const snapshot = await first;
    await things.update("t1", { $set: { n: 2 } });
    await things.update("t1", { $set: { n: 3 } });
    await things.update("t5", { $set: { n: 0 } });

    const expected = snapshot[0] === "insert t5" ? [] : ["delete t7"];
    expect(snapshot[0]).toMatch(/^insert t5(?:, insert t7)?$/);
    expect(await told(feed, expected.length + 2)).toEqual([...expected, "insert t1", "delete t5"]);
  }));

test("a commit of many parts and answers comes whole", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    const feed = await started(things.watch());
    const many = Array.from({ length: 600 }, (_, n) => ({
      _id: `t${1000 + n}`,
      text: "x".repeat(2000),
    }));
    const long = { _id: "long", text: "y".repeat(4_300_000) };

    await things.insertMany([long, ...many]);
    await things.update("long", { $set: { n: 1 } });
    const [first, second] = await take(feed, 2);

    expect(first!.changes.map((change) => "value" in change && change.value)).toEqual([
      long,
      ...many,
    ]);
    expect(second!.changes).toMatchObject([{ previous: long, value: { ...long, n: 1 } }]);
  }));

test("a document of many pieces comes whole, and so do its neighbours in the commit", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    const texts = ["a", "b".repeat(2_500_000), "c"];
    await things.insertMany(texts.map((text) => ({ _id: text[0]!, text })));
    const feed = await started(things.watch());

    await things.updateMany({}, { $set: { n: 1 } });

    const [commit] = await take(feed, 1);
    const areWhole = commit!.changes.map(
      (change, at) =>
        change.type === "update" &&
        [change.value, change.previous].every(({ text }) => text === texts[at]),
    );
    expect(areWhole).toEqual([true, true, true]);
  }));

test("while a long commit is logged, its pieces count as request memory, and reads go on", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const memory = new MemoryBudget(64 << 20);
    const { engine } = await openEngine(
      Object.create(environment, { memory: { value: memory } }),
      OPTIONS,
    );
    const database = engine.database("default");
    const things = database.collection<Thing>("things");
    await things.insertMany(["a", "b"].map((_id) => ({ _id, text: "x".repeat(3_000_000) })));
    await database.setChangeRetention({ mode: "on" });
    const charge = vi.spyOn(memory, "charge");
    // Three copies of a piece, which has about 2 MiB.
    const isOfPiece = ([bytes]: [number, ...unknown[]]): boolean =>
      Math.round(bytes / (1 << 20)) === 6;
    const state = { isDeleted: false };

    const deleting = things.deleteMany({}).then(() => (state.isDeleted = true));
    while (!state.isDeleted && !charge.mock.calls.some(isOfPiece))
      await yieldTurn(environment.clock);
    const seen = [(await things.get("a"))?._id, state.isDeleted];
    await deleting;

    expect(seen).toEqual(["a", false]);
    expect(memory.usedBytes).toBe(0);
  }));

test("many writes of one document in a transaction do not cost a feed its history", () =>
  withStore(async (database) => {
    const things = database.collection<Thing>("things");
    await database.setChangeRetention({ maxBytes: 64 << 10 });
    await things.insert({ _id: "a", n: 0, text: "x".repeat(2000) });
    const feed = await started(things.watch());

    const transaction = await database.begin();
    for (let step = 0; step < 40; step++)
      await transaction.collection("things").updateOne({ _id: "a" }, { $inc: { n: 1 } });
    await transaction.commit();

    expect(await take(feed, 1)).toMatchObject([
      { changes: [{ type: "update", previous: { n: 0 }, value: { n: 40 } }] },
    ]);
  }));

test("a token outlives a crash, and one that a restored copy never had is refused", async () => {
  const storage = newStorage();
  const write = (key: string) => async (database: Database) => {
    const feed = await started(database.watch());
    await database.kv.put(key, 1);
    return (await take(feed, 1))[0]!.token;
  };
  const from = await withDatabase(storage, write("a"));
  storage.crash();
  const copy = storage.clone();
  const lost = await withDatabase(storage, write("b"));

  await withDatabase(copy, async (database, { environment }) => {
    await sleep(environment.clock, 1000);
    await database.kv.put("c", 1); // at the same place in the log as b

    expect(await told(database.watch({ from }), 1)).toEqual(["put c"]);
    await expect(take(database.watch({ from: lost }), 1)).rejects.toMatchObject({
      code: "HISTORY_LOST",
    });
    await expect(take(database.watch({ from: "1" }), 1)).rejects.toMatchObject({
      code: "BAD_OPTION",
    });
  });
});

test("the log keeps to its bytes, and names the oldest token", () =>
  withStore(async (database, _store, { clock }) => {
    await database.setChangeRetention({ mode: "on", maxBytes: 64 << 10 });
    const feed = await started(database.watch());
    for (let n = 0; n < 100; n++) await database.kv.put(n, "x".repeat(2000));
    await sleep(clock, 1000);

    const error = await take(feed, 1).catch((caught) => caught);
    const [oldest] = await told(database.watch({ from: error.details.oldestToken }), 1);

    expect(error.code).toBe("HISTORY_LOST");
    expect(oldest).toMatch(/^put 6\d$/);
    expect((await database.changeRetention()).bytes).toBeLessThan(72 << 10);
  }));

test("a commit that is longer than the log may be is lost aloud", () =>
  withStore(async (database) => {
    await database.setChangeRetention({ maxBytes: 64 << 10 });
    const feed = await started(database.watch());

    await database.kv.put("long", "x".repeat(100_000));
    await database.kv.put("short", 1);

    await expect(take(feed, 1)).rejects.toMatchObject({ code: "HISTORY_LOST" });
    expect(await database.kv.get("long")).toHaveLength(100_000);
  }));

test("old changes go, a reader that keeps up stays, and a log that nobody reads turns off", () =>
  withStore(async (database, store, { clock }) => {
    await database.setChangeRetention({ maxAgeMs: 60_000 });
    const [behind, feed] = [await started(database.watch()), await started(database.watch())];
    const reading = told(feed, 2);
    await database.kv.put("a", "x".repeat(2 << 20));

    await sleep(clock, 700_000);
    const { bytes } = await database.changeRetention();
    await database.kv.put("b", 1);

    expect(await reading).toEqual(["put a", "put b"]);
    expect(bytes).toBeLessThan(1000);
    await expect(take(behind, 1)).rejects.toMatchObject({ code: "HISTORY_LOST" });
    await sleep(clock, 700_000);
    expect((await database.changeRetention()).isOn).toBe(false);
    expect(await logRows(store)).toBe(1); // the retention
  }));

test("for a reader that is only expected, the log is on for ten minutes, unless its mode is off", () =>
  new InstantWorld(newStorage(), { answers: "in-turn", limitMs: 86_400_000 }).run(
    async (environment) => {
      const { engine } = await openEngine(environment, OPTIONS);
      const database = engine.database("default");
      const isOnAfter = async (minutes: number, then?: () => unknown): Promise<boolean> => {
        await engine.replica.expectWatch();
        await then?.();
        await sleep(environment.clock, minutes * 60_000);
        return (await database.changeRetention()).isOn;
      };

      expect([await isOnAfter(9), await isOnAfter(12)]).toEqual([true, false]);
      expect(await isOnAfter(12, () => database.watch().token())).toBe(true);
      await database.setChangeRetention({ mode: "off" });
      expect(await isOnAfter(0)).toBe(false);
    },
  ));

test("setChangeRetention keeps the settings that a call omits, also if calls overlap", () =>
  withStore(async (database) => {
    const wanted = { mode: "on", maxAgeMs: 7 * 86_400_000, maxBytes: 2 ** 30 } as const;

    await Promise.all(
      Object.entries(wanted).map(([name, value]) => database.setChangeRetention({ [name]: value })),
    );
    await database.setChangeRetention({});

    expect(await database.changeRetention()).toMatchObject(wanted);
  }));

test("a token does not lead over a time in which the log was off", () =>
  withStore(async (database) => {
    const feed = await started(database.watch());

    await database.setChangeRetention({ mode: "off" });
    await expect(take(feed, 1)).rejects.toMatchObject({ code: "CHANGES_OFF" });
    await database.kv.put("a", 1);
    await database.setChangeRetention({ mode: "auto" });

    await expect(take(feed, 1)).rejects.toMatchObject({ code: "HISTORY_LOST" });
  }));

test("a full disk takes a delete, at the price of the history", async () => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 64 << 20 });
  await withStore(async (database, _store, { disk }) => {
    const feed = await started(database.watch());
    const ballast = await disk.open("ballast", { create: true });
    await ballast.allocate(0, (await disk.space("data")).freeBytes - (1 << 20));
    const fill = async (length: number): Promise<void> => {
      for (let n = 0; n < 1000; n++) await database.kv.put([length, n], "x".repeat(length));
    };
    for (const length of [20_000, 2000])
      await expect(fill(length)).rejects.toMatchObject({ retryable: true, outcome: "none" });

    expect(await database.kv.delete([20_000, 0])).toBe(true);
    await ballast.truncate(0);

    await expect(take(feed, 1)).rejects.toMatchObject({ code: "HISTORY_LOST" });
  }, storage);
});

test("a reader that waits holds no snapshot, and a commit wakes it", () =>
  withStore(async (database, store, { clock }) => {
    const reading = told(await started(database.watch()), 1);
    await sleep(clock, 2500);
    const [startMs, { openSnapshots }] = [clock.monotonicMs(), store.stats()];

    await database.kv.put("a", 1);

    expect([await reading, openSnapshots]).toEqual([["put a"], 0]);
    expect(clock.monotonicMs() - startMs).toBeLessThan(100); // virtual
  }));

test("a loop ends with close, with its signal, and with its database", () =>
  withStore(async (database, _store, { clock }) => {
    const source = new CancelSource();
    const feeds = [{}, { signal: source.signal }, {}].map((options) => database.watch(options));
    const [closed, canceled, orphaned] = feeds.map((feed) => collect(feed).catch((error) => error));
    await sleep(clock, 100);

    await feeds[0]!.close();
    source.cancel("enough");
    expect([await closed, await canceled]).toEqual([[], "enough"]);
    await database.close();
    expect(await orphaned).toEqual([]);
  }));

test("closing waits for a commit that is on its way through the log", () =>
  withStore(async (database) => {
    await database.kv.put("k", 0);
    await database.watch().token();
    const transaction = await database.begin();
    await transaction.put("k", "x".repeat(1 << 20)); // long enough for a part

    const ended = await Promise.allSettled([transaction.commit(), database.close()]);

    expect(ended).toMatchObject([{ status: "fulfilled" }, { status: "fulfilled" }]);
  }));

test("the drop of a database that has only keys is told", () =>
  withStore(async (database) => {
    await database.kv.put("k", 0);
    const feed = await started(database.watch());

    await database.dropDatabase();
    await database.kv.put("later", 0);

    expect(await told(feed, 2)).toEqual(["delete k", "dropDatabase"]);
  }));

test("readers that a commit wakes read the log one after the other", () =>
  withStore(async (database, store, { clock }) => {
    const from = await database.watch().token();
    const readers = Array.from({ length: 20 }, () => told(database.watch({ from }), 1));
    await sleep(clock, 100);
    const open = store.snapshot.bind(store);
    let others = 0;
    vi.spyOn(store, "snapshot").mockImplementation(() => {
      others = Math.max(others, store.stats().openSnapshots);
      return open();
    });

    await database.kv.put("a", 1);

    expect((await Promise.all(readers)).flat()).toEqual(readers.map(() => "put a"));
    expect(others).toBeLessThan(2);
  }));
