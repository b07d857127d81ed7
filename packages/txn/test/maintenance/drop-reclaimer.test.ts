import { ByteWriter } from "@kvs/codec";
import { type Clock, createRandom, isKvsError, sleep } from "@kvs/env";
import { SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { encodeBatch } from "../../src/base/batch-format.ts";
import { dropSpace, spacePrefix } from "../../src/base/space-drop.ts";
import { type Mutation, type ScanOptions, type Store } from "../../src/index.ts";
import {
  bytes,
  codeIs,
  contentOf,
  encodedAsIs,
  newStorage,
  put,
  text,
  withStore,
} from "../fixture.ts";

/** The prefix of the dropped space ends with ff, so the short key "abd" directly follows it. */
const [BEFORE, DROPPED, AFTER] = [0x6162_63fe, 0x6162_63ff, 0x6162_6400];
const ROOMY = { memoryBytes: 4 << 20, segmentBytes: 1 << 20 };
/** Inline, with a piece, with a page and a piece, and with several pages. */
const MIXED_LENGTHS = [20, 1400, 2100, 5500, 40_000];
/** Longer than the longest pause of the reclaimer. */
const LOOK_MS = 1100;

function keyIn(space: number, rest: string): string {
  return text(spacePrefix(space)) + rest;
}

/** Writes the spaces in turns, in scattered order, so that they share the pages of pieces. */
async function fill(store: Store, spaces: number[], count: number, lengths = [20]): Promise<void> {
  const mutations: Mutation[] = [];
  for (let at = 0; at < count; at++) {
    // Long keys that differ only at their end make a tree of several levels out of few rows.
    const rest = `${(at * 7919) % count}`.padStart(200, "~");
    for (const space of spaces)
      mutations.push(put(keyIn(space, rest), `${at}`.padEnd(lengths[at % lengths.length]!)));
  }
  for (const mutation of mutations) await store.batch([mutation]);
}

function commit(store: Store, ...mutations: Mutation[]): Promise<{ version: number }> {
  const writer = new ByteWriter();
  encodeBatch(writer, mutations);
  return store.propose(writer.toBytes());
}

/** The rows that the tree still holds, whether or not a reader sees them. */
function storedRows(store: Store): number | Promise<number> {
  return store.estimateRows({ gte: spacePrefix(DROPPED), lt: bytes("abd") });
}

async function keysOf(store: Store, options: ScanOptions): Promise<string> {
  const keys: string[] = [];
  for await (const { key } of store.scan(options)) keys.push(text(key).at(-1)!);
  return keys.join("");
}

async function untilFreed(store: Store, clock: Clock): Promise<void> {
  await sleep(clock, LOOK_MS);
  expect(await storedRows(store)).toBe(0);
}

test.each([false, true])(
  "rows for a space that is not freed yet are discarded (replicated: %s)",
  (isReplicated) =>
    withStore(
      newStorage(),
      async (store) => {
        const apply = async (...batches: Mutation[][]): Promise<void> => {
          const log = batches.map((rows, at) => ({
            batch: encodedAsIs(rows),
            timestamp: store.publishedTs + 1 + at,
          }));
          if (!isReplicated) for (const { batch } of log) await store.propose(batch);
          else
            for (const { batch, timestamp } of log.slice(store.replicated.applyRun(log, 0)))
              await store.replicated.apply(batch, timestamp);
        };
        const rowsIn = (space: number): Mutation[] =>
          Array.from({ length: 40 }, (_, at) => put(keyIn(space, `${10 + at}`), "v"));
        using _older = store.snapshot();
        await apply([dropSpace(DROPPED)]);

        await apply([...rowsIn(BEFORE), ...rowsIn(DROPPED), ...rowsIn(AFTER)]);
        await apply(...rowsIn(DROPPED).map((row) => [row]));

        expect(await storedRows(store)).toBe(0);
        expect(Object.keys(await contentOf(store))).toHaveLength(80);
        expect(await store.check()).toEqual([]);
      },
      { store: { isReplicated } },
    ),
);

test("a dropped space is hidden from every later read, and an older snapshot keeps all of it", () =>
  withStore(newStorage(), async (store, { clock }) => {
    const dropped = [keyIn(DROPPED, ""), keyIn(DROPPED, "y"), keyIn(DROPPED, "z")];
    const keys = [keyIn(BEFORE, "a"), keyIn(BEFORE, "b"), ...dropped, "abd", keyIn(AFTER, "e")];
    await store.batch(keys.map((key) => put(key, "v")));
    const key = bytes(dropped[1]!);
    const snapshot = store.snapshot();

    await commit(store, dropSpace(DROPPED));
    await sleep(clock, LOOK_MS);

    const found = [await store.get(key), store.getSync(key), store.getView(key)];
    expect(found).toEqual([undefined, undefined, undefined]);
    expect(store.readFirst({ gte: key, lt: bytes("abd") }, 1) ?? []).toEqual([]);
    expect(await keysOf(store, {})).toBe("abde");
    expect(await keysOf(store, { limit: 3 })).toBe("abd");
    expect(await keysOf(store, { reverse: true, limit: 3 })).toBe("edb");
    expect(await keysOf(store, { gt: key })).toBe("de");
    expect(await keysOf(store, { lte: key, reverse: true })).toBe("ba");
    expect(await keysOf(store, { snapshot })).toBe("ab\u00FFyzde");
    expect(await store.get(key, { snapshot })).toEqual(bytes("v"));
    snapshot.close();
    await untilFreed(store, clock);
    expect(await keysOf(store, {})).toBe("abde");
  }));

test.each([4, 1024])("freeing with %i frames keeps the neighbours' rows and pieces", (frames) =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store, [BEFORE, DROPPED, AFTER], fixtureSize(20, 60), MIXED_LENGTHS);
      const rows = Object.entries(await contentOf(store));
      const { dataBytes } = store.stats();

      await commit(store, dropSpace(DROPPED));
      await untilFreed(store, clock);

      const kept = rows.filter(([key]) => !key.startsWith(keyIn(DROPPED, "")));
      expect(Object.entries(await contentOf(store))).toEqual(kept);
      expect(store.stats().dataBytes).toBeLessThan(0.75 * dataBytes);
    },
    { store: { ...ROOMY, memoryBytes: frames * 4096 } },
  ),
);

test("freeing gives back every page of a deep tree, and logs little for each", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store, [BEFORE, AFTER], 1);
      const empty = store.stats();
      await fill(store, [DROPPED], fixtureSize(800, 2500), [900]);
      await store.checkpoint();
      const full = store.stats();

      await commit(store, dropSpace(DROPPED));
      await untilFreed(store, clock);

      const { dataBytes, wal } = store.stats();
      expect(dataBytes).toBe(empty.dataBytes);
      expect(wal.endLsn - full.wal.endLsn).toBeLessThan(full.dataBytes / 8);
    },
    { store: ROOMY },
  ));

test("a store that is killed before it frees a space hides it after recovery, and frees it", async () => {
  const storage = newStorage();
  await withStore(storage, async (store) => {
    await fill(store, [DROPPED], 40, MIXED_LENGTHS);
    store.snapshot();
    await commit(store, dropSpace(DROPPED));
  });

  await withStore(storage, async (store, { clock }) => {
    expect(await storedRows(store)).toBeGreaterThan(30);
    expect(await contentOf(store)).toEqual({});
    await untilFreed(store, clock);
  });
});

test("history keeps a dropped space for its window, although nothing more is written", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store, [DROPPED], 40);
      const before = store.publishedTs;
      await commit(store, dropSpace(DROPPED));

      await sleep(clock, 50_000);
      {
        using snapshot = store.snapshotAt(before)!;
        expect(Object.keys(await contentOf(store, { snapshot }))).toHaveLength(40);
      }
      await sleep(clock, 30_000);
      expect(await storedRows(store)).toBe(0);
    },
    { store: { historyMs: 60_000 } },
  ));

test("a dropped space that exceeds the history's limit is freed before the window ends", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store, [DROPPED], 200, [2100]);
      await sleep(clock, 10_000);

      await commit(store, dropSpace(DROPPED));
      await sleep(clock, 10_000);

      expect(await storedRows(store)).toBe(0);
    },
    { store: { ...ROOMY, historyMs: 86_400_000, historyBytes: 128 << 10 } },
  ));

test("a full disk accepts a drop with its other rows, and gets its space back", () =>
  withStore(
    new SimStorage({ random: createRandom(1), totalBytes: fixtureSize(2, 4) << 20 }),
    async (store) => {
      const filling = fill(store, [DROPPED], 3000, [2100]);
      await expect(filling).rejects.toSatisfy((error) =>
        isKvsError(error, "DISK_FULL", "WAL_DISK_FULL"),
      );

      await commit(store, dropSpace(DROPPED), put("name", "dropped"));
      await store.compact();

      expect(store.stats().pageCount).toBeLessThan(100);
      await fill(store, [AFTER], 100, [2100]);
    },
    { store: { segmentBytes: 256 << 10 } },
  ));

test("compact frees a dropped space first", () =>
  withStore(newStorage(), async (store) => {
    await fill(store, [DROPPED], 40, MIXED_LENGTHS);
    await commit(store, dropSpace(DROPPED));

    const { pagesAfter } = await store.compact();

    expect(pagesAfter).toBeLessThan(10);
  }));

test("a batch may write nothing but markers to the list of trees", () =>
  withStore(newStorage(), async (store) => {
    const writing = commit(store, dropSpace(DROPPED), put("\u00FF\u00FFtree", "", 1));

    await expect(writing).rejects.toEqual(codeIs("TXN_UNKNOWN_TREE"));
  }));
