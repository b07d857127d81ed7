import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { createNodeEnvironment, newMasterKeyLine } from "@kvs/node/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { type OpenOptions, fileKeyProvider, open } from "../wiring/index.ts";
import { openEngine } from "../src/engine/open/open-database.ts";
import { ROOMY_CACHE } from "./fixture.ts";

const SMALL: OpenOptions = { ...ROOMY_CACHE, segmentBytes: 1 << 16 };

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-shared-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Opens the store as another thread would, without the table of open folders. */
async function isLocked(path: string): Promise<boolean> {
  try {
    await (await openEngine(createNodeEnvironment(), { ...SMALL, path })).close();
    return false;
  } catch (error) {
    expect(error).toMatchObject({ code: "DISK_LOCKED" });
    return true;
  }
}

test("sixteen opens at once share one store, by any path, until the last is closed", async () => {
  const parent = newFolder();
  const path = join(parent, "real", "data");
  mkdirSync(join(parent, "real"));
  symlinkSync(join(parent, "real"), join(parent, "link"));
  const paths = [path, join(parent, "link/data/"), relative(".", path), pathToFileURL(path)];

  const opens = Array.from({ length: 16 }, (_, at) => open(paths[at % 4]!, SMALL));
  const [last, ...others] = await Promise.all(opens);
  await Promise.all(others.map((each, at) => each.kv.put(at, at)));
  await Promise.all([...others, ...others].map((each) => each.close()));

  expect(await last!.kv.scan().toArray()).toHaveLength(15);
  expect(await isLocked(path)).toBe(true);
  await last!.close();
  expect(await isLocked(path)).toBe(false);
});

test("each open has the database that it names", async () => {
  const path = newFolder();
  await using shop = await open(path, { ...SMALL, database: "shop" });
  await using plain = await open(path);

  await shop.kv.put("a", 1);

  expect([shop.name, plain.name, await plain.kv.get("a")]).toEqual(["shop", "default", undefined]);
  await expect(open(path, { database: "a b" })).rejects.toThrow("BAD_DATABASE_NAME");
});

test("a close ends what its own handle has begun, and nothing of another", async () => {
  const path = newFolder();
  await using staying = await open(path, SMALL);
  const leaving = await open(path);
  const [kept, abandoned, committing] = [
    await staying.begin(),
    await leaving.begin(),
    await leaving.begin(),
  ];
  for (let count = 0; count < 40; count++) await leaving.transaction(async () => undefined);
  await Promise.all([kept.put("kept", 1), abandoned.put("locked", 1), committing.put("due", 1)]);
  const feed = leaving.watch();
  await feed.token();
  const step = feed[Symbol.asyncIterator]().next();
  const ended: string[] = [];

  void leaving.kv.put("locked", 2).then(() => ended.push("put"));
  void committing.commit().then(() => ended.push("commit"));
  await leaving.close();

  expect(ended.toSorted()).toEqual(["commit", "put"]);
  expect(await step).toMatchObject({ done: true });
  await expect(abandoned.commit()).rejects.toThrow("TXN_ENDED");
  await expect(leaving.kv.get("due")).rejects.toThrow("TXN_CLOSED");
  await expect(leaving.begin()).rejects.toThrow("TXN_CLOSED");
  await kept.commit();
  expect((await staying.kv.scan().toArray()).map(({ key, value }) => [key, value])).toEqual([
    ["due", 1],
    ["kept", 1],
    ["locked", 2],
  ]);
});

test("a handle that waits for the lock of another closes together with it", async () => {
  const path = newFolder();
  const [waiter, holder] = [await open(path, SMALL), await open(path)];
  await (await holder.begin()).put("a", 1);

  const put = waiter.kv.put("a", 2);
  await Promise.all([waiter.close(), holder.close(), put]);

  await using again = await open(path, SMALL);
  expect(await again.kv.get("a")).toBe(2);
});

test("an open that follows a close which is not awaited gets a new store", async () => {
  const path = newFolder();
  const first = await open(path, SMALL);
  await first.kv.put("a", 1);

  void first.close();
  await using second = await open(path, { ...SMALL, memoryBytes: 1 << 20 });

  expect(await second.kv.get("a")).toBe(1);
});

test("a folder that was removed without a close is opened anew", async () => {
  const path = newFolder();
  const forgotten = await open(path, SMALL);
  await forgotten.kv.put("a", 1);
  rmSync(path, { recursive: true });

  await using second = await open(path, SMALL);
  expect(await second.kv.get("a")).toBeUndefined();
  await forgotten.close().catch(() => undefined);
  await second.kv.put("b", 1);

  await using third = await open(path);
  expect(await third.kv.get("b")).toBe(1);
});

test.each<OpenOptions>([
  { memoryBytes: 1 << 20 },
  { segmentBytes: 1 << 20 },
  { mayBlock: false },
  { compression: { log: true } },
  { encryption: { provider: fileKeyProvider("absent.keys") } },
])("a second open with %o is refused, and is not counted", async (options) => {
  const path = newFolder();
  const first = await open(path, SMALL);

  const refused = open(path, options);

  await expect(refused).rejects.toThrow(`with a different value for ${Object.keys(options)[0]};`);
  await (await open(path, { ...SMALL, mayBlock: true, compression: { log: false } })).close();
  await first.close();
  expect(await isLocked(path)).toBe(false);
});

test("each open of an encrypted store needs its key, and a wrong one fails alone", async () => {
  const [path, keys] = [newFolder(), newFolder()];
  for (const name of ["right", "wrong"])
    writeFileSync(join(keys, name), newMasterKeyLine("main"), { mode: 0o600 });
  const openWith = (name: string): ReturnType<typeof open> =>
    open(path, { ...SMALL, encryption: { provider: fileKeyProvider(join(keys, name)) } });
  await (await openWith("right")).close();

  const opens = [
    openWith("wrong"),
    openWith("right"),
    openWith("wrong"),
    open(path),
    openWith("right"),
  ];
  const results = await Promise.allSettled(opens);

  const codes = results.map((each) => (each.status === "rejected" ? each.reason.code : "opened"));
  expect(codes).toEqual(["KEY_REFUSED", "opened", "KEY_REFUSED", "TXN_KEYS_REQUIRED", "opened"]);
  for (const each of results) if (each.status === "fulfilled") await each.value.close();
});

test("a failure of the store reaches the listener of each open handle", async () => {
  const path = newFolder();
  const told: string[] = [];
  const openAs = (name: string): ReturnType<typeof open> =>
    open(path, { ...SMALL, onFailure: () => told.push(name) });
  const [closed, first, second] = [await openAs("closed"), await openAs("a"), await openAs("b")];
  await closed.close();

  rmSync(join(path, "lock"));
  await vi.waitUntil(
    () =>
      first.kv.put("a", 1).then(
        () => false,
        () => true,
      ),
    60_000,
  );

  expect(told).toEqual(["a", "b"]);
  await Promise.allSettled([first.close(), second.close()]);
});

test("a folder that somebody else has locked is refused with the ways out", async () => {
  const path = newFolder();
  const other = await openEngine(createNodeEnvironment(), { ...SMALL, path });

  await expect(open(path)).rejects.toThrow(/^DISK_LOCKED: .* thread.*kvs-server.*":memory:"$/);
  vi.stubEnv("NEXT_PHASE", "phase-production-build");
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(open(path)).rejects.toThrow("experimental: {cpus: 1}");

  await other.close();
});

test("a path may begin with ~ or file:, unless a store has that very name", async () => {
  const [home, current] = [newFolder(), newFolder()];
  const before = process.cwd();
  vi.stubEnv("HOME", home);
  process.chdir(current);
  onTestFinished(() => void (process.chdir(before), vi.unstubAllEnvs()));
  await (await open("./~/old", SMALL)).close();

  for (const path of ["~/notes", "~/old", "file:./dev.db", "file:a%20b", `file://${home}/url`]) {
    await (await open(path, SMALL)).close();
  }

  expect(readdirSync(home).toSorted()).toEqual(["notes", "url"]);
  expect(readdirSync(current).toSorted()).toEqual(["a b", "dev.db", "~"]);
});

test.each(["file:", "file::memory:", "file:dev.db?mode=ro", "file://host/a", new URL("kvs://a/b")])(
  "%s is no folder",
  async (path) => {
    await expect(open(path)).rejects.toMatchObject({ code: "BAD_OPTION" });
  },
);

test("a folder that was opened through a link outlives the link", async () => {
  const parent = newFolder();
  const [kept, link] = [join(parent, "kept"), join(parent, "link")];
  mkdirSync(kept);
  symlinkSync(kept, link, "junction");
  const db = await open(join(link, "data"), SMALL);

  unlinkSync(link);
  for (let key = 0; key < 8; key++) await db.kv.put(key, "x".repeat(50_000));
  await db.close();

  await using again = await open(join(kept, "data"), SMALL);
  expect(await again.kv.scan().toArray()).toHaveLength(8);
});

test("each write into a folder that is gone says so", async () => {
  const path = join(newFolder(), "data");
  const db = await open(path, SMALL);
  const write = (): Promise<string> => db.kv.put("k", 1).then(() => "done", String);

  rmSync(path, { recursive: true });

  let first = "done";
  await expect.poll(async () => (first = await write())).not.toBe("done");
  const saysSo = expect.stringContaining('data" was removed or moved');
  expect([first, await write()]).toEqual([saysSo, saysSo]);
  await db.close().catch(() => undefined); // it cannot write either
});
