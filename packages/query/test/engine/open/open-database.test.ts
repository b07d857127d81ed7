import { type Environment, sleep, writeFullyAt } from "@kvs/env/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { type OpenOptions, openDatabase } from "../../../src/index.ts";
import { chooseCacheBytes, openEngine } from "../../../src/engine/open/open-database.ts";
import { SPACE_EXPIRY, rowKey } from "../../../src/rows/rows.ts";
import { SMALL, codeIs, newStorage } from "../../fixture.ts";

async function inWorld(body: (environment: Environment) => Promise<void>): Promise<void> {
  const storage = newStorage();
  const world = new InstantWorld(storage);
  await world.run(body);
  storage.processDied(world.environment.disk);
}

test("a name that is none leaves nothing open", async () => {
  await inWorld(async (environment) => {
    const refused = openDatabase(environment, "data", { ...SMALL, database: "a/b" });
    await expect(refused).rejects.toMatchObject(codeIs("BAD_DATABASE_NAME") as object);
    const database = await openDatabase(environment, "data", SMALL);
    await database.close();
  });
});

test("a store whose rows make no sense is not left open", async () => {
  await inWorld(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL });
    const key = rowKey(SPACE_EXPIRY, new Uint8Array(3));
    await store.batch([{ type: "put", key, value: new Uint8Array() }]);
    await store.close();
    for (let round = 0; round < 2; round++) {
      const refused = openDatabase(environment, "data", SMALL);
      await expect(refused).rejects.toMatchObject(codeIs("QUERY_DAMAGED_ROW") as object);
    }
  });
});

test("an engine serves many databases of one store, and lists them", async () => {
  await inWorld(async (environment) => {
    const opened = await openEngine(environment, { path: "data", ...SMALL });
    expect(await opened.engine.databases()).toEqual([]);
    for (const name of ["b", "a"]) await (await opened.engine.open(name)).kv.put("name", name);
    expect(await opened.engine.databases()).toEqual(["a", "b"]);
    expect(await opened.engine.database("a").kv.get("name")).toBe("a");
    expect(() => opened.engine.database("")).toThrow(/BAD_DATABASE_NAME/);
    const stats = await opened.engine.database("a").stats();
    expect(stats.diskBytes).toBeGreaterThan(0);
    await opened.close();
    await opened.close();
  });
});

test("closing waits for the writes that have begun, in all their steps", async () => {
  await inWorld(async (environment) => {
    const database = await openDatabase(environment, "data", SMALL);
    const things = database.collection<object>("things");
    const writes = [
      ...Array.from({ length: 30 }, (_, value) => database.kv.put("key", value, { ttlMs: 1000 })),
      database.kv.batch([{ type: "put", key: "batch", value: 1 }]),
      database.kv.delete("key"),
      ...Array.from({ length: 30 }, (_, at) => things.insert({ _id: String(at) })),
      things.update("0", { a: 1 }),
      things.delete("1"),
    ];
    const settled = Promise.allSettled(writes);
    await database.close();
    expect((await settled).filter(({ status }) => status === "rejected")).toEqual([]);
    await expect(database.kv.put("key", 1)).rejects.toMatchObject(codeIs("TXN_CLOSED") as object);
    await using again = await openDatabase(environment, "data", SMALL);
    expect(await again.collection("things").count()).toBe(29);
    expect(await again.kv.get("batch")).toBe(1);
  });
});

test.each([
  [undefined, "but got undefined; if it comes from a variable, check that the variable is set"],
  [null, "but got null; if it comes from a variable, check that the variable is set"],
  ["", 'must be a folder, such as "./data", or ":memory:", but got ""'],
  [5, "but got 5"],
  ["kvs://127.0.0.1:5000/shop", "but got a kvs:// URL; use connect() for a server"],
  ["file:///var/data", "use open(fileURLToPath(url))"],
  ["mongodb://user:secret@localhost/shop", /but got a mongodb:\/\/ URL$/],
])("%s is no folder, and nothing is made", async (path, message) => {
  await inWorld(async (environment) => {
    const refused = openDatabase(environment, path as string, SMALL);
    await expect(refused).rejects.toMatchObject(codeIs("BAD_OPTION") as object);
    await expect(refused).rejects.toThrow(message);
    expect(await environment.disk.list("")).toEqual([]);
  });
});

test.each([
  [null, "the options of open must be an object, but got null"],
  [{ memoryBytes: "1gb" }, '"memoryBytes" must be an integer of at least 16384, but got "1gb"'],
  [{ database: undefined }, 'the option "database" of open must not be undefined'],
  [{ segmentBytes: 1000 }, '"segmentBytes" must be a multiple of 512, but got 1000'],
  [
    { checkpointIntervalMs: "1h" },
    '"checkpointIntervalMs" must be a non-negative number, but got "1h"',
  ],
  [
    { encryption: "secret" },
    /a master key provider, such as \{provider: fileKeyProvider\(\S+\)\}$/,
  ],
  [{ compression: true }, "the options of compression must be an object, but got true"],
  [{ onFailure: true }, "onFailure must be a function, but got true"],
  [
    { shortcutsOff: ["all", "blind-puts"] },
    'unknown shortcut "blind-puts"; did you mean "blind-put"?',
  ],
  [{ shortcutsOff: [""] }, /unknown shortcut ""; use all, /],
  [
    { shortcutsOff: "all" },
    '"shortcutsOff" must be an array of names, such as ["all"], but got "all"',
  ],
  [
    { shortcutsOff: true },
    '"shortcutsOff" must be an array of names, such as ["all"], but got true',
  ],
  [
    { shortcutsOff: null },
    '"shortcutsOff" must be an array of names, such as ["all"], but got null',
  ],
  [{ shortcutsOff: ["all", 1] }, '"shortcutsOff" must be an array of names'],
])("%o is no way to open a database, and nothing is made", async (options, message) => {
  await inWorld(async (environment) => {
    const refused = openDatabase(environment, "data", options as unknown as OpenOptions);
    await expect(refused).rejects.toMatchObject(codeIs("BAD_OPTION") as object);
    await expect(refused).rejects.toThrow(message);
    expect(await environment.disk.list("")).toEqual([]);
  });
});

test("an option that is undefined is not given", async () => {
  await inWorld(async (environment) => {
    const options = { ...SMALL, checkpointLogBytes: undefined };
    const database = await openDatabase(environment, "data", options as unknown as OpenOptions);
    expect(database.name).toBe("default");
    await database.close();
  });
});

test("an open without `history` keeps the stored window, and 0 discards it", async () => {
  await inWorld(async (environment) => {
    const application = await openDatabase(environment, "data", { ...SMALL, history: "7d" });
    const { version } = await application.kv.put("key", "old");
    await application.kv.put("key", "new");
    await application.close();
    const readPast = async (history: number | string | undefined): Promise<unknown> => {
      await using database = await openDatabase(environment, "data", { ...SMALL, history });
      return await database.at(version).kv.get("key");
    };

    expect([await readPast(undefined), await readPast("7d")]).toEqual(["old", "old"]);
    await expect(readPast(0)).rejects.toThrow("HISTORY_OFF");
    await expect(readPast(undefined)).rejects.toThrow("HISTORY_OFF");
  });
});

test("a killed server's folder is refused, and a tool that passes isReplicated can only read it", async () => {
  await inWorld(async (environment) => {
    const before = await openDatabase(environment, "data", SMALL);
    await before.kv.put("key", 1);
    await before.kv.put("session", 1, { ttlMs: 1 });
    await before.collection<object>("things").insert({ _id: "a" });
    const { version } = await before.stats();
    await before.close();
    await write(environment, "data/node.json");

    await expect(openDatabase(environment, "data", SMALL)).rejects.toThrow(
      /BAD_OPTION: .* may be missing the latest writes/,
    );
    const database = await openDatabase(environment, "data", { ...SMALL, isReplicated: true });
    await sleep(environment.clock, 60_000); // what has expired is not removed either
    const things = database.collection<object>("things");
    expect(await database.kv.get("key")).toBe(1);
    expect(await things.count()).toBe(1);
    const writes = [
      () => database.kv.put("key", 2),
      () => database.kv.delete("key"),
      () => things.insert({}),
      () => database.collection("others").insert({}),
      () => database.transaction((tx) => tx.put("key", 2)),
    ];
    for (const refused of writes) {
      await expect(refused()).rejects.toMatchObject({ code: "TXN_READ_ONLY", outcome: "none" });
    }
    expect((await database.stats()).version).toBe(version);
    await database.close();
  });
});

test("a server's folder whose data are elsewhere is refused, and nothing is made there", async () => {
  await inWorld(async (environment) => {
    await environment.disk.makeDirectory("data");
    await write(environment, "data/node.json");
    const refused = openDatabase(environment, "data", SMALL);
    await expect(refused).rejects.toThrow(/BAD_OPTION: "data" belongs to a server; .* connect/);
    expect(await environment.disk.list("data")).toEqual(["node.json"]);
  });
});

async function write(environment: Environment, path: string): Promise<void> {
  const file = await environment.disk.open(path, { create: true });
  await writeFullyAt(file, new Uint8Array([123, 125]), 0);
  await file.close();
}

test("the page cache of a program's database follows the memory of its machine, within bounds", () => {
  const machinesMib = [256, 1024, 4096, 16_384, 1 << 20];

  const cachesMib = machinesMib.map((mib) => chooseCacheBytes(mib * 2 ** 20) / 2 ** 20);

  expect(cachesMib).toEqual([32, 128, 128, 512, 1024]);
});
