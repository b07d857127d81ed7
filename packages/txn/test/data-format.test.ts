import { newestFormat } from "@kvs/codec/internal";
import { noTestHooks } from "@kvs/env/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openWithTransactions } from "../src/transactions/opened-store.ts";
import { copyOf, restored } from "./copy-fixture.ts";
import { bytes, codeIs, contentOf, newStorage, put, text, withStore } from "./fixture.ts";

/** A format of data that this program does not know, and a program that does. */
const NEXT = newestFormat(noTestHooks) + 1;
const NEWER = { world: { hooks: { furtherFormats: 1, newStoreFormat: 24 } } };
const nothing = (): Promise<void> => Promise.resolve();

test("once its format is raised, a store opens only for programs that know it, also after a crash", async () => {
  const storage = newStorage();
  await withStore(
    storage,
    async (store) => {
      await store.batch([put("old", "value")]);
      expect(store.format).toBe(24);

      await store.raiseFormat(NEXT);
      await store.batch([put("new", "value")]);

      expect(store.format).toBe(NEXT);
    },
    NEWER,
  );

  const left = storage.worstCase();
  await expect(withStore(left, nothing)).rejects.toEqual(codeIs("PAGER_UNKNOWN_VERSION"));
  await withStore(
    left,
    async (store) => {
      expect(store.format).toBe(NEXT);
      expect(await contentOf(store)).toEqual({ new: "value", old: "value" });
      await store.checkpoint();
      expect(store.format).toBe(NEXT);
    },
    NEWER,
  );
  await expect(withStore(left, nothing)).rejects.toEqual(codeIs("PAGER_UNKNOWN_VERSION"));
});

test("a copy says which format it has: one that began before is given up", async () => {
  const copy = await withStore(
    newStorage(),
    async (store) => {
      await store.batch([put("key", "value")]);
      const begun = store.hotCopy()[Symbol.asyncIterator]();
      await begun.next();
      await store.raiseFormat(NEXT);
      const rest = { [Symbol.asyncIterator]: () => begun };
      await expect(copyOf(rest)).rejects.toEqual(codeIs("TXN_COPY_OUTDATED"));
      return copyOf(store.hotCopy());
    },
    NEWER,
  );

  const storage = await restored(copy);
  await expect(withStore(storage, nothing)).rejects.toEqual(codeIs("PAGER_UNKNOWN_VERSION"));
  await withStore(
    storage,
    async (store) => expect(text((await store.get(bytes("key")))!)).toBe("value"),
    NEWER,
  );
});

test("openStore raises an old store to the newest format, unless it only reads", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => store.close(), { world: { hooks: { newStoreFormat: 1 } } });

  const formats = await new InstantWorld(storage).run(async (environment) => {
    const found: number[] = [];
    for (const readOnly of [true, false]) {
      await using store = await openWithTransactions(environment, "store", { readOnly });
      found.push(store.format);
    }
    return found;
  });

  expect(formats).toEqual([1, 25]);
});
