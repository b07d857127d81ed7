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
import { addPayments, app, startWorker } from "./payments.ts";

test("a batch with a bad payment adds no job", async (t) => {
  const db = (await open(":memory:")).with(app);
  t.after(() => db.close());

  await assert.rejects(addPayments(db, [5, -1]), { code: "SCHEMA_VIOLATION" });

  assert.equal((await db.queue("charges").stats()).ready, 0);
});

test("a job that keeps failing stays with its error, and books nothing", async (t) => {
  const db = (await open(":memory:")).with(app);
  t.after(() => db.close());
  await addPayments(db, [5]);

  startWorker(db, () => Promise.reject(new Error("card declined")));
  await until(async () => (await db.queue("charges").stats()).failed === 1);

  const [job] = await db.queue("charges").jobs("failed");
  assert.equal(job?.attempt, 3);
  assert.match(job.error!, /card declined/);
  assert.equal(await db.kv.get("total"), undefined);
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
  const db = (await connect(KVS_URL)).with(app);
  t.after(async () => {
    await db.close();
    for (const child of children.toReversed()) if (child.kill()) await once(child, "exit");
    await rm(folder, { recursive: true });
  });
  await once(start("node", ["add-jobs.ts"], { KVS_URL }), "exit");

  const doomed = start("node", ["worker.ts"], { KVS_URL, WORK_MS: "3600000" });
  await printed(doomed, /started/);
  doomed.kill("SIGKILL");
  for (let count = 0; count < 3; count++) start("node", ["worker.ts"], { KVS_URL, WORK_MS: "10" });
  await until(async () => (await db.collection("payments").count({ isBooked: true })) === 20);

  assert.equal(await db.kv.get("total"), 210);
});

async function until(holds: () => Promise<boolean>): Promise<void> {
  const signal = AbortSignal.timeout(120_000);
  while (!(await holds())) await sleep(50, undefined, { signal });
}

/** Waits until a process prints something that matches. */
async function printed(child: ChildProcess, pattern: RegExp): Promise<string> {
  for await (const line of createInterface(child.stdout!)) {
    const match = pattern.exec(line);
    if (match !== null) return match[0];
  }
  throw new Error(`the process ended before it printed ${pattern}`);
}
