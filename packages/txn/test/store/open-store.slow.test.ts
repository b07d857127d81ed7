import { isKvsError, parentOf } from "@kvs/env/internal";
import { type DiskCall, InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { contentOf, expectSound, newStorage, put, withStore } from "../fixture.ts";

/** Fails the call of this number with an error of the disk, once. */
function failing(
  index: number,
): (call: DiskCall) => { type: "error"; code: "DISK_IO" } | undefined {
  return (call) => (call.index === index ? { type: "error", code: "DISK_IO" } : undefined);
}

test("making a store may fail at any disk call; the next open makes or recovers it", async () => {
  let calls = 0;
  const onCall = (): undefined => void calls++;
  await withStore(newStorage(), () => Promise.resolve(), { world: { disk: { onCall } } });

  let failures = 0;
  for (let index = 0; index < calls; index++) {
    const storage = newStorage();
    const world = { disk: { onCall: failing(index) } };
    try {
      await withStore(storage, () => Promise.resolve(), { world });
    } catch (error) {
      expect(isKvsError(error), String(error)).toBe(true);
      failures++;
    }
    await withStore(storage, async (store) => {
      await store.batch([put("key", "value")]);
      expect(await contentOf(store)).toEqual({ key: "value" });
      await expectSound(store);
    });
  }
  expect(failures).toBeGreaterThan(10);
});

test.each([
  ["fails", { type: "error", code: "DISK_IO" }],
  ["is killed", { type: "halt" }],
] as const)(
  "if making a store %s at a sync, what the next process writes survives a power cut",
  async (_, verdict) => {
    let syncs = 0;
    const count = ({ operation }: DiskCall): undefined =>
      void (operation === "datasync" && syncs++);
    await withStore(newStorage(), () => Promise.resolve(), { world: { disk: { onCall: count } } });

    expect(syncs).toBeGreaterThan(4);
    for (let failed = 0; failed < syncs; failed++) {
      const storage = newStorage(failed);
      let seen = 0;
      const onCall = ({ operation }: DiskCall) =>
        operation === "datasync" && seen++ === failed ? verdict : undefined;
      await withStore(storage, () => Promise.resolve(), { world: { disk: { onCall } } }).catch(
        () => undefined,
      );

      const image = await withStore(storage, async (store) => {
        await store.batch([put("key", "value")]);
        return storage.worstCase();
      });

      expect(await withStore(image, (store) => contentOf(store))).toEqual({ key: "value" });
    }
  },
);

test("a power cut takes no directory away that was made for a store, however deep", async () => {
  const storage = newStorage();
  const store = { path: "one/two/store" };
  await withStore(storage, (opened) => opened.batch([put("key", "value")]), { store });
  storage.crash("worst-case");

  await withStore(
    storage,
    async (opened) => expect(await contentOf(opened)).toEqual({ key: "value" }),
    { store },
  );
});

test("a creation that starts over, since it cannot read its newer header, may fail at any call", async () => {
  const isHeader = ({ path, position }: DiskCall): boolean =>
    path.endsWith("pages.kvs") && position! < 8192;
  const open = (storage: SimStorage, onCall: (call: DiskCall) => boolean): Promise<boolean> => {
    const verdict = (call: DiskCall) =>
      onCall(call) ? ({ type: "error", code: "DISK_IO" } as const) : undefined;
    const opened = withStore(storage, () => Promise.resolve(true), {
      world: { disk: { onCall: verdict } },
    });
    return opened.catch(() => false);
  };

  for (let last = 0, isOpen = false; !isOpen; last++) {
    const storage = newStorage();
    // Only the first copy of the header names a catalog.
    const onCall = (call: DiskCall) =>
      isHeader(call) && call.operation.startsWith("write") && call.position! > 0
        ? ({ type: "halt" } as const)
        : undefined;
    await withStore(storage, () => Promise.resolve(), { world: { disk: { onCall } } }).catch(
      () => undefined,
    );
    storage.crash("worst-case");
    let reads = 0;
    isOpen = await open(
      storage,
      (call) => call.index >= last || (isHeader(call) && call.position === 0 && reads++ === 0),
    );

    await withStore(storage, async (store) => {
      await store.batch([put("key", "value")]);
      await expectSound(store);
    });
  }
});

test.each(["store/log/app.log", "store/log", "store/keys/id.pub"])(
  "a folder that has %s and no store is refused as foreign, and keeps that file",
  async (path) => {
    const storage = newStorage();
    await new InstantWorld(storage).run(async ({ disk }) => {
      await disk.makeDirectory(parentOf(path));
      await (await disk.open(path, { create: true })).close();
    });

    await expect(withStore(storage, () => Promise.resolve())).rejects.toMatchObject({
      code: "DISK_EXISTS",
      message: expect.stringContaining("give the database a folder of its own"),
    });

    expect(storage.files().filter((file) => !file.endsWith("lock"))).toEqual([
      expect.stringContaining(path),
    ]);
  },
);
