import { createRandom, sleep, yieldTurn } from "@kvs/env/internal";
import { SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { type Store } from "../../src/index.ts";
import { type ValueParts } from "../../src/trees/scan.ts";
import { bytes, contentOf, del, newStorage, put, text, withStore } from "../fixture.ts";

const STORE = { memoryBytes: 64 * 4096, segmentBytes: 256 << 10 };
const OLD_PAGES = { hooks: { newStoreFormat: 1 } };
/** Longer than the vacuum waits. */
const VACUUM_MS = 200;

/** Tails on both sides of each length at which their layout changes. */
const TAILS = [0, 1, 1000, 1001, 1319, 1320, 1769, 1770, 1986, 1987, 1988, 2987, 2988, 4031];
const LENGTHS = [0, 1, 7, 8]
  .flatMap((pages) => TAILS.map((tail) => pages * 4032 + tail))
  .filter((length) => length > 1300);

/** A string of this length, in which each part tells its key and offset. */
function valueOf(key: string, length: number): string {
  let value = "";
  while (value.length < length) value += `${key.slice(0, 12)} at ${value.length};`.padEnd(50, ".");
  return value.slice(0, length);
}

function keyOf(number: number): string {
  return `key ${String(number).padStart(5, "0")}`;
}

function rowsOf(lengths: readonly number[], name = keyOf): Record<string, string> {
  return Object.fromEntries(lengths.map((length, at) => [name(at), valueOf(name(at), length)]));
}

async function putAll(store: Store, rows: Record<string, string>, batchRows = 5): Promise<void> {
  const puts = Object.entries(rows).map(([key, value]) => put(key, value));
  for (let at = 0; at < puts.length; at += batchRows) {
    await store.batch(puts.slice(at, at + batchRows));
  }
}

function repeated(length: number, count: number): number[] {
  return Array.from({ length: count }, () => length);
}

test.each([
  ["short keys and four frames", 9, 4],
  ["the longest keys", 1024, 64],
])("values of every layout are read, replaced and freed, with %s", async (_, keyBytes, frames) => {
  const name = (at: number): string => keyOf(at).padEnd(keyBytes, "k");
  const store = { ...STORE, memoryBytes: frames * 4096 };
  await withStore(
    newStorage(),
    async (opened, { clock }) => {
      const emptyBytes = opened.stats().dataBytes;
      for (const lengths of [LENGTHS, LENGTHS.toReversed()]) {
        const rows = rowsOf(lengths, name);
        await putAll(opened, rows);

        expect(await contentOf(opened)).toEqual(rows);
        expect(await contentOf(opened, { reverse: true })).toEqual(rows);
        for (const key in rows) expect(text((await opened.get(bytes(key)))!)).toBe(rows[key]);
        expect(await opened.check()).toEqual([]);
      }

      await opened.batch(LENGTHS.map((_length, at) => del(name(at))));
      await sleep(clock, VACUUM_MS);
      await opened.compact();

      expect(opened.stats().dataBytes).toBe(emptyBytes);
    },
    { store },
  );
});

test.each([200, 450, 600, 800, 1000, 1200, 1280, 1400, 2100, 2800, 2988, 4100, 5100, 6200])(
  "values of %i bytes take at most 1.6 times their length, after ascending puts and after compaction",
  async (length) => {
    const count = Math.ceil(150_000 / length);
    await withStore(
      newStorage(),
      async (store) => {
        await store.batch([put("z, a row behind all others", "")]);
        const emptyBytes = store.stats().dataBytes;
        const ratio = (): number => (store.stats().dataBytes - emptyBytes) / (count * length);

        await putAll(store, rowsOf(repeated(length, count)));
        expect(ratio()).toBeLessThanOrEqual(1.6);
        await store.compact();
        expect(ratio()).toBeLessThanOrEqual(1.6);
      },
      { store: STORE },
    );
  },
);

test("random puts of values that nearly fill half a page take at most 1.15 times their length", async () => {
  const random = createRandom(1);
  const keys = Array.from({ length: 300 }, () => keyOf(random.below(1e9)));
  const rows = rowsOf(repeated(1950, 300), (at) => keys[at]!);
  await withStore(
    newStorage(),
    async (store) => {
      await putAll(store, rows);

      expect(store.stats().dataBytes / (300 * 1950)).toBeLessThanOrEqual(1.15);
    },
    { store: STORE },
  );
});

test("new values take the room of the replaced ones, so random overwrites do not grow the store", async () => {
  const random = createRandom(1);
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      await putAll(store, rowsOf(repeated(1400, 90)));
      const { dataBytes } = store.stats();

      for (let round = 0; round < 200; round++) {
        await store.batch([put(keyOf(random.below(90)), valueOf(`round ${round}`, 1400))]);
        if (round % 4 === 0) await sleep(clock, VACUUM_MS);
      }

      expect(store.stats().dataBytes).toBeLessThan(dataBytes * 1.2);
    },
    { store: STORE },
  );
});

test("a compaction fills shared pages that deletes left half empty, and moves them to the start", async () => {
  const rows = rowsOf([...repeated(1400, 150), ...repeated(2100, 150)]);
  const gone = Object.keys(rows).filter((_, at) => at % 6 !== 0);
  const storage = newStorage();
  await withStore(storage, (store) => putAll(store, rows), { store: STORE });
  await withStore(storage, (store) => store.batch(gone.map((key) => del(key))), { store: STORE });
  for (const key of gone) delete rows[key];

  await withStore(
    storage,
    async (store) => {
      const { pagesAfter } = await store.compact();

      expect(pagesAfter).toBeLessThanOrEqual(25 / 3 + 25 / 2 + 12);
      expect(store.stats().pageCount).toBeLessThanOrEqual(pagesAfter * 1.07 + 17);
      expect(await contentOf(store)).toEqual(rows);
    },
    { store: STORE },
  );
});

test("a store of an older format keeps whole pages until its format is raised and it is compacted", async () => {
  const rows = rowsOf(repeated(1400, 120));
  await withStore(
    newStorage(),
    async (store) => {
      await putAll(store, rows);

      expect((await store.compact()).pagesAfter).toBeGreaterThan(120);
      expect(store.format).toBe(1);
      await store.raiseFormat(24);
      expect((await store.compact()).pagesAfter).toBeLessThan(55);
      expect(await contentOf(store)).toEqual(rows);
    },
    { store: STORE, world: OLD_PAGES },
  );
});

test("a compaction converts the values even if one from before the format was raised is still running", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      await putAll(store, rowsOf(repeated(1400, 120)));
      const state = { isOver: false };
      const earlier = store.compact().finally(() => (state.isOver = true));
      await yieldTurn(clock);
      await store.raiseFormat(24);
      expect(state.isOver).toBe(false);

      expect((await store.compact()).pagesAfter).toBeLessThan(55);
      await earlier;
    },
    { store: STORE, world: OLD_PAGES },
  );
});

test("readers and a snapshot see whole values while a conversion moves their tails", async () => {
  const older = rowsOf([1400, 4100, 5500].flatMap((length) => repeated(length, 12)));
  const newer = rowsOf([6200, 2100, 2800].flatMap((length) => repeated(length, 12)));
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      await putAll(store, older);
      using snapshot = store.snapshot();
      await putAll(store, newer);
      await store.raiseFormat(24);

      const state = { isOver: false };
      const compaction = store.compact().finally(() => (state.isOver = true));
      const read = async (reverse: boolean): Promise<void> => {
        do {
          expect(await contentOf(store, { snapshot, reverse })).toEqual(older);
          expect(await contentOf(store, { reverse })).toEqual(newer);
          for (let turn = 0; turn < 3; turn++) await yieldTurn(clock);
        } while (!state.isOver);
      };
      await Promise.all([compaction, read(false), read(true)]);
    },
    { store: STORE, world: OLD_PAGES },
  );
});

test("a power cut at any disk call of a conversion loses nothing, and the next one finishes it", async () => {
  const rows = rowsOf([...repeated(1400, 12), ...repeated(2100, 8), ...repeated(5100, 6)]);
  const images: SimStorage[] = [];
  const storage = newStorage();
  const random = createRandom(9);
  let isWatched = false;
  const onCall = (): undefined => {
    const kind = images.length % 2 === 0 ? "worst-case" : "subset";
    if (isWatched) images.push(storage.sampleCrashImage(random, kind));
  };
  const convert = async (store: Store): Promise<number> => {
    await store.raiseFormat(24);
    return (await store.compact()).pagesAfter;
  };
  const pages = await withStore(
    storage,
    async (store) => {
      await putAll(store, rows);
      isWatched = true;
      return convert(store).finally(() => (isWatched = false));
    },
    { store: STORE, world: { ...OLD_PAGES, disk: { onCall } } },
  );

  expect(images.length).toBeGreaterThan(20);
  for (const image of images) {
    await withStore(
      image,
      async (store) => {
        expect(await store.check()).toEqual([]);
        expect(await convert(store)).toBeLessThanOrEqual(pages + 2);
        expect(await contentOf(store)).toEqual(rows);
      },
      { store: STORE, world: OLD_PAGES },
    );
  }
});

test("the recovery of an uncommitted batch removes its pieces, and keeps the others in their pages", async () => {
  const kept = rowsOf([1400, 2100]);
  const lost = rowsOf(
    [1400, 2100, 5500, 6200].flatMap((length) => repeated(length, 25)),
    (at) => `lost ${at}`,
  );
  const images: SimStorage[] = [];
  const storage = newStorage();
  const random = createRandom(2);
  let isWatched = false;
  const onCall = (): undefined => {
    if (isWatched) images.push(storage.sampleCrashImage(random, "subset"));
  };
  await withStore(
    storage,
    async (store) => {
      await putAll(store, kept);
      isWatched = true;
      await putAll(store, lost, 100);
      isWatched = false;
    },
    { world: { disk: { onCall } } },
  );

  for (const image of images.filter((_, at) => at % fixtureSize(97, 32) === 0)) {
    await withStore(image, async (store) => {
      expect([kept, { ...kept, ...lost }]).toContainEqual(await contentOf(store));
    });
  }
});

test.each([false, true])(
  "a scan tests long values whole, up to 128 KiB; reverse: %s",
  async (reverse) => {
    const rows = rowsOf([1400, 5500, 16_384, 16_385, 131_072, 131_073]);
    const inOrder = (list: string[]): string[] => (reverse ? list.toReversed() : list);
    await withStore(
      newStorage(),
      async (store) => {
        await putAll(store, rows);
        const tested: string[] = [];
        const keeps = (value: Uint8Array, from: number, to: number): boolean =>
          tested.push(text(value.subarray(from, to))) > 0 && to - from !== 5500;

        const content = await contentOf(store, { keeps, reverse });

        expect(tested).toEqual(inOrder([...Object.values(rows).slice(0, -1), ""]));
        expect(content).toEqual({ ...rows, [keyOf(1)]: undefined });
      },
      { store: { ...STORE, memoryBytes: 256 * 4096 } },
    );
  },
);

test.each([false, true])(
  "a scan continues after a value has pushed its leaf out of the cache; reverse: %s",
  async (reverse) => {
    const name = (at: number): string => keyOf(at).padEnd(500, "k");
    const rows = rowsOf(
      Array.from({ length: 60 }, (_, at) => [300, 900, 16_000, 5500, 900][at % 5]!),
      name,
    );
    const storage = newStorage();
    await withStore(storage, (store) => putAll(store, rows).then(() => store.close()));

    const content = await withStore(storage, (store) => contentOf(store, { reverse }), {
      store: { memoryBytes: 4 * 4096 },
      world: { disk: { plan: { inMemory: 1 } } }, // so that pages are loaded within a step
    });

    expect(content).toEqual(rows);
  },
);

function partOf(value: ValueParts, from: number, to: number): string {
  const target = new Uint8Array(to - from + 4);
  expect(value.read(from, to, target, 2)).toBe(true);
  expect([...target.subarray(0, 2), ...target.subarray(-2)]).toEqual([0, 0, 0, 0]);
  return text(target.subarray(2, -2));
}

test("keepsParts reads any range of a value, across its pages and its tail", async () => {
  const random = createRandom(1);
  const lengths = Array.from({ length: 60 }, (_, at) => 4033 + 211 * at);
  const rows = rowsOf(lengths);
  await withStore(
    newStorage(),
    async (store) => {
      await putAll(store, rows);
      const seen: number[] = [];

      await contentOf(store, {
        keeps: () => true,
        keepsParts: (value) => {
          const whole = rows[keyOf(seen.push(value.length) - 1)]!;
          for (let draws = 0; draws < 40; draws++) {
            const from = random.below(value.length);
            const to = Math.min(from + random.below(draws < 20 ? 300 : 9000), value.length);
            expect(partOf(value, from, to)).toBe(whole.slice(from, to));
          }
          return false;
        },
      });

      expect(seen).toEqual(lengths);
    },
    { store: { ...STORE, memoryBytes: 4 << 20 } },
  );
});

test("keepsParts decides on a part of a value, or leaves the whole value to keeps", async () => {
  const rows = rowsOf([4032, 4033, 8000, 9000]);
  await withStore(
    newStorage(),
    async (store) => {
      await putAll(store, rows);
      const starts: string[] = [];
      const wholeLengths: number[] = [];
      const answers = [true, false, undefined];

      const content = await contentOf(store, {
        keepsParts: (value) => answers[starts.push(partOf(value, 0, 4032)) - 1],
        keeps: (_, from, to) => wholeLengths.push(to - from) > 0,
      });

      expect(starts).toEqual([1, 2, 3].map((at) => rows[keyOf(at)]!.slice(0, 4032)));
      expect(wholeLengths).toEqual([4032, 9000]);
      expect(content).toEqual({ ...rows, [keyOf(2)]: undefined });
    },
    { store: STORE },
  );
});

test.each([
  [16, 1400],
  [16, 5500],
  [64, 14_000],
  [16, 50_000],
])(
  "scans find all rows although loading a value evicts its leaf, with %i frames and values of %i bytes",
  async (frames, length) => {
    const rows = rowsOf(repeated(length, Math.ceil(600_000 / length)));
    await withStore(
      newStorage(),
      async (store) => {
        await putAll(store, rows);
        await store.checkpoint();

        for (const reverse of [true, false]) {
          expect(await contentOf(store, { reverse })).toEqual(rows);
          expect(await contentOf(store, { reverse, keeps: () => true })).toEqual(rows);
        }
      },
      // The system has every page in its memory, so pages are loaded in the middle of a step.
      {
        store: { ...STORE, memoryBytes: frames * 4096 },
        world: { disk: { plan: { inMemory: 1 } } },
      },
    );
  },
);

test("with room for only one more log file, one compaction frees deleted values whose pieces lie in many pages", async () => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 64 << 20 });
  const store = { memoryBytes: 4 << 20, segmentBytes: 256 << 10 };
  const count = 900;
  const scattered = rowsOf(repeated(1400, count), (at) => keyOf((at * 389) % count));
  await withStore(
    storage,
    async (opened, { disk }) => {
      await putAll(opened, scattered, 3);
      opened.snapshot(); // keeps the vacuum from freeing the values
      await opened.batch(Array.from({ length: 0.8 * count }, (_, at) => del(keyOf(at))));
      await opened.checkpoint({ dropsSpares: true });
      const ballast = await disk.open("ballast", { create: true });
      await ballast.allocate(0, (await disk.space(".")).freeBytes - store.segmentBytes);
      await ballast.close();
      await opened.close();
    },
    { store },
  );

  await withStore(
    storage,
    async (opened) => {
      const { dataBytes } = opened.stats();
      await opened.compact();

      expect(opened.stats().dataBytes).toBeLessThan(dataBytes / 3);
    },
    { store },
  );
});
