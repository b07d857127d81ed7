import { join } from "node:path";
import { connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { expect, test } from "vitest";
import { blocksOf, commandsOf, patternOf, readPage } from "./page-shells.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

const { run, lines, values, url, folder } = servedKvsctl();
const PATIENT = { timeoutMs: 240_000, connectTimeoutMs: 240_000 };

/** Gives the queue `mail` the failed jobs `a` and `b`, a ready one and a delayed one. */
async function fill(db: Database, error = "Error: no such mailbox"): Promise<void> {
  const mail = db.queue("mail");
  const worker = mail.work({ attempts: 1 }, () => Promise.reject(error));
  await mail.addMany(["a", "b"].map((key) => ({ key, data: { to: "ada" } })));
  await expect.poll(() => mail.stats(), { timeout: 240_000 }).toMatchObject({ failed: 2 });
  await worker.close();
  await mail.add(error, { key: "now" });
  await mail.add(2, { key: "later", delayMs: 86_400_000 });
}

test("the commands of docs/queues.md print what the page shows", async () => {
  await using db = await connect(url(), PATIENT);
  await fill(db);
  const commands = blocksOf(await readPage("docs/queues.md")).flatMap(({ text }) =>
    commandsOf(text),
  );

  for (const { command, shown } of commands) {
    const printed = await lines(...command.split(" ").slice(1));
    expect(`${printed.join("\n")}\n`).toMatch(patternOf(shown));
  }

  expect(await db.queue("mail").stats()).toMatchObject({ ready: 2, delayed: 1, failed: 0 });
}, 300_000);

test("a mistake, or a purge without consent, changes nothing and says why", async () => {
  const own = new URL("/mistakes", url()).href;
  await using db = await connect(own, PATIENT);
  await fill(db);

  for (const [words, exitCode, message] of [
    ["list mial", 1, "there is no queue mial in mistakes; did you mean mail?"],
    ["retry mial", 1, "did you mean mail?"],
    ["purge invoices --yes", 1, "kvsctl queue list"],
    ["purge mail", 1, "this would delete 2 failed jobs from mail; pass --yes to confirm"],
    ["purge mail --state all", 1, "this would delete 4 jobs from mail"],
    ["purge mail --state running", 2, "Allowed choices"],
    ["purge mail --key= --yes", 1, "key"],
    ["retry mail --key now", 1, 'mail has no failed or delayed job with the key "now"'],
    ["list --state failed", 2, "name of a queue"],
  ] as const) {
    expect(await run("queue", ...words.split(" "), "--url", own), words).toMatchObject({
      exitCode,
      stderr: expect.stringContaining(message),
    });
  }

  expect(await db.queue("mail").stats()).toMatchObject({ ready: 1, delayed: 1, failed: 2 });
}, 300_000);

test("the commands work on a folder, and show control characters as text", async () => {
  const error = "\u001B[2Jgone\u009B";
  {
    await using db = await open(join(folder, "own"));
    await fill(db, error);
  }
  const json = (words: string) => values("queue", ...words.split(" "), "--data-dir=own", "--json");

  const text = (await lines("queue", "list", "mail", "--data-dir=own")).join("\n");

  expect(text).toContain(String.raw`\x1b[2Jgone\x9b`);
  expect(text).not.toMatch(/[^\n\P{Cc}]/u);
  expect(await json("list mail --limit 1")).toMatchObject([
    { state: "ready", key: "now" },
    { state: "delayed", key: "later", data: 2 },
    { state: "failed", error, attempt: 1 },
  ]);
  expect(await json("retry mail --state delayed")).toEqual([{ retried: 1 }]);
  expect(await json("purge mail --key a")).toEqual([{ purged: 1 }]);
  expect(await json("list")).toMatchObject([{ name: "mail", ready: 2, delayed: 0, failed: 1 }]);
}, 300_000);
