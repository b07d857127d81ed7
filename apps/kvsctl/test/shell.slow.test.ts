import type { ChildProcess } from "node:child_process";
import { chmodSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { KvsError } from "@kvs/env";
import { open } from "@kvs/query";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { type Invocation, newInvocation } from "../src/invocation.ts";
import { Completer } from "../src/shell/completer.ts";
import { Evaluator, isIncomplete } from "../src/shell/evaluator.ts";
import { SavedInputs } from "../src/shell/saved-inputs.ts";
import { ShellConnection } from "../src/shell/shell-connection.ts";
import { contentsOf } from "./folder-contents.ts";
import { RUNAWAY_FILTER, fillRunaway, untilOperations } from "./runaway-query.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

// The machine may be busy. terminal.rig.ts has the prompt in a pseudo-terminal.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const { folder, run, spawned, lines, write, url } = servedKvsctl();
const evaluated = (code: string, ...words: string[]) => lines("shell", "--eval", code, ...words);
let db: ConnectedDatabase;

beforeAll(async () => {
  db = await connect(url(), { timeoutMs: 240_000, connectTimeoutMs: 240_000 });
  await db.collection("users").insertMany([
    { _id: "ada", age: 36, address: { city: "London" }, pets: [{ kind: "cat" }] },
    { _id: "bob", age: 7, "a\u001B[2J": 1, 'a"+b()+"': 1, "a'": 1, "a\\": 1 },
  ]);
  await db.collection("old notes").insert({ title: "x" });
});
afterAll(() => db.close());

async function connectionTo(folderFlags?: { dataDir: string }): Promise<ShellConnection> {
  const options = { url: url(), json: false, timeout: 240_000, consistency: undefined };
  const invocation: Invocation = newInvocation({ ...options, folder: folderFlags });
  const connection = await ShellConnection.open(invocation, false);
  onTestFinished(() => connection.close());
  return connection;
}

describe("scripts", () => {
  test("--eval prints the value of a promise, of a cursor, or after await", async () => {
    expect(await evaluated('db.collection("users").count()')).toEqual(["2"]);
    expect(await evaluated("const n = await db.users.count(); n + 1")).toEqual(["3"]);
    expect(await evaluated("db.users.find().project({ age: 1 })")).toEqual([
      '{"_id":"ada","age":36}',
      '{"_id":"bob","age":7}',
    ]);
    expect(await evaluated("{ a: 1n, b: [-0] }", "--eval", "db.name")).toEqual([
      '{"a":{"$numberLong":"1"},"b":[{"$number":"-0"}]}',
      "default",
    ]);
    expect(await evaluated("db.name", "--json")).toEqual(['"default"']);
  });

  test("the types of values are globals, with and without new", async () => {
    const code = `await db.typed.insert({ _id: ObjectId("60a000000000000000000001"), at: ISODate("2026-01-31"),
      price: new Decimal128("1.10") }); db.typed.find({ filter: { at: { $lt: new Date() } } })`;

    expect(await evaluated(code)).toEqual([
      '{"_id":{"$oid":"60a000000000000000000001"},"at":{"$date":"2026-01-31T00:00:00.000Z"},"price":{"$numberDecimal":"1.10"}}',
    ]);
  });

  test("a file prints only what it asks for, and may have the shell's commands", async () => {
    const file = write(
      "move.js",
      "#!/usr/bin/env -S kvsctl shell\nconst users = db.users\nuse other\n" +
        "await db.transaction(async (tx) => tx.collection(into).insertMany(await users.find().toArray()))\n" +
        "show collections\nprint(`a\nuse this\n`.length)\ndb.name\n",
    );

    expect(await lines("shell", file, "--eval", 'const into = "copies"')).toEqual(["copies", "11"]);
    expect(await evaluated("show dbs")).toEqual(["default", "other"]);
  });

  test.each([
    ['print(1)\nuse default\nawait db.users.insert({ _id: "ada" })\nprint(2)', /3: .*DUPLICATE_ID/],
    [
      'print(1)\nfunction add(_id) {\n  db.users.insert({ _id })\n}\nadd("ada")\nprint(2)',
      /5: .*DUPLICATE_ID/,
    ],
    ["print(1)\nnothing.here", /2: ReferenceError: nothing is not defined/],
    ["print(1)\nuse default\n\nprint(1 2)", /4: SyntaxError: /],
  ])("an error ends a script with exit code 1, and names its line: %#", async (code, message) => {
    const { exitCode, stdout, stderr } = await run("shell", write("bad.js", code));

    expect({ exitCode, stdout }).toEqual({ exitCode: 1, stdout: "1\n" });
    expect(stderr).toMatch(new RegExp(`^kvsctl: bad\\.js:${message.source}.*\n$`));
  });

  test("a write that fails and is not awaited fails the script", async () => {
    expect(
      await run("shell", "--eval", 'db.users.insert({ _id: "ada" }).then(print); 1'),
    ).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/^kvsctl: unhandled error: .*DUPLICATE_ID/) as string,
    });
  });

  test("standard input is a script, whose exit ends the process in spite of timers", async () => {
    const input = 'setInterval(() => {}, 1000); db.kv.put("last", 1); exit(3); print("never")';

    expect(await spawned(["shell"], { input })).toEqual({ exitCode: 3, stdout: "", stderr: "" });
    expect(await db.kv.get("last")).toBe(1);
  });

  test("a folder is only read, unless --write is given", async () => {
    const path = join(folder, "app");
    await (await open(path)).close();
    const before = contentsOf(path);
    const inFolder = ["--data-dir", "app"];

    for (const code of ["db.kv.put('a', 1)", "db.transaction((tx) => tx.put('a', 1))"])
      expect((await run("shell", "--eval", code, ...inFolder)).stderr).toContain("shell --write");
    expect(await evaluated("db.transaction((tx) => tx.kv.scan().toArray())", ...inFolder)).toEqual([
      "[]",
    ]);
    expect(contentsOf(path)).toEqual(before);

    await evaluated("db.kv.put('a', 1)", ...inFolder, "--write");
    expect(await lines("get", "a", ...inFolder)).toEqual(["1"]);
  });
});

describe("what a user of mongosh types", () => {
  const ADA = '{"_id":"ada","age":36}';

  test.each([
    ["db.users.find({ age: 36 }, { age: 1 }).pretty()", [ADA]],
    ["db.users.find({}, { age: 1 }, { limit: 1 })", [ADA]],
    ['db.getCollection("users").find({ age: { $gt: 9 } }).sort({ age: 1 }).size()', ["1"]],
    ["db.users.find({ limit: { $exists: true } }).itcount()", ["0"]],
    ["db.users.findOne({ age: 36 }, { age: 1 })", [ADA]],
    ["db.users.findOne({}, { comment: 1 })", ['{"_id":"ada"}']],
    ["db.users.aggregate({ $limit: 1 }, { $project: { age: 1 } }).pretty()", [ADA]],
    ["db.users.find().map((user) => user.age)", ["36", "7"]],
    ["db.users.find().forEach((user) => printjson(user.age))", ["36", "7"]],
    ['(await db.getSiblingDB("elsewhere")).getName()', ["elsewhere"]],
    ['(await db.getCollectionNames()).includes("users")', ["true"]],
    [
      "const id = ObjectId(); id instanceof ObjectId && String(new ObjectId()) > String(id)",
      ["true"],
    ],
    ["String(UUID()) === String(UUID())", ["false"]],
    [
      '[NumberInt("5"), NumberDecimal("1.10"), new ISODate("2026-01-31"), BinData(0, "AQ==")]',
      ['[5,{"$numberDecimal":"1.10"},{"$date":"2026-01-31T00:00:00.000Z"},{"$binary":"AQ=="}]'],
    ],
    // These are the library's.
    ["db.users.find({ limit: 1, projection: { age: 1 } }, { exact: true })", [ADA]],
    ["db.users.find({ filter: { $or: [{ age: 36 }] } }).project({ age: 1 })", [ADA]],
    ["db.users.findOne({}, { projection: { age: 1 }, sort: { age: -1 } })", [ADA]],
    ["db.users.count().then((count) => count + 1)", ["3"]],
  ])("%s", async (code, expected) => {
    expect(await evaluated(code)).toEqual(expected);
  });

  test("calls without await run in their order, each with its arguments as they were", async () => {
    const code = `db.createCollection("steps", { insertionOrder: true })
      const step = {}
      for (const n of [3, 1, 2]) { step.n = n; db.steps.insertOne(step) }
      db.steps.insert([{ n: 4 }, { n: 4 }])
      db.steps.createIndexes([{ n: 1 }, { a: 1 }])
      db.steps.update({ n: { $lt: 3 } }, { $inc: { n: 10 } }, { multi: true })
      db.steps.remove({ n: 4 }, true)
      db.steps.find({ n: 3 }).forEach((found) => { db.steps.update({ _id: found._id }, { n: 5 }) })
      db.steps.dropIndex({ n: 1 })
      print((await db.steps.getIndexes()).map(({ name }) => name).join())
      db.steps.renameCollection("done")
      db.done.find({}, { _id: 0 })`;

    expect(await evaluated(code)).toEqual(["_id_,a_1", ...[5, 11, 12, 4].map((n) => `{"n":${n}}`)]);
    await evaluated("db.done.dropIndexes(); db.done.deleteMany({}); 1");
    expect(await db.collection("done").count()).toBe(0);
    expect(await db.collection("done").indexes()).toHaveLength(1);
  });

  test.each([
    ["const u = db.users.findOne({ age: 36 }); u.address.city", "London"],
    ["db.users.find().toArray().length + db.users.countDocuments()", "4"],
    ['db.users.findOne({ age: 1 }) ? "found" : "absent"', "absent"],
    ["db.users.find().forEach((d) => db.copied.insertOne(d)); db.copied.count()", "2"],
    ['function ageOf(_id) { return db.users.findOne({ _id }).age }; ageOf("ada") + 1', "37"],
    ["db.users.distinct('age').filter((age) => db.users.count({ age: { $gt: age } }))", "[7]"],
    ["let sum = 0; for (const { age } of db.users.find()) sum += age; sum", "43"],
    ["Array.from(db.users.find(), (user) => user.age)", "[36,7]"],
    ["[...db.users.find().map((user) => user.age)]", "[36,7]"],
    [
      "const c = db.users.find(); let ids = ''; while (c.hasNext()) ids += c.next()._id; [ids, c.next()]",
      '["adabob",null]',
    ],
    ["const rest = db.users.find(); rest.next(); rest.hasNext(); rest.toArray().length", "1"],
    ['try { db.users.insert({ _id: "ada" }) } catch ({ code }) { code }', "DUPLICATE_ID"],
    [
      'use("elsewhere"); sleep(1); db.getName() + db.getSiblingDB("default").users.count()',
      "elsewhere2",
    ],
    [
      'db.kv.put("n", 1); db.transaction((tx) => { tx.put("n", tx.kv.get("n") + 1) }); db.kv.get("n") + 1',
      "3",
    ],
    [
      'const t = db.begin(); const seen = t.collection("users").find().limit(1).count(); t.rollback(); seen + 1',
      "2",
    ],
    ["Array.isArray(db.operations().list().operations)", "true"],
  ])("%s needs no await", async (code, expected) => {
    expect(await evaluated(code)).toEqual([expected]);
  });

  test.each([
    [
      "[1, 2].sort((a, b) => db.users.count({ a }) - b)",
      "cannot wait for the database in the callback of sort",
    ],
    ["const late = { n: db.users.count() }; await db.users.insert(late)", "romise"],
    ["db.users.findOne().age()", "TypeError: (…).age is not a function"],
    ["db.users.find({ filter: { age: 7 }, limt: 1 })", "did you mean limit?"],
    ["db.users.remove()", "filter"],
  ])("%s names the cause", async (code, message) => {
    expect((await run("shell", "--eval", code)).stderr).toContain(message);
  });

  test("find refuses an object that may be a filter on the field comment", async () => {
    expect(await run("shell", "--eval", 'db.users.find({ comment: "x" })')).toMatchObject({
      exitCode: 1,
      stdout: "",
      stderr: expect.stringContaining("find({ filter: { comment:"),
    });
  });
});

describe("Ctrl-C", () => {
  const stopped = new KvsError("OPERATION_KILLED", "stopped", { outcome: "none" });

  test("kills a script's update on the server, with exit code 130", async () => {
    await fillRunaway(db, "runaway");
    const code = `db.runaway.updateMany(${JSON.stringify(RUNAWAY_FILTER)}, { $set: { a: 1 } })`;
    let child!: ChildProcess;
    const ended = spawned(["shell", "--eval", code, "--timeout", "600000"], {
      onSpawn: (started) => (child = started),
    });
    await untilOperations(db, "runaway", 1);

    child.kill("SIGINT");

    expect((await ended).exitCode).toBe(130);
    await untilOperations(db, "runaway", 0);
  });

  test("fails the further requests of its input, rolls its transaction back, and spares the next input", async () => {
    const connection = await connectionTo();
    const stop = new AbortController();

    const ended = connection.run(stop.signal, () =>
      connection.database.transaction(async (tx) => {
        await tx.put("half", 1);
        stop.abort(stopped);
        await tx.put("other half", 1);
      }),
    );

    await expect(ended).rejects.toMatchObject({ code: "OPERATION_KILLED" });
    expect((await db.stats()).transactions).toMatchObject({ open: 0 });
    const next = () => connection.database.kv.get("half");
    expect(await connection.run(new AbortController().signal, next)).toBeUndefined();
  });

  test("ends a query in a folder", async () => {
    const dataDir = join(folder, "slow");
    const app = await open(dataDir);
    await fillRunaway(app, "runaway");
    await app.close();
    const connection = await connectionTo({ dataDir });
    const runaway = connection.database.collection("runaway");
    const stop = new AbortController();

    const ended = connection.run(stop.signal, () =>
      Promise.allSettled([runaway.count(RUNAWAY_FILTER), runaway.findOne(RUNAWAY_FILTER)]),
    );
    await runaway.findOne();
    stop.abort(stopped);

    expect(await ended).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
  });
});

test("Tab offers methods, collections and sampled fields, and runs none of the typed code", async () => {
  const connection = await connectionTo();
  const evaluator = new Evaluator();
  onTestFinished(() => evaluator.close());
  const find = vi.fn<() => void>();
  vi.stubGlobal("db", connection.database).stubGlobal("mine", { find });
  onTestFinished(() => void vi.unstubAllGlobals());
  await evaluator.evaluate('const people = db.collection("users")');
  const completer = new Completer(connection, evaluator);
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ["db.coll", ["collection", "collections"]],
    ["await db.kv.get", ["get", "getEntries", "getEntry", "getMany"]],
    ["db.users.findOneAndR", ["findOneAndReplace"]],
    ["db.users.getI", ["getIndexes"]],
    ["people.find().pre", ["pretty"]],
    ["db.users().gr", ["grant"]],
    ["db.tenants.findOneAndR", ["findOneAndReplace"]],
    ["db.tenants().su", ["suspend"]],
    ["people.findBy", []],
    ['people.find({ filter: { a: ")" } }).sort({ age: 1 }).li', ["limit", "live"]],
    ['db.collection("o', ["old notes"]],
    ["people.count({ a", ["address", "age"]],
    ['people.find().sort({ "a', ["address", "address.city", "age"]],
    ["db.collection('old notes').updateOne({}, { $set: { t", ["title"]],
    ['people.aggregate([{ $group: { _id: "$pets.', ["$pets.kind"]],
    ["people.count({ age: peo", ["people"]],
    ["use def", ["default"]],
    ["show co", ["collections"]],
    ["people.drop().th", []],
    ["mine.find().", []],
  ];

  for (const [line, expected] of cases)
    expect((await completer.complete(line))[0], line).toEqual(expected);

  expect(find).not.toHaveBeenCalled();
  expect(await db.collection("users").count()).toBe(2);
});

test("input is incomplete only if further lines could mend it", () => {
  const unfinished = [
    "f(a",
    "f({",
    "[1,",
    "a +",
    "a.",
    "`a",
    "`${a",
    "/* a",
    "{ a: 1, b: 2,",
    "if (a) {",
  ];
  const finished = [
    "",
    "a // b",
    "await f()",
    "{ a: 1, b: 2 }",
    "f(1 2)",
    "f())",
    "a }",
    '"a',
    "use it",
  ];

  expect([...unfinished, ...finished].filter(isIncomplete)).toEqual(unfinished);
});

test("the history is for its owner alone, and has no input with a secret", () => {
  const path = join(folder, write("history", "db.name\n"));
  chmodSync(path, 0o644);
  vi.stubEnv("KVS_HISTORY", path);
  onTestFinished(() => void vi.unstubAllEnvs());
  const history = new SavedInputs();

  for (const input of [
    'db.users().create("ann", {\n password:\n "hidden" })\n',
    'db.users().changePassword("hidden", "hidden")\n',
    'const url = "kvs://ann:hidden@host"\n',
    `const k = "kvs_${"0".repeat(16)}_hidden"\n`,
    ' db.kv.put("a", "hidden")\n',
    "db.users.count({\n})\n",
  ])
    history.add(input);

  expect(new SavedInputs().lines).toEqual(["db.name", "db.users.count({", "})"]);
  expect(readFileSync(path, "utf8")).not.toContain("hidden");
  expect(statSync(path).mode & 0o777).toBe(0o600);
});
