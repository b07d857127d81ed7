import { linkSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { CancelSource } from "@kvs/env";
import { afterEach, expect, test, vi } from "vitest";
import { openTarget } from "../wiring/index.ts";
import { namesIn, objectStoreCases } from "./object-store-cases.ts";
import { readObject } from "./read-object.ts";
import { tempFolder } from "./temp-folder.ts";

const BYTES = Uint8Array.of(1, 2, 3);

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Stands in for a file system that a test cannot mount. */
function replace(call: "link" | "open", by: (...words: never[]) => Promise<unknown>) {
  const spy = vi.spyOn(fs, call).mockImplementation(by as never);
  syncBuiltinESMExports();
  return spy;
}

objectStoreCases(async () =>
  openTarget(pathToFileURL(join(await tempFolder(), "new", "a b")).href),
);

test("of several stores on one folder one wins each name, while others remove its neighbours", async () => {
  const folder = await tempFolder();
  const stores = [1, 2, 3, 4].map(() => openTarget(folder));

  for (let round = 0; round < 10; round++) {
    const removal = openTarget(folder).delete(`a/b/${round - 1}`);
    const results = await Promise.allSettled(
      stores.map((store) => store.create(`a/b/${round}`, BYTES)),
    );
    await removal;

    const codes = results.map((result) =>
      result.status === "rejected" ? result.reason.code : "won",
    );
    expect(codes.toSorted((a, b) => b.length - a.length)).toEqual([
      ...Array(3).fill("TARGET_OBJECT_EXISTS"),
      "won",
    ]);
  }
});

test("reading makes no folder, and deleting leaves neither uploads nor empty folders", async () => {
  const folder = await tempFolder();
  const store = openTarget("target", { baseDir: folder });

  expect(await namesIn(store, "")).toEqual([]);
  expect(await fs.readdir(folder)).toEqual([]);
  await store.create("a/b/c", BYTES);
  await store.delete("a/b/c");

  expect(await fs.readdir(join(folder, "target"), { recursive: true })).toEqual([".uploads"]);
});

test("files of others are not listed, and only abandoned uploads are removed", async () => {
  const folder = await tempFolder();
  await fs.mkdir(join(folder, ".uploads"));
  for (const name of [".uploads/old", ".uploads/new", "README", ".hidden"])
    await fs.writeFile(join(folder, name), "x");
  await fs.utimes(join(folder, ".uploads/old"), 0, 0);
  const store = openTarget(folder);

  await store.create("a", BYTES);

  expect(await namesIn(store, "")).toEqual(["a"]);
  expect(await fs.readdir(join(folder, ".uploads"))).toEqual(["new"]);
});

test("an unmounted folder is reported until it is back, and is not made anew", async () => {
  const parent = await tempFolder();
  const [folder, away] = [join(parent, "mount"), join(parent, "away")];
  const store = openTarget(folder);
  await store.create("log/1", BYTES);

  await fs.rename(folder, away);
  await fs.mkdir(folder);

  const gone = { code: "TARGET_NOT_FOUND", retryable: true };
  await expect(store.create("log/2", BYTES)).rejects.toMatchObject(gone);
  await expect(readObject(store, "log/1")).rejects.toMatchObject(gone);
  await expect(namesIn(store, "log/")).rejects.toMatchObject(gone);
  await expect(store.delete("log/1")).rejects.toMatchObject(gone);
  await fs.rmdir(folder);
  await fs.rename(away, folder);
  await store.create("log/2", BYTES);
  expect(await namesIn(store, "")).toEqual(["log/1", "log/2"]);
});

test("a used folder is not made anew by its first upload, and may lack its hidden files", async () => {
  const folder = join(await tempFolder(), "mount");
  const store = openTarget(folder);
  store.assumeUsed!();

  await expect(store.create("log/2", BYTES)).rejects.toMatchObject({ code: "TARGET_NOT_FOUND" });

  await fs.mkdir(join(folder, "log"), { recursive: true });
  await store.create("log/2", BYTES);
  expect(await namesIn(store, "")).toEqual(["log/2"]);
});

test("a folder that was emptied down to its hidden files is used again", async () => {
  const folder = await tempFolder();
  const store = openTarget(folder);
  await store.create("log/1", BYTES);

  for (const name of await fs.readdir(folder)) await fs.rm(join(folder, name), { recursive: true });

  expect(await namesIn(store, "")).toEqual([]);
  await store.create("log/2", BYTES);
  expect(await namesIn(store, "")).toEqual(["log/2"]);
});

test("a file in place of the folder is named as the cause", async () => {
  const file = join(await tempFolder(), "monday.copy");
  await fs.writeFile(file, "x");

  await expect(openTarget(file).create("a", BYTES)).rejects.toThrow(/is not a folder/);
  await expect(namesIn(openTarget(file), "")).rejects.toThrow(/is not a folder/);
});

test.each([
  ["ENOSPC", "TARGET_FULL"],
  ["EROFS", "TARGET_DENIED"],
  ["EPERM", "TARGET_UNSUPPORTED"],
  ["EIO", "TARGET_UNREACHABLE"],
])("%s becomes %s, and leaves no upload behind", async (errno, code) => {
  const folder = await tempFolder();
  replace("link", () =>
    Promise.reject(Object.assign(new Error(errno), { code: errno, syscall: "link" })),
  );

  const outcome = errno === "EIO" ? "unknown" : "none";
  await expect(openTarget(folder).create("a", BYTES)).rejects.toMatchObject({ code, outcome });

  expect(await fs.readdir(folder, { recursive: true })).toEqual([".uploads"]);
});

test("winner and loser both sync every folder above the object, and the next upload there only its own", async () => {
  const folder = await tempFolder();
  const store = openTarget(folder);
  await store.create("first", BYTES);
  const synced: string[] = [];
  const { open } = fs;
  replace("open", async (path: string, flags?: string) =>
    flags === "wx" ? open(path, flags) : { sync: async () => synced.push(path), close() {} },
  );

  await store.create("a/b/c", BYTES);
  await expect(store.create("a/b/c", BYTES)).rejects.toThrow(/already has/);
  await store.create("a/b/d", BYTES);
  await store.delete("a/b/c");
  await store.create("a/b/e", BYTES);

  const above = [folder, join(folder, "a"), join(folder, "a/b")];
  expect(synced).toEqual([...above, ...above, above[2], above[2], ...above]);
});

test("a hung mount blocks one call, however many callers come and give up", async () => {
  const store = openTarget(await tempFolder());
  await store.create("first", BYTES);
  const mount = Promise.withResolvers<void>();
  const writes = replace("open", () => mount.promise);

  for (let caller = 0; caller < 8; caller++) {
    const source = new CancelSource();
    const waiting = store.create(`${caller}`, BYTES, { signal: source.signal });
    source.cancel();
    await expect(waiting).rejects.toThrow(/CANCELED/);
  }
  mount.reject(new Error("the mount is back"));

  expect(await namesIn(store, "")).toEqual(["first"]);
  expect(writes).toHaveBeenCalledTimes(1);
});

test("a folder with more names than one turn sorts is listed in order", async () => {
  const folder = await tempFolder();
  const names = Array.from({ length: 9000 }, (_, at) => `${(at * 7919) % 9000}`);
  await fs.writeFile(join(folder, ".empty"), "");
  for (const name of names) linkSync(join(folder, ".empty"), join(folder, name));

  const listed: string[] = [];
  for await (const { name } of openTarget(folder).list("", { after: "1" })) {
    if (listed.push(name) === 500) break;
  }

  expect(listed).toEqual(names.toSorted().slice(2, 502));
});

test("a target that was opened through a link outlives the link", async () => {
  const [kept, release] = [await tempFolder(), await tempFolder()];
  await fs.symlink(kept, join(release, "link"), "junction");
  const store = openTarget(join(release, "link", "backups"));
  await namesIn(store, "");

  await fs.unlink(join(release, "link"));
  await store.create("a/b", BYTES);

  expect(await namesIn(openTarget(join(kept, "backups")), "")).toEqual(["a/b"]);
  expect(await fs.readdir(release)).toEqual([]);
});
