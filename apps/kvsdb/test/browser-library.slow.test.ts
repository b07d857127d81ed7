import { execFileSync } from "node:child_process";
import { basename, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const WEB_PROJECT = "apps/kvsdb/tsconfig.web.json";

/** The files that the compiler reads for a project, including those of its library. */
function listCompiledFiles(project: string): string[] {
  const words = ["node_modules/typescript/bin/tsc", "-p", project, "--listFilesOnly"];
  const output = execFileSync(process.execPath, words, { cwd: ROOT, encoding: "utf8" });
  return output
    .trim()
    .split(/\r?\n/u)
    .map((file) => resolve(file));
}

test("tsconfig.web.json checks every source in the bundle of kvsdb/web", async () => {
  const build = pathToFileURL(join(ROOT, "apps/kvsdb/build-web.mjs")).href;
  const { moduleIds } = (await (await import(build)).bundleWeb()) as { moduleIds: string[] };

  const compiled = new Set(listCompiledFiles(WEB_PROJECT));

  const unchecked = moduleIds.filter((id) => id.endsWith(".ts") && !compiled.has(id));
  expect(unchecked).toEqual([join(ROOT, "apps/kvsdb/src/web.ts")]);
});

// One `/// <reference lib>` in a source or in a library's types applies to the whole project.
test.each([
  // The types of Node.js refer to `Float16Array`.
  [WEB_PROJECT, ["lib.es2025.float16.d.ts", "lib.esnext.disposable.d.ts"]],
  // `local-times.ts` reports a browser without `Temporal`, whose types also need those of `Intl`.
  [
    "packages/console",
    ["lib.es2025.intl.d.ts", "lib.esnext.disposable.d.ts", "lib.esnext.temporal.d.ts"],
  ],
])("%s knows only the listed libraries beyond ES2024", (project, expected) => {
  const names = listCompiledFiles(project).map((file) => basename(file));

  const newer = names.filter((name) => /^lib\.es(?:next|202[5-9]|20[3-9])/u.test(name));
  expect(newer.toSorted()).toEqual(expected);
});
