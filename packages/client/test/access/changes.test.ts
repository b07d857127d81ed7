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
