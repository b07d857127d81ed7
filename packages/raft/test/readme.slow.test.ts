import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";

import { examplesOf, withExample } from "./examples.ts";

test("the counter of the README runs on three nodes of one process, and prints itself", async () => {
  const [example, ...others] = await examplesOf("../README.md", "ts");
  const printed: unknown[] = [];
  const log = vi.spyOn(console, "log").mockImplementation((line) => printed.push(line));
  const folder = await mkdtemp(join(tmpdir(), "kvs-readme-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const program = example!

    .replace("./node-", `${folder.replaceAll("\\", "/")}/node-`);

  await withExample(program, (file) => import(pathToFileURL(file).href));
  log.mockRestore();

  expect(others).toEqual([]);
  expect(example!.split("\n").length).toBeLessThanOrEqual(61);
  const [shown] = await examplesOf("../README.md", "text");
  expect(shape(String(printed.at(-1)))).toEqual(shape(shown!));
});

test("the example of the core alone runs", async () => {
  const examples = await examplesOf("../../../docs/raft.md", "ts");
  expect(examples).toHaveLength(1);
  await withExample(examples[0]!, (file) => import(pathToFileURL(file).href));
});

/** What a replica prints, without what elections decide, which votes came late, and how far each disk is. */
function shape(text: string): string[] {
  const names = text.replaceAll(/\bn\d/g, "n").replaceAll(/term=\d+|log=\d+/g, "term");
  const lines = names
    .replaceAll(/(?<=^ +n) .*$| persisted=\d+/gm, "")
    .trimEnd()
    .split("\n");
  return lines.filter((line) => !line.includes("dropped"));
}
