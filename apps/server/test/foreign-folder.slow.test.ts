import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ServerProcess } from "../src/testing/server-process.ts";

test("kvs-server refuses MongoDB's folder, says why, and creates nothing there", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "kvs-foreign-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  await writeFile(join(dataDir, "WiredTiger"), "");

  const { exitCode, stderr } = await ServerProcess.run({ dataDir, flags: [] });

  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/^kvs-server: .* contains a MongoDB database/m);
  expect(await readdir(dataDir)).toEqual(["WiredTiger"]);
});
