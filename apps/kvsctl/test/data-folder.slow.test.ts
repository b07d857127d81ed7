import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNodeEnvironment, fileKeyProvider } from "@kvs/node";
import type { Database } from "@kvs/protocol";
import { type OpenOptions, open } from "@kvs/query";
import { openEngine, openWith } from "@kvs/query/internal";
import { connect } from "@kvs/client";
import { SharedFolder } from "@kvs/sharing";
import { Store } from "@kvs/txn";
import type { Command } from "commander";
import { beforeAll, expect, test, vi } from "vitest";
import { folderFlagsOf } from "../src/options.ts";
import { createProgram } from "../src/program.ts";
import { contentsOf } from "./folder-contents.ts";
import { parseOnly } from "./parse-only.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const { folder, run, spawned, lines, values, write, url } = servedKvsctl();

/** The commands that work on the files of a data directory, and not on its databases. */
const OF_FILES =
  /^(recover|check|wal|page|diagnose|console|cluster recover|standby export|backup restore|encryption-key (list|rotate|rewrap))\b/;
/** The commands that use neither a server nor a data directory. */
const OF_NEITHER =
  /^(demo|certificate|audit|completion|history|backup (list|log|verify)|encryption-key create)\b/;

function commandsBelow(parent: Command, prefix = ""): { path: string; command: Command }[] {
  return parent.commands.flatMap((command) =>
    command.commands.length === 0
      ? [{ path: prefix + command.name(), command }]
      : commandsBelow(command, `${prefix}${command.name()} `),
  );
}

/** The first example in a command's help, changed so that it neither asks nor waits. */
function exampleOf(path: string, command: Command): string[] {
  const line = /^ {2}kvsctl (.*?)(?: +# .*)?$/m.exec(parseOnly(`${path} --help`).output)![1]!;
  const words = line.replace(/ --(url|data-dir) \S+/, "").match(/'[^']*'|\S+/g)!;
  const added = ["--yes", "--no-follow"].filter((flag) =>
    command.options.some(({ long }) => long === flag),
  );
  return [...words.map((word) => word.replaceAll("'", "")), ...added];
}

/** Replaces the examples that would wait for input, or remove what later examples need. */
const OTHER_EXAMPLES = new Map([
  ["shell", ["shell", "--eval", "db.people.count()"]],
  ["collection rename", ["collection", "rename", "tasks", "jobs"]],
]);
/** Versions, times, sizes and rates. */
const FIGURES = /\d{5,}|[\d:.T-]{23}Z|[\d.]+ ?(\w?B|m?s|documents\/s)\b/g;
/** The width of a table's column depends on the figures in it. */
const PADDING = /([ ─])\1+/g;

const COMMANDS = commandsBelow(createProgram("0")).map(({ path, command }) => ({
  path,
  words: OTHER_EXAMPLES.get(path) ?? exampleOf(path, command),
  flags: folderFlagsOf(command),
}));
const DATA_COMMANDS = COMMANDS.filter(({ flags }) => flags !== undefined);

function openShared(name: string, options: OpenOptions = {}) {
  return openWith((...given) => SharedFolder.open(...given), join(folder, name), {
    ...options,
    shared: true,
  });
}

/** Stores what the examples refer to. */
async function fill(db: Database): Promise<void> {
  await db.kv.put("greeting", "hello");
  await db.collection("people").insert({ _id: "bob", age: 41, city: "Oslo", email: "b" });
  await db.collection("tasks").insert({ _id: "paint", owner: "ada" });
  await db.collection("tasks").setRules({ read: { owner: "$$user.sub" } });
  await db.collection("recipes").insert({ _id: 1, title: "tomato soup" });
  await db.collection("recipes").createIndex({ title: "search" });
  await db.queue("mail").add("hello");
}

beforeAll(async () => {
  write("people.schema.json", '{"required":["email"]}');
  write("people.jsonl", '{"_id":"cyd","email":"c"}\n');
  await using db = await open(join(folder, "closed"));
  await fill(db);
});

test.each(COMMANDS.filter(({ path }) => !OF_FILES.test(path)))(
  "`$path --data-dir` opens that folder, or says why it cannot",
  async ({ path, words, flags }) => {
    const { exitCode, stderr } = await run(...words, "--data-dir", "mistyped");

    const refusal = OF_NEITHER.test(path) ? "uses no data directory" : "requires a running server";
    expect(stderr).toContain(
      flags ? "the directory mistyped does not exist" : `${path} ${refusal}`,
    );
    expect(exitCode).toBe(flags ? 1 : 2);
    expect(existsSync(join(folder, "mistyped"))).toBe(false);
  },
);

test("every data command does the same on a server, a closed folder and a shared folder", async () => {
  await using served = await connect(url(), { timeoutMs: 120_000 });
  await using shared = await openShared("shared");
  await Promise.all([fill(served), fill(shared)]);
  cpSync(join(folder, "closed"), join(folder, "changed"), { recursive: true });
  // These print the name or the state of their source, so only their exit codes are compared.
  const differing = /^(stats|compact|copy|cluster verify|watch|change-log|database delete)/;
  const runOn = async (name: string, words: readonly string[], ...flags: string[]) => {
    const prefix = `${words[0]}-${name}-`;
    const own = words.map((word) => word.replace(/^(?=\w+\.(copy|token)$)/, prefix));
    const { exitCode, stdout, stderr } = await run(...own, ...flags);
    const text = (stdout + stderr).replaceAll(prefix, "").replaceAll(FIGURES, "N");
    return { exitCode, text: text.replaceAll(PADDING, "$1") };
  };

  for (const { path, words } of DATA_COMMANDS) {
    const closed = await runOn("changed", words, "--data-dir", "changed");
    const others = [await runOn("shared", words, "--data-dir", "shared")];
    if (path !== "copy") others.push(await runOn("server", words));

    const expected = differing.test(path) ? { exitCode: closed.exitCode } : closed;
    for (const other of others) expect.soft(other, path).toMatchObject(expected);
  }

  const left = await lines("collection", "list", "--data-dir", "changed");
  expect(left).toEqual(expect.arrayContaining(["jobs", "log"]));
  expect(left).not.toContain("people");
  await lines("database", "delete", "default", "--yes", "--data-dir", "changed");
  expect(await lines("collection", "list", "--data-dir", "changed")).toEqual([]);
});

test("no reading command changes a folder of an earlier release, and a backup keeps its format", async () => {
  const environment = createNodeEnvironment();
  const firstRelease = { ...environment, hooks: { ...environment.hooks, furtherFormats: -24 } };
  const old = await openEngine(firstRelease, { path: join(folder, "old"), segmentBytes: 1 << 20 });
  await old.engine.database("default").kv.put("greeting", "hello");
  await old.close();
  const before = contentsOf(join(folder, "old"));

  for (const { path, words } of DATA_COMMANDS.filter(({ flags }) => flags!.isWritable === false)) {
    const own = words.map((word) =>
      word.replace(/^(?=\w+\.(copy|token|jsonl)$)/, `old-${words[0]}-`),
    );
    const { stderr } = await run(...own, "--data-dir", "old");
    expect(stderr, path).not.toMatch(/read-only|bug/);
    expect(contentsOf(join(folder, "old")), path).toEqual(before);
  }

  await lines("backup", "restore", "old-backup-monday.copy", "--data-dir", "old-again");
  await using store = await Store.open(environment, { path: join(folder, "old-again") });
  expect(store.format).toBe(1);
});

test("a folder that a program has open without `shared` is refused with its process and the remedy", async () => {
  await using _db = await open(join(folder, "busy"));
  const owner = process.platform === "linux" ? ` (process ${process.pid})` : "";

  expect((await run("put", "a", "1", "--data-dir", "busy")).stderr).toBe(
    `kvsctl: busy is in use by a program${owner}; stop it first, or let it open the directory with {shared: true}\n`,
  );
  expect((await run("put", "a", "1", "--data-dir", "data")).stderr).toMatch(
    /data is in use by a server.*omit --data-dir/,
  );
});

test("a write starts a database in an empty directory, but not among other files", async () => {
  mkdirSync(join(folder, "empty"));

  expect((await run("get", "a", "--data-dir", "empty")).stderr).toContain("contains no KVS data");
  expect(readdirSync(join(folder, "empty"))).toEqual([]);
  expect((await run("put", "a", "1", "--data-dir", ".")).stderr).toContain("contains no KVS data");
  await lines("put", "a", "1", "--data-dir", "empty", "--database", "shop");

  await using db = await open(join(folder, "empty"), { database: "shop" });
  expect(await db.kv.get("a")).toBe(1);
});

test("an encrypted folder needs its keys, and keys never encrypt a plain folder", async () => {
  writeFileSync(join(folder, "keys"), (await lines("encryption-key", "create"))[0]!, {
    mode: 0o600,
  });
  const encryption = { provider: fileKeyProvider(join(folder, "keys")) };
  const put = (name: string, value: string, ...flags: string[]) =>
    run("put", "a", value, "--data-dir", name, ...flags);

  for (const isShared of [true, false]) {
    const db = await openShared("secret", { encryption });
    if (!isShared) await db.close();
    expect((await put("secret", "0")).stderr).toMatch(/encrypted; .*--key-file/);
    expect((await put("secret", `${isShared}`, "--key-file", "keys")).exitCode).toBe(0);
    await db.close();
    await using again = await open(join(folder, "secret"), { encryption });
    expect(await again.kv.get("a")).toBe(isShared);
  }
  expect((await put("closed", "1", "--key-file", "keys")).stderr).toContain("is not encrypted");

  await using plain = await open(join(folder, "closed"));
  expect(await plain.kv.get("a")).toBe(1);
});

test("copy backs up the shared folder of a running application", async () => {
  await using db = await openShared("running");
  await db.kv.put("greeting", "hello");

  await lines("copy", "running.copy", "--data-dir", "running");

  await lines("backup", "restore", "running.copy", "--data-dir", "running-again");
  expect(await lines("get", "greeting", "--data-dir", "running-again")).toEqual(["hello"]);
});

test("watch and find --tail follow a shared folder, and a closed folder is refused", async () => {
  await using db = await openShared("followed");
  await db.createCollection("log", { capped: true, size: 100_000 });
  const flags = ["--limit", "1", "--data-dir", "followed"];
  const followers = [
    spawned(["watch", "log", ...flags]),
    spawned(["find", "log", "--tail", ...flags]),
  ];
  const writer = setInterval(() => void db.collection("log").insert({ text: "started" }), 100);

  const endings = await Promise.all(followers).finally(() => clearInterval(writer));

  for (const { stdout, stderr } of endings) expect(stdout, stderr).toContain('"started"');
  expect((await run("find", "people", "--live", "--data-dir", "closed")).stderr).toMatch(
    /--live waits for changes.*\{shared: true\}/,
  );
});

test("the database in which a server keeps its accounts cannot be written", async () => {
  const { stderr } = await run("put", "a", "1", "--data-dir", "closed", "--database", "_cluster");

  expect(stderr).toContain("_cluster is reserved for the cluster");
});

test("a pipeline with $out writes to the folder", async () => {
  await lines("aggregate", "people", '[{"$out":"copied"}]', "--data-dir", "closed");

  expect(await values("count", "copied", "--data-dir", "closed")).toEqual([1]);
});

test("backup restore --collection restores into a folder", async () => {
  const db = await open(join(folder, "shop"), {
    database: "shop",
    backupTo: join(folder, "target"),
  });
  await db.collection("orders").insert({ _id: 1 });
  const { version } = await db.continuousBackup!.take();
  await db.collection("orders").insert({ _id: 2 });
  await db.close();
  const inShop = ["--data-dir", "shop", "--database", "shop"];

  await lines(
    ...`backup restore --from target --at ${version} --collection orders --into again`.split(" "),
    ...inShop,
  );

  expect(await values("find", "again", ...inShop)).toEqual([{ _id: 1 }]);
});

test.each([
  ["put a 1 --data-dir closed --url kvs://127.0.0.1:1", "either --url or --data-dir"],
  ["--url kvs://127.0.0.1:1 put a 1 --data-dir closed", "either --url or --data-dir"],
  ["--data-dir closed put a 1", "--data-dir must follow the command"],
  ["index --data-dir=closed list a", "--data-dir must follow the command"],
])("`%s` is rejected with: %s", async (line, message) => {
  expect(await run(...line.split(" "))).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(message) as string,
  });
});
