import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { chmodSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { fileKeyProvider, open } from "@kvs/query";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { contentsOf } from "./folder-contents.ts";
import { RUNAWAY_FILTER, fillRunaway, untilOperations } from "./runaway-query.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const { folder, run, spawned, lines, values, write, url } = servedKvsctl();
const PEOPLE = [
  { _id: "ada", born: 1815, city: "London" },
  { _id: "alan", born: 1912, city: "London" },
  { _id: "kurt", born: 1906, city: "Brno" },
];
const BY_CITY = '[{"$sortByCount":"$city"}]';
const CITIES = [
  { _id: "London", count: 2 },
  { _id: "Brno", count: 1 },
];
let db: ConnectedDatabase;

beforeAll(async () => {
  db = await connect(url(), { timeoutMs: 240_000, connectTimeoutMs: 240_000 });
  await db.collection("people").insertMany(PEOPLE);
  await db.collection("people").createIndex("born");
});
afterAll(() => db.close());

/** A command that is expected to fail: its exit code and its message. */
async function failure(...words: string[]): Promise<string> {
  const { exitCode, stderr } = await run(...words);
  return `${exitCode} ${stderr}`;
}

/** Starts a process, and gives it to the test while it runs. */
function start(...words: string[]) {
  const seen = { stdout: "", stderr: "" };
  let child!: ChildProcessWithoutNullStreams;
  const ended = spawned(words, {
    onSpawn: (started) => (child = started),
    onStdout: (text) => (seen.stdout = text),
    onStderr: (text) => (seen.stderr = text),
  });
  const until = (stream: keyof typeof seen, text: string): Promise<void> =>
    vi.waitFor(() => expect(seen[stream]).toContain(text), 120_000);
  return { child, ended, until };
}

describe("queries", () => {
  test("count and distinct take a filter", async () => {
    expect(await values("count", "people")).toEqual([3]);
    expect(await values("count", "people", '{"born":{"$gt":1900}}')).toEqual([2]);
    const anyCase = ["--collation", '{"locale":"en","strength":2}'];
    expect(await values("count", "people", '{"city":"BRNO"}', ...anyCase)).toEqual([1]);
    expect(await values("distinct", "people", "city")).toEqual(["Brno", "London"]);
    expect(await values("distinct", "people", "born", '{"city":"Brno"}')).toEqual([1906]);
    expect(await run("count", "peple")).toMatchObject({
      stdout: "0\n",
      stderr: "kvsctl: there is no collection peple; did you mean people?\n",
    });
  });

  test("find prints a page with the token of the next", async () => {
    const find = ["find", "people", '{"sort":{"born":-1}}', "--limit", "2"];
    const [first] = (await values(...find, "--page")) as [{ documents: unknown; next: string }];

    expect(first.documents).toEqual(PEOPLE.slice(1));
    expect(await values(...find, "--after", first.next)).toEqual([
      { documents: [PEOPLE[0]], next: null },
    ]);
    expect(await failure(...find, "--after", "null")).toContain(
      '"after" is not a valid page token',
    );
    expect(await failure(...find, "--page", "--live")).toContain(
      "cannot be used with --live or --tail",
    );
  });

  test("a pipeline is a word, a file or standard input", async () => {
    const file = write("cities.json", `\uFEFF${BY_CITY}\r\n`);

    expect(await values("aggregate", "people", BY_CITY)).toEqual(CITIES);
    expect(await values("aggregate", "people", file)).toEqual(CITIES);
    expect((await spawned(["aggregate", "people"], { input: '{"$count":"n"}' })).stdout).toBe(
      '{"n":3}\n',
    );
    expect(await lines("aggregate", "people", '[{"$out":"copy"}]')).toEqual([
      "$out has written the results",
    ]);
    expect(await values("find", "copy")).toEqual(PEOPLE);
    expect(await failure("aggregate", "people", "none.json")).toContain(
      "the file none.json does not exist",
    );
    expect(await failure("aggregate", "people", write("empty.json", ""))).toMatch(
      /but got nothing\n$/,
    );
    expect(await failure("aggregate", "people", "[1]")).toContain("expected a pipeline such as");
  });

  test("explain draws a filter, a query and a pipeline as a tree, or prints JSON", async () => {
    const tree = async (query: string): Promise<string> =>
      (await lines("explain", "people", query, "--hint", "born_1")).join("\n");

    expect(await tree('{"born":1815}')).toMatch(
      /^find in people: 1 document in \d+ ms\n├─ read index born_1 \(born: 1 value\), about 1 row\n└─ examined 1 key and 1 document$/,
    );
    expect(await tree('{"sort":{"city":1},"limit":2}')).toMatch(/: 2 documents [^]*├─ sort, /);
    expect(await tree('[{"$match":{"born":{"$gt":1900}}},{"$group":{"_id":"$city"}}]')).toMatch(
      /^pipeline on people: 2 documents .*\n├─ query: 2 documents\n│ {2}├─ read index born_1 [^]*\n└─ \$group: 2 documents$/,
    );
    expect(await values("explain", "people", '{"city":"Brno"}', "--json")).toMatchObject([
      { plan: { type: "scan" }, documentsExamined: 3, documentsReturned: 1 },
    ]);
  });

  test("Ctrl-C stops a query and an update on the server, and leaves the work of others", async () => {
    await fillRunaway(db, "runaway");
    const filter = JSON.stringify(RUNAWAY_FILTER);
    const patient = ["--timeout", "600000"];
    const query = start("count", "runaway", filter, ...patient);
    const change = ["--filter", filter, "--many", '{"$set":{"a":1}}'];
    const update = start("update", "runaway", ...change, ...patient);
    await untilOperations(db, "runaway", 2);

    update.child.kill("SIGINT");
    expect(await update.ended).toMatchObject({
      exitCode: 130,
      stderr: expect.stringContaining("stopped; nothing was changed") as string,
    });
    await untilOperations(db, "runaway", 1);

    query.child.kill("SIGINT");
    expect((await query.ended).stderr).toBe("");
    await untilOperations(db, "runaway", 0);
  });
});

describe("update", () => {
  test("takes all operators, paths, pipelines and array filters", async () => {
    await db.collection("carts").insert({ _id: "a", n: 1, items: [{ count: 1 }, { count: 9 }] });
    const large = ["--array-filters", '[{"large.count":{"$gt":5}}]'];

    await lines("update", "carts", "a", '{"$inc":{"n":2},"$set":{"to.city":"Oslo"}}');
    await lines("update", "carts", "a", '{"$mul":{"items.$[large].count":2}}', ...large);
    await lines("update", "carts", "a", '[{"$set":{"sum":{"$sum":"$items.count"}}}]');

    expect(await values("find", "carts")).toEqual([
      { _id: "a", n: 3, items: [{ count: 1 }, { count: 18 }], to: { city: "Oslo" }, sum: 19 },
    ]);
  });

  test("changes the first match of a filter, or all, or inserts", async () => {
    await db.collection("tasks").insertMany([{ n: 1 }, { n: 1 }, { n: 1 }]);
    const update = (...words: string[]) => run("update", "tasks", ...words, '{"$inc":{"n":1}}');
    const said = async (...words: string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await update(...words);
      return `${exitCode} ${stdout}${stderr}`.split("\n")[0]!;
    };

    expect(await said("--filter", '{"n":1}')).toBe("0 matched 1 document, changed 1");
    expect(await said("--filter", '{"n":1}', "--many")).toBe("0 matched 2 documents, changed 2");
    expect(await said("--filter", "{}", "--many", "--in-parts")).toContain("changed 3");
    expect(await said("--filter", '{"n":1}')).toBe("1 matched 0 documents, changed 0");
    expect(await said("--filter", '{"n":1}', "--many")).toBe("0 matched 0 documents, changed 0");
    expect(await said("--filter", '{"_id":"x"}', "--upsert")).toBe("0 inserted x");
    expect(await said("y", "--upsert")).toBe("0 inserted y");
    expect(await said()).toMatch(/^2 .*either a document id or --filter/);
    expect(await said("x", "--filter", "{}")).toMatch(/^2 .*either a document id or --filter/);
    expect(await said("x", "--many")).toMatch(/^2 .*--many needs --filter/);
    expect(await values("distinct", "tasks", "n")).toEqual([1, 3]);
  });
});

describe("watch", () => {
  const idsIn = (stdout: string): string[] =>
    Array.from(stdout.matchAll(/"id":"(\w+)"/g), ([, id]) => id!);

  test("resumes from its token file, and prints each matching commit once", async () => {
    const orders = db.collection("orders");
    await orders.insert({ _id: "a", paid: true });
    const words = ["orders", '{"paid":true}', "--token-file", "orders.token", "--snapshot"];
    const next = async (...more: string[]): Promise<string[]> =>
      idsIn((await lines("watch", ...words, "--no-follow", ...more)).join("\n"));

    expect(await next()).toEqual(["a"]);
    for (const _id of ["b", "c", "d", "e"]) await orders.insert({ _id, paid: _id !== "e" });

    expect(await next("--limit", "1")).toEqual(["b"]);
    expect(await next()).toEqual(["c", "d"]);
    expect(await next()).toEqual([]);
    expect(await failure("watch", "--no-follow")).toContain("--from TOKEN");
  });

  test("says after Ctrl-C where to go on", async () => {
    const watcher = start("watch");
    await watcher.until("stderr", "watching");
    await db.collection("events").insert({ _id: "seen" });
    await watcher.until("stdout", "seen");

    watcher.child.kill("SIGINT");
    const { exitCode, stderr } = await watcher.ended;
    await db.collection("events").insert({ _id: "later" });

    expect(exitCode).toBe(130);
    const [, token = ""] = /resume with --from (\S+)\n$/.exec(stderr) ?? [];
    expect(idsIn((await lines("watch", "--from", token, "--no-follow")).join())).toEqual(["later"]);
  });

  test("ends quietly on a closed pipe, and does not count the commit that it could not print", async () => {
    const words = ["watch", "people", "--token-file", "people.token"];
    const watcher = start(...words);
    await watcher.until("stderr", "watching");
    await vi.waitFor(() => readFileSync(join(folder, "people.token")), 120_000);
    await new Promise((resolve) => watcher.child.stdout.once("close", resolve).destroy());

    await db.collection("people").update("ada", PEOPLE[0]!);

    expect(await watcher.ended).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(/^kvsctl: watching .*\n$/) as string,
    });
    expect(idsIn((await lines(...words, "--no-follow")).join())).toEqual(["ada"]);
  });
});

test("find --live prints the result, and then how it changes", async () => {
  await db.collection("scores").insert({ _id: "ada", n: 1 });
  const finder = start("find", "scores", '{"sort":{"n":-1}}', "--live");
  await finder.until("stdout", "ada");

  await db.collection("scores").insert({ _id: "bob", n: 2 });
  await finder.until("stdout", "bob");
  finder.child.kill("SIGINT");

  const printed = (await finder.ended).stdout.trim().split("\n");
  expect(printed.map((line): unknown => JSON.parse(line))).toMatchObject([
    { documents: [{ _id: "ada", n: 1 }] },
    { changes: [{ type: "entered", index: 0, document: { _id: "bob", n: 2 } }] },
  ]);
});

describe("administration", () => {
  test("collections are created, changed, renamed and listed, and their database is dropped", async () => {
    const crm = ["--url", url().replace("/default", "/crm")];
    await lines("collection", "create", "drafts", "--validator", '{"n":{"$gt":0}}', ...crm);
    expect(await failure("insert", "drafts", '{"n":0}', ...crm)).toContain("SCHEMA_VIOLATION");
    await lines("collection", "set", "drafts", "--action", "warn", ...crm);
    await lines("collection", "rename", "drafts", "leads", ...crm);

    expect(await lines("collection", "list", ...crm)).toEqual(["leads"]);
    expect(await values("collection", "list", "--json", ...crm)).toMatchObject([
      { name: "leads", options: { validator: { n: { $gt: 0 } }, validationAction: "warn" } },
    ]);
    expect(await lines("database", "list")).toEqual(["crm", "default"]);
    expect(await failure("database", "delete", "crm", "--yes")).toContain(
      "the selected database is default",
    );
    expect(await failure("database", "delete", "crm", ...crm)).toContain(
      "pass --yes to delete the database",
    );
    expect(await lines("database", "delete", "crm", "--yes", ...crm)).toEqual(["dropped crm"]);
    expect(await values("database", "list", "--json")).toEqual([{ name: "default" }]);
  });

  test("an index is hidden and shown again", async () => {
    await db.collection("notes").createIndex("at");

    await lines("index", "set", "notes", "at_1", "--hide");
    expect((await db.collection("notes").indexes())[1]).toMatchObject({ hidden: true });
    await lines("index", "set", "notes", "at_1", "--unhide");
    expect((await db.collection("notes").indexes())[1]).not.toMatchObject({ hidden: true });
  });

  test("a setting of the change log leaves the others as they are", async () => {
    await lines("change-log", "set", "--mode", "on");
    await lines("change-log", "set", "--max-age", "2d");

    expect(await values("change-log", "show", "--json")).toMatchObject([
      { mode: "on", maxAgeMs: 172_800_000 },
    ]);
    expect(await lines("checkpoint")).toEqual(["checkpoint complete"]);
  });

  test("increment adds to a key, and ttl and expire show and change its expiry", async () => {
    expect(await values("increment", "visits", "--ttl", "1h")).toEqual([1]);
    expect(await values("increment", "visits", "-5")).toEqual([-4]);
    const { expiresAtMs } = (await db.kv.getEntry("visits"))!;
    await lines("put", "visits", "7", "--keep-ttl");

    expect(await lines("ttl", "visits")).toEqual([new Date(expiresAtMs!).toISOString()]);
    expect(await lines("expire", "visits", "never")).toEqual(["visits never expires"]);
    expect(await values("ttl", "visits", "--json")).toEqual([{ expiresAtMs: null }]);
    expect(await failure("increment", "visits", "1.5")).toContain("must be a safe integer");
    expect(await failure("expire", "visits", "5")).toContain("a duration such as 90s");
    expect(await run("expire", "unknown", "1h")).toMatchObject({ exitCode: 1 });
  });

  test("keys expire, are written by version, and are scanned in a range", async () => {
    for (const key of ["a", "b", "c", "d"]) await lines("put", key, "1", "--if-version", "0");
    await lines("put", "bb", "1", "--ttl", "1ms");

    expect(await failure("put", "a", "2", "--if-version", "0")).toContain("VERSION_MISMATCH");
    expect(await failure("del", "a", "--if-version", "1")).toContain("VERSION_MISMATCH");
    expect(await failure("put", "a", "2", "--ttl", "5")).toContain("a duration such as 90s");
    await vi.waitFor(async () => expect(await db.kv.get("bb")).toBeUndefined(), 120_000);
    expect(await values("scan", "--gte", "b", "--lt", "d", "--reverse", "--json")).toMatchObject([
      { key: "c" },
      { key: "b" },
    ]);
  });
});

describe("--data-dir", () => {
  const inShop = ["--data-dir", "app", "--database", "shop"];
  let token: string;

  beforeAll(async () => {
    await using app = await open(join(folder, "app"), { database: "shop" });
    token = await app.watch().token();
    await app.collection("people").insertMany(PEOPLE);
    await app.collection("people").setSchema({ required: ["born"] });
    await app.kv.put("greeting", "hello");
  });

  test("serves every command that reads, and the folder stays as it is", async () => {
    const before = contentsOf(join(folder, "app"));
    const commands: readonly (readonly [string, string])[] = [
      ["get greeting", "hello"],
      ["scan", "greeting"],
      ["find people", '"kurt"'],
      ["count people", "3"],
      ["distinct people city", '"Brno"'],
      [`aggregate people ${BY_CITY}`, '"count":2'],
      ["explain people", "examined 0 keys and 3 documents"],
      [`watch --from ${token}`, '"key":"greeting"'],
      ["export people --format csv", "kurt,1906,Brno"],
      ["index list people", "_id_"],
      ["schema show people", '"required"'],
      ["schema check people", "0 of 3"],
      ["stats", "people"],
      ["database list", "shop"],
      ["collection list", "people"],
      ["change-log show", "mode auto"],
      ["txn list", "no transaction"],
    ];

    for (const [line, expected] of commands)
      expect((await lines(...line.split(" "), ...inShop)).join(), line).toContain(expected);

    expect(contentsOf(join(folder, "app"))).toEqual(before);
  });

  test("says what keeps it from a folder", async () => {
    const keyFile = write("master.keys", `${(await lines("encryption-key", "create"))[0]}\n`);
    chmodSync(join(folder, keyFile), 0o600);
    const encryption = { provider: fileKeyProvider(join(folder, keyFile)) };
    await (await open(join(folder, "secret"), { encryption })).close();
    const count = (...words: string[]) => failure("count", "people", "--data-dir", ...words);

    expect(await count("none")).toMatch(/^1 kvsctl: the directory none does not exist; /);
    expect(existsSync(join(folder, "none"))).toBe(false);
    expect(await count(keyFile)).toMatch(/^1 kvsctl: master.keys is a file; /);
    expect(await count(".")).toMatch(/^1 kvsctl: . contains no KVS data; /);
    expect(await count("data")).toMatch(/^1 .* data is in use by .* omit --data-dir/);
    expect(await count("secret")).toMatch(/^1 .*encrypted; .*--key-file/);
    expect(await count("secret", "--key-file", keyFile)).toMatch(/^0 /);
    expect(await count("app")).toMatch(/^0 .*default has no data; use --database .*: shop\n/);
    expect(await failure("count", "people", "--database", "shop")).toContain(
      "put the database name in --url",
    );
  });
});
