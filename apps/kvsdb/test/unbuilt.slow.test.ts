import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";

const root = join(import.meta.dirname, "..", "..", "..");
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  exports: Record<string, object>;
  bin: Record<string, string>;
};
const ENTRIES = Object.keys(manifest.exports)
  .filter((entry) => !entry.endsWith(".json"))
  .map((entry) => `kvsdb${entry.slice(1)}`);
const ADVICE = "kvsdb was installed without its build. Install the packed file";

// What npm installs from Git if it runs no scripts.
const project = mkdtempSync(join(tmpdir(), "kvs-unbuilt-"));
const installed = join(project, "node_modules", "kvsdb");
for (const path of ["package.json", "dist/entries"])
  cpSync(join(root, path), join(installed, path), { recursive: true });

afterAll(() => rmSync(project, { recursive: true }));

function node(...words: string[]) {
  return spawnSync(process.execPath, words, { cwd: project, encoding: "utf8" });
}

test("every import and require of a package without its build says so, and what to do", () => {
  const code = `for (const entry of ${JSON.stringify(ENTRIES)}) {
    await import(entry).catch((error) => console.log(JSON.stringify(error.message)));
    try { process.getBuiltinModule("module").createRequire(process.cwd() + "/")(entry); }
    catch (error) { console.log(JSON.stringify(error.message)); }
  }`;

  const messages = node("--input-type=module", "-e", code).stdout.trim().split("\n");

  expect(messages).toHaveLength(2 * ENTRIES.length);
  expect(messages.filter((message) => !message.includes(ADVICE))).toEqual([]);
  expect(node("--input-type=module", "-e", 'import { open } from "kvsdb"').stderr).toContain(
    ADVICE,
  );
});

test.each(Object.entries(manifest.bin))("%s without its build says so, and fails", (name, file) => {
  expect(node(join(installed, file), "--version")).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(`${name}: ${ADVICE}`) as string,
  });
});

test("the entries in the checkout are those that the build generates", () => {
  const generator = pathToFileURL(join(root, "apps/kvsdb/entries.mjs")).href;
  const code = `(await import(${JSON.stringify(generator)})).writeEntries(process.argv[1], "dist")`;
  const filesIn = (folder: string) =>
    readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]);

  expect(node("--input-type=module", "-e", code, root).stderr).toBe("");

  expect(filesIn(join(installed, "dist/entries"))).toEqual(filesIn(join(project, "dist/entries")));
});
