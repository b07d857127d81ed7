import { randomBytes } from "node:crypto";
import { cp, mkdir, mkdtemp, readFile, readdir, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import {
  type RestoreOptions,
  listDeletions,
  openTarget,
  restoreBackup,
  verifyBackup,
} from "@kvs/archive";
import { type KvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { type OpenOptions, fileKeyProvider, open } from "../wiring/index.ts";
import { ROOMY_CACHE } from "./fixture.ts";

const REFUSED = /^ARCHIVE_INCOMPLETE: .*contains backups of another database/;

/** The deep tier has the default sizes, which make each open expensive. */
const SIZES = { ...ROOMY_CACHE, segmentBytes: fixtureSize(1, 64) << 20 };
const environment = createNodeEnvironment();
let folder: string;
let errors: KvsError[];
let backedUp: OpenOptions;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-backup-to-"));
  errors = [];
  const backup = { onError: (error: KvsError) => void errors.push(error) };
  backedUp = { ...SIZES, backupTo: pathToFileURL(at("target")).href, backup };
});
afterEach(() => rm(folder, { recursive: true }));

function at(name: string): string {
  return join(folder, name);
}

function restore(name: string, options: Partial<RestoreOptions> = {}): Promise<unknown> {
  return restoreBackup(environment, {
    target: openTarget(at("target")),
    path: at(name),
    store: SIZES,
    ...options,
  });
}

async function put(name: string, key: string, options?: OpenOptions): Promise<void> {
  await using db = await open(at(name), { ...SIZES, ...options });
  await db.kv.put(key, "secret value");
}

test("after a start with a fast clock, a restore to a date has the commits up to that date", async () => {
  const { now } = Date;
  const fast = vi.spyOn(Date, "now").mockImplementation(() => now() + 3_600_000);
  await put("data", "early", backedUp).finally(() => fast.mockRestore());
  await using db = await open(at("data"), backedUp);
  await db.kv.put("wanted", 1);
  const timeMs = Date.now();
  await vi.waitUntil(() => Date.now() > timeMs + 100);
  await db.kv.put("unwanted", 1);
  await db.continuousBackup!.flush();

  await restore("restored", { at: { timeMs } });

  await using restored = await open(at("restored"), SIZES);
  const values = await restored.kv.getMany(["early", "wanted", "unwanted"]);
  expect(values).toEqual(["secret value", 1, undefined]);
});

test("a deleted collection comes back from the version that the list of deletions names", async () => {
  const target = openTarget(at("target"));
  await using db = await open(at("data"), backedUp);
  await db.continuousBackup!.flush();
  const orders = db.collection("orders");
  await orders.createIndex({ n: 1 });
  await orders.insertMany(Array.from({ length: 50 }, (_, n) => ({ n })));
  await orders.deleteMany({});
  await db.continuousBackup!.flush();

  const { value: deletion } = await listDeletions(environment, { target }).next();
  await restore("restored", { at: { version: deletion!.versionBefore } });

  expect(deletion).toMatchObject({ kind: "delete", name: "default.orders", count: 50 });
  await using restored = await open(at("restored"), SIZES);
  expect(await restored.collection("orders").count({ n: { $gte: 10 } })).toBe(40);
  expect(restored.continuousBackup).toBeUndefined();
  expect(db.continuousBackup!.status()).toMatchObject({ state: "ok", lagMs: 0, timeline: 1 });
  await verifyBackup(environment, { target, scratchPath: folder });
  expect(errors).toEqual([]);
});

test("the first deletion that is listed for a dropped database lies before its few keys went", async () => {
  const backup = { ...backedUp.backup, uploadInterval: "1h" };
  await using db = await open(at("data"), { ...backedUp, backup });
  await db.kv.put("key", 1);
  await db.collection("orders").insertOne({});
  const { version } = await db.continuousBackup!.take();

  await db.dropDatabase();
  await db.continuousBackup!.flush();

  const listed: unknown[] = [];
  for await (const each of listDeletions(environment, { target: openTarget(at("target")) }))
    listed.push(each);
  expect(listed).toMatchObject([
    { kind: "series", name: "default (keys)", count: 1, versionBefore: version },
    { kind: "drop", name: "default.orders" },
  ]);
});

test("writes of an open without backupTo are uploaded by the next open with it", async () => {
  await put("data", "first", backedUp);
  await using script = await open(at("data"), SIZES);
  const { version } = await script.kv.put("script", 1);
  await script.kv.delete("script");
  await script.close();

  await put("data", "last", backedUp);

  const target = openTarget(at("target"));
  const { window } = await verifyBackup(environment, { target, scratchPath: folder });
  expect(window).toMatchObject({ ranges: [{ timeline: 1 }], gaps: [], problems: [] });
  expect(errors).toEqual([]);
  await restore("restored", { at: { version } });
  await using restored = await open(at("restored"), SIZES);
  expect(await restored.kv.get("script")).toBe(1);
});

test("close uploads what is left, and writes with `backupTo: false` are a gap that fails verification", async () => {
  await put("data", "first", backedUp);
  await (await open(at("data"), SIZES)).close();
  await put("data", "second", backedUp);
  expect(errors).toEqual([]);

  await put("data", "unseen", { backupTo: false });
  await put("data", "last", backedUp);

  expect(errors).toMatchObject([{ code: "ARCHIVE_GAP" }]);
  const target = openTarget(at("target"));
  const { window } = await verifyBackup(environment, { target, scratchPath: folder });
  expect(window.ranges.map(({ timeline }) => timeline)).toEqual([1, 2]);
  expect(window.problems).toMatchObject([{ code: "ARCHIVE_GAP" }]);
  await restore("restored");
  await using restored = await open(at("restored"), SIZES);
  expect(await restored.kv.get("unseen")).toBe("secret value");
});

test("open refuses to create a database whose target has backups, and leaves room for a restore", async () => {
  await put("data", "first", backedUp);
  await rm(at("data"), { recursive: true });

  const refusal = await put("data", "lost", backedUp).catch((error: unknown) => error);

  expect(refusal).toMatchObject({ code: "ARCHIVE_TARGET_IN_USE", details: { timeline: 1 } });
  expect(String(refusal)).toMatch(/mount it.*kvsctl backup restore.*take over timeline 1/);
  await restore("data");
  await put("fresh", "new", { ...backedUp, backup: { ...backedUp.backup, takeOver: 1 } });
  expect(errors).toEqual([]);
});

test("a database that was created while its target failed stops once it finds backups there", async () => {
  await put("data", "first", backedUp);
  await rename(at("target"), at("away"));
  await writeFile(at("target"), "not a folder");
  const db = await open(at("empty"), backedUp);
  await db.kv.put("accepted", 1);

  await rm(at("target"));
  await rename(at("away"), at("target"));
  await expect(db.continuousBackup!.flush()).rejects.toThrow();

  const inUse = { code: "ARCHIVE_TARGET_IN_USE" };
  await vi.waitFor(() => expect(db.kv.get("first")).rejects.toMatchObject(inUse), 20_000);
  await expect(db.kv.put("refused", 1)).rejects.toMatchObject(inUse);
  await expect(db.close()).rejects.toThrow(REFUSED);
  await expect(open(at("empty"), backedUp)).rejects.toMatchObject(inUse);
});

test.for(["is missing", "is an empty mount point"])(
  "a used target that %s is not created again, and the backup resumes without a gap",
  async (state) => {
    await put("data", "first", backedUp);
    await rename(at("target"), at("away"));
    if (state !== "is missing") await mkdir(at("target"));
    await using db = await open(at("data"), backedUp);
    await db.kv.put("second", 1);

    await expect(db.continuousBackup!.flush()).rejects.toMatchObject({ code: "TARGET_NOT_FOUND" });

    expect(await readdir(at("target")).catch(() => [])).toEqual([]);
    await rm(at("target"), { recursive: true, force: true });
    await rename(at("away"), at("target"));
    await db.continuousBackup!.flush();
    expect(db.continuousBackup!.status()).toMatchObject({ state: "ok", timeline: 1 });
    expect(errors).toMatchObject([{ code: "TARGET_NOT_FOUND" }]);
  },
);

test("a used target gets new backups once it is created as the error says, and so does another target", async () => {
  await put("data", "first", backedUp);
  await rm(at("target"), { recursive: true });

  await mkdir(at("target/.uploads"), { recursive: true });
  await put("data", "second", backedUp);
  await put("data", "third", { ...backedUp, backupTo: at("another") });

  expect(errors).toMatchObject([{ code: "ARCHIVE_GAP" }, { code: "ARCHIVE_GAP" }]);
});

test("`backupTo: undefined` is refused only while the folder has a backup", async () => {
  const unset = { backupTo: undefined };
  await put("data", "first", unset);
  await put("data", "second", backedUp);

  await expect(put("data", "third", unset)).rejects.toThrow(/^BAD_OPTION: "backupTo" must/);

  await (await open(at("data"), { ...unset, readOnly: true })).close();
  await put("data", "fourth", { backupTo: false });
  await put("data", "fifth", unset);
});

test("a copied folder and a restored one are refused, unless they take the target over", async () => {
  await put("data", "first", backedUp);
  await cp(at("data"), at("copy"), { recursive: true });
  await restore("restored");

  await expect(put("copy", "of the copy", backedUp)).rejects.toThrow(REFUSED);
  await expect(put("restored", "refused", backedUp)).rejects.toThrow(REFUSED);
  await put("data", "second", backedUp);
  expect(errors).toMatchObject([
    { code: "ARCHIVE_TARGET_IN_USE" },
    { code: "ARCHIVE_TARGET_IN_USE" },
  ]);
  await put("restored", "accepted", { ...backedUp, backup: { ...backedUp.backup, takeOver: 1 } });
  await expect(put("data", "too late", backedUp)).rejects.toThrow(REFUSED);

  expect(errors).toHaveLength(3);
  await restore("newest");
  await using newest = await open(at("newest"), SIZES);
  expect([await newest.kv.get("accepted"), await newest.kv.get("second")]).toEqual([
    "secret value",
    undefined,
  ]);
});

test("a target that fails stops no write, gives a warning and fails the close, and a later open catches up", async () => {
  await writeFile(at("target"), "a file in the place of the folder");
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();

  await expect(put("data", "first", { backupTo: at("target/below") })).rejects.toThrow(
    /^ARCHIVE_INCOMPLETE: .*is not a folder/,
  );

  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(/^TARGET_/), { type: "KvsBackupWarning" }],
  ]);
  warn.mockRestore();
  await rm(at("target"));
  await (await open(at("data"), backedUp)).close();
  await restore("restored");
  await using restored = await open(at("restored"), SIZES);
  expect(await restored.kv.get("first")).toBe("secret value");
});

test("the backups of an encrypted database are encrypted, and a scheduled verification proves them", async () => {
  await writeFile(at("keys"), `first ${randomBytes(32).toString("base64")}\n`, { mode: 0o600 });
  const keyProvider = fileKeyProvider(at("keys"));
  const encryption = { provider: keyProvider };
  const backup = { ...backedUp.backup, verifySchedule: "@daily", schedule: "6h", keepFor: "2d" };
  await using db = await open(at("data"), { ...backedUp, backup, encryption });
  await expect
    .poll(() => db.continuousBackup!.status().lastProofMs, { timeout: 60_000 })
    .toBeDefined();
  await db.kv.put("key", "secret value");
  await db.close();

  await expect(restore("restored")).rejects.toThrow("ARCHIVE_KEY_MISMATCH");
  await restore("restored", { keyProvider });

  const files = (await readdir(at("target"), { recursive: true, withFileTypes: true })).filter(
    (each) => each.isFile(),
  );
  const texts = await Promise.all(
    files.map(({ parentPath, name }) => readFile(join(parentPath, name), "latin1")),
  );
  expect(texts.join("")).not.toContain("secret");
  await using restored = await open(at("restored"), { ...SIZES, encryption });
  expect(await restored.kv.get("key")).toBe("secret value");
  expect(errors).toEqual([]);
});

test("wrong settings are refused before a folder is made, and opens of one folder share its backup", async () => {
  for (const [options, message] of [
    [{ backupTo: "" }, '"backupTo" must be a non-empty string'],
    [{ backupTo: "ftp://backups/shop" }, "TARGET_INVALID"],
    [{ ...backedUp, backup: { schedule: "often" } }, '"schedule" must be an interval'],
    [{ ...backedUp, backup: { uploadInterval: "2h" } }, '"uploadInterval" must be a duration from'],
    [{ ...backedUp, backup: { keepFor: 30 } }, '"keepFor" must be a non-empty string'],
    [{ ...backedUp, backup: { keepfor: "1d" } }, "keepFor"],
  ] as const) {
    await expect(open(at("data"), options as OpenOptions)).rejects.toThrow(message);
  }
  await expect(open(":memory:", backedUp)).rejects.toThrow(
    '"backupTo" requires a database opened in a folder',
  );
  expect(await readdir(folder)).toEqual([]);

  await using first = await open(at("data"), backedUp);
  await using second = await open(at("data"));
  await first.close();
  await second.continuousBackup!.flush();
  await expect(open(at("data"), { backupTo: at("other") })).rejects.toThrow(
    "a different value for backupTo",
  );
});
