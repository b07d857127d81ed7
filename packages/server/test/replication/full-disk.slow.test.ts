import { isKvsError, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { WalLogStore } from "@kvs/raft/wal";
import { expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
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

for (const segmentBytes of [64 << 10, 4 << 20, 1 << 20].slice(0, fixtureSize(2, 3))) {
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
      const count = fixtureSize(40, 100);
      for (let at = 0; at < count; at++) await world.until(() => isStored(at));
      const leading = await world.leader();
      if (who === "leader") expect([leading === full, roles[0]]).toEqual([false, "leader"]);

      giveBack(world, full);
      const last = world.node(leading).raft.appliedIndex;
      await world.until(() => world.node(full).raft.appliedIndex >= last);
      expect(await (await world.app(full)).kv.get(`key ${count - 1}`)).toBe(VALUE);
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

const NAMES = ["n1", "n2", "n3"];
const SMALL_DISKS = { knobs: { storage: { totalBytes: 24 << 20 } } };

/** Stores some values, and then lets another program fill these disks. Returns the stored keys. */
async function storeAndFill(world: ClusterWorld, names: readonly string[]): Promise<string[]> {
  const app = await world.app(await world.leader());
  const keys = Array.from({ length: 20 }, (_, at) => `early ${at}`);
  for (const key of keys) await app.kv.put(key, VALUE);
  await world.sleep(500);
  for (const name of names) fillUp(world, name);
  await world.sleep(500); // until the nodes have checked their free space again
  return keys;
}

/** Writes slower than the heartbeats until a write fails. Returns the stored keys, and the error. */
async function writeUntilRefused(world: ClusterWorld): Promise<[string[], unknown]> {
  const keys: string[] = [];
  while (keys.length < 500) {
    const key = `key ${keys.length}`;
    try {
      await (await world.app(await world.leader())).kv.put(key, VALUE);
      keys.push(key);
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER")) return [keys, error];
    }
    await world.sleep(50);
  }
  throw new Error("the disks never became full");
}

test.each(["all nodes", "both followers"])(
  "a cluster refuses puts, but reads and deletes, while the disks of %s are full",
  async (who) => {
    await withNodes(SMALL_DISKS, async (world) => {
      const first = await world.leader();
      const app = await world.app(first);
      const full = NAMES.filter((name) => who === "all nodes" || name !== first);
      const early = await storeAndFill(world, full);

      const [keys, error] = await writeUntilRefused(world);

      expect(error).toMatchObject({ code: "DISK_FULL", outcome: "none" });
      if (who !== "all nodes") expect(String(error)).toContain(`full on ${full.join(", ")}`);
      expect(await world.leader()).toBe(first);
      await expectStored(app, [...early, ...keys]);
      expect(await app.kv.delete(early[0]!)).toBe(true);
      for (const name of full) giveBack(world, name);
      await world.until(() => app.kv.put("later", VALUE).then(Boolean, () => false));
    });
  },
);

test("a full leader stays if the only other node with space is no majority", () =>
  withNodes(SMALL_DISKS, async (world) => {
    const first = await world.leader();
    await storeAndFill(world, [first, NAMES.find((name) => name !== first)!]);
    const { term } = world.node(first).raft.core;

    const large = (await world.app(first)).kv.put("large", "x".repeat(3 << 20));

    await expect(large).rejects.toMatchObject({ code: "DISK_FULL", outcome: "none" });
    expect(world.node(first).raft.core.term).toBe(term);
  }));

test("a cluster that restarts on full disks elects a leader that serves reads", () =>
  withNodes(SMALL_DISKS, async (world) => {
    const keys = [...(await storeAndFill(world, NAMES)), ...(await writeUntilRefused(world))[0]];

    for (const name of NAMES) {
      world.kill(name);
      fillUp(world, name);
    }
    // No entry fits any more without the log's reserve.
    const missing = vi.spyOn(WalLogStore.prototype, "missingBytes");
    missing.mockImplementation((_bytes, request) => (request?.urgent === true ? 0 : 1 << 20));
    onTestFinished(() => missing.mockRestore());
    await Promise.all(NAMES.map((name) => world.restart(name)));

    await expectStored(await world.app(await world.leader()), keys);
    expect((await writeUntilRefused(world))[1]).toMatchObject({ code: "DISK_FULL" });
  }));

test("a new leader with an entry that no majority can store gives way to one that serves reads", () =>
  withNodes(SMALL_DISKS, async (world) => {
    const first = await world.leader();
    const app = await world.app(first);
    const followers = NAMES.filter((name) => name !== first);
    const keys = await storeAndFill(world, followers);
    // Proposed past the check for space, like a write from just before the disks became full.
    const admits = vi.spyOn(DiskSpace.prototype, "hasSpace").mockReturnValue(true);
    onTestFinished(() => admits.mockRestore());
    void app.kv.put("stuck", "x".repeat(3 << 20)).catch(() => undefined);
    await world.sleep(fixtureSize(200, 1000));
    const { core } = world.node(first).raft;
    expect(core.lastIndex).toBeGreaterThan(core.commitIndex);

    // With only one follower up, the node with the longest log wins the election.
    for (const name of NAMES) world.kill(name);
    await Promise.all([first, followers[0]!].map((name) => world.restart(name)));
    await world.until(() => world.node(first).raft.role === "leader");
    await world.restart(followers[1]!);

    const next = await world.app(await world.leader());
    await expectStored(next, keys);
    expect(await next.kv.get("stuck")).toBeUndefined();
  }));
