import { sleep } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Store, type StoreOptions, restoreCopy } from "../../src/index.ts";
import { isLogTooLong } from "../../src/maintenance/space-reclaimer.ts";
import { bytes, contentOf, del, newStorage, put, withStore } from "../fixture.ts";

const MIB = 1 << 20;
/** Segments of 64 KiB, 1 MiB and 4 MiB. */
const OPTIONS = { store: { memoryBytes: 8 * MIB, segmentBytes: 4 * MIB } };

function bytesOnDisk(storage: SimStorage): number {
  return storage.files().reduce((sum, path) => sum + storage.readFile(path).length, 0);
}

function segmentLengths(storage: SimStorage, path = "store"): Set<number> {
  const segments = storage.files().filter((each) => each.includes(`${path}/log/`));
  return new Set(segments.map((each) => storage.readFile(each).length));
}

const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `key ${at}`);

/** Writes so many MiB, in long values. */
async function fill(store: Store, mebibytes: number): Promise<void> {
  const value = new Uint8Array(MIB / 4).fill(7);
  for (const key of keysOf(4 * mebibytes))
    await store.batch([{ type: "put", key: bytes(key), value }]);
}

async function empty(store: Store, mebibytes: number): Promise<void> {
  await store.batch(keysOf(4 * mebibytes).map((key) => del(key)));
}

test("a store of two rows takes less than a megabyte, while it is open and afterwards", async () => {
  const storage = newStorage();
  for (let life = 0; life < 3; life++) {
    await withStore(
      storage,
      async (store) => {
        await store.batch([put("a", "1"), put("b", "2")]);
        expect(bytesOnDisk(storage)).toBeLessThan(700_000);
        await store.close();
      },
      { store: { segmentBytes: 64 * MIB } },
    );
    expect(bytesOnDisk(storage)).toBeLessThan(700_000);
  }
});

test("the space of deleted values and of their log comes back by itself", async () => {
  const storage = newStorage();
  await withStore(
    storage,
    async (store, { clock }) => {
      await fill(store, 6);
      await store.batch([put("last", "v".repeat(5000))]);
      expect(bytesOnDisk(storage)).toBeGreaterThan(12 * MIB);

      await empty(store, 6);
      await sleep(clock, 20_000);

      expect(bytesOnDisk(storage)).toBeLessThan(MIB);
      expect(await contentOf(store)).toEqual({ last: "v".repeat(5000) });
    },
    OPTIONS,
  );
});

test("deletes that are too many for the vacuum to remember get a full vacuum once they have ended", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const keys = keysOf(16_000);
      await store.batch(keys.map((key) => put(key, "v".repeat(300))));
      const { pageCount, freePages } = store.stats();

      await store.batch(keys.filter((_, at) => at % 10 !== 0).map((key) => del(key)));
      await sleep(clock, 30_000);

      expect(store.stats().pageCount).toBeLessThan((pageCount - freePages) / 5);
    },
    OPTIONS,
  );
});

test("a store that is filled and emptied in cycles soon keeps its space", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const checkpoints: number[] = [];
      for (let cycle = 0; cycle < 5; cycle++) {
        const before = store.stats().checkpointCount;
        await fill(store, 3);
        await sleep(clock, 3000);
        await empty(store, 3);
        await sleep(clock, 15_000);
        checkpoints.push(store.stats().checkpointCount - before);
      }

      expect(checkpoints[0]).toBeGreaterThan(0);
      expect(checkpoints.slice(3)).toEqual([0, 0]);
    },
    { store: { ...OPTIONS.store, checkpointIntervalMs: 3_600_000 } },
  );
});

test("a steady workload causes no compaction", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const before = store.stats().checkpointCount;

      for (let second = 0; second < 20; second++) {
        await fill(store, 1);
        await sleep(clock, 1000);
      }

      expect(store.stats().checkpointCount).toBe(before);
    },
    OPTIONS,
  );
});

test("a store that has closed keeps only segments of the length that it last wrote", async () => {
  const storage = newStorage();
  await withStore(
    storage,
    async (store) => {
      await fill(store, 1);
      expect(segmentLengths(storage).size).toBeGreaterThan(1);
      await store.close();
    },
    OPTIONS,
  );

  expect(segmentLengths(storage).size).toBe(1);
});

/** Overwrites 1 MiB of data until the log has long segments, closes the store, and returns the lengths of its segments. */
async function segmentsAfterBurst(options: Partial<StoreOptions>): Promise<number[]> {
  const storage = newStorage();
  const store = { ...OPTIONS.store, segmentBytes: 5 * MIB, ...options };
  const burst = async (opened: Store): Promise<void> => {
    while (opened.stats().wal.segmentBytes < store.segmentBytes) await fill(opened, 1);
    await opened.close();
  };
  await withStore(storage, burst, { store });
  const lengths = [...segmentLengths(storage)];
  const read = async (opened: Store): Promise<unknown> => opened.get(bytes("key 3"));
  expect(await withStore(storage, read, { store })).toBeDefined();
  return lengths;
}

test("a store that closes after a burst of writes keeps only short segments, of one length", async () => {
  const lengths = await segmentsAfterBurst({});

  expect(lengths).toHaveLength(1);
  expect(lengths[0]).toBeLessThanOrEqual(MIB);
});

test("a closing store keeps a segment of 4 MiB, and the log that its commit stream holds", async () => {
  const commitStream = { holdBytes: 64 * MIB };

  expect(await segmentsAfterBurst({ segmentBytes: 4 * MIB })).toEqual([4 * MIB]);
  const held = await segmentsAfterBurst({ commitStream });
  expect(held.at(-1)).toBe(5 * MIB);
});

test.each([
  { dataMib: 0, keptMib: 4 },
  { dataMib: 100, keptMib: 50 },
  { dataMib: 10_000, keptMib: 128 },
])("a log at rest may keep $keptMib MiB beside $dataMib MiB of data", ({ dataMib, keptMib }) => {
  expect(isLogTooLong(keptMib * MIB, dataMib * MIB)).toBe(false);
  expect(isLogTooLong(keptMib * MIB + 1, dataMib * MIB)).toBe(true);
});

test("a copy has segments of one length, although the log grew before it and is busy during it", async () => {
  const storage = newStorage();
  const content = await withStore(
    storage,
    async (store, environment) => {
      await fill(store, 1);
      async function* copy(): AsyncGenerator<Uint8Array> {
        let isFirst = true;
        for await (const chunk of store.hotCopy()) {
          yield chunk;
          if (isFirst) await fill(store, 4);
          isFirst = false;
        }
      }
      await restoreCopy(environment, copy(), "restored");
      return contentOf(store, { limit: 2 });
    },
    OPTIONS,
  );

  expect(segmentLengths(storage, "restored").size).toBe(1);
  const restored = { store: { ...OPTIONS.store, path: "restored" } };
  expect(await withStore(storage, (store) => contentOf(store, { limit: 2 }), restored)).toEqual(
    content,
  );
});
