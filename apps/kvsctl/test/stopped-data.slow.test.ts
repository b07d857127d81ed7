import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeDocument } from "@kvs/codec";
import { createNodeEnvironment } from "@kvs/node";
import { PAGE_BYTES, PAGE_LEAF, PAGE_TYPE_OFFSET } from "@kvs/pager/internal";
import { open } from "@kvs/query";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { Store } from "@kvs/txn";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { contentsOf } from "./folder-contents.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const IN_USE = /^kvsctl: \.\/kvs-data is in use by a server( \(process \d+\))?; stop it first\n$/;

let kvsctl: WarmKvsctl;

beforeAll(() => {
  kvsctl = new WarmKvsctl();
});

afterAll(() => kvsctl.stop());

let folder: string;
let dataDir: string;
let running: ServerProcess[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  dataDir = join(folder, "kvs-data");
  running = [];
});

afterEach(async () => {
  for (const server of running) await server.stop("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

async function start(): Promise<ServerProcess> {
  const server = await ServerProcess.start({ dataDir });
  running.push(server);
  return server;
}

function run(...words: string[]): Promise<Ending> {
  const url = running.at(-1)?.url;
  return kvsctl.run(words, { cwd: folder, variables: url === undefined ? {} : { KVS_URL: url } });
}

/** A data directory with a key, left by a server that was stopped so. */
async function makeData(signal: "SIGTERM" | "SIGINT" | "SIGKILL"): Promise<void> {
  const server = await start();
  expect((await run("put", "key", '"value"')).exitCode).toBe(0);
  await server.stop(signal);
}

test.each(["SIGTERM", "SIGINT", "SIGKILL"] as const)(
  "data survives %s, and is sound",
  async (signal) => {
    await makeData(signal);

    expect(await run("check")).toEqual({
      exitCode: 0,
      stdout: "no problems found in ./kvs-data\n",
      stderr: "",
    });
    await start();
    expect((await run("get", "key")).stdout).toBe("value\n");
  },
);

test("check names a damaged page, and fails", async () => {
  await makeData("SIGTERM");
  const file = openSync(join(dataDir, "pages.kvs"), "r+");
  writeSync(file, Buffer.from([0xff, 0xff]), 0, 2, 4 * PAGE_BYTES + 100);
  closeSync(file);

  const ending = await run("check");

  expect(ending.exitCode).toBe(1);
  expect(ending.stdout).toMatch(/pages\.kvs page 4: checksum, expected \d+, found \d+\n/);
  expect(ending.stdout).toContain("restore the data from a backup");
  const values = (await run("check", "--json")).stdout.trim().split("\n");
  expect(JSON.parse(values[0]!)).toMatchObject({
    where: expect.stringContaining("page 4") as string,
  });
});

test("check names a document whose row records wrong lengths, and fails", async () => {
  const [short, long] = ["x".repeat(30), "x".repeat(40)];
  const database = await open(dataDir);
  await database.collection("orders").insert({ _id: "a", one: [short], two: [long], n: 1 });
  await database.close();
  expect((await run("check")).exitCode).toBe(0);
  const store = await Store.open(createNodeEnvironment(), { path: dataDir });
  const swapped = encodeDocument({ one: [long], two: [short], n: 1 });
  for await (const { key, value } of store.scan({ gte: Uint8Array.of(0, 0, 0, 16) })) {
    const head = value.subarray(0, -swapped.length);
    await store.batch([{ type: "put", key, value: Uint8Array.of(...head, ...swapped) }]);
  }
  await store.close();

  const ending = await run("check");

  expect(ending.exitCode).toBe(1);
  expect(ending.stdout).toContain(
    'document "a" of collection "orders" of database "default" records wrong lengths',
  );
});

test("wal verify tells segments, records and the end of the log, and fails where it is damaged", async () => {
  await makeData("SIGKILL");

  const whole = await run("wal", "verify");
  expect(whole.stderr).toBe("");
  expect(whole.exitCode).toBe(0);
  expect(whole.stdout).toMatch(
    /\.wal {2}base 0 {2}\d+ records {2}\d+ bytes {2}epochs 2 to 2 {2}not encrypted\n\d+ files, \d+ records, \d+ bytes, positions 0 to \d+, epoch 2: clean\n$/,
  );
  const values = (await run("wal", "verify", "--json")).stdout.trim().split("\n");
  expect(JSON.parse(values[0]!)).toMatchObject({ base: 0, keyIds: [] });
  expect(JSON.parse(values[1]!)).toMatchObject({ state: "clean", headPosition: 0 });

  const file = openSync(join(dataDir, "log", "00000000000000000000.wal"), "r+");
  writeSync(file, Buffer.from([0xff, 0xff]), 0, 2, 100);
  closeSync(file);
  const damaged = await run("wal", "verify");
  expect(damaged.exitCode).toBe(1);
  expect(damaged.stdout).toMatch(/: damaged\nWAL_DAMAGED: .*\.wal at offset 64 \(checksum\)/);
  expect((await run("wal", "verify", "--json")).stdout).toContain('"offset":64');
});

test("recover does what the next start would, once, and refuses data in use", async () => {
  await makeData("SIGKILL");

  const first = await run("recover");
  expect(first).toMatchObject({ exitCode: 0, stderr: "" });
  expect(first.stdout).toMatch(/^recovered \.\/kvs-data in [\d.]+ s\n/);
  expect(first.stdout).toMatch(/log read: [\d.]+ [KM]?B, \d+ records\n/);
  const second: unknown = JSON.parse((await run("recover", "--json")).stdout);
  expect(second).toMatchObject({ wasClean: true, undoneBatches: 0 });

  await start();
  expect((await run("get", "key")).stdout).toBe("value\n");
  const inUse = await run("recover");
  expect(inUse.exitCode).toBe(1);
  expect(inUse.stderr).toMatch(IN_USE);
  expect((await run("recover", "--data-dir", "nothing")).exitCode).toBe(1);
});

test("wal dump names the records", async () => {
  await makeData("SIGKILL");

  const ending = await run("wal", "dump");

  expect(ending.exitCode).toBe(0);
  expect(ending.stdout).toMatch(/^\d+ {2}BEGIN_CHECKPOINT {2}whole/m);
  expect(ending.stdout).toMatch(/^\d+ {2}MINI {2}whole/m);
  expect(ending.stdout).toMatch(/end of the log \(zeros\)\n$/);
  for (const line of (await run("wal", "dump", "--json")).stdout.trim().split("\n")) {
    expect(typeof JSON.parse(line)).toBe("string");
  }
});

test("page dump prints bytes, and the entries of a tree's page", async () => {
  await makeData("SIGTERM");
  const bytes = readFileSync(join(dataDir, "pages.kvs"));
  const pages = Array.from({ length: bytes.length / PAGE_BYTES }, (_, page) => page);
  const leaf = pages.find((page) => bytes[page * PAGE_BYTES + PAGE_TYPE_OFFSET] === PAGE_LEAF);

  const header = await run("page", "dump", "0");
  const entries = await run("page", "dump", String(leaf));
  const none = await run("page", "dump", String(pages.length));

  expect(header.stdout).toMatch(/^page 0 \(header\), intact\n00000000 /);
  expect(entries.stdout).toMatch(/^page \d+ \(leaf\), intact\n[^]*\npage \d+ \(leaf\): tree /);
  expect(none.exitCode).toBe(1);
  expect(none.stderr).toMatch(/^kvsctl: page \d+ does not exist: the file has pages 0 to \d+\n$/);
});

test("data that a server has open is left alone", async () => {
  await start();

  for (const words of [["check"], ["wal", "dump"], ["page", "dump", "0"]]) {
    const ending = await run(...words);

    expect(ending).toEqual({
      exitCode: 1,
      stdout: "",
      stderr: expect.stringMatching(IN_USE) as string,
    });
  }
});

test("a folder without data is refused, and stays as it is", async () => {
  expect(await run("check", "--data-dir", folder)).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: `kvsctl: ${folder} contains no KVS data; specify the data directory with --data-dir\n`,
  });
});

test("find reads the folder of a program, which can write there afterwards", async () => {
  const before = await open(dataDir, { database: "shop" });
  await before.collection("people").insert({ _id: "a", name: "Ada" });
  await before.close();

  const found = await run("find", "people", "--data-dir", dataDir, "--database", "shop");

  expect(found).toEqual({ exitCode: 0, stdout: '{"_id":"a","name":"Ada"}\n', stderr: "" });
  await using after = await open(dataDir, { database: "shop" });
  expect(await after.collection("people").insert({ _id: "b" })).toBe("b");
});

test("get has the last write of a killed server, and changes none of its files", async () => {
  await makeData("SIGKILL");
  const before = contentsOf(dataDir);

  const ending = await run("get", "key", "--data-dir", dataDir);

  expect(ending).toEqual({ exitCode: 0, stdout: "value\n", stderr: "" });
  expect(contentsOf(dataDir)).toEqual(before);
});

test("compact says how much the node gave back", async () => {
  await start();

  expect((await run("compact")).stdout).toMatch(/^\S+ freed [\d.]+ [KM]?B\n$/);
});
