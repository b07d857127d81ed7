/** `open` with `readOnly`, on real files. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { encodeDocument } from "@kvs/codec";
import { createNodeEnvironment, newMasterKeyLine } from "@kvs/node/internal";
import { type Database, Encoded, hostedExecutor } from "@kvs/protocol/internal";
import { restoreCopy } from "@kvs/txn";
import { expect, onTestFinished, test, vi } from "vitest";
import { type OpenOptions, fileKeyProvider, open } from "../wiring/index.ts";
import { openEngine } from "../src/engine/open/open-database.ts";
import { ROOMY_CACHE } from "./fixture.ts";

const SMALL: OpenOptions = { ...ROOMY_CACHE, segmentBytes: 1 << 16 };
const READ_ONLY: OpenOptions = { ...ROOMY_CACHE, readOnly: true };

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-read-only-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function build(
  fill: (db: Database) => Promise<unknown>,
  options?: OpenOptions,
): Promise<string> {
  const path = newFolder();
  await using db = await open(path, { ...SMALL, ...options });
  await fill(db);
  return path;
}

/** Each name in a folder with its time and a checksum of its bytes. */
function stateOf(folder: string): string[] {
  return [".", ...readdirSync(folder, { recursive: true, encoding: "utf8" })].map((name) => {
    const stats = statSync(join(folder, name));
    return `${name} ${stats.ctimeMs} ${stats.isFile() && crc32(readFileSync(join(folder, name)))}`;
  });
}

async function fillWithEverything(db: Database): Promise<void> {
  await db.kv.put("kept", 1);
  await db.kv.put("expires", 2, { ttlMs: 60_000 });
  const notes = db.collection("notes", { schema: { required: ["text"] }, indexes: [{ key: "n" }] });
  await notes.createIndex({ text: "search" });
  await notes.createIndex({ place: "vector" }, { dimensions: 2 });
  await notes.insert({ _id: "a", n: 1, text: "white whale", place: [1, 0] });
  await notes.insert({ _id: "b", n: 2, text: "grey wolf", place: [0, 1] });
  await db.createCollection("readings", { timeseries: { timeField: "at" } });
  await db.collection("readings").insert({ at: new Date(0), celsius: 4 });
}

test.each(["closed", "not closed"])(
  "all reads work in a folder that was %s, and nothing in it changes",
  async (how) => {
    const [closed, image] = [newFolder(), newFolder()];
    const writer = await open(closed, SMALL);
    await fillWithEverything(writer);
    cpSync(closed, image, { recursive: true });
    await writer.close();
    const path = how === "closed" ? closed : image;
    const before = stateOf(path);
    vi.setSystemTime(Date.now() + 120_000);
    onTestFinished(() => void vi.useRealTimers());

    const db = await open(path, READ_ONLY);
    const notes = db.collection("notes", {
      schema: { required: ["text"] },
      indexes: [{ key: "n" }],
    });
    const found = {
      keys: await db.kv.scan().toArray(),
      indexed: await notes.findOne({ n: 2 }),
      words: (await notes.search("whale")).hits,
      nearest: (await notes.search({ vector: [0.1, 1], limit: 1 })).hits,
      points: await db.collection("readings").find().toArray(),
      absent: await db.transaction(async (tx) => tx.collection("absent").count()),
      live: (await notes.find().live()[Symbol.asyncIterator]().next()).value,
      inDoubt: await db.inDoubt(),
    };
    await db.checkpoint();
    await db.close();

    expect(found).toMatchObject({
      keys: [{ key: "kept" }],
      indexed: { _id: "b" },
      words: [{ document: { _id: "a" } }],
      nearest: [{ document: { _id: "b" } }],
      points: [{ celsius: 4 }],
      absent: 0,
      live: { documents: [{ _id: "a" }, { _id: "b" }] },
      inDoubt: [],
    });
    expect(stateOf(path)).toEqual(before);
  },
);

test("every write fails with an error that names the option, and has no effect", async () => {
  await using db = await open(await build(fillWithEverything), READ_ONLY);
  const notes = db.collection("notes");
  const writes: Record<string, () => Promise<unknown>> = {
    put: () => db.kv.put("kept", 2),
    delete: () => db.kv.delete("kept"),
    insert: () => notes.insert({ text: "new" }),
    intoNew: () => db.collection("new").insert({}),
    point: () => db.collection("readings").insert({ at: new Date() }),
    updateMany: () => notes.updateMany({}, { $inc: { n: 1 } }),
    deleteMany: () => notes.deleteMany({}),
    transaction: () => db.transaction((tx) => tx.put("kept", 2)),
    createIndex: () => notes.createIndex({ place: "2d" }),
    dropIndex: () => notes.dropIndex("n_1"),
    dropSchema: () => notes.dropSchema(),
    drop: () => notes.drop(),
    rename: () => db.renameCollection("notes", "other"),
    capped: () => db.createCollection("log", { capped: true, size: 4096 }),
    out: () => notes.aggregate([{ $out: "copy" }]).toArray(),
    watch: () => db.watch().token(),
    compact: () => db.compact(),
    dropDatabase: () => db.dropDatabase(),
  };

  const others: string[] = [];
  for (const [name, write] of Object.entries(writes)) {
    const outcome = await write().then(() => "done", String);
    if (!/TXN_READ_ONLY.*(?:opened with|may have the option) readOnly/u.test(outcome))
      others.push(`${name}: ${outcome}`);
  }

  expect(others).toEqual([]);
  expect([await db.kv.get("kept"), await notes.count({ n: { $lte: 2 } })]).toEqual([1, 2]);
  expect((await db.stats()).collections).toEqual(["notes", "readings"]);
});

test("a reader has the writer's past and its prepared transactions, and can make a backup", async () => {
  let version = 0;
  const path = await build(
    async (db) => {
      await db.kv.put("k", "old");
      ({ version } = await db.stats());
      await db.kv.put("k", "new");
      const transaction = await db.begin();
      await transaction.put("k", "undecided");
      await transaction.prepare("g");
    },
    { history: "1h" },
  );
  const [before, restored] = [stateOf(path), newFolder()];

  await using db = await open(path, READ_ONLY);
  await restoreCopy(createNodeEnvironment(), db.backup().copy(), restored);

  await using copy = await open(restored, READ_ONLY);
  expect([await db.at(version).kv.get("k"), await db.kv.get("k"), await copy.kv.get("k")]).toEqual([
    "old",
    "new",
    "new",
  ]);
  expect(await db.inDoubt()).toMatchObject([{ globalId: "g" }]);
  await expect(db.commitPrepared("g")).rejects.toThrow("TXN_READ_ONLY");
  expect(stateOf(path)).toEqual(before);
});

test("a write to what a prepared transaction has locked is refused as any other", async () => {
  const path = await build(async (db) => {
    await db.collection("c").insert({ _id: "a" });
    const transaction = await db.begin();
    await transaction.get("read");
    await transaction.put("written", 1);
    await transaction.collection("c").updateMany({}, { $set: { n: 1 } });
    await transaction.prepare("g");
  });
  await using db = await open(path, READ_ONLY);

  const writes = await Promise.allSettled([
    db.kv.put("written", 2),
    db.kv.put("read", 2),
    db.collection("c").updateMany({}, { $set: { n: 2 } }),
    db.collection("c").drop(),
    db.collection("c").createIndex("n"),
    db.renameCollection("c", "d"),
    db.rollbackPrepared("g"),
  ]);

  expect(writes).toMatchObject(writes.map(() => ({ reason: { code: "TXN_READ_ONLY" } })));
});

test.each([7, 400 * 24])("a folder that is %d hours old is read and watched", async (hours) => {
  let from = "";
  const path = await build(
    async (db) => {
      from = await db.watch().token();
      await fillWithEverything(db);
      await db.collection("readings").insert({ at: new Date(), celsius: 5 });
      await db.collection("visits").createIndex({ at: 1 }, { expireAfterSeconds: 60 });
      await db.collection("visits").insert({ at: new Date() });
    },
    { history: "1h" },
  );
  vi.setSystemTime(Date.now() + hours * 3_600_000);
  onTestFinished(() => void vi.useRealTimers());
  await using db = await open(path, READ_ONLY);
  const notes = db.collection("notes");
  const { version } = await db.stats();
  const served = await openEngine(createNodeEnvironment(), { path, readOnly: true });
  onTestFinished(() => served.close());
  const executor = hostedExecutor(served.engine.database("default"));

  // The HTTP API makes this request for a token. `watch` makes it only if the log is off.
  await executor.execute({ type: "startChanges", collection: undefined }, {});
  const found = {
    token: await db.watch().token(),
    commit: (await notes.watch({}, { from })[Symbol.asyncIterator]().next()).value,
    live: (await notes.find().live()[Symbol.asyncIterator]().next()).value,
    keys: await db.kv.scan().toArray(),
    counts: [await db.collection("visits").count(), await db.collection("readings").count()],
    words: (await notes.search("whale")).hits,
    past: [
      await db.at(version).kv.get("expires"),
      await db.at(new Date(Date.now() - 1000)).kv.get("kept"),
    ],
  };

  expect(found).toMatchObject({
    token: expect.any(String),
    commit: { changes: [{ id: "a" }] },
    live: { documents: [{ _id: "a" }, { _id: "b" }] },
    keys: [{ key: "kept" }],
    counts: [1, 2],
    words: [{ document: { _id: "a" } }],
    past: [2, 1],
  });
});

test("nobody waits for an index that was left unfinished", async () => {
  const path = await build((db) =>
    db.collection("c").insertMany(Array.from({ length: 100 }, (_, n) => ({ n }))),
  );
  const writer = await openEngine(createNodeEnvironment(), { ...SMALL, path });
  const definition = new Encoded(encodeDocument({ key: [["n", 1]] }));
  const executor = hostedExecutor(writer.engine.database("default"));
  await executor.execute({ type: "createIndex", collection: "c", definition }, {});
  const image = newFolder();
  cpSync(path, image, { recursive: true });
  await writer.close();

  await using db = await open(image, READ_ONLY);

  const why = /TXN_READ_ONLY.*"n_1" is not fully built/u;
  await expect(db.collection("c").createIndex({ n: 1 })).rejects.toThrow(why);
  expect(await db.collection("c").count({ n: 7 })).toBe(1);
  await expect(db.collection("c", { indexes: [{ key: "n" }] }).count()).rejects.toThrow(why);
});

test("a large sort uses the folder for temporary files, and leaves the files of others there", async () => {
  const text = "x".repeat(1 << 20);
  const path = await build(
    async (db) => {
      for (let n = 0; n < 36; n++) await db.collection("texts").insert({ n, text });
    },
    { segmentBytes: 8 << 20 },
  );
  const temporary = join(newFolder(), "temporary");
  for (const name of ["TMPDIR", "TEMP"]) vi.stubEnv(name, temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using db = await open(path, READ_ONLY);
  const sort = (): Promise<object[]> =>
    db
      .collection("texts")
      .find({ sort: { n: -1 } })
      .toArray();

  await expect(sort()).rejects.toThrow("set TMPDIR");
  mkdirSync(temporary);
  writeFileSync(join(temporary, "temporary-of-another"), "");

  expect((await sort()).map(({ n }: { n?: number }) => n)).toEqual(
    Array.from({ length: 36 }, (_, at) => 35 - at),
  );
  expect(readdirSync(temporary)).toEqual(["temporary-of-another"]);
});

test("an encrypted folder needs its key", async () => {
  const keys = join(newFolder(), "master.keys");
  writeFileSync(keys, newMasterKeyLine("a"), { mode: 0o600 });
  const encryption = { provider: fileKeyProvider(keys) };
  const path = await build((db) => db.kv.put("k", 1), { encryption });
  const before = stateOf(path);

  await expect(open(path, READ_ONLY)).rejects.toThrow("TXN_KEYS_REQUIRED");
  await using db = await open(path, { ...READ_ONLY, encryption });

  expect(await db.kv.get("k")).toBe(1);
  expect(stateOf(path)).toEqual(before);
});

test("a reader and a writer refuse each other", async () => {
  const path = await build((db) => db.kv.put("k", 1));

  const reader = await open(path, READ_ONLY);
  await expect(open(path)).rejects.toThrow("a different value for readOnly");
  await reader.close();
  const writer = await openEngine(createNodeEnvironment(), { ...SMALL, path });
  onTestFinished(() => writer.close());

  await expect(open(path, READ_ONLY)).rejects.toThrow(/DISK_LOCKED.*is open for writing/u);
});

test("a reader that could not keep a writer out fails, and never mixes old and new data", async () => {
  const path = await build((db) =>
    db.collection("c").insertMany(Array.from({ length: 500 }, () => ({ text: "old".repeat(100) }))),
  );
  rmSync(join(path, "lock"));
  await using reader = await open(path, { ...READ_ONLY, memoryBytes: 1 << 16 });

  const writer = await openEngine(createNodeEnvironment(), { ...SMALL, path });
  await writer.engine
    .database("default")
    .collection("c")
    .updateMany({}, { $set: { text: "new" } });
  await writer.close();

  await expect(reader.collection("c").distinct("text")).rejects.toThrow(
    /DISK_LOCK_LOST.*another process has changed it/u,
  );
});

test("a reader keeps its data when another folder takes the place, and the next one has the new data", async () => {
  const [path, next] = [
    await build((db) => db.kv.put("k", "old")),
    await build((db) => db.kv.put("k", "new")),
  ];
  await using early = await open(path, READ_ONLY);

  rmSync(path, { recursive: true });
  renameSync(next, path);
  await using late = await open(path, READ_ONLY);

  expect([await early.kv.get("k"), await late.kv.get("k")]).toEqual(["old", "new"]);
});

test.each([
  [{}, "TXN_NO_STORE"],
  [{ shared: true }, '"shared" cannot be combined with "readOnly"'],
  [{ backupTo: "backups" }, "backupTo cannot be combined with readOnly"],
])("readOnly with %o makes no database", async (options, why) => {
  const parent = newFolder();

  await expect(open(join(parent, "data"), { ...READ_ONLY, ...options })).rejects.toThrow(why);

  expect(readdirSync(parent)).toEqual([]);
});
