import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../src/connect-with.ts";
import { NODES, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";
import { failureOf } from "./world.ts";

/** How long something takes, in virtual time. */
async function msOf(world: ReplicatedWorld, body: () => Promise<unknown>): Promise<number> {
  const { clock } = world.environment;
  const beforeMs = clock.monotonicMs();
  await body();
  return clock.monotonicMs() - beforeMs;
}

// Seed 4: the client had seen newer data than the removed node, and nobody had told it yet of the removal.
test.each([1, 4])(
  "reads leave a node that was removed, and it stops at once (seed %i)",
  async (seed) => {
    await withReplicas({ seed }, async (world) => {
      const leader = await world.leader();
      const removed = NODES.find((name) => name !== leader)!;
      const spread = await world.connect({ spreadReads: true });
      const local = await world.connect({ consistency: "local" });
      await spread.kv.put("a", 1);
      await world.sleep(50); // until every node has applied it
      const read = (): Promise<number> =>
        msOf(world, async () => {
          expect(await Promise.all([spread.kv.get("a"), local.kv.get("a")])).toEqual([1, 1]);
        });
      await read();

      await spread.cluster().leaveCluster(removed);
      const tookMs: number[] = [];
      for (let count = 0; count < 60; count++) {
        tookMs.push(await read());
        await spread.kv.put("b", count); // the removed node never has what was seen elsewhere
        await world.sleep(50);
      }
      tookMs.push(await msOf(world, () => world.stop(removed)));
      for (let count = 0; count < 10; count++) tookMs.push(await read());

      expect(Math.max(...tookMs)).toBeLessThan(500);
      await spread.close();
      await local.close();
    });
  },
);

test("a node that was cut off a moment ago answers reads that may be twelve seconds behind", async () => {
  await withReplicas({}, async (world) => {
    const leader = await world.leader();
    const lonely = NODES.find((name) => name !== leader)!;
    const db = await world.connect({ consistency: "bounded", maxStalenessMs: 12_000 });
    await db.kv.put("a", 1);
    await world.sleep(2000);

    const others = NODES.filter((name) => name !== lonely);
    world.simulation.network.partition([[lonely, "client"], others]);
    await world.sleep(6000);

    expect(await db.kv.get("a")).toBe(1);
    await world.sleep(8000);
    expect(await failureOf(db.kv.get("a"))).toMatchObject({ code: "DEADLINE_EXCEEDED" });
    world.simulation.heal();
    await db.close();
  });
});

test("a node that slept knows how old its data are, though one of its clocks stood still", async () => {
  await withReplicas({}, async (world) => {
    const leader = await world.leader();
    const lonely = NODES.find((name) => name !== leader)!;
    const db = await world.connect({ consistency: "bounded", maxStalenessMs: 12_000 });
    await db.kv.put("a", 1);
    await world.sleep(2000);
    const others = NODES.filter((name) => name !== lonely);
    world.simulation.network.partition([[lonely, "client"], others]);

    world.simulation.host(lonely).pause(20_000, { clock: "stops" });
    await world.sleep(20_100);

    expect(await failureOf(db.kv.get("a"))).toMatchObject({ code: "DEADLINE_EXCEEDED" });
    world.simulation.heal();
    await db.close();
  });
});

const COUNT = 1800;

/** Walks over 1800 entries and documents, each slower than a server waits when it goes down. */
async function slowWalks(
  world: ReplicatedWorld,
  db: ConnectedDatabase,
): Promise<Promise<number>[]> {
  const things = db.collection("things");
  await things.insertMany(Array.from({ length: COUNT }, (_, n) => ({ n })));
  await db.kv.batch(Array.from({ length: COUNT }, (_, n) => ({ type: "put", key: n, value: n })));
  const walks = [db.kv.scan(), things.find(), things.find({ sort: { n: -1 } })];
  return walks.map(async (walk) => {
    let count = 0;
    for await (const _ of walk) {
      count++;
      if (count % 100 === 0) await world.sleep(1000);
    }
    return count;
  });
}

// Seed 15: the server sends three items at a time.
test.each([1, 15])(
  "walks are read to their end though their node stops (seed %i)",
  async (seed) => {
    await withReplicas({ seed }, async (world) => {
      await world.leader();
      const db = await world.connect();
      const walks = await slowWalks(world, db);
      await world.sleep(300);

      const stopMs = await msOf(world, async () => world.stop(await world.leader()));

      expect(stopMs).toBeLessThan(5000);
      expect(await Promise.all(walks)).toEqual([COUNT, COUNT, COUNT]);
      await db.close();
    });
  },
);

test("a walk whose node dies says so, and what nobody has seen of one is read again elsewhere", async () => {
  await withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const walks = await slowWalks(world, db);
    const failures = Promise.all(walks.map(failureOf));
    const things = db.collection("things");
    const all = things.find({ sort: { n: 1 } }).toArray();
    await world.sleep(20);

    world.kill(await world.leader());

    expect(await all).toHaveLength(COUNT);
    for (const error of await failures) {
      expect(error).toMatchObject({ code: "CONNECTION_LOST", outcome: "none" });
    }
    await db.close();
  });
});

test("whichever node is asked, it is known who is at work", async () => {
  await withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();

    for (let turn = 0; turn < 4; turn++) {
      expect(await db.cluster().getActiveNodes()).toHaveLength(3);
      await db.cluster().transferLeadership();
    }

    await db.close();
  });
});
