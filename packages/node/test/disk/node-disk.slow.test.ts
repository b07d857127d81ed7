import { noTrace } from "@kvs/env/internal";
import { spawnSync } from "node:child_process";
import { chmod, mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { NodeDisk, spaceOf } from "../../src/disk/node-disk.ts";
import { tempFolder } from "../temp-folder.ts";

async function tempDisk(): Promise<{ disk: NodeDisk; folder: string }> {
  const folder = await tempFolder();
  return { disk: new NodeDisk(folder, noTrace), folder };
}

test("relative paths start at the root, absolute ones stay", async () => {
  const { disk, folder } = await tempDisk();
  await disk.makeDirectory("a/b");
  const file = await disk.open("a/b/c", { create: true });
  await file.writeAt(new Uint8Array([1, 2]), 0);
  await file.close();

  expect(await disk.stat(join(folder, "a/b/c"))).toEqual({ type: "file", sizeBytes: 2 });
  expect([...(await readFile(join(folder, "a/b/c")))]).toEqual([1, 2]);
});

test("what it makes belongs to its user alone", async () => {
  const { disk, folder } = await tempDisk();
  await disk.makeDirectory("data");
  await (await disk.open("data/file", { create: true })).close();

  expect((await stat(join(folder, "data"))).mode & 0o077).toBe(0);
  expect((await stat(join(folder, "data/file"))).mode & 0o077).toBe(0);
});

test("errors carry code, path and the system's name, and say what to do", async () => {
  const { disk } = await tempDisk();
  await expect(disk.open("missing")).rejects.toMatchObject({
    code: "DISK_NOT_FOUND",
    outcome: "none",
    retryable: false,
    details: { path: "missing", operation: "open", errno: "ENOENT" },
    message: expect.stringMatching(/^DISK_NOT_FOUND: cannot open "missing" \(ENOENT\); .+check/),
  });
  await (await disk.open("file", { create: true })).close();
  await expect(disk.open("file", { create: "exclusive" })).rejects.toMatchObject({
    code: "DISK_EXISTS",
  });
  await expect(disk.open("file/below")).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
  await expect(disk.list("file")).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
});

test("a directory is no file, however it is opened", async () => {
  const { disk } = await tempDisk();
  await disk.makeDirectory("directory");
  await expect(disk.open("directory")).rejects.toMatchObject({ code: "DISK_DENIED" });
  await expect(disk.open("directory", { readOnly: true })).rejects.toMatchObject({
    code: "DISK_DENIED",
  });
});

test.skipIf(process.getuid?.() === 0)("a forbidden file is DISK_DENIED", async () => {
  const { disk, folder } = await tempDisk();
  await writeFile(join(folder, "secret"), "x");
  await chmod(join(folder, "secret"), 0);
  await expect(disk.open("secret")).rejects.toMatchObject({ code: "DISK_DENIED" });
});

test.skipIf(process.platform !== "linux")("a file system that refuses names says so", async () => {
  const { disk } = await tempDisk();
  const details = { path: "/proc/kvs/below" };
  await expect(disk.makeDirectory("/proc/kvs/below")).rejects.toMatchObject({ details });
  await expect(disk.rename("/sys/kernel", "/sys/other")).rejects.toMatchObject({
    code: expect.stringMatching(/^DISK_(DENIED|READ_ONLY)$/),
  });
});

test("a rename that cannot be, leaves both names", async () => {
  const { disk, folder } = await tempDisk();
  await mkdir(join(folder, "full/inner"), { recursive: true });
  await mkdir(join(folder, "other"));
  await expect(disk.rename("other", "full")).rejects.toMatchObject({ code: "DISK_NOT_EMPTY" });
  expect(await disk.list(".")).toEqual(["full", "other"]);
});

test("space is told for the file system of a path", async () => {
  const { disk } = await tempDisk();
  const space = await disk.space(".");
  expect(space.totalBytes).toBeGreaterThan(1 << 20);
  expect(space.freeBytes).toBeLessThanOrEqual(space.totalBytes);
  await expect(disk.space("missing")).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
});

test.each([
  { poolSize: undefined, reads: 2 },
  { poolSize: "64", reads: 48 },
  { poolSize: "1", reads: 1 },
  { poolSize: "many", reads: 1 },
])("UV_THREADPOOL_SIZE=$poolSize allows $reads reads in the background", ({ poolSize, reads }) => {
  vi.stubEnv("UV_THREADPOOL_SIZE", poolSize);
  onTestFinished(() => void vi.unstubAllEnvs());

  expect(new NodeDisk(".", noTrace).backgroundReadsMax).toBe(reads);
});

test("where nothing is copied on write, overwriting takes no space", async () => {
  const { disk } = await tempDisk();
  expect(disk.overwritingTakesSpace?.("/proc")).toBe(false);
  expect(disk.overwritingTakesSpace?.("missing")).toBe(false);
});

test("a directory is synced; a missing one is not", async () => {
  const { disk } = await tempDisk();
  await disk.makeDirectory("data");
  await disk.syncDirectory("data");
  await disk.syncDirectory(".");
  await expect(disk.syncDirectory("missing")).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
});

/** A program that is no administrator: it syncs the directory that it is told. */
const SYNC_AS_USER = `
  import { noTrace } from "${import.meta.resolve("@kvs/env/internal")}";
  import { NodeDisk } from "${import.meta.resolve("../../src/disk/node-disk.ts")}";
  const disk = new NodeDisk("/", noTrace);
  if (process.getuid() === 0) process.setuid(65_534);
  await disk.syncDirectory(process.argv[1]).then(() => console.log("done"), ({ code }) => console.log(code));
`;

test.skipIf(process.platform === "win32")(
  "a directory that may neither be listed nor changed holds no names of this process: it needs no sync",
  async () => {
    const folder = await tempFolder();
    const syncAsUser = async (mode: number): Promise<string> => {
      await chmod(folder, mode);
      const options = ["--input-type=module-typescript", "-e", SYNC_AS_USER, folder];
      return String(spawnSync(process.execPath, options).stdout);
    };

    expect(await syncAsUser(0o111)).toBe("done\n");
    expect(await syncAsUser(0o333)).toBe("DISK_DENIED\n"); // names that it made there would be in doubt
    await chmod(folder, 0o700);
  },
);

const squashfs = await mountSquashfs();
if (squashfs === undefined)
  console.log("skipped: no squashfs can be mounted here (mksquashfs, root)");

test.skipIf(squashfs === undefined)("a read-only file system needs no sync", async () => {
  const { disk } = await tempDisk();
  await disk.syncDirectory(squashfs!);
});

/** squashfs answers EINVAL to each sync of a directory. */
async function mountSquashfs(): Promise<string | undefined> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-squashfs-"));
  const [source, image] = [join(folder, "source"), join(folder, "image")];
  await mkdir(source);
  const isMounted =
    spawnSync("mksquashfs", [source, image, "-quiet", "-no-progress"]).status === 0 &&
    spawnSync("mount", ["-o", "loop", image, source]).status === 0;
  afterAll(async () => {
    if (isMounted) spawnSync("umount", [source]);
    await rm(folder, { recursive: true });
  });
  return isMounted ? source : undefined;
}

test.skipIf(process.getuid?.() !== 0)(
  // others may make no names there
  "a directory whose sync failed is never synced again",
  async () => {
    const { disk } = await tempDisk();
    const failed = expect.objectContaining({ code: "DISK_SYNC_FAILED", outcome: "unknown" });
    await expect(disk.syncDirectory("/proc")).rejects.toEqual(failed); // it cannot be synced
    await expect(disk.syncDirectory("/proc")).rejects.toMatchObject({
      code: "DISK_SYNC_FAILED",
      outcome: "none",
      cause: failed,
    });
  },
);

test("free space counts in fragments where the system reports their size, and else in blocks", () => {
  const virtiofs = { bavail: 10, blocks: 100, bsize: 1 << 20 };

  expect(spaceOf({ ...virtiofs, frsize: 4096 })).toEqual({
    freeBytes: 40_960,
    totalBytes: 409_600,
  });
  expect(spaceOf(virtiofs)).toEqual({ freeBytes: 10 << 20, totalBytes: 100 << 20 });
});
