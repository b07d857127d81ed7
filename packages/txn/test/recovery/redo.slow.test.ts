import { type Environment, MemoryBudget, createRandom, isKvsError } from "@kvs/env";
import { type DiskCall, type DiskVerdict, InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { beforeAll, expect, test } from "vitest";

import { Store } from "../../src/index.ts";
import { SMALL, contentOf, expectSound, newStorage, put, withStore } from "../fixture.ts";

const KEYS = 1500;
/** More than twice as many frames as the store has pages, and far fewer. */
const LARGE_CACHE = 1024;
const SMALL_CACHE = 64;
const OPTIONS = { ...SMALL, segmentBytes: 1 << 20 };
const NO_LOANS = ["txn.small-redo-window"];
const LOANS = [...NO_LOANS, "txn.small-redo-window-borrows"];

let crashed: SimStorage;
let content: Record<string, string>;

/** Random puts over all pages, none of which has reached the page file. */
beforeAll(async () => {
  const storage = newStorage();
  const random = createRandom(1);
  const valueOf = (): string => `${random.nextUint32()}`.padEnd(300, "v");
  const body = async (store: Store): Promise<void> => {
    await store.batch(Array.from({ length: KEYS }, (_, at) => put(`key ${at}`, valueOf())));
    await store.checkpoint();
    for (let round = 0; round < 100; round++) {
      await store.batch(
        Array.from({ length: 10 }, () => put(`key ${random.below(KEYS)}`, valueOf())),
      );
    }
    content = await contentOf(store);
  };
  await withStore(storage, body, { store: { ...OPTIONS, memoryBytes: LARGE_CACHE * 4096 } });
  crashed = storage;
});

interface Recovery {
  readonly frames: number;
  readonly sites?: readonly string[];
  readonly memory?: MemoryBudget;
  readonly onPageWrite?: () => DiskVerdict | undefined;
}

/** Recovers a copy of the crashed store, checks its content, and returns how many writes redo made to the page file. */
async function recover({ frames, sites = [], memory, onPageWrite }: Recovery): Promise<number> {
  let writes = 0;
  let isRedone = false;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined => {
    if (isRedone || !path.endsWith("pages.kvs") || !/write/i.test(operation)) return undefined;
    writes++;
    return onPageWrite?.();
  };
  const hooks = { buggify: (site: string) => sites.includes(site) };
  const world = new InstantWorld(crashed.clone(), { disk: { onCall }, hooks });
  await world.run(async (plain) => {
    const environment: Environment = memory === undefined ? plain : { ...plain, memory };
    const store = await Store.open(environment, {
      ...OPTIONS,
      memoryBytes: frames * 4096,
      onProgress: ({ phase, doneBytes, totalBytes }) => {
        isRedone ||= phase === "redo" && doneBytes === totalBytes;
      },
    });
    expect(memory?.usedBytes ?? 0).toBe(0);
    expect(await contentOf(store)).toEqual(content);
    await expectSound(store);
    await store.close();
  });
  return writes;
}

test("redo writes no page if the cache holds all that the log changes", async () => {
  expect(await recover({ frames: LARGE_CACHE })).toBe(0);
});

test("redo writes less with the memory that it borrows from the cache and from requests", async () => {
  const memory = new MemoryBudget(8 << 20);

  const alone = await recover({ frames: SMALL_CACHE, sites: NO_LOANS });
  const withCache = await recover({ frames: SMALL_CACHE, sites: LOANS });
  const withBoth = await recover({ frames: SMALL_CACHE, sites: LOANS, memory });

  expect(withCache).toBeLessThan(alone);
  expect(withBoth).toBeLessThan(withCache);
});

test("redo borrows at most half of the free request memory, and returns it if a write fails", async () => {
  const memory = new MemoryBudget(200_000);
  let usedBytes = 0;
  const onPageWrite = (): DiskVerdict => {
    usedBytes = memory.usedBytes;
    return { type: "error", code: "DISK_IO" };
  };

  const failed = recover({ frames: SMALL_CACHE, sites: LOANS, memory, onPageWrite });

  await expect(failed).rejects.toSatisfy((error) => isKvsError(error, "PAGER_WRITE_FAILED"));
  expect([usedBytes, memory.usedBytes]).toEqual([100_000, 0]);
});
