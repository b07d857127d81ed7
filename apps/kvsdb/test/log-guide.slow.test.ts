import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { newFolder } from "./layer-arguments/driver.ts";

const GUIDE = new URL("../../../docs/layers/log.md", import.meta.url);
const SOURCES = new URL("../src/", import.meta.url).href;

test("the examples of docs/layers/log.md print what they say", async () => {
  const blocks = (await readFile(GUIDE, "utf8")).matchAll(/^```ts\n(.*?)^```$/gms);
  const program = Array.from(blocks, ([, block]) => block).join("\n");
  const expected = Array.from(program.matchAll(/\/\/ → (.*)$/gm), ([, line]) => line);
  const cwd = await newFolder();
  await writeFile(
    join(cwd, "guide.mts"),
    program.replaceAll(/"kvsdb\/(\w+)"/g, `"${SOURCES}$1.ts"`),
  );

  const { stdout } = await promisify(execFile)(process.execPath, ["guide.mts"], { cwd });

  expect(stdout.trimEnd().split("\n")).toEqual(expected);
  expect(expected.length).toBeGreaterThanOrEqual(7);
});
