import { createRandom, sleep } from "@kvs/env";
import { BITMAP_BITS, PAGE_BYTES } from "@kvs/pager/internal";
import { type DiskCall, type DiskVerdict, SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Store, type StoreOptions } from "../../src/index.ts";
import { copyOf, restored } from "../copy-fixture.ts";
import { bytes, contentOf, newStorage, put, text, withStore } from "../fixture.ts";
import { SEALED } from "../sealed-fixture.ts";

interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const PAGES = "store/pages.kvs";
/** Some 150 pages: several extents of leaves, and long values between them. */
const ROWS: readonly Row[] = Array.from({ length: 480 }, (_, at) => ({
  key: bytes(`row ${String(at).padStart(5, "0")}`),
  value: bytes(`value ${at}`.padEnd(at % 60 === 7 ? 9000 : 900, ".")),
}));
const CONTENT = Object.fromEntries(ROWS.map(({ key, value }) => [text(key), text(value)]));
const ROWS_BYTES = ROWS.reduce((sum, { value }) => sum + value.length, 0);

/** The rows, with a pause before the last ones: the file is being extended then. */
async function* rowsWith(pause: () => Promise<unknown>): AsyncGenerator<Row> {
  yield* ROWS.slice(0, -20);
  await pause();
  yield* ROWS.slice(-20);
}

async function expectContent(storage: SimStorage, content = CONTENT): Promise<void> {
  expect(await withStore(storage, (store) => contentOf(store))).toEqual(content);
}

async function loggedByLoad(storage: SimStorage, store: Partial<StoreOptions>): Promise<number> {
  const load = async (opened: Store): Promise<number> => {
    const before = opened.stats().wal.endLsn;
    await opened.load(ROWS);
    return opened.stats().wal.endLsn - before;
  };
  return withStore(storage, load, { store });
}

test("a load that makes the file longer logs little, and is durable at its answer", async () => {
  const storage = newStorage();

  const logged = await loggedByLoad(storage, {});

  expect(logged).toBeLessThan(ROWS_BYTES / 4);
  await expectContent(storage.worstCase());
});

test("a load into a store with an archive of its log logs every page", async () => {
  const archive = { seal: () => Promise.resolve() };

  expect(await loggedByLoad(newStorage(), { archive })).toBeGreaterThan(ROWS_BYTES);
});

test("the first change of a page that was not logged mends a torn write of it", async () => {
  const storage = newStorage();
  await withStore(storage, async (store) => {
    await store.load(ROWS);
    await store.batch([put("row 00400", "changed")]);
  });
  const image = storage.worstCase();
  const at = Buffer.from(image.readFile(PAGES)).indexOf("value 400.");

  image.zeroSector(PAGES, Math.floor(at / 512));

  await expectContent(image, { ...CONTENT, "row 00400": "changed" });
});

test("redo lays nothing over a load into pages that the life before had used and freed", async () => {
  const storage = newStorage();
  const store = { archive: { seal: () => Promise.resolve() } };
  const refused = [...ROWS.map(({ key }) => ({ key, value: new Uint8Array(900) })), ROWS[0]!];
  await withStore(
    storage,
    async (opened) => {
      await expect(opened.load(refused)).rejects.toThrow("not greater");
      await opened.openTree("so that the log is durable");
    },
    { store },
  );
  let isRefusing = true;
  const onCall = (call: DiskCall): DiskVerdict | undefined =>
    isRefusing ? refuseHeaders(call) : undefined;

  await withStore(
    storage,
    async (opened) => {
      await expect(opened.checkpoint()).rejects.toMatchObject({ code: "DISK_FULL" });
      isRefusing = false;
      await opened.load(ROWS);
    },
    { world: { disk: { onCall } } },
  );

  await expectContent(storage.worstCase());
});

/** So that no checkpoint comes into force. */
function refuseHeaders({ operation, path, position }: DiskCall): DiskVerdict | undefined {
  const isHeader = operation === "writeAt" && path === PAGES && position! < 2 * PAGE_BYTES;
  return isHeader ? { type: "error", code: "DISK_FULL" } : undefined;
}

test("a copy that has read its last page when a load commits has the load's pages", async () => {
  const storage = newStorage();
  const hasReadAll = Promise.withResolvers<void>();
  let isCopying = false;
  let closes = 0;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined => {
    // A copy opens the file for its header, and then for its pages.
    if (!isCopying || operation !== "close" || path !== PAGES || ++closes !== 2) return undefined;
    hasReadAll.resolve();
    return { type: "delay", micros: 10e6 };
  };

  const copy = await withStore(
    storage,
    async (store) => {
      let copying: Promise<Uint8Array> | undefined;
      const beginCopy = (): Promise<void> => {
        isCopying = true;
        copying = copyOf(store.hotCopy());
        return hasReadAll.promise;
      };
      await store.load(rowsWith(beginCopy));
      return copying!;
    },
    { world: { disk: { onCall } } },
  );

  await expectContent(await restored(copy));
});

test("a rotation keeps the old key until it has rewritten the pages of a load under way", async () => {
  const storage = newStorage();
  const store = { ...SEALED, memoryBytes: 64 * PAGE_BYTES };
  const tree = await withStore(
    storage,
    async (opened, { clock }) => {
      // Every page of the file is changed now, so the rotation has no rewrite that would wait for the load.
      await opened.batch([put("a", "b")]);
      const loaded = await opened.openTree("loaded");
      let rotating: ReturnType<Store["rotateKeys"]> | undefined;
      const beginRotation = (): Promise<void> => {
        rotating = opened.rotateKeys();
        return sleep(clock, 10_000);
      };

      await opened.load(rowsWith(beginRotation), loaded);

      expect(await rotating).toMatchObject({ kept: [] });
      return loaded;
    },
    { store },
  );
  const read = (opened: Store): Promise<unknown> => contentOf(opened, { tree });
  expect(await withStore(storage.worstCase(), read, { store })).toEqual(CONTENT);
});

test("a load that fills the disk gives the space back at once", async () => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 700_000 });
  await withStore(storage, async (store) => {
    const { pageCount } = store.stats();

    await expect(store.load(ROWS)).rejects.toMatchObject({ code: "DISK_FULL", outcome: "none" });

    expect(storage.readFile(PAGES)).toHaveLength(pageCount * PAGE_BYTES);
    expect(await store.load(ROWS.slice(0, 100))).toMatchObject({ count: 100 });
  });
});

test("a load extends the file into a region that is yet to begin", async () => {
  const storage = newStorage();
  const value = new Uint8Array(1 << 20).fill(7);
  const rows = ROWS.slice(0, 126).map(({ key }) => ({ key, value }));
  const options = { store: { memoryBytes: 4 << 20, segmentBytes: 1 << 20 }, isDamaged: true };
  await withStore(storage, (store) => store.load(rows), options);

  await withStore(
    storage.worstCase(),
    async (store) => {
      expect(store.stats().pageCount).toBeGreaterThan(BITMAP_BITS);
      expect(await store.check()).toEqual([]);
    },
    options,
  );
});
