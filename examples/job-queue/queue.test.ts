import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, open } from "kvsdb";
import { Queue } from "./queue.ts";

test("a job that keeps failing is retried, and then given up", async (t) => {
  const db = await open(":memory:");
  t.after(() => db.close());
  const queue = await Queue.open(db, { retryMs: 0, attemptsMax: 3 });
  const id = await queue.add("letter");

  for (let job; (job = await queue.claim());) await queue.retry(job, new Error("no paper"));

  const expected = { state: "failed", attempts: 3, error: "Error: no paper" };
  assert.partialDeepStrictEqual(await db.collection("jobs").get(id), expected);
});

test("a worker that has lost its lease cannot complete the job", async (t) => {
  const db = await open(":memory:");
  t.after(() => db.close());
  const queue = await Queue.open(db, { leaseMs: 0 });
  await queue.add("letter");
  const [late, current] = [await queue.claim(), await queue.claim()];

  assert.equal(await queue.complete(late!, (tx) => tx.put("late", true)), false);
  assert.equal(await queue.complete(current!, (tx) => tx.put("current", true)), true);

  assert.deepEqual([await db.kv.get("late"), await db.kv.get("current")], [undefined, true]);
});

test("three workers complete each job once, although a fourth dies", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "job-queue-"));
  const children: ChildProcess[] = [];
  function start(command: string, words: string[], variables = {}): ChildProcess {
    const env = { ...process.env, ...variables };
    children.push(spawn(command, words, { env, stdio: ["ignore", "pipe", "inherit"] }));
    return children.at(-1)!;
  }
  const flags = ["--port=0", `--data-dir=${folder}`, "--log-format=text", "--log-level=warn"];
  const KVS_URL = await printed(start("kvs-server", flags), /kvs:\/\/\S+/);
  const db = await connect(KVS_URL);
  t.after(async () => {
    await db.close();
    for (const child of children.toReversed()) if (child.kill()) await once(child, "exit");
    await rm(folder, { recursive: true });
  });
  const jobs = db.collection("jobs");
  await once(start("node", ["add-jobs.ts"], { KVS_URL }), "exit");

  const doomed = start("node", ["worker.ts"], { KVS_URL, WORK_MS: "3600000" });
  const abandoned = await printed(doomed, /(?<=started )[^,]+/);
  doomed.kill("SIGKILL");
  for (let count = 0; count < 3; count++) start("node", ["worker.ts"], { KVS_URL, WORK_MS: "10" });
  const signal = AbortSignal.timeout(120_000);
  while ((await jobs.count({ state: "pending" })) > 0) await sleep(50, undefined, { signal });

  assert.equal(await jobs.count({ state: "done" }), 20);
  assert.equal(await jobs.count({ _id: abandoned, attempts: { $gt: 1 } }), 1);
  assert.equal(await db.kv.get("total"), 210);
});

/** Waits until a process prints something that matches. */
async function printed(child: ChildProcess, pattern: RegExp): Promise<string> {
  for await (const line of createInterface(child.stdout!)) {
    const match = pattern.exec(line);
    if (match !== null) return match[0];
  }
  throw new Error(`the process ended before it printed ${pattern}`);
}
