import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

let kvsctl: WarmKvsctl;

beforeAll(() => {
  kvsctl = new WarmKvsctl();
});

afterAll(() => kvsctl.stop());

let folder: string;
let server: ServerProcess | undefined;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  server = undefined;
});

afterEach(async () => {
  await server?.stop("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

function run(...words: string[]): Promise<Ending> {
  return kvsctl.run(words, {
    cwd: folder,
    variables: server === undefined ? {} : { KVS_URL: server.url },
  });
}

/** A file with fresh master keys of these names. */
async function keyFile(...names: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const name of names)
    lines.push((await run("encryption-key", "create", "--name", name)).stdout);
  const path = join(folder, `${names.at(-1)}.keys`);
  writeFileSync(path, lines.join(""), { mode: 0o600 });
  return path;
}

/** Data that a server with these settings wrote, and stopped. */
async function makeData(...flags: readonly string[]): Promise<void> {
  server = await ServerProcess.start({ dataDir: join(folder, "kvs-data"), flags });
  expect((await run("put", "canary", '"yellow-bird"')).exitCode).toBe(0);
  await server.stop("SIGTERM");
  server = undefined;
}

test("encrypted data: served, checked, copied, restored, with the master key alone", async () => {
  const keys = await keyFile("main");
  await makeData("--encryption-key-file", keys);
  for (const file of ["pages.kvs", "keys"]) {
    expect(readFileSync(join(folder, "kvs-data", file)).includes("yellow-bird")).toBe(false);
  }
  const refused = await run("check");
  expect([refused.exitCode, refused.stderr]).toEqual([1, expect.stringContaining("--key-file")]);
  expect(await run("check", "--key-file", keys)).toMatchObject({
    exitCode: 0,
    stdout: "no problems found in ./kvs-data\n",
  });

  expect((await run("copy", "data.copy", "--key-file", keys)).stdout).toContain(
    "copied ./kvs-data to",
  );
  expect(readFileSync(join(folder, "data.copy")).includes("yellow-bird")).toBe(false);
  expect(await run("backup", "verify", "data.copy")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("--key-file"),
  });
  expect(await run("backup", "verify", "data.copy", "--key-file", keys)).toMatchObject({
    exitCode: 0,
    stdout: "no problems found in data.copy\n",
  });
  const restored = await run("backup", "restore", "data.copy", "--data-dir", "again");
  expect([restored.exitCode, restored.stdout]).toEqual([0, expect.stringContaining("encrypted")]);
  const twice = await run("backup", "restore", "data.copy", "--data-dir", "again");
  expect([twice.exitCode, twice.stderr]).toEqual([1, expect.stringContaining("TXN_STORE_EXISTS")]);
  expect((await run("recover", "--data-dir", "again", "--key-file", keys)).exitCode).toBe(0);
  server = await ServerProcess.start({
    dataDir: join(folder, "again"),
    flags: ["--encryption-key-file", keys],
  });
  expect((await run("get", "canary")).stdout).toBe("yellow-bird\n");
});

test("keys are listed, wrapped anew, and rotated", async () => {
  const keys = await keyFile("old", "new");
  const both = readFileSync(keys, "utf8");
  writeFileSync(keys, both.split("\n")[0]!);
  await makeData("--encryption-key-file", keys);
  writeFileSync(keys, both);

  const rewrapped = await run("encryption-key", "rewrap", "--key-file", keys);
  expect(rewrapped.stdout).toBe("wrapped 2 keys with the master key new\n");
  writeFileSync(keys, both.split("\n")[1]!); // the old master key is destroyed
  expect((await run("encryption-key", "rotate", "--key-file", keys, "--json")).stdout).toContain(
    '"keyId":2',
  );
  const { stdout } = await run("encryption-key", "list", "--json");
  const listed = stdout.trim().split("\n");
  expect(listed.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { id: 1, state: "destroyed" },
    { id: 2, state: "current", masterKeyName: "new" },
  ]);
  expect((await run("encryption-key", "list")).stdout).toContain("current");

  const flags = ["--encryption-key-file", keys];
  server = await ServerProcess.start({ dataDir: join(folder, "kvs-data"), flags });
  expect((await run("get", "canary")).stdout).toBe("yellow-bird\n");
});

/** The files of the data directory that hold the value which `makeData` has stored. */
function filesWithPlainText(): string[] {
  return readdirSync(join(folder, "kvs-data"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => readFileSync(path).includes("yellow-bird"));
}

test("a server that starts with a key on existing data leaves no plain text in any file", async () => {
  await makeData();
  expect(filesWithPlainText().join()).toMatch(/pages\.kvs.*raft|raft.*pages\.kvs/);

  const flags = ["--encryption-key-file", await keyFile("one")];
  server = await ServerProcess.start({ dataDir: join(folder, "kvs-data"), flags });

  expect((await run("get", "canary")).stdout).toBe("yellow-bird\n");
  await server.stop("SIGKILL");
  server = undefined;
  expect(filesWithPlainText()).toEqual([]);
});

test("encryption-key rotate on unencrypted data leaves no plain text in any file", async () => {
  await makeData();

  const rotated = await run("encryption-key", "rotate", "--key-file", await keyFile("one"));

  expect([rotated.exitCode, filesWithPlainText()]).toEqual([0, []]);
});

test("data move from a key file to a command", async () => {
  const [old, fresh] = [await keyFile("old"), await keyFile("new")];
  const command = `command cat '${fresh}'`;
  await makeData("--encryption-key-file", old);
  expect((await run("check", "--key-source", command)).stderr).toContain("the master key old");
  expect((await run("check", "--other-key-source", command)).stderr).toContain(
    "only decrypts keys",
  );

  const sources = ["--key-source", command, "--other-key-source", "file old.keys"];
  const moved = await run("encryption-key", "rewrap", ...sources);
  rmSync(old);

  expect(moved.stdout).toBe("wrapped 2 keys with the master key new\n");
  const flags = ["--encryption-key-source", command];
  server = await ServerProcess.start({ dataDir: join(folder, "kvs-data"), flags });
  expect((await run("get", "canary")).stdout).toBe("yellow-bird\n");
});

test("plain data are copied and restored, and have no keys", async () => {
  await makeData();
  expect((await run("encryption-key", "list")).stdout).toBe("./kvs-data is not encrypted\n");
  expect((await run("encryption-key", "rotate")).stderr).toContain("--key-file or --key-variable");
  const twice = await run("encryption-key", "rotate", "--key-file", "x", "--key-variable", "Y");
  expect(twice.stderr).toContain("pass only one of");
  const copied = JSON.parse((await run("copy", "data.copy", "--json")).stdout) as { bytes: number };
  expect(copied.bytes).toBeGreaterThan(10_000);
  const absent = await run("backup", "restore", "absent", "--data-dir", "again");
  expect(absent.stderr).toBe("kvsctl: the file absent does not exist\n");
  mkdirSync(join(folder, "used"));
  writeFileSync(join(folder, "used", "sessions"), "");
  const used = await run("backup", "restore", "data.copy", "--data-dir", "used");
  expect([used.exitCode, used.stderr]).toEqual([1, expect.stringContaining("an empty directory")]);
  truncateSync(join(folder, "data.copy"), copied.bytes - 1);
  const cut = await run("backup", "restore", "data.copy", "--data-dir", "again");
  expect([cut.exitCode, cut.stderr]).toEqual([1, expect.stringContaining("TXN_DAMAGED_COPY")]);
  expect((await run("encryption-key", "create", "--name", "two words")).exitCode).toBe(1);
});
