import { type Environment, createRandom, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { type Store } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { newStorage } from "../fixture.ts";

const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 256 << 10 };
/** A program that cannot raise the format, as on a full disk. */
const FORMAT_24 = { furtherFormats: -1 };

async function withFolder<T>(
  storage: SimStorage,
  hooks: Partial<Environment["hooks"]>,
  body: (database: HostedDatabase, store: Store, environment: Environment) => Promise<T>,
): Promise<T> {
  try {
    return await new InstantWorld(storage, { hooks }).run(async (environment) => {
      const { engine, store } = await openEngine(environment, STORE);
      return body(engine.database("default"), store, environment);
    });
  } finally {
    storage.processDied();
  }
}

async function fill(database: HostedDatabase, name: string, count: number): Promise<void> {
  const documents = Array.from({ length: count }, (_, n) => ({ n, text: `${n}`.padEnd(300) }));
  await database.collection(name).createIndex({ text: 1 });
  await database.collection(name).insertMany(documents);
}

test("a drop frees a collection and its index with two commits", () =>
  withFolder(newStorage(), {}, async (database, store, { clock }) => {
    await fill(database, "things", 2500);
    const { dataBytes } = store.stats();
    let commitCount = 0;
    store.onBatch(() => void commitCount++);

    await database.collection("things").drop();
    await sleep(clock, 1000);

    expect(commitCount).toBe(2);
    expect(store.stats().dataBytes).toBeLessThan(dataBytes / 20);
    expect(await store.check()).toEqual([]);
  }));

/** Completes `action` while the store's `nth` read of a document is waiting, as for a slow disk. */
function duringDocumentRead(
  store: Store,
  nth: number,
  action: () => Promise<unknown>,
): { count: number } {
  const read = store.read.bind(store);
  const laterReads = { count: 0 };
  let documentCount = 0;
  vi.spyOn(store, "read").mockImplementation((key, options) => {
    const row = read(key, options);
    if (documentCount >= nth) laterReads.count++;
    const isDocument = !(row instanceof Promise) && (row?.value.length ?? 0) >= 300;
    return isDocument && ++documentCount === nth ? action().then(() => read(key, options)) : row;
  });
  return laterReads;
}

test("an expiry writes nothing to a collection that is dropped while it reads", () =>
  withFolder(newStorage(), {}, async (database, store, { clock }) => {
    const things = database.collection("things");
    const at = new Date(clock.wallMs());
    await things.createIndex({ at: 1 }, { expireAfterSeconds: 5 });
    await things.insertMany(Array.from({ length: 20 }, () => ({ at, text: "x".repeat(300) })));
    let commitCount = 0;
    store.onBatch(() => void commitCount++);
    duringDocumentRead(store, 5, () => things.drop());

    await sleep(clock, 120_000);

    expect(commitCount).toBe(2);
  }));

test("an insert stops evicting from a capped collection that is dropped while it reads", () =>
  withFolder(newStorage(), {}, async (database, store) => {
    const log = database.collection("log");
    await database.createCollection("log", { capped: true, size: 1 << 20, max: 500 });
    await log.insertMany(Array.from({ length: 500 }, () => ({ text: "x".repeat(300) })));
    const laterReads = duringDocumentRead(store, 1, () => log.drop());

    await log.insert({ text: "new" });

    expect(await log.count()).toBe(1);
    expect(laterReads.count).toBeGreaterThan(0);
    expect(laterReads.count).toBeLessThan(100);
  }));

test.each(["collection", "index"])("a full disk accepts the drop of the %s", (kind) => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 32 << 20 });
  return withFolder(storage, {}, async (database, store, { clock, disk }) => {
    const things = database.collection("things");
    await fill(database, "things", 500);
    const ballast = await disk.open("ballast", { create: true });
    await ballast.allocate(0, (await disk.space("data")).freeBytes);
    const fillFiles = async (): Promise<void> => {
      for (;;) await database.kv.put(`${store.publishedTs}`, "x".repeat(12_000));
    };
    await expect(fillFiles()).rejects.toThrow("DISK_FULL");
    const { dataBytes } = store.stats();

    expect(await (kind === "index" ? things.dropIndex("text_1") : things.drop())).toBe(true);
    await sleep(clock, 1000);

    expect(store.stats().dataBytes).toBeLessThan(dataBytes - 500 * 300);
  });
});

test("in format 24, freeing waits while builds and compaction go on, and format 25 catches up", async () => {
  const storage = newStorage();
  const waitingBytes = await withFolder(storage, FORMAT_24, async (database, store) => {
    await Promise.all([fill(database, "gone", 300), fill(database, "kept", 300)]);
    await database.collection("gone").drop();
    await database.collection("kept").dropIndex("text_1");
    await database.collection("kept").createIndex({ n: 1 });
    await database.compact();
    expect(store.format).toBe(24);
    return store.stats().dataBytes;
  });

  await withFolder(storage, {}, async (database, store) => {
    await database.compact();

    expect(store.stats().dataBytes).toBeLessThan(waitingBytes / 2);
    expect(await database.collection("kept").count({ n: { $gte: 0 } })).toBe(300);
  });
});
