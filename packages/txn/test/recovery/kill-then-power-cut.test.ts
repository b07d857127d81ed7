import { createRandom } from "@kvs/env";
import { type DiskCall, type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type StoreOptions } from "../../src/index.ts";
import { copyOf, restoreInto } from "../copy-fixture.ts";
import { contentOf, newStorage, put, withStore } from "../fixture.ts";
import { SEALED } from "../sealed-fixture.ts";

/** Notes the disk as a process leaves it that is killed just before it syncs the store's directory. */
function killer(storage: SimStorage, left: SimStorage[]): (call: DiskCall) => undefined {
  return ({ operation, path }) => {
    if (operation === "syncDirectory" && path === "store") left.push(storage.clone());
  };
}

/** The next process answers a write; then the power is cut. */
async function expectKept(storage: SimStorage, options: Partial<StoreOptions>): Promise<void> {
  await withStore(storage, (store) => store.batch([put("after", "2")]), { store: options });
  const last = { store: options, world: { random: createRandom(5) } }; // it must not draw the same key again
  const content = await withStore(storage.worstCase(), (store) => contentOf(store), last);
  expect(content).toEqual({ before: "1", after: "2" });
}

test("a key that a killed rotation has just added is durable before it seals anything", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => store.batch([put("before", "1")]), { store: SEALED });
  const left: SimStorage[] = [];
  const world = { disk: { onCall: killer(storage, left) } };
  await withStore(storage, (store) => store.rotateKeys(), { store: SEALED, world });

  expect(left.length).toBeGreaterThan(0);
  for (const image of left) await expectKept(image, SEALED);
});

test("the first key of a plain store is durable before it seals anything, also after a kill", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => store.batch([put("before", "1")]));
  const left: SimStorage[] = [];
  const world = { disk: { onCall: killer(storage, left) } };
  await withStore(storage, () => Promise.resolve(), { store: SEALED, world });

  expect(left.length).toBeGreaterThan(0);
  for (const image of left) await expectKept(image, SEALED);
});

test("a restore that was killed at its last step leaves a store that keeps answered writes", async () => {
  const copy = await withStore(newStorage(), async (store) => {
    await store.batch([put("before", "1")]);
    return copyOf(store.hotCopy());
  });
  const storage = newStorage(2);
  const left: SimStorage[] = [];
  await restoreInto(storage, copy, { disk: { onCall: killer(storage, left) } });

  await expectKept(left.at(-1)!, {});
});
