import { spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import { connect } from "@kvs/client";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { empty } from "../src/commands/change-documents.ts";
import { update } from "../src/commands/update.ts";
import { Output } from "../src/output.ts";
import type { Invocation } from "../src/invocation.ts";
import { runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

/** More than the batches that an import has under way. */
const RECORDS = 2100;

let folder: string;
let server: ServerProcess;
let kvsctl: WarmKvsctl;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  kvsctl = new WarmKvsctl();
  server = await ServerProcess.start({ dataDir: join(folder, "data") });
});

afterAll(async () => {
  await Promise.all([server.stop(), kvsctl.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

/** Runs a command against the server. */
function run(...words: string[]): Promise<Ending> {
  return kvsctl.run(words, { cwd: folder, variables: { KVS_URL: server.url } });
}

/** A command that is expected to succeed: the lines it prints. */
async function lines(...words: string[]): Promise<string[]> {
  const { exitCode, stdout, stderr } = await run(...words);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  return stdout.split("\n").slice(0, -1);
}

async function values(...words: string[]): Promise<unknown[]> {
  return (await lines(...words)).map((line) => JSON.parse(line) as unknown);
}

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return name;
}

test("prepared transactions of the running server are listed and decided", async () => {
  const db = await connect(server.url, { timeoutMs: 300_000, connectTimeoutMs: 300_000 });
  for (const name of ["one", "two"]) {
    const tx = await db.begin();
    await tx.put(["prepared", name], name);
    await tx.prepare(name, { coordinator: "of the test" });
  }
  expect(await values("txn", "list", "--json")).toMatchObject([
    { globalId: "one", coordinator: "of the test", keyCount: 1 },
    { globalId: "two", coordinator: "of the test", keyCount: 1 },
  ]);
  expect(await lines("txn", "commit", "one")).toEqual([
    expect.stringMatching(/^committed transaction one at version \d+$/u),
  ]);
  expect(await lines("txn", "rollback", "two")).toEqual(["rolled back transaction two"]);
  expect((await run("txn", "rollback", "nobody")).stderr).toContain("TXN_UNKNOWN_PREPARED");
  expect(await lines("txn", "list")).toEqual(["no transaction is in doubt"]);
  expect(await db.kv.get(["prepared", "one"])).toBe("one");
  await db.kv.delete(["prepared", "one"]);
  await db.close();
});

test.skipIf(!existsSync("/dev/full"))("output that cannot be written is told in a line", () => {
  const main = fileURLToPath(new URL("../bin/kvsctl.js", import.meta.url));
  const full = openSync("/dev/full", "w");

  const { status, stderr } = spawnSync(process.execPath, [main, "--help"], {
    encoding: "utf8",
    stdio: ["ignore", full, "pipe"],
  });
  closeSync(full);

  expect(status).toBe(1);
  expect(stderr).toMatch(/^kvsctl: the output cannot be written \(ENOSPC\).*\n$/);
});

test("a command is a process that ends with what it found", async () => {
  const variables = { KVS_URL: server.url };
  const real = (...words: string[]) => runKvsctl(words, { cwd: folder, variables });
  expect(await real("put", "real", "process")).toMatchObject({ exitCode: 0, stderr: "" });

  const [found, absent, wrong] = await Promise.all([
    real("get", "real"),
    real("get", "x"),
    real("got"),
  ]);

  expect(found).toEqual({ exitCode: 0, stdout: "process\n", stderr: "" });
  expect(absent).toEqual({ exitCode: 1, stdout: "", stderr: "" });
  expect(wrong).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("Did you mean get?") as string,
  });
});

test("put, get and del", async () => {
  expect(await lines("put", "greeting", '{"hello":"world"}')).toMatchObject([
    expect.stringMatching(/^put greeting \(version \d+\)$/),
  ]);
  expect(await lines("get", "greeting")).toEqual(['{"hello":"world"}']);
  expect(await lines("put", "text", "no JSON")).toHaveLength(1);
  expect(await lines("get", "text")).toEqual(["no JSON"]);
  expect(await lines("get", "text", "--json")).toEqual(['"no JSON"']);
  expect(await lines("del", "text")).toEqual(["deleted text"]);
  expect(await run("get", "text")).toEqual({ exitCode: 1, stdout: "", stderr: "" });
  expect(await run("del", "text")).toMatchObject({ exitCode: 1, stdout: "key text not found\n" });
  expect(await run("del", "text", "--json")).toMatchObject({ stdout: '{"deleted":false}\n' });
});

test("keys and values may be negative, begin with a dash, or have parts", async () => {
  const json = ["--json"];
  await lines("put", "degrees", "-5");
  await lines("put", "--", "-key", "--value");
  await lines("put", '["user",7]', "[1,2]");

  expect(await values("get", "degrees", ...json)).toEqual([-5]);
  expect(await lines("get", "--", "-key")).toEqual(["--value"]);
  expect(await values("get", '["user",7]', ...json)).toEqual([[1, 2]]);
  const refused = await run("get", "-key");
  expect(refused.exitCode).toBe(2);
  expect(refused.stderr).toContain("starts with a dash: kvsctl get -- -key");
});

test("scan lists keys in order, with a prefix and a limit", async () => {
  for (const key of ["scan:b", "scan:a", "scan:c"]) await lines("put", key, "v\tw");

  const found = await values("--json", "scan", "--prefix", "scan:", "--limit", "2");

  expect(found).toMatchObject([{ key: "scan:a" }, { key: "scan:b", value: "v\tw" }]);
  const plain = await lines("scan", "--prefix", "scan:");
  expect(plain.map((line) => line.split("\t")[0])).toEqual(["scan:a", "scan:b", "scan:c"]);
});

test("a pipe gets everything: no limit is made up", async () => {
  write("many.jsonl", Array.from({ length: 120 }, (_, n) => `{"n":${n}}`).join("\n"));
  await lines("import", "many", "many.jsonl");

  expect(await lines("find", "many")).toHaveLength(120);
  expect(await lines("find", "many", "--json")).toHaveLength(120);
  expect(
    await values(
      "find",
      "many",
      '{"filter":{"n":{"$gte":5}},"limit":2,"projection":{"n":1,"_id":0}}',
    ),
  ).toEqual([{ n: 5 }, { n: 6 }]);
});

test("insert and find, with values that JSON has no place for", async () => {
  const [first] = await values(
    "insert",
    "people",
    '{"name":"Ada","born":{"$date":"1815-12-10"}}',
    "--json",
  );

  expect(await values("find", "people", '{"filter":{"name":"Ada"}}', "--json")).toEqual([
    { ...(first as object), name: "Ada", born: { $date: "1815-12-10T00:00:00.000Z" } },
  ]);
});

test("stats as a table and as JSON", async () => {
  const table = (await lines("stats")).join("\n");
  for (const row of ["database", "open transactions", "committed, rolled back"]) {
    expect(table).toContain(`│ ${row} `);
  }
  const transactions = { open: 0, locks: 0, waits: 0, deadlocks: 0 };
  expect(await values("stats", "--json")).toMatchObject([{ name: "default", transactions }]);
});

test("databases are made by the first write, and named by the URL", async () => {
  const url = server.url.replace("/default", "/other");
  await lines("put", "where", '"other"', "--url", url);

  expect(await lines("--url", url, "get", "where")).toEqual(["other"]);
  expect(await lines("--url", server.url, "get", "where", "--url", url)).toEqual(["other"]);
  expect((await run("get", "where")).exitCode).toBe(1);
});

test.each(["json", "jsonl", "csv"])(
  "import, export and import of a %s file of 2,100 records",
  async (format) => {
    const documents = Array.from({ length: RECORDS }, (_, n) => ({
      name: `city "${n}", é\n`,
      population: n * 7,
      code: `0${n}`,
      ...(format === "csv" ? {} : { tags: ["a", n, null], nested: { deep: { "": true } } }),
    }));
    const text = {
      json: JSON.stringify(documents, null, 2),
      jsonl: documents.map((each) => JSON.stringify(each)).join("\n"),
      csv: `name,population,code\r\n${documents
        .map((each) => `"${each.name.replaceAll('"', '""')}",${each.population},${each.code}`)
        .join("\r\n")}\r\n`,
    }[format]!;
    const file = write(`cities.${format}`, text);

    expect(await values("import", `${format}_1`, file, "--json")).toMatchObject([
      { inserted: RECORDS, existing: 0, bad: 0 },
    ]);
    const version = async (): Promise<number> =>
      ((await values("stats", "--json"))[0] as { version: number }).version;
    // The server's upkeep writes now and then; an import that writes would do so each time.
    for (let round = 0; ; round++) {
      const before = await version();
      expect(await values("import", `${format}_1`, file, "--json")).toMatchObject([
        { inserted: 0, existing: RECORDS, bad: 0 },
      ]);
      if ((await version()) === before) break;
      expect(round, "a repeated import writes nothing").toBeLessThan(5);
    }

    const found = await values("find", `${format}_1`);
    expect(found).toEqual(
      documents.map((each, at) => ({ _id: `${file}:${String(at + 1).padStart(9, "0")}`, ...each })),
    );
    for (const ending of ["jsonl", "json"]) {
      const exported = `${format}.out.${ending}`;
      expect(await lines("export", `${format}_1`, exported)).toEqual([
        `exported ${RECORDS} documents to ${exported}`,
      ]);
      await lines("import", `${format}_${ending}`, exported);
      expect(await values("export", `${format}_${ending}`)).toEqual(found);
    }
    expect(readdirSync(folder).filter((name) => name.endsWith(".partial"))).toEqual([]);
  },
);

test("standard input and output are -", async () => {
  const options = { cwd: folder, variables: { KVS_URL: server.url } };
  const imported = await runKvsctl(["import", "piped", "-"], {
    ...options,
    input: '{"_id":7}\n{"_id":"x"}\n',
  });

  expect(imported).toMatchObject({ exitCode: 0, stderr: "" });
  expect(await values("export", "piped", "-")).toEqual([{ _id: 7 }, { _id: "x" }]);
});

test("bad records are named by number and line, and the others are stored", async () => {
  const file = write(
    "bad.jsonl",
    '{"a":1}\n{"a":}\n\n[1]\n{"_id":[1]}\n{"_id":{"$a":1}}\n{"a":2}\n',
  );

  const ending = await run("import", "bad", file);

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toMatch(
    /^record 2, line 2: invalid JSON: .*\nrecord 3, line 4: a document must be an object, .*\nrecord 4, line 5: .*_id cannot be an array\nrecord 5, line 6: .*_id.*\n$/,
  );
  expect(ending.stdout).toMatch(/^imported 2 documents, 4 bad \(/);
  expect(await values("export", "bad")).toMatchObject([{ a: 1 }, { a: 2 }]);
});

test("--stop-on-error stops at the first bad record; what stood before it is stored", async () => {
  const file = write("stop.jsonl", '{"a":1}\n{"a":}\n{"a":2}\n');

  const ending = await run("import", "stopped", file, "--stop-on-error");

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toMatch(
    /^kvsctl: record 2, line 2: invalid JSON: .*\n {2}stored 1 document from the file; to import the rest, run the same command/,
  );
  expect(await values("export", "stopped")).toMatchObject([{ a: 1 }]);
});

test("an import that Ctrl-C stopped says how to go on, and goes on", async () => {
  const count = 60_000;
  const file = write(
    "long.jsonl",
    `{bad\n${Array.from({ length: count }, (_, n) => `{"n":${n}}`).join("\n")}`,
  );
  const options = { cwd: folder, variables: { KVS_URL: server.url } };

  // The bad first record is named as soon as the import has begun.
  const stopped = await runKvsctl(["import", "long", file], {
    ...options,
    onStderr: (text, kill) => {
      if (text.includes("record 1") && !text.includes("stopped")) kill("SIGINT");
    },
  });

  expect(stopped.exitCode).toBe(130);
  expect(stopped.stderr).toMatch(
    /kvsctl: stopped; stored \d+ documents? from the file; to import the rest, run the same command/,
  );
  const goingOn = await run("import", "long", file, "--json");
  const { inserted, existing } = JSON.parse(goingOn.stdout) as Record<string, number>;
  expect(inserted! + existing!).toBe(count);
  expect(existing).toBe(Number(/(\d+) documents? from the file/.exec(stopped.stderr)![1]));
});

test("an empty file is imported as nothing", async () => {
  for (const name of ["empty.json", "empty.jsonl", "empty.csv"]) {
    expect((await lines("import", "empty", write(name, "")))[0]).toMatch(/^imported 0 documents/);
  }
});

test("files are seen from the caller's folder", async () => {
  const callers = join(folder, "callers");
  mkdirSync(callers);
  writeFileSync(join(callers, "here.jsonl"), '{"_id":"1"}\n');
  const variables = { KVS_URL: server.url, INIT_CWD: callers };

  const imported = await runKvsctl(["import", "here", "here.jsonl"], { cwd: folder, variables });
  const exported = await runKvsctl(["export", "here", "out.jsonl"], { cwd: folder, variables });

  expect([imported.exitCode, exported.exitCode]).toEqual([0, 0]);
  expect(readFileSync(join(callers, "out.jsonl"), "utf8")).toBe('{"_id":"1"}\n');
});

test("mistakes are told in a line, with what was meant", async () => {
  await lines("insert", "people", "{}");
  const cases: readonly (readonly [readonly string[], number, RegExp])[] = [
    [["gte", "x"], 2, /unknown command 'gte'\n\(Did you mean get\?\)/],
    [["set", "a", "1"], 2, /^kvsctl: unknown command 'set'\n\(Did you mean put\?\)\n/],
    [["rm", "people"], 2, /Did you mean del or delete\?/],
    [
      ["encryption-key", "x"],
      2,
      /\(usage: kvsctl encryption-key <create\|list\|rotate\|rewrap>; add --help/,
    ],
    [["get"], 2, /missing required argument 'key'\n\(usage: kvsctl get <key>; add --help/],
    [["scan", "x"], 2, /Expected 0 arguments but got 1: x\.\n\(usage: .*\)\n$/],
    [
      ["find", '{"a":1}', "people"],
      1,
      /expected a collection name, but got \{"a":1\}; the name must come before/,
    ],
    [["export", "x.jsonl", "people"], 1, /the file must come last: kvsctl export people x\.jsonl/],
    [["backup", "restore", "none"], 1, /^kvsctl: the file none does not exist\n$/],
    [["history", "check", "."], 1, /^kvsctl: \. cannot be read: it is a directory\n$/],
    [["encryption-key", "list", "--data-dir", "none"], 1, /^kvsctl: none contains no KVS data; /],
    [["get", "x", "--jsno"], 2, /unknown option '--jsno'\n\(Did you mean --json\?\)/],
    [
      ["find", "people", '{"filer":{}}'],
      1,
      /unknown query option "filer" .*did you mean "filter"\?\n$/,
    ],
    [["find", "people", '{"age":5}'], 1, /put conditions in "filter": \{"filter":\{"age":…\}\}\n$/],
    [["find", "people", "{age:5}"], 1, /^kvsctl: invalid JSON: .*; expected a query such as /],
    [["find", "people", '{"filter":{"a":{"$foo":1}}}'], 1, /\$foo.*\(QUERY_/],
    [
      ["export", "people", "people.txt"],
      1,
      /people.txt has an unknown extension; export to .jsonl/,
    ],
    [
      ["import", "bad.jsonl", "people"],
      1,
      /the file people does not exist; the file must come last: kvsctl import people bad.jsonl/,
    ],
    [["import", "x", "a.xlsx"], 1, /the file a.xlsx does not exist/],
    [["insert", "people", "[1]"], 1, /expected a document such as/],
    [["insert", "bad$name", "{}"], 1, /invalid collection name "bad\$name"/],
    [["import", "x", "none.json"], 1, /the file none\.json does not exist/],
    [["import", "x", "."], 1, /pass --format json, jsonl or csv/],
    [["import", "x", ".", "--format", "csv"], 1, /\. cannot be read: it is a directory/],
    [["import", "x", "a.json", "--format", "xml"], 2, /Allowed choices are json, jsonl, csv/],
    [["export", "people", "people.tsv"], 1, /export to \.csv/],
    [["export", "people", "none/people.json"], 1, /cannot be written \(ENOENT\)/],
    [["get", "x", "--url", "http://x"], 1, /must start with kvs:\/\/.*\(BAD_URL\)/],
    [["page", "dump", "x"], 2, /must be a whole number/],
  ];
  for (const [words, exitCode, message] of cases) {
    const ending = await run(...words);

    expect({ words, exitCode: ending.exitCode }).toEqual({ words, exitCode });
    expect(ending.stderr).toMatch(message);
    expect(ending.stderr).not.toContain("    at ");
    expect(ending.stdout).toBe("");
  }
});

test("a file that cannot be opened is named, and ends no process with a stack trace", async () => {
  const socket = createServer().listen(join(folder, "socket.json"));
  await once(socket, "listening");

  expect(await run("import", "x", "socket.json")).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: "kvsctl: socket.json cannot be read: ENXIO\n",
  });
  socket.close();
});

test("a collection that is not there is named, with the one that was meant", async () => {
  await lines("insert", "people", "{}");

  expect(await run("find", "peple")).toEqual({
    exitCode: 0,
    stdout: "",
    stderr: "kvsctl: there is no collection peple; did you mean people?\n",
  });
});

test("without a server it says how to start one", async () => {
  const ending = await run("get", "x", "--url", "kvs://127.0.0.1:1/default");

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toBe(
    "kvsctl: cannot connect to a server at 127.0.0.1:1 (CONNECTION_FAILED)\n" +
      "  is the server running? start it with: npm start\n" +
      "  to use another server, pass --url kvs://host:port/database or set KVS_URL\n",
  );
});

test("help and version succeed", async () => {
  expect((await lines("--version"))[0]).toMatch(/^\d+\.\d+\.\d+$/);
  expect((await lines("--help-all")).join("\n")).toContain("import <collection> <file>");
  expect((await lines("wal", "dump", "--help")).join("\n")).toContain("--data-dir <folder>");
});

test("integers beyond 2^53 keep their digits, also as _id", async () => {
  const ids = ["9007199254740992", "9007199254740993"];
  const file = write("posts.jsonl", ids.map((id) => `{"_id":${id},"author":${id}}`).join("\n"));
  await lines("import", "posts", file);
  await lines("put", "big", ids[1]!);

  const posts = ids.map((id) => ({ _id: { $bigint: id }, author: { $bigint: id } }));
  expect(await values("find", "posts", "--json")).toEqual(posts);
  expect(await values("find", "posts", `{"filter":{"author":${ids[1]!}}}`)).toEqual([posts[1]]);
  expect(await values("get", "big")).toEqual([{ $bigint: ids[1] }]);
});

test("values that no document can hold are refused; what is rounded is told", async () => {
  const file = write(
    "unfit.jsonl",
    '{"a":1e400}\n{"a":18446744073709551617}\n{"a":{"$date":"7"}}\n{"a":3.14159265358979323846}\n',
  );

  const { exitCode, stderr } = await run("import", "unfit", file);

  expect({ exitCode, lines: stderr.split("\n") }).toEqual({
    exitCode: 1,
    lines: [
      expect.stringMatching(/^record 1, line 1: 1e400 is out of range for a number; /),
      expect.stringMatching(
        /^record 2, line 2: the integer 18446744073709551617 does not fit in 64 bits; /,
      ),
      expect.stringMatching(/^record 3, line 3: "7" is not a valid date; /),
      "record 4, line 4: 3.14159265358979323846 is kept as 3.141592653589793",
      "",
    ],
  });
  expect(await run("put", "unfit", "1e400")).toMatchObject({ exitCode: 1, stdout: "" });
});

test("an export of a collection that is not there leaves the file as it was", async () => {
  await lines("insert", "backed_up", '{"_id":"1"}');
  await lines("export", "backed_up", "backup.jsonl");

  const failed = await run("export", "backed_pu", "backup.jsonl");

  expect(failed).toEqual({
    exitCode: 1,
    stdout: "",
    stderr:
      "kvsctl: there is no collection backed_pu; did you mean backed_up?; nothing was exported\n",
  });
  expect(readFileSync(join(folder, "backup.jsonl"), "utf8")).toBe('{"_id":"1"}\n');
  expect(readdirSync(folder).filter((name) => name.endsWith(".partial"))).toEqual([]);
});

test("JSON whose quotes the shell took away is stored as text, with a warning", async () => {
  const { exitCode, stderr } = await run("put", "[user,7]", "{x:1}");

  expect(exitCode).toBe(0);
  expect(stderr).toContain("the key is not valid JSON, so it is stored as a string: [user,7]\n");
  expect(stderr).toContain("the value is not valid JSON, so it is stored as a string: {x:1}\n");
  expect(stderr).toContain(`in single quotes: '{"x":1}'\n`);
  expect((await run("put", "a", "{x:1,", "y:2}")).stderr).toContain(
    "braces or quotes in single quotes",
  );
});

test("a second file of the same name is stored or refused, never passed over", async () => {
  for (const month of ["may", "june"]) {
    mkdirSync(join(folder, month));
    write(
      `${month}/visits.csv`,
      `day,visits\n${month}-01,7\n${month}-02,${month === "may" ? 8 : "?"}\n`,
    );
  }
  expect((await lines("import", "visits", "may/visits.csv")).slice(1)).toEqual([
    "  columns of text: day",
    "  columns of numbers: visits",
  ]);

  const refused = await run("import", "visits", "june/visits.csv");

  expect(refused).toMatchObject({ exitCode: 1, stdout: "" });
  expect(refused.stderr).toMatch(
    /^kvsctl: record 1, line 2: a different document already has the id visits\.csv:000000001; nothing was stored\n {2}--replace .*\n {2}--skip .*\n {2}--name NAME .*\n$/,
  );
  expect((await lines("import", "visits", "june/visits.csv", "--name", "june")).slice(1)).toEqual([
    "  columns of text: day, visits",
    '  visits is stored as text because line 3 has "?"; --null TEXT treats that text as a missing value',
    '  visits is a string in line 2 ("7"), but existing documents have a number (7)',
  ]);
  expect(await values("find", "visits", '{"projection":{"day":1,"_id":0}}')).toEqual(
    ["june-01", "june-02", "may-01", "may-02"].map((day) => ({ day })),
  );
  const types = ["--type", "day=text", "--type", "visits=text", "--replace"];
  expect(await values("import", "visits", "may/visits.csv", ...types, "--json")).toMatchObject([
    { inserted: 0, existing: 0, replaced: 2, bad: 0, columns: { day: "text", visits: "text" } },
  ]);
});

test("dates that stay text are told, with the option that reads them", async () => {
  const file = write("bank.csv", "day;amount\n31.01.2026;7,50\n");

  expect((await lines("import", "bank", file)).at(-1)).toMatch(
    /^ {2}the values of day look like dates with the day first \("31\.01\.2026" in line 2\), but are stored as strings; to convert them, use --type day=dmy$/,
  );
  await lines("import", "bank", file, "--type", "day=dmy", "--replace");
  expect(await values("find", "bank", '{"projection":{"_id":0}}')).toEqual([
    { day: { $date: "2026-01-31T00:00:00.000Z" }, amount: 7.5 },
  ]);
});

test("an import tells where its members differ from those of documents that were there", async () => {
  const ada = '{"_id":"1","name":"Ada","birth_date":{"$date":"1984-03-09"},"balance":7}';
  await lines("insert", "customers", ada);
  const file = write("more.csv", "Name,Birth Date,balance,remarks\nEve,1990-07-01,n/a,new\n");

  expect((await lines("import", "customers", file)).slice(3)).toEqual(
    [
      'balance is a string in line 2 ("n/a"), but existing documents have a number (7)',
      "existing documents spell some field names differently; to match them, pass --rename Name=name --rename 'Birth Date=birth_date'",
      "fields that are new to the collection: remarks",
    ].map((hint) => `  ${hint}`),
  );
  const renames = ["--rename", "Name=name", "--rename", "Birth Date=birth_date"];
  const right = [...renames, "--type", "Birth Date=date", "--null", "n/a", "--replace"];
  expect(await values("import", "customers", file, ...right, "--json")).toEqual([
    expect.not.objectContaining({ hints: expect.anything() }),
  ]);
  expect(await values("find", "customers", '{"filter":{"name":"Eve"}}')).toEqual([
    {
      _id: "more.csv:000000001",
      name: "Eve",
      birth_date: { $date: "1990-07-01T00:00:00.000Z" },
      remarks: "new",
    },
  ]);
  expect(await run("import", "customers", file, "--rename", "Nam=name")).toMatchObject({
    exitCode: 1,
    stderr: "kvsctl: there is no column Nam; did you mean Name?\n",
  });
});

test("a file of CSV without names is noticed", async () => {
  const file = write("nameless.csv", "1,Ada\n2,Eve\n");

  expect((await lines("import", "nameless", file)).at(-1)).toBe(
    "  the first line was used as the header; if it is a record, pass --header 0",
  );
  expect((await lines("import", "nameless", file, "--header", "0", "--replace")).at(-1)).toBe(
    "  columns of numbers: column_1",
  );
  expect(await values("find", "nameless", '{"projection":{"_id":0}}')).toEqual([
    { column_1: 1, column_2: "Ada" },
    { column_1: 2, column_2: "Eve" },
  ]);
});

test("records of a second pipe are not taken for those of the first", async () => {
  const pipe = (...words: string[]): Promise<Ending> =>
    runKvsctl(["import", "events", "-", ...words], {
      cwd: folder,
      variables: { KVS_URL: server.url },
      input: '[{"click":1},\n{"click":2},\n{"click":3}]\n',
    });
  expect(await pipe()).toMatchObject({ exitCode: 0, stderr: "" });

  const [second, resumed, named] = [
    await pipe(),
    await pipe("--resume"),
    await pipe("--name", "b"),
  ];

  expect(second.exitCode).toBe(1);
  expect(second.stderr).toMatch(
    /an identical document .* stdin:000000001; nothing was stored\n {2}--resume .*\n {2}--name /,
  );
  expect(resumed.stdout).toMatch(/^imported 0 documents, 3 already present/);
  expect(named.stdout).toMatch(/^imported 3 documents \(/);
});

test("documents are replaced and changed, each only if it is there", async () => {
  await lines("insert", "staff", '{"_id":"7","name":"Ada","age":36,"note":"x"}');

  expect(
    await lines("update", "staff", "7", '{"$set":{"age":37,"a b":[1]},"$unset":{"note":""}}'),
  ).toEqual(["updated 7"]);
  expect(await values("find", "staff")).toEqual([{ _id: "7", name: "Ada", age: 37, "a b": [1] }]);
  expect(await values("replace", "staff", "7", '{"name":"Eve"}', "--json")).toEqual([
    { replaced: true },
  ]);
  expect(await run("replace", "staff", "8", "{}")).toMatchObject({
    exitCode: 1,
    stdout: "document 8 not found in staff\n",
  });
  expect(await run("update", "staff", "8", '{"$set":{"a":1}}')).toMatchObject({ exitCode: 1 });
  await lines("replace", "staff", "8", '{"name":"Bob"}', "--upsert");
  expect(await values("find", "staff")).toEqual([
    { _id: "7", name: "Eve" },
    { _id: "8", name: "Bob" },
  ]);
  const wrong = [
    [
      '{"age":37}',
      /^kvsctl: an update must use operators, such as \{"\$set":\{"age":37\}\}; to replace the whole document, use kvsctl replace/,
    ],
    ['{"$sett":{"age":37}}', /unknown update operator "\$sett"; did you mean \$set\?/],
    ['{"$set":7}', /\$set must be an object, .*, but got a number/],
  ] as const;
  for (const [change, message] of wrong) {
    const { exitCode, stderr } = await run("update", "staff", "7", change);
    expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringMatching(message) });
  }
});

/** What a command called in this process works with, and what it wrote. */
function ownInvocation(): { readonly invocation: Invocation; readonly written: () => unknown } {
  const stream = new PassThrough({ encoding: "utf8" });
  const output = new Output(true, stream as unknown as NodeJS.WriteStream);
  const options = { url: server.url, json: true, timeout: 60_000 };
  return {
    invocation: { options: { ...options, consistency: "linearizable" }, output },
    written: () => JSON.parse(stream.read() as string) as unknown,
  };
}

test("changes that several make at the same time are all kept", async () => {
  await lines("insert", "counters", '{"_id":"c"}');
  const names = ["a", "b", "c", "d"];

  const target = { collection: "counters", id: "c" };
  await Promise.all(
    names.map((name) => update(ownInvocation().invocation, target, `{"$set":{"${name}":1}}`)),
  );

  expect(await values("find", "counters")).toEqual([{ _id: "c", a: 1, b: 1, c: 1, d: 1 }]);
});

test("documents are deleted by id and by filter, and only with --yes where nobody can be asked", async () => {
  const file = write("n.jsonl", Array.from({ length: 2000 }, (_, n) => `{"n":${n}}`).join("\n"));
  await lines("import", "numbers", file, "--name", "n");
  const rest = async (): Promise<number> => (await values("find", "numbers")).length;

  expect(await lines("delete", "numbers", "n:000000001", "n:000000002")).toEqual([
    "deleted 2 documents",
  ]);
  expect(await run("delete", "numbers", "n:000000001", "n:000000003")).toEqual({
    exitCode: 1,
    stdout: "deleted 1 document\n",
    stderr: "kvsctl: not found in numbers: n:000000001\n",
  });
  const some = ["delete", "numbers", "--filter", '{"n":{"$lt":1000}}'];
  expect(await run(...some)).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: "kvsctl: this would delete 997 documents from numbers; pass --yes to confirm\n",
  });
  expect(await rest()).toBe(1997);
  expect(await values(...some, "--yes", "--json")).toEqual([{ deleted: 997 }]);
  expect(await rest()).toBe(1000);
  expect((await run("collection", "empty", "numbers")).stderr).toContain(
    "this would delete 1000 documents from numbers",
  );
  expect(await lines("collection", "empty", "numbers", "--yes")).toEqual([
    "deleted 1000 documents",
  ]);
  expect(await lines("collection", "empty", "numbers")).toEqual(["deleted 0 documents"]);
  const listed = async (): Promise<unknown> => (await values("stats", "--json"))[0];
  expect(await listed()).toMatchObject({ collections: expect.arrayContaining(["numbers"]) });
  expect(await lines("collection", "delete", "numbers", "--yes")).toEqual([
    "deleted 0 documents",
    "dropped numbers",
  ]);
  expect(await listed()).toMatchObject({
    collections: expect.not.arrayContaining(["numbers"]),
  });
  expect((await run("collection", "delete", "numbers", "--yes")).stderr).toContain(
    "there is no collection numbers",
  );
  await lines("insert", "numbers", "{}");
  const wrong = [
    [["delete", "numbers"], /specify either document ids or a filter, such as --filter/],
    [
      ["delete", "numbers", '{"n":1}'],
      /no document has the id \{"n":1\}; to delete by a filter, pass it with --filter/,
    ],
    [
      ["delete", "numbers", "--filter", '{"filter":{"n":1}}'],
      /pass the conditions directly, without a "filter" wrapper/,
    ],
    [
      ["collection", "empty", "nmbers", "--yes"],
      /no collection nmbers; did you mean numbers\?; nothing was deleted/,
    ],
  ] as const;
  for (const [words, message] of wrong) {
    const { exitCode, stderr } = await run(...words);
    expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringMatching(message) });
  }
});

test("a deletion that Ctrl-C stopped ends with what is under way, and goes on", async () => {
  const file = write("m.jsonl", Array.from({ length: 1000 }, (_, n) => `{"n":${n}}`).join("\n"));
  await lines("import", "emptied", file);
  const { invocation, written } = ownInvocation();
  // As soon as the deletion listens, before its first documents are gone.
  const interrupt = (name: string | symbol): void => {
    if (name !== "SIGINT") return;
    process.off("newListener", interrupt);
    queueMicrotask(() => process.emit("SIGINT"));
  };
  process.on("newListener", interrupt);

  await empty(invocation, "emptied", { yes: true });

  const { exitCode } = process;
  process.exitCode = undefined;
  expect({ exitCode, ...(written() as object) }).toEqual({ exitCode: 130, deleted: 256 });
  expect(await lines("collection", "empty", "emptied", "--yes")).toEqual(["deleted 744 documents"]);
});
