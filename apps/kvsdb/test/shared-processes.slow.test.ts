import { type ChildProcess, execFile, fork } from "node:child_process";
import { type EventEmitter, once } from "node:events";
import { cp, mkdtemp, readFile, rm, stat, symlink, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { bundled } from "@kvs/server-app/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { open } from "../src/index.ts";
import type { Report } from "./programs/sharer.ts";

const SHARER = join(import.meta.dirname, "programs", "sharer.ts");
/** The library for other processes. The built one loads in a fraction of the time. */
const KVSDB = pathToFileURL(
  bundled("index.js") ?? join(import.meta.dirname, "../src/index.ts"),
).href;
const PATIENT = { timeout: 120_000, interval: 10 };

let root = "";
let folder = "";
const started: Sharer[] = [];

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "kvs-shared-"));
  folder = join(root, "data");
});

afterEach(async () => {
  await Promise.all(started.splice(0).map((each) => each.kill()));
  await rm(root, { recursive: true });
});

class Sharer {
  readonly done: string[] = [];
  readonly #runner: ChildProcess | Worker;
  readonly #exited: Promise<unknown>;
  #state = "starting";

  constructor(name: string, kind: "process" | "thread" = "process") {
    const argv = [folder, name, KVSDB];
    this.#runner =
      kind === "process"
        ? fork(SHARER, argv, { execArgv: [] })
        : new Worker(SHARER, { argv, execArgv: [] });
    const events: EventEmitter = this.#runner;
    this.#exited = once(events, "exit");
    events.on("message", (report: Report) => {
      if (typeof report === "string") this.#state = report;
      else this.done.push(report.done);
    });
    started.push(this);
  }

  async until(state: string): Promise<void> {
    await vi.waitUntil(() => this.#state === state, PATIENT);
  }

  tell(message: "write" | "close"): void {
    if (this.#runner instanceof Worker) this.#runner.postMessage(message, []);
    else this.#runner.send(message);
  }

  async kill(): Promise<void> {
    if (this.#runner instanceof Worker) await this.#runner.terminate();
    else this.#runner.kill("SIGKILL");
    await this.#exited;
  }
}

async function untilAllWrite(sharers: readonly Sharer[]): Promise<void> {
  const before = sharers.map(({ done }) => done.length);
  await vi.waitUntil(
    () => sharers.every(({ done }, at) => done.length > before[at]! + 24),
    PATIENT,
  );
}

function run(program: string): Promise<{ readonly stdout: string }> {
  const head = `const { open } = await import(${JSON.stringify(KVSDB)}); const folder = ${JSON.stringify(folder)};`;
  return promisify(execFile)(process.execPath, ["--input-type=module", "-e", head + program]);
}

test("callers in processes and a thread go on while the owners die, and each write happens once", async () => {
  const sharers = [new Sharer("a", "thread")];
  await sharers[0]!.until("open");
  sharers.push(...["b", "c", "d"].slice(0, fixtureSize(2, 3)).map((name) => new Sharer(name)));
  await Promise.all(sharers.map((each) => each.until("open")));

  for (const each of sharers) each.tell("write");
  const living = [...sharers];
  while (living.length > 1) {
    await untilAllWrite(living);
    await living.shift()!.kill(); // the first is the owner, and each later one may be
  }
  await untilAllWrite(living);
  living[0]!.tell("close");
  await living[0]!.until("closed");

  await using db = await open(folder);
  const stored = [
    ...(await db.collection<{ log: string[] }>("counters").get("pushed"))!.log,
    ...(await db.kv.get<string[]>("log"))!,
    ...(await db.collection<{ done: string }>("inserted").find().toArray()).map(({ done }) => done),
  ];
  expect(new Set(stored).size).toBe(stored.length);
  expect(sharers.flatMap(({ done }) => done).filter((done) => !stored.includes(done))).toEqual([]);
}, 300_000);

test("a program that never closes ends by itself, as the owner of a folder that another watches, and as a joiner", async () => {
  const owning = run(`
    const db = await open(folder, { shared: true });
    await db.kv.put("ready", 1);
    (await import("node:fs")).writeFileSync(folder + ".ready", "");
    while ((await db.kv.get("joined")) === undefined) await new Promise((wake) => setTimeout(wake, 10));
    await db.kv.put("bye", 1);`);
  await vi.waitFor(() => stat(`${folder}.ready`), PATIENT);
  await using db = await open(folder, { shared: true });
  const from = await db.watch().token();
  const watchers = [0, 1, 2].map(async () => {
    for await (const { changes } of db.watch({ from }))
      if (changes.some((change) => "key" in change && change.key === "last")) return;
  });

  await db.kv.put("joined", 1);
  await owning;
  expect(await db.kv.get("bye")).toBe(1);
  await run(`await (await open(folder, { shared: true })).kv.put("last", 1);`);

  await Promise.all(watchers);
}, 300_000);

test("the option is refused in memory, and for a folder that this thread has open without it", async () => {
  await using _plain = await open(folder);

  await expect(open(folder, { shared: true })).rejects.toThrow("a different value for shared");
  await expect(open(":memory:", { shared: true })).rejects.toThrow("requires a folder");
});

test("opens in one thread share its part, and a copy of the folder is a database of its own", async () => {
  const first = await open(folder, { shared: true });
  await using second = await open(folder, { database: "other" });
  await first.kv.put("key", "original");
  await first.close();
  await cp(folder, `${folder}-copy`, { recursive: true });

  await using copy = await open(`${folder}-copy`, { shared: true });
  await copy.kv.put("key", "copy");
  await second.kv.put("key", "other");

  const { stdout } = await run(`
    console.log((await open(folder).catch((error) => error)).message);
    console.log(await (await open(folder, { shared: true })).kv.get("key"));`);
  expect(stdout).toMatch(/^DISK_LOCKED.*\{shared: true\} in every process.*\noriginal\n$/);
}, 300_000);

test("the examples of docs/sharing.md print what they say", async () => {
  const page = await readFile(new URL("../../../docs/sharing.md", import.meta.url), "utf8");
  for (const [, name, code] of page.matchAll(/^```js\n\/\/ (\S+)\n(.*?)^```$/gms))
    await writeFile(join(root, name!), code!.replace('"kvsdb"', JSON.stringify(KVSDB)));

  const { stdout } = await promisify(execFile)(process.execPath, ["main.mjs"], { cwd: root });

  expect(stdout).toBe(`${/\/\/ → (.*)/.exec(page)![1]}\n`);
}, 300_000);

test("a joined process flushes the continuous backup, and continues it as the next owner after its link is gone", async () => {
  await symlink(await mkdtemp(join(root, "kept-")), join(root, "link"), "junction");
  const options = { shared: true, backupTo: join(root, "link", "backups") };
  const owner = await open(folder, options);
  Reflect.deleteProperty(globalThis, Symbol.for("kvsdb.openFolders")); // the next open is then like that of another thread
  await expect(open(folder, { shared: true })).rejects.toThrow('a different value of "backupTo"');
  await using joined = await open(folder, options);
  const backup = joined.continuousBackup!;

  const first = await joined.kv.put("key", 1);
  await backup.flush();
  const { archivedVersion, timeline } = backup.status();
  expect(await backup.take()).toMatchObject({ timeline, version: archivedVersion });
  await unlink(join(root, "link"));
  await owner.close();
  const second = await joined.kv.put("key", 2);
  await backup.flush();

  expect(archivedVersion).toBeGreaterThanOrEqual(first.version);
  expect(backup.status()).toMatchObject({ state: "ok", timeline, lastGapMs: undefined });
  expect(backup.status().archivedVersion).toBeGreaterThanOrEqual(second.version);
}, 300_000);

test("a process that has joined through a link takes the folder over after the link is gone", async () => {
  const [owner, link] = [new Sharer("a"), join(root, "link")];
  await owner.until("open");
  await symlink(folder, link, "junction");
  await using db = await open(link, { shared: true });

  await unlink(link);
  await owner.kill();
  await db.kv.put("after", 1);

  expect(await db.kv.get("after")).toBe(1);
  await expect(stat(link)).rejects.toThrow("ENOENT");
}, 300_000);
