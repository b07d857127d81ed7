import { type ChangeFeed, type DatabaseChange } from "@kvs/protocol";
import { expect, test } from "vitest";
import { THREE, withAccess } from "./access-world.ts";

/** Collects the values of a feed until it has this many. */
async function valuesOf(feed: ChangeFeed<DatabaseChange>, count: number): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { changes } of feed) {
    if (values.push(...changes.map((change) => "value" in change && change.value)) >= count) break;
  }
  return values;
}

test("a feed goes on over failovers, with each commit once", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const feed = (await world.user("ann", "read@app")).watch();
    await feed.token();
    const reading = valuesOf(feed, 20);
    const writing = (async () => {
      for (let n = 0; n < 20; n++) await world.root.kv.put("k", n).then(() => world.sleep(150));
    })();

    await world.sleep(500);
    await world.restart(await world.leader());
    await world.sleep(1500);
    const heal = world.isolate(await world.leader());
    await writing;

    expect(await reading).toEqual(Array.from({ length: 20 }, (_, n) => n));
    heal();
  }));

test("a feed waits out an outage that is longer than its timeout, and shows it", () =>
  withAccess({ nodes: THREE, isEmpty: true }, async (world) => {
    const feed = (await world.connect({ timeoutMs: 2000 })).watch();
    await feed.token();
    const reading = valuesOf(feed, 2);
    await world.root.kv.put("k", "before");

    const heals = THREE.map((name) => world.isolate(name));
    await world.until(() => !feed.isConnected);
    await world.sleep(20_000);
    for (const heal of heals) heal();
    await world.until(() => feed.isConnected);
    await world.root.kv.put("k", "after");

    expect(await reading).toEqual(["before", "after"]);
  }));

test("a feed that waits out an outage ends when it is closed", () =>
  withAccess({ isEmpty: true }, async (world) => {
    const feed = (await world.connect({ timeoutMs: 2000 })).watch();
    await feed.token();
    const reading = valuesOf(feed, 1);
    world.simulation.host("n1").crash();
    await world.until(() => !feed.isConnected);

    await feed.close();

    expect(await reading).toEqual([]);
  }));

test("a revocation ends a feed without waiting for the end of its poll", () =>
  withAccess({}, async (world) => {
    const feed = (await world.user("ann", "read@app")).watch();
    let code: unknown;
    void valuesOf(feed, 1).catch((error: { code: string }) => (code = error.code));
    await world.sleep(1500); // its first long poll has just begun

    await world.users.revoke("ann", "read@app");
    await world.sleep(100);

    expect(code).toBe("FORBIDDEN");
  }));

test("more waiting feeds than a connection may have requests hold up none of its calls", () =>
  withAccess({ isEmpty: true }, async (world) => {
    const database = await world.connect({ timeoutMs: 800 });
    const from = await database.watch().token();
    const feeds = Array.from({ length: 4200 }, (_, key) => database.kv.watch({ key, from }));
    const commits = feeds.map((feed) => feed[Symbol.asyncIterator]().next());
    await world.sleep(50);
    let isDelivered = false;
    void commits.at(-1)!.then(() => (isDelivered = true));

    void database.kv.put(4199, "last");
    await world.sleep(100);

    expect(isDelivered).toBe(true);
    await database.close();
    expect((await Promise.all(commits)).filter(({ done }) => done)).toHaveLength(4199);
  }));

test("a token is valid on a node that has its data from a snapshot", () =>
  withAccess({ logEntries: 10 }, async (world) => {
    const from = await world.root.watch().token();
    await world.root.kv.put("k", "first");
    await world.truncateLog("later");

    await world.join();
    await world.sleep(3000);
    const database = await world.node("n4").open("app");

    expect(await valuesOf(database.watch({ from }), 2)).toEqual(["first", "later"]);
  }));
