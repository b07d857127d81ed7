import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LogFile, createLog } from "../src/log.ts";

function logFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-log-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, "made", "if absent");
}

test("the log is kept in a folder, as JSON also for people who read text", () => {
  const folder = logFolder();
  const log = createLog({ level: "info", format: "text", nodeId: "n1", folder });

  log.event("info", "test", "kept", { duration_ms: 2, size: 1 });
  log.event("debug", "test", "left out");

  const line = JSON.parse(readFileSync(join(folder, "kvs.log"), "utf8"));
  const fields = { level: "INFO", component: "test", node_id: "n1", duration_ms: 2 };
  expect(line).toMatchObject({ ...fields, message: "kept", context: { size: 1 } });
});

test("files of the log are bounded: the oldest goes", () => {
  const folder = logFolder();
  for (let line = 0; line < 14; line++) {
    // Opened again and again, as by a server that starts anew.
    new LogFile(folder, 4).write(`${line}\n`.padStart(3, "0"));
  }

  const files = readdirSync(folder).toSorted();
  expect(files).toEqual(["kvs.log", "kvs.log.1", "kvs.log.2", "kvs.log.3", "kvs.log.4"]);
  expect(files.map((file) => readFileSync(join(folder, file), "utf8"))).toEqual([
    "12\n13\n",
    "10\n11\n",
    "08\n09\n",
    "06\n07\n",
    "04\n05\n",
  ]);
});

test("while an earlier file cannot be replaced, lines go into the present one", () => {
  const folder = logFolder();
  const log = new LogFile(folder, 2);
  for (const line of "abcd") log.write(`${line}\n`);
  mkdirSync(join(folder, "kvs.log.4")); // as if Windows held it

  for (const line of "ef") log.write(`${line}\n`);

  const files = ["kvs.log", "kvs.log.1", "kvs.log.3"];
  const texts = files.map((file) => readFileSync(join(folder, file), "utf8"));
  expect(texts).toEqual(["d\ne\nf\n", "c\n", "a\n"]);
});
