import { isKvsError, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { expect, onTestFinished, test, vi } from "vitest";
import { DiskSpace } from "../../src/replication/disk-space.ts";
import { fillUp, giveBack } from "./ballast.ts";
import { type ClusterWorld, rolesAtChanges, withNodes } from "./cluster-world.ts";

const VALUE = "x".repeat(100_000);
/** A refusal that takes longer was no refusal, but a deadline. */
const AT_ONCE_MS = 3000;

/**
 * Writes, several at a time, until the disk has been full for a while; and checks how it says so.
 *
 * @returns Keys that were answered.
 */
async function fill(
  { environment }: ClusterWorld,
  app: HostedDatabase,
  name: string,
): Promise<readonly string[]> {
  const { clock } = environment;
  const stored: string[] = [];
  const refusals: unknown[] = [];
  const write = async (key: string): Promise<void> => {
    const startMs = clock.monotonicMs();
    try {
      await app.kv.put(key, VALUE);
      stored.push(key);
    } catch (error) {
      refusals.push(error);
      expect(error).toMatchObject({ code: "DISK_FULL", outcome: "none", retryable: true });
      expect(clock.monotonicMs() - startMs).toBeLessThan(AT_ONCE_MS);
    }
  };
  for (let round = 0; refusals.length < 12; round++) {
    if (round === 1000) throw new Error("the disk never became full");
    await Promise.all([0, 1, 2, 3, 4].map((at) => write(`${name} ${round} ${at}`)));
  }
  return stored;
}

async function expectStored(app: HostedDatabase, keys: readonly string[]): Promise<void> {
  for (const key of keys) expect(await app.kv.get(key), key).toBe(VALUE);
}

/** Writes until one passes: the store may need a moment to clear up. */
async function untilWritten({ until }: ClusterWorld, app: HostedDatabase): Promise<void> {
  await until(async () => {
    try {
      await app.kv.put("later", 1);
      return true;
    } catch (error) {
      if (!isKvsError(error, "DISK_FULL")) throw error;
      return false;
    }
  });
}

for (const segmentBytes of [64 << 10, 1 << 20, 4 << 20]) {
  const totalBytes = 16 * (1 << 20) + 4 * segmentBytes;
  test(`a server whose disk is full refuses writes at once and reads on, also after a restart (segments of ${segmentBytes >> 10} KB)`, async () => {
    const knobs = { storage: { totalBytes } };
    await withNodes({ names: ["n1"], knobs, store: { segmentBytes } }, async (world) => {
      await world.leader();
      const stored = await fill(world, await world.app("n1"), "first");
      await expectStored(await world.app("n1"), stored);

      fillUp(world, "n1"); // it starts without a free byte, too
      world.kill("n1");
      await world.restart("n1");
      const app = await world.app("n1");
      await expectStored(app, stored);
      const more = await fill(world, app, "second");
      await expectStored(app, [...stored, ...more]);
      for (const key of stored.slice(0, 10)) await app.kv.delete(key);

      giveBack(world, "n1");
      await untilWritten(world, app);
      await expectStored(app, [...stored.slice(10), ...more]);
    });
  });
}

test("a feed misses no write near a full disk, and a delete that has no room for its change ends it", async () => {
  const knobs = { storage: { totalBytes: 8 << 20 } };
  await withNodes({ names: ["n1"], knobs, store: { segmentBytes: 64 << 10 } }, async (world) => {
    await world.leader();
    const app = await world.app("n1");
    const feed = app.watch();
    await feed.token();
    const told: unknown[] = [];
    const reading = (async () => {
      for await (const { changes } of feed) told.push((changes[0] as { key: unknown }).key);
    })().catch((error: unknown) => error);

    const stored = await fill(world, app, "first");
    await world.until(async () => told.length >= stored.length);
    expect(told).toEqual(stored);
    fillUp(world, "n1");
    for (const key of stored.slice(0, 10)) await app.kv.delete(key);
    giveBack(world, "n1");

    expect(isKvsError(await reading, "HISTORY_LOST", "DISK_FULL")).toBe(true);
    await untilWritten(world, app);
    await expect(feed[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      code: "HISTORY_LOST",
    });
  });
});

for (const who of ["leader", "follower"] as const) {
  test(`a cluster takes writes while the disk of its ${who} is full, and that node catches up`, async () => {
    const knobs = { storage: { totalBytes: 48 << 20 } };
    await withNodes({ knobs }, async (world) => {
      const first = await world.leader();
      await (await world.app(first)).kv.put("first", 1);
      const full = who === "leader" ? first : ["n1", "n2", "n3"].find((name) => name !== first)!;
      const roles = rolesAtChanges(world.node(full));
      fillUp(world, full);

      const isStored = async (at: number): Promise<boolean> => {
        try {
          await (await world.app(await world.leader())).kv.put(`key ${at}`, VALUE);
          return true;
        } catch (error) {
          expect(error).toMatchObject({ code: "NOT_LEADER", outcome: "none" });
          return false;
        }
      };
      for (let at = 0; at < 100; at++) await world.until(() => isStored(at));
      const leading = await world.leader();
      if (who === "leader") expect([leading === full, roles[0]]).toEqual([false, "leader"]);

      giveBack(world, full);
      const last = world.node(leading).raft.appliedIndex;
      await world.until(() => world.node(full).raft.appliedIndex >= last);
      expect(await (await world.app(full)).kv.get("key 99")).toBe(VALUE);
    });
  });
}

test("a write that waits long for the full disks of all followers is not overwritten by the next", () =>
  withNodes({}, async (world) => {
    const { clock } = world.environment;
    const things = (await world.app(await world.leader())).collection<{ n: number }>("things");
    const id = await things.insert({ n: 0 });
    const add = (): Promise<unknown> => things.update(id, { $inc: { n: 1 } });
    const full = vi.spyOn(DiskSpace.prototype, "hasSpaceForEntries").mockReturnValue(false);
    onTestFinished(() => full.mockRestore());

    const first = Promise.allSettled([add()]);
    await sleep(clock, 10_500); // longer than Raft waits for a proposal by default
    const second = add();
    await sleep(clock, 100);
    full.mockRestore();
    await Promise.all([first, second]);

    expect((await things.get(id))?.n).toBe(2);
  }));
