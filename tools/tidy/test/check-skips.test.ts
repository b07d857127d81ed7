import { expect, test } from "vitest";
import { checkSkips } from "../src/check-skips.ts";
import { shown, treeOf } from "./tree.ts";

const check = (line: string): string[] =>
  shown(checkSkips(treeOf({ "packages/wal/test/wal.test.ts": `// fine\n${line}\n` })));

test.each([
  'test.runIf(isChosen(0, 2))("a", run);',
  'test.runIf(canMount && isChosen)("a", run);',
  'describe.skipIf(process.env["CI"] === "1")("a", run);',
  'test.skipIf(\n  isSlow,\n)("a", run);',
  'skip(seed > 3, "slow");',
  "skip();",
  'test.skip("a", run);',
  'test.todo("a");',
])("%j is found", (line) => {
  expect(check(line)).toEqual([expect.stringMatching(/^packages\/wal\/test\/wal\.test\.ts:2 /)]);
});

test.each([
  'test.runIf(canMount)("a", run);',
  'test.skipIf(!isLinux || !hasPerl)("a", run);',
  'test.skipIf(process.getuid?.() !== 0)("a", run);',
  'test.skipIf(!existsSync("/dev/full"))("a", run);',
  'skip(!hasOpenssl, "there is no openssl");',
  "cursor.skip(count);",
])("%j is fine", (line) => {
  expect(check(line)).toEqual([]);
});
