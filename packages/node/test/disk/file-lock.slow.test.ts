import { noTrace } from "@kvs/env/internal";
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, readFile, realpath, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { ownersIn, tableNamesOf } from "../../src/disk/file-lock.ts";
import { NodeDisk } from "../../src/disk/node-disk.ts";
import { tempFolder } from "../temp-folder.ts";

const HOLDER = fileURLToPath(new URL("lock-holder.ts", import.meta.url));
const isLinux = process.platform === "linux";
/** Node that may start no program: so a lock has no helper. */
const ALONE = ["--permission", "--allow-fs-read=*", "--allow-fs-write=*"];
/** A process id namespace of its own, as a container has; needs a privilege. */
const CONTAINER = ["unshare", "--pid", "--fork", "--kill-child"];
const PRINT_PID = [...CONTAINER.slice(1), process.execPath, "-p", "process.pid"];
const canUnshare = isLinux && String(spawnSync(CONTAINER[0]!, PRINT_PID).stdout) === "1\n";

interface Holder {
  readonly child: ChildProcessWithoutNullStreams;
  /** The next line it prints. */
  readonly line: () => Promise<string>;
}

function startHolder(
  arguments_: readonly string[],
  wrapper: readonly string[] = [],
  options: readonly string[] = [],
): Holder {
  const [program, ...rest] = [...wrapper, process.execPath, ...options, HOLDER, ...arguments_];
  const child = spawn(program!, rest);
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines: string[] = [];
  let text = "";
  child.stdout.on("data", (piece: Buffer) => {
    text += String(piece);
    const complete = text.split("\n");
    text = complete.pop()!;
    lines.push(...complete);
    child.emit("line");
  });
  const line = async (): Promise<string> => {
    while (lines.length === 0) await once(child, "line");
    return lines.shift()!;
  };
  return { child, line };
}

async function kill(holder: Holder): Promise<void> {
  const gone = once(holder.child, "exit");
  holder.child.kill("SIGKILL");
  await gone;
}

async function lockPath(): Promise<{ disk: NodeDisk; path: string }> {
  const folder = await tempFolder();
  return { disk: new NodeDisk(folder, noTrace), path: join(folder, "LOCK") };
}

test("a lock excludes others in this process and in another environment of it", async () => {
  const { disk, path } = await lockPath();
  const lock = await disk.lock(path);
  const other = new NodeDisk("/", noTrace);
  const locked = { code: "DISK_LOCKED", retryable: false, outcome: "none" };

  await expect(disk.lock(path)).rejects.toMatchObject(locked);
  await expect(other.lock(path)).rejects.toMatchObject(locked);
  await expect(other.lock(path)).rejects.toMatchObject(locked); // a refused try gives nothing up

  await lock.release();
  const next = await other.lock(path);
  await lock.release(); // a second release does nothing to the next owner
  await expect(disk.lock(path)).rejects.toMatchObject(locked);
  await next.release();
});

test("the file of a held lock cannot be opened: closing it would give the lock up", async () => {
  const { disk, path } = await lockPath();
  const lock = await disk.lock(path);
  await expect(disk.open(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
  await lock.release();
  const next = await disk.lock(path);
  await lock.release(); // once more: it is the next owner's by now
  await expect(disk.open(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
  await next.release();
  await (await disk.open(path)).close();
});

test("the file stays, empty, when the lock is released", async () => {
  const { disk, path } = await lockPath();
  await (await disk.lock(path)).release();
  expect(await disk.list(".")).toEqual(["LOCK"]);
  expect(await disk.stat("LOCK")).toEqual({ type: "file", sizeBytes: 0 });
});

test("a lock in a missing directory is DISK_NOT_FOUND, on a directory DISK_DENIED", async () => {
  const { disk } = await lockPath();
  await expect(disk.lock("missing/LOCK")).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
  await disk.makeDirectory("directory");
  await expect(disk.lock("directory")).rejects.toMatchObject({ code: "DISK_DENIED" });
  await disk.removeDirectory("directory"); // nothing keeps it open
});

test("a file that is no lock is refused and left as it is", async () => {
  const { disk, path } = await lockPath();
  await writeFile(path, "something else, longer than any header ".repeat(50));
  await expect(disk.lock(path)).rejects.toMatchObject({ code: "DISK_IO" });
  expect((await disk.stat(path))!.sizeBytes).toBe(39 * 50);
});

test("another process is refused and told the owner; a killed owner's lock is free", async () => {
  const { disk, path } = await lockPath();
  for (let round = 0; round < fixtureSize(1, 3); round++) {
    const holder = startHolder([path]);
    expect(await holder.line()).toBe("locked");
    const owner = isLinux ? holder.child.pid : undefined;
    await expect(disk.lock(path)).rejects.toMatchObject({
      code: "DISK_LOCKED",
      details: owner === undefined ? {} : { owner },
    });

    await kill(holder);

    const lock = await disk.lock(path); // at once
    await lock.release();
  }
});

/** Holds the byte with which SQLite begins, for a moment, as a contender does that is about to be refused. */
const CONTENDER = `open(F, "+>>", $ARGV[0]) or die; $| = 1;
$lock = pack("s!s!x![l!]l!l!ix![l!]", 0, 0, 0x40000000, 1, 0);
fcntl(F, 6, $lock) or die; print "there"; select(undef, undef, undef, 0.3);`;
const hasPerl = isLinux && spawnSync("perl", ["-e", ""]).status === 0;

test.skipIf(!hasPerl)(
  "with perl: a contender that comes too late does not cost the first one its lock",
  async () => {
    const { disk, path } = await lockPath();
    await once(spawn("perl", ["-e", CONTENDER, path]).stdout, "data");

    const lock = await disk.lock(path);

    await expect(disk.lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
    await lock.release();
  },
);

test("a lock held here is refused to another process, until it is released", async () => {
  const { disk, path } = await lockPath();
  const lock = await disk.lock(path);
  const refused = startHolder([path]);
  expect(await refused.line()).toMatch(isLinux ? `is locked by process ${process.pid}` : "locked");

  await lock.release();

  expect(await startHolder([path]).line()).toBe("locked");
});

test("of two processes that race for a lock exactly one gets it, fifty times", async () => {
  const folder = await tempFolder();
  const contenders = [startHolder([]), startHolder([])];
  for (const { line } of contenders) expect(await line()).toBe("ready");

  for (let round = 0; round < 50; round++) {
    for (const { child } of contenders) child.stdin.write(`${join(folder, `LOCK-${round}`)}\n`);

    const answers = await Promise.all(contenders.map(({ line }) => line()));

    expect(answers.filter((answer) => answer === "locked").length).toBe(1);
    expect(answers.filter((answer) => answer.startsWith("DISK_LOCKED")).length).toBe(1);
  }
});

test.skipIf(!canUnshare)(
  "containers that share a volume exclude each other, though all are process 1",
  async () => {
    const { disk, path } = await lockPath();
    const first = startHolder([path], CONTAINER);
    expect(await first.line()).toBe("locked");
    const second = startHolder([path], CONTAINER);
    expect(await second.line()).toMatch(/^DISK_LOCKED/);
    await expect(disk.lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });

    await kill(first); // and with it, by --kill-child, process 1 of its container

    // The killed wrapper is gone before its container is: the kernel needs a moment.
    const third = await expect
      .poll(() => startHolder([path], CONTAINER).line())
      .toBe("locked")
      .then(() => true);
    expect(third).toBe(true);
  },
);

/** What `30e44e9` does for a lock: only that, with no lock of a descriptor. */
const EARLIER = `
  const { DatabaseSync } = await import("node:sqlite");
  try {
    new DatabaseSync(process.argv[1]).exec("BEGIN IMMEDIATE");
    console.log("locked");
  } catch (error) {
    console.log(error.message);
  }
  process.stdin.resume();
`;

function tryAsEarlier(path: string): string {
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", EARLIER, path]);
  return String(stdout).trim();
}

test("a lock stays when its owner reads and copies the file, for programs of today and earlier ones", async () => {
  const { disk, path } = await lockPath();
  const lock = await disk.lock(path);

  await readFile(path);
  await cp(path, `${path}-copy`);

  expect(await startHolder([path]).line()).toMatch(/^"?.*is locked by/);
  expect(tryAsEarlier(path)).toBe("database is locked");
  await lock.release();
  expect(tryAsEarlier(path)).toBe("locked");
});

test("an earlier program's lock is respected", async () => {
  const { disk, path } = await lockPath();
  const earlier = spawn(process.execPath, ["--input-type=module", "-e", EARLIER, path]);
  onTestFinished(() => void earlier.kill("SIGKILL"));
  const [line] = (await once(earlier.stdout, "data")) as [Buffer];
  expect(String(line)).toBe("locked\n");

  await expect(disk.lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
});

/** Waits until a process is stopped. */
async function stopped({ child }: Holder): Promise<void> {
  const state = (): Promise<string> => readFile(`/proc/${child.pid}/stat`, "utf8");
  await expect.poll(state).toMatch(/^\d+ \(.*\) T/);
}

test.skipIf(!isLinux)("without a helper, who lost the lock by a copy takes it back", async () => {
  const { disk, path } = await lockPath();
  const holder = startHolder([path], [], ALONE);
  expect(await holder.line()).toBe("locked");
  const owner = async (): Promise<unknown> =>
    ownersIn(await readFile("/proc/locks", "utf8"), tableNamesOf(path))[0];
  holder.child.stdin.write(`copied ${path}\n`);
  await stopped(holder);
  expect(await owner()).toBe(undefined);

  holder.child.kill("SIGCONT");

  await expect.poll(owner).toBe(holder.child.pid);
  await expect(disk.lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
  expect(await holder.line()).toBe("read");
  holder.child.stdin.write(`make ${path}-made\n`);
  expect(await holder.line()).toBe("made");
});

test.skipIf(!isLinux)("without a helper, who lost the lock to another stops", async () => {
  for (const takeAndRelease of [
    (path: string) => Promise.resolve(expect(tryAsEarlier(path)).toBe("locked")),
    async (path: string) => {
      const next = startHolder([path]);
      expect(await next.line()).toBe("locked");
      await kill(next);
    },
  ]) {
    const { path } = await lockPath();
    const holder = startHolder([path], [], ALONE);
    expect(await holder.line()).toBe("locked");
    holder.child.stdin.write(`copied ${path}\n`);
    await stopped(holder);

    await takeAndRelease(path);
    holder.child.kill("SIGCONT");

    expect(await holder.line()).toBe("read");
    const answer = async (): Promise<string> => {
      holder.child.stdin.write(`make ${path}-made\n`);
      return holder.line();
    };
    await expect.poll(answer).toMatch("another process took the lock");
  }
});

test("once a lock's file is gone or replaced, what it guards is neither read nor written", async () => {
  const { disk, path } = await lockPath();
  for (const lose of [
    () => rm(path),
    async () => {
      await writeFile(`${path}-new`, "");
      await rename(`${path}-new`, path);
    },
  ]) {
    const lock = await disk.lock(path);
    const file = await disk.open("data", { create: true });
    await file.writeDurableAt(new Uint8Array(8), 0);

    await lose();

    const lost = { code: "DISK_LOCK_LOST", retryable: false, outcome: "none" };
    const write = (): Promise<unknown> => file.writeAt(new Uint8Array(8), 0);
    await expect.poll(() => write().catch((error: unknown) => error)).toMatchObject(lost);
    await expect(file.writeDurableAt(new Uint8Array(8), 0)).rejects.toMatchObject(lost);
    await expect(file.readAt(new Uint8Array(8), 0)).rejects.toMatchObject(lost);
    await expect(disk.rename("data", "other")).rejects.toMatchObject(lost);
    await file.close();
    await lock.release();
    await disk.unlink("data"); // with the lock released nothing is guarded
  }
});

test("a file that another program removes under a lock can be read, but not made durable", async () => {
  const { disk, path } = await lockPath();
  await disk.makeDirectory("log");
  const lock = await disk.lock(path);
  const file = await disk.open("log/segment", { create: true });
  const write = (): Promise<unknown> =>
    file.writeDurableAt(new Uint8Array(8), 0).catch((error: unknown) => error);
  await write();

  await rm(join(dirname(path), "log", "segment"));

  const lost = { code: "DISK_LOCK_LOST", message: expect.stringContaining("removed or replaced") };
  await expect.poll(write).toMatchObject(lost);
  expect(await write()).toMatchObject(lost);
  await expect(file.datasync()).rejects.toMatchObject(lost);
  expect(await file.readAt(new Uint8Array(8), 0)).toBe(8);
  await file.close();
  await lock.release();
});

test("a file that its own disk removes or replaces under a lock can still be synced", async () => {
  const { disk, path } = await lockPath();
  const lock = await disk.lock(path);
  const names = ["replaced", "removed"];
  const files = await Promise.all(names.map((name) => disk.open(name, { create: true })));

  await disk.rename("removed", "replaced");
  await disk.unlink("replaced");

  for (const file of files) {
    await expect(file.datasync()).resolves.toBeUndefined();
    await file.close();
  }
  await lock.release();
});

test("a file is guarded by the lock next to it, whichever was taken first", async () => {
  const { disk, path } = await lockPath();
  await disk.makeDirectory("inner");
  for (const paths of [
    [path, "inner/LOCK"],
    ["inner/LOCK", path],
  ]) {
    const locks = [await disk.lock(paths[0]!), await disk.lock(paths[1]!)];
    const outer = await disk.open("data", { create: true });
    const inner = await disk.open("inner/data", { create: true });

    await disk.unlink("inner/LOCK");

    const write = (): Promise<unknown> => inner.writeAt(new Uint8Array(8), 0);
    const lost = { code: "DISK_LOCK_LOST" };
    await expect.poll(() => write().catch((error: unknown) => error)).toMatchObject(lost);
    expect(await outer.writeAt(new Uint8Array(8), 0)).toBe(8);
    for (const open of [inner, outer]) await open.close();
    for (const lock of locks) await lock.release();
  }
});

/** The arguments of `unshare` for a Node.js that sees a file in place of its table of mounts. */
function withMounts(table: string): string[] {
  const mount = `import { execFileSync } from "node:child_process";
    execFileSync("mount", ["--bind", ${JSON.stringify(table)}, "/proc/" + process.pid + "/mountinfo"]);`;
  return ["-rm", process.execPath, "--import", `data:text/javascript,${encodeURIComponent(mount)}`];
}
const canMount = isLinux && spawnSync("unshare", [...withMounts(HOLDER), "-e", ""]).status === 0;

test.skipIf(!canMount).for(["at", "above"])(
  "a host folder of Docker Desktop that is mounted %s the folder can be locked only with KVS_SINGLE_PROCESS=1",
  async (place) => {
    const { path } = await lockPath();
    const point = place === "at" ? await realpath(dirname(path)) : "/";
    await writeFile(`${path}.table`, `1 0 0:1 / ${point} rw - fakeowner /run/host_mark/Users rw\n`);

    const command = [...withMounts(`${path}.table`), HOLDER, path];
    const lock = (variables: object): string =>
      spawnSync("unshare", command, { env: { ...process.env, ...variables }, encoding: "utf8" })
        .stdout;

    expect(lock({})).toMatch(/^DISK_LOCK_UNRELIABLE.*use a named volume.*KVS_SINGLE_PROCESS=1/);
    expect(lock({ KVS_SINGLE_PROCESS: "1" })).toBe("locked\n");
  },
);

test.skipIf(!canMount)(
  "a lock is lost if another volume has a file of the same inode at its path",
  async () => {
    const folder = await tempFolder();
    const path = join(folder, "volume", "LOCK");
    await mkdir(dirname(path));
    const mount = `mount -t tmpfs none "${dirname(path)}"`;
    const program = `import { execSync } from "node:child_process";
    import { lockFile } from ${JSON.stringify(import.meta.resolve("../../src/disk/file-lock.ts"))};
    execSync(${JSON.stringify(mount)});
    const lock = await lockFile(${JSON.stringify(path)});
    execSync(${JSON.stringify(`${mount} && touch "${path}"`)});
    while (lock.isHeld());`;

    const command = ["-rm", process.execPath, "--input-type=module", "-e", program];
    const { status } = spawnSync("unshare", command, { timeout: 20_000 });

    expect(status).toBe(0);
  },
);

test("the owner is found in the kernel's table by device, inode and byte", () => {
  const table = [
    "1: POSIX  ADVISORY  READ 11 fe:00:42 1073741826 1073742335",
    "2: FLOCK  ADVISORY  WRITE 12 fe:00:42 0 EOF",
    "3: POSIX  ADVISORY  WRITE 13 fe:00:142 1073741825 1073741825",
    "4: POSIX  ADVISORY  WRITE 14 fe:00:42 0 0",
    "5: POSIX  ADVISORY  WRITE 15 fe:00:42 1073741825 1073741825",
    "6: POSIX  ADVISORY  WRITE 16 00:2a:42 1073741825 1073741825",
    "",
  ].join("\n");
  expect(ownersIn(table, ["fe:00:42"])).toEqual([15]);
  expect(ownersIn(table, ["fe:00:142"])).toEqual([13]);
  expect(ownersIn(table, ["fe:00:7"])).toEqual([]);
  expect(ownersIn(table.replace("WRITE 15", "WRITE 0"), ["fe:00:42"])).toEqual([]);
  expect(ownersIn("", ["fe:00:42"])).toEqual([]);
});

test.skipIf(!isLinux)(
  "readers share a lock, and they and a writer in another process keep each other out",
  async () => {
    const { disk, path } = await lockPath();
    await writeFile(path, "");
    const writer = startHolder([]);
    await writer.line();
    const tryToWrite = (): Promise<string> => {
      writer.child.stdin.write(`${path}\n`);
      return writer.line();
    };

    const [first, second] = [
      await disk.forReading().lock(path),
      await disk.forReading().lock(path),
    ];
    await first.release();
    expect(await tryToWrite()).toContain("is locked by another process");
    await second.release();
    expect(await tryToWrite()).toBe("locked");

    await expect(disk.forReading().lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
  },
);

test.skipIf(!isLinux)(
  "a reader is kept out by a writer that has copied the lock's file",
  async () => {
    const { disk, path } = await lockPath();
    const lock = await disk.lock(path);
    onTestFinished(() => lock.release());

    await readFile(path); // gives up the lock of SQLite, which names its owner

    await expect(disk.forReading().lock(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });
  },
);

test.skipIf(!canMount)(
  "a writer of the same inode on another device keeps no reader out",
  async () => {
    // Each new tmpfs numbers its inodes from the start.
    const program = `import { execFileSync } from "node:child_process";
    import { writeFileSync } from "node:fs";
    import { lockFile, shareLock } from "${new URL("../../src/disk/file-lock.ts", import.meta.url).href}";
    const [written, read] = process.argv.slice(1).map((folder) => {
      execFileSync("mount", ["-t", "tmpfs", "none", folder]);
      writeFileSync(folder + "/lock", "");
      return folder + "/lock";
    });
    const lock = await lockFile(written);
    for (const path of [written, read]) console.log(await shareLock(path).then(() => "shared", ({ code }) => code));
    await lock.release();`;
    const folders = [await tempFolder(), await tempFolder()];

    const command = ["-rm", process.execPath, "--input-type=module", "-e", program, ...folders];
    const { stdout } = spawnSync("unshare", command, { encoding: "utf8" });

    expect(stdout).toBe("DISK_LOCKED\nshared\n");
  },
);
