/** The built package on real files. This is the only file of the fast tier that starts programs. */
import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { expect, test } from "vitest";

const MAIN = join(import.meta.dirname, "../src/platform/main.ts");

test.for([
  ["an embedded database recovers every acknowledged write after kill -9", "kill"],
  ["three servers keep every acknowledged write when two leaders are killed", "cluster"],
  ["kvsctl imports, exports, backs up and restores the data of a server", "kvsctl"],
] as const)("%s", async ([, check], { signal }) => {
  const env = { ...process.env, BUNDLE_DIR: dirname(builtFile("index.js")) };

  const result = await new Promise((resolve) => {
    execFile(process.execPath, [MAIN, check], { env, signal }, (error, stdout) =>
      resolve({ error, stdout }),
    );
  });

  expect(result).toEqual({ error: null, stdout: expect.stringContaining("1 passed, 0 failed") });
});
