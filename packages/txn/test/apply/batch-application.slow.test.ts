import { createRandom, pick } from "@kvs/env/internal";
import { type DiskCall } from "@kvs/sim";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { MAIN_TREE } from "../../src/base/batch-format.ts";
import {
  bytes,
  codeIs,
  contentOf,
  del,
  encodedAsIs,
  expectSound,
  newStorage,
  put,
  withStore,
} from "../fixture.ts";

test.each([40, 4096])(
  "batches all over a tall tree leave what they wrote, in %i frames",
  async (frames) => {
    const random = createRandom(frames);
    const model = new Map<string, string>();
    const storage = newStorage();
    const options = { store: { memoryBytes: frames * 4096, segmentBytes: 1 << 20 } };
    const draw = (key: string) => {
      const length = pick(random, [0, 10, 700, 700, 700, 700, 700, 700, 5000]);
      if (length === 0) model.delete(key);
      else model.set(key, String(random.nextUint32()).padEnd(length));
      return length === 0 ? del(key) : put(key, model.get(key)!);
    };

    await withStore(
      storage,
      async (store) => {
        for (let round = 0; round < repeats(fixtureSize(10, 20)); round++) {
          const keys = Array.from(
            { length: 1 + random.below(400) },
            () => `key ${random.below(3000)}`,
          );
          const mutations = [...new Set(keys)].map(draw);
          await (round % 2 === 0 ? store.batch(mutations) : store.propose(encodedAsIs(mutations)));
        }
      },
      options,
    );

    const recovered = await withStore(storage.worstCase(), (store) => contentOf(store), options);
    expect(recovered).toEqual(Object.fromEntries(model));
  },
);

test("a batch that a read error stops leaves nothing behind for the next", async () => {
  const storage = newStorage();
  const rows = Array.from({ length: 60 }, (_, at) => put(`row ${10 + at}`, "f".repeat(600)));
  await withStore(storage, async (store) => {
    await store.batch(rows);
    await store.close();
  });
  let isBroken = false;
  const onCall = ({ operation }: DiskCall) =>
    isBroken && operation === "readAt" ? ({ type: "error", code: "DISK_IO" } as const) : undefined;

  await withStore(
    storage,
    async (store) => {
      await store.get(bytes("row 69"));
      isBroken = true;
      await expect(store.batch(rows)).rejects.toEqual(codeIs("DISK_IO"));
      isBroken = false;
      await store.batch([put("row 69", "new")]);

      expect(await store.get(bytes("row 69"))).toEqual(bytes("new"));
    },
    { world: { disk: { onCall } } },
  );
});

test.each([12, 40, 4096])(
  "batches of ascending rows among older ones leave what they wrote, in %i frames",
  async (frames) => {
    const random = createRandom(frames);
    const models = [new Map<string, string>(), new Map<string, string>()];
    const storage = newStorage();
    const options = { store: { memoryBytes: frames * 4096 } };
    const draw = (key: string, trees: readonly number[], side: number) => {
      const length = random.below(100) > 0 ? 30 : pick(random, [0, 200, 5000]);
      const model = models[side]!;
      if (length === 0) model.delete(key);
      else model.set(key, String(random.nextUint32()).padEnd(length));
      return length === 0 ? del(key, trees[side]) : put(key, model.get(key)!, trees[side]);
    };

    await withStore(
      storage,
      async (store) => {
        const trees = [MAIN_TREE, await store.openTree("other")];
        for (let round = 0; round < fixtureSize(8, 20); round++) {
          const [first, step, turn] = [random.below(9000), 1 + random.below(4), random.below(900)];
          const mutations = Array.from({ length: 600 }, (_, at) =>
            draw(`key ${first + at * step}`, trees, Number(at > turn)),
          );
          await (round % 2 === 0 ? store.batch(mutations) : store.propose(encodedAsIs(mutations)));
        }
      },
      options,
    );

    await withStore(
      storage.worstCase(),
      async (store) => {
        const tree = await store.openTree("other");
        expect(await contentOf(store)).toEqual(Object.fromEntries(models[0]!));
        expect(await contentOf(store, { tree })).toEqual(Object.fromEntries(models[1]!));
        await expectSound(store);
      },
      options,
    );
  },
);

test("rows that were inserted in bulk are taken back with a batch that fails behind them", async () => {
  const storage = newStorage();
  const rows = Array.from({ length: 60 }, (_, at) => put(`row ${10 + at}`, "f".repeat(600)));
  await withStore(storage, async (store) => {
    await store.batch(rows);
    await store.close();
  });
  const many = Array.from({ length: 3000 }, (_, at) => put(`row 10 ${1000 + at}`, "new"));
  let isBroken = false;
  const onCall = ({ operation, path }: DiskCall) =>
    isBroken && operation === "readAt" && path.endsWith("pages.kvs")
      ? ({ type: "error", code: "DISK_IO" } as const)
      : undefined;
  const options = { store: { memoryBytes: 1 << 20 }, world: { disk: { onCall } } };

  await withStore(
    storage,
    async (store) => {
      await store.batch([...many.slice(0, 200), put("row 10", "long".repeat(2000))]);
      isBroken = true;
      const failing = store.batch([...many.slice(200), put("row 69", "new")]);
      await expect(failing).rejects.toEqual(codeIs("DISK_IO"));
      isBroken = false;
      await store.batch([put("row 69", "later")]);

      expect(Object.keys(await contentOf(store))).toHaveLength(260);
      await expectSound(store);
    },
    options,
  );
});

test("ascending rows go into a tree that is taller than the cache has frames to spare", () =>
  withStore(
    newStorage(),
    async (store) => {
      // Few of these keys share a prefix, so an interior page has room for only a few separators.
      const tall = Array.from({ length: 1500 }, (_, at) =>
        put(`${1000 + (at >> 3)}${"m".repeat(1000)}${at}`, "v".repeat(300)),
      );
      await store.batch(tall);

      await store.batch(Array.from({ length: 1000 }, (_, at) => put(`1100 ${1000 + at}`, "new")));

      expect(Object.keys(await contentOf(store))).toHaveLength(2500);
    },
    { store: { memoryBytes: 10 * 4096 }, world: { answers: "in-turn", turnsMax: 100_000 } },
  ));
