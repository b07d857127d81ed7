/**
 * A program that never calls `close`, as users of level, lmdb and better-sqlite3 have them.
 *
 *     node unclosed-program.ts write|read FOLDER URL SERVER_PID
 *
 * The first writes to every kind of store. The second reads that, and waits for answers that come late. Both print a line
 * when all is done. Nothing in them ends the process.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { encodeUtf8 } from "@kvs/codec/internal";
import { Level } from "@kvs/level";
import { KvsKeyv } from "@kvs/level/keyv";
import { createNodeEnvironment } from "@kvs/node";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { Store } from "@kvs/txn";
import { Wal } from "@kvs/wal";

const KEY = encodeUtf8("key");
const VALUE = encodeUtf8("value");
/** How long the server stands still. */
const PAUSE_SECONDS = 0.3;

const [step, folder, url, serverPid] = process.argv.slice(2) as [string, string, string, string];
if (step === "write") await writeAll();
else {
  await readAll();
  await waitForAnswers();
}
console.log(`${step}: done`);

async function writeAll(): Promise<void> {
  for (const database of [await open(join(folder, "query")), await connect(url)]) {
    await database.kv.put("key", "value");
    await database.kv.put("brief", "value", { ttlMs: 3_600_000 });
    await database.kv.delete("brief");
    await database.collection("notes").insert({ _id: "note", text: "value" });
    // What is begun and never ended: a transaction with a lock, a walk.
    const transaction = await database.begin();
    await transaction.put("other", "value");
    const walk = database.kv.scan()[Symbol.asyncIterator]();
    assert.equal((await walk.next()).done, false);
  }
  const level = new Level(join(folder, "level"));
  await level.put("key", "value");
  await new KvsKeyv(join(folder, "keyv")).set("key", "value");
  const environment = createNodeEnvironment({ root: folder });
  const store = await Store.open(environment, { path: "txn" });
  await store.batch([{ type: "put", key: KEY, value: VALUE }]);
  const wal = await Wal.open(environment, { path: "wal" });
  wal.append(1, VALUE);
  await wal.sync();
}

async function readAll(): Promise<void> {
  for (const database of [await open(join(folder, "query")), await connect(url)]) {
    assert.equal(await database.kv.get("key"), "value");
    const note = await database.collection<{ text: string }>("notes").get("note");
    assert.equal(note?.text, "value");
  }
  assert.equal(await new Level(join(folder, "level")).get("key"), "value");
  assert.equal(await new KvsKeyv(join(folder, "keyv")).get("key"), "value");
  const environment = createNodeEnvironment({ root: folder });
  const store = await Store.open(environment, { path: "txn" });
  assert.deepEqual(await store.get(KEY), VALUE);
  const wal = await Wal.open(environment, { path: "wal" });
  const kinds: number[] = [];
  for await (const batch of wal.scan()) for (const { kind } of batch) kinds.push(kind);
  assert.deepEqual(kinds, [1]);
}

/** Waits for what comes late: for a lock until its owner is given up, and for a server that stands still. */
async function waitForAnswers(): Promise<void> {
  await waitForLock(await open(join(folder, "late")));
  const connected = await connect(url);
  await waitForLock(connected);

  const pid = Number(serverPid);
  process.kill(pid, "SIGSTOP");
  const script = `setTimeout(() => process.kill(${pid}, "SIGCONT"), ${PAUSE_SECONDS * 1000})`;
  spawn(process.execPath, ["-e", script], { stdio: "ignore", detached: true }).unref();
  assert.equal(await connected.kv.get("key"), "value");
}

async function waitForLock(database: Database): Promise<void> {
  const forgotten = await database.begin({ timeoutMs: 1 });
  await forgotten.put("key", "never");
  await database.kv.put("key", "value");
}
