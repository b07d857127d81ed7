import { type Disk, createRandom } from "@kvs/env";
import { expect, test } from "vitest";

import { diskConformance } from "../../src/conformance/disk.ts";
import { type DiskCall, type DiskVerdict, instantContext } from "../../src/disk/disk-faults.ts";
import { makeToyDisk } from "./toy-disk.ts";

const DENIED = { code: "DISK_DENIED", outcome: "none" };
/** The cases of the contract that only other systems meet. */
const OF_OPEN_FILES = [
  "renaming replaces what had the name, and open files go on",
  "an unlinked file still open is read and written",
];

const makeWindowsDisk = () => makeToyDisk({ hasWindowsRules: true });

async function create(disk: Disk, path: string): Promise<void> {
  await (await disk.open(path, { create: true })).close();
}

test.each(diskConformance())("$name, unless it takes an open file away", async ({ name, run }) => {
  const { storage, disk } = makeWindowsDisk();
  await disk.makeDirectory("tests");

  const ended = run(disk, "tests", storage.attach(instantContext()));

  const code = await ended.catch((error: { code: string }) => error.code ?? error);
  expect(code).toBe(OF_OPEN_FILES.includes(name) ? "DISK_DENIED" : undefined);
});

test("an open file is renamed, but neither replaced nor removed until it is closed", async () => {
  const { storage, disk } = makeWindowsDisk();
  await disk.makeDirectory("a");
  const file = await disk.open("a/first", { create: true });
  await create(disk, "a/other");

  await disk.rename("a/first", "a/second");
  await expect(disk.unlink("a/second")).rejects.toMatchObject(DENIED);
  await expect(disk.rename("a", "b")).rejects.toMatchObject(DENIED);
  const replacing = disk.rename("a/other", "a/second");
  expect(storage.clone().files()).toEqual(["a/other", "a/second"]);
  await expect(replacing).rejects.toMatchObject(DENIED);
  await file.close();
  await disk.rename("a/other", "a/second");

  expect(storage.files()).toEqual(["a/second"]);
});

test("a locked file is neither renamed nor removed", async () => {
  const { disk } = makeWindowsDisk();
  const lock = await disk.lock("lock");

  await expect(disk.rename("lock", "other")).rejects.toMatchObject(DENIED);
  await expect(disk.unlink("lock")).rejects.toMatchObject(DENIED);
  await lock.release();
  await disk.unlink("lock");
});

test("a file that is open for reading cannot be synced", async () => {
  const { disk } = makeWindowsDisk();
  await create(disk, "file");

  const file = await disk.open("file", { readOnly: true });

  await expect(file.datasync()).rejects.toMatchObject({ code: "DISK_SYNC_FAILED" });
});

test("a sync of a file stores its name and earlier names, but no later ones", async () => {
  const { storage, disk } = makeWindowsDisk();
  await create(disk, "earlier");
  const file = await disk.open("synced", { create: true });
  await create(disk, "later");

  await file.datasync();

  expect(storage.worstCase().files()).toEqual(["earlier", "synced"]);
});

test("a marker makes renames and removals durable, and is never seen", async () => {
  const { storage, disk } = makeWindowsDisk();
  storage.writeFile("a/old", new Uint8Array(1));
  storage.writeFile("a/gone", new Uint8Array(1));
  await disk.rename("a/old", "a/new");
  await disk.unlink("a/gone");

  await disk.syncDirectory("a");

  expect(storage.files()).toEqual(["a/new"]);
  const image = storage.worstCase();
  expect(image.files()).toEqual(["a/.kvs-flush-1", "a/new"]);
  const after = image.attach(instantContext());
  expect(await after.list("a")).toEqual(["new"]);
  await after.unlink("a/new");
  await after.removeDirectory("a");
});

test("the marker that a crash left does not stand in for a new one", async () => {
  const { storage, disk } = makeWindowsDisk();
  storage.writeFile("a/.kvs-flush-1", new Uint8Array());
  await create(disk, "a/new");

  await disk.syncDirectory("a");

  expect(storage.files()).toEqual(["a/new"]);
  expect(storage.worstCase().files()).toContain("a/new");
});

test.each([
  ["datasync", "DISK_SYNC_FAILED"],
  ["open", "DISK_FULL"],
] as const)("a marker whose %s fails with %s is a final failure", async (failing, code) => {
  const { storage } = makeWindowsDisk();
  let isBroken = true;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    isBroken && operation === failing ? { type: "error", code } : undefined;
  const disk = storage.attach(instantContext(createRandom(1), { onCall }));

  await expect(disk.syncDirectory("/")).rejects.toMatchObject({ code: "DISK_SYNC_FAILED" });
  isBroken = false;
  await expect(disk.syncDirectory("/")).rejects.toMatchObject({ code: "DISK_SYNC_FAILED" });
});
