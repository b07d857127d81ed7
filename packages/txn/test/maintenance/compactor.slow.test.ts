import { createRandom, sleep } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Store } from "../../src/index.ts";
import { contentOf, del, expectSound, newStorage, put, text, withStore } from "../fixture.ts";

const FRAMES = 100;
const SPACIOUS = { memoryBytes: FRAMES * 4096 };

/** Fills a store in random order, and deletes most of it again. */
async function fillAndThin(store: Store, count: number): Promise<void> {
  const random = createRandom(count);
  const names = Array.from({ length: count }, () => `key ${random.nextUint32()}`);
  for (const name of names) await store.batch([put(name, "v".repeat(100))]);
  for (const name of names) if (random.chance(0.8)) await store.batch([del(name)]);
}

test("a store whose rows are gone becomes small, and its file shorter", async () => {
  const storage = newStorage();
  await withStore(
    storage,
    async (store) => {
      await fillAndThin(store, 1500);
      const before = await contentOf(store);
      const report = await store.compact();
      expect(report.pagesAfter).toBeLessThan(report.pagesBefore / 2);
      expect(report.pagesMoved).toBeGreaterThan(0);
      expect(report.bytesReturned).toBeGreaterThan(4096);
      expect(await contentOf(store)).toEqual(before);
      await store.close();
    },
    { store: SPACIOUS },
  );
  await withStore(storage, expectSound);
});

test("spare segments of the log go with a compaction, and come back with the next writes", async () => {
  const storage = newStorage();
  const logBytes = (): number => {
    const segments = storage.files().filter((path) => path.endsWith(".wal"));
    return segments.reduce((sum, path) => sum + storage.readFile(path).length, 0);
  };
  await withStore(
    storage,
    async (store) => {
      for (let at = 0; at < 300; at++) await store.batch([put(`key ${at}`, "v".repeat(3000))]);
      await store.checkpoint();
      const before = logBytes();
      await store.compact();
      expect(logBytes()).toBeLessThan(before);
      for (let at = 0; at < 300; at++) await store.batch([put(`key ${at}`, "w".repeat(3000))]);
      await expectSound(store);
    },
    { store: { ...SPACIOUS, segmentBytes: 64 << 10 } },
  );
});

test("random inserts leave leaves two thirds full: a compaction fills them", async () => {
  await withStore(
    newStorage(),
    async (store) => {
      const random = createRandom(2);
      for (let row = 0; row < 1500; row++) {
        await store.batch([put(`key ${random.nextUint32()}`, "v".repeat(100))]);
      }
      const { pagesBefore, pagesAfter } = await store.compact();
      expect(pagesAfter).toBeLessThan(0.85 * pagesBefore);
    },
    { store: SPACIOUS },
  );
});

test("writers go on during a compaction, and closing ends it", async () => {
  const storage = newStorage();
  const expected: Record<string, string> = {};
  await withStore(
    storage,
    async (store) => {
      await fillAndThin(store, 600);
      Object.assign(expected, await contentOf(store));
      const compaction = store.compact();
      const again = store.compact();
      for (let at = 0; at < 200; at++) {
        await store.batch([put(`during ${at}`, `value ${at}`)]);
        expected[`during ${at}`] = `value ${at}`;
      }
      expect(await again).toBe(await compaction);
      expect(await contentOf(store)).toEqual(expected);
      void store.compact();
      await store.close();
    },
    { store: SPACIOUS },
  );
  await withStore(storage, async (store) => expect(await contentOf(store)).toEqual(expected));
});

async function keysOf(store: Store, reverse: boolean): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of store.scan({ reverse })) keys.push(text(key));
  return keys;
}

test("scans that miss pages while leaves are merged and moved see every row once", async () => {
  for (const frames of [10, FRAMES]) {
    const options = {
      store: { memoryBytes: frames * 4096 },
      world: { answers: "in-turn" },
    } as const;
    await withStore(
      newStorage(),
      async (store, { clock }) => {
        await fillAndThin(store, 800);
        const keys = Object.keys(await contentOf(store));
        const state = { isOver: false };
        const compaction = store.compact().finally(() => {
          state.isOver = true;
        });
        const scan = async (reverse: boolean): Promise<void> => {
          while (!state.isOver) {
            expect(await keysOf(store, reverse)).toEqual(reverse ? keys.toReversed() : keys);
            await sleep(clock, 0); // without misses a scan takes one turn
          }
        };
        await Promise.all([compaction, scan(false), scan(false), scan(false), scan(true)]);
      },
      options,
    );
  }
});

test("with few frames pages stay where they are, and leaves are filled all the same", async () => {
  await withStore(newStorage(), async (store) => {
    await fillAndThin(store, 300);
    const before = await contentOf(store);
    const report = await store.compact();
    expect(report.pagesMoved).toBe(0);
    expect(report.pagesAfter).toBeLessThan(report.pagesBefore);
    expect(await contentOf(store)).toEqual(before);
  });
});

test("a power cut at any call of the disk during a compaction loses nothing", async () => {
  const expected: Record<string, string> = {};
  const images: SimStorage[] = [];
  const storage = newStorage();
  let isWatched = false;
  let calls = 0;
  const random = createRandom(9);
  const onCall = (): undefined => {
    if (!isWatched || calls++ % 5 !== 0) return;
    images.push(storage.sampleCrashImage(random, calls % 2 === 0 ? "worst-case" : "subset"));
  };
  await withStore(
    storage,
    async (store) => {
      await fillAndThin(store, 400);
      Object.assign(expected, await contentOf(store));
      isWatched = true;
      await store.compact();
      isWatched = false;
    },
    { store: SPACIOUS, world: { disk: { onCall } } },
  );
  expect(images.length).toBeGreaterThan(10);
  for (const image of images) {
    await withStore(image, async (store) => {
      expect(await contentOf(store)).toEqual(expected);
      await expectSound(store);
    });
  }
});
