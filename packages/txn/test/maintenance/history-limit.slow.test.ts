import { type Clock, type Disk, type Environment, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";

import { History } from "../../src/trees/history.ts";
import { Store, type StoreOptions } from "../../src/index.ts";
import { copyOf, restored } from "../copy-fixture.ts";
import { bytes, del, newStorage, put, text, withStore } from "../fixture.ts";

const LIMIT_BYTES: number = 256 << 10;
const DAY = { historyMs: 86_400_000, memoryBytes: 4 << 20, segmentBytes: 1 << 20 };
const LIMITED = { store: { ...DAY, historyBytes: LIMIT_BYTES } };

/** Replaces one key once a second. Returns the versions, whose values begin with their place in that list. */
async function overwrite(
  store: Store,
  clock: Clock,
  count: number,
  length = 20_000,
): Promise<number[]> {
  const versions: number[] = [];
  for (let at = 0; at < count; at++) {
    versions.push((await store.batch([put("k", `${at}`.padEnd(length))])).version);
    await sleep(clock, 1000);
  }
  return versions;
}

/** Expects that each version is refused or right. Returns how many are right. */
async function countKept(store: Store, versions: readonly number[]): Promise<number> {
  let count = 0;
  for (const [at, version] of versions.entries()) {
    using snapshot = store.snapshotAt(version);
    if (snapshot === undefined) continue;
    expect(Number(text((await store.get(bytes("k"), { snapshot }))!))).toBe(at);
    count++;
  }
  return count;
}

test("history beyond its limit loses its oldest versions, and no crash or longer limit brings them back", async () => {
  const storage = newStorage();
  const [versions, keptCount] = await withStore(
    storage,
    async (store, { clock }) => {
      const written = await overwrite(store, clock, 60);
      await sleep(clock, 10_000);

      const { dataBytes, history } = store.stats();
      expect(history).toMatchObject({ isShortened: true, maxBytes: LIMIT_BYTES });
      expect(dataBytes).toBeLessThan(1.5 * LIMIT_BYTES);
      return [written, await countKept(store, written)] as const;
    },
    LIMITED,
  );

  expect(keptCount).toBeGreaterThan(8);
  expect(keptCount).toBeLessThan(16);
  expect(await withStore(storage, (store) => countKept(store, versions), { store: DAY })).toBe(
    keptCount,
  );
});

test("short versions count too, also where those of one key fill many leaves", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      for (let round = 0; round < 10; round++) {
        await Promise.all(
          Array.from({ length: 200 }, () => store.batch([put("k", "x".repeat(400))])),
        );
        await sleep(clock, 3000);
      }
      await sleep(clock, 10_000);

      const { dataBytes, history } = store.stats();
      expect(history!.bytes).toBeGreaterThan(LIMIT_BYTES / 2);
      expect(dataBytes).toBeLessThan(2.5 * LIMIT_BYTES);
    },
    LIMITED,
  ));

test("inserts take no history, and deletes take what they remove", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      const keys = Array.from({ length: 60 }, (_, at) => `key ${at}`);
      await store.batch(keys.map((key) => put(key, "x".repeat(20_000))));
      await sleep(clock, 10_000);
      expect(store.stats().history).toMatchObject({ isShortened: false, bytes: 0 });

      await store.batch(keys.map((key) => del(key)));
      await sleep(clock, 80_000);

      expect(store.history!.isShortened).toBe(true);
      expect(store.stats().dataBytes).toBeLessThan(LIMIT_BYTES);
    },
    LIMITED,
  ));

test("a store that is opened with a lower limit is cut without a write", async () => {
  const storage = newStorage();
  await withStore(storage, (store, { clock }) => overwrite(store, clock, 30), { store: DAY });

  const dataBytes = await withStore(
    storage,
    (store, { clock }) => sleep(clock, 10_000).then(() => store.stats().dataBytes),
    LIMITED,
  );

  expect(dataBytes).toBeLessThan(LIMIT_BYTES);
});

test("a snapshot keeps its own versions through a cut, and not those between it and the window", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await store.batch([put("k", "first")]);
      using snapshot = store.snapshot();

      await overwrite(store, clock, 60);

      expect(text((await store.get(bytes("k"), { snapshot }))!)).toBe("first");
      expect(store.stats().dataBytes).toBeLessThan(2 * LIMIT_BYTES);
    },
    LIMITED,
  ));

test("a copy that is under way during a cut claims no version that was pruned", async () => {
  let versions: number[] = [];
  const copy = await withStore(
    newStorage(),
    (store, { clock }) => {
      async function* slowly(): AsyncGenerator<Uint8Array> {
        let count = 0;
        for await (const chunk of store.hotCopy()) {
          yield chunk;
          if (++count === 2) versions = await overwrite(store, clock, 30);
        }
        expect(store.history!.isShortened).toBe(true);
      }
      return copyOf(slowly());
    },
    LIMITED,
  );

  const keptCount = await withStore(await restored(copy), (store) => countKept(store, versions), {
    store: DAY,
  });

  expect(keptCount).toBe(30);
});

test("without a limit, history is whole while the disk has room, and gives way when it has not", () =>
  new InstantWorld(newStorage()).run(async (environment: Environment) => {
    const { clock, disk } = environment;
    const value = new Uint8Array(8 << 20);
    await using store = await Store.open(environment, {
      ...DAY,
      path: "store",
      segmentBytes: 16 << 20,
    });
    const space = vi.spyOn<Disk, "space">(disk, "space");
    space.mockResolvedValue({ freeBytes: 2 ** 30, totalBytes: 2 ** 40 });
    for (let round = 0; round < 10; round++) {
      await store.batch([{ type: "put", key: bytes("k"), value }]);
      await sleep(clock, 7000);
    }
    expect(store.history!.isShortened).toBe(false);

    space.mockResolvedValue({ freeBytes: 20 << 20, totalBytes: 2 ** 40 });
    await sleep(clock, 70_000);

    expect(store.history!.isShortened).toBe(true);
    expect(store.stats().dataBytes).toBeLessThan(64 << 20);
  }));

test("a store whose header records no limit keeps the history that it has, and limits what is added", () =>
  new InstantWorld(newStorage()).run(async (environment: Environment) => {
    const { clock, disk } = environment;
    const options = { path: "store", memoryBytes: DAY.memoryBytes, segmentBytes: 16 << 20 };
    const value = new Uint8Array(8 << 20);
    const fill = async (store: Store): Promise<void> => {
      for (let round = 0; round < 10; round++)
        await store.batch([{ type: "put", key: bytes("k"), value }]);
    };
    vi.spyOn<Disk, "space">(disk, "space").mockResolvedValue({
      freeBytes: 20 << 20,
      totalBytes: 2 ** 40,
    });
    // Release 0.2.0 writes its headers without the limit.
    const toHeader = Reflect.get(History.prototype, "toHeader");
    const unrecorded = vi.spyOn(History.prototype, "toHeader");
    unrecorded.mockImplementation(function (this: History) {
      return { ...toHeader.call(this)!, maxBytes: undefined };
    });
    const program = await Store.open(environment, { ...DAY, ...options, historyBytes: Infinity });
    await fill(program);
    await program.close();
    unrecorded.mockRestore();

    await using tool = await Store.open(environment, options);
    await sleep(clock, 70_000);
    expect(tool.history!.isShortened).toBe(false);

    await fill(tool);
    await sleep(clock, 70_000);
    expect(tool.history!.isShortened).toBe(true);
  }));

test("an open without historyBytes keeps the stored limit, and `auto` removes it", async () => {
  const storage = newStorage();
  const limitWith = (options: Partial<StoreOptions>): Promise<number | undefined> =>
    withStore(storage, async (store) => store.stats().history!.maxBytes, { store: options });
  await limitWith(LIMITED.store);

  const limits = [await limitWith({}), await limitWith(DAY)];
  await limitWith({ historyBytes: "auto" });

  expect(limits).toEqual([LIMIT_BYTES, LIMIT_BYTES]);
  expect(await limitWith({})).toBeUndefined();
});
