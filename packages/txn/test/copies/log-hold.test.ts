import { sleep } from "@kvs/env";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test } from "vitest";
import { type Store } from "../../src/index.ts";
import { copyOf, restored } from "../copy-fixture.ts";
import { contentOf, newStorage, put, withStore } from "../fixture.ts";

/** Where the log writes into a segment before it removes it. */
const MARK_OFFSET = 52;

async function fill(store: Store): Promise<void> {
  for (let at = 0; at < 60; at++) await store.batch([put(`row ${at}`, "f".repeat(900))]);
}

/** Makes a copy, which pauses for `between` after its first piece, and checks that it restores. */
async function expectWholeCopy(store: Store, between: () => Promise<unknown>): Promise<void> {
  async function* paused(): AsyncGenerator<Uint8Array> {
    let count = 0;
    for await (const piece of store.hotCopy()) {
      yield piece;
      if (count++ === 0) await between();
    }
  }
  const storage = await restored(await copyOf(paused()));

  expect(await withStore(storage, (copy) => contentOf(copy))).toEqual(await contentOf(store));
}

test("a copy keeps the log that a full disk has prevented a checkpoint from removing", async () => {
  let isFull = false;
  const onCall = ({ operation, position }: DiskCall): DiskVerdict | undefined =>
    isFull && operation === "writeDurableAt" && position === MARK_OFFSET
      ? { type: "error", code: "DISK_FULL" }
      : undefined;
  await withStore(
    newStorage(),
    async (store) => {
      await store.checkpoint();
      await fill(store);
      isFull = true;
      await expect(store.checkpoint()).rejects.toMatchObject({ code: "WAL_DISK_FULL" });
      isFull = false;

      await expectWholeCopy(store, () => store.checkpoint());
    },
    { world: { disk: { onCall } } },
  );
});

test("a copy keeps the log that a slow archive has prevented a checkpoint from removing", async () => {
  const archived = Promise.withResolvers<void>();
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store);
      await store.checkpoint();

      await expectWholeCopy(store, () => {
        archived.resolve();
        return sleep(clock, 1000);
      });
    },
    { store: { archive: { seal: () => archived.promise } } },
  );
});

test("the log is removed when the last of two copies has ended", () =>
  withStore(newStorage(), async (store) => {
    const copies = [store.hotCopy(), store.hotCopy()].map((copy) => copy[Symbol.asyncIterator]());
    for (const copy of copies) await copy.next();
    const { headPosition } = store.stats().wal;
    await fill(store);
    const hasMoved: boolean[] = [];

    for (const copy of copies) {
      await copy.return();
      await store.checkpoint();
      hasMoved.push(store.stats().wal.headPosition > headPosition);
    }

    expect(hasMoved).toEqual([false, true]);
  }));
