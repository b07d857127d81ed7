/** The built package in the real `node.exe`, under Wine: each check of src/platform. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, open, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { CHECKS } from "../src/platform/checks.ts";

const [WINE, WINESERVER] = [findProgram("wine"), findProgram("wineserver")];
const NODE_EXE = findProgram("node.exe");
const TOOL = join(import.meta.dirname, "..");
const ROOT = join(TOOL, "..", "..");
const TIMEOUT_MS = 20 * 60_000;

let folder = "";
let runs = 0;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-wine-"));
  await cp(join(ROOT, "package.json"), join(folder, "package.json"));
  await run(process.execPath, join(ROOT, "apps/kvsdb/build.mjs"), folder);
  const main = join(TOOL, "src/platform/main.ts");
  await run(process.execPath, join(TOOL, "bundle.mjs"), main, "platform.mjs");
  await run(WINE, "winecfg", "-v", "win10"); // the first program makes the prefix
}, TIMEOUT_MS);

afterAll(async () => {
  // Each prefix has a server of its own, so this ends no other program. It fails if the server has ended already.
  await run(WINESERVER, "--kill").catch(() => undefined);
  await run(WINESERVER, "--wait");
  await rm(folder, { recursive: true });
});

test.each([...CHECKS.keys()])("%s passes in node.exe", { timeout: TIMEOUT_MS }, async (name) => {
  const output = await run(WINE, NODE_EXE, "platform.mjs", name);

  expect(output).toContain(" on win32\n");
  expect(output).toContain(`ok ${name}\n1 passed, 0 failed\n`);
});

test("cmd.exe runs a script of package.json that uses exec", async () => {
  await cp(join(ROOT, "exec.cmd"), join(folder, "exec.cmd"));

  const output = await run(WINE, "cmd", "/c", `exec ${onDriveZ(NODE_EXE)} -p 6*7`);

  expect(output.trim()).toBe("42");
});

/** Returns what a program printed, and throws that if it fails. Node.js under Wine cannot write to a pipe of Linux. */
async function run(program: string, ...words: string[]): Promise<string> {
  const path = join(folder, `output-${++runs}.txt`);
  await using file = await open(path, "a");
  const env = {
    PATH: process.env["PATH"],
    HOME: folder,
    LANG: "C.UTF-8",
    WINEPREFIX: join(folder, "prefix"),
    WINEDEBUG: "-all",
    WINEDLLOVERRIDES: "mscoree,mshtml=", // or Wine offers to download them
    BUNDLE_DIR: onDriveZ(join(folder, "dist")),
  };
  const child = spawn(program, words, { cwd: folder, env, stdio: ["ignore", file.fd, file.fd] });
  const [exitCode] = await once(child, "exit");
  const output = await readFile(path, "utf8");
  if (exitCode !== 0) throw new Error(`${words.join(" ")} ended with ${exitCode}:\n${output}`);
  return output;
}

function onDriveZ(path: string): string {
  return `Z:${path.replaceAll("/", "\\")}`;
}
