import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { contentsOf } from "./folder-contents.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

let kvsctl: WarmKvsctl;
let folder: string;
let dataDir: string;

beforeAll(() => {
  kvsctl = new WarmKvsctl();
});
afterAll(() => kvsctl.stop());
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  dataDir = join(folder, "kvs-data");
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function exportWith(...words: (string | number)[]): Promise<Ending> {
  return kvsctl.run(["standby", "export", ...words.map(String)], { cwd: folder });
}

function linesOf(text: string): unknown[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as unknown);
}

test("the commits of a killed, encrypted server are exported, and its files stay as they are", async () => {
  const keyFile = join(folder, "master.keys");
  writeFileSync(keyFile, (await kvsctl.run(["encryption-key", "create"], { cwd: folder })).stdout, {
    mode: 0o600,
  });
  const server = await ServerProcess.start({ dataDir, flags: ["--encryption-key-file", keyFile] });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  const db = await connect(server.url);
  const { version: fork } = await db.kv.put("shared", 1);
  await db.collection("orders").insert({ _id: "A-2", total: 2n ** 60n, at: new Date(0) });
  await db.kv.delete("shared");
  const transfer = await db.begin();
  await transfer.put("credit", "Ada");
  await transfer.prepare("transfer-17", { coordinator: "bank" });
  await db.close();
  const flags = ["--key-file", keyFile, "--after", fork];
  const running = await exportWith("lost.jsonl", ...flags);
  await server.stop("SIGKILL");
  const before = contentsOf(dataDir);

  const withoutKey = await exportWith("lost.jsonl", "--after", fork);
  const withoutFork = await exportWith("lost.jsonl", "--key-file", keyFile);
  const done = await exportWith("lost.jsonl", ...flags, "--extended-json", "canonical");
  const again = await exportWith("lost.jsonl", ...flags);

  expect(running.stderr).toMatch(/kvs-data is in use by a server.*; stop it first/);
  expect(withoutKey.stderr).toContain("the data is encrypted");
  expect(withoutFork.stderr).toContain("has no record of where the sites diverged");
  expect(done.stdout).toMatch(
    new RegExp(
      `^exported 4 changes after version ${fork} .* to lost.jsonl\nWARNING: .* 1 prepared transaction with .*\n.*\n$`,
    ),
  );
  expect(again.stderr).toContain("lost.jsonl already exists");
  expect(linesOf(readFileSync(join(folder, "lost.jsonl"), "utf8"))).toMatchObject([
    { op: "create", database: "default", collection: "orders" },
    { op: "put", id: "A-2", document: { total: { $numberLong: "1152921504606846976" } } },
    { op: "delete", database: "default", key: "shared" },
    {
      op: "prepare",
      globalId: "transfer-17",
      coordinator: "bank",
      outcome: "in-doubt",
      writes: [{ op: "put", database: "default", key: "credit", value: "Ada" }],
    },
  ]);
  expect(contentsOf(dataDir)).toEqual(before);
});

test("an embedded database that is backed up has its deletions; another one says what it cannot tell", async () => {
  const found: Ending[] = [];
  for (const backupTo of [join(folder, "target"), undefined]) {
    rmSync(dataDir, { recursive: true, force: true });
    const db = await open(dataDir, backupTo === undefined ? {} : { backupTo });
    const { version: fork } = await db.kv.put("shared", 1);
    const { version } = await db.kv.put("late", { n: 1 });
    await db.kv.delete("shared");
    await db.close();

    found.push(await exportWith("-", "--after", fork));

    expect(linesOf(found.at(-1)!.stdout)[0]).toEqual({
      version,
      time: { $date: expect.any(String) },
      op: "put",
      database: "default",
      key: "late",
      value: { n: 1 },
    });
  }

  expect(found.map(({ stdout }) => linesOf(stdout).length)).toEqual([2, 1]);
  expect(found[0]!.stderr).not.toContain("WARNING");
  expect(found[1]!.stderr).toContain("it does not show which rows or accounts were deleted");
});
