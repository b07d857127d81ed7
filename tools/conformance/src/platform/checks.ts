import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { open as openFile, readFile, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { createNodeEnvironment, IS_WINDOWS } from "@kvs/node/internal";
import { type Database } from "@kvs/protocol";
import { open, openEngine } from "@kvs/query/internal";
import { bundled } from "@kvs/server-app/testing";
import { runCases, suiteFor } from "../run-suite.ts";
import { ServerCluster } from "../server-cluster.ts";
import { ServerProcess } from "../server-process.ts";

/** Each gets an empty folder, and throws if it fails. */
export const CHECKS: ReadonlyMap<string, (folder: string) => Promise<void>> = new Map([
  ["kill", checkKill],
  ["shared", checkShared],
  ["read-only", checkReadOnly],
  ["cluster", checkCluster],
  ["kvsctl", checkKvsctl],
  ["paths", checkPaths],
  ["held-files", checkHeldFiles],
  ["embedded", checkEmbedded],
  ["client", checkClient],
]);

const SMALL = ["--memory", "16MB", "--wal-segment-size", "1MB"];
/** The writers fill a segment of the log with some sixty of these, so segments are renamed and removed while they run. */
const VALUE_BYTES = 16_000;

async function checkEmbedded(folder: string): Promise<void> {
  assert.ok(await runCases(suiteFor(folder)), "the conformance suite passes");
}

async function checkClient(folder: string): Promise<void> {
  const server = await ServerProcess.start(folder, "--network-thread", "on");
  const isGreen = await runCases(suiteFor(`kvs://127.0.0.1:${server.port}`));
  await server.stop();
  assert.ok(isGreen, "the conformance suite passes");
}

/** A writer keeps others out, and what it acknowledged is there after it was killed. */
async function checkKill(folder: string): Promise<void> {
  for (const name of ["first", "second", "third"]) {
    const writer = new Writer(folder, name, { segmentBytes: 1 << 20 });
    await writer.wrote(200);
    await assert.rejects(open(folder), { code: "DISK_LOCKED" });
    await writer.kill();

    await using database = await open(folder);
    await writer.checkIn(database);
  }
  await kvsctl("check", "--data-dir", folder);
}

/** When the owner of a shared folder is killed, a joined process takes over. An insert that happened twice would end it. */
async function checkShared(folder: string): Promise<void> {
  const owner = new Writer(folder, "owner", { shared: true });
  await owner.wrote(5);
  const joined = new Writer(folder, "joined", { shared: true });
  await joined.wrote(5);

  await owner.kill();
  await joined.wrote(20);
  assert.ok(Number(await kvsctl("count", "owner", "--data-dir", folder)) >= 5, "kvsctl joins");
  await joined.kill();

  await using database = await open(folder);
  await owner.checkIn(database);
  await joined.checkIn(database);
}

/** A writer keeps readers out, and readers do not keep each other out. */
async function checkReadOnly(folder: string): Promise<void> {
  const writer = new Writer(folder, "writer", {});
  await writer.wrote(5);
  await assert.rejects(open(folder, { readOnly: true }), { code: "DISK_LOCKED" });
  await writer.kill();

  await using reader = await open(folder, { readOnly: true });
  const other = await openEngine(createNodeEnvironment(), { path: folder, readOnly: true });
  await writer.checkIn(reader);
  await other.close();
}

/**
 * The leader is killed during writes, and comes back so far behind that a snapshot replaces its
 * store. Then the next leader is killed too, and every acknowledged write is read back.
 */
async function checkCluster(folder: string): Promise<void> {
  const cluster = await ServerCluster.start(folder, ...SMALL, "--log-entries", "100");
  await using database = await cluster.connect();
  const valueOf = (key: number): string => String(key).padEnd(VALUE_BYTES, "x");
  let acknowledged = 0;
  const write = async (count: number): Promise<void> => {
    for (const end = acknowledged + count; acknowledged < end; acknowledged++) {
      await database.kv.put(["written", acknowledged], valueOf(acknowledged));
    }
  };
  await write(10);

  const [killed] = await Promise.all([cluster.killLeader(), write(50)]);
  await write(400);
  await cluster.restart(killed);
  while (existsSync(join(folder, killed, "pages.kvs"))) await setTimeout(100);
  await Promise.all([cluster.killLeader(), write(50)]);
  await write(1); // it needs the node that came back

  for (let key = 0; key < acknowledged; key++) {
    const value = await database.kv.get(["written", key]);
    assert.ok(value === valueOf(key), `acknowledged write ${key} is read back`);
  }
  await cluster.stop();
}

async function checkKvsctl(folder: string): Promise<void> {
  const at = (name: string): string => join(folder, name);
  const server = await ServerProcess.start(at("data"), ...SMALL, "--backup-to", at("backups"));
  const url = ["--url", server.url("default")];
  await writeFile(at("people.csv"), "_id,age\r\nada,36\r\neve,7\r\n");
  await writeFile(at("people.jsonl"), "to be replaced");

  await kvsctl("import", "people", at("people.csv"), ...url);
  await kvsctl("export", "people", at("people.jsonl"), ...url);
  await kvsctl("backup", "create", at("monday.copy"), ...url);
  while (!(await kvsctl("backup", "verify", "--from", at("backups")).catch(() => undefined))) {
    await setTimeout(1000);
  }
  await server.stop();
  await kvsctl("backup", "restore", at("monday.copy"), "--data-dir", at("from copy"));
  await kvsctl("backup", "restore", "--from", at("backups"), "--data-dir", at("from backups"));

  const exported = await readFile(at("people.jsonl"), "utf8");
  assert.equal(exported, '{"_id":"ada","age":36}\n{"_id":"eve","age":7}\n');
  for (const name of ["data", "from copy", "from backups"]) {
    await kvsctl("check", "--data-dir", at(name));
    assert.equal((await kvsctl("count", "people", "--data-dir", at(name))).trim(), "2");
  }
  // Only a server that stopped in good order hands its folder over.
  await using database = await open(at("data"));
  await database.kv.put("embedded", true);
}

/** Each way to write a path finds the same store, and Windows gets no name that its programs cannot use. */
async function checkPaths(folder: string): Promise<void> {
  const long = join(folder, "Long".repeat(40), "name".repeat(40));
  await using first = await open(long);
  await first.kv.put("key", 1);
  const ofWindows = [long.replaceAll("\\", "/"), long.toLowerCase(), `\\\\?\\${long}`];

  for (const path of [pathToFileURL(long), `${long}/`, ...(IS_WINDOWS ? ofWindows : [])]) {
    await using again = await open(path);
    assert.equal(await again.kv.get("key"), 1, String(path));
  }
  for (const name of IS_WINDOWS ? ["aux", "data.", "12:00", "what?/below"] : []) {
    const refusal = { code: "DISK_DENIED", message: /choose another name/ };
    await assert.rejects(open(join(folder, name)), refusal);
  }
}

/** A file that another program holds for a moment, as a virus scanner does, is opened, replaced and removed afterwards. */
async function checkHeldFiles(folder: string): Promise<void> {
  const { disk } = createNodeEnvironment({ root: folder });
  const calls = [
    async () => (await disk.open("held")).close(),
    () => disk.rename("held", "other"),
    () => disk.rename("other", "held"),
    () => disk.unlink("held"),
  ];
  for (const call of calls) {
    await writeFile(join(folder, "held"), "");
    // UV_FS_O_EXLOCK opens the file without sharing it.
    const holder = await openFile(join(folder, "held"), IS_WINDOWS ? 0x1000_0000 : "r");
    await Promise.all([call(), setTimeout(300).then(() => holder.close())]);
  }
  await disk.syncDirectory(".");
  assert.deepEqual(await readdir(folder), []);
}

/** @returns What it prints. @throws If it fails. */
async function kvsctl(...words: string[]): Promise<string> {
  const run = promisify(execFile);
  return (await run(process.execPath, [bundled("kvsctl-main.js")!, ...words])).stdout;
}

/** A program of a user of the built package. It inserts documents one after the other, and prints a line for each. */
class Writer {
  readonly #name: string;
  readonly #child: ReturnType<typeof spawn>;
  readonly #ended: Promise<unknown>;
  #count = 0;
  #complaint = "";

  constructor(folder: string, name: string, options: object) {
    const script = `import { open } from ${JSON.stringify(pathToFileURL(bundled("index.js")!))};
      const [folder, name, options] = process.argv.slice(1);
      const collection = (await open(folder, JSON.parse(options))).collection(name);
      for (let at = 0; ; at++) {
        await collection.insert({ _id: at, text: crypto.randomBytes(${VALUE_BYTES / 2}).toString("hex") });
        console.log(at);
      }`;
    const words = ["--input-type=module", "-e", `import crypto from "node:crypto"; ${script}`];
    const child = spawn(process.execPath, [...words, folder, name, JSON.stringify(options)]);
    process.on("exit", () => child.kill("SIGKILL"));
    createInterface({ input: child.stdout }).on("line", () => this.#count++);
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#complaint += text));
    this.#name = name;
    this.#child = child;
    this.#ended = once(child, "close");
  }

  /** Waits until so many more documents are acknowledged. */
  async wrote(count: number): Promise<void> {
    for (const wanted = this.#count + count; this.#count < wanted; await setTimeout(20)) {
      assert.equal(this.#child.exitCode, null, this.#complaint);
    }
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }

  /** After its end: every acknowledged document is there. */
  async checkIn(database: Database): Promise<void> {
    const found = await database.collection(this.#name).count({ _id: { $lt: this.#count } });
    assert.equal(found, this.#count);
  }
}
