/** The thread of `QuietTenant`. Each call checks its answer. */
import { strict as assert } from "node:assert";
import { setTimeout as wait } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import type * as Client from "@kvs/client";
import { MongoClient } from "mongodb";
import { driverUrl, postJson } from "./protocols.ts";
import type { QuietReport, QuietSettings } from "./quiet-tenant.ts";

/** Beyond 64 KB, a request or an answer needs the memory that all tenants share. */
const LONG_TEXT = "x".repeat(300_000);

const { client, login, pauseMs, timeoutMs } = workerData as QuietSettings;
const { connect } = (await import(client)) as typeof Client;
const { name, apiKey, port } = login;
const db = await connect(`kvs://127.0.0.1:${port}/${name}`, {
  apiKey,
  timeoutMs,
  connectTimeoutMs: timeoutMs,
});
const driver = await new MongoClient(driverUrl(login), {
  serverSelectionTimeoutMS: timeoutMs,
}).connect();
const scores = db.collection<{ _id: string; round: number }>("scores");
const mirrored = driver.db().collection<{ _id: string; round: number }>("scores");
await scores.insert({ _id: "only", round: 0 });
const results = scores.find().live();
await results.next();

const CALLS: Readonly<Record<string, (round: number) => Promise<unknown>>> = {
  put: (round) => db.kv.put("short", round),
  get: async (round) => assert.equal(await db.kv.get("short"), round),
  "long put": () => db.kv.put("long", LONG_TEXT),
  "long get": async () => assert.equal(await db.kv.get("long"), LONG_TEXT),
  transaction: (round) =>
    db.transaction(async (transaction) => {
      assert.equal(await transaction.get("short"), round);
      await transaction.put("report", LONG_TEXT);
    }),
  "write that a live query shows": async (round) => {
    await scores.updateOne({ _id: "only" }, { $set: { round } });
    assert.equal((await results.next()).value?.documents[0]?.round, round);
  },
  "new live query": async (round) => {
    const fresh = scores.find({ filter: { round }, sort: { round: 1 } }).live();
    assert.equal((await fresh.next()).value?.documents.length, 1);
    await fresh.return();
  },
  "insert over a new connection of HTTP": (round) =>
    postJson(login, "collections/notes/documents", { round }),
  "find of a driver": async (round) => assert.equal((await mirrored.findOne())?.round, round),
  "transaction of a driver": (round) =>
    driver.withSession((session) =>
      session.withTransaction(() =>
        driver.db().collection("notes").insertOne({ round }, { session }),
      ),
    ),
};

const emptyReport = () => ({
  count: 0,
  longestMs: 0,
  longestCall: "none",
  failures: [] as string[],
});
let report = emptyReport() satisfies QuietReport;
/** Calls that have to end before the report is sent. */
let callsLeft: number | undefined;

async function time(call: string, round: number): Promise<void> {
  const beganMs = performance.now();
  const answered = new AbortController();
  const late = wait(timeoutMs, undefined, answered).then(() =>
    assert.fail(`no answer in ${timeoutMs} ms`),
  );
  await Promise.race([CALLS[call]!(round), late]).catch((error: unknown) =>
    report.failures.push(`${call}: ${String(error).slice(0, 300)}`),
  );
  const waitedMs = performance.now() - beganMs;
  answered.abort();
  if (waitedMs > report.longestMs)
    Object.assign(report, { longestMs: waitedMs, longestCall: call });
  report.count++;
}

parentPort!.on("message", () => (callsLeft = Object.keys(CALLS).length + 1));
parentPort!.postMessage("begun", []);
for (let round = 1; ; round++) {
  for (const call of Object.keys(CALLS)) {
    await time(call, round);
    if (callsLeft === undefined) await wait(pauseMs);
    else if (--callsLeft === 0) {
      parentPort!.postMessage(report, []);
      [report, callsLeft] = [emptyReport(), undefined];
    }
  }
}
