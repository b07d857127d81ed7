import { crc32 } from "@kvs/codec";
import { type Random, createRandom, sleep, yieldTurn } from "@kvs/env/internal";
import { type InstantWorldOptions, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { PAGE_BYTES, type Store } from "../../src/index.ts";
import { bytes, codeIs, del, newStorage, put, withStore } from "../fixture.ts";
import { SEALED, sing } from "../sealed-fixture.ts";

const PATH = "store/pages.kvs";
const CACHED = { memoryBytes: 4 << 20 };

async function damagedPages(store: Store, countMax = 7): Promise<number[]> {
  const damaged: number[] = [];
  for (let from: number | undefined = 0; from !== undefined;) {
    const found = await store.scrub(from, countMax);
    damaged.push(...found.damaged);
    from = found.next;
  }
  return damaged;
}

function pageOf(storage: SimStorage, id: number): Uint8Array {
  return storage.readFile(PATH).slice(id * PAGE_BYTES, (id + 1) * PAGE_BYTES);
}

test.each([{}, SEALED])(
  "a flipped bit is found in each page in use, although the cache has it: %#",
  (options) => {
    const storage = newStorage();
    return withStore(
      storage,
      async (store) => {
        await sing(store, 10);
        await store.checkpoint();
        const { pageCount, freePages } = store.stats();
        const found: number[] = [];

        for (let id = 0; id < pageCount; id++) {
          storage.flipBit(PATH, id * PAGE_BYTES * 8 + 9000);
          found.push(...(await damagedPages(store)).map((page) => page - id));
          storage.flipBit(PATH, id * PAGE_BYTES * 8 + 9000);
        }

        expect(found).toEqual(Array.from({ length: pageCount - freePages }, () => 0));
        expect(await store.scrub(0, 1000)).toMatchObject({ pageCount, readCount: found.length });
      },
      { store: { ...CACHED, ...options } },
    );
  },
);

test("a forged header, a lost write, a forged page and a bad sector are damage", () => {
  const storage = newStorage();
  return withStore(
    storage,
    async (store) => {
      const oldBitmap = pageOf(storage, 2);
      await sing(store, 10);
      await store.checkpoint();

      for (const id of [1, 3]) {
        const page = pageOf(storage, id);
        page[1000]! ^= 1;
        new DataView(page.buffer).setUint32(0, crc32(page.subarray(4)), true);
        storage.overwrite(PATH, id * PAGE_BYTES, page);
      }
      storage.overwrite(PATH, 2 * PAGE_BYTES, oldBitmap);
      storage.failReads(PATH, 4 * PAGE_BYTES, 4 * PAGE_BYTES + 512);

      expect(await damagedPages(store)).toEqual([1, 2, 3, 4]);
    },
    { store: { ...CACHED, ...SEALED }, isDamaged: true },
  );
});

test("of a file that has lost its end, 100 pages are named and all are counted", async () => {
  const storage = newStorage();
  await withStore(storage, async (store) => {
    await store.batch([put("long", "x".repeat(150 * PAGE_BYTES))]);
    await store.close();
  });
  storage.truncateFile(PATH, 10 * PAGE_BYTES);

  const found = await withStore(storage, (store) => store.scrub(0, 1000), {
    store: { readOnly: true },
    isDamaged: true,
  });

  expect(found.damaged).toHaveLength(100);
  expect(found.damagedCount).toBeGreaterThan(140);
});

test("a copy of the header that a crash may have torn is no damage", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => sing(store, 3));
  storage.zeroSector(PATH, 0);

  expect(
    await withStore(storage, (store) => damagedPages(store), { store: { readOnly: true } }),
  ).toEqual([]);
});

test("closing the store ends a scrub whose read is under way", () => {
  const onCall = ({ operation }: { operation: string }) =>
    operation === "readAt" ? ({ type: "delay", micros: 1e6 } as const) : undefined;
  return withStore(
    newStorage(),
    async (store, { clock }) => {
      const scrubbing = damagedPages(store, 1).catch((error: unknown) => error);
      await sleep(clock, 1);

      await store.close();

      expect(await scrubbing).toEqual(codeIs("TXN_CLOSED"));
    },
    { world: { answers: "in-turn", disk: { onCall } } },
  );
});

async function churn(store: Store, random: Random, life: number): Promise<void> {
  const keys = Array.from({ length: 20 }, (_, at) => `key ${10 + at}`);
  const value = (): string => "v".repeat(random.below(random.chance(0.3) ? 30_000 : 900));
  const loaded = keys.map((key) => ({ key: bytes(key), value: bytes(value()) }));
  await store.load(loaded, await store.openTree(`loaded ${life}`));
  for (let step = 0; step < 12; step++) {
    const some = keys.filter(() => random.chance(0.4));
    await Promise.all(
      [
        store.batch(
          step % 4 === 2 ? keys.map((key) => del(key)) : some.map((key) => put(key, value())),
        ),
        step % 4 === 3 && store.compact(),
        step === 5 && store.keys().length > 0 && store.rotateKeys(),
        random.chance(0.3) && store.checkpoint(),
      ].map(async (each) => each),
    );
  }
  await store.batch(keys.map((key) => put(key, value())));
}

test.each([...seeds(2)])(
  "writes, loads, compactions, rotations and crashes raise no false alarm: seed %i",
  async (seed) => {
    const [storage, random] = [newStorage(seed), createRandom(seed)];
    const options = { segmentBytes: 256 << 10, ...(seed % 2 === 0 && SEALED) };
    const world: InstantWorldOptions = {
      random,
      answers: "in-turn",
      disk: { plan: { latencyMinMicros: 20, latencyMeanMicros: 300 } },
    };
    const damaged: number[] = [];
    let passes = 0;

    for (let life = 0; life < 2; life++) {
      await withStore(
        storage,
        async (store, { clock }) => {
          const work = { isDone: false };
          const churning = churn(store, random, life).finally(() => (work.isDone = true));
          for (; !work.isDone; passes++) {
            damaged.push(...(await damagedPages(store, 1 + random.below(40))));
            await yieldTurn(clock);
          }
          await churning;
        },
        { store: options, world },
      );
      storage.crash();
      damaged.push(
        ...(await withStore(storage, (store) => damagedPages(store), {
          store: { ...options, readOnly: true },
        })),
      );
    }

    expect(damaged).toEqual([]);
    expect(passes).toBeGreaterThan(10);
  },
);
