import { createRandom, sleep } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Store } from "../../src/index.ts";
import {
  bytes,
  contentOf,
  del,
  expectSound,
  newStorage,
  put,
  text,
  withStore,
} from "../fixture.ts";

const STORE = { memoryBytes: 48 * 4096, segmentBytes: 256 << 10 };

/** A text of so many bytes, each page of which differs from all others. */
function valueOf(key: string, length: number): string {
  let value = "";
  while (value.length < length) value += `${key} at ${value.length};`.padEnd(500, ".");
  return value.slice(0, length);
}

/** Leaves long values at the end of the file, behind gaps of many lengths. Returns what the store holds. */
async function leaveValuesAtEnd(store: Store, count: number): Promise<Record<string, string>> {
  const kept: Record<string, string> = {};
  const keep = async (key: string, length: number): Promise<void> => {
    kept[key] = valueOf(key, length);
    await store.batch([put(key, kept[key])]);
  };
  for (let at = 0; at < 4 * count; at++) {
    await store.batch([put(`gone ${at}`, "x".repeat(4000 * (1 + (at % 9))))]);
    if (at % 3 === 0) await keep(`early ${at}`, 2000);
  }
  for (let at = 0; at < count; at++) await keep(`late ${at}`, 1500 + 9000 * (at % 6));
  await store.batch(Array.from({ length: 4 * count }, (_, at) => del(`gone ${at}`)));
  return kept;
}

test("long values at the end of the file move to its start, so the file becomes as short as its data", async () => {
  await withStore(
    newStorage(),
    async (store) => {
      const kept = await leaveValuesAtEnd(store, 20);
      const before = store.stats().pageCount;

      const { pagesAfter } = await store.compact();

      expect(pagesAfter).toBeLessThan(before / 3);
      expect(store.stats().pageCount).toBeLessThanOrEqual(pagesAfter * 1.07 + 17);
      expect(await contentOf(store)).toEqual(kept);
    },
    { store: STORE },
  );
});

test("a value that is cut into more pieces than its full leaf has room for splits the leaf", async () => {
  await withStore(
    newStorage(),
    async (store) => {
      const names = Array.from({ length: 400 }, (_, at) => `a ${String(at).padStart(3, "0")}`);
      for (const name of names) await store.batch([put(name, valueOf(name, 1500))]);
      for (let at = 0; at < 9; at++) {
        await store.batch([put(`b ${at}`.padEnd(400, "k"), valueOf(`${at}`, 60_000))]);
      }
      await store.batch(names.filter((_, at) => at % 2 === 0).map((name) => del(name)));
      const content = await contentOf(store);

      const { pagesAfter } = await store.compact();

      expect(store.stats().pageCount).toBeLessThanOrEqual(pagesAfter * 1.13 + 1);
      expect(await contentOf(store)).toEqual(content);
    },
    { store: STORE },
  );
});

test("readers that wait for pages of a value while it moves get the whole value, also from a snapshot", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const kept = await leaveValuesAtEnd(store, 12);
      using snapshot = store.snapshot();
      await store.batch([put("late 5", valueOf("newer", 30_000))]);
      const state = { isOver: false };
      const repeat = async (read: () => Promise<void>): Promise<void> => {
        while (!state.isOver) await read().then(() => sleep(clock, 0));
      };
      const scan = (reverse: boolean) => async () => {
        expect(await contentOf(store, { snapshot, reverse })).toEqual(kept);
      };
      const get = (key: string) => async () => {
        expect(text((await store.get(bytes(key), { snapshot }))!)).toBe(kept[key]);
      };
      const readers = [scan(false), scan(true), get("late 4"), get("late 5"), get("late 11")];

      const compaction = store.compact().finally(() => (state.isOver = true));
      await Promise.all([compaction, ...readers.map(repeat)]);

      expect((await compaction).pagesMoved).toBeGreaterThan(50);
    },
    { store: STORE, world: { answers: "in-turn" } },
  );
});

test("a power cut at any call of the disk while values move loses nothing", async () => {
  const storage = newStorage();
  const random = createRandom(4);
  const images: SimStorage[] = [];
  let calls: number | undefined;
  const onCall = (): undefined => {
    if (calls !== undefined && calls++ % 4 === 0) images.push(storage.sampleCrashImage(random));
  };
  const kept = await withStore(
    storage,
    async (store) => {
      const content = await leaveValuesAtEnd(store, 6);
      await store.checkpoint();
      calls = 0;
      await store.compact();
      calls = undefined;
      return content;
    },
    {
      store: STORE,
      world: { disk: { onCall }, hooks: { buggify: (name) => name === "wal.small-groups" } },
    },
  );

  expect(images.length).toBeGreaterThan(10);
  for (const image of images) {
    await withStore(
      image,
      async (store) => {
        expect(await contentOf(store)).toEqual(kept);
        await expectSound(store);
      },
      { store: STORE },
    );
  }
});
