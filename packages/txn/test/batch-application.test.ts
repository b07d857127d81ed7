import { createRandom, pick } from "@kvs/env";
import { type DiskCall } from "@kvs/sim";
import { expect, test } from "vitest";
import {
  bytes,
  codeIs,
  contentOf,
  del,
  encodedAsIs,
  newStorage,
  put,
  withStore,
} from "./fixture.ts";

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
        for (let round = 0; round < 40; round++) {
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

test("the leaves of a batch that failed are not those of the next", async () => {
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
