/** The first open of a folder of format 1, with crashes and a full disk at each disk call. */
import { type Environment, createRandom, isKvsError } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { type DiskCall, type DiskVerdict, InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

const STORE = { path: "data", memoryBytes: 64 * 4096, segmentBytes: 256 << 10 };
const FIRST_RELEASE = { furtherFormats: -24 };
const FULL: DiskVerdict = { type: "error", code: "DISK_FULL" };
const VALUE = "x".repeat(1400);

interface Process {
  readonly hooks?: Partial<Environment["hooks"]>;
  readonly onCall?: (call: DiskCall) => DiskVerdict | undefined;
}

/** Runs a body as a process of its own, which is killed when the body is done. */
async function inProcess<T>(
  storage: SimStorage,
  { hooks = {}, onCall = () => undefined }: Process,
  body: (environment: Environment) => Promise<T>,
): Promise<T> {
  try {
    return await new InstantWorld(storage, { hooks, disk: { onCall } }).run(body);
  } finally {
    storage.processDied();
  }
}

function withFolder<T>(
  storage: SimStorage,
  process: Process,
  body: (database: HostedDatabase, store: Store) => Promise<T>,
): Promise<T> {
  return inProcess(storage, process, async (environment) => {
    const opened = await openEngine(environment, STORE);
    const database = opened.engine.database("default", () => opened.close());
    return body(database, opened.store);
  });
}

async function oldFolder(end: "closed" | "killed", count = 3): Promise<SimStorage> {
  const storage = newStorage();
  await withFolder(storage, { hooks: FIRST_RELEASE }, async (database) => {
    for (let key = 0; key < count; key++) await database.kv.put(`${key}`, VALUE);
    if (end === "closed") await database.close();
  });
  return storage;
}

/** Whether the first release opens the folder. If it does, it finds an old value and nothing newer. */
function opensInFirstRelease(storage: SimStorage): Promise<boolean> {
  const opening = withFolder(storage.clone(), { hooks: FIRST_RELEASE }, async ({ kv }) => {
    expect([await kv.get("1"), await kv.get("new")]).toEqual([VALUE, undefined]);
    return true;
  });
  return opening.catch((error: unknown) => {
    if (!isKvsError(error, "PAGER_UNKNOWN_VERSION")) throw error;
    return false;
  });
}

test("a new folder has format 25", async () => {
  expect(await withFolder(newStorage(), {}, async (_, store) => store.format)).toBe(25);
});

test.each(["closed", "killed"] as const)(
  "a power cut at any disk call of the first open loses nothing of a folder that was %s",
  async (end) => {
    const storage = await oldFolder(end);
    const random = createRandom(2);
    const images: SimStorage[] = [];
    const onCall = (): undefined =>
      void images.push(storage.worstCase(), storage.sampleCrashImage(random));
    await withFolder(storage, { onCall }, ({ kv }) => kv.put("new", 1));

    const outcomes = new Set<boolean>();
    for (const image of images.filter((_, at) => at % fixtureSize(5, 1) === 0)) {
      outcomes.add(await opensInFirstRelease(image));
      await withFolder(image, {}, async ({ kv }, store) => {
        expect([store.format, await kv.get("2"), await store.check()]).toEqual([25, VALUE, []]);
      });
    }
    expect([...outcomes]).toEqual([true, false]);
  },
);

test("if the page file is full from any disk call on, a folder opens, deletes, and takes no put before it is raised", async () => {
  const old = await oldFolder("killed");
  let callCount = 0;
  await withFolder(old.clone(), { onCall: () => void callCount++ }, () => Promise.resolve());

  const formats = new Set<number>();
  for (let from = 0; from <= callCount; from += fixtureSize(3, 1)) {
    const storage = old.clone();
    let isFull = true;
    const onCall = ({ index, operation, path }: DiskCall): DiskVerdict | undefined =>
      isFull && index >= from && operation.startsWith("write") && path.endsWith("pages.kvs")
        ? FULL
        : undefined;
    await withFolder(storage, { onCall }, async ({ kv }, store) => {
      formats.add(store.format);
      await kv.delete("0");
      const outcome = await kv.put("new", 1).then(() => "stored", codeOf);
      expect(outcome).toBe(store.format === 25 ? "stored" : "DISK_FULL");

      isFull = false;
      await kv.put("new", 2);

      expect([store.format, await kv.get("0"), await kv.get("1")]).toEqual([25, undefined, VALUE]);
    });
    expect(await opensInFirstRelease(storage.worstCase())).toBe(false);
  }
  expect([...formats]).toEqual([1, 25]);
});

test("a drop waits for the upgrade of a folder on a full disk, like any put", async () => {
  const storage = await oldFolder("killed");
  await withFolder(storage, { hooks: FIRST_RELEASE }, (db) => db.collection("notes").insert({}));
  let isFull = true;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined =>
    isFull && operation.startsWith("write") && path.endsWith("pages.kvs") ? FULL : undefined;

  await withFolder(storage, { onCall }, async (database, store) => {
    const notes = database.collection("notes");
    expect([await notes.drop().catch(codeOf), store.format]).toEqual(["DISK_FULL", 1]);

    isFull = false;
    await notes.drop();

    expect([await notes.count(), store.format]).toEqual([0, 25]);
  });
});

test("a read-only open and Store.open raise nothing", async () => {
  const storage = await oldFolder("killed");

  await inProcess(storage, {}, async (environment) => {
    await (await openEngine(environment, { ...STORE, readOnly: true })).close();
    await (await Store.open(environment, STORE)).close();
  });

  expect(await opensInFirstRelease(storage)).toBe(true);
});

test("a plain compaction converts the long values of an old folder", async () => {
  await withFolder(await oldFolder("closed", 90), {}, async (database, store) => {
    expect(store.stats().dataBytes).toBeGreaterThan(90 * 4096);

    await database.compact();

    expect(store.stats().dataBytes).toBeLessThan(50 * 4096);
    expect(await database.kv.get("7")).toBe(VALUE);
  });
});

test("the option initialFormat is refused before a folder is made", async () => {
  const storage = newStorage();
  const options = { memoryBytes: STORE.memoryBytes, initialFormat: 1 };
  const message = /no option "initialFormat"; remove it.*keep a backup/;

  await inProcess(storage, {}, async (environment) => {
    await expect(openDatabase(environment, "data", options)).rejects.toThrow(message);
    await expect(Store.open(environment, { path: "data", ...options })).rejects.toThrow(message);
  });

  expect(storage.files()).toEqual([]);
});

function codeOf(error: unknown): string {
  if (!isKvsError(error)) throw error;
  return error.code;
}
