import { createRandom, sleep, writeFullyAt } from "@kvs/env/internal";
import { SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { BatchReader } from "../../src/base/batch-format.ts";
import { type Store, type StoreOptions, type Timestamp } from "../../src/index.ts";
import { bytes, contentOf, newStorage, put, text, withStore } from "../fixture.ts";
import { testProvider } from "../test-keys.ts";

const STREAMING = { commitStream: { holdBytes: 1 << 30 } };

function withStream<T>(
  storage: SimStorage,
  body: (store: Store) => Promise<T>,
  store: Partial<StoreOptions> = {},
): Promise<T> {
  const started = (opened: Store): Promise<T> =>
    opened.commitStream!.start().then(() => body(opened));
  return withStore(storage, started, { store: { ...STREAMING, ...store } });
}

/** What the commits after a timestamp have put, read in small pieces; or why the stream ends early. */
async function streamed(store: Store, after: Timestamp): Promise<Record<string, string> | string> {
  const content: Record<string, string> = {};
  for (let lastTs = after; ;) {
    const found = await store.commitStream!.after(lastTs, 3000);
    if (found.type !== "commits") return found.type;
    if (found.commits.length === 0) return content;
    for (const { timestamp, batch } of found.commits) {
      for (const row = new BatchReader().reset(batch); row.next();) {
        content[text(batch.subarray(row.keyFrom, row.keyTo))] = text(
          batch.subarray(row.valueFrom, row.valueTo),
        );
      }
      lastTs = timestamp;
    }
  }
}

async function write(store: Store, prefix: string, count: number): Promise<Timestamp> {
  const writing = Array.from({ length: count }, (_, at) =>
    store.batch([put(`${prefix}${at}`, "v".repeat(at * 37))]),
  );
  return (await Promise.all(writing)).at(-1)!.version;
}

test.each([
  ["plain", {}],
  [
    "encrypted and compressed",
    { encryption: { provider: testProvider() }, compression: { log: true } },
  ],
])(
  "the stream of a store that is %s has every commit, through checkpoints and a close",
  async (_, options) => {
    const storage = newStorage();
    const startTs = await withStream(
      storage,
      async (store) => {
        const { publishedTs } = store;
        await write(store, "a", 40);
        await store.checkpoint();
        await store.batch([put("long", "x".repeat(300_000))]);
        await store.close();
        return publishedTs;
      },
      options,
    );

    await withStream(
      storage,
      async (store) => {
        await write(store, "b", 10);
        expect(await streamed(store, startTs)).toEqual(await contentOf(store));
      },
      options,
    );
  },
);

test("after a power cut at any write, the stream has exactly the commits that the store has", async () => {
  const random = createRandom(1);
  const storage = newStorage();
  const images: SimStorage[] = [];
  let startTs: Timestamp | undefined;
  const onCall = ({ operation }: { readonly operation: string }): undefined => {
    if (startTs !== undefined && operation.startsWith("write"))
      images.push(storage.sampleCrashImage(random));
  };
  await withStore(
    storage,
    async (store) => {
      await store.commitStream!.start();
      startTs = store.publishedTs;
      for (const round of "ab") {
        await write(store, round, 5);
        await store.batch(
          Array.from({ length: 300 }, (_, at) => put(`${round} many ${at}`, "w".repeat(60))),
        );
        await store.checkpoint();
      }
    },
    { store: STREAMING, world: { disk: { onCall } } },
  );

  expect(images.length).toBeGreaterThan(15);
  for (const image of images.filter((_, at) => at % fixtureSize(3, 1) === 0)) {
    await withStream(image, async (store) => {
      expect(await streamed(store, startTs!)).toEqual(await contentOf(store));
      await write(store, "later", 2);
      expect(await streamed(store, startTs!)).toEqual(await contentOf(store));
    });
  }
});

test("a batch that fails half way is not in the stream", async () => {
  const storage = newStorage();
  await withStream(storage, async (store) => {
    await write(store, "a", 60);
    await store.close();
  });
  const state = { fails: false };
  const onCall = ({ operation, path }: { readonly operation: string; readonly path: string }) =>
    state.fails && operation.includes("ead") && path.endsWith("pages.kvs")
      ? ({ type: "error", code: "DISK_IO" } as const)
      : undefined;

  await withStore(
    storage,
    async (store) => {
      await store.commitStream!.start();
      const startTs = store.publishedTs;
      state.fails = true;
      await expect(store.batch([put("a1", "failed"), put("a59", "failed")])).rejects.toThrow(
        "DISK_IO",
      );
      state.fails = false;
      expect(await streamed(store, startTs)).toEqual({});

      await store.batch([put("b", "1")]);
      await store.batch([put("c", "2")]);

      expect(await streamed(store, startTs)).toEqual({ b: "1", c: "2" });
    },
    { store: STREAMING, world: { disk: { onCall } } },
  );
});

test("a new tree, a load and a time without the stream are gaps, and a foreign timestamp is named", async () => {
  const storage = newStorage();
  const beforePause = await withStream(storage, async (store) => {
    const first = await write(store, "a", 2);
    const tree = await store.openTree("other");
    const afterTree = store.publishedTs;
    expect(await streamed(store, first)).toBe("gone");
    const { version: afterLoad } = await store.load([{ key: bytes("k"), value: bytes("v") }], tree);
    const last = await write(store, "b", 1);
    expect(await streamed(store, afterTree)).toBe("gone");
    expect(await streamed(store, afterLoad)).toEqual({ b0: "" });
    return last;
  });
  const afterPause = await withStore(storage, (store) => write(store, "unseen", 1), {
    store: { commitStream: false },
  });

  await withStore(
    storage,
    async (store, { clock }) => {
      await store.commitStream!.start();
      expect(await streamed(store, beforePause)).toBe("gone");
      await sleep(clock, 1000);
      const last = await write(store, "c", 1);
      expect(await streamed(store, beforePause)).toBe("gone");
      expect(await streamed(store, afterPause)).toEqual({ c0: "" });
      expect(await streamed(store, last - 1)).toBe("diverged");
    },
    { store: STREAMING },
  );
});

test("a checkpoint drops what was released, and keeps the rest", () =>
  withStream(newStorage(), async (store) => {
    const stream = store.commitStream!;
    const startTs = store.publishedTs;
    const middleTs = await write(store, "a", 60);
    await streamed(store, startTs);
    await store.batch([put("b", "1")]);

    stream.release(middleTs);
    await store.checkpoint();

    expect(await streamed(store, startTs)).toBe("gone");
    expect(await streamed(store, middleTs)).toEqual({ b: "1" });
    stream.release(store.publishedTs);
    await store.compact();
    const { endLsn, headPosition } = store.stats().wal;
    expect(endLsn - headPosition).toBeLessThan(40_000);
  }));

test.each([
  ["its limit", 2 ** 40, 200_000],
  ["the disk's space", 3 << 20, 1 << 30],
])("without a reader the hold ends at %s, and no write fails", (_, totalBytes, holdBytes) =>
  withStream(
    new SimStorage({ random: createRandom(1), totalBytes }),
    async (store) => {
      const startTs = store.publishedTs;

      let longest = 0;
      for (let round = 0; round < 100; round++) {
        await store.batch([put("key", String(round).repeat(10_000))]);
        const { endLsn, headPosition } = store.stats().wal;
        longest = Math.max(longest, endLsn - headPosition);
      }

      expect(longest).toBeLessThan(Math.min(2 * holdBytes, totalBytes / 2));
      expect(await streamed(store, startTs)).toBe("gone");
    },
    { commitStream: { holdBytes }, checkpointLogBytes: 60_000 },
  ),
);

test("the hold also ends when the page file cannot grow", () =>
  withStore(
    new SimStorage({ random: createRandom(1), totalBytes: 16 << 20 }),
    async (store, { clock, disk }) => {
      await store.commitStream!.start();
      for (let at = 0; store.stats().wal.endLsn < 2_200_000; at++)
        await store.batch([put(`old ${at}`, "v".repeat(10_000))]);
      await store.checkpoint();
      // The log has room for the next batches, and another program takes the rest of the disk.
      const other = await disk.open("other", { create: true });
      await writeFullyAt(other, new Uint8Array((await disk.space(".")).freeBytes - 20_000), 0);
      await other.close();
      const value = "v".repeat(4096 * store.stats().freePages);

      await expect(store.batch([put("new", value)])).rejects.toMatchObject({ code: "DISK_FULL" });
      await sleep(clock, 1000);

      await expect(store.batch([put("new", value)])).resolves.toBeDefined();
    },
    { store: { ...STREAMING, segmentBytes: 1 << 20 } },
  ));

test("opens without the stream keep their commits for its reader, through checkpoints, a crash and a close", async () => {
  const storage = newStorage();
  const startTs = await withStream(storage, (store) => write(store, "a", 1));
  await withStore(storage, (store) => write(store, "b", 40).then(() => store.checkpoint()));
  await withStore(storage, (store) => write(store, "c", 40).then(() => store.close()));

  const content = await withStream(storage, (store) => streamed(store, startTs));

  expect(Object.keys(content)).toHaveLength(80);
});

test.each<[string, number, Partial<StoreOptions>]>([
  ["its commits exceed holdBytes", 20_000, {}],
  ["it is opened with `commitStream: false`", 1 << 30, { commitStream: false }],
  ["encryption is turned on", 1 << 30, { encryption: { provider: testProvider() } }],
])("a store without its reader stops keeping commits once %s", async (_, holdBytes, options) => {
  const storage = newStorage();
  const startTs = await withStream(storage, (store) => write(store, "a", 1), {
    commitStream: { holdBytes },
  });
  const fill = async (store: Store): Promise<void> => {
    await write(store, "b", 60);
    await store.checkpoint();
    await store.close();
  };

  await withStore(storage, fill, { store: options });

  const { encryption } = options;
  const later = { ...(encryption && { encryption }) };
  const stream = await withStore(storage, async (store) => store.commitStream, { store: later });
  expect(stream).toBeUndefined();
  expect(await withStream(storage, (store) => streamed(store, startTs), later)).toBe("gone");
});
