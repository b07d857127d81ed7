import { expect, test } from "vitest";
import { type Entry, type ScanOptions, type Store, Transactions } from "../../src/index.ts";
import { bytes, del, newStorage, put, text, withStore } from "../fixture.ts";

const keyAt = (at: number): string => `key ${String(at).padStart(5, "0")}`;
const range = (from: number, to: number) => ({ gte: bytes(keyAt(from)), lt: bytes(keyAt(to)) });
const shown = (entries: readonly Entry[] | undefined): string[] | undefined =>
  entries?.map(({ key, value }) => `${text(key)}=${text(value)}`);

const sum = (sizes: number[]): number => sizes.reduce((all, size) => all + size, 0);

async function fill(store: Store, count: number): Promise<void> {
  await store.batch(Array.from({ length: count }, (_, at) => put(keyAt(at), String(at % 10))));
}

async function batchSizes(store: Store, options: ScanOptions): Promise<number[]> {
  const sizes: number[] = [];
  for await (const { count } of store.scanBatches(options)) sizes.push(count);
  return sizes;
}

test("the first entries of a range are those of its snapshot, unless one of them is long", async () => {
  await withStore(newStorage(), async (store) => {
    await fill(store, 9);
    const snapshot = store.snapshot();
    await store.batch([del(keyAt(2)), put(keyAt(3), "new"), put(keyAt(8), "x".repeat(5000))]);

    expect(shown(store.readFirst(range(2, 5), 9))).toEqual(["key 00003=new", "key 00004=4"]);
    expect(shown(store.readFirst(range(2, 5), 2, { snapshot }))).toEqual([
      "key 00002=2",
      "key 00003=3",
    ]);
    expect(store.readFirst(range(7, 9), 9)).toBeUndefined();
    snapshot.close();
  });
});

test("a transaction depends on a range as far as it was told of it", async () => {
  await withStore(newStorage(), async (store, environment) => {
    await fill(store, 9);
    const transactions = new Transactions(environment, { source: store, log: store.commitLog });
    const outcome = async (limit: number, written: string): Promise<unknown> => {
      const [reader, writer] = [transactions.begin(), transactions.begin()];
      expect(reader.readFirst(range(2, 5), limit)).toBeDefined();
      await writer.put(bytes(written), bytes("phantom"));
      await writer.commit();
      await reader.put(bytes(`${keyAt(2)}!`), bytes("own"));
      expect(reader.readFirst(range(2, 5), limit)).toBeUndefined();
      return reader.commit().then(
        () => "committed",
        ({ code }: { code: string }) => code,
      );
    };

    expect(await outcome(9, `${keyAt(4)}a`)).toBe("TXN_CONFLICT");
    expect(await outcome(2, keyAt(3))).toBe("TXN_CONFLICT");
    expect(await outcome(2, `${keyAt(3)}a`)).toBe("committed");
  });
});

test("a short range is counted, and a long one estimated", async () => {
  await withStore(newStorage(), async (store) => {
    await fill(store, 2000);

    expect(await store.estimateRows(range(100, 140))).toBe(40);
    expect(await store.estimateRows(range(7000, 8000))).toBe(0);
    expect(Math.abs((await store.estimateRows(range(300, 1800))) - 1500)).toBeLessThan(400);
  });
});

test.each([false, true])(
  "a scan leaves out what its test refuses, and its batches double; reverse: %s",
  (reverse) =>
    withStore(newStorage(), async (store) => {
      await fill(store, 200);
      const keeps = (page: Uint8Array, from: number): boolean => page[from] === "7".charCodeAt(0);

      const values: string[] = [];
      for await (const { value } of store.scan({ keeps, reverse, limit: 3 }))
        values.push(text(value));
      expect(values).toEqual(["7", "7", "7"]);
      expect(await batchSizes(store, { keeps, reverse, firstBatch: 2 })).toEqual([2, 4, 8, 6]);
    }),
);

test("a scan counts what it would give, at each snapshot, with versions and tombstones across leaves", () =>
  withStore(newStorage(), async (store) => {
    await fill(store, 600);
    const snapshots = [store.snapshot()];
    for (const step of [2, 3, 5, 7]) {
      const changed = Array.from({ length: 700 / step }, (_, at) => keyAt(at * step));
      await store.batch(changed.map((key) => (step === 3 ? del(key) : put(key, "x".repeat(90)))));
      snapshots.push(store.snapshot());
    }

    for (const snapshot of snapshots) {
      const options = { ...range(13, 655), snapshot };
      let [offers, counted] = [0, 0];
      const counts = (entries: number): boolean => {
        if (++offers % 3 === 0) return false;
        counted += entries;
        return true;
      };
      const given = sum(await batchSizes(store, { ...options, counts }));

      expect(counted).toBeGreaterThan(given);
      expect(counted + given).toBe(sum(await batchSizes(store, options)));
    }
  }));

test("a short read brings in pages that the system has in its memory, without waiting", async () => {
  const world = { disk: { plan: { inMemory: 1 } } };
  const readEach = async (store: Store): Promise<void> => {
    await fill(store, 3000);
    await store.checkpoint();

    for (let at = 0; at < 3000; at += 250) {
      expect(store.read(bytes(keyAt(at)))).toMatchObject({ value: bytes("0") });
      expect(store.readFirst(range(2990 - at, 3000 - at), 20)).toHaveLength(10);
    }
  };

  await withStore(newStorage(), readEach, { world });
});
