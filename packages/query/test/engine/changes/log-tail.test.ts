import { type Clock, sleep } from "@kvs/env/internal";
import { type ChangeFeed, type Database } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { type Store } from "@kvs/txn";
import { type MockInstance, afterEach, expect, test, vi } from "vitest";
import { EventEncoder } from "../../../src/engine/changes/event-encoders.ts";
import { Watchers } from "../../../src/engine/changes/watchers.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../../fixture.ts";

afterEach(() => void vi.restoreAllMocks());

async function withStore(
  body: (database: Database, clock: Clock, store: Store) => Promise<void>,
): Promise<void> {
  const world = new InstantWorld(newStorage(), { answers: "in-turn", limitMs: 3_600_000 });
  await world.run(async (environment) => {
    const opened = await openEngine(environment, { path: "data", ...SMALL, memoryBytes: 8 << 20 });
    const database = opened.engine.database("default", () => opened.close());
    await body(database, environment.clock, opened.store);
    await database.close();
  });
}

/** Starts a loop over the feed. The result grows by a string for each change, and for an error. */
async function follow(feed: ChangeFeed<object>): Promise<string[]> {
  const seen: string[] = [];
  await feed.token();
  void (async () => {
    for await (const { changes } of feed)
      for (const { type, id, key } of changes as Record<string, unknown>[])
        seen.push([type, id ?? key].join(" ").trim());
  })().catch((error: { code: string }) => seen.push(error.code));
  return seen;
}

/** A feed calls this method for each change that it passes, whether it wants the change or not. */
function spyOnLooks(): MockInstance {
  return vi.spyOn(EventEncoder.prototype, "isOutdatedBy");
}

function times<T>(count: number, make: (at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => make(at)));
}

test("a commit opens as many snapshots beside 200 idle feeds as beside 4", () =>
  withStore(async (database, clock, store) => {
    const users = database.collection("users");
    const addFeeds = (count: number): Promise<unknown> =>
      times(count, async (at) => {
        await follow(database.kv.watch({ key: ["user", at] }));
        await follow(database.kv.watch({ prefix: ["group", at] }));
        await follow(database.collection(`other${at}`).watch());
        await follow(users.watch({ team: at }));
      });
    const snapshots = vi.spyOn(store, "snapshot");
    const countSnapshots = async (): Promise<number> => {
      await sleep(clock, 10);
      snapshots.mockClear();
      await database.kv.put(["user", -1], 1);
      await users.insert({ team: -1 });
      await sleep(clock, 10);
      return snapshots.mock.calls.length;
    };
    await users.insert({});
    await addFeeds(1);
    await countSnapshots(); // the first writes also start background work
    const besideFew = await countSnapshots();

    await addFeeds(49);

    expect(await countSnapshots()).toBe(besideFew);
  }));

test("only the feeds that a change concerns look at it", () =>
  withStore(async (database, clock) => {
    const users = database.collection<{ _id: string; team: number }>("users");
    await users.insert({ _id: "ann", team: 1 });
    const teams = await times(20, (team) => follow(users.watch({ team })));
    const byId = await follow(users.watch({ _id: "ann" }));
    const keys = await times(20, (at) => follow(database.kv.watch({ key: ["user", at] })));
    const prefixes = await times(20, (at) => follow(database.kv.watch({ prefix: `${at}:` })));
    await sleep(clock, 10);
    const looks = spyOnLooks();

    await users.updateOne({ _id: "ann" }, { $set: { team: 2 } });
    await database.kv.put(["user", 3], 1);
    await database.kv.put("12:a", 1);
    await sleep(clock, 10);

    expect([teams[1], teams[2], byId]).toEqual([["delete ann"], ["insert ann"], ["update ann"]]);
    expect([keys[3], prefixes[12]]).toEqual([["put user,3"], ["put 12:a"]]);
    expect(looks).toHaveBeenCalledTimes(5);
  }));

test("a feed that returns after other commits does not pass them again", () =>
  withStore(async (database) => {
    const feed = database.collection("mine").watch();
    await database.collection("mine").insert({});
    await feed.token();
    for (let n = 0; n < 50; n++) await database.kv.put("other", n);
    await database.collection("mine").insert({ _id: "a" });
    const looks = spyOnLooks();

    const { value } = await feed[Symbol.asyncIterator]().next();

    expect(value).toMatchObject({ changes: [{ id: "a" }] });
    expect(looks).toHaveBeenCalledTimes(1);
  }));

test("feeds that resume together, as after a failover, share one read of the log", () =>
  withStore(async (database, clock) => {
    const from = await database.watch().token();
    await sleep(clock, 25_000);
    for (let at = 0; at < 100; at++) await database.kv.put(at, 1);
    const looks = spyOnLooks();

    const seen = await times(100, (key) => follow(database.kv.watch({ key, from })));
    await sleep(clock, 10);

    expect(seen).toEqual(seen.map((_, key) => [`put ${key}`]));
    expect(looks).toHaveBeenCalledTimes(100);
  }));

test("a feed that is behind the kept changes gets each change once and in order", () =>
  withStore(async (database, clock) => {
    const feed = database.kv.watch();
    await feed.token();
    for (let at = 0; at < 24; at++) await database.kv.put(at, "x".repeat(400_000));

    const seen = await follow(feed);
    await sleep(clock, 10);

    expect(seen).toEqual(Array.from({ length: 24 }, (_, at) => `put ${at}`));
  }));

test("equal feeds of one handle share a request, and outlast the feed that has sent it", () =>
  withStore(async (database, clock) => {
    const from = await database.watch().token();
    const requests = vi.spyOn(Watchers.prototype, "watch");
    const feeds = Array.from({ length: 50 }, () => database.kv.watch({ key: "flag", from }));
    const [first, ...others] = await times(50, (at) => follow(feeds[at]!));
    await sleep(clock, 10);

    await feeds[0]!.close();
    await database.kv.put("flag", 1);
    await sleep(clock, 10);

    expect([first, others]).toEqual([[], others.map(() => ["put flag"])]);
    expect(requests).toHaveBeenCalledTimes(3);
  }));

test("a drop and a rename wake the feeds whose filters no document has matched", () =>
  withStore(async (database, clock) => {
    await database.collection("old").insert({ n: 0 });
    const [old, renamed] = await times(2, (at) =>
      follow(database.collection(["old", "new"][at]!).watch({ n: 1 })),
    );

    await database.renameCollection("old", "new");
    await database.dropDatabase();
    await sleep(clock, 10);

    expect([old, renamed]).toEqual([["rename"], ["rename", "drop"]]);
  }));

test("a waiting feed filters by the collation of a collection that is created meanwhile", () =>
  withStore(async (database, clock) => {
    const seen = await follow(database.collection("users").watch({ name: "ann" }));
    await sleep(clock, 10);

    await database.createCollection("users", { collation: { locale: "en", strength: 2 } });
    await database.collection("users").insert({ _id: "a", name: "ANN" });
    await sleep(clock, 10);

    expect(seen).toEqual(["insert a"]);
  }));

test("an idle feed makes few requests, and outlasts the retention of its first token", () =>
  withStore(async (database, clock) => {
    await database.setChangeRetention({ maxAgeMs: 1000 });
    const seen = await follow(database.kv.watch({ key: "mine" }));
    const requests = vi.spyOn(Watchers.prototype, "watch");

    for (let n = 0; n < 110; n++) await database.kv.put("other", n).then(() => sleep(clock, 500));
    await database.kv.put("mine", "x".repeat(9 << 20)); // too large to be kept in memory
    await sleep(clock, 10);

    expect(seen).toEqual(["put mine"]);
    expect(requests.mock.calls.length).toBeLessThan(10);
  }));

test("a waiting feed fails at once when the log is turned off", () =>
  withStore(async (database, clock) => {
    const seen = await follow(database.kv.watch({ key: "mine" }));
    await sleep(clock, 10);

    await database.setChangeRetention({ mode: "off" });
    await sleep(clock, 10);

    expect(seen).toEqual(["CHANGES_OFF"]);
  }));

test("writes stop reading the log some time after the last feed has closed", () =>
  withStore(async (database, clock, store) => {
    await database.kv.watch({ key: "mine" }).token();
    await sleep(clock, 25_000);
    const snapshots = vi.spyOn(store, "snapshot");

    await database.kv.put("mine", 1);
    await sleep(clock, 10);

    expect(snapshots).not.toHaveBeenCalled();
  }));
