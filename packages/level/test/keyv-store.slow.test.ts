import { MemoryDisk } from "@kvs/env";
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import { Keyv } from "keyv";
import { Keyv as Keyv5 } from "keyv-5";
import * as vitest from "vitest";
import { expect, test } from "vitest";
import { KeyvStore } from "../src/index.ts";
import { KvsKeyv } from "../wiring/keyv.ts";
import { Level } from "../wiring/index.ts";
import { inMemory } from "./databases.ts";

/** Keyv 5 swallows what goes wrong, and tells its listeners. */
function listen(keyv: Keyv5): unknown[] {
  const told: unknown[] = [];
  keyv.on("error", (error: unknown) => told.push(error));
  return told;
}

vitest.describe("the suite of @keyv/test-suite", () => {
  const database = new Level(":memory:");
  // Each Keyv sets the namespace of its own store.
  const store = (): KvsKeyv => new KvsKeyv(database);
  // The suite is written for Keyv 5, and takes its types from the Keyv that is installed.
  const version = Keyv5 as unknown as typeof Keyv;
  // These cases read a value that lives for 1 or 3 s. The suite moves the time itself where it should pass.
  vitest.beforeEach(({ task, onTestFinished }) => {
    if (!/sets a value that expires|should return array values/.test(task.name)) return;
    vitest.vi.setSystemTime(Date.now());
    onTestFinished(() => void vitest.vi.useRealTimers());
  });
  keyvTestSuite(vitest, version, store);
  keyvIteratorTests(vitest, version, store);
  vitest.afterAll(() => database.close());
});

test("what Keyv stores is there after a restart", async () => {
  const disk = new MemoryDisk();
  const first = new Keyv({ store: new KeyvStore(inMemory({}, disk)), namespace: "n" });
  await first.set("a", { x: 1 });
  await first.set("b", "gone soon", 1);
  await first.disconnect();

  const second = new Keyv({ store: new KeyvStore(inMemory({}, disk)), namespace: "n" });
  await new Promise((resolve) => void setTimeout(resolve, 5));
  expect(await second.get(["a", "b", "c"])).toEqual([{ x: 1 }, undefined, undefined]);
  expect([await second.has("a"), await second.has("b")]).toEqual([true, false]);
});

test("many are set, deleted and walked over, in their namespace alone", async () => {
  const database = inMemory();
  const store = new KeyvStore(database);
  const puts = Array.from({ length: 1000 }, (_, at) => ({ key: `n:${at}`, value: at }));
  await store.setMany([...puts, { key: "m:1", value: "other" }, { key: "n;", value: "beyond" }]);
  expect(await store.getMany(["n:0", "n:999", "n:1000"])).toEqual([0, 999, undefined]);
  expect(await store.deleteMany(["n:0", "n:1", "n:none"])).toBe(true);
  expect(await store.deleteMany(["n:0"])).toBe(false);
  const found: string[] = [];
  for await (const [key] of store.iterator("n")) found.push(key);
  expect(found).toHaveLength(998);
  for await (const [key] of store.iterator()) {
    expect(key).toBe("m:1");
    break;
  }
  expect(database.stats().openSnapshots).toBe(0);

  store.namespace = "n";
  await store.clear();
  expect(await database.keys().all()).toEqual(["m:1", "n;"]);
  store.namespace = undefined;
  await store.clear();
  expect(await database.keys().all()).toEqual([]);
});

test("objects of Keyv that share a store are cleared and walked over one by one", async () => {
  const store = new KvsKeyv(":memory:");
  const sessions = new Keyv({ store, namespace: "sessions" });
  const pages = new Keyv({ store, namespace: "pages" });
  await sessions.set("k", "a session");
  await pages.set("k", "a page");

  const walked: unknown[] = [];
  for await (const entry of sessions.iterator()) walked.push(entry);
  await sessions.clear();

  expect(walked).toEqual([["k", "a session"]]);
  expect([await sessions.get("k"), await pages.get("k")]).toEqual([undefined, "a page"]);
  await pages.disconnect();
});

test("where Keyv 5 does not say whose namespace it means, nothing is deleted, and it is told so", async () => {
  const database = new Level(":memory:");
  const shared = new KvsKeyv(database);
  const sessions = new Keyv5({ store: shared, namespace: "sessions" });
  const pages = new Keyv5({ store: shared, namespace: "pages" });
  const told = listen(sessions);
  await sessions.set("k", "a session");
  await pages.set("k", "a page");

  await sessions.clear();

  expect(told).toEqual([expect.objectContaining({ code: "LEVEL_SHARED_STORE" })]);
  const walked = sessions.iterator!(undefined).next();
  await expect(walked).rejects.toThrow('the namespaces "sessions", "pages"');
  expect([await sessions.get("k"), await pages.get("k")]).toEqual(["a session", "a page"]);

  // With a store of its own each is told apart, also once it has another namespace.
  const own = new Keyv5({ store: new KvsKeyv(database), namespace: "other" });
  own.namespace = "sessions";
  await own.clear();
  expect([await sessions.get("k"), await pages.get("k")]).toEqual([undefined, "a page"]);
  await database.close();
});

test("a read that fails is no miss: Keyv tells its listeners, or throws if it was asked to", async () => {
  const database = new Level(":memory:");
  await database.close();
  for (const version of [Keyv, Keyv5] as unknown as (typeof Keyv5)[]) {
    const quiet = new version({ store: new KvsKeyv(database) });
    const told = listen(quiet);
    expect(await quiet.get("a")).toBeUndefined();
    expect(told).toEqual([expect.objectContaining({ code: "LEVEL_DATABASE_NOT_OPEN" })]);
  }
  const strict = new Keyv5({ store: new KvsKeyv(database), throwOnErrors: true });
  await expect(strict.get("a")).rejects.toThrow("not open");
});

test("a store for Keyv opens a directory, or uses a database that is open", async () => {
  const keyv = new Keyv({ store: new KvsKeyv(":memory:") });
  keyv.on("error", expect.unreachable);
  expect(await keyv.set("a", 1)).toBe(true);
  expect(await keyv.get("a")).toBe(1);
  await keyv.disconnect();
  await expect(new KvsKeyv(new Level(":memory:")).get("a")).resolves.toBeUndefined();
});

test("what is no folder is refused, and nothing is made", () => {
  for (const location of [undefined, null, "", 5] as unknown as string[]) {
    expect(() => new Level(location)).toThrow("must be a non-empty string");
    expect(() => new KvsKeyv(location)).toThrow("must be a non-empty string");
  }
  for (const location of ["kvs://127.0.0.1:5000/cache", "redis://localhost"]) {
    expect(() => new Level(location)).toThrow("must be a folder, not a URL");
    expect(() => new KvsKeyv(location)).toThrow("must be a folder, not a URL");
  }
});
