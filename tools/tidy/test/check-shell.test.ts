import { expect, test } from "vitest";
import { checkShell } from "../src/check-shell.ts";
import { shown, treeOf } from "./tree.ts";

const check = (script: string, file = "packages/wal/package.json"): string[] =>
  shown(checkShell(treeOf({ [file]: JSON.stringify({ scripts: { a: script } }, undefined, 2) })));

test.each([
  "CI=1 vitest",
  "tsc && CI=1 vitest",
  "oxlint; oxfmt",
  "node a.js & node b.js",
  "node 'a b.js'",
  'node a.js "$HOME"',
  "node a.js 2>/dev/null",
  "vitest test/*.ts",
  "tsc && cat report.txt",
  "rm -rf dist",
  "./build.sh",
  "exec kvs-server",
])("the script %j is found", (script) => {
  expect(check(script)).toEqual([expect.stringMatching(/^packages\/wal\/package\.json:3 /)]);
});

test.each([
  "tsc -p . && tsc -p test",
  "oxlint --fix && oxfmt || oxfmt",
  "vitest run --config ../../vitest.config.ts --coverage.thresholds.lines=90",
  `node -p "fs.readFileSync('a', 'utf8')"`,
])("the script %j is fine", (script) => {
  expect(check(script)).toEqual([]);
});

test("the root's scripts may use exec, with a program on the path", () => {
  expect(check("node a.mjs && exec kvs-server", "package.json")).toEqual([]);
  expect(check("exec node_modules/.bin/kvs-server", "package.json")).toHaveLength(1);
});

test("a test that starts a shell is found, and a rig is not", () => {
  const text = '// fine\nspawn("sh", ["-c", script]);\n';
  const files = { "packages/wal/test/a.test.ts": text, "packages/wal/test/a.rig.ts": text };

  expect(shown(checkShell(treeOf(files)))).toEqual([
    expect.stringMatching(/^packages\/wal\/test\/a\.test\.ts:2 /),
  ]);
});
