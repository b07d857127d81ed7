import { mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Level } from "../wiring/index.ts";

test("a folder that was opened through a link outlives the link", async () => {
  const parent = mkdtempSync(join(tmpdir(), "kvs-level-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const [kept, link] = [join(parent, "kept"), join(parent, "link")];
  mkdirSync(kept);
  symlinkSync(kept, link, "junction");
  const database = new Level(link);
  await database.open();

  unlinkSync(link);
  await database.put("k", "x".repeat(3 << 20));
  await database.close();

  await using again = new Level(kept);
  expect([database.location, (await again.get("k"))?.length]).toEqual([link, 3 << 20]);
});
