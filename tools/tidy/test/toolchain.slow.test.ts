import { chmod, cp, mkdir, mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runCommand } from "../src/run-command.ts";

const REPOSITORY = join(import.meta.dirname, "../../..");
const TOOLCHAIN = join(REPOSITORY, "tools/toolchain");

let root = "";

/** A workspace whose `npx` and `pnpm` only note that they were called. */
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "toolchain-"));
  const manifest = { packageManager: "pnpm@1.2.3" };
  await writeFile(join(root, "package.json"), JSON.stringify(manifest));
  await writeFile(join(root, "pnpm-lock.yaml"), "lock");
  await writeFile(join(root, "pnpm-workspace.yaml"), "packages");
  const bin = join(root, "bin");
  await mkdir(bin);
  await script(
    join(bin, "npx"),
    "fs.appendFileSync('calls', `npx ${process.argv[4]}\\n`); console.log(process.env.PATH);",
  );
  await script(
    join(bin, "pnpm"),
    `fs.appendFileSync("calls", "pnpm " + process.argv[2] + "\\n");
    fs.mkdirSync("node_modules", { recursive: true });`,
  );
});

afterEach(async () => {
  await rm(root, { recursive: true });
});

/** Installs a program as npm does: for POSIX systems, and for cmd.exe. */
async function script(file: string, body: string): Promise<void> {
  await writeFile(file, `#!/usr/bin/env node\nconst fs = require("node:fs");\n${body}\n`);
  await writeFile(`${file}.cmd`, `@node "${file}" %*\r\n`);
  await chmod(file, 0o755);
}

async function install(): Promise<string> {
  const module = JSON.stringify(pathToFileURL(join(TOOLCHAIN, "install.mjs")));
  const code = `process.env.PATH = ${JSON.stringify(join(root, "bin") + delimiter)} + process.env.PATH;
    const { installToolchain } = await import(${module});
    console.log(await installToolchain(${JSON.stringify(root)}));`;
  const { output } = await runCommand("node", ["--input-type=module", "-e", code], { cwd: root });
  return output;
}

async function calls(): Promise<string[]> {
  return (await readFile(join(root, "calls"), "utf8")).trim().split("\n");
}

test("the first run installs with the pinned pnpm, the second does nothing", async () => {
  expect(await install()).toContain(join(root, "bin"));
  expect(await calls()).toEqual(["npx pnpm@1.2.3", "pnpm install"]);

  expect(await install()).toBe(`${join(root, "bin")}\n`);
  expect(await calls()).toHaveLength(2);
});

test.each(["package.json", "pnpm-lock.yaml", "tools/x/package.json"])(
  "a change of %s installs anew",
  async (file) => {
    await install();

    await mkdir(join(root, "tools", "x"), { recursive: true });
    await writeFile(join(root, file), JSON.stringify({ packageManager: "pnpm@1.2.3", a: 1 }));
    await install();

    expect(await calls()).toHaveLength(4);
  },
);

test("an unknown command is refused before anything is installed", async () => {
  const run = join(TOOLCHAIN, "run.mjs");

  const { exitCode, output } = await runCommand("node", [run, "nonsense"], { cwd: root });

  expect(exitCode).toBe(2);
  expect(output).toContain('Unknown command "nonsense"');
});

test.each([
  "test",
  "test:slow",
  "test:deep",
  "test:rigs",
  "coverage",
  "start",
  "kvsctl",
  "demo",
  "prepack",
  "postprepare",
])("npm run %s on an older Node.js says what to install, and installs nothing", async (name) => {
  const copied = ["tools/toolchain", "apps/kvsdb/programs", "apps/kvsdb/prepare.mjs"];
  for (const path of ["package.json", "exec.cmd", ...copied]) {
    await cp(join(REPOSITORY, path), join(root, path), { recursive: true });
  }
  const preload = join(root, "older-node.mjs");
  await writeFile(preload, 'Object.defineProperty(process.versions, "node", { value: "24.1.0" });');
  const words = ["--silent", `--node-options=--import=${pathToFileURL(preload).href}`, "run", name];
  const before = await readdir(root);

  const result = await runCommand("npm", words, {
    cwd: root,
    variables: { npm_config_user_agent: "npm/11.0.0" },
  });

  expect(result).toEqual({
    exitCode: 1,
    output: "KVS does not run on Node.js 24.1.0; install Node.js 26 or newer\n",
  });
  expect(await readdir(root)).toEqual(before);
});
