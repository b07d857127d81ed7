import { type Environment, createRandom } from "@kvs/env";
import { Pager } from "@kvs/pager";
import { type DiskCall, type DiskVerdict, InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { KeyRing, type Store, type StoreOptions } from "../../src/index.ts";
import { storePaths } from "../../src/base/store-files.ts";
import { copyOf, restoreInto } from "../copy-fixture.ts";
import { SMALL, codeIs, contentOf, del, newStorage, put, text, withStore } from "../fixture.ts";
import { CANARY, SEALED, sing } from "../sealed-fixture.ts";

const CRASH_MODES = ["worst-case", "keep-all", "subset", "torn"] as const;
const PAGES = storePaths(SMALL.path).pages;

interface PlainStore {
  readonly storage: SimStorage;
  readonly content: Record<string, string>;
}

/** A store with plain text in used pages, free pages, its log and its spare segments. */
async function plainStore(
  ending: "close" | "kill",
  options: Partial<StoreOptions> = {},
): Promise<PlainStore> {
  const storage = newStorage();
  const fill = async (store: Store): Promise<Record<string, string>> => {
    await store.commitStream?.start();
    await store.batch([put("large", CANARY.repeat(6000))]);
    await sing(store, 12);
    await store.checkpoint();
    await store.batch([del("large")]);
    await store.batch([put("large", "small")]);
    await store.checkpoint();
    await store.batch([put("last", CANARY)]);
    expect(store.stats().freePages).toBeGreaterThan(16);
    const content = await contentOf(store);
    if (ending === "close") await store.close();
    return content;
  };
  return { storage, content: await withStore(storage, fill, { store: options }) };
}

function filesWithPlainText(storage: SimStorage): string[] {
  return storage
    .files()
    .filter((path) => text(storage.readFile(path)).includes(CANARY.slice(0, 8)));
}

async function expectEncrypted({ storage, content }: PlainStore): Promise<void> {
  expect(await withStore(storage, (store) => contentOf(store), { store: SEALED })).toEqual(content);
  expect(filesWithPlainText(storage.worstCase())).toEqual([]);
}

/** Changes the key ring alone, as release 0.2.0 would have left it. */
async function changeRing(
  storage: SimStorage,
  change: (ring: KeyRing) => Promise<unknown>,
): Promise<void> {
  const world = new InstantWorld(storage);
  await world.run(async (environment: Environment) => {
    const { storeId } = (await Pager.readHeader(environment, PAGES))!;
    const options = { directory: SMALL.path, provider: SEALED.encryption.provider, storeId };
    await change(
      (await KeyRing.open(environment, options)) ?? (await KeyRing.create(environment, options)),
    );
  });
  storage.processDied(world.environment.disk);
}

/** Opens the store with its key, and returns the number of calls that wrote to the page file. */
async function countPageWrites(
  storage: SimStorage,
  options: Partial<StoreOptions> = {},
): Promise<number> {
  let count = 0;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (path === PAGES && operation === "writeAt") count++;
  };
  await withStore(storage, () => Promise.resolve(), {
    store: { ...SEALED, ...options },
    world: { disk: { onCall } },
  });
  return count;
}

test.each(["close", "kill"] as const)(
  "after a %s, a crash at any disk call of the first open with a key loses nothing, and the next open leaves no plain text",
  async (ending) => {
    const { storage, content } = await plainStore(ending);
    expect(filesWithPlainText(storage).length).toBeGreaterThan(1);
    const images: SimStorage[] = [];
    const onCall = ({ operation }: DiskCall): undefined => {
      if (operation.startsWith("read")) return;
      const at = images.length;
      images.push(storage.sampleCrashImage(createRandom(at), CRASH_MODES[at % CRASH_MODES.length]));
    };

    await withStore(storage, () => Promise.resolve(), {
      store: SEALED,
      world: { disk: { onCall } },
    });

    expect(filesWithPlainText(storage.worstCase())).toEqual([]);
    expect(images.length).toBeGreaterThan(100);
    // The stride shares no factor with the number of crash modes.
    for (const image of images.filter((_, at) => at % fixtureSize(7, 1) === 0))
      await expectEncrypted({ storage: image, content });
  },
);

test("a full disk at any call of the first open with a key either fails that open or leaves no plain text", async () => {
  const { storage: plain, content } = await plainStore("close");
  let failures = 0;
  for (let fullFrom = 0, isReached = true; isReached; fullFrom += 3) {
    const storage = plain.clone();
    let count = 0;
    const onCall = ({ operation }: DiskCall): DiskVerdict | undefined => {
      const needsSpace = operation === "allocate" || operation === "writeAt";
      return needsSpace && count++ >= fullFrom ? { type: "error", code: "DISK_FULL" } : undefined;
    };

    await withStore(storage, () => Promise.resolve(), {
      store: SEALED,
      world: { disk: { onCall } },
    }).then(
      () => expect(filesWithPlainText(storage)).toEqual([]),
      (error: unknown) => {
        expect(error).toMatchObject({ code: expect.stringContaining("DISK_FULL") });
        failures++;
      },
    );

    await expectEncrypted({ storage, content });
    isReached = count > fullFrom;
  }
  expect(failures).toBeGreaterThan(5);
});

test("a store that has a key ring but unencrypted data is encrypted by the next open", async () => {
  const plain = await plainStore("close");

  await changeRing(plain.storage, () => Promise.resolve());

  await expectEncrypted(plain);
});

test("a temporary file that a crash has left is removed by the first open with a key", async () => {
  const plain = await plainStore("kill");

  plain.storage.writeFile(`${SMALL.path}/temporary-1-2`, new TextEncoder().encode(CANARY));

  await expectEncrypted(plain);
});

test("plain text in the free pages and the log of a store that release 0.2.0 rotated is erased once", async () => {
  const plain = await plainStore("close");
  const { storage } = plain;
  const rotate = async (store: Store): Promise<void> => {
    await store.rotateKeys();
    await store.close();
  };
  await withStore(storage, rotate, { store: SEALED });
  const usualWrites = await countPageWrites(storage.clone());
  const remains = new TextEncoder().encode(CANARY);
  for (const path of [PAGES, storage.files().findLast((each) => each.endsWith(".wal"))!]) {
    storage.overwrite(path, storage.readFile(path).length - 100, remains);
  }
  storage.removeFile(`${SMALL.path}/log/encrypted`);
  expect(filesWithPlainText(storage)).toHaveLength(2);

  await expectEncrypted(plain);

  expect(await countPageWrites(storage)).toBeLessThanOrEqual(usualWrites);
});

test("the log that is kept for a commit stream is removed, and the stream reports the gap", async () => {
  const commitStream = { holdBytes: 1 << 30 };
  const { storage } = await plainStore("close", { commitStream });
  const commit = async (store: Store): Promise<number> => {
    await store.commitStream!.start();
    const before = store.publishedTs;
    await store.batch([put("unread", CANARY)]);
    expect((await store.commitStream!.after(before, 1)).type).toBe("commits");
    return before;
  };
  const readTs = await withStore(storage, commit, { store: { commitStream } });

  const found = await withStore(storage, (store) => store.commitStream!.after(readTs, 1), {
    store: { ...SEALED, commitStream },
  });

  expect(found).toEqual({ type: "gone" });
  expect(filesWithPlainText(storage)).toEqual([]);
});

test("an unencrypted copy that is restored and opened with a key has no plain text, nor has its own copy", async () => {
  const { storage, content } = await plainStore("kill");
  const restored = newStorage(2);
  await restoreInto(restored, await withStore(storage, (store) => copyOf(store.hotCopy())));

  await expectEncrypted({ storage: restored, content });

  const copy = await withStore(restored, (store) => copyOf(store.hotCopy()), { store: SEALED });
  expect(text(copy)).not.toContain(CANARY);
});

test("a damaged page makes the first open with a key fail, and the store can still be read", async () => {
  const { storage } = await plainStore("close");
  const offset = text(storage.readFile(PAGES)).indexOf("small");
  storage.flipBit(PAGES, offset * 8);

  const opening = withStore(storage, () => Promise.resolve(), { store: SEALED });

  await expect(opening).rejects.toThrow(codeIs("TXN_DAMAGED_STORE"));
  const options = { store: { ...SEALED, readOnly: true }, isDamaged: true };
  expect(await withStore(storage, (store) => Promise.resolve(store.keys().length), options)).toBe(
    1,
  );
});
